//! The search through damaged data finds exactly what a naive search finds, in linear time.

use std::cell::Cell;
use std::convert::Infallible;

use proptest::collection::vec;
use proptest::prelude::*;
use proptest::test_runner::{Config, RngAlgorithm, TestRng, TestRunner};

use super::checksums::HASHED_BYTES;
use super::format::{PREFIX_BYTES, is_known};
use super::frame::{Frame, Window, read_frame, read_suspect_frame};
use super::{
    HEADER_BYTES, MAX_OP_BYTES, MIN_OP_BYTES, OP_INVALID, ReadAt, Record, Records, encode_header,
    encode_op, scan, survey,
};
use crate::types::{LayoutVersion, TxId};

const OP_MKDIR: u8 = 3;

/// The oldest layout with framed operations, that of Hadoop 2.10, the current one and a future one.
const LAYOUTS: [LayoutVersion; 4] =
    [LayoutVersion::EDITLOG_LENGTH, LayoutVersion(-63), LayoutVersion::CURRENT, LayoutVersion(-99)];

/// Returns the start of an operation that claims to be `size` bytes long.
fn prefix(size: usize, txid: i64) -> Vec<u8> {
    [&[OP_MKDIR][..], &(size as u32 - 5).to_be_bytes(), &txid.to_be_bytes()].concat()
}

/// Reads a frame as Hadoop does, hashing all of its bytes. The file is shorter than
/// [`MAX_OP_BYTES`].
fn naive_frame(file: &[u8], offset: u64) -> Frame {
    let rest = &file[offset as usize..];
    let bad = |len: usize| Frame::Bad {
        stopped_at: offset + len.min(rest.len()) as u64,
        try_next: offset + 1,
    };
    if rest.first().is_none_or(|opcode| *opcode == OP_INVALID) {
        let garbage = rest.iter().position(|byte| ![0, OP_INVALID].contains(byte));
        let garbage = garbage.map(|index| offset + index as u64);
        return garbage.map_or(Frame::End, |at| Frame::Bad { stopped_at: at, try_next: at });
    }
    let Some(length) = rest[1..].first_chunk() else { return bad(5) };
    let size = u32::from_be_bytes(*length) as usize + 5;
    if !(MIN_OP_BYTES..=MAX_OP_BYTES).contains(&size) {
        return bad(5);
    }
    match rest.get(..size).and_then(<[u8]>::split_last_chunk) {
        Some((content, stored)) if crc32fast::hash(content).to_be_bytes() == *stored => {
            let txid = i64::from_be_bytes(*rest[5..].first_chunk().unwrap());
            Frame::Op { opcode: rest[0], txid, end: offset + size as u64 }
        }
        _ => bad(size),
    }
}

/// Returns the offset, the txid and the length of each operation. After damage, reading resumes at
/// the first operation that `resumes` accepts.
fn naive_ops(file: &[u8], resumes: impl Fn(u8, i64, u64) -> bool) -> Vec<(u64, i64, u64)> {
    let (mut ops, mut at, mut is_searching) = (Vec::new(), HEADER_BYTES as u64, false);
    loop {
        match naive_frame(file, at) {
            Frame::End => return ops,
            Frame::Op { opcode, txid, end } if !is_searching || resumes(opcode, txid, end - at) => {
                ops.push((at, txid, end - at));
                (at, is_searching) = (end, false);
            }
            Frame::Op { .. } => at += 1,
            Frame::Bad { try_next, .. } if is_searching => at = try_next,
            Frame::Bad { stopped_at, .. } => (at, is_searching) = (stopped_at, true),
        }
    }
}

fn listed_ops<S: ReadAt<Error = Infallible> + ?Sized>(file: &S) -> Vec<(u64, i64, u64)> {
    let mut records = Records::open(file).unwrap().unwrap();
    let ops = std::iter::from_fn(|| records.next_record().unwrap()).filter_map(|it| match it {
        Record::Op { offset, len_bytes, txid, .. } => Some((offset, txid, len_bytes)),
        _ => None,
    });
    ops.collect()
}

