use std::collections::BTreeMap;
use std::path::PathBuf;

use super::cache::EditsCache;
use super::{Contents, Effect, Outcome, SegmentDamage, SegmentFault, SegmentFiles, Tail};
use crate::editlog::{Defect, Survey};
use crate::types::{Epoch, LayoutVersion, SegmentFile, StorageInfo, TxId};

/// The in-memory state of a journal. [`State::commit`] applies an effect only after the disk has
/// changed, so readers never see an edit that a crash could lose: each edit is synced on this node,
/// or a quorum already has it.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct State {
    /// The journal's directory, for messages.
    pub directory: PathBuf,
    /// The free space below which the node warns, in bytes.
    pub reserve_bytes: u64,
    /// The namespace; `None` if the journal is not formatted.
    pub info: Option<StorageInfo>,
    /// The promised epoch. Requests with a lower epoch are never served again.
    pub last_promised_epoch: Epoch,
    /// The epoch of the last writer that started a segment. Never higher than the promised epoch.
    pub last_writer_epoch: Epoch,
    /// The last transaction that a quorum is known to have acknowledged. Later transactions may
    /// also have been acknowledged.
    pub committed_txid: Option<TxId>,
    /// The serial number of the writer's latest request, or [`State::NO_SERIAL`] before the first
    /// request.
    pub ipc_serial: i64,
    /// The segment being written.
    pub open: Option<OpenSegment>,
    /// First transaction of the segment that this process opened last.
    pub last_opened: Option<TxId>,
    /// The last transaction that readers may see. 0 in an empty journal.
    pub highest_written: TxId,
    /// The edits files of `current/`.
    pub segments: SegmentFiles,
    /// The newest batches; `None` unless `dfs.ha.tail-edits.in-progress` is enabled.
    pub cache: Option<EditsCache>,
    /// Segments that were closed because the disk failed, with the error that it reported.
    pub failed_segments: BTreeMap<TxId, String>,
    /// Damaged finalized segments. They are not recorded on disk; after a restart, the next check
    /// detects the damage again.
    pub damaged_segments: BTreeMap<SegmentFile, SegmentDamage>,
    /// Set when a sync failed and the damage could not be confined to one segment: the journal
    /// accepts no more changes until the process restarts.
    pub out_of_service: Option<String>,
    /// Whether the writer has stopped using the open segment.
    is_excluded: bool,
    /// What is known about the content of closed segments.
    tails: BTreeMap<SegmentFile, Survey>,
}

/// The segment being written.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct OpenSegment {
    /// The first transaction of the segment.
    pub first: TxId,
    /// The layout version in the segment's header.
    pub layout_version: LayoutVersion,
    /// The last transaction written.
    pub last: Option<TxId>,
    /// The last transaction synced. Any transactions between this one and `last` are already on a
    /// quorum.
    pub last_synced: Option<TxId>,
}

impl OpenSegment {
    /// Returns the transaction that must come next.
    pub fn next_txid(&self) -> TxId {
        self.last.map_or(self.first, TxId::next)
    }

    /// Returns the last transaction written or, if the segment is empty, the transaction before the
    /// segment.
    pub(crate) fn written_up_to(&self) -> TxId {
        self.next_txid().previous()
    }
}

impl State {
    /// A value lower than the serial number of any request.
    pub const NO_SERIAL: i64 = -1;

    /// Creates the state of a journal whose directory was just read.
    pub fn new(
        directory: PathBuf,
        contents: Contents,
        reserve_bytes: u64,
        cache: Option<EditsCache>,
    ) -> Self {
        Self {
            directory,
            reserve_bytes,
            info: contents.info,
            last_promised_epoch: contents.last_promised_epoch,
            last_writer_epoch: contents.last_writer_epoch,
            committed_txid: contents.committed_txid,
            ipc_serial: Self::NO_SERIAL,
            open: None,
            last_opened: None,
            highest_written: TxId(0),
            segments: contents.segments.into(),
            cache,
            failed_segments: BTreeMap::new(),
            damaged_segments: BTreeMap::new(),
            out_of_service: None,
            is_excluded: false,
            tails: BTreeMap::new(),
        }
    }

