//! Polls the JournalNodes of one journal.

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use hadoop_conf::journal_nodes::SharedJournal;
use hadoop_conf::keys::{JOURNALNODE_HTTP_ADDRESS, JOURNALNODE_HTTPS_ADDRESS};
use hadoop_conf::nameservices::is_https_only;
use hadoop_conf::{Configuration, HostPort, is_majority_lost};
use hadoop_ipc::client::{ClientError, Identity, Target};
use hadoop_ipc::net::resolve;
use hadoop_process::tools::time::now_ms;
use parking_lot::Mutex;
use tokio::time::sleep;

use super::journal_node::{Detail, JournalNodePoller};
use super::{ClusterAccess, Reader};
use crate::journal_client::{Caller, JournalNodeClient, test_login};
use crate::state::{
    AccessResult, ExpectedTxids, JournalAccess, JournalInfo, JournalNodeInfo, LogEnd, PollError,
    PollErrorKind, Sources, set_aside_foreign_nodes,
};
use crate::web::HttpClient;

/// The delay before a node is polled again. A node that is in sync receives a committed transaction
/// or a new segment within this time.
const RECHECK_DELAY: Duration = Duration::from_millis(400);

/// The time in which a cluster with clients is expected to write an edit.
const WRITE_WATCH_DELAY: Duration = Duration::from_millis(1200);

/// The delays for [`Reader::Restart`], which cannot afford to always wait for the full delay.
const SHORT_RECHECK_DELAYS: [Duration; 3] =
    [Duration::from_millis(10), Duration::from_millis(50), Duration::from_millis(250)];

/// The clients for the JournalNodes of a journal.
pub struct JournalPoller {
    journal: SharedJournal,
    nameservice: Option<String>,
    caller: (Caller, Identity),
    http: Arc<HttpClient>,
    reader: Reader,
    timeout: Duration,
    /// The scheme and port of the web server of a node that does not report them.
    default_web_server: Option<(&'static str, u16)>,
    nodes: Mutex<Arc<Vec<JournalNodePoller>>>,
}

/// The responses of the JournalNodes, before they are compared.
#[derive(Clone, Debug, Default)]
pub struct PolledJournal {
    nodes: Vec<JournalNodeInfo>,
    committed_txid: Option<u64>,
    newest: LogEnd,
    is_written_despite_refusals: bool,
}

impl PolledJournal {
    /// Whether the result of [`Self::compare`] depends on the NameNodes' roles.
    pub fn depends_on_writer(&self) -> bool {
        self.clone().compare(true).in_sync() != self.clone().compare(false).in_sync()
    }

    /// Compares the nodes with each other.
    pub fn compare(self, has_active_namenode: bool) -> JournalInfo {
        let Self { nodes, committed_txid, newest, is_written_despite_refusals } = self;
        JournalInfo {
            is_written_despite_refusals,
            ..JournalInfo::compare_with(
                nodes,
                committed_txid,
                newest,
                has_active_namenode,
                now_ms(),
            )
        }
    }
}

impl JournalPoller {
    /// Creates the clients without calling any server.
    pub fn new(
        journal: SharedJournal,
        nameservice: Option<&str>,
        access: &ClusterAccess,
        reader: Reader,
    ) -> Self {
        Self::with_timeout(journal, nameservice, access, reader, reader.timeout())
    }

    /// Creates the clients for [`Reader::Restart`].
    pub fn for_restarts(
        conf: &Configuration,
        journal: SharedJournal,
        nameservice: Option<&str>,
        access: &ClusterAccess,
        timeout: Duration,
    ) -> Self {
        let (scheme, key, port) = match is_https_only(conf) {
            Ok(true) => ("https", JOURNALNODE_HTTPS_ADDRESS, 8481),
            _ => ("http", JOURNALNODE_HTTP_ADDRESS, 8480),
        };
        let port = conf.socket_address(key, port).map_or(port, |address| address.port);
        let poller = Self::with_timeout(journal, nameservice, access, Reader::Restart, timeout);
        Self { default_web_server: Some((scheme, port)), ..poller }
    }

    pub(crate) fn with_timeout(
        journal: SharedJournal,
        nameservice: Option<&str>,
        access: &ClusterAccess,
        reader: Reader,
        timeout: Duration,
    ) -> Self {
        let page_timeout = if reader == Reader::Page { timeout / 2 } else { timeout };
        Self {
            journal,
            nameservice: nameservice.map(str::to_owned),
            caller: access.to_journalnodes.clone(),
            http: Arc::new(HttpClient::new(page_timeout, &access.credentials)),
            reader,
            timeout,
            default_web_server: None,
            nodes: Mutex::default(),
        }
    }

    /// Polls all JournalNodes. Their responses can straddle a write or an edit log roll, so a node
    /// that appears to lag or has no open segment is polled again.
    pub async fn poll(&self, sources: &Sources) -> PolledJournal {
        self.poll_for(self.reader, sources).await
    }

    /// Polls all JournalNodes at the level of detail that `reader` requires.
    pub async fn poll_for(&self, reader: Reader, sources: &Sources) -> PolledJournal {
        poll_nodes(&self.pollers().await.iter().collect::<Vec<_>>(), reader, sources).await
    }

    /// Returns the ID of the journal.
    pub fn journal_id(&self) -> &str {
        &self.journal.written.journal_id
    }

    /// Tests a download from this host. Returns only the results that apply to every host.
    pub async fn refused_downloads(&self) -> Vec<JournalAccess> {
        let pollers = self.pollers().await;
        let tests = pollers.iter().map(|it| test_login(&it.client, &self.http, self.timeout));
        let results = join_all(tests).await;
        let is_refused = results.iter().any(|access| access.result == AccessResult::NoDownload);
        if is_refused { results } else { Vec::new() }
    }

