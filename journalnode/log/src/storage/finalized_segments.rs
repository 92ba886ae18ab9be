//! Purges and discards segments (`FileJournalManager.purgeLogsOlderThan`, `discardSegments`,
//! `JNStorage.purgeDataOlderThan`), replaces a damaged segment with a peer's copy, and truncates
//! the partial batch that a power loss can leave after the last intact transaction.
//!
//! A replaced file is kept as `<name>.corrupt`, the name that Hadoop also gives to damaged edits.
//! Listings, recoveries and purges skip such files. As in Hadoop, one such file is kept per segment
//! until an operator deletes it. A partial batch was never acknowledged, and a finalized file that
//! contains one counts as damaged, both in this implementation and in Hadoop.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use super::disk::{Disk, DiskError, DiskFile, EntryKind, OpenMode, if_found};
use super::error::StorageError;
use super::layout::{Layout, with_suffix};
use super::{layout, paxos_file};
use crate::editlog;
use crate::editlog::OP_INVALID;
use crate::types::{SegmentFile, TxId};

/// The maximum number of finalized segments that a purge deletes before it responds. It covers more
/// than an hour of segments if a standby triggers a roll every two minutes.
const MAX_IMMEDIATE_DELETES: usize = 64;

/// Finalized segments that a purge has scheduled for deletion, with their names in `current/`.
/// After weeks without a checkpoint there are tens of thousands, and deleting them takes longer
/// than a NameNode's write timeout. The list exists only in memory: after a restart the segments
/// are listed again, and the next purge deletes them.
#[derive(Debug, Default)]
pub(super) struct Purged(BTreeMap<SegmentFile, String>);

/// The action that a purge takes on a file in `current/`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum PurgeAction {
    Keep,
    Delete,
    MarkStale,
}

/// Deletes the finalized segments that end before `min_to_keep`, and the in-progress files and
/// their leftovers (such as `.empty` files) that start before `min_to_keep`. Marks later
/// in-progress files as stale, except for the segment opened last. A failure to delete or rename a
/// file is logged, and the next purge tries again. Returns the segments that remain and the
/// segments that are still to be deleted.
pub(super) fn purge(
    disk: &dyn Disk,
    layout: &Layout,
    min_to_keep: TxId,
    last_opened: Option<TxId>,
) -> Result<(BTreeSet<SegmentFile>, Purged), StorageError> {
    let mut left = BTreeSet::new();
    let mut purged = Purged::default();
    for entry in disk.read_dir(&layout.current)? {
        let file = layout::segment(&entry.name);
        let path = layout.current.join(&entry.name);
        let is_gone = match (purge_action(&entry.name, min_to_keep, last_opened), file) {
            (PurgeAction::Delete, Some(finished)) if !finished.is_in_progress() => {
                purged.0.insert(finished, entry.name);
                continue;
            }
            (PurgeAction::Keep, _) => false,
            (PurgeAction::Delete, _) => log(disk.remove_file(&path), &path),
            (PurgeAction::MarkStale, _) => {
                log(disk.rename(&path, &with_suffix(&path, ".stale")), &path)
            }
        };
        left.extend(file.filter(|_| !is_gone));
    }
    for _ in 0..MAX_IMMEDIATE_DELETES {
        let Some((file, name)) = purged.0.pop_first() else { break };
        if !delete(disk, layout, &name) {
            left.insert(file);
        }
    }
    disk.sync_dir(&layout.current)?;
    purge_paxos(disk, layout, min_to_keep)?;
    Ok((left, purged))
}

impl Purged {
    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Deletes the oldest purged segment, unless `is_listed` reports that a new file now has its
    /// name. Returns false if there are no purged segments left.
    pub(super) fn delete_next(
        &mut self,
        disk: &dyn Disk,
        layout: &Layout,
        is_listed: impl Fn(SegmentFile) -> bool,
    ) -> bool {
        let Some((file, name)) = self.0.pop_first() else { return false };
        if !is_listed(file) {
            delete(disk, layout, &name);
        }
        true
    }

    /// Deletes `file` immediately if it is scheduled for deletion. Called before a new file is
    /// created under the same name.
    pub(super) fn delete_if_pending(
        &mut self,
        disk: &dyn Disk,
        layout: &Layout,
        file: SegmentFile,
    ) {
        if let Some(name) = self.0.remove(&file) {
            delete(disk, layout, &name);
        }
    }
}

fn delete(disk: &dyn Disk, layout: &Layout, name: &str) -> bool {
    let path = layout.current.join(name);
    log(disk.remove_file(&path), &path)
}

fn purge_action(name: &str, min_to_keep: TxId, last_opened: Option<TxId>) -> PurgeAction {
    match layout::segment(name) {
        Some(SegmentFile { first, last: Some(last) }) if first < min_to_keep => {
            if last < min_to_keep { PurgeAction::Delete } else { PurgeAction::Keep }
        }
        Some(file) if file.first >= min_to_keep => {
            let is_stale = file.is_in_progress() && last_opened != Some(file.first);
            if is_stale { PurgeAction::MarkStale } else { PurgeAction::Keep }
        }
        Some(_) => PurgeAction::Delete,
        None if layout::leftover(name).is_some_and(|first| first < min_to_keep) => {
            PurgeAction::Delete
        }
        None => PurgeAction::Keep,
    }
}

fn purge_paxos(disk: &dyn Disk, layout: &Layout, min_to_keep: TxId) -> Result<(), StorageError> {
    paxos_file::ensure_directory(disk, layout)?;
    for entry in disk.read_dir(&layout.paxos)? {
        let is_old = layout::paxos(&entry.name).is_some_and(|first| first < min_to_keep);
        if is_old && entry.kind == EntryKind::File {
            let path = layout.paxos.join(&entry.name);
            log(disk.remove_file(&path), &path);
        }
    }
    Ok(disk.sync_dir(&layout.paxos)?)
}

