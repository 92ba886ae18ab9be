//! A segment is resumed only directly after a clean shutdown, and no failure around it loses an
//! edit.

use std::fs;
use std::path::Path;
use std::process::Command;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use journalnode_log::editlog::{HEADER_BYTES, MIN_OP_BYTES};
use journalnode_log::storage::disk::{Disk, OpenMode, RealDisk};
use journalnode_log::types::{SegmentFile, TxId};
use journalnode_test_support::faulty_disk::FaultyDisk;
use tempfile::tempdir;

use crate::support::writer::{PLENTY_BYTES, Writer, faulty, node};

const NOTE: &str = "j/clean-shutdown.json";

async fn write_two_edits(base: &Path, disk: Arc<dyn Disk>) -> Writer {
    let mut writer = Writer::of(&node(base, disk), "j").await;
    writer.start(1).await.unwrap();
    writer.write(1, 1).await.unwrap();
    // A quorum has the second edit, so this node does not sync it.
    writer.committed = Some(TxId(2));
    writer.write(1, 2).await.unwrap();
    writer
}

/// Restarts the node cleanly, and returns whether the writer can continue.
async fn restart_and_write(writer: &mut Writer, base: &Path, disk: &FaultyDisk) -> bool {
    writer.journal.close_resumably(Duration::ZERO).await;
    let Ok(journal) = node(base, Arc::new(disk.clone())).journal("j", None).await else {
        return false;
    };
    journal.confirm_claim().await;
    writer.journal = journal;
    writer.write(1, 3).await.is_ok()
}

#[tokio::test]
async fn a_restart_survives_a_power_cut_or_a_failure_at_every_operation() {
    let base = tempdir().unwrap();
    let disk = faulty();
    let mut writer = write_two_edits(base.path(), Arc::new(disk.clone())).await;
    let first = disk.operations() + 1;
    assert!(restart_and_write(&mut writer, base.path(), &disk).await);
    for (seed, at) in
        (0..8).flat_map(|seed| (first..=disk.operations() + 1).map(move |at| (seed, at)))
    {
        let disk = FaultyDisk::new(seed);
        disk.set_free_space_bytes(PLENTY_BYTES);
        [FaultyDisk::crash_at, FaultyDisk::fail_at][usize::from(seed % 2 == 0)](&disk, at);
        let mut writer = write_two_edits(base.path(), Arc::new(disk.clone())).await;
        let mut acknowledged =
            if restart_and_write(&mut writer, base.path(), &disk).await { 3 } else { 1 };
        disk.crash();
        writer.journal =
            node(base.path(), Arc::new(disk.clone())).journal("j", None).await.unwrap();
        writer.journal.confirm_claim().await;
        // The note may have survived, but only if no process has used it.
        if writer.write(1, 3).await.is_ok() {
            assert_eq!(std::mem::replace(&mut acknowledged, 3), 1, "seed {seed}, operation {at}");
        }
        writer.new_epoch().await;
        assert!(writer.last_of(1).await >= Some(TxId(acknowledged)), "seed {seed}, operation {at}");
    }
}

/// The simulated disk has no change times, so only the removal of the note protects the journal.
#[tokio::test]
async fn a_process_that_resumed_and_was_killed_is_not_resumed() {
    let base = tempdir().unwrap();
    let disk = faulty();
    let writer = write_two_edits(base.path(), Arc::new(disk.clone())).await;
    writer.journal.close_resumably(Duration::ZERO).await;
    for expected in [Some(TxId(1)), None] {
        let journal = node(base.path(), Arc::new(disk.clone())).journal("j", None).await.unwrap();
        journal.confirm_claim().await;
        assert_eq!(journal.status().open_segment, expected);
        disk.kill();
    }
}

#[tokio::test]
async fn an_unconfirmed_segment_stays_closed_and_a_refused_batch_ends_the_claim() {
    for is_refused in [false, true] {
        let base = tempdir().unwrap();
        let disk = faulty();
        let mut writer = write_two_edits(base.path(), Arc::new(disk.clone())).await;
        writer.journal.close_resumably(Duration::ZERO).await;
        writer.journal =
            node(base.path(), Arc::new(disk.clone())).journal("j", None).await.unwrap();
        assert_eq!(writer.journal.status().open_segment, None);
        if is_refused {
            writer.write(1, 3).await.unwrap_err();
        }
        let is_resumed = restart_and_write(&mut writer, base.path(), &disk).await;
        assert_eq!(is_resumed, !is_refused);
    }
}

#[tokio::test]
async fn a_segment_with_any_damaged_byte_is_not_resumed() {
    for offset in 0..HEADER_BYTES + 2 * MIN_OP_BYTES {
        let base = tempdir().unwrap();
        let disk = faulty();
        let mut writer = write_two_edits(base.path(), Arc::new(disk.clone())).await;
        let path = base.path().join(format!("j/current/{}", SegmentFile::in_progress(TxId(1))));
        let file = disk.open(&path, OpenMode::Update).unwrap();
        let byte = file.read_to_limit(offset + 1).unwrap()[offset];
        file.write_all_at(&[!byte], offset as u64).unwrap();
        let is_resumed = restart_and_write(&mut writer, base.path(), &disk).await;
        assert!(!is_resumed, "byte {offset}");
    }
}

#[tokio::test]
async fn a_directory_that_was_touched_is_not_resumed() {
    for (script, is_resumed) in [
        ("cat j/current/edits_* > backup", true),
        ("cp -a j copy && rm -r j && mv copy j", false),
        ("cp -a j copy && cp -a copy/current/edits_* j/current/", false),
        ("touch j/in_use.lock && rm j/in_use.lock", false),
        ("echo 5 > j/current/last-promised-epoch", false),
        ("truncate -s 40 j/clean-shutdown.json", false),
    ] {
        let base = tempdir().unwrap();
        let mut writer = write_two_edits(base.path(), Arc::new(RealDisk)).await;
        writer.journal.close_resumably(Duration::ZERO).await;
        await_later_timestamp(base.path(), RealDisk.changed_at(&base.path().join(NOTE)).unwrap());
        assert!(
            Command::new("sh").args(["-c", script]).current_dir(&base).status().unwrap().success()
        );
        writer.journal = node(base.path(), Arc::new(RealDisk)).journal("j", None).await.unwrap();
        writer.journal.confirm_claim().await;
        assert_eq!(writer.journal.status().highest_written, TxId(2), "{script}");
        assert_eq!(writer.journal.status().open_segment.is_some(), is_resumed, "{script}");
        assert_eq!(writer.write(1, 3).await.is_ok(), is_resumed, "{script}");
        assert!(!base.path().join(NOTE).exists(), "{script}");
    }
}

/// Waits for the next tick of the file system's coarse clock.
fn await_later_timestamp(directory: &Path, earlier: SystemTime) {
    let clock = directory.join("clock");
    while RealDisk.changed_at(&clock) <= Some(earlier) {
        fs::write(&clock, "tick").unwrap();
    }
}
