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

use futures_util::FutureExt;
use tokio::{
    io::{AsyncRead, AsyncWrite, ReadBuf},
    net::{ToSocketAddrs, lookup_host},
};
use tokio_util::either::Either;
use turmoil::net::{self as simulated, tcp};

use super::{
    SendFile,
    system::{self, Passed},
};

/// A listening socket, backed by tokio or by the simulated network.
pub struct TcpListener(Either<system::TcpListener, simulated::TcpListener>);

/// Opens a listening socket with room for `backlog` connections not yet accepted. A simulated
/// socket uses the backlog of its network instead.
pub fn listen(address: SocketAddr, backlog: u32, reuse_address: bool) -> io::Result<TcpListener> {
    if !turmoil::in_simulation() {
        return Ok(TcpListener(Either::Left(system::listen(address, backlog, reuse_address)?)));
    }
    // A simulated bind completes immediately.
    let bound = simulated::TcpListener::bind(address).now_or_never();
    let bound = bound.unwrap_or_else(|| Err(io::ErrorKind::WouldBlock.into()));
    Ok(TcpListener(Either::Right(bound?)))
}

impl TcpListener {
    /// Accepts the next connection, and returns it with the peer's address.
    pub async fn accept(&self) -> io::Result<(TcpStream, SocketAddr)> {
        match &self.0 {
            Either::Left(listener) => {
                let (stream, peer) = listener.accept().await?;
                Ok((TcpStream(Either::Left(stream)), peer))
            }
            Either::Right(listener) => {
                let (stream, peer) = listener.accept().await?;
                Ok((TcpStream(Either::Right(stream)), peer))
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
    Ok((TcpStream(Either::Left(stream)), peer))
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
        match &self.0 {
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
        match &self.0 {
            Either::Left(stream) => stream.try_send_file(file, offset, len_bytes),
            Either::Right(_) => Err(io::ErrorKind::Unsupported.into()),
        }
    }
}

/// The receiving direction of a connection.
pub type OwnedReadHalf = Either<system::OwnedReadHalf, tcp::OwnedReadHalf>;

/// The sending direction of a connection; dropping it ends the stream.
pub type OwnedWriteHalf = Either<system::OwnedWriteHalf, tcp::OwnedWriteHalf>;

/// A TCP connection, backed by tokio or by the simulated network.
#[derive(Debug)]
pub struct TcpStream(Either<system::TcpStream, simulated::TcpStream>);

/// Sets Hadoop's socket options on a real socket. A simulated socket has no such options.
pub fn prepare(stream: &TcpStream) -> io::Result<()> {
    match &stream.0 {
        Either::Left(stream) => system::prepare(stream),
        Either::Right(_) => Ok(()),
    }
}

/// Connects with `own` as the source address. A simulated host has only one address.
pub async fn connect_from(own: IpAddr, peer: SocketAddr) -> io::Result<TcpStream> {
    if turmoil::in_simulation() {
        return TcpStream::connect(peer).await;
    }
    Ok(TcpStream(Either::Left(system::connect_from(own, peer).await?)))
}

impl TcpStream {
    /// Connects to the first of these addresses that answers.
    pub async fn connect(addresses: impl ToSocketAddrs) -> io::Result<Self> {
        if !turmoil::in_simulation() {
            return Ok(Self(Either::Left(system::TcpStream::connect(addresses).await?)));
        }
        let mut failure = io::ErrorKind::InvalidInput.into();
        for address in lookup_host(addresses).await? {
            match simulated::TcpStream::connect(address).await {
                Ok(stream) => return Ok(Self(Either::Right(stream))),
                Err(error) => failure = error,
            }
        }
        Err(failure)
    }

    /// Returns the address of the peer.
    pub fn peer_addr(&self) -> io::Result<SocketAddr> {
        match &self.0 {
            Either::Left(stream) => stream.peer_addr(),
            Either::Right(stream) => stream.peer_addr(),
        }
    }

    /// Sets `TCP_NODELAY`.
    pub fn set_nodelay(&self, nodelay: bool) -> io::Result<()> {
        match &self.0 {
            Either::Left(stream) => stream.set_nodelay(nodelay),
            Either::Right(stream) => stream.set_nodelay(nodelay),
        }
    }

    /// Splits the connection into a read half and a write half.
    pub fn into_split(self) -> (OwnedReadHalf, OwnedWriteHalf) {
        match self.0 {
            Either::Left(stream) => {
                let (reader, writer) = stream.into_split();
                (Either::Left(reader), Either::Left(writer))
            }
            Either::Right(stream) => {
                let (reader, writer) = stream.into_split();
                let reader = Either::Right(reader);
                (reader, Either::Right(writer))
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
        Pin::new(&mut self.0).poll_read(cx, buffer)
    }
}

impl AsyncWrite for TcpStream {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.0).poll_write(cx, bytes)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.0).poll_write_vectored(cx, slices)
    }

    fn is_write_vectored(&self) -> bool {
        self.0.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_shutdown(cx)
    }
}
