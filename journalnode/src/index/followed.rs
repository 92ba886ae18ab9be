use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::time::{Duration, Instant, SystemTime};

use journalnode_log::editlog::Checkpoint;
use journalnode_log::storage::paced_file::{PacedFile, ReadPace, SegmentRecord};
use journalnode_log::types::{SegmentFile, TxId};
use tracing::{debug, info};

use super::entries::{Entries, KnownJournal};
use super::events::MAX_EVENTS;
use super::shared::Shared;
use super::store::StoreError;
use super::walk::{IndexFault, SegmentWalk};
use super::{HistoryEvent, HistoryKind};
use crate::journal::{Journal, JournalSummary};

/// The minimum delay before retrying an unreadable finalized segment. The scrub reports such
/// segments.
const RETRY_INTERVAL: Duration = Duration::from_secs(600);

/// The parts of the index that are needed to keep a journal's entries up to date.
#[derive(Clone, Copy)]
pub(crate) struct IndexContext<'a> {
    pub(crate) shared: &'a Shared,
    pub(crate) entries: &'a Entries,
    pub(crate) pace: &'a ReadPace,
}

/// A journal, with the state of its entries in the index.
#[derive(Debug)]
pub(crate) struct IndexedJournal {
    summary: Option<JournalSummary>,
    indexed: BTreeSet<SegmentFile>,
    checkpoints: BTreeMap<TxId, Checkpoint>,
    newest: Option<SegmentFile>,
    /// The finalized segments still to be read. The last element is read next.
    missing: Vec<SegmentFile>,
    later: BTreeMap<SegmentFile, Instant>,
    /// The number of segments that existed when the journal's history was first created.
    seeded: Option<usize>,
}

impl IndexedJournal {
    /// Resumes indexing a formatted journal from its stored state.
    pub(crate) fn begin(
        context: IndexContext<'_>,
        journal: &Journal,
        namespace: &KnownJournal,
        waiting: &[HistoryEvent],
    ) -> Result<Self, StoreError> {
        let (entries, id) = (context.entries, journal.id());
        let known = entries.known(id)?;
        let mut seeded = None;
        if known.as_ref() != Some(namespace) {
            entries.forget_files(id)?;
            entries.write_known(id, namespace)?;
        }
        if known.is_none() {
            let segments = journal.finished_segments();
            // A segment's event is queued before the segment is listed, so read the queue only
            // after listing.
            let waiting = [waiting, &context.shared.queued()].concat();
            let seeds = seeds(journal, &segments, &waiting);
            seeded = (!seeds.is_empty()).then_some(segments.len());
            entries.append_events(id, &seeds)?;
        }
        let checkpoints = entries.checkpoints(id)?;
        Ok(Self {
            summary: None,
            indexed: entries.finished(id)?,
            checkpoints,
            newest: None,
            missing: Vec::new(),
            later: BTreeMap::new(),
            seeded,
        })
    }

    /// Returns the number of finalized segments in the index.
    pub(crate) fn indexed(&self) -> usize {
        self.indexed.len()
    }

    /// Returns the number of finalized segments that the index has yet to read.
    pub(crate) fn missing(&self) -> usize {
        self.missing.len()
    }

    /// Returns the number of segments from which the history was seeded. Later calls return `None`.
    pub(crate) fn take_seeded(&mut self) -> Option<usize> {
        self.seeded.take()
    }

    pub(crate) fn is_new(&self) -> bool {
        self.seeded.is_some()
    }

    /// Removes deleted segments, lists missing segments, and continues reading the in-progress
    /// segment.
    pub(crate) fn update(
        &mut self,
        context: IndexContext<'_>,
        journal: &Journal,
    ) -> Result<(), IndexFault> {
        let summary = journal.summary();
        if self.summary == Some(summary) {
            return Ok(());
        }
        let relisted = self.summary.is_none_or(|before| before.files != summary.files);
        let unfinished = if relisted {
            self.relist(context, journal)?
        } else {
            summary.open.into_iter().collect()
        };
        for first in unfinished {
            match self.read_unfinished(context, journal, first, summary.highest_written) {
                // Either the segment was finalized in the meantime, or the scrub will report it.
                Err(IndexFault::File(why)) => debug!(journal = %journal.id(), "cannot index the \
                    in-progress segment: {why}"),
                read => read?,
            }
        }
        self.summary = Some(summary);
        Ok(())
    }

    /// Lists the journal's segments again, and returns the in-progress segments.
    fn relist(
        &mut self,
        context: IndexContext<'_>,
        journal: &Journal,
    ) -> Result<Vec<TxId>, StoreError> {
        let (id, segments) = (journal.id(), journal.segments());
        let unfinished = segments.iter().filter(|file| file.is_in_progress());
        let unfinished: Vec<TxId> = unfinished.map(|file| file.first).collect();
        let finished = segments.into_iter().filter(|file| !file.is_in_progress());
        let finished: BTreeSet<SegmentFile> = finished.collect();
        let gone: Vec<_> = self.indexed.difference(&finished).copied().collect();
        if !gone.is_empty() {
            context.entries.forget_finished(id, &gone)?;
            self.indexed.retain(|file| finished.contains(file));
        }
        let ended = self.checkpoints.keys().filter(|first| !unfinished.contains(first));
        for first in ended.copied().collect::<Vec<_>>() {
            let begins = |file: &SegmentFile| file.first == first;
            let is_finished = finished.range(SegmentFile::in_progress(first)..).next();
            context.entries.forget_unfinished(id, first, is_finished.is_some_and(begins))?;
            self.checkpoints.remove(&first);
        }
        let now = Instant::now();
        self.later.retain(|file, until| finished.contains(file) && *until > now);
        let missing = finished.difference(&self.indexed);
        self.missing = missing.filter(|file| !self.later.contains_key(file)).copied().collect();
        self.newest = finished.last().copied();
        Ok(unfinished)
    }

