//! Recent CPU utilization, as a JVM reports it.

use std::time::Duration;

use parking_lot::Mutex;

/// A shorter interval would give a result that consists mostly of rounding errors.
const MIN_INTERVAL_TICKS: u64 = 100;

/// Shares of the time of all CPUs of the host, from 0 to 1.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct CpuLoad {
    pub(crate) process: f64,
    pub(crate) system: f64,
}

impl CpuLoad {
    /// Java's `OperatingSystemMXBean` defines a negative load as not available.
    const UNKNOWN: Self = Self { process: -1.0, system: -1.0 };

    /// Takes a sample, and returns the load since the previous sample.
    pub(crate) fn sample(process_time: Duration) -> Self {
        static METER: Mutex<Meter> = Mutex::new(Meter::NEW);
        let ticks = process_time.as_secs_f64() * rustix::param::clock_ticks_per_second() as f64;
        let stat = std::fs::read_to_string("/proc/stat").unwrap_or_default();
        let Some(sample) = Ticks::parse(&stat, ticks.round() as u64) else {
            return Self::UNKNOWN;
        };
        METER.lock().record(sample)
    }
}

#[derive(Clone, Copy)]
struct Ticks {
    total: u64,
    busy: u64,
    process: u64,
}

impl Ticks {
    fn parse(stat: &str, process: u64) -> Option<Self> {
        let columns = stat.lines().next()?.strip_prefix("cpu ")?.split_whitespace();
        let columns: Vec<u64> = columns.map_while(|column| column.parse().ok()).collect();
        let [user, nice, system, idle, iowait, irq, softirq, steal] = *columns.first_chunk()?;
        let busy = [user, nice, system, irq, softirq].into_iter().try_fold(0, u64::checked_add)?;
        let total = [idle, iowait, steal].into_iter().try_fold(busy, u64::checked_add)?;
        Some(Self { total, busy, process })
    }
}

struct Meter {
    previous: Option<Ticks>,
    load: CpuLoad,
}

impl Meter {
    const NEW: Self = Self { previous: None, load: CpuLoad::UNKNOWN };

    fn record(&mut self, sample: Ticks) -> CpuLoad {
        let previous = *self.previous.get_or_insert(sample);
        if sample.total.abs_diff(previous.total) < MIN_INTERVAL_TICKS {
            return self.load;
        }
        self.previous = Some(sample);
        // The total can decrease if a CPU goes offline.
        self.load = sample.total.checked_sub(previous.total).map_or(CpuLoad::UNKNOWN, |elapsed| {
            let share = |ticks: u64| ticks.min(elapsed) as f64 / elapsed as f64;
            CpuLoad {
                process: share(sample.process.saturating_sub(previous.process)),
                system: share(sample.busy.saturating_sub(previous.busy)),
            }
        });
        self.load
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_load_covers_the_last_interval_that_was_long_enough() {
        let mut meter = Meter::NEW;
        let mut record = |stat, process| meter.record(Ticks::parse(stat, process).unwrap());
        let load = CpuLoad { process: 0.25, system: 0.5 };
        assert_eq!(record("cpu  100 0 0 900 0 0 0 0 0 0", 10), CpuLoad::UNKNOWN);
        assert_eq!(record("cpu  180 0 20 950 50 0 0 0 70 0", 60), load);
        assert_eq!(record("cpu  181 0 20 950 50 0 0 0 70 0", 61), load);
        assert_eq!(record("cpu  181 0 20 400 50 0 0 0 70 0", 61), CpuLoad::UNKNOWN);
        assert!(Ticks::parse("", 0).is_none());
    }
}
