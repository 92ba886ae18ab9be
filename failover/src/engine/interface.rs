use std::time::Duration;

use bytes::Bytes;

use super::ids::{CallId, RequestId, SessionId, SessionSeq};
use super::{Breadcrumb, Fault, FenceOutcome, LockError, Reason, Refusal, Time};
use crate::types::{ActiveNode, Health, NameNodeId, ServiceState};

/// An input of the engine.
///
/// Before each event the event loop sends [`Event::Contact`] if the ensemble has answered since the
/// last one. It sends [`Event::Tick`] at least every sixth of the session timeout: the engine
/// treats a longer silence as a stall of the whole process.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Event {
    /// A session is open. [`SessionSeq::FIRST`] is opened at start-up and reported first.
    SessionOpened {
        /// The session.
        session: SessionSeq,
        /// The owner that its znodes show.
        owner: SessionId,
        /// The negotiated session timeout.
        timeout: Duration,
        /// The last time when the ensemble confirmed it; before now if this process has stalled.
        contact: Time,
        /// Whether it is the session of the previous process, which may hold the lock. Only for
        /// other users of the engine: `zkfc-rs` opens a new session and takes the lock over.
        resumed: bool,
    },
    /// A session could not be opened.
    SessionNotOpened {
        /// The session.
        session: SessionSeq,
        /// The reason.
        fault: LockError,
    },
    /// The ensemble has confirmed the session, which renews the lease.
    Contact {
        /// The session.
        session: SessionSeq,
        /// The time at which the answered request was sent. The lease starts then.
        at: Time,
    },
    /// A session or its watch reported an event.
    Session(SessionSeq, SessionEvent),
    /// A call was answered.
    Answered(CallId, Answer),
    /// The health of the local NameNode has changed.
    Health(Health),
    /// A task that the controller cannot do without has ended: the health monitor, or one that owed
    /// the answer to a call. The text names it. The controller ends, as in Java.
    HealthMonitorFailed(String),
    /// The local NameNode reported its state. Sent at every check, before the health.
    Reported(ServiceState),
    /// A request to give up the active role (`cedeActive`).
    CedeActive {
        /// The request to answer.
        request: RequestId,
        /// The time to stay out; zero or less: rejoin.
        period_ms: i32,
        /// The caller and its address.
        caller: String,
    },
    /// A request to make the local NameNode active (`gracefulFailover`).
    GracefulFailover {
        /// The request to answer.
        request: RequestId,
        /// The caller and its address.
        caller: String,
    },
    /// A timer has expired.
    Timer(Timer),
    /// A regular event that reports the time.
    Tick,
    /// Ignore all events until resumed.
    Pause {
        /// The caller.
        caller: String,
    },
    /// Resume after a pause.
    Resume {
        /// The caller.
        caller: String,
    },
    /// An operator confirms that this old active is gone.
    ConfirmFenced {
        /// The request to answer.
        request: RequestId,
        /// The old active.
        node: NameNodeId,
        /// The operator.
        caller: String,
    },
    /// Stop the process.
    Stop(Stop),
}

/// The answer to a [`Call`].
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Answer {
    /// The answer to `CreateLock` and `RestoreLock`.
    LockCreated(Result<(), LockError>),
    /// The answer to `StatLock`: the owner, if any.
    LockOwner(Result<Option<SessionId>, LockError>),
    /// The answer to `ReadLock`.
    LockData(Result<Option<Bytes>, LockError>),
    /// The answer to `ReadBreadcrumb`.
    Breadcrumb(Result<Option<Breadcrumb>, LockError>),
    /// The answer to `WriteBreadcrumb`.
    BreadcrumbWritten(Result<(), LockError>),
    /// The answer to `DeleteBreadcrumb`.
    BreadcrumbDeleted(Result<(), LockError>),
    /// The answer to `FindActive`: a NameNode that reports that it is active, if any.
    OtherActive(Option<NameNodeId>),
    /// The answer to `Fence`.
    Fence(FenceOutcome),
    /// The answer to `TransitionToActive` and `TransitionToStandby`: success, or the reason for the
    /// failure.
    Transition(Result<(), String>),
    /// The answer to `CedeActive`.
    Ceded(Result<(), Fault>),
}

/// An event of a session with ZooKeeper.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum SessionEvent {
    /// The session is connected, possibly again.
    Connected,
    /// The connection is lost; the session may still be alive.
    Disconnected,
    /// The ensemble ended the session. Only the ensemble reports this, never a local clock.
    Expired,
    /// The ensemble refuses the credentials.
    AuthFailed,
    /// The watched lock was deleted.
    LockDeleted,
    /// The watched lock was created or its data changed.
    LockChanged,
}

/// The way to stop.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Stop {
    /// Give the lock to another controller at once (SIGTERM).
    HandOver,
    /// Leave the session to be resumed by the next process; the NameNode stays as it is.
    Detach,
}

