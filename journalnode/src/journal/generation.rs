//! Lets the syncer detect that a journal was formatted or replaced while the syncer was working.

use std::sync::atomic::Ordering::SeqCst;

use journalnode_log::engine::{Decision, Failure, Fault, State};

use super::Journal;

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

    /// Like [`change`](Self::change), but fails if `generation` is no longer current.
    pub(crate) async fn change_in(
        &self,
        generation: Generation,
        decide: impl Fn(&State) -> Decision<()>,
    ) -> Result<(), Failure> {
        self.change(|state, _| {
            if self.generation() == generation {
                return decide(state);
            }
            let message = "the journal was formatted or reloaded in the meantime".to_owned();
            let fault = Fault { java_class: "java.io.IOException", message };
            Decision::Act { effects: Vec::new(), answer: Err(fault.into()) }
        })
        .await
    }
}
