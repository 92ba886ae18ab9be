//! The election logic of the failover controller. It performs no I/O: it decides what to do on each
//! event, and gives the reason.
//!
//! [`Controller::handle`] takes one [`Event`] and returns a [`Step`], which holds the commands to
//! execute in order and the reasons to log. Each call has an ID, and the response to a call that is
//! no longer pending is dropped.
//!
//! # How split-brain is prevented
//!
//! A controller takes the lock, fences the old active NameNode, writes the breadcrumb and calls
//! `transitionToActive`, in that order. Writing the breadcrumb and calling `transitionToActive`
//! each require a *valid session*. A session is valid if the time since the ensemble last confirmed
//! the session is less than the session timeout minus a margin. During that time, the ensemble
//! cannot have given the lock to another node.
//!
//! Fencing needs no valid session, except to raise the epoch. If the session expires, fencing is
//! aborted and its result is dropped. A stall of the process has the same effect, unless an
//! operator's script is running. No script is ever aborted, so it can take effect after the lock
//! has moved, as with Hadoop's ZKFC. Such a script may stop the next active NameNode, but cannot
//! make a NameNode active. This controller requests no lock and promotes no NameNode until its
//! script has ended. Other controllers, and the next process on this host, do not wait for it.
//!
//! The old NameNode counts as fenced if it has stepped down, if a method reports success, or if its
//! self-fencing lease has expired. The lease is claimed only after every script has failed. The
//! engine trusts a script's exit status and an operator's confirmation. If one of those is wrong,
//! as a literal `true` can be, the old NameNode can serve stale reads, and only the JournalNodes'
//! epochs keep it from writing.
//!
//! The `transitionToActive` call itself carries no deadline. The call goes to the same host, so it
//! is assumed to arrive within the margin. If another node wins the election later, it fences this
//! NameNode after the call has arrived. The owner of the lock is checked after every promotion, and
//! the NameNode is transitioned to standby if another node holds the lock.
//! One case remains: the whole host stalls for longer than the session timeout between the decision
//! and the call. Only the JournalNodes' epochs protect against that case.
//!
//! A missing breadcrumb means that no NameNode was active, or that ZooKeeper has lost its data. In
//! that case the other NameNodes are queried first. If one of them reports that it is active, the
//! lock is left to its controller.
//!
//! # How healthy NameNodes are protected
//!
//! A NameNode does not respond while self-fencing has suspended it, and may not respond while it is
//! becoming active. The engine tracks both conditions, so it does not count the missing responses
//! as a failure.
//!
//! A NameNode aborts if it cannot reach a majority of JournalNodes during a transition to active or
//! to standby. The daemon therefore checks the JournalNodes (a *survey*) before it requests the
//! lock for a standby, and before an active NameNode steps down on request.
//!
//! A standby that has transactions that no JournalNode has would skip newer edits. Its controller
//! requests no lock, and refuses a graceful failover before it asks the active NameNode to cede.
//!
//! A missing response is never evidence. Every action beyond those of Hadoop's ZKFC needs a
//! response that justifies it; `docs/design/failover.md` lists these actions.
//!
//! # Duties of the event loop
//!
//! The event loop must deliver the responses of a session in the order of the calls, and each
//! response after the events that preceded it. A later event may overtake a response.
//!
//! The event loop must send [`Event::Contact`] before a response, [`Event::Tick`] on time, and
//! [`Event::Reported`] before [`Event::Health`] at each health check. It must check the session
//! again immediately before it sends `transitionToActive`. A timer that was replaced may still
//! fire.
#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

mod controller;
mod ids;
mod interface;
#[cfg(test)]
mod model_tests;
mod outcome;
mod reason;
mod settings;
mod survey;
#[cfg(test)]
mod tests;
pub(crate) mod time;

use time::BackOff;

pub use controller::Controller;
pub use ids::{CallId, RequestId, SessionId, SessionSeq};
pub(crate) use interface::LocalRole;
pub use interface::{
    Answer, Call, Command, ElectorState, Event, LockWait, SessionEvent, Status, Step, Stop, Stuck,
    Timer,
};
pub(crate) use outcome::STEP_DOWN;
pub use outcome::{ActiveNameNodes, Breadcrumb, Fault, FenceOutcome, HeldLock, LockError, Refusal};
pub use reason::{LeaveReason, Reason};
pub use settings::Settings;
pub use survey::{JournalNodeCount, Observed, Standby, Survey, SurveyPurpose};
pub use time::Time;
