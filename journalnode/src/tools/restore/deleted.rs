//! `journalnode restore --deleted`: finds a deletion, and prints the simplest way to undo it.

use std::collections::{BTreeSet, HashMap};

use anyhow::{Result, anyhow, ensure};
use hadoop_cluster::internal::{DirectoryEntry, FileSystemClient};
use hadoop_cluster::reason;
use hadoop_common::internal::{quote, quote_hdfs_path};
use hadoop_common::tools::time::utc;
use hadoop_common::tools::{ToolExit, report};
use hadoop_ipc::client::ClientError;
use itertools::Itertools;

use super::console::{say, time_and_age};
use crate::archive::{
    Change, Disappearance, PathQuery, Restorer, SearchEvent, SearchResult, is_within,
};
use crate::types::TxId;

/// The maximum number of transaction IDs to list in a suggested `--without` option. For more
/// deletions, a range is used to keep the command line short.
const LISTED_TRANSACTIONS: usize = 200;

/// Access to the running HDFS cluster, used to search the trash and the snapshots.
pub(super) struct RunningHdfs {
    client: FileSystemClient,
    /// The `hdfs dfs` command line, including the option that selects the nameservice if required.
    command: String,
    /// The snapshots of each directory that was checked.
    snapshots: HashMap<String, Vec<DirectoryEntry>>,
    /// The directories that the commands printed so far would create.
    created: BTreeSet<String>,
}

/// A way to recover a path without a restore.
struct Recovery {
    source: String,
    /// The time of the snapshot to copy from; `None` if the path was only moved.
    snapshot_ms: Option<u64>,
}

/// Parses a path in the forms that `hdfs dfs` accepts.
pub(super) fn parse_query(text: &str) -> Result<PathQuery> {
    let path =
        text.split_once("://").map_or(text, |(_, rest)| rest.trim_start_matches(|c| c != '/'));
    ensure!(
        path.starts_with('/'),
        "--deleted {text}: expected an absolute path, such as /user/anna"
    );
    let mut names: Vec<_> = path.split('/').filter(|name| !["", "."].contains(name)).collect();
    let is_content = names.pop_if(|name| *name == "*").is_some();
    Ok(PathQuery { path: names.iter().map(|name| format!("/{name}")).join(""), is_content })
}

/// Prints each operation as soon as it is found.
pub(super) async fn search(
    restorer: &Restorer,
    query: &PathQuery,
    is_exhaustive: bool,
) -> Result<SearchResult> {
    let print = |event: SearchEvent<'_>| match event {
        SearchEvent::Found(Disappearance { timeline, txid, at_ms, change }) => {
            let at = at_ms.map_or_else(|| "at an unknown time".to_owned(), time_and_age);
            say(format_args!("timeline {timeline}, transaction {txid}, {at}: {change}"));
        }
        SearchEvent::Skipped(damage) => {
            report("journalnode", format_args!("skipped a damaged segment: {damage:#}"));
        }
    };
    let result = restorer.search(query, is_exhaustive, print).await?;
    if result.has_stopped_early {
        say("The search stopped here. Use --all to show older operations as well.");
    }
    Ok(result)
}

/// Prints the recovery options. `restore` is the command line without the restore point.
pub(super) async fn advise(
    query: &PathQuery,
    found: &SearchResult,
    mut hdfs: Result<RunningHdfs>,
    restore: &str,
) -> ToolExit {
    if found.accident.is_empty() {
        let content = quote(&format!("{}/*", query.path));
        match query.is_content {
            true => {
                say(format_args!("No archived operation removed anything that matches {content}."));
            }
            false => say(format_args!(
                "No archived operation removed {}. To see what was deleted inside it, use \
                 --deleted {content}.",
                quote(&query.path)
            )),
        }
        return ToolExit::Found;
    }
    let mut remaining = Vec::new();
    for operation in found.accident.iter().rev() {
        let advised = match &mut hdfs {
            Ok(hdfs) => hdfs.advise(query, operation, found).await,
            Err(_) => Ok(advise_without_hdfs(query, operation)),
        };
        match advised {
            Ok(true) => continue,
            Ok(false) => {}
            Err(error) => hdfs = Err(anyhow!(reason(&error))),
        }
        remaining.push(operation);
    }
    if !remaining.is_empty() {
        advise_restore(&remaining, hdfs.err(), restore);
    }
    ToolExit::Clean
}

/// Returns the affected path that the operator is searching for. If the operation only moved the
/// path, also returns the new location.
fn affected(query: &PathQuery, change: &Change) -> (String, Option<String>) {
    let (from, to) = match change {
        Change::Deleted(path) => (path, None),
        Change::Renamed(from, to) => (from, Some(to)),
        Change::Replaced(from, to) if query.is_content || is_within(&query.path, from) => {
            (from, Some(to))
        }
        _ => return (query.path.clone(), None),
    };
    let path = if is_within(&query.path, from) { &query.path } else { from };
    (path.clone(), to.map(|to| format!("{to}{}", &path[from.len().min(path.len())..])))
}

/// Prints advice for a moved path without querying HDFS. A moved path needs no restore, even if its
/// new location cannot be confirmed.
fn advise_without_hdfs(query: &PathQuery, operation: &Disappearance) -> bool {
    let (path, Some(moved_to)) = affected(query, &operation.change) else { return false };
    say(format_args!(
        "{} was moved, not deleted. If it is still at the new location, move it back:",
        quote(&path)
    ));
    say(format_args!("  hdfs dfs -mv {} {}", quote_hdfs_path(&moved_to), quote_hdfs_path(&path)));
    true
}

