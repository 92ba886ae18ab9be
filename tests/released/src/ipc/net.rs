//! The items of `net` in `hadoop-ipc`.

use std::net::{IpAddr, SocketAddr};
use std::os::fd::{BorrowedFd, OwnedFd};
use std::task::{Context, Poll};
use std::time::Duration;
use std::{io, net};

use hadoop_ipc::net::{
    Destination, OwnedReadHalf, OwnedWriteHalf, Passed, Race, SendFile, TcpListener, TcpStream,
    adopt, adopt_listener, connect, connect_any, connect_as, connect_from, connect_within, leave,
    listen, prepare, resolve,
};

use crate::any;

/// Stands for any type argument.
struct T;

fields!(Race { winner: Option<T>, failures: Vec<(SocketAddr, io::Error)> });
signatures! {
    Destination::look_up(&str, u16).await -> io::Result<Destination>;
    Destination::look_up_as(&str, &str, u16).await -> io::Result<Destination>;
    Destination::addresses(&Destination) -> &[SocketAddr];
    Destination::connect(&Destination, Duration).await -> io::Result<TcpStream>;
    adopt(OwnedFd) -> io::Result<(TcpStream, SocketAddr)>;
    adopt_listener(net::TcpListener) -> io::Result<TcpListener>;
    connect(&str, u16).await -> io::Result<TcpStream>;
    connect_any(&[SocketAddr], Duration).await -> Race<(SocketAddr, TcpStream)>;
    connect_as(&str, &str, u16).await -> io::Result<TcpStream>;
    connect_from(IpAddr, SocketAddr).await -> io::Result<TcpStream>;
    connect_within(Duration, &str, u16).await -> io::Result<TcpStream>;
    leave(OwnedWriteHalf) -> ();
    listen(SocketAddr, u32, bool) -> io::Result<TcpListener>;
    prepare(&TcpStream) -> io::Result<()>;
    resolve(&str, u16).await -> io::Result<Vec<SocketAddr>>;
}

struct CustomPassed;

impl Passed for CustomPassed {
    fn duplicate(&self) -> io::Result<OwnedFd> {
        any()
    }
}

struct CustomSendFile;

impl SendFile for CustomSendFile {
    fn poll_room(&self, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        any()
    }

    fn try_send_file(&self, _: BorrowedFd<'_>, _: &mut u64, _: usize) -> io::Result<usize> {
        any()
    }
}
