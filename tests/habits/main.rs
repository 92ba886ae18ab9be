//! Does to single daemons what operators, cron jobs and agents do to a healthy host, and fails if
//! `journalnode` or `zkfc-rs` fails a check that Hadoop's daemon passes. See tests/README.md.

mod cases;
mod controller;
mod host;
mod journal;
mod trial;

use std::io::{Write, stderr};
use std::path::Path;
use std::{env, fs, thread};

use anyhow::{Result, ensure};
use parking_lot::Mutex;
use regex::Regex;
use system_tests::process::WorkDir;

use cases::Case;
use host::Kind;
use trial::Subject;

/// The checks that Hadoop's daemons have failed, in the form in which this test prints them.
const RECORD: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/habits/hadoop.txt");

/// The checks in which the Rust daemons are known to be worse, with the reasons.
const DIFFERENCES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/habits/differences.txt");

/// The number of cases that run at the same time for each daemon. Most of their time is waiting.
const PARALLEL_CASES: usize = 8;

#[test]
fn journalnode_is_no_worse_than_hadoops() {
    WorkDir::run("habits-journalnode", compare_all::<journal::Journal>);
}

#[test]
fn zkfc_is_no_worse_than_hadoops() {
    WorkDir::run("habits-zkfc", compare_all::<controller::Controller>);
}

fn compare_all<S: Subject>(root: &Path) -> Result<()> {
    for kind in [Kind::Rust, Kind::Java] {
        let failures = trial::run::<S>(kind, &Case::control(), &[], &root.join("control"))?;
        ensure!(failures.is_empty(), "{kind:?} fails on an untouched host: {failures:#?}");
    }
    let selected = Regex::new(&env::var("HABITS_CASES").unwrap_or_default())?;
    let mut cases = cases::generate(&trial::discover_files::<S>(&root.join("discovery"))?);
    // Only the controller has an additional port.
    cases.retain(|case| case.name != cases::ADDITIONAL_PORT || S::NAME != journal::Journal::NAME);
    cases.retain(|case| selected.is_match(&case.name));
    let waiting = Mutex::new(cases.iter().enumerate());
    let next_case = || waiting.lock().next();
    let failed = Mutex::new(Vec::new());
    thread::scope(|scope| {
        for _ in 0..PARALLEL_CASES {
            scope.spawn(|| {
                while let Some((number, case)) = next_case() {
                    if let Err(error) = compare::<S>(case, &root.join(number.to_string())) {
                        report(&format!(
                            "FAILED {} {} (folder {number}): {error:#}",
                            S::NAME,
                            case.name
                        ));
                        failed.lock().push(&case.name);
                    }
                }
            });
        }
    });
    let failed = failed.into_inner();
    report(&format!("{}: ran {} cases", S::NAME, cases.len()));
    ensure!(failed.is_empty(), "these cases failed: {failed:#?}");
    Ok(())
}

/// A JVM is slow to start, so Hadoop's daemon runs only if the record does not explain a failure.
fn compare<S: Subject>(case: &Case, folder: &Path) -> Result<()> {
    let title = format!("{}, {}:", S::NAME, case.name);
    let differences = listed_checks(DIFFERENCES, &title)?;
    let title = format!("Hadoop's {title}");
    let mut expected = differences.clone();
    if env::var_os("HABITS_IGNORE_RECORD").is_none() {
        expected.extend(listed_checks(RECORD, &title)?);
    }
    let mut failures = trial::run::<S>(Kind::Rust, case, &expected, folder)?;
    if !failures.keys().all(|check| expected.contains(check)) {
        let reference = trial::run::<S>(Kind::Java, case, &[], folder)?;
        fs::write(folder.join("failures"), format!("Rust: {failures:#?}\nJava: {reference:#?}\n"))?;
        ensure!(!reference.contains_key("once.command"), "the case is broken: {reference:#?}");
        let names: Vec<_> = reference.keys().map(String::as_str).collect();
        report(&format!("{title} {}", names.join(" ")));
        failures.retain(|check, _| !reference.contains_key(check) && !differences.contains(check));
        ensure!(failures.is_empty(), "Hadoop's daemon passes these checks: {failures:#?}");
    }
    Ok(())
}

fn listed_checks(file: &str, title: &str) -> Result<Vec<String>> {
    let text = fs::read_to_string(file)?;
    let checks = text.lines().find_map(|line| line.strip_prefix(title)).unwrap_or_default();
    Ok(checks.split_whitespace().map(str::to_owned).collect())
}

/// Writes directly, because the test runner captures `eprintln!`.
fn report(line: &str) {
    let _ = writeln!(stderr(), "{line}");
}
