use journalnode_log::editlog::{Batch, Operation, checksum};
use journalnode_log::types::TxId;
use serde::{Deserialize, Serialize};

use crate::archive::Generation;

/// A position in the edit log, with enough evidence to recognize the history before it. Cursor
/// files store this type as JSON.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Bookmark {
    next_txid: i64,
    /// The first transaction of the segment that contains `last`, if that is known.
    segment: Option<i64>,
    pub(super) last: Option<Mark>,
    /// The last operation with a timestamp. Other operations can be identical in two histories.
    pub(super) dated: Option<Mark>,
    time_ms: Option<u64>,
    generation: Option<Generation>,
}

/// The identity of an operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Mark {
    txid: i64,
    checksum: u32,
}

/// The source no longer has the history that was read.
#[derive(Clone, Copy, Debug, thiserror::Error)]
pub enum Diverged {
    /// The namespace belongs to another generation.
    #[error("the namespace has been restored, so changes that were printed may have been undone")]
    Restored,
    /// This transaction differs or is gone.
    #[error(
        "transaction {0} is no longer the one that was read, so HDFS has been rolled back, \
         restored or formatted, or this is another namespace"
    )]
    At(TxId),
}

impl Mark {
    fn of((txid, op): (TxId, &[u8])) -> Self {
        Self { txid: txid.0, checksum: checksum(op) }
    }

    pub(super) fn txid(self) -> TxId {
        TxId(self.txid)
    }
}

impl Bookmark {
    pub(super) fn before(next: TxId) -> Self {
        Self {
            next_txid: next.0,
            segment: None,
            last: None,
            dated: None,
            time_ms: None,
            generation: None,
        }
    }

    /// Returns the next transaction to read.
    pub fn next(&self) -> TxId {
        TxId(self.next_txid)
    }

    /// Returns the first transaction of the segment that was last read, if that is known.
    pub fn segment(&self) -> Option<TxId> {
        self.segment.map(TxId)
    }

    /// Returns the last timestamp that was read.
    pub fn time_ms(&self) -> Option<u64> {
        self.time_ms
    }

    /// Records operations that have been read, unless later operations are already recorded.
    pub(super) fn advance(&mut self, batch: &Batch, segment: Option<TxId>) {
        if self.last.is_some_and(|last| last.txid() >= batch.last()) {
            return;
        }
        let timestamp = |op: (TxId, &[u8])| Some((Operation::of(op.1).at_ms?, Mark::of(op)));
        if let Some((at_ms, mark)) = batch.ops().rev().find_map(timestamp) {
            self.dated = Some(mark);
            self.time_ms = Some(at_ms);
        }
        self.last = batch.ops().next_back().map(Mark::of);
        self.segment = segment.map(|first| first.0);
        self.next_txid = self.next_txid.max(batch.last().next().0);
    }

    /// Moves over a gap, after which no earlier operation is a neighbour.
    pub(super) fn skip_to(&mut self, next: TxId) {
        *self = Self { generation: self.generation, ..Self::before(next) };
    }

    /// Fails if the batch has another operation in the place of a recorded one.
    pub(super) fn compare(&self, batch: &Batch) -> Result<(), Diverged> {
        let differs =
            |mark: &Mark| batch.get(mark.txid()).is_some_and(|op| checksum(op) != mark.checksum);
        let different = self.dated.into_iter().chain(self.last).find(differs);
        different.map_or(Ok(()), |mark| Err(Diverged::At(mark.txid())))
    }

    /// Records the generation of the source. Fails if the generation has changed.
    pub(super) fn enter(&mut self, generation: Option<Generation>) -> Result<(), Diverged> {
        match generation {
            Some(new) if *self.generation.get_or_insert(new) != new => Err(Diverged::Restored),
            _ => Ok(()),
        }
    }
}
