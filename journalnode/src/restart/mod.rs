//! Lets JournalNodes restart in any order without aborting the active NameNode.
//!
//! After one failed write, a NameNode excludes a JournalNode until the next segment starts
//! (HDFS-15060). If that leaves no majority, the NameNode aborts. An excluded node therefore
//! requests a roll of the edit log, and a node that is told to stop waits until the quorum no
//! longer needs it. See `docs/decisions.md` for the safety argument.
//!
//! [`quorum`] and [`schedule`] make the decisions without I/O. [`probe`] and [`namenodes`] poll the
//! other servers. [`roll_requester`], [`shutdown_guard`] and [`missing_journal`] pass the poll
//! results to the decision logic and act on the outcome.

mod configured;
mod coordinator;
mod missing_journal;
#[cfg(test)]
mod model_tests;
mod namenodes;
mod probe;
mod quorum;
mod report;
mod roll_requester;
mod schedule;
mod shutdown_guard;

pub(crate) use configured::ConfiguredJournal;
pub(crate) use coordinator::{RestartCoordinator, RestartOptions};
pub(crate) use hadoop_cluster::internal::ClusterAccess;
pub(crate) use namenodes::{NameNodes, RollError};
pub(crate) use probe::QuorumProbe;
pub(crate) use quorum::{QuorumState, WriterState};
pub(crate) use report::RestartReport;
