mod activation;
mod data_loss;
mod election;
mod fence_history;
mod graceful;
mod health;
mod leaving;
mod lock_check;
mod lock_takeover;
mod outage;
mod pause;
mod stopping;
mod suspension;
mod takeover_checks;

use std::collections::{BTreeMap, VecDeque};
use std::mem;
use std::sync::Arc;

use activation::Activation;
use bytes::Bytes;
use election::{Elector, OpenSession};
use fence_history::Fencing;
use graceful::Graceful;
use stopping::{StopExtension, Succession};

use super::{
    Answer, Call, CallId, Command, Event, Observed, Reason, Refusal, RequestId, SessionEvent,
    SessionSeq, Settings, Status, Step, Stop, Time, Timer,
};
use crate::types::{Health, ServiceState};

/// The decision logic of a failover controller (`ZKFailoverController` with its
/// `ActiveStandbyElector`).
///
/// A task has exclusive use of the elector. While a task runs, the events that would wait for the
/// elector's mutex in Hadoop's ZKFC are queued in order. The loss of the session is not queued: it
/// aborts fencing immediately. A NameNode that is becoming active completes its transition, and is
/// demoted if another node then holds the lock.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Controller {
    settings: Arc<Settings>,
    /// The data that this node writes into the lock and the breadcrumb.
    data: Bytes,
    out: Outbox,
    elector: Elector,
    work: Work,
    fencing: Fencing,
    /// Whether a fencing script is running, possibly for an activation that was aborted. Hadoop's
    /// ZKFC is blocked until its script ends, so this node starts no takeover either.
    is_script_running: bool,
    namenode: NameNodeState,
    graceful: Option<Graceful>,
    lifecycle: Lifecycle,
}

/// The state of this node's NameNode.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct NameNodeState {
    health: Health,
    /// The HA state that the controller last requested.
    service_state: ServiceState,
    /// The state that the NameNode reports.
    reported: Option<ServiceState>,
    /// Whether the requested and the reported state differed at the last check.
    mismatched: bool,
    /// Whether this node has left the election because the requested and reported states differed.
    quit_on_bad_state: bool,
    /// Whether the NameNode has confirmed that it is standby or observer, and has not been promoted
    /// since.
    has_stepped_down: bool,
    /// The time at which the last step-down of an active NameNode was sent, as long as the NameNode
    /// may still execute that call.
    demotion_sent_at: Option<Time>,
    /// Whether the NameNode has transactions that the journal lacks, and must not be promoted.
    has_diverged: bool,
    /// Whether self-fencing has suspended the NameNode.
    is_suspended: bool,
    /// The time at which the NameNode's last suspension or promotion ended. The timeout of a health
    /// check that began before this time does not indicate a failure.
    responsive_from: Time,
}

/// Whether the controller is paused, is stopping or has exited.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct Lifecycle {
    paused: bool,
    /// Whether this node has found during the current pause that it may not take the lock back.
    has_failed_to_reclaim: bool,
    stopping: Option<Stop>,
    /// A request to stop that waits for a graceful failover to this node.
    postponed_stop: Option<Stop>,
    succession: Succession,
    extension: StopExtension,
    exited: bool,
}

impl Controller {
    /// Creates a controller whose first session is being opened.
    pub fn new(settings: Settings) -> Self {
        Self {
            data: settings.own.encode().into(),
            settings: Arc::new(settings),
            out: Outbox::default(),
            elector: Elector::new(),
            work: Work::default(),
            fencing: Fencing::default(),
            is_script_running: false,
            namenode: NameNodeState {
                health: Health::Initializing,
                service_state: ServiceState::Initializing,
                reported: None,
                mismatched: false,
                quit_on_bad_state: false,
                has_stepped_down: false,
                demotion_sent_at: None,
                has_diverged: false,
                is_suspended: false,
                responsive_from: Time::default(),
            },
            graceful: None,
            lifecycle: Lifecycle::default(),
        }
    }

    /// Handles an event at the time `now`.
    pub fn handle(&mut self, now: Time, event: Event) -> Step {
        if self.lifecycle.exited {
            return Step::default();
        }
        self.out.now = self.out.now.max(now);
        self.notice_stall();
        self.out.last_step = Some(self.out.now);
        self.receive(event);
        self.run_deferred();
        self.exit_instead_of_fencing();
        self.keep_session_during_pause();
        mem::take(&mut self.out.output)
    }

    fn receive(&mut self, event: Event) {
        self.dump_threads_if_unhealthy(&event);
        self.take(event);
    }

    /// Returns the state of the controller.
    pub fn status(&self) -> Status {
        let open = self.elector.open();
        Status {
            elector: self.elector.state,
            in_election: self.elector.want,
            session: open.map(|open| open.owner),
            connected: open.is_some_and(|open| open.connected),
            health: self.namenode.health,
            service_state: self.namenode.service_state,
            reported: self.namenode.reported,
            delay_left: self
                .elector
                .delay_until
                .map(|until| until.since(self.out.now))
                .unwrap_or_default(),
            paused: self.lifecycle.paused,
            stuck: self.fencing.stuck(self.out.now, self.settings.stuck_after),
            recent_activations: self.recent_activations(),
            has_diverged: self.namenode.has_diverged,
        }
    }

