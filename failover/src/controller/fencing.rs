mod evidence;
mod lease_expiry;
mod old_active;
mod pending_kill;

use std::sync::Arc;
use std::time::Duration;

use evidence::EvidenceCollector;
use hadoop_common::internal::task;
use lease_expiry::LeaseExpiry;
use old_active::OldActive;
use pending_kill::PendingKill;
use tokio::sync::{Notify, watch};
use tokio::time::{Instant, sleep, timeout};
use tokio_util::task::AbortOnDropHandle;
use tracing::{info, warn};

use super::namenodes::NameNodes;
use super::peer::{Logins, Peer, PortState};
use crate::coordination::LockSession;
use crate::engine::{Evidence, FenceOutcome, Settings};
use crate::fence::{FenceReport, FenceTarget, Fencer, MethodAttempt, Outcome, PreparedLogin};
use crate::namenode::{Fault, FaultKind};
use crate::settings::NameNodeSettings;
use crate::types::{ActiveNode, ServiceState};

/// The name under which graceful fencing appears in the failover history.
const GRACEFUL_STEP_NAME: &str = "transitionToStandby";

/// The interval between two connection attempts to an old active NameNode whose host does not
/// respond.
const RECONNECT_INTERVAL: Duration = Duration::from_millis(200);

/// The timeout of each of these connection attempts.
const RECONNECT_TIMEOUT: Duration = Duration::from_millis(500);

/// The timeout for a silent host to respond through an existing SSH login.
const LOGIN_PING_TIMEOUT: Duration = Duration::from_secs(1);

/// Fences one old active NameNode (`ZKFailoverController.doFence`).
///
/// Nothing is fenced if a majority of JournalNodes is unreachable, because the promotion would
/// fail. Otherwise the graceful step comes first: it queries the state and calls
/// `transitionToStandby`, on a separate connection. The fencing methods run, in order, only if that
/// step fails. A NameNode that steps down is therefore never killed, even if an SSH login is ready
/// by then. While the methods run, the expiry of the NameNode's self-fencing lease also counts as
/// success. Evidence is considered last, if it is enabled. Dropping the future terminates all child
/// processes, except for an operator's script.
pub(super) struct Fencing {
    pub(super) namenodes: Arc<NameNodes>,
    pub(super) node: ActiveNode,
    /// Whether to run the fencing methods even if the NameNode reports that it is still starting.
    pub(super) force_starting: bool,
    /// The session that holds the lock.
    pub(super) session: Option<Arc<dyn LockSession>>,
    /// The time since boot at which the lock was taken.
    pub(super) locked_at: Duration,
    /// How long outages have delayed the lock request.
    pub(super) delay: Duration,
}

impl Fencing {
    /// Fences the old active. Returns the outcome and a description of all attempts.
    pub(super) async fn run(self) -> (FenceOutcome, String) {
        if let Err(why) = self.namenodes.check_journal_quorum().await {
            return (FenceOutcome::Failed(why.clone()), why);
        }
        let namenodes = Arc::clone(&self.namenodes);
        let node = self.node.clone();
        let found = task::spawn_blocking(move || OldActive::find(&namenodes.settings, &node)).await;
        let old = match found {
            Ok(Ok(Some(old))) => old,
            Ok(Ok(None)) => {
                return (FenceOutcome::Ourselves, format!("{} is this host", self.node.hostname));
            }
            Ok(Err(why)) => return (FenceOutcome::Mismatched(why), String::new()),
            Err(died) => return (FenceOutcome::Failed(died.to_string()), String::new()),
        };
        let (outcome, tried) = self.fence(&old).await;
        match (old.difference, outcome) {
            (None, outcome) => (outcome, tried),
            (Some(difference), FenceOutcome::Failed(why)) => {
                (FenceOutcome::Failed(format!("{difference}; {why}")), tried)
            }
            (Some(difference), outcome) => (outcome, format!("{difference}; {tried}")),
        }
    }

