use std::collections::VecDeque;
use std::time::Duration;

use super::outage::Outage;
use super::takeover_checks::TakeoverChecks;
use super::{Controller, Task};
use crate::election::{
    BackOff, Call, CallId, Command, ElectorState, LockError, LockWait, Observed, Reason,
    SessionEvent, SessionId, SessionSeq, Time, Timer, time,
};
use crate::types::ServiceState;

/// The longest wait between two attempts to open a session. Hadoop's ZKFC waits this long too, and
/// a longer wait would delay a failover after an outage.
const MAX_REOPEN_INTERVAL: Duration = Duration::from_secs(5);

/// This node's election state. It corresponds to the fields of Hadoop's `ActiveStandbyElector`.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Elector {
    pub(super) state: ElectorState,
    /// Whether this node is in the election.
    pub(super) want: bool,
    /// Whether this node has been in the election before, which implies that its NameNode has been
    /// healthy.
    pub(super) joined_before: bool,
    pub(super) session: Option<Session>,
    pub(super) create_retries: u32,
    /// The backoff between retries while the nameservice's znode is missing.
    pub(super) parent_retry: BackOff,
    /// Whether the process has stalled since the last check of the lock.
    pub(super) has_stalled: bool,
    pub(super) stat_retries: u32,
    /// A session that was found to hold the lock for this controller's own NameNode.
    pub(super) earlier_session: Option<SessionId>,
    /// The backoff before another session is opened.
    pub(super) reopen: BackOff,
    /// The backoff before the lock is checked again.
    pub(super) lock_retry: BackOff,
    /// The time until which this node stays out of the election.
    pub(super) delay_until: Option<Time>,
    /// The recent times at which this node became active, for the alert on flapping.
    pub(super) activations: VecDeque<Time>,
    pub(super) outage: Outage,
    pub(super) checks: TakeoverChecks,
}

/// A session that is open or being opened.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Session {
    pub(super) no: SessionSeq,
    /// The session's data; `None` until the session is open.
    pub(super) open: Option<OpenSession>,
}

/// The data of an open session.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct OpenSession {
    pub(super) owner: SessionId,
    pub(super) timeout: Duration,
    pub(super) contact: Time,
    pub(super) connected: bool,
    /// The pending call of a request for the lock.
    pub(super) create: Option<CallId>,
    /// Whether the request also restores the znodes that ZooKeeper has lost.
    pub(super) is_restoring: bool,
    /// The pending check of the lock.
    pub(super) stat: Option<CallId>,
    /// Whether the lock has changed while `stat` was pending. If the event arrives before the
    /// response, the response may be outdated and its watch may already have fired.
    pub(super) is_stat_outdated: bool,
    /// The lock's owner at the last check, unless a change has been reported since.
    pub(super) watched_owner: Observed<Option<SessionId>>,
}

impl Elector {
    pub(super) fn new() -> Self {
        Self {
            state: ElectorState::Init,
            want: false,
            joined_before: false,
            session: Some(Session { no: SessionSeq::FIRST, open: None }),
            create_retries: 0,
            parent_retry: BackOff::new(),
            has_stalled: false,
            stat_retries: 0,
            earlier_session: None,
            reopen: BackOff::new(),
            lock_retry: BackOff::new(),
            delay_until: None,
            activations: VecDeque::new(),
            outage: Outage::default(),
            checks: TakeoverChecks::default(),
        }
    }

    pub(super) fn open(&self) -> Option<&OpenSession> {
        self.session.as_ref()?.open.as_ref()
    }

    pub(super) fn open_mut(&mut self) -> Option<&mut OpenSession> {
        self.session.as_mut()?.open.as_mut()
    }

    /// Returns the current session, if it is open.
    pub(super) fn open_no(&self) -> Option<SessionSeq> {
        self.session.as_ref().filter(|session| session.open.is_some()).map(|session| session.no)
    }

