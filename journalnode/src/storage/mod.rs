//! The files of a journal, byte for byte as Java's JournalNode keeps them. One kind of file
//! to a module; every change goes through [`disk::Disk`].
//!
//! [`JournalStorage`] is the one writer of a journal directory; [`JournalFiles`] reads beside
//! it. Renames are followed by a sync of their directory, which Java leaves out.

pub mod disk;
mod error;
mod finished_segments;
mod format;
mod journal_files;
mod journal_storage;
mod layout;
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

/// The contents of single files, apart from any disk: for tests that make up the bytes.
pub mod content {
    use std::path::Path;
    use std::time::SystemTime;

    use hadoop_proto::Bytes;

    use super::{StorageError, paxos_file, version_file};
    use crate::types::{PaxosRecord, StorageInfo};

    /// Decodes the content of a `VERSION` file.
    pub fn decode_version(content: &[u8]) -> Result<StorageInfo, StorageError> {
        version_file::parse(content, Path::new("."), Path::new("VERSION"))
    }

    /// Encodes a `VERSION` file, written at `now`.
    pub fn encode_version(info: &StorageInfo, now: SystemTime) -> Vec<u8> {
        version_file::encode(info, now).into_bytes()
    }

    /// Decodes the content of a file of `paxos/`. The error describes the damage.
    pub fn decode_paxos_record(content: &[u8]) -> Result<PaxosRecord, String> {
        paxos_file::parse(Bytes::copy_from_slice(content))
    }

    /// Encodes a file of `paxos/`.
    pub fn encode_paxos_record(record: &PaxosRecord) -> Vec<u8> {
        paxos_file::encode(record)
    }
}

// The names of the first release.
pub use segment_writer::ExportedSegment as PassedSegment;
