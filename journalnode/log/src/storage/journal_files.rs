use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::SystemTime;

use super::disk::{Disk, DiskError, DiskFile, EntryKind, OpenMode, if_found};
use super::error::StorageError;
use super::layout::{Layout, VERSION};
use super::small_files::sync_parent;
use super::upgrade::remove_if_there;
use super::{layout, paxos_file, small_files, version_file};
use crate::editlog;
use crate::editlog::{EditsError, EditsReader, Position, ReadAt, Scan, Survey};
use crate::engine::cache::CachedEdits;
use crate::engine::{EditsQuery, ScanTarget};
use crate::types::{Epoch, PaxosRecord, SegmentFile, StorageInfo, TxId};

/// Read access to a journal's directory. This type also writes the files that are not part of the
/// log, such as downloads and the archiver's report. It is cheap to clone, needs no lock, and can
/// be used while [`JournalStorage`](super::JournalStorage) is writing.
#[derive(Clone, Debug)]
pub struct JournalFiles {
    pub(super) disk: Arc<dyn Disk>,
    pub(super) layout: Arc<Layout>,
}

/// An edits file that was opened for sending. The descriptor stays valid if the file is renamed.
#[derive(Debug)]
pub struct OpenedSegment {
    /// The file's name.
    pub name: String,
    /// Whether the segment is in progress, so that the file may end in padding.
    pub is_in_progress: bool,
    /// The length of the file when it was opened, in bytes.
    pub len: u64,
    /// The open file.
    pub file: Box<dyn DiskFile>,
}

impl ReadAt for dyn DiskFile {
    type Error = DiskError;

    fn read_at(&self, buffer: &mut [u8], offset: u64) -> Result<usize, DiskError> {
        DiskFile::read_at(self, buffer, offset)
    }
}

fn link_tree(disk: &dyn Disk, from: &Path, to: &Path) -> Result<(), DiskError> {
    disk.create_dir(to)?;
    disk.set_permissions(to, 0o700)?;
    for entry in disk.read_dir(from)? {
        let (from, to) = (from.join(&entry.name), to.join(&entry.name));
        match entry.kind {
            EntryKind::Directory => link_tree(disk, &from, &to)?,
            _ => disk.hard_link(&from, &to)?,
        }
    }
    disk.sync_dir(to)
}

impl JournalFiles {
    /// Creates a view of the files in `root`, which need not exist.
    pub fn new(disk: Arc<dyn Disk>, root: PathBuf) -> Self {
        Self { disk, layout: Arc::new(Layout::new(root)) }
    }

    /// Returns the disk that holds the files.
    pub fn disk(&self) -> Arc<dyn Disk> {
        Arc::clone(&self.disk)
    }

    /// Returns the journal's directory: the parent of `current`.
    pub fn root(&self) -> &Path {
        &self.layout.root
    }

    /// Whether this process may create and rename files in `current/`.
    pub fn is_writable(&self) -> bool {
        // Resolving the dot needs search permission, and syncing a directory needs read permission.
        let current = self.layout.current.join(".");
        self.disk.is_writable(&current)
            && !self.disk.is_out_of_inodes(&current)
            && !self.disk.open(&current, OpenMode::Read).is_err_and(|error| error.is_denied())
    }

    /// Returns the edits files in `current/`, as they are now.
    pub fn segments(&self) -> Result<BTreeSet<SegmentFile>, StorageError> {
        Ok(layout::segments(self.disk.as_ref(), &self.layout)?)
    }

    /// Returns the time at which an entry in `current/` last changed, if the file system reports
    /// it.
    pub fn changed_at(&self) -> Option<SystemTime> {
        self.disk.changed_at(&self.layout.current)
    }

    /// Returns the times at which the entries in `current/` and in `paxos/` last changed.
    pub fn changes(&self) -> [Option<SystemTime>; 2] {
        [self.changed_at(), self.disk.changed_at(&self.layout.paxos)]
    }

