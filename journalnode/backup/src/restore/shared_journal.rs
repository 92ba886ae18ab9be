//! Replaces the journal on all JournalNodes with the edits of a restored directory.

use std::path::Path;
use std::time::Duration;

use anyhow::{Context, Result, anyhow, ensure};
use futures_util::future::{join_all, try_join_all};
use hadoop_conf::Configuration;
use hadoop_ipc::client::{ClientError, Target};
use hadoop_peers::journal_client::JournalNodeClient;
use hadoop_peers::reason;
use itertools::Itertools;
use journalnode_client::quorum::{NamespaceInfo, QuorumOptions};
use journalnode_log::types::JournalId;
use serde::{Deserialize, Serialize};

use super::upload::{LocalSegment, Upload, local_segments};
use crate::archive::{Cluster, Generation, Namespace};

const CALL_TIMEOUT: Duration = Duration::from_secs(60);

/// The journal of a nameservice.
pub(crate) struct SharedJournal {
    id: JournalId,
    nodes: Vec<JournalNodeClient>,
    options: QuorumOptions,
}

/// The values that change whenever a writer uses a JournalNode.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct NodeState {
    pub(crate) epoch: u64,
    /// The first and the last transaction of the newest segment.
    segment: Option<(u64, u64)>,
}

/// The progress of the upload in [`SharedJournal::replace`].
#[derive(Clone, Copy, Debug)]
pub(crate) enum UploadProgress {
    Started { total_bytes: u64 },
    Advanced { done_bytes: u64 },
    Finished,
}

impl SharedJournal {
    pub(crate) fn new(conf: &Configuration, cluster: &Cluster) -> Result<Self> {
        let options = QuorumOptions {
            identity: cluster.to_journalnodes.clone(),
            name_service_id: cluster.nameservice.clone(),
            credentials: cluster.credentials.clone(),
            ..QuorumOptions::from_configuration(conf)?
        };
        let id = JournalId::new(&cluster.journal.journal_id)?;
        Ok(Self { id, nodes: cluster.journalnodes(CALL_TIMEOUT), options })
    }

    /// Returns the JournalNodes that have the journal. Fails unless all nodes respond, because a
    /// node that came back later with the old journal would serve the abandoned edits to the
    /// NameNodes.
    pub(crate) async fn formatted_nodes(&self) -> Result<Vec<&JournalNodeClient>> {
        let responses = join_all(self.nodes.iter().map(JournalNodeClient::is_formatted)).await;
        let mut formatted = Vec::new();
        for (node, response) in self.nodes.iter().zip(responses) {
            let is_formatted = response.map_err(|error| {
                anyhow!(
                    "{}. A restore requires all JournalNodes to be running. Start that node; if \
                     its disk was lost, start it with an empty directory",
                    failure(node, &error)
                )
            })?;
            formatted.extend(is_formatted.then_some(node));
        }
        Ok(formatted)
    }

    /// Returns the state of each JournalNode that has the journal.
    pub(crate) async fn states(&self) -> Result<Vec<NodeState>> {
        let states = self
            .formatted_nodes()
            .await?
            .into_iter()
            .map(async |node| state(node).await.map_err(|error| failure(node, &error)));
        try_join_all(states).await
    }

    /// Instructs each `journalnode` daemon to keep a copy of the journal. Hadoop's JournalNode does
    /// not support keeping a copy. `on_response` receives each node with the path of its copy.
    pub(crate) async fn keep_copies(
        &self,
        restore_ms: u64,
        on_response: impl Fn(&Target, Option<&str>),
    ) -> Result<()> {
        for node in self.formatted_nodes().await? {
            let copy =
                node.keep_journal(restore_ms).await.map_err(|error| failure(node, &error))?;
            on_response(node.target(), copy.as_deref());
        }
        Ok(())
    }

    /// Formats the journal, and uploads all segments of a directory to every node.
    pub(crate) async fn replace(
        &self,
        directory: &Path,
        namespace: &Namespace,
        generation: Option<Generation>,
        mut on_progress: impl FnMut(UploadProgress),
    ) -> Result<()> {
        let segments = local_segments(directory)?;
        let upload = Upload {
            journal: &self.id,
            targets: self.nodes.iter().map(|node| node.target().clone()).collect(),
            namespace: NamespaceInfo {
                storage: namespace.storage_info(),
                block_pool_id: namespace.block_pool_id.clone(),
                software_version: namespace.software_version.clone(),
            },
            options: &self.options,
        };
        upload.format().await.context(
            "cannot format the journal. JournalNodes running Hadoop 3.0 to 3.2 reject this \
             request; stop them, move the journal directory aside, and start them again",
        )?;
        let total_bytes = segments.iter().map(|segment| segment.bytes).sum();
        on_progress(UploadProgress::Started { total_bytes });
        let mut done_bytes = 0;
        let on_uploaded = |segment: &LocalSegment| {
            done_bytes += segment.bytes;
            on_progress(UploadProgress::Advanced { done_bytes });
        };
        upload.write(&segments, generation, on_uploaded).await?;
        on_progress(UploadProgress::Finished);
        try_join_all(self.nodes.iter().map(|node| ensure_has(node, &segments))).await.map(drop)
    }
}

async fn state(node: &JournalNodeClient) -> Result<NodeState, ClientError> {
    let newest = async |since: u64, with_open: bool| match node.manifest(since, with_open).await {
        Ok(listed) => {
            Ok(listed.manifest.logs.iter().map(|log| (log.start_tx_id, log.end_tx_id)).max())
        }
        // A damaged journal cannot be listed, and must not prevent its own replacement.
        Err(ClientError::Remote(_)) => Ok(None),
        Err(error) => Err(error),
    };
    let finalized = newest(0, false).await?;
    let segment = newest(finalized.map_or(0, |(_, last)| last + 1), true).await?.or(finalized);
    Ok(NodeState { epoch: node.state().await?.last_promised_epoch, segment })
}

fn failure(node: &JournalNodeClient, error: &ClientError) -> anyhow::Error {
    anyhow!("JournalNode {}: {}", node.target(), reason(error))
}

async fn ensure_has(node: &JournalNodeClient, segments: &[LocalSegment]) -> Result<()> {
    let listed = node.manifest(0, false).await.map_err(|error| failure(node, &error))?;
    let found = listed.manifest.logs.iter().map(|log| (log.start_tx_id, log.end_tx_id)).sorted();
    let bounds = |one: &LocalSegment| (one.first.0.cast_unsigned(), one.last.0.cast_unsigned());
    ensure!(
        found.eq(segments.iter().map(bounds)),
        "the segments on JournalNode {} do not match the restored segments; see that node's log",
        node.target()
    );
    Ok(())
}
