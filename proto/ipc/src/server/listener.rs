use std::future::pending;
use std::io;
use std::net::SocketAddr;
use std::os::fd::OwnedFd;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use hadoop_process::host::descriptors::{AcceptFailures, Episode, RPC_PART, connections_in};
use hadoop_process::task;
use parking_lot::Mutex;
use tokio::sync::{Notify, Semaphore};
use tokio::time::{Instant, sleep, sleep_until, timeout, timeout_at};
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;
use tracing::warn;

use super::execute::{Executor, Gauge, Limits};
use super::gate::{ACCEPTING, HandOverGate, Mode};
use super::options::{Usage, connection_to_replace, connections_to_close};
use super::session::{MAX_LOANS, Session, SessionState, Shared};
use super::{
    CarriedProtection, Connection, ConnectionSettings, ExportedConnection, HandOverControl,
    Protocol, Router, RpcMetrics, ServerOptions,
};
use crate::net::{Passed, TcpListener, TcpStream, adopt, listen, prepare};

/// The maximum time to wait for evicted connections to close before the next connection is
/// accepted.
const EVICTION_TIMEOUT: Duration = Duration::from_secs(1);

/// A Hadoop RPC server on one port.
pub struct Server {
    listener: TcpListener,
    local_addr: SocketAddr,
    shared: Arc<Shared>,
    options: ServerOptions,
    tasks: TaskTracker,
    last_id: AtomicU64,
    heartbeat: Option<Heartbeat>,
    /// Limits how often the warning about too many connections is logged.
    crowded: Mutex<Episode>,
    /// Notified whenever a connection ends.
    ended: Arc<Notify>,
    /// Aborts all sessions immediately.
    kill: CancellationToken,
}

/// Keeps all connections of a server with the async workers, where a call can notice that its
/// connection has closed.
pub fn disable_call_threads(server: &Server) {
    server.shared.loans.close();
}

impl Server {
    /// Opens the port. Connections wait in the backlog until [`serve`](Self::serve).
    ///
    /// Fails if the address cannot be bound, or if a protocol is registered twice.
    pub async fn bind(
        address: SocketAddr,
        options: ServerOptions,
        protocols: Vec<Arc<dyn Protocol>>,
    ) -> io::Result<Self> {
        let listener = listen(address, options.listen_backlog, options.reuse_addr)?;
        Self::on(listener, options, protocols)
    }

    /// Creates a server on a socket that is already listening.
    ///
    /// Fails if a protocol is registered twice.
    pub fn on(
        listener: TcpListener,
        options: ServerOptions,
        protocols: Vec<Arc<dyn Protocol>>,
    ) -> io::Result<Self> {
        let router = Router::new(protocols)?;
        let local_addr = listener.local_addr()?;
        let shared = Arc::new(Shared::new(&options, router));
        Ok(Self {
            listener,
            local_addr,
            shared,
            options,
            tasks: TaskTracker::new(),
            last_id: AtomicU64::new(ACCEPTING),
            heartbeat: None,
            crowded: Mutex::default(),
            ended: Arc::default(),
            kill: CancellationToken::new(),
        })
    }

    /// Returns the bound address. If port 0 was requested, it has the port that the system chose.
    pub fn local_addr(&self) -> SocketAddr {
        self.local_addr
    }

    /// The server's counters.
    pub fn metrics(&self) -> Arc<RpcMetrics> {
        self.shared.executor.metrics.clone()
    }

    /// Duplicates the descriptor of the listening socket.
    pub fn listener(&self) -> io::Result<OwnedFd> {
        self.listener.duplicate()
    }

    /// A handle that halts this server so that another process can take over.
    pub fn hand_over_control(&self) -> HandOverControl {
        HandOverControl { shared: self.shared.clone() }
    }

    /// Takes over a connection from another process. The connection is served once this server is
    /// serving. The other process's authentication of the client is trusted, so the caller must
    /// verify that the process is its own predecessor.
    pub fn resume_connection(&self, passed: ExportedConnection) -> io::Result<()> {
        let (stream, peer) = adopt(passed.stream)?;
        let settings = self.shared.settings.clone();
        self.start_session(stream, Connection::resume(settings, peer, passed.carried), true);
        Ok(())
    }

