//! The listening sockets, which a hand-over passes from one process to the next.

use std::collections::BTreeMap;
use std::io;
use std::net::{SocketAddr, TcpListener};
use std::os::fd::OwnedFd;
use std::sync::Arc;

use hadoop_ipc::net::adopt_listener;
use hadoop_ipc::server::{Protocol, Server, ServerOptions};
use tracing::info;

use crate::http::HttpListener;
use crate::tls::ServerTls;

/// A server whose listening socket can be passed to another process.
pub(crate) trait Listener: Sized {
    type Options;

    /// Opens a new socket.
    async fn listen(address: SocketAddr, options: Self::Options) -> io::Result<Self>;

    /// Returns a duplicate of the listening socket's descriptor.
    fn pack(&self) -> io::Result<OwnedFd>;

    /// Creates the server from a socket inherited from another process.
    fn unpack(socket: TcpListener, options: Self::Options) -> io::Result<Self>;
}

/// The configured addresses of this node.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Addresses {
    pub(crate) rpc: SocketAddr,
    /// The HTTP and HTTPS addresses are each `None` if that port is not served.
    pub(crate) http: Option<SocketAddr>,
    pub(crate) https: Option<SocketAddr>,
}

/// The purpose of a listening socket.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Endpoint {
    Rpc,
    Http,
    Https,
}

/// The listening sockets of a starting process.
#[derive(Debug, Default)]
pub(crate) struct Sockets {
    /// The sockets inherited from the previous process, if any.
    inherited: Vec<(Endpoint, SocketAddr, OwnedFd)>,
    /// The sockets in use, to be passed to the next process.
    packed: BTreeMap<Endpoint, (SocketAddr, io::Result<OwnedFd>)>,
}

impl Addresses {
    /// Returns the addresses in the order in which their sockets are sent.
    fn endpoints(&self) -> impl Iterator<Item = (Endpoint, SocketAddr)> {
        let endpoints = [
            (Endpoint::Rpc, Some(self.rpc)),
            (Endpoint::Http, self.http),
            (Endpoint::Https, self.https),
        ];
        endpoints.into_iter().filter_map(|(endpoint, address)| Some((endpoint, address?)))
    }
}

impl Sockets {
    pub(super) fn new(addresses: &Addresses, sockets: Vec<OwnedFd>) -> Self {
        let named = addresses.endpoints().zip(sockets);
        let inherited = named.map(|((endpoint, address), socket)| (endpoint, address, socket));
        Self { inherited: inherited.collect(), ..Self::default() }
    }

    /// Creates a server on the inherited socket for this address, or else on a new socket.
    pub(crate) async fn open<L: Listener>(
        &mut self,
        endpoint: Endpoint,
        address: SocketAddr,
        options: L::Options,
    ) -> io::Result<L> {
        let listener = match self.take(endpoint, address) {
            Some(socket) => L::unpack(socket, options)?,
            None => L::listen(address, options).await?,
        };
        self.packed.insert(endpoint, (address, listener.pack()));
        Ok(listener)
    }

    /// Returns the addresses and sockets for the next process, and closes unused inherited sockets.
    pub(crate) fn pack(mut self) -> io::Result<(Addresses, Vec<OwnedFd>)> {
        let address = |endpoint| self.packed.get(&endpoint).map(|(address, _)| *address);
        let addresses = Addresses {
            rpc: address(Endpoint::Rpc)
                .ok_or_else(|| io::Error::other("there is no listening RPC socket"))?,
            http: address(Endpoint::Http),
            https: address(Endpoint::Https),
        };
        let packed =
            addresses.endpoints().filter_map(|(endpoint, _)| self.packed.remove(&endpoint));
        let sockets = packed.map(|(_, socket)| socket).collect::<io::Result<_>>()?;
        Ok((addresses, sockets))
    }

    /// Takes the inherited socket for a configured address. Returns `None` if the configuration has
    /// changed, in which case a new socket must be opened.
    fn take(&mut self, endpoint: Endpoint, address: SocketAddr) -> Option<TcpListener> {
        let place =
            self.inherited.iter().position(|(of, asked, _)| (*of, *asked) == (endpoint, address));
        let Some(place) = place else {
            if !self.inherited.is_empty() {
                info!(
                    "opening a new socket for {address}, because the previous process was not \
                     listening on that address"
                );
            }
            return None;
        };
        let (_, _, socket) = self.inherited.swap_remove(place);
        Some(TcpListener::from(socket))
    }
}

impl Listener for Server {
    type Options = (ServerOptions, Vec<Arc<dyn Protocol>>);

    async fn listen(address: SocketAddr, (options, protocols): Self::Options) -> io::Result<Self> {
        Self::bind(address, options, protocols).await
    }

    fn pack(&self) -> io::Result<OwnedFd> {
        self.listener()
    }

    fn unpack(socket: TcpListener, (options, protocols): Self::Options) -> io::Result<Self> {
        Self::on(adopt_listener(socket)?, options, protocols)
    }
}

impl Listener for HttpListener {
    type Options = Option<ServerTls>;

    async fn listen(address: SocketAddr, tls: Self::Options) -> io::Result<Self> {
        Self::bind(address, tls)
    }

    fn pack(&self) -> io::Result<OwnedFd> {
        self.listener()
    }

    fn unpack(socket: TcpListener, tls: Self::Options) -> io::Result<Self> {
        Self::on(adopt_listener(socket)?, tls)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn sockets_are_packed_in_the_released_order_regardless_of_opening_order() {
        let (mut sockets, asked) = (Sockets::default(), "127.0.0.1:0".parse().unwrap());
        let mut bound = Vec::new();
        for endpoint in [Endpoint::Https, Endpoint::Http, Endpoint::Rpc] {
            let listener: HttpListener = sockets.open(endpoint, asked, None).await.unwrap();
            bound.insert(0, listener.address());
        }
        let (_, packed) = sockets.pack().unwrap();
        let packed = packed.into_iter().map(|one| TcpListener::from(one).local_addr().unwrap());
        assert_eq!(packed.collect::<Vec<_>>(), bound);
    }

    #[test]
    fn an_inherited_socket_must_match_address_and_endpoint() {
        let open = || std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let sockets = [open(), open()];
        let [rpc, http] = sockets.each_ref().map(|socket| socket.local_addr().unwrap());
        let asked: SocketAddr = "127.0.0.1:0".parse().unwrap();
        let addresses = Addresses { rpc: asked, http: Some(asked), https: None };
        let mut sockets = Sockets::new(&addresses, sockets.map(OwnedFd::from).into());
        assert!(sockets.take(Endpoint::Http, "127.0.0.1:1".parse().unwrap()).is_none());
        assert_eq!(sockets.take(Endpoint::Http, asked).unwrap().local_addr().unwrap(), http);
        assert_eq!(sockets.take(Endpoint::Rpc, asked).unwrap().local_addr().unwrap(), rpc);
        assert!(sockets.take(Endpoint::Https, asked).is_none());
    }
}
