use std::path::Path;
use std::{io, thread};

use parking_lot::RwLock;
use rocksdb::properties::{CUR_SIZE_ALL_MEM_TABLES, ESTIMATE_NUM_KEYS, TOTAL_SST_FILES_SIZE};
use rocksdb::{
    BlockBasedOptions, Cache, DB, DBCompressionType, Direction, Error, ErrorKind, IteratorMode,
    LogLevel, Options, ReadOptions, WriteBatch,
};

use super::{Batch, Change, Pair, Store, StoreError};

/// The size at which the write buffer is flushed to a file, in bytes. Up to twice this amount may
/// be in memory.
const WRITE_BUFFER_BYTES: usize = 512 << 10;
const ARENA_BLOCK_BYTES: usize = 64 << 10;
const BLOCK_CACHE_BYTES: usize = 512 << 10;
const FILE_BYTES: u64 = 2 << 20;
const LEVEL_BYTES: u64 = 8 << 20;
const MANIFEST_BYTES: usize = 1 << 20;
const LOG_BYTES: usize = 256 << 10;
const LOG_FILES: usize = 2;
const OPEN_FILES: i32 = 32;
/// The number of RocksDB background threads: one for flushes and one for compactions.
const BACKGROUND_JOBS: i32 = 2;
/// The number of threads that the process must be able to start before it opens a store. RocksDB
/// needs the background threads and a timer. The rest is a margin for the daemon's other work.
const SPARE_THREADS: usize = 8;

/// A RocksDB store. It is tuned for a small footprint rather than speed, because it is not on any
/// critical path.
#[derive(Debug)]
pub(super) struct RocksStore(DB);

impl RocksStore {
    pub(super) fn open(directory: &Path) -> Result<Self, StoreError> {
        std::fs::create_dir_all(directory)
            .map_err(|error| StoreError::Failed(format!("{}: {error}", directory.display())))?;
        check_spare_threads().map_err(|error| {
            StoreError::Failed(format!(
                "cannot start threads for RocksDB: {error}; raise the nproc limit or TasksMax"
            ))
        })?;
        DB::open(&options(), directory).map(Self).map_err(classify)
    }
}

/// Fails unless [`SPARE_THREADS`] more threads can run at the same time. RocksDB aborts the whole
/// process if it cannot start a thread.
fn check_spare_threads() -> io::Result<()> {
    let gate = RwLock::new(());
    thread::scope(|scope| {
        let closed = gate.write();
        let spawn = |_| thread::Builder::new().spawn_scoped(scope, || drop(gate.read()));
        let threads = (0..SPARE_THREADS).map(spawn).collect::<io::Result<Vec<_>>>()?;
        drop(closed);
        // The scope waits only for the closures, but the limit counts each thread until it exits.
        for thread in threads {
            let _ = thread.join();
        }
        Ok(())
    })
}

impl Store for RocksStore {
    fn value(&self, key: &[u8]) -> Result<Option<Vec<u8>>, StoreError> {
        self.0.get(key).map_err(classify)
    }

    fn range(&self, from: &[u8], to: &[u8], limit: usize) -> Result<Vec<Pair>, StoreError> {
        if from >= to {
            return Ok(Vec::new());
        }
        let mut read = ReadOptions::default();
        read.set_iterate_upper_bound(to);
        let pairs = self.0.iterator_opt(IteratorMode::From(from, Direction::Forward), read);
        let owned = |pair: (Box<[u8]>, Box<[u8]>)| (pair.0.into_vec(), pair.1.into_vec());
        let pairs = pairs.take(limit).map(|pair| pair.map(owned));
        pairs.collect::<Result<_, _>>().map_err(classify)
    }

    fn last(&self, from: &[u8], through: &[u8]) -> Result<Option<Pair>, StoreError> {
        let mut read = ReadOptions::default();
        read.set_iterate_lower_bound(from);
        let mut pairs = self.0.iterator_opt(IteratorMode::From(through, Direction::Reverse), read);
        let last = pairs.next().transpose().map_err(classify)?;
        let last = last.map(|(key, value)| (key.into_vec(), value.into_vec()));
        Ok(last.filter(|(key, _)| from <= key.as_slice() && key.as_slice() <= through))
    }

    /// Writes without a sync. Entries lost in a power failure are rebuilt from the edits, except
    /// for history events.
    fn write(&self, batch: Batch) -> Result<(), StoreError> {
        let mut changes = WriteBatch::default();
        for change in batch.into_changes() {
            match change {
                Change::Put(key, value) => changes.put(key, value),
                Change::Remove(key) => changes.delete(key),
                Change::RemoveRange(from, to) => changes.delete_range(from, to),
            }
        }
        self.0.write(changes).map_err(classify)
    }

