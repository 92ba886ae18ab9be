//! How long HDFS clients wait for a NameNode whose host is lost, and the settings that shorten the
//! wait.
//!
//! A host that loses power does not reset its TCP connections. A client therefore waits for its own
//! timeouts, no matter how quickly the standby is promoted.

use std::time::Duration;

use futures_util::future::join_all;
use hadoop_conf::keys::{IPC_CLIENT_CONNECT_TIMEOUT, IPC_CLIENT_RPC_TIMEOUT_MS};
use hadoop_conf::{ConfError, Configuration, TimeUnit};
use hadoop_health::web::{Credentials, HttpClient};
use serde_json::Value;
use tokio::time::timeout;

use super::{Finding, Verdict};
use crate::settings::{ControllerSettings, NameserviceSettings, StartFailure};

const AREA: &str = "clients";

const PING_KEY: &str = "ipc.client.ping";
const PING_INTERVAL_KEY: &str = "ipc.ping.interval";
const BASE_SLEEP_KEY: &str = "dfs.client.failover.sleep.base.millis";
const MAX_SLEEP_KEY: &str = "dfs.client.failover.sleep.max.millis";
const MAX_ATTEMPTS_KEY: &str = "dfs.client.failover.max.attempts";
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
/// The recommended number of failover attempts. With the recommended sleep time, a client keeps
/// retrying for longer than a large NameNode takes to become active.
const RECOMMENDED_MAX_ATTEMPTS: u64 = 600;

/// A client that stops retrying sooner than this can fail during a slow failover.
const MIN_RETRY_PERIOD_MS: u64 = 120_000;

/// Hadoop's default timeout for each step of a journal recovery.
const JOURNAL_RECOVERY_TIMEOUT_MS: u64 = 120_000;

const VERSION_TIMEOUT: Duration = Duration::from_secs(3);

/// A group of Hadoop releases whose HDFS clients have identical timeout behavior.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, derive_more::Display)]
enum ClientGeneration {
    /// The HDFS client ignores the RPC timeout. A call times out only if pings are disabled.
    #[display("Hadoop 2.7")]
    PingOnly,
    /// The RPC timeout works, but is disabled by default.
    #[display("Hadoop 2.8 to 3.3")]
    OptionalTimeout,
    /// The RPC timeout is two minutes by default.
    #[display("Hadoop 3.4 and later")]
    TimeoutByDefault,
}

impl ClientGeneration {
    const ALL: [Self; 3] = [Self::PingOnly, Self::OptionalTimeout, Self::TimeoutByDefault];

    /// Parses a version such as `3.4.3` or `2.6.0-cdh5.16.2`.
    fn of_version(version: &str) -> Option<Self> {
        let mut numbers = version.split('.').map(|number| number.parse::<u32>().ok());
        Some(match (numbers.next()??, numbers.next()??) {
            release if release < (2, 8) => Self::PingOnly,
            release if release < (3, 4) => Self::OptionalTimeout,
            _ => Self::TimeoutByDefault,
        })
    }

    fn recommended_settings(self, call_timeout_ms: u64) -> Vec<(&'static str, String)> {
        let call_timeout = call_timeout_ms.to_string();
        let mut settings = match self {
            Self::PingOnly => {
                vec![(PING_KEY, "false".to_owned()), (PING_INTERVAL_KEY, call_timeout)]
            }
            _ => vec![(IPC_CLIENT_RPC_TIMEOUT_MS, call_timeout)],
        };
        settings.extend([
            (IPC_CLIENT_CONNECT_TIMEOUT, RECOMMENDED_CONNECT_TIMEOUT_MS.to_string()),
            (BASE_SLEEP_KEY, RECOMMENDED_BASE_SLEEP_MS.to_string()),
            (MAX_SLEEP_KEY, RECOMMENDED_MAX_SLEEP_MS.to_string()),
            (MAX_ATTEMPTS_KEY, RECOMMENDED_MAX_ATTEMPTS.to_string()),
        ]);
        settings
    }
}

