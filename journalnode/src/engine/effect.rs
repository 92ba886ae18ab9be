use std::collections::BTreeSet;
use std::time::Duration;

use bytes::Bytes;
use thiserror::Error;

use super::{Refusal, Rejoin};
use crate::types::{Epoch, LayoutVersion, PaxosRecord, SegmentFile, StorageInfo, TxId};

/// One change to a journal, decided by the engine, made durable by the storage and only then
/// committed to memory by the state.
///
/// The effects of one request run in order. If one fails, those before it stay, the rest and
/// the answer are dropped, and the caller gets the failure.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Effect {
    /// Memory only: the serial number of the writer's latest request.
    NoteIpcSerial(i64),
    /// Memory only: recovery moved the last transaction that readers may see.
    NoteHighestWritten(TxId),
    /// Memory only: a finished segment is damaged.
    NoteDamaged {
        /// The segment.
        file: SegmentFile,
        /// Its damage.
        damage: SegmentDamage,
    },
    /// Memory only: a segment that was marked as damaged is as it should be.
    NoteSound(SegmentFile),
    /// Replaces `last-promised-epoch`. A higher epoch forgets the serial number.
    PromiseEpoch(Epoch),
    /// Replaces `last-writer-epoch`.
    SetWriterEpoch(Epoch),
    /// Overwrites `committed-txid`, without a sync: it is only a lower bound.
    SetCommittedTxId(TxId),
    /// Creates or truncates `edits_inprogress_<first>`, writes its header, preallocates, syncs.
    OpenSegment {
        /// The transaction that the segment will start with.
        first: TxId,
        /// Goes into the header.
        layout_version: LayoutVersion,
    },
    /// Appends records to the open segment.
    Append {
        /// First transaction of the batch.
        first: TxId,
        /// Last transaction of the batch.
        last: TxId,
        /// Framed operations, written as they came.
        records: Bytes,
        /// False for a batch that a quorum has already: it may stay unsynced until the
        /// segment is closed.
        sync: bool,
    },
    /// Closes the open segment and leaves its padding. Syncs unsynced data.
    AbortSegment,
    /// Closes the open segment and cuts its padding off. Syncs unsynced data.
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
    /// Renames a segment that was left in progress here and is finished elsewhere to
    /// `<name>.stale`.
    MoveAsideStale(SegmentFile),
    /// Deletes `paxos/<first>`, if it exists.
    DeletePaxos(TxId),
    /// Replaces `paxos/<start of the segment>`. The commit point of an accepted recovery.
    WritePaxos(PaxosRecord),
    /// Renames `edits_inprogress_<first>.epoch=<epoch>` over `edits_inprogress_<first>`.
    InstallDownload {
        /// First transaction of the segment.
        first: TxId,
        /// Epoch of the recovery that downloaded it.
        epoch: Epoch,
    },
    /// Renames `edits.sync/edits_<first>-<last>` into `current/`: a peer had it, this node
    /// did not.
    InstallSynced {
        /// First transaction of the segment.
        first: TxId,
        /// Last transaction of the segment.
        last: TxId,
    },
    /// Keeps a damaged `edits_<first>-<last>` as `<name>.corrupt` and puts the copy of a peer,
    /// which waits in `edits.sync/`, in its place. At no time there is neither.
    ReplaceDamaged {
        /// First transaction of the segment.
        first: TxId,
        /// Last transaction of the segment.
        last: TxId,
        /// The peer that has the copy, for the log and the history.
        from: String,
    },
    /// Makes a blank directory a member again: empties `current/`, puts the promise, the
    /// committed transaction and the segments from `edits.sync/` in place, and writes VERSION
    /// last. Before that the journal is not formatted, and answers no writer.
    Rejoin(Rejoin),
    /// Deletes the files that a checkpoint made superfluous, or marks them as stale.
    Purge {
        /// The oldest transaction that must stay.
        min_to_keep: TxId,
        /// The in-progress segment that is not stale: the last one this process opened.
        last_opened: Option<TxId>,
    },
    /// Renames every segment that starts at or after this to `<name>.trash`.
    Discard {
        /// First transaction to throw away.
        from: TxId,
    },
    /// Empties `current/` and writes a new VERSION.
    Format {
        /// The namespace to belong to.
        info: StorageInfo,
        /// Whether `current/` may hold something.
        force: bool,
    },
    /// `current` becomes `previous.tmp`; a new `current` gets hard links to the edits.
    PreUpgrade,
    /// Writes the new VERSION, `previous.tmp` becomes `previous`, the small files are copied.
    Upgrade(StorageInfo),
    /// Deletes `previous`, if it exists.
    FinalizeUpgrade,
    /// `previous` becomes `current`, if it exists.
    Rollback,
}

