//! An ordered key-value store, backed by RocksDB or by memory.

#[cfg(any(test, not(feature = "rocksdb")))]
mod memory;
#[cfg(feature = "rocksdb")]
mod rocks;

use std::fmt::Debug;
use std::path::Path;
use std::sync::Arc;

use thiserror::Error;

#[cfg(any(test, not(feature = "rocksdb")))]
pub(super) use memory::MemoryStore;

/// A key and its value.
pub(super) type Pair = (Vec<u8>, Vec<u8>);

/// An ordered map whose contents may be lost at any time. All methods block, and reads may run
/// concurrently with a write.
pub(super) trait Store: Debug + Send + Sync {
    /// Returns the value of a key.
    fn value(&self, key: &[u8]) -> Result<Option<Vec<u8>>, StoreError>;
    /// Returns up to `limit` pairs from the start of a range, in order. The range excludes its end.
    fn range(&self, from: &[u8], to: &[u8], limit: usize) -> Result<Vec<Pair>, StoreError>;
    /// Returns the last pair in a range. The range includes its end.
    fn last(&self, from: &[u8], through: &[u8]) -> Result<Option<Pair>, StoreError>;
    /// Applies a batch atomically.
    fn write(&self, batch: Batch) -> Result<(), StoreError>;
    /// Returns the approximate size of the store, in bytes.
    fn size_bytes(&self) -> u64;
    /// Returns the approximate number of keys in the store.
    fn keys(&self) -> u64;
}

/// Opens the store in a directory, creating the directory if necessary. Without the `rocksdb`
/// feature, the directory is still created, but the data is kept in memory.
#[cfg(feature = "rocksdb")]
pub(super) fn open(directory: &Path) -> Result<Arc<dyn Store>, StoreError> {
    Ok(Arc::new(rocks::RocksStore::open(directory)?))
}

/// Opens the store in a directory, creating the directory if necessary. Without the `rocksdb`
/// feature, the directory is still created, but the data is kept in memory.
#[cfg(not(feature = "rocksdb"))]
pub(super) fn open(directory: &Path) -> Result<Arc<dyn Store>, StoreError> {
    std::fs::create_dir_all(directory).map_err(|error| StoreError::Failed(error.to_string()))?;
    std::fs::write(directory.join(MARK), "").map_err(|e| StoreError::Failed(e.to_string()))?;
    Ok(Arc::new(MemoryStore::default()))
}

/// The file whose absence shows that the store was deleted while it was open.
pub(super) const MARK: &str = "CURRENT";

/// Changes that are applied atomically and in order.
#[derive(Debug, Default)]
pub(super) struct Batch(Vec<Change>);

/// One write operation in a [`Batch`].
#[derive(Debug)]
pub(super) enum Change {
    /// Sets the value of a key.
    Put(Vec<u8>, Vec<u8>),
    /// Removes a key if it exists.
    Remove(Vec<u8>),
    /// Removes every key in a range. The range excludes its end.
    RemoveRange(Vec<u8>, Vec<u8>),
}

impl Batch {
    pub(super) fn put(&mut self, key: Vec<u8>, value: Vec<u8>) {
        self.0.push(Change::Put(key, value));
    }

    pub(super) fn remove(&mut self, key: Vec<u8>) {
        self.0.push(Change::Remove(key));
    }

    pub(super) fn remove_range(&mut self, from: Vec<u8>, to: Vec<u8>) {
        self.0.push(Change::RemoveRange(from, to));
    }

    pub(super) fn into_changes(self) -> Vec<Change> {
        self.0
    }
}

/// An error of the store.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub(super) enum StoreError {
    /// The store's content is unusable, so the store must be replaced.
    #[error("{0}")]
    Broken(String),
    /// The store is temporarily unavailable: the disk is full, permission is denied, or the store
    /// is in use.
    #[error("{0}")]
    Failed(String),
}

#[cfg(test)]
mod tests {
    use super::*;

    fn both_kinds(check: impl Fn(&dyn Store)) {
        check(&MemoryStore::default());
        let directory = tempfile::tempdir().unwrap();
        check(open(&directory.path().join("db")).unwrap().as_ref());
    }

    fn filled(store: &dyn Store) {
        let mut batch = Batch::default();
        for key in [b"a", b"b", b"c", b"d"] {
            batch.put(key.to_vec(), [key.as_slice(), b"!"].concat());
        }
        store.write(batch).unwrap();
    }

    fn keys(pairs: Vec<Pair>) -> Vec<Vec<u8>> {
        pairs.into_iter().map(|(key, _)| key).collect()
    }

    #[test]
    fn stored_keys_are_read_in_order() {
        both_kinds(|store| {
            filled(store);
            assert_eq!(store.value(b"b").unwrap(), Some(b"b!".to_vec()));
            assert_eq!(store.value(b"x").unwrap(), None);
            assert_eq!(keys(store.range(b"b", b"d", 9).unwrap()), [b"b", b"c"]);
            assert_eq!(keys(store.range(b"a", b"z", 2).unwrap()), [b"a", b"b"]);
            assert_eq!(store.range(b"c", b"c", 9).unwrap(), []);
            assert_eq!(store.range(b"d", b"a", 9).unwrap(), []);
        });
    }

    #[test]
    fn last_returns_the_highest_key_within_the_range() {
        both_kinds(|store| {
            filled(store);
            let last = |from: &[u8], through: &[u8]| {
                store.last(from, through).unwrap().map(|(key, _)| key)
            };
            assert_eq!(last(b"a", b"c"), Some(b"c".to_vec()));
            assert_eq!(last(b"a", b"cc"), Some(b"c".to_vec()));
            assert_eq!(last(b"b", b"zz"), Some(b"d".to_vec()));
            assert_eq!(last(b"cc", b"cd"), None);
            assert_eq!(last(b"x", b"a"), None);
        });
    }

    #[test]
    fn a_batch_removes_keys_and_ranges() {
        both_kinds(|store| {
            filled(store);
            let mut batch = Batch::default();
            batch.remove(b"a".to_vec());
            batch.remove_range(b"b".to_vec(), b"d".to_vec());
            batch.put(b"b".to_vec(), b"again".to_vec());
            store.write(batch).unwrap();
            assert_eq!(keys(store.range(b"a", b"z", 9).unwrap()), [b"b", b"d"]);
        });
    }

    #[cfg(feature = "rocksdb")]
    #[test]
    fn data_survives_reopening_the_store() {
        let directory = tempfile::tempdir().unwrap();
        filled(open(directory.path()).unwrap().as_ref());
        let again = open(directory.path()).unwrap();
        assert_eq!(again.value(b"d").unwrap(), Some(b"d!".to_vec()));
        assert!(directory.path().join(MARK).exists());
    }

    #[cfg(feature = "rocksdb")]
    #[test]
    fn damage_is_distinguished_from_files_in_use() {
        let directory = tempfile::tempdir().unwrap();
        let open_one = open(directory.path()).unwrap();
        let in_use = open(directory.path()).unwrap_err();
        assert!(matches!(in_use, StoreError::Failed(_)), "{in_use:?}");
        drop(open_one);
        std::fs::write(directory.path().join(MARK), "no manifest").unwrap();
        let broken = open(directory.path()).unwrap_err();
        assert!(matches!(broken, StoreError::Broken(_)), "{broken:?}");
    }
}
