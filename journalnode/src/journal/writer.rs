use std::net::SocketAddr;
use std::time::{Duration, SystemTime};

use hadoop_peers::state::Standing;
use journalnode_log::engine::{self, Failure};
use journalnode_log::types::Epoch;
use parking_lot::MutexGuard;
use tokio::time::{Instant, timeout, timeout_at};
use tracing::warn;

use super::Journal;
use super::writer_watch::{Writer, WriterWatch};

/// A request that waits at least this long for the owner lock is logged.
const SLOW_WAIT_THRESHOLD: Duration = Duration::from_secs(1);

/// A writer's request that has not been answered yet.
#[derive(Debug)]
pub(crate) struct TrackedRequest<'a>(Option<&'a Journal>);

/// Tracks the writer of this journal and its requests.
impl Journal {
    /// Records a request from a writer with this epoch. The request counts as answered when the
    /// returned value is dropped. Requests from fenced writers are ignored.
    pub(crate) fn track_request(&self, by: SocketAddr, epoch: Epoch) -> TrackedRequest<'_> {
        if epoch < self.state.read().last_promised_epoch {
            return TrackedRequest(None);
        }
        let gap = self.writer_watch().record_request(by, epoch, Instant::now(), SystemTime::now());
        if let Some(gap) = gap {
            self.events.metrics.times().gaps.record(gap);
        }
        TrackedRequest(Some(self))
    }

    /// Delays a batch that would continue the claimed segment, until the claim is decided.
    pub(crate) async fn await_claim(&self, batch: &engine::Journal) {
        self.writer.claim.await_decision(batch, &self.state).await;
    }

    /// Sets the time at which the process started serving. The writer's silence is measured from
    /// that time, because any request since then would have loaded the journal.
    pub(crate) fn served_since(&self, started: Instant) {
        self.writer_watch().served_since(started);
    }

    /// Returns the last writer that sent a request.
    pub fn writer(&self) -> Option<Writer> {
        self.writer_watch().writer()
    }

    /// Returns what this node observes of the journal's writer.
    pub(crate) fn writer_signs(&self) -> WriterSigns {
        let (had_writer, segment_open) = {
            let state = self.state.read();
            (state.last_promised_epoch > Epoch(0), state.open.is_some())
        };
        let left_out = self.writer.is_excluded();
        let watch = self.writer_watch();
        let left_whole = watch.left_whole();
        let silent_for = watch.silent_for(Instant::now());
        let segment_open = segment_open && !watch.is_resuming;
        let idle_after = self.options.idle_after;
        WriterSigns { had_writer, segment_open, left_whole, left_out, silent_for, idle_after }
    }

    /// Records how long a request waited for the owner lock. This wait is a better indicator of
    /// trouble than the time between batches, because an idle writer sends no batches.
    pub(super) fn note_turn(
        &self,
        by: Option<SocketAddr>,
        waited: Duration,
        requested_at: std::time::Instant,
    ) {
        let Some(by) = by else { return };
        self.events.metrics.times().waits.record(waited);
        if waited >= SLOW_WAIT_THRESHOLD
            && let Some(unreported) = self.owner.slow_turns.report(std::time::Instant::now())
        {
            warn!(journal = %self.id, peer = %by, "this node was slow, not the writer: a request \
                waited {waited:.1?} for other work on this journal to finish, and completed after \
                {:.1?} (similar messages suppressed: {unreported})", requested_at.elapsed());
        }
    }

    pub(crate) fn writer_watch(&self) -> MutexGuard<'_, WriterWatch> {
        self.writer.watch()
    }
}

impl Drop for TrackedRequest<'_> {
    fn drop(&mut self) {
        if let Some(journal) = self.0 {
            journal.writer_watch().answered(Instant::now());
        }
    }
}

/// The observations that determine whether a journal is in sync with its writer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct WriterSigns {
    /// Whether the journal may ever have had a writer.
    pub had_writer: bool,
    /// Whether a segment is open.
    pub segment_open: bool,
    /// Whether the last action of a writer was to finalize its segment.
    pub left_whole: bool,
    /// Whether a writer's requests indicate that it has excluded this node.
    pub left_out: bool,
    /// The time since the last request from a writer, or since the process started if that is
    /// shorter.
    pub silent_for: Duration,
    /// The time without a request after which the journal counts as idle.
    pub idle_after: Duration,
}

impl WriterSigns {
    /// Returns the time until the journal counts as idle if no request arrives.
    pub fn idle_in(self) -> Duration {
        self.idle_after.saturating_sub(self.silent_for)
    }

    /// Returns the standing that follows from these observations.
    pub fn standing(self) -> Standing {
        if self.left_out {
            Standing::Excluded
        } else if self.idle_in().is_zero() {
            Standing::Idle
        } else if self.segment_open {
            Standing::InSync
        } else if self.left_whole || !self.had_writer {
            Standing::Idle
        } else {
            Standing::AwaitingWriter
        }
    }
}

