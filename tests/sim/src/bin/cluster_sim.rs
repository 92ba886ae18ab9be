//! Runs the simulation of a whole HA cluster for many seeds, or for one schedule with its trace.

use std::collections::BTreeMap;
use std::process::ExitCode;
use std::sync::Mutex;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::thread;
use std::time::{Duration, Instant};

use clap::Parser;
use simulation::Violation;
use simulation::ha::{
    Daemons, EXPECTED, EXPECTED_WITHOUT_LEASE, Expected, Impact, Record, RunPlan, Verdict,
    accept_coincidence, archive, capture_logs, generate, judge, rejudge, restarts, run, shrink,
};
use test_support::fencing::Fencing;
use test_support::schedule::Schedule;

const KNOWN_DIFFERENCES: &str = include_str!("../../known-differences.txt");

/// Simulates an HA cluster with zkfc-rs, and compares it with a model of Hadoop's ZKFC.
#[derive(Debug, Parser)]
#[command(bin_name = "scripts/sim cluster")]
struct Arguments {
    /// Number of seeds to run.
    #[arg(long, default_value_t = 200)]
    seeds: u64,
    /// First seed to run.
    #[arg(long, default_value_t = 0)]
    first: u64,
    /// Number of seeds to run in parallel. The default is the number of CPU cores.
    #[arg(long)]
    jobs: Option<std::num::NonZeroUsize>,
    /// Stops after this many seeds have failed.
    #[arg(long, default_value_t = 10)]
    max_failures: usize,
    /// Prints a failing schedule as it is, without reducing it to the fewest faults.
    #[arg(long)]
    no_shrink: bool,
    /// Runs only this seed, and prints its trace.
    #[arg(long)]
    seed: Option<u64>,
    /// With --seed, prints the trace of the reference instead.
    #[arg(long, requires = "seed")]
    reference: bool,
    /// Runs this schedule. The seeds then determine only the order of tasks.
    #[arg(long, value_parser = parse_schedule)]
    schedule: Option<Schedule>,
    /// Prints each seed with its impact, as input for --recheck.
    #[arg(long)]
    print_impact: bool,
    /// Runs this seed again, and reports each impact that has grown. The reference runs only if an
    /// impact has grown. `scripts/mutants` uses this option.
    #[arg(long, value_name = "SEED:IMPACT", value_parser = parse_baseline)]
    recheck: Option<(u64, Impact)>,
    /// Turns self-fencing off in the generated schedules, as it is by default.
    #[arg(long, conflicts_with_all = ["restarts", "archive"])]
    no_lease: bool,
    /// Simulates restarts of JournalNodes instead, and compares
    /// them with JournalNodes that restart as Hadoop's do.
    #[arg(long)]
    restarts: bool,
    /// Simulates archivers and interrupted restores instead.
    #[arg(long, conflicts_with_all = ["restarts", "schedule", "reference"])]
    archive: bool,
}

fn parse_schedule(text: &str) -> Result<Schedule, String> {
    let schedule: Schedule = text.parse()?;
    match schedule.has_machine_faults() {
        true => Err("Machine(..) needs real hosts; use scripts/chaos --replay".to_owned()),
        false => Ok(schedule),
    }
}

fn parse_baseline(text: &str) -> Result<(u64, Impact), String> {
    let parsed = text.split_once(':').and_then(|(seed, it)| seed.parse().ok().zip(it.parse().ok()));
    parsed.ok_or_else(|| "use the values that --print-impact prints".to_owned())
}

/// The daemon that is being tested.
struct Subject {
    command: &'static str,
    generate: fn(u64) -> Schedule,
    run: fn(&RunPlan) -> Record,
    judge: fn(&Schedule, u64) -> Verdict,
    expected: Expected,
}

const CONTROLLER: Subject =
    Subject { command: "cluster", generate, run, judge, expected: EXPECTED };
const CONTROLLER_WITHOUT_LEASE: Subject = Subject {
    command: "cluster --no-lease",
    generate: generate_without_lease,
    expected: EXPECTED_WITHOUT_LEASE,
    ..CONTROLLER
};
const RESTARTS: Subject = Subject {
    command: "restarts",
    generate: restarts::generate,
    run: restarts::run,
    judge: restarts::judge,
    expected: restarts::EXPECTED,
};

const ARCHIVE: Subject = Subject {
    command: "archive",
    generate: |_| Schedule::default(),
    run: archive::run,
    judge: archive::judge,
    expected: Expected { exceptions: &[], exercised: &[] },
};

/// Without a lease, `shell(true)` lets two NameNodes serve, with Hadoop's ZKFC too.
fn generate_without_lease(seed: u64) -> Schedule {
    let schedule = generate(seed);
    let fencing = match schedule.fencing {
        Fencing::SshThenTrue => Fencing::Ssh,
        Fencing::ScriptThenTrue(script) => Fencing::SshThenScript(script),
        other => other,
    };
    Schedule { has_no_lease: true, fencing, ..schedule }
}

impl Arguments {
    fn subject(&self) -> Subject {
        match (self.restarts, self.archive) {
            (true, _) => RESTARTS,
            (_, true) => ARCHIVE,
            _ if self.no_lease => CONTROLLER_WITHOUT_LEASE,
            _ => CONTROLLER,
        }
    }

    /// Whether this violation is listed for the generated schedule of a seed.
    fn is_known(&self, seed: u64, violation: &Violation) -> bool {
        let command = self.subject().command;
        // A difference that is known with a lease may appear without a lease too.
        let entries = [command, command.trim_end_matches(" --no-lease")]
            .map(|simulation| format!("{simulation} {seed} | {} |", violation.property));
        let is_listed = |line: &str| entries.iter().any(|entry| line.starts_with(entry));
        self.schedule.is_none() && KNOWN_DIFFERENCES.lines().any(is_listed)
    }

