use std::collections::BTreeSet;
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;
use std::{fmt, io};

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use hadoop_conf::HostPort;
use hadoop_ipc::net::{Race, TcpStream, connect_any, resolve};
use hadoop_process::task;
use rand::seq::SliceRandom;
use tokio::time::{sleep, timeout};

use crate::settings::parse_server;
use crate::zookeeper::LockError;

/// The backoff after the first round of connection attempts has failed. Each further failed round
/// increases the backoff by this amount.
const BACKOFF_STEP: Duration = Duration::from_millis(100);
const MAX_BACKOFF: Duration = Duration::from_secs(1);
/// The backoff is capped at the session timeout divided by this number, because a restarted server
/// soon expires a session that does not reconnect.
const BACKOFFS_PER_TIMEOUT: u32 = 10;
/// The time to wait for the remaining DNS lookups once one name has resolved. Names that resolve
/// later are used in the next round of connection attempts.
const OTHER_LOOKUPS_TIMEOUT: Duration = Duration::from_millis(250);

/// The servers of an ensemble. A name may resolve to several addresses, and each address is tried
/// as a server.
#[derive(Debug)]
pub(super) struct Servers {
    configured: Vec<HostPort>,
    /// The servers that have not been tried yet in the current round of connection attempts.
    left: Vec<Server>,
    /// The number of servers in the current round of connection attempts.
    count: usize,
    /// The number of rounds since the last call to [`Servers::found`].
    rounds: u32,
    /// The server that last accepted the session.
    last: Option<SocketAddr>,
}

/// One server.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Server {
    /// The server's name in the configured list.
    pub(super) name: HostPort,
    pub(super) address: SocketAddr,
}

/// A server that could not be reached, with the reason.
pub(super) type Unreached = (String, io::Error);

impl fmt::Display for Server {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.name.host.parse::<IpAddr>() {
            Ok(_) => write!(f, "{}", self.name),
            Err(_) => write!(f, "{} at {}", self.name, self.address.ip()),
        }
    }
}

impl Servers {
    /// Parses `host:port,host:port/path`. Returns the servers and the chroot path, which is empty
    /// if there is none.
    pub(super) fn parse(quorum: &str) -> Result<(Self, String), LockError> {
        let (list, root) = quorum.split_at(quorum.find('/').unwrap_or(quorum.len()));
        let bad = |what: &str, why: &str| LockError::Other(format!("{what:?} {why}"));
        let invalid = "is not a valid ZooKeeper server address; expected host or host:port";
        let read = |server: &str| parse_server(server).ok_or_else(|| bad(server, invalid));
        let configured = list.split(',').map(read).collect::<Result<Vec<_>, _>>()?;
        if configured.iter().all(|server| server.port == 0) {
            return Err(bad(list, invalid));
        }
        let count = configured.len();
        let servers = Self { configured, left: Vec::new(), count, rounds: 0, last: None };
        match root {
            "" | "/" => Ok((servers, String::new())),
            root if root.ends_with('/') || root.contains("//") => {
                Err(bad(root, "is not a valid znode path"))
            }
            root => Ok((servers, root.to_owned())),
        }
    }

    pub(super) fn count(&self) -> u32 {
        u32::try_from(self.count).unwrap_or(u32::MAX)
    }

    /// Returns the timeout for a server to accept a session. It is no shorter than the timeout of
    /// ZooKeeper's Java client, and leaves time for another server if there is one.
    pub(super) fn handshake_timeout(&self, session_timeout: Duration) -> Duration {
        short_timeout(session_timeout).max(session_timeout / self.count())
    }

    /// Resolves all server names for a new round of connection attempts. Returns the names that did
    /// not resolve.
    pub(super) async fn look_up(&mut self) -> Vec<Unreached> {
        let lookup = async |name: &HostPort| (name.clone(), resolve(&name.host, name.port).await);
        let mut lookups: FuturesUnordered<_> = self.configured.iter().map(lookup).collect();
        let (mut found, mut failures) = (Vec::new(), Vec::new());
        loop {
            let next = match found.is_empty() {
                true => lookups.next().await,
                false => timeout(OTHER_LOOKUPS_TIMEOUT, lookups.next()).await.ok().flatten(),
            };
            match next {
                None => break,
                Some((name, Err(error))) => failures.push((name.to_string(), error)),
                Some((name, Ok(addresses))) => {
                    found.extend(addresses.into_iter().map(|address| (name.clone(), address)));
                }
            }
        }
        drop(lookups);
        self.begin_round(found);
        failures
    }

    fn begin_round(&mut self, found: Vec<(HostPort, SocketAddr)>) {
        let mut once = BTreeSet::new();
        let servers = found.into_iter().filter(|(_, address)| once.insert(*address));
        self.left = servers.map(|(name, address)| Server { name, address }).collect();
        // The shuffle prevents all clients from connecting to the first server.
        self.left.shuffle(&mut task::rng());
        self.left.sort_by_key(|server| self.last == Some(server.address));
        self.count = self.left.len().max(self.configured.len());
        self.rounds = self.rounds.saturating_add(1);
    }

