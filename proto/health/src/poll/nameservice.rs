//! Polls the NameNodes, controllers and JournalNodes of one nameservice, and combines their
//! responses.

use std::collections::BTreeMap;

use futures_util::FutureExt;
use futures_util::future::join_all;
use hadoop_conf::journal_nodes::SharedJournal;
use hadoop_conf::keys::{INTERNAL_NAMESERVICES, SHARED_EDITS_DIR};
use hadoop_conf::nameservices::namenode_ids;
use hadoop_conf::{Configuration, own_journal};
use hadoop_peers::ha_service::NameNodeState;
use hadoop_peers::namenode::UserCalls;
use hadoop_peers::poll_error::of_call;
use hadoop_peers::poller::{ClusterAccess, JournalPoller, PolledJournal, Reader};
use hadoop_peers::state::{JournalInfo, PollError, Sources, Text};
use hadoop_process::tools::time::now_ms;
use parking_lot::Mutex;

use super::ControllerPoller;
use super::namenode::{NameNodeAddresses, NameNodePoller, PolledNameNode};
use super::tailing::tailing_policy;
use super::transition::TransitionWatch;
use super::unsynced_edits::{SyncPolicy, UnsyncedEditsWatch};
use crate::model::{
    ClusterInfo, EnsembleInfo, Fact, FencingTest, NameNodeInfo, NameserviceInfo, ObserverLag,
    Pause, ServiceCheck, Stall, TailingPolicy,
};

/// The maximum gap between two polls for an outage to count as continuous.
const MAX_POLL_GAP_MS: u64 = 90_000;

/// The clients for the servers of one nameservice.
pub struct NameservicePoller {
    name: Text,
    is_declared_internal: bool,
    reader: Reader,
    namenodes: Vec<NameNodePoller>,
    journal: Result<JournalPoller, Text>,
    sync_policy: SyncPolicy,
    tailing: TailingPolicy,
    history: Mutex<EarlierPolls>,
    sources: Sources,
}

#[derive(Default)]
struct EarlierPolls {
    unsynced_edits: UnsyncedEditsWatch,
    /// The time since which every poll has found that no NameNode is serving writes.
    down_since_ms: Option<u64>,
    last_poll_ms: u64,
    had_unfinished_restore: bool,
    transition: TransitionWatch,
    /// For each observer that lacks committed transactions, its last transaction, and the time at
    /// which a poll first found it there.
    lagging_observers: BTreeMap<Text, (u64, u64)>,
}

impl NameservicePoller {
    /// Creates the clients without contacting any server. NameNodes without a valid address are
    /// skipped.
    pub fn new(conf: &Configuration, name: &str, access: &ClusterAccess, reader: Reader) -> Self {
        let ids = namenode_ids(conf, name).unwrap_or_default();
        let ids = if ids.is_empty() { vec![None] } else { ids.into_iter().map(Some).collect() };
        let namenodes = ids.into_iter().filter_map(|id| {
            let addresses = NameNodeAddresses::from_conf(conf, name, id.as_deref())?;
            Some(NameNodePoller::new(id.unwrap_or_default(), addresses, conf, access, reader))
        });
        let journal = own_journal(conf, name).map_err(|error| Text::from(error.to_string()));
        let journal = journal.map(|uri| {
            JournalPoller::new(SharedJournal::new(conf, uri), Some(name), access, reader)
        });
        Self {
            name: name.into(),
            is_declared_internal: conf
                .strings(INTERNAL_NAMESERVICES)
                .is_ok_and(|names| !names.is_empty()),
            reader,
            namenodes: namenodes.collect(),
            journal,
            sync_policy: SyncPolicy::from_conf(conf),
            tailing: tailing_policy(conf),
            history: Mutex::default(),
            sources: Sources::default(),
        }
    }

    /// Returns the tracker for the unresponsive servers of this nameservice.
    pub fn sources(&self) -> &Sources {
        &self.sources
    }

    /// Makes a tool's next poll read the NameNodes' DataNodes and settings again.
    pub fn forget_facts(&self) {
        self.namenodes.iter().for_each(NameNodePoller::forget_facts);
    }

