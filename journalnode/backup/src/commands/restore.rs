//! `journalnode restore`: recovers deleted files, or the whole namespace, from an archive.

mod announcement;
mod console;
mod deleted;
mod finish;
mod in_place;
mod join;
mod json_result;
mod point;
mod rehearsal;
mod statement;

use std::ffi::{OsStr, OsString};
use std::io::{self, Write};
use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, bail, ensure};
use clap::{ArgGroup, Args};
use hadoop_conf::storage_directories::parse_directories;
use hadoop_process::tools::ToolExit;
use hadoop_process::tools::shell::quote;
use journalnode_client::command::{block_on, failed, load_conf};
use journalnode_log::types::TxId;

use self::announcement::RestoreOptions;
use self::console::Consent;
use self::deleted::Recovery;
use self::deleted::newer_files::{ListedGroup, NewerFiles, NewerOptions};
use self::in_place::{InPlaceRestore, Parameters};
use self::point::RestorePoint;
use crate::archive::{Store, ensure_free};
use crate::input::nameservice::select_nameservice;
use crate::restore::local_namenode::{LocalNameNode, non_empty};
use crate::restore::site::Site;

/// Recover deleted files, or the whole namespace, from an archive.
///
/// If an accidental deletion has bypassed both the trash and the snapshots, run `hdfs dfsadmin
/// -safemode enter` at once. That stops the deletion of the blocks, and makes all writes fail until
/// you restore the cluster or run `hdfs dfsadmin -safemode leave`. After any deletion, continue with
/// --deleted, and do not stop any daemon yet. To restore the cluster, run --in-place on one
/// NameNode host, --join on the other NameNode hosts, and then --finish. docs/restore.md shows both
/// procedures.
///
/// Exit status: 0 on success, 1 if nothing was found, if --deleted or --without needs a choice, or if
/// --apply may have left a path unrecovered, 2 on failure. --abandon exits with 1 if the NameNode needs a
/// further step before it can start.
#[derive(Clone, Debug, Args)]
#[command(group = ArgGroup::new("restores").args(["into", "in_place", "dry_run"]).multiple(true))]
#[command(group = ArgGroup::new("has_point").args(["into", "in_place", "dry_run", "deleted"]).multiple(true))]
#[command(group = ArgGroup::new("lists_newer").args(["deleted", "without"]).multiple(true))]
#[command(group = ArgGroup::new("recovers").args(["apply", "without"]).multiple(true))]
#[command(after_help = "\
Examples:
  journalnode restore --from /mnt/backup/hdfs --deleted /user/anna
  journalnode restore --from /mnt/backup/hdfs --deleted /user/anna --to-time '10:42 +0100' --apply
  journalnode restore --from /mnt/backup/hdfs --list
  journalnode restore --from s3://bucket/hdfs --to-time '10 minutes ago' --dry-run
  journalnode restore --from s3://bucket/hdfs --without 5082 --in-place
  journalnode restore --join
  journalnode restore --finish
  journalnode restore --from s3://bucket/hdfs --to-txid 5081 --into /tmp/practice")]
pub struct RestoreArgs {
    /// The backup location: the value that was passed to `journalnode archive --to`.
    #[arg(long, value_name = "PLACE", required_unless_present_any = ["join", "finish", "abandon"])]
    from: Option<String>,
    /// List the time ranges that can be restored.
    #[arg(long, group = "task")]
    list: bool,
    /// Show what was lost at or below these paths, and how to recover it. Accepts the glob patterns
    /// of `hdfs dfs`. Add --to-time or --to-txid to select what the paths held at that moment.
    #[arg(long, value_name = "PATH", group = "task", num_args = 1..)]
    deleted: Vec<String>,
    /// Search the whole archive, and show every loss with all of its operations. With --without, show
    /// all newer files.
    #[arg(long, requires = "lists_newer")]
    all: bool,
    /// Recover only what these transactions have removed. Accepts a transaction ID
    /// (5082), a list (5082,5085) or a range (5082-5090).
    #[arg(long, value_name = "TXIDS", requires = "deleted", value_delimiter = ',')]
    #[arg(value_parser = point::parse_range, conflicts_with_all = ["to_time", "to_txid"])]
    only: Vec<RangeInclusive<TxId>>,
    /// Recover the deleted files from the trash or from snapshots, without overwriting anything.
    #[arg(long, requires = "deleted")]
    apply: bool,
    /// Decide on the files that are newer than the lost files: keep them all, or replace the groups
    /// that you name with --move-aside or confirm on a terminal. Without a decision, --apply and
    /// --without change nothing.
    #[arg(long, value_name = "CHOICE", requires = "recovers")]
    newer: Option<NewerFiles>,
    /// Move these groups of newer files aside, and keep the others. Copy their names from the list
    /// that --deleted or --without prints. Nothing is deleted.
    #[arg(long, value_name = "GROUPS", requires = "recovers", value_delimiter = ',')]
    move_aside: Vec<ListedGroup>,
    /// Replace the journal and the directories of this host's NameNode. The old data is kept.
    #[arg(long, group = "task")]
    in_place: bool,
    /// Give up an interrupted --in-place restore on this host.
    #[arg(long, group = "task")]
    abandon: bool,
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
    #[arg(long, conflicts_with_all = ["list", "deleted", "join", "finish", "abandon"])]
    dry_run: bool,
    /// Print the result as one JSON object, and all other text to standard error. The keys are
    /// described in docs/restore.md.
    #[arg(long)]
    json: bool,
    /// Do not ask for confirmation.
    #[arg(long)]
    yes: bool,
    /// Override a failed check. Applies only to checks whose error message mentions --force.
    #[arg(long)]
    force: bool,
    /// The nameservice or its journal ID; required if there are several.
    #[arg(long, value_name = "JOURNAL")]
    journal: Option<String>,
    /// The path to Hadoop's `hdfs` command, which --join and --apply run.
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
    if options.json {
        json_result::begin();
    }
    let ended = block_on(options.run());
    json_result::record("error", ended.as_ref().err().map(|error| format!("{error:#}")));
    let exit = ended.unwrap_or_else(failed);
    json_result::record("exit_status", exit.status());
    match json_result::finish() {
        Some(result) => exit.after_output("journalnode", writeln!(io::stdout(), "{result}")),
        None => exit,
    }
}

