//! Reads committed edits from the nodes' caches if possible, and otherwise from their files over
//! HTTP.

mod segment_stream;

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures_util::StreamExt;
use futures_util::future::join_all;
use futures_util::stream::FuturesUnordered;
use hadoop_ipc::client::Target;
use journalnode_client::fetch::segment_url::segment_url;
use journalnode_client::quorum::{NodeClient, NodeManifest};
use journalnode_log::editlog::{Op, OpDecoder, agreed_prefix};
use journalnode_log::engine::ManifestEntry;
use journalnode_log::types::{JournalId, StorageInfo, TxId};
use segment_stream::{SegmentStream, Wanted};
use tokio::time::{Instant, timeout_at};
use tracing::debug;

use super::calls::{call_nodes, names};
use super::engine::{NodeFailure, NodeIndex, Operation, QuorumError, QuorumLost, Tally, Verdict};
use super::{NamespaceInfo, QuorumOptions};

pub use segment_stream::{ReadError, SegmentReadError};

/// How long a read waits for the remaining nodes if the first majority to respond does not agree.
const LAGGARD_GRACE: Duration = Duration::from_secs(1);

/// Reads a journal in the same way as a standby NameNode. Reading does not change any state on the
/// nodes, so it does not disturb writers.
pub struct QuorumReader {
    nodes: Vec<Arc<NodeClient>>,
    options: QuorumOptions,
    segments: SegmentStream,
    journal: JournalId,
    storage: StorageInfo,
}

impl QuorumReader {
    /// Creates a reader. Connections are opened on the first call.
    pub fn new(
        journal: &JournalId,
        nodes: &[Target],
        namespace: &NamespaceInfo,
        mut options: QuorumOptions,
    ) -> Self {
        options.client.max_calls_in_flight = options.parallel_reads;
        let segments = SegmentStream::new(&options);
        let nodes = NodeClient::all(nodes, journal, namespace, &options);
        let (journal, storage) = (journal.clone(), namespace.storage.clone());
        Self { nodes, options, segments, journal, storage }
    }

    /// Returns the manifests of a majority of the nodes from `since` on. Each node's manifest is
    /// returned separately, because the manifests may differ.
    pub async fn manifest(
        &self,
        since: TxId,
        in_progress_ok: bool,
    ) -> Result<Vec<NodeManifest>, QuorumError> {
        let call = async |node: Arc<NodeClient>| node.manifest(since, in_progress_ok).await;
        let tally = Tally::majority_of(self.nodes.len());
        let limit = self.options.timeouts.read;
        let tally = call_nodes(&self.nodes, Operation::Manifest(since), tally, limit, call).await?;
        Ok(tally.successes().map(|(_, manifest)| manifest.clone()).collect())
    }

    /// Returns the next committed transactions from `since` on, up to the configured limits. The
    /// result is empty if there are none yet. The edits come from the nodes' caches if possible,
    /// and otherwise from their files.
    pub async fn committed_edits(&self, since: TxId) -> Result<CommittedEdits, ReadError> {
        match self.cached_edits(since).await {
            Ok(Some(ops)) => return Ok(CommittedEdits { ops }),
            Ok(None) => {}
            Err(error) => debug!(
                "cannot read cached edits starting at txid {since}: {error}; reading segment files \
                 instead"
            ),
        }
        self.edits_of_files(since).await.map(|ops| CommittedEdits { ops })
    }

    /// Reads from the nodes' caches. Returns `None` if at least one cache has transactions but no
    /// majority agrees on the first transaction. The caller must then read the segment files.
    async fn cached_edits(&self, since: TxId) -> Result<Option<Vec<Op>>, QuorumError> {
        let mut calls: FuturesUnordered<_> = self
            .nodes
            .iter()
            .enumerate()
            .map(|(index, node)| async move { (NodeIndex(index), cached_ops(node, since).await) })
            .collect();
        let mut tally = Tally::majority_of(self.nodes.len());
        let mut deadline = Instant::now() + self.options.timeouts.read;
        let mut copies: Vec<Vec<Op>> = Vec::new();
        while let Ok(Some((node, answer))) = timeout_at(deadline, calls.next()).await {
            if let Ok(ops) = &answer {
                copies.push(ops.clone());
            }
            match tally.note(node, answer) {
                Verdict::Open => {}
                Verdict::Lost => break,
                Verdict::Won => {
                    let agreed = agreed_prefix(&copies, tally.needed());
                    if !agreed.is_empty() || copies.iter().all(Vec::is_empty) {
                        return Ok(Some(agreed));
                    }
                    deadline = deadline.min(Instant::now() + LAGGARD_GRACE);
                }
            }
        }
        match tally.expire() {
            Verdict::Won => Ok(None),
            _ => {
                let operation = Operation::JournaledEdits(since);
                Err(QuorumLost::of(operation, &tally, &names(&self.nodes)).into())
            }
        }
    }

