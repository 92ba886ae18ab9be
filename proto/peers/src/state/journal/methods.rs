//! The methods that `journalnode` adds to `QJournalProtocol`, apart from the reports.

use serde::{Deserialize, Serialize};

/// The method of `QJournalProtocol` that makes `journalnode` save a copy of a journal before a
/// restore replaces the journal. Hadoop's JournalNode does not have this method.
pub const KEEP_JOURNAL_METHOD: &str = "keepJournal";

/// The method that makes `journalnode` write and sync one byte of padding in its open segment.
/// Hadoop's JournalNode does not have this method.
pub const TEST_DISK_METHOD: &str = "testDisk";

/// The method that makes `journalnode` delay its responses to the writer's `getJournaledEdits` for
/// a moment. Hadoop's JournalNode does not have this method.
pub const DELAY_READS_METHOD: &str = "delayWriterReads";

/// The request of [`KEEP_JOURNAL_METHOD`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeepJournalRequest {
    /// The journal to copy.
    pub journal: String,
    /// The journal's nameservice.
    pub nameservice: Option<String>,
    /// The start time of the restore, which is used to name the copy. A repeated request keeps the
    /// first copy.
    pub restore_ms: u64,
}
