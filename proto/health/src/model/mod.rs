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
mod host;
mod namenode;
mod nameservice;
mod prediction;
mod pressure;
mod progress;
mod reports;
mod rules;
mod short_names;
mod skipped_check;
mod slow_commands;
mod starts;
mod tailing;
mod verdict;
mod vitals;
mod zookeeper;

pub use election::{
    Election, Failover, FencingTest, Lock, OngoingFailover, Outcome, Pause, Phases,
};
pub use host::{HostFaults, StartObstacle, StoredNamespace};
pub use namenode::{
    Condition, ControllerInfo, Health, LateRole, NameNodeInfo, Readiness, SafeMode, SafeModeCause,
    SelfFencing, ServiceCheck, Stall, StallSign,
};
pub use nameservice::{ClusterInfo, ForeignKind, ForeignNameservice, NameserviceInfo};
pub use prediction::{Precondition, Prediction, QuorumKind, Takeover};
pub use pressure::Pressure;
pub(crate) use pressure::{FULL_HEAP_PERCENT, GcTime, LoadSample, PressureWatch};
pub use progress::{Fact, NameNodeFacts, NameNodeProgress};
pub use reports::ControllerReport;
pub use skipped_check::SkippedCheck;
pub use slow_commands::NO_CALL_TIMEOUT;
pub use starts::{FailedStarts, StartWatch};
pub use tailing::{MIN_TOLERANCE_MS, TailingDelay, TailingPolicy};
pub use verdict::{CommandForm, Level, Margin, Margins, Step, Verdict, Writes};
pub use vitals::{NameNodeSettings, ObserverLag, Vitals};
pub use zookeeper::{EnsembleInfo, ZooKeeperRole, ZooKeeperServerInfo};
