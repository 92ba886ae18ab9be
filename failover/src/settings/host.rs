use std::fmt;
use std::net::IpAddr;

use hadoop_conf::Configuration;
use hadoop_conf::nameservices::{
    NameNodeAddress, effective_key, namenode_ids, namenode_rpc_addresses, nameservices,
    suffixed_key,
};
use hadoop_ipc::net::is_local_address;
use hadoop_process::host::names::{HostNames, SystemHostNames};

use super::{StartFailure, keys, namenodes, non_empty};
use crate::simulation;
use crate::types::NameNodeId;

/// The host that the controller runs on.
pub trait Host: fmt::Debug {
    /// Resolves a name to its addresses. The result is empty if the lookup fails.
    fn addresses_of(&self, name: &str) -> Vec<IpAddr>;

    /// Returns the host name for an address, or the address itself if the reverse lookup fails.
    fn name_of(&self, address: IpAddr) -> String;

    /// Whether an address is one of this host's (`NetUtils.isLocalAddress`).
    fn is_local(&self, address: IpAddr) -> bool;
}

/// The real host, which gets names and addresses from the operating system.
#[derive(Debug, Default)]
pub(crate) struct SystemHost {
    names: SystemHostNames,
}

impl Host for SystemHost {
    fn addresses_of(&self, name: &str) -> Vec<IpAddr> {
        if simulation::host().is_some() {
            return name.parse().into_iter().collect();
        }
        self.names.addresses_of(name)
    }

    fn name_of(&self, address: IpAddr) -> String {
        if simulation::host().is_some() {
            return address.to_string();
        }
        self.names.name_of(address)
    }

    fn is_local(&self, address: IpAddr) -> bool {
        if let Some(host) = simulation::host() {
            return address == host.address();
        }
        address.is_unspecified() || address.is_loopback() || is_local_address(address)
    }
}

/// Returns the NameNode of this host, if the configuration identifies it.
pub fn local_namenode(conf: &Configuration) -> Option<NameNodeId> {
    detect(conf, &SystemHost::default()).ok()
}

/// Returns the configuration as the controller of this host reads it, with its suffixed keys copied
/// to the plain keys. On a host without a NameNode, no key is copied.
pub(crate) fn local_controller_conf(conf: &Configuration) -> Configuration {
    let promoted = local_namenode(conf).map(|id| namenodes::promoted_for_controller(conf, &id));
    promoted.and_then(Result::ok).unwrap_or_else(|| conf.clone())
}

/// Returns the local NameNode. Unless the configuration names it, it is the NameNode whose RPC
/// address is local (`DFSUtil.getNamenodeNameServiceId`, `HAUtil.getNameNodeId`).
pub(super) fn detect(conf: &Configuration, host: &dyn Host) -> Result<NameNodeId, StartFailure> {
    let addresses = namenode_rpc_addresses(conf)?;
    let pinned = non_empty(conf, keys::NAMENODE_ID)?;
    let nameservice = nameservice(conf, host, &addresses, pinned.as_deref())?;
    let of_nameservice: Vec<_> =
        addresses.iter().filter(|at| at.nameservice.as_deref() == Some(&nameservice)).collect();
    if of_nameservice.len() < 2 || of_nameservice.iter().any(|at| at.namenode.is_none()) {
        return Err(StartFailure::NotHighlyAvailable { nameservice });
    }
    if let Some(namenode) = pinned {
        return Ok(NameNodeId { nameservice, namenode });
    }
    match only_local(&of_nameservice, host) {
        Ok(at) => Ok(NameNodeId::new(nameservice, at.namenode.clone().unwrap_or_default())),
        Err(reason) => Err(StartFailure::NoNameNode { nameservice, reason }),
    }
}

fn nameservice(
    conf: &Configuration,
    host: &dyn Host,
    addresses: &[NameNodeAddress],
    pinned_namenode: Option<&str>,
) -> Result<String, StartFailure> {
    if let Some(pinned) = non_empty(conf, keys::NAMESERVICE_ID)? {
        return Ok(pinned);
    }
    let mut nameservices = nameservices(conf)?;
    if nameservices.len() <= 1 {
        let reason = "dfs.nameservices is empty; set it to the names of the cluster's nameservices"
            .to_owned();
        return nameservices.pop().ok_or(StartFailure::NoNameservice { reason });
    }
    let candidates: Vec<_> = addresses
        .iter()
        .filter(|at| pinned_namenode.is_none() || at.namenode.as_deref() == pinned_namenode)
        .collect();
    let found = only_local(&candidates, host);
    let found = found.map_err(|reason| StartFailure::NoNameservice {
        reason: format!("{reason}; set {}", keys::NAMESERVICE_ID),
    })?;
    Ok(found.nameservice.clone().unwrap_or_default())
}