/// Logs the result of purging a file, and returns whether the path no longer exists.
fn log(result: Result<(), DiskError>, path: &Path) -> bool {
    match &result {
        Ok(()) => tracing::info!(path = %path.display(), "purged"),
        Err(error) => tracing::warn!(%error, "cannot purge an old file"),
    }
    if_found(result).is_ok()
}

/// Renames every segment that starts at `from` or later to `.trash`. If `from` is inside a
/// finalized segment, the call fails before anything is renamed.
pub(super) fn discard(disk: &dyn Disk, layout: &Layout, from: TxId) -> Result<(), StorageError> {
    let entries = disk.read_dir(&layout.current)?;
    let segments: Vec<_> = entries
        .into_iter()
        .filter_map(|entry| layout::segment(&entry.name).map(|file| (file, entry.name)))
        .collect();
    if segments.iter().any(|(file, _)| file.first < from && file.last >= Some(from)) {
        return Err(StorageError::IllegalState(String::new()));
    }
    for (_, name) in segments.iter().filter(|(file, _)| file.first >= from) {
        let path = layout.current.join(name);
        disk.rename(&path, &with_suffix(&path, ".trash"))?;
    }
    Ok(disk.sync_dir(&layout.current)?)
}

const SUFFIX: &str = ".corrupt";

/// Replaces a damaged segment with a copy, which must be complete and synced. After a crash, either
/// the damaged or the intact file has the segment's name. On a file system without hard links, a
/// crash may leave only the `.corrupt` file, and the segment then counts as missing.
pub(super) fn replace(
    disk: &dyn Disk,
    layout: &Layout,
    file: SegmentFile,
) -> Result<(), StorageError> {
    let good = layout.good_copy(file);
    if disk.kind(&good)?.is_none() {
        return Err(StorageError::IllegalState(format!("no intact copy of {file} is available")));
    }
    let bad = layout::path_of(disk, layout, file)?;
    keep_aside(disk, layout, &bad)?;
    disk.rename(&good, &bad)?;
    Ok(disk.sync_dir(&layout.current)?)
}

/// Durably preserves the damaged file as `<name>.corrupt` before it is replaced.
fn keep_aside(disk: &dyn Disk, layout: &Layout, bad: &Path) -> Result<(), DiskError> {
    if disk.kind(bad)?.is_none() {
        return Ok(());
    }
    let aside = with_suffix(bad, SUFFIX);
    if_found(disk.remove_file(&aside))?;
    if disk.hard_link(bad, &aside).is_err() {
        disk.rename(bad, &aside)?;
    }
    disk.sync_dir(&layout.current)
}

/// The size of the chunk that is read at once, in bytes.
const PIECE_BYTES: usize = 64 * 1024;

static PADDING: [u8; PIECE_BYTES] = [OP_INVALID; PIECE_BYTES];

/// Durably truncates a segment after its last transaction, before the segment is finalized. If only
/// padding follows, the file is left unchanged, as in Hadoop.
pub(super) fn cut(disk: &dyn Disk, path: &Path, last: TxId) -> Result<(), StorageError> {
    let file = disk.open(path, OpenMode::Read)?;
    let scan = editlog::scan(file.as_ref(), Some(last))
        .map_err(|error| StorageError::scan(path, error))?;
    if scan.whole != Some(last) || is_padding(file.as_ref(), scan.valid_bytes)? {
        return Ok(());
    }
    tracing::warn!(path = %path.display(), bytes = scan.valid_bytes,
        "truncating a partially written batch that was never acknowledged; the file keeps this \
         many bytes");
    let file = disk.open(path, OpenMode::Update)?;
    file.set_len(scan.valid_bytes)?;
    Ok(file.sync_all()?)
}

fn is_padding(file: &dyn DiskFile, mut offset: u64) -> Result<bool, DiskError> {
    let mut piece = vec![0; PIECE_BYTES];
    loop {
        let read = file.read_at(&mut piece, offset)?;
        if read == 0 {
            return Ok(true);
        }
        if piece[..read] != PADDING[..read] {
            return Ok(false);
        }
        offset += read as u64;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn fate_at_10(name: &str) -> PurgeAction {
        purge_action(name, TxId(10), Some(TxId(30)))
    }

    #[test]
    fn jn_083_segments_that_end_before_the_minimum_txid_are_deleted() {
        for name in [
            "edits_1-9",
            "edits_0000000000000000005-0000000000000000009",
            "edits_inprogress_9",
            "edits_inprogress_9.empty",
            "edits_inprogress_9.stale",
            "edits_inprogress_9.epoch=3",
            "edits_inprogress_9.corrupt",
            "edits_inprogress_9.trash",
        ] {
            assert_eq!(fate_at_10(name), PurgeAction::Delete, "{name}");
        }
        for name in [
            "edits_1-10",
            "edits_9-12",
            "edits_10-12",
            "edits_inprogress_30",
            "edits_inprogress_10.empty",
            "edits_1-9.trash",
            "VERSION",
            "paxos",
            "committed-txid",
        ] {
            assert_eq!(fate_at_10(name), PurgeAction::Keep, "{name}");
        }
    }

    #[test]
    fn jn_084_later_in_progress_files_are_stale_except_the_current_one() {
        assert_eq!(fate_at_10("edits_inprogress_10"), PurgeAction::MarkStale);
        assert_eq!(fate_at_10("edits_inprogress_31"), PurgeAction::MarkStale);
        assert_eq!(fate_at_10("edits_inprogress_10.stale"), PurgeAction::Keep);
    }
}
