//! `journalnode archive`: backs up the namespace for point-in-time restore.

use std::io::{self, Write};
use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Result, bail, ensure};
use clap::Args;
use hadoop_conf::{Configuration, TimeUnit};
use hadoop_process::tools::{ToolExit, report};
use itertools::Itertools;
use journalnode_client::command::{block_on, failed, load_conf};
use journalnode_client::quorums::{chosen, missing_journals, quorums};
use rustix::fs::Mode;
use rustix::process::umask;
use serde_json::json;
use tokio::signal::unix::{SignalKind, signal};

use crate::archive::{Archiver, ArchiverOptions, Cluster, Restorer, SnapshotPolicy, Store};
use crate::commands::progress::with_progress;
use crate::input::duration::parse_duration;
use crate::service::ArchiveService;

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
    /// With --verify, print one JSON object instead of text.
    #[arg(long, requires = "verify", conflicts_with_all = ["once", "repair"])]
    json: bool,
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
    #[arg(long, value_name = "TIME", default_value = "15m", requires = "snapshot", value_parser = parse_duration)]
    snapshot_interval: Duration,
    /// How long to keep each snapshot. Deleted files use disk space until their snapshots expire.
    #[arg(long, value_name = "TIME", default_value = "24h", requires = "snapshot", value_parser = parse_duration)]
    snapshot_keep: Duration,
    /// Write the time of the last complete backup to this file, for the textfile collector of the
    /// Prometheus node_exporter.
    #[arg(long, value_name = "FILE", conflicts_with = "verify")]
    metrics_file: Option<PathBuf>,
    /// The nameservice or its journal ID; required if there are several journals.
    #[arg(long, value_name = "JOURNAL")]
    journal: Option<String>,
    /// Hadoop's generic options: --config DIR, -conf FILE, -D KEY=VALUE.
    #[arg(last = true, hide = true)]
    generic: Vec<String>,
}

/// The number of archived segments that a continuously running archiver rechecks in one pass. The
/// number is small, so that new edits are not delayed.
const CHECKED_IN_SERVICE: usize = 8;
const CHECKED_ONCE: usize = 200;

/// Hadoop allows 65,536 snapshots per directory, but becomes slow well below that number.
const MAX_SNAPSHOTS: u32 = 10_000;

/// Runs the archiver until SIGINT or SIGTERM. With `--once`, `--repair` or `--verify`, returns when
/// that work is done.
pub fn run(options: &ArchiveArgs, install_log: fn() -> Result<()>) -> ToolExit {
    let ended = block_on(async {
        let mut terminate = signal(SignalKind::terminate())?;
        tokio::select! {
            interrupted = tokio::signal::ctrl_c() => interrupted?,
            _ = terminate.recv() => {}
            ended = options.run(install_log) => return ended,
        }
        if options.is_once() || options.verify {
            bail!("interrupted before completion");
        }
        Ok(ToolExit::Clean)
    });
    ended.unwrap_or_else(failed)
}

impl ArchiveArgs {
    async fn run(&self, install_log: fn() -> Result<()>) -> Result<ToolExit> {
        let store = Store::open(&self.to)?;
        if self.verify {
            return verify(&store, None, self.json).await;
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
        let mut archiver = Archiver::new(&cluster, store.clone(), options);
        let service = ArchiveService {
            cluster: &cluster,
            nameservice: nameservice.unwrap_or(&quorum.uri.journal_id),
            location: &self.to,
            metrics_file: self.metrics_file.as_deref(),
            snapshot_policy: self.snapshot_policy()?,
        };
        install_log()?;
        // An archive contains every path in HDFS and the keys that sign tokens, so deny access to
        // other users.
        umask(umask(Mode::RWXO) | Mode::RWXO);
        if self.is_once() {
            let outcome = service.run_once(&mut archiver).await?;
            println!("archived up to transaction {}", outcome.progress.last);
            outcome.snapshots?;
            return if self.repair {
                verify(&store, archiver.folder(), false).await
            } else {
                Ok(ToolExit::Clean)
            };
        }
        service.run(&mut archiver).await;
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
}

fn parse_hdfs_path(text: &str) -> Result<String, &'static str> {
    let path = text.trim_end_matches('/');
    match text.starts_with('/') {
        true => Ok(if path.is_empty() { "/" } else { path }.to_owned()),
        false => Err("expected an absolute HDFS path, such as /data"),
    }
}

/// Verifies the whole archive, or only the namespace that was just repaired.
async fn verify(store: &Store, repaired: Option<&str>, as_json: bool) -> Result<ToolExit> {
    let (mut txns, mut problems) = (0, Vec::new());
    let namespaces = Restorer::open_all(store).await?;
    for namespace in namespaces.iter().filter(|one| repaired.is_none_or(|name| one.name == name)) {
        let found = with_progress(store, Some(namespace.size().1), namespace.verify()).await?;
        txns += found.txns;
        found.problems.iter().for_each(|problem| report("journalnode", problem));
        problems.extend(found.problems);
    }
    let is_intact = problems.is_empty();
    let exit = if is_intact { ToolExit::Clean } else { ToolExit::Found };
    if as_json || is_intact {
        let text = match as_json {
            true => json!({ "intact": is_intact, "transactions": txns, "problems": problems })
                .to_string(),
            false => {
                format!("the edits and all fsimages are intact; transactions verified: {txns}")
            }
        };
        return Ok(exit.after_output("journalnode", writeln!(io::stdout(), "{text}")));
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

#[cfg(test)]
mod tests {

    use super::*;

    #[test]
    fn keep_defaults_to_days() {
        let keep = |text| keep_time(&hadoop_conf::Configuration::of_pairs(&[]), text);
        assert_eq!(keep("30d").unwrap(), keep("30").unwrap());
        assert_eq!(keep("12h").unwrap(), Duration::from_secs(12 * 3600));
        let error = keep("soon").unwrap_err().to_string();
        assert!(error.contains("--keep") && error.contains("the command line"), "{error}");
    }

    #[test]
    fn keep_rejects_minutes_zero_and_negative_values() {
        for text in ["6m", "12M", "0", "0d", "-1"] {
            let error = keep_time(&hadoop_conf::Configuration::of_pairs(&[]), text)
                .unwrap_err()
                .to_string();
            assert!(error.contains("--keep"), "{text}: {error}");
        }
        assert!(keep_time(&hadoop_conf::Configuration::of_pairs(&[]), "1h").is_ok());
    }
}
