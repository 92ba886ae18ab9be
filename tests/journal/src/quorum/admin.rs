//! Formats a journal on all of its nodes.

use std::sync::Arc;

use hadoop_ipc::client::Target;
use journalnode_client::quorum::NodeClient;
use journalnode_log::types::JournalId;

use super::calls::call_nodes;
use super::engine::{Operation, QuorumError, Tally};
use super::{NamespaceInfo, QuorumOptions};

/// An administrative client for a journal. Its operations fail unless every node succeeds.
pub struct QuorumAdmin {
    nodes: Vec<Arc<NodeClient>>,
    options: QuorumOptions,
}

impl QuorumAdmin {
    /// Creates an administrative client. Nothing is sent until the first call.
    pub fn new(
        journal: &JournalId,
        nodes: &[Target],
        namespace: &NamespaceInfo,
        options: QuorumOptions,
    ) -> Self {
        Self { nodes: NodeClient::all(nodes, journal, namespace, &options), options }
    }

    /// Formats the journal on every node. A node that holds data refuses, unless `force` is set, in
    /// which case its data is deleted.
    pub async fn format_all(&self, force: bool) -> Result<(), QuorumError> {
        let call = async |node: Arc<NodeClient>| node.format(force).await;
        let limit = self.options.timeouts.administration;
        let tally = Tally::all_of(self.nodes.len());
        call_nodes(&self.nodes, Operation::Format, tally, limit, call).await.map(drop)
    }

    /// Returns whether the journal is formatted on each node, in the configured node order.
    pub async fn formatted(&self) -> Result<Vec<bool>, QuorumError> {
        let call = async |node: Arc<NodeClient>| node.is_formatted().await;
        let limit = self.options.timeouts.administration;
        let tally = Tally::all_of(self.nodes.len());
        let tally = call_nodes(&self.nodes, Operation::IsFormatted, tally, limit, call).await?;
        Ok(tally.successes().map(|(_, formatted)| *formatted).collect())
    }

    /// Whether the journal is formatted on every node.
    pub async fn is_formatted_all(&self) -> Result<bool, QuorumError> {
        Ok(self.formatted().await?.into_iter().all(|formatted| formatted))
    }
}
