//! Surveys the JournalNodes, ZooKeeper and the other NameNodes before this controller starts a
//! failover.

use std::time::Duration;

use super::{AfterRelease, Controller, Task};
use crate::election::{
    Call, CallId, ElectorState, Fault, Observed, Reason, Refusal, Survey, SurveyPurpose, Time,
    Timer,
};
use crate::types::ServiceState;

/// The interval between two surveys while no majority of JournalNodes is available.
const RETRY_INTERVAL: Duration = Duration::from_secs(1);

/// How long a controller whose NameNode is not ready waits for a ready standby to take a free lock.
const READY_STANDBY_HEAD_START: Duration = Duration::from_secs(3);

/// The state of the checks that precede a request for the lock.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct TakeoverChecks {
    survey: Option<CallId>,
    /// Whether the lack of a JournalNode quorum has been logged.
    awaits_quorum: bool,
    /// The reason for postponing the request that was logged last.
    obstacle: Option<&'static str>,
    /// The time at which the ready standby's head start ends.
    yields_until: Option<Time>,
}

impl Controller {
    /// Requests the lock, after a survey if the local NameNode would have to be promoted.
    ///
    /// The survey precedes the lock request, because the old active's controller demotes its
    /// NameNode as soon as it sees another holder.
    pub(super) fn request_lock(&mut self) {
        if self.lifecycle.stopping.is_some() {
            return;
        }
        if self.namenode.reported == Some(ServiceState::Active) && self.is_still_active() {
            return self.create_lock();
        }
        let elector = &mut self.elector;
        if elector.want && elector.create().is_none() && elector.checks.survey.is_none() {
            elector.checks.survey = Some(self.out.call(Call::Survey(SurveyPurpose::Takeover)));
        }
    }

    /// Steps down, after a survey if the local NameNode is active.
    pub(super) fn request_step_down(&mut self, after: AfterRelease) {
        // After a stall, the survey also leaves time to notice that the caller has gone.
        let may_hold_lock = self.elector.has_stalled && self.takes_lock_back();
        if self.elector.state != ElectorState::Active && !may_hold_lock {
            return self.step_down(after);
        }
        let survey = self.out.call(Call::Survey(match after {
            AfterRelease::Cede { .. } => SurveyPurpose::StepDown,
            AfterRelease::Stop => SurveyPurpose::Stop,
        }));
        self.work.task = Some(Task::CheckStepDown(survey, after));
    }

    pub(super) fn surveyed(&mut self, call: CallId, survey: Survey) {
        match self.work.task {
            Some(Task::CheckStepDown(awaited, after)) if awaited == call => {
                self.work.task = None;
                self.step_down_surveyed(survey, after);
            }
            _ if self.elector.checks.survey == Some(call) => self.takeover_surveyed(survey),
            _ => self.out.explain(Reason::StaleAnswer(call)),
        }
    }

    /// Records whether the local NameNode has diverged from the journal. A graceful failover to a
    /// diverged NameNode ends at once, so that the other controllers rejoin the election.
    pub(super) fn set_diverged(&mut self, has_diverged: bool) {
        if std::mem::replace(&mut self.namenode.has_diverged, has_diverged) != has_diverged {
            self.out.explain(if has_diverged { Reason::Diverged } else { Reason::DivergenceEnded });
        }
        if self.is_diverged_standby() && !self.is_promoting() {
            self.end_failover(Err(Refusal::Diverged(self.settings.own.id.clone())));
        }
    }

    /// Whether a promotion would lose edits. If an operator has made a diverged NameNode active, its
    /// history is the valid one.
    pub(super) fn is_diverged_standby(&self) -> bool {
        self.namenode.has_diverged && self.namenode.reported != Some(ServiceState::Active)
    }

