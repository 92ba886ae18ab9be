//! The daemon's life cycle: start up in the same order as Hadoop's ZKFC, control the NameNode, and
//! fail over at shutdown.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context;
use futures_util::future::BoxFuture;
use hadoop_conf::HostPort;
use hadoop_ipc::kerberos::{Service, controller_auth};
use hadoop_ipc::server::{
    Protocol, Server, ServerOptions, authorize_protocols, disable_call_threads,
};
use hadoop_peers::state::FailedParts;
use hadoop_process::daemon::StopSignal;
use hadoop_process::host::ports::{self, ZKFC};
use hadoop_process::supervisor::{Supervisor, Watchdog};
use hadoop_process::task;
use hadoop_security::{CachedGroups, GroupMapping, SystemGroups, simple_user};
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::{mpsc, watch};
use tokio::task::JoinHandle;
use tokio::time::{Instant, timeout, timeout_at};
use tracing::{error, info, warn};

use crate::election::{self as engine, Stop};
use crate::fence::Fencer;
use crate::monitor::http::StatusServer;
use crate::monitor::overview::{FencingTests, Reporter, credentials};
use crate::namenode::{
    CallOptions, HealthMonitor, HealthReport, NameNode, ReportedRelease, ThreadDump, rpc_target,
};
use crate::rpc::{Admins, PROTOCOL, Reports, ZkfcProtocol, closed_port, server_options};
use crate::runtime::{
    ControllerExit, ControllerHandle, EventLoop, EventLoopParts, NameNodes, Peers,
    keep_lock_of_silent_namenode,
};
use crate::self_fencing::{LeaseEnforcer, LeaseKeeper, RunningKeeper, watchdog};
use crate::settings::{
    ControllerSettings, LOCAL_PAGES, PagesAddress, STATUS_HTTP_ADDRESS, StartFailure, ZKFC_PORT,
    ZooKeeperSettings, pages_for_local_users, pages_for_others,
};
use crate::types::ServiceState;
use crate::zookeeper::{ZooKeeperLock, ZooKeeperSession};

/// The reason why the process exits. The exit statuses match those of Hadoop's ZKFC.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Exit {
    /// A fatal error occurred.
    Failed,
    /// SIGTERM.
    Terminated,
    /// SIGINT.
    Interrupted,
    /// SIGHUP.
    HungUp,
    /// SIGUSR2: the next process takes over, and the NameNode stays active meanwhile.
    Replaced,
}

impl Exit {
    /// Returns the cause of the exit, for the log.
    fn cause(self) -> &'static str {
        match self {
            Self::Failed => "a fatal error",
            Self::Terminated => "SIGTERM",
            Self::Interrupted => "SIGINT",
            Self::HungUp => "SIGHUP",
            Self::Replaced => "SIGUSR2",
        }
    }

    /// Returns the shutdown mode for this exit reason.
    fn stop(self) -> Stop {
        match self {
            Self::Replaced => Stop::Detach,
            _ => Stop::HandOver,
        }
    }

    /// Returns the exit status of the process.
    pub fn status(self) -> u8 {
        match self {
            Self::Failed => 1,
            Self::Terminated => 143,
            Self::Interrupted => 130,
            Self::HungUp => 129,
            Self::Replaced => 140,
        }
    }
}

/// Installs handlers for SIGTERM, SIGINT, SIGHUP and SIGUSR2, and returns a future that completes
/// on the first signal. Call this before reporting readiness, because a signal may follow
/// immediately. If the process ignores SIGTERM, SIGINT or SIGHUP, that signal stays ignored.
pub fn stop_signal() -> io::Result<impl Future<Output = Exit>> {
    let terminate = StopSignal::listen(SignalKind::terminate())?;
    let interrupt = StopSignal::listen(SignalKind::interrupt())?;
    let hang_up = StopSignal::listen(SignalKind::hangup())?;
    let mut replace = signal(SignalKind::user_defined2())?;
    Ok(async move {
        tokio::select! {
            () = terminate.received() => Exit::Terminated,
            () = interrupt.received() => Exit::Interrupted,
            () = hang_up.received() => Exit::HungUp,
            _ = replace.recv() => Exit::Replaced,
        }
    })
}

