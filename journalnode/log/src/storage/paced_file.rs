//! Reads segments in the background, at a limited rate.

use std::cell::RefCell;
use std::num::NonZeroU64;
use std::ops::Range;
use std::time::{Duration, Instant, SystemTime};

use md5::{Digest as _, Md5};
use parking_lot::{Condvar, Mutex};
use rustix::fs::{Advice, fadvise};
use thiserror::Error;

use super::disk::{DiskError, DiskFile};
use crate::editlog::{OP_INVALID, ReadAt};
use crate::throttle::Throttle;
use crate::types::TxId;

/// The unit in which the kernel reads a file from the disk on most systems.
const PAGE_BYTES: u64 = 4096;

/// A file that is read sequentially at a limited rate, while the digest of its content is computed.
pub struct PacedFile<'a> {
    file: &'a dyn DiskFile,
    pace: &'a ReadPace,
    cached: bool,
    /// The byte range of the pages that the previous read has left in the page cache.
    resident: RefCell<Range<u64>>,
    seen: RefCell<Seen>,
}

struct Seen {
    digest: Md5,
    up_to: u64,
    /// Whether the reader skipped ahead, as it may after damage. In that case there is no digest.
    gap: bool,
}

/// The reason why reading stopped.
#[derive(Clone, Debug, Error)]
pub enum PacedReadError {
    /// The disk has failed.
    #[error(transparent)]
    Disk(DiskError),
    /// The process is shutting down.
    #[error("the process is shutting down")]
    Stopped,
}

impl<'a> PacedFile<'a> {
    /// Creates a reader that bypasses the page cache. Cached pages would hide damage on the disk,
    /// and the pages that are read must not displace the newest edits from the cache.
    pub fn new(file: &'a dyn DiskFile, pace: &'a ReadPace) -> Self {
        file.forget_cached();
        // Disable read-ahead for this handle, because the rate limit cannot count those reads.
        if let Some(descriptor) = file.descriptor() {
            let _ = fadvise(descriptor, 0, None, Advice::Random);
        }
        let mut reader = Self::cached(file, pace);
        reader.cached = false;
        reader
    }

    /// Creates a reader that may use the page cache: for files that were just written, and will be
    /// read again soon.
    pub fn cached(file: &'a dyn DiskFile, pace: &'a ReadPace) -> Self {
        let seen = Seen { digest: Md5::new(), up_to: 0, gap: false };
        Self { file, pace, cached: true, resident: RefCell::default(), seen: RefCell::new(seen) }
    }

    /// Creates a reader for a file that is still being written. No digest is computed.
    pub fn growing(file: &'a dyn DiskFile, pace: &'a ReadPace) -> Self {
        let reader = Self::cached(file, pace);
        reader.seen.borrow_mut().gap = true;
        reader
    }

    /// Returns the number of bytes read.
    pub fn bytes_read(&self) -> u64 {
        self.seen.borrow().up_to
    }

    /// Returns the digest of everything read; `None` if a part of the file was not read.
    pub fn digest(&self) -> Option<Digest> {
        let seen = self.seen.borrow();
        (!seen.gap).then(|| Digest(seen.digest.clone().finalize().into()))
    }

    /// Evicts the pages that the reader has passed, and returns the number of bytes that a read has
    /// fetched from the disk. Later pages stay, because they may be another reader's read-ahead.
    fn advance_resident(&self, offset: u64, read: usize) -> usize {
        let start = offset - offset % PAGE_BYTES;
        let end = (offset + read as u64).next_multiple_of(PAGE_BYTES);
        let previous = self.resident.replace(start..end);
        if let Some(descriptor) = self.file.descriptor()
            && let Some(passed) = NonZeroU64::new(start.saturating_sub(previous.start))
        {
            let _ = fadvise(descriptor, previous.start, Some(passed), Advice::DontNeed);
        }
        let overlap = end.min(previous.end).saturating_sub(start.max(previous.start));
        (end - start - overlap) as usize
    }
}

impl Drop for PacedFile<'_> {
    fn drop(&mut self) {
        if !self.cached {
            self.file.forget_cached();
        }
    }
}

impl ReadAt for PacedFile<'_> {
    type Error = PacedReadError;

    fn read_at(&self, buffer: &mut [u8], offset: u64) -> Result<usize, PacedReadError> {
        let read = self.file.read_at(buffer, offset).map_err(PacedReadError::Disk)?;
        let cost_bytes = if self.cached { read } else { self.advance_resident(offset, read) };
        self.seen.borrow_mut().take(offset, buffer.get(..read).unwrap_or_default());
        self.pace.took(cost_bytes).map_err(|_| PacedReadError::Stopped)?;
        Ok(read)
    }
}

