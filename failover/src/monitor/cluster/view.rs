use std::time::Duration;

use hadoop_conf::{HostPort, majority};
use hadoop_health::model::NameserviceInfo;
use hadoop_peers::state::{PollError, PollErrorKind};
use itertools::Itertools;

use super::voters::{Membership, Voters};
use crate::settings::{ZOOKEEPER_PORT, parse_server};
use crate::types::ActiveNode;
use crate::zookeeper::ledger::{Confirmation, FailoverRecord, Pause};
use crate::zookeeper::{AclEntry, ElectionPaths, SessionId, Znode};

/// One nameservice, with the ZooKeeper details that only the `zkfc-rs` tools show.
#[derive(Clone, Debug)]
pub(crate) struct NameserviceSnapshot {
    pub(crate) info: NameserviceInfo,
    /// The znodes of the election, or the reason why they are unknown.
    pub(crate) election: Result<ElectionView, String>,
    pub(crate) members: Members,
}

/// The state of an election in ZooKeeper.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ElectionView {
    /// The paths of the election's znodes.
    pub paths: ElectionPaths,
    /// The session timeout that the ensemble grants when the configured timeout is requested.
    pub negotiated_timeout: Duration,
    /// Whether the znode of the nameservice exists.
    pub is_formatted: bool,
    /// The lock, if it is held.
    pub lock: Option<NodeRecord>,
    /// The breadcrumb, if there is one.
    pub breadcrumb: Option<NodeRecord>,
    /// Set while an operator has paused automatic failover.
    pub paused: Option<Pause>,
    /// An operator's confirmation that has not been used yet.
    pub confirmation: Option<Confirmation>,
    /// The most recent known failover.
    pub last_failover: Option<FailoverRecord>,
    /// The ACL of each existing znode.
    pub acls: Vec<(String, Vec<AclEntry>)>,
}

impl ElectionView {
    /// Returns the NameNode that the lock names.
    pub(crate) fn holder(&self) -> Option<&ActiveNode> {
        self.lock.as_ref()?.node.as_ref().ok()
    }

    /// Returns the old active NameNode that must be fenced before another takes over. `are_active`
    /// has an entry for each NameNode that reports its role. If that list is empty, this returns
    /// `None`, because a NameNode may still be active.
    pub(crate) fn to_be_fenced(&self, are_active: &[bool]) -> Option<String> {
        let breadcrumb = self.breadcrumb.as_ref()?;
        let is_own =
            matches!((&breadcrumb.node, self.holder()), (Ok(old), Some(new)) if old.id == new.id);
        let is_none_active = !are_active.is_empty() && !are_active.contains(&true);
        (is_none_active && !is_own).then(|| breadcrumb.text())
    }
}

/// A znode that names a NameNode.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeRecord {
    /// The NameNode that the znode names, or the reason why the znode's data is invalid.
    pub node: Result<ActiveNode, String>,
    /// The number of writes since the znode was created.
    pub version: i32,
    /// The transaction that last wrote the znode.
    pub mzxid: i64,
    /// The time of the last write to the znode, in milliseconds since 1970.
    pub written_ms: u64,
    /// The session that owns the znode, if it is ephemeral like the lock.
    pub session: Option<SessionId>,
}

impl NodeRecord {
    pub(super) fn from_znode(znode: &Znode) -> Self {
        Self {
            node: ActiveNode::decode(&znode.data).map_err(|error| error.to_string()),
            version: znode.version,
            mzxid: znode.mzxid,
            written_ms: znode.mtime_ms,
            session: znode.owner,
        }
    }

    /// Returns the znode's NameNode as text, or an explanation if the znode's data is invalid.
    pub fn text(&self) -> String {
        self.node.as_ref().map_or_else(Clone::clone, ToString::to_string)
    }
}

/// The configured servers of an ensemble, and its voters.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Members {
    /// The servers, in the order of `ha.zookeeper.quorum`.
    pub seen: Vec<Member>,
    /// The number of voters, if the session that has read the election reports it.
    pub reported_voters: Option<usize>,
}

