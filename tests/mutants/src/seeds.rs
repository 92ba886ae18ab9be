//! Runs the random seeds of the simulations against the generated mutants.
//!
//! A run is deterministic, so a mutant can change only the seeds in which its condition takes the
//! other value. A first pass without mutants finds those seeds.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::process::Output;
use std::sync::atomic::AtomicUsize;
use std::sync::atomic::Ordering::Relaxed;
use std::{fs, thread};

use anyhow::{Context, Result, anyhow, ensure};

use crate::copy::SourceCopy;
use crate::survivors::{self, Survivors};
use crate::{conditions, switches};

/// The resource limits of one seed. They stop a mutant that loops forever.
const LIMITS: [&str; 3] = ["--cpu=60", "--data=2000000000", "--core=0"];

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

struct Mutant {
    number: usize,
    file: String,
    name: String,
    is_listed: bool,
}

fn select(options: &SeedOptions) -> Result<Vec<Mutant>> {
    let survivors = Survivors::read()?;
    let conditions = conditions::all()?;
    let part = conditions.iter().enumerate().skip(options.part.number - 1);
    let mut mutants = Vec::new();
    for (index, condition) in part.step_by(options.part.total) {
        for forced in condition.values() {
            let file = condition.file.clone();
            let name = condition.mutant_name(*forced);
            let is_listed = survivors.reason(&file, &name).is_some();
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

/// Checks the selected mutants, and returns whether all survivors are listed.
pub(crate) fn check(options: &SeedOptions) -> Result<bool> {
    let mutants = select(options)?;
    let copy = SourceCopy::update()?;
    copy.build("scripts/sim cluster --help")?;
    let mut surviving = Vec::new();
    for (package, flag) in [("failover", None), ("journalnode", Some("--restarts"))] {
        let mutants: Vec<_> = mutants.iter().filter(|it| it.file.starts_with(package)).collect();
        if mutants.is_empty() {
            continue;
        }
        let simulation = Simulation { copy: &copy, flag };
        let reached = in_parallel(options.seeds, |seed| simulation.reached_mutants(seed))?;
        let results = in_parallel(mutants.len(), |index| {
            let mut seeds = promising_seeds(&reached, mutants[index].number);
            seeds.truncate(options.attempts.unwrap_or(usize::MAX));
            Ok((!simulation.catches(mutants[index], &seeds)?).then_some(mutants[index]))
        })?;
        surviving.extend(results.into_iter().flatten());
    }
    let caught = mutants.len() - surviving.len();
    let unlisted = surviving.iter().filter(|mutant| !mutant.is_listed).count();
    println!("caught {caught} of {} mutants", mutants.len());
    println!("survivors that are not in {}: {unlisted}", survivors::FILE);
    Ok(unlisted == 0)
}

/// Returns the seeds that reach a mutant. Those that exercise most of the nearby code come first.
fn promising_seeds(reached: &[BTreeSet<usize>], mutant: usize) -> Vec<usize> {
    const NEARBY: usize = 12;
    let nearby = mutant.saturating_sub(NEARBY)..=mutant + NEARBY;
    let mut seeds: Vec<_> =
        (0..reached.len()).filter(|it| reached[*it].contains(&mutant)).collect();
    seeds.sort_by_cached_key(|seed| Reverse(reached[*seed].range(nearby.clone()).count()));
    seeds
}

struct Simulation<'a> {
    copy: &'a SourceCopy,
    /// The flag that selects the simulation.
    flag: Option<&'static str>,
}

impl Simulation<'_> {
    fn program(&self) -> PathBuf {
        self.copy.target.join("sim/cluster_sim")
    }

    fn run(&self, seed: usize, switch: &str) -> Result<Output> {
        let mut command = self.copy.command("prlimit");
        command.args(LIMITS).arg(self.program()).args(self.flag);
        command.args(["--seeds=1", "--jobs=1", "--no-shrink", &format!("--first={seed}")]);
        command.env(switches::VARIABLE, switch).output().context("cannot run prlimit")
    }

    /// Runs a seed without a mutant. The result is cached until the simulation is built again.
    fn reached_mutants(&self, seed: usize) -> Result<BTreeSet<usize>> {
        let directory = self.copy.target.join(format!("reached{}", self.flag.unwrap_or_default()));
        let cache = directory.join(seed.to_string());
        let built = fs::metadata(self.program())?.modified()?;
        if !fs::metadata(&cache).and_then(|file| file.modified()).is_ok_and(|at| at > built) {
            let output = self.run(seed, switches::REACHED)?;
            ensure!(
                output.status.success(),
                "seed {seed} fails without a mutant: {}",
                why(&output)
            );
            fs::create_dir_all(directory)?;
            fs::write(&cache, output.stdout)?;
        }
        let number = |line: &str| line.strip_prefix(switches::REACHED)?.trim().parse().ok();
        Ok(fs::read_to_string(cache)?.lines().filter_map(number).collect())
    }

    /// Runs the seeds until one fails, and prints the result.
    fn catches(&self, mutant: &Mutant, seeds: &[usize]) -> Result<bool> {
        let Mutant { number, file, name, .. } = mutant;
        for seed in seeds {
            let output = self.run(*seed, &number.to_string())?;
            if !output.status.success() {
                println!("caught\t{number}\t{file}: {name}\tseed {seed}: {}", why(&output));
                return Ok(true);
            }
        }
        println!("survived\t{number}\t{file}: {name}\t{} seeds", seeds.len());
        Ok(false)
    }
}

/// Returns the reason why a seed has failed.
fn why(output: &Output) -> String {
    let text = String::from_utf8_lossy(&output.stdout);
    let violation = text.lines().find_map(|line| line.strip_prefix("violated: "));
    violation.map_or_else(|| output.status.to_string(), str::to_owned)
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
