//! The JSON form of the state that one process passes to the next, in a hand-over or at a clean
//! shutdown. Other releases read it, so fields must not be renamed or removed.

use journalnode_log::engine::{OpenSegment, ResumeState};
use journalnode_log::storage::ExportedSegment;
use journalnode_log::types::{Epoch, LayoutVersion, StorageInfo, TxId};
use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct SavedState {
    info: Option<WireInfo>,
    last_promised_epoch: i64,
    last_writer_epoch: i64,
    committed_txid: Option<i64>,
    ipc_serial: i64,
    last_opened: Option<i64>,
    highest_written: i64,
    open: Option<WireSegment>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct WireInfo {
    layout_version: i32,
    namespace_id: i32,
    cluster_id: String,
    c_time: i64,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct WireSegment {
    first: i64,
    layout_version: i32,
    last: Option<i64>,
    offset: u64,
    len: u64,
    last_batch: u64,
}

impl SavedState {
    pub(crate) fn new(memory: &ResumeState, segment: Option<&ExportedSegment>) -> Self {
        Self {
            info: memory.info.as_ref().map(WireInfo::new),
            last_promised_epoch: memory.last_promised_epoch.0,
            last_writer_epoch: memory.last_writer_epoch.0,
            committed_txid: memory.committed_txid.map(|txid| txid.0),
            ipc_serial: memory.ipc_serial,
            last_opened: memory.last_opened.map(|txid| txid.0),
            highest_written: memory.highest_written.0,
            open: segment.map(WireSegment::new),
        }
    }

    pub(crate) fn restore(self) -> (ResumeState, Option<ExportedSegment>) {
        let segment = self.open.map(WireSegment::segment);
        let memory = ResumeState {
            info: self.info.map(WireInfo::info),
            last_promised_epoch: Epoch(self.last_promised_epoch),
            last_writer_epoch: Epoch(self.last_writer_epoch),
            committed_txid: self.committed_txid.map(TxId),
            ipc_serial: self.ipc_serial,
            open: segment.map(open_segment),
            last_opened: self.last_opened.map(TxId),
            highest_written: TxId(self.highest_written),
        };
        (memory, segment)
    }
}

impl WireInfo {
    fn new(info: &StorageInfo) -> Self {
        Self {
            layout_version: info.layout_version.0,
            namespace_id: info.namespace_id,
            cluster_id: info.cluster_id.clone(),
            c_time: info.c_time,
        }
    }

    fn info(self) -> StorageInfo {
        StorageInfo {
            layout_version: LayoutVersion(self.layout_version),
            namespace_id: self.namespace_id,
            cluster_id: self.cluster_id,
            c_time: self.c_time,
        }
    }
}

impl WireSegment {
    fn new(segment: &ExportedSegment) -> Self {
        Self {
            first: segment.first.0,
            layout_version: segment.layout_version.0,
            last: segment.last.map(|txid| txid.0),
            offset: segment.offset,
            len: segment.len,
            last_batch: segment.last_batch,
        }
    }

    fn segment(self) -> ExportedSegment {
        ExportedSegment {
            first: TxId(self.first),
            layout_version: LayoutVersion(self.layout_version),
            last: self.last.map(TxId),
            offset: self.offset,
            len: self.len,
            last_batch: self.last_batch,
        }
    }
}

/// Converts the in-progress segment. Only synced data is handed over.
fn open_segment(segment: ExportedSegment) -> OpenSegment {
    let ExportedSegment { first, layout_version, last, .. } = segment;
    OpenSegment { first, layout_version, last, last_synced: last }
}
