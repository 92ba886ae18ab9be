use std::io;
use std::net::SocketAddr;
use std::os::fd::OwnedFd;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use axum::http::uri::Scheme;
use axum::{Extension, Router};
use futures_util::future::join_all;
use hadoop_ipc::kerberos::Login;
use hadoop_ipc::net::{Passed, TcpListener, TcpStream, listen};
use hadoop_process::host::acceptor::{Acceptor, Overflow, Slot};
use hadoop_process::plural::counted;
use hyper::server::conn::http1;
use hyper::service::{Service, service_fn};
use hyper_util::rt::{TokioIo, TokioTimer};
use hyper_util::service::TowerToHyperService;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::task::{JoinSet, spawn_blocking};
use tokio::time::{sleep, timeout};
use tokio_io_timeout::TimeoutWriter;
use tokio_util::sync::CancellationToken;
use tracing::{debug, info, warn};

use super::activity::RequestRate;
use super::authentication::PeerAddress;
use super::get_journal::{FileQueue, FileSocket};
use super::site::Shared;
use super::{HttpOptions, Site, router};
use crate::journal::Blocking;
use crate::overview::OverviewRelay;
use crate::restart::RestartCoordinator;
use crate::tls::ServerTls;

/// An HTTP server that is bound but not yet serving. The ports must be bound before the rest of the
/// node is built.
#[derive(Debug)]
pub struct HttpServer {
    /// The listener whose address is advertised to peers. It is always present.
    first: HttpListener,
    second: Option<HttpListener>,
    options: HttpOptions,
    overview: Option<Arc<OverviewRelay>>,
    login: Option<Login>,
    restarts: Option<Arc<RestartCoordinator>>,
}

impl HttpServer {
    /// Binds one address without TLS, and listens.
    pub async fn bind(address: SocketAddr, options: HttpOptions) -> io::Result<Self> {
        Ok(Self::on(HttpListener::bind(address, None)?, None, options))
    }

    /// Creates a server on listeners that are already open. The address of the first listener is
    /// advertised to peers.
    pub fn on(first: HttpListener, second: Option<HttpListener>, options: HttpOptions) -> Self {
        Self { first, second, options, overview: None, login: None, restarts: None }
    }

    /// Adds the overview of the cluster.
    #[must_use]
    pub fn showing(self, overview: Arc<OverviewRelay>) -> Self {
        Self { overview: Some(overview), ..self }
    }

    /// Adds the metrics of the node's Kerberos ticket, if it has one.
    #[must_use]
    pub fn logged_in(self, login: Option<Login>) -> Self {
        Self { login, ..self }
    }

    /// Makes `/ready` check for journals that exist on the peers but are missing on this node.
    pub(crate) fn with_restarts(self, restarts: Arc<RestartCoordinator>) -> Self {
        Self { restarts: Some(restarts), ..self }
    }

    /// Returns the listeners, in the order in which they were given.
    pub fn listeners(&self) -> impl Iterator<Item = &HttpListener> {
        [&self.first].into_iter().chain(&self.second)
    }

    /// Returns the listener whose address is advertised to peers.
    pub(crate) fn main_listener(&self) -> &HttpListener {
        &self.first
    }

    /// Returns the address that is advertised to peers.
    pub fn local_addr(&self) -> SocketAddr {
        self.first.address()
    }

