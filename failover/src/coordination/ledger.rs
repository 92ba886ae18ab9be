//! The ledger is the data that controllers and operators keep in ZooKeeper next to the lock: the
//! failover history, a pause, and an operator's confirmation that an old active NameNode is down.
//!
//! The ledger is stored below `zkfc-rs` in the znode of the nameservice, with the same ACL as the
//! lock. Hadoop's ZKFC does not read it.

pub use super::history::{FailoverRecord, History, Outcome, Phases};
pub use super::ledger_api::{Confirmation, LedgerError, NameNodeFailure, OperatorRequests, Pause};
pub use super::zookeeper::ledger::ZooKeeperLedger;
