//! Plans the renames that move the chosen newer files aside, and then put the old files into place.

use std::collections::{BTreeSet, HashSet};
use std::rc::Rc;

use anyhow::Result;
use hadoop_proto::client_protocol::FileStatus;
use itertools::Itertools;
use journalnode_log::editlog::operation::split_path;

use super::Plan;
use super::files::{Files, Listings};
use super::names::{DELTA_LOG, REPLACED_PREFIX, is_log_entry, is_marker, is_scratch};
use super::placement::{Obstacle, waiting_directory};
use super::steps::{Action, Step, Tree};
use crate::archive::{PathMap, lineage};

/// The bits of a mode that let users other than the owner list or enter a directory.
const READ_BY_OTHERS: u32 = 0o055;

#[derive(Debug, Default)]
pub(crate) struct Exchange {
    /// The steps that move newer entries aside.
    outgoing: Vec<Step>,
    /// The later work in a recreated directory that protects its files differently. That work moves
    /// into the old directory, which then replaces the recreated directory.
    carried: Vec<Step>,
    /// The steps that move those recreated directories aside afterwards.
    emptied: Vec<Step>,
    incoming: Vec<Step>,
    /// The hidden directories in which the old entries wait.
    pub(crate) hidden: Vec<String>,
    /// The old entries that stay in the hidden directories, because their names are in use.
    pub(crate) withheld: Vec<String>,
    /// The old entries that cannot join the files that stay. If there are any, nothing may move.
    pub(crate) impossible: Vec<String>,
}

impl Exchange {
    /// Returns the steps in an order in which no query reads both versions. A phase may begin only
    /// after the previous phase has succeeded.
    pub(crate) fn phases(&self) -> [&[Step]; 4] {
        [&self.outgoing, &self.carried, &self.emptied, &self.incoming]
    }

    /// Returns the recreated directories that get their old owners and permissions.
    pub(crate) fn reverted_directories(&self) -> impl Iterator<Item = &String> {
        self.emptied.iter().filter(|step| step.action == Action::Move).map(|step| &step.from)
    }

    /// Returns a directory that receives replaced files.
    pub(crate) fn first_replaced(&self) -> Option<&str> {
        let mut steps = self.outgoing.iter().chain(&self.emptied);
        steps.find(|step| step.action == Action::Move).map(|step| split_path(&step.to).0)
    }

    /// Whether the exchange stays right if further files arrive and are kept.
    pub(crate) fn only_adds(&self) -> bool {
        self.outgoing.is_empty() && self.emptied.is_empty()
    }

    /// Plans the exchange that follows the steps of `plan`. All newer files stay, except `replaced`.
    pub(crate) async fn plan(
        files: &Listings<'_, impl Files>,
        plan: &Plan,
        replaced: &BTreeSet<&str>,
    ) -> Result<Self> {
        let (placement, label) = (&plan.placement, &plan.label);
        let moves = placement.steps.iter().filter(|step| step.action == Action::Move);
        let vacated = moves.map(|step| step.from.as_str()).collect();
        let tree = &Tree::new(files, &plan.inventory);
        let planner = ExchangePlanner { files, tree, label, vacated, replaced };
        let mut draft = Draft::default();
        for path in replaced {
            planner.evict(path, &mut draft).await?;
        }
        for top in &placement.waiting {
            let waiting = format!("{}/{}", waiting_directory(top, label), split_path(top).1);
            draft.is_impossible = placement.obstacles.contains(&Obstacle::OtherParent(top.clone()));
            planner.put_back(top, &waiting, &mut draft).await?;
            draft.exchange.impossible.extend(draft.is_impossible.then_some(waiting));
        }
        let Draft { mut exchange, aside, .. } = draft;
        let mut created = HashSet::new();
        for (path, is_emptied) in aside.0.iter().sorted_by_key(|(_, is_emptied)| **is_emptied) {
            let steps = if *is_emptied { &mut exchange.emptied } else { &mut exchange.outgoing };
            let (parent, name) = split_path(path);
            let hidden = format!("{parent}/{REPLACED_PREFIX}{label}");
            if created.insert(parent) && files.find(&hidden).await?.is_none() {
                steps.push(Step::new(Action::CreateHidden, &hidden, parent, &hidden));
            }
            let taken = files.list(&hidden).await?;
            let numbered = (1..=taken.len()).map(|number| format!("{name}.{number}"));
            let free =
                [name.to_owned()].into_iter().chain(numbered).find(|it| !taken.contains_key(it));
            steps.push(rename(path, &format!("{hidden}/{}", free.unwrap_or_default())));
        }
        let hidden = placement.waiting.iter().map(|top| waiting_directory(top, label));
        Ok(Self { hidden: hidden.unique().collect(), ..exchange })
    }
}

struct ExchangePlanner<'a, F> {
    files: &'a Listings<'a, F>,
    tree: &'a Tree<'a, F>,
    label: &'a str,
    /// The paths that the steps of the recovery move away before the exchange.
    vacated: HashSet<&'a str>,
    replaced: &'a BTreeSet<&'a str>,
}

#[derive(Default)]
struct Draft {
    exchange: Exchange,
    /// The entries to move aside, each with whether later work is first carried out of the entry.
    aside: PathMap<bool>,
    /// The new directories that have been checked for later work.
    checked: HashSet<String>,
    is_impossible: bool,
}

fn rename(from: &str, to: &str) -> Step {
    Step::new(Action::Move, from, from, to)
}

