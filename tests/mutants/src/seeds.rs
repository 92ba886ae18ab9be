//! Runs the unit tests and the random seeds of the simulations against the generated mutants.
//!
//! A mutant can change only the tests and seeds in which its condition takes the other value. A first
//! pass without mutants finds those. The unit tests run first, because they are much faster.

use std::time::Duration;

use anyhow::{Result, ensure};

use crate::copy::SourceCopy;
use crate::journal::JournalTrials;
use crate::parallel::in_parallel;
use crate::simulation::{Mutant, Simulation};
use crate::unit_tests::UnitTests;
use crate::{conditions, switches};

/// A run of all mutants fails if it catches a smaller share in the decision code or in the journal.
const MIN_CAUGHT_PERCENT: usize = 75;

#[derive(Debug, clap::Args)]
pub(crate) struct SeedOptions {
    /// Checks only the mutants whose file or name contains one of these texts.
    filters: Vec<String>,
    /// Number of seeds of each simulation.
    #[arg(long, default_value_t = 2000)]
    seeds: usize,
    /// Gives up on a mutant after this many of the seeds that reach it.
    #[arg(long, default_value_t = 40)]
    attempts: usize,
    /// Approximate CPU time for the tests of each mutant of the journal, in milliseconds.
    #[arg(long, default_value_t = 10_000)]
    test_millis: u64,
}

fn select(filters: &[String]) -> Result<Vec<Mutant>> {
    let mut mutants = Vec::new();
    for (index, condition) in conditions::all()?.iter().enumerate() {
        for forced in condition.values() {
            let file = condition.file.clone();
            let name = condition.mutant_name(*forced);
            let matches = |filter: &String| format!("{file}: {name}").contains(filter);
            if filters.is_empty() || filters.iter().any(matches) {
                mutants.push(Mutant { number: switches::number(index, *forced), file, name });
            }
        }
    }
    ensure!(!mutants.is_empty(), "no mutant matches; check the filters");
    Ok(mutants)
}

/// Checks the selected mutants, and returns whether all seeds pass and enough mutants are caught.
pub(crate) fn check(options: &SeedOptions) -> Result<bool> {
    let mutants = select(&options.filters)?;
    let copy = SourceCopy::update()?;
    let (journal, decisions): (Vec<_>, Vec<_>) =
        mutants.into_iter().partition(|it| conditions::is_journal_code(&it.file));
    let have_decisions_passed =
        decisions.is_empty() || check_decisions(&copy, &decisions, options)?;
    let has_journal_passed = journal.is_empty() || check_journal(&copy, &journal, options)?;
    Ok(have_decisions_passed && has_journal_passed)
}

fn check_journal(copy: &SourceCopy, mutants: &[Mutant], options: &SeedOptions) -> Result<bool> {
    let mut survivors = mutants.iter().collect();
    let tests = JournalTrials::tests(copy, Duration::from_millis(options.test_millis))?;
    let by_tests = remove_caught(&mut survivors, |mutant| tests.catches(mutant))?;
    let seeds = JournalTrials::seeds(copy, options.seeds, options.attempts)?;
    let by_seeds = remove_caught(&mut survivors, |mutant| seeds.catches(mutant))?;
    for Mutant { number, file, name } in survivors {
        let tests = tests.coverage(*number);
        let seeds = seeds.coverage(*number);
        println!("survived\t{number}\t{file}: {name}\t{tests} tests, {seeds} seeds");
    }
    check_share(mutants.len(), by_tests, by_seeds, options)?;
    Ok(tests.is_sound && seeds.is_sound)
}

fn check_decisions(copy: &SourceCopy, mutants: &[Mutant], options: &SeedOptions) -> Result<bool> {
    let mut by_tests = 0;
    let mut by_seeds = 0;
    let mut is_sound = true;
    // The unit tests of the controller's I/O need simulated hosts.
    for (package, suites, flag) in [
        ("failover", &[("failover", ""), ("simulation", "ha::scenarios")][..], None),
        ("journalnode", &[("journalnode", "restart::")], Some("--restarts")),
        (
            "proto",
            &[
                ("hadoop_peers", "restart::"),
                ("hadoop_health", "stop::"),
                ("journalnode", "restart::"),
            ],
            Some("--restarts"),
        ),
    ] {
        let mut mutants: Vec<_> =
            mutants.iter().filter(|it| it.file.starts_with(package)).collect();
        for (test_package, module) in suites {
            if mutants.is_empty() {
                break;
            }
            let unit_tests = UnitTests::build(copy, test_package)?;
            let names = unit_tests.list(module)?;
            let tests = in_parallel(names.len(), |index| unit_tests.baseline(&names[index]))?;
            by_tests += remove_caught(&mut mutants, |mutant| unit_tests.catches(mutant, &tests))?;
        }
        if mutants.is_empty() {
            continue;
        }

        if options.seeds > 0 {
            copy.build("scripts/sim cluster --help")?;
        }
        let simulation = Simulation::new(copy, flag);
        let mut baselines = in_parallel(options.seeds, |seed| simulation.baseline(seed))?;
        // Such a seed would seem to catch every mutant.
        for failed in baselines.extract_if(.., |baseline| baseline.failure.is_some()) {
            println!("fails without a mutant: {}", failed.failure.unwrap_or_default());
            is_sound = false;
        }
        by_seeds += remove_caught(&mut mutants, |mutant| {
            simulation.catches(mutant, &baselines, options.attempts)
        })?;
    }
    check_share(mutants.len(), by_tests, by_seeds, options)?;
    Ok(is_sound)
}

/// Prints the share of caught mutants, and fails if a complete run has caught too few.
fn check_share(
    total: usize,
    by_tests: usize,
    by_seeds: usize,
    options: &SeedOptions,
) -> Result<()> {
    let percent = (by_tests + by_seeds) * 100 / total;
    println!("caught {percent} % of {total} mutants: {by_tests} by tests, {by_seeds} by seeds");
    let is_complete = options.filters.is_empty() && options.seeds > 0;
    ensure!(
        !is_complete || percent >= MIN_CAUGHT_PERCENT,
        "less than {MIN_CAUGHT_PERCENT} % were caught; add tests for the survivors"
    );
    Ok(())
}

/// Keeps only the survivors, and returns the number of the other mutants.
fn remove_caught(
    mutants: &mut Vec<&Mutant>,
    catches: impl Fn(&Mutant) -> Result<bool> + Sync,
) -> Result<usize> {
    let mut results = in_parallel(mutants.len(), |index| catches(mutants[index]))?.into_iter();
    Ok(mutants.extract_if(.., |_| results.next() == Some(true)).count())
}
