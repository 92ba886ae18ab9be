//! A replacement for Hadoop's ZKFailoverController.
//!
//! - [`election`] makes the decisions, without I/O, and [`runtime`] carries them out.
//! - [`fence`] fences an old active NameNode. With `self_fencing`, a partitioned controller suspends
//!   its own NameNode.
//! - [`zookeeper`], [`namenode`] and `journals` are the clients of the three kinds of servers.
//! - [`rpc`] serves other controllers and `hdfs haadmin`.
//! - [`monitor`] serves the status and the metrics, and [`tools`] are the operator commands.
//! - [`settings`] is the typed configuration, and [`cli`] handles the command line.

pub mod cli;
mod clock;
pub mod daemon;
pub mod election;
pub mod fence;
mod journals;
pub mod logging;
pub mod monitor;
pub mod namenode;
pub mod rpc;
pub mod runtime;
mod self_fencing;
pub mod settings;
pub mod simulation;
pub mod tools;
pub mod types;
pub mod zookeeper;
