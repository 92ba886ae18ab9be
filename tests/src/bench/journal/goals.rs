use std::fmt;

use super::Goal::{AtLeast, AtMost, Limit, Shown};
use super::Section::{
    Cpu, Download, Edits, HadoopJournals, Latency, Memory, Quorum, Recovery, Segments, Start,
};
use super::Who::{Bare, Empty, Floor, Java};
use super::{Section, Who};

// Each limit leaves some headroom above the ratios in `docs/reference/performance.md`. A ratio to the raw
// disk depends on the hardware, so it has no limit.
const ROUND_TRIP: &[Goal] = &[AtMost(0.9, Java), Shown(Floor), Shown(Bare)];

const TAIL: &[Goal] = &[AtMost(0.8, Java), Shown(Bare)];

const SHOWN: &[Goal] = &[Shown(Java)];

const SHOWN_WITH_BARE: &[Goal] = &[Shown(Java), Shown(Bare)];

const MANY_BY_HADOOP: &[Goal] = &[AtLeast(0.9, Java), Shown(Bare)];

const MANY_BY_HADOOP_P99: &[Goal] = &[AtMost(1.25, Java), Shown(Bare)];

const MANY_BY_HADOOP_CPU: &[Goal] = &[AtMost(0.9, Java), Shown(Bare)];

const CPU: &[Goal] = &[AtMost(0.65, Java), Shown(Bare)];

const US: &str = "µs";

const MS: &str = "ms";

const MIB: &str = "MiB";

const fn line(
    section: Section,
    key: &'static str,
    what: &'static str,
    unit: &'static str,
    goals: &'static [Goal],
) -> Line {
    Line { key, what, unit, section, goals }
}

/// All measurements and their goals, in the order of the table.
pub const LINES: &[Line] = &[
    line(Latency, "journal-100B-p50", "journal() of 100 B, p50", US, ROUND_TRIP),
    line(Latency, "journal-1KB-p50", "journal() of 1 KB, p50", US, ROUND_TRIP),
    line(Latency, "journal-10KB-p50", "journal() of 10 KB, p50", US, ROUND_TRIP),
    line(Latency, "journal-100KB-p50", "journal() of 100 KB, p50", US, SHOWN_WITH_BARE),
    line(Latency, "journal-1MB-p50", "journal() of 1 MB, p50", US, SHOWN_WITH_BARE),
    line(Latency, "journal-100B-p99", "journal() of 100 B, p99", US, TAIL),
    line(Latency, "journal-1KB-p99", "journal() of 1 KB, p99", US, TAIL),
    line(Latency, "journal-10KB-p99", "journal() of 10 KB, p99", US, TAIL),
    line(Latency, "journal-100KB-p99", "journal() of 100 KB, p99", US, SHOWN),
    line(Latency, "journal-1MB-p99", "journal() of 1 MB, p99", US, SHOWN),
    line(Latency, "batches-1MB", "batches of 1 MB", "MB/s", &[AtLeast(1.2, Java)]),
    line(
        Quorum,
        "quorum-p50",
        "quorum of three, 1 KB, p50",
        US,
        &[AtMost(0.85, Java), Shown(Bare)],
    ),
    line(
        Quorum,
        "quorum-writes",
        "quorum of three, 1 KB",
        "writes/s",
        &[AtLeast(1.25, Java), Shown(Bare)],
    ),
    line(
        HadoopJournals,
        "hadoop-journals-4",
        "4 journals by IPCLoggerChannel",
        "batches/s",
        MANY_BY_HADOOP,
    ),
    line(HadoopJournals, "hadoop-journals-4-p99", "the same, p99", US, MANY_BY_HADOOP_P99),
    line(
        HadoopJournals,
        "hadoop-journals-4-cpu",
        "server CPU for a batch of it",
        US,
        MANY_BY_HADOOP_CPU,
    ),
    line(
        HadoopJournals,
        "hadoop-journals-64",
        "64 journals by IPCLoggerChannel",
        "batches/s",
        MANY_BY_HADOOP,
    ),
    line(HadoopJournals, "hadoop-journals-64-p99", "the same, p99", US, MANY_BY_HADOOP_P99),
    line(
        HadoopJournals,
        "hadoop-journals-64-cpu",
        "server CPU for a batch of it",
        US,
        MANY_BY_HADOOP_CPU,
    ),
    line(Cpu, "cpu-disk", "server CPU for a batch of 1 KB, disk", US, CPU),
    line(Cpu, "cpu-tmpfs", "server CPU for a batch of 1 KB, tmpfs", US, CPU),
    line(Cpu, "cpu-disk-p50", "round trip meanwhile, disk, p50", US, SHOWN_WITH_BARE),
    line(Cpu, "cpu-tmpfs-p50", "round trip meanwhile, tmpfs, p50", US, SHOWN_WITH_BARE),
    line(Start, "start", "exec to first answered RPC", MS, &[AtMost(0.02, Java)]),
    line(Start, "start-cpu", "CPU until then", MS, SHOWN),
    line(Memory, "resident-idle", "resident memory when idle", MIB, &[AtMost(0.35, Java)]),
    line(Memory, "resident-loaded", "resident memory after load", MIB, &[AtMost(0.16, Java)]),
    line(Memory, "threads-idle", "threads when idle", "", SHOWN),
    line(Memory, "threads-loaded", "threads after load", "", SHOWN),
    line(Memory, "cpu-idle", "CPU with 16 idle journals", "ms/s", &[AtMost(0.6, Java)]),
    line(
        Recovery,
        "recovery-restarted",
        "1 GB in progress, restarted, cold: state to prepared",
        MS,
        &[AtMost(0.2, Java), Shown(Floor)],
    ),
    line(Recovery, "recovery-from-exec", "the same from exec on", MS, SHOWN),
    // A running node must not read the segment again, which takes hundreds of milliseconds.
    line(Recovery, "recovery-running", "the same, not restarted", MS, &[Limit(50.0)]),
    line(Edits, "edits-cache", "1,000 edits a call, cached", "calls/s", &[AtLeast(3.0, Java)]),
    line(
        Edits,
        "edits-lost",
        "1,000 edits a call, left the cache",
        "calls/s",
        &[AtLeast(3.0, Java)],
    ),
    line(Download, "download", "/getJournal of 1 GB", "MB/s", &[AtLeast(1.0, Java)]),
    line(Download, "download-cpu", "server CPU for that", "ms/GB", SHOWN),
    line(
        Segments,
        "segments",
        "start + finalize among 100,000 segments",
        MS,
        &[AtMost(0.05, Java), Shown(Empty)],
    ),
];

