//! How long HDFS clients wait for a NameNode whose host is lost, and the settings that shorten the
//! wait.
//!
//! A host that loses power does not reset its TCP connections. A client therefore waits for its own
//! timeouts, no matter how quickly the standby is promoted.

use std::time::Duration;

use futures_util::future::join_all;
use hadoop_conf::keys::{IPC_CLIENT_CONNECT_TIMEOUT, IPC_CLIENT_RPC_TIMEOUT_MS};
use hadoop_conf::{ConfError, Configuration, TimeUnit};
use hadoop_peers::web::{Credentials, HttpClient};
use itertools::Itertools;
use serde_json::Value;
use tokio::time::timeout;

use super::{Finding, Verdict};
use crate::fence::MethodKind;
use crate::settings::client_timeouts::{ClientGeneration, PING_INTERVAL_KEY, PING_KEY};
use crate::settings::keys::GRACEFUL_CONNECT_TIMEOUT;
use crate::settings::{
    ControllerSettings, NameserviceSettings, StartFailure, local_controller_conf,
};

const AREA: &str = "clients";

const BASE_SLEEP_KEY: &str = "dfs.client.failover.sleep.base.millis";
const MAX_SLEEP_KEY: &str = "dfs.client.failover.sleep.max.millis";
const MAX_ATTEMPTS_KEY: &str = "dfs.client.failover.max.attempts";
const MAX_RETRIES_KEY: &str = "dfs.client.retry.max.attempts";
const WRITE_TIMEOUT_KEY: &str = "dfs.qjournal.write-txns.timeout.ms";

const DEFAULT_WRITE_TIMEOUT: Duration = Duration::from_secs(20);

/// The time by which a client's timeout must exceed the NameNode's timeout for a journal write.
const ABORT_MARGIN_MS: u64 = 10_000;

/// The recommended RPC timeout for clients. It must exceed the 20 s after which a NameNode that
/// cannot write aborts. Until then, that NameNode reports success if a client retries an operation.
const RECOMMENDED_CALL_TIMEOUT_MS: u64 = 30_000;
const RECOMMENDED_CONNECT_TIMEOUT_MS: u64 = 2_000;
const RECOMMENDED_BASE_SLEEP_MS: u64 = 100;
const RECOMMENDED_MAX_SLEEP_MS: u64 = 1_000;
/// The recommended number of failover attempts, and of retries. With the recommended sleep time, a
/// client keeps trying for longer than a large NameNode takes to become active or to leave safe mode.
const RECOMMENDED_MAX_ATTEMPTS: u64 = 600;

/// A client that stops retrying sooner than this can fail during a slow failover.
const MIN_RETRY_PERIOD_MS: u64 = 120_000;

/// A default client retries for a little longer than this while a NameNode is in its start-up safe
/// mode.
const MIN_SAFE_MODE_PERIOD_MS: u64 = 100_000;

const DEFAULT_CONNECT_TIMEOUT_MS: u64 = 20_000;

/// Hadoop's default timeout for each step of a journal recovery.
const JOURNAL_RECOVERY_TIMEOUT_MS: u64 = 120_000;

const VERSION_TIMEOUT: Duration = Duration::from_secs(3);

impl ClientGeneration {
    /// Returns the recommended keys that would harm a daemon with the same site files.
    fn keys_only_for_clients(self) -> &'static [&'static str] {
        match self {
            Self::NoTimeout => &[PING_KEY, PING_INTERVAL_KEY],
            Self::PingOnly => &[],
            Self::OptionalTimeout | Self::TimeoutByDefault => &[IPC_CLIENT_RPC_TIMEOUT_MS],
        }
    }

    fn recommended_settings(self, call_timeout_ms: u64) -> Vec<(&'static str, String)> {
        let call_timeout = call_timeout_ms.to_string();
        let mut settings = match self {
            Self::NoTimeout | Self::PingOnly => {
                vec![(PING_KEY, "false".to_owned()), (PING_INTERVAL_KEY, call_timeout)]
            }
            _ => vec![(IPC_CLIENT_RPC_TIMEOUT_MS, call_timeout)],
        };
        if self == Self::PingOnly {
            settings.push((IPC_CLIENT_RPC_TIMEOUT_MS, JOURNAL_RECOVERY_TIMEOUT_MS.to_string()));
        }
        settings.extend([
            (IPC_CLIENT_CONNECT_TIMEOUT, RECOMMENDED_CONNECT_TIMEOUT_MS.to_string()),
            (BASE_SLEEP_KEY, RECOMMENDED_BASE_SLEEP_MS.to_string()),
            (MAX_SLEEP_KEY, RECOMMENDED_MAX_SLEEP_MS.to_string()),
            (MAX_ATTEMPTS_KEY, RECOMMENDED_MAX_ATTEMPTS.to_string()),
            (MAX_RETRIES_KEY, RECOMMENDED_MAX_ATTEMPTS.to_string()),
        ]);
        settings
    }
}

