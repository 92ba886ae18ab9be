//! Values that are attached to paths, and that follow renames and deletions.

use std::collections::BTreeMap;
use std::ops::Range;

use crate::archive::hdfs_path::lineage;

/// A map from absolute paths to values. The root directory is the empty string.
#[derive(Clone, Debug)]
pub(crate) struct PathMap<V>(pub(crate) BTreeMap<String, V>);

impl<V> Default for PathMap<V> {
    fn default() -> Self {
        Self(BTreeMap::new())
    }
}

impl<V> PathMap<V> {
    /// Returns the entries at and below `path`.
    pub(crate) fn within(&self, path: &str) -> impl Iterator<Item = (&String, &V)> {
        self.0.get_key_value(path).into_iter().chain(self.0.range(descendants(path)))
    }

    /// Returns the entries at and above `path`, the nearest first.
    pub(crate) fn above(&self, path: &str) -> impl Iterator<Item = (&String, &V)> {
        lineage(path).rev().filter_map(|ancestor| self.0.get_key_value(ancestor))
    }

    /// Removes and returns the entries at and below `path`.
    pub(crate) fn delete(&mut self, path: &str) -> Vec<(String, V)> {
        let own = self.0.remove_entry(path);
        own.into_iter().chain(self.0.extract_if(descendants(path), |_, _| true)).collect()
    }

    /// Moves the entries at and below `from`.
    pub(crate) fn rename(&mut self, from: &str, to: &str) {
        for (path, value) in self.delete(from) {
            self.0.insert(format!("{to}{}", &path[from.len()..]), value);
        }
    }
}

fn descendants(directory: &str) -> Range<String> {
    // `0` is the character after `/`.
    format!("{directory}/")..format!("{directory}0")
}
