use journalnode_log::engine::{SegmentFault, State};
use journalnode_log::storage::{AppendFault, StorageError};
use journalnode_log::types::TxId;
use tokio::sync::watch;

use super::Journal;

/// The last written and last committed transactions of a journal.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Progress {
    /// The last transaction that readers may see. 0 in an empty journal.
    pub highest_written: TxId,
    /// The last readable transaction that is known to be committed, if any.
    pub committed: Option<TxId>,
}

impl Progress {
    fn from_state(state: &State) -> Self {
        Self { highest_written: state.highest_written, committed: state.committed_and_served() }
    }
}

impl Default for Progress {
    fn default() -> Self {
        Self { highest_written: TxId(0), committed: None }
    }
}

impl Journal {
    /// Subscribes to the journal's progress. Changes are published once they are durable, and
    /// consecutive changes may be merged.
    pub fn progress(&self) -> watch::Receiver<Progress> {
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
            let now = Progress::from_state(&self.state());
            std::mem::replace(published, now) != now
        });
    }
}

impl Journal {
    pub(super) fn isolate_failure(&self, reason: &str, error: &StorageError) {
        let mut state = self.state_mut();
        match error.append_fault() {
            Some(AppendFault { tail_restored, still_open, .. }) => {
                state.segment_failed(reason, SegmentFault { tail_restored, still_open });
            }
            None => {
                if error.is_sync_failure() {
                    state.out_of_service = Some(reason.to_owned());
                }
                // The directory may have changed before the failure, so list it again.
                if let Ok(segments) = self.files.segments() {
                    state.relist(segments.into());
                }
            }
        }
    }
}
