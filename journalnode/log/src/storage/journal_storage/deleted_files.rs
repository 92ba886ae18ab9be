//! Recreates the files of a running journal after another program, such as a `/tmp` cleaner, has
//! deleted them. Without VERSION, the journal would reject its writer. Without the epoch files, it
//! would lose its promised epoch at the next start. Without the open segment, it would lose
//! acknowledged edits.
//!
//! This process can recreate the files exactly, because it wrote them, or rewrote them when it
//! opened the directory. It does so only in the directory that it originally opened or in a recent
//! copy of it, and only if the namespace and the epochs there are its own. It never recreates them
//! on a disk that has been formatted or restored in the meantime. If the end of the log is lost and
//! cannot be recreated, a missing VERSION is not recreated either, and the node rejoins the quorum
//! as an empty node.

use std::path::Path;

use rustix::fs::{AtFlags, fstat, stat, statat};

use super::JournalStorage;
use crate::storage::disk::{DiskError, OpenMode, if_found};
use crate::storage::error::StorageError;
use crate::storage::layout::{self, COMMITTED_TXID, LAST_PROMISED_EPOCH, LAST_WRITER_EPOCH};
use crate::storage::layout::{PAXOS, VERSION};
use crate::storage::small_files::Compared;
use crate::storage::{paxos_file, version_file};
use crate::types::{SegmentFile, StorageInfo, TxId};

impl JournalStorage {
    /// Recreates deleted files, and returns their names. `newest` is the last segment of the log,
    /// and `committed` is the last transaction that is known to be committed.
    pub fn restore_deleted(
        &mut self,
        newest: Option<SegmentFile>,
        committed: Option<TxId>,
    ) -> Result<Vec<String>, StorageError> {
        let restored = self.write_deleted_files(newest, committed)?;
        self.restored.extend(restored.iter().cloned());
        Ok(restored)
    }

    /// Whether the open segment was deleted, so that further batches would be lost.
    pub fn is_segment_unlinked(&self) -> bool {
        self.segment.as_ref().is_some_and(|segment| segment.is_unlinked())
    }

    /// Whether the open segment or its directory was replaced, so that further batches would be
    /// lost.
    pub fn is_segment_replaced(&self) -> bool {
        self.segment.as_ref().is_some_and(|segment| {
            segment.replacement(self.disk.as_ref()).is_some()
                || !segment.is_in_place(self.disk.as_ref())
                    && self.is_directory_replaced() == Some(true)
        })
    }

    /// Compares inodes, which needs no permission to enter the new directory.
    fn is_directory_replaced(&self) -> Option<bool> {
        let current = self.current.as_ref()?.descriptor()?;
        let (known, found) = match stat(&self.layout.current) {
            Ok(found) => (fstat(current).ok()?, found),
            Err(_) => {
                (statat(current, "..", AtFlags::empty()).ok()?, stat(&self.layout.root).ok()?)
            }
        };
        Some((known.st_dev, known.st_ino) != (found.st_dev, found.st_ino))
    }

    /// Whether the directory was renamed or hidden together with the open segment, and no other
    /// directory has taken its place.
    pub fn is_moved_away(&self) -> bool {
        self.segment.as_ref().is_some_and(|segment| !segment.is_unlinked())
            && matches!(self.disk.kind(&self.layout.current), Ok(None))
    }

    /// Whether `current` would be empty if this process had not recreated deleted files.
    pub fn has_only_restored_files(&self) -> bool {
        let is_restored = |directory: &Path, prefix: &str| {
            if_found(self.disk.read_dir(directory)).is_ok_and(|entries| {
                let mut names =
                    entries.iter().flatten().map(|entry| format!("{prefix}{}", entry.name));
                // Any batch may recreate `committed-txid`.
                names.all(|name| {
                    name == PAXOS || name == COMMITTED_TXID || self.restored.contains(&name)
                })
            })
        };
        self.restored.contains(VERSION)
            && is_restored(&self.layout.current, "")
            && is_restored(&self.layout.paxos, &format!("{PAXOS}/"))
    }

