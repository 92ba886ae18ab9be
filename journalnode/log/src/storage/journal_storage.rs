//! The writer of a journal directory, locked by `in_use.lock` (`StorageDirectory.lock`).

mod clean_shutdown;
mod deleted_files;

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::os::fd::OwnedFd;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Instant, SystemTime};

use bytes::Bytes;

use super::disk::{Disk, DiskError, DiskFile, DiskOperation, HeldLock, LockAttempt, OpenMode};
use super::error::StorageError;
use super::finalized_segments::Purged;
use super::format::StorageOptions;
use super::journal_files::JournalFiles;
use super::layout::{
    COMMITTED_TXID, LAST_PROMISED_EPOCH, LAST_WRITER_EPOCH, Layout, VERSION, with_suffix,
};
use super::segment_writer::{AppendFailure, ExportedSegment, SegmentWriter};
use super::small_files::{self, BestEffortLong, PersistentLong};
use super::{
    finalized_segments, format, layout, paxos_file, rewrite_unsynced, upgrade, version_file,
};
use crate::engine::{Contents, Effect, Outcome, Rejoin};
use crate::types::{Epoch, LayoutVersion, PaxosRecord, SegmentFile, StorageInfo, TxId};

/// Write access to a journal's directory. This type holds `in_use.lock`, the open segment and the
/// metadata files (such as VERSION and the epoch files). It has one owner, and every call blocks.
///
/// Dropping the storage removes the lock file. It never finalizes or truncates the open segment,
/// which the next writer recovers.
#[derive(Debug)]
pub struct JournalStorage {
    disk: Arc<dyn Disk>,
    layout: Arc<Layout>,
    options: StorageOptions,
    /// `None` while the directory does not exist.
    lock: Option<Box<dyn HeldLock>>,
    /// An open descriptor of `current`. While it is open, no other directory can reuse its inode.
    current: Option<Box<dyn DiskFile>>,
    info: Option<StorageInfo>,
    promised: PersistentLong,
    writer: PersistentLong,
    committed: BestEffortLong,
    /// The accepted recoveries in `paxos/`.
    accepted: BTreeMap<TxId, PaxosRecord>,
    segment: Option<SegmentWriter>,
    /// The most recently closed segment, if its padding was removed.
    trimmed: Option<PathBuf>,
    purged: Purged,
    /// The files that were recreated after an external deletion. The set is cleared by any effect
    /// that may add, rename or remove a file.
    restored: BTreeSet<String>,
}

impl JournalStorage {
    /// Reads the directory `root`, after completing any operation that a crash interrupted. The
    /// directory is locked if it exists, and is never created.
    pub fn open(
        disk: Arc<dyn Disk>,
        root: PathBuf,
        options: StorageOptions,
    ) -> Result<(Self, Contents), StorageError> {
        let layout = Arc::new(Layout::new(root));
        let mut held = None;
        let mut info = None;
        let mut segments = BTreeSet::new();
        if upgrade::is_usable(disk.as_ref(), &layout)? {
            held = Some(lock(disk.as_ref(), &layout)?);
            clean_shutdown::remove(disk.as_ref(), &layout)?;
            let is_formatted = upgrade::recover(disk.as_ref(), &layout)?;
            segments = layout::segments(disk.as_ref(), &layout)?;
            if is_formatted {
                rewrite_unsynced::settle(disk.as_ref(), &layout, &segments)?;
                info = Some(read_version(disk.as_ref(), &layout, (options.now)())?);
            }
        }
        let storage = Self { lock: held, ..Self::unlocked(disk, layout, options, info)? };
        storage.with_contents(segments)
    }

    /// Restores a missing cluster ID ([`StorageError::NoClusterId`]) from another VERSION file of
    /// the same namespace. The journal must not be open in any process.
    pub fn restore_cluster_id(
        disk: &dyn Disk,
        root: PathBuf,
        from: &Path,
    ) -> Result<StorageInfo, StorageError> {
        let layout = Layout::new(root);
        let _lock = lock(disk, &layout)?;
        version_file::restore_cluster_id(disk, &layout, from, SystemTime::now())
    }

