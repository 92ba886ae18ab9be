//! Tracks the progress of an index rebuild.

use std::time::{Duration, Instant};

use hadoop_process::plural::counted;
use hadoop_process::tools::time::{remaining, span};
use tracing::info;

use super::IndexState;

/// The minimum number of unindexed segments for which progress is logged. The minimum does not
/// apply when a journal is indexed for the first time.
const MANY: u64 = 8;

/// The delay before the first progress message. Most rebuilds finish sooner.
const FIRST_REPORT_DELAY: Duration = Duration::from_secs(10);

/// The interval between subsequent progress messages.
const REPORT_INTERVAL: Duration = Duration::from_secs(60);

/// The progress in reading the finalized segments that are missing from the index.
#[derive(Debug)]
pub(crate) struct Rebuild {
    done: u64,
    begun: Instant,
    report_at: Instant,
}

impl Rebuild {
    /// Whether enough segments are missing from the index to justify progress messages.
    pub(crate) fn is_worth_reporting(missing: u64, is_new: bool) -> bool {
        missing >= MANY || (missing > 0 && is_new)
    }

    pub(crate) fn begin(missing: u64) -> Self {
        info!("indexing {}", counted(missing, "finalized segment"));
        let begun = Instant::now();
        Self { done: 0, begun, report_at: begun + FIRST_REPORT_DELAY }
    }

    pub(crate) fn read_one(&mut self) {
        self.done += 1;
    }

    /// Returns the progress and the remaining time. Logs them at intervals.
    pub(crate) fn state(&mut self, missing: u64) -> (IndexState, Option<Duration>) {
        let (done, of) = (self.done, self.done + missing);
        let left = remaining(done, of, self.begun.elapsed());
        if Instant::now() >= self.report_at {
            self.report_at = Instant::now() + REPORT_INTERVAL;
            info!("rebuilding the index: {}", progress(done, of, left));
        }
        (IndexState::Rebuilding { done, of }, left)
    }

    pub(crate) fn end(self) {
        let (done, took) = (self.done, self.begun.elapsed());
        info!("the index is complete; read {} in {took:.1?}", counted(done, "finalized segment"));
    }
}

pub(super) fn progress(done: u64, of: u64, left: Option<Duration>) -> String {
    let percent = (100 * done).checked_div(of).unwrap_or(100);
    let left = left.map(|left| format!(", {} left", span(left))).unwrap_or_default();
    format!("{done} of {} read, {percent}%{left}", counted(of, "finalized segment"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rebuild_reports_progress_and_remaining_time() {
        let left = Some(Duration::from_secs(150));
        assert_eq!(
            progress(25, 100, left),
            "25 of 100 finalized segments read, 25%, 2 min 30 s left"
        );
        assert_eq!(progress(0, 100, None), "0 of 100 finalized segments read, 0%");
    }
}
