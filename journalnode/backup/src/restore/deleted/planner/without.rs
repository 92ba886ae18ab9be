//! Finds the newer files of a restore that undoes deletions, and the renames that replace them.
//!
//! HDFS is stopped during a restore, so the archive takes its place. The recovered entries become
//! an [`Inventory`], all other entries become the present [`Files`], and the search is that of
//! `--deleted`.

use std::collections::{BTreeSet, HashSet};
use std::rc::Rc;

use anyhow::{Context, Result};
use hadoop_proto::client_protocol::FileStatus;
use itertools::Itertools;
use journalnode_log::editlog::operation::{Change, split_path};
use journalnode_log::types::TxId;

use super::files::{Files, Listings, Snapshot, Source};
use super::history::History;
use super::inventory::{Inventory, Item};
use super::losses::Amount;
use super::names::{
    REPLACED_PREFIX, is_auxiliary, is_hidden, is_marker, is_part_of_table, table_of,
};
use super::newer::NewerSearch;
use super::pattern::Pattern;
use super::placement::{Obstacle, Placement};
use super::removal::{Removal, RemovalKind};
use crate::archive::{
    Edit, Effect, Inode, MAX_NAME_BYTES, PathIndex, PathMap, RestorePlan, RestoredTree,
    UndoneDeletion, is_within, lineage,
};
use crate::input::glob::escape_glob;

/// What a restore puts next to the recovered files.
#[derive(Default)]
pub(crate) struct Mixture {
    /// The newer files and the jobs on which the operator has to decide.
    pub(crate) placement: Placement,
    /// A recovered file that may have replaced the data of an earlier deletion, and that deletion.
    pub(crate) second_version: Option<(String, TxId)>,
    /// The reason why the newer files cannot be listed.
    pub(crate) unchecked: Option<String>,
    /// Whether the edits show that there may be newer files, although they cannot be listed.
    has_unlisted_files: bool,
    index: PathIndex,
    /// The recovered entries whose names were reused, each with the path that it should have.
    hidden: Vec<(String, String)>,
}

/// An undone deletion whose files may be read by a query.
#[derive(Clone)]
struct Recovered<'a> {
    deletion: &'a UndoneDeletion,
    /// The path that the entry has if no name is in use.
    home: String,
}

/// The undone deletions by their restored paths. The value is `None` if the entry stays out of the
/// sight of queries, whatever the operator decides.
type RecoveredPaths<'a> = PathMap<Option<Recovered<'a>>>;

impl Mixture {
    pub(crate) async fn find(plan: &RestorePlan<'_>) -> Result<Self> {
        let tables = tables(&recovered_paths(&plan.undone, |_| false));
        if tables.is_empty() {
            return Ok(Self::default());
        }
        // The log of an Iceberg table is next to its data.
        let logs =
            tables.iter().filter_map(|it| Some(format!("{}/metadata", it.strip_suffix("/data")?)));
        let directories = tables.iter().cloned().chain(logs).collect_vec();
        let RestoredTree { index, mut edits } = plan.restored_tree(&directories).await?;
        if let Some(why) = index.failure {
            let has_unlisted_files = edits.iter().any(|edit| adds_to(edit, &tables));
            return Ok(Self { unchecked: Some(why), has_unlisted_files, ..Self::default() });
        }
        let recovered = recovered_paths(&plan.undone, |path| index.exists(path));
        let visible = || recovered.0.values().flatten();
        // A directory that was moved together with a recovered entry counts as always having been at
        // its last path, or all its other entries would seem to have arrived after the loss.
        let followed = visible().filter(|it| it.home != it.deletion.path);
        let parents: HashSet<_> = followed.flat_map(|it| lineage(split_path(&it.home).0)).collect();
        edits.retain(|edit| match &edit.effect {
            Effect::Changed(change) => {
                !change.paths().iter().any(|it| parents.contains(it.as_str()))
            }
            Effect::DirectoryMade(path) => !parents.contains(path.as_str()),
            _ => true,
        });
        let mut history = History::replay(&edits, &HashSet::new());
        let inventory = take_inventory(&index, &recovered, &mut history);
        let pattern = &Pattern::parse(&tables.iter().map(|it| escape_glob(it)).collect_vec())?;
        let present = Present { index: &index, recovered: &recovered };
        let files = &Listings::new(Some(&present));
        let search =
            NewerSearch { files, pattern, history: &history, inventory: &inventory, label: "" };
        let newer = search.run().await?;
        let placement = Placement {
            obstacles: newer.busy_directories.iter().cloned().map(Obstacle::Job).collect(),
            waiting: visible().map(|it| it.home.clone()).collect(),
            newer,
            ..Placement::default()
        };
        let second_version =
            inventory.second_version(pattern).map(|(path, loss)| (path.to_owned(), loss.txid));
        let hidden =
            visible().filter(|it| recovered.above(&it.deletion.restored_path).count() == 1);
        let hidden = hidden.map(|it| (it.deletion.restored_path.clone(), it.home.clone()));
        let hidden = hidden.filter(|(path, home)| path != home).collect();
        Ok(Self { placement, second_version, index, hidden, ..Self::default() })
    }

