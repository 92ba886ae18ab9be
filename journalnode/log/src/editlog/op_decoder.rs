use bytes::{Buf, Bytes, BytesMut};
use thiserror::Error;

use super::format::{CHECKSUM_BYTES, OpPrefix, PREFIX_BYTES};
use super::{Batch, HEADER_BYTES, Header, OP_INVALID, Op, read_header};
use crate::types::{LayoutVersion, TxId};

/// Splits an edit log into operations as its bytes arrive, and verifies each operation
/// (`FSEditLogOp.Reader`).
///
/// The decoder buffers at most one operation plus the most recent input chunk.
#[derive(Debug, Default)]
pub struct OpDecoder {
    buffer: BytesMut,
    /// The offset of the next operation; 0 until the header has been read.
    offset: u64,
    ended: bool,
    has_data_after_end: bool,
    max_op_bytes: Option<usize>,
    oversized: Option<OversizedOp>,
}

/// An operation whose checksum is computed without keeping its bytes.
#[derive(Debug)]
struct OversizedOp {
    txid: TxId,
    size: usize,
    /// The number of bytes that remain before the checksum.
    remaining: usize,
    digest: crc32fast::Hasher,
}

/// The reason why the input is not a valid edit log. The operations before the error are valid.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum BadOp {
    /// The header is missing or unsupported.
    #[error("the edit log header is missing or has an unsupported layout version")]
    Header,
    /// The length of an operation is invalid.
    #[error("invalid operation length ({0} bytes)")]
    Length(i64),
    /// The checksum of an operation does not match.
    #[error("transaction {0} has a bad checksum")]
    Checksum(TxId),
    /// The operation is valid, but longer than the limit of a [bounded](OpDecoder::bounded)
    /// decoder.
    #[error("an operation of {0} bytes is too long to be buffered")]
    Oversized(usize),
}

impl OpDecoder {
    /// Creates a decoder for the bytes from `offset` on, which is 0 or the offset of an operation.
    /// The decoder buffers no operation above `max_op_bytes`, whose length field may be damaged.
    pub fn bounded(offset: u64, max_op_bytes: usize) -> Self {
        Self { offset, max_op_bytes: Some(max_op_bytes), ..Self::default() }
    }

    /// Appends bytes to the input.
    pub fn feed(&mut self, bytes: &[u8]) {
        if self.ended {
            // The fold has no early exit, so that it is vectorized.
            let is_data = |byte: &u8| !matches!(*byte, 0 | OP_INVALID);
            self.has_data_after_end |=
                bytes.iter().fold(false, |found, byte| found | is_data(byte));
        } else {
            self.buffer.extend_from_slice(bytes);
        }
    }

    /// Returns the next operation; `None` if more bytes are needed, or the log ended.
    pub fn next_op(&mut self) -> Result<Option<Op>, BadOp> {
        Ok(self.verify_next()?.map(|(txid, size)| Op { txid, bytes: self.take(size) }))
    }

    /// Like [`Self::next_op`], but also returns all valid and consecutive operations that follow in
    /// the buffer.
    pub fn next_batch(&mut self) -> Result<Option<Batch>, BadOp> {
        let Some((first, mut end)) = self.verify_next()? else { return Ok(None) };
        let buffer = &self.buffer[..];
        let mut bounds = Vec::with_capacity(buffer.len() / 64);
        bounds.extend([0, end]);
        let mut txid = first.0;
        while let Some(prefix) = buffer[end..].first_chunk().map(OpPrefix::read)
            && prefix.opcode != OP_INVALID
            && txid.checked_add(1) == Some(prefix.txid)
            && let Some(op) = prefix.size_bytes().and_then(|size| buffer[end..].get(..size))
        {
            txid = prefix.txid;
            end += op.len();
            bounds.push(end);
        }
        if !are_intact(&mut self.buffer[..end], &bounds[1..]) {
            let intact = bounds.windows(2).take_while(|at| is_intact(&self.buffer[at[0]..at[1]]));
            bounds.truncate(intact.count() + 1);
        }
        Ok(Some(Batch { first, bytes: self.take(bounds[bounds.len() - 1]), bounds }))
    }

