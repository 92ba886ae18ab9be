use std::time::Duration;

use bytes::Bytes;

use super::ids::{CallId, RequestId, SessionId, SessionSeq};
use super::{
    ActiveNameNodes, Breadcrumb, Fault, FenceOutcome, HeldLock, LockError, Reason, Refusal, Survey,
    SurveyPurpose, Time,
};
use crate::types::{ActiveNode, Health, NameNodeId, ServiceState};

/// An input of the engine.
///
/// Before each event, the event loop sends [`Event::Contact`] if the ensemble has responded since
/// the previous event. The loop sends [`Event::Tick`] at least every sixth of the session timeout,
/// because the engine treats a much longer gap as a stall of the whole process.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Event {
    /// A session is open. [`SessionSeq::FIRST`] is opened at start-up and reported first.
    SessionOpened {
        /// The session.
        session: SessionSeq,
        /// The ZooKeeper session ID, which appears as the owner of the session's ephemeral znodes.
        owner: SessionId,
        /// The negotiated session timeout.
        timeout: Duration,
        /// The last time at which the ensemble confirmed the session. This time is in the past if
        /// the process has stalled.
        contact: Time,
    },
    /// A session could not be opened.
    SessionNotOpened {
        /// The session.
        session: SessionSeq,
        /// The reason.
        fault: LockError,
    },
    /// The ensemble has confirmed the session, which extends its validity.
    Contact {
        /// The session.
        session: SessionSeq,
        /// The send time of the confirmed request. The validity counts from that time.
        at: Time,
    },
    /// A session or its watch reported an event.
    Session(SessionSeq, SessionEvent),
    /// A call has returned.
    Answered(CallId, Answer),
    /// The health of the local NameNode, which may be unchanged since the last health event.
    Health(Health),
    /// An essential task has terminated: the health monitor, or a task that was executing a call.
    /// The text names the task. The controller exits, as Hadoop's ZKFC does.
    HealthMonitorFailed(String),
    /// The local NameNode reported its state. Sent at every check, before the health event.
    Reported(ServiceState),
    /// A request to give up the active role (`cedeActive`).
    CedeActive {
        /// The request to reply to.
        request: RequestId,
        /// The time to stay out of the election. Zero or less means to rejoin.
        period_ms: i32,
        /// The caller and its address.
        caller: String,
    },
    /// A request to make the local NameNode active (`gracefulFailover`).
    GracefulFailover {
        /// The request to reply to.
        request: RequestId,
        /// The caller and its address.
        caller: String,
    },
    /// A timer has expired.
    Timer(Timer),
    /// A periodic event that reports the current time.
    Tick,
    /// Pause automatic failover: this node neither joins nor leaves the election by itself.
    Pause {
        /// The caller.
        caller: String,
    },
    /// Resume after a pause.
    Resume {
        /// The caller.
        caller: String,
    },
    /// An operator confirms that this old active NameNode is down.
    ConfirmFenced {
        /// The request to reply to.
        request: RequestId,
        /// The old active.
        node: NameNodeId,
        /// The operator.
        caller: String,
    },
    /// Stop the process.
    Stop(Stop),
    /// Self-fencing has suspended the local NameNode.
    Suspended,
    /// The local NameNode is no longer suspended: it was resumed, or it has exited.
    SuspensionEnded,
    /// A health check has timed out. Unlike [`Event::Health`], this event is
    /// sent for every timeout, because the engine may ignore some timeouts.
    HealthCheckTimedOut {
        /// The start of the check.
        since: Time,
    },
    /// `transitionToActive` got no response in time, and may still be running.
    PromotionTimedOut(CallId, String),
    /// `transitionToActive` was not sent, because a check just before the call failed.
    PromotionNotSent(CallId, String),
    /// Whether the local NameNode is known to have transactions that the journal lacks. This event
    /// precedes the result of the survey that has found out.
    Diverged(bool),
    /// Another node holds the lock, and its NameNode has reported that it is active.
    LockHolderActive {
        /// The time of the report.
        at: Time,
    },
    /// The result of `FindActive` if no NameNode reported being active, but some did not respond.
    ActiveUnknown(CallId),
    /// The lock belongs to this session, and has this controller's own data. This event precedes
    /// the response to `StatLock`.
    EarlierSession(SessionId),
    /// An operator's fencing script has started or ended. Aborting fencing does not end a script.
    ScriptRunning(bool),
    /// The caller of this request no longer waits for the reply.
    CallerGone(RequestId),
    /// The periodic check of the lock is due.
    LockCheckDue,
}

