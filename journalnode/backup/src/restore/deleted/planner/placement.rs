//! Decides whether the old files return directly. If they could mix with newer files anywhere, they
//! all go to hidden directories first, and an [`Exchange`](super::Exchange) makes them visible.

use std::collections::BTreeSet;

use anyhow::{Result, ensure};
use itertools::Itertools;
use journalnode_log::editlog::operation::split_path;

use super::files::Files;
use super::names::RECOVERED_PREFIX;
use super::newer::{Newer, NewerSearch};
use super::steps::{Action, Attempt, Step, Tree};
use crate::input::glob::Relation;

#[derive(Debug, Default)]
pub(crate) struct Placement {
    pub(crate) steps: Vec<Step>,
    /// The paths that an earlier run or the operator has put back.
    pub(crate) recovered: Vec<String>,
    /// The topmost entries that wait in hidden directories after the steps.
    pub(crate) waiting: Vec<String>,
    pub(crate) newer: Newer,
    pub(crate) obstacles: BTreeSet<Obstacle>,
}

/// A reason, other than newer files, why the old files do not return without the operator's choice.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Obstacle {
    /// A job has not committed its output in this directory yet, or has failed.
    Job(String),
    NameInUse(String),
    /// This directory protects its files differently now, and has files that were not asked for.
    OtherParent(String),
}

impl Placement {
    /// Whether nothing may become visible until the operator has made a choice.
    pub(crate) fn needs_choice(&self) -> bool {
        let is_clear = self.newer.files.is_empty() && self.obstacles.is_empty();
        !is_clear && !self.waiting.is_empty()
    }

    /// Returns a directory that only a recovery of its whole path can repair.
    pub(crate) fn other_parent(&self) -> Option<&str> {
        self.obstacles.iter().find_map(|obstacle| match obstacle {
            Obstacle::OtherParent(path) => Some(path.as_str()),
            _ => None,
        })
    }

    pub(crate) fn has_work(&self) -> bool {
        !self.steps.is_empty() || !self.waiting.is_empty()
    }
}

/// Returns the directory in which an old entry waits. A directory next to the entry has the entry's
/// encryption zone, and the protection of its parents.
pub(super) fn waiting_directory(path: &str, label: &str) -> String {
    format!("{}/{RECOVERED_PREFIX}{label}", split_path(path).0)
}

pub(super) async fn place<F: Files>(search: &NewerSearch<'_, F>) -> Result<Placement> {
    let NewerSearch { files, inventory, label, .. } = *search;
    let tree = Tree::new(files, inventory);
    let mut placement = Placement { newer: search.run().await?, ..Placement::default() };
    let mut has_begun = false;
    for top in find_tops(search, &tree).await? {
        let mut attempt = Attempt::default();
        tree.build(top, top, &mut attempt).await?;
        if attempt.is_blocked() {
            placement.obstacles.insert(obstacle_at(search, &tree, top).await?);
        } else if attempt.steps.is_empty() {
            let mut items = inventory.items.within(top);
            let is_complete = items.all(|(_, it)| it.source.is_some() || !it.amount.has_data());
            placement.recovered.extend(is_complete.then(|| top.to_owned()));
            continue;
        }
        has_begun |= files.find(&waiting_directory(top, label)).await?.is_some();
        placement.waiting.push(top.to_owned());
        placement.steps.extend(attempt.steps);
    }
    placement.newer.omit_sources(&placement.steps);
    if placement.has_work() {
        let busy = placement.newer.busy_directories.iter().cloned();
        placement.obstacles.extend(busy.map(Obstacle::Job));
    }
    if has_begun || placement.needs_choice() {
        placement.steps = set_aside(search, &tree, &placement.waiting).await?;
        placement.newer.omit_sources(&placement.steps);
    } else {
        placement.waiting.clear();
    }
    Ok(placement)
}

/// Returns the removed entries whose parents are in place, and the ancestors that are not.
async fn find_tops<'a, F: Files>(
    search: &NewerSearch<'_, F>,
    tree: &Tree<'a, F>,
) -> Result<BTreeSet<&'a str>> {
    let (mut tops, mut pending) = (BTreeSet::new(), tree.children("").to_vec());
    while let Some(path) = pending.pop() {
        if tree.item(path).is_parent
            && let Some(found) = search.files.find(path).await?
            && tree.is_alike(path, path, &found).await?
        {
            pending.extend(tree.children(path));
        } else {
            tops.insert(path);
        }
    }
    Ok(tops)
}

async fn obstacle_at<F: Files>(
    search: &NewerSearch<'_, F>,
    tree: &Tree<'_, F>,
    top: &str,
) -> Result<Obstacle> {
    let is_covered =
        |name: &String| search.pattern.relation(&format!("{top}/{name}")) >= Relation::Inside;
    let is_replaceable =
        !tree.item(top).is_parent || search.files.list(top).await?.keys().all(is_covered);
    Ok(if is_replaceable { Obstacle::NameInUse } else { Obstacle::OtherParent }(top.to_owned()))
}

/// Returns the steps that create and fill the hidden directories.
async fn set_aside<'a, F: Files>(
    search: &NewerSearch<'_, F>,
    tree: &Tree<'a, F>,
    tops: &'a [String],
) -> Result<Vec<Step>> {
    let mut steps = Vec::new();
    for hidden in tops.iter().map(|top| waiting_directory(top, search.label)).unique() {
        if search.files.find(&hidden).await?.is_none() {
            steps.push(Step::new(Action::CreateHidden, &hidden, split_path(&hidden).0, &hidden));
        }
    }
    for top in tops {
        let to = format!("{}/{}", waiting_directory(top, search.label), split_path(top).1);
        let mut attempt = Attempt::default();
        tree.build(top, &to, &mut attempt).await?;
        ensure!(!attempt.is_blocked(), "{to} has been changed; move it away, and try again");
        steps.extend(attempt.steps);
    }
    Ok(steps)
}
