//! Appends to the in-progress segment, with one sync per batch.
//!
//! If dozens of journals share a disk, a single sync for several journals would save a lot of CPU
//! time. The following ways to share a sync between journals were considered and rejected:
//!
//! - Write out the pages of all files (`sync_file_range` or direct I/O), and then flush the disk
//!   cache by syncing one file. If a file's blocks have moved since its last sync, a power failure
//!   loses acknowledged edits. A copy with `cp --reflink` is enough to move the blocks, and newer
//!   versions of `cp` use reflinks by default on XFS.
//! - Call `syncfs`. The call also waits for everything that other programs have written, such as a
//!   NameNode's fsimage. Before Linux 5.8, `syncfs` also does not report write errors.
//! - Use one shared log for all journals. After a power failure, Hadoop's JournalNode and earlier
//!   versions of `journalnode` would not find the edits.
#![cfg_attr(not(feature = "testing"), expect(unreachable_pub, reason = "exported only to tests"))]

use std::path::{Path, PathBuf};

use bytes::Bytes;

use super::disk::{Disk, DiskError, DiskFile, OpenMode};
use super::error::{AppendFault, AppendPhase, StorageError};
use super::layout::with_suffix;
use super::small_files::{sync_new_file, sync_parent};
use crate::editlog::{HEADER_BYTES, OP_INVALID, Record, Records, encode_header};
use crate::types::{LayoutVersion, TxId};

/// The unit by which a segment file grows, in bytes (`MIN_PREALLOCATION_LENGTH`).
pub const PREALLOCATION_BYTES: usize = 1024 * 1024;

/// The largest step by which a long segment grows, in bytes. Larger steps help because each
/// extension makes the writer wait for a file system commit.
const MAX_GROWTH_BYTES: u64 = 8 * PREALLOCATION_BYTES as u64;

/// A segment grows by more than the minimum only if at least this many batches of the current size
/// fit into the new space. This keeps the slower, larger extensions rare.
const MIN_BATCHES_PER_GROWTH: u64 = 100;

/// Batches of at least this many bytes extend the file without preallocation. At that size, writing
/// padding and then overwriting it takes longer than a file system commit.
const PADDED_BATCH_BYTES: usize = 256 * 1024;

static PADDING: [u8; 256 * 1024] = [OP_INVALID; 256 * 1024];

/// The maximum amount of padding in a file, in bytes.
pub const LONGEST_PADDING_BYTES: u64 = MAX_GROWTH_BYTES + PREALLOCATION_BYTES as u64;

/// The maximum amount of unsynced data in a segment, in bytes. At startup, this bounds the region
/// in which an earlier process may have lost data (see `rewrite_unsynced::settle`).
pub(super) const UNSYNCED_LIMIT_BYTES: u64 = 8 * 1024 * 1024;

/// The segment that is being written (`EditLogFileOutputStream`).
///
/// An append is one `pwrite` into preallocated space, followed by one `fdatasync`, which has no
/// metadata to write because the length is unchanged. A large batch extends the file instead.
///
/// Space is not preallocated in a background thread, because `fdatasync` waits for all dirty pages
/// of the file and for the file system commit, whichever thread caused them. `O_DIRECT` is not used
/// because it takes 50% longer for small batches, and readers would have to fetch the pages from
/// the disk.
#[derive(Debug)]
pub struct SegmentWriter {
    path: PathBuf,
    file: Box<dyn DiskFile>,
    sync_on_write: bool,
    /// Whether the descriptor was opened with `O_DSYNC`, so that the kernel syncs each write.
    synced_by_kernel: bool,
    /// The offset of the next batch.
    offset: u64,
    /// The offset up to which the file is known to be durable.
    durable: u64,
    /// The length of the file.
    len: u64,
    /// The offset of the last batch; the length of the header if none was written.
    last_batch: u64,
}