/// Returns the settings that `doctor` recommends for clients of a Hadoop version, or `None` if the
/// version cannot be parsed.
pub fn recommended_settings(version: &str) -> Option<Vec<(&'static str, String)>> {
    Some(ClientGeneration::of_version(version)?.recommended_settings(RECOMMENDED_CALL_TIMEOUT_MS))
}

/// Returns those of the [`recommended_settings`] that the daemons can have too. If a shell method
/// fences, the controllers must keep Hadoop's timeout for connecting.
pub fn settings_for_daemons(
    version: &str,
    has_shell_method: bool,
) -> Option<Vec<(&'static str, String)>> {
    let excluded = keys_only_for_clients(ClientGeneration::of_version(version)?, has_shell_method);
    let settings = recommended_settings(version)?.into_iter();
    Some(settings.filter(|(key, _)| !excluded.contains(key)).collect())
}

fn keys_only_for_clients(
    generation: ClientGeneration,
    has_shell_method: bool,
) -> Vec<&'static str> {
    let connect_timeout = has_shell_method.then_some(IPC_CLIENT_CONNECT_TIMEOUT);
    generation.keys_only_for_clients().iter().copied().chain(connect_timeout).collect()
}

/// The use that the examined site files have.
#[derive(Clone, Copy, Debug, Default)]
struct SiteUse {
    is_namenode_host: bool,
    /// Whether a fencing method is a script or `true`.
    has_shell_method: bool,
    /// The timeout of this host's controller for connecting before such a method, if it has its own.
    own_connect_timeout_ms: Option<u64>,
}

/// The settings in the site files that determine how long a client waits.
#[derive(Debug)]
struct ClientTimeouts {
    /// The RPC timeout, or `None` if the site files do not set it. Its default depends on the
    /// release.
    rpc_timeout_ms: Option<u64>,
    sends_pings: bool,
    ping_interval_ms: u64,
    connect_timeout_ms: u64,
    base_sleep_ms: u64,
    max_sleep_ms: u64,
    max_attempts: u64,
    /// The number of retries of a call that the active NameNode cannot serve yet.
    max_retries: u64,
    /// The time after which a NameNode that cannot write aborts.
    write_timeout_ms: u64,
}

impl ClientTimeouts {
    fn from_conf(conf: &Configuration) -> Result<Self, ConfError> {
        // Hadoop treats a negative timeout as no timeout.
        let read = |key, default| Ok(u64::try_from(conf.int_or(key, default)?).unwrap_or(0));
        let rpc_timeout_ms: Result<_, ConfError> = read(IPC_CLIENT_RPC_TIMEOUT_MS, 0);
        let write_timeout =
            conf.duration_or(WRITE_TIMEOUT_KEY, TimeUnit::Milliseconds, DEFAULT_WRITE_TIMEOUT)?;
        Ok(Self {
            rpc_timeout_ms: (!conf.is_default(IPC_CLIENT_RPC_TIMEOUT_MS))
                .then_some(rpc_timeout_ms?),
            sends_pings: conf.boolean_or(PING_KEY, true)?,
            ping_interval_ms: read(PING_INTERVAL_KEY, 60_000)?,
            connect_timeout_ms: read(IPC_CLIENT_CONNECT_TIMEOUT, 20_000)?,
            base_sleep_ms: read(BASE_SLEEP_KEY, 500)?,
            max_sleep_ms: read(MAX_SLEEP_KEY, 15_000)?,
            max_attempts: read(MAX_ATTEMPTS_KEY, 15)?,
            max_retries: read(MAX_RETRIES_KEY, 10)?,
            write_timeout_ms: write_timeout.as_millis().min(u32::MAX.into()) as u64,
        })
    }

