//! What a NameNode's web server reports about its transactions and its settings.

use std::collections::BTreeMap;

use hadoop_peers::state::{PollError, Text};

/// The values from a NameNode's web server.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct NameNodeProgress {
    /// The time of the last HA transition.
    pub since_ms: Option<u64>,
    /// The last transaction that the NameNode has written or applied.
    pub last_txid: Option<u64>,
    /// The number of transactions by which the NameNode lags the active NameNode.
    pub lag_txns: Option<u64>,
    /// The time of the last checkpoint, for the active NameNode only.
    pub checkpoint_ms: Option<u64>,
    /// The number of transactions since the last checkpoint.
    pub txns_since_checkpoint: Option<u64>,
    /// The ID of the cluster that the NameNode belongs to.
    pub cluster_id: Option<Text>,
    /// The ID of the block pool, which is unique to a namespace.
    pub block_pool_id: Option<Text>,
    /// The major version of Hadoop.
    pub major_version: Option<u32>,
    /// The time since a standby or an observer last loaded an edit.
    pub idle_ms: Option<u64>,
    /// The last transaction and the time of the NameNode's own newest fsimage.
    pub own_checkpoint: Option<(u64, u64)>,
    /// The time since the process started.
    pub uptime_ms: Option<u64>,
    /// Whether a rolling upgrade may wait for its fsimage. It is read only from an idle standby.
    pub may_be_upgrading: bool,
    /// The values that are compared with the other NameNodes. Only the tools read them.
    pub facts: NameNodeFacts,
}

/// What the NameNodes of a nameservice must agree on.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct NameNodeFacts {
    /// The values of the running process, whose site files may have changed since its start.
    pub values: BTreeMap<Fact, Text>,
    /// The DataNodes that are in service, each with the age of its last heartbeat in seconds.
    pub datanodes: Option<BTreeMap<Text, u64>>,
    /// Whether the NameNode has no live DataNode, but knows dead DataNodes.
    pub are_all_datanodes_dead: bool,
    /// The reason why the values or the DataNodes are missing.
    pub error: Option<PollError>,
}

/// The subject of a value in [`NameNodeFacts`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, derive_more::Display)]
pub enum Fact {
    /// The kind of address to which the polling host resolves the NameNode's name.
    #[display("the RPC address, as this host resolves it,")]
    Listener,
    /// A configuration key.
    Setting(&'static str),
}
