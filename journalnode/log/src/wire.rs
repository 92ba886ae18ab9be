//! Conversions between this crate's types and Hadoop's protobuf messages.

use hadoop_proto::hdfs::{RemoteEditLogProto, StorageInfoProto};
use hadoop_proto::qjournal::{JournalIdProto, RequestInfoProto, SegmentStateProto};

use crate::engine::{ManifestEntry, RequestInfo};
use crate::types::{Epoch, JournalId, LayoutVersion, SegmentState, StorageInfo, TxId};

/// Converts a required txid field. As in Hadoop, the "no transaction" value is treated as an
/// ordinary number.
pub fn txid(wire: u64) -> TxId {
    TxId(wire as i64)
}

/// Reads an epoch, which Java treats as signed.
pub fn epoch(wire: u64) -> Epoch {
    Epoch(wire as i64)
}

/// Reads the header of a writer's request.
pub fn request_info_from(proto: &RequestInfoProto) -> RequestInfo {
    RequestInfo {
        epoch: epoch(proto.epoch),
        ipc_serial: proto.ipc_serial_number as i64,
        committed_txid: proto.committed_tx_id.and_then(TxId::from_wire),
    }
}

/// Reads the identity of a namespace.
pub fn storage_info_from(proto: &StorageInfoProto) -> StorageInfo {
    StorageInfo {
        layout_version: LayoutVersion(proto.layout_version as i32),
        namespace_id: proto.namespce_id as i32,
        cluster_id: proto.cluster_id.clone(),
        c_time: proto.c_time as i64,
    }
}

/// Reads the state of a segment.
pub fn segment_state(proto: &SegmentStateProto) -> SegmentState {
    SegmentState {
        start: txid(proto.start_tx_id),
        end: txid(proto.end_tx_id),
        in_progress: proto.is_in_progress,
    }
}

/// Writes the ID of a journal.
pub fn journal_id_proto(journal: &JournalId) -> JournalIdProto {
    JournalIdProto { identifier: journal.as_str().to_owned() }
}

/// Writes the identity of a namespace.
pub fn storage_info_proto(storage: &StorageInfo) -> StorageInfoProto {
    StorageInfoProto {
        layout_version: storage.layout_version.0 as u32,
        namespce_id: storage.namespace_id as u32,
        cluster_id: storage.cluster_id.clone(),
        c_time: storage.c_time as u64,
    }
}

/// Writes the state of a segment.
pub fn segment_state_proto(segment: SegmentState) -> SegmentStateProto {
    SegmentStateProto {
        start_tx_id: segment.start.0 as u64,
        end_tx_id: segment.end.0 as u64,
        is_in_progress: segment.in_progress,
    }
}

/// Reads one segment of a manifest.
pub fn manifest_entry(log: &RemoteEditLogProto) -> ManifestEntry {
    ManifestEntry {
        start: TxId(log.start_tx_id as i64),
        end: TxId::from_wire(log.end_tx_id),
        in_progress: log.is_in_progress.unwrap_or_default(),
    }
}
