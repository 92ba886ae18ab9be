//! Finds the live DataNodes whose block reports a NameNode lacks. A NameNode refuses a report that
//! is too large, but still accepts the heartbeats of that DataNode.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::Deserialize;

use super::{LIVE_NODES, NameNodePages, UPTIME};
use crate::state::Text;

/// Hadoop's default for the size of a block, in bytes.
pub const DEFAULT_BLOCK_SIZE: u64 = 128 << 20;

/// The fields of an entry of `LiveNodes` that concern the DataNode's block report.
#[derive(Clone, Copy, Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct BlockReportState {
    /// The replicas that the NameNode knows on the DataNode.
    num_blocks: Option<i64>,
    /// The bytes on the DataNode's disks, according to its heartbeat.
    block_pool_used: i64,
    /// The minutes since the last complete report or, without one, since the boot of the NameNode's
    /// host. Hadoop 2.7 lacks this field.
    last_block_report: Option<i64>,
}

/// The DataNodes that have registered with a NameNode, and are not dead.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LiveDataNodes {
    /// The number of live DataNodes.
    pub count: u64,
    /// The `host:port` of each live DataNode for which [`BlockReportState::is_missing`] holds.
    pub unreported: Vec<Text>,
}

impl BlockReportState {
    /// Whether the DataNode holds more than a block of data, but has not reported all its blocks.
    /// An empty DataNode uses some space too. `uptime` is the NameNode's, read after the list.
    ///
    /// The NameNode can know some replicas without a complete report, because a large DataNode
    /// reports each disk separately, and every DataNode reports new replicas at once.
    pub fn is_missing(self, block_size: u64, uptime: Duration) -> bool {
        let minutes = self.last_block_report.and_then(|minutes| u64::try_from(minutes).ok());
        let has_never_reported = minutes.is_some_and(|minutes| minutes > uptime.as_secs() / 60);
        let has_data = u64::try_from(self.block_pool_used).is_ok_and(|used| used > block_size);
        has_data && (self.num_blocks == Some(0) || has_never_reported)
    }
}

impl NameNodePages {
    /// Reads the live DataNodes. The response has megabytes on a large cluster.
    pub async fn live_datanodes(&self, block_size: u64) -> Option<LiveDataNodes> {
        let text = self.text(LIVE_NODES).await.ok()??;
        let uptime = Duration::from_millis(self.number(UPTIME).await?);
        parse(&text, block_size, uptime)
    }
}

fn parse(text: &str, block_size: u64, uptime: Duration) -> Option<LiveDataNodes> {
    let nodes: BTreeMap<Text, BlockReportState> = serde_json::from_str(text).ok()?;
    let count = nodes.len() as u64;
    let unreported = nodes.into_iter().filter(|(_, state)| state.is_missing(block_size, uptime));
    Some(LiveDataNodes { count, unreported: unreported.map(|(name, _)| name).collect() })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_datanode_with_data_and_without_a_complete_block_report_is_named() {
        let text = r#"{
            "empty:1": {"numBlocks": 0, "blockPoolUsed": 1000, "lastBlockReport": 900},
            "partial:1": {"numBlocks": 7, "blockPoolUsed": 1001, "lastBlockReport": 11},
            "refused:1": {"numBlocks": 0, "blockPoolUsed": 1001},
            "reported:1": {"numBlocks": 7, "blockPoolUsed": 1001, "lastBlockReport": 10},
            "reported:2": {"numBlocks": 7, "blockPoolUsed": 1001}
        }"#;
        let unreported = vec!["partial:1".into(), "refused:1".into()];
        let nodes = parse(text, 1000, Duration::from_secs(630));
        assert_eq!(nodes, Some(LiveDataNodes { count: 5, unreported }));
    }
}
