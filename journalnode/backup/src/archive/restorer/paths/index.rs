//! The part of a namespace that a restore has to know, and the NameNode's rules for a rename.

use std::collections::HashSet;
use std::hash::{DefaultHasher, Hasher};

use anyhow::{Result, ensure};
use journalnode_log::editlog::Op;
use journalnode_log::editlog::opcodes::{ADD, CLOSE, CONCAT_DELETE, MKDIR, TIMES, TRUNCATE};
use journalnode_log::editlog::operation::{Bookkeeping, Change, Meaning, opcode, split_path};
use journalnode_log::types::TxId;

use super::image::{Inode, read_tree};
use super::map::PathMap;
use crate::archive::catalog::Image;
use crate::archive::hdfs_path::is_within;
use crate::archive::restorer::file_fields::FileFields;
use crate::archive::store::is_damage;
use crate::archive::timeline::Timeline;

/// Selects inodes by name, so that an index grows with the edits and not with the namespace.
#[derive(Clone, Debug, Default)]
pub(crate) struct NameFilter {
    hashes: HashSet<u64>,
    pub(crate) has_all_directories: bool,
    /// The paths below which every entry is selected, with its size and its modification time.
    subtrees: PathMap<()>,
}

impl NameFilter {
    /// Selects a path and its ancestors.
    pub(crate) fn add(&mut self, path: &str) {
        self.hashes.extend(path.split('/').map(|name| hash(name.as_bytes())));
    }

    /// Selects a path, its ancestors and everything below it.
    pub(crate) fn add_subtree(&mut self, path: &str) {
        if !self.is_in_subtree(path) {
            self.add(path);
            self.subtrees.0.insert(path.to_owned(), ());
        }
    }

    fn is_in_subtree(&self, path: &str) -> bool {
        self.subtrees.above(path).next().is_some()
    }

    /// Selects the entries that a rename moves into a subtree, under their earlier paths.
    fn add_origins(&mut self, from: &str, to: &str) {
        if self.is_in_subtree(to) {
            return self.add_subtree(from);
        }
        let moved =
            self.subtrees.within(to).map(|(path, ())| format!("{from}{}", &path[to.len()..]));
        moved.collect::<Vec<_>>().iter().for_each(|path| self.add_subtree(path));
    }

    fn selects(&self, name: &[u8], is_directory: bool) -> bool {
        is_directory && self.has_all_directories || self.hashes.contains(&hash(name))
    }
}

fn hash(name: &[u8]) -> u64 {
    let mut hasher = DefaultHasher::new();
    hasher.write(name);
    hasher.finish()
}

/// The selected paths that exist at one transaction.
#[derive(Clone, Debug, Default)]
pub(crate) struct PathIndex {
    inodes: PathMap<Inode>,
    filter: NameFilter,
    /// The reason why the fsimage could not be read. The index then knows no path.
    pub(crate) failure: Option<String>,
}

impl PathIndex {
    /// Reads the paths of an fsimage. The edits up to `last` can be applied afterwards.
    pub(crate) async fn load(
        timeline: &Timeline,
        image: &Image,
        last: TxId,
        mut filter: NameFilter,
    ) -> Result<Self> {
        // A selected path may have had other names in the fsimage.
        let mut renames = Vec::new();
        let select_renamed = |op: &Op| {
            let Meaning { change, made_inside, .. } = Meaning::of(op);
            if let Some(Change::Renamed(from, to) | Change::Replaced(from, to)) = change {
                filter.add(&from);
                filter.add(&to);
                if !filter.subtrees.0.is_empty() {
                    renames
                        .extend(made_inside.into_iter().chain([to]).map(|to| (from.clone(), to)));
                }
            }
        };
        timeline.scan(image.txid.next()..=last, select_renamed).await?;
        renames.into_iter().rev().for_each(|(from, to)| filter.add_origins(&from, &to));
        let selects = |name: &[u8], is_directory| filter.selects(name, is_directory);
        match read_tree(&timeline.store, image, selects, &filter.subtrees).await {
            Ok(inodes) => Ok(Self { inodes, filter, failure: None }),
            Err(error) if is_damage(&error) => {
                Ok(Self { inodes: PathMap::default(), filter, failure: Some(format!("{error:#}")) })
            }
            Err(error) => Err(error),
        }
    }

    /// Returns an empty namespace in which every directory is tracked.
    #[cfg(test)]
    pub(crate) fn empty() -> Self {
        let mut index = Self::default();
        index.filter.has_all_directories = true;
        index.inodes.0.insert(String::new(), Inode { is_directory: true, ..Inode::default() });
        index
    }

    pub(crate) fn inodes(&self) -> &PathMap<Inode> {
        &self.inodes
    }

    /// Whether a path is in a selected subtree, or above one.
    pub(crate) fn follows(&self, path: &str) -> bool {
        self.filter.is_in_subtree(path) || self.filter.subtrees.within(path).next().is_some()
    }

