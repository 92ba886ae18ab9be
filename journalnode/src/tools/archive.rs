//! `journalnode archive`: backs up the namespace for point-in-time restore.

use std::cell::RefCell;
use std::fs::{self, Permissions};
use std::io;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::pin::pin;
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use clap::Args;
use hadoop_cluster::internal::snapshot_bug_warning;
use hadoop_common::conf::{Configuration, TimeUnit};
use hadoop_common::internal::cluster::SNAPSHOT_FAILURE;
use hadoop_common::logging::LogFormat;
use hadoop_common::prometheus::Exposition;
use hadoop_common::tools::time::{ago, now_ms};
use hadoop_common::tools::{ToolExit, report};
use itertools::Itertools;
use rustix::fs::Mode;
use rustix::process::umask;
use tokio::signal::unix::{SignalKind, signal};
use tokio::time::{Instant, sleep, sleep_until, timeout};
use tracing::{info, warn};

use super::status::{Quorum, missing_journals, quorums};
use super::{block_on, failed, load_conf};
use crate::backup::archive::{
    Archiver, ArchiverOptions, Cluster, Progress, Restorer, SnapshotFailures, SnapshotPolicy, Store,
};
use crate::logging::LogLevels;

/// Back up the namespace continuously, for point-in-time restore.
///
/// Reads edits from a majority of the JournalNodes and fsimages from the NameNodes, as a standby
/// NameNode does. The archiver does not modify HDFS unless --snapshot is given, and also works on a
/// cluster that runs only Hadoop's daemons. Use `journalnode restore` to restore the namespace to
/// any point in time in the archive. The archive does not include file contents; use --snapshot to
/// protect them from accidental deletion.
///
/// Exit status: 0 if the service was stopped, or if --once or --verify succeeded; 1 if --verify
/// or --repair found damage that remains; 2 on failure.
#[derive(Clone, Debug, Args)]
#[command(after_help = "\
Examples:
  journalnode archive --to /mnt/backup/hdfs
  journalnode archive --to s3://bucket/hdfs --keep 30d --snapshot /data --snapshot /logs
  journalnode archive --to s3://bucket/hdfs --verify")]
pub struct ArchiveArgs {
    /// The backup location: a directory, or the URL of a folder in a bucket (s3://, gs:// or
    /// az://). Credentials are read from the same sources that the cloud provider's own tools use.
    #[arg(long, value_name = "PLACE")]
    to: String,
    /// Copy new edits and fsimages once, then exit.
    #[arg(long)]
    once: bool,
    /// Read the whole archive, and check that every restore point is usable.
    #[arg(long, conflicts_with = "once")]
    verify: bool,
    /// Like --once, but also check every archived segment that is still on the JournalNodes, and
    /// replace any that are missing or damaged. A continuously running archiver does this
    /// automatically. Afterwards, verify the archive of the namespace.
    #[arg(long, conflicts_with = "verify")]
    repair: bool,
    /// Delete backups older than this retention period, such as 30d (minimum: 1h). Older fsimages
    /// are also reduced to one per day. The newest restore point is always kept.
    #[arg(long, value_name = "TIME")]
    keep: Option<String>,
    /// Keep rolling HDFS snapshots of this directory, and make it snapshottable if necessary. Can be
    /// repeated.
    #[arg(long, value_name = "PATH", conflicts_with = "verify", value_parser = parse_hdfs_path)]
    snapshot: Vec<String>,
    /// The interval between snapshots.
    #[arg(long, value_name = "TIME", default_value = "15m", requires = "snapshot", value_parser = humantime::parse_duration)]
    snapshot_interval: Duration,
    /// How long to keep each snapshot. Deleted files use disk space until their snapshots expire.
    #[arg(long, value_name = "TIME", default_value = "24h", requires = "snapshot", value_parser = humantime::parse_duration)]
    snapshot_keep: Duration,
    /// Write the time of the last complete backup to this file, for the textfile collector of the
    /// Prometheus node_exporter.
    #[arg(long, value_name = "FILE", conflicts_with = "verify")]
    metrics_file: Option<PathBuf>,
    /// The nameservice or its journal ID; required if there are several journals.
    #[arg(long, value_name = "JOURNAL")]
    journal: Option<String>,
    /// Hadoop's generic options: --config DIR, -conf FILE, -D KEY=VALUE.
    #[arg(trailing_var_arg = true, allow_hyphen_values = true, hide = true)]
    generic: Vec<String>,
}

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

