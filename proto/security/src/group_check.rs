//! The consequences of a group mapping that the daemons cannot run. Under such a mapping, a group in
//! an ACL admits only the users that a static mapping puts into the group.

use std::collections::BTreeSet;
use std::sync::Arc;

use hadoop_conf::keys::{
    JOURNALNODE_KERBEROS_PRINCIPAL, NAMENODE_KERBEROS_PRINCIPAL, SECURITY_AUTHORIZATION,
};
use hadoop_conf::nameservices::effective_key;
use hadoop_conf::{Configuration, Fallbacks};
use hadoop_process::host::names::SystemHostNames;
use itertools::Itertools;

use super::auth_to_local::AuthToLocal;
use super::cached_groups::{CachedGroups, MAPPING, MappingKind, mapping_class};
use super::error::{Authentication, SecurityError};
use super::groups::{GroupMapping, SystemGroups};
use super::principal::{PrincipalPattern, default_realm};
use super::restrictions::{RpcService, served_namenodes};
use super::service_authorization::{
    ADMINISTRATORS, AccessControlList, ServiceLists, service_lists,
};

/// Records the groups in one daemon's ACLs whose members the daemon cannot find.
pub fn note_group_mapping(conf: &Configuration, service: RpcService) {
    let class = mapping_class(conf);
    let kind = MappingKind::of_class(&class);
    let mut lists = service_lists(conf).unwrap_or_default();
    lists.retain(|list| list.service == service);
    let mut blocked = lists.iter().flat_map(|list| &list.blocked.groups);
    if let Some(group) = blocked.find(|group| kind.hides_members_of(group)) {
        let message = format!(
            "{MAPPING} = {class} is not supported, and the operating system may not know all \
             members of the blocked group {group}, so {}. List users instead of groups in the \
             .blocked lists of the service-level ACLs",
            service.refusal()
        );
        conf.note_unenforceable(MAPPING, message);
    }
    // Without authorization, a JournalNode has no page that is restricted to administrators.
    let has_administrators = service == RpcService::Controller
        || conf.boolean_or(SECURITY_AUTHORIZATION, false).unwrap_or(true);
    let administrators = AccessControlList::of_administrators(conf).ok();
    let administrators = administrators.iter().filter(|_| has_administrators);
    let acls = lists.iter().map(|list| (list.protocol.acl_key, &list.admitted));
    let acls = acls.chain(administrators.map(|acl| (ADMINISTRATORS, acl)));
    let hidden = acls.filter_map(|(key, acl)| {
        let groups = acl.groups.iter().filter(|group| kind.hides_members_of(group)).join(",");
        (!groups.is_empty()).then(|| format!("{groups} in {key}"))
    });
    let hidden = hidden.collect_vec();
    let consequence = match hidden.is_empty() {
        true if kind != MappingKind::Unsupported => return,
        true => "a group in an ACL would admit only the users of a static mapping".to_owned(),
        // The Ansible role recognizes this finding by the words "are locked out".
        false => format!(
            "the members of these groups are locked out, unless the ACL or a static mapping names \
             them: {}",
            hidden.join("; ")
        ),
    };
    conf.note_ignored(MAPPING, format!("{MAPPING} = {class} is not supported, so {consequence}"));
}

/// Records the daemons that an ACL locks out because it relies on groups that are unavailable, and
/// returns a recorded message if this daemon would refuse one. If a JournalNode would evidently
/// refuse the NameNodes, the mapping is recorded as unenforceable.
///
/// Without Kerberos, the site files name no users, so all daemons are assumed to run as `own_user`.
/// Blocks on group lookups, so a starting controller must not call this function.
pub fn check_daemon_groups(
    conf: &Configuration,
    service: RpcService,
    own_user: Option<&str>,
) -> Option<String> {
    let class = mapping_class(conf);
    let mut refusal = None;
    for lists in service_lists(conf).unwrap_or_default() {
        // An invalid setting is reported by the component that needs the setting.
        let found = find_lockout(conf, &lists, own_user, Arc::new(SystemGroups));
        let Ok(Some(lockout)) = found else { continue };
        let problem = format!("with {MAPPING} = {class}, {}", lockout.describe(&lists));
        if lists.service != service {
            // The other daemon may be Hadoop's, or may get another mapping with `-D`.
            let daemon = match lists.service {
                RpcService::Journal => "journalnode",
                RpcService::Controller => "zkfc-rs",
            };
            conf.note_ignored(MAPPING, format!("wherever {daemon} runs {problem}"));
            continue;
        }
        let is_fatal = lockout.is_evident && Callers::of(&lists) == Callers::NameNodes;
        let consequence =
            if is_fatal { format!(", and {}", service.refusal()) } else { String::new() };
        let message =
            format!("{problem}{consequence}. List the daemons' users by name in that ACL");
        match is_fatal {
            true => conf.note_unenforceable(MAPPING, &message),
            false => conf.note_broken(MAPPING, &message),
        }
        refusal.get_or_insert(message);
    }
    refusal
}