    /// Creates a storage object from the metadata files (such as VERSION and the epoch files), with
    /// no open segment.
    fn unlocked(
        disk: Arc<dyn Disk>,
        layout: Arc<Layout>,
        options: StorageOptions,
        info: Option<StorageInfo>,
    ) -> Result<Self, StorageError> {
        let (promised, writer) = load_epochs(disk.as_ref(), &layout)?;
        let committed = BestEffortLong::new(layout.current.join(COMMITTED_TXID));
        let accepted = paxos_file::read_all(disk.as_ref(), &layout);
        let current = disk.open(&layout.current, OpenMode::Read).ok();
        let lock = None;
        let segment = None;
        let trimmed = None;
        let purged = Purged::default();
        Ok(Self {
            disk,
            layout,
            options,
            lock,
            current,
            info,
            promised,
            writer,
            committed,
            accepted,
            segment,
            trimmed,
            purged,
            restored: BTreeSet::new(),
        })
    }

    fn with_contents(
        mut self,
        segments: BTreeSet<SegmentFile>,
    ) -> Result<(Self, Contents), StorageError> {
        let contents = self.contents(segments)?;
        Ok((self, contents))
    }

    /// Takes over a directory whose lock another process holds and has shared with this process.
    /// Nothing on disk is changed, whether or not the directory matches the state that the other
    /// process reported.
    pub fn resume(
        disk: Arc<dyn Disk>,
        root: PathBuf,
        options: StorageOptions,
        shared_lock: OwnedFd,
        open: Option<&ExportedSegment>,
    ) -> Result<(Self, Contents), StorageError> {
        let layout = Arc::new(Layout::new(root));
        let lock = require_held(disk.adopt_lock(&layout.lock(), shared_lock)?, &layout)?;
        let info = match upgrade::is_formatted(disk.as_ref(), &layout)? {
            true => Some(version_file::read(disk.as_ref(), &layout.root, &layout.version())?),
            false => None,
        };
        let segment = open.map(|segment| {
            let path = layout.segment(SegmentFile::in_progress(segment.first));
            SegmentWriter::resume(disk.as_ref(), path, segment, options.sync_on_write)
        });
        let segment = segment.transpose()?;
        let segments = layout::segments(disk.as_ref(), &layout)?;
        let mut unlocked = Self::unlocked(disk, layout, options, info)?;
        unlocked.committed.keep_open(unlocked.disk.as_ref());
        Self { lock: Some(lock), segment, ..unlocked }.with_contents(segments)
    }

    /// Syncs unsynced edits, and returns the offset of the next batch, the length of the file, and
    /// the offset of the last batch. Returns `None` if no segment is open.
    pub fn settle(&mut self) -> Result<Option<(u64, u64, u64)>, StorageError> {
        let Some(segment) = self.segment.as_mut() else { return Ok(None) };
        match segment.sync() {
            Ok(()) => Ok(Some(segment.offsets())),
            Err(failure) => Err(self.recover_segment(failure)),
        }
    }

    /// Writes and syncs the open segment without changing its edits, or else a scratch file. A node
    /// may lack an open segment just because its disk has failed.
    pub fn test_disk(&mut self) -> Result<(), StorageError> {
        if let Some(segment) = self.segment.as_mut() {
            return segment.test_disk().map_err(|failure| self.recover_segment(failure));
        }
        if self.info.is_some() {
            let path = self.layout.root.join("disk-test");
            small_files::replace(&*self.disk, &path, b"test")?;
            self.disk.remove_file(&path)?;
        }
        Ok(())
    }

    /// Returns a descriptor of the lock for another process; `None` if nothing is locked.
    pub fn share_lock(&self) -> io::Result<Option<OwnedFd>> {
        self.lock.as_ref().map(|lock| lock.share()).transpose()
    }