impl<F: Files> ExchangePlanner<'_, F> {
    async fn present(&self, path: &str) -> Result<Option<Rc<FileStatus>>> {
        Ok(self
            .files
            .find(path)
            .await?
            .filter(|_| !lineage(path).any(|it| self.vacated.contains(it))))
    }

    /// Like [`Self::present`], but ignores what no query reads.
    async fn content(&self, path: &str) -> Result<Option<Rc<FileStatus>>> {
        let name = split_path(path).1;
        let is_ignored = is_scratch(name) || name.strip_prefix(REPLACED_PREFIX) == Some(self.label);
        Ok(self.present(path).await?.filter(|status| !is_ignored && !is_marker(name, status)))
    }

    async fn entries(&self, directory: &str) -> Result<Vec<String>> {
        Ok(self
            .files
            .list(directory)
            .await?
            .keys()
            .map(|name| format!("{directory}/{name}"))
            .collect())
    }

    /// Whether anything at or below `path` has to stay in place.
    async fn must_stay(&self, path: &str) -> Result<bool> {
        // A job that is still appending needs its scratch directory.
        if is_scratch(split_path(path).1) && !self.tree.wanted.contains_key(path) {
            return Ok(true);
        }
        let Some(status) = self.content(path).await? else { return Ok(false) };
        if !status.is_directory() {
            return Ok(!self.replaced.contains(path));
        }
        let entries = self.entries(path).await?;
        for entry in &entries {
            if Box::pin(self.must_stay(entry)).await? {
                return Ok(true);
            }
        }
        // The operator cannot name an empty directory, so it gives way to an old file.
        let is_old_file = |it| self.tree.wanted.contains_key(it) && !self.tree.is_directory(it);
        let is_wanted = self.tree.wanted.contains_key(path) || lineage(path).any(is_old_file);
        Ok(entries.is_empty() && !is_wanted)
    }

    /// Moves an entry aside, together with the directories that would be left empty.
    async fn evict(&self, mut path: &str, draft: &mut Draft) -> Result<()> {
        if draft.aside.above(path).next().is_some() || self.present(path).await?.is_none() {
            return Ok(());
        }
        while let (parent, _) = split_path(path)
            && !parent.is_empty()
            && !self.tree.wanted.contains_key(parent)
            && draft.checked.insert(parent.to_owned())
            && !self.must_stay(parent).await?
        {
            path = parent;
        }
        draft.aside.0.insert(path.to_owned(), false);
        Ok(())
    }

    /// Plans the return of the old entry `path`, which waits at `hidden`.
    async fn put_back(&self, path: &str, hidden: &str, draft: &mut Draft) -> Result<()> {
        let name = split_path(path).1;
        if let Some(status) = self.present(path).await? {
            let is_keeping = self.replaced.is_empty();
            let is_shared = status.is_directory() && self.tree.is_directory(path);
            let must_stay = self.must_stay(path).await?;
            // Two logs of Delta Lake cannot be merged, even if their versions do not overlap.
            draft.is_impossible |=
                must_stay && name == DELTA_LOG && !self.has_returned(path).await?;
            if self.tree.is_back(path, &status) {
                return Ok(());
            } else if is_shared
                && (is_keeping || must_stay)
                && self.tree.is_alike(path, path, &status).await?
            {
                return self.merge(path, hidden, draft).await;
            } else if is_shared && must_stay {
                self.carry(path, hidden, draft).await?;
            } else if must_stay {
                draft.is_impossible |= is_log_entry(path);
                draft.exchange.withheld.push(hidden.to_owned());
                return Ok(());
            } else {
                draft.aside.delete(path);
            }
            draft.aside.0.insert(path.to_owned(), must_stay);
        }
        draft.exchange.incoming.push(rename(hidden, path));
        Ok(())
    }

    /// Whether an interrupted exchange has put old files into a directory.
    async fn has_returned(&self, path: &str) -> Result<bool> {
        let listing = self.files.list(path).await?;
        Ok(listing
            .iter()
            .any(|(name, status)| self.tree.is_back(&format!("{path}/{name}"), status)))
    }

    async fn merge(&self, path: &str, hidden: &str, draft: &mut Draft) -> Result<()> {
        // An interrupted exchange may have carried later work into the hidden directory.
        let listing = self.files.list(hidden).await?;
        let waiting = listing.keys().map(String::as_str).filter(|name| !is_scratch(name));
        let old = self.tree.children(path).iter().map(|child| split_path(child).1);
        for name in BTreeSet::from_iter(old.chain(waiting)) {
            Box::pin(self.put_back(&format!("{path}/{name}"), &format!("{hidden}/{name}"), draft))
                .await?;
        }
        Ok(())
    }

    async fn carry(&self, path: &str, hidden: &str, draft: &mut Draft) -> Result<()> {
        // No file can change its encryption zone, and a directory without a source is private. Later
        // work must not become readable for more users either.
        let hdfs = self.files.hdfs()?;
        draft.is_impossible |= match &self.tree.item(path).source {
            Some(old) => {
                let present = self.files.find(path).await?.map_or(0, |status| status.mode());
                old.status.mode() & !present & READ_BY_OTHERS != 0
                    || hdfs.is_zone_root(&old.location).await?
                    || hdfs.is_zone_root(path).await?
            }
            None => true,
        };
        for (name, status) in self.files.list(path).await?.iter() {
            let entry = format!("{path}/{name}");
            if !self.must_stay(&entry).await? {
                draft.aside.delete(&entry);
            } else if !self.tree.wanted.contains_key(&*entry) {
                draft.exchange.carried.push(rename(&entry, &format!("{hidden}/{name}")));
            } else if status.is_directory() && self.tree.is_directory(&entry) && name != DELTA_LOG {
                Box::pin(self.carry(&entry, &format!("{hidden}/{name}"), draft)).await?;
            } else {
                draft.is_impossible |= !self.tree.is_back(&entry, status);
            }
        }
        Ok(())
    }
}
