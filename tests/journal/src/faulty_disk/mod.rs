//! An in-memory disk that simulates the ways in which a real disk can lose data. It is
//! deterministic: a given seed and sequence of calls always cause the same losses.
//!
//! - A crash may lose all, none or some of the sectors written to a file since its last sync, and
//!   may leave the file at any length between the old and the new length. A crash may also lose any
//!   suffix of the changes made to a directory since its last sync. A rename is atomic.
//! - Any single operation can be made to fail. A failed write may leave a prefix of its data. A
//!   failed sync drops dirty pages and marks them clean, as the kernel does, so the next sync
//!   succeeds.
//! - The power can fail in the middle of any operation.
//! - A killed process loses nothing, but what it did not sync may be lost later.
//! - The disk can ignore syncs, to check whether a test detects that.

mod content;
mod file;
mod state;

use std::io;
use std::path::Path;
use std::sync::Arc;

use file::{FaultyFile, FaultyLock};
use journalnode_log::storage::disk::{
    Disk, DiskError, DiskFile, DiskOperation, Entry, EntryKind, LockAttempt, OpenMode,
};
use parking_lot::{Mutex, MutexGuard};
use state::{DirNode, FileNode, Node, PlannedResult, State, failed, off};

/// The simulated disk. Clones share the same state.
#[derive(Clone, Debug)]
pub struct FaultyDisk {
    state: Arc<Mutex<State>>,
}

impl FaultyDisk {
    /// Creates an empty disk whose random choices are determined by `seed`.
    pub fn new(seed: u64) -> Self {
        Self { state: Arc::new(Mutex::new(State::new(seed))) }
    }

    /// Returns the number of changes and syncs attempted so far.
    pub fn operations(&self) -> u64 {
        self.state().plan.operations
    }

    /// Returns the number of files that were synced so far.
    pub fn file_syncs(&self) -> u64 {
        self.state().plan.file_syncs
    }

    /// Makes the given operation fail once. Operations are numbered from 1.
    pub fn fail_at(&self, operation: u64) {
        self.state().plan.fail_at = Some(operation);
    }

    /// Cuts the power during the given operation. All operations fail until [`FaultyDisk::crash`]
    /// is called.
    pub fn crash_at(&self, operation: u64) {
        self.state().plan.crash_at = Some(operation);
    }

    /// Cuts the power, unless it is already off, and restarts with the surviving content. Locks are
    /// released, open files become invalid, and planned failures are cleared.
    pub fn crash(&self) {
        self.state().crash();
    }

    /// Simulates killing and restarting the process: nothing is lost, and nothing becomes durable.
    /// Locks are released, open files become invalid, and planned failures are cleared.
    pub fn kill(&self) {
        self.state().restart();
    }

    /// Cuts the power now. All operations fail until [`FaultyDisk::crash`] or [`FaultyDisk::kill`]
    /// is called.
    pub fn turn_off(&self) {
        self.state().plan.is_off = true;
    }

    /// Whether the power is off. If so, [`FaultyDisk::crash`] or [`FaultyDisk::kill`] must be
    /// called to restart the disk.
    pub fn is_off(&self) -> bool {
        self.state().plan.is_off
    }

    /// Makes the disk report success for one kind of sync from now on, without performing it.
    pub fn lie(&self, lie: Lie) {
        self.state().lie = Some(lie);
    }

    /// Makes renames that must not replace a file unsupported, as on ZFS before 2.2 and GlusterFS.
    pub fn refuse_no_replace(&self) {
        self.state().refuses_no_replace = true;
    }

    /// Makes every read of a file fail from now on, as bad sectors do.
    ///
    /// # Errors
    /// If the file does not exist.
    pub fn make_unreadable(&self, path: &Path) -> io::Result<()> {
        self.make_unreadable_from(path, 0)
    }

    /// Makes every read of a file that reaches this offset fail from now on.
    ///
    /// # Errors
    /// If the file does not exist.
    pub fn make_unreadable_from(&self, path: &Path, offset: u64) -> io::Result<()> {
        let mut state = self.state();
        let node = state.find(path)?;
        state.unreadable.insert(node, offset);
        Ok(())
    }

    /// Sets the remaining free space, in bytes.
    pub fn set_free_space_bytes(&self, free_bytes: u64) {
        self.state().free_bytes = free_bytes;
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock()
    }

