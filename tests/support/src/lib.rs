//! The code that the simulation and the tests on real Hadoop share.
//!
//! The tests on real Hadoop cannot depend on the simulation, because Cargo would then build the
//! daemons under test with the simulation's features.

pub mod fault;
pub mod schedule;
pub mod zookeeper;