    /// Returns the VERSION in `current/`, if any, and the edits files. A VERSION that is missing
    /// because of an unfinished upgrade is an error.
    pub fn contents(&self) -> Result<(Option<StorageInfo>, BTreeSet<SegmentFile>), StorageError> {
        let info = match self.current_version() {
            Err(StorageError::Disk(error))
                if error.is_not_found()
                    && self.disk.kind(&self.layout.previous_tmp())?.is_none() =>
            {
                None
            }
            info => Some(info?),
        };
        Ok((info, self.segments()?))
    }

    /// Scans a whole edits file, regardless of its layout version.
    pub fn scan(&self, target: ScanTarget) -> Result<Scan, StorageError> {
        self.scan_up_to(target, None)
    }

    /// Scans an edits file until it reaches transaction `limit` or a later one. This is safe for a
    /// segment that is being written.
    pub fn scan_up_to(
        &self,
        target: ScanTarget,
        limit: Option<TxId>,
    ) -> Result<Scan, StorageError> {
        let path = self.target_path(target)?;
        let file = self.disk.open(&path, OpenMode::Read)?;
        editlog::scan(file.as_ref(), limit).map_err(|error| StorageError::scan(&path, error))
    }

    /// Finds the intact part of a segment, and the cause of any damage.
    pub fn survey(
        &self,
        segment: SegmentFile,
        committed: Option<TxId>,
    ) -> Result<Survey, StorageError> {
        let path = self.target_path(ScanTarget::Segment(segment))?;
        let file = self.disk.open(&path, OpenMode::Read)?;
        editlog::survey(file.as_ref(), segment.first, committed)
            .map_err(|error| StorageError::scan(&path, error))
    }

    fn target_path(&self, target: ScanTarget) -> Result<PathBuf, DiskError> {
        match target {
            ScanTarget::Segment(file) => layout::path_of(self.disk.as_ref(), &self.layout, file),
            ScanTarget::Download { first, epoch } => Ok(self.layout.download(first, epoch)),
        }
    }

    /// Returns the accepted recovery of the segment that starts at `first`, if there is one.
    pub fn paxos(&self, first: TxId) -> Result<Option<PaxosRecord>, StorageError> {
        paxos_file::read(self.disk.as_ref(), &self.layout, first)
    }

    /// Whether the segment downloaded for a recovery exists.
    pub fn download_exists(&self, first: TxId, epoch: Epoch) -> Result<bool, StorageError> {
        Ok(self.disk.kind(&self.layout.download(first, epoch))? == Some(EntryKind::File))
    }

    /// Returns the free space of the file system, in bytes.
    pub fn free_space_bytes(&self) -> Result<u64, StorageError> {
        Ok(self.disk.free_space_bytes(&self.layout.root)?)
    }

    /// Returns the VERSION in `current`, as it is now.
    pub fn current_version(&self) -> Result<StorageInfo, StorageError> {
        version_file::read(self.disk.as_ref(), &self.layout.root, &self.layout.version())
    }

    /// Returns the VERSION in `previous`; `None` if `previous` does not exist.
    pub fn previous_version(&self) -> Result<Option<StorageInfo>, StorageError> {
        if self.disk.kind(&self.layout.previous)?.is_none() {
            return Ok(None);
        }
        let path = self.layout.previous.join(VERSION);
        version_file::read(self.disk.as_ref(), &self.layout.root, &path).map(Some)
    }

    /// Opens an edits file to send it.
    pub fn open_segment(&self, file: SegmentFile) -> Result<OpenedSegment, StorageError> {
        let name = layout::name_of(self.disk.as_ref(), &self.layout, file)?;
        let is_in_progress = file.is_in_progress();
        let file = self.disk.open(&self.layout.current.join(&name), OpenMode::Read)?;
        Ok(OpenedSegment { name, is_in_progress, len: file.len_bytes()?, file })
    }

    /// Reads the stored report of an archiver.
    pub fn backup_report(&self) -> Result<Option<Vec<u8>>, DiskError> {
        const LIMIT_BYTES: usize = 64 << 10;
        small_files::read(self.disk.as_ref(), &self.layout.backup_report(), LIMIT_BYTES)
    }

