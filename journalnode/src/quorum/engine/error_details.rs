//! The details of those errors that only a writer meets.

use std::fmt;

use thiserror::Error;

use crate::types::{SegmentState, TxId};

/// The phase in the life of a writer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Phase {
    /// It has sent nothing yet.
    New,
    /// It searches for an epoch above every other.
    Negotiating,
    /// It completes the last segment of the previous writer.
    Recovering,
    /// It writes.
    Streaming,
    /// A newer writer took over. This is final.
    Fenced,
    /// A quorum was lost, so the content of the log is unknown until the next recovery.
    Failed,
}

impl fmt::Display for Phase {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::New => "not open",
            Self::Negotiating => "negotiating",
            Self::Recovering => "recovering",
            Self::Streaming => "streaming",
            Self::Fenced => "fenced",
            Self::Failed => "failed",
        })
    }
}

/// A contradiction that no correct quorum produces. Java's client throws `AssertionError`: to
/// continue would lose transactions.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Error)]
pub enum RecoveryContradiction {
    /// A finished segment never changes, so it has one end.
    #[error("segment {first} is finalized with different ends: {one} and {other}")]
    TwoEnds {
        /// Its first transaction.
        first: TxId,
        /// The lower end.
        one: TxId,
        /// The highest.
        other: TxId,
    },
    /// A committed transaction would be lost.
    #[error("segment {segment} would be chosen, but txid {committed} is committed")]
    CommittedBeyondEnd {
        /// The segment that would be chosen.
        segment: SegmentState,
        /// The highest transaction that a node knows to be committed.
        committed: TxId,
    },
    /// A node answered for another segment.
    #[error("requested segment {asked}, but a JournalNode returned segment {told}")]
    OtherSegment {
        /// First transaction of the segment to recover.
        asked: TxId,
        /// First transaction of the segment in the answer.
        told: TxId,
    },
}
