//! The events in the history of a journal.

use std::time::SystemTime;

use hadoop_process::plural::counted;
use journalnode_log::types::{Epoch, JournalId, TxId};

/// An event in the history of a journal.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HistoryEvent {
    /// The sequence number in the journal's history. It is 0 until the index assigns the number.
    pub seq: u64,
    /// The time of the event.
    pub at: SystemTime,
    /// The journal that the event belongs to.
    pub journal: JournalId,
    /// The kind of the event.
    pub what: HistoryKind,
    /// The caller's address and port, if a request caused the event.
    pub peer: Option<String>,
}

/// The kind of an event, with its details. The `Display` text is meant for operators.
#[derive(Clone, Debug, PartialEq, Eq, derive_more::Display)]
pub enum HistoryKind {
    /// The journal was formatted.
    #[display("formatted for cluster {cluster_id}")]
    Formatted {
        /// The cluster ID.
        cluster_id: String,
    },
    /// The journal promised to reject requests with a lower epoch.
    #[display("promised epoch {epoch}")]
    Promised {
        /// The promised epoch.
        epoch: Epoch,
    },
    /// A new writer started its first segment.
    #[display("writer epoch {epoch}")]
    WriterEpoch {
        /// The writer's epoch.
        epoch: Epoch,
    },
    /// A segment was started.
    #[display("segment {first} started")]
    SegmentStarted {
        /// The first transaction of the segment.
        first: TxId,
    },
    /// A segment was left in progress.
    #[display("segment {first} left in progress")]
    SegmentLeft {
        /// The first transaction of the segment.
        first: TxId,
    },
    /// A segment was finalized.
    #[display("segment {first}-{last} finalized")]
    SegmentFinalized {
        /// The first transaction of the segment.
        first: TxId,
        /// The last transaction of the segment.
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
        /// The first transaction of the segment.
        first: TxId,
        /// The last transaction of the segment.
        last: TxId,
    },
    /// A finalized segment was found damaged.
    #[display("segment {first}-{last} damaged: {what}")]
    SegmentDamaged {
        /// The first transaction of the segment.
        first: TxId,
        /// The last transaction of the segment.
        last: TxId,
        /// A description of the damage.
        what: String,
    },
    /// A damaged segment was replaced.
    #[display("segment {first}-{last} replaced by the copy from {from}")]
    SegmentReplaced {
        /// The first transaction of the segment.
        first: TxId,
        /// The last transaction of the segment.
        last: TxId,
        /// The peer that supplied the intact copy.
        from: String,
    },
    /// This node rejoined the quorum after losing its directory.
    #[display("rejoined in epoch {epoch} with {}", counted(segments, "segment"))]
    Rejoined {
        /// The promised epoch.
        epoch: Epoch,
        /// The number of segments that the node rejoined with.
        segments: u64,
    },
    /// Old edits were purged.
    #[display("purged edits before txid {min_to_keep}")]
    Purged {
        /// The oldest transaction that had to be kept.
        min_to_keep: TxId,
    },
    /// Segments were discarded.
    #[display("discarded edits from txid {from} onward")]
    Discarded {
        /// The first discarded transaction.
        from: TxId,
    },
    /// An upgrade step was performed.
    #[display("upgrade: {step}")]
    Upgrade {
        /// The name of the upgrade step.
        step: String,
    },
    /// The writer has excluded this node.
    #[display("excluded")]
    OutOfStep,
    /// The node is in sync with a writer again.
    #[display("back in sync")]
    InStep,
    /// The index was built from the edits files. Any earlier events were reconstructed from file
    /// timestamps.
    #[display("index built from {}", counted(segments, "segment"))]
    IndexRebuilt {
        /// The number of finalized segments that the index was built from.
        segments: u64,
    },
}
