//! Rolling restarts beside a client that writes. With `--nocapture`, the scenarios print their
//! times.

use std::fs;

use anyhow::{Context, Result, ensure};
use rustix::process::Signal;
use system_tests::cluster::Cluster;
use system_tests::hadoop::JournalNodeKind::{Java, Rust};
use system_tests::hadoop::{Release, Version};
use system_tests::kerberos::Kdc;
use system_tests::process::{WorkDir, wait_until};

use super::fixture::{
    DELAYED, WAIT_TIMEOUT, await_in_sync, await_logged, builder, conclude, ensure_ok_to_stop,
    ensure_tool, rolls, start_load, times_logged,
};

pub(super) const HADOOP_2_7: Release =
    Release { hadoop: Version(2, 7, 7), zookeeper: Version(3, 4, 13) };
const ROUNDS: usize = 5;

#[test]
fn journalnodes_restart_in_any_order() {
    WorkDir::run("restarts.rolling", |root| {
        let mut cluster = builder(root).build()?;
        cluster.bring_up()?;
        restart_in_any_order(&mut cluster)
    });
}

#[test]
fn journalnodes_restart_in_any_order_with_hadoop_2_7() {
    WorkDir::run("restarts.rolling.2.7", |root| {
        let mut cluster = builder(root).release(HADOOP_2_7).build()?;
        cluster.bring_up()?;
        restart_in_any_order(&mut cluster)
    });
}

#[test]
fn journalnodes_restart_in_any_order_with_kerberos_and_authorization() {
    WorkDir::run("restarts.rolling.kerberos", |root| {
        let kdc = Kdc::start(root)?;
        let groups = "hadoop.user.group.static.mapping.overrides";
        let mut cluster = builder(root).secure(&kdc)?.set(groups, "jn=supergroup").build()?;
        cluster.format_and_bring_up()?;
        wait_for_a_paused_namenode(&mut cluster).context("paused NameNode")?;
        restart_in_any_order(&mut cluster)?;
        cluster.journalnodes[1].become_kind(Java);
        cluster.start_journalnodes()?;
        cluster.namenodes[0].start(&[])?;
        cluster.activate(0)?;
        restart_one_beside_hadoops(&mut cluster)
    });
}

#[test]
fn one_journalnode_helps_two_of_hadoops() {
    WorkDir::run("restarts.mixed", |root| {
        help_two_of_hadoops(builder(root).journalnodes([Rust, Java, Java]).build()?)
    });
}

#[test]
fn one_journalnode_helps_two_of_hadoop_2_7() {
    WorkDir::run("restarts.mixed.2.7", |root| {
        help_two_of_hadoops(
            builder(root).journalnodes([Rust, Java, Java]).release(HADOOP_2_7).build()?,
        )
    });
}

/// The kernel accepts connections for a paused NameNode, but the Kerberos handshake times out.
fn wait_for_a_paused_namenode(cluster: &mut Cluster) -> Result<()> {
    cluster.journalnodes[1].terminate()?;
    cluster.namenodes[0].signal(Signal::STOP)?;
    cluster.journalnodes[0].daemon()?.signal(Signal::TERM)?;
    await_logged(&mut cluster.journalnodes[0], DELAYED)?;
    cluster.namenodes[0].signal(Signal::CONT)?;
    cluster.journalnodes[1].start()?;
    cluster.journalnodes[0].daemon()?.await_exit(WAIT_TIMEOUT)?;
    cluster.journalnodes[0].spawn()?;
    await_all_in_sync(cluster)
}

/// Ends with all daemons stopped.
fn restart_in_any_order(cluster: &mut Cluster) -> Result<()> {
    ensure_tool(&cluster.journalnodes[0], &["check"], 0, "is allowed to roll the edit log")?;
    kill_each(cluster).context("kill -9")?;
    restart_in_turn(cluster).context("one after the other")?;
    restart_all_at_once(cluster).context("all at once")?;
    cluster.ensure_segments_whole()?;
    stop_after_the_namenodes(cluster).context("after the NameNodes")
}

fn kill_each(cluster: &mut Cluster) -> Result<()> {
    let load = start_load(cluster, "kill")?;
    for node in &mut cluster.journalnodes {
        node.kill()?;
        load.await_more(5)?;
        node.spawn()?;
        println!(
            "{} was in sync {:.2?} after its start",
            node.name(),
            await_in_sync(node, WAIT_TIMEOUT)?
        );
    }
    conclude(cluster, &load, "kill -9")?;
    // Far sooner than the syncer's interval.
    let dirs = cluster.journal_dirs();
    wait_until("every node to have the segment that it missed", WAIT_TIMEOUT, || {
        let ranges = dirs.iter().map(|dir| dir.ranges()).collect::<Result<Vec<_>>>()?;
        Ok(ranges.iter().all(|one| *one == ranges[0]).then_some(()))
    })
}

fn restart_in_turn(cluster: &mut Cluster) -> Result<()> {
    let load = start_load(cluster, "in-turn")?;
    for _ in 0..ROUNDS {
        for node in &mut cluster.journalnodes {
            node.terminate()?;
            node.spawn()?;
        }
    }
    await_all_in_sync(cluster)?;
    conclude(cluster, &load, "one after the other")
}

