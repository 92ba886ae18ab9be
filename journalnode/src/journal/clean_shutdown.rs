//! Resumes the in-progress segment after a clean shutdown. To the writer, such a restart looks like
//! a pause of the process. See `docs/decisions.md` for the safety argument.

use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use tracing::{info, warn};

use super::hand_over::saved_state::SavedState;
use super::writer_contact::WriterConnection;
use super::{ExportError, Journal, Owner};

/// The state that a process leaves for the next process.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct ShutdownNote {
    state: SavedState,
    connection: WriterConnection,
}

impl Journal {
    /// Like [`close`](Self::close), but lets the next process continue the in-progress segment.
    /// `max_idle` is the time for which the writer keeps an unused connection open.
    #[doc(hidden)]
    pub async fn close_resumably(&self, max_idle: Duration) {
        let mut frozen = self.freeze().await;
        // Any failure has been logged, and only means that the next process needs a new segment.
        let Ok(Some((memory, Some(segment)))) = frozen.settle() else { return frozen.leave() };
        if self.out_of_step.load(Relaxed) {
            return frozen.leave();
        }
        let state = SavedState::new(&memory, Some(&segment));
        let note = ShutdownNote { state, connection: self.contact.connection(max_idle) };
        if let Owner::Serving(storage) = std::mem::replace(&mut *frozen.owner, Owner::Closed)
            && let Err(error) =
                self.options.blocking.run(|| storage.close_with_note(segment.first, note))
        {
            warn!(journal = %self.id, "the next process will need an edit log roll: {error}");
        }
    }

    /// Reopens the segment of a journal that has just been loaded, if the directory matches the note.
    pub(super) fn resume_segment(&self, owner: &mut Owner, note: ShutdownNote) {
        let (Owner::Serving(storage), (memory, Some(segment))) = (owner, note.state.restore())
        else {
            return;
        };
        let accept = || self.state_mut().resume_after_restart(&memory).map_err(ExportError::from);
        match self.options.blocking.run(|| storage.reopen_segment(&segment, accept)) {
            Ok(()) => {
                self.contact.resume(note.connection);
                info!(journal = %self.id, "resumed segment {} after a clean shutdown", segment.first);
            }
            Err(error) => {
                info!(journal = %self.id, "not resuming segment {}: {error}", segment.first);
            }
        }
    }
}
