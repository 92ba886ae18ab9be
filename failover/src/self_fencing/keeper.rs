//! The network side of self-fencing: offers and withdraws the lease in ZooKeeper, and polls the
//! JournalNodes while the lock does not renew it.
//!
//! If a node of the lease is unresponsive, or the lease has moved before, the active NameNode's
//! controller reads the site files at each renewal. If they name other JournalNodes that would keep
//! their majority after at least as many further failures, the controller withdraws the record and
//! starts a lease on those nodes. The lease does not follow the site files if the command line
//! named a different list at startup.

use std::sync::Arc;
use std::thread;
use std::time::Duration;

use anyhow::Context;
use futures_util::future::join_all;
use hadoop_conf::QuorumJournalUri;
use hadoop_conf::journal_nodes::SharedJournal;
use hadoop_peers::state::PartFailure;
use hadoop_process::task;
use parking_lot::Mutex;
use rustix::io::Errno;
use rustix::time::{
    Itimerspec, TimerfdClockId, TimerfdFlags, TimerfdTimerFlags, Timespec, timerfd_create,
    timerfd_settime,
};
use tokio::time::{Instant, sleep, timeout, timeout_at};
use tokio_util::sync::{CancellationToken, DropGuard};
use tracing::{debug, error, info, warn};

use super::enforcer::LeasedNameNode;
use super::lease::{Epochs, Lease, is_majority, is_no_weaker};
use super::{ElectionState, LeaseEnforcer};
use crate::clock::since_boot;
use crate::journals::{JournalQuorum, journal_of_lease};
use crate::namenode::{CallOptions, NameNode, NameNodeProcess, rpc_target};
use crate::settings::{ControllerSettings, timing};
use crate::simulation;
use crate::types::{ActiveNode, ServiceState};
use crate::zookeeper::lease_store::{LeaseStore, LeaseTerms};
use crate::zookeeper::ledger::LedgerError;
use crate::zookeeper::{LockError, ZooKeeperSession};

/// The maximum delay in detecting an expired lease.
const TICK_INTERVAL: Duration = Duration::from_millis(250);

/// The interval between two polls of the JournalNodes. The polls renew the lease while ZooKeeper
/// does not confirm that this controller holds the lock.
const POLL_INTERVAL: Duration = Duration::from_millis(500);

/// The timeout for a call to a JournalNode or the NameNode. A slower JournalNode does not count
/// towards the majority that renews the lease.
const CALL_TIMEOUT: Duration = Duration::from_millis(1500);

/// The time that a renewal may spend on JournalNodes that are new in the site files.
const MOVE_TIMEOUT: Duration = Duration::from_secs(1);

/// The interval between two writes of the lease record.
const RENEWAL_INTERVAL: Duration = Duration::from_secs(2);

/// If no write has been committed for this long, a write that changes nothing takes the place of
/// the lease record's renewal.
const COMMIT_INTERVAL: Duration = RENEWAL_INTERVAL.saturating_add(Duration::from_millis(500));

/// The lease is withdrawn after this many consecutive renewals fail to reach a majority of
/// JournalNodes. Otherwise, if the JournalNodes rejected this controller, a ZooKeeper outage alone
/// would suspend the NameNode.
const MAX_FAILED_RENEWALS: u32 = 3;

/// The timeout for withdrawing the lease at shutdown.
const WITHDRAWAL_TIMEOUT: Duration = Duration::from_millis(500);

/// Maintains the lease of the local NameNode while the NameNode is active.
pub(crate) struct LeaseKeeper {
    settings: Arc<ControllerSettings>,
    own: ActiveNode,
    namenode: NameNode,
    configured_journal: QuorumJournalUri,
    journal: Mutex<Arc<JournalQuorum>>,
    /// The clients for an adopted lease that lists other JournalNodes.
    adopted: Mutex<Option<Arc<JournalQuorum>>>,
    /// The process that was last granted a lease, and the time of its promotion.
    last_grant: Mutex<Option<(NameNodeProcess, Option<Instant>)>>,
    pub(super) enforcer: LeaseEnforcer,
}

