//! Finds the operations that have removed something at or below the given paths.

use std::ops::{ControlFlow, RangeInclusive};

use anyhow::{Error, Result};
use journalnode_log::editlog::operation::Change;
use journalnode_log::types::TxId;

use super::names::is_in_trash;
use super::pattern::Pattern;
use crate::archive::{Edit, Effect, Found};
use crate::input::glob::Relation;

/// The archived edits of one timeline.
pub(crate) trait Edits {
    /// Visits the edits from `first` to the end.
    async fn forward(&self, first: TxId, visit: impl FnMut(Edit)) -> Result<()>;
    /// Visits the edits from the end, until `visit` breaks.
    async fn backward(
        &self,
        visit: impl FnMut(Found) -> ControlFlow<()>,
    ) -> Result<ControlFlow<()>>;
}

/// An operation that removed a path, or its content.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Removal {
    pub(crate) txid: TxId,
    pub(crate) at_ms: Option<u64>,
    pub(crate) change: Change,
    pub(crate) kind: RemovalKind,
    /// The topmost path that was removed and that may contain a match.
    pub(crate) path: String,
    /// The transaction after which `path` was in the state that a recovery brings back.
    pub(crate) moment: TxId,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum RemovalKind {
    /// The path was deleted, or was moved to the trash.
    Deleted,
    MovedAway,
    /// The path has a new name, which the pattern still covers.
    Renamed,
    /// The path got new content. The edit log does not show whether the path existed before.
    Overwritten,
}

impl Removal {
    /// Whether the operator has named the removed path, rather than a directory around that path.
    pub(super) fn is_direct(&self, pattern: &Pattern) -> bool {
        pattern.reaches(&self.path)
            || self.kind != RemovalKind::Renamed && pattern.covers_as_content(&self.path)
    }

    /// Returns the removals of an edit. `is_named` means that the operator has named this very
    /// transaction, so that even a scratch file counts.
    pub(super) fn of(edit: &Edit, pattern: &Pattern, is_named: bool) -> Vec<Self> {
        use RemovalKind::{Deleted, MovedAway, Overwritten, Renamed};
        let Edit { txid, at_ms, effect: Effect::Changed(ref change), .. } = *edit else {
            return Vec::new();
        };
        let kind_of_move = |from: &str, to: &str| match pattern.covers(from) && pattern.covers(to) {
            true => Renamed,
            false if is_in_trash(to) => Deleted,
            false => MovedAway,
        };
        let mut paths = match change {
            Change::Deleted(path) | Change::SnapshotDeleted(path) => vec![(path, Deleted)],
            Change::Renamed(from, to) => vec![(from, kind_of_move(from, to))],
            Change::Replaced(from, to) => vec![(from, kind_of_move(from, to)), (to, Overwritten)],
            Change::Created(path) | Change::Truncated(path) => vec![(path, Overwritten)],
            Change::Merged(paths, _) => paths.iter().map(|path| (path, Overwritten)).collect(),
        };
        paths.retain(|(path, kind)| match pattern.relation(path) {
            Relation::Outside => false,
            Relation::Above if *kind == Overwritten => false,
            _ => is_named || !pattern.excludes(path),
        });
        let moment = txid.previous();
        let removals = paths.into_iter().flat_map(|(path, kind)| {
            let paths = pattern.descend(path).into_iter();
            paths.map(move |path| Self { txid, at_ms, change: change.clone(), kind, path, moment })
        });
        removals.collect()
    }
}

/// Whether the operator has named this very transaction, and not just a range around it.
pub(super) fn is_named(ranges: &[RangeInclusive<TxId>], txid: TxId) -> bool {
    ranges.contains(&(txid..=txid))
}

/// The result of reading the edits from the newest backwards.
#[derive(Default)]
pub(super) struct Search {
    /// The removals in transaction order.
    pub(super) removals: Vec<Removal>,
    /// Whether older edits remain.
    pub(super) has_stopped: bool,
    /// The missing and the damaged segments.
    pub(super) gaps: Vec<Option<Error>>,
}

impl Search {
    /// `select` returns the removals of an edit, or `None` to stop before that edit.
    pub(super) async fn run(
        edits: &impl Edits,
        pattern: &Pattern,
        mut select: impl FnMut(&Edit) -> Option<Vec<Removal>>,
    ) -> Result<Self> {
        let mut search = Self::default();
        let visit = |found| {
            match found {
                Found::Gap(damage) => search.gaps.push(damage),
                Found::Edit(edit) => match select(&edit) {
                    Some(removals) => search.removals.extend(removals),
                    None => return ControlFlow::Break(()),
                },
            }
            ControlFlow::Continue(())
        };
        search.has_stopped = edits.backward(visit).await?.is_break();
        search.removals.reverse();
        pattern.prefer_literal(&mut search.removals, |removal| &removal.path);
        Ok(search)
    }
}
