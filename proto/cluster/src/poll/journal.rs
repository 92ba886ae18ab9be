//! Polls the JournalNodes of one journal.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use futures_util::future::join_all;
use hadoop_common::internal::cluster::{ExpectedTxids, JournalInfo, JournalNodeInfo, Sources};
use hadoop_common::journal_nodes::SharedJournal;
use hadoop_common::tools::time::now_ms;
use hadoop_ipc::client::{Identity, Target};
use tokio::time::sleep;

use super::journal_node::{Detail, JournalNodePoller};
use super::{ClusterAccess, Reader, locked};
use crate::journal::{Caller, JournalNodeClient};
use crate::web::HttpClient;

/// The delay before a node is polled again. A node that is in sync receives a committed transaction
/// or a new segment within this time.
const RECHECK_DELAY: Duration = Duration::from_millis(400);

/// The clients for the JournalNodes of a journal.
pub struct JournalPoller {
    journal: SharedJournal,
    nameservice: Option<String>,
    caller: (Caller, Identity),
    http: Arc<HttpClient>,
    reader: Reader,
    timeout: Duration,
    nodes: Mutex<Arc<Vec<JournalNodePoller>>>,
}

/// The responses of the JournalNodes, before they are compared.
#[derive(Debug, Default)]
pub struct PolledJournal {
    nodes: Vec<JournalNodeInfo>,
    committed_txid: Option<u64>,
}

impl PolledJournal {
    /// Whether the result of [`Self::compare`] may depend on the NameNodes' roles.
    pub fn has_node_without_segment(&self) -> bool {
        self.nodes.iter().any(|node| node.accepts_edits == Some(false))
    }

    /// Compares the nodes with each other.
    pub fn compare(self, has_active_namenode: bool) -> JournalInfo {
        JournalInfo::compare(self.nodes, self.committed_txid, has_active_namenode, now_ms())
    }
}

impl JournalPoller {
    /// Creates the clients without calling any server.
    pub fn new(
        journal: SharedJournal,
        nameservice: Option<&str>,
        access: &ClusterAccess,
        reader: Reader,
    ) -> Self {
        Self::with_timeout(journal, nameservice, access, reader, reader.timeout())
    }

    pub(crate) fn with_timeout(
        journal: SharedJournal,
        nameservice: Option<&str>,
        access: &ClusterAccess,
        reader: Reader,
        timeout: Duration,
    ) -> Self {
        let page_timeout = if reader == Reader::Page { timeout / 2 } else { timeout };
        Self {
            journal,
            nameservice: nameservice.map(str::to_owned),
            caller: access.to_journalnodes.clone(),
            http: Arc::new(HttpClient::new(page_timeout, &access.credentials)),
            reader,
            timeout,
            nodes: Mutex::default(),
        }
    }

    /// Polls all JournalNodes. Their responses can straddle a write or an edit log roll, so a node
    /// that appears to lag or has no open segment is polled again.
    pub async fn poll(&self, sources: &Sources) -> PolledJournal {
        self.poll_for(self.reader, sources).await
    }

    /// Polls all JournalNodes at the level of detail that `reader` requires.
    pub(super) async fn poll_for(&self, reader: Reader, sources: &Sources) -> PolledJournal {
        let (first, second) = match reader {
            Reader::Page => (Detail::Summary, Detail::CurrentTxid),
            Reader::Tool => (Detail::Everything, Detail::Everything),
        };
        let pollers = self.pollers().await;
        let mut nodes = join_all(pollers.iter().map(|poller| poller.poll(first, sources))).await;
        let expected = ExpectedTxids::of(&nodes);
        let is_doubtful = |node: &JournalNodeInfo| {
            let lags = node.last_txid.is_some() && node.last_txid < expected.highest();
            node.is_available() && (lags || node.accepts_edits == Some(false))
        };
        if nodes.iter().any(is_doubtful) {
            sleep(RECHECK_DELAY).await;
            let doubtful = pollers.iter().zip(&mut nodes).filter(|(_, node)| is_doubtful(node));
            join_all(
                doubtful.map(async |(poller, node)| *node = poller.poll(second, sources).await),
            )
            .await;
        }
        PolledJournal { committed_txid: expected.committed(&nodes).filter(|txid| *txid > 0), nodes }
    }

    /// Returns the clients for the JournalNodes. The clients are recreated only if a DNS name that
    /// represents all nodes resolves to a different set of nodes.
    async fn pollers(&self) -> Arc<Vec<JournalNodePoller>> {
        let resolved = self.journal.resolve_apart().await;
        // A name that does not resolve is shown as an unresponsive node.
        let addresses = resolved.unwrap_or_else(|_| self.journal.written.clone()).journal_nodes;
        let mut known = locked(&self.nodes);
        if !known.iter().map(|node| &node.address).eq(&addresses) {
            let pollers = addresses.into_iter().map(|address| {
                let client = JournalNodeClient::new(
                    Target::new(address.host.clone(), address.port),
                    &self.journal.written.journal_id,
                    self.nameservice.clone(),
                    self.caller.clone(),
                    self.timeout,
                );
                JournalNodePoller::new(address, client, Arc::clone(&self.http), self.timeout)
            });
            *known = Arc::new(pollers.collect());
        }
        Arc::clone(&known)
    }
}
