//! Damage is contained: a failed disk stops a segment or a journal, never the process or another
//! journal, and no reader sees edits that are not durable.

use std::sync::Arc;

use journalnode_log::editlog::{MAX_OP_BYTES, OpDecoder, verify};
use journalnode_log::engine::{Failure, Refusal};
use journalnode_log::storage::disk::RealDisk;
use journalnode_log::types::TxId;
use writer::{PLENTY_BYTES, RESERVE_BYTES, Writer, faulty, node};

use crate::support::writer;

/// The operations of an append are one write and one sync.
const SYNC_OF_NEXT_APPEND: u64 = 2;

/// Stricter than JN-075: Hadoop's JournalNode keeps writing to a file whose sync failed.
#[tokio::test]
async fn a_failed_sync_stops_the_segment_and_nothing_else() {
    let (base, disk) = (tempfile::tempdir().unwrap(), faulty());
    let node = node(base.path(), Arc::new(disk.clone()));
    let (mut sick, mut well) = (Writer::of(&node, "sick").await, Writer::of(&node, "well").await);
    sick.start(1).await.unwrap();
    well.start(1).await.unwrap();
    sick.write(1, 1).await.unwrap();

    disk.fail_at(disk.operations() + SYNC_OF_NEXT_APPEND);
    let failure = sick.write(1, 2).await.unwrap_err();
    assert_eq!(failure.java_class(), "java.io.IOException", "{failure}");
    assert_eq!(sick.journal.status().failed_segments.len(), 1);

    let refused = sick.write(1, 2).await.unwrap_err();
    assert!(matches!(refused, Failure::Refused(Refusal::SegmentFailed { .. })), "{refused}");
    well.write(1, 1).await.unwrap();

    assert_eq!(sick.last_of(1).await, Some(TxId(1)), "only what was synced is vouched for");
    sick.start(2).await.unwrap();
    sick.write(2, 2).await.unwrap();
}

/// HDFS-17710: the cache of Hadoop's JournalNode serves a batch whose disk write failed.
#[tokio::test]
async fn a_batch_that_is_not_durable_is_never_served() {
    let (base, disk) = (tempfile::tempdir().unwrap(), faulty());
    let node = node(base.path(), Arc::new(disk.clone()));
    let mut writer = Writer::of(&node, "j").await;
    writer.start(1).await.unwrap();
    writer.write(1, 1).await.unwrap();
    disk.fail_at(disk.operations() + SYNC_OF_NEXT_APPEND);
    writer.write(1, 2).await.unwrap_err();
    assert_eq!(writer.served_from(1).await, Ok(1));
    assert_eq!(writer.served_from(2).await, Ok(0));
    assert_eq!(writer.journal.status().highest_written, TxId(1));
}

#[tokio::test]
async fn only_a_full_disk_refuses_new_segments_and_resumes_by_itself() {
    let (base, disk) = (tempfile::tempdir().unwrap(), faulty());
    let node = node(base.path(), Arc::new(disk.clone()));
    let mut writer = Writer::of(&node, "j").await;
    disk.set_free_space_bytes(RESERVE_BYTES - 1);
    writer.segment(1, 2).await;

    disk.set_free_space_bytes(0);
    writer.start(3).await.unwrap_err();
    disk.set_free_space_bytes(PLENTY_BYTES);
    writer.segment(5, 6).await;
}

#[tokio::test]
async fn a_journal_is_loaded_from_a_full_disk_after_a_crash() {
    let (base, disk) = (tempfile::tempdir().unwrap(), faulty());
    let crashed = node(base.path(), Arc::new(disk.clone()));
    let mut writer = Writer::of(&crashed, "j").await;
    writer.segment(1, 2).await;
    writer.start(3).await.unwrap();
    writer.write(3, 3).await.unwrap();
    writer.new_epoch().await;
    writer.accept(3, 3).await;
    disk.kill();
    disk.set_free_space_bytes(0);

    let restarted = node(base.path(), Arc::new(disk.clone()));
    let journal = restarted.journal("j", None).await.unwrap();
    assert_eq!(journal.edits_from(TxId(1), 10).await.unwrap().count, 2);
    disk.set_free_space_bytes(PLENTY_BYTES);
    assert_eq!(Writer::after(&restarted, "j").await.last_of(3).await, Some(TxId(3)));
}

