//! Lists the newer files next to the recovered files, so that the operator can check the guess of
//! [`super::successors`]. The list decides nothing, and is still available after the recovery.

use std::collections::{BTreeMap, BTreeSet, HashSet};
use std::ops::RangeInclusive;

use anyhow::Result;
use hadoop_proto::internal::FileStatus;
use itertools::Itertools;

use super::arrival::Arrival;
use super::files::{Files, Listings};
use super::history::{History, InodeId, NOW, ROOT};
use super::inventory::Inventory;
use super::names::{
    REPLACED_PREFIX, STAGING_PREFIX, is_auxiliary, is_hidden, is_in_trash, is_marker,
    is_part_of_table, table_of,
};
use super::placement::Placement;
use super::steps::{Action, Step, Tree};
use super::survey::Surveyor;
use crate::backup::archive::{is_within, lineage, split_path};
use crate::types::TxId;

/// A longer pause between two files starts a new group, unless one job has written both files.
const GROUP_GAP_MS: u64 = 10_000;

#[derive(Debug)]
pub(crate) struct NewerFile {
    pub(crate) path: String,
    pub(crate) status: FileStatus,
    job: Option<InodeId>,
}

/// Files that were written together, and that all stay or all move aside.
pub(crate) struct NewerGroup<'a> {
    pub(crate) files: &'a [NewerFile],
    pub(crate) written_ms: RangeInclusive<u64>,
    pub(crate) stays: bool,
}

/// `files` must be in the order of writing.
pub(crate) fn group_newer(
    files: &[NewerFile],
    moves: impl Fn(&NewerFile) -> bool,
) -> Vec<NewerGroup<'_>> {
    let written_ms = |file: &NewerFile| file.status.modification_time;
    let groups = files.chunk_by(|one, next| {
        let gap_ms = written_ms(next) - written_ms(one);
        let is_batch = one.job == next.job && (one.job.is_some() || gap_ms <= GROUP_GAP_MS);
        moves(one) == moves(next) && (is_batch || gap_ms == 0)
    });
    let groups = groups.map(|files| NewerGroup {
        files,
        written_ms: written_ms(&files[0])..=written_ms(&files[files.len() - 1]),
        stays: !moves(&files[0]),
    });
    groups.collect()
}

