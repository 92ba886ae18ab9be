//! The deadline of a round, which excludes time during which this process was paused.

use std::time::Duration;

/// If this process is paused for longer than this fraction of the timeout, the pause does not count
/// toward the timeout (`QuorumCall.WAIT_PROGRESS_INFO_THRESHOLD`).
const PAUSE_SHARE: f64 = 0.3;

/// The number of wake-ups per timeout. A late wake-up reveals a pause of this process.
const WAKE_UPS: u32 = 10;

/// The deadline of a round. Times are measured from an arbitrary fixed origin.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Deadline {
    limit: Duration,
    end: Duration,
    wake_at: Duration,
}

impl Deadline {
    /// Creates a deadline that expires `limit` after `now`.
    pub(crate) fn new(now: Duration, limit: Duration) -> Self {
        let end = now.saturating_add(limit);
        Self { limit, end, wake_at: (now + limit / WAKE_UPS).min(end) }
    }

    /// Returns the latest time at which the deadline must be checked again.
    pub(crate) fn wake_at(&self) -> Duration {
        self.wake_at
    }

    /// Advances to `now`, and returns whether the deadline has passed. A long pause of this process
    /// extends the deadline.
    pub(crate) fn is_over(&mut self, now: Duration) -> bool {
        let pause = now.saturating_sub(self.wake_at);
        if pause > self.limit.mul_f64(PAUSE_SHARE) {
            self.end = self.end.saturating_add(pause);
        }
        self.wake_at = (now + self.limit / WAKE_UPS).min(self.end);
        now >= self.end
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    #[test]
    fn deadline_expires_after_timeout() {
        let mut deadline = Deadline::new(SECOND, 20 * SECOND);
        let mut now = SECOND;
        while !deadline.is_over(now) {
            assert!(deadline.wake_at() > now);
            now = deadline.wake_at();
        }
        assert_eq!(now, 21 * SECOND);
    }

    #[test]
    fn local_process_pause_does_not_count_toward_the_timeout() {
        let mut deadline = Deadline::new(Duration::ZERO, 20 * SECOND);
        assert!(!deadline.is_over(30 * SECOND), "28 seconds were slept away");
        assert!(!deadline.is_over(32 * SECOND));
        assert!(!deadline.is_over(40 * SECOND));
        assert!(deadline.is_over(48 * SECOND));
    }
}