    /// Releases everything without touching any file, because another process has taken over.
    pub fn leave(mut self) {
        if let Some(lock) = &mut self.lock {
            lock.leave();
        }
    }

    /// Makes this process the owner of the adopted lock.
    pub fn take_up_lock(&mut self) -> io::Result<()> {
        self.lock.as_mut().map_or(Ok(()), |lock| lock.take_up(&owner()))
    }

    /// Returns a handle for reading the journal's files.
    pub fn files(&self) -> JournalFiles {
        JournalFiles { disk: self.disk.clone(), layout: self.layout.clone() }
    }

    /// Removes the lock file and releases the lock.
    pub fn close(self) {}

    /// Deletes the next segment that a purge has scheduled for deletion, unless `is_listed` returns
    /// true for it. Returns false if no segment was left.
    pub fn delete_purged(&mut self, is_listed: impl Fn(SegmentFile) -> bool) -> bool {
        self.purged.delete_next(self.disk.as_ref(), &self.layout, is_listed)
    }

    /// Whether a purge has left segments that are still to be deleted.
    pub fn has_purged_segments(&self) -> bool {
        !self.purged.is_empty()
    }

    /// Makes one effect durable.
    pub fn apply(&mut self, effect: &Effect) -> Result<Outcome, StorageError> {
        if effect.changes_names() {
            self.restored.clear();
        }
        match effect {
            Effect::NoteIpcSerial(_)
            | Effect::NoteHighestWritten(_)
            | Effect::NoteDamaged { .. }
            | Effect::NoteSound(_) => {}
            Effect::PromiseEpoch(epoch) => self.promised.set(self.disk.as_ref(), epoch.0)?,
            Effect::SetWriterEpoch(epoch) => self.writer.set(self.disk.as_ref(), epoch.0)?,
            Effect::SetCommittedTxId(txid) => {
                self.committed.set(self.disk.as_ref(), Some(*txid))?;
            }
            Effect::OpenSegment { first, layout_version } => {
                self.open_segment(*first, *layout_version)?;
            }
            Effect::Append { records, sync, .. } => return self.append(records, *sync),
            Effect::AbortSegment => self.close_segment(false)?,
            Effect::CloseSegment => self.close_segment(true)?,
            Effect::FinalizeSegment { first, last } => self.finalize_segment(*first, *last)?,
            Effect::MoveAsideEmpty(file) => self.move_aside(*file, ".empty")?,
            Effect::MoveAsideStale(file) => self.move_aside(*file, ".stale")?,
            Effect::DeletePaxos(first) => self.delete_paxos(*first)?,
            Effect::WritePaxos(record) => {
                paxos_file::write(self.disk.as_ref(), &self.layout, record)?;
                self.accepted.insert(record.segment.start, *record);
            }
            Effect::InstallDownload { first, epoch } => self.install_download(*first, *epoch)?,
            Effect::InstallSynced { first, last } => self.install_synced(*first, *last)?,
            Effect::ReplaceDamaged { first, last, .. } => {
                let file = SegmentFile::finalized(*first, *last);
                finalized_segments::replace(self.disk.as_ref(), &self.layout, file)?;
            }
            _ => return self.apply_to_directory(effect),
        }
        Ok(Outcome::Done)
    }

