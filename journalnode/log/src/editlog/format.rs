use std::ops::Range;

use thiserror::Error;

use crate::types::{LayoutVersion, TxId};

/// The header length in layout -50 and newer, in bytes. The header holds the version and the flags.
pub const HEADER_BYTES: usize = 8;

/// The value of the version field in a file that was preallocated but never written to.
const NEVER_WRITTEN: i32 = -1;

/// The header of an edits file (`EditLogFileInputStream.init`).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Header {
    /// The header is missing or incomplete, so the file has no transactions.
    Corrupt,
    /// The header is valid, and operations may follow it.
    Intact {
        /// The layout of the operations.
        layout_version: LayoutVersion,
        /// The length of the header, in bytes: the offset of the first operation.
        len_bytes: u64,
    },
    /// The file requires unknown features (`LayoutFlags.read`).
    Flags {
        /// The length of the flags, as stored in the header.
        len_bytes: i32,
    },
}

/// Returns the header used by layout -50 and newer: the version, followed by an empty flags
/// section.
pub fn encode_header(layout_version: LayoutVersion) -> [u8; HEADER_BYTES] {
    let mut header = [0; HEADER_BYTES];
    header[..4].copy_from_slice(&layout_version.0.to_be_bytes());
    header
}

/// Parses the header from the first [`HEADER_BYTES`] bytes of a file, or fewer if the file is
/// shorter.
///
/// No Hadoop release writes a version of 0 or more. A crash can leave such a value if the file was
/// extended with zeros but the header was never written.
pub fn read_header(begin: &[u8]) -> Header {
    let Some(version) = int(begin) else { return Header::Corrupt };
    let layout_version = LayoutVersion(version);
    if version == NEVER_WRITTEN || version >= 0 {
        return Header::Corrupt;
    }
    if !layout_version.supports(LayoutVersion::ADD_LAYOUT_FLAGS) {
        return Header::Intact { layout_version, len_bytes: 4 };
    }
    match begin.get(4..).and_then(int) {
        None => Header::Corrupt,
        Some(0) => Header::Intact { layout_version, len_bytes: HEADER_BYTES as u64 },
        Some(len_bytes) => Header::Flags { len_bytes },
    }
}

fn int(bytes: &[u8]) -> Option<i32> {
    bytes.first_chunk().map(|bytes| i32::from_be_bytes(*bytes))
}

/// The opcode that ends a log, which is also the padding (`OP_INVALID`).
pub const OP_INVALID: u8 = 0xFF;

/// The shortest operation: opcode, length, txid and checksum around an empty body.
pub const MIN_OP_BYTES: usize = 17;

/// The default of `dfs.namenode.max.op.size`. A longer operation is valid if its checksum is
/// correct, because the key may be raised on the NameNodes alone.
pub const MAX_OP_BYTES: usize = 52_428_800;

/// The length of the opcode and the checksum, which the length field does not count.
pub(super) const UNCOUNTED_BYTES: usize = 5;

/// The length of the checksum that ends an operation.
pub(super) const CHECKSUM_BYTES: usize = 4;

/// The length of the opcode, the length field and the txid.
pub(super) const PREFIX_BYTES: usize = 13;

/// The highest opcode of Hadoop 3.4 (`OP_REMOVE_ERASURE_CODING_POLICY`).
const HIGHEST_OPCODE: u8 = 52;

/// Opcodes of Hadoop 0.x that cannot be decoded (`OP_DATANODE_ADD`, `OP_DATANODE_REMOVE`).
const OBSOLETE_OPCODES: [u8; 2] = [5, 6];

/// Whether Hadoop would decode an operation with this opcode.
pub(super) fn is_known(opcode: u8) -> bool {
    opcode <= HIGHEST_OPCODE && !OBSOLETE_OPCODES.contains(&opcode)
}

/// The first bytes of an operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct OpPrefix {
    pub(super) opcode: u8,
    /// The length of the whole operation. It is not validated, and wraps on overflow as in Hadoop.
    pub(super) total_bytes: i32,
    pub(super) txid: i64,
}

