use journalnode_log::editlog::{Damage, HeaderFault};
use journalnode_log::types::{Epoch, LayoutVersion, TxId};
use thiserror::Error;

/// A problem or remark about a journal's directory.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum Problem {
    /// The operating system returned an error.
    #[error("the file or directory could not be read: {0}")]
    Unreadable(String),
    /// The file disappeared after the directory was listed.
    #[error("the file disappeared while the directory was being read")]
    Vanished,
    /// A segment without a header, and therefore without operations.
    #[error("{0}")]
    Header(HeaderFault),
    /// An in-progress segment whose header was never written.
    #[error("the segment was started but nothing was written to it")]
    NothingWritten,
    /// A layout version that Hadoop 3.4 or this tool does not support.
    #[error("layout version {0} is unknown")]
    UnknownLayout(LayoutVersion),
    /// The segment's layout version differs from the journal's layout version.
    #[error("the segment has layout version {found}, but VERSION specifies {expected}")]
    OtherLayout {
        /// The version in the segment.
        found: LayoutVersion,
        /// The layout version in the VERSION file.
        expected: LayoutVersion,
    },
    /// Invalid data in place of an operation, other than at the end of an in-progress segment.
    #[error("invalid operation at byte {offset}: {reason}{}", next(*.resumes_at))]
    Operation {
        /// The offset of the invalid data.
        offset: u64,
        /// The offset of the next operation; `None` if no valid operation follows.
        resumes_at: Option<u64>,
        /// The kind of damage.
        reason: Damage,
    },
    /// An in-progress segment ends in a partially written operation.
    #[error("the segment ends with a partially written operation at byte {offset}: {reason}")]
    TornTail {
        /// The offset of the operation.
        offset: u64,
        /// The kind of damage.
        reason: Damage,
    },
    /// The number of additional problems in the file that were omitted from the report.
    #[error("additional problems in this file that are not listed: {0}")]
    More(u64),
    /// An operation has a valid checksum, but an opcode that Hadoop 3.4 does not define.
    #[error("transaction {txid} at byte {offset} has unknown opcode {opcode}")]
    UnknownOpcode {
        /// The offset of the operation.
        offset: u64,
        /// The transaction ID.
        txid: i64,
        /// The unknown opcode.
        opcode: u8,
    },
    /// A transaction ID that does not directly follow the previous ID.
    #[error("found transaction {found} at byte {offset}, expected {expected}")]
    OutOfOrder {
        /// The offset of the transaction.
        offset: u64,
        /// The transaction ID found.
        found: i64,
        /// The expected transaction ID.
        expected: i64,
    },
    /// The first transaction differs from the one in the file name.
    #[error(
        "the first transaction in the segment is {}, but the file name specifies {named}",
        or_none(*.found)
    )]
    FirstTxId {
        /// The transaction in the file.
        found: Option<TxId>,
        /// The transaction ID in the file name.
        named: TxId,
    },
    /// The last transaction differs from the one in the file name.
    #[error(
        "the last transaction in the segment is {}, but the file name specifies {named}",
        or_none(*.found)
    )]
    LastTxId {
        /// The transaction in the file.
        found: Option<TxId>,
        /// The transaction ID in the file name.
        named: TxId,
    },
    /// The file name has a reversed transaction range, such as `edits_9-3`.
    #[error("the last transaction in the file name is lower than the first")]
    Backwards,
    /// A byte in the padding that is not 0xFF.
    #[error("the padding byte at offset {at} is not 0xFF")]
    StrayPadding {
        /// The offset of the first padding byte that is not 0xFF.
        at: u64,
    },
    /// Transactions that are missing from every segment on this node.
    #[error("transactions {first} to {last} are missing on this node")]
    Gap {
        /// The first missing transaction.
        first: TxId,
        /// The last missing transaction.
        last: TxId,
    },
    /// A segment overlaps a finalized segment.
    #[error("the segment overlaps {other}, which ends at transaction {last}")]
    Overlap {
        /// The other segment.
        other: String,
        /// The last transaction of the other segment.
        last: TxId,
    },
    /// An in-progress segment that is followed by later segments, or that also has a finalized
    /// copy.
    #[error(
        "the segment was left in progress, although a finalized copy or a later segment exists"
    )]
    LeftInProgress,
    /// An epoch file that does not consist of a number followed by a newline.
    #[error("the file must contain a number followed by a newline, but contains {0:?}")]
    EpochFile(String),
    /// The last writer's epoch is higher than the last promised epoch.
    #[error("the writer's epoch {writer} is higher than the promised epoch {promised}")]
    WriterAbovePromise {
        /// The value in `last-writer-epoch`.
        writer: Epoch,
        /// The value in `last-promised-epoch`.
        promised: Epoch,
    },
    /// `committed-txid` is not 8 bytes long, or contains an invalid number.
    #[error("the file does not contain a valid 8-byte transaction ID (found {0})")]
    CommittedFile(String),
    /// Committed transactions are missing on this node.
    #[error("transaction {committed} is committed, but the last transaction on this node is \
        {}", or_none(*.last))]
    CommittedAhead {
        /// The value in `committed-txid`.
        committed: TxId,
        /// The highest transaction ID in any segment.
        last: Option<TxId>,
    },
    /// The committed transaction ID lags behind the start of the first segment.
    #[error("transaction {committed} is committed, but the first segment begins at {first}")]
    CommittedBehind {
        /// The value in `committed-txid`.
        committed: TxId,
        /// The lowest transaction ID in any segment.
        first: TxId,
    },
    /// VERSION is damaged.
    #[error("{0}")]
    VersionFile(String),
    /// VERSION has no cluster ID.
    #[error("clusterID is missing; a Hadoop 2 JournalNode drops it when the NameNodes upgrade")]
    ClusterIdMissing,
    /// VERSION is missing.
    #[error("VERSION is missing, so the journal is not formatted")]
    NotFormatted,
    /// VERSION is missing, but there are edits.
    #[error("VERSION is missing, but the directory contains edits")]
    VersionMissing,
    /// A recovery record that cannot be read.
    #[error("{0}")]
    PaxosFile(String),
    /// A recovery was accepted in an epoch higher than the last promised epoch.
    #[error(
        "a recovery was accepted in epoch {accepted}, which is higher than the promised epoch \
        {promised}"
    )]
    PaxosAbovePromise {
        /// The epoch in the record.
        accepted: Epoch,
        /// The value in `last-promised-epoch`.
        promised: Epoch,
    },
    /// A recovery record for a segment that this node does not have.
    #[error("the recovery record refers to a segment that does not exist on this node")]
    PaxosWithoutSegment,
    /// The accepted recovery does not match the segment.
    #[error(
        "a recovery up to transaction {accepted} was accepted, but the segment ends with {}",
        or_none(*.found)
    )]
    PaxosMismatch {
        /// The last transaction in the record.
        accepted: TxId,
        /// The last transaction in the segment.
        found: Option<TxId>,
    },
    /// A file that was being written when the process exited.
    #[error("this is an incomplete temporary file")]
    Temporary,
    /// A file that a JournalNode moved aside on purpose.
    #[error("the file was moved aside by a JournalNode")]
    PutAside,
    /// A file name that no JournalNode uses.
    #[error("unexpected file; JournalNodes do not create files with this name")]
    UnknownName,
    /// An upgrade, rollback or finalization did not complete.
    #[error("an upgrade, finalization or rollback was interrupted")]
    UpgradeInterrupted,
    /// An upgrade can still be rolled back.
    #[error("an upgrade has not been finalized yet")]
    UpgradePending,
    /// A JournalNode is running on the directory.
    #[error(
        "a JournalNode (process {pid}) is using this directory, so writes in progress may appear \
         incomplete"
    )]
    InUse {
        /// The JournalNode's PID; 0 if unknown.
        pid: i32,
    },
}

