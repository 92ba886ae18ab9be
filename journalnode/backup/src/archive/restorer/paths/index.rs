//! The part of a namespace that a restore has to know, and the NameNode's rules for a rename.

use std::collections::HashSet;
use std::hash::{DefaultHasher, Hasher};

use anyhow::{Result, ensure};
use journalnode_log::editlog::Op;
use journalnode_log::editlog::operation::{Bookkeeping, Change, Meaning, split_path};
use journalnode_log::types::TxId;

use super::image::{Inode, read_tree};
use super::map::PathMap;
use crate::archive::catalog::Image;
use crate::archive::hdfs_path::is_within;
use crate::archive::store::is_damage;
use crate::archive::timeline::Timeline;

/// Selects inodes by name, so that an index grows with the edits and not with the namespace.
#[derive(Clone, Debug, Default)]
pub(crate) struct NameFilter {
    hashes: HashSet<u64>,
    pub(crate) has_all_directories: bool,
}

impl NameFilter {
    /// Selects a path and its ancestors.
    pub(crate) fn add(&mut self, path: &str) {
        self.hashes.extend(path.split('/').map(|name| hash(name.as_bytes())));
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
        let select_renamed = |op: &Op| {
            if let Some(Change::Renamed(from, to) | Change::Replaced(from, to)) =
                Meaning::of(op).change
            {
                filter.add(&from);
                filter.add(&to);
            }
        };
        timeline.scan(image.txid.next()..=last, select_renamed).await?;
        match read_tree(&timeline.store, image, |name, is_directory| {
            filter.selects(name, is_directory)
        })
        .await
        {
            Ok(inodes) => Ok(Self { inodes, filter, failure: None }),
            Err(error) if is_damage(&error) => {
                Ok(Self { failure: Some(format!("{error:#}")), ..Self::default() })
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
            (Some(Change::Merged(paths, _)), _) => {
                paths.iter().for_each(|path| drop(self.inodes.delete(path)));
            }
            (change, Some(path)) => {
                let ((parent, name), is_directory) = (split_path(path), change.is_none());
                if self.exists(parent) && self.filter.selects(name.as_bytes(), is_directory) {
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
        meaning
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