    /// Applies an effect that changes the whole directory. The directory is then read again.
    fn apply_to_directory(&mut self, effect: &Effect) -> Result<Outcome, StorageError> {
        let disk = self.disk.clone();
        let layout = self.layout.clone();
        let disk = disk.as_ref();
        match effect {
            Effect::Purge { min_to_keep, last_opened } => {
                let (left, purged) =
                    finalized_segments::purge(disk, &layout, *min_to_keep, *last_opened)?;
                self.purged = purged;
                self.accepted.retain(|first, _| first >= min_to_keep);
                return Ok(Outcome::Reloaded(self.contents(left)?));
            }
            Effect::Discard { from } => finalized_segments::discard(disk, &layout, *from)?,
            Effect::Format { info, force } => self.format(info, *force)?,
            Effect::Rejoin(request) => self.rejoin(request)?,
            Effect::PreUpgrade => {
                self.committed.close();
                upgrade::pre_upgrade(disk, &layout)?;
                // At this point, Hadoop's JournalNode still treats the journal as formatted, and
                // uses the epochs that it has in memory.
            }
            Effect::Upgrade(info) => {
                self.committed.close();
                upgrade::upgrade(disk, &layout, info, (self.options.now)())?;
                self.reload()?;
            }
            Effect::Rollback => {
                self.committed.close();
                upgrade::rollback(disk, &layout)?;
                self.reload()?;
            }
            Effect::FinalizeUpgrade => {
                upgrade::finalize(disk, &layout)?;
                return Ok(Outcome::Done);
            }
            _ => {}
        }
        let segments = layout::segments(disk, &layout)?;
        Ok(Outcome::Reloaded(self.contents(segments)?))
    }

    /// Returns the namespace, the epochs and the committed transaction ID, together with
    /// `segments`. The caller supplies the segment list because a directory may hold 100,000
    /// segments and should be listed only once per change.
    fn contents(&mut self, segments: BTreeSet<SegmentFile>) -> Result<Contents, StorageError> {
        let disk = self.disk.as_ref();
        Ok(Contents {
            info: self.info.clone(),
            last_promised_epoch: Epoch(self.promised.settle(disk)?),
            last_writer_epoch: Epoch(self.writer.settle(disk)?),
            committed_txid: self.committed.read(disk)?,
            segments,
        })
    }

    /// Reloads the cached contents of `current` after the directory has been replaced.
    fn reload(&mut self) -> Result<(), StorageError> {
        let disk = self.disk.as_ref();
        self.committed.close();
        self.purged = Purged::default();
        self.current = disk.open(&self.layout.current, OpenMode::Read).ok();
        self.accepted = paxos_file::read_all(disk, &self.layout);
        (self.promised, self.writer) = load_epochs(disk, &self.layout)?;
        self.info = match version_file::read(disk, &self.layout.root, &self.layout.version()) {
            Err(StorageError::Disk(error)) if error.is_not_found() => None,
            info => Some(info?),
        };
        Ok(())
    }

    fn format(&mut self, info: &StorageInfo, force: bool) -> Result<(), StorageError> {
        let disk = self.disk.clone();
        self.lock_for_format(disk.as_ref())?;
        if !force {
            format::check_empty(disk.as_ref(), &self.layout)?;
        }
        self.segment = None;
        self.committed.close();
        self.info = None;
        format::format(disk.as_ref(), &self.layout, info, &self.options)?;
        self.reload()
    }

    fn rejoin(&mut self, request: &Rejoin) -> Result<(), StorageError> {
        let disk = self.disk.clone();
        self.lock_for_format(disk.as_ref())?;
        self.segment = None;
        self.committed.close();
        self.info = None;
        format::rejoin(disk.as_ref(), &self.layout, request, &self.options)?;
        self.reload()
    }

    /// Locks the directory for `format`. Hadoop's JournalNode releases and reacquires the lock, but
    /// fails to reacquire it after a refusal. This implementation keeps the lock, unless the lock
    /// file was removed.
    fn lock_for_format(&mut self, disk: &dyn Disk) -> Result<(), StorageError> {
        if disk.kind(&self.layout.root)?.is_none() {
            self.lock = None;
            disk.create_dir_all(&self.layout.root)?;
        }
        self.lock_again()
    }

    /// Acquires the directory lock, unless this process holds it and the lock file is still in
    /// place.
    fn lock_again(&mut self) -> Result<(), StorageError> {
        if !self.lock.as_ref().is_some_and(|lock| lock.is_in_place()) {
            self.lock = Some(lock(self.disk.as_ref(), &self.layout)?);
        }
        Ok(())
    }

