//! The memory layout of the edit cache.
//!
//! A batch arrives as a slice of its RPC frame. Keeping that slice costs about 250 bytes more than
//! the records, which is more than a typical batch. Small batches are therefore copied into blocks
//! of a fixed size, and only large batches keep their frames.

use std::collections::VecDeque;
use std::iter;

use bytes::Bytes;
use prost::{decode_length_delimiter, encode_length_delimiter};

use crate::types::TxId;

/// The size of a block's buffer, which is allocated once.
const BLOCK_BYTES: usize = 32 << 10;

/// A batch of at least this size is not copied.
const LARGE_BATCH_BYTES: usize = 4 << 10;

/// Limits the linear search through a block of large batches.
const MAX_LARGE_BATCHES: usize = 256;

/// The maximum size of the two varints that start an entry.
const MAX_PREFIX_BYTES: usize = 20;

/// Consecutive batches, with the newest last.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct BatchBlock {
    pub(super) first: TxId,
    pub(super) last: TxId,
    /// For each batch: its length and `last - first` as varints, then its records if it is small.
    entries: Vec<u8>,
    /// The offset of the oldest entry that has not been evicted.
    start: usize,
    /// The records of the large batches.
    large: VecDeque<Bytes>,
}

/// One batch, as the writer sent it.
pub(super) struct CachedBatch<'a> {
    pub(super) first: TxId,
    pub(super) last: TxId,
    pub(super) records: &'a [u8],
    /// The offset of the next entry in the block.
    entry_end: usize,
}

impl BatchBlock {
    /// Creates a block with one batch.
    pub(super) fn new(records: Bytes, first: TxId, last: TxId) -> Self {
        let entries = Vec::with_capacity(BLOCK_BYTES);
        let mut block = Self { first, last, entries, start: 0, large: VecDeque::new() };
        block.push(records, first, last);
        block
    }

    pub(super) fn is_empty(&self) -> bool {
        self.start == self.entries.len()
    }

    pub(super) fn has_room_for(&self, records: &[u8]) -> bool {
        let copied_bytes = if is_large(records.len()) { 0 } else { records.len() };
        self.entries.len() + MAX_PREFIX_BYTES + copied_bytes <= BLOCK_BYTES
            && self.large.len() < MAX_LARGE_BATCHES
    }

    /// Adds a batch, which must directly follow the newest batch.
    pub(super) fn push(&mut self, records: Bytes, first: TxId, last: TxId) {
        for number in [records.len(), last.0.wrapping_sub(first.0) as usize] {
            // Encoding fails only if the buffer cannot grow.
            let _ = encode_length_delimiter(number, &mut self.entries);
        }
        if is_large(records.len()) {
            self.large.push_back(records);
        } else {
            self.entries.extend_from_slice(&records);
        }
        self.last = last;
    }

    /// Removes the oldest batch, and returns the size of its records in bytes.
    pub(super) fn evict_oldest(&mut self) -> Option<usize> {
        let CachedBatch { last, records, entry_end, .. } = self.batches().next()?;
        let len_bytes = records.len();
        self.first = last.next();
        self.start = entry_end;
        if is_large(len_bytes) {
            self.large.pop_front();
        }
        Some(len_bytes)
    }

    pub(super) fn batches(&self) -> impl Iterator<Item = CachedBatch<'_>> {
        let mut rest = self.entries.get(self.start..).unwrap_or_default();
        let mut large = self.large.iter();
        let mut next_txid = self.first;
        iter::from_fn(move || {
            if rest.is_empty() {
                return None;
            }
            let len_bytes = decode_length_delimiter(&mut rest).ok()?;
            let span = decode_length_delimiter(&mut rest).ok()?;
            let records: &[u8] =
                if is_large(len_bytes) { large.next()? } else { rest.split_off(..len_bytes)? };
            let first = next_txid;
            let last = TxId(first.0.wrapping_add(span as i64));
            next_txid = last.next();
            Some(CachedBatch { first, last, records, entry_end: self.entries.len() - rest.len() })
        })
    }
}

fn is_large(len_bytes: usize) -> bool {
    len_bytes >= LARGE_BATCH_BYTES
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_large_batch_keeps_its_frame() {
        for (len_bytes, is_kept) in [(LARGE_BATCH_BYTES - 1, false), (LARGE_BATCH_BYTES, true)] {
            let frame = Bytes::from(vec![7; 2 * LARGE_BATCH_BYTES]);
            let _block = BatchBlock::new(frame.slice(..len_bytes), TxId(1), TxId(1));
            assert_eq!(!frame.is_unique(), is_kept, "{len_bytes}");
        }
    }

    #[test]
    fn filling_a_block_never_reallocates_its_buffer() {
        for len_bytes in [0, 17, 128, LARGE_BATCH_BYTES - 1, LARGE_BATCH_BYTES] {
            let records = Bytes::from(vec![7; len_bytes]);
            let mut block = BatchBlock::new(records.clone(), TxId(1), TxId(1));
            while block.has_room_for(&records) {
                block.push(records.clone(), block.last.next(), block.last.next());
                assert_eq!(block.entries.capacity(), BLOCK_BYTES, "{len_bytes}");
            }
        }
    }
}
