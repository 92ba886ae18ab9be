//! `journalnode restore --deleted`: shows what was lost, and recovers it while HDFS keeps running.

mod apply;
mod capacity;
mod deletion_queue;
mod exchange;
mod fs_shell;
mod mirror;
pub(super) mod newer_files;
mod recover;
mod report;
mod staging;

use std::cell::Cell;
use std::fs::File;
use std::ops::RangeInclusive;
use std::path::Path;
use std::time::Duration;

use anyhow::{Result, anyhow};
use hadoop_health::poll_error::is_access_denied;
use hadoop_process::tools::ToolExit;
use hadoop_process::tools::shell::quote;
use hadoop_process::tools::time::utc;
use itertools::Itertools;
use serde_json::Value;
use tokio::time::{Instant, sleep};

use journalnode_log::types::TxId;

use self::deletion_queue::{Advisor, has_released_blocks};
use self::newer_files::NewerOptions;
use self::recover::Task;
use super::console::{Consent, say};
use super::json_result::record;
use super::point::{RestorePoint, format_ranges};
use crate::archive::{Cluster, EditReader, Restorer, Store};
use crate::commands::progress::with_progress;
use crate::restore::deleted::hdfs::{RunningHdfs, describe};
use crate::restore::deleted::planner::{
    Inventory, Listings, Loss, Losses, Pattern, Plan, Planner, Removal, Selection, digest,
    has_unarchived_changes, select,
};
use crate::restore::site::Site;

/// How long to wait for a running archiver to copy the latest edits.
const ARCHIVER_TIMEOUT: Duration = Duration::from_secs(4);
const ARCHIVER_POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Without `--all`, the output has at most this many losses, and this many lines in each list.
const SHOWN_LOSSES: usize = 5;
const SHOWN_LINES: usize = 3;

type ArchivePlanner<'a> = Planner<'a, EditReader<'a>, RunningHdfs>;

/// A search for deleted files, as specified on the command line.
pub(crate) struct Recovery<'a> {
    pub(crate) site: &'a Site,
    pub(crate) store: Store,
    pub(crate) point: &'a RestorePoint,
    pub(crate) paths: &'a [String],
    pub(crate) hdfs_program: &'a Path,
    pub(crate) is_exhaustive: bool,
    pub(crate) only: &'a [RangeInclusive<TxId>],
    /// `None` without `--apply`.
    pub(crate) apply: Option<Consent>,
    pub(crate) is_forced: bool,
    pub(crate) newer: NewerOptions<'a>,
}

/// The nameservice that serves the archived namespace.
struct Connection<'a> {
    cluster: &'a Cluster,
    hdfs: RunningHdfs,
    /// Whether the archive has every transaction from before the start of the command.
    is_archived: bool,
    /// The lines that say what the archive may lack. They follow the answer.
    remarks: Vec<String>,
    /// The lock that keeps other recoveries out; `None` without `--apply`.
    lock: Option<File>,
    /// Whether the advice to stop the deletion of blocks has been printed.
    has_advised: Cell<bool>,
}

