//! Reads what a NameNode knows about the replicas that are still to be deleted.

use std::collections::BTreeMap;
use std::time::Duration;

use serde_json::Value;

use super::{LIVE_NODES, NameNodePages, STATE_SINCE};

const QUEUED_DELETIONS: &str = "FSNamesystemState::PendingDeletionBlocks";
const DEAD_NODES: &str = "NameNodeInfo::DeadNodes";

/// The state of a NameNode's queue of deletions.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum DeletionQueue {
    /// The NameNode has yet to tell the DataNodes to delete this many replicas.
    Pending(u64),
    /// The queue is empty, which does not prove that the replicas are gone.
    Empty {
        /// The time of the last HA transition. A NameNode becomes active with an empty queue.
        since_ms: u64,
        /// The age of each DataNode's last heartbeat. Deletions leave the queue even if their
        /// DataNode is down.
        heartbeat_ages: Vec<Duration>,
    },
}

impl NameNodePages {
    /// Returns `None` if the web server does not report the whole state.
    pub async fn deletion_queue(&self) -> Option<DeletionQueue> {
        let queued = self.number(QUEUED_DELETIONS).await?;
        if queued > 0 {
            return Some(DeletionQueue::Pending(queued));
        }
        // The time is read after the queue, so it includes any transition that has emptied the queue.
        let (since_ms, live, dead) = tokio::join!(
            self.number(STATE_SINCE),
            self.heartbeat_ages(LIVE_NODES),
            self.heartbeat_ages(DEAD_NODES),
        );
        let since_ms = since_ms.filter(|at_ms| *at_ms > 0)?;
        Some(DeletionQueue::Empty { since_ms, heartbeat_ages: [live?, dead?].concat() })
    }

    async fn heartbeat_ages(&self, list: &str) -> Option<Vec<Duration>> {
        let nodes: BTreeMap<String, Value> =
            serde_json::from_str(&self.text(list).await.ok()??).ok()?;
        let ages = nodes.values().filter_map(|node| node["lastContact"].as_u64());
        Some(ages.map(Duration::from_secs).collect())
    }
}
