use journalnode_log::editlog::{Checkpoint, Position, Record, Records};
use journalnode_log::storage::StorageError;
use journalnode_log::storage::paced_file::{Digest, PacedFile, PacedReadError};
use journalnode_log::types::TxId;

use super::entries::FinalizedSegment;
use super::store::StoreError;

/// The distance between indexed positions, in bytes. It bounds the amount of data that must be read
/// to find a transaction.
const SPACING_BYTES: u64 = 64 << 10;

/// The maximum number of positions held in memory.
const BATCH: usize = 1024;

/// Scans the operations of one edits file, up to the first that is invalid or out of order.
pub(crate) struct SegmentWalk<'a> {
    file: &'a PacedFile<'a>,
    records: Records<'a, PacedFile<'a>>,
    first: TxId,
    at: Option<Checkpoint>,
    /// The offset of the last recorded position.
    kept: Option<u64>,
    found: Vec<Position>,
}

impl<'a> SegmentWalk<'a> {
    /// Starts a scan. Returns `None` if the file's header is missing or unsupported.
    pub(crate) fn begin(
        file: &'a PacedFile<'a>,
        first: TxId,
    ) -> Result<Option<Self>, PacedReadError> {
        let records = Records::open(file)?.ok().map(Records::until_damage);
        let found = Vec::new();
        Ok(records.map(|records| Self { file, records, first, at: None, kept: None, found }))
    }

    /// Resumes an earlier scan from `checkpoint`, provided that the file still matches the
    /// checkpoint.
    pub(crate) fn resume(
        &mut self,
        checkpoint: Checkpoint,
        kept: Option<Position>,
    ) -> Result<bool, PacedReadError> {
        let begin = self.records.offset();
        let usual = checkpoint.header == self.records.layout_version()
            && checkpoint.last_op_offset >= begin;
        self.records.seek(checkpoint.last_op_offset.max(begin));
        let there = usual
            && matches!(self.records.next_record()?, Some(Record::Op { offset, len_bytes, txid, .. })
                if txid == checkpoint.last.0 && offset + len_bytes == checkpoint.offset);
        if there {
            (self.at, self.kept) = (Some(checkpoint), kept.map(|position| position.offset));
        } else {
            self.records.seek(begin);
        }
        Ok(there)
    }

    /// Continues reading up to a transaction. `keep` receives the positions found and the end of
    /// the valid part.
    pub(crate) fn read(
        &mut self,
        through: TxId,
        mut keep: impl FnMut(&[Position], Checkpoint) -> Result<(), StoreError>,
    ) -> Result<(), IndexFault> {
        let before = self.at;
        while self.expected() <= through {
            match self.records.next_record()? {
                Some(Record::Op { offset, len_bytes, txid, .. })
                    if TxId(txid) == self.expected() =>
                {
                    self.take(offset, len_bytes);
                }
                _ => break,
            }
            if let (true, Some(at)) = (self.found.len() >= BATCH, self.at) {
                keep(&std::mem::take(&mut self.found), at)?;
            }
        }
        match self.at {
            Some(at) if self.at != before => Ok(keep(&std::mem::take(&mut self.found), at)?),
            _ => Ok(()),
        }
    }

    /// Returns the file as a finalized segment with its digest. Returns `None` unless the file ends
    /// with the given transaction, followed only by padding.
    pub(crate) fn finish(
        mut self,
        last: TxId,
    ) -> Result<Option<(FinalizedSegment, Digest)>, PacedReadError> {
        if self.expected() != last.next() {
            return Ok(None);
        }
        let Some(Record::Padding { offset, .. }) = self.records.next_record()? else {
            return Ok(None);
        };
        let len_bytes = self.file.bytes_read();
        let segment = FinalizedSegment { content_bytes: offset, len_bytes };
        Ok(self.file.digest().map(|digest| (segment, digest)))
    }

    fn expected(&self) -> TxId {
        self.at.map_or(self.first, |at| at.last.next())
    }

    fn take(&mut self, offset: u64, len_bytes: u64) {
        let txid = self.expected();
        if self.kept.is_none_or(|kept| offset >= kept + SPACING_BYTES) {
            self.kept = Some(offset);
            self.found.push(Position { segment_first: self.first, offset, txid });
        }
        let header = self.records.layout_version();
        let end = offset + len_bytes;
        self.at = Some(Checkpoint { offset: end, last: txid, last_op_offset: offset, header });
    }
}

/// The reason why the update of a journal ended early.
#[derive(Debug)]
pub(crate) enum IndexFault {
    /// The index failed.
    Store(StoreError),
    /// An edits file could not be read. Other files are not affected.
    File(String),
    /// The process is exiting.
    Stopped,
}

impl From<StoreError> for IndexFault {
    fn from(error: StoreError) -> Self {
        Self::Store(error)
    }
}

impl From<PacedReadError> for IndexFault {
    fn from(stop: PacedReadError) -> Self {
        match stop {
            PacedReadError::Disk(error) => Self::File(error.to_string()),
            PacedReadError::Stopped => Self::Stopped,
        }
    }
}