    /// Like `resume_connection`, for a connection with SASL integrity or privacy protection.
    pub fn resume_protected(
        &self,
        passed: ExportedConnection,
        protection: CarriedProtection,
    ) -> io::Result<()> {
        let (stream, peer) = adopt(passed.stream)?;
        let settings = self.shared.settings.clone();
        let connection = Connection::resume_protected(settings, peer, passed.carried, protection);
        self.start_session(stream, connection, true);
        Ok(())
    }

    /// Calls `turned` from the accept loop at least once per `every`, unless that loop is stuck.
    /// Slow RPC calls, for example on a hung disk, do not delay the heartbeat.
    pub fn with_heartbeat(
        mut self,
        every: Duration,
        turned: impl FnMut() + Send + Sync + 'static,
    ) -> Self {
        self.heartbeat = Some(Heartbeat { every, due: None, send: Box::new(turned) });
        self
    }

    /// Serves until `shutdown` completes or the server [leaves](HandOverControl::leave). The server
    /// then stops accepting and reading, gives calls in flight the grace period to finish and
    /// reply, and closes every connection. A handler that takes longer keeps running, but its reply
    /// is lost. Dropping the future closes every connection.
    pub async fn serve(mut self, shutdown: impl Future<Output = ()>) {
        let _closes_all = self.kill.clone().drop_guard();
        let heartbeat = self.heartbeat.take();
        tokio::select! {
            biased;
            () = shutdown => {}
            () = self.accept(heartbeat) => {}
            () = self.close_idle() => {}
        }
        let Self { listener, shared, options, tasks, kill, .. } = self;
        drop(listener);
        shared.stopping.cancel();
        tasks.close();
        if timeout(options.shutdown_grace, tasks.wait()).await.is_err() {
            warn!(
                calls = shared.calls.len(),
                "RPC calls are still running after the shutdown grace period"
            );
            kill.cancel();
            tasks.wait().await;
        }
    }

    /// Accepts connections until another process has taken over.
    async fn accept(&self, mut heartbeat: Option<Heartbeat>) {
        let gate = &self.shared.gate;
        let mut failures = AcceptFailures::new("RPC server");
        // Kept outside the loop, because each heartbeat starts a new iteration.
        let mut latest_end = Instant::now();
        loop {
            let accepted = tokio::select! {
                biased;
                () = beat(heartbeat.as_mut()) => continue,
                mode = gate.leaves(Mode::Serving) => {
                    if mode == Mode::Left {
                        return;
                    }
                    gate.park(ACCEPTING, mode, Ok(None));
                    gate.leaves(mode).await;
                    continue;
                }
                accepted = async {
                    let _ = timeout_at(latest_end, self.wait_for_evicted_connections()).await;
                    self.listener.accept().await
                } => accepted,
            };
            match accepted {
                Ok((stream, peer)) => {
                    let settings = self.shared.settings.clone();
                    self.start_session(stream, Connection::new(settings, peer), false);
                    latest_end = Instant::now() + EVICTION_TIMEOUT;
                }
                Err(error) => failures.pause(&error).await,
            }
        }
    }

    fn start_session(&self, stream: TcpStream, connection: Connection, has_spoken: bool) {
        let id = self.last_id.fetch_add(1, Relaxed) + 1;
        let peer = connection.peer();
        let metrics = self.metrics();
        if !self.make_room() {
            metrics.dropped_connections.fetch_add(1, Relaxed);
            return;
        }
        if let Err(error) = prepare(&stream) {
            warn!(%peer, %error, "cannot set socket options");
            return;
        }
        let state = Arc::new(SessionState {
            last_contact_ms: self.shared.now_ms().into(),
            has_spoken: has_spoken.into(),
            free_calls: Arc::new(Semaphore::new(self.shared.max_calls_per_connection as usize)),
            closed: self.kill.child_token(),
        });
        self.shared.sessions().insert(id, state.clone());
        let (shared, ended) = (self.shared.clone(), Arc::clone(&self.ended));
        let session = Session::new(id, shared.clone(), state, stream, connection);
        self.tasks.spawn(task::in_this_process(async move {
            let open = Gauge::enter(&metrics.open_connections);
            session.run().await;
            drop(open);
            shared.sessions().remove(&id);
            shared.gate.forget(id);
            ended.notify_waiters();
        }));
    }

