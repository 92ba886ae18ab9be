//! The client for one JournalNode, and the parser of the node's JMX beans.

mod access_test;
mod beans;
mod node_client;

pub use access_test::test_access;
pub(crate) use access_test::test_login;
pub use beans::JournalBeans;
pub use node_client::{Caller, JournalNodeClient, Q_JOURNAL_PROTOCOL};
