use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, ensure};
use serde::{Deserialize, Serialize};

use super::{Answer, Applied, Checker, Clients, Operation, Replica, Violation, Writing};
use crate::cluster::{JournalDisk, QUORUM};
use crate::inspect::JournalDir;
use crate::process::built_binary;

/// One line of the timeline.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Event {
    /// Milliseconds since the first round began.
    pub at_ms: u64,
    /// The round, counted from 1. Events before the first round and after the last round have 0.
    pub round: usize,
    /// The description of the event.
    pub what: String,
}

/// The number of checked items.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Totals {
    /// Operations that were acknowledged.
    pub acknowledged: usize,
    /// Operations with an unknown outcome.
    pub unknown: usize,
    /// The longest time without an acknowledgement.
    pub longest_pause_ms: u64,
    /// Finalized segments on each JournalNode.
    pub segments: usize,
    /// The number of transactions that were compared across all JournalNodes.
    pub transactions: usize,
    /// Epochs with at least one write.
    pub epochs: usize,
    /// The number of times that a controller suspended its NameNode.
    pub stops: usize,
}

/// The result of a run.
#[derive(Debug, Serialize, Deserialize)]
pub struct Report {
    /// The seed that determines the faults.
    pub seed: u64,
    /// Number of planned rounds.
    pub rounds: usize,
    /// Number of rounds that were healed, converged and passed all checks.
    pub rounds_done: usize,
    /// Whether the run completed without violations.
    pub passed: bool,
    /// Violations of the guarantees.
    pub violations: Vec<String>,
    /// The reason for an early end, if there was one.
    pub stopped_by: Option<String>,
    /// The duration of the run.
    pub took_ms: u64,
    /// Totals of the checked data.
    pub totals: Totals,
    /// The events of the run with their times.
    pub timeline: Vec<Event>,
}

impl Report {
    /// Creates a report of a run that has not begun.
    pub fn new(seed: u64, rounds: usize) -> Self {
        Self {
            seed,
            rounds,
            rounds_done: 0,
            passed: false,
            violations: Vec::new(),
            stopped_by: None,
            took_ms: 0,
            totals: Totals::default(),
            timeline: Vec::new(),
        }
    }

    /// Whether the run completed without violations.
    pub fn has_passed(&self) -> bool {
        self.violations.is_empty() && self.stopped_by.is_none()
    }

    /// Adds violations to the report.
    pub fn add(&mut self, found: &[Violation]) {
        self.violations.extend(found.iter().map(ToString::to_string));
    }
}

impl Totals {
    /// Counts the history.
    pub fn count(&mut self, history: &[Operation]) {
        let with = |answer| history.iter().filter(move |op| op.answer == answer);
        self.acknowledged = with(Answer::Acknowledged).count();
        self.unknown = with(Answer::Unknown).count();
        let mut ends: Vec<u64> = with(Answer::Acknowledged).map(|op| op.to_ms).collect();
        ends.sort_unstable();
        let pauses = ends.windows(2).map(|pair| pair[1] - pair[0]);
        self.longest_pause_ms = pauses.max().unwrap_or_default();
    }

    /// Counts the segments and transactions of one of the identical replicas.
    pub fn count_log(&mut self, replica: &Replica) {
        self.segments = replica.segments.len();
        self.transactions = replica.transactions.len();
    }
}

/// Checks a whole run from its folder and its journals, and adds totals and violations to the
/// report. Fails if a journal is corrupt.
pub fn judge(root: &Path, journals: &[JournalDir], report: &mut Report) -> Result<()> {
    let (history, held) = (Clients::recorded(root)?, Clients::listed(root)?);
    let (replicas, writings) = (Replica::of_all(journals)?, Writing::of_all(root)?);
    report.add(&Checker::listing(&history, &held));
    report.add(&Checker::replicas(&replicas));
    report.add(&Checker::log(&history, &Applied::of(&replicas[0], Clients::FOLDER)));
    report.add(&Checker::writers(&writings));
    report.add(&Checker::written(&replicas, &writings));
    report.totals.count(&history);
    report.totals.count_log(&replicas[0]);
    report.totals.epochs = epochs(&writings);
    QUORUM.into_iter().zip(journals).try_for_each(|(node, dir)| verify(node, dir))
}

/// Fails if `journalnode verify` finds damage.
fn verify(node: &str, dir: &JournalDir) -> Result<()> {
    let output =
        Command::new(built_binary("journalnode")?).arg("verify").arg(dir.root()).output()?;
    let printed = String::from_utf8(output.stdout)?;
    let verdict = printed.lines().last().unwrap_or_default();
    let clean = verdict.contains("clean") && !printed.contains("damage:");
    ensure!(clean, "journalnode verify on {node}: {printed}");
    Ok(())
}

fn epochs(writings: &[(String, Vec<Writing>)]) -> usize {
    let all = writings.iter().flat_map(|(_, writings)| writings);
    let epochs = all.filter_map(|writing| match writing {
        Writing::Epoch { epoch, .. } => Some(*epoch),
        Writing::Segment { .. } => None,
    });
    epochs.collect::<BTreeSet<_>>().len()
}

/// The folder of a run that failed: report, logs, and the file system of each journal.
#[derive(Debug)]
pub struct Kept {
    root: PathBuf,
}

/// A journal's file system, mounted read-only until this value is dropped.
struct Mounted(PathBuf);

impl Kept {
    /// The run's report.
    pub const REPORT: &str = "report.json";

    /// Opens the files kept in that folder.
    pub fn at(root: &Path) -> Self {
        Self { root: root.to_owned() }
    }

    /// Checks the run again with the current checks, in case a faulty check failed it. An error
    /// that aborted the run stays in the report.
    pub fn judge(&self) -> Result<Report> {
        let file = self.root.join(Self::REPORT);
        let text = fs::read(&file)
            .with_context(|| format!("cannot read the report {}", file.display()))?;
        let mut report: Report = serde_json::from_slice(&text)?;
        let mounted = QUORUM.into_iter().map(|node| Mounted::of(&self.root.join(node)));
        let mounted = mounted.collect::<Result<Vec<_>>>()?;
        let journals: Vec<_> =
            mounted.iter().map(|it| JournalDir::at(it.0.join("nsd1907"))).collect();
        report.violations.clear();
        judge(&self.root, &journals, &mut report)?;
        report.passed = report.has_passed();
        Ok(report)
    }
}

impl Mounted {
    fn of(host: &Path) -> Result<Self> {
        let (image, point) =
            (host.join("var-hadoop").join(JournalDisk::IMAGE), host.join("var-hadoop/journal"));
        let mut mount = Command::new("mount");
        let status = mount.args(["-o", "loop,ro"]).arg(&image).arg(&point).status()?;
        ensure!(status.success(), "{} cannot be mounted", image.display());
        Ok(Self(point))
    }
}

impl Drop for Mounted {
    fn drop(&mut self) {
        if !Command::new("umount").arg(&self.0).status().is_ok_and(|it| it.success()) {
            eprintln!("{} is still mounted", self.0.display());
        }
    }
}