    /// Waits for evicted connections to finish closing. Each of them holds a file descriptor until
    /// then, and many clients may connect at once.
    async fn wait_for_evicted_connections(&self) {
        loop {
            let mut ended = pin!(self.ended.notified());
            ended.as_mut().enable();
            let is_over = {
                let sessions = self.shared.sessions();
                sessions.len() <= self.max_connections()
                    || !sessions.values().any(|state| state.closed.is_cancelled())
            };
            if is_over {
                return;
            }
            ended.await;
        }
    }

    fn max_connections(&self) -> usize {
        let configured = Some(self.options.max_connections).filter(|limit| *limit > 0);
        // The remaining file descriptors are reserved for opening files.
        connections_in(RPC_PART).min(configured.unwrap_or(usize::MAX))
    }

    /// Evicts an unused connection if the limit is reached, and returns whether a new connection
    /// fits.
    fn make_room(&self) -> bool {
        let limit = self.max_connections();
        let sessions = self.shared.sessions();
        let open = sessions.iter().filter(|(_, state)| !state.closed.is_cancelled());
        if sessions.len() < limit || open.clone().count() < limit {
            // Evicted connections may not have finished closing yet.
            return sessions.len() < limit.saturating_mul(2);
        }
        if self.crowded.lock().begins() {
            warn!(
                "reached the connection limit of {limit}, which is determined by \
                 ipc.server.max.connections and the open file limit (LimitNOFILE); closing unused \
                 connections to accept new clients"
            );
        }
        let usages = open.map(|(id, state)| self.usage(*id, state));
        let replaced = connection_to_replace(usages, &self.options.idle);
        let replaced = replaced.and_then(|id| sessions.get(&id));
        replaced.inspect(|state| state.closed.cancel()).is_some()
    }

    async fn close_idle(&self) {
        let rules = &self.options.idle;
        loop {
            sleep(rules.scan_interval).await;
            let sessions = self.shared.sessions();
            let usages = sessions.iter().map(|(id, state)| self.usage(*id, state));
            for id in connections_to_close(usages, rules) {
                if let Some(state) = sessions.get(&id) {
                    state.closed.cancel();
                }
            }
        }
    }

    fn usage(&self, id: u64, state: &SessionState) -> Usage {
        let unused_ms = self.shared.now_ms().saturating_sub(state.last_contact_ms.load(Relaxed));
        let all = self.shared.max_calls_per_connection as usize;
        Usage {
            id,
            has_spoken: state.has_spoken.load(Relaxed),
            unused: Duration::from_millis(unused_ms),
            calls: all.saturating_sub(state.free_calls.available_permits()),
        }
    }
}

impl Shared {
    fn new(options: &ServerOptions, router: Router) -> Self {
        let executor = Executor {
            router,
            metrics: Arc::new(RpcMetrics::default()),
            max_response_size_bytes: options.max_response_size_bytes,
        };
        let settings = ConnectionSettings {
            max_data_length_bytes: options.max_data_length_bytes,
            mechanism: options.auth.factory(),
            authorize: options.authorize.is_some(),
        };
        let max_calls = u32::try_from(options.max_calls_per_connection).unwrap_or(u32::MAX);
        Self {
            executor: Arc::new(executor),
            settings,
            authorize: options.authorize.clone(),
            limits: Limits::new(options),
            max_calls_per_connection: max_calls.max(1),
            purge_interval: options.purge_interval,
            sessions: Mutex::default(),
            calls: TaskTracker::new(),
            stopping: CancellationToken::new(),
            gate: HandOverGate::default(),
            call_threads: Arc::default(),
            loans: Arc::new(Semaphore::new(MAX_LOANS)),
            started: Instant::now(),
        }
    }
}

/// The heartbeat of the accept loop: a callback, and the maximum interval between its calls.
struct Heartbeat {
    every: Duration,
    due: Option<Instant>,
    send: Box<dyn FnMut() + Send + Sync>,
}

/// Waits until a heartbeat is due, and sends it. The first heartbeat is due immediately. Never
/// returns if no heartbeat is configured.
async fn beat(heartbeat: Option<&mut Heartbeat>) {
    let Some(heartbeat) = heartbeat else { return pending().await };
    if let Some(due) = heartbeat.due {
        sleep_until(due).await;
    }
    heartbeat.due = Some(Instant::now() + heartbeat.every);
    (heartbeat.send)();
}
