//! Formats a journal (`JNStorage.format`), which touches only `current`, and lets a node with an
//! empty directory rejoin the quorum. VERSION is the commit point of a rejoin: the journal is
//! unformatted until VERSION is written, and by then the promised epoch and the segments are in
//! place.

use std::time::SystemTime;

use super::disk::{Disk, DiskError, EntryKind, if_found};
use super::error::StorageError;
use super::layout::{COMMITTED_TXID, LAST_PROMISED_EPOCH, Layout, VERSION};
use super::small_files::{BestEffortLong, PersistentLong};
use super::{paxos_file, version_file};
use crate::engine::Rejoin;
use crate::types::StorageInfo;

/// Empties `current` and writes a new VERSION. The old VERSION is removed first and the new VERSION
/// is written last, so a crash in between leaves an unformatted journal.
pub(super) fn format(
    disk: &dyn Disk,
    layout: &Layout,
    info: &StorageInfo,
    options: &StorageOptions,
) -> Result<(), StorageError> {
    start_empty(disk, layout, options)?;
    Ok(version_file::write(disk, &layout.version(), info, (options.now)())?)
}

/// Creates an empty `current`. The journal remains unformatted until VERSION is written.
pub(super) fn start_empty(
    disk: &dyn Disk,
    layout: &Layout,
    options: &StorageOptions,
) -> Result<(), StorageError> {
    clear(disk, layout)?;
    disk.create_dir(&layout.current)?;
    disk.set_permissions(&layout.current, options.permission)?;
    disk.sync_dir(&layout.root)?;
    paxos_file::ensure_directory(disk, layout)
}

/// Refuses to format a directory that contains files. A NameNode expects this refusal unless it
/// sets `force`.
pub(super) fn check_empty(disk: &dyn Disk, layout: &Layout) -> Result<(), StorageError> {
    if if_found(disk.read_dir(&layout.current))?.is_none_or(|entries| entries.is_empty()) {
        return Ok(());
    }
    let reason = "Can't format the storage directory because the current directory is not empty.";
    Err(StorageError::inconsistent(&layout.root, reason))
}

fn clear(disk: &dyn Disk, layout: &Layout) -> Result<(), DiskError> {
    if disk.kind(&layout.current)? != Some(EntryKind::Directory) {
        return Ok(());
    }
    if if_found(disk.remove_file(&layout.current.join(VERSION)))?.is_some() {
        disk.sync_dir(&layout.current)?;
    }
    disk.remove_dir_all(&layout.current)
}

pub(super) fn rejoin(
    disk: &dyn Disk,
    layout: &Layout,
    request: &Rejoin,
    options: &StorageOptions,
) -> Result<(), StorageError> {
    start_empty(disk, layout, options)?;
    PersistentLong::load(disk, layout.current.join(LAST_PROMISED_EPOCH))?
        .set(disk, request.promised.0)?;
    BestEffortLong::new(layout.current.join(COMMITTED_TXID)).set(disk, request.committed_txid)?;
    // Link instead of moving, so that the fetched segments can be reused after a crash before
    // VERSION is written.
    for file in &request.segments {
        disk.hard_link(&layout.synced(*file), &layout.segment(*file))?;
    }
    disk.sync_dir(&layout.current)?;
    version_file::write(disk, &layout.version(), &request.namespace, (options.now)())?;
    Ok(())
}

/// Options of a journal's storage.
#[derive(Clone, Copy, Debug)]
pub struct StorageOptions {
    /// Permission bits of a freshly formatted `current` (`dfs.journalnode.edits.dir.perm`).
    pub permission: u32,
    /// Whether segments are opened with `O_DSYNC` and never synced
    /// (`dfs.namenode.edits.noeditlogchannelflush`).
    pub sync_on_write: bool,
    /// The clock for the timestamp comment in VERSION. Simulations supply their own clock.
    pub now: fn() -> SystemTime,
}

impl Default for StorageOptions {
    fn default() -> Self {
        Self { permission: 0o700, sync_on_write: false, now: SystemTime::now }
    }
}
