//! A TCP proxy that counts, pauses and breaks the connections to a server.

use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;

use parking_lot::{Mutex, MutexGuard};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::tcp::{ReadHalf, WriteHalf};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;
use tokio::task::JoinHandle;

const CHUNK_BYTES: usize = 64 << 10;

/// How the proxy closes a client's connection.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Cut {
    /// The client receives a TCP FIN.
    #[default]
    EndOfStream,
    /// The client receives a TCP RST.
    Reset,
}

/// Forwards connections to a server until the process exits. The proxy has its own thread, so both
/// synchronous and asynchronous tests can use it.
#[derive(Debug)]
pub struct Proxy {
    address: SocketAddr,
    shared: Arc<Shared>,
    accepting: JoinHandle<()>,
}

#[derive(Debug, Default)]
struct Shared {
    state: Mutex<State>,
    /// Each update closes all open connections.
    cuts: watch::Sender<Cut>,
    is_paused: watch::Sender<bool>,
}

#[derive(Debug, Default)]
struct State {
    is_blocked: bool,
    accepted: u32,
    forwarded_bytes: usize,
    /// The value of `forwarded_bytes` beyond which connections break.
    max_bytes: Option<usize>,
    has_exceeded_limit: bool,
}

impl Proxy {
    /// Starts a proxy on a free loopback port.
    pub fn start(server: impl Into<SocketAddr>) -> io::Result<Self> {
        Self::start_on(std::net::TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?, server)
    }

    /// Starts a proxy on `listener`. The proxy connects from the caller's network namespace.
    pub fn start_on(
        listener: std::net::TcpListener,
        server: impl Into<SocketAddr>,
    ) -> io::Result<Self> {
        let address = listener.local_addr()?;
        listener.set_nonblocking(true)?;
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
        let handle = runtime.handle().clone();
        std::thread::spawn(move || runtime.block_on(std::future::pending::<()>()));
        let _context = handle.enter();
        let listener = TcpListener::from_std(listener)?;
        let shared = Arc::<Shared>::default();
        let accepting = handle.spawn(Arc::clone(&shared).accept(listener, server.into()));
        Ok(Self { address, shared, accepting })
    }

    /// Returns the address for clients.
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// Returns the number of connections that clients have opened.
    pub fn accepted(&self) -> u32 {
        self.shared.state().accepted
    }

    /// Closes every open connection. The proxy still accepts new connections.
    pub fn cut(&self, how: Cut) {
        self.shared.cuts.send_replace(how);
    }

    /// Closes every open connection, and every new connection until [`Self::unblock`].
    pub fn block(&self) {
        self.shared.state().is_blocked = true;
        self.cut(Cut::EndOfStream);
    }

    /// Forwards new connections again.
    pub fn unblock(&self) {
        self.shared.state().is_blocked = false;
    }

    /// Closes the port, so that the kernel refuses new connections.
    pub async fn refuse(&mut self) {
        self.accepting.abort();
        let _ = (&mut self.accepting).await;
    }

    /// Holds all data back until [`Self::resume`]. The connections stay open.
    pub fn pause(&self) {
        self.shared.is_paused.send_replace(true);
    }

    /// Forwards data again.
    pub fn resume(&self) {
        self.shared.is_paused.send_replace(false);
    }

    /// Forwards only `bytes` more bytes in total, and then closes each connection that carries data.
    pub fn set_byte_limit(&self, bytes: usize) {
        let mut state = self.shared.state();
        state.max_bytes = Some(state.forwarded_bytes + bytes);
    }

    /// Removes the byte limit, and returns whether the limit has closed a connection.
    pub fn remove_byte_limit(&self) -> bool {
        let mut state = self.shared.state();
        state.max_bytes = None;
        std::mem::take(&mut state.has_exceeded_limit)
    }
}

impl State {
    /// Counts a chunk, and returns how many of its bytes may be forwarded.
    fn admit(&mut self, length: usize) -> usize {
        let allowed = self.max_bytes.map_or(length, |max| length.min(max - self.forwarded_bytes));
        self.forwarded_bytes += allowed;
        self.has_exceeded_limit |= allowed < length;
        allowed
    }
}

impl Shared {
    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock()
    }

    async fn accept(self: Arc<Self>, listener: TcpListener, server: SocketAddr) {
        while let Ok((client, _)) = listener.accept().await {
            let mut state = self.state();
            state.accepted += 1;
            if !state.is_blocked {
                // An error closes the connection, which the client notices.
                tokio::spawn(Arc::clone(&self).serve(client, server, self.cuts.subscribe()));
            }
        }
    }

    async fn serve(
        self: Arc<Self>,
        mut client: TcpStream,
        server: SocketAddr,
        cuts: watch::Receiver<Cut>,
    ) -> io::Result<()> {
        let mut server = TcpStream::connect(server).await?;
        client.set_nodelay(true)?;
        server.set_nodelay(true)?;
        let (from_client, to_client) = client.split();
        let (from_server, to_server) = server.split();
        let requests = self.forward(from_client, to_server, &cuts);
        let responses = self.forward(from_server, to_client, &cuts);
        let mut next_cut = cuts.clone();
        tokio::select! {
            _ = next_cut.changed() => {}
            _ = async { tokio::try_join!(requests, responses) } => {}
        }
        let cut = cuts.borrow();
        if cut.has_changed() && *cut == Cut::Reset {
            client.set_zero_linger()?;
        }
        Ok(())
    }

    /// Copies one direction of a connection.
    async fn forward(
        &self,
        mut from: ReadHalf<'_>,
        mut to: WriteHalf<'_>,
        cuts: &watch::Receiver<Cut>,
    ) -> io::Result<()> {
        let mut buffer = vec![0; CHUNK_BYTES];
        let mut is_paused = self.is_paused.subscribe();
        while let length @ 1.. = from.read(&mut buffer).await? {
            is_paused.wait_for(|is_paused| !is_paused).await.map_err(io::Error::other)?;
            // Data that was sent after a cut must not arrive, even if this task was running.
            let is_cut = cuts.borrow().has_changed();
            let allowed = if is_cut { 0 } else { self.state().admit(length) };
            to.write_all(&buffer[..allowed]).await?;
            if allowed < length {
                return Err(io::ErrorKind::ConnectionAborted.into());
            }
        }
        to.shutdown().await
    }
}
