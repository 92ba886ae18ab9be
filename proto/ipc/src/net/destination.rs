use std::{
    io::{self, ErrorKind},
    net::{IpAddr, SocketAddr},
    time::Duration,
};

use super::{
    TcpStream, connect_from, prepare,
    race::{Race, interleave, race},
    resolver::SYSTEM,
};

/// A server whose name has been looked up.
#[derive(Clone, Debug)]
pub struct Destination {
    host: String,
    /// In the order in which they are tried.
    addresses: Vec<SocketAddr>,
    /// The one that last took a connection, if it is still among them.
    reached: Option<SocketAddr>,
    /// The addresses from which connections may leave; empty for any.
    own: Vec<IpAddr>,
}

impl Destination {
    /// Looks a name up. The last known address counts while name servers are slow or down, but not
    /// after they report that the name does not exist. A name without an address is an error of kind `NotFound`.
    pub async fn look_up(host: &str, port: u16) -> io::Result<Self> {
        let (addresses, reached) = match host.parse::<IpAddr>() {
            Ok(address) => (vec![(address, port).into()], None),
            Err(_) => SYSTEM.resolve(host, port).await?,
        };
        let addresses = interleave(addresses);
        Ok(Self { host: host.to_owned(), addresses, reached, own: Vec::new() })
    }

    /// The same for connections that leave from an address of `own_name`, if this host has one.
    pub async fn look_up_as(own_name: &str, host: &str, port: u16) -> io::Result<Self> {
        let (own, there) = tokio::join!(Self::look_up(own_name, 0), Self::look_up(host, port));
        let own = own.map(|own| own.addresses.iter().map(SocketAddr::ip).collect());
        Ok(Self { own: own.unwrap_or_default(), ..there? })
    }

    /// Returns its addresses, at least one.
    pub fn addresses(&self) -> &[SocketAddr] {
        &self.addresses
    }

    /// Connects to the first address that answers. They are tried side by side (RFC 8305).
    pub async fn connect(&self, limit: Duration) -> io::Result<TcpStream> {
        let connect = |address| async move { Ok((address, open(address, &self.own).await?)) };
        let Race { winner, failures } = race(&self.addresses, self.reached, limit, connect).await;
        let Some((address, stream)) = winner else { return Err(self.unreachable(failures)) };
        if self.addresses.len() > 1 {
            SYSTEM.remember(&self.host, address);
        }
        Ok(stream)
    }

    /// Returns one error for all addresses. A refusal counts most: the host is up.
    fn unreachable(&self, mut failures: Vec<(SocketAddr, io::Error)>) -> io::Error {
        let is_literal = self.host.parse::<IpAddr>().is_ok();
        if let Some((_, error)) = failures.pop_if(|_| is_literal) {
            return error;
        }
        let has = |kind| failures.iter().any(|(_, error)| error.kind() == kind);
        let (kind, remedy) = if has(ErrorKind::ConnectionRefused) {
            (ErrorKind::ConnectionRefused, "start the server, or correct its address")
        } else {
            let first = failures.first().map_or(ErrorKind::NotFound, |(_, error)| error.kind());
            let kind = if has(ErrorKind::TimedOut) { ErrorKind::TimedOut } else { first };
            (kind, "check that the host is up, its addresses, and the firewalls on the way")
        };
        let causes =
            failures.iter().map(|(address, error)| format!("at {}: {error}", address.ip()));
        let causes = causes.collect::<Vec<_>>().join(", ");
        io::Error::new(kind, format!("{} {causes}; {remedy}", self.host))
    }
}

/// Connects to one address, from one of these if it can be reached from there.
pub(super) async fn open(peer: SocketAddr, own: &[IpAddr]) -> io::Result<TcpStream> {
    // Only this host is reachable from loopback.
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
