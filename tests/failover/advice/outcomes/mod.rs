//! Breaks a real cluster in one way at a time, asks `status` and `doctor` whether a standby would
//! take over, and kills the active NameNode. The answers must match the outcome, and the advice
//! must then repair the cluster. tests/README.md lists the variables that select cases.

mod cases;
mod testbed;

use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use cases::{Case, Directory, State};
use hadoop_health::model::Level;
use rand::seq::SliceRandom;
use rand::{Rng, SeedableRng};
use rand_chacha::ChaCha8Rng;
use serde_json::Value;
use system_tests::cluster::UserProcess;
use system_tests::process::{WorkDir, wait_until};
use testbed::{OPERATOR, Testbed};

use super::operator::{Cluster, follow_advice};

/// The number of clusters among which the cases are divided.
const PARTS: usize = 4;

/// A takeover that needs longer has failed. It covers the timeouts of fencing.
const TAKEOVER_TIMEOUT: Duration = Duration::from_secs(75);

macro_rules! parts {
    ($($name:ident: $part:expr,)*) => {$(
        #[test]
        #[ignore = "slow: see tests/release-steps.txt"]
        fn $name() {
            WorkDir::run(concat!("failover.outcomes.", stringify!($name)), |root| run(root, $part));
        }
    )*};
}

parts! { part_0: 0, part_1: 1, part_2: 2, part_3: 3, }

/// Returns the selected cases, each with whether its firewall rejects connections or drops them.
fn selected() -> Result<Vec<(Case, bool)>> {
    let number =
        |name, default| std::env::var(name).map_or(Ok(default), |text| text.parse::<usize>());
    let mut random = ChaCha8Rng::seed_from_u64(number("ADVICE_SEED", 1)? as u64);
    let mut all: Vec<_> = cases::all()
        .into_iter()
        .map(|case| (case, random.random::<bool>() && case.may_reject()))
        .collect();
    all.shuffle(&mut random);
    if let Ok(pattern) = std::env::var("OUTCOME_CASES") {
        let pattern = regex::Regex::new(&pattern)?;
        all.retain(|(case, _)| pattern.is_match(&case.to_string()));
        ensure!(!all.is_empty(), "OUTCOME_CASES matches no case");
    }
    all.truncate(number("OUTCOME_SAMPLE", usize::MAX)?);
    Ok(all)
}

fn run(root: &Path, part: usize) -> Result<()> {
    let mut kept = None;
    let mut failed = Vec::new();
    for (case, rejects) in selected()?.into_iter().skip(part).step_by(PARTS) {
        // A failed case may leave its cluster broken.
        let mut testbed = match kept.take() {
            Some(testbed) => testbed,
            None => Testbed::create(&root.join(case.to_string()))?,
        };
        let begun = Instant::now();
        let result = run_case(&mut testbed, case, rejects);
        let name = format!("{case} (rejects: {rejects}, {} s)", begun.elapsed().as_secs());
        let transcript = std::mem::take(&mut testbed.transcript).concat();
        match result {
            Ok(summary) => {
                println!("passed: {name}: {summary}\n{transcript}");
                // The JournalNodes copy the outdated segments, which leaves a gap until the next
                // purge.
                match case == Case::Directory(Directory::JournalNode, State::Outdated) {
                    true => testbed.console.ensure_all_files()?,
                    false => kept = Some(testbed),
                }
            }
            Err(error) => {
                println!("FAILED: {name} in part {part}: {error:#}\n{transcript}");
                failed.push(case.to_string());
            }
        }
    }
    kept.map_or(Ok(()), |mut testbed| testbed.console.ensure_all_files())?;
    ensure!(failed.is_empty(), "failed: {}", failed.join(", "));
    Ok(())
}

fn run_case(testbed: &mut Testbed, case: Case, rejects: bool) -> Result<String> {
    let (writer, _) = testbed.namenodes().context("no NameNode is active")?;
    testbed.inject(case, rejects)?;
    // A client makes the active NameNode notice the fault. The call may fail.
    drop(
        testbed
            .console
            .hosts
            .client()
            .mkdirs(&format!("hdfs://{writer}:8020"), &format!("/{case}")),
    );
    std::thread::sleep(case.detection_time());
    let (active, standby) =
        wait_until("an active NameNode", TAKEOVER_TIMEOUT, || Ok(testbed.namenodes()))?;
    let predictions = [predict_by_status(testbed)?, predict_by_doctor(testbed)?];
    testbed.console.hosts.kill(active, UserProcess::NameNode)?;
    let outcome = takes_over(testbed, standby)?;
    let summary =
        format!("status and doctor predicted {predictions:?}, and the outcome is {outcome}");
    let is_right =
        |prediction: &Option<bool>| prediction.map_or(case.may_be_unknown(), |yes| yes == outcome);
    ensure!(predictions.iter().all(is_right), "{summary}");

    testbed.begin_repair();
    follow_advice(testbed)?;
    let (active, _) =
        testbed.namenodes().context("all is said to be well, but no NameNode is active")?;
    testbed.console.write(active).context("all is said to be well")?;
    testbed.clear()?;
    testbed.console.repeat(OPERATOR, "zkfc-rs status")?;
    Ok(summary)
}

/// Returns whether `status` says that a standby would take over; `None` if it does not know.
fn predict_by_status(testbed: &mut Testbed) -> Result<Option<bool>> {
    let verdict = testbed.status()?;
    Ok(match verdict.level {
        Some(Level::Trouble) => Some(false),
        _ => verdict.margins.namenodes.spare.map(|spare| spare > 0),
    })
}

fn predict_by_doctor(testbed: &mut Testbed) -> Result<Option<bool>> {
    let printed = testbed.console.hosts.tool_output(OPERATOR, "zkfc-rs", &["doctor", "--json"])?;
    let report: Value = serde_json::from_str(&printed)?;
    let mut findings = report["findings"].as_array().into_iter().flatten();
    let row = findings
        .find(|row| ["failure of nn1", "failure of nn2"].iter().any(|what| row["what"] == *what));
    testbed.transcript.extend(row.map(|row| format!("doctor: {row}\n")));
    Ok(match row.and_then(|row| row["state"].as_str()) {
        Some("ok") => Some(true),
        Some("unknown") | None => None,
        Some(_) => Some(false),
    })
}

/// Whether the standby becomes active, accepts a file, and serves the last acknowledged file.
fn takes_over(testbed: &mut Testbed, standby: &'static str) -> Result<bool> {
    let begun = Instant::now();
    let console = &mut testbed.console;
    let id = standby.replace('0', "");
    let last = console.written.last().context("nothing was written")?.clone();
    while begun.elapsed() < TAKEOVER_TIMEOUT
        && console.hosts.is_running(standby, UserProcess::NameNode)?
    {
        let client = console.hosts.client();
        let state = client.haadmin(&["-getServiceState", &id]);
        if state.is_ok_and(|state| state.trim() == "active") && console.write(standby).is_ok() {
            return Ok(
                client.dfs(&["-cat", &format!("hdfs://{standby}:8020{last}")])?.trim_end() == last
            );
        }
        std::thread::sleep(Duration::from_secs(1));
    }
    Ok(false)
}
