use super::health::transition_result;
use super::{Controller, Task};
use crate::election::{
    Answer, BackOff, Breadcrumb, Call, CallId, Command, ElectorState, FenceOutcome, LockError,
    LockWait, Reason, SessionSeq, Time, Timer,
};
use crate::types::{ActiveNode, ServiceState};

/// The steps from taking the lock to an active NameNode: read the breadcrumb, fence the node that
/// it names, write the breadcrumb, and promote the NameNode.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Activation {
    session: SessionSeq,
    begun: Time,
    /// The number of retries of the first read of the breadcrumb, and later of the write.
    retries: u32,
    /// The number of reads that have tried to confirm the session since the last failed write.
    confirmations: u32,
    stage: Stage,
    /// Whether it is certain that no other node is active. That holds if the old active NameNode is
    /// fenced, is no longer active, is confirmed to be down or is the local NameNode, or if there
    /// was no active NameNode.
    cleared: bool,
    /// Whether the breadcrumb names this node.
    written: bool,
    /// Whether the breadcrumb already named this node, which means that no other node has been
    /// active since this node last was.
    was_last_active: bool,
    /// Whether the NameNode was already active when the activation began.
    was_active: bool,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
enum Stage {
    Reading(CallId),
    /// There is no breadcrumb, so the other NameNodes are being queried for their state.
    Searching(CallId),
    Fencing(CallId, ActiveNode, Breadcrumb),
    Writing(CallId, Option<i32>),
    /// The breadcrumb, which had this version before the activation, is being read again. The
    /// response confirms the session, and shows whether a write without a response has succeeded.
    Confirming(CallId, Option<i32>),
    Promoting(CallId),
}

impl Activation {
    pub(super) fn waits_for(&self, call: CallId) -> bool {
        let waited = match &self.stage {
            Stage::Reading(no) | Stage::Searching(no) | Stage::Promoting(no) => no,
            Stage::Fencing(no, ..) | Stage::Writing(no, _) | Stage::Confirming(no, _) => no,
        };
        *waited == call
    }

    pub(super) fn is_promoting(&self) -> bool {
        matches!(self.stage, Stage::Promoting(_))
    }

    pub(super) fn is_reclaiming(&self) -> bool {
        self.is_promoting() && self.was_last_active
    }

    pub(super) fn fences(self, call: CallId, node: ActiveNode, breadcrumb: Breadcrumb) -> Self {
        Self { stage: Stage::Fencing(call, node, breadcrumb), ..self }
    }

    /// Returns the node that is being fenced, and the breadcrumb that names it.
    pub(super) fn fencing(&self) -> Option<(CallId, &ActiveNode, &Breadcrumb)> {
        match &self.stage {
            Stage::Fencing(call, node, breadcrumb) => Some((*call, node, breadcrumb)),
            _ => None,
        }
    }
}

impl Controller {
    /// Whether this node has the lock but has not called `transitionToActive` yet.
    pub(super) fn is_before_promotion(&self) -> bool {
        matches!(&self.work.task, Some(Task::Activate(activation)) if !activation.is_promoting())
    }

    /// Whether `transitionToActive` is in progress.
    pub(super) fn is_promoting(&self) -> bool {
        matches!(&self.work.task, Some(Task::Activate(activation)) if activation.is_promoting())
    }

    /// Starts an activation (ACTIVATE in Hadoop's ZKFC). Call this only while no task has exclusive
    /// use of the elector.
    pub(super) fn activate(&mut self) {
        let Some(session) = self.elector.open_no() else { return };
        if self.is_script_running {
            return self.out.set_timer(Timer::RetryLock, self.out.now.after(BackOff::FIRST));
        }
        let call = self.out.call(Call::ReadBreadcrumb(session));
        self.work.task = Some(Task::Activate(Activation {
            session,
            begun: self.out.now,
            retries: 0,
            confirmations: 0,
            stage: Stage::Reading(call),
            cleared: false,
            written: false,
            was_last_active: false,
            was_active: self.is_still_active(),
        }));
    }

    pub(super) fn advance(&mut self, activation: Activation, answer: &Answer) {
        match (activation.stage.clone(), answer) {
            (Stage::Reading(_), Answer::Breadcrumb(result)) => {
                self.breadcrumb_read(activation, result);
            }
            (Stage::Searching(_), Answer::OtherActive(other)) => {
                self.other_active_found(activation, other.as_ref());
            }
            (Stage::Fencing(_, node, breadcrumb), Answer::Fence(outcome)) => {
                self.fence_ended(activation, node, breadcrumb, outcome);
            }
            (Stage::Writing(_, expected), Answer::BreadcrumbWritten(result)) => {
                self.breadcrumb_written(activation, expected, result);
            }
            (Stage::Confirming(_, expected), Answer::Breadcrumb(result)) => {
                self.breadcrumb_confirmed(activation, expected, result);
            }
            (Stage::Promoting(_), answer) => self.promoted(&activation, transition_result(answer)),
            (_, other) => self.fail(format!("received an unexpected type of response: {other:?}")),
        }
    }

