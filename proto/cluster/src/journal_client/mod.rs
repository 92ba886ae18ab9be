//! The client for one JournalNode, and the parser of the node's JMX beans.

mod beans;
mod node_client;

pub use beans::JournalBeans;
pub use node_client::{Caller, JournalNodeClient};