    /// Returns the pending call of a request for the lock.
    pub(super) fn create(&self) -> Option<CallId> {
        self.open()?.create
    }

    /// Returns the pending check of the lock.
    pub(super) fn stat(&self) -> Option<CallId> {
        self.open()?.stat
    }

    /// Sets whether the session is connected, and returns the previous value.
    fn set_connected(&mut self, connected: bool) -> bool {
        let Some(open) = self.open_mut() else { return false };
        std::mem::replace(&mut open.connected, connected)
    }

    pub(super) fn recent_activations(&self, now: Time, window: Duration) -> usize {
        self.activations.iter().filter(|at| now.since(**at) < window).count()
    }
}

impl OpenSession {
    /// The process counts as stalled if the gap between two events exceeds the session timeout
    /// divided by this number.
    const STALL_DIVISOR: u32 = 3;

    pub(super) fn new(owner: SessionId, timeout: Duration, contact: Time) -> Self {
        Self {
            owner,
            timeout,
            contact,
            connected: true,
            create: None,
            is_restoring: false,
            stat: None,
            is_stat_outdated: false,
            watched_owner: Observed::Unknown,
        }
    }

    /// Whether the session is still valid, which means that the ensemble cannot have given the lock
    /// to another node yet.
    pub(super) fn is_session_valid(&self, now: Time) -> bool {
        !time::validity_left(self.timeout, now.since(self.contact)).is_zero()
    }

    pub(super) fn longest_gap(&self) -> Duration {
        self.timeout / Self::STALL_DIVISOR
    }
}

impl Controller {
    /// Joins the election, unless this node is in it or will rejoin later (`joinElection`).
    pub(super) fn join_election(&mut self) {
        if let Some(due) = self.out.timers.get(&Timer::Rejoin) {
            let wait = due.since(self.out.now);
            return self.out.explain(Reason::Rejoining { wait });
        }
        if self.elector.want {
            return self.out.explain(Reason::AlreadyJoined);
        }
        self.out.explain(Reason::Joining);
        self.join();
    }

    /// Starts to compete for the lock (JOIN in Hadoop's ZKFC).
    pub(super) fn join(&mut self) {
        if self.lifecycle.stopping.is_some() {
            return;
        }
        if self.is_held_by_pause() {
            return self.out.explain(Reason::IdleWhilePaused);
        }
        self.elector.want = true;
        self.elector.joined_before = true;
        self.elector.create_retries = 0;
        if self.elector.session.is_none() {
            self.open_session();
        } else if self.elector.open().is_some() {
            self.try_lock();
        }
    }

    pub(super) fn rejoin(&mut self) {
        if self.elector.joined_before && !self.elector.want {
            self.out.explain(Reason::Joining);
            self.join();
        }
    }

    /// Creates the lock, unless other nodes get a head start.
    pub(super) fn try_lock(&mut self) {
        if self.elector.open().is_none() {
            return;
        }
        if !self.out.has_timer(Timer::HeadStart) && !self.leaves_lock_to_active() {
            self.request_lock();
        }
    }

    /// Requests the lock, unless a request is pending.
    pub(super) fn create_lock(&mut self) {
        let Some(session) = self.elector.open_no() else { return };
        let is_wanted = self.elector.want;
        if let Some(open) = self.elector.open_mut()
            && is_wanted
            && open.create.is_none()
        {
            let call = self.out.call(Call::CreateLock(session, self.data.clone()));
            (open.create, open.is_restoring) = (Some(call), false);
        }
    }

    /// Sends the second call of a request for the lock. A check of the lock that is pending now
    /// precedes that call, so its result does not count.
    pub(super) fn continue_request(&mut self, call: Call) {
        let Some(open) = self.elector.open_mut() else { return };
        open.is_stat_outdated |= open.stat.is_some();
        open.create = Some(self.out.call(call));
    }

    /// Checks the owner of the lock and watches the lock (MONITOR in Hadoop's ZKFC).
    pub(super) fn monitor(&mut self) {
        self.elector.stat_retries = 0;
        self.stat_lock();
    }