/// The response to a [`Call`].
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Answer {
    /// The response to `RestoreLock`, and to `CreateLock` unless the lock exists.
    LockCreated(Result<(), LockError>),
    /// The response to `CreateLock` if the lock exists.
    LockHeld(Result<HeldLock, LockError>),
    /// The response to `TakeOverLock`.
    LockTakenOver(Result<(), LockError>),
    /// The response to `ListActives`.
    Actives(Result<ActiveNameNodes, LockError>),
    /// The response to `StatLock`: the owner, if any.
    LockOwner(Result<Option<SessionId>, LockError>),
    /// The response to `ReadLock`.
    LockData(Result<Option<Bytes>, LockError>),
    /// The response to `ReadBreadcrumb`.
    Breadcrumb(Result<Option<Breadcrumb>, LockError>),
    /// The response to `WriteBreadcrumb`.
    BreadcrumbWritten(Result<(), LockError>),
    /// The response to `DeleteBreadcrumb`.
    BreadcrumbDeleted(Result<(), LockError>),
    /// The response to `FindActive`: a NameNode that reports that it is active, if any.
    OtherActive(Option<NameNodeId>),
    /// The response to `Fence`.
    Fence(FenceOutcome),
    /// The response to `TransitionToActive` and `TransitionToStandby`: success, or the reason for
    /// the failure.
    Transition(Result<(), String>),
    /// The response to `CedeActive`.
    Ceded(Result<(), Fault>),
    /// The response to `Survey`.
    Survey(Survey),
    /// The response to `RequestTakeover`: why the standby's controller has not taken over.
    TakeoverRefused(String),
}

/// An event of a session.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, derive_more::Display)]
pub enum SessionEvent {
    /// The ensemble is unreachable. The session may still be alive, but the client cannot verify
    /// that.
    #[display("disconnected")]
    Disconnected,
    /// The ensemble is reachable again and the session is alive. The caller must query any changes
    /// that it has missed.
    #[display("connected")]
    Connected,
    /// The ensemble has ended the session and deleted its lock. Expiry is never inferred from a
    /// local clock.
    #[display("session expired")]
    Expired,
    /// The ensemble rejected the credentials. The session has ended.
    #[display("authentication failed")]
    AuthFailed,
    /// The lock was deleted.
    #[display("lock deleted")]
    LockDeleted,
    /// The lock was taken or written, or a change may have been missed. The caller must query the lock
    /// again.
    #[display("lock changed")]
    LockChanged,
}

/// How the controller stops.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Stop {
    /// Fail over to another controller immediately (SIGTERM).
    HandOver,
    /// Leave the session open, so that the next process can take over the lock. The NameNode's
    /// state is not changed.
    Detach,
}

/// The purpose of a timer. There is at most one timer for each purpose, so setting it again
/// replaces it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Timer {
    /// Re-evaluate whether this node should be in the election.
    Recheck,
    /// Join again after a failed attempt.
    Rejoin,
    /// Try again to open a session.
    Reopen,
    /// Check the lock again, and request it if it is free. This timer is set after lost
    /// connections, while the znode of the nameservice is missing, and after a survey has delayed a
    /// takeover.
    RetryLock,
    /// Request the lock after the head start that an active NameNode gets after a ZooKeeper outage.
    HeadStart,
    /// Stop waiting for the controllers of non-active NameNodes to cede.
    CedePeers,
    /// A graceful failover has timed out.
    Graceful,
    /// The shutdown has timed out.
    Stop,
}

/// An action for the event loop.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Command {
    /// Open a session with ZooKeeper, answered by `SessionOpened` or `SessionNotOpened`.
    OpenSession(SessionSeq),
    /// Close a session, or stop opening it. Its lock is released immediately.
    CloseSession(SessionSeq),
    /// Abandon a session without closing it, so that its lock remains for the next process.
    DetachSession(SessionSeq),
    /// Start the given [`Call`]. Its response carries the same ID.
    Call(CallId, Call),
    /// Abort fencing and terminate its SSH commands. No response is expected.
    AbortFence(CallId),
    /// Do not send this call any more, because its reason has ended.
    Cancel(CallId),
    /// Mark the lock, so that a later session of this controller can take it over. No response is
    /// expected.
    MarkLock(SessionSeq),
    /// Begin or end the measurement of the wait for the lock. A lease record may be older by that
    /// time.
    MeasureWait(LockWait),
    /// Log a thread dump of the local NameNode. No response is expected.
    DumpStacks,
    /// Send [`Event::Timer`] at this time.
    SetTimer(Timer, Time),
    /// Reply to a caller.
    Reply(RequestId, Result<(), Refusal>),
    /// Exit the process.
    Exit {
        /// The exit code.
        code: u8,
        /// The reason, for the log.
        text: String,
    },
}

/// A change in this node's wait for a free lock.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum LockWait {
    /// The lock is free.
    Begun,
    /// A node has won the lock.
    Ended,
    /// This node has left the election.
    Abandoned,
}

