//! Prints what a recovery does, and what it cannot bring back.

use std::collections::BTreeMap;

use anyhow::Result;
use hadoop_common::internal::{counted, quote};
use hadoop_common::tools::time::utc;
use itertools::Itertools;

use super::plan::{Action, Step};
use super::sources::{Source, affected};
use crate::archive::{Change, Disappearance, PathQuery, Restorer};
use crate::tools::restore::console::{say, size};

/// The maximum number of transaction IDs to list in a suggested `--without` option. For more
/// deletions, a range is used to keep the command line short.
const LISTED_TRANSACTIONS: usize = 200;

pub(super) fn print_step(step: &Step) {
    let [path, from, to] = [&step.path, &step.from, &step.to].map(|path| quote(path));
    let place = if path == to { "back".to_owned() } else { format!("to {to}") };
    let files = || step.entries.iter().filter(|entry| !entry.status.is_directory());
    let amount = format!(
        "{}, {}",
        counted(files().count(), "file"),
        size(files().map(|file| file.status.length).sum())
    );
    say(match step.action {
        Action::Nothing if path == to => format!("{path} has already been recovered."),
        Action::Nothing => format!("{path} has already been recovered as {to}."),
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
            "{path} was moved with its encryption zone. It can be copied {place} from {from} ({amount})."
        ),
        Action::CopyParent => {
            format!("The directory {to} has to be created, with the attributes of {from}.")
        }
        Action::CreateParent => format!(
            "The directory {to} has to be created. Its old attributes are unknown, so only the owner \
             of the recovered files gets access."
        ),
    });
}

/// Prints the snapshots in use, and the later writes that they lack.
pub(super) async fn print_snapshots(
    restorer: &Restorer,
    timeline: u64,
    sources: &[Source],
) -> Result<()> {
    let mut removals = BTreeMap::<_, Vec<_>>::new();
    for Source { snapshot, txid, path, .. } in sources {
        snapshot.iter().for_each(|snapshot| {
            removals.entry(snapshot).or_default().push((*txid, path.as_str()));
        });
    }
    for (snapshot, removals) in removals {
        let name = format!(
            "The snapshot {} dates from {}.",
            quote(&snapshot.directory),
            utc(snapshot.created_ms)
        );
        match restorer.written_since(timeline, &snapshot.directory, &removals).await? {
            None => {
                say(format_args!("{name} Not checked: which files were written after that time."));
            }
            Some(paths) if paths.is_empty() => {
                say(format_args!("{name} It has the last version of every closed file."));
            }
            Some(paths) => {
                say(format_args!(
                    "{name} These paths were written later, so their last version CANNOT BE RECOVERED from it:"
                ));
                paths.iter().for_each(|path| say(format_args!("  {}", quote(path))));
            }
        }
    }
    Ok(())
}

pub(super) fn print_no_match(query: &PathQuery, has_gaps: bool) {
    let content = quote(&format!("{}/*", query.path));
    let subject = if has_gaps { "No readable operation" } else { "No archived operation" };
    say(match query.is_content {
        true => format!("{subject} removed anything that matches {content}."),
        false => format!(
            "{subject} removed {}. To see what was deleted inside it, use --deleted {content}.",
            quote(&query.path)
        ),
    });
    say("Operations from before the start of the archive were not searched; see --list.");
}

/// Names the paths for which no source was found. `is_certain` means that the search saw every
/// later operation and every snapshot.
pub(super) fn print_unrecoverable(
    query: &PathQuery,
    operations: &[&Disappearance],
    is_certain: bool,
) {
    say("These paths are not in the trash, and no snapshot has them under these names:");
    for operation in operations {
        say(format_args!("  {}", quote(&affected(query, &operation.change).0)));
    }
    let was_deleted = |operation: &&Disappearance| {
        matches!(operation.change, Change::Deleted(_) | Change::Renamed(..))
    };
    if is_certain && operations.iter().all(was_deleted) {
        say("THE DATA IS PROBABLY GONE, unless a snapshot has the files under earlier names.");
    }
}

/// Prints the last resort. `restore` is the command line without the restore point.
pub(super) fn print_restore(operations: &[&Disappearance], restore: &str) {
    let Some((first, last)) = operations.first().zip(operations.last()) else { return };
    say("DataNodes delete blocks a few seconds after a deletion, unless a snapshot references the");
    say(
        "blocks or the NameNodes are stopped first. If the blocks are gone, a restore recovers only",
    );
    say("names and attributes. HDFS is unavailable during a restore. To see its effect, run:");
    let restore = format!("{restore} --timeline {}", first.timeline);
    if operations.iter().all(|operation| matches!(operation.change, Change::Deleted(_))) {
        let without = match operations.len() <= LISTED_TRANSACTIONS {
            true => operations.iter().map(|operation| operation.txid).join(","),
            false => format!("{}-{}", first.txid, last.txid),
        };
        say(format_args!("  {restore} --without {without} --dry-run    # keeps all later changes"));
    }
    say(format_args!(
        "  {restore} --to-txid {} --dry-run    # discards all later changes",
        first.txid.previous()
    ));
}
