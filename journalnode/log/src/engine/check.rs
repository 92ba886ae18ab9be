use super::decision::{Draft, Stop};
use super::{Effect, Refusal, RequestInfo};
use crate::types::{StorageInfo, TxId};

/// `Journal.checkFormatted`.
pub(super) fn formatted<'a>(draft: &Draft<'a>) -> Result<&'a StorageInfo, Stop> {
    let state = draft.state;
    let directory = || state.directory.clone();
    Ok(state.info.as_ref().ok_or_else(|| Refusal::NotFormatted { directory: directory() })?)
}

/// `Journal.checkRequest`. The effects of each check remain even if a later check refuses the
/// request. Any request with a higher epoch therefore fences the lower epochs, even if it is
/// otherwise invalid.
pub(super) fn request(draft: &mut Draft<'_>, info: &RequestInfo) -> Result<(), Stop> {
    let RequestInfo { epoch, ipc_serial, committed_txid } = *info;
    if epoch < draft.promised {
        return Err(Refusal::OldEpoch { epoch, promised: draft.promised }.into());
    }
    if epoch > draft.promised {
        formatted(draft)?;
        draft.push(Effect::PromiseEpoch(epoch));
    }
    if ipc_serial <= draft.serial {
        return Err(Refusal::StaleSerial { serial: ipc_serial, highest: draft.serial }.into());
    }
    draft.push(Effect::NoteIpcSerial(ipc_serial));
    if let Some(to) = committed_txid {
        note_committed(draft, to)?;
    }
    in_service(draft)
}

/// Records the committed transaction ID, which never decreases. Hadoop encodes "unknown" as -12345,
/// so a lower value is refused even if no committed transaction is known yet.
fn note_committed(draft: &mut Draft<'_>, to: TxId) -> Result<(), Stop> {
    let from = TxId(TxId::to_java(draft.committed));
    if to < from {
        return Err(Refusal::CommittedBackward { from, to }.into());
    }
    if to != from {
        formatted(draft)?;
        draft.push(Effect::SetCommittedTxId(to));
    }
    Ok(())
}

/// Refuses requests if the journal is out of service. The state of its files is unknown, so even
/// recovery requests are refused.
fn in_service(draft: &Draft<'_>) -> Result<(), Stop> {
    match &draft.state.out_of_service {
        Some(reason) => Err(Refusal::OutOfService { reason: reason.clone() }.into()),
        None => Ok(()),
    }
}

