//! A NameNode and its controller.

use std::collections::BTreeMap;

use hadoop_peers::ha_service::NameNodeState;
use hadoop_peers::namenode::MissingBlocks;
use hadoop_peers::state::{
    AccessResult, Implementation, PollError, PollErrorKind, Polled, Supervision, Suspension, Text,
    error_kind,
};
use serde::{Deserialize, Serialize};

use super::election::FencingTest;
use super::host::HostFaults;
use super::progress::{NameNodeFacts, NameNodeProgress};
use super::vitals::Vitals;

/// The time in which the DataNodes find a NameNode that has started.
const REGISTRATION_TIMEOUT_MS: u64 = 90_000;

/// A DataNode is known to run if its last heartbeat is newer than this.
const RECENT_HEARTBEAT_SECONDS: u64 = 10;

/// A DataNode that has sent no heartbeat for this long does not report to the NameNode. Hadoop
/// calls it live for ten minutes. A standby handles no heartbeats while it loads edits, which can
/// take a minute.
const HEARTBEAT_TIMEOUT_SECONDS: u64 = 180;

/// The age of a heartbeat at which Hadoop calls a DataNode stale by default.
const STALE_HEARTBEAT_SECONDS: u64 = 30;

/// One NameNode and its controller.
#[derive(Clone, Debug, PartialEq)]
pub struct NameNodeInfo {
    /// The NameNode's ID within its nameservice.
    pub id: Text,
    /// `host:port` of the NameNode's service RPC server.
    pub address: Text,
    /// The NameNode's HA state.
    pub role: Polled<NameNodeState>,
    /// What a caller with a longer timeout knows, if the poll of `role` has failed.
    pub late_role: Option<LateRole>,
    /// The result of `monitorHealth`.
    pub health: Polled<Health>,
    /// Whether a standby could become active.
    pub readiness: Polled<Readiness>,
    /// The NameNode's safe mode; `None` if it is not in safe mode.
    pub safe_mode: Polled<Option<SafeMode>>,
    /// Whether an active NameNode responds to clients.
    pub service_check: Polled<ServiceCheck>,
    /// How long the edits of an active NameNode have been failing to reach the JournalNodes.
    pub unsynced_edits: Option<Stall>,
    /// A sentence that says what the controller will do about a pending sync.
    pub stall_outlook: Option<Text>,
    /// Whether a standby has applied transactions that the journal and any active NameNode lack.
    pub has_diverged: bool,
    /// Why a standby that reports that it is ready could not take over. Set by
    /// [`ClusterInfo::judge`](super::ClusterInfo::judge).
    pub obstacle: Option<Text>,
    /// Why the NameNode does not respond, if the reason is known.
    pub condition: Option<Condition>,
    /// The values from the NameNode's web server.
    pub progress: Polled<NameNodeProgress>,
    /// What explains a NameNode that is starting, slow or short of blocks.
    pub vitals: Vitals,
    /// The NameNode's controller.
    pub controller: ControllerInfo,
    /// The latest result of each other controller's fencing test against this NameNode.
    pub fencing: Vec<FencingTest>,
}

impl NameNodeInfo {
    /// Creates the entry for a NameNode that has not been polled yet.
    pub fn new(id: Text, address: Text) -> Self {
        Self {
            id,
            address,
            role: Err(PollError::not_polled()),
            late_role: None,
            health: Err(PollError::not_polled()),
            readiness: Err(PollError::not_polled()),
            safe_mode: Err(PollError::not_polled()),
            service_check: Err(PollError::not_polled()),
            unsynced_edits: None,
            stall_outlook: None,
            has_diverged: false,
            obstacle: None,
            condition: None,
            progress: Err(PollError::not_polled()),
            vitals: Vitals::default(),
            controller: ControllerInfo::default(),
            fencing: Vec::new(),
        }
    }

    /// Whether the NameNode reports the given HA state.
    pub fn is(&self, state: NameNodeState) -> bool {
        self.role.as_ref().is_ok_and(|role| *role == state)
    }

