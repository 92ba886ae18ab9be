//! Runs the surveys of the JournalNodes, ZooKeeper and the NameNodes that the engine requests
//! before a failover.

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::{join_all, try_join_all};
use hadoop_conf::QuorumJournalUri;
use hadoop_conf::journal_nodes::SharedJournal;
use hadoop_ipc::net::resolve;
use parking_lot::Mutex;
use tokio::time::{Instant, timeout};
use tracing::warn;

use super::peer::{Peer, PortState};
use crate::election::{JournalNodeCount, Observed, Standby, Survey, SurveyPurpose};
use crate::journals::{HadoopNodes, JournalQuorum};
use crate::namenode::{CallOptions, NameNode};
use crate::settings::{ControllerSettings, SiteFiles};
use crate::types::ServiceState;
use crate::zookeeper::ZooKeeperSession;

/// The timeout for connecting to a JournalNode.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);

/// The lowest timeout for a JournalNode's response before a takeover. A slow response does not show
/// that the node could not start a segment in time.
const MIN_TAKEOVER_TIMEOUT: Duration = Duration::from_secs(20);

/// The timeout for each server's response before a step-down. It is short because a caller is
/// waiting for the step-down.
const STEP_DOWN_TIMEOUT: Duration = Duration::from_secs(3);

/// The timeout for querying a NameNode's state.
/// A slower standby gets no head start in the election, and a stopping controller starts no
/// failover to it. Before a takeover, the local NameNode gets the health check's timeout instead.
const STATUS_TIMEOUT: Duration = Duration::from_secs(1);

/// How long a successful quorum check stays valid, so that a fast failover needs only one check.
const QUORUM_CHECK_TTL: Duration = Duration::from_secs(1);

/// Checks whether a majority of the nameservice's JournalNodes is available.
pub(super) struct QuorumCheck {
    journal: SharedJournal,
    nameservice: String,
    options: CallOptions,
    /// The NameNode's timeout for starting a segment.
    write_timeout: Duration,
    site_files: Arc<SiteFiles>,
    last_success: Mutex<Option<Instant>>,
    hadoop_nodes: HadoopNodes,
}

impl QuorumCheck {
    /// Returns `None` if the edits are not shared through JournalNodes.
    pub(super) fn new(settings: &ControllerSettings, options: &CallOptions) -> Option<Self> {
        Some(Self {
            journal: SharedJournal::new(&settings.conf, settings.journal.clone()?),
            nameservice: settings.local.id.nameservice.clone(),
            options: CallOptions { connect_timeout: CONNECT_TIMEOUT, ..options.clone() },
            write_timeout: settings.journal_timeout,
            site_files: Arc::clone(&settings.site_files),
            last_success: Mutex::default(),
            hadoop_nodes: HadoopNodes::default(),
        })
    }

    /// Checks the quorum before the next step of a takeover.
    pub(super) async fn before_takeover(&self) -> Result<(), String> {
        match *self.last_success.lock() {
            Some(at) if at.elapsed() < QUORUM_CHECK_TTL => return Ok(()),
            _ => {}
        }
        self.check_for_takeover().await
    }

    async fn check_for_takeover(&self) -> Result<(), String> {
        self.check(self.write_timeout.max(MIN_TAKEOVER_TIMEOUT), Some(self.write_timeout)).await
    }

    pub(super) fn forget(&self) {
        *self.last_success.lock() = None;
    }

    /// Checks the quorum and all host names before a planned failover. The caller cannot wait as long
    /// as a test write may take, so only the successor's controller tests the disks.
    async fn before_step_down(&self) -> Result<(), String> {
        let (quorum, names) =
            tokio::join!(self.check(STEP_DOWN_TIMEOUT, None), self.resolve_names());
        quorum.and(names)
    }

    /// Checks all host names, and counts the available JournalNodes, before a failover at a stop.
    async fn before_stop(&self) -> (Result<(), String>, Option<JournalNodeCount>) {
        let count_in = |journal| {
            JournalQuorum::new(&journal, &self.nameservice, &self.options)
                .count_available(STEP_DOWN_TIMEOUT)
        };
        let count = async {
            let count = count_in(self.journal.clone()).await;
            // As long as the old JournalNodes have a quorum, the NameNodes may still use them.
            if count.on_this_host + count.on_other_hosts <= count.configured / 2
                && let Some(written) = self.site_files.moved_journal().await
            {
                return count_in(SharedJournal { written, ..self.journal.clone() }).await;
            }
            count
        };
        let (names, count) = tokio::join!(self.resolve_names(), count);
        (names, Some(count))
    }

