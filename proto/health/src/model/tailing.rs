//! The times within which a healthy standby or observer follows the edit log.

use super::progress::NameNodeProgress;

/// The number of tailing periods for which a NameNode may stay below a finalized segment.
const TOLERATED_PERIODS: u64 = 3;

/// The least delay that is tolerated. It covers a GC pause and Hadoop's cache of metrics.
pub const MIN_TOLERANCE_MS: u64 = 30_000;

/// A standby reads no edits while it writes a checkpoint. No checkpoint is assumed to take longer.
pub(super) const CHECKPOINT_TIMEOUT_MS: u64 = 1_800_000;

/// The settings that decide how often a healthy standby loads edits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TailingPolicy {
    /// The longest sleep between two reads of the journal.
    pub tail_period_ms: u64,
    /// The interval at which a standby requests a roll; `None` if it never does.
    pub roll_period_ms: Option<u64>,
    /// The interval between checkpoints.
    pub checkpoint_period_ms: u64,
    /// The number of transactions that causes a checkpoint.
    pub checkpoint_txns: u64,
}

impl Default for TailingPolicy {
    fn default() -> Self {
        Self {
            tail_period_ms: 60_000,
            roll_period_ms: Some(120_000),
            checkpoint_period_ms: 3_600_000,
            checkpoint_txns: 1_000_000,
        }
    }
}

/// A NameNode that stays below a segment that it should have loaded by now.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TailingDelay {
    /// The time since the NameNode last loaded an edit.
    pub idle_ms: u64,
    /// The last transaction that the NameNode has applied.
    pub own_txid: u64,
    /// The last transaction that the NameNode could have applied.
    pub finalized_txid: u64,
    /// Whether a checkpoint would explain the delay. A failover cancels a checkpoint.
    pub may_be_checkpointing: bool,
}

impl TailingPolicy {
    pub(super) fn tolerance_ms(self) -> u64 {
        self.tail_period_ms.saturating_mul(TOLERATED_PERIODS).max(MIN_TOLERANCE_MS)
    }

    /// Whether a NameNode has loaded nothing for so long that it must have missed one of the rolls
    /// that it requests itself.
    pub(crate) fn has_missed_roll(self, progress: &NameNodeProgress) -> bool {
        let limit_ms = self.roll_period_ms.map(|period| period.saturating_add(self.tolerance_ms()));
        limit_ms.is_some() && progress.idle_ms > limit_ms
    }

    /// Whether a checkpoint may be running, or has ended since the standby last loaded edits. No
    /// metric shows a running checkpoint. Before 3.5, the period counts from the start of the last
    /// checkpoint, of which only the end is known.
    pub(super) fn is_near_checkpoint(self, progress: &NameNodeProgress, now_ms: u64) -> bool {
        let Some((txid, at_ms)) = progress.own_checkpoint else { return false };
        let age_ms = now_ms.saturating_sub(at_ms);
        progress.may_be_upgrading
            || progress.last_txid.unwrap_or(0).saturating_sub(txid) >= self.checkpoint_txns
            || age_ms.saturating_add(CHECKPOINT_TIMEOUT_MS) >= self.checkpoint_period_ms
            || Some(age_ms) < progress.idle_ms
    }
}
