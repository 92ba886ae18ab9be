//! Whether the writer of a journal uses this node.

use std::net::SocketAddr;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use journalnode_log::engine::Effect;
use journalnode_log::types::JournalId;
use parking_lot::{Mutex, MutexGuard};
use tokio::time::{Instant, sleep_until};
use tracing::{info, warn};

use super::catch_up::CatchUp;
use super::claim::PendingClaim;
use super::events::EventRecorder;
use super::history_event::HistoryKind;
use super::writer_watch::WriterWatch;

/// The time that the writer gets to authenticate to the slowest node. Hadoop's client cancels the
/// remaining calls of `getJournaledEdits` as soon as a majority has responded.
const READ_DELAY: Duration = Duration::from_millis(500);

/// The writer's requests, its exclusion of this node, and the segment that it may continue after a
/// restart of this node.
#[derive(Debug)]
pub(crate) struct WriterTracker {
    id: JournalId,
    watch: Mutex<WriterWatch>,
    is_excluded: AtomicBool,
    pub(crate) claim: PendingClaim,
}

impl WriterTracker {
    pub(super) fn new(id: JournalId) -> Self {
        Self {
            watch: Mutex::new(WriterWatch::new(Instant::now())),
            is_excluded: AtomicBool::new(false),
            claim: PendingClaim::new(id.clone()),
            id,
        }
    }

    /// Continues with what the previous process has handed over.
    pub(super) fn resume(&self, is_excluded: bool, left_whole: bool) {
        self.is_excluded.store(is_excluded, Relaxed);
        self.watch().resume(left_whole, Instant::now());
    }

    pub(super) fn watch(&self) -> MutexGuard<'_, WriterWatch> {
        self.watch.lock()
    }

    /// Whether the writer has excluded this node.
    pub(super) fn is_excluded(&self) -> bool {
        self.is_excluded.load(Relaxed)
    }

    /// Records an effect that became durable. A new segment ends an exclusion.
    pub(super) fn note(&self, effect: &Effect, events: &EventRecorder, catch_up: &CatchUp) {
        self.claim.abandon_after(effect);
        let has_previous_segment = {
            let mut watch = self.watch();
            let left_whole = watch.left_whole();
            watch.note(effect, Instant::now());
            left_whole
        };
        let Effect::OpenSegment { first, .. } = effect else { return };
        if self.is_excluded.swap(false, Relaxed) {
            info!(journal = %self.id, "this node is back in sync with the writer");
            events.record_event(HistoryKind::InStep, None);
        }
        if !has_previous_segment && first.0 > 1 {
            catch_up.want_sync();
        }
    }

    /// Records that the writer has excluded this node.
    pub(super) fn note_exclusion(&self, events: &EventRecorder, catch_up: &CatchUp) {
        let was_excluded = self.is_excluded.swap(true, Relaxed);
        catch_up.want_roll();
        if !was_excluded {
            warn!(journal = %self.id, "the writer has excluded this node. The exclusion will end \
                at the next edit log roll, unless the previous log line reports another cause");
            events.record_event(HistoryKind::OutOfStep, None);
        }
    }
}

/// This node's part in a test that a peer or `ok-to-stop` runs before it relies on the quorum.
impl WriterTracker {
    /// Delays the responses to the writer's next reads. Standbys and observers are not affected.
    pub(crate) fn delay_reads(&self) {
        self.watch().reads_delayed_until = Some(Instant::now() + READ_DELAY);
    }

    /// Records a call of `getJournaledEdits`, and waits if the call is to be delayed.
    pub(crate) async fn admit_read(&self, from: SocketAddr, client: &[u8]) {
        let delayed_until = {
            let mut watch = self.watch();
            let is_writer = watch.record_call(from, client, Instant::now());
            watch.reads_delayed_until.filter(|_| is_writer)
        };
        if let Some(until) = delayed_until {
            sleep_until(until).await;
        }
    }
}
