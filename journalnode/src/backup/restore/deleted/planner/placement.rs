//! Decides for each table whether its files return to their place. If they could mix with newer
//! files there, they go to a hidden directory, and the operator swaps the two sets.

use std::collections::{BTreeMap, BTreeSet, HashSet};

use anyhow::{Result, ensure};
use itertools::Itertools;

use super::exchange::{Exchange, ExchangePlanner, Yielding};
use super::files::{Files, Listings};
use super::history::{NOW, ROOT};
use super::inventory::Inventory;
use super::names::{
    RECOVERED_PREFIX, REPLACED_PREFIX, is_hidden, is_marker, is_part_of_table, is_scratch, table_of,
};
use super::pattern::Relation;
use super::steps::{Action, Attempt, Step, Tree};
use super::successors::SuccessorSearch;
use super::survey::Surveyor;
use crate::backup::archive::{lineage, split_path};
use crate::types::TxId;

#[derive(Debug, Default)]
pub(crate) struct Placement {
    pub(crate) steps: Vec<Step>,
    /// The paths that an earlier run or the operator has put back.
    pub(crate) recovered: Vec<String>,
    pub(crate) swaps: Vec<Swap>,
    /// The files that may have taken the place of entries that are back already.
    pub(super) successors: Vec<String>,
}

/// What the operator has to move in one table.
#[derive(Debug)]
pub(crate) struct Swap {
    pub(crate) table: String,
    pub(crate) obstacle: Obstacle,
    /// Whether the loss may be a plain deletion, so that a script may expect the files in place.
    pub(crate) is_ambiguous: bool,
    /// Whether the newer files may be a compaction, in which case no data was lost.
    pub(crate) is_compaction: bool,
    /// The last transaction before both the loss and the files that have replaced the lost files.
    pub(crate) moment: TxId,
    /// The hidden directories in which the old entries wait. There is at least one.
    pub(crate) hidden: Vec<String>,
    /// `None` if the operator has to move the files by hand.
    pub(crate) replace: Option<Exchange>,
    /// `None` if no file has to give way, or if the old files cannot join the newer files.
    pub(crate) keep: Option<Exchange>,
}

/// The reason why files do not return to their place at once.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Obstacle {
    /// An earlier run has set the files aside.
    EarlierRun,
    /// A job has not committed its output yet, or has failed.
    Job,
    /// Only the operator knows whether the newer files replace the old files or add to them.
    NewerFiles,
    NameInUse,
    /// This directory protects its files differently now, and has files that were not asked for.
    OtherParent(String),
}

pub(super) async fn place<F: Files>(
    surveyor: &mut Surveyor<'_, F>,
    inventory: &Inventory,
    moment: TxId,
    label: &str,
) -> Result<Placement> {
    let tree = Tree::new(surveyor.files, inventory);
    // A top is a removed entry, or an ancestor that has to be recreated.
    let mut tops = BTreeMap::<_, BTreeSet<_>>::new();
    let mut pending = tree.children("").to_vec();
    while let Some(path) = pending.pop() {
        if tree.item(path).is_parent
            && let Some(found) = surveyor.files.find(path).await?
            && tree.is_alike(path, path, &found).await?
        {
            pending.extend(tree.children(path));
        } else {
            tops.entry(table_of(path)).or_default().insert(path);
        }
    }
    let mut placement = Placement::default();
    for (path, tops) in tops {
        let table = Table { tree: &tree, inventory, path, tops, moment, label };
        table.place(surveyor, &mut placement).await?;
    }
    Ok(placement)
}

struct Table<'a, F> {
    tree: &'a Tree<'a, F>,
    inventory: &'a Inventory,
    path: &'a str,
    tops: BTreeSet<&'a str>,
    moment: TxId,
    label: &'a str,
}