impl Members {
    /// Returns the number of voting servers that respond.
    pub fn voters_up(&self) -> usize {
        let voting = self.seen.iter().filter(|member| self.has_vote(member));
        // Two addresses may lead to one server.
        let are_ids_distinct = self.published_voters().all(|it| it.check_countable().is_ok());
        let id = |member: &Member| Some(member.identity().filter(|_| are_ids_distinct)?.id);
        voting.unique_by(|member| id(member).ok_or(&member.address)).count()
    }

    /// Returns the number of voting servers, which excludes observers. A server that does not
    /// respond counts as a voter unless the ensemble reports otherwise.
    pub fn voters(&self) -> usize {
        let has_no_vote = |member: &&Member| member.role.is_ok() && !self.has_vote(member);
        let assumed = self.seen.len() - self.seen.iter().filter(has_no_vote).count();
        let published = self.published_voters().map(Voters::count).max();
        self.reported_voters.or(published).unwrap_or(assumed)
    }

    /// Returns the number of servers needed for a majority.
    pub fn majority(&self) -> usize {
        majority(self.voters())
    }

    /// Whether a server is serving, and counts towards the quorum.
    pub(crate) fn has_vote(&self, member: &Member) -> bool {
        member.claims_vote() && !self.is_removed(member)
    }

    /// Whether a server claims a vote, although no published configuration gives it one.
    pub(crate) fn is_removed(&self, member: &Member) -> bool {
        let is_left_out = |server: &Membership| {
            server.voters.is_some() && !self.published_voters().any(|it| it.include(server))
        };
        member.claims_vote() && !self.has_old_voter() && member.identity().is_some_and(is_left_out)
    }

    /// Whether a leader or a follower was not queried for its membership, as with ZooKeeper 3.4.
    /// `reconfig` needs a newer release on all voters, so none was removed while 3.4 still serves.
    pub(crate) fn has_old_voter(&self) -> bool {
        self.seen.iter().any(|member| member.is_in_ensemble() && member.membership.is_none())
    }

    fn published_voters(&self) -> impl Iterator<Item = &Voters> {
        self.seen.iter().filter_map(|member| member.identity()?.voters.as_ref())
    }
}

/// Returns the servers in `ha.zookeeper.quorum`, without the chroot path.
pub fn servers_of(quorum: &str) -> Vec<HostPort> {
    let servers = quorum.split('/').next().unwrap_or_default().split(',');
    let read = |server: &str| match parse_server(server.trim()) {
        Some(address) => address,
        None => HostPort { host: server.trim().to_owned(), port: ZOOKEEPER_PORT },
    };
    servers.filter(|server| !server.trim().is_empty()).map(read).collect()
}

/// The state of one server of `ha.zookeeper.quorum`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Member {
    /// The address in the configuration.
    pub address: HostPort,
    /// The server's role, or the reason why the role is unknown.
    pub role: Result<Role, MemberFault>,
    /// The server's version, if reported.
    pub version: Option<Version>,
    /// The server's membership, or the reason why that is unknown. It is queried only from a server
    /// that publishes a configuration.
    pub membership: Option<Result<Membership, String>>,
}

/// A release of ZooKeeper, such as 3.8.4.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Version(pub String);

/// The oldest release that supports transactions and SASL authentication, which the controller
/// needs.
const OLDEST: [u32; 2] = [3, 4];

/// The first release that publishes its configuration.
const FIRST_WITH_CONFIG: [u32; 2] = [3, 5];

/// The role of a ZooKeeper server.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Role {
    /// The server that orders all changes.
    Leader,
    /// A voting server that follows the leader.
    Follower,
    /// A server that serves clients and has no vote.
    Observer,
    /// The only server of its ensemble.
    Standalone,
    /// An unrecognized role.
    Other(String),
}