/// The reason why no lease is offered.
enum Obstacle {
    /// No lease is currently needed.
    Unneeded(&'static str),
    /// The lease could not be enforced.
    Unenforceable(String),
    /// ZooKeeper refuses the lease record. The lease is still enforced, because an earlier record
    /// may exist.
    RecordRefused(String),
    NoJournalQuorum,
}

/// Returns the text of an error, unless the error is only due to an outage or a race.
fn refusal(error: &LedgerError) -> Option<String> {
    let LedgerError::Znode { source, .. } = error else { return None };
    matches!(source, LockError::NoAuth | LockError::Other(_)).then(|| error.to_string())
}

impl LeaseKeeper {
    /// Creates the keeper without calling any server.
    pub(crate) fn new(
        settings: Arc<ControllerSettings>,
        own: ActiveNode,
        configured_journal: QuorumJournalUri,
        options: &CallOptions,
        enforcer: LeaseEnforcer,
    ) -> Self {
        enforcer.set_write_timeout(timing::write_timeout(&settings.conf));
        // Connections stay open between renewals, because DNS may fail together with ZooKeeper.
        let max_idle = Duration::from_secs(60);
        let options = CallOptions { max_idle, ..options.clone().without_retries() };
        let target = rpc_target(&settings.local.service_address);
        let journal = SharedJournal::new(&settings.conf, configured_journal.clone());
        let journal = JournalQuorum::new(&journal, &own.id.nameservice, &options);
        Self {
            namenode: NameNode::new(own.id.clone(), target, &options),
            journal: Mutex::new(Arc::new(journal)),
            configured_journal,
            adopted: Mutex::default(),
            last_grant: Mutex::default(),
            settings,
            own,
            enforcer,
        }
    }

    /// Continues the lease of a previous controller process from its record in ZooKeeper. A
    /// NameNode in the stopped state is assumed to have been suspended by the previous process. If
    /// the NameNode is running, its lease continues only if the record cannot be withdrawn.
    pub(crate) async fn recover(&self, session: &ZooKeeperSession) {
        let store = session.lease_store();
        let Ok(Some(record)) = store.record_of(&self.own).await else { return };
        let Ok(process) = self.find_process().await else { return };
        if record.terms.as_ref().is_some_and(|terms| terms.process != process.identity()) {
            return;
        }
        let is_outdated = store.may_predate_promotion(&self.own, &record).await;
        let terms = record.terms.filter(|_| !is_outdated);
        let renewed_at = terms.as_ref().and_then(|it| it.renewed_at_ms).map(Duration::from_millis);
        let (journal_nodes, epochs) =
            terms.map(|terms| (terms.journal_nodes, terms.epochs)).unwrap_or_default();
        let lease = if process.is_stopped() {
            Lease::of_suspended(epochs).suspended_after(renewed_at)
        } else if store.withdraw(&self.own).await == Ok(true) || epochs.is_empty() {
            return;
        } else {
            Lease::new(since_boot(), epochs)
        };
        self.enforcer.adopt(LeasedNameNode { process, journal_nodes, lease });
    }

    /// Runs the keeper in dedicated threads, so that nothing in the controller can delay it.
    pub(crate) fn start(self) -> anyhow::Result<RunningKeeper> {
        let stop = CancellationToken::new();
        let stopped = CancellationToken::new();
        let running = RunningKeeper {
            stop: stop.clone(),
            stopped: stopped.clone(),
            enforcer: self.enforcer.clone(),
        };
        let ticker = start_ticker(self.enforcer.clone())?;
        let run = async move {
            let _guards = (ticker, stopped.drop_guard());
            // The loops are independent: a renewal may wait for DNS or ZooKeeper for a long time.
            let work = async {
                tokio::join!(self.renew_forever(), self.commit_forever(), self.poll_forever())
            };
            stop.run_until_cancelled(work).await;
            self.withdraw_before_exit().await;
        };
        if simulation::host().is_some() {
            task::spawn(run);
        } else {
            // Idle threads stay, because Tokio panics if it has no thread and cannot start one.
            let runtime = tokio::runtime::Builder::new_current_thread()
                .thread_keep_alive(Duration::MAX)
                .enable_all()
                .build()
                .context("cannot create the event loop of the lease keeper")?;
            thread::Builder::new()
                .name("lease-keeper".to_owned())
                .spawn(move || runtime.block_on(run))
                .context("cannot start the thread of the lease keeper")?;
        }
        Ok(running)
    }

