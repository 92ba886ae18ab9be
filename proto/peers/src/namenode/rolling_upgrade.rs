//! Reads whether a NameNode is in a rolling upgrade. A standby of Hadoop 2 reports that only over
//! HTTP.

use serde_json::Value;

use super::{BLOCK_POOL_ID, NameNodePages, ROLLING_UPGRADE};

/// A NameNode's view of a rolling upgrade.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RollingUpgradeStatus {
    /// The block pool, which shows to which nameservice the web server belongs.
    pub block_pool_id: String,
    /// The time of `-rollingUpgrade prepare`, which identifies the upgrade on all NameNodes. It is
    /// `None` if no rolling upgrade is in progress.
    pub started_ms: Option<u64>,
}

impl NameNodePages {
    /// Returns `None` if the NameNode does not respond, or is still starting.
    pub async fn rolling_upgrade(&self) -> Option<RollingUpgradeStatus> {
        // The status is missing both if there is no upgrade and if its bean is not registered yet.
        // The block pool ID belongs to the same bean, so the ID is read first.
        let block_pool_id = self.text(BLOCK_POOL_ID).await.ok()??;
        let started_ms = match self.figure(ROLLING_UPGRADE).await.ok()? {
            None | Some(Value::Null) => None,
            Some(status) => Some(status["startTime"].as_u64()?),
        };
        Some(RollingUpgradeStatus { block_pool_id, started_ms })
    }
}
