use std::collections::BTreeMap;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use hadoop_peers::state::{Hours, JournalNodeHours};
use hadoop_process::tools::time::now_ms;
use journalnode_log::engine::EditsSource;
use parking_lot::Mutex;

use super::{LatencyHistogram, LatencyQuantiles, LatencyWindow};

/// Lengths of the latency windows, in seconds (`JournalMetrics.QUANTILE_INTERVALS`).
const WINDOWS_SECONDS: [u64; 3] = [60, 300, 3600];

/// The counters and timers of one journal.
#[derive(Debug, Default)]
pub struct JournalMetrics {
    counters: Counters,
    last_journal_timestamp_ms: AtomicU64,
    back_fill: [AtomicU64; 2],
    cache_misses: CacheMissStat,
    edits_answers: [AtomicU64; 2],
    syncs: Mutex<SyncWindows>,
    times: RequestTimes,
    samples: Mutex<Samples>,
    pub(crate) scrub: ScrubMetrics,
}

/// A snapshot of the counters, which start at 0 when the process starts.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct JournalCounters {
    /// `BatchesWritten`.
    pub batches_written: u64,
    /// `BatchesWrittenWhileLagging`: written without a sync.
    pub batches_written_while_lagging: u64,
    /// `TxnsWritten`.
    pub txns_written: u64,
    /// `BytesWritten`.
    pub bytes_written: u64,
    /// `TxnsServedViaRpc`.
    pub txns_served_via_rpc: u64,
    /// `BytesServedViaRpc`.
    pub bytes_served_via_rpc: u64,
    /// `RpcEmptyResponses`.
    pub rpc_empty_responses: u64,
    /// `NumEditLogsSynced`: the number of missing segments that were fetched from a peer.
    pub edit_logs_synced: u64,
}

/// The live values behind [`JournalCounters`].
#[derive(Debug, Default)]
struct Counters {
    batches: AtomicU64,
    lagging_batches: AtomicU64,
    txns: AtomicU64,
    bytes: AtomicU64,
    served_txns: AtomicU64,
    served_bytes: AtomicU64,
    empty_responses: AtomicU64,
    synced_logs: AtomicU64,
}

#[derive(Debug)]
struct SyncWindows([LatencyWindow; 3]);

impl Default for SyncWindows {
    fn default() -> Self {
        let now = Instant::now();
        Self(WINDOWS_SECONDS.map(|seconds| LatencyWindow::new(Duration::from_secs(seconds), now)))
    }
}

impl JournalMetrics {
    /// Counts a batch that was written, and synced unless it was `lagging`.
    ///
    /// Only synced batches count towards the sync latency, unlike in Hadoop's JournalNode. A node
    /// with a slow disk catches up through hundreds of unsynced batches after each sync, so
    /// counting those batches would make the slowest disk look the fastest.
    pub(crate) fn batch_written(&self, txns: u64, bytes: u64, lagging: bool, sync: Duration) {
        self.counters.batches.fetch_add(1, Relaxed);
        self.counters.txns.fetch_add(txns, Relaxed);
        self.counters.bytes.fetch_add(bytes, Relaxed);
        self.last_journal_timestamp_ms.store(now_ms(), Relaxed);
        if lagging {
            self.counters.lagging_batches.fetch_add(1, Relaxed);
            return;
        }
        self.times.syncs.record(sync);
        let now = Instant::now();
        let mut windows = self.syncs.lock();
        windows.0.iter_mut().for_each(|window| window.record(sync, now));
    }

    /// Counts edits that `getJournaledEdits` returned.
    pub(crate) fn edits_served(&self, txns: u64, bytes: u64) {
        self.counters.served_txns.fetch_add(txns, Relaxed);
        self.counters.served_bytes.fetch_add(bytes, Relaxed);
    }

    /// Counts a `getJournaledEdits` that had nothing to return.
    pub(crate) fn empty_response(&self) {
        self.counters.empty_responses.fetch_add(1, Relaxed);
    }

    /// Counts a missing segment that was fetched from a peer.
    pub(crate) fn edit_log_synced(&self) {
        self.counters.synced_logs.fetch_add(1, Relaxed);
    }

    /// Records the progress of an empty node that is rejoining: the segments fetched, and the
    /// total.
    pub(crate) fn back_filled(&self, segments: u64, of: u64) {
        self.back_fill[0].store(segments, Relaxed);
        self.back_fill[1].store(of, Relaxed);
    }

    /// Returns the number of segments that a rejoining node has fetched, and the number that it
    /// needs. Both are 0 if the node has never had to rejoin.
    pub(crate) fn back_fill(&self) -> [u64; 2] {
        [self.back_fill[0].load(Relaxed), self.back_fill[1].load(Relaxed)]
    }

    /// Returns the histograms of sync time, queueing time, and time between the writer's requests.
    pub fn times(&self) -> &RequestTimes {
        &self.times
    }

