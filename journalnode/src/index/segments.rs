use std::collections::{BTreeMap, BTreeSet};

use journalnode_log::editlog::{Checkpoint, Position};
use journalnode_log::storage::paced_file::{Digest, SegmentRecord};
use journalnode_log::types::{JournalId, LayoutVersion, SegmentFile, TxId};
use prost::Message;

use super::entries::{Entries, FinalizedSegment, from_millis, to_millis};
use super::key::{self, Keys};
use super::store::{Batch, StoreError};

const LOWEST: TxId = TxId(i64::MIN);

const HIGHEST: TxId = TxId(i64::MAX);

/// Methods for the index entries that describe segments.
impl Entries {
    /// Returns the closest indexed position at or before a transaction.
    pub(super) fn position(
        &self,
        journal: &JournalId,
        txid: TxId,
    ) -> Result<Option<Position>, StoreError> {
        let keys = Keys::new(journal);
        let newest = self.0.last(&keys.first_position(), &keys.position(txid, HIGHEST))?;
        let Some((segment, _)) = newest.and_then(|(key, _)| key::position(&key)) else {
            return Ok(None);
        };
        self.position_in(journal, segment, txid)
    }

    /// Returns the closest indexed position at or before a transaction, within the given segment.
    pub(super) fn position_in(
        &self,
        journal: &JournalId,
        segment: TxId,
        txid: TxId,
    ) -> Result<Option<Position>, StoreError> {
        let keys = Keys::new(journal);
        let found = self.0.last(&keys.position(segment, LOWEST), &keys.position(segment, txid))?;
        Ok(found.and_then(|(key, offset)| {
            let (segment_first, txid) = key::position(&key)?;
            let offset = u64::from_be_bytes(offset.try_into().ok()?);
            Some(Position { segment_first, offset, txid })
        }))
    }

    /// Stores transaction positions in a segment, and how far the segment has been read if it is in
    /// progress.
    pub(super) fn write_positions(
        &self,
        journal: &JournalId,
        positions: &[Position],
        checkpoint: Option<(TxId, Checkpoint)>,
    ) -> Result<(), StoreError> {
        let (keys, mut batch) = (Keys::new(journal), Batch::default());
        for position in positions {
            let key = keys.position(position.segment_first, position.txid);
            batch.put(key, position.offset.to_be_bytes().to_vec());
        }
        if let Some((first, checkpoint)) = checkpoint {
            let stored = StoredCheckpoint::from(checkpoint);
            batch.put(keys.checkpoint(first), stored.encode_to_vec());
        }
        self.0.write(batch)
    }

    /// Returns how far each in-progress segment has been read, keyed by its first transaction.
    pub(super) fn checkpoints(
        &self,
        journal: &JournalId,
    ) -> Result<BTreeMap<TxId, Checkpoint>, StoreError> {
        let read =
            |key: &[u8], stored: StoredCheckpoint| Some((key::last_txid(key)?, stored.into()));
        self.messages(Keys::new(journal).checkpoints(), usize::MAX, read)
    }

    /// Removes an in-progress segment. Also removes its positions, unless the segment was
    /// finalized.
    pub(super) fn forget_unfinished(
        &self,
        journal: &JournalId,
        first: TxId,
        finished: bool,
    ) -> Result<(), StoreError> {
        let (keys, mut batch) = (Keys::new(journal), Batch::default());
        batch.remove(keys.checkpoint(first));
        if !finished {
            let (from, to) = keys.positions_of(first);
            batch.remove_range(from, to);
        }
        self.0.write(batch)
    }

    /// Returns the finalized segments that are fully indexed.
    pub(super) fn finished(
        &self,
        journal: &JournalId,
    ) -> Result<BTreeSet<SegmentFile>, StoreError> {
        let (from, to) = Keys::new(journal).segments();
        let pairs = self.0.range(&from, &to, usize::MAX)?;
        Ok(pairs.iter().filter_map(|(key, _)| key::finished(key)).collect())
    }

