use std::time::Duration;

use anyhow::{Context, Result, anyhow, bail, ensure};
use futures_util::StreamExt;
use futures_util::future::join_all;
use futures_util::stream::FuturesUnordered;
use hadoop_conf::majority;
use hadoop_health::journal_client::JournalNodeClient;
use hadoop_health::model::ArchiverStatus;
use hadoop_health::poll::HadoopDaemonCache;
use hadoop_health::web::HttpClient;
use hadoop_health::{is_unknown_method, reason};
use hadoop_ipc::client::ClientError;
use hyper::body::Incoming;
use hyper::{Response, StatusCode};
use journalnode_client::fetch::segment_url::segment_url;
use journalnode_log::engine::ManifestEntry;
use journalnode_log::types::TxId;
use journalnode_log::wire::manifest_entry;
use tokio::time::timeout;

use crate::archive::cluster::Cluster;
use crate::archive::edits::OpStream;
use crate::archive::namespace::Namespace;
use crate::archive::store::StoreError;

/// The timeout for a response, and for each chunk of a segment.
pub(super) const RESPONSE_TIMEOUT: Duration = Duration::from_secs(20);

/// How long to wait for each remaining JournalNode after enough nodes have responded.
const STRAGGLER_TIMEOUT: Duration = Duration::from_millis(300);

/// The JournalNodes of the namespace.
pub(crate) struct JournalSource {
    nodes: Vec<JournalNodeClient>,
    /// For each node, whether it is Hadoop's JournalNode, which does not accept archive reports.
    hadoop: Vec<HadoopDaemonCache>,
    journal: String,
    http: HttpClient,
}

/// A copy of a segment on one JournalNode.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct SegmentCopy {
    /// The address of the node's web server.
    server: String,
    pub(crate) first: TxId,
    /// The last transaction; `None` while the segment is in progress.
    pub(crate) last: Option<TxId>,
}

/// The merged segment listings from at least a majority of the JournalNodes. A segment is included
/// even if only one of the responding nodes has it.
pub(crate) struct Listing {
    /// The web server addresses of the JournalNodes that responded.
    pub(crate) servers: Vec<String>,
    /// The copies, sorted by their first transaction.
    copies: Vec<SegmentCopy>,
}

/// A segment and its usable copies. If any copy is finalized, the in-progress copies are omitted.
#[derive(Debug)]
pub(crate) struct Segment {
    pub(crate) first: TxId,
    /// The last transaction; `None` while the segment is in progress.
    pub(crate) last: Option<TxId>,
    pub(crate) copies: Vec<SegmentCopy>,
}

impl Listing {
    /// Returns the segments, the oldest first.
    pub(crate) fn segments(&self) -> impl DoubleEndedIterator<Item = Segment> {
        self.copies.chunk_by(|one, other| one.first == other.first).map(|copies| {
            let last = copies.iter().find_map(|copy| copy.last);
            let first = copies[0].first;
            Segment {
                first,
                last,
                copies: copies.iter().filter(|copy| copy.last == last).cloned().collect(),
            }
        })
    }
}

impl Segment {
    /// Tries `read` on each copy in turn, and returns the first successful result.
    pub(crate) async fn read_any<T>(
        &self,
        mut read: impl AsyncFnMut(&SegmentCopy) -> Result<T>,
    ) -> Result<T> {
        let mut result = Err(anyhow!("no JournalNode has segment {}", self.first));
        for copy in &self.copies {
            result = read(copy).await;
            // If the store failed, for example because it is full, another copy would fail too.
            if result.as_ref().err().is_none_or(|error| error.is::<StoreError>()) {
                break;
            }
        }
        result
    }
}

impl JournalSource {
    pub(crate) fn new(cluster: &Cluster) -> Self {
        Self {
            nodes: cluster.journalnodes(RESPONSE_TIMEOUT),
            hadoop: cluster
                .journal
                .journal_nodes
                .iter()
                .map(|_| HadoopDaemonCache::default())
                .collect(),
            journal: cluster.journal.journal_id.clone(),
            http: HttpClient::new(RESPONSE_TIMEOUT, &cluster.credentials),
        }
    }

    pub(crate) fn majority(&self) -> usize {
        majority(self.nodes.len())
    }

    /// Reports the state of the archive to the JournalNodes, which show it on the overview page.
    pub(crate) async fn announce(&self, status: &ArchiverStatus) {
        let reports = self.nodes.iter().zip(&self.hadoop).map(async |(node, hadoop)| {
            if !hadoop.is_hadoop()
                && let Ok(Err(error)) =
                    timeout(STRAGGLER_TIMEOUT, node.report_archive(status.clone())).await
                && is_unknown_method(&error)
            {
                hadoop.remember(node.target(), STRAGGLER_TIMEOUT).await;
            }
        });
        join_all(reports).await;
    }

    /// Returns the segment that contains `since`, and all later segments.
    ///
    /// The in-progress segment is listed rarely, and with a separate request. To list that segment,
    /// Hadoop's JournalNode reads all of it, and occupies an RPC handler that the writer needs.
    /// Hadoop's JournalNode also refuses a listing that would include an in-progress segment left
    /// over from a restart.
    pub(crate) async fn list(&self, since: TxId, with_open: bool) -> Result<Listing> {
        let mut listing = self.manifests(since, false).await?;
        if with_open {
            let end = listing.copies.iter().filter_map(|copy| copy.last).max();
            listing
                .copies
                .extend(self.manifests(end.map_or(since, TxId::next), true).await?.copies);
        }
        listing.copies.sort_by_key(|copy| copy.first);
        Ok(listing)
    }

