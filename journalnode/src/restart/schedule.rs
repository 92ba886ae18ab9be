//! Decides when an excluded node or a stopping node may request a roll. This module does no I/O.
#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

use std::time::Duration;

/// The initial back-off. A roll holds the NameNode's write lock, so a node with a bad disk must not
/// request rolls too often.
const FIRST_BACKOFF: Duration = Duration::from_secs(1);
const MAX_BACKOFF: Duration = Duration::from_secs(120);

/// The initial delay before retrying after a check has found that a roll is impossible.
const FIRST_RETRY_INTERVAL: Duration = Duration::from_millis(100);

/// Half of the default shutdown wait. A stopping peer depends on this node's next check if that
/// peer cannot request the roll itself.
const MAX_RETRY_INTERVAL: Duration = Duration::from_secs(10);

/// A stopping node's first back-off is its shutdown wait divided by this number.
const SHUTDOWN_PARTS: u32 = 10;

/// The result of checking whether to request a roll.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum RollCheck {
    /// The node is in sync, or a roll would not help it.
    NotNeeded,
    /// A roll is needed, but is unsafe or impossible at the moment.
    Postponed,
    /// A request was sent. It counts even if it failed, because the NameNode may have executed it.
    Requested,
}

/// The schedule of one journal's roll requests. Times are measured from the start of the process.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct RollSchedule {
    /// The time of the next check; `None` until the node appears to be excluded.
    check_at: Option<Duration>,
    retry_interval: Duration,
    last_request: Option<Duration>,
    /// The minimum delay between the last request and the next.
    backoff: Duration,
}

impl RollSchedule {
    pub(super) fn new() -> Self {
        let (retry_interval, backoff) = (FIRST_RETRY_INTERVAL, Duration::ZERO);
        Self { check_at: None, retry_interval, last_request: None, backoff }
    }

    pub(super) fn check_at(&self) -> Option<Duration> {
        self.check_at
    }

    /// Records an indication that the writer has excluded this node: a heartbeat, a request that
    /// was refused as out of sync, or a rejoin that needs a new segment.
    pub(super) fn record_exclusion(&mut self, now: Duration) {
        let last_request = self.last_request.unwrap_or_default();
        if self.check_at.is_none() && now >= last_request + MAX_BACKOFF {
            self.backoff = Duration::ZERO;
        }
        self.check_at = Some(now.max(last_request + self.backoff));
    }

    pub(super) fn record_check(&mut self, now: Duration, check: RollCheck) {
        if check == RollCheck::Postponed {
            self.check_at = Some(now + self.retry_interval);
            self.retry_interval = (self.retry_interval * 2).min(MAX_RETRY_INTERVAL);
            return;
        }
        (self.check_at, self.retry_interval) = (None, FIRST_RETRY_INTERVAL);
        if check == RollCheck::Requested {
            self.last_request = Some(now);
            self.backoff = (self.backoff * 2).clamp(FIRST_BACKOFF, MAX_BACKOFF);
        }
    }
}

/// The schedule of the rolls that a stopping node requests for its peers. Times are measured from
/// the signal. The back-off depends on the shutdown wait, so that any wait has room for a retry.
#[derive(Clone, Copy, Debug)]
pub(super) struct ShutdownRollSchedule {
    backoff: Duration,
    retry_at: Option<Duration>,
    /// A retry is unlikely to help, and would abort the NameNode if the wait ended during the roll.
    retry_deadline: Duration,
}

impl ShutdownRollSchedule {
    pub(super) fn new(wait: Duration) -> Self {
        let backoff = wait / SHUTDOWN_PARTS;
        Self { backoff, retry_at: None, retry_deadline: wait.saturating_sub(backoff) }
    }

    pub(super) fn allows_request(self, now: Duration) -> bool {
        self.retry_at.is_none_or(|at| (at..self.retry_deadline).contains(&now))
    }

    /// A request may have to be repeated, because the roll can miss the peer, and because another
    /// peer can restart during the same wait.
    pub(super) fn record_request(&mut self, now: Duration) {
        self.retry_at = Some(now + self.backoff);
        self.backoff *= 2;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the times, in seconds, at which a node requests a roll. An exclusion is recorded in
    /// every second for which `is_excluded` is true.
    fn requests(seconds: u64, is_excluded: impl Fn(u64) -> bool) -> Vec<u64> {
        let mut schedule = RollSchedule::new();
        let request = |second: &u64| {
            let now = Duration::from_secs(*second);
            if is_excluded(*second) {
                schedule.record_exclusion(now);
            }
            let is_due = schedule.check_at().is_some_and(|at| at <= now);
            if is_due {
                schedule.record_check(now, RollCheck::Requested);
            }
            is_due
        };
        (0..=seconds).filter(request).collect()
    }

    #[test]
    fn a_node_that_fails_every_write_for_ten_minutes_requests_eleven_rolls() {
        assert_eq!(requests(600, |_| true), [0, 1, 3, 7, 15, 31, 63, 127, 247, 367, 487]);
    }

    #[test]
    fn roll_is_not_requested_again_without_a_new_exclusion() {
        assert_eq!(requests(600, |second| second == 0), [0]);
    }

    #[test]
    fn a_stopping_node_requests_a_roll_at_any_time_and_retries_only_before_the_last_tenth() {
        for wait in [2, 8, 20, 600].map(Duration::from_secs) {
            for (first, expected) in [(0, &[0, 10, 30, 70][..]), (60, &[60, 70]), (95, &[95])] {
                let mut schedule = ShutdownRollSchedule::new(wait);
                let mut requests = Vec::new();
                for percent in first..100 {
                    let now = wait * percent / 100;
                    if schedule.allows_request(now) {
                        schedule.record_request(now);
                        requests.push(percent);
                    }
                }
                assert_eq!(requests, expected, "{wait:?}");
            }
        }
    }

    #[test]
    fn two_minutes_in_sync_reset_the_backoff() {
        let first = [0, 1, 3, 7, 15];
        let again = |from| requests(from + 3, |second| second <= 15 || second >= from);
        assert_eq!(again(135), [&first[..], &[135, 136, 138]].concat());
        assert_eq!(again(134), [&first[..], &[134]].concat());
    }

    #[test]
    fn postponed_roll_is_rechecked_later_or_at_once_after_an_exclusion() {
        let (mut schedule, mut now) = (RollSchedule::new(), Duration::ZERO);
        let mut intervals = Vec::new();
        for _ in 0..12 {
            schedule.record_check(now, RollCheck::Postponed);
            let next = schedule.check_at().unwrap();
            intervals.push(next.saturating_sub(now));
            now = next;
        }
        assert_eq!((intervals[0], intervals[11]), (FIRST_RETRY_INTERVAL, MAX_RETRY_INTERVAL));
        schedule.record_check(now, RollCheck::Postponed);
        schedule.record_exclusion(now);
        assert_eq!(schedule.check_at(), Some(now));
        schedule.record_check(now, RollCheck::NotNeeded);
        assert_eq!(schedule.check_at(), None);
    }
}
