//! Finds out which process has locked a storage directory.

use std::fs::File;
use std::path::Path;

use hadoop_process::host::files;
use nix::fcntl::{FcntlArg, fcntl};
use nix::libc;

/// Returns the PID of the process that holds the lock of a journal, or 0 if the PID is unknown.
/// Returns `None` if the journal is not locked, or if the lock file cannot be opened. Does not take
/// the lock or create a file.
///
/// Must not be called by the process that holds the lock: closing the file may release it.
pub fn holder(root: &Path) -> Option<i32> {
    let path = root.join("in_use.lock");
    let file = File::open(&path).ok()?;
    let mut lock = libc::flock {
        l_type: libc::F_WRLCK as libc::c_short,
        l_whence: libc::SEEK_SET as libc::c_short,
        l_start: 0,
        l_len: 0,
        l_pid: 0,
    };
    fcntl(&file, FcntlArg::F_GETLK(&mut lock)).ok()?;
    if lock.l_type == libc::F_UNLCK as libc::c_short {
        return None;
    }
    // The kernel reports no PID for an open file description lock, which `journalnode` uses, or for
    // a lock held in another PID namespace.
    Some(if lock.l_pid > 0 { lock.l_pid } else { named_in(&path).unwrap_or(0) })
}

/// Returns the PID from the `pid@host` text that the lock holder wrote.
fn named_in(path: &Path) -> Option<i32> {
    files::read_small_text(path).ok()?.split('@').next()?.parse().ok()
}
