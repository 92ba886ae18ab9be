//! `scripts/chaos`: runs a whole cluster under load. Its modes inject rounds of seeded random faults,
//! compare the daemons with Hadoop's daemons, or measure the daemons' resource usage for hours.

use std::fs;
use std::num::{NonZeroU32, NonZeroUsize};
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use serde::Serialize;
use system_tests::chaos::{Kept, Report, Run, rounds_per_cycle, soak};
use system_tests::compare::{
    Comparison, Daemons, Testbed, compare, mixed_schedule, restart_schedule,
};
use system_tests::process::cache_dir;
use test_support::schedule::Schedule;

const DEFAULT_SEED: u64 = 1;
const DEFAULT_PAIRS: usize = 2;

/// What the program does.
enum Mode {
    /// Injects rounds of faults.
    Rounds,
    /// Checks the folder of a failed run of rounds again.
    Judge(PathBuf),
    /// Compares this many seeded schedules with Hadoop's daemons.
    Compare(u64),
    /// Compares these schedules with Hadoop's daemons.
    Replay(Vec<Schedule>),
    /// Measures the daemons' resource usage for this long.
    Soak(Duration),
}

impl Mode {
    /// Replaces the default mode. Fails if another mode was already selected.
    fn select(&mut self, mode: Self) -> Result<()> {
        ensure!(
            matches!(self, Self::Rounds),
            "--judge, --compare, --replay and --soak cannot be combined; run them one after the other"
        );
        *self = mode;
        Ok(())
    }
}

/// The options of the command line.
struct Options {
    mode: Mode,
    rounds: usize,
    seed: u64,
    report: Option<PathBuf>,
    /// The number of pairs of clusters that run schedules at the same time.
    pairs: usize,
    /// Returns the schedule of a seed.
    schedule_of: fn(u64) -> Schedule,
    /// The daemons that are compared with Hadoop's.
    daemons: Daemons,
}

fn main() -> ExitCode {
    match options().and_then(|options| run(&options)) {
        Ok(has_passed) => {
            println!("{}", if has_passed { "passed" } else { "FAILED" });
            if has_passed { ExitCode::SUCCESS } else { ExitCode::FAILURE }
        }
        Err(error) => {
            eprintln!("chaos: {error:#}");
            ExitCode::FAILURE
        }
    }
}

fn options() -> Result<Options> {
    let mut options = Options {
        mode: Mode::Rounds,
        rounds: rounds_per_cycle(),
        seed: DEFAULT_SEED,
        report: None,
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
            "--judge" => options.mode.select(Mode::Judge(value.into()))?,
            "--compare" => {
                let count = value.parse().context("--compare requires a number")?;
                options.mode.select(Mode::Compare(count))?;
            }
            "--replay" => {
                let schedule = value.parse().map_err(anyhow::Error::msg)?;
                Testbed::ensure_supported(&schedule)?;
                match &mut options.mode {
                    Mode::Replay(schedules) => schedules.push(schedule),
                    mode => mode.select(Mode::Replay(vec![schedule]))?,
                }
            }
            "--soak" => {
                let minutes: NonZeroU32 =
                    value.parse().context("--soak requires a positive number of minutes")?;
                options.mode.select(Mode::Soak(Duration::from_mins(minutes.get().into())))?;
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
                 --replay SCHEDULE, --pairs N, --faults restarts, --journalnodes mixed and \
                 --soak MINUTES"
            ),
        }
    }
    Ok(options)
}

fn run(options: &Options) -> Result<bool> {
    ensure!(rustix::process::geteuid().is_root(), "network namespaces need root: run this as root");
    match &options.mode {
        Mode::Rounds => conclude_rounds(options, &run_rounds(options)?),
        Mode::Judge(folder) => conclude_rounds(options, &Kept::at(folder).judge()?),
        Mode::Compare(count) => {
            let seeds = options.seed..options.seed.saturating_add(*count);
            let seeds: Vec<_> = seeds.map(|seed| (seed, (options.schedule_of)(seed))).collect();
            run_comparison(options, &seeds)
        }
        Mode::Replay(schedules) => {
            let numbered: Vec<_> = (1..).zip(schedules.iter().cloned()).collect();
            run_comparison(options, &numbered)
        }
        Mode::Soak(length) => run_soak(options, *length),
    }
}

/// Creates a folder for a run, and returns it with the run's result. An error names the folder.
fn run_in_folder<T>(name: &str, run: impl FnOnce(&Path) -> Result<T>) -> Result<(PathBuf, T)> {
    let folder = cache_dir()?.join(format!("{name}-{}", std::process::id()));
    fs::create_dir_all(&folder)?;
    let result = run(&folder).with_context(|| format!("logs are in {}", folder.display()))?;
    Ok((folder, result))
}

/// A comparison that shows any harm keeps its folder, even if the harm did not recur.
fn run_comparison(options: &Options, seeds: &[(u64, Schedule)]) -> Result<bool> {
    let (folder, results) = run_in_folder(&format!("compare-{}", options.seed), |folder| {
        compare(folder, seeds, options.daemons, options.pairs)
    })?;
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
    Ok(harmful.is_empty())
}

/// A run that fails keeps its folder.
fn run_rounds(options: &Options) -> Result<Report> {
    let Options { rounds, seed, .. } = *options;
    let (folder, report) =
        run_in_folder(&format!("chaos-{seed}"), |folder| Run::follow(folder, seed, rounds))?;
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

fn conclude_rounds(options: &Options, report: &Report) -> Result<bool> {
    if let Some(file) = &options.report {
        write(report, file)?;
    }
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
    Ok(report.passed)
}

/// A soak test that fails keeps its folder.
fn run_soak(options: &Options, length: Duration) -> Result<bool> {
    let (folder, report) = run_in_folder("soak", |folder| soak::Run::soak(folder, length))?;
    write(&report, &options.report.clone().unwrap_or_else(|| folder.join(Kept::REPORT)))?;
    println!("\n{}\n", report.table());
    println!(
        "{:.1} minutes, {} samples: {} operations acknowledged, {} with an unknown outcome, \
         longest pause {} ms; {} planned and {} unplanned failovers; last txid {}, purged before \
         txid {}",
        report.minutes,
        report.samples,
        report.acknowledged,
        report.unknown,
        report.longest_pause_ms,
        report.failovers_planned,
        report.failovers_unplanned,
        report.last_txid,
        report.first_txid,
    );
    for fault in report.faults.iter().take(20) {
        println!("FAULT  {fault}");
    }
    if report.faults.is_empty() {
        fs::remove_dir_all(&folder)?;
    } else {
        println!("logs and journals: {}", folder.display());
    }
    Ok(report.faults.is_empty())
}

fn write(report: &impl Serialize, file: &Path) -> Result<()> {
    let json = serde_json::to_string_pretty(report)? + "\n";
    fs::write(file, json).with_context(|| format!("write {}", file.display()))
}
