//! Work under the owner lock that needs more than a decision of the engine: a format, the syncer's
//! changes, the copy before a restore, the disk test, and the deletion of purged segments.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use hadoop_process::task;
use journalnode_log::engine::{self, Decision, Failure, Fault, Format, State};
use journalnode_log::storage::StorageError;
use journalnode_log::types::SegmentFile;
use tokio::time::{Instant, sleep, timeout};
use tracing::{error, warn};

use super::{Generation, Journal, Owner, closed, fault};

/// How long a disk test waits for other work, so that tests do not pile up behind a hung disk.
const LOCK_TIMEOUT: Duration = Duration::from_millis(1500);

impl Journal {
    /// Formats the journal. If an operator has emptied the directory, `force` is not required, even
    /// if this process has since recreated the deleted files.
    pub(crate) async fn format(&self, by: SocketAddr, request: Format) -> Result<(), Failure> {
        if let Some(refusal) = self.creation.refusal() {
            return Err(refusal.into());
        }
        let asked = std::time::Instant::now();
        let mut owner = self.owner.turn().await;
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

    /// Like [`change`](Self::change), but fails if `generation` is no longer current.
    pub(crate) async fn change_in(
        &self,
        generation: Generation,
        decide: impl Fn(&State) -> Decision<()>,
    ) -> Result<(), Failure> {
        self.change(|state, _| {
            if self.catch_up.generation() == generation {
                return decide(state);
            }
            let message = "the journal was formatted or reloaded in the meantime".to_owned();
            let fault = Fault { java_class: "java.io.IOException", message };
            Decision::Act { effects: Vec::new(), answer: Err(fault.into()) }
        })
        .await
    }

    /// Hard-links the files of `current` into a sibling directory, and returns that directory.
    pub(crate) async fn keep_copy(&self, restore_ms: u64) -> Result<PathBuf, StorageError> {
        let _turn = self.owner.turn().await;
        let copy = self.options.blocking.run(|| self.files.keep_copy(restore_ms))?;
        warn!(journal = %self.id, "a restore will replace the journal; the current files are \
            preserved in {}", copy.display());
        Ok(copy)
    }

    /// Writes and syncs padding in the open segment, or a scratch file. A failure has the same effect
    /// as a failed batch.
    pub(crate) async fn test_disk(&self) -> Result<(), Failure> {
        let Ok(mut owner) = timeout(LOCK_TIMEOUT, self.owner.turn()).await else {
            let message = "an earlier disk operation has not completed".to_owned();
            return Err(Fault { java_class: "java.io.IOException", message }.into());
        };
        let Owner::Serving(storage) = &mut *owner else { return Err(closed().into()) };
        let _running = self.owner.begin("testing the disk");
        if let Err(error) = self.options.blocking.run(|| storage.test_disk()) {
            error!(journal = %self.id, "testing the disk failed: {error}");
            self.state.isolate_failure(&error, &self.files);
            return Err(fault(&error).into());
        }
        self.state.write().note_settled();
        Ok(())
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
        if !self.owner.is_deleting.swap(true, Relaxed) {
            task::spawn(Arc::clone(self).delete_in_rounds());
        }
    }

    async fn delete_in_rounds(self: Arc<Self>) {
        loop {
            let mut owner = self.owner.turn().await;
            let started = Instant::now();
            if !self.delete_some(&mut owner, started + MAX_ROUND_DURATION) {
                // The owner lock is still held, so the next purge sees the cleared flag and starts
                // a new task.
                self.owner.is_deleting.store(false, Relaxed);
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
        let _running = self.owner.begin("deleting a purged segment");
        let was_up_to_date = !self.directory_watch.was_changed(&self.state);
        let _change = was_up_to_date.then(|| self.directory_watch.begin_own_change());
        let is_listed = |file: SegmentFile| self.state.read().segments.contains(&file);
        let is_unfinished = self.options.blocking.run(|| {
            let mut turn = (0..FILES_PER_ROUND).take_while(|_| Instant::now() < until);
            turn.all(|_| storage.delete_purged(is_listed))
        });
        if was_up_to_date {
            self.directory_watch.note_change();
        }
        is_unfinished
    }
}