    pub(crate) fn exists(&self, path: &str) -> bool {
        self.inodes.0.contains_key(path)
    }

    pub(crate) fn is_directory(&self, path: &str) -> bool {
        self.inodes.0.get(path.trim_end_matches('/')).is_some_and(|inode| inode.is_directory)
    }

    /// Decodes the next operation, with the exact target of a rename if that can be determined.
    pub(crate) fn decode(&self, op: &Op) -> Meaning {
        match self.failure {
            None => Meaning::of(op).resolved(|path| self.is_directory(path)),
            Some(_) => Meaning::of(op),
        }
    }

    /// Applies the next operation, and returns the result of [`Self::decode`].
    pub(crate) fn apply(&mut self, op: &Op) -> Meaning {
        let meaning = self.decode(op);
        match (&meaning.change, &meaning.made) {
            (Some(Change::Deleted(path)), _) => drop(self.inodes.delete(path)),
            (Some(Change::Renamed(from, to) | Change::Replaced(from, to)), _) => {
                self.inodes.rename(from, to);
            }
            (Some(Change::Merged(paths, target)), _) => {
                let merged = paths.iter().filter_map(|path| self.inodes.0.remove(path));
                let length = merged.map(|inode| inode.length).fold(0, u64::saturating_add);
                self.update(target, |inode| inode.length = inode.length.saturating_add(length));
            }
            (change, Some(path)) => {
                let ((parent, name), is_directory) = (split_path(path), change.is_none());
                let is_selected = self.filter.selects(name.as_bytes(), is_directory)
                    || self.filter.is_in_subtree(path);
                if is_selected && self.exists(parent) {
                    self.inodes.0.insert(path.clone(), Inode { is_directory, ..Inode::default() });
                }
            }
            _ => match Bookkeeping::of(op) {
                Some(Bookkeeping::ZoneSet(path, zone)) => {
                    self.update(&path, |inode| inode.set_zone(&zone));
                }
                Some(Bookkeeping::SnapshottableSet(path, is_allowed)) => {
                    self.update(&path, |inode| inode.is_snapshottable = is_allowed);
                }
                _ => {}
            },
        }
        if !self.filter.subtrees.0.is_empty() {
            self.update_status(op, &meaning);
        }
        meaning
    }

    fn update_status(&mut self, op: &Op, meaning: &Meaning) {
        if let Some((path, at_ms)) = meaning.made.as_ref().zip(meaning.at_ms) {
            self.update(split_path(path).0, |parent| parent.modified_ms = at_ms);
        }
        if matches!(opcode(op), ADD | CLOSE | CONCAT_DELETE | MKDIR | TIMES | TRUNCATE)
            && let FileFields { path: Some(path), inode_id, modified_ms, length, .. } =
                FileFields::of(op)
        {
            self.update(&path.to_str(), |inode| {
                inode.id = inode_id.unwrap_or(inode.id);
                inode.modified_ms = modified_ms.unwrap_or(inode.modified_ms);
                inode.length = length.unwrap_or(inode.length);
            });
        }
    }

    /// Performs a rename, unless a NameNode would refuse it.
    pub(crate) fn rename(&mut self, from: &str, to: &str) -> Result<()> {
        ensure!(self.exists(from), "{from} does not exist");
        self.check_rename(from, to)?;
        self.inodes.rename(from, to);
        Ok(())
    }

    fn update(&mut self, path: &str, change: impl FnMut(&mut Inode)) {
        self.inodes.0.get_mut(path.trim_end_matches('/')).into_iter().for_each(change);
    }

    /// Fails if a NameNode would refuse to replay this rename. A replay ignores permissions and
    /// quotas.
    pub(crate) fn check_rename(&self, from: &str, to: &str) -> Result<()> {
        let parent = split_path(to).0;
        ensure!(self.is_directory(parent), "the directory {parent} did not exist at that time");
        ensure!(!is_within(to, from), "{parent} is inside {from}");
        ensure!(!self.exists(to), "{to} already exists");
        let zone = |path| self.inodes.above(split_path(path).0).find(|(_, inode)| inode.is_zone);
        ensure!(zone(from) == zone(to), "{from} and {to} are not in the same encryption zone");
        ensure!(
            !zone(from).is_some_and(|(_, inode)| inode.is_reencrypting),
            "the encryption zone of {from} was being re-encrypted, which forbids renames"
        );
        self.check_nesting(from, to)
    }

    /// Fails if this rename would put a snapshottable directory below another one.
    pub(crate) fn check_nesting(&self, from: &str, to: &str) -> Result<()> {
        let is_snapshottable = |(_, inode): (_, &Inode)| inode.is_snapshottable;
        ensure!(
            !(self.inodes.above(split_path(to).0).any(is_snapshottable)
                && self.inodes.within(from).any(is_snapshottable)),
            "moving {from} to {to} would nest snapshottable directories"
        );
        Ok(())
    }
}
