use std::future::pending;
use std::net::SocketAddr;
use std::os::unix::net::UnixStream;
use std::path::Path;
use std::pin::pin;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use axum::http::uri::Scheme;
use futures_util::future::join_all;
use hadoop_conf::nameservices::{internal_nameservices, shared_edits_dir};
use hadoop_conf::{Configuration, Fallbacks};
use hadoop_ipc::kerberos::{Service, journal_auth};
use hadoop_ipc::server::{Server, ServerOptions, authorize_protocols};
use hadoop_peers::state::FailedParts;
use hadoop_peers::web::Credentials;
use hadoop_process::supervisor::{Supervisor, Watchdog};
use hadoop_security::{
    CachedGroups, GroupMapping, RpcService, SystemGroups, check_daemon_groups,
    check_sasl_whitelist, simple_user,
};
use journalnode_client::fetch::SegmentFetcher;
use journalnode_log::storage::disk::RealDisk;
use tokio::sync::watch;
use tokio::task::spawn_blocking;
use tokio::time::{sleep, timeout};
use tracing::{error, info, warn};

use super::bind::{bind_rpc, bind_web};
use super::end::{HandOverTrigger, ShutdownCause, SoleOwner, second_signal, unless_hung, until};
use super::handover::{self, HandOverState, Predecessor, Program, Sockets};
use super::{Exit, HandOverRequests, StartError};
use crate::http::{Filter, HttpServer, Site};
use crate::index::{Follower, Index};
use crate::inspect::{self, InspectContext, InspectOptions};
use crate::logging::LogLevels;
use crate::node::{EditsDirectories, JournalNode};
use crate::overview::{OverviewRelay, take_samples};
use crate::restart::{ClusterAccess, RestartCoordinator};
use crate::rpc::{HttpAddress, SERVED_PROTOCOLS};
use crate::scrub::Scrubber;
use crate::settings::{
    HTTP_ADDRESS, HTTPS_ADDRESS, Settings, access, introduced, node_access,
    why_downloads_are_closed,
};
use crate::slow_disk::SlowDiskWatch;
use crate::sync::Syncers;

/// The timeout for in-flight calls at shutdown. Hadoop's scripts kill the process after 5 s.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(3);
/// The timeout for closing the index. The index can be rebuilt, so it must not delay a shutdown.
const INDEX_CLOSE_TIMEOUT: Duration = Duration::from_secs(1);

/// The maximum time to wait for this node to catch up before reporting readiness to the supervisor.
/// The node may first have to wait 11 s for an idle NameNode to close its connections.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(15);

/// The interval between two attempts to read unusable client certificates.
const TLS_RETRY_INTERVAL: Duration = Duration::from_secs(30);

/// A JournalNode that is bound to its ports and ready to serve.
pub struct Daemon {
    node: Arc<JournalNode>,
    rpc: Server,
    http: HttpServer,
    site: Arc<Site>,
    scrubber: Arc<Scrubber>,
    follower: Arc<Follower>,
    inspect: InspectOptions,
    syncers: Arc<Syncers>,
    restarts: Arc<RestartCoordinator>,
    offer: Option<HandOverState>,
    replaceable: Option<(Program, HandOverRequests)>,
    /// After a hand-over, the channel to the previous process. It closes when that process exits.
    predecessor: Option<UnixStream>,
}

impl Daemon {
    /// Checks the edits directories, then binds HTTP, then RPC, in the same order as Hadoop.
    pub async fn start(conf: Configuration, logging: Arc<LogLevels>) -> Result<Self, StartError> {
        let daemon = Self::start_on(conf, logging, Sockets::default()).await?;
        daemon.syncers.serve_at(daemon.rpc_address());
        Ok(daemon)
    }

    /// Takes over from a running process.
    pub async fn succeed(
        conf: Configuration,
        logging: Arc<LogLevels>,
        predecessor: Predecessor,
    ) -> Result<Self, StartError> {
        let (standby, sockets) = predecessor.greeted().await?;
        let read = conf.clone();
        let started = Self::start_on(conf, logging, sockets).await;
        let daemon = match started {
            Ok(daemon) => daemon,
            Err(error) => return Err(standby.refuse(error.explain(&read)).await.into()),
        };
        // The running process may still serve the NameNodes, and must not be replaced by accident.
        if let Some(reason) = why_namenodes_are_refused(read).await {
            let reason = format!("{reason}. To replace the daemon anyway, restart it");
            return Err(standby.refuse(reason).await.into());
        }
        let predecessor = standby.take_over(&daemon.node, &daemon.rpc).await?;
        Ok(Self { predecessor: Some(predecessor), ..daemon })
    }