    /// Whether the restore must not begin until the operator has made a choice.
    pub(crate) fn needs_choice(&self) -> bool {
        self.placement.needs_choice() || self.has_unlisted_files
    }

    /// Returns the renames that hide the `replaced` files, and that give their names back to the
    /// recovered entries. Fails if a NameNode would refuse one of them.
    pub(crate) fn renames(&self, replaced: &BTreeSet<&str>) -> Result<Vec<(String, String)>> {
        let gives_way = |(path, inode): (&String, &Inode)| {
            let is_data = !inode.is_directory
                && !is_marker(split_path(path).1, &status(path, inode))
                && !path.split('/').any(is_auxiliary);
            !inode.is_snapshottable && (!is_data || replaced.contains(&**path))
        };
        let inodes = self.index.inodes();
        let returning = self.hidden.iter().filter(|(_, home)| inodes.within(home).all(gives_way));
        let mut returning = returning.filter(|_| !replaced.is_empty()).cloned().collect_vec();
        // An entry inside a replaced directory leaves together with that directory.
        let occupied = PathMap(returning.iter().map(|(_, home)| (home.clone(), ())).collect());
        returning.retain(|(path, _)| occupied.above(path).next().is_none());
        let homes = PathMap(returning.iter().map(|(_, home)| (home.clone(), ())).collect());
        let files = replaced.iter().copied().filter(|path| homes.above(path).next().is_none());
        let outgoing = files.chain(homes.0.keys().map(String::as_str));
        let outgoing = outgoing.filter_map(|path| inodes.0.get_key_value(path));
        let outgoing = outgoing.map(|(path, inode)| (path.clone(), replaced_path(path, inode)));
        let renames = outgoing.chain(returning).collect_vec();
        let mut index = self.index.clone();
        for (from, to) in &renames {
            index.rename(from, to).with_context(|| {
                format!(
                    "cannot move {from}; restore with --newer keep, and move the files afterwards"
                )
            })?;
        }
        Ok(renames)
    }
}

/// `exists` tells whether the restored namespace has a path.
fn recovered_paths<'a>(
    undone: &'a [UndoneDeletion],
    exists: impl Fn(&str) -> bool,
) -> RecoveredPaths<'a> {
    let mut recovered: RecoveredPaths<'a> =
        PathMap(undone.iter().map(|it| (it.restored_path.clone(), None)).collect());
    let mut homes = HashSet::new();
    for deletion in undone.iter().sorted_by_key(|it| it.restored_path.matches('/').count()) {
        let (parent, name) = (split_path(&deletion.restored_path).0, split_path(&deletion.path).1);
        let in_place = format!("{parent}/{name}");
        let home = match recovered.above(parent).next() {
            Some((_, None)) => continue,
            Some((outer, Some(it))) => format!("{}{}", it.home, &in_place[outer.len()..]),
            None => in_place.clone(),
        };
        // If several versions of a path come back, only one can have the name.
        let is_superseded = in_place != deletion.restored_path
            && (exists(&in_place) && recovered.above(&in_place).next().is_some()
                || !homes.insert(home.clone()));
        let is_out_of_sight = deletion.is_implied || deletion.is_moved_out;
        if !is_superseded && !is_out_of_sight && !home.split('/').any(is_auxiliary) {
            recovered.0.insert(deletion.restored_path.clone(), Some(Recovered { deletion, home }));
        }
    }
    recovered
}

/// Returns the directories that the operator would pass to `--deleted`.
///
/// A deleted directory is a whole table, unless it is a partition, has a number or a date in its
/// name as batches do, or was deleted together with a sibling. The root directory is no table.
fn tables(recovered: &RecoveredPaths<'_>) -> BTreeSet<String> {
    let all = || recovered.0.values().flatten();
    let homes = all().map(|it| &it.home).unique();
    let siblings = homes.counts_by(|home| split_path(home).0);
    let tables = all().filter_map(|Recovered { deletion, home }| {
        let (parent, name) = split_path(home);
        let is_number = |word: &str| word.starts_with(|c: char| c.is_ascii_digit());
        let is_table = deletion.is_directory
            && !is_part_of_table(home)
            && !name.split(['-', '_', '.']).any(is_number)
            && siblings[parent] == 1;
        let table = if is_table { home } else { table_of(home) };
        if table.is_empty() { lineage(home).nth(1) } else { Some(table) }
    });
    tables.map(str::to_owned).collect()
}