    fn change<T>(
        &self,
        operation: DiskOperation,
        path: &Path,
        change: impl FnOnce(&mut State) -> io::Result<T>,
    ) -> Result<T, DiskError> {
        self.state().run(change).map_err(|e| DiskError::new(operation, path, e))
    }

    fn inspect<T>(
        &self,
        operation: DiskOperation,
        path: &Path,
        inspect: impl FnOnce(&State) -> io::Result<T>,
    ) -> Result<T, DiskError> {
        let state = self.state();
        state
            .check_power()
            .and_then(|()| inspect(&state))
            .map_err(|e| DiskError::new(operation, path, e))
    }

    fn file(&self, path: &Path, node: u64, sync_on_write: bool) -> Box<dyn DiskFile> {
        let generation = self.state().generation;
        let (state, path) = (self.state.clone(), path.to_owned());
        Box::new(FaultyFile { state, node, generation, path, sync_on_write })
    }

    fn open_or_create(&self, path: &Path, truncate: bool) -> Result<u64, DiskError> {
        match self.inspect(DiskOperation::Open, path, |state| state.find(path)) {
            Ok(node) if truncate => self.change(DiskOperation::Open, path, |state| {
                state.file_mut(node)?.set_len(0);
                Ok(node)
            }),
            Err(error) if error.is_not_found() => self.change(DiskOperation::Open, path, |state| {
                state.create(path, Node::File(FileNode::default()))
            }),
            found => found,
        }
    }
}

impl Disk for FaultyDisk {
    fn open(&self, path: &Path, mode: OpenMode) -> Result<Box<dyn DiskFile>, DiskError> {
        let node = match mode {
            OpenMode::Read | OpenMode::Update => {
                self.inspect(DiskOperation::Open, path, |state| {
                    let node = state.find(path)?;
                    state.file(node).map(|_| node)
                })?
            }
            OpenMode::Create => self.open_or_create(path, false)?,
            OpenMode::Truncate { .. } => self.open_or_create(path, true)?,
        };
        Ok(self.file(path, node, mode == OpenMode::Truncate { sync_on_write: true }))
    }

    fn kind(&self, path: &Path) -> Result<Option<EntryKind>, DiskError> {
        let found = self.inspect(DiskOperation::Stat, path, |state| {
            let node = state.find(path)?;
            Ok(if state.dir(node).is_ok() { EntryKind::Directory } else { EntryKind::File })
        });
        match found {
            Err(error)
                if matches!(
                    error.source.kind(),
                    io::ErrorKind::NotFound | io::ErrorKind::NotADirectory
                ) =>
            {
                Ok(None)
            }
            found => found.map(Some),
        }
    }

    fn read_dir(&self, path: &Path) -> Result<Vec<Entry>, DiskError> {
        self.inspect(DiskOperation::List, path, |state| {
            let names = &state.dir(state.find(path)?)?.seen;
            Ok(names
                .iter()
                .map(|(name, node)| {
                    let is_dir = state.dir(*node).is_ok();
                    let kind = if is_dir { EntryKind::Directory } else { EntryKind::File };
                    Entry { name: name.clone(), kind }
                })
                .collect())
        })
    }

    fn rename(&self, from: &Path, to: &Path) -> Result<(), DiskError> {
        self.change(DiskOperation::Rename, from, |state| state.rename(from, to))
    }

    fn rename_no_replace(&self, from: &Path, to: &Path) -> Result<(), DiskError> {
        self.change(DiskOperation::Rename, from, |state| match state.find(to) {
            _ if state.refuses_no_replace => Err(io::ErrorKind::InvalidInput.into()),
            Ok(_) => Err(io::ErrorKind::AlreadyExists.into()),
            Err(_) => state.rename(from, to),
        })
    }

    fn hard_link(&self, original: &Path, link: &Path) -> Result<(), DiskError> {
        self.change(DiskOperation::Link, link, |state| state.link(original, link))
    }

    fn remove_file(&self, path: &Path) -> Result<(), DiskError> {
        self.change(DiskOperation::Remove, path, |state| {
            state.file(state.find(path)?)?;
            state.unlink(path)
        })
    }