    /// Replaces the stored report of an archiver.
    pub fn write_backup_report(&self, content: &[u8]) -> Result<(), DiskError> {
        small_files::replace(self.disk.as_ref(), &self.layout.backup_report(), content)
    }

    /// Hard-links all files of `current` into a sibling directory, unless that directory exists.
    pub fn keep_copy(&self, restore_ms: u64) -> Result<PathBuf, StorageError> {
        let (disk, copy) =
            (self.disk.as_ref(), layout::before_restore(&self.layout.root, restore_ms));
        if disk.kind(&copy)?.is_none() {
            let unfinished = layout::with_suffix(&copy, ".tmp");
            remove_if_there(disk, &unfinished)?;
            link_tree(disk, &self.layout.current, &unfinished)?;
            disk.rename(&unfinished, &copy)?;
        }
        sync_parent(disk, &copy)?;
        Ok(copy)
    }

    /// Creates `edits.sync/`, where fetched segments wait to be installed. Returns false if the
    /// directory already existed.
    pub fn create_sync_dir(&self) -> Result<bool, StorageError> {
        let directory = self.layout.edits_sync();
        let missing = self.disk.kind(&directory)?.is_none();
        if missing {
            self.disk.create_dir_all(&directory)?;
        }
        Ok(missing)
    }

    /// Removes `edits.sync/` with its content, if it exists.
    pub fn remove_sync_dir(&self) -> Result<(), StorageError> {
        Ok(remove_if_there(self.disk.as_ref(), &self.layout.edits_sync())?)
    }

    /// Creates or truncates the file in `edits.sync/` that a segment is fetched into.
    pub fn create_synced(&self, file: SegmentFile) -> Result<DownloadFile, StorageError> {
        self.create_sync_dir()?;
        Ok(DownloadFile::create(self.disk.clone(), self.layout.synced(file))?)
    }

    /// Reads a fetched segment and verifies that its content matches its name.
    pub fn verify_synced(&self, file: SegmentFile) -> Result<(), StorageError> {
        self.verify(&self.layout.synced(file), file)
    }

    fn verify(&self, path: &Path, file: SegmentFile) -> Result<(), StorageError> {
        let opened = self.disk.open(path, OpenMode::Read)?;
        let (first, last) = file.bounds();
        editlog::verify(opened.as_ref(), first, last)
            .map(|_| ())
            .map_err(|flaw| StorageError::flaw(path, flaw))
    }

    /// Removes a fetched segment that is not wanted.
    pub fn remove_synced(&self, file: SegmentFile) -> Result<(), StorageError> {
        if_found(self.disk.remove_file(&self.layout.synced(file)))?;
        Ok(())
    }

    /// Creates or truncates the file that receives a peer's copy of a damaged segment.
    pub fn create_copy(
        &self,
        file: SegmentFile,
        peer: usize,
    ) -> Result<DownloadFile, StorageError> {
        self.create_sync_dir()?;
        Ok(DownloadFile::create(self.disk.clone(), self.layout.copy(file, peer))?)
    }

    /// Reads a peer's copy and verifies that its content matches its name.
    pub fn verify_copy(&self, file: SegmentFile, peer: usize) -> Result<(), StorageError> {
        self.verify(&self.layout.copy(file, peer), file)
    }

    /// Opens a peer's copy of a damaged segment.
    pub fn open_copy(&self, file: SegmentFile, peer: usize) -> Result<OpenedSegment, StorageError> {
        let path = self.layout.copy(file, peer);
        let opened = self.disk.open(&path, OpenMode::Read)?;
        Ok(OpenedSegment {
            name: path.display().to_string(),
            is_in_progress: file.is_in_progress(),
            len: opened.len_bytes()?,
            file: opened,
        })
    }

    /// Selects a peer's copy as the replacement for the damaged segment.
    pub fn choose_copy(&self, file: SegmentFile, peer: usize) -> Result<(), StorageError> {
        Ok(self.disk.rename(&self.layout.copy(file, peer), &self.layout.good_copy(file))?)
    }