    fn read_unfinished(
        &mut self,
        context: IndexContext<'_>,
        journal: &Journal,
        first: TxId,
        through: TxId,
    ) -> Result<(), IndexFault> {
        let (id, entries) = (journal.id(), context.entries);
        let opened = journal.files().open_segment(SegmentFile::in_progress(first))?;
        let file = PacedFile::growing(opened.file.as_ref(), context.pace);
        let Some(mut walk) = SegmentWalk::begin(&file, first)? else { return Ok(()) };
        if let Some(checkpoint) = self.checkpoints.get(&first).copied() {
            let kept = entries.position_in(id, first, checkpoint.last)?;
            if !walk.resume(checkpoint, kept)? {
                info!(journal = %id, segment = first.0, "the in-progress segment was replaced; \
                    reading it from the beginning");
                self.checkpoints.remove(&first);
                entries.forget_unfinished(id, first, false)?;
            }
        }
        walk.read(through, |positions, at| {
            entries.write_positions(id, positions, Some((first, at)))?;
            self.checkpoints.insert(first, at);
            Ok(())
        })
    }

    /// Reads the newest finalized segment that is missing from the index.
    pub(crate) fn index_next(
        &mut self,
        context: IndexContext<'_>,
        journal: &Journal,
    ) -> Result<(), IndexFault> {
        let Some(file) = self.missing.last().copied() else { return Ok(()) };
        let done = match self.read_finished(context, journal, file) {
            Err(IndexFault::File(why)) => {
                debug!(journal = %journal.id(), "cannot index {file}: {why}");
                false
            }
            done => done?,
        };
        self.missing.pop();
        if done {
            self.indexed.insert(file);
        } else {
            self.later.insert(file, Instant::now() + RETRY_INTERVAL);
        }
        Ok(())
    }

    /// Reads a finalized segment. Returns false if its content does not match its file name.
    fn read_finished(
        &self,
        context: IndexContext<'_>,
        journal: &Journal,
        segment: SegmentFile,
    ) -> Result<bool, IndexFault> {
        let (id, entries) = (journal.id(), context.entries);
        let (first, last) = segment.bounds();
        let opened = journal.files().open_segment(segment)?;
        // Standby NameNodes are about to read the newest segment.
        let file = if Some(segment) == self.newest {
            PacedFile::cached(opened.file.as_ref(), context.pace)
        } else {
            PacedFile::new(opened.file.as_ref(), context.pace)
        };
        let Some(mut walk) = SegmentWalk::begin(&file, first)? else { return Ok(false) };
        walk.read(last, |positions, _| entries.write_positions(id, positions, None))?;
        let Some((finished, digest)) = walk.finish(last)? else { return Ok(false) };
        let len_bytes = finished.len_bytes;
        // The scrub must still check this segment, because the data may have come from the page
        // cache.
        let checked_at = SystemTime::UNIX_EPOCH;
        let record = SegmentRecord { first, last, len_bytes, digest, checked_at };
        entries.write_finished(id, finished, &record)?;
        Ok(true)
    }
}

/// Reconstructs a journal's history from its files: the time at which each segment was finalized,
/// up to the first queued event.
fn seeds(
    journal: &Journal,
    segments: &[SegmentFile],
    waiting: &[HistoryEvent],
) -> Vec<HistoryEvent> {
    let kept = segments.len().saturating_sub(MAX_EVENTS as usize);
    let segments = segments.get(kept..).unwrap_or_default();
    let waiting: Vec<_> = waiting.iter().filter(|event| event.journal == *journal.id()).collect();
    let recorded_from = waiting.first().map(|event| event.at);
    let events = segments.iter().filter_map(|file| {
        let what = HistoryKind::SegmentFinalized { first: file.first, last: file.last? };
        let at = finished_at(journal, *file)?;
        let is_recorded = recorded_from.is_some_and(|from| at >= from)
            || waiting.iter().any(|event| event.what == what);
        (!is_recorded).then(|| event(journal, at, what))
    });
    let mut events: Vec<_> = events.collect();
    events.sort_by_key(|event| event.at);
    events
}

/// Creates a history event for a journal, with no peer address.
pub(crate) fn event(journal: &Journal, at: SystemTime, what: HistoryKind) -> HistoryEvent {
    HistoryEvent { seq: 0, at, journal: journal.id().clone(), what, peer: None }
}

fn finished_at(journal: &Journal, file: SegmentFile) -> Option<SystemTime> {
    let path = journal.files().root().join("current").join(file.to_string());
    fs::metadata(path).ok()?.modified().ok()
}
