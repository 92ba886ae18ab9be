//! Decides whether readers get the last batch, whose commit the writer reports only with the next
//! batch.
//!
//! A batch is served until a peer shows that its writer has been replaced. If it had to wait for a
//! confirmation, an observer would stay one batch behind whenever the JournalNodes cannot reach each
//! other. See `docs/design/journal.md` for the risk that remains.

use crate::engine::State;
use crate::types::{Epoch, TxId};

/// The end of the open segment, if the writer has not reported it as committed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LastBatch {
    /// The epoch of the batch's writer.
    pub epoch: Epoch,
    /// The last transaction of the batch.
    pub last: TxId,
}

impl LastBatch {
    /// Returns the batch that this node would serve without knowing that it is committed.
    pub fn of(state: &State) -> Option<Self> {
        state.cache.as_ref()?;
        let last = state.served_to_standbys()?;
        let batch = Self { epoch: state.last_writer_epoch, last };
        (Some(last) > state.committed_and_served()).then_some(batch)
    }
}

/// What the peers have shown about the last batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CommitVerdict {
    /// A majority has the batch from the same writer, so every recovery keeps it.
    Committed,
    /// No majority is known to have the batch, and a peer has promised a higher epoch.
    Superseded,
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::engine::fixture::Given;

    const BATCH: LastBatch = LastBatch { epoch: Epoch(1), last: TxId(9) };

    #[test]
    fn only_an_unreported_batch_that_readers_would_get_needs_a_confirmation() {
        let given = || Given::written_by(1).open(1, 9).cached(1, 9);
        assert_eq!(LastBatch::of(&given().committed(8).state()), Some(BATCH));
        assert_eq!(LastBatch::of(&given().committed(9).state()), None);
        assert_eq!(LastBatch::of(&given().committed(8).promised(2).state()), None);
        let without_tailing = Given::written_by(1).open(1, 9).committed(8);
        assert_eq!(LastBatch::of(&without_tailing.state()), None);
    }
}
