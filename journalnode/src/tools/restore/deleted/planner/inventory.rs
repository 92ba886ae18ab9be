//! Lists the tree as it was just before the accident, and finds the newest source of each entry.

use std::collections::{BTreeSet, HashSet};

use anyhow::Result;

use super::accident::Removal;
use super::files::{Files, Listings, Snapshot, Source};
use super::history::{BEGINNING, History, InodeId, NOW, Origin, ROOT};
use super::pattern::{Pattern, Relation};
use crate::archive::{Change, PathMap, common_ancestor, lineage, split_path};
use crate::types::TxId;

/// An entry of the tree.
#[derive(Clone, Debug)]
pub(crate) struct Item {
    /// The operation that removed the entry, or that removed something below it.
    pub(crate) txid: TxId,
    /// Whether the entry is only needed as an ancestor of what was removed.
    pub(crate) is_parent: bool,
    pub(crate) source: Option<Source>,
    /// Whether the entry may not have existed. The edit log does not show whether a new file has
    /// overwritten an old one.
    pub(crate) is_uncertain: bool,
    /// For a file without a source, a file that has some of its data.
    pub(crate) remains: Option<String>,
    /// Whether the entry is a directory whose entries are all known, although it has no source.
    is_known_directory: bool,
    /// Whether the source is in the namespace and has gained nothing, so that it can be moved back.
    pub(super) is_movable: bool,
}

#[derive(Debug, Default)]
pub(crate) struct Inventory {
    pub(crate) items: PathMap<Item>,
    /// The deepest directory or file that the pattern spells out, and that contains all items.
    pub(super) root: String,
    /// What was put into a moved directory after the accident, and stays there.
    pub(crate) newcomers: Vec<String>,
    /// The paths that a rename of Hadoop 2 may have taken to either of two places. They are not
    /// items.
    pub(crate) unclear_moves: Vec<String>,
}

impl Inventory {
    /// Returns the entries that cannot be recovered. A directory stands for all that it contained,
    /// except for what has a source.
    pub(crate) fn losses(&self) -> impl Iterator<Item = (&String, &Item)> {
        self.items.0.iter().filter(|(path, item)| {
            let has_entries = || self.items.within(path).nth(1).is_some();
            !item.is_parent && item.source.is_none() && !(item.is_known_directory && has_entries())
        })
    }

    /// Returns the number of paths that do not come back as they were, or that may not.
    pub(crate) fn count_missing(&self) -> usize {
        self.losses().count() + self.incomplete_files().count() + self.unclear_moves.len()
    }

    /// Returns the files of which only the beginning can be recovered.
    pub(crate) fn incomplete_files(&self) -> impl Iterator<Item = &String> {
        let is_incomplete = |item: &Item| item.source.as_ref().is_some_and(|one| one.is_incomplete);
        self.items.0.iter().filter(move |(_, item)| is_incomplete(item)).map(|(path, _)| path)
    }
}

/// The namespace as it is now, or a snapshot.
pub(super) struct View {
    /// The transaction after which the view shows the namespace.
    pub(super) txid: TxId,
    top: InodeId,
    snapshot: Option<Snapshot>,
}

pub(super) struct Surveyor<'a, F> {
    pub(super) files: &'a Listings<'a, F>,
    pub(super) history: History,
    /// The newest first.
    pub(super) views: Vec<View>,
    /// The inodes whose place after a rename is unknown.
    pub(super) unclear: HashSet<InodeId>,
    visited: HashSet<InodeId>,
    inventory: Inventory,
}

impl<'a, F: Files> Surveyor<'a, F> {
    /// A snapshot that is older than the window is used only if the window cannot be extended, and
    /// only if it is the newest of that kind, because it may have files that were removed since.
    pub(super) fn new(
        files: &'a Listings<'a, F>,
        mut history: History,
        snapshots: &[Snapshot],
        is_window_final: bool,
    ) -> Self {
        let mut views = vec![View { txid: NOW, top: ROOT, snapshot: None }];
        let mut newest_first: Vec<_> = snapshots.iter().collect();
        newest_first.sort_by_key(|snapshot| std::cmp::Reverse(snapshot.created_ms));
        for snapshot in newest_first {
            let Some(top) = history.find(&snapshot.root, NOW) else { continue };
            let created = history.snapshots.get(&(top, snapshot.name.clone())).copied();
            let has_old = || views.iter().any(|view| view.top == top && view.txid == BEGINNING);
            if let Some(txid) = created.or((is_window_final && !has_old()).then_some(BEGINNING)) {
                views.push(View { txid, top, snapshot: Some(snapshot.clone()) });
            }
        }
        views.sort_by_key(|view| std::cmp::Reverse(view.txid));
        let (unclear, visited, inventory) = Default::default();
        Self { files, history, views, unclear, visited, inventory }
    }

