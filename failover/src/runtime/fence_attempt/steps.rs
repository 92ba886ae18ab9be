//! Executes the graceful step and the fencing methods.

use std::future::pending;
use std::sync::Arc;
use std::time::Duration;

use hadoop_process::task;
use parking_lot::Mutex;
use tokio::sync::oneshot;
use tokio::time::{Instant, sleep, sleep_until, timeout, timeout_at};
use tracing::{info, warn};

use super::Fencing;
use super::old_active::OldActive;
use super::step_log::StepLog;
use crate::election::{Event, FenceOutcome, STEP_DOWN};
use crate::fence::sequence::{Contact, Progress, Step};
use crate::fence::{FenceTarget, Fencer, MethodAttempt, PreparedLogin};
use crate::namenode::{Fault, FaultKind};
use crate::runtime::handle::{Input, Inputs};
use crate::runtime::peer::{Peer, PortState};
use crate::settings::FenceConfigError;
use crate::types::ServiceState;

/// The interval between two probes of a NameNode that the graceful step has not reached.
const PROBE_INTERVAL: Duration = Duration::from_millis(200);

/// The timeout of each of these probes.
const PROBE_TIMEOUT: Duration = Duration::from_millis(500);

/// The timeout for a silent host to respond through an existing SSH login.
const LOGIN_PING_TIMEOUT: Duration = Duration::from_secs(1);

/// The delay before a second SSH login starts, if one is already open. Fencing through the open
/// login usually finishes within this delay, and on a busy host a second login would slow it down.
const SECOND_LOGIN_DELAY: Duration = Duration::from_millis(250);

/// One attempt to fence a NameNode.
#[derive(derive_more::Deref)]
pub(super) struct Attempt<'a> {
    #[deref]
    fencing: &'a Fencing,
    pub(super) old: &'a OldActive,
    pub(super) peer: Arc<Peer>,
    pub(super) fencer: Result<Fencer, FenceConfigError>,
    /// The start of the latest graceful step.
    graceful_start: Mutex<Instant>,
    /// The end of the latest graceful step.
    graceful_end: Mutex<Instant>,
    /// The login that was kept open, between the check of the port and `sshfence`.
    checked_login: Mutex<Option<PreparedLogin>>,
    /// The result of each step, for the failover history.
    results: Mutex<StepLog>,
}

impl<'a> Attempt<'a> {
    pub(super) fn new(fencing: &'a Fencing, old: &'a OldActive) -> Self {
        let peer = fencing.namenodes.peer(&old.namenode);
        let fencer = Fencer::for_namenode(&old.namenode, &fencing.namenodes.settings.fence_options);
        let [graceful_start, graceful_end] = [Instant::now(); 2].map(Mutex::new);
        let (checked_login, results) = Default::default();
        Self { fencing, old, peer, fencer, graceful_start, graceful_end, checked_login, results }
    }

    pub(super) fn note(&self, result: String) {
        self.results.lock().note(result);
    }

    pub(super) fn begin_step(&self, name: &str) {
        self.results.lock().begin(name.to_owned());
    }

    /// Records the result of the running step, if there is one, and returns the recorded text.
    pub(super) fn end_step(&self, result: &str) -> String {
        self.results.lock().end(result).unwrap_or_default()
    }

    pub(super) fn report(&self) -> String {
        self.results.lock().report()
    }

    pub(super) async fn run_step(&self, step: Step, contact: Contact) -> Progress {
        let progress = match (step, &self.fencer) {
            (Step::Graceful | Step::DelayedGraceful | Step::LastGraceful, _) => {
                self.run_graceful_step(step).await
            }
            (Step::CheckPort, Ok(fencer)) => self.check_port(fencer).await,
            (Step::AwaitConnection, _) => self.await_connection().await,
            (Step::Ssh(index), Ok(fencer)) => tokio::select! {
                progress = Box::pin(self.run_ssh(fencer, index, contact)) => progress,
                () = self.port_opened(), if contact != Contact::Failed => Progress::Reachable,
            },
            (Step::Script(index) | Step::True(index), Ok(fencer)) => {
                self.run_script(fencer, index, contact).await
            }
            (_, Err(_)) => Progress::Failed,
        };
        self.end_step(match (&progress, step) {
            (Progress::Reachable, Step::Ssh(_)) => {
                "interrupted, because the NameNode accepts connections again; the kill command \
                 may already have been sent"
            }
            (Progress::Reachable, _) => {
                "interrupted, because the NameNode accepts connections again"
            }
            _ => "failed",
        });
        progress
    }

