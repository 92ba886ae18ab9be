//! The part of the model in which healthy servers do not respond: a NameNode that is becoming
//! active or is suspended, and JournalNodes that are unreachable.

use std::time::Duration;

use super::NameNode;
use super::world::World;
use crate::election::{Answer, Call, CallId, Event, LocalRole, Observed, Survey, Time};
use crate::types::Health;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum Unresponsive {
    /// Health checks time out before and after the response to `transitionToActive`.
    OutlastHealthCheck(usize),
    /// The `transitionToActive` call times out, but the NameNode still becomes active.
    OutlastPromotion(usize),
    Suspend(usize),
    /// The JournalNodes renew the lease.
    Resume(usize),
    LoseJournalQuorum,
    RegainJournalQuorum,
}

/// A health check that began long ago has timed out.
const TIMED_OUT: Event = Event::HealthCheckTimedOut { since: Time::from_start(Duration::ZERO) };

/// A health check that began after all earlier events has timed out.
const LATEST_TIMED_OUT: Event =
    Event::HealthCheckTimedOut { since: Time::from_start(Duration::from_secs(86_400)) };

impl World {
    pub(super) fn unresponsive_actions(&self) -> Vec<Unresponsive> {
        let mut actions = Vec::new();
        let is_serving = self.is_served() && self.nodes.iter().all(|node| node.is_quiet(false));
        if !self.has_journal_quorum {
            actions.push(Unresponsive::RegainJournalQuorum);
        } else if self.faults.journal_outages > 0 && is_serving {
            actions.push(Unresponsive::LoseJournalQuorum);
        }
        for (n, node) in self.nodes.iter().enumerate() {
            if self.faults.slow_transitions > 0 && self.pending_promotion(n).is_some() {
                actions.extend([
                    Unresponsive::OutlastHealthCheck(n),
                    Unresponsive::OutlastPromotion(n),
                ]);
            }
            if self.faults.suspensions > 0 && is_serving && node.namenode == NameNode::Active {
                actions.push(Unresponsive::Suspend(n));
            }
            if node.is_suspended && self.has_journal_quorum {
                actions.push(Unresponsive::Resume(n));
            }
        }
        actions
    }

    /// Returns the ID of the pending `transitionToActive` call, if its response is the next message
    /// from the NameNode.
    fn pending_promotion(&self, n: usize) -> Option<CallId> {
        let node = &self.nodes[n];
        match node.from_namenode.front()? {
            Event::Answered(call, Answer::Transition(Ok(())))
                if node.namenode == NameNode::Active =>
            {
                Some(*call)
            }
            _ => None,
        }
    }

    pub(super) fn act_unresponsive(&mut self, action: Unresponsive) {
        match action {
            Unresponsive::OutlastHealthCheck(n) => {
                self.faults.slow_transitions -= 1;
                self.handle(n, TIMED_OUT);
                self.nodes[n].from_namenode.push_back(TIMED_OUT);
            }
            Unresponsive::OutlastPromotion(n) => {
                self.faults.slow_transitions -= 1;
                let Some(call) = self.pending_promotion(n) else { return };
                self.nodes[n].from_namenode.pop_front();
                self.handle(n, TIMED_OUT);
                self.handle(n, Event::PromotionTimedOut(call, "model".to_owned()));
                self.has_done_harm |= self.nodes[n].namenode != NameNode::Active;
            }
            Unresponsive::Suspend(n) => {
                self.faults.suspensions -= 1;
                self.cut_off(n);
                self.nodes[n].is_suspended = true;
                self.handle(n, Event::Suspended);
                self.handle(n, LATEST_TIMED_OUT);
                self.nodes[n].from_namenode.push_back(TIMED_OUT);
            }
            Unresponsive::Resume(n) => self.resume(n),
            Unresponsive::LoseJournalQuorum => {
                self.faults.journal_outages -= 1;
                self.has_journal_quorum = false;
            }
            Unresponsive::RegainJournalQuorum => self.has_journal_quorum = true,
        }
    }

    fn resume(&mut self, n: usize) {
        let node = &mut self.nodes[n];
        node.is_suspended = false;
        node.from_namenode.push_back(Event::SuspensionEnded);
        // A restarted controller's first health check cannot succeed until the NameNode is resumed.
        node.from_namenode.push_back(Event::Health(Health::Healthy));
    }

    pub(super) fn start_survey(&mut self, n: usize, call: CallId) {
        let journal_quorum = self.has_journal_quorum.then_some(()).ok_or_else(String::new);
        let node = &self.nodes[n];
        let is_paused =
            node.session.map_or(Observed::Unknown, |_| Observed::Known(node.is_paused()));
        let survey = Survey {
            journal_quorum,
            journal_nodes: None,
            is_paused,
            is_ready: Observed::Known(true),
            standbys: Vec::new(),
        };
        self.nodes[n].surveys.push((call, survey));
    }

    /// Records a violation if the call would abort or kill a NameNode, let a stale NameNode serve
    /// clients, or fail over during a pause.
    pub(super) fn check_harm(&mut self, n: usize, call: &Call) {
        let node = &self.nodes[n];
        let is_active = node.namenode == NameNode::Active;
        let is_failover =
            matches!(call, Call::Fence { .. }) || *call == Call::TransitionToActive && !is_active;
        self.has_done_harm |= is_failover && node.is_paused();
        self.has_done_harm |= match call {
            Call::Fence { .. } => !self.has_journal_quorum || node.is_suspended,
            Call::TransitionToActive if node.is_suspended => {
                node.controller.local_role() != LocalRole::Reclaiming
            }
            Call::TransitionToActive => !self.has_journal_quorum && !is_active,
            Call::TransitionToStandby => node.is_suspended || !self.has_journal_quorum && is_active,
            _ => false,
        };
        if *call == Call::TransitionToActive && node.is_suspended {
            self.resume(n);
        }
    }

    pub(super) fn misjudges_health(&self) -> bool {
        self.nodes.iter().any(|node| {
            node.namenode != NameNode::Dead
                && node.controller.status().health == Health::NotResponding
        })
    }
}
