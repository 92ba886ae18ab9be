//! The calls of `HAServiceProtocol` that read a NameNode's role and health. Each caller brings its
//! own connection and timeout, and decides whether to repeat a call.

use std::time::Duration;

use hadoop_ipc::client::{Client, ClientError};
use hadoop_proto::common::{
    GetServiceStatusRequestProto, GetServiceStatusResponseProto, HaServiceStateProto,
    MonitorHealthRequestProto, MonitorHealthResponseProto,
};
use serde::{Deserialize, Serialize};

/// The RPC protocol that reports the HA state and the health of a NameNode.
pub const HA_PROTOCOL: &str = "org.apache.hadoop.ha.HAServiceProtocol";

/// The state that a NameNode reports.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, derive_more::Display)]
#[display(rename_all = "lowercase")]
#[serde(rename_all = "lowercase")]
pub enum NameNodeState {
    /// Serves reads and writes.
    Active,
    /// Tails the edit log, and may become active.
    Standby,
    /// Tails the edit log and serves reads.
    Observer,
    /// Starting, stopping, or in a state that this release does not know.
    #[serde(other)]
    Initializing,
}

/// The response to `getServiceStatus` (`HAServiceStatus`).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ServiceStatus {
    /// The HA state.
    pub state: NameNodeState,
    /// Why the NameNode is not ready to become active; `None` if it is ready or gives no reason.
    /// Hadoop's ZKFC ignores this field.
    pub not_ready_reason: Option<String>,
}

impl From<GetServiceStatusResponseProto> for ServiceStatus {
    /// As in Hadoop, an unknown state counts as initializing.
    fn from(response: GetServiceStatusResponseProto) -> Self {
        let state = match HaServiceStateProto::try_from(response.state) {
            Ok(HaServiceStateProto::Active) => NameNodeState::Active,
            Ok(HaServiceStateProto::Standby) => NameNodeState::Standby,
            Ok(HaServiceStateProto::Observer) => NameNodeState::Observer,
            Ok(HaServiceStateProto::Initializing) | Err(_) => NameNodeState::Initializing,
        };
        let is_ready = response.ready_to_become_active.unwrap_or(false);
        let not_ready_reason = response.not_ready_reason.filter(|why| !is_ready && !why.is_empty());
        Self { state, not_ready_reason }
    }
}

/// Queries the NameNode's HA state. Hadoop 2 allows the call only to superusers.
pub async fn service_status(
    client: &Client,
    timeout: Duration,
) -> Result<ServiceStatus, ClientError> {
    let response: GetServiceStatusResponseProto =
        client.call_within(timeout, "getServiceStatus", &GetServiceStatusRequestProto {}).await?;
    Ok(response.into())
}

/// Checks the NameNode's health. An unhealthy NameNode throws `HealthCheckFailedException`.
pub async fn monitor_health(client: &Client, timeout: Duration) -> Result<(), ClientError> {
    let MonitorHealthResponseProto {} =
        client.call_within(timeout, "monitorHealth", &MonitorHealthRequestProto {}).await?;
    Ok(())
}