    /// Counts a `getJournaledEdits` response that contained edits.
    pub(crate) fn edits_answered(&self, source: EditsSource) {
        let [cache, disk] = &self.edits_answers;
        match source {
            EditsSource::Nowhere => {}
            EditsSource::Cache => drop(cache.fetch_add(1, Relaxed)),
            EditsSource::Disk => drop(disk.fetch_add(1, Relaxed)),
        }
    }

    /// Returns the number of `getJournaledEdits` responses served from the cache, and the number
    /// served from files.
    pub fn edits_answers(&self) -> [u64; 2] {
        self.edits_answers.each_ref().map(|counter| counter.load(Relaxed))
    }

    /// Returns the statistics of `getJournaledEdits` calls whose edits were neither in the cache
    /// nor in the files.
    pub fn cache_misses(&self) -> &CacheMissStat {
        &self.cache_misses
    }

    /// Returns the time of the last batch, in milliseconds since the Unix epoch; 0 if there was
    /// none.
    pub(crate) fn last_journal_timestamp_ms(&self) -> u64 {
        self.last_journal_timestamp_ms.load(Relaxed)
    }

    /// Returns the time of the last batch.
    pub fn last_write(&self) -> Option<SystemTime> {
        let millis = Some(self.last_journal_timestamp_ms()).filter(|millis| *millis > 0);
        millis.map(|millis| UNIX_EPOCH + Duration::from_millis(millis))
    }

    /// Returns all counters.
    pub fn counters(&self) -> JournalCounters {
        let counters = &self.counters;
        JournalCounters {
            batches_written: counters.batches.load(Relaxed),
            batches_written_while_lagging: counters.lagging_batches.load(Relaxed),
            txns_written: counters.txns.load(Relaxed),
            bytes_written: counters.bytes.load(Relaxed),
            txns_served_via_rpc: counters.served_txns.load(Relaxed),
            bytes_served_via_rpc: counters.served_bytes.load(Relaxed),
            rpc_empty_responses: counters.empty_responses.load(Relaxed),
            edit_logs_synced: counters.synced_logs.load(Relaxed),
        }
    }

    /// Returns each window's length in seconds, and the quantiles of the time to write and sync a
    /// batch. Batches that were written without a sync are not included.
    pub(crate) fn sync_quantiles(&self) -> [(u64, LatencyQuantiles); 3] {
        let now = Instant::now();
        let mut windows = self.syncs.lock();
        windows.0.each_mut().map(|window| (window.seconds(), window.quantiles(now)))
    }

    /// Adds a sample to the history of recent hours.
    pub(crate) fn take_sample(&self, now_ms: u64, lag_txns: u64) {
        let [(_, last_minute), ..] = self.sync_quantiles();
        let sync_p99 = (last_minute.count > 0).then_some(last_minute.p99);
        let txns = self.counters().txns_written;
        let mut samples = self.samples.lock();
        samples.take(now_ms, txns, sync_p99, lag_txns);
    }

    /// Returns the samples from recent hours, if there are any.
    pub(crate) fn hours(&self) -> Option<Hours> {
        self.samples.lock().hours()
    }
}

/// Counts the `getJournaledEdits` cache misses, and the total size of the misses in transactions.
#[derive(Debug, Default)]
pub struct CacheMissStat {
    misses: AtomicU64,
    missed_txns: AtomicU64,
}

impl CacheMissStat {
    /// Records one cache miss. `by_txns` is the size of the miss, in transactions.
    pub fn record(&self, by_txns: u64) {
        self.misses.fetch_add(1, Relaxed);
        self.missed_txns.fetch_add(by_txns, Relaxed);
    }

    /// Returns the number of misses.
    pub fn misses(&self) -> u64 {
        self.misses.load(Relaxed)
    }

    /// Returns the average size of a cache miss in transactions, or 0 if there were no misses.
    pub(crate) fn average_txns(&self) -> f64 {
        match self.misses() {
            0 => 0.0,
            misses => self.missed_txns.load(Relaxed) as f64 / misses as f64,
        }
    }
}

/// Latency histograms for a writer's requests: sync time, queueing time, and the time between
/// requests.
#[derive(Debug, Default)]
pub struct RequestTimes {
    /// The time to write and sync a batch. Batches that needed no sync are excluded.
    pub syncs: LatencyHistogram,
    /// The queueing time of requests that may change the journal.
    pub waits: LatencyHistogram,
    /// The time between the response to a writer's request and the writer's next request.
    pub gaps: LatencyHistogram,
}

/// Counters of one journal's scrub since the process started.
#[derive(Debug, Default)]
pub struct ScrubMetrics {
    segments: AtomicU64,
    bytes: AtomicU64,
    healed: AtomicU64,
}

impl ScrubMetrics {
    /// Counts a segment that was checked.
    pub fn checked(&self, bytes: u64) {
        self.segments.fetch_add(1, Relaxed);
        self.bytes.fetch_add(bytes, Relaxed);
    }

    /// Counts a damaged segment that was replaced by a peer's copy.
    pub fn healed(&self) {
        self.healed.fetch_add(1, Relaxed);
    }

    /// Returns the number of segments checked.
    pub fn segments_checked(&self) -> u64 {
        self.segments.load(Relaxed)
    }

