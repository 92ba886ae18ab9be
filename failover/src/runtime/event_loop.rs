mod operator_requests;

use std::sync::Arc;
use std::time::Duration;

use hadoop_process::task;
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep_until, timeout};
use tracing::{debug, warn};

use self::operator_requests::caller_of;
use super::Mailbox;
use super::commands::Executor;
use super::decision_log::log_decision;
use super::handle::Input;
use super::history::{ActiveSession, HistoryObserver};
use super::namenodes::NameNodes;
use super::operator_watch::OperatorWatch;
use super::snapshot::SharedSnapshot;
use super::stall::StallWatch;
use super::timers::Timers;
use crate::election::{
    Answer, Call, CallId, Command, Controller, Event, LockError, Reason, SessionSeq, Settings, Time,
};
use crate::namenode::{HealthReport, TimedOutCheck};
use crate::self_fencing::ElectionState;
use crate::types::{ActiveNode, ServiceState};
use crate::zookeeper::ledger::Pause;
use crate::zookeeper::{ZooKeeperLock, ZooKeeperSession};

/// The timeout for closing sessions and replying to callers at shutdown.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_millis(1500);

/// The event loop around the engine. The loop owns the engine, passes events to it one at a time
/// and executes its commands. The loop never blocks: calls run in their own tasks, and their
/// results come back as events.
pub struct EventLoop {
    engine: Controller,
    own: ActiveNode,
    received: mpsc::UnboundedReceiver<Input>,
    health: Option<mpsc::Receiver<HealthReport>>,
    executor: Executor,
    history: HistoryObserver,
    latest: SharedSnapshot,
    operators: OperatorWatch,
    stall: StallWatch,
    timers: Timers,
    /// The holder of the lock, as last read.
    lock_holder: Option<ActiveNode>,
    /// The time at which the last `transitionToActive` was requested.
    promoted_at: Option<Instant>,
    ended: Option<ControllerExit>,
}

impl EventLoop {
    /// Creates a controller without starting it.
    pub fn new(parts: EventLoopParts, mailbox: Mailbox) -> Self {
        let Mailbox { inputs, received, latest } = mailbox;
        let own = parts.settings.own.clone();
        let engine = Controller::new(parts.settings);
        let start = Instant::now().min(parts.session.last_contact().into());
        // The send cannot fail, because this function owns the receiver. The queue is still empty,
        // so this input is handled first.
        let _ = inputs.send(Input::Opened(SessionSeq::FIRST, Ok(parts.session)));
        let suspensions = inputs.clone();
        parts.namenodes.enforcer.on_suspension(move |is_suspended| {
            let input = if is_suspended { Event::Suspended } else { Event::SuspensionEnded };
            let _ = suspensions.send(Input::Event(input));
        });
        // A hung NameNode loses the lock when a health check times out. A lost host loses the lock
        // when its session expires.
        let detection_timeout =
            parts.namenodes.settings.health.rpc_timeout + parts.session_timeout * 2;
        let lock = Arc::clone(&parts.lock);
        let executor = Executor::new(lock, parts.namenodes, inputs.clone(), own.encode().into());
        Self {
            engine,
            history: HistoryObserver::new(
                &own,
                detection_timeout,
                inputs.clone(),
                parts.lock,
                latest.clone(),
            ),
            received,
            health: Some(parts.health),
            stall: StallWatch::new(Arc::clone(&executor.namenodes)),
            executor,
            latest,
            operators: OperatorWatch::new(inputs, parts.paused),
            timers: Timers::new(start, parts.session_timeout, parts.longest_turn),
            lock_holder: None,
            promoted_at: None,
            own,
            ended: None,
        }
    }

    /// Runs until the controller is stopped or fails. `turned` is called on each iteration.
    pub async fn run(mut self, mut turned: impl FnMut()) -> ControllerExit {
        let _watch = self.executor.namenodes.watch_peers();
        if let Some(paused) = self.operators.operator_requests.paused.clone() {
            self.handle(Event::Pause { caller: caller_of(&paused.by, &paused.why) });
        }
        loop {
            if let Some(ended) = self.ended.take() {
                return self.shut_down(ended).await;
            }
            let input = self.next_input().await;
            turned();
            self.take(input);
        }
    }

