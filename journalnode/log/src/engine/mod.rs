//! The Paxos acceptor, without I/O. Given the state of a journal and a request, it computes the
//! changes that must become durable and the response to send.
//!
//! Each request is a pure function `(&State, &Facts, &Request) -> Decision`. A decision either asks
//! for a fact (a scan, a Paxos record, a download) or lists the [`Effect`]s that must become
//! durable, in order, before the response may be sent. [`State::commit`] applies an effect once it
//! is durable. The engine uses no files, sockets, clocks or threads.
#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

pub mod cache;
mod check;
mod decision;
mod edits;
mod effect;
#[cfg(any(test, feature = "testing"))]
#[allow(missing_docs, clippy::unwrap_used, clippy::expect_used, clippy::panic)]
pub mod fixture;
mod messages;
mod refusal;
mod requests;
mod segment_files;
mod segments;
mod state;

#[cfg(test)]
mod tests;

pub use crate::editlog::Tail;
pub use decision::{Answer, Decision, Facts, Fetch, Query, ScanTarget};
pub use edits::{CommitVerdict, EditsQuery, EditsSource, LastBatch, TailPeriod, journaled_edits};
pub use effect::{Contents, Effect, Failure, Fault, Outcome, SegmentDamage, SegmentFault};
pub use messages::{
    AcceptRecovery, CanRollBack, FinalizeLogSegment, Format, Journal, NewEpoch, PrepareRecovery,
    PurgeLogs, Rejoin, RequestInfo, StartLogSegment,
};
pub use refusal::Refusal;
pub use requests::accept_recovery::accept_recovery;
pub use requests::finalize_log_segment::finalize_log_segment;
pub use requests::journal::{heartbeat, journal};
pub use requests::load::{Mismatch, ResumeState, load};
pub use requests::manifest::{
    Manifest, ManifestEntry, is_formatted, journal_c_time, journal_state, manifest,
};
pub use requests::new_epoch::new_epoch;
pub use requests::prepare_recovery::recovery_delay;
pub use requests::prepare_recovery::{PreparedRecovery, prepare_recovery};
pub use requests::purge::{discard_segments, purge_logs};
pub use requests::repair::{install_synced, note_damaged, note_sound, rejoin, replace_damaged};
pub use requests::start_log_segment::start_log_segment;
pub use requests::upgrade::{
    can_roll_back, finalize_upgrade, format, pre_upgrade, rollback, upgrade,
};
pub use segment_files::SegmentFiles;
pub use state::{OpenSegment, State};
