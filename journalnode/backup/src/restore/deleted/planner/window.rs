//! Collects the edits that concern the removed paths, under all names that those paths have had.

use std::collections::HashSet;
use std::ops::ControlFlow;

use anyhow::Result;
use journalnode_log::editlog::operation::{Change, split_path};
use journalnode_log::types::TxId;

use super::files::Snapshot;
use super::names::{final_path, staged_digest, table_of};
use super::pattern::Pattern;
use super::removal::{Edits, Removal};
use crate::archive::{Edit, Effect, Found, PathMap, is_within};
use crate::input::glob::Relation;

/// How far before a moment the edits are read at least.
pub(super) const LOOKBACK_MS: u64 = 3_600_000;

/// How far before a moment the edits are read at most, unless a source is an older snapshot.
const MAX_AGE_MS: u64 = 48 * 3_600_000;

/// The number of paths that an [`Interest`] may copy for each path or move that it follows.
const COPIES_PER_PATH: usize = 4;

/// How far back a window reaches.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Reach {
    /// To the last snapshot before the moment, of each directory that contains a removed path.
    NewestSnapshots,
    Limit,
    /// Beyond the limit, to the creation of those snapshots.
    OldSnapshots,
}

pub(super) struct Window {
    /// The edits in transaction order.
    pub(super) edits: Vec<Edit>,
    /// Whether no earlier edit can be read within the limit.
    pub(super) is_final: bool,
    /// Whether the limit has ended the window before the creation of a snapshot.
    pub(super) omits_snapshots: bool,
}

impl Window {
    pub(super) async fn read(
        edits: &impl Edits,
        snapshots: &[Snapshot],
        pattern: &Pattern,
        removals: &[Removal],
        moment: TxId,
        reach: Reach,
    ) -> Result<Self> {
        let mut window = Self { edits: Vec::new(), is_final: true, omits_snapshots: false };
        let Some(first) = removals.first() else { return Ok(window) };
        let mut interest = Interest::default();
        removals.iter().for_each(|removal| interest.add(removal.path.clone(), true));
        // A file that is moved into a table keeps its modification time, so only its edit shows it.
        let tables: HashSet<_> = removals.iter().map(|removal| table_of(&removal.path)).collect();
        let is_watched = |path: &str| {
            pattern.relation(path) != Relation::Outside || tables.contains(table_of(path))
        };
        // The snapshots whose creation the window may still have to reach.
        let mut awaited: Vec<_> =
            snapshots.iter().filter(|it| interest.concerns(&it.root)).collect();
        snapshots.iter().for_each(|snapshot| interest.add(snapshot.root.clone(), false));
        edits.forward(moment.next(), |edit| interest.follow_forward(&edit)).await?;
        let mut moment_ms = first.at_ms;
        let last_txid = removals.last().map(|last| last.txid);
        let mut age_ms = 0;
        let mut has_reached_moment = false;
        let visit = |found| {
            let edit = match found {
                Found::Edit(edit) => edit,
                Found::Gap(_) if has_reached_moment => return ControlFlow::Break(()),
                Found::Gap(_) => return ControlFlow::Continue(()),
            };
            has_reached_moment = edit.txid <= moment.next();
            if edit.txid > moment {
                moment_ms = edit.at_ms.or(moment_ms);
            } else if let Some((moment_ms, at_ms)) = moment_ms.zip(edit.at_ms) {
                age_ms = moment_ms.saturating_sub(at_ms);
            }
            let is_recent = age_ms <= LOOKBACK_MS;
            window.is_final = is_recent || reach != Reach::NewestSnapshots || !awaited.is_empty();
            let is_too_old = age_ms > MAX_AGE_MS;
            window.omits_snapshots =
                is_too_old && !awaited.is_empty() && reach != Reach::OldSnapshots;
            if !window.is_final || window.omits_snapshots || is_too_old && awaited.is_empty() {
                return ControlFlow::Break(());
            }
            if let Effect::SnapshotCreated(path) = &edit.effect
                && let Some(&seen) = awaited.iter().find(|one| one.path() == *path)
            {
                awaited.retain(|one| *one != seen && (edit.txid > moment || one.root != seen.root));
            }
            // Reads can outnumber all other edits, and matter only between a snapshot and a loss.
            let is_needless = matches!(&edit.effect, Effect::AttributeSet(_, it) if it.is_read())
                && (awaited.is_empty() || Some(edit.txid) > last_txid);
            if !is_needless && interest.follow_backward(&edit, is_watched) {
                window.edits.push(edit);
            }
            ControlFlow::Continue(())
        };
        let _ = edits.backward(visit).await?;
        window.edits.reverse();
        Ok(window)
    }
}

/// The paths whose edits matter, each with whether the edits below it matter too. Edits of their
/// ancestors always matter. The set only grows, because a superfluous edit does no harm.
#[derive(Default)]
struct Interest {
    paths: PathMap<bool>,
    /// The number of paths that may still be copied one by one when their directory moves. Without
    /// this budget, each move would copy all paths of its directory, including earlier copies. On
    /// Hadoop 2, the directory into which a file is moved counts as the file's possible new name.
    spare_copies: usize,
}

