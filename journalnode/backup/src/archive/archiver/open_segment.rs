//! Reads the in-progress segment.
//!
//! An operation is archived once a majority of JournalNodes has identical bytes for it, because the
//! writer then acknowledges the operation. The committed transaction ID is not used: JournalNodes
//! learn it only with the next batch, and the JournalNodes of Hadoop 2.7 do not report it at all.

use std::sync::atomic::AtomicUsize;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use anyhow::Result;
use hyper::body::Incoming;
use hyper::{Response, StatusCode};
use journalnode_log::editlog::{BadOp, HEADER_BYTES, Header, Op, OpDecoder, read_header};
use journalnode_log::types::{LayoutVersion, TxId};
use tokio::time::Instant;

use super::journal_source::{JournalSource, RESPONSE_TIMEOUT, SegmentRequest, gather};
use crate::archive::edits::{MAX_UNVERIFIED_OP_BYTES, next_part};
use crate::archive::namespace::Namespace;

/// The size threshold for a part of the in-progress segment. A part ends as soon as the total size
/// of its operations reaches the threshold.
const PART_BYTES: usize = 2 << 20;

/// The position of an operation in its segment.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Position {
    offset: u64,
    pub(crate) layout_version: LayoutVersion,
}

/// A run of consecutive operations that are stored on a majority of the JournalNodes.
pub(crate) struct Part {
    pub(crate) ops: Vec<Op>,
    /// The position of the last operation.
    pub(crate) position: Position,
}

/// The operations to read.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Wanted {
    pub(crate) segment: TxId,
    pub(crate) since: TxId,
    /// Whether an earlier pass found transaction `since` on a majority of the JournalNodes.
    pub(crate) is_known: bool,
    /// The position of `since`. If it is `None`, the segment is decoded from the start.
    pub(crate) position: Option<Position>,
    /// Whether to wait for every download that has begun, even if a majority is faster. Hadoop's
    /// JournalNode logs a stack trace for each abandoned download.
    pub(crate) finishes_downloads: bool,
}

/// One pass over an in-progress segment, up to its current end.
pub(crate) struct OpenSegment {
    majority: usize,
    copies: Vec<CopyReader>,
}

impl OpenSegment {
    /// Reads the first part of the segment from the web server of each given JournalNode.
    pub(crate) async fn read(
        journal: &JournalSource,
        servers: &[String],
        namespace: Option<&Namespace>,
        wanted: Wanted,
    ) -> Result<Self> {
        let (majority, known) = (journal.majority(), usize::from(wanted.is_known));
        let downloads = AtomicUsize::new(0);
        let calls = servers.iter().map(async |server| {
            let request = journal.request(server, namespace, wanted.segment)?;
            let copy = CopyReader::open(request, wanted).await?;
            downloads.fetch_add(1, Relaxed);
            let copy = copy.fill().await;
            downloads.fetch_sub(1, Relaxed);
            copy
        });
        let with =
            |copies: &[CopyReader], ops| copies.iter().filter(|copy| copy.ops.len() == ops).count();
        let is_enough = |copies: &[CopyReader]| {
            let is_waiting = wanted.finishes_downloads && downloads.load(Relaxed) > 0;
            !is_waiting && (agreed(copies, majority).1 > known || with(copies, known) >= majority)
        };
        let (copies, failures) = gather(calls, is_enough).await;
        journal.ensure_majority(copies.len(), &failures)?;
        if agreed(&copies, majority).1 < known {
            // A node that did not respond may have the operation, so fail unless a majority is
            // confirmed to lack it.
            let why = [format!(
                "the JournalNodes that responded disagree about transaction {}",
                wanted.since
            )];
            journal.ensure_majority(with(&copies, 0), &[&why, &failures[..]].concat())?;
        }
        Ok(Self { majority, copies })
    }

    /// Returns the longest time that any node spent resending data that had already been read. Only
    /// nodes without support for HTTP ranges resend data.
    pub(crate) fn skipping(&self) -> Duration {
        self.copies.iter().map(|copy| copy.skipping).max().unwrap_or_default()
    }

    /// Returns the next part; `None` at the end.
    pub(crate) async fn next_part(&mut self) -> Option<Part> {
        let majority = self.majority;
        let calls = self.copies.drain(..).map(CopyReader::fill);
        (self.copies, _) = gather(calls, |copies| agreed(copies, majority).1 > 0).await;
        let (best, count) = agreed(&self.copies, majority);
        let best = self.copies.get(best).filter(|_| count > 0)?;
        let behind: usize = best.ops[count - 1..].iter().map(|op| op.bytes.len()).sum();
        let position =
            Position { offset: best.offset - behind as u64, layout_version: best.layout_version? };
        let ops = best.ops[..count].to_vec();
        self.copies.retain(|copy| copy.ops.starts_with(&ops));
        self.copies.iter_mut().for_each(|copy| drop(copy.ops.drain(..count)));
        Some(Part { ops, position })
    }
}

