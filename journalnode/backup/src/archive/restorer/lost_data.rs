//! Finds the paths that a restore brings back although their blocks were released afterwards.

use std::collections::{BTreeSet, HashSet};

use journalnode_log::editlog::Op;
use journalnode_log::editlog::operation::{Bookkeeping, Change, Meaning};

use super::paths::{PathIndex, PathMap};
use crate::archive::hdfs_path::lineage;
use crate::archive::reservation::is_hold_path;

/// Follows the edits after a restore point.
pub(super) struct LostData<'a> {
    /// The namespace at the restore point.
    index: &'a PathIndex,
    /// The paths whose content has changed since the restore point.
    origins: PathMap<Origin>,
    new_snapshots: HashSet<String>,
    lost: BTreeSet<String>,
}

enum Origin {
    /// The content had this path at the restore point.
    MovedFrom(String),
    NewDirectory,
    /// The path is unused, or has a new file.
    Vacated,
}

impl<'a> LostData<'a> {
    pub(super) fn new(index: &'a PathIndex) -> Self {
        Self {
            index,
            origins: PathMap::default(),
            new_snapshots: HashSet::new(),
            lost: BTreeSet::new(),
        }
    }

    pub(super) fn observe(&mut self, op: &Op) {
        let Meaning { change, made, .. } = Meaning::of(op).resolved(|path| self.is_directory(path));
        match change {
            Some(Change::Deleted(path)) => self.delete(&path),
            Some(Change::Created(path)) => self.overwrite(&path),
            Some(Change::Truncated(path)) => self.lost.extend(self.original(&path)),
            Some(Change::Renamed(from, to) | Change::Replaced(from, to)) => {
                self.overwrite(&to);
                self.rename(&from, &to);
            }
            // The blocks live as long as the target does, like the entries of a directory.
            Some(Change::Merged(paths, target)) => {
                paths
                    .iter()
                    .for_each(|path| self.rename(path, &format!("{target}/{}{path}", op.txid)));
            }
            Some(Change::SnapshotDeleted(path)) => {
                self.lost.extend((!self.new_snapshots.remove(&path)).then_some(path));
            }
            None => {
                self.origins.0.extend(made.map(|path| (path, Origin::NewDirectory)));
                if let Some(Bookkeeping::SnapshotCreated(path)) = Bookkeeping::of(op) {
                    self.new_snapshots.insert(path);
                }
            }
        }
    }

    /// Returns the affected paths as of the restore point, without those inside another such path.
    pub(super) fn into_paths(self) -> Vec<String> {
        let is_covered =
            |path: &str| lineage(path).rev().skip(1).any(|one| self.lost.contains(one));
        self.lost.iter().filter(|path| !is_covered(path) && !is_hold_path(path)).cloned().collect()
    }

    /// Returns the path that the content of `path` had at the restore point; `None` if it is new.
    fn original(&self, path: &str) -> Option<String> {
        let original = match self.origins.above(path).next() {
            Some((moved, Origin::MovedFrom(from))) => format!("{from}{}", &path[moved.len()..]),
            Some(_) => return None,
            None => path.to_owned(),
        };
        (self.index.failure.is_some() || self.index.exists(&original)).then_some(original)
    }

    fn is_directory(&self, path: &str) -> bool {
        path == "/"
            || matches!(self.origins.0.get(path), Some(Origin::NewDirectory))
            || self.original(path).is_some_and(|original| self.index.is_directory(&original))
    }

    fn overwrite(&mut self, path: &str) {
        if self.index.failure.is_none() {
            self.delete(path);
        } else if self.original(path).is_some() {
            self.origins.0.insert(path.to_owned(), Origin::Vacated);
        }
    }

    fn delete(&mut self, path: &str) {
        self.lost.extend(self.original(path));
        for (_, origin) in self.origins.delete(path) {
            if let Origin::MovedFrom(original) = origin {
                self.lost.insert(original);
            }
        }
        self.mark_vacated(path);
    }

    fn rename(&mut self, from: &str, to: &str) {
        let original = self.original(from);
        self.origins.rename(from, to);
        self.origins.0.extend(original.map(|path| (to.to_owned(), Origin::MovedFrom(path))));
        self.mark_vacated(from);
    }

    fn mark_vacated(&mut self, path: &str) {
        if self.original(path).is_some() {
            self.origins.0.insert(path.to_owned(), Origin::Vacated);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::archive::tests::script;

    #[test]
    fn only_content_of_the_restore_point_is_reported_and_under_its_old_name() {
        let mut index = PathIndex::empty();
        for op in script("mkdir /t; mkdir /t/a; mkdir /t/b; mkdir /old") {
            index.apply(&op);
        }
        for (text, expected) in [
            ("put /t/new; mv /t/new /t/newer; rm /t/newer; mkdir /tmp; rm /tmp", ""),
            ("mv /t /u; mkdir /t; put /t/a; rm /t", ""),
            ("rm /t/a; rm /t", "/t"),
            ("put /t/a; put /t/c; replace /t/c /t/b", "/t/a /t/b"),
            ("mv /t /u; rm /u/b", "/t/b"),
            ("mv /t/a /old; mv /t/b /old; rm /old/a", "/t/a"),
            ("mkdir /trash; mv /t/a /trash; mv /t/b /trash/b; mv /trash /1; rm /1", "/t/a /t/b"),
        ] {
            let mut lost = LostData::new(&index);
            script(text).iter().for_each(|op| lost.observe(op));
            assert_eq!(lost.into_paths().join(" "), expected, "{text}");
        }
    }
}
