use serde::Serialize;

use crate::types::{ActiveNode, Health, NameNodeId, ServiceState, as_text};

/// The state of a controller, as `/status` shows it.
#[derive(Clone, Debug, Serialize)]
pub struct ControllerStatus {
    /// The NameNode it controls.
    #[serde(with = "as_text")]
    pub namenode: NameNodeId,
    /// Its state in the election: `INIT`, `ACTIVE`, `STANDBY` or `NEUTRAL`.
    pub elector: &'static str,
    /// Whether it is in the election.
    pub in_election: bool,
    /// Whether an operator paused it.
    pub paused: bool,
    /// The session with ZooKeeper, if any.
    pub session: Option<SessionStatus>,
    /// The holder of the lock, if known.
    #[serde(with = "as_text::optional")]
    pub lock_owner: Option<ActiveNode>,
    /// The health of its NameNode.
    #[serde(with = "as_text")]
    pub health: Health,
    /// The reason why it is not healthy; empty if it is.
    pub health_reason: String,
    /// The last state that its NameNode was ordered into or reported.
    #[serde(with = "as_text")]
    pub service_state: ServiceState,
    /// The state that its NameNode reported last.
    #[serde(with = "as_text::optional")]
    pub reported_state: Option<ServiceState>,
    /// The time for which it stays out of the election, in seconds.
    pub delay_remaining_seconds: f64,
    /// An old active that cannot be fenced.
    pub stuck_fencing: Option<StuckFencing>,
    /// The time since this controller wrote the breadcrumb, in seconds; `None` unless it is active,
    /// because another one may have written it since.
    pub breadcrumb_age_seconds: Option<f64>,
    /// The last failovers it took part in, the latest first.
    pub failovers: Vec<FailoverSummary>,
    /// The numbers of its events since it started.
    pub counters: Counters,
}

/// A session with ZooKeeper.
#[derive(Clone, Debug, Serialize)]
pub struct SessionStatus {
    /// Its number in the form `0x…`, as ZooKeeper's tools print it.
    pub id: String,
    /// Whether it is connected. Without a connection, a session stays alive for its timeout.
    pub connected: bool,
    /// The time since it was opened, in seconds.
    pub age_seconds: f64,
    /// The time that is certainly left of it, in seconds, from the last answer.
    pub lease_remaining_seconds: f64,
}

/// A fencing that keeps failing. No NameNode is active until it succeeds.
#[derive(Clone, Debug, Serialize)]
pub struct StuckFencing {
    /// The old active.
    #[serde(with = "as_text")]
    pub target: ActiveNode,
    /// The time since the first failed attempt, in seconds.
    pub since_seconds: f64,
    /// The number of failed attempts.
    pub attempts: u32,
    /// The reason of the last failure.
    pub reason: String,
    /// The remedy, for an operator.
    pub what_to_do: String,
}

/// The summary of a failover.
#[derive(Clone, Debug, Serialize)]
pub struct FailoverSummary {
    /// The time of its end, in milliseconds since 1970.
    pub at_ms: u64,
    /// The previous active, if any.
    pub from: Option<String>,
    /// The NameNode that was to become active.
    pub to: String,
    /// The reason for the failover.
    pub reason: String,
    /// The method that fenced the old active; `None` if there was nothing to fence.
    pub fenced_by: Option<String>,
    /// Its duration, in seconds.
    pub seconds: f64,
    /// Whether it succeeded.
    pub ok: bool,
}

/// The numbers of a controller's events since it started.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Counters {
    /// The times that its NameNode became active.
    pub activations: u64,
    /// The times that its NameNode failed to become active.
    pub failed_activations: u64,
    /// The times that it fenced an old active.
    pub fencings: u64,
    /// The failed attempts to fence.
    pub failed_fencings: u64,
    /// The requests to cede.
    pub cedes: u64,
    /// The requests for a graceful failover.
    pub graceful_failovers: u64,
    /// The expired sessions.
    pub expired_sessions: u64,
    /// The changes of its NameNode's health.
    pub health_changes: u64,
    /// The times that its NameNode was not in the expected state.
    pub state_mismatches: u64,
}

/// The source of the data on the pages. It is called for each request and must not block.
pub trait StatusSource: Send + Sync + 'static {
    /// Returns the current state of the controller.
    fn status(&self) -> ControllerStatus;
}