    /// Removes the entries one operation at a time, so a crash can leave any subset of them behind.
    fn remove_dir_all(&self, path: &Path) -> Result<(), DiskError> {
        for entry in self.read_dir(path)? {
            let child = path.join(&entry.name);
            if entry.kind == EntryKind::Directory {
                self.remove_dir_all(&child)?;
            } else {
                self.remove_file(&child)?;
            }
        }
        self.change(DiskOperation::Remove, path, |state| state.unlink(path))
    }

    fn create_dir(&self, path: &Path) -> Result<(), DiskError> {
        self.change(DiskOperation::Create, path, |state| {
            state.create(path, Node::Dir(DirNode::default())).map(|_| ())
        })
    }

    fn create_dir_all(&self, path: &Path) -> Result<(), DiskError> {
        if self.kind(path)? == Some(EntryKind::Directory) {
            return Ok(());
        }
        let Some(parent) = path.parent() else { return Ok(()) };
        self.create_dir_all(parent)?;
        self.create_dir(path)?;
        self.sync_dir(parent)
    }

    fn set_permissions(&self, path: &Path, _mode: u32) -> Result<(), DiskError> {
        self.change(DiskOperation::SetPermissions, path, |state| state.find(path).map(|_| ()))
    }

    fn is_writable(&self, path: &Path) -> bool {
        self.inspect(DiskOperation::Stat, path, |state| state.find(path)).is_ok()
    }

    fn sync_dir(&self, path: &Path) -> Result<(), DiskError> {
        let mut state = self.state();
        let (fate, lie) = (state.plan.next(), state.lie);
        let mut random = state.plan.random.clone();
        let node = state.find(path);
        let dir = node.and_then(|node| state.dir_mut(node));
        let synced = dir.and_then(|dir| match fate {
            PlannedResult::Works if lie == Some(Lie::DirectoriesAreSynced) => Ok(()),
            PlannedResult::Works => {
                dir.sync();
                Ok(())
            }
            PlannedResult::Fails => {
                dir.fail_sync(&mut random);
                Err(failed())
            }
            PlannedResult::LastOne => {
                dir.sync();
                Err(off())
            }
            PlannedResult::Off => Err(off()),
        });
        state.plan.random = random;
        synced.map_err(|e| DiskError::new(DiskOperation::Sync, path, e))
    }

    fn lock(&self, path: &Path, owner: &str) -> Result<LockAttempt, DiskError> {
        if self.state().locked.contains(path) {
            return Ok(LockAttempt::Busy { owner: owner.to_owned() });
        }
        let node = self.open_or_create(path, false)?;
        let mut state = self.state();
        // The real owner contains the PID and the host name. Their length would change the random
        // choices of a crash, so the same seed would not always produce the same run.
        let write = state.file_mut(node).map(|file| file.write(0, b"1234@sim"));
        write.map_err(|e| DiskError::new(DiskOperation::Write, path, e))?;
        state.locked.insert(path.to_owned());
        let (generation, path) = (state.generation, path.to_owned());
        Ok(LockAttempt::Held(Box::new(FaultyLock { state: self.state.clone(), generation, path })))
    }

    fn free_space_bytes(&self, path: &Path) -> Result<u64, DiskError> {
        self.inspect(DiskOperation::Stat, path, |state| Ok(state.free_bytes))
    }
}

