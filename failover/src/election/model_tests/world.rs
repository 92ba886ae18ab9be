use std::time::Duration;

use bytes::Bytes;

use super::supervision::Supervision;
use super::unresponsive::Unresponsive;
use super::{EARLIEST_END, Fencing, NameNode, Node, TIMEOUT, own};
use crate::election::{
    ActiveNameNodes, Answer, Breadcrumb, Call, CallId, Command, Event, FenceOutcome, HeldLock,
    LockError, Observed, RequestId, SessionEvent, SessionId, SessionSeq, Time, Timer,
};
use crate::types::Health;

/// The limits for each kind of fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct Faults {
    /// A node is disconnected for long enough that its session may expire.
    pub(super) late: u8,
    /// A controller process stalls for long enough that its session may expire.
    pub(super) stalls: u8,
    /// A response of the lock service is lost.
    pub(super) losses: u8,
    /// Fencing fails.
    pub(super) unfenced: u8,
    /// Fencing kills the NameNode instead of making it standby.
    pub(super) kills: u8,
    /// A controller restarts.
    pub(super) crashes: u8,
    /// A controller is asked to cede.
    pub(super) cedes: u8,
    /// ZooKeeper restarts without its data.
    pub(super) wipes: u8,
    /// An operator clears ZooKeeper while the cluster is idle.
    pub(super) formats: u8,
    /// A transition to active exceeds the health check timeout, and possibly the transition
    /// timeout.
    pub(super) slow_transitions: u8,
    /// Self-fencing suspends the active NameNode, whose controller has lost its connection.
    pub(super) suspensions: u8,
    /// No majority of JournalNodes is reachable for a while.
    pub(super) journal_outages: u8,
    /// An operator pauses an idle cluster. Each controller resumes at any later time.
    pub(super) pauses: u8,
    /// The periodic check of the lock occurs at an arbitrary time.
    pub(super) lock_checks: u8,
    /// A notification about the lock is lost. The periodic check follows when the node is idle.
    pub(super) lost_notifications: u8,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum Action {
    FromLock(usize),
    FromNameNode(usize),
    /// A node receives the result of the pending survey with this index.
    Surveyed(usize, usize),
    Report(usize),
    FenceHits(usize),
    FenceKills(usize),
    FenceEnds(usize),
    FenceFails(usize),
    Ring(usize, Timer),
    CutOff(usize),
    Stall(usize),
    Expire(usize),
    ExpireOrphan,
    LoseAnswer(usize),
    Crash(usize),
    /// A controller restarts while its NameNode, in whichever state, does not respond.
    CrashWhileSilent(usize),
    TakeOverAtStartup(usize),
    Cede(usize),
    Wipe,
    Format,
    Unresponsive(Unresponsive),
    Supervision(Supervision),
}

/// Two nodes and their shared services.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct World {
    pub(super) nodes: [Node; 2],
    lock: Option<(i64, Bytes)>,
    is_marked: bool,
    pub(super) lock_takeovers: u8,
    breadcrumb: Option<(Bytes, i32)>,
    parent_missing: bool,
    /// Whether an active node may lack a breadcrumb after data loss.
    cleared: bool,
    last_session: i64,
    /// The session of a controller that crashed.
    orphan: Option<i64>,
    pub(super) faults: Faults,
    pub(super) has_journal_quorum: bool,
    pub(super) has_done_harm: bool,
    last_active: Option<usize>,
    pub(super) takeovers: u8,
    pub(super) promoted_unnamed: bool,
    pub(super) deleted_wrongly: bool,
    pub(super) exited: bool,
}

impl World {
    pub(super) fn new(faults: Faults) -> Self {
        let start = Time::from_start(Duration::from_secs(100));
        let mut world = Self {
            nodes: [0, 1].map(|index| Node::new(index, start, NameNode::Standby)),
            lock: None,
            is_marked: false,
            lock_takeovers: 0,
            breadcrumb: None,
            parent_missing: false,
            cleared: false,
            last_session: 0,
            orphan: None,
            faults,
            has_journal_quorum: true,
            has_done_harm: false,
            last_active: None,
            takeovers: 0,
            promoted_unnamed: false,
            deleted_wrongly: false,
            exited: false,
        };
        world.open(0, SessionSeq::FIRST);
        world.open(1, SessionSeq::FIRST);
        world
    }

