//! The items of `storage` in `journalnode`.

mod storage {
    use std::collections::BTreeSet;
    use std::io;
    use std::os::fd::OwnedFd;
    use std::path::{Path, PathBuf};
    use std::sync::Arc;
    use std::time::SystemTime;

    use journalnode::editlog::{Checkpoint, Position, Scan, Tail};
    use journalnode::engine::cache::CachedEdits;
    use journalnode::engine::{EditsQuery, Effect, ScanTarget};
    use journalnode::storage::disk::{Disk, DiskError, DiskFile};
    use journalnode::storage::{
        AppendFault, AppendPhase, Contents, DownloadFile, EditsRead, ExportedSegment, JournalFiles,
        JournalStorage, OpenedSegment, Outcome, PassedSegment, StorageError, StorageOptions,
    };
    use journalnode::types::{Epoch, LayoutVersion, PaxosRecord, SegmentFile, StorageInfo, TxId};

    fields!(AppendFault { during: AppendPhase, tail_restored: bool, still_open: bool });
    variants!(AppendPhase: Write, Sync);
    fields!(EditsRead { edits: CachedEdits, next: Option<Position>, flaw: Option<StorageError> });
    fields!(ExportedSegment {
        first: TxId, layout_version: LayoutVersion, last: Option<TxId>, offset: u64, len: u64,
        last_batch: u64,
    });
    fields!(OpenedSegment { name: String, len: u64, file: Box<dyn DiskFile> });
    variants!(StorageError: Disk, Inconsistent, NoClusterId, Locked, Corrupt, IllegalState, Append);
    fields!(StorageError::Inconsistent { directory: PathBuf, reason: String });
    fields!(StorageError::NoClusterId { directory: PathBuf, rest: StorageInfo });
    fields!(StorageError::Locked { directory: PathBuf, owner: String });
    fields!(StorageError::Corrupt { path: PathBuf, reason: String });
    fields!(StorageError::Append { fault: AppendFault, source: DiskError });
    fields!(StorageOptions { permission: u32, sync_on_write: bool, now: fn() -> SystemTime });
    signatures! {
        DownloadFile::path(&DownloadFile) -> &Path;
        DownloadFile::len_bytes(&DownloadFile) -> u64;
        DownloadFile::write(&mut DownloadFile, &[u8]) -> Result<(), DiskError>;
        DownloadFile::finish(DownloadFile) -> Result<(), DiskError>;
        JournalFiles::new(Arc<dyn Disk>, PathBuf) -> JournalFiles;
        JournalFiles::root(&JournalFiles) -> &Path;
        JournalFiles::segments(&JournalFiles) -> Result<BTreeSet<SegmentFile>, StorageError>;
        JournalFiles::changed_at(&JournalFiles) -> Option<SystemTime>;
        JournalFiles::contents(&JournalFiles)
            -> Result<(Option<StorageInfo>, BTreeSet<SegmentFile>), StorageError>;
        JournalFiles::scan(&JournalFiles, ScanTarget) -> Result<Scan, StorageError>;
        JournalFiles::scan_up_to(&JournalFiles, ScanTarget, Option<TxId>)
            -> Result<Scan, StorageError>;
        JournalFiles::scan_from(&JournalFiles, ScanTarget, Checkpoint)
            -> Result<Tail, StorageError>;
        JournalFiles::paxos(&JournalFiles, TxId) -> Result<Option<PaxosRecord>, StorageError>;
        JournalFiles::download_exists(&JournalFiles, TxId, Epoch) -> Result<bool, StorageError>;
        JournalFiles::free_space_bytes(&JournalFiles) -> Result<u64, StorageError>;
        JournalFiles::current_version(&JournalFiles) -> Result<StorageInfo, StorageError>;
        JournalFiles::previous_version(&JournalFiles) -> Result<Option<StorageInfo>, StorageError>;
        JournalFiles::open_segment(&JournalFiles, SegmentFile)
            -> Result<OpenedSegment, StorageError>;
        JournalFiles::create_sync_dir(&JournalFiles) -> Result<bool, StorageError>;
        JournalFiles::remove_sync_dir(&JournalFiles) -> Result<(), StorageError>;
        JournalFiles::create_synced(&JournalFiles, SegmentFile)
            -> Result<DownloadFile, StorageError>;
        JournalFiles::verify_synced(&JournalFiles, SegmentFile) -> Result<(), StorageError>;
        JournalFiles::remove_synced(&JournalFiles, SegmentFile) -> Result<(), StorageError>;
        JournalFiles::create_copy(&JournalFiles, SegmentFile, usize)
            -> Result<DownloadFile, StorageError>;
        JournalFiles::verify_copy(&JournalFiles, SegmentFile, usize) -> Result<(), StorageError>;
        JournalFiles::open_copy(&JournalFiles, SegmentFile, usize)
            -> Result<OpenedSegment, StorageError>;
        JournalFiles::choose_copy(&JournalFiles, SegmentFile, usize) -> Result<(), StorageError>;
        JournalFiles::remove_copies(&JournalFiles, SegmentFile, usize) -> Result<(), StorageError>;
        JournalFiles::create_download(&JournalFiles, TxId, Epoch)
            -> Result<DownloadFile, StorageError>;
        JournalFiles::read_edits(&JournalFiles, &EditsQuery, Option<Position>) -> EditsRead;
        JournalStorage::restore_deleted(&mut JournalStorage, Option<SegmentFile>, Option<TxId>)
            -> Result<Vec<String>, StorageError>;
        JournalStorage::open(Arc<dyn Disk>, PathBuf, StorageOptions)
            -> Result<(JournalStorage, Contents), StorageError>;
        JournalStorage::restore_cluster_id(&dyn Disk, PathBuf, &Path)
            -> Result<StorageInfo, StorageError>;
        JournalStorage::resume(
            Arc<dyn Disk>, PathBuf, StorageOptions, OwnedFd, Option<&ExportedSegment>,
        ) -> Result<(JournalStorage, Contents), StorageError>;
        JournalStorage::settle(&mut JournalStorage)
            -> Result<Option<(u64, u64, u64)>, StorageError>;
        JournalStorage::share_lock(&JournalStorage) -> io::Result<Option<OwnedFd>>;
        JournalStorage::leave(JournalStorage) -> ();
        JournalStorage::take_up_lock(&mut JournalStorage) -> io::Result<()>;
        JournalStorage::files(&JournalStorage) -> JournalFiles;
        JournalStorage::close(JournalStorage) -> ();
        JournalStorage::apply(&mut JournalStorage, &Effect) -> Result<Outcome, StorageError>;
        StorageError::Disk(DiskError) -> StorageError;
        StorageError::IllegalState(String) -> StorageError;
        StorageError::java_class(&StorageError) -> &'static str;
        StorageError::append_fault(&StorageError) -> Option<AppendFault>;
        StorageError::is_refusal(&StorageError) -> bool;
        StorageError::is_sync_failure(&StorageError) -> bool;
    }

