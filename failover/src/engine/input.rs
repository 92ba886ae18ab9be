//! The daemon's interface to the engine. It extends the public [`Event`] and [`Step`], which cannot
//! gain variants or fields without a breaking change.

use std::time::Duration;

use super::{CallId, Event, RequestId, SessionId, Step, Time};
use crate::types::NameNodeId;

/// An input of the engine.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) enum EngineInput {
    /// An event of the public API.
    Event(Event),
    /// Self-fencing has suspended the local NameNode.
    Suspended,
    /// The local NameNode is no longer suspended: it was resumed, or it has exited.
    SuspensionEnded,
    /// A health check that began at `since` has timed out. Unlike [`Event::Health`], this input is
    /// sent for every timeout, because the engine may ignore some timeouts.
    HealthCheckTimedOut { since: Time },
    /// `transitionToActive` got no response in time, and may still be running.
    PromotionTimedOut(CallId, String),
    /// `transitionToActive` was not sent, because a check just before the call failed.
    PromotionNotSent(CallId, String),
    /// The result of a survey.
    Surveyed(CallId, Survey),
    /// Whether the local NameNode is known to have transactions that the journal lacks. This input
    /// precedes the result of the survey that has found out.
    Diverged(bool),
    /// Another node holds the lock, and its NameNode reported being active at the time `at`.
    LockHolderActive { at: Time },
    /// The result of `FindActive` if no NameNode reported being active, but some did not respond.
    ActiveUnknown(CallId),
    /// The lock belongs to this session, and has this controller's own data. This input precedes
    /// the response to `StatLock`.
    EarlierSession(SessionId),
    /// An operator's fencing script has started or ended. Aborting fencing does not end a script.
    ScriptRunning(bool),
    /// The caller of this request no longer waits for the reply.
    CallerGone(RequestId),
    /// The periodic check of the lock is due.
    LockCheckDue,
    /// A standby's controller has failed the request to take over, or was not reached.
    TakeoverRefused(CallId, String),
}

/// The result of a query to another server.
///
/// A timeout, a refused connection and a busy server reveal nothing. The type has no conversion to
/// a default value, so every decision has to state what it does without an answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Observed<T> {
    Known(T),
    Unknown,
}

/// The engine's output for one input.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) struct EngineOutput {
    /// The commands and decisions that the public API can express.
    pub(crate) step: Step,
    /// The surveys to start. Each is answered by [`EngineInput::Surveyed`].
    pub(crate) surveys: Vec<(CallId, SurveyPurpose)>,
    /// The standby whose controller is asked to take over (`gracefulFailover`). That controller
    /// agrees by calling `cedeActive`. A failure is reported as [`EngineInput::TakeoverRefused`].
    pub(crate) takeover_request: Option<(CallId, NameNodeId)>,
    /// The calls that must not be sent any more, because their reason has ended.
    pub(crate) cancelled: Vec<CallId>,
    /// Additional decisions to log.
    pub(crate) notes: Vec<Note>,
}

/// The decision for which the engine needs a [`Survey`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum SurveyPurpose {
    /// Whether to request the lock. The other NameNodes matter only if the local NameNode is not
    /// ready.
    Takeover,
    /// Whether to transition the active local NameNode to standby in a planned failover.
    StepDown,
    /// Whether to start a failover because this controller is stopping.
    Stop,
}

/// The current state of the other servers that a failover depends on.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Survey {
    /// An error if no majority of JournalNodes is available. Before a stop, only a host name that
    /// does not resolve is an error, and `journal_nodes` has the responses.
    pub(crate) journal_quorum: Result<(), String>,
    /// The JournalNodes that can write. They are counted only before a stop.
    pub(crate) journal_nodes: Option<JournalNodeCount>,
    /// Whether automatic failover is paused, according to ZooKeeper. The engine's own pause state
    /// is outdated if the controller has had no session.
    pub(crate) is_paused: Observed<bool>,
    /// Whether the local NameNode is ready to become active. It is not ready in safe mode.
    pub(crate) is_ready: Observed<bool>,
    /// The other NameNodes that are standby, and whose controller accepts connections or has no
    /// known address. Before a takeover, they are queried only if the local NameNode is not ready.
    pub(crate) standbys: Vec<Standby>,
}