impl OpPrefix {
    #[inline]
    pub(super) fn read(bytes: &[u8; PREFIX_BYTES]) -> Self {
        let [opcode, l0, l1, l2, l3, txid @ ..] = *bytes;
        let length = i32::from_be_bytes([l0, l1, l2, l3]);
        let total_bytes = length.wrapping_add(UNCOUNTED_BYTES as i32);
        Self { opcode, total_bytes, txid: i64::from_be_bytes(txid) }
    }

    /// Returns the length of the operation, or `None` if the length is invalid.
    #[inline]
    pub(super) fn size_bytes(self) -> Option<usize> {
        let size = usize::try_from(self.total_bytes).ok()?;
        (size >= MIN_OP_BYTES).then_some(size)
    }
}

/// Frames an operation in the format of layout -56 and newer. The operation must be shorter than
/// 2 GiB.
pub fn encode_op(opcode: u8, txid: TxId, body: &[u8]) -> Vec<u8> {
    let length = (body.len() + MIN_OP_BYTES - UNCOUNTED_BYTES) as u32;
    let mut op = vec![opcode];
    op.extend(length.to_be_bytes());
    op.extend(txid.0.to_be_bytes());
    op.extend(body);
    op.extend(crc32fast::hash(&op).to_be_bytes());
    op
}

/// One operation of a batch.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OpFrame {
    /// The transaction ID.
    pub txid: TxId,
    /// The byte range of the operation within the batch.
    pub range: Range<usize>,
}

/// A batch that is not a sequence of operations.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
#[error("the batch has no valid operation at byte {offset}")]
pub struct MalformedRecords {
    /// The offset at which reading stopped.
    pub offset: usize,
}

/// An iterator over the operations of a batch, in order. Iteration stops after an error.
#[derive(Clone, Debug)]
pub struct Split<'a> {
    records: &'a [u8],
    offset: usize,
}

/// Splits a batch at its transaction boundaries, using only the length fields. Checksums are
/// verified only when files are read.
pub fn split(records: &[u8]) -> Split<'_> {
    Split { records, offset: 0 }
}

/// Returns the number of operations in a batch.
pub fn count(records: &[u8]) -> Result<usize, MalformedRecords> {
    split(records).try_fold(0, |count, op| op.map(|_| count + 1))
}

impl Iterator for Split<'_> {
    type Item = Result<OpFrame, MalformedRecords>;

    fn next(&mut self) -> Option<Self::Item> {
        let offset = self.offset;
        let rest = self.records.get(offset..).filter(|rest| !rest.is_empty())?;
        let frame =
            first_op(rest).map(|(txid, size)| OpFrame { txid, range: offset..offset + size });
        self.offset = frame.as_ref().map_or(self.records.len(), |frame| frame.range.end);
        Some(frame.ok_or(MalformedRecords { offset }))
    }
}

fn first_op(bytes: &[u8]) -> Option<(TxId, usize)> {
    let prefix = OpPrefix::read(bytes.first_chunk::<PREFIX_BYTES>()?);
    if prefix.opcode == OP_INVALID {
        return None;
    }
    let size = prefix.size_bytes().filter(|size| *size <= bytes.len())?;
    Some((TxId(prefix.txid), size))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn intact(version: i32, len_bytes: u64) -> Header {
        Header::Intact { layout_version: LayoutVersion(version), len_bytes }
    }

    #[test]
    fn jn_119_header_has_eight_bytes_in_recent_and_future_layouts() {
        for version in [-50, -56, -66, -67, -68, -99, i32::MIN] {
            let header = encode_header(LayoutVersion(version));
            assert_eq!(read_header(&header), intact(version, 8));
        }
        assert_eq!(read_header(&(-49_i32).to_be_bytes()), intact(-49, 4));
    }

    #[test]
    fn jn_120_a_header_that_was_not_written_is_corrupt() {
        let current = encode_header(LayoutVersion::CURRENT);
        for cut in 0..8 {
            assert_eq!(read_header(&current[..cut]), Header::Corrupt);
        }
        assert_eq!(read_header(&[0xFF; 8]), Header::Corrupt);
        assert_eq!(read_header(&[0; 8]), Header::Corrupt);
    }

    #[test]
    fn jn_121_flags_are_distinguished() {
        let mut header = encode_header(LayoutVersion::CURRENT);
        header[7] = 2;
        assert_eq!(read_header(&header), Header::Flags { len_bytes: 2 });
    }
}
