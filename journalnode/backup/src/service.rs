//! Schedules the passes of the archiver and the HDFS snapshots, and reports their results.
//!
//! Hadoop's JournalNode sends the whole in-progress segment in response to every poll. The archiver
//! therefore lengthens its polling interval, up to one minute, so that these transfers occupy at
//! most 10 % of the time.

use std::cell::RefCell;
use std::fs::{self, Permissions};
use std::io;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::pin::pin;
use std::time::Duration;

use anyhow::{Context, Result, bail};
use hadoop_process::prometheus::Exposition;
use hadoop_process::tools::time::{ago, now_ms};
use itertools::Itertools;
use tokio::time::{Instant, sleep, sleep_until, timeout};
use tracing::{info, warn};

use super::archive::{Archiver, Cluster, Progress, Releases, SnapshotFailures, SnapshotPolicy};

/// The interval between passes. If the whole cluster is lost, edits acknowledged since the last
/// pass are lost too.
const PASS_INTERVAL: Duration = Duration::from_secs(2);

/// The interval between passes, as a multiple of the time that Hadoop's JournalNodes spent
/// resending edits that were already archived.
const PAUSE_FACTOR: u32 = 10;

/// A pass that takes longer than this is logged.
const SLOW_PASS_THRESHOLD: Duration = Duration::from_secs(15);

/// The maximum delay before a retry. Each retry lists the archive again.
const RETRY_INTERVAL: Duration = Duration::from_secs(10);

/// The maximum interval between passes.
const LONGEST_INTERVAL: Duration = Duration::from_secs(60);

/// The delay before a failed snapshot is retried.
const SNAPSHOT_RETRY_INTERVAL: Duration = Duration::from_secs(10);

/// The backup of one nameservice, as `journalnode archive` runs it.
pub(crate) struct ArchiveService<'a> {
    pub(crate) cluster: &'a Cluster,
    /// The label for the metrics. A cluster without nameservices uses its journal ID.
    pub(crate) nameservice: &'a str,
    /// The backup location, as the operator specified it.
    pub(crate) location: &'a str,
    pub(crate) metrics_file: Option<&'a Path>,
    pub(crate) snapshot_policy: Option<SnapshotPolicy>,
}

/// The result of a single pass. A failed snapshot does not prevent the pass.
pub(crate) struct PassOutcome {
    pub(crate) progress: Progress,
    pub(crate) snapshots: Result<()>,
}

impl ArchiveService<'_> {
    /// Takes the snapshots and copies all new data once, without notifying the JournalNodes.
    pub(crate) async fn run_once(&self, archiver: &mut Archiver) -> Result<PassOutcome> {
        let status = RefCell::default();
        let snapshots = match &self.snapshot_policy {
            Some(policy) => take_snapshots(policy, self.cluster, &status).await,
            None => Ok(()),
        };
        let begun_ms = now_ms();
        let progress = self.copy(archiver, begun_ms).await?;
        self.export_metrics(begun_ms, &status.into_inner())?;
        Ok(PassOutcome { progress, snapshots })
    }

    /// Keeps the archive and the snapshots up to date. Never returns.
    pub(crate) async fn run(&self, archiver: &mut Archiver) {
        let snapshots = RefCell::default();
        tokio::join!(
            self.keep_copying(archiver, &snapshots),
            keep_taking_snapshots(self.snapshot_policy.as_ref(), self.cluster, &snapshots),
        );
    }

    /// Runs archive passes in a loop. Never returns.
    async fn keep_copying(&self, archiver: &mut Archiver, snapshots: &RefCell<SnapshotStatus>) {
        let mut failure = None;
        let mut pause = PASS_INTERVAL;
        loop {
            let begun = Instant::now();
            match self.pass(archiver, snapshots).await {
                Ok(progress) => {
                    if failure.take().is_some() {
                        info!(target: crate::LOG_TARGET,
                            "archiving has resumed; the archive now extends to transaction {}",
                            progress.last
                        );
                    }
                    pause =
                        (progress.reading * PAUSE_FACTOR).clamp(PASS_INTERVAL, LONGEST_INTERVAL);
                }
                Err(error) => {
                    let text = format!("{error:#}");
                    pause = if failure.is_some() {
                        (pause * 2).min(RETRY_INTERVAL)
                    } else {
                        PASS_INTERVAL
                    };
                    if failure.as_ref() != Some(&text) {
                        warn!(target: crate::LOG_TARGET, "{text}; retrying");
                    }
                    failure = Some(text);
                }
            }
            sleep_until(begun + pause).await;
        }
    }

    /// Copies all new data, and reports the result.
    async fn pass(
        &self,
        archiver: &mut Archiver,
        snapshots: &RefCell<SnapshotStatus>,
    ) -> Result<Progress> {
        let begun_ms = now_ms();
        let done = self.copy(archiver, begun_ms).await;
        let snapshots = snapshots.borrow().clone();
        archiver.announce(begun_ms, &done, snapshots.failure()).await;
        let progress = done?;
        let exported = self.export_metrics(begun_ms, &snapshots);
        archiver.failed_parts.record("the export of metrics", exported.as_ref().err());
        exported.map(|()| progress)
    }

    /// Copies all new data, and logs warnings while the copy is slow.
    async fn copy(&self, archiver: &mut Archiver, begun_ms: u64) -> Result<Progress> {
        let mut copy = pin!(archiver.copy());
        let mut limit = SLOW_PASS_THRESHOLD;
        loop {
            match timeout(limit, &mut copy).await {
                Ok(done) => break done,
                Err(_) => warn!(target: crate::LOG_TARGET,
                    "the archive pass that started {} is still running; the backup location {} \
                     or a JournalNode may be slow or unreachable, or the backlog may be large",
                    ago(begun_ms, now_ms()),
                    self.location
                ),
            }
            limit *= 2;
        }
    }

    fn export_metrics(&self, begun_ms: u64, snapshots: &SnapshotStatus) -> Result<()> {
        let Some(file) = self.metrics_file else { return Ok(()) };
        write_metrics(file, self.nameservice, begun_ms, snapshots).with_context(|| {
            format!(
                "the archive is up to date, but the metrics file {} cannot be written",
                file.display()
            )
        })
    }
}