    /// Serves until `shutdown` completes, then drains the responses in flight, with a timeout.
    /// Journals are accessed as [`Blocking`](crate::journal::Blocking) prescribes, which usually
    /// requires tokio's multi-thread runtime.
    pub async fn serve(self, site: Arc<Site>, shutdown: impl Future<Output = ()>) {
        let tls = self.listeners().find_map(|listener| listener.tls.clone());
        let Self { first, second, options, overview, login, restarts } = self;
        let blocking = site.node.blocking();
        let spnego = watch_spnego(Arc::clone(&site));
        let router = router::router(Arc::new(Shared {
            site,
            options: options.clone(),
            address: first.address(),
            transfers: Arc::default(),
            readiness_check: Arc::default(),
            activity: Arc::default(),
            rpc_rate: RequestRate::new(std::time::Instant::now()),
            overview,
            tls,
            login,
            restarts,
        }));
        let (options, stop) = (Arc::new(options), CancellationToken::new());
        let serving = [Some(first), second].into_iter().flatten().map(|listener| {
            listener.serve(router.clone(), Arc::clone(&options), blocking, stop.clone())
        });
        let stopping = async {
            shutdown.await;
            stop.cancel();
        };
        tokio::join!(join_all(serving), stopping, stop.run_until_cancelled(spnego));
    }
}

const SPNEGO_CHECK_INTERVAL: Duration = Duration::from_secs(10);

/// Reports SPNEGO as a failed part for as long as valid tickets are rejected.
async fn watch_spnego(site: Arc<Site>) {
    while site.access.filter.is_some() {
        let checked = Arc::clone(&site);
        let check = move || checked.access.filter.as_ref()?.why_tickets_are_rejected();
        if let Ok(reason) = spawn_blocking(check).await {
            site.node.failed_parts.record("SPNEGO for segment downloads", reason);
        }
        sleep(SPNEGO_CHECK_INTERVAL).await;
    }
}

/// The maximum number of connections waiting to be accepted.
const BACKLOG: u32 = 128;

/// The timeout for in-flight responses at shutdown. Hadoop's scripts kill the process after 5 s.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(3);

/// One of the HTTP server's listening sockets, with or without TLS.
#[derive(Debug)]
pub struct HttpListener {
    listener: TcpListener,
    address: SocketAddr,
    tls: Option<Arc<ServerTls>>,
}

impl HttpListener {
    /// Binds and listens.
    pub fn bind(address: SocketAddr, tls: Option<ServerTls>) -> io::Result<Self> {
        Self::on(listen(address, BACKLOG, true)?, tls)
    }

    /// Uses a socket that is already listening.
    pub fn on(listener: TcpListener, tls: Option<ServerTls>) -> io::Result<Self> {
        let address = listener.local_addr()?;
        Ok(Self { listener, address, tls: tls.map(Arc::new) })
    }

    /// Returns the listening address.
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// `http` or `https`.
    pub fn scheme(&self) -> Scheme {
        if self.tls.is_some() { Scheme::HTTPS } else { Scheme::HTTP }
    }

    /// Returns a duplicate of the listening socket's descriptor.
    pub fn listener(&self) -> io::Result<OwnedFd> {
        self.listener.duplicate()
    }

    /// Serves until `stop` is cancelled, then drains the responses in flight, with a timeout.
    pub(super) async fn serve(
        self,
        router: Router,
        options: Arc<HttpOptions>,
        blocking: Blocking,
        stop: CancellationToken,
    ) {
        info!("HTTP server listening on {}://{}", self.scheme(), self.address);
        // Handlers need the scheme to build the URL that the client used.
        let router = router.layer(Extension(self.scheme()));
        let serve = |stream, slot| {
            let (router, options, tls) = (router.clone(), Arc::clone(&options), self.tls.clone());
            let request_time = options.idle_timeout / REQUEST_PART;
            let end = End { stop: stop.clone(), slot, request_time };
            async move { accept_connection(stream, tls, router, &options, blocking, &end).await }
        };
        let acceptor = Acceptor::new("HTTP server", options.max_connections, Overflow::Wait);
        let connections = acceptor.run(|| self.listener.accept(), serve, stop.cancelled()).await;
        drop(self.listener);
        drain(connections).await;
    }
}

/// The divisor that shortens the idle timeout while other connections are waiting for a slot. A
/// connection must then send its request within the shortened timeout.
const REQUEST_PART: u32 = 60;