    /// Returns the path at which a view shows an inode, if it does.
    pub(super) fn locate(&self, view: &View, id: InodeId) -> Option<String> {
        let below = self.history.path_below(view.top, id, view.txid)?;
        Some(view.snapshot.as_ref().map(Snapshot::path).unwrap_or_default() + &below)
    }

    pub(super) async fn survey(
        mut self,
        pattern: &Pattern,
        accident: &[Removal],
    ) -> Result<Inventory> {
        for removal in accident {
            self.add_removal(pattern, removal).await?;
        }
        let removed = self.inventory.items.0.iter().filter(|(_, item)| !item.is_parent);
        let root = common_ancestor(removed.map(|(path, _)| pattern.fixed_part(path)));
        self.inventory.root = root.to_owned();
        Ok(self.inventory)
    }

    async fn add_removal(&mut self, pattern: &Pattern, removal: &Removal) -> Result<()> {
        let Removal { txid, path, .. } = removal;
        if matches!(removal.change, Change::SnapshotDeleted(_)) {
            self.add_loss(path, *txid);
        } else if let Some(id) = self.history.find(path, txid.previous()) {
            Box::pin(self.add_matches(pattern, removal, id, path)).await?;
        }
        Ok(())
    }

    /// Adds what the pattern matches at or below a removed path.
    async fn add_matches(
        &mut self,
        pattern: &Pattern,
        removal: &Removal,
        id: InodeId,
        path: &str,
    ) -> Result<()> {
        let source = self.source(id, removal).await?;
        let is_old = self.history.inode(id).origin == Origin::Old;
        let is_match = pattern.relation(path) >= Relation::Inside;
        if is_match && source.is_none() && self.is_absent(id, removal).await? {
            return Ok(());
        } else if is_match {
            self.add_parents(removal, path).await?;
            return self.add_tree(removal, id, path, source).await;
        } else if source.is_none() && is_old {
            self.add_parents(removal, path).await?;
            self.add_loss(path, removal.txid);
        }
        let mut entries = self.entries(id, source.as_ref(), removal).await?;
        entries
            .retain(|(name, _)| pattern.relation(&format!("{path}/{name}")) != Relation::Outside);
        let literalness = |name: &str| pattern.literalness(&format!("{path}/{name}"));
        let most = entries.iter().map(|(name, _)| literalness(name)).max();
        for (name, child) in entries.iter().filter(|(name, _)| Some(literalness(name)) == most) {
            Box::pin(self.add_matches(pattern, removal, *child, &format!("{path}/{name}"))).await?;
        }
        Ok(())
    }

    /// Whether a view shows that an inode, which the history only assumes, did not exist.
    async fn is_absent(&self, id: InodeId, removal: &Removal) -> Result<bool> {
        let origin = self.history.inode(id).origin;
        let is_assumed = |view: &&View| {
            matches!(origin, Origin::Old | Origin::Uncertain)
                && (BEGINNING.next()..removal.txid).contains(&view.txid)
        };
        for location in
            self.views.iter().filter(is_assumed).filter_map(|view| self.locate(view, id))
        {
            if self.files.find(&location).await?.is_none() {
                return Ok(true);
            }
        }
        Ok(false)
    }

    fn add_loss(&mut self, path: &str, txid: TxId) {
        let item = Item {
            txid,
            is_parent: false,
            source: None,
            is_uncertain: false,
            remains: None,
            is_known_directory: false,
            is_movable: false,
        };
        self.inventory.items.0.insert(path.to_owned(), item);
    }

    async fn add_parents(&mut self, removal: &Removal, path: &str) -> Result<()> {
        for parent in lineage(split_path(path).0) {
            if !self.inventory.items.0.contains_key(parent)
                && let Some(id) = self.history.find(parent, removal.txid.previous())
            {
                let item = Item {
                    txid: removal.txid,
                    is_parent: true,
                    source: self.source(id, removal).await?,
                    is_uncertain: false,
                    remains: None,
                    is_known_directory: true,
                    is_movable: false,
                };
                self.inventory.items.0.insert(parent.to_owned(), item);
            }
        }
        Ok(())
    }

