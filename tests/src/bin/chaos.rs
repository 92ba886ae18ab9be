//! `scripts/chaos`: injects rounds of seeded random faults into a whole cluster under load.

use std::fs;
use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use anyhow::{Context, Result, bail, ensure};
use system_tests::chaos::{Kept, Report, Run, rounds_per_cycle};
use system_tests::compare::{
    Comparison, Daemons, Testbed, compare, mixed_schedule, restart_schedule,
};
use system_tests::process::cache_dir;
use test_support::schedule::Schedule;

const DEFAULT_SEED: u64 = 1;
const DEFAULT_PAIRS: usize = 2;

/// The options of the command line.
struct Options {
    rounds: usize,
    seed: u64,
    report: Option<PathBuf>,
    /// The folder of a failed run to check again, instead of starting a new run.
    judge: Option<PathBuf>,
    /// The number of schedules to compare with Hadoop's daemons, instead of running rounds.
    schedules: Option<u64>,
    /// The schedules to compare, instead of seeded schedules.
    replays: Vec<Schedule>,
    /// The number of pairs of clusters that run schedules at the same time.
    pairs: usize,
    /// Returns the schedule of a seed.
    schedule_of: fn(u64) -> Schedule,
    /// The daemons that are compared with Hadoop's.
    daemons: Daemons,
}

fn main() -> ExitCode {
    match options().and_then(|options| run(&options)) {
        Ok(true) => ExitCode::SUCCESS,
        Ok(false) => ExitCode::FAILURE,
        Err(error) => {
            eprintln!("chaos: {error:#}");
            ExitCode::FAILURE
        }
    }
}

fn options() -> Result<Options> {
    let mut options = Options {
        rounds: rounds_per_cycle(),
        seed: DEFAULT_SEED,
        report: None,
        judge: None,
        schedules: None,
        replays: Vec::new(),
        pairs: DEFAULT_PAIRS,
        schedule_of: mixed_schedule,
        daemons: Daemons::Ours,
    };
    let mut words = std::env::args().skip(1);
    while let Some(word) = words.next() {
        let value = words.next().with_context(|| format!("{word} requires a value"))?;
        match word.as_str() {
            "--rounds" => options.rounds = value.parse().context("--rounds requires a number")?,
            "--seed" => options.seed = value.parse().context("--seed requires a number")?,
            "--report" => options.report = Some(value.into()),
            "--judge" => options.judge = Some(value.into()),
            "--compare" => {
                options.schedules = Some(value.parse().context("--compare requires a number")?)
            }
            "--replay" => {
                let schedule = value.parse().map_err(anyhow::Error::msg)?;
                Testbed::ensure_supported(&schedule)?;
                options.replays.push(schedule);
            }
            "--pairs" => {
                let pairs: NonZeroUsize =
                    value.parse().context("--pairs requires a positive number")?;
                options.pairs = pairs.get();
            }
            "--faults" if value == "restarts" => options.schedule_of = restart_schedule,
            "--journalnodes" if value == "mixed" => options.daemons = Daemons::Mixed,
            _ => bail!(
                "the options are --rounds N, --seed S, --report FILE, --judge FOLDER, --compare N, \
                 --replay SCHEDULE, --pairs N, --faults restarts and --journalnodes mixed"
            ),
        }
    }
    ensure!(
        options.replays.is_empty() || options.schedules.is_none(),
        "--replay and --compare cannot be combined; run them one after the other"
    );
    Ok(options)
}

fn run(options: &Options) -> Result<bool> {
    ensure!(rustix::process::geteuid().is_root(), "network namespaces need root: run this as root");
    if let Some(schedules) = options.schedules {
        let seeds = options.seed..options.seed.saturating_add(schedules);
        let seeds: Vec<_> = seeds.map(|seed| (seed, (options.schedule_of)(seed))).collect();
        return run_comparison(options, &seeds);
    }
    if !options.replays.is_empty() {
        let numbered: Vec<_> = (1..).zip(options.replays.iter().cloned()).collect();
        return run_comparison(options, &numbered);
    }
    let report = match &options.judge {
        Some(folder) => Kept::at(folder).judge()?,
        None => new_run(options)?,
    };
    if let Some(file) = &options.report {
        write(&report, file)?;
    }
    sum_up(&report);
    Ok(report.passed)
}

/// A comparison that shows any harm keeps its folder, even if the harm did not recur.
fn run_comparison(options: &Options, seeds: &[(u64, Schedule)]) -> Result<bool> {
    let folder = cache_dir()?.join(format!("compare-{}-{}", options.seed, std::process::id()));
    fs::create_dir_all(&folder)?;
    let results = compare(&folder, seeds, options.daemons, options.pairs);
    let results = results.with_context(|| format!("logs are in {}", folder.display()))?;
    let seeds_with = |is_it: fn(&Comparison) -> bool| -> Vec<u64> {
        results.iter().filter(|one| is_it(one)).map(|one| one.seed).collect()
    };
    let harmful = seeds_with(|one| !one.confirmed.is_empty());
    let doubtful = seeds_with(|one| one.confirmed.is_empty() && !one.verdict.harms.is_empty());
    let accepted = seeds_with(|one| !one.verdict.accepted.is_empty()).len();
    println!("\nschedules: {}; with an accepted difference: {accepted}", results.len());
    println!("schedules with harm in both runs: {harmful:?}; in only one run: {doubtful:?}");
    if harmful.is_empty() && doubtful.is_empty() {
        fs::remove_dir_all(&folder)?;
    } else {
        println!("logs: {}", folder.display());
        println!("to repeat one schedule, pass its text to scripts/chaos --replay");
    }
    println!("{}", if harmful.is_empty() { "passed" } else { "FAILED" });
    Ok(harmful.is_empty())
}

/// A run that fails keeps its folder.
fn new_run(options: &Options) -> Result<Report> {
    let Options { rounds, seed, .. } = *options;
    let folder = cache_dir()?.join(format!("chaos-{seed}-{}", std::process::id()));
    fs::create_dir_all(&folder)?;
    let report = Run::follow(&folder, seed, rounds);
    let report = report.with_context(|| format!("logs are in {}", folder.display()))?;
    if report.passed {
        fs::remove_dir_all(&folder)?;
    } else {
        write(&report, &folder.join(Kept::REPORT))?;
        println!("\nreport, logs and journals: {}", folder.display());
        println!("to check them again: scripts/chaos --judge {}", folder.display());
        println!("to repeat the same faults: scripts/chaos --rounds {rounds} --seed {seed}");
    }
    Ok(report)
}

fn write(report: &Report, file: &Path) -> Result<()> {
    let json = serde_json::to_string_pretty(report)? + "\n";
    fs::write(file, json).with_context(|| format!("write {}", file.display()))
}

fn sum_up(report: &Report) {
    let totals = &report.totals;
    println!(
        "\n{} of {} rounds in {} s: {} operations acknowledged, {} with an unknown outcome; {} \
         transactions in {} segments identical on all JournalNodes; {} successive writers; longest \
         pause {} ms; NameNode suspensions by self-fencing: {}",
        report.rounds_done,
        report.rounds,
        report.took_ms / 1000,
        totals.acknowledged,
        totals.unknown,
        totals.transactions,
        totals.segments,
        totals.epochs,
        totals.longest_pause_ms,
        totals.stops,
    );
    for violation in report.violations.iter().take(20) {
        println!("VIOLATION  {violation}");
    }
    if let Some(why) = &report.stopped_by {
        println!("STOPPED  {why}");
    }
    println!("{}", if report.passed { "passed" } else { "FAILED" });
}
