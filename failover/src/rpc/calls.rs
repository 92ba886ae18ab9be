use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::BoxFuture;
use hadoop_health::model::{ClusterInfo, ControllerReport, Health};
use hadoop_health::overview::Response;
use hadoop_ipc::call::{RpcException, class_name};
use hadoop_ipc::client::{HowClosed, Target};
use hadoop_proto::JsonProto;
use hadoop_proto::common::{
    CedeActiveRequestProto, CedeActiveResponseProto, GracefulFailoverRequestProto,
    GracefulFailoverResponseProto,
};
use thiserror::Error;

use crate::namenode::{BoundedClient, CallOptions, Fault, FaultKind};

pub(crate) const PROTOCOL: &str = "org.apache.hadoop.ha.ZKFCProtocol";

/// The RPC methods that a controller serves. Each method returns only when its operation is
/// complete. A caller that disconnects cancels only a step-down that has not begun.
pub trait ControllerCalls: Send + Sync + 'static {
    /// Gives up the active role and stays out of the election for `millis` milliseconds. A value of
    /// 0 or less lets the controller rejoin at once.
    fn cede_active(
        &self,
        millis: i32,
        requester: Requester,
    ) -> BoxFuture<'_, Result<(), CallFailure>>;

    /// Makes this controller's NameNode the active one.
    fn graceful_failover(&self, requester: Requester) -> BoxFuture<'_, Result<(), CallFailure>>;
}

/// The caller and its address, displayed in the format of Hadoop's logs.
#[derive(Clone, Debug, PartialEq, Eq, derive_more::Display)]
#[display("{} (auth:{authentication}) at {address}", user.as_deref().unwrap_or("null"))]
pub struct Requester {
    /// The claimed or authenticated user name; `None` for an anonymous caller.
    pub user: Option<String>,
    /// The authentication method: `SIMPLE` or `KERBEROS`.
    pub authentication: &'static str,
    /// The address of the caller.
    pub address: IpAddr,
}

/// A call that failed or was refused. Each variant maps to a Java exception, and `hdfs haadmin`
/// shows the first line of its message to the user.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum CallFailure {
    /// The call cannot be carried out now, or failed.
    #[error("{0}")]
    ServiceFailed(String),
    /// The user has no permission.
    #[error("{0}")]
    AccessDenied(String),
    /// ZooKeeper or a peer failed.
    #[error("{0}")]
    Io(String),
    /// A peer's controller is not listening.
    #[error("{0}")]
    PeerRefused(String),
    /// A peer's controller did not respond in time.
    #[error("{0}")]
    PeerTimedOut(String),
    /// The lock's data is invalid, or names a NameNode that is not configured.
    #[error("{0}")]
    Unexpected(String),
}

impl CallFailure {
    /// Converts the error from a call to another controller into an error for this controller's
    /// caller.
    pub(crate) fn of_peer(fault: &Fault) -> Self {
        let text = fault.to_string();
        match fault.kind {
            FaultKind::ServiceFailed => Self::ServiceFailed(text),
            FaultKind::AccessDenied => Self::AccessDenied(text),
            FaultKind::Refused => Self::PeerRefused(text),
            FaultKind::ConnectTimedOut | FaultKind::TimedOut => Self::PeerTimedOut(text),
            FaultKind::Broken(HowClosed::Here) => Self::PeerTimedOut(text),
            _ => Self::Io(text),
        }
    }

    /// Returns the corresponding Java exception class.
    pub fn java_class(&self) -> &'static str {
        match self {
            Self::ServiceFailed(_) => class_name::SERVICE_FAILED,
            Self::AccessDenied(_) => class_name::ACCESS_CONTROL,
            Self::Io(_) => class_name::IO,
            Self::PeerRefused(_) => class_name::CONNECT,
            Self::PeerTimedOut(_) => class_name::SOCKET_TIMEOUT,
            Self::Unexpected(_) => class_name::RUNTIME,
        }
    }
}

impl From<CallFailure> for RpcException {
    fn from(failure: CallFailure) -> Self {
        Self::new(failure.java_class(), failure.to_string())
    }
}

/// A client for another NameNode's controller.
pub struct PeerController {
    client: BoundedClient,
}

impl PeerController {
    /// Creates the client. It connects at the first call.
    pub fn new(address: Target, options: &CallOptions) -> Self {
        Self { client: BoundedClient::new(PROTOCOL, address, options) }
    }

    /// Returns the address that this client connects to.
    pub fn address(&self) -> &Target {
        self.client.target()
    }

