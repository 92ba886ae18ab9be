//! Decides which operations belong to the time range of a search.

use crate::change::Time;

/// A time range, including both ends. Timestamps need not increase from one operation to the next.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Period {
    pub(crate) since_ms: Option<u64>,
    pub(crate) until_ms: Option<u64>,
}

impl Period {
    #[inline]
    pub(crate) fn contains(self, at_ms: u64) -> bool {
        self.intersects(at_ms, at_ms)
    }

    /// Whether the operations without a timestamp that follow the timestamp `earlier_ms` may belong
    /// to the period, whatever the next timestamp is.
    #[inline]
    pub(crate) fn includes_all_after(self, earlier_ms: Option<u64>) -> bool {
        self.contains(earlier_ms.unwrap_or(0))
    }

    /// Whether the operations between two consecutive timestamps may belong to the period. `None`
    /// stands for the start or the end of the edits.
    #[inline]
    pub(crate) fn overlaps(self, earlier_ms: Option<u64>, later_ms: Option<u64>) -> bool {
        let earlier_ms = earlier_ms.unwrap_or(0);
        let later_ms = later_ms.unwrap_or(u64::MAX);
        if earlier_ms <= later_ms {
            return self.intersects(earlier_ms, later_ms);
        }
        // The time has gone back. By the old clock the operations followed the earlier timestamp,
        // and by the new clock they preceded the later one, so the interval is widened at both ends.
        let step_ms = earlier_ms - later_ms;
        self.intersects(later_ms.saturating_sub(step_ms), earlier_ms.saturating_add(step_ms))
    }

    /// Whether an operation that may belong to the period may also have occurred before it.
    #[inline]
    pub(crate) fn may_precede(self, time: Time) -> bool {
        match time {
            Time::Own(_) => false,
            Time::After(at_ms) => Some(at_ms) < self.since_ms,
            Time::Unknown => self.since_ms.is_some(),
        }
    }

    #[inline]
    fn intersects(self, from_ms: u64, to_ms: u64) -> bool {
        Some(to_ms) >= self.since_ms && self.until_ms.is_none_or(|until_ms| from_ms <= until_ms)
    }
}
