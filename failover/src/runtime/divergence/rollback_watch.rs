//! Collects the reports from which [`RollbackEvidence`] is built.

use std::time::Duration;

use futures_util::future::join_all;
use hadoop_peers::namenode::NameNodePages;
use hadoop_peers::web::Credentials;
use parking_lot::Mutex;
use tokio::time::Instant;
use tracing::info;

use super::rollback_evidence::{RollbackEvidence, UpgradeReport};
use crate::namenode::{CallOptions, NameNode, rpc_target};
use crate::runtime::namenodes::{NameNodes, Peers};
use crate::settings::NameNodeSettings;
use crate::simulation;
use crate::types::ServiceState;

/// The timeout of each request. A NameNode that responds later provides no evidence in that round.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);

/// How soon after the local NameNode's step-down its successor must report to count as that.
const SUCCESSOR_TIMEOUT: Duration = Duration::from_secs(60);

/// Compares the rolling upgrade of the local NameNode with that of the active NameNode.
pub(super) struct RollbackWatch {
    local: ReportSource,
    others: Vec<ReportSource>,
    peers: Peers,
    evidence: Mutex<RollbackEvidence>,
    /// The start of the latest poll, if the local NameNode was in no upgrade and has not failed since.
    without_upgrade_at: Mutex<Option<Instant>>,
    /// When the local NameNode was last active, until it fails or another active NameNode reports.
    active_at: Mutex<Option<Instant>>,
}

impl RollbackWatch {
    /// Returns `None` in a simulation, whose NameNodes have no web server.
    pub(super) fn new(namenodes: &NameNodes, options: &CallOptions) -> Option<Self> {
        let source = |namenode| ReportSource::new(namenode, options, &namenodes.web_credentials);
        simulation::host().is_none().then(|| Self {
            local: source(&namenodes.settings.local),
            others: namenodes.settings.peers.iter().map(source).collect(),
            peers: namenodes.peers(),
            evidence: Mutex::default(),
            without_upgrade_at: Mutex::default(),
            active_at: Mutex::default(),
        })
    }

    /// Whether a poll could find anything. A rollback restarts the active NameNode, so a standby that
    /// is in no upgrade needs another poll only after that, or after its own restart.
    pub(super) fn needs_poll(&self) -> bool {
        self.without_upgrade_at.lock().is_none_or(|at| self.peers.has_new_active_after(at))
    }

    /// Records that the local NameNode may have restarted.
    pub(super) fn note_failure(&self) {
        *self.without_upgrade_at.lock() = None;
        *self.active_at.lock() = None;
    }

    /// Whether the latest reports show that the local NameNode may have missed a rollback. That
    /// includes confirmed evidence, which can precede a finding and outlast it by one poll.
    pub(super) fn is_suspected(&self) -> bool {
        matches!(
            *self.evidence.lock(),
            RollbackEvidence::Suspected { .. } | RollbackEvidence::Confirmed { .. }
        )
    }

    /// Discards the evidence, because the history of an active NameNode is the valid one.
    pub(super) fn note_active(&self) {
        *self.active_at.lock() = Some(Instant::now());
        *self.evidence.lock() = RollbackEvidence::Absent;
    }

    /// Adds one round of reports, and returns whether the local NameNode has responded and has missed
    /// a rollback. The other NameNodes are polled only during a rolling upgrade.
    pub(super) async fn poll(&self) -> bool {
        let begun = Instant::now();
        let Some(standby) = self.standby_report().await else { return false };
        *self.without_upgrade_at.lock() = standby.status.started_ms.is_none().then_some(begun);
        let active = match standby.status.started_ms {
            Some(_) => self.active_report().await,
            None => None,
        };
        let mut evidence = self.evidence.lock();
        let mut next = evidence.add(&standby, active.as_ref());
        let active_at = self.active_at.lock().take_if(|_| active.is_some());
        if active_at.is_some_and(|at| at.elapsed() < SUCCESSOR_TIMEOUT) {
            next = next.after_step_down();
        }
        if let RollbackEvidence::Suspected { txid, .. } = next
            && next != *evidence
        {
            info!(
                "the NameNode still reports a rolling upgrade that the active NameNode has ended. \
                 That is normal after `finalize`, until the NameNode has passed transaction {txid}"
            );
        }
        *evidence = next;
        matches!(next, RollbackEvidence::Confirmed { .. })
    }

    /// Whether the local NameNode still reports an upgrade whose rollback it is known to have missed.
    pub(super) async fn is_still_confirmed(&self) -> bool {
        let evidence = *self.evidence.lock();
        let RollbackEvidence::Confirmed { started_ms } = evidence else { return false };
        let status = self.local.pages.rolling_upgrade().await;
        status.is_some_and(|status| status.started_ms == Some(started_ms))
    }

    async fn standby_report(&self) -> Option<UpgradeReport> {
        let pages = &self.local.pages;
        let status = pages.rolling_upgrade().await?;
        if status.started_ms.is_none() {
            // The transaction matters only during an upgrade.
            return Some(UpgradeReport { status, txid: 0 });
        }
        let txid = pages.figures().await.ok()?.last_txid?;
        Some(UpgradeReport { status: pages.rolling_upgrade().await?, txid })
    }

    /// Returns `None` in a split-brain, because the old active NameNode may have missed `prepare`.
    async fn active_report(&self) -> Option<UpgradeReport> {
        let roles = join_all(self.others.iter().map(ReportSource::is_active)).await;
        let mut actives = self.others.iter().zip(roles).filter(|(_, is_active)| *is_active);
        let (Some((active, _)), None) = (actives.next(), actives.next()) else { return None };
        let status = active.pages.rolling_upgrade().await?;
        let txid = active.pages.figures().await.ok()?.last_txid?;
        active.is_active().await.then_some(UpgradeReport { status, txid })
    }
}

/// The clients for one NameNode.
struct ReportSource {
    namenode: NameNode,
    pages: NameNodePages,
}

impl ReportSource {
    fn new(settings: &NameNodeSettings, options: &CallOptions, credentials: &Credentials) -> Self {
        let target = rpc_target(&settings.service_address);
        let servers = settings.web_servers().collect();
        Self {
            namenode: NameNode::new(settings.id.clone(), target, options),
            pages: NameNodePages::new(servers, REQUEST_TIMEOUT * 2, credentials),
        }
    }

    /// The web server shows the state "active" while the NameNode still replays edits, whereas this
    /// call waits for the end of the transition.
    async fn is_active(&self) -> bool {
        let status = self.namenode.get_service_status(REQUEST_TIMEOUT).await;
        status.is_ok_and(|status| status.state == ServiceState::Active)
    }
}