/// The timeout of a shutdown. Hadoop's scripts kill the process after 5 s, and the session must be
/// closed or the lease withdrawn before then. The engine extends it only to finish a failover.
const STOP_TIMEOUT: Duration = Duration::from_millis(3500);
/// How long calls in progress may take to finish at shutdown. This wait can follow an extended stop
/// of 8 s and 1.5 s for closing the session, and the systemd unit kills the process after 10 s.
const DRAIN_TIMEOUT: Duration = Duration::from_millis(200);

/// The name under which a failure of the HTTP server is reported.
const HTTP_PART: &str = "the HTTP server";

/// A controller that is bound to its port and has a session, but has not joined the election.
pub struct Daemon {
    settings: Arc<ControllerSettings>,
    failed_parts: FailedParts,
    event_loop: EventLoop,
    handle: ControllerHandle,
    monitor: HealthMonitor,
    watchdog: Watchdog,
    rpc: Server,
    http: Option<StatusServer>,
    fencing_tests: FencingTests,
    /// Explains the starts and the silence of the local NameNode.
    local_watch: BoxFuture<'static, ()>,
    peers: Peers,
    keeper: Option<LeaseKeeper>,
    enforcer: LeaseEnforcer,
}

impl Daemon {
    /// Checks the prerequisites and binds the ports, in the same order as Hadoop's ZKFC. The
    /// controller does not contact its peers before [`Daemon::serve`]. `secure` is its Kerberos
    /// identity, if any.
    pub async fn start(
        settings: Arc<ControllerSettings>,
        secure: Option<Service>,
        lock: Arc<ZooKeeperLock>,
        session: Arc<ZooKeeperSession>,
    ) -> Result<Self, StartFailure> {
        check_parent(&settings, session.as_ref()).await?;
        check_fencing(&settings).await?;
        let failed_parts = FailedParts::default();
        settings.disabled.iter().for_each(|feature| failed_parts.set(feature.part, &feature.cause));
        let (handle, mailbox) = ControllerHandle::new(settings.local.id.clone());
        let options = call_options(&settings, secure.as_ref())?;
        let fencing_tests = FencingTests::default();
        let login = secure.as_ref().map(|secure| secure.login().clone());
        let pages = credentials(&settings.conf, login.clone());
        let mut namenodes = NameNodes::new(Arc::clone(&settings), options.clone());
        namenodes.web_credentials = pages.clone();
        let enforcer = namenodes.enforcer.clone();
        let peers = namenodes.peers();
        let reports = Arc::new(Reporter::new(
            handle.clone(),
            fencing_tests.clone(),
            &namenodes,
            failed_parts.clone(),
            &settings,
            &options,
            &pages,
        ));
        let local_watch = reports.local_namenode.clone();
        let local_watch = Box::pin(local_watch.run(Arc::clone(&settings), pages, handle.clone()));
        let rpc = bind_rpc(&settings, secure.as_ref(), &handle, &reports).await?;
        let http = bind_http(&settings, &failed_parts).await;
        let http = http.map(|http| http.showing(reports).logged_in(login));
        let (monitor, health) = health_monitor(&settings, &options)?;
        let controller = handle.clone();
        let monitor = monitor.on_timeout(move |check| controller.report_timeout(check));
        let watchdog = Watchdog::of_process();
        let paused = session.ledger().paused().await.unwrap_or_else(|problem| {
            warn!("cannot determine whether automatic failover is paused: {problem}");
            None
        });
        let own = settings.active_node(rpc.local_addr().port());
        let lock_data = own.encode().into();
        let keeper = settings.self_fencing_journal().map(|journal| {
            LeaseKeeper::new(Arc::clone(&settings), own, journal, &options, enforcer.clone())
        });
        if let Some(keeper) = &keeper {
            keeper.recover(session.as_ref()).await;
        }
        if let Err(error) = keep_lock_of_silent_namenode(&session, &namenodes, lock_data).await {
            warn!("cannot take over the lock from the previous process: {error}");
        }
        let parts = EventLoopParts {
            settings: engine_settings(&settings, rpc.local_addr().port()),
            lock,
            session,
            session_timeout: settings.zookeeper.session_timeout,
            longest_turn: watchdog.longest_turn(),
            namenodes,
            health,
            paused,
        };
        let event_loop = EventLoop::new(parts, mailbox);
        Ok(Self {
            settings,
            failed_parts,
            event_loop,
            handle,
            monitor,
            watchdog,
            rpc,
            http,
            fencing_tests,
            local_watch,
            peers,
            keeper,
            enforcer,
        })
    }

