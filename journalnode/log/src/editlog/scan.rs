use thiserror::Error;

use super::format::{OpPrefix, is_known};
use super::frame::{Frame, Window, find_op, read_frame};
use super::{HEADER_BYTES, Header, ReadAt, read_header};
use crate::types::{LayoutVersion, TxId};

/// The result of scanning an edits file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Scan {
    /// The layout version; `None` if the header is corrupt, in which case the file counts as empty.
    pub header: Option<LayoutVersion>,
    /// The highest transaction, if any.
    pub last: Option<TxId>,
    /// The last transaction before the first damaged region.
    pub whole: Option<TxId>,
    /// The offset just after the last valid operation.
    pub valid_bytes: u64,
    /// The number of valid operations.
    pub transactions: u64,
}

/// A failed scan of an edits file. Hadoop throws `IOException`.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum ScanError<E> {
    /// The file could not be read.
    #[error(transparent)]
    Read(E),
    /// The header has feature flags.
    #[error("found feature flags of {len_bytes} bytes which we can't handle")]
    Flags {
        /// The length of the flags, as stored in the header.
        len_bytes: i32,
    },
    /// The operations have no length prefix. No Hadoop release after 2.3 writes such a file.
    #[error("cannot read edits with layout version {0}")]
    Unsupported(LayoutVersion),
}

impl Scan {
    /// Returns the layout version and the last transaction, which are the values that the engine
    /// uses.
    pub fn tail(&self) -> Tail {
        Tail { header: self.header, last: self.last }
    }

    /// Returns the end of the undamaged part at the start of the file.
    ///
    /// Only this part of an in-progress segment can be trusted. In a power loss, an unsynced batch
    /// may lose any of its sectors, and the content after the hole was never acknowledged. Hadoop's
    /// JournalNode counts that content, and finalizes a segment with a hole.
    pub fn whole_tail(&self) -> Tail {
        Tail { header: self.header, last: self.whole }
    }

    const CORRUPT: Self =
        Self { header: None, last: None, whole: None, valid_bytes: 0, transactions: 0 };

    /// Whether Hadoop accepts the layout version. Hadoop treats the header as corrupt if the
    /// version is a future version or is too old to be read.
    pub fn is_version_readable(&self) -> bool {
        self.header.is_some_and(LayoutVersion::is_readable)
    }

    fn note(&mut self, txid: i64, end: u64) {
        self.last = self.last.max(Some(TxId(txid)));
        self.valid_bytes = end;
        self.transactions += 1;
    }
}

/// Finds the last transaction of a file, skipping damaged regions as Hadoop does
/// (`FSEditLogLoader.scanEditLog`). Stops early at transaction `limit` or a later one, because the
/// following data may be only partly written.
pub fn scan<S: ReadAt + ?Sized>(
    source: &S,
    limit: Option<TxId>,
) -> Result<Scan, ScanError<S::Error>> {
    let mut window = Window::new(source);
    let start = begin(&mut window)?;
    if start.header.is_none() {
        return Ok(start);
    }
    scan_ops(&mut window, start, limit).map_err(ScanError::Read)
}

/// Reads the header, and returns an initial scan result with no operations.
pub(super) fn begin<S: ReadAt + ?Sized>(
    window: &mut Window<'_, S>,
) -> Result<Scan, ScanError<S::Error>> {
    let begin = window.bytes(0, HEADER_BYTES).map_err(ScanError::Read)?;
    match read_header(begin) {
        Header::Corrupt => Ok(Scan::CORRUPT),
        Header::Flags { len_bytes } => Err(ScanError::Flags { len_bytes }),
        Header::Intact { layout_version, .. }
            if !layout_version.supports(LayoutVersion::EDITLOG_LENGTH) =>
        {
            Err(ScanError::Unsupported(layout_version))
        }
        Header::Intact { layout_version, len_bytes } => {
            let header = Some(layout_version);
            Ok(Scan { header, valid_bytes: len_bytes, ..Scan::CORRUPT })
        }
    }
}

fn scan_ops<S: ReadAt + ?Sized>(
    window: &mut Window<'_, S>,
    mut scan: Scan,
    limit: Option<TxId>,
) -> Result<Scan, S::Error> {
    let mut at = scan.valid_bytes;
    let mut is_whole = true;
    while limit.is_none_or(|limit| scan.last < Some(limit)) {
        let frame = match read_frame(window, at)? {
            Frame::Bad { stopped_at, .. } => {
                is_whole = false;
                resynchronise(window, stopped_at)?
            }
            Frame::Op { txid, .. } if TxId::from_java(txid).is_none() => break,
            frame => frame,
        };
        let Frame::Op { txid, end, .. } = frame else { break };
        // Hadoop ignores an invalid txid after a damaged region, and continues.
        if TxId::from_java(txid).is_some() {
            scan.note(txid, end);
            if is_whole {
                scan.whole = scan.last;
            }
        }
        at = end;
    }
    Ok(scan)
}

/// Skips to the next operation that Hadoop would decode, or to the end (`Reader.readOp`). The body
/// is not decoded: a known opcode and a correct checksum are sufficient.
fn resynchronise<S: ReadAt + ?Sized>(
    window: &mut Window<'_, S>,
    from: u64,
) -> Result<Frame, S::Error> {
    let is_candidate =
        |prefix: OpPrefix| is_known(prefix.opcode) || TxId::from_java(prefix.txid).is_none();
    Ok(find_op(window, from, is_candidate)?.map_or(Frame::End, |(_, op)| op))
}

/// The verified part of an edits file: every operation up to `offset` had a correct checksum, and
/// the last of them had the highest transaction ID.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Checkpoint {
    /// The offset just after the last verified operation, in bytes.
    pub offset: u64,
    /// The transaction ID of the last verified operation.
    pub last: TxId,
    /// The offset of the last verified operation, in bytes.
    pub last_op_offset: u64,
    /// The version in the header.
    pub header: LayoutVersion,
}

/// The header and the last transaction of an edits file, as a scan found them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Tail {
    /// The version in the header; `None` if the header is too short or corrupt.
    pub header: Option<LayoutVersion>,
    /// The last transaction, if any.
    pub last: Option<TxId>,
}
