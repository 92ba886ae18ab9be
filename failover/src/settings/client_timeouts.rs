//! The time after which an HDFS client sends a call again, and the shortest such time that is safe.
//!
//! A NameNode applies an edit in memory before it commits the edit, and answers a retry from memory.
//! If the NameNode then dies, the client has a reply for an edit that is lost. **A NameNode that
//! cannot commit must therefore have stopped answering before any client retries.**

use std::time::Duration;

use hadoop_conf::keys::IPC_CLIENT_RPC_TIMEOUT_MS;
use hadoop_conf::{ConfError, Configuration};

use super::timing;

/// The default RPC timeout of Hadoop 3.4, which is safe with the defaults of all other timeouts.
pub(crate) const DEFAULT_CALL_TIMEOUT: Duration = Duration::from_secs(120);

/// The time for noticing that a sync is pending.
const DETECTION_MARGIN: Duration = Duration::from_secs(5);

/// The time by which a NameNode can outlast its timeout for a journal write: 60 s of suspension by
/// self-fencing, and a margin for GC pauses. Hadoop adds both to that timeout.
const SUSPENSION_MARGIN: Duration = Duration::from_secs(100);

pub(crate) const PING_KEY: &str = "ipc.client.ping";
pub(crate) const PING_INTERVAL_KEY: &str = "ipc.ping.interval";

/// A group of Hadoop releases whose HDFS clients have identical timeout behavior.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, derive_more::Display)]
pub(crate) enum ClientGeneration {
    /// There is no RPC timeout. A client's call times out only if pings are disabled.
    #[display("Hadoop before 2.7.3")]
    NoTimeout,
    /// The daemons use the RPC timeout, and the HDFS client ignores it. They can therefore have
    /// different timeouts with the same site files.
    #[display("Hadoop 2.7.3 to 2.7.7")]
    PingOnly,
    /// The RPC timeout works, but is disabled by default.
    #[display("Hadoop 2.8 to 3.3")]
    OptionalTimeout,
    /// The RPC timeout is two minutes by default.
    #[display("Hadoop 3.4 and later")]
    TimeoutByDefault,
}

impl ClientGeneration {
    pub(crate) const ALL: [Self; 4] =
        [Self::NoTimeout, Self::PingOnly, Self::OptionalTimeout, Self::TimeoutByDefault];

    /// Parses a version such as `3.4.3` or `2.6.0-cdh5.16.2`.
    pub(crate) fn of_version(version: &str) -> Option<Self> {
        let mut numbers = version.split(['.', '-']).map(|number| number.parse::<u32>().ok());
        Some(match (numbers.next()??, numbers.next()??, numbers.next().flatten().unwrap_or(0)) {
            release if release < (2, 7, 3) => Self::NoTimeout,
            release if release < (2, 8, 0) => Self::PingOnly,
            release if release < (3, 4, 0) => Self::OptionalTimeout,
            _ => Self::TimeoutByDefault,
        })
    }
}

/// The settings that decide when a client's call times out.
#[derive(Clone, Copy, Debug)]
pub(crate) struct CallTimeouts {
    /// The RPC timeout, or `None` if the site files do not set it. Its default depends on the
    /// release.
    pub(crate) rpc_timeout_ms: Option<u64>,
    pub(crate) sends_pings: bool,
    ping_interval_ms: u64,
}

impl CallTimeouts {
    pub(crate) fn from_conf(conf: &Configuration) -> Result<Self, ConfError> {
        let rpc_timeout_ms = non_negative(conf, IPC_CLIENT_RPC_TIMEOUT_MS, 0)?;
        Ok(Self {
            rpc_timeout_ms: (!conf.is_default(IPC_CLIENT_RPC_TIMEOUT_MS)).then_some(rpc_timeout_ms),
            sends_pings: conf.boolean_or(PING_KEY, true)?,
            ping_interval_ms: non_negative(conf, PING_INTERVAL_KEY, 60_000)?,
        })
    }

    /// Returns the time after which a call without a response fails, or `None` if only a TCP
    /// timeout applies.
    pub(crate) fn timeout_ms(self, generation: ClientGeneration) -> Option<u64> {
        let rpc_timeout_ms = match generation {
            ClientGeneration::NoTimeout | ClientGeneration::PingOnly => 0,
            ClientGeneration::OptionalTimeout => self.rpc_timeout_ms.unwrap_or(0),
            ClientGeneration::TimeoutByDefault => {
                self.rpc_timeout_ms.unwrap_or(DEFAULT_CALL_TIMEOUT.as_millis() as u64)
            }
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

    /// Returns the newest generation that retries before `safe`, with its timeout. Every generation
    /// counts, because applications bundle their own clients.
    pub(crate) fn early_retry(self, safe: Option<Duration>) -> Option<(ClientGeneration, u64)> {
        let is_early = |ms: &u64| safe.is_none_or(|safe| u128::from(*ms) < safe.as_millis());
        let mut generations = ClientGeneration::ALL.into_iter().rev();
        generations.find_map(|it| Some((it, self.timeout_ms(it).filter(is_early)?)))
    }

    /// Returns these settings with another RPC timeout.
    pub(crate) fn with_rpc_timeout(self, ms: u64) -> Self {
        Self { rpc_timeout_ms: Some(ms), ..self }
    }
}

/// Reads a timeout or a count. Hadoop treats a negative value like 0.
pub(crate) fn non_negative(
    conf: &Configuration,
    key: &str,
    default: i32,
) -> Result<u64, ConfError> {
    Ok(u64::try_from(conf.int_or(key, default)?).unwrap_or(0))
}

/// Returns the time within which `zkfc-rs` stops a NameNode that cannot commit, or `None` if the
/// site files set no bound.
///
/// A stalled NameNode can pass its health checks until just before the stall would cause a
/// failover, and then hang. The health check's timeout therefore counts twice.
pub(crate) fn safe_call_timeout(conf: &Configuration) -> Result<Option<Duration>, ConfError> {
    let health = timing::health(conf)?;
    let after_hang = DETECTION_MARGIN
        + health.rpc_timeout * 2
        + health.thread_dump_timeout.unwrap_or_default()
        + timing::transitions(conf)?.graceful_fence_timeout;
    let after_suspension = timing::write_timeout(conf) + SUSPENSION_MARGIN;
    let safe = DEFAULT_CALL_TIMEOUT.max(after_hang).max(after_suspension);
    Ok((safe < timing::NO_TIMEOUT).then_some(safe))
}
