use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use hadoop_conf::HostPort;
use hadoop_ipc::net::Destination;
use hadoop_process::logging::without_error_codes;
use itertools::Itertools;

use crate::settings::NameNodeSettings;
use crate::types::ActiveNode;

/// The result of fencing one NameNode.
#[derive(Clone, Debug, PartialEq, Eq, derive_more::Display)]
#[display("{}", attempts.iter().format("; "))]
pub struct FenceReport {
    /// The method that succeeded.
    pub fenced_by: Option<String>,
    /// All attempts, in order.
    pub attempts: Vec<MethodAttempt>,
}

/// One attempt of a method.
#[derive(Clone, Debug, PartialEq, Eq, derive_more::Display)]
#[display("{method} ({} ms): {outcome}", took.as_millis())]
pub struct MethodAttempt {
    /// The method, without the arguments of its command.
    pub method: String,
    /// The outcome of the attempt.
    pub outcome: Outcome,
    /// The duration of the attempt.
    pub took: Duration,
}

impl FenceReport {
    /// Whether the NameNode was fenced.
    pub fn is_fenced(&self) -> bool {
        self.fenced_by.is_some()
    }
}

/// The outcome of a fencing attempt.
#[derive(Clone, Debug, PartialEq, Eq, derive_more::Display)]
pub enum Outcome {
    /// The old NameNode is down; the text describes how this was verified.
    #[display("fenced: {_0}")]
    Fenced(String),
    /// The old NameNode may still be running; the text gives the reason and a suggested fix.
    #[display("not fenced: {_0}")]
    NotFenced(String),
}

impl Outcome {
    /// Whether the old NameNode was fenced.
    pub fn is_fenced(&self) -> bool {
        matches!(self, Self::Fenced(_))
    }
}

/// The NameNode to fence, with the data that is passed to fencing scripts.
#[derive(Clone, Debug)]
pub struct FenceTarget {
    /// The NameNode, as named in the breadcrumb.
    pub node: ActiveNode,
    /// The NameNode's service address, if its host name could be resolved.
    pub address: Option<SocketAddr>,
    /// All configuration properties that apply to the target, without variable substitution.
    pub properties: Vec<(String, String)>,
}

impl FenceTarget {
    /// Creates the target for the NameNode in a breadcrumb, and resolves its address. The last
    /// known address is never used, because it may belong to another host by now.
    pub(crate) async fn look_up(node: ActiveNode, namenode: &NameNodeSettings) -> Self {
        let HostPort { host, port } = &namenode.service_address;
        let found = Destination::look_up_current(host, *port).await;
        let address = found.ok().and_then(|found| found.addresses().first().copied());
        Self { node, address, properties: namenode.properties.clone() }
    }

    /// Creates the target from the configuration alone, without a breadcrumb.
    pub(crate) async fn configured(namenode: &NameNodeSettings) -> Self {
        let node = ActiveNode {
            id: namenode.id.clone(),
            hostname: namenode.service_address.host.clone(),
            port: namenode.service_address.port.into(),
            zkfc_port: namenode.zkfc_port.into(),
        };
        Self::look_up(node, namenode).await
    }

    /// Returns the service address as Java prints a socket address: `host/ip:port`, `/ip:port` for
    /// a bare IP, `host/<unresolved>:port` for a name that does not resolve.
    pub(super) fn java_address(&self) -> String {
        let (host, port) = (&self.node.hostname, self.node.port);
        let Some(address) = self.address else { return format!("{host}/<unresolved>:{port}") };
        let is_name = host.trim_matches(['[', ']']).parse::<IpAddr>().is_err();
        format!("{}/{}:{port}", if is_name { host } else { "" }, java_ip(address.ip()))
    }
}

/// Returns an IP as Java prints it: IPv6 has eight groups, in brackets.
fn java_ip(ip: IpAddr) -> String {
    match ip {
        IpAddr::V4(ip) => ip.to_string(),
        IpAddr::V6(ip) => {
            let groups: Vec<String> = ip.segments().iter().map(|g| format!("{g:x}")).collect();
            format!("[{}]", groups.join(":"))
        }
    }
}

/// How far the dry run of `sshfence` goes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CheckDepth {
    /// Only log in, which runs nothing on the target.
    Login,
    /// Also run commands that kill nothing. If sshd has a `ForceCommand`, it runs that command
    /// instead, which may kill the NameNode. Only an operator may request this.
    Commands,
}

/// The properties of a fencing method that decide when it may run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MethodKind {
    /// `sshfence`, or a method that always fails. Both can be cancelled.
    Ssh,
    /// An operator's script, whose effects are unknown.
    Script,
    /// A literal `true`.
    True,
}

/// The result of one check in a fencing method's dry run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CheckResult {
    /// The method, without the arguments of its command.
    pub method: String,
    /// The kind of the method; `None` if the result concerns all methods.
    pub kind: Option<MethodKind>,
    /// The item that was checked, such as a key, the login or a tool.
    pub subject: String,
    /// Whether the item passed the check.
    pub state: CheckState,
    /// The result of the check.
    pub found: String,
    /// The suggested fix, if any.
    pub remedy: Option<String>,
}

impl CheckResult {
    pub(super) fn good(method: &str, subject: &str, found: impl Into<String>) -> Self {
        let (method, subject) = (method.to_owned(), subject.to_owned());
        let found: String = found.into();
        let found = without_error_codes(&found);
        Self { method, kind: None, subject, state: CheckState::Good, found, remedy: None }
    }

    pub(super) fn doubtful(
        method: &str,
        subject: &str,
        found: impl Into<String>,
        remedy: impl Into<String>,
    ) -> Self {
        let remedy = Some(remedy.into());
        Self { state: CheckState::Doubtful, remedy, ..Self::good(method, subject, found) }
    }

    pub(super) fn bad(
        method: &str,
        subject: &str,
        found: impl Into<String>,
        remedy: impl Into<String>,
    ) -> Self {
        let remedy = Some(remedy.into());
        Self { state: CheckState::Bad, remedy, ..Self::good(method, subject, found) }
    }
}

/// The state of one prerequisite of fencing.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, derive_more::Display)]
pub enum CheckState {
    /// The prerequisite is met.
    #[display("ok")]
    Good,
    /// The check had no clear result, or fencing would need a fallback.
    #[display("doubtful")]
    Doubtful,
    /// Fencing by this method would fail.
    #[display("BAD")]
    Bad,
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::types::NameNodeId;

    fn address_of(hostname: &str, ip: Option<&str>) -> String {
        let node = ActiveNode {
            id: NameNodeId::new("ns", "nn1"),
            hostname: hostname.to_owned(),
            port: 8020,
            zkfc_port: 8019,
        };
        let address = ip.map(|ip| SocketAddr::new(ip.parse().unwrap(), 8020));
        FenceTarget { node, address, properties: Vec::new() }.java_address()
    }

    #[test]
    fn fc_097_address_is_formatted_as_in_java() {
        assert_eq!(address_of("nn01", Some("10.0.0.1")), "nn01/10.0.0.1:8020");
        assert_eq!(address_of("10.0.0.1", Some("10.0.0.1")), "/10.0.0.1:8020");
        assert_eq!(address_of("nn01", Some("::1")), "nn01/[0:0:0:0:0:0:0:1]:8020");
        assert_eq!(address_of("nn01", None), "nn01/<unresolved>:8020");
    }
}
