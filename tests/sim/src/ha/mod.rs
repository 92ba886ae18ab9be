//! A whole HA cluster under a seed: the shipped controllers with their lease watchdogs, real
//! JournalNodes, and models of the NameNodes, ZooKeeper and sshd. All timeouts have their defaults.
//!
//! A seed produces a fault schedule and an order of tasks. The schedule runs once with `zkfc-rs`,
//! and at least once with a model of Hadoop's ZKFC. The seed fails if the run with `zkfc-rs`
//! violates a property, or suffers harm that the model avoids.

pub mod archive;
mod checks;
mod cluster;
mod coincidence;
mod fault_traits;
mod generator;
mod hosts;
mod impact;
mod kernel;
mod log;
mod rates;
mod record;
mod reference;
pub mod restarts;
mod run;
#[cfg(test)]
mod scenarios;
mod shrink;
mod topology;

pub use checks::{EXPECTED, EXPECTED_WITHOUT_LEASE, Expected, Verdict, judge, rejudge};
pub use coincidence::accept_coincidence;
pub use generator::generate;
pub use impact::Impact;
pub use log::capture_logs;
pub use record::Record;
pub use run::{RunPlan, run};
pub use shrink::shrink;
pub use topology::Daemons;
