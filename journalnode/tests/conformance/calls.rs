//! One call of each method, and the parts of an answer that the RPC server adds.

use std::fs;

use hadoop_ipc::client::{Client, ClientOptions};
use hadoop_proto::hdfs::StorageInfoProto;
use hadoop_proto::qjournal::*;

use super::{served::*, support::requests};

const CACHE_MISS: &str =
    "org.apache.hadoop.hdfs.qjournal.server.JournaledEditsCache$CacheMissException";
const NO_TXID: u64 = -12345_i64 as u64;

#[tokio::test(flavor = "multi_thread")]
async fn jn_051_is_formatted_is_true_only_after_a_format() {
    let served = Served::start().await;
    assert!(!served.is_formatted().await);
    served.format().await;
    assert!(served.is_formatted().await);
    // A NameNode before 3.2 sends no `force` field, and expects a forced format.
    served.new_epoch(5).await.unwrap();
    let format = FormatRequestProto { force: None, ..requests::format(J, false) };
    served.call::<FormatResponseProto>("format", &format).await.unwrap();
    assert_eq!(served.state().await.last_promised_epoch, 0);
}

async fn start(served: &Served, txid: u64, layout_version: Option<i32>) {
    let request = StartLogSegmentRequestProto { req_info: served.info(), txid, layout_version };
    served.call::<StartLogSegmentResponseProto>("startLogSegment", &request).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_segment_is_written_read_recovered_and_purged() {
    let served = Served::with_writer_and(&[TAILED]).await;
    let state = served.state().await;
    assert_eq!((state.last_promised_epoch, state.http_port), (1, served.http_port().into()));
    assert_eq!(state.from_url.unwrap(), format!("http://127.0.0.1:{}", served.http_port()));

    start(&served, 1, None).await;
    served.write(1, 1, 3).await.unwrap();
    let edits = served.edits_from(2, 9).await.unwrap();
    let expected = [&HEADER[..], &requests::records(2, 2)].concat();
    assert_eq!((edits.txn_count, edits.edit_log.unwrap()), (2, expected.into()));
    served.finalize(1, 3).await.unwrap();
    assert_eq!(served.read(&finalized(1, 3)), segment(1, 3));

    start(&served, 4, Some(-64)).await;
    assert_eq!(served.read(&in_progress(4))[..4], (-64_i32).to_be_bytes());
    served.write(4, 4, 2).await.unwrap();
    served.heartbeat(served.info_committed(4)).await.unwrap();
    served.heartbeat(served.info_committed(NO_TXID)).await.unwrap();
    assert_eq!(served.new_epoch(2).await.unwrap(), Some(4));
    let mut expected = PrepareRecoveryResponseProto {
        segment_state: Some(SegmentStateProto {
            start_tx_id: 4,
            end_tx_id: 5,
            is_in_progress: true,
        }),
        accepted_in_epoch: None,
        last_writer_epoch: 1,
        last_committed_tx_id: Some(4),
    };
    assert_eq!(served.prepare(4).await.unwrap(), expected);
    served.accept((4, 5), "http://127.0.0.1:1/").await.unwrap();
    expected.accepted_in_epoch = Some(2);
    assert_eq!(served.prepare(4).await.unwrap(), expected);
    // JN-082: the recovery ends with the segment.
    assert!(served.file("paxos/4").exists());
    served.finalize(4, 5).await.unwrap();
    assert!(!served.file("paxos/4").exists());
    served.purge(4).await;
    assert_eq!(served.segments(), [finalized(4, 5)]);
}

async fn c_time(served: &Served) -> i64 {
    let request = GetJournalCTimeRequestProto { jid: requests::jid(J), name_service_id: None };
    let answer: GetJournalCTimeResponseProto =
        served.call("getJournalCTime", &request).await.unwrap();
    answer.result_c_time
}

async fn upgrade(served: &Served) {
    let jid = requests::jid(J);
    let request = DoPreUpgradeRequestProto { jid: jid.clone() };
    served.call::<DoPreUpgradeResponseProto>("doPreUpgrade", &request).await.unwrap();
    let s_info =
        StorageInfoProto { layout_version: -68_i32 as u32, c_time: 77, ..requests::storage() };
    let request = DoUpgradeRequestProto { jid, s_info };
    served.call::<DoUpgradeResponseProto>("doUpgrade", &request).await.unwrap();
    assert_eq!(c_time(served).await, 77);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_upgrade_is_rolled_back_then_finalized_and_segments_are_discarded() {
    let served = Served::with_writer().await;
    served.segment(1, 3).await;
    upgrade(&served).await;
    let jid = requests::jid(J);
    let storage = requests::storage();
    let request = CanRollBackRequestProto {
        jid: jid.clone(),
        storage: storage.clone(),
        prev_storage: storage,
        target_layout_version: requests::LAYOUT_VERSION,
        name_service_id: None,
    };
    let answer: CanRollBackResponseProto = served.call("canRollBack", &request).await.unwrap();
    assert!(answer.can_roll_back);
    let request = DoRollbackRequestProto { jid: jid.clone(), nameservice_id: None };
    served.call::<DoRollbackResponseProto>("doRollback", &request).await.unwrap();
    assert_eq!(c_time(&served).await, 0);

    upgrade(&served).await;
    let previous = served.edits().join(J).join("previous");
    assert!(previous.exists());
    let request = DoFinalizeRequestProto { jid: jid.clone(), name_service_id: None };
    served.call::<DoFinalizeResponseProto>("doFinalize", &request).await.unwrap();
    assert!(!previous.exists());

    let request = DiscardSegmentsRequestProto { jid, start_tx_id: 1, name_service_id: None };
    served.call::<DiscardSegmentsResponseProto>("discardSegments", &request).await.unwrap();
    assert_eq!(served.segments(), [format!("{}.trash", finalized(1, 3))]);
}

#[tokio::test(flavor = "multi_thread")]
async fn jn_072_a_gap_is_refused_and_the_segment_stays_open() {
    let served = Served::with_writer().await;
    served.start_segment(1).await.unwrap();
    served.write(1, 1, 2).await.unwrap();
    for first in [4, 2, 1] {
        let text = format!("Can't write txid {first} expecting nextTxId=3");
        assert_refused(served.write(1, first, 1).await, OUT_OF_SYNC, &text);
    }
    served.write(1, 3, 1).await.unwrap();
}

/// The size of the cache, and the interval that decides whether files may answer instead.
#[tokio::test(flavor = "multi_thread")]
async fn jn_103_jn_104_edits_for_standbys_follow_the_cache_configuration() {
    let capacity = (requests::records(1, 2).len() * 2).to_string();
    let size = ("dfs.journalnode.edit-cache-size.bytes", capacity.as_str());
    for (period, is_answered) in [("60s", false), ("0", true)] {
        let period = ("dfs.ha.tail-edits.period", period);
        let served = Served::with_writer_and(&[TAILED, size, period]).await;
        served.start_segment(1).await.unwrap();
        for first in [1, 3, 5] {
            served.write(1, first, 2).await.unwrap();
        }
        assert_eq!(served.edits_from(3, 9).await.unwrap().txn_count, 4);
        served.heartbeat(served.info_committed(6)).await.unwrap();
        let older = served.edits_from(1, 1).await;
        if is_answered {
            assert_eq!(older.unwrap().txn_count, 1);
        } else {
            assert_refused(older, CACHE_MISS, "Oldest txn ID available in the cache is 3");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_excluded_node_serves_only_committed_edits() {
    let served = Served::with_writer_and(&[TAILED]).await;
    served.start_segment(1).await.unwrap();
    served.write(1, 1, 2).await.unwrap();
    served.write(1, 3, 2).await.unwrap();
    assert_eq!(served.edits_from(1, 9).await.unwrap().txn_count, 4);
    served.heartbeat(served.info_committed(2)).await.unwrap();
    assert_eq!(served.edits_from(1, 9).await.unwrap().txn_count, 2);
    assert_refused(served.edits_from(3, 9).await, CACHE_MISS, "Cache is empty");
}

#[tokio::test(flavor = "multi_thread")]
async fn jn_097_the_manifest_always_has_the_committed_txid() {
    let served = Served::with_writer().await;
    served.segment(1, 3).await;
    served.start_segment(4).await.unwrap();
    let unknown = served.manifest(1, false).await;
    assert_eq!(unknown.http_port, u32::from(served.http_port()));
    assert_eq!(unknown.manifest.committed_txn_id, Some(NO_TXID));
    served.heartbeat(served.info_committed(3)).await.unwrap();
    assert_eq!(served.manifest(1, false).await.manifest.committed_txn_id, Some(3));
}

#[tokio::test(flavor = "multi_thread")]
async fn jn_099_other_journal_nodes_get_the_same_answer() {
    let served = Served::with_writer().await;
    served.segment(1, 3).await;
    served.start_segment(4).await.unwrap();
    let protocol = "org.apache.hadoop.hdfs.qjournal.protocol.InterQJournalProtocol";
    let options = ClientOptions::new(protocol, 1, Some("jn".to_owned()));
    let peer = Client::new(served.client().target().clone(), options);
    for (in_progress, count) in [(false, 1), (true, 2)] {
        let request = requests::manifest(J, 1, in_progress);
        let theirs: GetEditLogManifestResponseProto =
            peer.call("getEditLogManifestFromJournal", &request).await.unwrap();
        assert_eq!(theirs.manifest.logs.len(), count);
        assert_eq!(theirs, served.manifest(1, in_progress).await);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_long_purge_continues_after_its_reply() {
    let mut served = Served::with_writer().await;
    served.segment(201, 203).await;
    for txid in 1..=200 {
        fs::write(served.file(&finalized(txid, txid)), b"").unwrap();
    }
    served.restart().await;
    served.purge(201).await;
    assert_eq!(served.manifest(0, true).await.manifest.logs.len(), 1);
    while served.segments() != [finalized(201, 203)] {
        served.heartbeat(served.info()).await.unwrap();
    }
}