fn restart_all_at_once(cluster: &mut Cluster) -> Result<()> {
    let load = start_load(cluster, "at-once")?;
    for _ in 0..ROUNDS {
        restart_together(cluster)?;
    }
    conclude(cluster, &load, "all at once")
}

pub(super) fn restart_together(cluster: &mut Cluster) -> Result<()> {
    cluster.journalnodes.iter_mut().try_for_each(|node| node.daemon()?.signal(Signal::TERM))?;
    let mut stopping: Vec<_> = cluster.journalnodes.iter_mut().collect();
    wait_until("every node to be restarted", WAIT_TIMEOUT, || {
        for index in (0..stopping.len()).rev() {
            if stopping[index].daemon()?.exited()?.is_some() {
                stopping.remove(index).spawn()?;
            }
        }
        Ok(stopping.is_empty().then_some(()))
    })?;
    await_all_in_sync(cluster)
}

fn await_all_in_sync(cluster: &Cluster) -> Result<()> {
    cluster.journalnodes.iter().try_for_each(|node| await_in_sync(node, WAIT_TIMEOUT).map(drop))
}

/// A stopped NameNode leaves its segment open, so the nodes still seem to be needed.
fn stop_after_the_namenodes(cluster: &mut Cluster) -> Result<()> {
    cluster.namenodes.iter_mut().try_for_each(|namenode| namenode.terminate().map(drop))?;
    ensure_tool(&cluster.journalnodes[0], &["ok-to-stop"], 0, "can be stopped")?;
    for node in &mut cluster.journalnodes {
        let before = times_logged(node, DELAYED)?;
        let log = node.daemon()?.log().to_owned();
        node.terminate()?;
        let log = fs::read_to_string(log)?;
        ensure!(log.matches(DELAYED).count() == before, "{} waited:\n{log}", node.name());
        ensure!(!log.contains("may lose its quorum"), "{} gave up waiting:\n{log}", node.name());
    }
    Ok(())
}

fn help_two_of_hadoops(mut cluster: Cluster) -> Result<()> {
    cluster.bring_up()?;
    restart_one_beside_hadoops(&mut cluster)?;
    notice_a_restart_on_a_quiet_cluster(&mut cluster)?;
    // Hadoop's node cannot request the roll that it needs, so the node that is stopped does.
    let before = rolls(&cluster)?;
    let load = start_load(&cluster, "helped")?;
    cluster.journalnodes[0].terminate()?;
    ensure!(rolls(&cluster)? > before, "no roll was requested for Hadoop's node");
    conclude(&cluster, &load, "stopped beside an excluded node of Hadoop's")?;
    start_beside_idle_hadoops(&mut cluster)
}

/// Only new edits show that the disks of Hadoop's nodes would take the edit of a roll.
fn start_beside_idle_hadoops(cluster: &mut Cluster) -> Result<()> {
    let before = rolls(cluster)?;
    cluster.journalnodes[0].start()?;
    await_logged(&mut cluster.journalnodes[0], "cannot be tested while no client is writing")?;
    ensure!(rolls(cluster)? == before, "a roll was requested without evidence");
    let load = start_load(cluster, "resumed")?;
    ensure_tool(&cluster.journalnodes[2], &["ok-to-stop", "--wait"], 0, "can be stopped")?;
    conclude(cluster, &load, "after an idle time beside Hadoop's")
}

fn restart_one_beside_hadoops(cluster: &mut Cluster) -> Result<()> {
    let load = start_load(cluster, "mixed")?;
    let node = &mut cluster.journalnodes[0];
    node.terminate()?;
    load.await_more(5)?;
    node.spawn()?;
    println!(
        "beside Hadoop's, {} was in sync after {:.2?}",
        node.name(),
        await_in_sync(node, WAIT_TIMEOUT)?
    );
    await_logged(node, "rolled the edit log at this node's request")?;
    conclude(cluster, &load, "beside Hadoop's")
}

/// Restarts Hadoop's jn2. The node has every edit at first, and all but one afterwards.
fn notice_a_restart_on_a_quiet_cluster(cluster: &mut Cluster) -> Result<()> {
    ensure_ok_to_stop(cluster, 1, "can be stopped")?;
    cluster.journalnodes[1].terminate()?;
    cluster.journalnodes[1].start()?;
    let [ours, restarted, other] = &cluster.journalnodes[..] else {
        anyhow::bail!("not three nodes")
    };
    let address = other.rpc_address().to_string();
    for has_missed_an_edit in [false, true] {
        if has_missed_an_edit {
            cluster.mkdirs("/one-edit")?;
        }
        ensure_tool(ours, &["status"], 1, "2 of 3 in sync")?;
        ensure_tool(ours, &["ok-to-stop"], 1, "would keep 1 of 3")?;
        ensure_tool(ours, &["ok-to-stop", &address, "--json"], 1, r#""remaining":1"#)?;
        ensure_tool(restarted, &["ok-to-stop"], 1, "would keep 2 of 3")?;
    }
    ensure_ok_to_stop(cluster, 1, "would keep 2 of 3")?;
    ensure_tool(ours, &["ok-to-stop", "--wait", "--timeout", "1"], 1, "Waiting for up to 1 s")?;
    ensure_tool(ours, &["ok-to-stop", "127.0.0.1"], 2, "several JournalNodes match")?;
    ensure_tool(ours, &["ok-to-stop", "127.0.0.1:1"], 2, "specify one of these JournalNodes")
}
