//! The metrics that a NameNode reports only over HTTP.

mod block_reports;
mod deletions;
mod load;
mod rolling_upgrade;
mod startup;

use std::collections::BTreeMap;
use std::io::{self, ErrorKind};
use std::time::Duration;

use hyper::body::Bytes;
use serde_json::Value;

use crate::ha_service::NameNodeState;
use crate::poll_error::of_page;
use crate::state::{PollError, Polled, Text};
use crate::web::{Credentials, HttpClient};
pub use block_reports::{BlockReportState, DEFAULT_BLOCK_SIZE, LiveDataNodes};
pub use deletions::DeletionQueue;
pub use load::{HeapUse, MissingBlocks, UserCalls};
pub use rolling_upgrade::RollingUpgradeStatus;
pub use startup::{StartState, Startup, StartupPhase};

/// Each attribute is requested separately, because a whole bean can be megabytes in size.
const STATE_SINCE: &str = "NameNodeStatus::LastHATransitionTime";
const TRANSACTIONS: &str = "NameNodeInfo::JournalTransactionInfo";
const LAST_CHECKPOINT: &str = "FSNamesystem::LastCheckpointTime";
const STATE: &str = "NameNodeStatus::State";
const CLUSTER_ID: &str = "NameNodeInfo::ClusterId";
const VERSION: &str = "NameNodeInfo::SoftwareVersion";
const BLOCK_POOL_ID: &str = "NameNodeInfo::BlockPoolId";
const SINCE_LAST_LOAD: &str = "FSNamesystem::MillisSinceLastLoadedEdits";
/// The attribute that lists the live DataNodes.
pub const LIVE_NODES: &str = "NameNodeInfo::LiveNodes";
const DEAD_NODE_COUNT: &str = "FSNamesystemState::NumDeadDataNodes";
const ROLLING_UPGRADE: &str = "NameNodeInfo::RollingUpgradeStatus";
/// The attribute with the uptime of the JVM, in milliseconds.
pub const UPTIME: &str = "java.lang:type=Runtime::Uptime";
const SAFE_MODE: &str = "NameNodeInfo::Safemode";

/// A client for the web server of one NameNode.
pub struct NameNodePages {
    /// The candidate URLs. There can be several, because the default port depends on the Hadoop
    /// release.
    servers: Vec<String>,
    http: HttpClient,
}

/// The metrics that describe a NameNode's progress.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct NameNodeFigures {
    /// The time of the last HA transition.
    pub since_ms: Option<u64>,
    /// The last transaction that the NameNode has written or applied.
    pub last_txid: Option<u64>,
    /// The last transaction of the latest checkpoint.
    pub checkpoint_txid: Option<u64>,
    /// The time of the latest checkpoint.
    pub checkpoint_ms: Option<u64>,
}

/// The values that each poll reads.
#[derive(Clone, Debug)]
pub struct PolledPages {
    /// The progress of the NameNode.
    pub figures: NameNodeFigures,
    /// The safe mode message, which is empty outside safe mode.
    pub safe_mode: Option<String>,
    /// The ID of the block pool.
    pub block_pool_id: Option<Text>,
    /// The time since the NameNode last loaded edits.
    pub idle_ms: Option<u64>,
    /// The uptime of the JVM.
    pub uptime_ms: Option<u64>,
}

/// The values that do not change while a NameNode runs.
#[derive(Clone, Debug, Default)]
pub struct NameNodeIdentity {
    /// The ID of the cluster.
    pub cluster_id: Option<Text>,
    /// The major version of Hadoop.
    pub major_version: Option<u32>,
}

impl NameNodePages {
    /// Creates a client. `total_timeout` limits the total time for reading the metrics.
    pub fn new(servers: Vec<String>, total_timeout: Duration, credentials: &Credentials) -> Self {
        Self { servers, http: HttpClient::new(total_timeout / 2, credentials) }
    }

    /// Reads the metrics. Fails if no web server responds.
    pub async fn figures(&self) -> Result<NameNodeFigures, String> {
        self.poll_figures().await.map_err(|error| error.to_string())
    }

    /// Reads the values that a poll needs.
    pub async fn poll(&self) -> Polled<PolledPages> {
        let (figures, safe_mode, block_pool_id, idle, uptime) = tokio::join!(
            self.poll_figures(),
            self.text(SAFE_MODE),
            self.text(BLOCK_POOL_ID),
            self.figure(SINCE_LAST_LOAD),
            self.figure(UPTIME),
        );
        Ok(PolledPages {
            figures: figures?,
            safe_mode: safe_mode.ok().flatten(),
            block_pool_id: block_pool_id?.map(Into::into),
            idle_ms: idle?.and_then(|idle| idle.as_u64()),
            uptime_ms: uptime?.and_then(|uptime| uptime.as_u64()),
        })
    }

    /// Whether the NameNode may be preparing a rolling upgrade.
    pub async fn may_be_upgrading(&self) -> bool {
        let status = self.figure(ROLLING_UPGRADE).await;
        status.map_or(true, |status| status.is_some_and(|it| it["createdRollbackImages"] == false))
    }

    /// Returns the DataNodes that are in service, each with the age of its last heartbeat in
    /// seconds. The result is `None` while the NameNode starts.
    pub async fn datanodes(&self) -> Polled<Option<BTreeMap<Text, u64>>> {
        let Some(text) = self.text(LIVE_NODES).await? else { return Ok(None) };
        let nodes: BTreeMap<Text, Value> =
            serde_json::from_str(&text).map_err(|error| of_page(LIVE_NODES, &error.into()))?;
        let nodes = nodes.into_iter().filter(|(_, node)| node["adminState"] == "In Service");
        Ok(nodes.map(|(name, node)| Some((name, node["lastContact"].as_u64()?))).collect())
    }

