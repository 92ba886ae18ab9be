//! How long HDFS clients wait for a NameNode whose host is lost, and the settings that shorten the
//! wait.
//!
//! A host that loses power does not reset its TCP connections. A client therefore waits for its own
//! timeouts, no matter how quickly the standby is promoted. A timeout that is too short loses edits,
//! as [`client_timeouts`](crate::settings::client_timeouts) explains.

use std::time::Duration;

use futures_util::future::join_all;
use hadoop_conf::keys::{IPC_CLIENT_CONNECT_TIMEOUT, IPC_CLIENT_RPC_TIMEOUT_MS};
use hadoop_conf::nameservices::shared_journal;
use hadoop_conf::{ConfError, Configuration};
use hadoop_health::model::NameserviceInfo;
use hadoop_peers::web::{Credentials, HttpClient};
use itertools::Itertools;
use serde_json::Value;
use tokio::time::timeout;

use super::{Finding, Verdict};
use crate::fence::MethodKind;
use crate::settings::client_timeouts::{
    CallTimeouts, ClientGeneration, DEFAULT_CALL_TIMEOUT, PING_INTERVAL_KEY, PING_KEY,
    non_negative, safe_call_timeout,
};
use crate::settings::keys::GRACEFUL_CONNECT_TIMEOUT;
use crate::settings::{
    ControllerSettings, NameserviceSettings, StartFailure, local_controller_conf,
};

const AREA: &str = "clients";