impl Interest {
    fn add(&mut self, path: String, is_deep: bool) {
        self.spare_copies += COPIES_PER_PATH;
        self.insert(path, is_deep);
    }

    fn insert(&mut self, path: String, is_deep: bool) {
        if !self.covers(&path) {
            *self.paths.0.entry(path).or_default() |= is_deep;
        }
    }

    fn covers(&self, path: &str) -> bool {
        self.paths.above(path).any(|(_, is_deep)| *is_deep)
    }

    fn concerns(&self, path: &str) -> bool {
        self.covers(path) || self.paths.within(path.trim_end_matches('/')).next().is_some()
    }

    /// Takes the same interest in `new` as in `known`. If that needs too many copies, takes an
    /// interest in everything below `new` instead.
    fn copy(&mut self, known: &str, new: &str) {
        if self.covers(known) {
            return self.add(new.to_owned(), true);
        } else if self.covers(new) {
            return;
        }
        let count = self.paths.within(known).take(self.spare_copies + 1).count();
        if count > self.spare_copies {
            self.spare_copies = 0;
            return self.add(new.to_owned(), true);
        }
        self.spare_copies -= count;
        let rename = |(path, is_deep): (&String, &bool)| (path.replacen(known, new, 1), *is_deep);
        let moved: Vec<_> = self.paths.within(known).map(rename).collect();
        moved.into_iter().for_each(|(path, is_deep)| self.insert(path, is_deep));
    }

    fn follow_forward(&mut self, edit: &Edit) {
        for (from, to) in moves(edit) {
            self.copy(from, &to);
            if staged_digest(from).is_some() {
                self.copy(&final_path(&to), &to);
            }
        }
    }

    /// Returns whether the edit matters.
    fn follow_backward(&mut self, edit: &Edit, is_watched: impl Fn(&str) -> bool) -> bool {
        let concerns = |path: &str| is_watched(path) || self.concerns(path);
        let matters = match &edit.effect {
            Effect::SnapshotCreated(_)
            | Effect::SnapshotRenamed(..)
            | Effect::Changed(Change::SnapshotDeleted(_)) => true,
            Effect::Changed(change) => change.paths().iter().any(|path| concerns(path)),
            Effect::DirectoryMade(path)
            | Effect::Written(path, _)
            | Effect::AttributeSet(path, _) => concerns(path),
        };
        for (from, to) in moves(edit).filter(|_| matters) {
            self.copy(&to, from);
            // Whether the logged target existed decides where the path went.
            if edit.may_move_inside && !is_within(from, &to) {
                self.add(to, false);
            }
        }
        matters
    }
}

/// Returns the source of a rename with each target that it may have had.
fn moves(edit: &Edit) -> impl Iterator<Item = (&str, String)> {
    let mut targets = Vec::new();
    if let Effect::Changed(Change::Renamed(from, to) | Change::Replaced(from, to)) = &edit.effect {
        let to = to.trim_end_matches('/');
        targets.push((from.as_str(), to.to_owned()));
        if edit.may_move_inside {
            targets.push((from, format!("{to}/{}", split_path(from).1)));
        }
    }
    targets.into_iter()
}

#[cfg(test)]
mod tests {
    use itertools::iproduct;

    use super::*;

    const COUNT: usize = 12;

    /// Follows renames of Hadoop 2 backwards, and returns the number of paths of interest.
    fn follow(renames: impl Iterator<Item = (String, String)>, removed: &[String]) -> usize {
        let mut interest = Interest::default();
        removed.iter().for_each(|path| interest.add(path.clone(), true));
        for (from, to) in Vec::from_iter(renames).into_iter().rev() {
            let effect = Effect::Changed(Change::Renamed(from, to));
            let edit = Edit { txid: TxId(1), at_ms: None, effect, may_move_inside: true };
            assert!(interest.follow_backward(&edit, |_| false), "{edit:?}");
        }
        assert!((0..COUNT).all(|file| interest.covers(&format!("/0/{file}"))));
        interest.paths.0.len()
    }

    #[test]
    fn the_paths_of_interest_grow_linearly_with_the_moves() {
        let files = |directory| Vec::from_iter((0..COUNT).map(|it| format!("/{directory}/{it}")));
        // Each of the two possible targets of a move adds up to two paths, and earns their copies.
        let limit = |moves| (COUNT + 4 * moves) * (1 + COPIES_PER_PATH);
        let moves = iproduct!(0..4, 0..COUNT)
            .map(|(hop, file)| (format!("/{hop}/{file}"), format!("/{}", hop + 1)));
        assert!(follow(moves, &files(4)) <= limit(4 * COUNT));
        let renames = (0..COUNT).map(|hop| (format!("/{hop}"), format!("/{}", hop + 1)));
        assert!(follow(renames, &files(COUNT)) <= limit(COUNT));
    }
}
