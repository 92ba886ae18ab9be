use std::borrow::Cow;
use std::ops::Range;

use thiserror::Error;

use super::format::{MAX_OP_BYTES, OP_INVALID, OpPrefix, PREFIX_BYTES, UNCOUNTED_BYTES, is_known};
use super::frame::{Frame, WINDOW_BYTES, Window, find_op, read_frame};
use super::{HEADER_BYTES, Header, ReadAt, read_header};
use crate::types::LayoutVersion;

/// One region of an edits file. Offsets and lengths are in bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Record {
    /// An operation with a valid checksum.
    Op {
        /// The offset of the operation.
        offset: u64,
        /// The length of the operation, including opcode and checksum.
        len_bytes: u64,
        /// The opcode (`FSEditLogOpCodes`).
        opcode: u8,
        /// The transaction ID, as stored in the file.
        txid: i64,
    },
    /// Bytes that are not a valid operation. The region ends where Hadoop's reader finds the next
    /// operation.
    Damage {
        /// The offset of the first damaged byte.
        offset: u64,
        /// The offset of the next operation; `None` if no operation follows or the reader [stops at
        /// the first damage](Records::until_damage).
        resumes_at: Option<u64>,
        /// The kind of damage.
        reason: Damage,
    },
    /// The bytes after the last operation. No record follows the padding.
    Padding {
        /// The offset of the padding.
        offset: u64,
        /// The length of the padding.
        len_bytes: u64,
        /// The offset of the first byte that is not 0xFF. Hadoop also accepts zeros as padding, but
        /// never writes them.
        stray: Option<u64>,
    },
}

/// The reason why an expected operation is missing.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum Damage {
    /// The checksum does not match.
    #[error("the checksum does not match")]
    Checksum,
    /// The length field is invalid.
    #[error("the operation length ({len_bytes} bytes) is invalid")]
    Length {
        /// The length of the whole operation, as stored in the file.
        len_bytes: i32,
    },
    /// The file ends in the middle of the operation.
    #[error("the file ends in the middle of an operation")]
    CutOff,
    /// Other data follows the padding.
    #[error("unexpected data after the end of the log, at byte {at}")]
    BehindTheEnd {
        /// The offset of the first byte that is not padding.
        at: u64,
    },
}

/// A header fault that makes all operations of a file unreadable.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum HeaderFault {
    /// The header is missing or incomplete.
    #[error("the header is missing or damaged")]
    Corrupt,
    /// The file requires unknown features.
    #[error("the header contains unsupported feature flags ({len_bytes} bytes)")]
    Flags {
        /// The length of the flags, as stored in the header.
        len_bytes: i32,
    },
    /// The operations have no length prefix. No Hadoop release after 2.3 writes such a file.
    #[error("layout version {0} is not supported, because its operations have no length prefix")]
    NotFramed(LayoutVersion),
}

/// Reads all records of an edits file in order, whereas [`scan`](super::scan) only searches for the
/// last transaction.
pub struct Records<'a, S: ReadAt + ?Sized> {
    window: Window<'a, S>,
    layout_version: LayoutVersion,
    at: u64,
    ended: bool,
    until_damage: bool,
}

impl<'a, S: ReadAt + ?Sized> Records<'a, S> {
    /// Reads the header of a file.
    pub fn open(source: &'a S) -> Result<Result<Self, HeaderFault>, S::Error> {
        let mut window = Window::new(source);
        let layout = match read_header(window.bytes(0, HEADER_BYTES)?) {
            Header::Corrupt => Err(HeaderFault::Corrupt),
            Header::Flags { len_bytes } => Err(HeaderFault::Flags { len_bytes }),
            Header::Intact { layout_version, .. }
                if !layout_version.supports(LayoutVersion::EDITLOG_LENGTH) =>
            {
                Err(HeaderFault::NotFramed(layout_version))
            }
            Header::Intact { layout_version, len_bytes } => Ok((layout_version, len_bytes)),
        };
        Ok(layout.map(|(layout_version, at)| Self {
            window,
            layout_version,
            at,
            ended: false,
            until_damage: false,
        }))
    }

    /// Stops at the first damage. This spares the daemon's background reads the search for the next
    /// operation, which may have to examine every byte after the damage.
    pub fn until_damage(mut self) -> Self {
        self.until_damage = true;
        self
    }

