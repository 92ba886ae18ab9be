//! What a journal, its syncer, and the task that requests edit log rolls tell one another.

use std::sync::Arc;
use std::sync::atomic::Ordering::{Relaxed, SeqCst};
use std::sync::atomic::{AtomicBool, AtomicU64};

use parking_lot::Mutex;
use tokio::sync::Notify;

/// Counts how often a journal has received a formatted directory, for example through a format, a
/// rejoin, a rollback or a manual copy. Downloads and rejoin goals are valid for one generation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Generation(u64);

/// The state of a journal's efforts to fetch what it has missed, and to get back into the quorum.
#[derive(Debug, Default)]
pub(crate) struct CatchUp {
    roll_wanted: Notify,
    sync_wanted: Arc<Notify>,
    is_rejoin_awaiting_roll: AtomicBool,
    /// The reason why an empty journal cannot rejoin yet.
    rejoin_obstacle: Mutex<Option<String>>,
    /// The number of the current [`Generation`].
    generation: AtomicU64,
}

impl CatchUp {
    /// Signals that this node needs a new segment.
    pub(super) fn want_roll(&self) {
        self.roll_wanted.notify_one();
    }

    /// Signals that this node is missing a segment that its peers have.
    pub(super) fn want_sync(&self) {
        self.sync_wanted.notify_one();
    }

    /// Waits for a signal that this node needs a new segment.
    pub(crate) async fn roll_wanted(&self) {
        self.roll_wanted.notified().await;
    }

    /// Records that this empty node cannot rejoin before the in-progress segment is finalized.
    pub(crate) fn note_rejoin_awaits_roll(&self) {
        self.is_rejoin_awaiting_roll.store(true, Relaxed);
        self.want_roll();
    }

    /// Records that this node has rejoined and now only needs a new in-progress segment.
    pub(crate) fn note_rejoined(&self) {
        self.is_rejoin_awaiting_roll.store(false, Relaxed);
        self.want_roll();
    }

    pub(crate) fn is_rejoin_awaiting_roll(&self) -> bool {
        self.is_rejoin_awaiting_roll.load(Relaxed)
    }

    /// Wakes up a rejoin that is waiting for a roll.
    pub(crate) fn note_roll_requested(&self) {
        if self.is_rejoin_awaiting_roll.swap(false, Relaxed) {
            self.want_sync();
        }
    }

    /// Waits until this node detects that it is missing a segment that its peers have. The future
    /// does not keep the journal in memory.
    pub(crate) fn sync_wanted(&self) -> impl Future<Output = ()> + use<> {
        Arc::clone(&self.sync_wanted).notified_owned()
    }

    /// Returns the current generation. Call this before reading the state that depends on it.
    pub(crate) fn generation(&self) -> Generation {
        Generation(self.generation.load(SeqCst))
    }

    /// Starts a new generation, which ends any rejoin.
    pub(super) fn begin_generation(&self) {
        self.generation.fetch_add(1, SeqCst);
        self.clear_rejoin_status();
    }

    /// Sets the reason why an empty journal cannot rejoin yet.
    pub(crate) fn note_rejoin(&self, waiting_for: String) {
        *self.rejoin_obstacle.lock() = Some(waiting_for);
    }

    pub(super) fn rejoin_obstacle(&self) -> Option<String> {
        self.rejoin_obstacle.lock().clone()
    }

    /// Clears the reason for which a rejoin was waiting, and withdraws its need for a roll.
    pub(crate) fn clear_rejoin_status(&self) {
        *self.rejoin_obstacle.lock() = None;
        self.is_rejoin_awaiting_roll.store(false, SeqCst);
    }
}
