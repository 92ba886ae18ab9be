use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use parking_lot::{Mutex, MutexGuard, RwLock};
use tokio::sync::{Notify, watch};

use super::entries::Entries;
use super::{Counters, HistoryEvent, IndexError, IndexOptions, IndexState};

/// The maximum number of events waiting to be written.
const MAX_WAITING: usize = 4096;

/// State shared by the readers and the writer of the index. No lock is held during disk I/O.
#[derive(Debug)]
pub(super) struct Shared {
    pub(super) options: IndexOptions,
    pub(super) counters: Counters,
    /// Incremented to make the follower discard its in-memory view of the index and reload it.
    pub(super) generation: AtomicU64,
    pub(super) event_queued: Notify,
    state: watch::Sender<IndexState>,
    rebuild_left: Mutex<Option<Duration>>,
    entries: RwLock<Option<Entries>>,
    waiting: Mutex<Vec<HistoryEvent>>,
}

impl Shared {
    pub(super) fn new(options: IndexOptions) -> Self {
        let state = match options.directory {
            Some(_) => IndexState::Opening,
            None => IndexState::Off("dfs.journalnode.index.dir is set to off".to_owned()),
        };
        Self {
            options,
            counters: Counters::default(),
            generation: AtomicU64::new(0),
            event_queued: Notify::new(),
            state: watch::Sender::new(state),
            rebuild_left: Mutex::default(),
            entries: RwLock::default(),
            waiting: Mutex::default(),
        }
    }

    pub(super) fn state(&self) -> IndexState {
        self.state.borrow().clone()
    }

    pub(super) fn states(&self) -> watch::Receiver<IndexState> {
        self.state.subscribe()
    }

    pub(super) fn set_state(&self, state: IndexState) {
        self.state.send_if_modified(|now| std::mem::replace(now, state) != *now);
    }

    pub(super) fn rebuild_left(&self) -> Option<Duration> {
        *self.rebuild_left.lock()
    }

    pub(super) fn set_rebuild_left(&self, left: Option<Duration>) {
        *self.rebuild_left.lock() = left;
    }

    /// Returns the entries. Hold the result only for the duration of one lookup.
    pub(super) fn entries(&self) -> Option<Entries> {
        self.entries.read().clone()
    }

    pub(super) fn available(&self) -> Result<Entries, IndexError> {
        self.entries().ok_or_else(|| {
            IndexError::Unavailable(match self.state() {
                IndexState::Off(why) => why,
                other => format!("its current state is {}", other.name()),
            })
        })
    }

    /// Replaces the entries. Returns the previous entries, so that their store can be closed once
    /// it is no longer in use.
    pub(super) fn replace_entries(&self, entries: Option<Entries>) -> Option<Entries> {
        let mut now = self.entries.write();
        std::mem::replace(&mut now, entries)
    }

    /// Queues an event, or counts it as dropped if the queue is full.
    pub(super) fn queue(&self, event: HistoryEvent) {
        let mut waiting = self.waiting();
        if waiting.len() < MAX_WAITING {
            waiting.push(event);
            self.event_queued.notify_one();
        } else {
            self.counters.events_dropped.fetch_add(1, Relaxed);
        }
    }

    pub(super) fn queued(&self) -> Vec<HistoryEvent> {
        self.waiting().clone()
    }

    pub(super) fn take_queued(&self) -> Vec<HistoryEvent> {
        std::mem::take(&mut *self.waiting())
    }

    fn waiting(&self) -> MutexGuard<'_, Vec<HistoryEvent>> {
        self.waiting.lock()
    }
}
