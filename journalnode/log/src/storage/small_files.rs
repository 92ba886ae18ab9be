//! Atomic replacement of metadata files, such as VERSION and the epoch files
//! (`AtomicFileOutputStream`). A reader finds either the old or the new content, even after a
//! crash. All metadata files are replaced through this module.

use std::cmp::Ordering;
use std::path::{Path, PathBuf};

use super::disk::{Disk, DiskError, DiskFile, DiskOperation, OpenMode, if_found};
use super::error::StorageError;
use super::layout::with_suffix;
use crate::types::TxId;

/// Reads at most `limit_bytes` of a file; `None` if it does not exist.
pub(super) fn read(
    disk: &dyn Disk,
    path: &Path,
    limit_bytes: usize,
) -> Result<Option<Vec<u8>>, DiskError> {
    let file = if_found(disk.open(path, OpenMode::Read))?;
    file.map(|file| file.read_to_limit(limit_bytes)).transpose()
}

/// Replaces `path`. On return, both the content and the directory entry are durable.
pub(super) fn replace(disk: &dyn Disk, path: &Path, content: &[u8]) -> Result<(), DiskError> {
    let tmp = with_suffix(path, ".tmp");
    if let Err(error) = write(disk, &tmp, content).and_then(|()| disk.rename(&tmp, path)) {
        let _ = disk.remove_file(&tmp);
        return Err(error);
    }
    sync_parent(disk, path)
}

fn write(disk: &dyn Disk, path: &Path, content: &[u8]) -> Result<(), DiskError> {
    let file = disk.open(path, OpenMode::Truncate { sync_on_write: false })?;
    file.write_all_at(content, 0)?;
    sync_new_file(file.as_ref())
}

/// Syncs a file on which nothing relies yet. Some file systems report a full disk only now, which
/// must not take the journal out of service as other failed syncs do.
pub(super) fn sync_new_file(file: &dyn DiskFile) -> Result<(), DiskError> {
    file.sync_all().map_err(|error| match error.is_denied() {
        true => DiskError { operation: DiskOperation::Write, ..error },
        false => error,
    })
}

/// Makes the directory entry of `path` durable.
pub(super) fn sync_parent(disk: &dyn Disk, path: &Path) -> Result<(), DiskError> {
    path.parent().map_or(Ok(()), |parent| disk.sync_dir(parent))
}

/// The maximum length of an epoch file's first line, in bytes.
const LINE_LIMIT_BYTES: usize = 64;

/// A number in a text file that is replaced atomically and durably (`PersistentLongFile`). It
/// stores the promised epoch or the writer epoch.
#[derive(Debug)]
pub(super) struct PersistentLong {
    path: PathBuf,
    /// The value on the disk; `None` if it is unknown after a failed write.
    known: Option<i64>,
}

impl PersistentLong {
    /// Reads the file. A missing file means 0.
    pub(super) fn load(disk: &dyn Disk, path: PathBuf) -> Result<Self, StorageError> {
        let value = match read(disk, &path, LINE_LIMIT_BYTES)? {
            Some(content) => parse(&content).ok_or_else(|| {
                StorageError::corrupt(&path, "the file does not begin with a number")
            })?,
            None => 0,
        };
        Ok(Self { path, known: Some(value) })
    }

    /// Returns the cached value of the file; `None` if a failed write left the value uncertain.
    pub(super) fn value(&self) -> Option<i64> {
        self.known
    }

    /// Returns the durable value. If a failed write left the value in doubt, it is read and written
    /// again first.
    pub(super) fn settle(&mut self, disk: &dyn Disk) -> Result<i64, StorageError> {
        if let Some(value) = self.known {
            return Ok(value);
        }
        let seen = Self::load(disk, self.path.clone())?.known.unwrap_or_default();
        self.set(disk, seen)?;
        Ok(seen)
    }

    /// Replaces the value. Skips the write if the cached value is already equal to it.
    pub(super) fn set(&mut self, disk: &dyn Disk, value: i64) -> Result<(), DiskError> {
        if self.known == Some(value) {
            return Ok(());
        }
        self.known = None;
        self.write(disk, value)?;
        self.known = Some(value);
        Ok(())
    }

    fn write(&self, disk: &dyn Disk, value: i64) -> Result<(), DiskError> {
        replace(disk, &self.path, format!("{value}\n").as_bytes())
    }

    /// Compares the file with the value that this process has read from it or written to it.
    pub(super) fn compare(&self, disk: &dyn Disk) -> Result<Compared, StorageError> {
        let Some(known) = self.known else { return Ok(Compared::Same) };
        let there = Self::load(disk, self.path.clone())?.known.unwrap_or_default();
        Ok(match there.cmp(&known) {
            Ordering::Equal => Compared::Same,
            Ordering::Less if disk.kind(&self.path)?.is_none() => Compared::Gone,
            Ordering::Less => Compared::Lower,
            Ordering::Greater => Compared::Higher,
        })
    }

    /// Writes the cached value to the file again. The cached value is retained even if the write
    /// fails.
    pub(super) fn restore(&self, disk: &dyn Disk) -> Result<(), DiskError> {
        self.known.map_or(Ok(()), |value| self.write(disk, value))
    }
}

/// The state of a file that another program may have changed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Compared {
    /// The file has the value that this process expects. A missing file is equivalent to 0.
    Same,
    /// The file was deleted.
    Gone,
    /// The file has a lower value, so it is an old copy.
    Lower,
    /// The file has a higher value.
    Higher,
}