    /// Returns the offset of the next operation in the edit log.
    pub fn offset(&self) -> u64 {
        self.offset
    }

    /// Whether the input so far ends between two operations, so that the last operation is
    /// complete.
    pub fn is_at_boundary(&self) -> bool {
        self.offset > 0 && self.buffer.is_empty() && self.oversized.is_none()
    }

    /// Whether anything but padding follows the end of the log.
    pub fn has_data_after_end(&self) -> bool {
        self.has_data_after_end
    }

    fn take(&mut self, size: usize) -> Bytes {
        self.offset += size as u64;
        self.buffer.split_to(size).freeze()
    }

    /// Returns the ID and the size of the next operation, if it is buffered and valid.
    fn verify_next(&mut self) -> Result<Option<(TxId, usize)>, BadOp> {
        if self.oversized.is_some() {
            return self.verify_oversized().map(|()| None);
        }
        if self.offset == 0 && !self.skip_header()? {
            return Ok(None);
        }
        if self.buffer.first() == Some(&OP_INVALID) {
            self.ended = true;
            let padding = std::mem::take(&mut self.buffer);
            self.feed(&padding);
        }
        let Some(prefix) = self.buffer.first_chunk::<PREFIX_BYTES>().map(OpPrefix::read) else {
            return Ok(None);
        };
        let size = prefix.size_bytes().ok_or(BadOp::Length(prefix.total_bytes.into()))?;
        let txid = TxId(prefix.txid);
        match self.buffer.get(..size) {
            Some(op) if is_intact(op) => Ok(Some((txid, size))),
            Some(_) => Err(BadOp::Checksum(txid)),
            None if self.max_op_bytes.is_some_and(|max| size > max) => {
                let remaining = size - CHECKSUM_BYTES;
                let digest = crc32fast::Hasher::new();
                self.oversized = Some(OversizedOp { txid, size, remaining, digest });
                self.verify_oversized().map(|()| None)
            }
            None => Ok(None),
        }
    }

    /// Consumes the buffered part of an oversized operation, and fails at the end of the operation.
    fn verify_oversized(&mut self) -> Result<(), BadOp> {
        let Some(op) = &mut self.oversized else { return Ok(()) };
        let length = op.remaining.min(self.buffer.len());
        op.digest.update(&self.buffer[..length]);
        op.remaining -= length;
        self.buffer.advance(length);
        match self.buffer.first_chunk().map(|stored| u32::from_be_bytes(*stored)) {
            None => Ok(()),
            Some(stored) if stored == op.digest.clone().finalize() => {
                Err(BadOp::Oversized(op.size))
            }
            Some(_) => Err(BadOp::Checksum(op.txid)),
        }
    }

    fn skip_header(&mut self) -> Result<bool, BadOp> {
        let Some(begin) = self.buffer.get(..HEADER_BYTES) else { return Ok(false) };
        match read_header(begin) {
            Header::Intact { layout_version, .. }
                if layout_version.supports(LayoutVersion::EDITLOG_LENGTH) => {}
            _ => return Err(BadOp::Header),
        }
        self.take(HEADER_BYTES);
        Ok(true)
    }
}

#[inline]
fn is_intact(op: &[u8]) -> bool {
    crc32fast::hash(&op[..op.len() - CHECKSUM_BYTES]) == checksum(op)
}

/// Verifies consecutive operations with a single CRC, which the CPU computes several times as fast as
/// many short ones. Each stored checksum is temporarily replaced with the four bytes that return the
/// CRC to its initial state if the operation is intact.
fn are_intact(ops: &mut [u8], ends: &[usize]) -> bool {
    /// The CRC-32 of a message followed by `crc ^ RESET` in little-endian order is 0.
    const RESET: u32 = 0x6DD9_0A9D;
    let replace = |ops: &mut [u8], convert: fn([u8; CHECKSUM_BYTES]) -> [u8; CHECKSUM_BYTES]| {
        for end in ends {
            if let Some(stored) = ops[..*end].last_chunk_mut() {
                *stored = convert(*stored);
            }
        }
    };
    replace(ops, |stored| (u32::from_be_bytes(stored) ^ RESET).to_le_bytes());
    let crc = crc32fast::hash(ops);
    replace(ops, |replaced| (u32::from_le_bytes(replaced) ^ RESET).to_be_bytes());
    crc == 0
}

