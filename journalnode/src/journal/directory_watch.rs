//! Finds the external changes that a directory's timestamp does not reveal.
//!
//! A recorded timestamp also covers an external change that happened during the journal's own
//! change, or within the same tick of the file system's clock. Each recorded timestamp is therefore
//! followed by a check of the files. The check runs in the background, because a roll must not wait
//! for the listing of a large directory.

use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::{Relaxed, SeqCst};
use std::time::Duration;

use hadoop_process::task;
use journalnode_log::engine::Failure;
use tokio::sync::{MutexGuard, watch};
use tokio::time::{sleep, timeout};

use super::{Blocking, Journal, Owner};

/// The time between recording a timestamp and checking the files. It must exceed one tick of the
/// file system's clock, which is a whole second on some file systems.
const CHECK_INTERVAL: Duration = Duration::from_secs(2);

/// How long a reader waits for the owner lock in order to pick up an external change.
const READER_LOCK_TIMEOUT: Duration = Duration::from_secs(1);

#[derive(Debug, Default)]
pub(super) struct DirectoryWatch {
    is_started: AtomicBool,
    check_requests: watch::Sender<()>,
    /// Whether the holder of the owner lock is adding, renaming or removing files.
    is_changing: AtomicBool,
}

impl DirectoryWatch {
    pub(super) fn request_check(&self) {
        self.check_requests.send_replace(());
    }

    /// Tells readers that the journal itself is changing the directory, until the guard is dropped.
    pub(super) fn begin_own_change(&self) -> OwnChangeGuard<'_> {
        self.is_changing.store(true, SeqCst);
        OwnChangeGuard(self)
    }
}

pub(super) struct OwnChangeGuard<'a>(&'a DirectoryWatch);

impl Drop for OwnChangeGuard<'_> {
    fn drop(&mut self) {
        self.0.is_changing.store(false, SeqCst);
    }
}

impl Journal {
    /// Acquires the owner lock for a reader that has seen a new timestamp. Returns `None` if the
    /// journal's own change explains the timestamp, or if the lock holder is stuck.
    pub(super) async fn lock_for_reader(&self) -> Option<MutexGuard<'_, Owner>> {
        match self.owner.try_lock() {
            Ok(owner) => Some(owner),
            Err(_) if self.directory_watch.is_changing.load(SeqCst) => None,
            Err(_) => timeout(READER_LOCK_TIMEOUT, self.owner.lock()).await.ok(),
        }
    }

    /// Starts the background checks, unless they are running or the disk is simulated. The task
    /// exits when the journal is dropped.
    pub(crate) fn watch_directory(self: &Arc<Self>) {
        let DirectoryWatch { is_started, check_requests, .. } = &self.directory_watch;
        if self.options.blocking == Blocking::Inline || is_started.swap(true, Relaxed) {
            return;
        }
        let (journal, mut requests) = (Arc::downgrade(self), check_requests.subscribe());
        requests.mark_changed();
        task::spawn(async move {
            while requests.changed().await.is_ok() {
                sleep(CHECK_INTERVAL).await;
                let Some(journal) = journal.upgrade() else { return };
                if journal.check_directory().await.is_err() {
                    requests.mark_changed();
                }
            }
        });
    }

    /// Compares the directory with the state. The directory is listed without the owner lock.
    async fn check_directory(&self) -> Result<(), Failure> {
        let version = {
            let mut owner = self.owner.lock().await;
            if !self.restore_deleted(&mut owner)? {
                self.directory_watch.request_check();
                return Ok(());
            }
            // Purged segments would be mistaken for added files. Their deletion requests a check.
            if !matches!(&*owner, Owner::Serving(storage) if !storage.has_purged_segments()) {
                return Ok(());
            }
            self.segments_version()
        };
        let is_different = self.options.blocking.run(|| {
            self.files.contents().is_ok_and(|(info, segments)| {
                let state = self.state();
                info != state.info || segments != *state.segments
            })
        });
        if !is_different {
            return Ok(());
        }
        let mut owner = self.owner.lock().await;
        // If the journal changed its segments during the listing, another check follows.
        if self.segments_version() == version
            && matches!(*owner, Owner::Serving(_))
            && self.restore_deleted(&mut owner)?
        {
            self.reread(&mut owner).await?;
        }
        Ok(())
    }
}
