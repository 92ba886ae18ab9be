use std::collections::BTreeMap;
use std::time::Duration;

use bytes::Bytes;
use hadoop_ipc::call::class_name;

use super::{Controller, Task};
use crate::election::{
    Answer, Call, CallId, Command, Fault, LockError, Reason, Refusal, RequestId, Timer,
};
use crate::types::{ActiveNode, Health, NameNodeId, ServiceState};

/// A graceful failover to this node. Callers that request another failover while it is running
/// share its result.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Graceful {
    requests: Vec<RequestId>,
    phase: Phase,
    /// The controllers that were asked to cede, in order. They are asked to rejoin afterwards,
    /// except for the active NameNode's controller if its request has timed out.
    asked: Vec<CedeRequest>,
    /// The result of the latest activation attempt since the first cede request was sent.
    attempt: Option<Result<(), String>>,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct CedeRequest {
    call: CallId,
    peer: NameNodeId,
    zkfc_port: Option<i32>,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
enum Phase {
    OpeningSession,
    Reading(CallId),
    CedingPeers { active: ActiveNode, waiting: BTreeMap<CallId, NameNodeId> },
    CedingActive { active: NameNodeId, call: CallId },
    Waiting,
}

impl Controller {
    /// Makes the local NameNode active (`gracefulFailover`).
    pub(super) fn fail_over(&mut self, request: RequestId, caller: String) {
        self.out.explain(Reason::FailoverAsked { caller });
        if let Some(refusal) = self.refuse_failover() {
            return self.out.reply(request, Err(refusal));
        }
        if let Some(graceful) = &mut self.graceful {
            return graceful.requests.push(request);
        }
        let phase = Phase::OpeningSession;
        let asked = Vec::new();
        self.graceful = Some(Graceful { requests: vec![request], phase, asked, attempt: None });
        self.out.set_timer(Timer::Graceful, self.out.now.after(self.failover_phase_timeout()));
        if self.elector.session.is_none() {
            self.open_session();
        }
        self.failover_may_read();
    }

    fn refuse_failover(&self) -> Option<Refusal> {
        let node = self.settings.own.id.clone();
        if self.lifecycle.stopping.or(self.lifecycle.postponed_stop).is_some() {
            Some(Refusal::Stopping(node))
        } else if self.namenode.health != Health::Healthy {
            Some(Refusal::NotHealthy { node, health: self.namenode.health })
        } else if self.is_observer_now() {
            Some(Refusal::Observer(node))
        } else if self.is_diverged_standby() {
            Some(Refusal::Diverged(node))
        } else if self.is_script_running && !self.is_before_promotion() {
            let why = "an earlier fencing script is still running; try again when it has ended";
            Some(Refusal::NotActivated { node, why: why.to_owned() })
        } else {
            None
        }
    }

    /// Whether the NameNode is an observer. A paused controller does not update the requested
    /// state, so the reported state is checked too.
    fn is_observer_now(&self) -> bool {
        self.namenode.service_state == ServiceState::Observer
            || self.lifecycle.paused && self.namenode.reported == Some(ServiceState::Observer)
    }

    /// Whether the active NameNode's controller has been asked to cede to this node.
    pub(super) fn has_asked_active_to_cede(&self) -> bool {
        let phase = self.graceful.as_ref().map(|graceful| &graceful.phase);
        matches!(phase, Some(Phase::CedingActive { .. } | Phase::Waiting))
    }

    /// Reads the lock for a pending graceful failover as soon as a session is open.
    pub(super) fn failover_may_read(&mut self) {
        let Some(session) = self.elector.open_no() else { return };
        if !matches!(&self.graceful, Some(Graceful { phase: Phase::OpeningSession, .. })) {
            return;
        }
        let call = self.out.call(Call::ReadLock(session));
        self.set_phase(Phase::Reading(call));
    }

    pub(super) fn failover_cannot_read(&mut self, fault: &LockError) {
        if matches!(&self.graceful, Some(Graceful { phase: Phase::OpeningSession, .. })) {
            self.end_failover(Err(Refusal::LockUnreadable(fault.to_string())));
        }
    }

    /// Arranges to read the lock again in a new session, because the closed session will never
    /// deliver the response.
    pub(super) fn failover_reads_again(&mut self) {
        if matches!(&self.graceful, Some(Graceful { phase: Phase::Reading(_), .. })) {
            self.set_phase(Phase::OpeningSession);
        }
    }

    fn failover_phase_timeout(&self) -> Duration {
        self.settings.cede_period() + self.settings.new_active_timeout
    }

    pub(super) fn failover_not_healthy(&mut self) {
        let node = self.settings.own.id.clone();
        let health = self.namenode.health;
        self.end_failover(Err(Refusal::NotHealthy { node, health }));
    }

    fn set_phase(&mut self, phase: Phase) {
        if let Some(graceful) = &mut self.graceful {
            graceful.phase = phase;
        }
    }

    pub(super) fn graceful_answered(&mut self, call: CallId, answer: &Answer) -> bool {
        let Some(graceful) = &mut self.graceful else { return false };
        match (&mut graceful.phase, answer) {
            (Phase::Reading(waited), Answer::LockData(result)) if *waited == call => {
                self.lock_read(result.clone());
            }
            (Phase::CedingPeers { waiting, .. }, Answer::Ceded(result)) => {
                let Some(peer) = waiting.remove(&call) else { return false };
                let all = waiting.is_empty();
                if let Err(fault) = result {
                    self.out.explain(Reason::PeerNotCeded { peer, why: fault.to_string() });
                }
                if all {
                    self.ask_active_to_cede();
                }
            }
            (Phase::CedingActive { active, call: waited }, Answer::Ceded(result))
                if *waited == call =>
            {
                let active = active.clone();
                self.active_answered(active, result.clone());
            }
            _ => return false,
        }
        true
    }

    fn lock_read(&mut self, result: Result<Option<Bytes>, LockError>) {
        let decoded = match result {
            Err(fault) => Err(Refusal::LockUnreadable(fault.to_string())),
            Ok(None) => Err(Refusal::NobodyActive),
            Ok(Some(data)) => {
                ActiveNode::decode(&data).map_err(|bad| Refusal::BadLock(bad.to_string()))
            }
        };
        match decoded {
            Err(refusal) => self.end_failover(Err(refusal)),
            Ok(node) if self.is_this_node(&node) => self.already_holds_lock(node.id),
            Ok(node) if !self.settings.peers.contains(&node.id) => {
                let text = format!("{node} is not configured");
                self.end_failover(Err(Refusal::BadLock(text)));
            }
            Ok(active) => self.ask_peers_to_cede(active),
        }
    }

    /// Handles a failover to the node that holds the lock. Unlike Hadoop's ZKFC, this controller
    /// reports success only if the NameNode is active too.
    fn already_holds_lock(&mut self, node: NameNodeId) {
        let is_active = self.namenode.reported == Some(ServiceState::Active);
        // A paused controller keeps the lock of a NameNode that was restarted.
        if self.lifecycle.paused && !is_active {
            return self.end_failover(Err(Refusal::Paused(node)));
        }
        if matches!(self.work.task, Some(Task::Activate(_))) && !self.lifecycle.paused {
            return self.set_phase(Phase::Waiting);
        }
        if self.namenode.is_suspended || !is_active {
            let why =
                "this node holds the lock, but its NameNode is not serving; run `zkfc-rs status`";
            return self.end_failover(Err(Refusal::NotActivated { node, why: why.to_owned() }));
        }
        self.out.explain(Reason::FailoverNotNeeded);
        self.end_failover(Ok(()));
    }

    /// Asks all other controllers to cede. Hadoop's ZKFC asks them one after another, and gives up
    /// at the first controller that is down, even if it belongs to an observer. This controller
    /// requires a response only from the active NameNode's controller. The others are asked
    /// concurrently, with a timeout.
    fn ask_peers_to_cede(&mut self, active: ActiveNode) {
        let others: Vec<NameNodeId> =
            self.settings.peers.iter().filter(|peer| **peer != active.id).cloned().collect();
        let active_id = active.id.clone();
        let count = others.len();
        self.out.explain(Reason::AskingToCede { active: active_id, others: count });
        self.out.set_timer(Timer::Graceful, self.out.now.after(self.failover_phase_timeout()));
        let mut waiting = BTreeMap::new();
        for peer in others {
            let call = self.ask_to_cede(peer.clone(), None);
            waiting.insert(call, peer);
        }
        self.set_phase(Phase::CedingPeers { active, waiting });
        if count == 0 {
            return self.ask_active_to_cede();
        }
        let bound = self.settings.cede_period() / 2;
        self.out.set_timer(Timer::CedePeers, self.out.now.after(bound));
    }

    fn ask_to_cede(&mut self, peer: NameNodeId, zkfc_port: Option<i32>) -> CallId {
        let period_ms = i32::try_from(self.settings.cede_period().as_millis()).unwrap_or(i32::MAX);
        let call = self.out.call(Call::CedeActive { peer: peer.clone(), zkfc_port, period_ms });
        if let Some(graceful) = &mut self.graceful {
            graceful.asked.push(CedeRequest { call, peer, zkfc_port });
        }
        call
    }

    pub(super) fn stop_waiting_for_peers(&mut self) {
        let Some(Graceful { phase: Phase::CedingPeers { waiting, .. }, .. }) = &self.graceful
        else {
            return;
        };
        for peer in waiting.values().cloned().collect::<Vec<_>>() {
            let why = "the request timed out".to_owned();
            self.out.explain(Reason::PeerNotCeded { peer, why });
        }
        self.ask_active_to_cede();
    }

    fn ask_active_to_cede(&mut self) {
        self.out.cancel_timer(Timer::CedePeers);
        let Some(Graceful { phase: Phase::CedingPeers { active, .. }, .. }) = &self.graceful else {
            return;
        };
        let zkfc_port = Some(active.zkfc_port);
        let active = active.id.clone();
        let call = self.ask_to_cede(active.clone(), zkfc_port);
        self.set_phase(Phase::CedingActive { active, call });
        self.clear_delays();
        if self.lifecycle.paused {
            self.catch_up();
        }
    }

    /// Clears all election delays, because an operator wants this node to become active.
    fn clear_delays(&mut self) {
        if self.elector.delay_until.take().is_some() && self.work.task.is_none() {
            self.recheck();
        }
        if self.out.cancel_timer(Timer::HeadStart) {
            self.try_lock();
        }
    }

    fn active_answered(&mut self, active: NameNodeId, result: Result<(), Fault>) {
        if let Err(fault) = result {
            // The controller may still be ceding through a slow ZooKeeper, where a new session would
            // delay the takeover. As with Hadoop's ZKFC, it rejoins when its period has passed.
            if let Some(graceful) = &mut self.graceful
                && fault.java_class == class_name::SOCKET_TIMEOUT
            {
                graceful.asked.retain(|request| request.peer != active);
            }
            self.note_abandoned_takeover();
            return self.end_failover(Err(Refusal::NotCeded { peer: active, fault }));
        }
        self.out.explain(Reason::ActiveCeded(active));
        self.set_phase(Phase::Waiting);
        if let Some(attempt) = self.graceful.as_mut().and_then(|graceful| graceful.attempt.take()) {
            self.attempt_ended(attempt);
        }
    }

    /// Records the result of an activation.
    pub(super) fn attempt_ended(&mut self, result: Result<(), String>) {
        let Some(graceful) = &mut self.graceful else { return };
        match graceful.phase {
            Phase::Waiting => {
                let node = self.settings.own.id.clone();
                self.end_failover(result.map_err(|why| Refusal::NotActivated { node, why }));
            }
            Phase::CedingPeers { .. } | Phase::CedingActive { .. } => {
                graceful.attempt = Some(result);
            }
            Phase::OpeningSession | Phase::Reading(_) => {}
        }
    }

    pub(super) fn failover_timed_out(&mut self) {
        let after = self.failover_phase_timeout();
        // The promotion has a timeout of its own, and its result ends the failover.
        if self.is_promoting() {
            return self.out.set_timer(Timer::Graceful, self.out.now.after(after));
        }
        let node = self.settings.own.id.clone();
        self.end_failover(Err(Refusal::TimedOut { node, after }));
    }

    /// Ends the failover and lets the controllers in `asked` rejoin. They also rejoin after a
    /// failure, whereas Hadoop's ZKFC then leaves them out of the election for a while.
    pub(super) fn end_failover(&mut self, result: Result<(), Refusal>) {
        let Some(graceful) = self.graceful.take() else { return };
        self.out.cancel_timer(Timer::CedePeers);
        self.out.cancel_timer(Timer::Graceful);
        self.out
            .explain(Reason::FailoverEnded(result.clone().map_err(|refusal| refusal.to_string())));
        for CedeRequest { call, peer, zkfc_port } in graceful.asked {
            // The request may still be waiting for the JournalNodes or for a connection.
            self.out.emit(Command::Cancel(call));
            self.out.call(Call::CedeActive { peer, zkfc_port, period_ms: -1 });
        }
        for request in graceful.requests {
            self.out.reply(request, result.clone());
        }
    }
}
