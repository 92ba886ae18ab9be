//! Prints what a recovery does, and what it cannot bring back.

use std::collections::BTreeSet;

use hadoop_common::internal::{counted, quote};
use hadoop_common::tools::time::utc;
use itertools::Itertools;

use super::planner::{
    Action, Choice, Inventory, Item, Pattern, Placement, Removal, RemovalKind, Step,
};
use crate::archive::Change;
use crate::tools::restore::console::{say, size, time_and_age};
use crate::tools::restore::point::format_ranges;

/// The maximum number of ranges in a suggested option. Beyond that, one range covers all
/// transactions.
const LISTED_RANGES: usize = 2000;

pub(super) fn print_removal(timeline: u64, Removal { txid, at_ms, change, .. }: &Removal) {
    let at = at_ms.map_or_else(|| "at an unknown time".to_owned(), time_and_age);
    say(format_args!("timeline {timeline}, transaction {txid}, {at}: {change}"));
}

/// Formats the transactions of some operations as the value of an option.
pub(super) fn txids(operations: &[Removal]) -> String {
    let runs = operations.chunk_by(|one, next| next.txid <= one.txid.next());
    let mut ranges = runs.map(|run| run[0].txid..=run[run.len() - 1].txid).collect_vec();
    if ranges.len() > LISTED_RANGES {
        ranges = vec![operations[0].txid..=operations[operations.len() - 1].txid];
    }
    format_ranges(&ranges)
}

/// Asks the operator to choose the accident. `command` is the command line without `--only`.
pub(super) fn print_candidates(candidates: &[Vec<Removal>], command: &str) {
    say("Several commands have removed matching paths, so it is unclear which of them was the \
         accident.");
    say(
        "Nothing was changed. Choose one of the following commands, or combine their transactions:",
    );
    for group in candidates.iter().rev() {
        let others = (group.len() > 1)
            .then(|| format!(", and {}", counted(group.len() - 1, "similar operation")));
        say(format_args!("  # {}{}", group[0].change, others.unwrap_or_default()));
        say(format_args!("  {command} --only {}", txids(group)));
    }
}

/// Prints the operations that the recovery does not undo.
pub(super) fn print_left_out(Choice { left_out, creations, .. }: &Choice) {
    for Removal { txid, change, kind, .. } in left_out {
        let reason = match kind {
            RemovalKind::Moved => "a job has probably made this move",
            RemovalKind::Scratch => "jobs use such names for temporary files",
            _ => "this happened before the accident",
        };
        say(format_args!(
            "Left out, because {reason}: {change}. To include it, add {txid} to --only."
        ));
    }
    if let Some((first, last)) = creations.first().zip(creations.last()) {
        say(format_args!(
            "Not checked: whether {} overwrote older files. To find out, use --only {}.",
            counted(creations.len(), "new file"),
            format_ranges(&[*first..=*last])
        ));
    }
}

pub(super) fn print_placement(Placement { steps, recovered, diversion }: &Placement) {
    if let Some((taken, instead)) = diversion.as_ref().filter(|_| !steps.is_empty()) {
        say(format_args!("{} is in use, so all files go to {}.", quote(taken), quote(instead)));
    }
    for (path, to) in recovered {
        let name = if path == to { String::new() } else { format!(" as {}", quote(to)) };
        say(format_args!("{} has already been recovered{name}.", quote(path)));
    }
    steps.iter().for_each(print_step);
}

fn print_step(step: &Step) {
    let [path, from, to] = [&step.path, &step.from, &step.to].map(|path| quote(path));
    let place = if path == to { "back".to_owned() } else { format!("to {to}") };
    let files = || {
        step.entries
            .iter()
            .map(|entry| &entry.source.status)
            .filter(|status| !status.is_directory())
    };
    let amount = format!(
        "{}, {}",
        counted(files().count(), "file"),
        size(files().map(|file| file.length).sum())
    );
    say(match step.action {
        Action::Move if from.contains("/.Trash/") => {
            format!("{path} is in the trash. It can be moved {place} from {from}.")
        }
        Action::Move => {
            format!("{path} was moved, not deleted. It can be moved {place} from {from}.")
        }
        Action::Copy if from.contains("/.snapshot/") => {
            format!("A snapshot contains {path} ({amount}). It can be copied {place}.")
        }
        Action::Copy => format!(
            "{path} was moved, but cannot be moved back as it is. It can be copied {place} from \
             {from} or from snapshots ({amount})."
        ),
        Action::CopyParent => {
            format!("The directory {to} has to be created, with the attributes of {from}.")
        }
        Action::CreateParent => format!(
            "The directory {to} has to be created. Its old attributes are unknown, so only the \
             owner \
             of the recovered files gets access."
        ),
    });
}

