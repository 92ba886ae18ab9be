use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use anyhow::{Context, Result, anyhow, bail, ensure};
use futures_util::StreamExt;
use futures_util::future::join_all;
use futures_util::stream::FuturesUnordered;
use hadoop_conf::{QuorumJournalUri, majority};
use hadoop_ipc::class_name::AUTHORIZATION;
use hadoop_ipc::client::{ClientError, Identity};
use hadoop_peers::journal_client::JournalNodeClient;
use hadoop_peers::poller::HadoopDaemonCache;
use hadoop_peers::state::ArchiverStatus;
use hadoop_peers::web::{Credentials, HttpClient};
use hadoop_peers::{is_unknown_method, reason};
use hyper::body::Incoming;
use hyper::{Response, StatusCode, Uri};
use journalnode_client::fetch::segment_url::segment_url;
use journalnode_log::engine::ManifestEntry;
use journalnode_log::types::TxId;
use journalnode_log::wire::manifest_entry;
use tokio::sync::watch;
use tokio::time::timeout;

use crate::archive::cluster::{Cluster, journalnodes};
use crate::archive::edits::{OpStream, Origin};
use crate::archive::namespace::Namespace;
use crate::archive::store::StoreError;

/// The timeout for a response, and for each chunk of a segment.
pub(super) const RESPONSE_TIMEOUT: Duration = Duration::from_secs(20);

/// How long to wait for each remaining JournalNode after enough nodes have responded.
const STRAGGLER_TIMEOUT: Duration = Duration::from_millis(300);

const NAMENODES_ONLY: &str = "the JournalNodes send edits only to the NameNode's principal. Run \
    this command on a NameNode host after logging in with kinit -kt, using the keytab in \
    dfs.namenode.keytab.file and the principal in dfs.namenode.kerberos.principal";

/// The JournalNodes of the namespace.
pub(crate) struct JournalSource {
    nodes: Vec<JournalNodeClient>,
    /// For each node, whether it is Hadoop's JournalNode, which does not accept archive reports.
    hadoop: Vec<HadoopDaemonCache>,
    journal: String,
    http: Arc<HttpClient>,
}

/// A copy of a segment on one JournalNode.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct SegmentCopy {
    /// The address of the node's web server.
    pub(crate) server: String,
    pub(crate) first: TxId,
    /// The last transaction; `None` while the segment is in progress.
    pub(crate) last: Option<TxId>,
}

