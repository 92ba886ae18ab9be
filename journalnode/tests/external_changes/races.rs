//! External changes that coincide with the journal's own work.

use std::fs;
use std::path::PathBuf;
use std::pin::pin;
use std::sync::Arc;

use futures_util::FutureExt;
use journalnode::journal::Journal;
use journalnode_log::engine;
use journalnode_log::types::TxId;
use tempfile::TempDir;

use super::next_tick;
use crate::support::hooked_disk::{HookedDisk, eventually};
use crate::support::served::finalized;
use crate::support::writer::Writer;

/// Returns the writer and the directory `current` of a journal with the segments 1-3 and 4-6.
async fn with_two_segments(disk: &Arc<HookedDisk>) -> (Writer, PathBuf, TempDir) {
    let base = TempDir::new().unwrap();
    let mut writer = Writer::of(&disk.node(base.path()), "j").await;
    writer.segment(1, 3).await;
    writer.segment(4, 6).await;
    (writer, base.path().join("j/current"), base)
}

async fn count_listed(journal: &Journal) -> usize {
    let manifest = journal.read(|state, facts| engine::manifest(state, facts, TxId(0), false));
    manifest.await.unwrap().logs.len()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_reader_sees_a_change_that_another_request_is_still_reading() {
    let disk = Arc::default();
    let (writer, current, _base) = with_two_segments(&disk).await;
    next_tick(&current);
    fs::remove_file(current.join(finalized(1, 3))).unwrap();
    let (begun, release) = disk.hang("read_dir", current);
    let journal = Arc::clone(&writer.journal);
    let first = tokio::spawn(async move { count_listed(&journal).await });
    begun.await.unwrap();
    let mut second = pin!(count_listed(&writer.journal));
    let early = second.as_mut().now_or_never();
    drop(release);
    assert_eq!(first.await.unwrap(), 1);
    assert_eq!(if let Some(count) = early { count } else { second.await }, 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_reader_does_not_wait_for_a_roll() {
    let disk = Arc::default();
    let (mut writer, current, _base) = with_two_segments(&disk).await;
    next_tick(&current);
    let (begun, release) = disk.hang("sync_dir", current);
    let journal = Arc::clone(&writer.journal);
    let roll = tokio::spawn(async move { writer.start(7).await });
    begun.await.unwrap();
    assert_eq!(count_listed(&journal).now_or_never(), Some(2));
    drop(release);
    roll.await.unwrap().unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_segment_that_is_deleted_during_a_roll_is_noticed() {
    let disk = Arc::default();
    let (mut writer, current, _base) = with_two_segments(&disk).await;
    let segment = current.join(finalized(1, 3));
    disk.before("sync_dir", current, move || fs::remove_file(segment).unwrap());
    writer.start(7).await.unwrap();
    eventually("one segment is left", || writer.journal.finished_segments().len() == 1).await;
    writer.write(7, 7).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_deleted_file_is_recreated_even_if_the_timestamp_is_unchanged() {
    let disk = Arc::new(HookedDisk::with_fixed_timestamps());
    let (writer, current, _base) = with_two_segments(&disk).await;
    let promise = current.join("last-promised-epoch");
    fs::remove_file(&promise).unwrap();
    eventually("the promised epoch is recreated", || promise.exists()).await;
    fs::remove_file(&promise).unwrap();
    writer.journal.close().await;
    assert_eq!(fs::read(&promise).unwrap(), b"1\n");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_listing_after_a_roll_does_not_block_the_writer() {
    let disk = Arc::default();
    let (mut writer, current, _base) = with_two_segments(&disk).await;
    let (begun, _release) = disk.hang("read_dir", current);
    writer.segment(7, 9).await;
    eventually("the directory is being listed", || !begun.is_empty()).await;
    assert_eq!(writer.segment(10, 12).now_or_never(), Some(()));
}
