//! NameNode health monitoring. [`HealthMonitor`] queries the NameNode and reports its health, and
//! [`watch`] makes the decisions without I/O.
//!
//! A controller could declare an unresponsive NameNode hung before the health check times out, if
//! the NameNode's process uses no CPU time. However, a JVM with blocked handlers still uses about
//! one clock tick of CPU time per second, and a healthy JVM at a safepoint may use none. The
//! controller therefore uses CPU time only to extend its wait during a transition to active, and
//! never to shorten a wait.

mod release;
mod safepoint;
mod watch;

use std::io::ErrorKind;
use std::net::SocketAddr;
use std::time::Duration;

use hadoop_conf::HostPort;
use hadoop_ipc::client::{ClientError, HowClosed};
use hadoop_ipc::net::TcpStream;
use parking_lot::Mutex;
use safepoint::{completes_transition, recovers_after_timeout};
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep, timeout};
use tracing::{debug, info};
use watch::{Failure, HealthConclusion, HealthWatch, NextCheck, Observation, Probe};

use super::{Fault, FaultKind, NameNode, ServiceStatus, ThreadDump};
use crate::settings::HealthSettings;
use crate::types::{Health, ServiceState};
pub(crate) use release::ReportedRelease;

/// The capacity of the report channel. The controller normally reads reports at once. If the
/// channel fills up, the health checks wait, as they do in Hadoop.
const MAX_WAITING_REPORTS: usize = 64;

/// The timeout for a plain TCP connection probe. A probe that takes longer proves nothing.
const PROBE_TIMEOUT: Duration = Duration::from_secs(1);

/// Monitors one NameNode, at its lifeline address if it has one (Hadoop's `HealthMonitor`).
///
/// Each check queries the state, then the health, on one connection. Between two checks the
/// connection itself is watched: it breaks when the NameNode is killed.
pub struct HealthMonitor {
    namenode: NameNode,
    settings: HealthSettings,
    /// The address on which the NameNode's process listens, if it runs on this host.
    process: Option<HostPort>,
    /// The addresses at which the NameNode's web server may listen.
    web_servers: Vec<ThreadDump>,
    /// The release that decides whether the web servers are used; `None` if they always are.
    release: Option<ReportedRelease>,
    watch: HealthWatch,
    reports: mpsc::Sender<HealthReport>,
    /// The status from the current check.
    status: Option<ServiceStatus>,
    /// The remote address of the connection that broke.
    broken_peer: Option<SocketAddr>,
    /// The time at which the current problem was first observed.
    first_sign: Option<Instant>,
    /// The callback for timeouts. It is set if the engine decides how to interpret them.
    on_timeout: Option<Box<dyn Fn(TimedOutCheck) + Send + Sync>>,
    /// The start time of the latest call.
    last_call: Mutex<Instant>,
}

/// A health check that got no response in time.
#[derive(Clone, Debug)]
pub(crate) struct TimedOutCheck {
    /// The start of the call.
    pub(crate) since: Instant,
    pub(crate) why: String,
}

impl HealthMonitor {
    /// Creates a monitor and the receiver of its reports. Pass a separate [`NameNode`] without
    /// retries, because the monitor itself retries failed connection attempts.
    pub fn new(
        namenode: NameNode,
        settings: HealthSettings,
    ) -> (Self, mpsc::Receiver<HealthReport>) {
        let (reports, receiver) = mpsc::channel(MAX_WAITING_REPORTS);
        let watch = HealthWatch::new(settings);
        let monitor = Self {
            namenode,
            settings,
            process: None,
            web_servers: Vec::new(),
            release: None,
            watch,
            reports,
            status: None,
            broken_peer: None,
            first_sign: None,
            on_timeout: None,
            last_call: Mutex::new(Instant::now()),
        };
        (monitor, receiver)
    }

    /// Names the address of the local process, whose CPU time shows whether a NameNode that does
    /// not respond at startup is working on a transition.
    #[must_use]
    pub fn beside(self, process: HostPort) -> Self {
        Self { process: Some(process), ..self }
    }

    /// Gives a NameNode more time after a timeout if its web server does not respond either,
    /// unless the ZKFC of the NameNode's `release` would not.
    pub(crate) fn with_web_servers(
        self,
        web_servers: Vec<ThreadDump>,
        release: Option<ReportedRelease>,
    ) -> Self {
        Self { web_servers, release, ..self }
    }