    async fn start_on(
        mut conf: Configuration,
        logging: Arc<LogLevels>,
        mut sockets: Sockets,
    ) -> Result<Self, StartError> {
        let settings = Settings::from_conf(&conf)?;
        let directories = edits_directories(&settings)?;
        let secure = match settings.kerberos.clone() {
            Some(kerberos) => Some(Service::log_in(kerberos).await?),
            None => None,
        };
        let login = secure.as_ref().map(|secure| secure.login().clone());
        let access = access(&conf, login.as_ref())?;
        if let Some((key, message)) = conf.unenforceable() {
            return Err(StartError::Unenforceable { key, message });
        }
        let credentials = introduced(&conf, &settings.credentials, login.as_ref())?;
        let (to_cluster, user) = node_access(&conf, &credentials, login.as_ref())?;
        let (node, syncers, overview) = assemble_node(&conf, &settings, directories, &to_cluster);
        let http = bind_web(&settings, &conf, &mut sockets).await?;
        let http = http.showing(Arc::new(overview)).logged_in(login);
        if settings.web.http.is_none()
            && let Err(error) = credentials.tls.check().await
        {
            warn!("cannot fetch segments from other nodes over HTTPS: {error}");
            tokio::spawn(report_unusable_tls(credentials.clone(), node.failed_parts.clone()));
        }
        let groups = CachedGroups::from_configuration(&conf, Arc::new(SystemGroups))?;
        let groups: Arc<dyn GroupMapping> = Arc::new(groups);
        let options = ServerOptions {
            auth: journal_auth(&conf, secure.as_ref(), settings.rpc_address.port()).await?,
            authorize: authorize_protocols(&conf, Arc::clone(&groups), &SERVED_PROTOCOLS)?,
            shutdown_grace: DRAIN_TIMEOUT,
            ..settings.rpc.clone()
        };
        let asked = settings.rpc_address;
        let callers = access.filter.as_ref().and_then(Filter::known_callers).map(Arc::clone);
        let web = (HttpAddress::of(http.main_listener()), callers);
        let rpc = bind_rpc(asked, options, &node, web, &mut sockets).await?;
        let address = rpc.local_addr();
        let options = settings.restart;
        let restarts = Arc::new(RestartCoordinator::new(
            &conf,
            Arc::clone(&node),
            address,
            &to_cluster,
            user,
            options,
        ));
        let http = http.with_restarts(Arc::clone(&restarts));
        let offer = HandOverState::pack(&node, &rpc, sockets);
        log_configuration(&conf, &node);
        set_bound_addresses(&mut conf, &http);
        let site = Arc::new(Site {
            node: Arc::clone(&node),
            rpc: rpc.metrics(),
            rpc_address: rpc.local_addr(),
            conf,
            groups,
            logging,
            started: SystemTime::now(),
            bandwidth: settings.transfer_bandwidth,
            access,
        });
        let scrubber = Arc::new(Scrubber::new(Arc::clone(&node), settings.scrub));
        let follower = Arc::new(Follower::new(Arc::clone(&node)));
        Ok(Self {
            node,
            rpc,
            http,
            site,
            scrubber,
            follower,
            inspect: settings.inspect,
            syncers,
            restarts,
            offer,
            replaceable: None,
            predecessor: None,
        })
    }

    /// Returns the address of the RPC server.
    pub fn rpc_address(&self) -> SocketAddr {
        self.rpc.local_addr()
    }

    /// Returns the address of the HTTP server, or the HTTPS address if HTTP is disabled.
    pub fn http_address(&self) -> SocketAddr {
        self.http.local_addr()
    }

    /// Lets the daemon hand over to a new process on request. The new process is started with the
    /// same command line.
    #[must_use]
    pub fn replaceable(self, program: Program, requests: HandOverRequests) -> Self {
        Self { replaceable: Some((program, requests)), ..self }
    }

