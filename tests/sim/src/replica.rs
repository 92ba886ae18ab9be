use std::collections::BTreeMap;
use std::ops::Range;
use std::path::{Path, PathBuf};

use bytes::Bytes;
use journalnode_log::editlog::{HEADER_BYTES, OpDecoder, split};
use journalnode_log::storage::disk::{Disk, EntryKind, OpenMode};
use journalnode_log::types::{SegmentFile, TxId};
use journalnode_test_support::faulty_disk::FaultyDisk;

use crate::hosts::{EDITS, ROOT};
use crate::seed::Seed;

const LIMIT_BYTES: usize = 64 << 20;

/// Whether a disk holds a formatted journal.
pub(crate) fn is_formatted(disk: &FaultyDisk) -> bool {
    let version = Path::new(ROOT).join("current/VERSION");
    matches!(disk.kind(&version), Ok(Some(EntryKind::File)))
}

/// The names of the finalized segments on a disk, in order.
pub(crate) fn names(disk: &FaultyDisk) -> Vec<String> {
    let entries = disk.read_dir(&Path::new(ROOT).join("current")).unwrap_or_default();
    let names = entries.into_iter().map(|entry| entry.name);
    let mut names: Vec<_> = names.filter(|name| range_of(name).is_some()).collect();
    names.sort();
    names
}

/// Returns the finalized segments on a disk, each split into its transactions. A corrupt segment is
/// returned up to the corruption, so that the comparison detects the difference.
pub(crate) fn finished(disk: &FaultyDisk) -> BTreeMap<TxId, Vec<(TxId, Bytes)>> {
    let segment = |name: String| {
        let (first, _) = range_of(&name)?;
        let mut decoder = OpDecoder::default();
        decoder.feed(&read(disk, &Path::new(ROOT).join("current").join(&name)));
        let ops = std::iter::from_fn(|| decoder.next_op().ok().flatten());
        Some((first, ops.map(|op| (op.txid, op.bytes)).collect()))
    };
    names(disk).into_iter().filter_map(segment).collect()
}

/// Zeroes a block or flips a bit in an in-progress segment, and returns the affected bytes. The
/// damage begins in a committed edit, because damage to the last batch alone can be identical to a
/// torn write. For the same reason, `committed-txid` reaches the disk too.
pub(crate) fn corrupt(
    disk: &FaultyDisk,
    first: TxId,
    committed: TxId,
    seed: &mut Seed,
) -> Option<Range<usize>> {
    let current = Path::new(ROOT).join("current");
    let path = current.join(SegmentFile::in_progress(first).to_string());
    let content = read(disk, &path);
    let ops = split(content.get(HEADER_BYTES..)?).flatten();
    let last = ops.take_while(|op| op.txid <= committed).last()?;
    let offset = HEADER_BYTES + seed.index(last.range.end);
    let bytes = match seed.index(3) {
        0 => vec![content[offset] ^ (1 << seed.index(8))],
        1 => vec![0; 512],
        _ => vec![0; 4096],
    };
    let start = offset - offset % bytes.len();
    disk.open(&current.join("committed-txid"), OpenMode::Update).ok()?.sync_all().ok()?;
    let file = disk.open(&path, OpenMode::Update).ok()?;
    file.write_all_at(&bytes, start as u64).and_then(|()| file.sync_all()).ok()?;
    Some(start..start + bytes.len())
}

/// Every file on a disk, by its path.
pub(crate) fn files(disk: &FaultyDisk) -> Vec<(String, Vec<u8>)> {
    let mut found = Vec::new();
    let mut directories = vec![PathBuf::from(EDITS)];
    while let Some(directory) = directories.pop() {
        for entry in disk.read_dir(&directory).unwrap_or_default() {
            let path = directory.join(&entry.name);
            if entry.kind == EntryKind::Directory {
                directories.push(path);
            } else {
                found.push((path.display().to_string(), read(disk, &path)));
            }
        }
    }
    found
}

fn read(disk: &FaultyDisk, path: &Path) -> Vec<u8> {
    let opened = disk.open(path, OpenMode::Read);
    opened.and_then(|file| file.read_to_limit(LIMIT_BYTES)).unwrap_or_default()
}

/// Parses the transaction range from a file name `edits_<first>-<last>`.
fn range_of(name: &str) -> Option<(TxId, TxId)> {
    let (first, last) = name.strip_prefix("edits_")?.split_once('-')?;
    Some((TxId(first.parse().ok()?), TxId(last.parse().ok()?)))
}
