use crate::engine::decision::{Stop, decide};
use crate::engine::{Decision, Facts, Query, Refusal, State, check, segments};
use crate::types::{Epoch, LayoutVersion, SegmentFile, TxId};

/// The log segments of a journal on one node (`RemoteEditLogManifest`).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Manifest {
    /// The segments, oldest first. An in-progress segment comes last.
    pub logs: Vec<ManifestEntry>,
    /// The last transaction that is known to be committed on the node.
    pub committed_txid: Option<TxId>,
}

/// One segment (`RemoteEditLog`).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ManifestEntry {
    /// The first transaction.
    pub start: TxId,
    /// The last transaction. For an empty in-progress segment, the transaction before `start`.
    pub end: Option<TxId>,
    /// Whether the segment is in progress.
    pub in_progress: bool,
}

impl ManifestEntry {
    /// Formats the range as Hadoop does.
    fn range(&self) -> String {
        format!("[{},{}]", self.start, TxId::to_java(self.end))
    }
}

/// `Journal.getEditLogManifest`: the segments that contain `since` or come after it. The range of a
/// finalized segment is taken from its file name.
pub fn manifest(
    state: &State,
    facts: &Facts,
    since: TxId,
    in_progress_ok: bool,
) -> Decision<Manifest> {
    decide(state, |draft| {
        check::formatted(draft)?;
        let mut logs = Vec::new();
        for file in state.segments.not_before(since) {
            logs.extend(entry(state, facts, file, in_progress_ok)?);
        }
        logs.retain(|log| log.start >= since || log.end.is_some_and(|end| since <= end));
        // Readers may read the in-progress segment up to this transaction, regardless of where its
        // file ends.
        if let Some(open) = logs.iter_mut().find(|log| log.in_progress) {
            open.end = Some(state.highest_written);
        }
        disjoint(&logs)?;
        let mut manifest = Manifest { logs, committed_txid: draft.committed };
        if state.is_writer_superseded() {
            withhold_in_progress(&mut manifest, since);
        }
        Ok(manifest)
    })
}

/// Keeps a standby from reading a superseded writer's in-progress segment, which the standby would
/// trust up to the committed transaction. The segment stays listed for a reader that starts at or
/// before it, because a rejoining peer and the tools must know that it exists. Only its first
/// transaction then counts as committed, which is the same whichever NameNode wrote it.
fn withhold_in_progress(manifest: &mut Manifest, since: TxId) {
    manifest.logs.retain(|log| !log.in_progress || since <= log.start);
    if let Some(log) = manifest.logs.iter().find(|log| log.in_progress) {
        manifest.committed_txid = manifest.committed_txid.min(Some(log.start));
    }
}

/// Returns the manifest entry of a segment, or `None` if readers must not use the segment:
///
/// - A stale in-progress segment is omitted. Hadoop's JournalNode lists it as overlapping the later
///   segments, and then rejects its own manifest.
/// - An in-progress segment with an unreadable header is omitted.
fn entry(
    state: &State,
    facts: &Facts,
    file: SegmentFile,
    in_progress_ok: bool,
) -> Result<Option<ManifestEntry>, Stop> {
    let start = file.first;
    let in_progress = file.is_in_progress();
    if !in_progress {
        return Ok(Some(ManifestEntry { start, end: file.last, in_progress }));
    }
    if !in_progress_ok || segments::is_stale(state, file) {
        return Ok(None);
    }
    let tail = match segments::tail(state, facts, file) {
        Ok(tail) => tail,
        Err(Stop::Ask(query)) => return Err(Stop::Ask(query)),
        Err(Stop::Fail(_)) => return Ok(None),
    };
    let is_readable = tail.header.is_some_and(LayoutVersion::is_readable);
    Ok(is_readable.then_some(ManifestEntry { start, end: tail.last, in_progress }))
}

/// Refuses overlapping entries, which the constructor of `RemoteEditLogManifest` rejects.
fn disjoint(logs: &[ManifestEntry]) -> Result<(), Refusal> {
    for pair in logs.windows(2) {
        if let [previous, next] = pair
            && Some(next.start) <= previous.end
        {
            let previous = previous.range();
            let next = next.range();
            return Err(Refusal::ManifestOverlap { previous, next });
        }
    }
    Ok(())
}

/// `Journal.getJournalState`.
pub fn journal_state(state: &State) -> Decision<Epoch> {
    decide(state, |draft| check::formatted(draft).map(|_| draft.promised))
}

