//! Follows paths through the edits before and after an accident.

use anyhow::{Context, Result};

use super::Restorer;
use super::paths::PathMap;
use crate::archive::operation::{Bookkeeping, Change, Meaning, split_path, written_path};
use crate::archive::timeline::Timeline;
use crate::quorum::engine::Op;
use crate::types::TxId;

/// How far before a deletion the creation of a snapshot is searched for.
const SNAPSHOT_SEARCH_MS: u64 = 48 * 3_600_000;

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

    /// Returns the files and directories inside the removed paths that were written after a
    /// snapshot, and that the snapshot therefore lacks. Returns `None` if the archive cannot tell.
    /// `removals` must be in transaction order.
    pub(crate) async fn written_since(
        &self,
        timeline: u64,
        snapshot: &str,
        removals: &[(TxId, &str)],
    ) -> Result<Option<Vec<String>>> {
        let timeline = self.timeline(timeline)?;
        let Some((last, _)) = removals.last() else { return Ok(Some(Vec::new())) };
        let Some(created) = find_creation(timeline, snapshot, *last).await? else {
            return Ok(None);
        };
        let root = snapshot.rsplit_once("/.snapshot/").map_or("", |(root, _)| root);
        let (mut written, mut found) = (PathMap::default(), Vec::new());
        let mut removals = removals.iter().peekable();
        let visit = |op: &Op| {
            while let Some((_, path)) = removals.next_if(|(txid, _)| *txid <= op.txid) {
                match written.above(path).next() {
                    Some(_) => found.push((*path).to_owned()),
                    None => found.extend(written.within(path).map(|(path, ())| path.clone())),
                }
            }
            let Meaning { change, made, .. } = Meaning::of(op);
            apply(&mut written, change.as_ref());
            let path = match change {
                Some(Change::Truncated(path) | Change::Merged(_, path)) => Some(path),
                _ => made.or_else(|| written_path(op)),
            };
            if let Some(path) = path.filter(|path| path.starts_with(root))
                && written.above(split_path(&path).0).next().is_none()
            {
                written.0.insert(path, ());
            }
        };
        let is_complete = timeline.scan(created..=*last, visit).await?;
        Ok(is_complete.then_some(found))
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