    async fn renew_forever(&self) {
        let mut changes = self.enforcer.election_changes();
        let mut failures = 0;
        loop {
            let next = Instant::now() + RENEWAL_INTERVAL;
            changes.mark_unchanged();
            let election = self.enforcer.election();
            if !election.is_in_election && !election.is_paused && !election.is_active_holder() {
                self.enforcer.clear_obstacle();
            }
            if let Some(store) = election.session.as_ref().map(|one| one.lease_store()) {
                self.maintain(&store, &election, &mut failures).await;
            }
            let _ = timeout_at(next, changes.changed()).await;
        }
    }

    /// Lets the lock renew the lease while the record is not being written, for example because the
    /// JournalNodes do not respond.
    async fn commit_forever(&self) {
        loop {
            sleep(TICK_INTERVAL).await;
            let election = self.enforcer.election();
            if self.enforcer.process().is_some()
                && election.seems_to_hold_lock()
                && election.commit_age() > COMMIT_INTERVAL
                && let Some(store) = election.session.map(|session| session.lease_store())
            {
                store.confirm_session().await;
            }
        }
    }

    async fn maintain(&self, store: &LeaseStore, election: &ElectionState, failures: &mut u32) {
        let mut refused = None;
        if election.is_in_election
            && let Err(problem) = store.register_candidate(&self.own.id).await
        {
            debug!("cannot register as a candidate for self-fencing: {problem}");
            refused = refusal(&problem);
        }
        if !election.is_active_holder()
            && let Err(problem) = store.observe().await
        {
            debug!("cannot read the lease record: {problem}");
        }
        let has_lease = self.enforcer.process().is_some();
        let obstacle = if election.is_paused && (has_lease || election.is_active_holder()) {
            Some(Obstacle::Unneeded("automatic failover is paused"))
        } else if election.is_active_holder() {
            self.renew(store, election).await.err()
        } else {
            None
        };
        *failures =
            if matches!(obstacle, Some(Obstacle::NoJournalQuorum)) { *failures + 1 } else { 0 };
        let report = |fault| self.enforcer.failed_parts.record(PartFailure::SELF_FENCING, fault);
        let (why, is_fault) = match obstacle {
            None => return report(refused),
            Some(Obstacle::RecordRefused(why)) => return report(Some(why)),
            Some(Obstacle::NoJournalQuorum) if *failures < MAX_FAILED_RENEWALS => {
                return report(refused);
            }
            Some(Obstacle::NoJournalQuorum) => {
                ("the controller cannot reach a majority of JournalNodes".to_owned(), true)
            }
            Some(Obstacle::Unenforceable(why)) => (why, true),
            Some(Obstacle::Unneeded(why)) => (why.to_owned(), false),
        };
        report(is_fault.then(|| why.clone()).or(refused));
        let is_new = self.enforcer.set_obstacle(&why);
        if has_lease || is_new {
            self.withdraw(store, &why).await;
        }
        if is_new && is_fault {
            warn!(
                "self-fencing is off, so a failover after the loss of this host depends on a \
                 fencing script or on an operator: {why}"
            );
        } else if is_new {
            info!("self-fencing is temporarily off: {why}");
        }
    }

