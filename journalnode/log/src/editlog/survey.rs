//! Tells a torn write from corruption in an in-progress segment.
//!
//! A torn write affects only edits that were never synced, which a recovery may drop. Corruption
//! can destroy edits that the node has acknowledged. The file format does not mark the syncs, so
//! the evidence is the content of the damaged sectors and the committed transaction ID. See
//! `docs/design/journal.md`.

use super::format::{OpPrefix, PREFIX_BYTES, UNCOUNTED_BYTES};
use super::frame::{Frame, WINDOW_BYTES, Window, read_frame, read_suspect_frame};
use super::scan::begin;
use super::{HEADER_BYTES, MIN_OP_BYTES, OP_INVALID, ReadAt, ScanError, Tail};
use crate::types::TxId;

/// The smallest unit that a disk writes either completely or not at all.
const SECTOR_BYTES: u64 = 512;

/// Every JournalNode syncs this much padding before it accepts the first batch of a segment, and
/// extends the padding by multiples of this length.
const PADDING_UNIT_BYTES: u64 = 1 << 20;

/// The reason why a segment has data after its intact part.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Defect {
    /// An interrupted write explains the data.
    Torn,
    /// Synced edits are unreadable.
    Corrupt {
        /// The last transaction that the node may have acknowledged.
        acknowledged: TxId,
    },
}

/// The result of reading a whole segment.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Survey {
    /// The end of the intact part at the start of the file.
    pub intact: Tail,
    /// What is wrong with the rest of the file, if anything.
    pub defect: Option<Defect>,
}

/// What the bytes of an unreadable operation say about the cause.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Appearance {
    /// A part of the operation is still padding.
    Unwritten,
    /// No interrupted write leaves such bytes.
    Altered,
    /// Either cause is possible.
    Ambiguous,
}

/// Reads the segment that starts at `first`. `committed` is the last transaction that the node
/// knows to be committed.
pub fn survey<S: ReadAt + ?Sized>(
    source: &S,
    first: TxId,
    committed: Option<TxId>,
) -> Result<Survey, ScanError<S::Error>> {
    let mut window = Window::new(source);
    let start = begin(&mut window)?;
    let mut reader = SurveyReader { window, at: start.valid_bytes, first, last: None };
    let is_damaged = match start.header {
        Some(_) => reader.advance_to_damage(read_frame),
        None => reader.has_overwritten_header(),
    };
    let intact = Tail { header: start.header, last: reader.last };
    let defect = is_damaged.map_err(ScanError::Read)?.then(|| reader.judge(committed));
    Ok(Survey { intact, defect: defect.transpose().map_err(ScanError::Read)? })
}

struct SurveyReader<'a, S: ReadAt + ?Sized> {
    window: Window<'a, S>,
    at: u64,
    first: TxId,
    /// The highest transaction that was read.
    last: Option<TxId>,
}

impl<'a, S: ReadAt + ?Sized> SurveyReader<'a, S> {
    fn expected(&self) -> TxId {
        self.last.map_or(self.first, TxId::next)
    }

    /// Whether a file without a valid header holds more than padding.
    fn has_overwritten_header(&mut self) -> Result<bool, S::Error> {
        let is_long = self.window.bytes(0, HEADER_BYTES)?.len() == HEADER_BYTES;
        Ok(is_long && read_frame(&mut self.window, 0)? != Frame::End)
    }

