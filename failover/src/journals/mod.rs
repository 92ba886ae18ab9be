//! Evidence that an old active NameNode is down, for use when no fencing method can reach it.
//!
//! [`HostWatch`] probes every known port of the host, and [`Silence`] measures for how long no port
//! has responded. Only after a long enough silence does a [`JournalQuorum`] promise a higher epoch,
//! which prevents all further writes by the old active NameNode. The rules are described in
//! [`EvidencePolicy`](crate::election::EvidencePolicy).

mod journal_quorum;
mod node_report;
mod node_status;

use std::io::{self, ErrorKind};
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use hadoop_conf::HostPort;
use hadoop_ipc::net::{TcpStream, resolve};
use hadoop_process::logging::without_error_codes;
use hadoop_process::task;
use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout};
use tokio_util::task::AbortOnDropHandle;
use tracing::info;

pub(crate) use journal_quorum::{
    EpochPromise, JournalQuorum, NAMENODE_PROTOCOL, journal_of_lease, namespace_info,
};
pub(crate) use node_report::HadoopNodes;

/// The timeout of a probe's connection attempt. It allows for the retransmissions of the SYN after
/// one second and after three seconds.
const CONNECT_TIMEOUT: Duration = Duration::from_millis(3500);

/// The interval between two probes.
const PROBE_INTERVAL: Duration = Duration::from_secs(1);

/// A host watch stops if it is not renewed within this period, because another node will have taken
/// over by then.
const WATCH_TTL: Duration = Duration::from_secs(600);

/// The maximum time to wait for the host to have been unresponsive long enough. After this time,
/// the fencing methods are retried.
const MAX_SILENCE_WAIT: Duration = Duration::from_secs(60);

/// A periodic probe of one host. It keeps running between fencing attempts, until it is dropped.
#[derive(Debug)]
pub(crate) struct HostWatch {
    endpoints: Vec<HostPort>,
    renewed_at: Arc<Mutex<Instant>>,
    silence: watch::Receiver<Silence>,
    _probing: AbortOnDropHandle<()>,
}

impl HostWatch {
    /// Starts probing.
    pub(crate) fn start(endpoints: Vec<HostPort>) -> Self {
        let (reports, silence) = watch::channel(Silence::default());
        let renewed_at = Arc::new(Mutex::new(Instant::now()));
        let probing =
            task::spawn(keep_probing(endpoints.clone(), Arc::clone(&renewed_at), reports));
        Self { endpoints, renewed_at, silence, _probing: AbortOnDropHandle::new(probing) }
    }

    /// Whether the watch is still running.
    pub(crate) fn is_running(&self) -> bool {
        self.silence.has_changed().is_ok()
    }

    /// Whether the watch probes exactly these ports.
    pub(crate) fn watches(&self, endpoints: &[HostPort]) -> bool {
        self.endpoints == endpoints
    }

    /// Extends the lifetime of the watch.
    pub(crate) fn renew(&self) {
        *self.renewed_at.lock() = Instant::now();
    }

    /// Waits up to a minute until the host has been unresponsive for `needed`, or until the probes
    /// fail to confirm that it is unresponsive. The result includes at least one probe that started
    /// after this call.
    pub(crate) async fn await_silence(&self, needed: Duration) -> Silence {
        let now = Instant::now();
        let mut silence = self.silence.clone();
        let is_decided = |silence: &Silence| {
            silence.last_probe.is_some_and(|at| at >= now)
                && (silence.since.is_none()
                    || silence.lasted() >= needed
                    || now.elapsed() >= MAX_SILENCE_WAIT)
        };
        // A watch that has stopped proves nothing.
        silence.wait_for(is_decided).await.map(|silence| silence.clone()).unwrap_or_default()
    }
}

async fn keep_probing(
    endpoints: Vec<HostPort>,
    renewed_at: Arc<Mutex<Instant>>,
    reports: watch::Sender<Silence>,
) {
    let mut is_silent = false;
    while renewed_at.lock().elapsed() < WATCH_TTL {
        let begun = Instant::now();
        let probe = probe_all(&endpoints, CONNECT_TIMEOUT).await;
        if is_silent != (probe == ProbeResult::Silent) {
            is_silent = !is_silent;
            log(&endpoints, &probe);
        }
        reports.send_modify(|silence| silence.note(begun, probe));
        sleep(PROBE_INTERVAL).await;
    }
}

