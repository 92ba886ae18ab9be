use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::Arc;

use hadoop_conf::keys::{
    JOURNALNODE_KERBEROS_PRINCIPAL, NAMENODE_KERBEROS_PRINCIPAL, SECURITY_AUTHORIZATION,
};
use hadoop_conf::{ConfError, Configuration, java_trim, trimmed_strings};
use hadoop_process::host::names::HostNames;

use super::auth_to_local::AuthToLocal;
use super::error::{Authentication, SecurityError};
use super::groups::GroupMapping;
use super::hosts::MachineList;
use super::principal::{PrincipalPattern, default_realm};
use super::restrictions::{RpcService, with_policy_file};

/// Service-level authorization: may this user call this protocol from this host?
///
/// Disabled unless `hadoop.security.authorization` is true. If enabled, the policy is read once
/// from the configuration and from hadoop-policy.xml, which overrides the site files but not `-D`.
/// Java: `ServiceAuthorizationManager`, `Server.authorize`.
#[derive(Debug)]
pub struct ServiceAuthorization {
    /// `None` if every call is allowed.
    policies: Option<BTreeMap<&'static str, Policy>>,
    authentication: Authentication,
    names_of_users: AuthToLocal,
    groups: Arc<dyn GroupMapping>,
    hosts: Arc<dyn HostNames>,
}

#[derive(Debug)]
struct Policy {
    admitted: AccessControlList,
    blocked: AccessControlList,
    hosts: MachineList,
    blocked_hosts: MachineList,
    /// The only principal that may call the protocol in a secure cluster.
    client: Option<PrincipalPattern>,
}

const DEFAULT_ACL: &str = "security.service.authorization.default.acl";

impl ServiceAuthorization {
    /// Reads the policy. The policy file is looked for in the configuration's directory; its name
    /// may be changed with the property (or key) `hadoop.policy.file`.
    pub fn from_configuration(
        conf: &Configuration,
        groups: Arc<dyn GroupMapping>,
        hosts: Arc<dyn HostNames>,
    ) -> Result<ServiceAuthorization, SecurityError> {
        let authentication = Authentication::from_configuration(conf)?;
        let realm = default_realm(conf.environment());
        let names_of_users = AuthToLocal::from_configuration(conf, realm.as_deref())?;
        let policies = match conf.boolean(SECURITY_AUTHORIZATION)? {
            true => Some(read_policies(conf, authentication, hosts.as_ref())?),
            false => None,
        };
        Ok(ServiceAuthorization { policies, authentication, names_of_users, groups, hosts })
    }

    /// Whether authorization is enabled.
    pub fn is_enabled(&self) -> bool {
        self.policies.is_some()
    }

    /// Authorizes one connection. `user` is the full authenticated name (`nn/host@REALM`, or just
    /// `hdfs` without Kerberos), and `protocol` is the protocol name from the connection context.
    /// The error is the message of Hadoop's `AuthorizationException`. Blocks if groups or the
    /// peer's host name must be looked up.
    pub fn authorize(
        &self,
        user: Option<&str>,
        protocol: Option<&str>,
        peer: IpAddr,
    ) -> Result<(), String> {
        let Some(policies) = &self.policies else { return Ok(()) };
        let protocol = protocol.ok_or("Null protocol not authorized")?;
        let Some(policy) = policies.get(protocol) else { return Err(unlisted(protocol)) };
        self.check_user(policy, user, protocol, peer)?;
        if !policy.hosts.includes(peer) || policy.blocked_hosts.includes(peer) {
            let peer = peer.to_canonical();
            return Err(format!("Host {peer} is not authorized for protocol interface {protocol}"));
        }
        Ok(())
    }

    fn check_user(
        &self,
        policy: &Policy,
        user: Option<&str>,
        protocol: &str,
        peer: IpAddr,
    ) -> Result<(), String> {
        let client =
            policy.client.as_ref().map(|client| client.at_address(peer, self.hosts.as_ref()));
        let is_client = client.is_none() || client.as_deref() == user;
        if is_client && self.lists_admit(policy, user) {
            return Ok(());
        }
        // Hadoop's message names the principal even if an ACL caused the denial.
        let cause = match client {
            Some(client) => format!("this service is only accessible by {client}"),
            None => "denied by configured ACL".to_owned(),
        };
        let user = user.map_or("null".to_owned(), |user| {
            format!("{user} (auth:{})", self.authentication.label())
        });
        Err(format!("User {user} is not authorized for protocol interface {protocol}: {cause}"))
    }

