//! Restrictions that Hadoop implements with Java classes, which the daemons cannot run.

use hadoop_conf::keys::{
    HTTP_AUTHENTICATION_TYPE, HTTP_FILTER_INITIALIZERS, HTTPS_NEEDS_CLIENT_CERTIFICATE,
    NAMESERVICE_ID, POLICY_FILE, RPC_PROTECTION,
};
use hadoop_conf::nameservices::{
    NameNodeAddress, internal_nameservices, is_https_only, namenode_rpc_addresses,
};
use hadoop_conf::{ConfError, Configuration, Fallbacks};
use hadoop_process::host::names::{HostNames, SystemHostNames};

use super::error::Authentication;
use super::whitelist::{FIXED_FILE, SaslWhitelist, preferred_address};

/// The filters that exclude no caller whom `hadoop.http.authentication.*` admits. The package alone
/// proves nothing, because sites and vendors add classes to Hadoop's packages.
const STANDARD_FILTERS: [&str; 8] = [
    "http.lib.StaticUserWebFilter",
    "security.AuthenticationFilterInitializer",
    "security.HttpCrossOriginFilterInitializer",
    "security.authentication.server.ProxyUserAuthenticationFilterInitializer",
    "hdfs.web.AuthFilterInitializer",
    "yarn.server.security.http.RMAuthenticationFilterInitializer",
    "yarn.server.timeline.security.TimelineAuthenticationFilterInitializer",
    "yarn.server.timeline.webapp.CrossOriginFilterInitializer",
];

const RESOLVER: &str = "hadoop.security.saslproperties.resolver.class";
const WHITELIST_RESOLVER: &str = "WhitelistBasedResolver";
const NON_WHITELIST_PROTECTION: &str = "hadoop.rpc.protection.non-whitelist";
const INGRESS_PORTS: &str = "ingress.port.sasl.configured.ports";
const PRIVACY: &str = "privacy";
const LEVELS: [&str; 3] = ["authentication", "integrity", PRIVACY];

const DEFAULT_POLICY_FILE: &str = "hadoop-policy.xml";

/// Returns the configuration together with the file of service-level ACLs. Records a file that the
/// site has named but that does not exist. Hadoop's daemons also start without that file.
pub(super) fn with_policy_file(conf: &Configuration) -> Result<Configuration, ConfError> {
    let file = policy_file(conf)?;
    let mut policy = conf.clone();
    if !policy.add_resource(&file)? && file != DEFAULT_POLICY_FILE {
        let message = format!(
            "the policy file {file} does not exist, so its ACLs do not apply. Create the file \
             beside the site files, or correct {POLICY_FILE}"
        );
        conf.note_broken(POLICY_FILE, message);
    }
    Ok(policy)
}

fn policy_file(conf: &Configuration) -> Result<String, ConfError> {
    let property = conf.environment().property(POLICY_FILE).map(str::to_owned);
    let name = conf.trimmed(POLICY_FILE)?.or(property);
    Ok(name.filter(|name| !name.is_empty()).unwrap_or_else(|| DEFAULT_POLICY_FILE.to_owned()))
}

/// Returns the configured servlet filters that may restrict access in an unknown way.
pub fn custom_filters(conf: &Configuration) -> Option<String> {
    let Ok(mut classes) = conf.strings(HTTP_FILTER_INITIALIZERS) else {
        return conf.raw(HTTP_FILTER_INITIALIZERS).map(str::to_owned);
    };
    classes.retain(|class| {
        let name = class.strip_prefix("org.apache.hadoop.");
        !name.is_some_and(|name| STANDARD_FILTERS.contains(&name))
    });
    (!classes.is_empty()).then(|| classes.join(", "))
}