/// Generates a valid operation or a damaged region.
fn piece() -> impl Strategy<Value = Vec<u8>> {
    let txid = || prop_oneof![4 => 1..100_i64, 1 => 1_i64 << 47..1 << 49, 1 => -9..1_i64];
    let op = || {
        let opcode = prop_oneof![4 => Just(OP_MKDIR), 1 => 0..OP_INVALID];
        let len = prop_oneof![0..60_usize, 4070..4090_usize, 4090..7000_usize];
        (opcode, txid(), len, any::<u8>())
            .prop_map(|(opcode, txid, len, byte)| encode_op(opcode, TxId(txid), &vec![byte; len]))
    };
    let size = prop_oneof![MIN_OP_BYTES..9000, 9000..MAX_OP_BYTES, MAX_OP_BYTES..1 << 31];
    prop_oneof![
        4 => op(),
        1 => op().prop_map(|inner| encode_op(77, TxId(1), &inner)),
        1 => (op(), any::<usize>()).prop_map(|(op, cut)| op[..cut % op.len()].to_vec()),
        1 => (size, txid()).prop_map(|(size, txid)| prefix(size, txid)),
        2 => vec(0..40_u32, 1..200).prop_map(|it| it.into_iter().flat_map(u32::to_be_bytes).collect()),
        1 => vec(any::<u8>(), 1..100),
        2 => (prop_oneof![Just(0), Just(OP_INVALID)], 1..40_usize)
            .prop_map(|(byte, len)| vec![byte; len]),
    ]
}

/// Runs `test` on the same damaged files in every run.
fn for_damaged_files(cases: u32, test: impl Fn(&[u8])) {
    let files = (0..LAYOUTS.len(), vec(piece(), 1..14)).prop_map(|(layout, pieces)| {
        [encode_header(LAYOUTS[layout]).to_vec(), pieces.concat()].concat()
    });
    let config = Config { cases, failure_persistence: None, ..Config::default() };
    let rng = TestRng::deterministic_rng(RngAlgorithm::ChaCha);
    let result = TestRunner::new_with_rng(config, rng).run(&files, |file| {
        test(&file);
        Ok(())
    });
    result.unwrap();
}

#[test]
fn a_listing_and_a_scan_find_the_operations_that_a_naive_search_finds() {
    for_damaged_files(150, |file| {
        let is_listed =
            |opcode, txid, len| is_known(opcode) && (len <= 4096 || (1..1 << 48).contains(&txid));
        assert_eq!(listed_ops(file), naive_ops(file, is_listed));
        let scanned = naive_ops(file, |opcode, _, _| is_known(opcode));
        let found = scan(file, None).unwrap();
        assert_eq!(found.last, scanned.iter().map(|(_, txid, _)| TxId(*txid)).max());
        assert_eq!(found.transactions, scanned.len() as u64);
    });
}

/// A survey depends on checksums only through these two functions.
#[test]
fn the_frame_at_every_offset_is_the_one_that_hashing_it_yields() {
    for_damaged_files(25, |file| {
        let (mut expected, mut suspect) = (Window::new(file), Window::new(file));
        for offset in (0..=file.len() as u64).chain([8, 0]) {
            let frame = Ok(naive_frame(file, offset));
            assert_eq!(read_suspect_frame(&mut suspect, offset), frame, "at {offset}");
            assert_eq!(read_frame(&mut expected, offset), frame, "at {offset}");
        }
    });
}

#[test]
fn a_long_operation_after_damage_is_found_at_every_alignment() {
    let find = |gap: usize, len: usize| {
        let op = encode_op(OP_MKDIR, TxId(1), &vec![7; len]);
        let mut file = encode_header(LayoutVersion::CURRENT).to_vec();
        file.extend([prefix(MAX_OP_BYTES + 1, 1), prefix(5000, 1), vec![0x7f; gap]].concat());
        let expected = (file.len() as u64, 1, op.len() as u64);
        file.extend(op);
        assert_eq!(listed_ops(&file[..]), [expected], "{gap} {len}");
    };
    (0..=512).for_each(|gap| find(gap, 5000));
    find(0, 1 << 20);
}

/// A file that fails the test as soon as its reader has read or hashed too many bytes.
struct Metered<'a> {
    content: &'a [u8],
    read_bytes: Cell<usize>,
    limit_bytes: usize,
}

