//! Serves the newest transactions to readers, from the cache if possible and otherwise from the
//! edits files. Like the rest of the engine, this module does no I/O: it decides which files may be
//! read and how far, and the I/O layer reads them.

mod from_disk;
mod last_batch;

use std::time::Duration;

use from_disk::from_disk;

use super::cache::{CacheMiss, CachedEdits, EditsCache};
use super::decision::{Stop, decide};
use super::{Decision, Facts, Fault, Refusal, State};
use crate::types::TxId;

pub use super::decision::EditsQuery;
pub use last_batch::{CommitVerdict, LastBatch};

/// `Journal.getJournaledEdits`. The cache holds only durable edits. Edits that are not
/// cached are read from the files, unless the standby would catch up sooner after a cache miss
/// ([`TailPeriod`]). While `withheld` is the last batch, only committed edits are served.
pub fn journaled_edits(
    state: &State,
    facts: &Facts,
    since: TxId,
    max: u32,
    pace: TailPeriod,
    withheld: Option<LastBatch>,
) -> Decision<(CachedEdits, EditsSource)> {
    decide(state, |_| {
        let cache = state.cache.as_ref().ok_or(Refusal::CacheDisabled)?;
        let highest = state.highest_written;
        if since == highest.next() {
            return Ok((CachedEdits::default(), EditsSource::Nowhere));
        }
        if since > highest {
            return Err(Refusal::NewerTxnId { highest, since }.into());
        }
        if max == 0 {
            return Err(Refusal::BadMaxTxns(max).into());
        }
        let is_withheld = withheld.is_some() && withheld == LastBatch::of(state);
        let max = if is_withheld { max.min(count_committed(state, since)?) } else { max };
        let miss = match cached(cache, since, max)? {
            Ok(edits) => return Ok((edits, EditsSource::Cache)),
            Err(miss) => miss,
        };
        let end =
            if is_withheld { state.committed_and_served() } else { state.served_to_standbys() };
        let Some(end) = end.filter(|end| since <= *end) else {
            return Err(miss.into());
        };
        let rest = end.0.saturating_sub(since.0).saturating_add(1) as u64;
        if !pace.keeps_up(rest, u64::from(max)) {
            return Err(miss.into());
        }
        match from_disk(state, facts, since, end, max)? {
            // The files may have returned fewer transactions than requested, so check again.
            Some(edits) if pace.keeps_up(rest, u64::from(edits.count)) => {
                Ok((edits, EditsSource::Disk))
            }
            _ => Err(miss.into()),
        }
    })
}

/// Returns the number of committed transactions from `since` on. If there are none, the result is a
/// cache miss, because an empty response would make the reader discard the other nodes' edits.
fn count_committed(state: &State, since: TxId) -> Result<u32, Refusal> {
    let Some(end) = state.committed_and_served().filter(|end| since <= *end) else {
        let text = format!("txn ID {since} is not known to be committed on this JournalNode.");
        return Err(Refusal::CacheMiss { text, missed_by_txns: 0 });
    };
    Ok(u32::try_from(end.0.saturating_sub(since.0).saturating_add(1)).unwrap_or(u32::MAX))
}

/// Returns the cached edits, or a cache miss that says how far `since` is from the cached range. If
/// the cache ends before `since`, Hadoop's JournalNode reports that there are no new edits, which
/// makes a standby wait for the next batch. This function reports a miss instead.
fn cached(cache: &EditsCache, since: TxId, max: u32) -> Result<Result<CachedEdits, Refusal>, Stop> {
    match cache.retrieve(since, max) {
        Ok(edits) if edits.count > 0 => Ok(Ok(edits)),
        Ok(_) => {
            let text = format!(
                "Cache ends before txn ID {since}, which was not written to this JournalNode."
            );
            Ok(Err(Refusal::CacheMiss { text, missed_by_txns: 0 }))
        }
        Err(CacheMiss::Missed { text, by_txns }) => {
            Ok(Err(Refusal::CacheMiss { text, missed_by_txns: by_txns }))
        }
        Err(malformed @ CacheMiss::Malformed { .. }) => {
            let message = malformed.to_string();
            Err(Fault { java_class: "java.io.IOException", message }.into())
        }
    }
}

