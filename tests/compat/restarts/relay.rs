//! A link between two daemons on one host, which a scenario can cut.

use std::net::{SocketAddr, SocketAddrV4};

use anyhow::Result;
use tokio::io::copy_bidirectional;
use tokio::net::{TcpListener, TcpStream};
use tokio::runtime::Runtime;
use tokio::sync::watch;

/// Forwards connections to a server. While the relay is cut, it closes every connection, so the
/// client's calls fail.
pub(super) struct Relay {
    pub(super) address: SocketAddr,
    is_cut: watch::Sender<bool>,
    _runtime: Runtime,
}

impl Relay {
    pub(super) fn to(server: SocketAddrV4) -> Result<Self> {
        let runtime = Runtime::new()?;
        let listener = runtime.block_on(TcpListener::bind("127.0.0.1:0"))?;
        let (address, (is_cut, cut)) = (listener.local_addr()?, watch::channel(false));
        runtime.spawn(async move {
            while let Ok((client, _)) = listener.accept().await {
                tokio::spawn(forward(client, server, cut.clone()));
            }
        });
        Ok(Self { address, is_cut, _runtime: runtime })
    }

    pub(super) fn set_cut(&self, is_cut: bool) {
        self.is_cut.send_replace(is_cut);
    }
}

async fn forward(mut client: TcpStream, server: SocketAddrV4, mut cut: watch::Receiver<bool>) {
    let Ok(mut server) = TcpStream::connect(server).await else { return };
    tokio::select! {
        biased;
        _ = cut.wait_for(|is_cut| *is_cut) => {}
        _ = copy_bidirectional(&mut client, &mut server) => {}
    }
}
