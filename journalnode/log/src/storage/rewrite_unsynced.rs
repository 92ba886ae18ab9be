//! At startup, rewrites data that may exist only in the page cache, because an earlier process was
//! killed before it synced or its sync failed. After a failed sync, the kernel may mark unwritten
//! pages as clean, so another sync proves nothing. A power loss could then remove data that this
//! process has already reported to clients. All data that this node relies on is therefore
//! rewritten before it is read. A file that cannot be rewritten for lack of space or permission is
//! synced and evicted from the page cache instead.
//!
//! Finalized segments without a Paxos record are skipped, since there may be 100,000 of them. If
//! the rename that finalized a segment is lost, the segment reverts to in-progress with its content
//! unchanged. That is harmless unless the segment's Paxos record is also gone, and the record is
//! deleted only after the rename.

use std::collections::BTreeSet;
use std::path::Path;

use super::disk::{Disk, DiskError, OpenMode, if_found};
use super::error::StorageError;
use super::layout::{LAST_PROMISED_EPOCH, LAST_WRITER_EPOCH, Layout, VERSION, with_suffix};
use super::segment_writer::{LONGEST_PADDING_BYTES, UNSYNCED_LIMIT_BYTES, copy_content};
use super::small_files::sync_parent;
use super::{layout, small_files};
use crate::types::{SegmentFile, TxId};

/// The number of bytes at the end of an in-progress segment that may be unsynced. This is the
/// maximum amount written between two syncs, plus the padding that follows it.
const UNSYNCED_TAIL_BYTES: u64 = UNSYNCED_LIMIT_BYTES + LONGEST_PADDING_BYTES;

/// The size limit for a metadata file (VERSION, an epoch file or a Paxos record), in bytes. No
/// reader of these files reads beyond this limit.
const SMALL_FILE_LIMIT_BYTES: usize = 64 * 1024 + 1;

/// Makes the content of `current/` durable as it appears in the page cache. It is safe to crash at
/// any point in this function.
pub(super) fn settle(
    disk: &dyn Disk,
    layout: &Layout,
    segments: &BTreeSet<SegmentFile>,
) -> Result<(), StorageError> {
    let recovered = unless_denied(settle_records(disk, layout))?.unwrap_or_default();
    // An in-progress file before a finalized segment is stale, and is never served.
    let last_finalized = segments.iter().rfind(|file| !file.is_in_progress());
    for file in segments {
        let path = || layout::path_of(disk, layout, *file);
        if recovered.contains(&file.first) {
            rewrite_or_sync(disk, &path()?, renew_segment)?;
        } else if Some(file) > last_finalized {
            rewrite_or_sync(disk, &path()?, rewrite_end)?;
        }
    }
    for name in [VERSION, LAST_PROMISED_EPOCH, LAST_WRITER_EPOCH] {
        rewrite_or_sync(disk, &layout.current.join(name), renew_small)?;
    }
    Ok(disk.sync_dir(&layout.current)?)
}

fn rewrite_or_sync(
    disk: &dyn Disk,
    path: &Path,
    rewrite: fn(&dyn Disk, &Path) -> Result<(), DiskError>,
) -> Result<(), DiskError> {
    if unless_denied(rewrite(disk, path))?.is_some() {
        return Ok(());
    }
    // No response can rely on a file that cannot be read.
    if let Some(file) = unless_denied(disk.open(path, OpenMode::Read))? {
        file.sync_all()?;
        // If a failed sync has dropped pages, later reads must see what the disk really holds.
        file.forget_cached();
    }
    sync_parent(disk, path)
}

/// Turns a lack of space or permission into a warning and `None`.
fn unless_denied<T>(result: Result<T, DiskError>) -> Result<Option<T>, DiskError> {
    match result {
        Err(error) if error.is_denied() => {
            tracing::warn!(
                "{error}. The journal is loaded anyway, but writes may fail; check the free space \
                 and the permissions"
            );
            Ok(None)
        }
        result => result.map(Some),
    }
}

/// Rewrites the Paxos records, and returns the segments that they belong to. An empty `paxos/` is
/// recreated, so that a record whose deletion was not durable cannot reappear.
fn settle_records(disk: &dyn Disk, layout: &Layout) -> Result<BTreeSet<TxId>, DiskError> {
    let Some(entries) = if_found(disk.read_dir(&layout.paxos))? else { return Ok(BTreeSet::new()) };
    if entries.is_empty() {
        disk.remove_dir_all(&layout.paxos)?;
        disk.create_dir(&layout.paxos)?;
    }
    let records: BTreeSet<_> =
        entries.iter().filter_map(|entry| layout::paxos(&entry.name)).collect();
    for first in &records {
        rewrite_or_sync(disk, &layout.paxos_record(*first), renew_small)?;
    }
    Ok(records)
}

/// Replaces a metadata file with a copy of itself, if the file exists.
fn renew_small(disk: &dyn Disk, path: &Path) -> Result<(), DiskError> {
    let content = small_files::read(disk, path, SMALL_FILE_LIMIT_BYTES)?;
    content.map_or(Ok(()), |content| small_files::replace(disk, path, &content))
}

/// Replaces a segment with a copy of itself, which makes both its name and its content durable.
/// This is needed for a recovered segment, whose directory entry on disk may still point to the
/// file from before the recovery.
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

/// Rewrites the end of a segment, so that the kernel marks those pages dirty again. The earlier
/// content was synced, since a writer stops writing after a failed sync.
fn rewrite_end(disk: &dyn Disk, path: &Path) -> Result<(), DiskError> {
    let file = disk.open(path, OpenMode::Update)?;
    let begin = file.len_bytes()?.saturating_sub(UNSYNCED_TAIL_BYTES);
    copy_content(file.as_ref(), file.as_ref(), begin)?;
    file.sync_all()
}
