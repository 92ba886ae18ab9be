//! Decides whether the DataNodes of one host can be stopped without making files unreadable. The
//! locations of the replicas are too many to list, so the other DataNodes must hold theirs.

mod disks;
mod probe;
mod rules;
#[cfg(test)]
mod tests;

pub use probe::{DataNodeProbe, NameNodeClients};
pub use rules::{DataNode, DataNodeVerdict};
