//! Decides whether a NameNode is short of heap, or has a full RPC queue. A single sample is never
//! reported, because a healthy, busy NameNode has bursts.

use hadoop_peers::namenode::HeapUse;

/// The share of the old generation that a collection must leave, in percent.
pub(crate) const FULL_HEAP_PERCENT: u64 = 90;

/// The share of the time in GC pauses, in percent.
const LONG_GC_PERCENT: u64 = 25;

/// The share of the RPC queue's capacity, in percent.
const FULL_QUEUE_PERCENT: u64 = 80;

/// How long pressure must last. This is longer than Hadoop's cache of the queue's length.
const PRESSURE_TIMEOUT_MS: u64 = 15_000;

/// The longest gap between two samples for which pressure counts as continuous.
const MAX_SAMPLE_GAP_MS: u64 = 90_000;

/// The kinds of pressure that have lasted.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Pressure {
    /// The old generation, if it stays full.
    pub heap: Option<HeapUse>,
    /// The share of the time in GC pauses, in percent, if it stays high.
    pub gc_percent: Option<u64>,
    /// The length of the RPC queue for clients, if the queue stays full.
    pub queue_length: Option<u64>,
    /// Whether the last sample shows pressure that has not lasted long enough yet.
    pub is_suspected: bool,
}

impl Pressure {
    /// Returns each kind of pressure with its name in the metrics, and whether it has lasted.
    pub fn kinds(&self) -> [(&'static str, bool); 3] {
        [
            ("heap", self.heap.is_some()),
            ("gc", self.gc_percent.is_some()),
            ("rpc-queue", self.queue_length.is_some()),
        ]
    }
}

/// The total time of a JVM's GC pauses.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct GcTime {
    /// The time in pauses.
    pub(crate) paused_ms: u64,
    /// The uptime of the JVM.
    pub(crate) uptime_ms: u64,
}

/// One reading of a NameNode's web server. A value is `None` if it could not be read.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct LoadSample {
    pub(crate) heap: Option<HeapUse>,
    pub(crate) gc: Option<GcTime>,
    pub(crate) queue_length: Option<u64>,
}

/// Consecutive samples that show one kind of pressure.
#[derive(Clone, Copy, Debug)]
struct Streak<T> {
    since_ms: u64,
    last_ms: u64,
    samples: u32,
    value: T,
}

/// Continues or ends a streak. `found` is `None` without a sample, and `Some(None)` for a sample
/// without pressure. `since_ms` is the start of the period that the sample describes.
fn advance<T>(
    streak: &mut Option<Streak<T>>,
    found: Option<Option<T>>,
    since_ms: u64,
    now_ms: u64,
) {
    streak.take_if(|streak| now_ms.abs_diff(streak.last_ms) > MAX_SAMPLE_GAP_MS);
    let Some(found) = found else { return };
    let (since_ms, samples) = streak.as_ref().map_or((since_ms, 0), |it| (it.since_ms, it.samples));
    let samples = samples.saturating_add(1);
    *streak = found.map(|value| Streak { since_ms, last_ms: now_ms, samples, value });
}

fn lasting<T>(streak: Option<Streak<T>>) -> Option<T> {
    let has_lasted = |it: &Streak<T>| {
        it.samples > 1 && it.last_ms.saturating_sub(it.since_ms) >= PRESSURE_TIMEOUT_MS
    };
    streak.filter(has_lasted).map(|streak| streak.value)
}

/// The recent samples of one NameNode.
#[derive(Debug, Default)]
pub(crate) struct PressureWatch {
    heap: Option<Streak<HeapUse>>,
    gc: Option<Streak<u64>>,
    queue: Option<Streak<u64>>,
    last_gc: Option<GcTime>,
}

