use crate::engine::decision::{Draft, Stop, decide};
use crate::engine::{Decision, Effect, Refusal, Rejoin, SegmentDamage, State, check};
use crate::types::{SegmentFile, TxId};

/// Records the damage of a finalized segment. Does nothing if the segment is gone: a purge may have
/// removed it since it was read.
pub fn note_damaged(state: &State, file: SegmentFile, damage: &SegmentDamage) -> Decision<bool> {
    decide(state, |draft| {
        let here = !file.is_in_progress() && draft.state.segments.contains(&file);
        if here && draft.state.damaged_segments.get(&file) != Some(damage) {
            draft.push(Effect::NoteDamaged { file, damage: damage.clone() });
        }
        Ok(here)
    })
}

/// Records that a segment that was marked as damaged is intact.
pub fn note_sound(state: &State, file: SegmentFile) -> Decision<()> {
    decide(state, |draft| {
        if draft.state.damaged_segments.contains_key(&file) {
            draft.push(Effect::NoteSound(file));
        }
        Ok(())
    })
}

/// Replaces a damaged segment with a peer's verified and synced copy. A segment that is not known
/// to be damaged is never replaced, because it may be the only intact copy.
pub fn replace_damaged(state: &State, file: SegmentFile, from: &str) -> Decision<()> {
    decide(state, |draft| {
        check::formatted(draft)?;
        let known = draft.state.damaged_segments.contains_key(&file);
        let Some(last) = file.last.filter(|_| known && draft.state.segments.contains(&file)) else {
            return Err(Refusal::NotDamaged(file).into());
        };
        draft.push(Effect::ReplaceDamaged { first: file.first, last, from: from.to_owned() });
        Ok(())
    })
}

/// `Journal.moveTmpSegmentToCurrent`: installs a missing finalized segment from a peer, if the
/// whole segment is known to be committed. As in Hadoop, an in-progress file with the same first
/// transaction remains until it is purged. The segment is refused if it overlaps the open segment.
/// Even on Hadoop's JournalNode, a writer cannot finalize its segment once a finalized file for
/// that segment has appeared.
pub fn install_synced(state: &State, first: TxId, last: TxId) -> Decision<()> {
    decide(state, |draft| {
        check::formatted(draft)?;
        let committed = TxId::to_java(draft.committed);
        if last.0 > committed {
            return Err(Refusal::SyncedNotCommitted { first, last, committed }.into());
        }
        check_missing_locally(draft, first, last)?;
        draft.push(Effect::InstallSynced { first, last });
        Ok(())
    })
}

fn check_missing_locally(draft: &Draft<'_>, first: TxId, last: TxId) -> Result<(), Stop> {
    let open = draft.state.open.filter(|open| open.first <= last);
    let open = open.map(|open| SegmentFile::in_progress(open.first));
    match draft.state.segments.overlapping(first, last).or(open) {
        Some(ours) => Err(Refusal::SyncedIsHere { first, last, ours }.into()),
        None => Ok(()),
    }
}