    /// Reads the epochs while this controller holds the lock, and writes the lease record.
    async fn renew(&self, store: &LeaseStore, election: &ElectionState) -> Result<(), Obstacle> {
        let peers = self.settings.peers.iter().map(|peer| store.is_candidate(&peer.id));
        let candidates = join_all(peers).await;
        if !candidates.contains(&Ok(true)) {
            return match candidates.iter().all(Result::is_ok) {
                true => Err(Obstacle::Unneeded(
                    "no other zkfc-rs controller in the election could rely on the lease",
                )),
                false => Ok(()),
            };
        }
        let process = match self.suspendable_process().await {
            Ok(process) => process,
            // The host may be shutting down, and then the standby needs the existing record.
            Err(_) if self.has_leased_process_exited(election) => return Ok(()),
            Err(why) => return Err(Obstacle::Unenforceable(why)),
        };
        let (journal, epochs) = self.read_epochs(store).await;
        if !is_majority(&epochs) {
            return Err(Obstacle::NoJournalQuorum);
        }
        // Without a recent commit, the epochs could be those of a successor.
        if !election.holds_lock() {
            store.confirm_session().await;
        }
        // Start enforcing the lease before publishing its record in ZooKeeper.
        if !self.enforcer.grant(election, process, journal.nodes(), epochs.clone()) {
            return Ok(());
        }
        *self.journal.lock() = Arc::clone(&journal);
        *self.last_grant.lock() = Some((process, election.promoted_at));
        let terms = LeaseTerms {
            renewal_interval_ms: RENEWAL_INTERVAL.as_millis() as u64,
            process: process.identity(),
            journal_nodes: journal.nodes(),
            epochs,
            renewed_at_ms: Some(since_boot().as_millis() as u64),
        };
        if let Err(problem) = store.offer(&self.own, Some(terms)).await {
            debug!("cannot renew the lease record: {problem}");
            return refusal(&problem).map(Obstacle::RecordRefused).map_or(Ok(()), Err);
        }
        Ok(())
    }

    /// Reads the epochs for a renewal. If the site files now name other JournalNodes, and those can
    /// lose at least as many further nodes, the lease moves to them.
    async fn read_epochs(&self, store: &LeaseStore) -> (Arc<JournalQuorum>, Epochs) {
        let journal = self.current_journal().await;
        let epochs = journal.promised_epochs(CALL_TIMEOUT, |_| {}).await;
        let read_moved = async || {
            let uri =
                self.settings.site_files.journal().await.filter(|uri| uri != journal.uri())?;
            let uri = SharedJournal::new(&self.settings.conf, uri);
            let moved =
                journal.relocated(uri).await.filter(|moved| moved.nodes() != journal.nodes())?;
            Some((moved.promised_epochs(MOVE_TIMEOUT / 2, |_| {}).await, moved))
        };
        // A lease that has moved must be able to move back before one of its nodes fails.
        let may_move = epochs.contains(&None) || *journal.uri() != self.configured_journal;
        // The old record is withdrawn first, because another controller would raise the epoch on
        // the nodes that the record lists.
        if may_move
            && let Ok(Some((new, moved))) = timeout(MOVE_TIMEOUT, read_moved()).await
            && is_no_weaker(&new, &epochs)
            && self.withdraw(store, "the JournalNodes have changed").await
        {
            return (Arc::new(moved), new);
        }
        (journal, epochs)
    }

    /// Whether the process that had the lease for the current promotion has exited.
    fn has_leased_process_exited(&self, election: &ElectionState) -> bool {
        self.last_grant.lock().is_some_and(|(process, promoted_at)| {
            promoted_at == election.promoted_at && !process.is_running()
        })
    }

    /// Ends the lease if no other controller can rely on it any more, and returns whether the lease
    /// has ended.
    pub(super) async fn withdraw(&self, store: &LeaseStore, why: &str) -> bool {
        let withdrawn = store.withdraw(&self.own).await;
        match &withdrawn {
            Ok(true) => self.enforcer.end(why),
            Ok(false) => debug!("keeping the lease, because another controller may rely on it"),
            Err(problem) => debug!("cannot withdraw the lease: {problem}"),
        }
        withdrawn == Ok(true)
    }