    fn write_deleted_files(
        &mut self,
        newest: Option<SegmentFile>,
        committed: Option<TxId>,
    ) -> Result<Vec<String>, StorageError> {
        let Some(info) = self.info.clone() else { return Ok(Vec::new()) };
        if !self.is_same_directory()? {
            if !self.is_recent_copy(&info)? {
                return Ok(Vec::new());
            }
            self.current = Some(self.disk.open(&self.layout.current, OpenMode::Read)?);
        }
        // This fails if another process has locked the directory in the meantime.
        self.lock_again()?;
        let Some(has_version) = self.has_version(&info)? else { return Ok(Vec::new()) };
        let disk = self.disk.clone();
        let disk = disk.as_ref();
        let (promised, writer) = (self.promised.compare(disk)?, self.writer.compare(disk)?);
        let is_foreign = |found| matches!(found, Compared::Lower | Compared::Higher);
        if is_foreign(promised) || is_foreign(writer) {
            return self.keep_promise(has_version && promised == Compared::Lower);
        }
        let mut restored = Vec::new();
        let has_end = self.restore_end_of_log(newest, &mut restored)?;
        if !has_version && !has_end {
            return Ok(restored);
        }
        self.restore_records(&mut restored)?;
        for (epoch, found, name) in [
            (&self.promised, promised, LAST_PROMISED_EPOCH),
            (&self.writer, writer, LAST_WRITER_EPOCH),
        ] {
            if found == Compared::Gone {
                epoch.restore(disk)?;
                restored.push(name.to_owned());
            }
        }
        if self.committed.restore(disk, committed)? {
            restored.push(COMMITTED_TXID.to_owned());
        }
        // VERSION is written last, so that a crash before this point leaves an unformatted journal.
        if !has_version {
            version_file::write(disk, &self.layout.version(), &info, (self.options.now)())?;
            restored.push(VERSION.to_owned());
        }
        Ok(restored)
    }

    /// Whether `current` is the directory that this process has opened or created.
    fn is_same_directory(&self) -> Result<bool, DiskError> {
        let Some(known) = &self.current else { return Ok(false) };
        let there = if_found(self.disk.open(&self.layout.current, OpenMode::Read))?;
        Ok(there.is_some_and(|there| there.is_same(known.as_ref())))
    }

    /// Whether `current` is a copy that was made while the open segment was being written. Such a
    /// copy lacks only the latest batches.
    fn is_recent_copy(&self, info: &StorageInfo) -> Result<bool, StorageError> {
        let disk = self.disk.as_ref();
        Ok(self.segment.as_ref().is_some_and(|segment| segment.is_replaced_by_copy(disk))
            && self.has_version(info)? == Some(true)
            && self.promised.compare(disk)? == Compared::Same
            && self.writer.compare(disk)? == Compared::Same)
    }

    /// Whether VERSION exists; `None` if its content differs from `info`.
    fn has_version(&self, info: &StorageInfo) -> Result<Option<bool>, StorageError> {
        match version_file::read(self.disk.as_ref(), &self.layout.root, &self.layout.version()) {
            Ok(there) => Ok((there == *info).then_some(true)),
            Err(StorageError::Disk(error)) if error.is_not_found() => Ok(Some(false)),
            Err(error) => Err(error),
        }
    }

    /// Rewrites the promised epoch if an older file has replaced it. The origin of that file is
    /// unknown, but the promise must still hold.
    fn keep_promise(&self, is_lower: bool) -> Result<Vec<String>, StorageError> {
        if !is_lower {
            return Ok(Vec::new());
        }
        self.promised.restore(self.disk.as_ref())?;
        Ok(vec![LAST_PROMISED_EPOCH.to_owned()])
    }

    /// Recreates the open segment if it was deleted or replaced by a copy. Returns whether the end
    /// of the log exists on disk, which is false for an empty log.
    fn restore_end_of_log(
        &mut self,
        newest: Option<SegmentFile>,
        restored: &mut Vec<String>,
    ) -> Result<bool, DiskError> {
        let disk = self.disk.as_ref();
        if let Some(open) = &mut self.segment {
            if open.is_in_place(disk) {
                return Ok(true);
            }
            if open.is_unlinked() {
                // A replacement that cannot be read may have more edits, so it must not be
                // overwritten. The error stops the batches until the file is readable.
                if_found(disk.open(open.path(), OpenMode::Read))?;
            }
            if disk.kind(open.path())?.is_some() && !open.is_replaced_by_copy(disk) {
                return Ok(false);
            }
            open.restore(disk)?;
            restored.extend(open.path().file_name().map(|name| name.to_string_lossy().into()));
            return Ok(true);
        }
        let Some(newest) = newest else { return Ok(false) };
        Ok(disk.kind(&layout::path_of(disk, &self.layout, newest)?)?.is_some())
    }

    /// Recreates the deleted records of accepted recoveries.
    fn restore_records(&self, restored: &mut Vec<String>) -> Result<(), StorageError> {
        for (first, record) in &self.accepted {
            if self.disk.kind(&self.layout.paxos_record(*first))?.is_none() {
                paxos_file::write(self.disk.as_ref(), &self.layout, record)?;
                restored.push(format!("{PAXOS}/{first}"));
            }
        }
        Ok(())
    }
}
