//! Prints the contents of an archive, the changes that a restore discards, and the operator's next
//! steps.

use hadoop_process::plural::counted;
use hadoop_process::tools::shell::quote;
use hadoop_process::tools::size;
use hadoop_process::tools::time::{span, utc};
use serde_json::{Value, json};

use super::console::{say, time_and_age};
use super::json_result::record;
use crate::archive::{Loss, RestorePlan, Restorer, RollingUpgrade};

/// The maximum number of paths in each list. A longer list would bury the rest of the
/// summary.
const LISTED_PATHS: usize = 50;

/// Prints the times and transactions that can be restored. Returns whether there are any.
pub(crate) async fn list(namespaces: &[Restorer]) -> bool {
    let mut listed = Vec::new();
    for restorer in namespaces {
        listed.push((restorer.windows().await, restorer));
    }
    listed.sort_by_key(|(windows, _)| windows.last().map(|window| window.times_ms.1));
    let mut ranges = Vec::new();
    for (windows, restorer) in &listed {
        for window in windows {
            let ((first, last), (from_ms, until_ms)) = (window.transactions, window.times_ms);
            let (name, timeline) = (&restorer.name, window.timeline);
            ranges.push(json!({
                "namespace": name,
                "nameservice": restorer.nameservice(),
                "timeline": timeline,
                "first_txid": first.0,
                "last_txid": last.0,
                "from_ms": from_ms,
                "until_ms": until_ms,
                "gap": window.gap.map(|(first, last)| [first.0, last.0]),
            }));
            say(format_args!(
                "namespace {name}, timeline {timeline}: transactions {first} to {last},"
            ));
            say(format_args!(
                "  nameservice {}, restorable from {} to {}",
                restorer.nameservice(),
                utc(from_ms),
                time_and_age(until_ms)
            ));
            if let Some((first, last)) = window.gap {
                say(format_args!(
                    "  edits are missing: transactions {first} to {last} cannot be restored"
                ));
            }
        }
        let (images, bytes) = restorer.size();
        say(format_args!("  archive size for this namespace: {}; fsimages: {images}", size(bytes)));
    }
    say(
        "This list does not show damaged objects. To find them, use `journalnode archive --verify`.",
    );
    record("ranges", ranges);
    listed.iter().any(|(windows, _)| !windows.is_empty())
}

/// Adds the restore point and what a restore would discard to the result of `--json`.
pub(super) fn record_plan(restorer: &Restorer, plan: &RestorePlan<'_>, losses: &[Loss]) {
    let undone = plan.recovered_paths().map(|(undone, restored_path)| {
        json!({ "txid": undone.txid.0, "path": undone.path, "restored_path": restored_path })
    });
    let point = json!({
        "namespace": restorer.name,
        "timeline": plan.timeline_number(),
        "txid": plan.last.0,
        "at_ms": plan.at_ms(),
        "undone": undone.collect::<Value>(),
    });
    record("restore_point", point);
    let discarded = losses.iter().map(|loss| {
        json!({
            "timeline": loss.timeline,
            "transactions": loss.transactions,
            "files": loss.files,
            "bytes": loss.bytes,
            "unmeasured_blocks": loss.unmeasured_blocks,
            "paths_without_data": loss.without_data,
            "is_complete": !loss.is_incomplete && loss.unchecked.is_none() && !loss.finishes_restore,
        })
    });
    record("discarded", discarded.collect::<Value>());
}

/// Returns the lines of the summary that is printed before every restore.
pub(super) fn describe(
    restorer: &Restorer,
    plan: &RestorePlan<'_>,
    losses: &[Loss],
) -> Vec<String> {
    let (last, timeline) = (plan.last, plan.timeline_number());
    let mut lines = vec![
        format!("Restore point: transaction {last} in timeline {timeline} of {}", restorer.title()),
        format!("  last change: {}", time_and_age(plan.at_ms())),
    ];
    for (undone, restored_path) in plan.recovered_paths().take(LISTED_PATHS) {
        let (path, txid) = (quote(&undone.path), undone.txid);
        lines.push(match restored_path == undone.path {
            _ if undone.is_implied => format!(
                "  {path} was deleted later, but contains recovered files, so it will come back as {}",
                quote(&restored_path)
            ),
            true => format!("  {path} will be recovered (deleted in transaction {txid})"),
            false => format!("  {path} will be recovered as {}", quote(&restored_path)),
        });
    }
    if let Some(more) = plan.undone.len().checked_sub(LISTED_PATHS).filter(|more| *more > 0) {
        lines.push(format!("  {} will be undone in the same way", counted(more, "more deletion")));
    }
    if !plan.undone.is_empty() {
        lines.push("  The recovered files have data only if a snapshot has kept their blocks, or if their deletion was stopped in time.".to_owned());
    }
    lines.extend(
        plan.unchecked
            .iter()
            .map(|why| format!("  Not checked: whether a NameNode accepts the new names ({why}).")),
    );
    if losses.is_empty() {
        lines.push("No archived transactions will be discarded.".to_owned());
    }
    for loss in losses {
        lines.push(describe_loss(loss));
        lines.extend(describe_lost_data(loss));
    }
    lines
}