/// Returns the settings that `doctor` recommends for clients of a Hadoop version, or `None` if the
/// version cannot be parsed.
pub fn recommended_settings(version: &str) -> Option<Vec<(&'static str, String)>> {
    Some(ClientGeneration::of_version(version)?.recommended_settings(RECOMMENDED_CALL_TIMEOUT_MS))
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
            write_timeout_ms: write_timeout.as_millis().min(u32::MAX.into()) as u64,
        })
    }

    /// Returns the time after which a call without a response fails, or `None` if only a TCP
    /// timeout applies.
    fn call_timeout_ms(&self, generation: ClientGeneration) -> Option<u64> {
        let rpc_timeout_ms = match generation {
            ClientGeneration::PingOnly => 0,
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
            ClientGeneration::PingOnly => safe_ms,
            _ => Self { rpc_timeout_ms: Some(safe_ms), ..*self }
                .call_timeout_ms(generation)
                .unwrap_or(safe_ms),
        }
    }

    fn gives_up_early(&self) -> bool {
        self.max_attempts * self.max_sleep_ms < MIN_RETRY_PERIOD_MS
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
        if generation == ClientGeneration::PingOnly && self.rpc_timeout_ms.is_some() {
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
    findings(conf, &settings.name, &read_versions(settings, credentials).await, is_namenode_host)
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
    is_namenode_host: bool,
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
        let remedy = remedy(generation, timeouts.recommended_call_timeout_ms(generation));
        if timeouts.retries_before_abort(generation) {
            let found = format!(
                "a retried operation can report success for a lost edit, because a NameNode that \
                 cannot write keeps running for at least {} ({WRITE_TIMEOUT_KEY}); {found}",
                seconds(timeouts.write_timeout_ms)
            );
            return Finding::doubtful(AREA, subject, found, remedy);
        }
        if timeouts.is_adequate(generation) {
            return Finding::good(AREA, subject, found);
        }
        let finding = Finding::doubtful(AREA, subject, found, remedy);
        // Limit the severity on a NameNode host. Client settings do not belong in its site files,
        // and the clients' own site files are not available on it.
        if is_namenode_host { finding.at_most(Verdict::Unknown) } else { finding }
    });
    rows.chain(check_journal_recovery(conf, &timeouts).filter(|_| is_namenode_host)).collect()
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

fn remedy(generation: ClientGeneration, call_timeout_ms: u64) -> String {
    let settings = generation.recommended_settings(call_timeout_ms);
    let settings: Vec<_> = settings.iter().map(|(key, value)| format!("{key}={value}")).collect();
    format!(
        "for a wait of about {}, set {} in the clients' site files. Do not set \
         {IPC_CLIENT_RPC_TIMEOUT_MS} in the NameNodes' site files, where it would also apply to journal \
         recovery",
        seconds(call_timeout_ms),
        settings.join(", ")
    )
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
        "set {IPC_CLIENT_RPC_TIMEOUT_MS} in the clients' site files only; {}",
        conf.advice_on(IPC_CLIENT_RPC_TIMEOUT_MS)
    );
    Some(Finding::doubtful(AREA, IPC_CLIENT_RPC_TIMEOUT_MS, found, remedy))
}

#[cfg(test)]
mod tests {
    use hadoop_conf::Environment;

    use super::*;

    fn check(settings: &[(&str, &str)], versions: &[&str], is_namenode_host: bool) -> Vec<Finding> {
        let mut conf = Configuration::empty(Environment::empty());
        settings.iter().for_each(|(key, value)| conf.set(key, value, "test"));
        let versions: Vec<_> = versions.iter().map(ToString::to_string).collect();
        findings(&conf, "ns", &versions, is_namenode_host)
    }

    #[test]
    fn the_wait_depends_on_the_version_and_the_site_files() {
        let (short, none) = ((IPC_CLIENT_RPC_TIMEOUT_MS, "5000"), (IPC_CLIENT_RPC_TIMEOUT_MS, "0"));
        let no_pings = (PING_KEY, "false");
        let cases: [(&str, &[_], &str); 10] = [
            ("3.4.3", &[], "120 s"),
            ("3.3.6", &[], "15 minutes or longer"),
            ("2.7.7", &[], "15 minutes or longer"),
            ("2.7.7", &[short], "15 minutes or longer"),
            ("2.10.2", &[short], "5 s"),
            ("3.4.3", &[none], "15 minutes or longer"),
            ("3.4.3", &[(IPC_CLIENT_RPC_TIMEOUT_MS, "90000")], "120 s"),
            ("3.4.3", &[no_pings], "120 s"),
            ("3.4.3", &[none, no_pings], "60 s"),
            ("2.6.0-cdh5.16.2", &[no_pings, (PING_INTERVAL_KEY, "2500")], "2.5 s"),
        ];
        for (version, settings, wait) in cases {
            let [row] = &check(settings, &[version], false)[..] else { panic!("{version}") };
            assert!(row.found.contains(&format!("connected client waits {wait} for")), "{row:?}");
            assert_eq!(row.verdict, Verdict::Doubtful, "{row:?}");
        }
    }

    #[test]
    fn the_printed_settings_satisfy_the_check_only_for_their_version() {
        for (version, other) in [("2.7.7", "3.4.3"), ("3.4.3", "2.7.7"), ("3.3.6", "2.7.7")] {
            let recommended = recommended_settings(version).unwrap();
            let settings: Vec<_> =
                recommended.iter().map(|(key, value)| (*key, &**value)).collect();
            let remedy = check(&[], &[version], false).remove(0).remedy.unwrap();
            assert!(settings.iter().all(|(key, value)| remedy.contains(&format!("{key}={value}"))));
            assert_eq!(check(&settings, &[version], false)[0].verdict, Verdict::Good);
            assert_eq!(check(&settings, &[other], false)[0].verdict, Verdict::Doubtful);
        }
    }

