use std::net::IpAddr;
use std::sync::Arc;

use hadoop_conf::Configuration;
use hadoop_process::host::names::SystemHostNames;
use hadoop_security::{GroupMapping, SecurityError, ServiceAuthorization};
use tracing::{info, warn};

/// Authorizes each connection once, when its connection context arrives. The check may block,
/// because the server runs it outside the event loop.
pub trait Authorize: Send + Sync {
    /// Checks whether this user, from this host, may use the protocol in the connection context.
    /// The error becomes the message of the `AuthorizationException` that the client receives.
    fn authorize(
        &self,
        user: Option<&str>,
        protocol: Option<&str>,
        peer: IpAddr,
    ) -> Result<(), String>;
}

/// Applies `hadoop-policy.xml` to the RPC port. Each decision is logged, as in Hadoop's audit log.
pub struct ServiceLevel(ServiceAuthorization);

impl ServiceLevel {
    /// The rules of `hadoop-policy.xml` and of the main configuration; `None` if
    /// `hadoop.security.authorization` is off. The lists of any HDFS protocol can admit a caller, so
    /// the server must also check which protocol the connection names.
    pub fn from_conf(
        conf: &Configuration,
        groups: Arc<dyn GroupMapping>,
    ) -> Result<Option<Arc<dyn Authorize>>, SecurityError> {
        Ok(read_rules(conf, groups)?.map(|rules| Arc::new(Self(rules)) as _))
    }
}

impl Authorize for ServiceLevel {
    fn authorize(
        &self,
        user: Option<&str>,
        protocol: Option<&str>,
        peer: IpAddr,
    ) -> Result<(), String> {
        log_verdict(self.0.authorize(user, protocol, peer), user, protocol, peer)
    }
}

/// Like [`ServiceLevel::from_conf`], but refuses a connection that names a protocol outside
/// `served`. A connection may call every protocol of its server, so the lists of an unrelated
/// protocol must not admit a caller.
pub fn authorize_protocols(
    conf: &Configuration,
    groups: Arc<dyn GroupMapping>,
    served: &'static [&'static str],
) -> Result<Option<Arc<dyn Authorize>>, SecurityError> {
    Ok(read_rules(conf, groups)?.map(|rules| Arc::new(ServedProtocols { rules, served }) as _))
}

struct ServedProtocols {
    rules: ServiceAuthorization,
    served: &'static [&'static str],
}

impl Authorize for ServedProtocols {
    fn authorize(
        &self,
        user: Option<&str>,
        protocol: Option<&str>,
        peer: IpAddr,
    ) -> Result<(), String> {
        let name = protocol.unwrap_or("null");
        let verdict = match self.rules.authorize(user, protocol, peer) {
            Ok(()) if !self.served.contains(&name) => {
                Err(format!("Protocol interface {name} is not served on this port"))
            }
            verdict => verdict,
        };
        log_verdict(verdict, user, protocol, peer)
    }
}

fn read_rules(
    conf: &Configuration,
    groups: Arc<dyn GroupMapping>,
) -> Result<Option<ServiceAuthorization>, SecurityError> {
    let names = Arc::new(SystemHostNames::new());
    let rules = ServiceAuthorization::from_configuration(conf, groups, names)?;
    Ok(rules.is_enabled().then_some(rules))
}

fn log_verdict(
    verdict: Result<(), String>,
    user: Option<&str>,
    protocol: Option<&str>,
    peer: IpAddr,
) -> Result<(), String> {
    let (user, protocol) = (user.unwrap_or("null"), protocol.unwrap_or("null"));
    match &verdict {
        Ok(()) => info!(user, %peer, protocol, "authorization successful"),
        Err(why) => warn!(user, %peer, protocol, why, "authorization failed"),
    }
    verdict
}

#[cfg(test)]
mod tests {
    use std::net::Ipv4Addr;

    use hadoop_conf::Environment;
    use hadoop_security::NoGroups;

    use super::*;

    const PROTOCOL: Option<&str> = Some("org.apache.hadoop.ha.ZKFCProtocol");

    fn rules(pairs: &[(&str, &str)]) -> Option<Arc<dyn Authorize>> {
        let mut conf = Configuration::empty(Environment::empty());
        pairs.iter().for_each(|(key, value)| conf.set(key, value, "test"));
        ServiceLevel::from_conf(&conf, Arc::new(NoGroups)).unwrap()
    }

    #[test]
    fn fc_090_the_list_of_the_protocol_decides_where_authorization_is_on() {
        let list = ("security.zkfc.protocol.acl", "hdfs,ann");
        assert!(rules(&[list]).is_none());
        let rules = rules(&[list, ("hadoop.security.authorization", "true")]).unwrap();
        let may = |user| rules.authorize(Some(user), PROTOCOL, IpAddr::V4(Ipv4Addr::LOCALHOST));
        assert_eq!(may("ann"), Ok(()));
        let refusal = may("eve").unwrap_err();
        assert!(refusal.contains("eve"), "{refusal}");
    }
}