/// The reason why a server's role is unknown.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum MemberFault {
    /// The server is unreachable or does not respond. A script that reads `Mode:` shows this as
    /// NULL.
    #[error("unreachable: {0}")]
    Unreachable(PollError),
    /// The server is running, but is not part of a quorum.
    #[error("not serving requests: the server has lost quorum or is still starting")]
    NotServing,
    /// The server serves clients, but the four-letter commands `srvr` and `stat` are disabled.
    #[error(
        "the server is up but does not report its role, because 4lw.commands.whitelist in zoo.cfg \
         includes neither srvr nor stat"
    )]
    Disabled,
    /// The server was not queried, because the client's credentials cannot be used.
    #[error("not queried: {0}")]
    NotAsked(String),
    /// The server has data of its own, and does not vote with the other servers.
    #[error("the server runs standalone, although several servers are configured")]
    Standalone,
    /// The server sent an unexpected response.
    #[error("unexpected response {0:?}")]
    Odd(String),
}

impl Role {
    /// Returns ZooKeeper's name for the role.
    pub fn word(&self) -> &str {
        match self {
            Self::Leader => "leader",
            Self::Follower => "follower",
            Self::Observer => "observer",
            Self::Standalone => "standalone",
            Self::Other(word) => word,
        }
    }
}

impl Version {
    /// Parses the response to `srvr` or `stat`.
    pub(super) fn from_answer(answer: &str) -> Option<Self> {
        let line = answer.lines().find_map(|line| line.strip_prefix("Zookeeper version:"))?;
        let release = line.trim().split(['-', ',']).next()?;
        (!release.is_empty()).then(|| Self(release.to_owned()))
    }

    /// Whether the controller supports this release.
    pub fn is_known(&self) -> bool {
        self.is_at_least(OLDEST)
    }

    fn is_at_least(&self, release: [u32; 2]) -> bool {
        let numbers = self.0.split('.').map_while(|number| number.parse().ok());
        numbers.take(2).collect::<Vec<u32>>() >= release.to_vec()
    }
}

impl Member {
    /// Creates the state of a server whose membership has not been queried.
    pub(crate) fn new(address: HostPort, role: Result<Role, MemberFault>) -> Self {
        Self { address, role, version: None, membership: None }
    }

    /// Returns the server's membership, if it is known.
    pub(crate) fn identity(&self) -> Option<&Membership> {
        self.membership.as_ref()?.as_ref().ok()
    }

    /// Whether the server reports a role that counts towards the quorum.
    pub(crate) fn claims_vote(&self) -> bool {
        self.is_in_ensemble() || self.role == Ok(Role::Standalone)
    }

    /// Whether the server reports that it is a leader or a follower.
    pub(crate) fn is_in_ensemble(&self) -> bool {
        matches!(self.role, Ok(Role::Leader | Role::Follower))
    }

    /// Whether the server can be queried for `/zookeeper/config`.
    pub(crate) fn publishes_config(&self) -> bool {
        self.role.as_ref().is_ok_and(|role| *role != Role::Standalone)
            && self.version.as_ref().is_none_or(|version| version.is_at_least(FIRST_WITH_CONFIG))
    }

    /// Returns the role or the fault in one word.
    pub fn word(&self) -> &str {
        match &self.role {
            Ok(role) => role.word(),
            Err(MemberFault::Unreachable(_)) => "unreachable",
            Err(MemberFault::NotServing) => "not serving",
            Err(_) => "unknown",
        }
    }
}