    /// Returns a cluster that has elected an active NameNode before any fault.
    pub(super) fn settled(faults: Faults) -> Self {
        let mut world = Self::new(super::NONE);
        while !world.is_quiet() {
            let mut actions = Vec::new();
            world.actions(&mut actions);
            let before = world.clone();
            let has_progressed = actions.into_iter().any(|action| {
                world.act(action);
                world != before
            });
            assert!(has_progressed);
        }
        Self { faults, ..world }
    }

    pub(super) fn actives(&self) -> usize {
        self.nodes.iter().filter(|node| node.namenode == NameNode::Active).count()
    }

    fn is_active(&self, n: usize) -> bool {
        self.nodes[n].namenode == NameNode::Active
    }

    pub(super) fn lock_is_whole(&self) -> bool {
        let Some((owner, data)) = &self.lock else { return true };
        self.orphan == Some(*owner)
            || (0..2).any(|n| {
                self.nodes[n].session.is_some_and(|(_, id)| id == *owner)
                    && own(n).encode() == *data
            })
    }

    pub(super) fn is_quiet(&self) -> bool {
        let idle = |node: &Node| {
            node.is_quiet(self.parent_missing) && !node.is_paused() && !node.needs_lock_check
        };
        let idle = self.orphan.is_none() && self.has_journal_quorum && self.nodes.iter().all(idle);
        idle && (0..2).all(|n| self.nodes[n].report().is_none() || self.ignores_report(n))
    }

    /// Whether a health check would leave the state unchanged. Checks without effect could repeat
    /// indefinitely.
    fn ignores_report(&self, n: usize) -> bool {
        let mut after = self.clone();
        after.act(Action::Report(n));
        after == *self
    }

    /// Whether the lock holder's NameNode is the only active NameNode.
    pub(super) fn is_served(&self) -> bool {
        self.nodes.iter().any(|node| {
            let holds =
                self.lock.as_ref().map(|(owner, _)| *owner) == node.session.map(|(_, id)| id);
            holds && self.lock.is_some() && node.namenode == NameNode::Active
        })
    }

    /// Whether ZooKeeper has lost its data while no NameNode is active.
    pub(super) fn waits_for_an_operator(&self) -> bool {
        self.parent_missing && self.actives() == 0
    }

    pub(super) fn actions(&self, actions: &mut Vec<Action>) {
        actions.extend(self.unresponsive_actions().into_iter().map(Action::Unresponsive));
        actions.extend(self.supervision_actions().into_iter().map(Action::Supervision));
        if self.faults.wipes > 0 {
            actions.push(Action::Wipe);
        }
        if self.faults.formats > 0 && self.is_quiet() {
            actions.push(Action::Format);
        }
        if self.orphan.is_some() {
            actions.push(Action::ExpireOrphan);
        }
        for (n, node) in self.nodes.iter().enumerate() {
            let mut may = |possible: bool, action| {
                if possible {
                    actions.push(action);
                }
            };
            let unhit = node.fencing.is_some_and(|fencing| !fencing.hit);
            // The engine runs only after this transaction.
            if node.startup_takeover.is_some() {
                may(true, Action::TakeOverAtStartup(n));
                continue;
            }
            may(!node.from_lock.is_empty(), Action::FromLock(n));
            may(!node.from_namenode.is_empty(), Action::FromNameNode(n));
            may(node.report().is_some(), Action::Report(n));
            may(unhit, Action::FenceHits(n));
            may(unhit && self.faults.kills > 0, Action::FenceKills(n));
            may(unhit && self.faults.unfenced > 0, Action::FenceFails(n));
            may(node.fencing.is_some_and(|fencing| fencing.hit), Action::FenceEnds(n));
            may(node.session.is_some() && self.faults.late > 0, Action::CutOff(n));
            may(node.session.is_some() && self.faults.stalls > 0, Action::Stall(n));
            may(node.may_expire(), Action::Expire(n));
            let answer = matches!(node.from_lock.front(), Some((_, Event::Answered(..))));
            may(answer && self.faults.losses > 0, Action::LoseAnswer(n));
            let may_crash = self.orphan.is_none() && self.faults.crashes > 0;
            may(may_crash, Action::Crash(n));
            may(may_crash && !node.is_suspended, Action::CrashWhileSilent(n));
            may(self.faults.cedes > 0, Action::Cede(n));
            for index in 0..node.surveys.len() {
                may(true, Action::Surveyed(n, index));
            }
            for timer in node.timers.keys() {
                may(self.may_fire(*timer), Action::Ring(n, *timer));
            }
        }
    }