    /// Whether the last session has expired or the last attempt to open a session has failed.
    pub(crate) fn has_lost_session(&self) -> bool {
        self.elector.outage.has_lost_session
    }

    fn take(&mut self, event: Event) {
        if self.work.must_wait(&event, &self.elector) {
            return self.work.deferred.push_back(event);
        }
        match event {
            Event::SessionOpened { session, owner, timeout, contact } => {
                let open = OpenSession::new(owner, timeout, contact);
                self.session_opened(session, open);
            }
            Event::SessionNotOpened { session, fault } => self.session_not_opened(session, fault),
            Event::Contact { session, at } => self.note_contact(session, at),
            Event::Session(session, event) => self.session_event(session, event),
            Event::Answered(call, answer) => self.answered(call, answer),
            Event::Health(health) => self.take_health(health),
            Event::HealthMonitorFailed(why) => self.fail(why),
            Event::Reported(state) => self.take_report(state),
            Event::CedeActive { request, period_ms, caller } => {
                self.cede(request, period_ms, caller);
            }
            Event::GracefulFailover { request, caller } => self.fail_over(request, caller),
            Event::Timer(timer) => self.take_timer(timer),
            Event::Tick => {}
            Event::Pause { caller } => self.pause(caller),
            Event::Resume { caller } => self.resume(caller),
            Event::ConfirmFenced { request, node, caller } => self.confirm(request, node, caller),
            Event::Stop(stop) => self.stop(stop),
            Event::Suspended => self.suspension_began(),
            Event::SuspensionEnded => self.suspension_ended(),
            Event::HealthCheckTimedOut { since } => self.health_check_timed_out(since),
            Event::PromotionTimedOut(call, why) => self.promotion_timed_out(call, why),
            Event::PromotionNotSent(call, why) => self.promotion_not_sent(call, why),
            Event::Diverged(has_diverged) => self.set_diverged(has_diverged),
            Event::LockHolderActive { at } => self.lock_holder_active(at),
            Event::ActiveUnknown(call) => self.active_unknown(call),
            Event::EarlierSession(owner) => self.elector.earlier_session = Some(owner),
            Event::ScriptRunning(is_running) => self.set_script_running(is_running),
            Event::CallerGone(request) => self.cancel_cede(request),
            Event::LockCheckDue => self.check_lock_if_idle(),
        }
    }

    /// Requests a thread dump when the NameNode becomes unhealthy. The dump is requested
    /// immediately, even if the event itself is deferred, because the cause may have disappeared
    /// later. A repeated report causes no dump, because a dump per check would fill the log disk.
    fn dump_threads_if_unhealthy(&mut self, event: &Event) {
        let Event::Health(health) = *event else { return };
        let deferred = self.work.deferred.iter().rev().find_map(|event| match event {
            Event::Health(health) => Some(*health),
            _ => None,
        });
        let has_changed = health != deferred.unwrap_or(self.namenode.health);
        if has_changed && matches!(health, Health::Unhealthy | Health::NotResponding) {
            self.out.emit(Command::DumpStacks);
        }
    }

    /// Handles the deferred events until a task has exclusive use of the elector again.
    fn run_deferred(&mut self) {
        if let Some(stop) = self.lifecycle.postponed_stop.take_if(|_| self.graceful.is_none()) {
            self.begin_stop(stop);
        }
        while self.work.task.is_none() && !self.lifecycle.exited {
            if self.lifecycle.stopping.is_some() {
                return self.end_stop();
            }
            let Some(event) = self.work.deferred.pop_front() else { return };
            self.take(event);
        }
    }

    fn answered(&mut self, call: CallId, answer: Answer) {
        if self.graceful_answered(call, &answer) || self.task_answered(call, &answer) {
            return;
        }
        match answer {
            Answer::LockCreated(result) if self.elector.create() == Some(call) => {
                self.lock_created(result);
            }
            Answer::LockHeld(held) if self.elector.create() == Some(call) => self.lock_held(held),
            Answer::LockTakenOver(result) if self.elector.create() == Some(call) => {
                self.lock_taken_over(result);
            }
            Answer::Actives(found) if self.elector.create() == Some(call) => {
                self.restore_lock(found);
            }
            Answer::LockOwner(result) if self.elector.stat() == Some(call) => {
                self.lock_owner(result);
            }
            Answer::OtherActive(found) if self.elector.outage.active_query == Some(call) => {
                self.take_other_active(&Observed::Known(found));
            }
            Answer::Survey(survey) => self.surveyed(call, survey),
            Answer::TakeoverRefused(why) => self.takeover_refused(call, why),
            // Nothing waits for the response to a rejoin request.
            Answer::Ceded(_) => {}
            _ => self.out.explain(Reason::StaleAnswer(call)),
        }
    }