    async fn withdraw_before_exit(&self) {
        let store = self.enforcer.election().session.map(|session| session.lease_store());
        if let Some(store) = store.filter(|_| self.enforcer.process().is_some()) {
            let withdrawal = self.withdraw(&store, "the controller is stopping");
            let _ = timeout(WITHDRAWAL_TIMEOUT, withdrawal).await;
        }
        if let Some(suspension) = self.enforcer.suspension() {
            error!("the controller is stopping, and the NameNode is {suspension}");
        }
    }

    /// Polls the JournalNodes and the NameNode to renew the lease, whenever ZooKeeper does not
    /// confirm that this controller holds the lock.
    pub(super) async fn poll_forever(&self) {
        let epochs = self.whenever_needed(|| async {
            let Some(nodes) = self.enforcer.journal_nodes() else { return };
            let is_running = || self.enforcer.suspension().is_none();
            let record = |requested_at, polled: &[String], epochs: &Epochs| {
                self.enforcer.record_epochs(requested_at, polled, epochs);
            };
            self.poll_epochs(&nodes, is_running, record).await;
        });
        // Another controller may have made the NameNode standby.
        let state = self.whenever_needed(|| async {
            if self.enforcer.suspension().is_some() {
                return;
            }
            match self.namenode.get_service_status(CALL_TIMEOUT).await.map(|status| status.state) {
                Ok(ServiceState::Standby | ServiceState::Observer)
                    if self.enforcer.needs_epochs() =>
                {
                    self.enforcer.end("the NameNode has stepped down");
                }
                Ok(ServiceState::Active) => self.enforcer.record_active(),
                _ => {}
            }
        });
        tokio::join!(epochs, state);
    }

    /// Polls the JournalNodes for a lease that this process does not enforce yet.
    pub(super) async fn renew_copy(&self, leased: &mut LeasedNameNode) {
        let is_running = !leased.lease.is_suspended();
        let lease = Mutex::new(&mut leased.lease);
        let record = |requested_at, _: &[String], epochs: &Epochs| {
            lease.lock().record_epochs(requested_at, epochs);
        };
        self.poll_epochs(&leased.journal_nodes, || is_running, record).await;
    }

    /// Polls the JournalNodes of a lease once. `record` receives the time of the request, the polled
    /// nodes and their epochs.
    async fn poll_epochs(
        &self,
        nodes: &[String],
        is_running: impl Fn() -> bool,
        record: impl Fn(Duration, &[String], &Epochs),
    ) {
        let Some(journal) = self.leased_journal(nodes).await else { return };
        let requested_at = since_boot();
        // A running NameNode must not wait for a silent node. A suspended NameNode does, because the
        // slowest node may be the only one that knows of a higher epoch.
        let renew_early = |epochs: &Epochs| {
            if is_running() {
                record(requested_at, &journal.nodes(), epochs);
            }
        };
        let epochs = journal.promised_epochs(CALL_TIMEOUT, renew_early).await;
        record(requested_at, &journal.nodes(), &epochs);
    }

    /// Returns clients for the JournalNodes of the lease. A lease that was adopted from another
    /// process may list other nodes than this process's configuration.
    async fn leased_journal(&self, nodes: &[String]) -> Option<Arc<JournalQuorum>> {
        let own = Arc::clone(&self.journal.lock());
        let known = [Some(Arc::clone(&own)), self.adopted.lock().clone()];
        if let Some(journal) = known.into_iter().flatten().find(|journal| journal.nodes() == nodes)
        {
            return Some(journal);
        }
        let journal = own.relocated(journal_of_lease(&self.configured_journal, nodes)?).await?;
        Some(Arc::clone(self.adopted.lock().insert(Arc::new(journal))))
    }

