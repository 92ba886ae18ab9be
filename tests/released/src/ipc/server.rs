//! The items of `server` in `hadoop-ipc`.

mod server {
    use std::io;
    use std::io::Read;
    use std::net::{IpAddr, SocketAddr};
    use std::os::fd::OwnedFd;
    use std::sync::Arc;
    use std::time::Duration;

    use bytes::buf::Limit;
    use bytes::{Bytes, BytesMut};
    use futures_util::future::BoxFuture;
    use hadoop_common::conf::Configuration;
    use hadoop_common::security::{GroupMapping, SecurityError};
    use hadoop_ipc::call::{Failure, Response, ResponseTo};
    use hadoop_ipc::frame::FrameError;
    use hadoop_ipc::net;
    use hadoop_ipc::sasl::{ExportedContext, MechanismFactory, SaslError, Wrapper};
    use hadoop_ipc::server::{
        Action, Auth, Authorize, Call, CallError, Caller, CallerState, Carried, CarriedCaller,
        CarriedProtection, CloseReason, Connection, ConnectionSettings, ConnectionState,
        ExportedConnection, HaltError, HandOverControl, IdleRules, IncomingCall, MetricsSnapshot,
        Passage, PassedConnection, Protocol, ProtocolDescriptor, Router, RpcException, RpcMetrics,
        Server, ServerOptions, ServiceLevel, decode_request,
    };

    use crate::any;

    variants!(Action:
        Reply, Wrap, Authorize, Dispatch, Established, Authenticated, AuthenticationFailed,
        AuthorizationFailed, Close,
    );
    fields!(Call { method: String, request: Bytes, caller: Arc<Caller> });
    fields!(Caller { user: Option<String>, address: SocketAddr, protocol: Option<String> });
    fields!(CallerState { user: Option<String>, protocol: Option<String> });
    fields!(CarriedProtection { context: ExportedContext, undecoded: Vec<u8> });
    variants!(CloseReason: Fatal, Http, BadVersion, Frame, Unwrap, OtherRules, EmptyUser);
    fields!(ConnectionSettings {
        max_data_length_bytes: usize, mechanism: Option<Arc<dyn MechanismFactory>>, authorize: bool,
    });
    fields!(ConnectionState {
        greeted: bool, proved: Option<String>, caller: Option<CallerState>, undecoded: Vec<u8>,
    });
    fields!(ExportedConnection { stream: OwnedFd, carried: ConnectionState });
    variants!(HaltError: Busy, Socket);
    fields!(IdleRules {
        threshold_connections: usize,
        max_idle: Duration,
        scan_interval: Duration,
        max_closed_per_scan: usize,
    });
    fields!(IncomingCall { to: ResponseTo, body: Bytes, caller: Arc<Caller> });
    fields!(ProtocolDescriptor {
        name: &'static str, version: u64, pb_class: &'static str, method_hashes: &'static [u32],
    });
    fields!(ServerOptions {
        max_data_length_bytes: usize, max_queued_calls: usize, max_calls_per_connection: usize,
        max_queued_bytes: usize, max_connections: usize, listen_backlog: u32,
        purge_interval: Duration, idle: IdleRules, reuse_addr: bool, max_response_size_bytes: usize,
        shutdown_grace: Duration, auth: Auth, authorize: Option<Arc<dyn Authorize>>,
    });
    signatures! {
        Action::Reply(Response) -> Action;
        Action::Wrap(Arc<dyn Wrapper>) -> Action;
        Action::Authorize(Arc<Caller>) -> Action;
        Action::Dispatch(IncomingCall) -> Action;
        Action::Established(Arc<Caller>) -> Action;
        Action::Close(CloseReason) -> Action;
        CloseReason::Fatal(String) -> CloseReason;
        CloseReason::BadVersion(i8) -> CloseReason;
        CloseReason::Frame(FrameError) -> CloseReason;
        CloseReason::Unwrap(SaslError) -> CloseReason;
        Connection::carry(&Connection) -> Option<ConnectionState>;
        Connection::carry_all(&Connection) -> Option<(ConnectionState, Option<CarriedProtection>)>;
        Connection::resume(ConnectionSettings, SocketAddr, ConnectionState) -> Connection;
        Connection::resume_protected(
            ConnectionSettings, SocketAddr, ConnectionState, CarriedProtection,
        ) -> Connection;
        Connection::new(ConnectionSettings, SocketAddr) -> Connection;
        Connection::peer(&Connection) -> SocketAddr;
        Connection::room(&mut Connection) -> Limit<&mut BytesMut>;
        Connection::push(&mut Connection, &[u8]) -> usize;
        Connection::next_action(&mut Connection) -> Option<Action>;
        Connection::next_call(&mut Connection) -> Option<IncomingCall>;
        Connection::has_actions(&Connection) -> bool;
        Connection::is_wrapped(&Connection) -> bool;
        Connection::authorized(&mut Connection, Result<(), String>) -> ();
        Connection::allocated_bytes(&Connection) -> usize;
        HaltError::Socket(io::Error) -> HaltError;
        HandOverControl::halt(&HandOverControl, Duration).await
            -> Result<Vec<ExportedConnection>, HaltError>;
        HandOverControl::halt_all(&HandOverControl, Duration).await
            -> Result<Vec<(ExportedConnection, Option<CarriedProtection>)>, HaltError>;
        HandOverControl::resume(&HandOverControl) -> ();
        HandOverControl::leave(&HandOverControl) -> ();
        Router::new(Vec<Arc<dyn Protocol>>) -> io::Result<Router>;
        Router::route(&Router, Bytes, Arc<Caller>) -> Result<(Arc<dyn Protocol>, Call), Failure>;
        Server::passage(&Server) -> HandOverControl;
        Server::bind(SocketAddr, ServerOptions, Vec<Arc<dyn Protocol>>).await -> io::Result<Server>;
        Server::on(net::TcpListener, ServerOptions, Vec<Arc<dyn Protocol>>) -> io::Result<Server>;
        Server::local_addr(&Server) -> SocketAddr;
        Server::metrics(&Server) -> Arc<RpcMetrics>;
        Server::listener(&Server) -> io::Result<OwnedFd>;
        Server::hand_over_control(&Server) -> HandOverControl;
        Server::resume_connection(&Server, ExportedConnection) -> io::Result<()>;
        Server::resume_protected(&Server, ExportedConnection, CarriedProtection) -> io::Result<()>;
        ServiceLevel::from_conf(&Configuration, Arc<dyn GroupMapping>)
            -> Result<Option<Arc<dyn Authorize>>, SecurityError>;
    }