impl SegmentWriter {
    /// Creates or truncates the file, and writes the header and the padding. On return, the content
    /// and the name are durable, so no batch is ever acknowledged in a file that a crash could
    /// lose.
    pub fn create(
        disk: &dyn Disk,
        path: PathBuf,
        layout_version: LayoutVersion,
        sync_on_write: bool,
    ) -> Result<Self, DiskError> {
        let file = disk.open(&path, OpenMode::Truncate { sync_on_write })?;
        let mut begin = vec![OP_INVALID; PREALLOCATION_BYTES];
        begin[..HEADER_BYTES].copy_from_slice(&encode_header(layout_version));
        file.fill_at(&begin, 0)?;
        sync_new_file(file.as_ref())?;
        sync_parent(disk, &path)?;
        let offset = HEADER_BYTES as u64;
        let len = PREALLOCATION_BYTES as u64;
        Ok(Self {
            path,
            file,
            sync_on_write,
            synced_by_kernel: sync_on_write,
            offset,
            durable: offset,
            len,
            last_batch: offset,
        })
    }

    /// Resumes writing a file that another process wrote and synced. Fails if the file does not
    /// match the description that the other process handed over.
    pub(super) fn resume(
        disk: &dyn Disk,
        path: PathBuf,
        segment: &ExportedSegment,
        sync_on_write: bool,
    ) -> Result<Self, StorageError> {
        let file = disk.open(&path, OpenMode::Update)?;
        segment.check(file.as_ref(), &path)?;
        let ExportedSegment { offset, len, last_batch, .. } = *segment;
        let durable = offset;
        let synced_by_kernel = false;
        Ok(Self { path, file, sync_on_write, synced_by_kernel, offset, durable, len, last_batch })
    }

    /// Returns the offset of the next batch, the length of the file, and the offset of the last
    /// batch.
    pub fn offsets(&self) -> (u64, u64, u64) {
        (self.offset, self.len, self.last_batch)
    }

    /// Returns the path of the file.
    pub(super) fn path(&self) -> &Path {
        &self.path
    }

    /// Whether the path still refers to the open file.
    pub(super) fn is_in_place(&self, disk: &dyn Disk) -> bool {
        disk.open(&self.path, OpenMode::Read).is_ok_and(|file| file.is_same(self.file.as_ref()))
    }

    /// Whether the path refers to an earlier or identical copy of the open file. Programs such as
    /// rsync leave such a copy, which would miss all later batches. A file with other content may
    /// be an operator's repair.
    pub(super) fn is_replaced_by_copy(&self, disk: &dyn Disk) -> bool {
        self.replacement(disk)
            .is_some_and(|file| is_copy_of(file.as_ref(), self.file.as_ref()).unwrap_or(false))
    }

    /// Returns the file at the segment's path, if that file is known not to be the open file.
    pub(super) fn replacement(&self, disk: &dyn Disk) -> Option<Box<dyn DiskFile>> {
        let file = disk.open(&self.path, OpenMode::Read).ok()?;
        (file.descriptor().is_some() && !file.is_same(self.file.as_ref())).then_some(file)
    }

    /// Whether the open file has no name anywhere, so that its content is lost when it is closed.
    pub(super) fn is_unlinked(&self) -> bool {
        let status = self.file.descriptor().and_then(|file| rustix::fs::fstat(file).ok());
        status.is_some_and(|status| status.st_nlink == 0)
    }

    /// Recreates the file after it was deleted. Its content remains readable through the open
    /// descriptor.
    pub fn restore(&mut self, disk: &dyn Disk) -> Result<(), DiskError> {
        let copy = with_suffix(&self.path, ".tmp");
        let file = disk.open(&copy, OpenMode::Truncate { sync_on_write: self.sync_on_write })?;
        let copied = copy_content(self.file.as_ref(), file.as_ref(), 0)
            .and_then(|()| file.sync_all())
            .and_then(|()| disk.rename(&copy, &self.path));
        if let Err(error) = copied {
            let _ = disk.remove_file(&copy);
            return Err(error);
        }
        (self.file, self.synced_by_kernel) = (file, self.sync_on_write);
        self.durable = self.offset;
        sync_parent(disk, &self.path)
    }

    /// Appends a batch.
    pub fn append(&mut self, records: &Bytes, sync: bool) -> Result<(), AppendFailure> {
        let end = self.offset + records.len() as u64;
        self.write(records)?;
        (self.last_batch, self.offset) = (self.offset, end);
        if sync || self.sync_on_write { self.sync() } else { Ok(()) }
    }