/// Lets a node that lost its directory rejoin the quorum with the state of its peers. Until the
/// effect is done, the journal is unformatted, so it makes no promises and rejects all writers. The
/// rejoin is a single effect, because a node that had restored the namespace but not yet the
/// promised epoch would accept a fenced writer.
pub fn rejoin(state: &State, request: &Rejoin) -> Decision<()> {
    decide(state, |draft| {
        if draft.state.info.is_some() {
            let directory = draft.state.directory.clone();
            return Err(Refusal::AlreadyFormatted { directory }.into());
        }
        if request.namespace.namespace_id == 0 {
            return Err(Refusal::UninitializedNamespace.into());
        }
        draft.push(Effect::Rejoin(request.clone()));
        let end = request.segments.last().and_then(|file| file.last);
        draft.push(Effect::NoteHighestWritten(end.unwrap_or(TxId(0))));
        Ok(())
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::engine::fixture::{Given, decided, file, info, namespace, tail};
    use crate::engine::{Contents, Outcome, RequestInfo, heartbeat, install_synced};
    use crate::types::{Epoch, StorageInfo, TxId};

    fn damage() -> SegmentDamage {
        SegmentDamage { what: "at byte 81".into() }
    }

    fn given() -> Given {
        let known = Given::written_by(2).known(file(1, 4), tail(4));
        known.files([file(5, 9)]).open(10, 12).committed(12)
    }

    fn damaged() -> State {
        given().damaged(file(1, 4), damage()).state()
    }

    fn replace(state: &State, file: SegmentFile) -> Decision<()> {
        replace_damaged(state, file, "jn2:8485")
    }

    #[test]
    fn finalized_segment_is_marked_as_damaged_once() {
        let state = given().state();
        decided(&state, note_damaged(&state, file(1, 4), &damage()))
            .does([Effect::NoteDamaged { file: file(1, 4), damage: damage() }])
            .answers(true)
            .leaves(|state| {
                state.damaged_segments.insert(file(1, 4), damage());
            });
        let state = damaged();
        decided(&state, note_damaged(&state, file(1, 4), &damage()))
            .answers(true)
            .changes_nothing();
    }

    #[test]
    fn purged_or_open_segment_is_not_marked_as_damaged() {
        let state = given().state();
        for other in [file(1, 5), file(20, 30), file(10, None)] {
            decided(&state, note_damaged(&state, other, &damage()))
                .answers(false)
                .changes_nothing();
        }
    }

    #[test]
    fn damage_mark_can_be_cleared() {
        let state = damaged();
        decided(&state, note_sound(&state, file(1, 4)))
            .does([Effect::NoteSound(file(1, 4))])
            .answers(())
            .leaves(|state| state.damaged_segments.clear());
        decided(&state, note_sound(&state, file(5, 9))).answers(()).changes_nothing();
    }

    #[test]
    fn only_segments_marked_as_damaged_are_replaced() {
        let state = damaged();
        let effect =
            Effect::ReplaceDamaged { first: TxId(1), last: TxId(4), from: "jn2:8485".into() };
        decided(&state, replace(&state, file(1, 4))).does([effect]).answers(()).leaves(|state| {
            state.damaged_segments.clear();
            state.forget_tail(file(1, 4));
        });
        for other in [file(5, 9), file(1, 5), file(10, None)] {
            decided(&state, replace(&state, other))
                .fails("IllegalStateException", "is not marked as damaged")
                .changes_nothing();
        }
        let blank = Given::unformatted().state();
        decided(&blank, replace(&blank, file(1, 4)))
            .fails("JournalNotFormattedException", "not formatted")
            .changes_nothing();
    }

    #[test]
    fn out_of_service_journal_reports_damage_but_replaces_nothing() {
        let state = given().damaged(file(1, 4), damage()).out_of_service().state();
        decided(&state, replace(&state, file(1, 4)))
            .fails("IOException", "out of service")
            .changes_nothing();
        decided(&state, note_damaged(&state, file(5, 9), &damage())).answers(true);
    }

    #[test]
    fn damaged_segment_is_not_fetched_as_missing() {
        let state = damaged();
        decided(&state, install_synced(&state, TxId(1), TxId(4)))
            .fails("IllegalStateException", "overlaps the local segment")
            .changes_nothing();
    }

    #[test]
    fn damage_mark_is_removed_with_its_file_or_directory() {
        let contents = |files: &[SegmentFile]| Contents {
            segments: files.iter().copied().collect(),
            ..Contents::default()
        };
        let purge = Effect::Purge { min_to_keep: TxId(5), last_opened: None };
        for (effect, files, left) in [
            (purge.clone(), vec![file(1, 4), file(5, 9)], 1),
            (purge, vec![file(5, 9)], 0),
            (Effect::Rollback, vec![file(1, 4), file(5, 9)], 0),
            (Effect::Discard { from: TxId(1) }, vec![], 0),
        ] {
            let mut state = given().with(|state| state.open = None).state();
            state.damaged_segments.insert(file(1, 4), damage());
            state.commit(&effect, Outcome::Reloaded(contents(&files)));
            assert_eq!(state.damaged_segments.len(), left, "{effect:?}");
        }
    }

    fn install(state: &State, first: i64, last: i64) -> Decision<()> {
        install_synced(state, TxId(first), TxId(last))
    }

    #[test]
    fn jn_139_committed_segment_is_installed_and_nothing_else_changes() {
        let given = || Given::written_by(2).files([file(1, 4)]).committed(9).highest(4);
        let state = given().state();
        decided(&state, install(&state, 5, 9))
            .does([Effect::InstallSynced { first: TxId(5), last: TxId(9) }])
            .answers(())
            .leaves(|state| {
                state.segments.insert(file(5, 9));
            });
    }

    #[test]
    fn jn_139_segment_not_known_to_be_committed_is_not_installed() {
        for given in [Given::written_by(2).committed(8), Given::written_by(2)] {
            let state = given.state();
            decided(&state, install(&state, 5, 9))
                .fails("IllegalStateException", "from a peer: the last txid known")
                .changes_nothing();
        }
    }

    #[test]
    fn jn_138_existing_or_open_segment_is_not_overwritten() {
        for given in [
            Given::written_by(2).files([file(5, 9)]),
            Given::written_by(2).files([file(1, 5)]),
            Given::written_by(2).open(5, 7),
            Given::written_by(2).open(9, None),
        ] {
            let state = given.committed(20).state();
            decided(&state, install(&state, 5, 9))
                .fails("IllegalStateException", "overlaps the local segment")
                .changes_nothing();
        }
    }

    #[test]
    fn leftover_in_progress_copy_is_harmless_and_kept() {
        let state = Given::written_by(2).files([file(5, None)]).open(10, 12).committed(11).state();
        decided(&state, install(&state, 5, 9)).answers(()).leaves(|state| {
            state.segments.insert(file(5, 9));
        });
    }

    #[test]
    fn jn_140_unformatted_journal_installs_no_segment() {
        let state = Given::unformatted().state();
        decided(&state, install(&state, 1, 2))
            .fails("JournalNotFormattedException", "not formatted")
            .changes_nothing();
    }

    fn request() -> Rejoin {
        Rejoin {
            namespace: namespace(),
            promised: Epoch(7),
            committed_txid: Some(TxId(9)),
            segments: vec![file(1, 4), file(5, 9)],
        }
    }

    fn rejoined() -> State {
        let mut state = Given::unformatted().state();
        let contents = Contents {
            info: Some(namespace()),
            last_promised_epoch: Epoch(7),
            committed_txid: Some(TxId(9)),
            segments: [file(1, 4), file(5, 9)].into(),
            ..Contents::default()
        };
        state.commit(&Effect::Rejoin(request()), Outcome::Reloaded(contents));
        state.commit(&Effect::NoteHighestWritten(TxId(9)), Outcome::Done);
        state
    }

    #[test]
    fn rejoin_installs_promise_segments_and_namespace_atomically() {
        let state = Given::unformatted().state();
        decided(&state, rejoin(&state, &request()))
            .does([Effect::Rejoin(request()), Effect::NoteHighestWritten(TxId(9))])
            .answers(());
    }

    #[test]
    fn a_formatted_journal_is_never_replaced() {
        let state = Given::formatted().promised(1).state();
        decided(&state, rejoin(&state, &request()))
            .fails("IllegalStateException", "does not need to rejoin")
            .changes_nothing();
    }

    #[test]
    fn a_peer_without_a_namespace_is_ignored() {
        let state = Given::unformatted().state();
        let namespace = StorageInfo { namespace_id: 0, ..namespace() };
        decided(&state, rejoin(&state, &Rejoin { namespace, ..request() }))
            .fails("IllegalStateException", "uninitialized namespace")
            .changes_nothing();
    }

    #[test]
    fn wiped_node_rejects_an_old_writer_before_and_after_rejoining() {
        let old: RequestInfo = info(6, 100);
        let blank = Given::unformatted().state();
        decided(&blank, heartbeat(&blank, &old))
            .fails("JournalNotFormattedException", "not formatted")
            .changes_nothing();
        let state = rejoined();
        decided(&state, heartbeat(&state, &old))
            .fails("IOException", "epoch 6 is less than the last promised epoch 7")
            .changes_nothing();
        assert_eq!(state.highest_written, TxId(9));
    }
}
