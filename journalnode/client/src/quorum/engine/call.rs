use bytes::Bytes;
use journalnode_log::engine::{PreparedRecovery, RequestInfo};
use journalnode_log::types::{Epoch, SegmentState, TxId};

use super::error::Operation;
use super::tally::NodeIndex;
use super::{NodeFailure, QuorumError};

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

impl Call {
    /// Whether the call carries a header with the writer's epoch, serial number and committed
    /// transaction ID.
    pub(super) fn has_request_info(&self) -> bool {
        !matches!(self, Self::JournalState | Self::NewEpoch(_))
    }

    /// Whether the call must not be sent to a node that missed part of the segment.
    pub(super) fn needs_sync(&self) -> bool {
        matches!(self, Self::Journal(_) | Self::Finalize { .. })
    }

    /// Returns the number of bytes that count toward the limit on queued edits.
    pub(super) fn edits_bytes(&self) -> usize {
        match self {
            Self::Journal(batch) => batch.records.len(),
            _ => 0,
        }
    }
}

/// An operation that the writer's owner requests. Only one operation runs at a time.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Order {
    /// Negotiate an epoch and recover the last segment.
    Open,
    /// Start the segment with this first transaction.
    StartSegment(TxId),
    /// Append transactions to the open segment.
    Write {
        /// The first transaction.
        first: TxId,
        /// The number of transactions.
        count: u32,
        /// The encoded operations, concatenated.
        records: Bytes,
    },
    /// Finalize the open segment.
    Finalize {
        /// The first transaction of the segment.
        first: TxId,
        /// The last transaction.
        last: TxId,
    },
    /// Purge the segments before this transaction. The writer does not wait for the responses.
    Purge(TxId),
}

/// An event that the writer handles.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Event {
    /// The owner requests an operation. The previous operation must have finished.
    Order(Order),
    /// A node responded to its call, or the call failed.
    Answered(NodeIndex, Result<Answer, NodeFailure>),
    /// A round has timed out.
    Expired(RoundId),
}

/// A command that the writer emits. Commands must be executed in order.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Command {
    /// Start the timeout for this round.
    Await(RoundId, Operation),
    /// Send a call to a node.
    Send(Outgoing),
    /// Report the result of the requested operation to the writer's owner.
    Finish(Result<(), QuorumError>),
}

/// Identifies a round, in which one request is sent to all nodes. Responses from an earlier round
/// no longer count.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct RoundId(pub u64);