/// Whether the cluster's web pages require a login or a client certificate. An unreadable setting
/// counts as a restriction.
pub fn pages_need_credentials(conf: &Configuration) -> bool {
    let is_open = |kind: String| kind.is_empty() || kind.eq_ignore_ascii_case("simple");
    !conf.trimmed(HTTP_AUTHENTICATION_TYPE).is_ok_and(|kind| kind.is_none_or(is_open))
        || custom_filters(conf).is_some()
        || (is_https_only(conf).unwrap_or(true)
            && conf.boolean_or(HTTPS_NEEDS_CLIENT_CERTIFICATE, false).unwrap_or(true))
}

/// The daemon that an RPC port belongs to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RpcService {
    /// A JournalNode, whose port the NameNodes need.
    Journal,
    /// A controller, whose port the NameNodes do not need.
    Controller,
}

impl RpcService {
    /// Describes what the daemon does about a restriction that it cannot enforce.
    pub fn refusal(self) -> &'static str {
        match self {
            Self::Journal => "the JournalNode does not start",
            Self::Controller => {
                "the controller refuses all RPC callers, and planned failovers fail"
            }
        }
    }
}

/// Returns the NameNodes whose hosts must be able to call the service.
pub(super) fn served_namenodes(conf: &Configuration, service: RpcService) -> Vec<NameNodeAddress> {
    let served = match (service, conf.trimmed(NAMESERVICE_ID)) {
        (RpcService::Controller, Ok(Some(own))) => vec![own],
        _ => internal_nameservices(conf).unwrap_or_default(),
    };
    let mut namenodes = namenode_rpc_addresses(conf).unwrap_or_default();
    namenodes.retain(|node| node.nameservice.as_ref().is_none_or(|name| served.contains(name)));
    namenodes
}

/// The protection that an RPC port requires of its clients.
#[derive(Clone, Debug)]
pub struct PortProtection {
    /// The offered levels, in the syntax of `hadoop.rpc.protection`.
    pub levels: String,
    /// The clients that are offered the levels in `hadoop.rpc.protection` instead.
    pub whitelist: Option<SaslWhitelist>,
}

/// Returns the protection levels that an RPC port offers.
/// Records a SASL properties resolver that cannot be followed exactly.
pub fn port_protection(
    conf: &Configuration,
    service: RpcService,
    port: u16,
) -> Result<PortProtection, ConfError> {
    let for_all = |levels| Ok(PortProtection { levels, whitelist: None });
    let mut of_clients = client_levels(conf)?;
    let configured = of_clients.join(",");
    let class = resolver_class(conf);
    let is_by_port = class == "IngressPortBasedResolver";
    let required = match class.as_str() {
        "" | "SaslPropertiesResolver" => return for_all(configured),
        WHITELIST_RESOLVER => required_levels(conf, NON_WHITELIST_PROTECTION),
        _ if is_by_port => match conf.strings(INGRESS_PORTS) {
            Ok(ports) if !ports.contains(&port.to_string()) => return for_all(configured),
            _ => required_levels(conf, &format!("ingress.port.sasl.prop.{port}")),
        },
        _ => vec![PRIVACY],
    };
    of_clients.retain(|level| required.contains(&level.as_str()));
    let required = required.join(",");
    let common = of_clients.join(",");
    if class == WHITELIST_RESOLVER {
        let consequence = format!("every RPC client except 127.0.0.1 must use {required}");
        let whitelist = conf.tolerate(FIXED_FILE, SaslWhitelist::read(conf), &consequence);
        return Ok(PortProtection {
            levels: required,
            whitelist: Some(whitelist.unwrap_or_default()),
        });
    }
    if common.is_empty() {
        let effect = match service {
            RpcService::Journal => service.refusal(),
            RpcService::Controller => "planned failovers are refused",
        };
        let message = format!(
            "{RESOLVER} = {class} may require {required} on port {port}, but {RPC_PROTECTION} is \
             {configured}, so {effect}. Add {required} to {RPC_PROTECTION} on all hosts, and \
             restart the NameNodes and controllers before you restart or reload any JournalNode"
        );
        match service {
            // The node would either lock out the NameNodes or accept too weak a level.
            RpcService::Journal => conf.note_unenforceable(RESOLVER, message),
            RpcService::Controller => conf.note_broken(RESOLVER, message),
        }
        return for_all(required);
    }
    if is_by_port {
        return for_all(required);
    }
    let message = format!("{RESOLVER} = {class} is not run, so every RPC client must use {common}");
    conf.note_ignored(RESOLVER, message);
    for_all(common)
}

