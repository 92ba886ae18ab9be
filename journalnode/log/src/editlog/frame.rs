use std::borrow::Cow;
use std::convert::Infallible;
use std::ops::Range;

use super::checksums::{BLOCK_BYTES, Checked, RunningChecksums, extend};
use super::format::{
    CHECKSUM_BYTES, MAX_OP_BYTES, OP_INVALID, OpPrefix, PREFIX_BYTES, UNCOUNTED_BYTES,
};

static PADDING: [u8; 16 * 1024] = [OP_INVALID; 16 * 1024];

/// The length up to which a search hashes each candidate by itself. For a longer candidate, the
/// extra read that the [`RunningChecksums`] need is cheaper.
const SEARCH_HASH_LIMIT_BYTES: usize = 4096;

/// The content at an offset of an edits file (`LengthPrefixedReader.decodeOpFrame`).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Frame {
    /// The end of the file, or padding that extends to the end of the file.
    End,
    /// An operation with a valid checksum.
    Op {
        opcode: u8,
        txid: i64,
        /// The offset just after the operation.
        end: u64,
    },
    /// Neither a valid operation nor the end of the log.
    Bad {
        /// The offset at which Hadoop's reader detects the damage.
        stopped_at: u64,
        /// The offset at which Hadoop continues to search for an operation.
        try_next: u64,
    },
}

/// Reads the frame at `offset`, keeping at most one window of data in memory. After damage, the
/// caller must stop or continue at `stopped_at`, because the bytes before it have been hashed.
pub(super) fn read_frame<S: ReadAt + ?Sized>(
    window: &mut Window<'_, S>,
    offset: u64,
) -> Result<Frame, S::Error> {
    read_frame_of_any_size(window, offset, MAX_OP_BYTES)
}

/// Like [`read_frame`], for a caller that may continue at any later offset after damage.
pub(super) fn read_suspect_frame<S: ReadAt + ?Sized>(
    window: &mut Window<'_, S>,
    offset: u64,
) -> Result<Frame, S::Error> {
    read_frame_of_any_size(window, offset, SEARCH_HASH_LIMIT_BYTES)
}

/// Skips damage as Hadoop's reader does (`Reader.readOp`), and returns the first valid operation
/// from `from` on that is a candidate, with its offset. The time is linear for any content.
pub(super) fn find_op<S: ReadAt + ?Sized>(
    window: &mut Window<'_, S>,
    from: u64,
    is_candidate: impl Fn(OpPrefix) -> bool,
) -> Result<Option<(u64, Frame)>, S::Error> {
    let mut at = from;
    loop {
        let prefix = window.bytes(at, PREFIX_BYTES)?.first_chunk().map(OpPrefix::read);
        if prefix.is_some_and(|prefix| prefix.opcode != OP_INVALID && !is_candidate(prefix)) {
            at += 1;
            continue;
        }
        match probe_frame(window, at, SEARCH_HASH_LIMIT_BYTES)? {
            Frame::End => return Ok(None),
            Frame::Bad { try_next, .. } => at = try_next,
            op @ Frame::Op { .. } => return Ok(Some((at, op))),
        }
    }
}

fn read_frame_of_any_size<S: ReadAt + ?Sized>(
    window: &mut Window<'_, S>,
    offset: u64,
    hash_limit_bytes: usize,
) -> Result<Frame, S::Error> {
    let frame = probe_frame(window, offset, hash_limit_bytes)?;
    if matches!(frame, Frame::Bad { .. })
        && let Some(prefix) = window.bytes(offset, PREFIX_BYTES)?.first_chunk().map(OpPrefix::read)
        && let Some(size) = prefix.size_bytes().filter(|size| *size > MAX_OP_BYTES)
        && prefix.opcode != OP_INVALID
        && let Checked { is_valid: true, end } = check_by_blocks(window, offset, size)?
    {
        return Ok(Frame::Op { opcode: prefix.opcode, txid: prefix.txid, end });
    }
    Ok(frame)
}