/// The maximum extra time that a standby may take to catch up when edits are served from disk over
/// RPC, compared with streaming whole segments.
const MAX_CATCH_UP_DELAY: Duration = Duration::from_secs(10);

/// The interval at which standbys request edits (`dfs.ha.tail-edits.period`).
///
/// A NameNode fetches one response per period, of at most 5000 transactions
/// (`dfs.ha.tail-edits.qjm.rpc.max-txns`), and then sleeps, no matter how far behind it is
/// (`EditLogTailer.doWork`). After a cache miss, it streams all available edits in one round
/// (`QuorumJournalManager.selectInputStreams`). A successful response can therefore be worse than a
/// miss. With the default period of 60 s, a standby that is far behind, or whose active NameNode
/// writes more than 83 transactions per second, would never catch up.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TailPeriod(
    /// The time between two requests from a standby.
    pub Duration,
);

impl TailPeriod {
    /// Whether a standby that is `rest` transactions behind, and receives `per_answer` transactions
    /// per response, catches up soon enough. If one response holds them all, there is no delay.
    ///
    /// A standby that lags further gets a cache miss and catches up by streaming. Responses from
    /// disk therefore never delay the standby by more than `MAX_CATCH_UP_DELAY`, no matter how much
    /// is written in the meantime.
    fn keeps_up(self, rest: u64, per_answer: u64) -> bool {
        let answers = rest.div_ceil(per_answer.max(1));
        let periods = u32::try_from(answers.saturating_sub(1)).unwrap_or(u32::MAX);
        self.0.checked_mul(periods).is_some_and(|wait| wait <= MAX_CATCH_UP_DELAY)
    }
}