    async fn run_graceful_step(&self, step: Step) -> Progress {
        self.begin_step("graceful");
        if step == Step::DelayedGraceful {
            sleep_until(self.retry_time()).await;
        }
        *self.graceful_start.lock() = Instant::now();
        let result = match self.request_step_down(step).await {
            // A NameNode that is still starting cannot be active, and killing it would only make it
            // start again.
            Err(fault) if fault.kind == FaultKind::NotStartedYet && !self.force_starting => {
                Ok(FenceOutcome::StillStarting)
            }
            result => result,
        };
        *self.graceful_end.lock() = Instant::now();
        let text = result.as_ref().map_or_else(Fault::to_string, describe);
        let text = self.end_step(&text);
        let contact = match result.map_err(|fault| fault.kind) {
            Ok(outcome) => {
                info!(peer = %self.old.namenode.id, "fencing {}: {text}", self.node);
                return Progress::Decided(outcome);
            }
            Err(FaultKind::ConnectTimedOut | FaultKind::Unreachable) => Contact::Silent,
            Err(FaultKind::Refused) => Contact::Refused,
            Err(_) => Contact::Failed,
        };
        warn!(peer = %self.old.namenode.id, "fencing {}: {text}", self.node);
        let outdated_at =
            Instant::now() + self.namenodes.settings.transitions.graceful_fence_timeout;
        match self.if_journal_has_quorum(Progress::GracefulFailed(contact)).await {
            // The NameNode may have been waiting for the same JournalNodes.
            Progress::GracefulFailed(Contact::Failed)
                if step != Step::LastGraceful && Instant::now() > outdated_at =>
            {
                Progress::Reachable
            }
            progress => progress,
        }
    }

    /// Returns the time at which Hadoop's ZKFC retries a refused connection. It retries once,
    /// whatever `ha.failover-controller.graceful-fence.connection.retries` says.
    fn retry_time(&self) -> Instant {
        *self.graceful_end.lock() + self.namenodes.settings.transitions.connect_retry_pause
    }

    /// Waits for the host only until Hadoop's retry is due.
    ///
    /// A `ForceCommand` may turn the check into a kill. So the check runs only if the NameNode has
    /// also closed its connection, which a firewall in front of a healthy NameNode does not do.
    async fn check_port(&self, fencer: &Fencer) -> Progress {
        if self.old.difference.is_some()
            || timeout_at(self.retry_time(), self.peer.hung_up()).await.is_err()
        {
            return Progress::PortMayBeInUse;
        }
        let lookup = FenceTarget::look_up(self.node.clone(), &self.old.namenode);
        let Ok(target) = timeout_at(self.retry_time(), lookup).await else {
            return Progress::PortMayBeInUse;
        };
        let has_time = Instant::now() < self.retry_time();
        let Some(login) = has_time.then(|| self.peer.take_login(&target)).flatten() else {
            return Progress::PortMayBeInUse;
        };
        self.begin_step(&fencer.label(0));
        let is_free = timeout_at(self.retry_time(), login.shows_free_port(&target)).await;
        let port = self.node.port;
        self.end_step(&match is_free {
            Ok(true) => format!("fenced: ss shows that no process is listening on port {port}"),
            Ok(false) => format!("port {port} may be in use"),
            Err(_) => "the check of the port got no response before the retry was due".to_owned(),
        });
        if is_free == Ok(true) {
            return Progress::Decided(FenceOutcome::Fenced { by: fencer.label(0) });
        }
        *self.checked_login.lock() = Some(login);
        Progress::PortMayBeInUse
    }

    async fn request_step_down(&self, step: Step) -> Result<FenceOutcome, Fault> {
        let limit = self.namenodes.settings.transitions.graceful_fence_timeout;
        let namenode = self.peer.client_at(&self.old.namenode.service_address);
        // The silence that background polling has seen applies neither to another address nor to a
        // NameNode that has returned since.
        let status = match self.old.difference.is_none() && step != Step::LastGraceful {
            true => self.peer.state(&namenode, limit).await?,
            false => self.peer.request_state(&namenode, limit).await?,
        };
        if let Some(foreign) = self.old.foreign_namenode(&self.namenodes).await {
            return Ok(FenceOutcome::Mismatched(foreign));
        }
        if matches!(status.state, ServiceState::Standby | ServiceState::Observer) {
            return Ok(FenceOutcome::Harmless(status.state));
        }
        namenode.transition_to_standby(limit).await?;
        Ok(FenceOutcome::Fenced { by: STEP_DOWN.to_owned() })
    }

    /// Ends the attempt instead if the promotion would fail by now.
    async fn if_journal_has_quorum(&self, progress: Progress) -> Progress {
        let Err(why) = self.namenodes.check_journal_quorum().await else { return progress };
        self.note(why.clone());
        Progress::Decided(FenceOutcome::Failed(why))
    }

    async fn await_connection(&self) -> Progress {
        info!("fencing {}: trying to connect before a fencing script may run", self.node);
        // These connection attempts belong to the graceful step, as they do in Hadoop's ZKFC.
        self.results.lock().resume();
        let begun = *self.graceful_start.lock();
        let address = &self.old.namenode.service_address;
        if self.peer.connect_like_hadoop(address, begun).await {
            return Progress::Reachable;
        }
        self.end_step(&format!("no connection to {address}"));
        self.if_journal_has_quorum(Progress::Failed).await
    }

