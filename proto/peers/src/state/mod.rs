//! What the servers report about themselves, and how the states of JournalNodes are compared. This
//! module does no I/O.
//!
//! A `…_ms` value that is a point in time, such as `at_ms`, is in milliseconds since 1970. The other
//! `…_ms` values are durations.

mod access;
mod archiver;
mod first_responses;
mod hours;
mod implementation;
mod journal;
mod parts;
mod poll_error;
mod sources;
mod supervision;
mod suspension;
mod text;

pub use access::{AccessResult, JournalAccess};
pub use archiver::{ArchiveReport, ArchiverStartReport, ArchiverStatus};
pub use first_responses::FirstResponses;
pub use hours::{Hours, JournalNodeHours};
pub use implementation::Implementation;
pub use journal::methods::{
    DELAY_READS_METHOD, KEEP_JOURNAL_METHOD, KeepJournalRequest, TEST_DISK_METHOD,
};
pub use journal::quorum::JournalQuorum;
pub use journal::report::{FinalizedSegment, JournalNode, JournalReport};
pub use journal::restart::{RestartReport, ShutdownPhase};
pub use journal::standing::Standing;
pub use journal::sync_state::SyncState;
pub use journal::{
    Archive, ExpectedTxids, IndexProgress, JournalInfo, JournalNodeDetails, JournalNodeInfo,
    LogEnd, full_disk, set_aside_foreign_nodes,
};
pub use parts::{FailedParts, JournalPartFailures, PartFailure};
pub use poll_error::{PollError, PollErrorKind, Polled, error_kind, error_text, is_restricted};
pub use sources::{SilentSource, Sources, record_poll};
pub use supervision::Supervision;
pub use suspension::Suspension;
pub use text::{Text, list};
