//! Finds the moves and copies that build a removed tree at a target, and overwrite nothing.

use std::collections::HashMap;

use anyhow::Result;
use hadoop_proto::client_protocol::FileStatus;
use journalnode_log::editlog::operation::split_path;

use super::files::{Files, Listings, Source};
use super::inventory::{Inventory, Item};
use super::names::{STAGING_PREFIX, is_marker};
use crate::archive::lineage;

/// The mode of a directory whose old attributes are unknown.
const PRIVATE: u32 = 0o700;

#[derive(Clone, Debug)]
pub(crate) struct Step {
    /// The path before the loss.
    pub(crate) path: String,
    pub(crate) from: String,
    pub(crate) to: String,
    pub(crate) action: Action,
    /// The tree to copy, parents first.
    pub(crate) entries: Vec<Entry>,
}

impl Step {
    pub(super) fn new(action: Action, path: &str, from: &str, to: &str) -> Self {
        let [path, from, to] = [path, from, to].map(str::to_owned);
        Self { path, from, to, action, entries: Vec::new() }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Action {
    Move,
    Copy,
    /// Recreates a parent directory with its attributes, but without its content.
    CopyParent,
    /// Creates a directory to which only the owner of `from` has access.
    CreateParent,
    /// Creates a hidden directory with the owner and the permissions of its parent `from`.
    CreateHidden,
}

/// A file or a directory that is copied.
#[derive(Clone, Debug)]
pub(crate) struct Entry {
    /// The path relative to the step's path. It starts with a slash, or is empty.
    pub(crate) path: String,
    pub(crate) source: Source,
}

/// The steps for one target. A step comes after the step that creates its parent directory.
#[derive(Default)]
pub(super) struct Attempt {
    pub(super) steps: Vec<Step>,
    /// Whether something else has the name of a recovered entry.
    has_conflict: bool,
    /// Whether the target has other files too. That does no harm if the tree is complete already.
    has_other_files: bool,
}

impl Attempt {
    pub(super) fn is_blocked(&self) -> bool {
        self.has_conflict || self.has_other_files && !self.steps.is_empty()
    }
}

/// The state of the directory into which an entry goes.
#[derive(Clone, Copy, PartialEq)]
enum Parent<'a> {
    /// The directory exists, or an earlier step creates it.
    Ready,
    /// The directory is moved back from this location, with its entries.
    Moved(&'a str),
    /// The directory is part of the copy in the step with this position.
    Copied(usize),
}

/// The part of an inventory that has sources.
pub(super) struct Tree<'a, F> {
    files: &'a Listings<'a, F>,
    inventory: &'a Inventory,
    children: HashMap<&'a str, Vec<&'a str>>,
    /// The paths at or above something that has a source, each with one such source.
    pub(super) wanted: HashMap<&'a str, &'a Source>,
}

impl<'a, F: Files> Tree<'a, F> {
    pub(super) fn new(files: &'a Listings<'a, F>, inventory: &'a Inventory) -> Self {
        let mut tree = Self { files, inventory, children: HashMap::new(), wanted: HashMap::new() };
        for (path, item) in inventory.removed() {
            let Some(source) = &item.source else { continue };
            for ancestor in lineage(path).skip(1) {
                tree.wanted.entry(ancestor).or_insert_with(|| {
                    tree.children.entry(split_path(ancestor).0).or_default().push(ancestor);
                    source
                });
            }
        }
        tree
    }

    pub(super) fn item(&self, path: &str) -> &'a Item {
        &self.inventory.items.0[path]
    }

    pub(super) fn children(&self, path: &str) -> &[&'a str] {
        self.children.get(path).map_or(&[], Vec::as_slice)
    }

    /// Whether the recovery brings back a directory at `path`.
    pub(super) fn is_directory(&self, path: &str) -> bool {
        self.wanted.contains_key(path)
            && self.item(path).source.as_ref().is_none_or(|it| it.status.is_directory())
    }

    /// Whether `found` is the lost file `path`, its copy, or an equivalent marker.
    pub(super) fn is_back(&self, path: &str, found: &FileStatus) -> bool {
        let Some(item) = self.inventory.items.0.get(path) else { return false };
        let is_marker = |status| is_marker(split_path(path).1, status);
        item.is_same_file(found)
            || is_marker(found) && item.source.as_ref().is_some_and(|it| is_marker(&it.status))
    }

