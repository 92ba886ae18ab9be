use std::fmt::Display;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::{Duration, SystemTime};

use hadoop_process::plural::counted;
use hadoop_process::task;
use journalnode_log::engine::{self, Decision, Effect, Failure, Format};
use journalnode_log::storage::StorageError;
use journalnode_log::types::{Epoch, SegmentFile};
use tokio::time::{Instant, sleep};
use tracing::{error, warn};

use super::{Journal, Owner, fault};

/// The name under which a failure to check the directory is reported.
const PART: &str = "the directory watch";

/// Detects changes that an operator or another program makes in the directory of a running journal.
/// Hadoop's JournalNode reads the files for most requests. This implementation rereads them for a
/// request only if the directory's timestamp has changed.
impl Journal {
    /// Whether `current/` or `paxos/` changed since this journal last read it.
    ///
    /// While a segment is open, `paxos/` is not checked, which saves a system call per batch. A
    /// writer starts a segment only after a majority has finalized the recovered segment, so the
    /// records in `paxos/` are obsolete by then.
    pub(super) fn was_changed(&self) -> bool {
        let known = *self.known_changes.lock();
        let is_writing = self.state().open.is_some();
        if is_writing { self.files.changed_at() != known[0] } else { self.files.changes() != known }
    }

    /// Picks up external changes now, so that the status describes the current directory. Errors
    /// are ignored, so the status may remain outdated if the directory cannot be read.
    pub(crate) async fn detect_changes(&self) {
        let _ = self.read(|_, _| Decision::nothing()).await;
    }

    /// Formats the journal. If an operator has emptied the directory, `force` is not required, even
    /// if this process has since recreated the deleted files.
    pub(crate) async fn format(&self, by: SocketAddr, request: Format) -> Result<(), Failure> {
        if let Some(refusal) = self.creation_refusal() {
            return Err(refusal.into());
        }
        let asked = std::time::Instant::now();
        let mut owner = self.turn().await;
        self.note_turn(Some(by), asked.elapsed(), asked);
        self.refresh(&mut owner).await?;
        let is_wiped = match &*owner {
            Owner::Serving(storage) => self
                .options
                .blocking
                .run(|| storage.has_only_restored_files() || storage.is_moved_away()),
            _ => false,
        };
        let request = Format { force: request.force || is_wiped, ..request };
        self.act(&mut owner, Some(by), |state, _| engine::format(state, &request)).await
    }

    /// Records the current timestamps of `current/` and `paxos/`, so that the changes made so far
    /// are not mistaken for external changes.
    pub(super) fn note_change(&self) {
        self.note_changes(self.files.changes());
    }

    fn note_changes(&self, changes: [Option<SystemTime>; 2]) {
        *self.known_changes.lock() = changes;
        self.directory_watch.request_check();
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
            let state = self.state();
            (state.segments.iter().next_back().copied(), state.committed_txid)
        };
        let _running = self.waiting.in_flight.begin("reading the journal directory");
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
        if let Some(unreported) = self.waiting.not_restored.report(std::time::Instant::now()) {
            error!(journal = %self.id, untold = unreported, "cannot check or recreate the files in \
                {}/current: {cause}. Correct this before the next edit log roll",
                self.files.root().display());
        }
    }

    /// Picks up external changes. If VERSION has changed or the open segment is missing, the
    /// journal is reloaded from scratch.
    pub(super) async fn reread_if_changed(&self, owner: &mut Owner) -> Result<(), Failure> {
        if !matches!(owner, Owner::Serving(_)) || !self.was_changed() {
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
        self.note_changes(changes);
        Ok(())
    }

    /// Updates the state from the directory, regardless of the directory's timestamp.
    pub(super) async fn reread(&self, owner: &mut Owner) -> Result<(), Failure> {
        let running = self.waiting.in_flight.begin("reading the journal directory");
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
            let state = self.state();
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
            self.state_mut().relist(segments.into());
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

/// The maximum number of files deleted while the owner lock is held, which may delay edits. The
/// first deletion may have to wait for a sync of edits; the remaining deletions then cost almost
/// nothing.
const FILES_PER_ROUND: usize = 20;

const MAX_ROUND_DURATION: Duration = Duration::from_millis(50);

/// The pause after a round of deletions, as a multiple of the round's duration. The pause leaves
/// the disk free for writing edits, even if three nodes share the disk.
const PAUSE_FACTOR: u32 = 10;

const MIN_PAUSE: Duration = Duration::from_millis(10);

impl Journal {
    /// Starts a background task that deletes the segments left by a purge, unless that task is
    /// already running.
    pub fn delete_purged(self: &Arc<Self>) {
        if !self.is_deleting.swap(true, Relaxed) {
            task::spawn(Arc::clone(self).delete_in_rounds());
        }
    }

    async fn delete_in_rounds(self: Arc<Self>) {
        loop {
            let mut owner = self.turn().await;
            let started = Instant::now();
            if !self.delete_some(&mut owner, started + MAX_ROUND_DURATION) {
                // The owner lock is still held, so the next purge sees the cleared flag and starts
                // a new task.
                self.is_deleting.store(false, Relaxed);
                return;
            }
            drop(owner);
            sleep((started.elapsed() * PAUSE_FACTOR).max(MIN_PAUSE)).await;
        }
    }

    /// Deletes a few purged segments, stopping at `until`. Returns whether more segments may
    /// remain.
    fn delete_some(&self, owner: &mut Owner, until: Instant) -> bool {
        let Owner::Serving(storage) = owner else { return false };
        let _running = self.waiting.in_flight.begin("deleting a purged segment");
        let was_up_to_date = !self.was_changed();
        let _change = was_up_to_date.then(|| self.directory_watch.begin_own_change());
        let is_listed = |file: SegmentFile| self.state().segments.contains(&file);
        let is_unfinished = self.options.blocking.run(|| {
            let mut turn = (0..FILES_PER_ROUND).take_while(|_| Instant::now() < until);
            turn.all(|_| storage.delete_purged(is_listed))
        });
        if was_up_to_date {
            self.note_change();
        }
        is_unfinished
    }
}
