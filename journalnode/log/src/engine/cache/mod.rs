//! An in-memory cache of the newest batches, for standby NameNodes that tail the open segment
//! (`JournaledEditsCache`). Unlike Hadoop's cache, it is filled by `commit`, so it never holds an
//! edit before that edit is durable on this node or on a quorum (HDFS-17710).

mod block;

use std::collections::VecDeque;

use bytes::{BufMut, Bytes, BytesMut};
use thiserror::Error;

use self::block::{BatchBlock, CachedBatch};
use crate::editlog::{HEADER_BYTES, OpFrame, split};
use crate::types::{LayoutVersion, TxId};

/// A size-limited sequence of contiguous batches, with the newest last. As in Hadoop, only the
/// records count towards the capacity, so both caches hold the same edits.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct EditsCache {
    capacity_bytes: usize,
    size_bytes: usize,
    layout_version: Option<LayoutVersion>,
    initial: Option<TxId>,
    /// No block is empty.
    blocks: VecDeque<BatchBlock>,
}

/// A range of consecutive cached transactions.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct CachedEdits {
    /// The number of transactions.
    pub count: u32,
    /// An edit-log header, then the operations. Empty if `count` is 0.
    pub edit_log: Bytes,
}

/// The reason why the cache does not have the requested edits.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Error)]
pub enum CacheMiss {
    /// The requested transaction is not cached.
    #[error("{text}")]
    Missed {
        /// The error message, in Hadoop's wording.
        text: String,
        /// The number of transactions between the requested one and the start of the cache; 0 if
        /// the cache is empty.
        by_txns: u64,
    },
    /// The writer sent records that are not edit-log operations.
    #[error("the batch starting at txid {first} is not a valid sequence of edit log operations")]
    Malformed {
        /// First transaction of the batch.
        first: TxId,
    },
}

impl EditsCache {
    /// Creates an empty cache that holds at most `capacity_bytes`.
    pub fn new(capacity_bytes: usize) -> Self {
        Self {
            capacity_bytes,
            size_bytes: 0,
            layout_version: None,
            initial: None,
            blocks: VecDeque::new(),
        }
    }

    /// Returns a new cache of the same capacity.
    #[must_use]
    pub fn emptied(&self) -> Self {
        Self::new(self.capacity_bytes)
    }

    /// Returns the size of the records held, in bytes.
    pub fn size_bytes(&self) -> usize {
        self.size_bytes
    }

    /// Adds a batch, evicting the oldest batches to make room. A gap or a change of layout version
    /// resets the cache. A batch that exceeds the capacity empties the cache.
    pub fn store(&mut self, records: Bytes, first: TxId, last: TxId, version: LayoutVersion) {
        if self.layout_version != Some(version) {
            self.clear(None);
            self.layout_version = Some(version);
        }
        match self.blocks.back() {
            None => self.clear(Some(first)),
            Some(newest) if newest.last.next() != first => self.clear(Some(first)),
            Some(_) => {}
        }
        self.make_room(records.len());
        if records.len() > self.capacity_bytes {
            self.initial = None;
            return;
        }
        self.size_bytes += records.len();
        match self.blocks.back_mut().filter(|newest| newest.has_room_for(&records)) {
            Some(newest) => newest.push(records, first, last),
            None => self.blocks.push_back(BatchBlock::new(records, first, last)),
        }
    }

    /// Clears the cache if it holds `txid` or a later transaction, which the log no longer
    /// contains.
    pub(crate) fn forget_from(&mut self, txid: TxId) {
        if self.blocks.back().is_some_and(|newest| newest.last >= txid) {
            self.clear(None);
        }
    }

    /// Returns a header followed by at most `max` transactions, starting exactly at `since`.
    pub(crate) fn retrieve(&self, since: TxId, max: u32) -> Result<CachedEdits, CacheMiss> {
        let (Some(oldest), Some(newest), Some(version)) =
            (self.blocks.front(), self.blocks.back(), self.layout_version)
        else {
            return Err(self.miss(since, None));
        };
        if since < oldest.first {
            return Err(self.miss(since, Some(oldest.first)));
        }
        if since > newest.last {
            return Ok(CachedEdits::default());
        }
        let available = newest.last.0.saturating_sub(since.0).saturating_add(1);
        let count = i64::from(max).min(available);
        Ok(CachedEdits { count: count as u32, edit_log: self.copy(since, count, version)? })
    }