/// A kind of sync that is silently skipped, to simulate a broken disk or a missing sync call.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Lie {
    /// Syncing a file succeeds, but makes nothing durable.
    FilesAreSynced,
    /// Syncing a directory succeeds, but does not make its entries durable.
    DirectoriesAreSynced,
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(disk: &FaultyDisk, path: &str) -> Option<Vec<u8>> {
        let file = disk.open(Path::new(path), OpenMode::Read).ok()?;
        Some(file.read_to_limit(1 << 20).unwrap())
    }

    fn create(disk: &FaultyDisk, path: &str) -> Box<dyn DiskFile> {
        disk.open(Path::new(path), OpenMode::Create).unwrap()
    }

    #[test]
    fn synced_data_survives_a_crash_and_unsynced_data_may_not() {
        let mut seen = [false; 2];
        for seed in 0..32 {
            let disk = FaultyDisk::new(seed);
            let file = create(&disk, "/a");
            file.write_all_at(b"kept", 0).unwrap();
            file.sync_data().unwrap();
            disk.sync_dir(Path::new("/")).unwrap();
            file.write_all_at(b"maybe", 4).unwrap();
            disk.crash();
            let content = read(&disk, "/a").unwrap();
            assert!(content.starts_with(b"kept"));
            seen[usize::from(content == b"keptmaybe")] = true;
            assert!(file.sync_data().is_err(), "an open file is void after a crash");
        }
        assert_eq!(seen, [true; 2]);
    }

    #[test]
    fn directory_entry_is_lost_unless_its_directory_was_synced() {
        let survived = (0..32).filter(|seed| {
            let disk = FaultyDisk::new(*seed);
            create(&disk, "/a").sync_all().unwrap();
            disk.crash();
            read(&disk, "/a").is_some()
        });
        assert!((1..32).contains(&survived.count()));
    }

    #[test]
    fn a_failed_sync_drops_pages_and_the_next_one_does_not_notice() {
        let mut lost = 0;
        for seed in 0..32 {
            let disk = FaultyDisk::new(seed);
            let file = create(&disk, "/a");
            disk.sync_dir(Path::new("/")).unwrap();
            file.write_all_at(b"data", 0).unwrap();
            disk.fail_at(disk.operations() + 1);
            assert!(file.sync_data().is_err());
            file.sync_data().unwrap();
            assert_eq!(read(&disk, "/a").unwrap(), b"data");
            disk.crash();
            lost += u32::from(read(&disk, "/a").unwrap() != b"data");
        }
        assert!((1..32).contains(&lost));
    }

    #[test]
    fn a_killed_process_leaves_what_it_wrote_and_a_later_crash_may_lose_it() {
        let mut lost = 0;
        for seed in 0..32 {
            let disk = FaultyDisk::new(seed);
            let file = create(&disk, "/a");
            file.write_all_at(b"data", 0).unwrap();
            disk.kill();
            assert!(file.sync_data().is_err(), "an open file is void in the next process");
            assert_eq!(read(&disk, "/a").unwrap(), b"data");
            disk.crash();
            lost += u32::from(read(&disk, "/a").is_none_or(|content| content != b"data"));
        }
        assert!((1..32).contains(&lost));
    }

    #[test]
    fn a_disk_that_lies_loses_what_it_said_it_synced() {
        let survives = |lie, seed| {
            let disk = FaultyDisk::new(seed);
            disk.lie(lie);
            let file = create(&disk, "/a");
            file.write_all_at(b"data", 0).unwrap();
            file.sync_data().unwrap();
            disk.sync_dir(Path::new("/")).unwrap();
            disk.crash();
            read(&disk, "/a").map(|content| content == b"data")
        };
        let seeds = || 0..32;
        assert!(seeds().any(|seed| survives(Lie::DirectoriesAreSynced, seed).is_none()));
        assert!(seeds().all(|seed| survives(Lie::DirectoriesAreSynced, seed) != Some(false)));
        assert!(seeds().any(|seed| survives(Lie::FilesAreSynced, seed) == Some(false)));
        assert!(seeds().all(|seed| survives(Lie::FilesAreSynced, seed).is_some()));
    }

    #[test]
    fn same_seed_causes_same_losses() {
        let run = |seed| {
            let disk = FaultyDisk::new(seed);
            let file = create(&disk, "/a");
            disk.sync_dir(Path::new("/")).unwrap();
            file.write_all_at(&[7; 5000], 0).unwrap();
            disk.crash();
            read(&disk, "/a").unwrap()
        };
        assert!((0..20).all(|seed| run(seed) == run(seed)));
    }

    #[test]
    fn full_disk_accepts_a_partial_write() {
        let disk = FaultyDisk::new(0);
        let file = create(&disk, "/a");
        disk.set_free_space_bytes(3);
        let error = file.write_all_at(b"12345", 0).unwrap_err();
        assert_eq!(error.source.kind(), io::ErrorKind::StorageFull);
        assert_eq!(read(&disk, "/a").unwrap(), b"123");
    }

    #[test]
    fn locks_exclude_until_dropped_or_crashed() {
        let disk = FaultyDisk::new(0);
        let path = Path::new("/in_use.lock");
        let held = disk.lock(path, "1@a").unwrap();
        assert!(matches!(disk.lock(path, "2@b").unwrap(), LockAttempt::Busy { .. }));
        drop(held);
        let held = disk.lock(path, "1@a").unwrap();
        disk.crash();
        assert!(matches!(disk.lock(path, "2@b").unwrap(), LockAttempt::Held(_)));
        drop(held);
    }
}
