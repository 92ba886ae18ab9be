use std::path::PathBuf;
use std::sync::Arc;

use hadoop_conf::keys::{HTTP_ANONYMOUS_ALLOWED as ANONYMOUS, HTTP_FILTER_INITIALIZERS as FILTERS};
use hadoop_conf::nameservices::{
    effective_key, internal_nameservices, namenode_rpc_addresses, shared_journal,
};
use hadoop_conf::{ConfError, Configuration, Fallbacks};
use hadoop_ipc::kerberos::{KerberosError, Login, is_library_failure};
use hadoop_process::host::names::{HostNames, SystemHostNames};
use hadoop_security::{
    AuthToLocal, NameError, PrincipalPattern, RpcService, SecurityError, check_daemon_groups,
    custom_filters, default_realm, note_group_mapping, simple_user,
};

use super::{SettingsError, keys};
use crate::http::{
    Access, Filter, FilterOptions, Kind, KnownCallers, Negotiator, Requestors, Spnego,
};

/// The path for segment downloads. Hadoop's JournalNode serves it to any caller that claims to be
/// the NameNode's user.
const SEGMENTS: &str = "/getJournal";

/// The subject of problems that are caused by the Kerberos library, and not by a key.
const SPNEGO: &str = "SPNEGO";

const DOWNLOADS_WITHOUT_KDC: &str = "dfs.journalnode.kdc-outage.allow-downloads";
const NAME_RULES: &str = "hadoop.http.authentication.kerberos.name.rules";
const SECRET_FILE: &str = "hadoop.http.authentication.signature.secret.file";

/// Returns the access rules of the web server. `login` is this node's Kerberos login on a secure
/// cluster. Also records whom the group mapping locks out, on any port.
pub fn access(conf: &Configuration, login: Option<&Login>) -> Result<Access, SettingsError> {
    note_group_mapping(conf, RpcService::Journal);
    check_daemon_groups(conf, RpcService::Journal, simple_user(conf).as_deref());
    let admits_known_callers = conf.defaulting(admits_known_callers)?;
    let Some(options) = FilterOptions::from_conf(conf)? else {
        return closed_pages(conf, login, "only simple and kerberos are supported");
    };
    if login.is_none() && options.is_open() && custom_filters(conf).is_none() {
        return Ok(Access::default());
    }
    if options.kind() == Kind::Kerberos {
        note_web_name_rules(conf);
    }
    let names = SystemHostNames::new();
    let users = local_users(conf)?;
    let (keys, guarded) = match (options.kind(), login) {
        (Kind::Kerberos, _) => match web_keys(conf, keys::HTTP_KEYTAB, &users) {
            Ok(keys) => (Some(keys), &[][..]),
            // On a secure cluster, every version of Hadoop needs a readable key for its web server.
            Err(error @ SecurityError::Kerberos(KerberosError::Keytab { .. }))
                if login.is_some() && any_web_keys(conf, &users).is_none() =>
            {
                return Err(error.into());
            }
            Err(error) => return closed_pages(conf, login, &error.to_string()),
        },
        (Kind::Simple { .. }, Some(login)) => match segment_keys(conf, login, &users, &names) {
            Ok(keys) => (keys, &[SEGMENTS][..]),
            Err(reason) => {
                let filter = Filter::new(options, None).guarding(&[SEGMENTS]);
                return with_requestors(conf, Some(login), filter.with_library_failure(reason));
            }
        },
        (Kind::Simple { anonymous: true }, None) => (None, &[][..]),
        (Kind::Simple { anonymous: false }, None) => {
            let message = format!(
                "{ANONYMOUS} is not true, so NameNodes cannot download edits from this node, as \
                 with the JournalNode of Hadoop 3.4; to allow downloads, start this daemon with -D \
                 {ANONYMOUS}=true"
            );
            conf.note_broken(ANONYMOUS, message);
            (None, &[][..])
        }
    };
    let guarded = if keys.is_some() { guarded } else { &[] };
    let mut filter = Filter::new(options, keys).guarding(guarded);
    if let Some(login) = login.filter(|_| admits_known_callers && !guarded.is_empty()) {
        filter =
            filter.knowing(Arc::new(KnownCallers::new(Arc::new(login.clone()), users.clone())));
    }
    with_requestors(conf, login, filter)
}

/// Whether the site prefers a running standby to closed segment downloads while the KDC is down.
pub(super) fn admits_known_callers(conf: &Configuration) -> Result<bool, ConfError> {
    conf.boolean_or(DOWNLOADS_WITHOUT_KDC, false)
}