    fn journal_storage_delete_purged(
        this: &mut JournalStorage,
        is_listed: impl Fn(SegmentFile) -> bool,
    ) -> bool {
        JournalStorage::delete_purged(this, is_listed)
    }
}

mod storage_content {
    use std::time::SystemTime;

    use journalnode::storage::StorageError;
    use journalnode::storage::content::{
        decode_paxos_record, decode_version, encode_paxos_record, encode_version,
    };
    use journalnode::types::{PaxosRecord, StorageInfo};

    signatures! {
        decode_paxos_record(&[u8]) -> Result<PaxosRecord, String>;
        decode_version(&[u8]) -> Result<StorageInfo, StorageError>;
        encode_paxos_record(&PaxosRecord) -> Vec<u8>;
        encode_version(&StorageInfo, SystemTime) -> Vec<u8>;
    }
}

mod storage_disk {
    use std::io;
    use std::os::fd::{BorrowedFd, OwnedFd};
    use std::path::{Path, PathBuf};
    use std::sync::Arc;
    use std::time::SystemTime;

    use journalnode::storage::disk::{
        Blocking, Disk, DiskError, DiskFile, Entry, EntryKind, HeldLock, LockAttempt, OpenMode,
        RealDisk,
    };
    use tokio::task::JoinError;

    use crate::any;