/// Returns the first line as Java's `Long.parseLong` reads it.
fn parse(content: &[u8]) -> Option<i64> {
    let line = content.split(|byte| matches!(byte, b'\n' | b'\r')).next()?;
    std::str::from_utf8(line).ok()?.parse().ok()
}

/// Length of the file, in bytes.
const LONG_BYTES: usize = 8;

/// A number in a binary file that is overwritten in place without a sync (`BestEffortLongFile`). It
/// stores the committed transaction, which is only a lower bound.
#[derive(Debug)]
pub(super) struct BestEffortLong {
    path: PathBuf,
    file: Option<Box<dyn DiskFile>>,
}

impl BestEffortLong {
    /// Creates a handle. The file itself is created on the first write.
    pub(super) fn new(path: PathBuf) -> Self {
        Self { path, file: None }
    }

    /// Reads the file. A missing or empty file means `None`.
    pub(super) fn read(&self, disk: &dyn Disk) -> Result<Option<TxId>, StorageError> {
        let content = read(disk, &self.path, LONG_BYTES + 1)?.unwrap_or_default();
        match <[u8; LONG_BYTES]>::try_from(content.as_slice()) {
            Ok(value) => Ok(TxId::from_java(i64::from_be_bytes(value))),
            Err(_) if content.is_empty() => Ok(None),
            Err(_) => Err(StorageError::corrupt(&self.path, "had invalid length")),
        }
    }

    /// Overwrites the stored number without a sync, so the update may be lost in a crash. A new
    /// file, however, is written durably: a torn file would have an invalid length, and neither
    /// this implementation nor Hadoop's JournalNode could then use the journal.
    pub(super) fn set(&mut self, disk: &dyn Disk, value: Option<TxId>) -> Result<(), DiskError> {
        let value = TxId::to_java(value).to_be_bytes();
        if self.file.is_none() {
            self.file = self.open_whole(disk)?;
        }
        match &self.file {
            Some(file) => file.write_all_at(&value, 0),
            None => replace(disk, &self.path, &value).map(|()| self.keep_open(disk)),
        }
    }

    /// Opens the file now if possible, so that later batches do not depend on its permissions.
    pub(super) fn keep_open(&mut self, disk: &dyn Disk) {
        if let Ok(file) = self.open_whole(disk) {
            self.file = file;
        }
    }

    /// Opens the file, unless it is missing or empty.
    fn open_whole(&self, disk: &dyn Disk) -> Result<Option<Box<dyn DiskFile>>, DiskError> {
        let Some(file) = if_found(disk.open(&self.path, OpenMode::Update))? else {
            return Ok(None);
        };
        Ok((file.len_bytes()? != 0).then_some(file))
    }

    /// Recreates the file if it was deleted and there is a value to store. Returns whether the file
    /// was recreated.
    pub(super) fn restore(
        &mut self,
        disk: &dyn Disk,
        value: Option<TxId>,
    ) -> Result<bool, DiskError> {
        if value.is_none() || disk.kind(&self.path)?.is_some() {
            // The file may have been replaced by a copy.
            self.keep_open(disk);
            return Ok(false);
        }
        self.close();
        self.set(disk, value).map(|()| true)
    }

    /// Closes the file, because its directory is about to be renamed or deleted.
    pub(super) fn close(&mut self) {
        self.file = None;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::storage::disk::RealDisk;

    #[test]
    fn jn_112_the_first_line_is_a_java_long() {
        for (content, value) in [
            ("3\n", Some(3)),
            ("3", Some(3)),
            ("-1\n", Some(-1)),
            ("+5\r\nx", Some(5)),
            ("9223372036854775807\n", Some(i64::MAX)),
            ("9223372036854775808\n", None),
            ("", None),
            ("\n3", None),
            (" 3\n", None),
            ("3 \n", None),
            ("x\n", None),
        ] {
            assert_eq!(parse(content.as_bytes()), value, "{content:?}");
        }
    }

    #[test]
    fn jn_112_written_as_text_and_newline_and_garbage_is_an_io_exception() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("last-promised-epoch");
        let mut epoch = PersistentLong::load(&RealDisk, path.clone()).unwrap();
        assert_eq!(epoch.value(), Some(0));
        epoch.set(&RealDisk, 3).unwrap();
        assert_eq!(std::fs::read(&path).unwrap(), b"3\n");
        assert!(!dir.path().join("last-promised-epoch.tmp").exists());
        std::fs::write(&path, "three").unwrap();
        let error = PersistentLong::load(&RealDisk, path).unwrap_err();
        assert_eq!(error.java_class(), "java.io.IOException");
    }

    #[test]
    fn jn_113_committed_txid_file_has_eight_bytes_or_no_value() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("committed-txid");
        let mut committed = BestEffortLong::new(path.clone());
        assert_eq!(committed.read(&RealDisk).unwrap(), None);
        assert!(!path.exists());
        committed.set(&RealDisk, Some(TxId(0x2e2d))).unwrap();
        assert_eq!(std::fs::read(&path).unwrap(), [0, 0, 0, 0, 0, 0, 0x2e, 0x2d]);
        assert_eq!(committed.read(&RealDisk).unwrap(), Some(TxId(0x2e2d)));
        committed.set(&RealDisk, None).unwrap();
        assert_eq!(committed.read(&RealDisk).unwrap(), None);
        std::fs::write(&path, "").unwrap();
        assert_eq!(committed.read(&RealDisk).unwrap(), None);
        for wrong in [1, 7, 9, 100] {
            std::fs::write(&path, vec![0; wrong]).unwrap();
            assert!(committed.read(&RealDisk).unwrap_err().to_string().contains("invalid length"));
        }
    }
}