    /// Returns the time after which a call without a response fails, or `None` if only a TCP
    /// timeout applies.
    fn call_timeout_ms(&self, generation: ClientGeneration) -> Option<u64> {
        let rpc_timeout_ms = match generation {
            ClientGeneration::NoTimeout | ClientGeneration::PingOnly => 0,
            ClientGeneration::OptionalTimeout => self.rpc_timeout_ms.unwrap_or(0),
            ClientGeneration::TimeoutByDefault => self.rpc_timeout_ms.unwrap_or(120_000),
        };
        let interval_ms = self.ping_interval_ms;
        match (rpc_timeout_ms, self.sends_pings) {
            (0, true) => None,
            (0, false) => (interval_ms > 0).then_some(interval_ms),
            // The client checks the timeout only when a ping is due.
            (_, true) if (1..rpc_timeout_ms).contains(&interval_ms) => {
                Some(rpc_timeout_ms.next_multiple_of(interval_ms))
            }
            _ => Some(rpc_timeout_ms),
        }
    }

    /// Whether a client can retry an operation on a NameNode that cannot write, but has not aborted.
    fn retries_before_abort(&self, generation: ClientGeneration) -> bool {
        self.call_timeout_ms(generation)
            .is_some_and(|ms| ms < self.write_timeout_ms + ABORT_MARGIN_MS)
    }

    /// Returns the shortest timeout that is safe, and that the client does not round up.
    fn recommended_call_timeout_ms(&self, generation: ClientGeneration) -> u64 {
        let safe_ms = RECOMMENDED_CALL_TIMEOUT_MS.max(self.write_timeout_ms + ABORT_MARGIN_MS);
        match generation {
            ClientGeneration::NoTimeout | ClientGeneration::PingOnly => safe_ms,
            _ => Self { rpc_timeout_ms: Some(safe_ms), ..*self }
                .call_timeout_ms(generation)
                .unwrap_or(safe_ms),
        }
    }

    fn gives_up_early(&self) -> bool {
        self.max_attempts * self.max_sleep_ms < MIN_RETRY_PERIOD_MS
    }

    /// Returns how long a client retries while a NameNode is in its start-up safe mode. The sleep
    /// doubles with each retry.
    fn safe_mode_period_ms(&self) -> u64 {
        let doubling = self.max_retries.min(31);
        let sleeps =
            (1..=doubling).map(|retry| (self.base_sleep_ms << retry).min(self.max_sleep_ms));
        sleeps.sum::<u64>() + (self.max_retries - doubling) * self.max_sleep_ms
    }

    /// Whether a daemon's call has neither pings nor a timeout, so that nothing reveals a dead
    /// connection.
    fn leaves_daemons_waiting(&self, generation: ClientGeneration) -> bool {
        !self.sends_pings
            && match generation {
                ClientGeneration::NoTimeout => true,
                ClientGeneration::PingOnly | ClientGeneration::OptionalTimeout => {
                    self.rpc_timeout_ms.unwrap_or(0) == 0
                }
                ClientGeneration::TimeoutByDefault => self.rpc_timeout_ms == Some(0),
            }
    }

    fn is_adequate(&self, generation: ClientGeneration) -> bool {
        self.call_timeout_ms(generation)
            .is_some_and(|ms| ms <= self.recommended_call_timeout_ms(generation))
            && (1..=RECOMMENDED_CONNECT_TIMEOUT_MS).contains(&self.connect_timeout_ms)
            && self.max_sleep_ms <= RECOMMENDED_MAX_SLEEP_MS
            && !self.gives_up_early()
    }

    fn describe(&self, generation: ClientGeneration) -> String {
        let call = self.call_timeout_ms(generation);
        let call = call.map_or_else(|| "15 minutes or longer".to_owned(), seconds);
        let connect = match self.connect_timeout_ms {
            0 => "about 2 minutes".to_owned(),
            ms => seconds(ms),
        };
        let mut text = format!(
            "with these site files, a connected client waits {call} for an unreachable NameNode \
             host, and a new client waits {connect}"
        );
        if generation <= ClientGeneration::PingOnly
            && self.rpc_timeout_ms.is_some()
            && self.sends_pings
        {
            text += &format!("; this version ignores {IPC_CLIENT_RPC_TIMEOUT_MS} for HDFS");
        }
        if self.gives_up_early() {
            let period = seconds(self.max_attempts * self.max_sleep_ms);
            text += &format!("; a client stops retrying after about {period}");
        } else if self.max_sleep_ms > RECOMMENDED_MAX_SLEEP_MS {
            text += &format!("; retries are up to {} apart", seconds(self.max_sleep_ms));
        } else if self.base_sleep_ms > RECOMMENDED_BASE_SLEEP_MS {
            text += &format!(
                "; {BASE_SLEEP_KEY}={RECOMMENDED_BASE_SLEEP_MS} would shorten the wait after a crash"
            );
        }
        text
    }
}

