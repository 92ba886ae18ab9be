//! Tests whether a host responds at all.

use std::io::ErrorKind::{HostUnreachable, NetworkUnreachable, TimedOut};
use std::net::SocketAddr;
use std::time::Duration;

use futures_util::future::join_all;
use hadoop_conf::HostPort;
use hadoop_ipc::net::{TcpStream, resolve};
use tokio::time::timeout;

/// Whether none of the endpoints accepts or refuses a connection in time. A name that does not
/// resolve proves nothing about the host.
pub(super) async fn is_host_silent(endpoints: &[HostPort], limit: Duration) -> bool {
    let probes = endpoints.iter().map(async |endpoint| {
        let Ok(Ok(addresses)) = timeout(limit, resolve(&endpoint.host, endpoint.port)).await else {
            return vec![false];
        };
        join_all(addresses.into_iter().map(|address| is_silent(address, limit))).await
    });
    let results = join_all(probes).await.concat();
    !results.is_empty() && !results.contains(&false)
}

async fn is_silent(address: SocketAddr, limit: Duration) -> bool {
    match timeout(limit, TcpStream::connect(address)).await {
        Err(_) => true,
        Ok(Ok(_)) => false,
        Ok(Err(error)) => matches!(error.kind(), TimedOut | HostUnreachable | NetworkUnreachable),
    }
}

#[cfg(test)]
mod tests {
    use rustix::net::{AddressFamily, SocketType, bind, listen, socket};

    use super::*;

    const PROBE_TIMEOUT: Duration = Duration::from_millis(300);

    fn endpoint(host: &str, port: u16) -> HostPort {
        HostPort { host: host.to_owned(), port }
    }

    /// Returns a port that neither accepts nor refuses connections, because its listen queue is
    /// full.
    async fn silent_port() -> (impl Sized, u16) {
        let listener = socket(AddressFamily::INET, SocketType::STREAM, None).unwrap();
        bind(&listener, &SocketAddr::from(([127, 0, 0, 1], 0))).unwrap();
        listen(&listener, 0).unwrap();
        let listener = std::net::TcpListener::from(listener);
        let address = listener.local_addr().unwrap();
        let mut queued = Vec::new();
        while let Ok(Ok(stream)) = timeout(PROBE_TIMEOUT, TcpStream::connect(address)).await {
            queued.push(stream);
        }
        ((listener, queued), address.port())
    }

    /// A port that refuses connections. The port of a closed listener would not be reliable: a
    /// child process that another test starts keeps the listener open for a moment.
    const REFUSING_PORT: u16 = 1;

    #[tokio::test]
    async fn a_host_is_silent_only_if_every_connection_attempt_hangs() {
        let (_kept, port) = silent_port().await;
        let silent = endpoint("127.0.0.1", port);
        assert!(is_host_silent(std::slice::from_ref(&silent), PROBE_TIMEOUT).await);
        assert!(!is_host_silent(&[], PROBE_TIMEOUT).await);
        let open = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        for other in [
            endpoint("127.0.0.1", REFUSING_PORT),
            endpoint("127.0.0.1", open.local_addr().unwrap().port()),
            endpoint("no-such-host.invalid", 1),
        ] {
            assert!(
                !is_host_silent(&[silent.clone(), other.clone()], PROBE_TIMEOUT).await,
                "{other}"
            );
        }
    }
}