impl RestoreArgs {
    async fn run(&self) -> Result<ToolExit> {
        let conf = load_conf(&self.generic, "restore");
        let (journal, archive) = (self.journal.as_deref(), self.from.as_deref());
        let journal =
            select_nameservice(&self.deleted, journal, conf.as_ref().ok(), archive).await?;
        let mut site = Site::new(conf, journal, &self.generic);
        ensure!(
            self.newer != Some(NewerFiles::Keep) || self.move_aside.is_empty(),
            "--newer keep keeps all newer files, so it cannot be combined with --move-aside"
        );
        if self.list {
            let namespaces =
                site.namespaces(&self.store()?, self.point.namespace.as_deref()).await?;
            return Ok(if statement::list(&namespaces).await {
                ToolExit::Clean
            } else {
                ToolExit::Found
            });
        } else if !self.deleted.is_empty() {
            return self.recovery(&site)?.run().await;
        } else if self.dry_run {
            let store = self.store()?;
            rehearsal::dry_run(&site, &store, &self.options(&site, &store, "--dry-run")).await?;
        } else if let Some(into) = &self.into {
            return self.restore_into(&site, into).await;
        } else if self.in_place || self.join || self.abandon {
            let local = LocalNameNode::find(site.conf()?, &site.clusters()?).await?;
            site.select(&local.cluster);
            return self.change_local_namespace(&site, &local).await;
        } else if self.finish {
            finish::run(site.only_cluster()?, self.consent(), &site.shared_options()).await?;
        } else {
            bail!(
                "choose an action: --deleted PATH, --list, --dry-run, --in-place or --into \
                 DIRECTORY"
            );
        }
        Ok(ToolExit::Clean)
    }

    fn recovery<'a>(&'a self, site: &'a Site) -> Result<Recovery<'a>> {
        Ok(Recovery {
            site,
            store: self.store()?,
            point: &self.point,
            paths: &self.deleted,
            hdfs_program: &self.hdfs,
            is_exhaustive: self.all,
            only: &self.only,
            apply: self.apply.then(|| self.consent()),
            is_forced: self.force,
            newer: self.newer_options(),
        })
    }

    fn newer_options(&self) -> NewerOptions<'_> {
        NewerOptions { newer: self.newer, move_aside: &self.move_aside }
    }

    fn options(&self, site: &Site, store: &Store, action: &str) -> RestoreOptions<'_> {
        RestoreOptions {
            point: &self.point,
            newer: self.newer_options(),
            is_exhaustive: self.all,
            // A dry run asks no questions.
            consent: Consent { has_agreed: self.yes || self.dry_run, ..self.consent() },
            command: format!("{} {action}", site.restore_command(store)),
        }
    }

    async fn restore_into(&self, site: &Site, into: &OsStr) -> Result<ToolExit> {
        // The name of an existing directory may contain a comma.
        let is_directory = |value: &str| !value.starts_with("file:") && Path::new(value).is_dir();
        let directories = match into.to_str().filter(|value| !is_directory(value)) {
            Some(value) => non_empty("--into", parse_directories("--into", value)?)?,
            None => vec![into.into()],
        };
        directories.iter().try_for_each(|directory| ensure_free(directory))?;
        let store = self.store()?;
        let options =
            self.options(site, &store, &format!("--into {}", quote(&into.to_string_lossy())));
        rehearsal::restore_into(site, &store, &options, &directories).await
    }

    async fn change_local_namespace(&self, site: &Site, local: &LocalNameNode) -> Result<ToolExit> {
        if self.abandon {
            in_place::abandon(site, local).await
        } else if self.join {
            join::run(site, local, &self.hdfs, self.force).await.map(|()| ToolExit::Clean)
        } else {
            self.in_place(site, local, self.store()?).run().await
        }
    }

    fn in_place<'a>(
        &'a self,
        site: &'a Site,
        local: &'a LocalNameNode,
        store: Store,
    ) -> InPlaceRestore<'a> {
        let options = self.options(site, &store, "--in-place");
        InPlaceRestore { site, local, store, options, parameters: Parameters::default() }
    }

    fn consent(&self) -> Consent {
        Consent { has_agreed: self.yes, is_forced: self.force }
    }

    fn store(&self) -> Result<Store> {
        Store::open(self.from.as_deref().context("specify the backup location with --from")?)
    }
}

/// Runs `--in-place` or `--abandon` in a simulation, on the host of the NameNode with this
/// position.
#[cfg(feature = "testing")]
pub(crate) async fn simulate(
    options: &RestoreArgs,
    conf: &hadoop_conf::Configuration,
    namenode: usize,
    store: Store,
    starts_generation: bool,
) -> Result<ToolExit> {
    console::IS_SIMULATED.set(true);
    let site = Site::new(Ok(conf.clone()), None, &[]);
    let cluster = site.only_cluster()?;
    let local = LocalNameNode::of(conf, cluster, &cluster.namenodes[namenode])?;
    if options.abandon {
        return in_place::abandon(&site, &local).await;
    }
    let parameters = Parameters { margins: [10, 100], starts_generation };
    InPlaceRestore { parameters, ..options.in_place(&site, &local, store) }.run().await
}