/// Returns the steps that move the groups that do not stay. A file moves into a hidden directory
/// next to it, where the file keeps its encryption zone and the protection of its parents.
pub(crate) async fn steps_aside(
    files: &Listings<'_, impl Files>,
    groups: &[NewerGroup<'_>],
    label: &str,
) -> Result<Vec<Step>> {
    let mut steps = Vec::new();
    let mut parents = HashSet::new();
    for file in groups.iter().filter(|group| !group.stays).flat_map(|group| group.files) {
        let (parent, name) = split_path(&file.path);
        let hidden = format!("{parent}/{REPLACED_PREFIX}{label}");
        if parents.insert(parent) && files.find(&hidden).await?.is_none() {
            steps.push(Step::new(Action::CreateHidden, &hidden, parent, &hidden));
        }
        let to = match files.list(&hidden).await?.contains_key(name) {
            true => format!("{hidden}/{name}.{}", file.status.inode_id),
            false => format!("{hidden}/{name}"),
        };
        steps.push(Step::new(Action::Move, &file.path, &file.path, &to));
    }
    Ok(steps)
}

/// Returns the newer files in the order of writing.
pub(super) async fn list<F: Files>(
    surveyor: &Surveyor<'_, F>,
    inventory: &Inventory,
    placement: &Placement,
    moment: TxId,
) -> Result<Vec<NewerFile>> {
    let Surveyor { files, pattern, history, .. } = surveyor;
    let tree = Tree::new(files, inventory);
    let lost_ms = inventory.operations.iter().find_map(|removal| removal.at_ms);
    let lost_ms = lost_ms.unwrap_or_else(|| history.time_ms(moment));
    let mut baseline =
        Baseline { history, inventory, moment, lost_ms, directories: BTreeSet::new() };
    let mut file_parents = HashSet::new();
    for (path, _) in inventory.removed().filter(|(path, _)| tree.wanted.contains_key(path.as_str()))
    {
        let parent = split_path(path).0;
        let table = table_of(path);
        baseline.directories.extend(lineage(parent).filter(|it| it.len() >= table.len()));
        file_parents.extend((!tree.is_directory(path)).then_some(parent));
    }
    let moves = placement.steps.iter().filter(|step| step.action == Action::Move);
    let vacated: HashSet<_> = moves.map(|step| step.from.as_str()).collect();
    let mut found = guessed_files(files, placement).await?;
    let mut pending = baseline.directories.iter().map(|it| (*it).to_owned()).collect_vec();
    // The parent of a named directory may be large or unreadable, and has only other tables.
    pending.retain(|it| {
        let is_named = |child: &&str| pattern.is_exactly(child) && tree.is_directory(child);
        pattern.covers(it) || !tree.children(it).iter().all(is_named)
    });
    while let Some(directory) = pending.pop() {
        let gets_files = file_parents.contains(&*directory);
        let is_added = !baseline.directories.contains(&*directory);
        for (name, status) in files.list(&directory).await?.iter() {
            let path = format!("{directory}/{name}");
            if is_auxiliary(name) || is_marker(name, status) || tree.is_back(&path, status) {
                continue;
            }
            let is_newer = tree.wanted.contains_key(&*path) || baseline.is_newer(&path, status);
            if !status.is_directory() {
                if is_newer && (gets_files || pattern.covers(&path)) {
                    found.insert(path, status.clone());
                }
            } else if !baseline.directories.contains(&*path)
                && pattern.concerns(&path)
                && (inventory.removal_of(&path).is_some()
                    || is_added
                    || is_newer && (gets_files || is_part_of_table(&path)))
            {
                pending.push(path);
            }
        }
    }
    found.retain(|path, _| !lineage(path).any(|it| vacated.contains(it)));
    let newer = found.into_iter().map(|(path, status)| {
        let arrival = Arrival::of(history, history.known(&path, NOW), path, &status, lost_ms);
        NewerFile { path: arrival.path, status, job: arrival.job }
    });
    Ok(newer.sorted_by_key(|file| file.status.modification_time).collect())
}

/// Returns the files that may have replaced the lost files. A compaction writes before the loss.
async fn guessed_files(
    files: &Listings<'_, impl Files>,
    placement: &Placement,
) -> Result<BTreeMap<String, FileStatus>> {
    let exchanges = placement.swaps.iter().flat_map(|swap| &swap.replace);
    let mut found: BTreeMap<_, _> = exchanges.flat_map(|it| it.displaced.clone()).collect();
    for path in &placement.successors {
        found.extend(files.find(path).await?.map(|status| (path.clone(), status)));
    }
    Ok(found)
}

/// The state just before the loss.
struct Baseline<'a> {
    history: &'a History,
    inventory: &'a Inventory,
    moment: TxId,
    lost_ms: u64,
    /// The directories that get old entries back, and their ancestors up to the table.
    directories: BTreeSet<&'a str>,
}

impl Baseline<'_> {
    fn is_newer(&self, path: &str, status: &FileStatus) -> bool {
        let history = self.history;
        let is_recent = status.modification_time >= self.lost_ms;
        // The history lacks unarchived edits, and the edits of paths outside the pattern.
        let nearest = lineage(path).rev().find_map(|it| Some((it, history.known(it, NOW)?)));
        let (known, id) = nearest.unwrap_or(("", ROOT));
        let Some(old) = history.path_below(ROOT, id, self.moment) else {
            let first_write = history.inode(id).writes.first();
            let written = first_write.and_then(|(txid, _)| history.path_below(ROOT, id, *txid));
            let is_copy = written.is_some_and(|it| it.contains(STAGING_PREFIX));
            return is_recent || known == path && !is_copy;
        };
        let old = old + &path[known.len()..];
        let hidden_names = |path: &str| path.split('/').filter(|name| is_hidden(name)).count();
        let is_tidied = self.directories.contains(table_of(&old))
            && is_within(path, table_of(&old))
            && self.inventory.removal_of(path).is_none();
        let was_here = (table_of(&old) == table_of(path) || is_tidied)
            && !old.split('/').any(is_auxiliary)
            && hidden_names(&old) <= hidden_names(path);
        let inode = history.inode(id);
        let changes = inode.writes.iter().map(|(txid, _)| txid).chain(&inode.truncations);
        let is_unseen = known != path
            || inode.is_untouched()
            || changes.max().is_some_and(|txid| history.time_ms(*txid) < status.modification_time);
        is_unseen && is_recent || !(old == path || was_here || is_in_trash(&old))
    }
}