    /// Returns the clients of the controllers.
    pub fn controllers(&self) -> impl Iterator<Item = &ControllerPoller> {
        self.namenodes.iter().map(|namenode| &namenode.controller)
    }

    /// Polls all servers at the same time. `lock_holder` yields the ID of the NameNode that holds
    /// the lock, with the port of its controller.
    pub async fn poll(
        &self,
        lock_holder: impl Future<Output = Option<(String, u16)>>,
    ) -> NameserviceInfo {
        let sources = &self.sources;
        let journal = async {
            match &self.journal {
                Ok(journal) => journal.poll(sources).await,
                Err(_) => PolledJournal::default(),
            }
        };
        let lock_holder = lock_holder.shared();
        let namenodes = join_all(self.namenodes.iter().map(|one| {
            let port = |holder: Option<(String, u16)>| Some(holder.filter(|it| it.0 == one.id)?.1);
            one.poll(lock_holder.clone().map(port), sources)
        }));
        let (journal, polled) = tokio::join!(journal, namenodes);
        let active = polled.iter().position(|one| one.info.is_active());
        let configuration_error = self.journal_error(active.map(|index| &polled[index].info));
        let journal =
            if configuration_error.is_some() { PolledJournal::default() } else { journal };
        let mut reports = polled.iter().filter_map(|one| one.controller.report.as_ref());
        let namenodes: Vec<_> = polled.iter().map(|one| combine(one, &polled)).collect();
        let with_writer = journal.clone().compare(active.is_some());
        let may_be_in_transition = self.history.lock().transition.observe(&namenodes, &with_writer);
        let mut nameservice = NameserviceInfo {
            is_declared_internal: self.is_declared_internal,
            tailing: self.tailing,
            namenodes,
            may_be_in_transition,
            remembered_pause: remembered_pause(&polled),
            failover: reports.find_map(|report| report.failover.clone()),
            journal: JournalInfo {
                is_other_journal: configuration_error.is_some() && self.journal.is_ok(),
                configuration_error,
                ..if may_be_in_transition { journal.compare(false) } else { with_writer }
            },
            ..NameserviceInfo::new(self.name.clone())
        };
        match active {
            Some(index) => self.check_active(&mut nameservice, index, &polled[index]).await,
            None => self.history.lock().unsynced_edits = UnsyncedEditsWatch::default(),
        }
        self.check_divergence(&mut nameservice, active).await;
        self.add_refused_downloads(&mut nameservice).await;
        self.add_finalized_segments(&mut nameservice).await;
        self.add_observer_lags(&mut nameservice);
        if active.is_none() {
            self.renew_transition_times(&mut nameservice).await;
        }
        self.add_down_since(&mut nameservice, &polled);
        nameservice
    }

    /// Returns the most frequent recent users and calls of a NameNode. Only a command may call this
    /// function, because no daemon may pass on users' names.
    pub async fn top_calls(&self, namenode: &str) -> Option<Vec<UserCalls>> {
        self.namenodes.iter().find(|one| one.id == namenode)?.top_calls().await
    }

    fn add_observer_lags(&self, nameservice: &mut NameserviceInfo) {
        let committed = nameservice.journal.majority_txid().max(nameservice.journal.committed_txid);
        let lagging = &mut self.history.lock().lagging_observers;
        let earlier = std::mem::take(lagging);
        for node in nameservice.namenodes.iter_mut().filter(|it| it.is(NameNodeState::Observer)) {
            let settings = node.vitals.settings.filter(|settings| settings.tails_in_progress);
            if let (Some(settings), Some(own_txid), Some(committed_txid)) =
                (settings, node.known_progress().last_txid, committed)
                && own_txid < committed_txid
            {
                let same = earlier.get(&node.id).filter(|(txid, _)| *txid == own_txid);
                let since_ms = same.map_or_else(now_ms, |(_, since_ms)| *since_ms);
                lagging.insert(node.id.clone(), (own_txid, since_ms));
                let (duration_ms, tolerance_ms) =
                    (now_ms().saturating_sub(since_ms), settings.observer_tolerance_ms());
                node.vitals.observer_lag =
                    Some(ObserverLag { own_txid, committed_txid, duration_ms, tolerance_ms });
            }
        }
    }

