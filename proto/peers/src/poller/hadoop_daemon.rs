//! Caches the fact that a server is a Hadoop daemon until the server process exits.

use std::time::{Duration, Instant};

use futures_util::FutureExt;
use hadoop_ipc::client::Target;
use hadoop_ipc::net::{TcpStream, connect_within};
use parking_lot::Mutex;
use tokio::io::AsyncReadExt;

/// How long a server stays cached as a Hadoop daemon. Until the entry expires, this project's
/// additional RPC methods are not called on the server, because Hadoop logs every call to an
/// unknown method.
const HADOOP_DAEMON_TTL: Duration = Duration::from_secs(600);

/// Records that a server is a Hadoop daemon, to avoid repeated calls to unknown methods, which
/// Hadoop logs. An idle connection detects when the daemon exits, so that its replacement is probed
/// immediately. The entry also has a TTL, because a host that loses power does not close its
/// connections.
#[derive(Default)]
pub struct HadoopDaemonCache(Mutex<Option<(TcpStream, Instant)>>);

impl HadoopDaemonCache {
    /// Whether the process that was identified as Hadoop's daemon is still running.
    pub fn is_hadoop(&self) -> bool {
        self.0.lock().as_mut().is_some_and(|(connection, since)| {
            since.elapsed() < HADOOP_DAEMON_TTL
                && connection.read(&mut [0]).now_or_never().is_none()
        })
    }

    /// Records that the server has just been identified as a Hadoop daemon.
    pub async fn remember(&self, server: &Target, timeout: Duration) {
        let connection = connect_within(timeout, &server.host, server.port).await;
        *self.0.lock() = connection.ok().map(|connection| (connection, Instant::now()));
    }

    /// Clears the cache entry after the server has failed to respond.
    pub fn forget(&self) {
        *self.0.lock() = None;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_daemon_is_forgotten_as_soon_as_it_exits() {
        let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let target = Target::new("127.0.0.1", listener.local_addr().unwrap().port());
        let cache = HadoopDaemonCache::default();
        assert!(!cache.is_hadoop());
        cache.remember(&target, Duration::from_secs(5)).await;
        let connection = listener.accept().unwrap();
        assert!(cache.is_hadoop());
        drop(connection);
        let forgotten = async {
            while cache.is_hadoop() {
                tokio::time::sleep(Duration::from_millis(1)).await;
            }
        };
        tokio::time::timeout(Duration::from_secs(10), forgotten).await.unwrap();
    }
}
