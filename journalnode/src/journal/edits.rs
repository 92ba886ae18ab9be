use std::collections::VecDeque;
use std::fmt::Debug;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use journalnode_log::editlog::{Defect, Position};
use journalnode_log::engine::cache::CachedEdits;
use journalnode_log::engine::{
    self, Answer, CommitVerdict, EditsQuery, EditsSource, Failure, LastBatch, Refusal, ScanTarget,
    Tail, TailPeriod,
};
use journalnode_log::storage::StorageError;
use journalnode_log::types::{JournalId, TxId};
use parking_lot::{Mutex, MutexGuard};
use tracing::{error, warn};

use super::Journal;
use super::history_event::HistoryEvent;

/// Reads the newest transactions, using position hints to reduce disk reads.
impl Journal {
    /// Returns at most `max_txns` transactions, starting exactly at `since`, for
    /// `getJournaledEdits`. The edits come from the cache if possible, and otherwise from the
    /// files.
    pub async fn edits_from(&self, since: TxId, max_txns: u32) -> Result<CachedEdits, Failure> {
        let pace = TailPeriod(self.options.tail_period);
        let withheld = self.withheld_batch();
        let answer = self
            .read(|state, facts| {
                engine::journaled_edits(state, facts, since, max_txns, pace, withheld)
            })
            .await;
        self.count_edits(&answer);
        answer.map(|(edits, _)| edits)
    }

    /// Like [`edits_from`](Self::edits_from), but returns only transactions that are known to be
    /// committed. The reader may lag by any amount, and no cache is required.
    pub async fn committed_edits(
        &self,
        since: TxId,
        max_txns: u32,
    ) -> Result<CachedEdits, Failure> {
        let decide = |state: &_, facts: &_| engine::committed_edits(state, facts, since, max_txns);
        self.read(decide).await.map(|(edits, _)| edits)
    }

    fn count_edits(&self, answer: &Result<(CachedEdits, EditsSource), Failure>) {
        let metrics = &self.metrics;
        match answer {
            Ok((_, EditsSource::Nowhere)) => metrics.empty_response(),
            Ok((edits, source)) => {
                metrics.edits_served(u64::from(edits.count), edits.edit_log.len() as u64);
                metrics.edits_answered(*source);
            }
            Err(Failure::Refused(Refusal::NewerTxnId { .. })) => metrics.empty_response(),
            Err(Failure::Refused(Refusal::CacheMiss { missed_by_txns, .. })) => {
                metrics.cache_misses().record(*missed_by_txns);
            }
            Err(_) => {}
        }
    }

    /// Reads the edits that the engine requests. A read error is logged rather than returned, so
    /// the client is told only that the edits are not available on this node.
    pub(super) fn read_edits(&self, query: &EditsQuery) -> Answer {
        let read = self.files.read_edits(query, self.start_position(query));
        if let Some(next) = read.next {
            self.positions.remember(next);
        }
        if let Some(flaw) = read.flaw {
            let txid = query.since.0;
            warn!(journal = %self.id, txid, "cannot read all requested edits from disk: {flaw}");
        }
        Answer::Edits(read.edits)
    }

    /// Returns the position to start reading at: the end of an earlier read, or a position from the
    /// hints, whichever is closer.
    fn start_position(&self, query: &EditsQuery) -> Option<Position> {
        let first = query.segments.first()?.first;
        let read = self.positions.nearest(first, query.since);
        if read.is_some_and(|read| read.txid == query.since) {
            return read;
        }
        let hint = self.hints.get().and_then(|hints| hints.position(&self.id, query.since));
        let hint = hint.filter(|hint| hint.segment_first == first && hint.txid <= query.since);
        hint.into_iter().chain(read).max_by_key(|position| position.txid)
    }

    /// Finds the end of the intact part of a file. The index's checkpoint is not used, because a
    /// recovery that chose a damaged copy for its length could not download that copy. The result
    /// is cached only under the owner lock, because otherwise the file may change.
    pub(super) fn scan(&self, target: ScanTarget, is_owner: bool) -> Result<Tail, StorageError> {
        let ScanTarget::Segment(file) = target else {
            return Ok(self.files.scan(target)?.whole_tail());
        };
        let committed = self.state().committed_txid;
        let survey = self.files.survey(file, committed)?;
        if !is_owner {
            return Ok(survey.intact);
        }
        let first_bad = survey.intact.last.map_or(file.first, TxId::next);
        match survey.defect {
            // The scrub reports and repairs finalized segments.
            Some(Defect::Corrupt { acknowledged }) if file.is_in_progress() => {
                error!(journal = %self.id, "{file} is corrupt at transaction {first_bad}, and this \
                    node may have acknowledged edits up to {acknowledged}. A recovery that needs \
                    this node fails unless another JournalNode has those edits. Keep the other \
                    JournalNodes running, and check the disk for errors");
            }
            Some(_) => warn!(journal = %self.id, "{file} is unreadable from transaction \
                {first_bad}. Unless this host has just crashed, check the disk for errors"),
            None => {}
        }
        self.state_mut().remember_survey(file, survey);
        Ok(survey.intact)
    }