/// The daemons that must be able to call a protocol.
#[derive(Clone, Copy, Debug, PartialEq, Eq, derive_more::Display)]
enum Callers {
    // The Ansible role recognizes the finding by these words.
    #[display("NameNodes and controllers")]
    NameNodes,
    #[display("the other JournalNodes")]
    Peers,
    #[display("the other controllers")]
    Controllers,
}

impl Callers {
    fn of(lists: &ServiceLists) -> Self {
        match (lists.service, lists.protocol.client_principal_key) {
            (RpcService::Controller, _) => Self::Controllers,
            (RpcService::Journal, Some(JOURNALNODE_KERBEROS_PRINCIPAL)) => Self::Peers,
            (RpcService::Journal, _) => Self::NameNodes,
        }
    }
}

/// The users of daemons that an ACL does not admit.
#[derive(Debug)]
struct Lockout {
    users: BTreeSet<String>,
    /// Whether the daemons are only assumed to run as these users.
    is_user_assumed: bool,
    /// Whether there is evidence that the unsupported mapping locks out the daemons.
    is_evident: bool,
}

impl Lockout {
    fn describe(&self, lists: &ServiceLists) -> String {
        format!(
            "{} does not admit the user {}, so {} are locked out{}",
            lists.protocol.acl_key,
            self.users.iter().join(" or "),
            Callers::of(lists),
            if self.is_user_assumed { " if they run as that user" } else { "" }
        )
    }
}

/// Returns the lockout that an ACL causes with groups whose members `system` does not provide.
fn find_lockout(
    conf: &Configuration,
    lists: &ServiceLists,
    own_user: Option<&str>,
    system: Arc<dyn GroupMapping>,
) -> Result<Option<Lockout>, SecurityError> {
    let kind = MappingKind::of_class(&mapping_class(conf));
    let acl = &lists.admitted;
    if !acl.groups.iter().any(|group| kind == MappingKind::Null || kind.hides_members_of(group)) {
        return Ok(None);
    }
    let groups = CachedGroups::from_configuration(conf, Arc::clone(&system))?;
    let realm = default_realm(conf.environment());
    let rules = AuthToLocal::from_configuration(conf, realm.as_deref())?;
    let is_secure = Authentication::from_configuration(conf)?.is_secure();
    let callers = match is_secure {
        true => calling_principals(conf, lists)?,
        false => own_user.map(str::to_owned).into_iter().collect(),
    };
    let users = callers.iter().filter_map(|caller| rules.short_name(caller).ok());
    let users: BTreeSet<_> = users.filter(|user| !acl.admits(user, &groups)).collect();
    if users.is_empty() {
        return Ok(None);
    }
    // A group that the system must look up is no evidence, because the lookup may have failed.
    let are_all_hidden = acl.groups.iter().all(|group| kind.hides_members_of(group));
    let admits_nobody = acl.users.is_empty()
        && !groups.statically_mapped_users().any(|user| acl.admits(user, &groups));
    // Without Kerberos, the NameNodes may run as one of the listed users. But if the assumed user is
    // in a local group of the ACL, the site evidently relies on that group for its daemons.
    let relies_on_group = || users.iter().any(|user| acl.admits(user, system.as_ref()));
    let is_evident = are_all_hidden && (is_secure || admits_nobody || relies_on_group());
    Ok(Some(Lockout { users, is_user_assumed: !is_secure, is_evident }))
}

/// Returns the principals of the daemons that call the protocol. A controller logs in as its
/// NameNode.
fn calling_principals(
    conf: &Configuration,
    lists: &ServiceLists,
) -> Result<Vec<String>, SecurityError> {
    let names = SystemHostNames::new();
    let principal = |key: &str, host: &str| {
        let pattern = conf.trimmed(key)?;
        Ok::<_, SecurityError>(
            pattern.map(|text| PrincipalPattern::new(&text).on_host(host, &names)),
        )
    };
    let key = lists.protocol.client_principal_key.unwrap_or(NAMENODE_KERBEROS_PRINCIPAL);
    let namenodes = served_namenodes(conf, lists.service);
    if key == JOURNALNODE_KERBEROS_PRINCIPAL || namenodes.is_empty() {
        return Ok(principal(key, "")?.into_iter().collect());
    }
    let mut principals = Vec::new();
    for node in namenodes {
        let nameservice = node.nameservice.as_deref().unwrap_or_default();
        let key = effective_key(conf, key, nameservice, node.namenode.as_deref());
        principals.extend(principal(&key, &node.address.host)?);
    }
    Ok(principals)
}

#[cfg(test)]
mod tests {
    use hadoop_conf::Environment;

