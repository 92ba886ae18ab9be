use crate::engine::decision::{Draft, Stop, decide};
use crate::engine::{Decision, Effect, Facts, Refusal, StartLogSegment, State, check, segments};

/// `Journal.startLogSegment`. The writer epoch becomes durable before the file is created, because
/// recovery uses that epoch to break ties.
pub fn start_log_segment(state: &State, facts: &Facts, request: &StartLogSegment) -> Decision<()> {
    decide(state, |draft| {
        check::formatted(draft)?;
        check::request(draft, &request.info)?;
        if request.txid.0 < 0 {
            return Err(Refusal::BadFirstTxId(request.txid).into());
        }
        draft.abort_segment();
        replaceable(draft, facts, request)?;
        if draft.state.last_writer_epoch != request.info.epoch {
            move_stale_aside(draft, facts, request)?;
            draft.push(Effect::SetWriterEpoch(request.info.epoch));
        }
        draft.push(Effect::DeletePaxos(request.txid));
        let StartLogSegment { txid: first, layout_version, .. } = *request;
        draft.push(Effect::OpenSegment { first, layout_version });
        Ok(())
    })
}

/// Refuses to overwrite a segment, unless it holds only its first transaction. Overwriting is safe
/// in that case, because the writer crashed before writing any edit that is visible to clients.
fn replaceable(draft: &Draft<'_>, facts: &Facts, request: &StartLogSegment) -> Result<(), Stop> {
    let first = request.txid;
    let Some(segment) = segments::only_starting_at(draft.state, first)? else { return Ok(()) };
    if !segment.is_in_progress() {
        return Err(Refusal::AlreadyFinalized { segment, first }.into());
    }
    if segments::tail(draft.state, facts, segment)?.last != Some(first) {
        return Err(Refusal::HoldsTransactions(segment).into());
    }
    Ok(())
}

