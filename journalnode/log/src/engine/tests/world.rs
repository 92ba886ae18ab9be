use std::collections::BTreeMap;
use std::fmt::Debug;

use proptest::prelude::*;

use crate::engine;
use crate::engine::fixture::{Directory, Log, Sim, Step, batch, namespace, not_found};
use crate::engine::{Decision, Effect, Facts, Failure, Journal, Refusal, RequestInfo, State};
use crate::types::{Epoch, LayoutVersion, SegmentFile, SegmentState, TxId};

/// One node and its competing writers.
pub(super) struct World {
    sim: Sim,
    oracle: Oracle,
    writers: [Writer; WRITERS],
    /// The index of the writer whose epoch was promised last.
    latest: usize,
}

#[derive(Clone, Copy, Debug, Default)]
struct Writer {
    epoch: Epoch,
    serial: i64,
}

impl World {
    pub(super) fn new() -> Self {
        let (sim, oracle) = (Sim::new(Directory::formatted()), Oracle::default());
        Self { sim, oracle, writers: [Writer::default(); WRITERS], latest: 0 }
    }

    /// Runs one writer action, checks all properties, and returns whether the request succeeded.
    pub(super) fn play(&mut self, turn: &Turn) -> bool {
        match turn.action {
            Action::NewEpoch { above } => self.new_epoch(turn, above),
            Action::Start { off } => self.start(turn, off),
            Action::Append { off, count } => self.append(turn, off, count),
            Action::Finalize { off } => self.finalize(turn, off),
            Action::Prepare => self.prepare(turn),
            Action::Accept { off, peer_answers } => self.accept(turn, off, peer_answers),
            Action::Purge { behind } => self.purge(turn, behind),
            Action::Heartbeat => {
                let info = self.info(turn);
                let beat = |state: &State, _: &Facts| engine::heartbeat(state, &info);
                self.ask(turn, info.epoch, beat).is_ok()
            }
        }
    }

    fn new_epoch(&mut self, turn: &Turn, above: i64) -> bool {
        let epoch = Epoch(self.sim.directory.promised.0 + above);
        let request = engine::NewEpoch { namespace: namespace(), epoch };
        let promised = self.sim.directory.promised;
        let answer =
            self.ask(turn, epoch, |state, facts| engine::new_epoch(state, facts, &request));
        assert!(epoch > promised || answer.is_err(), "promised {epoch} after {promised}");
        if answer.is_ok() {
            self.latest = turn.writer.unwrap_or(self.latest);
            self.writers[self.latest] = Writer { epoch, serial: 0 };
        }
        answer.is_ok()
    }

    fn start(&mut self, turn: &Turn, off: i64) -> bool {
        let (info, layout_version) = (self.info(turn), LayoutVersion::CURRENT);
        let txid = TxId((self.end().0 + 1 + off).max(1));
        let request = engine::StartLogSegment { info, txid, layout_version };
        self.ask(turn, info.epoch, |state, facts| engine::start_log_segment(state, facts, &request))
            .is_ok()
    }

    fn append(&mut self, turn: &Turn, off: i64, count: i64) -> bool {
        let info = self.info(turn);
        let segment = self.sim.state.open.map_or(TxId(1), |open| open.first);
        let next = self.sim.state.open.map_or(TxId(1), |open| open.next_txid());
        let first = next.0 + off;
        let request = batch(info, segment.0, first, first + count - 1);
        let writer = self.sim.state.last_writer_epoch;
        let answer = self.ask(turn, info.epoch, |state, _| engine::journal(state, &request));
        if answer.is_ok() {
            assert_eq!(info.epoch, writer, "appended by another than the writer");
            assert_eq!(off, 0, "appended with a gap");
            self.oracle.acknowledge(&request, self.sim.state.committed_txid);
        }
        answer.is_ok()
    }

    fn finalize(&mut self, turn: &Turn, off: i64) -> bool {
        let (info, start) = (self.info(turn), self.newest());
        let end = TxId(self.end_of(start).0 + off);
        let request = engine::FinalizeLogSegment { info, start, end };
        let answer = self.ask(turn, info.epoch, |state, facts| {
            engine::finalize_log_segment(state, facts, &request)
        });
        let finalized = SegmentFile::finalized(start, end);
        assert!(answer.is_err() || self.sim.directory.edits.contains_key(&finalized));
        answer.is_ok()
    }

