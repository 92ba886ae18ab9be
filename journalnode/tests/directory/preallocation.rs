//! The steps in which an in-progress segment grows.

use std::path::Path;

use bytes::Bytes;
use journalnode_log::storage::disk::{Disk, OpenMode};
use journalnode_log::storage::{LONGEST_PADDING_BYTES, SegmentWriter};
use journalnode_log::types::LayoutVersion;
use journalnode_test_support::faulty_disk::FaultyDisk;

const PATH: &str = "/edits";
const MIB: u64 = 1 << 20;

fn writer(disk: &FaultyDisk) -> SegmentWriter {
    SegmentWriter::create(disk, PATH.into(), LayoutVersion::CURRENT, false).unwrap()
}

/// Appends a batch that ends at offset `end`.
fn append_up_to(writer: &mut SegmentWriter, end: u64) -> bool {
    let (offset, ..) = writer.offsets();
    let records = Bytes::from(vec![3; (end - offset) as usize]);
    writer.append(&records, true).is_ok()
}

fn len(disk: &FaultyDisk, writer: &SegmentWriter) -> u64 {
    let len = disk.open(Path::new(PATH), OpenMode::Read).unwrap().len_bytes().unwrap();
    let (_, known_len, _) = writer.offsets();
    assert_eq!(len, known_len);
    len
}

#[test]
fn large_batch_skips_preallocation_and_next_small_batch_grows_segment_by_half() {
    let disk = FaultyDisk::new(0);
    let mut writer = writer(&disk);
    for (end, grown) in [(MIB, 2 * MIB), (4 * MIB, 6 * MIB), (40 * MIB, 48 * MIB)] {
        assert!(append_up_to(&mut writer, end));
        assert_eq!(len(&disk, &writer), end);
        assert!(append_up_to(&mut writer, end + 1));
        assert_eq!(len(&disk, &writer), grown);
        assert!(grown - end <= LONGEST_PADDING_BYTES);
    }
}

#[test]
fn segment_grows_in_small_steps_if_growth_is_frequent() {
    let disk = FaultyDisk::new(0);
    let mut writer = writer(&disk);
    assert!(append_up_to(&mut writer, 40 * MIB));
    assert!(append_up_to(&mut writer, 40 * MIB + 100_000));
    assert_eq!(len(&disk, &writer), 41 * MIB);
}

#[test]
fn batch_is_written_if_only_padding_does_not_fit() {
    let disk = FaultyDisk::new(0);
    let mut writer = writer(&disk);
    assert!(append_up_to(&mut writer, 8 * MIB));
    disk.set_free_space_bytes(MIB + MIB / 3);
    assert!(append_up_to(&mut writer, 8 * MIB + 1));
    assert!(len(&disk, &writer) > 8 * MIB);
    let end = len(&disk, &writer);
    assert!(append_up_to(&mut writer, end));
    assert!(!append_up_to(&mut writer, end + MIB));
}
