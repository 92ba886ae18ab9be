//! The calls that write a journal on its JournalNodes, with Hadoop's keys for their timeouts.
//!
//! `restore --in-place` sends each call to all nodes. The writer that needs only a majority, as a
//! NameNode does, is in `tests/journal`.

pub mod engine;
mod node_client;
mod options;

pub use node_client::{NamespaceInfo, NodeClient, NodeManifest};
pub use options::{QuorumOptions, Timeouts};
