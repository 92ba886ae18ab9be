use std::future::pending;
use std::io;
use std::net::SocketAddr;
use std::os::fd::OwnedFd;
use std::pin::pin;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use hadoop_common::host::descriptors::{AcceptFailures, Episode, RPC_PART, connections_in};
use tokio::{
    sync::{Notify, Semaphore},
    time::{Instant, sleep, sleep_until, timeout, timeout_at},
};
use tokio_util::{sync::CancellationToken, task::TaskTracker};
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

/// The longest time after an accepted connection that those closed for it may hold up the next one.
const LONGEST_END: Duration = Duration::from_secs(1);

/// A Hadoop RPC server on one port.
pub struct Server {
    listener: TcpListener,
    local_addr: SocketAddr,
    shared: Arc<Shared>,
    options: ServerOptions,
    tasks: TaskTracker,
    last_id: AtomicU64,
    heartbeat: Option<Heartbeat>,
    /// Logs that there are too many connections.
    crowded: Mutex<Episode>,
    /// Notified of each connection that has ended.
    ended: Arc<Notify>,
    /// Ends every session at once.
    kill: CancellationToken,
}

impl Server {
    /// Opens the port. Connections wait in the backlog until [`serve`](Self::serve).
    ///
    /// Fails if the address cannot be bound, or a protocol is given twice.
    pub async fn bind(
        address: SocketAddr,
        options: ServerOptions,
        protocols: Vec<Arc<dyn Protocol>>,
    ) -> io::Result<Self> {
        let listener = listen(address, options.listen_backlog, options.reuse_addr)?;
        Self::on(listener, options, protocols)
    }

    /// Serves on a socket that listens already.
    ///
    /// Fails if a protocol is given twice.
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

    /// The address bound, with the port the system chose if 0 was asked for.
    pub fn local_addr(&self) -> SocketAddr {
        self.local_addr
    }

    /// The server's counters.
    pub fn metrics(&self) -> Arc<RpcMetrics> {
        self.shared.executor.metrics.clone()
    }

    /// A second descriptor of the listening socket.
    pub fn listener(&self) -> io::Result<OwnedFd> {
        self.listener.duplicate()
    }

    /// A handle that halts this server so that another process can take over.
    pub fn hand_over_control(&self) -> HandOverControl {
        HandOverControl { shared: self.shared.clone() }
    }

    /// Continues a connection of another process, once this one serves. The client's authentication
    /// by that process is trusted: the caller must ensure that it is one of its own.
    pub fn resume_connection(&self, passed: ExportedConnection) -> io::Result<()> {
        let (stream, peer) = adopt(passed.stream)?;
        let settings = self.shared.settings.clone();
        self.start_session(stream, Connection::resume(settings, peer, passed.carried), true);
        Ok(())
    }

    /// The same with what protects its packets.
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

    /// Calls `turned` at least this often from the loop that accepts connections, but not while
    /// that is stuck. Long calls, as on a hanging disk, have no influence.
    pub fn with_heartbeat(
        mut self,
        every: Duration,
        turned: impl FnMut() + Send + Sync + 'static,
    ) -> Self {
        self.heartbeat = Some(Heartbeat { every, due: None, send: Box::new(turned) });
        self
    }

    /// Serves until `shutdown`, or until it is [left](HandOverControl::leave). Then accepts and
    /// reads nothing more, lets calls in flight finish and be answered within the grace period, and
    /// closes every connection. A handler that takes longer runs on, its reply lost. Dropping the
    /// future closes every connection.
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
            warn!(calls = shared.calls.len(), "calls still running after the grace period");
            kill.cancel();
            tasks.wait().await;
        }
    }

    /// Ends when another process has taken over.
    async fn accept(&self, mut heartbeat: Option<Heartbeat>) {
        let gate = &self.shared.gate;
        let mut failures = AcceptFailures::new("RPC server");
        // Outside the loop, as a heartbeat starts that anew.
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
                    let _ = timeout_at(latest_end, self.closed_ones_have_ended()).await;
                    self.listener.accept().await
                } => accepted,
            };
            match accepted {
                Ok((stream, peer)) => {
                    let settings = self.shared.settings.clone();
                    self.start_session(stream, Connection::new(settings, peer), false);
                    latest_end = Instant::now() + LONGEST_END;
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
        self.tasks.spawn(async move {
            let open = Gauge::enter(&metrics.open_connections);
            session.run().await;
            drop(open);
            shared.sessions().remove(&id);
            shared.gate.forget(id);
            ended.notify_waiters();
        });
    }

    /// Waits for connections that were closed to make room: each has a descriptor until it ends, and
    /// many clients may come at a time.
    async fn closed_ones_have_ended(&self) {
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
        // The rest of the descriptors is for files.
        connections_in(RPC_PART).min(configured.unwrap_or(usize::MAX))
    }

    /// Whether there is room for another connection, perhaps because an unused one is closed for it.
    fn make_room(&self) -> bool {
        let limit = self.max_connections();
        let sessions = self.shared.sessions();
        let open = sessions.iter().filter(|(_, state)| !state.closed.is_cancelled());
        if sessions.len() < limit || open.clone().count() < limit {
            // Those that were closed for others may not have ended yet.
            return sessions.len() < limit.saturating_mul(2);
        }
        if self.crowded.lock().unwrap_or_else(PoisonError::into_inner).begins() {
            warn!(
                "{limit} clients are connected, the most that ipc.server.max.connections and the \
                 limit of open files (LimitNOFILE) allow: closing unused connections for new ones"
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

/// The heartbeat of the loop that accepts connections: a callback and its longest interval.
struct Heartbeat {
    every: Duration,
    due: Option<Instant>,
    send: Box<dyn FnMut() + Send + Sync>,
}

/// Waits until a heartbeat is due and sends it; waits indefinitely without one. The first is due
/// immediately.
async fn beat(heartbeat: Option<&mut Heartbeat>) {
    let Some(heartbeat) = heartbeat else { return pending().await };
    if let Some(due) = heartbeat.due {
        sleep_until(due).await;
    }
    heartbeat.due = Some(Instant::now() + heartbeat.every);
    (heartbeat.send)();
}