/// Returns the checksum that is stored at the end of a whole operation.
#[inline]
pub fn checksum(op: &[u8]) -> u32 {
    op.last_chunk().copied().map_or(0, u32::from_be_bytes)
}

/// Returns the longest prefix of operations on which `majority` copies agree byte for byte. These
/// operations are durable.
///
/// The length of the prefix follows Hadoop's rule: take the n-th largest operation count, where n
/// is the size of a majority (`selectRpcInputStreams`). Hadoop then uses any copy of that length.
/// However, a node that missed a recovery may hold different operations with the same transaction
/// IDs, so this function also requires the content to match.
pub fn agreed_prefix(copies: &[Vec<Op>], majority: usize) -> Vec<Op> {
    let mut group: Vec<&Vec<Op>> = copies.iter().collect();
    let mut agreed = Vec::new();
    for at in 0.. {
        let holders = |op: &Op| group.iter().filter(|copy| copy.get(at) == Some(op)).count();
        let ops = group.iter().filter_map(|copy| copy.get(at));
        let Some(op) = ops.max_by_key(|op| holders(op)).filter(|op| holders(op) >= majority) else {
            break;
        };
        let op = op.clone();
        group.retain(|copy| copy.get(at) == Some(&op));
        agreed.push(op);
    }
    agreed
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::editlog::{encode_header, encode_op};

    fn log(transactions: i64) -> Vec<u8> {
        let ops = (1..=transactions).flat_map(|txid| encode_op(3, TxId(txid), b"body"));
        encode_header(LayoutVersion::CURRENT).into_iter().chain(ops).collect()
    }

    fn decode(pieces: &[&[u8]]) -> (Vec<i64>, Result<bool, BadOp>) {
        let mut decoder = OpDecoder::default();
        let mut txids = Vec::new();
        for piece in pieces {
            decoder.feed(piece);
            loop {
                match decoder.next_op() {
                    Ok(Some(op)) => txids.push(op.txid.0),
                    Ok(None) => break,
                    Err(bad) => return (txids, Err(bad)),
                }
            }
        }
        (txids, Ok(decoder.is_at_boundary()))
    }

    #[test]
    fn padding_ends_the_log() {
        let padded = [log(2), vec![0xFF; 100]].concat();
        assert_eq!(decode(&[&padded]), (vec![1, 2], Ok(true)));
    }

    #[test]
    fn a_flipped_bit_is_found() {
        let mut bytes = log(2);
        let at = bytes.len() - 6;
        bytes[at] ^= 1;
        assert_eq!(decode(&[&bytes]), (vec![1], Err(BadOp::Checksum(TxId(2)))));
    }

    #[test]
    fn impossible_lengths_and_headers_are_refused() {
        let mut bytes = log(1);
        bytes[9] = 0x80;
        assert!(matches!(decode(&[&bytes]), (_, Err(BadOp::Length(_)))));
        assert_eq!(decode(&[&[0; 8]]).1, Err(BadOp::Header));
        assert_eq!(decode(&[&log(1)[..20]]).1, Ok(false), "cut inside an operation");
    }

    #[test]
    fn a_bounded_decoder_tells_a_long_operation_from_damage_without_buffering_it() {
        let long = encode_op(3, TxId(2), &[7; 5000]);
        let mut damaged = long.clone();
        damaged[100] = 8;
        for (op, expected) in [(long, BadOp::Oversized(5017)), (damaged, BadOp::Checksum(TxId(2)))]
        {
            let mut decoder = OpDecoder::bounded(0, 100);
            decoder.feed(&log(1));
            assert!(decoder.next_op().unwrap().is_some());
            let error = op.chunks(7).find_map(|chunk| {
                decoder.feed(chunk);
                assert!(decoder.buffer.len() < 100);
                decoder.next_op().err()
            });
            assert_eq!((error, decoder.offset()), (Some(expected), 29));
        }
    }

    #[test]
    fn one_checksum_verifies_intact_operations_and_leaves_them_unchanged() {
        let ops = &log(3)[HEADER_BYTES..];
        let mut verified = ops.to_vec();
        assert!(are_intact(&mut verified, &[21, 42, 63]));
        assert_eq!(verified, ops);
    }

    proptest! {
        #[test]
        fn batches_contain_the_same_operations_for_any_damage(
            at in 0_usize..200, bits: u8, chunk in 1_usize..200
        ) {
            let mut bytes = [log(8), vec![0xFF; 24]].concat();
            bytes[at] ^= bits;
            let chunks: Vec<_> = bytes.chunks(chunk).collect();
            let mut decoder = OpDecoder::default();
            let mut txids = Vec::new();
            let read = chunks.iter().try_for_each(|chunk| {
                decoder.feed(chunk);
                while let Some(batch) = decoder.next_batch()? {
                    txids.extend(batch.ops().map(|(txid, _)| txid.0));
                }
                Ok(())
            });
            prop_assert_eq!((txids, read.map(|()| decoder.is_at_boundary())), decode(&chunks));
        }

        #[test]
        fn result_does_not_depend_on_chunk_boundaries(at in 0_usize..100, other in 0_usize..100) {
            let bytes = log(4);
            let (a, b) = (at.min(other), at.max(other).min(bytes.len()));
            let a = a.min(b);
            let decoded = decode(&[&bytes[..a], &bytes[a..b], &bytes[b..]]);
            prop_assert_eq!(decoded, (vec![1, 2, 3, 4], Ok(true)));
        }

        #[test]
        fn decoder_never_panics(bytes in prop::collection::vec(any::<u8>(), 0..200)) {
            let _ = decode(&[&log(1), &bytes]);
            let _ = decode(&[&bytes]);
        }
    }

    fn copy(contents: &[u8]) -> Vec<Op> {
        let op = |(at, byte): (usize, &u8)| Op {
            txid: TxId(at as i64 + 1),
            bytes: Bytes::copy_from_slice(&[*byte]),
        };
        contents.iter().enumerate().map(op).collect()
    }

    #[test]
    fn edits_on_two_of_three_nodes_are_durable() {
        let copies = [copy(b"abcde"), copy(b"abc"), copy(b"a")];
        assert_eq!(agreed_prefix(&copies, 2), copy(b"abc"));
        assert_eq!(agreed_prefix(&copies[..2], 2), copy(b"abc"));
        assert_eq!(agreed_prefix(&copies[..1], 2), []);
        assert_eq!(agreed_prefix(&copies, 1), copy(b"abcde"));
    }

    #[test]
    fn a_copy_that_differs_is_not_counted() {
        let copies = [copy(b"aXXX"), copy(b"abc"), copy(b"abcd")];
        assert_eq!(agreed_prefix(&copies, 2), copy(b"abc"));
        assert_eq!(agreed_prefix(&copies[..2], 2), copy(b"a"));
    }

    proptest! {
        #[test]
        fn prefix_length_of_equal_copies_matches_hadoop(
            lengths in prop::collection::vec(0_usize..9, 1..6), majority in 1_usize..4
        ) {
            let whole = copy(b"abcdefgh");
            let copies: Vec<_> = lengths.iter().map(|n| whole[..*n.min(&8)].to_vec()).collect();
            let mut sorted = lengths;
            sorted.sort_unstable();
            let expected = sorted.len().checked_sub(majority).map_or(0, |at| sorted[at]);
            prop_assert_eq!(agreed_prefix(&copies, majority).len(), expected);
        }
    }
}
