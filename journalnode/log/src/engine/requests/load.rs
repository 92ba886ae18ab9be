use thiserror::Error;

use crate::engine::decision::decide;
use crate::engine::{Decision, Effect, Facts, OpenSegment, State, Tail, segments};
use crate::types::{Epoch, SegmentFile, StorageInfo, TxId};

/// Loads a journal whose directory was just read: finds the end of its log (the constructor of
/// Hadoop's `Journal`).
pub fn load(state: &State, facts: &Facts) -> Decision<()> {
    decide(state, |draft| {
        if let Some((_, last)) = segments::latest(draft, facts)? {
            draft.push(Effect::NoteHighestWritten(last));
        }
        Ok(())
    })
}

/// The journal state that a process hands over to its successor. Some values exist only in memory.
/// The rest are also on disk, and are included so that the successor can verify them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ResumeState {
    /// The content of `VERSION`.
    pub info: Option<StorageInfo>,
    /// The content of `last-promised-epoch`.
    pub last_promised_epoch: Epoch,
    /// The content of `last-writer-epoch`.
    pub last_writer_epoch: Epoch,
    /// The content of `committed-txid`.
    pub committed_txid: Option<TxId>,
    /// Serial number of the writer's latest request.
    pub ipc_serial: i64,
    /// The segment being written. All of its edits are synced.
    pub open: Option<OpenSegment>,
    /// First transaction of the segment that was opened last.
    pub last_opened: Option<TxId>,
    /// The last transaction that readers may see.
    pub highest_written: TxId,
}

