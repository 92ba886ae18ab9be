//! Resumes the in-progress segment after a clean shutdown. The previous process's note is only a
//! claim, because the disk may have been damaged or reverted since. The segment stays closed, as in
//! Hadoop, until its content and the peers have confirmed the claim. See `docs/design/journal.md`
//! for the safety argument.

use std::time::Duration;

use hadoop_process::tools::time::now_ms;
use serde::{Deserialize, Serialize};
use tokio::time::Instant;
use tracing::{info, warn};

use super::claim::SegmentClaim;
use super::hand_over::saved_state::SavedState;
use super::writer_watch::WriterConnection;
use super::{ExportError, Journal, Owner};

/// The state that a process leaves for the next process.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct ShutdownNote {
    state: SavedState,
    connection: WriterConnection,
}

/// The part of a hand-over that lets the new process recognize the writer, and complete a
/// resumption.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct WriterHandOver {
    connection: WriterConnection,
    is_resuming: bool,
    claim: Option<SavedState>,
}

impl Journal {
    /// Like [`close`](Self::close), but lets the next process continue the in-progress segment.
    /// `max_idle` is the time for which the writer keeps an unused connection open.
    pub async fn close_resumably(&self, max_idle: Duration) {
        // A call that has outlasted the RPC server may still reach the disk. The writer gets no
        // response and excludes this node, although the node has every edit.
        let has_abandoned_call = self.writer_watch().has_pending_request();
        let mut frozen = self.freeze().await;
        let claim = match frozen.settle() {
            _ if has_abandoned_call || self.writer.is_excluded() => None,
            Ok(Some((memory, Some(segment)))) => Some(SegmentClaim { memory, segment }),
            Ok(Some((_, None))) => self.writer.claim.replace(None),
            // A failure has been logged, and only means that the next process needs a new segment.
            Ok(None) | Err(_) => None,
        };
        let Some(claim) = claim else { return frozen.leave() };
        let note = ShutdownNote {
            state: claim.save(),
            connection: self.writer_watch().export_connection(max_idle, Instant::now(), now_ms()),
        };
        if let Owner::Serving(storage) = std::mem::replace(&mut *frozen.owner, Owner::Closed)
            && let Err(error) =
                self.options.blocking.run(|| storage.close_with_note(claim.segment.first, note))
        {
            warn!(journal = %self.id, "the next process will need an edit log roll: {error}");
        }
    }

    /// Takes up the previous process's claim, if the journal that has just been loaded matches it.
    pub(super) fn begin_resumption(&self, note: ShutdownNote) {
        let Some(claim) = SegmentClaim::restore(note.state) else { return };
        let checked = self.state.read().check_resumable(&claim.memory);
        self.writer_watch().begin_resumption(note.connection, Instant::now(), now_ms());
        self.writer.claim.replace(Some(claim));
        if let Err(mismatch) = checked {
            self.writer.claim.abandon(mismatch);
        }
    }

    /// Returns what a hand-over passes on about the writer. The journal must be frozen.
    pub(crate) fn export_writer(&self) -> WriterHandOver {
        let claim = self.writer.claim.get().as_ref().map(SegmentClaim::save);
        let watch = self.writer_watch();
        // The connections to this process are handed over, so they do not become stale.
        let connection = watch.export_connection(Duration::ZERO, Instant::now(), now_ms());
        WriterHandOver { connection, is_resuming: watch.is_resuming, claim }
    }

    pub(crate) fn import_writer(&self, passed: WriterHandOver) {
        self.writer.claim.replace(passed.claim.and_then(SegmentClaim::restore));
        let mut watch = self.writer_watch();
        watch.begin_resumption(passed.connection, Instant::now(), now_ms());
        if !passed.is_resuming {
            watch.end_resumption();
        }
    }

    /// Reopens the previous process's segment. The caller must have ruled out a higher epoch.
    pub async fn confirm_claim(&self) {
        let mut owner = self.owner.turn().await;
        let Owner::Serving(storage) = &mut *owner else { return };
        let Some(SegmentClaim { memory, segment }) = self.writer.claim.get() else { return };
        let accept = || self.state.write().resume_after_restart(&memory).map_err(ExportError::from);
        if let Err(error) = self.options.blocking.run(|| storage.reopen_segment(&segment, accept)) {
            return self.writer.claim.abandon(error);
        }
        self.writer.claim.replace(None);
        self.state.publish_progress();
        info!(journal = %self.id, "resumed segment {} after a clean shutdown", segment.first);
    }
}