    /// Returns how long the response to `prepareRecovery` for a segment must wait.
    pub(crate) fn recovery_delay(&self, first: TxId) -> Option<Duration> {
        engine::recovery_delay(&self.state(), first)
    }
}

/// Tracks whether the last batch is committed.
impl Journal {
    /// Returns the last batch, unless a majority is known to have it.
    pub(crate) fn unconfirmed_batch(&self) -> Option<LastBatch> {
        let known = *self.commit_verdict();
        LastBatch::of(&self.state()).filter(|it| known != Some((*it, CommitVerdict::Committed)))
    }

    /// Returns whether the verdict is new.
    pub(crate) fn record_verdict(&self, batch: LastBatch, verdict: CommitVerdict) -> bool {
        self.commit_verdict().replace((batch, verdict)) != Some((batch, verdict))
    }

    /// Returns the batch that readers must not get.
    fn withheld_batch(&self) -> Option<LastBatch> {
        let (batch, verdict) = (*self.commit_verdict())?;
        (verdict == CommitVerdict::Superseded).then_some(batch)
    }

    fn commit_verdict(&self) -> MutexGuard<'_, Option<(LastBatch, CommitVerdict)>> {
        self.commit_verdict.lock()
    }
}

/// The maximum number of cached read positions. Each client that tails the log from disk uses one.
const MAX_POSITIONS: usize = 32;

/// The positions at which recent reads from the files ended, newest last. A reader that continues
/// from such a position does not have to read the segment from its start.
#[derive(Debug, Default)]
pub(super) struct Positions(Mutex<VecDeque<Position>>);

impl Positions {
    /// Caches the position of the next transaction to read.
    pub(super) fn remember(&self, position: Position) {
        let mut known = self.0.lock();
        known.retain(|other| *other != position);
        if known.len() >= MAX_POSITIONS {
            known.pop_front();
        }
        known.push_back(position);
    }

    /// Returns the nearest known position at or before `txid` in the segment that starts with
    /// `first`.
    pub(super) fn nearest(&self, first: TxId, txid: TxId) -> Option<Position> {
        let known = self.0.lock();
        let here = |known: &&Position| known.segment_first == first && known.txid <= txid;
        known.iter().filter(here).max_by_key(|known| known.txid).copied()
    }
}

/// Holds the provider of position hints for a node. The cell is set once the provider is available.
pub type HintsCell = OnceLock<Arc<dyn Hints>>;

/// A provider of cached positions in segments, which let readers skip the start of a file. Hints
/// are optional: a missing hint only slows down the read, and a wrong hint is detected when it is
/// used.
///
/// The methods are called while requests are being served, so they should not do any I/O.
pub trait Hints: Debug + Send + Sync {
    /// Returns the latest known position at or before `txid` from which the segment can be read.
    fn position(&self, journal: &JournalId, txid: TxId) -> Option<Position>;

    /// Adds an event to the history of a journal. Never blocks.
    fn record(&self, _event: HistoryEvent) {}
}

#[cfg(test)]
mod tests {
    use super::*;

    fn position(segment_first: i64, txid: i64) -> Position {
        Position { segment_first: TxId(segment_first), offset: txid as u64 * 20, txid: TxId(txid) }
    }

    #[test]
    fn finds_nearest_earlier_position_and_evicts_oldest() {
        let positions = Positions::default();
        assert_eq!(positions.nearest(TxId(1), TxId(9)), None);
        for txid in [5, 9, 12] {
            positions.remember(position(1, txid));
        }
        assert_eq!(positions.nearest(TxId(1), TxId(11)), Some(position(1, 9)));
        assert_eq!(positions.nearest(TxId(1), TxId(9)), Some(position(1, 9)));
        assert_eq!(positions.nearest(TxId(1), TxId(4)), None);
        assert_eq!(positions.nearest(TxId(2), TxId(11)), None);
        for txid in 0..MAX_POSITIONS as i64 {
            positions.remember(position(100, 100 + txid));
        }
        assert_eq!(positions.nearest(TxId(1), TxId(11)), None);
    }
}
