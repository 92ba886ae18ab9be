//! The test doubles that surround a JournalNode in tests, simulations and benchmarks.
//!
//! This crate is separate from `test-support`, so that the tests of `failover` compile no crate
//! under `journalnode/`.

pub mod faulty_disk;
pub mod quorum;