    /// Returns the end of a segment, if it is known without reading the file.
    pub fn tail(&self, file: SegmentFile) -> Option<Tail> {
        match &self.open {
            Some(open) if file == SegmentFile::in_progress(open.first) => {
                Some(Tail { header: Some(open.layout_version), last: open.last })
            }
            _ => self.tails.get(&file).map(|survey| survey.intact),
        }
    }

    /// Caches the result of a scan, so that no file is read twice. The caller must hold the
    /// journal's owner lock; otherwise the file may have changed since the scan.
    pub fn remember_tail(&mut self, file: SegmentFile, tail: Tail) {
        self.remember_survey(file, Survey { intact: tail, defect: None });
    }

    /// Like [`remember_tail`](Self::remember_tail), for a file that may be damaged.
    pub fn remember_survey(&mut self, file: SegmentFile, survey: Survey) {
        if self.segments.contains(&file) {
            self.tails.insert(file, survey);
        }
    }

    /// Returns the damage that a scan has found in a segment.
    pub(super) fn defect(&self, file: SegmentFile) -> Option<Defect> {
        self.tails.get(&file)?.defect
    }

    /// Returns the last transaction that is known to be committed and that this node may serve.
    /// Finalized segments are committed, because a quorum acknowledged them or a recovery chose
    /// them. For the open segment, the writer reports the last committed transaction.
    pub fn committed_and_served(&self) -> Option<TxId> {
        let finished = self.segments.iter().rev().find_map(|file| file.last);
        let open = self.current_segment().and_then(|open| open.last.min(self.committed_txid));
        finished.max(open)
    }

    /// Whether a higher epoch was promised after the last segment started. The new writer may have
    /// replaced the end of that segment, and `committed_txid` may refer to the new writer's edits.
    pub(super) fn is_writer_superseded(&self) -> bool {
        self.last_promised_epoch > self.last_writer_epoch
    }

    /// Returns the open segment, unless its writer is superseded. A heartbeat with a higher epoch
    /// leaves the segment open.
    pub(super) fn current_segment(&self) -> Option<OpenSegment> {
        self.open.filter(|_| !self.is_writer_superseded())
    }

    /// Returns the last transaction that a tailing NameNode may read from the files. A node learns
    /// of a commit only with the next batch, so a node that is in sync includes its last batch.
    pub(super) fn served_to_standbys(&self) -> Option<TxId> {
        let open = self.current_segment().filter(|_| !self.is_excluded);
        let end = self.committed_and_served().max(open.and_then(|open| open.last));
        end.min(Some(self.highest_written))
    }

    /// Stops serving the edits that are not known to be committed, until the next segment starts.
    pub fn withhold_uncommitted(&mut self) {
        self.is_excluded = self.current_segment().is_some();
        self.forget_cached(self.committed_and_served().map_or(TxId(0), TxId::next));
    }

    /// Returns the number of transactions by which this node's log lags behind the last transaction
    /// known to be committed.
    pub fn lag_txns(&self) -> i64 {
        let committed = TxId::to_java(self.committed_txid);
        if committed == 0 { 0 } else { committed.saturating_sub(self.highest_written.0).max(0) }
    }

