use std::collections::BTreeSet;
use std::time::Duration;

use bytes::Bytes;
use thiserror::Error;

use super::{Refusal, Rejoin};
use crate::types::{Epoch, LayoutVersion, PaxosRecord, SegmentFile, StorageInfo, TxId};

/// One change to a journal. The engine chooses the change, the storage layer makes it durable, and
/// only then is it applied to the in-memory state.
///
/// The effects of one request run in order. If an effect fails, the earlier effects remain, the
/// later effects are skipped, and the caller receives an error instead of the response.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Effect {
    /// Records the serial number of the writer's latest request, in memory only.
    NoteIpcSerial(i64),
    /// Updates the last transaction visible to readers after a recovery, in memory only.
    NoteHighestWritten(TxId),
    /// Marks a finalized segment as damaged, in memory only.
    NoteDamaged {
        /// The segment.
        file: SegmentFile,
        /// The damage that was found.
        damage: SegmentDamage,
    },
    /// Clears the damage mark of a segment that turned out to be intact, in memory only.
    NoteSound(SegmentFile),
    /// Replaces `last-promised-epoch`. A higher epoch resets the serial number.
    PromiseEpoch(Epoch),
    /// Replaces `last-writer-epoch`.
    SetWriterEpoch(Epoch),
    /// Overwrites `committed-txid` without a sync, because the value is only a lower bound.
    SetCommittedTxId(TxId),
    /// Creates or truncates `edits_inprogress_<first>`, writes its header, preallocates space, and
    /// syncs the file.
    OpenSegment {
        /// The transaction that the segment will start with.
        first: TxId,
        /// The layout version for the segment's header.
        layout_version: LayoutVersion,
    },
    /// Appends records to the open segment.
    Append {
        /// First transaction of the batch.
        first: TxId,
        /// Last transaction of the batch.
        last: TxId,
        /// The framed operations, which are written unchanged.
        records: Bytes,
        /// False if a quorum already has the batch. Such a batch may stay unsynced until the
        /// segment is closed.
        sync: bool,
    },
    /// Closes the open segment without truncating its padding. Syncs any unsynced data.
    AbortSegment,
    /// Closes the open segment and truncates its padding. Syncs unsynced data.
    CloseSegment,
    /// Renames `edits_inprogress_<first>` to `edits_<first>-<last>`.
    FinalizeSegment {
        /// First transaction of the segment.
        first: TxId,
        /// Last transaction of the segment.
        last: TxId,
    },
    /// Renames an edits file without transactions to `<name>.empty`.
    MoveAsideEmpty(SegmentFile),
    /// Renames a segment to `<name>.stale` if it is still in progress on this node but finalized on
    /// other nodes.
    MoveAsideStale(SegmentFile),
    /// Deletes `paxos/<first>`, if it exists.
    DeletePaxos(TxId),
    /// Replaces `paxos/<start of the segment>`. This is the commit point of an accepted recovery.
    WritePaxos(PaxosRecord),
    /// Renames `edits_inprogress_<first>.epoch=<epoch>` over `edits_inprogress_<first>`.
    InstallDownload {
        /// First transaction of the segment.
        first: TxId,
        /// The epoch of the recovery that downloaded the file.
        epoch: Epoch,
    },
    /// Moves `edits.sync/edits_<first>-<last>`, a missing segment that was fetched from a peer,
    /// into `current/`.
    InstallSynced {
        /// First transaction of the segment.
        first: TxId,
        /// Last transaction of the segment.
        last: TxId,
    },
    /// Keeps a damaged `edits_<first>-<last>` as `<name>.corrupt`, and replaces it with the peer's
    /// copy from `edits.sync/`. At least one of the two files exists at all times.
    ReplaceDamaged {
        /// First transaction of the segment.
        first: TxId,
        /// Last transaction of the segment.
        last: TxId,
        /// The peer that supplied the copy, for the log message and the journal's history.
        from: String,
    },
    /// Lets a node with an empty directory rejoin the quorum. Empties `current/`, installs the
    /// promised epoch, the committed transaction ID and the segments from `edits.sync/`, and writes
    /// VERSION last. Until VERSION exists, the journal is unformatted and rejects all writers.
    Rejoin(Rejoin),
    /// Deletes the files that a checkpoint made obsolete, or marks them as stale.
    Purge {
        /// The oldest transaction that must be kept.
        min_to_keep: TxId,
        /// The segment that this process opened last. All other in-progress segments are stale.
        last_opened: Option<TxId>,
    },
    /// Renames every segment that starts at or after `from` to `<name>.trash`.
    Discard {
        /// The first transaction to discard.
        from: TxId,
    },
    /// Empties `current/` and writes a new VERSION.
    Format {
        /// The namespace that the journal will belong to.
        info: StorageInfo,
        /// Whether to format even if `current/` is not empty.
        force: bool,
    },
    /// Renames `current` to `previous.tmp`, and hard-links the edits files into a new `current`.
    PreUpgrade,
    /// Copies the epochs and the committed transaction from `previous.tmp`, writes the new VERSION,
    /// and then renames `previous.tmp` to `previous`.
    Upgrade(StorageInfo),
    /// Deletes `previous`, if it exists.
    FinalizeUpgrade,
    /// Renames `previous` to `current`, if `previous` exists.
    Rollback,
}

