//! Decides how to undo each accidental deletion while keeping all later work.
//!
//! A deleted path is restored at its original location, unless a later operation needs that
//! location or removes an ancestor directory. In that case the deletion becomes a rename to
//! `recovered-TXID`.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use anyhow::{Result, ensure};

use crate::archive::operation::{Change, Meaning};
use crate::types::TxId;

/// A deletion that a restore undoes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct UndoneDeletion {
    pub(crate) txid: TxId,
    pub(crate) path: String,
    /// The path of the file or directory in the restored namespace.
    pub(crate) restored_path: String,
    /// Whether the deletion becomes a rename.
    pub(super) is_renamed: bool,
}

/// Tracks the operations from the first accidental deletion to the restore point.
pub(super) struct UndoPlanner<'a> {
    wanted: &'a [RangeInclusive<TxId>],
    deletions: Vec<(TxId, String, Destination)>,
    /// The deletions with no conflict so far: maps each deleted path to its index in `deletions`.
    in_place: BTreeMap<String, usize>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Destination {
    InPlace,
    Renamed,
    /// An ancestor directory was also deleted, and the deletion of the ancestor is undone too.
    Inside(usize),
}

impl<'a> UndoPlanner<'a> {
    pub(super) fn new(wanted: &'a [RangeInclusive<TxId>]) -> Self {
        Self { wanted, deletions: Vec::new(), in_place: BTreeMap::new() }
    }

    pub(super) fn observe(&mut self, txid: TxId, meaning: &Meaning) {
        match &meaning.change {
            Some(Change::Deleted(path))
                if self.wanted.iter().any(|range| range.contains(&txid)) =>
            {
                let index = self.deletions.len();
                self.settle_within(path, Destination::Inside(index));
                self.deletions.push((txid, path.clone(), Destination::InPlace));
                self.in_place.insert(path.clone(), index);
            }
            Some(Change::Deleted(path) | Change::Renamed(path, _)) => {
                self.settle_within(path, Destination::Renamed);
            }
            Some(Change::Replaced(from, to)) => {
                self.settle_within(from, Destination::Renamed);
                self.settle_within(to, Destination::Renamed);
            }
            _ => {}
        }
        if self.in_place.is_empty() {
            return;
        }
        for made in meaning.made.iter().chain(&meaning.made_inside) {
            let ends = made.match_indices('/').map(|(at, _)| at).chain([made.len()]);
            ends.for_each(|end| self.settle(&made[..end], Destination::Renamed));
        }
    }

    /// Returns the deletions in transaction order. Paths that cannot stay in place are moved to
    /// `directory`.
    pub(super) fn finish(self, directory: &str) -> Result<Vec<UndoneDeletion>> {
        for range in self.wanted {
            let from = self.deletions.partition_point(|(txid, ..)| txid < range.start());
            let (first, last) = (range.start(), range.end());
            let named = if first == last { first.to_string() } else { format!("{first}-{last}") };
            ensure!(
                self.deletions.get(from).is_some_and(|(txid, ..)| range.contains(txid)),
                "--without {named} does not match any deletion of a file or directory up to the \
                 restore point; use --deleted PATH to find the transaction that deleted a path"
            );
        }
        let mut undone: Vec<UndoneDeletion> = Vec::new();
        let count = self.deletions.len();
        for (txid, path, destination) in self.deletions.into_iter().rev() {
            let restored_path = match destination {
                Destination::InPlace => path.clone(),
                Destination::Renamed => {
                    format!("{}/recovered-{txid}", directory.trim_end_matches('/'))
                }
                Destination::Inside(index) => {
                    let outer = &undone[count - 1 - index];
                    format!("{}{}", outer.restored_path, &path[outer.path.len()..])
                }
            };
            let is_renamed = destination == Destination::Renamed;
            undone.push(UndoneDeletion { txid, path, restored_path, is_renamed });
        }
        undone.reverse();
        Ok(undone)
    }

    fn settle_within(&mut self, directory: &str, destination: Destination) {
        // `0` is the character after `/`.
        let below = self.in_place.range(format!("{directory}/")..format!("{directory}0"));
        let below: Vec<_> = below.map(|(path, _)| path.clone()).collect();
        below
            .iter()
            .map(String::as_str)
            .chain([directory])
            .for_each(|path| self.settle(path, destination));
    }

    fn settle(&mut self, path: &str, destination: Destination) {
        if let Some(index) = self.in_place.remove(path) {
            self.deletions[index].2 = destination;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Plans operations written like `rm /a`. Operations prefixed with `!` are undone.
    fn restored_paths(operations: &[&str]) -> Vec<String> {
        let numbered = || operations.iter().zip((1..).map(TxId));
        let wrong = numbered().filter(|(text, _)| text.starts_with('!'));
        let wanted: Vec<_> = wrong.map(|(_, txid)| txid..=txid).collect();
        let mut planner = UndoPlanner::new(&wanted);
        for (text, txid) in numbered() {
            let words: Vec<_> =
                text.trim_start_matches('!').split(' ').map(str::to_owned).collect();
            let (path, made) = (words[1].clone(), words.get(2).cloned());
            let (change, made) = match words[0].as_str() {
                "rm" => (Some(Change::Deleted(path)), None),
                "mv" => (made.clone().map(|to| Change::Renamed(path, to)), made),
                _ => (None, Some(path)),
            };
            let made_inside = words.get(3).cloned();
            planner.observe(txid, &Meaning { at_ms: None, change, made, made_inside });
        }
        planner.finish("/").unwrap().into_iter().map(|undone| undone.restored_path).collect()
    }

    #[test]
    fn undeleted_path_is_renamed_only_if_a_later_operation_conflicts() {
        for (operations, expected) in [
            (&["!rm /d/a", "mkdir /d/a2", "rm /d/b", "mv /d/c /d/e"][..], &["/d/a"][..]),
            (&["!rm /d/a", "!rm /d/b", "mkdir /d/b"], &["/d/a", "/recovered-2"]),
            (&["!rm /d/a", "rm /d"], &["/recovered-1"]),
            (&["!rm /d/a", "mv /d /e"], &["/recovered-1"]),
            (&["!rm /d/a", "mv /x /d/a"], &["/recovered-1"]),
            (&["!rm /d/a", "mv /x/a /d /d/a"], &["/recovered-1"]),
            (&["!rm /d/a", "!rm /d"], &["/d/a", "/d"]),
            (&["!rm /d/a", "!rm /d", "mkdir /d"], &["/recovered-2/a", "/recovered-2"]),
            (&["!rm /d", "mkdir /d", "!rm /d"], &["/recovered-1", "/d"]),
        ] {
            assert_eq!(restored_paths(operations), expected, "{operations:?}");
        }
    }
}