fn log(endpoints: &[HostPort], probe: &ProbeResult) {
    let host = endpoints.first().map_or("no host", |endpoint| endpoint.host.as_str());
    match probe {
        ProbeResult::Silent => {
            info!("{host} is not responding on any port (ports probed: {})", endpoints.len());
        }
        ProbeResult::Answered(why) | ProbeResult::Unclear(why) => {
            info!("{host} is no longer considered unreachable: {why}");
        }
    }
}

/// How long a host has been unresponsive, as proved by probes.
#[derive(Clone, Debug, Default)]
pub(crate) struct Silence {
    since: Option<Instant>,
    /// The start of the latest probe.
    last_probe: Option<Instant>,
    broken: Option<String>,
}

impl Silence {
    /// The maximum gap between two probes. A longer gap restarts the measurement, because this
    /// process may have stalled.
    const MAX_GAP: Duration = Duration::from_secs(10);

    /// Adds the result of a probe that started at `begun`.
    fn note(&mut self, begun: Instant, probe: ProbeResult) {
        let gap = self.last_probe.map(|last_probe| begun.saturating_duration_since(last_probe));
        if let Some(gap) = gap.filter(|gap| *gap > Self::MAX_GAP) {
            self.interrupt(format!(
                "the host was not probed for {} s, so it may have been \
                 reachable during that time",
                gap.as_secs()
            ));
        }
        self.last_probe = Some(begun);
        match probe {
            ProbeResult::Silent => {
                self.since.get_or_insert(begun);
            }
            ProbeResult::Answered(why) | ProbeResult::Unclear(why) => self.interrupt(why),
        }
    }

    /// Returns how long the host had been unresponsive as of the latest probe.
    pub(crate) fn lasted(&self) -> Duration {
        let lasted = self.since.zip(self.last_probe);
        lasted.map_or(Duration::ZERO, |(since, last_probe)| {
            last_probe.saturating_duration_since(since)
        })
    }

    /// Returns the reason why the previous period without responses ended.
    pub(crate) fn broken(&self) -> Option<&str> {
        self.broken.as_deref()
    }

    fn interrupt(&mut self, why: String) {
        self.since = None;
        self.broken = Some(why);
    }
}

/// The result of probing a host.
#[derive(Clone, Debug, PartialEq, Eq)]
enum ProbeResult {
    /// There was no response.
    Silent,
    /// The host responded, even if only by refusing the connection.
    Answered(String),
    /// The probe proves nothing about the host, for example because its name does not resolve.
    Unclear(String),
}

/// Whether none of the endpoints accepts or refuses a connection in time.
pub(crate) async fn is_host_silent(endpoints: &[HostPort], limit: Duration) -> bool {
    probe_all(endpoints, limit).await == ProbeResult::Silent
}

/// Connects to all endpoints concurrently. A single response shows that the host is up. Without a
/// response, a single inconclusive result makes the whole probe inconclusive.
async fn probe_all(endpoints: &[HostPort], probe_timeout: Duration) -> ProbeResult {
    let probes = join_all(endpoints.iter().map(|endpoint| probe(endpoint, probe_timeout))).await;
    worst(probes)
}

fn worst(probes: impl IntoIterator<Item = ProbeResult>) -> ProbeResult {
    let mut all = None;
    for probe in probes {
        match (&all, &probe) {
            (_, ProbeResult::Answered(_)) => return probe,
            (None | Some(ProbeResult::Silent), _) => all = Some(probe),
            _ => {}
        }
    }
    all.unwrap_or_else(|| ProbeResult::Unclear("there is no address to probe".to_owned()))
}

