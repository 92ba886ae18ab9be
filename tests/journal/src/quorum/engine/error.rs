use std::fmt;

use journalnode_log::types::{Epoch, TxId};
use thiserror::Error;

use super::tally::Vote;
use super::{Phase, RecoveryContradiction, Tally};

/// A node and its response to a request.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct NodeVote {
    /// `host:port`.
    pub node: String,
    /// The node's response.
    pub vote: Vote,
}

/// A request that succeeded on too few nodes (`QuorumException`).
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct QuorumLost {
    /// The operation.
    pub operation: Operation,
    /// The number of nodes that had to succeed.
    pub needed: usize,
    /// Whether the request timed out while a quorum was still possible.
    pub expired: bool,
    /// The response of each node.
    pub votes: Vec<NodeVote>,
}

/// The reason why a quorum operation failed.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Error)]
pub enum QuorumError {
    /// Too few nodes succeeded. The operation may have taken effect on some nodes, so its outcome
    /// is unknown until the next recovery.
    #[error("{0}")]
    NoQuorum(QuorumLost),
    /// Too few nodes succeeded, and at least one node has promised a higher epoch to a newer
    /// writer.
    #[error("fenced by a newer writer: {0}")]
    Fenced(QuorumLost),
    /// The nodes' responses about the segment to recover contradict each other.
    #[error("cannot recover the segment: {0}")]
    Recovery(#[from] RecoveryContradiction),
    /// A node has promised the highest possible epoch.
    #[error("cannot start a new epoch, because {0} is the highest possible epoch")]
    EpochsExhausted(Epoch),
    /// The operation is not allowed in the writer's current phase.
    #[error("{operation} is not possible: the writer is {phase}")]
    Phase {
        /// The operation.
        operation: Operation,
        /// The phase of the writer.
        phase: Phase,
    },
    /// The operation does not start at the next expected transaction. Transaction IDs must have no
    /// gaps.
    #[error("{operation} is not possible: the next transaction is {next}")]
    OutOfOrder {
        /// The operation.
        operation: Operation,
        /// The expected next transaction ID.
        next: TxId,
    },
    /// The records do not contain the transactions that the caller specified.
    #[error("{operation} is not possible: the records do not match this transaction range")]
    BadRecords {
        /// The operation.
        operation: Operation,
    },
    /// The writer's driver task has stopped.
    #[error("the writer has shut down")]
    Gone,
}

impl QuorumLost {
    /// Creates the error for a request that did not succeed on enough nodes.
    pub fn of<T>(operation: Operation, tally: &Tally<T>, names: &[String]) -> Self {
        let votes = names.iter().cloned().zip(tally.votes());
        Self {
            operation,
            needed: tally.needed(),
            expired: tally.is_expired(),
            votes: votes.map(|(node, vote)| NodeVote { node, vote }).collect(),
        }
    }

    fn is_fenced(&self) -> bool {
        let fenced = |vote: &NodeVote| matches!(&vote.vote, Vote::Failed(why) if why.is_fenced());
        self.votes.iter().any(fenced)
    }
}

impl From<QuorumLost> for QuorumError {
    fn from(lost: QuorumLost) -> Self {
        if lost.is_fenced() { Self::Fenced(lost) } else { Self::NoQuorum(lost) }
    }
}

impl fmt::Display for QuorumLost {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { operation, needed, expired, votes } = self;
        let why = if *expired { "timed out before" } else { "failed before" };
        write!(f, "{operation} {why} {needed} of {} nodes succeeded", votes.len())?;
        votes.iter().try_for_each(|vote| write!(f, "; {vote}"))
    }
}

impl fmt::Display for NodeVote {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { node, vote } = self;
        match vote {
            Vote::Succeeded => write!(f, "{node}: succeeded"),
            Vote::Failed(why) => write!(f, "{node}: {why}"),
            Vote::Silent => write!(f, "{node}: no response yet"),
        }
    }
}

/// A quorum operation. Its `Display` text names the operation in errors and logs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, derive_more::Display)]
pub enum Operation {
    /// `getJournalState`.
    #[display("getJournalState()")]
    JournalState,
    /// `newEpoch`.
    #[display("newEpoch({_0})")]
    NewEpoch(Epoch),
    /// `prepareRecovery` for the segment that starts at this transaction.
    #[display("prepareRecovery({_0})")]
    PrepareRecovery(TxId),
    /// `acceptRecovery`.
    #[display("acceptRecovery({first}-{last})")]
    AcceptRecovery {
        /// First transaction of the segment.
        first: TxId,
        /// The last transaction.
        last: TxId,
    },
    /// `startLogSegment`.
    #[display("startLogSegment({_0})")]
    StartSegment(TxId),
    /// `journal`.
    #[display("journal({first}-{last})")]
    Write {
        /// First transaction of the batch.
        first: TxId,
        /// The last transaction.
        last: TxId,
    },
    /// `finalizeLogSegment`.
    #[display("finalizeLogSegment({first}-{last})")]
    Finalize {
        /// First transaction of the segment.
        first: TxId,
        /// The last transaction.
        last: TxId,
    },
    /// `purgeLogs`.
    #[display("purgeLogs({_0})")]
    Purge(TxId),
    /// `format`.
    #[display("format()")]
    Format,
    /// `isFormatted`.
    #[display("isFormatted()")]
    IsFormatted,
    /// `getEditLogManifest`.
    #[display("getEditLogManifest({_0})")]
    Manifest(TxId),
    /// `getJournaledEdits`.
    #[display("getJournaledEdits({_0})")]
    JournaledEdits(TxId),
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::quorum::engine::{NodeFailure, NodeIndex};

    #[test]
    fn error_names_every_node_and_its_reason() {
        let names = ["a:1", "b:2", "c:3"].map(str::to_owned);
        let mut tally = Tally::majority_of(3);
        tally.note(NodeIndex(2), Ok(()));
        tally.note(NodeIndex(0), Err(NodeFailure::OutOfSync));
        tally.expire();
        let lost =
            QuorumLost::of(Operation::Write { first: TxId(4), last: TxId(6) }, &tally, &names);
        assert_eq!(
            QuorumError::from(lost).to_string(),
            "journal(4-6) timed out before 2 of 3 nodes succeeded; a:1: out of sync: the writer \
             has excluded this node until the next segment starts; b:2: no response yet; c:3: \
             succeeded"
        );
    }
}
