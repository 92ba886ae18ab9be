use crate::engine::decision::{Draft, Stop, decide};
use crate::engine::{Decision, Effect, Facts, FinalizeLogSegment, Refusal, State, check, segments};

/// `Journal.finalizeLogSegment`. The request is idempotent.
pub fn finalize_log_segment(
    state: &State,
    facts: &Facts,
    request: &FinalizeLogSegment,
) -> Decision<()> {
    decide(state, |draft| {
        check::formatted(draft)?;
        check::request(draft, &request.info)?;
        close_open_segment(draft, request)?;
        let FinalizeLogSegment { start: first, end, .. } = *request;
        let Some(segment) = segments::starting_at(draft.state, first)? else {
            return Err(Refusal::NothingToFinalize(first).into());
        };
        match segment.last {
            Some(last) if last != end => return Err(Refusal::OtherEnd { segment, end }.into()),
            Some(_) => {}
            None => {
                check_copy_is_from_writer(draft, facts, request)?;
                let on_disk = segments::tail(draft.state, facts, segment)?.last;
                if on_disk != Some(end) {
                    return Err(Refusal::DiskShort { first, end, segment, on_disk }.into());
                }
                if let Some(other) = draft.state.segments.overlapping(first, end) {
                    return Err(Refusal::OverlapsFinalized { segment, end, other }.into());
                }
                draft.push(Effect::FinalizeSegment { first, last: end });
            }
        }
        draft.push(Effect::DeletePaxos(first));
        Ok(())
    })
}

/// Refuses to finalize a segment unless the current writer wrote it to this node or recovered it on
/// this node. Any other copy may come from an older writer. A matching last transaction ID proves
/// nothing, because a newer writer may have reused those IDs on other nodes. The syncer fetches the
/// finalized segment instead. Hadoop's JournalNode compares only the last transaction IDs.
fn check_copy_is_from_writer(
    draft: &Draft<'_>,
    facts: &Facts,
    request: &FinalizeLogSegment,
) -> Result<(), Stop> {
    let first = request.start;
    let epoch = request.info.epoch;
    let writer = draft.state.last_writer_epoch;
    if writer == epoch {
        return Ok(());
    }
    let accepted_in = segments::accepted_in(facts, first)?.unwrap_or_default();
    if accepted_in == epoch {
        return Ok(());
    }
    Err(Refusal::NotRecoveredHere { first, epoch, ours: writer.max(accepted_in) }.into())
}

