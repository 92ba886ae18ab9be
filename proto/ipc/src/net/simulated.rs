//! Sockets that use the simulated network if they are created inside a simulation.
//!
//! Only real sockets can be handed over, because a simulation has a single process. Only real
//! sockets support `sendfile`, because a simulated network has no kernel.

use std::{
    fmt,
    io::{self, IoSlice},
    net::{IpAddr, SocketAddr},
    os::fd::{BorrowedFd, OwnedFd},
    pin::Pin,
    task::{Context, Poll},
};

use tokio::{
    io::{AsyncRead, AsyncWrite, Join, ReadBuf, join},
    net::{ToSocketAddrs, lookup_host},
};
use tokio_util::either::Either;

use super::{
    SendFile,
    network::{self, Connection, Listener, Reader, Writer},
    system::{self, Passed},
};

/// A listening socket, backed by tokio or by the simulated network.
pub struct TcpListener(Either<system::TcpListener, Box<dyn Listener>>);

/// Opens a listening socket with room for `backlog` connections not yet accepted. A simulated
/// socket uses the backlog of its network instead.
pub fn listen(address: SocketAddr, backlog: u32, reuse_address: bool) -> io::Result<TcpListener> {
    Ok(TcpListener(match network::current() {
        None => Either::Left(system::listen(address, backlog, reuse_address)?),
        Some(network) => Either::Right(network.listen(address)?),
    }))
}

impl TcpListener {
    /// Accepts the next connection, and returns it with the peer's address.
    pub async fn accept(&self) -> io::Result<(TcpStream, SocketAddr)> {
        match &self.0 {
            Either::Left(listener) => {
                let (stream, peer) = listener.accept().await?;
                Ok((TcpStream::real(stream), peer))
            }
            Either::Right(listener) => {
                let connection = listener.accept().await?;
                let peer = connection.peer;
                Ok((TcpStream::simulated(connection), peer))
            }
        }
    }

    /// Returns the address to which the socket is bound.
    pub fn local_addr(&self) -> io::Result<SocketAddr> {
        match &self.0 {
            Either::Left(listener) => listener.local_addr(),
            Either::Right(listener) => listener.local_addr(),
        }
    }
}

impl fmt::Debug for TcpListener {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.debug_tuple("TcpListener").field(&self.local_addr()).finish()
    }
}

impl Passed for TcpListener {
    fn duplicate(&self) -> io::Result<OwnedFd> {
        self.0.duplicate()
    }
}

impl<R: Passed, S> Passed for Either<R, S> {
    fn duplicate(&self) -> io::Result<OwnedFd> {
        match self {
            Self::Left(socket) => socket.duplicate(),
            Self::Right(_) => Err(io::ErrorKind::Unsupported.into()),
        }
    }
}

/// Adopts a listening socket that another process opened.
pub fn adopt_listener(listener: std::net::TcpListener) -> io::Result<TcpListener> {
    Ok(TcpListener(Either::Left(system::adopt_listener(listener)?)))
}

/// Adopts a connection that another process accepted, and returns it with the peer's address. Fails
/// if the peer has disconnected.
pub fn adopt(socket: OwnedFd) -> io::Result<(TcpStream, SocketAddr)> {
    let (stream, peer) = system::adopt(socket)?;
    Ok((TcpStream::real(stream), peer))
}

/// Releases a connection that is shared with another process. A normal drop would shut the socket
/// down for both processes.
pub fn leave(half: OwnedWriteHalf) {
    if let Either::Left(half) = half {
        system::leave(half);
    }
}

impl SendFile for TcpStream {
    fn poll_room(&self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        match &self.socket {
            Either::Left(stream) => stream.poll_room(cx),
            Either::Right(_) => Poll::Ready(Err(io::ErrorKind::Unsupported.into())),
        }
    }