    fn delete_paxos(&mut self, first: TxId) -> Result<(), StorageError> {
        match paxos_file::delete(self.disk.as_ref(), &self.layout, first) {
            // A roll has no record to delete, so it must not depend on access to `paxos/`.
            Err(StorageError::Disk(error))
                if error.is_denied() && !self.accepted.contains_key(&first) => {}
            deleted => deleted?,
        }
        self.accepted.remove(&first);
        Ok(())
    }

    fn open_segment(
        &mut self,
        first: TxId,
        layout_version: LayoutVersion,
    ) -> Result<(), StorageError> {
        self.close_segment(false)?;
        let path = self.layout.segment(SegmentFile::in_progress(first));
        let sync_on_write = self.options.sync_on_write;
        let disk = self.disk.as_ref();
        self.segment = Some(SegmentWriter::create(disk, path, layout_version, sync_on_write)?);
        self.committed.keep_open(disk);
        // A copy may have replaced the directory while no segment was open.
        if let Ok(current) = disk.open(&self.layout.current, OpenMode::Read) {
            self.current = Some(current);
        }
        Ok(())
    }

    fn append(&mut self, records: &Bytes, sync: bool) -> Result<Outcome, StorageError> {
        let Some(segment) = self.segment.as_mut() else {
            return Err(StorageError::IllegalState("no segment open".to_owned()));
        };
        let started = Instant::now();
        match segment.append(records, sync) {
            Ok(()) => Ok(Outcome::Synced(started.elapsed())),
            Err(failure) => Err(self.recover_segment(failure)),
        }
    }

    fn recover_segment(&mut self, failure: AppendFailure) -> StorageError {
        match self.segment.take() {
            Some(segment) => {
                let (segment, error) = segment.recover(self.disk.as_ref(), failure);
                self.segment = segment;
                error
            }
            None => StorageError::IllegalState("no segment open".to_owned()),
        }
    }

    /// Closes the open segment, if any. Unlike Hadoop's JournalNode, this function syncs the file
    /// first, so that a crash cannot lose a batch from a segment that is already named as
    /// finalized.
    fn close_segment(&mut self, trim: bool) -> Result<(), StorageError> {
        let Some(segment) = self.segment.as_mut() else { return Ok(()) };
        if let Err(failure) = segment.sync() {
            return Err(self.recover_segment(failure));
        }
        let path = trim.then(|| segment.path().to_owned());
        let trimmed = if trim { segment.trim() } else { Ok(()) };
        self.segment = None;
        self.trimmed = path.filter(|_| trimmed.is_ok());
        Ok(trimmed?)
    }

    fn finalize_segment(&mut self, first: TxId, last: TxId) -> Result<(), StorageError> {
        let from = self.layout.segment(SegmentFile::in_progress(first));
        let to = self.layout.segment(SegmentFile::finalized(first, last));
        if self.segment.as_ref().is_some_and(|segment| segment.path() == from) {
            self.close_segment(true)?;
        }
        // A segment that this process wrote and trimmed does not have to be scanned.
        if self.trimmed.take().as_ref() != Some(&from) {
            finalized_segments::cut(self.disk.as_ref(), &from, last)?;
        }
        match self.rename_new(&from, &to) {
            Err(error) if error.is_already_exists() => Err(StorageError::IllegalState(format!(
                "Can't finalize edits file {} since finalized file already exists",
                from.display()
            ))),
            renamed => Ok(renamed.and_then(|()| self.disk.sync_dir(&self.layout.current))?),
        }
    }

    fn move_aside(&mut self, file: SegmentFile, suffix: &str) -> Result<(), StorageError> {
        let from = layout::path_of(self.disk.as_ref(), &self.layout, file)?;
        Ok(self.rename_in_current(&from, &with_suffix(&from, suffix))?)
    }

