use std::fs::{DirBuilder, File, FileType, OpenOptions, Permissions};
use std::os::fd::{AsFd, BorrowedFd, OwnedFd};
use std::os::unix::fs::{FileExt, MetadataExt, OpenOptionsExt, PermissionsExt};
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};
use std::{fs, io};

use rustix::fs::{Access, CWD, Mode, OFlags, RawDir, RenameFlags};

use super::{
    Disk, DiskError, DiskFile, DiskOperation, Entry, EntryKind, LockAttempt, OpenMode, lock,
};

/// The size of the buffer for directory listings, in bytes. It holds about 3,500 names of finalized
/// segments.
const LISTING_BUFFER_BYTES: usize = 256 << 10;

/// The size of each write of padding, in bytes. Since Linux 6.16, ext4 caches the data of each
/// write in a single folio, and processes all blocks of a folio whenever part of it is written or
/// synced. If padding were written in large chunks, each batch of edits would touch up to 256
/// blocks.
const FILL_BYTES: usize = 16 << 10;

/// The file system of this machine.
#[derive(Clone, Copy, Debug, Default)]
pub struct RealDisk;

impl Disk for RealDisk {
    fn open(&self, path: &Path, mode: OpenMode) -> Result<Box<dyn DiskFile>, DiskError> {
        let file =
            options(mode).open(path).map_err(|e| DiskError::new(DiskOperation::Open, path, e))?;
        let syncs_writes = matches!(mode, OpenMode::Truncate { sync_on_write: true });
        Ok(Box::new(RealFile { file, path: path.to_owned(), syncs_writes }))
    }

    fn kind(&self, path: &Path) -> Result<Option<EntryKind>, DiskError> {
        match fs::metadata(path) {
            Ok(metadata) => Ok(Some(kind_of(metadata.file_type()))),
            Err(e) if is_absent(&e) => Ok(None),
            Err(e) => Err(DiskError::new(DiskOperation::Stat, path, e)),
        }
    }

    fn read_dir(&self, path: &Path) -> Result<Vec<Entry>, DiskError> {
        list(path).map_err(|e| DiskError::new(DiskOperation::List, path, e))
    }

    fn visit_names(&self, path: &Path, visit: &mut dyn FnMut(&str)) -> Result<(), DiskError> {
        visit_names(path, visit).map_err(|e| DiskError::new(DiskOperation::List, path, e))
    }

    /// Returns the ctime rather than the mtime, because restoring a backup also restores the old
    /// mtime.
    fn changed_at(&self, path: &Path) -> Option<SystemTime> {
        let metadata = fs::metadata(path).ok()?;
        let since_epoch = Duration::new(
            u64::try_from(metadata.ctime()).ok()?,
            u32::try_from(metadata.ctime_nsec()).ok()?,
        );
        Some(SystemTime::UNIX_EPOCH + since_epoch)
    }

    fn rename(&self, from: &Path, to: &Path) -> Result<(), DiskError> {
        fs::rename(from, to).map_err(|e| DiskError::new(DiskOperation::Rename, from, e))
    }

    fn rename_no_replace(&self, from: &Path, to: &Path) -> Result<(), DiskError> {
        rustix::fs::renameat_with(CWD, from, CWD, to, RenameFlags::NOREPLACE)
            .map_err(|e| DiskError::new(DiskOperation::Rename, from, e))
    }

    fn hard_link(&self, original: &Path, link: &Path) -> Result<(), DiskError> {
        fs::hard_link(original, link).map_err(|e| DiskError::new(DiskOperation::Link, link, e))
    }

    fn remove_file(&self, path: &Path) -> Result<(), DiskError> {
        fs::remove_file(path).map_err(|e| DiskError::new(DiskOperation::Remove, path, e))
    }

    fn remove_dir_all(&self, path: &Path) -> Result<(), DiskError> {
        fs::remove_dir_all(path).map_err(|e| DiskError::new(DiskOperation::Remove, path, e))
    }

    fn create_dir(&self, path: &Path) -> Result<(), DiskError> {
        fs::create_dir(path).map_err(|e| DiskError::new(DiskOperation::Create, path, e))
    }