    fn breadcrumb_read(
        &mut self,
        mut activation: Activation,
        result: &Result<Option<Breadcrumb>, LockError>,
    ) {
        if result.is_ok() {
            activation.retries = 0;
            activation.confirmations = 0;
        }
        match result {
            Ok(breadcrumb) if self.namenode.is_suspended && !self.names_this_node(breadcrumb) => {
                self.out.explain(Reason::SuspendedAndPossiblyStale);
                self.give_up("the NameNode is suspended".to_owned(), BackOff::FIRST);
            }
            Ok(breadcrumb)
                if activation.was_active
                    && self.is_failover_paused()
                    && !(self.names_this_node(breadcrumb)
                        && self.namenode.reported == Some(ServiceState::Active)) =>
            {
                self.give_up_reclaiming();
            }
            // `transitionToActive` does nothing on an active NameNode, which would keep its old
            // epoch and its outdated namespace.
            Ok(Some(breadcrumb)) if self.is_active_but_replaced(breadcrumb) => {
                self.out.explain(Reason::ActiveButReplaced);
                self.give_up("another controller has taken over".to_owned(), BackOff::FIRST);
                self.demote();
            }
            Ok(None) => self.no_breadcrumb(activation),
            Ok(Some(breadcrumb)) => self.fence_previous_active(activation, breadcrumb.clone()),
            Err(LockError::ConnectionLoss) if activation.retries < self.settings.lock_retries => {
                activation.retries += 1;
                let call = self.out.call(Call::ReadBreadcrumb(activation.session));
                activation.stage = Stage::Reading(call);
                self.work.task = Some(Task::Activate(activation));
            }
            Err(fault) => self.breadcrumb_failed(fault),
        }
    }

    pub(super) fn find_active(&mut self, mut activation: Activation) {
        let call = self.out.call(Call::FindActive);
        activation.stage = Stage::Searching(call);
        self.work.task = Some(Task::Activate(activation));
    }

    pub(super) fn write_breadcrumb(&mut self, mut activation: Activation, expected: Option<i32>) {
        activation.cleared = true;
        self.elector.outage.has_fenced = true;
        if !self.is_session_valid(&activation) {
            return self.confirm_breadcrumb(activation, expected);
        }
        self.out.explain(Reason::WritingBreadcrumb);
        let session = activation.session;
        let data = self.data.clone();
        let call = self.out.call(Call::WriteBreadcrumb { session, data, expected });
        activation.stage = Stage::Writing(call, expected);
        self.work.task = Some(Task::Activate(activation));
    }

    fn breadcrumb_written(
        &mut self,
        mut activation: Activation,
        expected: Option<i32>,
        result: &Result<(), LockError>,
    ) {
        if result.is_err() {
            activation.confirmations = 0;
        }
        match result {
            Ok(()) if !self.is_session_valid(&activation) => {
                self.confirm_breadcrumb(activation, expected);
            }
            Ok(()) => {
                activation.written = true;
                self.promote(activation);
            }
            Err(LockError::ConnectionLoss) if activation.retries < self.settings.lock_retries => {
                activation.retries += 1;
                self.write_breadcrumb(activation, expected);
            }
            // The write whose response was lost may have succeeded. Reading the breadcrumb again
            // shows that.
            Err(LockError::BadVersion | LockError::NodeExists) if activation.retries > 0 => {
                activation.retries = 0;
                self.confirm_breadcrumb(activation, expected);
            }
            Err(fault) => self.breadcrumb_failed(fault),
        }
    }

    /// Reads the breadcrumb again without ending the activation. A new activation would repeat the
    /// fencing, and a write that is too slow to confirm the session. The number of reads is limited,
    /// because an operator may promote the fenced NameNode during a long outage of ZooKeeper.
    fn confirm_breadcrumb(&mut self, mut activation: Activation, expected: Option<i32>) {
        if activation.confirmations > self.settings.lock_retries {
            return self.abort_for_unconfirmed_session();
        }
        activation.confirmations += 1;
        let call = self.out.call(Call::ReadBreadcrumb(activation.session));
        activation.stage = Stage::Confirming(call, expected);
        self.work.task = Some(Task::Activate(activation));
    }