    /// Returns the version in the header.
    pub fn layout_version(&self) -> LayoutVersion {
        self.layout_version
    }

    /// Returns the offset of the next record.
    pub fn offset(&self) -> u64 {
        self.at
    }

    /// Continues reading at `offset`, which must be the start of an operation.
    pub fn seek(&mut self, offset: u64) {
        (self.at, self.ended) = (offset, false);
    }

    /// Returns the bytes of an operation that [`Self::next_record`] has listed.
    pub fn op_bytes(&mut self, offset: u64, len_bytes: u64) -> Result<Cow<'_, [u8]>, S::Error> {
        self.window.all_bytes(offset, len_bytes as usize)
    }

    /// Returns the next record; `None` after the padding, or after damage at which reading stops.
    pub fn next_record(&mut self) -> Result<Option<Record>, S::Error> {
        if self.ended {
            return Ok(None);
        }
        let offset = self.at;
        match read_frame(&mut self.window, offset)? {
            Frame::End => self.padding().map(Some),
            Frame::Op { opcode, txid, end } => {
                self.at = end;
                Ok(Some(Record::Op { offset, len_bytes: end - offset, opcode, txid }))
            }
            Frame::Bad { stopped_at, .. } => {
                let reason = self.reason(offset, stopped_at)?;
                let resumes_at = if self.until_damage { None } else { self.resume(stopped_at)? };
                self.ended = resumes_at.is_none();
                self.at = resumes_at.unwrap_or(offset);
                Ok(Some(Record::Damage { offset, resumes_at, reason }))
            }
        }
    }

    fn reason(&mut self, offset: u64, stopped_at: u64) -> Result<Damage, S::Error> {
        let begin = self.window.bytes(offset, PREFIX_BYTES)?;
        if begin.first() == Some(&OP_INVALID) {
            return Ok(Damage::BehindTheEnd { at: stopped_at });
        }
        if begin.len() < UNCOUNTED_BYTES {
            return Ok(Damage::CutOff);
        }
        let mut prefix = [0; PREFIX_BYTES];
        prefix[..begin.len()].copy_from_slice(begin);
        let prefix = OpPrefix::read(&prefix);
        Ok(match prefix.size_bytes().filter(|size| *size <= MAX_OP_BYTES) {
            None => Damage::Length { len_bytes: prefix.total_bytes },
            Some(size) if stopped_at - offset == size as u64 => Damage::Checksum,
            Some(_) => Damage::CutOff,
        })
    }

    /// Returns the offset at which Hadoop's reader continues when it skips damage
    /// (`Reader.readOp`).
    ///
    /// Noise contains many lengths of megabytes, so a long operation is verified only if its
    /// transaction ID is one that a NameNode can reach.
    fn resume(&mut self, from: u64) -> Result<Option<u64>, S::Error> {
        const MAX_CHEAP_OP_BYTES: usize = 4096;
        const TXIDS: Range<i64> = 1..1 << 48;
        let is_candidate = |prefix: OpPrefix| {
            let is_long = prefix.size_bytes().is_some_and(|size| size > MAX_CHEAP_OP_BYTES);
            is_known(prefix.opcode) && (!is_long || TXIDS.contains(&prefix.txid))
        };
        Ok(find_op(&mut self.window, from, is_candidate)?.map(|(offset, _)| offset))
    }

    fn padding(&mut self) -> Result<Record, S::Error> {
        let offset = self.at;
        let (mut at, mut stray) = (offset, None);
        loop {
            let bytes = self.window.bytes(at, WINDOW_BYTES)?;
            if bytes.is_empty() {
                break;
            }
            let found = bytes.iter().position(|byte| *byte != OP_INVALID);
            stray = stray.or(found.map(|found| at + found as u64));
            at += bytes.len() as u64;
        }
        self.ended = true;
        Ok(Record::Padding { offset, len_bytes: at - offset, stray })
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::editlog::{encode_header, encode_op, scan};
    use crate::types::TxId;

    const OP_MKDIR: u8 = 3;

    fn log(txids: std::ops::RangeInclusive<i64>) -> Vec<u8> {
        let ops = txids.flat_map(|txid| encode_op(OP_MKDIR, TxId(txid), b"body"));
        encode_header(LayoutVersion::CURRENT).into_iter().chain(ops).collect()
    }

    fn records(file: &[u8]) -> Vec<Record> {
        let mut records = Records::open(file).unwrap().unwrap();
        std::iter::from_fn(|| records.next_record().unwrap()).collect()
    }

    fn op(offset: u64, txid: i64) -> Record {
        Record::Op { offset, len_bytes: 21, opcode: OP_MKDIR, txid }
    }

    fn end(offset: u64, len_bytes: u64) -> Record {
        Record::Padding { offset, len_bytes, stray: None }
    }

    #[test]
    fn every_operation_is_listed_and_then_the_padding() {
        let mut file = log(1..=2);
        assert_eq!(records(&file), [op(8, 1), op(29, 2), end(50, 0)]);
        file.resize(100, OP_INVALID);
        assert_eq!(records(&file)[2], end(50, 50));
        file[70] = 0;
        assert_eq!(
            records(&file)[2],
            Record::Padding { offset: 50, len_bytes: 50, stray: Some(70) }
        );
    }

    #[test]
    fn damage_record_has_the_reason_and_the_next_operations_offset() {
        let good = log(1..=3);
        let damaged = |at: usize, value: u8| {
            let mut file = good.clone();
            file[at] = value;
            records(&file)[1]
        };
        let at = |reason| Record::Damage { offset: 29, resumes_at: Some(50), reason };
        assert_eq!(damaged(45, 0), at(Damage::Checksum));
        assert_eq!(damaged(30, 0xFF), at(Damage::Length { len_bytes: -16_777_195 }));
        let Record::Damage { reason, .. } = damaged(32, 1) else { panic!() };
        assert_eq!(reason, Damage::CutOff);
        let cut = &good[..60];
        let torn = Record::Damage { offset: 50, resumes_at: None, reason: Damage::CutOff };
        assert_eq!(records(cut)[2..], [torn]);
    }

    #[test]
    fn operations_after_the_end_are_damage() {
        let mut file = log(1..=1);
        file.extend([OP_INVALID; 5]);
        let at = file.len() as u64;
        file.extend(encode_op(OP_MKDIR, TxId(2), b"body"));
        let reason = Damage::BehindTheEnd { at };
        let damage = Record::Damage { offset: 29, resumes_at: Some(at), reason };
        assert_eq!(records(&file), [op(8, 1), damage, op(at, 2), end(at + 21, 0)]);
    }

    #[test]
    fn noise_is_read_only_once() {
        struct Counted(Vec<u8>, std::cell::Cell<usize>);
        impl ReadAt for Counted {
            type Error = std::convert::Infallible;
            fn read_at(&self, buffer: &mut [u8], offset: u64) -> Result<usize, Self::Error> {
                let read = self.0[..].read_at(buffer, offset)?;
                self.1.set(self.1.get() + read);
                assert!(self.1.get() < 8 * self.0.len());
                Ok(read)
            }
        }
        let noise = (0..1_u32 << 17)
            .flat_map(|at| crc32fast::hash(&at.to_be_bytes()).wrapping_mul(at).to_be_bytes());
        let long = encode_op(OP_MKDIR, TxId(2), &[1; 9000]);
        let file = Counted(
            log(1..=1).into_iter().chain([3, 0xF0]).chain(noise).chain(long).collect(),
            0.into(),
        );
        let mut records = Records::open(&file).unwrap().unwrap();
        let records: Vec<_> = std::iter::from_fn(|| records.next_record().unwrap()).collect();
        assert!(matches!(records[2], Record::Op { txid: 2, .. }), "{records:?}");
    }

    #[test]
    fn a_file_without_a_header_has_no_records() {
        for file in [&[][..], &[0xFF; 64], &[0; 64]] {
            assert_eq!(Records::open(file).unwrap().err(), Some(HeaderFault::Corrupt));
        }
    }

    proptest! {
        /// For any bytes, reading terminates and finds the same last transaction as a scan.
        #[test]
        fn records_and_scan_agree_on_any_damage(
            at in 8..100_usize,
            noise in proptest::collection::vec(any::<u8>(), 1..60),
        ) {
            let mut file = log(1..=4);
            file.resize(160, OP_INVALID);
            file[at..at + noise.len()].copy_from_slice(&noise);
            let last = records(&file).into_iter().filter_map(|record| match record {
                Record::Op { txid, .. } => Some(TxId(txid)),
                _ => None,
            });
            prop_assert_eq!(last.max(), scan(&file[..], None).unwrap().last);
        }
    }
}
