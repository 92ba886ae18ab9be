use std::time::Duration;

/// A point in time on the monotonic clock of this host, counted from an arbitrary fixed start.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, Hash, PartialOrd, Ord, derive_more::Display,
)]
#[display("{:.3} s", _0.as_secs_f64())]
pub struct Time(Duration);

impl Time {
    /// Returns the time that is `elapsed` after the start.
    pub const fn from_start(elapsed: Duration) -> Self {
        Self(elapsed)
    }

    /// Returns the time that is `wait` later.
    pub fn after(self, wait: Duration) -> Self {
        Self(self.0.saturating_add(wait))
    }

    /// Returns the time since `earlier`; zero if that is in the future.
    pub fn since(self, earlier: Self) -> Duration {
        self.0.saturating_sub(earlier.0)
    }
}

/// An exponential backoff: the wait doubles from one attempt to the next.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct BackOff {
    failures: u32,
}

impl BackOff {
    pub(super) const FIRST: Duration = Duration::from_secs(1);
    pub(super) const LONGEST: Duration = Duration::from_secs(30);

    pub(super) fn new() -> Self {
        Self { failures: 0 }
    }

    /// Records a failure and returns the delay before the next attempt.
    pub(super) fn next(&mut self) -> Duration {
        let wait = Self::FIRST.saturating_mul(1 << self.failures.min(16)).min(Self::LONGEST);
        self.failures = self.failures.saturating_add(1);
        wait
    }

    pub(super) fn reset(&mut self) {
        self.failures = 0;
    }
}

/// A session's validity excludes a safety margin, which is the session timeout divided by this
/// number.
///
/// Three quarters of the margin cover contacts that the leader of the ensemble never learns of. The
/// leader counts the timeout from the last report by the client's server. That report comes with
/// each ping, every half tick (`Leader.lead`, `Learner.ping`, the same in ZooKeeper 3.4 to 3.10).
/// Responses by the leader itself, for example to `sync`, do not renew a session. If the server
/// crashes before it reports, the session expires early by up to half a tick, or by the interval
/// between two of the client's requests if that is longer. A timeout is at least two ticks unless
/// `minSessionTimeout` is set, so half a tick is at most a quarter of the timeout. The interval
/// between requests is a sixth of the timeout.
///
/// The rest of the margin covers clock drift and the delivery of a call to the local NameNode.
const MARGIN_DIVISOR: u32 = 3;

/// Returns how much longer a session is guaranteed to stay valid after `silence` has passed without
/// contact. Until then, no other session can take its lock.
pub(crate) fn validity_left(timeout: Duration, silence: Duration) -> Duration {
    timeout.saturating_sub(timeout / MARGIN_DIVISOR).saturating_sub(silence)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Uses the session timeout of Hadoop 2.7 (5 s) and ZooKeeper's default tick of 2 s.
    #[test]
    fn the_validity_ends_before_a_session_whose_last_contact_the_leader_missed() {
        let timeout = Duration::from_secs(5);
        let without_half_a_tick = Duration::from_secs(4);
        assert!(validity_left(timeout, without_half_a_tick).is_zero());
        assert!(!validity_left(timeout, timeout / 2).is_zero());
    }

    #[test]
    fn backoff_doubles_from_one_second_to_thirty() {
        let mut back_off = BackOff::new();
        let waits: Vec<u64> = (0..7).map(|_| back_off.next().as_secs()).collect();
        assert_eq!(waits, [1, 2, 4, 8, 16, 30, 30]);
        back_off.reset();
        assert_eq!(back_off.next(), BackOff::FIRST);
    }
}