    fn takeover_surveyed(&mut self, survey: Survey) {
        let obstacle = self.obstacle_to_takeover(&survey);
        let now = self.out.now;
        let checks = &mut self.elector.checks;
        checks.survey = None;
        if let Err(why) = survey.journal_quorum {
            if !std::mem::replace(&mut checks.awaits_quorum, true) {
                self.out.explain(Reason::NoJournalQuorum(why));
            }
            checks.yields_until = None;
            return self.out.set_timer(Timer::RetryLock, now.after(RETRY_INTERVAL));
        }
        checks.awaits_quorum = false;
        if let Some(obstacle) = obstacle {
            if checks.obstacle.replace(obstacle) != Some(obstacle) {
                self.out.explain(Reason::TakeoverPostponed(obstacle));
            }
            return self.out.set_timer(Timer::RetryLock, now.after(RETRY_INTERVAL));
        }
        // In a graceful failover, an operator has chosen this NameNode.
        let yields = survey.is_ready == Observed::Known(false) && self.graceful.is_none();
        let ready = survey.standbys.into_iter().find(|standby| standby.is_ready);
        if let Some(standby) = ready.filter(|_| yields) {
            let until = *checks.yields_until.get_or_insert(now.after(READY_STANDBY_HEAD_START));
            if now < until {
                let wait = until.since(now);
                self.out.explain(Reason::YieldingToReadyStandby { peer: standby.id, wait });
                return self.out.set_timer(Timer::RetryLock, until);
            }
        }
        // A pause may have begun during the survey.
        if self.is_held_by_pause() {
            return self.out.explain(Reason::IdleWhilePaused);
        }
        self.create_lock();
    }

    fn obstacle_to_takeover(&self, survey: &Survey) -> Option<&'static str> {
        match (survey.is_paused, survey.is_ready) {
            (_, Observed::Unknown) => Some("the local NameNode is not responding"),
            _ if self.is_diverged_standby() => Some("the NameNode has diverged from the journal"),
            _ if self.is_script_running => Some("a fencing script is still running"),
            _ if self.has_asked_active_to_cede() => None,
            (Observed::Known(false), _) => None,
            (Observed::Known(true), _) => Some("automatic failover is paused"),
            (Observed::Unknown, _) => {
                Some("ZooKeeper has not reported whether automatic failover is paused")
            }
        }
    }

    fn step_down_surveyed(&mut self, survey: Survey, after: AfterRelease) {
        let shortage = survey.journal_nodes.filter(|count| !count.allows_failover_at_stop());
        let lacks_journalnodes = survey.journal_quorum.is_err() || shortage.is_some();
        let obstacle = match (survey.journal_quorum, shortage, after) {
            (Err(why), ..) => {
                format!("the NameNode could abort during the transition to standby: {why}")
            }
            (_, Some(count), AfterRelease::Stop) => format!(
                "the available JournalNodes on other hosts ({} of {}) do not form a majority, so \
                 the next active NameNode could abort if this host shuts down. Run `journalnode \
                 status` to find out why",
                count.on_other_hosts, count.configured
            ),
            _ if survey.is_paused == Observed::Unknown => {
                "ZooKeeper is not responding in time, so a takeover could fail".to_owned()
            }
            // The caller of `cedeActive` is the successor, and acts on an operator's request.
            (.., AfterRelease::Cede { .. }) => return self.step_down(after),
            _ if survey.is_paused == Observed::Known(true) => {
                "automatic failover is paused".to_owned()
            }
            _ if survey.is_ready == Observed::Unknown => {
                "the NameNode is not responding, so it could not confirm a step-down".to_owned()
            }
            _ if survey.standbys.is_empty() => {
                "no standby NameNode responds and has a running controller".to_owned()
            }
            _ if !survey.standbys.iter().any(|standby| standby.is_ready) => {
                "no standby NameNode with a reachable controller reports that it is ready to \
                 become active"
                    .to_owned()
            }
            _ => return self.find_successor(survey.standbys),
        };
        // If the NameNode has exited during the survey, the whole host may be shutting down. A free
        // lock would start the failover that the survey has just refused.
        if lacks_journalnodes && after == AfterRelease::Stop && self.discard_deferred_failure() {
            self.out.explain(Reason::KeepingLockOfFailedNameNode(obstacle));
            return self.exit_without_failover();
        }
        self.out.explain(Reason::NotSteppingDown(obstacle.clone()));
        match after {
            AfterRelease::Stop => self.exit_without_failover(),
            AfterRelease::Cede { request, .. } => {
                let java_class = "org.apache.hadoop.ha.ServiceFailedException".to_owned();
                let fault = Fault { java_class, message: obstacle };
                let peer = self.settings.own.id.clone();
                self.out.reply(request, Err(Refusal::NotCeded { peer, fault }));
            }
        }
    }
}
