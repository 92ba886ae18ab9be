//! The cluster ID that `zkfc-rs bootstrap` gives to a nameservice.

use std::fs;

use anyhow::{Result, ensure};
use system_tests::cluster::journal_uri;
use system_tests::federation::SHARED_EDITS;
use system_tests::hadoop::Site;
use system_tests::process::{Daemon, wait_until};

use super::ensure_contains;
use super::fixture::{RoutedCluster, User, WAIT_TIMEOUT};

/// Both nameservices were new, and were bootstrapped at the same time.
pub(super) fn check_agreement(cluster: &RoutedCluster) -> Result<()> {
    let id = cluster.hosts[0].info("ClusterId")?;
    for host in &cluster.hosts {
        ensure!(host.info("ClusterId")? == id, "{} has another cluster ID", host.nameservice);
        wait_until("the DataNode to register", WAIT_TIMEOUT, || {
            Ok((host.info("LiveNodes")? != "{}").then_some(()))
        })?;
    }
    Ok(())
}

/// Bootstraps further nameservices, each of which can see one source of the cluster ID.
pub(super) fn check_adoption(cluster: &RoutedCluster) -> Result<()> {
    let id = cluster.hosts[0].info("ClusterId")?;
    let without_journal = Site::new().set(SHARED_EDITS, "file:///nfs").clone();
    let ns3 = new_nameservice(cluster, "ns3", "ns1", &without_journal)?;
    ensure!(chosen_id(cluster, &ns3, "")? == id, "the NameNodes' ID was not adopted");
    let refusal = ns3.run(2, "zkfc-rs bootstrap --hdfs false -clusterId other")?;
    ensure_contains(&refusal, &[&format!("cannot format with -clusterId other: ns1 has {id}")])?;

    let mut without_namenodes = Site::new();
    for key in ["dfs.namenode.rpc-address.ns1.nn1", "dfs.namenode.rpc-address.ns1.nn2"] {
        without_namenodes.set(key, cluster.closed_port.address());
    }
    let ns4 = new_nameservice(cluster, "ns4", "ns1", &without_namenodes)?;
    ensure!(chosen_id(cluster, &ns4, "")? == id, "the journal's ID was not adopted");

    // For this nameservice, ns1 and ns2 are a remote cluster, and the Router forwards requests to it.
    let ns5 = new_nameservice(cluster, "ns5", "routers", &Site::new())?;
    ensure!(chosen_id(cluster, &ns5, "-clusterid own")? == "own", "-clusterid was ignored");
    Ok(())
}

/// Returns the user of a new NameNode, whose cluster consists of its own nameservice and `other`.
fn new_nameservice(cluster: &RoutedCluster, name: &str, other: &str, more: &Site) -> Result<User> {
    let folder = cluster.federation.root.join(name);
    let mut site = cluster.federation.site.clone();
    site.extend(more)
        .set("dfs.nameservices", format!("ns1,ns2,routers,{name}"))
        .set("dfs.internal.nameservices", format!("{other},{name}"))
        .set("dfs.nameservice.id", name)
        .set("dfs.ha.namenode.id", "nn1")
        .set("dfs.namenode.name.dir", folder.join("name").display())
        .set(format!("dfs.ha.namenodes.{name}"), "nn1,nn2")
        .set(format!("{SHARED_EDITS}.{name}"), journal_uri(&cluster.federation.journalnodes, name));
    for id in ["nn1", "nn2"] {
        site.set(format!("dfs.namenode.rpc-address.{name}.{id}"), cluster.closed_port.address());
    }
    site.write(&folder.join("conf"))?;
    Ok(cluster.superuser().on_host(folder.join("conf")))
}

/// Returns the cluster ID that `bootstrap` passes to Hadoop. `echo` stands in for Hadoop's command.
fn chosen_id(cluster: &RoutedCluster, user: &User, options: &str) -> Result<String> {
    let log = tempfile::NamedTempFile::new_in(&cluster.federation.root)?;
    let command = user.command(&format!("zkfc-rs bootstrap --hdfs echo {options}"))?;
    let bootstrap = Daemon::spawn("bootstrap", command, log.path())?;
    let id = wait_until("the format", WAIT_TIMEOUT, || {
        let text = fs::read_to_string(log.path())?;
        let id = text.split_once("-format -clusterId ").and_then(|(_, rest)| rest.split_once(' '));
        Ok(id.map(|(id, _)| id.to_owned()))
    });
    id.map_err(|error| bootstrap.explain(error))
}
