//! The deadline of `transitionToActive`. On a large cluster the call takes longer than its
//! configured timeout, and a second attempt would be no faster. The controller therefore keeps
//! waiting while the NameNode is busy.

use std::collections::VecDeque;
use std::time::Duration;

use hadoop_conf::HostPort;
use tokio::time::{Instant, sleep, sleep_until};
use tracing::warn;

use super::NameNodeProcess;

/// A transition may take up to this many times its configured timeout.
const MAX_TIMEOUTS: u32 = 10;

/// The NameNode counts as busy if it has used at least 10% of one CPU core during this window.
const CPU_WINDOW: Duration = Duration::from_secs(15);
const MIN_CORE_FRACTION: u32 = 10;

const SAMPLE_INTERVAL: Duration = Duration::from_secs(1);

/// Returns the longest time that a transition with this configured timeout may take.
pub(crate) fn longest_transition(timeout: Duration) -> Duration {
    timeout.saturating_mul(MAX_TIMEOUTS)
}

/// Completes when the controller should stop waiting for a transition that begins now, and returns
/// the reason. If the NameNode's process is not visible, the future completes after `timeout`.
pub(crate) async fn transition_deadline(address: &HostPort, timeout: Duration) -> String {
    let begun = Instant::now();
    sleep(timeout.saturating_sub(CPU_WINDOW)).await;
    let found = tokio::time::timeout_at(begun + timeout, NameNodeProcess::find(address)).await;
    let process = found.ok().and_then(Result::ok);
    let mut progress = TransitionProgress::new(timeout);
    let mut is_overdue = false;
    loop {
        let elapsed = begun.elapsed();
        if !progress.record(elapsed, process.and_then(|process| process.cpu_time())) {
            return format!("{address}: no response within {} s", elapsed.as_secs());
        }
        let mut next = elapsed + SAMPLE_INTERVAL;
        if elapsed < timeout {
            next = next.min(timeout);
        } else if !std::mem::replace(&mut is_overdue, true) {
            warn!(
                "the transition to active has taken {} s, and the NameNode is still working; \
                 waiting for up to {} s",
                elapsed.as_secs(),
                longest_transition(timeout).as_secs()
            );
        }
        sleep_until(begun + next).await;
    }
}

/// Decides from samples of CPU time whether a transition is worth waiting for. It does no I/O.
struct TransitionProgress {
    timeout: Duration,
    /// The samples, each a pair of the time since the transition began and the NameNode's CPU time.
    samples: VecDeque<(Duration, Duration)>,
}

impl TransitionProgress {
    fn new(timeout: Duration) -> Self {
        Self { timeout, samples: VecDeque::new() }
    }

    /// Records a sample, and returns whether to keep waiting. `cpu_time` is `None` if the process
    /// is stopped or not visible.
    fn record(&mut self, elapsed: Duration, cpu_time: Option<Duration>) -> bool {
        self.samples.retain(|(at, _)| elapsed.saturating_sub(*at) <= CPU_WINDOW);
        let is_working = cpu_time.zip(self.samples.front()).is_some_and(|(now, (at, then))| {
            now.saturating_sub(*then) * MIN_CORE_FRACTION >= elapsed.saturating_sub(*at)
        });
        self.samples.extend(cpu_time.map(|cpu_time| (elapsed, cpu_time)));
        elapsed < self.timeout || is_working && elapsed < longest_transition(self.timeout)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the second at which the wait ends, given the CPU time in milliseconds at each
    /// second.
    fn gives_up_at(cpu_ms: impl Fn(u64) -> Option<u64>) -> u64 {
        let mut progress = TransitionProgress::new(Duration::from_secs(60));
        let mut keeps_waiting = |second| {
            progress.record(Duration::from_secs(second), cpu_ms(second).map(Duration::from_millis))
        };
        (45..).find(|second| !keeps_waiting(*second)).unwrap()
    }

    #[test]
    fn a_transition_may_overrun_its_timeout_only_while_the_namenode_works() {
        assert_eq!(gives_up_at(|second| Some(second * 1000)), 600, "a busy loop");
        assert_eq!(gives_up_at(|second| Some(second.min(85) * 1000)), 99, "it hangs after 85 s");
        assert_eq!(gives_up_at(|second| Some(second * 10)), 60, "an idle JVM");
        assert_eq!(gives_up_at(|second| (second < 58).then_some(second * 1000)), 60, "frozen");
        assert_eq!(gives_up_at(|_| None), 60, "not visible");
    }
}
