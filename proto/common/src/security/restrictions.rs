//! Restrictions that Hadoop implements with Java classes, which the daemons cannot run.

use super::hosts::{HostNames, SystemHostNames};
use super::whitelist::{FIXED_FILE, SaslWhitelist, preferred_address};
use crate::conf::nameservices::{NameNodeAddress, internal_nameservices, namenode_rpc_addresses};
use crate::conf::{ConfError, Configuration, advice::fallbacks::Fallbacks};
use crate::keys::{HTTP_FILTER_INITIALIZERS, NAMESERVICE_ID, POLICY_FILE, RPC_PROTECTION};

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
const WHITELIST_RESOLVER: &str = "WhitelistBasedResolver";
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
    let class = conf.trimmed(RESOLVER).unwrap_or_else(|_| conf.raw(RESOLVER).map(str::to_owned));
    let class = class.unwrap_or_default();
    let name = class.trim_start_matches("org.apache.hadoop.security.");
    let is_by_port = name == "IngressPortBasedResolver";
    let required = match name {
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
    // A JournalNode cannot know every address from which a NameNode connects.
    if name == WHITELIST_RESOLVER && service == RpcService::Controller {
        let consequence = format!("every RPC client except 127.0.0.1 must use {required}");
        let whitelist = conf.tolerate(FIXED_FILE, SaslWhitelist::read(conf), &consequence);
        return Ok(PortProtection {
            levels: required,
            whitelist: Some(whitelist.unwrap_or_default()),
        });
    }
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
        return for_all(offered.clone());
    }
    if is_by_port {
        return for_all(required);
    }
    let message = format!("{RESOLVER} = {class} is not run, so every RPC client must use {common}");
    conf.note_ignored(RESOLVER, message);
    for_all(common)
}

/// Records a whitelist that keeps the NameNode hosts from calling a controller. Blocks on DNS, so a
/// starting daemon must not call this function.
pub fn check_sasl_whitelist(conf: &Configuration, port: u16) -> Result<(), ConfError> {
    let protection = port_protection(conf, RpcService::Controller, port)?;
    let required = protection.levels;
    let configured = client_levels(conf)?;
    let is_offered = |level: &String| required.split(',').any(|offered| offered == level);
    if protection.whitelist.is_none() || configured.iter().any(is_offered) {
        return Ok(());
    }
    let names = SystemHostNames::new();
    let namenodes = served_namenodes(conf, RpcService::Controller);
    let listed = SaslWhitelist::read(conf).and_then(|list| check_listed(&list, &namenodes, &names));
    if let Err(problem) = listed {
        let message = format!(
            "{problem}. {WHITELIST_RESOLVER} requires {required} of unlisted hosts, but \
             {RPC_PROTECTION} is {}, so planned failovers are refused for unlisted hosts. \
             List the hosts of all NameNodes in the file in {FIXED_FILE}",
            configured.join(",")
        );
        conf.note_broken(RESOLVER, message);
    }
    Ok(())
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
