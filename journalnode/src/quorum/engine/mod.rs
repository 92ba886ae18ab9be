//! The client side without I/O: it decides which nodes must agree, what to recover, and what to
//! send next.
//!
//! [`Writer`] takes events and gives commands; [`Tally`] counts answers; [`choose`] is the rule of
//! a recovery. This module uses no sockets, clocks or tasks: the time is a value that comes with
//! each event.
#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

mod call;
mod channel;
mod deadline;
mod error;
mod error_details;
mod op_decoder;
mod recover;
mod tally;
mod writer;
#[cfg(test)]
mod writer_tests;

pub use call::{Answer, Batch, Call, Command, Event, Order, Outgoing, RoundId};
pub use channel::NodeStatus;
pub use deadline::Deadline;
pub use error::{NodeVote, Operation, QuorumError, QuorumLost};
pub use error_details::{Phase, RecoveryContradiction};
pub use op_decoder::{BadOp, Op, OpDecoder, agreed_prefix};
pub use recover::{Choice, choose, newest_segment, next_epoch};
pub use tally::{NodeFailure, NodeIndex, Tally, Verdict, Vote};
pub use writer::{Writer, WriterStatus};

pub use crate::compat::quorum_engine::{Lost, RecoveryFault};
