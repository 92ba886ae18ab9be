//! Prints the losses, what a recovery does, and what a recovery cannot bring back.

use std::ops::RangeInclusive;

use hadoop_process::plural::counted;
use hadoop_process::tools::shell::quote;
use hadoop_process::tools::size;
use hadoop_process::tools::time::utc;
use hadoop_proto::client_protocol::FileStatus;
use itertools::Itertools;
use journalnode_log::editlog::operation::Change;
use journalnode_log::types::TxId;
use serde_json::{Value, json};

use crate::archive::common_ancestor;
use crate::commands::restore::console::{say, time_and_age};
use crate::commands::restore::json_result::{append, record};
use crate::commands::restore::point::format_ranges;
use crate::restore::deleted::hdfs::or_root;
use crate::restore::deleted::planner::{
    Action, Amount, Inventory, Loss, Losses, Plan, Removal, Step,
};

/// The maximum number of ranges in a suggested option. Beyond that, one range covers all
/// transactions.
const LISTED_RANGES: usize = 2000;

fn txids(operations: &[Removal]) -> Vec<RangeInclusive<TxId>> {
    let is_next = |one: &Removal, next: &Removal| next.txid <= one.txid.next();
    let is_long = operations.chunk_by(is_next).count() > LISTED_RANGES;
    let runs = operations.chunk_by(|one, next| is_long || is_next(one, next));
    runs.map(|run| run[0].txid..=run[run.len() - 1].txid).collect()
}

/// Prints at most `limit` lines below a heading.
pub(super) fn print_list(heading: &str, limit: usize, mut lines: impl Iterator<Item = String>) {
    for (position, line) in lines.by_ref().take(limit).enumerate() {
        if position == 0 {
            say(heading);
        }
        say(format_args!("  {line}"));
    }
    if let rest @ 1.. = lines.count() {
        say(format_args!("  and {rest} more, which --all shows"));
    }
}

/// `is_checked` means that the trash and the snapshots were searched.
fn describe(amount: Amount, is_checked: bool) -> String {
    let files = |count, bytes| format!("{} ({})", counted(count, "file"), size(bytes));
    let unknown = format!("{} of unknown size", counted(amount.unknown_paths, "path"));
    let lost = match (amount.files, amount.unknown_paths) {
        (0, 0) => return "no data".to_owned(),
        (0, _) => unknown,
        (_, 0) => files(amount.files, amount.bytes),
        _ => format!("{} and {unknown}", files(amount.files, amount.bytes)),
    };
    let is_nothing = amount.recoverable_files == 0 && amount.recoverable_bytes == 0;
    let recoverable = match amount.recoverable_files {
        _ if !is_checked => return lost,
        _ if is_nothing => "nothing".to_owned(),
        _ if amount.is_complete() => "all".to_owned(),
        count => files(count + amount.partial_files, amount.recoverable_bytes),
    };
    let has_all_data = amount.recoverable_files == amount.files + amount.unknown_paths;
    let doubt = match amount.missing_paths {
        _ if amount.unchecked_paths > 0 => ", but more may have been lost".to_owned(),
        count @ 1.. if has_all_data => format!(", but not {}", counted(count, "empty path")),
        _ => String::new(),
    };
    let partial = match amount.partial_files {
        0 => String::new(),
        count => format!(" ({} only in part)", counted(count, "file")),
    };
    let state = if amount.has_returned() {
        "came back"
    } else if is_nothing {
        "can come back from the trash or a snapshot"
    } else {
        "can come back"
    };
    format!("{lost}; {recoverable} {state}{partial}{doubt}")
}

fn describe_operation(Removal { txid, change, .. }: &Removal) -> String {
    format!("transaction {txid}: {change}")
}

/// Prints a loss with up to `limit` of its operations.
pub(super) fn print_loss(loss: &Loss, limit: usize, is_checked: bool) {
    let at = loss.first().at_ms.map_or_else(|| "At an unknown time".to_owned(), time_and_age);
    let place = common_ancestor(loss.operations.iter().map(|one| one.path.as_str()));
    let amount = describe(loss.amount, is_checked);
    let operations = loss.operations.iter().map(describe_operation).dedup();
    print_list(&format!("{at}: {} lost {amount}", quote(or_root(place))), limit, operations);
}

