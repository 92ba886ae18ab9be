//! The two lock files through which `journalnode rejoin` and the daemon communicate.
//!
//! The command locks a *request* file in the edits directory. The daemon accepts the request by
//! locking a *permit* file in the journal's directory, which it holds until it has rejoined.
//!
//! A file counts only while its process holds the lock. A file that a crash has left under a mount
//! point therefore allows nothing when the disk is mounted late on a later day. A port is not used,
//! because it would not tell the daemon which local user is calling.

use std::fs::{self, File, OpenOptions};
use std::io;
use std::os::unix::fs::{MetadataExt, OpenOptionsExt, PermissionsExt};
use std::path::{Path, PathBuf};

use nix::fcntl::{FcntlArg, fcntl};
use nix::libc;
use rustix::process::geteuid;

use super::disk::{HeldLock, LockAttempt};
use super::journal_storage::owner;
use super::layout::with_suffix;
use super::{JournalFiles, StorageError};

/// The request is next to the journal's directory, so that the command need not create that
/// directory. If root created the directory, the daemon could not write to it.
fn request_path(root: &Path) -> PathBuf {
    with_suffix(root, ".rejoin-request")
}

fn permit_path(root: &Path) -> PathBuf {
    root.join("rejoin.lock")
}

/// The command's request, which is withdrawn when this value is dropped or the process exits.
#[derive(Debug)]
pub struct RejoinRequest {
    root: PathBuf,
    _locked_file: File,
}

impl RejoinRequest {
    /// Requests a rejoin of the journal in the directory `root`, which need not exist.
    pub fn place(root: &Path) -> io::Result<Self> {
        let path = request_path(root);
        // An existing file is never opened, because it could be a link to another file.
        let _ = fs::remove_file(&path);
        let file = OpenOptions::new().write(true).create_new(true).mode(0o600).open(&path)?;
        // The daemon must be able to read a request from root, whatever the umask is.
        file.set_permissions(fs::Permissions::from_mode(0o644))?;
        fcntl(&file, FcntlArg::F_SETLK(&whole_file(libc::F_WRLCK)))?;
        Ok(Self { root: root.to_owned(), _locked_file: file })
    }

    /// Whether a daemon holds the permit.
    pub fn is_accepted(&self) -> bool {
        locker_of(&permit_path(&self.root)).is_some()
    }
}

impl Drop for RejoinRequest {
    fn drop(&mut self) {
        let _ = fs::remove_file(request_path(&self.root));
    }
}

impl JournalFiles {
    /// Accepts a pending request from this process's user or from root, and returns the permit.
    pub fn accept_rejoin_request(&self) -> Result<Option<Box<dyn HeldLock>>, StorageError> {
        let root = self.root();
        let is_trusted = |user| user == 0 || user == geteuid().as_raw();
        if !locker_of(&request_path(root)).is_some_and(is_trusted) {
            return Ok(None);
        }
        self.disk.create_dir_all(root)?;
        match self.disk.lock(&permit_path(root), &owner())? {
            LockAttempt::Held(permit) => Ok(Some(permit)),
            LockAttempt::Busy { owner } => {
                Err(StorageError::Locked { directory: root.to_owned(), owner })
            }
        }
    }
}

/// Returns the user ID of a file's owner, if a process holds a write lock on the file. Read locks
/// and links do not count, because other users can create them.
fn locker_of(path: &Path) -> Option<u32> {
    let flags = libc::O_NOFOLLOW | libc::O_NONBLOCK;
    let file = OpenOptions::new().read(true).custom_flags(flags).open(path).ok()?;
    let metadata = file.metadata().ok().filter(|metadata| metadata.nlink() == 1)?;
    // Only a write lock conflicts with a read lock.
    let mut lock = whole_file(libc::F_RDLCK);
    fcntl(&file, FcntlArg::F_GETLK(&mut lock)).ok()?;
    (lock.l_type != libc::F_UNLCK as libc::c_short).then_some(metadata.uid())
}

fn whole_file(kind: libc::c_int) -> libc::flock {
    libc::flock {
        l_type: kind as libc::c_short,
        l_whence: libc::SEEK_SET as libc::c_short,
        l_start: 0,
        l_len: 0,
        l_pid: 0,
    }
}
