//! Polls the JournalNodes of one journal for the decisions about restarts.

use std::time::Duration;

use hadoop_cluster::internal::{ClusterAccess, JournalPoller, PolledJournal, Reader};
use hadoop_common::conf::{Configuration, HostPort};
use hadoop_common::internal::cluster::Sources;
use tokio::time::{Instant, sleep};

use super::configured::{ConfiguredJournal, writer_max_idle};
use super::quorum::{Member, QuorumState};

const FIRST_WATCH_INTERVAL: Duration = Duration::from_millis(25);
const MAX_WATCH_INTERVAL: Duration = Duration::from_millis(250);

/// The clients for the JournalNodes of one journal.
pub(crate) struct QuorumProbe {
    pub(crate) journal: ConfiguredJournal,
    poller: JournalPoller,
    pub(super) writer_max_idle: Duration,
}

impl QuorumProbe {
    /// Creates the probe without calling any server.
    pub(crate) fn new(
        conf: &Configuration,
        journal: ConfiguredJournal,
        access: &ClusterAccess,
    ) -> Self {
        Self {
            poller: journal.poller(conf, access, Reader::Restart.timeout()),
            journal,
            writer_max_idle: writer_max_idle(conf),
        }
    }

    /// Returns the addresses of all nodes. A group name that does not resolve is returned
    /// unchanged.
    pub(crate) async fn addresses(&self) -> Vec<HostPort> {
        self.poller.addresses().await
    }

    /// Polls all JournalNodes of the journal, including this node if it is a member.
    pub(super) async fn poll(&self) -> QuorumState {
        let members = members(self.poller.poll(&Sources::default()).await);
        QuorumState { size: members.len(), members }
    }

    /// Polls only the nodes that were in sync in `earlier`, so that unreachable nodes do not delay
    /// the result. The other nodes keep their state.
    pub(super) async fn confirm(&self, earlier: &QuorumState) -> QuorumState {
        let (in_sync, others): (Vec<_>, Vec<_>) =
            earlier.members.iter().cloned().partition(Member::is_in_sync);
        let addresses: Vec<_> = in_sync.into_iter().map(|member| member.address).collect();
        let members = [members(self.poller.poll_only(&addresses).await), others].concat();
        QuorumState { size: earlier.size, members }
    }

    /// Repeats [`confirm`](Self::confirm) until `is_done` holds or `limit` has passed.
    pub(super) async fn watch(
        &self,
        earlier: &QuorumState,
        limit: Duration,
        is_done: impl Fn(&QuorumState) -> bool,
    ) -> QuorumState {
        let (deadline, mut interval, mut quorum) =
            (Instant::now() + limit, FIRST_WATCH_INTERVAL, earlier.clone());
        while Instant::now() < deadline {
            sleep(interval).await;
            (quorum, interval) =
                (self.confirm(earlier).await, (interval * 2).min(MAX_WATCH_INTERVAL));
            if is_done(&quorum) {
                break;
            }
        }
        quorum
    }

    /// Waits until the log grows, or until the writer has been silent for `gap`.
    pub(super) async fn await_write(&self, earlier: &QuorumState, gap: Duration) -> QuorumState {
        let limit = gap.saturating_sub(earlier.writer_silence());
        self.watch(earlier, limit, |quorum| quorum.has_grown_since(earlier)).await
    }

    /// Returns the state that a node reports, without comparing it with the other nodes.
    pub(super) async fn poll_one(&self, address: &HostPort) -> Option<Member> {
        members(self.poller.poll_only(&[address.to_string()]).await).pop()
    }
}

/// Compares the nodes on the assumption that a NameNode is active.
fn members(polled: PolledJournal) -> Vec<Member> {
    polled.compare(true).nodes.iter().map(Member::from).collect()
}
