//! The disk of jn3 loses a block of the in-progress segment while the node is stopped.

use std::fs::{self, OpenOptions};
use std::os::unix::fs::{FileExt, MetadataExt};
use std::path::PathBuf;

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use system_tests::cluster::{Cluster, Load, NAMESERVICE};
use system_tests::hadoop::JournalNode;
use system_tests::process::{WorkDir, wait_until};

use super::fixture::{
    REQUEST_ROLL, WAIT_TIMEOUT, await_in_sync, builder, ensure_all, ensure_ok_to_stop, ensure_tool,
    rolls, start_load,
};

const BLOCK_BYTES: usize = 4096;

#[test]
fn no_edits_are_appended_after_the_damage() {
    WorkDir::run("restarts.damaged_segment.appended", |root| {
        let mut cluster = builder(root).build()?;
        let older = start_with_damage(&mut cluster)?;
        ensure_ok_to_stop(&cluster, 1, "")?;
        cluster.journalnodes[1].terminate()?;
        let newer = start_load(&cluster, "newer")?;
        newer.stop_without_failures()?;
        cluster.namenodes[0].kill()?;
        cluster.journalnodes[1].start()?;
        recover_without_jn1(&mut cluster, &[older, newer])
    });
}

/// Nothing is written after the damage, so the damaged copy seems as long as the intact copy.
#[test]
fn a_recovery_replaces_the_damaged_copy() {
    WorkDir::run("restarts.damaged_segment.recovered", |root| {
        let mut cluster = builder(root).set(REQUEST_ROLL, false).build()?;
        let load = start_with_damage(&mut cluster)?;
        let arguments = ["ok-to-stop", "--wait", "--timeout", "3"];
        let refused = ensure_tool(&cluster.journalnodes[1], &arguments, 1, "would keep 1 of 3");
        cluster.namenodes[0].kill()?;
        ensure_all([refused, recover_without_jn1(&mut cluster, &[load])])
    });
}

/// Only jn1 and jn3 have the last edit. Without jn1, the recovery must fail instead of choosing
/// the copy of jn2.
#[test]
fn a_damaged_copy_does_not_help_a_shorter_copy_to_win() {
    WorkDir::run("restarts.damaged_segment.shorter", |root| {
        let mut cluster = builder(root).build()?;
        cluster.bring_up()?;
        (0..300).try_for_each(|number| cluster.mkdirs(&format!("/directory-{number}")))?;
        cluster.await_all_equal()?;
        cluster.journalnodes[1].terminate()?;
        cluster.mkdirs("/last")?;
        cluster.journalnodes[0].kill()?;
        cluster.journalnodes[2].kill()?;
        zero_second_block(&cluster.journalnodes[2], BLOCK_BYTES)?;
        cluster.journalnodes[1].start()?;
        cluster.journalnodes[2].start()?;
        cluster.namenodes[0].kill()?;

        ensure!(restart_and_promote_nn2(&mut cluster).is_err(), "the shorter copy has won");
        let log = fs::read_to_string(cluster.namenodes[1].log())?;
        ensure!(log.contains("had seen txid"), "the recovery failed for another reason");
        cluster.journalnodes[0].start()?;
        restart_and_promote_nn2(&mut cluster)?;
        ensure!(cluster.exists("/last")?, "the last edit is lost");
        Ok(())
    });
}

/// Starts the cluster, fills several blocks of a segment, and zeroes the second block on jn3.
fn start_with_damage(cluster: &mut Cluster) -> Result<Load> {
    cluster.bring_up()?;
    let load = start_load(cluster, "older")?;
    load.await_more(300)?;
    load.stop_without_failures()?;
    await_index_checkpoint(cluster)?;
    cluster.await_all_equal()?;

    // Without damage, the same procedure must resume the segment, or the scenario proves nothing.
    restart_with_zeroes(&mut cluster.journalnodes[2], 0)?;
    await_in_sync(&cluster.journalnodes[2], WAIT_TIMEOUT)?;
    ensure!(rolls(cluster)? == 0, "jn3 did not resume an intact segment");
    restart_with_zeroes(&mut cluster.journalnodes[2], BLOCK_BYTES)?;
    Ok(load)
}

/// Waits until the index of jn3 stores another checkpoint. A scan skips all edits before it.
fn await_index_checkpoint(cluster: &Cluster) -> Result<()> {
    let entries = || cluster.journalnodes[2].metric("journalnode_index_entries");
    let before = entries()?;
    cluster.mkdirs("/indexed")?;
    wait_until(
        "a checkpoint in the index",
        WAIT_TIMEOUT,
        || Ok((entries()? > before).then_some(())),
    )
}

/// Returns the path of the damaged segment.
fn zero_second_block(node: &JournalNode, len_bytes: usize) -> Result<PathBuf> {
    let dir = node.journal_dir(NAMESERVICE);
    let first = dir.in_progress()?.pop().context("no in-progress segment")?;
    let path = dir.current().join(format!("edits_inprogress_{first:019}"));
    let mut bytes = fs::read(&path)?;
    bytes[BLOCK_BYTES..][..len_bytes].fill(0);
    OpenOptions::new().write(true).open(&path)?.write_all_at(&bytes, 0)?;
    Ok(path)
}

fn restart_with_zeroes(node: &mut JournalNode, len_bytes: usize) -> Result<()> {
    node.terminate()?;
    let path = zero_second_block(node, len_bytes)?;

    // A failing disk does not change the file's ctime, so hide the change from the next process.
    let metadata = fs::metadata(path)?;
    let note_path = node.journal_dir(NAMESERVICE).root().join("clean-shutdown.json");
    let mut note: Value = serde_json::from_slice(&fs::read(&note_path)?)?;
    *note.pointer_mut("/change_times/2").context("no change time of the segment")? =
        json!({ "secs_since_epoch": metadata.ctime(), "nanos_since_epoch": metadata.ctime_nsec() });
    fs::write(note_path, note.to_string())?;
    node.start()
}

fn restart_and_promote_nn2(cluster: &mut Cluster) -> Result<()> {
    // A call on a connection from before the JournalNodes' restarts would fail the recovery.
    cluster.namenodes[1].kill()?;
    cluster.namenodes[1].start(&[])?;
    cluster.activate(1)
}

fn recover_without_jn1(cluster: &mut Cluster, loads: &[Load]) -> Result<()> {
    cluster.journalnodes[0].kill()?;
    restart_and_promote_nn2(cluster)?;
    loads.iter().try_for_each(|load| load.ensure_all_there(&cluster.namenodes[1].uri()))?;
    cluster.mkdirs("/after-the-recovery")?;
    wait_until("every finalized segment to be intact", WAIT_TIMEOUT, || {
        cluster.ensure_segments_whole().map(Some)
    })
}
