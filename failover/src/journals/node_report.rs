//! What a JournalNode reports about its ability to serve a new writer.

use std::collections::BTreeMap;
use std::time::Duration;

use hadoop_ipc::client::Target;
use hadoop_peers::state::{JournalReport, ShutdownPhase, SyncState};
use parking_lot::Mutex;
use tokio::time::Instant;

use super::node_status::NodeStatus;

/// How long a node is assumed to remain Hadoop's JournalNode.
const HADOOP_NODE_TTL: Duration = Duration::from_secs(60);

/// The part of a JournalNode's report that a failover depends on.
#[derive(Debug, Default)]
pub(super) struct NodeReport {
    /// The reason why a new active NameNode could not rely on the node.
    pub(super) obstacle: Option<String>,
    /// Whether the node has the journal; `None` if the report could not be parsed.
    pub(super) has_journal: Option<bool>,
    pub(super) is_from_hadoop: bool,
}

impl NodeReport {
    /// Returns the status of the node that has sent this report. A node with a hung disk still
    /// reports no obstacle, so it also needs a test write.
    pub(super) fn status(&self, node: &Target) -> NodeStatus {
        match &self.obstacle {
            Some(why) => NodeStatus::Missing(format!("{node}: {why}")),
            None if self.has_journal == Some(false) => {
                NodeStatus::LacksJournal(format!("{node}: the node does not have the journal"))
            }
            None if self.is_from_hadoop => NodeStatus::Writable,
            None => NodeStatus::Untested,
        }
    }
}

impl From<JournalReport> for NodeReport {
    /// A report that could not be parsed is empty, so it shows no obstacle.
    fn from(report: JournalReport) -> Self {
        let node = report.node;
        let phase = report.restart.unwrap_or_default().shutdown;
        let obstacle = if phase != ShutdownPhase::Serving {
            // The node only delays its exit for the old writer, and for at most 20 s.
            Some("the node is shutting down".to_owned())
        } else if node.state == Some(Ok(SyncState::OutOfService)) {
            Some("the node is out of service".to_owned())
        } else {
            node.full_disk()
        };
        let has_journal = node.state.and_then(Result::ok).map(|it| it != SyncState::NotFormatted);
        Self { obstacle, has_journal, is_from_hadoop: false }
    }
}

/// The nodes that have recently turned out to be Hadoop's JournalNodes. Such a node logs every
/// request for a report as an error, and a blocked takeover checks the nodes every second.
#[derive(Default)]
pub(crate) struct HadoopNodes(Mutex<BTreeMap<String, Instant>>);

impl HadoopNodes {
    pub(super) fn contains(&self, node: &Target) -> bool {
        self.0.lock().get(&node.to_string()).is_some_and(|at| at.elapsed() < HADOOP_NODE_TTL)
    }

    pub(super) fn insert(&self, node: &Target) {
        let mut nodes = self.0.lock();
        nodes.retain(|_, at| at.elapsed() < HADOOP_NODE_TTL);
        nodes.insert(node.to_string(), Instant::now());
    }
}
