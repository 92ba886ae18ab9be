use std::fmt::Display;
use std::sync::Arc;
use std::time::Duration;

use hadoop_process::plural::counted;
use hadoop_process::task;
use journalnode_log::engine::{Decision, Effect, Failure};
use journalnode_log::storage::StorageError;
use journalnode_log::types::{Epoch, SegmentFile};
use tokio::sync::MutexGuard;
use tokio::time::{sleep, timeout};
use tracing::{error, warn};

use super::{Blocking, Journal, Owner, fault};

/// The name under which a failure to check the directory is reported.
const PART: &str = "the directory watch";

/// Detects changes that an operator or another program makes in the directory of a running journal.
/// Hadoop's JournalNode reads the files for most requests. This implementation rereads them for a
/// request only if the directory's timestamp has changed.
impl Journal {
    /// Picks up external changes now, so that the status describes the current directory. Errors
    /// are ignored, so the status may remain outdated if the directory cannot be read.
    pub(crate) async fn detect_changes(&self) {
        let _ = self.read(|_, _| Decision::nothing()).await;
    }

    /// Recreates files that another program deleted, provided that the directory was not changed in
    /// any other way. Returns whether the directory could be inspected and repaired.
    ///
    /// If not, the journal writes on through its open files, as Hadoop's JournalNode does. An error
    /// is returned only if that would lose edits or share the directory with another process.
    pub(super) fn restore_deleted(&self, owner: &mut Owner) -> Result<bool, Failure> {
        let is_checked = self.recreate_files(owner)?;
        if is_checked {
            self.failed_parts.clear(PART);
        }
        Ok(is_checked)
    }

    fn recreate_files(&self, owner: &mut Owner) -> Result<bool, Failure> {
        let Owner::Serving(storage) = owner else { return Ok(true) };
        let (newest, committed) = {
            let state = self.state.read();
            (state.segments.iter().next_back().copied(), state.committed_txid)
        };
        let _running = self.owner.begin("reading the journal directory");
        let directory = self.files.root().display();
        match self.options.blocking.run(|| storage.restore_deleted(newest, committed)) {
            Ok(_) if self.options.blocking.run(|| storage.is_moved_away()) => {
                self.report_inaccessible(&"the directory was moved or unmounted");
                Ok(false)
            }
            Ok(files) if files.is_empty() => Ok(true),
            Ok(files) => {
                let files = files.join(", ");
                warn!(journal = %self.id, "another program deleted or replaced files in \
                    {directory}/current; recreated the following files: {files}. If a temporary \
                    file cleaner is responsible, set dfs.journalnode.edits.dir to a directory that \
                    is never cleaned up");
                Ok(true)
            }
            Err(error) => {
                self.report_inaccessible(&error);
                let is_unsafe = matches!(error, StorageError::Locked { .. })
                    || error.is_sync_failure()
                    || self
                        .options
                        .blocking
                        .run(|| storage.is_segment_unlinked() || storage.is_segment_replaced());
                if is_unsafe { Err(fault(&error).into()) } else { Ok(false) }
            }
        }
    }

    fn is_segment_replaced(&self, owner: &Owner) -> bool {
        let Owner::Serving(storage) = owner else { return false };
        self.options.blocking.run(|| storage.is_segment_replaced())
    }

    fn report_inaccessible(&self, cause: &dyn Display) {
        self.failed_parts.set(PART, cause);
        if let Some(unreported) = self.directory_watch.failure_log.report(std::time::Instant::now())
        {
            error!(journal = %self.id, untold = unreported, "cannot check or recreate the files in \
                {}/current: {cause}. Correct this before the next edit log roll",
                self.files.root().display());
        }
    }

    /// Picks up external changes. If VERSION has changed or the open segment is missing, the
    /// journal is reloaded from scratch.
    pub(super) async fn reread_if_changed(&self, owner: &mut Owner) -> Result<(), Failure> {
        if !matches!(owner, Owner::Serving(_)) || !self.directory_watch.was_changed(&self.state) {
            return Ok(());
        }
        let changes = self.files.changes();
        // After a failure the old timestamps remain, so the next request tries again.
        self.directory_watch.request_check();
        if !self.restore_deleted(owner)? {
            return Ok(());
        }
        self.reread(owner).await?;
        // Readers trust the state as soon as the timestamps match, so the timestamps come last.
        self.directory_watch.note_changes(changes);
        Ok(())
    }

