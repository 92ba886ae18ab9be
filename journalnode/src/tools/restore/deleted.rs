//! `journalnode restore --deleted`: shows what was lost, and recovers it while HDFS keeps running.

mod apply;
mod capacity;
mod fs_shell;
mod mirror;
mod move_aside;
mod newer_files;
mod report;
mod staging;
mod swap;

use std::fs::File;
use std::ops::RangeInclusive;
use std::path::Path;
use std::time::Duration;

use anyhow::{Context, Result, anyhow, ensure};
use hadoop_cluster::internal::is_access_denied;
use hadoop_common::internal::{counted, quote};
use hadoop_common::tools::ToolExit;
use hadoop_common::tools::time::utc;
use itertools::Itertools;
use tokio::time::{Instant, sleep};

use self::fs_shell::FsShell;
use self::move_aside::MoveAside;
use self::newer_files::{NewerNotice, print_notice};
use self::swap::SwapCommands;
use super::console::{Consent, say};
use super::point::{RestorePoint, format_ranges};
use crate::backup::archive::{Cluster, EditReader, Restorer, Store};
use crate::backup::restore::deleted::hdfs::{RunningHdfs, describe};
use crate::backup::restore::deleted::newer_files::NewerFiles;
use crate::backup::restore::deleted::planner::{
    Action, Listings, Losses, Pattern, Plan, Planner, Selection, Step, digest,
    has_unarchived_changes, select,
};
use crate::backup::restore::site::Site;
use crate::types::TxId;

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
    pub(crate) newer: Option<NewerFiles>,
    /// The modification times of the newer files to move aside, instead of recovering anything.
    pub(crate) move_aside: &'a [RangeInclusive<u64>],
}

/// The nameservice that serves the archived namespace.
struct Connection<'a> {
    cluster: &'a Cluster,
    hdfs: RunningHdfs,
    /// Whether the archive has every transaction from before the start of the command.
    is_archived: bool,
    /// The lock that keeps other recoveries out; `None` without `--apply`.
    lock: Option<File>,
}