/// Returns the path at which an edit creates a file, or to which it moves an entry.
fn arrival(edit: &Edit) -> Option<&str> {
    match &edit.effect {
        Effect::Changed(
            Change::Created(path) | Change::Renamed(_, path) | Change::Replaced(_, path),
        ) => Some(path),
        _ => None,
    }
}

fn adds_to(edit: &Edit, tables: &BTreeSet<String>) -> bool {
    let is_related = |path, table| is_within(path, table) || is_within(table, path);
    arrival(edit).is_some_and(|path| tables.iter().any(|table| is_related(path, table)))
}

fn take_inventory(
    index: &PathIndex,
    recovered: &RecoveredPaths<'_>,
    history: &mut History,
) -> Inventory {
    let mut inventory = Inventory::default();
    for (path, inode) in &index.inodes().0 {
        let Some((top, Some(Recovered { deletion, home }))) = recovered.above(path).next() else {
            continue;
        };
        let (below, moment) = (&path[top.len()..], deletion.txid.previous());
        if below.split('/').any(is_auxiliary) {
            continue;
        }
        let home = format!("{home}{below}");
        // The length of a file that was deleted while it was open is not in the edit log.
        let has_data = !inode.is_directory && (inode.length > 0 || !is_hidden(split_path(&home).1));
        let id = history.find(&format!("{}{below}", deletion.path), moment);
        let item = Item {
            source: Some(Source { status: Rc::new(status(&home, inode)), ..Source::default() }),
            amount: Amount { files: has_data.into(), bytes: inode.length, ..Amount::default() },
            complete_since: id.map(|id| history.inode(id).placed_at(moment)),
            ..Item::default()
        };
        inventory.items.0.insert(home, item);
    }
    for Recovered { deletion, home } in
        recovered.0.values().flatten().sorted_by_key(|it| it.deletion.txid)
    {
        for parent in lineage(split_path(home).0).skip(1) {
            let item = || Item { is_parent: true, ..Item::default() };
            inventory.items.0.entry(parent.to_owned()).or_insert_with(item);
        }
        inventory.positions.0.insert(home.clone(), inventory.operations.len());
        inventory.operations.push(Removal {
            txid: deletion.txid,
            at_ms: deletion.at_ms,
            change: Change::Deleted(deletion.path.clone()),
            kind: RemovalKind::Deleted,
            path: home.clone(),
            moment: deletion.txid.previous(),
        });
    }
    inventory
}

/// Returns the hidden name of a replaced entry. The entry stays in its directory, so it keeps its
/// encryption zone and the protection of its parents.
fn replaced_path(path: &str, inode: &Inode) -> String {
    let (parent, name) = split_path(path);
    let name = format!("{REPLACED_PREFIX}{}-{name}", inode.id);
    format!("{parent}/{}", &name[..name.floor_char_boundary(MAX_NAME_BYTES)])
}

fn status(path: &str, inode: &Inode) -> FileStatus {
    FileStatus {
        file_type: if inode.is_directory { 1 } else { 2 },
        name: split_path(path).1.into(),
        length: inode.length,
        modification_time: inode.modified_ms,
        inode_id: inode.id,
        ..FileStatus::default()
    }
}

/// The restored namespace without the recovered entries.
struct Present<'a> {
    index: &'a PathIndex,
    recovered: &'a RecoveredPaths<'a>,
}

impl Present<'_> {
    fn status(&self, (path, inode): (&String, &Inode)) -> Option<FileStatus> {
        self.recovered.above(path).next().is_none().then(|| status(path, inode))
    }
}

impl Files for Present<'_> {
    async fn find(&self, path: &str) -> Result<Option<FileStatus>> {
        Ok(self.index.inodes().0.get_key_value(path).and_then(|entry| self.status(entry)))
    }

    async fn list(&self, directory: &str) -> Result<Vec<FileStatus>> {
        let entries = self.index.inodes().within(directory);
        let children =
            entries.filter(|(path, _)| !path.is_empty() && split_path(path).0 == directory);
        Ok(children.filter_map(|entry| self.status(entry)).collect())
    }

    async fn protects_like(&self, _: &str, _: &Source) -> Result<bool> {
        Ok(false)
    }

    async fn snapshots(&self, _: &[&str]) -> Result<Vec<Snapshot>> {
        Ok(Vec::new())
    }

    async fn is_zone_root(&self, directory: &str) -> Result<bool> {
        Ok(self.index.inodes().0.get(directory).is_some_and(|inode| inode.is_zone))
    }

    async fn are_closed(&self, files: &[&str]) -> Result<Vec<bool>> {
        Ok(vec![true; files.len()])
    }
}
