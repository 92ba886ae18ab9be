//! The parts of the quorum client that the simulation's model of a NameNode needs.

use std::sync::Arc;

use bytes::Bytes;
use hadoop_ipc::client::Target;
use journalnode_client::quorum::{NamespaceInfo, NodeClient, NodeManifest, QuorumOptions};
use journalnode_log::types::{JournalId, TxId};
use tokio::sync::watch;

use super::engine::{QuorumError, WriterStatus};
use super::writer::QuorumWriter;

/// One connection to each JournalNode. As in a NameNode, reads and writes share the connections.
#[derive(Clone)]
pub struct SharedConnections {
    journal: JournalId,
    clients: Vec<Arc<NodeClient>>,
    options: QuorumOptions,
}

impl SharedConnections {
    /// Creates the clients without connecting.
    pub fn new(
        journal: JournalId,
        nodes: &[Target],
        namespace: &NamespaceInfo,
        options: QuorumOptions,
    ) -> Self {
        Self { clients: NodeClient::all(nodes, &journal, namespace, &options), journal, options }
    }

    /// Like [`QuorumWriter::open`], on these connections.
    pub async fn open_writer(&self) -> Result<QuorumWriter, QuorumError> {
        QuorumWriter::open_with_clients(&self.journal, &self.clients, &self.options).await
    }

    /// Calls `getEditLogManifest` on one node; `None` if the call fails.
    pub async fn manifest(
        self,
        node: usize,
        since: TxId,
        in_progress_ok: bool,
    ) -> Option<NodeManifest> {
        self.clients[node].manifest(since, in_progress_ok).await.ok()
    }

    /// Calls `getJournaledEdits` on one node; `None` if the call fails.
    pub async fn journaled_edits(&self, node: usize, since: TxId) -> Option<Bytes> {
        let response = self.clients[node].journaled_edits(since).await.ok()?;
        Some(response.edit_log.unwrap_or_default())
    }
}

/// Gives access to a writer's state while an operation is running.
#[derive(Clone)]
pub struct WriterHandle(watch::Receiver<WriterStatus>);

impl WriterHandle {
    /// Creates a handle.
    pub fn of(writer: &QuorumWriter) -> Self {
        Self(writer.status.clone())
    }

    /// Returns the current state of the writer and of each node.
    pub fn status(&self) -> WriterStatus {
        self.0.borrow().clone()
    }
}
