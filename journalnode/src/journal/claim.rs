use std::fmt::Display;
use std::time::Duration;

use journalnode_log::engine::{self, Effect, ResumeState};
use journalnode_log::storage::ExportedSegment;
use journalnode_log::types::Epoch;
use tokio::time::timeout;
use tracing::info;

use super::Journal;
use super::hand_over::saved_state::SavedState;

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

impl Journal {
    /// Returns the epoch of the segment that waits for the peers' confirmation.
    pub(crate) fn claimed_epoch(&self) -> Option<Epoch> {
        self.claim.borrow().as_ref().map(|claim| claim.memory.last_writer_epoch)
    }

    /// Leaves the previous process's segment closed for good.
    pub(crate) fn abandon_claim(&self, reason: impl Display) {
        if let Some(claim) = self.claim.send_replace(None) {
            info!(journal = %self.id, "not resuming segment {}: {reason}", claim.segment.first);
        }
    }

    /// Abandons the claim if a NameNode's request has found the segment closed.
    pub(super) fn abandon_claim_after(&self, effect: &Effect) {
        use Effect::{Discard, NoteIpcSerial, PreUpgrade, PromiseEpoch};
        let is_request =
            matches!(effect, NoteIpcSerial(_) | PromiseEpoch(_) | PreUpgrade | Discard { .. });
        if (is_request || effect.replaces_directory()) && self.claimed_epoch().is_some() {
            self.abandon_claim(
                "a NameNode's request arrived before the other JournalNodes confirmed it",
            );
        }
    }

    /// Delays a batch that would continue the claimed segment, until the claim is decided.
    pub(crate) async fn await_claim(&self, batch: &engine::Journal) {
        if self.claimed_epoch() == Some(batch.info.epoch)
            && batch.first == self.state().highest_written.next()
        {
            let mut claim = self.claim.subscribe();
            let _ = timeout(CONFIRMATION_TIMEOUT, claim.wait_for(Option::is_none)).await;
        }
    }
}
