//! The report that a JournalNode sends over Hadoop RPC, as JSON. [`JournalNode`] is also a part of
//! `/overview.json`, so keys are only added.

use serde::de::DeserializeOwned;
use serde::{Deserialize, Deserializer, Serialize};

use super::state_key;
use crate::state::{
    Archive, Hours, JournalPartFailures, Polled, RestartReport, Standing, Supervision, SyncState,
    Text, full_disk,
};

/// The state of a journal, as reported by one JournalNode. A new field must be optional, because
/// the nodes of the previous release do not send it.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct JournalReport {
    /// The time of the report.
    #[serde(default)]
    pub at_ms: u64,
    /// The highest transaction that the node knows to be committed.
    pub committed_txid: Option<u64>,
    /// The node's own state. It is never `behind` or `out-of-step`, because those states require a
    /// comparison with other nodes.
    pub node: JournalNode,
    /// The metric history that the node has recorded.
    pub hours: Option<Hours>,
    /// The latest report from an archiver.
    #[serde(default)]
    pub archive: Option<Archive>,
    /// The restart section, which the node's own overview page does not need.
    pub restart: Option<RestartReport>,
    /// The ID of the namespace for which the journal is formatted.
    pub namespace_id: Option<i64>,
    /// The node's newest finalized segment.
    pub last_finalized: Option<FinalizedSegment>,
    /// The number of finalized segments that are damaged.
    pub damaged_segments: Option<u64>,
    /// The first transaction of each damaged segment. The manifest still lists these segments.
    pub damaged_first_txids: Option<Vec<u64>>,
    /// The directories that the archiver cannot snapshot, with the reasons.
    pub snapshot_failure: Option<Text>,
    /// The parts of the node and of the archiver that do not work.
    #[serde(default)]
    pub failed_parts: JournalPartFailures,
    /// What has started the node.
    #[serde(default, deserialize_with = "known_value")]
    pub supervision: Option<Supervision>,
}

impl JournalReport {
    /// The method of `QJournalProtocol` and `InterQJournalProtocol` that returns the report.
    /// Hadoop's JournalNode does not have it.
    pub const METHOD: &'static str = "getJournalReport";
}

/// The newest finalized segment of a JournalNode.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct FinalizedSegment {
    /// The last transaction.
    pub last_txid: u64,
    /// The first transaction.
    pub first_txid: u64,
    /// The time since the segment was finalized. Hadoop's JournalNode does not report it.
    pub age_ms: Option<u64>,
}

/// One JournalNode.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct JournalNode {
    /// `host:port` of the node's RPC server.
    pub address: Text,
    /// The verdict on the node; `None` if it was not polled. This key has too few values for all
    /// verdicts: an excluded node that lacks transactions is given as lagging, and a resuming node
    /// as excluded.
    #[serde(default, with = "state_key")]
    pub state: Option<Polled<SyncState>>,
    /// The exact verdict on a node that has responded. Release 0.2.0 does not send it.
    #[serde(default, deserialize_with = "known_value", skip_serializing_if = "Option::is_none")]
    pub sync_state: Option<SyncState>,
    /// What the node itself observes of its writer. Hadoop's JournalNode does not report that, but
    /// is shown as `awaiting-writer` if its metrics indicate no open segment.
    #[serde(default, deserialize_with = "known_value")]
    pub standing: Option<Standing>,
    /// Why the node's state is not `ok`.
    pub reason: Option<Text>,
    /// Whether the node is Hadoop's JournalNode.
    pub java: Option<bool>,
    /// The node's last transaction.
    pub last_txid: Option<u64>,
    /// The number of committed transactions that the node lacks.
    pub lag_txns: Option<u64>,
    /// The median sync latency over the last minute.
    pub sync_p50_micros: Option<u64>,
    /// The 99th percentile of the sync latency over the last minute.
    pub sync_p99_micros: Option<u64>,
    /// The free space on the node's disk.
    pub free_bytes: Option<u64>,
    /// The node refuses to start a segment if its free space is below this threshold.
    pub reserve_bytes: Option<u64>,
    /// When the node last wrote a batch, if it has written one since it started.
    pub last_write_ms: Option<u64>,
    /// The time at which these values were read, if they are not from the current poll.
    #[serde(default)]
    pub as_of_ms: Option<u64>,
    /// The promised epoch. The node rejects writers with a lower epoch.
    #[serde(default)]
    pub promised_epoch: Option<u64>,
    /// The URL of the node's web server: `http://host:port` or `https://host:port`.
    #[serde(default)]
    pub web_address: Option<Text>,
    /// Whether the node's state is unknown because the polling user may not read it.
    #[serde(default)]
    pub access_denied: bool,
}

impl JournalNode {
    /// Describes the node's disk if it has no room for another segment.
    pub fn full_disk(&self) -> Option<String> {
        full_disk(self.free_bytes, self.reserve_bytes)
    }
}

/// Reads a value that only a later release knows as `None`, so that the other fields stay readable.
fn known_value<'de, D: Deserializer<'de>, T: DeserializeOwned>(
    deserializer: D,
) -> Result<Option<T>, D::Error> {
    Ok(T::deserialize(serde_json::Value::deserialize(deserializer)?).ok())
}
