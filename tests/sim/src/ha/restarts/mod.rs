//! Restarts of JournalNodes under a seed, with the shipped roll requests, shutdown guard and
//! `ok-to-stop`. The reference is the same JournalNode with its restart settings turned off.
//!
//! The cluster has no controllers, so every abort of a NameNode is due to the JournalNodes.

mod checks;
mod cluster;
mod generator;

pub use checks::judge;
pub use cluster::run;
pub use generator::generate;
