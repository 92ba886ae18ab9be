//! Checksums of overlapping ranges of a file, at a cost that does not depend on their length.
//!
//! In damaged data, every byte can look like the start of a long operation. Hashing each candidate
//! would take quadratic time. CRC-32 is linear, so the checksum of a range follows from the running
//! checksums of the file at both ends of the range. A search therefore hashes the file once, and
//! still gets the exact checksum of every candidate.

use std::collections::VecDeque;
use std::ops::Range;

use crc32fast::Hasher;

use super::format::CHECKSUM_BYTES;

/// The distance between two stored checksums. A range of 50 MB needs 400 KB of them.
pub(super) const BLOCK_BYTES: u64 = 512;

/// The maximum number of blocks that are read in one call.
const BLOCKS_PER_READ: u64 = 256;

/// The result of comparing an operation with its stored checksum.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Checked {
    pub(super) is_valid: bool,
    /// The end of the operation, or the end of the file if that comes first.
    pub(super) end: u64,
}

/// The running checksums of a file at consecutive block boundaries.
#[derive(Debug, Default)]
pub(super) struct RunningChecksums {
    /// The number of the block that starts at the first boundary.
    first_block: u64,
    checksums: VecDeque<u32>,
    buffer: Vec<u8>,
}

impl RunningChecksums {
    /// Checks an operation whose checksum is stored at `rest.end`. `rest` starts at a block
    /// boundary, and `head` is the checksum of the operation's bytes before that boundary.
    ///
    /// The total cost is linear if `rest.start` never decreases from one call to the next.
    pub(super) fn check<E>(
        &mut self,
        read_at: impl Fn(&mut [u8], u64) -> Result<usize, E>,
        head: u32,
        rest: Range<u64>,
    ) -> Result<Checked, E> {
        self.start_at(rest.start / BLOCK_BYTES);
        let last_block = rest.end / BLOCK_BYTES;
        while self.last_block() < last_block {
            let from = self.last_block() * BLOCK_BYTES;
            let wanted = (last_block - self.last_block()).min(BLOCKS_PER_READ) * BLOCK_BYTES;
            let bytes = read(&read_at, &mut self.buffer, from..from + wanted)?;
            let end = from + bytes.len() as u64;
            for block in bytes.as_chunks::<{ BLOCK_BYTES as usize }>().0 {
                self.checksums.push_back(extend(self.checksums[self.checksums.len() - 1], block));
            }
            if end < from + wanted {
                return Ok(Checked { is_valid: false, end });
            }
        }
        let from = last_block * BLOCK_BYTES;
        let bytes = read(&read_at, &mut self.buffer, from..rest.end + CHECKSUM_BYTES as u64)?;
        let end = from + bytes.len() as u64;
        let Some((tail, stored)) = bytes.split_at_checked((rest.end - from) as usize) else {
            return Ok(Checked { is_valid: false, end });
        };
        let at_end = extend(self.checksums[(last_block - self.first_block) as usize], tail);
        // The running checksum at the end includes the bytes before `rest`. The XOR cancels those
        // bytes, and puts the head in their place.
        let mut checksum = Hasher::new_with_initial(head ^ self.checksums[0]);
        checksum.combine(&Hasher::new_with_initial_len(at_end, rest.end - rest.start));
        Ok(Checked { is_valid: stored == checksum.finalize().to_be_bytes(), end })
    }

    /// Drops the checksums before `block`, and starts afresh if that block has none.
    fn start_at(&mut self, block: u64) {
        let index = block.checked_sub(self.first_block);
        match index.filter(|index| *index < self.checksums.len() as u64) {
            Some(index) => drop(self.checksums.drain(..index as usize)),
            None => self.checksums = VecDeque::from([0]),
        }
        self.first_block = block;
    }

    /// Returns the number of the block that starts at the last boundary.
    fn last_block(&self) -> u64 {
        self.first_block + self.checksums.len() as u64 - 1
    }
}

/// Returns the bytes of `range` that the file has. The buffer never shrinks, so it is zeroed once.
fn read<E>(
    read_at: impl Fn(&mut [u8], u64) -> Result<usize, E>,
    buffer: &mut Vec<u8>,
    range: Range<u64>,
) -> Result<&[u8], E> {
    let wanted = (range.end - range.start) as usize;
    buffer.resize(buffer.len().max(wanted), 0);
    let read = read_at(&mut buffer[..wanted], range.start)?;
    Ok(&buffer[..read])
}

/// Returns the CRC-32 of the bytes that `checksum` covers, followed by `bytes`.
pub(super) fn extend(checksum: u32, bytes: &[u8]) -> u32 {
    #[cfg(test)]
    HASHED_BYTES.set(HASHED_BYTES.get() + bytes.len());
    let mut hasher = Hasher::new_with_initial(checksum);
    hasher.update(bytes);
    hasher.finalize()
}

#[cfg(test)]
thread_local! {
    /// The number of bytes that this thread has hashed.
    pub(super) static HASHED_BYTES: std::cell::Cell<usize> = const { std::cell::Cell::new(0) };
}
