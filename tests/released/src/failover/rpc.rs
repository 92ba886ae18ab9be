//! The items of `http` and `rpc` in `failover`.

mod http {
    use std::io;
    use std::net::SocketAddr;
    use std::sync::Arc;

    use failover::http::{
        ControllerStatus, Counters, FailoverSummary, SessionStatus, StatusServer, StatusSource,
        StuckFencing,
    };
    use failover::rpc::Reports;
    use failover::types::{ActiveNode, Health, NameNodeId, ServiceState};
    use hadoop_ipc::kerberos::Login;

    use crate::any;

    fields!(ControllerStatus {
        namenode: NameNodeId, elector: &'static str, in_election: bool, paused: bool,
        session: Option<SessionStatus>, lock_owner: Option<ActiveNode>, health: Health,
        health_reason: String, service_state: ServiceState, reported_state: Option<ServiceState>,
        delay_remaining_seconds: f64, stuck_fencing: Option<StuckFencing>,
        breadcrumb_age_seconds: Option<f64>, failovers: Vec<FailoverSummary>, counters: Counters,
    });
    fields!(Counters {
        activations: u64,
        failed_activations: u64,
        fencings: u64,
        failed_fencings: u64,
        cedes: u64,
        graceful_failovers: u64,
        expired_sessions: u64,
        health_changes: u64,
        state_mismatches: u64,
    });
    fields!(FailoverSummary {
        at_ms: u64, from: Option<String>, to: String, reason: String, fenced_by: Option<String>,
        seconds: f64, ok: bool,
    });
    fields!(SessionStatus {
        id: String,
        connected: bool,
        age_seconds: f64,
        lease_remaining_seconds: f64,
    });
    fields!(StuckFencing {
        target: ActiveNode,
        since_seconds: f64,
        attempts: u32,
        reason: String,
        what_to_do: String,
    });
    signatures! {
        StatusServer::telling_others(StatusServer, Vec<String>) -> StatusServer;
        StatusServer::bind(SocketAddr) -> io::Result<StatusServer>;
        StatusServer::open_to_others(StatusServer, Vec<String>) -> StatusServer;
        StatusServer::showing(StatusServer, Arc<dyn Reports>) -> StatusServer;
        StatusServer::logged_in(StatusServer, Option<Login>) -> StatusServer;
        StatusServer::local_addr(&StatusServer) -> SocketAddr;
    }

    async fn status_server_serve(
        this: StatusServer,
        source: Arc<dyn StatusSource>,
        shutdown: impl Future<Output = ()>,
    ) {
        StatusServer::serve(this, source, shutdown).await;
    }

    struct CustomStatusSource;

    impl StatusSource for CustomStatusSource {
        fn status(&self) -> ControllerStatus {
            any()
        }
    }
}

mod rpc {
    use std::net::IpAddr;
    use std::sync::Arc;
    use std::time::Duration;

    use failover::namenode::{CallOptions, Fault};
    use failover::rpc::{
        Admins, CallFailure, ControllerCalls, PeerController, Reports, Requester, ZkfcProtocol,
        server_options,
    };
    use futures_util::future::BoxFuture;
    use hadoop_common::conf::{ConfError, Configuration};
    use hadoop_common::overview::{ControllerReport, Overview, Response};
    use hadoop_common::security::{GroupMapping, SecurityError};
    use hadoop_ipc::client::Target;
    use hadoop_ipc::server::{Authorize, ServerOptions};

    use crate::any;

    variants!(CallFailure: ServiceFailed, AccessDenied, Io, PeerRefused, PeerTimedOut, Unexpected);
    fields!(Requester { user: Option<String>, authentication: &'static str, address: IpAddr });
    signatures! {
        Admins::from_conf(&Configuration, &str, Arc<dyn GroupMapping>)
            -> Result<Admins, SecurityError>;
        Admins::authentication(&Admins) -> &'static str;
        Admins::check(&Admins, &Requester) -> Result<(), CallFailure>;
        CallFailure::ServiceFailed(String) -> CallFailure;
        CallFailure::AccessDenied(String) -> CallFailure;
        CallFailure::Io(String) -> CallFailure;
        CallFailure::PeerRefused(String) -> CallFailure;
        CallFailure::PeerTimedOut(String) -> CallFailure;
        CallFailure::Unexpected(String) -> CallFailure;
        CallFailure::of_peer(&Fault) -> CallFailure;
        CallFailure::java_class(&CallFailure) -> &'static str;
        PeerController::new(Target, &CallOptions) -> PeerController;
        PeerController::address(&PeerController) -> &Target;
        PeerController::cede_active(&PeerController, i32, Duration).await -> Result<(), Fault>;
        PeerController::graceful_failover(&PeerController, Duration).await -> Result<(), Fault>;
        ZkfcProtocol::new(Arc<dyn ControllerCalls>, Arc<Admins>) -> ZkfcProtocol;
        ZkfcProtocol::reporting(ZkfcProtocol, Arc<dyn Reports>) -> ZkfcProtocol;
        server_options(&Configuration, Option<Arc<dyn Authorize>>)
            -> Result<ServerOptions, ConfError>;
    }

    struct CustomControllerCalls;

    impl ControllerCalls for CustomControllerCalls {
        fn cede_active(&self, _: i32, _: Requester) -> BoxFuture<'_, Result<(), CallFailure>> {
            any()
        }

        fn graceful_failover(&self, _: Requester) -> BoxFuture<'_, Result<(), CallFailure>> {
            any()
        }
    }

    struct CustomReports;

    impl Reports for CustomReports {
        fn report(&self) -> ControllerReport {
            any()
        }

        fn tested_report(&self) -> BoxFuture<'_, ControllerReport> {
            any()
        }

        fn overview(&self) -> BoxFuture<'_, Response> {
            any()
        }

        fn last_overview(&self) -> Option<Arc<Overview>> {
            any()
        }
    }
}