    /// A caller without a name, or without a matching rule, might be on the blocked list, so it is
    /// never admitted. Hadoop throws an exception in this case, before it checks the lists.
    fn lists_admit(&self, policy: &Policy, user: Option<&str>) -> bool {
        let Some(short) = user.and_then(|user| self.names_of_users.short_name(user).ok()) else {
            return false;
        };
        let groups = self.groups.as_ref();
        policy.admitted.admits(&short, groups) && !policy.blocked.admits(&short, groups)
    }
}

fn unlisted(protocol: &str) -> String {
    match WITHOUT_POLICY.contains(&protocol) {
        true => format!("Protocol interface {protocol} is not known."),
        false => format!("Unknown protocol: {protocol}"),
    }
}

fn read_policies(
    conf: &Configuration,
    authentication: Authentication,
    hosts: &dyn HostNames,
) -> Result<BTreeMap<&'static str, Policy>, SecurityError> {
    let policy_conf = with_policy_file(conf)?;
    let mut policies = BTreeMap::new();
    for protocol in HDFS_POLICY {
        let client = match protocol.client_principal_key {
            Some(key) if authentication.is_secure() => conf.string(key)?,
            _ => None,
        };
        let client = client.map(|text| PrincipalPattern::new(&text));
        policies.insert(protocol.interface, read_policy(&policy_conf, protocol, client, hosts)?);
    }
    Ok(policies)
}

fn read_policy(
    conf: &Configuration,
    protocol: ProtocolPolicy,
    client: Option<PrincipalPattern>,
    names: &dyn HostNames,
) -> Result<Policy, SecurityError> {
    let machines = |suffix: &str, otherwise| {
        let own = format!("{}{suffix}", hosts_key(protocol.acl_key));
        let text =
            own_or_default(conf, &own, &format!("{}{suffix}", hosts_key(DEFAULT_ACL)), otherwise)?;
        MachineList::parse(&own, &text, names)
    };
    Ok(Policy {
        admitted: read_acl(conf, protocol, "", "*")?,
        blocked: read_acl(conf, protocol, ".blocked", "")?,
        hosts: machines("", "*")?,
        blocked_hosts: machines(".blocked", "")?,
        client,
    })
}

fn read_acl(
    conf: &Configuration,
    protocol: ProtocolPolicy,
    suffix: &str,
    otherwise: &str,
) -> Result<AccessControlList, ConfError> {
    let own = format!("{}{suffix}", protocol.acl_key);
    let text = own_or_default(conf, &own, &format!("{DEFAULT_ACL}{suffix}"), otherwise)?;
    Ok(AccessControlList::parse(&text))
}

/// The lists of users and groups for a protocol that one of the two daemons serves.
pub(super) struct ServiceLists {
    pub(super) service: RpcService,
    pub(super) protocol: ProtocolPolicy,
    pub(super) admitted: AccessControlList,
    pub(super) blocked: AccessControlList,
}

/// Returns the enforced ACLs of the two daemons.
pub(super) fn service_lists(conf: &Configuration) -> Result<Vec<ServiceLists>, ConfError> {
    let mut lists = Vec::new();
    if !conf.boolean_or(SECURITY_AUTHORIZATION, false)? {
        return Ok(lists);
    }
    let policy_conf = with_policy_file(conf)?;
    for protocol in HDFS_POLICY {
        let service = match protocol.interface.rsplit('.').next() {
            Some("QJournalProtocol" | "InterQJournalProtocol") => RpcService::Journal,
            Some("ZKFCProtocol") => RpcService::Controller,
            _ => continue,
        };
        let admitted = read_acl(&policy_conf, protocol, "", "*")?;
        let blocked = read_acl(&policy_conf, protocol, ".blocked", "")?;
        lists.push(ServiceLists { service, protocol, admitted, blocked });
    }
    Ok(lists)
}