    /// Whether the NameNode reports that it is active.
    pub fn is_active(&self) -> bool {
        self.is(NameNodeState::Active)
    }

    /// Whether the NameNode has not responded to the poll, but was active at its last response to a
    /// caller with a longer timeout.
    pub fn is_presumed_active(&self) -> bool {
        self.late_role == Some(LateRole::Active)
    }

    /// Whether the health check has no result, although the NameNode is known to respond.
    pub fn is_health_check_late(&self) -> bool {
        self.health.as_ref().is_err_and(PollError::may_be_overload)
            && (self.role.is_ok() || self.is_hidden())
    }

    /// Whether this NameNode's controller cannot fence `active`, but `shell(true)` would report
    /// success.
    pub fn skips_fencing_of(&self, active: &Self) -> bool {
        self.controller.host_faults.unfenced_namenodes.contains(&active.id)
    }

    /// Whether the NameNode is known not to be running.
    pub fn is_stopped(&self) -> bool {
        error_kind(&self.role) == Some(PollErrorKind::Refused) && !self.is_hidden()
    }

    /// Whether the NameNode is stopped, or has not opened its RPC ports yet.
    pub(crate) fn is_stopped_or_loading(&self) -> bool {
        self.is_stopped() || self.vitals.startup.is_some()
    }

    /// Whether the NameNode has reported its role. While it loads, only its web server responds.
    pub(crate) fn serves_rpc(&self) -> bool {
        self.role.is_ok() && self.vitals.startup.is_none()
    }

    /// Whether the NameNode does not respond to the poller, although it passes the health checks of
    /// its controller. The NameNode is slow, is behind a firewall, or has only just failed.
    pub fn is_hidden(&self) -> bool {
        self.role.as_ref().is_err_and(PollError::is_fault)
            && self.condition.is_none()
            && self.controller.finds_namenode_healthy
    }

    /// Whether the poll timed out without a response, or the NameNode's host is unreachable.
    pub fn is_silent(&self) -> bool {
        error_kind(&self.role) == Some(PollErrorKind::Silent)
    }

    /// Replaces the timeout errors of an unresponsive NameNode with their cause, `condition`. Has
    /// no effect if the NameNode responds.
    pub fn explain_silence(&mut self, condition: Condition) {
        if !self.is_silent() {
            return;
        }
        let error = PollError::new(PollErrorKind::Silent, condition.to_string());
        if error_kind(&self.health) == Some(PollErrorKind::Silent) {
            self.health = Err(error.clone());
        }
        self.late_role = None;
        (self.role, self.condition) = (Err(error), Some(condition));
    }

    /// Whether a standby's controller suspects a missed rollback, and has not confirmed it.
    pub fn may_have_diverged(&self) -> bool {
        self.is(NameNodeState::Standby)
            && self.controller.host_faults.is_rollback_suspected
            && !self.has_diverged
    }

    /// Whether a standby is ready, according to itself and to the other evidence about it; `None` if
    /// that is unknown.
    pub fn is_ready(&self) -> Option<bool> {
        let is_ready = *self.readiness.as_ref().ok()? == Readiness::Ready
            && self.obstacle.is_none()
            && !self.has_diverged;
        (!is_ready || !self.may_have_diverged()).then_some(is_ready)
    }

    /// Returns the reason why a standby is not ready, or why its readiness is in doubt.
    pub fn not_ready_reason(&self) -> Option<&str> {
        match (self.readiness.as_ref().ok()?, &self.obstacle) {
            (Readiness::NotReady(why), _) | (_, Some(why)) => Some(why),
            _ if self.has_diverged => Some("it has transactions that the journal lacks"),
            _ => self.may_have_diverged().then_some(
                "it still reports a rolling upgrade that has ended, so it may have missed a \
                 rollback. After `finalize`, that is normal until it has read the next segment",
            ),
        }
    }

    /// Returns the NameNode's safe mode, if it is known to be in safe mode.
    pub fn known_safe_mode(&self) -> Option<&SafeMode> {
        self.safe_mode.as_ref().ok()?.as_ref()
    }

