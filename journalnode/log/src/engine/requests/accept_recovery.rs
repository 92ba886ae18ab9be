use crate::engine::decision::{Draft, Stop, decide};
use crate::engine::{
    AcceptRecovery, Decision, Effect, Facts, Fetch, Refusal, State, check, segments,
};
use crate::types::{Epoch, PaxosRecord, SegmentState, TxId};

/// `Journal.acceptRecovery`. The Paxos record is the commit point. Before it is written, nothing
/// has changed. Afterwards, the segment has the accepted content, even if the node crashes.
pub fn accept_recovery(state: &State, facts: &Facts, request: &AcceptRecovery) -> Decision<()> {
    decide(state, |draft| {
        check::formatted(draft)?;
        check::request(draft, &request.info)?;
        draft.abort_segment();
        let segment = request.segment;
        let epoch = request.info.epoch;
        if segment.end.0 <= 0 || segment.end < segment.start {
            return Err(Refusal::BadRecoveryState { segment }.into());
        }
        in_order(facts, request)?;
        let own = segments::state_of(draft, facts, segment.start)?;
        let replace = match own {
            Some(own) if own.end == segment.end => {
                own.in_progress && may_differ(draft, facts, own, epoch)?
            }
            _ => true,
        };
        if replace {
            if let Some(own) = own {
                may_replace(draft, own, segment)?;
            }
            facts.fetched(Fetch { segment, epoch, url: request.url.clone() })?;
        }
        draft.push(Effect::WritePaxos(PaxosRecord { segment, accepted_in: epoch }));
        if replace {
            draft.push(Effect::InstallDownload { first: segment.start, epoch });
            note_end(draft, own, segment);
        }
        Ok(())
    })
}

/// Whether the local copy may differ from the chosen copy even though they end at the same
/// transaction. Hadoop's JournalNode accepts any copy of equal length, so it can finalize other
/// edits than its peers.
///
/// A newer writer can exist if there is an epoch between the local copy and the recovery. An older
/// writer's copy can win if the local copy has never reached a majority. A single transaction is
/// the same for every writer, because it only marks the start of the segment.
fn may_differ(
    draft: &Draft<'_>,
    facts: &Facts,
    own: SegmentState,
    recovering: Epoch,
) -> Result<bool, Stop> {
    let accepted_in = segments::accepted_in(facts, own.start)?.unwrap_or_default();
    let ours = draft.state.last_writer_epoch.max(accepted_in);
    let newer_may_win = ours.0.saturating_add(1) < recovering.0;
    let older_may_win = own.end > own.start && draft.committed < Some(own.start);
    Ok(newer_may_win || older_may_win)
}

fn in_order(facts: &Facts, request: &AcceptRecovery) -> Result<(), Stop> {
    match facts.paxos(request.segment.start)? {
        Some(old) if old.accepted_in > request.info.epoch => {
            let old = old.accepted_in;
            let new = request.info.epoch;
            Err(Refusal::OutOfOrderEpochs { old, new }.into())
        }
        _ => Ok(()),
    }
}

fn may_replace(draft: &Draft<'_>, ours: SegmentState, theirs: SegmentState) -> Result<(), Refusal> {
    match draft.committed {
        Some(committed) if holds(ours, committed) && !holds(theirs, committed) => {
            Err(Refusal::WouldDiscardCommitted { ours, theirs, committed })
        }
        _ if !ours.in_progress => Err(Refusal::OverFinalized),
        _ => Ok(()),
    }
}

/// Updates the last transaction that readers may see, once the segment is installed.
fn note_end(draft: &mut Draft<'_>, own: Option<SegmentState>, segment: SegmentState) {
    let highest = draft.state.highest_written;
    match own {
        None => draft.push(Effect::NoteHighestWritten(highest.max(segment.end))),
        Some(own) if holds(own, highest) => draft.push(Effect::NoteHighestWritten(segment.end)),
        Some(_) => {}
    }
}

