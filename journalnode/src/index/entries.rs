//! The types of index entries, and the encoding of their keys and values.

use std::sync::Arc;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use journalnode_log::types::{JournalId, StorageInfo};
use prost::Message;

use super::key::{self, KeyRange, Keys, SCHEMA, SCHEMA_KEY};
use super::store::{Batch, Store, StoreError};

/// A typed view of a store's keys and values. Cheap to clone.
#[derive(Clone, Debug)]
pub(super) struct Entries(pub(super) Arc<dyn Store>);

/// The schema with which a store was written.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Schema {
    /// The store is empty.
    Blank,
    /// This build's schema.
    Ours,
    /// A different build's schema.
    Other,
}

impl Entries {
    pub(super) fn new(store: Arc<dyn Store>) -> Self {
        Self(store)
    }

    pub(super) fn schema(&self) -> Result<Schema, StoreError> {
        Ok(match self.0.value(SCHEMA_KEY)? {
            Some(found) if found == SCHEMA.to_be_bytes() => Schema::Ours,
            Some(_) => Schema::Other,
            None if self.0.range(&[0], &[u8::MAX], 1)?.is_empty() => Schema::Blank,
            None => Schema::Other,
        })
    }

    pub(super) fn write_schema(&self) -> Result<(), StoreError> {
        self.put(SCHEMA_KEY.to_vec(), SCHEMA.to_be_bytes().to_vec())
    }

    /// Returns the journals that have entries in the store.
    pub(super) fn journals(&self) -> Result<Vec<JournalId>, StoreError> {
        let (mut from, to) = key::journals();
        let mut journals = Vec::new();
        while let Some((found, _)) = self.0.range(&from, &to, 1)?.into_iter().next() {
            let broken = || StoreError::Broken("the index contains an invalid key".to_owned());
            let (id, next) = key::journal(&found).ok_or_else(broken)?;
            journals.push(id);
            from = next;
        }
        Ok(journals)
    }

    /// Returns the state of a journal when it was last indexed, or `None` if it has never been
    /// indexed.
    pub(super) fn known(&self, journal: &JournalId) -> Result<Option<KnownJournal>, StoreError> {
        self.message(&Keys::new(journal).known())
    }

    pub(super) fn write_known(
        &self,
        journal: &JournalId,
        known: &KnownJournal,
    ) -> Result<(), StoreError> {
        self.put(Keys::new(journal).known(), known.encode_to_vec())
    }

    /// Removes the entries for a journal's files and the marker that the journal has been indexed.
    /// The journal's history is preserved.
    pub(super) fn forget_files(&self, journal: &JournalId) -> Result<(), StoreError> {
        let (from, to) = Keys::new(journal).files();
        let mut batch = Batch::default();
        batch.remove_range(from, to);
        self.0.write(batch)
    }

    /// Removes the entries for a journal's files, but preserves the marker that the journal has
    /// been indexed.
    pub(super) fn forget_files_if_known(&self, journal: &JournalId) -> Result<(), StoreError> {
        let known = self.known(journal)?;
        self.forget_files(journal)?;
        known.map_or(Ok(()), |known| self.write_known(journal, &known))
    }

    /// Whether this is the only remaining reference to the store.
    pub(super) fn is_last(&self) -> bool {
        Arc::strong_count(&self.0) == 1
    }

    pub(super) fn message<M: Message + Default>(
        &self,
        key: &[u8],
    ) -> Result<Option<M>, StoreError> {
        self.0.value(key)?.map(|value| decode(&value)).transpose()
    }

    /// Decodes up to `limit` messages from the start of a key range, and passes each to `convert`
    /// along with its key. Messages for which `convert` returns `None` are skipped.
    pub(super) fn messages<M: Message + Default, T, C: FromIterator<T>>(
        &self,
        (from, to): KeyRange,
        limit: usize,
        convert: impl Fn(&[u8], M) -> Option<T>,
    ) -> Result<C, StoreError> {
        let pairs = self.0.range(&from, &to, limit)?;
        let read = pairs.iter().map(|(key, value)| Ok(convert(key, decode(value)?)));
        read.filter_map(Result::transpose).collect()
    }

    pub(super) fn put(&self, key: Vec<u8>, value: Vec<u8>) -> Result<(), StoreError> {
        let mut batch = Batch::default();
        batch.put(key, value);
        self.0.write(batch)
    }
}

/// Converts a time to its stored form: milliseconds since the Unix epoch.
pub(super) fn to_millis(time: SystemTime) -> u64 {
    let since_epoch = time.duration_since(UNIX_EPOCH).unwrap_or_default();
    u64::try_from(since_epoch.as_millis()).unwrap_or(u64::MAX)
}

pub(super) fn from_millis(millis: u64) -> SystemTime {
    UNIX_EPOCH.checked_add(Duration::from_millis(millis)).unwrap_or(UNIX_EPOCH)
}

fn decode<M: Message + Default>(value: &[u8]) -> Result<M, StoreError> {
    M::decode(value).map_err(|error| {
        StoreError::Broken(format!("the index contains an invalid value: {error}"))
    })
}

/// A finalized segment that was read completely and whose transactions are all in order.
#[derive(Clone, Copy, PartialEq, Eq, Message)]
pub(super) struct FinalizedSegment {
    /// Length of header and operations, in bytes.
    #[prost(uint64, tag = "1")]
    pub(super) content_bytes: u64,
    /// Length of the file, padding included, in bytes.
    #[prost(uint64, tag = "2")]
    pub(super) len_bytes: u64,
}

/// The namespace of a journal when it was last indexed. If the namespace has changed, the old
/// entries do not apply to new files with the same names.
#[derive(Clone, PartialEq, Message)]
pub(super) struct KnownJournal {
    #[prost(sint32, tag = "1")]
    namespace_id: i32,
    #[prost(string, tag = "2")]
    cluster_id: String,
}

impl KnownJournal {
    pub(super) fn new(namespace: &StorageInfo) -> Self {
        Self { namespace_id: namespace.namespace_id, cluster_id: namespace.cluster_id.clone() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::index::store::MemoryStore;

    #[test]
    fn every_journal_is_listed_once() {
        let entries = Entries::new(Arc::new(MemoryStore::default()));
        entries.write_schema().unwrap();
        assert_eq!(entries.journals(), Ok(Vec::new()));
        let ids = ["a", "b", "a2"].map(|name| JournalId::new(name).unwrap());
        for id in &ids {
            entries.write_known(id, &KnownJournal::default()).unwrap();
            entries.append_events(id, &[]).unwrap();
        }
        // Shorter names come first.
        assert_eq!(entries.journals(), Ok(ids.to_vec()));
    }

    #[test]
    fn a_store_of_another_schema_is_distinguished_from_a_blank_one() {
        let entries = Entries::new(Arc::new(MemoryStore::default()));
        assert_eq!(entries.schema(), Ok(Schema::Blank));
        entries.write_schema().unwrap();
        assert_eq!(entries.schema(), Ok(Schema::Ours));
        for (key, value) in [(SCHEMA_KEY, SCHEMA + 1), (&[1, 1], 7)] {
            let entries = Entries::new(Arc::new(MemoryStore::default()));
            let mut batch = Batch::default();
            batch.put(key.to_vec(), value.to_be_bytes().to_vec());
            entries.0.write(batch).unwrap();
            assert_eq!(entries.schema(), Ok(Schema::Other));
        }
    }
}
