use bytes::Bytes;
use journalnode_log::engine::{PreparedRecovery, RequestInfo};
use journalnode_log::types::{Epoch, SegmentState, TxId};

/// A write-path request to one node.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Call {
    /// `getJournalState`.
    JournalState,
    /// `newEpoch`.
    NewEpoch(Epoch),
    /// `prepareRecovery` for the segment that starts at this transaction.
    PrepareRecovery(TxId),
    /// `acceptRecovery`.
    AcceptRecovery {
        /// The state that the segment must have after the recovery.
        segment: SegmentState,
        /// The `http://host:port` of a node from which the segment can be fetched.
        source: String,
    },
    /// `startLogSegment`.
    StartSegment(TxId),
    /// `journal`.
    Journal(Batch),
    /// `heartbeat`.
    Heartbeat,
    /// `finalizeLogSegment`.
    Finalize {
        /// First transaction of the segment.
        first: TxId,
        /// The last transaction.
        last: TxId,
    },
    /// `purgeLogs`, which deletes the segments before this transaction.
    Purge(TxId),
}

/// Consecutive transactions of one segment.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Batch {
    /// First transaction of the segment.
    pub segment: TxId,
    /// First transaction of the batch.
    pub first: TxId,
    /// The number of transactions.
    pub count: u32,
    /// The encoded operations, concatenated.
    pub records: Bytes,
}

/// A node's response to a successful call.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Answer {
    /// The response to `getJournalState`.
    JournalState {
        /// The epoch that the node has promised.
        promised: Epoch,
        /// The address at which the node serves segments: `http://host:port`.
        http: String,
    },
    /// The response to `newEpoch`: the first transaction ID of the newest non-empty segment.
    NewEpoch(Option<TxId>),
    /// The response to `prepareRecovery`.
    Prepared(PreparedRecovery),
    /// The response to a call that returns no data.
    Done,
}

/// A call that is ready to be sent.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Outgoing {
    /// The node to call.
    pub node: NodeIndex,
    /// The request.
    pub call: Call,
    /// The request header that identifies the writer; `None` for calls that are sent without it.
    pub info: Option<RequestInfo>,
}

/// The index of a node in the quorum, counted from 0 in the configured order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct NodeIndex(pub usize);
