//! `journalnode restore --deleted`: finds a deletion, and undoes it while HDFS keeps running.

mod access;
mod apply;
mod capacity;
mod copy_jobs;
mod fs_shell;
mod hdfs;
mod mirror;
mod planner;
mod report;
mod search;
mod staging;
mod work_paths;

use std::collections::HashSet;
use std::fs::File;
use std::ops::RangeInclusive;
use std::path::Path;
use std::time::Duration;

use anyhow::{Context, Result, anyhow, ensure};
use hadoop_cluster::internal::is_access_denied;
use hadoop_common::internal::{counted, quote};
use hadoop_common::tools::ToolExit;
use tokio::time::{Instant, sleep};

use self::fs_shell::FsShell;
use self::hdfs::{RunningHdfs, describe};
use self::planner::{Action, Listings, Pattern, Plan, Removal, RemovalKind, Step};
use self::search::{Accident, search};
use super::console::{Consent, say};
use super::point::{RestorePoint, format_ranges};
use super::site::Site;
use crate::archive::{Cluster, Restorer, Store};
use crate::types::TxId;

/// How long to wait for a running archiver to copy the latest edits.
const ARCHIVER_TIMEOUT: Duration = Duration::from_secs(4);
const ARCHIVER_POLL_INTERVAL: Duration = Duration::from_secs(1);

/// A search for deleted files, as specified on the command line.
pub(super) struct Recovery<'a> {
    pub(super) site: &'a Site,
    pub(super) store: Store,
    pub(super) point: &'a RestorePoint,
    pub(super) path: &'a str,
    pub(super) hdfs_program: &'a Path,
    pub(super) is_exhaustive: bool,
    pub(super) only: &'a [RangeInclusive<TxId>],
    /// `None` without `--apply`.
    pub(super) apply: Option<Consent>,
}

/// The nameservice that serves the archived namespace.
struct Connection<'a> {
    cluster: &'a Cluster,
    hdfs: RunningHdfs,
    /// Whether the archive has every transaction from before the start of the command.
    is_archived: bool,
}

