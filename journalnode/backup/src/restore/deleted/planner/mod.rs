//! Decides what was lost, and what a recovery brings back, from where and to where. It does no I/O
//! of its own.
//!
//! 1. [`removal`] finds the operations that removed something.
//! 2. [`window`] collects the edits that concern their paths, and [`history`] replays those edits.
//!    The history knows where each file was at any transaction, and therefore in any snapshot.
//! 3. [`sources`] lists what was removed, and finds a source for each entry.
//! 4. [`losses`] presents the result, so that the operator can choose.
//! 5. [`newer`] lists the files that could mix with the old files.
//! 6. [`placement`] chooses targets that mix nothing, and [`steps`] fills them.
//! 7. Once the operator has decided on the newer files, [`exchange`] makes the old files visible.
//!
//! The window begins at the last snapshot. If a file has no source, the planner reads up to 48
//! hours of earlier edits, because the file may have come from another snapshot's directory. If a
//! source is a snapshot that is even older, the planner reads back to that snapshot.

mod copies;
mod exchange;
mod files;
mod freshness;
mod history;
mod inventory;
mod losses;
mod names;
mod newer;
mod pattern;
mod placement;
mod policies;
mod removal;
mod renames;
mod sources;
mod steps;
#[cfg(test)]
mod tests;
mod window;
mod without;

use std::collections::HashSet;
use std::ops::RangeInclusive;

use anyhow::{Error, Result};

pub(crate) use self::exchange::Exchange;
pub(crate) use self::files::{Files, Listings, Snapshot, Source};
pub(crate) use self::freshness::has_unarchived_changes;
use self::history::History;
pub(crate) use self::inventory::Inventory;
pub(crate) use self::losses::{Amount, Loss};
use self::names::RECOVERED_PREFIX;
pub(crate) use self::names::{REPLACED_PREFIX, STAGING_PREFIX, digest, is_marker};
use self::newer::NewerSearch;
pub(crate) use self::newer::{GroupName, Newer, NewerFile};
pub(crate) use self::pattern::Pattern;
pub(crate) use self::placement::{Obstacle, Placement};
use self::removal::Search;
pub(crate) use self::removal::{Edits, Removal, RemovalKind};
pub(crate) use self::steps::{Action, Entry, Step};
pub(crate) use self::without::Mixture;
use journalnode_log::editlog::operation::Change;
use journalnode_log::types::TxId;

use self::sources::Surveyor;
use self::window::{LOOKBACK_MS, Reach, Window};
use crate::archive::{Edit, PathMap};

/// How far the list reaches back for a deletion, if the latest losses are overwrites and moves.
const DELETION_LOOKBACK_MS: u64 = 24 * 3_600_000;

/// What the operator wants back.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Selection {
    /// Everything that was there after this transaction.
    Moment(TxId),
    /// What these transactions have removed.
    Only(Vec<RangeInclusive<TxId>>),
}

/// Returns the selection that recovers exactly this loss.
pub(crate) fn select(loss: &Loss) -> Selection {
    Selection::Only(loss.txids.clone())
}

pub(crate) struct Losses {
    /// The oldest first. If no data was lost, these are the latest other removals.
    pub(crate) rows: Vec<Loss>,
    /// What `--apply` recovers if the operator has selected nothing.
    pub(crate) default: Option<Selection>,
    /// The time at which the search has stopped, if older edits remain.
    pub(crate) since_ms: Option<u64>,
    /// The missing and the damaged segments.
    pub(crate) gaps: Vec<Option<Error>>,
}

/// What a recovery does, and what it cannot do.
pub(crate) struct Plan {
    pub(crate) inventory: Inventory,
    pub(crate) placement: Placement,
    /// The renames that the recovery does not undo, because they have lost no data.
    pub(crate) renames: Vec<Removal>,
    /// The missing and the damaged segments.
    pub(crate) gaps: Vec<Option<Error>>,
    pub(crate) label: String,
    history: History,
}