impl Effect {
    /// Whether it changes the disk.
    pub fn is_durable(&self) -> bool {
        !matches!(
            self,
            Self::NoteIpcSerial(_)
                | Self::NoteHighestWritten(_)
                | Self::NoteDamaged { .. }
                | Self::NoteSound(_)
        )
    }

    /// Whether it may add, rename or remove a file. What each batch does is left out: the first of
    /// them may create `committed-txid`, no other changes a name.
    pub fn changes_names(&self) -> bool {
        self.is_durable() && !matches!(self, Self::Append { .. } | Self::SetCommittedTxId(_))
    }

    /// Whether it changes the directory as a whole. If it fails half-way, the directory must be
    /// read again.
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
            Self::DeletePaxos(_) => "deleting a paxos record",
            Self::WritePaxos(_) => "accepting a recovery",
            Self::InstallDownload { .. } => "installing a downloaded segment",
            Self::InstallSynced { .. } => "installing a segment from a peer",
            Self::ReplaceDamaged { .. } => "replacing a damaged segment",
            Self::Rejoin(_) => "rejoining the quorum",
            Self::Purge { .. } => "purging old edits",
            Self::Discard { .. } => "discarding segments",
            Self::Format { .. } => "formatting",
            Self::PreUpgrade | Self::Upgrade(_) => "upgrading",
            Self::FinalizeUpgrade => "finalizing an upgrade",
            Self::Rollback => "rolling back",
        }
    }
}

/// The contents of a journal's directory, read at load and after every change of the whole
/// directory.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Contents {
    /// The content of `VERSION`; `None` if the journal is not formatted.
    pub info: Option<StorageInfo>,
    /// The content of `last-promised-epoch`, 0 without the file.
    pub last_promised_epoch: Epoch,
    /// The content of `last-writer-epoch`, 0 without the file.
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
    /// A batch was appended; writing and syncing it took this long.
    Synced(Duration),
    /// The effect is done, and the directory now has these contents.
    Reloaded(Contents),
}

/// The reason why a request failed.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum Failure {
    /// Refused by the protocol. Expected, and not a sign of damage.
    #[error(transparent)]
    Refused(#[from] Refusal),
    /// The disk or a peer failed.
    #[error(transparent)]
    Fault(#[from] Fault),
}

impl Failure {
    /// Returns the Java exception class to answer with.
    pub fn java_class(&self) -> &'static str {
        match self {
            Self::Refused(refusal) => refusal.java_class(),
            Self::Fault(fault) => fault.java_class,
        }
    }
}

/// A failed query or effect of the shell: a failed disk, an unreachable peer. The engine only
/// passes it on.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[error("{message}")]
pub struct Fault {
    /// The Java exception class to answer with.
    pub java_class: &'static str,
    /// The failure, the object that it concerns and the remedy.
    pub message: String,
}

/// The damage of a finished segment.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct SegmentDamage {
    /// A description of the damage and its place.
    pub what: String,
    /// Whether it is neither listed nor served, because it cannot be read to its end. A segment
    /// that only differs from its record is served until a peer's copy shows which of the two is
    /// wrong.
    pub withheld: bool,
}

/// The state of the open segment after a failed append or close.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SegmentFault {
    /// Whether the file was durably cut back to its last synced batch. If not, its content is
    /// unknown.
    pub tail_restored: bool,
    /// Whether it is still open, so that the batch may come again. Never after a failed sync.
    pub still_open: bool,
}
