//! Prints what a recovery does, and what it cannot bring back.

use std::collections::BTreeMap;

use hadoop_common::internal::{counted, quote};
use hadoop_common::tools::time::utc;
use itertools::Itertools;

use super::plan::{Action, Step};
use super::sources::{Source, SourceFinder, affected};
use crate::archive::{Change, Disappearance, PathQuery, is_within};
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

pub(super) fn print_kept_move(Source { path, location, txid, .. }: &Source) {
    say(format_args!(
        "{} was moved to {}, and stays there. To move it back, add --only {txid}.",
        quote(path),
        quote(location)
    ));
}

/// Prints the snapshots in use, and the later changes that they lack.
pub(super) fn print_snapshots(finder: &SourceFinder<'_>, sources: &[Source]) {
    let mut by_snapshot = BTreeMap::<_, Vec<_>>::new();
    for (snapshot, source) in sources.iter().filter_map(|one| Some((one.snapshot.as_ref()?, one))) {
        by_snapshot.entry(snapshot).or_default().push(source);
    }
    for (snapshot, sources) in by_snapshot {
        say(format_args!(
            "The snapshot {} dates from {}. Files that were open at that time may be truncated.",
            quote(&snapshot.directory),
            utc(snapshot.created_ms)
        ));
        let Some(since) = finder.changes_since(snapshot) else {
            say(
                "Not checked: which files were written, renamed or given other permissions after that time.",
            );
            continue;
        };
        let written = sources.iter().flat_map(|source| &since.written[&source.txid]);
        print_list(
            "These paths were written later, so their last version CANNOT BE RECOVERED from it:",
            written.map(|path| quote(path)),
        );
        let renamed = sources.iter().flat_map(|source| {
            since.renamed[&source.txid].iter().filter(|(path, _)| is_within(path, &source.path))
        });
        print_list(
            "These paths were renamed later. A recovered directory has the entries that it has in the snapshot:",
            renamed
                .sorted()
                .map(|(path, location)| format!("{} is {}", quote(path), quote(location))),
        );
    }
}

fn print_list(heading: &str, lines: impl Iterator<Item = String>) {
    for (position, line) in lines.enumerate() {
        if position == 0 {
            say(heading);
        }
        say(format_args!("  {line}"));
    }
}

pub(super) fn print_no_match(query: &PathQuery, has_gaps: bool) {
    let content = quote(&format!("{}/*", query.path));
    let subject = match (has_gaps, query.txids.is_empty()) {
        (true, _) => "No readable operation",
        (false, true) => "No archived operation",
        (false, false) => "None of these transactions",
    };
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
    say("What these transactions removed was found neither in the trash nor in a snapshot:");
    for operation in operations {
        say(format_args!("  {}: {}", operation.txid, quote(&affected(query, &operation.change).0)));
    }
    let was_deleted = |operation: &&Disappearance| {
        matches!(operation.change, Change::Deleted(_) | Change::Renamed(..))
    };
    if is_certain && operations.iter().all(was_deleted) {
        say("THE DATA IS PROBABLY GONE, unless a snapshot has the files under earlier names.");
    }
    if query.txids.is_empty() {
        say(
            "If the accident was an earlier deletion, list it with --all, and select it with --only TXID.",
        );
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
