use crate::engine::decision::decide;
use crate::engine::{Decision, Effect, PurgeLogs, Refusal, State, check};
use crate::types::TxId;

/// `Journal.purgeLogsOlderThan`. Hadoop's JournalNode deletes even the file that is being written,
/// including its acknowledged transactions. This implementation keeps the open segment.
pub fn purge_logs(state: &State, request: &PurgeLogs) -> Decision<()> {
    decide(state, |draft| {
        check::formatted(draft)?;
        check::request(draft, &request.info)?;
        let State { open, last_opened, .. } = draft.state;
        let kept = open.map_or(request.min_to_keep, |open| open.first.min(request.min_to_keep));
        draft.push(Effect::Purge { min_to_keep: kept, last_opened: *last_opened });
        Ok(())
    })
}

/// `Journal.discardSegments`, for the rollback of a rolling upgrade: no epoch is checked, and
/// the committed transaction may move back.
pub fn discard_segments(state: &State, from: TxId) -> Decision<()> {
    decide(state, |draft| {
        let cut = |last: TxId| last >= from;
        let reaching = draft.state.segments.not_before(from);
        let mut earlier = reaching.take_while(|file| file.first < from);
        if earlier.any(|file| file.last.is_some_and(cut)) {
            return Err(Refusal::DiscardInsideSegment.into());
        }
        draft.abort_segment();
        draft.push(Effect::Discard { from });
        draft.push(Effect::SetCommittedTxId(from.previous()));
        Ok(())
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::engine::fixture::{Given, decided, file, info};
    use crate::types::TxId;

    fn purge(min_to_keep: i64) -> PurgeLogs {
        PurgeLogs { info: info(2, 4), min_to_keep: TxId(min_to_keep) }
    }

    fn purged(min_to_keep: i64, last_opened: Option<i64>) -> Effect {
        let last_opened = last_opened.map(TxId);
        Effect::Purge { min_to_keep: TxId(min_to_keep), last_opened }
    }

    #[test]
    fn jn_083_purge_keeps_edits_from_the_writers_minimum_txid() {
        let state = Given::written_by(2).files([file(1, 4), file(5, 9)]).state();
        decided(&state, purge_logs(&state, &purge(6)))
            .does([Effect::NoteIpcSerial(4), purged(6, None)])
            .answers(())
            .leaves(|state| state.ipc_serial = 4);
    }

    #[test]
    fn jn_084_the_segment_opened_last_is_not_stale_even_if_aborted() {
        let state = Given::written_by(2).open(5, 9).with(|state| state.open = None).state();
        decided(&state, purge_logs(&state, &purge(3)))
            .does([Effect::NoteIpcSerial(4), purged(3, Some(5))])
            .answers(())
            .leaves(|state| state.ipc_serial = 4);
    }

    #[test]
    fn the_segment_being_written_is_never_purged() {
        let state = Given::written_by(2).open(5, 9).state();
        for (min_to_keep, kept) in [(4, 4), (5, 5), (6, 5), (1000, 5)] {
            decided(&state, purge_logs(&state, &purge(min_to_keep)))
                .does([Effect::NoteIpcSerial(4), purged(kept, Some(5))])
                .answers(())
                .leaves(|state| state.ipc_serial = 4);
        }
    }

    #[test]
    fn jn_046_a_fenced_writer_purges_nothing() {
        let state = Given::written_by(2).promised(3).files([file(1, 4)]).state();
        decided(&state, purge_logs(&state, &purge(6)))
            .fails("IOException", "epoch 2 is less than the last promised epoch 3")
            .changes_nothing();
    }

    fn discarded(from: i64) -> [Effect; 2] {
        let from = TxId(from);
        [Effect::Discard { from }, Effect::SetCommittedTxId(from.previous())]
    }

    #[test]
    fn jn_105_discard_checks_the_segment_boundary_before_renaming() {
        let state = Given::written_by(2).files([file(1, 4), file(5, 9)]).open(10, 12).state();
        for from in [2, 4, 6, 9] {
            decided(&state, discard_segments(&state, TxId(from)))
                .fails("IllegalStateException", "java.lang.IllegalStateException")
                .changes_nothing();
        }
    }

    #[test]
    fn jn_105_discard_may_lower_the_committed_txid_and_hides_discarded_edits() {
        let files = [file(1, 4), file(5, 9)];
        let state = Given::written_by(2).files(files).committed(9).highest(9).cached(1, 9).state();
        decided(&state, discard_segments(&state, TxId(5))).does(discarded(5)).answers(()).leaves(
            |state| {
                state.committed_txid = Some(TxId(4));
                state.highest_written = TxId(4);
                state.cache.as_mut().unwrap().forget_from(TxId(5));
            },
        );
    }

    #[test]
    fn jn_105_discard_sets_the_committed_txid_even_if_no_segment_is_affected() {
        let state = Given::written_by(2).files([file(1, 4)]).highest(4).cached(1, 4).state();
        decided(&state, discard_segments(&state, TxId(5)))
            .does(discarded(5))
            .answers(())
            .leaves(|state| state.committed_txid = Some(TxId(4)));
    }

    #[test]
    fn an_open_segment_is_closed_before_its_file_is_renamed() {
        let state = Given::written_by(2).open(5, 9).state();
        let [discard, commit] = discarded(5);
        decided(&state, discard_segments(&state, TxId(5)))
            .does([Effect::AbortSegment, discard, commit])
            .answers(())
            .leaves(|state| {
                state.open = None;
                state.relist(state.segments.clone());
                state.committed_txid = Some(TxId(4));
                state.highest_written = TxId(4);
            });
    }

    #[test]
    fn jn_105_discard_works_unformatted_and_extreme_txids_do_not_overflow() {
        let state = Given::unformatted().state();
        decided(&state, discard_segments(&state, TxId(i64::MIN)))
            .does(discarded(i64::MIN))
            .answers(())
            .leaves(|state| {
                state.committed_txid = Some(TxId(i64::MIN));
                state.highest_written = TxId(i64::MIN);
            });
    }
}
