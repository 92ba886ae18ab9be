use crate::engine::cache::CachedEdits;
use crate::engine::decision::{EditsQuery, Stop};
use crate::engine::{Facts, Query, State};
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

#[cfg(test)]
mod tests {
    use super::*;
    use crate::engine::fixture::{Given, file};

    /// Returns the last transaction that a read of the committed edits would request from disk.
    fn asked(state: &State, since: i64) -> Option<i64> {
        let committed = state.committed_and_served()?;
        match from_disk(state, &Facts::default(), TxId(since), committed, 99) {
            Err(Stop::Ask(Query::Edits(query))) => Some(query.up_to.0),
            Ok(None) => None,
            other => panic!("{other:?}"),
        }
    }

    #[test]
    fn finalized_segments_and_confirmed_in_progress_edits_are_committed() {
        let given = || Given::written_by(1).files([file(1, 4)]).open(5, 9);
        let state = given().state();
        assert_eq!([1, 5].map(|since| asked(&state, since)), [Some(4), None]);
        let state = given().committed(7).state();
        assert_eq!([1, 6, 8].map(|since| asked(&state, since)), [Some(7), Some(7), None]);
        // A lagging node may learn that transactions are committed before it has received them.
        let state = given().committed(20).state();
        assert_eq!([1, 10].map(|since| asked(&state, since)), [Some(9), None]);
    }

    #[test]
    fn leftover_edits_of_dead_writer_are_not_served() {
        let state = Given::written_by(1).files([file(1, 4), file(5, None)]).highest(9);
        let state = state.committed(8).state();
        assert_eq!([2, 5].map(|since| asked(&state, since)), [Some(4), None]);
        assert_eq!(asked(&Given::formatted().state(), 1), None);
    }

    #[test]
    fn purged_edits_are_not_requested_from_disk() {
        let state = Given::written_by(1).files([file(5, 9)]).open(10, 12).state();
        assert_eq!([2, 6].map(|since| asked(&state, since)), [None, Some(9)]);
    }
}