/// Returns the only NameNode of `candidates` on this host. The error lists the local NameNodes that
/// were found.
fn only_local<'a>(
    candidates: &[&'a NameNodeAddress],
    host: &dyn Host,
) -> Result<&'a NameNodeAddress, String> {
    let local: Vec<_> = candidates.iter().filter(|at| is_local(at, host)).collect();
    match local.as_slice() {
        [one] => Ok(one),
        [] => Err(format!("none of {} is an address of this host", list(candidates))),
        several => {
            let several: Vec<_> = several.iter().map(|at| **at).collect();
            Err(format!("{} are all addresses of this host", list(&several)))
        }
    }
}

/// Whether a NameNode's address is local. As in Hadoop, only the first address of a name counts.
fn is_local(at: &NameNodeAddress, host: &dyn Host) -> bool {
    let resolved = host.addresses_of(&at.address.host).into_iter().next();
    resolved.is_some_and(|address| host.is_local(address))
}

fn list(addresses: &[&NameNodeAddress]) -> String {
    let names = addresses.iter().map(|at| {
        let id = [at.nameservice.as_deref(), at.namenode.as_deref()];
        let id: Vec<_> = id.into_iter().flatten().collect();
        format!("{} ({})", id.join("/"), at.address)
    });
    names.collect::<Vec<_>>().join(", ")
}

/// These methods are in this module because the key to correct depends on which NameNode is local.
impl StartFailure {
    /// Returns the error message, including the configuration key and the file that need fixing.
    pub fn explain(&self, conf: &Configuration) -> String {
        let Some(key) = self.missing_address(conf).or_else(|| self.key()) else {
            return self.to_string();
        };
        // The key may be set with this NameNode's suffix.
        let key = match local_namenode(conf) {
            Some(id) => effective_key(conf, &key, &id.nameservice, Some(&id.namenode)),
            None => key,
        };
        // With the default path, the likely cause is a missing -formatZK rather than a wrong key.
        let is_misspelled = || conf.misspellings().iter().any(|found| found.meant == key);
        match self {
            Self::NoParentZnode { .. } if conf.is_default(&key) && !is_misspelled() => {
                self.to_string()
            }
            _ => conf.explain(self, Some(&key)),
        }
    }

    /// Returns the key of a NameNode's missing address, if there is one.
    fn missing_address(&self, conf: &Configuration) -> Option<String> {
        let Self::NotHighlyAvailable { nameservice } = self else { return None };
        let ids = namenode_ids(conf, nameservice).ok().filter(|ids| ids.len() > 1)?;
        let keys =
            ids.iter().map(|id| suffixed_key(keys::RPC_ADDRESS, Some(nameservice), Some(id)));
        keys.into_iter().find(|key| conf.raw(key).is_none())
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use std::collections::BTreeMap;

    use super::*;

    /// A mock host with a fixed DNS table and a list of local addresses.
    #[derive(Debug, Default)]
    pub(in crate::settings) struct Table {
        pub(in crate::settings) names: BTreeMap<String, IpAddr>,
        pub(in crate::settings) own: Vec<IpAddr>,
    }

    impl Table {
        /// Returns a host of a cluster whose names resolve to these addresses.
        pub(in crate::settings) fn of(own: &str, names: &[(&str, &str)]) -> Self {
            let parse = |address: &str| address.parse().unwrap();
            let names = names.iter().map(|(name, at)| ((*name).to_owned(), parse(at)));
            Self { names: names.collect(), own: vec![parse(own)] }
        }
    }

    impl Host for Table {
        fn addresses_of(&self, name: &str) -> Vec<IpAddr> {
            name.parse().ok().or(self.names.get(name).copied()).into_iter().collect()
        }

        fn name_of(&self, address: IpAddr) -> String {
            let found = self.names.iter().find(|(_, known)| **known == address);
            found.map_or(address.to_string(), |(name, _)| name.clone())
        }

        fn is_local(&self, address: IpAddr) -> bool {
            address.is_loopback() || self.own.contains(&address)
        }
    }

    #[test]
    fn loopback_is_local_and_a_documentation_address_is_not() {
        let host = SystemHost::default();
        assert!(host.is_local("127.0.0.1".parse().unwrap()));
        assert!(host.is_local("0.0.0.0".parse().unwrap()));
        assert!(!host.is_local("192.0.2.1".parse().unwrap()));
    }
}
