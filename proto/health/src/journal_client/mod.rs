//! The client for one JournalNode, and the parser of the node's JMX beans.

mod access_test;
mod beans;
mod node_client;

pub(crate) use access_test::NEEDS_LOGIN;
pub use access_test::test_access;
pub use beans::JournalBeans;
pub use node_client::{Caller, JournalNodeClient};
