//! Time ranges in logs that NameNodes with different clocks have written.

use std::fs;
use std::time::{Duration, SystemTime};

use hadoop_process::tools::time::utc_with_ms;
use rand::seq::IndexedRandom;
use rand::{Rng, SeedableRng};
use rand_chacha::ChaCha8Rng;
use rustix::process::Signal;
use tempfile::TempDir;
use test_support::edits::Edit;

use super::files::Log;
use super::{ANNA, archive, assert_reports, following, minute, txids};
use crate::support::quorum::Quorum;
use crate::tools::live::{LiveTool, Ran, tool};

/// A log, with the timestamp of each operation.
struct History {
    times: Vec<Option<u64>>,
    /// The first transaction, the edits and the true end time of each segment.
    segments: Vec<(u64, Vec<Edit>, u64)>,
}

impl History {
    /// The clock can jump to any of the offsets before each operation.
    fn random(random: &mut ChaCha8Rng, segments: usize, offsets_minutes: &[i64]) -> Self {
        let mut history = Self { times: Vec::new(), segments: Vec::new() };
        let (mut now_ms, mut offset) = (minute(1), 0);
        for _ in 0..segments {
            let first = history.times.len();
            let is_idle = random.random_bool(0.3);
            for _ in 0..random.random_range(1..6) {
                if random.random_bool(0.1) {
                    offset = *offsets_minutes.choose(random).unwrap();
                }
                now_ms += random.random_range(1..90_000);
                let at_ms = now_ms.saturating_add_signed(offset * 60_000);
                history.times.push((!is_idle && random.random_bool(0.6)).then_some(at_ms));
            }
            let edit = |at: &Option<u64>| at.map_or(Edit::chmod("/a"), |at| ANNA.delete("/a", at));
            let edits = history.times[first..].iter().map(edit).collect();
            history.segments.push((first as u64 + 1, edits, now_ms));
        }
        history
    }

    fn archive(&self) -> TempDir {
        let directory = TempDir::new().unwrap();
        for (first, edits, end_ms) in &self.segments {
            let written = SystemTime::UNIX_EPOCH + Duration::from_millis(*end_ms);
            archive::store_edits(directory.path(), 1, *first, edits, written);
        }
        directory
    }

    /// Searches around random timestamps, and compares each result with the whole history. Returns
    /// the number of operations of the ranges that were named as unread instead of being shown.
    fn check(&self, random: &mut ChaCha8Rng, search: impl Fn(&[&str]) -> Ran) -> usize {
        let dated: Vec<_> = self.times.iter().flatten().collect();
        let mut unread_count = 0;
        for _ in 0..4 {
            let at_ms = **dated.choose(random).unwrap();
            let since = at_ms - random.random_range(0..120_000);
            let until = at_ms + random.random_range(0..120_000);
            let ran = search(&["--since", &utc_with_ms(since), "--until", &utc_with_ms(until)]);
            let (shown, unread) = (txids(&ran), archive::unread(&ran));
            assert!(ran.status <= 1 && shown.is_sorted_by(|a, b| a < b), "{ran:?}");
            for (index, time) in self.times.iter().enumerate() {
                let txid = index as u64 + 1;
                let earlier = *self.times[..=index].iter().flatten().next_back().unwrap_or(&0);
                let later = *self.times[index..].iter().flatten().next().unwrap_or(&u64::MAX);
                let may_belong = earlier.min(later) <= until && earlier.max(later) >= since;
                if unread.iter().any(|range| range.contains(&txid)) {
                    unread_count += usize::from(may_belong && time.is_some());
                } else if time.is_some() || earlier <= later && unread.is_empty() {
                    assert_eq!(shown.contains(&txid), may_belong, "{txid}: {ran:?}");
                } else if unread.is_empty() {
                    assert!(shown.contains(&txid) || !may_belong, "{txid}: {ran:?}");
                }
            }
        }
        unread_count
    }
}

const ANY_OFFSET: [i64; 8] = [0, 0, -2, -5, 5, -600, 600, -500_000];

#[test]
fn no_clock_hides_an_operation_in_files_or_in_a_small_archive() {
    for seed in 0..8 {
        let random = &mut ChaCha8Rng::seed_from_u64(seed);
        let history = History::random(random, 30, &ANY_OFFSET);
        let log = Log::new();
        history.segments.iter().for_each(|(first, edits, _)| drop(log.segment(*first, edits)));
        assert_eq!(history.check(random, |range| log.json(range)), 0);
        let stored = history.archive();
        assert_eq!(history.check(random, |range| archive::search(stored.path(), range)), 0);
    }
}

