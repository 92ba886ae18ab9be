//! What a running controller publishes about itself.

use serde::Serialize;

use crate::types::{ActiveNode, Health, NameNodeId, ServiceState, as_text};

/// The state of a controller, as `/status` shows it.
#[derive(Clone, Debug, Serialize)]
pub struct ControllerStatus {
    /// The local NameNode.
    #[serde(with = "as_text")]
    pub namenode: NameNodeId,
    /// The elector's state: `INIT`, `ACTIVE`, `STANDBY` or `NEUTRAL`.
    pub elector: &'static str,
    /// Whether the controller is in the election.
    pub in_election: bool,
    /// Whether an operator has paused automatic failover.
    pub paused: bool,
    /// The session with ZooKeeper, if any.
    pub session: Option<SessionStatus>,
    /// The holder of the lock, if known.
    #[serde(with = "as_text::optional")]
    pub lock_owner: Option<ActiveNode>,
    /// The health of the local NameNode.
    #[serde(with = "as_text")]
    pub health: Health,
    /// Why the NameNode is not healthy; empty if it is healthy.
    pub health_reason: String,
    /// The HA state that was last requested for the NameNode, or that the NameNode last reported.
    #[serde(with = "as_text")]
    pub service_state: ServiceState,
    /// The HA state that the NameNode last reported.
    #[serde(with = "as_text::optional")]
    pub reported_state: Option<ServiceState>,
    /// The time until the controller may rejoin the election, in seconds.
    pub delay_remaining_seconds: f64,
    /// Set while fencing of an old active NameNode keeps failing.
    pub stuck_fencing: Option<StuckFencing>,
    /// The time since this controller wrote the breadcrumb, in seconds. `None` unless the elector's
    /// state is `ACTIVE`, because another controller may have overwritten the breadcrumb.
    pub breadcrumb_age_seconds: Option<f64>,
    /// The most recent failovers that this controller took part in, newest first.
    pub failovers: Vec<FailoverSummary>,
    /// Event counters since the controller started.
    pub counters: Counters,
}

/// A session with ZooKeeper.
#[derive(Clone, Debug, Serialize)]
pub struct SessionStatus {
    /// The session ID in the form `0x…`, as ZooKeeper's tools print it.
    pub id: String,
    /// Whether the session is connected. A disconnected session stays alive until its timeout.
    pub connected: bool,
    /// The age of the session, in seconds.
    pub age_seconds: f64,
    /// The minimum time until the session can expire, in seconds, based on the last response.
    pub lease_remaining_seconds: f64,
}

/// Fencing that keeps failing. No NameNode is active until it succeeds.
#[derive(Clone, Debug, Serialize)]
pub struct StuckFencing {
    /// The old active NameNode.
    #[serde(with = "as_text")]
    pub target: ActiveNode,
    /// The time since the first failed attempt, in seconds.
    pub since_seconds: f64,
    /// The number of failed attempts.
    pub attempts: u32,
    /// The reason for the last failure.
    pub reason: String,
    /// The action that an operator should take.
    pub what_to_do: String,
}

/// The summary of a failover.
#[derive(Clone, Debug, Serialize)]
pub struct FailoverSummary {
    /// When the failover ended, as Unix time in milliseconds.
    pub at_ms: u64,
    /// The previous active NameNode, if any.
    pub from: Option<String>,
    /// The target NameNode of the failover.
    pub to: String,
    /// The reason for the failover.
    pub reason: String,
    /// The method that fenced the old active NameNode, or the reason why fencing was not needed. It
    /// is `None` if there was nothing to fence, or if fencing failed.
    pub fenced_by: Option<String>,
    /// The duration of the failover, in seconds.
    pub seconds: f64,
    /// Whether the failover succeeded.
    pub ok: bool,
}

/// A controller's event counters since it started.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Counters {
    /// Successful transitions of the local NameNode to active.
    pub activations: u64,
    /// Failed transitions of the local NameNode to active.
    pub failed_activations: u64,
    /// The number of times the controller has fenced an old active NameNode.
    pub fencings: u64,
    /// Failed fencing attempts.
    pub failed_fencings: u64,
    /// `cedeActive` requests.
    pub cedes: u64,
    /// `gracefulFailover` requests.
    pub graceful_failovers: u64,
    /// Expired ZooKeeper sessions.
    pub expired_sessions: u64,
    /// Changes of the local NameNode's health.
    pub health_changes: u64,
    /// The number of times the local NameNode was not in the expected HA state.
    pub state_mismatches: u64,
}

/// The source of the data on the pages. It is called for each request and must not block.
pub trait StatusSource: Send + Sync + 'static {
    /// Returns the current state of the controller.
    fn status(&self) -> ControllerStatus;

    /// Returns the number of changes of the lock for which ZooKeeper sent no notification.
    fn unreported_lock_changes(&self) -> u64 {
        0
    }
}
