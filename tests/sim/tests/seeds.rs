//! Runs the simulation for a fixed list of seeds, and checks that it detects known bugs.

use std::ops::Range;
use std::path::Path;
use std::process::Command;
use std::thread;
use std::time::Instant;

use simulation::{Summary, run_apart};

/// The number of seeds that CI runs. `make sim SEEDS=10000` runs more.
const SEEDS: u64 = 200;
/// Seeds that have revealed a bug. In 8100340, two writers in a row leave a first batch of equal
/// length on different nodes.
const REGRESSION_SEEDS: [u64; 1] = [8_100_340];
/// A known bug is found within this many seeds.
const FLAW_SEEDS: u64 = 60;
/// Number of seeds to run between checks for a violation.
const FLAW_STEP: usize = 4;
const SIM: &str = env!("CARGO_BIN_EXE_sim");
const KEPT: &str = env!("CARGO_TARGET_TMPDIR");

fn runs(seeds: Range<u64>, arguments: &[&str]) -> Vec<Summary> {
    let jobs = thread::available_parallelism().map_or(1, usize::from);
    let arguments = ["--target", KEPT].iter().chain(arguments);
    let arguments: Vec<String> = arguments.map(|argument| (*argument).to_owned()).collect();
    let mut summaries = Vec::new();
    let run = |summary| summaries.push(summary);
    run_apart(Path::new(SIM), seeds, jobs, &arguments, run).unwrap();
    summaries
}

#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn invariants_hold_for_two_hundred_seeds() {
    let started = Instant::now();
    let summaries = runs(0..SEEDS, &[]);
    println!("{:.1} seeds per second", SEEDS as f64 / started.elapsed().as_secs_f64());
    assert_eq!(summaries.len() as u64, SEEDS);
    let failed: Vec<_> = summaries.iter().filter(|summary| summary.violation.is_some()).collect();
    assert!(failed.is_empty(), "saved in {KEPT}/failures: {failed:#?}");
}

#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn invariants_hold_for_the_seeds_that_revealed_a_bug() {
    for seed in REGRESSION_SEEDS {
        let summaries = runs(seed..seed + 1, &[]);
        let has_passed = matches!(&summaries[..], [summary] if summary.violation.is_none());
        assert!(has_passed, "saved in {KEPT}/failures: {summaries:#?}");
    }
}

#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn the_same_seed_is_the_same_run() {
    let trace = |seed: u64| {
        let mut command = Command::new(SIM);
        command.args(["--target", KEPT, "--seed", &seed.to_string()]);
        String::from_utf8(command.output().unwrap().stdout).unwrap()
    };
    let mut before = String::new();
    for seed in 0..10 {
        let one = trace(seed);
        assert!(one.contains("won epoch"), "seed {seed} did nothing: {one}");
        assert_eq!(one, trace(seed), "seed {seed}");
        assert_ne!(one, before, "different seeds produced the same trace");
        before = one;
    }
}

fn is_found(flaw: &str) {
    let is_found = (0..FLAW_SEEDS).step_by(FLAW_STEP).any(|first| {
        let summaries = runs(first..first + FLAW_STEP as u64, &["--flaw", flaw]);
        summaries.iter().any(|summary| summary.violation.is_some())
    });
    assert!(is_found, "{flaw} was not found with {FLAW_SEEDS} seeds");
}

#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn reply_before_sync_is_detected() {
    is_found("reply-before-sync");
}

#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn a_directory_that_is_never_synced_is_found() {
    is_found("skip-directory-sync");
}
