//! The server counters behind Hadoop's `RpcActivityForPort` and `RpcDetailedActivityForPort` beans.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use parking_lot::{Mutex, RwLock};

/// Counts a connection for its user until this value is dropped.
pub(super) struct CountedUser {
    metrics: Arc<RpcMetrics>,
    user: String,
}

impl CountedUser {
    pub(super) fn new(metrics: Arc<RpcMetrics>, user: String) -> Self {
        *metrics.lock_users().entry(user.clone()).or_default() += 1;
        Self { metrics, user }
    }
}

impl Drop for CountedUser {
    fn drop(&mut self) {
        let mut users = self.metrics.lock_users();
        if let Some(count) = users.get_mut(&self.user) {
            *count -= 1;
            if *count == 0 {
                users.remove(&self.user);
            }
        }
    }
}

/// The number of times an event happened, and their total duration.
#[derive(Debug, Default)]
pub(crate) struct Rate {
    count: AtomicU64,
    total_ns: AtomicU64,
}

/// The number of events so far, and their total duration.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct RateSnapshot {
    /// The number of events.
    pub count: u64,
    /// The total duration, in nanoseconds.
    pub total_ns: u64,
}

impl Rate {
    /// Records one event.
    pub(crate) fn add(&self, took: Duration) {
        self.count.fetch_add(1, Relaxed);
        self.total_ns.fetch_add(u64::try_from(took.as_nanos()).unwrap_or(u64::MAX), Relaxed);
    }

    /// Returns the current values.
    pub(crate) fn snapshot(&self) -> RateSnapshot {
        RateSnapshot { count: self.count.load(Relaxed), total_ns: self.total_ns.load(Relaxed) }
    }
}

/// The maximum number of names. Further names are dropped. Handlers choose the names, not clients,
/// so reaching the limit indicates a bug.
const MAX_NAMES: usize = 512;

/// Rates by method name or exception class.
#[derive(Debug, Default)]
pub(crate) struct RateMap {
    rates: RwLock<BTreeMap<String, Arc<Pair>>>,
}

#[derive(Debug, Default)]
struct Pair {
    processing: Rate,
    overall: Rate,
}

impl RateMap {
    /// Counts one call under `name`: its handler's time, and the time from arrival to reply.
    pub(crate) fn add(&self, name: &str, processing: Duration, overall: Duration) {
        if let Some(pair) = self.pair(name) {
            pair.processing.add(processing);
            pair.overall.add(overall);
        }
    }

    /// Returns the current values, by name.
    pub(crate) fn snapshot(&self) -> BTreeMap<String, DetailedRate> {
        let rates = self.rates.read();
        let values = |pair: &Pair| DetailedRate {
            processing: pair.processing.snapshot(),
            overall: pair.overall.snapshot(),
        };
        rates.iter().map(|(name, pair)| (name.clone(), values(pair))).collect()
    }

    fn pair(&self, name: &str) -> Option<Arc<Pair>> {
        let known = self.rates.read().get(name).cloned();
        if known.is_some() {
            return known;
        }
        let mut rates = self.rates.write();
        if rates.len() >= MAX_NAMES && !rates.contains_key(name) {
            return None;
        }
        Some(rates.entry(name.to_owned()).or_default().clone())
    }
}

/// The counters of a server, shared by its connections. Source: `RpcMetrics`,
/// `RpcDetailedMetrics`, `Server.updateMetrics`.
#[derive(Debug, Default)]
pub struct RpcMetrics {
    pub(super) received_bytes: AtomicU64,
    pub(super) sent_bytes: AtomicU64,
    pub(super) open_connections: AtomicU64,
    pub(super) dropped_connections: AtomicU64,
    pub(super) calls_in_flight: AtomicU64,
    pub(super) call_queue_length: AtomicU64,
    pub(super) authentication_successes: AtomicU64,
    pub(super) authentication_failures: AtomicU64,
    pub(super) authorization_successes: AtomicU64,
    pub(super) authorization_failures: AtomicU64,
    call_successes: AtomicU64,
    total_requests: AtomicU64,
    enqueue_time: Rate,
    queue_time: Rate,
    processing_time: Rate,
    response_time: Rate,
    detailed: RateMap,
    users: Mutex<BTreeMap<String, u64>>,
}

/// The time that one call spent in each stage.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct CallTimes {
    /// Time spent waiting for space in the queue.
    pub enqueue: Duration,
    /// Time spent waiting for the handler.
    pub queue: Duration,
    /// Time spent in the handler.
    pub processing: Duration,
    /// Time spent writing the reply.
    pub response: Duration,
}

