//! Decides whether a roll of the edit log, or the shutdown of a JournalNode, would abort the active
//! NameNode. The JournalNode's own restarts and both `ok-to-stop` commands use these rules.
//!
//! `quorum` and `reach_check` make the decisions without I/O. `probe`, `namenodes` and
//! `writer_reach` collect the evidence.

mod namenodes;
mod probe;
mod quorum;
mod reach_check;
mod writer_reach;

pub use namenodes::{NameNodes, RollError};
pub use probe::QuorumProbe;
#[cfg(feature = "testing")]
pub use quorum::quorum;
pub use quorum::{Member, QuorumState, TestFinding, WriterState};
pub use reach_check::{Purpose, REACH_TIMEOUT};
pub use writer_reach::WriterReach;