    /// Installs the segment downloaded for a recovery. If a crash undoes the rename, nothing is
    /// lost: the Paxos record and the download still exist, and the next recovery completes the
    /// rename. No test can therefore detect whether the directory is synced after the rename.
    fn install_download(&mut self, first: TxId, epoch: Epoch) -> Result<(), StorageError> {
        let from = self.layout.download(first, epoch);
        let to = self.layout.segment(SegmentFile::in_progress(first));
        Ok(self.rename_in_current(&from, &to)?)
    }

    /// Installs a fetched segment. An existing file is never replaced, because it may be intact
    /// while the fetched copy is wrong.
    fn install_synced(&mut self, first: TxId, last: TxId) -> Result<(), StorageError> {
        let file = SegmentFile::finalized(first, last);
        // A peer that missed a purge may supply a segment that is scheduled for deletion on this
        // node.
        self.purged.delete_if_pending(self.disk.as_ref(), &self.layout, file);
        let to = self.layout.segment(file);
        self.rename_new(&self.layout.synced(file), &to)?;
        Ok(self.disk.sync_dir(&self.layout.current)?)
    }

    /// Renames a file unless the new name exists. If the file system cannot do that atomically, a
    /// prior check is sufficient, because no other process changes a locked journal.
    fn rename_new(&self, from: &Path, to: &Path) -> Result<(), DiskError> {
        match self.disk.rename_no_replace(from, to) {
            Err(error) if error.is_unsupported() => match self.disk.kind(to)? {
                Some(_) => {
                    Err(DiskError::new(DiskOperation::Rename, from, io::ErrorKind::AlreadyExists))
                }
                None => self.disk.rename(from, to),
            },
            renamed => renamed,
        }
    }

    fn rename_in_current(&self, from: &Path, to: &Path) -> Result<(), DiskError> {
        self.disk.rename(from, to)?;
        self.disk.sync_dir(&self.layout.current)
    }
}

/// Reads the VERSION file of `current`. If an upgrade lost the cluster ID, the ID is restored from
/// `previous`.
fn read_version(
    disk: &dyn Disk,
    layout: &Layout,
    now: SystemTime,
) -> Result<StorageInfo, StorageError> {
    let read = version_file::read(disk, &layout.root, &layout.version());
    if !matches!(read, Err(StorageError::NoClusterId { .. })) {
        return read;
    }
    let before = layout.previous.join(VERSION);
    let Ok(info) = version_file::restore_cluster_id(disk, layout, &before, now) else {
        return read;
    };
    let cluster_id = &info.cluster_id;
    let directory = layout.root.display();
    tracing::warn!(%directory, "VERSION had no clusterID; restored {cluster_id} from \
        previous/VERSION");
    Ok(info)
}

fn load_epochs(
    disk: &dyn Disk,
    layout: &Layout,
) -> Result<(PersistentLong, PersistentLong), StorageError> {
    let load = |name| PersistentLong::load(disk, layout.current.join(name));
    Ok((load(LAST_PROMISED_EPOCH)?, load(LAST_WRITER_EPOCH)?))
}

/// Locks the journal's directory, which must exist.
fn lock(disk: &dyn Disk, layout: &Layout) -> Result<Box<dyn HeldLock>, StorageError> {
    require_held(disk.lock(&layout.lock(), &owner())?, layout)
}

fn require_held(attempt: LockAttempt, layout: &Layout) -> Result<Box<dyn HeldLock>, StorageError> {
    match attempt {
        LockAttempt::Held(lock) => Ok(lock),
        LockAttempt::Busy { owner } => {
            Err(StorageError::Locked { directory: layout.root.clone(), owner })
        }
    }
}

/// Returns `pid@host`, the form in which a JVM identifies itself.
pub(super) fn owner() -> String {
    let host = rustix::system::uname();
    format!("{}@{}", std::process::id(), host.nodename().to_string_lossy())
}
