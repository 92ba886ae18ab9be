use std::path::PathBuf;

use thiserror::Error;

use crate::types::{Epoch, SegmentFile, SegmentState, TxId};

/// A request that the protocol refuses. Each variant maps to the exception class that Hadoop's
/// JournalNode throws in that case, and keeps the parts of the text that Hadoop's tools and tests
/// match on.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum Refusal {
    /// `JNStorage.isFormatted` is false.
    #[error("Journal {directory} not formatted", directory = directory.display())]
    NotFormatted {
        /// The journal's directory.
        directory: PathBuf,
    },
    /// A failed sync left the disk in an unknown state.
    #[error(
        "Journal is out of service because its disk failed ({reason}); check the disk, then \
         restart this JournalNode"
    )]
    OutOfService {
        /// The error reported by the disk.
        reason: String,
    },
    /// The caller is fenced, because a higher epoch has been promised.
    #[error("IPC's epoch {epoch} is less than the last promised epoch {promised}")]
    OldEpoch {
        /// The caller's epoch.
        epoch: Epoch,
        /// The epoch that this node promised.
        promised: Epoch,
    },
    /// The caller's epoch has been promised, but the caller has not started a segment on this node.
    #[error("IPC's epoch {epoch} is not the current writer epoch {writer}")]
    NotWriterEpoch {
        /// The caller's epoch.
        epoch: Epoch,
        /// The epoch that last started a segment.
        writer: Epoch,
    },
    /// A request was duplicated or arrived out of order.
    #[error("IPC serial {serial} was not higher than prior highest IPC serial {highest}")]
    StaleSerial {
        /// The request's serial number.
        serial: i64,
        /// The highest serial number seen in this epoch.
        highest: i64,
    },
    /// The request would move the committed transaction backwards.
    #[error("Client trying to move committed txid backward from {from} to {to}")]
    CommittedBackward {
        /// The last transaction that is known to be committed on this node.
        from: TxId,
        /// The committed transaction in the request.
        to: TxId,
    },
    /// `newEpoch` was called with an epoch that is not higher than the promised epoch.
    #[error("Proposed epoch {epoch} <= last promise {promised}")]
    ProposedEpoch {
        /// The proposed epoch.
        epoch: Epoch,
        /// The epoch that this node promised.
        promised: Epoch,
    },
    /// The caller belongs to another namespace.
    #[error(
        "Incompatible namespaceID for journal {directory}: NameNode has nsId {theirs} but storage has nsId {ours}",
        directory = directory.display()
    )]
    NamespaceId {
        /// The journal's directory.
        directory: PathBuf,
        /// The caller's namespace.
        theirs: i32,
        /// This journal's namespace.
        ours: i32,
    },
    /// The caller belongs to another cluster.
    #[error(
        "Incompatible clusterID for journal {directory}: NameNode has clusterId '{theirs}' but storage has clusterId '{ours}'",
        directory = directory.display()
    )]
    ClusterId {
        /// The journal's directory.
        directory: PathBuf,
        /// The caller's cluster.
        theirs: String,
        /// This journal's cluster.
        ours: String,
    },
    /// `journal` was called before `startLogSegment`, or after a restart of this node.
    #[error("Can't write, no segment open")]
    NoSegmentOpen,
    /// `journal` was called for a segment that was closed after a disk failure.
    #[error(
        "Can't write, segment {segment} was closed after a disk failure ({reason}); \
         writing can continue with the next segment"
    )]
    SegmentFailed {
        /// The segment that the caller is writing to.
        segment: TxId,
        /// The error reported by the disk.
        reason: String,
    },
    /// `journal` was called for a segment other than the open segment.
    #[error(
        "Writer out of sync: it thinks it is writing segment {theirs} but current segment is {ours}"
    )]
    OtherSegment {
        /// The segment that the caller is writing to.
        theirs: TxId,
        /// The open segment.
        ours: TxId,
    },
    /// The batch in a `journal` call would leave a gap in the log or overlap earlier edits.
    #[error("Can't write txid {first} expecting nextTxId={expected}")]
    TxIdGap {
        /// First transaction of the batch.
        first: TxId,
        /// The transaction that must come next.
        expected: TxId,
    },
    /// The batch in a `journal` call has more transactions than a Java `int` can count.
    #[error("invalid number of transactions: {0}")]
    BadTransactionCount(u32),
    /// `startLogSegment` was called with a transaction ID that cannot appear in a file name. In
    /// this case, Hadoop's JournalNode creates a file that it cannot find again.
    #[error("a segment cannot start at txid {0}")]
    BadFirstTxId(TxId),
    /// `startLogSegment` would overwrite a finalized segment.
    #[error("Already have a finalized segment {segment} beginning at {first}")]
    AlreadyFinalized {
        /// The existing segment file.
        segment: SegmentFile,
        /// The first transaction of both the existing and the requested segment.
        first: TxId,
    },
    /// `startLogSegment` would overwrite an in-progress segment that holds more than its first
    /// transaction. As in Hadoop, the request is also refused if the existing segment is empty.
    #[error("The log file {0} seems to contain valid transactions")]
    HoldsTransactions(SegmentFile),
    /// Two files start with the same transaction.
    #[error("More than one log segment found starting at txid {0}")]
    MoreThanOneSegment(TxId),
    /// `finalizeLogSegment` was called for the open segment, but the requested end differs from the
    /// last transaction written.
    #[error(
        "Trying to finalize in-progress log segment {first} to end at txid {end} but only written up to txid {written}"
    )]
    WrittenShort {
        /// First transaction of the segment.
        first: TxId,
        /// The last transaction according to the caller.
        end: TxId,
        /// The last transaction written.
        written: TxId,
    },
    /// `finalizeLogSegment` was called for a closed segment, but the requested end differs from the
    /// last transaction in the file.
    #[error(
        "Trying to finalize in-progress log segment {first} to end at txid {end} but log {segment} \
         on disk only contains up to txid {on_disk}",
        on_disk = TxId::to_java(*on_disk)
    )]
    DiskShort {
        /// First transaction of the segment.
        first: TxId,
        /// The last transaction according to the caller.
        end: TxId,
        /// The file.
        segment: SegmentFile,
        /// The last transaction in the file.
        on_disk: Option<TxId>,
    },
    /// `finalizeLogSegment` was called after a recovery that this node missed. The local copy may
    /// differ from the recovered segment.
    #[error(
        "Can't finalize segment {first}: this node missed the recovery in epoch {epoch}, and its \
         copy of the segment is from epoch {ours}"
    )]
    NotRecoveredHere {
        /// First transaction of the segment.
        first: TxId,
        /// The caller's epoch.
        epoch: Epoch,
        /// The highest epoch in which the local copy may have been written or accepted.
        ours: Epoch,
    },
    /// `finalizeLogSegment` was called for a segment that this node does not have.
    #[error("No log file to finalize at transaction ID {0}")]
    NothingToFinalize(TxId),
    /// `finalizeLogSegment` was called for a segment that is already finalized with a different
    /// end.
    #[error("Trying to re-finalize already finalized log {segment} with different endTxId {end}")]
    OtherEnd {
        /// The existing segment file.
        segment: SegmentFile,
        /// The last transaction according to the caller.
        end: TxId,
    },
    /// `finalizeLogSegment` would create a segment that overlaps another finalized segment.
    /// Hadoop's JournalNode allows this.
    #[error("Can't finalize {segment} to end at txid {end}: it would overlap {other}")]
    OverlapsFinalized {
        /// The file to finalize.
        segment: SegmentFile,
        /// The last transaction according to the caller.
        end: TxId,
        /// The finalized segment.
        other: SegmentFile,
    },
    /// A peer's segment is not known to be committed, so the peer's copy may be wrong.
    #[error(
        "Can't install segment [{first},{last}] from a peer: the last txid known to be committed \
         is {committed}"
    )]
    SyncedNotCommitted {
        /// First transaction of the segment.
        first: TxId,
        /// Last transaction of the segment.
        last: TxId,
        /// The last committed transaction ID, or -12345 (as in Hadoop) if it is unknown.
        committed: i64,
    },
    /// A peer's segment overlaps a segment that this node already has or is writing.
    #[error(
        "Can't install segment [{first},{last}] from a peer: it overlaps the local segment {ours}"
    )]
    SyncedIsHere {
        /// First transaction of the segment.
        first: TxId,
        /// Last transaction of the segment.
        last: TxId,
        /// The local segment.
        ours: SegmentFile,
    },
    /// An attempt to replace a segment that is not known to be damaged.
    #[error("Can't replace {0}: the segment is not marked as damaged")]
    NotDamaged(SegmentFile),
    /// The segment is damaged. The daemon never returns this refusal, because it serves a damaged
    /// segment until the segment is replaced.
    #[error(
        "{segment} is damaged on this JournalNode ({what}) and has not been repaired yet; read the \
         segment from another JournalNode"
    )]
    SegmentDamaged {
        /// The file.
        segment: SegmentFile,
        /// A description of the damage.
        what: String,
    },
    /// The journal would be created in Hadoop's default directory, which the site has not chosen.
    #[error(
        "Cannot create a journal in {directory}, because a reboot or a cleaner of temporary files \
         would delete its edits; set dfs.journalnode.edits.dir to a persistent directory, and \
         restart this JournalNode",
        directory = directory.display()
    )]
    TemporaryDirectory {
        /// The edits directory.
        directory: PathBuf,
    },
    /// The journal was formatted while this node was preparing to rejoin the quorum.
    #[error(
        "Journal {directory} is already formatted and does not need to rejoin",
        directory = directory.display()
    )]
    AlreadyFormatted {
        /// The journal's directory.
        directory: PathBuf,
    },
    /// `acceptRecovery` was called with an invalid transaction range.
    #[error("bad recovery state for segment {start}: {segment}", start = segment.start)]
    BadRecoveryState {
        /// The segment state that the caller proposes.
        segment: SegmentState,
    },
    /// `acceptRecovery` was called after a newer recovery had been accepted. The epoch checks
    /// should prevent this.
    #[error("Bad paxos transition, out-of-order epochs. Old: {old} New: {new}")]
    OutOfOrderEpochs {
        /// Epoch of the previously accepted recovery.
        old: Epoch,
        /// Epoch of the requested recovery.
        new: Epoch,
    },
    /// `acceptRecovery` would lose a transaction that a quorum has acknowledged.
    #[error(
        "Cannot replace segment {ours} with new segment {theirs}: would discard already-committed txn {committed}"
    )]
    WouldDiscardCommitted {
        /// The segment on this node.
        ours: SegmentState,
        /// The segment state that the caller proposes.
        theirs: SegmentState,
        /// The committed transaction.
        committed: TxId,
    },
    /// `acceptRecovery` would change a finalized segment.
    #[error(
        "Should never be asked to synchronize a different log on top of an already-finalized segment"
    )]
    OverFinalized,
    /// `getEditLogManifest` found segments whose transaction ranges overlap.
    #[error("Invalid log manifest (log {next} overlaps {previous})")]
    ManifestOverlap {
        /// The earlier of the two overlapping manifest entries.
        previous: String,
        /// The later manifest entry, which starts before the earlier entry ends.
        next: String,
    },
    /// `getJournaledEdits` was called, but the edits cache is disabled.
    #[error(
        "The journal edits cache is not enabled, but it is required to fetch edits over RPC. Set \
         dfs.ha.tail-edits.in-progress to true on the JournalNode"
    )]
    CacheDisabled,
    /// `getJournaledEdits` requested a transaction beyond the end of the log.
    #[error(
        "Highest txn ID available in the journal is {highest}, but requested txns starting at {since}."
    )]
    NewerTxnId {
        /// The last transaction in the journal.
        highest: TxId,
        /// The first transaction that the caller requested.
        since: TxId,
    },
    /// `getJournaledEdits` requested edits that are not in the cache.
    #[error("{text}")]
    CacheMiss {
        /// The error message. It is one of Hadoop's three cache miss messages, except in cases that
        /// only this implementation reports.
        text: String,
        /// The number of transactions between the requested transaction and the oldest available
        /// transaction. It is 0 if the cache is empty or the request is not for older edits.
        missed_by_txns: u64,
    },
    /// `getJournaledEdits` requested zero transactions. Such a request crashes Hadoop's handler.
    #[error("maxTxns must be at least 1, got {0}")]
    BadMaxTxns(u32),
    /// `discardSegments` would split a segment. Hadoop's exception for this case has no message.
    #[error("java.lang.IllegalStateException")]
    DiscardInsideSegment,
    /// `format` was called by an unformatted NameNode, or a rejoin specified namespace ID 0.
    #[error("can't format with uninitialized namespace info: namespaceID is 0")]
    UninitializedNamespace,
    /// `canRollBack` was called for a different namespace or cluster, or `format` was called on a
    /// formatted journal without `force`.
    #[error("Directory {directory} is in an inconsistent state: {reason}", directory = directory.display())]
    Inconsistent {
        /// The journal's directory.
        directory: PathBuf,
        /// The reason, as text.
        reason: String,
    },
    /// `VERSION` does not exist.
    #[error("{}/current/VERSION (No such file or directory)", directory.display())]
    NoVersionFile {
        /// The journal's directory.
        directory: PathBuf,
    },
    /// The target layout version of `canRollBack` differs from the layout version in `previous`.
    #[error(
        "Cannot rollback to storage version {previous} using this version of the NameNode, which uses storage version {target}. \
         Please use the previous version of HDFS to perform the rollback."
    )]
    RollbackVersion {
        /// Layout version in `previous`.
        previous: i32,
        /// Layout version that the caller can read.
        target: i32,
    },
}