const BASE_SLEEP_KEY: &str = "dfs.client.failover.sleep.base.millis";
const MAX_SLEEP_KEY: &str = "dfs.client.failover.sleep.max.millis";
const MAX_ATTEMPTS_KEY: &str = "dfs.client.failover.max.attempts";
const MAX_RETRIES_KEY: &str = "dfs.client.retry.max.attempts";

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
            _ => &[],
        }
    }

    /// The RPC timeout is set for every generation, because the daemons and newer clients use it.
    fn recommended_settings(self, call_timeout_ms: Option<u64>) -> Vec<(&'static str, String)> {
        let call_timeout = call_timeout_ms.unwrap_or(0).to_string();
        let mut settings = match call_timeout_ms {
            Some(_) if self <= Self::PingOnly => {
                vec![(PING_KEY, "false".to_owned()), (PING_INTERVAL_KEY, call_timeout.clone())]
            }
            _ => vec![(PING_KEY, "true".to_owned())],
        };
        settings.push((IPC_CLIENT_RPC_TIMEOUT_MS, call_timeout));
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

/// Returns the settings that `doctor` recommends for clients of a Hadoop version, if the cluster has
/// `zkfc-rs` and default timeouts. Returns `None` if the version cannot be parsed.
pub fn recommended_settings(version: &str) -> Option<Vec<(&'static str, String)>> {
    let call_timeout_ms = DEFAULT_CALL_TIMEOUT.as_millis() as u64;
    Some(ClientGeneration::of_version(version)?.recommended_settings(Some(call_timeout_ms)))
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
    /// Whether a stall can last, because a NameNode has Hadoop's ZKFC, or the nameservice has no
    /// automatic failover or no JournalNodes.
    lacks_stall_failover: bool,
    /// Whether a controller has not revealed that it is `zkfc-rs`.
    has_unknown_controller: bool,
    /// Whether a fencing method is a script or `true`.
    has_shell_method: bool,
    /// The timeout of this host's controller for connecting before such a method, if it has its own.
    own_connect_timeout_ms: Option<u64>,
}

/// The settings in the site files that determine how long a client waits.
#[derive(Debug)]
struct ClientTimeouts {
    calls: CallTimeouts,
    connect_timeout_ms: u64,
    base_sleep_ms: u64,
    max_sleep_ms: u64,
    max_attempts: u64,
    /// The number of retries of a call that the active NameNode cannot serve yet.
    max_retries: u64,
    /// The shortest safe timeout of a call, or `None` if no timeout is safe.
    safe_timeout: Option<Duration>,
    /// The longest timeout of a NameNode's calls to JournalNodes. The RPC timeout limits them too.
    journal_timeout_ms: u64,
}

impl ClientTimeouts {
    fn from_conf(conf: &Configuration, site: SiteUse) -> Result<Self, ConfError> {
        let read = |key, default| non_negative(conf, key, default);
        let journal_timeouts = conf
            .written()
            .filter(|(key, _)| key.starts_with("dfs.qjournal.") && key.ends_with(".timeout.ms"))
            .filter_map(|(key, _)| non_negative(conf, key, 0).ok());
        Ok(Self {
            calls: CallTimeouts::from_conf(conf)?,
            connect_timeout_ms: read(IPC_CLIENT_CONNECT_TIMEOUT, 20_000)?,
            base_sleep_ms: read(BASE_SLEEP_KEY, 500)?,
            max_sleep_ms: read(MAX_SLEEP_KEY, 15_000)?,
            max_attempts: read(MAX_ATTEMPTS_KEY, 15)?,
            max_retries: read(MAX_RETRIES_KEY, 10)?,
            safe_timeout: safe_call_timeout(conf)?.filter(|_| !site.lacks_stall_failover),
            journal_timeout_ms: journal_timeouts.fold(JOURNAL_RECOVERY_TIMEOUT_MS, u64::max),
        })
    }

    /// Returns the shortest timeout that is safe, and that the client does not round up.
    fn recommended_call_timeout_ms(&self, generation: ClientGeneration) -> Option<u64> {
        let safe_ms = (self.safe_timeout?.as_millis() as u64).max(self.journal_timeout_ms);
        let mut calls = self.calls.with_rpc_timeout(safe_ms);
        calls.sends_pings = true;
        calls.timeout_ms(generation).or(Some(safe_ms))
    }

    /// Describes a client that can retry an operation on a NameNode that cannot commit it.
    fn describe_early_retry(&self, generation: ClientGeneration, site: SiteUse) -> Option<String> {
        // A site cannot be blamed for the default of a release that it may not use.
        let calls = match self.calls.rpc_timeout_ms {
            None if site.lacks_stall_failover
                && generation < ClientGeneration::TimeoutByDefault =>
            {
                self.calls.with_rpc_timeout(0)
            }
            _ => self.calls,
        };
        let (client, ms) = calls.early_retry(self.safe_timeout)?;
        let survival = match self.safe_timeout {
            Some(safe) => format!(
                "can keep answering for {} s. A controller with the same site files does not \
                 fail over from a stall",
                safe.as_secs_f64()
            ),
            None if site.lacks_stall_failover => {
                "can keep answering indefinitely, because this nameservice has Hadoop's ZKFC, \
                 manual failover or shared edits on NFS"
                    .to_owned()
            }
            None => {
                "can keep answering indefinitely, as a timeout of the controller is 0".to_owned()
            }
        };
        Some(format!(
            "a retried operation can report success for a lost edit, because a client of {client} \
             retries after {}, and a NameNode that cannot commit {survival}",
            seconds(ms)
        ))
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
        !self.calls.sends_pings
            && match generation {
                ClientGeneration::NoTimeout => true,
                ClientGeneration::PingOnly | ClientGeneration::OptionalTimeout => {
                    self.calls.rpc_timeout_ms.unwrap_or(0) == 0
                }
                ClientGeneration::TimeoutByDefault => self.calls.rpc_timeout_ms == Some(0),
            }
    }

    fn is_adequate(&self, generation: ClientGeneration) -> bool {
        let [actual, recommended] =
            [self.calls.timeout_ms(generation), self.recommended_call_timeout_ms(generation)];
        actual.unwrap_or(u64::MAX) <= recommended.unwrap_or(u64::MAX)
            && (1..=RECOMMENDED_CONNECT_TIMEOUT_MS).contains(&self.connect_timeout_ms)
            && self.max_sleep_ms <= RECOMMENDED_MAX_SLEEP_MS
            && !self.gives_up_early()
    }

    fn describe(&self, generation: ClientGeneration) -> String {
        let call = self.calls.timeout_ms(generation);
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
            && self.calls.rpc_timeout_ms > Some(0)
            && self.calls.sends_pings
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
    overview: &NameserviceInfo,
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
        lacks_stall_failover: overview.has_manual_failover()
            || overview.namenodes.iter().any(|node| node.controller.is_hadoop())
            || shared_journal(conf, Some(&settings.name)).is_err(),
        has_unknown_controller: (overview.namenodes.iter())
            .any(|node| overview.needs_controller(node) && node.controller.implementation.is_err()),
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
    let timeouts = match ClientTimeouts::from_conf(conf, site) {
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
            if site.has_unknown_controller && timeouts.calls.timeout_ms(generation).is_some() {
                let found = format!(
                    "{found}; that is safe only if all controllers are zkfc-rs, and a controller \
                     could not be queried"
                );
                return Finding::unknown(AREA, subject, found);
            }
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
    let lost_edit = timeouts.describe_early_retry(generation, site);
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

fn remedy(generation: ClientGeneration, call_timeout_ms: Option<u64>, site: SiteUse) -> String {
    let mut omitted = keys_only_for_clients(generation, site.has_shell_method);
    omitted.retain(|key| call_timeout_ms.is_some() || *key == IPC_CLIENT_CONNECT_TIMEOUT);
    let place = match omitted.join(" and ") {
        keys if keys.is_empty() => "on all hosts".to_owned(),
        keys => format!("on all hosts, but omit {keys} from the site files of the HDFS daemons"),
    };
    let goal = match call_timeout_ms {
        Some(ms) => format!("for a wait of about {}", seconds(ms)),
        None => "for calls without a timeout, and short waits between attempts".to_owned(),
    };
    format!("{goal} on {generation}, set these properties in hdfs-site.xml {place}:")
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
    let needed_ms = timeouts.journal_timeout_ms;
    let is_short = |ms: &u64| (1..needed_ms).contains(ms);
    let limit = seconds(timeouts.calls.rpc_timeout_ms.filter(is_short)?);
    let found = format!(
        "the NameNode on this host also applies this timeout to its calls to JournalNodes, so a \
         failover fails if a step of the journal recovery takes longer than {limit}"
    );
    let remedy = format!(
        "raise {IPC_CLIENT_RPC_TIMEOUT_MS} to at least {needed_ms} in the NameNodes' site files; {}",
        conf.advice_on(IPC_CLIENT_RPC_TIMEOUT_MS)
    );
    Some(Finding::doubtful(AREA, IPC_CLIENT_RPC_TIMEOUT_MS, found, remedy))
}

#[cfg(test)]
mod tests;
