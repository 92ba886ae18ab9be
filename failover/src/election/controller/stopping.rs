//! The shutdown of the controller.
//!
//! Hadoop's ZKFC simply exits, and its lock stays until the session expires. This controller
//! releases the lock earlier only if its NameNode has confirmed that it is standby. It demotes an
//! active NameNode only if a ready standby's controller has agreed to take over.
//!
//! A demotion cannot be cancelled. Both controllers therefore extend their shutdown to finish the
//! failover, but neither fences during that extension.

use std::time::Duration;

use super::{AfterRelease, Controller, Task};
use crate::election::{
    Call, CallId, Command, ElectorState, Event, LeaveReason, Reason, Refusal, RequestId, Standby,
    Stop, Time, Timer,
};
use crate::types::Health;

/// The timeout of a shutdown that finishes a failover. The systemd unit kills the process after
/// 10 s, and the session must be closed or the lease withdrawn before then.
const EXTENDED_STOP_TIMEOUT: Duration = Duration::from_secs(8);

/// The extension of a shutdown beyond the stop timeout.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub(super) enum StopExtension {
    /// The controller is not stopping, or the stop timeout is final.
    #[default]
    None,
    /// The current shutdown may be extended until this time.
    AllowedUntil(Time),
    /// The stop timeout has expired, and the extension has begun.
    Running,
}

/// The state of the search for a controller that takes over the active role.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Succession {
    /// The standbys that have not been asked yet. The last one is asked next.
    candidates: Vec<Standby>,
    /// The pending `gracefulFailover` request to a standby's controller.
    request: Option<CallId>,
    /// The `cedeActive` request with which that controller has agreed to take over.
    cede: Option<RequestId>,
}

impl Controller {
    /// Stops the controller. Cancels an activation unless `transitionToActive` is in progress, and
    /// lets the running task finish within the stop timeout.
    pub(super) fn stop(&mut self, stop: Stop) {
        if self.lifecycle.stopping.or(self.lifecycle.postponed_stop).is_some() {
            return;
        }
        // After a reload, the next process continues the election.
        if stop == Stop::HandOver {
            let deadline = self.out.now.after(EXTENDED_STOP_TIMEOUT);
            self.lifecycle.extension = StopExtension::AllowedUntil(deadline);
        }
        if self.has_asked_active_to_cede() {
            // Exiting now would leave the cluster without an active NameNode.
            self.lifecycle.postponed_stop = Some(stop);
        } else {
            self.begin_stop(stop);
        }
        self.out.set_timer(Timer::Stop, self.out.now.after(self.settings.stop_timeout));
    }

    pub(super) fn begin_stop(&mut self, stop: Stop) {
        let fails_over = stop == Stop::HandOver && self.may_fail_over();
        self.out.explain(Reason::Stopping { hand_over: fails_over });
        // The next process can take over only the lock of an active NameNode. Any other lock would
        // block the failover until the session expires.
        let must_release = self.is_before_promotion() && self.namenode.has_stepped_down;
        self.lifecycle.stopping = Some(match must_release {
            // The next takeover would overlap with the script earlier than with Hadoop's ZKFC.
            true if self.is_script_running => Stop::Detach,
            true => Stop::HandOver,
            false => stop,
        });
        self.end_failover(Err(Refusal::Stopping(self.settings.own.id.clone())));
        self.stop_activation();
    }

    fn may_fail_over(&self) -> bool {
        self.elector.state == ElectorState::Active
            && !self.namenode.is_suspended
            && !self.lifecycle.paused
    }

