//! Restarts of JournalNodes under a seed, with the shipped roll requests, shutdown guard and
//! `ok-to-stop`. The reference is the same JournalNode with its restart settings turned off.
//!
//! If the schedule has controllers, both runs use `zkfc-rs`, so that only the JournalNodes differ.

mod checks;
mod cluster;
mod comparison;
mod generator;
mod outcomes;

pub use checks::{EXPECTED, judge};
pub use cluster::run;
pub use generator::generate;