/// Returns the index of the copy that has the most operations in common with a majority of the
/// nodes, and the number of common operations.
fn agreed(copies: &[CopyReader], majority: usize) -> (usize, usize) {
    let shared = |one: &CopyReader| {
        let common =
            |other: &CopyReader| one.ops.iter().zip(&other.ops).take_while(|(a, b)| a == b).count();
        let mut counts: Vec<_> = copies.iter().map(common).collect();
        counts.sort_unstable();
        counts.into_iter().nth_back(majority - 1).unwrap_or(0)
    };
    copies.iter().map(shared).enumerate().max_by_key(|(_, count)| *count).unwrap_or_default()
}

/// Reads one JournalNode's copy of the segment.
struct CopyReader {
    request: SegmentRequest,
    /// The response; `None` after the end of its body.
    answer: Option<Response<Incoming>>,
    /// The number of bytes that remain to be skipped to reach the read position, if the node does
    /// not support HTTP ranges.
    unwanted_bytes: u64,
    begun: Instant,
    skipping: Duration,
    header: Vec<u8>,
    layout_version: Option<LayoutVersion>,
    /// The decoder; `None` after an invalid or out-of-order operation. The node may still be
    /// writing that operation.
    decoder: Option<OpDecoder>,
    next: TxId,
    since: TxId,
    /// The byte offset of `next`.
    offset: u64,
    ops: Vec<Op>,
}

impl CopyReader {
    async fn open(request: SegmentRequest, wanted: Wanted) -> Result<Self> {
        let Wanted { segment, since, position, .. } = wanted;
        let mut reader = Self {
            request,
            answer: None,
            unwanted_bytes: 0,
            begun: Instant::now(),
            skipping: Duration::ZERO,
            header: Vec::new(),
            layout_version: position.map(|position| position.layout_version),
            decoder: None,
            next: if position.is_some() { since } else { segment },
            since,
            offset: position.map_or(HEADER_BYTES as u64, |position| position.offset),
            ops: Vec::new(),
        };
        let offset = position.map_or(0, |position| position.offset);
        reader.download(offset, MAX_UNVERIFIED_OP_BYTES).await?;
        Ok(reader)
    }

    /// Starts a download at `offset`, which is 0 or the offset of `next`. Only operations of at
    /// most `op_bytes` are buffered before their checksums are known to be correct.
    async fn download(&mut self, offset: u64, op_bytes: usize) -> Result<()> {
        self.answer = self.request.send(offset).await?;
        let is_whole = self.answer.as_ref().is_some_and(|it| it.status() == StatusCode::OK);
        self.unwanted_bytes = if is_whole { offset } else { 0 };
        self.begun = Instant::now();
        self.decoder = Some(OpDecoder::bounded(offset, op_bytes));
        Ok(())
    }

    /// Reads until a full part is buffered, or to the end of the padding. The padding is read
    /// because Hadoop's JournalNode logs every reader that disconnects early.
    async fn fill(mut self) -> Result<Self> {
        let mut bytes: usize = self.ops.iter().map(|op| op.bytes.len()).sum();
        while let Some(answer) = self.answer.as_mut().filter(|_| bytes < PART_BYTES) {
            match self.decoder.as_mut().map_or(Ok(None), OpDecoder::next_op) {
                Ok(Some(op)) if op.txid == self.next => {
                    self.next = op.txid.next();
                    self.offset += op.bytes.len() as u64;
                    if op.txid >= self.since {
                        bytes += op.bytes.len();
                        self.ops.push(op);
                    }
                }
                Ok(None) => match next_part(answer, RESPONSE_TIMEOUT).await? {
                    Some(part) => self.feed(&part),
                    None => self.answer = None,
                },
                Err(BadOp::Oversized(size)) => self.download(self.offset, size).await?,
                Ok(Some(_)) | Err(_) => self.decoder = None,
            }
        }
        Ok(self)
    }

