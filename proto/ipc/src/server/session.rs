use std::collections::BTreeMap;
use std::io;
use std::net::SocketAddr;
use std::os::fd::OwnedFd;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicU64};
use std::time::{Duration, Instant};

use hadoop_process::task;
use parking_lot::{Mutex, MutexGuard};
use tokio::io::AsyncReadExt;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;
use tracing::{debug, error, info, warn};

use super::call_threads::CallThreads;
use super::execute::{Executor, Limits, QueuedCall};
use super::gate::{ExportedConnection, HandOverGate, Mode, Parked};
use super::metrics::CountedUser;
use super::writer::{Writer, linger};
use super::{Action, Authorize, Caller, CloseReason, Connection, ConnectionSettings, IncomingCall};
use crate::net::{OwnedReadHalf, Passed, TcpStream};

tokio::task_local! {
    static CONNECTION_CLOSED: CancellationToken;
}

/// Returns a token that is cancelled when the connection of the running call closes. The token is
/// never cancelled for a client whose steady stream of calls runs on the call threads.
pub fn connection_closed() -> CancellationToken {
    CONNECTION_CLOSED.try_with(CancellationToken::child_token).unwrap_or_default()
}

/// Drives one connection: reads from the socket, feeds [`Connection`], and performs its actions.
pub(super) struct Session {
    pub(super) id: u64,
    pub(super) shared: Arc<Shared>,
    pub(super) state: Arc<SessionState>,
    pub(super) reader: OwnedReadHalf,
    pub(super) writer: Arc<Writer>,
    pub(super) connection: Connection,
    peer: SocketAddr,
    pub(super) user: Option<CountedUser>,
    pub(super) steady_reads: u32,
}

/// The resources that a session needs to lend its connection to the call threads.
pub(super) struct Loan {
    /// A second descriptor of the socket.
    pub(super) socket: OwnedFd,
    pub(super) permit: OwnedSemaphorePermit,
}

/// The reason why a session stops serving its connection.
enum End {
    /// The client sends calls back to back, so the call threads take over the connection.
    Steady(Loan),
    /// The server rejected the client, which should still receive the last reply.
    Refused(CloseReason),
    /// The client disconnected, or the server is closing the connection.
    Gone,
    /// The server is shutting down.
    Stopping,
    /// Another process has taken over the connection.
    Left,
}

impl Session {
    pub(super) fn new(
        id: u64,
        shared: Arc<Shared>,
        state: Arc<SessionState>,
        stream: TcpStream,
        connection: Connection,
    ) -> Self {
        let peer = connection.peer();
        let (reader, writer) = stream.into_split();
        let metrics = shared.executor.metrics.clone();
        let writer = Writer::new(writer, state.closed.clone(), shared.purge_interval, metrics);
        let writer = Arc::new(writer);
        Self { id, shared, state, reader, writer, connection, peer, user: None, steady_reads: 0 }
    }

    /// Serves the connection until it ends.
    pub(super) async fn run(mut self) {
        let end = loop {
            match self.serve().await {
                Ok(End::Steady(loan)) => match self.lend(loan).await {
                    Ok(session) => self = session,
                    Err(error) => return debug!(%error, "connection lost"),
                },
                Ok(end) => break end,
                Err(error) => {
                    debug!(peer = %self.peer, %error, "connection lost");
                    break End::Gone;
                }
            }
        };
        if let End::Stopping = end {
            self.finish_calls().await;
        }
        if let End::Left = end {
            return self.writer.leave().await;
        }
        self.shared.gate.end(self.id);
        self.writer.finish().await;
        if let End::Refused(reason) = end {
            match reason.remedy().filter(|_| self.user.is_some()) {
                Some(remedy) => error!(peer = %self.peer, %reason, "request refused. {remedy}"),
                None => info!(peer = %self.peer, %reason, "connection refused"),
            }
            linger(self.reader).await;
        }
    }

