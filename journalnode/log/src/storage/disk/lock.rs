//! `in_use.lock`: a record lock on the whole file, which conflicts with the lock that Java's
//! `FileChannel.tryLock` takes.
//!
//! The lock belongs to the open file description (`F_OFD_SETLK`), not to the process. A duplicate
//! of the descriptor keeps the lock held, even in another process. Opening the file again in this
//! process neither acquires nor releases the lock.
//!
//! Kernels before Linux 3.15 support only locks that belong to the process. Such a lock is released
//! as soon as the process closes any descriptor of the file, and it cannot be shared with another
//! process. On those kernels, a locked file is never opened again, and handover is not possible.

use std::collections::BTreeSet;
use std::fs::{File, Metadata, OpenOptions, canonicalize, metadata, remove_file};
use std::io;
use std::os::fd::OwnedFd;
use std::os::unix::fs::{FileExt, MetadataExt, OpenOptionsExt};
use std::path::{Path, PathBuf};

use nix::errno::Errno;
use nix::fcntl::{FcntlArg, fcntl};
use nix::libc;
use parking_lot::{Mutex, MutexGuard};
use tracing::warn;

use super::{DiskError, DiskOperation, HeldLock, LockAttempt};

/// The maximum length of the owner's name that is read from the lock file, in bytes.
const OWNER_LIMIT_BYTES: usize = 512;

/// The maximum number of attempts if the lock file keeps being removed between being opened and
/// being locked.
const REMOVED_LOCK_RETRIES: usize = 16;

/// Whether process-owned locks are in use, and if so, which files are locked.
#[derive(Debug)]
struct ProcessLocks {
    are_used: bool,
    files: BTreeSet<FileId>,
}

/// The device and inode numbers of a file.
type FileId = (u64, u64);

static PROCESS_LOCKS: Mutex<ProcessLocks> =
    Mutex::new(ProcessLocks { are_used: false, files: BTreeSet::new() });

#[derive(Debug)]
struct RealLock {
    path: PathBuf,
    /// The lock file. Closing its last descriptor releases the lock, so only `Drop` and `leave` may
    /// move the file out of this field.
    file: Option<File>,
    /// Whether this process may remove the file. If not, another process may still be using the
    /// lock.
    own: bool,
    /// The identity of the locked file, if the lock is process-owned.
    process_lock: Option<(FileId, &'static Mutex<ProcessLocks>)>,
}

impl HeldLock for RealLock {
    fn share(&self) -> io::Result<OwnedFd> {
        if self.process_lock.is_some() {
            let why = "the kernel is older than Linux 3.15 and cannot transfer a file lock between \
                processes; restart this JournalNode instead";
            return Err(io::Error::new(io::ErrorKind::Unsupported, why));
        }
        let file = self.file.as_ref().ok_or(io::ErrorKind::NotFound)?;
        Ok(file.try_clone()?.into())
    }

    fn leave(&mut self) {
        self.file = None;
    }

    fn is_in_place(&self) -> bool {
        self.file.as_ref().is_some_and(|file| is_still_at(file, &self.path))
    }

