mod idle_connection;
mod login;
mod silence;

use std::io::ErrorKind;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use hadoop_conf::HostPort;
use hadoop_ipc::net;
use idle_connection::IdleConnection;
use login::PeerLogin;
use parking_lot::Mutex;
use silence::is_host_silent;
use tokio::time::{Instant, sleep, sleep_until, timeout};

use super::outage::{Activity, MAX_POLL_GAP, Observation};
use crate::fence::{FenceTarget, PreparedLogin};
use crate::namenode::{self, CallOptions, FaultKind, NameNode, ServiceStatus, rpc_target};
use crate::settings::{ControllerSettings, NameNodeSettings};

/// The number of polls that a NameNode gets from all other controllers per response timeout.
const POLLS_PER_TIMEOUT: u32 = 10;

/// The minimum interval between two polls, however short the response timeout is.
const MIN_POLL_INTERVAL: Duration = Duration::from_millis(50);

/// The interval between two DNS lookups of the NameNode's host. The request to step down uses the
/// resolved address, even while DNS does not respond.
const LOOKUP_INTERVAL: Duration = Duration::from_secs(60);

/// The time within which a running host is expected to accept or refuse a connection.
const HOST_PROBE_TIMEOUT: Duration = Duration::from_millis(250);

/// Another NameNode: its last known state, and the resources prepared in advance for fencing it.
///
/// The NameNode's state is polled continuously. If the active NameNode hangs, the hang is therefore
/// already known when the failover begins.
pub(crate) struct Peer {
    settings: Arc<ControllerSettings>,
    namenode: NameNodeSettings,
    options: CallOptions,
    /// The time since which the NameNode has not responded.
    silent_since: Mutex<Option<Instant>>,
    /// The last time at which neither the NameNode nor its controller responded to a probe.
    host_silent_at: Mutex<Option<Instant>>,
    idle_connection: IdleConnection,
    activity: Mutex<Activity>,
    login: PeerLogin,
}

impl Peer {
    pub(super) fn new(
        settings: &Arc<ControllerSettings>,
        namenode: NameNodeSettings,
        options: &CallOptions,
    ) -> Arc<Self> {
        let mut options = options.clone().without_retries();
        options.connect_timeout = settings.transitions.graceful_connect_timeout;
        Arc::new(Self {
            settings: Arc::clone(settings),
            namenode,
            options,
            silent_since: Mutex::default(),
            host_silent_at: Mutex::default(),
            idle_connection: IdleConnection::default(),
            activity: Mutex::default(),
            login: PeerLogin::default(),
        })
    }

    pub(super) fn namenode(&self) -> &NameNodeSettings {
        &self.namenode
    }

    /// Creates a client for the NameNode at this address.
    pub(super) fn client_at(&self, address: &HostPort) -> NameNode {
        NameNode::new(self.namenode.id.clone(), rpc_target(address), &self.options)
    }

    /// Returns how long the NameNode has been unresponsive.
    pub(super) fn silence(&self) -> Option<Duration> {
        self.silent_since.lock().map(|at| at.elapsed())
    }

    /// Completes once the NameNode has closed a connection and has not responded since, as happens
    /// when its process exits. A firewall resets a connection or drops its packets instead.
    pub(super) async fn hung_up(&self) {
        self.idle_connection.hung_up().await;
    }

    /// Returns the summary of this NameNode's polls.
    pub(super) fn activity(&self) -> Activity {
        *self.activity.lock()
    }

    /// Returns the state of the NameNode at the configured address.
    ///
    /// If the NameNode has already been unresponsive for `limit` and its host does not respond
    /// either, this fails immediately with [`FaultKind::ConnectTimedOut`]. On a running host, the
    /// NameNode gets the full timeout, as with Hadoop's ZKFC: a GC pause may be about to end, or
    /// its controller may be about to resume it.
    pub(super) async fn state(
        &self,
        client: &NameNode,
        limit: Duration,
    ) -> Result<ServiceStatus, namenode::Fault> {
        tokio::select! {
            biased;
            answer = self.request_state(client, limit) => answer,
            silence = self.host_silent_for(limit) => Err(namenode::Fault {
                target: client.address().to_string(),
                kind: FaultKind::ConnectTimedOut,
                message: format!("no response for {:.1} s", silence.as_secs_f32()),
            }),
        }
    }