    async fn serve(&mut self) -> io::Result<End> {
        loop {
            while let Some(action) = self.connection.next_action() {
                if let Some(end) = self.perform(action).await? {
                    return Ok(end);
                }
            }
            let read = tokio::select! {
                biased;
                () = self.state.closed.cancelled() => return Ok(End::Gone),
                () = self.shared.stopping.cancelled() => return Ok(End::Stopping),
                mode = self.shared.gate.leaves(Mode::Serving) => Err(mode),
                read = read_some(&mut self.reader, &mut self.connection) => Ok(read?),
            };
            match read {
                Ok(0) => return Ok(End::Gone),
                Ok(read) => {
                    self.touch(read);
                    if let Some(loan) = self.try_loan() {
                        return Ok(End::Steady(loan));
                    }
                }
                Err(mode) => {
                    if let Some(end) = self.park(mode).await {
                        return Ok(end);
                    }
                }
            }
        }
    }

    /// Waits until all responses have been sent, and then until this server resumes or another
    /// process takes over.
    async fn park(&mut self, mode: Mode) -> Option<End> {
        if mode == Mode::Left {
            // The connection was not handed over.
            return Some(End::Gone);
        }
        let shared = self.shared.clone();
        tokio::select! {
            biased;
            () = self.finish_calls() => {}
            _ = shared.gate.leaves(mode) => return None,
        }
        if self.state.closed.is_cancelled() {
            return Some(End::Gone);
        }
        shared.gate.park(self.id, mode, self.passed());
        tokio::select! {
            biased;
            now = shared.gate.leaves(mode) => (now == Mode::Left).then_some(End::Left),
            // The successor may own the connection, so release it without shutting it down.
            () = self.state.closed.cancelled() => Some(End::Left),
        }
    }

    fn passed(&self) -> Parked {
        let Some((carried, protection)) = self.connection.carry_all() else { return Ok(None) };
        let stream = self.reader.duplicate()?;
        Ok(Some((ExportedConnection { stream, carried }, protection)))
    }

    async fn perform(&mut self, action: Action) -> io::Result<Option<End>> {
        let metrics = &self.shared.executor.metrics;
        match action {
            Action::Reply(response) => self.writer.send(response).await?,
            Action::Wrap(wrapper) => self.writer.wrap_with(wrapper).await,
            Action::Authorize(caller) => self.authorize(caller).await,
            Action::Dispatch(call) => return Ok(self.dispatch(call).await),
            Action::Established(caller) => self.establish(&caller),
            Action::Authenticated => {
                metrics.authentication_successes.fetch_add(1, Relaxed);
            }
            Action::AuthenticationFailed => {
                metrics.authentication_failures.fetch_add(1, Relaxed);
            }
            Action::AuthorizationFailed => {
                metrics.authorization_failures.fetch_add(1, Relaxed);
            }
            Action::Close(reason) => return Ok(Some(End::Refused(reason))),
        }
        Ok(None)
    }

    fn establish(&mut self, caller: &Caller) {
        let metrics = &self.shared.executor.metrics;
        metrics.authorization_successes.fetch_add(1, Relaxed);
        if let Some(user) = &caller.user {
            self.user = Some(CountedUser::new(metrics.clone(), user.clone()));
        }
    }

    async fn authorize(&mut self, caller: Arc<Caller>) {
        let Some(authorize) = self.shared.authorize.clone() else {
            return self.connection.authorized(Ok(()));
        };
        // Authorization may block on a host name lookup.
        let verdict = task::spawn_blocking(move || {
            let (user, protocol) = (caller.user.as_deref(), caller.protocol.as_deref());
            authorize.authorize(user, protocol, caller.address.ip())
        });
        let verdict = verdict.await.unwrap_or_else(|error| {
            warn!(peer = %self.peer, %error, "authorization check failed");
            Err("the authorization check failed".to_owned())
        });
        self.connection.authorized(verdict);
    }

    /// Runs a call in its own task, once the limits allow it.
    async fn dispatch(&mut self, call: IncomingCall) -> Option<End> {
        let Some(queued) = self.shared.admit(&self.state, call).await else {
            return Some(End::Gone);
        };
        let (executor, writer) = (self.shared.executor.clone(), self.writer.clone());
        let execution = async move { executor.execute(queued, writer).await };
        let execution = CONNECTION_CLOSED.scope(self.state.closed.clone(), execution);
        self.shared.calls.spawn(task::in_this_process(execution));
        None
    }