/// Probes one endpoint. The host name is resolved every time, because the host's address may have
/// changed.
async fn probe(endpoint: &HostPort, probe_timeout: Duration) -> ProbeResult {
    match timeout(probe_timeout, resolve(&endpoint.host, endpoint.port)).await {
        Ok(Ok(addresses)) => {
            let probes = addresses.into_iter().map(|address| probe_address(address, probe_timeout));
            worst(join_all(probes).await)
        }
        Ok(Err(error)) => ProbeResult::Unclear(without_error_codes(&error.to_string())),
        Err(_) => ProbeResult::Unclear(format!("the DNS lookup of {} timed out", endpoint.host)),
    }
}

async fn probe_address(address: SocketAddr, probe_timeout: Duration) -> ProbeResult {
    match timeout(probe_timeout, TcpStream::connect(address)).await {
        Err(_) => ProbeResult::Silent,
        Ok(Ok(_)) => ProbeResult::Answered(format!("{address} accepts connections")),
        Ok(Err(error)) => failed(address, &error),
    }
}

fn failed(address: SocketAddr, error: &io::Error) -> ProbeResult {
    let cause = without_error_codes(&error.to_string());
    match error.kind() {
        ErrorKind::TimedOut | ErrorKind::HostUnreachable | ErrorKind::NetworkUnreachable => {
            ProbeResult::Silent
        }
        ErrorKind::ConnectionRefused | ErrorKind::ConnectionReset => {
            ProbeResult::Answered(format!("{address} responded: {cause}"))
        }
        _ => ProbeResult::Unclear(format!("cannot probe {address}: {cause}")),
    }
}

#[cfg(test)]
mod tests {
    use rustix::net::{AddressFamily, SocketType, bind, listen, socket};
    use tokio::net::TcpListener;

    use super::*;

    /// Returns an address that never responds. Connection attempts to a multicast address do not
    /// leave this host.
    fn nowhere() -> HostPort {
        HostPort { host: "224.0.0.1".to_owned(), port: 8020 }
    }

    #[tokio::test]
    async fn probes_are_fresh_and_a_response_resets_the_silence() {
        let taken = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let port = taken.local_addr().unwrap().port();
        let watch = HostWatch::start(vec![nowhere()]);
        let silence = watch.await_silence(PROBE_INTERVAL).await;
        assert!(silence.lasted() >= PROBE_INTERVAL && silence.broken().is_none(), "{silence:?}");
        assert!(watch.watches(&[nowhere()]));
        let answering = HostPort { host: "127.0.0.1".to_owned(), port };
        assert!(!watch.watches(std::slice::from_ref(&answering)));
        let watch = HostWatch::start(vec![nowhere(), answering]);
        let silence = watch.await_silence(PROBE_INTERVAL).await;
        assert_eq!(silence.lasted(), Duration::ZERO);
        assert!(silence.broken().unwrap().contains("accepts connections"), "{silence:?}");
    }

    fn after(probes: &[(u64, ProbeResult)]) -> Silence {
        let start = Instant::now();
        let mut silence = Silence::default();
        for (at, probe) in probes {
            silence.note(start + Duration::from_secs(*at), probe.clone());
        }
        silence
    }

    fn refused() -> ProbeResult {
        ProbeResult::Answered("refused".to_owned())
    }

    #[test]
    fn silence_lasts_from_the_first_probe_to_the_latest() {
        use ProbeResult::Silent;
        assert_eq!(after(&[]).lasted(), Duration::ZERO);
        assert_eq!(after(&[(5, Silent)]).lasted(), Duration::ZERO);
        let probes = [(5, Silent), (9, Silent), (13, Silent)];
        assert_eq!(after(&probes).lasted(), Duration::from_secs(8));
        assert_eq!(after(&probes).broken(), None);
    }

    #[test]
    fn a_response_resets_the_silence() {
        use ProbeResult::Silent;
        let probes = [(0, Silent), (4, refused()), (8, Silent), (12, Silent)];
        assert_eq!(after(&probes).lasted(), Duration::from_secs(4));
        assert_eq!(after(&probes).broken(), Some("refused"));
        assert_eq!(after(&probes[..2]).lasted(), Duration::ZERO);
    }

