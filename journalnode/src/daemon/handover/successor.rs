use std::io;
use std::os::fd::AsFd;
use std::process::Child;
use std::sync::Arc;
use std::time::{Duration, Instant};

use hadoop_ipc::server::{CarriedProtection, ExportedConnection, HaltError};
use hadoop_process::plural::counted;
use rustix::process::{Pid, Signal, kill_process};
use tokio::task::spawn_blocking;
use tokio::time::{sleep, timeout};
use tracing::{info, warn};

use super::channel::{Channel, Message, ReceivedMessage, WireConnection, WireJournal};
use super::{HandOverError, HandOverState, Program};
use crate::journal::{ExportedJournal, FrozenJournal, Journal, WriterHandOver};

/// The timeout for the new process to become ready. This process keeps serving in the meantime.
const READY_TIMEOUT: Duration = Duration::from_secs(30);
/// The timeout for calls in flight after the server stops reading new calls. It applies a second
/// time to freezing the journals. Both waits plus [`VERIFY_TIMEOUT`] must stay below the NameNode's
/// timeout of 20 seconds.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(4);
/// Time limit for a killed process to exit.
const KILL_TIMEOUT: Duration = Duration::from_secs(2);
/// The interval between checks for the exit of a killed process.
const POLL_INTERVAL: Duration = Duration::from_millis(1);
/// Time limit for the new process to receive and verify everything.
const VERIFY_TIMEOUT: Duration = Duration::from_secs(4);

/// A connection and its SASL protection state, if any.
type Connection = (ExportedConnection, Option<CarriedProtection>);

/// The process that has taken over.
#[derive(Debug)]
pub(crate) struct Successor {
    child: Child,
    /// The kernel closes this channel when this process exits, which notifies the new process.
    _channel: Arc<Channel>,
}

/// The new process during a hand-over that can still be cancelled.
struct Candidate {
    child: Child,
    /// The channel to the new process. It must stay open while this process might still resume,
    /// even after a failed step, because the new process treats a closed channel as the exit of
    /// this process.
    channel: Arc<Channel>,
    killed: bool,
}

impl Successor {
    /// Starts a new process and hands over to it. On failure, the new process is killed and the
    /// current process continues to serve.
    pub(crate) async fn install(
        program: &Program,
        offer: &HandOverState,
        stopped: impl Future<Output = ()>,
    ) -> Result<Self, HandOverError> {
        if std::process::id() == 1 {
            return Err(HandOverError::Init);
        }
        let (child, channel) = program.start()?;
        info!("starting process {} for the hand-over", child.id());
        let channel = Arc::new(channel);
        let mut candidate = Candidate { child, channel, killed: false };
        let ready = tokio::select! {
            biased;
            () = stopped => Err(HandOverError::Stopped),
            ready = candidate.prepare(offer) => ready,
        };
        let handed_over = match ready {
            Ok(()) => candidate.hand_over(offer).await,
            Err(error) => Err(error),
        };
        match handed_over {
            Ok(()) => Ok(Self { child: candidate.child, _channel: candidate.channel }),
            Err(error) => {
                candidate.kill().await;
                Err(error)
            }
        }
    }

    pub(crate) fn pid(&self) -> u32 {
        self.child.id()
    }

    /// Forwards a signal to the new process.
    pub(crate) fn signal(&self, signal: Signal) {
        if let Err(error) = kill_process(Pid::from_child(&self.child), signal) {
            warn!("cannot signal process {}: {error}", self.pid());
        }
    }
}

impl Candidate {
    /// Waits until the new process is ready to serve.
    async fn prepare(&mut self, offer: &HandOverState) -> Result<(), HandOverError> {
        let sockets: Result<Vec<_>, _> =
            offer.sockets.iter().map(|socket| socket.try_clone()).collect();
        let sockets = sockets?;
        let addresses = offer.addresses;
        let sent = self.with_channel(move |channel| {
            let hello = Message::Hello {
                version: Message::VERSION,
                rpc: addresses.rpc,
                http: addresses.http,
                inspect: None,
                https: addresses.https,
                protected: true,
            };
            let sockets: Vec<_> = sockets.iter().map(AsFd::as_fd).collect();
            channel.send(&hello, &[], &sockets, READY_TIMEOUT)
        });
        let sent = sent.await;
        let is_ready = |message: &Message| matches!(message, Message::Ready);
        self.expect("become ready", READY_TIMEOUT, is_ready).await?;
        sent
    }

    /// Pauses all work, sends the journals and connections, and gives up ownership. If a step
    /// before the final message fails, the new process is killed and the current process resumes.
    async fn hand_over(&mut self, offer: &HandOverState) -> Result<(), HandOverError> {
        offer.node.set_handed_over(true);
        let passed = self.pass(offer).await;
        if passed.is_err() {
            self.kill().await;
            offer.node.set_handed_over(false);
            offer.control.resume();
        }
        passed
    }

