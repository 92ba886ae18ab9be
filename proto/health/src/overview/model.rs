//! The format of `/overview.json`. Scripts read it, so keys are only added. A new field needs a
//! default, because a JournalNode discards a controller's overview that it cannot parse.

use std::collections::BTreeMap;

use hadoop_peers::ha_service::NameNodeState;
use hadoop_peers::state::{Archive, Hours, JournalNode, SilentSource, Text};
use serde::{Deserialize, Serialize};

use crate::model::{Election, Failover, FencingTest, OngoingFailover, Pause, Verdict};

/// The state of one or more nameservices at one point in time. A `…_ms` field that is a point in
/// time, such as `at_ms` or `since_ms`, is in milliseconds since 1970, by the clock of the
/// responding host. The other `…_ms` fields are durations. `None` means that a value is unknown.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Overview {
    /// The time of the poll. The page marks the data as stale if this timestamp stops advancing.
    pub at_ms: u64,
    /// The host that produced the overview.
    pub by: Text,
    /// The servers that were polled and did not respond.
    pub silent: Vec<SilentSource>,
    /// The ensemble that all nameservices share.
    pub zookeeper: ZooKeeper,
    /// The nameservices, in configuration order.
    pub nameservices: Vec<Nameservice>,
    /// How far each server's clock is ahead of the local clock, in milliseconds, for the servers
    /// that reported their time.
    #[serde(default)]
    pub clocks_ahead_ms: BTreeMap<Text, i64>,
    /// A description of each configured nameservice that does not belong to this cluster.
    #[serde(default)]
    pub notes: Vec<String>,
}

impl Overview {
    /// The method of `ZKFCProtocol` that returns the overview collected by a controller.
    pub const METHOD: &'static str = "getOverview";
}

/// The ZooKeeper ensemble.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct ZooKeeper {
    /// The number of voting servers.
    pub voters: Option<u64>,
    /// The number of servers that report a voting role.
    pub voters_up: Option<u64>,
    /// The number of voters required for a majority.
    pub majority: Option<u64>,
    /// The servers, in the order of `ha.zookeeper.quorum`.
    pub servers: Vec<ZooKeeperServer>,
}

/// One ZooKeeper server.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct ZooKeeperServer {
    /// `host:port`.
    pub address: Text,
    /// `leader`, `follower`, `observer`, `standalone`, `unreachable`, `not serving` or `unknown`.
    pub role: Option<Text>,
    /// Why `role` is not `leader`, `follower`, `observer` or `standalone`.
    pub error: Option<Text>,
    /// The average latency of requests.
    pub latency_avg_ms: Option<f64>,
    /// The maximum request latency.
    pub latency_max_ms: Option<u64>,
}

/// One nameservice.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Nameservice {
    /// The nameservice's name.
    pub nameservice: Text,
    /// The health assessment.
    #[serde(default)]
    pub verdict: Option<Verdict>,
    /// An old active NameNode that must be fenced before a takeover, as `nameservice/namenode`.
    pub to_be_fenced: Option<Text>,
    /// The election in ZooKeeper; `None` if it could not be read.
    pub election: Option<Election>,
    /// The pause of automatic failover. If `election` is `None`, a controller has remembered it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub paused: Option<Pause>,
    /// The NameNodes, in configuration order.
    pub namenodes: Vec<NameNode>,
    /// How long the active NameNode may be unresponsive before its controller lets another NameNode
    /// take over.
    pub silence_limit_ms: Option<u64>,
    /// The failover that is under way.
    pub failover: Option<OngoingFailover>,
    /// The JournalNodes.
    pub journal: Journal,
    /// Past failovers, most recent first.
    pub failovers: Vec<Failover>,
    /// The samples from the last few hours.
    pub hours: Option<Hours>,
    /// The skipped checks, with the users who can run them.
    #[serde(default)]
    pub unchecked: Vec<Text>,
}

/// One NameNode and its controller.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct NameNode {
    /// The NameNode's ID within its nameservice.
    pub id: Text,
    /// `host:port` of the NameNode's RPC server.
    pub address: Text,
    /// The HA state; `None` if the NameNode does not respond or was not polled.
    pub state: Option<NameNodeState>,
    /// The reason why `state` is missing. If both fields are `None`, the NameNode was not polled.
    pub state_error: Option<Text>,
    /// Whether the host refuses connections to the NameNode, because no process listens on its
    /// port.
    pub is_stopped: Option<bool>,
    /// The time of the last HA transition.
    pub since_ms: Option<u64>,
    /// Whether the NameNode reports that it is healthy.
    pub healthy: Option<bool>,
    /// The reason why the NameNode is not healthy.
    pub health_error: Option<Text>,
    /// Whether a standby could become active; `None` if that is unknown.
    pub ready: Option<bool>,
    /// The reason why a standby could not become active, or why that is in doubt.
    pub not_ready_reason: Option<Text>,
    /// The last transaction that the NameNode has written or applied.
    pub last_txid: Option<u64>,
    /// The number of transactions by which this NameNode lags the active NameNode.
    pub lag_txns: Option<u64>,
    /// The time of the last checkpoint. Only the value of the active NameNode is used.
    pub checkpoint_ms: Option<u64>,
    /// The number of transactions since the last checkpoint.
    pub txns_since_checkpoint: Option<u64>,
    /// Whether the NameNode's controller accepts connections.
    pub controller_listens: Option<bool>,
    /// The error from connecting to the controller.
    pub controller_error: Option<Text>,
    /// Whether the controller is Hadoop's ZKFC.
    pub controller_java: Option<bool>,
    /// The release of the controller, if it is `zkfc-rs`.
    #[serde(default)]
    pub controller_version: Option<Text>,
    /// The latest result of each other controller's fencing test against this NameNode. A test does
    /// not kill the NameNode.
    pub fencing: Vec<FencingTest>,
    /// Whether the controller suspends this NameNode in a network partition, which makes other
    /// fencing unnecessary.
    #[serde(default)]
    pub self_fencing: Option<bool>,
    /// The reason why self-fencing is off.
    #[serde(default)]
    pub self_fencing_error: Option<Text>,
    /// Whether the NameNode is in safe mode.
    pub safe_mode: Option<bool>,
    /// How long the active NameNode has not served any client.
    pub stalled_ms: Option<u64>,
    /// Whether the NameNode's state is unknown because the polling user may not read it.
    #[serde(default)]
    pub access_denied: bool,
    /// The phase and the progress of a NameNode that is starting.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub startup: Option<Text>,
    /// The number of consecutive starts that have ended while the NameNode was loading.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub failed_starts: Option<u32>,
    /// The number of missing blocks, for the active NameNode.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub missing_blocks: Option<u64>,
    /// The kinds of lasting pressure: `heap`, `gc` and `rpc-queue`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub pressure: Vec<Text>,
    /// Set if an observer has stopped following the edit log.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_stopped_following: bool,
}

/// The JournalNodes of a nameservice.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Journal {
    /// The number of nodes required for a write quorum.
    pub needed: Option<u64>,
    /// The highest transaction that is known to be committed.
    pub committed_txid: Option<u64>,
    /// The nodes, in configuration order.
    pub nodes: Vec<JournalNode>,
    /// The backup of the namespace, if an archiver has reported to a `journalnode`.
    #[serde(default)]
    pub archive: Option<Archive>,
}
