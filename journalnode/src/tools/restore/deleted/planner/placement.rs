//! Decides where the tree goes. Nothing is overwritten, old and new files are never mixed, and
//! every file is protected by the same kind of parent directories as before.

use std::collections::{HashMap, HashSet};

use anyhow::Result;
use hadoop_proto::internal::FileStatus;

use super::accident::Removal;
use super::files::{Files, Listings, Source};
use super::inventory::{Inventory, Item};
use crate::archive::{is_within, lineage, recovered_path, split_path};

/// The mode of a directory whose old attributes are unknown.
const PRIVATE: u32 = 0o700;

/// The steps of a recovery. A step comes after the step that creates its parent directory.
#[derive(Debug, Default)]
pub(crate) struct Placement {
    pub(crate) steps: Vec<Step>,
    /// The paths that an earlier run or the operator has recovered, each with its present path.
    pub(crate) recovered: Vec<(String, String)>,
    /// The path that is in use, and the directory or file that takes the whole tree instead.
    pub(crate) diversion: Option<(String, String)>,
}

#[derive(Debug)]
pub(crate) struct Step {
    /// The path before the accident.
    pub(crate) path: String,
    pub(crate) from: String,
    pub(crate) to: String,
    pub(crate) action: Action,
    /// The tree to copy, parents first.
    pub(crate) entries: Vec<Entry>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Action {
    Move,
    Copy,
    /// Recreates a parent directory with its attributes, but without its content.
    CopyParent,
    /// Creates a directory whose attributes are unknown. Only the owner of `from` gets access.
    CreateParent,
}

/// A file or a directory that is copied.
#[derive(Debug)]
pub(crate) struct Entry {
    /// The path relative to the step's path. It starts with a slash, or is empty.
    pub(crate) path: String,
    pub(crate) source: Source,
}

/// Tries the original place first, then `ROOT.recovered-TXID`, `ROOT.recovered-TXID-2` and so on.
/// If an ancestor of the root is in the way, that ancestor gets the new name.
pub(super) async fn place(
    files: &Listings<'_, impl Files>,
    inventory: &Inventory,
    accident: &[Removal],
) -> Result<Placement> {
    let tree = Tree::new(inventory);
    let Some(txid) = accident.first().map(|first| first.txid) else {
        return Ok(Placement::default());
    };
    let mut taken: Option<String> = None;
    for number in 0.. {
        let label = if number > 1 { format!("{txid}-{number}") } else { txid.to_string() };
        let diversion = taken.as_deref().map(|taken| {
            match if is_within(taken, &inventory.root) { &inventory.root } else { taken } {
                "" => (String::new(), format!("/recovered-{label}")),
                path => (path.to_owned(), recovered_path(path, &label)),
            }
        });
        let mut attempt = Attempt::new(files, &tree, diversion);
        match attempt.run().await? {
            Some(path) => drop(taken.get_or_insert(path)),
            None => {
                let diversion = taken.zip(attempt.diversion.map(|(_, to)| to));
                return Ok(Placement { diversion, ..attempt.placement });
            }
        }
    }
    Ok(Placement::default())
}

/// The inventory as a tree.
struct Tree<'a> {
    inventory: &'a Inventory,
    children: HashMap<&'a str, Vec<&'a str>>,
    /// The paths at or above something that has a source, each with one such source.
    wanted: HashMap<&'a str, &'a Source>,
    /// The paths above something that could be moved.
    above_moves: HashSet<&'a str>,
}

impl<'a> Tree<'a> {
    fn new(inventory: &'a Inventory) -> Self {
        let (children, wanted, above_moves) = Default::default();
        let mut tree = Self { inventory, children, wanted, above_moves };
        for (path, item) in inventory.items.0.iter().filter(|(path, _)| !path.is_empty()) {
            tree.children.entry(split_path(path).0).or_default().push(path);
            let Some(source) = item.source.as_ref().filter(|_| !item.is_parent) else { continue };
            for ancestor in lineage(path) {
                tree.wanted.entry(ancestor).or_insert(source);
                tree.above_moves.extend((item.is_movable && ancestor != path).then_some(ancestor));
            }
        }
        tree
    }

