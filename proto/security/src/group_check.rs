//! The consequences of using the operating system's groups instead of the configured mapping.

use std::collections::BTreeSet;
use std::sync::Arc;

use hadoop_conf::keys::{JOURNALNODE_KERBEROS_PRINCIPAL, NAMENODE_KERBEROS_PRINCIPAL};
use hadoop_conf::nameservices::effective_key;
use hadoop_conf::{Configuration, Fallbacks};
use hadoop_process::host::names::SystemHostNames;

use super::auth_to_local::AuthToLocal;
use super::cached_groups::{CachedGroups, MAPPING, NULL_MAPPING, mapping_class};
use super::error::{Authentication, SecurityError};
use super::groups::{GroupMapping, SystemGroups};
use super::principal::{PrincipalPattern, default_realm};
use super::restrictions::{RpcService, served_namenodes};
use super::service_authorization::{AccessControlList, ServiceLists, service_lists};

/// Records how the operating system's groups differ from the configured mapping in the ACLs of one
/// daemon.
pub fn note_group_mapping(conf: &Configuration, service: RpcService) {
    let class = mapping_class(conf);
    if class == NULL_MAPPING {
        return;
    }
    let mut lists = service_lists(conf).unwrap_or_default();
    lists.retain(|list| list.service == service);
    let may_differ = |group: &String| may_differ(&class, group);
    let mut blocked = lists.iter().flat_map(|list| &list.blocked.groups);
    if let Some(group) = blocked.find(|group| may_differ(group)) {
        let message = format!(
            "{MAPPING} = {class} is not supported, and the operating system may not know all \
             members of the blocked group {group}, so {}. List users instead of groups in the \
             .blocked lists of the service-level ACLs",
            service.refusal()
        );
        return conf.note_unenforceable(MAPPING, message);
    }
    let administrators = AccessControlList::of_administrators(conf);
    let administrators = administrators.map(|list| list.groups).unwrap_or_default();
    let mut named = lists.iter().flat_map(ServiceLists::groups).chain(&administrators);
    if !is_system_mapping(&class) || named.any(may_differ) {
        let message = format!(
            "{MAPPING} = {class} is not supported, so the operating system's groups are used \
             instead, including local groups. If `id` does not show the group of a user who needs \
             access, list that user by name"
        );
        conf.note_ignored(MAPPING, message);
    }
}

/// Records the daemons that the operating system's groups would lock out, and returns the recorded
/// message if this daemon would refuse one. Without Kerberos, the site files name no users, so all daemons are assumed to run as
/// `own_user`. Blocks on group lookups, so only a check or a reload may call this function.
pub fn check_daemon_groups(
    conf: &Configuration,
    service: RpcService,
    own_user: Option<&str>,
) -> Option<String> {
    let class = mapping_class(conf);
    let mut lists = service_lists(conf).unwrap_or_default();
    lists.retain(|list| list.admitted.groups.iter().any(|group| may_differ(&class, group)));
    let (mut problems, mut refuses_a_daemon) = (BTreeSet::new(), false);
    for list in &lists {
        // An invalid setting is reported by the component that needs the setting.
        for user in refused_daemons(conf, list, service, own_user).unwrap_or_default() {
            refuses_a_daemon |= list.service == service;
            problems.insert(format!("{} does not admit the user {user}", list.protocol.acl_key));
        }
    }
    if problems.is_empty() {
        return None;
    }
    let message = format!(
        "with {MAPPING} = {class}, this host does not know the daemons' groups, so {}. List \
         users instead of groups in the service-level ACLs",
        Vec::from_iter(problems).join(", and ")
    );
    conf.note_broken(MAPPING, &message);
    refuses_a_daemon.then_some(message)
}

fn is_system_mapping(class: &str) -> bool {
    class.is_empty()
        || class.starts_with("JniBasedUnixGroups")
        || class.starts_with("ShellBasedUnixGroups")
}

/// Whether the mapping may give a group other members than the operating system does.
fn may_differ(class: &str, group: &str) -> bool {
    !is_system_mapping(class) || (class.contains("Netgroup") && group.starts_with('@'))
}

/// Returns the users of the daemons that must call the protocol, but that its ACL does not admit.
fn refused_daemons(
    conf: &Configuration,
    lists: &ServiceLists,
    service: RpcService,
    own_user: Option<&str>,
) -> Result<Vec<String>, SecurityError> {
    let groups = CachedGroups::from_configuration(conf, Arc::new(SystemGroups))?;
    let realm = default_realm(conf.environment());
    let rules = AuthToLocal::from_configuration(conf, realm.as_deref())?;
    let callers = match Authentication::from_configuration(conf)?.is_secure() {
        true => calling_principals(conf, lists, service)?,
        false => own_user.map(str::to_owned).into_iter().collect(),
    };
    let users = callers.iter().filter_map(|caller| rules.short_name(caller).ok());
    let refused = users.filter(|user| !lists.admitted.admits(user, &groups));
    // The other daemon may run on a host that has accounts which this host lacks.
    Ok(refused.filter(|user| lists.service == service || !groups.groups(user).is_empty()).collect())
}

/// Returns the principals of the daemons that call the protocol. A controller logs in as its
/// NameNode.
fn calling_principals(
    conf: &Configuration,
    lists: &ServiceLists,
    service: RpcService,
) -> Result<Vec<String>, SecurityError> {
    let names = SystemHostNames::new();
    let principal = |key: &str, host: &str| {
        let pattern = conf.trimmed(key)?;
        Ok::<_, SecurityError>(
            pattern.map(|text| PrincipalPattern::new(&text).on_host(host, &names)),
        )
    };
    let key = lists.protocol.client_principal_key.unwrap_or(NAMENODE_KERBEROS_PRINCIPAL);
    let namenodes = served_namenodes(conf, service);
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