    /// A NameNode may have stepped down after its web server responded. The time of its earlier
    /// transition would then pass for the start of the outage.
    async fn renew_transition_times(&self, nameservice: &mut NameserviceInfo) {
        let nodes = nameservice.namenodes.iter_mut().zip(&self.namenodes);
        join_all(nodes.map(async |(node, poller)| {
            if let Ok(progress) = &mut node.progress {
                progress.since_ms = poller.since_ms().await;
            }
        }))
        .await;
    }

    /// Returns the reason why this host's site files do not lead to the journal that is in use.
    fn journal_error(&self, active: Option<&NameNodeInfo>) -> Option<Text> {
        let own = match &self.journal {
            Ok(journal) => journal.journal_id(),
            Err(error) => return Some(error.clone()),
        };
        let used =
            active?.progress.as_ref().ok()?.facts.values.get(&Fact::Setting(SHARED_EDITS_DIR))?;
        let why = format!(
            "this host's site files name the journal {own}, but the active NameNode uses {used}"
        );
        (used.rsplit('/').next() != Some(own)).then(|| why.into())
    }

    async fn check_active(
        &self,
        nameservice: &mut NameserviceInfo,
        index: usize,
        polled: &PolledNameNode,
    ) {
        let active = &mut nameservice.namenodes[index];
        let own_txid = active.known_progress().last_txid;
        let threshold_ms = self.sync_policy.threshold_ms(active.known_progress().major_version);
        let earlier = self.history.lock().unsynced_edits;
        let observe = |journal: &JournalInfo| {
            let mut watch = earlier;
            let stall = watch.observe(
                own_txid,
                journal.majority_txid(),
                polled.edit_log,
                now_ms(),
                threshold_ms,
            );
            self.history.lock().unsynced_edits = watch;
            stall
        };
        active.unsynced_edits = observe(&nameservice.journal);
        // Polls for web pages read cached metrics from Hadoop's JournalNodes, so confirm the stall
        // with exact transaction IDs before raising an alarm.
        if let (Some(true), Reader::Page, Ok(journal)) =
            (active.unsynced_edits.map(Stall::is_confirmed), self.reader, &self.journal)
        {
            active.unsynced_edits =
                observe(&journal.poll_for(Reader::Tool, &self.sources).await.compare(true));
        }
        let found = self.has_hold_files(&self.namenodes[index], nameservice, index).await;
        let mut history = self.history.lock();
        history.had_unfinished_restore = found.unwrap_or(history.had_unfinished_restore);
        nameservice.has_unfinished_restore = history.had_unfinished_restore;
        nameservice.is_restore_ruled_out = found == Some(false);
    }

    /// Marks the standbys that have transactions beyond the end of the edit log.
    ///
    /// The servers are polled at slightly different times, and a standby may have become active
    /// meanwhile, so a healthy standby can appear to be ahead. The JournalNodes, the standby and
    /// any active NameNode must therefore confirm the result in a later poll.
    async fn check_divergence(&self, nameservice: &mut NameserviceInfo, active: Option<usize>) {
        let Ok(journal) = &self.journal else { return };
        let standbys = nameservice.namenodes.iter().filter(|node| !node.is_active());
        let highest_txid = standbys.filter_map(|node| node.known_progress().last_txid).max();
        let is_behind = |txid: Option<u64>| txid.is_some() && txid < highest_txid;
        let end = match active {
            Some(index) if is_behind(nameservice.namenodes[index].known_progress().last_txid) => {
                self.namenodes[index].last_txid().await
            }
            Some(_) => return,
            None => nameservice.journal.majority_txid(),
        };
        if !is_behind(end) {
            return;
        }
        let journal = journal.poll_for(Reader::Tool, &self.sources).await.compare(active.is_some());
        for (node, poller) in nameservice.namenodes.iter_mut().zip(&self.namenodes) {
            if !node.is_active()
                && let Ok(progress) = &mut node.progress
                && progress.last_txid > end
                && progress.last_txid.is_some_and(|txid| journal.ends_before(txid))
                && poller.is_standby_or_observer().await
            {
                (node.has_diverged, progress.lag_txns) = (true, None);
            }
        }
    }

