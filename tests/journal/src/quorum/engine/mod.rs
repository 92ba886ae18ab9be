//! The I/O-free logic of the quorum client. It decides which nodes must agree, which segment to
//! recover, and which call to send next.
//!
//! [`Writer`] consumes events and returns commands, [`Tally`] counts responses, and [`choose`]
//! selects the segment in a recovery. This module uses no sockets, clocks or tasks: the current
//! time is passed in with each event.
#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

mod channel;
mod deadline;
mod error;
mod error_details;
mod events;
mod recover;
mod tally;
mod writer;
#[cfg(test)]
mod writer_tests;

pub use channel::NodeStatus;
pub(crate) use deadline::Deadline;
pub use error::{NodeVote, Operation, QuorumError, QuorumLost};
pub use error_details::{Phase, RecoveryContradiction};
pub use events::{Command, Event, Order, RoundId};
pub use journalnode_client::quorum::engine::*;
pub use recover::{Choice, choose, newest_segment, next_epoch};
pub use tally::{Tally, Verdict, Vote};
pub use writer::{Writer, WriterStatus};
