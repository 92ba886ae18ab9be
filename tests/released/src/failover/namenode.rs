//! The items of `namenode` in `failover`.

use std::io;
use std::time::Duration;

use axum::http;
use axum::http::StatusCode;
use failover::namenode::{
    CallOptions, Fault, FaultKind, HealthMonitor, HealthReport, HealthSettings, NameNode,
    ServiceStatus, ThreadDump, ThreadDumpError,
};
use failover::types::{Health, NameNodeId, ServiceState};
use hadoop_common::conf::{ConfError, Configuration, HostPort};
use hadoop_common::security::SecurityError;
use hadoop_ipc::client::{Disconnected, HowClosed, Identity, Target};
use hadoop_ipc::kerberos::Login;
use tokio::sync::mpsc::Receiver;

fields!(CallOptions {
    identity: Identity,
    to_journalnodes: Identity,
    connect_timeout: Duration,
    connect_retries: u32,
    connect_retry_interval: Duration,
    max_idle: Duration,
});
fields!(Fault { target: String, kind: FaultKind, message: String });
variants!(FaultKind:
    HealthCheckFailed, ServiceFailed, AccessDenied, NotStartedYet, Standby, Remote, Refused,
    ConnectTimedOut, Unresolved, Unreachable, TimedOut, Broken, Malformed,
);
fields!(HealthReport {
    health: Health, changed: bool, state: Option<ServiceState>, not_ready_reason: Option<String>,
    why: String, detected_after: Duration,
});
fields!(HealthSettings {
    check_interval: Duration,
    sleep_after_disconnect: Duration,
    rpc_timeout: Duration,
    connect_retries: u32,
    connect_retry_interval: Duration,
});
fields!(ServiceStatus { state: ServiceState, not_ready_reason: Option<String> });
fields!(ThreadDump { address: Target, timeout: Duration });
variants!(ThreadDumpError: Connect, TimedOut, Http, Request, Status);
signatures! {
    CallOptions::new(Option<String>) -> CallOptions;
    CallOptions::from_conf(&Configuration, Option<String>) -> Result<CallOptions, ConfError>;
    CallOptions::without_retries(CallOptions) -> CallOptions;
    CallOptions::proved(CallOptions, &Configuration, &Login) -> Result<CallOptions, SecurityError>;
    CallOptions::for_journalnodes(CallOptions) -> CallOptions;
    Fault::may_have_happened(&Fault) -> bool;
    FaultKind::Broken(HowClosed) -> FaultKind;
    HealthMonitor::new(NameNode, HealthSettings) -> (HealthMonitor, Receiver<HealthReport>);
    HealthMonitor::beside(HealthMonitor, HostPort) -> HealthMonitor;
    HealthMonitor::run(HealthMonitor).await -> ();
    HealthSettings::from_conf(&Configuration) -> Result<HealthSettings, ConfError>;
    NameNode::new(NameNodeId, Target, &CallOptions) -> NameNode;
    NameNode::id(&NameNode) -> &NameNodeId;
    NameNode::address(&NameNode) -> &Target;
    NameNode::connect(&NameNode).await -> Result<(), Fault>;
    NameNode::get_service_status(&NameNode, Duration).await -> Result<ServiceStatus, Fault>;
    NameNode::monitor_health(&NameNode, Duration).await -> Result<(), Fault>;
    NameNode::transition_to_active(&NameNode, Duration).await -> Result<(), Fault>;
    NameNode::transition_to_standby(&NameNode, Duration).await -> Result<(), Fault>;
    NameNode::transition_to_observer(&NameNode, Duration).await -> Result<(), Fault>;
    NameNode::disconnected(&NameNode).await -> Option<Disconnected>;
    NameNode::disconnect(&NameNode).await -> ();
    ThreadDump::log(&ThreadDump).await -> ();
    ThreadDump::log_first(&[ThreadDump]).await -> ();
    ThreadDump::fetch(&ThreadDump).await -> Result<String, ThreadDumpError>;
    ThreadDumpError::Connect(io::Error) -> ThreadDumpError;
    ThreadDumpError::TimedOut(Duration) -> ThreadDumpError;
    ThreadDumpError::Http(hyper::Error) -> ThreadDumpError;
    ThreadDumpError::Request(http::Error) -> ThreadDumpError;
    ThreadDumpError::Status(StatusCode) -> ThreadDumpError;
}