    async fn fence(&self, old: &OldActive) -> (FenceOutcome, String) {
        let namenode = &old.namenode;
        let peer = self.namenodes.peer(namenode);
        let force = ForcedFencing::stand_by(
            Arc::clone(&self.namenodes),
            self.node.clone(),
            namenode.clone(),
            Arc::clone(&peer),
        );
        let begun = Instant::now();
        let graceful = self.run_graceful_step(old, &peer).await;
        let took = begun.elapsed().as_millis();
        match graceful {
            Ok(outcome) => {
                drop(force);
                peer.stop_watching_host();
                let tried = format!("graceful ({took} ms): {}", describe(&outcome));
                info!(peer = %namenode.id, "fencing {}: {tried}", self.node);
                (outcome, tried)
            }
            Err(fault) => {
                let tried = format!("graceful ({took} ms): {fault}");
                warn!(peer = %namenode.id, "fencing {}: {tried}", self.node);
                let (outcome, report) = force.apply(self, old, &fault).await;
                (outcome, format!("{tried}; {report}"))
            }
        }
    }

    /// Runs the graceful step. On failure, the error explains why the fencing methods are needed.
    async fn run_graceful_step(&self, old: &OldActive, peer: &Peer) -> Result<FenceOutcome, Fault> {
        let limit = self.namenodes.settings.transitions.graceful_fence_timeout;
        let namenode = peer.client_at(&old.namenode.service_address);
        let status = match old.difference {
            None => peer.state(&namenode, limit).await,
            // Background polling covers only the configured address, so its results do not apply to
            // the address in the breadcrumb.
            Some(_) => peer.request_state(&namenode, limit).await,
        };
        let status = match status {
            Ok(status) => status,
            Err(fault) => return self.failed(fault),
        };
        if let Some(foreign) = old.foreign_namenode(&self.namenodes).await {
            return Ok(FenceOutcome::Mismatched(foreign));
        }
        match status.state {
            ServiceState::Standby | ServiceState::Observer => {
                Ok(FenceOutcome::Harmless(status.state))
            }
            ServiceState::Active | ServiceState::Initializing => {
                match namenode.transition_to_standby(limit).await {
                    Ok(()) => Ok(FenceOutcome::Fenced { by: GRACEFUL_STEP_NAME.to_owned() }),
                    Err(fault) => self.failed(fault),
                }
            }
        }
    }

    /// Runs the fencing methods after the graceful step has failed with `fault`. If that step did
    /// not reach the NameNode, it is repeated as soon as possible, and SSH kills the NameNode only
    /// afterwards.
    async fn run_methods(
        &self,
        old: &OldActive,
        peer: &Peer,
        fencer: &Fencer,
        target: &FenceTarget,
        logins: Logins,
        fault: &Fault,
    ) -> FenceReport {
        let is_host_silent = is_host_silent(fault);
        let was_unreachable = is_host_silent || fault.kind == FaultKind::Refused;
        let limit = self.namenodes.settings.transitions.graceful_fence_timeout;
        let retry = GracefulRetry { timeout: limit, failures: watch::Sender::new(Instant::now()) };
        let fresh_login = Box::pin(async {
            let mut login = tokio::select! {
                login = logins.fresh => login.unwrap_or_default(),
                Some(login) = log_in_when_back(fencer, target, old), if is_host_silent => login,
            };
            if was_unreachable && login.is_open() {
                await_permission_to_kill(old, &retry).await;
            }
            login
        });
        // The future is large, and a debug build would copy it on the stack several times.
        let methods = Box::pin(async {
            let open_login = match logins.open {
                Some(login) if is_host_silent => verify_login(login, old, &retry).await,
                login => login,
            };
            Box::pin(fencer.run_methods(open_login, fresh_login, target, Some(&peer.scripts))).await
        });
        tokio::select! {
            report = methods => report,
            report = self.retry_when_reachable(old, peer, &retry), if was_unreachable => report,
        }
    }

