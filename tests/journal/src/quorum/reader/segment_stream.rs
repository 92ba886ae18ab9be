use std::time::Duration;

use hadoop_peers::web::HttpClient;
use http_body_util::BodyExt;
use hyper::body::Incoming;
use hyper::header::CONTENT_LENGTH;
use hyper::{Response, StatusCode, Uri};
use journalnode_log::editlog::{BadOp, Op, OpDecoder};
use journalnode_log::types::TxId;
use thiserror::Error;
use tokio::time::timeout;

use crate::quorum::QuorumOptions;
use crate::quorum::engine::QuorumError;

/// A reader of segments over HTTP (`EditLogFileInputStream.URLLog`).
pub(super) struct SegmentStream {
    client: HttpClient,
    open_timeout: Duration,
    read_timeout: Duration,
    max_txns: usize,
    max_bytes: usize,
}

/// The range of transactions to read from a segment.
#[derive(Clone, Copy, Debug)]
pub(super) struct Wanted {
    /// The first transaction of the segment.
    pub(super) first: TxId,
    /// The first wanted transaction.
    pub(super) since: TxId,
    /// The last wanted transaction.
    pub(super) last: TxId,
}

/// The operations read so far.
struct Taken {
    wanted: Wanted,
    next: TxId,
    ops: Vec<Op>,
    bytes: usize,
}

impl SegmentStream {
    pub(super) fn new(options: &QuorumOptions) -> Self {
        Self {
            client: HttpClient::new(options.timeouts.http_open, &options.credentials),
            open_timeout: options.timeouts.http_open,
            read_timeout: options.timeouts.http_read,
            max_txns: options.max_txns_per_read as usize,
            max_bytes: options.max_bytes_per_read,
        }
    }

    /// Reads the wanted transactions, up to the size limits, without waiting for the rest of the
    /// segment. Fails if none of the wanted transactions is present.
    pub(super) async fn read(
        &self,
        url: &str,
        wanted: Wanted,
    ) -> Result<Vec<Op>, SegmentReadError> {
        let mut body = self.open(url).await?.into_body();
        let mut decoder = OpDecoder::default();
        let mut taken = Taken { wanted, next: wanted.first, ops: Vec::new(), bytes: 0 };
        while !self.is_enough(&taken) {
            if let Some(op) = decoder.next_op()? {
                taken.take(op)?;
                continue;
            }
            let piece = timeout(self.read_timeout, body.frame()).await;
            match piece.map_err(|_| timed_out(self.read_timeout))? {
                None => return taken.at_end(&decoder),
                Some(Err(error)) => return Err(SegmentReadError::Http(error.to_string())),
                Some(Ok(frame)) => decoder.feed(&frame.into_data().unwrap_or_default()),
            }
        }
        Ok(taken.ops)
    }

    async fn open(&self, url: &str) -> Result<Response<Incoming>, SegmentReadError> {
        let uri: Uri =
            url.parse().map_err(|_| SegmentReadError::Http(format!("invalid URL {url}")))?;
        let answer = timeout(self.open_timeout, self.client.get(uri)).await;
        let response = answer
            .map_err(|_| timed_out(self.open_timeout))?
            .map_err(|error| SegmentReadError::Http(error.to_string()))?;
        if response.status() != StatusCode::OK {
            return Err(SegmentReadError::Status(response.status().as_u16()));
        }
        let length = response.headers().get(CONTENT_LENGTH);
        match length.and_then(|length| length.to_str().ok()?.parse::<u64>().ok()) {
            None | Some(0) => Err(SegmentReadError::NoContentLength),
            Some(_) => Ok(response),
        }
    }

    fn is_enough(&self, taken: &Taken) -> bool {
        taken.next > taken.wanted.last
            || taken.ops.len() >= self.max_txns
            || taken.bytes > self.max_bytes
    }
}

fn timed_out(limit: Duration) -> SegmentReadError {
    SegmentReadError::Http(format!("no response within {limit:?}"))
}

impl Taken {
    fn take(&mut self, op: Op) -> Result<(), SegmentReadError> {
        if op.txid != self.next {
            return Err(SegmentReadError::OutOfOrder { expected: self.next, found: op.txid });
        }
        self.next = op.txid.next();
        if op.txid >= self.wanted.since {
            self.bytes += op.bytes.len();
            self.ops.push(op);
        }
        Ok(())
    }

    /// Returns the operations that were read before the copy ended. An in-progress copy may be
    /// shorter than expected, but its operations are valid.
    fn at_end(self, decoder: &OpDecoder) -> Result<Vec<Op>, SegmentReadError> {
        match decoder.is_at_boundary() && !self.ops.is_empty() {
            true => Ok(self.ops),
            false => Err(SegmentReadError::Short(self.next)),
        }
    }
}

/// The reason why committed edits could not be read.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum ReadError {
    /// The request did not succeed on a majority of the nodes.
    #[error(transparent)]
    Quorum(#[from] QuorumError),
    /// The requested transaction is no longer available on any responding node.
    #[error("txid {since} is no longer available: the log starts at txid {oldest}")]
    Gone {
        /// The requested transaction.
        since: TxId,
        /// The start of the first finalized segment after `since` on any responding node.
        oldest: TxId,
    },
    /// The transaction could not be read from any of the nodes that store it.
    #[error("txid {since} cannot be read: {}", reasons(.why))]
    Unreadable {
        /// The requested transaction.
        since: TxId,
        /// Each node that has the transaction, with its error.
        why: Vec<(String, SegmentReadError)>,
    },
}

/// The reason why a segment could not be read from one node.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum SegmentReadError {
    /// The node did not respond, or stopped responding during the transfer.
    #[error("{0}")]
    Http(String),
    /// The node responded with an HTTP status other than 200.
    #[error("HTTP status {0}")]
    Status(u16),
    /// `Content-Length` is missing or 0. Without a length, a truncated transfer cannot be detected.
    #[error("the Content-Length header is missing or 0")]
    NoContentLength,
    /// The segment data is corrupt.
    #[error(transparent)]
    BadOp(#[from] BadOp),
    /// The segment has a gap, or is not the requested segment.
    #[error("expected transaction {expected}, but received {found}")]
    OutOfOrder {
        /// The transaction that must come next.
        expected: TxId,
        /// The transaction received.
        found: TxId,
    },
    /// The segment ended too early.
    #[error("the segment ended before transaction {0}")]
    Short(TxId),
}

fn reasons(why: &[(String, SegmentReadError)]) -> String {
    let each = why.iter().map(|(node, error)| format!("{node}: {error}"));
    each.collect::<Vec<_>>().join("; ")
}
