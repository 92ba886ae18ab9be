use std::time::Duration;

use crate::types::{ActiveNode, NameNodeId};

/// The engine's configuration.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Settings {
    /// This node's NameNode, as written into the lock and the breadcrumb.
    pub own: ActiveNode,
    /// All other NameNodes of the nameservice, including observers, in the order of
    /// `dfs.ha.namenodes.<nameservice>`.
    pub peers: Vec<NameNodeId>,
    /// The number of retries after a lost connection
    /// (`ha.failover-controller.active-standby-elector.zk.op.retries`).
    pub lock_retries: u32,
    /// The timeout of the graceful fencing step
    /// (`ha.failover-controller.graceful-fence.rpc-timeout.ms`).
    pub graceful_fence_timeout: Duration,
    /// The timeout of `transitionToActive` (`ha.failover-controller.new-active.rpc-timeout.ms`).
    pub new_active_timeout: Duration,
    /// The time after which a stopping controller exits even if the failover is not complete.
    pub stop_timeout: Duration,
    /// The time for which an old active NameNode may report that it is still starting before the
    /// fencing methods are run.
    pub start_patience: Duration,
    /// The number of failed fencing attempts after which a failover counts as stuck.
    pub stuck_after: u32,
    /// The window in which activations are counted, for the alert on flapping. The count restarts
    /// when another node takes the lock. It includes neither graceful failovers nor the
    /// reactivation of a NameNode that has stayed active and healthy.
    pub flapping_window: Duration,
    /// The policy for evidence that replaces fencing; off by default.
    pub evidence: Option<EvidencePolicy>,
}

/// The conditions under which evidence replaces fencing.
///
/// Evidence counts only if every configured method has failed and this node holds the lock. The
/// order is fixed. First, the host of the old active NameNode must not respond on any port for
/// `silent_for`. Then a majority of JournalNodes promises an epoch that is higher than all earlier
/// epochs. This order ensures that an active NameNode that responds never loses access to its
/// journal. If a partitioned NameNode writes edits between the two steps, a majority has
/// acknowledged them, and the next active NameNode recovers them. After the promise, the old
/// NameNode cannot write.
///
/// The risk is that a host that this controller cannot reach may still be reachable from elsewhere.
/// An old active NameNode that is still running keeps serving *reads* from memory until it next
/// tries to write and aborts. Its clients may see stale reads. No acknowledged write is lost.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct EvidencePolicy {
    /// How long the host must have been unresponsive.
    pub silent_for: Duration,
}

impl Settings {
    /// The default of [`Self::start_patience`], which no configuration key changes.
    pub(crate) const START_TIMEOUT: Duration = Duration::from_secs(60);

    /// Returns the defaults of Hadoop's ZKFC, and this project's defaults for settings that Hadoop
    /// does not have.
    pub fn new(own: ActiveNode, peers: Vec<NameNodeId>) -> Self {
        Self {
            own,
            peers,
            lock_retries: 3,
            graceful_fence_timeout: Duration::from_secs(5),
            new_active_timeout: Duration::from_secs(60),
            stop_timeout: Duration::from_secs(4),
            start_patience: Self::START_TIMEOUT,
            stuck_after: 3,
            flapping_window: Duration::from_secs(600),
            evidence: None,
        }
    }

    /// Returns the period for which other controllers are asked to cede. They rejoin after this
    /// period even if the request to rejoin never reaches them, so the period is capped even if
    /// graceful fencing has no timeout.
    pub(crate) fn cede_period(&self) -> Duration {
        self.graceful_fence_timeout.min(Duration::from_secs(60)) * 2
    }
}