    /// Copies `count` transactions, starting at `since`. All of them must be in the cache.
    fn copy(&self, since: TxId, count: i64, version: LayoutVersion) -> Result<Bytes, CacheMiss> {
        let end = since.0.saturating_add(count);
        let start = self.blocks.partition_point(|block| block.last < since);
        let batches = self
            .blocks
            .range(start..)
            .flat_map(BatchBlock::batches)
            .skip_while(|batch| batch.last < since)
            .take_while(|batch| batch.first.0 < end);
        let pieces: Vec<&[u8]> =
            batches.map(|batch| batch.between(since.0, end)).collect::<Result<_, _>>()?;
        let records_bytes: usize = pieces.iter().map(|piece| piece.len()).sum();
        let mut log = BytesMut::with_capacity(HEADER_BYTES + records_bytes);
        log.put_i32(version.0);
        if version.supports(LayoutVersion::ADD_LAYOUT_FLAGS) {
            log.put_i32(0);
        }
        pieces.iter().for_each(|piece| log.extend_from_slice(piece));
        Ok(log.freeze())
    }

    fn clear(&mut self, initial: Option<TxId>) {
        self.blocks.clear();
        self.size_bytes = 0;
        self.initial = initial;
    }

    fn make_room(&mut self, needed_bytes: usize) {
        while self.size_bytes.saturating_add(needed_bytes) > self.capacity_bytes {
            let Some(oldest) = self.blocks.front_mut() else { return };
            let Some(evicted_bytes) = oldest.evict_oldest() else { return };
            self.size_bytes -= evicted_bytes;
            if oldest.is_empty() {
                self.blocks.pop_front();
            }
        }
    }

    fn miss(&self, since: TxId, oldest: Option<TxId>) -> CacheMiss {
        let missed = |text, from: TxId| CacheMiss::Missed {
            text,
            by_txns: from.0.saturating_sub(since.0).max(0) as u64,
        };
        match (oldest, self.initial) {
            (None, _) => missed(
                "Cache is empty; either nothing has been written yet, or the last batch was larger \
                 than the cache."
                    .to_owned(),
                since,
            ),
            (Some(_), Some(initial)) if since < initial => missed(
                format!(
                    "Cache started at txn ID {initial} but requested txns starting at {since}."
                ),
                initial,
            ),
            (Some(oldest), _) => missed(
                format!(
                    "Oldest txn ID available in the cache is {oldest}, but requested txns starting \
                     at {since}. dfs.journalnode.edit-cache-size.bytes may need to be increased \
                     to hold more transactions (currently {} bytes)",
                    self.capacity_bytes
                ),
                oldest,
            ),
        }
    }
}