    /// Applies an effect that became durable.
    ///
    /// # Panics
    /// If the effect breaks an invariant of the acceptor: that is a bug, and continuing could lose
    /// an acknowledged edit.
    pub fn commit(&mut self, effect: &Effect, outcome: Outcome) {
        match effect {
            Effect::NoteIpcSerial(serial) => self.ipc_serial = *serial,
            Effect::NoteHighestWritten(txid) => self.highest_written = *txid,
            Effect::PromiseEpoch(epoch) => self.promise(*epoch),
            Effect::SetWriterEpoch(epoch) => {
                assert!(
                    *epoch <= self.last_promised_epoch,
                    "the writer epoch is higher than the promised epoch"
                );
                self.last_writer_epoch = *epoch;
            }
            Effect::SetCommittedTxId(txid) => self.committed_txid = Some(*txid),
            Effect::OpenSegment { first, layout_version } => {
                self.open_segment(*first, *layout_version);
            }
            Effect::Append { first, last, records, sync } => {
                self.append(*first, *last, *sync);
                if let (Some(cache), Some(open)) = (&mut self.cache, &self.open) {
                    cache.store(records.clone(), *first, *last, open.layout_version);
                }
            }
            Effect::AbortSegment | Effect::CloseSegment => self.close_segment(),
            Effect::FinalizeSegment { first, last } => self.finalize_segment(*first, *last),
            Effect::MoveAsideEmpty(file) | Effect::MoveAsideStale(file) => self.forget(*file),
            Effect::InstallDownload { first, .. } => {
                self.forget(SegmentFile::in_progress(*first));
                self.segments.insert(SegmentFile::in_progress(*first));
                self.failed_segments.remove(first);
                self.forget_cached(*first);
            }
            Effect::InstallSynced { first, last } => {
                assert!(
                    self.segments.overlapping(*first, *last).is_none(),
                    "finalized segments overlap"
                );
                self.segments.insert(SegmentFile::finalized(*first, *last));
            }
            Effect::NoteDamaged { file, damage } => {
                self.damaged_segments.insert(*file, damage.clone());
            }
            Effect::NoteSound(file) => drop(self.damaged_segments.remove(file)),
            Effect::ReplaceDamaged { first, last, .. } => {
                let file = SegmentFile::finalized(*first, *last);
                let known = self.damaged_segments.remove(&file).is_some();
                assert!(known, "replaced a segment that was not marked as damaged");
                self.forget_tail(file);
            }
            Effect::DeletePaxos(_) | Effect::WritePaxos(_) | Effect::FinalizeUpgrade => {}
            Effect::Purge { .. } | Effect::PreUpgrade => {
                self.relist(reloaded(outcome).segments.into());
            }
            Effect::Discard { from } => {
                self.relist(reloaded(outcome).segments.into());
                self.cut_before(*from);
            }
            Effect::Format { .. } | Effect::Rejoin(_) => self.reset(reloaded(outcome)),
            Effect::Upgrade(_) => self.exchange(reloaded(outcome)),
            Effect::Rollback => {
                self.exchange(reloaded(outcome));
                self.rewind();
            }
        }
    }

    /// Records that the open segment could not be written. Unsynced transactions no longer count as
    /// part of the segment, even if the file still contains them. A quorum has those transactions,
    /// so they are not lost.
    pub fn segment_failed(&mut self, reason: &str, fault: SegmentFault) {
        if let Some(open) = &mut self.open {
            open.last = open.last_synced;
            self.highest_written = self.highest_written.min(open.written_up_to());
            if !fault.still_open {
                self.failed_segments.insert(open.first, reason.to_owned());
                self.close_segment();
            }
        }
        if !fault.tail_restored {
            self.out_of_service.get_or_insert_with(|| reason.to_owned());
        }
    }

    /// Replaces the list of edits files, and drops the cached information about removed files. The
    /// cached ends of in-progress files are dropped too, because a failed attempt to start a
    /// segment may have truncated its file.
    pub fn relist(&mut self, segments: SegmentFiles) {
        self.segments.replace(segments);
        let Self { tails, segments, failed_segments, damaged_segments, .. } = self;
        damaged_segments.retain(|file, _| segments.contains(file));
        tails.retain(|file, _| !file.is_in_progress() && segments.contains(file));
        failed_segments.retain(|first, _| segments.contains(&SegmentFile::in_progress(*first)));
    }

    fn promise(&mut self, epoch: Epoch) {
        assert!(epoch >= self.last_promised_epoch, "the promised epoch decreased");
        if epoch > self.last_promised_epoch {
            self.ipc_serial = Self::NO_SERIAL;
            self.last_promised_epoch = epoch;
            self.withhold_uncommitted();
        }
    }

