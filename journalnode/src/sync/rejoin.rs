use std::collections::BTreeSet;
use std::sync::{Arc, LazyLock};
use std::time::Duration;

use futures_util::future::join_all;
use hadoop_ipc::client::{ClientError, Identity, Target};
use hadoop_peers::web::Credentials;
use hadoop_process::plural::counted;
use journalnode_client::fetch::SegmentFetcher;
use journalnode_log::engine::{self, Rejoin};
use journalnode_log::types::{JournalId, LayoutVersion, SegmentFile, StorageInfo, TxId};
use regex::Regex;
use tokio::time::Instant;
use tracing::{info, warn};

use super::goal::is_same_namespace;
use super::{Agreement, Goal, Peer, PeerReport, Peers, RejoinBlocked, agreed};
use crate::journal::{Generation, Journal};

/// The name under which a rejoin that cannot start is reported.
pub(super) const REJOIN_PART: &str = "the rejoin";

/// How a node without its journal gets the journal back.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum RejoinMode {
    /// The node fetches the journal, because the configuration or an operator has allowed it.
    Allowed,
    /// The node waits for `journalnode rejoin`.
    OnCommand,
    /// The node has no syncer, no peers, or no directory in which it may create the journal.
    Unavailable,
}

/// An unformatted node that is rejoining the quorum. The node stays unformatted until the last
/// step, so it rejects every writer in the meantime. After a restart, the rejoin starts over.
pub(super) struct Rejoining {
    /// The generation in which the journal was found unformatted. In a later generation, the node
    /// may have acknowledged edits that the goal does not cover.
    pub(super) generation: Generation,
    /// The time at which the journal was found unformatted. A node can lose its directory while it
    /// is running, and a writer may still count its earlier responses toward a quorum.
    started: Instant,
    /// Whether the node rejoins without a permit from `journalnode rejoin`.
    is_automatic: bool,
    /// The goal, and the namespace to which the goal and the fetched segments belong.
    goal: Option<(Goal, StorageInfo)>,
    fetched: BTreeSet<SegmentFile>,
    /// The last message logged, used to suppress duplicates.
    last_message: String,
}

impl Rejoining {
    /// Starts a rejoin, and clears the progress that an earlier rejoin has reported.
    pub(super) fn start(journal: &Journal, generation: Generation, is_automatic: bool) -> Self {
        journal.catch_up.clear_rejoin_status();
        journal.metrics().back_filled(0, 0);
        Self {
            generation,
            started: Instant::now(),
            is_automatic,
            goal: None,
            fetched: BTreeSet::new(),
            last_message: String::new(),
        }
    }

    /// Takes the next step. The peers are queried only once `settle` has passed.
    pub(super) async fn advance(
        &mut self,
        peers: &Peers,
        journal: &Arc<Journal>,
        settle: Duration,
    ) {
        if let Some(refusal) = journal.creation.refusal() {
            return journal.failed_parts.set(REJOIN_PART, refusal);
        }
        journal.creation.verify_rejoin_permit();
        journal
            .failed_parts
            .record(REJOIN_PART, journal.creation.accept_rejoin_request().as_ref().err());
        if !self.is_allowed(journal) {
            self.await_permit(journal);
        } else if self.started.elapsed() >= settle {
            self.attempt(peers, journal).await;
        } else {
            let text = format!(
                "the journal is not formatted; waiting {settle:?} before looking for a majority of \
                 peers"
            );
            self.log_once(journal, text);
        }
    }

    pub(super) fn is_allowed(&self, journal: &Journal) -> bool {
        self.is_automatic || journal.creation.has_rejoin_permit()
    }

    /// Forgets the fetched segments, because the next permit may be for another disk.
    fn await_permit(&mut self, journal: &Journal) {
        self.fetched.clear();
        journal.metrics().back_filled(0, 0);
        let text = format!(
            "the journal is not formatted. Unless the cluster is new, check that the disk of {} \
             is mounted. If the disk was replaced or emptied, run `journalnode rejoin`",
            journal.files().root().display()
        );
        journal.catch_up.clear_rejoin_status();
        self.log_change(journal, text);
    }

    async fn attempt(&mut self, peers: &Peers, journal: &Arc<Journal>) {
        let answers = peers.all.iter().enumerate().map(|(index, peer)| async move {
            let answer = request_report(index, peer, &peers.fetcher).await;
            peer.note(answer.as_ref().err());
            answer.ok().flatten()
        });
        let reports: Vec<_> = join_all(answers).await.into_iter().flatten().collect();
        let agreement = match agreed(peers.nodes, &reports) {
            Ok(agreement) => agreement,
            Err(blocked) => return self.wait(journal, &blocked),
        };
        let goal = self.fix_goal(&agreement);
        if !self.fetch(peers, journal, &agreement, &reports).await {
            return;
        }
        match goal.reached(&agreement) {
            Ok(rejoin) => self.rejoin(journal, &rejoin).await,
            Err(blocked) => self.wait(journal, &blocked),
        }
    }