/// Reads the frame at `offset`. Operations above [`MAX_OP_BYTES`] count as damage, because half of
/// all random length fields would describe such an operation.
fn probe_frame<S: ReadAt + ?Sized>(
    window: &mut Window<'_, S>,
    offset: u64,
    hash_limit_bytes: usize,
) -> Result<Frame, S::Error> {
    let begin = window.bytes(offset, PREFIX_BYTES)?;
    let try_next = offset + 1;
    match begin.first() {
        None => return Ok(Frame::End),
        Some(&OP_INVALID) => return read_padding(window, offset),
        Some(_) => {}
    }
    let seen = begin.len() as u64;
    // The length is checked before the txid, so an invalid length stops the reader just after the
    // length field.
    if let Some(prefix) = partial_prefix(begin)
        && prefix.size_bytes().is_none_or(|size| size > MAX_OP_BYTES)
    {
        return Ok(Frame::Bad { stopped_at: offset + UNCOUNTED_BYTES as u64, try_next });
    }
    let Some(prefix) = begin.first_chunk().map(OpPrefix::read) else {
        return Ok(Frame::Bad { stopped_at: offset + seen, try_next });
    };
    let size = prefix.size_bytes().unwrap_or_default();
    let Checked { is_valid, end } = if size <= hash_limit_bytes {
        check(window, offset, size)?
    } else {
        check_by_blocks(window, offset, size)?
    };
    let OpPrefix { opcode, txid, .. } = prefix;
    Ok(if is_valid {
        Frame::Op { opcode, txid, end }
    } else {
        Frame::Bad { stopped_at: end, try_next }
    })
}

/// Parses a truncated operation that has only its opcode and length. The txid is set to 0.
fn partial_prefix(begin: &[u8]) -> Option<OpPrefix> {
    let counted = begin.get(..UNCOUNTED_BYTES)?;
    let mut padded = [0; PREFIX_BYTES];
    padded[..UNCOUNTED_BYTES].copy_from_slice(counted);
    Some(OpPrefix::read(&padded))
}

/// Verifies an operation's checksum by hashing the operation.
fn check<S: ReadAt + ?Sized>(
    window: &mut Window<'_, S>,
    offset: u64,
    size: usize,
) -> Result<Checked, S::Error> {
    let content_end = offset + (size - CHECKSUM_BYTES) as u64;
    let (checksum, at) = hash(window, offset..content_end)?;
    if at < content_end {
        return Ok(Checked { is_valid: false, end: at });
    }
    let expected = window.bytes(at, CHECKSUM_BYTES)?;
    let is_valid = expected == checksum.to_be_bytes();
    Ok(Checked { is_valid, end: at + expected.len() as u64 })
}

/// Like [`check`], for an operation longer than a block, but shares the work with the operations
/// that overlap it.
fn check_by_blocks<S: ReadAt + ?Sized>(
    window: &mut Window<'_, S>,
    offset: u64,
    size: usize,
) -> Result<Checked, S::Error> {
    let rest = offset.next_multiple_of(BLOCK_BYTES)..offset + (size - CHECKSUM_BYTES) as u64;
    let (head, at) = hash(window, offset..rest.start)?;
    if at < rest.start {
        return Ok(Checked { is_valid: false, end: at });
    }
    window.checksums.check(|buffer, at| window.source.read_at(buffer, at), head, rest)
}

/// Returns the checksum of the bytes of `range` that the file has, and the offset after them.
fn hash<S: ReadAt + ?Sized>(
    window: &mut Window<'_, S>,
    range: Range<u64>,
) -> Result<(u32, u64), S::Error> {
    let (mut checksum, mut at) = (0, range.start);
    while at < range.end {
        let bytes = window.bytes(at, (range.end - at) as usize)?;
        if bytes.is_empty() {
            break;
        }
        checksum = extend(checksum, bytes);
        at += bytes.len() as u64;
    }
    Ok((checksum, at))
}