/// The merged segment listings from at least a majority of the JournalNodes. A segment is included
/// even if only one of the responding nodes has it.
pub(crate) struct Listing {
    /// The web server addresses of the JournalNodes that responded.
    pub(crate) servers: Vec<String>,
    /// The highest transaction that is committed, or that would be if the nodes that did not
    /// respond have it too.
    pub(crate) end: Option<TxId>,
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
            // A node that an interrupted restore did not format can have another history.
            let holders = |last: &TxId| copies.iter().filter(|it| it.last == Some(*last)).count();
            let last = copies.iter().filter_map(|copy| copy.last).max_by_key(holders);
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
        let Cluster { journal, nameservice, to_journalnodes, credentials, .. } = cluster;
        Self::of(journal, nameservice.as_deref(), to_journalnodes, credentials)
    }

    pub(crate) fn of(
        uri: &QuorumJournalUri,
        nameservice: Option<&str>,
        identity: &Identity,
        credentials: &Credentials,
    ) -> Self {
        Self {
            nodes: journalnodes(uri, nameservice, identity, RESPONSE_TIMEOUT),
            hadoop: uri.journal_nodes.iter().map(|_| HadoopDaemonCache::default()).collect(),
            journal: uri.journal_id.clone(),
            http: Arc::new(HttpClient::new(RESPONSE_TIMEOUT, credentials)),
        }
    }

    /// Reuses connections, because a handshake costs more than the download of a small segment.
    pub(crate) fn with_keep_alive(self, credentials: &Credentials) -> Self {
        Self { http: Arc::new(HttpClient::with_keep_alive(RESPONSE_TIMEOUT, credentials)), ..self }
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
            let later = self.manifests(end.map_or(since, TxId::next), true).await?;
            listing.copies.extend(later.copies);
            listing.end = later.end;
        }
        listing.copies.sort_by_key(|copy| copy.first);
        Ok(listing)
    }

    async fn manifests(&self, since: TxId, with_open: bool) -> Result<Listing> {
        let answers = self.call_majority(async |node| {
            let answer = node.manifest(since.0.cast_unsigned(), with_open).await?;
            Ok((node.web_address(answer.from_url.as_deref(), answer.http_port), answer.manifest))
        });
        let mut listing = Listing { servers: Vec::new(), end: None, copies: Vec::new() };
        let mut open = Vec::new();
        for (server, manifest) in answers.await? {
            let committed = manifest.committed_txn_id.and_then(TxId::from_wire);
            listing.end = listing.end.max(committed);
            for ManifestEntry { start, end, in_progress } in
                manifest.logs.iter().map(manifest_entry)
            {
                open.extend(end.filter(|_| in_progress).map(|end| (start, end)));
                let last = end.filter(|_| !in_progress);
                listing.copies.push(SegmentCopy { server: server.clone(), first: start, last });
            }
            listing.servers.push(server);
        }
        // Hadoop 2.7 reports no committed transaction, and no node knows that of the last batch.
        open.sort_unstable();
        let newest = open.chunk_by(|one, next| one.0 == next.0).next_back().unwrap_or_default();
        let needed = self.majority().saturating_sub(self.nodes.len() - listing.servers.len());
        let reached = newest.iter().nth_back(needed.saturating_sub(1));
        listing.end = listing.end.max(reached.map(|(_, end)| *end));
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

    /// Like [`Self::epoch`], but does not wait for the other nodes once a majority has reported the
    /// `expected` epoch. A new writer needs the promise of one node of that majority.
    pub(crate) async fn epoch_expecting(&self, expected: u64) -> Result<u64> {
        let confirmations = watch::Sender::new(0);
        let epochs = self.call_majority(async |node| {
            let epoch = node.state().await?.last_promised_epoch;
            confirmations.send_modify(|count| *count += usize::from(epoch == expected));
            Ok(epoch)
        });
        let mut confirmed = confirmations.subscribe();
        tokio::select! {
            biased;
            epochs = epochs => Ok(epochs?.into_iter().max().unwrap_or_default()),
            _ = confirmed.wait_for(|count| *count >= self.majority()) => Ok(expected),
        }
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
        let calls = servers
            .iter()
            .map(async |server| self.request(server, Some(namespace), TxId(0))?.send(0).await);
        let (answers, failures) = gather(calls, |answers| answers.len() >= self.majority()).await;
        self.ensure_majority(answers.len(), &failures)
    }

    /// Opens a copy of a finalized segment.
    pub(crate) async fn open(
        &self,
        copy: &SegmentCopy,
        namespace: Option<&Namespace>,
    ) -> Result<OpStream> {
        let name = format!("segment {} on {}", copy.first, copy.server);
        let request = self.request(&copy.server, namespace, copy.first)?;
        let answer = request.send(0).await?;
        let (answer, last) =
            answer.zip(copy.last).with_context(|| format!("{name} no longer exists"))?;
        let origin = Origin::Url(request.http, request.url, RESPONSE_TIMEOUT);
        OpStream::of_answer(origin, answer, RESPONSE_TIMEOUT, (copy.first, last), name).await
    }

    /// Returns the request for a segment. Without `namespace`, the node serves whichever namespace
    /// it has.
    pub(super) fn request(
        &self,
        server: &str,
        namespace: Option<&Namespace>,
        first: TxId,
    ) -> Result<SegmentRequest> {
        let storage = namespace.map(Namespace::storage_info);
        Ok(SegmentRequest {
            http: Arc::clone(&self.http),
            url: segment_url(server, &self.journal, storage.as_ref(), first, true).parse()?,
            server: server.to_owned(),
            folder: namespace.map(Namespace::folder),
        })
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
        let is_denied = AtomicBool::new(false);
        let calls = self.nodes.iter().map(async |node| {
            ask(node).await.map_err(|error| {
                if matches!(&error, ClientError::Remote(it) if it.exception.class == AUTHORIZATION)
                {
                    is_denied.store(true, Relaxed);
                }
                anyhow!("{}: {}", node.target(), reason(&error))
            })
        });
        let (answers, mut failures) =
            gather(calls, |answers| answers.len() >= self.majority()).await;
        failures.extend(is_denied.into_inner().then(|| NAMENODES_ONLY.to_owned()));
        self.ensure_majority(answers.len(), &failures)?;
        Ok(answers)
    }
}

/// A request for one JournalNode's copy of a segment, which can be sent repeatedly.
pub(super) struct SegmentRequest {
    http: Arc<HttpClient>,
    url: Uri,
    server: String,
    /// The name of the requested namespace in the archive.
    folder: Option<String>,
}

impl SegmentRequest {
    /// Requests the segment from a byte offset on. Returns `None` if the node has no such segment.
    pub(super) async fn send(&self, offset: u64) -> Result<Option<Response<Incoming>>> {
        let Self { http, url, server, folder } = self;
        let answer = timeout(RESPONSE_TIMEOUT, http.get_from(url.clone(), offset)).await;
        let answer = answer.ok().with_context(|| format!("the request to {server} timed out"))?;
        let answer = answer.with_context(|| server.clone())?;
        match answer.status() {
            StatusCode::OK | StatusCode::PARTIAL_CONTENT => Ok(Some(answer)),
            StatusCode::NOT_FOUND => Ok(None),
            StatusCode::FORBIDDEN => match folder {
                Some(folder) => bail!(
                    "{server} denied access: either the JournalNode does not serve namespace \
                     {folder}, or it does not accept this user as a NameNode"
                ),
                None => bail!("{server} denied access: {NAMENODES_ONLY}"),
            },
            status => bail!("{server} responded with {status}"),
        }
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
            // The condition may depend on the calls that are still running.
            Err(_) if !is_enough(&answers) => {}
            Ok(None) | Err(_) => break,
        }
    }
    // Sort the errors so that a recurring failure produces identical text and is logged only once.
    failures.sort();
    (answers, failures)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_segment_has_the_end_that_most_finalized_copies_have() {
        for ends in
            [[Some(9), Some(7), Some(7)], [Some(7), Some(7), Some(9)], [None, None, Some(7)]]
        {
            let copy = |end: Option<i64>| SegmentCopy {
                server: String::new(),
                first: TxId(1),
                last: end.map(TxId),
            };
            let listing = Listing { servers: Vec::new(), end: None, copies: ends.map(copy).into() };
            let segment = listing.segments().next().unwrap();
            assert!(segment.copies.iter().all(|copy| copy.last == Some(TxId(7))), "{ends:?}");
        }
    }
}
