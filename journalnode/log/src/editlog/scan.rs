use thiserror::Error;

use super::format::is_known;
use super::frame::{Frame, Window, probe_frame, read_frame};
use super::{HEADER_BYTES, Header, ReadAt, read_header};
use crate::types::{LayoutVersion, TxId};

/// The result of scanning an edits file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Scan {
    /// The layout version; `None` if the header is corrupt, in which case the file counts as empty.
    pub header: Option<LayoutVersion>,
    /// The highest transaction, if any.
    pub last: Option<TxId>,
    /// The last transaction before the first damaged region.
    pub whole: Option<TxId>,
    /// The offset just after the last valid operation.
    pub valid_bytes: u64,
    /// The number of valid operations.
    pub transactions: u64,
}

/// A failed scan of an edits file. Hadoop throws `IOException`.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum ScanError<E> {
    /// The file could not be read.
    #[error(transparent)]
    Read(E),
    /// The header has feature flags.
    #[error("found feature flags of {len_bytes} bytes which we can't handle")]
    Flags {
        /// The length of the flags, as stored in the header.
        len_bytes: i32,
    },
    /// The operations have no length prefix. No Hadoop release after 2.3 writes such a file.
    #[error("cannot read edits with layout version {0}")]
    Unsupported(LayoutVersion),
}

impl Scan {
    /// Returns the layout version and the last transaction, which are the values that the engine
    /// uses.
    pub fn tail(&self) -> Tail {
        Tail { header: self.header, last: self.last }
    }

    /// Returns the end of the undamaged part at the start of the file.
    ///
    /// Only this part of an in-progress segment can be trusted. In a power loss, an unsynced batch
    /// may lose any of its sectors, and the content after the hole was never acknowledged. Hadoop's
    /// JournalNode counts that content, and finalizes a segment with a hole.
    pub fn whole_tail(&self) -> Tail {
        Tail { header: self.header, last: self.whole }
    }

    const CORRUPT: Self =
        Self { header: None, last: None, whole: None, valid_bytes: 0, transactions: 0 };

    /// Whether Hadoop accepts the layout version. Hadoop treats the header as corrupt if the
    /// version is a future version or is too old to be read.
    pub fn is_version_readable(&self) -> bool {
        self.header.is_some_and(LayoutVersion::is_readable)
    }

    fn note(&mut self, txid: i64, end: u64) {
        self.last = self.last.max(Some(TxId(txid)));
        self.valid_bytes = end;
        self.transactions += 1;
    }
}

/// Finds the last transaction of a file, skipping damaged regions as Hadoop does
/// (`FSEditLogLoader.scanEditLog`). Stops early at transaction `limit` or a later one, because the
/// following data may be only partly written.
pub fn scan<S: ReadAt + ?Sized>(
    source: &S,
    limit: Option<TxId>,
) -> Result<Scan, ScanError<S::Error>> {
    let mut window = Window::new(source);
    let start = begin(&mut window)?;
    if start.header.is_none() {
        return Ok(start);
    }
    scan_ops(&mut window, start, limit).map_err(ScanError::Read)
}

/// Reads the header, and returns an initial scan result with no operations.
pub(super) fn begin<S: ReadAt + ?Sized>(
    window: &mut Window<'_, S>,
) -> Result<Scan, ScanError<S::Error>> {
    let begin = window.bytes(0, HEADER_BYTES).map_err(ScanError::Read)?;
    match read_header(begin) {
        Header::Corrupt => Ok(Scan::CORRUPT),
        Header::Flags { len_bytes } => Err(ScanError::Flags { len_bytes }),
        Header::Intact { layout_version, .. }
            if !layout_version.supports(LayoutVersion::EDITLOG_LENGTH) =>
        {
            Err(ScanError::Unsupported(layout_version))
        }
        Header::Intact { layout_version, len_bytes } => {
            let header = Some(layout_version);
            Ok(Scan { header, valid_bytes: len_bytes, ..Scan::CORRUPT })
        }
    }
}

