//! Runs the seeds of one simulation in the copy of the source, with or without a mutant.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::path::PathBuf;
use std::process::Output;

use anyhow::{Context, Result};
use itertools::Itertools;

use crate::copy::SourceCopy;
use crate::switches;

/// The resource limits of one process. They stop a mutant that loops forever.
pub(crate) const LIMITS: [&str; 3] = ["--cpu=60", "--data=2000000000", "--core=0"];

/// The mutants whose numbers differ by at most this much count as nearby code.
pub(crate) const NEARBY: usize = 12;

pub(crate) struct Mutant {
    pub(crate) number: usize,
    pub(crate) file: String,
    pub(crate) name: String,
}

/// The run of one seed without a mutant.
pub(crate) struct Baseline {
    seed: usize,
    /// The mutants that could change the run.
    reached: BTreeSet<usize>,
    /// The properties that the run exercises.
    exercised: Vec<String>,
    /// The seed and its impact, as an argument for `--recheck`.
    argument: String,
    pub(crate) failure: Option<String>,
}

pub(crate) struct Simulation<'a> {
    copy: &'a SourceCopy,
    /// The flag that selects the simulation.
    flag: Option<&'static str>,
    /// The directory for the output of each baseline, and for the seed that last caught each
    /// mutant.
    cache: PathBuf,
}

impl<'a> Simulation<'a> {
    pub(crate) fn new(copy: &'a SourceCopy, flag: Option<&'static str>) -> Self {
        Self { copy, flag, cache: copy.target.join(format!("seeds{}", flag.unwrap_or_default())) }
    }

    fn program(&self) -> PathBuf {
        self.copy.target.join("sim/cluster_sim")
    }

    fn run(&self, arguments: &[&str], switch: &str) -> Result<Output> {
        let mut command = self.copy.command("prlimit");
        command.args(LIMITS).arg(self.program()).args(self.flag).args(arguments);
        command.env(switches::VARIABLE, switch).output().context("cannot run prlimit")
    }

    /// Runs a seed without a mutant. The result is cached until the simulation is built again.
    pub(crate) fn baseline(&self, seed: usize) -> Result<Baseline> {
        let cache = self.cache.join(seed.to_string());
        let built = fs::metadata(self.program())?.modified()?;
        if !fs::metadata(&cache).and_then(|file| file.modified()).is_ok_and(|at| at > built) {
            let first = format!("--first={seed}");
            let arguments = ["--seeds=1", "--jobs=1", "--no-shrink", "--print-impact", &first];
            let output = self.run(&arguments, switches::REACHED)?;
            fs::create_dir_all(&self.cache)?;
            fs::write(&cache, describe(&output))?;
        }
        let text = fs::read_to_string(cache)?;
        Ok(Baseline {
            seed,
            reached: values(&text, switches::REACHED).filter_map(|it| it.parse().ok()).collect(),
            exercised: values(&text, "exercised").map(str::to_owned).collect(),
            argument: values(&text, "impact").collect(),
            failure: values(&text, "violated:").next().map(|why| format!("seed {seed}: {why}")),
        })
    }

    /// Runs at most `attempts` seeds until one fails, and prints the result.
    pub(crate) fn catches(
        &self,
        mutant: &Mutant,
        baselines: &[Baseline],
        attempts: usize,
    ) -> Result<bool> {
        let Mutant { number, file, name, .. } = mutant;
        let mut hasher = DefaultHasher::new();
        (file, name).hash(&mut hasher);
        let memo = self.cache.join(format!("caught-{:x}", hasher.finish()));
        let last_caught = fs::read_to_string(&memo).ok().and_then(|text| text.parse().ok());
        let seeds = promising_seeds(baselines, *number, last_caught);
        let tried = &seeds[..seeds.len().min(attempts)];
        let mut harms = Vec::new();
        // Each seed has its own process, so that several slow seeds do not count as a hang.
        for Baseline { seed, argument, .. } in tried {
            let text = describe(&self.run(&["--recheck", argument], &number.to_string())?);
            if let Some(why) = values(&text, "violated:").next() {
                fs::write(memo, seed.to_string())?;
                println!("caught\t{number}\t{file}: {name}\tseed {seed}: {why}");
                return Ok(true);
            }
            harms.extend(values(&text, "worse:").map(str::to_owned));
        }
        let counts = format!("{} of {} seeds", tried.len(), seeds.len());
        println!("survived\t{number}\t{file}: {name}\t{counts}\t{}", worst(&harms));
        Ok(false)
    }
}

/// Returns the output of a run. A crash is added as a violation.
fn describe(output: &Output) -> String {
    let text = String::from_utf8_lossy(&output.stdout);
    match output.status.success() {
        true => text.into_owned(),
        false => format!("{text}\nviolated: {}", output.status),
    }
}

/// Returns the rest of each line that begins with this word.
pub(crate) fn values<'t>(text: &'t str, word: &'t str) -> impl Iterator<Item = &'t str> {
    text.lines().filter_map(move |line| line.strip_prefix(word)?.strip_prefix(' '))
}

/// Returns the seeds that reach a mutant. The seed that caught it last comes first. After that, the
/// seeds that run most of the nearby code alternate with a seed for each property in turn.
fn promising_seeds(baselines: &[Baseline], mutant: usize, first: Option<usize>) -> Vec<&Baseline> {
    let nearby = mutant.saturating_sub(NEARBY)..=mutant + NEARBY;
    // The simulation prints no impact for a seed that cannot be checked again.
    let seeds =
        || baselines.iter().filter(|it| !it.argument.is_empty() && it.reached.contains(&mutant));
    let ranked =
        seeds().sorted_by_cached_key(|it| Reverse(it.reached.range(nearby.clone()).count()));
    let known = seeds().filter(|it| Some(it.seed) == first);
    let mut by_property = BTreeMap::<_, Vec<_>>::new();
    for baseline in seeds() {
        baseline
            .exercised
            .iter()
            .for_each(|name| by_property.entry(name).or_default().push(baseline));
    }
    let turns = by_property.into_values().flat_map(|list| {
        let count = list.len();
        list.into_iter().enumerate().map(move |(turn, baseline)| ((turn, count), baseline))
    });
    let varied = turns.sorted_by_key(|(rank, _)| *rank).map(|(_, baseline)| baseline);
    known.chain(varied.unique_by(|it| it.seed).interleave(ranked)).unique_by(|it| it.seed).collect()
}

/// Summarizes lines such as "3 more demotions in seed 7" by the worst line of each measure.
fn worst(harms: &[String]) -> String {
    let mut by_measure = BTreeMap::<_, Vec<_>>::new();
    for harm in harms {
        if let Some((amount, rest)) = harm.split_once(' ')
            && let Some((measure, _)) = rest.split_once(" in seed")
        {
            by_measure.entry(measure).or_default().push((amount.parse::<u64>().ok(), harm));
        }
    }
    let summarize = |lines: &Vec<(_, &String)>| {
        lines.iter().max().map(|(_, harm)| format!("{harm} ({} seeds)", lines.len()))
    };
    by_measure.values().filter_map(summarize).join("; ")
}
