//! Runs the roll requests, the shutdown guard and the readiness check for all configured journals.

use std::future::pending;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use futures_util::future::join_all;
use hadoop_conf::Configuration;
use hadoop_conf::nameservices::SharedEditsError;
use hadoop_peers::configured::ConfiguredJournal;
use hadoop_peers::poller::ClusterAccess;
use hadoop_peers::restart::{NameNodes, QuorumProbe};
use hadoop_process::task::spawn_blocking;
use journalnode_log::types::JournalId;
use tokio::time::{sleep, timeout};
use tokio_util::sync::{CancellationToken, DropGuard};
use tracing::warn;

use super::commit_check::confirm_last_batches;
use super::lag_check::LagCheck;
use super::missing_journal::MissingJournal;
use super::resumption;
use super::roll_requester::RollRequester;
use super::shutdown_guard::{GuardedJournal, await_safe_shutdown};
use super::start_check::StartCheck;
use crate::journal::Journal;
use crate::node::JournalNode;
use crate::sync::is_self;

/// How often to check whether a client request has loaded a journal that this node was not expected
/// to host.
const LOAD_POLL_INTERVAL: Duration = Duration::from_secs(5);

/// The timeout for searching the edits directories, one of which may be on a disk that hangs.
const DISK_TIMEOUT: Duration = Duration::from_millis(500);

/// The settings for safe restarts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct RestartOptions {
    /// `dfs.journalnode.restart.request-roll`.
    pub(crate) requests_rolls: bool,
    /// `dfs.journalnode.restart.resume-segment`.
    pub(crate) resumes_segments: bool,
    /// `dfs.journalnode.restart.shutdown-wait`. Zero disables the wait.
    pub(crate) shutdown_wait: Duration,
}

/// Coordinates restarts of this JournalNode so that they do not break a quorum.
#[derive(derive_more::Debug)]
#[debug("RestartCoordinator({options:?})")]
pub(crate) struct RestartCoordinator {
    node: Arc<JournalNode>,
    /// The address of this node's RPC server.
    own: SocketAddr,
    /// The user name with which this process authenticates to the NameNodes.
    user: String,
    options: RestartOptions,
    journals: Vec<CoordinatedJournal>,
}

struct CoordinatedJournal {
    probe: QuorumProbe,
    namenodes: NameNodes,
    missing: MissingJournal,
    lag: LagCheck,
    start: StartCheck,
    /// Cancelled once this journal no longer delays the daemon's startup notification.
    caught_up: CancellationToken,
}

impl CoordinatedJournal {
    fn has_peers(&self) -> bool {
        let address = &self.probe.journal.address;
        address.has_group_names || address.written.journal_nodes.len() > 1
    }
}

impl RestartCoordinator {
    /// Creates the coordinator without calling any server. A journal whose settings are invalid is
    /// left out with a warning.
    pub(crate) fn new(
        conf: &Configuration,
        node: Arc<JournalNode>,
        own: SocketAddr,
        access: &ClusterAccess,
        user: String,
        options: RestartOptions,
    ) -> Self {
        let coordinated = |journal: ConfiguredJournal| CoordinatedJournal {
            namenodes: NameNodes::new(journal.namenodes.clone(), access.to_namenodes.clone()),
            lag: LagCheck::new(conf, &journal, access),
            start: StartCheck::new(conf, &journal, access),
            probe: QuorumProbe::new(conf, journal, access),
            missing: MissingJournal::default(),
            caught_up: CancellationToken::new(),
        };
        let (journals, errors) = ConfiguredJournal::readable(conf);
        for error in errors {
            warn!("cannot coordinate safe restarts for a journal: {error}");
            // Another nameservice may share its edits without JournalNodes.
            if journals.is_empty() || !matches!(error, SharedEditsError::Uri(_)) {
                node.failed_parts.set("the coordination of restarts", error);
            }
        }
        node.are_roll_requests_off.store(!options.requests_rolls, Relaxed);
        Self { node, own, user, options, journals: journals.into_iter().map(coordinated).collect() }
    }

    fn with_namenodes(&self) -> impl Iterator<Item = &CoordinatedJournal> {
        self.journals.iter().filter(|journal| !journal.probe.journal.namenodes.is_empty())
    }

    fn requester<'a>(&'a self, journal: &'a CoordinatedJournal) -> Option<RollRequester<'a>> {
        let CoordinatedJournal { probe, namenodes, .. } = journal;
        let can_request = self.options.requests_rolls && !probe.journal.namenodes.is_empty();
        can_request.then(|| RollRequester::new(probe, namenodes, &self.user))
    }

    /// Learns the peers' committed transactions, confirms the resumed segments and the last
    /// batches, and requests a roll whenever the writer excludes this node.
    pub(crate) async fn keep_in_sync(&self) {
        let follow = async |journal: &CoordinatedJournal| {
            let mut caught_up = Some(journal.caught_up.clone().drop_guard());
            let local = self.load(&journal.probe, &mut caught_up).await;
            let rolls = async {
                let caught_up = caught_up.take();
                self.resume(journal).await;
                let Some(mut requester) = self.requester(journal) else { return };
                requester.catch_up_after_start(&local).await;
                drop(caught_up);
                requester.follow(&local).await;
            };
            let commits = async {
                if journal.has_peers() && local.status().cache_bytes.is_some() {
                    confirm_last_batches(&journal.probe, &local).await;
                }
            };
            let start = async {
                if journal.has_peers() {
                    journal.start.learn_commits(&local).await;
                }
            };
            tokio::join!(rolls, commits, start);
        };
        join_all(self.journals.iter().map(follow)).await;
    }

