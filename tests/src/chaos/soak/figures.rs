use std::path::PathBuf;
use std::{fmt, fs};

use anyhow::{Context, Result};
use rustix::process::Pid;

/// A measured quantity of a daemon.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Figure {
    /// Resident memory in KiB.
    ResidentKib,
    /// Proportional memory in KiB.
    ProportionalKib,
    /// Open file descriptors.
    Descriptors,
    /// Threads.
    Threads,
    /// A journal's lag behind the last transaction that it knows to be committed.
    LagTxns,
    /// Finalized segments that a journal keeps.
    Segments,
}

/// The allowed memory growth: the second half of a run must use about as much as the first.
const MEMORY_GROWTH_KIB: f64 = 12.0 * 1024.0;

const DESCRIPTORS_GROWTH: f64 = 16.0;

const THREADS_GROWTH: f64 = 4.0;

/// About two checkpoints' worth.
const SEGMENTS_GROWTH: f64 = 12.0;

/// About one second of writes. A node that lags by more is not keeping up.
const LAG_TXNS: f64 = 1000.0;

impl Figure {
    /// Returns a process's measurements from `/proc`.
    pub fn of_process(usage: Usage) -> [(Self, u64); 4] {
        [
            (Self::ResidentKib, usage.resident_kib),
            (Self::ProportionalKib, usage.proportional_kib),
            (Self::Descriptors, usage.descriptors),
            (Self::Threads, usage.threads),
        ]
    }

    /// Returns the bound that this metric must not exceed.
    pub fn bound(self) -> Bound {
        match self {
            Self::ResidentKib | Self::ProportionalKib => Bound::Growth(MEMORY_GROWTH_KIB),
            Self::Descriptors => Bound::Growth(DESCRIPTORS_GROWTH),
            Self::Threads => Bound::Growth(THREADS_GROWTH),
            Self::LagTxns => Bound::InTheEnd(LAG_TXNS),
            Self::Segments => Bound::Growth(SEGMENTS_GROWTH),
        }
    }
}

impl fmt::Display for Figure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            Self::ResidentKib => "RSS KiB",
            Self::ProportionalKib => "PSS KiB",
            Self::Descriptors => "descriptors",
            Self::Threads => "threads",
            Self::LagTxns => "lag txns",
            Self::Segments => "segments",
        })
    }
}

/// The values of one metric during a run, in order.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Series {
    samples: Vec<Sample>,
}

#[derive(Debug, Clone, Copy, PartialEq)]
struct Sample {
    at_s: f64,
    value: f64,
}

const HOUR_S: f64 = 3600.0;

impl Series {
    /// Adds a value. Timestamps must not decrease.
    pub fn add(&mut self, at_s: f64, value: f64) {
        self.samples.push(Sample { at_s, value });
    }

    /// Returns the first value; 0 without samples, as in the methods below.
    pub fn first(&self) -> f64 {
        self.samples.first().map_or(0.0, |sample| sample.value)
    }

    /// Returns the last value.
    pub fn last(&self) -> f64 {
        self.samples.last().map_or(0.0, |sample| sample.value)
    }

    /// Returns the greatest value.
    pub fn max(&self) -> f64 {
        self.samples.iter().fold(0.0, |most, sample| sample.value.max(most))
    }

    /// Returns the median.
    pub fn median(&self) -> f64 {
        median(&self.samples)
    }

    /// Returns the growth from the median of the second quarter to that of the last one. The first
    /// quarter is warm-up, and a single peak does not count as growth.
    pub fn growth(&self) -> f64 {
        self.quarter(3) - self.quarter(1)
    }

    /// Returns the median of the last quarter.
    pub fn in_the_end(&self) -> f64 {
        self.quarter(3)
    }

    fn quarter(&self, number: usize) -> f64 {
        let bound = |number: usize| self.samples.len() * number / 4;
        median(&self.samples[bound(number)..bound(number + 1)])
    }

    /// Returns the least-squares slope of the samples after the first quarter.
    pub fn slope_per_hour(&self) -> f64 {
        let warm = &self.samples[self.samples.len() / 4..];
        let mean = |of: fn(&Sample) -> f64| warm.iter().map(of).sum::<f64>() / count(warm);
        let (at_s, value) = (mean(|it| it.at_s), mean(|it| it.value));
        let with = warm.iter().map(|it| (it.at_s - at_s) * (it.value - value)).sum::<f64>();
        let over = warm.iter().map(|it| (it.at_s - at_s).powi(2)).sum::<f64>();
        if over > 0.0 { with / over * HOUR_S } else { 0.0 }
    }
}

fn count(samples: &[Sample]) -> f64 {
    u32::try_from(samples.len()).map_or(f64::MAX, f64::from)
}

fn median(samples: &[Sample]) -> f64 {
    let mut values: Vec<f64> = samples.iter().map(|sample| sample.value).collect();
    values.sort_by(f64::total_cmp);
    values.get(values.len() / 2).copied().unwrap_or_default()
}

/// The limit for a metric.
#[derive(Debug, Clone, Copy, PartialEq)]
pub enum Bound {
    /// Maximum growth from the second to the last quarter.
    Growth(f64),
    /// Maximum value in the last quarter.
    InTheEnd(f64),
}

