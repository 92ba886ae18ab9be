//! The files of a journal, byte for byte in the format of Hadoop's JournalNode. Each kind of file
//! has its own module, and every change goes through [`disk::Disk`].
//!
//! [`JournalStorage`] is the only writer of a journal's log and state. [`JournalFiles`] reads
//! concurrently with it, and writes only auxiliary files such as downloads. Each rename, except
//! within the staging directory `edits.sync/`, is followed by a sync of the directory, which
//! Hadoop's JournalNode omits.
//!
//! # The directory listing
//!
//! The first request for a journal waits until the daemon has listed the journal's directory once.
//! Later requests do not list the directory.
//!
//! The listing is necessary because the responses to `newEpoch`, `prepareRecovery` and
//! `startLogSegment` assert that certain segments do *not* exist. If a node reported an older
//! segment as its newest, a recovery could skip acknowledged edits.
//!
//! The index cannot replace the listing. The index may be out of date after `kill -9`, and it does
//! not reflect changes that Hadoop's JournalNode, an operator or a backup tool made while the
//! daemon was stopped. The directory's timestamps cannot replace the listing either, because clocks
//! can be set back.

pub mod content;
pub mod disk;
mod error;
mod finalized_segments;
mod format;
mod journal_files;
mod journal_storage;
pub mod layout;
pub mod lock;
pub mod paced_file;
mod paxos_file;
pub mod rejoin_files;
mod rewrite_unsynced;
mod segment_writer;
mod small_files;
#[cfg(test)]
mod tests;
mod upgrade;
mod version_file;

pub use crate::engine::{Contents, Outcome};
pub use error::{AppendFault, AppendPhase, StorageError};
pub use format::StorageOptions;
pub use journal_files::{DownloadFile, EditsRead, JournalFiles, OpenedSegment};
pub use journal_storage::JournalStorage;
#[cfg(feature = "testing")]
pub use segment_writer::{AppendFailure, LONGEST_PADDING_BYTES, SegmentWriter};
pub use segment_writer::{ExportedSegment, PREALLOCATION_BYTES};
