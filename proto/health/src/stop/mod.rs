//! Tells an operator whether a JournalNode or a DataNode can be stopped. Both `ok-to-stop` commands
//! use this module, which builds on the rules in [`hadoop_peers::restart`].
//!
//! `write_evidence` decides without I/O which nodes the writer reaches, and `stop_check` collects
//! the evidence. `datanodes` decides whether a DataNode can be stopped.

mod command;
mod datanodes;
mod host;
mod host_verdict;
mod stop_check;
mod write_evidence;

pub use command::{JournalChecks, Roles, SiteJournals, StopOptions};
pub use datanodes::{DataNode, DataNodeProbe, DataNodeVerdict, NameNodeClients};
pub use host::WantedHost;
pub use host_verdict::{HostVerdict, JournalVerdict, RoleVerdict};
pub use stop_check::{StopCheck, StopVerdict};