    /// Returns the number of bytes that the scrub has read.
    pub(crate) fn bytes_checked(&self) -> u64 {
        self.bytes.load(Relaxed)
    }

    /// Returns the number of damaged segments that were replaced.
    pub(crate) fn segments_healed(&self) -> u64 {
        self.healed.load(Relaxed)
    }
}

/// Samples from one journal's recent hours, for the overview's charts. They are kept in memory and
/// lost on restart.
#[derive(Debug, Default)]
struct Samples {
    /// The time of the last sample, and the total number of transactions written up to that time.
    last: Option<(u64, u64)>,
    /// The samples, keyed by the index of the time step in which each was taken.
    taken: BTreeMap<u64, Sample>,
}

#[derive(Clone, Copy, Debug)]
struct Sample {
    txns_per_second: f64,
    sync_p99_micros: Option<u64>,
    lag_txns: u64,
}

impl Samples {
    /// Adds a sample for the current time. The first call only sets the baseline.
    fn take(
        &mut self,
        now_ms: u64,
        txns_written: u64,
        sync_p99_micros: Option<u64>,
        lag_txns: u64,
    ) {
        let Some((last_ms, last_txns)) = self.last.replace((now_ms, txns_written)) else { return };
        let seconds = now_ms.saturating_sub(last_ms).max(1) as f64 / 1e3;
        let txns_per_second = txns_written.saturating_sub(last_txns) as f64 / seconds;
        // One decimal place is enough for a chart, and keeps the data small.
        let txns_per_second = (txns_per_second * 10.0).round() / 10.0;
        let sample = Sample { txns_per_second, sync_p99_micros, lag_txns };
        self.taken.insert(now_ms / Hours::STEP_MS, sample);
        while self.taken.len() > Hours::SAMPLES {
            self.taken.pop_first();
        }
    }

    /// Returns all samples, with gaps where none was taken.
    fn hours(&self) -> Option<Hours> {
        let ((first, _), (last, _)) = (self.taken.first_key_value()?, self.taken.last_key_value()?);
        let first = (*first).max(last.saturating_sub(Hours::SAMPLES as u64 - 1));
        let steps = || (first..=*last).map(|step| self.taken.get(&step));
        let node = JournalNodeHours {
            sync_p99_micros: steps().map(|sample| sample?.sync_p99_micros).collect(),
            lag_txns: steps().map(|sample| Some(sample?.lag_txns)).collect(),
            ..JournalNodeHours::default()
        };
        Some(Hours {
            from_ms: first * Hours::STEP_MS,
            step_ms: Hours::STEP_MS,
            txns_per_second: steps().map(|sample| Some(sample?.txns_per_second)).collect(),
            nodes: vec![node],
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unsynced_batches_do_not_hide_a_slow_disk() {
        // Simulate one minute at 188 writes per second. After each slow sync, the node catches up
        // by writing batches without syncing them.
        let metrics = JournalMetrics::default();
        for _ in 0..40 {
            metrics.batch_written(1, 100, false, Duration::from_millis(1500));
            for _ in 0..281 {
                metrics.batch_written(1, 100, true, Duration::from_micros(40));
            }
        }
        for window in &mut metrics.syncs.lock().0 {
            let window_end = Instant::now() + Duration::from_secs(window.seconds());
            let quantiles = window.quantiles(window_end);
            assert_eq!(quantiles.count, 40);
            assert!((1_485_000..=1_515_000).contains(&quantiles.p50), "{quantiles:?}");
        }
        let counters = metrics.counters();
        assert_eq!(counters.batches_written, 40 * 282);
        assert_eq!(counters.batches_written_while_lagging, 40 * 281);
        assert_eq!(counters.txns_written, 40 * 282);
    }

    #[test]
    fn sample_covers_the_time_since_the_last_and_a_missed_sample_is_a_gap() {
        let mut samples = Samples::default();
        assert!(samples.hours().is_none());
        for (step, txns) in [(10, 500), (11, 740), (13, 740)] {
            samples.take(step * Hours::STEP_MS, txns, Some(9), 1);
        }
        let hours = samples.hours().unwrap();
        assert_eq!(hours.from_ms, 11 * Hours::STEP_MS);
        assert_eq!(hours.txns_per_second, [Some(2.0), None, Some(0.0)]);
        assert_eq!(hours.nodes[0].sync_p99_micros, [Some(9), None, Some(9)]);
        assert_eq!(hours.nodes[0].lag_txns, [Some(1), None, Some(1)]);
    }

    #[test]
    fn number_of_samples_is_bounded() {
        let mut samples = Samples::default();
        (0..500).for_each(|step| samples.take(step * Hours::STEP_MS, step, None, 0));
        assert_eq!(samples.hours().unwrap().txns_per_second.len(), Hours::SAMPLES);
        samples.take(9_000 * Hours::STEP_MS, 0, None, 0);
        assert_eq!(samples.hours().unwrap().txns_per_second.len(), Hours::SAMPLES);
    }
}
