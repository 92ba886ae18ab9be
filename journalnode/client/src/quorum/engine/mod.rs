//! The calls to a JournalNode, their responses and their errors, without I/O.
#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

mod call;
mod failure;

pub use call::{Answer, Batch, Call, NodeIndex, Outgoing};
pub use failure::NodeFailure;