impl Recovery<'_> {
    pub(crate) async fn run(&self) -> Result<ToolExit> {
        let pattern = Pattern::parse(self.paths)?;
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
        match result {
            Err(why) if self.apply.is_none() => {
                say(format_args!("The trash and the snapshots were not checked: {why}"));
                say("The files may still be there. To find out, run this command as an HDFS");
                say(
                    "superuser while HDFS is running. A path that was only moved needs no restore.",
                );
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
        for (position, edits) in timelines.iter().enumerate() {
            let planner = Planner { edits, files, pattern };
            let timeline = (restorer.end().0 > 1).then(|| edits.timeline());
            let mut losses = None;
            let selection = match given {
                Some(selection) => selection.clone(),
                None => {
                    let older = &timelines[position + 1..];
                    let losses = losses.insert(self.list(&planner, timeline, older).await?);
                    match &losses.default {
                        Some(default) => Selection::Only(default.txids.clone()),
                        None if losses.rows.is_empty() => continue,
                        None => return Ok(ToolExit::Found),
                    }
                }
            };
            let label = digest(&format!("{} {}", self.paths.join(" "), option(&selection)));
            let plan = planner.plan(&selection, &label).await?;
            warn_of_gaps(&plan.gaps);
            if plan.inventory.removed().count() + plan.inventory.count_missing() == 0 {
                report::print_plan(&plan, self.shown_lines());
                continue;
            }
            if let Some(Losses { rows, default: Some(default), .. }) = &losses
                && rows.len() > 1
            {
                if (default.has_rivals || self.newer.is_some()) && !plan.placement.swaps.is_empty()
                {
                    return Ok(ToolExit::Found);
                }
                say(format_args!("If you choose none, the default is {}.", option(&selection)));
                if self.apply.is_none() && connection.is_some() {
                    return Ok(ToolExit::Clean);
                }
            }
            let command = self.command(timeline, &selection);
            if let Some((connection, consent)) = connection.zip(self.apply)
                && !self.move_aside.is_empty()
            {
                let task = MoveAside {
                    written_ms: self.move_aside,
                    consent,
                    command: &command,
                    label: &label,
                    is_archived: connection.is_archived,
                };
                let is_done = task.run(files, &plan).await?;
                return Ok(if is_done { ToolExit::Clean } else { ToolExit::Found });
            }
            let is_latest = edits.timeline() == restorer.end().0;
            if !is_latest {
                say("This loss is in an earlier timeline, so a restore may have undone it.");
            }
            self.print_plan(&planner, &plan, connection.map(|it| it.is_archived && is_latest));
            let Some(connection) = connection else { return Ok(ToolExit::Clean) };
            self.print_earlier_moment(&plan, timeline);
            let latest = Planner { edits: &timelines[0], ..planner };
            return self
                .check_and_recover(connection, &latest, &plan, &command, given.is_none())
                .await;
        }
        self.print_no_loss(given.as_ref());
        Ok(ToolExit::Found)
    }

    /// Recovers the files, unless a doubt requires the operator to confirm the loss first.
    async fn check_and_recover(
        &self,
        connection: &Connection<'_>,
        planner: &ArchivePlanner<'_>,
        plan: &Plan,
        command: &str,
        is_default: bool,
    ) -> Result<ToolExit> {
        let groups = &self.newer.unwrap_or(NewerFiles::Replace).fates(plan);
        print_notice(NewerNotice::Planned { groups, is_decided: self.newer.is_some() });
        if is_default
            && self.newer.is_none()
            && plan.placement.swaps.iter().any(|swap| swap.is_compaction)
        {
            say("The newer files may be a compaction of the lost files. To recover anyway, run:");
            say(format_args!("  {command} --apply"));
            return Ok(ToolExit::Found);
        }
        // Selected transactions need no later edits, unless those edits have moved a source.
        let lacks_source = self.newer.is_some() && plan.inventory.count_missing() > 0;
        let is_stale = !connection.is_archived
            && (self.only.is_empty() || lacks_source)
            && has_unarchived_changes(planner.edits, planner.files, planner.pattern)
                .await
                .unwrap_or(true);
        if is_stale {
            say(
                "The paths may have changed after the end of the archive, so a loss may be missing.",
            );
        }
        if is_stale && self.apply.is_some() && (is_default || lacks_source) {
            say(
                "Nothing was changed. Update the archive and try again, or confirm this loss with:",
            );
            say(format_args!("  {command} --apply"));
            return Ok(ToolExit::Found);
        }
        let is_complete =
            self.recover(connection, planner.files, plan, command).await? && !is_stale;
        print_notice(NewerNotice::Finished { groups, command });
        Ok(if is_complete || self.apply.is_none() { ToolExit::Clean } else { ToolExit::Found })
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
    ) -> Result<Losses> {
        let is_checked = planner.files.hdfs().is_ok();
        let losses = planner.losses(self.is_exhaustive).await?;
        self.print_losses(&losses, timeline, is_checked);
        for edits in older.iter().filter(|_| self.is_exhaustive && !losses.rows.is_empty()) {
            say(format_args!("Timeline {}:", edits.timeline()));
            let losses = Planner { edits, ..*planner }.losses(true).await?;
            self.print_losses(&losses, Some(edits.timeline()), is_checked);
        }
        Ok(losses)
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
        let is_archived = last.is_some_and(|last| last <= end);
        Ok(Connection { cluster, hdfs, is_archived, lock })
    }

    fn print_losses(&self, losses: &Losses, timeline: Option<u64>, is_checked: bool) {
        let mut rows = losses.rows.iter().collect_vec();
        let total = rows.len();
        if total > SHOWN_LOSSES && !self.is_exhaustive {
            rows[..total - 1].sort_by_key(|row| (row.amount.unknown_paths > 0, row.amount.bytes));
            rows.drain(..total - SHOWN_LOSSES);
            rows.sort_by_key(|row| row.first().txid);
            say(format_args!("These are the largest and the latest of {total} losses; see --all."));
        }
        for row in rows {
            let lines = if total == 1 || self.is_exhaustive { self.shown_lines() } else { 1 };
            report::print_loss(row, lines, is_checked);
            if total > 1 || losses.default.is_none() {
                let apply = if is_checked { " --apply" } else { "" };
                say(format_args!("  {}{apply}", self.command(timeline, &select(row))));
            }
        }
        if let Some(since_ms) = losses.since_ms {
            say(format_args!("To see the losses before {}, add --all.", utc(since_ms)));
        }
        warn_of_gaps(&losses.gaps);
        if total > 1 {
            say("Choose one command. It recovers only the files of that loss.");
        } else if total == 1 && losses.default.is_none() {
            say("Nothing was deleted. Run this command only if the move was an accident.");
        }
    }

    /// `has_all_edits` is `None` if the trash and the snapshots were not searched.
    fn print_plan(&self, planner: &ArchivePlanner<'_>, plan: &Plan, has_all_edits: Option<bool>) {
        let inventory = &plan.inventory;
        if let Some(has_all_edits) = has_all_edits {
            let lines = if self.apply.is_some() { usize::MAX } else { self.shown_lines() };
            report::print_plan(plan, lines);
            report::print_missing(inventory, lines, has_all_edits && plan.gaps.is_empty());
        }
        if has_all_edits.is_none() || inventory.losses().any(|(_, item)| item.amount.has_data()) {
            let restore = self.restore_command(Some(planner.edits.timeline()));
            report::print_restore(&inventory.operations, &restore);
        }
    }

    fn print_earlier_moment(&self, plan: &Plan, timeline: Option<u64>) {
        if let Some(moment) = plan.inventory.before_compaction {
            let earlier = self.command(timeline, &Selection::Moment(moment));
            say("Newer files had arrived before this loss. If they are a compaction or a new");
            say("version of the lost files, the rows would be there twice. In that case, run:");
            say(format_args!("  {earlier} --apply"));
        }
    }

    /// Returns whether everything has come back.
    async fn recover(
        &self,
        Connection { cluster, hdfs, lock, .. }: &Connection<'_>,
        files: &Listings<'_, RunningHdfs>,
        plan: &Plan,
        command: &str,
    ) -> Result<bool> {
        let steps = &plan.placement.steps;
        let hdfs_command = |name| {
            let program = quote(&self.hdfs_program.to_string_lossy());
            format!("{program} {name} -fs {}", quote(&cluster.uri()))
        };
        let mirror_names = mirror::count_names(files, steps).await?;
        let has_room =
            capacity::check(hdfs, steps, mirror_names, &hdfs_command("dfsadmin")).await?;
        let mut is_applied = true;
        if !steps.is_empty() {
            let Some((consent, lock)) = self.apply.zip(lock.as_ref()) else {
                say("To recover the files, run the following command as an HDFS superuser:");
                say(format_args!("  {command} --apply"));
                return Ok(false);
            };
            ensure!(has_room, "there is not enough room for the files; nothing was changed");
            let newer = self.newer.map_or_else(String::new, |choice| format!(" --newer {choice}"));
            say(format_args!("To continue after an interruption, run `{command} --apply{newer}`."));
            is_applied = self.apply(files, steps, consent, lock).await?;
        }
        let missing = plan.inventory.count_missing();
        if missing > 0 {
            say(format_args!("Missing or incomplete: {}; see above.", counted(missing, "path")));
        }
        let verdict = plan.inventory.verdict();
        if verdict.unchecked_paths > plan.inventory.unlisted.len() {
            say(
                "Files may be missing or outdated, because the archive lacks the changes that followed \
                 the snapshot. Check the result.",
            );
        }
        if is_applied || self.apply.is_some_and(|consent| consent.is_forced) {
            let commands = SwapCommands {
                dfs: hdfs_command("dfs"),
                recovery: command,
                limit: self.shown_lines(),
            };
            is_applied &= self.swap(hdfs, plan, &commands).await?;
        }
        Ok(is_applied && verdict.is_complete() && plan.gaps.is_empty())
    }

    /// Returns `false` if files stay hidden that a script may expect in place.
    async fn swap(
        &self,
        hdfs: &RunningHdfs,
        plan: &Plan,
        commands: &SwapCommands<'_>,
    ) -> Result<bool> {
        let swaps = &plan.placement.swaps;
        if let Some((choice, consent)) = self.newer.zip(self.apply) {
            return commands.run(hdfs, swaps, choice, consent).await;
        }
        commands.print(swaps);
        if let Some(moment) = swaps.iter().map(|swap| swap.moment).min()
            && plan.inventory.is_selective
        {
            say(format_args!(
                "All other files stay. To undo later work too, use --to-txid {moment} instead of \
                 --only, before you move the old files into place."
            ));
        }
        Ok(!swaps.iter().any(|swap| swap.is_ambiguous))
    }

    /// Performs the steps, and returns whether all of them have succeeded.
    async fn apply(
        &self,
        files: &Listings<'_, RunningHdfs>,
        steps: &[Step],
        consent: Consent,
        lock: &File,
    ) -> Result<bool> {
        let hdfs = files.hdfs()?;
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
        if !matches!(failures, Ok(0)) {
            report_expired_snapshots(hdfs, steps).await;
        }
        let failures = failures.map_err(|error| anyhow!(describe(&error)));
        let failures =
            failures.context("the recovery is incomplete; run the command above to continue")?;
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
                "Not recovered: {}. Fix the problems above, and run the command above. To accept \
                 incomplete copies, add --force.",
                counted(failures, "path")
            ),
        });
        Ok(failures == 0)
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
        let program = Some(self.hdfs_program.to_string_lossy()).filter(|program| program != "hdfs");
        let program =
            program.map_or_else(String::new, |program| format!(" --hdfs {}", quote(&program)));
        let restore = self.restore_command(timeline);
        format!("{restore}{program} --deleted {} {}", self.quoted_paths(), option(selection))
    }
}

async fn report_expired_snapshots(hdfs: &RunningHdfs, steps: &[Step]) {
    let entries = steps.iter().flat_map(|step| &step.entries);
    for snapshot in entries.filter_map(|entry| entry.source.snapshot.as_ref()).unique() {
        if let Ok(false) = hdfs.client.exists(&snapshot.path()).await {
            say(format_args!(
                "The snapshot {} was deleted during the recovery. Run the command again to see \
                 which sources and copies remain.",
                quote(&snapshot.path())
            ));
        }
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
        say("Some edits are missing or damaged, so this search is incomplete.");
    }
}
