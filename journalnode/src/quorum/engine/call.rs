use bytes::Bytes;

use super::error::Operation;
use super::tally::NodeIndex;
use super::{NodeFailure, QuorumError};
use crate::engine::{PreparedRecovery, RequestInfo};
use crate::types::{Epoch, SegmentState, TxId};

/// One request of the write path to one node.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Call {
    /// `getJournalState`.
    JournalState,
    /// `newEpoch`.
    NewEpoch(Epoch),
    /// `prepareRecovery` of the segment that starts here.
    PrepareRecovery(TxId),
    /// `acceptRecovery`.
    AcceptRecovery {
        /// The segment as it must become.
        segment: SegmentState,
        /// The source to fetch it from: `http://host:port` of a node that has it.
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
        /// Its last.
        last: TxId,
    },
    /// `purgeLogs` of the segments before this transaction.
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
    /// The operations, back to back.
    pub records: Bytes,
}

/// The answer of a node to a call that succeeded.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Answer {
    /// The answer to `getJournalState`.
    JournalState {
        /// The epoch that the node has promised.
        promised: Epoch,
        /// The address at which it serves segments: `http://host:port`.
        http: String,
    },
    /// The answer to `newEpoch`: the newest segment that has a transaction.
    NewEpoch(Option<TxId>),
    /// The answer to `prepareRecovery`.
    Prepared(PreparedRecovery),
    /// The answer to everything else.
    Done,
}

/// A call to be made now.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Outgoing {
    /// The node to call.
    pub node: NodeIndex,
    /// The request.
    pub call: Call,
    /// The writer's identity; `None` for calls without it.
    pub info: Option<RequestInfo>,
}

impl Call {
    /// Whether the call identifies the writer: epoch, serial number, committed transaction.
    pub(super) fn has_request_info(&self) -> bool {
        !matches!(self, Self::JournalState | Self::NewEpoch(_))
    }

    /// Whether a node that missed something of the segment must not get it.
    pub(super) fn needs_sync(&self) -> bool {
        matches!(self, Self::Journal(_) | Self::Finalize { .. })
    }

    /// Returns its share of the limit of queued edits, in bytes.
    pub(super) fn edits_bytes(&self) -> usize {
        match self {
            Self::Journal(batch) => batch.records.len(),
            _ => 0,
        }
    }
}

/// An order of a writer's owner. One at a time.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Order {
    /// Negotiate and recover.
    Open,
    /// Start the segment with this first transaction.
    StartSegment(TxId),
    /// Append transactions to the open segment.
    Write {
        /// The first of them.
        first: TxId,
        /// The number of transactions.
        count: u32,
        /// The operations, back to back.
        records: Bytes,
    },
    /// Finish the open segment.
    Finalize {
        /// Its first transaction.
        first: TxId,
        /// Its last.
        last: TxId,
    },
    /// Purge the segments before this transaction. Not waited for.
    Purge(TxId),
}

/// An event that the writer handles.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Event {
    /// An order of the owner. Not before the last one is finished.
    Order(Order),
    /// A node answered the call it was sent.
    Answered(NodeIndex, Result<Answer, NodeFailure>),
    /// The time for a question is over.
    Expired(RoundId),
}

/// A command of the writer, to be carried out in the order given.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Command {
    /// Give the nodes time for this question from now on.
    Await(RoundId, Operation),
    /// Make a call.
    Send(Outgoing),
    /// Report the result of an order to the owner.
    Finish(Result<(), QuorumError>),
}

/// One question to all nodes. Answers to an earlier one no longer count.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct RoundId(pub u64);