    fn open_segment(&mut self, first: TxId, layout_version: LayoutVersion) {
        assert!(self.open.is_none(), "another segment is already open");
        self.forget(SegmentFile::in_progress(first));
        self.segments.insert(SegmentFile::in_progress(first));
        self.failed_segments.remove(&first);
        self.cut_before(first);
        self.last_opened = Some(first);
        self.open = Some(OpenSegment { first, layout_version, last: None, last_synced: None });
    }

    fn append(&mut self, first: TxId, last: TxId, sync: bool) {
        let Some(open) = &mut self.open else {
            unreachable!("cannot append because no segment is open")
        };
        assert!(
            first == open.next_txid() && last >= first,
            "the batch would leave a gap in the log"
        );
        open.last = Some(last);
        if sync {
            open.last_synced = Some(last);
        }
        self.highest_written = last;
    }

    fn close_segment(&mut self) {
        self.is_excluded = false;
        if let Some(open) = self.open.take() {
            let tail = Tail { header: Some(open.layout_version), last: open.last };
            self.remember_tail(SegmentFile::in_progress(open.first), tail);
        }
    }

    fn finalize_segment(&mut self, first: TxId, last: TxId) {
        let tail = self.tails.get(&SegmentFile::in_progress(first)).copied();
        self.forget(SegmentFile::in_progress(first));
        self.failed_segments.remove(&first);
        let file = SegmentFile::finalized(first, last);
        assert!(self.segments.overlapping(first, last).is_none(), "finalized segments overlap");
        self.segments.insert(file);
        if let Some(tail) = tail {
            self.remember_tail(file, tail.intact);
        }
    }

    fn forget(&mut self, file: SegmentFile) {
        self.segments.remove(&file);
        self.damaged_segments.remove(&file);
        self.forget_tail(file);
    }

    pub(super) fn forget_tail(&mut self, file: SegmentFile) {
        self.tails.remove(&file);
    }

    /// Moves the end of the log back to just before `txid`, so that `txid` is no longer served to
    /// readers.
    fn cut_before(&mut self, txid: TxId) {
        self.highest_written = self.highest_written.min(txid.previous());
        self.forget_cached(txid);
    }

    fn forget_cached(&mut self, from: TxId) {
        if let Some(cache) = &mut self.cache {
            cache.forget_from(from);
        }
    }

    /// Restricts readers to finalized segments after a rollback. Later transactions become visible
    /// with the next recovery.
    fn rewind(&mut self) {
        self.highest_written =
            self.segments.iter().filter_map(|file| file.last).max().unwrap_or(TxId(0));
        self.cache = self.cache.as_ref().map(EditsCache::emptied);
    }

    /// Replaces the whole state after a format or a rejoin.
    fn reset(&mut self, contents: Contents) {
        let cache = self.cache.as_ref().map(EditsCache::emptied);
        let directory = self.directory.clone();
        self.replace_with(Self::new(directory, contents, self.reserve_bytes, cache));
    }

    /// Replaces this state with `fresh`, without resetting the change counter of the segment list.
    pub fn replace_with(&mut self, fresh: Self) {
        let mut segments = std::mem::take(&mut self.segments);
        segments.replace(fresh.segments);
        *self = Self { segments, ..fresh };
    }

    /// Reloads the state from the directory after an upgrade or a rollback, without lowering the
    /// promised epoch.
    fn exchange(&mut self, contents: Contents) {
        self.info = contents.info;
        self.last_promised_epoch = self.last_promised_epoch.max(contents.last_promised_epoch);
        self.last_writer_epoch = self.last_writer_epoch.max(contents.last_writer_epoch);
        self.committed_txid = contents.committed_txid;
        self.tails.clear();
        self.damaged_segments.clear();
        self.relist(contents.segments.into());
    }
}

