//! JournalNodes are replaced one by one under load. `journalnode` and Hadoop's JournalNode take
//! over each other's directories, and all nodes restart within one segment (HDFS-15060).

use std::path::Path;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use system_tests::cluster::{Cluster, Load};
use system_tests::hadoop::JournalNodeKind::{self, Java, Rust};
use system_tests::inspect::JournalDir;
use system_tests::process::{WorkDir, wait_until};

use super::kill::acknowledged_before_it_is_written;
use crate::kinds::or_java;

#[derive(Debug, Clone, Copy)]
enum Stop {
    Clean,
    Kill,
}

#[test]
fn journalnodes_are_swapped_and_swapped_back_under_load() {
    WorkDir::run("hand_over", scenario);
}

// JN-122, JN-150
fn scenario(root: &Path) -> Result<()> {
    let ours = or_java(Rust);
    let mut cluster = Cluster::builder(root).journalnodes([Java; 3]).build()?;
    cluster.bring_up()?;
    let there = cluster.start_load("there")?;
    there.await_more(100)?;
    replace_all(&mut cluster, &there, ours, [Stop::Clean, Stop::Kill, Stop::Clean])
        .context("from Java's to ours")?;
    fail_over(&cluster, 1)?;
    there.await_more(100)?;
    if ours == Rust {
        replace_within_a_segment(&mut cluster, &there).context("from ours to ours")?;
    }
    there.stop_without_failures()?;
    cluster.await_all_equal()?;

    let back = cluster.start_load("back")?;
    replace_all(&mut cluster, &back, Java, [Stop::Kill, Stop::Clean, Stop::Kill])
        .context("from ours to Java's")?;
    fail_over(&cluster, 0)?;
    back.await_more(100)?;
    back.stop_without_failures()?;
    cluster.await_caught_up(1)?;
    for namenode in &cluster.namenodes {
        there.ensure_all_there(&namenode.uri())?;
        back.ensure_all_there(&namenode.uri())?;
    }
    cluster.ensure_segments_whole()?;

    // No JournalNode can prevent the first failure, and Hadoop's JournalNodes do not prevent the
    // second.
    acknowledged_before_it_is_written(root, &mut cluster).context("a repeated call")?;
    restart_java_within_a_segment(&mut cluster).context("from Java's to Java's")
}

/// Replaces one node at a time, and waits until it has joined the newest segment before continuing.
fn replace_all(c: &mut Cluster, load: &Load, kind: JournalNodeKind, how: [Stop; 3]) -> Result<()> {
    for (index, how) in how.into_iter().enumerate() {
        let node = &mut c.journalnodes[index];
        match how {
            Stop::Clean => node.terminate().map(drop)?,
            Stop::Kill => node.kill()?,
        }
        node.become_kind(kind);
        node.start()?;
        load.await_more(50)?;
        c.roll()?;
        c.await_all_in_sync()?;
        load.await_more(50)?;
    }
    Ok(())
}

fn fail_over(cluster: &Cluster, to: usize) -> Result<()> {
    cluster.deactivate(1 - to)?;
    cluster.activate(to)
}

/// Hands over every node without any client noticing. The second round shows that a process that
/// took over can hand over again.
fn replace_within_a_segment(cluster: &mut Cluster, load: &Load) -> Result<()> {
    let before = open_segments(cluster)?;
    for index in [0, 1, 2, 0, 1, 2] {
        println!("{}", cluster.journalnodes[index].hand_over()?);
        load.await_more(50)?;
    }
    ensure!(open_segments(cluster)? == before, "a segment was rolled: this proves nothing");
    for namenode in &mut cluster.namenodes {
        ensure!(namenode.daemon()?.exited()?.is_none(), "{} ended", namenode.id());
    }
    Ok(())
}

fn open_segments(cluster: &Cluster) -> Result<Vec<Option<u64>>> {
    let newest = |dir: JournalDir| Ok(dir.in_progress()?.into_iter().max());
    cluster.journal_dirs().into_iter().map(newest).collect()
}

/// A NameNode aborts at the first flush that a majority does not accept.
const ABORT_TIMEOUT: Duration = Duration::from_secs(60);

/// The writer excludes a restarted Hadoop JournalNode until the next roll. The second restart
/// therefore breaks the quorum, and the active NameNode nn2 aborts.
fn restart_java_within_a_segment(cluster: &mut Cluster) -> Result<()> {
    let load = cluster.start_load("last")?;
    load.await_more(50)?;
    cluster.journalnodes[0].terminate()?;
    load.await_more(50)?;
    cluster.journalnodes[0].start()?;
    load.await_more(50)?;
    cluster.journalnodes[1].terminate()?;
    let namenode = cluster.namenodes[1].daemon()?;
    let ended = wait_until("the active NameNode's end", ABORT_TIMEOUT, || namenode.exited())?;
    ensure!(!ended.success(), "{ended}");
    Ok(())
}
