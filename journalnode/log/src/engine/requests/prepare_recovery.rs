use std::time::Duration;

use crate::editlog::Defect;
use crate::engine::decision::{Draft, Stop, decide};
use crate::engine::{Decision, Effect, Facts, PrepareRecovery, ScanTarget, State, check, segments};
use crate::types::{Epoch, PaxosRecord, SegmentFile, SegmentState, TxId};

const TORN_COPY_DELAY: Duration = Duration::from_secs(1);

/// Longer than [`TORN_COPY_DELAY`], because only a corrupt copy can make a recovery fail.
const CORRUPT_COPY_DELAY: Duration = Duration::from_secs(3);

/// The response to `prepareRecovery`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct PreparedRecovery {
    /// The previously accepted state of the segment, or else its current state; `None` if the node
    /// does not have the segment.
    pub segment: Option<SegmentState>,
    /// The epoch in which `segment` was accepted, if it was accepted before.
    pub accepted_in: Option<Epoch>,
    /// The epoch of the last writer that started a segment. Recovery uses it to break ties between
    /// nodes.
    pub last_writer_epoch: Epoch,
    /// The last transaction that is known to be committed on the node, or that may be committed
    /// if the node's copy is corrupt. A writer never recovers a segment to an earlier end.
    pub committed_txid: Option<TxId>,
}

/// `Journal.prepareRecovery`.
pub fn prepare_recovery(
    state: &State,
    facts: &Facts,
    request: &PrepareRecovery,
) -> Decision<PreparedRecovery> {
    decide(state, |draft| {
        check::formatted(draft)?;
        check::request(draft, &request.info)?;
        draft.abort_segment();
        let accepted = facts.paxos(request.segment)?;
        let own = match accepted {
            Some(record) => roll_forward(draft, facts, &record)?,
            None => segments::state_of(draft, facts, request.segment)?,
        };
        let finalized = own.is_some_and(|segment| !segment.in_progress);
        let accepted = accepted.filter(|_| !finalized);
        let prepared = PreparedRecovery {
            segment: accepted.map(|record| record.segment).or(own),
            accepted_in: accepted.map(|record| record.accepted_in),
            last_writer_epoch: draft.state.last_writer_epoch,
            committed_txid: draft.committed,
        };
        // A finalized segment and a Paxos record state their ends, whatever the file contains.
        let lost = segments::lost_up_to(state, SegmentFile::in_progress(request.segment));
        Ok(match lost.filter(|_| !finalized && accepted.is_none()) {
            Some(lost) => require_edits(prepared, request.segment, lost),
            None => prepared,
        })
    })
}

/// Makes the recovery fail unless another node has the edits up to `lost`. A node must not help a
/// log to win that is shorter than the log that the node has acknowledged.
fn require_edits(prepared: PreparedRecovery, first: TxId, lost: TxId) -> PreparedRecovery {
    // A writer skips its check of the committed transaction if no node reports the segment.
    let unreadable = SegmentState { start: first, end: first, in_progress: true };
    PreparedRecovery {
        segment: prepared.segment.or(Some(unreadable)),
        committed_txid: prepared.committed_txid.max(Some(lost)),
        ..prepared
    }
}

/// Returns how long a node with a damaged copy delays its response. A writer uses the first
/// majority that responds, so the intact copies decide the recovery if there are enough of them.
pub fn recovery_delay(state: &State, first: TxId) -> Option<Duration> {
    let file = segments::starting_at(state, first).ok()??;
    Some(match state.defect(file)? {
        Defect::Torn => TORN_COPY_DELAY,
        Defect::Corrupt { .. } => CORRUPT_COPY_DELAY,
    })
}