#[test]
fn no_clock_hides_an_operation_on_the_journalnodes() {
    let random = &mut ChaCha8Rng::seed_from_u64(1);
    let history = History::random(random, 30, &ANY_OFFSET);
    let mut quorum = Quorum::formatted(&[]);
    for (first, edits, _) in &history.segments {
        following::segment(&mut quorum, *first, edits);
    }
    let search =
        |range: &[&str]| tool([&["changes", "--json", "-D", &quorum.uri()], range].concat());
    assert_eq!(history.check(random, search), 0);
}

#[test]
fn a_large_archive_shows_an_operation_or_names_its_transaction_as_unread() {
    let random = &mut ChaCha8Rng::seed_from_u64(1);
    let history = History::random(random, 1100, &[0, -5, 5, -25, 25]);
    let stored = history.archive();
    assert_eq!(history.check(random, |range| archive::search(stored.path(), range)), 0);

    let history = History::random(random, 1100, &ANY_OFFSET);
    let stored = history.archive();
    assert!(history.check(random, |range| archive::search(stored.path(), range)) > 0);
    let whole =
        |range: &[&str]| archive::search(stored.path(), &[range, &["--txid", "1-"]].concat());
    assert_eq!(history.check(random, whole), 0);
}

#[test]
fn an_operation_without_a_timestamp_is_found_by_either_clock() {
    let log = Log::new();
    log.segment(1, &[ANNA.delete("/a", minute(30))]);
    log.segment(2, &[Edit::chmod("/a"), ANNA.delete("/a", minute(26))]);
    log.segment(4, &[ANNA.delete("/a", minute(59))]);
    for (time, expected) in [("00:10", &[][..]), ("00:25", &[2]), ("00:31", &[2]), ("00:50", &[])] {
        let time = format!("2026-01-01T{time}Z");
        assert_eq!(txids(&log.json(&["--since", &time, "--until", &time])), expected, "{time}");
    }
}

#[test]
fn a_run_without_timestamps_may_exceed_the_memory() {
    let log = Log::new();
    let mut edits = vec![Edit::chmod(&"/long".repeat(2000)); 2000];
    edits[0] = ANNA.delete("/a", minute(1));
    edits[1999] = ANNA.delete("/a", minute(10));
    log.segment(1, &edits);
    log.segment(2001, &[ANNA.delete("/a", minute(20))]);
    let counts = |since| log.json(&["--since", since, "--top", "operation"]).json_lines();
    assert_eq!(counts("2026-01-01T00:05Z")[0]["count"], 1998);
    assert_eq!(counts("2026-01-01T00:11Z").len(), 1);
}

#[test]
fn a_missing_or_damaged_segment_may_concern_any_time() {
    let log = Log::new();
    let paths = [1, 2, 3, 4, 5].map(|at| log.segment(at, &[ANNA.delete("/a", minute(10 * at))]));
    let search = || log.json(&["--since", "2026-01-01T00:50Z"]);
    fs::write(&paths[1], "noise").unwrap();
    assert_reports(&search(), 1, "cannot read transaction 2");
    fs::remove_file(&paths[1]).unwrap();
    assert_reports(&search(), 1, "transactions 2 to 2 have been purged or are missing");
}

#[test]
fn a_follower_prints_its_held_operations_and_its_cursor_continues_after_them() {
    let mut quorum = Quorum::formatted(&[]);
    let edits = [ANNA.delete("/a", minute(1)), Edit::chmod("/a")];
    following::segment(&mut quorum, 1, &edits);
    following::segment(&mut quorum, 3, &edits);
    let (uri, cursor) = (quorum.uri(), format!("{}/cursor", quorum.config()));
    let search =
        ["changes", "--json", "-D", &uri, "--since", "2026-01-01T00:05Z", "--cursor-file", &cursor];
    let mut follower = LiveTool::start(search.into_iter().chain(["--follow"]));
    assert_eq!(follower.next()["txid"], 4);
    following::segment(&mut quorum, 5, &[Edit::chmod("/a")]);
    assert_eq!(follower.next()["txid"], 5);
    follower.signal(Signal::TERM);
    assert_eq!(follower.end().0, Some(0));
    following::segment(&mut quorum, 6, &[Edit::chmod("/a")]);
    assert_eq!(txids(&tool(search)), [6]);
}