/// The purpose of a timer. There is one of each: a new setting replaces the previous one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Timer {
    /// Check again whether to be in the election.
    Recheck,
    /// Join again after a failed attempt.
    Rejoin,
    /// Try again to open a session.
    Reopen,
    /// Ask again for the lock after lost connections.
    RetryLock,
    /// Request the lock after others had their chance.
    FlapGuard,
    /// Stop waiting for controllers of NameNodes that are not active.
    CedePeers,
    /// A graceful failover takes too long.
    Graceful,
    /// A stop takes too long.
    Stop,
}

/// An action for the event loop.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Command {
    /// Open a session with ZooKeeper, answered by `SessionOpened` or `SessionNotOpened`.
    OpenSession(SessionSeq),
    /// Close a session, or stop opening it. Its lock is free at once.
    CloseSession(SessionSeq),
    /// Detach a session without ending it, so that the next process can resume it.
    DetachSession(SessionSeq),
    /// Make a call. Its answer carries the number.
    Call(CallId, Call),
    /// Stop fencing and end its processes. No answer is expected.
    AbortFence(CallId),
    /// Log a thread dump of the local NameNode. No answer is expected.
    DumpStacks,
    /// Send [`Event::Timer`] at this time.
    SetTimer(Timer, Time),
    /// Answer a caller.
    Reply(RequestId, Result<(), Refusal>),
    /// End the process.
    Exit {
        /// The exit code.
        code: u8,
        /// The reason, for the log.
        text: String,
    },
}

/// A call of the engine, which is answered by an event.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Call {
    /// Create the ephemeral lock with this data.
    CreateLock(SessionSeq, Bytes),
    /// Query the owner of the lock, and watch it.
    StatLock(SessionSeq),
    /// Read the data of the lock.
    ReadLock(SessionSeq),
    /// Read the breadcrumb.
    ReadBreadcrumb(SessionSeq),
    /// Write the breadcrumb.
    WriteBreadcrumb {
        /// The session to use.
        session: SessionSeq,
        /// The data, which names the next active.
        data: Bytes,
        /// The version to replace; `None` to create it.
        expected: Option<i32>,
    },
    /// Delete the breadcrumb.
    DeleteBreadcrumb {
        /// The session to use.
        session: SessionSeq,
        /// The version that it must still have.
        version: i32,
    },
    /// Make sure that this NameNode is not active: check whether it is already standby or observer,
    /// then call `transitionToStandby`, then run its fencing methods.
    Fence {
        /// The old active, as named in the breadcrumb.
        node: ActiveNode,
        /// Whether to run the methods even on a NameNode that reports that it is still starting.
        force_starting: bool,
    },
    /// Ask the other NameNodes whether one of them is active. This changes none of them.
    FindActive,
    /// Create the znode of the nameservice, which ZooKeeper has lost, with breadcrumb and lock in
    /// the same transaction; only the lock if the znode exists by now. `NoNode`: nothing was
    /// created, because the local NameNode is not active, or not the only active one.
    RestoreLock(SessionSeq, Bytes),
    /// Transition the local NameNode to active. The event loop checks the lease again just before.
    TransitionToActive,
    /// Transition the local NameNode to standby.
    TransitionToStandby,
    /// Ask another controller to leave the election (`cedeActive`).
    CedeActive {
        /// Its NameNode.
        peer: NameNodeId,
        /// The port in the lock; `None` for the configured one.
        zkfc_port: Option<i32>,
        /// The time to stay out; negative: rejoin.
        period_ms: i32,
    },
}

/// The result of an event.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Step {
    /// The commands, in order.
    pub commands: Vec<Command>,
    /// The decisions and their reasons, in order: lines of the log.
    pub reasons: Vec<Reason>,
}

/// The state of a controller.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Status {
    /// Its state in the election.
    pub elector: ElectorState,
    /// Whether it is in the election.
    pub in_election: bool,
    /// The session with ZooKeeper, if there is one.
    pub session: Option<SessionId>,
    /// Whether that session is connected.
    pub connected: bool,
    /// The health of this node's NameNode.
    pub health: Health,
    /// The state requested of this node's NameNode.
    pub service_state: ServiceState,
    /// The last reported state.
    pub reported: Option<ServiceState>,
    /// The time for which it stays out of the election.
    pub delay_left: Duration,
    /// Whether an operator paused it.
    pub paused: bool,
    /// The old active that cannot be fenced.
    pub stuck: Option<Stuck>,
    /// The number of activations within the window of the flap guard.
    pub recent_activations: usize,
}

/// A fencing that fails repeatedly.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Stuck {
    /// The old active.
    pub node: ActiveNode,
    /// The time since the first failed attempt.
    pub stuck_for: Duration,
    /// The number of failed attempts.
    pub attempts: u32,
    /// Whether it has lasted so long that an operator should intervene.
    pub alarm: bool,
}

/// The state of a node in the election (`ActiveStandbyElector.State`).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, derive_more::Display)]
#[display(rename_all = "UPPERCASE")]
pub enum ElectorState {
    /// It is not in the election.
    Init,
    /// It holds the lock, and its NameNode was promoted.
    Active,
    /// Another node holds the lock, and this node's NameNode was demoted.
    Standby,
    /// The holder of the lock is unknown. The NameNode is left as it is.
    Neutral,
}
