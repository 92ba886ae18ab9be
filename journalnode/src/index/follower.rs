//! Keeps the index up to date by polling the journals and reading new data from their files.

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::{Duration, Instant, SystemTime};

use journalnode_log::storage::paced_file::ReadPace;
use journalnode_log::types::JournalId;
use tokio::task::spawn_blocking;
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;
use tracing::{error, warn};

use super::entries::{Entries, KnownJournal};
use super::followed::{IndexContext, IndexedJournal, event};
use super::rebuild::Rebuild;
use super::shared::Shared;
use super::store::StoreError;
use super::store_manager::StoreManager;
use super::walk::IndexFault;
use super::{HistoryEvent, HistoryKind, Index, IndexState};
use crate::journal::{Journal, JournalSummary};

/// The polling interval while any journal is changing.
const POLL_INTERVAL: Duration = Duration::from_millis(500);

/// The maximum polling interval while no journal changes. Each poll wakes two threads.
const IDLE_INTERVAL: Duration = Duration::from_secs(5);

/// The journals of a process, and the index that covers them.
pub trait Journals: Debug + Send + Sync {
    /// Returns the index to update.
    fn index(&self) -> &Index;

    /// Returns the currently loaded journals.
    fn loaded(&self) -> Vec<Arc<Journal>>;
}

/// The background task that keeps the index up to date for all journals of the process.
#[derive(Debug)]
pub struct Follower {
    journals: Arc<dyn Journals>,
    index: Index,
    pace: Arc<ReadPace>,
    stopping: CancellationToken,
}

impl Follower {
    /// Creates a follower that is inactive until [`run`](Self::run) is called.
    pub fn new(journals: Arc<impl Journals + 'static>) -> Self {
        let index = journals.index().clone();
        let pace = Arc::new(ReadPace::new(index.0.options.bandwidth));
        Self { journals, index, pace, stopping: CancellationToken::new() }
    }

    /// Opens the index, updates it until [`stop`](Self::stop) is called, and then closes it.
    pub async fn run(&self) {
        let Some(directory) = &self.index.0.options.directory else { return };
        let mut index_loop = IndexLoop {
            journals: Arc::clone(&self.journals),
            shared: Arc::clone(&self.index.0),
            pace: Arc::clone(&self.pace),
            store: StoreManager::new(Arc::clone(&self.index.0), directory),
            generation: 0,
            followed: BTreeMap::new(),
            rebuild: None,
        };
        let mut idleness = Idleness { summaries: Vec::new(), since: Instant::now() };
        while !self.stopping.is_cancelled() {
            let updated = spawn_blocking(move || {
                let more = index_loop.update();
                (index_loop, more)
            });
            let more;
            (index_loop, more) = match updated.await {
                Ok(updated) => updated,
                Err(panic) => return self.give_up(&panic.to_string()),
            };
            if !more {
                self.stopping.run_until_cancelled(self.await_next_poll(&mut idleness)).await;
            }
        }
        if let Err(panic) = spawn_blocking(move || index_loop.close()).await {
            error!("cannot close the index: {panic}");
        }
    }

    /// Stops [`run`](Self::run), even in the middle of a segment.
    pub fn stop(&self) {
        self.pace.stop();
        self.stopping.cancel();
    }

    /// Waits for the next poll. On an idle node, a queued history event ends the wait early.
    async fn await_next_poll(&self, idleness: &mut Idleness) {
        let summaries = self.journals.loaded().iter().map(|journal| journal.summary()).collect();
        let interval = idleness.next_interval(summaries, Instant::now());
        if interval == POLL_INTERVAL {
            return sleep(interval).await;
        }
        let _ = timeout(interval, self.index.0.event_queued.notified()).await;
    }

    fn give_up(&self, why: &str) {
        error!("the index failed: {why}; continuing without the index");
        self.index.0.replace_entries(None);
        self.index.0.set_state(IndexState::Off(why.to_owned()));
    }
}

/// The last observed state of the journals, and the time at which it last changed.
struct Idleness {
    summaries: Vec<JournalSummary>,
    since: Instant,
}

impl Idleness {
    fn next_interval(&mut self, summaries: Vec<JournalSummary>, now: Instant) -> Duration {
        if self.summaries != summaries {
            *self = Self { summaries, since: now };
        }
        (now.duration_since(self.since) / 4).clamp(POLL_INTERVAL, IDLE_INTERVAL)
    }
}

/// The maximum time spent indexing finalized segments before the journals are polled again.
const TIME_SLICE: Duration = Duration::from_secs(1);

/// The loop that polls all journals. Its methods block the thread.
#[derive(Debug)]
struct IndexLoop {
    journals: Arc<dyn Journals>,
    shared: Arc<Shared>,
    pace: Arc<ReadPace>,
    store: StoreManager,
    generation: u64,
    followed: BTreeMap<JournalId, IndexedJournal>,
    rebuild: Option<Rebuild>,
}

impl IndexLoop {
    /// Polls the journals once. Returns whether more work is ready immediately.
    fn update(&mut self) -> bool {
        let Some(entries) = self.store.entries() else { return false };
        let updated = self.follow(&entries);
        drop(entries);
        match updated {
            Ok(more) => more,
            Err(IndexFault::Store(error)) => {
                self.store.failed(&error);
                false
            }
            Err(IndexFault::File(_) | IndexFault::Stopped) => false,
        }
    }

    /// Writes the queued events, and releases the store.
    fn close(self) {
        if let Some(entries) = self.shared.entries()
            && let Err(error) = self.write(&entries, &self.shared.take_queued())
        {
            warn!("cannot write the most recent events to the history: {error}");
        }
        self.store.close();
    }