    /// Returns the metrics from the NameNode's web server. All fields are `None` if the server did
    /// not respond.
    pub fn known_progress(&self) -> NameNodeProgress {
        self.progress.clone().unwrap_or_default()
    }

    pub(super) fn facts(&self) -> Option<&NameNodeFacts> {
        Some(&self.progress.as_ref().ok()?.facts)
    }

    /// Whether the DataNodes may not have found the NameNode yet.
    pub(crate) fn has_just_started(&self) -> bool {
        self.known_progress().uptime_ms.is_some_and(|ms| ms < REGISTRATION_TIMEOUT_MS)
    }

    /// Whether the NameNode knows DataNodes, but none of them has sent a heartbeat lately.
    pub(crate) fn has_lost_all_datanodes(&self) -> bool {
        self.facts().is_some_and(|facts| {
            let newest = facts.datanodes.iter().flat_map(BTreeMap::values).min();
            newest.map_or(facts.are_all_datanodes_dead, |age| *age >= STALE_HEARTBEAT_SECONDS)
        })
    }

    /// Returns the DataNodes that report to `other`, but not to this NameNode. A NameNode in safe
    /// mode is known to wait for its DataNodes.
    pub(crate) fn missing_datanodes<'a>(&self, other: &'a Self) -> Vec<&'a Text> {
        let datanodes = |node: &'a Self| node.facts()?.datanodes.as_ref();
        let own = self.facts().and_then(|facts| facts.datanodes.as_ref());
        let Some(own) = own.filter(|_| self.known_safe_mode().is_none()) else { return Vec::new() };
        let missing = datanodes(other).into_iter().flatten().filter(|(name, age)| {
            **age < RECENT_HEARTBEAT_SECONDS
                && own.get(*name).is_none_or(|age| *age >= HEARTBEAT_TIMEOUT_SECONDS)
        });
        missing.map(|(name, _)| name).collect()
    }

    /// Whether the directory that the controller sees has another namespace than the running
    /// process.
    pub(crate) fn has_replaced_directory(&self) -> bool {
        let stored = self.controller.host_faults.namespace.as_ref();
        let stored = stored.and_then(|stored| stored.block_pool_id.as_ref());
        stored.zip(self.known_progress().block_pool_id).is_some_and(|(stored, own)| *stored != own)
    }

    /// Drops the refusals of a namespace that the running NameNode does not use.
    pub(crate) fn discount_replaced_directory(&mut self) {
        if self.has_replaced_directory() {
            let results = self.controller.host_faults.journalnodes.iter_mut();
            for access in results.filter(|access| access.result == AccessResult::OtherNamespace) {
                access.result = AccessResult::Unknown;
            }
        }
    }

    /// Returns all symptoms of a NameNode stall, including unconfirmed ones.
    pub(crate) fn stall_signs(&self) -> impl Iterator<Item = Stall> {
        let no_reply = match self.service_check {
            Ok(ServiceCheck::Waiting { for_ms }) => Some(Stall::no_reply(for_ms)),
            _ => None,
        };
        no_reply.into_iter().chain(self.unsynced_edits)
    }

    /// Returns the most conclusive confirmed stall of an active NameNode.
    pub fn stall(&self) -> Option<Stall> {
        let confirmed = self.stall_signs().filter(|stall| stall.is_confirmed());
        confirmed.max_by_key(|stall| stall.sign == StallSign::UnsyncedEdits)
    }
}

/// The role of a NameNode according to its controller, or to a call that outlasts the poll.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LateRole {
    /// The NameNode was active at its last response.
    Active,
    /// The NameNode was not active at its last response.
    NotActive,
    /// The first call is still waiting, or this user may not make the call.
    Unknown,
}

/// The result of a completed health check.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Health {
    /// The check has passed.
    Healthy,
    /// The check has failed. Contains the reason that the NameNode gave.
    Unhealthy(Text),
}

/// Whether a standby could become active now.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Readiness {
    /// The standby is ready to become active.
    Ready,
    /// The standby is not ready. Contains the reason that the standby gave.
    NotReady(Text),
}