    /// Whether a timer may fire. Timers would fire indefinitely in two cases: a node is waiting for
    /// the parent znode, or a node is waiting for an active peer that never learns that the lock is
    /// free.
    fn may_fire(&self, timer: Timer) -> bool {
        if !self.has_journal_quorum && timer == Timer::RetryLock {
            return false;
        }
        !self.cleared
            || !(self.parent_missing && timer == Timer::RetryLock)
                && self.nodes.iter().all(Node::has_received_all)
    }

    pub(super) fn act(&mut self, action: Action) {
        match action {
            Action::FromLock(n) => {
                if let Some((at, event)) = self.nodes[n].from_lock.pop_front() {
                    self.contact(n, at);
                    self.handle(n, event);
                }
            }
            Action::FromNameNode(n) => {
                if let Some(input) = self.nodes[n].from_namenode.pop_front() {
                    self.handle(n, input);
                }
            }
            Action::Surveyed(n, index) => {
                let (call, survey) = self.nodes[n].surveys.remove(index);
                self.handle(n, Event::Answered(call, crate::election::Answer::Survey(survey)));
            }
            Action::Report(n) => {
                if let Some(state) = self.nodes[n].report() {
                    self.handle(n, Event::Reported(state));
                }
            }
            Action::FenceHits(n) => self.hit(n, NameNode::Standby),
            Action::FenceKills(n) => {
                self.faults.kills -= 1;
                self.hit(n, NameNode::Dead);
            }
            Action::FenceEnds(n) => {
                self.end_fencing(n, FenceOutcome::Fenced { by: "model".to_owned() });
            }
            Action::FenceFails(n) => {
                self.faults.unfenced -= 1;
                self.end_fencing(n, FenceOutcome::Failed("model".to_owned()));
            }
            Action::Ring(n, timer) => self.fire_timer(n, timer),
            Action::CutOff(n) => {
                self.faults.late -= 1;
                self.cut_off(n);
            }
            Action::Stall(n) => {
                self.faults.stalls -= 1;
                self.nodes[n].clock = self.nodes[n].clock.after(EARLIEST_END);
                self.handle(n, Event::Tick);
            }
            Action::Expire(n) => self.expire(n),
            Action::ExpireOrphan => {
                if let Some(session) = self.orphan.take() {
                    self.end_session(session);
                }
            }
            Action::LoseAnswer(n) => self.lose_answer(n),
            Action::Crash(n) => self.crash(n),
            Action::CrashWhileSilent(n) => self.crash_while_silent(n),
            Action::TakeOverAtStartup(n) => self.take_over_at_startup(n),
            Action::Cede(n) => {
                self.faults.cedes -= 1;
                let request = RequestId(0);
                let caller = String::new();
                self.handle(n, Event::CedeActive { request, period_ms: 10_000, caller });
            }
            Action::Unresponsive(action) => self.act_unresponsive(action),
            Action::Supervision(action) => self.act_supervision(action),
            Action::Wipe => {
                self.faults.wipes -= 1;
                (self.lock, self.breadcrumb, self.orphan) = (None, None, None);
                (self.parent_missing, self.cleared) = (true, true);
                (0..2).for_each(|n| self.expire(n));
            }
            Action::Format => {
                self.faults.formats -= 1;
                (self.lock, self.breadcrumb) = (None, None);
                (self.parent_missing, self.cleared) = (false, true);
                self.notify_watchers(None);
            }
        }
    }

    pub(super) fn handle(&mut self, n: usize, input: Event) {
        let node = &mut self.nodes[n];
        let output = node.controller.handle(node.clock, input);
        for command in output.commands {
            self.execute(n, command);
        }
    }

    fn contact(&mut self, n: usize, at: Time) {
        if let Some((session, _)) = self.nodes[n].session {
            self.handle(n, Event::Contact { session, at });
        }
    }

