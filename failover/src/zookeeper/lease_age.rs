//! Bounds the age of the lease record with this host's own clock.
//!
//! ZooKeeper's leader stamps each write with its time of day. After a change of leader or a step of
//! that clock, the difference between two stamps can be wrong by any amount, in either direction.
//! All times in this module count from this host's boot.
#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

use std::ops::Range;
use std::time::Duration;

/// What a controller's reads show about the time at which the record was last written.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct RecordSightings {
    /// The transaction that wrote the record, or `None` if there was no record.
    mzxid: Option<i64>,
    written_after: Option<Duration>,
    written_before: Duration,
    last_read_began: Option<Duration>,
}

impl RecordSightings {
    /// Records the result of a read that took place during `read`.
    pub(super) fn record(&mut self, mzxid: Option<i64>, read: Range<Duration>) {
        if mzxid != self.mzxid {
            self.mzxid = mzxid;
            self.written_after = self.last_read_began;
            self.written_before = read.end;
        }
        self.last_read_began = Some(read.start);
    }

    /// Returns the record's age at a time: the age that ZooKeeper's stamps give, corrected as far
    /// as the reads contradict it.
    pub(super) fn age_at(&self, time: Duration, by_stamps: Duration) -> Duration {
        let at_most = self.written_after.map_or(Duration::MAX, |after| time.saturating_sub(after));
        by_stamps.min(at_most).max(time.saturating_sub(self.written_before))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stamps_count_only_as_far_as_the_reads_allow() {
        let at = Duration::from_secs;
        let ages = |sightings: RecordSightings| {
            [0, 17, 999].map(|by_stamps| sightings.age_at(at(30), at(by_stamps)).as_secs())
        };
        let mut sightings = RecordSightings::default();
        sightings.record(Some(1), at(10)..at(11));
        assert_eq!(ages(sightings), [19, 19, 999], "the first read gives no upper bound");
        sightings.record(Some(1), at(12)..at(13));
        sightings.record(Some(2), at(14)..at(15));
        sightings.record(Some(2), at(28)..at(29));
        assert_eq!(ages(sightings), [15, 17, 18]);
    }
}
