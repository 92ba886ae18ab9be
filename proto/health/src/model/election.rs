//! The state of the ZooKeeper election, fencing tests and failover records.

use hadoop_peers::state::Text;
use serde::{Deserialize, Serialize};

/// A snapshot of an election in ZooKeeper.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Election {
    /// Whether `zkfc-rs -formatZK` has created the election's znode.
    pub formatted: Option<bool>,
    /// The lock; `None` if it is free.
    pub lock: Option<Lock>,
    /// Set while an operator has paused automatic failover.
    pub paused: Option<Pause>,
}

/// An election lock that is currently held.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Lock {
    /// The lock holder, as `nameservice/namenode`.
    pub namenode: Option<Text>,
    /// The time at which the lock was acquired.
    pub written_ms: u64,
}

/// Records who paused automatic failover, when and why.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Pause {
    /// The operator who paused automatic failover, as `user@host`.
    pub by: Text,
    /// The time at which the pause began.
    pub at_ms: u64,
    /// The operator's reason, which may be empty.
    pub why: Text,
}

/// A test of whether a NameNode could be fenced. The test does not kill the NameNode.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FencingTest {
    /// The ID of the NameNode whose controller ran the test.
    pub by: Text,
    /// Whether the test has found no fault; `None` if the test was inconclusive.
    pub ok: Option<bool>,
    /// The fencing method that would work.
    pub method: Option<Text>,
    /// The time of the test; `None` if the controller's tests are turned off.
    pub tested_ms: Option<u64>,
    /// The problem that the test found, or what a successful test has left out.
    pub found: Option<Text>,
    /// The suggested fix for that problem.
    pub remedy: Option<Text>,
}

/// What a [`FencingTest`] says. The JSON format has no key for it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum FencingVerdict {
    /// The controller's periodic test is turned off.
    TurnedOff,
    /// No method would work.
    Failed,
    /// A method would work. The test is partial if it has left one of its checks out.
    Passed { is_partial: bool },
    /// The test has found no fault, but does not show that a method would work.
    Inconclusive { is_partial: bool },
}

impl FencingTest {
    /// Returns what a controller reports instead of a result if its periodic test is turned off.
    pub fn turned_off(why: Text) -> Self {
        Self { found: Some(why), ..Self::default() }
    }

    pub(crate) fn verdict(&self) -> FencingVerdict {
        let is_partial = self.method.is_some() && self.found.is_some();
        match self.ok {
            Some(false) => FencingVerdict::Failed,
            Some(true) => FencingVerdict::Passed { is_partial },
            None if self.tested_ms.is_none() && self.found.is_some() && !is_partial => {
                FencingVerdict::TurnedOff
            }
            None => FencingVerdict::Inconclusive { is_partial },
        }
    }
}

/// A failover that is under way.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct OngoingFailover {
    /// The old active NameNode, as `nameservice/namenode`.
    pub from: Option<Text>,
    /// The NameNode that is taking over, as `nameservice/namenode`.
    pub to: Text,
    /// The reason why the controller took the lock.
    pub why: Text,
    /// How the old active NameNode failed.
    pub cause: Option<Text>,
    /// The estimated time at which the old active NameNode stopped serving.
    pub began_ms: u64,
    /// The durations of the phases that have completed.
    pub phases: Phases,
    /// The number of attempts.
    pub attempts: Option<u64>,
    /// Why the last attempt failed; `None` if no attempt has failed.
    pub reason: Option<Text>,
}

impl OngoingFailover {
    /// Returns the time at which `transitionToActive` was sent, or `None` if it has not been sent
    /// yet.
    pub(crate) fn transition_began_ms(&self) -> Option<u64> {
        let Phases { lock_ms, fence_ms, breadcrumb_ms, .. } = self.phases;
        Some(
            [lock_ms?, fence_ms?, breadcrumb_ms?]
                .into_iter()
                .fold(self.began_ms, u64::saturating_add),
        )
    }
}

/// A past failover.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Failover {
    /// The time at which the failover ended.
    pub at_ms: u64,
    /// The old active NameNode, as `nameservice/namenode`; `None` if there was none.
    pub from: Option<Text>,
    /// The target of the failover, as `nameservice/namenode`.
    pub to: Text,
    /// The reason why the controller took the lock.
    pub why: Text,
    /// Whether the failover succeeded.
    pub outcome: Outcome,
    /// The host that recorded the failover.
    pub by: Text,
    /// The duration of each phase.
    pub phases: Phases,
    /// How the old active NameNode failed.
    pub cause: Option<Text>,
    /// How the old active NameNode was fenced, or why it was not; `None` if there was nothing to
    /// fence.
    pub fencing: Option<Text>,
}

/// The outcome of a failover.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Outcome {
    /// The NameNode became active.
    Activated,
    /// The NameNode did not become active. Contains the reason.
    Failed(Text),
}

/// The duration of each phase of a failover, in chronological order.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Phases {
    /// The time until the controller of the old active NameNode detected the failure. The
    /// controllers of this release do not report it.
    pub noticed_ms: Option<u64>,
    /// The time until the lock was acquired. It counts from the detection of the failure or, if
    /// `noticed_ms` is `None`, from the start of the failover.
    pub lock_ms: Option<u64>,
    /// The time spent on fencing.
    pub fence_ms: Option<u64>,
    /// The time spent writing the breadcrumb.
    pub breadcrumb_ms: Option<u64>,
    /// The time that the NameNode took to transition to active.
    pub transition_ms: Option<u64>,
    /// The total of all phases except `noticed_ms`.
    pub total_ms: Option<u64>,
}