    /// Adds an inode with everything below it. If two operations have removed the same path, the
    /// earlier one counts.
    async fn add_tree(
        &mut self,
        removal: &Removal,
        id: InodeId,
        path: &str,
        source: Option<Source>,
    ) -> Result<()> {
        let is_taken = self.inventory.items.0.get(path).is_some_and(|item| !item.is_parent);
        if is_taken || !self.visited.insert(id) {
            return Ok(());
        }
        if self.unclear.contains(&id) {
            self.inventory.unclear_moves.push(path.to_owned());
            return Ok(());
        }
        for (name, child) in self.entries(id, source.as_ref(), removal).await? {
            let source = self.source(child, removal).await?;
            if source.is_some() || !self.is_absent(child, removal).await? {
                Box::pin(self.add_tree(removal, child, &format!("{path}/{name}"), source)).await?;
            }
        }
        let item = Item {
            txid: removal.txid,
            is_parent: false,
            is_uncertain: self.history.inode(id).origin == Origin::Uncertain,
            remains: if source.is_none() { self.remains(id, removal).await? } else { None },
            is_known_directory: self.history.inode(id).origin == Origin::NewDirectory,
            is_movable: self.is_movable(path, source.as_ref()).await?,
            source,
        };
        self.inventory.items.0.insert(path.to_owned(), item);
        Ok(())
    }

    /// Finds the target of a concatenation, or the oldest version of a file that was truncated.
    async fn remains(&self, id: InodeId, removal: &Removal) -> Result<Option<String>> {
        if let Change::Merged(_, target) = &removal.change {
            return Ok(Some(target.clone()));
        }
        let is_truncated = !self.history.inode(id).truncations.is_empty();
        for location in self
            .views
            .iter()
            .rev()
            .filter(|_| is_truncated)
            .filter_map(|view| self.locate(view, id))
        {
            if self.files.find(&location).await?.is_some_and(|status| status.length > 0) {
                return Ok(Some(location));
            }
        }
        Ok(None)
    }

    /// Whether a source is in the namespace, and contains only what belongs at `path`.
    async fn is_movable(&mut self, path: &str, source: Option<&Source>) -> Result<bool> {
        let Some(Source { location, status, snapshot: None, .. }) = source else {
            return Ok(false);
        };
        if !status.is_directory() {
            return Ok(true);
        }
        let mut is_movable = true;
        for name in self.files.list(location).await?.keys() {
            let entry = format!("{location}/{name}");
            let item = self.inventory.items.0.get(&format!("{path}/{name}"));
            let own =
                item.filter(|item| item.source.as_ref().is_some_and(|one| one.location == entry));
            is_movable &= own.is_some_and(|item| item.is_movable);
            if own.is_none() && location != path {
                self.inventory.newcomers.push(entry);
            }
        }
        Ok(is_movable)
    }

    /// Returns the entries that a directory had just before a removal.
    async fn entries(
        &mut self,
        id: InodeId,
        source: Option<&Source>,
        removal: &Removal,
    ) -> Result<Vec<(String, InodeId)>> {
        let mut names: BTreeSet<_> = self.history.names(id).cloned().collect();
        if let Some(source) = source.filter(|source| source.status.is_directory()) {
            names.extend(self.files.list(&source.location).await?.keys().cloned());
        }
        let before = removal.txid.previous();
        let entry = |name: String| self.history.entry(id, &name, before).map(|child| (name, child));
        Ok(names.into_iter().filter_map(entry).collect())
    }

    /// Finds the newest view that has the inode as it was before a removal, or at least its
    /// beginning.
    async fn source(&self, id: InodeId, removal: &Removal) -> Result<Option<Source>> {
        let inode = self.history.inode(id);
        for view in &self.views {
            let before = removal.txid.previous();
            let is_between =
                |txid: &TxId| view.txid.min(before) < *txid && *txid <= view.txid.max(before);
            let is_later = view.txid > before;
            if inode.truncations.iter().any(is_between) || is_later && self.unclear.contains(&id) {
                continue;
            }
            let Some(location) = self.locate(view, id) else { continue };
            let Some(status) = self.files.find(&location).await? else { continue };
            let is_unchecked = view.txid == BEGINNING;
            // A snapshot whose creation is not archived may also be newer than the archive.
            if is_unchecked && removal.at_ms.is_some_and(|at_ms| status.modification_time > at_ms) {
                continue;
            }
            let access = inode.access.iter().filter(|(txid, _)| !is_later && is_between(txid));
            let is_open =
                inode.origin == Origin::NewFile && !inode.writes.iter().any(|txid| *txid <= before);
            return Ok(Some(Source {
                location,
                status,
                snapshot: view.snapshot.clone(),
                later_access: access.map(|(_, change)| change.clone()).collect(),
                is_incomplete: !is_later && (is_open || inode.writes.iter().any(is_between)),
                has_later_changes: is_later
                    && inode
                        .writes
                        .iter()
                        .chain(inode.access.iter().map(|(txid, _)| txid))
                        .any(is_between),
                is_unchecked,
            }));
        }
        Ok(None)
    }
}