/// Returns the access rules for an authentication type that this daemon cannot provide. Edits are
/// written over RPC, so the node still starts. On a secure cluster, NameNodes and peers can still
/// download segments with Kerberos, which is the only method that their HTTP clients support.
fn closed_pages(
    conf: &Configuration,
    login: Option<&Login>,
    reason: &str,
) -> Result<Access, SettingsError> {
    let users = local_users(conf)?;
    let spnego = login.and_then(|_| any_web_keys(conf, &users));
    let key = keys::HTTP_AUTHENTICATION;
    let value = conf.required(key)?;
    let problem = format!("cannot provide {key} = {value}: {reason}. The web pages are closed");
    let guarded = if spnego.is_some() {
        conf.note_ignored(key, problem);
        &[SEGMENTS][..]
    } else {
        let message = format!(
            "{problem}, and NameNodes cannot download edits from this node, so a failover may \
             fail. Use Kerberos with a key for HTTP/_HOST, or open the web server with -D \
             {key}=simple"
        );
        conf.note_broken(key, message);
        &[]
    };
    let filter = Filter::new(FilterOptions::closed(conf)?, spnego).guarding(guarded);
    with_requestors(conf, login, filter)
}

/// Returns the unsupported setting or the SPNEGO failure that keeps NameNodes from downloading
/// segments. The settings must have been read from `conf` before.
pub(crate) fn why_downloads_are_closed(conf: &Configuration) -> Option<String> {
    [keys::HTTP_AUTHENTICATION, keys::HTTP_POLICY, SPNEGO].iter().find_map(|key| conf.broken(key))
}

fn with_requestors(
    conf: &Configuration,
    login: Option<&Login>,
    filter: Filter,
) -> Result<Access, SettingsError> {
    let filter = close_for_custom_filters(conf, login, filter).with_local_users(local_users(conf)?);
    if let Some(reason) = filter.why_tickets_are_rejected() {
        let message = format!(
            "the web server rejects all Kerberos tickets, so NameNodes cannot download edits from \
             this node: {reason}"
        );
        conf.note_broken(SPNEGO, message);
    }
    if !filter.has_secret() {
        let message = format!(
            "cannot sign authentication cookies, because {SECRET_FILE} provides no secret and the \
             system provides no random numbers; write a secret to the file, or allow the \
             getrandom system call"
        );
        conf.note_broken(SECRET_FILE, message);
    }
    let Some(login) = login else { return Ok(Access { filter: Some(filter), requestors: None }) };
    let own_user = local_users(conf)?.short_name(login.principal())?;
    let requestors = requestors(conf, &own_user, &SystemHostNames::new())?;
    check_namenode_rules(conf, &requestors)?;
    Ok(Access { filter: Some(filter), requestors: Some(requestors) })
}

/// Fails if a NameNode needs a rule that cannot be evaluated. The node would reject that NameNode.
fn check_namenode_rules(
    conf: &Configuration,
    requestors: &Requestors,
) -> Result<(), SettingsError> {
    let users = local_users(conf)?;
    for principal in requestors.principals.iter().chain(&conf.trimmed(keys::NAMENODE_PRINCIPAL)?) {
        if let Err(error @ NameError::BadReplacement { .. }) = users.short_name(principal) {
            let expected = format!("a principal that {} maps ({error})", keys::AUTH_TO_LOCAL);
            return Err(conf.bad_value(keys::NAMENODE_PRINCIPAL, principal, &expected).into());
        }
    }
    Ok(())
}

/// Closes the pages if an unknown servlet filter may restrict them. The NameNodes need segment
/// downloads, so the node does not start if other clients could download segments too.
fn close_for_custom_filters(conf: &Configuration, login: Option<&Login>, filter: Filter) -> Filter {
    let Some(classes) = custom_filters(conf) else { return filter };
    let problem = format!("cannot run {classes} from {FILTERS}");
    if (login.is_some() && filter.verifies_tickets()) || filter.rejects_all(SEGMENTS) {
        conf.note_ignored(FILTERS, format!("{problem}. The web pages are closed"));
    } else {
        let message = format!(
            "{problem}, and segment downloads are not restricted to the tickets of NameNodes and \
             JournalNodes, so {}. Use Kerberos with a key for HTTP/_HOST, or remove the class on \
             this host",
            RpcService::Journal.refusal()
        );
        conf.note_unenforceable(FILTERS, message);
    }
    filter.serving_only(SEGMENTS)
}

/// In Hadoop, the web server's rules replace `auth_to_local` in the whole process, including RPC.
fn note_web_name_rules(conf: &Configuration) {
    let read = |key| conf.trimmed(key).ok().flatten().filter(|rules| !rules.is_empty());
    let Some(rules) = read(NAME_RULES) else { return };
    let applied = read(keys::AUTH_TO_LOCAL).unwrap_or_else(|| "DEFAULT".to_owned());
    if !rules.split_whitespace().eq(applied.split_whitespace()) {
        let message = format!(
            "{NAME_RULES} is not supported, so {}. Move the rules to {}",
            RpcService::Journal.refusal(),
            keys::AUTH_TO_LOCAL
        );
        conf.note_unenforceable(NAME_RULES, message);
    }
}

