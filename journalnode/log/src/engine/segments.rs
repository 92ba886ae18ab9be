use super::decision::{Draft, Stop};
use super::{Effect, Facts, Refusal, ScanTarget, State, Tail};
use crate::editlog::Defect;
use crate::types::{Epoch, SegmentFile, SegmentState, TxId};

/// Returns the edits file that starts at the given transaction. A finalized file takes precedence
/// over a closed in-progress file with the same first transaction. The two files coexist if the
/// node missed the end of the segment and its syncer fetched the finalized file. Hadoop's
/// JournalNode refuses such a segment until the in-progress file is purged, so a NameNode that
/// needs this node for its quorum cannot become the writer.
pub(super) fn starting_at(state: &State, first: TxId) -> Result<Option<SegmentFile>, Refusal> {
    let from = SegmentFile::in_progress(first);
    let mut found = state.segments.range(from..).take_while(|file| file.first == first);
    match (found.next(), found.next(), found.next()) {
        (Some(twin), Some(finished), None)
            if twin.is_in_progress() && !is_open(state, first) && !finished.is_in_progress() =>
        {
            Ok(Some(*finished))
        }
        (Some(_), Some(_), _) => Err(Refusal::MoreThanOneSegment(first)),
        (one, _, _) => Ok(one.copied()),
    }
}

/// Whether an in-progress file is stale. A segment is finalized on a majority before a later
/// segment starts, so only the newest segment can still be written.
pub(super) fn is_stale(state: &State, file: SegmentFile) -> bool {
    let open = state.open.map(|open| SegmentFile::in_progress(open.first));
    let newest = open.or(state.segments.last().copied());
    file.is_in_progress() && newest != Some(file)
}

fn is_open(state: &State, first: TxId) -> bool {
    state.open.is_some_and(|open| open.first == first)
}

/// Returns the only edits file that starts with this transaction (`FileJournalManager.getLogFile`).
pub(super) fn only_starting_at(state: &State, first: TxId) -> Result<Option<SegmentFile>, Refusal> {
    let from = SegmentFile::in_progress(first);
    let mut found = state.segments.range(from..).take_while(|file| file.first == first);
    match (found.next(), found.next()) {
        (Some(_), Some(_)) => Err(Refusal::MoreThanOneSegment(first)),
        (one, _) => Ok(one.copied()),
    }
}

/// Returns the end of a segment, from memory if possible and otherwise by scanning the file.
pub(super) fn tail(state: &State, facts: &Facts, file: SegmentFile) -> Result<Tail, Stop> {
    match state.tail(file) {
        Some(tail) => Ok(tail),
        None => facts.tail(ScanTarget::Segment(file)),
    }
}

/// Returns the epoch of the recovery that has accepted the local copy of a segment. A crash after
/// the Paxos record was written can leave the old copy in place, next to the accepted download.
pub(super) fn accepted_in(facts: &Facts, first: TxId) -> Result<Option<Epoch>, Stop> {
    let Some(record) = facts.paxos(first)? else { return Ok(None) };
    let is_installed = !facts.download(first, record.accepted_in)?;
    Ok(is_installed.then_some(record.accepted_in))
}

/// Returns the last transaction that this node may have acknowledged in a corrupt segment; `None`
/// if no scan has found corruption. The first transaction does not count, because it only marks
/// the start of the segment.
pub(super) fn lost_up_to(state: &State, file: SegmentFile) -> Option<TxId> {
    match state.defect(file)? {
        Defect::Corrupt { acknowledged } => (acknowledged > file.first).then_some(acknowledged),
        Defect::Torn => None,
    }
}

/// Returns the newest segment that contains a transaction. Newer empty segments are moved aside
/// (`Journal.scanStorageForLatestEdits`). A corrupt segment never counts as empty, because its
/// file is the only evidence of the lost edits.
pub(super) fn latest(
    draft: &mut Draft<'_>,
    facts: &Facts,
) -> Result<Option<(SegmentFile, TxId)>, Stop> {
    for file in draft.state.segments.iter().rev() {
        match tail(draft.state, facts, *file)?.last {
            Some(last) => return Ok(Some((*file, last))),
            None if lost_up_to(draft.state, *file).is_some() => {
                return Ok(Some((*file, file.first.previous())));
            }
            None => draft.push(Effect::MoveAsideEmpty(*file)),
        }
    }
    Ok(None)
}

/// Returns the state of a segment on this node. An empty file is moved aside and treated as missing
/// (`Journal.getSegmentInfo`).
pub(super) fn state_of(
    draft: &mut Draft<'_>,
    facts: &Facts,
    first: TxId,
) -> Result<Option<SegmentState>, Stop> {
    let Some(file) = starting_at(draft.state, first)? else { return Ok(None) };
    let end = match file.last {
        Some(last) => Some(last),
        None => tail(draft.state, facts, file)?.last,
    };
    match end {
        Some(end) => {
            Ok(Some(SegmentState { start: first, end, in_progress: file.is_in_progress() }))
        }
        None if lost_up_to(draft.state, file).is_some() => Ok(None),
        None => {
            draft.push(Effect::MoveAsideEmpty(file));
            Ok(None)
        }
    }
}