    /// Sets the goal unless it is already set for the peers' namespace, and returns the goal.
    fn fix_goal(&mut self, agreement: &Agreement) -> Goal {
        if let Some((goal, namespace)) = &self.goal
            && is_same_namespace(namespace, &agreement.namespace)
        {
            return goal.clone();
        }
        // Segments of different namespaces can have the same name.
        self.fetched.clear();
        let goal = Goal::of(agreement);
        self.goal = Some((goal.clone(), agreement.namespace.clone()));
        goal
    }

    /// Fetches the segments that this node lacks, each from any peer that has it.
    async fn fetch(
        &mut self,
        peers: &Peers,
        journal: &Arc<Journal>,
        agreement: &Agreement,
        reports: &[PeerReport],
    ) -> bool {
        let id = journal.id();
        if let Err(error) = journal.blocking().run(|| journal.files().create_sync_dir()) {
            self.log_once(journal, format!("cannot create edits.sync: {error}"));
            return false;
        }
        let total = agreement.segments.len();
        for (done, segment) in agreement.segments.iter().enumerate() {
            journal.metrics().back_filled(done as u64, total as u64);
            if self.fetched.contains(segment) {
                continue;
            }
            info!(journal = %id, "back-filling {segment} ({done} of {} fetched so far)",
                counted(total, "segment"));
            journal.catch_up.note_rejoin(format!("back-filling {segment}"));
            if !fetch_from_any(peers, journal, agreement, reports, *segment).await {
                journal.catch_up.note_rejoin(format!(
                    "cannot fetch {segment} from any peer; see the JournalNode's log"
                ));
                return false;
            }
            self.fetched.insert(*segment);
        }
        journal.metrics().back_filled(total as u64, total as u64);
        true
    }

    async fn rejoin(&mut self, journal: &Arc<Journal>, rejoin: &Rejoin) {
        // The disk may have changed during the downloads.
        journal.creation.verify_rejoin_permit();
        if !self.is_allowed(journal) {
            return self.await_permit(journal);
        }
        let rejoined = journal.change_in(self.generation, |state| engine::rejoin(state, rejoin));
        if let Err(failure) = rejoined.await {
            // An operator may have emptied edits.sync, so all segments must be fetched again.
            self.fetched.clear();
            return self.log_once(journal, format!("cannot rejoin the quorum: {failure}"));
        }
        rejoin.segments.iter().for_each(|_| journal.metrics().edit_log_synced());
        // The segments are in current/ now.
        if let Err(error) = journal.blocking().run(|| journal.files().remove_sync_dir()) {
            warn!(journal = %journal.id(), "cannot remove edits.sync: {error}");
        }
        journal.catch_up.note_rejoined();
    }

    fn wait(&mut self, journal: &Journal, why: &RejoinBlocked) {
        if matches!(why, RejoinBlocked::InProgress(_)) {
            journal.catch_up.note_rejoin_awaits_roll();
        }
        self.log_once(
            journal,
            format!("the journal is not formatted and cannot rejoin the quorum yet: {why}"),
        );
    }

    fn log_once(&mut self, journal: &Journal, text: String) {
        journal.catch_up.note_rejoin(text.clone());
        self.log_change(journal, text);
    }

    fn log_change(&mut self, journal: &Journal, text: String) {
        if text != self.last_message {
            info!(journal = %journal.id(), "{text}");
            self.last_message = text;
        }
    }
}

async fn fetch_from_any(
    peers: &Peers,
    journal: &Arc<Journal>,
    agreement: &Agreement,
    reports: &[PeerReport],
    segment: SegmentFile,
) -> bool {
    let has = |peer: &&PeerReport| {
        peer.logs
            .iter()
            .any(|log| !log.in_progress && (log.start, log.end) == (segment.first, segment.last))
    };
    for report in reports.iter().filter(has) {
        let Some(peer) = peers.all.get(report.peer) else { continue };
        let url = peer.segment_url(&report.url, segment.first, &agreement.namespace);
        let Some(url) = url else { continue };
        match peers
            .fetcher
            .fetch_finalized(journal.files(), segment, &url, journal.blocking())
            .await
        {
            Ok(()) => return true,
            Err(error) => warn!(journal = %journal.id(), "cannot fetch {segment}: {error}"),
        }
    }
    false
}

