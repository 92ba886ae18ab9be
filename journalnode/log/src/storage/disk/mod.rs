//! The file system interface of the storage layer: a trait that is small enough to be simulated
//! with crashes, and its real implementation. All calls block, and every error names the operation
//! and the path.

mod lock;
mod system;

use std::fmt::Debug;
use std::io;
use std::os::fd::{BorrowedFd, OwnedFd};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::SystemTime;

use hadoop_process::logging::without_error_codes;
use thiserror::Error;
use tokio::runtime::Handle;
use tokio::task::{JoinError, spawn_blocking};

pub use system::RealDisk;

/// The file-system operations that the storage needs.
///
/// A change to a directory entry (create, rename, link, remove) is durable only after
/// [`Disk::sync_dir`] of the directory that holds the entry.
pub trait Disk: Debug + Send + Sync + 'static {
    /// Opens a regular file. On a real disk, `OpenMode::Read` also opens a directory.
    fn open(&self, path: &Path, mode: OpenMode) -> Result<Box<dyn DiskFile>, DiskError>;
    /// Returns the file type at a path, following symbolic links; `None` if the path does not
    /// exist.
    fn kind(&self, path: &Path) -> Result<Option<EntryKind>, DiskError>;
    /// Returns the entries of a directory, in no particular order. Names that are not UTF-8 are
    /// skipped, since no journal file has such a name.
    fn read_dir(&self, path: &Path) -> Result<Vec<Entry>, DiskError>;
    /// Visits the names that [`read_dir`](Self::read_dir) would list, without collecting them or
    /// looking up their types. A directory may hold 100,000 entries.
    fn visit_names(&self, path: &Path, visit: &mut dyn FnMut(&str)) -> Result<(), DiskError> {
        self.read_dir(path)?.iter().for_each(|entry| visit(&entry.name));
        Ok(())
    }
    /// Returns the time at which a directory last changed; `None` if the directory does not exist
    /// or has no timestamp.
    fn changed_at(&self, _path: &Path) -> Option<SystemTime> {
        None
    }
    /// Renames a file, replacing an existing one.
    fn rename(&self, from: &Path, to: &Path) -> Result<(), DiskError>;
    /// Renames a file unless the target exists, in which case the error kind is `AlreadyExists`.
    /// Not every file system supports this ([`DiskError::is_unsupported`]).
    fn rename_no_replace(&self, from: &Path, to: &Path) -> Result<(), DiskError>;
    /// Creates a hard link.
    fn hard_link(&self, original: &Path, link: &Path) -> Result<(), DiskError>;
    /// Unlinks a file.
    fn remove_file(&self, path: &Path) -> Result<(), DiskError>;
    /// Removes a directory and everything in it.
    fn remove_dir_all(&self, path: &Path) -> Result<(), DiskError>;
    /// Creates one directory.
    fn create_dir(&self, path: &Path) -> Result<(), DiskError>;
    /// Creates a directory and any missing parents, each durably.
    fn create_dir_all(&self, path: &Path) -> Result<(), DiskError>;
    /// Sets the permission bits, such as `0o700`.
    fn set_permissions(&self, path: &Path, mode: u32) -> Result<(), DiskError>;
    /// Whether this process has write permission for the path.
    fn is_writable(&self, path: &Path) -> bool;

    /// Whether the file system of `path` is known to have no free inode.
    fn is_out_of_inodes(&self, _path: &Path) -> bool {
        false
    }
    /// Makes the names in a directory durable.
    fn sync_dir(&self, path: &Path) -> Result<(), DiskError>;
    /// Locks a file against this and other processes, and writes `owner` into it.
    fn lock(&self, path: &Path, owner: &str) -> Result<LockAttempt, DiskError>;
    /// Adopts a lock that another process acquired and [shared](HeldLock::share). The lock file is
    /// not changed until this process [takes ownership](HeldLock::take_up).
    fn adopt_lock(&self, path: &Path, _shared: OwnedFd) -> Result<LockAttempt, DiskError> {
        Err(DiskError::new(DiskOperation::AdoptLock, path, io::ErrorKind::Unsupported))
    }
    /// Returns the number of bytes that this process may still write to the file system of `path`.
    fn free_space_bytes(&self, path: &Path) -> Result<u64, DiskError>;
}

/// A failed file system operation.
#[derive(Clone, Debug, Error)]
#[error("cannot {operation} {}: {}", path.display(), without_error_codes(&source.to_string()))]
pub struct DiskError {
    /// The failed operation.
    pub operation: DiskOperation,
    /// The path on which the operation failed.
    pub path: PathBuf,
    /// The error that was returned.
    pub source: Arc<io::Error>,
}

