use std::time::Duration;

use super::health::transition_result;
use super::{AfterRelease, Controller, Task};
use crate::election::{
    Answer, Breadcrumb, Call, Command, ElectorState, Event, LeaveReason, LockError, LockWait,
    Reason, RequestId, Timer,
};
use crate::types::ServiceState;

impl Controller {
    /// Leaves the election (`quitElection(true)`). The breadcrumb stays, so the next winner fences
    /// this node. Hadoop's ZKFC also quits without requiring fencing while its NameNode
    /// initializes. At that point the NameNode is not confirmed to be standby, so this controller
    /// avoids fencing only after a confirmed step-down, when it cedes or stops.
    pub(super) fn quit(&mut self, why: LeaveReason) {
        let rejoining = self.out.cancel_timer(Timer::Rejoin);
        if self.elector.want || rejoining {
            self.out.explain(Reason::Leaving { why, fence: true });
            self.out.emit(Command::MeasureWait(LockWait::Abandoned));
        }
        self.reset();
    }

    /// Closes the session and returns to INIT (RESET in Hadoop's ZKFC).
    pub(super) fn reset(&mut self) {
        self.elector.state = ElectorState::Init;
        self.close_session();
    }

    /// Gives up the active role and stays out of the election (`cedeActive`).
    pub(super) fn cede(&mut self, request: RequestId, period_ms: i32, caller: String) {
        if self.lifecycle.stopping.is_some() {
            return self.cede_while_stopping(request, period_ms);
        }
        self.out.explain(Reason::CedeAsked { caller, period_ms });
        if period_ms > 0 {
            return self.request_step_down(AfterRelease::Cede { request, period_ms });
        }
        self.elector.delay_until = None;
        self.recheck();
        self.out.reply(request, Ok(()));
    }

    /// Drops a request to cede that has not led to a demotion yet, because no successor is waiting.
    pub(super) fn cancel_cede(&mut self, gone: RequestId) {
        if let Some(Task::CheckStepDown(_, AfterRelease::Cede { request, .. })) = self.work.task
            && request == gone
        {
            self.work.task = None;
        }
        self.work.deferred.retain(|event| match event {
            Event::CedeActive { request, period_ms: 1.., .. } => *request != gone,
            _ => true,
        });
    }

    /// Demotes the NameNode, deletes the breadcrumb if the demotion is confirmed, and then releases
    /// the lock.
    pub(super) fn step_down(&mut self, after: AfterRelease) {
        self.out.explain(Reason::Demoting);
        let call = self.out.call(Call::TransitionToStandby);
        self.work.task = Some(Task::StepDown(call, after));
        if self.elector.state == ElectorState::Active {
            self.namenode.demotion_sent_at.get_or_insert(self.out.now);
        }
    }

    pub(super) fn continue_step_down(&mut self, answer: &Answer, after: AfterRelease) {
        let result = transition_result(answer);
        self.namenode.service_state = ServiceState::Standby;
        self.report_demotion(&result);
        let sent_at = self.namenode.demotion_sent_at.take();
        let after = if result.is_err() { self.adopt_step_down(after) } else { after };
        if result.is_err() && after == AfterRelease::Stop {
            // A NameNode executes a call even after that call has timed out.
            let timeout = self.settings.graceful_fence_timeout;
            self.namenode.demotion_sent_at =
                sent_at.filter(|at| self.out.now.since(*at) >= timeout);
            // The NameNode may have aborted in the transition. If its health check fails before the
            // stop timeout, the lock is released, and the standby need not wait for the session to
            // expire.
            return self.apply_deferred_health();
        }
        let why = match after {
            AfterRelease::Cede { .. } => LeaveReason::Ceding,
            AfterRelease::Stop => LeaveReason::Stopping,
        };
        let fence = result.is_err();
        self.out.explain(Reason::Leaving { why, fence });
        self.out.emit(Command::MeasureWait(LockWait::Abandoned));
        // A stopping controller does not become active again after a reconnection.
        let was_active = self.elector.state == ElectorState::Active
            || self.lifecycle.stopping.is_some() && sent_at.is_some();
        match self.elector.open_no() {
            Some(session) if !fence && was_active => {
                let call = self.out.call(Call::ReadBreadcrumb(session));
                self.work.task = Some(Task::ReadOwnBreadcrumb(call, after));
            }
            _ => self.lock_released(after),
        }
    }

    pub(super) fn own_breadcrumb_read(&mut self, answer: &Answer, after: AfterRelease) {
        let kept = match (answer, self.elector.open_no()) {
            (Answer::Breadcrumb(Ok(Some(breadcrumb))), Some(session)) => {
                let Breadcrumb { data, version } = breadcrumb.clone();
                if data == self.data {
                    let call = self.out.call(Call::DeleteBreadcrumb { session, version });
                    self.work.task = Some(Task::DeleteBreadcrumb(call, after));
                    return;
                }
                "the breadcrumb does not match this node".to_owned()
            }
            (Answer::Breadcrumb(Ok(None)), _) => "no breadcrumb was found".to_owned(),
            (Answer::Breadcrumb(Err(fault)), _) => fault.to_string(),
            _ => "the session has ended".to_owned(),
        };
        self.out.explain(Reason::BreadcrumbKept(kept));
        self.lock_released(after);
    }

    pub(super) fn own_breadcrumb_deleted(&mut self, answer: &Answer, after: AfterRelease) {
        self.out.explain(match answer {
            Answer::BreadcrumbDeleted(Ok(()) | Err(LockError::NoNode)) => Reason::BreadcrumbDeleted,
            Answer::BreadcrumbDeleted(Err(fault)) => Reason::BreadcrumbKept(fault.to_string()),
            other => Reason::BreadcrumbKept(format!("unexpected type of response: {other:?}")),
        });
        self.lock_released(after);
    }

    /// Aborts the release of the lock because the session has ended. If the breadcrumb still
    /// exists, it is left in place.
    pub(super) fn abort_release(&mut self) {
        match self.work.task.take() {
            Some(Task::ReadOwnBreadcrumb(_, after) | Task::DeleteBreadcrumb(_, after)) => {
                self.out.explain(Reason::BreadcrumbKept("the session has ended".to_owned()));
                self.lock_released(after);
            }
            other => self.work.task = other,
        }
    }

    fn lock_released(&mut self, after: AfterRelease) {
        self.out.cancel_timer(Timer::Rejoin);
        self.reset();
        match after {
            AfterRelease::Stop => self.exit_after_release(),
            AfterRelease::Cede { request, period_ms } => {
                // The period has already been checked to be positive.
                let period = Duration::from_millis(u64::from(period_ms.unsigned_abs()));
                self.elector.delay_until = Some(self.out.now.after(period));
                self.namenode.service_state = ServiceState::Initializing;
                self.recheck();
                self.out.reply(request, Ok(()));
            }
        }
    }
}
