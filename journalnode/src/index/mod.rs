//! The index caches the results of reading the journals' files, so that the files need not be read
//! again. It also stores the history of the journals.
//!
//! The index is updated in the background, so journals never wait for it and are not affected if it
//! fails. It can be deleted at any time, because the same background task rebuilds it from the
//! edits files. The scrub's results are then lost, and the history is reduced to the times at which
//! the remaining segments were finalized. The index must not be inside an edits directory, where
//! Hadoop's JournalNode treats every subdirectory as a journal.
//!
//! An incorrect index could cause the loss of edits, and a synced database would add a second sync
//! to every write. The index therefore also follows these rules:
//!
//! - The index reads the journals as any other reader does, and its own writes are not synced.
//! - Every result is a hint, which is verified against the file. If the two disagree, the copies on
//!   the other nodes decide whether the file is corrupt.
//! - The format is never migrated. An index that is corrupt or has another format version is
//!   renamed, and a new index is built.
//! - The index is tied to the namespace, so formatting the journal invalidates the index. A journal
//!   that is copied to another node must not take the index along.

mod entries;
mod events;
mod followed;
mod follower;
mod key;
mod rebuild;
mod segments;
mod shared;
mod store;
mod store_manager;
mod walk;

use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use journalnode_log::storage::paced_file::SegmentRecord;
use journalnode_log::types::{JournalId, SegmentFile, TxId};
use shared::Shared;
use store::StoreError;
use thiserror::Error;
use tokio::time::timeout;

use crate::journal::Hints;

pub use crate::journal::history_event::{HistoryEvent, HistoryKind, HistoryQuery};
pub use follower::{Follower, Journals};
pub use journalnode_log::editlog::{Checkpoint, Position};

/// The index of all journals of the process. Cheap to clone.
///
/// If the index fails in any way, lookups simply find nothing. A [`Follower`] populates the index.
#[derive(Clone, Debug)]
pub struct Index(Arc<Shared>);

impl Index {
    /// Creates an index that is empty until a follower opens it.
    pub fn new(options: IndexOptions) -> Self {
        Self(Arc::new(Shared::new(options)))
    }

    /// Creates a disabled index.
    pub fn off() -> Self {
        Self::new(IndexOptions { directory: None, bandwidth: None })
    }

    /// Returns whether the index is available, and how far a rebuild has progressed.
    pub fn state(&self) -> IndexState {
        self.0.state()
    }

    /// Returns the reason why the index is off, unless the configuration disables the index.
    pub(crate) fn failure(&self) -> Option<String> {
        let IndexState::Off(why) = self.state() else { return None };
        self.0.options.directory.is_some().then_some(why)
    }

    /// Returns the estimated time left in the current rebuild, if known.
    pub fn rebuild_left(&self) -> Option<Duration> {
        self.0.rebuild_left().filter(|_| matches!(self.state(), IndexState::Rebuilding { .. }))
    }

    /// Returns the current status of the index.
    pub fn status(&self) -> IndexStatus {
        let (entries, counters) = (self.0.entries(), &self.0.counters);
        IndexStatus {
            state: self.0.state(),
            directory: self.0.options.directory.clone(),
            size_bytes: entries.as_ref().map_or(0, |entries| entries.0.size_bytes()),
            entries: entries.as_ref().map_or(0, |entries| entries.0.keys()),
            segments: counters.segments.load(Relaxed),
            hits: counters.hits.load(Relaxed),
            misses: counters.misses.load(Relaxed),
            rebuilds: counters.rebuilds.load(Relaxed),
            events_dropped: counters.events_dropped.load(Relaxed),
        }
    }

    /// Returns the closest indexed position at or before `txid`, from which a scan of the segment
    /// can start. Blocks the thread while it reads the index.
    pub fn position(&self, journal: &JournalId, txid: TxId) -> Option<Position> {
        let found = self.with_entries(|entries| entries.position(journal, txid)).ok().flatten();
        self.0.counters.count_lookup(found)
    }

    /// Returns how far the in-progress segment that starts at `first` has been read and validated.
    /// Blocks the thread while it reads the index.
    pub fn checkpoint(&self, journal: &JournalId, first: TxId) -> Option<Checkpoint> {
        self.with_entries(|entries| entries.checkpoints(journal)).ok()?.remove(&first)
    }

    /// Queues an event for a journal's history. Never blocks: if the queue is full, the event is
    /// dropped and counted.
    pub fn record(&self, event: HistoryEvent) {
        if self.0.options.directory.is_some() {
            self.0.queue(event);
        }
    }

    /// Returns part of a journal's history, newest last. Blocks the thread while it reads the
    /// index.
    pub fn history(
        &self,
        journal: &JournalId,
        query: HistoryQuery,
    ) -> Result<Vec<HistoryEvent>, IndexError> {
        self.with_entries(|entries| entries.events(journal, query))
    }