    fn size_bytes(&self) -> u64 {
        let size = |name| self.0.property_int_value(name).ok().flatten().unwrap_or_default();
        size(TOTAL_SST_FILES_SIZE) + size(CUR_SIZE_ALL_MEM_TABLES)
    }

    fn keys(&self) -> u64 {
        self.0.property_int_value(ESTIMATE_NUM_KEYS).ok().flatten().unwrap_or_default()
    }
}

impl Drop for RocksStore {
    fn drop(&mut self) {
        self.0.cancel_all_background_work(true);
    }
}

fn options() -> Options {
    let mut table = BlockBasedOptions::default();
    table.set_block_cache(&Cache::new_lru_cache(BLOCK_CACHE_BYTES));
    table.set_cache_index_and_filter_blocks(true);
    let mut options = Options::default();
    options.create_if_missing(true);
    options.set_block_based_table_factory(&table);
    options.set_compression_type(DBCompressionType::None);
    options.set_write_buffer_size(WRITE_BUFFER_BYTES);
    options.set_arena_block_size(ARENA_BLOCK_BYTES);
    options.set_target_file_size_base(FILE_BYTES);
    options.set_max_bytes_for_level_base(LEVEL_BYTES);
    options.set_max_background_jobs(BACKGROUND_JOBS);
    options.set_max_subcompactions(1);
    options.set_max_open_files(OPEN_FILES);
    options.set_max_file_opening_threads(1);
    options.set_table_cache_num_shard_bits(1);
    options.set_max_manifest_file_size(MANIFEST_BYTES);
    options.set_manifest_preallocation_size(ARENA_BLOCK_BYTES);
    options.set_stats_dump_period_sec(0);
    options.set_stats_persist_period_sec(0);
    options.set_skip_stats_update_on_db_open(true);
    options.set_allow_concurrent_memtable_write(false);
    options.set_enable_write_thread_adaptive_yield(false);
    options.set_log_level(LogLevel::Warn);
    options.set_max_log_file_size(LOG_BYTES);
    options.set_keep_log_file_num(LOG_FILES);
    options
}

fn classify(error: Error) -> StoreError {
    classify_text(error.kind(), error.to_string())
}

/// Distinguishes transient errors from corruption. A full disk, a missing permission or a lock held
/// by another process is transient. Any other RocksDB error indicates a problem with the stored
/// data. Only the end of an `IOError` text is matched, because that is the operating system's
/// message. The rest contains file names and RocksDB's own terms, such as "block" and "quota".
fn classify_text(kind: ErrorKind, text: String) -> StoreError {
    const PASSING: [&str; 9] = [
        "No space left on device",
        "Permission denied",
        "Read-only file system",
        "Operation not permitted",
        "Too many open files",
        "Cannot allocate memory",
        "Disk quota exceeded",
        // Another process, or another index in this process, holds the lock.
        "Resource temporarily unavailable",
        "No locks available",
    ];
    let passes = PASSING.iter().any(|reason| text.trim_end().ends_with(reason));
    match kind {
        ErrorKind::IOError if passes => StoreError::Failed(text),
        ErrorKind::Corruption
        | ErrorKind::InvalidArgument
        | ErrorKind::NotSupported
        | ErrorKind::NotFound
        | ErrorKind::IOError => StoreError::Broken(text),
        _ => StoreError::Failed(text),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_operating_system_errors_can_be_transient() {
        let is_broken = |kind, text: &str| {
            matches!(classify_text(kind, text.to_owned()), StoreError::Broken(_))
        };
        let mismatch = "Corruption: block checksum mismatch: stored = 1, computed = 2 in /i/9.sst";
        assert!(is_broken(ErrorKind::Corruption, mismatch));
        let missing = "IO error: No such file or directory: While open a file for random read: \
                       /data/quota/block/000007.sst: No such file or directory";
        assert!(is_broken(ErrorKind::IOError, missing));
        for passing in [
            "IO error: While lock file: /i/LOCK: Resource temporarily unavailable",
            "IO error: lock hold by current process, acquire time 1 acquiring thread 2: /i/LOCK: \
             No locks available",
            "IO error: No space left on device: While appending to file: /i/9.log: No space left \
             on device",
        ] {
            assert!(!is_broken(ErrorKind::IOError, passing), "{passing}");
        }
    }
}
