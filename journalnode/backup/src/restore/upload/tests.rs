use std::ops::RangeInclusive;

use bytes::Bytes;
use hadoop_proto::Message;
use hadoop_proto::qjournal::*;
use journalnode_log::editlog::{encode_header, encode_op};
use journalnode_log::types::StorageInfo;
use parking_lot::Mutex;
use tempfile::TempDir;
use test_support::scripted_server::{JOURNAL_PROTOCOL, serve};

use super::*;

/// A formatted JournalNode that records the calls of a writer.
#[derive(Default)]
struct RecordingNode {
    promised: u64,
    newest_segment: Option<u64>,
    refused_method: &'static str,
    serial: Option<u64>,
    calls: Vec<String>,
}

impl RecordingNode {
    fn reply(&mut self, method: &str, request: Bytes) -> Option<Bytes> {
        match method {
            _ if method == self.refused_method => return None,
            "getJournalState" => {
                let state = GetJournalStateResponseProto {
                    last_promised_epoch: self.promised,
                    ..Default::default()
                };
                return Some(state.encode_to_vec().into());
            }
            "newEpoch" => {
                self.promised = NewEpochRequestProto::decode(request).unwrap().epoch;
                self.serial = None;
                self.calls.push(format!("epoch {}", self.promised));
                let reply = NewEpochResponseProto { last_segment_tx_id: self.newest_segment };
                return Some(reply.encode_to_vec().into());
            }
            "startLogSegment" => {
                let start = StartLogSegmentRequestProto::decode(request).unwrap();
                self.newest_segment = Some(start.txid);
                let layout = start.layout_version.unwrap();
                self.record(&start.req_info, &format!("start {} in layout {layout}", start.txid));
            }
            "journal" => {
                let batch = JournalRequestProto::decode(request).unwrap();
                let call = format!("write {} from {}", batch.num_txns, batch.first_txn_id);
                self.record(&batch.req_info, &call);
            }
            "finalizeLogSegment" => {
                let end = FinalizeLogSegmentRequestProto::decode(request).unwrap();
                let call = format!("finalize {}-{}", end.start_tx_id, end.end_tx_id);
                self.record(&end.req_info, &call);
            }
            _ => return None,
        }
        Some(Bytes::new())
    }

    fn record(&mut self, info: &RequestInfoProto, call: &str) {
        assert_eq!(info.epoch, self.promised);
        assert!(self.serial.replace(info.ipc_serial_number) < Some(info.ipc_serial_number));
        self.calls.push(format!("{call}, committed {}", info.committed_tx_id.unwrap_or(0)));
    }
}

fn write_segment(directory: &TempDir, name: (i64, i64), txids: RangeInclusive<i64>, layout: i32) {
    let mut content = encode_header(LayoutVersion(layout)).to_vec();
    content.extend(txids.flat_map(|txid| encode_op(7, TxId(txid), b"")));
    let name = format!("edits_{:019}-{:019}", name.0, name.1);
    fs::write(directory.path().join(name), content).unwrap();
}

/// Returns a directory with one segment from before an upgrade, and one from after it.
fn upgraded_directory() -> TempDir {
    let directory = tempfile::tempdir().unwrap();
    write_segment(&directory, (1, 3), 1..=3, -63);
    write_segment(&directory, (4, 5), 4..=5, -66);
    directory
}

/// Uploads to two ordinary nodes and to `third`. Returns the error, and the calls of each node.
async fn upload_to(third: RecordingNode, directory: &TempDir) -> (String, [Vec<String>; 3]) {
    let nodes = [RecordingNode::default(), RecordingNode::default(), third];
    let nodes = nodes.map(|node| Arc::new(Mutex::new(node)));
    let mut targets = Vec::new();
    for node in nodes.clone() {
        let address = serve(JOURNAL_PROTOCOL, move |call| {
            node.lock().reply(&call.method, call.request.clone())
        });
        targets.push(Target::new("127.0.0.1", address.await.port()));
    }
    let storage = StorageInfo {
        layout_version: LayoutVersion::CURRENT,
        namespace_id: 1,
        cluster_id: "CID-a".into(),
        c_time: 0,
    };
    let upload = Upload {
        journal: &JournalId::new("j").unwrap(),
        targets,
        namespace: NamespaceInfo::of_storage(storage),
        options: &QuorumOptions::default(),
    };
    let segments = local_segments(directory.path()).unwrap();
    let result = upload.write(&segments, Some(Generation::default().next()), |_| {}).await;
    let error = result.err().map(|error| format!("{error:#}")).unwrap_or_default();
    (error, nodes.map(|node| node.lock().calls.clone()))
}

#[tokio::test]
async fn each_layout_is_written_with_the_first_epoch_of_a_new_generation() {
    let (error, calls) = upload_to(RecordingNode::default(), &upgraded_directory()).await;
    assert_eq!(error, "");
    let expected = [
        "epoch 1000000",
        "start 1 in layout -63, committed 0",
        "write 3 from 1, committed 0",
        "finalize 1-3, committed 3",
        "epoch 2000000",
        "start 4 in layout -66, committed 0",
        "write 2 from 4, committed 0",
        "finalize 4-5, committed 5",
    ];
    assert_eq!(calls, [expected; 3]);
}

#[tokio::test]
async fn a_namenode_with_a_promise_from_one_node_is_fenced_with_an_ordinary_epoch() {
    let third = RecordingNode { promised: 1, ..RecordingNode::default() };
    let (error, calls) = upload_to(third, &upgraded_directory()).await;
    assert_eq!(error, "a NameNode has become active during the restore");
    assert_eq!(calls, [["epoch 2"]; 3]);
}

#[tokio::test]
async fn a_segment_that_appears_after_the_format_stops_the_upload() {
    let third = RecordingNode { newest_segment: Some(1), ..RecordingNode::default() };
    let (error, calls) = upload_to(third, &upgraded_directory()).await;
    assert!(error.starts_with("another process has changed the segments on"), "{error}");
    // The next attempt must not take the journal for the work of this restore.
    assert_eq!(calls, [["epoch 1000000", "epoch 1000001"]; 3]);
}

#[tokio::test]
async fn a_failure_of_one_node_stops_the_upload() {
    let third = RecordingNode { refused_method: "journal", ..RecordingNode::default() };
    let (error, calls) = upload_to(third, &upgraded_directory()).await;
    assert_eq!(error.matches("JournalNode 127.0.0.1:").count(), 1, "{error}");
    assert_eq!(calls[0].last().unwrap(), "write 3 from 1, committed 0");
}

#[tokio::test]
async fn a_segment_whose_edits_do_not_match_its_name_is_not_finalized() {
    for (txids, reason) in [
        (2..=4, "expected transaction 1, but found 2"),
        (1..=2, "the file ends at transaction 2"),
        (1..=4, "the file ends at transaction 4"),
    ] {
        let directory = tempfile::tempdir().unwrap();
        write_segment(&directory, (1, 3), txids, -66);
        let (error, calls) = upload_to(RecordingNode::default(), &directory).await;
        assert!(error.ends_with(reason), "{error}");
        assert!(!calls[0].iter().any(|call| call.starts_with("finalize")), "{calls:?}");
    }
}

#[test]
fn a_gap_between_segments_is_refused() {
    let directory = upgraded_directory();
    write_segment(&directory, (7, 8), 7..=8, -66);
    let error = local_segments(directory.path()).err().unwrap().to_string();
    assert!(error.contains("does not start after transaction 5"), "{error}");
}