    /// Updates the state from the directory, regardless of the directory's timestamp.
    pub(super) async fn reread(&self, owner: &mut Owner) -> Result<(), Failure> {
        let running = self.owner.begin("reading the journal directory");
        let found = self.options.blocking.run(|| self.files.contents());
        drop(running);
        // A copy that has replaced the open segment during the listing must get the latest edits.
        if self.is_segment_replaced(owner) && !self.restore_deleted(owner)? {
            return Ok(());
        }
        let is_replaced = self.is_segment_replaced(owner);
        let (info, segments) = match found {
            Ok(found) => found,
            Err(error) if is_replaced => return Err(fault(&error).into()),
            Err(error) => {
                warn!(journal = %self.id, "cannot reread the journal directory: {error}. Continuing with the contents that were read earlier");
                return Ok(());
            }
        };
        let (before, promised, open) = {
            let state = self.state.read();
            if info == state.info && segments == *state.segments && !is_replaced {
                return Ok(());
            }
            (state.info.clone(), state.last_promised_epoch, state.open)
        };
        let (count, directory) =
            (counted(segments.len(), "edits file"), self.files.root().display());
        warn!(journal = %self.id, "{directory} was changed by an operator or another program, and \
            now contains {count}");
        let can_keep_writing =
            open.is_none_or(|open| segments.contains(&SegmentFile::in_progress(open.first)));
        if info == before && can_keep_writing && !is_replaced {
            self.state.write().relist(segments.into());
            return Ok(());
        }
        if info.is_none() {
            warn!(journal = %self.id, "the VERSION file is missing, so the journal is no longer formatted");
        }
        // Release the directory lock first, because reloading acquires it again.
        *owner = Owner::Unread;
        self.read_directory(owner).await?;
        if info.is_some() && info == before {
            self.keep_promise(owner, promised).await?;
        }
        Ok(())
    }

    /// Rewrites the promised epoch if the value on disk is now lower. Restoring a backup must not
    /// allow a fenced writer to write again.
    async fn keep_promise(&self, owner: &mut Owner, promised: Epoch) -> Result<(), Failure> {
        self.act(owner, None, |state, _| {
            let is_lower = state.last_promised_epoch < promised;
            let effects = is_lower.then_some(Effect::PromiseEpoch(promised)).into_iter().collect();
            Decision::Act { effects, answer: Ok(()) }
        })
        .await
    }
}

/// The time between recording a timestamp and checking the files. It must exceed one tick of the
/// file system's clock, which is a whole second on some file systems.
const CHECK_INTERVAL: Duration = Duration::from_secs(2);

/// How long a reader waits for the owner lock in order to pick up an external change.
const READER_LOCK_TIMEOUT: Duration = Duration::from_secs(1);

impl Journal {
    /// Acquires the owner lock for a reader that has seen a new timestamp. Returns `None` if the
    /// journal's own change explains the timestamp, or if the lock holder is stuck.
    pub(super) async fn lock_for_reader(&self) -> Option<MutexGuard<'_, Owner>> {
        match self.owner.try_lock() {
            Some(owner) => Some(owner),
            None if self.directory_watch.is_own_change_running() => None,
            None => timeout(READER_LOCK_TIMEOUT, self.owner.lock()).await.ok(),
        }
    }

    /// Starts the background checks, unless they are running or the disk is simulated. The task
    /// exits when the journal is dropped.
    pub(crate) fn watch_directory(self: &Arc<Self>) {
        if self.options.blocking == Blocking::Inline {
            return;
        }
        let Some(mut requests) = self.directory_watch.take_check_requests() else { return };
        let journal = Arc::downgrade(self);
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
                let state = self.state.read();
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