    /// Removes the remaining copies of a segment that were downloaded from peers.
    pub fn remove_copies(&self, file: SegmentFile, peers: usize) -> Result<(), StorageError> {
        let copies = (0..peers).map(|peer| self.layout.copy(file, peer));
        for path in copies.chain([self.layout.good_copy(file)]) {
            if_found(self.disk.remove_file(&path))?;
        }
        Ok(())
    }

    /// Creates or truncates the file that a recovery downloads into.
    pub fn create_download(&self, first: TxId, epoch: Epoch) -> Result<DownloadFile, StorageError> {
        let path = self.layout.download(first, epoch);
        Ok(DownloadFile::create(self.disk.clone(), path)?)
    }
}

/// The result of reading edits files.
#[derive(Debug)]
pub struct EditsRead {
    /// The transactions that were read; empty if the first transaction could not be read.
    pub edits: CachedEdits,
    /// The position of the next transaction, at which a later read can resume.
    pub next: Option<Position>,
    /// The error that caused fewer edits to be read than requested, if any.
    pub flaw: Option<StorageError>,
}

impl JournalFiles {
    /// Reads and verifies consecutive transactions, across as many segments as necessary. `hint`
    /// may give the starting position in the first segment.
    pub fn read_edits(&self, query: &EditsQuery, hint: Option<Position>) -> EditsRead {
        let mut reader = EditsReader::new(query.since, query.max, query.max_bytes);
        let (mut next, mut flaw) = (None, None);
        for file in &query.segments {
            match self.read_segment(&mut reader, query, *file, hint) {
                Ok(position) => next = Some(position),
                Err(error) => {
                    flaw = Some(error);
                    break;
                }
            }
            if reader.is_full() {
                break;
            }
        }
        let (count, log) = reader.into_log();
        EditsRead { edits: CachedEdits { count, edit_log: log.into() }, next, flaw }
    }

    fn read_segment(
        &self,
        reader: &mut EditsReader,
        query: &EditsQuery,
        segment: SegmentFile,
        hint: Option<Position>,
    ) -> Result<Position, StorageError> {
        let path = layout::path_of(self.disk.as_ref(), &self.layout, segment)?;
        let file = self.disk.open(&path, OpenMode::Read)?;
        let last = segment.last.map_or(query.up_to, |last| last.min(query.up_to));
        let read = reader.read(file.as_ref(), segment.first, last, hint);
        read.map_err(|flaw: EditsError<DiskError>| match flaw {
            EditsError::Read(error) => error.into(),
            other => StorageError::corrupt(&path, other.to_string()),
        })
    }
}

/// A segment that is being downloaded from a peer into `edits_inprogress_<first>.epoch=<epoch>` or
/// into `edits.sync/`. The file is removed if this value is dropped before
/// [`DownloadFile::finish`].
#[derive(Debug)]
pub struct DownloadFile {
    disk: Arc<dyn Disk>,
    path: PathBuf,
    file: Box<dyn DiskFile>,
    len: u64,
    finished: bool,
}

impl DownloadFile {
    pub(super) fn create(disk: Arc<dyn Disk>, path: PathBuf) -> Result<Self, DiskError> {
        let file = disk.open(&path, OpenMode::Truncate { sync_on_write: false })?;
        Ok(Self { disk, path, file, len: 0, finished: false })
    }

    /// Returns the path of the file.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Returns the number of bytes that have arrived.
    pub fn len_bytes(&self) -> u64 {
        self.len
    }

    /// Appends a chunk.
    pub fn write(&mut self, piece: &[u8]) -> Result<(), DiskError> {
        self.file.write_all_at(piece, self.len)?;
        self.len += piece.len() as u64;
        Ok(())
    }

    /// Makes the file durable and keeps it.
    pub fn finish(mut self) -> Result<(), DiskError> {
        self.file.sync_all()?;
        sync_parent(self.disk.as_ref(), &self.path)?;
        self.finished = true;
        Ok(())
    }
}

impl Drop for DownloadFile {
    fn drop(&mut self) {
        if !self.finished
            && let Err(error) = self.disk.remove_file(&self.path)
        {
            tracing::warn!(%error, "cannot remove an incomplete download");
        }
    }
}
