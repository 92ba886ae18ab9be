//! What the engine learns about the other servers before a failover.

use crate::types::NameNodeId;
use hadoop_conf::majority;

/// The result of a query to another server.
///
/// A timeout, a refused connection and a busy server reveal nothing. The type has no conversion to
/// a default value, so every decision has to state what it does without an answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Observed<T> {
    /// The server has responded.
    Known(T),
    /// The server has not responded.
    Unknown,
}

/// The decision for which the engine needs a [`Survey`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum SurveyPurpose {
    /// Whether to request the lock. The other NameNodes matter only if the local NameNode is not
    /// ready.
    Takeover,
    /// Whether to transition the active local NameNode to standby in a planned failover.
    StepDown,
    /// Whether to start a failover because this controller is stopping.
    Stop,
}

/// The current state of the other servers that a failover depends on.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Survey {
    /// An error if no majority of JournalNodes is available. Before a stop, only a host name that
    /// does not resolve is an error, and `journal_nodes` has the responses.
    pub journal_quorum: Result<(), String>,
    /// The JournalNodes that can write. They are counted only before a stop.
    pub journal_nodes: Option<JournalNodeCount>,
    /// Whether automatic failover is paused, according to ZooKeeper. The engine's own pause state
    /// is outdated if the controller has had no session.
    pub is_paused: Observed<bool>,
    /// Whether the local NameNode is ready to become active. It is not ready in safe mode.
    pub is_ready: Observed<bool>,
    /// The other NameNodes that are standby, and whose controller accepts connections or has no
    /// known address. Before a takeover, they are queried only if the local NameNode is not ready.
    pub standbys: Vec<Standby>,
}

#[cfg(test)]
impl Survey {
    /// Returns the result for a cluster in which every server responds and `standby` is ready.
    pub(super) fn healthy(standby: NameNodeId) -> Self {
        let standbys = vec![Standby { id: standby, is_ready: true }];
        Self {
            journal_quorum: Ok(()),
            journal_nodes: None,
            is_paused: Observed::Known(false),
            is_ready: Observed::Known(true),
            standbys,
        }
    }
}

/// The number of JournalNodes that can write the journal and are not shutting down. A node that
/// cannot report this, such as Hadoop's JournalNode, counts if it responds and has the journal.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct JournalNodeCount {
    /// The number of nodes of the journal.
    pub configured: usize,
    /// The usable nodes on the controller's host.
    pub on_this_host: usize,
    /// The other usable nodes.
    pub on_other_hosts: usize,
}

impl JournalNodeCount {
    /// Whether a stopping controller may start a failover.
    ///
    /// The whole host may be shutting down. If its JournalNode then took the quorum away, the new
    /// active NameNode would abort. If no JournalNode is missing, the failover takes place even
    /// if the quorum depends on this host, because such a cluster never survives a reboot.
    pub(crate) fn allows_failover_at_stop(self) -> bool {
        self.on_other_hosts >= majority(self.configured)
            || self.on_this_host + self.on_other_hosts == self.configured
    }
}

/// Another NameNode that could become active.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Standby {
    /// The NameNode.
    pub id: NameNodeId,
    /// Whether the NameNode is ready to become active.
    pub is_ready: bool,
}
