//! Enforces the lease by sending signals to the local NameNode.

use std::sync::Arc;
use std::time::Duration;

use hadoop_peers::state::{FailedParts, PartFailure};
use hadoop_process::tools::time::now_ms;
use parking_lot::Mutex;
use rustix::process::Signal;
use serde::{Deserialize, Serialize};
use tokio::sync::watch;
use tokio::time::Instant;
use tracing::{error, info, warn};

use super::lease::{Epochs, Lease, LeaseAction};
use crate::clock::{self, since_boot};
use crate::election::LocalRole;
use crate::election::time::validity_left;
use crate::namenode::{NameNodeProcess, Suspension};
use crate::zookeeper::ZooKeeperSession;

/// The time within which SIGSTOP must take effect.
const SIGNAL_TIMEOUT: Duration = Duration::from_secs(1);

/// The part of the controller's state that self-fencing depends on.
#[derive(Clone, Default)]
pub(crate) struct ElectionState {
    pub(crate) role: LocalRole,
    pub(crate) is_paused: bool,
    pub(crate) is_in_election: bool,
    pub(crate) session: Option<Arc<ZooKeeperSession>>,
    /// The time of the last promotion. Each promotion has a new breadcrumb, and may have a new
    /// epoch.
    pub(crate) promoted_at: Option<Instant>,
}

impl ElectionState {
    /// Whether this controller holds the lock as far as its ZooKeeper server knows, and no other
    /// NameNode has been active.
    pub(super) fn seems_to_hold_lock(&self) -> bool {
        matches!(self.role, LocalRole::Active | LocalRole::Reclaiming)
            && self.session.as_ref().is_some_and(|session| !session.validity_left().is_zero())
    }

    /// Whether a committed write also proves that no other controller can hold the lock. Only this
    /// proof renews the lease, because the server may be a leader that has been replaced.
    pub(super) fn holds_lock(&self) -> bool {
        let timeout = self.session.as_ref().map(|session| session.timeout()).unwrap_or_default();
        self.seems_to_hold_lock() && !validity_left(timeout, self.commit_age()).is_zero()
    }

    /// Returns the time since the session sent its last committed write.
    pub(super) fn commit_age(&self) -> Duration {
        let commit = self.session.as_ref().and_then(|session| session.last_commit());
        commit.map_or(Duration::MAX, |at| clock::elapsed(at.into()))
    }

    /// Whether this controller seems to hold the lock, and its NameNode is active.
    pub(super) fn is_active_holder(&self) -> bool {
        self.role == LocalRole::Active && self.seems_to_hold_lock()
    }
}

/// A NameNode process with its lease.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct LeasedNameNode {
    pub(super) process: NameNodeProcess,
    /// The JournalNodes, in the order in which the lease lists their epochs.
    pub(super) journal_nodes: Vec<String>,
    pub(super) lease: Lease,
}

/// Enforces the lease of the local NameNode. Clones share their state.
#[derive(Clone, Default)]
pub(crate) struct LeaseEnforcer {
    state: Arc<Mutex<EnforcerState>>,
    /// Signals every change to the role, the pause state, the election membership or the session.
    election_changes: watch::Sender<()>,
    /// The failures of the keeper and of the watchdog.
    pub(crate) failed_parts: FailedParts,
}

#[derive(Default)]
struct EnforcerState {
    leased: Option<LeasedNameNode>,
    /// The lease that has ended last. Its suspensions also count for the process's next lease.
    ended: Option<LeasedNameNode>,
    /// The NameNode's timeout for a journal write.
    write_timeout: Duration,
    suspension: Option<SentSuspension>,
    election: ElectionState,
    /// The reason why the active NameNode has no lease.
    obstacle: Option<String>,
    /// The reason why the keeper is not running.
    start_failure: Option<String>,
    /// A process that SIGSTOP did not suspend.
    unsuspendable: Option<NameNodeProcess>,
    on_suspension: Option<Box<dyn Fn(bool) + Send>>,
    on_heartbeat: Option<HeartbeatSink>,
}

/// A callback that receives the current lease at every tick and before every suspension.
pub(super) type HeartbeatSink = Box<dyn FnMut(Option<&LeasedNameNode>) + Send>;

struct SentSuspension {
    at: Duration,
    /// Whether the process was seen in the stopped state.
    is_verified: bool,
}

impl LeaseEnforcer {
    /// Calls `listener` with true before each suspension and with false after it. The listener is
    /// called at once if the NameNode is suspended now.
    pub(crate) fn on_suspension(&self, listener: impl Fn(bool) + Send + 'static) {
        let mut state = self.state.lock();
        if state.suspension.is_some() {
            listener(true);
        }
        state.on_suspension = Some(Box::new(listener));
    }

    pub(super) fn set_write_timeout(&self, timeout: Duration) {
        self.state.lock().write_timeout = timeout;
    }

    pub(super) fn on_heartbeat(&self, sink: HeartbeatSink) {
        self.state.lock().on_heartbeat = Some(sink);
    }

