//! Runs the random seeds of the simulations against the generated mutants.
//!
//! A run is deterministic, so a mutant can change only the seeds in which its condition takes the
//! other value. A first pass without mutants finds those seeds.

use std::collections::BTreeMap;
use std::sync::atomic::AtomicUsize;
use std::sync::atomic::Ordering::Relaxed;
use std::thread;

use anyhow::{Context, Result, anyhow, ensure};

use crate::copy::SourceCopy;
use crate::simulation::{Mutant, Simulation};
use crate::survivors::{self, Survivors};
use crate::{conditions, switches};

#[derive(Debug, clap::Args)]
pub(crate) struct SeedOptions {
    /// Checks only the mutants whose file or name contains one of these texts.
    filters: Vec<String>,
    /// Number of seeds of each simulation.
    #[arg(long, default_value_t = 2000)]
    seeds: usize,
    /// Gives up on a mutant after this many of the seeds that reach it.
    #[arg(long)]
    attempts: Option<usize>,
    /// Checks only one part of the mutants, such as 2/8.
    #[arg(long, default_value = "1/1", value_parser = parse_part)]
    part: Part,
    /// Also checks the listed survivors.
    #[arg(long)]
    all: bool,
}

#[derive(Clone, Copy, Debug)]
struct Part {
    number: usize,
    total: usize,
}

fn parse_part(text: &str) -> Result<Part> {
    let (number, total) = text.split_once('/').context("write a part as 2/8")?;
    let part = Part { number: number.parse()?, total: total.parse()? };
    ensure!((1..=part.total).contains(&part.number), "the parts are numbered from 1 to {total}");
    Ok(part)
}

fn select(options: &SeedOptions, survivors: &Survivors) -> Result<Vec<Mutant>> {
    let conditions = conditions::all()?;
    let part = conditions.iter().enumerate().skip(options.part.number - 1);
    let mut mutants = Vec::new();
    for (index, condition) in part.step_by(options.part.total) {
        for forced in condition.values() {
            let file = condition.file.clone();
            let name = condition.mutant_name(*forced);
            let is_listed = survivors.contains(&file, &name);
            let matches = |filter: &String| format!("{file}: {name}").contains(filter);
            if (options.all || !is_listed)
                && (options.filters.is_empty() || options.filters.iter().any(matches))
            {
                let number = switches::number(index, *forced);
                mutants.push(Mutant { number, file, name, is_listed });
            }
        }
    }
    ensure!(!mutants.is_empty(), "no mutant matches; check the filters, or add --all");
    Ok(mutants)
}

/// Checks the selected mutants, and returns whether all seeds pass and all survivors are listed.
pub(crate) fn check(options: &SeedOptions) -> Result<bool> {
    let survivors = Survivors::read()?;
    let mutants = select(options, &survivors)?;
    let copy = SourceCopy::update()?;
    copy.build("scripts/sim cluster --help")?;
    let mut surviving = Vec::new();
    let mut is_sound = true;
    for (package, flag) in [("failover", None), ("journalnode", Some("--restarts"))] {
        let mutants: Vec<_> = mutants.iter().filter(|it| it.file.starts_with(package)).collect();
        if mutants.is_empty() {
            continue;
        }
        let simulation = Simulation::new(&copy, flag);
        let mut baselines = in_parallel(options.seeds, |seed| simulation.baseline(seed))?;
        // Such a seed would seem to catch every mutant.
        for failed in baselines.extract_if(.., |baseline| baseline.failure.is_some()) {
            println!("fails without a mutant: {}", failed.failure.unwrap_or_default());
            is_sound = false;
        }
        let results = in_parallel(mutants.len(), |index| {
            let attempts = options.attempts.unwrap_or(usize::MAX);
            let is_caught = simulation.catches(mutants[index], &baselines, attempts)?;
            Ok((!is_caught).then_some(mutants[index]))
        })?;
        surviving.extend(results.into_iter().flatten());
    }
    let caught = mutants.len() - surviving.len();
    let unlisted = surviving.iter().filter(|mutant| !mutant.is_listed).count();
    println!("caught {caught} of {} mutants", mutants.len());
    let [harmless, harmful] = [false, true].map(|can_harm| survivors.count(can_harm));
    println!("listed survivors: {harmless} that are harmless, and {harmful} that may do harm");
    println!("survivors that are not in {}: {unlisted}", survivors::FILE);
    Ok(is_sound && unlisted == 0)
}

/// Calls `work` for each index below `count` on all CPU cores, and returns the results in order.
fn in_parallel<T: Send>(count: usize, work: impl Fn(usize) -> Result<T> + Sync) -> Result<Vec<T>> {
    let next = AtomicUsize::new(0);
    let worker = || -> Result<Vec<(usize, T)>> {
        std::iter::repeat_with(|| next.fetch_add(1, Relaxed))
            .take_while(|index| *index < count)
            .map(|index| Ok((index, work(index).inspect_err(|_| next.store(count, Relaxed))?)))
            .collect()
    };
    thread::scope(|scope| {
        let cores = thread::available_parallelism()?.get();
        let workers: Vec<_> = (0..cores).map(|_| scope.spawn(worker)).collect();
        let mut results = BTreeMap::new();
        for worker in workers {
            results.extend(worker.join().map_err(|_| anyhow!("a worker has panicked"))??);
        }
        Ok(results.into_values().collect())
    })
}
