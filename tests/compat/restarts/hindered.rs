//! Restarts while the active NameNode is in safe mode, partly partitioned or too busy to respond.

use std::fs;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use hadoop_conf::HostPort;
use hadoop_ipc::client::Identity;
use hadoop_peers::file_system::FileSystemClient;
use system_tests::cluster::{Cluster, ClusterBuilder, Loopback};
use system_tests::hadoop::JournalNodeKind::{Java, Rust};
use system_tests::hadoop::jmx_bean;
use system_tests::process::{WorkDir, wait_until};
use test_support::proxy::Proxy;
use tokio::runtime::Runtime;

use super::fixture::{
    WAIT_TIMEOUT, await_in_sync, await_logged, builder, conclude, ensure_tool, rolls, start_load,
    times_logged,
};
use super::rolling::{HADOOP_2_7, restart_together};

const SHARED_EDITS: &str = "dfs.namenode.shared.edits.dir";

#[test]
fn a_hindered_namenode_survives_restarts() {
    WorkDir::run("restarts.hindered", |root| {
        let (mut cluster, _relay) = survive(builder(root))?;
        reload_before_the_confirmation(&mut cluster).context("reload")?;
        return_from_hadoops_journalnode(&mut cluster).context("after Hadoop's JournalNode")?;
        tell_an_observer_from_the_active(&cluster).context("observer")
    });
}

#[test]
fn a_hindered_namenode_survives_restarts_with_hadoop_2_7() {
    WorkDir::run("restarts.hindered.2.7", |root| {
        survive(builder(root).release(HADOOP_2_7)).map(drop)
    });
}

fn survive(builder: ClusterBuilder<Loopback>) -> Result<(Cluster, Proxy)> {
    let mut cluster = builder.build()?;
    let second = cluster.journalnodes[1].rpc_address();
    let port = cluster.namenodes[0].rpc_address().port();
    let proxy = Proxy::start(second)?;
    let mut site = cluster.site().clone();
    let direct = site.get(SHARED_EDITS).context("no shared edits")?.to_owned();
    site.set(SHARED_EDITS, direct.replace(&second.to_string(), &proxy.address().to_string()))
        .set(format!("ipc.{port}.backoff.enable"), true)
        .set(format!("ipc.{port}.callqueue.impl"), "BusyCallQueue");
    cluster.namenodes[0].configure(&site)?;
    cluster.bring_up()?;
    restart_in_safe_mode(&mut cluster).context("safe mode")?;
    restart_during_a_partition(&mut cluster, &proxy).context("partition")?;
    restart_beside_a_busy_namenode(&mut cluster).context("busy")?;
    Ok((cluster, proxy))
}

fn restart_in_safe_mode(cluster: &mut Cluster) -> Result<()> {
    let active = cluster.active()?.uri();
    let before = rolls(cluster)?;
    // The NameNode's connections are open when the first node stops.
    cluster.mkdirs("/before-safe-mode")?;
    cluster.client()?.dfsadmin(&["-fs", &active, "-safemode", "enter"])?;
    for node in &mut cluster.journalnodes {
        node.terminate()?;
        node.spawn()?;
        println!(
            "in safe mode, {} was in sync after {:.2?}",
            node.name(),
            await_in_sync(node, WAIT_TIMEOUT)?
        );
    }
    restart_together(cluster)?;
    cluster.client()?.dfsadmin(&["-fs", &active, "-safemode", "leave"])?;
    cluster.mkdirs("/after-safe-mode")?;
    cluster.await_all_in_sync()?;
    ensure!(rolls(cluster)? == before, "a node needed a roll");
    Ok(())
}

fn restart_during_a_partition(cluster: &mut Cluster, proxy: &Proxy) -> Result<()> {
    let before = rolls(cluster)?;
    // A response that is lost in the cut would exclude the second node.
    wait_until("the NameNode to have every response", WAIT_TIMEOUT, || {
        let bean = jmx_bean(
            cluster.namenodes[0].http_address(),
            "Hadoop:service=NameNode,name=NameNodeInfo",
        )?;
        let status = bean["NameJournalStatus"].as_str().context("no journal status")?;
        Ok((!status.contains("behind")).then_some(()))
    })?;
    proxy.block();
    let third = &mut cluster.journalnodes[2];
    ensure_tool(third, &["ok-to-stop"], 1, "it is unknown whether the NameNode can write")?;
    third.terminate()?;
    third.spawn()?;
    await_in_sync(third, WAIT_TIMEOUT)?;
    third.kill()?;
    third.spawn()?;
    await_logged(third, "the active NameNode did not reach it")?;
    ensure!(rolls(cluster)? == before, "a roll was requested during the partition");
    proxy.unblock();
    await_in_sync(&cluster.journalnodes[2], WAIT_TIMEOUT)?;
    cluster.mkdirs("/after-the-partition")
}

fn restart_beside_a_busy_namenode(cluster: &mut Cluster) -> Result<()> {
    let marker = cluster.namenodes[0].conf_dir().with_file_name("tmp").join("busy");
    let load = start_load(cluster, "busy")?;
    fs::create_dir_all(&marker)?;
    (0..2).try_for_each(|_| restart_together(cluster))?;
    fs::remove_dir(marker)?;
    ensure!(fs::read_to_string(cluster.namenodes[0].log())?.contains("BusyCallQueue rejected"));
    conclude(cluster, &load, "beside a busy NameNode")
}

/// The first node waits for the second, which is down.
fn reload_before_the_confirmation(cluster: &mut Cluster) -> Result<()> {
    cluster.await_all_equal()?;
    cluster.journalnodes[1].terminate()?;
    let first = &mut cluster.journalnodes[0];
    first.terminate()?;
    first.start()?;
    ensure_tool(first, &["status"], 1, "waiting for its peers")?;
    first.hand_over()?;
    let before = rolls(cluster)?;
    cluster.journalnodes[1].start()?;
    for node in &cluster.journalnodes {
        await_in_sync(node, WAIT_TIMEOUT)?;
    }
    ensure!(rolls(cluster)? == before, "a node needed a roll");
    cluster.mkdirs("/after-the-reload")
}

fn return_from_hadoops_journalnode(cluster: &mut Cluster) -> Result<()> {
    let node = &mut cluster.journalnodes[0];
    let log = node.daemon()?.log().to_owned();
    node.terminate()?;
    let resumed = fs::read_to_string(log)?.matches("resumed segment").count();
    node.become_kind(Java);
    node.start()?;
    ensure_tool(node, &["status"], 1, "2 of 3 in sync")?;
    node.terminate()?;
    node.become_kind(Rust);
    node.spawn()?;
    println!(
        "after a swap on an idle cluster, jn1 was in sync after {:.2?}",
        await_in_sync(node, WAIT_TIMEOUT)?
    );
    ensure!(resumed > 0 && times_logged(node, "resumed segment")? == resumed);
    Ok(())
}

fn tell_an_observer_from_the_active(cluster: &Cluster) -> Result<()> {
    cluster.client()?.haadmin(&["-transitionToObserver", "nn2"])?;
    for (namenode, expected) in cluster.namenodes.iter().zip([true, false]) {
        let address = HostPort::parse(&namenode.rpc_address().to_string(), 0)?;
        let user = Identity::Claimed(Some("nobody".to_owned()));
        let client = FileSystemClient::new(&address, user, Duration::from_secs(60));
        ensure!(Runtime::new()?.block_on(client.is_active())? == expected, "{}", namenode.id());
    }
    Ok(())
}
