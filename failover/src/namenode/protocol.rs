use std::net::SocketAddr;
use std::time::Duration;

use hadoop_ipc::client::{Disconnected, Target, with_sasl_in_call_timeout};
use hadoop_peers::ha_service::{HA_PROTOCOL, monitor_health, service_status};
use hadoop_proto::common::{
    HaRequestSource, HaStateChangeRequestInfoProto, TransitionToActiveRequestProto,
    TransitionToActiveResponseProto, TransitionToStandbyRequestProto,
    TransitionToStandbyResponseProto,
};

use super::{BoundedClient, CallOptions, Fault};
use crate::types::{NameNodeId, ServiceState};

/// The time for which Java's Kerberos library waits for a KDC: three attempts of 30 s each.
const TICKET_TIMEOUT: Duration = Duration::from_secs(90);

/// A client for `HAServiceProtocol` at one address of a NameNode.
///
/// The connection stays open while it is in use. The host name is resolved again for each new
/// connection. Each call has one timeout, which includes connecting but not the DNS lookup.
pub struct NameNode {
    id: NameNodeId,
    client: BoundedClient,
}

impl NameNode {
    /// Creates the client. It connects at the first call.
    pub fn new(id: NameNodeId, address: Target, options: &CallOptions) -> Self {
        let mut client = BoundedClient::new(HA_PROTOCOL, address, options);
        client.rpc = with_sasl_in_call_timeout(client.rpc);
        Self { id, client }
    }

    /// Returns the id of the NameNode.
    pub fn id(&self) -> &NameNodeId {
        &self.id
    }

    /// Returns the address that this client connects to.
    pub fn address(&self) -> &Target {
        self.client.target()
    }

    /// Connects, if there is no connection, within [`CallOptions::connect_timeout`].
    pub async fn connect(&self) -> Result<(), Fault> {
        self.client.connect().await
    }

    /// Like [`connect`](Self::connect), but waits up to `limit` for each SASL response. As in
    /// Hadoop, the wait for the KDC does not count towards `limit`.
    pub(crate) async fn connect_with_sasl_timeout(&self, limit: Duration) -> Result<(), Fault> {
        self.client.connect_with_sasl_timeouts(limit, TICKET_TIMEOUT).await
    }

    /// Queries the NameNode's HA state.
    pub async fn get_service_status(&self, limit: Duration) -> Result<ServiceStatus, Fault> {
        let status =
            self.client.attempt(limit, |left| service_status(&self.client.rpc, left)).await?;
        Ok(ServiceStatus { state: status.state.into(), not_ready_reason: status.not_ready_reason })
    }

    /// Checks the NameNode's health. An unhealthy NameNode causes
    /// [`HealthCheckFailed`](super::FaultKind::HealthCheckFailed).
    pub async fn monitor_health(&self, limit: Duration) -> Result<(), Fault> {
        self.client.attempt(limit, |left| monitor_health(&self.client.rpc, left)).await
    }

    /// Transitions the NameNode to active.
    pub async fn transition_to_active(&self, limit: Duration) -> Result<(), Fault> {
        let request = TransitionToActiveRequestProto { req_info: by_zkfc() };
        let TransitionToActiveResponseProto {} =
            self.client.call(limit, "transitionToActive", &request).await?;
        Ok(())
    }

    /// Transitions the NameNode to standby. Succeeds if it is already standby.
    pub async fn transition_to_standby(&self, limit: Duration) -> Result<(), Fault> {
        let request = TransitionToStandbyRequestProto { req_info: by_zkfc() };
        let TransitionToStandbyResponseProto {} =
            self.client.call(limit, "transitionToStandby", &request).await?;
        Ok(())
    }

    /// Waits until the open connection ends. Returns `None` at once if there is no connection.
    pub async fn disconnected(&self) -> Option<Disconnected> {
        self.client.rpc.disconnected().await
    }

    /// Closes the connection, so that the next call resolves the host name again.
    pub async fn disconnect(&self) {
        self.client.rpc.disconnect().await;
    }

    /// Returns the address of the latest connection.
    pub(super) async fn peer(&self) -> Option<SocketAddr> {
        self.client.rpc.peer().await
    }
}

/// Marks a request as coming from a ZKFC. With automatic failover, a NameNode requires this.
fn by_zkfc() -> HaStateChangeRequestInfoProto {
    HaStateChangeRequestInfoProto { req_source: HaRequestSource::RequestByZkfc as i32 }
}

/// The status that a NameNode reports, with the type of state that the engine uses.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ServiceStatus {
    /// The HA state.
    pub state: ServiceState,
    /// Why the NameNode is not ready to become active; `None` if it is ready or gives no reason.
    /// Hadoop's ZKFC ignores this field.
    pub not_ready_reason: Option<String>,
}

#[cfg(test)]
mod tests {
    use hadoop_proto::Message;

    use super::*;

    #[test]
    fn fc_064_transitions_are_marked_as_requested_by_zkfc() {
        let bytes = TransitionToActiveRequestProto { req_info: by_zkfc() }.encode_to_vec();
        assert_eq!(bytes, [0x0a, 0x02, 0x08, 0x02]);
        let standby = TransitionToStandbyRequestProto { req_info: by_zkfc() };
        assert_eq!(standby.encode_to_vec(), bytes);
    }
}