    /// Whether the NameNode is known to count any DataNode as dead.
    pub async fn has_dead_datanodes(&self) -> bool {
        self.number(DEAD_NODE_COUNT).await > Some(0)
    }

    /// Reads the settings of the running process, which may differ from its site files. The
    /// NameNode has copied the values for its nameservice to the keys without a suffix.
    pub async fn settings(&self) -> Polled<BTreeMap<String, String>> {
        self.on_any_server(async |server| {
            // Hadoop 2.7 takes the format from the query, and Hadoop 3 from the Accept header.
            let page = self.http.json_page(&format!("{server}/conf?format=json")).await?;
            let page: Value = serde_json::from_slice(&page)?;
            let properties = page["properties"].as_array().ok_or(ErrorKind::InvalidData)?;
            let text = |value: &Value| Some(value.as_str()?.trim().to_owned());
            Ok(properties
                .iter()
                .filter_map(|it| text(&it["key"]).zip(text(&it["value"])))
                .collect())
        })
        .await
    }

    /// Returns the HA state, which the web server shows to every user.
    pub async fn role(&self) -> Polled<Option<NameNodeState>> {
        Ok(self.figure(STATE).await?.and_then(|state| serde_json::from_value(state).ok()))
    }

    /// Returns the cluster ID and the version, if the web server responds.
    pub async fn identity(&self) -> Option<NameNodeIdentity> {
        let (cluster_id, version) =
            tokio::try_join!(self.text(CLUSTER_ID), self.text(VERSION)).ok()?;
        let major_version = version?.split('.').next()?.parse().ok();
        Some(NameNodeIdentity { cluster_id: cluster_id.map(Into::into), major_version })
    }

    /// Returns the NameNode's release of Hadoop, if its web server responds.
    pub async fn software_version(&self) -> Option<String> {
        self.text(VERSION).await.ok()?
    }

    async fn poll_figures(&self) -> Polled<NameNodeFigures> {
        let (since, transactions, checkpoint) = tokio::join!(
            self.figure(STATE_SINCE),
            self.figure(TRANSACTIONS),
            self.figure(LAST_CHECKPOINT),
        );
        // The attribute is a string that contains JSON, in which the numbers are strings too.
        let transactions: Option<Value> =
            transactions?.and_then(|text| serde_json::from_str(text.as_str()?).ok());
        let txid = |key: &str| transactions.as_ref()?[key].as_str()?.parse().ok();
        let time = |value: Option<Value>| value?.as_u64().filter(|at| *at > 0);
        Ok(NameNodeFigures {
            since_ms: time(since?),
            last_txid: txid("LastAppliedOrWrittenTxId"),
            checkpoint_txid: txid("MostRecentCheckpointTxId"),
            checkpoint_ms: time(checkpoint?),
        })
    }

    /// Returns the NameNode's safe mode message.
    pub async fn safe_mode_text(&self) -> Result<String, String> {
        self.text(SAFE_MODE).await.map(Option::unwrap_or_default).map_err(|error| error.to_string())
    }

    async fn number(&self, name: &str) -> Option<u64> {
        self.figure(name).await.ok()??.as_u64()
    }

    /// Returns a text attribute of a bean.
    pub async fn text(&self, name: &str) -> Polled<Option<String>> {
        Ok(self.figure(name).await?.as_ref().and_then(Value::as_str).map(str::to_owned))
    }

    /// Returns one attribute of a bean. `name` has the form `BEAN::ATTRIBUTE`.
    pub async fn figure(&self, name: &str) -> Polled<Option<Value>> {
        Ok(attribute_in(&self.beans(name).await?, name))
    }

    async fn beans(&self, name: &str) -> Polled<Bytes> {
        let domain = if name.contains('=') { "" } else { "Hadoop:service=NameNode,name=" };
        let read = async |server| self.http.page(&format!("{server}/jmx?get={domain}{name}")).await;
        self.on_any_server(read).await
    }

    async fn on_any_server<T, F: Future<Output = io::Result<T>>>(
        &self,
        read: impl Fn(String) -> F,
    ) -> Polled<T> {
        let mut failure = None;
        for server in &self.servers {
            match read(server.clone()).await {
                Ok(value) => return Ok(value),
                Err(error) if error.kind() == ErrorKind::PermissionDenied => {
                    return Err(of_page(server, &error));
                }
                Err(error) => drop(failure.get_or_insert(of_page(server, &error))),
            }
        }
        Err(failure.unwrap_or_else(PollError::not_polled))
    }
}

/// Extracts the value from the response to a single-attribute JMX query. The value is missing
/// during NameNode startup, before the beans are registered.
fn attribute_in(answer: &[u8], name: &str) -> Option<Value> {
    let answer: Value = serde_json::from_slice(answer).ok()?;
    let (_, figure) = name.split_once("::")?;
    answer.get("beans")?.get(0)?.get(figure).cloned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_page_without_the_metric_yields_no_value() {
        let page = r#"{"beans":[{"name":"x","LastCheckpointTime":7}]}"#;
        assert_eq!(attribute_in(page.as_bytes(), LAST_CHECKPOINT), Some(Value::from(7)));
        for page in ["", "7", "{}", r#"{"beans":[]}"#, r#"{"beans":{}}"#, r#"{"beans":[{}]}"#] {
            assert_eq!(attribute_in(page.as_bytes(), LAST_CHECKPOINT), None, "{page}");
        }
    }
}
