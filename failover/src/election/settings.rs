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
        }
    }

    /// Returns the period for which other controllers are asked to cede. They rejoin after this
    /// period even if the request to rejoin never reaches them, so the period is capped even if
    /// graceful fencing has no timeout.
    pub(crate) fn cede_period(&self) -> Duration {
        self.graceful_fence_timeout.min(Duration::from_secs(60)) * 2
    }
}