impl Metered<'_> {
    fn assert_within_limit(&self) {
        let work_bytes = self.read_bytes.get() + HASHED_BYTES.get();
        assert!(work_bytes <= self.limit_bytes, "{work_bytes} bytes were read or hashed");
    }
}

impl ReadAt for Metered<'_> {
    type Error = Infallible;

    fn read_at(&self, buffer: &mut [u8], offset: u64) -> Result<usize, Infallible> {
        let read = self.content.read_at(buffer, offset)?;
        self.read_bytes.update(|bytes| bytes + read);
        self.assert_within_limit();
        Ok(read)
    }
}

/// Overwrites the start of a 2 MiB segment with repetitions of `pattern`, and checks the work of
/// all readers. Hashing each candidate by itself would exceed the limit many times over.
fn assert_linear(layout: LayoutVersion, damage_bytes: usize, pattern: impl Fn(u32) -> Vec<u8>) {
    const LAST: i64 = 512;
    const MAX_WORK_PER_DAMAGED_BYTE: usize = 4096;
    let mut content = encode_header(layout).to_vec();
    for txid in 1..=LAST {
        content.extend(encode_op(OP_MKDIR, TxId(txid), &vec![b'x'; 4096]));
    }
    let damage: Vec<_> = (0..).flat_map(pattern).take(damage_bytes).collect();
    content[HEADER_BYTES..][..damage_bytes].copy_from_slice(&damage);
    // An invalid length makes every reader search from here on.
    content[HEADER_BYTES..][..PREFIX_BYTES].fill(0);
    let readers: [fn(&Metered<'_>); 3] = [
        |file| assert_eq!(listed_ops(file).last().map(|(_, txid, _)| *txid), Some(LAST)),
        |file| assert_eq!(scan(file, None).unwrap().last, Some(TxId(LAST))),
        |file| assert!(survey(file, TxId(1), None).unwrap().defect.is_some()),
    ];
    for read in readers {
        HASHED_BYTES.set(0);
        let limit_bytes = MAX_WORK_PER_DAMAGED_BYTE * damage_bytes + 4 * content.len();
        let file = Metered { content: &content, read_bytes: Cell::new(0), limit_bytes };
        read(&file);
        file.assert_within_limit();
    }
}

#[test]
fn small_integers_cost_linear_work() {
    for damage_bytes in [64 << 10, 640 << 10] {
        assert_linear(LayoutVersion::CURRENT, damage_bytes, |n| (n % 200).to_be_bytes().into());
    }
    assert_linear(LayoutVersion::CURRENT, 64 << 10, |n| u64::from(n % 7).to_le_bytes().into());
}

#[test]
fn headers_with_huge_lengths_cost_linear_work_in_every_layout() {
    let sizes = [100_000, 1 << 20, MAX_OP_BYTES, i32::MAX as usize];
    for layout in LAYOUTS {
        assert_linear(layout, 32 << 10, |n| prefix(sizes[n as usize % sizes.len()], 2));
    }
}

#[test]
fn huge_lengths_between_valid_operations_cost_linear_work() {
    for size in [MAX_OP_BYTES + 1, i32::MAX as usize] {
        assert_linear(LayoutVersion::CURRENT, 32 << 10, |n| {
            let txid = i64::from(n % 100) + 1;
            [encode_op(OP_MKDIR, TxId(txid), b""), prefix(size, txid + 1)].concat()
        });
    }
}

/// Unlike the other readers, a survey does not skip the length that a damaged operation claims.
#[test]
fn a_survey_of_many_damaged_regions_costs_linear_work() {
    let mut content = encode_header(LayoutVersion::CURRENT).to_vec();
    for txid in 1..=1000 {
        content.extend([encode_op(OP_MKDIR, TxId(txid), b""), prefix(1 << 20, 0)].concat());
    }
    content.resize(2 << 20, OP_INVALID);
    HASHED_BYTES.set(0);
    let file = Metered { content: &content, read_bytes: Cell::new(0), limit_bytes: 16 << 20 };
    assert!(survey(&file, TxId(1), None).unwrap().defect.is_some());
    file.assert_within_limit();
}