/// The safe mode of a NameNode.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SafeMode {
    /// The reason why the NameNode is in safe mode.
    pub cause: SafeModeCause,
    /// Hadoop's own explanation; empty if the web server did not provide it.
    pub explanation: Text,
}

/// The reasons for safe mode.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SafeModeCause {
    /// An operator has put the NameNode into safe mode.
    Manual,
    /// One of the NameNode's disks is nearly full.
    LowDiskSpace,
    /// The NameNode is waiting for DataNodes to report their blocks.
    MissingBlocks,
    /// The NameNode gave no explanation, or one that has no simple remedy.
    Unknown,
}

impl SafeMode {
    /// Determines the cause from the explanation in the `Safemode` bean or in a `getServiceStatus`
    /// response.
    pub fn from_explanation(text: &str) -> Self {
        let prefixes = ["Safe mode is ON.", "The NameNode is in safemode."];
        let explanation = prefixes.iter().find_map(|prefix| text.strip_prefix(prefix));
        let explanation = Text::from(explanation.unwrap_or(text));
        let cause = match &*explanation {
            text if text.is_empty() || text.contains("stamps in future") => SafeModeCause::Unknown,
            text if text.contains("Resources are low") => SafeModeCause::LowDiskSpace,
            text if text.contains("turned on manually") => SafeModeCause::Manual,
            _ => SafeModeCause::MissingBlocks,
        };
        Self { cause, explanation }
    }

    /// Returns the blocks that no DataNode has reported, if safe mode is waiting for them.
    pub fn lacking_blocks(&self) -> Option<MissingBlocks> {
        let is_waiting = self.cause == SafeModeCause::MissingBlocks
            && self.explanation.contains("blocks to reach the threshold");
        MissingBlocks::from_safe_mode_text(&self.explanation).filter(|_| is_waiting)
    }
}

/// The state of a `getFileInfo("/")` call, which needs a free handler and the namespace lock.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ServiceCheck {
    /// The NameNode has replied.
    Replied,
    /// The call is still waiting for its reply.
    Waiting {
        /// The time since the call was sent.
        for_ms: u64,
    },
}

/// An indication that an active NameNode is not serving its clients.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Stall {
    /// The observed symptom.
    pub sign: StallSign,
    /// How long the symptom has persisted.
    pub duration_ms: u64,
    /// How long the symptom must persist before it is reported.
    pub threshold_ms: u64,
}

/// The symptoms of a [`Stall`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StallSign {
    /// The NameNode does not reply to `getFileInfo("/")`. This never causes a failover, because
    /// deleting a large directory has the same symptom.
    NoReply,
    /// The NameNode has edits that it does not finish syncing.
    UnsyncedEdits,
}

impl Stall {
    /// Five seconds, which is also Hadoop's threshold for warning about a long-held lock.
    pub(crate) const NO_REPLY_THRESHOLD_MS: u64 = 5000;

    /// The longest response time of a NameNode that is merely slow. This is Hadoop's default
    /// timeout for a health check.
    pub(crate) const SLOW_REPLY_TIMEOUT_MS: u64 = 45_000;

    fn no_reply(duration_ms: u64) -> Self {
        Self { sign: StallSign::NoReply, duration_ms, threshold_ms: Self::NO_REPLY_THRESHOLD_MS }
    }

    /// Whether a NameNode that serves its clients slowly would show the same symptom.
    pub fn may_be_overload(self) -> bool {
        self.sign == StallSign::NoReply && self.duration_ms < Self::SLOW_REPLY_TIMEOUT_MS
    }

    /// Whether the stall has lasted long enough to be reported.
    pub fn is_confirmed(self) -> bool {
        self.duration_ms >= self.threshold_ms
    }
}

/// A known reason why a NameNode does not respond.
#[derive(Clone, Debug, PartialEq, Eq, derive_more::Display)]
pub enum Condition {
    /// The process is suspended.
    #[display("{_0}")]
    Suspended(Suspension),
    /// The NameNode is executing `transitionToActive`, which blocks its other HA calls.
    #[display("becoming active ({seconds} s so far)")]
    BecomingActive {
        /// The duration of the transition so far.
        seconds: u64,
    },
}