fn seconds(ms: u64) -> String {
    format!("{} s", Duration::from_millis(ms).as_secs_f64())
}

/// Reports how long clients with these site files wait for a lost host. Clients are assumed to have
/// the Hadoop version of the NameNodes.
pub(super) async fn check(
    conf: &Configuration,
    settings: &NameserviceSettings,
    credentials: &Credentials,
) -> Vec<Finding> {
    let is_namenode_host = !matches!(
        ControllerSettings::from_conf(conf),
        Err(StartFailure::NoNameservice { .. } | StartFailure::NoNameNode { .. })
    );
    let methods = settings.good_namenodes().filter_map(|it| it.fencing_methods.as_deref());
    let mut kinds = methods.flat_map(str::lines).filter_map(MethodKind::of_line);
    let own = local_controller_conf(conf);
    let own_connect_timeout = own.int_or(GRACEFUL_CONNECT_TIMEOUT, -1).ok();
    let site = SiteUse {
        is_namenode_host,
        has_shell_method: kinds.any(|kind| kind != MethodKind::Ssh),
        own_connect_timeout_ms: own_connect_timeout.and_then(|ms| u64::try_from(ms).ok()),
    };
    findings(conf, &settings.name, &read_versions(settings, credentials).await, site)
}

/// Returns the Hadoop versions of the NameNodes whose web servers respond.
async fn read_versions(settings: &NameserviceSettings, credentials: &Credentials) -> Vec<String> {
    let client = HttpClient::new(VERSION_TIMEOUT, credentials);
    let servers = settings.good_namenodes().flat_map(|namenode| namenode.web_servers());
    let versions = servers.map(async |server| {
        let url =
            format!("{server}/jmx?get=Hadoop:service=NameNode,name=NameNodeInfo::SoftwareVersion");
        parse_version(&timeout(VERSION_TIMEOUT, client.page(&url)).await.ok()?.ok()?)
    });
    join_all(versions).await.into_iter().flatten().collect()
}

fn parse_version(jmx_page: &[u8]) -> Option<String> {
    let page: Value = serde_json::from_slice(jmx_page).ok()?;
    Some(page.pointer("/beans/0/SoftwareVersion")?.as_str()?.to_owned())
}

fn findings(
    conf: &Configuration,
    nameservice: &str,
    versions: &[String],
    site: SiteUse,
) -> Vec<Finding> {
    let timeouts = match ClientTimeouts::from_conf(conf) {
        Ok(timeouts) => timeouts,
        Err(error) => {
            let remedy = error.key().map(|key| conf.advice_on(key)).unwrap_or_default();
            return vec![Finding::doubtful(AREA, nameservice, error, remedy)];
        }
    };
    let rows = generations(versions).into_iter().map(|(generation, name)| {
        let (subject, found) = (format!("{nameservice}, {name}"), timeouts.describe(generation));
        let harms = harms(&timeouts, generation, site);
        if harms.is_empty() && timeouts.is_adequate(generation) {
            return Finding::good(AREA, subject, found);
        }
        let call_timeout_ms = timeouts.recommended_call_timeout_ms(generation);
        let finding = Finding {
            properties: generation.recommended_settings(call_timeout_ms),
            ..Finding::doubtful(
                AREA,
                subject,
                harms.iter().chain([&found]).join("; "),
                remedy(generation, call_timeout_ms, site),
            )
        };
        // The clients may have other site files than a NameNode's host.
        match site.is_namenode_host && harms.is_empty() {
            true => finding.at_most(Verdict::Unknown),
            false => finding,
        }
    });
    let own = [check_journal_recovery(conf, &timeouts), check_wait_before_script(&timeouts, site)];
    rows.chain(own.into_iter().flatten().filter(|_| site.is_namenode_host)).collect()
}