    /// Writes the records, and syncs in between if too much data would be unsynced. That happens
    /// only for a huge batch, or for many batches that a quorum already has.
    fn write(&mut self, records: &[u8]) -> Result<(), AppendFailure> {
        let mut at = self.offset;
        let mut synced = self.durable;
        for piece in records.chunks(UNSYNCED_LIMIT_BYTES as usize) {
            let end = at + piece.len() as u64;
            if end - synced > UNSYNCED_LIMIT_BYTES && at > synced {
                self.sync_file()?;
                // `durable` stays at a batch boundary, so that no partial batch is kept after a
                // failure.
                (self.durable, synced) = (self.offset, at);
            }
            let during = self.write_phase();
            self.preallocate(end, records.len())
                .and_then(|()| self.file.write_all_at(piece, at))
                .map_err(|source| AppendFailure { during, source })?;
            (at, self.len) = (end, self.len.max(end));
        }
        Ok(())
    }

    /// Returns the phase of a failed write. With `O_DSYNC` it may be a failed sync.
    fn write_phase(&self) -> AppendPhase {
        if self.synced_by_kernel { AppendPhase::Sync } else { AppendPhase::Write }
    }

    /// Makes all written batches durable.
    pub(super) fn sync(&mut self) -> Result<(), AppendFailure> {
        if self.durable == self.offset {
            return Ok(());
        }
        self.sync_file()?;
        self.durable = self.offset;
        Ok(())
    }

    /// Does the same I/O as an append, but writes only one byte of padding.
    pub(super) fn test_disk(&mut self) -> Result<(), AppendFailure> {
        self.write(&[OP_INVALID])?;
        self.sync_file()?;
        self.durable = self.offset;
        Ok(())
    }

    fn sync_file(&self) -> Result<(), AppendFailure> {
        if self.synced_by_kernel {
            return Ok(());
        }
        let during = AppendPhase::Sync;
        self.file.sync_data().map_err(|source| AppendFailure { during, source })
    }

    /// Truncates the padding.
    pub(super) fn trim(&mut self) -> Result<(), DiskError> {
        self.file.set_len(self.offset)?;
        self.len = self.offset;
        Ok(())
    }

    /// Repairs the file after a failure; returns the writer if it can continue.
    pub(super) fn recover(
        mut self,
        disk: &dyn Disk,
        failure: AppendFailure,
    ) -> (Option<Self>, StorageError) {
        let AppendFailure { during, source } = failure;
        let tail_restored = match during {
            AppendPhase::Write => self.cut_torn_batch(),
            AppendPhase::Sync => self.cut_to_durable(disk),
        };
        let still_open = tail_restored && during == AppendPhase::Write;
        let fault = AppendFault { during, tail_restored, still_open };
        (still_open.then_some(self), StorageError::Append { fault, source })
    }

    /// Removes the partial batch left by a failed write. No other batch can be affected, so the
    /// earlier batches are kept and synced.
    fn cut_torn_batch(&mut self) -> bool {
        let cut = self.file.set_len(self.offset).and_then(|()| self.file.sync_all());
        if cut.is_ok() {
            (self.len, self.durable) = (self.offset, self.offset);
        }
        cut.is_ok()
    }

    /// Truncates the file to its durable part. After a failed sync, it is unknown which pages the
    /// kernel dropped, and the kernel reports the error only once per descriptor. This function
    /// therefore uses a new descriptor and trusts only `durable`.
    fn cut_to_durable(&mut self, disk: &dyn Disk) -> bool {
        disk.open(&self.path, OpenMode::Update)
            .and_then(|file| file.set_len(self.durable).and_then(|()| file.sync_all()))
            .is_ok()
    }

    /// Extends the padding in whole units until `end` fits (`preallocate`). If the disk has room,
    /// the file may grow by up to half of its current length.
    fn preallocate(&mut self, end: u64, batch_bytes: usize) -> Result<(), DiskError> {
        if end <= self.len || batch_bytes >= PADDED_BATCH_BYTES {
            return Ok(());
        }
        let goal = self.grown(end, batch_bytes as u64);
        while self.len < goal {
            let missing = usize::try_from(goal - self.len).unwrap_or(usize::MAX);
            let padding = &PADDING[..PADDING.len().min(missing)];
            match self.file.fill_at(padding, self.len) {
                Ok(()) => self.len += padding.len() as u64,
                // The batch fits, and further padding is only an optimization. With `O_DSYNC`, the
                // error may be a failed sync and must not be ignored.
                Err(_) if self.len >= end && !self.sync_on_write => {
                    return self.file.set_len(self.len);
                }
                Err(error) => return Err(error),
            }
        }
        Ok(())
    }