    async fn edits_of_files(&self, since: TxId) -> Result<Vec<Op>, ReadError> {
        let manifests = self.manifest(since, true).await?;
        match plan(since, &manifests)? {
            Plan::Nothing => Ok(Vec::new()),
            Plan::Finalized(sources) => self.read_first_valid(since, &sources).await,
            Plan::InProgress(sources) => self.agreed(since, &sources).await,
        }
    }

    async fn read_first_valid(
        &self,
        since: TxId,
        sources: &[Source],
    ) -> Result<Vec<Op>, ReadError> {
        let mut why = Vec::new();
        for source in sources {
            match self.read(since, source).await {
                Ok(ops) => return Ok(ops),
                Err(error) => why.push((source.node.clone(), error)),
            }
        }
        Err(ReadError::Unreadable { since, why })
    }

    async fn agreed(&self, since: TxId, sources: &[Source]) -> Result<Vec<Op>, ReadError> {
        let reads = sources.iter().map(|source| self.read(since, source));
        let (mut copies, mut why) = (Vec::new(), Vec::new());
        for (source, read) in sources.iter().zip(join_all(reads).await) {
            match read {
                Ok(ops) => copies.push(ops),
                Err(error) => why.push((source.node.clone(), error)),
            }
        }
        if copies.is_empty() {
            return Err(ReadError::Unreadable { since, why });
        }
        let majority = Tally::<()>::majority_of(self.nodes.len()).needed();
        Ok(agreed_prefix(&copies, majority))
    }

    async fn read(&self, since: TxId, source: &Source) -> Result<Vec<Op>, SegmentReadError> {
        let Source { http, first, last, .. } = source;
        let url = segment_url(http, self.journal.as_str(), Some(&self.storage), *first, true);
        let wanted = Wanted { first: *first, since, last: *last };
        self.segments.read(&url, wanted).await
    }
}

/// Returns a node's cached edits, each with a valid checksum, starting with `since`.
async fn cached_ops(node: &NodeClient, since: TxId) -> Result<Vec<Op>, NodeFailure> {
    let answer = node.journaled_edits(since).await?;
    let mut decoder = OpDecoder::default();
    decoder.feed(&answer.edit_log.unwrap_or_default());
    let malformed = |reason: String| NodeFailure::Unanswered { reason };
    let mut ops: Vec<Op> = Vec::new();
    let mut expected = since;
    while let Some(op) = decoder.next_op().map_err(|bad| malformed(bad.to_string()))? {
        if op.txid != expected {
            return Err(malformed(format!(
                "expected transaction {expected}, but received {}",
                op.txid
            )));
        }
        expected = expected.next();
        ops.push(op);
    }
    Ok(ops)
}

/// A gapless, ordered sequence of committed transactions, which no recovery can undo.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CommittedEdits {
    ops: Vec<Op>,
}

impl CommittedEdits {
    /// Returns each operation with its transaction ID. The iterator is empty if there are no new
    /// transactions.
    pub fn ops(&self) -> impl ExactSizeIterator<Item = (TxId, &Bytes)> {
        self.ops.iter().map(|op| (op.txid, &op.bytes))
    }

    /// Returns the last transaction ID; `None` if there are no new transactions.
    pub fn last(&self) -> Option<TxId> {
        self.ops.last().map(|op| op.txid)
    }

    /// Returns the number of transactions.
    pub fn len(&self) -> usize {
        self.ops.len()
    }

    /// Whether there are no new transactions.
    pub fn is_empty(&self) -> bool {
        self.ops.is_empty()
    }
}

/// The plan for reading the log, starting at a given transaction.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Plan {
    /// There are no new transactions.
    Nothing,
    /// Copies of a finalized segment. All of its transactions are committed, so any copy can be
    /// used.
    Finalized(Vec<Source>),
    /// Copies of in-progress segments. The copies may differ, so a majority must agree.
    InProgress(Vec<Source>),
}

