//! The segment that the previous process left open, until it is reopened or abandoned.

use std::fmt::Display;
use std::time::Duration;

use journalnode_log::engine::{self, Effect, ResumeState};
use journalnode_log::storage::ExportedSegment;
use journalnode_log::types::{Epoch, JournalId};
use tokio::sync::watch;
use tokio::time::timeout;
use tracing::info;

use super::hand_over::saved_state::SavedState;
use super::shared_state::SharedState;

/// How long a batch waits for the peers' confirmation: half of the writer's default timeout.
/// Without the confirmation, the writer excludes the node until the next roll.
const CONFIRMATION_TIMEOUT: Duration = Duration::from_secs(10);

/// The state in which the previous process says that it left the journal.
#[derive(Clone, Debug)]
pub(super) struct SegmentClaim {
    pub(super) memory: ResumeState,
    pub(super) segment: ExportedSegment,
}

impl SegmentClaim {
    pub(super) fn save(&self) -> SavedState {
        SavedState::new(&self.memory, Some(&self.segment))
    }

    pub(super) fn restore(saved: SavedState) -> Option<Self> {
        let (memory, segment) = saved.restore();
        Some(Self { memory, segment: segment? })
    }
}

/// Holds a journal's [`SegmentClaim`] while the claim is undecided.
#[derive(Debug)]
pub(crate) struct PendingClaim {
    id: JournalId,
    claim: watch::Sender<Option<SegmentClaim>>,
}

impl PendingClaim {
    pub(super) fn new(id: JournalId) -> Self {
        Self { id, claim: watch::Sender::default() }
    }

    pub(super) fn get(&self) -> Option<SegmentClaim> {
        self.claim.borrow().clone()
    }

    /// Replaces the claim, and returns the previous claim.
    pub(super) fn replace(&self, claim: Option<SegmentClaim>) -> Option<SegmentClaim> {
        self.claim.send_replace(claim)
    }

    /// Returns the epoch of the segment that waits for the peers' confirmation.
    pub(crate) fn epoch(&self) -> Option<Epoch> {
        self.claim.borrow().as_ref().map(|claim| claim.memory.last_writer_epoch)
    }

    /// Leaves the previous process's segment closed for good.
    pub(crate) fn abandon(&self, reason: impl Display) {
        if let Some(claim) = self.replace(None) {
            info!(journal = %self.id, "not resuming segment {}: {reason}", claim.segment.first);
        }
    }

    /// Abandons the claim if a NameNode's request has found the segment closed.
    pub(super) fn abandon_after(&self, effect: &Effect) {
        use Effect::{Discard, NoteIpcSerial, PreUpgrade, PromiseEpoch};
        let is_request =
            matches!(effect, NoteIpcSerial(_) | PromiseEpoch(_) | PreUpgrade | Discard { .. });
        if (is_request || effect.replaces_directory()) && self.epoch().is_some() {
            self.abandon("a NameNode's request arrived before the other JournalNodes confirmed it");
        }
    }

    /// Delays a batch that would continue the claimed segment, until the claim is decided.
    pub(super) async fn await_decision(&self, batch: &engine::Journal, state: &SharedState) {
        if self.epoch() == Some(batch.info.epoch)
            && batch.first == state.read().highest_written.next()
        {
            let mut claim = self.claim.subscribe();
            let _ = timeout(CONFIRMATION_TIMEOUT, claim.wait_for(Option::is_none)).await;
        }
    }
}
