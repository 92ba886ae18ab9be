//! Finds out where the content of a removed path is now: elsewhere in HDFS, or in a snapshot.

use std::collections::{HashMap, HashSet};

use anyhow::Result;
use hadoop_cluster::internal::{DirectoryEntry, FileSystemClient};

use crate::archive::{
    Change, Disappearance, PathQuery, Restorer, SearchResult, is_within, lineage, split_path,
};
use crate::types::TxId;

/// The surviving content of a removed path.
#[derive(Clone, Debug)]
pub(super) struct Source {
    pub(super) path: String,
    /// The transaction that removed the path.
    pub(super) txid: TxId,
    pub(super) location: String,
    /// The snapshot that contains `location`; `None` if the path was only moved.
    pub(super) snapshot: Option<Snapshot>,
    /// The topmost ancestor of `path` that has survived together with `path`.
    base: String,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Snapshot {
    pub(super) directory: String,
    pub(super) created_ms: u64,
}

pub(super) struct SourceFinder<'a> {
    client: &'a FileSystemClient,
    found: &'a SearchResult,
    /// The snapshots of each directory that was checked, the oldest first.
    snapshots: HashMap<String, Vec<DirectoryEntry>>,
    /// All snapshottable directories, if the caller may list them.
    snapshottable: Option<HashSet<String>>,
}

/// Returns the affected path that the operator is searching for. If the operation only moved the
/// path, also returns the new location.
pub(super) fn affected(query: &PathQuery, change: &Change) -> (String, Option<String>) {
    let (from, to) = match change {
        Change::Deleted(path) => (path, None),
        Change::Renamed(from, to) => (from, Some(to)),
        Change::Replaced(from, to)
            if is_within(&query.path, from) || query.is_content && is_within(from, &query.path) =>
        {
            (from, Some(to))
        }
        _ => return (query.path.clone(), None),
    };
    let path = if is_within(&query.path, from) { &query.path } else { from };
    (path.clone(), to.map(|to| format!("{to}{}", &path[from.len().min(path.len())..])))
}

impl<'a> SourceFinder<'a> {
    pub(super) async fn new(
        client: &'a FileSystemClient,
        is_superuser: bool,
        found: &'a SearchResult,
    ) -> Result<Self> {
        let listed = client.snapshottable_directories().await?;
        let roots = listed.iter().map(|root| root.trim_end_matches('/').to_owned());
        Ok(Self {
            client,
            found,
            snapshots: HashMap::new(),
            snapshottable: is_superuser.then(|| roots.collect()),
        })
    }

    /// Returns the sources, and the operations for which there is none, both in transaction order.
    pub(super) async fn find_all(
        &mut self,
        restorer: &Restorer,
        query: &PathQuery,
    ) -> Result<(Vec<Source>, Vec<&'a Disappearance>)> {
        let (accident, mut moves) = (&self.found.accident, Vec::new());
        for Disappearance { txid, change, .. } in accident.iter().rev() {
            moves.extend(affected(query, &self.resolve(change).await?).1.map(|to| (*txid, to)));
        }
        let locations = restorer.follow(accident[0].timeline, &moves).await?;
        let mut moves = moves.into_iter().zip(locations).peekable();
        let (mut sources, mut remaining) = (Vec::new(), Vec::new());
        for operation @ Disappearance { txid, change, .. } in accident.iter().rev() {
            let (path, base) = (affected(query, change).0, change.paths()[0].clone());
            let (first, last) = moves.next_if(|((moved, _), _)| moved == txid).unzip();
            if let Some(location) = self.find_moved(last.flatten()).await? {
                sources.push(Source { path, txid: *txid, location, snapshot: None, base });
            } else if let Some(source) = self.find_in_snapshots(&path, *txid).await? {
                sources.push(source);
            } else if let Some((_, moved_to)) = first
                && let Some(source) = self.find_in_snapshots(&moved_to, TxId(i64::MAX)).await?
            {
                sources.push(Source { path, txid: *txid, base, ..source });
            } else {
                remaining.push(operation);
            }
        }
        Ok((sources, remaining))
    }

    /// Returns a directory that has the attributes that `ancestor` had before the accident.
    pub(super) async fn find_ancestor(
        &mut self,
        source: &Source,
        ancestor: &str,
    ) -> Result<Option<String>> {
        match source.location.strip_suffix(&source.path[ancestor.len()..]) {
            Some(location) if is_within(ancestor, &source.base) => Ok(Some(location.to_owned())),
            _ => {
                Ok(self.find_in_snapshots(ancestor, source.txid).await?.map(|found| found.location))
            }
        }
    }

    /// Completes the target of a rename. Hadoop 2 logs only the directory if a client moves a path
    /// into an existing directory, and that directory must not be moved back.
    async fn resolve(&self, change: &Change) -> Result<Change> {
        if let Change::Renamed(from, to) = change
            && !to.contains("/.Trash/")
            && split_path(from).1 != split_path(to).1
            && let inside = format!("{}/{}", to.trim_end_matches('/'), split_path(from).1)
            && self.client.exists(&inside).await?
        {
            return Ok(Change::Renamed(from.clone(), inside));
        }
        Ok(change.clone())
    }

    /// Finds a moved path, even if the trash directory `Current` was renamed to a checkpoint after
    /// the last archived transaction.
    async fn find_moved(&self, moved_to: Option<String>) -> Result<Option<String>> {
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

    /// Finds the newest snapshot that predates a transaction and contains the path.
    async fn find_in_snapshots(&mut self, path: &str, txid: TxId) -> Result<Option<Source>> {
        let is_later = |snapshot: &str| {
            self.found.snapshots.iter().any(|(created, later)| *created > txid && later == snapshot)
        };
        for root in lineage(path) {
            if self.snapshottable.as_ref().is_some_and(|all| !all.contains(root)) {
                continue;
            }
            if !self.snapshots.contains_key(root) {
                let mut listed = self.client.snapshots(root).await?.unwrap_or_default();
                listed.sort_by_key(|snapshot| snapshot.modified_ms);
                self.snapshots.insert(root.to_owned(), listed);
            }
            for snapshot in self.snapshots[root].iter().rev() {
                let directory = format!("{root}/.snapshot/{}", snapshot.name);
                let location = format!("{directory}{}", &path[root.len()..]);
                if !is_later(&directory) && self.client.exists(&location).await? {
                    let snapshot = Some(Snapshot { directory, created_ms: snapshot.modified_ms });
                    return Ok(Some(Source {
                        path: path.into(),
                        txid,
                        location,
                        snapshot,
                        base: root.into(),
                    }));
                }
            }
        }
        Ok(None)
    }
}