    fn try_send_file(
        &self,
        file: BorrowedFd<'_>,
        offset: &mut u64,
        len_bytes: usize,
    ) -> io::Result<usize> {
        match &self.socket {
            Either::Left(stream) => stream.try_send_file(file, offset, len_bytes),
            Either::Right(_) => Err(io::ErrorKind::Unsupported.into()),
        }
    }
}

/// The receiving direction of a connection.
pub type OwnedReadHalf = Either<system::OwnedReadHalf, Box<dyn Reader>>;

/// The sending direction of a connection; dropping it ends the stream.
pub type OwnedWriteHalf = Either<system::OwnedWriteHalf, Box<dyn Writer>>;

/// A TCP connection, backed by tokio or by the simulated network.
#[derive(Debug)]
pub struct TcpStream {
    socket: Either<system::TcpStream, SimulatedSocket>,
    /// The address of the peer, if the socket is simulated.
    simulated_peer: Option<SocketAddr>,
}

type SimulatedSocket = Join<Box<dyn Reader>, Box<dyn Writer>>;

/// Sets Hadoop's socket options on a real socket. A simulated socket has no such options.
pub fn prepare(stream: &TcpStream) -> io::Result<()> {
    match &stream.socket {
        Either::Left(stream) => system::prepare(stream),
        Either::Right(_) => Ok(()),
    }
}

/// Connects with `own` as the source address. A simulated host has only one address.
pub async fn connect_from(own: IpAddr, peer: SocketAddr) -> io::Result<TcpStream> {
    if network::current().is_some() {
        return TcpStream::connect(peer).await;
    }
    Ok(TcpStream::real(system::connect_from(own, peer).await?))
}

impl TcpStream {
    fn real(stream: system::TcpStream) -> Self {
        Self { socket: Either::Left(stream), simulated_peer: None }
    }

    fn simulated(Connection { peer, reader, writer }: Connection) -> Self {
        Self { socket: Either::Right(join(reader, writer)), simulated_peer: Some(peer) }
    }

    /// Connects to the first of these addresses that answers.
    pub async fn connect(addresses: impl ToSocketAddrs) -> io::Result<Self> {
        let Some(network) = network::current() else {
            return Ok(Self::real(system::TcpStream::connect(addresses).await?));
        };
        let mut failure = io::ErrorKind::InvalidInput.into();
        for address in lookup_host(addresses).await? {
            match network.connect(address).await {
                Ok(connection) => return Ok(Self::simulated(connection)),
                Err(error) => failure = error,
            }
        }
        Err(failure)
    }

    /// Returns the address of the peer.
    pub fn peer_addr(&self) -> io::Result<SocketAddr> {
        match &self.socket {
            Either::Left(stream) => stream.peer_addr(),
            Either::Right(_) => self.simulated_peer.ok_or(io::ErrorKind::NotConnected.into()),
        }
    }

    /// Sets `TCP_NODELAY`.
    pub fn set_nodelay(&self, nodelay: bool) -> io::Result<()> {
        match &self.socket {
            Either::Left(stream) => stream.set_nodelay(nodelay),
            Either::Right(_) => Ok(()),
        }
    }

    /// Splits the connection into a read half and a write half.
    pub(crate) fn into_split(self) -> (OwnedReadHalf, OwnedWriteHalf) {
        match self.socket {
            Either::Left(stream) => {
                let (reader, writer) = stream.into_split();
                (Either::Left(reader), Either::Left(writer))
            }
            Either::Right(stream) => {
                let (reader, writer) = stream.into_inner();
                (Either::Right(reader), Either::Right(writer))
            }
        }
    }
}

impl AsyncRead for TcpStream {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.socket).poll_read(cx, buffer)
    }
}

impl AsyncWrite for TcpStream {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.socket).poll_write(cx, bytes)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.socket).poll_write_vectored(cx, slices)
    }

    fn is_write_vectored(&self) -> bool {
        self.socket.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.socket).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.socket).poll_shutdown(cx)
    }
}