impl From<StorageError> for IndexFault {
    fn from(error: StorageError) -> Self {
        Self::File(error.to_string())
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use journalnode_log::editlog::{OP_INVALID, encode_header, encode_op};
    use journalnode_log::storage::disk::{Disk, DiskFile, OpenMode};
    use journalnode_log::storage::paced_file::ReadPace;
    use journalnode_log::types::LayoutVersion;
    use journalnode_test_support::faulty_disk::FaultyDisk;

    use super::*;

    const OP_BYTES: u64 = 1017;

    fn file(content: &[u8]) -> Box<dyn DiskFile> {
        let disk = FaultyDisk::new(1);
        disk.create_dir_all(Path::new("/j")).unwrap();
        let mode = OpenMode::Truncate { sync_on_write: false };
        disk.open(Path::new("/j/f"), mode).unwrap().write_all_at(content, 0).unwrap();
        disk.open(Path::new("/j/f"), OpenMode::Read).unwrap()
    }

    fn segment(txids: impl IntoIterator<Item = i64>) -> Vec<u8> {
        let mut content = encode_header(LayoutVersion::CURRENT).to_vec();
        txids.into_iter().for_each(|txid| content.extend(encode_op(3, TxId(txid), &[7; 1000])));
        content
    }

    fn behind(txid: i64) -> Checkpoint {
        let last_op_offset = 8 + (txid as u64 - 1) * OP_BYTES;
        let (offset, header) = (last_op_offset + OP_BYTES, LayoutVersion::CURRENT);
        Checkpoint { offset, last: TxId(txid), last_op_offset, header }
    }

    /// Scans up to `through`, and returns the positions found and the last checkpoint.
    fn walk(
        content: &[u8],
        from: Option<Checkpoint>,
        through: i64,
    ) -> (Vec<Position>, Option<Checkpoint>, bool) {
        let (file, pace) = (file(content), ReadPace::new(None));
        let paced = PacedFile::cached(file.as_ref(), &pace);
        let mut walk = SegmentWalk::begin(&paced, TxId(1)).unwrap().unwrap();
        let resumed = from.is_some_and(|from| walk.resume(from, None).unwrap());
        let (mut all, mut end) = (Vec::new(), None);
        let keep = |positions: &[Position], at| {
            all.extend_from_slice(positions);
            end = Some(at);
            Ok(())
        };
        walk.read(TxId(through), keep).unwrap();
        (all, end, resumed)
    }

    #[test]
    fn positions_are_sparse_and_at_operation_boundaries() {
        let (positions, end, _) = walk(&segment(1..=200), None, 200);
        assert_eq!(end, Some(behind(200)));
        let txids: Vec<_> = positions.iter().map(|position| position.txid.0).collect();
        assert_eq!(txids, [1, 66, 131, 196]);
        for position in positions {
            assert_eq!(position.offset, behind(position.txid.0).last_op_offset);
        }
    }

    #[test]
    fn walk_stops_at_the_highest_readable_txid() {
        assert_eq!(walk(&segment(1..=9), None, 5).1, Some(behind(5)));
        assert_eq!(walk(&segment(1..=9), None, 0).1, None);
    }

    #[test]
    fn a_walk_ends_before_damage_gaps_and_padding() {
        let mut damaged = segment(1..=9);
        damaged[behind(4).offset as usize + 20] ^= 1;
        assert_eq!(walk(&damaged, None, 9).1, Some(behind(4)));
        assert_eq!(walk(&segment([1, 2, 4]), None, 9).1, Some(behind(2)));
        let padded = [segment(1..=3), vec![OP_INVALID; 4000]].concat();
        assert_eq!(walk(&padded, None, 9).1, Some(behind(3)));
    }

    #[test]
    fn a_walk_continues_where_the_last_one_ended() {
        let (positions, end, resumed) = walk(&segment(1..=9), Some(behind(6)), 9);
        assert_eq!((end, resumed), (Some(behind(9)), true));
        assert_eq!(positions[0].txid, TxId(7));
    }

    #[test]
    fn a_replaced_file_is_scanned_from_the_start() {
        let mut other = segment(1..=4);
        other.extend(encode_op(3, TxId(5), b"another"));
        for wrong in [behind(5), Checkpoint { header: LayoutVersion(-66), ..behind(4) }] {
            let (positions, end, resumed) = walk(&other, Some(wrong), 4);
            assert_eq!((end, resumed), (Some(behind(4)), false));
            assert_eq!(positions[0].txid, TxId(1));
        }
    }

    #[test]
    fn only_a_complete_segment_is_indexed_as_finalized() {
        let finished = |content: &[u8], last: i64| {
            let (file, pace) = (file(content), ReadPace::new(None));
            let paced = PacedFile::cached(file.as_ref(), &pace);
            let mut walk = SegmentWalk::begin(&paced, TxId(1)).unwrap().unwrap();
            walk.read(TxId(last), |_, _| Ok(())).unwrap();
            walk.finish(TxId(last)).unwrap().map(|(segment, _)| segment)
        };
        let good = segment(1..=3);
        let content_bytes = good.len() as u64;
        let whole = FinalizedSegment { content_bytes, len_bytes: content_bytes };
        assert_eq!(finished(&good, 3), Some(whole));
        let padded = [good.clone(), vec![OP_INVALID; 500_000]].concat();
        let with_padding = FinalizedSegment { len_bytes: content_bytes + 500_000, ..whole };
        assert_eq!(finished(&padded, 3), Some(with_padding));
        assert_eq!((finished(&good, 2), finished(&good, 4)), (None, None));
    }
}
