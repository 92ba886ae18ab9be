//! Notifications between a journal, its syncer, and the task that requests edit log rolls.

use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::{Relaxed, SeqCst};

use tokio::sync::Notify;

use super::Journal;

#[derive(Debug, Default)]
pub(super) struct CatchUpSignals {
    pub(super) roll_wanted: Notify,
    pub(super) sync_wanted: Arc<Notify>,
    pub(super) is_rejoin_awaiting_roll: AtomicBool,
}

impl Journal {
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
}

/// Counts how often a journal has received a formatted directory, for example through a format, a
/// rejoin, a rollback or a manual copy. Downloads and rejoin goals are valid for one generation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Generation(u64);

impl Journal {
    /// Returns the current generation. Call this before reading the state that depends on it.
    pub(crate) fn generation(&self) -> Generation {
        Generation(self.generation.load(SeqCst))
    }

    /// Starts a new generation if the journal is formatted. The caller must hold the owner lock,
    /// and must have updated the state already.
    pub(super) fn note_directory_replaced(&self) {
        if self.state().info.is_some() {
            self.generation.fetch_add(1, SeqCst);
            self.clear_rejoin_status();
            self.drop_rejoin_permit();
        }
    }

    /// Clears the reason for which a rejoin was waiting, and withdraws its need for a roll.
    pub(crate) fn clear_rejoin_status(&self) {
        *self.rejoin.lock() = None;
        self.catch_up.is_rejoin_awaiting_roll.store(false, SeqCst);
    }
}