/// Returns the rules that map principals to local users.
pub(super) fn local_users(conf: &Configuration) -> Result<AuthToLocal, SettingsError> {
    let realm = default_realm(conf.environment());
    Ok(AuthToLocal::from_configuration(conf, realm.as_deref())?)
}

type Keys = Arc<dyn Negotiator>;

fn any_web_keys(conf: &Configuration, users: &AuthToLocal) -> Option<Keys> {
    let keytabs = [keys::HTTP_KEYTAB, keys::WEB_KEYTAB, keys::KEYTAB];
    keytabs.into_iter().find_map(|key| web_keys(conf, key, users).ok())
}

/// Returns the `HTTP/` keys in the keytab that `key` names. Clients request a ticket for
/// `HTTP/host` regardless of the configured principal.
fn web_keys(conf: &Configuration, key: &str, users: &AuthToLocal) -> Result<Keys, SecurityError> {
    let keytab = PathBuf::from(conf.required(key)?);
    Ok(Arc::new(Spnego::with_all_keys(&keytab, users.clone())?))
}

/// Returns the keys that protect segment downloads. Unless all pages require Kerberos, Hadoop's
/// JournalNode serves segments to any caller that claims the right user name. If this node has a
/// key for its web server, it requires Kerberos for segments anyway: NameNodes and peers
/// authenticate, and other callers are rejected. Fails if the Kerberos library cannot load the keys
/// for a configured SPNEGO principal.
fn segment_keys(
    conf: &Configuration,
    login: &Login,
    users: &AuthToLocal,
    names: &dyn HostNames,
) -> Result<Option<Keys>, String> {
    let value = |key: &str| conf.trimmed(key).ok().flatten().filter(|value| !value.is_empty());
    let principal = value(keys::SPNEGO_PRINCIPAL).or_else(|| value(keys::WEB_PRINCIPAL));
    let names_web_service = principal.as_ref().is_some_and(|name| name.starts_with("HTTP/"));
    let mut first_problem = None;
    let mut library_failure = None;
    for key in [keys::WEB_KEYTAB, keys::KEYTAB, keys::HTTP_KEYTAB] {
        let Some(keytab) = value(key) else { continue };
        let has_key =
            |principal: &String| Spnego::new(principal, keytab.as_ref(), users.clone()).is_ok();
        // Kubernetes operators give all pods the keys for a single service host name, which
        // clients never request a ticket for.
        let is_for_this_host =
            || web_principals(conf, login, names).is_ok_and(|all| all.iter().any(has_key));
        // A fallback keytab must contain a key for a JournalNode host.
        let is_configured = names_web_service && first_problem.is_none();
        let (why, is_severe) = match Spnego::with_all_keys(keytab.as_ref(), users.clone()) {
            Ok(keys) if is_configured || is_for_this_host() => {
                if let Some((skipped, why, _)) = first_problem {
                    let message = format!(
                        "{why}. Segment downloads use {keytab} instead, so make sure that it has \
                         the key for HTTP/_HOST"
                    );
                    conf.note_ignored(skipped, message);
                }
                return Ok(Some(Arc::new(keys)));
            }
            Ok(_) => {
                (format!("keytab {keytab} contains HTTP/ keys only for other host names"), false)
            }
            Err(error) => {
                if is_library_failure(&error) {
                    library_failure = Some(error.to_string());
                }
                (error.to_string(), principal.is_some())
            }
        };
        first_problem.get_or_insert((key, why, is_severe));
    }
    // The keytab may be correct, in which case Hadoop 2 requires a ticket.
    if let Some(reason) = library_failure.filter(|_| principal.is_some()) {
        return Err(reason);
    }
    let Some((key, why, is_severe)) = first_problem else { return Ok(None) };
    // Hadoop 3.4 is as open. The Ansible role recognizes this finding by its first words.
    let message = format!(
        "the web server does not verify client identities: {why}. Only NameNodes and JournalNodes \
         may download edits, but any client can claim their name. Provide a key for HTTP/_HOST"
    );
    match is_severe {
        true => conf.note_broken(key, message),
        false => conf.note_ignored(key, message),
    }
    Ok(None)
}

