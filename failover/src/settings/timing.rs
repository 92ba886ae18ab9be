use std::time::Duration;

use hadoop_conf::{ConfError, Configuration, Fallbacks, TimeUnit};

use super::keys;

/// The substitute for a timeout of 0, which Hadoop treats as unlimited. It is about 24 days.
pub(super) const NO_TIMEOUT: Duration = Duration::from_millis(i32::MAX as u64);

impl Default for HealthSettings {
    fn default() -> Self {
        Self {
            check_interval: Duration::from_secs(1),
            sleep_after_disconnect: Duration::from_secs(1),
            connect_retry_interval: Duration::from_secs(1),
            connect_retries: 1,
            rpc_timeout: Duration::from_secs(45),
            thread_dump_timeout: Some(Duration::from_secs(20)),
            follows_release: true,
        }
    }
}

/// Reads the settings of the health checks.
pub(crate) fn health(conf: &Configuration) -> Result<HealthSettings, ConfError> {
    let tolerant = |key, default| conf.defaulting(|conf| millis(conf, key, default));
    let dump = tolerant(keys::THREAD_DUMP_TIMEOUT, 20_000)?;
    // Hadoop pauses this long before it creates another RPC proxy. `zkfc-rs` only validates the key.
    tolerant(keys::CONNECT_RETRY_INTERVAL, 1000)?;
    Ok(HealthSettings {
        check_interval: tolerant(keys::CHECK_INTERVAL, 1000)?,
        sleep_after_disconnect: tolerant(keys::SLEEP_AFTER_DISCONNECT, 1000)?,
        connect_retry_interval: tolerant(keys::CONNECT_RETRY_PAUSE, 1000)?,
        connect_retries: count(conf, keys::HEALTH_CONNECT_RETRIES, 1)?,
        rpc_timeout: limit(conf, keys::HEALTH_RPC_TIMEOUT, 45_000)?,
        thread_dump_timeout: (!dump.is_zero()).then_some(dump),
        follows_release: conf.is_default(keys::THREAD_DUMP_TIMEOUT),
    })
}

/// Reads the timeouts for connections and HA transitions.
pub(crate) fn transitions(conf: &Configuration) -> Result<TransitionSettings, ConfError> {
    conf.defaulting(read_transitions)
}

fn read_transitions(conf: &Configuration) -> Result<TransitionSettings, ConfError> {
    let connect_timeout = limit(conf, keys::CONNECT_TIMEOUT, 20_000)?;
    let graceful = limit(conf, keys::GRACEFUL_FENCE_TIMEOUT, 5000)?;
    let graceful_connect = match conf.raw(keys::GRACEFUL_CONNECT_TIMEOUT) {
        Some(_) => limit(conf, keys::GRACEFUL_CONNECT_TIMEOUT, 0)?,
        None => graceful.min(connect_timeout),
    };
    Ok(TransitionSettings {
        new_active_timeout: limit(conf, keys::NEW_ACTIVE_TIMEOUT, 60_000)?,
        graceful_fence_timeout: graceful,
        graceful_fence_retries: count(conf, keys::GRACEFUL_FENCE_RETRIES, 1)?,
        graceful_connect_timeout: graceful_connect,
        connect_timeout,
        connect_retries_on_timeouts: count(conf, keys::CONNECT_RETRIES_ON_TIMEOUTS, 45)?,
        connect_retry_pause: millis(conf, keys::CONNECT_RETRY_PAUSE, 1000)?,
    })
}

/// Reads the NameNode's timeout for a journal write. The NameNode itself reports an invalid value.
pub(crate) fn write_timeout(conf: &Configuration) -> Duration {
    const DEFAULT: Duration = Duration::from_secs(20);
    let timeout = conf.duration_or(keys::WRITE_TIMEOUT, TimeUnit::Milliseconds, DEFAULT);
    timeout.unwrap_or(DEFAULT).min(NO_TIMEOUT)
}

/// Reads a duration in milliseconds as a Java `int`, as Hadoop does. A value of 0 is returned
/// unchanged.
pub(crate) fn millis(
    conf: &Configuration,
    key: &'static str,
    default: i32,
) -> Result<Duration, ConfError> {
    let millis = conf.int_or(key, default)?;
    let negative =
        |_| conf.bad_value(key, &millis.to_string(), "a non-negative number of milliseconds");
    u64::try_from(millis).map(Duration::from_millis).map_err(negative)
}

/// Like [`millis`], but 0 or less means no timeout.
fn limit(conf: &Configuration, key: &'static str, default: i32) -> Result<Duration, ConfError> {
    let millis = u64::try_from(conf.int_or(key, default)?).ok().filter(|millis| *millis > 0);
    Ok(millis.map_or(NO_TIMEOUT, Duration::from_millis))
}

/// Reads a retry count. As in Hadoop, a negative value means 0.
pub(super) fn count(
    conf: &Configuration,
    key: &'static str,
    default: i32,
) -> Result<u32, ConfError> {
    Ok(u32::try_from(conf.int_or(key, default)?).unwrap_or(0))
}

/// The settings of the local NameNode's health checks (`HealthMonitor`).
#[derive(Clone, Copy, derive_more::Debug, PartialEq, Eq)]
pub struct HealthSettings {
    /// The interval between health checks.
    pub check_interval: Duration,
    /// The delay before the next health check after the NameNode has failed to respond.
    pub sleep_after_disconnect: Duration,
    /// The delay before each retry of a connection (`ipc.client.connect.retry.interval`).
    pub connect_retry_interval: Duration,
    /// The number of retries after a refused connection.
    pub connect_retries: u32,
    /// The RPC timeout of a health check.
    pub rpc_timeout: Duration,
    /// The timeout for fetching an unhealthy NameNode's thread dump; `None` disables thread dumps.
    pub thread_dump_timeout: Option<Duration>,
    /// Whether a hung NameNode gets that timeout only if the ZKFC of its release would grant it.
    // Setting the key changes this even if the value is the key's documented default.
    #[debug(skip)]
    pub follows_release: bool,
}

/// The timeouts of calls that change a NameNode's HA state (`FailoverController`).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TransitionSettings {
    /// The timeout for a transition to active.
    pub new_active_timeout: Duration,
    /// The timeout for a transition to standby. In a graceful failover, the other controllers are
    /// asked to stay out of the election for twice this time, but for at most two minutes.
    pub graceful_fence_timeout: Duration,
    /// The number of retries after a connection attempt to the old active NameNode times out.
    pub graceful_fence_retries: u32,
    /// The timeout for connecting to the old active NameNode.
    pub graceful_connect_timeout: Duration,
    /// The timeout for all other connection attempts.
    pub connect_timeout: Duration,
    /// The number of retries that Hadoop's RPC client makes after a connection attempt times out.
    /// The value is validated, but has no effect in `zkfc-rs`.
    pub connect_retries_on_timeouts: u32,
    /// The delay between connection attempts.
    pub connect_retry_pause: Duration,
}

impl TransitionSettings {
    /// Returns the timeout for connecting to the old active NameNode if a fencing script may
    /// follow. It is Hadoop's timeout, unless the operator has set another.
    pub(crate) fn connect_timeout_before_script(&self, conf: &Configuration) -> Duration {
        let is_set = conf.raw(keys::GRACEFUL_CONNECT_TIMEOUT).is_some()
            && limit(conf, keys::GRACEFUL_CONNECT_TIMEOUT, 0).is_ok();
        if is_set { self.graceful_connect_timeout } else { self.connect_timeout }
    }
}