impl Plan {
    /// Whether files or jobs have appeared that the operator has not seen. `files` must be fresh.
    pub(crate) async fn is_outdated(
        &self,
        files: &Listings<'_, impl Files>,
        pattern: &Pattern,
    ) -> Result<bool> {
        let Self { inventory, placement, label, history, .. } = self;
        let mut newer = NewerSearch { files, pattern, history, inventory, label }.run().await?;
        newer.omit_sources(&placement.steps);
        Ok(newer.exceeds(&placement.newer))
    }
}

pub(crate) struct Planner<'a, E, F> {
    pub(crate) edits: &'a E,
    pub(crate) files: &'a Listings<'a, F>,
    pub(crate) pattern: &'a Pattern,
}

/// Whether the operator has made this move on purpose, to finish an earlier recovery.
fn is_by_exchange(removal: &Removal) -> bool {
    let Change::Renamed(_, to) = &removal.change else { return false };
    to.split('/')
        .any(|name| name.starts_with(REPLACED_PREFIX) || name.starts_with(RECOVERED_PREFIX))
}

impl<'a, E: Edits, F: Files> Planner<'a, E, F> {
    /// Lists the losses, from [`LOOKBACK_MS`] before the latest deletion unless `is_exhaustive`.
    pub(crate) async fn losses(&self, is_exhaustive: bool) -> Result<Losses> {
        let mut span_ms = if is_exhaustive { u64::MAX } else { 2 * LOOKBACK_MS };
        loop {
            let mut horizon_ms = None;
            let recent = |edit: &Edit| {
                let mut removals = Removal::of(edit, self.pattern, false);
                removals.retain(|it| !is_by_exchange(it));
                let latest_ms = removals.first().and_then(|removal| removal.at_ms);
                horizon_ms = horizon_ms.or(latest_ms.map(|at_ms| at_ms.saturating_sub(span_ms)));
                (edit.at_ms.is_none() || edit.at_ms >= horizon_ms).then_some(removals)
            };
            let search = Search::run(self.edits, self.pattern, recent).await?;
            let removals = &search.removals;
            let moment = removals.first().map_or(TxId(0), |first| first.moment);
            let measure =
                async |surveyor: &mut Surveyor<'_, F>| surveyor.rows(removals, is_exhaustive).await;
            let mut rows = self.survey(removals, moment, measure).await?.1;
            let lossy = || rows.iter().rev().filter(|row| row.has_lost_data()).map(Loss::first);
            let latest = lossy().next().map(|first| first.at_ms);
            let limit_ms = latest.flatten().map(|at_ms| at_ms.saturating_sub(DELETION_LOOKBACK_MS));
            let deletion =
                lossy().find(|it| it.kind == RemovalKind::Deleted && it.at_ms >= limit_ms);
            let anchor_ms = deletion.map(|it| it.at_ms).or(latest).flatten();
            let since_ms = anchor_ms.map(|at_ms| at_ms.saturating_sub(LOOKBACK_MS));
            if search.has_stopped && deletion.map_or(limit_ms, |_| since_ms) < horizon_ms {
                span_ms = span_ms.saturating_mul(13);
                continue;
            } else if latest.is_some() {
                rows.retain(Loss::has_lost_data);
            } else if !is_exhaustive {
                rows = rows.pop().into_iter().collect();
            }
            let recent = match latest {
                Some(_) => rows.partition_point(|row| row.first().at_ms < since_ms),
                None => rows.len().saturating_sub(1),
            };
            let default = losses::only_candidate(&rows[recent..], self.pattern).map(select);
            let older = if is_exhaustive { 0 } else { recent };
            let since_ms = since_ms.filter(|_| search.has_stopped || older > 0);
            return Ok(Losses {
                rows: rows.split_off(older),
                default,
                since_ms,
                gaps: search.gaps,
            });
        }
    }

