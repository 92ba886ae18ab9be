//! Known positions in the edits files, which let a reader skip the start of a file.

use std::collections::VecDeque;
use std::fmt::Debug;
use std::sync::{Arc, OnceLock};

use journalnode_log::editlog::Position;
use journalnode_log::engine::EditsQuery;
use journalnode_log::types::{JournalId, TxId};
use parking_lot::Mutex;

use super::history_event::HistoryEvent;

/// The positions that a journal knows from its own reads and from the node's hints.
#[derive(Debug)]
pub(super) struct ReadPositions {
    id: JournalId,
    pub(super) recent: Positions,
    hints: Arc<HintsCell>,
}

impl ReadPositions {
    pub(super) fn new(id: JournalId, hints: Arc<HintsCell>) -> Self {
        Self { id, recent: Positions::default(), hints }
    }

    /// Returns the position to start reading at: the end of an earlier read, or a position from the
    /// hints, whichever is closer.
    pub(super) fn start_of(&self, query: &EditsQuery) -> Option<Position> {
        let first = query.segments.first()?.first;
        let read = self.recent.nearest(first, query.since);
        if read.is_some_and(|read| read.txid == query.since) {
            return read;
        }
        let hint = self.hints.get().and_then(|hints| hints.position(&self.id, query.since));
        let hint = hint.filter(|hint| hint.segment_first == first && hint.txid <= query.since);
        hint.into_iter().chain(read).max_by_key(|position| position.txid)
    }
}

/// The maximum number of cached read positions. Each client that tails the log from disk uses one.
const MAX_POSITIONS: usize = 32;

/// The positions at which recent reads from the files ended, newest last. A reader that continues
/// from such a position does not have to read the segment from its start.
#[derive(Debug, Default)]
pub(super) struct Positions(Mutex<VecDeque<Position>>);

impl Positions {
    /// Caches the position of the next transaction to read.
    pub(super) fn remember(&self, position: Position) {
        let mut known = self.0.lock();
        known.retain(|other| *other != position);
        if known.len() >= MAX_POSITIONS {
            known.pop_front();
        }
        known.push_back(position);
    }

    /// Returns the nearest known position at or before `txid` in the segment that starts with
    /// `first`.
    fn nearest(&self, first: TxId, txid: TxId) -> Option<Position> {
        let known = self.0.lock();
        let here = |known: &&Position| known.segment_first == first && known.txid <= txid;
        known.iter().filter(here).max_by_key(|known| known.txid).copied()
    }
}

/// Holds the provider of position hints for a node. The cell is set once the provider is available.
pub type HintsCell = OnceLock<Arc<dyn Hints>>;

/// A provider of cached positions in segments, which let readers skip the start of a file. Hints
/// are optional: a missing hint only slows down the read, and a wrong hint is detected when it is
/// used.
///
/// The methods are called while requests are being served, so they should not do any I/O.
pub trait Hints: Debug + Send + Sync {
    /// Returns the latest known position at or before `txid` from which the segment can be read.
    fn position(&self, journal: &JournalId, txid: TxId) -> Option<Position>;

    /// Adds an event to the history of a journal. Never blocks.
    fn record(&self, _event: HistoryEvent) {}
}

#[cfg(test)]
mod tests {
    use super::*;

    fn position(segment_first: i64, txid: i64) -> Position {
        Position { segment_first: TxId(segment_first), offset: txid as u64 * 20, txid: TxId(txid) }
    }

    #[test]
    fn finds_nearest_earlier_position_and_evicts_oldest() {
        let positions = Positions::default();
        assert_eq!(positions.nearest(TxId(1), TxId(9)), None);
        for txid in [5, 9, 12] {
            positions.remember(position(1, txid));
        }
        assert_eq!(positions.nearest(TxId(1), TxId(11)), Some(position(1, 9)));
        assert_eq!(positions.nearest(TxId(1), TxId(9)), Some(position(1, 9)));
        assert_eq!(positions.nearest(TxId(1), TxId(4)), None);
        assert_eq!(positions.nearest(TxId(2), TxId(11)), None);
        for txid in 0..MAX_POSITIONS as i64 {
            positions.remember(position(100, 100 + txid));
        }
        assert_eq!(positions.nearest(TxId(1), TxId(11)), None);
    }
}
