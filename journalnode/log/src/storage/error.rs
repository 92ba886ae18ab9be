use std::path::{Path, PathBuf};

use thiserror::Error;

use super::disk::{DiskError, DiskOperation};
use crate::editlog::{ScanError, SegmentError};
use crate::types::StorageInfo;

/// An error of the storage layer.
#[derive(Clone, Debug, Error)]
pub enum StorageError {
    /// A file system operation failed.
    #[error(transparent)]
    Disk(#[from] DiskError),
    /// The directory is in a state that Hadoop's JournalNode rejects
    /// (`InconsistentFSStateException`).
    #[error("Directory {} is in an inconsistent state: {reason}", directory.display())]
    Inconsistent {
        /// The journal's directory.
        directory: PathBuf,
        /// The reason, as text.
        reason: String,
    },
    /// VERSION lacks the cluster ID, without which no JournalNode can load the journal again.
    #[error(
        "Directory {} is in an inconsistent state: file VERSION has clusterID missing. Hadoop 2 \
         JournalNodes omit the cluster ID when the NameNodes are upgraded to a later release. To \
         restore it from a NameNode's VERSION file (in current/ under dfs.namenode.name.dir), run: \
         journalnode set-cluster-id {} VERSION",
        directory.display(),
        directory.display()
    )]
    NoClusterId {
        /// The journal's directory.
        directory: PathBuf,
        /// The remaining values in VERSION, apart from the cluster ID.
        rest: StorageInfo,
    },
    /// Another process, or another journal of this process, holds the directory lock.
    #[error(
        "Cannot lock storage {}. The directory is already locked by {owner}",
        directory.display()
    )]
    Locked {
        /// The journal's directory.
        directory: PathBuf,
        /// The owner recorded in the lock file: `pid@host`.
        owner: String,
    },
    /// The content of a file is not valid.
    #[error("{}: {reason}", path.display())]
    Corrupt {
        /// The path of the file.
        path: PathBuf,
        /// A description of the damage.
        reason: String,
    },
    /// A precondition is violated for which Hadoop's JournalNode throws `IllegalStateException`.
    #[error("{0}")]
    IllegalState(String),
    /// The open segment could not be written.
    #[error("{source}")]
    Append {
        /// The state of the segment after the failure.
        fault: AppendFault,
        /// The error reported by the disk.
        source: DiskError,
    },
}

/// The state of the open segment after a failed append or close.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AppendFault {
    /// The step that failed.
    pub during: AppendPhase,
    /// Whether the file was durably truncated to its last durable batch.
    pub tail_restored: bool,
    /// Whether the segment is still open, so that the batch can be retried. Always false after a
    /// failed sync.
    pub still_open: bool,
}

/// A step of an append.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AppendPhase {
    /// Writing the bytes.
    Write,
    /// Syncing the bytes.
    Sync,
}

impl StorageError {
    /// Returns the class that Hadoop's JournalNode would throw.
    pub fn java_class(&self) -> &'static str {
        match self {
            Self::Disk(error) if error.is_not_found() && error.operation == DiskOperation::Open => {
                "java.io.FileNotFoundException"
            }
            Self::Disk(_) | Self::Locked { .. } | Self::Corrupt { .. } | Self::Append { .. } => {
                "java.io.IOException"
            }
            Self::Inconsistent { .. } | Self::NoClusterId { .. } => {
                "org.apache.hadoop.hdfs.server.common.InconsistentFSStateException"
            }
            Self::IllegalState(_) => "java.lang.IllegalStateException",
        }
    }

    /// Returns the state of the segment after a failed append or close; `None` for other errors.
    pub fn append_fault(&self) -> Option<AppendFault> {
        match self {
            Self::Append { fault, .. } => Some(*fault),
            _ => None,
        }
    }

    /// Whether a precondition was not met, so that nothing was changed.
    pub fn is_refusal(&self) -> bool {
        matches!(
            self,
            Self::Inconsistent { .. }
                | Self::NoClusterId { .. }
                | Self::Locked { .. }
                | Self::IllegalState(_)
        )
    }

    /// Whether a sync failed. If so, the unsynced data may be lost, and the kernel will not report
    /// the error again.
    pub fn is_sync_failure(&self) -> bool {
        matches!(self, Self::Disk(error) if error.operation == DiskOperation::Sync)
    }

    pub(super) fn inconsistent(directory: &Path, reason: impl Into<String>) -> Self {
        Self::Inconsistent { directory: directory.to_owned(), reason: reason.into() }
    }

    pub(super) fn corrupt(path: &Path, reason: impl Into<String>) -> Self {
        Self::Corrupt { path: path.to_owned(), reason: reason.into() }
    }

    pub(super) fn flaw(path: &Path, flaw: SegmentError<DiskError>) -> Self {
        match flaw {
            SegmentError::Read(error) => Self::Disk(error),
            other => Self::corrupt(path, other.to_string()),
        }
    }

    pub(super) fn scan(path: &Path, error: ScanError<DiskError>) -> Self {
        match error {
            ScanError::Read(error) => Self::Disk(error),
            other => Self::corrupt(path, other.to_string()),
        }
    }
}