    fn stat_lock(&mut self) {
        let Some(session) = self.elector.open_no() else { return };
        if let Some(open) = self.elector.open_mut() {
            open.stat.get_or_insert_with(|| self.out.call(Call::StatLock(session)));
        }
    }

    pub(super) fn lock_created(&mut self, result: Result<(), LockError>) {
        let Some(open) = self.elector.open_mut() else { return };
        open.create = None;
        self.elector.checks = TakeoverChecks::default();
        match result {
            Ok(()) => {
                self.elector.lock_retry.reset();
                self.elector.parent_retry.reset();
                self.elector.outage = Outage::default();
                self.out.explain(Reason::LockTaken);
                self.activate();
            }
            Err(LockError::NodeExists) => {
                self.elector.lock_retry.reset();
                self.elector.parent_retry.reset();
                // After a lost connection, the first attempt may have created the lock. An active
                // NameNode is demoted only after a check has shown that another node holds the
                // lock.
                if self.elector.create_retries == 0 && !self.is_still_active() {
                    self.out.explain(Reason::LockElsewhere);
                    self.out.emit(Command::MeasureWait(LockWait::Ended));
                    self.become_standby();
                }
                self.monitor();
            }
            Err(LockError::ConnectionLoss) => {
                self.elector.create_retries += 1;
                if self.elector.create_retries <= self.settings.lock_retries {
                    self.create_lock();
                } else {
                    self.retry_later(LockError::ConnectionLoss);
                }
            }
            Err(LockError::NoNode) => self.parent_is_missing(),
            // The session's expiry event is handled separately.
            Err(LockError::SessionExpired) => {}
            Err(fault) => self.fail(format!("cannot create the lock in ZooKeeper: {fault}")),
        }
    }

    pub(super) fn lock_owner(
        &mut self,
        result: Result<Option<crate::election::SessionId>, LockError>,
    ) {
        let Some(open) = self.elector.open_mut() else { return };
        open.stat = None;
        let is_outdated = std::mem::take(&mut open.is_stat_outdated);
        match result {
            Ok(_) if is_outdated => self.monitor(),
            Ok(owner) => {
                self.elector.lock_retry.reset();
                self.elector.has_stalled = false;
                self.record_lock_owner(owner);
                let own = self.elector.open().map(|open| open.owner);
                match owner {
                    None => self.lock_is_free(),
                    Some(_) if owner == own => self.lock_is_ours(),
                    Some(owner) if self.is_own_earlier_lock(owner) => self.take_over_earlier_lock(),
                    Some(_) => self.lock_held_by_other(),
                }
            }
            Err(LockError::ConnectionLoss) => {
                self.elector.stat_retries += 1;
                if self.elector.stat_retries <= self.settings.lock_retries {
                    self.stat_lock();
                } else {
                    self.retry_later(LockError::ConnectionLoss);
                }
            }
            Err(LockError::SessionExpired) => {}
            Err(fault) => self.fail(format!("cannot read the lock in ZooKeeper: {fault}")),
        }
    }

    /// Checks the lock again later. Hadoop's ZKFC exits in this case.
    fn retry_later(&mut self, fault: LockError) {
        let again_in = self.elector.lock_retry.next();
        self.out.explain(Reason::LockUnknown { fault, again_in });
        self.out.set_timer(Timer::RetryLock, self.out.now.after(again_in));
    }

    fn lock_is_free(&mut self) {
        self.out.explain(Reason::LockFree);
        self.out.emit(Command::MeasureWait(LockWait::Begun));
        self.elector.state = ElectorState::Neutral;
        self.join();
    }