    fn item(&self, path: &str) -> &'a Item {
        &self.inventory.items.0[path]
    }

    fn children(&self, path: &str) -> &[&'a str] {
        self.children.get(path).map_or(&[], Vec::as_slice)
    }
}

/// The state of the directory into which an entry goes.
#[derive(Clone, Copy, PartialEq)]
enum Parent<'a> {
    Exists,
    /// An earlier step creates the directory, and leaves it empty.
    Created,
    /// The directory is moved back from this location, with its entries.
    Moved(&'a str),
    /// The directory is part of the copy in the step with this position.
    Copied(usize),
}

struct Attempt<'a, F> {
    files: &'a Listings<'a, F>,
    tree: &'a Tree<'a>,
    /// The path that gets another name, and that name.
    diversion: Option<(String, String)>,
    placement: Placement,
    /// A path that is in use by something else.
    conflict: Option<String>,
    /// A path whose new content would be mixed with recovered files, or that would protect them
    /// less. That does no harm if the tree is complete already.
    mixture: Option<String>,
    /// Whether the current directory is in an encryption zone that the recovery creates. HDFS
    /// cannot move a file into another zone.
    is_in_new_zone: bool,
}

impl<'a, F: Files> Attempt<'a, F> {
    fn new(
        files: &'a Listings<'a, F>,
        tree: &'a Tree<'a>,
        diversion: Option<(String, String)>,
    ) -> Self {
        let (placement, conflict, mixture) = Default::default();
        Self { files, tree, diversion, placement, conflict, mixture, is_in_new_zone: false }
    }

    /// Returns the path that is in the way, if any.
    async fn run(&mut self) -> Result<Option<String>> {
        let Some(&source) = self.tree.wanted.get("") else { return Ok(None) };
        let to = self.target("");
        let parent = match self.files.find(&to).await? {
            Some(status) if status.is_directory() => Parent::Exists,
            Some(_) => return Ok(Some(String::new())),
            None => {
                self.add_step("", &source.location, Action::CreateParent);
                Parent::Created
            }
        };
        self.place_children("", parent).await?;
        let has_work = !self.placement.steps.is_empty();
        let mixture = self.mixture.take().filter(|_| has_work || self.conflict.is_some());
        // An ancestor of the root must get the new name, or it would stay in the way.
        Ok(mixture.into_iter().chain(self.conflict.take()).min_by_key(String::len))
    }

    fn target(&self, path: &str) -> String {
        match &self.diversion {
            Some((old, new)) if is_within(path, old) => format!("{new}{}", &path[old.len()..]),
            _ => path.to_owned(),
        }
    }

    /// Returns whether any entry is in its place already.
    async fn place_children(&mut self, path: &str, parent: Parent<'a>) -> Result<bool> {
        let mut is_any_there = false;
        for child in self.tree.children(path) {
            if self.conflict.is_none() {
                is_any_there |= Box::pin(self.place(child, parent)).await?;
            }
        }
        Ok(is_any_there)
    }