    /// Repeats the graceful step until it succeeds, and reports each failure to `retry`. A NameNode
    /// that is starting or busy is spared for as long as after a first step with that result.
    async fn retry_when_reachable(
        &self,
        old: &OldActive,
        peer: &Peer,
        retry: &GracefulRetry,
    ) -> FenceReport {
        let begun = Instant::now();
        loop {
            let step_began = Instant::now();
            let outcome = match port_state(old).await {
                PortState::Open => self.run_graceful_step(old, peer).await.ok(),
                _ => None,
            };
            match outcome {
                Some(outcome @ (FenceOutcome::Fenced { .. } | FenceOutcome::Harmless(_))) => {
                    let method = GRACEFUL_STEP_NAME.to_owned();
                    let outcome = Outcome::Fenced(describe(&outcome));
                    let attempts = vec![MethodAttempt { method, outcome, took: begun.elapsed() }];
                    let fenced_by = Some(GRACEFUL_STEP_NAME.to_owned());
                    return FenceReport { fenced_by, attempts };
                }
                Some(FenceOutcome::StillStarting) if begun.elapsed() < Settings::START_TIMEOUT => {}
                _ => drop(retry.failures.send_replace(step_began)),
            }
            sleep(RECONNECT_INTERVAL).await;
        }
    }

    /// Returns the outcome of a failed graceful step. A NameNode that is still starting cannot be
    /// active, and killing it would only make it start again.
    fn failed(&self, fault: Fault) -> Result<FenceOutcome, Fault> {
        if fault.kind == FaultKind::NotStartedYet && !self.force_starting {
            return Ok(FenceOutcome::StillStarting);
        }
        Err(fault)
    }
}

async fn port_state(old: &OldActive) -> PortState {
    PortState::of(&old.namenode.service_address, RECONNECT_TIMEOUT).await
}

/// The link between the repeated graceful step and the kill commands that wait for it.
struct GracefulRetry {
    timeout: Duration,
    /// The start of the latest step that has failed.
    failures: watch::Sender<Instant>,
}

async fn await_permission_to_kill(old: &OldActive, retry: &GracefulRetry) {
    let responded_at = Instant::now();
    let kill = PendingKill { port: port_state(old).await, timeout: retry.timeout };
    let mut failures = retry.failures.subscribe();
    let mut failed_after = None;
    while !kill.is_allowed(failed_after) {
        // `retry` owns the sender, so the channel stays open.
        let _ = failures.changed().await;
        failed_after = Some(responded_at.min(*failures.borrow()).elapsed());
    }
}

/// Returns an existing login to a silent host, if the host still responds through that login. This
/// happens behind a firewall that allows only established connections. A kill command in a login
/// that does not respond would be delivered as soon as a partition heals.
async fn verify_login(
    mut login: PreparedLogin,
    old: &OldActive,
    retry: &GracefulRetry,
) -> Option<PreparedLogin> {
    if timeout(LOGIN_PING_TIMEOUT, login.ping()).await != Ok(true) {
        return None;
    }
    // The response may also mean that a partition has just healed.
    await_permission_to_kill(old, retry).await;
    Some(login)
}

fn is_host_silent(fault: &Fault) -> bool {
    matches!(fault.kind, FaultKind::ConnectTimedOut | FaultKind::Unreachable)
}

fn describe(outcome: &FenceOutcome) -> String {
    match outcome {
        FenceOutcome::Harmless(state) => format!("the NameNode is already {state}"),
        FenceOutcome::StillStarting => "the NameNode is still starting or too busy".to_owned(),
        FenceOutcome::Mismatched(why) => why.clone(),
        _ => "the NameNode has transitioned to standby".to_owned(),
    }
}

/// The delay before the fencing methods are prepared. A healthy old active NameNode responds within
/// this delay. If the NameNode hangs, the SSH login runs while graceful fencing waits for its
/// timeout, so the login does not delay the failover.
const PREPARATION_DELAY: Duration = Duration::from_millis(150);

/// The fencing methods for one old active NameNode. They run only if the graceful step fails, but
/// the slow SSH login starts earlier. Dropping this value terminates all child processes.
struct ForcedFencing {
    peer: Arc<Peer>,
    ready: AbortOnDropHandle<Result<Ready, String>>,
    needed: Arc<Notify>,
}

/// A fencer with its target and SSH logins, ready to run the first fencing method.
struct Ready {
    fencer: Fencer,
    target: FenceTarget,
    logins: Logins,
    evidence: Option<EvidenceCollector>,
}

