//! The election in ZooKeeper, and failovers.

use serde::{Deserialize, Serialize};

use super::text::Text;

/// An election in ZooKeeper, as it was read.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Election {
    /// Whether `zkfc-rs -formatZK` has created the election's znode.
    pub formatted: Option<bool>,
    /// The lock; `None` if it is free.
    pub lock: Option<Lock>,
    /// An operator's pause of automatic failover.
    pub paused: Option<Pause>,
}

/// The lock of an election, while it is held.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Lock {
    /// `nameservice/namenode` of its holder.
    pub namenode: Option<Text>,
    /// The time at which the lock was acquired.
    pub written_ms: u64,
}

/// An operator's pause of automatic failover.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Pause {
    /// The operator that paused it, as `user@host`.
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
    /// Whether fencing would have worked; `None` if the test was inconclusive.
    pub ok: Option<bool>,
    /// The method that would work.
    pub method: Option<Text>,
    /// The time of the test.
    pub tested_ms: Option<u64>,
    /// The obstacle that was found.
    pub found: Option<Text>,
    /// The remedy for the obstacle.
    pub remedy: Option<Text>,
}

/// A failover that is under way.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct OngoingFailover {
    /// `nameservice/namenode` of the old active.
    pub from: Option<Text>,
    /// `nameservice/namenode` of the NameNode that is taking over.
    pub to: Text,
    /// The reason why the controller took the lock.
    pub why: Text,
    /// The failure of the old active.
    pub cause: Option<Text>,
    /// When the old active stopped serving, as far as is known.
    pub began_ms: u64,
    /// The durations of the phases that have completed.
    pub phases: Phases,
    /// The number of attempts.
    pub attempts: Option<u64>,
    /// The reason why the last attempt failed; `None` if none did.
    pub reason: Option<Text>,
}

impl OngoingFailover {
    /// Returns the time at which `transitionToActive` was sent, if the failover has come that far.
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
    /// `nameservice/namenode` of the old active; `None` if there was none.
    pub from: Option<Text>,
    /// `nameservice/namenode` of the NameNode that was to take over.
    pub to: Text,
    /// The reason why the controller took the lock.
    pub why: Text,
    /// Its outcome.
    pub outcome: Outcome,
    /// The host that recorded it.
    pub by: Text,
    /// Its duration, phase by phase.
    pub phases: Phases,
    /// The failure of the old active.
    pub cause: Option<Text>,
    /// The fencing of the old active, or the reason why there was none; `None` if there was nothing
    /// to fence.
    pub fencing: Option<Text>,
}

/// The outcome of a failover.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Outcome {
    /// The NameNode became active.
    Activated,
    /// The NameNode did not become active, for this reason.
    Failed(Text),
}

/// The duration of each phase of a failover, in their order.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Phases {
    /// The time until the controller of the old active NameNode detected the failure.
    pub noticed_ms: Option<u64>,
    /// The time from that detection until the lock was acquired.
    pub lock_ms: Option<u64>,
    /// Fencing.
    pub fence_ms: Option<u64>,
    /// Writing the breadcrumb.
    pub breadcrumb_ms: Option<u64>,
    /// The NameNode's transition.
    pub transition_ms: Option<u64>,
    /// The total of all phases except `noticed_ms`.
    pub total_ms: Option<u64>,
}
