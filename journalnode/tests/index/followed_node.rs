use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};

use journalnode::index::{Follower, Index, IndexOptions, IndexState};
use journalnode::journal::Journal;
use journalnode::node::JournalNode;
use journalnode::scrub::{ScrubOptions, Scrubber};
use journalnode_log::types::{JournalId, SegmentFile, TxId};
use tempfile::TempDir;
use tokio::task::JoinHandle;

use super::support::directories::{golden, unpack};
use super::support::writer::{Writer, uncached_node};

pub const J: &str = "j";
const WAIT_TIMEOUT: Duration = Duration::from_secs(20);
const POLL: Duration = Duration::from_millis(10);

/// The journals of one node and their index, in this process.
pub struct FollowedNode {
    pub node: Arc<JournalNode>,
    follower: Arc<Follower>,
    following: JoinHandle<()>,
}

/// The directory of a node's edits and index.
pub struct Place(TempDir);

impl Place {
    pub fn new() -> Self {
        Self(TempDir::new_in("/dev/shm").or_else(|_| TempDir::new()).unwrap())
    }

    /// A copy of a directory of `tests/golden`.
    pub fn golden(name: &str) -> Self {
        let place = Self::new();
        unpack(&golden(name), place.0.path());
        place
    }

    pub fn index(&self) -> PathBuf {
        self.0.path().join("index")
    }

    pub fn current(&self) -> PathBuf {
        self.edits().join(J).join("current")
    }

    pub fn segment(&self, file: SegmentFile) -> PathBuf {
        self.current().join(file.to_string())
    }

    fn edits(&self) -> PathBuf {
        self.0.path().join("edits")
    }
}

impl FollowedNode {
    pub fn start(place: &Place) -> Self {
        Self::start_at(place, None)
    }

    /// Starts a node whose index reads at most `bandwidth` bytes of edits per second.
    pub fn start_at(place: &Place, bandwidth: Option<u64>) -> Self {
        let options = IndexOptions { directory: Some(place.index()), bandwidth };
        let node = Arc::new(uncached_node(&place.edits()).with_index(Index::new(options)));
        let follower = Arc::new(Follower::new(Arc::clone(&node)));
        let running = Arc::clone(&follower);
        let following = tokio::spawn(async move { running.run().await });
        Self { node, follower, following }
    }

    pub fn index(&self) -> &Index {
        self.node.index()
    }

    pub async fn journal(&self) -> Arc<Journal> {
        self.node.journal(J, None).await.unwrap()
    }

    /// Formats the journal and returns its writer.
    pub async fn writer(&self) -> Writer {
        Writer::of(&self.node, J).await
    }

    pub async fn stop(self) {
        self.node.close().await;
        self.follower.stop();
        self.following.await.unwrap();
    }

    pub async fn until_ready(&self) {
        until("the index is ready", || self.index().status().state == IndexState::Ready).await;
    }

    pub async fn until_indexed(&self, segments: u64) {
        let known = || self.index().status().segments == segments;
        until("the index knows the segments", known).await;
    }

    /// Waits until the index has read the segment up to the transaction `last`.
    pub async fn until_read(&self, segment: i64, last: i64) {
        let read = || {
            let checkpoint = self.index().checkpoint(&id(), TxId(segment));
            checkpoint.is_some_and(|checkpoint| checkpoint.last == TxId(last))
        };
        until("the segment in progress is read", read).await;
    }

    pub fn history(&self) -> Vec<String> {
        let events = self.index().history(&id(), usize::MAX).unwrap_or_default();
        events.into_iter().map(|event| event.what.to_string()).collect()
    }

    /// Starts a scrub that checks everything repeatedly until the returned value is dropped.
    pub fn scrub(&self) -> Scrub {
        self.scrub_every(POLL)
    }

    pub fn scrub_every(&self, interval: Duration) -> Scrub {
        let options = ScrubOptions { interval: Some(interval), bandwidth: None };
        let scrubber = Arc::new(Scrubber::new(Arc::clone(&self.node), options));
        let running = Arc::clone(&scrubber);
        tokio::spawn(async move { running.run().await });
        Scrub(scrubber)
    }
}

pub struct Scrub(Arc<Scrubber>);

impl Drop for Scrub {
    fn drop(&mut self) {
        self.0.stop();
    }
}

pub fn id() -> JournalId {
    JournalId::new(J).unwrap()
}

pub fn finished(first: i64, last: i64) -> SegmentFile {
    SegmentFile::finalized(TxId(first), TxId(last))
}

/// Waits until the condition is true.
pub async fn until(what: &str, mut so: impl FnMut() -> bool) {
    let deadline = Instant::now() + WAIT_TIMEOUT;
    while !so() {
        assert!(Instant::now() < deadline, "never: {what}");
        tokio::time::sleep(POLL).await;
    }
}
