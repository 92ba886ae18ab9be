//! Reads the source in passes. A pass lists the segments, and reads them up to their current end.
//!
//! Committed edits change only with a new epoch. After each new epoch, the reader therefore finds
//! the operations of its bookmark again before it delivers anything.

use std::time::Duration;

use anyhow::{Error, Result, ensure};
use futures_util::future::try_join;
use hadoop_process::tools::time::now_ms;
use itertools::Itertools;
use journalnode_log::editlog::Operation;
use journalnode_log::types::TxId;
use tokio::time::{Instant, sleep};

use super::archive_range;
use super::bookmark::{Bookmark, Diverged};
use super::events::{Edits, Event, Events};
use super::files::ConflictingCopies;
use super::gap::Gap;
use super::read_ahead;
use super::source::{Listing, Source, Span};
use super::span_reader::{Chunk, Resume, SpanReader};

/// The interval between polls of the JournalNodes.
const POLL_INTERVAL: Duration = Duration::from_millis(500);

/// The shortest interval if a node sends the whole in-progress segment for each poll. Hadoop's
/// JournalNode does so, and logs one line for each download.
const HADOOP_POLL_INTERVAL: Duration = Duration::from_secs(2);

/// The pause after such a poll, as a multiple of the time that the node took to resend old edits.
const PAUSE_FACTOR: u32 = 19;
const MAX_PAUSE: Duration = Duration::from_secs(30);

/// The number of attempts without progress after which a search gives up on a failover.
const MAX_ATTEMPTS: u32 = 20;

/// The number of further passes in which a search tries to reach the listed end of the log.
const MAX_REREADS: u32 = 3;

/// The part of the edit log to read.
#[derive(Clone, Debug, Default)]
pub struct Range {
    /// The end of an earlier read. It takes the place of `first` and `since_ms`.
    pub after: Option<Bookmark>,
    /// The first transaction.
    pub first: Option<TxId>,
    /// The last transaction.
    pub last: Option<TxId>,
    /// The start of the time range. Earlier operations are delivered too.
    pub since_ms: Option<u64>,
    /// The end of the time range. Later operations are delivered too.
    pub until_ms: Option<u64>,
    /// Whether to wait for new edits. Unless the range has a start, only new edits are read.
    pub follows: bool,
}

/// An error that a failover causes for a moment.
#[derive(Debug, thiserror::Error)]
enum Unsettled {
    #[error("the journal has a new writer")]
    NewWriter,
    #[error("the JournalNodes do not agree on the end of the log yet")]
    Unconfirmed,
    #[error(
        "transaction {0} was read earlier, but is not available at the moment. That is normal \
         until a NameNode has become active, or until the archiver has caught up"
    )]
    NotServed(TxId),
}

/// Reads a range, and sends what it finds to `events`.
pub async fn read(source: &Source, range: Range, events: Events) -> Result<()> {
    let bookmark = range.after.unwrap_or(Bookmark::before(TxId(1)));
    let mut reader = Reader {
        source,
        range,
        events,
        bookmark,
        has_started: false,
        has_access: false,
        has_reached_end: false,
        rereads: 0,
        unchecked_start: None,
        skips_by_time: false,
        is_past_the_range: false,
        epoch: None,
        epoch_checked_at: Instant::now(),
        is_verified: false,
        open: None,
        resume: None,
        pause: POLL_INTERVAL,
    };
    let mut failures = 0;
    let mut notice = String::new();
    loop {
        let before = reader.bookmark.next();
        match reader.pass().await {
            Ok(()) if !reader.range.follows || reader.is_done() => {
                return reader.events.send(Event::Idle).await;
            }
            Ok(()) => {
                failures = 0;
                notice.clear();
                reader.events.send(Event::Idle).await?;
            }
            Err(error) => {
                reader.has_access |= error.is::<Unsettled>();
                let has_advanced = reader.has_started && reader.bookmark.next() != before;
                failures = if has_advanced { 1 } else { failures + 1 };
                if !reader.retries(&error, has_advanced, failures) {
                    return Err(error);
                }
                reader.open = None;
                let text = format!("{error:#}");
                if failures > 1 && reader.range.follows {
                    reader.pause = reader.pause.max(HADOOP_POLL_INTERVAL);
                    if text != notice {
                        notice.clone_from(&text);
                        reader.events.send(Event::Retrying(text)).await?;
                    }
                }
            }
        }
        sleep(reader.pause).await;
    }
}