impl ForcedFencing {
    pub(super) fn stand_by(
        namenodes: Arc<NameNodes>,
        node: ActiveNode,
        namenode: NameNodeSettings,
        peer: Arc<Peer>,
    ) -> Self {
        let needed = Arc::new(Notify::new());
        let begin = Arc::clone(&needed);
        let old_active = Arc::clone(&peer);
        let ready = task::spawn(async move {
            // The login starts when it is needed or when the delay has passed, whichever comes
            // first.
            let _ = timeout(PREPARATION_DELAY, begin.notified()).await;
            prepare(&namenodes, node, &namenode, &old_active).await
        });
        Self { peer, ready: AbortOnDropHandle::new(ready), needed }
    }

    /// Runs the methods, and meanwhile waits for the self-fencing lease to expire. Falls back on
    /// evidence if neither succeeds. Returns the outcome and a description of all attempts. `fault`
    /// is the failure of the graceful step.
    async fn apply(
        self,
        fencing: &Fencing,
        old: &OldActive,
        fault: &Fault,
    ) -> (FenceOutcome, String) {
        let namenodes = fencing.namenodes.as_ref();
        let session = fencing.session.as_deref();
        self.needed.notify_one();
        if let Err(why) = namenodes.check_journal_quorum().await {
            return (FenceOutcome::Failed(why.clone()), why);
        }
        let ready = match self.ready.await {
            Ok(Ok(ready)) => ready,
            Ok(Err(why)) => return (FenceOutcome::Failed(why.clone()), why),
            Err(died) => return (FenceOutcome::Failed(died.to_string()), String::new()),
        };
        let Ready { fencer, target, logins, evidence } = ready;
        let peer = self.peer.as_ref();
        let expiry = LeaseExpiry {
            namenodes,
            session,
            node: &target.node,
            peer,
            locked_at: fencing.locked_at,
            delay: fencing.delay,
            is_host_silent: is_host_silent(fault),
        };
        let methods = fencing.run_methods(old, peer, &fencer, &target, logins, fault);
        let Some(report) = expiry.fence_or_await_lease(methods).await else {
            self.peer.stop_watching_host();
            let text = "the lease has expired before any fencing method succeeded, so the old \
                        active NameNode no longer serves; a script that has started continues"
                .to_owned();
            return (FenceOutcome::Fenced { by: "self-fencing".to_owned() }, text);
        };
        let text = report.to_string();
        let (outcome, text) = match (report.fenced_by, evidence) {
            (Some(by), _) => (FenceOutcome::Fenced { by }, text),
            (None, None) => (FenceOutcome::Failed(text.clone()), text),
            (None, Some(evidence)) => {
                outcome_from_evidence(evidence.conclude(namenodes, session).await, &text)
            }
        };
        if !matches!(outcome, FenceOutcome::Failed(_)) {
            self.peer.stop_watching_host();
        }
        (outcome, text)
    }
}

/// Logs in as soon as a silent host responds again. A login that began earlier may wait for many
/// seconds until TCP repeats its connection attempt.
async fn log_in_when_back(
    fencer: &Fencer,
    target: &FenceTarget,
    old: &OldActive,
) -> Option<PreparedLogin> {
    while port_state(old).await == PortState::Silent {
        sleep(RECONNECT_INTERVAL).await;
    }
    let mut login = fencer.begin(target).await;
    login.is_open().then_some(login)
}

/// Derives the fencing outcome from the collected evidence, after all methods have failed.
fn outcome_from_evidence(found: Result<Evidence, String>, tried: &str) -> (FenceOutcome, String) {
    match found {
        Ok(evidence) => {
            let text = format!("{tried}; evidence: {evidence}");
            (FenceOutcome::Evident(evidence), text)
        }
        Err(missing) => {
            let text =
                format!("{tried}; there is no evidence yet that the NameNode is down: {missing}");
            (FenceOutcome::Failed(text.clone()), text)
        }
    }
}

async fn prepare(
    namenodes: &NameNodes,
    node: ActiveNode,
    namenode: &NameNodeSettings,
    peer: &Arc<Peer>,
) -> Result<Ready, String> {
    let fencer = namenodes
        .settings
        .fencer(namenode)
        .map_err(|problem| format!("cannot fence {}: {problem}", namenode.id))?;
    let evidence = EvidenceCollector::begin(namenodes, peer, namenode, &fencer);
    let target = FenceTarget::look_up(node, namenode).await;
    let logins = peer.take_logins(&fencer, &target);
    Ok(Ready { fencer, target, logins, evidence })
}