/// Moves aside the in-progress segments left by earlier writers. Before a writer starts a segment,
/// it finalizes all earlier segments on a majority. A copy that is still in progress on this node
/// missed that step, so its content cannot be trusted. If the copy stayed, a later recovery would
/// attribute it to the new writer's epoch and rank it as the newest.
///
/// The syncer or the next recovery fetches the finalized segment. Hadoop's JournalNode keeps the
/// stale copy and trusts it. A copy that was accepted in the current writer's recovery is valid,
/// and is not moved.
fn move_stale_aside(
    draft: &mut Draft<'_>,
    facts: &Facts,
    request: &StartLogSegment,
) -> Result<(), Stop> {
    let state = draft.state;
    let before = state.segments.iter().take_while(|file| file.first < request.txid);
    for file in before.filter(|file| file.is_in_progress()) {
        match facts.paxos(file.first) {
            Ok(Some(record))
                if record.accepted_in == request.info.epoch
                    && segments::accepted_in(facts, file.first)?.is_some() =>
            {
                continue;
            }
            // Delete the Paxos record first, even if it is unreadable. Without its segment, the
            // record would refer to data that this node no longer has.
            Ok(Some(_)) | Err(Stop::Fail(_)) => draft.push(Effect::DeletePaxos(file.first)),
            Ok(None) => {}
            Err(query) => return Err(query),
        }
        draft.push(Effect::MoveAsideStale(*file));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::engine::fixture::{Given, decided, facts, file, info, tail};
    use crate::engine::{Answer, OpenSegment, Query, ScanTarget};
    use crate::types::{Epoch, LayoutVersion, PaxosRecord, SegmentState, TxId};

    fn start(txid: i64) -> StartLogSegment {
        let layout_version = LayoutVersion::CURRENT;
        StartLogSegment { info: info(2, 4), txid: TxId(txid), layout_version }
    }

    fn open(txid: i64) -> Effect {
        Effect::OpenSegment { first: TxId(txid), layout_version: LayoutVersion::CURRENT }
    }

    fn opened(txid: i64, state: &mut State) {
        let first = TxId(txid);
        let layout_version = LayoutVersion::CURRENT;
        state.ipc_serial = 4;
        state.last_writer_epoch = Epoch(2);
        state.segments.insert(file(txid, None));
        state.last_opened = Some(first);
        state.open = Some(OpenSegment { first, layout_version, last: None, last_synced: None });
    }

    #[test]
    fn jn_067_writer_epoch_is_persisted_first_and_the_old_paxos_record_is_deleted() {
        let state = Given::written_by(1).promised(2).state();
        decided(&state, start_log_segment(&state, &Facts::default(), &start(1)))
            .does([
                Effect::NoteIpcSerial(4),
                Effect::SetWriterEpoch(Epoch(2)),
                Effect::DeletePaxos(TxId(1)),
                open(1),
            ])
            .answers(())
            .leaves(|state| opened(1, state));
    }

    #[test]
    fn jn_067_unchanged_writer_epoch_is_not_written_again() {
        let state = Given::written_by(2).known(file(1, 4), tail(4)).highest(4).state();
        decided(&state, start_log_segment(&state, &Facts::default(), &start(5)))
            .does([Effect::NoteIpcSerial(4), Effect::DeletePaxos(TxId(5)), open(5)])
            .answers(())
            .leaves(|state| opened(5, state));
    }

    #[test]
    fn jn_063_segment_uses_the_writers_layout_version() {
        let state = Given::written_by(2).state();
        let layout_version = LayoutVersion(-99);
        let request = StartLogSegment { layout_version, ..start(1) };
        decided(&state, start_log_segment(&state, &Facts::default(), &request))
            .does([
                Effect::NoteIpcSerial(4),
                Effect::DeletePaxos(TxId(1)),
                Effect::OpenSegment { first: TxId(1), layout_version },
            ])
            .answers(())
            .leaves(|state| {
                opened(1, state);
                state.open.as_mut().unwrap().layout_version = layout_version;
            });
    }

    #[test]
    fn jn_064_a_segment_with_more_than_its_first_transaction_is_not_overwritten() {
        let cases = [
            (file(5, 5), None, "have a finalized segment"),
            (file(5, None), Some(tail(6)), "seems to contain valid transactions"),
            (file(5, None), Some(tail(None)), "seems to contain valid transactions"),
        ];
        for (existing, scanned, text) in cases {
            let state = Given::written_by(1).promised(2).files([existing]).state();
            let facts = scanned.map_or_else(Facts::default, |tail| facts([(existing, tail)]));
            decided(&state, start_log_segment(&state, &facts, &start(5)))
                .fails("IllegalStateException", text)
                .changes_only_the_serial();
        }
    }

    #[test]
    fn jn_064_two_files_with_the_same_first_txid_are_refused() {
        let state = Given::written_by(2).files([file(5, None), file(5, 7)]).state();
        decided(&state, start_log_segment(&state, &Facts::default(), &start(5)))
            .fails("IllegalStateException", "More than one log segment")
            .changes_only_the_serial();
    }

    #[test]
    fn jn_065_segment_with_one_transaction_is_overwritten_and_hidden_from_readers() {
        let one = file(5, None);
        let state = Given::written_by(1).promised(2).files([one]).highest(5).cached(5, 5).state();
        let scan = Query::Scan(ScanTarget::Segment(one));
        let asked = start_log_segment(&state, &Facts::default(), &start(5));
        assert_eq!(asked, Decision::Ask(scan));
        decided(&state, start_log_segment(&state, &facts([(one, tail(5))]), &start(5)))
            .does([
                Effect::NoteIpcSerial(4),
                Effect::SetWriterEpoch(Epoch(2)),
                Effect::DeletePaxos(TxId(5)),
                open(5),
            ])
            .answers(())
            .leaves(|state| {
                opened(5, state);
                state.highest_written = TxId(4);
                state.cache.as_mut().unwrap().forget_from(TxId(5));
            });
    }

    #[test]
    fn jn_066_an_open_segment_is_aborted_first_and_stays_aborted() {
        let state = Given::written_by(2).open(1, 4).state();
        decided(&state, start_log_segment(&state, &Facts::default(), &start(5)))
            .does([
                Effect::NoteIpcSerial(4),
                Effect::AbortSegment,
                Effect::DeletePaxos(TxId(5)),
                open(5),
            ])
            .answers(())
            .leaves(|state| {
                opened(5, state);
                state.remember_tail(file(1, None), tail(4));
            });
        decided(&state, start_log_segment(&state, &Facts::default(), &start(1)))
            .fails("IllegalStateException", "edits_inprogress_0000000000000000001 seems to contain")
            .does([Effect::NoteIpcSerial(4), Effect::AbortSegment])
            .leaves(|state| {
                state.ipc_serial = 4;
                state.open = None;
                state.remember_tail(file(1, None), tail(4));
            });
    }

    fn with_record(accepted_in: Option<i64>) -> Facts {
        let segment = SegmentState { start: TxId(1), end: TxId(4), in_progress: true };
        let record = accepted_in.map(|epoch| PaxosRecord { segment, accepted_in: Epoch(epoch) });
        let mut facts = Facts::default();
        facts.learn(Query::Paxos(TxId(1)), Ok(Answer::Paxos(record)));
        let download = Query::Download { first: TxId(1), epoch: Epoch(2) };
        facts.learn(download, Ok(Answer::Download(false)));
        facts
    }

    #[test]
    fn older_writers_in_progress_segment_is_not_attributed_to_the_new_writer() {
        let left = file(1, None);
        let given = || Given::written_by(1).promised(2).known(left, tail(4));
        let moved = |before: &[Effect]| {
            let effects = [Effect::MoveAsideStale(left), Effect::SetWriterEpoch(Epoch(2))];
            [before, &effects, &[Effect::DeletePaxos(TxId(5)), open(5)]].concat()
        };
        for (accepted_in, before) in [(None, vec![]), (Some(1), vec![Effect::DeletePaxos(TxId(1))])]
        {
            let state = given().state();
            let expected = [vec![Effect::NoteIpcSerial(4)], moved(&before)].concat();
            let decision = start_log_segment(&state, &with_record(accepted_in), &start(5));
            let Decision::Act { effects, answer } = decision else { panic!("{decision:?}") };
            assert_eq!((effects, answer), (expected, Ok(())));
        }
        let state = given().state();
        let asked = start_log_segment(&state, &Facts::default(), &start(5));
        assert_eq!(asked, Decision::Ask(Query::Paxos(TxId(1))));
    }

    #[test]
    fn segment_recovered_by_the_new_writer_stays_in_progress() {
        let state = Given::written_by(1).promised(2).known(file(1, None), tail(4)).state();
        decided(&state, start_log_segment(&state, &with_record(Some(2)), &start(5)))
            .does([
                Effect::NoteIpcSerial(4),
                Effect::SetWriterEpoch(Epoch(2)),
                Effect::DeletePaxos(TxId(5)),
                open(5),
            ])
            .answers(());
    }

    #[test]
    fn a_segment_that_its_writer_did_not_finalize_stays_in_progress() {
        let state = Given::written_by(2).known(file(1, None), tail(3)).state();
        decided(&state, start_log_segment(&state, &Facts::default(), &start(5)))
            .does([Effect::NoteIpcSerial(4), Effect::DeletePaxos(TxId(5)), open(5)])
            .answers(());
    }

    #[test]
    fn txid_that_no_file_name_can_represent_is_refused() {
        let state = Given::written_by(2).serial(3).open(5, 9).state();
        decided(&state, start_log_segment(&state, &Facts::default(), &start(-3)))
            .fails("IllegalArgumentException", "cannot start at txid -3")
            .does([Effect::NoteIpcSerial(4)]);
    }
}