    fn feed(&mut self, bytes: &[u8]) {
        let unwanted = self.unwanted_bytes.min(bytes.len() as u64);
        if unwanted > 0 {
            self.unwanted_bytes -= unwanted;
            self.skipping = self.begun.elapsed();
        }
        let bytes = &bytes[unwanted as usize..];
        if self.layout_version.is_none() {
            self.header.extend(bytes.iter().take(HEADER_BYTES - self.header.len()));
            if let Header::Intact { layout_version, .. } = read_header(&self.header) {
                self.layout_version = Some(layout_version);
            }
        }
        if let Some(decoder) = &mut self.decoder {
            decoder.feed(bytes);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::io::{BufRead, BufReader, Read, Write};
    use std::net::TcpListener;

    use hadoop_conf::QuorumJournalUri;
    use hadoop_ipc::client::Identity;
    use hadoop_peers::web::Credentials;
    use journalnode_log::editlog::{encode_header, encode_op};

    use super::*;

    /// Serves a segment once, and pauses before its body.
    fn serve(pause: Duration) -> String {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let server = format!("http://{}", listener.local_addr().unwrap());
        std::thread::spawn(move || {
            let mut stream = listener.accept().unwrap().0;
            assert!(stream.read(&mut [0; 4096]).unwrap() > 0);
            stream.write_all(b"HTTP/1.1 200 OK\r\nContent-Length: 25\r\n\r\n").unwrap();
            std::thread::sleep(pause);
            let header = encode_header(LayoutVersion::CURRENT);
            let _ = stream.write_all(&[&header[..], &encode_op(24, TxId(1), &[])].concat());
        });
        server
    }

    #[tokio::test]
    async fn a_follower_finishes_the_download_of_a_slow_node() {
        let uri = QuorumJournalUri::parse("qjournal://a;b;c/j").unwrap();
        let journal =
            JournalSource::of(&uri, None, &Identity::Claimed(None), &Credentials::default());
        let servers = [0, 0, 700].map(Duration::from_millis).map(serve);
        let wanted = Wanted {
            segment: TxId(1),
            since: TxId(1),
            is_known: false,
            position: None,
            finishes_downloads: true,
        };
        let segment = OpenSegment::read(&journal, &servers, None, wanted).await.unwrap();
        assert_eq!(segment.copies.len(), 3);
    }

    /// Serves a segment until the test ends, as Hadoop's JournalNode does or with HTTP ranges.
    fn serve_repeatedly(segment: Vec<u8>, has_ranges: bool) -> String {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let server = format!("http://{}", listener.local_addr().unwrap());
        std::thread::spawn(move || {
            for mut stream in listener.incoming().flatten() {
                let lines = BufReader::new(&stream).lines().map(Result::unwrap);
                let headers: Vec<_> = lines.take_while(|line| !line.is_empty()).collect();
                let range = headers.iter().find_map(|line| line.split_once(": bytes="));
                let (status, body) = match range.filter(|_| has_ranges) {
                    Some((_, range)) => {
                        (206, &segment[range.trim_end_matches('-').parse().unwrap()..])
                    }
                    None => (200, &segment[..]),
                };
                let _ = write!(stream, "HTTP/1.1 {status} OK\r\nConnection: close\r\n\r\n");
                let _ = stream.write_all(body);
            }
        });
        server
    }

    #[tokio::test]
    async fn a_long_operation_is_read_only_if_its_checksum_is_correct() {
        let uri = QuorumJournalUri::parse("qjournal://a/j").unwrap();
        let journal =
            JournalSource::of(&uri, None, &Identity::Claimed(None), &Credentials::default());
        let ops = [(1, 0), (2, MAX_UNVERIFIED_OP_BYTES), (3, 0)]
            .map(|(txid, bytes)| encode_op(3, TxId(txid), &vec![7; bytes]));
        let intact = [&encode_header(LayoutVersion::CURRENT)[..], &ops.concat()].concat();
        let mut damaged = intact.clone();
        damaged[1000] = 8;
        for (content, has_ranges, count) in
            [(&intact, true, 3), (&intact, false, 3), (&damaged, true, 1)]
        {
            let servers = [serve_repeatedly(content.clone(), has_ranges)];
            let wanted = Wanted {
                segment: TxId(1),
                since: TxId(1),
                is_known: false,
                position: None,
                finishes_downloads: true,
            };
            let mut segment = OpenSegment::read(&journal, &servers, None, wanted).await.unwrap();
            let mut read = Vec::new();
            while let Some(part) = segment.next_part().await {
                read.extend(part.ops.into_iter().map(|op| op.bytes));
            }
            assert!(read == ops[..count], "{} of {count} operations", read.len());
        }
    }
}
