//! The states in which the local NameNode does not respond although it is healthy: suspended by
//! self-fencing, or busy with `transitionToActive`.

use super::{Controller, Task};
use crate::election::{ElectorState, Event, LocalRole, Reason, Time};
use crate::types::{Health, ServiceState};

impl Controller {
    pub(super) fn suspension_began(&mut self) {
        self.namenode.is_suspended = true;
        self.namenode.has_stepped_down = false;
        // A previous controller process has suspended the NameNode, so no health check can succeed.
        // Only an active NameNode is ever suspended.
        if self.namenode.health == Health::Initializing {
            self.namenode.reported = Some(ServiceState::Active);
            self.receive(Event::Health(Health::Healthy));
        }
    }

    pub(super) fn suspension_ended(&mut self) {
        self.namenode.is_suspended = false;
        self.namenode.responsive_from = self.out.now;
        // If another controller holds the lock, the NameNode can be demoted now.
        if self.elector.want && self.work.task.is_none() && self.elector.create().is_none() {
            self.monitor();
        }
    }

    pub(super) fn health_check_timed_out(&mut self, since: Time) {
        match self.excuse_for_timeout(since) {
            Some(excuse) => self.out.explain(Reason::TimeoutExcused(excuse)),
            None => self.receive(Event::Health(Health::NotResponding)),
        }
    }

    /// Whether the timeout of a health check that began at `since` would count as a failure.
    pub(crate) fn counts_timeout(&self, since: Time) -> bool {
        self.excuse_for_timeout(since).is_none()
    }

    fn excuse_for_timeout(&self, since: Time) -> Option<&'static str> {
        if self.namenode.is_suspended {
            Some("self-fencing has suspended the NameNode")
        } else if self.is_promoting() {
            Some("the NameNode is becoming active")
        } else if since < self.namenode.responsive_from {
            Some("the check began while the NameNode was suspended or becoming active")
        } else {
            None
        }
    }

    /// Records a state that the NameNode has reported or confirmed.
    pub(super) fn note_confirmed_state(&mut self, state: ServiceState) {
        let is_passive = matches!(state, ServiceState::Standby | ServiceState::Observer);
        // A health check that began before the promotion may report "standby" after it.
        let may_be_outdated = self.is_promoting() || self.is_active_holder();
        self.namenode.has_stepped_down = is_passive && !may_be_outdated;
    }

    fn is_active_holder(&self) -> bool {
        self.namenode.service_state == ServiceState::Active
            && self.elector.state == ElectorState::Active
    }

    /// Returns the role of the local NameNode.
    pub(crate) fn local_role(&self) -> LocalRole {
        match &self.work.task {
            _ if self.is_active_holder() => LocalRole::Active,
            Some(Task::Activate(activation)) if activation.is_reclaiming() => LocalRole::Reclaiming,
            _ if self.namenode.has_stepped_down => LocalRole::SteppedDown,
            _ => LocalRole::Unknown,
        }
    }
}
