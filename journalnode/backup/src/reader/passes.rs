//! Reads the source in passes. A pass lists the segments, and reads them up to their current end.
//!
//! Committed edits change only with a new epoch. After each new epoch, the reader therefore finds
//! the operations of its bookmark again before it delivers anything.

use std::time::Duration;

use anyhow::{Error, Result, ensure};
use hadoop_process::tools::time::now_ms;
use journalnode_log::editlog::Batch;
use journalnode_log::types::TxId;
use tokio::time::sleep;

use super::bookmark::{Bookmark, Diverged};
use super::events::{Edits, Event, Events};
use super::gap::Gap;
use super::source::{Listing, Resume, Source, Span};
use super::start::{self, CLOCK_SKEW_MS};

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
    /// Reading begins with the first operation that may have occurred at this time or later.
    pub since_ms: Option<u64>,
    /// Reading ends some time after this time. The caller selects the operations exactly.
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
        epoch: None,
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
            Ok(()) if !reader.range.follows || reader.is_done() => return Ok(()),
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
    epoch: Option<u64>,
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
        if error.is::<Diverged>() || self.events.is_closed() {
            false
        } else if self.range.follows {
            // A reader that could never download anything has a problem of its own.
            self.has_started && (self.has_access || self.has_reached_end)
        } else {
            has_advanced || is_unsettled && failures < MAX_ATTEMPTS
        }
    }

    fn is_done(&self) -> bool {
        let until_ms = self.range.until_ms.map(|until| until.saturating_add(CLOCK_SKEW_MS));
        self.range.last.is_some_and(|last| self.bookmark.next() > last)
            || until_ms.is_some_and(|until| self.bookmark.time_ms() > Some(until))
    }

    async fn pass(&mut self) -> Result<()> {
        let epoch = self.source.epoch().await?;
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
        for span in &listing.spans {
            if !self.is_done() && self.needs(span) {
                self.read_span(span).await?;
            }
        }
        if self.is_done() {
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
        let mut gaps = Vec::new();
        let oldest = spans.first().map_or(TxId(1), |span| span.first);
        if after.is_none() {
            let mut next = first.unwrap_or(oldest);
            // Without a start, the whole range may still precede the oldest edit.
            let checked_ms = until_ms.filter(|_| oldest > TxId(1)).map(|at| at.saturating_add(1));
            if let Some(at_ms) = since_ms.or(checked_ms) {
                let (found, gap) = start::find(self.source, spans, at_ms, &self.events).await?;
                next = if since_ms.is_some() { next.max(found) } else { next };
                gaps.extend(gap.filter(|_| first.is_none_or(|first| first < oldest)));
            }
            self.bookmark.skip_to(next);
        }
        if after.is_none_or(|after| after.next() < oldest) {
            let since_ms = since_ms.or(self.bookmark.time_ms()).unwrap_or(0);
            let timelines = self.source.unsearched_timelines(since_ms);
            gaps.extend(timelines.into_iter().map(Gap::OtherTimeline));
        }
        let is_only_new = follows && after.is_none() && first.is_none() && since_ms.is_none();
        if let Some(newest) = spans.last().filter(|_| is_only_new) {
            self.skip_span(newest).await?;
        }
        let end = spans.last().map_or(TxId(0), |span| span.last.unwrap_or(span.first));
        let count = end.min(last.unwrap_or(end)).next().0.saturating_sub(self.bookmark.next().0);
        self.has_started = true;
        self.events.send(Event::Started(self.bookmark, count.max(0).cast_unsigned())).await?;
        for gap in gaps {
            self.events.send(Event::Gap(gap)).await?;
        }
        Ok(())
    }

    async fn skip_span(&mut self, span: &Span) -> Result<()> {
        self.bookmark.skip_to(span.first);
        let mut reader = self.source.open(span, None);
        while let Some(batch) = reader.next().await? {
            self.has_access = true;
            self.bookmark.advance(&batch, span.segment());
        }
        self.resume = reader.resume.map(|resume| (span.first, resume));
        Ok(())
    }

    async fn read_span(&mut self, span: &Span) -> Result<()> {
        let next = self.bookmark.next();
        if span.first > next {
            let last = span.first.previous().min(self.range.last.unwrap_or(TxId::MAX));
            self.skip(Gap::Missing(next, last), span.first).await?;
        }
        // The operations of the bookmark may have been purged.
        self.is_verified |= span.first == self.bookmark.next();
        let resume = self.resume.filter(|(segment, _)| *segment == span.first);
        let mut reader = self.source.open(span, resume.map(|(_, resume)| resume));
        let mut is_epoch_checked = false;
        while !self.is_done() {
            match reader.next().await {
                Ok(Some(batch)) => self.accept(batch, span, &mut is_epoch_checked).await?,
                Ok(None) => break,
                Err(error) if self.source.is_damage(&error) && !self.range.follows => {
                    let next = self.bookmark.next();
                    let gap = Gap::Damaged(next, format!("{error:#}"));
                    return self.skip(gap, span.last.map_or(next, TxId::next).max(next)).await;
                }
                Err(error) => return Err(error),
            }
            self.resume = reader.resume.map(|resume| (span.first, resume));
        }
        self.pause = match reader.skipping {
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
    async fn accept(&mut self, batch: Batch, span: &Span, is_checked: &mut bool) -> Result<()> {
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
        // A download keeps the history of the moment at which it began.
        if !std::mem::replace(is_checked, true) {
            ensure!(Some(self.source.epoch().await?) == self.epoch, Unsettled::NewWriter);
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