/// The conditions under which a connection is closed after its current request.
struct End {
    /// Cancelled when the node shuts down.
    stop: CancellationToken,
    slot: Slot,
    request_time: Duration,
}

impl End {
    /// Returns whether the cause is that another connection needs the slot.
    async fn wait(&self) -> bool {
        tokio::select! {
            () = self.stop.cancelled() => false,
            () = self.slot.wanted(self.request_time) => true,
        }
    }
}

async fn accept_connection(
    stream: TcpStream,
    tls: Option<Arc<ServerTls>>,
    router: Router,
    options: &HttpOptions,
    blocking: Blocking,
    end: &End,
) {
    let _ = stream.set_nodelay(true);
    let router = match stream.peer_addr() {
        Ok(peer) => router.layer(Extension(PeerAddress(peer.ip()))),
        Err(_) => router,
    };
    let Some(tls) = tls else {
        let files = FileQueue::default();
        let stream = FileSocket::new(stream, files.clone(), blocking);
        let router = router.layer(Extension(files));
        return serve(stream, router, options, end.wait()).await;
    };
    let handshake = timeout(options.idle_timeout, tls.accept(stream));
    let shaken = tokio::select! {
        shaken = handshake => shaken,
        _ = end.wait() => return,
    };
    match shaken {
        Ok(Ok(stream)) => serve(stream, router, options, end.wait()).await,
        Ok(Err(error)) => debug!("TLS handshake with a client failed: {error}"),
        // The handshake timed out.
        Err(_) => {}
    }
}

async fn drain(mut connections: JoinSet<()>) {
    let drained =
        timeout(DRAIN_TIMEOUT, async { while connections.join_next().await.is_some() {} }).await;
    if drained.is_err() {
        warn!("aborted {} during shutdown", counted(connections.len(), "HTTP connection"));
    }
}

/// Serves the requests of one connection until it closes or times out. After `stop` completes, only
/// the request in flight is finished. If `stop` returns true, an incomplete request is not awaited.
pub(super) async fn serve(
    stream: impl AsyncRead + AsyncWrite + Unpin + Send + 'static,
    router: Router,
    options: &HttpOptions,
    stop: impl Future<Output = bool>,
) {
    // hyper has its own read timeout, but no timeout for writes to a peer that has stopped reading.
    let mut stream = TimeoutWriter::new(stream);
    stream.set_timeout(Some(options.idle_timeout));
    let io = TokioIo::new(Box::pin(stream));
    let has_request = AtomicBool::new(false);
    let router = TowerToHyperService::new(router);
    let service = service_fn(|request| {
        has_request.store(true, Relaxed);
        router.call(request)
    });
    let connection = http1::Builder::new()
        .timer(TokioTimer::new())
        .header_read_timeout(options.idle_timeout)
        .max_buf_size(options.max_header_bytes)
        .serve_connection(io, service);
    let mut connection = pin!(connection);
    let ended = tokio::select! {
        biased;
        ended = connection.as_mut() => ended,
        is_contended = stop => {
            // A graceful shutdown waits for the rest of a connection's first request.
            if is_contended && !has_request.load(Relaxed) {
                return;
            }
            connection.as_mut().graceful_shutdown();
            connection.await
        }
    };
    if let Err(error) = ended {
        debug!("an HTTP connection failed: {error}");
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::AsyncWriteExt;

    use super::*;

    #[tokio::test]
    async fn a_peer_that_stops_reading_is_disconnected() {
        let (ours, mut theirs) = tokio::io::duplex(64);
        theirs.write_all(b"GET / HTTP/1.1\r\n\r\n").await.unwrap();
        let router = Router::new().fallback(async || vec![0_u8; 1 << 20]);
        let options = HttpOptions { idle_timeout: Duration::from_millis(1), ..Default::default() };
        let served = serve(ours, router, &options, std::future::pending());
        timeout(Duration::from_secs(30), served).await.unwrap();
    }
}