/// The exceptions with which Hadoop's JournalNode refuses a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Exception {
    NotFormatted,
    OutOfSync,
    Io,
    IllegalArgument,
    IllegalState,
    Assertion,
    FileNotFound,
    NewerTxnId,
    CacheMiss,
    InconsistentFsState,
}

impl Refusal {
    /// Returns the class that Hadoop's JournalNode throws in this case.
    pub fn java_class(&self) -> &'static str {
        match self.exception() {
            Exception::NotFormatted => {
                "org.apache.hadoop.hdfs.qjournal.protocol.JournalNotFormattedException"
            }
            Exception::OutOfSync => {
                "org.apache.hadoop.hdfs.qjournal.protocol.JournalOutOfSyncException"
            }
            Exception::Io => "java.io.IOException",
            Exception::IllegalArgument => "java.lang.IllegalArgumentException",
            Exception::IllegalState => "java.lang.IllegalStateException",
            Exception::Assertion => "java.lang.AssertionError",
            Exception::FileNotFound => "java.io.FileNotFoundException",
            Exception::NewerTxnId => "org.apache.hadoop.hdfs.qjournal.server.NewerTxnIdException",
            Exception::CacheMiss => {
                "org.apache.hadoop.hdfs.qjournal.server.JournaledEditsCache$CacheMissException"
            }
            Exception::InconsistentFsState => {
                "org.apache.hadoop.hdfs.server.common.InconsistentFSStateException"
            }
        }
    }

    /// Whether the request does not continue this node's log. The writer then excludes this node
    /// until it starts the next segment.
    pub fn is_out_of_sync(&self) -> bool {
        self.exception() == Exception::OutOfSync || matches!(self, Self::NotWriterEpoch { .. })
    }

    fn exception(&self) -> Exception {
        use Refusal::*;
        match self {
            NotFormatted { .. } => Exception::NotFormatted,
            StaleSerial { .. }
            | NoSegmentOpen
            | SegmentFailed { .. }
            | OtherSegment { .. }
            | TxIdGap { .. }
            | WrittenShort { .. }
            | DiskShort { .. }
            | NotRecoveredHere { .. }
            | NothingToFinalize(_) => Exception::OutOfSync,
            OldEpoch { .. }
            | NotWriterEpoch { .. }
            | ProposedEpoch { .. }
            | NamespaceId { .. }
            | ClusterId { .. }
            | OutOfService { .. }
            | SegmentDamaged { .. }
            | TemporaryDirectory { .. }
            | CacheDisabled
            | RollbackVersion { .. } => Exception::Io,
            CommittedBackward { .. }
            | BadTransactionCount(_)
            | BadFirstTxId(_)
            | OtherEnd { .. }
            | BadRecoveryState { .. }
            | BadMaxTxns(_) => Exception::IllegalArgument,
            AlreadyFinalized { .. }
            | HoldsTransactions(_)
            | MoreThanOneSegment(_)
            | OverlapsFinalized { .. }
            | SyncedNotCommitted { .. }
            | SyncedIsHere { .. }
            | AlreadyFormatted { .. }
            | NotDamaged(_)
            | ManifestOverlap { .. }
            | DiscardInsideSegment
            | UninitializedNamespace => Exception::IllegalState,
            OutOfOrderEpochs { .. } | WouldDiscardCommitted { .. } | OverFinalized => {
                Exception::Assertion
            }
            NoVersionFile { .. } => Exception::FileNotFound,
            NewerTxnId { .. } => Exception::NewerTxnId,
            CacheMiss { .. } => Exception::CacheMiss,
            Inconsistent { .. } => Exception::InconsistentFsState,
        }
    }
}

#[cfg(test)]
mod tests;
