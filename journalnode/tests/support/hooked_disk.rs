//! The real disk, with a hook that lets a test act in the middle of a journal's operation.

use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Arc, Mutex, mpsc};
use std::time::{Duration, SystemTime};

use journalnode::journal::{Blocking, JournalOptions};
use journalnode::node::JournalNode;
use journalnode_log::storage::disk::{
    Disk, DiskError, DiskFile, Entry, EntryKind, LockAttempt, OpenMode, RealDisk,
};
use tokio::sync::oneshot;
use tokio::time::{Instant, sleep};

use super::writer::{node_with, options};

pub(crate) const WAIT_TIMEOUT: Duration = Duration::from_secs(20);

type Hook = (&'static str, PathBuf, Box<dyn FnOnce() + Send>);

#[derive(derive_more::Debug, Default)]
#[debug("HookedDisk")]
pub(crate) struct HookedDisk {
    hook: Mutex<Option<Hook>>,
    listed: AtomicU64,
    opened: AtomicU64,
    fixed_timestamp: Option<SystemTime>,
}

impl HookedDisk {
    /// Creates a disk on which all changes happen within one tick of the file system's clock.
    pub(crate) fn with_fixed_timestamps() -> Self {
        Self { fixed_timestamp: Some(SystemTime::now()), ..Self::default() }
    }

    /// Creates a node that runs its disk calls as the daemon does.
    pub(crate) fn node(self: &Arc<Self>, base: &Path) -> JournalNode {
        node_with(base, self.clone(), JournalOptions { blocking: Blocking::InPlace, ..options() })
    }

    /// Runs `hook` before the next call of `method` for `path`.
    pub(crate) fn before(
        &self,
        method: &'static str,
        path: PathBuf,
        hook: impl FnOnce() + Send + 'static,
    ) {
        *self.hook.lock().unwrap() = Some((method, path, Box::new(hook)));
    }

    /// Blocks the next call of `method` for `path` until the returned sender is dropped. The
    /// receiver completes when the call begins.
    pub(crate) fn hang(
        &self,
        method: &'static str,
        path: PathBuf,
    ) -> (oneshot::Receiver<()>, mpsc::Sender<()>) {
        let (begin, begun) = oneshot::channel();
        let (release, released) = mpsc::channel();
        self.before(method, path, move || {
            let _ = begin.send(());
            let waited = released.recv_timeout(WAIT_TIMEOUT);
            assert_ne!(waited, Err(mpsc::RecvTimeoutError::Timeout), "the disk blocked the test");
        });
        (begun, release)
    }

    /// Returns how often `current/` was listed and a file was opened since the last call.
    pub(crate) fn take_counts(&self) -> (u64, u64) {
        (self.listed.swap(0, Relaxed), self.opened.swap(0, Relaxed))
    }

    fn run_hook(&self, method: &str, path: &Path) {
        let hook = self.hook.lock().unwrap().take_if(|hook| hook.0 == method && hook.1 == path);
        if let Some((_, _, hook)) = hook {
            hook();
        }
    }
}

impl Disk for HookedDisk {
    fn open(&self, path: &Path, mode: OpenMode) -> Result<Box<dyn DiskFile>, DiskError> {
        self.run_hook("open", path);
        self.opened.fetch_add(1, Relaxed);
        RealDisk.open(path, mode)
    }

    fn kind(&self, path: &Path) -> Result<Option<EntryKind>, DiskError> {
        RealDisk.kind(path)
    }

    fn read_dir(&self, path: &Path) -> Result<Vec<Entry>, DiskError> {
        self.run_hook("read_dir", path);
        self.listed.fetch_add(path.ends_with("current").into(), Relaxed);
        RealDisk.read_dir(path)
    }

    fn changed_at(&self, path: &Path) -> Option<SystemTime> {
        self.run_hook("changed_at", path);
        RealDisk.changed_at(path).map(|time| self.fixed_timestamp.unwrap_or(time))
    }

    fn rename(&self, from: &Path, to: &Path) -> Result<(), DiskError> {
        RealDisk.rename(from, to)
    }

    fn rename_no_replace(&self, from: &Path, to: &Path) -> Result<(), DiskError> {
        RealDisk.rename_no_replace(from, to)
    }

    fn hard_link(&self, original: &Path, link: &Path) -> Result<(), DiskError> {
        RealDisk.hard_link(original, link)
    }

    fn remove_file(&self, path: &Path) -> Result<(), DiskError> {
        RealDisk.remove_file(path)
    }

    fn remove_dir_all(&self, path: &Path) -> Result<(), DiskError> {
        RealDisk.remove_dir_all(path)
    }

    fn create_dir(&self, path: &Path) -> Result<(), DiskError> {
        RealDisk.create_dir(path)
    }

    fn create_dir_all(&self, path: &Path) -> Result<(), DiskError> {
        RealDisk.create_dir_all(path)
    }

    fn set_permissions(&self, path: &Path, mode: u32) -> Result<(), DiskError> {
        RealDisk.set_permissions(path, mode)
    }

    fn is_writable(&self, path: &Path) -> bool {
        RealDisk.is_writable(path)
    }

    fn sync_dir(&self, path: &Path) -> Result<(), DiskError> {
        self.run_hook("sync_dir", path);
        RealDisk.sync_dir(path)
    }

    fn lock(&self, path: &Path, owner: &str) -> Result<LockAttempt, DiskError> {
        RealDisk.lock(path, owner)
    }

    fn free_space_bytes(&self, path: &Path) -> Result<u64, DiskError> {
        RealDisk.free_space_bytes(path)
    }
}

/// Waits until the condition is true.
pub(crate) async fn eventually(what: &str, condition: impl Fn() -> bool) {
    let deadline = Instant::now() + WAIT_TIMEOUT;
    while !condition() {
        assert!(Instant::now() < deadline, "never: {what}");
        sleep(Duration::from_millis(10)).await;
    }
}
