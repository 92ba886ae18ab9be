//! The details of errors that only a writer can encounter.

use std::fmt;

use journalnode_log::types::{SegmentState, TxId};
use thiserror::Error;

/// The phase of a writer's life cycle.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Phase {
    /// The writer has sent nothing yet.
    New,
    /// The writer is negotiating an epoch higher than all earlier epochs.
    Negotiating,
    /// The writer is recovering the last segment of the previous writer.
    Recovering,
    /// The writer is writing edits.
    Streaming,
    /// A newer writer has taken over. The writer never leaves this phase.
    Fenced,
    /// A quorum was lost or the recovery failed, so the content of the log is unknown until the
    /// next recovery.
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

/// An inconsistency between recovery responses that correct nodes never produce. Continuing would
/// lose transactions, so Hadoop's client throws `AssertionError`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Error)]
pub enum RecoveryContradiction {
    /// Nodes report different last transactions for a finalized segment, although finalized
    /// segments are immutable.
    #[error(
        "segment {first} was finalized with different end txids on different nodes: {one} and \
         {other}"
    )]
    TwoEnds {
        /// The first transaction of the segment.
        first: TxId,
        /// The lowest of the conflicting end transactions.
        one: TxId,
        /// The highest of the conflicting end transactions.
        other: TxId,
    },
    /// A committed transaction would be lost.
    #[error(
        "recovery would choose segment {segment}, which does not include committed txid {committed}"
    )]
    CommittedBeyondEnd {
        /// The segment that would be chosen.
        segment: SegmentState,
        /// The highest transaction that any node reports as committed.
        committed: TxId,
    },
    /// A node responded with a different segment than the one requested.
    #[error("requested segment {asked}, but a JournalNode returned segment {told}")]
    OtherSegment {
        /// First transaction of the segment to recover.
        asked: TxId,
        /// First transaction of the segment in the response.
        told: TxId,
    },
}
