//! Finds out which ZooKeeper servers have a vote.
//!
//! A server that `reconfig` has removed still calls itself a follower, so only the voters in
//! `/zookeeper/config` count. That znode lists the addresses between the servers, which may belong to
//! another network than those in `ha.zookeeper.quorum`. A server is therefore identified by a
//! session, whose ID begins with the ID of the server that created it.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use hadoop_conf::HostPort;
use itertools::Itertools;
use parking_lot::Mutex;
use tokio::sync::OnceCell;
use tokio::time::{Instant, timeout};

use crate::settings::ZooKeeperSettings;
use crate::zookeeper::ZooKeeperLock;

/// How long a server keeps its membership while the voters stay the same. An address can be given
/// to another server without a change of the voters.
const MEMBERSHIP_TTL: Duration = Duration::from_secs(600);

/// The time after which a query is repeated if it has failed, or has returned outdated voters.
const RETRY_INTERVAL: Duration = Duration::from_secs(60);

/// The voters in `/zookeeper/config`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Voters {
    /// The lowest byte of each voter's ID.
    ids: Vec<u8>,
    /// Whether the configuration has groups, weights or a key that this release does not know.
    has_other_rule: bool,
}

impl Voters {
    /// Parses the contents of `/zookeeper/config`. Returns `None` if they list no valid voters.
    pub(crate) fn parse(config: &str) -> Option<Self> {
        let mut voters = Self { ids: Vec::new(), has_other_rule: false };
        for line in config.lines().map(str::trim).filter(|line| !line.is_empty()) {
            let (key, value) = line.split_once('=')?;
            let Some(id) = key.strip_prefix("server.") else {
                voters.has_other_rule |= key != "version";
                continue;
            };
            let [.., id] = id.parse::<i64>().ok()?.to_be_bytes();
            let is_observer = value.split(';').next().is_some_and(|it| it.ends_with(":observer"));
            voters.ids.extend((!is_observer).then_some(id));
        }
        (!voters.ids.is_empty()).then_some(voters)
    }

    pub(crate) fn count(&self) -> usize {
        self.ids.len()
    }

    /// Whether the server with this membership has a vote.
    pub(crate) fn include(&self, server: &Membership) -> bool {
        self.ids.contains(&server.id)
    }

    /// Fails unless counting the identified voters shows whether they form a quorum.
    pub(crate) fn check_countable(&self) -> Result<(), &'static str> {
        if self.has_other_rule {
            Err("/zookeeper/config has groups, weights or another rule than a simple majority; \
                 check the quorum yourself")
        } else if !self.ids.iter().all_unique() {
            Err("two voters cannot be told apart, because their IDs are equal modulo 256")
        } else {
            Ok(())
        }
    }
}

/// What a session with one server has shown.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Membership {
    /// The lowest byte of the server's ID.
    pub id: u8,
    /// The voters that the server publishes, if they are valid.
    pub voters: Option<Voters>,
}

/// The result of a query, and the time at which that result arrived.
type Query = OnceCell<(Result<Membership, String>, Instant)>;

/// The recent queries. Opening a session is a write to the ensemble, and a server accepts only 60
/// connections from a host by default. All nameservices of a command's poll therefore share the
/// results, and a daemon keeps them between its polls.
#[derive(Default)]
pub(crate) struct MembershipQueries {
    by_server: Mutex<BTreeMap<String, Arc<Query>>>,
    /// The last voters that were passed to [`Self::discard_outdated`].
    voters: Mutex<Option<Voters>>,
}

impl MembershipQueries {
    /// Opens a session with one server, unless a recent query has done so.
    pub(crate) async fn query(
        &self,
        settings: &ZooKeeperSettings,
        server: &HostPort,
        request_timeout: Duration,
    ) -> Result<Membership, String> {
        let only_server = ZooKeeperSettings { quorum: server.to_string(), ..settings.clone() };
        let read = async {
            let read = timeout(request_timeout, read_membership(&only_server)).await;
            read.unwrap_or_else(|_| Err(format!("no response within {request_timeout:?}")))
        };
        self.recent_or(server, read).await
    }