    /// `label` names the directories of this recovery, and must be the same in a repeated run.
    pub(crate) async fn plan(&self, selection: &Selection, label: &str) -> Result<Plan> {
        let (ranges, chosen) = match selection {
            Selection::Moment(moment) => (&vec![moment.next()..=history::NOW], Some(*moment)),
            Selection::Only(ranges) => (ranges, None),
        };
        let first = ranges.iter().map(|range| *range.start()).min();
        let is_named = |txid| removal::is_named(ranges, txid);
        let select = |edit: &Edit| {
            let mut removals = Removal::of(edit, self.pattern, is_named(edit.txid));
            removals.retain(|one| ranges.iter().any(|range| range.contains(&one.txid)));
            removals.retain(|it| chosen.is_some() || is_named(it.txid) || !is_by_exchange(it));
            (Some(edit.txid) >= first).then_some(removals)
        };
        let Search { removals, gaps, .. } = Search::run(self.edits, self.pattern, select).await?;
        // A move amid the selected deletions is probably the work of a job.
        let deletions =
            removals.iter().filter(|one| chosen.is_none() && one.kind == RemovalKind::Deleted);
        let deleted = PathMap(deletions.map(|one| (one.path.clone(), ())).collect());
        let is_rename = |one: &Removal| match one.kind {
            _ if is_named(one.txid) => false,
            RemovalKind::MovedAway => {
                !deleted.0.is_empty() && deleted.within(&one.path).next().is_none()
            }
            kind => kind == RemovalKind::Renamed,
        };
        let undoes_renames = chosen.is_none() && removals.iter().all(is_rename);
        let (mut renames, removals): (Vec<_>, Vec<_>) =
            removals.into_iter().partition(|one| is_rename(one) && !undoes_renames);
        let moment = chosen.or(removals.first().map(|first| first.moment)).unwrap_or(TxId(0));
        let take =
            async |surveyor: &mut Surveyor<'_, F>| surveyor.take(&removals, chosen, ranges).await;
        let (mut surveyor, mut inventory) = self.survey(&removals, moment, take).await?;
        policies::inherit(self.files, &mut inventory).await?;
        copies::add_remains(self.files, &surveyor.history, &mut inventory).await;
        renames.retain(|one| surveyor.history.find(&one.path, moment).is_some());
        let Surveyor { files, pattern, history, .. } = surveyor;
        let search =
            NewerSearch { files, pattern, history: &history, inventory: &inventory, label };
        let placement = placement::place(&search).await?;
        Ok(Plan { inventory, placement, renames, gaps, label: label.to_owned(), history })
    }

    /// Runs `work` on the history of the removed paths, and repeats it if earlier edits may help.
    async fn survey<T>(
        &self,
        removals: &[Removal],
        moment: TxId,
        work: impl AsyncFn(&mut Surveyor<'_, F>) -> Result<T>,
    ) -> Result<(Surveyor<'a, F>, T)> {
        let removed: Vec<_> = removals.iter().map(|removal| removal.path.as_str()).collect();
        let snapshots = self.files.snapshots(&removed).await?;
        let read =
            |reach| Window::read(self.edits, &snapshots, self.pattern, removals, moment, reach);
        let mut window = read(Reach::NewestSnapshots).await?;
        let mut moves_inside = HashSet::new();
        loop {
            let history = History::replay(&window.edits, &moves_inside);
            let mut surveyor =
                Surveyor::new(self.files, self.pattern, history, &snapshots, window.is_final);
            let found = renames::find_moves_inside(&mut surveyor).await?;
            if !found.is_empty() {
                moves_inside.extend(found);
                continue;
            }
            let result = work(&mut surveyor).await?;
            window = if window.omits_snapshots && surveyor.uses_old_snapshot {
                read(Reach::OldSnapshots).await?
            } else if !window.is_final && surveyor.needs_earlier_edits {
                read(Reach::Limit).await?
            } else {
                return Ok((surveyor, result));
            };
            moves_inside.clear();
        }
    }
}
