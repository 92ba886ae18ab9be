use std::borrow::Cow;
use std::convert::Infallible;

use super::format;
use super::format::{
    CHECKSUM_BYTES, MAX_OP_BYTES, OP_INVALID, OpPrefix, PREFIX_BYTES, UNCOUNTED_BYTES,
};

static PADDING: [u8; 16 * 1024] = [OP_INVALID; 16 * 1024];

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

/// Reads the frame at `offset`, keeping at most one window of data in memory.
pub(super) fn read_frame<S: ReadAt + ?Sized>(
    window: &mut Window<'_, S>,
    offset: u64,
) -> Result<Frame, S::Error> {
    let frame = probe_frame(window, offset)?;
    if matches!(frame, Frame::Bad { .. })
        && let Some(prefix) = window.bytes(offset, PREFIX_BYTES)?.first_chunk().map(OpPrefix::read)
        && let Some(size) = prefix.size_bytes().filter(|size| *size > MAX_OP_BYTES)
        && prefix.opcode != OP_INVALID
        && let (true, end) = check(window, offset, size)?
    {
        return Ok(Frame::Op { opcode: prefix.opcode, txid: prefix.txid, end });
    }
    Ok(frame)
}

/// Like [`read_frame`], for a search through damaged data. Operations above [`MAX_OP_BYTES`] count
/// as damage, because half of all random length fields would describe such an operation.
pub(super) fn probe_frame<S: ReadAt + ?Sized>(
    window: &mut Window<'_, S>,
    offset: u64,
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
        return Ok(Frame::Bad { stopped_at: offset + format::UNCOUNTED_BYTES as u64, try_next });
    }
    let Some(prefix) = begin.first_chunk().map(OpPrefix::read) else {
        return Ok(Frame::Bad { stopped_at: offset + seen, try_next });
    };
    let size = prefix.size_bytes().unwrap_or_default();
    let (good, end) = check(window, offset, size)?;
    let OpPrefix { opcode, txid, .. } = prefix;
    Ok(if good {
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

/// Returns whether an operation's checksum is valid, and the offset at which the reader stops.
fn check<S: ReadAt + ?Sized>(
    window: &mut Window<'_, S>,
    offset: u64,
    size: usize,
) -> Result<(bool, u64), S::Error> {
    let mut digest = crc32fast::Hasher::new();
    let mut at = offset;
    let mut rest = size - CHECKSUM_BYTES;
    while rest > 0 {
        let bytes = window.bytes(at, rest.min(WINDOW_BYTES))?;
        if bytes.is_empty() {
            return Ok((false, at));
        }
        digest.update(bytes);
        at += bytes.len() as u64;
        rest -= bytes.len();
    }
    let expected = window.bytes(at, CHECKSUM_BYTES)?;
    let good = expected == digest.finalize().to_be_bytes();
    Ok((good, at + expected.len() as u64))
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
}

impl<'a, S: ReadAt + ?Sized> Window<'a, S> {
    pub(super) fn new(source: &'a S) -> Self {
        Self { source, buffer: vec![0; WINDOW_BYTES], start: 0, filled: 0 }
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
