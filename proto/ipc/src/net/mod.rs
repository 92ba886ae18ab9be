//! Resolves host names, opens connections and defines the asynchronous socket types for the rest of
//! this crate. Normally these are tokio sockets. With the `simulation` feature, simulated sockets
//! are used instead inside a simulation.
//!
//! A [`Destination`] is a server whose name has been resolved. As in Hadoop, a connect timeout does
//! not include the DNS lookup, because DNS may be slow while the server is healthy.

mod destination;
pub(crate) mod local;
#[cfg(feature = "simulation")]
pub(crate) mod network;
mod race;
mod resolver;
#[cfg(feature = "simulation")]
mod simulated;
#[cfg_attr(
    feature = "simulation",
    allow(
        unreachable_pub,
        reason = "the simulated network wraps \
     this module"
    )
)]
mod system;

use std::{io, net::SocketAddr, time::Duration};

pub use destination::{ConnectFailure, Destination};
#[cfg(feature = "simulation")]
pub use network::{Connection, Listener, Network, Reader, Writer, install_network};
pub use race::Race;
pub use system::{Passed, SendFile};

pub use local::is_local_address;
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

/// A timeout that is longer than the operating system's own connect timeout.
const NO_TIMEOUT: Duration = Duration::from_secs(3600);

/// Connects to the first address of `host` that responds. The name is resolved each time, so that a
/// peer is found again after its address changes. A name without an address is an error of kind
/// `NotFound`.
pub async fn connect(host: &str, port: u16) -> io::Result<TcpStream> {
    connect_within(NO_TIMEOUT, host, port).await
}

/// Like [`connect`], with a timeout that starts once the name is resolved.
pub async fn connect_within(limit: Duration, host: &str, port: u16) -> io::Result<TcpStream> {
    Destination::look_up(host, port).await?.connect(limit).await
}

/// Returns the addresses of `host`, at least one.
pub async fn resolve(host: &str, port: u16) -> io::Result<Vec<SocketAddr>> {
    Ok(Destination::look_up(host, port).await?.addresses().to_vec())
}

/// Whether the last finished lookup of `host` has failed. [`resolve`] then returns the last known
/// addresses, which a JVM on this host does not have.
pub fn has_lookup_failed(host: &str) -> bool {
    resolver::SYSTEM.has_failed(host)
}

/// Connects to several servers in parallel until one responds. The next server is tried after 250
/// ms, or as soon as an attempt fails.
pub async fn connect_any(
    addresses: &[SocketAddr],
    limit: Duration,
) -> Race<(SocketAddr, TcpStream)> {
    let connect = |address| async move { Ok((address, destination::open(address, &[]).await?)) };
    race::race(addresses, None, limit, connect).await
}

#[cfg(test)]
mod tests;
