use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::time::{Duration, Instant};

use hdrhistogram::Histogram;

/// The upper bounds of the buckets in microseconds, from 100 us to 30 s. One bound equals the
/// NameNode's timeout of 20 s (`dfs.qjournal.write-txns.timeout.ms`).
const BOUNDS_MICROS: [u64; 18] = [
    100, 250, 500, 1_000, 2_500, 5_000, 10_000, 25_000, 50_000, 100_000, 250_000, 500_000,
    1_000_000, 2_500_000, 5_000_000, 10_000_000, 20_000_000, 30_000_000,
];

/// Latencies in fixed buckets, since the process started. Recording takes no lock.
#[derive(Debug, Default)]
pub struct LatencyHistogram {
    /// The number of samples in each bucket. The last bucket counts samples above the highest
    /// bound.
    buckets: [AtomicU64; BOUNDS_MICROS.len() + 1],
    sum_micros: AtomicU64,
}

/// A snapshot of a histogram.
#[derive(Clone, Debug, PartialEq)]
pub struct HistogramFigures {
    /// Each upper bound in seconds, with the number of samples at or below it.
    pub up_to: Vec<(f64, u64)>,
    /// The number of timed operations.
    pub count: u64,
    /// The sum of all samples, in seconds.
    pub sum_seconds: f64,
}

impl LatencyHistogram {
    /// Records one sample.
    pub fn record(&self, latency: Duration) {
        let micros = u64::try_from(latency.as_micros()).unwrap_or(u64::MAX);
        let index = BOUNDS_MICROS.partition_point(|bound| *bound < micros);
        self.buckets[index].fetch_add(1, Relaxed);
        self.sum_micros.fetch_add(micros, Relaxed);
    }

    /// Returns cumulative buckets, as Prometheus expects.
    pub fn figures(&self) -> HistogramFigures {
        let mut count = 0;
        let mut up_to = Vec::with_capacity(BOUNDS_MICROS.len());
        for (index, bucket) in self.buckets.iter().enumerate() {
            count += bucket.load(Relaxed);
            if let Some(bound) = BOUNDS_MICROS.get(index) {
                up_to.push((*bound as f64 / 1e6, count));
            }
        }
        HistogramFigures { up_to, count, sum_seconds: self.sum_micros.load(Relaxed) as f64 / 1e6 }
    }
}

/// Latencies are capped at 10 minutes, expressed in microseconds.
const MAX_MICROS: u64 = 600_000_000;

/// Two significant digits distinguish a p99 of 20 ms from one of 20.2 ms.
const PRECISION_DIGITS: u8 = 2;

/// Latency quantiles over a time window. Like Hadoop's `MutableQuantiles`, this type always reports
/// the last complete window.
#[derive(Debug)]
pub(crate) struct LatencyWindow {
    length: Duration,
    started: Instant,
    filling: Option<Histogram<u64>>,
    shown: LatencyQuantiles,
}

/// The quantiles of one window, in microseconds.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct LatencyQuantiles {
    /// The number of timed operations.
    pub count: u64,
    /// The median.
    pub p50: u64,
    /// The 75th percentile.
    pub p75: u64,
    /// The 90th percentile.
    pub p90: u64,
    /// The 95th percentile.
    pub p95: u64,
    /// The 99th percentile.
    pub p99: u64,
}

impl LatencyWindow {
    /// Creates a window that starts now.
    pub(crate) fn new(length: Duration, now: Instant) -> Self {
        let filling = Histogram::new_with_bounds(1, MAX_MICROS, PRECISION_DIGITS).ok();
        Self { length, started: now, filling, shown: LatencyQuantiles::default() }
    }

    /// Returns the window's length in seconds, which is part of the metric's name.
    pub(crate) fn seconds(&self) -> u64 {
        self.length.as_secs()
    }

    /// Records the latency of one event.
    pub(crate) fn record(&mut self, latency: Duration, now: Instant) {
        self.roll(now);
        if let Some(histogram) = &mut self.filling {
            histogram.saturating_record(latency.as_micros().min(u128::from(MAX_MICROS)) as u64);
        }
    }

    /// Returns the quantiles of the last complete window.
    pub(crate) fn quantiles(&mut self, now: Instant) -> LatencyQuantiles {
        self.roll(now);
        self.shown
    }

    fn roll(&mut self, now: Instant) {
        let elapsed = now.saturating_duration_since(self.started);
        if elapsed < self.length {
            return;
        }
        let Some(histogram) = &mut self.filling else { return };
        // If a whole window has passed without samples, the recorded values are stale.
        let missed_one = elapsed >= self.length * 2;
        self.shown = if missed_one {
            LatencyQuantiles::default()
        } else {
            LatencyQuantiles::read(histogram)
        };
        histogram.reset();
        self.started = now;
    }
}

impl LatencyQuantiles {
    /// Returns pairs of percentile and latency.
    pub(crate) fn by_percentile(&self) -> [(u8, u64); 5] {
        [(50, self.p50), (75, self.p75), (90, self.p90), (95, self.p95), (99, self.p99)]
    }

    fn read(histogram: &Histogram<u64>) -> Self {
        let at = |quantile| histogram.value_at_quantile(quantile);
        Self {
            count: histogram.len(),
            p50: at(0.50),
            p75: at(0.75),
            p90: at(0.90),
            p95: at(0.95),
            p99: at(0.99),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bucket_bounds_are_inclusive_and_counts_are_cumulative() {
        let histogram = LatencyHistogram::default();
        for micros in [0, 100, 101, 20_000_000, 20_000_001, 30_000_001, u64::MAX >> 20] {
            histogram.record(Duration::from_micros(micros));
        }
        let figures = histogram.figures();
        let up_to = |seconds: f64| figures.up_to.iter().find(|(bound, _)| *bound == seconds);
        assert_eq!(up_to(0.0001), Some(&(0.0001, 2)));
        assert_eq!(up_to(0.00025), Some(&(0.00025, 3)));
        assert_eq!(up_to(20.0), Some(&(20.0, 4)));
        assert_eq!(up_to(30.0), Some(&(30.0, 5)));
        assert_eq!(figures.count, 7);
    }

    #[test]
    fn the_sum_is_in_seconds() {
        let histogram = LatencyHistogram::default();
        for millis in [5, 20] {
            histogram.record(Duration::from_millis(millis));
        }
        assert_eq!(histogram.figures().sum_seconds, 0.025);
    }

    const MINUTE: Duration = Duration::from_secs(60);

    #[test]
    fn a_full_window_is_shown_until_the_next_is_full() {
        let start = Instant::now();
        let mut window = LatencyWindow::new(MINUTE, start);
        for millis in 1..=100 {
            window.record(Duration::from_millis(millis), start);
        }
        assert_eq!(window.quantiles(start).count, 0);
        let shown = window.quantiles(start + MINUTE);
        assert_eq!(shown.count, 100);
        assert!((49_000..=51_000).contains(&shown.p50), "{shown:?}");
        assert!((98_000..=100_000).contains(&shown.p99), "{shown:?}");
        assert_eq!(window.quantiles(start + MINUTE + MINUTE / 2), shown);
        assert_eq!(window.quantiles(start + 2 * MINUTE).count, 0);
    }

    #[test]
    fn stale_quantiles_are_not_shown() {
        let start = Instant::now();
        let mut window = LatencyWindow::new(MINUTE, start);
        window.record(Duration::from_millis(1), start);
        assert_eq!(window.quantiles(start + 3 * MINUTE), LatencyQuantiles::default());
    }
}