    fn execute(&mut self, n: usize, command: Command) {
        match command {
            Command::OpenSession(no) => self.open(n, no),
            Command::CloseSession(no) => {
                let closed = self.nodes[n].session.take_if(|(known, _)| *known == no);
                if let Some((_, id)) = closed {
                    self.end_session(id);
                }
                self.nodes[n].watches = false;
                self.nodes[n].from_lock.clear();
            }
            Command::Call(call, asked) => self.execute_call(n, call, asked),
            Command::AbortFence(_) => self.nodes[n].fencing = None,
            Command::SetTimer(timer, at) => {
                self.nodes[n].timers.insert(timer, at);
            }
            Command::Exit { .. } => self.exited = true,
            Command::MarkLock(_) => self.is_marked |= self.nodes[n].session.is_some(),
            Command::MeasureWait(_)
            | Command::Cancel(_)
            | Command::DetachSession(_)
            | Command::DumpStacks
            | Command::Reply(..) => {}
        }
    }

    fn open(&mut self, n: usize, no: SessionSeq) {
        self.last_session += 1;
        let id = self.last_session;
        let clock = self.nodes[n].clock;
        self.nodes[n].session = Some((no, id));
        self.nodes[n].last_contact = clock;
        let opened = Event::SessionOpened {
            session: no,
            owner: SessionId(id),
            timeout: TIMEOUT,
            contact: clock,
        };
        self.nodes[n].from_lock.push_back((clock, opened));
    }

    fn execute_call(&mut self, n: usize, call: CallId, asked: Call) {
        let alive = self.nodes[n].session.map(|(_, id)| id);
        let expired = LockError::SessionExpired;
        self.check_harm(n, &asked);
        let answer = match asked {
            Call::TransitionToActive => return self.send_transition(n, call, NameNode::Active),
            Call::TransitionToStandby => return self.send_transition(n, call, NameNode::Standby),
            Call::Fence { .. } => {
                self.nodes[n].fencing = Some(Fencing { call, hit: false });
                return;
            }
            Call::FindActive | Call::FindHealthyActive => {
                let active = self.is_active(1 - n) && !self.nodes[1 - n].is_suspended;
                let answer = Answer::OtherActive(active.then(|| own(1 - n).id));
                let answered = Event::Answered(call, answer);
                return self.nodes[n].from_namenode.push_back(answered);
            }
            Call::ListActives(_) => {
                let reports_active = |n| self.is_active(n) && !self.nodes[n].is_suspended;
                let other = Observed::Known(reports_active(1 - n).then(|| own(1 - n).id));
                Answer::Actives(Ok(ActiveNameNodes { has_own: reports_active(n), other }))
            }
            Call::RestoreLock(_, data) => {
                Answer::LockCreated(alive.ok_or(expired).and_then(|id| {
                    if std::mem::take(&mut self.parent_missing) {
                        self.breadcrumb = Some((data.clone(), 0));
                    }
                    self.create_lock(id, data)
                }))
            }
            Call::CreateLock(_, data) => match alive.map(|id| self.create_lock(id, data)) {
                Some(Err(LockError::NodeExists)) => Answer::LockHeld(Ok(self.held_lock(n))),
                created => Answer::LockCreated(created.unwrap_or(Err(expired))),
            },
            Call::TakeOverLock { data, breadcrumb_version, .. } => Answer::LockTakenOver(
                alive.ok_or(expired).and_then(|id| self.take_over(id, data, breadcrumb_version)),
            ),
            Call::StatLock(_) => Answer::LockOwner(alive.ok_or(expired).map(|_| {
                self.nodes[n].watches = true;
                self.lock.as_ref().map(|(owner, _)| SessionId(*owner))
            })),
            Call::ReadBreadcrumb(_) => {
                Answer::Breadcrumb(alive.ok_or(expired).map(|_| self.read_breadcrumb()))
            }
            Call::WriteBreadcrumb { data, expected, .. } => {
                Answer::BreadcrumbWritten(alive.ok_or(expired).and_then(|_| {
                    let version = self.breadcrumb.as_ref().map(|(_, version)| *version);
                    if version != expected {
                        return Err(LockError::BadVersion);
                    }
                    self.breadcrumb = Some((data, version.map_or(0, |version| version + 1)));
                    Ok(())
                }))
            }
            Call::DeleteBreadcrumb { version, .. } => {
                Answer::BreadcrumbDeleted(alive.ok_or(expired).and_then(|_| {
                    if self.breadcrumb.as_ref().is_none_or(|(_, known)| *known != version) {
                        return Err(LockError::BadVersion);
                    }
                    let deleted = self.breadcrumb.take();
                    let ours = deleted.is_some_and(|(data, _)| data == own(n).encode());
                    let active = self.nodes[n].namenode == NameNode::Active;
                    self.deleted_wrongly |= active || !ours;
                    Ok(())
                }))
            }
            Call::Survey(_) => return self.start_survey(n, call),
            Call::ReadLock(_) | Call::CedeActive { .. } | Call::RequestTakeover(_) => return,
        };
        let clock = self.nodes[n].clock;
        if alive.is_some() {
            self.nodes[n].last_contact = clock;
        }
        self.nodes[n].from_lock.push_back((clock, Event::Answered(call, answer)));
    }