    #[test]
    fn a_timeout_that_can_lose_an_edit_is_doubtful_and_its_remedy_is_safe() {
        let rpc = IPC_CLIENT_RPC_TIMEOUT_MS;
        let cases: [(&str, &[_], _); 6] = [
            ("3.4.3", &[(rpc, "5000")], (rpc, "30000")),
            ("3.4.3", &[(rpc, "20000")], (rpc, "30000")),
            (
                "3.3.6",
                &[(rpc, "0"), (PING_KEY, "false"), (PING_INTERVAL_KEY, "5000")],
                (rpc, "30000"),
            ),
            ("2.7.7", &[(PING_INTERVAL_KEY, "20000")], (PING_INTERVAL_KEY, "30000")),
            ("2.7.7", &[(WRITE_TIMEOUT_KEY, "60000")], (PING_INTERVAL_KEY, "70000")),
            ("3.4.3", &[(WRITE_TIMEOUT_KEY, "60000")], (rpc, "120000")),
        ];
        for (version, changes, (key, value)) in cases {
            let recommended = recommended_settings(version).unwrap();
            let mut settings: Vec<_> =
                recommended.iter().map(|(key, value)| (*key, &**value)).collect();
            settings.extend_from_slice(changes);
            for is_namenode_host in [false, true] {
                let row = check(&settings, &[version], is_namenode_host).remove(0);
                assert_eq!(row.verdict, Verdict::Doubtful, "{row:?}");
                assert!(row.found.contains("lost edit"), "{row:?}");
                assert!(row.remedy.unwrap().contains(&format!("{key}={value},")));
            }
            settings.push((key, value));
            assert_eq!(check(&settings, &[version], false)[0].verdict, Verdict::Good);
        }
    }

    #[test]
    fn every_generation_is_reported_if_no_version_is_known() {
        let subjects = |versions| -> Vec<_> {
            check(&[], versions, false).into_iter().map(|row| row.subject).collect()
        };
        let all = ["ns, Hadoop 2.7", "ns, Hadoop 2.8 to 3.3", "ns, Hadoop 3.4 and later"];
        assert_eq!(subjects(&[]), all);
        assert_eq!(subjects(&["Unknown", "3"]), all);
        assert_eq!(subjects(&["3.4.3", "3.4.3"]), ["ns, Hadoop 3.4.3"]);
        assert_eq!(subjects(&["3.4.3", "2.7.7"]), ["ns, Hadoop 2.7.7", "ns, Hadoop 3.4.3"]);
    }

    #[test]
    fn a_short_rpc_timeout_is_doubtful_on_a_namenode_host() {
        let warning = |timeout, is_namenode_host| {
            let rows = check(&[(IPC_CLIENT_RPC_TIMEOUT_MS, timeout)], &["2.7.7"], is_namenode_host);
            rows.into_iter().find(|row| row.subject == IPC_CLIENT_RPC_TIMEOUT_MS)
        };
        let row = warning("20000", true).unwrap();
        assert!(row.verdict == Verdict::Doubtful && row.found.contains("than 20 s"), "{row:?}");
        assert_eq!([warning("20000", false), warning("0", true)], [None, None]);
        assert_eq!(warning("120000", true), None);
    }

    #[test]
    fn a_namenode_host_gets_the_settings_without_a_verdict_on_the_clients() {
        let [row] = &check(&[], &["3.4.3"], true)[..] else { panic!() };
        assert!(row.verdict == Verdict::Unknown && row.remedy.is_some(), "{row:?}");
    }

    #[test]
    fn short_sleeps_need_more_attempts() {
        let settings = [
            (IPC_CLIENT_RPC_TIMEOUT_MS, "20000"),
            (IPC_CLIENT_CONNECT_TIMEOUT, "2000"),
            (MAX_SLEEP_KEY, "1000"),
        ];
        let row = check(&settings, &["3.4.3"], false).remove(0);
        assert_eq!(row.verdict, Verdict::Doubtful);
        assert!(row.found.ends_with("stops retrying after about 15 s"), "{row:?}");
    }

    #[test]
    fn an_invalid_value_is_reported_with_its_key() {
        let [row] = &check(&[(MAX_ATTEMPTS_KEY, "many")], &[], false)[..] else { panic!() };
        assert!(row.found.contains(MAX_ATTEMPTS_KEY), "{row:?}");
    }

    #[test]
    fn the_version_is_read_from_the_jmx_page() {
        let page = br#"{"beans":[{"name":"x","SoftwareVersion":"2.7.7"}]}"#;
        assert_eq!(parse_version(page).as_deref(), Some("2.7.7"));
        assert_eq!([parse_version(b"<html>"), parse_version(br#"{"beans":[]}"#)], [None, None]);
    }
}
