//! Collects the edits that concern the removed paths, under all names that those paths have had.

use std::collections::HashSet;
use std::ops::ControlFlow;

use anyhow::Result;

use super::accident::Removal;
use super::files::Snapshot;
use crate::archive::{Change, Edit, Effect, Found, PathMap, is_within, split_path};
use crate::types::TxId;

/// How far before an accident the edits are read.
const MAX_AGE_MS: u64 = 48 * 3_600_000;

/// The archived edits of the accident's timeline.
pub(crate) trait Edits {
    /// Visits the edits from `first` to the end.
    async fn forward(&self, first: TxId, visit: impl FnMut(Edit)) -> Result<()>;
    /// Visits the edits from the end, until `visit` breaks.
    async fn backward(&self, visit: impl FnMut(Found) -> ControlFlow<()>) -> Result<()>;
}

/// How far back a window reaches.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Reach {
    /// To the last snapshot before the accident, of each directory that contains a removed path.
    NewestSnapshots,
    Limit,
}

pub(super) struct Window {
    /// The edits in transaction order.
    pub(super) edits: Vec<Edit>,
    /// Whether no earlier edit can be read.
    pub(super) is_final: bool,
    pub(super) has_gaps: bool,
}

impl Window {
    pub(super) async fn read(
        edits: &impl Edits,
        snapshots: &[Snapshot],
        accident: &[Removal],
        reach: Reach,
    ) -> Result<Self> {
        let mut window = Self { edits: Vec::new(), is_final: true, has_gaps: false };
        let Some(first) = accident.first() else { return Ok(window) };
        let mut interest = Interest::default();
        accident.iter().for_each(|removal| interest.add(removal.path.clone(), true));
        let mut awaited = Awaited::new(snapshots, &interest);
        snapshots.iter().for_each(|snapshot| interest.add(snapshot.root.clone(), false));
        edits.forward(first.txid, |edit| interest.follow_forward(&edit)).await?;
        let mut has_passed_accident = false;
        let visit = |found| {
            let Found::Edit(edit) = found else {
                window.has_gaps |= !has_passed_accident;
                return if has_passed_accident {
                    ControlFlow::Break(())
                } else {
                    ControlFlow::Continue(())
                };
            };
            let age_ms = first.at_ms.zip(edit.at_ms).map(|(first, at)| first.saturating_sub(at));
            if has_passed_accident && reach == Reach::NewestSnapshots && awaited.0.is_empty() {
                window.is_final = false;
                return ControlFlow::Break(());
            } else if age_ms > Some(MAX_AGE_MS) {
                return ControlFlow::Break(());
            }
            awaited.observe(&edit, has_passed_accident);
            has_passed_accident = edit.txid <= first.txid;
            if interest.follow_backward(&edit) {
                window.edits.push(edit);
            }
            ControlFlow::Continue(())
        };
        edits.backward(visit).await?;
        window.edits.reverse();
        Ok(window)
    }
}

/// The snapshots whose creation a window may still have to reach.
struct Awaited<'a>(HashSet<&'a Snapshot>);

impl<'a> Awaited<'a> {
    fn new(snapshots: &'a [Snapshot], interest: &Interest) -> Self {
        Self(snapshots.iter().filter(|snapshot| interest.concerns(&snapshot.root)).collect())
    }

    fn observe(&mut self, edit: &Edit, is_before_accident: bool) {
        let Effect::SnapshotCreated(path) = &edit.effect else { return };
        let Some(seen) = self.0.iter().find(|one| one.path() == *path).copied() else { return };
        self.0.retain(|one| *one != seen && !(is_before_accident && one.root == seen.root));
    }
}

/// The paths whose edits matter, each with whether the edits below it matter too. Edits of their
/// ancestors always matter. The set only grows, because a superfluous edit does no harm.
#[derive(Default)]
struct Interest(PathMap<bool>);

impl Interest {
    fn add(&mut self, path: String, is_deep: bool) {
        if !self.covers(&path) {
            *self.0.0.entry(path).or_default() |= is_deep;
        }
    }

    fn covers(&self, path: &str) -> bool {
        self.0.above(path).any(|(_, is_deep)| *is_deep)
    }

    fn concerns(&self, path: &str) -> bool {
        self.covers(path) || self.0.within(path.trim_end_matches('/')).next().is_some()
    }

    /// Takes the same interest in `new` as in `known`.
    fn copy(&mut self, known: &str, new: &str) {
        if self.covers(known) {
            return self.add(new.to_owned(), true);
        }
        let moved = self.0.within(known).map(|(path, is_deep)| (&path[known.len()..], *is_deep));
        let moved: Vec<_> =
            moved.map(|(rest, is_deep)| (format!("{new}{rest}"), is_deep)).collect();
        moved.into_iter().for_each(|(path, is_deep)| self.add(path, is_deep));
    }

    fn follow_forward(&mut self, edit: &Edit) {
        for (from, to) in moves(edit) {
            self.copy(from, &to);
        }
    }

    /// Returns whether the edit matters.
    fn follow_backward(&mut self, edit: &Edit) -> bool {
        let matters = match &edit.effect {
            Effect::SnapshotCreated(_)
            | Effect::SnapshotRenamed(..)
            | Effect::Changed(Change::SnapshotDeleted(_)) => true,
            Effect::Changed(change) => change.paths().iter().any(|path| self.concerns(path)),
            Effect::DirectoryMade(path) | Effect::Written(path) | Effect::AccessSet(path, _) => {
                self.concerns(path)
            }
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
