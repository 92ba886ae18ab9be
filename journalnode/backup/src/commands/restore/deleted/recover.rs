//! Carries out a plan, or prints the command that does.

use std::cell::Cell;
use std::fs::File;

use anyhow::{Context, Result, anyhow, ensure};
use hadoop_process::plural::counted;
use hadoop_process::tools::ToolExit;
use hadoop_process::tools::shell::quote;
use itertools::Itertools;

use super::fs_shell::FsShell;
use super::newer_files::{self, Choice, NewerFiles};
use super::{Connection, Recovery, apply, capacity, exchange, mirror};
use crate::commands::restore::console::{Consent, say};
use crate::restore::deleted::hdfs::{RunningHdfs, describe};
use crate::restore::deleted::planner::{
    Action, Exchange, Listings, Pattern, Plan, REPLACED_PREFIX, Step,
};

pub(super) struct Task<'a> {
    pub(super) recovery: &'a Recovery<'a>,
    pub(super) connection: &'a Connection<'a>,
    pub(super) files: &'a Listings<'a, RunningHdfs>,
    pub(super) pattern: &'a Pattern,
    pub(super) plan: &'a Plan,
    /// The command line of this recovery, without `--apply`.
    pub(super) command: &'a str,
    /// Returns the command line that lists the losses of some paths.
    pub(super) search_command: &'a dyn Fn(&str) -> String,
    /// The option that selects this loss.
    pub(super) selection: &'a str,
    /// Whether the paths may have changed after the end of the archive.
    pub(super) is_stale: bool,
    /// Whether the operator has selected transactions or a moment.
    pub(super) is_selected: bool,
}

