//! Counters and timers of one journal, named as in Hadoop's `JournalMetrics`, and kernel statistics
//! for this process and machine.

mod cpu_load;
mod journal;
mod latency;
mod process;

pub(crate) use cpu_load::CpuLoad;
pub use journal::{CacheMissStat, JournalCounters, JournalMetrics, RequestTimes, ScrubMetrics};
pub(crate) use latency::LatencyWindow;
pub use latency::{HistogramFigures, LatencyHistogram, LatencyQuantiles};
pub(crate) use process::MachineStatistics;
pub(crate) use process::ProcessStatistics;
