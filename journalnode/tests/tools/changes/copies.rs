//! `--files` with several copies of a segment.

use std::fs;
use std::path::{Path, PathBuf};

use rand::seq::SliceRandom;
use rand::{Rng, SeedableRng};
use rand_chacha::ChaCha8Rng;
use test_support::edits::Edit;

use super::files::Log;
use super::{ANNA, BEN, assert_reports, minute, txids};
use crate::tools::live::{Ran, tool};

/// Returns the committed operations. Each is so long that a few of them exceed one read.
fn committed(first: u64, count: u64) -> Vec<Edit> {
    (first..first + count).map(|at| ANNA.delete(&"/a".repeat(15_000), minute(at))).collect()
}

fn write_copy(log: &Log, first: u64, edits: &[Edit], is_finalized: bool) -> PathBuf {
    match is_finalized {
        true => log.segment(first, edits),
        false => log.file(format!("edits_inprogress_{first}"), first, edits),
    }
}

/// Removes the last bytes, as a crash during a write does.
fn tear(path: &Path) {
    let bytes = fs::read(path).unwrap();
    fs::write(path, &bytes[..bytes.len() - 3]).unwrap();
}

fn search<'a>(logs: impl IntoIterator<Item = &'a Log>) -> Ran {
    let directories = logs.into_iter().map(|log| log.0.path().to_str().unwrap());
    tool(["changes", "--json", "--files"].into_iter().chain(directories))
}

#[test]
fn copies_of_any_length_and_in_any_order_give_the_committed_edits() {
    for seed in 0..20 {
        let random = &mut ChaCha8Rng::seed_from_u64(seed);
        let mut logs = [Log::new(), Log::new(), Log::new()];
        let mut first = 1;
        for _ in 0..3 {
            let count = random.random_range(1..8);
            logs.shuffle(random);
            for (index, log) in logs.iter().enumerate() {
                let is_complete = index == 0 || random.random_bool(0.5);
                let kept = if is_complete { count } else { random.random_range(1..=count) };
                let mut edits = committed(first, kept);
                let uncommitted = if is_complete { random.random_range(0..3) } else { 0 };
                edits.extend(vec![BEN.delete(&format!("/lost{index}"), minute(0)); uncommitted]);
                let path = write_copy(log, first, &edits, random.random_bool(0.7));
                if (index > 0 || uncommitted > 0) && random.random_bool(0.3) {
                    tear(&path);
                }
            }
            first += count;
        }
        logs[0].segment(first, &committed(first, 1));
        for ran in [search(&logs), search(logs.iter().rev())] {
            let expected = (0, (1..=first).collect());
            assert_eq!((ran.status, txids(&ran)), expected, "{seed}: {}", ran.err);
            assert!(!ran.out.contains("/lost"), "{seed}");
        }
    }
}

#[test]
fn the_last_segment_is_read_as_far_as_any_copy_reaches() {
    for (is_short_finalized, is_long_finalized) in [(true, true), (true, false), (false, true)] {
        let (short, long) = (Log::new(), Log::new());
        write_copy(&short, 1, &committed(1, 2), is_short_finalized);
        let path = write_copy(&long, 1, &committed(1, 5), is_long_finalized);
        for ran in [search([&short, &long]), search([&long, &short])] {
            assert_eq!((ran.status, txids(&ran)), (0, vec![1, 2, 3, 4, 5]), "{}", ran.err);
        }
        let mut bytes = fs::read(&path).unwrap();
        bytes[100] ^= 1;
        fs::write(&path, bytes).unwrap();
        for ran in [search([&short, &long]), search([&long, &short])] {
            assert_reports(&ran, 1, "cannot read transaction 3");
            assert_eq!(txids(&ran), [1, 2]);
        }
    }
}

#[test]
fn copies_that_differ_before_the_next_segment_are_an_error() {
    for (different, length, is_finalized) in
        [(1, 9, true), (9, 9, true), (6, 7, true), (6, 12, false)]
    {
        let (one, other) = (Log::new(), Log::new());
        let one_path = one.segment(1, &committed(1, 9));
        one.segment(10, &committed(10, 1));
        let mut edits = committed(1, length);
        edits[different as usize - 1] = BEN.delete("/other", minute(1));
        let other_path = write_copy(&other, 1, &edits, is_finalized);
        for ran in [search([&one, &other]), search([&other, &one])] {
            assert_eq!(txids(&ran), Vec::from_iter(1..different));
            assert_reports(&ran, 2, &format!("differ in transaction {different},"));
            assert_reports(&ran, 2, one_path.to_str().unwrap());
            assert_reports(&ran, 2, other_path.to_str().unwrap());
        }
    }
}