    /// Connects to the next server that responds, and also returns the servers that did not. When
    /// all servers have been tried, the next round begins after a delay.
    pub(super) async fn reach(
        &mut self,
        session_timeout: Duration,
    ) -> (Option<(Server, TcpStream)>, Vec<Unreached>) {
        if self.left.is_empty() {
            sleep(self.pause(session_timeout)).await;
            let failures = self.look_up().await;
            if !failures.is_empty() {
                return (None, failures);
            }
        }
        let limit = short_timeout(session_timeout).min(session_timeout / self.count());
        let addresses: Vec<_> = self.left.iter().map(|server| server.address).collect();
        let Race { winner, failures } = connect_any(&addresses, limit).await;
        let failures = failures.into_iter().filter_map(|(address, error)| {
            self.take(address).map(|server| (server.to_string(), error))
        });
        let failures = failures.collect();
        let reached = winner.and_then(|(address, stream)| Some((self.take(address)?, stream)));
        (reached, failures)
    }

    fn take(&mut self, address: SocketAddr) -> Option<Server> {
        let index = self.left.iter().position(|server| server.address == address)?;
        Some(self.left.remove(index))
    }

    /// Returns the backoff before the next round of connection attempts. The first round has no
    /// backoff.
    fn pause(&self, session_timeout: Duration) -> Duration {
        let longest = MAX_BACKOFF.min(session_timeout / BACKOFFS_PER_TIMEOUT);
        BACKOFF_STEP.saturating_mul(self.rounds).min(longest)
    }

    /// Records that this server accepted the session. If the server fails later, the names are
    /// resolved again, and this server is tried last.
    pub(super) fn found(&mut self, address: SocketAddr) {
        self.left.clear();
        (self.rounds, self.last) = (0, Some(address));
    }
}

/// Returns the maximum time without a message from a server. It equals the timeout of ZooKeeper's
/// Java client, because a server with a slow disk responds to nothing while a write is pending.
pub(super) fn read_timeout(session_timeout: Duration) -> Duration {
    session_timeout * 2 / 3
}

/// Returns the time after which another server is worth a try. It leaves more than half of the
/// session timeout for that.
pub(super) fn short_timeout(session_timeout: Duration) -> Duration {
    session_timeout * 2 / 5
}

#[cfg(test)]
mod tests {
    use tokio::net::TcpListener;

    use super::*;

    const SESSION: Duration = Duration::from_secs(20);

    fn parsed(quorum: &str) -> (Vec<String>, String) {
        let (servers, root) = Servers::parse(quorum).unwrap();
        (servers.configured.iter().map(ToString::to_string).collect(), root)
    }

    #[test]
    fn fc_003_path_after_the_servers_is_the_chroot() {
        let servers = ["a:2181", "b:2182"].map(str::to_owned).to_vec();
        assert_eq!(parsed("a,b:2182"), (servers.clone(), String::new()));
        assert_eq!(parsed("a,b:2182/"), (servers.clone(), String::new()));
        assert_eq!(parsed("a,b:2182/kafka/x"), (servers, "/kafka/x".to_owned()));
        assert_eq!(parsed("[::1]:2183").0, ["[::1]:2183"]);
    }

    #[test]
    fn an_invalid_list_of_servers_is_refused() {
        for bad in ["", "a,,b", "a:0", ":2181", "a:port", "a/x/", "a//x", "[::1"] {
            assert!(Servers::parse(bad).is_err(), "{bad}");
        }
    }

    #[test]
    fn backoff_grows_with_each_round() {
        let mut servers = Servers::parse("a,b,c").unwrap().0;
        let pauses = (0..3).map(|rounds| {
            servers.rounds = rounds;
            servers.pause(SESSION).as_millis()
        });
        assert_eq!(pauses.collect::<Vec<_>>(), [0, 100, 200]);
        servers.rounds = 3000;
        assert_eq!(servers.pause(SESSION), MAX_BACKOFF);
        assert_eq!(servers.pause(Duration::from_secs(2)), Duration::from_millis(200));
        servers.found(([10, 0, 0, 1], 1).into());
        assert_eq!(servers.pause(SESSION), Duration::ZERO);
    }

    #[test]
    fn each_resolved_address_is_a_server_and_the_last_used_is_tried_last() {
        let (mut servers, _) = Servers::parse("zk:2181").unwrap();
        let name = servers.configured[0].clone();
        let address = |last| SocketAddr::from(([10, 0, 0, last], 2181));
        servers.found(address(2));
        for _ in 0..20 {
            let found = [1, 2, 3, 3].map(|last| (name.clone(), address(last)));
            servers.begin_round(found.to_vec());
            assert_eq!((servers.count(), servers.left.len()), (3, 3));
            assert_eq!(servers.left[2].address, address(2));
        }
        assert_eq!(servers.left[2].to_string(), "zk:2181 at 10.0.0.2");
    }

    /// The name resolves to two addresses, and 127.0.0.2 refuses the connection.
    #[tokio::test]
    async fn dead_address_of_a_dns_name_does_not_hide_the_others() {
        let live = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let live = live.local_addr().unwrap();
        let dead = SocketAddr::from(([127, 0, 0, 2], live.port()));
        let (mut servers, _) = Servers::parse("zk:2181").unwrap();
        let name = servers.configured[0].clone();
        for _ in 0..4 {
            servers.begin_round(vec![(name.clone(), dead), (name.clone(), live)]);
            let (reached, _) = servers.reach(SESSION).await;
            assert_eq!(reached.unwrap().0.address, live);
        }
    }
}