    async fn run_ssh(&self, fencer: &Fencer, index: usize, contact: Contact) -> Progress {
        self.begin_step(&fencer.label(index));
        let target = FenceTarget::look_up(self.node.clone(), &self.old.namenode).await;
        let checked = self.checked_login.lock().take().filter(|login| login.leads_to(&target));
        let mut open =
            if index == 0 { checked.or_else(|| self.peer.take_login(&target)) } else { None };
        // A firewall may allow only established connections. But a kill command in a login that
        // does not respond would be delivered as soon as a partition heals.
        if let Some(login) = open.as_mut().filter(|_| contact == Contact::Silent) {
            if timeout(LOGIN_PING_TIMEOUT, login.ping()).await != Ok(true) {
                open = None;
            } else if self.has_returned(contact).await {
                return Progress::Reachable;
            }
        }
        let delay = if open.is_some() { SECOND_LOGIN_DELAY } else { Duration::ZERO };
        let fresh = Box::pin(async {
            sleep(delay).await;
            let login = tokio::select! {
                login = fencer.log_in(index, &target) => login,
                login = self.log_in_when_back(fencer, index, &target), if contact == Contact::Silent => login,
            };
            // If a partition has healed, the caller's probe ends this step before the kill.
            while self.has_returned(contact).await {
                sleep(PROBE_INTERVAL).await;
            }
            login
        });
        self.method_ended(fencer.run_method(index, Some((open, fresh)), &target).await)
    }

    /// Logs in as soon as a silent host responds again, and never completes if that fails. A login
    /// that began earlier may wait for many seconds until TCP repeats its connection attempt.
    async fn log_in_when_back(
        &self,
        fencer: &Fencer,
        index: usize,
        target: &FenceTarget,
    ) -> PreparedLogin {
        while self.port_state().await != PortState::Refused {
            sleep(PROBE_INTERVAL).await;
        }
        let mut login = fencer.log_in(index, target).await;
        if login.is_open() { login } else { pending().await }
    }

    /// Runs a script in a task of its own, so that the script continues if fencing is aborted. The
    /// script may have to switch the target's power back on.
    async fn run_script(&self, fencer: &Fencer, index: usize, contact: Contact) -> Progress {
        let target = FenceTarget::look_up(self.node.clone(), &self.old.namenode).await;
        if self.has_returned(contact).await {
            return Progress::Reachable;
        }
        let fencer = fencer.clone();
        let running = RunningScript::announce(&self.inputs).await;
        self.begin_step(&fencer.label(index));
        let script = task::spawn(Box::pin(async move {
            let _running = running;
            fencer.run_script(index, &target).await
        }));
        script.await.map_or(Progress::Failed, |attempt| self.method_ended(attempt))
    }

    fn method_ended(&self, attempt: MethodAttempt) -> Progress {
        self.end_step(&attempt.outcome.to_string());
        match attempt.outcome.is_fenced() {
            true => Progress::Decided(FenceOutcome::Fenced { by: attempt.method }),
            false => Progress::Failed,
        }
    }

    /// Whether a NameNode that the graceful step has not reached accepts connections by now.
    async fn has_returned(&self, contact: Contact) -> bool {
        contact != Contact::Failed && self.port_state().await == PortState::Open
    }

    async fn port_opened(&self) {
        while self.port_state().await != PortState::Open {
            sleep(PROBE_INTERVAL).await;
        }
    }

    async fn port_state(&self) -> PortState {
        self.peer.port_state(&self.old.namenode.service_address, PROBE_TIMEOUT).await
    }
}

/// Tells the engine that a script is running, until this value is dropped.
struct RunningScript(Inputs);

impl RunningScript {
    /// Returns once the engine has handled all earlier inputs, any of which may abort this task.
    async fn announce(inputs: &Inputs) -> Self {
        let running = Self(inputs.clone());
        let (reply, handled) = oneshot::channel();
        let _ = inputs.send(Input::ScriptStarting(reply));
        if handled.await.is_ok() { running } else { pending().await }
    }
}

impl Drop for RunningScript {
    fn drop(&mut self) {
        let _ = self.0.send(Input::Event(Event::ScriptRunning(false)));
    }
}

fn describe(outcome: &FenceOutcome) -> String {
    match outcome {
        FenceOutcome::Harmless(state) => format!("the NameNode is already {state}"),
        FenceOutcome::StillStarting => "the NameNode is still starting or too busy".to_owned(),
        FenceOutcome::Mismatched(why) => why.clone(),
        _ => "the NameNode has transitioned to standby".to_owned(),
    }
}
