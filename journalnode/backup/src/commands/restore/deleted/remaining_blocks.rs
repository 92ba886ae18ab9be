//! Decides whether the DataNodes may still have the blocks of a loss.
//!
//! The queue of deletions exists only in the memory of the NameNode that performed the deletion. After
//! a failover or a restart, the replicas stay until a later full block report of their DataNode.

use std::fmt;
use std::time::Duration;

use hadoop_peers::namenode::DeletionQueue;
use hadoop_process::plural::counted;

/// Hadoop's default interval between two full block reports.
const BLOCK_REPORT_INTERVAL_MS: u64 = 6 * 3_600_000;

/// The time of a loss and the time of a transition can come from the clocks of two hosts.
const MAX_CLOCK_SKEW_MS: u64 = 60_000;

/// After this time without a heartbeat, Hadoop by default regards a DataNode as stale.
const STALE_INTERVAL: Duration = Duration::from_secs(30);

/// A DataNode that stopped within this time of a loss may have missed the deletion. The time exceeds
/// the 10.5 minutes for which a NameNode still counts the replicas of a stopped DataNode.
const MISSED_DELETION_WINDOW_MS: u64 = 15 * 60_000;

/// What the active NameNode reports.
pub(super) struct DeletionState {
    /// `None` if the queue cannot be read.
    pub(super) queue: Option<DeletionQueue>,
    pub(super) is_in_safe_mode: bool,
    pub(super) now_ms: u64,
}

/// The times of the first and the last operation of a loss.
#[derive(Clone, Copy)]
pub(super) struct LossTimes {
    first_ms: u64,
    last_ms: u64,
}

#[derive(Debug, PartialEq, Eq)]
pub(super) enum Outlook {
    MayExist(Cause),
    /// The loss is so old that its blocks exist only if HDFS could not delete them meanwhile.
    MayExistAfterOutage,
    Gone,
}

/// The reason why blocks may still exist.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Cause {
    Queued(u64),
    UnreadableQueue,
    Transition,
    StoppedDataNode,
}

impl LossTimes {
    /// A loss without any timestamp may have happened at any time.
    pub(super) fn of(times_ms: impl Iterator<Item = Option<u64>> + Clone) -> Self {
        let known = times_ms.flatten();
        Self {
            first_ms: known.clone().min().unwrap_or(0),
            last_ms: known.max().unwrap_or(u64::MAX),
        }
    }

    fn is_near(self, at_ms: u64) -> bool {
        let from_ms = self.first_ms.saturating_sub(MISSED_DELETION_WINDOW_MS);
        (from_ms..=self.last_ms.saturating_add(MISSED_DELETION_WINDOW_MS)).contains(&at_ms)
    }
}

impl DeletionState {
    pub(super) fn outlook(&self, loss: LossTimes) -> Outlook {
        let is_recent = |at_ms| self.now_ms.saturating_sub(at_ms) <= BLOCK_REPORT_INTERVAL_MS;
        let (cause, suggests_outage) = match &self.queue {
            Some(DeletionQueue::Pending(count)) => return Outlook::MayExist(Cause::Queued(*count)),
            None => (Cause::UnreadableQueue, false),
            Some(DeletionQueue::Empty { since_ms, heartbeat_ages }) => {
                if heartbeat_ages.iter().any(|age| self.has_missed(loss, *age)) {
                    (Cause::StoppedDataNode, true)
                } else if loss.first_ms <= since_ms.saturating_add(MAX_CLOCK_SKEW_MS) {
                    (Cause::Transition, is_recent(*since_ms))
                } else {
                    return Outlook::Gone;
                }
            }
        };
        if is_recent(loss.last_ms) {
            Outlook::MayExist(cause)
        } else if suggests_outage || self.is_in_safe_mode {
            Outlook::MayExistAfterOutage
        } else {
            Outlook::Gone
        }
    }

    fn has_missed(&self, loss: LossTimes, heartbeat_age: Duration) -> bool {
        let stopped = Duration::from_millis(self.now_ms).saturating_sub(heartbeat_age);
        heartbeat_age > STALE_INTERVAL && loss.is_near(stopped.as_secs() * 1000)
    }
}

impl fmt::Display for Cause {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Queued(count) => {
                write!(f, "the NameNode's queue of deletions has {}", counted(*count, "replica"))
            }
            Self::UnreadableQueue => {
                f.write_str("the NameNode's queue of deletions cannot be read")
            }
            Self::Transition => f.write_str(
                "a failover or a restart may have emptied the NameNode's queue of deletions",
            ),
            Self::StoppedDataNode => f.write_str("a DataNode has been down since about that time"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::Cause::{Queued, StoppedDataNode, Transition, UnreadableQueue};
    use super::Outlook::{Gone, MayExist, MayExistAfterOutage};
    use super::*;

    const NOW_MS: u64 = 1_800_000_000_000;
    const DAY: u64 = 1440;

    fn ago(minutes: u64) -> u64 {
        NOW_MS - minutes * 60_000
    }

    fn empty(active_minutes: u64, silent_minutes: u64) -> DeletionQueue {
        let heartbeat_ages = vec![Duration::from_secs(2), Duration::from_mins(silent_minutes)];
        DeletionQueue::Empty { since_ms: ago(active_minutes), heartbeat_ages }
    }

    fn outlook(queue: Option<DeletionQueue>, is_in_safe_mode: bool, minutes: &[u64]) -> Outlook {
        let loss = LossTimes::of(minutes.iter().map(|minutes| Some(ago(*minutes))));
        DeletionState { queue, is_in_safe_mode, now_ms: NOW_MS }.outlook(loss)
    }

    #[test]
    fn an_empty_queue_rules_out_only_the_blocks_that_have_passed_through_it() {
        for (queue, loss_minutes, expected) in [
            (empty(DAY, 0), &[5][..], Gone),
            (empty(4, 0), &[5], MayExist(Transition)),
            // The old NameNode's clock may be ahead.
            (empty(6, 0), &[5], MayExist(Transition)),
            (empty(7, 0), &[5], Gone),
            (empty(10, 0), &[20, 5], MayExist(Transition)),
            (empty(DAY, 0), &[], MayExist(Transition)),
            (empty(359, 0), &[360], MayExist(Transition)),
            (empty(5, 0), &[DAY], MayExistAfterOutage),
            (empty(361, 0), &[DAY], Gone),
            (empty(DAY, 4), &[5], MayExist(StoppedDataNode)),
            (empty(DAY, 15), &[5], MayExist(StoppedDataNode)),
            (empty(DAY, 600), &[5], Gone),
            (empty(DAY, 5), &[120], Gone),
            (empty(DAY, 600), &[600], MayExistAfterOutage),
            (DeletionQueue::Pending(3), &[DAY], MayExist(Queued(3))),
        ] {
            let found = outlook(Some(queue.clone()), false, loss_minutes);
            assert_eq!(found, expected, "{queue:?}, {loss_minutes:?}");
        }
    }

    #[test]
    fn blocks_outlast_the_interval_of_block_reports_only_in_safe_mode() {
        assert_eq!(outlook(None, false, &[360]), MayExist(UnreadableQueue));
        assert_eq!(outlook(None, false, &[361]), Gone);
        assert_eq!(outlook(None, true, &[361]), MayExistAfterOutage);
        assert_eq!(outlook(Some(empty(600, 0)), true, &[DAY]), MayExistAfterOutage);
        assert_eq!(outlook(Some(empty(DAY, 0)), true, &[600]), Gone);
    }
}
