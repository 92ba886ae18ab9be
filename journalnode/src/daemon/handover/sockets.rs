//! The listening sockets, which go from one process to the next.

use std::net::{SocketAddr, TcpListener};
use std::os::fd::OwnedFd;

use tracing::info;

/// The configured addresses of this node.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Addresses {
    pub(crate) rpc: SocketAddr,
    /// `None` if not served, like those that follow.
    pub(crate) http: Option<SocketAddr>,
    pub(crate) inspect: Option<SocketAddr>,
    pub(crate) https: Option<SocketAddr>,
}

/// The purpose of a listening socket.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Endpoint {
    Rpc,
    Http,
    Inspect,
    Https,
}

/// The listening sockets that a process takes over; none if it is the first one.
#[derive(Debug, Default)]
pub(crate) struct Sockets(Vec<(Endpoint, SocketAddr, OwnedFd)>);

impl Addresses {
    /// Returns the addresses in the order in which their sockets are sent. Versions that do not
    /// know the last one ignore it.
    fn endpoints(&self) -> impl Iterator<Item = (Endpoint, SocketAddr)> {
        let endpoints = [
            (Endpoint::Rpc, Some(self.rpc)),
            (Endpoint::Http, self.http),
            (Endpoint::Inspect, self.inspect),
            (Endpoint::Https, self.https),
        ];
        endpoints.into_iter().filter_map(|(endpoint, address)| Some((endpoint, address?)))
    }
}

impl Sockets {
    pub(super) fn new(addresses: &Addresses, sockets: Vec<OwnedFd>) -> Self {
        let named = addresses.endpoints().zip(sockets);
        Self(named.map(|((endpoint, address), socket)| (endpoint, address, socket)).collect())
    }

    /// Takes the socket for a configured address. Returns `None` if the configuration has changed:
    /// then a new socket is opened.
    pub(crate) fn take(&mut self, endpoint: Endpoint, address: SocketAddr) -> Option<TcpListener> {
        let place = self.0.iter().position(|(of, asked, _)| (*of, *asked) == (endpoint, address));
        let Some(place) = place else {
            if !self.0.is_empty() {
                info!("{address} is new: the previous process did not listen there");
            }
            return None;
        };
        let (_, _, socket) = self.0.swap_remove(place);
        Some(TcpListener::from(socket))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_socket_is_for_the_address_that_was_asked_for_and_for_one_thing() {
        let open = || std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let sockets = [open(), open()];
        let [rpc, http] = sockets.each_ref().map(|socket| socket.local_addr().unwrap());
        let asked: SocketAddr = "127.0.0.1:0".parse().unwrap();
        let addresses = Addresses { rpc: asked, http: Some(asked), inspect: None, https: None };
        let mut sockets = Sockets::new(&addresses, sockets.map(OwnedFd::from).into());
        assert!(sockets.take(Endpoint::Http, "127.0.0.1:1".parse().unwrap()).is_none());
        assert_eq!(sockets.take(Endpoint::Http, asked).unwrap().local_addr().unwrap(), http);
        assert_eq!(sockets.take(Endpoint::Rpc, asked).unwrap().local_addr().unwrap(), rpc);
        assert!(sockets.take(Endpoint::Inspect, asked).is_none());
    }
}