/// `Journal.isFormatted`.
pub fn is_formatted(state: &State, _: &Facts) -> Decision<bool> {
    Decision::Act { effects: Vec::new(), answer: Ok(state.info.is_some()) }
}

/// `Journal.getJournalCTime`. The value is read from disk.
pub fn journal_c_time(state: &State, facts: &Facts) -> Decision<i64> {
    decide(state, |draft| {
        let info = facts.version(Query::CurrentVersion)?;
        let directory = draft.state.directory.clone();
        Ok(info.ok_or(Refusal::NoVersionFile { directory })?.c_time)
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::engine::fixture::{Given, decided, facts, file, not_found, storage, tail};
    use crate::engine::{Answer, Query, ScanTarget, SegmentDamage, Tail};

    fn entry_of(start: i64, end: i64, in_progress: bool) -> ManifestEntry {
        ManifestEntry { start: TxId(start), end: Some(TxId(end)), in_progress }
    }

    fn listing<const N: usize>(logs: [ManifestEntry; N], committed: Option<i64>) -> Manifest {
        Manifest { logs: logs.to_vec(), committed_txid: committed.map(TxId) }
    }

    fn ask(state: &State, facts: &Facts, since: i64, in_progress_ok: bool) -> Decision<Manifest> {
        manifest(state, facts, TxId(since), in_progress_ok)
    }

    #[test]
    fn a_superseded_writers_segment_is_never_listed_as_committed() {
        let state = Given::written_by(1).open(5, 9).promised(2).committed(20).state();
        let listed = |since| manifest(&state, &Facts::default(), TxId(since), true);
        let entry = ManifestEntry { start: TxId(5), end: Some(TxId(9)), in_progress: true };
        decided(&state, listed(5))
            .answers(Manifest { logs: vec![entry], committed_txid: Some(TxId(5)) });
        decided(&state, listed(6))
            .answers(Manifest { logs: vec![], committed_txid: Some(TxId(20)) });
    }

    #[test]
    fn in_progress_copy_of_a_finalized_segment_is_not_listed() {
        let files = [file(1, 4), file(5, None), file(5, 9)];
        let state = Given::written_by(1).files(files).highest(9).state();
        let facts = facts([(file(5, None), tail(7))]);
        let expected = listing([entry_of(1, 4, false), entry_of(5, 9, false)], None);
        decided(&state, ask(&state, &facts, 1, true)).answers(expected).changes_nothing();
    }

    #[test]
    fn jn_045_an_unformatted_journal_has_no_manifest() {
        let state = Given::unformatted().state();
        decided(&state, ask(&state, &Facts::default(), 1, false))
            .fails("JournalNotFormattedException", "not formatted")
            .changes_nothing();
    }

    #[test]
    fn jn_095_097_manifest_lists_finalized_segments_from_the_requested_txid() {
        let given = || Given::written_by(1).files([file(1, 4), file(5, 9)]).open(10, 12);
        let one = entry_of(1, 4, false);
        let five = entry_of(5, 9, false);
        for (since, expected) in [
            (0, listing([one, five], None)),
            (1, listing([one, five], None)),
            (4, listing([one, five], None)),
            (5, listing([five], None)),
            (9, listing([five], None)),
            (10, listing([], None)),
        ] {
            let state = given().state();
            decided(&state, ask(&state, &Facts::default(), since, false))
                .answers(expected.clone())
                .changes_nothing();
            let state = given().committed(8).state();
            decided(&state, ask(&state, &Facts::default(), since, false))
                .answers(Manifest { committed_txid: Some(TxId(8)), ..expected })
                .changes_nothing();
        }
    }

    #[test]
    fn jn_096_in_progress_segment_is_listed_last_up_to_the_highest_readable_txid() {
        let state = Given::written_by(1).files([file(1, 4)]).open(5, 9).state();
        let open = entry_of(5, 9, true);
        decided(&state, ask(&state, &Facts::default(), 1, true))
            .answers(listing([entry_of(1, 4, false), open], None))
            .changes_nothing();
        decided(&state, ask(&state, &Facts::default(), 7, true))
            .answers(listing([open], None))
            .changes_nothing();
        let state = Given::written_by(1).files([file(1, 4)]).highest(4).open(5, None).state();
        decided(&state, ask(&state, &Facts::default(), 5, true))
            .answers(listing([entry_of(5, 4, true)], None))
            .changes_nothing();
    }

    #[test]
    fn earlier_in_progress_segment_left_by_a_crash_is_not_listed() {
        let killed = || Given::written_by(1).known(file(1, None), tail(3));
        let back_at_the_next_roll = killed().open(6, 8).highest(8);
        let mended_from_there = killed().files([file(6, 9)]).highest(9);
        let next_writer_is_dead = killed().known(file(6, None), tail(8)).highest(8);
        for (given, listed) in [
            (back_at_the_next_roll, entry_of(6, 8, true)),
            (mended_from_there, entry_of(6, 9, false)),
            (next_writer_is_dead, entry_of(6, 8, true)),
        ] {
            let state = given.state();
            for since in [1, 3, 6] {
                decided(&state, ask(&state, &Facts::default(), since, true))
                    .answers(listing([listed], None))
                    .changes_nothing();
            }
        }
    }

    #[test]
    fn jn_098_an_unreadable_segment_in_progress_is_left_out() {
        let one = entry_of(1, 4, false);
        let state = Given::written_by(1).files([file(1, 4), file(5, None)]).highest(4).state();
        let scan = Query::Scan(ScanTarget::Segment(file(5, None)));
        let asked = ask(&state, &Facts::default(), 1, true);
        assert_eq!(asked, Decision::Ask(scan.clone()));
        for header in [None, Some(LayoutVersion(-68)), Some(LayoutVersion(-15))] {
            let facts = facts([(file(5, None), Tail { header, last: Some(TxId(7)) })]);
            decided(&state, ask(&state, &facts, 1, true))
                .answers(listing([one], None))
                .changes_nothing();
        }
        let mut failed = Facts::default();
        failed.learn(scan, Err(not_found()));
        decided(&state, ask(&state, &failed, 1, true))
            .answers(listing([one], None))
            .changes_nothing();
        for version in [-67, -16] {
            let header = Some(LayoutVersion(version));
            let facts = facts([(file(5, None), Tail { header, last: Some(TxId(7)) })]);
            decided(&state, ask(&state, &facts, 1, true))
                .answers(listing([one, entry_of(5, 4, true)], None))
                .changes_nothing();
        }
    }

    #[test]
    fn a_damaged_segment_is_still_listed() {
        let damage = SegmentDamage { what: "at byte 81".into() };
        let state = Given::written_by(1)
            .files([file(1, 4), file(5, 9), file(10, 12)])
            .damaged(file(5, 9), damage)
            .state();
        let Decision::Act { answer, .. } = ask(&state, &Facts::default(), 1, false) else {
            panic!("it needs no facts");
        };
        let starts: Vec<i64> = answer.unwrap().logs.iter().map(|log| log.start.0).collect();
        assert_eq!(starts, [1, 5, 10]);
    }

    #[test]
    fn jn_098_overlapping_files_are_refused() {
        let state = Given::written_by(1).files([file(1, 6), file(5, 9)]).state();
        decided(&state, ask(&state, &Facts::default(), 1, false))
            .fails("IllegalStateException", "Invalid log manifest (log [5,9] overlaps [1,6])")
            .changes_nothing();
    }

    fn current(info: Option<crate::types::StorageInfo>) -> Facts {
        let mut facts = Facts::default();
        facts.learn(Query::CurrentVersion, Ok(Answer::Version(info)));
        facts
    }

    #[test]
    fn jn_052_journal_state_reports_the_promised_epoch() {
        let state = Given::formatted().promised(7).state();
        decided(&state, journal_state(&state)).answers(Epoch(7)).changes_nothing();
        let state = Given::unformatted().state();
        decided(&state, journal_state(&state))
            .fails("JournalNotFormattedException", "not formatted")
            .changes_nothing();
    }

    #[test]
    fn jn_109_the_c_time_is_the_one_on_disk() {
        let state = Given::formatted().state();
        let asked = journal_c_time(&state, &Facts::default());
        assert_eq!(asked, Decision::Ask(Query::CurrentVersion));
        let facts = current(Some(storage(-67, 77)));
        decided(&state, journal_c_time(&state, &facts)).answers(77).changes_nothing();
        for given in [Given::formatted(), Given::unformatted()] {
            let state = given.state();
            decided(&state, journal_c_time(&state, &current(None)))
                .fails("FileNotFoundException", "/jn/ns1/current/VERSION (No such file")
                .changes_nothing();
        }
    }
}