/// Reads the padding after a terminator. Nothing else may follow, since a stray terminator byte
/// would otherwise hide transactions (`Reader.verifyTerminator`).
fn read_padding<S: ReadAt + ?Sized>(
    window: &mut Window<'_, S>,
    terminator: u64,
) -> Result<Frame, S::Error> {
    let mut at = terminator + 1;
    loop {
        let bytes = window.bytes(at, PADDING.len())?;
        if bytes.is_empty() {
            return Ok(Frame::End);
        }
        if let Some(garbage) = first_garbage(bytes) {
            let garbage = at + garbage as u64;
            return Ok(Frame::Bad { stopped_at: garbage, try_next: garbage });
        }
        at += bytes.len() as u64;
    }
}

/// Returns the index of the first byte that is not padding. Padding almost always consists of 0xFF,
/// so that case is compared as a block first.
fn first_garbage(bytes: &[u8]) -> Option<usize> {
    if bytes == &PADDING[..bytes.len()] {
        return None;
    }
    bytes.iter().position(|byte| !matches!(*byte, 0 | OP_INVALID))
}

/// The maximum number of bytes from a file that are held in memory at a time.
pub(super) const WINDOW_BYTES: usize = 256 * 1024;

/// A file read through one bounded buffer, so that a log of any size is scanned in constant
/// memory.
pub(super) struct Window<'a, S: ReadAt + ?Sized> {
    source: &'a S,
    buffer: Vec<u8>,
    /// Offset of the buffer in the file.
    start: u64,
    /// The number of valid bytes in the buffer.
    filled: usize,
    checksums: RunningChecksums,
}

impl<'a, S: ReadAt + ?Sized> Window<'a, S> {
    pub(super) fn new(source: &'a S) -> Self {
        let checksums = RunningChecksums::default();
        Self { source, buffer: vec![0; WINDOW_BYTES], start: 0, filled: 0, checksums }
    }

    /// Returns `want` bytes starting at `offset`, up to a maximum of [`WINDOW_BYTES`]. Returns
    /// fewer bytes only at the end of the file.
    pub(super) fn bytes(&mut self, offset: u64, want: usize) -> Result<&[u8], S::Error> {
        let want = want.min(WINDOW_BYTES);
        if !self.holds(offset, want) {
            self.filled = 0;
            self.filled = self.source.read_at(&mut self.buffer, offset)?;
            self.start = offset;
        }
        let begin = (offset - self.start) as usize;
        let end = (begin + want).min(self.filled);
        Ok(&self.buffer[begin..end])
    }

    /// Like [`Self::bytes`], but without a maximum.
    pub(super) fn all_bytes(
        &mut self,
        offset: u64,
        want: usize,
    ) -> Result<Cow<'_, [u8]>, S::Error> {
        if want <= WINDOW_BYTES {
            return self.bytes(offset, want).map(Cow::Borrowed);
        }
        let mut bytes = vec![0; want];
        let read = self.source.read_at(&mut bytes, offset)?;
        bytes.truncate(read);
        Ok(bytes.into())
    }

    fn holds(&self, offset: u64, want: usize) -> bool {
        let end = self.start + self.filled as u64;
        self.start <= offset && offset.saturating_add(want as u64) <= end
    }
}

/// Random access to bytes: an edits file, or a slice that represents a file.
pub trait ReadAt {
    /// The error of a failed read.
    type Error;

    /// Reads the bytes at `offset`. A short read happens only at the end.
    fn read_at(&self, buffer: &mut [u8], offset: u64) -> Result<usize, Self::Error>;
}

impl ReadAt for [u8] {
    type Error = Infallible;

    fn read_at(&self, buffer: &mut [u8], offset: u64) -> Result<usize, Infallible> {
        let rest = usize::try_from(offset).ok().and_then(|offset| self.get(offset..));
        let rest = rest.unwrap_or_default();
        let read = rest.len().min(buffer.len());
        buffer[..read].copy_from_slice(&rest[..read]);
        Ok(read)
    }
}