    fn lock_is_ours(&mut self) {
        // A stopping controller must not undo the demotion that it is waiting for.
        if self.elector.state == ElectorState::Active || self.lifecycle.stopping.is_some() {
            return;
        }
        self.out.explain(Reason::LockOurs);
        self.elector.checks = TakeoverChecks::default();
        if self.lifecycle.paused && self.namenode.service_state == ServiceState::Active {
            // The NameNode was promoted earlier. If an operator has changed its state since then,
            // the controller must not undo the change.
            self.elector.state = ElectorState::Active;
            return self.out.explain(Reason::IdleWhilePaused);
        }
        self.activate();
    }

    fn lock_held_by_other(&mut self) {
        // Another node has won, so the earlier activations of this node no longer count as
        // flapping.
        self.elector.activations.clear();
        self.elector.parent_retry.reset();
        self.elector.outage.waits_until = None;
        self.elector.outage.has_fenced = false;
        self.elector.checks = TakeoverChecks::default();
        // During a pause, an operator may have made this NameNode active manually.
        let is_operators_choice = self.is_failover_paused()
            && self.namenode.reported == Some(ServiceState::Active)
            && self.namenode.service_state != ServiceState::Active;
        if self.elector.state != ElectorState::Standby && !is_operators_choice {
            self.out.explain(Reason::LockElsewhere);
            self.out.emit(Command::MeasureWait(LockWait::Ended));
            self.become_standby();
        }
    }

    pub(super) fn lock_deleted(&mut self) {
        self.out.explain(Reason::LockFree);
        self.out.emit(Command::MeasureWait(LockWait::Begun));
        if self.elector.state == ElectorState::Active {
            self.elector.state = ElectorState::Neutral;
        }
        self.join();
    }
}

impl Controller {
    pub(super) fn open_session(&mut self) {
        // A second session would replace this session, which could then hold the lock for ever.
        self.out.cancel_timer(Timer::Reopen);
        let no = self.out.open_session();
        self.elector.session = Some(Session { no, open: None });
    }

    /// Closes the session without waiting for pending responses, which releases the lock
    /// immediately (CLOSE in Hadoop's ZKFC).
    pub(super) fn close_session(&mut self) {
        for timer in [Timer::Reopen, Timer::RetryLock, Timer::HeadStart] {
            self.out.cancel_timer(timer);
        }
        self.elector.want = false;
        self.elector.outage.active_query = None;
        self.elector.checks = TakeoverChecks::default();
        self.failover_reads_again();
        if let Some(session) = self.elector.session.take() {
            self.out.emit(Command::CloseSession(session.no));
        }
    }

    pub(super) fn session_opened(&mut self, session: SessionSeq, open: OpenSession) {
        let Some(opening) = self.elector.session.as_mut().filter(|s| s.no == session) else {
            // The session was abandoned before it was open, so nothing else would close it.
            self.out.explain(Reason::StaleSession(session));
            return self.out.emit(Command::CloseSession(session));
        };
        let OpenSession { owner, timeout, .. } = open;
        let contact = open.contact.min(self.out.now);
        opening.open = Some(OpenSession { contact, ..open });
        self.elector.reopen.reset();
        self.out.explain(Reason::SessionOpened { owner, timeout });
        if self.elector.outage.has_lost_session {
            self.outage_ended();
        }
        self.failover_may_read();
        if self.elector.want {
            self.elector.create_retries = 0;
            self.try_lock();
        }
    }

    /// Schedules another attempt to open a session. Hadoop's ZKFC exits after a few attempts. This
    /// controller survives an outage of ZooKeeper: it stays out of the election and keeps trying.
    pub(super) fn session_not_opened(&mut self, session: SessionSeq, fault: LockError) {
        if self.elector.session.as_ref().is_none_or(|s| s.no != session) {
            return self.out.explain(Reason::StaleSession(session));
        }
        if fault == LockError::AuthFailed {
            return self.fail("ZooKeeper rejected the credentials".to_owned());
        }
        self.failover_cannot_read(&fault);
        self.elector.session = None;
        self.elector.outage.has_lost_session = true;
        // The controller of an active NameNode retries quickly, because the other controllers wait
        // only one session timeout for it to reacquire the lock.
        let again_in = match self.namenode.service_state {
            ServiceState::Active => BackOff::FIRST,
            _ => self.elector.reopen.next().min(MAX_REOPEN_INTERVAL),
        };
        self.out.explain(Reason::SessionNotOpened { fault, again_in });
        if self.elector.want || self.lifecycle.paused {
            self.out.set_timer(Timer::Reopen, self.out.now.after(again_in));
        }
    }

