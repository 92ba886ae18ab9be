//! The arguments of the requests.

use bytes::Bytes;

use crate::types::{Epoch, LayoutVersion, SegmentFile, SegmentState, StorageInfo, TxId};

/// The header of every writer request (`RequestInfo`).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct RequestInfo {
    /// The writer's epoch.
    pub epoch: Epoch,
    /// A counter that starts at 0 and increases with every request from the writer to this node.
    pub ipc_serial: i64,
    /// The last transaction that a quorum has acknowledged to the writer.
    pub committed_txid: Option<TxId>,
}

/// `newEpoch`: promise to reject older writers.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct NewEpoch {
    /// The caller's namespace.
    pub namespace: StorageInfo,
    /// The epoch to promise.
    pub epoch: Epoch,
}

/// `startLogSegment`: open a segment for writing.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct StartLogSegment {
    /// The requesting writer.
    pub info: RequestInfo,
    /// First transaction of the segment.
    pub txid: TxId,
    /// The layout version for the segment's header.
    pub layout_version: LayoutVersion,
}

/// `journal`: append a batch.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Journal {
    /// The requesting writer.
    pub info: RequestInfo,
    /// First transaction of the segment that the writer expects to be open.
    pub segment: TxId,
    /// First transaction of the batch.
    pub first: TxId,
    /// The number of transactions in `records`. As in Hadoop, the number is not verified.
    pub count: u32,
    /// The framed operations, which are stored unchanged.
    pub records: Bytes,
}

/// `finalizeLogSegment`: close a segment permanently.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct FinalizeLogSegment {
    /// The requesting writer.
    pub info: RequestInfo,
    /// First transaction of the segment.
    pub start: TxId,
    /// Last transaction of the segment.
    pub end: TxId,
}

/// `purgeLogsOlderThan`: delete the segments that a checkpoint made obsolete.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct PurgeLogs {
    /// The requesting writer.
    pub info: RequestInfo,
    /// The oldest transaction that must be kept.
    pub min_to_keep: TxId,
}

/// `prepareRecovery`: report the state of a segment on this node. In Paxos terms, phase 1b.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct PrepareRecovery {
    /// The requesting writer.
    pub info: RequestInfo,
    /// First transaction of the segment.
    pub segment: TxId,
}

/// `acceptRecovery`: replace the segment with the chosen copy. In Paxos terms, phase 2a.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct AcceptRecovery {
    /// The requesting writer.
    pub info: RequestInfo,
    /// The state that the segment must have after the recovery.
    pub segment: SegmentState,
    /// The URL from which the chosen segment can be downloaded.
    pub url: String,
}

/// `format`: start an empty journal for a namespace.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Format {
    /// The namespace that the journal will belong to.
    pub namespace: StorageInfo,
    /// Whether to format even if the journal is not empty.
    pub force: bool,
}

/// The state that a node fetches from its peers to rejoin the quorum after losing its directory.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Rejoin {
    /// The namespace that the peers agree on.
    pub namespace: StorageInfo,
    /// The highest promised epoch reported by the peers. These peers form a majority even without
    /// this node.
    pub promised: Epoch,
    /// The highest committed transaction ID reported by a peer.
    pub committed_txid: Option<TxId>,
    /// The verified finalized segments in `edits.sync/`, oldest first.
    pub segments: Vec<SegmentFile>,
}

/// `canRollBack`: report whether `previous` matches the caller's rollback target.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct CanRollBack {
    /// The caller's current storage information.
    pub storage: StorageInfo,
    /// The caller's storage information before the upgrade.
    pub previous: StorageInfo,
    /// The layout version that the caller can read.
    pub target: LayoutVersion,
}
