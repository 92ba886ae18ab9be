//! Runs one case on one daemon.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::time::Duration;

use anyhow::{Context, Result};
use regex::Regex;

use crate::cases::Case;
use crate::host::{Host, Kind};

/// The timeout of a check, which equals a NameNode's timeout for a JournalNode.
pub(crate) const CHECK_TIMEOUT: Duration = Duration::from_secs(20);

/// The timeout of a check whose failure is expected, and whose result therefore does not count.
const SHORT_TIMEOUT: Duration = Duration::from_secs(3);

/// The error of each failed check, by `STAGE.CHECK`.
pub(crate) type Failures = BTreeMap<String, String>;

/// Selects the checks of a stage.
#[derive(Clone, Copy)]
pub(crate) enum Workload {
    /// The work that a daemon does in any second.
    Steady,
    /// All work of a daemon that has been running.
    Full,
    /// All work of a daemon that has been restarted.
    Restarted,
}

/// A daemon on its host, and the clients that use the daemon.
pub(crate) trait Subject: Sized {
    const NAME: &str;

    fn create(kind: Kind, case: &Case, folder: &Path) -> Result<Self>;

    fn host(&mut self) -> &mut Host;

    /// Puts the daemon to work after its first start.
    fn warm_up(&mut self) -> Result<()>;

    /// Returns the names of the checks that make up a workload.
    fn checks(&mut self, workload: Workload) -> &'static [&'static str];

    fn check(&mut self, name: &str, timeout: Duration) -> Result<()>;
}

struct Trial<S> {
    subject: S,
    expected_failures: Vec<String>,
    failures: Failures,
}

impl<S: Subject> Trial<S> {
    fn start(kind: Kind, case: &Case, folder: &Path) -> Result<Self> {
        let mut subject = S::create(kind, case, folder)?;
        subject.host().run(&case.prepare)?;
        subject.host().run("start")?;
        subject.warm_up().context("before the habit")?;
        Ok(Self { subject, expected_failures: Vec::new(), failures: Failures::new() })
    }

    /// Runs a command whose failure is an error of the test.
    fn change(&mut self, command: &str) -> Result<Vec<String>> {
        self.subject.host().run(command)
    }

    /// Runs a command whose failure counts against the daemon.
    fn attempt(&mut self, name: &str, command: &str) {
        if let Err(error) = self.subject.host().run(command) {
            self.failures.insert(name.to_owned(), format!("{error:#}"));
        }
    }

    fn check(&mut self, stage: &str, workload: Workload) {
        for name in self.subject.checks(workload) {
            let check = format!("{stage}.{name}");
            let is_expected = self.expected_failures.contains(&check);
            let timeout = if is_expected { SHORT_TIMEOUT } else { CHECK_TIMEOUT };
            if let Err(error) = self.subject.check(name, timeout) {
                self.failures.insert(check, format!("{error:#}"));
            }
        }
    }
}

pub(crate) fn run<S: Subject>(
    kind: Kind,
    case: &Case,
    expected_failures: &[String],
    folder: &Path,
) -> Result<Failures> {
    let mut trial = Trial::<S>::start(kind, case, &folder.join(format!("{kind:?}")))?;
    trial.expected_failures = expected_failures.to_vec();
    let Some(undo) = &case.undo else {
        trial.attempt("once.command", &case.apply);
        trial.check("once", Workload::Full);
        return Ok(trial.failures);
    };
    trial.change(&case.apply)?;
    trial.check("brief", Workload::Steady);
    trial.change(undo)?;
    trial.check("undone", Workload::Full);

    trial.change(&case.apply)?;
    trial.check("kept", Workload::Full);
    trial.change("crash")?;
    // The change is repeated before each start, so that it reaches new files and freed space.
    trial.change(&case.apply)?;
    trial.attempt("crashed.start", "start");
    trial.check("crashed", Workload::Restarted);
    trial.change(undo)?;
    trial.check("corrected", Workload::Restarted);

    trial.change(&case.apply)?;
    trial.attempt("stopped.stop", "stop");
    trial.change(&case.apply)?;
    trial.attempt("stopped.start", "start");
    trial.check("stopped", Workload::Restarted);
    Ok(trial.failures)
}

/// Returns patterns for the files and directories that the Rust daemon has while it runs and after
/// it has stopped.
pub(crate) fn discover_files<S: Subject>(folder: &Path) -> Result<BTreeSet<String>> {
    let mut trial = Trial::<S>::start(Kind::Rust, &Case::control(), folder)?;
    trial.check("discovery", Workload::Full);
    let mut files = vec!["conf/".to_owned(), "/tmp".to_owned()];
    files.extend(trial.change("list_files")?);
    trial.change("stop")?;
    files.extend(trial.change("list_files")?);
    let number = Regex::new("[0-9]+")?;
    Ok(files.iter().map(|file| number.replace_all(file, "*").into_owned()).collect())
}