/// Prints the snapshots in use, and what is known to be missing from the sources.
pub(super) fn print_sources(inventory: &Inventory) {
    let sources = inventory
        .items
        .0
        .values()
        .filter(|item| !item.is_parent)
        .filter_map(|item| item.source.as_ref());
    let snapshots: BTreeSet<_> =
        sources.filter_map(|one| Some((one.snapshot.as_ref()?, one.is_unchecked))).collect();
    for (snapshot, is_unchecked) in snapshots {
        say(format_args!(
            "The snapshot {} dates from {}. Files that were open at that time may be truncated. \
             Of later \
             changes to attributes, only those of owners, permissions and ACLs are applied.",
            quote(&snapshot.path()),
            utc(snapshot.created_ms)
        ));
        if is_unchecked {
            say("Not checked: which files were written, removed or given other permissions after \
                 that time.");
        }
    }
    print_list(
        "These files grew after the snapshot. Their beginning comes back, but the rest CANNOT BE \
         RECOVERED:",
        inventory.incomplete_files(),
    );
    let has_changed = |item: &Item| {
        !item.is_parent && item.source.as_ref().is_some_and(|one| one.has_later_changes)
    };
    print_list(
        "These paths were written or given other permissions after the accident, and keep those \
         changes:",
        inventory.items.0.iter().filter(|(_, item)| has_changed(item)).map(|(path, _)| path),
    );
    print_list(
        "These paths are newer than the accident, and stay where they are:",
        inventory.newcomers.iter(),
    );
    print_list(
        "The edit log of Hadoop 2 does not show whether these paths were moved to the logged \
         target or into it. Move them back by hand:",
        inventory.unclear_moves.iter(),
    );
}

fn print_list<'a>(heading: &str, paths: impl Iterator<Item = &'a String>) {
    for (position, path) in paths.enumerate() {
        if position == 0 {
            say(heading);
        }
        say(format_args!("  {}", quote(path)));
    }
}

pub(super) fn print_no_match(text: &str, pattern: &Pattern, has_gaps: bool, has_selection: bool) {
    let subject = match (has_gaps, has_selection) {
        (true, _) => "No readable operation",
        (false, false) => "No archived operation",
        (false, true) => "None of these transactions",
    };
    say(match pattern.is_content() {
        true => format!("{subject} removed anything that matches {}.", quote(text)),
        false => format!(
            "{subject} removed {}. To see what was deleted inside it, use --deleted {}.",
            quote(text),
            quote(&format!("{}/*", text.trim_end_matches('/')))
        ),
    });
    say("Operations from before the start of the archive were not searched; see --list.");
}

/// Names the paths for which no source was found. `is_certain` means that the search saw every
/// later operation and every snapshot.
pub(super) fn print_losses(inventory: &Inventory, is_certain: bool) {
    say("Neither the trash nor a snapshot has these paths as they were, so they CANNOT BE \
         RECOVERED while HDFS runs:");
    for (path, item) in inventory.losses() {
        let doubt = match &item.remains {
            Some(file) => format!(" (some of its data may be in {})", quote(file)),
            None if item.is_uncertain => " (overwritten, if it existed before)".to_owned(),
            None => String::new(),
        };
        say(format_args!("  {}: {}{doubt}", item.txid, quote(path)));
    }
    if is_certain
        && inventory.losses().any(|(_, item)| !item.is_uncertain && item.remains.is_none())
    {
        say("THE DATA IS PROBABLY GONE.");
    }
}

/// Prints the last resort. `restore` is the command line without the restore point.
pub(super) fn print_restore(operations: &[Removal], restore: &str) {
    let Some(first) = operations.first() else { return };
    say("DataNodes delete blocks a few seconds after a deletion, unless a snapshot references the");
    say("blocks or the NameNodes are stopped first. If the blocks are gone, a restore recovers \
         only");
    say("names and attributes. HDFS is unavailable during a restore. To see its effect, run:");
    if operations.iter().all(|operation| matches!(operation.change, Change::Deleted(_))) {
        let without = txids(operations);
        say(format_args!("  {restore} --without {without} --dry-run    # keeps all later changes"));
    }
    say(format_args!(
        "  {restore} --to-txid {} --dry-run    # discards all later changes",
        first.txid.previous()
    ));
}