impl Effect {
    /// Whether the effect changes the disk.
    pub fn is_durable(&self) -> bool {
        !matches!(
            self,
            Self::NoteIpcSerial(_)
                | Self::NoteHighestWritten(_)
                | Self::NoteDamaged { .. }
                | Self::NoteSound(_)
        )
    }

    /// Whether the effect may add, rename or remove a file. Returns false for the effects of
    /// writing a batch, even though the first batch may create `committed-txid`.
    pub fn changes_names(&self) -> bool {
        self.is_durable() && !matches!(self, Self::Append { .. } | Self::SetCommittedTxId(_))
    }

    /// Whether the effect changes the directory as a whole. If such an effect fails midway, the
    /// directory must be read again.
    pub fn replaces_directory(&self) -> bool {
        matches!(
            self,
            Self::Format { .. }
                | Self::Rejoin(_)
                | Self::PreUpgrade
                | Self::Upgrade(_)
                | Self::FinalizeUpgrade
                | Self::Rollback
        )
    }

    /// Returns a description of the effect for log lines.
    pub fn name(&self) -> &'static str {
        match self {
            Self::NoteIpcSerial(_) | Self::NoteHighestWritten(_) => "updating in-memory state",
            Self::NoteDamaged { .. } | Self::NoteSound(_) => "recording the status of a segment",
            Self::PromiseEpoch(_) => "promising an epoch",
            Self::SetWriterEpoch(_) => "setting the writer epoch",
            Self::SetCommittedTxId(_) => "setting the committed txid",
            Self::OpenSegment { .. } => "starting a segment",
            Self::Append { .. } => "appending a batch",
            Self::AbortSegment | Self::CloseSegment => "closing a segment",
            Self::FinalizeSegment { .. } => "finalizing a segment",
            Self::MoveAsideEmpty(_) => "moving an empty segment aside",
            Self::MoveAsideStale(_) => "moving a stale segment aside",
            Self::DeletePaxos(_) => "deleting a Paxos record",
            Self::WritePaxos(_) => "accepting a segment recovery",
            Self::InstallDownload { .. } => "installing a downloaded segment",
            Self::InstallSynced { .. } => "installing a segment from a peer",
            Self::ReplaceDamaged { .. } => "replacing a damaged segment",
            Self::Rejoin(_) => "rejoining the quorum",
            Self::Purge { .. } => "purging old edits",
            Self::Discard { .. } => "discarding segments",
            Self::Format { .. } => "formatting",
            Self::PreUpgrade | Self::Upgrade(_) => "upgrading",
            Self::FinalizeUpgrade => "finalizing an upgrade",
            Self::Rollback => "rolling back an upgrade",
        }
    }
}

/// The contents of a journal's directory. They are read when the journal is loaded, and again after
/// any operation on the whole directory, such as a format or an upgrade.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Contents {
    /// The content of `VERSION`; `None` if the journal is not formatted.
    pub info: Option<StorageInfo>,
    /// The content of `last-promised-epoch`, or 0 if the file is missing.
    pub last_promised_epoch: Epoch,
    /// The content of `last-writer-epoch`, or 0 if the file is missing.
    pub last_writer_epoch: Epoch,
    /// The content of `committed-txid`.
    pub committed_txid: Option<TxId>,
    /// The edits files of `current/`.
    pub segments: BTreeSet<SegmentFile>,
}

/// The outcome of an [`Effect`](super::Effect) that became durable.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// The effect is done.
    Done,
    /// A batch was appended. The value is the time taken to write and sync the batch.
    Synced(Duration),
    /// The effect is done, and the value holds the directory's new contents.
    Reloaded(Contents),
}

/// The reason why a request failed.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum Failure {
    /// The protocol refused the request. This is expected and does not indicate damage.
    #[error(transparent)]
    Refused(#[from] Refusal),
    /// The disk or a peer failed.
    #[error(transparent)]
    Fault(#[from] Fault),
}

impl Failure {
    /// Returns the Java exception class for the response.
    pub fn java_class(&self) -> &'static str {
        match self {
            Self::Refused(refusal) => refusal.java_class(),
            Self::Fault(fault) => fault.java_class,
        }
    }
}

/// A query or effect that failed in the I/O layer, for example because of a disk error or an
/// unreachable peer. The engine only passes the error on.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[error("{message}")]
pub struct Fault {
    /// The Java exception class for the response.
    pub java_class: &'static str,
    /// An error message that says what failed, on which file or peer, and how to fix it.
    pub message: String,
}

/// Damage that was found in a finalized segment.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct SegmentDamage {
    /// A description of the damage and its location.
    pub what: String,
}

/// The state of the open segment after a failed append or close.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SegmentFault {
    /// Whether the file was durably truncated to its last synced batch. If not, its content is
    /// unknown.
    pub tail_restored: bool,
    /// Whether the segment is still open, so that the batch can be retried. Always false after a
    /// failed sync.
    pub still_open: bool,
}
