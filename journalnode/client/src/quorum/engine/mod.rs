//! The calls to a JournalNode, their responses and their errors, without I/O. [`Tally`] counts the
//! responses of several nodes.
#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

mod call;
mod error;
mod error_details;
mod tally;

pub use call::{Answer, Batch, Call, Outgoing};
pub use error::{NodeVote, Operation, QuorumError, QuorumLost};
pub use error_details::{Phase, RecoveryContradiction};
pub use tally::{NodeFailure, NodeIndex, Tally, Verdict, Vote};
