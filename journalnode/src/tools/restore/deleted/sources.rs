//! Finds out where the content of a removed path is now: elsewhere in HDFS, or in a snapshot.

use std::collections::{HashMap, HashSet};

use anyhow::Result;
use hadoop_cluster::internal::DirectoryEntry;

use super::hdfs::{RunningHdfs, for_all};
use crate::archive::{
    Change, Disappearance, PathQuery, Restorer, SearchResult, SinceSnapshot, is_within, lineage,
    split_path,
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

impl Source {
    /// Whether the path was moved to somewhere other than the trash, and is still there.
    pub(super) fn is_plain_move(&self) -> bool {
        self.snapshot.is_none()
            && self.location != self.path
            && !self.location.contains("/.Trash/")
            && !self.location.contains(".recovered-")
    }
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Snapshot {
    pub(super) directory: String,
    pub(super) created_ms: u64,
}

pub(super) struct SourceFinder<'a> {
    hdfs: &'a RunningHdfs,
    restorer: &'a Restorer,
    query: &'a PathQuery,
    /// The changes after each snapshot that was examined; `None` if the archive cannot tell.
    changes: HashMap<String, Option<SinceSnapshot>>,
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
        hdfs: &'a RunningHdfs,
        restorer: &'a Restorer,
        query: &'a PathQuery,
        found: &'a SearchResult,
    ) -> Result<Self> {
        let listed = hdfs.client.snapshottable_directories().await?;
        let roots = listed.iter().map(|root| root.trim_end_matches('/').to_owned());
        Ok(Self {
            hdfs,
            restorer,
            query,
            changes: HashMap::new(),
            found,
            snapshots: HashMap::new(),
            snapshottable: hdfs.is_superuser.then(|| roots.collect()),
        })
    }

    /// Returns the sources, and the operations for which there is none, both in transaction order.
    pub(super) async fn find_all(&mut self) -> Result<(Vec<Source>, Vec<&'a Disappearance>)> {
        let (query, accident, mut moves) = (self.query, &self.found.accident, Vec::new());
        for Disappearance { txid, change, .. } in accident.iter().rev() {
            moves.extend(affected(query, &self.resolve(change).await?).1.map(|to| (*txid, to)));
        }
        let locations = self.restorer.follow(accident[0].timeline, &moves).await?;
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
            && self.hdfs.client.exists(&inside).await?
        {
            return Ok(Change::Renamed(from.clone(), inside));
        }
        Ok(change.clone())
    }

    /// Finds a moved path, even if the trash directory `Current` was renamed to a checkpoint after
    /// the last archived transaction.
    async fn find_moved(&self, moved_to: Option<String>) -> Result<Option<String>> {
        let Some(moved_to) = moved_to else { return Ok(None) };
        if self.hdfs.client.exists(&moved_to).await? {
            return Ok(Some(moved_to));
        }
        let Some((home, rest)) = moved_to.split_once("/.Trash/") else { return Ok(None) };
        let Some((user, rest)) = rest.split_once("Current/") else { return Ok(None) };
        let trash = format!("{home}/.Trash/{user}");
        for checkpoint in self.hdfs.client.list(trash.trim_end_matches('/'), "").await?.iter().rev()
        {
            let candidate = format!("{trash}{}/{rest}", checkpoint.name);
            if self.hdfs.client.exists(&candidate).await? {
                return Ok(Some(candidate));
            }
        }
        Ok(None)
    }

    /// Finds the newest snapshot that predates a transaction and contains the path.
    async fn find_in_snapshots(&mut self, path: &str, txid: TxId) -> Result<Option<Source>> {
        for root in lineage(path) {
            for (age, snapshot) in self.snapshots_before(root, txid).await?.into_iter().enumerate()
            {
                let same_name = format!("{}{}", snapshot.directory, &path[root.len()..]);
                // A path that was renamed is in the newest snapshot, or in none.
                if age > 0 && !self.hdfs.client.exists(&same_name).await? {
                    continue;
                }
                self.read_changes(&snapshot.directory).await?;
                let renamed = self
                    .changes_since(&snapshot)
                    .and_then(|since| since.renamed.get(&txid)?.get(path));
                let (location, base) =
                    renamed.map_or((same_name, root), |location| (location.clone(), path));
                if self.hdfs.client.exists(&location).await? {
                    let (path, base, snapshot) = (path.into(), base.into(), Some(snapshot));
                    return Ok(Some(Source { path, txid, location, snapshot, base }));
                }
            }
        }
        Ok(None)
    }

    /// Returns the snapshots of a directory that predate a transaction, the newest first.
    async fn snapshots_before(&mut self, root: &str, txid: TxId) -> Result<Vec<Snapshot>> {
        if self.snapshottable.as_ref().is_some_and(|all| !all.contains(root)) {
            return Ok(Vec::new());
        }
        if !self.snapshots.contains_key(root) {
            let mut listed = self.hdfs.client.snapshots(root).await?.unwrap_or_default();
            listed.sort_by_key(|snapshot| snapshot.modified_ms);
            self.snapshots.insert(root.to_owned(), listed);
        }
        let is_earlier = |one: &Snapshot| {
            !self
                .found
                .snapshots
                .iter()
                .any(|(created, later)| *created > txid && *later == one.directory)
        };
        let all = self.snapshots[root].iter().rev().map(|entry| Snapshot {
            directory: format!("{root}/.snapshot/{}", entry.name),
            created_ms: entry.modified_ms,
        });
        Ok(all.filter(is_earlier).collect())
    }

    pub(super) fn changes_since(&self, snapshot: &Snapshot) -> Option<&SinceSnapshot> {
        self.changes.get(&snapshot.directory)?.as_ref()
    }

    async fn read_changes(&mut self, snapshot: &str) -> Result<()> {
        if self.changes.contains_key(snapshot) {
            return Ok(());
        }
        let (hdfs, accident, mut directories) = (self.hdfs, &self.found.accident, HashSet::new());
        let removals: Vec<_> = accident
            .iter()
            .rev()
            .map(|one| (one.txid, affected(self.query, &one.change).0))
            .collect();
        let changes = loop {
            let read = self.restorer.since_snapshot(
                accident[0].timeline,
                snapshot,
                &removals,
                &directories,
            );
            let Some(mut changes) = read.await? else { break None };
            let in_use = async |location: String| {
                Ok(hdfs.client.exists(&location).await?.then_some(location))
            };
            let known = directories.len();
            directories
                .extend(for_all(changes.assumed_free.drain(), in_use).await?.into_iter().flatten());
            if directories.len() == known {
                hdfs.later_access.borrow_mut().extend(changes.access.drain());
                break Some(changes);
            }
        };
        self.changes.insert(snapshot.to_owned(), changes);
        Ok(())
    }
}