    /// A NameNode resolves the name of every JournalNode in each transition, and aborts if one
    /// lookup fails.
    async fn resolve_names(&self) -> Result<(), String> {
        let names = async {
            let Err(why) = check_names(&self.journal.written).await else { return Ok(()) };
            check_names(&self.site_files.moved_journal().await.ok_or(why)?).await
        };
        // A slow lookup does not show that a name is missing.
        timeout(STEP_DOWN_TIMEOUT, names).await.unwrap_or(Ok(()))
    }

    async fn check(&self, limit: Duration, write_timeout: Option<Duration>) -> Result<(), String> {
        let check = |journal| {
            JournalQuorum::new(&journal, &self.nameservice, &self.options).check_available(
                limit,
                write_timeout,
                &self.hadoop_nodes,
            )
        };
        if let Err(why) = check(self.journal.clone()).await {
            // The JournalNodes may have moved to other hosts since this process started.
            let moved = self.site_files.moved_journal().await.ok_or(why)?;
            check(SharedJournal { written: moved, ..self.journal.clone() }).await?;
        }
        *self.last_success.lock() = Some(Instant::now());
        Ok(())
    }
}

async fn check_names(journal: &QuorumJournalUri) -> Result<(), String> {
    let lookups = journal.journal_nodes.iter().map(|node| resolve(&node.host, node.port));
    try_join_all(lookups).await.map(drop).map_err(|error| error.to_string())
}

/// Surveys the JournalNodes, ZooKeeper and the NameNodes at the same time.
pub(super) async fn survey(
    purpose: SurveyPurpose,
    session: Option<&ZooKeeperSession>,
    quorum: Option<&QuorumCheck>,
    own: &NameNode,
    health_timeout: Duration,
    peers: &[impl AsRef<Peer>],
) -> Survey {
    let journal = async {
        match (quorum, purpose) {
            (None, _) => (Ok(()), None),
            (Some(quorum), SurveyPurpose::Takeover) => (quorum.check_for_takeover().await, None),
            (Some(quorum), SurveyPurpose::StepDown) => (quorum.before_step_down().await, None),
            (Some(quorum), SurveyPurpose::Stop) => quorum.before_stop().await,
        }
    };
    let namenodes = async {
        // A takeover waits for a slow NameNode, because the promotion would have to wait too.
        let limit =
            if purpose == SurveyPurpose::Takeover { health_timeout } else { STATUS_TIMEOUT };
        let is_ready = match own.get_service_status(limit).await {
            Ok(status) => Observed::Known(status.not_ready_reason.is_none()),
            Err(_) => Observed::Unknown,
        };
        if is_ready != Observed::Known(false) && purpose == SurveyPurpose::Takeover {
            return (is_ready, Vec::new());
        }
        let standbys = join_all(peers.iter().map(|peer| as_standby(peer.as_ref()))).await;
        (is_ready, standbys.into_iter().flatten().collect())
    };
    let ((journal_quorum, journal_nodes), is_paused, (is_ready, standbys)) =
        tokio::join!(journal, read_pause(purpose, session), namenodes);
    Survey { journal_quorum, journal_nodes, is_paused, is_ready, standbys }
}

/// Reads the pause. This also shows whether ZooKeeper responds, which a session notices only after
/// several seconds.
async fn read_pause(purpose: SurveyPurpose, session: Option<&ZooKeeperSession>) -> Observed<bool> {
    let Some(ledger) = session.map(ZooKeeperSession::ledger) else { return Observed::Unknown };
    // Before a takeover, only the timeout of the ZooKeeper client applies.
    let limit = if purpose == SurveyPurpose::Takeover { Duration::MAX } else { STEP_DOWN_TIMEOUT };
    match timeout(limit, ledger.paused()).await {
        Ok(Ok(pause)) => Observed::Known(pause.is_some()),
        // A znode that this controller may not read must not block failovers forever.
        Ok(Err(problem)) if !problem.is_lost_contact() => {
            warn!(
                "cannot determine whether automatic failover is paused: {problem}; ignoring a \
                 possible pause. Check that the znode's ACL allows this controller to read it"
            );
            Observed::Known(false)
        }
        Ok(Err(_)) | Err(_) => Observed::Unknown,
    }
}

async fn as_standby(peer: &Peer) -> Option<Standby> {
    let client = peer.client_at(&peer.namenode().service_address);
    let (status, controller) = tokio::join!(
        client.get_service_status(STATUS_TIMEOUT),
        peer.controller_state(None, STATUS_TIMEOUT)
    );
    let status = status.ok().filter(|status| status.state == ServiceState::Standby)?;
    let is_ready = status.not_ready_reason.is_none();
    // A controller with `dfs.ha.zkfc.port` set to 0 cannot be probed, but may take a free lock.
    matches!(controller, PortState::Open | PortState::Unknown)
        .then(|| Standby { id: peer.namenode().id.clone(), is_ready })
}
