use std::time::Duration;

use journalnode_log::editlog::Defect;
use journalnode_log::engine::cache::CachedEdits;
use journalnode_log::engine::{
    self, Answer, CommitVerdict, EditsQuery, EditsSource, Failure, LastBatch, Refusal, ScanTarget,
    Tail, TailPeriod,
};
use journalnode_log::storage::StorageError;
use journalnode_log::types::TxId;
use tracing::{error, warn};

use super::Journal;

/// Reads the newest transactions, using position hints to reduce disk reads.
impl Journal {
    /// Returns at most `max_txns` transactions, starting exactly at `since`, for
    /// `getJournaledEdits`. The edits come from the cache if possible, and otherwise from the
    /// files.
    pub async fn edits_from(&self, since: TxId, max_txns: u32) -> Result<CachedEdits, Failure> {
        let pace = TailPeriod(self.options.tail_period);
        let withheld = self.peers.withheld_batch();
        let answer = self
            .read(|state, facts| {
                engine::journaled_edits(state, facts, since, max_txns, pace, withheld)
            })
            .await;
        self.count_edits(&answer);
        answer.map(|(edits, _)| edits)
    }

    fn count_edits(&self, answer: &Result<(CachedEdits, EditsSource), Failure>) {
        let metrics = &self.events.metrics;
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
        let read = self.files.read_edits(query, self.positions.start_of(query));
        if let Some(next) = read.next {
            self.positions.recent.remember(next);
        }
        if let Some(flaw) = read.flaw {
            let txid = query.since.0;
            warn!(journal = %self.id, txid, "cannot read all requested edits from disk: {flaw}");
        }
        Answer::Edits(read.edits)
    }

    /// Finds the end of the intact part of a file. The index's checkpoint is not used, because a
    /// recovery that chose a damaged copy for its length could not download that copy. The result
    /// is cached only under the owner lock, because otherwise the file may change.
    pub(super) fn scan(&self, target: ScanTarget, is_owner: bool) -> Result<Tail, StorageError> {
        let ScanTarget::Segment(file) = target else {
            return Ok(self.files.scan(target)?.whole_tail());
        };
        let committed = self.state.read().committed_txid;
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
        self.state.write().remember_survey(file, survey);
        Ok(survey.intact)
    }

    /// Returns how long the response to `prepareRecovery` for a segment must wait.
    pub(crate) fn recovery_delay(&self, first: TxId) -> Option<Duration> {
        engine::recovery_delay(&self.state.read(), first)
    }

    /// Returns the last batch, unless a majority is known to have it.
    pub(crate) fn unconfirmed_batch(&self) -> Option<LastBatch> {
        let known = self.peers.verdict();
        LastBatch::of(&self.state.read())
            .filter(|it| known != Some((*it, CommitVerdict::Committed)))
    }
}