    /// Discards the results that have other voters than the ensemble has now, and returns whether
    /// there were any. A server that keeps publishing other voters is queried only rarely.
    pub(crate) fn discard_outdated(&self, voters: &Voters) -> bool {
        let are_new = self.voters.lock().replace(voters.clone()).as_ref() != Some(voters);
        let is_outdated = |query: &Query| {
            let Some((Ok(Membership { voters: Some(published), .. }), at)) = query.get() else {
                return false;
            };
            published != voters && (are_new || at.elapsed() >= RETRY_INTERVAL)
        };
        let mut queries = self.by_server.lock();
        let count = queries.len();
        queries.retain(|_, query| !is_outdated(query));
        queries.len() < count
    }

    async fn recent_or(
        &self,
        server: &HostPort,
        read: impl Future<Output = Result<Membership, String>>,
    ) -> Result<Membership, String> {
        let is_recent = |(result, at): &(Result<_, _>, Instant)| {
            at.elapsed() < if result.is_ok() { MEMBERSHIP_TTL } else { RETRY_INTERVAL }
        };
        let query = {
            let mut queries = self.by_server.lock();
            queries.retain(|_, query| query.get().is_none_or(is_recent));
            Arc::clone(queries.entry(server.to_string()).or_default())
        };
        query.get_or_init(|| async { (read.await, Instant::now()) }).await.0.clone()
    }
}

async fn read_membership(settings: &ZooKeeperSettings) -> Result<Membership, String> {
    let lock = ZooKeeperLock::new(settings).map_err(|error| error.to_string())?;
    let session = lock.session().await.map_err(|error| error.to_string())?;
    let config = session.znodes().members().await;
    session.close().await;
    let [id, ..] = session.id().0.to_be_bytes();
    let config = config.map_err(|error| error.to_string())?;
    Ok(Membership { id, voters: config.as_deref().and_then(Voters::parse) })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_server_is_queried_again_only_after_a_change_of_the_voters_or_an_expiry() {
        let queries = MembershipQueries::default();
        let server = HostPort { host: "zk".to_owned(), port: 2181 };
        let [old, new] = ["server.1=a", "server.2=b"].map(|it| Voters::parse(it).unwrap());
        let query = async |id: Result<u8, String>, voters: &Voters| {
            let read = async { id.map(|id| Membership { id, voters: Some(voters.clone()) }) };
            queries.recent_or(&server, read).await.ok().map(|membership| membership.id)
        };
        // The voters change before they have been read for the first time.
        assert_eq!(query(Ok(1), &old).await, Some(1));
        assert!(queries.discard_outdated(&new));
        // The server lags.
        assert_eq!(query(Ok(2), &old).await, Some(2));
        assert!(!queries.discard_outdated(&new));
        tokio::time::advance(RETRY_INTERVAL).await;
        assert!(queries.discard_outdated(&new));

        assert_eq!(query(Err("why".to_owned()), &new).await, None);
        assert_eq!(query(Ok(3), &new).await, None);
        for (time, id) in [(RETRY_INTERVAL, 4), (MEMBERSHIP_TTL, 5)] {
            tokio::time::advance(time).await;
            assert!(!queries.discard_outdated(&new));
            assert_eq!(query(Ok(id), &new).await, Some(id));
            assert_eq!(query(Ok(0), &new).await, Some(id));
        }
        assert!(queries.discard_outdated(&old));
    }

    #[test]
    fn only_participants_are_voters() {
        let config = "server.1=node1:2888:3888:participant\nserver.2=observer:2888:3888\n\
                      server.3=nn01:2888:3888:observer\nversion=0\n";
        assert_eq!(Voters::parse(config).unwrap().ids, [1, 2]);
        assert_eq!(Voters::parse("version=0"), None);
    }
}
