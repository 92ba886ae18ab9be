use std::fs::{self, DirBuilder};
use std::io::ErrorKind;
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::{Duration, Instant};

use tracing::{info, warn};

use super::IndexState;
use super::entries::{Entries, Schema};
use super::shared::Shared;
use super::store::{self, MARK, StoreError};

/// The delay before a retry after the index could not be opened or written.
const RETRY_INTERVAL: Duration = Duration::from_secs(5);

/// How long to wait for a running `rm -r` of the index. Creating a new index too early would make
/// `rm` fail with "Directory not empty".
const REMOVAL_DELAY: Duration = Duration::from_secs(1);

/// How long closing the store waits for running queries to finish.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(2);

const POLL_INTERVAL: Duration = Duration::from_millis(1);

/// The store is a subdirectory of the index directory, so that an operator's files next to it are
/// never moved or removed.
const STORE: &str = "rocksdb";

/// The name to which an unusable store is moved. Only one such store is kept.
const ASIDE: &str = "rocksdb.bad";

/// Opens the store, detects when it is corrupted or deleted, and creates a new store. Blocking.
#[derive(Debug)]
pub(super) struct StoreManager {
    shared: Arc<Shared>,
    store: PathBuf,
    aside: PathBuf,
    retry_at: Instant,
    /// The last message logged, to avoid repeating it.
    logged: Option<String>,
}

impl StoreManager {
    pub(super) fn new(shared: Arc<Shared>, directory: &Path) -> Self {
        let store = directory.join(STORE);
        let aside = directory.join(ASIDE);
        Self { shared, store, aside, retry_at: Instant::now(), logged: None }
    }

    /// Returns the entries, opening the store if necessary; `None` if the index is unavailable.
    pub(super) fn entries(&mut self) -> Option<Entries> {
        if let Some(entries) = self.shared.entries() {
            if self.exists_on_disk() {
                return Some(entries);
            }
            drop(entries);
            self.close();
            self.removed();
        }
        if Instant::now() >= self.retry_at {
            self.open();
        }
        self.shared.entries()
    }

    /// Handles a failed read or write of the store.
    pub(super) fn failed(&mut self, error: &StoreError) {
        let exists_on_disk = self.exists_on_disk();
        self.close();
        match error {
            _ if !exists_on_disk => self.removed(),
            StoreError::Broken(why) => self.set_aside(why),
            StoreError::Failed(why) => self.off(why),
        }
    }

    /// Closes the store once it is no longer in use.
    pub(super) fn close(&self) {
        self.shared.counters.segments.store(0, Relaxed);
        self.shared.generation.fetch_add(1, Relaxed);
        let Some(entries) = self.shared.replace_entries(None) else { return };
        let deadline = Instant::now() + CLOSE_TIMEOUT;
        while !entries.is_last() && Instant::now() < deadline {
            std::thread::sleep(POLL_INTERVAL);
        }
    }

    fn exists_on_disk(&self) -> bool {
        self.store.join(MARK).exists()
    }

    fn removed(&mut self) {
        warn!("the index in {} was removed; rebuilding it from the edit log", self.store.display());
        self.shared.set_state(IndexState::Opening);
        self.retry_at = Instant::now() + REMOVAL_DELAY;
    }

    fn open(&mut self) {
        match self.try_open() {
            Ok(entries) => {
                self.logged = None;
                self.shared.replace_entries(Some(entries));
                self.shared.set_state(IndexState::Ready);
            }
            Err(StoreError::Failed(why)) => self.off(&why),
            Err(StoreError::Broken(why)) => self.set_aside(&why),
        }
    }

    fn try_open(&self) -> Result<Entries, StoreError> {
        make_private(&self.store)?;
        let entries = Entries::new(store::open(&self.store)?);
        match entries.schema()? {
            Schema::Ours => info!("using the index in {}", self.store.display()),
            Schema::Blank => {
                entries.write_schema()?;
                self.shared.counters.rebuilds.fetch_add(1, Relaxed);
                info!("building a new index in {} from the edit log", self.store.display());
            }
            Schema::Other => {
                return Err(StoreError::Broken(
                    "the index has a different schema version".to_owned(),
                ));
            }
        }
        // These reads reveal a damaged store before the index is reported as ready.
        for journal in entries.journals()? {
            entries.checkpoints(&journal)?;
        }
        Ok(entries)
    }