    /// Passes every timeout to `listener` instead of reporting the NameNode as not responding. Only
    /// the engine can determine whether the controller itself caused the timeout.
    pub(crate) fn on_timeout(
        self,
        listener: impl Fn(TimedOutCheck) + Send + Sync + 'static,
    ) -> Self {
        Self { on_timeout: Some(Box::new(listener)), ..self }
    }

    /// Checks the health until the receiver of the reports is dropped.
    pub async fn run(mut self) {
        let mut then = NextCheck::After(Duration::ZERO);
        loop {
            let seen = match then {
                NextCheck::After(pause) => match self.pause(pause).await {
                    Some(disconnected) => disconnected,
                    None => self.observe().await,
                },
                NextCheck::Probe(pause) => {
                    sleep(pause).await;
                    Observation::Probed(self.probe().await)
                }
            };
            debug!(namenode = %self.namenode.id(), ?seen, "health");
            if self.reports.is_closed() {
                return;
            }
            let next = self.watch.step(seen);
            then = next.then;
            if let Some(settled) = next.settled
                && !self.settle(settled).await
            {
                return;
            }
        }
    }

    /// Waits for `pause`. Returns early with an observation if the connection closes.
    ///
    /// Nothing is sent meanwhile. A request that reaches a dying process turns its close into a
    /// reset, which needs a second probe.
    async fn pause(&mut self, pause: Duration) -> Option<Observation> {
        if pause.is_zero() {
            return None;
        }
        let ended = tokio::select! {
            () = sleep(pause) => return None,
            () = self.reports.closed() => return None,
            Some(ended) = self.namenode.disconnected() => ended,
            // Without a connection there is nothing to watch: `disconnected` is disabled.
        };
        self.begin();
        self.discard_broken_connection().await;
        let how = match &ended.error {
            ClientError::Closed(closed) => closed.how,
            _ => HowClosed::Broken,
        };
        Some(Observation::Disconnected(how, ended.error.to_string()))
    }

    async fn observe(&mut self) -> Observation {
        self.begin();
        match self.query_state_and_health().await {
            Ok(()) => Observation::Passed,
            Err(fault) => self.failed(fault).await,
        }
    }

    async fn failed(&mut self, fault: Fault) -> Observation {
        match fault.kind {
            FaultKind::HealthCheckFailed => Observation::Unhealthy(fault.message),
            _ if fault.is_worth_another_connect() => {
                Observation::Failed(Failure::Unconnected, fault.to_string())
            }
            FaultKind::NotStartedYet => Observation::Failed(Failure::Busy, fault.to_string()),
            FaultKind::Broken(how) => {
                self.discard_broken_connection().await;
                Observation::Failed(Failure::Broken(how), fault.to_string())
            }
            FaultKind::TimedOut | FaultKind::ConnectTimedOut if self.on_timeout.is_some() => {
                self.pass_on_timeout(&fault).await;
                Observation::TimeoutPassedOn
            }
            _ => Observation::Failed(Failure::Other, fault.to_string()),
        }
    }

    /// Remembers the address of the broken connection, and discards the connection. If the client
    /// kept it, the next pause would observe the same break again, and end before the retry is due.
    async fn discard_broken_connection(&mut self) {
        // A connection that breaks during its handshake leaves no address.
        self.broken_peer = self.namenode.peer().await.or(self.broken_peer);
        self.namenode.disconnect().await;
    }

    async fn pass_on_timeout(&mut self, fault: &Fault) {
        let since = *self.last_call.lock();
        let check = TimedOutCheck { since, why: fault.to_string() };
        let lacks_dumps = self.release.as_mut().is_some_and(ReportedRelease::lacks_thread_dumps);
        let web_servers = if lacks_dumps { &[][..] } else { &self.web_servers };
        let namenode = &self.namenode;
        let process = self.process.as_ref();
        let recovery = async {
            recovers_after_timeout(namenode, web_servers).await
                || self.watch.is_initializing() && completes_transition(namenode, process).await
        };
        if !recovery.await {
            self.on_timeout.iter().for_each(|listener| listener(check.clone()));
        }
        (self.first_sign, self.status, self.broken_peer) = (None, None, None);
        self.namenode.disconnect().await;
    }

