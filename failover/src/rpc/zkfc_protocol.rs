use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use hadoop_conf::keys::{IPC_SERVER_LISTEN_QUEUE_SIZE, IPC_SERVER_MAX_CONNECTIONS};
use hadoop_conf::{ConfError, Configuration};
use hadoop_health::model::ControllerReport;
use hadoop_health::overview::Overview;
use hadoop_health::poll::ControllerPoller;
use hadoop_ipc::server::{
    Authorize, Call, CallError, Caller, Protocol, ProtocolDescriptor, RpcException, ServerOptions,
    connection_closed, decode_request,
};
use hadoop_process::task;
use hadoop_proto::common::{
    CedeActiveRequestProto, CedeActiveResponseProto, GracefulFailoverRequestProto,
    GracefulFailoverResponseProto,
};
use hadoop_proto::{JsonProto, Message};
use tokio::sync::Semaphore;
use tokio_util::sync::CancellationToken;
use tracing::info;

use super::calls::PROTOCOL;
use super::{Admins, CallFailure, ControllerCalls, Reports, Requester};

/// The maximum number of concurrent graceful failovers. Hadoop's ZKFC has this many handlers for
/// all calls. A graceful failover may take over a minute, but in this server it never delays a
/// `cedeActive` call, which another controller may be waiting for.
const MAX_GRACEFUL_FAILOVERS: usize = 3;

const DESCRIPTOR: ProtocolDescriptor = ProtocolDescriptor {
    name: PROTOCOL,
    version: 1,
    pb_class: "org.apache.hadoop.ha.protocolPB.ZKFCProtocolPB",
    method_hashes: &[2_345_061_117, 4_096_016_471],
};

/// The server side of `ZKFCProtocol`: passes calls of authorized users to the controller.
pub struct ZkfcProtocol {
    controller: Arc<dyn ControllerCalls>,
    admins: Arc<Admins>,
    graceful_failovers: Semaphore,
    reports: Option<Arc<dyn Reports>>,
}

impl Protocol for ZkfcProtocol {
    fn descriptor(&self) -> &ProtocolDescriptor {
        &DESCRIPTOR
    }

    fn call(self: Arc<Self>, call: Call) -> BoxFuture<'static, Result<Bytes, CallError>> {
        async move {
            match call.method.as_str() {
                "cedeActive" => {
                    let request = decode_request(call.request)?;
                    self.cede_active(request, &call.caller).await
                }
                "gracefulFailover" => {
                    let GracefulFailoverRequestProto {} = decode_request(call.request)?;
                    self.graceful_failover(&call.caller).await
                }
                method @ (ControllerReport::METHOD | Overview::METHOD) => {
                    if self.admins.are_reports_restricted {
                        self.admit(&call.caller, Admins::check_reader).await?;
                    }
                    self.shown(method, &call.request).await
                }
                _ => Err(CallError::NoSuchMethod),
            }
        }
        .boxed()
    }
}

impl ZkfcProtocol {
    /// Creates the RPC service for a controller.
    pub fn new(controller: Arc<dyn ControllerCalls>, admins: Arc<Admins>) -> Self {
        let graceful_failovers = Semaphore::new(MAX_GRACEFUL_FAILOVERS);
        Self { controller, admins, graceful_failovers, reports: None }
    }

    /// Adds the RPC methods that other daemons call to read the overview. Hadoop's ZKFC does not
    /// have these methods. They are open to every caller of this protocol, unless
    /// `hadoop.security.instrumentation.requires.admin` restricts them.
    #[must_use]
    pub fn reporting(self, reports: Arc<dyn Reports>) -> Self {
        Self { reports: Some(reports), ..self }
    }

    async fn shown(&self, method: &str, request: &[u8]) -> Result<Bytes, CallError> {
        let reports = self.reports.as_ref().ok_or(CallError::NoSuchMethod)?;
        let request = JsonProto::decode(request).unwrap_or_default().json;
        let json = match method {
            ControllerReport::METHOD if ControllerPoller::is_exports_request(&request) => {
                serde_json::to_string(reports.exportable_nameservices()).unwrap_or_default()
            }
            ControllerReport::METHOD => {
                let report = reports.report(request == ControllerReport::TEST_FENCING).await;
                // Serialization cannot fail, because a report contains only strings and numbers.
                serde_json::to_string(&report).unwrap_or_default()
            }
            Overview::METHOD => reports.overview().await.body.into_owned(),
            _ => return Err(CallError::NoSuchMethod),
        };
        Ok(JsonProto { json }.encode_to_vec().into())
    }

