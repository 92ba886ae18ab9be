use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::Mutex;

/// Counters of the HTTP server for the `HttpServer2-<port>` bean.
#[derive(Debug)]
pub(super) struct Activity {
    started: Instant,
    stats: Mutex<RequestStats>,
}

/// A snapshot of the counters. Times are in milliseconds.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(super) struct RequestStats {
    pub(super) requests: u64,
    pub(super) active: u64,
    pub(super) active_max: u64,
    pub(super) time_max: u64,
    pub(super) time_total: u64,
    pub(super) answered: u64,
    /// The number of responses in each status class, from 1xx to 5xx.
    pub(super) responses: [u64; 5],
    pub(super) response_bytes: u64,
    mean: f64,
    squares: f64,
}

/// A request in progress. If it is dropped without a response, the client disconnected.
#[derive(Debug)]
pub(super) struct Ongoing {
    activity: Arc<Activity>,
    since: Instant,
    answer: Option<(u16, u64)>,
}

impl Default for Activity {
    fn default() -> Self {
        Self { started: Instant::now(), stats: Mutex::default() }
    }
}

impl Activity {
    /// Counts a request until the returned value is dropped.
    pub(super) fn begin(activity: &Arc<Self>) -> Ongoing {
        activity.update(RequestStats::begin);
        Ongoing { activity: Arc::clone(activity), since: Instant::now(), answer: None }
    }

    pub(super) fn stats(&self) -> RequestStats {
        *self.stats.lock()
    }

    /// Returns the time since counting began.
    pub(super) fn age(&self) -> Duration {
        self.started.elapsed()
    }

    fn update(&self, change: impl FnOnce(&mut RequestStats)) {
        change(&mut self.stats.lock());
    }
}

impl Ongoing {
    /// Records the response's status and its length in bytes.
    pub(super) fn answered(mut self, status: u16, bytes: u64) {
        self.answer = Some((status, bytes));
    }
}

impl Drop for Ongoing {
    fn drop(&mut self) {
        let (took, answer) = (self.since.elapsed(), self.answer);
        self.activity.update(|stats| stats.end(took, answer));
    }
}

impl RequestStats {
    fn begin(&mut self) {
        self.requests += 1;
        self.active += 1;
        self.active_max = self.active_max.max(self.active);
    }

    /// Updates mean and deviation with Welford's algorithm.
    fn end(&mut self, took: Duration, answer: Option<(u16, u64)>) {
        self.active -= 1;
        let millis = took.as_millis() as u64;
        self.time_max = self.time_max.max(millis);
        self.time_total += millis;
        self.answered += 1;
        let off = millis as f64 - self.mean;
        self.mean += off / self.answered as f64;
        self.squares += off * (millis as f64 - self.mean);
        let Some((status, bytes)) = answer else { return };
        self.response_bytes += bytes;
        let class = usize::from(status / 100).wrapping_sub(1);
        if let Some(count) = self.responses.get_mut(class) {
            *count += 1;
        }
    }

    pub(super) fn time_mean(&self) -> f64 {
        self.mean
    }

    pub(super) fn time_deviation(&self) -> f64 {
        if self.answered < 2 { 0.0 } else { (self.squares / (self.answered - 1) as f64).sqrt() }
    }
}

/// The minimum period over which a rate is measured, so that requests in quick succession return a
/// stable value.
const MIN_SAMPLE_INTERVAL: Duration = Duration::from_secs(1);

/// `TotalRequestsPerSecond`: the growth rate of a counter between its last two readings.
#[derive(Debug)]
pub(super) struct RequestRate(Mutex<Sample>);

#[derive(Clone, Copy, Debug)]
struct Sample {
    at: Instant,
    total: u64,
    per_second: u64,
}

impl RequestRate {
    pub(super) fn new(now: Instant) -> Self {
        Self(Mutex::new(Sample { at: now, total: 0, per_second: 0 }))
    }

    /// Returns the rate, given the current value of the counter.
    pub(super) fn per_second(&self, total: u64, now: Instant) -> u64 {
        let mut sample = self.0.lock();
        let elapsed = now.saturating_duration_since(sample.at);
        if elapsed >= MIN_SAMPLE_INTERVAL {
            let grown = total.saturating_sub(sample.total) as f64;
            let per_second = (grown / elapsed.as_secs_f64()).round() as u64;
            *sample = Sample { at: now, total, per_second };
        }
        sample.per_second
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_are_summed_up() {
        let mut stats = RequestStats::default();
        for millis in [2, 4, 9] {
            stats.begin();
            stats.end(Duration::from_millis(millis), Some((200, 10)));
        }
        assert_eq!((stats.time_mean(), stats.time_max, stats.time_total), (5.0, 9, 15));
        assert!((stats.time_deviation() - 13.0_f64.sqrt()).abs() < 1e-9);
        assert_eq!((stats.responses, stats.response_bytes), ([0, 3, 0, 0, 0], 30));
    }

    #[test]
    fn disconnected_client_no_longer_counts_as_active() {
        let activity = Arc::new(Activity::default());
        drop(Activity::begin(&activity));
        Activity::begin(&activity).answered(404, 1);
        let stats = activity.stats();
        assert_eq!((stats.requests, stats.active, stats.active_max), (2, 0, 1));
        assert_eq!(stats.responses, [0, 0, 0, 1, 0]);
    }

    #[test]
    fn rate_covers_the_time_since_the_last_sample() {
        let start = Instant::now();
        let rate = RequestRate::new(start);
        assert_eq!(rate.per_second(50, start), 0);
        assert_eq!(rate.per_second(100, start + 10 * MIN_SAMPLE_INTERVAL), 10);
        assert_eq!(
            rate.per_second(900, start + 10 * MIN_SAMPLE_INTERVAL + MIN_SAMPLE_INTERVAL / 2),
            10
        );
        assert_eq!(rate.per_second(100, start + 12 * MIN_SAMPLE_INTERVAL), 0);
    }
}