    /// Continues the shutdown after the running task has finished.
    pub(super) fn end_stop(&mut self) {
        self.apply_deferred_health();
        if self.awaits_demotion() {
            return;
        }
        let Succession { request, cede, .. } = self.lifecycle.succession;
        if self.lifecycle.stopping == Some(Stop::Detach) || !self.may_fail_over() {
            self.exit_without_failover();
        } else if request.is_none() && cede.is_none() {
            self.request_step_down(AfterRelease::Stop);
        } else {
            // A graceful failover may have asked this node to cede during the survey.
            let is_cede = |event: &Event| matches!(event, Event::CedeActive { period_ms: 1.., .. });
            let index = self.work.deferred.iter().position(is_cede);
            if let Some(cede) = index.and_then(|index| self.work.deferred.remove(index)) {
                self.take(cede);
            }
        }
    }

    /// Asks the controllers of the ready standbys in turn to take over.
    ///
    /// A standby in safe mode is never asked, because it would reject writes. Until the lock
    /// expires, the local NameNode keeps serving, and the controller of a ready standby has time to
    /// start.
    pub(super) fn find_successor(&mut self, mut standbys: Vec<Standby>) {
        standbys.retain(|standby| standby.is_ready);
        standbys.reverse();
        self.lifecycle.succession.candidates = standbys;
        self.ask_next_candidate();
    }

    fn ask_next_candidate(&mut self) {
        match self.lifecycle.succession.candidates.pop() {
            Some(standby) => {
                self.lifecycle.succession.request =
                    Some(self.out.call(Call::RequestTakeover(standby.id)));
            }
            None => self.exit_without_failover(),
        }
    }

    pub(super) fn takeover_refused(&mut self, call: CallId, why: String) {
        let Succession { request, cede, .. } = self.lifecycle.succession;
        if request == Some(call) && cede.is_none() {
            self.out.explain(Reason::TakeoverRefused(why));
            self.ask_next_candidate();
        }
    }

    /// Handles `cedeActive` during the shutdown.
    pub(super) fn cede_while_stopping(&mut self, request: RequestId, period_ms: i32) {
        if period_ms <= 0 || self.lifecycle.succession.request.is_none() || !self.may_fail_over() {
            return self.out.reply(request, Err(Refusal::Stopping(self.settings.own.id.clone())));
        }
        self.lifecycle.succession.cede = Some(request);
        self.step_down(AfterRelease::Stop);
    }

    /// Exits after the lock has been released, and tells a waiting successor that the lock is free.
    pub(super) fn exit_after_release(&mut self) {
        if let Some(request) = self.lifecycle.succession.cede.take() {
            self.out.reply(request, Ok(()));
        }
        self.exit();
    }

    /// Treats the unconfirmed step-down of a planned failover as part of the shutdown, so that the
    /// lock is kept. Hadoop's ZKFC would have exited before it released the lock.
    pub(super) fn adopt_step_down(&mut self, after: AfterRelease) -> AfterRelease {
        match after {
            AfterRelease::Cede { request, .. }
                if self.lifecycle.stopping == Some(Stop::HandOver) =>
            {
                self.lifecycle.succession.cede = Some(request);
                AfterRelease::Stop
            }
            _ => after,
        }
    }

    /// Repeats a demotion that has timed out, after the NameNode has reported that it is standby.
    /// A report can be outdated, so only the response to a demotion lets the breadcrumb be deleted.
    pub(super) fn confirm_late_demotion(&mut self) {
        if self.work.task.is_none() && self.awaits_demotion() {
            self.step_down(AfterRelease::Stop);
        }
    }

    /// Whether this node may still hold the lock, and its NameNode may be about to step down.
    fn awaits_demotion(&self) -> bool {
        self.namenode.demotion_sent_at.is_some()
            && self.elector.open_no().is_some()
            && !self.namenode.is_suspended
    }

    /// Whether an exit could leave all NameNodes standby, and waiting can prevent that without
    /// fencing.
    fn is_finishing_failover(&self) -> bool {
        self.awaits_demotion()
            || matches!(
                self.work.task,
                Some(Task::ReadOwnBreadcrumb(..) | Task::DeleteBreadcrumb(..))
            )
            || self.lifecycle.postponed_stop.is_some() && !self.is_fencing()
    }