    async fn next_input(&mut self) -> Input {
        let wake = self.timers.next_wake();
        let health = async {
            match &mut self.health {
                Some(health) => health.recv().await,
                None => std::future::pending().await,
            }
        };
        tokio::select! {
            biased;
            Some(input) = self.received.recv() => input,
            report = health => Input::Health(report),
            () = sleep_until(wake) => Input::Woken,
        }
    }

    fn take(&mut self, input: Input) {
        while let Some(request) = self.executor.requests.take_abandoned() {
            self.handle(Event::CallerGone(request));
        }
        match input {
            Input::Opened(no, result) => self.session_opened(no, result),
            Input::Event(input) => {
                if let Event::PromotionTimedOut(call, _)
                | Event::PromotionNotSent(call, _)
                | Event::ActiveUnknown(call) = &input
                {
                    self.executor.calls.remove(call);
                }
                self.history.observe_event(&input);
                self.handle(input);
            }
            Input::ScriptStarting(reply) => {
                self.handle(Event::ScriptRunning(true));
                let _ = reply.send(());
            }
            Input::CheckTimedOut(check) => self.check_timed_out(check),
            Input::Request(event, reply) => {
                let request = self.executor.requests.add(reply);
                self.handle(event(request));
            }
            Input::Answered(call, answer, tried) => self.answered(call, answer, tried),
            Input::LockRead(holder) => self.set_lock_holder(holder),
            Input::OperatorRequests(requests) => self.apply_operator_requests(requests),
            Input::Confirmed(confirmation) => self.confirmed(confirmation),
            Input::Unwritten(record) => self.history.keep(record),
            Input::Amended(record) => self.history.amend(record),
            Input::Health(report) => self.health_reported(report),
            Input::Woken => self.woken(),
        }
    }

    /// Passes an input to the engine, after reporting any new contact with the ensemble.
    fn handle(&mut self, input: Event) {
        if let Some((session, at)) = self.executor.sessions.new_contact() {
            self.note_contact(at);
            let at = self.timers.at(at);
            self.run_engine(Event::Contact { session, at });
        }
        self.run_engine(input);
        self.report_active_lock_holder();
        self.publish();
        if self.engine.status().connected
            && let Some(session) = self.executor.sessions.current()
        {
            self.history.write(session.as_ref());
        } else if !self.engine.status().in_election {
            self.history.write_in_own_session();
        }
        self.use_confirmation();
    }

    /// While fencing is stuck, reports to the engine when the lock holder's NameNode was last
    /// active.
    fn report_active_lock_holder(&mut self) {
        if self.engine.status().stuck.is_none() {
            return;
        }
        let Some(holder) = &self.lock_holder else { return };
        let peers = self.executor.namenodes.activities();
        let polled = peers.iter().find(|(id, _)| **id == holder.id);
        if let Some(at) = polled.and_then(|(_, activity)| activity.last_active) {
            self.run_engine(Event::LockHolderActive { at: self.timers.at(at) });
        }
    }

    fn note_contact(&mut self, at: Instant) {
        if let Some(session) = self.executor.sessions.current() {
            self.executor.takeover_delay.note_contact(at, session.timeout());
        }
    }

    fn run_engine(&mut self, input: Event) {
        let call = match &input {
            Event::Answered(call, _) => Some(*call),
            _ => None,
        };
        let now = self.timers.turn();
        let was_connected = self.engine.status().connected;
        let output = self.engine.handle(now, input);
        for reason in &output.reasons {
            self.note(now, call, reason);
        }
        let is_promotion = |it: &Command| matches!(it, Command::Call(_, Call::TransitionToActive));
        if output.commands.iter().any(is_promotion) {
            self.promoted_at = Some(Instant::now());
        }
        // Update self-fencing before running the commands, so that it never relies on a lock that
        // is being released. A detached session keeps its lock, and is still needed to withdraw the
        // lease.
        if !output.commands.iter().any(|command| matches!(command, Command::DetachSession(_))) {
            self.update_self_fencing();
        } else if was_connected && let Some(session) = self.executor.sessions.current() {
            self.history.write(session.as_ref());
        }
        for command in output.commands {
            self.carry_out(command);
        }
    }