/// Completes an accepted recovery (`Journal.completeHalfDoneAcceptRecovery`). A crash between
/// writing the Paxos record and installing the download leaves both files. The recovery was
/// accepted, so the download becomes the segment. A finalized segment is never replaced.
fn roll_forward(
    draft: &mut Draft<'_>,
    facts: &Facts,
    record: &PaxosRecord,
) -> Result<Option<SegmentState>, Stop> {
    let first = record.segment.start;
    let epoch = record.accepted_in;
    let own = segments::starting_at(draft.state, first)?;
    let finalized = own.is_some_and(|file| !file.is_in_progress());
    if finalized || !facts.download(first, epoch)? {
        return segments::state_of(draft, facts, first);
    }
    let end = facts.tail(ScanTarget::Download { first, epoch })?.last;
    // If the ends differ, the download is not the accepted segment. It was left by a second
    // recovery in the same epoch, which crashed before writing its Paxos record.
    if end != Some(record.segment.end) {
        return segments::state_of(draft, facts, first);
    }
    draft.push(Effect::InstallDownload { first, epoch });
    Ok(end.map(|end| SegmentState { start: first, end, in_progress: true }))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::engine::fixture::{
        Given, cut_back, decided, file, info, segment, tail, with_committed, with_paxos,
    };
    use crate::engine::{Answer, Query, Tail};

    fn prepare(start: i64) -> PrepareRecovery {
        PrepareRecovery { info: info(2, 4), segment: TxId(start) }
    }

    fn accepted(start: i64, end: i64, epoch: i64) -> PaxosRecord {
        PaxosRecord { segment: segment(start, end), accepted_in: Epoch(epoch) }
    }

    fn nothing_but_epoch(epoch: i64) -> PreparedRecovery {
        PreparedRecovery {
            segment: None,
            accepted_in: None,
            last_writer_epoch: Epoch(epoch),
            committed_txid: None,
        }
    }

    fn with_download(record: PaxosRecord, found: Option<Tail>) -> Facts {
        let first = TxId(5);
        let epoch = record.accepted_in;
        let mut facts = with_paxos(Some(record));
        let exists = Answer::Download(found.is_some());
        facts.learn(Query::Download { first, epoch }, Ok(exists));
        if let Some(tail) = found {
            let scan = Query::Scan(ScanTarget::Download { first, epoch });
            facts.learn(scan, Ok(Answer::Tail(tail)));
        }
        facts
    }

    #[test]
    fn jn_085_086_reports_missing_in_progress_and_finalized_segments() {
        let finalized = SegmentState { in_progress: false, ..segment(5, 9) };
        let cases = [
            (Given::written_by(1).promised(2).committed(3), None),
            (Given::written_by(1).promised(2).committed(3).files([file(5, 9)]), Some(finalized)),
            (
                Given::written_by(1).promised(2).committed(3).known(file(5, None), tail(7)),
                Some(segment(5, 7)),
            ),
        ];
        for (given, segment) in cases {
            let state = given.state();
            let committed_txid = Some(TxId(3));
            decided(&state, prepare_recovery(&state, &with_paxos(None), &prepare(5)))
                .answers(PreparedRecovery { segment, committed_txid, ..nothing_but_epoch(1) })
                .changes_only_the_serial();
        }
    }

    #[test]
    fn synced_finalized_segment_takes_precedence_over_its_in_progress_copy() {
        let files = [file(5, None), file(5, 9)];
        let state = Given::written_by(1).promised(2).committed(9).files(files).state();
        let segment = Some(SegmentState { in_progress: false, ..segment(5, 9) });
        let committed_txid = Some(TxId(9));
        decided(&state, prepare_recovery(&state, &with_paxos(None), &prepare(5)))
            .answers(PreparedRecovery { segment, committed_txid, ..nothing_but_epoch(1) })
            .changes_only_the_serial();
    }

    #[test]
    fn jn_085_the_open_segment_is_aborted_and_reported_as_written() {
        let state = Given::written_by(2).open(5, 9).state();
        decided(&state, prepare_recovery(&state, &with_paxos(None), &prepare(5)))
            .does([Effect::NoteIpcSerial(4), Effect::AbortSegment])
            .answers(PreparedRecovery { segment: Some(segment(5, 9)), ..nothing_but_epoch(2) })
            .leaves(|state| {
                state.ipc_serial = 4;
                state.open = None;
                state.remember_tail(file(5, None), tail(9));
            });
    }

    #[test]
    fn jn_085_empty_segment_is_moved_aside_and_reported_as_missing() {
        let state = Given::written_by(2).known(file(5, None), tail(None)).state();
        decided(&state, prepare_recovery(&state, &with_paxos(None), &prepare(5)))
            .does([Effect::NoteIpcSerial(4), Effect::MoveAsideEmpty(file(5, None))])
            .answers(nothing_but_epoch(2))
            .leaves(|state| {
                state.ipc_serial = 4;
                state.relist([].into());
            });
    }

    #[test]
    fn jn_085_previously_accepted_recovery_is_reported_with_its_epoch() {
        let state = Given::written_by(2).known(file(5, None), tail(8)).state();
        let facts = with_download(accepted(5, 8, 1), None);
        decided(&state, prepare_recovery(&state, &facts, &prepare(5)))
            .answers(PreparedRecovery {
                segment: Some(segment(5, 8)),
                accepted_in: Some(Epoch(1)),
                ..nothing_but_epoch(2)
            })
            .changes_only_the_serial();
    }

    #[test]
    fn jn_085_finalized_segment_overrides_an_accepted_recovery_and_any_download() {
        let state = Given::written_by(2).files([file(5, 8)]).state();
        let finalized = SegmentState { in_progress: false, ..segment(5, 8) };
        for facts in
            [with_paxos(Some(accepted(5, 8, 1))), with_download(accepted(5, 9, 1), Some(tail(9)))]
        {
            decided(&state, prepare_recovery(&state, &facts, &prepare(5)))
                .answers(PreparedRecovery { segment: Some(finalized), ..nothing_but_epoch(2) })
                .changes_only_the_serial();
        }
    }

    #[test]
    fn jn_087_a_download_of_the_accepted_epoch_is_rolled_forward() {
        for before in [Given::written_by(2), Given::written_by(2).known(file(5, None), tail(6))] {
            let state = before.state();
            let facts = with_download(accepted(5, 9, 1), Some(tail(9)));
            let first = TxId(5);
            let epoch = Epoch(1);
            decided(&state, prepare_recovery(&state, &facts, &prepare(5)))
                .does([Effect::NoteIpcSerial(4), Effect::InstallDownload { first, epoch }])
                .answers(PreparedRecovery {
                    segment: Some(segment(5, 9)),
                    accepted_in: Some(Epoch(1)),
                    ..nothing_but_epoch(2)
                })
                .leaves(|state| {
                    state.ipc_serial = 4;
                    state.relist([].into());
                    state.relist([file(5, None)].into());
                });
        }
    }

    #[test]
    fn jn_087_download_that_differs_from_the_accepted_recovery_is_not_installed() {
        let state = Given::written_by(2).known(file(5, None), tail(9)).state();
        for found in [tail(8), tail(10), tail(None)] {
            let facts = with_download(accepted(5, 9, 1), Some(found));
            decided(&state, prepare_recovery(&state, &facts, &prepare(5)))
                .answers(PreparedRecovery {
                    segment: Some(segment(5, 9)),
                    accepted_in: Some(Epoch(1)),
                    ..nothing_but_epoch(2)
                })
                .changes_only_the_serial();
        }
    }

    #[test]
    fn jn_087_only_the_download_of_the_accepted_epoch_is_queried() {
        let state = Given::written_by(2).state();
        let facts = with_paxos(Some(accepted(5, 9, 1)));
        let asked = prepare_recovery(&state, &facts, &prepare(5));
        let query = Query::Download { first: TxId(5), epoch: Epoch(1) };
        assert_eq!(asked, Decision::Ask(query));
    }

    #[test]
    fn jn_086_the_reply_carries_the_committed_txid_of_the_request_itself() {
        let state = Given::written_by(2).state();
        let request = PrepareRecovery { info: with_committed(2, 4, 7), segment: TxId(5) };
        decided(&state, prepare_recovery(&state, &with_paxos(None), &request))
            .does([Effect::NoteIpcSerial(4), Effect::SetCommittedTxId(TxId(7))])
            .answers(PreparedRecovery { committed_txid: Some(TxId(7)), ..nothing_but_epoch(2) })
            .leaves(|state| {
                state.ipc_serial = 4;
                state.committed_txid = Some(TxId(7));
            });
    }

    #[test]
    fn a_failed_sync_ends_a_segment_where_it_was_last_synced() {
        let lagging = |state: &mut State| {
            state.open.as_mut().unwrap().last = Some(TxId(12));
            state.segment_failed("EIO", cut_back());
        };
        let state = Given::written_by(2).open(5, 9).with(lagging).state();
        decided(&state, prepare_recovery(&state, &with_paxos(None), &prepare(5)))
            .answers(PreparedRecovery { segment: Some(segment(5, 9)), ..nothing_but_epoch(2) })
            .changes_only_the_serial();
    }

    #[test]
    fn out_of_service_journal_reports_no_segment() {
        let state = Given::written_by(2).open(5, 9).out_of_service().state();
        decided(&state, prepare_recovery(&state, &with_paxos(None), &prepare(5)))
            .fails("IOException", "out of service")
            .changes_only_the_serial();
    }
}
