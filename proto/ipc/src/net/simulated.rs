//! Sockets that belong to a simulated network if there is one where they are made.
//!
//! Only real sockets go from one process to another one: a simulation has one process.
//!
//! A simulated network has no kernel that could take anything from a file.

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

/// A listening socket, of tokio or of the simulation that it was made in.
pub struct TcpListener(Either<system::TcpListener, simulated::TcpListener>);

/// Opens a listening socket with room for `backlog` connections not yet accepted. A simulated
/// one has room for as many as its network says.
pub fn listen(address: SocketAddr, backlog: u32, reuse_address: bool) -> io::Result<TcpListener> {
    if !turmoil::in_simulation() {
        return Ok(TcpListener(Either::Left(system::listen(address, backlog, reuse_address)?)));
    }
    // It waits for nothing.
    let bound = simulated::TcpListener::bind(address).now_or_never();
    let bound = bound.unwrap_or_else(|| Err(io::ErrorKind::WouldBlock.into()));
    Ok(TcpListener(Either::Right(bound?)))
}

impl TcpListener {
    /// The next connection, and where it comes from.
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

    /// The address bound.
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

/// A listening socket that another process opened.
pub fn adopt_listener(listener: std::net::TcpListener) -> io::Result<TcpListener> {
    Ok(TcpListener(Either::Left(system::adopt_listener(listener)?)))
}

/// A connection that another process accepted, and the address of its peer. Fails if the peer is
/// gone.
pub fn adopt(socket: OwnedFd) -> io::Result<(TcpStream, SocketAddr)> {
    let (stream, peer) = system::adopt(socket)?;
    Ok((TcpStream(Either::Left(stream)), peer))
}

/// Drops a connection that another process has too. Dropped as usual it would shut the socket
/// down for both.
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

/// A connection, of tokio or of the simulation that it was made in.
#[derive(Debug)]
pub struct TcpStream(Either<system::TcpStream, simulated::TcpStream>);

/// Does nothing: a simulated socket has none of the options that Hadoop sets.
pub fn prepare(stream: &TcpStream) -> io::Result<()> {
    match &stream.0 {
        Either::Left(stream) => system::prepare(stream),
        Either::Right(_) => Ok(()),
    }
}

/// Connects from that address. A simulated host has one.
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

    /// The other end.
    pub fn peer_addr(&self) -> io::Result<SocketAddr> {
        match &self.0 {
            Either::Left(stream) => stream.peer_addr(),
            Either::Right(stream) => stream.peer_addr(),
        }
    }

    /// Whether small packets leave at once.
    pub fn set_nodelay(&self, nodelay: bool) -> io::Result<()> {
        match &self.0 {
            Either::Left(stream) => stream.set_nodelay(nodelay),
            Either::Right(stream) => stream.set_nodelay(nodelay),
        }
    }

    /// The two directions, for two tasks.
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