fn own_or_default(
    conf: &Configuration,
    own: &str,
    default: &str,
    otherwise: &str,
) -> Result<String, ConfError> {
    let own = conf.string(own)?;
    let text = if own.is_some() { own } else { conf.string(default)? };
    Ok(text.unwrap_or_else(|| otherwise.to_owned()))
}

/// `security.x.protocol.acl` → `security.x.protocol.hosts`.
fn hosts_key(acl_key: &str) -> String {
    let stem = acl_key.rsplit_once('.').map_or(acl_key, |(stem, _)| stem);
    format!("{stem}.hosts")
}

/// The service-level authorization of one RPC protocol.
#[derive(Debug, Clone, Copy)]
pub(super) struct ProtocolPolicy {
    /// The protocol name on the wire, which is the name of the Java interface.
    pub(super) interface: &'static str,
    /// The key of the protocol's access control list.
    pub(super) acl_key: &'static str,
    /// The key of the only principal that may call the protocol, if the protocol has one.
    pub(super) client_principal_key: Option<&'static str>,
}

const fn open(interface: &'static str, acl_key: &'static str) -> ProtocolPolicy {
    ProtocolPolicy { interface, acl_key, client_principal_key: None }
}

const fn only(
    interface: &'static str,
    acl_key: &'static str,
    client_principal_key: &'static str,
) -> ProtocolPolicy {
    ProtocolPolicy { interface, acl_key, client_principal_key: Some(client_principal_key) }
}

/// Java: `HDFSPolicyProvider`, with the `@KerberosInfo` of the interfaces.
pub(super) const HDFS_POLICY: [ProtocolPolicy; 16] = [
    open("org.apache.hadoop.hdfs.protocol.ClientProtocol", "security.client.protocol.acl"),
    open(
        "org.apache.hadoop.hdfs.protocol.ClientDatanodeProtocol",
        "security.client.datanode.protocol.acl",
    ),
    only(
        "org.apache.hadoop.hdfs.server.protocol.DatanodeProtocol",
        "security.datanode.protocol.acl",
        "dfs.datanode.kerberos.principal",
    ),
    only(
        "org.apache.hadoop.hdfs.server.protocol.InterDatanodeProtocol",
        "security.inter.datanode.protocol.acl",
        "dfs.datanode.kerberos.principal",
    ),
    open(
        "org.apache.hadoop.hdfs.server.protocol.NamenodeProtocol",
        "security.namenode.protocol.acl",
    ),
    only(
        "org.apache.hadoop.hdfs.qjournal.protocol.QJournalProtocol",
        "security.qjournal.service.protocol.acl",
        NAMENODE_KERBEROS_PRINCIPAL,
    ),
    only(
        "org.apache.hadoop.hdfs.qjournal.protocol.InterQJournalProtocol",
        "security.interqjournal.service.protocol.acl",
        JOURNALNODE_KERBEROS_PRINCIPAL,
    ),
    open("org.apache.hadoop.ha.HAServiceProtocol", "security.ha.service.protocol.acl"),
    open("org.apache.hadoop.ha.ZKFCProtocol", "security.zkfc.protocol.acl"),
    open(
        "org.apache.hadoop.security.authorize.RefreshAuthorizationPolicyProtocol",
        "security.refresh.policy.protocol.acl",
    ),
    open(
        "org.apache.hadoop.security.RefreshUserMappingsProtocol",
        "security.refresh.user.mappings.protocol.acl",
    ),
    open(
        "org.apache.hadoop.tools.GetUserMappingsProtocol",
        "security.get.user.mappings.protocol.acl",
    ),
    open(
        "org.apache.hadoop.ipc.RefreshCallQueueProtocol",
        "security.refresh.callqueue.protocol.acl",
    ),
    open("org.apache.hadoop.ipc.GenericRefreshProtocol", "security.refresh.generic.protocol.acl"),
    only(
        "org.apache.hadoop.hdfs.server.protocol.DatanodeLifelineProtocol",
        "security.datanode.lifeline.protocol.acl",
        "dfs.datanode.kerberos.principal",
    ),
    open(
        "org.apache.hadoop.hdfs.protocol.ReconfigurationProtocol",
        "security.reconfiguration.protocol.acl",
    ),
];

