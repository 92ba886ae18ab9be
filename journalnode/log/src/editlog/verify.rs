use thiserror::Error;

use super::{HeaderFault, ReadAt, Record, Records};
use crate::types::TxId;

/// A mismatch between the content of a finalized segment and the transaction range in its name.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum SegmentError<E> {
    /// The file could not be read.
    #[error(transparent)]
    Read(E),
    /// The header is missing or unsupported.
    #[error(transparent)]
    Header(HeaderFault),
    /// An operation has a wrong length or checksum, or the bytes are not an operation.
    #[error("damaged at byte {offset}, after txid {behind}")]
    Damaged {
        /// The offset of the bad operation.
        offset: u64,
        /// The last intact transaction before the damage.
        behind: TxId,
    },
    /// A transaction is missing, duplicated or out of order.
    #[error("found txid {found} at byte {offset}, expected txid {expected}")]
    OutOfOrder {
        /// The offset of the operation.
        offset: u64,
        /// The transaction ID found at `offset`.
        found: TxId,
        /// The transaction ID expected at `offset`.
        expected: TxId,
    },
    /// The file ends too early or too late.
    #[error("the segment ends at txid {found} instead of {expected}")]
    OtherEnd {
        /// The last transaction in the file.
        found: TxId,
        /// The last transaction according to the file's name.
        expected: TxId,
    },
}

/// The end of a complete segment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Extent {
    /// The length of the header and the operations in bytes, excluding any padding. Copies of one
    /// segment can differ in padding: a copy finalized by a recovery has padding, and a copy
    /// finalized by its writer has none.
    pub content_bytes: u64,
    /// The offset of the first byte after the content that is not Hadoop's padding byte.
    pub stray: Option<u64>,
}

/// Verifies that a file holds the transactions `first..=last`, each exactly once, in order and with
/// a correct checksum, followed only by padding. Unlike [`scan`](super::scan()), it tolerates no
/// damage, because a segment from a peer must be as reliable as a segment written locally.
pub fn verify<S: ReadAt + ?Sized>(
    source: &S,
    first: TxId,
    last: TxId,
) -> Result<Extent, SegmentError<S::Error>> {
    let records = Records::open(source).map_err(SegmentError::Read)?;
    let mut records = records.map_err(SegmentError::Header)?.until_damage();
    let mut expected = first;
    let mut extent = Extent { content_bytes: 0, stray: None };
    while let Some(record) = records.next_record().map_err(SegmentError::Read)? {
        match record {
            Record::Op { offset, txid, .. } if TxId(txid) != expected || expected > last => {
                return Err(SegmentError::OutOfOrder { offset, found: TxId(txid), expected });
            }
            Record::Op { .. } => expected = expected.next(),
            Record::Damage { offset, .. } => {
                return Err(SegmentError::Damaged { offset, behind: expected.previous() });
            }
            Record::Padding { offset, stray, .. } => {
                extent = Extent { content_bytes: offset, stray }
            }
        }
    }
    match expected.previous() {
        end if end == last => Ok(extent),
        found => Err(SegmentError::OtherEnd { found, expected: last }),
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use super::*;
    use crate::editlog::{HEADER_BYTES, encode_header, encode_op};
    use crate::types::LayoutVersion;

    /// A file in which every byte after the header looks like the start of a 16 MiB operation.
    #[derive(Default)]
    struct Claims {
        read_bytes: Cell<usize>,
    }

    impl Claims {
        const LEN_BYTES: u64 = 1 << 30;
    }

    impl ReadAt for Claims {
        type Error = std::convert::Infallible;

        fn read_at(&self, buffer: &mut [u8], offset: u64) -> Result<usize, Self::Error> {
            self.read_bytes.update(|bytes| bytes + buffer.len());
            buffer.fill(1);
            let header = encode_header(LayoutVersion::CURRENT);
            for (byte, value) in buffer.iter_mut().zip(header.iter().skip(offset as usize)) {
                *byte = *value;
            }
            Ok(buffer.len().min((Self::LEN_BYTES - offset) as usize))
        }
    }

    fn segment(txids: impl IntoIterator<Item = i64>) -> Vec<u8> {
        let mut bytes = encode_header(LayoutVersion::CURRENT).to_vec();
        txids.into_iter().for_each(|txid| bytes.extend(encode_op(3, TxId(txid), b"body")));
        bytes
    }

    #[test]
    fn verification_stops_at_first_damage() {
        let source = Claims::default();
        let flaw = verify(&source, TxId(1), TxId(9)).unwrap_err();
        assert!(matches!(flaw, SegmentError::Damaged { offset: 8, .. }), "{flaw}");
        let read_bytes = source.read_bytes.get();
        assert!(read_bytes < 40 << 20, "{read_bytes} bytes");
    }

    fn check(bytes: Vec<u8>) -> Result<(), SegmentError<std::convert::Infallible>> {
        verify(bytes.as_slice(), TxId(5), TxId(7)).map(|_| ())
    }

    #[test]
    fn complete_segment_is_valid_with_and_without_padding() {
        assert_eq!(check(segment(5..=7)), Ok(()));
        assert_eq!(check([segment(5..=7), vec![0xff; 5000]].concat()), Ok(()));
    }

    #[test]
    fn short_long_duplicated_and_shuffled_segments_are_invalid() {
        let (five, six) = (TxId(5), TxId(6));
        assert_eq!(
            check(segment(5..=6)),
            Err(SegmentError::OtherEnd { found: six, expected: TxId(7) })
        );
        assert_eq!(
            check(segment([])),
            Err(SegmentError::OtherEnd { found: TxId(4), expected: TxId(7) })
        );
        for wrong in [vec![5, 6, 7, 8], vec![5, 5, 6, 7], vec![5, 7], vec![6, 7], vec![5, 7, 6]] {
            assert!(
                matches!(check(segment(wrong.clone())), Err(SegmentError::OutOfOrder { .. })),
                "{wrong:?}"
            );
        }
        assert!(five < six);
    }

    #[test]
    fn every_flipped_bit_is_found() {
        let good = segment(5..=7);
        for bit in 0..good.len() * 8 {
            let mut bytes = good.clone();
            bytes[bit / 8] ^= 1 << (bit % 8);
            // The header holds only the version and the flags, so a bit flip in it may yield
            // another version with framed operations, which is accepted.
            let header = bit / 8 < HEADER_BYTES;
            assert!(check(bytes).is_err() || header, "bit {bit}");
        }
    }
}