/// The source of the edits in a response.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum EditsSource {
    /// There are no new edits to return.
    Nowhere,
    /// The cache.
    Cache,
    /// The edits files.
    Disk,
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::engine::fixture::{Given, decided, file, records};
    use crate::engine::{Answer, EditsQuery, Effect, Query, SegmentDamage};
    use crate::types::{Epoch, SegmentFile};

    const AT_ONCE: TailPeriod = TailPeriod(Duration::ZERO);

    const EVERY_MINUTE: TailPeriod = TailPeriod(Duration::from_secs(60));

    const HEADER: &[u8] = &[0xff, 0xff, 0xff, 0xbd, 0, 0, 0, 0];

    type Answered = Decision<(CachedEdits, EditsSource)>;

    fn ask(state: &State, since: i64, max: u32) -> Answered {
        journaled_edits(state, &Facts::default(), TxId(since), max, AT_ONCE, None)
    }

    fn log(range: std::ops::RangeInclusive<i64>) -> CachedEdits {
        let count = range.clone().count() as u32;
        CachedEdits { count, edit_log: [HEADER, &records(range, 1)].concat().into() }
    }

    /// Runs a request, answers its disk query with `edits`, and runs the request again in state
    /// `then`.
    fn given_by_the_files(
        asked: &State,
        then: &State,
        since: i64,
        max: u32,
        pace: TailPeriod,
        edits: CachedEdits,
    ) -> Answered {
        let mut facts = Facts::default();
        let decision = journaled_edits(asked, &facts, TxId(since), max, pace, None);
        let Decision::Ask(query) = decision else { panic!("asks nothing: {decision:?}") };
        facts.learn(query, Ok(Answer::Edits(edits)));
        journaled_edits(then, &facts, TxId(since), max, pace, None)
    }

    fn query(state: &State, since: i64, max: u32) -> EditsQuery {
        match ask(state, since, max) {
            Decision::Ask(Query::Edits(query)) => query,
            other => panic!("{other:?}"),
        }
    }

    fn missed(decision: &Answered) -> bool {
        matches!(decision, Decision::Act { answer: Err(failure), effects }
        if effects.is_empty() && failure.java_class().ends_with("$CacheMissException"))
    }

    /// Creates a journal with the finalized segments 1-4 and 5-9 and the open segment 10-12.
    /// Transactions 11 and 12 are cached, and all transactions are committed.
    fn three_segments() -> Given {
        Given::written_by(1)
            .files([file(1, 4), file(5, 9)])
            .open(10, 12)
            .cached(11, 12)
            .committed(12)
    }

    #[test]
    fn jn_100_error_for_a_disabled_cache_names_the_configuration_key() {
        let state = Given::written_by(1).open(1, 5).state();
        decided(&state, ask(&state, 1, 10))
            .fails("IOException", "dfs.ha.tail-edits.in-progress")
            .changes_nothing();
    }

    #[test]
    fn jn_101_next_txid_gets_an_empty_response_and_later_txids_an_error() {
        let state = Given::written_by(1).open(1, 5).cached(1, 5).state();
        decided(&state, ask(&state, 6, 10))
            .answers((CachedEdits::default(), EditsSource::Nowhere))
            .changes_nothing();
        decided(&state, ask(&state, 7, 10))
            .fails(
                "NewerTxnIdException",
                "Highest txn ID available in the journal is 5, but requested txns starting at 7.",
            )
            .changes_nothing();
    }

    #[test]
    fn jn_102_cache_hit_starts_at_the_requested_txid() {
        let state = Given::written_by(1).open(1, 5).cached(1, 5).state();
        decided(&state, ask(&state, 2, 3))
            .answers((log(2..=4), EditsSource::Cache))
            .changes_nothing();
    }

    #[test]
    fn jn_102_a_request_for_no_transactions_is_refused() {
        let state = Given::written_by(1).open(1, 5).cached(1, 5).state();
        decided(&state, ask(&state, 2, 0))
            .fails("IllegalArgumentException", "maxTxns must be at least 1")
            .changes_nothing();
    }

    #[test]
    fn jn_103_cache_miss_error_reports_its_distance() {
        let state = Given::written_by(1).open(5, 9).cached(5, 9).state();
        let miss = Refusal::CacheMiss {
            text: "Cache started at txn ID 5 but requested txns starting at 2.".into(),
            missed_by_txns: 3,
        };
        assert_eq!(ask(&state, 2, 10), Decision::Act { effects: vec![], answer: Err(miss.into()) });
        decided(&state, ask(&state, 2, 10))
            .fails("JournaledEditsCache$CacheMissException", "Cache started at")
            .changes_nothing();
    }

    #[test]
    fn reading_continues_while_the_journal_is_out_of_service() {
        let state = Given::written_by(1).open(1, 5).cached(1, 5).out_of_service().state();
        let decision = ask(&state, 5, 10);
        assert!(
            matches!(decision, Decision::Act { answer: Ok((edits, _)), .. } if edits.count == 1)
        );
    }

    #[test]
    fn uncached_edits_are_read_from_segments() {
        let state = three_segments().state();
        let open = SegmentFile::in_progress(TxId(10));
        for (since, max, segments) in [
            (1, 4, vec![file(1, 4)]),
            (2, 4, vec![file(1, 4), file(5, 9)]),
            (3, 99, vec![file(1, 4), file(5, 9), open]),
            (9, 1, vec![file(5, 9)]),
            (10, 99, vec![open]),
        ] {
            let query = query(&state, since, max);
            assert_eq!(query.segments, segments, "{since} {max}");
            assert_eq!((query.since, query.max), (TxId(since), max));
            assert_eq!((query.up_to, query.promised), (TxId(12), Epoch(1)));
        }
        let answer = given_by_the_files(&state, &state, 3, 99, AT_ONCE, log(3..=12));
        decided(&state, answer).answers((log(3..=12), EditsSource::Disk)).changes_nothing();
    }

    #[test]
    fn jn_103_edits_that_no_segment_contains_are_a_cache_miss() {
        let purged = Given::written_by(1).files([file(5, 9)]).open(10, 12).cached(11, 12).state();
        let text = "Cache started at txn ID 11 but requested txns starting at 4.";
        decided(&purged, ask(&purged, 4, 10))
            .fails("JournaledEditsCache$CacheMissException", text)
            .changes_nothing();
        let gap = Given::written_by(1).files([file(1, 4), file(7, 9)]).open(10, 12).cached(11, 12);
        let gap = gap.state();
        assert!(missed(&ask(&gap, 5, 10)));
        assert_eq!(query(&gap, 2, 99).segments, [file(1, 4)]);
    }

    #[test]
    fn a_damaged_segment_is_still_read() {
        let damage = SegmentDamage { what: "another digest".into() };
        let state = three_segments().damaged(file(5, 9), damage).state();
        assert_eq!(query(&state, 5, 2).segments, [file(5, 9)]);
    }

    #[test]
    fn a_stale_segment_in_progress_is_never_read() {
        let stale = || Given::written_by(1).files([file(1, 4), file(5, None)]).highest(9);
        let state = stale().cached(20, 21).state();
        assert!(missed(&ask(&state, 5, 10)));
        assert_eq!(query(&state, 4, 10).segments, [file(1, 4)]);
        // A stale segment is not read, even if the request starts right after its last transaction.
        let state = stale().open(10, 12).cached(12, 12).committed(11).state();
        assert!(missed(&ask(&state, 7, 10)));
        assert_eq!(query(&state, 4, 10).segments, [file(1, 4)]);
        assert_eq!(query(&state, 10, 10).segments, [file(10, None)]);
        // An open segment without transactions has nothing to read.
        let state = stale().highest(9).open(10, None).cached(20, 21).state();
        assert!(missed(&ask(&state, 9, 10)));
    }

    #[test]
    fn an_excluded_node_reads_the_files_only_up_to_the_committed_transaction() {
        let mut state = three_segments().committed(10).state();
        assert_eq!(query(&state, 3, 99).up_to, TxId(12));
        assert!(!missed(&ask(&state, 11, 99)));
        state.withhold_uncommitted();
        assert!(missed(&ask(&state, 11, 99)));
        assert_eq!(query(&state, 10, 99).up_to, TxId(10));
        // The node is excluded while it reads.
        let before = three_segments().committed(10).state();
        assert!(missed(&given_by_the_files(&before, &state, 10, 99, AT_ONCE, log(10..=12))));
    }

    #[test]
    fn a_withheld_batch_is_served_neither_from_the_cache_nor_from_the_files() {
        let state = three_segments().committed(11).state();
        let withheld = LastBatch::of(&state);
        let ask = |state: &State, since| {
            journaled_edits(state, &Facts::default(), TxId(since), 99, AT_ONCE, withheld)
        };
        decided(&state, ask(&state, 11)).answers((log(11..=11), EditsSource::Cache));
        assert!(missed(&ask(&state, 12)));
        let Decision::Ask(Query::Edits(query)) = ask(&state, 3) else { panic!("reads no file") };
        assert_eq!(query.up_to, TxId(11));
        let longer = Given::written_by(1).open(10, 13).cached(10, 13).committed(12).state();
        decided(&longer, ask(&longer, 12)).answers((log(12..=13), EditsSource::Cache));
    }

    #[test]
    fn a_new_writers_heartbeat_does_not_commit_the_old_writers_edits() {
        let mut state = three_segments().committed(10).state();
        for effect in [Effect::PromiseEpoch(Epoch(2)), Effect::SetCommittedTxId(TxId(20))] {
            state.commit(&effect, crate::engine::Outcome::Done);
        }
        assert!(missed(&ask(&state, 11, 99)));
        assert_eq!(query(&state, 3, 99).up_to, TxId(9));
        assert_eq!(state.committed_and_served(), Some(TxId(9)));
    }

    #[test]
    fn edits_missing_from_files_are_a_cache_miss() {
        let state = three_segments().state();
        let nothing = CachedEdits::default();
        assert!(missed(&given_by_the_files(&state, &state, 3, 9, AT_ONCE, nothing)));
        let mut facts = Facts::default();
        facts.learn(Query::Edits(query(&state, 3, 9)), Ok(Answer::Fetched));
        let decision = journaled_edits(&state, &facts, TxId(3), 9, AT_ONCE, None);
        decided(&state, decision)
            .fails("IOException", "is not a valid result for the query")
            .changes_nothing();
    }

    #[test]
    fn edits_that_a_new_writer_may_have_replaced_are_a_cache_miss() {
        let asked = three_segments().state();
        let promised = three_segments().promised(2).state();
        let again = |then| given_by_the_files(&asked, then, 10, 9, AT_ONCE, log(10..=12));
        assert!(missed(&again(&promised)));
        let cut = three_segments().highest(11).state();
        assert!(missed(&again(&cut)));
        let mut cut_off = three_segments().state();
        cut_off.commit(&Effect::NoteHighestWritten(TxId(9)), crate::engine::Outcome::Done);
        let newer = again(&cut_off);
        decided(&cut_off, newer).answers((CachedEdits::default(), EditsSource::Nowhere));
        // The result remains valid if the log has only grown.
        let longer = Given::written_by(1).files([file(1, 4), file(5, 9)]).open(10, 15);
        let longer = longer.cached(14, 15).committed(12).state();
        assert!(matches!(again(&longer), Decision::Act { answer: Ok(_), .. }));
    }

    #[test]
    fn a_standby_that_would_fall_behind_must_stream() {
        let state = three_segments().state();
        let minute = |since, max| {
            journaled_edits(&state, &Facts::default(), TxId(since), max, EVERY_MINUTE, None)
        };
        assert!(missed(&minute(3, 9)), "ten are left and nine are asked for");
        assert!(matches!(minute(3, 10), Decision::Ask(_)));
        let short = given_by_the_files(&state, &state, 3, 10, EVERY_MINUTE, log(3..=11));
        assert!(missed(&short), "the answer is shorter than hoped for");
        let all = given_by_the_files(&state, &state, 3, 10, EVERY_MINUTE, log(3..=12));
        decided(&state, all).answers((log(3..=12), EditsSource::Disk)).changes_nothing();
    }

    /// If a node missed the last segment and fetched it from a peer, its cache ends before that
    /// segment.
    #[test]
    fn edits_after_the_end_of_the_cache_are_read_from_segments() {
        let state = Given::written_by(1).files([file(1, 4), file(5, 9)]).cached(1, 4);
        let state = state.highest(9).state();
        assert_eq!(query(&state, 6, 10).segments, [file(5, 9)]);
        let nothing = CachedEdits::default();
        assert!(missed(&given_by_the_files(&state, &state, 6, 9, AT_ONCE, nothing)));
    }

    fn keeps_up(period_ms: u64, rest: u64) -> bool {
        TailPeriod(Duration::from_millis(period_ms)).keeps_up(rest, 5000)
    }

    #[test]
    fn lag_that_fits_one_response_always_keeps_up() {
        assert!(keeps_up(60_000, 1) && keeps_up(60_000, 5000));
        assert!(!keeps_up(60_000, 5001));
    }

    #[test]
    fn standby_that_polls_often_may_lag_further() {
        assert!(keeps_up(1000, 55_000) && !keeps_up(1000, 55_001));
        assert!(keeps_up(100, 505_000) && !keeps_up(100, 505_001));
        assert!(keeps_up(0, u64::from(u32::MAX)), "it asks again at once");
    }

    #[test]
    fn extreme_lag_and_tail_period_do_not_overflow() {
        assert!(!TailPeriod(Duration::MAX).keeps_up(u64::MAX, 0));
        assert!(TailPeriod(Duration::ZERO).keeps_up(u64::MAX, 0));
    }
}
