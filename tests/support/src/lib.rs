//! The code that the simulation, the tests on real Hadoop and the daemons' own tests share.
//!
//! The tests on real Hadoop cannot depend on the simulation, because Cargo would then build the
//! daemons under test with the simulation's features.

pub mod edits;
pub mod fault;
pub mod fencing;
pub mod fixtures;
pub mod manual;
pub mod namenode;
pub mod proxy;
pub mod schedule;
pub mod scripted_server;
pub mod zookeeper;