    /// Whether the entry at `to` is a directory that protects its files as `path` did.
    pub(super) async fn is_alike(&self, path: &str, to: &str, found: &FileStatus) -> Result<bool> {
        Ok(match &self.item(path).source {
            _ if !found.is_directory() => false,
            // If the directory is the same inode, any change of its permissions was deliberate.
            Some(source) if source.status.inode_id == found.inode_id => true,
            Some(source) => self.files.hdfs()?.protects_like(to, source).await?,
            // The directory that was here may have been private.
            None => found.mode() == PRIVATE,
        })
    }

    /// Adds the steps that complete the entry `path` at `to`. An earlier run may have done a part.
    pub(super) async fn build(&self, path: &'a str, to: &str, attempt: &mut Attempt) -> Result<()> {
        let Some(found) = self.files.find(to).await? else {
            return self.fill(path, to, Parent::Ready, &mut attempt.steps).await;
        };
        let source = self.item(path).source.as_ref();
        if let Some(Source { location, .. }) = source.filter(|it| !it.status.is_directory()) {
            attempt.has_conflict |= location != to && !self.is_back(path, &found);
        } else if source.is_none() && found.is_directory()
            || self.is_alike(path, to, &found).await?
        {
            // The files may be back already in a directory whose old attributes are unknown.
            attempt.has_other_files |= source.is_none() && found.mode() != PRIVATE;
            let is_own = |name: &String| {
                name.starts_with(STAGING_PREFIX)
                    || self.wanted.contains_key(format!("{path}/{name}").as_str())
            };
            let listing = self.files.list(to).await?;
            // A job may have made an empty directory, and be about to write there.
            let is_of_job = listing.is_empty()
                && to == path
                && !self.item(path).is_parent
                && source.is_some_and(|it| {
                    it.location != to && it.status.modification_time != found.modification_time
                });
            attempt.has_other_files |= is_of_job || !listing.keys().all(is_own);
            for child in self.children(path) {
                let to = format!("{to}/{}", split_path(child).1);
                Box::pin(self.build(child, &to, attempt)).await?;
            }
        } else {
            attempt.has_conflict = true;
        }
        Ok(())
    }

    /// Adds the steps for an entry whose target is free.
    async fn fill(
        &self,
        path: &'a str,
        to: &str,
        parent: Parent<'a>,
        steps: &mut Vec<Step>,
    ) -> Result<()> {
        let item = self.item(path);
        let from = item.source.as_ref().unwrap_or(self.wanted[path]).location.as_str();
        let mut add = |action| {
            steps.push(Step::new(action, path, from, to));
            steps.len() - 1
        };
        let (directory, name) = split_path(from);
        let inside = match &item.source {
            None => {
                add(Action::CreateParent);
                Parent::Ready
            }
            _ if parent == Parent::Moved(directory) && name == split_path(path).1 => {
                Parent::Moved(from)
            }
            // An entry that is in place already must stay visible.
            _ if item.is_movable && from != path && !self.is_in_copied_zone(path).await? => {
                add(Action::Move);
                Parent::Moved(from)
            }
            Some(source) => {
                let position = match parent {
                    Parent::Copied(position) => position,
                    _ => add(if item.is_parent { Action::CopyParent } else { Action::Copy }),
                };
                let path = path[steps[position].path.len()..].to_owned();
                steps[position].entries.push(Entry { path, source: source.clone() });
                if item.is_parent { Parent::Ready } else { Parent::Copied(position) }
            }
        };
        for child in self.children(path) {
            let to = format!("{to}/{}", split_path(child).1);
            Box::pin(self.fill(child, &to, inside, steps)).await?;
        }
        Ok(())
    }

    /// Whether an ancestor is the copy of an encryption zone. HDFS cannot move a file into it.
    async fn is_in_copied_zone(&self, path: &str) -> Result<bool> {
        for (ancestor, item) in self.inventory.items.above(split_path(path).0) {
            if let Some(source) = item.source.as_ref().filter(|it| it.location != *ancestor)
                && !item.is_movable
                && self.files.hdfs()?.is_zone_root(&source.location).await?
            {
                return Ok(true);
            }
        }
        Ok(false)
    }
}
