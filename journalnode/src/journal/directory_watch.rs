//! The timestamps of a journal's directory, which reveal most external changes.
//!
//! A recorded timestamp also covers an external change that happened during the journal's own
//! change, or within the same tick of the file system's clock. Each recorded timestamp is therefore
//! followed by a check of the files. The check runs in the background, because a roll must not wait
//! for the listing of a large directory.

use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::{Relaxed, SeqCst};
use std::time::SystemTime;

use journalnode_log::storage::JournalFiles;
use parking_lot::Mutex;
use tokio::sync::watch;

use super::owner::RateLimitedLog;
use super::shared_state::SharedState;

/// What a journal knows about the changes in its directory.
#[derive(Debug)]
pub(super) struct DirectoryWatch {
    files: JournalFiles,
    /// The last known change times of `current/` and `paxos/`.
    known_changes: Mutex<[Option<SystemTime>; 2]>,
    is_started: AtomicBool,
    check_requests: watch::Sender<()>,
    /// Whether the holder of the owner lock is adding, renaming or removing files.
    is_changing: AtomicBool,
    pub(super) failure_log: RateLimitedLog,
}

impl DirectoryWatch {
    pub(super) fn new(files: JournalFiles) -> Self {
        Self {
            files,
            known_changes: Mutex::default(),
            is_started: AtomicBool::new(false),
            check_requests: watch::Sender::default(),
            is_changing: AtomicBool::new(false),
            failure_log: RateLimitedLog::default(),
        }
    }

    /// Whether `current/` or `paxos/` changed since this journal last read it.
    ///
    /// While a segment is open, `paxos/` is not checked, which saves a system call per batch. A
    /// writer starts a segment only after a majority has finalized the recovered segment, so the
    /// records in `paxos/` are obsolete by then.
    pub(super) fn was_changed(&self, state: &SharedState) -> bool {
        let known = *self.known_changes.lock();
        let is_writing = state.read().open.is_some();
        if is_writing { self.files.changed_at() != known[0] } else { self.files.changes() != known }
    }

    /// Records the current timestamps of `current/` and `paxos/`, so that the changes made so far
    /// are not mistaken for external changes.
    pub(super) fn note_change(&self) {
        self.note_changes(self.files.changes());
    }

    pub(super) fn note_changes(&self, changes: [Option<SystemTime>; 2]) {
        *self.known_changes.lock() = changes;
        self.request_check();
    }

    /// Returns the requests for background checks to the first caller, and `None` to later callers.
    pub(super) fn take_check_requests(&self) -> Option<watch::Receiver<()>> {
        (!self.is_started.swap(true, Relaxed)).then(|| self.check_requests.subscribe())
    }

    pub(super) fn is_own_change_running(&self) -> bool {
        self.is_changing.load(SeqCst)
    }

    pub(super) fn request_check(&self) {
        self.check_requests.send_replace(());
    }

    /// Tells readers that the journal itself is changing the directory, until the guard is dropped.
    pub(super) fn begin_own_change(&self) -> OwnChangeGuard<'_> {
        self.is_changing.store(true, SeqCst);
        OwnChangeGuard(self)
    }
}

pub(super) struct OwnChangeGuard<'a>(&'a DirectoryWatch);

impl Drop for OwnChangeGuard<'_> {
    fn drop(&mut self) {
        self.0.is_changing.store(false, SeqCst);
    }
}