fn describe_lost_data(loss: &Loss) -> Vec<String> {
    let (paths, mut lines) = (&loss.without_data, Vec::new());
    if !paths.is_empty() {
        lines.push(format!(
            "Deleted, overwritten or truncated after the restore point: {}.",
            counted(paths.len(), "path")
        ));
        lines.push("The files at and below these paths come back WITHOUT THEIR DATA, unless a snapshot has kept their blocks:".to_owned());
        lines.extend(paths.iter().take(LISTED_PATHS).map(|path| format!("  {}", quote(path))));
        lines.extend(
            (paths.len() > LISTED_PATHS)
                .then(|| format!("  and {} more", paths.len() - LISTED_PATHS)),
        );
    }
    if loss.finishes_restore {
        lines.push("An earlier restore was finished in these transactions. Any file that it discarded comes back WITHOUT ITS DATA.".to_owned());
    }
    lines.extend(loss.unchecked.iter().map(|why| {
        format!("Not checked: which files were overwritten after the restore point ({why}).")
    }));
    lines
}

fn describe_loss(loss: &Loss) -> String {
    let Loss { timeline, transactions, files, bytes, .. } = loss;
    let times = loss.span_ms.map_or_else(String::new, |(from_ms, until_ms)| {
        let length = span(std::time::Duration::from_millis(until_ms - from_ms));
        format!(", from {} to {} ({length})", utc(from_ms), utc(until_ms))
    });
    let unmeasured = match loss.unmeasured_blocks {
        0 => String::new(),
        count => format!(
            ", plus an unknown amount in {} of open or appended files",
            counted(count, "block")
        ),
    };
    let unknown =
        if loss.is_incomplete { "; these totals exclude missing or damaged edits" } else { "" };
    format!(
        "To be discarded from timeline {timeline}: {}{times}; new files: {files}; data: \
         {}{unmeasured}{unknown}",
        counted(transactions, "transaction"),
        size(*bytes)
    )
}

/// Returns the steps that follow `--in-place`. A test checks that docs/restore.md lists the same
/// steps.
pub(super) fn next_steps(options: &str) -> [String; 4] {
    [
        "Start the NameNode and the controller on this host.".to_owned(),
        format!(
            "On each other NameNode host, run `journalnode restore --join{options}`. Then start its NameNode and controller."
        ),
        "Check your files. The NameNodes stay in safe mode, so no block is deleted.".to_owned(),
        format!(
            "Run `journalnode restore --finish{options}`. It ends safe mode on all NameNodes, including the standbys."
        ),
    ]
}

/// Returns additional instructions for the operator if the restore point falls within a rolling
/// upgrade.
pub(super) fn upgrade_advice(upgrade: RollingUpgrade) -> Option<String> {
    let advice = match upgrade {
        RollingUpgrade::None => return None,
        RollingUpgrade::InProgress => {
            "A rolling upgrade was in progress at the restore point. Start each NameNode with \
             `-rollingUpgrade started`."
        }
        RollingUpgrade::WithoutRollback => {
            "The fsimage was saved during a rolling upgrade. If that upgrade had been rolled back \
             before the restore point, start the NameNodes as usual. Otherwise, start each NameNode \
             with `-rollingUpgrade started`; the upgrade can no longer be rolled back, because the \
             archive does not contain the rollback image."
        }
    };
    Some(advice.to_owned())
}

#[cfg(test)]
mod tests {
    use itertools::Itertools;

    use super::*;

    #[test]
    fn the_manual_has_the_steps_that_the_tool_prints() {
        let manual = include_str!("../../../../../docs/restore.md").split_whitespace().join(" ");
        for step in next_steps("") {
            assert!(manual.contains(&step), "{step}");
        }
    }
}
