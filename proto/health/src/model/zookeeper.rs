//! The ZooKeeper ensemble.

use hadoop_peers::state::{PollErrorKind, Text};

/// The ZooKeeper ensemble. The list of servers is empty if the poller does not contact ZooKeeper.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct EnsembleInfo {
    /// The number of voting servers.
    pub voters: Option<u64>,
    /// The number of voting servers that are serving.
    pub voters_up: Option<u64>,
    /// The number of voters required for a majority.
    pub majority: Option<u64>,
    /// The servers, in the order of `ha.zookeeper.quorum`.
    pub servers: Vec<ZooKeeperServerInfo>,
}

/// One ZooKeeper server.
#[derive(Clone, Debug, PartialEq)]
pub struct ZooKeeperServerInfo {
    /// `host:port`.
    pub address: Text,
    /// The server's role.
    pub role: ZooKeeperRole,
    /// Whether the server is serving, and counts towards the quorum.
    pub has_vote: bool,
    /// Why the server is not known to be serving clients.
    pub error: Option<Text>,
    /// The average latency of requests.
    pub latency_avg_ms: Option<f64>,
    /// The maximum request latency.
    pub latency_max_ms: Option<u64>,
}

/// The role of a ZooKeeper server, as the overview shows it.
#[derive(Clone, Debug, PartialEq, Eq, derive_more::Display)]
pub enum ZooKeeperRole {
    /// The server is serving clients. Contains the mode that it reports, such as `leader`.
    #[display("{_0}")]
    Serving(Text),
    /// The server does not respond, for this kind of reason.
    #[display("unreachable")]
    Unreachable(PollErrorKind),
    /// The server is running, but is not part of a quorum.
    #[display("not serving")]
    NotServing,
    /// This user cannot query the role.
    #[display("unknown")]
    Restricted,
    /// The response was not understood.
    #[display("unknown")]
    Unknown,
}