/// Returns the class of the SASL properties resolver, without the package of Hadoop's own classes.
fn resolver_class(conf: &Configuration) -> String {
    let class = conf.trimmed(RESOLVER).unwrap_or_else(|_| conf.raw(RESOLVER).map(str::to_owned));
    class.unwrap_or_default().trim_start_matches("org.apache.hadoop.security.").to_owned()
}

/// Records a whitelist that keeps the NameNode hosts from calling the service, and returns the
/// recorded message. Blocks on DNS, so a starting controller must not call this function.
pub fn check_sasl_whitelist(conf: &Configuration, service: RpcService) -> Option<String> {
    // An invalid value is reported by the component that needs the value.
    let is_secure = Authentication::from_configuration(conf).ok()?.is_secure();
    let configured = client_levels(conf).ok()?;
    if !is_secure || resolver_class(conf) != WHITELIST_RESOLVER {
        return None;
    }
    let required = required_levels(conf, NON_WHITELIST_PROTECTION);
    if configured.iter().any(|level| required.contains(&level.as_str())) {
        return None;
    }
    let names = SystemHostNames::new();
    let namenodes = served_namenodes(conf, service);
    let listed = SaslWhitelist::read(conf).and_then(|list| check_listed(&list, &namenodes, &names));
    let problem = listed.err()?;
    let (effect, hosts) = match service {
        RpcService::Journal => ("unlisted hosts cannot write edits", "NameNodes and JournalNodes"),
        RpcService::Controller => ("planned failovers are refused for unlisted hosts", "NameNodes"),
    };
    let message = format!(
        "{problem}. {WHITELIST_RESOLVER} requires {} of unlisted hosts, but {RPC_PROTECTION} is {}, \
         so {effect}. List the hosts of all {hosts} in the file in {FIXED_FILE}",
        required.join(","),
        configured.join(",")
    );
    conf.note_broken(RESOLVER, &message);
    Some(message)
}

/// Returns the levels in `hadoop.rpc.protection`.
fn client_levels(conf: &Configuration) -> Result<Vec<String>, ConfError> {
    let mut levels = conf.strings(RPC_PROTECTION)?;
    levels.iter_mut().for_each(|level| level.make_ascii_lowercase());
    if levels.is_empty() {
        levels.push(LEVELS[0].to_owned());
    }
    Ok(levels)
}

/// Fails unless the whitelist is known to include the hosts of all NameNodes.
fn check_listed(
    whitelist: &SaslWhitelist,
    namenodes: &[NameNodeAddress],
    names: &dyn HostNames,
) -> Result<(), String> {
    if namenodes.is_empty() {
        return Err("the site files name no NameNode to look for in the whitelist".to_owned());
    }
    whitelist.resolve(names);
    for host in namenodes.iter().map(|namenode| &namenode.address.host) {
        match preferred_address(host, names) {
            Some(address) if whitelist.includes(address) => {}
            Some(_) => return Err(format!("the NameNode host {host} is not in the whitelist")),
            None => return Err(format!("the NameNode host {host} cannot be resolved")),
        }
    }
    Ok(())
}

/// Returns the levels in a resolver's key, or the strongest level if the key names none.
fn required_levels(conf: &Configuration, key: &str) -> Vec<&'static str> {
    let words = conf.strings(key).unwrap_or_default();
    let mut levels = LEVELS.to_vec();
    levels.retain(|level| words.iter().any(|word| word.eq_ignore_ascii_case(level)));
    if levels.is_empty() { vec![PRIVACY] } else { levels }
}