    fn grown(&self, end: u64, batch_bytes: u64) -> u64 {
        let unit = PREALLOCATION_BYTES as u64;
        let growth = (self.len / 2).min(MAX_GROWTH_BYTES);
        let wished =
            if batch_bytes * MIN_BATCHES_PER_GROWTH <= growth { self.len + growth } else { end };
        end.max(wished).div_ceil(unit) * unit
    }
}

/// The error from a failed append, before any attempt to repair the file.
#[derive(Debug)]
pub struct AppendFailure {
    during: AppendPhase,
    source: DiskError,
}

/// A description of the open segment, handed over by the process that wrote it. The whole segment
/// is synced.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ExportedSegment {
    /// The first transaction of the segment.
    pub first: TxId,
    /// The layout version in the segment's header.
    pub layout_version: LayoutVersion,
    /// The last transaction written.
    pub last: Option<TxId>,
    /// The offset of the next batch, in bytes.
    pub offset: u64,
    /// The length of the file, padding included, in bytes.
    pub len: u64,
    /// The offset of the last batch, in bytes; the length of the header if there is no batch.
    pub last_batch: u64,
}

impl ExportedSegment {
    /// Verifies that the file matches this description: its length, its header, and its last batch,
    /// which must end at `offset` and be followed only by padding.
    pub(super) fn check(
        &self,
        file: &(dyn DiskFile + 'static),
        path: &Path,
    ) -> Result<(), StorageError> {
        let len = file.len_bytes()?;
        if len != self.len {
            return Err(differs(path, format!("the file has {len} bytes instead of {}", self.len)));
        }
        let possible = HEADER_BYTES as u64 <= self.last_batch
            && self.last_batch <= self.offset
            && self.offset <= self.len
            && (self.last_batch == self.offset) == self.last.is_none();
        if !possible {
            return Err(differs(path, "the reported offset of the last batch is invalid"));
        }
        let records = Records::open(file)?.map_err(|fault| differs(path, fault.to_string()))?;
        let mut records = records.until_damage();
        if records.layout_version() != self.layout_version {
            return Err(differs(path, "the file header has a different layout version"));
        }
        records.seek(self.last_batch);
        self.check_end(&mut records, path)
    }

    fn check_end(
        &self,
        records: &mut Records<'_, dyn DiskFile>,
        path: &Path,
    ) -> Result<(), StorageError> {
        let misplaced =
            || differs(path, "the file does not end with the last batch that was written");
        let mut last = None;
        while records.offset() < self.offset {
            match records.next_record()? {
                Some(Record::Op { txid, .. }) => last = Some(TxId(txid)),
                _ => return Err(misplaced()),
            }
        }
        match records.next_record()? {
            Some(Record::Padding { offset, stray: None, .. })
                if offset == self.offset && last == self.last =>
            {
                Ok(())
            }
            _ => Err(misplaced()),
        }
    }
}

fn differs(path: &Path, reason: impl Into<String>) -> StorageError {
    StorageError::corrupt(path, reason)
}

/// The size of the chunk that is copied at once, in bytes.
const PIECE_BYTES: usize = 1024 * 1024;

/// Whether each byte of `copy` is padding, or equals that byte of `original`.
fn is_copy_of(copy: &dyn DiskFile, original: &dyn DiskFile) -> Result<bool, DiskError> {
    let mut copied = vec![0; PIECE_BYTES];
    let mut offset = 0;
    loop {
        let read = copy.read_at(&mut copied, offset)?;
        if read == 0 {
            return Ok(true);
        }
        let mut written = vec![OP_INVALID; read];
        original.read_at(&mut written, offset)?;
        if copied.iter().zip(written).any(|(found, byte)| *found != byte && *found != OP_INVALID) {
            return Ok(false);
        }
        offset += read as u64;
    }
}

pub(super) fn copy_content(
    from: &dyn DiskFile,
    to: &dyn DiskFile,
    begin: u64,
) -> Result<(), DiskError> {
    let mut piece = vec![0; PIECE_BYTES];
    let mut offset = begin;
    loop {
        match from.read_at(&mut piece, offset)? {
            0 => return Ok(()),
            read => {
                to.write_all_at(&piece[..read], offset)?;
                offset += read as u64;
            }
        }
    }
}
