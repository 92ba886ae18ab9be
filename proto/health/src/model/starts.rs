//! Counts the starts of a NameNode that end while it loads its namespace.

use hadoop_peers::namenode::{StartState, Startup, StartupPhase};
use serde::{Deserialize, Serialize};

/// After a longer gap between two samples, a start may have succeeded unobserved.
const MAX_SAMPLE_GAP_MS: u64 = 10_000;

/// An operator may have interrupted a single start.
const MIN_FAILED_STARTS: u32 = 2;

/// Consecutive starts that have ended while the NameNode was loading the same fsimage or its edits.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FailedStarts {
    /// The number of starts.
    pub count: u32,
    /// The furthest progress that was observed in any of them.
    pub furthest: Startup,
}

impl FailedStarts {
    /// Describes the starts, as in "3 starts have ended while it was replaying edits".
    pub fn describe(&self, namenode: &str) -> String {
        let near = self.furthest.replayed_txid().map(|txid| format!(", near transaction {txid}"));
        let (count, phase) = (self.count, self.furthest.phase);
        let near = near.unwrap_or_default();
        format!("the last {count} starts of {namenode} have ended while it was {phase}{near}")
    }

    /// Whether the NameNode has got a newer fsimage since, which may be the cure.
    pub fn is_superseded_by(&self, image_txid: Option<u64>) -> bool {
        self.furthest.image_txid.zip(image_txid).is_some_and(|(failed, own)| own > failed)
    }
}

/// The samples of one NameNode's web server.
#[derive(Debug, Default)]
pub struct StartWatch {
    loading: Option<Startup>,
    sampled_ms: u64,
    failed: Option<FailedStarts>,
}

impl StartWatch {
    /// Adds a sample. A NameNode that responds to RPC calls counts as [`StartState::Started`].
    pub fn observe(&mut self, state: StartState, now_ms: u64) {
        if now_ms.abs_diff(std::mem::replace(&mut self.sampled_ms, now_ms)) > MAX_SAMPLE_GAP_MS {
            (self.loading, self.failed) = (None, None);
        }
        match state {
            StartState::Unknown => {}
            StartState::Stopped => self.end_start(),
            StartState::Started => (self.loading, self.failed) = (None, None),
            StartState::Starting(startup) => {
                if self.loading.is_some_and(|earlier| startup.elapsed_ms < earlier.elapsed_ms) {
                    self.end_start();
                }
                self.loading = Some(startup);
                self.failed.take_if(|failed| {
                    failed.is_superseded_by(startup.image_txid)
                        || startup.phase == StartupPhase::StartingServices
                });
            }
        }
    }

    fn end_start(&mut self) {
        use StartupPhase::{LoadingImage, ReplayingEdits};
        let is_loading = |last: &Startup| matches!(last.phase, LoadingImage | ReplayingEdits);
        let Some(last) = self.loading.take().filter(is_loading) else { return };
        let failed = self.failed.get_or_insert(FailedStarts { count: 0, furthest: last });
        failed.count = failed.count.saturating_add(1);
        if last.replayed_txid() >= failed.furthest.replayed_txid() {
            failed.furthest = last;
        }
    }

    /// Returns the failed starts, once there are several.
    pub fn failed_starts(&self) -> Option<FailedStarts> {
        self.failed.filter(|failed| failed.count >= MIN_FAILED_STARTS)
    }
}

#[cfg(test)]
mod tests {
    use StartState::{Started, Stopped, Unknown};

    use super::*;

    fn replaying(image_txid: u64, done: u64) -> StartState {
        let (phase, image_txid) = (StartupPhase::ReplayingEdits, Some(image_txid));
        StartState::Starting(Startup {
            phase,
            image_txid,
            done,
            elapsed_ms: done,
            ..Startup::default()
        })
    }

    fn failed(samples: &[StartState], interval_ms: u64) -> Option<(u32, Option<u64>)> {
        let mut watch = StartWatch::default();
        (1..).zip(samples).for_each(|(at, state)| watch.observe(*state, at * interval_ms));
        watch.failed_starts().map(|failed| (failed.count, failed.furthest.replayed_txid()))
    }

    #[test]
    fn several_starts_that_end_while_loading_are_reported() {
        let twice = [replaying(10, 9), Unknown, Stopped, Stopped, replaying(10, 7), Stopped];
        assert_eq!(failed(&twice[..4], 1000), None);
        assert_eq!(failed(&twice, 1000), Some((2, Some(19))));
        let restarted = [replaying(10, 9), replaying(10, 1), replaying(10, 8), replaying(10, 2)];
        assert_eq!(failed(&restarted, 1000), Some((2, Some(19))));
    }

    #[test]
    fn a_success_or_a_newer_fsimage_ends_the_report() {
        for end in [Started, replaying(11, 0)] {
            assert_eq!(
                failed(&[replaying(10, 9), Stopped, replaying(10, 9), Stopped, end], 1),
                None
            );
        }
    }

    #[test]
    fn timeouts_and_rare_samples_prove_no_exit() {
        let samples = |end| [replaying(10, 8), end, replaying(10, 9), end];
        assert_eq!(failed(&samples(Unknown), 1000), None);
        assert_eq!(failed(&samples(Stopped), 60_000), None);
        let mut watch = StartWatch::default();
        samples(Stopped).into_iter().for_each(|state| watch.observe(state, 0));
        watch.observe(Stopped, 60_000);
        assert_eq!(watch.failed_starts(), None, "a start may have succeeded meanwhile");
    }
}
