//! The controller's client for NameNodes (`HAServiceProtocol`).
//!
//! [`NameNode`] makes the calls, each with a timeout that includes connecting. [`HealthMonitor`]
//! watches a NameNode and reports its health. [`ThreadDump`] logs an unhealthy NameNode's threads.

mod client;
mod fault;
mod gc_pause;
mod health;
mod namespace;
mod process;
mod protocol;
mod thread_dump;
mod transition;

pub use client::CallOptions;
pub(crate) use client::{BoundedClient, rpc_target};
pub use fault::{Fault, FaultKind};
pub(crate) use hadoop_peers::state::Suspension;
pub use health::{HealthMonitor, HealthReport};
pub(crate) use health::{ReportedRelease, TimedOutCheck};
pub(crate) use namespace::{NAMENODE_PROTOCOL, namespace_info};
pub(crate) use process::{NameNodeProcess, SilenceCause};
pub use protocol::{NameNode, ServiceStatus};
pub use thread_dump::{ThreadDump, ThreadDumpError};
pub(crate) use transition::{longest_transition, transition_deadline};