/// Adds all losses of a timeline to the result of `--json`.
pub(super) fn record_losses(losses: &Losses, timeline: u64, is_checked: bool) {
    let rows = losses.rows.iter().map(|loss| {
        json!({
            "timeline": timeline,
            "only": format_ranges(&loss.txids),
            "at_ms": loss.first().at_ms,
            "path": or_root(common_ancestor(loss.operations.iter().map(|one| one.path.as_str()))),
            "amount": amount_json(loss.amount, is_checked),
        })
    });
    append("losses", rows);
}

/// Adds the totals of the selected losses to the result of `--json`.
pub(super) fn record_plan(plan: &Plan, is_checked: bool) {
    record("selected", amount_json(plan.inventory.verdict(), is_checked));
}

fn amount_json(amount: Amount, is_checked: bool) -> Value {
    json!({
        "files": amount.files,
        "bytes": amount.bytes,
        "paths_of_unknown_size": amount.unknown_paths,
        "recoverable_files": is_checked.then_some(amount.recoverable_files),
        "is_fully_recoverable": is_checked.then(|| amount.is_complete()),
    })
}

/// Prints the totals of a selection, whose losses have not been listed.
pub(super) fn print_totals(inventory: &Inventory, is_checked: bool) {
    let place = common_ancestor(inventory.removed().map(|(path, _)| path.as_str()));
    let amount = describe(inventory.verdict(), is_checked);
    say(format_args!("{} lost {amount}", quote(or_root(place))));
}

/// Prints a plan, with at most `limit` lines in each list.
pub(super) fn print_plan(Plan { inventory, placement, renames, .. }: &Plan, limit: usize) {
    let paths = |heading, paths: &mut dyn Iterator<Item = &String>| {
        print_list(heading, limit, paths.map(|path| quote(path)));
    };
    let steps = placement.steps.iter().filter(|step| inventory.items.0.contains_key(&step.path));
    print_list("The recovery uses these sources:", limit, steps.map(describe_step));
    print_departures(inventory, &placement.steps);
    let moved = inventory.moved_parents();
    print_list(
        "WARNING: These directories were moved after the loss. The lost files return to the old \
         path, but all other files stay at the new path. Move the recovered files there if they \
         belong together:",
        limit,
        moved
            .0
            .iter()
            .map(|(old, new)| format!("The rest of {} is now at {}.", quote(old), quote(new))),
    );
    paths("These paths have already been recovered:", &mut placement.recovered.iter());
    let sources = inventory.removed().filter_map(|(_, item)| item.source.as_ref());
    let unchecked = sources.filter(|it| it.is_unchecked).filter_map(|it| it.snapshot.as_ref());
    print_list(
        "Not checked: the changes after these snapshots, which are older than the archive:",
        limit,
        unchecked.unique().map(|it| format!("{} of {}", quote(&it.path()), utc(it.created_ms))),
    );
    paths(
        "These files were open, or grew after the snapshot. Their beginning comes back, but the \
         rest CANNOT BE RECOVERED:",
        &mut inventory.paths_with(|source| source.is_incomplete),
    );
    paths(
        "These paths were written or given other attributes later, and keep those changes:",
        &mut inventory.paths_with(|source| source.has_later_changes),
    );
    paths(
        "The uncommitted output of jobs is not copied. Delete it if it returns from the trash:",
        &mut inventory.scratch.iter(),
    );
    paths(
        "Not checked: whether these new files overwrote older files, which no snapshot has:",
        &mut inventory.unchecked.iter(),
    );
    paths(
        "Not checked: whether these directories had more entries than an earlier run has copied, \
         because their snapshot has expired:",
        &mut inventory.unlisted.iter(),
    );
    paths(
        "Not checked: whether these files were open when they were lost, because their snapshot has \
         expired and an older version has copied them. The copy of an open file may lack its end:",
        &mut inventory.paths_with(|source| source.may_be_incomplete),
    );
    paths(
        "The edit log of Hadoop 2 does not show whether these paths were moved to the logged \
         target or into it. Move them back by hand:",
        &mut inventory.unclear_moves.iter(),
    );
    print_list(
        "These renames lost no data, and stay. To undo one, select it with --only:",
        limit,
        renames.iter().map(describe_operation),
    );
}