/// A copy of a segment.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Source {
    node: String,
    http: String,
    first: TxId,
    /// The last transaction to read.
    last: TxId,
}

/// Uses the manifests of a majority to decide where to read `since` from. A finalized copy is
/// preferred, because an in-progress copy may be stale if its node missed a recovery
/// (`JournalSet.chainAndMakeRedundantStreams`).
fn plan(since: TxId, manifests: &[NodeManifest]) -> Result<Plan, ReadError> {
    let finalized = sources(since, manifests, |entry| entry.end.filter(|_| !entry.in_progress));
    if !finalized.is_empty() {
        return Ok(Plan::Finalized(finalized));
    }
    let committed = manifests.iter().filter_map(|manifest| manifest.committed).max();
    let in_progress =
        sources(since, manifests, |entry| entry.end.filter(|_| entry.in_progress).min(committed));
    if !in_progress.is_empty() {
        return Ok(Plan::InProgress(in_progress));
    }
    let logs = manifests.iter().flat_map(|manifest| &manifest.segments);
    let later = logs.filter(|entry| !entry.in_progress && entry.start > since);
    match later.map(|entry| entry.start).min() {
        Some(oldest) => Err(ReadError::Gone { since, oldest }),
        None => Ok(Plan::Nothing),
    }
}

/// Returns the segments that contain `since`. `last` determines the last readable transaction of
/// each segment.
fn sources(
    since: TxId,
    manifests: &[NodeManifest],
    last: impl Fn(&ManifestEntry) -> Option<TxId>,
) -> Vec<Source> {
    let of_node = |manifest: &NodeManifest| {
        let NodeManifest { node, http, segments, .. } = manifest;
        let source = |entry: &ManifestEntry| {
            let last = last(entry).filter(|last| entry.start <= since && since <= *last)?;
            Some(Source { node: node.clone(), http: http.clone(), first: entry.start, last })
        };
        segments.iter().find_map(source)
    };
    manifests.iter().filter_map(of_node).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn manifest(node: &str, committed: i64, logs: &[(i64, i64, bool)]) -> NodeManifest {
        let entry = |(start, end, in_progress): &(i64, i64, bool)| ManifestEntry {
            start: TxId(*start),
            end: Some(TxId(*end)),
            in_progress: *in_progress,
        };
        NodeManifest {
            node: node.to_owned(),
            http: format!("http://{node}"),
            segments: logs.iter().map(entry).collect(),
            committed: TxId::from_java(committed),
        }
    }

    fn source(node: &str, first: i64, last: i64) -> Source {
        let (node, http) = (node.to_owned(), format!("http://{node}"));
        Source { node, http, first: TxId(first), last: TxId(last) }
    }

    #[test]
    fn finalized_copy_is_preferred_to_an_in_progress_copy() {
        let stale = manifest("a", 3, &[(1, 9, true)]);
        let good = manifest("b", 8, &[(1, 5, false), (6, 8, true)]);
        let planned = plan(TxId(4), &[stale, good]);
        assert_eq!(planned, Ok(Plan::Finalized(vec![source("b", 1, 5)])));
    }

    #[test]
    fn in_progress_segment_is_read_up_to_the_committed_txid() {
        let behind = manifest("a", 4, &[(3, 5, true)]);
        let ahead = manifest("b", 6, &[(3, 9, true)]);
        let manifests = [behind, ahead];
        let sources = vec![source("a", 3, 5), source("b", 3, 6)];
        assert_eq!(plan(TxId(5), &manifests), Ok(Plan::InProgress(sources)));
        assert_eq!(plan(TxId(7), &manifests), Ok(Plan::Nothing));
    }

    #[test]
    fn nothing_is_committed_before_a_writer_says_so() {
        let fresh = manifest("a", -12345, &[(1, 3, true)]);
        assert_eq!(plan(TxId(1), &[fresh]), Ok(Plan::Nothing));
    }

    #[test]
    fn purged_edits_are_reported_as_gone() {
        let purged = manifest("a", 30, &[(21, 30, false)]);
        let gone = ReadError::Gone { since: TxId(5), oldest: TxId(21) };
        assert_eq!(plan(TxId(5), std::slice::from_ref(&purged)), Err(gone));
        assert_eq!(plan(TxId(31), &[purged]), Ok(Plan::Nothing));
    }
}
