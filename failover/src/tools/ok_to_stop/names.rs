//! Finds the names by which the site files refer to a host.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::ensure;
use futures_util::future::join_all;
use hadoop_conf::nameservices::{
    internal_nameservices, namenode_rpc_addresses, namenode_web_servers,
};
use hadoop_conf::{Configuration, HostPort};
use hadoop_health::stop::WantedHost;

use crate::monitor::cluster::servers_of;
use crate::settings::NameserviceSettings;

/// The hosts that have a role in the cluster.
#[derive(Debug)]
pub(super) struct SiteHosts {
    /// Each entry has names that are known to belong to one host.
    hosts: Vec<Vec<String>>,
    /// The nameservice and the host of each NameNode.
    pub(super) namenodes: Vec<(String, String)>,
    /// The servers of each nameservice's NameNodes.
    pub(super) servers: BTreeMap<String, Vec<NameNodeServers>>,
}

/// The servers of one NameNode.
#[derive(Debug)]
pub(super) struct NameNodeServers {
    /// The RPC address for clients.
    pub(super) address: HostPort,
    /// The candidate URLs of the web server.
    pub(super) urls: Vec<String>,
}

impl SiteHosts {
    /// Fails if the site files leave a role's host unknown, because it could be the wanted host.
    pub(super) fn read(
        conf: &Configuration,
        nameservices: &[NameserviceSettings],
        journalnodes: impl Iterator<Item = HostPort>,
    ) -> anyhow::Result<Self> {
        let mut hosts: Vec<_> = journalnodes.map(|node| vec![node.host]).collect();
        for settings in nameservices {
            let name = &settings.name;
            ensure!(
                settings.good_namenodes().count() == settings.namenodes.len(),
                "the settings of a NameNode of {name} are invalid; run `zkfc-rs doctor`"
            );
            hosts.extend(settings.good_namenodes().map(|it| vec![it.service_address.host.clone()]));
            match settings.first_zookeeper() {
                Ok(zookeeper) => {
                    hosts.extend(servers_of(&zookeeper.quorum).into_iter().map(|it| vec![it.host]));
                }
                Err(why) => ensure!(
                    settings.is_failover_manual(),
                    "the ZooKeeper servers of {name} are unknown: {why}"
                ),
            }
        }
        let internal = internal_nameservices(conf)?;
        let mut namenodes = Vec::new();
        let mut servers = BTreeMap::<_, Vec<_>>::new();
        for namenode in namenode_rpc_addresses(conf)? {
            let urls = namenode_web_servers(conf, &namenode).unwrap_or_default();
            let Some(name) = namenode.nameservice.filter(|it| internal.contains(it)) else {
                continue;
            };
            let address = namenode.address.clone();
            servers.entry(name.clone()).or_default().push(NameNodeServers { address, urls });
            let mut names = vec![namenode.address.host];
            // The service address may be on another network.
            let peers = nameservices.iter().filter(|settings| settings.name == name);
            let same = peers
                .flat_map(NameserviceSettings::good_namenodes)
                .filter(|it| Some(&it.id.namenode) == namenode.namenode.as_ref());
            names.extend(same.map(|it| it.service_address.host.clone()));
            namenodes.push((name, names[0].clone()));
            hosts.push(names);
        }
        Ok(Self { hosts, namenodes, servers })
    }

    pub(super) fn all_names(&self) -> BTreeSet<&String> {
        self.hosts.iter().flatten().collect()
    }

    /// Returns the names of one host. `None` means the local host.
    pub(super) async fn names_of(&self, host: Option<&str>) -> BTreeSet<String> {
        let is_local = is_local(host).await;
        let wanted = WantedHost::new(host).await;
        let matches = self.all_names().into_iter().map(async |name| {
            (wanted.is(name).await || is_local && WantedHost::Local.is(name).await).then_some(name)
        });
        let matches: Vec<_> = join_all(matches).await.into_iter().flatten().collect();
        let hosts = self.hosts.iter().filter(|names| names.iter().any(|it| matches.contains(&it)));
        hosts.flatten().cloned().collect()
    }
}

/// Resolves the given name of a host and its names in the site files, because a DataNode may have
/// registered from another network. `None` means the local host.
pub(super) async fn resolve_all(host: Option<&str>, names: &BTreeSet<String>) -> Vec<WantedHost> {
    let names = names.iter().map(String::as_str).chain(host);
    let mut resolved = join_all(names.map(|name| WantedHost::new(Some(name)))).await;
    resolved.extend(is_local(host).await.then_some(WantedHost::Local));
    resolved
}

/// All addresses of the local host are known, whichever of its names was given.
async fn is_local(host: Option<&str>) -> bool {
    match host {
        Some(host) => WantedHost::Local.is(host).await,
        None => true,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_namenode_is_found_by_either_address_and_without_high_availability() {
        let conf = Configuration::of_pairs(&[
            ("dfs.nameservices", "a,b"),
            ("dfs.ha.namenodes.a", "nn1,nn2"),
            ("dfs.namenode.rpc-address.a.nn1", "192.0.2.1:8020"),
            ("dfs.namenode.servicerpc-address.a.nn1", "198.51.100.1:8021"),
            ("dfs.namenode.rpc-address.a.nn2", "192.0.2.2:8020"),
            ("dfs.namenode.rpc-address.b", "192.0.2.2:9020"),
        ]);
        let nameservices = NameserviceSettings::all(&conf).unwrap();
        let hosts = SiteHosts::read(&conf, &nameservices, [].into_iter()).unwrap();
        for name in ["192.0.2.1", "198.51.100.1"] {
            assert_eq!(
                Vec::from_iter(hosts.names_of(Some(name)).await),
                ["192.0.2.1", "198.51.100.1"]
            );
        }
        assert!(hosts.namenodes.contains(&("b".to_owned(), "192.0.2.2".to_owned())));
    }
}