impl Recovery<'_> {
    pub(crate) async fn run(&self) -> Result<ToolExit> {
        let pattern = Pattern::parse(self.paths)?;
        record("has_gaps", false);
        let mut restorer = self.point.open(&self.store, self.site).await?;
        let connection = self.connect(&mut restorer).await;
        let moment = self.point.choose_moment(&mut restorer).await?;
        let only = (!self.only.is_empty()).then(|| Selection::Only(self.only.to_vec()));
        let given = moment.map(Selection::Moment).or(only);
        let search = async |connection| self.search(&restorer, &pattern, connection, &given).await;
        let result = match &connection {
            Ok(connection) => search(Some(connection)).await.map_err(|error| describe(&error)),
            Err(error) => Err(describe(error)),
        };
        connection.iter().flat_map(|connection| &connection.remarks).for_each(say);
        match result {
            Err(why) if self.apply.is_none() => {
                say(format_args!("The trash and the snapshots were not checked: {why}"));
                say("The files may still be there. To find out, run this command as an HDFS");
                say(
                    "superuser while HDFS is running. A path that was only moved needs no restore.",
                );
                say(
                    "If a recent deletion has bypassed both, first see \"Stop the deletion of blocks\" in",
                );
                say("docs/restore.md.");
                record("losses", Value::Array(Vec::new()));
                search(None).await
            }
            result => result.map_err(|why| anyhow!(why)),
        }
    }

    /// Works on the newest timeline in which the paths have lost anything.
    async fn search(
        &self,
        restorer: &Restorer,
        pattern: &Pattern,
        connection: Option<&Connection<'_>>,
        given: &Option<Selection>,
    ) -> Result<ToolExit> {
        let files = &Listings::new(connection.map(|connection| &connection.hdfs));
        let timelines = restorer.edit_readers().collect_vec();
        let is_stale = async || {
            connection.is_some_and(|it| !it.is_archived)
                && has_unarchived_changes(&timelines[0], files, pattern).await.unwrap_or(true)
        };
        for (position, edits) in timelines.iter().enumerate() {
            let planner = Planner { edits, files, pattern };
            let timeline = (restorer.end().0 > 1).then(|| edits.timeline());
            let older = &timelines[position + 1..];
            // A finished restore has released the blocks of the earlier timelines long ago.
            let running = connection.filter(|_| edits.timeline() == restorer.end().0);
            let selection = match given {
                Some(selection) => selection.clone(),
                None => match self.list(&planner, timeline, older, running).await? {
                    Losses { default: Some(selection), .. } => selection,
                    Losses { rows, .. } if rows.is_empty() => continue,
                    Losses { rows, gaps, .. }
                        if rows.iter().all(Loss::is_undone)
                            && gaps.is_empty()
                            && !is_stale().await =>
                    {
                        return Ok(ToolExit::Clean);
                    }
                    _ => return Ok(ToolExit::Found),
                },
            };
            let label = digest(&format!("{} {}", self.paths.join(" "), option(&selection)));
            let plan = &with_progress(&self.store, None, planner.plan(&selection, &label)).await?;
            report::record_plan(plan, connection.is_some());
            if plan.inventory.removed().count() + plan.inventory.count_missing() == 0 {
                report::print_plan(plan, self.shown_lines());
                warn_of_gaps(&plan.gaps);
                continue;
            } else if given.is_some() {
                let Inventory { operations, .. } = &plan.inventory;
                if has_released_blocks(operations, plan.inventory.verdict()) {
                    self.advise_safe_mode(running, operations, edits.timeline()).await;
                }
                report::print_totals(&plan.inventory, connection.is_some());
            }
            if edits.timeline() != restorer.end().0 {
                say("This loss is in an earlier timeline, so a restore may have undone it.");
            }
            self.print_plan(plan, edits.timeline(), connection);
            let Some(connection) = connection else { return Ok(ToolExit::Clean) };
            let is_stale = is_stale().await;
            let force = if self.is_forced { " --force" } else { "" };
            let command = &(self.command(timeline, &selection) + force);
            let is_selected = given.is_some();
            let task = Task {
                recovery: self,
                connection,
                files,
                pattern,
                plan,
                command,
                search_command: &|paths| self.search_command(timeline, paths),
                selection: &option(&selection),
                is_stale,
                is_selected,
            };
            return task.run().await;
        }
        self.print_no_loss(given.as_ref());
        Ok(ToolExit::Found)
    }

    fn print_no_loss(&self, given: Option<&Selection>) {
        let scope = given.map_or_else(String::new, |given| format!(" for {}", option(given)));
        say(format_args!("No loss was found under {}{scope}.", self.quoted_paths()));
        say("Operations from before the start of the archive were not searched; see --list.");
    }

    /// Prints and returns the losses of a timeline. With `--all`, also prints the `older` timelines.
    async fn list<'a>(
        &self,
        planner: &ArchivePlanner<'a>,
        timeline: Option<u64>,
        older: &'a [EditReader<'a>],
        running: Option<&Connection<'_>>,
    ) -> Result<Losses> {
        let is_checked = planner.files.hdfs().is_ok();
        let losses = with_progress(&self.store, None, planner.losses(self.is_exhaustive)).await?;
        let mut released =
            losses.rows.iter().filter(|it| has_released_blocks(&it.operations, it.amount));
        if let Some(latest) = released.next_back()
            && self.advise_safe_mode(running, &latest.operations, planner.edits.timeline()).await
            && released.next().is_some()
        {
            say(
                "That advice also applies to the earlier losses that cannot come back in full. The command",
            );
            say("of each loss, without --apply, prints the restore for that loss.");
        }
        self.print_losses(&losses, timeline, is_checked);
        report::record_losses(&losses, planner.edits.timeline(), is_checked);
        for edits in older.iter().filter(|_| self.is_exhaustive && !losses.rows.is_empty()) {
            say(format_args!("Timeline {}:", edits.timeline()));
            let losses = Planner { edits, ..*planner }.losses(true).await?;
            self.print_losses(&losses, Some(edits.timeline()), is_checked);
            report::record_losses(&losses, edits.timeline(), is_checked);
        }
        Ok(losses)
    }

    /// Returns whether the advice was printed.
    async fn advise_safe_mode(
        &self,
        running: Option<&Connection<'_>>,
        operations: &[Removal],
        timeline: u64,
    ) -> bool {
        let Some(Connection { cluster, hdfs, has_advised, .. }) = running else { return false };
        let hdfs_program = &self.hdfs_program.to_string_lossy();
        let restore = &self.restore_command(Some(timeline));
        has_advised.set(Advisor { cluster, hdfs, hdfs_program, restore }.advise(operations).await);
        has_advised.get()
    }

    /// Connects to the active NameNode, and lets the archive catch up with it.
    async fn connect(&self, restorer: &mut Restorer) -> Result<Connection<'_>> {
        let cluster = self.site.running(&restorer.name).await?;
        let client = cluster.active().await?;
        // A copy that is still running would change the files while the plan is being made.
        let lock = self.apply.map(|_| fs_shell::lock(client.address())).transpose()?;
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
        let remarks = match last {
            None => vec![
                "Not checked: whether the archive is up to date (this user is not an HDFS superuser)."
                    .to_owned(),
            ],
            Some(last) if last > end => {
                let (first, place) = (end + 1, quote(&self.store.to_string()));
                vec![
                    format!(
                        "Transactions {first} to {last} are not archived, and were not searched. To \
                         archive them, run:"
                    ),
                    format!("  journalnode archive --to {place} --once{}", self.site.options_for(cluster)),
                ]
            }
            Some(_) => Vec::new(),
        };
        let hdfs = RunningHdfs { client, is_superuser: last.is_some() };
        let is_archived = last.is_some_and(|last| last <= end);
        Ok(Connection { cluster, hdfs, is_archived, remarks, lock, has_advised: Cell::new(false) })
    }

    fn print_losses(&self, losses: &Losses, timeline: Option<u64>, is_checked: bool) {
        let mut rows = losses.rows.iter().collect_vec();
        let total = rows.len();
        if total > SHOWN_LOSSES && !self.is_exhaustive {
            rows[..total - 1].sort_by_key(|row| (row.amount.unknown_paths > 0, row.amount.bytes));
            rows.drain(..total - SHOWN_LOSSES);
            rows.sort_by_key(|row| row.first().txid);
        }
        for row in &rows {
            let lines = if total == 1 || self.is_exhaustive { self.shown_lines() } else { 1 };
            report::print_loss(row, lines, is_checked);
            if (total > 1 || losses.default.is_none()) && !row.is_undone() {
                let apply = if is_checked { " --apply" } else { "" };
                say(format_args!("  {}{apply}", self.command(timeline, &select(row))));
            }
        }
        if rows.len() < total {
            say(format_args!("These are the largest and the latest of {total} losses; see --all."));
        } else if let Some(since_ms) = losses.since_ms {
            say(format_args!("To see the losses before {}, add --all.", utc(since_ms)));
        }
        warn_of_gaps(&losses.gaps);
        if losses.default.is_some() || rows.iter().all(|row| row.is_undone()) {
            return;
        }
        say(match total {
            1 => "Nothing was deleted. Run this command only if the move was an accident.",
            _ => {
                "Choose one command. If the accident has several losses, join their numbers with commas.\nIf a path was overwritten again, leave out its later losses."
            }
        });
    }

    /// Without a connection, the trash and the snapshots were not searched.
    fn print_plan(&self, plan: &Plan, timeline: u64, connection: Option<&Connection<'_>>) {
        let (inventory, is_checked) = (&plan.inventory, connection.is_some());
        if is_checked {
            report::print_plan(plan, self.shown_lines());
            report::print_missing(inventory, self.shown_lines());
        }
        warn_of_gaps(&plan.gaps);
        let lacks_data = inventory.losses().any(|(_, item)| item.amount.has_data());
        let is_last_resort = lacks_data && (self.is_exhaustive || !plan.placement.has_work());
        if connection.is_none_or(|it| is_last_resort && !it.has_advised.get()) {
            report::print_restore(&inventory.operations, &self.restore_command(Some(timeline)));
        }
    }

    fn shown_lines(&self) -> usize {
        if self.is_exhaustive { usize::MAX } else { SHOWN_LINES }
    }

    fn quoted_paths(&self) -> String {
        self.paths.iter().map(|path| quote(path)).join(" ")
    }

    fn restore_command(&self, timeline: Option<u64>) -> String {
        let timeline = timeline.map_or_else(String::new, |number| format!(" --timeline {number}"));
        self.site.restore_command(&self.store) + &self.point.namespace_option() + &timeline
    }

    /// Returns the command line that shows the plan for a selection.
    fn command(&self, timeline: Option<u64>, selection: &Selection) -> String {
        format!("{} {}", self.search_command(timeline, &self.quoted_paths()), option(selection))
    }

    fn search_command(&self, timeline: Option<u64>, quoted_paths: &str) -> String {
        let program = Some(self.hdfs_program.to_string_lossy()).filter(|program| program != "hdfs");
        let program =
            program.map_or_else(String::new, |program| format!(" --hdfs {}", quote(&program)));
        let restore = self.restore_command(timeline);
        format!("{restore}{program} --deleted {quoted_paths}")
    }
}

fn option(selection: &Selection) -> String {
    match selection {
        Selection::Moment(txid) => format!("--to-txid {txid}"),
        Selection::Only(ranges) => format!("--only {}", format_ranges(ranges)),
    }
}

fn warn_of_gaps(gaps: &[Option<anyhow::Error>]) {
    gaps.iter().flatten().for_each(|why| say(format_args!("Skipped a damaged segment: {why:#}")));
    if !gaps.is_empty() {
        record("has_gaps", true);
        say("Some edits are missing or damaged, so this search is incomplete.");
    }
}
