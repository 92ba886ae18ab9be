//! Makes every in-place restore visible in the journal's epoch.
//!
//! A restored journal repeats most of the old edits, so its content cannot show reliably that it was
//! replaced. A restore therefore writes with an epoch that is the next multiple of a million, and
//! NameNodes count up from there. Every JournalNode, including Hadoop's, reports that epoch. The
//! high epoch also fences a NameNode that the restore could not reach.

use serde::{Deserialize, Serialize};

const EPOCHS_PER_GENERATION: u64 = 1_000_000;

/// The period between two restores of a journal. A timeline belongs to one generation.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct Generation(u64);

impl Generation {
    pub(crate) fn of_epoch(epoch: u64) -> Self {
        Self(epoch / EPOCHS_PER_GENERATION)
    }

    /// Whether a restore has started this generation. Any later restore then changes the
    /// generation, even one by an early release, which starts again with a low epoch.
    pub(crate) fn is_restored(self) -> bool {
        self.0 > 0
    }

    pub(crate) fn next(self) -> Self {
        Self(self.0.saturating_add(1))
    }

    /// Returns the epoch with which a restore starts this generation.
    pub(crate) fn first_epoch(self) -> u64 {
        self.0.saturating_mul(EPOCHS_PER_GENERATION)
    }
}

/// Whether a restore was the last writer, so that no NameNode has been active since.
pub(crate) fn is_epoch_of_restore(epoch: u64) -> bool {
    epoch > 0 && epoch.is_multiple_of(EPOCHS_PER_GENERATION)
}