/// The failover controller of a NameNode.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ControllerInfo {
    /// Whether the controller accepts connections.
    pub listens: Polled<()>,
    /// The controller's implementation, or the reason why its report is missing.
    pub implementation: Polled<Implementation>,
    /// The release of `zkfc-rs`.
    pub version: Option<Text>,
    /// Whether the controller suspends its NameNode in a network partition.
    pub self_fencing: Option<SelfFencing>,
    /// The controller's settings that have changed in its site files since it started.
    pub changed_keys: Vec<Text>,
    /// What the controller has found wrong on its own host.
    pub host_faults: HostFaults,
    /// Whether the controller's last health check of its NameNode has passed.
    pub finds_namenode_healthy: bool,
    /// What has started the controller, according to its last report.
    pub supervision: Option<Supervision>,
    /// What starts the controller's NameNode, according to the controller's last report.
    pub namenode_supervision: Option<Supervision>,
}

impl Default for ControllerInfo {
    fn default() -> Self {
        let listens = Err(PollError::not_polled());
        let implementation = Err(PollError::not_polled());
        Self {
            listens,
            implementation,
            version: None,
            self_fencing: None,
            changed_keys: Vec::new(),
            host_faults: HostFaults::default(),
            finds_namenode_healthy: false,
            supervision: None,
            namenode_supervision: None,
        }
    }
}

impl ControllerInfo {
    /// Whether the controller is Hadoop's ZKFC.
    pub fn is_hadoop(&self) -> bool {
        self.implementation == Ok(Implementation::Hadoop)
    }

    /// Names the program and its release, if the controller has responded.
    pub fn program(&self) -> Option<String> {
        self.listens.as_ref().ok()?;
        Some(match (self.implementation.as_ref().ok()?, &self.version) {
            (Implementation::Hadoop, _) => "Hadoop's ZKFC".to_owned(),
            (Implementation::Rust, Some(version)) => format!("zkfc-rs {version}"),
            (Implementation::Rust, None) => "zkfc-rs".to_owned(),
        })
    }

    /// Whether the controller was polled and does not respond.
    pub fn is_down(&self) -> bool {
        self.listens.as_ref().is_err_and(PollError::is_fault)
    }

    /// Returns the reason why self-fencing is off, if the controller gives one.
    pub fn self_fencing_error(&self) -> Option<&Text> {
        match &self.self_fencing {
            Some(SelfFencing::Off(why)) => why.as_ref(),
            _ => None,
        }
    }

    /// Returns whether self-fencing works, if the controller reports it.
    pub fn has_self_fencing(&self) -> Option<bool> {
        self.self_fencing.as_ref().map(|state| *state == SelfFencing::On)
    }
}

/// The state of a controller's self-fencing.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SelfFencing {
    /// The controller would suspend its NameNode.
    On,
    /// The controller would not suspend its NameNode. Contains the reason, if known.
    Off(Option<Text>),
}

impl SelfFencing {
    /// Builds the state from the `self_fencing` and `self_fencing_error` fields of a controller's
    /// report.
    pub(crate) fn from_report(works: Option<bool>, error: Option<Text>) -> Option<Self> {
        works.map(|works| if works { Self::On } else { Self::Off(error) })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_cause_of_safe_mode_is_read_from_hadoops_explanation() {
        let cause = |text| SafeMode::from_explanation(text).cause;
        assert_eq!(cause("Safe mode is ON. It was turned on manually. Use"), SafeModeCause::Manual);
        assert_eq!(cause("Safe mode is ON. Resources are low on NN."), SafeModeCause::LowDiskSpace);
        let blocks =
            SafeMode::from_explanation("The NameNode is in safemode. The reported\nblocks");
        assert_eq!(blocks.cause, SafeModeCause::MissingBlocks);
        assert_eq!(&*blocks.explanation, "The reported blocks");
        assert_eq!(cause("The NameNode is in safemode. "), SafeModeCause::Unknown);
    }
}