    fn create_dir_all(&self, path: &Path) -> Result<(), DiskError> {
        if path.is_dir() {
            return Ok(());
        }
        if let Some(parent) = path.parent() {
            self.create_dir_all(parent)?;
        }
        match DirBuilder::new().create(path) {
            Err(e) if e.kind() != io::ErrorKind::AlreadyExists => {
                Err(DiskError::new(DiskOperation::Create, path, e))
            }
            Err(_) if !path.is_dir() => {
                Err(DiskError::new(DiskOperation::Create, path, rustix::io::Errno::NOTDIR))
            }
            _ => path.parent().map_or(Ok(()), |parent| self.sync_dir(parent)),
        }
    }

    fn set_permissions(&self, path: &Path, mode: u32) -> Result<(), DiskError> {
        fs::set_permissions(path, Permissions::from_mode(mode))
            .map_err(|e| DiskError::new(DiskOperation::SetPermissions, path, e))
    }

    fn is_writable(&self, path: &Path) -> bool {
        rustix::fs::access(path, Access::WRITE_OK).is_ok()
    }

    fn is_out_of_inodes(&self, path: &Path) -> bool {
        hadoop_process::host::inodes::is_out_of_inodes(path)
    }

    fn sync_dir(&self, path: &Path) -> Result<(), DiskError> {
        // A failure to open, for example for lack of descriptors, is not a failed sync: no data was
        // lost.
        let directory =
            fs::File::open(path).map_err(|e| DiskError::new(DiskOperation::Open, path, e))?;
        match directory.sync_all().map_err(|e| DiskError::new(DiskOperation::Sync, path, e)) {
            // Some network file systems cannot sync a directory. Hadoop's JournalNode never tries.
            Err(error) if error.is_unsupported() => Ok(()),
            synced => synced,
        }
    }

    fn lock(&self, path: &Path, owner: &str) -> Result<LockAttempt, DiskError> {
        lock::take(path, owner)
    }

    fn adopt_lock(&self, path: &Path, shared: OwnedFd) -> Result<LockAttempt, DiskError> {
        lock::adopt(path, shared)
    }

    fn free_space_bytes(&self, path: &Path) -> Result<u64, DiskError> {
        let stat =
            rustix::fs::statvfs(path).map_err(|e| DiskError::new(DiskOperation::Stat, path, e))?;
        // Root may also use the reserved blocks, except for those that ext4 keeps for its metadata:
        // 2 % of the file system, and at most 4096 blocks.
        let for_root = stat.f_bfree.saturating_sub((stat.f_blocks / 50).min(4096));
        let is_root = rustix::process::geteuid().is_root();
        let blocks = if is_root { for_root.max(stat.f_bavail) } else { stat.f_bavail };
        Ok(blocks.saturating_mul(stat.f_frsize))
    }
}

fn options(mode: OpenMode) -> OpenOptions {
    let mut options = OpenOptions::new();
    options.read(true).mode(0o644);
    match mode {
        OpenMode::Read => {}
        OpenMode::Update => {
            options.write(true);
        }
        OpenMode::Create => {
            options.write(true).create(true).truncate(false);
        }
        OpenMode::Truncate { sync_on_write } => {
            let flags = if sync_on_write { OFlags::DSYNC } else { OFlags::empty() };
            options.write(true).create(true).truncate(true).custom_flags(flags.bits() as i32);
        }
    }
    options
}

fn kind_of(kind: FileType) -> EntryKind {
    if kind.is_file() {
        EntryKind::File
    } else if kind.is_dir() {
        EntryKind::Directory
    } else {
        EntryKind::Other
    }
}

fn is_absent(error: &io::Error) -> bool {
    matches!(error.kind(), io::ErrorKind::NotFound | io::ErrorKind::NotADirectory)
}

fn list(path: &Path) -> io::Result<Vec<Entry>> {
    let mut entries = Vec::new();
    for entry in fs::read_dir(path)? {
        let entry = entry?;
        if let Ok(name) = entry.file_name().into_string() {
            entries.push(Entry { name, kind: kind_of(entry.file_type()?) });
        }
    }
    Ok(entries)
}

fn visit_names(path: &Path, visit: &mut dyn FnMut(&str)) -> io::Result<()> {
    let flags = OFlags::RDONLY | OFlags::DIRECTORY | OFlags::CLOEXEC;
    let directory = rustix::fs::open(path, flags, Mode::empty())?;
    let mut buffer = Vec::with_capacity(LISTING_BUFFER_BYTES);
    let mut entries = RawDir::new(directory, buffer.spare_capacity_mut());
    while let Some(entry) = entries.next() {
        match entry?.file_name().to_str() {
            Ok("." | "..") | Err(_) => {}
            Ok(name) => visit(name),
        }
    }
    Ok(())
}