    /// Waits until the NameNode has been unresponsive for `limit` and its host does not respond
    /// either.
    async fn host_silent_for(&self, limit: Duration) -> Duration {
        let ports = [self.namenode.service_address.clone(), self.namenode.zkfc_address()];
        let ports: Vec<_> = ports.into_iter().filter(|address| address.port != 0).collect();
        loop {
            let silence = self.silent_for(limit).await;
            if is_host_silent(&ports, HOST_PROBE_TIMEOUT).await {
                *self.host_silent_at.lock() = Some(Instant::now());
                return silence;
            }
            sleep(HOST_PROBE_TIMEOUT * 4).await;
        }
    }

    pub(super) async fn port_state(&self, address: &HostPort, limit: Duration) -> PortState {
        if address.port == 0 {
            return PortState::Unknown;
        }
        match self.options.probe(address, limit).await {
            Ok(()) => PortState::Open,
            Err(error) if error.kind() == ErrorKind::ConnectionRefused => PortState::Refused,
            Err(error) if error.kind() == ErrorKind::NotFound => PortState::Unknown,
            Err(_) => PortState::Silent,
        }
    }

    /// Connects to the NameNode's controller, at the given port or else at the configured port.
    pub(super) async fn controller_state(&self, port: Option<u16>, limit: Duration) -> PortState {
        let configured = self.namenode.zkfc_address();
        self.port_state(&HostPort { port: port.unwrap_or(configured.port), ..configured }, limit)
            .await
    }

    /// Whether the host refuses connections to the controller, but not to the NameNode. If the host
    /// refuses both, then either neither process is running or a firewall rejects all connections.
    pub(super) async fn has_dead_controller(&self, port: Option<u16>) -> bool {
        // Repeating the probe would delay every failover after a power loss.
        if self.host_silent_at.lock().is_some_and(|at| at.elapsed() < HOST_PROBE_TIMEOUT) {
            return false;
        }
        let (controller, namenode) = tokio::join!(
            self.controller_state(port, HOST_PROBE_TIMEOUT),
            self.port_state(&self.namenode.service_address, HOST_PROBE_TIMEOUT)
        );
        controller == PortState::Refused && namenode != PortState::Refused
    }

    /// Tries to connect until Hadoop's ZKFC would give up a graceful step that began at `begun`.
    /// Returns true on success. Hadoop's RPC client counts timeouts and other errors separately.
    /// If more than one retry is configured, the other errors get more retries than in Hadoop.
    pub(super) async fn connect_like_hadoop(&self, address: &HostPort, begun: Instant) -> bool {
        let transitions = &self.settings.transitions;
        let limit = self.settings.connect_timeout_before_script;
        let (mut timeouts, mut errors) = (0, 0);
        let mut attempt_limit = limit.saturating_sub(begun.elapsed());
        while let Err(error) = self.options.probe(address, attempt_limit).await {
            let is_timeout = error.kind() == ErrorKind::TimedOut;
            let retries = if is_timeout { &mut timeouts } else { &mut errors };
            if *retries == self.retry_limit(is_timeout) {
                return false;
            }
            *retries += 1;
            attempt_limit = limit;
            if !is_timeout {
                sleep(transitions.connect_retry_pause).await;
            }
        }
        true
    }

    /// Requests the NameNode's state. Connection attempts that get no response are repeated, and
    /// the response has a separate timeout.
    pub(super) async fn request_state(
        &self,
        client: &NameNode,
        limit: Duration,
    ) -> Result<ServiceStatus, namenode::Fault> {
        let transitions = &self.settings.transitions;
        let mut retries = 0;
        let sasl_timeout = limit.max(self.options.connect_timeout);
        while let Err(fault) = client.connect_with_sasl_timeout(sasl_timeout).await {
            let is_timeout = fault.kind != FaultKind::Unreachable;
            if !fault.is_silence() || retries >= self.retry_limit(is_timeout) {
                return Err(fault);
            }
            retries += 1;
            sleep(transitions.connect_retry_pause).await;
        }
        client.get_service_status(limit).await
    }

    /// Returns how often a failed connection attempt is retried. Hadoop retries an error other than
    /// a timeout once, even if the configured number is 0.
    fn retry_limit(&self, is_timeout: bool) -> u32 {
        let configured = self.settings.transitions.graceful_fence_retries;
        if is_timeout { configured } else { configured.max(1) }
    }