/// Returns the directory as it is after an effect that changes all of it.
fn reloaded(outcome: Outcome) -> Contents {
    let Outcome::Reloaded(contents) = outcome else {
        unreachable!("the directory was not read again after it had changed")
    };
    contents
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::engine::fixture::{Given, cut_back, file, namespace, records, storage, tail};

    fn commit(state: &mut State, effect: &Effect) {
        state.commit(effect, Outcome::Done);
    }

    fn append(first: i64, last: i64, sync: bool) -> Effect {
        let records = records(first..=last, 1);
        Effect::Append { first: TxId(first), last: TxId(last), records, sync }
    }

    #[test]
    #[should_panic(expected = "the promised epoch decreased")]
    fn promised_epoch_never_decreases() {
        commit(&mut Given::formatted().promised(3).state(), &Effect::PromiseEpoch(Epoch(2)));
    }

    #[test]
    fn jn_047_only_a_higher_promise_resets_the_ipc_serial() {
        for (epoch, serial) in [(3, 9), (4, State::NO_SERIAL)] {
            let mut state = Given::formatted().promised(3).serial(9).state();
            commit(&mut state, &Effect::PromiseEpoch(Epoch(epoch)));
            assert_eq!(state, Given::formatted().promised(epoch).serial(serial).state());
        }
    }

    #[test]
    #[should_panic(expected = "the writer epoch is higher than the promised epoch")]
    fn writer_epoch_never_exceeds_the_promised_epoch() {
        commit(&mut Given::formatted().promised(3).state(), &Effect::SetWriterEpoch(Epoch(4)));
    }

    #[test]
    #[should_panic(expected = "a gap in the log")]
    fn the_next_txid_is_the_last_plus_one() {
        commit(&mut Given::written_by(1).open(1, 5).state(), &append(7, 7, true));
    }

    #[test]
    #[should_panic(expected = "finalized segments overlap")]
    fn finalized_ranges_are_disjoint() {
        let mut state = Given::written_by(1).files([file(5, 9), file(1, None)]).state();
        commit(&mut state, &Effect::FinalizeSegment { first: TxId(1), last: TxId(5) });
    }

    #[test]
    #[should_panic(expected = "another segment is already open")]
    fn at_most_one_segment_is_open() {
        let first = TxId(6);
        let layout_version = LayoutVersion::CURRENT;
        let mut state = Given::written_by(1).open(1, 5).state();
        commit(&mut state, &Effect::OpenSegment { first, layout_version });
    }

    #[test]
    fn jn_074_later_sync_covers_earlier_unsynced_batches() {
        let mut state = Given::written_by(1).open(1, None).state();
        let synced = |state: &State| state.open.unwrap().last_synced;
        commit(&mut state, &append(1, 2, false));
        assert_eq!((synced(&state), state.highest_written), (None, TxId(2)));
        commit(&mut state, &append(3, 4, true));
        assert_eq!((synced(&state), state.highest_written), (Some(TxId(4)), TxId(4)));
    }

    #[test]
    fn failed_segment_ends_at_its_last_sync_and_the_journal_stays_in_service() {
        let mut state = Given::written_by(1).open(1, 5).state();
        commit(&mut state, &append(6, 7, false));
        state.segment_failed("EIO", cut_back());
        let expected = Given::written_by(1).open(1, 5).with(|state| {
            state.open = None;
            state.failed_segments.insert(TxId(1), "EIO".into());
            state.remember_tail(file(1, None), tail(5));
        });
        assert_eq!(state, expected.state());
        commit(
            &mut state,
            &Effect::OpenSegment { first: TxId(6), layout_version: LayoutVersion::CURRENT },
        );
        assert_eq!(state.failed_segments.len(), 1, "the old file is still not to be written");
    }

    #[test]
    fn jn_075_batch_that_never_reached_the_file_may_be_retried() {
        let mut state = Given::written_by(1).open(1, 5).state();
        commit(&mut state, &append(6, 7, false));
        let fault = SegmentFault { tail_restored: true, still_open: true };
        state.segment_failed("ENOSPC", fault);
        assert_eq!(state, Given::written_by(1).open(1, 5).state());
    }

    #[test]
    fn failed_truncation_takes_the_journal_out_of_service_permanently() {
        let mut state = Given::written_by(1).open(1, 5).state();
        let lost = SegmentFault { tail_restored: false, still_open: false };
        state.segment_failed("EIO", lost);
        state.segment_failed("later", lost);
        assert_eq!(state.out_of_service.as_deref(), Some("EIO"));
        assert_eq!(state.open, None);
    }

    #[test]
    fn failure_invalidates_cached_scans_of_in_progress_files() {
        let one = file(1, 4);
        let open = file(5, None);
        let given = || Given::written_by(1).known(one, tail(4));
        let mut state = given().known(open, tail(5)).state();
        state.relist([one, open].into());
        assert_eq!(state, given().files([open]).state());
    }

    #[test]
    fn cached_scans_of_removed_files_are_dropped() {
        let mut state = Given::written_by(1).known(file(1, None), tail(5)).state();
        state.failed_segments.insert(TxId(1), "EIO".into());
        let contents = Contents { segments: [file(6, None)].into(), ..Contents::default() };
        let purge = Effect::Purge { min_to_keep: TxId(6), last_opened: None };
        state.commit(&purge, Outcome::Reloaded(contents));
        assert_eq!(state, Given::written_by(1).files([file(6, None)]).state());
        state.remember_tail(file(1, None), tail(5));
        assert_eq!(state.tail(file(1, None)), None);
    }

    #[test]
    fn installed_download_is_scanned_before_it_is_trusted() {
        let mut state = Given::written_by(1).known(file(1, None), tail(5)).cached(1, 5).state();
        commit(&mut state, &Effect::InstallDownload { first: TxId(1), epoch: Epoch(1) });
        assert_eq!(state.tail(file(1, None)), None);
        let cache = state.cache.unwrap();
        assert_eq!(cache.size_bytes(), 0, "the cache may hold another writer's edits");
    }

    #[test]
    fn jn_055_formatting_resets_all_state() {
        let given = Given::written_by(3).serial(9).committed(5).open(1, 5).cached(1, 5);
        let mut state = given.state();
        let contents = Contents { info: Some(namespace()), ..Contents::default() };
        let format = Effect::Format { info: namespace(), force: true };
        state.commit(&format, Outcome::Reloaded(contents));
        let emptied = Given::formatted().cached(1, 5).with(|state| {
            state.cache = state.cache.as_ref().map(EditsCache::emptied);
        });
        assert_eq!(state, emptied.state());
    }

    #[test]
    fn jn_106_an_upgrade_keeps_log_and_epochs() {
        let given = || Given::written_by(2).promised(3).committed(9).files([file(1, 9)]).highest(9);
        let mut state = given().state();
        let contents = Contents {
            info: Some(storage(-68, 77)),
            last_promised_epoch: Epoch(1),
            committed_txid: Some(TxId(9)),
            segments: [file(1, 9)].into(),
            ..Contents::default()
        };
        state.commit(&Effect::Upgrade(storage(-68, 77)), Outcome::Reloaded(contents));
        let upgraded = given().with(|state| state.info = Some(storage(-68, 77)));
        assert_eq!(state, upgraded.state());
    }

    #[test]
    #[should_panic = "was not read again"]
    fn a_rollback_must_report_the_new_contents() {
        commit(&mut Given::formatted().state(), &Effect::Rollback);
    }

    #[test]
    fn lag_counts_committed_edits_that_are_missing_locally() {
        for (committed, highest, lag) in [(9, 4, 5), (4, 9, 0), (0, 0, 0)] {
            let state = Given::written_by(1).committed(committed).highest(highest).state();
            assert_eq!(state.lag_txns(), lag);
        }
        assert_eq!(Given::formatted().state().lag_txns(), 0);
    }
}