pub(super) fn scan_ops<S: ReadAt + ?Sized>(
    window: &mut Window<'_, S>,
    mut scan: Scan,
    limit: Option<TxId>,
) -> Result<Scan, S::Error> {
    let mut at = scan.valid_bytes;
    let mut is_whole = true;
    while limit.is_none_or(|limit| scan.last < Some(limit)) {
        let frame = match read_frame(window, at)? {
            Frame::Bad { stopped_at, .. } => {
                is_whole = false;
                resynchronise(window, stopped_at)?
            }
            Frame::Op { txid, .. } if TxId::from_java(txid).is_none() => break,
            frame => frame,
        };
        let Frame::Op { txid, end, .. } = frame else { break };
        // Hadoop ignores an invalid txid after a damaged region, and continues.
        if TxId::from_java(txid).is_some() {
            scan.note(txid, end);
            if is_whole {
                scan.whole = scan.last;
            }
        }
        at = end;
    }
    Ok(scan)
}

/// Skips to the next operation that Hadoop would decode, or to the end (`Reader.readOp`). The body
/// is not decoded: a known opcode and a correct checksum are sufficient.
fn resynchronise<S: ReadAt + ?Sized>(
    window: &mut Window<'_, S>,
    from: u64,
) -> Result<Frame, S::Error> {
    let mut at = from;
    loop {
        match probe_frame(window, at)? {
            Frame::Bad { try_next, .. } => at = try_next,
            Frame::Op { opcode, txid, .. }
                if !is_known(opcode) && TxId::from_java(txid).is_some() =>
            {
                at += 1;
            }
            frame => return Ok(frame),
        }
    }
}

/// The verified part of an edits file: every operation up to `offset` had a correct checksum, and
/// the last of them had the highest transaction ID.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Checkpoint {
    /// The offset just after the last verified operation, in bytes.
    pub offset: u64,
    /// The transaction ID of the last verified operation.
    pub last: TxId,
    /// The offset of the last verified operation, in bytes.
    pub last_op_offset: u64,
    /// The version in the header.
    pub header: LayoutVersion,
}

/// Returns the `whole_tail` that [`scan`](super::scan()) would find, without rereading the part
/// before the checkpoint.
///
/// The header and the last operation of the checkpoint are read again. If either has changed,
/// because the file was truncated, replaced or corrupted there, the whole file is scanned.
///
/// # Guarantees
/// - If the bytes before `checkpoint.offset` are unchanged, the result equals that of a full scan,
///   whatever follows.
/// - If other bytes before the checkpoint are damaged, but the header and the last operation are
///   unchanged, the result is what a full scan would have found before that damage, and never less
///   than the checkpoint. A full scan would now end at the damage, because it trusts nothing after
///   it ([`Scan::whole_tail`]).
///
/// The result does not guarantee that the content is intact. The daemon therefore reads a segment
/// in full before it reports the end to a recovery, which could otherwise choose a damaged copy.
pub fn scan_from<S: ReadAt + ?Sized>(
    source: &S,
    checkpoint: Checkpoint,
) -> Result<Tail, ScanError<S::Error>> {
    let mut window = Window::new(source);
    let start = begin(&mut window)?;
    let same = start.header == Some(checkpoint.header);
    if !same || !checkpoint.matches_file(&mut window, start.valid_bytes) {
        return scan(source, None).map(|scan| scan.whole_tail());
    }
    let last = Some(checkpoint.last);
    let start = Scan { last, whole: last, valid_bytes: checkpoint.offset, ..start };
    scan_ops(&mut window, start, None).map(|scan| scan.whole_tail()).map_err(ScanError::Read)
}

impl Checkpoint {
    /// Whether the checkpoint's last operation is still in place. Returns false if the offset
    /// cannot be read.
    fn matches_file<S: ReadAt + ?Sized>(&self, window: &mut Window<'_, S>, first_op: u64) -> bool {
        let possible = first_op <= self.last_op_offset && self.last_op_offset < self.offset;
        if !possible || TxId::from_java(self.last.0).is_none() {
            return false;
        }
        matches!(read_frame(window, self.last_op_offset), Ok(Frame::Op { txid, end, .. })
            if txid == self.last.0 && end == self.offset)
    }
}