    fn prepare(&mut self, turn: &Turn) -> bool {
        let (info, segment) = (self.info(turn), self.newest());
        let request = engine::PrepareRecovery { info, segment };
        let answer = self
            .ask(turn, info.epoch, |state, facts| engine::prepare_recovery(state, facts, &request));
        if let Ok(prepared) = &answer {
            let end = prepared.segment.map(|segment| segment.end);
            let held = self.sim.directory.edits.range(SegmentFile::in_progress(segment)..).next();
            let held =
                held.filter(|(file, _)| file.first == segment).and_then(|(_, log)| log.last());
            assert_eq!(end, held, "the answer to a recovery differs from the disk");
        }
        answer.is_ok()
    }

    fn accept(&mut self, turn: &Turn, off: i64, peer_answers: bool) -> bool {
        let (info, start) = (self.info(turn), self.newest());
        let end = TxId(self.end_of(start).0 + off);
        let segment = SegmentState { start, end, in_progress: true };
        let request = engine::AcceptRecovery { info, segment, url: "http://peer".into() };
        self.sim.peer_answers = peer_answers;
        let answer = self
            .ask(turn, info.epoch, |state, facts| engine::accept_recovery(state, facts, &request));
        if answer.is_ok() {
            assert_eq!(self.end_of(start), end, "accepted but not installed");
            assert_eq!(self.sim.directory.paxos[&start].accepted_in, info.epoch);
        }
        answer.is_ok()
    }

    fn purge(&mut self, turn: &Turn, behind: i64) -> bool {
        let (info, min_to_keep) = (self.info(turn), TxId(self.end().0 - behind));
        let request = engine::PurgeLogs { info, min_to_keep };
        self.ask(turn, info.epoch, |state, _| engine::purge_logs(state, &request)).is_ok()
    }

    fn info(&mut self, turn: &Turn) -> RequestInfo {
        let committed_txid = turn.committed.then(|| self.end()).filter(|end| end.0 > 0);
        let writer = &mut self.writers[turn.writer.unwrap_or(self.latest)];
        let ipc_serial = writer.serial + turn.serial_off;
        writer.serial += 1;
        RequestInfo { epoch: writer.epoch, ipc_serial, committed_txid }
    }

    /// Sends the request, and optionally resends it after a crash. A crash can lose the response,
    /// but not the effects that became durable.
    fn ask<R: Debug + Clone + PartialEq>(
        &mut self,
        turn: &Turn,
        epoch: Epoch,
        request: impl Fn(&State, &Facts) -> Decision<R>,
    ) -> Result<R, Failure> {
        let crash_after = turn.crash_after.unwrap_or(usize::MAX);
        if let Some(answer) = self.step(epoch, &request, crash_after).answer {
            return answer;
        }
        if !turn.asked_again {
            return Err(not_found().into());
        }
        self.step(epoch, &request, usize::MAX).answer.expect("no second crash")
    }

    fn step<R: Debug + Clone + PartialEq>(
        &mut self,
        epoch: Epoch,
        request: impl Fn(&State, &Facts) -> Decision<R>,
        crash_after: usize,
    ) -> Step<R> {
        let before = self.sim.clone();
        let step = self.sim.run_until(request, crash_after);
        for effect in &step.done {
            self.oracle.saw(effect, &before.directory, &self.sim.directory);
        }
        if epoch < before.directory.promised {
            fenced(&step);
            assert_eq!(self.sim.directory, before.directory, "a fenced writer changed the disk");
            assert_eq!(self.sim.state, before.state, "a fenced writer changed the state");
        }
        self.oracle.check(&self.sim);
        step
    }

    /// Returns the first transaction of the newest segment, or 1.
    fn newest(&self) -> TxId {
        self.sim.directory.edits.keys().next_back().map_or(TxId(1), |file| file.first)
    }

    fn end_of(&self, start: TxId) -> TxId {
        let logs = self.sim.directory.edits.values().filter(|log| log.first == start);
        logs.filter_map(|log| log.last()).max().unwrap_or(start.previous())
    }

    fn end(&self) -> TxId {
        self.sim.directory.edits.values().filter_map(|log| log.last()).max().unwrap_or(TxId(0))
    }
}

fn fenced<R: Debug>(step: &Step<R>) {
    assert!(step.done.is_empty(), "a fenced writer had effects: {step:?}");
    if let Some(answer) = &step.answer {
        let refusal = match answer {
            Err(Failure::Refused(refusal)) => refusal,
            other => panic!("a fenced writer was answered {other:?}"),
        };
        assert!(matches!(refusal, Refusal::OldEpoch { .. } | Refusal::ProposedEpoch { .. }));
    }
}