/// Requests a peer's report. Returns `None` if the peer does not report its URL or its namespace.
/// Returns an error if the peer is unformatted, because it then refuses the request.
async fn request_report(
    index: usize,
    peer: &Peer,
    fetcher: &SegmentFetcher,
) -> Result<Option<PeerReport>, ClientError> {
    let (manifest, url) = peer.manifest(true).await?;
    let Some(url) = url else { return Ok(None) };
    let namespace = request_namespace(peer, fetcher, &url).await?;
    let promised = peer.promised().await?;
    Ok(namespace.map(|namespace| PeerReport {
        peer: index,
        namespace,
        promised,
        committed_txid: manifest.committed_txid,
        logs: manifest.logs,
        url,
    }))
}

async fn request_namespace(
    peer: &Peer,
    fetcher: &SegmentFetcher,
    url: &str,
) -> Result<Option<StorageInfo>, ClientError> {
    match peer.namespace().await? {
        Some(namespace) => Ok(Some(namespace)),
        None => probe(peer, fetcher, url).await,
    }
}

/// Discovers the namespace of a Hadoop 3.4 peer by requesting a segment with a deliberately wrong
/// namespace. The resulting error page contains the peer's own namespace.
async fn probe(
    peer: &Peer,
    fetcher: &SegmentFetcher,
    url: &str,
) -> Result<Option<StorageInfo>, ClientError> {
    let c_time = peer.c_time().await?;
    let layout_version = LayoutVersion::CURRENT;
    let foreign = StorageInfo { layout_version, namespace_id: 0, cluster_id: "?".into(), c_time };
    let Some(url) = peer.segment_url(url, TxId(1), &foreign) else { return Ok(None) };
    let page = fetcher.refusal_page(&url).await.unwrap_or_default();
    Ok(namespace_of_refusal(&page).map(|(namespace_id, cluster_id)| StorageInfo {
        namespace_id,
        cluster_id,
        ..foreign
    }))
}

/// The timeout for fetching the error page that contains a peer's namespace.
const ERROR_PAGE_TIMEOUT: Duration = Duration::from_secs(10);

/// Returns the namespace of a journal as reported by one node, which may run `journalnode` or
/// Hadoop's JournalNode. Returns `None` if the node does not report its namespace, and an error if
/// the journal is not formatted on that node.
pub async fn namespace_of_node(
    node: Target,
    journal: &JournalId,
    nameservice: Option<String>,
    identity: Identity,
    credentials: &Credentials,
) -> Result<Option<StorageInfo>, ClientError> {
    let peer = Peer::new(node, journal.clone(), nameservice, identity);
    let (_, Some(url)) = peer.manifest(true).await? else { return Ok(None) };
    let fetcher = SegmentFetcher::new(ERROR_PAGE_TIMEOUT).with_credentials(credentials);
    request_namespace(&peer, &fetcher, &url).await
}

/// Matches the HTML or plain-text error that a JournalNode sends to a caller from another namespace
/// (`GetJournalEditServlet.checkStorageInfoOrSendError`). This error is the only way to learn the
/// namespace of a Hadoop 3.4 JournalNode.
static REFUSAL: LazyLock<Option<Regex>> = LazyLock::new(|| {
    let quote = "(?:'|&apos;|&#0?39;|&#x27;)";
    let name = "[^'&<>\\s]+";
    Regex::new(&format!("namespaceId {quote}(-?\\d+) and clusterId {quote}({name}){quote}")).ok()
});

/// Extracts the namespace ID and the cluster ID from the error page.
pub(super) fn namespace_of_refusal(page: &str) -> Option<(i32, String)> {
    let found = REFUSAL.as_ref()?.captures(page)?;
    Some((found.get(1)?.as_str().parse().ok()?, found.get(2)?.as_str().to_owned()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_refusal_names_namespace_and_cluster() {
        for quote in ["'", "&apos;", "&#39;"] {
            let page = format!(
                "<tr><th>MESSAGE:</th><td>This node has namespaceId {quote}-42 and clusterId \
             {quote}CID-a-1{quote} but the requesting node expected {quote}0{quote}"
            );
            assert_eq!(namespace_of_refusal(&page), Some((-42, "CID-a-1".to_owned())));
        }
        assert_eq!(namespace_of_refusal("namespaceId '99999999999 and clusterId 'x'"), None);
        assert_eq!(namespace_of_refusal("Not Found"), None);
    }
}
