//! A client for a journal that is replicated across several JournalNodes. It is the equivalent of
//! the NameNode's `QuorumJournalManager`.
//!
//! [`engine`] makes the decisions, without I/O. [`QuorumWriter`] becomes the journal's only writer,
//! [`QuorumAdmin`] formats the journal, and [`QuorumReader`] reads as a standby NameNode does.

mod admin;
mod calls;
pub mod engine;
#[cfg(test)]
mod model_tests;
mod reader;
pub mod simulated;
mod writer;

pub use admin::QuorumAdmin;
pub use engine::{NodeFailure, NodeVote, Phase, QuorumError, QuorumLost, Vote, WriterStatus};
pub use journalnode_client::quorum::{NamespaceInfo, NodeManifest, QuorumOptions, Timeouts};
pub use reader::{CommittedEdits, QuorumReader, ReadError, SegmentReadError};
pub use writer::QuorumWriter;
