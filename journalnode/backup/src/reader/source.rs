//! Lists and opens the segments of each kind of source.

use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Error, Result, anyhow};
use hadoop_conf::Configuration;
use hadoop_conf::keys::JOURNALNODE_KERBEROS_PRINCIPAL;
use hadoop_ipc::client::Identity;
use hadoop_ipc::kerberos::Login;
use hadoop_security::{Authentication, SecurityError};
use journalnode_client::quorums::Quorum;
use journalnode_log::editlog::Batch;
use journalnode_log::types::TxId;

use super::files::{self, Copies};
use crate::archive::{
    DamagedEdits, Generation, JournalSource, OpStream, OpenSegment, Piece, Position, SegmentCopy,
    Store, Timeline, Wanted, download_credentials, is_damage,
};
use crate::restore::site::Site;

/// A place from which edits can be read.
pub struct Source(Kind);

enum Kind {
    Journal(JournalSource),
    Archive {
        timeline: Box<Timeline>,
        /// The number and the last upload of each earlier timeline, unless a timeline was chosen.
        unsearched: Vec<(u64, u64)>,
    },
    Files(Vec<PathBuf>),
}

/// Transactions that are stored together: a segment, or a part of a segment in an archive.
pub(super) struct Span {
    pub(super) first: TxId,
    /// `None` if the end is unknown.
    pub(super) last: Option<TxId>,
    /// The highest transaction that may be taken from the span.
    pub(super) limit: TxId,
    /// The places from which the same content can be read.
    copies: Vec<Location>,
}

enum Location {
    File(PathBuf),
    Object(Piece),
    Node(SegmentCopy),
    /// The web servers of the JournalNodes, of which a majority must agree.
    Majority(Vec<String>),
}

/// The spans of a source, the oldest first.
pub(super) struct Listing {
    pub(super) spans: Vec<Span>,
    /// The last transaction that the JournalNodes may have committed.
    pub(super) end: Option<TxId>,
}

/// The point from which an in-progress segment is read.
#[derive(Clone, Copy)]
pub(super) struct Resume {
    /// A transaction that has already been read from this segment.
    txid: TxId,
    position: Position,
}

impl Span {
    fn new(first: TxId, last: Option<TxId>, copies: impl IntoIterator<Item = Location>) -> Self {
        Self { first, last, limit: last.unwrap_or(TxId::MAX), copies: Vec::from_iter(copies) }
    }

    /// Returns the first transaction of the span's segment, if that is known.
    pub(super) fn segment(&self) -> Option<TxId> {
        self.piece().is_none_or(|piece| piece.is_finished).then_some(self.first)
    }

    /// Returns the time at which the span was archived.
    pub(super) fn written_ms(&self) -> Option<u64> {
        self.piece().map(|piece| piece.written_ms)
    }

    fn piece(&self) -> Option<&Piece> {
        if let [Location::Object(piece)] = &self.copies[..] { Some(piece) } else { None }
    }
}

impl Source {
    /// Reads from a majority of JournalNodes of either kind, with the tickets of this process's user.
    pub fn journal(Quorum { uri, nameservice }: &Quorum, conf: &Configuration) -> Result<Self> {
        let is_secure = Authentication::from_configuration(conf)?.is_secure();
        let login = is_secure.then(Login::from_ticket_cache).transpose();
        let login = login.map_err(SecurityError::from)?;
        let credentials = download_credentials(conf, login.as_ref());
        let identity = Identity::of(conf, login, JOURNALNODE_KERBEROS_PRINCIPAL)?;
        let journal = JournalSource::of(uri, nameservice.as_deref(), &identity, &credentials);
        Ok(Self(Kind::Journal(journal)))
    }

    /// Reads from the archive at `place`. The other arguments choose a history as in `restore`. By
    /// default, the newest timeline is read.
    pub async fn archive(
        place: &str,
        conf: Result<Configuration>,
        journal: Option<String>,
        namespace: Option<&str>,
        timeline: Option<u64>,
    ) -> Result<Self> {
        let site = Site::new(conf, journal, &[]);
        let restorer = site.namespace(&Store::open(place)?, namespace, timeline).await?;
        let (timeline, earlier) = restorer.into_newest()?;
        let last_upload = |one: &Timeline| Some((one.number, one.catalog.newest()?.written_ms));
        let unsearched = earlier.iter().filter_map(last_upload).collect();
        Ok(Self(Kind::Archive { timeline: Box::new(timeline), unsearched }))
    }

    /// Reads from edits files, and from the directories of NameNodes or journals.
    pub fn files(paths: Vec<PathBuf>) -> Self {
        Self(Kind::Files(paths))
    }

    pub(super) fn is_journal(&self) -> bool {
        matches!(self.0, Kind::Journal(_))
    }

    /// Returns the earlier timelines that were written to after `since_ms`.
    pub(super) fn unsearched_timelines(&self, since_ms: u64) -> Vec<u64> {
        let Kind::Archive { unsearched, .. } = &self.0 else { return Vec::new() };
        let relevant = unsearched.iter().filter(|(_, written_ms)| *written_ms >= since_ms);
        relevant.map(|(number, _)| *number).collect()
    }

    /// Returns a value that changes before any committed edit can be replaced.
    pub(super) async fn epoch(&self) -> Result<u64> {
        match &self.0 {
            Kind::Journal(journal) => journal.epoch().await,
            Kind::Archive { .. } | Kind::Files(_) => Ok(0),
        }
    }

