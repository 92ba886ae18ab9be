use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use journalnode_log::storage::JournalStorage;
use parking_lot::{Mutex, MutexGuard};
use tokio::sync::{Semaphore, SemaphorePermit};

/// The state of the journal's directory, as protected by the owner lock.
#[derive(Debug)]
pub(super) enum Owner {
    /// The directory is open for changes.
    Serving(Box<JournalStorage>),
    /// The directory must be read or reread.
    Unread,
    /// The journal is closed because the process is shutting down.
    Closed,
}

/// Tracks a journal's pending work: the disk operation in progress, and the requests that are
/// queued for the owner lock.
#[derive(Debug, Default)]
pub(super) struct Waiting {
    pub(super) in_flight: InFlight,
    pub(super) queue: Queue,
    pub(super) slow_turns: RateLimitedLog,
    pub(super) not_restored: RateLimitedLog,
    pub(super) disk: OnceLock<DiskTurns>,
}

impl Waiting {
    /// Waits for a permit to write a batch, if this journal shares permits with the other journals
    /// on its disk.
    pub(super) async fn disk_turn(&self) -> Option<SemaphorePermit<'_>> {
        let DiskTurns(turns) = self.disk.get()?;
        if let Ok(turn) = turns.try_acquire() {
            return Some(turn);
        }
        let _running = self.in_flight.begin("waiting for other journals on the same disk");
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
pub(super) struct InFlight(Mutex<Option<Running>>);

/// A disk operation that is in progress, such as an effect, a query, or a wait for a write permit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Running {
    /// The time at which the operation started.
    pub since: Instant,
    /// A description for log lines.
    pub what: &'static str,
}

impl InFlight {
    /// Records that an operation has started. The record is cleared when the returned guard is
    /// dropped.
    pub(super) fn begin(&self, what: &'static str) -> InFlightGuard<'_> {
        self.set(Some(Running { since: Instant::now(), what }));
        InFlightGuard(self)
    }

    pub(super) fn now(&self) -> Option<Running> {
        *self.0.lock()
    }

    fn set(&self, running: Option<Running>) {
        *self.0.lock() = running;
    }
}

/// Clears the record made by [`InFlight::begin`] when dropped, even during a panic.
pub(super) struct InFlightGuard<'a>(&'a InFlight);

impl Drop for InFlightGuard<'_> {
    fn drop(&mut self) {
        self.0.set(None);
    }
}

/// Requests that wait for the owner lock of a journal.
#[derive(Debug, Default)]
pub(super) struct Queue(Mutex<QueueEntries>);

#[derive(Debug, Default)]
struct QueueEntries {
    next: u64,
    since: BTreeMap<u64, Instant>,
}

impl Queue {
    /// Adds a request to the queue until the returned guard is dropped.
    pub(super) fn join(&self) -> QueueGuard<'_> {
        let mut waiting = self.waiting();
        let number = waiting.next;
        waiting.next += 1;
        waiting.since.insert(number, Instant::now());
        QueueGuard { queue: self, number }
    }

    /// Returns the time at which the oldest request joined the queue.
    pub(super) fn oldest(&self) -> Option<Instant> {
        self.waiting().since.first_key_value().map(|(_, since)| *since)
    }

    fn waiting(&self) -> MutexGuard<'_, QueueEntries> {
        self.0.lock()
    }
}

/// A request's entry in the queue, which is removed when dropped.
#[derive(Debug)]
pub(super) struct QueueGuard<'a> {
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
            let waiting = Waiting::default();
            waiting.disk.set(turns.clone()).unwrap();
            waiting
        });
        let (last, others) = journals.split_last().unwrap();
        let mut writing: Vec<_> =
            others.iter().map(|other| other.disk_turn().now_or_never().unwrap()).collect();
        let mut turn = Box::pin(last.disk_turn());
        assert!(turn.as_mut().now_or_never().is_none());
        assert!(last.in_flight.now().unwrap().what.contains("other journals"));
        writing.pop();
        assert!(turn.as_mut().now_or_never().unwrap().is_some());
        assert_eq!(last.in_flight.now(), None);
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