pub(super) fn or_none(value: Option<impl ToString>) -> String {
    value.map_or_else(|| "none".to_owned(), |value| value.to_string())
}

fn next(resumes_at: Option<u64>) -> String {
    resumes_at.map_or_else(String::new, |at| format!("; the next operation is at byte {at}"))
}

const COPY: &str = "if the segment is finalized and `journalnode` is running, repair it with \
    `journalnode scrub`; otherwise stop this JournalNode, move the file aside, and replace it with a \
    verified copy from another JournalNode. Until then, do not rely on this node for these edits";

impl Problem {
    /// Returns the severity of the problem.
    pub fn severity(&self) -> Severity {
        match self {
            Self::Unreadable(_) => Severity::Unreadable,
            // These problems require no action.
            Self::Vanished
            | Self::NothingWritten
            | Self::LeftInProgress
            | Self::CommittedBehind { .. }
            | Self::Temporary
            | Self::PutAside
            | Self::UpgradePending
            | Self::InUse { .. } => Severity::Note,
            Self::OtherLayout { .. }
            | Self::Gap { .. }
            | Self::CommittedAhead { .. }
            | Self::NotFormatted
            | Self::TornTail { .. }
            | Self::PaxosWithoutSegment
            | Self::PaxosMismatch { .. }
            | Self::UnknownName
            | Self::UpgradeInterrupted => Severity::Attention,
            _ => Severity::Damage,
        }
    }