impl<'a, F: Files> Table<'a, F> {
    async fn place(&self, surveyor: &mut Surveyor<'_, F>, placement: &mut Placement) -> Result<()> {
        let mut steps = Vec::new();
        let mut missing = Vec::new();
        let mut obstacle = None;
        for &top in &self.tops {
            let mut attempt = Attempt::default();
            self.tree.build(top, top, &mut attempt).await?;
            if attempt.is_blocked() {
                obstacle = obstacle.max(Some(self.obstacle_at(surveyor, top).await?));
            } else if attempt.steps.is_empty() {
                let is_complete = self
                    .inventory
                    .items
                    .within(top)
                    .all(|(_, it)| it.source.is_some() || !it.amount.has_data());
                placement.recovered.extend(is_complete.then(|| top.to_owned()));
                continue;
            }
            missing.push(top);
            steps.extend(attempt.steps);
        }
        let parents = missing.iter().map(|top| split_path(top).0).unique();
        let hidden = parents.map(|parent| self.hidden(parent, RECOVERED_PREFIX)).collect_vec();
        let Some(first) = hidden.first() else {
            if self.inventory.is_selective {
                let search = SuccessorSearch::new(surveyor, self.tree, self.inventory, self.path);
                let tops = self.tops.iter().copied().collect_vec();
                placement.successors.extend(search.run(&tops, self.label).await?.files);
            }
            return Ok(());
        };
        obstacle = obstacle.max(surveyor.files.find(first).await?.map(|_| Obstacle::EarlierRun));
        let mut moment = self.moment;
        let mut is_ambiguous = false;
        let mut is_compaction = false;
        let newer = if self.inventory.is_selective {
            let search = SuccessorSearch::new(surveyor, self.tree, self.inventory, self.path);
            let successors = search.run(&missing, self.label).await?;
            moment = moment.min(successors.moment.unwrap_or(NOW));
            let mut removals = missing.iter().filter_map(|top| self.inventory.removal_of(top));
            let is_direct = removals.any(|it| it.is_direct(surveyor.pattern));
            is_compaction = successors.is_compaction;
            is_ambiguous =
                is_direct && obstacle < Some(Obstacle::NameInUse) && !successors.is_overwrite;
            obstacle = obstacle.max(successors.has_pending_job.then_some(Obstacle::Job));
            obstacle = obstacle.max(successors.files.first().map(|_| Obstacle::NewerFiles));
            successors.files
        } else {
            let (newer, mixture) = self.find_newer(surveyor, &missing).await?;
            obstacle = obstacle.max(mixture);
            newer.into_iter().filter(|_| obstacle >= Some(Obstacle::NewerFiles)).collect()
        };
        if let Some(obstacle) = obstacle {
            let table = self.path.to_owned();
            let mut swap = Swap {
                table,
                obstacle,
                is_ambiguous,
                is_compaction,
                moment,
                hidden,
                replace: None,
                keep: None,
            };
            steps = self.set_aside(surveyor.files, &missing, &newer, &mut swap).await?;
            placement.swaps.push(swap);
        }
        placement.steps.extend(steps);
        Ok(())
    }

    async fn obstacle_at(&self, surveyor: &Surveyor<'_, F>, top: &str) -> Result<Obstacle> {
        let is_covered =
            |name: &String| surveyor.pattern.relation(&format!("{top}/{name}")) >= Relation::Inside;
        let is_replaceable = !self.tree.item(top).is_parent
            || surveyor.files.list(top).await?.keys().all(is_covered);
        Ok(if is_replaceable { Obstacle::NameInUse } else { Obstacle::OtherParent(top.to_owned()) })
    }

    /// Returns the entries that the table has gained since the moment, and whether they could
    /// replace `missing`.
    async fn find_newer(
        &self,
        surveyor: &mut Surveyor<'_, F>,
        missing: &[&str],
    ) -> Result<(Vec<String>, Option<Obstacle>)> {
        let Surveyor { files, pattern, history, .. } = surveyor;
        let mut affected = HashSet::new();
        for top in missing.iter().filter(|top| self.inventory.amount(top).has_data()) {
            // A directory that has a successor of the same name is a table of its own.
            let is_directory = self.inventory.items.within(top).nth(1).is_some();
            let has_successor =
                is_directory && files.find(top).await?.is_some_and(|found| found.is_directory());
            if is_part_of_table(top) || !(has_successor || pattern.is_exactly(top)) {
                affected.extend(lineage(top));
            }
        }
        let is_visible = |path: &str| !path[self.path.len()..].split('/').any(is_hidden);
        let lost_ms = self.inventory.operations.first().and_then(|first| first.at_ms);
        let mut newer = Vec::new();
        let mut obstacle = None;
        let mut pending = Vec::from_iter((!affected.is_empty()).then(|| self.path.to_owned()));
        while let Some(directory) = pending.pop() {
            let is_affected = affected.contains(directory.as_str());
            for (name, status) in files.list(&directory).await?.iter() {
                let path = format!("{directory}/{name}");
                let is_recent = Some(status.modification_time) >= lost_ms;
                obstacle = obstacle.max((is_scratch(name) && is_recent).then_some(Obstacle::Job));
                if is_marker(name, status)
                    || self.tops.contains(path.as_str())
                    || !pattern.concerns(&path)
                {
                    continue;
                }
                let id = history.find(&path, NOW);
                let old_path = id.and_then(|id| history.path_below(ROOT, id, self.moment));
                let is_untouched = id.is_some_and(|id| history.inode(id).is_untouched());
                // The archive may lack the latest edits.
                let is_old = old_path.is_some_and(|old| {
                    table_of(&old) == self.path
                        && pattern.concerns(&old)
                        && is_visible(&old) >= is_visible(&path)
                }) && !(is_untouched && is_recent && !status.is_directory());
                if !is_old && pattern.covers(&path) && !self.tree.wanted.contains_key(&*path) {
                    obstacle = obstacle.max(is_affected.then_some(Obstacle::NewerFiles));
                    newer.push(path);
                } else if status.is_directory()
                    && is_part_of_table(&path)
                    && !(is_old && is_untouched)
                {
                    pending.push(path);
                }
            }
        }
        Ok((newer, obstacle))
    }