    /// Arranges for a second instance of this binary to start as the lease watchdog when the first
    /// lease begins. See [`watchdog`].
    pub(crate) fn attach_watchdog(&self, generic_options: &[String]) {
        watchdog::attach(&self.enforcer, generic_options);
    }

    /// Returns the address of the RPC server.
    pub fn rpc_address(&self) -> SocketAddr {
        self.rpc.local_addr()
    }

    /// Returns a handle to the controller.
    pub fn handle(&self) -> &ControllerHandle {
        &self.handle
    }

    /// Controls the NameNode until `stop` completes or a fatal error occurs.
    pub async fn serve(self, stop: impl Future<Output = Exit>) -> Exit {
        let Self { event_loop, handle, mut watchdog, rpc, .. } = self;
        let (stopping, stopped) = watch::channel(false);
        info!("serving {} on {}", self.settings.local.id, rpc.local_addr());
        for feature in &self.settings.disabled {
            warn!("{}: {}", feature.consequence, feature.cause);
        }
        let monitor = task::spawn(self.monitor.run());
        // The controller of an active NameNode never fences, so it needs no SSH logins.
        let controller = handle.clone();
        let is_needed = move || controller.service_state() != ServiceState::Active;
        let logins = task::spawn(self.peers.keep_logins(is_needed));
        let fencing_tests =
            task::spawn(self.fencing_tests.run(self.settings, handle.clone(), self.failed_parts));
        let local_watch = task::spawn(self.local_watch);
        let mut parts = vec![task::spawn(rpc.serve(until(stopped.clone())))];
        if let Some(http) = self.http {
            let source = Arc::new(handle.clone());
            parts.push(task::spawn(http.serve(source, until(stopped))));
        }
        let keeper = self.keeper.and_then(|keeper| start_keeper(keeper, &self.enforcer));
        let mut running = task::spawn(event_loop.run(move || watchdog.tick()));
        let supervisor = Supervisor::of_process();
        supervisor.ready();
        let exit = tokio::select! {
            ended = &mut running => failed(ended),
            exit = stop => {
                info!("stopping after {}", exit.cause());
                supervisor.stopping();
                shut_down(exit, &handle, running, keeper.as_ref()).await
            }
        };
        if let Some(keeper) = &keeper {
            keeper.stop().await;
        }
        let _ = stopping.send(true);
        logins.abort();
        fencing_tests.abort();
        local_watch.abort();
        drain(parts).await;
        monitor.abort();
        info!("stopped with status {}", exit.status());
        exit
    }
}

/// Stops the event loop after a signal, while the lease is still being enforced.
async fn shut_down(
    exit: Exit,
    handle: &ControllerHandle,
    running: JoinHandle<ControllerExit>,
    keeper: Option<&RunningKeeper>,
) -> Exit {
    let deadline = Instant::now() + STOP_TIMEOUT;
    handle.stop(exit.stop());
    let ended = running.await;
    // If the whole host is shutting down, the NameNode is about to exit. The lease record must then
    // stay, because no fencing method will reach this host.
    if let Some(keeper) = keeper.filter(|_| exit.stop() == Stop::HandOver) {
        let _ = timeout_at(deadline, keeper.lease_ended()).await;
    }
    match ended {
        Ok(ControllerExit { code: 0, .. }) => exit,
        ended => failed(ended),
    }
}

fn start_keeper(keeper: LeaseKeeper, enforcer: &LeaseEnforcer) -> Option<RunningKeeper> {
    let started = keeper.start();
    started
        .inspect_err(|error| {
            warn!("self-fencing is off, because it failed to start: {error:#}");
            enforcer.record_start_failure(format!("{error:#}"));
        })
        .ok()
}

