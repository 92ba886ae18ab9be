//! The cluster model: the state that a poll collects from a cluster, and the rules that assess this
//! state.
//!
//! The overview page, the metrics, `zkfc-rs status`, `zkfc-rs doctor` and `journalnode status` all
//! read this model, so they cannot disagree. `poll` populates the model. This module does
//! no I/O.
//!
//! A `…_ms` value that is a point in time, such as `at_ms` or `began_ms`, is in milliseconds since
//! 1970. The other `…_ms` values are durations.

mod election;
mod first_responses;
mod host;
mod hours;
mod journal;
mod namenode;
mod nameservice;
mod parts;
mod poll_error;
mod prediction;
mod reports;
mod rules;
mod short_names;
mod skipped_check;
mod sources;
mod suspension;
mod tailing;
mod text;
mod verdict;
mod zookeeper;

pub use crate::ha_service::NameNodeState;
pub use election::{
    Election, Failover, FencingTest, Lock, OngoingFailover, Outcome, Pause, Phases,
};
pub use first_responses::FirstResponses;
pub use host::{AccessResult, HostFaults, JournalAccess, StartObstacle, StoredNamespace};
pub use hours::{Hours, JournalNodeHours};
pub use journal::methods::{
    DELAY_READS_METHOD, KEEP_JOURNAL_METHOD, KeepJournalRequest, TEST_DISK_METHOD,
};
pub use journal::quorum::JournalQuorum;
pub use journal::restart::{RestartReport, ShutdownPhase};
pub use journal::standing::Standing;
pub use journal::sync_state::SyncState;
pub use journal::{
    Archive, ExpectedTxids, IndexProgress, JournalInfo, JournalNodeDetails, JournalNodeInfo,
    LogEnd, full_disk, set_aside_foreign_nodes,
};
pub use namenode::{
    Condition, ControllerInfo, Fact, Health, Implementation, LateRole, NameNodeFacts, NameNodeInfo,
    NameNodeProgress, Readiness, SafeMode, SafeModeCause, SelfFencing, ServiceCheck, Stall,
    StallSign,
};
pub use nameservice::{ClusterInfo, ForeignKind, ForeignNameservice, NameserviceInfo};
pub use parts::{FailedParts, JournalPartFailures, PartFailure};
pub(crate) use poll_error::is_restricted;
pub use poll_error::{PollError, PollErrorKind, Polled};
pub use prediction::{Precondition, Prediction, QuorumKind, Takeover};
pub use reports::{ArchiveReport, ArchiverStartReport, ArchiverStatus, ControllerReport};
pub use skipped_check::SkippedCheck;
pub use sources::{SilentSource, Sources, record_poll};
pub use suspension::Suspension;
pub use tailing::{FinalizedSegment, MIN_TOLERANCE_MS, TailingDelay, TailingPolicy};
pub use text::Text;
pub use verdict::{Level, Margin, Margins, Step, Verdict, Writes};
pub use zookeeper::{EnsembleInfo, ZooKeeperRole, ZooKeeperServerInfo};