    fn task_answered(&mut self, call: CallId, answer: &Answer) -> bool {
        match self.work.task.take() {
            Some(Task::Activate(activation)) if activation.waits_for(call) => {
                self.advance(activation, answer);
            }
            Some(Task::Demote(waited)) if waited == call => self.demoted(answer),
            Some(Task::StepDown(waited, after)) if waited == call => {
                self.continue_step_down(answer, after);
            }
            Some(Task::ReadOwnBreadcrumb(waited, after)) if waited == call => {
                self.own_breadcrumb_read(answer, after);
            }
            Some(Task::DeleteBreadcrumb(waited, after)) if waited == call => {
                self.own_breadcrumb_deleted(answer, after);
            }
            other => {
                self.work.task = other;
                return false;
            }
        }
        true
    }

    fn take_timer(&mut self, timer: Timer) {
        if !self.out.take_due_timer(timer) {
            return;
        }
        match timer {
            Timer::Recheck => self.recheck(),
            Timer::Rejoin => self.rejoin(),
            Timer::Reopen => self.open_session(),
            Timer::RetryLock => self.monitor(),
            Timer::HeadStart => self.try_after_others(),
            Timer::CedePeers => self.stop_waiting_for_peers(),
            Timer::Graceful => self.failover_timed_out(),
            Timer::Stop => self.stop_timed_out(),
        }
    }
}

/// The output of a step, with the IDs and timers that later events refer to.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct Outbox {
    now: Time,
    last_step: Option<Time>,
    output: Step,
    timers: BTreeMap<Timer, Time>,
    last_call: u64,
    last_session: u64,
}

impl Outbox {
    fn explain(&mut self, reason: Reason) {
        self.output.reasons.push(reason);
    }

    fn emit(&mut self, command: Command) {
        self.output.commands.push(command);
    }

    fn call(&mut self, call: Call) -> CallId {
        self.last_call += 1;
        let no = CallId(self.last_call);
        self.emit(Command::Call(no, call));
        no
    }

    fn reply(&mut self, request: RequestId, answer: Result<(), Refusal>) {
        self.emit(Command::Reply(request, answer));
    }

    fn open_session(&mut self) -> SessionSeq {
        self.last_session += 1;
        let no = SessionSeq(self.last_session);
        self.emit(Command::OpenSession(no));
        no
    }

    fn set_timer(&mut self, timer: Timer, at: Time) {
        self.timers.insert(timer, at);
        self.emit(Command::SetTimer(timer, at));
    }

    fn has_timer(&self, timer: Timer) -> bool {
        self.timers.contains_key(&timer)
    }

    /// Cancels a timer and returns whether it was set. The timer still fires in the event loop, and
    /// is then ignored.
    fn cancel_timer(&mut self, timer: Timer) -> bool {
        self.timers.remove(&timer).is_some()
    }

    /// Removes the timer if it is set and due, and returns whether it was removed.
    fn take_due_timer(&mut self, timer: Timer) -> bool {
        let due = self.timers.get(&timer).is_some_and(|due| *due <= self.now);
        due && self.cancel_timer(timer)
    }
}

/// The task with exclusive use of the elector, and the events that wait for the task to finish.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct Work {
    task: Option<Task>,
    deferred: VecDeque<Event>,
}

impl Work {
    /// Whether the event would wait for the elector's mutex in Hadoop's ZKFC.
    fn must_wait(&self, event: &Event, elector: &Elector) -> bool {
        if self.task.is_none() {
            return false;
        }
        match event {
            Event::Health(_) | Event::CedeActive { .. } => true,
            Event::Session(_, event) => {
                matches!(event, SessionEvent::LockDeleted | SessionEvent::LockChanged)
            }
            Event::Answered(call, _) => [elector.create(), elector.stat()].contains(&Some(*call)),
            Event::Timer(timer) => matches!(
                timer,
                Timer::Recheck | Timer::Rejoin | Timer::RetryLock | Timer::HeadStart
            ),
            _ => false,
        }
    }
}

/// A task with exclusive use of the elector. Joins, quits and cedes wait until the task finishes,
/// as they wait for a mutex in Hadoop's ZKFC.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
enum Task {
    /// Run the steps from taking the lock to promoting the NameNode.
    Activate(Activation),
    /// Transition the local NameNode to standby, with no follow-up step.
    Demote(CallId),
    /// Check that the active local NameNode can step down without harm.
    CheckStepDown(CallId, AfterRelease),
    /// Transition the local NameNode to standby before releasing the lock.
    StepDown(CallId, AfterRelease),
    /// Read the breadcrumb before it is deleted.
    ReadOwnBreadcrumb(CallId, AfterRelease),
    /// Delete the breadcrumb.
    DeleteBreadcrumb(CallId, AfterRelease),
}

/// The action to take once the lock has been released.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum AfterRelease {
    /// Reply to the caller of `cedeActive`, and stay out of the election for this long.
    Cede { request: RequestId, period_ms: i32 },
    /// Exit the process.
    Stop,
}