    async fn pass(&mut self, offer: &HandOverState) -> Result<(), HandOverError> {
        let began = Instant::now();
        let connections = offer.control.halt(DRAIN_TIMEOUT).await.map_err(|error| match error {
            HaltError::Busy => HandOverError::Busy(DRAIN_TIMEOUT),
            HaltError::Socket(error) => HandOverError::Channel(error),
        })?;
        let halted = began.elapsed();
        // A journal that is being loaded already holds its directory lock.
        let loaded = timeout(DRAIN_TIMEOUT, offer.node.await_loading()).await;
        loaded.map_err(|_| HandOverError::Busy(DRAIN_TIMEOUT))?;
        let journals = offer.node.loaded();
        let all_frozen = timeout(DRAIN_TIMEOUT, freeze(&journals)).await;
        let mut frozen = all_frozen.map_err(|_| HandOverError::Busy(DRAIN_TIMEOUT))?;
        let passed = pass_all(&journals, &mut frozen)?;
        let counts = format!(
            "{} and {}",
            counted(connections.len(), "connection"),
            counted(passed.len(), "journal")
        );
        if let Err(error) = self.transfer(passed, connections).await {
            // The new process must be dead before this process resumes any journal.
            self.kill().await;
            return Err(error);
        }
        frozen.into_iter().for_each(FrozenJournal::leave);
        offer.control.leave();
        super::pid_file::pass_to(self.child.id());
        info!(
            "handed over to process {}: transferred {counts}; requests were paused for {:?}, \
             including {halted:?} spent waiting for calls in flight",
            self.child.id(),
            began.elapsed(),
        );
        Ok(())
    }

    async fn transfer(
        &self,
        journals: Vec<PassedJournal>,
        connections: Vec<Connection>,
    ) -> Result<(), HandOverError> {
        let deadline = Instant::now() + VERIFY_TIMEOUT;
        let send = move |channel: &Channel| send_all(channel, &journals, &connections, deadline);
        let sent = self.with_channel(send).await;
        let limit = deadline.saturating_duration_since(Instant::now()).max(POLL_INTERVAL);
        self.expect("verify the transferred state", limit, |message| {
            matches!(message, Message::Verified)
        })
        .await?;
        sent?;
        self.with_channel(|channel| channel.send_plain(&Message::Go, VERIFY_TIMEOUT)).await
    }

    /// Waits for a reply. Call this before checking for send errors: a process that exited early
    /// may have sent the reason.
    async fn expect(
        &self,
        step: &'static str,
        limit: Duration,
        is_expected: fn(&Message) -> bool,
    ) -> Result<Message, HandOverError> {
        let received = self.with_channel(move |channel| channel.receive(Some(limit))).await;
        match received {
            Ok(ReceivedMessage { message, .. }) if is_expected(&message) => Ok(message),
            Ok(ReceivedMessage { message: Message::Refused(why), .. }) => {
                Err(HandOverError::Refused(why))
            }
            Ok(ReceivedMessage { message, .. }) => {
                Err(HandOverError::Language(format!("{message:?}")))
            }
            Err(HandOverError::Channel(source)) => {
                Err(HandOverError::Silent { step, limit, source })
            }
            Err(error) => Err(error),
        }
    }

    /// Runs a blocking operation on the channel.
    async fn with_channel<T: Send + 'static>(
        &self,
        step: impl FnOnce(&Channel) -> io::Result<T> + Send + 'static,
    ) -> Result<T, HandOverError> {
        let channel = Arc::clone(&self.channel);
        let done = spawn_blocking(move || step(&channel));
        Ok(done.await.map_err(io::Error::other)??)
    }

    /// Kills the new process before this process resumes. The wait for its exit has a timeout,
    /// which is safe because a killed process that is stuck in the kernel never runs again. After a
    /// timeout, the channel stays open so that the new process cannot conclude that this process
    /// has exited.
    async fn kill(&mut self) {
        if std::mem::replace(&mut self.killed, true) {
            return;
        }
        let _ = self.child.kill();
        let deadline = Instant::now() + KILL_TIMEOUT;
        loop {
            match self.child.try_wait() {
                Ok(None) if Instant::now() < deadline => sleep(POLL_INTERVAL).await,
                Ok(Some(_)) => return,
                Ok(None) | Err(_) => break,
            }
        }
        warn!("process {} was killed but has not exited", self.child.id());
        std::mem::forget(Arc::clone(&self.channel));
    }
}

async fn freeze(journals: &[Arc<Journal>]) -> Vec<FrozenJournal<'_>> {
    let mut frozen = Vec::new();
    for journal in journals {
        frozen.push(journal.freeze().await);
    }
    frozen
}

/// A journal, and what this process knows about its writer.
type PassedJournal = (ExportedJournal, WriterHandOver);

fn pass_all(
    journals: &[Arc<Journal>],
    frozen: &mut [FrozenJournal<'_>],
) -> Result<Vec<PassedJournal>, HandOverError> {
    let mut passed = Vec::new();
    for (journal, frozen) in journals.iter().zip(frozen) {
        let failed = |source| HandOverError::Journal { id: journal.id().clone(), source };
        passed.extend(
            frozen.pass().map_err(failed)?.map(|exported| (exported, journal.export_writer())),
        );
    }
    Ok(passed)
}

fn send_all(
    channel: &Channel,
    journals: &[PassedJournal],
    connections: &[Connection],
    deadline: Instant,
) -> io::Result<()> {
    for (journal, writer) in journals {
        let message = Message::Journal(Box::new(WireJournal::new(journal, writer.clone())));
        channel.send(&message, &[], &[journal.lock.as_fd()], left(deadline)?)?;
    }
    for (ExportedConnection { stream, carried }, protection) in connections {
        let message = Message::Connection(WireConnection::new(carried, protection.as_ref()));
        let unwrapped = protection.as_ref().map_or(&[][..], |protection| &protection.undecoded);
        let read = [&carried.undecoded, unwrapped].concat();
        channel.send(&message, &read, &[stream.as_fd()], left(deadline)?)?;
    }
    channel.send_plain(&Message::End, left(deadline)?)
}

/// Returns the time left until a deadline that several steps share.
fn left(deadline: Instant) -> io::Result<Duration> {
    let left = deadline.checked_duration_since(Instant::now()).filter(|left| !left.is_zero());
    left.ok_or_else(|| io::ErrorKind::TimedOut.into())
}
