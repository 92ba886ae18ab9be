//! The events in the history of a journal.

use std::time::SystemTime;

use crate::types::{Epoch, JournalId, TxId};

/// An event in the history of a journal.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HistoryEvent {
    /// Its number in the history of its journal, given by the index; 0 before.
    pub seq: u64,
    /// The time of the event.
    pub at: SystemTime,
    /// Its journal.
    pub journal: JournalId,
    /// Its kind.
    pub what: HistoryKind,
    /// Address and port of the caller, if a request caused it.
    pub peer: Option<String>,
}

/// The kind of an event, with its details. Its text is for operators.
#[derive(Clone, Debug, PartialEq, Eq, derive_more::Display)]
pub enum HistoryKind {
    /// It was formatted.
    #[display("formatted for cluster {cluster_id}")]
    Formatted {
        /// The id of the cluster.
        cluster_id: String,
    },
    /// It promised to serve no lower epoch.
    #[display("promised epoch {epoch}")]
    Promised {
        /// The epoch.
        epoch: Epoch,
    },
    /// A writer of this epoch started its first segment.
    #[display("writer epoch {epoch}")]
    WriterEpoch {
        /// The epoch.
        epoch: Epoch,
    },
    /// A segment was started.
    #[display("segment {first} started")]
    SegmentStarted {
        /// Its first transaction.
        first: TxId,
    },
    /// A segment was left in progress.
    #[display("segment {first} left in progress")]
    SegmentLeft {
        /// Its first transaction.
        first: TxId,
    },
    /// A segment was finalized.
    #[display("segment {first}-{last} finalized")]
    SegmentFinalized {
        /// Its first transaction.
        first: TxId,
        /// Its last transaction.
        last: TxId,
    },
    /// A recovery was accepted.
    #[display("recovery of segment {first} to txid {last} accepted in epoch {epoch}")]
    RecoveryAccepted {
        /// The epoch of the recovery.
        epoch: Epoch,
        /// First transaction of the segment.
        first: TxId,
        /// Last transaction of the segment after the recovery.
        last: TxId,
    },
    /// A missing segment was fetched from a peer.
    #[display("segment {first}-{last} fetched from a peer")]
    SegmentFetched {
        /// Its first transaction.
        first: TxId,
        /// Its last transaction.
        last: TxId,
    },
    /// A finalized segment was found damaged.
    #[display("segment {first}-{last} damaged: {what}")]
    SegmentDamaged {
        /// Its first transaction.
        first: TxId,
        /// Its last transaction.
        last: TxId,
        /// A description of the damage.
        what: String,
    },
    /// A damaged segment was replaced.
    #[display("segment {first}-{last} replaced by the copy from {from}")]
    SegmentReplaced {
        /// Its first transaction.
        first: TxId,
        /// Its last transaction.
        last: TxId,
        /// The peer that had the good copy.
        from: String,
    },
    /// A wiped node came back.
    #[display("rejoined in epoch {epoch} with {segments} segments")]
    Rejoined {
        /// The promised epoch.
        epoch: Epoch,
        /// The number of its segments.
        segments: u64,
    },
    /// Old edits were purged.
    #[display("purged before txid {min_to_keep}")]
    Purged {
        /// The oldest transaction that had to stay.
        min_to_keep: TxId,
    },
    /// Segments were thrown away.
    #[display("discarded from txid {from} on")]
    Discarded {
        /// The first transaction that was thrown away.
        from: TxId,
    },
    /// A step of an upgrade was taken.
    #[display("upgrade: {step}")]
    Upgrade {
        /// The step.
        step: String,
    },
    /// A writer continues without this node.
    #[display("out of step")]
    OutOfStep,
    /// A writer writes to this node again.
    #[display("in step again")]
    InStep,
    /// The index was built from the files; earlier events were derived from their times.
    #[display("index built from {segments} segments")]
    IndexRebuilt {
        /// The number of finished segments that it was built from.
        segments: u64,
    },
}

/// The part of a history to return.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct HistoryQuery {
    /// The events behind the one with this number, oldest first; `None` for the newest ones.
    pub after: Option<u64>,
    /// The maximum number of events.
    pub limit: usize,
}