    /// Marks a finalized segment as indexed, and stores its scrub record unless it already has one.
    pub(super) fn write_finished(
        &self,
        journal: &JournalId,
        segment: FinalizedSegment,
        record: &SegmentRecord,
    ) -> Result<(), StoreError> {
        let (keys, mut batch) = (Keys::new(journal), Batch::default());
        let file = SegmentFile::finalized(record.first, record.last);
        batch.put(keys.segment(file), segment.encode_to_vec());
        if self.0.value(&keys.record(file))?.is_none() {
            batch.put(keys.record(file), StoredRecord::new(record).encode_to_vec());
        }
        self.0.write(batch)
    }

    /// Removes all entries for the given finalized segments.
    pub(super) fn forget_finished(
        &self,
        journal: &JournalId,
        files: &[SegmentFile],
    ) -> Result<(), StoreError> {
        let (keys, mut batch) = (Keys::new(journal), Batch::default());
        for file in files {
            batch.remove(keys.segment(*file));
            batch.remove(keys.record(*file));
            let (from, to) = keys.positions_of(file.first);
            batch.remove_range(from, to);
        }
        self.0.write(batch)
    }

    pub(super) fn record(
        &self,
        journal: &JournalId,
        file: SegmentFile,
    ) -> Result<Option<SegmentRecord>, StoreError> {
        let stored = self.message::<StoredRecord>(&Keys::new(journal).record(file))?;
        Ok(stored.and_then(|stored| stored.record(file)))
    }

    pub(super) fn records(&self, journal: &JournalId) -> Result<Vec<SegmentRecord>, StoreError> {
        let read = |key: &[u8], stored: StoredRecord| stored.record(key::finished(key)?);
        self.messages(Keys::new(journal).records(), usize::MAX, read)
    }

    pub(super) fn write_record(
        &self,
        journal: &JournalId,
        record: &SegmentRecord,
    ) -> Result<(), StoreError> {
        let file = SegmentFile::finalized(record.first, record.last);
        self.put(Keys::new(journal).record(file), StoredRecord::new(record).encode_to_vec())
    }
}

/// A [`Checkpoint`] as it is stored.
#[derive(Clone, Copy, PartialEq, Eq, Message)]
pub(crate) struct StoredCheckpoint {
    #[prost(uint64, tag = "1")]
    offset: u64,
    #[prost(sint64, tag = "2")]
    last: i64,
    #[prost(uint64, tag = "3")]
    last_op_offset: u64,
    #[prost(sint32, tag = "4")]
    header: i32,
}

impl From<Checkpoint> for StoredCheckpoint {
    fn from(checkpoint: Checkpoint) -> Self {
        let Checkpoint { offset, last, last_op_offset, header } = checkpoint;
        Self { offset, last: last.0, last_op_offset, header: header.0 }
    }
}

impl From<StoredCheckpoint> for Checkpoint {
    fn from(stored: StoredCheckpoint) -> Self {
        let StoredCheckpoint { offset, last, last_op_offset, header } = stored;
        Self { offset, last: TxId(last), last_op_offset, header: LayoutVersion(header) }
    }
}

/// A [`SegmentRecord`] as it is stored, under the name of its file.
#[derive(Clone, PartialEq, Message)]
pub(crate) struct StoredRecord {
    #[prost(uint64, tag = "1")]
    len_bytes: u64,
    #[prost(bytes = "vec", tag = "2")]
    digest: Vec<u8>,
    #[prost(uint64, tag = "3")]
    checked_at_ms: u64,
}

impl StoredRecord {
    pub(crate) fn new(record: &SegmentRecord) -> Self {
        Self {
            len_bytes: record.len_bytes,
            digest: record.digest.0.to_vec(),
            checked_at_ms: to_millis(record.checked_at),
        }
    }

