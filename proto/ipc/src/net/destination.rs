use std::{
    io::{self, ErrorKind},
    net::{IpAddr, SocketAddr},
    time::Duration,
};

use super::{
    TcpStream, connect_from, prepare,
    race::{Race, interleave, race},
    resolver::{Freshness, SYSTEM},
};

/// A server whose host name has been resolved.
#[derive(Clone, Debug)]
pub struct Destination {
    host: String,
    /// The addresses, in the order in which they are tried.
    addresses: Vec<SocketAddr>,
    /// The address that last accepted a connection, if the name still resolves to it.
    reached: Option<SocketAddr>,
    /// The allowed source addresses; empty for any.
    own: Vec<IpAddr>,
}

impl Destination {
    /// Resolves a host name. The last known address is used while DNS is slow or down, but not
    /// after DNS reports that the name does not exist. A name without an address is an error of
    /// kind `NotFound`.
    pub async fn look_up(host: &str, port: u16) -> io::Result<Self> {
        Self::resolve(host, port, Freshness::LastKnown).await
    }

    /// Like `look_up`, but waits for DNS, and fails instead of using the last known address.
    pub async fn look_up_current(host: &str, port: u16) -> io::Result<Self> {
        Self::resolve(host, port, Freshness::Current).await
    }

    async fn resolve(host: &str, port: u16, freshness: Freshness) -> io::Result<Self> {
        let (addresses, reached) = match host.parse::<IpAddr>() {
            Ok(address) => (vec![(address, port).into()], None),
            Err(_) => SYSTEM.resolve(host, port, freshness).await?,
        };
        let addresses = interleave(addresses);
        Ok(Self { host: host.to_owned(), addresses, reached, own: Vec::new() })
    }

    /// Like `look_up`, but connections use an address of `own_name` as their source, if this host
    /// has such an address. Servers in a secure cluster compare a client's address with the host in
    /// its principal. Source: `Client.setupConnection`.
    pub(crate) async fn look_up_as(own_name: &str, host: &str, port: u16) -> io::Result<Self> {
        let (own, there) = tokio::join!(Self::look_up(own_name, 0), Self::look_up(host, port));
        let own = own.map(|own| own.addresses.iter().map(SocketAddr::ip).collect());
        Ok(Self { own: own.unwrap_or_default(), ..there? })
    }

    /// Returns the addresses. There is always at least one.
    pub fn addresses(&self) -> &[SocketAddr] {
        &self.addresses
    }

    /// Connects to the first address that responds. The addresses are tried in parallel (RFC 8305).
    pub async fn connect(&self, limit: Duration) -> io::Result<TcpStream> {
        let connect = |address| async move { Ok((address, open(address, &self.own).await?)) };
        let Race { winner, failures } = race(&self.addresses, self.reached, limit, connect).await;
        let Some((address, stream)) = winner else { return Err(self.unreachable(failures)) };
        if self.addresses.len() > 1 {
            SYSTEM.remember(&self.host, address);
        }
        Ok(stream)
    }

    /// Combines the errors of all addresses. A refused connection takes precedence, because it
    /// shows that the host is up.
    fn unreachable(&self, mut failures: Vec<(SocketAddr, io::Error)>) -> io::Error {
        let is_literal = self.host.parse::<IpAddr>().is_ok();
        if let Some((_, error)) = failures.pop_if(|_| is_literal) {
            return error;
        }
        let has = |kind| failures.iter().any(|(_, error)| error.kind() == kind);
        let (kind, remedy) = if has(ErrorKind::ConnectionRefused) {
            (
                ErrorKind::ConnectionRefused,
                "either the server is not running or its address is \
                 wrong",
            )
        } else {
            let first = failures.first().map_or(ErrorKind::NotFound, |(_, error)| error.kind());
            let kind = if has(ErrorKind::TimedOut) { ErrorKind::TimedOut } else { first };
            (
                kind,
                "check that the host is up, that its addresses are correct, and that no \
                firewall blocks the port",
            )
        };
        let causes =
            failures.iter().map(|(address, error)| format!("at {}: {error}", address.ip()));
        let causes = causes.collect::<Vec<_>>().join(", ");
        io::Error::new(kind, ConnectFailure { cause: format!("{} {causes}", self.host), remedy })
    }
}

/// The inner error of a failed connection to a host name.
#[derive(Debug, thiserror::Error)]
#[error("{cause}; {remedy}")]
pub struct ConnectFailure {
    /// The host, and the error of each of its addresses.
    pub cause: String,
    /// The advice for the operator.
    pub remedy: &'static str,
}

/// Connects to `peer`, using a source address from `own` if one of them can reach the peer.
pub(super) async fn open(peer: SocketAddr, own: &[IpAddr]) -> io::Result<TcpStream> {
    // A loopback source address can reach only the local host.
    let reaches = |own: &&IpAddr| {
        own.is_ipv4() == peer.is_ipv4() && own.is_loopback() == peer.ip().is_loopback()
    };
    let stream = match own.iter().find(reaches) {
        Some(own) => connect_from(*own, peer).await?,
        None => TcpStream::connect(peer).await?,
    };
    prepare(&stream)?;
    Ok(stream)
}