/// Describes the ways in which these settings are worse than Hadoop's defaults.
fn harms(timeouts: &ClientTimeouts, generation: ClientGeneration, site: SiteUse) -> Vec<String> {
    let lost_edit = timeouts.retries_before_abort(generation).then(|| {
        format!(
            "a retried operation can report success for a lost edit, because a NameNode that \
             cannot write keeps running for at least {} ({WRITE_TIMEOUT_KEY})",
            seconds(timeouts.write_timeout_ms)
        )
    });
    let period_ms = timeouts.safe_mode_period_ms();
    let safe_mode = (period_ms < MIN_SAFE_MODE_PERIOD_MS).then(|| {
        format!(
            "a write fails after about {} while a NameNode is in its start-up safe mode, because \
             {MAX_RETRIES_KEY} is too low for these sleeps",
            seconds(period_ms)
        )
    });
    // Before 2.7.3, clients have no other way to get a timeout.
    let is_avoidable = generation != ClientGeneration::NoTimeout || site.is_namenode_host;
    let datanode = (timeouts.leaves_daemons_waiting(generation) && is_avoidable).then(|| {
        format!(
            "a DataNode with these site files can miss a rebooted NameNode for two hours, because \
             {PING_KEY} is false and its calls have no timeout"
        )
    });
    [lost_edit, safe_mode, datanode].into_iter().flatten().collect()
}

/// Returns the client generations of the given Hadoop versions, with their names. If no version is
/// recognized, returns all generations.
fn generations(versions: &[String]) -> Vec<(ClientGeneration, String)> {
    let named = |version: &String| {
        Some((ClientGeneration::of_version(version)?, format!("Hadoop {version}")))
    };
    let mut known: Vec<_> = versions.iter().filter_map(named).collect();
    known.sort();
    known.dedup_by_key(|(generation, _)| *generation);
    if known.is_empty() {
        return ClientGeneration::ALL.map(|generation| (generation, generation.to_string())).into();
    }
    known
}

fn remedy(generation: ClientGeneration, call_timeout_ms: u64, site: SiteUse) -> String {
    let place = match keys_only_for_clients(generation, site.has_shell_method).join(" and ") {
        keys if keys.is_empty() => "on all hosts".to_owned(),
        keys => format!("on all hosts, but omit {keys} from the site files of the HDFS daemons"),
    };
    let pings = match generation >= ClientGeneration::OptionalTimeout {
        true => format!("do not set {PING_KEY}, and "),
        false => String::new(),
    };
    format!(
        "for a wait of about {} on {generation}, {pings}add these properties to hdfs-site.xml {place}:",
        seconds(call_timeout_ms)
    )
}

/// Warns if the clients' short timeout would also start a fencing script, or `true`, early.
fn check_wait_before_script(timeouts: &ClientTimeouts, site: SiteUse) -> Option<Finding> {
    let (key, timeout_ms) = match site.own_connect_timeout_ms {
        Some(timeout_ms) => (GRACEFUL_CONNECT_TIMEOUT, timeout_ms),
        None => (IPC_CLIENT_CONNECT_TIMEOUT, timeouts.connect_timeout_ms),
    };
    (site.has_shell_method && (1..DEFAULT_CONNECT_TIMEOUT_MS).contains(&timeout_ms)).then(|| {
        let found = format!(
            "with this timeout, the controller on this host starts the shell method in \
             dfs.ha.fencing.methods after a network partition of {} instead of {}",
            seconds(timeout_ms * 2),
            seconds(DEFAULT_CONNECT_TIMEOUT_MS * 2)
        );
        let remedy = format!(
            "for zkfc-rs, set {GRACEFUL_CONNECT_TIMEOUT}={DEFAULT_CONNECT_TIMEOUT_MS}; for Hadoop's \
             ZKFC, remove {IPC_CLIENT_CONNECT_TIMEOUT} from its site files"
        );
        Finding::doubtful(AREA, key, found, remedy)
    })
}

/// Warns of an RPC timeout that a NameNode would also apply to its calls to JournalNodes.
fn check_journal_recovery(conf: &Configuration, timeouts: &ClientTimeouts) -> Option<Finding> {
    let is_short = |ms: &u64| (1..JOURNAL_RECOVERY_TIMEOUT_MS).contains(ms);
    let limit = seconds(timeouts.rpc_timeout_ms.filter(is_short)?);
    let found = format!(
        "the NameNode on this host also applies this timeout to its calls to JournalNodes, so a \
         failover fails if a step of the journal recovery takes longer than {limit}"
    );
    let remedy = format!(
        "raise {IPC_CLIENT_RPC_TIMEOUT_MS} to {JOURNAL_RECOVERY_TIMEOUT_MS} in the NameNodes' site files; {}",
        conf.advice_on(IPC_CLIENT_RPC_TIMEOUT_MS)
    );
    Some(Finding::doubtful(AREA, IPC_CLIENT_RPC_TIMEOUT_MS, found, remedy))
}

#[cfg(test)]
mod tests;
