//! Follows paths through the edits before and after an accident.

use std::collections::{HashMap, HashSet};

use anyhow::{Context, Result};

use super::Restorer;
use super::paths::PathMap;
use crate::archive::operation::{
    AccessChange, Bookkeeping, Change, Meaning, is_within, lineage, split_path, written_path,
};
use crate::archive::timeline::Timeline;
use crate::quorum::engine::Op;
use crate::types::TxId;

/// How far before a deletion the creation of a snapshot is searched for.
const SNAPSHOT_SEARCH_MS: u64 = 48 * 3_600_000;

/// What happened to some removed paths between a snapshot and their removal. A *location* is a path
/// inside the snapshot.
#[derive(Debug, Default)]
pub(crate) struct SinceSnapshot {
    /// For each removal, the paths whose last version the snapshot lacks.
    pub(crate) written: HashMap<TxId, Vec<String>>,
    /// For each removal, the locations of the renamed paths at, above and below the removed path.
    pub(crate) renamed: HashMap<TxId, HashMap<String, String>>,
    /// The changes of each location's owner, mode and ACL, in order.
    pub(crate) access: HashMap<String, Vec<AccessChange>>,
    /// The locations that must not exist for this result to hold; see [`Meaning::made_inside`].
    pub(crate) assumed_free: HashSet<String>,
}

/// Where the entry at a path comes from.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Origin {
    Location(String),
    /// The entry was created after the snapshot, or outside the snapshot's directory.
    New,
    /// The path is not in use.
    Removed,
}

/// Relates the changing namespace to a snapshot.
struct Tracker<'a> {
    /// The locations that are known to be directories.
    directories: &'a HashSet<String>,
    /// The nearest entry at or above a path determines its origin.
    origins: PathMap<Origin>,
    modified: PathMap<()>,
    assumed_free: PathMap<String>,
    result: SinceSnapshot,
}

impl Tracker<'_> {
    fn origin(&self, path: &str) -> Origin {
        match self.origins.above(path).next() {
            Some((above, Origin::Location(location))) => {
                Origin::Location(format!("{location}{}", &path[above.len()..]))
            }
            Some((_, origin)) => origin.clone(),
            None => Origin::New,
        }
    }

    fn set_origin(&mut self, path: &str, origin: Origin) {
        if matches!(origin, Origin::Location(_)) || self.origin(split_path(path).0) != Origin::New {
            self.origins.0.insert(path.to_owned(), origin);
        }
    }

    fn observe(&mut self, op: &Op) {
        let mut assumed_free = None;
        let Meaning { change, made, .. } =
            Meaning::of(op).resolved(|to| match (self.origins.0.get(to), self.origin(to)) {
                (Some(origin), _) => *origin != Origin::Removed,
                (None, Origin::Location(location)) if self.directories.contains(&location) => true,
                (None, Origin::Location(location)) => {
                    assumed_free = Some((to.to_owned(), location));
                    false
                }
                (None, _) => false,
            });
        let removed = match &change {
            Some(Change::Deleted(path) | Change::Renamed(path, _) | Change::Replaced(path, _)) => {
                Some(path)
            }
            _ => None,
        };
        let origin = removed.map_or(Origin::New, |path| self.origin(path));
        apply(&mut self.origins, change.as_ref());
        apply(&mut self.modified, change.as_ref());
        apply(&mut self.assumed_free, change.as_ref());
        self.assumed_free.0.extend(assumed_free);
        if let Some(path) = removed {
            self.set_origin(path, Origin::Removed);
        }
        if let Some(path) = made {
            self.set_origin(&path, origin);
        }
        let modified = match change {
            Some(Change::Truncated(path) | Change::Merged(_, path)) => Some(path),
            _ => written_path(op),
        };
        if let Some(path) = modified.filter(|path| self.origin(path) != Origin::New) {
            self.modified.0.insert(path, ());
        }
        if let Some((path, change)) = AccessChange::of(op)
            && let Origin::Location(location) = self.origin(&path)
        {
            self.result.access.entry(location).or_default().push(change);
        }
    }

    fn record_removal(&mut self, txid: TxId, path: &str, (root, snapshot): (&str, &str)) {
        let (mut written, mut renamed) = (Vec::new(), HashMap::new());
        for other in lineage(path).chain(self.origins.within(path).map(|(below, _)| below.as_str()))
        {
            match self.origin(other) {
                Origin::Location(location)
                    if location.strip_prefix(snapshot) != other.strip_prefix(root) =>
                {
                    renamed.insert(other.to_owned(), location);
                }
                Origin::New if is_within(other, path) => written.push(other.to_owned()),
                _ => {}
            }
        }
        written.extend(self.modified.within(path).map(|(below, ())| below.clone()));
        written.sort();
        written.dedup();
        self.result.written.insert(txid, written);
        self.result.renamed.insert(txid, renamed);
        let assumed_free = self.assumed_free.above(path).chain(self.assumed_free.within(path));
        self.result.assumed_free.extend(assumed_free.map(|(_, location)| location.clone()));
    }
}