    fn breadcrumb_confirmed(
        &mut self,
        activation: Activation,
        expected: Option<i32>,
        result: &Result<Option<Breadcrumb>, LockError>,
    ) {
        let found = match result {
            Ok(found) => found,
            // A fencing script may have switched off this session's server, or ZooKeeper's leader.
            Err(LockError::ConnectionLoss) => return self.confirm_breadcrumb(activation, expected),
            Err(_) => return self.abort_for_unconfirmed_session(),
        };
        let version = found.as_ref().map(|breadcrumb| breadcrumb.version);
        let next_version = expected.map_or(0, |version| version.wrapping_add(1));
        if version == expected {
            self.write_breadcrumb(activation, expected);
        } else if version == Some(next_version) && self.names_this_node(found) {
            self.breadcrumb_written(activation, expected, &Ok(()));
        } else {
            self.breadcrumb_read(Activation { cleared: false, ..activation }, result);
        }
    }

    fn promote(&mut self, mut activation: Activation) {
        if let Some(broken) = self.broken_invariant(&activation) {
            return self.fail(format!(
                "refusing to promote the NameNode, because an invariant is violated: {broken}"
            ));
        }
        if self.is_diverged_standby() {
            let why = "the NameNode has diverged from the journal".to_owned();
            return self.promotion_failed(why);
        }
        // A transition would undo a demotion that an operator has just begun.
        if activation.was_active && activation.was_last_active && self.is_failover_paused() {
            return self.activated(&activation);
        }
        self.out.explain(Reason::Activating);
        // The transition may outlast this process.
        self.mark_lock();
        self.namenode.has_stepped_down = false;
        let call = self.out.call(Call::TransitionToActive);
        activation.stage = Stage::Promoting(call);
        self.work.task = Some(Task::Activate(activation));
    }