    async fn manifests(&self, since: TxId, with_open: bool) -> Result<Listing> {
        let answers = self.call_majority(async |node| {
            let answer = node.manifest(since.0.cast_unsigned(), with_open).await?;
            Ok((
                node.web_address(answer.from_url.as_deref(), answer.http_port),
                answer.manifest.logs,
            ))
        });
        let mut listing = Listing { servers: Vec::new(), copies: Vec::new() };
        for (server, logs) in answers.await? {
            for ManifestEntry { start, end, in_progress } in logs.iter().map(manifest_entry) {
                let last = end.filter(|_| !in_progress);
                listing.copies.push(SegmentCopy { server: server.clone(), first: start, last });
            }
            listing.servers.push(server);
        }
        Ok(listing)
    }

    /// Returns the time at which the journal was formatted or upgraded.
    pub(crate) async fn c_time(&self) -> Result<i64> {
        let times = self.call_majority(async |node| node.c_time().await).await?;
        Ok(times.into_iter().max().unwrap_or_default())
    }

    /// Returns the highest epoch that a majority of the JournalNodes knows.
    pub(crate) async fn epoch(&self) -> Result<u64> {
        let states = self.call_majority(async |node| node.state().await).await?;
        Ok(states.iter().map(|state| state.last_promised_epoch).max().unwrap_or_default())
    }

    /// Fails if the journal has had another writer since `epoch`. Otherwise, no restore has
    /// replaced anything that was read before this call.
    pub(crate) async fn ensure_epoch(&self, epoch: u64) -> Result<()> {
        ensure!(self.epoch().await? == epoch, "the journal has a new writer");
        Ok(())
    }

    /// Fails unless a majority of the JournalNodes serves the segments of `namespace`.
    pub(crate) async fn ensure_serves(&self, namespace: &Namespace) -> Result<()> {
        let servers = self.list(TxId(i64::MAX), false).await?.servers;
        // No segment starts at transaction 0, but a JournalNode validates the namespace before it
        // looks up the segment.
        let calls = servers.iter().map(|server| self.fetch(server, namespace, TxId(0), 0));
        let (answers, failures) = gather(calls, |answers| answers.len() >= self.majority()).await;
        self.ensure_majority(answers.len(), &failures)
    }

    /// Opens a copy of a finalized segment.
    pub(crate) async fn open(&self, copy: &SegmentCopy, namespace: &Namespace) -> Result<OpStream> {
        let name = format!("segment {} on {}", copy.first, copy.server);
        let answer = self.fetch(&copy.server, namespace, copy.first, 0).await?;
        let (answer, last) =
            answer.zip(copy.last).with_context(|| format!("{name} no longer exists"))?;
        OpStream::of_answer(answer, RESPONSE_TIMEOUT, (copy.first, last), &name).await
    }

    /// Requests a segment, starting at a byte offset. Returns `None` if the node has no such
    /// segment.
    pub(crate) async fn fetch(
        &self,
        server: &str,
        namespace: &Namespace,
        first: TxId,
        offset: u64,
    ) -> Result<Option<Response<Incoming>>> {
        let url = segment_url(server, &self.journal, Some(&namespace.storage_info()), first, true);
        let answer = timeout(RESPONSE_TIMEOUT, self.http.get_from(url.parse()?, offset)).await;
        let answer = answer.ok().with_context(|| format!("the request to {server} timed out"))?;
        let answer = answer.with_context(|| server.to_owned())?;
        match answer.status() {
            StatusCode::OK | StatusCode::PARTIAL_CONTENT => Ok(Some(answer)),
            StatusCode::NOT_FOUND => Ok(None),
            StatusCode::FORBIDDEN => bail!(
                "{server} denied access: either the JournalNode does not serve namespace {}, or it \
                 does not accept this user as a NameNode",
                namespace.folder()
            ),
            status => bail!("{server} responded with {status}"),
        }
    }

    pub(crate) fn ensure_majority(&self, answers: usize, failures: &[String]) -> Result<()> {
        ensure!(
            answers >= self.majority(),
            "cannot read from a majority of the JournalNodes: {}",
            failures.join("; ")
        );
        Ok(())
    }

    async fn call_majority<T>(
        &self,
        ask: impl AsyncFn(&JournalNodeClient) -> Result<T, ClientError>,
    ) -> Result<Vec<T>> {
        let calls = self.nodes.iter().map(async |node| {
            ask(node).await.map_err(|error| anyhow!("{}: {}", node.target(), reason(&error)))
        });
        let (answers, failures) = gather(calls, |answers| answers.len() >= self.majority()).await;
        self.ensure_majority(answers.len(), &failures)?;
        Ok(answers)
    }
}

/// Runs the calls concurrently, and returns their responses and failures. Once there are enough
/// responses, a hung node delays the result only briefly.
pub(super) async fn gather<T>(
    calls: impl Iterator<Item = impl Future<Output = Result<T>>>,
    is_enough: impl Fn(&[T]) -> bool,
) -> (Vec<T>, Vec<String>) {
    let mut calls: FuturesUnordered<_> = calls.collect();
    let mut answers = Vec::new();
    let mut failures = Vec::new();
    loop {
        let limit = if is_enough(&answers) { STRAGGLER_TIMEOUT } else { Duration::MAX };
        match timeout(limit, calls.next()).await {
            Ok(Some(Ok(answer))) => answers.push(answer),
            Ok(Some(Err(error))) => failures.push(format!("{error:#}")),
            Ok(None) | Err(_) => break,
        }
    }
    // Sort the errors so that a recurring failure produces identical text and is logged only once.
    failures.sort();
    (answers, failures)
}