    struct CustomAuthorize;

    impl Authorize for CustomAuthorize {
        fn authorize(&self, _: Option<&str>, _: Option<&str>, _: IpAddr) -> Result<(), String> {
            any()
        }
    }

    fn connection_read_from(this: &mut Connection, source: &mut impl Read) -> io::Result<usize> {
        Connection::read_from(this, source)
    }

    struct CustomProtocol;

    impl Protocol for CustomProtocol {
        fn descriptor(&self) -> &ProtocolDescriptor {
            any()
        }

        fn call(self: Arc<Self>, _: Call) -> BoxFuture<'static, Result<Bytes, CallError>> {
            any()
        }
    }

    fn server_telling_turns(
        this: Server,
        every: Duration,
        turned: impl FnMut() + Send + Sync + 'static,
    ) -> Server {
        Server::telling_turns(this, every, turned)
    }

    fn server_with_heartbeat(
        this: Server,
        every: Duration,
        turned: impl FnMut() + Send + Sync + 'static,
    ) -> Server {
        Server::with_heartbeat(this, every, turned)
    }

    async fn server_serve(this: Server, shutdown: impl Future<Output = ()>) {
        Server::serve(this, shutdown).await;
    }
}

mod server_metrics {
    use std::collections::BTreeMap;
    use std::time::Duration;

    use hadoop_ipc::server::metrics::{
        CallTimes, DetailedRate, MetricsSnapshot, Rate, RateMap, RateSnapshot, RpcMetrics,
    };

    fields!(CallTimes {
        enqueue: Duration,
        queue: Duration,
        processing: Duration,
        response: Duration,
    });
    fields!(DetailedRate { processing: RateSnapshot, overall: RateSnapshot });
    fields!(MetricsSnapshot {
        received_bytes: u64, sent_bytes: u64, open_connections: u64,
        open_connections_per_user: BTreeMap<String, u64>, dropped_connections: u64,
        calls_in_flight: u64, call_queue_length: u64, enqueue_time: RateSnapshot,
        queue_time: RateSnapshot, processing_time: RateSnapshot, response_time: RateSnapshot,
        authentication_successes: u64, authentication_failures: u64, authorization_successes: u64,
        authorization_failures: u64, call_successes: u64, total_requests: u64,
        detailed: BTreeMap<String, DetailedRate>,
    });
    fields!(RateSnapshot { count: u64, total_ns: u64 });
    signatures! {
        Rate::add(&Rate, Duration) -> ();
        Rate::snapshot(&Rate) -> RateSnapshot;
        RateMap::add(&RateMap, &str, Duration, Duration) -> ();
        RateMap::snapshot(&RateMap) -> BTreeMap<String, DetailedRate>;
        RpcMetrics::snapshot(&RpcMetrics) -> MetricsSnapshot;
    }
}
