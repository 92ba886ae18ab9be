//! The lock that serializes the changes of a journal, and the work that holds it or waits for it.

use std::collections::BTreeMap;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use journalnode_log::storage::JournalStorage;
use parking_lot::Mutex;
use tokio::sync::{MutexGuard, Semaphore, SemaphorePermit};

/// The state of the journal's directory, as protected by the owner lock.
#[derive(Debug, Default)]
pub(super) enum Owner {
    /// The directory is open for changes.
    Serving(Box<JournalStorage>),
    /// The directory must be read or reread.
    #[default]
    Unread,
    /// The journal is closed because the process is shutting down.
    Closed,
}

/// The owner lock, with the disk operation that is running under it and the requests that are
/// queued for it.
#[derive(Debug, Default)]
pub(super) struct OwnerLock {
    owner: tokio::sync::Mutex<Owner>,
    queue: Queue,
    in_flight: InFlight,
    disk: OnceLock<DiskTurns>,
    pub(super) slow_turns: RateLimitedLog,
    /// Whether a background task is taking turns to delete purged segments.
    pub(super) is_deleting: AtomicBool,
}

impl OwnerLock {
    /// Acquires the lock. The wait shows in [`queued_since`](Self::queued_since).
    pub(super) async fn turn(&self) -> MutexGuard<'_, Owner> {
        if let Some(owner) = self.try_lock() {
            return owner;
        }
        let _place = self.queue.join();
        self.lock().await
    }

    /// Acquires the lock for work whose wait must not be reported as a stalled journal.
    pub(super) async fn lock(&self) -> MutexGuard<'_, Owner> {
        self.owner.lock().await
    }

    pub(super) fn try_lock(&self) -> Option<MutexGuard<'_, Owner>> {
        self.owner.try_lock().ok()
    }

    pub(super) fn get_mut(&mut self) -> &mut Owner {
        self.owner.get_mut()
    }

    /// Records that the lock holder has started an operation, until the returned guard is dropped.
    pub(super) fn begin(&self, what: &'static str) -> InFlightGuard<'_> {
        self.in_flight.set(Some(Running { since: Instant::now(), what }));
        InFlightGuard(&self.in_flight)
    }

    pub(super) fn running(&self) -> Option<Running> {
        self.in_flight.now()
    }

    pub(super) fn queued_since(&self) -> Option<Instant> {
        self.queue.oldest()
    }

    pub(super) fn share_disk(&self, turns: DiskTurns) {
        // A journal never moves to another disk, so a second call can be ignored.
        let _ = self.disk.set(turns);
    }

    /// Waits for a permit to write a batch, if this journal shares permits with the other journals
    /// on its disk.
    pub(super) async fn disk_turn(&self) -> Option<SemaphorePermit<'_>> {
        let DiskTurns(turns) = self.disk.get()?;
        if let Ok(turn) = turns.try_acquire() {
            return Some(turn);
        }
        let _running = self.begin("waiting for other journals on the same disk");
        turns.acquire().await.ok()
    }
}

/// The maximum number of journals in one edits directory that write a batch at the same time. More
/// journals would compete for the CPU, and some would wait several times as long as others.
const MAX_CONCURRENT_WRITES: usize = 8;

/// The permits to write a batch, shared by the journals of one edits directory and granted in
/// request order.
#[derive(Clone, Debug)]
pub(crate) struct DiskTurns(Arc<Semaphore>);

impl Default for DiskTurns {
    fn default() -> Self {
        Self(Arc::new(Semaphore::new(MAX_CONCURRENT_WRITES)))
    }
}

/// Tracks the disk operation, if any, that is running under the owner lock.
#[derive(Debug, Default)]
struct InFlight(Mutex<Option<Running>>);

/// A disk operation that is in progress, such as an effect, a query, or a wait for a write permit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Running {
    /// The time at which the operation started.
    pub since: Instant,
    /// A description for log lines.
    pub what: &'static str,
}

impl InFlight {
    fn now(&self) -> Option<Running> {
        *self.0.lock()
    }

    fn set(&self, running: Option<Running>) {
        *self.0.lock() = running;
    }
}