/// The result of the latest attempts to take snapshots.
#[derive(Clone, Debug, Default)]
struct SnapshotStatus {
    /// The start of the last interval in which all snapshots were taken.
    taken_ms: Option<u64>,
    /// The directories of the last attempt.
    directories: Vec<String>,
    failures: SnapshotFailures,
    releases: Releases,
}

impl SnapshotStatus {
    fn failure(&self) -> Option<String> {
        let reasons =
            self.failures.iter().map(|(directory, why)| format!("{directory}: {why}")).join("; ");
        (!reasons.is_empty()).then(|| format!("cannot keep snapshots of {reasons}"))
    }
}

/// Takes snapshots according to `policy`, forever. Returns immediately if there is no policy.
async fn keep_taking_snapshots(
    policy: Option<&SnapshotPolicy>,
    cluster: &Cluster,
    status: &RefCell<SnapshotStatus>,
) {
    let Some(policy) = policy else { return };
    loop {
        let (earlier_failure, slot_ms) = (status.borrow().failure(), policy.slot_ms(now_ms()));
        let taken = take_snapshots(policy, cluster, status).await;
        let pause =
            policy.interval.saturating_sub(Duration::from_millis(now_ms().saturating_sub(slot_ms)));
        match &status.borrow().failure() {
            Some(failure) if Some(failure) != earlier_failure.as_ref() => {
                warn!(target: crate::LOG_TARGET, "{failure}; retrying");
            }
            None if earlier_failure.is_some() => {
                info!(target: crate::LOG_TARGET, "snapshots are being created again");
            }
            _ => {}
        }
        sleep(if taken.is_ok() { pause } else { SNAPSHOT_RETRY_INTERVAL }).await;
    }
}

async fn take_snapshots(
    policy: &SnapshotPolicy,
    cluster: &Cluster,
    status: &RefCell<SnapshotStatus>,
) -> Result<()> {
    let slot_ms = policy.slot_ms(now_ms());
    let mut releases = status.borrow().releases.clone();
    let failures = policy.apply(cluster, &mut releases).await;
    let mut status = status.borrow_mut();
    status.releases = releases;
    (status.directories, status.failures) = (policy.directories.clone(), failures);
    if let Some(failure) = status.failure() {
        bail!(failure);
    }
    status.taken_ms = Some(slot_ms);
    Ok(())
}

/// Writes the metrics file. The metric has the same name as the backup metric of the failover
/// controllers, so that one alert rule also covers clusters that run the Java daemons.
fn write_metrics(
    file: &Path,
    nameservice: &str,
    at_ms: u64,
    snapshots: &SnapshotStatus,
) -> io::Result<()> {
    let mut metrics = Exposition::default();
    let kind = ("gauge", "Unix time at which the backup was last up to date.");
    metrics.add(
        ("zkfc_backup_timestamp_seconds", ""),
        kind,
        &[("nameservice", nameservice)],
        at_ms as f64 / 1e3,
    );
    for directory in &snapshots.directories {
        let kind = ("gauge", "1 if the archiver cannot maintain the snapshots of a directory.");
        let labels = [("nameservice", nameservice), ("directory", directory)];
        let is_failing = snapshots.failures.contains_key(directory);
        metrics.add(("zkfc_backup_snapshot_failing", ""), kind, &labels, f64::from(is_failing));
    }
    if let Some(at_ms) = snapshots.taken_ms {
        let kind = (
            "gauge",
            "Unix time of the last snapshot interval in which every directory \
             got a snapshot, and lost its expired snapshots.",
        );
        let name = ("zkfc_backup_snapshot_timestamp_seconds", "");
        metrics.add(name, kind, &[("nameservice", nameservice)], at_ms as f64 / 1e3);
    }
    let unfinished = file.with_added_extension("new");
    fs::write(&unfinished, metrics.text())?;
    fs::set_permissions(&unfinished, Permissions::from_mode(0o644))?;
    fs::rename(unfinished, file)
}

#[cfg(test)]
mod tests {
    use test_support::manual::metrics::{check_section, families, table};

    use super::*;

    #[test]
    fn the_metrics_reference_is_current() {
        let directory = tempfile::tempdir().unwrap();
        let file = directory.path().join("archive.prom");
        let directories = vec!["/user".to_owned()];
        let snapshots = SnapshotStatus { taken_ms: Some(0), directories, ..Default::default() };
        write_metrics(&file, "ns", 0, &snapshots).unwrap();
        check_section("archiver", &table(&families(&fs::read_to_string(file).unwrap()))).unwrap();
    }
}