    /// Polls only the nodes with these addresses, so that the other nodes cannot delay the result.
    pub async fn poll_only(&self, addresses: &[String]) -> PolledJournal {
        let pollers = self.pollers().await;
        let wanted =
            pollers.iter().filter(|poller| addresses.contains(&poller.address.to_string()));
        poll_nodes(&wanted.collect::<Vec<_>>(), self.reader, &Sources::default()).await
    }

    /// Calls a method that only `journalnode` has, and returns whether the node knows the method.
    pub async fn call_extension(&self, address: &str, method: &str) -> Result<bool, ClientError> {
        match self.pollers().await.iter().find(|poller| poller.address.to_string() == address) {
            Some(poller) => Ok(poller.client.call_extension(method).await?.is_some()),
            None => Ok(false),
        }
    }

    /// Returns the addresses of all nodes.
    pub async fn addresses(&self) -> Vec<HostPort> {
        self.pollers().await.iter().map(|poller| poller.address.clone()).collect()
    }

    /// Returns the clients for the JournalNodes. The clients are recreated only if a DNS name that
    /// represents all nodes resolves to a different set of nodes.
    async fn pollers(&self) -> Arc<Vec<JournalNodePoller>> {
        let resolved = self.journal.resolve_apart().await;
        // A name that does not resolve is shown as an unresponsive node.
        let addresses = resolved.unwrap_or_else(|_| self.journal.written.clone()).journal_nodes;
        let mut known = self.nodes.lock();
        if !known.iter().map(|node| &node.address).eq(&addresses) {
            let pollers = addresses.into_iter().map(|address| {
                let client = JournalNodeClient::new(
                    Target::new(address.host.clone(), address.port),
                    &self.journal.written.journal_id,
                    self.nameservice.clone(),
                    self.caller.clone(),
                    self.timeout,
                );
                let web_server = self.default_web_server.map(|(scheme, port)| {
                    format!("{scheme}://{}", HostPort { host: address.host.clone(), port })
                });
                JournalNodePoller::new(
                    address,
                    client,
                    Arc::clone(&self.http),
                    web_server,
                    self.timeout,
                )
            });
            *known = Arc::new(pollers.collect());
        }
        Arc::clone(&known)
    }
}

async fn poll_nodes(
    pollers: &[&JournalNodePoller],
    reader: Reader,
    sources: &Sources,
) -> PolledJournal {
    let (first, again, delays): (_, _, &[_]) = match reader {
        Reader::Page => (Detail::Summary, Detail::CurrentTxid, &[RECHECK_DELAY]),
        Reader::Tool => (Detail::Everything, Detail::Everything, &[RECHECK_DELAY]),
        Reader::Restart => (Detail::ExactTxid, Detail::ExactTxid, &SHORT_RECHECK_DELAYS),
    };
    let mut nodes = join_all(pollers.iter().map(|poller| poller.poll(first, sources))).await;
    set_aside_foreign_nodes(&mut nodes);
    let expected = ExpectedTxids::of(&nodes);
    let newest = LogEnd::of(&nodes);
    let is_doubtful = |node: &JournalNodeInfo| {
        let lags = node.last_txid.is_some() && node.last_txid < expected.highest();
        node.is_available()
            && match node.accepts_edits {
                // A node that has just restarted is expected to have no segment.
                Some(false) => reader != Reader::Restart,
                _ => lags || !newest.is_reached_by(node),
            }
    };
    let rechecks = pollers.iter().zip(&mut nodes).map(|(poller, node)| async {
        for delay in delays {
            if is_doubtful(node) {
                sleep(*delay).await;
                *node = poller.poll(again, sources).await;
            }
        }
    });
    join_all(rechecks).await;
    discount_aliases(pollers, &mut nodes).await;
    PolledJournal {
        is_written_despite_refusals: reader != Reader::Restart
            && is_written_despite_refusals(pollers, &nodes, sources).await,
        committed_txid: expected.committed(&nodes).filter(|txid| *txid > 0),
        newest,
        nodes,
    }
}

/// Watches a responsive node if so many others refuse connections that no quorum remains. New edits
/// show that the refusals may come from a firewall.
async fn is_written_despite_refusals(
    pollers: &[&JournalNodePoller],
    nodes: &[JournalNodeInfo],
    sources: &Sources,
) -> bool {
    let refuses = |node: &&JournalNodeInfo| {
        node.state.as_ref().is_err_and(|error| error.kind == PollErrorKind::Refused)
    };
    let witness = pollers.iter().zip(nodes).find(|(_, node)| node.is_available());
    let Some((poller, first)) =
        witness.filter(|_| is_majority_lost(nodes.iter().filter(refuses).count(), nodes.len()))
    else {
        return false;
    };
    sleep(WRITE_WATCH_DELAY).await;
    poller.poll(Detail::CurrentTxid, sources).await.last_txid > first.last_txid
}

/// If two names lead to one JournalNode, it is unknown which of the two nodes has responded.
async fn discount_aliases(pollers: &[&JournalNodePoller], nodes: &mut [JournalNodeInfo]) {
    let lookups = pollers.iter().zip(&*nodes).map(|(poller, node)| async {
        node.state.as_ref().ok()?;
        resolve(&poller.address.host, poller.address.port).await.ok()?.first().copied()
    });
    let sockets = join_all(lookups).await;
    for (node, socket) in nodes.iter_mut().zip(&sockets) {
        if let Some(shared) =
            socket.filter(|_| sockets.iter().filter(|it| *it == socket).count() > 1)
        {
            let why = format!("several JournalNodes resolve to {shared} on this host");
            node.state = Err(PollError::new(PollErrorKind::Unavailable, why));
        }
    }
}
