//! A replacement for Hadoop's ZKFailoverController.
//!
//! - [`engine`] makes the decisions, without I/O.
//! - [`coordination`] stores the lock and the breadcrumb in ZooKeeper, and [`ledger`] stores the
//!   failover history and operator requests next to them.
//! - [`fence`] fences an old active NameNode. If fencing fails, `evidence` that the NameNode is
//!   dead can replace it. With `self_fencing`, a partitioned controller suspends its own NameNode.
//! - [`namenode`] is the client for NameNodes; [`rpc`] serves other controllers and `hdfs haadmin`.
//! - `cluster` queries the state of a cluster, and `overview` collects it for the overview page.
//! - [`http`] serves the controller's status and metrics; [`tools`] are the operator commands.
//! - [`settings`] and `daemon_settings` are the typed configuration, and [`cli`] handles the
//!   command line.

pub mod cli;
mod clock;
mod cluster;
pub mod controller;
pub mod coordination;
pub mod daemon;
mod daemon_settings;
pub mod engine;
mod evidence;
pub mod fence;
pub mod http;
pub mod logging;
pub mod namenode;
mod overview;
pub mod rpc;
mod self_fencing;
pub mod settings;
pub mod simulation;
pub mod tools;
pub mod types;