    async fn whenever_needed<F: Future<Output = ()>>(&self, poll: impl Fn() -> F) {
        loop {
            if self.enforcer.needs_epochs() {
                tokio::join!(poll(), sleep(POLL_INTERVAL));
            } else {
                sleep(TICK_INTERVAL).await;
            }
        }
    }

    /// Returns clients for the JournalNodes to which the journal's address currently resolves. If
    /// DNS is slow, the previously resolved addresses are used.
    async fn current_journal(&self) -> Arc<JournalQuorum> {
        let known = Arc::clone(&self.journal.lock());
        match timeout(CALL_TIMEOUT, known.moved()).await {
            Ok(Ok(Some(moved))) => Arc::new(moved),
            _ => known,
        }
    }

    async fn suspendable_process(&self) -> Result<NameNodeProcess, String> {
        let process = match self.enforcer.process().filter(NameNodeProcess::is_running) {
            Some(known) => known,
            None => self.find_process().await?,
        };
        process.check_suspendable()?;
        match self.enforcer.has_ignored_sigstop(process) {
            true => Err("SIGSTOP did not suspend the NameNode".to_owned()),
            false => Ok(process),
        }
    }

    async fn find_process(&self) -> Result<NameNodeProcess, String> {
        NameNodeProcess::find(&self.settings.local.service_address).await
    }
}

/// Starts the thread that enforces the lease until the guard is dropped.
pub(super) fn start_ticker(enforcer: LeaseEnforcer) -> anyhow::Result<DropGuard> {
    let stop = CancellationToken::new();
    let guard = stop.clone().drop_guard();
    if simulation::host().is_some() {
        task::spawn(async move {
            while !stop.is_cancelled() {
                enforcer.tick();
                sleep(TICK_INTERVAL).await;
            }
        });
        return Ok(guard);
    }
    // A boot-time timer fires as soon as a suspended host resumes, but Linux before 3.15 has no
    // such timer. A monotonic timer fires up to one tick later. With either timer, the age of the
    // lease is measured with the boot-time clock.
    let timer = match timerfd_create(TimerfdClockId::Boottime, TimerfdFlags::CLOEXEC) {
        Err(Errno::INVAL) => timerfd_create(TimerfdClockId::Monotonic, TimerfdFlags::CLOEXEC),
        timer => timer,
    };
    let timer = timer.context("cannot create the lease timer (timerfd_create)")?;
    let interval = Timespec::try_from(TICK_INTERVAL)?;
    let period = Itimerspec { it_interval: interval, it_value: interval };
    timerfd_settime(&timer, TimerfdTimerFlags::empty(), &period)
        .context("cannot set the lease timer (timerfd_settime)")?;
    let enforce = move || {
        while !stop.is_cancelled() {
            enforcer.tick();
            // An interrupted read only makes the next tick come early.
            let _ = rustix::io::read(&timer, &mut [0; 8]);
        }
    };
    thread::Builder::new()
        .name("lease-enforcer".to_owned())
        .spawn(enforce)
        .context("cannot start the thread that enforces the lease")?;
    Ok(guard)
}

/// A handle to a [`LeaseKeeper`] that runs in its own threads.
pub(crate) struct RunningKeeper {
    stop: CancellationToken,
    stopped: CancellationToken,
    enforcer: LeaseEnforcer,
}

impl RunningKeeper {
    /// Completes when the NameNode has no lease, for example because it has stepped down or exited.
    pub(crate) async fn lease_ended(&self) {
        while self.enforcer.process().is_some() {
            sleep(TICK_INTERVAL / 10).await;
        }
    }

    /// Withdraws the lease if possible, and stops the keeper. A second call has no effect.
    pub(crate) async fn stop(&self) {
        self.stop.cancel();
        if timeout(WITHDRAWAL_TIMEOUT * 2, self.stopped.cancelled()).await.is_err() {
            warn!("the thread that maintains the NameNode's lease did not stop in time");
        }
    }
}

#[cfg(test)]
mod tests;