    /// Checks the preconditions of `transitionToActive`. The check also runs in release builds,
    /// because split-brain is worse than having no active NameNode.
    fn broken_invariant(&self, activation: &Activation) -> Option<&'static str> {
        if self.elector.open_no() != Some(activation.session) {
            Some("this session does not hold the lock")
        } else if !activation.cleared {
            Some("the old active NameNode has not been fenced")
        } else if !activation.written {
            Some("the breadcrumb does not name this node")
        } else {
            None
        }
    }

    fn promoted(&mut self, activation: &Activation, result: Result<(), String>) {
        self.namenode.responsive_from = self.out.now;
        match result {
            Ok(()) => {
                self.namenode.reported = Some(ServiceState::Active);
                self.activated(activation);
            }
            Err(why) => {
                // Release the lock before the demotion, because that call may hang and other nodes
                // must not wait for it. The demotion is needed because the NameNode may have become
                // active despite the error.
                self.promotion_failed(why);
                self.demote();
            }
        }
    }

    /// Releases the lock without demoting the NameNode, because a demotion would wait for the
    /// transition to finish and then undo it. The breadcrumb names this node, so the next lock
    /// holder fences it.
    pub(super) fn promotion_timed_out(&mut self, call: CallId, why: String) {
        let is_awaited =
            |task: &mut Task| matches!(task, Task::Activate(one) if one.waits_for(call));
        if self.work.task.take_if(is_awaited).is_none() {
            return self.out.explain(Reason::StaleAnswer(call));
        }
        // If another node takes the lock, this controller must demote its NameNode again.
        self.elector.state = ElectorState::Neutral;
        self.promotion_failed(why);
    }

    /// Keeps the lock and tries again if the NameNode has been active throughout. A busy NameNode
    /// or a silent ZooKeeper is no reason to demote that NameNode.
    pub(super) fn promotion_not_sent(&mut self, call: CallId, why: String) {
        let is_reclaiming = |task: &mut Task| {
            matches!(task, Task::Activate(one)
                if one.waits_for(call) && one.was_active && one.was_last_active)
        };
        if self.work.task.take_if(is_reclaiming).is_none() {
            return self.answered(call, Answer::Transition(Err(why)));
        }
        self.out.explain(Reason::ActivationFailed(why));
        self.elector.state = ElectorState::Neutral;
        self.out.set_timer(Timer::RetryLock, self.out.now.after(BackOff::FIRST));
    }

    /// Releases the lock, even if a later session has acquired it during the transition. That
    /// session would otherwise repeat the transition before another node had its turn.
    fn promotion_failed(&mut self, why: String) {
        self.out.explain(Reason::ActivationFailed(why.clone()));
        self.give_up(why, BackOff::FIRST);
    }

    /// Keeps the NameNode active, even if the lock may have been lost during the transition. Only a
    /// check that finds another holder undoes the promotion, as in Hadoop's ZKFC.
    fn activated(&mut self, activation: &Activation) {
        let took = self.out.now.since(activation.begun);
        self.out.explain(Reason::Activated { took });
        // The first request may have been lost.
        self.mark_lock();
        self.out.emit(Command::MeasureWait(LockWait::Ended));
        if self.graceful.is_none() && !self.takes_lock_back() {
            let now = self.out.now;
            let window = self.settings.flapping_window;
            self.elector.activations.retain(|at| now.since(*at) < window);
            self.elector.activations.push_back(now);
        }
        self.namenode.service_state = ServiceState::Active;
        self.namenode.mismatched = false;
        self.elector.outage.has_fenced = false;
        let is_connected = self.elector.open().is_some_and(|open| open.connected);
        let is_session_valid = self.is_session_valid(activation);
        self.elector.state = match is_connected && is_session_valid {
            true => ElectorState::Active,
            false => ElectorState::Neutral,
        };
        self.attempt_ended(match is_session_valid {
            true => Ok(()),
            false => Err("the transition has ended, but another node may have taken the lock \
                          meanwhile; run `zkfc-rs status`"
                .to_owned()),
        });
        // If the session expired during the transition, a pause has kept this node from rejoining.
        // Without an open session, no check of the lock would make up for that.
        let is_opening = self.elector.open().is_none() && !self.out.has_timer(Timer::Rejoin);
        if is_opening && !self.elector.want && self.is_failover_paused() {
            return self.join();
        }
        self.monitor();
    }

    pub(super) fn recent_activations(&self) -> usize {
        let window = self.settings.flapping_window;
        self.elector.recent_activations(self.out.now, window)
    }

    fn is_session_valid(&self, activation: &Activation) -> bool {
        self.elector.open_no() == Some(activation.session)
            && self.elector.open().is_some_and(|open| open.is_session_valid(self.out.now))
    }

    fn abort_for_unconfirmed_session(&mut self) {
        self.out.explain(Reason::LeaseOut);
        self.elector.state = ElectorState::Neutral;
        self.monitor();
    }

    fn breadcrumb_failed(&mut self, fault: &LockError) {
        self.out.explain(Reason::BreadcrumbFailed(fault.clone()));
        let why = format!("cannot read or write the breadcrumb: {fault}");
        let cut_off = self.elector.open().is_some_and(|open| !open.connected);
        // Closing a disconnected session would not free the lock. If the session survives the
        // outage, the lock's owner is checked after the reconnection.
        match fault {
            LockError::ConnectionLoss if cut_off => self.attempt_ended(Err(why)),
            // A slow ZooKeeper is no reason to give up the lock of an active NameNode.
            LockError::ConnectionLoss if self.is_still_active() => {
                self.attempt_ended(Err(why));
                self.monitor();
            }
            _ => self.give_up(why, BackOff::FIRST),
        }
    }

    /// Releases the lock immediately, so that other nodes can take it, and rejoins later (REJOIN in
    /// Hadoop's ZKFC).
    pub(super) fn give_up(&mut self, why: String, wait: std::time::Duration) {
        self.attempt_ended(Err(why));
        self.close_session();
        self.out.explain(Reason::Rejoining { wait });
        self.out.set_timer(Timer::Rejoin, self.out.now.after(wait));
    }
}

/// The part of an activation that ensures that no other node is active.
impl Controller {
    /// Fences the node that the breadcrumb names, unless it is this node. The decoded nodes are
    /// compared, not the bytes, because another controller may encode the same node differently and
    /// a node must never fence itself. A node with the same ID but another host name counts as a
    /// different node until the host has been checked.
    pub(super) fn fence_previous_active(&mut self, activation: Activation, breadcrumb: Breadcrumb) {
        let version = Some(breadcrumb.version);
        match ActiveNode::decode(&breadcrumb.data) {
            Ok(node) if self.is_this_node(&node) => {
                self.is_own(activation, &breadcrumb);
            }
            Ok(node) if self.fencing.is_confirmed_down(&breadcrumb) => {
                self.out.explain(Reason::FencedByConfirmation(node));
                self.fencing.succeeded();
                self.write_breadcrumb(activation, version);
            }
            Ok(node) if node.id == self.settings.own.id => {
                self.out.explain(Reason::Namesake(node.clone()));
                self.fence(activation, node, breadcrumb);
            }
            // This includes a node that is no longer configured, because its process may still be
            // running.
            Ok(node) => {
                self.out.explain(Reason::ForeignBreadcrumb(node.clone()));
                self.fence(activation, node, breadcrumb);
            }
            Err(bad) => {
                let again_in = self.fencing.mismatched();
                self.out.explain(Reason::UnreadableBreadcrumb { why: bad.to_string(), again_in });
                self.give_up(bad.to_string(), again_in);
            }
        }
    }