    /// Updates the election state after an engine step.
    pub(crate) fn update(&self, election: ElectionState) {
        let summary = |state: &ElectionState| {
            let session = state.session.as_ref().map(|session| session.id());
            (state.role, state.is_paused, state.is_in_election, session)
        };
        let mut state = self.state.lock();
        let has_changed = summary(&state.election) != summary(&election);
        state.election = election;
        if has_changed {
            state.enforce();
            self.election_changes.send_replace(());
        }
    }

    pub(super) fn election(&self) -> ElectionState {
        self.state.lock().election.clone()
    }

    pub(super) fn election_changes(&self) -> watch::Receiver<()> {
        self.election_changes.subscribe()
    }

    /// Sends the signal that is due, if any.
    pub(super) fn tick(&self) {
        let mut state = self.state.lock();
        state.enforce();
        state.send_heartbeat();
    }

    /// Starts or updates the lease. The epochs must have been read after the snapshot `election`
    /// was taken. Returns false, and does nothing, unless this controller has held the lock
    /// continuously since that snapshot.
    pub(super) fn grant(
        &self,
        election: &ElectionState,
        process: NameNodeProcess,
        journal_nodes: Vec<String>,
        epochs: Epochs,
    ) -> bool {
        let mut state = self.state.lock();
        let current = &state.election;
        if current.role != LocalRole::Active
            || !current.holds_lock()
            || current.promoted_at != election.promoted_at
        {
            return false;
        }
        state.obstacle = None;
        match state.leased.as_mut().filter(|leased| leased.process == process) {
            Some(leased) => {
                leased.journal_nodes = journal_nodes;
                leased.lease.learn_epochs(epochs);
            }
            None => {
                state.end("the NameNode was restarted");
                info!(
                    "self-fencing is enabled: the NameNode will be suspended if this host is \
                     partitioned"
                );
                let mut lease = Lease::new(since_boot(), epochs);
                if let Some(ended) = state.ended.take().filter(|ended| ended.process == process) {
                    lease.continue_suspensions_of(&ended.lease);
                }
                state.leased = Some(LeasedNameNode { process, journal_nodes, lease });
            }
        }
        state.send_heartbeat();
        true
    }

    /// Continues the lease of a previous process.
    pub(super) fn adopt(&self, leased: LeasedNameNode) {
        let mut state = self.state.lock();
        if leased.lease.is_suspended() {
            warn!(
                "the previous controller suspended the NameNode; checking whether the NameNode can \
                 be resumed safely"
            );
            let is_verified = leased.process.is_halted();
            state.suspension = Some(SentSuspension { at: since_boot(), is_verified });
        }
        state.leased = Some(leased);
    }

    /// Ends the lease, and resumes the NameNode if it is suspended.
    pub(super) fn end(&self, why: &str) {
        self.state.lock().end(why);
    }

    /// Whether a lease exists but is not currently being renewed by holding the lock.
    pub(super) fn needs_epochs(&self) -> bool {
        let state = self.state.lock();
        state.leased.is_some() && !state.election.holds_lock()
    }

    pub(super) fn record_epochs(&self, requested_at: Duration, nodes: &[String], epochs: &Epochs) {
        let mut state = self.state.lock();
        if let Some(leased) = state.leased.as_mut().filter(|one| one.journal_nodes == nodes) {
            leased.lease.record_epochs(requested_at, epochs);
            state.enforce();
        }
    }

    pub(super) fn record_active(&self) {
        let mut state = self.state.lock();
        if let Some(leased) = &mut state.leased {
            leased.lease.record_active();
            state.enforce();
        }
    }

    /// Returns the process that holds the lease.
    pub(super) fn process(&self) -> Option<NameNodeProcess> {
        self.state.lock().leased.as_ref().map(|leased| leased.process)
    }

    /// Returns the JournalNodes that can renew the lease.
    pub(super) fn journal_nodes(&self) -> Option<Vec<String>> {
        self.state.lock().leased.as_ref().map(|leased| leased.journal_nodes.clone())
    }

    pub(super) fn has_ignored_sigstop(&self, process: NameNodeProcess) -> bool {
        self.state.lock().unsuspendable == Some(process)
    }

    /// Stores the reason why no lease is offered, and returns whether it is a new reason.
    pub(super) fn set_obstacle(&self, why: &str) -> bool {
        self.state.lock().obstacle.replace(why.to_owned()).is_none_or(|before| before != why)
    }

    /// Forgets why there was no lease, because the NameNode no longer needs one.
    pub(super) fn clear_obstacle(&self) {
        self.state.lock().obstacle = None;
        self.failed_parts.clear(PartFailure::SELF_FENCING);
    }

    /// Records that the keeper has failed to start.
    pub(crate) fn record_start_failure(&self, why: String) {
        self.failed_parts.set(PartFailure::SELF_FENCING, &why);
        self.state.lock().start_failure = Some(why);
    }

