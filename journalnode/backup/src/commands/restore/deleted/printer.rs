//! Prints the results of a search, and adds them to the result of `--json`.

use std::cell::Cell;

use hadoop_process::tools::time::utc;
use itertools::Itertools;

use super::deletion_queue::{Advisor, has_released_blocks};
use super::search::{Finding, TimelinePlan, option};
use super::{Connection, Recovery, report};
use crate::commands::restore::console::say;
use crate::commands::restore::json_result::record;
use crate::restore::deleted::planner::{Losses, Removal, Selection, select};

/// Without `--all`, the output has at most this many losses.
const SHOWN_LOSSES: usize = 5;

pub(super) struct Printer<'a> {
    recovery: &'a Recovery<'a>,
    /// Without a connection, the trash and the snapshots were not searched.
    connection: Option<&'a Connection<'a>>,
    newest_timeline: u64,
    /// Whether the advice to stop the deletion of blocks has been printed.
    has_advised: Cell<bool>,
}

impl<'a> Printer<'a> {
    pub(super) fn new(
        recovery: &'a Recovery<'a>,
        connection: Option<&'a Connection<'a>>,
        newest_timeline: u64,
    ) -> Self {
        Self { recovery, connection, newest_timeline, has_advised: Cell::new(false) }
    }

    /// Returns the value of `--timeline` in a suggested command; `None` if there is only one.
    pub(super) fn named_timeline(&self, timeline: u64) -> Option<u64> {
        (self.newest_timeline > 1).then_some(timeline)
    }

    pub(super) async fn print_finding(&self, finding: Finding<'_>) {
        match finding {
            Finding::Losses { timeline, losses } => {
                self.advise_on_latest(losses, timeline).await;
                self.print_losses(losses, timeline);
            }
            Finding::OlderLosses { timeline, losses } => {
                say(format_args!("Timeline {timeline}:"));
                self.print_losses(losses, timeline);
            }
            Finding::EmptyPlan(plan) => {
                report::record_plan(plan, self.connection.is_some());
                report::print_plan(plan, self.recovery.shown_lines());
                warn_of_gaps(&plan.gaps);
            }
        }
    }

    pub(super) fn print_no_loss(&self, given: Option<&Selection>) {
        let scope = given.map_or_else(String::new, |given| format!(" for {}", option(given)));
        say(format_args!("No loss was found under {}{scope}.", self.recovery.quoted_paths()));
        say("Operations from before the start of the archive were not searched; see --list.");
    }

    /// `is_selected` means that the operator has made the selection, so no losses were listed.
    pub(super) async fn print_plan(&self, found: &TimelinePlan, is_selected: bool) {
        let TimelinePlan { timeline, ref plan, .. } = *found;
        let (recovery, inventory) = (self.recovery, &plan.inventory);
        let is_checked = self.connection.is_some();
        report::record_plan(plan, is_checked);
        if is_selected {
            if has_released_blocks(&inventory.operations, inventory.verdict()) {
                self.advise_safe_mode(&[&inventory.operations], timeline).await;
            }
            report::print_totals(inventory, is_checked);
        }
        if timeline != self.newest_timeline {
            say("This loss is in an earlier timeline, so a restore may have undone it.");
        }
        if is_checked {
            report::print_plan(plan, recovery.shown_lines());
            report::print_missing(inventory, recovery.shown_lines());
        }
        warn_of_gaps(&plan.gaps);
        let lacks_data = inventory.losses().any(|(_, item)| item.amount.has_data());
        let is_last_resort = lacks_data && (recovery.is_exhaustive || !plan.placement.has_work());
        if !is_checked || is_last_resort && !self.has_advised.get() {
            report::print_restore(&inventory.operations, &recovery.restore_command(Some(timeline)));
        }
    }

    /// Advises safe mode for the latest loss whose blocks may still exist.
    async fn advise_on_latest(&self, losses: &Losses, timeline: u64) {
        let released =
            losses.rows.iter().filter(|it| has_released_blocks(&it.operations, it.amount));
        let released = released.map(|loss| &loss.operations[..]).collect_vec();
        if !released.is_empty() && self.advise_safe_mode(&released, timeline).await > Some(0) {
            say(
                "That advice also applies to the earlier losses that cannot come back in full. The command",
            );
            say("of each loss, without --apply, prints the restore for that loss.");
        }
    }

    /// Returns the position of the loss for which the advice was printed.
    async fn advise_safe_mode(&self, losses: &[&[Removal]], timeline: u64) -> Option<usize> {
        // A finished restore has released the blocks of the earlier timelines long ago.
        let running = self.connection.filter(|_| timeline == self.newest_timeline);
        let Connection { cluster, hdfs, .. } = running?;
        let hdfs_program = &self.recovery.hdfs_program.to_string_lossy();
        let restore = &self.recovery.restore_command(Some(timeline));
        let advisor = Advisor { cluster, hdfs, hdfs_program, restore };
        let position = advisor.advise(losses).await;
        self.has_advised.set(position.is_some());
        position
    }

    fn print_losses(&self, losses: &Losses, timeline: u64) {
        let Self { recovery, connection, .. } = self;
        let is_checked = connection.is_some();
        report::record_losses(losses, timeline, is_checked);
        let mut rows = losses.rows.iter().collect_vec();
        let total = rows.len();
        if total > SHOWN_LOSSES && !recovery.is_exhaustive {
            rows[..total - 1].sort_by_key(|row| (row.amount.unknown_paths > 0, row.amount.bytes));
            rows.drain(..total - SHOWN_LOSSES);
            rows.sort_by_key(|row| row.first().txid);
        }
        for row in &rows {
            let lines =
                if total == 1 || recovery.is_exhaustive { recovery.shown_lines() } else { 1 };
            report::print_loss(row, lines, is_checked);
            if (total > 1 || losses.default.is_none()) && !row.is_undone() {
                let apply = if is_checked { " --apply" } else { "" };
                let command = recovery.command(self.named_timeline(timeline), &select(row));
                say(format_args!("  {command}{apply}"));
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
        if total == 1 {
            return say("Nothing was deleted. Run this command only if the move was an accident.");
        }
        say(
            "Choose one command. If the accident has several losses, join their numbers with commas.",
        );
        say("If a path was overwritten again, leave out its later losses.");
    }
}

fn warn_of_gaps(gaps: &[Option<anyhow::Error>]) {
    gaps.iter().flatten().for_each(|why| say(format_args!("Skipped a damaged segment: {why:#}")));
    if !gaps.is_empty() {
        record("has_gaps", true);
        say("Some edits are missing or damaged, so this search is incomplete.");
    }
}