    pub(super) fn is_this_node(&self, node: &ActiveNode) -> bool {
        let own = &self.settings.own;
        node.id == own.id && node.hostname == own.hostname
    }

    fn names_this_node(&self, breadcrumb: &Option<Breadcrumb>) -> bool {
        let node = breadcrumb.as_ref().and_then(|found| ActiveNode::decode(&found.data).ok());
        node.is_some_and(|node| self.is_this_node(&node))
    }

    /// Whether this controller has promoted the NameNode, and the NameNode has stayed active while
    /// another controller wrote the breadcrumb.
    fn is_active_but_replaced(&self, breadcrumb: &Breadcrumb) -> bool {
        self.namenode.service_state == ServiceState::Active
            && self.namenode.reported == Some(ServiceState::Active)
            && ActiveNode::decode(&breadcrumb.data)
                .is_ok_and(|node| node.id != self.settings.own.id)
    }

    fn is_own(&mut self, mut activation: Activation, breadcrumb: &Breadcrumb) {
        activation.was_last_active = true;
        self.out.explain(Reason::OwnBreadcrumb { differs: breadcrumb.data != self.data });
        self.fencing.succeeded();
        self.write_breadcrumb(activation, Some(breadcrumb.version));
    }

    fn fence(&mut self, activation: Activation, node: ActiveNode, breadcrumb: Breadcrumb) {
        let force_starting =
            self.fencing.waited_for_start(self.out.now, self.settings.start_patience);
        let call = self.out.call(Call::Fence { node: node.clone(), force_starting });
        self.work.task = Some(Task::Activate(activation.fences(call, node, breadcrumb)));
    }

    pub(super) fn fence_ended(
        &mut self,
        activation: Activation,
        node: ActiveNode,
        breadcrumb: Breadcrumb,
        outcome: &FenceOutcome,
    ) {
        let version = Some(breadcrumb.version);
        match outcome {
            FenceOutcome::Fenced { by } => {
                self.out.explain(Reason::Fenced { node, by: by.clone() });
                self.fencing.succeeded();
                self.write_breadcrumb(activation, version);
            }
            FenceOutcome::Ourselves => self.is_own(activation, &breadcrumb),
            FenceOutcome::Harmless(state) => {
                self.out.explain(Reason::Harmless { node, state: *state });
                self.fencing.succeeded();
                self.write_breadcrumb(activation, version);
            }
            FenceOutcome::StillStarting => {
                let patience =
                    self.fencing.note_starting(self.out.now, self.settings.start_patience);
                let why = format!("{node} is still starting or too busy");
                self.out.explain(Reason::StillStarting { node, patience });
                self.give_up(why, BackOff::FIRST);
            }
            FenceOutcome::Failed(why) => self.not_fenced(node, breadcrumb, why.clone()),
            FenceOutcome::Mismatched(mismatch) => {
                self.fencing.note_unfenced(self.out.now, node, breadcrumb);
                self.breadcrumb_mismatched(mismatch.clone());
            }
        }
    }

    /// Aborts the running fencing attempt and continues the activation without its result, if an
    /// operator has confirmed the fencing and no script is running.
    pub(super) fn activate_if_confirmed(&mut self) {
        let Some(Task::Activate(activation)) = self.work.task.clone() else { return };
        let Some((call, _, breadcrumb)) = activation.fencing() else { return };
        if self.is_script_running || !self.fencing.is_confirmed_down(breadcrumb) {
            return;
        }
        let version = breadcrumb.version;
        self.work.task = None;
        // The reason was logged already; this is not a failed failover.
        self.out.emit(Command::AbortFence(call));
        self.fencing.succeeded();
        self.write_breadcrumb(activation, Some(version));
    }

    fn breadcrumb_mismatched(&mut self, mismatch: String) {
        let again_in = self.fencing.mismatched();
        self.out.explain(Reason::BadBreadcrumb { mismatch: mismatch.clone(), again_in });
        self.give_up(mismatch, again_in);
    }

    pub(super) fn abort_fence(&mut self, activation: &Activation) {
        if let Some((call, node, _)) = activation.fencing() {
            self.out.explain(Reason::FencingAborted(node.clone()));
            self.out.emit(Command::AbortFence(call));
        }
    }
}
