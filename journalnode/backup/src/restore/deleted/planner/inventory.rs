//! The removed files and directories, each with the source from which it can come back.

use std::collections::{HashMap, HashSet};

use hadoop_proto::client_protocol::FileStatus;
use itertools::Itertools;
use journalnode_log::editlog::operation::{Change, split_path};
use journalnode_log::types::TxId;

use super::files::Source;
use super::losses::{Amount, ROW_GAP_MS};
use super::names::{is_auxiliary, is_hidden, table_of};
use super::pattern::Pattern;
use super::removal::Removal;
use crate::archive::{PathMap, lineage};

#[derive(Clone, Debug, Default)]
pub(crate) struct Item {
    /// Whether the entry is only needed as an ancestor of what was removed.
    pub(crate) is_parent: bool,
    pub(crate) source: Option<Source>,
    /// The data of the entry itself, without the entries of a directory.
    pub(crate) amount: Amount,
    /// Whether the entry may not have existed. The edit log does not show whether a new file has
    /// overwritten an old one.
    pub(crate) is_uncertain: bool,
    /// For a file without a source, a file that has some of its data.
    pub(crate) remains: Option<String>,
    /// Whether `remains` may be a copy that an earlier run has made.
    pub(crate) may_have_copy: bool,
    /// Whether the source is in the namespace and has gained nothing, so that it can be moved back.
    pub(super) is_movable: bool,
    /// The HDFS inode ID of the file's recovered copy, if that copy has been appended to since.
    pub(super) appended_copy: Option<u64>,
    /// The transaction that put the entry into its directory.
    pub(super) complete_since: Option<TxId>,
}

impl Item {
    /// Whether `found` is this file, or its copy.
    pub(super) fn is_same_file(&self, found: &FileStatus) -> bool {
        let Some(Source { status, .. }) = &self.source else { return false };
        // A copy has the modification time of its source, to the millisecond. The listed length
        // of a source that was open for writing is too small.
        let is_copy = found.length >= status.length
            && (found.modification_time == status.modification_time
                || self.appended_copy == Some(found.inode_id));
        is_copy && !found.is_directory() && !status.is_directory()
    }
}

#[derive(Debug, Default)]
pub(crate) struct Inventory {
    pub(crate) items: PathMap<Item>,
    /// The operations that have removed the items, in transaction order.
    pub(crate) operations: Vec<Removal>,
    /// The position in `operations` for each removed path.
    pub(super) positions: PathMap<usize>,
    /// The uncommitted output of jobs, which does not come back.
    pub(crate) scratch: Vec<String>,
    /// The new files that may have overwritten older files, for which there is no evidence.
    pub(crate) unchecked: Vec<String>,
    /// The directories of which only the entries that an earlier run has copied are known.
    pub(crate) unlisted: Vec<String>,
    /// The paths that a rename of Hadoop 2 may have taken to either of two places.
    pub(crate) unclear_moves: Vec<String>,
}

impl Inventory {
    /// Returns the items without the mere ancestors.
    pub(crate) fn removed(&self) -> impl Iterator<Item = (&String, &Item)> {
        self.items.0.iter().filter(|(_, item)| !item.is_parent)
    }

    pub(crate) fn amount(&self, path: &str) -> Amount {
        self.items.within(path).map(|(_, item)| item.amount).sum()
    }

    /// Returns the totals from which both a row's verdict and the exit status follow.
    pub(crate) fn verdict(&self) -> Amount {
        let mut amount = self.amount("");
        amount.unknown_paths += self.unclear_moves.len();
        amount.missing_paths = self.count_missing();
        let unchecked = self.paths_with(|source| source.is_unchecked || source.may_be_incomplete);
        amount.unchecked_paths = unchecked.count() + self.unlisted.len();
        amount
    }

    /// Returns the topmost ancestors that were moved after the loss, with their present paths.
    pub(crate) fn moved_parents(&self) -> PathMap<&str> {
        let sources = self.operations.iter().filter_map(|removal| match &removal.change {
            Change::Renamed(from, _) | Change::Replaced(from, _) => {
                Some(from.trim_end_matches('/'))
            }
            _ => None,
        });
        let own_moves: HashSet<_> = sources.collect();
        let mut moved = PathMap::default();
        for (path, item) in self.items.0.iter().filter(|(_, item)| item.is_parent) {
            if let Some(Source { location, snapshot: None, .. }) = &item.source
                && location != path
                && !location.split('/').any(is_auxiliary)
                && moved.above(path).next().is_none()
                && !lineage(path).any(|it| own_moves.contains(it))
            {
                moved.0.insert(path.clone(), location.as_str());
            }
        }
        moved
    }

