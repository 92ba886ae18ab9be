//! Positions of transactions, the validated part of segments in progress, and the scrub records of
//! segments, which survive a restart.

use std::fs;
use std::time::{Duration, SystemTime};

use journalnode_log::engine::{PrepareRecovery, RequestInfo, prepare_recovery};
use journalnode_log::types::{Epoch, SegmentFile, TxId};

use super::followed_node::{FollowedNode, J, Place, finished, id, until};
use super::support::writer::Writer;

/// Enough for several positions: an operation has about 31 bytes.
const MANY: i64 = 10_000;

#[tokio::test(flavor = "multi_thread")]
async fn positions_lead_close_to_every_transaction() {
    let place = Place::new();
    let node = FollowedNode::start(&place);
    let mut writer = node.writer().await;
    writer.segment_in_one_batch(1, MANY).await;
    writer.start(MANY + 1).await.unwrap();
    writer.write_batch(MANY + 1, MANY + 1, MANY as u32).await;
    node.until_read(MANY + 1, 2 * MANY).await;
    node.until_indexed(1).await;
    for txid in [1, 2, MANY / 2, MANY, MANY + 1, 2 * MANY - 1, 2 * MANY] {
        let position = node.index().position(&id(), TxId(txid)).unwrap();
        let first = if txid > MANY { MANY + 1 } else { 1 };
        assert_eq!(position.segment_first, TxId(first));
        assert!((txid - 3000..=txid).contains(&position.txid.0), "{txid}: {position:?}");
        let file = match first {
            1 => finished(1, MANY),
            _ => SegmentFile::in_progress(TxId(first)),
        };
        // Opcode, length, transaction.
        let content = fs::read(place.segment(file)).unwrap();
        let at = position.offset as usize + 5;
        assert_eq!(content[at..at + 8], position.txid.0.to_be_bytes());
    }
    assert_eq!(node.index().position(&id(), TxId(0)), None);
    let status = node.index().status();
    assert!(status.misses >= 1 && status.hits >= 7, "{status:?}");
    assert!(status.size_bytes > 0 && status.entries > 0, "{status:?}");
    node.stop().await;
}

/// A full scan of this file stops early, because the length of its second operation points past the
/// end. A recovery must not be offered the unreadable part, whatever the index has validated, and
/// must not choose a log that is shorter than the acknowledged log either.
#[cfg_attr(not(feature = "rocksdb"), ignore = "an index in memory is gone with the process")]
#[tokio::test(flavor = "multi_thread")]
async fn a_restart_finds_damage_in_what_the_index_has_validated() {
    let place = Place::new();
    let node = FollowedNode::start(&place);
    let mut writer = node.writer().await;
    writer.start(1).await.unwrap();
    writer.write_batch(1, 1, 500).await;
    node.until_read(1, 500).await;
    writer.write_batch(1, 501, 500).await;
    node.until_read(1, 1000).await;
    node.stop().await;
    damage_second_operation(&place);

    let node = FollowedNode::start(&place);
    node.until_ready().await;
    assert_offers_1_and_requires_1000(&node, Epoch(2)).await;
    node.stop().await;

    fs::remove_dir_all(place.index()).unwrap();
    let node = FollowedNode::start(&place);
    node.until_ready().await;
    assert_offers_1_and_requires_1000(&node, Epoch(3)).await;
    node.stop().await;
}

async fn assert_offers_1_and_requires_1000(node: &FollowedNode, epoch: Epoch) {
    let info = RequestInfo { epoch, ipc_serial: 0, committed_txid: None };
    let request = PrepareRecovery { info, segment: TxId(1) };
    let journal = node.journal().await;
    assert_eq!(journal.status().highest_written, TxId(1));
    let prepared = journal.change(|state, facts| prepare_recovery(state, facts, &request)).await;
    let prepared = prepared.unwrap();
    assert_eq!(prepared.segment.unwrap().end, TxId(1));
    assert_eq!(prepared.committed_txid, Some(TxId(1000)));
}

