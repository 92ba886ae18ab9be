//! Polls the JournalNodes of one journal for the decisions about restarts.

use std::time::Duration;

use crate::configured::{ConfiguredJournal, writer_aborts_handshakes, writer_max_idle};
use crate::poller::{ClusterAccess, JournalPoller, PolledJournal, Reader};
use crate::reason;
use crate::state::Sources;
use hadoop_conf::{Configuration, HostPort};

use super::quorum::{Member, QuorumState};

/// The clients for the JournalNodes of one journal.
pub struct QuorumProbe {
    /// The journal.
    pub journal: ConfiguredJournal,
    poller: JournalPoller,
    /// The time after which the writer has closed an unused connection.
    pub writer_max_idle: Duration,
    pub(super) writer_aborts_handshakes: bool,
}

impl QuorumProbe {
    /// Creates the probe without calling any server.
    pub fn new(conf: &Configuration, journal: ConfiguredJournal, access: &ClusterAccess) -> Self {
        Self {
            poller: journal.poller(conf, access, Reader::Restart.timeout()),
            journal,
            writer_max_idle: writer_max_idle(conf),
            writer_aborts_handshakes: writer_aborts_handshakes(conf),
        }
    }

    /// Returns the addresses of all nodes. A group name that does not resolve is returned
    /// unchanged.
    pub async fn addresses(&self) -> Vec<HostPort> {
        self.poller.addresses().await
    }

    /// Polls all JournalNodes of the journal, including this node if it is a member.
    pub async fn poll(&self) -> QuorumState {
        let members = members(self.poller.poll(&Sources::default()).await);
        QuorumState { size: members.len(), members }
    }

    /// Polls only the nodes of `earlier` that match, so that unreachable nodes do not delay the
    /// result. The other nodes keep their state.
    pub async fn confirm(
        &self,
        earlier: &QuorumState,
        matches: fn(&Member) -> bool,
    ) -> QuorumState {
        let (polled, others): (Vec<_>, Vec<_>) = earlier.members.iter().cloned().partition(matches);
        let addresses: Vec<_> = polled.into_iter().map(|member| member.address).collect();
        let members = [members(self.poller.poll_only(&addresses).await), others].concat();
        QuorumState { size: earlier.size, members }
    }

    /// Calls a method that only `journalnode` has, and returns whether the node knows the method.
    pub async fn call(&self, node: &Member, method: &str) -> Result<bool, String> {
        // Hadoop's JournalNode would log the call as an error.
        if node.instance.is_none() {
            return Ok(false);
        }
        self.poller.call_extension(&node.address, method).await.map_err(|error| reason(&error))
    }

    /// Returns the state that a node reports, without comparing it with the other nodes.
    pub async fn poll_one(&self, address: &HostPort) -> Option<Member> {
        members(self.poller.poll_only(&[address.to_string()]).await).pop()
    }
}

/// Compares the nodes on the assumption that a NameNode is active.
fn members(polled: PolledJournal) -> Vec<Member> {
    polled.compare(true).nodes.iter().map(Member::from).collect()
}
