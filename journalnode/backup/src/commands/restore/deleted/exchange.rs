//! Moves the chosen newer files aside, and makes the old files visible.

use anyhow::{Result, ensure};
use hadoop_process::tools::shell::quote;
use journalnode_log::editlog::operation::split_path;

use super::apply;
use super::report::print_list;
use crate::restore::deleted::hdfs::{RunningHdfs, TreeEntry, for_all};
use crate::restore::deleted::planner::{Action, Exchange, Listings, is_marker};

/// Prints what the operator should know before confirming, with at most `limit` lines in each list.
pub(super) fn print_effects(exchange: &Exchange, limit: usize) {
    if exchange.impossible.is_empty() {
        print_list(
            "These directories get their old owners and permissions back, which also control access \
             to the newer files in them. Each recreated directory moves to a hidden directory, \
             together with the files in it that you replace:",
            limit,
            exchange.reverted_directories().map(|it| quote(it)),
        );
    }
}

/// Names the old entries that are still hidden after the exchange.
pub(super) fn print_rest(exchange: &Exchange, limit: usize) {
    print_list(
        "No old file is visible yet. These paths cannot join the newer files, because the two differ \
         in their table logs, permissions or encryption zones. Replace the newer files, give their \
         directory the owner and permissions of the old one, or move these paths elsewhere. To recover the rest, name only the other paths:",
        limit,
        exchange.impossible.iter().map(|it| quote(it)),
    );
    print_list(
        "These old files are NOT IN PLACE, because newer files have their names. Replace those \
         newer files, or move the old files elsewhere:",
        limit,
        exchange.withheld.iter().filter(|_| exchange.impossible.is_empty()).map(|it| quote(it)),
    );
}

pub(super) async fn run(
    files: &Listings<'_, RunningHdfs>,
    exchange: &Exchange,
    is_forced: bool,
) -> Result<()> {
    let hdfs = files.hdfs()?;
    for phase in exchange.phases() {
        let mut steps = Vec::new();
        for step in phase {
            // With `--force`, a file that could not be copied is absent.
            if !is_forced || step.action != Action::Move || hdfs.client.exists(&step.from).await? {
                steps.push(step.clone());
            }
        }
        let failures = apply::run(files, None, &steps, false, &async || Ok(true)).await?;
        ensure!(failures == 0, "not all files were moved; fix the problems above");
    }
    if exchange.withheld.is_empty() {
        for_all(&exchange.hidden, async |path| remove_if_empty(hdfs, path).await).await?;
    }
    Ok(())
}

/// Removes a directory that has only directories and markers. No deletion is recursive, so no data
/// can be lost.
async fn remove_if_empty(hdfs: &RunningHdfs, directory: &str) -> Result<()> {
    let entries = hdfs.walk(directory).await?;
    let is_empty = |TreeEntry { path, status }: &TreeEntry| {
        status.is_directory() || is_marker(split_path(path).1, status)
    };
    if entries.iter().all(is_empty) {
        for TreeEntry { path, .. } in entries.iter().rev() {
            hdfs.client.delete_file(&format!("{directory}{path}")).await?;
        }
    }
    Ok(())
}
