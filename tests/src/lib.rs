//! The harness for tests that span several crates or run against real Hadoop.
//!
//! Processes are real: Hadoop's daemons run from the jars Maven fetched, ours from the binary Cargo
//! built. A test owns what it starts: dropping a handle kills the process group behind it.

pub mod bench;
pub mod chaos;
pub mod cluster;
pub mod compare;
pub mod federation;
pub mod fuzz;
pub mod hadoop;
pub mod inspect;
pub mod kerberos;
pub mod lab;
pub mod object_server;
pub mod process;
pub mod quickstart;
pub mod ssh;
pub mod versions;
pub mod zookeeper;