#[tokio::test]
async fn an_edit_above_the_default_size_limit_is_recovered_verified_and_served() {
    let base = tempfile::tempdir().unwrap();
    let stopped = node(base.path(), Arc::new(RealDisk));
    let mut writer = Writer::of(&stopped, "j").await;
    writer.start(1).await.unwrap();
    writer.write_op(1, 1, &vec![7; MAX_OP_BYTES]).await.unwrap();
    writer.committed = Some(TxId(1));
    writer.write(1, 2).await.unwrap();
    stopped.close().await;

    let restarted = node(base.path(), Arc::new(RealDisk));
    let mut writer = Writer::after(&restarted, "j").await;
    assert_eq!(writer.last_of(1).await, Some(TxId(2)));
    writer.accept(1, 2).await;
    writer.finalize(1, 2).await;
    let segment = writer.journal.open_segment(TxId(1), false).unwrap().unwrap();
    verify(segment.file.as_ref(), TxId(1), TxId(2)).unwrap();
    let mut decoder = OpDecoder::default();
    decoder.feed(&writer.journal.edits_from(TxId(1), 1).await.unwrap().edit_log);
    assert_eq!(decoder.next_op().unwrap().unwrap().txid, TxId(1));
}

/// JN-042
#[tokio::test]
async fn looking_a_journal_up_creates_nothing() {
    let base = tempfile::tempdir().unwrap();
    let node = node(base.path(), Arc::new(RealDisk));
    assert!(!node.journal("unknown", None).await.unwrap().status().is_formatted());
    assert_eq!(std::fs::read_dir(base.path()).unwrap().count(), 0);
}

/// JN-042: more names than the node ever keeps.
#[tokio::test]
async fn journals_that_were_only_queried_are_forgotten() {
    let base = tempfile::tempdir().unwrap();
    let node = node(base.path(), Arc::new(RealDisk));
    let mut writer = Writer::of(&node, "used").await;
    for index in 0..5000 {
        node.journal(&format!("unknown-{index}"), None).await.unwrap();
        assert!(node.loaded().len() <= 64);
    }
    writer.start(1).await.unwrap();
    assert!(node.loaded().iter().any(|journal| Arc::ptr_eq(journal, &writer.journal)));
}

/// JN-044
#[tokio::test]
async fn a_journal_that_could_not_be_loaded_is_tried_again() {
    let base = tempfile::tempdir().unwrap();
    let version = base.path().join("j/current/VERSION");
    std::fs::create_dir_all(version.parent().unwrap()).unwrap();
    std::fs::write(&version, "layoutVersion=-67\n").unwrap();
    let node = node(base.path(), Arc::new(RealDisk));
    let failure = node.journal("j", None).await.unwrap_err();
    assert!(failure.to_string().contains("missing"), "{failure}");
    let whole =
        "namespaceID=1\nstorageType=JOURNAL_NODE\ncTime=0\nclusterID=c\nlayoutVersion=-67\n";
    std::fs::write(&version, whole).unwrap();
    assert!(node.journal("j", None).await.unwrap().status().is_formatted());
}

/// JN-115: two owners of one directory in one process, where fcntl locks do not help.
#[tokio::test]
async fn a_directory_has_one_owner() {
    let base = tempfile::tempdir().unwrap();
    let first = node(base.path(), Arc::new(RealDisk));
    Writer::of(&first, "j").await;
    let second = node(base.path(), Arc::new(RealDisk));
    let refused = second.journal("j", None).await.unwrap_err();
    assert!(refused.to_string().contains("The directory is already locked"), "{refused}");
    first.close().await;
    second.journal("j", None).await.unwrap();
}

/// A format that failed half-way leaves files that the in-memory state does not include.
#[tokio::test]
async fn the_directory_is_read_again_after_a_failed_format() {
    let (base, disk) = (tempfile::tempdir().unwrap(), faulty());
    let node = node(base.path(), Arc::new(disk.clone()));
    let writer = Writer::of(&node, "j").await;
    let mut failed = 0;
    loop {
        disk.fail_at(disk.operations() + failed + 1);
        if writer.format(true).await.is_ok() {
            break;
        }
        failed += 1;
        writer.format(true).await.unwrap();
        assert!(writer.journal.status().is_formatted());
    }
    assert!(failed > 5, "a format is more than {failed} operations");
}
