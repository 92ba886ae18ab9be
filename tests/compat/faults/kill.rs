//! kill -9 of JournalNodes, and of the active NameNode, under load.

use std::path::Path;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use rustix::process::Signal;
use system_tests::cluster::{Cluster, Load};
use system_tests::hadoop::JournalNodeKind::Java;
use system_tests::hadoop::{HdfsClient, JournalNode, http_body};
use system_tests::process::{WorkDir, wait_until};

use super::fencing::fence_suspended_namenode;
use crate::kinds::two_rust_one_java;

/// The writer retries a restarted node within seconds.
const READY_TIMEOUT: Duration = Duration::from_secs(60);

#[test]
fn nothing_acknowledged_is_lost() {
    WorkDir::run("kill", |root| {
        // The scenario examines a node while the writer excludes it.
        let builder = Cluster::builder(root).set("dfs.journalnode.restart.request-roll", false);
        let mut cluster = builder.journalnodes(two_rust_one_java()).build()?;
        cluster.bring_up()?;
        let mut loads = Vec::new();
        // jn1 runs `journalnode`, and jn3 runs Hadoop's JournalNode.
        for index in [0, 2] {
            let killed = kill_and_rejoin(&mut cluster, index);
            loads.push(killed.with_context(|| format!("jn{} is killed", index + 1))?);
        }
        loads.push(fence_suspended_namenode(&mut cluster).context("the active NameNode sleeps")?);
        // By the end, no single node has every segment. A starting NameNode reads all segments, so
        // any two nodes that respond must have the complete log between them.
        loads.push(kill_writers(&mut cluster).context("the active NameNode is killed")?);
        for namenode in [cluster.active()?, &cluster.namenodes[0]] {
            loads.iter().try_for_each(|load| load.ensure_all_there(&namenode.uri()))?;
        }
        cluster.ensure_segments_whole()
    });
}

/// Kills and restarts a JournalNode under load. No client request may fail.
// JN-148, JN-153
fn kill_and_rejoin(cluster: &mut Cluster, index: usize) -> Result<Load> {
    let name = format!("kill-{index}");
    let load = cluster.start_load(&name)?;
    load.await_more(100)?;
    cluster.journalnodes[index].kill()?;
    let left = cluster.journal_dirs()[index].contents()?;
    load.await_more(100)?;

    cluster.journalnodes[index].start()?;
    load.await_more(100)?;
    let open = open_segment(cluster, index)?;
    let found = cluster.journal_dirs()[index].contents()?;
    ensure!(found[&open] == left[&open], "{open} was written on with a gap in it");

    await_readiness(cluster, index, false)?;
    cluster.roll()?;
    cluster.await_all_in_sync()?;
    await_readiness(cluster, index, true)?;
    load.await_more(100)?;
    load.stop_without_failures()?;
    load.ensure_all_there(&cluster.active()?.uri())?;
    Ok(load)
}

/// Waits for `/ready`. A node that the writer excludes is not ready until the next roll
/// (HDFS-17444).
fn await_readiness(cluster: &Cluster, index: usize, ready: bool) -> Result<()> {
    let node = &cluster.journalnodes[index];
    if node.kind() == Java {
        return Ok(());
    }
    let what = format!("{} to say ready={ready}", node.name());
    wait_until(&what, READY_TIMEOUT, || {
        // Any status but 200 is an error.
        let body = http_body(node.http_address(), "/ready");
        let in_step = body
            .as_ref()
            .is_ok_and(|body| String::from_utf8_lossy(body).contains("\"in_step\":[\"ns1\"]"));
        Ok((body.is_ok() == ready && in_step == ready).then_some(()))
    })
}

fn open_segment(cluster: &Cluster, index: usize) -> Result<String> {
    let open = cluster.journal_dirs()[index].in_progress()?.into_iter().max().unwrap_or_default();
    Ok(format!("edits_inprogress_{open:019}"))
}

/// Kills the active NameNode in the middle of a segment under load. The other NameNode recovers the
/// segment and continues. nn2 is active before and after.
// JN-152
fn kill_writers(cluster: &mut Cluster) -> Result<Load> {
    let load = cluster.start_load("steady")?;

    // The JournalNode that is killed with the writer does not take part in the recovery.
    load.await_more(131)?;
    cluster.journalnodes[0].kill()?;
    take_over(cluster, &load, 0)?;
    cluster.journalnodes[0].start()?;
    cluster.roll()?;
    cluster.await_all_in_sync()?;

    with_a_short_copy(cluster, &load)?;
    load.await_more(50)?;
    load.stop()?;
    cluster.await_caught_up(0)?;
    Ok(load)
}

/// A JournalNode that was suspended has a shorter copy of the segment, and must fetch the rest from
/// a peer.
fn with_a_short_copy(cluster: &mut Cluster, load: &Load) -> Result<()> {
    load.await_more(50)?;
    cluster.journalnodes[2].daemon()?.signal(Signal::STOP)?;
    load.await_more(80)?;
    cluster.namenodes[0].kill()?;
    cluster.journalnodes[2].daemon()?.signal(Signal::CONT)?;
    // Without jn2, the recovery only has the short copy and one complete copy.
    cluster.journalnodes[1].kill()?;
    cluster.activate(1)?;
    load.await_more(50)?;
    cluster.journalnodes[1].start()?;
    cluster.namenodes[0].start(&[])?;
    cluster.roll()?;
    cluster.await_all_in_sync()
}

/// Kills the active NameNode, makes the one at `to` active, and brings the other back as standby.
fn take_over(cluster: &mut Cluster, load: &Load, to: usize) -> Result<()> {
    cluster.namenodes[1 - to].kill()?;
    cluster.activate(to)?;
    load.await_more(100)?;
    cluster.namenodes[1 - to].start(&[])
}

const PATH: &str = "/told-and-not-written";

/// Hadoop's NameNode acknowledges a repeated call before any journal has its edit: a directory
/// already exists in memory, and the retry cache has a rename before its edit is synced
/// (`FSEditLogAsync`). No JournalNode can prevent this, as `hand_over.rs` shows with Hadoop's.
/// Clients that record acknowledged operations, as in the chaos tests, must not retry that early.
///
/// Leaves nn1 killed, and nn2 active.
pub(super) fn acknowledged_before_it_is_written(root: &Path, cluster: &mut Cluster) -> Result<()> {
    let mut site = cluster.site().clone();
    site.set("ipc.client.rpc-timeout.ms", 1000);
    let impatient = HdfsClient::open(&root.join("impatient"), &site)?;

    for node in &mut cluster.journalnodes {
        node.daemon()?.signal(Signal::STOP)?;
    }
    impatient.mkdirs(&cluster.uri(), PATH)?;
    cluster.namenodes[0].kill()?;
    // Killing the JournalNodes discards the requests that they have not read yet.
    cluster.journalnodes.iter_mut().try_for_each(JournalNode::kill)?;
    cluster.start_journalnodes()?;
    cluster.activate(1)?;
    ensure!(!cluster.exists(PATH)?, "the NameNode waits for its journals now: chaos need not mind");
    Ok(())
}
