//! The election logic of the failover controller, without I/O: it decides what to do on each event,
//! and why.
//!
//! [`Controller::step`] takes one [`Event`] and returns a [`Step`]: commands to execute in order,
//! and reasons to log. Calls are numbered, and an answer to a call that is no longer pending is
//! dropped.
//!
//! # How two active NameNodes are prevented
//!
//! The order is lock, fence, breadcrumb, `transitionToActive`. Each step needs a *lease*: the
//! ensemble has confirmed the session less than its timeout, minus a margin, ago, so it cannot have
//! given the lock to another node. The call to the NameNode itself carries no lease. It goes to the
//! same host, so it is assumed to arrive within the margin; another node that wins later fences
//! this NameNode after that. If the answer arrives after the lease has expired, the NameNode is
//! transitioned to standby at once, and after every promotion the owner of the lock is checked. One
//! case remains: a whole host that stalls between decision and call for longer than a session. Only
//! the epochs of the JournalNodes cover it.
//!
//! Without a breadcrumb there was no active, or ZooKeeper has lost its data. Then the other
//! NameNodes are asked first, and the lock is left to one that reports that it is active.
//!
//! # How healthy NameNodes are protected
//!
//! A NameNode does not respond while self-fencing has suspended it, or while it is becoming active.
//! The engine caused both states or knows of them, so it does not count that silence as a failure.
//!
//! Both transitions abort a NameNode that cannot reach a majority of JournalNodes. So the daemon
//! surveys the JournalNodes before it requests the lock for a standby, and before an active NameNode
//! steps down on request.
//!
//! # Duties of the event loop
//!
//! It sends [`Event::Contact`] before an answer, [`Event::Tick`] in time, and [`Event::Reported`]
//! before [`Event::Health`] at each check. It checks the lease again right before it sends
//! `transitionToActive`. A timer that was replaced may still fire.
#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

mod controller;
mod ids;
mod input;
mod interface;
#[cfg(test)]
mod model_tests;
mod outcome;
mod reason;
mod settings;
#[cfg(test)]
mod tests;
pub(crate) mod time;

use time::BackOff;

pub use controller::Controller;
pub use ids::{CallId, RequestId, SessionId, SessionSeq};
pub(crate) use input::{
    EngineInput, EngineOutput, LocalRole, Note, Standby, Survey, SurveyPurpose,
};
pub use interface::{
    Answer, Call, Command, ElectorState, Event, SessionEvent, Status, Step, Stop, Stuck, Timer,
};
pub use outcome::{Breadcrumb, Evidence, Fault, FenceOutcome, LockError, Refusal};
pub use reason::{LeaveReason, Reason};
#[cfg(test)]
pub(crate) use settings::Mutant;
pub use settings::{EvidencePolicy, FlapGuard, Settings};
pub use time::Time;

pub use crate::compat::engine::{CallNo, Leaving, LockFault, OwnerId, RequestNo, SessionNo};
