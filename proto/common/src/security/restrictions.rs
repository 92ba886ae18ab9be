//! Restrictions that Hadoop implements with Java classes, which the daemons cannot run.

use crate::conf::{ConfError, Configuration, advice::fallbacks::Fallbacks};
use crate::keys::{HTTP_FILTER_INITIALIZERS, POLICY_FILE, RPC_PROTECTION};

/// The phrase by which the Ansible role recognizes the findings that it tolerates in an upgrade.
pub const NOT_ENFORCED: &str = "the restriction is not enforced";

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
const NON_WHITELIST_PROTECTION: &str = "hadoop.rpc.protection.non-whitelist";
const INGRESS_PORTS: &str = "ingress.port.sasl.configured.ports";
const PRIVACY: &str = "privacy";
const LEVELS: [&str; 3] = ["authentication", "integrity", PRIVACY];

const DEFAULT_POLICY_FILE: &str = "hadoop-policy.xml";

/// Returns the configuration together with the file of service-level ACLs. Records a file that the
/// site has named but that does not exist.
pub(super) fn with_policy_file(conf: &Configuration) -> Result<Configuration, ConfError> {
    let file = policy_file(conf)?;
    let mut policy = conf.clone();
    if !policy.add_resource(&file)? && file != DEFAULT_POLICY_FILE {
        let message = format!(
            "the policy file {file} does not exist, so {NOT_ENFORCED}. Create the file beside the \
             site files, or correct {POLICY_FILE}"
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

/// The daemon that an RPC port belongs to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RpcService {
    /// A JournalNode, which must never lock out the NameNodes.
    Journal,
    /// A controller, whose port the NameNodes do not need.
    Controller,
}

/// Returns the protection levels that an RPC port offers, in the syntax of `hadoop.rpc.protection`.
/// Records a SASL properties resolver that cannot be followed exactly.
pub fn server_protection(
    conf: &Configuration,
    service: RpcService,
    port: u16,
) -> Result<String, ConfError> {
    let mut of_clients = conf.strings(RPC_PROTECTION)?;
    of_clients.iter_mut().for_each(|level| level.make_ascii_lowercase());
    if of_clients.is_empty() {
        of_clients.push(LEVELS[0].to_owned());
    }
    let configured = of_clients.join(",");
    let class = conf.trimmed(RESOLVER).unwrap_or_else(|_| conf.raw(RESOLVER).map(str::to_owned));
    let class = class.unwrap_or_default();
    let name = class.trim_start_matches("org.apache.hadoop.security.");
    let is_by_port = name == "IngressPortBasedResolver";
    let required = match name {
        "" | "SaslPropertiesResolver" => return Ok(configured),
        "WhitelistBasedResolver" => required_levels(conf, NON_WHITELIST_PROTECTION),
        _ if is_by_port => match conf.strings(INGRESS_PORTS) {
            Ok(ports) if !ports.contains(&port.to_string()) => return Ok(configured),
            _ => required_levels(conf, &format!("ingress.port.sasl.prop.{port}")),
        },
        _ => vec![PRIVACY],
    };
    of_clients.retain(|level| required.contains(&level.as_str()));
    let required = required.join(",");
    let common = of_clients.join(",");
    if common.is_empty() {
        let (offered, effect) = match service {
            RpcService::Journal => (&configured, NOT_ENFORCED),
            RpcService::Controller => (&required, "planned failovers are refused"),
        };
        let message = format!(
            "{RESOLVER} = {class} may require {required} on port {port}, but {RPC_PROTECTION} is \
             {configured}, so {effect}. Add {required} to {RPC_PROTECTION} on all hosts, and \
             restart the NameNodes and controllers before you restart or reload any JournalNode"
        );
        conf.note_broken(RESOLVER, message);
        return Ok(offered.clone());
    }
    if is_by_port {
        return Ok(required);
    }
    let message = format!("{RESOLVER} = {class} is not run, so every RPC client must use {common}");
    conf.note_ignored(RESOLVER, message);
    Ok(common)
}

/// Returns the levels in a resolver's key, or the strongest level if the key names none.
fn required_levels(conf: &Configuration, key: &str) -> Vec<&'static str> {
    let words = conf.strings(key).unwrap_or_default();
    let mut levels = LEVELS.to_vec();
    levels.retain(|level| words.iter().any(|word| word.eq_ignore_ascii_case(level)));
    if levels.is_empty() { vec![PRIVACY] } else { levels }
}