    fn update_self_fencing(&self) {
        let status = self.engine.status();
        self.executor.namenodes.enforcer.update(ElectionState {
            role: self.engine.local_role(),
            is_paused: status.paused,
            is_in_election: status.in_election,
            session: self
                .executor
                .sessions
                .current()
                .filter(|one| Some(one.id()) == status.session),
            promoted_at: self.promoted_at,
        });
    }

    fn session_name(&self) -> String {
        let session = self.executor.sessions.current();
        session.map_or_else(|| "none".to_owned(), |session| session.id().to_string())
    }

    fn note(&mut self, now: Time, call: Option<CallId>, reason: &Reason) {
        log_decision(&self.own.id, &self.session_name(), call, reason);
        if matches!(reason, Reason::UnreportedLockChange) {
            self.latest.change(|snapshot| snapshot.unreported_lock_changes += 1);
        }
        if let Reason::NotFenced { why, .. }
        | Reason::BadBreadcrumb { mismatch: why, .. }
        | Reason::UnreadableBreadcrumb { why, .. } = reason
        {
            self.latest.change(|snapshot| snapshot.stuck_reason.clone_from(why));
        }
        self.history.observe_decision(now, reason, &self.executor.namenodes, self.active_session());
    }

    fn active_session(&self) -> ActiveSession {
        let is_active = self.engine.status().service_state == ServiceState::Active;
        self.executor.sessions.current().filter(|_| is_active)
    }

    fn publish(&self) {
        let now = self.timers.at(Instant::now());
        let publish_history = self.history.publisher(now, &self.executor.namenodes);
        self.latest.change(|snapshot| {
            snapshot.breadcrumb_written = self.promoted_at;
            snapshot.status = self.engine.status();
            snapshot.session = self.executor.sessions.current_with_start();
            snapshot.has_lost_session = self.engine.has_lost_session();
            snapshot.paused.clone_from(&self.operators.operator_requests.paused);
            publish_history(snapshot);
        });
    }

    fn carry_out(&mut self, command: Command) {
        match command {
            Command::SetTimer(timer, at) => self.timers.set(timer, at),
            Command::Exit { code, text } => self.ended = Some(ControllerExit { code, text }),
            command => self.executor.carry_out(command, &self.engine.status()),
        }
    }

    async fn shut_down(mut self, ended: ControllerExit) -> ControllerExit {
        debug!("exiting: {}", ended.text);
        // Dropping the calls cancels fencing and transitions, and terminates their child processes.
        self.executor.calls.clear();
        let closed = timeout(SHUTDOWN_TIMEOUT, self.executor.sessions.closed());
        if let (Err(_), ()) = tokio::join!(closed, self.history.flush()) {
            warn!("timed out waiting for ZooKeeper to confirm that the session is closed");
        }
        ended
    }
}

/// Converts the loop's inputs to engine events.
impl EventLoop {
    fn session_opened(&mut self, no: SessionSeq, result: Result<Arc<ZooKeeperSession>, LockError>) {
        match result {
            Ok(session) => {
                let owner = session.id();
                let timeout = session.timeout();
                let contact = self.timers.at(session.last_contact().into());
                self.operators.follow(session.ledger());
                self.executor.takeover_delay.note_contact(session.last_contact().into(), timeout);
                self.executor.sessions.opened(no, session);
                self.timers.set_session_timeout(timeout);
                self.handle(Event::SessionOpened { session: no, owner, timeout, contact });
            }
            Err(fault) => {
                self.executor.sessions.not_opened(no);
                self.handle(Event::SessionNotOpened { session: no, fault });
            }
        }
    }