    fn held_lock(&self, n: usize) -> HeldLock {
        HeldLock {
            data: self.lock.as_ref().map(|(_, data)| data.clone()),
            breadcrumb: self.read_breadcrumb(),
            is_namenode_active: self.is_active(n),
        }
    }

    fn read_breadcrumb(&self) -> Option<Breadcrumb> {
        self.breadcrumb.clone().map(|(data, version)| Breadcrumb { data, version })
    }

    fn create_lock(&mut self, id: i64, data: Bytes) -> Result<(), LockError> {
        if self.parent_missing {
            return Err(LockError::NoNode);
        } else if self.lock.is_some() {
            return Err(LockError::NodeExists);
        }
        (self.lock, self.is_marked) = (Some((id, data)), false);
        Ok(())
    }

    fn take_over(&mut self, id: i64, data: Bytes, version: i32) -> Result<(), LockError> {
        let is_unchanged = self.breadcrumb.as_ref().is_some_and(|(_, known)| *known == version);
        if !(self.lock.is_some() && self.is_marked && is_unchanged) {
            return Err(LockError::BadVersion);
        }
        self.breadcrumb = Some((data.clone(), version + 1));
        (self.lock, self.is_marked) = (Some((id, data)), false);
        self.lock_takeovers = self.lock_takeovers.saturating_add(1);
        self.notify_watchers(None);
        Ok(())
    }

    fn send_transition(&mut self, n: usize, call: CallId, to: NameNode) {
        let result = if self.nodes[n].namenode == NameNode::Dead {
            Err("dead".to_owned())
        } else {
            self.nodes[n].namenode = to;
            Ok(())
        };
        if to == NameNode::Active && result.is_ok() {
            let names_it = |(data, _): &(Bytes, i32)| own(n).encode() == *data;
            // ZooKeeper may have lost the breadcrumb after it was written, without any node having
            // noticed yet.
            let is_named = self.parent_missing || self.breadcrumb.as_ref().is_some_and(names_it);
            self.promoted_unnamed |= !is_named;
            if self.last_active.replace(n) == Some(1 - n) {
                self.takeovers = self.takeovers.saturating_add(1);
            }
        }
        let answered = Event::Answered(call, Answer::Transition(result));
        self.nodes[n].from_namenode.push_back(answered);
    }

    fn end_session(&mut self, id: i64) {
        if self.lock.take_if(|(owner, _)| *owner == id).is_some() {
            self.notify_watchers(Some(id));
        }
    }

    /// Notifies the watchers that the lock was deleted, except the watcher in the session `ended`.
    fn notify_watchers(&mut self, ended: Option<i64>) {
        for node in &mut self.nodes {
            if let Some((no, _)) = node.session.filter(|(_, own)| Some(*own) != ended)
                && std::mem::take(&mut node.watches)
            {
                let event = Event::Session(no, SessionEvent::LockDeleted);
                node.from_lock.push_back((node.clock, event));
            }
        }
    }