    /// Decodes the record. Returns `None` if the digest is invalid.
    pub(crate) fn record(&self, file: SegmentFile) -> Option<SegmentRecord> {
        Some(SegmentRecord {
            first: file.first,
            last: file.last?,
            len_bytes: self.len_bytes,
            digest: Digest(self.digest.as_slice().try_into().ok()?),
            checked_at: from_millis(self.checked_at_ms),
        })
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::time::{Duration, UNIX_EPOCH};

    use journalnode_log::storage::paced_file::Digest;
    use journalnode_log::types::LayoutVersion;

    use super::*;
    use crate::index::store::MemoryStore;

    fn journal() -> JournalId {
        JournalId::new("j").unwrap()
    }

    fn entries() -> Entries {
        Entries::new(Arc::new(MemoryStore::default()))
    }

    fn at(segment: i64, txid: i64, offset: u64) -> Position {
        Position { segment_first: TxId(segment), txid: TxId(txid), offset }
    }

    fn record(first: i64, last: i64) -> SegmentRecord {
        SegmentRecord {
            first: TxId(first),
            last: TxId(last),
            len_bytes: 99,
            digest: Digest([7; 16]),
            checked_at: UNIX_EPOCH + Duration::from_millis(1234),
        }
    }

    #[test]
    fn lookup_returns_the_nearest_position_at_or_before_the_txid() {
        let (entries, journal) = (entries(), journal());
        let positions = [at(1, 1, 8), at(1, 50, 70_000), at(101, 101, 8), at(101, 150, 66_000)];
        entries.write_positions(&journal, &positions, None).unwrap();
        let found = |txid| entries.position(&journal, TxId(txid)).unwrap();
        assert_eq!(found(0), None);
        for (txid, expected) in [(1, 0), (49, 0), (50, 1), (100, 1), (101, 2), (149, 2), (999, 3)] {
            assert_eq!(found(txid), Some(positions[expected]), "txid {txid}");
        }
        assert_eq!(entries.position(&JournalId::new("k").unwrap(), TxId(50)), Ok(None));
    }

    #[test]
    fn finalized_segment_keeps_its_positions() {
        let (entries, journal) = (entries(), journal());
        let header = LayoutVersion::CURRENT;
        let checkpoint = Checkpoint { offset: 9, last: TxId(7), last_op_offset: 8, header };
        let noted = Some((TxId(1), checkpoint));
        entries.write_positions(&journal, &[at(1, 1, 8)], noted).unwrap();
        assert_eq!(entries.checkpoints(&journal).unwrap()[&TxId(1)], checkpoint);
        entries.forget_unfinished(&journal, TxId(1), true).unwrap();
        assert!(entries.checkpoints(&journal).unwrap().is_empty());
        assert_eq!(entries.position(&journal, TxId(5)).unwrap(), Some(at(1, 1, 8)));
        entries.forget_unfinished(&journal, TxId(1), false).unwrap();
        assert_eq!(entries.position(&journal, TxId(5)).unwrap(), None);
    }

    #[test]
    fn indexing_does_not_overwrite_a_scrub_record() {
        let (entries, journal) = (entries(), journal());
        let segment = FinalizedSegment { content_bytes: 90, len_bytes: 99 };
        let file = SegmentFile::finalized(TxId(1), TxId(9));
        entries.write_record(&journal, &record(1, 9)).unwrap();
        let other = SegmentRecord { digest: Digest([8; 16]), ..record(1, 9) };
        entries.write_finished(&journal, segment, &other).unwrap();
        assert_eq!(entries.record(&journal, file).unwrap(), Some(record(1, 9)));
        assert_eq!(entries.records(&journal).unwrap(), [record(1, 9)]);
        assert_eq!(entries.finished(&journal).unwrap(), BTreeSet::from([file]));
        entries.forget_finished(&journal, &[file]).unwrap();
        assert_eq!(entries.record(&journal, file).unwrap(), None);
        assert!(entries.finished(&journal).unwrap().is_empty());
        entries.write_finished(&journal, segment, &other).unwrap();
        assert_eq!(entries.record(&journal, file).unwrap(), Some(other));
    }
}