    /// Moves the unusable store aside. The next check creates a new store.
    fn set_aside(&mut self, why: &str) {
        let store = self.store.display();
        let aside = self.aside.display();
        let moved = match fs::remove_dir_all(&self.aside) {
            Err(error) if error.kind() != ErrorKind::NotFound => Err(error),
            _ => fs::rename(&self.store, &self.aside),
        };
        match moved {
            Ok(()) => {
                warn!(
                    "the index in {store} cannot be used: {why}. It was moved to {aside}, which \
                     can be deleted, and a new index will be built from the edit log"
                );
                self.retry_at = Instant::now();
                self.shared.set_state(IndexState::Opening);
            }
            Err(error) => {
                self.off(&format!("{why}; cannot move the index to {aside}: {error}"));
            }
        }
    }

    fn off(&mut self, why: &str) {
        self.retry_at = Instant::now() + RETRY_INTERVAL;
        self.shared.set_state(IndexState::Off(why.to_owned()));
        if self.logged.as_deref() != Some(why) {
            warn!(
                "the index is unavailable: {why}. Journals are served without the index, which is \
                 slower after a restart. If {} is not writable, correct that, or set \
                 dfs.journalnode.index.dir to another directory or to off. Retrying every \
                 {RETRY_INTERVAL:?}",
                self.store.display()
            );
            self.logged = Some(why.to_owned());
        }
    }
}

fn make_private(directory: &Path) -> Result<(), StoreError> {
    let made = DirBuilder::new().recursive(true).mode(0o700).create(directory);
    made.map_err(|error| StoreError::Failed(format!("{}: {error}", directory.display())))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::index::{Index, IndexOptions, IndexStatus};

    fn manager(directory: &Path) -> (Index, StoreManager) {
        let options = IndexOptions { directory: Some(directory.to_owned()), bandwidth: None };
        let index = Index::new(options);
        let store = StoreManager::new(Arc::clone(&index.0), directory);
        (index, store)
    }

    fn rebuilds(index: &Index) -> (IndexState, u64) {
        let IndexStatus { state, rebuilds, .. } = index.status();
        (state, rebuilds)
    }

    #[test]
    fn a_removed_index_is_rebuilt() {
        let directory = tempfile::tempdir().unwrap();
        let (index, mut store) = manager(&directory.path().join("index"));
        assert_eq!(rebuilds(&index), (IndexState::Opening, 0));
        assert!(store.entries().is_some());
        assert_eq!(rebuilds(&index), (IndexState::Ready, 1));
        index.0.counters.segments.store(7, Relaxed);
        fs::remove_file(directory.path().join("index").join(STORE).join(MARK)).unwrap();
        assert!(store.entries().is_none(), "a new store would block the removal of the rest");
        assert_eq!(rebuilds(&index), (IndexState::Opening, 1));
        assert_eq!(index.status().segments, 0);
        fs::remove_dir_all(directory.path().join("index")).unwrap();
        store.retry_at = Instant::now();
        assert!(store.entries().is_some());
        assert_eq!(rebuilds(&index), (IndexState::Ready, 2));
        assert!(store.entries().is_some());
        assert_eq!(rebuilds(&index), (IndexState::Ready, 2));
    }

    #[test]
    fn failure_to_create_the_directory_disables_the_index_with_a_reason() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let (index, mut store) = manager(&file.path().join("index"));
        assert!(store.entries().is_none());
        let IndexState::Off(why) = index.status().state else { panic!() };
        assert!(why.contains("Not a directory"), "{why}");
    }

    #[cfg(feature = "rocksdb")]
    #[test]
    fn broken_index_is_moved_aside_and_only_one_copy_is_kept() {
        let directory = tempfile::tempdir().unwrap();
        for round in 1..=2 {
            let (index, mut store) = manager(directory.path());
            assert!(store.entries().is_some());
            store.close();
            fs::write(directory.path().join(STORE).join(MARK), "broken").unwrap();
            assert!(store.entries().is_none());
            assert!(store.entries().is_some());
            assert_eq!(rebuilds(&index), (IndexState::Ready, if round == 1 { 2 } else { 1 }));
            store.close();
            let aside = fs::read(directory.path().join(ASIDE).join(MARK)).unwrap();
            assert_eq!(aside, b"broken");
        }
    }

    #[cfg(feature = "rocksdb")]
    #[test]
    fn an_index_of_another_process_is_left_alone() {
        let directory = tempfile::tempdir().unwrap();
        let (_first, mut holder) = manager(directory.path());
        assert!(holder.entries().is_some());
        let (second, mut other) = manager(directory.path());
        assert!(other.entries().is_none());
        assert!(matches!(second.status().state, IndexState::Off(_)));
        assert!(holder.entries().is_some());
        assert!(!directory.path().join(ASIDE).exists());
    }
}
