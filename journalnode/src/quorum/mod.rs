//! A client of several JournalNodes that are one journal together: what a NameNode's
//! `QuorumJournalManager` does, for tools and tests.
//!
//! [`engine`] decides, without I/O. [`QuorumWriter`] becomes the journal's only writer,
//! [`QuorumReader`] reads what is committed and changes nothing, [`QuorumAdmin`] formats.

mod admin;
pub mod engine;

#[cfg(test)]
mod model_tests;
mod node_client;
mod options;
mod reader;
mod writer;

pub use admin::QuorumAdmin;
pub use engine::{NodeFailure, NodeVote, Phase, QuorumError, QuorumLost, Vote, WriterStatus};
pub use node_client::{NamespaceInfo, NodeManifest};
pub use options::{QuorumOptions, Timeouts};
pub use reader::{CommittedEdits, QuorumReader, ReadError, SegmentReadError};
pub use writer::QuorumWriter;

pub use crate::compat::quorum::Lost;
