//! The index: results of reading the journals' files, kept so that they need not be read again, and
//! the history of the journals.
//!
//! It follows the journals in the background: no journal waits for it or notices its failure. It
//! can be deleted at any time: the code that follows the files also rebuilds it from them. It must
//! not be inside an edits directory, where Java takes every directory for a journal.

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

use shared::Shared;
use store::StoreError;
use thiserror::Error;
use tokio::time::timeout;

use crate::journal::Hints;
use crate::storage::paced_file::SegmentRecord;
use crate::types::{JournalId, SegmentFile, TxId};

pub use crate::editlog::{Checkpoint, Position};
pub use crate::journal::history_event::{HistoryEvent, HistoryKind, HistoryQuery};
pub use follower::{Follower, Journals};

/// The index of all journals of the process. Cheap to clone.
///
/// Whatever is wrong with it, it only answers "not known". Filled by a
/// [`Follower`].
#[derive(Clone, Debug)]
pub struct Index(Arc<Shared>);

impl Index {
    /// Creates an index that knows nothing before a follower has opened it.
    pub fn new(options: IndexOptions) -> Self {
        Self(Arc::new(Shared::new(options)))
    }

    /// Creates a disabled index.
    pub fn off() -> Self {
        Self::new(IndexOptions { directory: None, bandwidth: None })
    }

    /// Whether it answers.
    pub fn state(&self) -> IndexState {
        self.0.state()
    }

    /// Returns the remaining time of the rebuild under way, if it is known.
    pub fn rebuild_left(&self) -> Option<Duration> {
        self.0.rebuild_left().filter(|_| matches!(self.state(), IndexState::Rebuilding { .. }))
    }

    /// Returns the present state of the index.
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

    /// Returns the newest position at or before a transaction from which a scan of its segment may
    /// start. Reads the index: blocks the thread.
    pub fn position(&self, journal: &JournalId, txid: TxId) -> Option<Position> {
        let found = self.ask(|entries| entries.position(journal, txid)).ok().flatten();
        self.0.counters.asked(found)
    }

    /// Returns the point up to which the segment in progress that starts with `first` was read and
    /// found good. Answers from memory.
    pub fn checkpoint(&self, journal: &JournalId, first: TxId) -> Option<Checkpoint> {
        self.0.counters.asked(self.0.checkpoint(journal, first))
    }

    /// Adds to a history, soon. Never waits: with too many events at once some are dropped, and
    /// counted.
    pub fn record(&self, event: HistoryEvent) {
        if self.0.options.directory.is_some() {
            self.0.queue(event);
        }
    }

    /// Returns a part of a journal's history, newest last. Reads the index: blocks the thread.
    pub fn history(
        &self,
        journal: &JournalId,
        query: HistoryQuery,
    ) -> Result<Vec<HistoryEvent>, IndexError> {
        self.ask(|entries| entries.events(journal, query))
    }

    /// Returns the record of a finished segment. Reads the index: blocks the thread.
    pub fn segment_record(&self, journal: &JournalId, file: SegmentFile) -> Option<SegmentRecord> {
        self.ask(|entries| entries.record(journal, file)).ok().flatten()
    }

    /// Returns the records of all finished segments of a journal. Blocks the thread.
    pub fn segment_records(&self, journal: &JournalId) -> Vec<SegmentRecord> {
        self.ask(|entries| entries.records(journal)).unwrap_or_default()
    }

    /// Writes the record of a finished segment. Blocks the thread.
    pub fn put_segment_record(&self, journal: &JournalId, record: &SegmentRecord) {
        // If this fails, the segment is read again later.
        let _ = self.ask(|entries| entries.write_record(journal, record));
    }

    /// Forgets a finished segment: another file has taken its place. Blocks the thread.
    pub fn forget_segment(&self, journal: &JournalId, file: SegmentFile) {
        let _ = self.ask(|entries| entries.forget_finished(journal, &[file]));
        self.0.generation.fetch_add(1, Relaxed);
    }

    /// Waits until it is known whether there is an index, but no longer than this.
    pub async fn opened(&self, patience: Duration) {
        let mut states = self.0.states();
        let opened = states.wait_for(|state| *state != IndexState::Opening);
        let _ = timeout(patience, opened).await;
    }

    fn ask<T>(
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

    fn checkpoint(&self, journal: &JournalId, first: TxId) -> Option<Checkpoint> {
        Self::checkpoint(self, journal, first)
    }

    fn record(&self, event: HistoryEvent) {
        Self::record(self, event);
    }
}

/// The reason why the index has no answer. The journals do not need one.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum IndexError {
    /// The index is unavailable.
    #[error("there is no index: {0}")]
    Unavailable(String),
    /// It could not be read.
    #[error("the index cannot be read: {0}; it is rebuilt if the error persists")]
    Failed(String),
}

/// The location of the index, and the bandwidth for building it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct IndexOptions {
    /// `dfs.journalnode.index.dir`; `None` for no index.
    pub directory: Option<PathBuf>,
    /// `dfs.journalnode.index.bandwidthPerSec`: bytes of edits that are read per second for it;
    /// `None` for as fast as it goes.
    pub bandwidth: Option<u64>,
}

/// The current state of the index, for operators and monitoring.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct IndexStatus {
    /// Whether it answers.
    pub state: IndexState,
    /// Its directory; `None` without an index, or if it is in memory only.
    pub directory: Option<PathBuf>,
    /// Its approximate size, in bytes.
    pub size_bytes: u64,
    /// Its approximate number of keys.
    pub entries: u64,
    /// Finished segments that it knows.
    pub segments: u64,
    /// Questions for a position or a checkpoint that it had an answer to.
    pub hits: u64,
    /// Questions for a position or a checkpoint without an answer.
    pub misses: u64,
    /// The number of rebuilds from scratch since the process started.
    pub rebuilds: u64,
    /// Events that were not recorded, because too many came at once or there was no index.
    pub events_dropped: u64,
}

/// The state of the index.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum IndexState {
    /// It is unavailable, for this reason.
    Off(String),
    /// It is being opened.
    Opening,
    /// It answers for the segments that it has read so far.
    Rebuilding {
        /// Finished segments that it has read.
        done: u64,
        /// Finished segments that it has to read.
        of: u64,
    },
    /// It is complete, except for edits written a moment ago.
    Ready,
}

impl IndexState {
    /// Returns one word, for logs and metrics.
    pub fn name(&self) -> &'static str {
        match self {
            Self::Off(_) => "off",
            Self::Opening => "opening",
            Self::Rebuilding { .. } => "rebuilding",
            Self::Ready => "ready",
        }
    }

    /// Returns the number of finished segments that the rebuild under way has read, and that it has
    /// to read; 0 of 0 without one.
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
    /// The number of segments that are known now, unlike the other counters.
    segments: AtomicU64,
}

impl Counters {
    /// Counts a question, and passes its answer on.
    fn asked<T>(&self, answer: Option<T>) -> Option<T> {
        let counter = if answer.is_some() { &self.hits } else { &self.misses };
        counter.fetch_add(1, Relaxed);
        answer
    }
}
