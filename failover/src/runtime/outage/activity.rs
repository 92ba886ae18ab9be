//! Uses the polls of one NameNode to track when it was last active.

use hadoop_peers::refusal::is_busy_message;
use tokio::time::Instant;

use crate::namenode::{Fault, FaultKind};
use crate::types::ServiceState;

/// The result of one poll.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::runtime) enum Observation {
    /// The NameNode reports that it is active.
    Active,
    /// The NameNode reports another state.
    Inactive,
    /// The local NameNode did not respond to its health check.
    Down,
    /// The connection was refused. The NameNode is not running, unless a firewall has rejected the
    /// connection.
    Refused,
    /// The poll got no response. The NameNode may be active behind a network partition.
    Silent,
    /// The poll failed in a way that reveals nothing about the NameNode's state.
    Inconclusive,
}

impl Observation {
    pub(in crate::runtime) fn of_state(state: ServiceState) -> Self {
        if state == ServiceState::Active { Self::Active } else { Self::Inactive }
    }

    pub(in crate::runtime) fn of_fault(fault: &Fault) -> Self {
        match fault.kind {
            FaultKind::Refused => Self::Refused,
            // A NameNode whose call queue is full throws the same exception, and may be active.
            FaultKind::NotStartedYet if !is_busy_message(&fault.message) => Self::Inactive,
            _ if fault.is_silence() => Self::Silent,
            _ => Self::Inconclusive,
        }
    }
}

/// A summary of all polls of one NameNode. Each `_since` field is the start of an unbroken series
/// of polls that continues to the present.
#[derive(Clone, Copy, Debug, Default)]
pub(in crate::runtime) struct Activity {
    /// The last time at which the NameNode reported that it is active.
    pub(in crate::runtime) last_active: Option<Instant>,
    /// The time since which every poll has found the NameNode active.
    pub(in crate::runtime) active_since: Option<Instant>,
    /// The time since which no poll has found the NameNode active.
    pub(super) unseen_since: Option<Instant>,
    /// The time since which every poll has either been refused or proved that the NameNode is not
    /// active.
    pub(super) refused_or_inactive_since: Option<Instant>,
    /// The time since which every poll has proved that the NameNode is not active.
    pub(super) inactive_since: Option<Instant>,
    /// The first conclusive observation after the NameNode was last active.
    pub(super) symptom: Option<Observation>,
}

impl Activity {
    pub(in crate::runtime) fn observe(&mut self, at: Instant, observation: Observation) {
        if observation == Observation::Active {
            let active_since = self.active_since.or(Some(at));
            *self = Self { last_active: Some(at), active_since, ..Self::default() };
            return;
        }
        self.active_since = None;
        let at = self.last_active.map_or(at, |last_active| last_active.max(at));
        self.unseen_since.get_or_insert(at);
        let is_proof = matches!(observation, Observation::Inactive | Observation::Down);
        let continued = |since: Option<Instant>, holds: bool| holds.then(|| since.unwrap_or(at));
        self.inactive_since = continued(self.inactive_since, is_proof);
        self.refused_or_inactive_since = continued(
            self.refused_or_inactive_since,
            is_proof || observation == Observation::Refused,
        );
        if observation != Observation::Inconclusive {
            self.symptom.get_or_insert(observation);
        }
    }

    /// Records that polls were missed. The NameNode may have been active meanwhile.
    pub(in crate::runtime) fn note_gap(&mut self) {
        (self.inactive_since, self.refused_or_inactive_since) = (None, None);
    }
}