    use super::*;

    const LDAP: &str = "org.apache.hadoop.security.LdapGroupsMapping";
    const NETGROUPS: &str = "org.apache.hadoop.security.ShellBasedUnixGroupsNetgroupMapping";
    const NULL: &str = "org.apache.hadoop.security.NullGroupsMapping";
    const SHELL: &str = "org.apache.hadoop.security.ShellBasedUnixGroupsMapping";
    const KERBEROS: [(&str, &str); 5] = [
        ("hadoop.security.authentication", "kerberos"),
        ("hadoop.security.auth_to_local", "RULE:[2:$1]"),
        (NAMENODE_KERBEROS_PRINCIPAL, "nn/host@EXAMPLE.COM"),
        (JOURNALNODE_KERBEROS_PRINCIPAL, "jn/host@EXAMPLE.COM"),
        ("hadoop.user.group.static.mapping.overrides", "nn=fixed"),
    ];

    /// Every user is in the group `local`.
    #[derive(Debug)]
    struct LocalGroup;

    impl GroupMapping for LocalGroup {
        fn groups(&self, _user: &str) -> Vec<String> {
            vec!["local".to_owned()]
        }
    }

    fn conf(class: &str, acl: &str, more: &[(&str, &str)]) -> Configuration {
        let mut conf = Configuration::empty(Environment::empty());
        let acl = ("security.service.authorization.default.acl", acl);
        for (key, value) in
            [(SECURITY_AUTHORIZATION, "true"), (MAPPING, class), acl].iter().chain(more)
        {
            conf.set(key, value, "test");
        }
        conf
    }

    /// Returns whether the lockout of the NameNodes is evident, or `None` if they are admitted.
    fn namenode_lockout(conf: &Configuration) -> Option<bool> {
        let lists = service_lists(conf).unwrap();
        let lists = lists.iter().find(|lists| Callers::of(lists) == Callers::NameNodes).unwrap();
        let lockout = find_lockout(conf, lists, Some("hdfs"), Arc::new(LocalGroup)).unwrap();
        lockout.map(|lockout| lockout.is_evident)
    }

    #[test]
    fn without_kerberos_a_lockout_needs_evidence_about_the_namenodes_user() {
        let fixed = [("hadoop.user.group.static.mapping.overrides", "hdfs=own;nn=other")];
        for (class, acl, expected) in [
            (LDAP, "*", None),
            (LDAP, "nn", None),
            (LDAP, "hdfs local", None),
            (LDAP, " own", None),
            (LDAP, " remote", Some(true)),
            (LDAP, "ann local", Some(true)),
            (LDAP, "nn remote", Some(false)),
            (LDAP, " other", Some(false)),
        ] {
            assert_eq!(namenode_lockout(&conf(class, acl, &fixed)), expected, "{acl:?}");
        }
    }

    #[test]
    fn only_a_mapping_that_cannot_run_makes_a_lockout_evident() {
        for (class, acl, expected) in [
            (SHELL, " remote", None),
            (NULL, " local", Some(false)),
            (NETGROUPS, " remote", None),
            (NETGROUPS, " local,@net", None),
            (NETGROUPS, " remote,@net", Some(false)),
            (NETGROUPS, " @net", Some(true)),
        ] {
            assert_eq!(namenode_lockout(&conf(class, acl, &[])), expected, "{class}: {acl:?}");
        }
    }

    #[test]
    fn with_kerberos_the_principals_of_all_namenodes_decide() {
        let second = [
            ("dfs.nameservices", "a,b"),
            ("dfs.namenode.rpc-address.a", "one:8020"),
            ("dfs.namenode.rpc-address.b", "two:8020"),
            ("dfs.namenode.kerberos.principal.b", "other/host@EXAMPLE.COM"),
        ];
        for (acl, more, expected) in [
            ("nn remote", &[][..], None),
            (" fixed", &[], None),
            ("hdfs,jn remote", &[], Some(true)),
            ("nn remote", &second, Some(true)),
        ] {
            let conf = conf(LDAP, acl, &[&KERBEROS, more].concat());
            assert_eq!(namenode_lockout(&conf), expected, "{acl:?}");
        }
    }

    #[test]
    fn only_a_journalnode_stops_and_only_for_the_namenodes() {
        for (service, acl, stops) in [
            (RpcService::Journal, "jn remote", true),
            (RpcService::Journal, "nn remote", false),
            (RpcService::Controller, "jn remote", false),
        ] {
            let conf = conf(LDAP, acl, &KERBEROS);
            note_group_mapping(&conf, service);
            assert!(check_daemon_groups(&conf, service, None).is_some(), "{service:?}: {acl}");
            assert_eq!(conf.unenforceable().is_some(), stops, "{service:?}: {acl}");
        }
    }
}