    /// Waits until all responses have been sent. The server enforces the timeout.
    async fn finish_calls(&mut self) {
        let all = self.shared.max_calls_per_connection;
        tokio::select! {
            biased;
            () = self.state.closed.cancelled() => {}
            _ = self.state.free_calls.acquire_many(all) => {}
        }
    }
}

async fn read_some(reader: &mut OwnedReadHalf, connection: &mut Connection) -> io::Result<usize> {
    reader.read_buf(&mut connection.room()).await
}

/// The maximum number of connections lent to the call threads. Further connections stay with the
/// async workers.
pub(super) const MAX_LOANS: usize = 128;

/// The state shared by all sessions of a server.
pub(super) struct Shared {
    pub(super) executor: Arc<Executor>,
    pub(super) settings: ConnectionSettings,
    pub(super) authorize: Option<Arc<dyn Authorize>>,
    pub(super) limits: Limits,
    pub(super) max_calls_per_connection: u32,
    pub(super) purge_interval: Duration,
    /// The open connections, by id.
    pub(super) sessions: Mutex<BTreeMap<u64, Arc<SessionState>>>,
    pub(super) calls: TaskTracker,
    /// Cancelled at shutdown. No more requests are read, but calls in flight are completed.
    pub(super) stopping: CancellationToken,
    /// Stops the sessions so that another process can take over.
    pub(super) gate: HandOverGate,
    pub(super) call_threads: Arc<CallThreads>,
    /// Permits for the connections that are lent to the call threads.
    pub(super) loans: Arc<Semaphore>,
    pub(super) started: tokio::time::Instant,
}

/// The session state that the idle scan examines.
pub(super) struct SessionState {
    /// The time of the client's last activity, in milliseconds since the server started.
    pub(super) last_contact_ms: AtomicU64,
    /// Whether the client has ever sent anything.
    pub(super) has_spoken: AtomicBool,
    /// Permits for calls. All permits are available when no reply is outstanding.
    pub(super) free_calls: Arc<Semaphore>,
    /// Cancelled to close the connection, or when a write fails.
    pub(super) closed: CancellationToken,
}

impl Shared {
    /// Waits until the limits allow another call. Returns `None` if the connection is closed in the
    /// meantime.
    pub(super) async fn admit(
        &self,
        state: &SessionState,
        call: IncomingCall,
    ) -> Option<QueuedCall> {
        let arrived = Instant::now();
        let room = self.limits.acquire(&state.free_calls, call.body.len());
        let permits = tokio::select! {
            biased;
            () = state.closed.cancelled() => None,
            permits = room => permits,
        }?;
        self.executor.metrics.call_queue_length.fetch_add(1, Relaxed);
        Some(QueuedCall { call, permits, arrived, queued: Instant::now() })
    }

    /// Records that the client has sent data, and returns the time since the client last sent any.
    pub(super) fn touch(&self, state: &SessionState, read: usize) -> Duration {
        self.executor.metrics.received_bytes.fetch_add(read as u64, Relaxed);
        let now_ms = self.now_ms();
        let before_ms = state.last_contact_ms.swap(now_ms, Relaxed);
        state.has_spoken.store(true, Relaxed);
        Duration::from_millis(now_ms.saturating_sub(before_ms))
    }

    /// Whether a connection must stop reading for now.
    pub(super) fn interrupts(&self, state: &SessionState) -> bool {
        state.closed.is_cancelled() || self.stopping.is_cancelled() || !self.gate.is_serving()
    }

    /// Milliseconds since the server started.
    pub(super) fn now_ms(&self) -> u64 {
        self.started.elapsed().as_millis() as u64
    }

    pub(super) fn sessions(&self) -> MutexGuard<'_, BTreeMap<u64, Arc<SessionState>>> {
        self.sessions.lock()
    }
}