impl Bound {
    /// Returns how the series exceeds the bound, if it does.
    pub fn exceeded_by(self, series: &Series) -> Option<String> {
        match self {
            Self::Growth(most) if series.growth() > most => {
                Some(format!("grew by {:.0}; the limit is {most:.0}", series.growth()))
            }
            Self::InTheEnd(most) if series.in_the_end() > most => {
                Some(format!("is {:.0} at the end; the limit is {most:.0}", series.in_the_end()))
            }
            _ => None,
        }
    }
}

/// The resource usage of a process at one moment.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Usage {
    /// Resident memory, shared pages included.
    pub resident_kib: u64,
    /// Proportional memory: shared pages are divided among the processes that share them.
    pub proportional_kib: u64,
    /// Open file descriptors.
    pub descriptors: u64,
    /// Threads.
    pub threads: u64,
}

impl Usage {
    /// Reads the current usage of that process.
    pub fn of(process: Pid) -> Result<Self> {
        let folder = PathBuf::from("/proc").join(process.as_raw_nonzero().to_string());
        let status = fs::read_to_string(folder.join("status"))?;
        let rollup = fs::read_to_string(folder.join("smaps_rollup"))?;
        Ok(Self {
            resident_kib: number(&status, "VmRSS:")?,
            proportional_kib: number(&rollup, "Pss:")?,
            descriptors: fs::read_dir(folder.join("fd"))?.count().try_into()?,
            threads: number(&status, "Threads:")?,
        })
    }
}

fn number(text: &str, key: &str) -> Result<u64> {
    let line = text.lines().find_map(|line| line.strip_prefix(key));
    let word = line.and_then(|line| line.split_whitespace().next());
    Ok(word.with_context(|| format!("no {key}"))?.parse()?)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns a series with one value per minute.
    fn series(values: impl IntoIterator<Item = f64>) -> Series {
        let mut series = Series::default();
        for (minute, value) in (0u32..).zip(values) {
            series.add(f64::from(minute) * 60.0, value);
        }
        series
    }

    #[test]
    fn warm_up_does_not_count_as_growth() {
        let warm_up = (0..60).map(|minute| if minute < 10 { f64::from(minute) } else { 10.0 });
        let series = series(warm_up);
        assert_eq!((series.first(), series.last(), series.max()), (0.0, 10.0, 10.0));
        assert_eq!((series.median(), series.growth(), series.slope_per_hour()), (10.0, 0.0, 0.0));
    }

    #[test]
    fn a_leak_is_growth_and_has_a_slope() {
        let leak = series((0..80).map(|minute| 100.0 + 2.0 * f64::from(minute)));
        assert_eq!(leak.growth(), 80.0);
        assert!((leak.slope_per_hour() - 120.0).abs() < 1e-6);
    }

    #[test]
    fn one_peak_is_not_growth() {
        let peak = series((0..40).map(|minute| if minute == 35 { 999.0 } else { 5.0 }));
        assert_eq!((peak.growth(), peak.max()), (0.0, 999.0));
    }

    #[test]
    fn empty_series_gives_zero() {
        let none = Series::default();
        assert_eq!(
            (none.first(), none.median(), none.growth(), none.slope_per_hour()),
            (0.0, 0.0, 0.0, 0.0)
        );
    }

    fn rising() -> Series {
        let mut series = Series::default();
        (0..40u32).for_each(|second| series.add(second.into(), second.into()));
        series
    }

    #[test]
    fn growth_beyond_its_bound_is_found_and_growth_within_it_is_not() {
        assert_eq!(rising().growth(), 20.0);
        assert!(Bound::Growth(19.0).exceeded_by(&rising()).is_some());
        assert_eq!(Bound::Growth(20.0).exceeded_by(&rising()), None);
    }

    #[test]
    fn fluctuating_values_are_bounded_only_in_the_last_quarter() {
        assert!(Bound::InTheEnd(34.0).exceeded_by(&rising()).is_some());
        assert_eq!(Bound::InTheEnd(35.0).exceeded_by(&rising()), None);
        let mut falling = Series::default();
        (0..40u32).for_each(|second| falling.add(second.into(), (40 - second).into()));
        assert_eq!(Bound::InTheEnd(6.0).exceeded_by(&falling), None);
    }

    #[test]
    fn a_thread_and_a_file_are_counted() {
        let before = Usage::of(rustix::process::getpid()).unwrap();
        assert!(before.resident_kib >= before.proportional_kib && before.proportional_kib > 0);
        let files: Vec<_> = (0..50).map(|_| fs::File::open("/dev/null").unwrap()).collect();
        let (end, ended) = std::sync::mpsc::channel::<()>();
        let thread = std::thread::spawn(move || ended.recv());
        let now = Usage::of(rustix::process::getpid()).unwrap();
        // Other tests run in this process.
        assert!(now.descriptors >= before.descriptors + 25, "{before:?} {now:?}");
        assert!(now.threads >= 2);
        drop((files, end));
        assert!(thread.join().unwrap().is_err());
    }
}