fn advise_restore(
    operations: &[&Disappearance],
    hdfs_failure: Option<anyhow::Error>,
    restore: &str,
) {
    match hdfs_failure {
        None => {
            say("The remaining paths are not in the trash or in any snapshot.");
            say("A restore is the only option.");
        }
        Some(error) => say(format_args!("The trash and the snapshots were not checked: {error:#}")),
    }
    say("THE DATA IS PROBABLY GONE. DataNodes delete blocks a few seconds after a deletion,");
    say("unless a snapshot references the blocks or the NameNodes are stopped first.");
    say("If the blocks are gone, a restore recovers only names and attributes.");
    say("HDFS is unavailable during a restore. To see what a restore would discard, run:");
    let (first, last) = (operations[0], operations[operations.len() - 1]);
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

impl RunningHdfs {
    pub(super) fn new(client: FileSystemClient, command: String) -> Self {
        Self { client, command, snapshots: HashMap::new(), created: BTreeSet::new() }
    }

    /// Prints the commands that recover a path. Returns false if there are none.
    async fn advise(
        &mut self,
        query: &PathQuery,
        operation: &Disappearance,
        found: &SearchResult,
    ) -> Result<bool, ClientError> {
        let (path, moved_to) = affected(query, &operation.change);
        let recovery = match self.find_moved(moved_to).await? {
            Some(source) => Some(Recovery { source, snapshot_ms: None }),
            None => self.find_in_snapshots(&path, operation.txid, found).await?,
        };
        let Some(Recovery { source, snapshot_ms }) = recovery else { return Ok(false) };
        let shown = quote(&path);
        match snapshot_ms.map(utc) {
            Some(at) => say(format_args!("A snapshot contains {shown} as of {at}. Copy it back:")),
            None if source.contains("/.Trash/") => {
                say(format_args!("{shown} is in the trash. Move it back:"));
            }
            None => say(format_args!("{shown} was moved, not deleted. Move it back:")),
        }
        let parent = path.rsplit_once('/').map_or("", |(parent, _)| parent);
        if !parent.is_empty()
            && !self.client.exists(parent).await?
            && self.created.insert(parent.into())
        {
            say(format_args!("  {} -mkdir -p {}", self.command, quote_hdfs_path(parent)));
        }
        // If a job has recreated the path, do not overwrite its files.
        let target = match self.client.exists(&path).await? {
            true => format!("{path}.recovered-{}", operation.txid),
            false => path,
        };
        let verb = if snapshot_ms.is_some() { "-cp -ptopax" } else { "-mv" };
        let (source, target) = (quote_hdfs_path(&source), quote_hdfs_path(&target));
        say(format_args!("  {} {verb} {source} {target}", self.command));
        Ok(true)
    }

    /// Finds a moved path. Handles the case in which the trash directory `Current` has since been
    /// renamed to a timestamped checkpoint.
    async fn find_moved(&self, moved_to: Option<String>) -> Result<Option<String>, ClientError> {
        let Some(moved_to) = moved_to else { return Ok(None) };
        if self.client.exists(&moved_to).await? {
            return Ok(Some(moved_to));
        }
        let Some((home, rest)) = moved_to.split_once("/.Trash/") else { return Ok(None) };
        let Some((user, rest)) = rest.split_once("Current/") else { return Ok(None) };
        let trash = format!("{home}/.Trash/{user}");
        for checkpoint in self.client.list(trash.trim_end_matches('/'), "").await?.iter().rev() {
            let candidate = format!("{trash}{}/{rest}", checkpoint.name);
            if self.client.exists(&candidate).await? {
                return Ok(Some(candidate));
            }
        }
        Ok(None)
    }

    /// Finds the newest snapshot that predates the deletion and contains the path.
    async fn find_in_snapshots(
        &mut self,
        path: &str,
        deletion: TxId,
        found: &SearchResult,
    ) -> Result<Option<Recovery>, ClientError> {
        let is_later = |snapshot: &str| {
            found.snapshots.iter().any(|(txid, later)| *txid > deletion && later == snapshot)
        };
        for end in path.match_indices('/').map(|(at, _)| at).chain([path.len()]) {
            let (root, rest) = path.split_at(end);
            if !self.snapshots.contains_key(root) {
                let mut listed = self.client.snapshots(root).await?.unwrap_or_default();
                listed.sort_by_key(|snapshot| snapshot.modified_ms);
                self.snapshots.insert(root.to_owned(), listed);
            }
            for snapshot in self.snapshots[root].iter().rev() {
                let directory = format!("{root}/.snapshot/{}", snapshot.name);
                let source = format!("{directory}{rest}");
                if !is_later(&directory) && self.client.exists(&source).await? {
                    return Ok(Some(Recovery { source, snapshot_ms: Some(snapshot.modified_ms) }));
                }
            }
        }
        Ok(None)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn missing_path_is_found_below_a_moved_directory() {
        let moved = Change::Renamed("/a".to_owned(), "/t/a".to_owned());
        let place = |text| affected(&parse_query(text).unwrap(), &moved);
        assert_eq!(place("hdfs://ns//a/b/"), ("/a/b".to_owned(), Some("/t/a/b".to_owned())));
        assert_eq!(place("/a/b/*"), ("/a/b".to_owned(), Some("/t/a/b".to_owned())));
        assert_eq!(place("/*"), ("/a".to_owned(), Some("/t/a".to_owned())));
    }
}
