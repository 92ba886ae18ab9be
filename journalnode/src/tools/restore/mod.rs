//! `journalnode restore`: recovers deleted files, or the whole namespace, from an archive.

mod console;
mod deleted;
mod finish;
mod in_place;
mod join;
mod local_namenode;
mod point;
mod shared_journal;
mod statement;
mod time_input;

use std::ffi::{OsStr, OsString};
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, bail, ensure};
use clap::{ArgGroup, Args};
use hadoop_common::conf::Configuration;
use hadoop_common::internal::quote;
use hadoop_common::tools::{ToolExit, report};

use self::console::{say, with_progress};
use self::deleted::RunningHdfs;
use self::in_place::InPlaceRestore;
use self::local_namenode::{LocalNameNode, parse_directories};
use self::point::RestorePoint;
use super::archive::chosen;
use super::status::{Quorum, quorums};
use super::{block_on, failed, load_conf};
use crate::archive::{Cluster, NameDirectory, Restorer, Store, ensure_free};

/// Recover deleted files, or the whole namespace, from an archive.
///
/// After an accidental deletion, start with --deleted and do not stop any daemon, because the files
/// may still be in the trash or in a snapshot. To restore the cluster, run --in-place on one
/// NameNode host, --join on the other NameNode hosts, and then --finish. docs/restore.md shows both
/// procedures.
///
/// Exit status: 0 on success, 1 if nothing was found, 2 on failure.
#[derive(Clone, Debug, Args)]
#[command(group = ArgGroup::new("restores").args(["into", "in_place", "dry_run"]).multiple(true))]
#[command(after_help = "\
Examples:
  journalnode restore --from /mnt/backup/hdfs --deleted /user/anna
  journalnode restore --from /mnt/backup/hdfs --list
  journalnode restore --from s3://bucket/hdfs --to-time '10 minutes ago' --dry-run
  journalnode restore --from s3://bucket/hdfs --without 5082 --in-place
  journalnode restore --join
  journalnode restore --finish
  journalnode restore --from s3://bucket/hdfs --to-txid 5081 --into /tmp/practice")]
pub struct RestoreArgs {
    /// The backup location: the value that was passed to `journalnode archive --to`.
    #[arg(long, value_name = "PLACE", required_unless_present_any = ["join", "finish"])]
    from: Option<String>,
    /// List the time ranges that can be restored.
    #[arg(long, group = "task")]
    list: bool,
    /// Show which operation removed this path, and the simplest way to recover it. 'DIRECTORY/*'
    /// matches anything in that directory.
    #[arg(long, value_name = "PATH", group = "task")]
    deleted: Option<String>,
    /// Search the whole archive instead of stopping at the latest deletion.
    #[arg(long, requires = "deleted")]
    all: bool,
    /// Replace the journal and the directories of this host's NameNode. The old data is kept.
    #[arg(long, group = "task")]
    in_place: bool,
    /// Copy the restored namespace to this host's NameNode, after --in-place has run on another
    /// host.
    #[arg(long, group = "task")]
    join: bool,
    /// Check the restored cluster and take it out of safe mode.
    #[arg(long, group = "task")]
    finish: bool,
    /// Rehearse a restore: write the namespace into these empty directories, and change nothing
    /// else. The value has the same format as dfs.namenode.name.dir.
    #[arg(long, value_name = "DIRECTORY", group = "task")]
    into: Option<OsString>,
    /// Show the restore point and what a restore would discard, without writing anything.
    #[arg(long, conflicts_with_all = ["list", "deleted", "join", "finish"])]
    dry_run: bool,
    /// Do not ask for confirmation.
    #[arg(long)]
    yes: bool,
    /// Override a failed check. Applies only to checks whose error message mentions --force.
    #[arg(long)]
    force: bool,
    /// The journal ID of the nameservice; required if the site files define several.
    #[arg(long, value_name = "JOURNAL")]
    journal: Option<String>,
    /// The path to Hadoop's `hdfs` command, which --join runs.
    #[arg(long, value_name = "PROGRAM", default_value = "hdfs")]
    hdfs: PathBuf,
    #[command(flatten)]
    point: RestorePoint,
    /// Hadoop's generic options: --config DIR, -conf FILE, -D KEY=VALUE.
    #[arg(last = true, hide = true)]
    generic: Vec<String>,
}

/// Runs the requested action and prints to standard output.
pub fn run(options: &RestoreArgs) -> ToolExit {
    block_on(options.run()).unwrap_or_else(failed)
}

impl RestoreArgs {
    async fn run(&self) -> Result<ToolExit> {
        if self.list {
            return self.list().await;
        } else if let Some(path) = &self.deleted {
            return self.find_deleted(path).await;
        } else if self.dry_run {
            self.point.announce(&self.point.open(&self.store()?).await?).await?;
            say(
                "Nothing was changed. To restore the cluster, use --in-place instead of --dry-run.",
            );
        } else if let Some(into) = &self.into {
            self.restore_into(into).await?;
        } else if self.in_place || self.join {
            self.replace_local_namespace().await?;
        } else if self.finish {
            let conf = self.conf()?;
            let cluster = cluster(&conf, &chosen(quorums(&conf)?, self.journal.as_deref())?)?;
            finish::run(&cluster, self.yes, self.force).await?;
        } else {
            bail!(
                "choose an action: --deleted PATH, --list, --dry-run, --in-place or --into \
                 DIRECTORY"
            );
        }
        Ok(ToolExit::Clean)
    }

