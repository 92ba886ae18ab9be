use std::ops::Range;
use std::sync::{Arc, LazyLock};

/// The size of each chunk in which file content is stored, in bytes.
const PIECE_BYTES: usize = 16 << 10;

/// A shared chunk of segment padding. Most of the data that tests write is padding.
static PADDING: LazyLock<Arc<[u8]>> = LazyLock::new(|| vec![0xff; PIECE_BYTES].into());
static ZEROS: LazyLock<Arc<[u8]>> = LazyLock::new(|| vec![0; PIECE_BYTES].into());

/// The content of a file. It is stored in copy-on-write chunks to save memory, because tests write
/// gigabytes of padding.
#[derive(Clone, Debug, Default)]
pub(super) struct Content {
    len: usize,
    /// All bytes after the end of the file are 0.
    pieces: Vec<Arc<[u8]>>,
}

impl Content {
    pub(super) fn len(&self) -> usize {
        self.len
    }

    /// Changes the length. New bytes are 0.
    pub(super) fn resize(&mut self, len: usize) {
        let count = len.div_ceil(PIECE_BYTES);
        self.pieces.resize_with(count, || Arc::clone(&ZEROS));
        if len < self.len && !len.is_multiple_of(PIECE_BYTES) {
            Arc::make_mut(&mut self.pieces[count - 1])[len % PIECE_BYTES..].fill(0);
        }
        self.len = len;
    }

    /// Writes `bytes` at `offset`, and extends the file if necessary.
    pub(super) fn write(&mut self, offset: usize, bytes: &[u8]) {
        self.resize(self.len.max(offset + bytes.len()));
        for (piece, within) in parts(offset..offset + bytes.len()) {
            let at = piece * PIECE_BYTES + within.start - offset;
            let part = &bytes[at..at + within.len()];
            if part == &**PADDING {
                self.pieces[piece] = Arc::clone(&PADDING);
            } else {
                Arc::make_mut(&mut self.pieces[piece])[within].copy_from_slice(part);
            }
        }
    }

    /// Returns the number of bytes that were read.
    pub(super) fn read(&self, offset: usize, buffer: &mut [u8]) -> usize {
        let end = self.len.min(offset.saturating_add(buffer.len()));
        if end <= offset {
            return 0;
        }
        for (piece, within) in parts(offset..end) {
            let at = piece * PIECE_BYTES + within.start - offset;
            buffer[at..at + within.len()].copy_from_slice(&self.pieces[piece][within]);
        }
        end - offset
    }

    /// Copies a range from `other`. Both contents must be long enough to include the range.
    pub(super) fn copy(&mut self, other: &Self, range: Range<usize>) {
        for (piece, within) in parts(range) {
            let from = &other.pieces[piece];
            if within.len() == PIECE_BYTES {
                self.pieces[piece] = Arc::clone(from);
            } else {
                Arc::make_mut(&mut self.pieces[piece])[within.clone()]
                    .copy_from_slice(&from[within]);
            }
        }
    }
}

/// Returns the chunks that overlap a byte range, with the overlapping part of each chunk.
fn parts(range: Range<usize>) -> impl Iterator<Item = (usize, Range<usize>)> {
    (range.start / PIECE_BYTES..range.end.div_ceil(PIECE_BYTES)).map(move |piece| {
        let begin = piece * PIECE_BYTES;
        let end = range.end.min(begin + PIECE_BYTES);
        (piece, range.start.max(begin) - begin..end - begin)
    })
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const LONGEST: usize = 4 * PIECE_BYTES;

    /// Generates offsets near chunk boundaries, where bugs are likely.
    fn place() -> impl Strategy<Value = usize> {
        (0..4_usize, 0..5_usize).prop_map(|(piece, more)| (piece * PIECE_BYTES + more).max(2) - 2)
    }

    proptest! {
        /// Modifies two copies of a file alternately, and compares each copy with a plain vector.
        #[test]
        fn content_behaves_like_a_vector(
            steps in prop::collection::vec((0..4, place(), place(), 1..255_u8), 1..12)
        ) {
            let (mut ours, mut other) = (Content::default(), Content::default());
            let (mut plain, mut plain_other) = (Vec::new(), Vec::new());
            for (step, one, two, byte) in steps {
                let (begin, end) = (one.min(two), one.max(two));
                match step {
                    0 => {
                        ours.resize(end);
                        plain.resize(end, 0);
                    }
                    1 => {
                        ours.write(begin, &vec![byte; end - begin]);
                        plain.resize(plain.len().max(end), 0);
                        plain[begin..end].fill(byte);
                    }
                    2 => (other, plain_other) = (ours.clone(), plain.clone()),
                    _ => {
                        other.resize(ours.len());
                        plain_other.resize(plain.len(), 0);
                        let (begin, end) = (begin.min(plain.len()), end.min(plain.len()));
                        other.copy(&ours, begin..end);
                        plain_other[begin..end].copy_from_slice(&plain[begin..end]);
                    }
                }
                for (found, expected) in [(&ours, &plain), (&other, &plain_other)] {
                    let mut content = vec![0; LONGEST];
                    let read = found.read(0, &mut content);
                    prop_assert_eq!((found.len(), read), (expected.len(), expected.len()));
                    prop_assert!(content[..read] == expected[..]);
                    let tail = found.read(begin, &mut content);
                    prop_assert!(content[..tail] == *expected.get(begin..).unwrap_or_default());
                }
            }
        }
    }
}
