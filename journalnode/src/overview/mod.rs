//! The cluster overview that a JournalNode serves.
//!
//! A failover controller assembles the overview from the reports of all JournalNodes. A JournalNode
//! relays the controller's response ([`OverviewRelay`]). If no controller responds, the JournalNode
//! builds the overview from its own observations.

use std::sync::Arc;
use std::sync::atomic::AtomicUsize;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use futures_util::future::{join_all, select_ok};
use hadoop_conf::Configuration;
use hadoop_conf::nameservices::internal_nameservices;
use hadoop_health::model::{ClusterInfo, EnsembleInfo, NameserviceInfo};
use hadoop_health::overview::{Overview, Response};
use hadoop_health::poll::{NameservicePoller, judge_cluster};
use hadoop_health::poll_cache::PollCache;
use hadoop_ipc::client::Identity;
use hadoop_peers::journal_client::Caller;
use hadoop_peers::poller::{ClusterAccess, Reader};
use hadoop_peers::state::{Hours, JournalInfo, PollError, PollErrorKind};
use hadoop_peers::web::Credentials;
use hadoop_process::tools::time::now_ms;
use tokio::sync::Semaphore;
use tokio::time::{sleep, timeout};

use crate::journal::Journal;
use crate::node;
use crate::report::report;

/// The number of controllers from which an overview is requested at the same time. Each of them
/// polls every NameNode of the federation.
const MAX_PARALLEL_REQUESTS: usize = 2;

/// The timeout for finding another controller that returns an overview.
const SEARCH_TIMEOUT: Duration = Duration::from_secs(5);

/// Relays the cluster overview from a failover controller, which has access to ZooKeeper, unlike
/// this node. If no controller responds, the relay polls the NameNodes and JournalNodes itself.
#[derive(derive_more::Debug)]
#[debug("OverviewRelay({latest:?})")]
pub struct OverviewRelay {
    node: Arc<node::JournalNode>,
    nameservices: Vec<NameservicePoller>,
    /// The index of the most recently responsive controller in the list of all nameservices'
    /// controllers.
    preferred: AtomicUsize,
    latest: PollCache<Response>,
}

impl OverviewRelay {
    /// Creates a relay. It sends no requests until the first read.
    pub fn new(
        conf: &Configuration,
        node: Arc<node::JournalNode>,
        to_namenodes: &Identity,
        to_journalnodes: &Identity,
    ) -> Self {
        let credentials = Credentials::from_conf(conf);
        Self::with_credentials(conf, node, to_namenodes, to_journalnodes, &credentials)
    }

    /// Like [`Self::new`], for a node that must authenticate to web servers.
    pub(crate) fn with_credentials(
        conf: &Configuration,
        node: Arc<node::JournalNode>,
        to_namenodes: &Identity,
        to_journalnodes: &Identity,
        credentials: &Credentials,
    ) -> Self {
        let access = ClusterAccess {
            to_journalnodes: (Caller::JournalNode, to_journalnodes.clone()),
            to_namenodes: to_namenodes.clone(),
            credentials: credentials.clone(),
        };
        // An invalid key that only affects the overview page must not stop the node.
        let names = internal_nameservices(conf).unwrap_or_default();
        Self {
            nameservices: names
                .iter()
                .map(|name| NameservicePoller::new(conf, name, &access, Reader::Page))
                .collect(),
            node,
            preferred: AtomicUsize::default(),
            latest: PollCache::default(),
        }
    }

    /// Returns the data for the overview page. All callers share the result of a single poll.
    pub async fn read(&self) -> Response {
        Response::clone(&*self.latest.read(self.collect()).await)
    }

    async fn collect(&self) -> Response {
        match self.of_controller().await {
            Some(json) => Response::relayed_data(json),
            None => Response::data(&Overview::from(&self.of_this_node().await)),
        }
    }

    /// Fetches the overview from the controller that responded last. The other controllers are
    /// tried only if that request fails.
    async fn of_controller(&self) -> Option<String> {
        let all: Vec<_> =
            self.nameservices.iter().flat_map(NameservicePoller::controllers).collect();
        let preferred = self.preferred.load(Relaxed);
        if let Some(overview) = all.get(preferred)?.overview().await {
            return Some(overview);
        }
        let others = all.iter().enumerate().filter(|(at, _)| *at != preferred);
        let permits = &Semaphore::new(MAX_PARALLEL_REQUESTS);
        let ask = others.map(|(at, one)| {
            Box::pin(async move {
                // A dead host must not hold a permit until its request times out.
                one.exportable_nameservices().await.ok_or(())?;
                let _permit = permits.acquire().await;
                one.overview().await.map(|found| (at, found)).ok_or(())
            })
        });
        let asked: Vec<_> = ask.collect();
        if asked.is_empty() {
            return None;
        }
        let ((at, overview), _) = timeout(SEARCH_TIMEOUT, select_ok(asked)).await.ok()?.ok()?;
        self.preferred.store(at, Relaxed);
        Some(overview)
    }

    async fn of_this_node(&self) -> ClusterInfo {
        let polls = self.nameservices.iter().map(|one| one.poll(async { None }));
        let mut nameservices = join_all(polls).await;
        if nameservices.is_empty() {
            // A JournalNode's configuration does not have to list any nameservices.
            nameservices = self.node.loaded().iter().map(alone).collect();
        }
        let why = "A JournalNode does not contact ZooKeeper. Run `zkfc-rs status` to see the \
            election state.";
        for nameservice in &mut nameservices {
            nameservice.election = Err(PollError::new(PollErrorKind::Unavailable, why));
        }
        let by = rustix::system::uname().nodename().to_string_lossy().into_owned();
        judge_cluster(by.into(), nameservices, EnsembleInfo::default(), self.nameservices.iter())
    }
}

/// Returns the overview of a journal whose nameservice is unknown.
fn alone(journal: &Arc<Journal>) -> NameserviceInfo {
    let report = report(journal);
    let committed_txid = report.committed_txid;
    let compared = JournalInfo::compare(vec![report.into()], committed_txid, false, now_ms());
    NameserviceInfo {
        // This node does not know how many other nodes there are.
        journal: JournalInfo { needed: None, ..compared },
        ..NameserviceInfo::new(journal.id().as_str().into())
    }
}

/// Samples all journals at wall-clock multiples of [`Hours::STEP_MS`].
pub(crate) async fn take_samples(node: Arc<node::JournalNode>) {
    loop {
        sleep(Duration::from_millis(Hours::STEP_MS - now_ms() % Hours::STEP_MS)).await;
        for journal in node.loaded() {
            let lag_txns = u64::try_from(journal.status().lag_txns).unwrap_or(0);
            journal.metrics().take_sample(now_ms(), lag_txns);
        }
    }
}
