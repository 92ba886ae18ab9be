//! A replacement for Hadoop's ZKFailoverController.
//!
//! - [`engine`] makes the decisions, without I/O.
//! - [`coordination`] keeps lock and breadcrumb in ZooKeeper, and [`ledger`] the history and
//!   operators' requests beside them.
//! - [`fence`] fences an old active NameNode; if that fails, `evidence` of its death can replace
//!   fencing. With `self_fencing`, a partitioned controller suspends its NameNode.
//! - [`namenode`] calls NameNodes; [`rpc`] serves other controllers and `hdfs haadmin`.
//! - `cluster` is the state of a cluster as seen from outside, and `overview` combines it for one
//!   page.
//! - [`http`] shows the controller's state; [`tools`] are the operators' commands.
//! - [`settings`] is the typed configuration, and [`cli`] the command line.

pub mod cli;
mod clock;
mod cluster;
mod compat;
pub mod controller;
pub mod coordination;
pub mod daemon;
pub mod engine;
mod evidence;
pub mod fence;
pub mod http;
#[doc(hidden)]
pub mod internal;
pub mod logging;
pub mod namenode;
mod overview;
pub mod rpc;
mod self_fencing;
pub mod settings;
pub mod tools;
pub mod types;

pub use crate::compat::root::{ledger, lock};
