pub(super) mod saved_state;

use std::io;
use std::os::fd::OwnedFd;
use std::path::PathBuf;
use std::sync::Arc;

use journalnode_client::fetch::SegmentFetcher;
use journalnode_log::engine::cache::EditsCache;
use journalnode_log::engine::{Mismatch, OpenSegment, ResumeState, State};
use journalnode_log::storage::disk::Disk;
use journalnode_log::storage::{ExportedSegment, JournalStorage, StorageError};
use journalnode_log::types::JournalId;
use thiserror::Error;
use tokio::sync::MutexGuard;
use tracing::{error, info, warn};

use super::{HintsCell, Journal, JournalOptions, Owner};

/// A guard that blocks all changes to a journal until it is dropped.
#[derive(Debug)]
pub struct FrozenJournal<'a> {
    journal: &'a Journal,
    pub(super) owner: MutexGuard<'a, Owner>,
    passed: bool,
}

/// The reason why a journal cannot be handed over.
#[derive(Debug, Error)]
pub enum ExportError {
    /// A disk operation failed, or the directory does not match the state that the previous process
    /// handed over.
    #[error(transparent)]
    Storage(#[from] StorageError),
    /// The in-memory state does not match the directory.
    #[error(transparent)]
    Mismatch(#[from] Mismatch),
    /// The lock's file descriptor could not be duplicated.
    #[error("cannot share the directory lock with the new process: {0}")]
    Lock(#[from] io::Error),
    /// The configuration specifies a different directory for the journal.
    #[error("the journal is stored in {0}, but the configuration specifies a different directory")]
    Elsewhere(std::path::PathBuf),
}

impl Journal {
    /// Waits for the current change to finish, and blocks further changes.
    pub async fn freeze(&self) -> FrozenJournal<'_> {
        FrozenJournal { journal: self, owner: self.owner.lock().await, passed: false }
    }

    /// Resumes a journal that another process has frozen, provided that the directory matches the
    /// state reported by that process. Changes nothing on disk. The caller must not serve the
    /// journal before it has called [`take_ownership`](Self::take_ownership).
    pub fn resume(
        passed: ExportedJournal,
        disk: Arc<dyn Disk>,
        fetcher: Arc<SegmentFetcher>,
        options: &JournalOptions,
        hints: Arc<HintsCell>,
    ) -> Result<Self, ExportError> {
        let ExportedJournal { id, directory, memory, segment, lock, .. } = passed;
        let (storage, contents) = JournalStorage::resume(
            Arc::clone(&disk),
            directory.clone(),
            options.storage,
            lock,
            segment.as_ref(),
        )?;
        let cache = options.cache_bytes.map(EditsCache::new);
        let mut state = State::new(directory.clone(), contents, options.reserve_bytes, cache);
        state.resume(&memory)?;
        if passed.out_of_step {
            state.withhold_uncommitted();
        }
        if segment.map(|segment| (segment.first, segment.last, segment.layout_version))
            != memory.open.map(|open| (open.first, open.last, open.layout_version))
        {
            return Err(Mismatch("the open segment").into());
        }
        let mut journal = Self::unread(id, directory, disk, fetcher, options, hints);
        journal.state.write().replace_with(state);
        *journal.owner.get_mut() = Owner::Serving(Box::new(storage));
        journal.writer.resume(passed.out_of_step, passed.left_whole);
        journal.directory_watch.note_change();
        journal.state.publish_progress();
        Ok(journal)
    }

    /// Makes this process the owner of the directory lock that the previous process has shared.
    pub async fn take_ownership(&self) {
        if let Owner::Serving(storage) = &mut *self.owner.lock().await
            && let Err(error) = storage.take_up_lock()
        {
            warn!(journal = %self.id, "cannot write the new owner to in_use.lock: {error}");
        }
        info!(journal = %self.id, "took over the journal from the previous process");
    }
}

impl FrozenJournal<'_> {
    /// Syncs unsynced edits, and returns the state that another process needs to continue. `None`
    /// if there is nothing to hand over: the directory was not read or does not exist, or the
    /// journal is out of service.
    pub fn pass(&mut self) -> Result<Option<ExportedJournal>, ExportError> {
        let Some((memory, segment)) = self.settle()? else { return Ok(None) };
        let Owner::Serving(storage) = &*self.owner else { return Ok(None) };
        let Some(lock) = storage.share_lock()? else { return Ok(None) };
        self.passed = true;
        Ok(Some(ExportedJournal {
            id: self.journal.id.clone(),
            directory: self.journal.files.root().to_owned(),
            segment,
            memory,
            out_of_step: self.journal.writer.is_excluded(),
            left_whole: self.journal.writer_watch().left_whole(),
            lock,
        }))
    }

    /// Syncs unsynced edits, and returns the in-memory state and the open segment.
    pub(super) fn settle(
        &mut self,
    ) -> Result<Option<(ResumeState, Option<ExportedSegment>)>, ExportError> {
        // The successor compares the directory with the state, so recreate deleted files first. Any
        // failure has been logged.
        let _ = self.journal.restore_deleted(&mut self.owner);
        let Owner::Serving(storage) = &mut *self.owner else { return Ok(None) };
        let settled = self.journal.options.blocking.run(|| storage.settle());
        let place = match settled {
            Ok(place) => place,
            Err(failure) => return Err(self.failed(failure)),
        };
        if place.is_some() {
            self.journal.state.write().note_settled();
        }
        let Some(memory) = self.journal.state.read().memory() else { return Ok(None) };
        if memory.open.is_some() != place.is_some() {
            return Err(Mismatch("the open segment").into());
        }
        let segment = memory.open.zip(place).map(passed_segment);
        Ok(Some((memory, segment)))
    }

    /// Releases a journal that another process has taken over, without touching any file. A journal
    /// that was not [passed](Self::pass) is closed instead.
    pub fn leave(mut self) {
        let owner = std::mem::replace(&mut *self.owner, Owner::Closed);
        if let Owner::Serving(storage) = owner {
            if self.passed {
                storage.leave();
            } else {
                self.journal.options.blocking.run(|| storage.close());
            }
        }
    }

    fn failed(&self, failure: StorageError) -> ExportError {
        error!(journal = %self.journal.id, "cannot sync the journal to disk for the next process: \
            {failure}");
        self.journal.state.isolate_failure(&failure, &self.journal.files);
        failure.into()
    }
}

fn passed_segment((open, place): (OpenSegment, (u64, u64, u64))) -> ExportedSegment {
    let OpenSegment { first, layout_version, last, .. } = open;
    let (offset, len, last_batch) = place;
    ExportedSegment { first, layout_version, last, offset, len, last_batch }
}

/// The state of a journal that is being handed over to another process.
#[derive(Debug)]
pub struct ExportedJournal {
    /// The journal's name.
    pub id: JournalId,
    /// The journal's directory.
    pub directory: PathBuf,
    /// The journal's in-memory state.
    pub memory: ResumeState,
    /// The segment being written.
    pub segment: Option<ExportedSegment>,
    /// Whether the writer has excluded this node.
    pub out_of_step: bool,
    /// Whether the last action of a writer was to finalize its segment.
    pub left_whole: bool,
    /// A file descriptor that holds the directory lock.
    pub lock: OwnedFd,
}