    /// Asks the peer to give up the active role and to stay out of the election for `millis`
    /// milliseconds. -1 lets the peer rejoin at once.
    pub async fn cede_active(&self, millis: i32, limit: Duration) -> Result<(), Fault> {
        // The protobuf field is unsigned, but Hadoop reads it as signed.
        let request = CedeActiveRequestProto { millis_to_cede: millis as u32 };
        let CedeActiveResponseProto {} = self.client.call(limit, "cedeActive", &request).await?;
        Ok(())
    }

    /// Asks the peer to make its NameNode active.
    pub async fn graceful_failover(&self, limit: Duration) -> Result<(), Fault> {
        let request = GracefulFailoverRequestProto {};
        let GracefulFailoverResponseProto {} =
            self.client.call(limit, "gracefulFailover", &request).await?;
        Ok(())
    }

    /// Returns the controller's report. Hadoop's ZKFC does not support this call.
    pub(crate) async fn report(&self, timeout: Duration) -> Option<ControllerReport> {
        let request = JsonProto::default();
        let JsonProto { json } =
            self.client.call(timeout, ControllerReport::METHOD, &request).await.ok()?;
        serde_json::from_str(&json).ok()
    }

    /// Whether the controller reports that its NameNode could not take over, or may have another
    /// history than the journal.
    pub(crate) async fn doubts_its_namenode(&self, timeout: Duration) -> bool {
        self.report(timeout).await.is_some_and(
            |ControllerReport { health, host_faults, .. }| {
                matches!(health, Some(Health::Unhealthy(_)))
                    || host_faults.lacks_zookeeper
                    || host_faults.lacks_journalnodes
                    || host_faults.lacks_writable_directory
                    || host_faults.has_diverged
                    || host_faults.is_rollback_suspected
            },
        )
    }

    /// Makes the controller repeat its fencing test. Hadoop's ZKFC does not support this call.
    pub(crate) async fn test_fencing(&self, timeout: Duration) -> Result<(), Fault> {
        let request = JsonProto { json: ControllerReport::TEST_FENCING.to_owned() };
        let JsonProto { .. } =
            self.client.call(timeout, ControllerReport::METHOD, &request).await?;
        Ok(())
    }
}

/// A controller's read-only reports: its own status, which other daemons fetch for their overview
/// pages, and the complete overview for operators.
pub trait Reports: Send + Sync + 'static {
    /// Returns what the controller knows without a call to any server. Must not block.
    fn last_report(&self) -> ControllerReport;

    /// Checks the controller's host and NameNode, and returns the whole report. With `wants_test`,
    /// also repeats the fencing test and waits briefly for the result.
    fn report(&self, _wants_test: bool) -> BoxFuture<'_, ControllerReport> {
        Box::pin(async { self.last_report() })
    }

    /// Returns the data of the overview page.
    fn overview(&self) -> BoxFuture<'_, Response>;

    /// Returns the last poll of the cluster, for metrics. Must not block.
    fn last_poll(&self) -> Option<Arc<ClusterInfo>>;

    /// Updates the result of `last_poll`.
    fn poll_for_metrics(&self) -> BoxFuture<'_, ()> {
        Box::pin(async { drop(self.overview().await) })
    }

    /// Records a request for `/metrics`.
    fn record_scrape(&self) {}

    /// Returns the nameservices whose metrics other controllers may leave to this process. The list
    /// is empty unless this process is scraped regularly.
    fn exportable_nameservices(&self) -> &[String] {
        &[]
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fc_089_failures_use_hadoops_exception_classes() {
        let fault = |kind| Fault { target: "nn2:8019".to_owned(), kind, message: "why".to_owned() };
        let cases = [
            (FaultKind::Refused, "java.net.ConnectException"),
            (FaultKind::TimedOut, "java.net.SocketTimeoutException"),
            (FaultKind::ConnectTimedOut, "java.net.SocketTimeoutException"),
            (FaultKind::Unresolved, "java.io.IOException"),
            (FaultKind::ServiceFailed, "org.apache.hadoop.ha.ServiceFailedException"),
        ];
        for (kind, class) in cases {
            let failure = CallFailure::of_peer(&fault(kind));
            assert_eq!(failure.java_class(), class);
            assert_eq!(failure.to_string(), "nn2:8019: why");
        }
        let unexpected = CallFailure::Unexpected("?".to_owned());
        assert_eq!(unexpected.java_class(), "java.lang.RuntimeException");
    }
}