impl PressureWatch {
    pub(crate) fn observe(
        &mut self,
        sample: LoadSample,
        queue_capacity: u64,
        now_ms: u64,
    ) -> Pressure {
        let is_full = |heap: &HeapUse| heap.percent() >= FULL_HEAP_PERCENT;
        advance(&mut self.heap, sample.heap.map(|it| Some(it).filter(is_full)), now_ms, now_ms);
        let is_long = |length: &u64| {
            length.saturating_mul(100) >= queue_capacity.max(1).saturating_mul(FULL_QUEUE_PERCENT)
        };
        let queue = sample.queue_length.map(|length| Some(length).filter(is_long));
        advance(&mut self.queue, queue, now_ms, now_ms);
        let needs_second_sample = sample.gc.is_some_and(|gc| self.observe_gc(gc, now_ms));
        let (heap, gc_percent, queue_length) =
            (lasting(self.heap), lasting(self.gc), lasting(self.queue));
        let is_suspected = needs_second_sample
            || self.heap.is_some() != heap.is_some()
            || self.gc.is_some() != gc_percent.is_some()
            || self.queue.is_some() != queue_length.is_some();
        Pressure { heap, gc_percent, queue_length, is_suspected }
    }

    /// Returns whether this is the first sample of a process that has paused much in the past.
    fn observe_gc(&mut self, gc: GcTime, now_ms: u64) -> bool {
        let long_share = |earlier: GcTime| {
            let paused_ms = gc.paused_ms.saturating_sub(earlier.paused_ms);
            let percent =
                paused_ms.saturating_mul(100).checked_div(gc.uptime_ms - earlier.uptime_ms)?;
            (percent >= LONG_GC_PERCENT).then_some(percent.min(100))
        };
        let is_recent = |earlier: &GcTime| {
            gc.uptime_ms.checked_sub(earlier.uptime_ms).is_some_and(|ms| ms <= MAX_SAMPLE_GAP_MS)
        };
        let Some(earlier) = self.last_gc.replace(gc).filter(is_recent) else {
            self.gc = None;
            return long_share(GcTime::default()).is_some();
        };
        let since_ms = now_ms.saturating_sub(gc.uptime_ms - earlier.uptime_ms);
        advance(&mut self.gc, Some(long_share(earlier)), since_ms, now_ms);
        false
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the result after a sample at each of the times, in seconds.
    fn watch(samples: impl IntoIterator<Item = (u64, LoadSample)>) -> Pressure {
        let mut watch = PressureWatch::default();
        let results =
            samples.into_iter().map(|(at, it)| watch.observe(it, 1000, 1_000_000 + at * 1000));
        results.collect::<Vec<_>>().pop().unwrap()
    }

    fn queue(lengths: [Option<u64>; 4]) -> Pressure {
        let samples =
            lengths.map(|queue_length| LoadSample { queue_length, ..LoadSample::default() });
        watch([0, 5, 10, 15].into_iter().zip(samples))
    }

    fn gc(paused: &[(u64, u64)]) -> Pressure {
        watch(paused.iter().map(|(at, seconds)| {
            let gc = Some(GcTime { paused_ms: seconds * 1000, uptime_ms: (at + 1000) * 1000 });
            (*at, LoadSample { gc, ..LoadSample::default() })
        }))
    }

    #[test]
    fn a_queue_must_stay_full() {
        assert_eq!(queue([Some(900), None, Some(800), Some(1000)]).queue_length, Some(1000));
        let burst = queue([Some(900), Some(3), Some(900), Some(900)]);
        assert_eq!(burst, Pressure { is_suspected: true, ..Pressure::default() });
        assert_eq!(queue([Some(700); 4]), Pressure::default());
        assert_eq!(queue([Some(900), None, None, None]).queue_length, None);
    }

    #[test]
    fn one_long_pause_is_no_lasting_pressure() {
        assert_eq!(gc(&[(0, 0), (30, 25)]).gc_percent, None);
        assert_eq!(gc(&[(0, 0), (30, 25), (35, 25)]), Pressure::default());
        assert_eq!(gc(&[(0, 0), (5, 4), (10, 8), (15, 11)]).gc_percent, Some(60));
    }

    #[test]
    fn old_pauses_only_cause_a_second_sample() {
        assert_eq!(gc(&[(0, 500)]), Pressure { is_suspected: true, ..Pressure::default() });
        assert_eq!(gc(&[(0, 500), (5, 500)]), Pressure::default());
    }

    #[test]
    fn samples_that_are_far_apart_prove_nothing() {
        let sample =
            LoadSample { heap: Some(HeapUse { used: 95, max: 100 }), ..LoadSample::default() };
        assert_eq!(watch([(0, sample), (60, sample)]).heap, sample.heap);
        assert_eq!(watch([(0, sample), (600, sample)]).heap, None);
    }
}
