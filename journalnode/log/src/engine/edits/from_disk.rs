use super::EditsSource;
use crate::engine::cache::CachedEdits;
use crate::engine::decision::{EditsQuery, Stop, decide};
use crate::engine::{Decision, Facts, Query, Refusal, State};
use crate::types::{SegmentFile, TxId};

/// Returns at most `max` transactions from `since` to `up_to`, as read from the files; `None` if
/// the first one is missing or unreadable.
///
/// The files are read once per request, and the result is discarded if the log may have changed
/// during the read. A new writer may rewrite a truncated transaction, but that always raises the
/// promised epoch or moves the end of the log back, so this function checks for either change.
pub(super) fn from_disk(
    state: &State,
    facts: &Facts,
    since: TxId,
    up_to: TxId,
    max: u32,
) -> Result<Option<CachedEdits>, Stop> {
    if let Some((query, edits)) = facts.edits()? {
        let end = TxId(query.since.0.saturating_add(i64::from(edits.count))).previous();
        let counts = edits.count > 0 && query.promised == state.last_promised_epoch;
        return Ok((counts && end <= up_to.min(state.highest_written)).then_some(edits));
    }
    let segments = holding(state, since, up_to, max);
    if segments.is_empty() {
        return Ok(None);
    }
    let promised = state.last_promised_epoch;
    let query = EditsQuery { segments, since, up_to, max, max_bytes: MAX_BYTES, promised };
    Err(Stop::Ask(Query::Edits(query)))
}

/// Returns the segments that contain the requested transactions, stopping at the first gap.
fn holding(state: &State, since: TxId, up_to: TxId, max: u32) -> Vec<SegmentFile> {
    let up_to = up_to.min(TxId(since.0.saturating_add(i64::from(max))).previous());
    let mut segments = Vec::new();
    let mut next = since;
    while next <= up_to {
        let Some((file, last)) = serving(state, next) else { break };
        segments.push(file);
        next = last.next();
    }
    segments
}

/// Returns the readable segment that contains `txid`, and the segment's last transaction. An
/// in-progress segment is readable only while the latest writer has it open; otherwise, its last
/// edits may never have been committed.
fn serving(state: &State, txid: TxId) -> Option<(SegmentFile, TxId)> {
    if let Some(open) = state.current_segment()
        && let (true, Some(last)) = (open.first <= txid, open.last)
    {
        return (txid <= last).then(|| (SegmentFile::in_progress(open.first), last));
    }
    let before = ..=SegmentFile::finalized(txid, TxId(i64::MAX));
    let finished = state.segments.range(before).rev().find(|file| !file.is_in_progress());
    let (file, last) = finished.and_then(|file| Some((*file, file.last?)))?;
    (txid <= last).then_some((file, last))
}

/// The maximum size of the edits in a response from disk, in bytes. A single transaction may exceed
/// it. A NameNode requests at most 5000 transactions, which take about 1 MiB.
pub(super) const MAX_BYTES: usize = 8 << 20;

/// Returns the transactions that are known to be committed, starting at `since`. The result is
/// empty if `since` is not yet known to be committed. No cache is required.
pub fn committed_edits(
    state: &State,
    facts: &Facts,
    since: TxId,
    max: u32,
) -> Decision<(CachedEdits, EditsSource)> {
    decide(state, |_| {
        if max == 0 {
            return Err(Refusal::BadMaxTxns(max).into());
        }
        let Some(committed) = state.committed_and_served().filter(|txid| since <= *txid) else {
            return Ok((CachedEdits::default(), EditsSource::Nowhere));
        };
        let there = committed.0.saturating_sub(since.0).saturating_add(1);
        let max = u32::try_from(there).unwrap_or(u32::MAX).min(max);
        let cached = state.cache.as_ref().and_then(|cache| cache.retrieve(since, max).ok());
        if let Some(edits) = cached.filter(|edits| edits.count > 0) {
            return Ok((edits, EditsSource::Cache));
        }
        match from_disk(state, facts, since, committed, max)? {
            Some(edits) => Ok((edits, EditsSource::Disk)),
            None => Err(gone(state, since).into()),
        }
    })
}