impl RpcMetrics {
    /// Returns the current values.
    pub fn snapshot(&self) -> MetricsSnapshot {
        MetricsSnapshot {
            received_bytes: self.received_bytes.load(Relaxed),
            sent_bytes: self.sent_bytes.load(Relaxed),
            open_connections: self.open_connections.load(Relaxed),
            open_connections_per_user: self.lock_users().clone(),
            dropped_connections: self.dropped_connections.load(Relaxed),
            calls_in_flight: self.calls_in_flight.load(Relaxed),
            call_queue_length: self.call_queue_length.load(Relaxed),
            enqueue_time: self.enqueue_time.snapshot(),
            queue_time: self.queue_time.snapshot(),
            processing_time: self.processing_time.snapshot(),
            response_time: self.response_time.snapshot(),
            authentication_successes: self.authentication_successes.load(Relaxed),
            authentication_failures: self.authentication_failures.load(Relaxed),
            authorization_successes: self.authorization_successes.load(Relaxed),
            authorization_failures: self.authorization_failures.load(Relaxed),
            call_successes: self.call_successes.load(Relaxed),
            total_requests: self.total_requests.load(Relaxed),
            detailed: self.detailed.snapshot(),
        }
    }

    /// Records a finished call. `name` is the method, or the simple class name of the exception if
    /// the call failed.
    pub(super) fn finish_call(&self, name: &str, succeeded: bool, times: CallTimes) {
        self.total_requests.fetch_add(1, Relaxed);
        self.call_successes.fetch_add(u64::from(succeeded), Relaxed);
        self.enqueue_time.add(times.enqueue);
        self.queue_time.add(times.queue);
        self.processing_time.add(times.processing);
        self.response_time.add(times.response);
        let overall = times.enqueue + times.queue + times.processing + times.response;
        self.detailed.add(name, times.processing, overall);
    }

    fn lock_users(&self) -> parking_lot::MutexGuard<'_, BTreeMap<String, u64>> {
        self.users.lock()
    }
}

/// A snapshot of all counters of a server. The field names follow the bean's attributes.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct MetricsSnapshot {
    /// `ReceivedBytes`.
    pub received_bytes: u64,
    /// `SentBytes`.
    pub sent_bytes: u64,
    /// `NumOpenConnections`.
    pub open_connections: u64,
    /// `NumOpenConnectionsPerUser`, for established connections only. Hadoop uses short names,
    /// whereas these are the full claimed or authenticated names.
    pub open_connections_per_user: BTreeMap<String, u64>,
    /// `NumDroppedConnections`: connections refused because the connection limit was reached.
    pub dropped_connections: u64,
    /// `NumInProcessHandler`: calls that a handler is processing, or whose reply is being written.
    pub calls_in_flight: u64,
    /// `CallQueueLength`: accepted calls that no handler has started yet.
    pub call_queue_length: u64,
    /// `RpcEnQueueTime`: time from arrival until the call is queued. It includes a reader's wait
    /// when a limit is reached.
    pub enqueue_time: RateSnapshot,
    /// `RpcQueueTime`: time spent in the queue.
    pub queue_time: RateSnapshot,
    /// `RpcProcessingTime`: time spent in the handler.
    pub processing_time: RateSnapshot,
    /// `RpcResponseTime`: time spent writing the reply.
    pub response_time: RateSnapshot,
    /// `RpcAuthenticationSuccesses`.
    pub authentication_successes: u64,
    /// `RpcAuthenticationFailures`.
    pub authentication_failures: u64,
    /// `RpcAuthorizationSuccesses`.
    pub authorization_successes: u64,
    /// `RpcAuthorizationFailures`.
    pub authorization_failures: u64,
    /// `RpcCallSuccesses`.
    pub call_successes: u64,
    /// `TotalRequests`.
    pub total_requests: u64,
    /// The rates by method name for successful calls, and by the exception's simple name for failed
    /// calls, as in `RpcDetailedActivityForPort`.
    pub detailed: BTreeMap<String, DetailedRate>,
}

/// The processing time and the overall time of one kind of call.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct DetailedRate {
    /// Time spent in the handler.
    pub processing: RateSnapshot,
    /// Time from the call's arrival until the last byte of its reply is written.
    pub overall: RateSnapshot,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn failed_calls_count_under_their_exception() {
        let metrics = RpcMetrics::default();
        let second = Duration::from_secs(1);
        let times =
            CallTimes { enqueue: second, queue: second, processing: second, response: second };
        metrics.finish_call("journal", true, times);
        metrics.finish_call("IOException", false, times);
        let snapshot = metrics.snapshot();
        assert_eq!((snapshot.total_requests, snapshot.call_successes), (2, 1));
        assert_eq!(snapshot.detailed["journal"].overall.total_ns, 4_000_000_000);
        assert_eq!(snapshot.detailed["IOException"].processing.count, 1);
    }

    #[test]
    fn users_are_forgotten_with_their_last_connection() {
        let metrics = Arc::new(RpcMetrics::default());
        let [first, second] = [(); 2].map(|()| CountedUser::new(metrics.clone(), "hdfs".into()));
        drop(first);
        assert_eq!(metrics.snapshot().open_connections_per_user["hdfs"], 1);
        drop(second);
        assert!(metrics.snapshot().open_connections_per_user.is_empty());
    }
}