/// Detects that the writer has excluded this node. A NameNode excludes a node that missed a write
/// until it starts the next segment (HDFS-15060). Only the NameNode's requests reveal this: first a
/// batch that does not continue this node's log, then heartbeats when the NameNode flushes.
impl Journal {
    /// Records that a request has failed. Only a batch that does not continue this node's log marks
    /// the node as excluded, so the requests of a fenced writer have no effect.
    pub(crate) fn refused_writer(&self, failure: &Failure) {
        if matches!(failure, Failure::Refused(refusal) if refusal.is_out_of_sync()) {
            self.note_out_of_step();
        }
    }

    /// Records a heartbeat from a writer that is not fenced. A heartbeat means that this node is
    /// excluded, because nodes that are in sync receive edits instead
    /// (`IPCLoggerChannel.throwIfOutOfSync`). This can happen even if this node has all edits,
    /// since the writer may have missed a response.
    pub(crate) fn heartbeat_received(&self) {
        self.note_out_of_step();
    }

    fn note_out_of_step(&self) {
        self.state.write().withhold_uncommitted();
        self.writer.note_exclusion(&self.events, &self.catch_up);
    }
}

/// How long to wait for the first edit of a new segment. A NameNode writes that edit immediately
/// after starting the segment.
const FIRST_EDIT_TIMEOUT: Duration = Duration::from_secs(5);

/// Tells whether this node takes part in the writer's quorum.
impl Journal {
    /// Whether a segment is open and nothing indicates that the writer has excluded this node.
    pub(crate) fn accepts_edits(&self) -> bool {
        self.has_usable_segment() && !self.writer_watch().is_resuming
    }

    /// Whether this node may continue the previous process's segment, but still waits for its
    /// peers' confirmation or for the writer's new connection.
    pub(crate) fn is_resuming(&self) -> bool {
        self.writer.claim.epoch().is_some()
            || self.has_usable_segment() && self.writer_watch().is_resuming
    }

    fn has_usable_segment(&self) -> bool {
        self.state.read().open.is_some() && !self.writer.is_excluded()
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
            let state = self.state.read();
            (state.info.is_some() && state.out_of_service.is_none(), state.open.is_some())
        };
        is_usable
            && !self.writer.is_excluded()
            && (is_open || self.is_resuming() || self.writer().is_some())
    }

    /// Waits for the first edit of a segment that is being started.
    pub(crate) async fn await_first_edit(&self) {
        // The request that holds the owner lock may not have added the new segment to the state
        // yet.
        drop(self.owner.turn().await);
        // Only committed segments are fetched, and this node learns that the previous segment is
        // committed from the first edit of the new segment.
        let Some(first) = self.state.read().open.map(|open| open.first) else { return };
        let mut progress = self.progress();
        let has_first_edit = progress.wait_for(|progress| progress.highest_written >= first);
        let _ = timeout(FIRST_EDIT_TIMEOUT, has_first_edit).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The observed state of a node that had an active writer and has just restarted.
    const RESTARTED: WriterSigns = WriterSigns {
        had_writer: true,
        segment_open: false,
        left_whole: false,
        left_out: false,
        silent_for: Duration::ZERO,
        idle_after: Duration::from_secs(240),
    };

    fn silent(signs: WriterSigns, seconds: u64) -> WriterSigns {
        WriterSigns { silent_for: Duration::from_secs(seconds), ..signs }
    }

    #[test]
    fn restarted_journal_awaits_writer_until_idle_timeout() {
        for (silence, left) in [(0, 240), (239, 1)] {
            let signs = silent(RESTARTED, silence);
            assert_eq!(signs.standing(), Standing::AwaitingWriter);
            assert_eq!(signs.idle_in(), Duration::from_secs(left));
        }
        assert_eq!(silent(RESTARTED, 240).standing(), Standing::Idle);
        assert!(!RESTARTED.standing().is_ready());
    }

    #[test]
    fn a_journal_without_any_writer_waits_for_none() {
        assert_eq!(WriterSigns { had_writer: false, ..RESTARTED }.standing(), Standing::Idle);
    }

    #[test]
    fn open_segment_is_in_sync_while_writer_sends_requests() {
        let open = WriterSigns { segment_open: true, ..RESTARTED };
        assert_eq!(silent(open, 239).standing(), Standing::InSync);
        assert_eq!(silent(open, 240).standing(), Standing::Idle);
    }

    #[test]
    fn journal_is_ready_between_two_segments() {
        assert!(WriterSigns { left_whole: true, ..RESTARTED }.standing().is_ready());
    }

    #[test]
    fn excluded_node_never_becomes_ready_by_waiting() {
        for segment_open in [false, true] {
            let left_out = WriterSigns { left_out: true, segment_open, ..RESTARTED };
            assert_eq!(silent(left_out, 100_000).standing(), Standing::Excluded);
        }
    }
}
