//! Damage that must not hide an acknowledged edit from a recovery or from a reader.

use super::{
    Defect, EditsReader, HEADER_BYTES, MIN_OP_BYTES, OP_INVALID, encode_header, encode_op, survey,
};
use crate::types::{LayoutVersion, TxId};

const OP_BYTES: usize = 101;
const SECTOR_BYTES: usize = 512;
const MIB: usize = 1 << 20;

fn offset_of(txid: usize) -> usize {
    HEADER_BYTES + (txid - 1) * OP_BYTES
}

fn segment(last: i64) -> Vec<u8> {
    let ops = (1..=last).map(|txid| encode_op(3, TxId(txid), &[b'x'; OP_BYTES - MIN_OP_BYTES]));
    let mut file = encode_header(LayoutVersion::CURRENT).to_vec();
    ops.for_each(|op| file.extend(op));
    file
}

/// Returns the last transaction that a recovery must find on another node.
fn required(file: &[u8], committed: Option<i64>) -> Option<i64> {
    match survey(file, TxId(1), committed.map(TxId)).unwrap().defect? {
        Defect::Corrupt { acknowledged } => Some(acknowledged.0),
        Defect::Torn => None,
    }
}

#[test]
fn edits_in_and_after_a_second_damaged_region_are_required() {
    let mut file = segment(12);
    file[offset_of(3) + 50] ^= 1;
    assert_eq!(required(&file[..offset_of(10) + 50], None), Some(10));
    file[offset_of(7) + 50] ^= 1;
    assert_eq!(required(&file, None), Some(12));
}

#[test]
fn damage_before_intact_edits_is_corruption_without_a_committed_transaction() {
    let header = 0..SECTOR_BYTES;
    let txid = offset_of(5) + 5..offset_of(5) + 13;
    let unaligned_hole = offset_of(11)..3 * SECTOR_BYTES;
    for (range, byte) in [(header, OP_INVALID), (txid, 7), (unaligned_hole, 0)] {
        let mut file = segment(20);
        file[range.clone()].fill(byte);
        assert_eq!(required(&file, None), Some(20), "{range:?}");
    }
}

#[test]
fn the_length_field_of_foreign_data_does_not_mark_the_end_of_the_log() {
    let mut file = segment(7);
    file.extend(encode_op(3, TxId(999), &[b'x'; 5 * OP_BYTES]));
    file[offset_of(9)] ^= 1;
    file.extend([OP_INVALID; SECTOR_BYTES]);
    assert_eq!(required(&file, Some(10)), Some(11));
}

#[test]
fn a_zeroed_mebibyte_before_the_padding_is_corruption() {
    let mut file = segment(10_420);
    file.resize(3 * MIB, OP_INVALID);
    file[MIB..2 * MIB].fill(0);
    assert_eq!(required(&file, Some(10_419)), Some(10_420));
}

#[test]
fn a_reader_does_not_skip_a_gap_before_a_segment() {
    let mut reader = EditsReader::new(TxId(0), 2, MIB);
    assert!(reader.read(segment(3).as_slice(), TxId(1), TxId(3), None).is_err());
    assert_eq!(reader.into_log().0, 0);
}