/// The kind of a file system operation. It is displayed as the verb of an error message.
#[derive(Clone, Copy, Debug, PartialEq, Eq, derive_more::Display)]
pub enum DiskOperation {
    /// Opening a file or a directory.
    #[display("open")]
    Open,
    /// Reading the metadata of a file or a file system.
    #[display("stat")]
    Stat,
    /// Listing a directory.
    #[display("list")]
    List,
    /// Reading a file.
    #[display("read")]
    Read,
    /// Writing a file.
    #[display("write")]
    Write,
    /// Syncing a file or a directory. After a failure, unsynced data may be lost.
    #[display("sync")]
    Sync,
    /// Truncating or extending a file.
    #[display("set length of")]
    SetLength,
    /// Creating a directory.
    #[display("create")]
    Create,
    /// Renaming a file or a directory.
    #[display("rename")]
    Rename,
    /// Creating a hard link.
    #[display("link")]
    Link,
    /// Removing a file or a directory.
    #[display("remove")]
    Remove,
    /// Changing the permission bits.
    #[display("set permissions of")]
    SetPermissions,
    /// Resolving the path of a lock file.
    #[display("find")]
    Find,
    /// Locking a file.
    #[display("lock")]
    Lock,
    /// Adopting the lock of another process.
    #[display("adopt the lock")]
    AdoptLock,
    /// Writing the owner's name into a lock file.
    #[display("write the owner's name to")]
    WriteOwner,
}

impl DiskError {
    /// Creates an error for an operation on a path.
    pub fn new(operation: DiskOperation, path: &Path, source: impl Into<io::Error>) -> Self {
        Self { operation, path: path.to_owned(), source: Arc::new(source.into()) }
    }

    /// Whether the file or directory does not exist.
    pub fn is_not_found(&self) -> bool {
        self.source.kind() == io::ErrorKind::NotFound
    }

    /// Whether the file system or the kernel does not support the operation.
    pub fn is_unsupported(&self) -> bool {
        // These kinds cover `EINVAL`, `ENOSYS` and `EOPNOTSUPP`.
        matches!(self.source.kind(), io::ErrorKind::InvalidInput | io::ErrorKind::Unsupported)
    }

    /// Whether space, a resource limit or a permission was lacking, although the disk works.
    pub(super) fn is_denied(&self) -> bool {
        use io::ErrorKind::{FileTooLarge, PermissionDenied, QuotaExceeded, StorageFull};
        matches!(self.source.kind(), StorageFull | QuotaExceeded | FileTooLarge | PermissionDenied)
    }

    /// Whether the target exists already.
    pub(crate) fn is_already_exists(&self) -> bool {
        self.source.kind() == io::ErrorKind::AlreadyExists
    }
}

/// Turns the error of a missing file or directory into `None`.
pub(super) fn if_found<T>(result: Result<T, DiskError>) -> Result<Option<T>, DiskError> {
    match result {
        Err(error) if error.is_not_found() => Ok(None),
        result => result.map(Some),
    }
}

/// The mode in which a file is opened.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OpenMode {
    /// Read-only. The file must exist.
    Read,
    /// Read and write. The file must exist.
    Update,
    /// Read and write. The file is created if it is missing.
    Create,
    /// Read and write. The file is created or truncated.
    Truncate {
        /// Whether every write is durable when it returns (`O_DSYNC`).
        sync_on_write: bool,
    },
}

/// An open regular file. Offsets and lengths are in bytes.
///
/// The handle stays usable when the file is renamed or removed.
pub trait DiskFile: Debug + Send + Sync {
    /// Reads the bytes at `offset`. A short read happens only at the end of the file.
    fn read_at(&self, buffer: &mut [u8], offset: u64) -> Result<usize, DiskError>;
    /// Writes all of `bytes`. After a failure, a prefix of `bytes` may have been written.
    fn write_all_at(&self, bytes: &[u8], offset: u64) -> Result<(), DiskError>;
    /// Writes all of `bytes` as padding that small writes will overwrite later. An implementation
    /// may write the padding in a way that speeds up those writes.
    fn fill_at(&self, bytes: &[u8], offset: u64) -> Result<(), DiskError> {
        self.write_all_at(bytes, offset)
    }
    /// Truncates the file, or extends it with zeros.
    fn set_len(&self, len_bytes: u64) -> Result<(), DiskError>;
    /// Returns the current length of the file.
    fn len_bytes(&self) -> Result<u64, DiskError>;
    /// `fdatasync`: content and length are durable.
    ///
    /// After a failure, the kernel may have dropped the dirty pages, and a second call may succeed
    /// without writing them. Never retry the sync for the same data.
    fn sync_data(&self) -> Result<(), DiskError>;
    /// `fsync`: content and all metadata are durable.
    fn sync_all(&self) -> Result<(), DiskError>;
    /// Evicts the file from the page cache, so that the next read goes to the disk and the file
    /// does not displace other data. Dirty pages stay. This is only a hint, and a disk without a
    /// cache ignores it.
    fn forget_cached(&self) {}
    /// Returns the file descriptor, if this is a real file, so that the kernel can send the file
    /// directly.
    fn descriptor(&self) -> Option<BorrowedFd<'_>> {
        None
    }
}

