//! Notifications between a journal, its syncer, and the task that requests edit log rolls.

use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use tokio::sync::Notify;
use tokio::time::{timeout, timeout_at};

use super::Journal;

/// How long to wait for the first edit of a new segment. A NameNode writes that edit immediately
/// after starting the segment.
const FIRST_EDIT_TIMEOUT: Duration = Duration::from_secs(5);

#[derive(Debug, Default)]
pub(super) struct CatchUpSignals {
    pub(super) roll_wanted: Notify,
    pub(super) sync_wanted: Arc<Notify>,
    pub(super) is_rejoin_awaiting_roll: AtomicBool,
}

impl Journal {
    /// Whether a segment is open and nothing indicates that the writer has excluded this node.
    pub(crate) fn accepts_edits(&self) -> bool {
        self.has_usable_segment() && !self.writer_watch().is_resuming
    }

    /// Whether this node may continue the previous process's segment, but still waits for its
    /// peers' confirmation or for the writer's new connection.
    pub(crate) fn is_resuming(&self) -> bool {
        self.claimed_epoch().is_some()
            || self.has_usable_segment() && self.writer_watch().is_resuming
    }

    fn has_usable_segment(&self) -> bool {
        self.state().open.is_some() && !self.out_of_step.load(Relaxed)
    }

    /// Whether another edit arrives within `gap` after the last edit, which proves that a writer
    /// exists and uses this node.
    pub(crate) async fn receives_edits_within(&self, gap: Duration) -> bool {
        let Some(last_edit) = self.writer_watch().last_edit else { return false };
        let mut progress = self.progress();
        let before = progress.borrow().highest_written;
        let advanced = progress.wait_for(|progress| progress.highest_written > before);
        timeout_at(last_edit + gap, advanced).await.is_ok()
    }

    /// Whether a writer may need this node for its quorum. Unlike
    /// [`accepts_edits`](Self::accepts_edits), this is also true during a roll or a failover.
    pub(crate) fn may_be_in_quorum(&self) -> bool {
        let (is_usable, is_open) = {
            let state = self.state();
            (state.info.is_some() && state.out_of_service.is_none(), state.open.is_some())
        };
        is_usable
            && !self.out_of_step.load(Relaxed)
            && (is_open || self.is_resuming() || self.writer().is_some())
    }

    /// Waits for a signal that this node needs a new segment.
    pub(crate) async fn roll_wanted(&self) {
        self.catch_up.roll_wanted.notified().await;
    }

    /// Records that this empty node cannot rejoin before the in-progress segment is finalized.
    pub(crate) fn note_rejoin_awaits_roll(&self) {
        self.catch_up.is_rejoin_awaiting_roll.store(true, Relaxed);
        self.catch_up.roll_wanted.notify_one();
    }

    /// Records that this node has rejoined and now only needs a new in-progress segment.
    pub(crate) fn note_rejoined(&self) {
        self.catch_up.is_rejoin_awaiting_roll.store(false, Relaxed);
        self.catch_up.roll_wanted.notify_one();
    }

    pub(crate) fn is_rejoin_awaiting_roll(&self) -> bool {
        self.catch_up.is_rejoin_awaiting_roll.load(Relaxed)
    }

    /// Wakes up a rejoin that is waiting for a roll.
    pub(crate) fn note_roll_requested(&self) {
        if self.catch_up.is_rejoin_awaiting_roll.swap(false, Relaxed) {
            self.catch_up.sync_wanted.notify_one();
        }
    }

    /// Waits until this node detects that it is missing a segment that its peers have. The future
    /// does not keep the journal in memory.
    pub(crate) fn sync_wanted(&self) -> impl Future<Output = ()> + use<> {
        Arc::clone(&self.catch_up.sync_wanted).notified_owned()
    }

    /// Waits for the first edit of a segment that is being started.
    pub(crate) async fn await_first_edit(&self) {
        // The request that holds the owner lock may not have added the new segment to the state
        // yet.
        drop(self.turn().await);
        // Only committed segments are fetched, and this node learns that the previous segment is
        // committed from the first edit of the new segment.
        let Some(first) = self.state().open.map(|open| open.first) else { return };
        let mut progress = self.progress();
        let has_first_edit = progress.wait_for(|progress| progress.highest_written >= first);
        let _ = timeout(FIRST_EDIT_TIMEOUT, has_first_edit).await;
    }
}