    fn take_up(&mut self, owner: &str) -> io::Result<()> {
        let file = self.file.as_ref().ok_or(io::ErrorKind::NotFound)?;
        self.own = true;
        file.set_len(owner.len() as u64)?;
        file.write_all_at(owner.as_bytes(), 0)
    }
}

impl Drop for RealLock {
    /// Removes the file while the lock is still held, and only if the path still refers to the
    /// locked file.
    fn drop(&mut self) {
        if let Some(file) = self.file.take()
            && self.own
            && is_still_at(&file, &self.path)
        {
            let _ = remove_file(&self.path);
        }
        if let Some((file, locks)) = self.process_lock {
            guard(locks).files.remove(&file);
        }
    }
}

/// Locks `path`, whose directory must exist.
pub(super) fn take(path: &Path, owner: &str) -> Result<LockAttempt, DiskError> {
    take_among(&PROCESS_LOCKS, path, owner)
}

fn take_among(
    locks: &'static Mutex<ProcessLocks>,
    path: &Path,
    owner: &str,
) -> Result<LockAttempt, DiskError> {
    let path = absolute(path).map_err(|e| DiskError::new(DiskOperation::Find, path, e))?;
    let mut locks_now = guard(locks);
    for _ in 0..REMOVED_LOCK_RETRIES {
        // Opening the file and closing it again would release the lock.
        if metadata(&path).is_ok_and(|there| locks_now.files.contains(&id(&there))) {
            return Ok(LockAttempt::Busy { owner: owner.to_owned() });
        }
        let file = open(&path).map_err(|e| DiskError::new(DiskOperation::Open, &path, e))?;
        match request(&file, &mut locks_now) {
            Err(Errno::EAGAIN | Errno::EACCES) => return Ok(busy(&file)),
            Err(e) => return Err(DiskError::new(DiskOperation::Lock, &path, e)),
            Ok(()) => {}
        }
        if !is_still_at(&file, &path) {
            continue;
        }
        // The lock holds even if a full disk has no room for the owner's name.
        if let Err(error) = file.write_all_at(owner.as_bytes(), 0) {
            warn!("{}", DiskError::new(DiskOperation::WriteOwner, &path, error));
        }
        let mut process_lock = None;
        if locks_now.are_used {
            let file =
                id(&file.metadata().map_err(|e| DiskError::new(DiskOperation::Stat, &path, e))?);
            locks_now.files.insert(file);
            process_lock = Some((file, locks));
        }
        let lock = RealLock { path, file: Some(file), own: true, process_lock };
        return Ok(LockAttempt::Held(Box::new(lock)));
    }
    Ok(LockAttempt::Busy { owner: String::new() })
}

/// Adopts a lock from another process. To confirm that the lock is held, this function requests it
/// again, which always succeeds on a descriptor that already holds it. It also checks that the path
/// still refers to the locked file.
pub(super) fn adopt(path: &Path, shared: OwnedFd) -> Result<LockAttempt, DiskError> {
    let path = absolute(path).map_err(|e| DiskError::new(DiskOperation::Find, path, e))?;
    let file = File::from(shared);
    match fcntl(&file, FcntlArg::F_OFD_SETLK(&whole_file())) {
        Err(Errno::EAGAIN | Errno::EACCES) => return Ok(busy(&file)),
        Err(e) => return Err(DiskError::new(DiskOperation::Lock, &path, e)),
        Ok(_) => {}
    }
    if !is_still_at(&file, &path) {
        return Ok(LockAttempt::Busy { owner: String::new() });
    }
    let lock = RealLock { path, file: Some(file), own: false, process_lock: None };
    Ok(LockAttempt::Held(Box::new(lock)))
}

/// Requests an open file description lock, or a process-owned lock if the kernel does not support
/// the former.
fn request(file: &File, locks: &mut ProcessLocks) -> Result<(), Errno> {
    if !locks.are_used {
        match fcntl(file, FcntlArg::F_OFD_SETLK(&whole_file())) {
            Err(Errno::EINVAL) => {
                warn!(
                    "the kernel is older than Linux 3.15, so a running JournalNode cannot be \
                     replaced without downtime"
                );
                locks.are_used = true;
            }
            requested => return requested.map(drop),
        }
    }
    fcntl(file, FcntlArg::F_SETLK(&whole_file())).map(drop)
}

fn whole_file() -> libc::flock {
    libc::flock {
        l_type: libc::F_WRLCK as libc::c_short,
        l_whence: libc::SEEK_SET as libc::c_short,
        l_start: 0,
        l_len: 0,
        l_pid: 0,
    }
}

fn open(path: &Path) -> io::Result<File> {
    OpenOptions::new().read(true).write(true).create(true).truncate(false).mode(0o644).open(path)
}

/// Returns the path with its directory canonicalized, so that different paths to the same directory
/// compare equal.
fn absolute(path: &Path) -> io::Result<PathBuf> {
    let directory = canonicalize(path.parent().unwrap_or(Path::new("/")))?;
    Ok(directory.join(path.file_name().unwrap_or_default()))
}

/// Whether the path still refers to this file. An owner removes the file before releasing the lock,
/// and a lock on a removed file excludes no other process. A path that this user may not inspect is
/// no evidence of a removal.
fn is_still_at(file: &File, path: &Path) -> bool {
    match (file.metadata(), metadata(path)) {
        (Ok(ours), Ok(there)) => id(&ours) == id(&there),
        (_, Err(error)) => error.kind() == io::ErrorKind::PermissionDenied,
        _ => false,
    }
}

fn id(metadata: &Metadata) -> FileId {
    (metadata.dev(), metadata.ino())
}

fn busy(file: &File) -> LockAttempt {
    let mut text = vec![0; OWNER_LIMIT_BYTES];
    let read = file.read_at(&mut text, 0).unwrap_or(0);
    LockAttempt::Busy { owner: String::from_utf8_lossy(&text[..read]).trim().to_owned() }
}

fn guard(locks: &Mutex<ProcessLocks>) -> MutexGuard<'_, ProcessLocks> {
    locks.lock()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Simulates a kernel older than Linux 3.15.
    static OLD: Mutex<ProcessLocks> =
        Mutex::new(ProcessLocks { are_used: true, files: BTreeSet::new() });

    /// Whether the lock can be acquired through `file`. A process-owned lock blocks this attempt
    /// just as it would block another process.
    fn is_free(file: &File) -> bool {
        fcntl(file, FcntlArg::F_OFD_SETLK(&whole_file())).is_ok()
    }

    #[test]
    fn second_attempt_does_not_release_the_lock_on_an_old_kernel() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("in_use.lock");
        // Closing this descriptor would release the lock.
        let other = open(&path).unwrap();
        let LockAttempt::Held(lock) = take_among(&OLD, &path, "1@here").unwrap() else { panic!() };
        assert!(!is_free(&other));
        let link = directory.path().join("link");
        std::os::unix::fs::symlink(directory.path(), &link).unwrap();
        for path in [&path, &link.join("in_use.lock")] {
            let again = take_among(&OLD, path, "1@here").unwrap();
            assert!(matches!(again, LockAttempt::Busy { owner } if owner == "1@here"));
        }
        assert!(lock.is_in_place() && !is_free(&other));
        let refused = lock.share().unwrap_err();
        assert!(refused.to_string().contains("restart"), "{refused}");
        drop(lock);
        assert!(!path.exists());
        assert!(matches!(take_among(&OLD, &path, "1@here").unwrap(), LockAttempt::Held(_)));
    }
}