/// Runs this process as the lease watchdog for its parent controller.
pub(crate) async fn run_watchdog(
    settings: ControllerSettings,
    secure: Option<Service>,
    lock: Arc<ZooKeeperLock>,
) -> anyhow::Result<()> {
    let settings = Arc::new(settings);
    let journal =
        settings.self_fencing_journal().context("self-fencing is disabled in the site files")?;
    let options = call_options(&settings, secure.as_ref())?;
    let own = settings.active_node(settings.local.zkfc_port);
    let enforcer = LeaseEnforcer::default();
    let keeper = LeaseKeeper::new(settings, own, journal, &options, enforcer);
    Ok(watchdog::run(keeper, lock).await?)
}

fn failed(ended: Result<ControllerExit, tokio::task::JoinError>) -> Exit {
    match ended {
        Ok(ControllerExit { text, .. }) => error!("the controller is exiting: {text}"),
        Err(died) => error!("the controller crashed: {died}"),
    }
    Exit::Failed
}

async fn drain(parts: Vec<JoinHandle<()>>) {
    for mut part in parts {
        if timeout(DRAIN_TIMEOUT, &mut part).await.is_err() {
            part.abort();
        }
    }
}

async fn until(mut stopped: watch::Receiver<bool>) {
    let _ = stopped.wait_for(|stopped| *stopped).await;
}

async fn check_parent(
    settings: &ControllerSettings,
    session: &ZooKeeperSession,
) -> Result<(), StartFailure> {
    let ZooKeeperSettings { parent, quorum, .. } = settings.zookeeper.clone();
    match session.parent_exists().await {
        Ok(true) => Ok(()),
        Ok(false) => Err(StartFailure::NoParentZnode { parent }),
        Err(error) => Err(StartFailure::ZooKeeper { quorum, reason: error.to_string() }),
    }
}

/// Checks that a fencing method is configured. Like Hadoop's ZKFC, the controller requires one.
async fn check_fencing(settings: &ControllerSettings) -> Result<(), StartFailure> {
    let namenode = settings.local.id.namenode.clone();
    let fencer = Fencer::for_namenode(&settings.local, &settings.fence_options)
        .map_err(|problem| StartFailure::NoFencer { namenode, reason: problem.to_string() })?;
    fencer.warnings().iter().for_each(|warning| warn!("{warning}"));
    fencer.delete_abandoned_files().await;
    // These problems are not fatal: a missing directory may be created later, and another fencing
    // method may work.
    fencer.obstacles().iter().for_each(|obstacle| warn!("{obstacle}"));
    Ok(())
}

async fn bind_rpc(
    settings: &ControllerSettings,
    secure: Option<&Service>,
    handle: &ControllerHandle,
    reports: &Arc<Reporter>,
) -> Result<Server, StartFailure> {
    let conf = &settings.conf;
    let groups: Arc<dyn GroupMapping> =
        Arc::new(CachedGroups::from_configuration(conf, Arc::new(SystemGroups))?);
    let own = match secure {
        Some(secure) => secure.login().principal().to_owned(),
        None => simple_user(conf).unwrap_or_default(),
    };
    let admins = Arc::new(Admins::from_conf(conf, &own, Arc::clone(&groups))?);
    let rules = authorize_protocols(conf, groups, &[PROTOCOL])?;
    let options = server_options(conf, closed_port(conf).or(rules))?;
    let auth = controller_auth(conf, secure, settings.rpc_bind.port)?;
    let options = ServerOptions { auth, shutdown_grace: DRAIN_TIMEOUT, ..options };
    let protocol = ZkfcProtocol::new(Arc::new(handle.clone()), admins);
    let protocol: Arc<dyn Protocol> =
        Arc::new(protocol.reporting(Arc::clone(reports) as Arc<dyn Reports>));
    let address = resolve(&settings.rpc_bind, ZKFC_PORT).await?;
    let bound = Server::bind(address, options, vec![protocol]).await;
    let bound = bound.inspect(disable_call_threads);
    bound.map_err(|error| bind_failure(address, ZKFC_PORT, &error))
}

