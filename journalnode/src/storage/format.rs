//! Formatting a journal (`JNStorage.format`), which touches only `current`, and making a blank
//! directory a member again. There VERSION is the commit point: before it the journal is not
//! formatted, after it promise and segments are there.

use std::time::SystemTime;

use super::disk::{Disk, DiskError, EntryKind, if_found};
use super::error::StorageError;
use super::layout::{COMMITTED_TXID, LAST_PROMISED_EPOCH, Layout, VERSION};
use super::small_files::{BestEffortLong, PersistentLong};
use super::{paxos_file, version_file};
use crate::engine::Rejoin;
use crate::types::StorageInfo;

/// Empties `current` and writes a new VERSION. The old VERSION goes first and the new one
/// comes last: a journal that a crash leaves half formatted is not formatted.
pub(super) fn format(
    disk: &dyn Disk,
    layout: &Layout,
    info: &StorageInfo,
    options: &StorageOptions,
) -> Result<(), StorageError> {
    start_empty(disk, layout, options)?;
    Ok(version_file::write(disk, &layout.version(), info, (options.now)())?)
}

/// Creates an empty `current`, which does not count as formatted before it has a VERSION.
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

/// Refuses to format over existing files, as a NameNode expects unless it forces the format.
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
    // Linked, not moved: a crash before VERSION leaves the fetched segments to be used again.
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
    /// The time for the comment in VERSION; a simulation hands in its own.
    pub now: fn() -> SystemTime,
}

impl Default for StorageOptions {
    fn default() -> Self {
        Self { permission: 0o700, sync_on_write: false, now: SystemTime::now }
    }
}