    fn is_fencing(&self) -> bool {
        matches!(&self.work.task, Some(Task::Activate(activation)) if activation.fencing().is_some())
    }

    /// Ends the extension of a shutdown if the old active NameNode would have to be fenced.
    pub(super) fn exit_instead_of_fencing(&mut self) {
        if self.lifecycle.extension == StopExtension::Running && self.is_fencing() {
            self.stop_timed_out();
        }
    }

    /// Warns if a postponed stop is about to proceed, although the NameNode was not promoted.
    pub(super) fn note_abandoned_takeover(&mut self) {
        if self.lifecycle.postponed_stop == Some(Stop::HandOver) && !self.is_promoting() {
            self.out.explain(Reason::TakeoverAbandoned);
        }
    }

    pub(super) fn stop_timed_out(&mut self) {
        if let StopExtension::AllowedUntil(deadline) = self.lifecycle.extension
            && self.out.now < deadline
            && self.is_finishing_failover()
        {
            self.lifecycle.extension = StopExtension::Running;
            self.out.explain(Reason::FinishingFailover(deadline.since(self.out.now)));
            return self.out.set_timer(Timer::Stop, deadline);
        }
        self.note_abandoned_takeover();
        if let Some(stop) = self.lifecycle.postponed_stop.take() {
            self.begin_stop(stop);
        }
        self.out.explain(Reason::StopTimedOut);
        self.exit_without_failover();
    }

    /// Exits, and keeps the lock if the NameNode may be active. Releasing the lock would cause that
    /// NameNode to be fenced, although it may only be busy, or suspended until the next process
    /// resumes it.
    pub(super) fn exit_without_failover(&mut self) {
        self.apply_deferred_health();
        // Before the first health report, the session may hold the lock of the previous process.
        let may_hold_lock = self.elector.want || self.namenode.health == Health::Initializing;
        let may_be_active = may_hold_lock && !self.namenode.has_stepped_down;
        if !may_be_active && self.lifecycle.stopping != Some(Stop::Detach) {
            self.quit(LeaveReason::Stopping);
            return self.exit_after_release();
        }
        if let Some(session) = self.elector.session.take() {
            self.out.explain(Reason::Detached);
            self.out.emit(Command::DetachSession(session.no));
        }
        self.exit();
    }

    /// Leaves the election as usual if the NameNode has failed its health check during the
    /// shutdown.
    pub(super) fn apply_deferred_health(&mut self) {
        let health = self.work.deferred.iter().rfind(|event| matches!(event, Event::Health(_)));
        if let (Some(Event::Health(health)), None) = (health, &self.work.task) {
            self.take_health(*health);
        }
    }

    /// Discards the deferred health reports, and returns whether the last one was a failure.
    pub(super) fn discard_deferred_failure(&mut self) -> bool {
        let is_health = |event: &Event| matches!(event, Event::Health(_));
        let last = self.work.deferred.iter().rfind(|event| is_health(event));
        let has_failed = last.is_some_and(|event| *event != Event::Health(Health::Healthy));
        self.work.deferred.retain(|event| !is_health(event));
        has_failed
    }

    fn exit(&mut self) {
        if self.namenode.demotion_sent_at.is_some() && !self.namenode.has_stepped_down {
            self.out.explain(Reason::DemotionPending);
        }
        self.end(0, "stopped".to_owned());
    }

    /// Exits after a fatal error (FATAL in Hadoop's ZKFC). The lock is released, but the breadcrumb
    /// and the NameNode's state are left unchanged.
    pub(super) fn fail(&mut self, why: String) {
        self.out.explain(Reason::Fatal(why.clone()));
        self.stop_activation();
        self.reset();
        self.end(1, why);
    }

    fn end(&mut self, code: u8, text: String) {
        self.work.task = None;
        self.lifecycle.exited = true;
        self.out.emit(Command::Exit { code, text });
    }
}
