//! Public APIs from earlier releases that return the overview types. The daemons use the poller and
//! the cluster model instead.

use std::time::Duration;

use hadoop_common::journal_nodes::SharedJournal;
use hadoop_common::overview::{Hours, Journal, NameNode, Sources};
use hadoop_ipc::client::Identity;

use crate::journal_client::Caller;
use crate::namenode::NameNodeFigures;
use crate::poll::{ClusterAccess, JournalPoller, Reader};
use crate::web::Credentials;

/// The clients for the JournalNodes of a journal. The clients reuse their connections, and cache
/// each node's last report in case the node stops responding.
pub struct JournalReader(JournalPoller);

impl JournalReader {
    /// Creates the clients without sending anything. `timeout` applies to each call.
    pub fn new(
        journal: SharedJournal,
        nameservice: &str,
        caller: (Caller, Identity),
        credentials: &Credentials,
        timeout: Duration,
    ) -> Self {
        let (to_namenodes, credentials) = (caller.1.clone(), credentials.clone());
        let access = ClusterAccess { to_journalnodes: caller, to_namenodes, credentials };
        Self(JournalPoller::with_timeout(
            journal,
            Some(nameservice),
            &access,
            Reader::Page,
            timeout,
        ))
    }

    /// Polls all JournalNodes and compares their states.
    pub async fn read(&self, sources: &Sources) -> (Journal, Option<Hours>) {
        let journal = self.0.poll(sources).await.compare(false);
        (Journal::from(&journal), journal.hours)
    }
}

impl NameNodeFigures {
    /// Returns the metrics, and records an unresponsive web server unless the NameNode itself is
    /// down.
    pub fn noted(read: Result<Self, String>, id: &str, is_alive: bool, sources: &Sources) -> Self {
        let read = if is_alive { read } else { Ok(Self::default()) };
        sources.note(format!("web server of NameNode {id}"), &read);
        read.unwrap_or_default()
    }

    /// Converts the metrics for the overview: checkpoint data for the active NameNode, and the lag
    /// for the other NameNodes.
    pub fn shown(&self, is_active: bool, of_active: Option<&Self>) -> NameNode {
        let Self { since_ms, last_txid, checkpoint_txid, checkpoint_ms } = *self;
        let distance = |from: Option<u64>, to: Option<u64>| Some(to?.saturating_sub(from?));
        let newest = of_active.and_then(|active| active.last_txid);
        NameNode {
            since_ms,
            last_txid,
            lag_txns: distance(last_txid, newest).filter(|_| !is_active),
            checkpoint_ms: checkpoint_ms.filter(|_| is_active),
            txns_since_checkpoint: distance(checkpoint_txid, last_txid).filter(|_| is_active),
            ..NameNode::default()
        }
    }
}