    /// Reads valid operations. Returns false if the log ends without further damage.
    fn advance_to_damage(
        &mut self,
        read: impl Fn(&mut Window<'a, S>, u64) -> Result<Frame, S::Error>,
    ) -> Result<bool, S::Error> {
        loop {
            match read(&mut self.window, self.at)? {
                Frame::Op { txid, end, .. } if TxId::from_java(txid).is_some() => {
                    self.last = self.last.max(Some(TxId(txid)));
                    self.at = end;
                }
                frame => return Ok(matches!(frame, Frame::Bad { .. })),
            }
        }
    }

    /// Reads from the first damage to the end of the file.
    fn judge(&mut self, committed: Option<TxId>) -> Result<Defect, S::Error> {
        let mut is_corrupt = false;
        loop {
            let is_committed = committed >= Some(self.expected());
            let next = self.find_next_op()?;
            let appearance = self.appearance(next)?;
            let Some(next) = next else {
                let acknowledged = self.estimate_lost_end(committed)?;
                match appearance {
                    Appearance::Altered => return Ok(Defect::Corrupt { acknowledged }),
                    Appearance::Ambiguous if is_committed || is_corrupt => {
                        return Ok(Defect::Corrupt { acknowledged });
                    }
                    Appearance::Ambiguous | Appearance::Unwritten => break,
                }
            };
            is_corrupt |= is_committed || appearance == Appearance::Altered;
            self.at = next;
            if !self.advance_to_damage(read_suspect_frame)? {
                break;
            }
        }
        let acknowledged = self.last.filter(|_| is_corrupt);
        Ok(acknowledged.map_or(Defect::Torn, |acknowledged| Defect::Corrupt { acknowledged }))
    }

    /// Returns the length of the damaged operation, if the start of that operation is readable.
    fn stated_size(&mut self) -> Result<Option<usize>, S::Error> {
        let prefix = self.window.bytes(self.at, PREFIX_BYTES)?.first_chunk().map(OpPrefix::read);
        Ok(prefix.filter(|prefix| prefix.txid == self.expected().0).and_then(OpPrefix::size_bytes))
    }

    /// Returns a transaction of the last batch, if the damage extends to the end of the log.
    fn estimate_lost_end(&mut self, committed: Option<TxId>) -> Result<TxId, S::Error> {
        if let Some(size) = self.stated_size()?
            && self.is_padding_at(self.at + size as u64)?
        {
            return Ok(self.expected());
        }
        // Each batch reports the previous batch as committed. If a later request has reported the
        // last batch too, the result is too high, which costs availability instead of edits.
        Ok(self.expected().max(committed.map_or(self.first, TxId::next)))
    }

    fn is_padding_at(&mut self, offset: u64) -> Result<bool, S::Error> {
        Ok(self.window.bytes(offset, PREFIX_BYTES)? == [OP_INVALID; PREFIX_BYTES])
    }

    /// Whether the file had padding at `offset` before edits were written there.
    fn was_padded(&mut self, offset: u64) -> Result<bool, S::Error> {
        if offset < PADDING_UNIT_BYTES {
            return Ok(true);
        }
        let mut end = (offset + 1).next_multiple_of(PADDING_UNIT_BYTES);
        while !self.window.bytes(end, 1)?.is_empty() {
            end += PADDING_UNIT_BYTES;
        }
        self.is_padding_at(end - PREFIX_BYTES as u64)
    }

    /// Returns the offset of the next valid operation that can belong to this segment. Unlike
    /// Hadoop's scan, the search does not trust the length field of the damaged operation.
    fn find_next_op(&mut self) -> Result<Option<u64>, S::Error> {
        let lowest = self.expected().0;
        let mut from = self.at + 1;
        loop {
            let bytes = self.window.bytes(from, WINDOW_BYTES / 4)?;
            if bytes.len() < PREFIX_BYTES {
                return Ok(None);
            }
            let most_lost = (from - self.at + bytes.len() as u64) / MIN_OP_BYTES as u64;
            let possible = lowest..=lowest.saturating_add_unsigned(most_lost);
            let is_candidate = |prefix: &[u8; PREFIX_BYTES]| {
                prefix[0] != OP_INVALID && possible.contains(&OpPrefix::read(prefix).txid)
            };
            let Some(found) = bytes.array_windows().position(is_candidate) else {
                from += (bytes.len() - PREFIX_BYTES + 1) as u64;
                continue;
            };
            from += found as u64;
            if matches!(read_suspect_frame(&mut self.window, from)?, Frame::Op { .. }) {
                return Ok(Some(from));
            }
            from += 1;
        }
    }

    /// Examines the unreadable operation at the current offset. A sector that a write did not reach
    /// holds padding, or zeros if the write extended the file.
    fn appearance(&mut self, next_op: Option<u64>) -> Result<Appearance, S::Error> {
        let has_later_op = next_op.is_some();
        if self.at == 0 {
            // The header is synced before any edit is written.
            return Ok(if has_later_op { Appearance::Altered } else { Appearance::Ambiguous });
        }
        let size = self.stated_size()?;
        let end = self.at + size.unwrap_or(PREFIX_BYTES) as u64;
        if let Some(appearance) =
            self.find_blank_sector(next_op.map_or(end, |next| next.min(end)), has_later_op)?
        {
            return Ok(appearance);
        }
        Ok(match self.window.bytes(end - 1, 1)?.first() {
            _ if has_later_op => Appearance::Altered,
            // A process that is killed during a write can stop in the middle of a sector.
            Some(&OP_INVALID) => Appearance::Unwritten,
            Some(1..) if size.is_some() => Appearance::Altered,
            _ => Appearance::Ambiguous,
        })
    }

    /// Searches the sectors from the current offset to `end` for one that is padding or zeros.
    fn find_blank_sector(
        &mut self,
        end: u64,
        has_later_op: bool,
    ) -> Result<Option<Appearance>, S::Error> {
        let mut first_zeros = None;
        let mut zeroed_sector = None;
        let mut from = self.at;
        while from < end {
            let len = SECTOR_BYTES - from % SECTOR_BYTES;
            let bytes = self.window.bytes(from, len as usize)?;
            if bytes.is_empty() {
                return Ok(Some(unextended(first_zeros.unwrap_or(from))));
            }
            if bytes.iter().all(|byte| *byte == OP_INVALID) {
                return Ok(Some(Appearance::Unwritten));
            }
            if bytes.iter().all(|byte| *byte == 0) {
                first_zeros = first_zeros.or(Some(from));
                zeroed_sector = zeroed_sector.or((len == SECTOR_BYTES).then_some(from));
            }
            from += len;
        }
        let Some(zeros) = first_zeros else { return Ok(None) };
        // A valid operation can begin with a few zeros.
        let is_start = |sector: &u64| has_later_op || sector - zeros < UNCOUNTED_BYTES as u64;
        let zeros = zeroed_sector.filter(is_start).unwrap_or(zeros);
        // An extension that reached the disk out of order looks the same. That is rare, and a
        // failed recovery is better than lost edits.
        let is_lost_block =
            zeros.is_multiple_of(SECTOR_BYTES) && (has_later_op || self.was_padded(zeros)?);
        Ok(Some(if is_lost_block { Appearance::Altered } else { unextended(zeros) }))
    }
}

/// Classifies data that is missing from `offset` on, as if a write had failed to extend the file.
fn unextended(offset: u64) -> Appearance {
    let is_old_end = offset.is_multiple_of(PADDING_UNIT_BYTES);
    if is_old_end { Appearance::Unwritten } else { Appearance::Ambiguous }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::editlog::{encode_header, encode_op};
    use crate::types::LayoutVersion;

    const OP_BYTES: usize = 101;
    const SECTOR: usize = SECTOR_BYTES as usize;

    fn offset_of(txid: i64) -> usize {
        HEADER_BYTES + (txid as usize - 1) * OP_BYTES
    }

    /// Returns a segment with the transactions from 1 to `last`, followed by some padding.
    fn segment(last: i64) -> Vec<u8> {
        let mut file = encode_header(LayoutVersion::CURRENT).to_vec();
        for txid in 1..=last {
            file.extend(encode_op(3, TxId(txid), &[b'x'; OP_BYTES - MIN_OP_BYTES]));
        }
        file.resize(file.len().next_multiple_of(SECTOR) + SECTOR, OP_INVALID);
        file
    }

    fn defect(file: &[u8], committed: impl Into<Option<i64>>) -> Option<Defect> {
        survey(file, TxId(1), committed.into().map(TxId)).unwrap().defect
    }

    fn corrupt(acknowledged: i64) -> Option<Defect> {
        Some(Defect::Corrupt { acknowledged: TxId(acknowledged) })
    }

    #[test]
    fn intact_and_empty_files_have_no_defect() {
        for file in [segment(30), segment(0), vec![OP_INVALID; SECTOR], Vec::new()] {
            assert_eq!(defect(&file, 99), None);
        }
    }

    #[test]
    fn no_subset_of_the_last_batchs_sectors_counts_as_corruption() {
        let batch = offset_of(8);
        for lost in 1..32 {
            let mut file = segment(29);
            for index in (0..5).filter(|index| lost >> index & 1 == 1) {
                let sector = (batch / SECTOR + index) * SECTOR;
                file[sector.max(batch)..sector + SECTOR].fill(OP_INVALID);
            }
            let found = defect(&file, 7);
            assert!(matches!(found, None | Some(Defect::Torn)), "{lost:b}: {found:?}");
        }
    }

    #[test]
    fn a_lost_extension_is_torn_but_a_hole_in_a_long_segment_is_not() {
        let old_end = PADDING_UNIT_BYTES as usize;
        let mut file = segment(10_420);
        file[old_end + SECTOR..][..SECTOR].fill(0);
        assert_eq!(defect(&file, 10_000), corrupt(10_420), "a large batch has no padding");
        assert_eq!(defect(&file, 10_419), corrupt(10_420));
        file.resize(2 * old_end, OP_INVALID);
        assert_eq!(defect(&file, 10_000), corrupt(10_420));
        file[old_end..][..8 * SECTOR].fill(0);
        assert_eq!(defect(&file, 10_419), corrupt(10_420), "the last block");

        let mut file = segment(10_420);
        file[old_end + SECTOR..].fill(0);
        assert_eq!(defect(&file, 10_000), Some(Defect::Torn));
        // A lagging node does not sync the batches that are already committed.
        file[old_end..].fill(0);
        assert_eq!(defect(&file, 10_420), Some(Defect::Torn));
        assert_eq!(defect(&file[..old_end], 10_420), Some(Defect::Torn));
    }

    #[test]
    fn a_write_that_stops_at_any_byte_is_torn() {
        for end in offset_of(6) + 1..offset_of(7) {
            let mut file = segment(6);
            assert_eq!(defect(&file[..end], 5), Some(Defect::Torn), "{end}");
            file[end..].fill(OP_INVALID);
            // Heartbeats raise the committed transaction of an excluded node.
            assert_eq!([defect(&file, 5), defect(&file, 99)], [Some(Defect::Torn); 2], "{end}");
        }
    }

    #[test]
    fn each_lost_sector_is_corruption() {
        for sector in (0..offset_of(30)).step_by(SECTOR) {
            for filling in [0, 0x5a] {
                let mut file = segment(30);
                file[sector..sector + SECTOR].fill(filling);
                assert_eq!(defect(&file, 29), corrupt(30), "{sector} {filling}");
            }
        }
    }

    #[test]
    fn a_lost_sector_is_corruption_wherever_an_edit_with_opcode_0_begins() {
        for (before, last) in (0..40).flat_map(|before| [(before, 2), (before, 30)]) {
            let mut file = encode_header(LayoutVersion::CURRENT).to_vec();
            let filler = vec![b'x'; SECTOR - before - HEADER_BYTES - MIN_OP_BYTES];
            file.extend(encode_op(0, TxId(1), &filler));
            file.extend((2..=last).flat_map(|txid| encode_op(0, TxId(txid), &[b'x'; 80])));
            file.resize(9 * SECTOR, OP_INVALID);
            file[SECTOR..2 * SECTOR].fill(0);
            assert_eq!(defect(&file, None), corrupt(last), "{before} {last}");
        }
    }

    #[test]
    fn each_flipped_bit_in_a_committed_edit_is_corruption() {
        for bit in offset_of(5) * 8..offset_of(7) * 8 {
            let mut file = segment(7);
            file[bit / 8] ^= 1 << (bit % 8);
            assert_eq!(defect(&file, 6), corrupt(7), "{bit}");
        }
    }

    /// A power loss can undo the updates of `committed-txid`.
    #[test]
    fn altered_bytes_are_corruption_without_a_committed_transaction() {
        let mut zeroed = segment(30);
        zeroed[SECTOR..2 * SECTOR].fill(0);
        assert_eq!(defect(&zeroed, None), corrupt(30));
        let mut flipped = segment(30);
        flipped[offset_of(30) + 40] ^= 1;
        assert_eq!(defect(&flipped, None), corrupt(30));
        assert_eq!(defect(&flipped, 30), corrupt(30), "the file has no room for a later edit");
    }

    #[test]
    fn committed_edits_that_were_truncated_or_became_padding_are_corruption() {
        let mut file = segment(30);
        assert_eq!(defect(&file[..2 * SECTOR], 29), corrupt(30));
        file[SECTOR..2 * SECTOR].fill(OP_INVALID);
        assert_eq!(defect(&file, 29), corrupt(30));
    }
}
