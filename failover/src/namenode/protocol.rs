use std::net::SocketAddr;
use std::time::Duration;

use hadoop_cluster::internal::HA_PROTOCOL;
use hadoop_ipc::client::{Disconnected, Target};
use hadoop_proto::common::{
    GetServiceStatusRequestProto, GetServiceStatusResponseProto, HaRequestSource,
    HaStateChangeRequestInfoProto, MonitorHealthRequestProto, MonitorHealthResponseProto,
    TransitionToActiveRequestProto, TransitionToActiveResponseProto,
    TransitionToObserverRequestProto, TransitionToObserverResponseProto,
    TransitionToStandbyRequestProto, TransitionToStandbyResponseProto,
};

use super::{BoundedClient, CallOptions, Fault};
use crate::types::{NameNodeId, ServiceState};

/// A client for `HAServiceProtocol` at one address of a NameNode.
///
/// The connection is kept while it is used. The name is resolved again at each connect. Each call
/// has one limit, which includes connecting but not looking the name up.
pub struct NameNode {
    id: NameNodeId,
    client: BoundedClient,
}

impl NameNode {
    /// Creates the client. It connects at the first call.
    pub fn new(id: NameNodeId, address: Target, options: &CallOptions) -> Self {
        Self { id, client: BoundedClient::new(HA_PROTOCOL, address, options) }
    }

    /// Returns the id of the NameNode.
    pub fn id(&self) -> &NameNodeId {
        &self.id
    }

    /// Returns the address that is called.
    pub fn address(&self) -> &Target {
        self.client.target()
    }

    /// Connects, if there is no connection, within [`CallOptions::connect_timeout`].
    pub async fn connect(&self) -> Result<(), Fault> {
        self.client.connect().await
    }

    /// Queries its current state.
    pub async fn get_service_status(&self, limit: Duration) -> Result<ServiceStatus, Fault> {
        let request = GetServiceStatusRequestProto {};
        let answer: GetServiceStatusResponseProto =
            self.client.call(limit, "getServiceStatus", &request).await?;
        Ok(answer.into())
    }

    /// Checks whether it is healthy: [`HealthCheckFailed`](super::FaultKind::HealthCheckFailed) if
    /// not.
    pub async fn monitor_health(&self, limit: Duration) -> Result<(), Fault> {
        let request = MonitorHealthRequestProto {};
        let MonitorHealthResponseProto {} =
            self.client.call(limit, "monitorHealth", &request).await?;
        Ok(())
    }

    /// Makes it active.
    pub async fn transition_to_active(&self, limit: Duration) -> Result<(), Fault> {
        let request = TransitionToActiveRequestProto { req_info: by_zkfc() };
        let TransitionToActiveResponseProto {} =
            self.client.call(limit, "transitionToActive", &request).await?;
        Ok(())
    }

    /// Makes it standby. Succeeds if it already is.
    pub async fn transition_to_standby(&self, limit: Duration) -> Result<(), Fault> {
        let request = TransitionToStandbyRequestProto { req_info: by_zkfc() };
        let TransitionToStandbyResponseProto {} =
            self.client.call(limit, "transitionToStandby", &request).await?;
        Ok(())
    }

    /// Makes it an observer.
    pub async fn transition_to_observer(&self, limit: Duration) -> Result<(), Fault> {
        let request = TransitionToObserverRequestProto { req_info: by_zkfc() };
        let TransitionToObserverResponseProto {} =
            self.client.call(limit, "transitionToObserver", &request).await?;
        Ok(())
    }

    /// Waits until the open connection ends. Returns `None` at once if there is no connection.
    pub async fn disconnected(&self) -> Option<Disconnected> {
        self.client.rpc.disconnected().await
    }

    /// Closes the connection: the next call resolves the name again.
    pub async fn disconnect(&self) {
        self.client.rpc.disconnect().await;
    }

    /// Returns the address of the latest connection.
    pub(super) async fn peer(&self) -> Option<SocketAddr> {
        self.client.rpc.peer().await
    }
}

/// Returns the source of a request: a NameNode with automatic failover obeys only controllers.
fn by_zkfc() -> HaStateChangeRequestInfoProto {
    HaStateChangeRequestInfoProto { req_source: HaRequestSource::RequestByZkfc as i32 }
}

/// The HA state that a NameNode reports (`HAServiceStatus`).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ServiceStatus {
    /// The HA state.
    pub state: ServiceState,
    /// The reason why it would not become active now; `None` if it would, or reports none. Java's
    /// controllers ignore it.
    pub not_ready_reason: Option<String>,
}

impl From<GetServiceStatusResponseProto> for ServiceStatus {
    fn from(response: GetServiceStatusResponseProto) -> Self {
        let ready = response.ready_to_become_active.unwrap_or(false);
        Self {
            state: ServiceState::from_wire(response.state),
            not_ready_reason: response.not_ready_reason.filter(|why| !ready && !why.is_empty()),
        }
    }
}

#[cfg(test)]
mod tests {
    use hadoop_proto::Message;

    use super::*;

    #[test]
    fn fc_064_transitions_carry_the_controllers_mark() {
        let bytes = TransitionToActiveRequestProto { req_info: by_zkfc() }.encode_to_vec();
        assert_eq!(bytes, [0x0a, 0x02, 0x08, 0x02]);
        let standby = TransitionToStandbyRequestProto { req_info: by_zkfc() };
        assert_eq!(standby.encode_to_vec(), bytes);
    }
}