/// Returns the refusal for edits that this node no longer has. Another node may have them.
fn gone(state: &State, since: TxId) -> Refusal {
    let finished = state.segments.iter().find(|file| !file.is_in_progress());
    let oldest = finished.map(|file| file.first).or(state.open.map(|open| open.first));
    let oldest = oldest.unwrap_or(since);
    let text = if since < oldest {
        format!(
            "txn ID {since} is no longer available on this JournalNode, whose oldest txn ID is \
             {oldest}; read from another JournalNode, or start at {oldest}"
        )
    } else {
        format!(
            "txn ID {since} is missing or damaged on this JournalNode; read from another \
             JournalNode"
        )
    };
    Refusal::CacheMiss { text, missed_by_txns: oldest.0.saturating_sub(since.0).max(0) as u64 }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::engine::fixture::{Given, decided, file, records};
    use crate::engine::{Answer, Query};

    fn ask(state: &State, since: i64, max: u32) -> Decision<(CachedEdits, EditsSource)> {
        committed_edits(state, &Facts::default(), TxId(since), max)
    }

    /// Returns the limits of the disk query: the last transaction and the number of transactions.
    fn asked(state: &State, since: i64, max: u32) -> Option<(i64, u32)> {
        match ask(state, since, max) {
            Decision::Ask(Query::Edits(query)) => Some((query.up_to.0, query.max)),
            _ => None,
        }
    }

    fn nothing_yet(state: &State, since: i64) {
        decided(state, ask(state, since, 9))
            .answers((CachedEdits::default(), EditsSource::Nowhere))
            .changes_nothing();
    }

    #[test]
    fn finalized_segments_and_confirmed_in_progress_edits_are_committed() {
        let given = || Given::written_by(1).files([file(1, 4)]).open(5, 9);
        let state = given().state();
        assert_eq!(asked(&state, 1, 99), Some((4, 4)));
        nothing_yet(&state, 5);
        let state = given().committed(7).state();
        assert_eq!(asked(&state, 1, 99), Some((7, 7)));
        assert_eq!(asked(&state, 6, 1), Some((7, 1)));
        nothing_yet(&state, 8);
        // A lagging node may learn that transactions are committed before it has received them.
        let state = given().committed(20).state();
        assert_eq!(asked(&state, 1, 99), Some((9, 9)));
        nothing_yet(&state, 10);
    }

    #[test]
    fn leftover_edits_of_dead_writer_are_not_served() {
        let state = Given::written_by(1).files([file(1, 4), file(5, None)]).highest(9);
        let state = state.committed(8).state();
        assert_eq!(asked(&state, 2, 99), Some((4, 3)));
        nothing_yet(&state, 5);
        nothing_yet(&Given::formatted().state(), 1);
    }

    #[test]
    fn only_committed_edits_are_served_from_the_cache() {
        let state = Given::written_by(1).open(1, 9).cached(1, 9).committed(6).state();
        let header: &[u8] = &[0xff, 0xff, 0xff, 0xbd, 0, 0, 0, 0];
        let edit_log = [header, &records(3..=6, 1)].concat().into();
        decided(&state, ask(&state, 3, 99))
            .answers((CachedEdits { count: 4, edit_log }, EditsSource::Cache))
            .changes_nothing();
    }

    #[test]
    fn unavailable_edits_are_reported() {
        let state = Given::written_by(1).files([file(5, 9)]).open(10, 12).state();
        decided(&state, ask(&state, 2, 9))
            .fails(
                "JournaledEditsCache$CacheMissException",
                "oldest txn ID is 5; read from another JournalNode",
            )
            .changes_nothing();
        let Decision::Ask(query) = ask(&state, 6, 9) else { panic!("it is there") };
        let mut facts = Facts::default();
        facts.learn(query, Ok(Answer::Edits(CachedEdits::default())));
        decided(&state, committed_edits(&state, &facts, TxId(6), 9))
            .fails("JournaledEditsCache$CacheMissException", "missing or damaged")
            .changes_nothing();
        decided(&state, ask(&state, 6, 0)).fails("IllegalArgumentException", "at least 1");
    }
}