    fn health_reported(&mut self, report: Option<HealthReport>) {
        let Some(mut report) = report else {
            self.health = None;
            let why = "the health monitor has terminated".to_owned();
            return self.handle(Event::HealthMonitorFailed(why));
        };
        self.stall.amend(&mut report, &self.engine.status());
        self.history.observe_health(&report, self.active_session());
        self.executor.divergence.note_report(report.state);
        let is_rollback_suspected = self.executor.divergence.is_rollback_suspected();
        self.latest.change(|snapshot| {
            (snapshot.health_reason, snapshot.health_reported_at) = (report.why, Instant::now());
            snapshot.stall_outlook = self.stall.outlook();
            snapshot.is_rollback_suspected = is_rollback_suspected;
        });
        if let Some(state) = report.state {
            self.handle(Event::Reported(state));
        }
        self.handle(Event::Health(report.health));
    }

    fn check_timed_out(&mut self, check: TimedOutCheck) {
        let since = self.timers.at(check.since);
        if self.engine.counts_timeout(since) {
            // The failure must be recorded before the engine closes the session.
            self.history.observe_timeout(&check, self.active_session());
            self.latest.change(|snapshot| snapshot.health_reason = check.why);
        }
        self.handle(Event::HealthCheckTimedOut { since });
    }

    fn woken(&mut self) {
        match self.timers.take_due() {
            Some(timer) => self.handle(Event::Timer(timer)),
            None if self.timers.take_lock_check() => self.handle(Event::LockCheckDue),
            None => self.handle(Event::Tick),
        }
    }

    fn answered(&mut self, call: CallId, answer: Answer, tried: Option<String>) {
        self.executor.calls.remove(&call);
        let own_session = self.executor.sessions.current().map(|session| session.id());
        self.history.observe_answer(&answer, tried, own_session);
        match &answer {
            Answer::LockOwner(Ok(owner)) => self.read_holder(owner.is_some()),
            Answer::Breadcrumb(Ok(read)) => {
                self.operators.breadcrumb = read.as_ref().map(|breadcrumb| breadcrumb.version);
            }
            _ => {}
        }
        self.handle(Event::Answered(call, answer));
    }

    fn set_lock_holder(&mut self, holder: Option<ActiveNode>) {
        self.latest.change(|snapshot| snapshot.lock_owner.clone_from(&holder));
        self.lock_holder = holder;
    }

    /// Reads the lock to learn which NameNode its holder has.
    fn read_holder(&mut self, is_held: bool) {
        let inputs = self.executor.inputs.clone();
        let Some(session) = self.executor.sessions.current().filter(|_| is_held) else {
            return self.set_lock_holder(None);
        };
        task::spawn(async move {
            if let Ok(data) = session.read_lock().await {
                let owner = data.and_then(|data| ActiveNode::decode(&data).ok());
                let _ = inputs.send(Input::LockRead(owner));
            }
        });
    }
}

/// The components from which an [`EventLoop`] is built.
pub struct EventLoopParts {
    /// The engine's configuration.
    pub settings: Settings,
    /// The service that opens sessions.
    pub lock: Arc<ZooKeeperLock>,
    /// The session that was opened at start-up.
    pub session: Arc<ZooKeeperSession>,
    /// The requested session timeout. It determines the tick interval while there is no session.
    pub session_timeout: Duration,
    /// The maximum interval between two iterations of the event loop, if systemd's watchdog
    /// requires one.
    pub longest_turn: Option<Duration>,
    /// The NameNodes and their controllers.
    pub namenodes: NameNodes,
    /// Health reports of the local NameNode.
    pub health: mpsc::Receiver<HealthReport>,
    /// The pause that was in effect when this process started, if any.
    pub paused: Option<Pause>,
}

/// The exit status of a controller.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ControllerExit {
    /// The exit code; 0 if the controller was asked to stop.
    pub code: u8,
    /// The reason, for the log.
    pub text: String,
}