    /// Waits until the NameNode has been unresponsive for `limit`.
    async fn silent_for(&self, limit: Duration) -> Duration {
        loop {
            let silence = self.silence().unwrap_or_default();
            if silence >= limit {
                return silence;
            }
            sleep(MIN_POLL_INTERVAL.min(limit)).await;
        }
    }

    /// Polls the NameNode for its state, and watches for its exit, until the future is dropped.
    pub(super) async fn watch(&self) {
        let limit = self.options.connect_timeout;
        let connect = || self.options.connect(&self.namenode.service_address, limit);
        tokio::join!(self.poll(), self.idle_connection.keep_open(connect));
    }

    async fn poll(&self) {
        let address = &self.namenode.service_address;
        let limit = self.settings.transitions.graceful_fence_timeout;
        let pollers = self.settings.peers.len() as u32;
        let period = (limit * pollers / POLLS_PER_TIMEOUT).max(MIN_POLL_INTERVAL);
        let client = self.client_at(address);
        let mut answers = true;
        let mut looked_up = None::<Instant>;
        let mut suspected = None;
        let mut last_poll = Instant::now();
        loop {
            if !answers || looked_up.is_none_or(|at| at.elapsed() >= LOOKUP_INTERVAL) {
                // If the lookup fails, the call below fails too.
                let _ = net::resolve(&address.host, address.port).await;
                looked_up = Some(Instant::now());
            }
            let poll_start = Instant::now();
            let answer = if answers {
                // This poll may fail because this process stalled or because the connection is
                // stale. The next poll uses a new connection.
                client.get_service_status(period).await
            } else {
                let mut answer = pin!(client.get_service_status(limit));
                match timeout(period, answer.as_mut()).await {
                    Ok(answer) => answer,
                    Err(_) => {
                        self.note_silence(suspected.unwrap_or(poll_start));
                        answer.await
                    }
                }
            };
            self.note_poll(&answer, poll_start, period, &mut last_poll);
            let was_silent = !answers;
            answers = !answer.is_err_and(|fault| fault.is_silence());
            if answers {
                *self.silent_since.lock() = None;
            } else if was_silent {
                self.note_silence(suspected.unwrap_or(poll_start));
            } else {
                // This timeout counts only if the next poll confirms it and this process was not
                // stalled.
                suspected = (poll_start.elapsed() < period * 2).then_some(poll_start);
            }
            sleep_until(poll_start + period).await;
        }
    }

    /// Records the result of a poll that began at `poll_start`, and sets `last_poll` to the current
    /// time.
    fn note_poll(
        &self,
        answer: &Result<ServiceStatus, namenode::Fault>,
        poll_start: Instant,
        period: Duration,
        last_poll: &mut Instant,
    ) {
        let now = Instant::now();
        if answer.is_ok() {
            self.idle_connection.note_response();
        }
        let observation = match answer {
            Ok(status) => Observation::of_state(status.state),
            Err(fault) => Observation::of_fault(fault),
        };
        let mut activity = self.activity.lock();
        if now.duration_since(std::mem::replace(last_poll, now)) > period + MAX_POLL_GAP {
            activity.note_gap();
        }
        // A timeout is backdated to the start of the call, unless this process stalled during the
        // call.
        let is_timeout = observation == Observation::Silent && poll_start.elapsed() < period * 2;
        let at = if is_timeout || observation == Observation::Active { poll_start } else { now };
        activity.observe(at, observation);
    }

    fn note_silence(&self, since: Instant) {
        self.silent_since.lock().get_or_insert(since);
    }

    /// Takes the SSH login that was kept open, if it leads to this target.
    pub(super) fn take_login(&self, target: &FenceTarget) -> Option<PreparedLogin> {
        self.login.take_open(target)
    }

    /// Keeps an SSH login open on the NameNode's host while it is needed. Runs until the future is
    /// dropped.
    pub(super) async fn keep_login(&self, is_needed: impl Fn() -> bool) {
        if self.settings.keeps_logins {
            self.login.keep_open(&self.settings, &self.namenode, is_needed).await;
        }
    }
}

/// The result of connecting to a port.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum PortState {
    Open,
    Refused,
    Silent,
    /// The port or the address is not known.
    Unknown,
}
