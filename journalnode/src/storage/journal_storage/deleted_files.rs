//! Writes files of a running journal again that another program deleted, such as a cleaner of
//! `/tmp`. Without VERSION the journal would refuse its writer, without the epochs it would forget
//! its promises at the next start, and without the open segment it would lose acknowledged edits.
//!
//! This process knows their content for certain: it wrote them, or wrote them again when it opened
//! the directory. But it may write them only into the directory that it knows, with nothing in it
//! that another program put there: not into a disk that was exchanged, formatted or restored
//! meanwhile. If the end of the log is gone and cannot be written again, a missing VERSION stays
//! away: then the node rejoins the quorum like an empty one.

use std::path::Path;

use super::JournalStorage;
use crate::storage::disk::{DiskError, OpenMode, if_found};
use crate::storage::error::StorageError;
use crate::storage::layout::{self, COMMITTED_TXID, LAST_PROMISED_EPOCH, LAST_WRITER_EPOCH};
use crate::storage::layout::{PAXOS, VERSION};
use crate::storage::small_files::Compared;
use crate::storage::{paxos_file, version_file};
use crate::types::{SegmentFile, StorageInfo, TxId};

impl JournalStorage {
    /// Writes deleted files again, and returns their names. `newest` is the last segment of the
    /// log, `committed` the last transaction that is known to be committed.
    pub fn restore_deleted(
        &mut self,
        newest: Option<SegmentFile>,
        committed: Option<TxId>,
    ) -> Result<Vec<String>, StorageError> {
        let restored = self.write_deleted_files(newest, committed)?;
        self.restored.extend(restored.iter().cloned());
        Ok(restored)
    }

    /// Whether `current` would be empty if this process had not written deleted files again.
    pub(crate) fn has_only_restored_files(&self) -> bool {
        let is_restored = |directory: &Path, prefix: &str| {
            if_found(self.disk.read_dir(directory)).is_ok_and(|entries| {
                let mut names =
                    entries.iter().flatten().map(|entry| format!("{prefix}{}", entry.name));
                // Each batch may create the file with the committed transaction.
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
            return Ok(Vec::new());
        }
        // Fails if another process was faster.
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
        // It comes last: without it, a crash leaves a journal that is not formatted.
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

    /// Whether there is a VERSION; `None` if it is not the known one.
    fn has_version(&self, info: &StorageInfo) -> Result<Option<bool>, StorageError> {
        match version_file::read(self.disk.as_ref(), &self.layout.root, &self.layout.version()) {
            Ok(there) => Ok((there == *info).then_some(true)),
            Err(StorageError::Disk(error)) if error.is_not_found() => Ok(Some(false)),
            Err(error) => Err(error),
        }
    }

    /// An old file was put there: what it belongs to is not known, but the promise holds.
    fn keep_promise(&self, is_lower: bool) -> Result<Vec<String>, StorageError> {
        if !is_lower {
            return Ok(Vec::new());
        }
        self.promised.restore(self.disk.as_ref())?;
        Ok(vec![LAST_PROMISED_EPOCH.to_owned()])
    }

    /// Writes the open segment again if it was deleted. Answers whether the end of the log is
    /// there; an empty log has none.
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
            if disk.kind(open.path())?.is_some() {
                return Ok(false);
            }
            open.restore(disk)?;
            restored.extend(open.path().file_name().map(|name| name.to_string_lossy().into()));
            return Ok(true);
        }
        let Some(newest) = newest else { return Ok(false) };
        Ok(disk.kind(&layout::path_of(disk, &self.layout, newest)?)?.is_some())
    }

    /// Writes the accepted recoveries again that were deleted.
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