    /// Serves until `stop` resolves and the quorum no longer needs this node, or until a new
    /// process takes over. Then finishes the requests in flight and releases the directories, or
    /// leaves them to the new process.
    pub async fn serve(mut self, stop: impl Future<Output = Exit>) -> Exit {
        let mut stop = pin!(stop);
        let (stopping, stopped) = watch::channel(false);
        self.log_addresses();
        let inspected = self.inspected();
        let is_hand_over = self.predecessor.is_some();
        let alone = self.start_background_tasks();
        // This must be dropped before the servers stop, because its duplicated descriptors would
        // keep the ports open.
        let replaceable = self.replaceable.zip(self.offer).map(|((program, requests), offer)| {
            HandOverTrigger { program, requests, offer, alone: alone.clone() }
        });
        let rpc = tokio::spawn(watched(self.rpc).serve(until(stopped.clone())));
        let http = tokio::spawn(self.http.serve(self.site, until(stopped.clone())));
        // The socket is not handed over. The new process creates its own after the old process has
        // exited, so a failed hand-over cannot affect the old socket.
        let inspect = inspect::serve(self.inspect, inspected, until(stopped.clone()));
        let inspect = tokio::spawn(alone.clone().then(stopped.clone(), inspect));
        let watch = tokio::spawn(SlowDiskWatch::new(Arc::clone(&self.node)).run());
        let samples = tokio::spawn(take_samples(Arc::clone(&self.node)));
        let scrubber = Arc::clone(&self.scrubber);
        let scrub = async move { scrubber.run().await };
        let scrub = tokio::spawn(alone.clone().then(stopped.clone(), scrub));
        let follower = Arc::clone(&self.follower);
        let index = async move { follower.run().await };
        let index = tokio::spawn(alone.clone().then(stopped, index));
        let cause = ShutdownCause::wait(replaceable, stop.as_mut());
        let end = await_end(&self.restarts, &alone, is_hand_over, cause).await;
        self.node.stop_fetching();
        self.scrubber.stop();
        let _ = stopping.send(true);
        let wind_up = async {
            if let ShutdownCause::Replaced(_) = end {
                self.syncers.stop().await;
            }
            let tasks = join_all([rpc, http, scrub, inspect]);
            for ended in unless_hung("the work in progress", tasks).await.unwrap_or_default() {
                if let Err(panic) = ended {
                    error!("a background task failed: {panic}");
                }
            }
            if let ShutdownCause::Stopped(_) = end {
                unless_hung("closing the journals", self.restarts.close_journals()).await;
            }
        };
        end.while_stopping(wind_up, stop).await;
        // The index is closed last, so that the history includes the shutdown events.
        self.follower.stop();
        if timeout(INDEX_CLOSE_TIMEOUT, index).await.is_err() {
            warn!("the index did not close in {INDEX_CLOSE_TIMEOUT:?}; it will be partly rebuilt");
        }
        watch.abort();
        samples.abort();
        end.exit()
    }

    fn log_addresses(&self) {
        info!("journalnode {}", hadoop_process::command_line::BUILD);
        info!("serving RPC on {}{}", self.rpc_address(), web_addresses(&self.http));
    }

    /// Starts fetching from peers once the previous process has exited. Other tasks that must not
    /// run in both processes at once, such as scrubbing and indexing, use the returned value to
    /// wait for that exit.
    fn start_background_tasks(&mut self) -> SoleOwner {
        let alone = SoleOwner::default();
        match self.predecessor.take() {
            None => alone.set(),
            Some(predecessor) => {
                let alone = alone.clone();
                let syncers = Arc::clone(&self.syncers);
                let address = self.rpc_address();
                tokio::spawn(async move {
                    handover::gone(predecessor).await;
                    syncers.serve_at(address);
                    alone.set();
                });
            }
        }
        alone
    }

    fn inspected(&self) -> InspectContext {
        InspectContext { node: Arc::clone(&self.node), scrubber: Arc::clone(&self.scrubber) }
    }
}

/// Returns the setting that keeps NameNodes from downloading segments or from calling this node.
async fn why_namenodes_are_refused(conf: Configuration) -> Option<String> {
    let check = move || {
        why_downloads_are_closed(&conf)
            .or_else(|| check_sasl_whitelist(&conf, RpcService::Journal))
            .or_else(|| {
                check_daemon_groups(&conf, RpcService::Journal, simple_user(&conf).as_deref())
            })
    };
    spawn_blocking(check).await.unwrap_or_else(|panic| Some(panic.to_string()))
}

/// Keeps the node in sync until `cause` completes, and then until the quorum no longer needs this
/// node.
async fn await_end(
    restarts: &RestartCoordinator,
    alone: &SoleOwner,
    is_hand_over: bool,
    cause: impl Future<Output = ShutdownCause>,
) -> ShutdownCause {
    let supervisor = Supervisor::of_process();
    let rolls = async {
        alone.reached().await;
        restarts.keep_in_sync().await;
    };
    // Wait to catch up before reporting readiness. `systemctl restart` returns as soon as readiness
    // is reported, and the next host to be restarted may be running Hadoop's JournalNode.
    let report_start = async {
        if !is_hand_over {
            let _ = timeout(CATCH_UP_TIMEOUT, restarts.caught_up()).await;
        }
        supervisor.ready();
    };
    let end = tokio::select! {
        biased;
        (_, _, never) = async { tokio::join!(report_start, rolls, pending()) } => never,
        end = cause => end,
    };
    end.announce(&supervisor);
    if let ShutdownCause::Stopped(_) = end {
        restarts.await_safe_shutdown(second_signal()).await;
    }
    end
}

