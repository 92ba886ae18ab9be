//! Operating system sockets, which can be handed over to another process.

use std::{
    io,
    net::{IpAddr, SocketAddr},
    os::fd::{AsFd, BorrowedFd, OwnedFd},
    task::{Context, Poll},
};

use tokio::{io::Interest, net::TcpSocket};

pub use tokio::net::{
    TcpListener, TcpStream,
    tcp::{OwnedReadHalf, OwnedWriteHalf},
};

/// Opens a listening socket with room for `backlog` connections not yet accepted.
pub fn listen(address: SocketAddr, backlog: u32, reuse_address: bool) -> io::Result<TcpListener> {
    let socket = if address.is_ipv4() { TcpSocket::new_v4() } else { TcpSocket::new_v6() }?;
    socket.set_reuseaddr(reuse_address)?;
    socket.bind(address)?;
    socket.listen(backlog)
}

/// Connects with `own` as the source address, or with any source address if `own` is not local.
pub async fn connect_from(own: IpAddr, peer: SocketAddr) -> io::Result<TcpStream> {
    let socket = if own.is_ipv4() { TcpSocket::new_v4() } else { TcpSocket::new_v6() }?;
    socket.set_reuseaddr(true)?;
    match socket.bind((own, 0).into()) {
        Err(error) if error.kind() == io::ErrorKind::AddrNotAvailable => {
            TcpStream::connect(peer).await
        }
        bound => {
            bound?;
            socket.connect(peer).await
        }
    }
}

/// Sets the options that Hadoop sets on every RPC socket: `TCP_NODELAY` and `SO_KEEPALIVE`.
pub fn prepare(stream: &TcpStream) -> io::Result<()> {
    stream.set_nodelay(true)?;
    rustix::net::sockopt::set_socket_keepalive(stream, true)?;
    Ok(())
}

/// A socket that can be shared with another process.
pub trait Passed {
    /// Duplicates the socket's descriptor for the other process.
    fn duplicate(&self) -> io::Result<OwnedFd>;
}

impl Passed for TcpListener {
    fn duplicate(&self) -> io::Result<OwnedFd> {
        self.as_fd().try_clone_to_owned()
    }
}

impl Passed for OwnedReadHalf {
    fn duplicate(&self) -> io::Result<OwnedFd> {
        self.as_ref().as_fd().try_clone_to_owned()
    }
}

/// Adopts a listening socket that another process opened.
pub fn adopt_listener(listener: std::net::TcpListener) -> io::Result<TcpListener> {
    listener.set_nonblocking(true)?;
    TcpListener::from_std(listener)
}

/// Adopts a connection that another process accepted, and returns it with the peer's address. Fails
/// if the peer has disconnected.
pub fn adopt(socket: OwnedFd) -> io::Result<(TcpStream, SocketAddr)> {
    let stream = std::net::TcpStream::from(socket);
    stream.set_nonblocking(true)?;
    let stream = TcpStream::from_std(stream)?;
    let peer = stream.peer_addr()?;
    Ok((stream, peer))
}

/// Releases a connection that is shared with another process. A normal drop would shut the socket
/// down for both processes.
pub fn leave(half: OwnedWriteHalf) {
    half.forget();
}

/// A socket that supports zero-copy transfers from a file (`sendfile`).
pub trait SendFile {
    /// Waits until the socket is writable.
    fn poll_room(&self, cx: &mut Context<'_>) -> Poll<io::Result<()>>;
    /// Sends as many bytes as the socket accepts, and advances the offset. Returns 0 at the end of
    /// the file. May block on the disk, but never on the client.
    fn try_send_file(
        &self,
        file: BorrowedFd<'_>,
        offset: &mut u64,
        len_bytes: usize,
    ) -> io::Result<usize>;
}

impl SendFile for TcpStream {
    fn poll_room(&self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.poll_write_ready(cx)
    }

    fn try_send_file(
        &self,
        file: BorrowedFd<'_>,
        offset: &mut u64,
        len_bytes: usize,
    ) -> io::Result<usize> {
        self.try_io(Interest::WRITABLE, || {
            Ok(rustix::fs::sendfile(self, file, Some(offset), len_bytes)?)
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn sockets_have_nodelay_and_keepalive() {
        let listener = listen(SocketAddr::from(([127, 0, 0, 1], 0)), 1, true).unwrap();
        let address = listener.local_addr().unwrap();
        let (accepted, stream) = tokio::join!(listener.accept(), TcpStream::connect(address));
        drop(accepted);
        let stream = stream.unwrap();
        prepare(&stream).unwrap();
        assert!(stream.nodelay().unwrap());
        assert!(rustix::net::sockopt::socket_keepalive(&stream).unwrap());
    }
}