fn holds(segment: SegmentState, txid: TxId) -> bool {
    (segment.start..=segment.end).contains(&txid)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::engine::fixture::{
        Given, decided, file, info, not_found, segment, tail, with_installed, with_paxos,
    };
    use crate::engine::{Answer, Query};
    use crate::types::Epoch;

    fn accept(segment: SegmentState) -> AcceptRecovery {
        AcceptRecovery { info: info(3, 4), segment, url: "http://jn2:8480/getJournal".into() }
    }

    fn record(segment: SegmentState) -> Effect {
        Effect::WritePaxos(PaxosRecord { segment, accepted_in: Epoch(3) })
    }

    fn install() -> Effect {
        Effect::InstallDownload { first: TxId(5), epoch: Epoch(3) }
    }

    fn fetch(segment: SegmentState) -> Query {
        let url = "http://jn2:8480/getJournal".into();
        Query::Fetch(Fetch { segment, epoch: Epoch(3), url })
    }

    fn fetched(segment: SegmentState) -> Facts {
        let mut facts = with_paxos(None);
        facts.learn(fetch(segment), Ok(Answer::Fetched));
        facts
    }

    fn recovering() -> Given {
        Given::written_by(2).promised(3)
    }

    fn installed(highest: i64, state: &mut State) {
        state.ipc_serial = 4;
        state.relist([].into());
        state.relist([file(5, None)].into());
        state.highest_written = TxId(highest);
    }

    #[test]
    fn jn_088_an_equal_length_is_accepted_without_a_download() {
        let finalized = SegmentState { in_progress: false, ..segment(5, 9) };
        for (given, accepted) in [
            (recovering().known(file(5, None), tail(9)).committed(5), segment(5, 9)),
            (recovering().known(file(5, None), tail(9)).committed(5), finalized),
            (recovering().known(file(5, None), tail(5)), segment(5, 5)),
            (recovering().files([file(5, 9)]), segment(5, 9)),
        ] {
            let state = given.state();
            decided(&state, accept_recovery(&state, &with_paxos(None), &accept(accepted)))
                .does([Effect::NoteIpcSerial(4), record(accepted)])
                .answers(())
                .leaves(|state| state.ipc_serial = 4);
        }
    }

    #[test]
    fn copy_of_equal_length_is_replaced_if_an_intervening_writer_is_possible() {
        let state =
            Given::written_by(1).promised(3).known(file(5, None), tail(9)).committed(5).state();
        let asked = accept_recovery(&state, &with_paxos(None), &accept(segment(5, 9)));
        assert_eq!(asked, Decision::Ask(fetch(segment(5, 9))));
        let accepted = PaxosRecord { segment: segment(5, 9), accepted_in: Epoch(2) };
        let facts = with_installed(Some(accepted));
        decided(&state, accept_recovery(&state, &facts, &accept(segment(5, 9))))
            .does([Effect::NoteIpcSerial(4), record(segment(5, 9))])
            .answers(())
            .leaves(|state| state.ipc_serial = 4);
    }

    #[test]
    fn jn_088_unsynced_edits_are_synced_before_the_recovery_is_accepted() {
        let state = Given::written_by(3).open(5, 9).committed(5).state();
        decided(&state, accept_recovery(&state, &with_paxos(None), &accept(segment(5, 9))))
            .does([Effect::NoteIpcSerial(4), Effect::AbortSegment, record(segment(5, 9))])
            .answers(())
            .leaves(|state| {
                state.ipc_serial = 4;
                state.open = None;
                state.remember_tail(file(5, None), tail(9));
            });
    }

    #[test]
    fn jn_089_a_missing_segment_is_fetched_then_recorded_then_installed() {
        for (highest, after) in [(4, 9), (20, 20)] {
            let state = recovering().highest(highest).state();
            let asked = accept_recovery(&state, &with_paxos(None), &accept(segment(5, 9)));
            assert_eq!(asked, Decision::Ask(fetch(segment(5, 9))));
            let facts = fetched(segment(5, 9));
            decided(&state, accept_recovery(&state, &facts, &accept(segment(5, 9))))
                .does([
                    Effect::NoteIpcSerial(4),
                    record(segment(5, 9)),
                    install(),
                    Effect::NoteHighestWritten(TxId(after)),
                ])
                .answers(())
                .leaves(|state| installed(after, state));
        }
    }

    #[test]
    fn jn_089_an_empty_file_is_moved_aside_and_counts_as_missing() {
        let state = recovering().highest(4).known(file(5, None), tail(None)).state();
        let facts = fetched(segment(5, 9));
        decided(&state, accept_recovery(&state, &facts, &accept(segment(5, 9))))
            .does([
                Effect::NoteIpcSerial(4),
                Effect::MoveAsideEmpty(file(5, None)),
                record(segment(5, 9)),
                install(),
                Effect::NoteHighestWritten(TxId(9)),
            ])
            .answers(())
            .leaves(|state| installed(9, state));
    }

    #[test]
    fn jn_089_copy_of_different_length_is_replaced_and_evicted_from_the_cache() {
        for (ours, theirs) in [(7, 9), (12, 9)] {
            let given = recovering().known(file(5, None), tail(ours)).highest(ours).committed(6);
            let state = given.cached(1, ours).state();
            let facts = fetched(segment(5, theirs));
            decided(&state, accept_recovery(&state, &facts, &accept(segment(5, theirs))))
                .does([
                    Effect::NoteIpcSerial(4),
                    record(segment(5, theirs)),
                    install(),
                    Effect::NoteHighestWritten(TxId(theirs)),
                ])
                .answers(())
                .leaves(|state| {
                    installed(theirs, state);
                    state.cache.as_mut().unwrap().forget_from(TxId(5));
                });
        }
    }

    #[test]
    fn recovering_an_older_segment_keeps_the_highest_readable_txid() {
        let given = recovering().known(file(5, None), tail(7)).files([file(10, 20)]).highest(20);
        let state = given.state();
        let facts = fetched(segment(5, 9));
        decided(&state, accept_recovery(&state, &facts, &accept(segment(5, 9))))
            .does([Effect::NoteIpcSerial(4), record(segment(5, 9)), install()])
            .answers(())
            .leaves(|state| {
                state.ipc_serial = 4;
                state.relist([file(10, 20)].into());
                state.relist([file(5, None), file(10, 20)].into());
            });
    }

    #[test]
    fn jn_090_failed_fetch_leaves_the_paxos_record_unchanged() {
        let state = recovering().state();
        let mut facts = with_paxos(None);
        facts.learn(fetch(segment(5, 9)), Err(not_found()));
        decided(&state, accept_recovery(&state, &facts, &accept(segment(5, 9))))
            .fails("FileNotFoundException", "gone")
            .changes_only_the_serial();
    }

    #[test]
    fn jn_092_a_segment_without_a_transaction_cannot_be_accepted() {
        let state = recovering().state();
        for bad in [segment(5, 0), segment(5, 4), segment(-9, -3), segment(0, 0)] {
            decided(&state, accept_recovery(&state, &with_paxos(None), &accept(bad)))
                .fails("IllegalArgumentException", "bad recovery state for segment")
                .changes_only_the_serial();
        }
    }

    #[test]
    fn jn_093_committed_transactions_and_finalized_segments_are_never_replaced() {
        let in_progress = || recovering().known(file(5, None), tail(9));
        let finalized = || recovering().files([file(5, 9)]);
        let cases = [
            (in_progress().committed(8), 7, "would discard already-committed txn 8"),
            (finalized().committed(8), 7, "would discard already-committed txn 8"),
            (finalized().committed(8), 8, "on top of an already-finalized segment"),
            (finalized(), 12, "on top of an already-finalized segment"),
        ];
        for (given, end, text) in cases {
            let state = given.state();
            let facts = with_paxos(None);
            decided(&state, accept_recovery(&state, &facts, &accept(segment(5, end))))
                .fails("AssertionError", text)
                .changes_only_the_serial();
        }
    }

    #[test]
    fn jn_094_an_older_epoch_than_accepted_is_refused() {
        let state = recovering().state();
        let old = PaxosRecord { segment: segment(5, 9), accepted_in: Epoch(4) };
        decided(&state, accept_recovery(&state, &with_paxos(Some(old)), &accept(segment(5, 9))))
            .fails("AssertionError", "Bad paxos transition, out-of-order epochs")
            .changes_only_the_serial();
        let state = recovering().promised(4).state();
        decided(&state, accept_recovery(&state, &with_paxos(None), &accept(segment(5, 9))))
            .fails("IOException", "is less than the last promised epoch 4")
            .changes_nothing();
    }

    #[test]
    fn jn_094_the_same_or_an_older_acceptance_is_superseded() {
        let state = recovering().known(file(5, None), tail(9)).committed(5).state();
        for accepted_in in [Epoch(1), Epoch(3)] {
            let old = PaxosRecord { segment: segment(5, 7), accepted_in };
            decided(
                &state,
                accept_recovery(&state, &with_installed(Some(old)), &accept(segment(5, 9))),
            )
            .does([Effect::NoteIpcSerial(4), record(segment(5, 9))])
            .answers(())
            .leaves(|state| state.ipc_serial = 4);
        }
    }

    #[test]
    fn out_of_service_journal_fetches_nothing() {
        let state = recovering().out_of_service().state();
        decided(&state, accept_recovery(&state, &Facts::default(), &accept(segment(5, 9))))
            .fails("IOException", "out of service")
            .changes_only_the_serial();
    }
}
