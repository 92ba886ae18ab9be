//! Finds the calls that are waiting for a suspended NameNode.

use std::net::IpAddr;
use std::time::Duration;

use futures_util::future::try_join_all;
use hadoop_ipc::net::resolve;
use procfs::net::{TcpState, tcp, tcp6};
use tokio::time::timeout;

use crate::settings::ControllerSettings;
use crate::simulation;

const LOOKUP_TIMEOUT: Duration = Duration::from_secs(5);

/// Whether a host without a NameNode has sent a call that the local NameNode has not read. The
/// other NameNodes and the controllers call too, but have timeouts. If their addresses are unknown,
/// no caller can be told from them.
pub(super) async fn are_clients_waiting(settings: &ControllerSettings) -> bool {
    let callers = waiting_callers(settings.local.client_address.port);
    if callers.is_empty() {
        return false;
    }
    let hosts = settings.namenodes().flat_map(|it| [&it.client_address, &it.service_address]);
    let lookups = try_join_all(hosts.map(|address| resolve(&address.host, address.port)));
    let Ok(Ok(namenodes)) = timeout(LOOKUP_TIMEOUT, lookups).await else { return false };
    let has_namenode =
        |caller: IpAddr| namenodes.iter().flatten().any(|it| it.ip().to_canonical() == caller);
    callers.into_iter().any(|caller| !has_namenode(caller))
}

/// Returns the other hosts whose connections to a local port have unread data.
fn waiting_callers(port: u16) -> Vec<IpAddr> {
    if let Some(host) = simulation::host() {
        return host.waiting_callers(port);
    }
    let sockets = [tcp(), tcp6()].into_iter().flatten().flatten();
    sockets
        .filter(|it| it.state == TcpState::Established && it.local_address.port() == port)
        .filter(|it| it.rx_queue > 0 && it.remote_address.ip() != it.local_address.ip())
        .map(|it| it.remote_address.ip().to_canonical())
        .collect()
}

#[cfg(test)]
mod tests {
    use std::io::{Read, Write};
    use std::net::{TcpListener, TcpStream};

    use super::*;

    #[test]
    fn only_unread_data_from_another_address_counts() {
        let listener = TcpListener::bind("127.0.0.2:0").unwrap();
        let address = listener.local_addr().unwrap();
        let mut client = TcpStream::connect(address).unwrap();
        assert!(waiting_callers(address.port()).is_empty());
        client.write_all(b"x").unwrap();
        let (mut server, _) = listener.accept().unwrap();
        server.peek(&mut [0]).unwrap();
        assert!(waiting_callers(address.port()).contains(&client.local_addr().unwrap().ip()));
        server.read_exact(&mut [0]).unwrap();
        assert!(waiting_callers(address.port()).is_empty());
    }
}