/// The number of archived segments that a continuously running archiver rechecks in one pass. The
/// number is small, so that new edits are not delayed.
const CHECKED_IN_SERVICE: usize = 8;
const CHECKED_ONCE: usize = 200;

/// Hadoop allows 65,536 snapshots per directory, but becomes slow well below that number.
const MAX_SNAPSHOTS: u32 = 10_000;

/// The delay before a failed snapshot is retried.
const SNAPSHOT_RETRY_INTERVAL: Duration = Duration::from_secs(10);

/// Runs the archiver until SIGINT or SIGTERM. With `--once`, `--repair` or `--verify`, returns when
/// that work is done.
pub fn run(options: &ArchiveArgs) -> ToolExit {
    let ended = block_on(async {
        let mut terminate = signal(SignalKind::terminate())?;
        tokio::select! {
            interrupted = tokio::signal::ctrl_c() => interrupted?,
            _ = terminate.recv() => {}
            ended = options.run() => return ended,
        }
        if options.is_once() || options.verify {
            bail!("interrupted before completion");
        }
        Ok(ToolExit::Clean)
    });
    ended.unwrap_or_else(failed)
}

impl ArchiveArgs {
    async fn run(&self) -> Result<ToolExit> {
        let store = Store::open(&self.to)?;
        if self.verify {
            return verify(&store, None).await;
        }
        let conf = load_conf(&self.generic, "archive")?;
        let keep = self.keep.as_ref().map(|keep| keep_time(&conf, keep)).transpose()?;
        let quorum = chosen(quorums(&conf)?, self.journal.as_deref())?;
        if self.journal.is_none() {
            missing_journals(&conf).iter().for_each(|warning| eprintln!("journalnode: {warning}"));
        }
        let checked_segments = match (self.repair, self.once) {
            (true, _) => usize::MAX,
            (false, true) => CHECKED_ONCE,
            (false, false) => CHECKED_IN_SERVICE,
        };
        let options = ArchiverOptions { keep, is_once: self.is_once(), checked_segments };
        let nameservice = quorum.nameservice.as_deref();
        let cluster = Cluster::new(&conf, nameservice, &quorum.uri)?;
        let (mut archiver, policy) =
            (Archiver::new(&cluster, store.clone(), options), self.snapshot_policy()?);
        let name = nameservice.unwrap_or(&quorum.uri.journal_id);
        LogLevels::install(LogFormat::of_process("JOURNALNODE_LOG_FORMAT"))?;
        // An archive contains every path in HDFS and the keys that sign tokens, so deny access to
        // other users.
        umask(umask(Mode::RWXO) | Mode::RWXO);
        let snapshots = RefCell::default();
        if self.is_once() {
            let taken = match &policy {
                Some(policy) => take_snapshots(policy, &cluster, &snapshots).await,
                None => Ok(()),
            };
            let progress = self.pass(&mut archiver, name, &snapshots).await?;
            println!("archived up to transaction {}", progress.last);
            taken?;
            return if self.repair {
                verify(&store, archiver.folder()).await
            } else {
                Ok(ToolExit::Clean)
            };
        }
        tokio::join!(
            self.keep_copying(&mut archiver, name, &snapshots),
            keep_taking_snapshots(policy, &cluster, &snapshots),
        );
        Ok(ToolExit::Clean)
    }

    fn is_once(&self) -> bool {
        self.once || self.repair
    }

    fn snapshot_policy(&self) -> Result<Option<SnapshotPolicy>> {
        let (interval, keep) = (self.snapshot_interval, self.snapshot_keep);
        ensure!(interval >= Duration::from_secs(1), "--snapshot-interval must be at least 1s");
        ensure!(keep >= interval, "--snapshot-keep must not be shorter than --snapshot-interval");
        ensure!(
            keep / MAX_SNAPSHOTS <= interval,
            "--snapshot-keep and --snapshot-interval would keep more than {MAX_SNAPSHOTS} \
             snapshots per directory; choose a longer interval"
        );
        let policy = SnapshotPolicy {
            directories: self.snapshot.iter().unique().cloned().collect(),
            interval,
            keep,
        };
        Ok(Some(policy).filter(|policy| !policy.directories.is_empty()))
    }

