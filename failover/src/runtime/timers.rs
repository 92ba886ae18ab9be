use std::collections::BTreeMap;
use std::time::Duration;

use tokio::time::Instant;

use crate::election::{Time, Timer};

/// Number of ticks per session timeout. The engine treats a third of the timeout without events as
/// a stall.
const TICKS_PER_TIMEOUT: u32 = 8;

/// The interval between two checks of the lock, which limits the delay that a lost notification causes.
const LOCK_CHECK_INTERVAL: Duration = Duration::from_secs(5);

/// The schedule of the event loop: the engine's timers, at most one of each kind, and the periodic
/// ticks between them.
#[derive(Debug)]
pub(super) struct Timers {
    /// The origin of the engine's clock. The engine never receives an earlier time.
    start: Instant,
    set: BTreeMap<Timer, Time>,
    tick: Duration,
    longest_turn: Option<Duration>,
    last_turn: Instant,
    next_lock_check: Instant,
}

impl Timers {
    pub(super) fn new(
        start: Instant,
        session_timeout: Duration,
        longest_turn: Option<Duration>,
    ) -> Self {
        let tick = session_timeout / TICKS_PER_TIMEOUT;
        let last_turn = Instant::now();
        let next_lock_check = last_turn + LOCK_CHECK_INTERVAL;
        Self { start, set: BTreeMap::new(), tick, longest_turn, last_turn, next_lock_check }
    }

    pub(super) fn set_session_timeout(&mut self, timeout: Duration) {
        self.tick = timeout / TICKS_PER_TIMEOUT;
    }

    /// Converts an [`Instant`] to the engine's time.
    pub(super) fn at(&self, instant: Instant) -> Time {
        Time::from_start(instant.saturating_duration_since(self.start))
    }

    /// Starts an iteration of the loop and returns its time.
    pub(super) fn turn(&mut self) -> Time {
        self.last_turn = Instant::now();
        self.at(self.last_turn)
    }

    pub(super) fn set(&mut self, timer: Timer, at: Time) {
        self.set.insert(timer, at);
    }

    /// Returns the latest time for the next iteration.
    pub(super) fn next_wake(&self) -> Instant {
        let pause = self.longest_turn.map_or(self.tick, |longest| longest.min(self.tick));
        let tick = self.next_lock_check.min(self.last_turn + pause);
        let next = self.set.values().min().map(|at| self.start + at.since(Time::default()));
        next.map_or(tick, |timer| timer.min(tick))
    }

    /// Returns whether the periodic check of the lock is due, and if so schedules the next check.
    pub(super) fn take_lock_check(&mut self) -> bool {
        let is_due = self.next_lock_check <= Instant::now();
        if is_due {
            self.next_lock_check = Instant::now() + LOCK_CHECK_INTERVAL;
        }
        is_due
    }

    /// Removes and returns a timer that is due.
    pub(super) fn take_due(&mut self) -> Option<Timer> {
        self.take_due_at(self.at(Instant::now()))
    }

    fn take_due_at(&mut self, now: Time) -> Option<Timer> {
        let due = self.set.iter().filter(|(_, at)| **at <= now).min_by_key(|(_, at)| **at);
        let timer = *due?.0;
        self.set.remove(&timer);
        Some(timer)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(ms: u64) -> Time {
        Time::from_start(Duration::from_millis(ms))
    }

    #[test]
    fn timers_expire_in_the_order_of_their_times_and_once() {
        let start = Instant::now();
        let mut timers = Timers::new(start, Duration::from_secs(80), None);
        timers.set(Timer::Recheck, at(30));
        timers.set(Timer::Stop, at(10));
        timers.set(Timer::Rejoin, at(99));
        timers.set(Timer::Rejoin, at(20));
        assert_eq!(timers.next_wake(), start + Duration::from_millis(10));
        assert_eq!(timers.take_due_at(at(9)), None);
        let expired: Vec<_> = std::iter::from_fn(|| timers.take_due_at(at(30))).collect();
        assert_eq!(expired, [Timer::Stop, Timer::Rejoin, Timer::Recheck]);
        assert!(
            timers.next_wake() >= start + LOCK_CHECK_INTERVAL,
            "only the periodic work is left"
        );
    }
}
