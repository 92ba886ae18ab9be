use std::time::Duration;

use tokio::time::Instant;

use crate::election::LockWait;

/// The maximum takeover delay that is attributed to a ZooKeeper outage, however long the outage
/// was.
const MAX_OUTAGE: Duration = Duration::from_secs(60);

/// Tracks how long outages have delayed this controller's lock request.
///
/// The age of a lease record is measured when the lock is taken. If the failed host also ran the
/// ZooKeeper leader or a JournalNode, the lock is taken later than usual, and the record must still
/// be accepted.
#[derive(Debug, Default)]
pub(super) struct TakeoverDelay {
    last_contact: Option<Instant>,
    /// The total length of recent gaps in contact with ZooKeeper, and the time at which this total
    /// expires.
    outage: Option<(Duration, Instant)>,
    /// The time at which the lock became free, and the length of the preceding outage.
    lock_free: Option<(Instant, Duration)>,
}

impl TakeoverDelay {
    pub(super) fn note_contact(&mut self, at: Instant, session_timeout: Duration) {
        let gap = self.last_contact.replace(at).map(|last| at.saturating_duration_since(last));
        if let Some(gap) = gap.filter(|gap| *gap > session_timeout / 3) {
            // A newly elected ZooKeeper leader restarts the timeout of every session.
            self.outage = Some((self.outage_at(at) + gap, at + session_timeout * 3));
        }
    }

    pub(super) fn note_wait(&mut self, now: Instant, wait: LockWait) {
        match wait {
            LockWait::Begun => self.lock_free = self.lock_free.or(Some((now, self.outage_at(now)))),
            LockWait::Ended => self.lock_free = None,
            LockWait::Abandoned => *self = Self::default(),
        }
    }

    pub(super) fn at(&self, now: Instant) -> Duration {
        match self.lock_free {
            Some((since, outage)) => now.saturating_duration_since(since) + outage,
            None => self.outage_at(now),
        }
    }

    fn outage_at(&self, now: Instant) -> Duration {
        let recent = self.outage.filter(|(_, counts_until)| now < *counts_until);
        recent.map_or(Duration::ZERO, |(length, _)| length.min(MAX_OUTAGE))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_recent_outages_and_the_wait_for_a_free_lock_count() {
        let (start, seconds) = (Instant::now(), Duration::from_secs);
        let at = |second| start + seconds(second);
        let mut delay = TakeoverDelay::default();
        [0, 2, 4].into_iter().for_each(|second| delay.note_contact(at(second), seconds(10)));
        assert_eq!(delay.at(at(5)), Duration::ZERO);
        delay.note_contact(at(16), seconds(10));
        assert_eq!((delay.at(at(20)), delay.at(at(46))), (seconds(12), Duration::ZERO));
        delay.note_wait(at(26), LockWait::Begun);
        delay.note_wait(at(50), LockWait::Begun);
        assert_eq!(delay.at(at(56)), seconds(42));
        delay.note_wait(at(57), LockWait::Ended);
        assert_eq!(delay.at(at(57)), Duration::ZERO);
    }
}