    /// Whether a journal's segment may be resumed. A journal on a single node has no peer that
    /// could confirm the segment.
    fn is_resumable(&self, journal: &CoordinatedJournal) -> bool {
        self.options.resumes_segments && journal.has_peers()
    }

    async fn resume(&self, journal: &CoordinatedJournal) {
        let Some(local) = self.node.loaded_by_name(journal.probe.journal.id()) else { return };
        if !self.is_resumable(journal) {
            local
                .writer
                .claim
                .abandon("resumption is turned off, or the journal has no other node");
        }
        resumption::settle(&journal.probe, &journal.namenodes, &local, self.node.instance).await;
    }

    /// Waits until the startup check of each journal has either brought this node in sync or
    /// failed.
    pub(crate) async fn caught_up(&self) {
        join_all(self.with_namenodes().map(|journal| journal.caught_up.cancelled())).await;
    }

    /// Loads the journal if this node hosts it. Otherwise, releases `caught_up` and waits until a
    /// client request has loaded the journal.
    async fn load(&self, probe: &QuorumProbe, caught_up: &mut Option<DropGuard>) -> Arc<Journal> {
        let ConfiguredJournal { nameservice, .. } = &probe.journal;
        if (self.has_version_file(probe).await == Some(true) || self.is_listed(probe).await)
            && let Ok(journal) = self.node.journal(probe.journal.id(), nameservice.as_deref()).await
        {
            return journal;
        }
        caught_up.take();
        loop {
            match self.node.loaded_by_name(probe.journal.id()) {
                Some(journal) => return journal,
                None => sleep(LOAD_POLL_INTERVAL).await,
            }
        }
    }

    /// Whether the journal is formatted on this node; `None` if the disk does not respond.
    async fn has_version_file(&self, probe: &QuorumProbe) -> Option<bool> {
        let Ok(id) = JournalId::new(probe.journal.id()) else { return Some(false) };
        let node = Arc::clone(&self.node);
        let look = move || {
            let base = node.directories().existing(&id);
            base.is_some_and(|base| base.join(id.as_str()).join("current/VERSION").is_file())
        };
        timeout(DISK_TIMEOUT, spawn_blocking(look)).await.ok()?.ok()
    }

    /// Whether the journal's `qjournal://` URI lists this node.
    async fn is_listed(&self, probe: &QuorumProbe) -> bool {
        let addresses = probe.addresses().await;
        let checks = addresses.iter().map(|address| is_self(&address.host, address.port, self.own));
        join_all(checks).await.contains(&true)
    }

    /// Delays a shutdown for as long as it would break the quorum of a writer. Returns early if
    /// `interrupt` completes. A journal whose NameNodes are unknown causes no delay, because this
    /// node could not request the roll that would end the delay.
    pub(crate) async fn await_safe_shutdown(&self, interrupt: impl Future<Output = ()>) {
        let wait = self.options.shutdown_wait;
        let is_on = !wait.is_zero();
        let journals = self.with_namenodes().filter(|_| is_on).map(|journal| {
            GuardedJournal::new(&journal.probe, &journal.namenodes, self.requester(journal), wait)
        });
        let guard = await_safe_shutdown(&self.node, journals.collect(), wait, interrupt);
        // The quorum may need a segment that was not confirmed yet when the signal arrived.
        let resume = async {
            join_all(self.journals.iter().map(|journal| self.resume(journal))).await;
            pending::<()>().await;
        };
        tokio::select! {
            biased;
            () = guard => {}
            () = resume => {}
        }
    }

    /// Closes the journals after the servers have stopped.
    pub(crate) async fn close_journals(&self) {
        let writer_max_idle = |id: &JournalId| {
            let journal = self.journals.iter().find(|it| it.probe.journal.id() == id.as_str())?;
            self.is_resumable(journal).then_some(journal.probe.writer_max_idle)
        };
        self.node.close_with(writer_max_idle).await;
    }

    /// Returns the journals that look ready on this node, but that `journalnode status` would not
    /// count as in sync, each with an explanation.
    pub(crate) async fn lagging_journals(&self) -> Vec<(String, String)> {
        let check = async |journal: &CoordinatedJournal| {
            let local = self.node.loaded_by_name(journal.probe.journal.id())?;
            let reason = journal.lag.check(&local, &journal.namenodes, self.node.instance).await?;
            Some((local.id().to_string(), reason))
        };
        join_all(self.journals.iter().map(check)).await.into_iter().flatten().collect()
    }

    /// Returns the journals that this node should host but has lost, each with an explanation.
    pub(crate) async fn missing_journals(&self) -> Vec<(String, String)> {
        let check = async |journal: &CoordinatedJournal| {
            let id = journal.probe.journal.id();
            let is_missing = match self.node.loaded_by_name(id) {
                Some(loaded) => !loaded.status().is_formatted(),
                None => {
                    self.has_version_file(&journal.probe).await == Some(false)
                        && self.is_expected(journal).await
                }
            };
            if !is_missing {
                return None;
            }
            let reason = journal.missing.check(&journal.probe, self.node.rejoin_mode(id)).await;
            Some((id.to_owned(), reason?))
        };
        join_all(self.journals.iter().map(check)).await.into_iter().flatten().collect()
    }

    /// Whether this node is expected to host a journal. A node that does not appear in any
    /// journal's address list, for example because of NAT, may be expected to host any journal.
    async fn is_expected(&self, journal: &CoordinatedJournal) -> bool {
        let lists = self.journals.iter().map(|other| self.is_listed(&other.probe));
        self.is_listed(&journal.probe).await || !join_all(lists).await.contains(&true)
    }
}