    /// Returns the steps that fill the hidden directories, and adds the exchanges to `swap`.
    async fn set_aside(
        &self,
        files: &Listings<'_, F>,
        missing: &[&'a str],
        newer: &BTreeSet<String>,
        swap: &mut Swap,
    ) -> Result<Vec<Step>> {
        let mut steps = Vec::new();
        for &top in missing {
            let (parent, name) = split_path(top);
            let to = format!("{}/{name}", self.hidden(parent, RECOVERED_PREFIX));
            let mut attempt = Attempt::default();
            self.tree.build(top, &to, &mut attempt).await?;
            ensure!(!attempt.is_blocked(), "{to} has been changed; move it away, and try again");
            steps.extend(attempt.steps);
        }
        if !matches!(swap.obstacle, Obstacle::OtherParent(_)) {
            let moves = steps.iter().filter(|step| step.action == Action::Move);
            let vacated = &moves.map(|step| step.from.as_str()).collect();
            let planner = |yielding| ExchangePlanner {
                files,
                tree: self.tree,
                label: self.label,
                vacated,
                yielding,
            };
            let yielding = if self.inventory.is_selective {
                Yielding::Files(newer)
            } else {
                Yielding::Trees(newer)
            };
            swap.replace = planner(yielding).plan(missing).await?;
            match &swap.replace {
                None => swap.obstacle = Obstacle::OtherParent(missing[0].to_owned()),
                Some(replace) if replace.displaced.is_empty() => {}
                Some(_) => {
                    let keep = planner(Yielding::Nothing).plan(missing).await?;
                    swap.keep = keep.filter(|it| !it.incoming.is_empty());
                }
            }
        }
        let mut all = self.create_hidden(files, missing, swap).await?;
        all.extend(steps);
        Ok(all)
    }

    /// Returns the steps that create the hidden directories for both exchanges. Each exchange
    /// removes the directories that it would leave empty.
    async fn create_hidden(
        &self,
        files: &Listings<'_, F>,
        missing: &[&str],
        swap: &mut Swap,
    ) -> Result<Vec<Step>> {
        let parents: BTreeSet<_> = missing.iter().map(|top| split_path(top).0).collect();
        let exchanges = swap.replace.iter().chain(&swap.keep);
        let mut replaced: BTreeSet<_> =
            exchanges.flat_map(Exchange::replaced_directories).cloned().collect();
        for earlier in parents.iter().map(|parent| self.hidden(parent, REPLACED_PREFIX)) {
            replaced.extend(files.find(&earlier).await?.map(|_| earlier));
        }
        for exchange in swap.replace.iter_mut().chain(&mut swap.keep) {
            let used = exchange.replaced_directories().cloned().collect();
            for path in replaced.difference(&used) {
                exchange.unused.extend(files.list(path).await?.is_empty().then(|| path.clone()));
            }
        }
        let mut steps = Vec::new();
        for to in parents.iter().map(|parent| self.hidden(parent, RECOVERED_PREFIX)).chain(replaced)
        {
            if files.find(&to).await?.is_none() {
                steps.push(Step::new(Action::CreateHidden, &to, split_path(&to).0, &to));
            }
        }
        Ok(steps)
    }

    /// A directory next to the files has their encryption zone, and the protection of their parents.
    fn hidden(&self, parent: &str, prefix: &str) -> String {
        format!("{parent}/{prefix}{}", self.label)
    }
}