/// Shows how much a recovery takes away from paths that may be in use.
fn print_departures(inventory: &Inventory, steps: &[Step]) {
    let moves =
        steps.iter().filter(|it| it.action == Action::Move && !it.from.contains("/.Trash/"));
    let items =
        moves.flat_map(|step| inventory.items.within(&step.path)).unique_by(|(path, _)| *path);
    let statuses = items.filter_map(|(_, item)| {
        Some(&*item.source.as_ref().filter(|it| it.snapshot.is_none())?.status)
    });
    if let Some(files) =
        describe_files(&statuses.filter(|it| !it.is_directory()).collect_vec(), "file")
    {
        say(format_args!("Moving back takes {files} away from the present location."));
    }
}

/// Returns the number, the size and the age of files; `None` if there are none.
pub(crate) fn describe_files(files: &[&FileStatus], noun: &str) -> Option<String> {
    let (first_ms, last_ms) = files.iter().map(|it| it.modification_time).minmax().into_option()?;
    let bytes = size(files.iter().map(|it| it.length).sum());
    Some(format!(
        "{} ({bytes}, written {} to {})",
        counted(files.len(), noun),
        utc(first_ms),
        utc(last_ms)
    ))
}

fn describe_step(step: &Step) -> String {
    let [path, from, to] = [&step.path, &step.from, &step.to].map(|path| quote(path));
    match step.action {
        Action::Move if from.contains("/.Trash/") => format!("{path} is in the trash."),
        Action::Move => format!("{path} can be moved back from {from}."),
        Action::Copy if from.contains("/.snapshot/") => format!("A snapshot contains {path}."),
        Action::Copy => format!("{path} can be copied from {from}, which stays where it is."),
        Action::CopyParent => format!("{to} has to be created, with the attributes of {from}."),
        Action::CreateHidden => format!("{to} has to be created."),
        Action::CreateParent => format!(
            "{to} has to be created. Its old attributes are unknown, so only the owner of the \
             recovered files gets access."
        ),
    }
}

/// Names the paths for which no source was found.
pub(super) fn print_missing(inventory: &Inventory, limit: usize) {
    let has_entries = |path: &str| inventory.items.within(path).nth(1).is_some();
    let lines = |may_have_copy: bool| {
        inventory.losses().filter(move |(_, item)| item.may_have_copy == may_have_copy).map(
            |(path, item)| match &item.remains {
                Some(file) => {
                    format!("{} (its data, or a part, may be in {})", quote(path), quote(file))
                }
                None if item.is_uncertain => {
                    format!("{} (overwritten, if it existed before)", quote(path))
                }
                None if !item.amount.has_data() => format!("{} (empty)", quote(path)),
                None if has_entries(path) => {
                    format!("{} (its other entries, if it had any)", quote(path))
                }
                None => quote(path),
            },
        )
    };
    let heading = "Neither the trash nor a snapshot has these paths as they were, so they CANNOT BE \
                   RECOVERED while HDFS runs:";
    print_list(heading, limit, lines(false));
    print_list(
        "No snapshot has these paths, but an earlier run may have copied them. Update the archive \
         and try again, or check and move the copies by hand:",
        limit,
        lines(true),
    );
}

/// Prints the last resort. `restore` is the command line without the restore point.
pub(super) fn print_restore(operations: &[Removal], restore: &str) {
    if operations.iter().all(is_move) {
        return;
    }
    say(
        "DataNodes delete the blocks that no snapshot references within seconds or minutes, unless",
    );
    say(
        "HDFS is in safe mode or stopped. If the blocks are gone, a restore recovers only names and",
    );
    say("attributes. HDFS is unavailable during a restore. To see its effect, run:");
    print_restore_commands(operations, restore);
}

fn is_move(operation: &Removal) -> bool {
    matches!(operation.change, Change::Renamed(..))
}

/// Prints the dry runs of the restores that undo these operations. Moves count only if there is
/// nothing else, as after the trash was emptied.
pub(super) fn print_restore_commands(all: &[Removal], restore: &str) {
    let operations = all.iter().filter(|one| !is_move(one)).cloned().collect_vec();
    let Some(moment) = operations.first().or(all.first()).map(|first| first.moment) else { return };
    let is_deletion = |operation: &Removal| matches!(operation.change, Change::Deleted(_));
    if !operations.is_empty() && operations.iter().all(is_deletion) {
        let without = format_ranges(&txids(&operations));
        say(format_args!("  {restore} --without {without} --dry-run    # keeps all later changes"));
    }
    say(format_args!("  {restore} --to-txid {moment} --dry-run    # discards all later changes"));
}