    /// Whether a write in progress could explain this problem.
    pub(crate) fn is_explained_by_writer(&self) -> bool {
        matches!(self, Self::NothingWritten | Self::TornTail { .. } | Self::StrayPadding { .. })
    }

    /// Returns the advice for the operator.
    #[expect(clippy::too_many_lines, reason = "one arm for each variant")]
    pub fn advice(&self) -> &'static str {
        match self {
            Self::Unreadable(_) => {
                "run this command as the JournalNode's user; if the error persists, check the disk"
            }
            Self::Vanished => {
                "no action is needed; the running JournalNode renamed or purged the file"
            }
            Self::Header(_)
            | Self::Operation { .. }
            | Self::OutOfOrder { .. }
            | Self::UnknownOpcode { .. }
            | Self::FirstTxId { .. }
            | Self::LastTxId { .. }
            | Self::StrayPadding { .. }
            | Self::More(_) => COPY,
            Self::NothingWritten => "no action is needed; the next writer will recover the segment",
            Self::TornTail { .. } => {
                "no action is needed if the JournalNode was terminated during a write, because the \
                 next writer will recover the segment; otherwise the disk is corrupting files"
            }
            Self::UnknownLayout(_) => {
                "if a newer Hadoop release wrote the segment, use that release's tools; otherwise \
                 treat the segment as damaged and copy it from another JournalNode"
            }
            Self::OtherLayout { .. } => {
                "no action is needed if the segment predates an upgrade, because it will \
                 eventually be purged; otherwise copy the segment from another JournalNode"
            }
            Self::Backwards | Self::UnknownName => {
                "find out where the file came from, and move it elsewhere"
            }
            Self::Gap { .. } => {
                "do not stop any other JournalNode until this node has fetched the missing \
                 transactions, which it does automatically (dfs.journalnode.sync.interval) if \
                 another node has them and syncing is enabled; `journalnode status` reports \
                 transactions that are missing on every node"
            }
            Self::Overlap { .. } => {
                "use `journalnode dump` to find which of the two segments agrees with the other \
                 JournalNodes, then stop this JournalNode and move the other segment aside"
            }
            Self::LeftInProgress => {
                "no action is needed; this node missed the finalization, and the segment will be \
                 purged after the next checkpoint"
            }
            Self::EpochFile(_) | Self::WriterAbovePromise { .. } => {
                "do not start this JournalNode, because it may have lost its promised epoch. Keep \
                 a copy of the directory and rebuild the node as if its disk had been wiped (see \
                 docs/recovery.md)"
            }
            Self::CommittedFile(_) => {
                "delete the file while the JournalNode is stopped; the committed transaction ID is \
                 only a lower bound"
            }
            Self::CommittedAhead { .. } => {
                "no action is needed if this node is lagging, because it will rejoin when the next \
                 segment starts (`hdfs dfsadmin -rollEdits`)"
            }
            Self::CommittedBehind { .. } => {
                "no action is needed; the committed transaction ID is only a lower bound"
            }
            Self::ClusterIdMissing => {
                "if `previous` still exists, start the JournalNode, which restores the clusterID; \
                 otherwise run `journalnode set-cluster-id DIR VERSION` with a NameNode's VERSION \
                 file"
            }
            Self::VersionFile(_) | Self::VersionMissing => {
                "copy VERSION from the same journal on another JournalNode"
            }
            Self::NotFormatted => {
                "check that the directory is correct and the disk is mounted. If the disk was \
                 wiped, rebuild the node (see docs/recovery.md); never format a single node of \
                 a cluster manually"
            }
            Self::PaxosFile(_) | Self::PaxosAbovePromise { .. } => {
                "do not start this JournalNode, because it may contradict a recovery that it \
                 accepted. Keep a copy of the directory and rebuild the node as if its disk had \
                 been wiped (see docs/recovery.md)"
            }
            Self::PaxosWithoutSegment => {
                "no action is needed if the segment was purged; this file will be purged after the \
                 next checkpoint"
            }
            Self::PaxosMismatch { .. } => {
                "no action is needed if an accepted copy (.epoch=N) exists next to the segment, \
                 because the next recovery will install that copy; otherwise copy the segment from \
                 another JournalNode"
            }
            Self::Temporary => {
                "no action is needed; the JournalNode will rewrite or purge the file"
            }
            Self::PutAside => {
                "no action is needed; you may delete the file if this node has an intact copy"
            }
            Self::UpgradeInterrupted => {
                "start the JournalNode, which will complete or undo the interrupted operation"
            }
            Self::UpgradePending => {
                "finalize or roll back the upgrade on the NameNode when you are ready"
            }
            Self::InUse { .. } => "for an exact result, stop the JournalNode first",
        }
    }

    /// Returns a stable identifier for scripts.
    pub fn code(&self) -> &'static str {
        match self {
            Self::Unreadable(_) => "unreadable",
            Self::Vanished => "vanished",
            Self::Header(_) => "header",
            Self::NothingWritten => "nothing-written",
            Self::UnknownLayout(_) => "unknown-layout",
            Self::OtherLayout { .. } => "other-layout",
            Self::Operation { .. } => "operation",
            Self::TornTail { .. } => "torn-tail",
            Self::More(_) => "more",
            Self::UnknownOpcode { .. } => "unknown-opcode",
            Self::OutOfOrder { .. } => "out-of-order",
            Self::FirstTxId { .. } => "first-txid",
            Self::LastTxId { .. } => "last-txid",
            Self::Backwards => "backwards",
            Self::StrayPadding { .. } => "stray-padding",
            Self::Gap { .. } => "gap",
            Self::Overlap { .. } => "overlap",
            Self::LeftInProgress => "left-in-progress",
            Self::EpochFile(_) => "epoch-file",
            Self::WriterAbovePromise { .. } => "writer-above-promise",
            Self::CommittedFile(_) => "committed-file",
            Self::CommittedAhead { .. } => "committed-ahead",
            Self::CommittedBehind { .. } => "committed-behind",
            Self::VersionFile(_) | Self::ClusterIdMissing => "version-file",
            Self::NotFormatted => "not-formatted",
            Self::VersionMissing => "version-missing",
            Self::PaxosFile(_) => "paxos-file",
            Self::PaxosAbovePromise { .. } => "paxos-above-promise",
            Self::PaxosWithoutSegment => "paxos-without-segment",
            Self::PaxosMismatch { .. } => "paxos-mismatch",
            Self::Temporary => "temporary",
            Self::PutAside => "put-aside",
            Self::UnknownName => "unknown-name",
            Self::UpgradeInterrupted => "upgrade-interrupted",
            Self::UpgradePending => "upgrade-pending",
            Self::InUse { .. } => "in-use",
        }
    }
}

/// The severity of a finding. Every level except `Note` results in exit status 1 or 2.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, derive_more::Display)]
#[display(rename_all = "lowercase")]
pub enum Severity {
    /// Informational only.
    Note,
    /// The problem may be harmless or may resolve itself, but should be checked.
    Attention,
    /// Corruption: data that a JournalNode would never write.
    Damage,
    /// The file could not be read, so its state is unknown.
    Unreadable,
}

/// A problem and its location.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Finding {
    /// The path relative to the journal's directory; empty for the directory itself.
    pub path: String,
    /// The problem.
    pub problem: Problem,
    /// The effective severity. Some problems are harmless while a JournalNode is running.
    pub severity: Severity,
}

impl Finding {
    /// Creates a finding for a file.
    pub fn new(path: impl Into<String>, problem: Problem) -> Self {
        let severity = problem.severity();
        Self { path: path.into(), problem, severity }
    }

    /// Lowers the severity if a process may be writing to the end of the file.
    #[must_use]
    pub(crate) fn while_written(mut self, written: bool) -> Self {
        if written && self.problem.is_explained_by_writer() {
            self.severity = Severity::Note;
        }
        self
    }
}