impl Task<'_> {
    pub(super) async fn run(&self) -> Result<ToolExit> {
        let (Recovery { newer, is_exhaustive, .. }, placement) =
            (self.recovery, &self.plan.placement);
        if placement.has_work() && !self.recovery.is_forced && self.joins_versions() {
            return Ok(ToolExit::Found);
        }
        let wants_replacement =
            newer.newer == Some(NewerFiles::Replace) || !newer.move_aside.is_empty();
        let needs_choice =
            placement.needs_choice() || wants_replacement && !placement.newer.files.is_empty();
        let given = newer.choice();
        if needs_choice && given != Some(Choice::KeepAll) || *is_exhaustive {
            newer_files::print(placement, *is_exhaustive);
        }
        let has_room = self.check_room().await?;
        let Some((consent, lock)) = self.recovery.apply.zip(self.connection.lock.as_ref()) else {
            if placement.has_work() {
                say("To recover the files, run this command as an HDFS superuser:");
                say(format_args!("  {} --apply", self.command));
            }
            return Ok(ToolExit::Clean);
        };
        if self.refuses(given.as_ref()) {
            return Ok(ToolExit::Found);
        }
        ensure!(has_room, "there is not enough room for the files; nothing was changed");
        let choice = match given {
            None if let Some(parent) = placement.other_parent() => {
                say("Nothing was changed. Recover that whole directory, with its old permissions:");
                // An operator who needs URIs may have a mount table that refuses a plain path.
                let has_uri = self.recovery.paths.iter().any(|path| !path.starts_with('/'));
                let parent = format!("{}{parent}", if has_uri { "hdfs://" } else { "" });
                let paths = format!("{} {}", quote(&parent), self.recovery.quoted_paths());
                let search = (self.search_command)(&paths);
                say(format_args!("  {search} {} --apply", self.selection));
                return Ok(ToolExit::Found);
            }
            None if needs_choice && !consent.is_interactive() => {
                let command = format!("{} --apply", self.command);
                newer_files::print_commands(placement, &command, *is_exhaustive);
                return Ok(ToolExit::Found);
            }
            None if needs_choice => Some(newer_files::ask_choice(&placement.newer)?),
            given => given,
        };
        let is_done = self.perform(choice.as_ref(), consent, lock).await?;
        Ok(if self.report_gaps() && is_done { ToolExit::Clean } else { ToolExit::Found })
    }

    /// Prints the choices, and returns true, if the selected losses may have two versions of a table.
    fn joins_versions(&self) -> bool {
        let Some((path, loss)) = self.plan.inventory.second_version(self.pattern) else {
            return false;
        };
        newer_files::print_second_version(path, loss.txid);
        say("If so, recover one loss at a time. To list the losses, run:");
        say(format_args!("  {} --all", (self.search_command)(&self.recovery.quoted_paths())));
        say("If the files of these losses belong together, run:");
        say(format_args!("  {} --force --apply", self.command));
        true
    }

    async fn check_room(&self) -> Result<bool> {
        let (Connection { cluster, hdfs, .. }, steps) =
            (self.connection, &self.plan.placement.steps);
        let program = quote(&self.recovery.hdfs_program.to_string_lossy());
        let dfsadmin = format!("{program} dfsadmin -fs {}", quote(&cluster.uri()));
        capacity::check(hdfs, steps, mirror::count_names(self.files, steps).await?, &dfsadmin).await
    }

    /// Prints the reason, and returns true, if the plan or the choice may rest on wrong facts.
    fn refuses(&self, choice: Option<&Choice>) -> bool {
        let Plan { inventory, placement, .. } = self.plan;
        let groups = choice.map_or(&[][..], Choice::groups);
        // Unarchived edits can hide a later loss, a newer file, or the move of a source.
        let is_doubtful = placement.has_work() && (!self.is_selected || choice.is_none())
            || !groups.is_empty() && inventory.count_missing() > 0;
        if self.is_stale && is_doubtful {
            say("Nothing was changed, because these paths may have changed after the end of the");
            say(
                "archive. Update the archive, and try again. To go on without seeing those changes,",
            );
            say("pass --only, and --newer keep or --move-aside.");
            return true;
        }
        // Once the old files are back, a later file cannot have been overlooked in the decision.
        let Some(why) = self.recovery.newer.objection(&placement.newer, placement.has_work())
        else {
            return false;
        };
        say(format_args!("Nothing was changed, because {why}. To list the groups, run:"));
        say(format_args!("  {} --all", self.command));
        true
    }

    /// Returns whether all old files that have a source are in place.
    async fn perform(
        &self,
        choice: Option<&Choice>,
        consent: Consent,
        lock: &File,
    ) -> Result<bool> {
        let (placement, limit) = (&self.plan.placement, self.recovery.shown_lines());
        let replaced = placement.newer.select(choice.map_or(&[], Choice::groups));
        if !placement.has_work() && replaced.is_empty() {
            return Ok(true);
        }
        let exchange = Exchange::plan(self.files, self.plan, &replaced).await?;
        let shell = self.open_shell(lock).await?;
        let is_possible = exchange.impossible.is_empty();
        if !placement.newer.files.is_empty() && is_possible {
            say(newer_files::describe_choice(&placement.newer, &replaced));
        }
        exchange::print_effects(&exchange, limit);
        consent.confirm("Recover the files?")?;
        let command = format!(
            "{} --apply{}",
            self.command,
            choice.map(|it| it.as_options(&placement.newer)).unwrap_or_default()
        );
        say(format_args!("To continue after an interruption, run `{command}`."));
        // Where --force confirms that losses belong together, it must not also hide a failed copy.
        let is_joined = self.plan.inventory.second_version(self.pattern).is_some();
        let accepts_failures = consent.is_forced && !is_joined;
        let is_outdated = Cell::new(false);
        let is_current = async || {
            if choice != Some(&Choice::KeepAll) || !exchange.only_adds() {
                let files = Listings::new(Some(&self.connection.hdfs));
                is_outdated.set(self.plan.is_outdated(&files, self.pattern).await?);
            }
            anyhow::Ok(!is_outdated.get())
        };
        let is_direct = placement.waiting.is_empty();
        let result = async {
            let may_publish = async || Ok(!is_direct || is_current().await?);
            // A job may have delivered files while the question was open.
            if consent.is_interactive() && !may_publish().await? {
                return Ok(0);
            }
            let steps = &placement.steps;
            let failures =
                apply::run(self.files, shell.as_ref(), steps, accepts_failures, &may_publish).await;
            if !matches!(failures, Ok(0)) {
                report_expired_snapshots(&self.connection.hdfs, steps).await;
            }
            let failures = failures?;
            let has_exchange = !is_direct || !replaced.is_empty();
            if has_exchange
                && is_possible
                && (failures == 0 || accepts_failures)
                && is_current().await?
            {
                exchange::run(self.files, &exchange, accepts_failures).await?;
            }
            anyhow::Ok(failures)
        };
        let failures = result.await.map_err(|error| anyhow!(describe(&error)));
        let failures =
            failures.context("the recovery is incomplete; run the command above to continue")?;
        if is_outdated.get() {
            say(
                "The recovery has stopped, because newer files or jobs have appeared. To decide on them, run:",
            );
            say(format_args!("  {} --apply", self.command));
            return Ok(false);
        } else if failures > 0 && !accepts_failures {
            say(format_args!(
                "Not recovered: {}. Fix the problems above, and run the command above. To accept \
                 incomplete copies, {}add --force.",
                counted(failures, "path"),
                if is_joined { "recover one loss at a time, and " } else { "" }
            ));
            return Ok(false);
        }
        Ok(self.report_result(&exchange, replaced.len(), failures))
    }

    /// Returns whether all old files that have a source are in place.
    fn report_result(&self, exchange: &Exchange, replaced: usize, failures: usize) -> bool {
        let (placement, is_possible) = (&self.plan.placement, exchange.impossible.is_empty());
        if is_possible && replaced > 0 {
            say(format_args!(
                "Moved {} aside. The only copies are in the hidden directories {REPLACED_PREFIX}{}, such as {}.",
                counted(replaced, "newer file"),
                self.plan.label,
                quote(exchange.first_replaced().unwrap_or_default())
            ));
        }
        exchange::print_rest(exchange, self.recovery.shown_lines());
        let is_visible = is_possible && exchange.withheld.is_empty();
        if !is_visible && placement.newer.files.len() > replaced {
            say("To decide on the newer files again, run:");
            say(format_args!("  {} --apply --newer replace", self.command));
        }
        let is_done = failures == 0 && is_visible;
        if is_done && placement.has_work() {
            let steps = placement.steps.iter();
            let filled = steps.filter(|step| matches!(step.action, Action::Move | Action::Copy));
            let paths = counted(filled.count().max(placement.waiting.len()), "path");
            say(format_args!("Recovered {paths}. The old files are in place."));
        }
        is_done
    }

    /// Returns `None` if nothing has to be copied.
    async fn open_shell<'s>(&'s self, lock: &'s File) -> Result<Option<FsShell<'s>>> {
        let (Recovery { site, hdfs_program, .. }, hdfs) = (self.recovery, &self.connection.hdfs);
        let entries = self.plan.placement.steps.iter().map(|step| step.entries.len()).sum();
        if entries == 0 {
            return Ok(None);
        }
        ensure!(
            hdfs.is_superuser,
            "only an HDFS superuser can copy owners, quotas and encrypted files. Run this command \
             as the NameNode's user; nothing was changed"
        );
        FsShell::open(hdfs_program, site.conf()?, hdfs.client.address(), lock, entries)
            .await
            .map(Some)
    }

    /// Says what the recovery could not bring back or check. Returns true if there is nothing.
    fn report_gaps(&self) -> bool {
        let Plan { inventory, gaps, .. } = self.plan;
        let (missing, verdict) = (inventory.count_missing(), inventory.verdict());
        if missing > 0 {
            say(format_args!("Missing or incomplete: {}; see above.", counted(missing, "path")));
        }
        if inventory.paths_with(|source| source.is_unchecked).next().is_some() {
            say(
                "Files may be missing or outdated, because the archive lacks the changes that followed the snapshot. Check the result.",
            );
        }
        let may_miss_loss = self.is_stale && self.recovery.only.is_empty();
        if may_miss_loss {
            say(
                "The paths may have changed after the end of the archive, so a loss may be missing.",
            );
        }
        verdict.is_complete() && gaps.is_empty() && !may_miss_loss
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