    async fn list(&self) -> Result<ToolExit> {
        let namespaces = match self.point.names_namespace() {
            true => vec![self.point.open(&self.store()?).await?],
            false => Restorer::open_all(&self.store()?).await?,
        };
        Ok(if statement::list(&namespaces).await { ToolExit::Clean } else { ToolExit::Found })
    }

    async fn find_deleted(&self, path: &str) -> Result<ToolExit> {
        let (query, store) = (deleted::parse_query(path)?, self.store()?);
        let restorer = self.point.open(&store).await?;
        let found = deleted::search(&restorer, &query, self.all).await?;
        let mut restore = format!("journalnode restore --from {}", quote(&store.to_string()));
        if self.point.names_namespace() {
            restore += &format!(" --namespace {}", quote(&restorer.name));
        }
        Ok(deleted::advise(&query, &found, self.running_hdfs(&restorer.name).await, &restore).await)
    }

    /// Finds the nameservice whose namespace matches the archive.
    async fn running_hdfs(&self, namespace: &str) -> Result<RunningHdfs> {
        let conf = self.conf()?;
        let clusters = self.clusters(&conf)?;
        for cluster in &clusters {
            let is_meant =
                async || cluster.namespace().await.is_ok_and(|it| it.folder() == namespace);
            if clusters.len() == 1 || is_meant().await {
                let uri = cluster.nameservice.as_ref().map(|name| format!("hdfs://{name}"));
                let default = conf.trimmed("fs.defaultFS")?.unwrap_or_default();
                let other = uri.filter(|uri| uri != default.trim_end_matches('/'));
                let option = other.map_or_else(String::new, |uri| format!(" -fs {}", quote(&uri)));
                return Ok(RunningHdfs::new(cluster.active().await?, format!("hdfs dfs{option}")));
            }
        }
        bail!("no NameNode has namespace {namespace}; select the journal with --journal")
    }

    async fn restore_into(&self, into: &OsStr) -> Result<()> {
        // The name of an existing directory may contain a comma.
        let is_directory = |value: &str| !value.starts_with("file:") && Path::new(value).is_dir();
        let directories = match into.to_str().filter(|value| !is_directory(value)) {
            Some(value) => parse_directories("--into", value)?,
            None => vec![into.into()],
        };
        directories.iter().try_for_each(|directory| ensure_free(directory))?;
        let store = self.store()?;
        let restorer = self.point.open(&store).await?;
        let (mut plan, _) = self.point.announce(&restorer).await?;
        let written =
            with_progress(&store, plan.download_bytes(), plan.write(&directories[0], None)).await?;
        plan.warnings.iter().for_each(|warning| report("journalnode", warning));
        directories[1..].iter().try_for_each(|other| written.directory.copy_to(other, true))?;
        for directory in &directories {
            NameDirectory::activate(directory)?;
            let (shown, version) = (directory.display(), &written.namespace.software_version);
            say(format_args!(
                "{shown} contains the namespace as of transaction {} (Hadoop {version}).",
                plan.last
            ));
        }
        statement::upgrade_advice(written.rolling_upgrade).into_iter().for_each(say);
        say(
            "This copy is for rehearsal only. Do not let DataNodes connect to a NameNode that uses \
             it: they would delete all later blocks.",
        );
        say("To restore the cluster, use --in-place instead of --into.");
        Ok(())
    }

    async fn replace_local_namespace(&self) -> Result<()> {
        let conf = self.conf()?;
        let local = LocalNameNode::find(&conf, &self.clusters(&conf)?).await?;
        if self.join {
            return join::run(&conf, &local, &self.hdfs, self.force).await;
        }
        let (store, has_agreed, is_forced) = (self.store()?, self.yes, self.force);
        InPlaceRestore { conf: &conf, local, store, point: &self.point, has_agreed, is_forced }
            .run()
            .await
    }

    fn store(&self) -> Result<Store> {
        Store::open(self.from.as_deref().context("specify the backup location with --from")?)
    }

    fn conf(&self) -> Result<Configuration> {
        load_conf(&self.generic, "restore")
    }

    /// Returns the nameservice of `--journal`, or else all nameservices.
    fn clusters(&self, conf: &Configuration) -> Result<Vec<Cluster>> {
        let mut quorums = quorums(conf)?;
        if self.journal.is_some() {
            quorums = vec![chosen(quorums, self.journal.as_deref())?];
        }
        ensure!(
            !quorums.is_empty(),
            "the site files do not list any JournalNodes; specify the configuration directory with \
             --config"
        );
        quorums.iter().map(|quorum| cluster(conf, quorum)).collect()
    }
}

fn cluster(conf: &Configuration, quorum: &Quorum) -> Result<Cluster> {
    Cluster::new(conf, quorum.nameservice.as_deref(), &quorum.uri)
}

pub use crate::compat::tools_restore::Options;