/// Differences up to this factor always count as noise, even on a quiet machine.
const MIN_NOISE: f64 = 1.05;

/// The limit against a regression of a line.
#[derive(Debug, Clone, Copy, PartialEq)]
pub enum Goal {
    /// The ratio of `journalnode` to the baseline is at most this.
    AtMost(f64, Who),
    /// The ratio of `journalnode` to the baseline is at least this.
    AtLeast(f64, Who),
    /// The value of `journalnode` is at most this, in the line's unit.
    Limit(f64),
    /// The value is shown next to the baseline, without a verdict.
    Shown(Who),
}

impl Goal {
    /// Returns the baseline with which `journalnode` is compared.
    pub fn beside(self) -> Option<Who> {
        match self {
            Self::AtMost(_, who) | Self::AtLeast(_, who) | Self::Shown(who) => Some(who),
            Self::Limit(_) => None,
        }
    }

    /// Judges a ratio, or a value if there is nothing to compare with. `noise` is the possible
    /// error in either direction, as a factor.
    pub fn judge(self, value: f64, noise: f64) -> Verdict {
        let noise = if noise < MIN_NOISE { MIN_NOISE } else { noise };
        if let Self::Shown(_) = self {
            return Verdict::Shown;
        }
        if !(value.is_finite() && noise.is_finite()) {
            return Verdict::Unknown;
        }
        let (worst, best, is_met): (f64, f64, fn(f64, f64) -> bool) = match self {
            Self::AtLeast(..) => (value / noise, value * noise, |value, goal| value >= goal),
            _ => (value * noise, value / noise, |value, goal| value <= goal),
        };
        match (is_met(worst, self.bound()), is_met(best, self.bound())) {
            (true, _) => Verdict::Met,
            (false, true) => Verdict::InsideNoise,
            (false, false) => Verdict::Missed,
        }
    }

    fn bound(self) -> f64 {
        match self {
            Self::AtMost(bound, _) | Self::AtLeast(bound, _) | Self::Limit(bound) => bound,
            Self::Shown(_) => f64::NAN,
        }
    }
}

impl Goal {
    /// Returns the text for the table. JSON uses the `Display` text, which must not change.
    pub(super) fn label(self) -> String {
        match self {
            Self::Limit(bound) => format!("value ≤ {bound}"),
            Self::Shown(_) => "none".to_owned(),
            other => other.to_string(),
        }
    }
}

impl fmt::Display for Goal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::AtMost(bound, _) => write!(f, "≤ {bound}"),
            Self::AtLeast(bound, _) => write!(f, "≥ {bound}"),
            Self::Limit(bound) => write!(f, "≤ {bound} itself"),
            Self::Shown(_) => f.write_str("shown"),
        }
    }
}

/// The verdict on a goal.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Verdict {
    /// The goal is met, even after allowing for the noise.
    Met,
    /// The goal is missed, even after allowing for the noise.
    Missed,
    /// Undecided: the noise is larger than the distance to the goal.
    InsideNoise,
    /// Hadoop's JournalNode fails at this, and `journalnode` succeeds.
    JavaFails,
    /// The value has no goal.
    Shown,
    /// A value is missing, or was measured only once.
    Unknown,
}