    fn schedule_of(&self, seed: u64) -> Schedule {
        self.schedule.clone().unwrap_or_else(|| (self.subject().generate)(seed))
    }
}

#[derive(Debug, Default)]
struct Totals {
    seeds: u64,
    failures: usize,
    simulated: Duration,
    exceptions: BTreeMap<&'static str, u64>,
    exercised: BTreeMap<&'static str, u64>,
}

fn main() -> ExitCode {
    let arguments = Arguments::parse();
    if !cfg!(tokio_unstable) {
        eprintln!("this build cannot reproduce a run from its seed; use scripts/sim");
        return ExitCode::from(2);
    }
    capture_logs();
    let has_passed = match (arguments.seed, arguments.recheck) {
        (Some(seed), _) => trace(&arguments, seed),
        (None, Some((seed, passed))) => recheck(&arguments, seed, passed),
        (None, None) => explore(&arguments),
    };
    if has_passed { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}

fn trace(arguments: &Arguments, seed: u64) -> bool {
    let schedule = arguments.schedule_of(seed);
    let Subject { run, judge, .. } = arguments.subject();
    let daemons = if arguments.reference { Daemons::Reference } else { Daemons::Shipped };
    println!("{schedule}\n{}", run(&RunPlan::new(&schedule, daemons, seed)).trace.join("\n"));
    let violation = judge(&schedule, seed).violation;
    violation.inspect(|violation| println!("violated: {violation}")).is_none()
}

fn recheck(arguments: &Arguments, seed: u64, passed: Impact) -> bool {
    let schedule = arguments.schedule_of(seed);
    let verdict = match arguments.restarts || arguments.archive {
        true => (arguments.subject().judge)(&schedule, seed),
        false => rejudge(&schedule, seed, Some(passed)),
    };
    if let Some(violation) = verdict.violation.filter(|it| !arguments.is_known(seed, it)) {
        println!("violated: {violation}");
        return false;
    }
    for (measure, excess) in verdict.impact.excess_over(passed) {
        println!("worse: {excess} more {measure} in seed {seed}");
    }
    true
}

fn explore(arguments: &Arguments) -> bool {
    let jobs = arguments.jobs.or(thread::available_parallelism().ok()).map_or(1, usize::from);
    let next = AtomicU64::new(0);
    let totals = Mutex::new(Totals::default());
    let started = Instant::now();
    let work = || loop {
        let offset = next.fetch_add(1, Relaxed);
        if offset >= arguments.seeds || totals.lock().unwrap().failures >= arguments.max_failures {
            return;
        }
        check(arguments, arguments.first + offset, &totals);
    };
    thread::scope(|scope| (0..jobs).for_each(|_| drop(scope.spawn(work))));
    let Totals { seeds, failures, simulated, exceptions, exercised } = totals.into_inner().unwrap();
    for (name, count) in &exercised {
        println!("exercised in {count} seeds: {name}");
    }
    for (name, count) in &exceptions {
        println!("accepted difference in {count} seeds: {name}");
    }
    let hours = simulated.as_secs_f64() / 3600.0;
    let seconds = started.elapsed().as_secs_f64();
    println!(
        "{seeds} seeds, {failures} failed; {hours:.1} h simulated in {seconds:.1} s with {jobs} \
         threads"
    );
    // The expected counts hold only for random schedules.
    let expected = arguments.subject().expected;
    let mut deviations = Vec::new();
    if arguments.schedule.is_none() {
        deviations = expected.excesses(seeds, &exceptions);
        // Among arbitrary ranges of seeds, some would miss a rare property by chance.
        if arguments.first == 0 {
            deviations.extend(expected.idle_properties(seeds, &exercised));
        }
    }
    deviations.iter().for_each(|deviation| println!("violated: {deviation}"));
    failures == 0 && deviations.is_empty()
}

fn check(arguments: &Arguments, seed: u64, totals: &Mutex<Totals>) {
    let schedule = arguments.schedule_of(seed);
    let Subject { command, judge, .. } = arguments.subject();
    let mut verdict = judge(&schedule, seed);
    let mut coincidence = None;
    if let Some(known) = verdict.violation.take_if(|it| arguments.is_known(seed, it)) {
        println!("known difference in seed {seed}: {known}");
    } else if arguments.schedule.is_none() {
        coincidence = accept_coincidence(judge, &schedule, seed, &mut verdict);
    }
    if let Some(outage) = &coincidence {
        println!("three or more faults coincide in seed {seed}: {outage}\n  {schedule}");
    }
    // --recheck accepts no coincidence, so such a seed would seem to catch every mutant.
    if arguments.print_impact && coincidence.is_none() {
        println!("impact {seed}:{}", verdict.impact);
    }
    {
        let mut totals = totals.lock().unwrap();
        totals.seeds += 1;
        totals.failures += usize::from(verdict.violation.is_some());
        verdict.exercised.iter().for_each(|name| *totals.exercised.entry(name).or_default() += 1);
        totals.simulated += verdict.simulated;
        verdict.exceptions.iter().for_each(|name| *totals.exceptions.entry(name).or_default() += 1);
    }
    let Some(violation) = verdict.violation else { return };
    if arguments.archive {
        return println!("violated: {violation}\n  scripts/sim {command} --seed {seed}");
    }
    let (schedule, violation) = if arguments.no_shrink {
        (schedule, violation)
    } else {
        shrink(judge, schedule, seed, violation)
    };
    println!(
        "violated: {violation}\n  scripts/sim {command} --seed {seed} --schedule '{schedule}'"
    );
}
