//! Decides whether a JournalNode can be stopped without aborting the active NameNode. Both
//! `ok-to-stop` commands and the JournalNode's own restarts use these rules.
//!
//! `quorum`, `reach_check` and `write_evidence` make the decisions without I/O. `probe`,
//! `namenodes`, `stop_check` and `writer_reach` collect the evidence. `datanodes` decides whether
//! a DataNode can be stopped. `command` runs both commands, and `host_verdict` is their output.

mod command;
mod datanodes;
mod host;
mod host_verdict;
mod namenodes;
mod probe;
mod quorum;
mod reach_check;
mod stop_check;
mod write_evidence;
mod writer_reach;

pub use command::{JournalChecks, Roles, SiteJournals, StopOptions};
pub use datanodes::{DataNode, DataNodeProbe, DataNodeVerdict};
pub use host::WantedHost;
pub use host_verdict::{HostVerdict, JournalVerdict, RoleVerdict};
pub use namenodes::{NameNodes, RollError};
pub use probe::QuorumProbe;
#[cfg(feature = "testing")]
pub use quorum::quorum;
pub use quorum::{Member, QuorumState, TestFinding, WriterState};
pub use reach_check::{Purpose, REACH_TIMEOUT};
pub use stop_check::{StopCheck, StopVerdict};
pub use writer_reach::WriterReach;
