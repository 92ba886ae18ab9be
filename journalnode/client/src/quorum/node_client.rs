mod write_calls;

use std::sync::Arc;

use hadoop_ipc::client::{ClientError, Target};
use hadoop_peers::journal_client::JournalNodeClient;
use hadoop_proto::qjournal::GetJournaledEditsResponseProto;
use hadoop_proto::{Message, Required};
use journalnode_log::engine::ManifestEntry;
use journalnode_log::types::{JournalId, StorageInfo, TxId};
use journalnode_log::wire;
use tokio::time::sleep;

use super::QuorumOptions;
use super::engine::NodeFailure;

/// A client for the journal on one node of the quorum.
pub struct NodeClient {
    name: String,
    client: JournalNodeClient,
    journal: JournalId,
    namespace: NamespaceInfo,
    options: QuorumOptions,
}

/// The part of the log that one of the responding nodes holds.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeManifest {
    /// `host:port`.
    pub node: String,
    /// The address at which the node serves segments: `http://host:port`.
    pub http: String,
    /// The node's segments, oldest first. An in-progress segment comes last.
    pub segments: Vec<ManifestEntry>,
    /// The last transaction that the node reports as committed.
    pub committed: Option<TxId>,
}

/// The namespace that a client reports to the nodes (`NamespaceInfo`). The nodes store and compare
/// only `storage`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NamespaceInfo {
    /// Must match the journal's storage information. New segments are written with its layout
    /// version.
    pub storage: StorageInfo,
    /// The block pool ID, such as `BP-1907-127.0.0.1-1763900000000`; empty if it is unknown.
    pub block_pool_id: String,
    /// The Hadoop version, such as `3.4.3`.
    pub software_version: String,
}

impl NamespaceInfo {
    /// Creates the namespace information from a JournalNode's `VERSION` data alone.
    pub fn of_storage(storage: StorageInfo) -> Self {
        let software_version = env!("CARGO_PKG_VERSION").to_owned();
        Self { storage, block_pool_id: String::new(), software_version }
    }
}

impl NodeClient {
    /// Creates one client per node, in order.
    pub fn all(
        nodes: &[Target],
        journal: &JournalId,
        namespace: &NamespaceInfo,
        options: &QuorumOptions,
    ) -> Vec<Arc<Self>> {
        let one = |target: &Target| {
            Arc::new(Self {
                name: target.to_string(),
                client: JournalNodeClient::with_options(
                    target.clone(),
                    journal.as_str(),
                    options.name_service_id.clone(),
                    options.client_options(),
                ),
                journal: journal.clone(),
                namespace: namespace.clone(),
                options: options.clone(),
            })
        };
        nodes.iter().map(one).collect()
    }

    /// Returns the node's `host:port`.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Calls `getEditLogManifest`.
    pub async fn manifest(
        &self,
        since: TxId,
        in_progress_ok: bool,
    ) -> Result<NodeManifest, NodeFailure> {
        let answer = self.retry(|| self.client.manifest(since.0 as u64, in_progress_ok)).await?;
        Ok(NodeManifest {
            node: self.name.clone(),
            http: self.http_base(answer.from_url.as_deref(), answer.http_port),
            segments: answer.manifest.logs.iter().map(wire::manifest_entry).collect(),
            committed: answer.manifest.committed_txn_id.and_then(TxId::from_wire),
        })
    }

    /// Calls `getJournaledEdits`.
    pub async fn journaled_edits(
        &self,
        since: TxId,
    ) -> Result<GetJournaledEditsResponseProto, NodeFailure> {
        let max_txns = self.options.max_txns_per_read;
        self.retry(|| self.client.journaled_edits(since.0 as u64, max_txns)).await
    }

    fn http_base(&self, from_url: Option<&str>, http_port: u32) -> String {
        self.client.web_address(from_url, http_port)
    }

    fn name_service_id(&self) -> Option<String> {
        self.options.name_service_id.clone()
    }

    /// Sends an RPC to the node and returns the response.
    async fn call<R: Required>(
        &self,
        method: &str,
        request: &impl Message,
    ) -> Result<R, NodeFailure> {
        self.retry(|| self.client.call(method, request)).await
    }

    /// Makes a call. Only failures to connect are retried, because in that case the node cannot have
    /// received the request.
    async fn retry<R, F: Future<Output = Result<R, ClientError>>>(
        &self,
        call: impl Fn() -> F,
    ) -> Result<R, NodeFailure> {
        let mut retries = self.options.connect_retries;
        loop {
            match call().await {
                Err(ClientError::Connect { .. }) if retries > 0 => {
                    retries -= 1;
                    sleep(self.options.connect_retry_interval).await;
                }
                answer => return answer.map_err(failure),
            }
        }
    }
}

fn failure(error: ClientError) -> NodeFailure {
    match error {
        ClientError::Remote(error) => NodeFailure::Refused {
            class: error.exception.class.into_owned(),
            message: error.exception.message,
        },
        other => NodeFailure::Unanswered { reason: other.to_string() },
    }
}
