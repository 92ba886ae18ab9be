//! The engine's state as requests and readers share it, and the notifications of its progress.

use journalnode_log::engine::{SegmentFault, State};
use journalnode_log::storage::{AppendFault, JournalFiles, StorageError};
use journalnode_log::types::TxId;
use parking_lot::{RwLock, RwLockReadGuard, RwLockWriteGuard};
use tokio::sync::watch;

/// The last written transaction of a journal.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Progress {
    /// The last transaction that readers may see. 0 in an empty journal.
    pub highest_written: TxId,
}

impl Progress {
    fn from_state(state: &State) -> Self {
        Self { highest_written: state.highest_written }
    }
}

impl Default for Progress {
    fn default() -> Self {
        Self { highest_written: TxId(0) }
    }
}

/// The state of a journal in memory. An effect is committed here only after it has been applied on
/// disk.
#[derive(Debug)]
pub(super) struct SharedState {
    state: RwLock<State>,
    progress: watch::Sender<Progress>,
}

impl SharedState {
    pub(super) fn new(state: State) -> Self {
        Self { state: RwLock::new(state), progress: watch::Sender::default() }
    }

    pub(super) fn read(&self) -> RwLockReadGuard<'_, State> {
        self.state.read()
    }

    pub(super) fn write(&self) -> RwLockWriteGuard<'_, State> {
        self.state.write()
    }

    pub(super) fn subscribe(&self) -> watch::Receiver<Progress> {
        // Subscribe before reading the state, so that no later commit is missed.
        let listener = self.progress.subscribe();
        self.publish_progress();
        listener
    }

    /// Publishes the progress of the journal to its subscribers, if any. The state must not be
    /// locked.
    pub(super) fn publish_progress(&self) {
        if self.progress.receiver_count() == 0 {
            return;
        }
        // Read the state inside the closure, so that an older value never replaces a newer one.
        self.progress.send_if_modified(|published| {
            let now = Progress::from_state(&self.read());
            std::mem::replace(published, now) != now
        });
    }

    /// Confines the damage from a failed disk operation to the segment if possible, and otherwise
    /// to the journal. The process and the other journals keep running.
    pub(super) fn isolate_failure(&self, error: &StorageError, files: &JournalFiles) {
        let reason = error.to_string();
        let mut state = self.write();
        match error.append_fault() {
            Some(AppendFault { tail_restored, still_open, .. }) => {
                state.segment_failed(&reason, SegmentFault { tail_restored, still_open });
            }
            None => {
                if error.is_sync_failure() {
                    state.out_of_service = Some(reason);
                }
                // The directory may have changed before the failure, so list it again.
                if let Ok(segments) = files.segments() {
                    state.relist(segments.into());
                }
            }
        }
        drop(state);
        self.publish_progress();
    }
}

/// Takes the journal out of service after a panic. Memory and disk may then disagree, so the
/// journal must be loaded again.
pub(super) struct OutOfServiceOnPanic<'a>(pub(super) &'a SharedState);

impl Drop for OutOfServiceOnPanic<'_> {
    fn drop(&mut self) {
        if std::thread::panicking() {
            let reason = "internal error in this JournalNode; see its log".to_owned();
            self.0.write().out_of_service.get_or_insert(reason);
        }
    }
}