/// Closes the open segment, even if the request specifies the wrong last transaction.
fn close_open_segment(draft: &mut Draft<'_>, request: &FinalizeLogSegment) -> Result<(), Stop> {
    let FinalizeLogSegment { start: first, end, .. } = *request;
    match &draft.state.open {
        Some(open) if open.first == first => {
            draft.push(Effect::CloseSegment);
            let written = open.written_up_to();
            if written == end {
                Ok(())
            } else {
                Err(Refusal::WrittenShort { first, end, written }.into())
            }
        }
        _ => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::engine::fixture::{Given, decided, facts, file, info, tail, with_installed};
    use crate::engine::{Query, ScanTarget};
    use crate::types::{Epoch, PaxosRecord, SegmentState, TxId};

    fn finalize(start: i64, end: i64) -> FinalizeLogSegment {
        FinalizeLogSegment { info: info(2, 4), start: TxId(start), end: TxId(end) }
    }

    fn renamed(start: i64, end: i64) -> Effect {
        Effect::FinalizeSegment { first: TxId(start), last: TxId(end) }
    }

    fn finalized(start: i64, end: i64, state: &mut State) {
        state.ipc_serial = 4;
        state.open = None;
        let mut files = state.segments.clone();
        files.remove(&file(start, None));
        files.insert(file(start, end));
        state.relist(files);
        state.remember_tail(file(start, end), tail(end));
    }

    #[test]
    fn jn_077_082_open_segment_is_truncated_and_renamed_and_its_paxos_record_deleted() {
        let state = Given::written_by(2).open(5, 9).state();
        decided(&state, finalize_log_segment(&state, &Facts::default(), &finalize(5, 9)))
            .does([
                Effect::NoteIpcSerial(4),
                Effect::CloseSegment,
                renamed(5, 9),
                Effect::DeletePaxos(TxId(5)),
            ])
            .answers(())
            .leaves(|state| finalized(5, 9, state));
    }

    #[test]
    fn jn_078_the_open_segment_is_closed_even_if_the_end_is_wrong() {
        for end in [8, 10] {
            let state = Given::written_by(2).open(5, 9).state();
            decided(&state, finalize_log_segment(&state, &Facts::default(), &finalize(5, end)))
                .fails("JournalOutOfSyncException", "but only written up to txid 9")
                .does([Effect::NoteIpcSerial(4), Effect::CloseSegment])
                .leaves(|state| {
                    state.ipc_serial = 4;
                    state.open = None;
                    state.remember_tail(file(5, None), tail(9));
                });
        }
    }

    #[test]
    fn jn_078_empty_segment_is_not_finalized() {
        let state = Given::written_by(2).open(5, None).state();
        decided(&state, finalize_log_segment(&state, &Facts::default(), &finalize(5, 4)))
            .fails("JournalOutOfSyncException", "disk only contains up to txid -12345")
            .does([Effect::NoteIpcSerial(4), Effect::CloseSegment])
            .leaves(|state| {
                state.ipc_serial = 4;
                state.open = None;
                state.remember_tail(file(5, None), tail(None));
            });
    }

    #[test]
    fn jn_079_closed_segment_is_scanned_before_it_is_finalized() {
        let state = Given::written_by(2).files([file(5, None)]).state();
        let scan = Query::Scan(ScanTarget::Segment(file(5, None)));
        let asked = finalize_log_segment(&state, &Facts::default(), &finalize(5, 9));
        assert_eq!(asked, Decision::Ask(scan));
        let scanned = facts([(file(5, None), tail(9))]);
        decided(&state, finalize_log_segment(&state, &scanned, &finalize(5, 9)))
            .does([Effect::NoteIpcSerial(4), renamed(5, 9), Effect::DeletePaxos(TxId(5))])
            .answers(())
            .leaves(|state| {
                state.ipc_serial = 4;
                state.segments = [file(5, 9)].into();
            });
        decided(&state, finalize_log_segment(&state, &scanned, &finalize(5, 10)))
            .fails("JournalOutOfSyncException", "disk only contains up to txid 9")
            .changes_only_the_serial();
    }

    #[test]
    fn copy_from_another_writer_is_finalized_only_after_an_accepted_recovery() {
        let state = Given::written_by(1).promised(3).known(file(5, None), tail(9)).state();
        let request = FinalizeLogSegment { info: info(3, 4), start: TxId(5), end: TxId(9) };
        let with_record = |accepted_in: Option<i64>| {
            let segment = SegmentState { start: TxId(5), end: TxId(9), in_progress: true };
            let record =
                accepted_in.map(|epoch| PaxosRecord { segment, accepted_in: Epoch(epoch) });
            with_installed(record)
        };
        for accepted_in in [None, Some(1), Some(2)] {
            decided(&state, finalize_log_segment(&state, &with_record(accepted_in), &request))
                .fails("JournalOutOfSyncException", "missed the recovery in epoch 3")
                .changes_only_the_serial();
        }
        decided(&state, finalize_log_segment(&state, &with_record(Some(3)), &request))
            .does([Effect::NoteIpcSerial(4), renamed(5, 9), Effect::DeletePaxos(TxId(5))])
            .answers(());
    }

    #[test]
    fn jn_079_another_open_segment_is_left_alone() {
        let state = Given::written_by(2).known(file(1, None), tail(4)).open(5, 9).state();
        decided(&state, finalize_log_segment(&state, &Facts::default(), &finalize(1, 4)))
            .does([Effect::NoteIpcSerial(4), renamed(1, 4), Effect::DeletePaxos(TxId(1))])
            .answers(())
            .leaves(|state| {
                let open = state.open;
                finalized(1, 4, state);
                state.open = open;
            });
    }

    #[test]
    fn jn_080_missing_segment_cannot_be_finalized() {
        let state = Given::written_by(2).files([file(1, 4)]).state();
        decided(&state, finalize_log_segment(&state, &Facts::default(), &finalize(1000, 1001)))
            .fails("JournalOutOfSyncException", "No log file to finalize at transaction ID 1000")
            .changes_only_the_serial();
    }

    #[test]
    fn jn_081_finalizing_again_succeeds_only_with_the_same_last_txid() {
        let state = Given::written_by(2).files([file(5, 9)]).state();
        decided(&state, finalize_log_segment(&state, &Facts::default(), &finalize(5, 9)))
            .does([Effect::NoteIpcSerial(4), Effect::DeletePaxos(TxId(5))])
            .answers(())
            .leaves(|state| state.ipc_serial = 4);
        decided(&state, finalize_log_segment(&state, &Facts::default(), &finalize(5, 8)))
            .fails("IllegalArgumentException", "Trying to re-finalize already finalized log")
            .changes_only_the_serial();
    }

    #[test]
    fn finalized_segments_never_overlap() {
        let state = Given::written_by(2).files([file(5, 9)]).known(file(1, None), tail(6)).state();
        decided(&state, finalize_log_segment(&state, &Facts::default(), &finalize(1, 6)))
            .fails("IllegalStateException", "it would overlap edits_0000000000000000005-")
            .changes_only_the_serial();
    }

    #[test]
    fn synced_finalized_segment_takes_precedence_over_its_in_progress_copy() {
        let state = Given::written_by(2).files([file(5, None), file(5, 9)]).state();
        decided(&state, finalize_log_segment(&state, &Facts::default(), &finalize(5, 9)))
            .does([Effect::NoteIpcSerial(4), Effect::DeletePaxos(TxId(5))])
            .answers(())
            .leaves(|state| state.ipc_serial = 4);
    }

    #[test]
    fn two_finalized_files_with_the_same_first_txid_are_refused() {
        let state = Given::written_by(2).files([file(5, 7), file(5, 9)]).state();
        decided(&state, finalize_log_segment(&state, &Facts::default(), &finalize(5, 9)))
            .fails("IllegalStateException", "More than one log segment")
            .changes_only_the_serial();
    }
}