    /// Stands in for the download test of a standby's controller if the web servers deny access.
    /// Nothing else would show that such a standby has stopped following the edit log.
    async fn add_refused_downloads(&self, nameservice: &mut NameserviceInfo) {
        let (Reader::Tool, Ok(journal)) = (self.reader, &self.journal) else { return };
        for node in nameservice.namenodes.iter_mut().filter(|it| it.is(NameNodeState::Standby)) {
            let results = &mut node.controller.host_faults.journalnodes;
            if results.is_empty() && node.progress.as_ref().is_err_and(PollError::is_restriction) {
                *results = journal.refused_downloads().await;
            }
        }
    }

    /// Lists the segments of Hadoop's JournalNodes if a NameNode may have stopped following the
    /// edit log. Web pages do not list them at every poll, because that loads those nodes.
    async fn add_finalized_segments(&self, nameservice: &mut NameserviceInfo) {
        let has_missed_roll =
            |node: &NameNodeInfo| self.tailing.has_missed_roll(&node.known_progress());
        if let (Reader::Page, Ok(journal)) = (self.reader, &self.journal)
            && nameservice.journal.last_finalized().is_none()
            && nameservice.namenodes.iter().any(has_missed_roll)
            && nameservice.could_roll(now_ms())
        {
            let listed = journal.poll_for(Reader::Tool, &self.sources).await.compare(true);
            for (node, listed) in nameservice.journal.nodes.iter_mut().zip(listed.nodes) {
                node.last_finalized = listed.last_finalized;
            }
        }
    }

    /// Estimates when the outage began. The estimate is the earliest time at which no NameNode was
    /// observed to serve writes, or the time of the last journal write if that is later. The actual
    /// outage may have begun earlier.
    fn add_down_since(&self, nameservice: &mut NameserviceInfo, polled: &[PolledNameNode]) {
        let now_ms = now_ms();
        let mut history = self.history.lock();
        if now_ms.saturating_sub(std::mem::replace(&mut history.last_poll_ms, now_ms))
            > MAX_POLL_GAP_MS
        {
            history.down_since_ms = None;
        }
        let is_serving = match nameservice.active() {
            Some(active) => active.known_safe_mode().is_none(),
            None => nameservice.namenodes.iter().any(NameNodeInfo::is_presumed_active),
        };
        if is_serving {
            history.down_since_ms = None;
            return;
        }
        let first_poll_ms = *history.down_since_ms.get_or_insert(now_ms);
        if nameservice.active().is_some() {
            // Ignore the time of the last journal write, because a NameNode in safe mode still
            // writes when it rolls its edit log.
            nameservice.down_since_ms = Some(first_poll_ms);
            return;
        }
        let reported =
            polled.iter().filter_map(|one| one.controller.report.as_ref()?.no_active_for_ms);
        let transitions = nameservice.namenodes.iter().map(|node| {
            node.known_progress().since_ms.filter(|_| !node.is(NameNodeState::Initializing))
        });
        // HDFS may have been available until the last write or transition, although no poll saw that.
        let last_sign_ms =
            transitions.clone().flatten().max().max(nameservice.journal.last_write_ms());
        let all_standby_since_ms =
            transitions.collect::<Option<Vec<_>>>().and_then(|all| all.into_iter().max());
        let candidates = reported.map(|ms| now_ms.saturating_sub(ms)).chain(all_standby_since_ms);
        let earliest_ms = candidates.fold(first_poll_ms, u64::min);
        nameservice.down_since_ms = Some(earliest_ms.max(last_sign_ms.unwrap_or(0)).min(now_ms));
    }