impl Verdict {
    /// Returns the text for the table. JSON uses the `Display` text, which must not change.
    pub(super) fn label(self) -> String {
        match self {
            Self::InsideNoise => "within noise".to_owned(),
            Self::JavaFails => "met (Hadoop fails)".to_owned(),
            other => other.to_string(),
        }
    }
}

impl fmt::Display for Verdict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Met => "met",
            Self::Missed => "MISSED",
            Self::InsideNoise => "inside the noise",
            Self::JavaFails => "met: Java fails",
            Self::Shown => "",
            Self::Unknown => "no verdict",
        })
    }
}

/// One line of the table: a measurement and its goals.
#[derive(Debug)]
pub struct Line {
    /// The line's identifier in code and JSON.
    pub key: &'static str,
    /// The line's description in JSON. The table shows the result of `label` instead.
    pub what: &'static str,
    /// The unit of the line's values.
    pub unit: &'static str,
    /// The part of the benchmark that measures the line.
    pub section: Section,
    /// The goals. Each goal gets a row in the table.
    pub goals: &'static [Goal],
}

impl Line {
    /// Returns the description for the table. JSON uses `what`, which must not change.
    pub(super) fn label(&self) -> String {
        let label = match self.what {
            "the same, p99" => "  round trip, p99",
            "server CPU for a batch of it" => "  server CPU per batch",
            "round trip meanwhile, disk, p50" => "round trip of 1 KB, disk, p50",
            "round trip meanwhile, tmpfs, p50" => "round trip of 1 KB, tmpfs, p50",
            "exec to first answered RPC" => "time to first RPC response",
            "CPU until then" => "CPU time until first RPC response",
            "1 GB in progress, restarted, cold: state to prepared" => {
                "prepare recovery of 1 GB, restarted, cold"
            }
            "the same from exec on" => "prepare recovery of 1 GB, including startup",
            "the same, not restarted" => "prepare recovery of 1 GB, not restarted",
            "1,000 edits a call, cached" => "1,000 edits per call, cached",
            "1,000 edits a call, left the cache" => "1,000 edits per call, evicted from the cache",
            "server CPU for that" => "server CPU for /getJournal",
            other => other,
        };
        label.replace(" by ", " via ")
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn every_section_has_a_line_and_line_keys_are_unique() {
        let keys: BTreeSet<_> = LINES.iter().map(|line| line.key).collect();
        assert_eq!(keys.len(), LINES.len());
        for section in Section::ALL {
            assert!(LINES.iter().any(|line| line.section == section), "{}", section.name());
        }
    }

    const HALF: Goal = Goal::AtMost(0.5, Who::Java);

    const DOUBLE: Goal = Goal::AtLeast(2.0, Who::Java);

    #[test]
    fn a_goal_is_met_only_if_the_worst_that_noise_allows_meets_it() {
        assert_eq!(HALF.judge(0.3, 1.2), Verdict::Met);
        assert_eq!(HALF.judge(0.45, 1.2), Verdict::InsideNoise);
        assert_eq!(DOUBLE.judge(2.5, 1.2), Verdict::Met);
        assert_eq!(DOUBLE.judge(2.1, 1.2), Verdict::InsideNoise);
    }

    #[test]
    fn a_goal_is_missed_only_if_the_best_that_noise_allows_misses_it() {
        assert_eq!(HALF.judge(0.7, 1.2), Verdict::Missed);
        assert_eq!(HALF.judge(0.55, 1.2), Verdict::InsideNoise);
        assert_eq!(DOUBLE.judge(1.5, 1.2), Verdict::Missed);
        assert_eq!(DOUBLE.judge(1.9, 1.2), Verdict::InsideNoise);
    }

    #[test]
    fn minimum_noise_always_applies() {
        assert_eq!(HALF.judge(0.5, 1.0), Verdict::InsideNoise);
        assert_eq!(HALF.judge(0.47, 1.0), Verdict::Met);
    }

    #[test]
    fn absolute_limit_needs_no_baseline() {
        let limit = Goal::Limit(5.0);
        assert_eq!(limit.beside(), None);
        assert_eq!(limit.judge(3.0, 1.1), Verdict::Met);
        assert_eq!(limit.judge(7.0, 1.1), Verdict::Missed);
    }

    #[test]
    fn nan_gives_an_unknown_verdict() {
        assert_eq!(HALF.judge(f64::NAN, 1.1), Verdict::Unknown);
        assert_eq!(HALF.judge(0.1, f64::NAN), Verdict::Unknown);
        assert_eq!(Goal::Shown(Who::Java).judge(0.1, 1.1), Verdict::Shown);
    }
}