impl Recovery<'_> {
    pub(super) async fn run(&self) -> Result<ToolExit> {
        let pattern = Pattern::parse(self.path)?;
        let mut restorer = self.point.open(&self.store, self.site).await?;
        let connection = self.connect(&mut restorer).await;
        let (found, has_gaps) = search(&restorer, &pattern, self.only, self.is_exhaustive).await?;
        let Some((edits, mut choice)) = found else {
            report::print_no_match(self.path, &pattern, has_gaps, !self.only.is_empty());
            if let Err(error) = connection {
                say(format_args!(
                    "Not checked: whether the archive is up to date ({}).",
                    describe(&error)
                ));
            }
            return Ok(ToolExit::Found);
        };
        if choice.candidates.len() > 1 {
            report::print_candidates(&choice.candidates, &self.search_command());
            return Ok(ToolExit::Found);
        }
        report::print_left_out(&choice);
        let is_latest = edits.timeline() == restorer.end().0;
        if !is_latest {
            say("These operations are in an earlier timeline, so a restore may have undone them.");
        }
        let operations = choice.candidates.remove(0);
        let accident =
            Accident { pattern, operations, edits, has_all_edits: is_latest && !has_gaps };
        match async { self.recover(&connection?, &accident).await }.await {
            Ok(exit) => Ok(exit),
            Err(error) if self.apply.is_some() => Err(anyhow!(describe(&error))),
            Err(error) => {
                say(format_args!(
                    "The trash and the snapshots were not checked: {}",
                    describe(&error)
                ));
                say("The files may still be there. To find out, run this command as an HDFS \
                     superuser while");
                say("HDFS is running. A path that was only moved needs no restore.");
                self.print_restore(&accident, |one| {
                    one.kind == RemovalKind::Overwritten || one.change.paths().len() == 1
                });
                Ok(ToolExit::Clean)
            }
        }
    }

    /// Connects to the active NameNode, and lets the archive catch up with it.
    async fn connect(&self, restorer: &mut Restorer) -> Result<Connection<'_>> {
        let cluster = self.site.running(&restorer.name).await?;
        let client = cluster.active().await?;
        let last = match client.last_txid().await {
            Err(error) if is_access_denied(&error) => None,
            last => Some(last?.cast_signed()),
        };
        let deadline = Instant::now() + ARCHIVER_TIMEOUT;
        while last > Some(restorer.end().1.0) && Instant::now() < deadline {
            sleep(ARCHIVER_POLL_INTERVAL).await;
            *restorer = self.point.open(&self.store, self.site).await?;
        }
        let end = restorer.end().1.0;
        match last {
            None => {
                say("Not checked: whether the archive is up to date (this user is not an HDFS \
                     superuser).");
            }
            Some(last) if last > end => {
                say(format_args!(
                    "Transactions {} to {last} are not archived, and were not searched. To \
                     archive them, run:",
                    end + 1
                ));
                let place = quote(&self.store.to_string());
                let options = self.site.options_for(cluster);
                say(format_args!("  journalnode archive --to {place} --once{options}"));
            }
            Some(_) => {}
        }
        let hdfs = RunningHdfs { client, is_superuser: last.is_some() };
        Ok(Connection { cluster, hdfs, is_archived: last.is_some_and(|last| last <= end) })
    }

    async fn recover(
        &self,
        connection: &Connection<'_>,
        accident: &Accident<'_>,
    ) -> Result<ToolExit> {
        let Connection { cluster, hdfs, is_archived } = connection;
        let Accident { pattern, operations, edits, has_all_edits } = accident;
        // A copy that is still running would change the quota usage while the plan is being made.
        let lock = self.apply.map(|_| fs_shell::lock(hdfs.client.address())).transpose()?;
        let files = Listings::new(hdfs);
        let snapshots = hdfs.snapshots(operations).await?;
        let plan = planner::plan(edits, &files, &snapshots, pattern, operations).await?;
        if plan.inventory.items.0.is_empty() && plan.inventory.count_missing() == 0 {
            say("No matching path existed before these operations. To see older operations, add \
                 --all.");
            return Ok(ToolExit::Found);
        }
        self.print_plan(&plan, accident, *is_archived && *has_all_edits);
        let steps = &plan.placement.steps;
        let dfsadmin = format!("hdfs dfsadmin -fs {}", quote(&cluster.uri()));
        let mirror_names = mirror::count_names(&files, steps).await?;
        let has_capacity = capacity::check(hdfs, steps, mirror_names, &dfsadmin).await?;
        let Some((consent, lock)) = self.apply.zip(lock) else {
            if !steps.is_empty() {
                say("To recover the files, run the following command as an HDFS superuser:");
                say(format_args!(
                    "  {} --only {} --apply",
                    self.search_command(),
                    self.selection(operations)
                ));
            }
            return Ok(ToolExit::Clean);
        };
        ensure!(has_capacity, "there is not enough room for the files; nothing was changed");
        let is_applied = steps.is_empty() || self.apply(&files, steps, consent, &lock).await?;
        let missing = plan.inventory.count_missing();
        if missing > 0 {
            say(format_args!("Missing or incomplete: {}; see above.", counted(missing, "path")));
        }
        Ok(if is_applied && missing == 0 { ToolExit::Clean } else { ToolExit::Found })
    }

    fn print_plan(&self, plan: &Plan, accident: &Accident<'_>, has_all_edits: bool) {
        report::print_placement(&plan.placement);
        report::print_sources(&plan.inventory);
        let lossy: HashSet<_> = plan.inventory.losses().map(|(_, item)| item.txid).collect();
        if !lossy.is_empty() {
            report::print_losses(&plan.inventory, has_all_edits && !plan.has_gaps);
            if self.only.is_empty() {
                say("If the accident was an earlier deletion, list it with --all, and select it \
                     with --only TXID.");
            }
            self.print_restore(accident, |operation| lossy.contains(&operation.txid));
        }
    }

    fn print_restore(&self, accident: &Accident<'_>, is_lost: impl Fn(&Removal) -> bool) {
        let lost: Vec<_> = accident.operations.iter().filter(|one| is_lost(one)).cloned().collect();
        let restore = self.site.restore_command(&self.store);
        let namespace = self.point.namespace_option();
        report::print_restore(
            &lost,
            &format!("{restore}{namespace} --timeline {}", accident.edits.timeline()),
        );
    }

    /// Performs the steps, and returns whether all of them have succeeded.
    async fn apply(
        &self,
        files: &Listings<'_, RunningHdfs>,
        steps: &[Step],
        consent: Consent,
        lock: &File,
    ) -> Result<bool> {
        let hdfs = files.files;
        let mut shell = None;
        let entries = steps.iter().map(|step| step.entries.len()).sum();
        if entries > 0 {
            ensure!(
                hdfs.is_superuser,
                "only an HDFS superuser can copy owners, quotas and encrypted files. Run this \
                 command as the NameNode's user; nothing was changed"
            );
            let conf = self.site.conf()?;
            let namenode = hdfs.client.address();
            shell = Some(FsShell::open(self.hdfs_program, conf, namenode, lock, entries).await?);
        }
        let is_content = |step: &&Step| matches!(step.action, Action::Move | Action::Copy);
        let paths = counted(steps.iter().filter(is_content).count(), "path");
        consent.confirm(&format!("Recover {paths}?"))?;
        let failures = apply::run(files, shell.as_ref(), steps, consent.is_forced).await;
        let failures = failures.map_err(|error| anyhow!(describe(&error)));
        let failures =
            failures.context("the recovery is incomplete; run this command again to continue")?;
        let compared = if shell.is_some() {
            " The copies have the content and the attributes of their sources."
        } else {
            ""
        };
        say(match (failures, consent.is_forced) {
            (0, _) => format!("Recovered {paths}.{compared}"),
            (_, true) => {
                "The recovery has finished, with the problems that are listed above.".to_owned()
            }
            (_, false) => format!(
                "Not recovered: {}. Fix the problems above, and run this command again. To accept \
                 incomplete copies, add --force.",
                counted(failures, "path")
            ),
        });
        Ok(failures == 0)
    }

    /// Returns the command line of this search, without `--only`.
    fn search_command(&self) -> String {
        let program = Some(self.hdfs_program.to_string_lossy()).filter(|program| program != "hdfs");
        let program =
            program.map_or_else(String::new, |program| format!(" --hdfs {}", quote(&program)));
        let restore = self.site.restore_command(&self.store);
        let point = self.point.as_options();
        format!("{restore}{point}{program} --deleted {}", quote(self.path))
    }

    /// Returns the value of `--only` that selects the same accident, whatever is deleted later.
    fn selection(&self, operations: &[Removal]) -> String {
        if self.only.is_empty() { report::txids(operations) } else { format_ranges(self.only) }
    }
}
