//! A client for a journal that is replicated across several JournalNodes. It is the equivalent of
//! the NameNode's `QuorumJournalManager`, for use by tools and tests.
//!
//! [`engine`] makes the decisions, without I/O. [`QuorumWriter`] becomes the journal's only writer,
//! and [`QuorumAdmin`] formats the journal. For tests, `QuorumReader` reads as a standby NameNode
//! does.

mod admin;
pub mod engine;

#[cfg(test)]
mod model_tests;
mod node_client;
mod options;
#[cfg(feature = "testing")]
mod reader;
#[cfg(feature = "testing")]
pub mod simulated;
mod writer;

pub use admin::QuorumAdmin;
pub use engine::{
    Answer, Batch, Call, NodeFailure, NodeIndex, NodeVote, Outgoing, Phase, QuorumError,
    QuorumLost, Vote, WriterStatus,
};
pub use node_client::{NamespaceInfo, NodeClient, NodeManifest, call_nodes, names};
pub use options::{QuorumOptions, Timeouts};
#[cfg(feature = "testing")]
pub use reader::{CommittedEdits, QuorumReader, ReadError, SegmentReadError};
pub use writer::QuorumWriter;
