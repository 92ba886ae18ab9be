//! Writing, rolling and finalizing with all nodes or with one down. An older writer is fenced, a
//! node that misses edits is skipped until the next segment, and the segment of a dead writer is
//! recovered by the next one.

use std::time::Duration;

use hadoop_proto::qjournal::JournalResponseProto;
use journalnode_log::types::{Epoch, TxId};
use journalnode_test_support::quorum::{Phase, QuorumError, QuorumOptions};

use super::cluster::*;

#[tokio::test(flavor = "multi_thread")]
async fn what_is_written_is_on_every_node() {
    let cluster = Cluster::formatted().await;
    let mut writer = cluster.writer().await;
    assert_eq!((writer.epoch(), writer.next_txid()), (Epoch(1), None));
    writer.start_segment(TxId(1)).await.unwrap();
    write(&mut writer, 1, 1).await.unwrap();
    write(&mut writer, 2, 5).await.unwrap();
    assert_eq!(writer.status().committed, Some(TxId(5)));
    writer.finalize(TxId(1), TxId(5)).await.unwrap();
    segment(&mut writer, 6, 7).await;
    settle(&mut writer).await;
    for node in 0..3 {
        assert_eq!(cluster.segments(node), [finalized(1, 5), finalized(6, 7)]);
        cluster.assert_holds(node, &finalized(1, 5), 1, 5);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn two_of_three_are_enough_and_one_is_not() {
    let mut cluster = Cluster::formatted().await;
    let mut writer = cluster.writer().await;
    segment(&mut writer, 1, 3).await;
    settle(&mut writer).await;
    cluster.stop(0).await;
    segment(&mut writer, 4, 6).await;
    writer.start_segment(TxId(7)).await.unwrap();
    cluster.stop(2).await;
    let lost = write(&mut writer, 7, 7).await.unwrap_err();
    let QuorumError::NoQuorum(lost) = lost else { panic!("{lost}") };
    let text = lost.to_string();
    for target in cluster.targets() {
        assert!(text.contains(&target.to_string()), "{text}");
    }
    assert_eq!(writer.status().phase, Phase::Failed);
    let after = write(&mut writer, 8, 8).await.unwrap_err();
    assert!(matches!(after, QuorumError::Phase { phase: Phase::Failed, .. }), "{after}");
}

#[tokio::test(flavor = "multi_thread")]
async fn purged_segments_are_deleted_on_every_node() {
    let cluster = Cluster::formatted().await;
    let mut writer = cluster.writer().await;
    segment(&mut writer, 1, 3).await;
    segment(&mut writer, 4, 6).await;
    writer.purge(TxId(4)).await.unwrap();
    settle(&mut writer).await;
    for node in 0..3 {
        assert_eq!(cluster.segments(node), [finalized(4, 6)]);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn caller_errors_do_not_terminate_the_writer() {
    let cluster = Cluster::formatted().await;
    let mut writer = cluster.writer().await;
    assert!(matches!(write(&mut writer, 1, 1).await, Err(QuorumError::Phase { .. })));
    writer.start_segment(TxId(1)).await.unwrap();
    assert!(matches!(write(&mut writer, 2, 2).await, Err(QuorumError::OutOfOrder { .. })));
    let wrong = writer.write(TxId(1), 3, records(1, 2)).await;
    assert!(matches!(wrong, Err(QuorumError::BadRecords { .. })));
    write(&mut writer, 1, 2).await.unwrap();
    let short = writer.finalize(TxId(1), TxId(1)).await;
    assert!(matches!(short, Err(QuorumError::OutOfOrder { .. })));
    writer.finalize(TxId(1), TxId(2)).await.unwrap();
    assert_eq!(writer.next_txid(), Some(TxId(3)));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_format_must_succeed_on_all_nodes() {
    let mut cluster = Cluster::start(&[]).await;
    assert!(!cluster.admin().is_formatted_all().await.unwrap());
    cluster.admin().format_all(false).await.unwrap();
    assert!(cluster.admin().is_formatted_all().await.unwrap());
    assert!(cluster.admin().format_all(false).await.is_err(), "JN-055: it holds data");
    cluster.admin().format_all(true).await.unwrap();
    cluster.stop(1).await;
    assert!(cluster.admin().formatted().await.is_err());
}

#[tokio::test(flavor = "multi_thread")]
async fn an_old_writer_is_fenced() {
    let cluster = Cluster::formatted().await;
    let mut old = cluster.writer().await;
    old.start_segment(TxId(1)).await.unwrap();
    write(&mut old, 1, 4).await.unwrap();
    let mut new = cluster.writer().await;
    assert_eq!((new.epoch(), new.next_txid()), (Epoch(2), Some(TxId(5))));
    let fenced = write(&mut old, 5, 5).await.unwrap_err();
    assert!(matches!(fenced, QuorumError::Fenced(_)), "{fenced}");
    assert_eq!(old.status().phase, Phase::Fenced);
    segment(&mut new, 5, 6).await;
    settle(&mut new).await;
    cluster.assert_holds(0, &finalized(5, 6), 5, 6);
}

#[tokio::test(flavor = "multi_thread")]
async fn promises_survive_a_restart_of_all_nodes() {
    let mut cluster = Cluster::formatted().await;
    let mut old = cluster.writer().await;
    segment(&mut old, 1, 2).await;
    let new = cluster.writer().await;
    drop(new);
    for node in 0..3 {
        cluster.stop(node).await;
        cluster.run(node).await;
    }
    let fenced = old.start_segment(TxId(3)).await.unwrap_err();
    assert!(matches!(fenced, QuorumError::Fenced(_)), "{fenced}");
    assert_eq!(cluster.writer().await.epoch(), Epoch(3));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_that_was_away_joins_at_the_next_segment() {
    let mut cluster = Cluster::formatted().await;
    let mut writer = cluster.writer().await;
    writer.start_segment(TxId(1)).await.unwrap();
    write(&mut writer, 1, 2).await.unwrap();
    settle(&mut writer).await;
    cluster.stop(1).await;
    write(&mut writer, 3, 4).await.unwrap();
    settle(&mut writer).await;
    assert!(!writer.status().nodes[1].in_sync);
    cluster.run(1).await;
    write(&mut writer, 5, 6).await.unwrap();
    settle(&mut writer).await;
    assert!(!writer.status().nodes[1].in_sync, "not in the middle of a segment");
    writer.finalize(TxId(1), TxId(6)).await.unwrap();
    segment(&mut writer, 7, 8).await;
    settle(&mut writer).await;
    assert!(writer.status().nodes[1].in_sync);
    assert_eq!(cluster.segments(0), [finalized(1, 6), finalized(7, 8)]);
    assert_eq!(cluster.segments(1), [finalized(7, 8), in_progress(1)]);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_unresponsive_node_is_excluded_when_its_queue_is_full() {
    let mut cluster = Cluster::formatted().await;
    let limit = records(1, 50).len();
    // It waits for the connection as long as this test runs.
    let options = QuorumOptions {
        queued_edits_limit_bytes: limit,
        connect_retries: u32::MAX,
        connect_retry_interval: Duration::from_secs(3600),
        ..options()
    };
    let mut writer = cluster.try_writer(options).await.unwrap();
    writer.start_segment(TxId(1)).await.unwrap();
    settle(&mut writer).await;
    cluster.stop(2).await;
    for first in (1..200).step_by(10) {
        write(&mut writer, first, first + 9).await.unwrap();
    }
    let status = writer.status();
    assert!(status.nodes[2].queued_bytes <= limit, "{status:?}");
    assert_eq!(status.committed, Some(TxId(200)));
}

/// The writer of epoch 1 dies with transactions 1 to 3 everywhere, and `extra` more on each
/// node.
async fn dead_writer(extra: [u32; 3]) -> Cluster {
    let cluster = Cluster::formatted().await;
    let mut writer = cluster.writer().await;
    writer.start_segment(TxId(1)).await.unwrap();
    write(&mut writer, 1, 3).await.unwrap();
    settle(&mut writer).await;
    for (node, count) in extra.into_iter().enumerate().filter(|(_, count)| *count > 0) {
        let request = journal_request(1, 100, 1, 4, count);
        cluster.call::<JournalResponseProto>(node, "journal", &request).await.unwrap();
    }
    cluster
}

#[tokio::test(flavor = "multi_thread")]
async fn recovery_chooses_the_longest_of_diverging_tails() {
    let cluster = dead_writer([0, 1, 3]).await;
    let mut writer = cluster.writer().await;
    settle(&mut writer).await;
    let last = writer.next_txid().unwrap().previous().0;
    // 4 if the third node was not among the first two to answer.
    assert!([4, 6].contains(&last), "{last}");
    for node in 0..3 {
        assert_eq!(cluster.segments(node), [finalized(1, last)]);
        cluster.assert_holds(node, &finalized(1, last), 1, last);
    }
    segment(&mut writer, last + 1, last + 2).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn what_a_majority_has_survives_the_loss_of_any_node() {
    for gone in 0..3 {
        let mut cluster = dead_writer([2, 2, 2]).await;
        cluster.stop(gone).await;
        let writer = cluster.writer().await;
        assert_eq!((writer.epoch(), writer.next_txid()), (Epoch(2), Some(TxId(6))));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_tail_that_only_the_absent_node_has_is_replaced_later() {
    let mut cluster = dead_writer([0, 0, 2]).await;
    cluster.stop(2).await;
    let mut writer = cluster.writer().await;
    assert_eq!(writer.next_txid(), Some(TxId(4)));
    segment(&mut writer, 4, 9).await;
    drop(writer);
    cluster.run(2).await;
    let mut writer = cluster.writer().await;
    settle(&mut writer).await;
    assert_eq!(writer.next_txid(), Some(TxId(10)));
    segment(&mut writer, 10, 11).await;
    settle(&mut writer).await;
    let own = cluster.segments(2);
    assert!(own.contains(&finalized(10, 11)) && !own.contains(&finalized(1, 5)), "{own:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn an_interrupted_recovery_is_finished_by_the_next_writer() {
    let cluster = dead_writer([0, 3, 3]).await;
    let first = cluster.writer().await;
    let recovered = first.next_txid();
    drop(first);
    let second = cluster.writer().await;
    assert_eq!(second.next_txid(), recovered);
    assert_eq!(second.epoch(), Epoch(3));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_segment_without_transactions_is_ignored_by_recovery() {
    let cluster = Cluster::formatted().await;
    let mut writer = cluster.writer().await;
    segment(&mut writer, 1, 3).await;
    writer.start_segment(TxId(4)).await.unwrap();
    settle(&mut writer).await;
    let mut writer = cluster.writer().await;
    assert_eq!(writer.next_txid(), Some(TxId(4)));
    segment(&mut writer, 4, 5).await;
}