    async fn query_state_and_health(&mut self) -> Result<(), Fault> {
        let limit = self.settings.rpc_timeout;
        self.status = None;
        let status = self.call(self.namenode.get_service_status(limit)).await?;
        // Like Hadoop, do not report this status if the health call gets no response.
        let health = self.call(self.namenode.monitor_health(limit)).await;
        let answered = match &health {
            Ok(()) => true,
            Err(fault) => fault.kind == FaultKind::HealthCheckFailed,
        };
        self.status = answered.then_some(status);
        health
    }

    async fn call<T>(&self, call: impl Future<Output = Result<T, Fault>>) -> Result<T, Fault> {
        *self.last_call.lock() = Instant::now();
        call.await
    }

    /// Checks whether a process listens at the address of the broken connection.
    async fn probe(&self) -> Probe {
        let Some(peer) = self.broken_peer else { return Probe::Unclear };
        match timeout(PROBE_TIMEOUT, TcpStream::connect(peer)).await {
            Ok(Ok(_)) => Probe::Accepted,
            Ok(Err(error)) if error.kind() == ErrorKind::ConnectionRefused => Probe::Refused,
            Ok(Err(_)) | Err(_) => Probe::Unclear,
        }
    }

    fn begin(&mut self) {
        self.first_sign.get_or_insert_with(Instant::now);
    }

    /// Sends a health report. Returns false if the receiver has been dropped.
    async fn settle(&mut self, settled: HealthConclusion) -> bool {
        let HealthConclusion { health, changed, why } = settled;
        let detected_after = self.first_sign.take().map_or(Duration::ZERO, |sign| sign.elapsed());
        let status = self.status.take();
        self.broken_peer = None;
        if health == Health::NotResponding {
            self.namenode.disconnect().await;
            if !changed {
                return !self.reports.is_closed();
            }
        }
        if changed {
            self.release
                .iter_mut()
                .filter(|_| health != Health::NotResponding)
                .for_each(ReportedRelease::refresh);
            let namenode = self.namenode.id();
            info!(%namenode, %health, why, ?detected_after, "entering health state");
        }
        let report = HealthReport {
            health,
            changed,
            state: status.as_ref().map(|status| status.state),
            not_ready_reason: status.and_then(|status| status.not_ready_reason),
            why,
            detected_after,
        };
        self.reports.send(report).await.is_ok()
    }
}

/// The result of one health check.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HealthReport {
    /// The health of the NameNode.
    pub health: Health,
    /// Whether the health differs from the previous report. Repeated checks of a NameNode that does
    /// not respond are not reported.
    pub changed: bool,
    /// The state that the NameNode reported, if any.
    pub state: Option<ServiceState>,
    /// Why the NameNode is not ready to become active, if it gave a reason.
    pub not_ready_reason: Option<String>,
    /// Why the NameNode is not healthy, in one line; empty if it is healthy.
    pub why: String,
    /// The time from the first symptom (the connection broke, or the failing call began) to this
    /// report.
    pub detected_after: Duration,
}

#[cfg(test)]
mod tests {
    use hadoop_conf::{Configuration, Environment};

    use super::*;

    #[test]
    fn fc_085_check_intervals_default_to_hadoops_values() {
        let mut conf = Configuration::empty(Environment::empty());
        assert_eq!(crate::settings::timing::health(&conf).unwrap(), HealthSettings::default());
        conf.set("ha.health-monitor.rpc-timeout.ms", "5000", "test");
        let read = crate::settings::timing::health(&conf).unwrap();
        assert_eq!(read.rpc_timeout, Duration::from_secs(5));
    }

    /// With a timeout of zero, even a healthy NameNode would respond too late.
    #[test]
    fn a_timeout_of_0_means_no_limit() {
        let mut conf = Configuration::empty(Environment::empty());
        conf.set("ha.health-monitor.rpc-timeout.ms", "0", "test");
        let read = crate::settings::timing::health(&conf).unwrap();
        assert!(read.rpc_timeout > Duration::from_secs(24 * 3600), "{:?}", read.rpc_timeout);
    }
}
