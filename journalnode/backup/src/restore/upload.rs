//! Formats a journal and writes local segments to it. Every call goes to all JournalNodes, and must
//! succeed on all of them before the next call is sent.
//!
//! A NameNode needs only a majority, so it must first recover the segment that its predecessor left
//! open. An upload has nothing to recover: each attempt starts with a format, which discards what an
//! interrupted attempt has written, and each epoch ends with a segment that all nodes have
//! finalized. A node that reports any other segment has received it from another process.

use std::fs::{self, File};
use std::io::Read;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use futures_util::future::join_all;
use hadoop_ipc::client::Target;
use itertools::Itertools;
use journalnode_client::quorum::engine::{Answer, Batch, Call, NodeFailure, NodeIndex, Outgoing};
use journalnode_client::quorum::{NamespaceInfo, NodeClient, QuorumOptions, Timeouts};
use journalnode_log::editlog::{HEADER_BYTES, Header, OpDecoder, read_header};
use journalnode_log::engine::RequestInfo;
use journalnode_log::storage::layout;
use journalnode_log::types::{Epoch, JournalId, LayoutVersion, TxId};
use tokio::time::timeout;

use crate::archive::Generation;

const BATCH_BYTES: usize = 1 << 20;

/// Hadoop's timeouts for writes apply to a majority. The slowest node gets this much more time.
const SLOWEST_NODE_TIMEOUT: Duration = Duration::from_secs(60);

/// An edits file to upload.
pub(super) struct LocalSegment {
    path: PathBuf,
    pub(super) first: TxId,
    pub(super) last: TxId,
    pub(super) bytes: u64,
    layout_version: LayoutVersion,
}

/// Returns the segments of a directory, oldest first.
pub(super) fn local_segments(directory: &Path) -> Result<Vec<LocalSegment>> {
    let mut segments = Vec::new();
    for entry in fs::read_dir(directory)? {
        let entry = entry?;
        let Some(file) = layout::segment(&entry.file_name().to_string_lossy()) else { continue };
        let (path, (first, last), mut header) = (entry.path(), file.bounds(), [0; HEADER_BYTES]);
        File::open(&path)?.read_exact(&mut header)?;
        let Header::Intact { layout_version, .. } = read_header(&header) else {
            bail!("{} is damaged", path.display());
        };
        let bytes = entry.metadata()?.len();
        segments.push(LocalSegment { path, first, last, bytes, layout_version });
    }
    segments.sort_by_key(|segment| segment.first);
    for [earlier, later] in segments.array_windows() {
        ensure!(
            later.first == earlier.last.next(),
            "{} does not start after transaction {}, with which the previous segment ends",
            later.path.display(),
            earlier.last
        );
    }
    Ok(segments)
}

/// The journal that receives the segments.
pub(super) struct Upload<'a> {
    pub(super) journal: &'a JournalId,
    pub(super) targets: Vec<Target>,
    pub(super) namespace: NamespaceInfo,
    pub(super) options: &'a QuorumOptions,
}

impl Upload<'_> {
    /// Deletes the journal's segments and epochs on every node.
    pub(super) async fn format(&self) -> Result<()> {
        let nodes = self.nodes(&self.namespace);
        let limit = self.options.timeouts.administration;
        require_all(call_each(&nodes, limit, async |_, node| node.format(true).await).await)
            .map(drop)
    }

    /// Writes the segments to the freshly formatted journal, and calls `on_uploaded` after each.
    /// Without a `generation`, the epochs count up from 1.
    pub(super) async fn write(
        &self,
        segments: &[LocalSegment],
        mut generation: Option<Generation>,
        mut on_uploaded: impl FnMut(&LocalSegment),
    ) -> Result<()> {
        let mut promised = Epoch(0);
        let mut newest_segment = None;
        // A writer uses a single layout version, so segments from before and after an upgrade need
        // separate epochs.
        for run in segments.chunk_by(|one, next| one.layout_version == next.layout_version) {
            let mut namespace = self.namespace.clone();
            namespace.storage.layout_version = run[0].layout_version;
            let mut writer = EpochWriter {
                nodes: self.nodes(&namespace),
                timeouts: &self.options.timeouts,
                info: RequestInfo { epoch: promised, ipc_serial: 0, committed_txid: None },
            };
            promised = writer.raise_epoch(generation, newest_segment).await?;
            generation = generation.map(Generation::next);
            for segment in run {
                let context = || format!("cannot upload {}", segment.path.display());
                writer.upload(segment).await.with_context(context)?;
                newest_segment = Some(segment.first);
                on_uploaded(segment);
            }
        }
        Ok(())
    }

    fn nodes(&self, namespace: &NamespaceInfo) -> Vec<Arc<NodeClient>> {
        NodeClient::all(&self.targets, self.journal, namespace, self.options)
    }
}

/// Sends the calls of one epoch.
struct EpochWriter<'a> {
    nodes: Vec<Arc<NodeClient>>,
    timeouts: &'a Timeouts,
    /// The header of the next call.
    info: RequestInfo,
}