/// A call that the engine requests. Its result comes back as an event.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Call {
    /// Create the ephemeral lock with this data.
    CreateLock(SessionSeq, Bytes),
    /// Replace a marked lock with a lock of this session, and write the breadcrumb, in one
    /// transaction.
    TakeOverLock {
        /// The session to use.
        session: SessionSeq,
        /// The data of the lock and of the breadcrumb.
        data: Bytes,
        /// The version that the breadcrumb must still have.
        breadcrumb_version: i32,
    },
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
        /// The breadcrumb's data, which names the next active NameNode.
        data: Bytes,
        /// The version to replace, or `None` to create the breadcrumb.
        expected: Option<i32>,
    },
    /// Delete the breadcrumb.
    DeleteBreadcrumb {
        /// The session to use.
        session: SessionSeq,
        /// The version that the breadcrumb must still have.
        version: i32,
    },
    /// Make sure that this NameNode is not active: check whether it is already standby or observer,
    /// then call `transitionToStandby`, then run its fencing methods or wait for its self-fencing
    /// lease to expire.
    Fence {
        /// The old active, as named in the breadcrumb.
        node: ActiveNode,
        /// Whether to run the fencing methods even if the NameNode reports that it is still
        /// starting.
        force_starting: bool,
    },
    /// Query the other NameNodes to find out whether one of them is active. This does not change
    /// their state.
    FindActive,
    /// Like `FindActive`, but a NameNode that reports that it is unhealthy does not count.
    FindHealthyActive,
    /// Query all NameNodes for their states, after the earlier calls of this session.
    ListActives(SessionSeq),
    /// Recreate the znode of the nameservice after ZooKeeper has lost it, with the breadcrumb and
    /// the lock in the same transaction. If the znode exists by now, create only the lock.
    RestoreLock(SessionSeq, Bytes),
    /// Transition the local NameNode to active. The event loop checks the session again just before
    /// it sends the call.
    TransitionToActive,
    /// Transition the local NameNode to standby.
    TransitionToStandby,
    /// Ask another controller to leave the election (`cedeActive`).
    CedeActive {
        /// The NameNode whose controller receives the request.
        peer: NameNodeId,
        /// The controller's port as recorded in the lock, or `None` for the configured port.
        zkfc_port: Option<i32>,
        /// The time to stay out of the election. A negative value means to rejoin.
        period_ms: i32,
    },
    /// Check the other servers that a failover depends on.
    Survey(SurveyPurpose),
    /// Ask the controller of this standby to take over (`gracefulFailover`). That controller agrees
    /// by calling `cedeActive`, and this process then exits before the response.
    RequestTakeover(NameNodeId),
}

/// The engine's output for one event.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Step {
    /// The commands, in order.
    pub commands: Vec<Command>,
    /// The decisions and their reasons, in order. Each becomes a log line.
    pub reasons: Vec<Reason>,
}

/// The state of a controller.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Status {
    /// The state of this node in the election.
    pub elector: ElectorState,
    /// Whether this node is in the election.
    pub in_election: bool,
    /// The session with ZooKeeper, if there is one.
    pub session: Option<SessionId>,
    /// Whether the ZooKeeper session is connected.
    pub connected: bool,
    /// The health of this node's NameNode.
    pub health: Health,
    /// The state requested of this node's NameNode.
    pub service_state: ServiceState,
    /// The last reported state.
    pub reported: Option<ServiceState>,
    /// How much longer this node stays out of the election.
    pub delay_left: Duration,
    /// Whether an operator has paused the controller.
    pub paused: bool,
    /// The old active that cannot be fenced.
    pub stuck: Option<Stuck>,
    /// The number of activations within [`Settings::flapping_window`](super::Settings::flapping_window).
    pub recent_activations: usize,
    /// Whether this node's NameNode has transactions that the journal lacks.
    pub has_diverged: bool,
}

/// An old active NameNode that this node has recently failed to fence, at least once.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Stuck {
    /// The old active.
    pub node: ActiveNode,
    /// The time since the first failed attempt.
    pub stuck_for: Duration,
    /// The number of failed attempts.
    pub attempts: u32,
    /// Whether fencing has failed so often that an operator should intervene.
    pub alarm: bool,
}

/// The state of a node in the election (`ActiveStandbyElector.State`).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, derive_more::Display)]
#[display(rename_all = "UPPERCASE")]
pub enum ElectorState {
    /// The node is not in the election.
    Init,
    /// The node holds the lock, and its NameNode was promoted.
    Active,
    /// Another node holds the lock, and this node's NameNode was demoted.
    Standby,
    /// The holder of the lock is unknown. The NameNode is left as it is.
    Neutral,
}

/// The engine's view of the local NameNode's role. Self-fencing depends on this role.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) enum LocalRole {
    /// The NameNode is active, this controller holds the lock, and the breadcrumb names it.
    Active,
    /// This controller has reacquired the lock, and no other NameNode was active in the meantime.
    Reclaiming,
    /// The NameNode has confirmed that it is standby or observer.
    SteppedDown,
    /// The NameNode may be active, and another controller may hold the lock.
    #[default]
    Unknown,
}
