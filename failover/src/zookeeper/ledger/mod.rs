//! The ledger is the data that controllers and operators keep in ZooKeeper next to the lock: the
//! failover history, a pause, and an operator's confirmation that an old active NameNode is down.
//!
//! The controllers share these znodes below `/hadoop-ha/NAMESERVICE`:
//!
//! ```text
//! zkfc-rs/history             one JSON line for each of the last 100 failovers
//! zkfc-rs/paused              exists while automatic failover is paused
//! zkfc-rs/confirmed-fenced    a confirmation, valid for one breadcrumb and used once
//! zkfc-rs/failed              why the active NameNode failed, for the successor's history entry
//! zkfc-rs/self-fencing        the lease record of the active NameNode
//! zkfc-rs/candidate-NAMENODE  ephemeral: a zkfc-rs in the election, which could rely on a lease
//! zkfc-rs-format              the NameNode that bootstrap allows to format; empty afterwards
//! zkfc-rs-cluster-id          the cluster ID that bootstrap proposes; the oldest proposal wins
//! ```
//!
//! A local file on each controller's host would be lost with the host, and the loss of a host is
//! precisely when a failover occurs. Sending a request to each controller would reach only the
//! controllers that are running. ZooKeeper has neither problem. All controllers see the same data,
//! and the lock's ACL determines who may change the data. Hadoop's ZKFC ignores these znodes, and
//! `-formatZK` deletes them.
//!
//! The history is a single znode that is replaced with a version check, so the limit on the number
//! of entries holds even if a process crashes during an update. A confirmation is consumed in a
//! transaction that also checks the breadcrumb. During an outage of ZooKeeper, a controller keeps
//! the pause state that it read last.

mod explanation;
mod history;
mod requests;
mod store;

pub use explanation::Explanation;
pub use history::{FailoverRecord, History, Outcome, Phases};
pub use requests::{Confirmation, LedgerError, NameNodeFailure, OperatorRequests, Pause};
pub use store::ZooKeeperLedger;
