//! Read-only clients for the JournalNodes of a journal.

mod beans;
mod node_client;

pub use beans::JournalBeans;
pub use node_client::{Caller, JournalNodeClient};

pub use crate::compat::JournalReader;
