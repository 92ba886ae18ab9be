//! Reads the operations of one span.

use std::collections::VecDeque;
use std::time::Duration;

use anyhow::Result;
use journalnode_log::editlog::Batch;
use journalnode_log::types::TxId;
use tokio::time::Instant;

use super::files::MergedCopies;
use super::node_copies::NodeCopies;
use super::source::{Kind, Location, Source, Span};
use crate::archive::{OpStream, OpenSegment, Position, Wanted};

/// The point from which an in-progress segment is read.
#[derive(Clone, Copy)]
pub(super) struct Resume {
    /// A transaction that has already been read from this segment.
    txid: TxId,
    position: Position,
}

/// Consecutive operations of a span. After a change of the copy, operations can be repeated.
pub(super) struct Chunk {
    pub(super) batch: Batch,
    /// A time at which the download of the operations had begun.
    pub(super) opened_at: Instant,
    /// The errors of the JournalNodes that have newly failed, and that another node has replaced.
    pub(super) failed_nodes: Vec<String>,
}

/// Reads a span. Nothing is opened before the first read.
pub(super) struct SpanReader<'a> {
    source: &'a Source,
    pub(super) span: &'a Span,
    resume: Option<Resume>,
    skipping: Duration,
    /// The open span, and the time at which it was opened.
    stream: Option<(Stream<'a>, Instant)>,
    /// The results that have been read ahead.
    ahead: VecDeque<Result<Option<Chunk>>>,
}

enum Stream<'a> {
    Files(MergedCopies<'a>),
    Object(Box<OpStream>),
    Nodes(Box<NodeCopies<'a>>),
    Majority(OpenSegment),
}

impl<'a> SpanReader<'a> {
    pub(super) fn new(source: &'a Source, span: &'a Span, resume: Option<Resume>) -> Self {
        let skipping = Duration::ZERO;
        Self { source, span, resume, skipping, stream: None, ahead: VecDeque::new() }
    }

    /// Returns the last operation that was read from the in-progress segment.
    pub(super) fn resume(&self) -> Option<Resume> {
        self.resume
    }

    /// Returns how long JournalNodes without support for HTTP ranges took to resend earlier
    /// operations.
    pub(super) fn skipping(&self) -> Duration {
        self.skipping
    }

    /// Returns the next operations; `None` at the end. Must not be called again after the end or
    /// after an error.
    pub(super) async fn next(&mut self) -> Result<Option<Chunk>> {
        match self.ahead.pop_front() {
            Some(result) => result,
            None => self.read().await,
        }
    }

    /// Reads the span into memory, until `max_bytes` are exceeded. [`Self::next`] returns the
    /// results. Returns false if the source has failed for another reason than damage.
    pub(super) async fn read_ahead(&mut self, max_bytes: usize) -> bool {
        let mut bytes = 0;
        while bytes <= max_bytes {
            let result = self.read().await;
            let Ok(Some(chunk)) = &result else {
                let is_usable = result.as_ref().err().is_none_or(|it| self.source.is_damage(it));
                self.ahead.push_back(result);
                return is_usable;
            };
            bytes += chunk.batch.len_bytes();
            self.ahead.push_back(result);
        }
        true
    }

    async fn read(&mut self) -> Result<Option<Chunk>> {
        let (mut stream, mut opened_at) = match self.stream.take() {
            Some(open) => open,
            None => (self.open().await?, Instant::now()),
        };
        let mut failed_nodes = Vec::new();
        let batch = match &mut stream {
            Stream::Files(copies) => copies.next().await?,
            Stream::Object(ops) => ops.next_batch().await?,
            Stream::Nodes(copies) => {
                let batch = copies.next().await?;
                opened_at = copies.opened_at();
                failed_nodes = copies.take_failed_nodes();
                batch
            }
            Stream::Majority(segment) => {
                self.skipping = self.skipping.max(segment.skipping());
                let Some(part) = segment.next_part().await else { return Ok(None) };
                let position = part.position;
                self.resume = part.ops.last().map(|op| Resume { txid: op.txid, position });
                Batch::of(&part.ops)
            }
        };
        let Some(batch) = batch else { return Ok(None) };
        self.stream = Some((stream, opened_at));
        Ok(Some(Chunk { batch, opened_at, failed_nodes }))
    }

    async fn open(&self) -> Result<Stream<'a>> {
        Ok(match (&self.span.location, &self.source.0) {
            (Location::Files(copies), _) => Stream::Files(MergedCopies::new(copies)),
            (Location::Object(piece), Kind::Archive { timeline, .. }) => {
                Stream::Object(Box::new(OpStream::of_piece(&timeline.store, piece).await?))
            }
            (Location::Nodes(copies), Kind::Journal(journal, servers)) => {
                Stream::Nodes(Box::new(NodeCopies::new(journal, servers, copies)))
            }
            (Location::Majority(servers), Kind::Journal(journal, _)) => {
                let wanted = Wanted {
                    segment: self.span.first,
                    since: self.resume.map_or(self.span.first, |resume| resume.txid),
                    is_known: self.resume.is_some(),
                    position: self.resume.map(|resume| resume.position),
                    finishes_downloads: true,
                };
                Stream::Majority(OpenSegment::read(journal, servers, None, wanted).await?)
            }
            _ => unreachable!("a source lists only its own kinds of location"),
        })
    }
}