    variants!(Blocking: InPlace, Inline);
    fields!(DiskError { operation: &'static str, path: PathBuf, source: Arc<io::Error> });
    fields!(Entry { name: String, kind: EntryKind });
    variants!(EntryKind: File, Directory, Other);
    variants!(LockAttempt: Held, Busy);
    fields!(LockAttempt::Busy { owner: String });
    variants!(OpenMode: Read, Update, Create, Truncate);
    fields!(OpenMode::Truncate { sync_on_write: bool });
    constant!(RealDisk: RealDisk);
    signatures! {
        DiskError::is_not_found(&DiskError) -> bool;
        DiskError::is_unsupported(&DiskError) -> bool;
        DiskError::is_already_exists(&DiskError) -> bool;
        LockAttempt::Held(Box<dyn HeldLock>) -> LockAttempt;
    }

    fn blocking_run<T>(this: Blocking, work: impl FnOnce() -> T) -> T {
        Blocking::run::<T>(this, work)
    }

    async fn blocking_run_apart<T: Send + 'static>(
        this: Blocking,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, JoinError> {
        Blocking::run_apart(this, work).await
    }

    #[derive(Debug)]
    struct CustomDisk;

    impl Disk for CustomDisk {
        fn open(&self, _: &Path, _: OpenMode) -> Result<Box<dyn DiskFile>, DiskError> {
            any()
        }

        fn kind(&self, _: &Path) -> Result<Option<EntryKind>, DiskError> {
            any()
        }

        fn read_dir(&self, _: &Path) -> Result<Vec<Entry>, DiskError> {
            any()
        }

        fn visit_names(&self, _: &Path, _: &mut dyn FnMut(&str)) -> Result<(), DiskError> {
            any()
        }

        fn changed_at(&self, _: &Path) -> Option<SystemTime> {
            any()
        }

        fn rename(&self, _: &Path, _: &Path) -> Result<(), DiskError> {
            any()
        }

        fn rename_no_replace(&self, _: &Path, _: &Path) -> Result<(), DiskError> {
            any()
        }

        fn hard_link(&self, _: &Path, _: &Path) -> Result<(), DiskError> {
            any()
        }

        fn remove_file(&self, _: &Path) -> Result<(), DiskError> {
            any()
        }

        fn remove_dir_all(&self, _: &Path) -> Result<(), DiskError> {
            any()
        }

        fn create_dir(&self, _: &Path) -> Result<(), DiskError> {
            any()
        }

        fn create_dir_all(&self, _: &Path) -> Result<(), DiskError> {
            any()
        }

        fn set_permissions(&self, _: &Path, _: u32) -> Result<(), DiskError> {
            any()
        }

        fn is_writable(&self, _: &Path) -> bool {
            any()
        }

        fn sync_dir(&self, _: &Path) -> Result<(), DiskError> {
            any()
        }

        fn lock(&self, _: &Path, _: &str) -> Result<LockAttempt, DiskError> {
            any()
        }

        fn adopt_lock(&self, _: &Path, _: OwnedFd) -> Result<LockAttempt, DiskError> {
            any()
        }

        fn free_space_bytes(&self, _: &Path) -> Result<u64, DiskError> {
            any()
        }
    }

    fn disk_error_new(
        operation: &'static str,
        path: &Path,
        source: impl Into<io::Error>,
    ) -> DiskError {
        DiskError::new(operation, path, source)
    }

    #[derive(Debug)]
    struct CustomDiskFile;

    impl DiskFile for CustomDiskFile {
        fn read_at(&self, _: &mut [u8], _: u64) -> Result<usize, DiskError> {
            any()
        }

        fn write_all_at(&self, _: &[u8], _: u64) -> Result<(), DiskError> {
            any()
        }

        fn fill_at(&self, _: &[u8], _: u64) -> Result<(), DiskError> {
            any()
        }

        fn set_len(&self, _: u64) -> Result<(), DiskError> {
            any()
        }

        fn len_bytes(&self) -> Result<u64, DiskError> {
            any()
        }

        fn sync_data(&self) -> Result<(), DiskError> {
            any()
        }

        fn sync_all(&self) -> Result<(), DiskError> {
            any()
        }

        fn forget_cached(&self) {
            any::<()>();
        }

        fn descriptor(&self) -> Option<BorrowedFd<'_>> {
            any()
        }
    }

    #[derive(Debug)]
    struct CustomHeldLock;

    impl HeldLock for CustomHeldLock {
        fn share(&self) -> io::Result<OwnedFd> {
            any()
        }

        fn leave(&mut self) {
            any::<()>();
        }

        fn is_in_place(&self) -> bool {
            any()
        }

        fn take_up(&mut self, _: &str) -> io::Result<()> {
            any()
        }
    }
}

mod storage_disk_faulty {
    use std::io;
    use std::path::Path;

    use journalnode::storage::disk::faulty::{FaultyDisk, Lie};

    variants!(Lie: FilesAreSynced, DirectoriesAreSynced);
    signatures! {
        FaultyDisk::new(u64) -> FaultyDisk;
        FaultyDisk::operations(&FaultyDisk) -> u64;
        FaultyDisk::file_syncs(&FaultyDisk) -> u64;
        FaultyDisk::fail_at(&FaultyDisk, u64) -> ();
        FaultyDisk::crash_at(&FaultyDisk, u64) -> ();
        FaultyDisk::crash(&FaultyDisk) -> ();
        FaultyDisk::kill(&FaultyDisk) -> ();
        FaultyDisk::turn_off(&FaultyDisk) -> ();
        FaultyDisk::is_off(&FaultyDisk) -> bool;
        FaultyDisk::lie(&FaultyDisk, Lie) -> ();
        FaultyDisk::refuse_no_replace(&FaultyDisk) -> ();
        FaultyDisk::make_unreadable(&FaultyDisk, &Path) -> io::Result<()>;
        FaultyDisk::make_unreadable_from(&FaultyDisk, &Path, u64) -> io::Result<()>;
        FaultyDisk::set_free_space_bytes(&FaultyDisk, u64) -> ();
    }
}