    /// Returns `Ok` if the NameNode has a lease, an error that explains why it has none, or `None`
    /// if it needs no lease.
    pub(crate) fn status(&self) -> Option<Result<(), String>> {
        let state = self.state.lock();
        match state.leased {
            _ if state.start_failure.is_some() => state.start_failure.clone().map(Err),
            Some(_) => Some(Ok(())),
            None => state.obstacle.clone().map(Err),
        }
    }

    /// Returns the current suspension by self-fencing.
    pub(crate) fn suspension(&self) -> Option<Suspension> {
        let state = self.state.lock();
        let age = since_boot().saturating_sub(state.suspension.as_ref()?.at);
        let since_ms = now_ms().saturating_sub(age.as_millis() as u64);
        Some(Suspension::by_controller(state.leased.as_ref()?.process.identity().0, since_ms))
    }
}

impl EnforcerState {
    fn enforce(&mut self) {
        // Read the clock first, so that the renewal's timestamp is not later than the session
        // check.
        let now = since_boot();
        let holds_lock = self.election.holds_lock();
        if self.election.role == LocalRole::SteppedDown {
            self.obstacle = None;
            return self.end("the NameNode has stepped down");
        }
        let Some(leased) = &mut self.leased else { return };
        let process = leased.process;
        if !process.is_running() {
            return self.end("the NameNode has exited");
        }
        if holds_lock {
            leased.lease.renew_by_lock(now);
        }
        match leased.lease.advance(now, self.write_timeout, || process.has_open_segment()) {
            Some(LeaseAction::Suspend) => self.suspend(process, now),
            Some(LeaseAction::Resume) => self.resume(process),
            Some(LeaseAction::Kill) => self.kill(
                process,
                "the JournalNodes have promised a higher epoch, so another NameNode has superseded it",
            ),
            Some(LeaseAction::KillAfterSuspension) => self.kill(
                process,
                "it has been suspended for a minute, and could otherwise answer a client's retry \
                 with an edit that it has not committed",
            ),
            None => self.verify_suspension(process, now),
        }
    }

    fn suspend(&mut self, process: NameNodeProcess, now: Duration) {
        self.suspension = Some(SentSuspension { at: now, is_verified: false });
        // Notify the watchdog and the engine first, before they can observe the effects of the
        // suspension.
        self.send_heartbeat();
        self.notify(true);
        send(process, Signal::STOP);
        warn!("the lease has expired; sent SIGSTOP to the NameNode");
    }

    /// Checks that a suspended process is in the stopped state. The kernel drops some signals
    /// silently.
    fn verify_suspension(&mut self, process: NameNodeProcess, now: Duration) {
        let Some(suspension) = &mut self.suspension else { return };
        match (suspension.is_verified, process.is_halted()) {
            (true, true) => {}
            (false, true) => {
                suspension.is_verified = true;
                error!(
                    "the NameNode is suspended: neither ZooKeeper nor a majority of JournalNodes \
                     confirms that it is still the active NameNode. It will be resumed as soon as \
                     either of them confirms this"
                );
            }
            (true, false) => {
                warn!("another program has resumed the NameNode, which may now serve stale reads");
                self.leased.iter_mut().for_each(|one| one.lease.record_resumed_by_operator());
                self.suspension = None;
                self.notify(false);
            }
            (false, false) if now.saturating_sub(suspension.at) < SIGNAL_TIMEOUT => {
                send(process, Signal::STOP);
            }
            (false, false) => {
                error!(
                    "SIGSTOP did not suspend the NameNode, so it may serve stale reads. If another \
                     NameNode is active, stop this NameNode manually"
                );
                self.unsuspendable = Some(process);
                self.end("the NameNode cannot be suspended");
            }
        }
    }

    fn resume(&mut self, process: NameNodeProcess) {
        let Some(suspension) = self.suspension.take() else { return };
        if process.is_running() && send(process, Signal::CONT) {
            let length = since_boot().saturating_sub(suspension.at);
            warn!("resumed the NameNode after {:.1} s", length.as_secs_f32());
        }
        self.notify(false);
    }

    fn kill(&mut self, process: NameNodeProcess, why: &str) {
        error!("killing the NameNode: {why}. After a restart, it will come back as a standby");
        send(process, Signal::KILL);
        self.leased = None;
        if self.suspension.take().is_some() {
            self.notify(false);
        }
    }

    fn end(&mut self, why: &str) {
        let Some(leased) = self.leased.take() else { return };
        self.resume(leased.process);
        self.ended = Some(leased);
        self.send_heartbeat();
        info!("this process no longer enforces the NameNode's lease: {why}");
    }

    fn notify(&self, is_suspended: bool) {
        self.on_suspension.iter().for_each(|listener| listener(is_suspended));
    }

    fn send_heartbeat(&mut self) {
        if let Some(sink) = &mut self.on_heartbeat {
            sink(self.leased.as_ref());
        }
    }
}

/// Sends a signal, logs a failure, and returns whether it was sent.
fn send(process: NameNodeProcess, signal: Signal) -> bool {
    let sent = process.signal(signal);
    sent.inspect_err(|problem| error!("cannot send {signal:?} to the NameNode: {problem}")).is_ok()
}

#[cfg(test)]
mod tests;
