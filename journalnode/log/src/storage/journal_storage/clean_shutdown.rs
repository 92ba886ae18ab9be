//! `clean-shutdown.json`: a note from one process to the next, which is valid only if nothing has
//! touched the journal in between.
//!
//! The file holds the change times (`ctime`) of the journal's directory, of `current/` and of the
//! in-progress segment. A copy cannot preserve these times, and every JournalNode changes the first
//! when it creates `in_use.lock`. The file is not synced, because losing it only costs a roll.

use std::time::SystemTime;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::JournalStorage;
use crate::storage::disk::{Disk, DiskError, OpenMode};
use crate::storage::layout::Layout;
use crate::storage::segment_writer::SegmentWriter;
use crate::storage::{ExportedSegment, JournalFiles, StorageError};
use crate::types::{SegmentFile, TxId};

const MAX_FILE_BYTES: usize = 64 * 1024;

#[derive(Serialize, Deserialize)]
struct Sealed<T> {
    /// The first transaction of the in-progress segment.
    segment: i64,
    change_times: [Option<SystemTime>; 3],
    note: T,
}

fn change_times(disk: &dyn Disk, layout: &Layout, segment: TxId) -> [Option<SystemTime>; 3] {
    let segment = layout.segment(SegmentFile::in_progress(segment));
    [&layout.root, &layout.current, &segment].map(|path| disk.changed_at(path))
}

/// Removes the file durably, so that it cannot be used again after a crash.
pub(super) fn remove(disk: &dyn Disk, layout: &Layout) -> Result<(), DiskError> {
    let path = layout.clean_shutdown();
    if disk.kind(&path)?.is_none() {
        return Ok(());
    }
    disk.remove_file(&path)?;
    disk.sync_dir(&layout.root)
}

impl JournalFiles {
    /// Returns the previous process's note, if it is still valid. Opening the storage removes it.
    pub fn clean_shutdown_note<T: DeserializeOwned>(&self) -> Option<T> {
        let path = self.layout.clean_shutdown();
        self.disk.kind(&path).ok()??;
        let file = self.disk.open(&path, OpenMode::Read).ok()?;
        let sealed: Sealed<T> =
            serde_json::from_slice(&file.read_to_limit(MAX_FILE_BYTES).ok()?).ok()?;
        let now = change_times(self.disk.as_ref(), &self.layout, TxId(sealed.segment));
        (sealed.change_times == now).then_some(sealed.note)
    }
}

impl JournalStorage {
    /// Releases the directory, and leaves a note about the open segment, which must be synced.
    pub fn close_with_note(self, segment: TxId, note: impl Serialize) -> Result<(), DiskError> {
        let JournalFiles { disk, layout } = self.files();
        // Removing the lock file changes the directory's time, so the note is written afterwards.
        // If another process has started by then, that process has removed the empty file.
        let file =
            disk.open(&layout.clean_shutdown(), OpenMode::Truncate { sync_on_write: false })?;
        self.close();
        let change_times = change_times(disk.as_ref(), &layout, segment);
        let sealed = Sealed { segment: segment.0, change_times, note };
        file.write_all_at(&serde_json::to_vec(&sealed).unwrap_or_default(), 0)
    }

    /// Reopens a segment for writing, provided that its file matches the description and that
    /// `accept` succeeds.
    pub fn reopen_segment<E: From<StorageError>>(
        &mut self,
        segment: &ExportedSegment,
        accept: impl FnOnce() -> Result<(), E>,
    ) -> Result<(), E> {
        let path = self.layout.segment(SegmentFile::in_progress(segment.first));
        let writer =
            SegmentWriter::resume(self.disk.as_ref(), path, segment, self.options.sync_on_write)?;
        accept()?;
        self.segment = Some(writer);
        self.committed.keep_open(self.disk.as_ref());
        Ok(())
    }
}