#[cfg(test)]
impl Survey {
    /// Returns the result for a cluster in which every server responds and `standby` is ready.
    pub(crate) fn healthy(standby: NameNodeId) -> Self {
        let standbys = vec![Standby { id: standby, is_ready: true }];
        Self {
            journal_quorum: Ok(()),
            journal_nodes: None,
            is_paused: Observed::Known(false),
            is_ready: Observed::Known(true),
            standbys,
        }
    }
}

/// The number of JournalNodes that can write the journal and are not shutting down. A node that
/// cannot report this, such as Hadoop's JournalNode, counts if it responds and has the journal.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) struct JournalNodeCount {
    pub(crate) configured: usize,
    pub(crate) on_this_host: usize,
    pub(crate) on_other_hosts: usize,
}

impl JournalNodeCount {
    /// Whether a stopping controller may start a failover.
    ///
    /// The whole host may be shutting down. If its JournalNode then took the quorum away, the new
    /// active NameNode would abort. If no JournalNode is missing, the failover takes place even
    /// if the quorum depends on this host, because such a cluster never survives a reboot.
    pub(crate) fn allows_failover_at_stop(self) -> bool {
        self.on_other_hosts > self.configured / 2
            || self.on_this_host + self.on_other_hosts == self.configured
    }
}

/// Another NameNode that could become active.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Standby {
    pub(crate) id: NameNodeId,
    pub(crate) is_ready: bool,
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

/// A decision that [`Reason`](super::Reason) has no variant for. Its text is the log line.
#[derive(Clone, Debug, PartialEq, Eq, Hash, derive_more::Display)]
pub(crate) enum Note {
    #[display(
        "not taking over, because the transition to active would fail: {_0}. The failover will \
         continue when a majority of JournalNodes is available"
    )]
    NoJournalQuorum(String),
    #[display(
        "the NameNode is not ready to become active; waiting {} ms so that {peer} can acquire the \
         lock first",
        wait.as_millis()
    )]
    YieldingToReadyStandby { peer: NameNodeId, wait: Duration },
    #[display("keeping the NameNode active: {_0}")]
    NotSteppingDown(String),
    #[display("the NameNode has failed, but the lock stays until the session expires: {_0}")]
    KeepingLockOfFailedNameNode(String),
    #[display(
        "the NameNode has diverged: it has transactions that no JournalNode has, and may have \
         missed a rollback. This controller will not promote it, because newer files would be \
         lost. Follow \"Repair a diverged standby\" in docs/hdfs-upgrade.md"
    )]
    Diverged,
    #[display("the NameNode no longer counts as diverged")]
    DivergenceEnded,
    #[display("ignoring a health check that timed out, because {_0}")]
    TimeoutExcused(&'static str),
    #[display(
        "releasing the lock: the NameNode is suspended, and another NameNode may have been active \
         in the meantime"
    )]
    SuspendedAndPossiblyStale,
    #[display(
        "releasing the lock: the NameNode is still active, although another controller has taken \
         over since its promotion"
    )]
    ActiveButReplaced,
    #[display("not requesting the lock yet, because {_0}")]
    TakeoverPostponed(&'static str),
    #[display("a standby's controller did not take over: {_0}")]
    TakeoverRefused(String),
    #[display(
        "delaying the exit for up to {} ms, because a failover is in progress. If this process is \
         killed now, all NameNodes may remain standby until a controller runs",
        _0.as_millis()
    )]
    FinishingFailover(Duration),
    #[display(
        "exiting while the NameNode's transition to standby is pending. When the transition \
         completes, no NameNode is active until a controller takes over. If all controllers are \
         stopped, start one"
    )]
    DemotionPending,
    #[display(
        "exiting during a failover to this node. The active NameNode may still become standby, and \
         no NameNode is then active until a controller takes over. If all controllers are stopped, \
         start one"
    )]
    TakeoverAbandoned,
    #[display(
        "releasing the lock: automatic failover is paused, and it is not certain that this \
         NameNode is the only active NameNode"
    )]
    NotReclaimingDuringPause,
    #[display(
        "ZooKeeper did not report a change of the lock; the periodic check has found the change. \
         If this happens often, check the ZooKeeper servers and any proxy in front of them"
    )]
    UnreportedLockChange,
}