struct Reader<'a> {
    source: &'a Source,
    range: Range,
    events: Events,
    bookmark: Bookmark,
    /// Whether the start of the range has been found.
    has_started: bool,
    /// Whether the source has delivered any edits, or has only been unsettled.
    has_access: bool,
    has_reached_end: bool,
    rereads: u32,
    /// The oldest transaction, and the time that its first timestamp must precede. Otherwise the
    /// range begins before the oldest edit.
    unchecked_start: Option<(TxId, u64)>,
    /// Whether the source is an archive of which only the part around the time range is read.
    skips_by_time: bool,
    /// Whether the end of that part has been read.
    is_past_the_range: bool,
    epoch: Option<u64>,
    /// The start of the last request that has confirmed `epoch`.
    epoch_checked_at: Instant,
    /// Whether the source has shown the bookmark's history since the epoch began.
    is_verified: bool,
    /// The segment that the last pass ended in, if that pass has succeeded.
    open: Option<TxId>,
    /// The in-progress segment that was last read, and the last operation read from it.
    resume: Option<(TxId, Resume)>,
    pause: Duration,
}

impl Reader<'_> {
    fn retries(&self, error: &Error, has_advanced: bool, failures: u32) -> bool {
        let is_unsettled = error.is::<Unsettled>() && self.source.is_journal();
        if error.is::<Diverged>() || error.is::<ConflictingCopies>() || self.events.is_closed() {
            false
        } else if self.range.follows {
            // A reader that could never download anything has a problem of its own.
            self.has_started && (self.has_access || self.has_reached_end)
        } else {
            has_advanced || is_unsettled && failures < MAX_ATTEMPTS
        }
    }

    fn is_done(&self) -> bool {
        self.range.last.is_some_and(|last| self.bookmark.next() > last) || self.is_past_the_range
    }

    async fn pass(&mut self) -> Result<()> {
        let epoch = self.source.epoch(self.epoch).await?;
        if self.epoch != Some(epoch) {
            self.bookmark.enter(self.source.generation(epoch).await)?;
            self.epoch = Some(epoch);
            self.is_verified = self.bookmark.last.is_none();
            self.open = None;
            self.resume = None;
        }
        let listing = self.source.list(self.oldest_needed(), self.open).await?;
        if !self.has_started {
            self.start(&listing.spans).await?;
        }
        self.read_spans(&listing.spans).await?;
        if let Some((oldest, _)) = self.unchecked_start.take() {
            self.events.send(Event::Gap(Gap::StartsLater(oldest, None))).await?;
        }
        if self.is_past_the_range {
            let end = listing.spans.iter().filter_map(|span| span.last).max();
            return self.note_unread(self.bookmark.next(), end.unwrap_or(TxId(0))).await;
        } else if self.is_done() {
            return Ok(());
        }
        let last = self.bookmark.last.map(|mark| mark.txid());
        if let Some(last) = last.filter(|_| !self.is_verified) {
            return Err(self.explain_absence(last).await?);
        }
        let is_at_end = last.map(TxId::next) == Some(self.bookmark.next());
        self.open = self.bookmark.segment().filter(|_| is_at_end);
        if self.open.is_none() && self.range.follows && self.has_reached_end {
            self.pause = self.pause.max(HADOOP_POLL_INTERVAL);
        }
        let is_first = !std::mem::replace(&mut self.has_reached_end, true);
        match self.shortfall(&listing) {
            Some(Gap::Unconfirmed(..)) if self.range.follows => Ok(()),
            // A download may have broken, or a node may be a moment behind.
            Some(Gap::Unconfirmed(..)) if self.rereads < MAX_REREADS => {
                self.rereads += 1;
                Err(Unsettled::Unconfirmed.into())
            }
            Some(gap) if is_first || !self.range.follows => self.events.send(Event::Gap(gap)).await,
            _ => Ok(()),
        }
    }

    fn oldest_needed(&self) -> TxId {
        let Bookmark { last, dated, .. } = self.bookmark;
        let mark = dated.filter(|_| !self.is_verified).or(last);
        mark.map_or(self.bookmark.next(), |mark| mark.txid())
    }

    fn needs(&self, span: &Span) -> bool {
        let mut marks = self.bookmark.dated.into_iter().chain(self.bookmark.last);
        span.limit >= self.bookmark.next()
            || !self.is_verified && marks.any(|it| (span.first..=span.limit).contains(&it.txid()))
    }

    async fn start(&mut self, spans: &[Span]) -> Result<()> {
        let Range { after, first, last, since_ms, until_ms, follows } = self.range;
        let oldest = spans.first().map_or(TxId(1), |span| span.first);
        if after.is_none() {
            let mut next = first.unwrap_or(oldest);
            // Transaction IDs let the user read any part of an archive, whatever its timestamps.
            self.skips_by_time = first.is_none() && archive_range::is_large(spans);
            if let Some(since_ms) = since_ms {
                next = next.max(oldest);
                if self.skips_by_time {
                    next = archive_range::find_start(self.source, spans, since_ms).await?;
                    self.note_unread(oldest, next.previous()).await?;
                }
            }
            if oldest > TxId(1) && next <= oldest && first != Some(oldest) {
                // Without a start, the whole range may still precede the oldest edit.
                let needed_ms = since_ms.or(until_ms.map(|at| at.saturating_add(1)));
                self.unchecked_start = needed_ms.map(|at_ms| (oldest, at_ms));
            }
            self.bookmark.skip_to(next);
        }
        let is_only_new = follows && after.is_none() && first.is_none() && since_ms.is_none();
        if let Some(newest) = spans.last().filter(|_| is_only_new) {
            self.skip_span(newest).await?;
        }
        let end = spans.last().map_or(TxId(0), |span| span.last.unwrap_or(span.first));
        let count = end.min(last.unwrap_or(end)).next().0.saturating_sub(self.bookmark.next().0);
        self.has_started = true;
        self.events.send(Event::Started(self.bookmark, count.max(0).cast_unsigned())).await?;
        if after.is_none_or(|after| after.next() < oldest) {
            self.report_other_timelines().await?;
        }
        Ok(())
    }

    /// A timeline that was last written before the range concerns the range only if a clock was
    /// wrong, so that timeline is named without counting as a gap.
    async fn report_other_timelines(&self) -> Result<()> {
        let since_ms = self.range.since_ms.or(self.bookmark.time_ms()).unwrap_or(0);
        for (number, written_ms) in self.source.unsearched_timelines() {
            let gap = Gap::OtherTimeline(*number);
            if *written_ms >= since_ms {
                self.events.send(Event::Gap(gap)).await?;
            } else if self.range.since_ms.is_some() {
                self.events.send(Event::Note(gap.to_string())).await?;
            }
        }
        Ok(())
    }

    async fn note_unread(&self, first: TxId, last: TxId) -> Result<()> {
        if first > last {
            return Ok(());
        }
        self.events.send(Event::Note(archive_range::describe_unread(first, last))).await
    }

    async fn skip_span(&mut self, span: &Span) -> Result<()> {
        self.bookmark.skip_to(span.first);
        let mut reader = SpanReader::new(self.source, span, None);
        while let Some(chunk) = reader.next().await? {
            self.has_access = true;
            self.bookmark.advance(&chunk.batch, span.segment());
        }
        self.resume = reader.resume().map(|resume| (span.first, resume));
        Ok(())
    }

    /// Delivers one group of spans while the next group is being downloaded.
    async fn read_spans(&mut self, spans: &[Span]) -> Result<()> {
        let Self { source, resume, .. } = *self;
        let last = self.range.last.unwrap_or(TxId::MAX);
        let needed = spans.iter().filter(|span| self.needs(span)).collect_vec();
        let readers = needed.into_iter().map(|span| {
            let resume = resume.filter(|(segment, _)| *segment == span.first);
            SpanReader::new(source, span, resume.map(|(_, resume)| resume))
        });
        let mut readers = readers.peekable();
        let mut group = read_ahead::next_group(&mut readers, last).await;
        while !group.is_empty() && !self.is_done() {
            let next = async { Ok(read_ahead::next_group(&mut readers, last).await) };
            ((), group) = try_join(self.read_group(group), next).await?;
        }
        Ok(())
    }

    async fn read_group(&mut self, group: Vec<SpanReader<'_>>) -> Result<()> {
        for reader in group {
            let span = reader.span;
            if !self.is_done() && self.needs(span) {
                self.read_span(reader).await?;
                let times = self.range.until_ms.zip(self.bookmark.time_ms());
                self.is_past_the_range = self.skips_by_time
                    && times.is_some_and(|(until, at)| archive_range::ends_after(span, at, until));
            }
        }
        Ok(())
    }

    async fn read_span(&mut self, mut reader: SpanReader<'_>) -> Result<()> {
        let span = reader.span;
        let next = self.bookmark.next();
        if span.first > next {
            let last = span.first.previous().min(self.range.last.unwrap_or(TxId::MAX));
            self.skip(Gap::Missing(next, last), span.first).await?;
        }
        // The operations of the bookmark may have been purged.
        self.is_verified |= span.first == self.bookmark.next();
        while !self.is_done() {
            match reader.next().await {
                Ok(Some(chunk)) => self.accept(chunk, span).await?,
                Ok(None) => break,
                Err(error) if self.source.is_damage(&error) && !self.range.follows => {
                    let next = self.bookmark.next();
                    let gap = Gap::Damaged(next, format!("{error:#}"));
                    return self.skip(gap, span.last.map_or(next, TxId::next).max(next)).await;
                }
                Err(error) => return Err(error),
            }
            self.resume = reader.resume().map(|resume| (span.first, resume));
        }
        self.pause = match reader.skipping() {
            Duration::ZERO => POLL_INTERVAL,
            skipping => (skipping * PAUSE_FACTOR).clamp(HADOOP_POLL_INTERVAL, MAX_PAUSE),
        };
        Ok(())
    }

    async fn skip(&mut self, gap: Gap, next: TxId) -> Result<()> {
        self.bookmark.skip_to(next);
        self.is_verified = true;
        self.events.send(Event::Gap(gap)).await
    }

    /// Compares the operations that were read before, and delivers the others.
    async fn accept(&mut self, chunk: Chunk, span: &Span) -> Result<()> {
        let Chunk { batch, opened_at, failed_nodes } = chunk;
        for failure in failed_nodes {
            self.events.send(Event::Note(format!("{failure}; using another JournalNode"))).await?;
        }
        self.has_access = true;
        self.bookmark.compare(&batch)?;
        self.is_verified |= self.bookmark.last.is_some_and(|it| batch.get(it.txid()).is_some());
        let next = self.bookmark.next();
        if batch.first() < next
            && let Some(earlier) = batch.clone().within(TxId(0), next.previous())
        {
            self.bookmark.advance(&earlier, span.segment());
        }
        let Some(batch) = batch.within(next, self.range.last.unwrap_or(TxId::MAX)) else {
            return Ok(());
        };
        // A download keeps the history of the moment at which it began, so one check covers all
        // downloads that began before the check.
        if opened_at >= self.epoch_checked_at {
            let now = Instant::now();
            ensure!(Some(self.source.epoch(self.epoch).await?) == self.epoch, Unsettled::NewWriter);
            self.epoch_checked_at = now;
        }
        if let Some((oldest, needed_ms)) = self.unchecked_start
            && let Some(first_ms) = batch.ops().find_map(|(_, op)| Operation::of(op).at_ms)
        {
            self.unchecked_start = None;
            if first_ms >= needed_ms {
                self.events.send(Event::Gap(Gap::StartsLater(oldest, Some(first_ms)))).await?;
            }
        }
        let earlier_ms = self.bookmark.time_ms();
        self.bookmark.advance(&batch, span.segment());
        self.events.send(Event::Edits(Edits { batch, earlier_ms, end: self.bookmark })).await
    }

    /// Finds out why the source ends before a transaction that was read. A JournalNode hides the
    /// in-progress segment of a fenced writer, so the absence alone proves nothing.
    async fn explain_absence(&self, txid: TxId) -> Result<Error> {
        let Some(segment) = self.bookmark.segment().filter(|_| self.source.is_journal()) else {
            return Ok(Unsettled::NotServed(txid).into());
        };
        let spans = self.source.list(TxId(1), None).await?.spans;
        // A writer starts a segment only after a majority has finalized the previous segment.
        let end = spans.last().map(|span| span.last.map_or(span.first, TxId::next));
        let is_shorter = |span: &Span| span.first == segment && span.limit < txid;
        Ok(match end.is_some_and(|end| end < segment) || spans.iter().any(is_shorter) {
            true => Diverged::At(txid).into(),
            false => Unsettled::NotServed(txid).into(),
        })
    }

    /// Returns the part of the range that follows the end of the source.
    fn shortfall(&self, listing: &Listing) -> Option<Gap> {
        let Range { first, last, since_ms, until_ms, follows, .. } = self.range;
        let next = self.bookmark.next();
        if let Some(end) = listing.end.filter(|end| *end >= next) {
            return Some(Gap::Unconfirmed(next, end));
        }
        let now_ms = now_ms();
        let newest = listing.spans.last();
        let complete_until_ms = match self.source.is_journal() {
            true => Some(now_ms),
            false => self.bookmark.time_ms().max(newest.and_then(Span::written_ms)),
        };
        let read = self.bookmark.last.map(|mark| mark.txid());
        let end = read.or(newest.and_then(|span| span.last)).or(listing.end).unwrap_or(TxId(0));
        let needed_ms = until_ms.map(|until| until.min(now_ms)).or(since_ms);
        // A reader may begin with the transaction that comes next, and may wait for its last one.
        let is_short = first > Some(end.next())
            || !follows && last > Some(end)
            || needed_ms > complete_until_ms;
        is_short.then_some(Gap::EndsEarlier(end, complete_until_ms))
    }
}