/// Binds the port of the status pages. Hadoop's ZKFC has no such port, so a failure is not fatal.
async fn bind_http(
    settings: &ControllerSettings,
    failed_parts: &FailedParts,
) -> Option<StatusServer> {
    let address = match &settings.http_address {
        PagesAddress::Off => return None,
        PagesAddress::Default => return bind_local_pages(settings),
        PagesAddress::Configured(address) => address,
    };
    let bound = bind_configured_pages(settings, address).await;
    bound
        .inspect_err(|failure| {
            let reason = failure.explain(&settings.conf);
            error!("the controller is running without its web pages and metrics: {reason}");
            failed_parts.set(HTTP_PART, failure);
        })
        .ok()
}

async fn bind_configured_pages(
    settings: &ControllerSettings,
    address: &HostPort,
) -> Result<StatusServer, StartFailure> {
    let address = resolve(address, STATUS_HTTP_ADDRESS).await?;
    let bound = StatusServer::bind(address);
    let server = bound.map_err(|error| bind_failure(address, STATUS_HTTP_ADDRESS, &error))?;
    Ok(match pages_for_others(&settings.conf)? {
        Some(pages) => server.open_to_others(pages),
        None => server,
    })
}

/// Binds the default loopback port of the status pages. Failure is not fatal, because another
/// program, such as the controller of another nameservice, may be using the port.
fn bind_local_pages(settings: &ControllerSettings) -> Option<StatusServer> {
    let bound = StatusServer::bind(LOCAL_PAGES);
    let bound = bound.map(|server| match pages_for_local_users(&settings.conf) {
        Some(pages) => server.serving_only(pages),
        None => server,
    });
    bound
        .inspect_err(|error| {
            warn!(
                "cannot serve the overview page on {LOCAL_PAGES}: {error}; set \
                 {STATUS_HTTP_ADDRESS} to an unused address, or to `off` to disable the page"
            );
        })
        .ok()
}

async fn resolve(address: &HostPort, key: &'static str) -> Result<SocketAddr, StartFailure> {
    listen_address(address).await.map_err(|error| {
        let host = &address.host;
        let reason =
            format!("cannot resolve {host}: {error}; add the host name to DNS or /etc/hosts");
        StartFailure::Bind { address: address.to_string(), key, reason }
    })
}

/// Resolves a listen address without blocking the runtime.
pub(crate) async fn listen_address(address: &HostPort) -> io::Result<SocketAddr> {
    let address = address.clone();
    task::spawn_blocking(move || address.listen_address()).await?
}

fn bind_failure(address: SocketAddr, key: &'static str, error: &io::Error) -> StartFailure {
    let reason = ports::explain(ZKFC, address, error).to_string();
    StartFailure::Bind { address: address.to_string(), key, reason }
}

fn call_options(
    settings: &ControllerSettings,
    secure: Option<&Service>,
) -> Result<CallOptions, StartFailure> {
    let conf = &settings.conf;
    let options = CallOptions::from_conf(conf, simple_user(conf))?;
    match secure {
        Some(secure) => options.proved(conf, secure.login()).map_err(StartFailure::Security),
        None => Ok(options),
    }
}

/// Creates the monitor of the local NameNode, which has its own connection.
fn health_monitor(
    settings: &ControllerSettings,
    options: &CallOptions,
) -> Result<(HealthMonitor, mpsc::Receiver<HealthReport>), StartFailure> {
    let target = rpc_target(settings.local.health_address());
    let once = options.clone().without_retries();
    let namenode = NameNode::new(settings.local.id.clone(), target, &once);
    let (monitor, reports) = HealthMonitor::new(namenode, settings.health);
    let release = settings
        .health
        .follows_release
        .then(|| ReportedRelease::new(settings.local.service_address.clone(), once));
    let monitor = monitor.with_web_servers(ThreadDump::of_local(settings), release);
    Ok((monitor.beside(settings.local.service_address.clone()), reports))
}

fn engine_settings(settings: &ControllerSettings, zkfc_port: u16) -> engine::Settings {
    let peers = settings.peers.iter().map(|peer| peer.id.clone()).collect();
    let mut engine = engine::Settings::new(settings.active_node(zkfc_port), peers);
    engine.lock_retries = settings.zookeeper.operation_retries;
    engine.graceful_fence_timeout = settings.transitions.graceful_fence_timeout;
    engine.new_active_timeout = settings.transitions.new_active_timeout;
    engine.stop_timeout = STOP_TIMEOUT;
    engine
}