    #[test]
    fn an_unclear_result_restarts_the_clock() {
        let unclear = ProbeResult::Unclear("no name".to_owned());
        let probes = [(0, ProbeResult::Silent), (4, unclear), (8, ProbeResult::Silent)];
        assert_eq!(after(&probes).lasted(), Duration::ZERO);
    }

    #[test]
    fn a_gap_between_probes_resets_the_silence() {
        let probes =
            [(0, ProbeResult::Silent), (60, ProbeResult::Silent), (64, ProbeResult::Silent)];
        assert_eq!(after(&probes).lasted(), Duration::from_secs(4));
        assert!(after(&probes).broken().unwrap().contains("60 s"));
    }

    const PROBE_TIMEOUT: Duration = Duration::from_millis(300);

    fn endpoint(host: &str, port: u16) -> HostPort {
        HostPort { host: host.to_owned(), port }
    }

    /// Returns a port that neither accepts nor refuses connections, because its listen queue is
    /// full.
    async fn silent_port() -> (impl Sized, u16) {
        let listener = socket(AddressFamily::INET, SocketType::STREAM, None).unwrap();
        bind(&listener, &SocketAddr::from(([127, 0, 0, 1], 0))).unwrap();
        listen(&listener, 0).unwrap();
        let listener = std::net::TcpListener::from(listener);
        let address = listener.local_addr().unwrap();
        let mut queued = Vec::new();
        while let Ok(Ok(stream)) = timeout(PROBE_TIMEOUT, TcpStream::connect(address)).await {
            queued.push(stream);
        }
        ((listener, queued), address.port())
    }

    /// A port that refuses connections. The port of a closed listener would not be reliable: a
    /// child process that another test starts keeps the listener open for a moment.
    const REFUSING_PORT: u16 = 1;

    #[tokio::test]
    async fn a_connect_that_hangs_is_silence() {
        let (_kept, port) = silent_port().await;
        assert_eq!(
            probe_all(&[endpoint("127.0.0.1", port)], PROBE_TIMEOUT).await,
            ProbeResult::Silent
        );
    }

    #[tokio::test]
    async fn refused_and_open_ports_show_that_the_host_is_up() {
        let (_kept, silent) = silent_port().await;
        let open = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let open = open.local_addr().unwrap().port();
        for (port, expected) in [(REFUSING_PORT, "refused"), (open, "accepts connections")] {
            let endpoints = [endpoint("127.0.0.1", silent), endpoint("127.0.0.1", port)];
            let ProbeResult::Answered(text) = probe_all(&endpoints, PROBE_TIMEOUT).await else {
                panic!("{port} did not answer")
            };
            assert!(text.contains(expected), "{text}");
        }
    }

    #[tokio::test]
    async fn unresolvable_name_is_inconclusive_and_does_not_hide_a_response() {
        let (_kept, silent) = silent_port().await;
        let nowhere = endpoint("no-such-host.invalid", 1);
        let result =
            probe_all(&[endpoint("127.0.0.1", silent), nowhere.clone()], PROBE_TIMEOUT).await;
        assert!(matches!(result, ProbeResult::Unclear(_)), "{result:?}");
        let refusing = endpoint("127.0.0.1", REFUSING_PORT);
        let result = probe_all(&[nowhere, refusing], PROBE_TIMEOUT).await;
        assert!(matches!(result, ProbeResult::Answered(_)), "{result:?}");
    }

    #[test]
    fn only_network_errors_count_as_silence() {
        let address = SocketAddr::from(([192, 0, 2, 1], 8020));
        let of = |kind: ErrorKind| failed(address, &io::Error::from(kind));
        for kind in [ErrorKind::TimedOut, ErrorKind::HostUnreachable, ErrorKind::NetworkUnreachable]
        {
            assert_eq!(of(kind), ProbeResult::Silent);
        }
        for kind in [ErrorKind::ConnectionRefused, ErrorKind::ConnectionReset] {
            assert!(matches!(of(kind), ProbeResult::Answered(_)), "{kind}");
        }
        for kind in [ErrorKind::PermissionDenied, ErrorKind::AddrNotAvailable, ErrorKind::Other] {
            assert!(matches!(of(kind), ProbeResult::Unclear(_)), "{kind}");
        }
    }
}