/// Returns the principals for which callers may request a ticket to reach this node.
fn web_principals(
    conf: &Configuration,
    login: &Login,
    names: &dyn HostNames,
) -> Result<Vec<String>, ConfError> {
    let mut hosts = vec![conf.socket_address(keys::RPC_ADDRESS, 0)?.host, names.local_name()];
    let web_addresses =
        [keys::HTTP_ADDRESS, keys::HTTPS_ADDRESS].map(|key| conf.socket_address(key, 0));
    hosts.extend(web_addresses.into_iter().flatten().map(|address| address.host));
    for nameservice in internal_nameservices(conf)? {
        let journal = shared_journal(conf, Some(&nameservice)).ok().flatten();
        hosts.extend(journal.into_iter().flat_map(|uri| uri.journal_nodes).map(|node| node.host));
    }
    let realm = login.principal().rsplit('@').next().unwrap_or_default();
    let pattern = PrincipalPattern::new(&format!("HTTP/_HOST@{realm}"));
    Ok(hosts.iter().map(|host| pattern.on_host(host, names)).collect())
}

/// Returns the principals of the NameNodes and the SecondaryNameNode, and this node's user name
/// (`DFSUtil.getAllNnPrincipals`, `GetJournalEditServlet.isValidRequestor`).
pub(super) fn requestors(
    conf: &Configuration,
    own_user: &str,
    names: &dyn HostNames,
) -> Result<Requestors, ConfError> {
    let mut requestors = Requestors { own_user: own_user.to_owned(), ..Requestors::default() };
    for namenode in conf.defaulting(namenode_rpc_addresses)? {
        let key = match &namenode.nameservice {
            Some(service) => {
                let id = namenode.namenode.as_deref();
                effective_key(conf, keys::NAMENODE_PRINCIPAL, service, id)
            }
            None => keys::NAMENODE_PRINCIPAL.to_owned(),
        };
        let principal = conf.trimmed(&key)?;
        let on_host =
            |text: String| PrincipalPattern::new(&text).on_host(&namenode.address.host, names);
        requestors.principals.extend(principal.map(on_host));
    }
    let secondary = conf.optional_address(keys::SECONDARY_HTTP_ADDRESS, 0);
    let consequence = "a SecondaryNameNode cannot download edits";
    let secondary = conf.tolerate(keys::SECONDARY_HTTP_ADDRESS, secondary, consequence).flatten();
    if let (Some(principal), Some(address)) = (conf.trimmed(keys::SECONDARY_PRINCIPAL)?, secondary)
    {
        let principal = PrincipalPattern::new(&principal).on_host(&address.host, names);
        requestors.principals.insert(principal);
    }
    Ok(requestors)
}

#[cfg(test)]
mod tests {
    use std::net::IpAddr;

    use super::*;

    #[derive(Debug)]
    struct NoNames;

    impl HostNames for NoNames {
        fn local_name(&self) -> String {
            "here".to_owned()
        }

        fn name_of(&self, address: IpAddr) -> String {
            address.to_string()
        }

        fn addresses_of(&self, _: &str) -> Vec<IpAddr> {
            Vec::new()
        }
    }

    #[test]
    fn jn_129_namenodes_of_all_nameservices_are_authorized() {
        let conf = hadoop_conf::Configuration::of_pairs(&[
            ("dfs.nameservices", "ns1,ns2"),
            ("dfs.ha.namenodes.ns1", "a,b"),
            ("dfs.namenode.rpc-address.ns1.a", "NN1.example.com:8020"),
            ("dfs.namenode.rpc-address.ns1.b", "nn2.example.com:8020"),
            ("dfs.namenode.rpc-address.ns2", "nn3.example.com:8020"),
            ("dfs.namenode.kerberos.principal", "nn/_HOST@R"),
            ("dfs.namenode.kerberos.principal.ns2", "other@R"),
            ("dfs.secondary.namenode.kerberos.principal", "snn/_HOST@R"),
            ("dfs.namenode.secondary.http-address", "0.0.0.0:9868"),
        ]);
        let found = requestors(&conf, "hdfs", &NoNames).unwrap();
        let expected = ["nn/nn1.example.com@R", "nn/nn2.example.com@R", "other@R", "snn/here@R"];
        assert_eq!(found.principals.iter().collect::<Vec<_>>(), expected);
        assert_eq!(found.own_user, "hdfs");
    }

    #[test]
    fn a_namenode_must_not_depend_on_a_rule_that_only_java_can_evaluate() {
        let check = |rules| {
            let pairs = [(keys::AUTH_TO_LOCAL, rules), (keys::NAMENODE_PRINCIPAL, "nn/_HOST@R")];
            check_namenode_rules(
                &hadoop_conf::Configuration::of_pairs(&pairs),
                &Requestors::default(),
            )
        };
        assert!(check(r"RULE:[2:$1](\Qetl\E) RULE:[2:$1](nn)").is_err());
        check(r"RULE:[2:$1](nn) RULE:[2:$1](\Qetl\E)").unwrap();
    }
}