/// Parses the response to `srvr` or `stat`.
pub(super) fn role_of(answer: &str) -> Result<Role, MemberFault> {
    if let Some(mode) = answer.lines().find_map(|line| line.strip_prefix("Mode:")) {
        return Ok(match mode.trim() {
            "leader" => Role::Leader,
            "follower" => Role::Follower,
            "observer" => Role::Observer,
            "standalone" => Role::Standalone,
            other => Role::Other(other.to_owned()),
        });
    }
    match answer.trim() {
        "" => Err(MemberFault::Unreachable(PollError::new(
            PollErrorKind::Disconnected,
            "the server accepted the connection and closed it without a response, for example \
             because this host has reached maxClientCnxns",
        ))),
        text if text.contains("not currently serving requests") => Err(MemberFault::NotServing),
        text if text.contains("not in the whitelist") => Err(MemberFault::Disabled),
        text => Err(MemberFault::Odd(text.lines().next().unwrap_or_default().to_owned())),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn member(port: u16, role: Result<Role, MemberFault>) -> Member {
        Member::new(HostPort { host: "n".to_owned(), port }, role)
    }

    #[test]
    fn observers_have_no_vote() {
        let gone =
            || Err(MemberFault::Unreachable(PollError::new(PollErrorKind::Refused, "refused")));
        let seen = vec![
            member(1, Ok(Role::Leader)),
            member(2, gone()),
            member(3, gone()),
            member(4, Ok(Role::Observer)),
        ];
        let members = Members { seen, reported_voters: None };
        assert_eq!((members.voters(), members.majority(), members.voters_up()), (3, 2, 1));
        let reported = Members { reported_voters: Some(5), ..members };
        assert_eq!((reported.voters(), reported.majority()), (5, 3));
    }

    #[test]
    fn a_server_that_reconfig_has_removed_has_no_vote() {
        let voters = Voters::parse("server.1=a:1:2:participant\nserver.2=b:1:2:participant");
        let follower = |(port, id)| Member {
            membership: Some(Ok(Membership { id, voters: voters.clone() })),
            ..member(port, Ok(Role::Follower))
        };
        // The last address leads to the second server too.
        let seen = [(1, 1), (2, 2), (3, 3), (4, 2)].map(follower).into();
        let mut members = Members { seen, reported_voters: None };
        assert_eq!((members.voters(), members.voters_up()), (2, 2));
        members.seen[0] = member(1, Err(MemberFault::NotServing));
        assert_eq!((members.voters(), members.voters_up()), (2, 1));
    }

    #[test]
    fn connect_string_may_have_a_chroot_and_omit_ports() {
        let servers = servers_of("node1,node2:2182 , [::1]:2183/kafka/x");
        let shown: Vec<_> = servers.iter().map(ToString::to_string).collect();
        assert_eq!(shown[..2], ["node1:2181", "node2:2182"]);
        assert_eq!(servers[2].port, 2183);
    }

    #[test]
    fn the_mode_is_read_from_srvr_and_from_stat() {
        let srvr = "Zookeeper version: 3.8.4\nLatency min/avg/max: 0/0.0/0\nMode: follower\n";
        assert_eq!(role_of(srvr), Ok(Role::Follower));
        let stat = "Clients:\n /127.0.0.1:1[1](queued=0)\n\nZxid: 0x1\nMode: leader\nNode count: 5";
        assert_eq!(role_of(stat), Ok(Role::Leader));
        assert_eq!(role_of("Mode: observer"), Ok(Role::Observer));
        assert_eq!(role_of("Mode: read-only"), Ok(Role::Other("read-only".to_owned())));
    }

    #[test]
    fn the_release_is_read_without_the_build() {
        let version =
            |text: &str| Version::from_answer(&format!("Zookeeper version: {text}\nMode: x"));
        let release = version("3.4.13-2d71af4dbe22, built on 06/29/2018 04:05 GMT").unwrap();
        assert_eq!((release.0.as_str(), release.is_known()), ("3.4.13", true));
        assert!(
            version("3.10.0-SNAPSHOT").unwrap().is_known() && version("4.0").unwrap().is_known()
        );
        assert!(!version("3.3.6-1366786, built on").unwrap().is_known());
        assert_eq!((version(""), Version::from_answer("Mode: leader")), (None, None));
    }

    #[test]
    fn an_invalid_mode_is_explained() {
        assert!(matches!(role_of(""), Err(MemberFault::Unreachable(_))));
        let lost = "This ZooKeeper instance is not currently serving requests\n";
        assert_eq!(role_of(lost), Err(MemberFault::NotServing));
        let off = "srvr is not executed because it is not in the whitelist.\n";
        assert_eq!(role_of(off), Err(MemberFault::Disabled));
        assert_eq!(role_of("HTTP/1.1 400\n"), Err(MemberFault::Odd("HTTP/1.1 400".to_owned())));
    }
}