/// A mismatch between the directory and the state that the previous process handed over.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
#[error("{0} does not match the state that the previous process handed over")]
pub struct Mismatch(pub &'static str);

impl State {
    /// Returns the state that a successor needs. `None` if this journal cannot be handed over: its
    /// disk failed, or a batch is not synced.
    pub fn memory(&self) -> Option<ResumeState> {
        let synced = self.open.is_none_or(|open| open.last == open.last_synced);
        (synced && self.out_of_service.is_none()).then(|| ResumeState {
            info: self.info.clone(),
            last_promised_epoch: self.last_promised_epoch,
            last_writer_epoch: self.last_writer_epoch,
            committed_txid: self.committed_txid,
            ipc_serial: self.ipc_serial,
            open: self.open,
            last_opened: self.last_opened,
            highest_written: self.highest_written,
        })
    }

    /// Records that the whole open segment has been synced.
    pub fn note_settled(&mut self) {
        if let Some(open) = &mut self.open {
            open.last_synced = open.last;
        }
    }

    /// Resumes where the previous process stopped. Every value in `memory` that is also stored on
    /// disk must match the directory that was just read.
    pub fn resume(&mut self, memory: &ResumeState) -> Result<(), Mismatch> {
        self.agrees_with(memory)?;
        if let Some(open) = memory.open {
            let tail = Tail { header: Some(open.layout_version), last: open.last };
            self.remember_tail(SegmentFile::in_progress(open.first), tail);
        }
        self.ipc_serial = memory.ipc_serial;
        self.open = memory.open;
        self.last_opened = memory.last_opened;
        self.highest_written = memory.highest_written;
        Ok(())
    }

    /// Like [`resume`](Self::resume), after a clean shutdown. As in Hadoop, serial numbers start
    /// afresh, because no connection outlives the process.
    pub fn resume_after_restart(&mut self, memory: &ResumeState) -> Result<(), Mismatch> {
        self.check_resumable(memory)?;
        self.resume(&ResumeState { ipc_serial: Self::NO_SERIAL, ..memory.clone() })
    }

    /// Checks that the loaded log ends exactly where the previous process left it. Loading stops at
    /// the first damaged edit, so a damaged segment ends too early.
    pub fn check_resumable(&self, memory: &ResumeState) -> Result<(), Mismatch> {
        let open = memory.open.map(|open| SegmentFile::in_progress(open.first));
        if self.segments.last() != open.as_ref() || self.highest_written != memory.highest_written {
            return Err(Mismatch("the readable part of the segment"));
        }
        self.agrees_with(memory)
    }

    fn agrees_with(&self, memory: &ResumeState) -> Result<(), Mismatch> {
        let agree =
            |what: &'static str, same: bool| if same { Ok(()) } else { Err(Mismatch(what)) };
        agree("VERSION", self.info == memory.info)?;
        agree("last-promised-epoch", self.last_promised_epoch == memory.last_promised_epoch)?;
        agree("last-writer-epoch", self.last_writer_epoch == memory.last_writer_epoch)?;
        agree("committed-txid", self.committed_txid == memory.committed_txid)?;
        let Some(open) = memory.open else { return Ok(()) };
        let is_listed = self.segments.contains(&SegmentFile::in_progress(open.first));
        agree("the open segment", is_listed && open.last == open.last_synced)?;
        let ends = open.last.is_none_or(|last| last == memory.highest_written);
        agree("the end of the log", ends)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::engine::fixture::{Given, batch, decided, facts, file, info, not_found, tail};
    use crate::engine::{Contents, Effect, Facts, Query, ScanTarget, journal};
    use crate::types::TxId;

    #[test]
    fn log_ends_with_the_newest_non_empty_segment() {
        let state = Given::written_by(1).files([file(1, 4), file(5, None), file(9, None)]).state();
        let scans = facts([(file(9, None), tail(None)), (file(5, None), tail(8))]);
        decided(&state, load(&state, &scans))
            .does([Effect::MoveAsideEmpty(file(9, None)), Effect::NoteHighestWritten(TxId(8))])
            .answers(())
            .leaves(|state| {
                state.segments.remove(&file(9, None));
                state.highest_written = TxId(8);
            });
    }

    #[test]
    fn an_empty_journal_ends_at_0() {
        for state in [Given::unformatted().state(), Given::formatted().state()] {
            decided(&state, load(&state, &Facts::default())).answers(()).changes_nothing();
        }
    }

    #[test]
    fn jn_044_a_scan_that_fails_fails_the_load() {
        let state = Given::formatted().files([file(1, None)]).state();
        let mut facts = Facts::default();
        facts.learn(Query::Scan(ScanTarget::Segment(file(1, None))), Err(not_found()));
        decided(&state, load(&state, &facts))
            .fails("FileNotFoundException", "gone")
            .changes_nothing();
    }

    fn writing() -> State {
        Given::written_by(2).serial(7).committed(8).open(5, 9).highest(9).state()
    }

    /// Returns the state that a successor would load from this journal's directory.
    fn read_again(state: &State) -> State {
        let contents = Contents {
            info: state.info.clone(),
            last_promised_epoch: state.last_promised_epoch,
            last_writer_epoch: state.last_writer_epoch,
            committed_txid: state.committed_txid,
            segments: state.segments.iter().copied().collect(),
        };
        State::new(state.directory.clone(), contents, state.reserve_bytes, None)
    }

    #[test]
    fn resumed_journal_accepts_the_next_batch_and_serial() {
        let before = writing();
        let mut after = read_again(&before);
        after.resume(&before.memory().unwrap()).unwrap();
        let next = batch(info(2, 8), 5, 10, 12);
        assert_eq!(journal(&after, &next), journal(&before, &next));
        decided(&after, journal(&after, &batch(info(2, 7), 5, 10, 12)))
            .fails("JournalOutOfSyncException", "serial 7 was not higher");
        assert_eq!(after.memory(), before.memory());
    }

    #[test]
    fn journal_with_a_failed_disk_is_not_handed_over() {
        let state = Given::written_by(2).out_of_service().state();
        assert_eq!(state.memory(), None);
    }

    #[test]
    fn journal_is_not_handed_over_until_its_last_batch_is_synced() {
        let mut state = writing();
        state.open.as_mut().unwrap().last_synced = Some(TxId(8));
        assert_eq!(state.memory(), None);
        state.note_settled();
        assert_eq!(state.memory().unwrap().open.unwrap().last_synced, Some(TxId(9)));
    }

    #[test]
    fn any_mismatch_prevents_resuming() {
        type Change = fn(&mut ResumeState);
        let changes: [(&str, Change); 7] = [
            ("VERSION", |memory| memory.info = None),
            ("last-promised-epoch", |memory| memory.last_promised_epoch = Epoch(3)),
            ("last-writer-epoch", |memory| memory.last_writer_epoch = Epoch(1)),
            ("committed-txid", |memory| memory.committed_txid = Some(TxId(9))),
            ("the open segment", |memory| memory.open.as_mut().unwrap().first = TxId(6)),
            ("the open segment", |memory| memory.open.as_mut().unwrap().last_synced = None),
            ("the end of the log", |memory| memory.highest_written = TxId(8)),
        ];
        let before = writing();
        for (what, change) in changes {
            let mut memory = before.memory().unwrap();
            change(&mut memory);
            let mut after = read_again(&before);
            let unread = read_again(&before);
            assert_eq!(after.resume(&memory), Err(Mismatch(what)));
            assert_eq!(after, unread, "{what}");
        }
    }
}
