//! The interface of a simulated network, and its implementation by turmoil.

use std::{cell::Cell, io, net::SocketAddr};

use futures_util::{FutureExt, future::BoxFuture};
use tokio::io::{AsyncRead, AsyncWrite};

thread_local! {
    static NETWORK: Cell<Option<&'static dyn Network>> = const { Cell::new(None) };
}

/// A simulated network, as seen by the host whose task is running.
pub trait Network: Sync {
    /// Opens a listening socket.
    fn listen(&self, address: SocketAddr) -> io::Result<Box<dyn Listener>>;

    /// Opens a connection.
    fn connect(&self, peer: SocketAddr) -> BoxFuture<'static, io::Result<Connection>>;
}

/// A listening socket of a simulated network.
pub trait Listener: Send + Sync {
    /// Accepts the next connection.
    fn accept(&self) -> BoxFuture<'_, io::Result<Connection>>;

    /// Returns the address to which the socket is bound.
    fn local_addr(&self) -> io::Result<SocketAddr>;
}

/// The receiving direction of a simulated connection.
pub trait Reader: AsyncRead + std::fmt::Debug + Send + Sync + Unpin {}

impl<T: AsyncRead + std::fmt::Debug + Send + Sync + Unpin> Reader for T {}

/// The sending direction of a simulated connection.
pub trait Writer: AsyncWrite + std::fmt::Debug + Send + Sync + Unpin {}

impl<T: AsyncWrite + std::fmt::Debug + Send + Sync + Unpin> Writer for T {}

/// One end of a simulated connection.
#[derive(Debug)]
pub struct Connection {
    /// The address of the other end.
    pub peer: SocketAddr,
    /// The receiving direction.
    pub reader: Box<dyn Reader>,
    /// The sending direction.
    pub writer: Box<dyn Writer>,
}

/// Makes all sockets that this thread opens use a simulated network.
pub fn install_network(network: &'static dyn Network) {
    NETWORK.set(Some(network));
}

/// Returns the simulated network of this thread, if there is one.
pub(super) fn current() -> Option<&'static dyn Network> {
    NETWORK.get().or_else(|| turmoil::in_simulation().then_some(&Turmoil))
}

struct Turmoil;

impl Network for Turmoil {
    fn listen(&self, address: SocketAddr) -> io::Result<Box<dyn Listener>> {
        // A simulated bind completes immediately.
        let bound = turmoil::net::TcpListener::bind(address).now_or_never();
        Ok(Box::new(bound.ok_or(io::ErrorKind::WouldBlock)??))
    }

    fn connect(&self, peer: SocketAddr) -> BoxFuture<'static, io::Result<Connection>> {
        Box::pin(async move { connection(turmoil::net::TcpStream::connect(peer).await?) })
    }
}

impl Listener for turmoil::net::TcpListener {
    fn accept(&self) -> BoxFuture<'_, io::Result<Connection>> {
        Box::pin(async { connection(self.accept().await?.0) })
    }

    fn local_addr(&self) -> io::Result<SocketAddr> {
        self.local_addr()
    }
}

fn connection(stream: turmoil::net::TcpStream) -> io::Result<Connection> {
    let peer = stream.peer_addr()?;
    let (reader, writer) = stream.into_split();
    Ok(Connection { peer, reader: Box::new(reader), writer: Box::new(writer) })
}