fn damage_second_operation(place: &Place) {
    let file = place.segment(SegmentFile::in_progress(TxId(1)));
    let mut content = fs::read(&file).unwrap();
    let length = u32::from_be_bytes(content[9..13].try_into().unwrap());
    content[8 + length as usize + 5 + 2] = 1;
    fs::write(&file, content).unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn the_index_tracks_finalized_and_purged_segments() {
    let place = Place::new();
    let node = FollowedNode::start(&place);
    let mut writer = node.writer().await;
    writer.start(1).await.unwrap();
    writer.write_batch(1, 1, 10).await;
    node.until_read(1, 10).await;
    writer.finalize(1, 10).await;
    node.until_indexed(1).await;
    until("segment 1 has no checkpoint", || node.index().checkpoint(&id(), TxId(1)).is_none())
        .await;
    assert_eq!(node.index().position(&id(), TxId(5)).unwrap().txid, TxId(1));
    let record = node.index().segment_record(&id(), finished(1, 10)).unwrap();
    assert_eq!(record.len_bytes, fs::metadata(place.segment(finished(1, 10))).unwrap().len());
    writer.segment_in_one_batch(11, 20).await;
    node.until_indexed(2).await;
    writer.purge(11).await;
    node.until_indexed(1).await;
    assert_eq!(node.index().position(&id(), TxId(5)), None);
    assert_eq!(node.index().segment_record(&id(), finished(1, 10)), None);
    assert_eq!(node.index().position(&id(), TxId(15)).unwrap().txid, TxId(11));
    node.stop().await;
}

/// A recovery replaces the file under its name.
#[tokio::test(flavor = "multi_thread")]
async fn a_segment_in_progress_that_was_replaced_is_read_again() {
    let place = Place::new();
    let node = FollowedNode::start(&place);
    let mut writer = node.writer().await;
    writer.start(1).await.unwrap();
    writer.write_batch(1, 1, 900).await;
    node.until_read(1, 900).await;
    let before = node.index().checkpoint(&id(), TxId(1)).unwrap();
    node.stop().await;
    let file = place.segment(SegmentFile::in_progress(TxId(1)));
    let mut content = fs::read(&file).unwrap();
    content.drain(8..before.last_op_offset as usize);
    fs::write(&file, content).unwrap();

    let node = FollowedNode::start(&place);
    node.until_ready().await;
    node.journal().await;
    let forgotten = || {
        let index = node.index();
        (index.checkpoint(&id(), TxId(1)), index.position(&id(), TxId(450))) == (None, None)
    };
    until("what was known of it is forgotten", forgotten).await;
    node.stop().await;
}

/// The header has no checksum: only the digest of the good segment reveals the change.
#[cfg_attr(not(feature = "rocksdb"), ignore = "an index in memory is gone with the process")]
#[tokio::test(flavor = "multi_thread")]
async fn a_header_bit_flipped_while_the_process_was_down_is_found() {
    let place = Place::new();
    let node = FollowedNode::start(&place);
    node.writer().await.segment_in_one_batch(1, 3).await;
    // Records from before the format was indexed are dropped again.
    node.until_indexed(1).await;
    let scrub = node.scrub();
    let checked = || {
        let record = node.index().segment_record(&id(), finished(1, 3));
        record.is_some_and(|record| record.checked_at > SystemTime::UNIX_EPOCH)
    };
    until("it is recorded", checked).await;
    drop(scrub);
    node.stop().await;
    let file = place.segment(finished(1, 3));
    let mut content = fs::read(&file).unwrap();
    // Changes the layout version from -67 to -66, which is also valid.
    content[3] ^= 3;
    fs::write(&file, content).unwrap();

    let node = FollowedNode::start(&place);
    let journal = node.journal().await;
    let _scrub = node.scrub();
    let damaged = || !journal.status().damaged_segments.is_empty();
    until("it is found", damaged).await;
    let (segment, damage) = journal.status().damaged_segments.remove(0);
    assert_eq!(segment, finished(1, 3));
    assert!(damage.what.contains("all checksums are valid"), "{}", damage.what);
    node.stop().await;
}

#[cfg_attr(not(feature = "rocksdb"), ignore = "an index in memory is gone with the process")]
#[tokio::test(flavor = "multi_thread")]
async fn recently_scrubbed_segments_are_not_read_again_after_a_restart() {
    let place = Place::new();
    let node = FollowedNode::start(&place);
    node.writer().await.segment_in_one_batch(1, 3).await;
    // Records from before the format was indexed are dropped again.
    node.until_indexed(1).await;
    let scrub = node.scrub();
    let at = |node: &FollowedNode| {
        node.index().segment_record(&id(), finished(1, 3)).map(|record| record.checked_at)
    };
    until("it is checked", || at(&node).is_some_and(|at| at > SystemTime::UNIX_EPOCH)).await;
    drop(scrub);
    node.stop().await;

    let node = FollowedNode::start(&place);
    node.until_ready().await;
    let journal = node.journal().await;
    // The second segment is new, and is checked after the first.
    Writer::after(&node.node, J).await.segment_in_one_batch(4, 6).await;
    node.until_indexed(2).await;
    let _scrub = node.scrub_every(Duration::from_secs(3600));
    let second = || {
        let record = node.index().segment_record(&id(), finished(4, 6));
        record.is_some_and(|record| record.checked_at > SystemTime::UNIX_EPOCH)
    };
    until("the second one is checked", second).await;
    assert_eq!(journal.scrub_metrics().segments_checked(), 1);
    node.stop().await;
}
