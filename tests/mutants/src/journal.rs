//! Runs the JournalNode's tests and the journal simulation against the mutants of the code that
//! holds the edits. Hundreds of tests reach most of these mutants, so each mutant has a time budget.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use itertools::Itertools;

use crate::copy::SourceCopy;
use crate::parallel::in_parallel;
use crate::sandbox::{Sandbox, Timing};
use crate::simulation::{Mutant, NEARBY, values};
use crate::switches;

const BUILD_TESTS: &str = "cargo test --workspace --exclude simulation --lib --test all --no-run \
    --message-format=json-render-diagnostics";

/// The test programs, with their filters. The tests in `processes` are missing, because they clear
/// the daemon's environment, which selects the mutant.
const SUITES: [(&str, &str); 3] =
    [("journalnode_log", ""), ("journalnode", "journal:: scrub:: sync::"), ("all", "")];

/// More commands could exceed the kernel's limit for the length of the sandbox's script.
const MAX_TRIALS: usize = 200;

/// A test or a seed that passes without a mutant.
struct Trial {
    name: String,
    command: String,
    timing: Timing,
    /// The mutants that could change the run.
    reached: BTreeSet<usize>,
}

impl Trial {
    /// Waiting counts less than CPU time, because other trials run meanwhile.
    fn cost(&self) -> Duration {
        self.timing.cpu.max(self.timing.elapsed / 20)
    }
}

pub(crate) struct JournalTrials<'a> {
    sandbox: Sandbox<'a>,
    trials: Vec<Trial>,
    max_count: usize,
    budget: Duration,
    /// Whether every test or seed passes without a mutant.
    pub(crate) is_sound: bool,
}

impl<'a> JournalTrials<'a> {
    /// Prepares the tests, which may use `budget` for each mutant.
    pub(crate) fn tests(copy: &'a SourceCopy, budget: Duration) -> Result<Self> {
        let messages = copy.build(BUILD_TESTS)?;
        let mut commands = Vec::new();
        for (suite, filters) in SUITES {
            let prefix = format!("/out/{suite}-");
            let program = messages.split('"').find(|path| path.contains(&prefix));
            let program = program.with_context(|| format!("cargo has not built `{suite}`"))?;
            let listing = Sandbox(copy).run(&format!("'{program}' --list {filters}"), "")?;
            ensure!(
                !listing.is_empty(),
                "cannot run {program}; build outside of /tmp and /dev/shm"
            );
            for name in listing.lines().filter_map(|line| line.strip_suffix(": test")) {
                let command = format!("'{program}' {name} --exact --nocapture --quiet");
                commands.push((name.to_owned(), command));
            }
        }
        Ok(Self { budget, ..Self::measure(copy, &commands)? })
    }

    /// Prepares `count` seeds, of which at most `attempts` run against each mutant.
    pub(crate) fn seeds(copy: &'a SourceCopy, count: usize, attempts: usize) -> Result<Self> {
        if count > 0 {
            copy.build("scripts/sim journal --help")?;
        }
        let program = copy.target.join("sim/sim");
        let command = |seed| format!("'{}' --brief --seed {seed}", program.display());
        let commands = (0..count).map(|seed| (format!("seed {seed}"), command(seed))).collect_vec();
        Ok(Self { max_count: attempts.min(MAX_TRIALS), ..Self::measure(copy, &commands)? })
    }

    fn measure(copy: &'a SourceCopy, commands: &[(String, String)]) -> Result<Self> {
        let sandbox = Sandbox(copy);
        let results = in_parallel(commands.len(), |index| {
            let (name, command) = commands[index].clone();
            let Some((timing, output)) = sandbox.measure(&command)? else {
                println!("fails without a mutant: {name}");
                return Ok(None);
            };
            let reached = values(&output, switches::REACHED).filter_map(|it| it.parse().ok());
            Ok(Some(Trial { name, command, timing, reached: reached.collect() }))
        })?;
        let is_sound = results.iter().all(Option::is_some);
        let trials = results.into_iter().flatten().sorted_by_key(Trial::cost).collect();
        Ok(Self { sandbox, trials, max_count: MAX_TRIALS, budget: Duration::MAX, is_sound })
    }

    fn reaching(&self, mutant: usize) -> impl Iterator<Item = &Trial> {
        self.trials.iter().filter(move |trial| trial.reached.contains(&mutant))
    }

    /// Returns the trials for a mutant, fastest first. The budget is spent alternately on the
    /// fastest trials and on the trials that run most of the nearby code.
    fn select(&self, mutant: usize) -> Vec<&Trial> {
        let nearby = mutant.saturating_sub(NEARBY)..=mutant + NEARBY;
        let thorough = self
            .reaching(mutant)
            .sorted_by_key(|trial| Reverse(trial.reached.range(nearby.clone()).count()));
        let mut remaining = self.budget;
        let mut selected = Vec::new();
        for trial in thorough.interleave(self.reaching(mutant)).unique_by(|trial| &trial.name) {
            // A slow trial must leave time for others.
            if trial.cost() <= remaining / 2 && selected.len() < self.max_count {
                remaining = remaining.saturating_sub(trial.cost());
                selected.push(trial);
            }
        }
        selected.sort_by_key(|trial| trial.cost());
        selected
    }

    /// Runs trials against a mutant until a trial fails or hangs, and prints that trial.
    pub(crate) fn catches(&self, mutant: &Mutant) -> Result<bool> {
        let Mutant { number, file, name } = mutant;
        let trials = self.select(*number);
        let commands = trials.iter().map(|trial| (trial.command.as_str(), trial.timing));
        let failed = self.sandbox.first_failure(commands, *number)?;
        if let Some(index) = failed {
            println!("caught\t{number}\t{file}: {name}\t{}", trials[index].name);
        }
        Ok(failed.is_some())
    }

    /// Describes how many of the trials that reach a mutant are run, such as "12 of 99".
    pub(crate) fn coverage(&self, mutant: usize) -> String {
        format!("{} of {}", self.select(mutant).len(), self.reaching(mutant).count())
    }
}