    pub(super) fn note_contact(&mut self, session: SessionSeq, at: Time) {
        let is_current = self.elector.open_no() == Some(session);
        let at = at.min(self.out.now);
        let Some(open) = self.elector.open_mut().filter(|_| is_current) else { return };
        let was_session_valid = open.is_session_valid(at);
        open.contact = open.contact.max(at);
        self.elector.outage.note_contact(at, was_session_valid);
    }

    pub(super) fn session_event(&mut self, session: SessionSeq, event: SessionEvent) {
        let is_current = self.elector.open_no() == Some(session);
        let Some(open) = self.elector.open_mut().filter(|_| is_current) else {
            return self.out.explain(Reason::StaleSession(session));
        };
        open.watched_owner = Observed::Unknown;
        if matches!(event, SessionEvent::LockDeleted | SessionEvent::LockChanged) {
            open.is_stat_outdated = open.stat.is_some();
        }
        match event {
            SessionEvent::Connected => self.connected(),
            SessionEvent::Disconnected => {
                self.elector.set_connected(false);
                self.elector.outage.disconnected_at.get_or_insert(self.out.now);
                self.out.explain(Reason::Disconnected);
                self.elector.state = ElectorState::Neutral;
            }
            SessionEvent::Expired => self.expired(),
            SessionEvent::AuthFailed => {
                self.fail("ZooKeeper rejected the credentials".to_owned());
            }
            SessionEvent::LockDeleted => self.lock_deleted(),
            SessionEvent::LockChanged => self.monitor(),
        }
    }

    /// Checks the lock whenever the client reports a connection. Hadoop's ZKFC checks only after it
    /// has observed a disconnect, but a client that stores only the latest connection state can
    /// miss the disconnect.
    fn connected(&mut self) {
        let was_connected = self.elector.set_connected(true);
        if !was_connected {
            self.out.explain(Reason::Reconnected);
            self.outage_ended();
        }
        if self.elector.want && (!was_connected || self.elector.create().is_none()) {
            self.monitor();
        }
    }

    fn expired(&mut self) {
        self.out.explain(Reason::Expired);
        self.close_session();
        self.elector.outage.has_lost_session = true;
        self.elector.state = ElectorState::Neutral;
        self.stop_activation();
        self.abort_release();
        if self.elector.joined_before && !self.out.has_timer(Timer::Rejoin) {
            self.join();
        }
    }

    /// Checks the owner of the lock after a stall, because events may have been missed.
    pub(super) fn notice_stall(&mut self) {
        let (Some(open), Some(last)) = (self.elector.open(), self.out.last_step) else { return };
        let gap = self.out.now.since(last);
        if gap <= open.longest_gap() {
            return;
        }
        self.out.explain(Reason::Stalled { gap });
        self.elector.has_stalled = true;
        if self.elector.state != ElectorState::Init {
            self.elector.state = ElectorState::Neutral;
        }
        if self.elector.want {
            // A script would continue anyway, and would then have to run a second time.
            if !self.is_script_running {
                self.stop_activation();
            }
            self.monitor();
        }
    }

    /// Cancels an activation, unless `transitionToActive` is in progress. In that case the engine
    /// waits for the response, and then checks who holds the lock.
    pub(super) fn stop_activation(&mut self) {
        match self.work.task.take() {
            Some(Task::Activate(activation)) if !activation.is_promoting() => {
                self.abort_fence(&activation);
            }
            other => self.work.task = other,
        }
    }
}