    pub(super) async fn generation(&self, epoch: u64) -> Option<Generation> {
        match &self.0 {
            Kind::Journal(_) => Some(Generation::of_epoch(epoch)),
            Kind::Archive { timeline, .. } => {
                timeline.namespace(timeline.newest_image().ok()?).await.ok()?.generation
            }
            Kind::Files(_) => None,
        }
    }

    /// Lists at least the spans from `since` on. `open` is the segment that was last read. If it is
    /// given, the JournalNodes need not list their in-progress segments, which is expensive.
    pub(super) async fn list(&self, since: TxId, open: Option<TxId>) -> Result<Listing> {
        let spans = match &self.0 {
            Kind::Journal(journal) => return list_journal(journal, since, open).await,
            Kind::Archive { timeline, .. } => {
                let span =
                    |it: &Piece| Span::new(it.first, Some(it.last), [Location::Object(it.clone())]);
                timeline.catalog.current().map(span).collect()
            }
            Kind::Files(paths) => {
                let span = |Copies { segment, limit, paths }| {
                    let copies = paths.into_iter().map(Location::File);
                    Span { limit, ..Span::new(segment.first, segment.last, copies) }
                };
                files::list(paths).await?.into_iter().map(span).collect()
            }
        };
        Ok(Listing { spans, end: None })
    }

    pub(super) fn open<'a>(&'a self, span: &'a Span, resume: Option<Resume>) -> SpanReader<'a> {
        let skipping = Duration::ZERO;
        SpanReader { source: self, span, resume, skipping, copy: 0, stream: None, failure: None }
    }

    /// Whether the error is due to the stored bytes, so that another attempt would fail too.
    pub(super) fn is_damage(&self, error: &Error) -> bool {
        match self.0 {
            Kind::Archive { .. } => is_damage(error),
            Kind::Journal(_) | Kind::Files(_) => error.is::<DamagedEdits>(),
        }
    }
}

async fn list_journal(journal: &JournalSource, since: TxId, open: Option<TxId>) -> Result<Listing> {
    let listing = journal.list(since, open.is_none()).await?;
    let open = match (open, listing.segments().next_back()) {
        (None, newest) => newest.filter(|it| it.last.is_none()).map(|it| it.first),
        (Some(_), Some(newest)) => newest.last.map(TxId::next),
        (open, None) => open,
    };
    let finalized = listing.segments().filter(|segment| segment.last.is_some());
    let finalized =
        finalized.map(|it| Span::new(it.first, it.last, it.copies.into_iter().map(Location::Node)));
    let open = open.map(|it| Span::new(it, None, [Location::Majority(listing.servers.clone())]));
    Ok(Listing { spans: finalized.chain(open).collect(), end: listing.end })
}

/// Reads a span. After a failure, it starts again with the next copy.
pub(super) struct SpanReader<'a> {
    source: &'a Source,
    span: &'a Span,
    /// The last operation that was read from the in-progress segment.
    pub(super) resume: Option<Resume>,
    /// How long JournalNodes without support for HTTP ranges took to resend earlier operations.
    pub(super) skipping: Duration,
    copy: usize,
    stream: Option<Stream>,
    failure: Option<Error>,
}

enum Stream {
    Single(Box<OpStream>),
    Majority(OpenSegment),
}

impl SpanReader<'_> {
    /// Returns the next operations; `None` at the end.
    pub(super) async fn next(&mut self) -> Result<Option<Batch>> {
        while let Some(copy) = self.span.copies.get(self.copy) {
            match self.next_of(copy).await {
                Ok(batch) => return Ok(batch.and_then(|it| it.within(TxId(0), self.span.limit))),
                // A span counts as damaged only if all copies are.
                Err(error) if self.failure.as_ref().is_none_or(|it| self.source.is_damage(it)) => {
                    self.failure = Some(error);
                }
                Err(_) => {}
            }
            self.copy += 1;
            self.stream = None;
        }
        Err(self.failure.take().unwrap_or_else(|| anyhow!("segment {} is gone", self.span.first)))
    }

    async fn next_of(&mut self, copy: &Location) -> Result<Option<Batch>> {
        let stream = match self.stream.take() {
            Some(stream) => stream,
            None => self.open(copy).await?,
        };
        match self.stream.insert(stream) {
            Stream::Single(ops) => ops.next_batch().await,
            Stream::Majority(segment) => {
                self.skipping = self.skipping.max(segment.skipping());
                let Some(part) = segment.next_part().await else { return Ok(None) };
                let position = part.position;
                self.resume = part.ops.last().map(|op| Resume { txid: op.txid, position });
                Ok(Batch::of(&part.ops))
            }
        }
    }

    async fn open(&self, copy: &Location) -> Result<Stream> {
        let Span { first, last, .. } = *self.span;
        let ops = match (copy, &self.source.0) {
            (Location::File(path), _) => OpStream::of_file(path, first, last).await?,
            (Location::Object(piece), Kind::Archive { timeline, .. }) => {
                OpStream::of_piece(&timeline.store, piece).await?
            }
            (Location::Node(copy), Kind::Journal(journal)) => journal.open(copy, None).await?,
            (Location::Majority(servers), Kind::Journal(journal)) => {
                let wanted = Wanted {
                    segment: first,
                    since: self.resume.map_or(first, |resume| resume.txid),
                    is_known: self.resume.is_some(),
                    position: self.resume.map(|resume| resume.position),
                    finishes_downloads: true,
                };
                let segment = OpenSegment::read(journal, servers, None, wanted).await?;
                return Ok(Stream::Majority(segment));
            }
            _ => unreachable!("a source lists only its own kinds of location"),
        };
        Ok(Stream::Single(Box::new(ops)))
    }
}
