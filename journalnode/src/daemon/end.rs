use std::io;
use std::pin::Pin;
use std::time::Duration;

use hadoop_process::daemon::StopSignal;
use hadoop_process::supervisor::Supervisor;
use rustix::process::Signal as ProcessSignal;
use tokio::signal::unix::{Signal, SignalKind, signal};
use tokio::sync::watch;
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;
use tracing::{error, info, warn};

use super::handover::{HandOverState, Program, Successor};

/// Everything that the daemon needs to start a hand-over when one is requested.
pub(super) struct HandOverTrigger {
    pub(super) program: Program,
    pub(super) requests: HandOverRequests,
    pub(super) offer: HandOverState,
    pub(super) alone: SoleOwner,
}

/// The reason for a shutdown.
pub(super) enum ShutdownCause {
    /// A stop signal was received.
    Stopped(Exit),
    /// A new process has taken over.
    Replaced(Successor),
}

impl HandOverTrigger {
    /// Waits for a hand-over request, and then for the previous process to exit. The second wait is
    /// needed because a new process waits only for its immediate predecessor.
    async fn await_request(&mut self) {
        self.requests.next().await;
        if !self.alone.is_set() {
            info!(
                "the previous process is still running; the hand-over will start after that \
                 process exits"
            );
            self.alone.reached().await;
        }
    }
}

impl ShutdownCause {
    /// Waits for a stop signal or a successful hand-over.
    pub(super) async fn wait<S: Future<Output = Exit>>(
        replaceable: Option<HandOverTrigger>,
        mut stop: Pin<&mut S>,
    ) -> Self {
        let Some(mut replaceable) = replaceable else { return Self::Stopped(stop.await) };
        loop {
            tokio::select! {
                biased;
                exit = stop.as_mut() => return Self::Stopped(exit),
                () = replaceable.await_request() => {}
            }
            let mut requested = None;
            let stopped = async { requested = Some(stop.as_mut().await) };
            let HandOverTrigger { program, offer, .. } = &replaceable;
            match (Successor::install(program, offer, stopped).await, requested) {
                (Ok(successor), _) => return Self::Replaced(successor),
                (Err(_), Some(exit)) => return Self::Stopped(exit),
                (Err(error), None) => {
                    error!("hand-over failed, this process continues to serve: {error}");
                }
            }
        }
    }

    /// Logs the cause and notifies the supervisor.
    pub(super) fn announce(&self, supervisor: &Supervisor) {
        match self {
            Self::Stopped(exit) => {
                info!("stopping after {}", exit.cause());
                supervisor.stopping();
            }
            Self::Replaced(successor) => supervisor.main_process(successor.pid()),
        }
    }

    /// Runs `work` to completion. A stop signal that arrives meanwhile is forwarded to the
    /// successor, if there is one.
    pub(super) async fn while_stopping<S: Future<Output = Exit>>(
        &self,
        work: impl Future<Output = ()>,
        stop: Pin<&mut S>,
    ) {
        let Self::Replaced(successor) = self else { return work.await };
        let mut work = std::pin::pin!(work);
        tokio::select! {
            biased;
            () = work.as_mut() => {}
            _ = stop => {
                successor.signal(ProcessSignal::TERM);
                work.await;
            }
        }
    }

    pub(super) fn exit(self) -> Exit {
        match self {
            Self::Stopped(exit) => exit,
            Self::Replaced(successor) => {
                // The channel must stay open until this process exits, because closing it notifies
                // the successor.
                std::mem::forget(successor);
                Exit::Replaced
            }
        }
    }
}

/// Set when the previous process has released the directories.
#[derive(Clone, Debug, Default)]
pub(super) struct SoleOwner(CancellationToken);

impl SoleOwner {
    pub(super) fn set(&self) {
        self.0.cancel();
    }

    pub(super) fn is_set(&self) -> bool {
        self.0.is_cancelled()
    }

    /// Waits until the previous process has released the directories.
    pub(super) async fn reached(&self) {
        self.0.cancelled().await;
    }

    /// Runs `work` once this process is the sole owner, unless the daemon is stopped first.
    pub(super) async fn then(self, stopped: watch::Receiver<bool>, work: impl Future<Output = ()>) {
        tokio::select! {
            biased;
            () = self.reached() => work.await,
            () = until(stopped) => {}
        }
    }
}

/// The reason for the exit. It determines the exit status, which matches Hadoop's JournalNode.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Exit {
    /// The daemon failed to start.
    StartFailed,
    /// SIGTERM.
    Terminated,
    /// SIGINT.
    Interrupted,
    /// A new process has taken over.
    Replaced,
}

impl Exit {
    /// Returns the cause of the exit, for the log.
    fn cause(self) -> &'static str {
        match self {
            Self::StartFailed => "a failed start",
            Self::Terminated => "SIGTERM",
            Self::Interrupted => "SIGINT",
            Self::Replaced => "a hand-over",
        }
    }

    /// Returns the exit status of the process.
    pub fn status(self) -> u8 {
        match self {
            Self::StartFailed => 255,
            Self::Terminated => 143,
            Self::Interrupted => 130,
            Self::Replaced => 0,
        }
    }
}

/// Installs handlers for SIGTERM and SIGINT, and returns a future that waits for either signal.
/// Call this before the daemon reports that it is ready, because a signal may follow immediately.
/// A signal that the process ignores stays ignored.
pub fn stop_signal() -> io::Result<impl Future<Output = Exit>> {
    let terminate = StopSignal::listen(SignalKind::terminate())?;
    let interrupt = StopSignal::listen(SignalKind::interrupt())?;
    Ok(async move {
        tokio::select! {
            () = terminate.received() => Exit::Terminated,
            () = interrupt.received() => Exit::Interrupted,
        }
    })
}

/// Waits for another SIGTERM or SIGINT. The handlers are only installed when the future is first
/// polled.
pub(super) async fn second_signal() {
    match stop_signal() {
        Ok(signal) => drop(signal.await),
        Err(_) => std::future::pending().await,
    }
}

/// The stream of SIGUSR2 signals, each of which requests a hand-over to a new process.
#[derive(Debug)]
pub struct HandOverRequests(Signal);

impl HandOverRequests {
    /// Installs the SIGUSR2 handler. Call this early during startup. Without the handler, the
    /// signal terminates the process, as it does in versions that do not support hand-over.
    pub fn listen() -> io::Result<Self> {
        Ok(Self(signal(SignalKind::user_defined2())?))
    }

    /// Waits for the next request.
    pub(super) async fn next(&mut self) {
        if self.0.recv().await.is_none() {
            std::future::pending::<()>().await;
        }
    }
}

/// The timeout for a step of the shutdown that depends on a disk.
const DISK_TIMEOUT: Duration = Duration::from_secs(5);

/// Waits for a step of the shutdown, and returns `None` after a timeout. Exiting in the middle of a
/// disk operation is as safe as a crash.
pub(super) async fn unless_hung<T>(step: &str, work: impl Future<Output = T>) -> Option<T> {
    let done = timeout(DISK_TIMEOUT, work).await.ok();
    if done.is_none() {
        warn!("{step} did not finish in {DISK_TIMEOUT:?}; a disk may be slow or hung");
    }
    done
}

pub(super) async fn until(mut stopped: watch::Receiver<bool>) {
    let _ = stopped.wait_for(|stopped| *stopped).await;
}
