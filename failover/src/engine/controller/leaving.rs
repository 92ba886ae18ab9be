use std::time::Duration;

use super::health::transition_result;
use super::{AfterRelease, Controller, Task};
use crate::engine::{
    Answer, Breadcrumb, Call, Command, ElectorState, Event, LeaveReason, LockError, Reason,
    Refusal, RequestId, Stop, Timer,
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
            let own = self.settings.own.id.clone();
            return self.out.reply(request, Err(Refusal::Stopping(own)));
        }
        self.out.explain(Reason::CedeAsked { caller, period_ms });
        if period_ms > 0 {
            return self.request_step_down(AfterRelease::Cede { request, period_ms });
        }
        self.elector.delay_until = None;
        self.recheck();
        self.out.reply(request, Ok(()));
    }

    /// Demotes the NameNode, deletes the breadcrumb if the demotion is confirmed, and then releases
    /// the lock.
    pub(super) fn hand_over(&mut self, after: AfterRelease) {
        self.out.explain(Reason::Demoting);
        let call = self.out.call(Call::TransitionToStandby);
        self.work.task = Some(Task::HandOver(call, after));
    }

    pub(super) fn continue_hand_over(&mut self, answer: &Answer, after: AfterRelease) {
        let result = transition_result(answer);
        self.namenode.service_state = ServiceState::Standby;
        self.report_demotion(&result);
        let why = match after {
            AfterRelease::Cede { .. } => LeaveReason::Ceding,
            AfterRelease::Stop => LeaveReason::Stopping,
        };
        let fence = result.is_err();
        self.out.explain(Reason::Leaving { why, fence });
        match self.elector.open_no() {
            Some(session) if !fence && self.elector.state == ElectorState::Active => {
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
            AfterRelease::Stop => self.exit(),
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

impl Controller {
    /// Stops the controller. Cancels an activation unless `transitionToActive` is in progress, and
    /// lets the running task finish within the stop timeout.
    pub(super) fn stop(&mut self, stop: Stop) {
        if self.lifecycle.stopping.is_some() {
            return;
        }
        let hand_over = stop == Stop::HandOver && self.elector.state == ElectorState::Active;
        self.out.explain(Reason::Stopping { hand_over });
        self.lifecycle.stopping = Some(stop);
        let own = self.settings.own.id.clone();
        self.end_failover(Err(crate::engine::Refusal::Stopping(own)));
        self.out.set_timer(Timer::Stop, self.out.now.after(self.settings.stop_timeout));
        self.stop_activation();
    }

    /// Completes the shutdown after the running task has finished.
    pub(super) fn end_stop(&mut self) {
        match self.lifecycle.stopping {
            Some(Stop::Detach) => self.detach(),
            // The lock must outlive this process, so that the next process can resume the NameNode.
            _ if self.namenode.is_suspended => self.detach(),
            _ if self.elector.state == ElectorState::Active => {
                self.request_step_down(AfterRelease::Stop);
            }
            _ => {
                self.quit(LeaveReason::Stopping);
                self.exit();
            }
        }
    }

    /// Ends a shutdown that has timed out. Unless the NameNode has confirmed that it is standby,
    /// the breadcrumb stays, and the next winner fences this node.
    pub(super) fn stop_timed_out(&mut self) {
        self.out.explain(Reason::StopTimedOut);
        // Releasing the lock would cause the NameNode to be fenced while it is still busy.
        let is_busy =
            matches!(self.work.task, Some(Task::CheckStepDown(..))) || self.is_promoting();
        if self.lifecycle.stopping == Some(Stop::Detach) || is_busy {
            return self.detach();
        }
        self.reset();
        self.exit();
    }

    pub(super) fn detach(&mut self) {
        if let Some(session) = self.elector.session.take() {
            self.out.explain(Reason::Detached);
            self.out.emit(Command::DetachSession(session.no));
        }
        self.exit();
    }

    pub(super) fn exit(&mut self) {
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

impl Controller {
    /// Pauses the controller, so that this node neither joins nor leaves the election by itself. A
    /// running activation completes, because a partial activation is worse than a complete one or
    /// none at all.
    ///
    /// A pause is safe. Another node that takes the lock fences this node as usual, and a NameNode
    /// becomes standby if its controller sees another lock holder. But there is no automatic
    /// failover: a paused controller keeps the lock if its NameNode crashes, and does not rejoin
    /// after it has lost its session. `cedeActive` and a graceful failover still work, because an
    /// operator requests them.
    pub(super) fn pause(&mut self, caller: String) {
        self.lifecycle.paused = true;
        self.out.explain(Reason::Paused { caller });
    }

    /// Takes no action, but keeps a session open in order to detect the end of the pause.
    pub(super) fn stay_paused(&mut self) {
        self.out.explain(Reason::IdleWhilePaused);
        if self.elector.session.is_none() && self.lifecycle.stopping.is_none() {
            self.out.cancel_timer(Timer::Reopen);
            self.open_session();
        }
    }

    pub(super) fn resume(&mut self, caller: String) {
        if !std::mem::replace(&mut self.lifecycle.paused, false) {
            return;
        }
        self.out.explain(Reason::Resumed { caller });
        self.namenode.mismatched = false;
        self.catch_up();
    }

    /// Acts on the changes that occurred during a pause.
    pub(super) fn catch_up(&mut self) {
        if self.work.task.is_some() {
            self.out.timers.insert(Timer::Recheck, self.out.now);
            return self.work.deferred.push_back(Event::Timer(Timer::Recheck));
        }
        self.recheck();
        if self.elector.want {
            // Lock events were ignored during the pause.
            self.monitor();
        }
    }
}