impl EpochWriter<'_> {
    /// Makes all nodes promise the first epoch of `generation`, and returns that epoch. Fails if
    /// anything but this upload has raised the epoch or written a segment since the format.
    async fn raise_epoch(
        &mut self,
        generation: Option<Generation>,
        newest_segment: Option<TxId>,
    ) -> Result<Epoch> {
        let states = self.send(Call::JournalState, self.timeouts.journal_state).await;
        let states = states.context("cannot read the journal's epoch")?;
        let promises = states.iter().filter_map(|state| match state {
            Answer::JournalState { promised, .. } => Some(*promised),
            _ => None,
        });
        let highest = promises.fold(Epoch(0), Epoch::max);
        let own = generation.map(|own| Epoch(own.first_epoch().cast_signed()));
        // A NameNode that has become active is fenced with an ordinary epoch. The restore's own
        // epoch would hide that NameNode's edits from the check before the next attempt.
        let ordinary = Epoch(highest.0.saturating_add(1));
        let epoch = own.filter(|_| highest == self.info.epoch).unwrap_or(ordinary);
        let replies = self.send_to_each(Call::NewEpoch(epoch), self.timeouts.new_epoch).await;
        let is_foreign = |reply: &Answer| *reply != Answer::NewEpoch(newest_segment);
        let foreign = replies.iter().position(|reply| reply.as_ref().is_ok_and(is_foreign));
        if foreign.is_some() && own == Some(epoch) {
            // The NameNode has become active since its nodes reported their epochs.
            self.send_to_each(Call::NewEpoch(Epoch(epoch.0 + 1)), self.timeouts.new_epoch).await;
        }
        if foreign.is_none() {
            require_all(replies).with_context(|| format!("cannot start epoch {epoch}"))?;
        }
        ensure!(
            own.is_none_or(|own| own == epoch),
            "a NameNode has become active during the restore"
        );
        if let Some(index) = foreign {
            bail!(
                "another process has changed the segments on JournalNode {} during the restore, \
                 possibly a NameNode that has become active",
                self.nodes[index].name()
            );
        }
        self.info.epoch = epoch;
        Ok(epoch)
    }

    async fn upload(&mut self, segment: &LocalSegment) -> Result<()> {
        let LocalSegment { first, last, .. } = *segment;
        let (mut file, mut decoder) = (File::open(&segment.path)?, OpDecoder::default());
        let (mut buffer, mut next) = (vec![0; BATCH_BYTES], first);
        self.send(Call::StartSegment(first), self.timeouts.start_segment).await?;
        while let read @ 1.. = file.read(&mut buffer)? {
            decoder.feed(&buffer[..read]);
            let batch_first = next;
            let (mut records, mut count) = (Vec::new(), 0);
            while let Some(op) = decoder.next_op()? {
                ensure!(op.txid == next, "expected transaction {next}, but found {}", op.txid);
                records.extend(op.bytes);
                count += 1;
                next = next.next();
            }
            if count > 0 {
                let records = records.into();
                let batch = Batch { segment: first, first: batch_first, count, records };
                self.send(Call::Journal(batch), self.timeouts.write).await?;
                self.info.committed_txid = Some(next.previous());
            }
        }
        ensure!(next == last.next(), "the file ends at transaction {}", next.previous());
        self.send(Call::Finalize { first, last }, self.timeouts.finalize).await.map(drop)
    }

    async fn send(&mut self, call: Call, majority_timeout: Duration) -> Result<Vec<Answer>> {
        require_all(self.send_to_each(call, majority_timeout).await)
    }

    async fn send_to_each(&mut self, call: Call, majority_timeout: Duration) -> Replies<Answer> {
        let info = Some(self.info);
        self.info.ipc_serial += 1;
        let limit = majority_timeout.saturating_add(SLOWEST_NODE_TIMEOUT);
        call_each(&self.nodes, limit, async |node, client| {
            client.write_path(Outgoing { node, call: call.clone(), info }).await
        })
        .await
    }
}

/// The reply of each node, or a description of its failure.
type Replies<T> = Vec<Result<T, String>>;

/// Calls all nodes in parallel, and waits for each of them even if another has failed.
async fn call_each<T>(
    nodes: &[Arc<NodeClient>],
    limit: Duration,
    call: impl AsyncFn(NodeIndex, &NodeClient) -> Result<T, NodeFailure>,
) -> Replies<T> {
    let calls =
        nodes.iter().enumerate().map(|(at, node)| timeout(limit, call(NodeIndex(at), node)));
    let replies = nodes.iter().zip(join_all(calls).await).map(|(node, result)| match result {
        Ok(reply) => reply.map_err(|failure| format!("JournalNode {}: {failure}", node.name())),
        Err(_) => Err(format!("JournalNode {}: no response within {limit:?}", node.name())),
    });
    replies.collect()
}

/// Fails with the name of every node that has failed.
fn require_all<T>(replies: Replies<T>) -> Result<Vec<T>> {
    let (replies, failures): (Vec<_>, Vec<_>) = replies.into_iter().partition_result();
    ensure!(failures.is_empty(), "{}", failures.join("; "));
    Ok(replies)
}

#[cfg(test)]
mod tests;
