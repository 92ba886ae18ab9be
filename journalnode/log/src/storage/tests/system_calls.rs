//! Failures and races inside [`RealDisk`], which a preloaded library injects.

use std::path::Path;
use std::process::Command;
use std::{env, fs};

use rustix::io::Errno;

use crate::storage::disk::{Disk, DiskError, DiskOperation, LockAttempt, RealDisk};

/// The environment variable that marks the child process.
const CHILD: &str = "JOURNALNODE_TEST_PRELOADED";

/// The first `fsync` reports an I/O error, and later calls are unsupported. The lock file disappears
/// just before the first attempt to lock it, as if its previous owner had exited.
const LIBRARY: &str = r#"
#include <errno.h>
#include <linux/fcntl.h>
#include <sys/syscall.h>
#include <unistd.h>
static int syncs, locks;
int fsync(int fd) { errno = syncs++ ? EINVAL : EIO; return -1; }
int fcntl(int fd, int command, long argument) {
    if (command == F_OFD_SETLK && !locks++) unlink("in_use.lock");
    return syscall(SYS_fcntl, fd, command, argument);
}
"#;

/// Runs the body of the named test in a child process that has [`LIBRARY`] and a temporary working
/// directory.
fn with_library(test: &str, body: impl FnOnce()) {
    if env::var_os(CHILD).is_some() {
        return body();
    }
    let directory = tempfile::tempdir().unwrap();
    fs::write(directory.path().join("faults.c"), LIBRARY).unwrap();
    let mut compiler = Command::new("cc");
    compiler.args(["-shared", "-fPIC", "-o", "faults.so", "faults.c"]).current_dir(&directory);
    let compiled = compiler.output().unwrap();
    assert!(compiled.status.success(), "{compiled:?}");
    let mut child = Command::new(env::current_exe().unwrap());
    child.args([test, "--nocapture", "--quiet"]).current_dir(&directory);
    let output = child.env(CHILD, "1").env("LD_PRELOAD", "./faults.so").output().unwrap();
    let printed = String::from_utf8_lossy(&output.stdout);
    println!("{printed}");
    assert!(printed.contains("ok. 1 passed"), "{output:?}");
}

#[test]
fn a_directory_sync_may_be_unsupported_but_must_not_fail() {
    with_library("a_directory_sync_may_be_unsupported_but_must_not_fail", || {
        RealDisk.sync_dir(Path::new(".")).unwrap_err();
        RealDisk.sync_dir(Path::new(".")).unwrap();
    });
}

#[test]
fn a_lock_on_a_removed_file_is_taken_again() {
    with_library("a_lock_on_a_removed_file_is_taken_again", || {
        let first = RealDisk.lock(Path::new("./in_use.lock"), "first").unwrap();
        let second = RealDisk.lock(Path::new("./in_use.lock"), "second").unwrap();
        assert!(matches!(first, LockAttempt::Held(_)));
        assert!(matches!(second, LockAttempt::Busy { .. }));
    });
}

#[test]
fn an_io_error_is_none_of_the_tolerated_errors() {
    let error = DiskError::new(DiskOperation::Sync, Path::new("/journal"), Errno::IO);
    assert!(!error.is_unsupported());
    assert!(!error.is_denied());
    assert!(!error.is_already_exists());
}