impl dyn DiskFile {
    /// Whether `self` and `other` refer to the same file. Returns false if this cannot be
    /// determined.
    pub fn is_same(&self, other: &Self) -> bool {
        let identity = |file: &Self| {
            let status = rustix::fs::fstat(file.descriptor()?).ok()?;
            Some((status.st_dev, status.st_ino))
        };
        identity(self).is_some_and(|ours| identity(other) == Some(ours))
    }

    /// Reads the file from the start, up to a maximum of `limit_bytes`.
    pub fn read_to_limit(&self, limit_bytes: usize) -> Result<Vec<u8>, DiskError> {
        let len = usize::try_from(self.len_bytes()?).unwrap_or(usize::MAX).min(limit_bytes);
        let mut content = vec![0; len];
        let read = self.read_at(&mut content, 0)?;
        content.truncate(read);
        Ok(content)
    }
}

/// The type of a directory entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum EntryKind {
    /// A regular file.
    File,
    /// A directory.
    Directory,
    /// Anything else, such as a device or a socket. A directory listing also reports every symbolic
    /// link as this kind.
    Other,
}

/// A directory entry.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Entry {
    /// The name, without a path.
    pub name: String,
    /// The type of the entry.
    pub kind: EntryKind,
}

/// A held file lock. Dropping it removes the lock file and releases the lock.
pub trait HeldLock: Debug + Send + Sync {
    /// Returns a duplicate descriptor for another process. The lock stays held as long as either
    /// process keeps its descriptor open.
    fn share(&self) -> io::Result<OwnedFd> {
        Err(io::ErrorKind::Unsupported.into())
    }

    /// Closes the descriptor without removing the file, because another process now holds the lock.
    fn leave(&mut self) {}

    /// Whether the lock file's path still refers to the locked file. If not, another process can
    /// acquire the lock as well.
    fn is_in_place(&self) -> bool {
        true
    }

    /// Makes this process the owner of an [adopted](Disk::adopt_lock) lock. The lock file then
    /// names this process, and is removed when the lock is dropped.
    fn take_up(&mut self, _owner: &str) -> io::Result<()> {
        Ok(())
    }
}

/// The outcome of an attempt to lock.
#[derive(Debug)]
pub enum LockAttempt {
    /// The lock was acquired, and is held until this value is dropped.
    Held(Box<dyn HeldLock>),
    /// Another owner holds the lock.
    Busy {
        /// The owner recorded in the lock file: `pid@host`.
        owner: String,
    },
}

/// Selects the thread that runs blocking disk calls.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Blocking {
    /// On the worker thread that handles the request, after its other tasks have moved to another
    /// thread. A batch is thus written and synced without a thread switch. Requires tokio's
    /// multi-thread runtime.
    InPlace,
    /// On the current thread, blocking its other tasks. This is for a simulated disk that never
    /// waits, under a deterministic runtime.
    Inline,
}

impl Blocking {
    /// Runs `work` and returns its result.
    pub fn run<T>(self, work: impl FnOnce() -> T) -> T {
        match self {
            Self::InPlace => tokio::task::block_in_place(work),
            Self::Inline => work(),
        }
    }

    /// Runs `work` on the blocking thread pool, or directly in `Inline` mode. Fails if `work`
    /// panics or the runtime shuts down.
    pub async fn run_apart<T: Send + 'static>(
        self,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, JoinError> {
        match self {
            Self::InPlace => spawn_blocking(work).await,
            Self::Inline => Ok(work()),
        }
    }

    /// Runs a future that makes blocking calls on the blocking thread pool, or directly in `Inline`
    /// mode. Unlike [`run`](Self::run), this does not block the other futures of the calling task.
    /// On the thread pool, `work` continues even if the caller is cancelled.
    pub async fn offload<T: Send + 'static>(
        self,
        work: impl Future<Output = T> + Send + 'static,
    ) -> T {
        let work = Box::pin(work);
        if self == Self::Inline {
            return work.await;
        }
        let done = spawn_blocking(move || Handle::current().block_on(work)).await;
        match done.map_err(JoinError::try_into_panic) {
            Ok(output) => output,
            Err(Ok(panic)) => std::panic::resume_unwind(panic),
            // The runtime is shutting down, and is about to drop the calling task.
            Err(Err(_)) => std::future::pending().await,
        }
    }
}
