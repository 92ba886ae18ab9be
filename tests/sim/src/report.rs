use std::path::{Path, PathBuf};
use std::str::FromStr;
use std::time::Duration;
use std::{fmt, fs, io};

use crc32fast::Hasher;
use thiserror::Error;
use tracing_subscriber::EnvFilter;
use tracing_subscriber::fmt::format::Writer;
use tracing_subscriber::fmt::time::FormatTime;

use crate::{Outcome, replica};

/// Saves a failed run under `failures/<seed>/` in `target`: the trace, the nodes' disks, and how to
/// reproduce the run. Returns that directory.
pub fn keep_failure(target: &Path, outcome: &Outcome) -> io::Result<PathBuf> {
    let directory = target.join("failures").join(outcome.seed.to_string());
    fs::create_dir_all(&directory)?;
    let violations: Vec<String> = outcome.violations.iter().map(ToString::to_string).collect();
    let replay = format!("make sim SEED={}", outcome.seed);
    let readme = format!("{}\n\nTo reproduce: {replay}\n", violations.join("\n"));
    fs::write(directory.join("violations.txt"), readme)?;
    fs::write(directory.join("trace.txt"), outcome.trace.join("\n"))?;
    for (index, disk) in outcome.disks.iter().enumerate() {
        let root = directory.join(format!("jn{}", index + 1));
        for (path, bytes) in replica::files(disk) {
            let path = root.join(path.trim_start_matches('/'));
            if let Some(parent) = path.parent() {
                fs::create_dir_all(parent)?;
            }
            fs::write(path, bytes)?;
        }
    }
    Ok(directory)
}

/// The counters of a run, in one line.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Summary {
    /// The seed.
    pub seed: u64,
    /// A hash of all events and of all bytes on the disks.
    pub digest: u64,
    /// Simulated time.
    pub simulated: Duration,
    /// Transactions that were acknowledged.
    pub acknowledged: u64,
    /// Writers that won an epoch.
    pub epochs: u64,
    /// Number of injected faults.
    pub faults: u64,
    /// The first violated invariant; `None` if the run passed.
    pub violation: Option<String>,
}

/// A line that is not a valid summary.
#[derive(Debug, Error)]
#[error("invalid run summary: {0:?}")]
pub struct NoSummary(String);

impl Summary {
    /// Summarizes a run.
    pub fn of(outcome: &Outcome) -> Self {
        let violation = outcome.violations.first();
        Self {
            seed: outcome.seed,
            digest: outcome.digest,
            simulated: outcome.simulated,
            acknowledged: outcome.acknowledged as u64,
            epochs: outcome.epochs as u64,
            faults: outcome.faults as u64,
            violation: violation.map(|violation| violation.to_string().replace('\n', " ")),
        }
    }
}

impl fmt::Display for Summary {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { seed, digest, acknowledged, epochs, faults, .. } = self;
        let millis = self.simulated.as_millis();
        write!(f, "{seed} {digest} {millis} {acknowledged} {epochs} {faults} ")?;
        f.write_str(self.violation.as_deref().unwrap_or("-"))
    }
}

impl FromStr for Summary {
    type Err = NoSummary;

    fn from_str(line: &str) -> Result<Self, NoSummary> {
        let bad = || NoSummary(line.to_owned());
        let mut fields = line.splitn(7, ' ');
        let mut number = || fields.next().and_then(|field| field.parse::<u64>().ok());
        let numbers: Option<Vec<u64>> = (0..6).map(|_| number()).collect();
        let violation = fields.next().ok_or_else(bad)?;
        let [seed, digest, millis, acknowledged, epochs, faults] =
            numbers.ok_or_else(bad)?.try_into().map_err(|_| bad())?;
        let violation = Some(violation.to_owned()).filter(|violation| violation != "-");
        let simulated = Duration::from_millis(millis);
        Ok(Self { seed, digest, simulated, acknowledged, epochs, faults, violation })
    }
}

/// The events of a run in order, with a digest.
#[derive(Debug)]
pub(crate) struct Trace {
    lines: Vec<String>,
    digest: Hasher,
}

impl Trace {
    pub(crate) fn new() -> Self {
        Self { lines: Vec::new(), digest: Hasher::new() }
    }

    /// Adds a line.
    pub(crate) fn note(&mut self, at: Duration, what: &str) {
        let line = format!("{:>9.3} {what}", at.as_secs_f64());
        self.add_to_digest(line.as_bytes());
        self.lines.push(line);
    }

    /// Adds these bytes to the digest.
    pub(crate) fn add_to_digest(&mut self, bytes: &[u8]) {
        self.digest.update(bytes);
    }

    pub(crate) fn digest(&self) -> u64 {
        u64::from(self.digest.clone().finalize())
    }

    pub(crate) fn lines(&self) -> &[String] {
        &self.lines
    }
}

/// A property that does not hold.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Violation {
    /// The property, by the name of its check.
    pub property: &'static str,
    /// The observation that contradicts it.
    pub detail: String,
}

impl Violation {
    /// A violation of a property.
    pub fn new(property: &'static str, detail: impl Into<String>) -> Self {
        Self { property, detail: detail.into() }
    }
}

impl fmt::Display for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.property, self.detail)
    }
}

/// Formats the simulated time, if available, for log lines.
struct SimulatedTime;

impl FormatTime for SimulatedTime {
    fn format_time(&self, w: &mut Writer<'_>) -> std::fmt::Result {
        let at = turmoil::sim_elapsed().unwrap_or_default();
        write!(w, "{:>9.3}", at.as_secs_f64())
    }
}

/// Sends the logs of the daemons and clients to standard error, filtered by `RUST_LOG` and with
/// simulated timestamps.
pub fn log_to_stderr() {
    let filter = EnvFilter::try_from_default_env().unwrap_or_else(|_| EnvFilter::new("info"));
    let log = tracing_subscriber::fmt().with_env_filter(filter).with_timer(SimulatedTime);
    log.with_ansi(false).with_writer(std::io::stderr).init();
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_summary_is_read_back() {
        for violation in [None, Some("a property: not so".to_owned())] {
            let simulated = Duration::from_millis(20_005);
            let digest = u64::MAX;
            let summary = Summary { seed: 7, digest, simulated, violation, ..Summary::default() };
            assert_eq!(summary.to_string().parse::<Summary>().unwrap(), summary);
        }
        assert!("7 8".parse::<Summary>().is_err());
    }
}