/// Reports the HTTPS client as failed until its certificates can be read.
async fn report_unusable_tls(credentials: Credentials, failed_parts: FailedParts) {
    const PART: &str = "the HTTPS client";
    while let Err(error) = credentials.tls.check().await {
        failed_parts.set(PART, error);
        sleep(TLS_RETRY_INTERVAL).await;
    }
    failed_parts.clear(PART);
}

/// Checks the edits directories that are required at start.
fn edits_directories(settings: &Settings) -> Result<EditsDirectories, StartError> {
    let directories = settings.directories();
    for nameservice in &settings.edits_dirs_at_start {
        directories.base(nameservice.as_deref())?;
    }
    Ok(directories)
}

/// Logs the configuration details that matter to operators. This runs after every step that can
/// fail, so that the first line of the log gives the reason for a failed start.
fn log_configuration(conf: &Configuration, node: &JournalNode) {
    // The key is read again when a journal is first used, but a misspelling should be reported now.
    for nameservice in internal_nameservices(conf).unwrap_or_default() {
        let _ = shared_edits_dir(conf, Some(&nameservice));
    }
    conf.log_warnings();
    for directory in node.directories().used() {
        warn_if_temporary(&directory);
        info!("edits directory: {}", directory.display());
    }
}

/// Builds the node, and the two components that call other servers: the syncers and the overview
/// relay.
fn assemble_node(
    conf: &Configuration,
    settings: &Settings,
    directories: EditsDirectories,
    access: &ClusterAccess,
) -> (Arc<JournalNode>, Arc<Syncers>, OverviewRelay) {
    let ClusterAccess { to_journalnodes: (_, identity), to_namenodes, credentials } = access;
    let syncers = Syncers::new(conf.clone(), settings.sync.clone(), identity.clone());
    let syncers = Arc::new(syncers.with_credentials(credentials));
    // Downloads for a recovery ignore the disk space reserve. The space is reserved for the writer,
    // and a writer cannot start until recovery has completed.
    let fetcher = SegmentFetcher::new(settings.transfer_timeout).with_credentials(credentials);
    let journals = settings.journals.clone();
    let node = JournalNode::new(directories, Arc::new(RealDisk), Arc::new(fetcher), journals);
    let node = node.with_index(Index::new(settings.index.clone()));
    let node = Arc::new(node.with_syncers(Arc::clone(&syncers)));
    let overview = OverviewRelay::with_credentials(
        conf,
        Arc::clone(&node),
        to_namenodes,
        identity,
        credentials,
    );
    (node, syncers, overview)
}

/// Writes the bound addresses back to the configuration, as Hadoop does, so that `/conf` shows
/// them.
fn set_bound_addresses(conf: &mut Configuration, http: &HttpServer) {
    for listener in http.listeners() {
        let is_https = listener.scheme() == Scheme::HTTPS;
        let key = if is_https { HTTPS_ADDRESS } else { HTTP_ADDRESS };
        conf.set(key, &listener.address().to_string(), "programmatically");
    }
}

/// Returns `, HTTP on ADDRESS, HTTPS on ADDRESS`, omitting any disabled port.
fn web_addresses(server: &HttpServer) -> String {
    let each = server.listeners().map(|listener| {
        let scheme = listener.scheme().as_str().to_ascii_uppercase();
        format!(", {scheme} on {}", listener.address())
    });
    each.collect()
}

/// Warns if an edits directory is under `/tmp`. Hadoop uses that location by default, but a reboot
/// can delete the edits stored in it.
fn warn_if_temporary(directory: &Path) {
    if directory.starts_with("/tmp") || directory.starts_with("/var/tmp") {
        warn!(
            "edits directory {} is in a temporary directory, which may be emptied on reboot; set \
             dfs.journalnode.edits.dir to a persistent directory",
            directory.display()
        );
    }
}

/// Connects the RPC server to the watchdog, which checks only that NameNodes can connect. The
/// watchdog ignores disks: a hung disk takes only its own journal out of the quorum,
/// `SlowDiskWatch` reports it, and a restart would lose writes in progress and then wait for the
/// same disk. The watchdog also ignores HTTP, which accepts no connections while slow peers occupy
/// all slots.
fn watched(rpc: Server) -> Server {
    let mut watchdog = Watchdog::of_process();
    match watchdog.longest_turn() {
        Some(every) => rpc.with_heartbeat(every, move || watchdog.tick()),
        None => rpc,
    }
}