impl<'a> CachedBatch<'a> {
    /// Returns the operations of this batch with `from <= txid < end`.
    fn between(&self, from: i64, end: i64) -> Result<&'a [u8], CacheMiss> {
        let skipped = if from <= self.first.0 { 0 } else { self.offset_of(from)? };
        let kept = if end > self.last.0 { self.records.len() } else { self.offset_of(end)? };
        self.records.get(skipped..kept).ok_or(CacheMiss::Malformed { first: self.first })
    }

    /// Returns the offset of the first operation whose transaction ID is at least `txid`.
    fn offset_of(&self, txid: i64) -> Result<usize, CacheMiss> {
        let malformed = |_| CacheMiss::Malformed { first: self.first };
        let reached = |op: &Result<OpFrame, _>| op.as_ref().map_or(true, |op| op.txid.0 >= txid);
        match split(self.records).find(reached) {
            Some(op) => Ok(op.map_err(malformed)?.range.start),
            None => Ok(self.records.len()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns one operation of 20 bytes for each transaction.
    fn batch(range: std::ops::RangeInclusive<i64>) -> Bytes {
        let op = |txid: i64| {
            let mut op = vec![3];
            op.extend(15_u32.to_be_bytes());
            op.extend(txid.to_be_bytes());
            op.extend([txid as u8; 3 + 4]);
            op
        };
        range.flat_map(op).collect::<Vec<u8>>().into()
    }

    fn cache_of(ranges: &[(i64, i64)], capacity: usize) -> EditsCache {
        let mut cache = EditsCache::new(capacity);
        for (first, last) in ranges {
            cache.store(batch(*first..=*last), TxId(*first), TxId(*last), LayoutVersion::CURRENT);
        }
        cache
    }

    #[test]
    fn jn_102_cache_hit_returns_a_header_and_exactly_the_requested_range() {
        let cache = cache_of(&[(1, 5), (6, 10), (11, 15)], 1000);
        let edits = cache.retrieve(TxId(3), 10).unwrap();
        assert_eq!(edits.count, 10);
        let mut expected = vec![0xff, 0xff, 0xff, 0xbd, 0, 0, 0, 0];
        expected.extend_from_slice(&batch(3..=12));
        assert_eq!(edits.edit_log, expected);
    }

    #[test]
    fn jn_102_response_ends_at_the_last_cached_transaction() {
        let cache = cache_of(&[(1, 5)], 1000);
        assert_eq!(cache.retrieve(TxId(4), 5000).unwrap().count, 2);
        assert_eq!(cache.retrieve(TxId(6), 5000).unwrap(), CachedEdits::default());
    }

    #[test]
    fn jn_103_cache_miss_reports_its_distance() {
        let miss = |cache: &EditsCache, since| match cache.retrieve(TxId(since), 1).unwrap_err() {
            CacheMiss::Missed { text, by_txns } => (text, by_txns),
            other => panic!("{other}"),
        };
        let (text, by) = miss(&EditsCache::new(100), 1);
        assert!(text.starts_with("Cache is empty") && by == 0, "{text}");
        let (text, by) = miss(&cache_of(&[(10, 12)], 100), 4);
        assert_eq!(text, "Cache started at txn ID 10 but requested txns starting at 4.");
        assert_eq!(by, 6);
        let (text, by) = miss(&cache_of(&[(1, 3), (4, 6)], 100), 2);
        assert!(text.starts_with("Oldest txn ID available in the cache is 4"), "{text}");
        assert_eq!(by, 2);
    }

    #[test]
    fn jn_104_oldest_batches_are_evicted_first() {
        let cache = cache_of(&[(1, 2), (3, 4), (5, 6)], 80);
        assert!(cache.retrieve(TxId(2), 1).is_err());
        assert_eq!(cache.retrieve(TxId(3), 9).unwrap().count, 4);
        assert_eq!(cache.size_bytes(), 80);
    }

    #[test]
    fn jn_104_a_batch_larger_than_the_cache_empties_it() {
        let cache = cache_of(&[(1, 2), (3, 9)], 100);
        assert!(matches!(
            cache.retrieve(TxId(1), 1),
            Err(CacheMiss::Missed { by_txns: 0, text }) if text.starts_with("Cache is empty")
        ));
        assert_eq!(cache.size_bytes(), 0);
    }

    #[test]
    fn jn_104_gap_or_new_layout_version_resets_the_cache() {
        let mut cache = cache_of(&[(1, 2), (7, 8)], 1000);
        assert!(cache.retrieve(TxId(2), 1).is_err());
        assert_eq!(cache.retrieve(TxId(7), 9).unwrap().count, 2);
        cache.store(batch(9..=9), TxId(9), TxId(9), LayoutVersion(-66));
        assert!(cache.retrieve(TxId(8), 1).is_err());
        assert_eq!(&cache.retrieve(TxId(9), 9).unwrap().edit_log[..4], &(-66_i32).to_be_bytes());
    }

    /// Hadoop's cache holds the newest whole batches whose records fit into the capacity.
    #[test]
    fn mixed_batch_sizes_are_held_exactly_as_long_as_in_hadoop() {
        const CAPACITY_TXNS: i64 = 6000;
        let mut cache = EditsCache::new(20 * CAPACITY_TXNS as usize);
        let log = batch(0..=50_000);
        let records =
            |first: i64, last: i64| log.slice(20 * first as usize..20 * (last + 1) as usize);
        let mut held = VecDeque::new();
        let mut last = 0;
        for count in [1, 204, 205, 7, 129, 1, 1, 600, 300, 150].repeat(30) {
            let first = last + 1;
            last += count;
            cache.store(records(first, last), TxId(first), TxId(last), LayoutVersion::CURRENT);
            held.push_back(first);
            held.retain(|first| last - first < CAPACITY_TXNS);
            assert!(cache.retrieve(TxId(held[0] - 1), 1).is_err());
            assert_eq!(cache.size_bytes(), records(held[0], last).len());
            for since in [held[0], held[0].midpoint(last), first, last] {
                let edits = cache.retrieve(TxId(since), 5000).unwrap();
                let expected = records(since, last.min(since + 4999));
                assert!(edits.edit_log[HEADER_BYTES..] == expected, "{since} of {last}");
            }
        }
    }

    #[test]
    fn malformed_records_are_an_error_instead_of_a_panic() {
        let mut cache = EditsCache::new(1000);
        cache.store(Bytes::from_static(b"junk"), TxId(1), TxId(5), LayoutVersion::CURRENT);
        assert_eq!(cache.retrieve(TxId(3), 1), Err(CacheMiss::Malformed { first: TxId(1) }));
    }
}