/// Interfaces that Hadoop's daemons can load but that no policy covers. Hadoop's daemons recognize
/// every class on their class path, so this list is limited to the interfaces that a Hadoop client
/// could request.
pub(super) const WITHOUT_POLICY: [&str; 8] = [
    "org.apache.hadoop.hdfs.qjournal.protocolPB.QJournalProtocolPB",
    "org.apache.hadoop.hdfs.qjournal.protocolPB.InterQJournalProtocolPB",
    "org.apache.hadoop.hdfs.protocolPB.ClientNamenodeProtocolPB",
    "org.apache.hadoop.hdfs.protocolPB.NamenodeProtocolPB",
    "org.apache.hadoop.ha.protocolPB.HAServiceProtocolPB",
    "org.apache.hadoop.ha.protocolPB.ZKFCProtocolPB",
    "org.apache.hadoop.ipc.ProtocolMetaInfoPB",
    "org.apache.hadoop.hdfs.server.protocol.JournalProtocol",
];

/// An access control list: `user,user group,group`, or `*` for every user. A list that begins with
/// a space names only groups; an empty one admits no user. Java: `AccessControlList`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AccessControlList {
    everybody: bool,
    pub(super) users: Vec<String>,
    pub(super) groups: Vec<String>,
}

/// The key that lists the administrators of a cluster.
pub const ADMINISTRATORS: &str = "dfs.cluster.administrators";

impl AccessControlList {
    /// Returns the list of administrators, which admits no user if the key is not set.
    pub fn of_administrators(conf: &Configuration) -> Result<AccessControlList, ConfError> {
        Ok(Self::parse(&conf.string(ADMINISTRATORS)?.unwrap_or_default()))
    }

    /// Parses a list. Any string is valid: users come before the first space, and groups after it.
    pub fn parse(text: &str) -> AccessControlList {
        let (users, groups) = text.split_once(' ').unwrap_or((text, ""));
        let everybody = [users, groups].iter().any(|part| java_trim(part) == "*");
        let list = |part| if everybody { Vec::new() } else { trimmed_strings(part) };
        AccessControlList { everybody, users: list(users), groups: list(groups) }
    }

    /// Whether the list admits the user with this short name. Groups are looked up only if the list
    /// contains groups and the user name alone does not decide.
    pub fn admits(&self, user: &str, mapping: &dyn GroupMapping) -> bool {
        if self.everybody || self.users.iter().any(|known| known == user) {
            return true;
        }
        !self.groups.is_empty()
            && mapping.groups(user).iter().any(|group| self.groups.contains(group))
    }
}

#[cfg(test)]
mod service_authorization_tests;

#[cfg(test)]
mod tests {
    use super::*;
    use crate::groups::NoGroups;

    /// The expected values come from Hadoop 3.4.3's `AccessControlList`.
    #[test]
    fn lists_are_read_as_java_reads_them() {
        let rows: [(&str, bool, &str, &str); 15] = [
            ("*", true, "", ""),
            (" * ", true, "", ""),
            ("u", false, "u", ""),
            ("u,v", false, "u,v", ""),
            ("u g", false, "u", "g"),
            ("u,v g,h", false, "u,v", "g,h"),
            (" g", false, "", "g"),
            (" ", false, "", ""),
            ("", false, "", ""),
            ("u * ", true, "", ""),
            ("* g", true, "", ""),
            ("u *", true, "", ""),
            ("u, v g", false, "u", "v g"),
            ("u  g", false, "u", "g"),
            ("a,* b", false, "a,*", "b"),
        ];
        for (text, everybody, users, groups) in rows {
            let acl = AccessControlList::parse(text);
            let read = (acl.everybody, acl.users.join(","), acl.groups.join(","));
            assert_eq!(read, (everybody, users.to_owned(), groups.to_owned()), "{text:?}");
        }
    }

    #[derive(Debug)]
    struct Panicking;

    impl GroupMapping for Panicking {
        fn groups(&self, _user: &str) -> Vec<String> {
            panic!("asked for groups")
        }
    }

    #[test]
    fn groups_are_looked_up_only_when_they_matter() {
        assert!(AccessControlList::parse("u g").admits("u", &Panicking));
        assert!(!AccessControlList::parse("u").admits("v", &Panicking));
        assert!(AccessControlList::parse("*").admits("v", &Panicking));
        assert!(!AccessControlList::parse("u g").admits("v", &NoGroups));
    }
}