    fn expire(&mut self, n: usize) {
        if let Some((no, id)) = self.nodes[n].session.take() {
            self.end_session(id);
            let last_contact = self.nodes[n].last_contact;
            let event = Event::Session(no, SessionEvent::Expired);
            self.nodes[n].from_lock.push_back((last_contact, event));
            self.nodes[n].watches = false;
        }
    }

    fn hit(&mut self, n: usize, to: NameNode) {
        if let Some(fencing) = &mut self.nodes[n].fencing {
            fencing.hit = true;
        }
        let old = &mut self.nodes[1 - n];
        if old.namenode == NameNode::Dead {
            return;
        }
        // A suspended NameNode cannot step down.
        old.namenode = if old.is_suspended { NameNode::Dead } else { to };
        if std::mem::take(&mut old.is_suspended) {
            old.from_namenode.push_back(Event::SuspensionEnded);
        }
        if old.namenode == NameNode::Dead {
            old.from_namenode.push_back(Event::Health(Health::NotResponding));
        }
    }

    fn end_fencing(&mut self, n: usize, outcome: FenceOutcome) {
        if let Some(Fencing { call, .. }) = self.nodes[n].fencing.take() {
            self.handle(n, Event::Answered(call, Answer::Fence(outcome)));
        }
    }

    /// Advances a node's clock to a timer and fires it. A connected session stays in contact.
    fn fire_timer(&mut self, n: usize, timer: Timer) {
        let node = &mut self.nodes[n];
        let Some(due) = node.timers.remove(&timer) else { return };
        while node.clock < due {
            node.clock = node.clock.after(TIMEOUT / 5).min(due);
            if node.session.is_some() {
                node.last_contact = node.clock;
            }
            node.controller.handle(node.clock, Event::Tick);
        }
        // If the timer is overdue, no time has passed, so there has been no new contact.
        let last_contact = node.last_contact;
        self.contact(n, last_contact);
        self.handle(n, Event::Timer(timer));
    }

    pub(super) fn cut_off(&mut self, n: usize) {
        let Some((no, _)) = self.nodes[n].session else { return };
        for _ in 0..5 {
            self.nodes[n].clock = self.nodes[n].clock.after(EARLIEST_END / 5);
            self.handle(n, Event::Tick);
        }
        let last_contact = self.nodes[n].last_contact;
        let back = Event::Session(no, SessionEvent::Connected);
        self.nodes[n].from_lock.push_back((last_contact, back));
    }

    fn lose_answer(&mut self, n: usize) {
        self.faults.losses -= 1;
        let Some((at, Event::Answered(call, answer))) = self.nodes[n].from_lock.pop_front() else {
            return;
        };
        let lost = LockError::ConnectionLoss;
        let answer = match answer {
            Answer::LockCreated(_) => Answer::LockCreated(Err(lost)),
            Answer::LockHeld(_) => Answer::LockHeld(Err(lost)),
            Answer::LockTakenOver(_) => Answer::LockTakenOver(Err(lost)),
            Answer::LockOwner(_) => Answer::LockOwner(Err(lost)),
            Answer::Breadcrumb(_) => Answer::Breadcrumb(Err(lost)),
            Answer::BreadcrumbWritten(_) => Answer::BreadcrumbWritten(Err(lost)),
            other => other,
        };
        self.contact(n, at);
        self.handle(n, Event::Answered(call, answer));
    }

    fn crash_while_silent(&mut self, n: usize) {
        self.crash(n);
        let data = own(n).encode().into();
        self.nodes[n].startup_takeover = self.held_lock(n).own_breadcrumb_version(&data);
    }

    fn take_over_at_startup(&mut self, n: usize) {
        let node = &mut self.nodes[n];
        if let Some((version, (_, id))) = node.startup_takeover.take().zip(node.session) {
            // After a failed transaction, the controller starts as it does without a lock.
            let _ = self.take_over(id, own(n).encode().into(), version);
        }
    }

    fn crash(&mut self, n: usize) {
        self.faults.crashes -= 1;
        let old = &self.nodes[n];
        self.orphan = old.session.map(|(_, id)| id);
        let mut restarted = Node::new(n, old.clock, old.namenode);
        if old.is_suspended {
            restarted.is_suspended = true;
            restarted.from_namenode = [Event::Suspended].into();
        }
        self.nodes[n] = restarted;
        self.open(n, SessionSeq::FIRST);
    }
}
