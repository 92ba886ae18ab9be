use std::time::Duration;

use super::{Controller, Task};
use crate::election::{Answer, Call, ElectorState, LeaveReason, Reason, Refusal, Timer};
use crate::types::{Health, ServiceState};

/// The delay before a node rejoins after its NameNode reported an unexpected state.
const MISMATCH_DELAY: Duration = Duration::from_secs(1);

impl Controller {
    pub(super) fn take_health(&mut self, health: Health) {
        if health == self.namenode.health {
            return;
        }
        self.out.explain(Reason::HealthChanged { from: self.namenode.health, to: health });
        self.namenode.health = health;
        if matches!(health, Health::Unhealthy | Health::NotResponding) {
            self.failover_not_healthy();
        }
        if health == Health::NotResponding {
            // The NameNode may have a different state after a restart.
            self.namenode.reported = None;
            self.namenode.demotion_sent_at = None;
        }
        self.recheck();
    }

    /// Joins or leaves the election, depending on the health (`recheckElectability`).
    pub(super) fn recheck(&mut self) {
        if self.is_held_by_pause() {
            return self.out.explain(Reason::IdleWhilePaused);
        }
        if let Some(until) = self.elector.delay_until.filter(|until| self.out.now < *until) {
            if self.namenode.health == Health::Healthy {
                self.out.explain(Reason::JoinDelayed { left: until.since(self.out.now) });
            }
            return self.out.set_timer(Timer::Recheck, until);
        }
        self.elector.delay_until = None;
        match self.namenode.health {
            Health::Healthy => self.recheck_healthy(),
            // The session may hold the lock of the previous process for a silent NameNode. Only
            // the first health report can show that this NameNode has failed.
            Health::Initializing if !self.elector.joined_before => {}
            bad => {
                self.quit(LeaveReason::Health(bad));
                self.namenode.service_state = ServiceState::Initializing;
            }
        }
    }

    /// Joins the election, unless the NameNode is an observer or has not reported its state.
    /// Hadoop's ZKFC can join before it knows that its NameNode is an observer. If the lock is
    /// free, it then fences the last active NameNode but cannot promote its own.
    fn recheck_healthy(&mut self) {
        if self.namenode.service_state == ServiceState::Observer {
            return self.out.explain(Reason::ObserverStaysOut);
        }
        match self.namenode.reported {
            None => self.out.explain(Reason::StateUnknown),
            // A NameNode can become an observer during a pause, when reports are only recorded.
            Some(ServiceState::Observer) => self.become_observer(),
            Some(_) => {
                self.namenode.quit_on_bad_state = false;
                self.join_election();
            }
        }
    }

    /// Handles the state that the NameNode reports at each check (`verifyChangedServiceState`).
    /// During a transition, a report is recorded but not compared with the requested state. If an
    /// observer's controller has won the lock, it releases the lock before it fences or requests an
    /// epoch, because the NameNode would refuse to become active.
    pub(super) fn take_report(&mut self, reported: ServiceState) {
        self.namenode.reported = Some(reported);
        self.note_confirmed_state(reported);
        if reported == ServiceState::Observer && self.is_before_promotion() {
            self.stop_activation();
            return self.become_observer();
        }
        if reported == ServiceState::Standby {
            self.confirm_late_demotion();
        }
        if self.work.task.is_some() || self.lifecycle.paused || self.lifecycle.stopping.is_some() {
            return;
        }
        let requested = self.namenode.service_state;
        match reported {
            ServiceState::Observer if requested != ServiceState::Observer => {
                self.become_observer();
            }
            _ if requested == ServiceState::Initializing => {
                if self.namenode.quit_on_bad_state || self.waits_for_report() {
                    self.recheck();
                }
            }
            _ if reported == requested => self.namenode.mismatched = false,
            _ => self.mismatch(requested, reported),
        }
    }

    /// Whether the missing state report is the only thing that keeps this node out of the election.
    fn waits_for_report(&self) -> bool {
        self.namenode.health == Health::Healthy
            && !self.elector.want
            && !self.out.has_timer(Timer::Rejoin)
            && self.elector.delay_until.is_none()
    }

    fn become_observer(&mut self) {
        self.end_failover(Err(Refusal::Observer(self.settings.own.id.clone())));
        self.quit(LeaveReason::Observer);
        self.namenode.service_state = ServiceState::Observer;
        self.namenode.mismatched = false;
        self.out.explain(Reason::ObserverStaysOut);
    }

    fn mismatch(&mut self, expected: ServiceState, reported: ServiceState) {
        let again = self.namenode.mismatched;
        self.namenode.mismatched = !again;
        self.out.explain(Reason::Mismatch { expected, reported, again });
        if again {
            self.elector.delay_until = Some(self.out.now.after(MISMATCH_DELAY));
            self.quit(LeaveReason::Mismatch);
            self.namenode.quit_on_bad_state = true;
            self.namenode.service_state = ServiceState::Initializing;
        }
    }
}

impl Controller {
    /// Becomes standby, unless this node is already standby (STANDBY in Hadoop's ZKFC).
    pub(super) fn become_standby(&mut self) {
        if self.elector.state != ElectorState::Standby {
            self.elector.state = ElectorState::Standby;
            self.demote();
        }
    }

    /// Transitions the local NameNode to standby; no other transition is sent meanwhile.
    ///
    /// No call is sent to a suspended NameNode, which would execute the call when it is resumed,
    /// however outdated the call is by then. Instead, the lock's owner is checked again after the
    /// suspension.
    pub(super) fn demote(&mut self) {
        if self.namenode.is_suspended {
            self.elector.state = ElectorState::Neutral;
            return;
        }
        self.out.explain(Reason::Demoting);
        let call = self.out.call(Call::TransitionToStandby);
        self.work.task = Some(Task::Demote(call));
    }

    /// Handles the response to a demotion. A failure is only logged, because the NameNode's next
    /// state report determines how to proceed.
    pub(super) fn demoted(&mut self, answer: &Answer) {
        let result = transition_result(answer);
        self.namenode.service_state = ServiceState::Standby;
        self.report_demotion(&result);
    }

    pub(super) fn report_demotion(&mut self, result: &Result<(), String>) {
        if result.is_ok() {
            self.namenode.reported = Some(ServiceState::Standby);
            self.note_confirmed_state(ServiceState::Standby);
        }
        self.out.explain(match result {
            Ok(()) => Reason::Demoted,
            Err(why) => Reason::NotDemoted(why.clone()),
        });
    }
}

/// Returns the result of a transition.
pub(super) fn transition_result(answer: &Answer) -> Result<(), String> {
    match answer {
        Answer::Transition(result) => result.clone(),
        other => Err(format!("unexpected type of response: {other:?}")),
    }
}