    /// Returns the scrub record of a finalized segment. Blocks the thread while it reads the index.
    pub fn segment_record(&self, journal: &JournalId, file: SegmentFile) -> Option<SegmentRecord> {
        self.with_entries(|entries| entries.record(journal, file)).ok().flatten()
    }

    /// Returns the scrub records of all finalized segments of a journal. Blocks the thread.
    pub(crate) fn segment_records(&self, journal: &JournalId) -> Vec<SegmentRecord> {
        self.with_entries(|entries| entries.records(journal)).unwrap_or_default()
    }

    /// Writes the scrub record of a finalized segment. Blocks the thread.
    pub(crate) fn put_segment_record(&self, journal: &JournalId, record: &SegmentRecord) {
        // If this fails, the segment is read again later.
        let _ = self.with_entries(|entries| entries.write_record(journal, record));
    }

    /// Removes the entries for a finalized segment whose file was replaced. Blocks the thread.
    pub(crate) fn forget_segment(&self, journal: &JournalId, file: SegmentFile) {
        let _ = self.with_entries(|entries| entries.forget_finished(journal, &[file]));
        self.0.generation.fetch_add(1, Relaxed);
    }

    /// Waits until the index has opened or has failed to open, or until the timeout expires.
    pub async fn opened(&self, max_wait: Duration) {
        let mut states = self.0.states();
        let opened = states.wait_for(|state| *state != IndexState::Opening);
        let _ = timeout(max_wait, opened).await;
    }

    fn with_entries<T>(
        &self,
        question: impl FnOnce(&entries::Entries) -> Result<T, StoreError>,
    ) -> Result<T, IndexError> {
        let entries = self.0.available()?;
        question(&entries).map_err(|error| IndexError::Failed(error.to_string()))
    }
}

impl Hints for Index {
    fn position(&self, journal: &JournalId, txid: TxId) -> Option<Position> {
        Self::position(self, journal, txid)
    }

    fn record(&self, event: HistoryEvent) {
        Self::record(self, event);
    }
}

/// The reason why an index lookup failed. Journals work without the index.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum IndexError {
    /// The index is unavailable.
    #[error("the index is unavailable: {0}")]
    Unavailable(String),
    /// The index could not be read.
    #[error("cannot read the index: {0}; the index will be rebuilt if the error persists")]
    Failed(String),
}

/// The location of the index, and the bandwidth for building it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct IndexOptions {
    /// `dfs.journalnode.index.dir`; `None` for no index.
    pub directory: Option<PathBuf>,
    /// `dfs.journalnode.index.bandwidthPerSec`: the bytes of edits read per second to build the
    /// index; `None` for no limit.
    pub bandwidth: Option<u64>,
}

/// The current state of the index, for operators and monitoring.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct IndexStatus {
    /// Whether the index is available.
    pub state: IndexState,
    /// The index directory; `None` if the index is disabled.
    pub directory: Option<PathBuf>,
    /// The approximate size, in bytes.
    pub size_bytes: u64,
    /// The approximate number of keys.
    pub entries: u64,
    /// The number of finalized segments in the index.
    pub segments: u64,
    /// Position lookups that found an entry.
    pub hits: u64,
    /// Position lookups that found no entry.
    pub misses: u64,
    /// The number of rebuilds from scratch since the process started.
    pub rebuilds: u64,
    /// The number of events dropped because the queue was full or the index was unavailable.
    pub events_dropped: u64,
}

/// The state of the index.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum IndexState {
    /// The index is unavailable, for the given reason.
    Off(String),
    /// The index is being opened.
    Opening,
    /// The index covers only the segments that have been read so far.
    Rebuilding {
        /// The number of finalized segments read so far.
        done: u64,
        /// The total number of finalized segments to read.
        of: u64,
    },
    /// The index is complete, except for the most recent edits.
    Ready,
}

impl IndexState {
    /// Returns the name of the state, for logs and metrics.
    pub fn name(&self) -> &'static str {
        match self {
            Self::Off(_) => "off",
            Self::Opening => "opening",
            Self::Rebuilding { .. } => "rebuilding",
            Self::Ready => "ready",
        }
    }

    /// Returns the number of finalized segments that the current rebuild has read, and the total to
    /// read. Both are 0 if no rebuild is running.
    pub fn rebuilt(&self) -> [u64; 2] {
        match self {
            Self::Rebuilding { done, of } => [*done, *of],
            _ => [0, 0],
        }
    }
}

/// Counters of the index since the process started.
#[derive(Debug, Default)]
struct Counters {
    hits: AtomicU64,
    misses: AtomicU64,
    rebuilds: AtomicU64,
    events_dropped: AtomicU64,
    /// The current number of indexed segments. Unlike the other fields, this is a gauge.
    segments: AtomicU64,
}

impl Counters {
    /// Counts a lookup as a hit or a miss, and returns its result.
    fn count_lookup<T>(&self, answer: Option<T>) -> Option<T> {
        let counter = if answer.is_some() { &self.hits } else { &self.misses };
        counter.fetch_add(1, Relaxed);
        answer
    }
}
