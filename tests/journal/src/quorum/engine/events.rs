//! The inputs and outputs of the writer's state machine.

use bytes::Bytes;
use journalnode_log::types::TxId;

use super::{Answer, NodeFailure, NodeIndex, Operation, Outgoing, QuorumError};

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
