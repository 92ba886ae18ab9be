//! The one place that looks names up, connects, and names a socket type: tokio's, or with the
//! feature `simulation` one that is turmoil's inside of a simulation and tokio's outside.
//!
//! A [`Destination`] is a server whose name has been looked up. A time limit covers connecting to it
//! and not the lookup, as in Java: name servers may be slow while the server is well.

mod destination;
mod race;
mod resolver;
#[cfg(feature = "simulation")]
mod simulated;
#[cfg_attr(feature = "simulation", allow(unreachable_pub, reason = "inside of others then"))]
mod system;

use std::{io, net::SocketAddr, time::Duration};

pub use destination::Destination;
pub use race::Race;
pub use system::{Passed, SendFile};

#[cfg(feature = "simulation")]
pub use simulated::{
    OwnedReadHalf, OwnedWriteHalf, TcpListener, TcpStream, adopt, adopt_listener, connect_from,
    leave, listen, prepare,
};
#[cfg(not(feature = "simulation"))]
pub use system::{
    OwnedReadHalf, OwnedWriteHalf, TcpListener, TcpStream, adopt, adopt_listener, connect_from,
    leave, listen, prepare,
};

/// Longer than the system tries to connect.
const NO_LIMIT: Duration = Duration::from_secs(3600);

/// Connects to the first address of `host` that answers. The name is looked up each time, so that a
/// peer that moved is found again. A name without an address is an error of kind `NotFound`.
pub async fn connect(host: &str, port: u16) -> io::Result<TcpStream> {
    connect_within(NO_LIMIT, host, port).await
}

/// The same with a limit, which begins once the name is known.
pub async fn connect_within(limit: Duration, host: &str, port: u16) -> io::Result<TcpStream> {
    Destination::look_up(host, port).await?.connect(limit).await
}

/// As [`connect`], from an address of `own_name`, if this host has one. Servers of a secure cluster
/// compare the address of a client with the host in its principal. Java: `Client.setupConnection`.
pub async fn connect_as(own_name: &str, host: &str, port: u16) -> io::Result<TcpStream> {
    Destination::look_up_as(own_name, host, port).await?.connect(NO_LIMIT).await
}

/// Returns the addresses of `host`, at least one.
pub async fn resolve(host: &str, port: u16) -> io::Result<Vec<SocketAddr>> {
    Ok(Destination::look_up(host, port).await?.addresses().to_vec())
}

/// Connects to several servers side by side, until one answers: the next one is tried after a quarter
/// of a second, or as soon as one has failed.
pub async fn connect_any(
    addresses: &[SocketAddr],
    limit: Duration,
) -> Race<(SocketAddr, TcpStream)> {
    let connect = |address| async move { Ok((address, destination::open(address, &[]).await?)) };
    race::race(addresses, None, limit, connect).await
}

#[cfg(test)]
mod tests;