    /// Returns whether the entry is in its place already.
    async fn place(&mut self, path: &'a str, parent: Parent<'a>) -> Result<bool> {
        let to = self.target(path);
        let item = self.tree.item(path);
        let occupant = if parent == Parent::Exists { self.files.find(&to).await? } else { None };
        match (occupant, self.tree.wanted.contains_key(path)) {
            (None, false) => {}
            (None, true) => self.fill(path, parent).await?,
            (Some(_), false) if item.is_parent => _ = self.place_children(path, parent).await?,
            (Some(_), false) => drop(self.mixture.get_or_insert_with(|| path.to_owned())),
            (Some(occupant), true) => {
                let steps_before = self.placement.steps.len();
                if !self.accepts(path, &to, &occupant).await? {
                    self.conflict.get_or_insert_with(|| path.to_owned());
                }
                let is_top = !item.is_parent && self.tree.item(split_path(path).0).is_parent;
                if is_top && self.placement.steps.len() == steps_before {
                    self.placement.recovered.push((path.to_owned(), to));
                }
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Whether what is at the target is the entry itself or its copy, and not the work of a job.
    async fn accepts(&mut self, path: &str, to: &str, occupant: &FileStatus) -> Result<bool> {
        let item = self.tree.item(path);
        let status = item.source.as_ref().map(|source| &source.status);
        // A copy has the modification time of its source, to the millisecond.
        let has_same_time =
            status.is_some_and(|own| own.modification_time == occupant.modification_time);
        if let Some(source) = item.source.as_ref().filter(|source| !source.status.is_directory()) {
            // The listed length of a file that is open for writing is too small.
            let is_copy = has_same_time && occupant.length >= source.status.length;
            return Ok(source.location == to || !occupant.is_directory() && is_copy);
        }
        // If the directory is the same inode, any change of its permissions was deliberate.
        let is_same = status.is_some_and(|own| own.inode_id == occupant.inode_id);
        let is_alike = match &item.source {
            _ if is_same || !occupant.is_directory() => is_same,
            Some(source) => self.files.files.protects_like(to, source).await?,
            // The directory that was here may have been private.
            None => occupant.mode() == PRIVATE,
        };
        if !is_alike && item.is_parent && occupant.is_directory() {
            self.mixture.get_or_insert_with(|| path.to_owned());
        } else if !is_alike {
            return Ok(false);
        }
        if is_same || item.is_parent {
            let is_copied_zone = !is_same && self.creates_zone(path).await?;
            return self.place_inside(path, Parent::Exists, is_copied_zone).await.map(|_| true);
        }
        let listing = self.files.list(to).await?;
        let is_foreign =
            |name: &String| !self.tree.inventory.items.0.contains_key(&format!("{path}/{name}"));
        if listing.keys().any(|name| is_foreign(name) && !name.starts_with(super::STAGING_PREFIX)) {
            self.mixture.get_or_insert_with(|| path.to_owned());
        }
        let is_copied_zone = self.creates_zone(path).await?;
        let has_own_entries = self.place_inside(path, Parent::Exists, is_copied_zone).await?;

        Ok(has_same_time || status.is_none() || has_own_entries)
    }

    /// Adds the steps for an entry whose target is free.
    async fn fill(&mut self, path: &'a str, parent: Parent<'a>) -> Result<()> {
        let item = self.tree.item(path);
        let Some(source) = &item.source else {
            self.add_step(path, &self.tree.wanted[path].location, Action::CreateParent);
            return self.place_children(path, Parent::Created).await.map(drop);
        };
        let location = source.location.as_str();
        let comes_along = split_path(location).1 == split_path(path).1
            && parent == Parent::Moved(split_path(location).0);
        if comes_along || item.is_movable && !self.is_in_new_zone {
            if !comes_along {
                self.add_step(path, location, Action::Move);
            }
            return self.place_children(path, Parent::Moved(location)).await.map(drop);
        }
        let position = match parent {
            Parent::Copied(position) => position,
            _ if item.is_parent => self.add_step(path, location, Action::CopyParent),
            _ => self.add_step(path, location, Action::Copy),
        };
        let step = &mut self.placement.steps[position];
        step.entries
            .push(Entry { path: path[step.path.len()..].to_owned(), source: source.clone() });
        let inside = if item.is_parent { Parent::Created } else { Parent::Copied(position) };
        let is_copied_zone = self.creates_zone(path).await?;
        self.place_inside(path, inside, is_copied_zone).await.map(drop)
    }

    async fn place_inside(
        &mut self,
        path: &str,
        parent: Parent<'a>,
        is_copied_zone: bool,
    ) -> Result<bool> {
        let outer = self.is_in_new_zone;
        self.is_in_new_zone |= is_copied_zone;
        let is_any_there = self.place_children(path, parent).await;
        self.is_in_new_zone = outer;
        is_any_there
    }

    /// Whether a copy of this directory is a new encryption zone that a move would have to enter.
    async fn creates_zone(&self, path: &str) -> Result<bool> {
        match &self.tree.item(path).source {
            Some(source) if self.tree.above_moves.contains(path) => {
                self.files.files.is_zone_root(&source.location).await
            }
            _ => Ok(false),
        }
    }

    fn add_step(&mut self, path: &str, from: &str, action: Action) -> usize {
        let from = from.to_owned();
        let to = self.target(path);
        self.placement.steps.push(Step {
            path: path.to_owned(),
            from,
            to,
            action,
            entries: Vec::new(),
        });
        self.placement.steps.len() - 1
    }
}