impl Seen {
    fn take(&mut self, offset: u64, bytes: &[u8]) {
        let end = offset + bytes.len() as u64;
        self.gap |= offset > self.up_to;
        if end > self.up_to && !self.gap {
            let known = (self.up_to - offset) as usize;
            self.digest.update(bytes.get(known..).unwrap_or_default());
        }
        self.up_to = self.up_to.max(end);
    }
}

/// The size of the chunk that is read or hashed at once, in bytes.
const PIECE_BYTES: usize = 256 << 10;

/// The content of a complete segment, excluding the trailing padding. The amount of padding may
/// differ between nodes.
#[derive(Clone, Debug)]
pub struct Content {
    bytes: u64,
    hash: Md5,
}

impl Content {
    /// Reads the first `bytes` of a file.
    pub fn read<S: ReadAt + ?Sized>(file: &S, bytes: u64) -> Result<Self, S::Error> {
        let mut content = Self { bytes: 0, hash: Md5::new() };
        let mut piece = vec![0; PIECE_BYTES];
        while content.bytes < bytes {
            let left = usize::try_from(bytes - content.bytes).unwrap_or(usize::MAX);
            let wanted = piece.get_mut(..left.min(PIECE_BYTES)).unwrap_or_default();
            let read = file.read_at(wanted, content.bytes)?;
            if read == 0 {
                break;
            }
            content.hash.update(wanted.get(..read).unwrap_or_default());
            content.bytes += read as u64;
        }
        Ok(content)
    }

    /// Returns the length and digest, which identify the content.
    pub fn identity(&self) -> (u64, Digest) {
        (self.bytes, Digest(self.hash.clone().finalize().into()))
    }

    /// Whether this content, padded to the recorded length, has the digest stored in `record`.
    pub fn is_recorded_as(&self, record: &SegmentRecord) -> bool {
        let Some(mut padding) = record.len_bytes.checked_sub(self.bytes) else { return false };
        let mut hash = self.hash.clone();
        let piece = [OP_INVALID; 4096];
        while padding > 0 {
            let bytes = padding.min(piece.len() as u64);
            hash.update(piece.get(..bytes as usize).unwrap_or_default());
            padding -= bytes;
        }
        Digest(hash.finalize().into()) == record.digest
    }
}

/// A read rate limit, with a signal to stop reading. All scrubbers of the process share one limit,
/// and the index has its own.
#[derive(Debug)]
pub struct ReadPace {
    throttle: Option<Mutex<Throttle>>,
    stopped: Mutex<bool>,
    wake: Condvar,
}

/// The process is shutting down.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Stopped;

impl ReadPace {
    /// Creates a pace. `None` means no limit.
    pub fn new(bytes_per_second: Option<u64>) -> Self {
        let throttle = bytes_per_second.map(|rate| Mutex::new(Throttle::new(rate, Instant::now())));
        Self { throttle, stopped: Mutex::new(false), wake: Condvar::new() }
    }

    /// Records that `bytes` were read, and blocks the thread until the rate limit allows more.
    pub fn took(&self, bytes: usize) -> Result<(), Stopped> {
        let wait = self
            .throttle
            .as_ref()
            .map_or(Duration::ZERO, |throttle| throttle.lock().sent(bytes, Instant::now()));
        let mut stopped = self.stopped.lock();
        self.wake.wait_while_for(&mut stopped, |stopped| !*stopped, wait);
        if *stopped { Err(Stopped) } else { Ok(()) }
    }

    /// Interrupts all current and future waits.
    pub fn stop(&self) {
        *self.stopped.lock() = true;
        self.wake.notify_all();
    }
}

/// The properties of a finalized segment when it was last known to be intact.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SegmentRecord {
    /// The first transaction of the segment.
    pub first: TxId,
    /// The last transaction of the segment.
    pub last: TxId,
    /// Length of the file in bytes.
    pub len_bytes: u64,
    /// The digest of the whole file.
    pub digest: Digest,
    /// The time at which the file was last read from disk and found intact. It is the Unix epoch if
    /// only the index has read the file so far, possibly from the page cache.
    pub checked_at: SystemTime,
}

/// The MD5 of a file, as `md5sum` prints it, so that operators can verify it themselves. The digest
/// guards against bad disks, not against attackers.
#[derive(Clone, Copy, PartialEq, Eq, derive_more::Display, derive_more::Debug)]
#[display("{}", hex::encode(_0))]
#[debug("Digest({self})")]
pub struct Digest(pub [u8; 16]);

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn throttled_scrub_stops_at_once_when_cancelled() {
        let pace = ReadPace::new(Some(1));
        std::thread::scope(|scope| {
            // At one byte per second, this read would take eleven days.
            let reading = scope.spawn(|| pace.took(1_000_000));
            pace.stop();
            assert_eq!(reading.join().unwrap(), Err(Stopped));
        });
        assert_eq!(pace.took(0), Err(Stopped));
    }

    #[test]
    fn without_a_limit_no_reader_waits() {
        assert_eq!(ReadPace::new(None).took(usize::MAX), Ok(()));
    }
}