/// Clears the record made by [`OwnerLock::begin`] when dropped, even during a panic.
pub(super) struct InFlightGuard<'a>(&'a InFlight);

impl Drop for InFlightGuard<'_> {
    fn drop(&mut self) {
        self.0.set(None);
    }
}

/// Requests that wait for the owner lock of a journal.
#[derive(Debug, Default)]
struct Queue(Mutex<QueueEntries>);

#[derive(Debug, Default)]
struct QueueEntries {
    next: u64,
    since: BTreeMap<u64, Instant>,
}

impl Queue {
    /// Adds a request to the queue until the returned guard is dropped.
    fn join(&self) -> QueueGuard<'_> {
        let mut waiting = self.waiting();
        let number = waiting.next;
        waiting.next += 1;
        waiting.since.insert(number, Instant::now());
        QueueGuard { queue: self, number }
    }

    /// Returns the time at which the oldest request joined the queue.
    fn oldest(&self) -> Option<Instant> {
        self.waiting().since.first_key_value().map(|(_, since)| *since)
    }

    fn waiting(&self) -> parking_lot::MutexGuard<'_, QueueEntries> {
        self.0.lock()
    }
}

/// A request's entry in the queue, which is removed when dropped.
#[derive(Debug)]
struct QueueGuard<'a> {
    queue: &'a Queue,
    number: u64,
}

impl Drop for QueueGuard<'_> {
    fn drop(&mut self) {
        self.queue.waiting().since.remove(&self.number);
    }
}

/// The minimum time between two log lines.
const LOG_INTERVAL: Duration = Duration::from_secs(10);

/// A rate limiter for a log message that every request could trigger.
#[derive(Debug, Default)]
pub(super) struct RateLimitedLog(Mutex<LastReport>);

#[derive(Debug, Default)]
struct LastReport {
    last: Option<Instant>,
    unreported: u64,
}

impl RateLimitedLog {
    /// Returns `None` if the message must be suppressed now. Otherwise returns how often the
    /// message was suppressed since it was last logged.
    pub(super) fn report(&self, now: Instant) -> Option<u64> {
        let mut last_report = self.0.lock();
        if last_report.last.is_some_and(|last| now.saturating_duration_since(last) < LOG_INTERVAL) {
            last_report.unreported += 1;
            return None;
        }
        let unreported = std::mem::take(&mut last_report.unreported);
        last_report.last = Some(now);
        Some(unreported)
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;

    use super::*;

    #[test]
    fn a_batch_waits_while_many_journals_write_and_the_status_says_so() {
        let turns = DiskTurns::default();
        let journals = [(); MAX_CONCURRENT_WRITES + 1].map(|()| {
            let lock = OwnerLock::default();
            lock.share_disk(turns.clone());
            lock
        });
        let (last, others) = journals.split_last().unwrap();
        let mut writing: Vec<_> =
            others.iter().map(|other| other.disk_turn().now_or_never().unwrap()).collect();
        let mut turn = Box::pin(last.disk_turn());
        assert!(turn.as_mut().now_or_never().is_none());
        assert!(last.running().unwrap().what.contains("other journals"));
        writing.pop();
        assert!(turn.as_mut().now_or_never().unwrap().is_some());
        assert_eq!(last.running(), None);
    }

    #[test]
    fn queue_reports_oldest_waiting_request() {
        let queue = Queue::default();
        assert_eq!(queue.oldest(), None);
        let first = queue.join();
        let front = queue.oldest().unwrap();
        let second = queue.join();
        assert_eq!(queue.oldest(), Some(front));
        drop(first);
        assert!(queue.oldest().unwrap() >= front);
        drop(second);
        assert_eq!(queue.oldest(), None);
    }

    #[test]
    fn rate_limited_log_counts_suppressed_messages() {
        let (seldom, start) = (RateLimitedLog::default(), Instant::now());
        let report = |seconds| seldom.report(start + Duration::from_secs(seconds));
        assert_eq!(
            [report(0), report(1), report(9), report(10), report(21)],
            [Some(0), None, None, Some(2), Some(0)]
        );
    }
}
