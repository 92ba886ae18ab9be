//! The ZooKeeper ensemble.

use super::text::Text;

/// The servers of ZooKeeper. The list is empty if the poller does not contact ZooKeeper.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct EnsembleInfo {
    /// The number of voting servers.
    pub voters: Option<u64>,
    /// The number of servers that report a voting role.
    pub voters_up: Option<u64>,
    /// The number of voters in a majority.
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
    /// The reason why the server has no working role.
    pub error: Option<Text>,
    /// The average latency of requests.
    pub latency_avg_ms: Option<f64>,
    /// The highest latency of a request.
    pub latency_max_ms: Option<u64>,
}

/// The role of a ZooKeeper server, as the overview shows it.
#[derive(Clone, Debug, PartialEq, Eq, derive_more::Display)]
pub enum ZooKeeperRole {
    /// The server serves clients, in the mode that it names, such as `leader`.
    #[display("{_0}")]
    Serving(Text),
    /// The server does not respond.
    #[display("unreachable")]
    Unreachable,
    /// The server runs, but is not part of a quorum.
    #[display("not serving")]
    NotServing,
    /// This user cannot query the role.
    #[display("unknown")]
    Restricted,
    /// The response was not understood.
    #[display("unknown")]
    Unknown,
}
