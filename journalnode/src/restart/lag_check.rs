//! Compares this node with its peers for `/ready`. A node that the writer no longer calls cannot
//! tell from its own state that it has missed edits or a recovery.

use std::time::Duration;

use hadoop_conf::Configuration;
use hadoop_peers::configured::ConfiguredJournal;
use hadoop_peers::poller::{ClusterAccess, JournalPoller};
use hadoop_peers::restart::NameNodes;
use hadoop_peers::state::{Sources, SyncState};
use tokio::time::{Instant, timeout_at};

use crate::journal::Journal;

/// A node that receives edits at least this often is not compared. Hadoop's JournalNodes would have
/// to scan a long segment for the comparison.
const BUSY_GAP: Duration = Duration::from_millis(150);

const CALL_TIMEOUT: Duration = Duration::from_millis(300);

/// Kubernetes waits one second for a probe. A peer that hangs must not make this node unready.
const CHECK_TIMEOUT: Duration = Duration::from_millis(850);

pub(super) struct LagCheck(JournalPoller);

impl LagCheck {
    pub(super) fn new(
        conf: &Configuration,
        journal: &ConfiguredJournal,
        access: &ClusterAccess,
    ) -> Self {
        Self(journal.poller(conf, access, CALL_TIMEOUT))
    }

    /// Returns the reason why the node with this instance number is not in sync, if one is found.
    pub(super) async fn check(
        &self,
        journal: &Journal,
        namenodes: &NameNodes,
        instance: u32,
    ) -> Option<String> {
        let (deadline, status) = (Instant::now() + CHECK_TIMEOUT, journal.status());
        if !status.is_formatted()
            || !status.standing.is_ready()
            || journal.receives_edits_within(BUSY_GAP).await
        {
            return None;
        }
        let polled = timeout_at(deadline, self.0.poll(&Sources::default())).await.ok()?;
        let reason = |has_writer| {
            let mut nodes = polled.clone().compare(has_writer).nodes.into_iter();
            let own =
                nodes.find(|node| node.restart.is_some_and(|it| it.instance == Some(instance)))?;
            let reason =
                own.reason.as_ref().filter(|_| own.is_available() && !own.is(SyncState::InSync))?;
            Some(format!("journal {} is not in sync: {reason}", journal.id()))
        };
        match (reason(false), reason(true)?) {
            (None, reason) => {
                timeout_at(deadline, namenodes.writer()).await.ok()?.is_running().then_some(reason)
            }
            (certain, _) => certain,
        }
    }
}
