use std::ops::Deref;
use std::sync::Arc;
use std::time::Duration;

use hadoop_health::model::{OngoingFailover, Phases};
use hadoop_process::tools::time::now_ms;
use parking_lot::Mutex;
use tokio::time::Instant;

use super::recorder::{Recorder, Timeline};
use crate::election::{ElectorState, Status};
use crate::namenode::SilenceCause;
use crate::runtime::status::{
    ControllerStatus, Counters, FailoverSummary, SessionStatus, StuckFencing,
};
use crate::types::{ActiveNode, Health, NameNodeId, ServiceState};
use crate::zookeeper::ZooKeeperSession;
use crate::zookeeper::ledger::Pause;

/// The state of the controller after its last step.
pub(super) struct Snapshot {
    pub(super) own: NameNodeId,
    pub(super) taken: Instant,
    pub(super) status: Status,
    pub(super) session: Option<(Arc<ZooKeeperSession>, Instant)>,
    pub(super) has_lost_session: bool,
    pub(super) lock_owner: Option<ActiveNode>,
    pub(super) health_reason: String,
    pub(super) health_reported_at: Instant,
    /// What the controller will do about a pending sync of its NameNode.
    pub(super) stall_outlook: Option<String>,
    /// Whether the local NameNode may have missed a rollback, as of the last health report.
    pub(super) is_rollback_suspected: bool,
    pub(super) stuck_reason: String,
    /// The time when this controller last wrote the breadcrumb.
    pub(super) breadcrumb_written: Option<Instant>,
    pub(super) counters: Counters,
    /// The number of changes of the lock for which no notification arrived.
    pub(super) unreported_lock_changes: u64,
    /// The most recent failovers, newest first.
    pub(super) failovers: Vec<FailoverSummary>,
    /// The failover that is under way.
    pub(super) ongoing: Option<OngoingFailover>,
    /// The time since which all NameNodes are known to have been inactive.
    pub(super) no_active_since: Option<Instant>,
    /// The pause of automatic failover, as it was last read.
    pub(super) paused: Option<Pause>,
    /// Why the pending health check has no response yet. Only the history reads it.
    pub(super) silence_cause: Option<SilenceCause>,
}

/// The latest snapshot, shared with the HTTP server.
#[derive(Clone)]
pub(super) struct SharedSnapshot(Arc<Mutex<Snapshot>>);

impl SharedSnapshot {
    pub(super) fn new(own: NameNodeId) -> Self {
        Self(Arc::new(Mutex::new(Snapshot {
            own,
            taken: Instant::now(),
            status: initial(),
            session: None,
            has_lost_session: false,
            lock_owner: None,
            health_reason: String::new(),
            health_reported_at: Instant::now(),
            stall_outlook: None,
            is_rollback_suspected: false,
            stuck_reason: String::new(),
            breadcrumb_written: None,
            counters: Counters::default(),
            unreported_lock_changes: 0,
            failovers: Vec::new(),
            ongoing: None,
            no_active_since: None,
            paused: None,
            silence_cause: None,
        })))
    }

    pub(super) fn change(&self, change: impl FnOnce(&mut Snapshot)) {
        let mut snapshot = self.0.lock();
        snapshot.taken = Instant::now();
        change(&mut snapshot);
    }

    /// Unlike `change`, keeps the snapshot's time, so a stalled event loop does not look alive.
    pub(super) fn set_silence_cause(&self, cause: Option<SilenceCause>) {
        self.0.lock().silence_cause = cause;
    }

    pub(super) fn read(&self) -> impl Deref<Target = Snapshot> {
        self.0.lock()
    }
}

impl Snapshot {
    pub(super) fn note_failovers(&mut self, recorder: &Recorder) {
        self.counters = recorder.counters;
        if self.failovers.first().map(|last| last.at_ms)
            != recorder.timelines.last().map(|last| last.record.at_ms)
        {
            self.copy_failovers(recorder);
        }
    }

    pub(super) fn copy_failovers(&mut self, recorder: &Recorder) {
        self.failovers = recorder.timelines.iter().rev().map(summary).collect();
    }