    /// Whether the root directory contains hold files; `None` if it was not listed. A restored
    /// namespace starts in safe mode, so a web page lists the directory only if its advice depends on
    /// a safe mode.
    async fn has_hold_files(
        &self,
        active: &NameNodePoller,
        nameservice: &NameserviceInfo,
        index: usize,
    ) -> Option<bool> {
        let needs_answer = |node: &NameNodeInfo| {
            node.known_safe_mode().is_some() || node.vitals.failed_starts.is_some()
        };
        let is_suspected = self.history.lock().had_unfinished_restore
            || self.reader == Reader::Tool
            || nameservice.namenodes.iter().any(needs_answer);
        if !is_suspected || nameservice.namenodes[index].service_check != Ok(ServiceCheck::Replied)
        {
            return None;
        }
        let listing =
            async { active.file_system.hold_files().await.map_err(|error| of_call(&error)) };
        Some(!active.denials.listing.call(listing).await.ok()?.is_empty())
    }
}

/// Returns the pause that the active NameNode's controller remembers. Without an active NameNode, all
/// responding controllers must agree, because a controller may have missed the end of a pause.
fn remembered_pause(all: &[PolledNameNode]) -> Option<Pause> {
    let has_active = all.iter().any(|one| one.info.is_active());
    let asked = all.iter().filter(|one| !has_active || one.info.is_active());
    let pauses = asked.filter_map(|one| Some(one.controller.report.as_ref()?.paused.clone()));
    pauses.reduce(Option::and).flatten()
}

/// Completes a NameNode's information with values derived from the other NameNodes' responses.
fn combine(one: &PolledNameNode, all: &[PolledNameNode]) -> NameNodeInfo {
    let mut info = one.info.clone();
    let active_txid = all
        .iter()
        .find(|other| other.info.is_active())
        .and_then(|active| active.info.known_progress().last_txid);
    let distance = |from: Option<u64>, to: Option<u64>| Some(to?.saturating_sub(from?));
    if let Ok(progress) = &mut info.progress {
        if one.info.is_active() {
            progress.txns_since_checkpoint = distance(one.checkpoint_txid, progress.last_txid);
        } else {
            progress.lag_txns =
                distance(progress.last_txid, active_txid).filter(|_| !one.info.has_diverged);
            progress.checkpoint_ms = None;
        }
    }
    info.fencing = all.iter().filter_map(|other| fencing_test(other, &info.id)).collect();
    info
}

/// Returns the result of a controller's fencing test. If the controller is unresponsive, the test
/// is reported as inconclusive regardless of its last result.
fn fencing_test(tester: &PolledNameNode, target: &Text) -> Option<FencingTest> {
    let by = tester.info.id.clone();
    if let Some(report) = &tester.controller.report {
        return Some(FencingTest { by, ..report.fencing.get(target)?.clone() });
    }
    let tested_ms = tester.controller.outdated_report.as_ref()?.fencing.get(target)?.tested_ms;
    let found = Some("the controller that runs the test is not responding".into());
    Some(FencingTest { by, tested_ms, found, ..FencingTest::default() })
}

/// Evaluates the nameservices and lists the unresponsive servers that belong to this cluster.
pub fn judge_cluster<'a>(
    by: Text,
    nameservices: Vec<NameserviceInfo>,
    zookeeper: EnsembleInfo,
    pollers: impl Iterator<Item = &'a NameservicePoller>,
) -> ClusterInfo {
    let mut cluster =
        ClusterInfo { at_ms: now_ms(), by, zookeeper, nameservices, ..ClusterInfo::default() }
            .judge();
    for poller in pollers.filter(|poller| cluster.foreign.iter().all(|one| one.name != poller.name))
    {
        cluster.silent.extend(poller.sources.silent());
        cluster.clocks_ahead_ms.extend(poller.sources.clocks_ahead_ms());
    }
    // Remove duplicates, because nameservices can share JournalNodes.
    cluster.silent.sort_by(|one, other| one.source.cmp(&other.source));
    cluster.silent.dedup_by(|one, other| one.source == other.source);
    cluster
}