    async fn cede_active(
        &self,
        request: CedeActiveRequestProto,
        caller: &Caller,
    ) -> Result<Bytes, CallError> {
        let requester = self.admit(caller, Admins::check).await?;
        // The protobuf field is unsigned, but callers send -1 in it.
        let millis = request.millis_to_cede as i32;
        let cede = async { self.controller.cede_active(millis, requester.clone()).await };
        // TCP may deliver a request after its caller has reported a failure. Hadoop's RPC server
        // skips such a call. Dropping the future also cancels a step-down that has not begun.
        // A request to rejoin the election must reach the engine even if its caller has left.
        let closed = if millis > 0 { connection_closed() } else { CancellationToken::new() };
        let Some(result) = closed.run_until_cancelled(cede).await else {
            info!("{requester} has disconnected, and no longer waits for cedeActive");
            return Err(caller_has_left());
        };
        result.map_err(thrown)?;
        Ok(CedeActiveResponseProto {}.encode_to_vec().into())
    }

    async fn graceful_failover(&self, caller: &Caller) -> Result<Bytes, CallError> {
        let requester = self.admit(caller, Admins::check).await?;
        // The semaphore is never closed, so a permit eventually becomes available.
        let _turn = self.graceful_failovers.acquire().await.ok();
        if connection_closed().is_cancelled() {
            return Err(caller_has_left());
        }
        self.controller.graceful_failover(requester).await.map_err(thrown)?;
        Ok(GracefulFailoverResponseProto {}.encode_to_vec().into())
    }

    async fn admit(
        &self,
        caller: &Caller,
        check: fn(&Admins, &Requester) -> Result<(), CallFailure>,
    ) -> Result<Requester, CallError> {
        let requester = Requester {
            user: caller.user.clone(),
            authentication: self.admins.authentication(),
            address: caller.address.ip().to_canonical(),
        };
        let admins = Arc::clone(&self.admins);
        let asking = requester.clone();
        // The group lookup blocks. If it panics, access is denied.
        let verdict =
            task::spawn_blocking(move || check(&admins, &asking)).await.unwrap_or_else(|_| {
                Err(CallFailure::AccessDenied("the access check failed".to_owned()))
            });
        verdict.map_err(thrown)?;
        Ok(requester)
    }
}

fn caller_has_left() -> CallError {
    thrown(CallFailure::ServiceFailed("the caller has closed its connection".to_owned()))
}

fn thrown(failure: CallFailure) -> CallError {
    RpcException::from(failure).into()
}

/// The maximum number of queued or running calls. Hadoop's ZKFC has 3 handlers, each with 100
/// queued calls and one running call.
const MAX_CALLS: usize = 3 + 300;

/// Hadoop's default listen backlog, which is more than a controller ever needs.
const DEFAULT_BACKLOG: i32 = 256;

/// The maximum request size, in bytes. Real requests are a few hundred bytes. Hadoop accepts 128
/// MB.
const MAX_REQUEST_BYTES: usize = 1 << 20;

/// The maximum size of all waiting requests, in bytes.
const MAX_QUEUED_BYTES: usize = 16 << 20;

/// The maximum number of connections, unless `ipc.server.max.connections` is lower.
const MAX_CONNECTIONS: usize = 1024;

/// How long running calls may take to finish after the controller has released its lock and
/// stopped.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(1);

/// Returns the limits of a controller's RPC server.
pub fn server_options(
    conf: &Configuration,
    authorize: Option<Arc<dyn Authorize>>,
) -> Result<ServerOptions, ConfError> {
    let backlog = conf.int_or(IPC_SERVER_LISTEN_QUEUE_SIZE, DEFAULT_BACKLOG)?;
    let connections = conf.int_or(IPC_SERVER_MAX_CONNECTIONS, 0)?;
    Ok(ServerOptions {
        max_queued_calls: MAX_CALLS,
        max_data_length_bytes: MAX_REQUEST_BYTES,
        max_queued_bytes: MAX_QUEUED_BYTES,
        max_connections: match usize::try_from(connections) {
            Ok(limit @ 1..MAX_CONNECTIONS) => limit,
            _ => MAX_CONNECTIONS,
        },
        listen_backlog: u32::try_from(backlog).unwrap_or(DEFAULT_BACKLOG as u32),
        shutdown_grace: SHUTDOWN_TIMEOUT,
        authorize,
        ..ServerOptions::default()
    })
}

#[cfg(test)]
mod tests {
    use hadoop_conf::Environment;

    use super::*;

    #[test]
    fn configuration_can_only_lower_the_connection_limit() {
        let mut conf = Configuration::empty(Environment::empty());
        let limit = |conf: &Configuration| server_options(conf, None).unwrap().max_connections;
        assert_eq!(limit(&conf), MAX_CONNECTIONS);
        conf.set("ipc.server.max.connections", "16", "test");
        assert_eq!(limit(&conf), 16);
        conf.set("ipc.server.max.connections", "5000", "test");
        assert_eq!(limit(&conf), MAX_CONNECTIONS);
    }
}