impl Restorer {
    /// Follows each path from its transaction to the end of the timeline. Returns the last location
    /// of each path, or `None` if the path was deleted. `paths` must be in transaction order.
    pub(crate) async fn follow(
        &self,
        timeline: u64,
        paths: &[(TxId, String)],
    ) -> Result<Vec<Option<String>>> {
        let Some((first, _)) = paths.first() else { return Ok(Vec::new()) };
        let (timeline, mut located) = (self.timeline(timeline)?, PathMap::default());
        let mut waiting = paths.iter().enumerate().peekable();
        let visit = |op: &Op| {
            apply(&mut located, Meaning::of(op).change.as_ref());
            while let Some((position, (_, path))) =
                waiting.next_if(|(_, (txid, _))| *txid <= op.txid)
            {
                located.0.insert(path.clone(), position);
            }
        };
        timeline.scan(*first..=timeline.last_txid(), visit).await?;
        let mut locations = vec![None; paths.len()];
        for (path, position) in located.0 {
            locations[position] = Some(path);
        }
        Ok(locations)
    }

    /// Compares the removed paths with a snapshot. Returns `None` if the archive cannot tell.
    /// `removals` must be in transaction order. `directories` corrects the
    /// [`SinceSnapshot::assumed_free`] of earlier calls.
    pub(crate) async fn since_snapshot(
        &self,
        timeline: u64,
        snapshot: &str,
        removals: &[(TxId, String)],
        directories: &HashSet<String>,
    ) -> Result<Option<SinceSnapshot>> {
        let timeline = self.timeline(timeline)?;
        let Some((last, _)) = removals.last() else { return Ok(None) };
        let Some(created) = find_creation(timeline, snapshot, *last).await? else {
            return Ok(None);
        };
        let root = snapshot.rsplit_once("/.snapshot/").map_or("", |(root, _)| root);
        let mut tracker = Tracker {
            directories,
            origins: PathMap([(root.to_owned(), Origin::Location(snapshot.to_owned()))].into()),
            modified: PathMap::default(),
            assumed_free: PathMap::default(),
            result: SinceSnapshot::default(),
        };
        let mut removals = removals.iter().peekable();
        let visit = |op: &Op| {
            while let Some((txid, path)) = removals.next_if(|(txid, _)| *txid <= op.txid) {
                tracker.record_removal(*txid, path, (root, snapshot));
            }
            tracker.observe(op);
        };
        let is_complete = timeline.scan(created..=*last, visit).await?;
        Ok(is_complete.then_some(tracker.result))
    }

    fn timeline(&self, number: u64) -> Result<&Timeline> {
        let found = self.timelines.iter().find(|timeline| timeline.number == number);
        found.with_context(|| format!("namespace {} has no timeline {number}", self.name))
    }
}

fn apply<V>(paths: &mut PathMap<V>, change: Option<&Change>) {
    match change {
        Some(Change::Deleted(path) | Change::Created(path)) => drop(paths.delete(path)),
        Some(Change::Renamed(from, to)) => paths.rename(from, to),
        Some(Change::Replaced(from, to)) => {
            paths.delete(to);
            paths.rename(from, to);
        }
        _ => {}
    }
}

async fn find_creation(timeline: &Timeline, snapshot: &str, before: TxId) -> Result<Option<TxId>> {
    let (mut found, mut newest_ms) = (None, None);
    for piece in timeline.catalog.pieces.iter().rev().filter(|piece| piece.first <= before) {
        let age_ms = newest_ms.get_or_insert(piece.written_ms).saturating_sub(piece.written_ms);
        if found.is_some() || age_ms > SNAPSHOT_SEARCH_MS {
            break;
        }
        let visit = |op: &Op| {
            if matches!(Bookkeeping::of(op), Some(Bookkeeping::SnapshotCreated(path)) if path == snapshot)
            {
                found = Some(op.txid);
            }
        };
        timeline.scan(piece.first..=piece.last.min(before), visit).await?;
    }
    Ok(found)
}
