//! Rewrites files that may exist only in the page cache at a start: an earlier process was killed
//! before it synced, or its sync failed. After a failed sync the kernel may count what it dropped
//! as clean, so another sync proves nothing, and a power cut takes back what this process has
//! answered from. So everything that this node vouches for is written again before it is read.
//!
//! Finished segments are left out, since there may be 100,000: one whose new name is lost is in
//! progress again, with the same content. That is as good, unless a recovery was accepted for it
//! whose record is gone; and the record goes last.

use std::collections::BTreeSet;
use std::path::Path;

use hadoop_common::mutant;

use super::disk::{Disk, DiskError, OpenMode, if_found};
use super::error::StorageError;
use super::layout::{LAST_PROMISED_EPOCH, LAST_WRITER_EPOCH, Layout, VERSION, with_suffix};
use super::segment_writer::{LONGEST_PADDING_BYTES, UNSYNCED_LIMIT_BYTES, copy_content};
use super::small_files::sync_parent;
use super::{layout, small_files};
use crate::types::{SegmentFile, TxId};

/// The length of the end of a segment in progress that may not have been synced, in bytes: the most
/// that may be written before a sync, and the padding behind it.
const DOUBTFUL_BYTES: u64 = UNSYNCED_LIMIT_BYTES + LONGEST_PADDING_BYTES;

/// Longest small file, in bytes: more than is ever read of one.
const SMALL_FILE_LIMIT_BYTES: usize = 64 * 1024 + 1;

/// Makes the apparent content of `current/` durable. A crash on the way changes nothing.
pub(super) fn settle(
    disk: &dyn Disk,
    layout: &Layout,
    segments: &BTreeSet<SegmentFile>,
) -> Result<(), StorageError> {
    let renamed = !mutant::is("trust-a-name-after-a-failed-sync");
    let recovered = if renamed { settle_records(disk, layout)? } else { BTreeSet::new() };
    for file in segments {
        let path = || layout::path_of(disk, layout, *file);
        if recovered.contains(&file.first) {
            renew_segment(disk, &path()?)?;
        } else if file.is_in_progress() && !mutant::is("vouch-for-the-page-cache") {
            rewrite_end(disk, &path()?)?;
        }
    }
    if renamed {
        for name in [VERSION, LAST_PROMISED_EPOCH, LAST_WRITER_EPOCH] {
            renew_small(disk, &layout.current.join(name))?;
        }
    }
    Ok(disk.sync_dir(&layout.current)?)
}

/// Returns the segments with an accepted recovery. If there are none, the directory is created
/// again: a record whose removal was lost must not come back.
fn settle_records(disk: &dyn Disk, layout: &Layout) -> Result<BTreeSet<TxId>, DiskError> {
    let Some(entries) = if_found(disk.read_dir(&layout.paxos))? else { return Ok(BTreeSet::new()) };
    if entries.is_empty() {
        disk.remove_dir_all(&layout.paxos)?;
        disk.create_dir(&layout.paxos)?;
    }
    let records: BTreeSet<_> =
        entries.iter().filter_map(|entry| layout::paxos(&entry.name)).collect();
    for first in &records {
        renew_small(disk, &layout.paxos_record(*first))?;
    }
    Ok(records)
}

/// Replaces a small file by itself, if it is there.
fn renew_small(disk: &dyn Disk, path: &Path) -> Result<(), DiskError> {
    let content = small_files::read(disk, path, SMALL_FILE_LIMIT_BYTES)?;
    content.map_or(Ok(()), |content| small_files::replace(disk, path, &content))
}

/// Replaces a segment by a copy, name and content: the accepted recovery says that it is this
/// one, and its name may be durable for another file.
fn renew_segment(disk: &dyn Disk, path: &Path) -> Result<(), DiskError> {
    let copy = with_suffix(path, ".tmp");
    let copied = copy_into(disk, path, &copy).and_then(|()| disk.rename(&copy, path));
    if copied.is_err() {
        let _ = disk.remove_file(&copy);
    }
    copied.and_then(|()| sync_parent(disk, path))
}

fn copy_into(disk: &dyn Disk, from: &Path, to: &Path) -> Result<(), DiskError> {
    let from = disk.open(from, OpenMode::Read)?;
    let to = disk.open(to, OpenMode::Truncate { sync_on_write: false })?;
    copy_content(from.as_ref(), to.as_ref(), 0)?;
    to.sync_all()
}

/// Writes the apparent content of a segment's end again, so that the kernel knows that it must be
/// written. The content before was synced, and a writer whose sync fails writes no more.
fn rewrite_end(disk: &dyn Disk, path: &Path) -> Result<(), DiskError> {
    let file = disk.open(path, OpenMode::Update)?;
    let begin = file.len_bytes()?.saturating_sub(DOUBTFUL_BYTES);
    copy_content(file.as_ref(), file.as_ref(), begin)?;
    file.sync_all()
}