/// An open file, with its path for error messages.
#[derive(Debug)]
pub(super) struct RealFile {
    pub(super) file: File,
    pub(super) path: PathBuf,
    /// Whether the descriptor has `O_DSYNC`.
    syncs_writes: bool,
}

impl RealFile {
    fn named<T>(&self, operation: DiskOperation, result: io::Result<T>) -> Result<T, DiskError> {
        result.map_err(|e| DiskError::new(operation, &self.path, e))
    }
}

impl DiskFile for RealFile {
    fn read_at(&self, buffer: &mut [u8], offset: u64) -> Result<usize, DiskError> {
        let mut filled = 0;
        while filled < buffer.len() {
            match self.file.read_at(&mut buffer[filled..], offset + filled as u64) {
                Ok(0) => break,
                Ok(read) => filled += read,
                Err(e) if e.kind() == io::ErrorKind::Interrupted => {}
                Err(e) => return self.named(DiskOperation::Read, Err(e)),
            }
        }
        Ok(filled)
    }

    fn write_all_at(&self, bytes: &[u8], offset: u64) -> Result<(), DiskError> {
        self.named(DiskOperation::Write, self.file.write_all_at(bytes, offset))
    }

    fn fill_at(&self, bytes: &[u8], offset: u64) -> Result<(), DiskError> {
        // With `O_DSYNC`, every chunk would cause a sync, so write the padding in one call.
        let piece_bytes = if self.syncs_writes { bytes.len().max(1) } else { FILL_BYTES };
        let mut pieces = bytes.chunks(piece_bytes).zip((offset..).step_by(piece_bytes));
        pieces.try_for_each(|(piece, at)| self.write_all_at(piece, at))
    }

    fn set_len(&self, len_bytes: u64) -> Result<(), DiskError> {
        self.named(DiskOperation::SetLength, self.file.set_len(len_bytes))
    }

    fn len_bytes(&self) -> Result<u64, DiskError> {
        self.named(DiskOperation::Stat, self.file.metadata()).map(|metadata| metadata.len())
    }

    // `io_uring` would not be faster: it runs `fdatasync` on a kernel thread, so it saves no
    // wake-up.
    fn sync_data(&self) -> Result<(), DiskError> {
        self.named(DiskOperation::Sync, self.file.sync_data())
    }

    fn sync_all(&self) -> Result<(), DiskError> {
        self.named(DiskOperation::Sync, self.file.sync_all())
    }

    fn forget_cached(&self) {
        let _ = rustix::fs::fadvise(&self.file, 0, None, rustix::fs::Advice::DontNeed);
    }

    fn descriptor(&self) -> Option<BorrowedFd<'_>> {
        Some(self.file.as_fd())
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;
    use std::ffi::OsStr;
    use std::os::unix::ffi::OsStrExt;

    use super::*;

    /// More directory entries than the kernel returns in one system call.
    const MANY: usize = 5_000;

    #[test]
    fn visiting_and_listing_a_directory_yield_the_same_names() {
        let directory = tempfile::tempdir().unwrap();
        for number in 0..MANY {
            let name = format!("edits_{number:019}-{number:019}");
            fs::File::create(directory.path().join(name)).unwrap();
        }
        fs::create_dir(directory.path().join("paxos")).unwrap();
        fs::File::create(directory.path().join(OsStr::from_bytes(b"edits_\xff"))).unwrap();
        let mut visited = BTreeSet::new();
        let mut visit = |name: &str| assert!(visited.insert(name.to_owned()), "{name} came twice");
        RealDisk.visit_names(directory.path(), &mut visit).unwrap();
        let listed = RealDisk.read_dir(directory.path()).unwrap();
        assert_eq!(visited.len(), MANY + 1);
        assert_eq!(visited, listed.into_iter().map(|entry| entry.name).collect());
    }

    #[test]
    fn missing_directory_is_reported_as_not_found() {
        let directory = tempfile::tempdir().unwrap();
        let gone = directory.path().join("gone");
        let error = RealDisk.visit_names(&gone, &mut |_| {}).unwrap_err();
        assert!(error.is_not_found(), "{error}");
        assert!(error.to_string().contains("gone"), "{error}");
    }
}