    fn follow(&mut self, entries: &Entries) -> Result<bool, IndexFault> {
        let generation = self.shared.generation.load(Relaxed);
        if std::mem::replace(&mut self.generation, generation) != generation {
            self.followed.clear();
        }
        let journals = self.journals.loaded();
        self.followed.retain(|id, _| journals.iter().any(|journal| journal.id() == id));
        self.update_all(entries, &journals)?;
        self.index_finished(entries, &journals)?;
        self.publish(&journals);
        Ok(self.missing() > 0)
    }

    /// Updates the index for all journals. New journals are registered before the queued events are
    /// written, so that the history reconstructed from their files precedes the queued events.
    fn update_all(
        &mut self,
        entries: &Entries,
        journals: &[Arc<Journal>],
    ) -> Result<(), IndexFault> {
        let waiting = self.shared.take_queued();
        let started = journals
            .iter()
            .try_for_each(|journal| self.start_following(entries, journal, &waiting));
        let written = started.and_then(|()| self.write(entries, &waiting));
        if let Err(error) = written {
            self.shared.counters.events_dropped.fetch_add(waiting.len() as u64, Relaxed);
            return Err(error.into());
        }
        let context = IndexContext { shared: &self.shared, entries, pace: &self.pace };
        for journal in journals {
            if let Some(followed) = self.followed.get_mut(journal.id()) {
                followed.update(context, journal)?;
            }
        }
        Ok(())
    }

    fn start_following(
        &mut self,
        entries: &Entries,
        journal: &Journal,
        waiting: &[HistoryEvent],
    ) -> Result<(), StoreError> {
        let formatted = |event: &HistoryEvent| {
            event.journal == *journal.id() && matches!(event.what, HistoryKind::Formatted { .. })
        };
        if waiting.iter().any(formatted) {
            // Files with the same names may now have different content.
            self.followed.remove(journal.id());
            entries.forget_files_if_known(journal.id())?;
        }
        let Some(namespace) = journal.namespace() else { return Ok(()) };
        if !self.followed.contains_key(journal.id()) {
            let context = IndexContext { shared: &self.shared, entries, pace: &self.pace };
            let namespace = KnownJournal::new(&namespace);
            let followed = IndexedJournal::begin(context, journal, &namespace, waiting)?;
            self.followed.insert(journal.id().clone(), followed);
        }
        Ok(())
    }

    fn write(&self, entries: &Entries, waiting: &[HistoryEvent]) -> Result<(), StoreError> {
        let mut by_journal = BTreeMap::<&JournalId, Vec<HistoryEvent>>::new();
        for event in waiting {
            by_journal.entry(&event.journal).or_default().push(event.clone());
        }
        by_journal.iter().try_for_each(|(id, events)| entries.append_events(id, events))
    }

    fn index_finished(
        &mut self,
        entries: &Entries,
        journals: &[Arc<Journal>],
    ) -> Result<(), IndexFault> {
        let deadline = Instant::now() + TIME_SLICE;
        let is_new = self.followed.values().any(IndexedJournal::is_new);
        let mut missing = self.missing();
        if self.rebuild.is_none() && Rebuild::is_worth_reporting(missing, is_new) {
            self.rebuild = Some(Rebuild::begin(missing));
        }
        while missing > 0 && Instant::now() < deadline {
            let next = journals.iter().find(|journal| {
                self.followed.get(journal.id()).is_some_and(|followed| followed.missing() > 0)
            });
            let Some(journal) = next else { break };
            self.publish_state(missing);
            let context = IndexContext { shared: &self.shared, entries, pace: &self.pace };
            if let Some(followed) = self.followed.get_mut(journal.id()) {
                followed.index_next(context, journal)?;
            }
            if let Some(rebuild) = &mut self.rebuild {
                rebuild.read_one();
            }
            missing = self.missing();
        }
        Ok(())
    }

    fn publish(&mut self, journals: &[Arc<Journal>]) {
        let indexed = self.followed.values().map(|followed| followed.indexed() as u64).sum();
        self.shared.counters.segments.store(indexed, Relaxed);
        let missing = self.missing();
        if missing == 0 {
            if let Some(rebuild) = self.rebuild.take() {
                rebuild.end();
            }
            for journal in journals {
                let followed = self.followed.get_mut(journal.id());
                let Some(segments) = followed.and_then(IndexedJournal::take_seeded) else {
                    continue;
                };
                let what = HistoryKind::IndexRebuilt { segments: segments as u64 };
                // Append after the queued events, to keep the history in chronological order.
                self.shared.queue(event(journal, SystemTime::now(), what));
            }
        }
        self.publish_state(missing);
    }

    fn publish_state(&mut self, missing: u64) {
        let rebuilding = self.rebuild.as_mut().map(|rebuild| rebuild.state(missing));
        let (state, left) = rebuilding.unwrap_or((IndexState::Ready, None));
        self.shared.set_rebuild_left(left);
        self.shared.set_state(state);
    }

    fn missing(&self) -> u64 {
        self.followed.values().map(|followed| followed.missing() as u64).sum()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn idle_journals_are_polled_less_often_until_one_changes() {
        let since = Instant::now();
        let mut idleness = Idleness { summaries: Vec::new(), since };
        let intervals = [(0, 1), (2, 1), (8, 1), (600, 1), (605, 2)].map(|(second, txid)| {
            let highest_written = journalnode_log::types::TxId(txid);
            let summary = JournalSummary { files: (0, None, None), open: None, highest_written };
            idleness.next_interval(vec![summary], since + Duration::from_secs(second)).as_millis()
        });
        assert_eq!(intervals, [500, 500, 2000, 5000, 500]);
    }
}