/// The header and the last transaction of an edits file, as a scan found them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Tail {
    /// The version in the header; `None` if the header is too short or corrupt.
    pub header: Option<LayoutVersion>,
    /// The last transaction, if any.
    pub last: Option<TxId>,
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::editlog::{OP_INVALID, Record, Records, encode_header, encode_op};

    /// Returns a log of operations with these body lengths, and the checkpoint after each
    /// operation.
    fn log(bodies: &[usize]) -> (Vec<u8>, Vec<Checkpoint>) {
        let header = LayoutVersion::CURRENT;
        let mut file = encode_header(header).to_vec();
        let mut checkpoints = Vec::new();
        for (index, len) in bodies.iter().enumerate() {
            let last = TxId(index as i64 + 1);
            let last_op_offset = file.len() as u64;
            file.extend(encode_op(3, last, &vec![index as u8; *len]));
            let offset = file.len() as u64;
            checkpoints.push(Checkpoint { offset, last, last_op_offset, header });
        }
        (file, checkpoints)
    }

    fn whole(file: &[u8]) -> Tail {
        scan(file, None).unwrap().whole_tail()
    }

    fn resumed(file: &[u8], checkpoint: Checkpoint) -> Tail {
        scan_from(file, checkpoint).unwrap()
    }

    /// Wraps bytes and counts how many are read.
    struct Counted<'a>(&'a [u8], std::cell::Cell<u64>);

    impl ReadAt for Counted<'_> {
        type Error = std::convert::Infallible;

        fn read_at(&self, buffer: &mut [u8], offset: u64) -> Result<usize, Self::Error> {
            let read = self.0.read_at(buffer, offset)?;
            self.1.set(self.1.get() + read as u64);
            Ok(read)
        }
    }

    #[test]
    fn validated_prefix_is_not_read_again() {
        let (file, checkpoints) = log(&[1000; 8000]);
        let counted = Counted(&file, std::cell::Cell::new(0));
        let tail = scan_from(&counted, checkpoints[7990]).unwrap();
        assert_eq!(tail.last, Some(TxId(8000)));
        assert!(counted.1.get() < 600_000, "{} of {} bytes", counted.1.get(), file.len());
    }

    #[test]
    fn replaced_file_is_scanned_in_full() {
        let (file, checkpoints) = log(&[4, 5, 6]);
        let cut = &file[..checkpoints[1].offset as usize];
        assert_eq!(resumed(cut, checkpoints[2]).last, Some(TxId(2)));
        assert_eq!(resumed(&[], checkpoints[2]), whole(&[]));
        let fresh = [&file[..8], &[OP_INVALID; 200]].concat();
        assert_eq!(resumed(&fresh, checkpoints[2]).last, None);
        let wrong = Checkpoint { header: LayoutVersion(-66), ..checkpoints[1] };
        assert_eq!(resumed(&file, wrong).last, Some(TxId(3)));
        let wrong = Checkpoint { last: TxId(-12345), ..checkpoints[1] };
        assert_eq!(resumed(&file, wrong).last, Some(TxId(3)));
        let wrong = Checkpoint { last_op_offset: 0, ..checkpoints[1] };
        assert_eq!(resumed(&file, wrong).last, Some(TxId(3)));
    }

    #[test]
    fn resumed_scan_passes_damage_that_stops_a_full_scan() {
        let (mut file, checkpoints) = log(&[4, 5, 6, 7]);
        // The length of the second operation points past the end of the file.
        file[checkpoints[1].last_op_offset as usize + 2] = 1;
        assert_eq!(whole(&file).last, Some(TxId(1)));
        assert_eq!(resumed(&file, checkpoints[2]).last, Some(TxId(4)));
    }

    fn noise() -> impl Strategy<Value = Vec<(usize, u8)>> {
        proptest::collection::vec((any::<usize>(), any::<u8>()), 0..12)
    }

    /// Overwrites bytes of `file[range]`.
    fn damage(file: &mut [u8], range: std::ops::Range<usize>, noise: &[(usize, u8)]) {
        if range.is_empty() {
            return;
        }
        for (at, byte) in noise {
            file[range.start + at % range.len()] = *byte;
        }
    }

    proptest! {
        /// The data after the checkpoint may be truncated, or contain torn operations, padding or
        /// random bytes.
        #[test]
        fn resumed_scan_matches_full_scan_if_the_prefix_is_intact(
            bodies in proptest::collection::vec(0..40_usize, 1..30),
            chosen in any::<proptest::sample::Index>(),
            padding in 0..100_usize,
            cut in 0..60_usize,
            noise in noise(),
        ) {
            let (mut file, checkpoints) = log(&bodies);
            let checkpoint = *chosen.get(&checkpoints);
            let kept = checkpoint.offset as usize;
            let end = file.len().saturating_sub(cut).max(kept);
            file.truncate(end);
            file.resize(end + padding, OP_INVALID);
            let all = file.len();
            damage(&mut file, kept..all, &noise);
            prop_assert_eq!(resumed(&file, checkpoint), whole(&file));
        }

        /// A checkpoint is ignored if its last operation is no longer in the file.
        #[test]
        fn without_the_operation_at_the_checkpoint_the_whole_file_is_scanned(
            bodies in proptest::collection::vec(0..40_usize, 1..30),
            chosen in any::<proptest::sample::Index>(),
            bit in any::<usize>(),
            noise in noise(),
        ) {
            let (mut file, checkpoints) = log(&bodies);
            let checkpoint = *chosen.get(&checkpoints);
            let all = file.len();
            damage(&mut file, 8..all, &noise);
            let op = checkpoint.last_op_offset as usize..checkpoint.offset as usize;
            let bit = bit % (op.len() * 8);
            file[op.start + bit / 8] ^= 1 << (bit % 8);
            // The random damage may have flipped the corrupted bit back, which restores the
            // operation.
            let (intact, _) = log(&bodies);
            prop_assume!(file[op.clone()] != intact[op]);
            prop_assert_eq!(resumed(&file, checkpoint), whole(&file));
        }

        /// With damage before the checkpoint, and possibly after it, the verified part is kept, and
        /// the rest is evaluated as if the earlier damage did not exist.
        #[test]
        fn damage_before_the_checkpoint_does_not_lower_the_last_txid(
            bodies in proptest::collection::vec(0..40_usize, 2..30),
            chosen in any::<proptest::sample::Index>(),
            before in noise(),
            behind in noise(),
        ) {
            let (mut file, checkpoints) = log(&bodies);
            let checkpoint = *chosen.get(&checkpoints);
            let all = file.len();
            damage(&mut file, checkpoint.offset as usize..all, &behind);
            let undamaged = whole(&file);
            damage(&mut file, 8..checkpoint.last_op_offset as usize, &before);
            let found = resumed(&file, checkpoint);
            prop_assert_eq!(found, undamaged);
            prop_assert!(found.last >= Some(checkpoint.last));
            if behind.is_empty() {
                prop_assert!(found.last >= whole(&file).last);
            }
        }

        /// For any bytes and any checkpoint, the scan does not panic, and it trusts a wrong
        /// checkpoint only up to the checkpoint's last operation.
        #[test]
        fn arbitrary_checkpoint_gives_the_same_result_as_a_full_scan(
            file in proptest::collection::vec(any::<u8>(), 0..200),
            offset in any::<u64>(),
            last in any::<i64>(),
            last_op_offset in any::<u64>(),
        ) {
            let header = LayoutVersion::CURRENT;
            let file = [&encode_header(header)[..], &file].concat();
            let checkpoint = Checkpoint { offset, last: TxId(last), last_op_offset, header };
            prop_assert_eq!(resumed(&file, checkpoint), whole(&file));
        }

        /// The record reader and the scan agree on the valid checkpoint positions.
        #[test]
        fn every_operation_of_an_intact_file_is_a_checkpoint(
            bodies in proptest::collection::vec(0..40_usize, 1..30),
        ) {
            let (file, checkpoints) = log(&bodies);
            let mut records = Records::open(&file[..]).unwrap().unwrap();
            for checkpoint in checkpoints {
                let record = records.next_record().unwrap();
                let Some(Record::Op { offset, .. }) = record else { panic!("{record:?}") };
                prop_assert_eq!(offset, checkpoint.last_op_offset);
                prop_assert_eq!(resumed(&file, checkpoint), whole(&file));
            }
        }
    }
}
