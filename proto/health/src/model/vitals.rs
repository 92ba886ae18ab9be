//! What explains a NameNode that is starting, slow or short of blocks.

use std::time::Duration;

use hadoop_peers::namenode::{LiveDataNodes, MissingBlocks, Startup, StartupPhase};
use hadoop_process::tools::time::{remaining, span};

use super::pressure::Pressure;
use super::starts::FailedStarts;
use super::tailing::TailingPolicy;

/// A shorter measurement gives no rate, because the JVM has not compiled the loader yet.
const MIN_RATE_MS: u64 = 2000;

/// The time by which an observer may exceed its tailing period, and the least tolerated delay.
const OBSERVER_SLACK_MS: u64 = 5000;
const MIN_OBSERVER_TOLERANCE_MS: u64 = 10_000;

/// The values from a NameNode's web server that do not depend on its RPC servers.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Vitals {
    /// The progress of a NameNode that does not serve RPC calls yet.
    pub startup: Option<Startup>,
    /// The starts that the NameNode's controller or this poller has seen fail.
    pub failed_starts: Option<FailedStarts>,
    /// The pressure on the heap and on the RPC queue; `None` if it is unknown.
    pub pressure: Option<Pressure>,
    /// Whether the controller's own polls have found long GC pauses, which one sample cannot show.
    pub has_reported_gc_pressure: bool,
    /// The missing blocks, if the NameNode is active and has had the time to count them.
    pub missing_blocks: Option<MissingBlocks>,
    /// The live DataNodes. They are read only while the NameNode lacks blocks.
    pub live_datanodes: Option<LiveDataNodes>,
    /// The settings of the running process or, if it hides them, of the polling host.
    pub settings: Option<NameNodeSettings>,
    /// Set while an observer with in-progress tailing lacks committed transactions.
    pub observer_lag: Option<ObserverLag>,
}

impl Vitals {
    /// Returns the names of the kinds of pressure that have lasted.
    pub fn lasting_pressure(&self) -> impl Iterator<Item = &'static str> {
        let kinds = self.pressure.into_iter().flat_map(|pressure| pressure.kinds());
        kinds.filter_map(|(kind, has_lasted)| has_lasted.then_some(kind))
    }

    /// Whether the NameNode is an observer that has stopped following the edit log.
    pub fn has_stopped_following(&self) -> bool {
        self.observer_lag.is_some_and(ObserverLag::is_confirmed)
    }
}

/// The settings of a NameNode on which the rules depend.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct NameNodeSettings {
    /// The periods for tailing and checkpoints.
    pub tailing: TailingPolicy,
    /// Whether the NameNode also reads the in-progress segment.
    pub tails_in_progress: bool,
    /// The share of the blocks that must be reported before safe mode ends.
    pub safe_mode_threshold: f32,
    /// The number of calls that the RPC queue for clients holds.
    pub queue_capacity: u64,
    /// The default size of a block, in bytes.
    pub block_size: u64,
}

impl NameNodeSettings {
    /// Returns how long a healthy observer may stay below a committed transaction.
    pub(crate) fn observer_tolerance_ms(&self) -> u64 {
        self.tailing.tail_period_ms.saturating_add(OBSERVER_SLACK_MS).max(MIN_OBSERVER_TOLERANCE_MS)
    }
}

/// An observer that stays at one transaction, although the journal has later transactions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ObserverLag {
    /// The last transaction that the observer has applied.
    pub own_txid: u64,
    /// The last committed transaction.
    pub committed_txid: u64,
    /// How long the polls have found the observer at `own_txid`, below a committed transaction.
    pub duration_ms: u64,
    /// The duration from which the observer counts as stopped.
    pub tolerance_ms: u64,
}

impl ObserverLag {
    /// Whether the observer has stopped following the edit log.
    pub fn is_confirmed(self) -> bool {
        self.duration_ms >= self.tolerance_ms
    }
}

/// Describes a start: its phase and, if they are known, the share that is done and the time left.
/// `last_txid` is the last transaction of the journal.
pub(super) fn describe_startup(startup: &Startup, last_txid: Option<u64>) -> String {
    let Startup { phase, done, done_ms, .. } = *startup;
    let (total, unit, left) = match phase {
        StartupPhase::LoadingImage => (startup.inodes, "inodes", "left for the inodes"),
        StartupPhase::ReplayingEdits => {
            let total =
                last_txid.zip(startup.image_txid).and_then(|(to, from)| to.checked_sub(from));
            (total, "transactions", "left")
        }
        _ => return phase.to_string(),
    };
    let Some(total) = total.filter(|total| *total >= done.max(1)) else {
        let elapsed = span(Duration::from_millis(startup.elapsed_ms));
        return format!("{phase}, {elapsed} after it began to load");
    };
    let time = remaining(done, total, Duration::from_millis(done_ms));
    let time = time.filter(|_| done_ms >= MIN_RATE_MS && done < total);
    let time = time.map(|time| format!(", about {} {left}", span(time))).unwrap_or_default();
    format!("{phase}: {}% done ({done} of {total} {unit}){time}", done.saturating_mul(100) / total)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn edits(done: u64, done_ms: u64, last_txid: Option<u64>) -> String {
        let (phase, image_txid) = (StartupPhase::ReplayingEdits, Some(1000));
        let startup =
            Startup { phase, image_txid, done, done_ms, elapsed_ms: 70_000, inodes: None };
        describe_startup(&startup, last_txid)
    }

    #[test]
    fn the_time_left_follows_from_the_rate_and_the_end_of_the_journal() {
        let expected = "replaying edits: 25% done (500 of 2000 transactions), about 3 min 0 s left";
        assert_eq!(edits(500, 60_000, Some(3000)), expected);
    }

    #[test]
    fn there_is_no_estimate_without_a_rate_or_an_end() {
        assert_eq!(
            edits(0, 60_000, Some(3000)),
            "replaying edits: 0% done (0 of 2000 transactions)"
        );
        assert!(edits(500, 100, Some(3000)).ends_with("transactions)"));
        for last_txid in [None, Some(1200), Some(7)] {
            let expected = "replaying edits, 1 min 10 s after it began to load";
            assert_eq!(edits(500, 60_000, last_txid), expected);
        }
    }
}
