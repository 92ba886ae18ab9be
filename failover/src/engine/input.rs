//! The daemon's interface to the engine. It extends the public [`Event`] and [`Step`], which cannot
//! gain variants or fields without a breaking change.

use std::time::Duration;

use super::{CallId, Event, Step, Time};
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
    /// The result of a survey.
    Surveyed(CallId, Survey),
    /// Another node holds the lock, and its NameNode reported being active at the time `at`.
    LockHolderActive { at: Time },
}

/// The engine's output for one input.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) struct EngineOutput {
    /// The commands and decisions that the public API can express.
    pub(crate) step: Step,
    /// The surveys to start. Each is answered by [`EngineInput::Surveyed`].
    pub(crate) surveys: Vec<(CallId, SurveyPurpose)>,
    /// Additional decisions to log.
    pub(crate) notes: Vec<Note>,
}

/// The decision for which the engine needs a [`Survey`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum SurveyPurpose {
    /// Whether to request the lock. The other NameNodes matter only if the local NameNode is not
    /// ready.
    Takeover,
    /// Whether to transition the active local NameNode to standby.
    StepDown,
}

/// The current state of the other servers that a failover depends on.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Survey {
    /// An error if no majority of JournalNodes is reachable.
    pub(crate) journal_quorum: Result<(), String>,
    /// False if ZooKeeper did not respond to the survey. ZooKeeper is checked only before a
    /// step-down.
    pub(crate) has_zookeeper: bool,
    /// False if the local NameNode reports that it is not ready, for example in safe mode.
    pub(crate) is_ready: bool,
    /// The other NameNodes that are standby and have a running controller. Before a takeover, they
    /// are queried only if the local NameNode is not ready.
    pub(crate) standbys: Vec<Standby>,
}

impl Survey {
    /// Returns the result for a cluster in which every server responds and `standby` is ready.
    pub(crate) fn healthy(standby: NameNodeId) -> Self {
        let standbys = vec![Standby { id: standby, is_ready: true }];
        Self { journal_quorum: Ok(()), has_zookeeper: true, is_ready: true, standbys }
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
         continue when a majority of JournalNodes is reachable"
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
    #[display("ignoring a health check that timed out, because {_0}")]
    TimeoutExcused(&'static str),
    #[display(
        "releasing the lock: the NameNode is suspended, and another NameNode may have been active \
         in the meantime"
    )]
    SuspendedAndPossiblyStale,
}
