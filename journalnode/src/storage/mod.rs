//! The files of a journal, byte for byte as Java's JournalNode keeps them. One kind of file
//! to a module; every change goes through [`disk::Disk`].
//!
//! [`JournalStorage`] is the one writer of a journal directory; [`JournalFiles`] reads beside
//! it. Renames are followed by a sync of their directory, which Java leaves out.

pub mod content;
pub mod disk;
mod error;
mod finished_segments;
mod format;
mod journal_files;
mod journal_storage;
pub(crate) mod layout;
pub(crate) mod paced_file;
mod paxos_file;
mod properties;
mod rewrite_unsynced;
mod segment_writer;
mod small_files;
mod upgrade;
mod version_file;

pub use crate::engine::{Contents, Outcome};
pub use error::{AppendFault, AppendPhase, StorageError};
pub use format::StorageOptions;
pub use journal_files::{DownloadFile, EditsRead, JournalFiles, OpenedSegment};
pub use journal_storage::JournalStorage;
pub use segment_writer::ExportedSegment;

pub use crate::compat::storage::PassedSegment;