    /// Returns the failover that is under way. Repeated attempts to fence count as one failover.
    pub(super) fn ongoing(&self) -> Option<OngoingFailover> {
        let Some(stuck) = self.stuck(self.taken.elapsed()) else { return self.ongoing.clone() };
        let stuck_for_ms = (stuck.since_seconds * 1e3) as u64;
        Some(OngoingFailover {
            from: Some(stuck.target.id.to_string().into()),
            to: self.own.to_string().into(),
            why: "the lock was free".into(),
            cause: None,
            began_ms: now_ms().saturating_sub(stuck_for_ms),
            phases: Phases::default(),
            attempts: Some(stuck.attempts.into()),
            reason: Some(stuck.reason.into()),
        })
    }

    pub(super) fn page(&self) -> ControllerStatus {
        let since = self.taken.elapsed();
        let status = &self.status;
        ControllerStatus {
            namenode: self.own.clone(),
            elector: elector(status),
            in_election: status.in_election,
            paused: status.paused,
            session: self.session.as_ref().map(|(session, opened)| SessionStatus {
                id: session.id().to_string(),
                connected: status.connected,
                age_seconds: opened.elapsed().as_secs_f64(),
                lease_remaining_seconds: session.validity_left().as_secs_f64(),
            }),
            lock_owner: self.lock_owner.clone(),
            health: status.health,
            health_reason: self.health_reason.clone(),
            service_state: status.service_state,
            reported_state: status.reported,
            delay_remaining_seconds: status.delay_left.saturating_sub(since).as_secs_f64(),
            stuck_fencing: self.stuck(since),
            breadcrumb_age_seconds: self.breadcrumb_age(),
            failovers: self.failovers.clone(),
            counters: self.counters,
        }
    }

    /// Returns the age of the breadcrumb, but only while this node is active. Otherwise another
    /// node may have overwritten the breadcrumb.
    fn breadcrumb_age(&self) -> Option<f64> {
        let is_ours = self.status.elector == ElectorState::Active;
        let written = self.breadcrumb_written.filter(|_| is_ours)?;
        Some(written.elapsed().as_secs_f64())
    }

    fn stuck(&self, since: Duration) -> Option<StuckFencing> {
        let stuck = self.status.stuck.as_ref()?;
        Some(StuckFencing {
            target: stuck.node.clone(),
            since_seconds: (stuck.stuck_for + since).as_secs_f64(),
            attempts: stuck.attempts,
            reason: self.stuck_reason.clone(),
            what_to_do: format!(
                "if the old active NameNode is stopped and its host is up, start that NameNode and \
                 its controller; if that is not possible, make sure that the NameNode is not \
                 running (power off its host), then run `zkfc-rs confirm-fenced {}`",
                stuck.node.id.namenode
            ),
        })
    }
}

/// Returns the controller's status before the engine has handled its first event.
fn initial() -> Status {
    Status {
        elector: ElectorState::Init,
        in_election: false,
        session: None,
        connected: false,
        health: Health::Initializing,
        service_state: ServiceState::Initializing,
        reported: None,
        delay_left: Duration::ZERO,
        paused: false,
        stuck: None,
        recent_activations: 0,
        has_diverged: false,
    }
}

fn elector(status: &Status) -> &'static str {
    match status.elector {
        ElectorState::Init => "INIT",
        ElectorState::Active => "ACTIVE",
        ElectorState::Standby => "STANDBY",
        ElectorState::Neutral => "NEUTRAL",
    }
}

fn summary(timeline: &Timeline) -> FailoverSummary {
    let record = &timeline.record;
    FailoverSummary {
        at_ms: record.at_ms,
        from: record.from.as_ref().map(ToString::to_string),
        to: record.to.to_string(),
        reason: record.why.to_string(),
        fenced_by: timeline.fenced_by.clone(),
        seconds: Duration::from_millis(record.phases.total_ms).as_secs_f64(),
        ok: record.outcome.is_activated(),
    }
}