    /// Runs archive passes in a loop. Never returns.
    async fn keep_copying(
        &self,
        archiver: &mut Archiver,
        name: &str,
        snapshots: &RefCell<SnapshotStatus>,
    ) {
        let mut failure = None;
        let mut pause = PASS_INTERVAL;
        loop {
            let begun = Instant::now();
            match self.pass(archiver, name, snapshots).await {
                Ok(progress) => {
                    if failure.take().is_some() {
                        info!(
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
                        warn!("{text}; retrying");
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
        nameservice: &str,
        snapshots: &RefCell<SnapshotStatus>,
    ) -> Result<Progress> {
        let begun_ms = now_ms();
        let done = {
            let (mut copy, mut limit) = (pin!(archiver.copy()), SLOW_PASS_THRESHOLD);
            loop {
                match timeout(limit, &mut copy).await {
                    Ok(done) => break done,
                    Err(_) => warn!(
                        "the archive pass that started {} is still running; the backup location {} \
                         or a JournalNode may be slow or unreachable, or the backlog may be large",
                        ago(begun_ms, now_ms()),
                        self.to
                    ),
                }
                limit *= 2;
            }
        };
        let snapshots = snapshots.borrow().clone();
        if !self.is_once() {
            archiver.announce(begun_ms, &done, snapshots.failure()).await;
        }
        if let (Ok(_), Some(file)) = (&done, &self.metrics_file) {
            write_metrics(file, nameservice, begun_ms, &snapshots).with_context(|| {
                format!(
                    "the archive is up to date, but the metrics file {} cannot be written",
                    file.display()
                )
            })?;
        }
        done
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
    is_version_checked: bool,
}

impl SnapshotStatus {
    fn failure(&self) -> Option<String> {
        let reasons =
            self.failures.iter().map(|(directory, why)| format!("{directory}: {why}")).join("; ");
        (!reasons.is_empty()).then(|| format!("{SNAPSHOT_FAILURE} of {reasons}"))
    }
}

/// Takes snapshots according to `policy`, forever. Returns immediately if there is no policy.
async fn keep_taking_snapshots(
    policy: Option<SnapshotPolicy>,
    cluster: &Cluster,
    status: &RefCell<SnapshotStatus>,
) {
    let Some(policy) = policy else { return };
    loop {
        let (earlier_failure, slot_ms) = (status.borrow().failure(), policy.slot_ms(now_ms()));
        let taken = take_snapshots(&policy, cluster, status).await;
        let pause =
            policy.interval.saturating_sub(Duration::from_millis(now_ms().saturating_sub(slot_ms)));
        match &status.borrow().failure() {
            Some(failure) if Some(failure) != earlier_failure.as_ref() => {
                warn!("{failure}; retrying");
            }
            None if earlier_failure.is_some() => info!("snapshots are being created again"),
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
    let is_version_checked = status.borrow().is_version_checked;
    if !is_version_checked && let Ok(namespace) = cluster.namespace().await {
        status.borrow_mut().is_version_checked = true;
        if let Some(warning) = snapshot_bug_warning(&namespace.software_version) {
            warn!(
                "{warning}. Unless your distribution has those fixes, use the trash instead of --snapshot"
            );
        }
    }
    let failures = policy.apply(cluster).await;
    let mut status = status.borrow_mut();
    (status.directories, status.failures) = (policy.directories.clone(), failures);
    if let Some(failure) = status.failure() {
        bail!(failure);
    }
    status.taken_ms = Some(slot_ms);
    Ok(())
}

fn parse_hdfs_path(text: &str) -> Result<String, &'static str> {
    let path = text.trim_end_matches('/');
    match text.starts_with('/') {
        true => Ok(if path.is_empty() { "/" } else { path }.to_owned()),
        false => Err("expected an absolute HDFS path, such as /data"),
    }
}

/// Verifies the whole archive, or only the namespace that was just repaired.
async fn verify(store: &Store, repaired: Option<&str>) -> Result<ToolExit> {
    let (mut txns, mut exit) = (0, ToolExit::Clean);
    let namespaces = Restorer::open_all(store).await?;
    for namespace in namespaces.iter().filter(|one| repaired.is_none_or(|name| one.name == name)) {
        let found = namespace.verify().await?;
        txns += found.txns;
        for problem in found.problems {
            report("journalnode", problem);
            exit = ToolExit::Found;
        }
    }
    if exit == ToolExit::Clean {
        println!("the edits and all fsimages are intact; transactions verified: {txns}");
    } else if repaired.is_some() {
        report(
            "journalnode",
            "the repair is incomplete: the JournalNodes cannot replace this data",
        );
    } else {
        report("journalnode", "use --repair to recopy segments that the JournalNodes still have");
    }
    Ok(exit)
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
             was snapshotted.",
        );
        let name = ("zkfc_backup_snapshot_timestamp_seconds", "");
        metrics.add(name, kind, &[("nameservice", nameservice)], at_ms as f64 / 1e3);
    }
    let unfinished = file.with_added_extension("new");
    fs::write(&unfinished, metrics.text())?;
    fs::set_permissions(&unfinished, Permissions::from_mode(0o644))?;
    fs::rename(unfinished, file)
}

fn keep_time(conf: &Configuration, text: &str) -> Result<Duration> {
    const NAME: &str = "--keep";
    let mut conf = conf.clone();
    conf.set(NAME, text, "the command line");
    let keep = conf.duration(NAME, TimeUnit::Days)?;
    // A mistyped unit would delete backups irrecoverably.
    ensure!(
        keep >= Duration::from_secs(3600),
        "{NAME} {text} is less than an hour (m means minutes); specify a number of days, such as \
         180d, or omit {NAME} to keep everything"
    );
    Ok(keep)
}

/// Returns the journal to archive or to follow: the named journal, or else the only configured
/// journal.
pub(super) fn chosen(quorums: Vec<Quorum>, journal: Option<&str>) -> Result<Quorum> {
    let names: Vec<_> = quorums.iter().map(|quorum| quorum.uri.journal_id.clone()).collect();
    let is_meant = |quorum: &Quorum| match journal {
        Some(name) if names.iter().any(|id| id == name) => quorum.uri.journal_id == name,
        Some(_) => quorum.nameservice.as_deref() == journal,
        None => true,
    };
    let mut meant: Vec<_> = quorums.into_iter().filter(is_meant).collect();
    match (meant.pop(), meant.is_empty()) {
        (Some(only), true) => Ok(only),
        (Some(_), false) => {
            bail!(
                "several journals are configured; select one with --journal: {}",
                names.join(", ")
            )
        }
        (None, _) if names.is_empty() => None.context(
            "dfs.namenode.shared.edits.dir is not set, so the JournalNodes are unknown; specify \
             the configuration directory with --config",
        ),
        (None, _) => {
            bail!(
                "no such journal in the configuration; the configured journals are: {}",
                names.join(", ")
            )
        }
    }
}

// Deprecated aliases.
pub use self::ArchiveArgs as Options;

#[cfg(test)]
mod tests {
    use hadoop_common::conf::QuorumJournalUri;
    use test_support::manual::metrics::{check_section, families, table};

    use super::*;
    use crate::settings::conf_of;

    #[test]
    fn keep_defaults_to_days() {
        let keep = |text| keep_time(&conf_of(&[]), text);
        assert_eq!(keep("30d").unwrap(), keep("30").unwrap());
        assert_eq!(keep("12h").unwrap(), Duration::from_secs(12 * 3600));
        let error = keep("soon").unwrap_err().to_string();
        assert!(error.contains("--keep") && error.contains("the command line"), "{error}");
    }

    #[test]
    fn keep_rejects_minutes_zero_and_negative_values() {
        for text in ["6m", "12M", "0", "0d", "-1"] {
            let error = keep_time(&conf_of(&[]), text).unwrap_err().to_string();
            assert!(error.contains("--keep"), "{text}: {error}");
        }
        assert!(keep_time(&conf_of(&[]), "1h").is_ok());
    }

    fn quorum(journal: &str) -> Quorum {
        let uri = QuorumJournalUri::parse(&format!("qjournal://n1:1/{journal}")).unwrap();
        Quorum { nameservice: None, uri }
    }

    #[test]
    fn the_metrics_reference_is_current() {
        let directory = tempfile::tempdir().unwrap();
        let file = directory.path().join("archive.prom");
        let directories = vec!["/user".to_owned()];
        let snapshots = SnapshotStatus { taken_ms: Some(0), directories, ..Default::default() };
        write_metrics(&file, "ns", 0, &snapshots).unwrap();
        check_section("archiver", &table(&families(&fs::read_to_string(file).unwrap()))).unwrap();
    }

    #[test]
    fn the_only_journal_need_not_be_named() {
        let name = |quorums: &[&str], journal| {
            let quorums = quorums.iter().map(|name| quorum(name)).collect();
            chosen(quorums, journal).map(|quorum| quorum.uri.journal_id)
        };
        assert_eq!(name(&["a"], None).unwrap(), "a");
        assert_eq!(name(&["a", "b"], Some("b")).unwrap(), "b");
        for (quorums, journal, text) in [
            (&["a", "b"][..], None, "--journal: a, b"),
            (&["a"], Some("c"), "no such journal"),
            (&[], None, "dfs.namenode.shared.edits.dir"),
        ] {
            let error = name(quorums, journal).unwrap_err().to_string();
            assert!(error.contains(text), "{error}");
        }
    }
}