    /// Returns the operation that has removed `path` or its nearest ancestor.
    pub(super) fn removal_of(&self, path: &str) -> Option<&Removal> {
        self.positions.above(path).next().map(|(_, position)| &self.operations[*position])
    }

    /// Returns a file that may have replaced the data of an earlier loss, and that loss.
    pub(crate) fn second_version(&self, pattern: &Pattern) -> Option<(&str, &Removal)> {
        self.find_reloaded().or_else(|| self.find_compacted(|directory| directory)).or_else(|| {
            self.find_compacted(|it| lineage(it).find(|top| pattern.covers(top)).unwrap_or(it))
        })
    }

    fn recoverable_files(&self) -> impl Iterator<Item = (&str, &Source)> {
        let files = self.removed().filter(|(_, item)| item.amount.has_data());
        files.filter_map(|(path, item)| Some((path.as_str(), item.source.as_ref()?)))
    }

    /// Finds a file that arrived after another loss in its table.
    fn find_reloaded(&self) -> Option<(&str, &Removal)> {
        let (mut by_table, mut by_path) = (HashMap::new(), HashMap::new());
        for loss in self.operations.iter().filter(|it| self.amount(&it.path).has_data()) {
            by_table.entry(table_of(&loss.path)).or_insert(loss);
            by_path.entry(loss.path.as_str()).or_insert(loss);
        }
        self.recoverable_files().find_map(|(path, _)| {
            let arrived = self.items.above(path).filter_map(|(_, it)| it.complete_since).max()?;
            let losses = lineage(path).flat_map(|it| [by_path.get(it), by_table.get(it)]);
            Some((path, *losses.flatten().find(|loss| loss.txid < arrived)?))
        })
    }

    /// Finds a file that is newer than all files that were lost before a pause. Only the files of
    /// directories with the same `scope` are compared.
    fn find_compacted(&self, scope: impl Fn(&str) -> &str) -> Option<(&str, &Removal)> {
        let is_pause = |one: &Removal, next: &Removal| {
            let times = one.at_ms.zip(next.at_ms).filter(|_| one.moment < next.moment);
            times.is_some_and(|(one_ms, next_ms)| next_ms > one_ms + ROW_GAP_MS)
        };
        let bursts = self.operations.chunk_by(|one, next| !is_pause(one, next));
        let starts = bursts.map(|burst| burst[0].txid).collect_vec();
        let files = self.recoverable_files().filter_map(|(path, source)| {
            // A job writes its side files last, even after the output that replaces the other files.
            let (parent, name) = split_path(path);
            let loss = self.removal_of(path).filter(|_| !is_hidden(name))?;
            let burst = starts.partition_point(|start| *start <= loss.txid);
            Some(((scope(parent), burst), source.status.modification_time, path, loss))
        });
        let newest =
            files.into_grouping_map_by(|(key, ..)| *key).max_by_key(|_, (_, at_ms, ..)| *at_ms);
        let mut pairs = newest.into_values().sorted_by_key(|(key, ..)| *key).tuple_windows();
        pairs.find_map(|((earlier, earlier_ms, _, loss), (later, later_ms, path, _))| {
            (later.0 == earlier.0 && later_ms > earlier_ms).then_some((path, loss))
        })
    }

    /// Returns the entries that cannot be recovered. A directory stands for all that it contained,
    /// except for what has a source.
    pub(crate) fn losses(&self) -> impl Iterator<Item = (&String, &Item)> {
        self.removed().filter(|(path, item)| {
            let is_leaf = || self.items.within(path).nth(1).is_none();
            item.source.is_none() && (item.amount.has_data() || is_leaf())
        })
    }

    /// Returns the number of paths that do not come back as they were, or that may not.
    pub(crate) fn count_missing(&self) -> usize {
        let incomplete = self.paths_with(|source| source.is_incomplete);
        self.losses().count() + incomplete.count() + self.unclear_moves.len()
    }

    pub(crate) fn paths_with(&self, has: fn(&Source) -> bool) -> impl Iterator<Item = &String> {
        let items = self.removed().filter(move |(_, item)| item.source.as_ref().is_some_and(has));
        items.map(|(path, _)| path)
    }
}
