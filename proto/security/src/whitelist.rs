//! The fixed list of Hadoop's `WhitelistBasedResolver`.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, Ipv4Addr};
use std::sync::Arc;

use hadoop_conf::{Configuration, Fallbacks};
use hadoop_process::host::files;
use hadoop_process::host::names::HostNames;
use ipnet::IpNet;
use parking_lot::{RwLock, RwLockReadGuard};

pub(super) const FIXED_FILE: &str = "hadoop.security.sasl.fixedwhitelist.file";
const DEFAULT_FIXED_FILE: &str = "/etc/hadoop/fixedwhitelist";
const VARIABLE_ENABLED: &str = "hadoop.security.sasl.variablewhitelist.enable";

/// The clients that may use the levels in `hadoop.rpc.protection`. Java: `CombinedIPWhiteList`.
#[derive(Clone, Debug, Default)]
pub struct SaslWhitelist {
    has_all_hosts: bool,
    ranges: Vec<IpNet>,
    hosts: Vec<String>,
    /// The addresses of `hosts`. Clones share this field.
    resolved: Arc<RwLock<BTreeMap<String, IpAddr>>>,
}

impl SaslWhitelist {
    /// Reads the fixed list. Its host names count only after [`Self::resolve`].
    pub(super) fn read(conf: &Configuration) -> Result<Self, String> {
        if conf.boolean_or(VARIABLE_ENABLED, false).unwrap_or(false) {
            let message = format!(
                "{VARIABLE_ENABLED} = true is not supported, so the hosts of the variable list are \
                 not whitelisted. Add those hosts to the file in {FIXED_FILE}"
            );
            conf.note_ignored(VARIABLE_ENABLED, message);
        }
        let path = conf.string(FIXED_FILE).map_err(|error| error.to_string())?;
        let path = path.as_deref().unwrap_or(DEFAULT_FIXED_FILE);
        let bytes = files::read_small(path).map_err(|error| error.to_string());
        let list = bytes.and_then(|bytes| Self::parse(&String::from_utf8_lossy(&bytes)));
        list.map_err(|reason| format!("the whitelist {path} cannot be read: {reason}"))
    }

    /// Unlike the host lists in the site files, this format has one entry per line. Hadoop does not
    /// trim a line, so an entry with a space or a comma matches no host.
    fn parse(text: &str) -> Result<Self, String> {
        let text = text.replace("\r\n", "\n").replace('\r', "\n");
        let lines: BTreeSet<&str> = text.lines().collect();
        let mut list = Self { has_all_hosts: lines == BTreeSet::from(["*"]), ..Self::default() };
        let is_host_character = |c: char| c.is_ascii_alphanumeric() || ".-_:".contains(c);
        for line in lines {
            if line.contains('/') {
                let range = line.parse().map_err(|_| format!("{line:?} is not a CIDR range"))?;
                list.ranges.push(range);
            } else if !line.is_empty() && line.chars().all(is_host_character) {
                match line.parse::<IpAddr>() {
                    Ok(address) => list.ranges.push(address.to_canonical().into()),
                    Err(_) => list.hosts.push(line.to_owned()),
                }
            }
        }
        Ok(list)
    }

    /// Looks up the listed host names that have no address yet, and returns those that still have
    /// none. Blocks on DNS.
    pub fn resolve(&self, names: &dyn HostNames) -> Vec<String> {
        let mut unresolved = Vec::new();
        for host in self.hosts.iter().filter(|host| !self.resolved().contains_key(*host)) {
            match preferred_address(host, names) {
                Some(address) => {
                    let mut resolved = self.resolved.write();
                    resolved.insert(host.clone(), address);
                }
                None => unresolved.push(host.clone()),
            }
        }
        unresolved
    }

    fn resolved(&self) -> RwLockReadGuard<'_, BTreeMap<String, IpAddr>> {
        self.resolved.read()
    }

    /// Whether the client is listed. As in Hadoop, 127.0.0.1 always is, but no other loopback address.
    pub fn includes(&self, client: IpAddr) -> bool {
        let client = client.to_canonical();
        self.has_all_hosts
            || client == Ipv4Addr::LOCALHOST
            || self.ranges.iter().any(|range| range.contains(&client))
            || self.resolved().values().any(|address| *address == client)
    }
}

/// Returns the address that Java uses for a host: the first IPv4 address, if there is one.
pub(super) fn preferred_address(host: &str, names: &dyn HostNames) -> Option<IpAddr> {
    names.addresses_of(host).iter().map(IpAddr::to_canonical).min_by_key(IpAddr::is_ipv6)
}

#[cfg(test)]
mod tests {
    use hadoop_process::host::names::SystemHostNames;

    use super::*;

    #[test]
    fn a_name_counts_in_every_clone_once_it_is_resolved() {
        // The system's resolver expands this short form without a DNS server.
        let list = SaslWhitelist::parse("127.2").unwrap();
        let client = IpAddr::from([127, 0, 0, 2]);
        assert!(!list.includes(client));
        assert!(list.clone().resolve(&SystemHostNames::new()).is_empty());
        assert!(list.includes(client));
    }

    #[test]
    fn a_name_whose_lookup_has_failed_counts_after_a_later_lookup() {
        #[derive(Debug)]
        struct Dns(Vec<IpAddr>);
        impl HostNames for Dns {
            fn name_of(&self, address: IpAddr) -> String {
                address.to_string()
            }
            fn addresses_of(&self, _: &str) -> Vec<IpAddr> {
                self.0.clone()
            }
            fn local_name(&self) -> String {
                "node1".to_owned()
            }
        }
        let (list, client) = (SaslWhitelist::parse("nn01").unwrap(), IpAddr::from([10, 0, 0, 1]));
        assert_eq!(list.resolve(&Dns(Vec::new())), ["nn01"]);
        assert!(list.resolve(&Dns(vec![client])).is_empty() && list.includes(client));
        assert!(list.resolve(&Dns(Vec::new())).is_empty() && list.includes(client));
    }
}