/// The next step of a writer. The numbers are offsets from the correct value, and are usually 0.
#[derive(Clone, Copy, Debug)]
pub(super) enum Action {
    /// Requests an epoch that exceeds the promised epoch by `above`.
    NewEpoch { above: i64 },
    /// Starts a segment after the newest existing segment.
    Start { off: i64 },
    /// Appends to the open segment.
    Append { off: i64, count: i64 },
    /// Finalizes the newest segment in progress.
    Finalize { off: i64 },
    /// Requests the state of the newest segment (`prepareRecovery`).
    Prepare,
    /// Accepts a recovery that extends the newest segment by `off` transactions.
    Accept { off: i64, peer_answers: bool },
    /// Requests a purge whose cutoff is `behind` transactions before the end of the log.
    Purge { behind: i64 },
    /// Reports the committed transaction.
    Heartbeat,
}

impl Action {
    /// Returns the name of the request.
    pub(super) fn name(self) -> &'static str {
        match self {
            Self::NewEpoch { .. } => "new_epoch",
            Self::Start { .. } => "start_log_segment",
            Self::Append { .. } => "journal",
            Self::Finalize { .. } => "finalize_log_segment",
            Self::Prepare => "prepare_recovery",
            Self::Accept { .. } => "accept_recovery",
            Self::Purge { .. } => "purge_logs",
            Self::Heartbeat => "heartbeat",
        }
    }
}

/// An action by one of the writers, and the point during that action at which the node crashes.
#[derive(Clone, Copy, Debug)]
pub(super) struct Turn {
    /// The index of the writer; `None` for the writer whose epoch was promised last.
    pub(super) writer: Option<usize>,
    pub(super) action: Action,
    /// The offset of the request's serial number from the correct value.
    pub(super) serial_off: i64,
    /// Whether the request reports the newest transaction as committed.
    pub(super) committed: bool,
    /// The number of effects that become durable before the node crashes.
    pub(super) crash_after: Option<usize>,
    /// Whether the request is resent after the crash.
    pub(super) asked_again: bool,
}

/// The number of competing writers.
pub(super) const WRITERS: usize = 3;

pub(super) fn turns() -> impl Strategy<Value = Vec<Turn>> {
    prop::collection::vec(turn(), 1..60)
}

fn turn() -> impl Strategy<Value = Turn> {
    let writer = prop_oneof![3 => Just(None), 1 => (0..WRITERS).prop_map(Some)];
    let crash = prop_oneof![8 => Just(None), 1 => (0_usize..6).prop_map(Some)];
    (writer, action(), off(), any::<bool>(), crash, any::<bool>()).prop_map(
        |(writer, action, serial_off, committed, crash_after, asked_again)| Turn {
            writer,
            action,
            serial_off,
            committed,
            crash_after,
            asked_again,
        },
    )
}

fn action() -> impl Strategy<Value = Action> {
    prop_oneof![
        2 => (-1_i64..3).prop_map(|above| Action::NewEpoch { above }),
        5 => off().prop_map(|off| Action::Start { off }),
        14 => (off(), 1_i64..4).prop_map(|(off, count)| Action::Append { off, count }),
        4 => off().prop_map(|off| Action::Finalize { off }),
        3 => (-2_i64..3, prop::bool::weighted(0.8))
            .prop_map(|(off, peer_answers)| Action::Accept { off, peer_answers }),
        1 => (0_i64..8).prop_map(|behind| Action::Purge { behind }),
        1 => Just(Action::Heartbeat),
        2 => Just(Action::Prepare),
    ]
}

fn off() -> impl Strategy<Value = i64> {
    prop_oneof![15 => Just(0_i64), 1 => -2_i64..3]
}

/// The guarantees that the node has given to its writers. The test tracks them independently of the
/// node's own state.
#[derive(Debug, Default)]
pub(super) struct Oracle {
    acknowledged: BTreeMap<TxId, Acknowledged>,
    finalized: BTreeMap<SegmentFile, Log>,
    promised: Epoch,
    writer: Epoch,
}

#[derive(Clone, Copy, Debug)]
struct Acknowledged {
    segment: TxId,
    epoch: Epoch,
    mark: u8,
}

impl Oracle {
    /// Records an acknowledged batch. A crash may lose a batch that a quorum already has.
    pub(super) fn acknowledge(&mut self, request: &Journal, committed: Option<TxId>) {
        let (segment, epoch) = (request.segment, request.info.epoch);
        let last = TxId(request.first.0 + i64::from(request.count) - 1);
        for txid in request.first.0..=last.0 {
            let mark = epoch.0 as u8;
            self.acknowledged.insert(TxId(txid), Acknowledged { segment, epoch, mark });
            if committed.is_some_and(|committed| last <= committed) {
                self.acknowledged.remove(&TxId(txid));
            }
        }
    }

