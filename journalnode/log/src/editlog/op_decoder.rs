use bytes::{Bytes, BytesMut};
use thiserror::Error;

use crate::editlog::{HEADER_BYTES, Header, MIN_OP_BYTES, OP_INVALID, read_header};
use crate::types::{LayoutVersion, TxId};

/// The length of the opcode and the checksum, which the length field does not count.
const UNCOUNTED_BYTES: i64 = 5;
const CHECKSUM_BYTES: usize = 4;

/// Splits an edit log into operations as its bytes arrive, and verifies each operation
/// (`FSEditLogOp.Reader`).
///
/// The decoder buffers at most one operation plus the most recent input chunk.
#[derive(Debug, Default)]
pub struct OpDecoder {
    buffer: BytesMut,
    header_read: bool,
    ended: bool,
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
}

impl OpDecoder {
    /// Appends bytes to the input.
    pub fn feed(&mut self, bytes: &[u8]) {
        if !self.ended {
            self.buffer.extend_from_slice(bytes);
        }
    }

    /// Returns the next operation; `None` if more bytes are needed, or the log ended.
    pub fn next_op(&mut self) -> Result<Option<Op>, BadOp> {
        if !self.header_read && !self.skip_header()? {
            return Ok(None);
        }
        if self.buffer.first() == Some(&OP_INVALID) {
            self.ended = true;
            self.buffer.clear();
        }
        let Some(length) = self.buffer.get(1..).and_then(|rest| rest.first_chunk::<4>()) else {
            return Ok(None);
        };
        let total = i64::from(i32::from_be_bytes(*length)) + UNCOUNTED_BYTES;
        let size = usize::try_from(total).ok();
        let size = size.filter(|size| (MIN_OP_BYTES..=i32::MAX as usize).contains(size));
        let size = size.ok_or(BadOp::Length(total))?;
        if self.buffer.len() < size {
            return Ok(None);
        }
        check(self.buffer.split_to(size).freeze()).map(Some)
    }

    /// Whether the input so far ends between two operations, so that the last operation is
    /// complete.
    pub fn is_at_boundary(&self) -> bool {
        self.header_read && self.buffer.is_empty()
    }

    fn skip_header(&mut self) -> Result<bool, BadOp> {
        let Some(begin) = self.buffer.get(..HEADER_BYTES) else { return Ok(false) };
        match read_header(begin) {
            Header::Intact { layout_version, .. }
                if layout_version.supports(LayoutVersion::EDITLOG_LENGTH) => {}
            _ => return Err(BadOp::Header),
        }
        let _ = self.buffer.split_to(HEADER_BYTES);
        self.header_read = true;
        Ok(true)
    }
}

fn check(bytes: Bytes) -> Result<Op, BadOp> {
    let (content, checksum) = bytes.split_at(bytes.len() - CHECKSUM_BYTES);
    let txid = content.get(5..).and_then(|rest| rest.first_chunk()).copied().unwrap_or_default();
    let txid = TxId(i64::from_be_bytes(txid));
    match crc32fast::hash(content).to_be_bytes() == checksum {
        true => Ok(Op { txid, bytes }),
        false => Err(BadOp::Checksum(txid)),
    }
}

/// One operation of an edit log, with a valid checksum.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Op {
    /// The transaction ID.
    pub txid: TxId,
    /// The whole operation, including its checksum.
    pub bytes: Bytes,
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

    proptest! {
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