/// `Journal.checkWriteRequest`.
pub(super) fn write_request(draft: &mut Draft<'_>, info: &RequestInfo) -> Result<(), Stop> {
    request(draft, info)?;
    let writer = draft.state.last_writer_epoch;
    if info.epoch != writer {
        return Err(Refusal::NotWriterEpoch { epoch: info.epoch, writer }.into());
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::fmt::Debug;

    use crate::engine::fixture::{Given, batch, decided, info, segment, with_committed};
    use crate::engine::{
        AcceptRecovery, Decision, Effect, Facts, FinalizeLogSegment, PrepareRecovery, PurgeLogs,
        RequestInfo, StartLogSegment, State, accept_recovery, finalize_log_segment, heartbeat,
        journal, prepare_recovery, purge_logs, start_log_segment,
    };
    use crate::types::{Epoch, LayoutVersion, TxId};

    fn promised_3() -> State {
        Given::written_by(3).serial(10).committed(50).state()
    }

    #[track_caller]
    fn is_refused<R: Debug + PartialEq>(
        state: &State,
        decision: Decision<R>,
        (class, text): (&str, &str),
    ) {
        decided(state, decision).fails(class, text).changes_nothing();
    }

    /// Asserts that the state refuses every request that carries a writer's epoch, except
    /// `heartbeat`.
    fn refuses_every_writer(state: &State, info: RequestInfo, why: (&str, &str)) {
        let facts = Facts::default();
        let txid = TxId(1);
        let layout_version = LayoutVersion::CURRENT;
        is_refused(state, journal(state, &batch(info, 1, 1, 3)), why);
        let start = StartLogSegment { info, txid, layout_version };
        is_refused(state, start_log_segment(state, &facts, &start), why);
        let finalize = FinalizeLogSegment { info, start: txid, end: TxId(3) };
        is_refused(state, finalize_log_segment(state, &facts, &finalize), why);
        is_refused(state, purge_logs(state, &PurgeLogs { info, min_to_keep: txid }), why);
        let prepare = PrepareRecovery { info, segment: txid };
        is_refused(state, prepare_recovery(state, &facts, &prepare), why);
        let accept = AcceptRecovery { info, segment: segment(1, 3), url: String::new() };
        is_refused(state, accept_recovery(state, &facts, &accept), why);
    }

    #[test]
    fn jn_045_writers_need_a_formatted_journal() {
        let why = ("JournalNotFormattedException", "Journal /jn/ns1 not formatted");
        refuses_every_writer(&Given::unformatted().state(), info(1, 0), why);
    }

    #[test]
    fn jn_046_a_lower_epoch_is_fenced_and_changes_nothing() {
        let state = promised_3();
        let why = ("IOException", "is less than the last promised epoch 3");
        for request in [info(2, 99), info(0, 99), info(-1, 99), with_committed(2, 99, 99)] {
            is_refused(&state, heartbeat(&state, &request), why);
            refuses_every_writer(&state, request, why);
        }
    }

    #[test]
    fn jn_047_higher_epoch_is_promised_and_resets_the_ipc_serial() {
        let state = promised_3();
        decided(&state, heartbeat(&state, &info(7, 0)))
            .does([Effect::PromiseEpoch(Epoch(7)), Effect::NoteIpcSerial(0)])
            .answers(())
            .leaves(|state| {
                state.last_promised_epoch = Epoch(7);
                state.ipc_serial = 0;
            });
    }

    #[test]
    fn jn_047_epoch_promise_is_kept_if_the_request_is_then_rejected() {
        let state = promised_3();
        let promise = Effect::PromiseEpoch(Epoch(7));
        decided(&state, heartbeat(&state, &info(7, -1)))
            .fails("JournalOutOfSyncException", "was not higher than prior highest IPC serial -1")
            .does([promise.clone()])
            .leaves(|state| {
                state.last_promised_epoch = Epoch(7);
                state.ipc_serial = State::NO_SERIAL;
            });
        decided(&state, heartbeat(&state, &with_committed(7, 4, 49)))
            .fails("IllegalArgumentException", "committed txid backward from 50 to 49")
            .does([promise, Effect::NoteIpcSerial(4)])
            .leaves(|state| {
                state.last_promised_epoch = Epoch(7);
                state.ipc_serial = 4;
            });
    }

    #[test]
    fn jn_048_ipc_serial_must_increase_and_may_skip_values() {
        let state = promised_3();
        for serial in [10, 9, 0] {
            let text = format!("IPC serial {serial} was not higher than prior highest");
            decided(&state, heartbeat(&state, &info(3, serial)))
                .fails("JournalOutOfSyncException", &text)
                .changes_nothing();
        }
        for serial in [11, 1000] {
            decided(&state, heartbeat(&state, &info(3, serial)))
                .does([Effect::NoteIpcSerial(serial)])
                .answers(())
                .leaves(|state| state.ipc_serial = serial);
        }
    }

    #[test]
    fn jn_049_the_committed_txid_moves_forward_only() {
        let state = promised_3();
        decided(&state, heartbeat(&state, &with_committed(3, 11, 49)))
            .fails("IllegalArgumentException", "committed txid backward from 50 to 49")
            .does([Effect::NoteIpcSerial(11)])
            .leaves(|state| state.ipc_serial = 11);
        decided(&state, heartbeat(&state, &with_committed(3, 11, 51)))
            .answers(())
            .does([Effect::NoteIpcSerial(11), Effect::SetCommittedTxId(TxId(51))])
            .leaves(|state| {
                state.ipc_serial = 11;
                state.committed_txid = Some(TxId(51));
            });
    }

    #[test]
    fn jn_049_unknown_committed_txid_counts_as_minus_12345() {
        let state = Given::formatted().state();
        decided(&state, heartbeat(&state, &with_committed(0, 0, -12346)))
            .fails("IllegalArgumentException", "backward from -12345 to -12346")
            .does([Effect::NoteIpcSerial(0)])
            .leaves(|state| state.ipc_serial = 0);
    }

    #[test]
    fn jn_050_without_a_committed_txid_the_known_one_stays() {
        let state = promised_3();
        for request in [info(3, 11), with_committed(3, 11, 50)] {
            decided(&state, heartbeat(&state, &request))
                .does([Effect::NoteIpcSerial(11)])
                .answers(())
                .leaves(|state| state.ipc_serial = 11);
        }
    }

    #[test]
    fn unformatted_journal_cannot_persist_a_promise() {
        let state = Given::unformatted().state();
        let cases: [(RequestInfo, &[Effect]); 2] =
            [(info(1, 0), &[]), (with_committed(0, 0, 5), &[Effect::NoteIpcSerial(0)])];
        for (request, effects) in cases {
            let decided = decided(&state, heartbeat(&state, &request))
                .fails("JournalNotFormattedException", "not formatted");
            match effects {
                [] => decided.changes_nothing(),
                _ => decided.does([Effect::NoteIpcSerial(0)]).leaves(|state| state.ipc_serial = 0),
            }
        }
    }

    #[test]
    fn out_of_service_journal_checks_the_epoch_before_rejecting_a_writer() {
        let state = Given::written_by(3).out_of_service().state();
        decided(&state, heartbeat(&state, &info(2, 0)))
            .fails("IOException", "is less than the last promised epoch 3")
            .changes_nothing();
        decided(&state, heartbeat(&state, &info(3, 0)))
            .fails("IOException", "out of service because its disk failed (EIO)")
            .does([Effect::NoteIpcSerial(0)])
            .leaves(|state| state.ipc_serial = 0);
        decided(&state, heartbeat(&state, &info(4, 0)))
            .fails("IOException", "out of service")
            .changes_nothing();
    }
}