    /// Records an effect that became durable. Only the effects matched below may remove
    /// acknowledged edits.
    pub(super) fn saw(&mut self, effect: &Effect, before: &Directory, after: &Directory) {
        match effect {
            Effect::WritePaxos(record) => {
                let segment = record.segment;
                let own = before.edits.get(&SegmentFile::in_progress(segment.start));
                // A segment of equal length is also replaced if a later writer may have superseded
                // it. A crash before the installation leaves the download in place.
                if after.downloads.contains_key(&(segment.start, record.accepted_in))
                    || own.is_none_or(|own| own.last() != Some(segment.end))
                {
                    self.replaced(segment.start, record.accepted_in);
                }
            }
            Effect::InstallDownload { first, epoch } => self.replaced(*first, *epoch),
            // A writer that starts a later segment has already finalized `file` on other nodes.
            Effect::MoveAsideStale(file) => self.replaced(file.first, before.promised),
            Effect::OpenSegment { first, .. } => {
                self.acknowledged.retain(|txid, owed| *txid > *first || owed.segment != *first);
            }
            Effect::Purge { min_to_keep, .. } => {
                self.acknowledged.retain(|_, owed| owed.segment >= *min_to_keep);
                self.finalized.retain(|file, _| file.last >= Some(*min_to_keep));
            }
            _ => {}
        }
    }

    fn replaced(&mut self, segment: TxId, accepted_in: Epoch) {
        let gone = |owed: &Acknowledged| owed.segment == segment;
        for owed in self.acknowledged.values().filter(|owed| gone(owed)) {
            assert!(accepted_in >= owed.epoch, "{owed:?} replaced by an older recovery");
        }
        self.acknowledged.retain(|_, owed| !gone(owed));
    }

    /// Checks every property that can be checked on a single state of the node.
    pub(super) fn check(&mut self, sim: &Sim) {
        self.epochs_never_go_down(&sim.directory);
        self.nothing_acknowledged_is_lost(&sim.directory);
        self.finalized_segments_never_change(&sim.directory);
        finalized_ranges_are_disjoint(&sim.directory);
        memory_agrees_with_the_disk(sim);
    }

    fn epochs_never_go_down(&mut self, directory: &Directory) {
        assert!(directory.promised >= self.promised, "the promise went down");
        assert!(directory.writer >= self.writer, "the writer epoch went down");
        assert!(directory.writer <= directory.promised, "the writer epoch is above the promise");
        (self.promised, self.writer) = (directory.promised, directory.writer);
    }

    fn nothing_acknowledged_is_lost(&self, directory: &Directory) {
        for (txid, owed) in &self.acknowledged {
            let held = directory.edits.values().any(|log| log.mark_of(*txid) == Some(owed.mark));
            assert!(held, "acknowledged transaction {txid} is lost: {owed:?}");
        }
    }

    fn finalized_segments_never_change(&mut self, directory: &Directory) {
        for (file, log) in &self.finalized {
            assert_eq!(directory.edits.get(file), Some(log), "{file} changed");
        }
        let finalized = directory.edits.iter().filter(|(file, _)| !file.is_in_progress());
        self.finalized = finalized.map(|(file, log)| (*file, log.clone())).collect();
    }
}

fn finalized_ranges_are_disjoint(directory: &Directory) {
    let finalized: Vec<_> =
        directory.edits.keys().filter_map(|file| Some((file.first, file.last?))).collect();
    for pair in finalized.windows(2) {
        assert!(pair[0].1 < pair[1].0, "finalized segments overlap: {pair:?}");
    }
    for (file, log) in &directory.edits {
        assert!(file.last.is_none() || file.last == log.last(), "{file} is misnamed");
    }
}

fn memory_agrees_with_the_disk(sim: &Sim) {
    let (state, contents) = (&sim.state, sim.directory.contents());
    assert_eq!(state.info, contents.info);
    assert_eq!(state.last_promised_epoch, contents.last_promised_epoch);
    assert_eq!(state.last_writer_epoch, contents.last_writer_epoch);
    assert_eq!(state.committed_txid, contents.committed_txid);
    assert_eq!(*state.segments, contents.segments);
    for (file, log) in &sim.directory.edits {
        assert!(state.tail(*file).is_none_or(|tail| tail == log.tail()), "{file} ends elsewhere");
    }
    if let Some(open) = &state.open {
        let log = &sim.directory.edits[&SegmentFile::in_progress(open.first)];
        let next = log.last().map_or(open.first, TxId::next);
        assert_eq!(open.next_txid(), next, "next txid is not last + 1");
    }
}
