//! Finds the files that a query would read together with the old files, and that may have replaced
//! those files. The edit log cannot tell a wrong reload from good work, so the operator decides.
//!
//! A file is newer if it was written, or entered its directory, after the newest lost file of that
//! directory. That may be before the loss, because a compaction writes before it deletes.

use std::collections::{BTreeMap, BTreeSet, HashSet};
use std::ops::RangeInclusive;
use std::rc::Rc;

use anyhow::Result;
use hadoop_proto::client_protocol::FileStatus;
use itertools::Itertools;
use journalnode_log::editlog::operation::split_path;
use journalnode_log::types::TxId;

use super::files::{Files, Listings};
use super::history::{BEGINNING, History, InodeId, NOW, ROOT};
use super::inventory::Inventory;
use super::names::{
    DELTA_LOG, ICEBERG_SUFFIX, REPLACED_PREFIX, digest, is_auxiliary, is_hidden, is_marker,
    is_part_of_table, is_pointer, is_scratch, job_directory, table_at, table_of,
};
use super::pattern::Pattern;
use super::steps::{Action, Step, Tree};
use crate::archive::lineage;

/// A longer pause between two files starts a new group, unless one job has written both files.
const GROUP_GAP_MS: u64 = 10_000;

const LIST_ID_LENGTH: usize = 6;

/// A group of newer files is named by the modification times of its first and last file.
pub(crate) type GroupName = RangeInclusive<u64>;

#[derive(Debug)]
pub(crate) struct NewerFile {
    pub(crate) path: String,
    pub(crate) status: Rc<FileStatus>,
    pub(crate) is_after_loss: bool,
    /// The scratch directory of the job that has delivered the file.
    job: Option<InodeId>,
}

#[derive(Debug, Default)]
pub(crate) struct Newer {
    /// The files in the order of writing.
    pub(crate) files: Vec<NewerFile>,
    /// The directories in which a job that has not committed yet may be replacing the lost files.
    pub(super) busy_directories: BTreeSet<String>,
    /// The modification times of the files that an earlier run has moved aside.
    displaced_ms: BTreeSet<u64>,
    /// The versions of those files, without the markers.
    displaced_versions: Vec<String>,
}

impl Newer {
    /// Returns the files that were written together, the oldest first.
    pub(crate) fn groups(&self) -> Vec<(GroupName, &[NewerFile])> {
        let written_ms = |file: &NewerFile| file.status.modification_time;
        let groups = self.files.chunk_by(|one, next| {
            let gap_ms = written_ms(next) - written_ms(one);
            let is_batch = one.job == next.job && (one.job.is_some() || gap_ms <= GROUP_GAP_MS);
            is_batch && one.is_after_loss == next.is_after_loss || gap_ms == 0
        });
        groups.map(|all| (written_ms(&all[0])..=written_ms(&all[all.len() - 1]), all)).collect()
    }

    /// Returns the paths of the files in these groups.
    pub(crate) fn select(&self, groups: &[GroupName]) -> BTreeSet<&str> {
        let files = groups.iter().flat_map(|group| self.files_of(group));
        files.map(|file| file.path.as_str()).collect()
    }

    fn files_of(&self, group: &GroupName) -> &[NewerFile] {
        let start = self.files.partition_point(|it| it.status.modification_time < *group.start());
        let rest = &self.files[start..];
        &rest[..rest.partition_point(|it| it.status.modification_time <= *group.end())]
    }

    /// Returns a short name for the set of newer files. The name changes if a file arrives, is closed
    /// or is deleted, but not if a file moves aside.
    pub(crate) fn list_id(&self) -> String {
        let present = self.files.iter().map(|file| version(&file.status));
        digest(&present.chain(self.displaced_versions.clone()).sorted().join(","))[..LIST_ID_LENGTH]
            .to_owned()
    }

    /// Whether a group has any file, in place or already moved aside.
    pub(crate) fn has_group(&self, group: &GroupName) -> bool {
        !self.files_of(group).is_empty() || self.displaced_ms.range(group.clone()).next().is_some()
    }

    /// Whether a file or a job has appeared since `earlier` was listed.
    pub(super) fn exceeds(&self, earlier: &Self) -> bool {
        let files = earlier.files.iter();
        let known: HashSet<_> = files.map(|file| (&file.path, version(&file.status))).collect();
        self.files.iter().any(|file| !known.contains(&(&file.path, version(&file.status))))
            || !self.busy_directories.is_subset(&earlier.busy_directories)
    }

    /// Leaves out the old files that the steps move back from where they are now.
    pub(super) fn omit_sources(&mut self, steps: &[Step]) {
        let moves = steps.iter().filter(|step| step.action == Action::Move);
        let sources: HashSet<_> = moves.map(|step| step.from.as_str()).collect();
        self.files.retain(|file| !lineage(&file.path).any(|it| sources.contains(it)));
    }
}

fn version(file: &FileStatus) -> String {
    format!("{} {}", file.inode_id, file.modification_time)
}

/// The newest lost file of a directory.
#[derive(Clone, Copy)]
struct Baseline {
    written_ms: u64,
    arrived: TxId,
    /// HDFS does not record when a directory was created, but inode IDs only grow.
    inode_id: u64,
    /// Whether the file is in the directory itself, and not further below.
    is_direct: bool,
}

impl Baseline {
    /// No rows can mix in a directory that gets only empty entries back.
    const NO_DATA: Self =
        Self { written_ms: u64::MAX, arrived: NOW, inode_id: u64::MAX, is_direct: false };
}

pub(super) struct NewerSearch<'a, F> {
    pub(super) files: &'a Listings<'a, F>,
    pub(super) pattern: &'a Pattern,
    pub(super) history: &'a History,
    pub(super) inventory: &'a Inventory,
    pub(super) label: &'a str,
}

impl<F: Files> NewerSearch<'_, F> {
    pub(super) async fn run(&self) -> Result<Newer> {
        let Self { files, pattern, inventory, .. } = *self;
        let (tree, baselines) = (Tree::new(files, inventory), self.baselines());
        let mut newer = Newer::default();
        let mut pending = Vec::new();
        for (&directory, &baseline) in &baselines {
            // The parent of a named table may be large or unreadable, and has only other tables.
            let is_named_table = |it: &&str| {
                pattern.is_exactly(it) && tree.is_directory(it) && !is_part_of_table(it)
            };
            if pattern.covers(directory) || !tree.children(directory).iter().all(is_named_table) {
                pending.push((directory.to_owned(), baseline));
            } else {
                self.add_displaced(directory, &mut newer).await?;
            }
        }
        let (mut found, mut has_old_log) = (BTreeMap::new(), BTreeMap::new());
        while let Some((directory, baseline)) = pending.pop() {
            let listing = files.list(&directory).await?;
            self.add_displaced(&directory, &mut newer).await?;
            let table = table_at(&directory);
            if !has_old_log.contains_key(table) {
                has_old_log.insert(table.to_owned(), self.has_old_log(&tree, table).await?);
            }
            if has_old_log[table] {
                continue;
            }
            let is_added = !baselines.contains_key(&*directory);
            for (name, status) in listing.iter() {
                let path = format!("{directory}/{name}");
                let is_recent = status.modification_time > baseline.written_ms;
                if is_scratch(name) && is_recent && !is_added {
                    let is_busy = self.may_overwrite(&path, status, &baselines).await?;
                    newer.busy_directories.extend(is_busy.then(|| directory.clone()));
                }
                if is_auxiliary(name) || is_marker(name, status) || tree.is_back(&path, status) {
                    continue;
                }
                let is_lost = inventory.removal_of(&path).is_some();
                let has_arrived = is_lost || self.arrival(&path).0 > baseline.arrived;
                if !status.is_directory() {
                    if (is_recent || has_arrived) && (baseline.is_direct || pattern.covers(&path)) {
                        found.insert(path, status.clone());
                    }
                } else if !baselines.contains_key(&*path) && pattern.concerns(&path) {
                    let is_new = has_arrived || status.inode_id > baseline.inode_id;
                    // A table may have a directory for each batch, so any named directory counts.
                    let is_read = baseline.is_direct
                        || pattern.covers(&path)
                        || is_part_of_table(&path)
                        || is_part_of_table(&directory);
                    pending.extend(
                        (is_lost || is_added || is_new && is_read).then_some((path, baseline)),
                    );
                }
            }
        }
        // A file that has the name of an old entry is in the way, whatever its age.
        for (&path, _) in tree.wanted.iter().sorted_by_key(|(path, _)| *path) {
            let present = files.find(path).await?.filter(|it| !it.is_directory());
            let name = split_path(path).1;
            let present = present.filter(|it| !tree.is_back(path, it) && !is_marker(name, it));
            found.extend(present.map(|status| (path.to_owned(), status)));
        }
        let files = found.into_iter().map(|(path, status)| self.describe(path, status));
        newer.files = files.sorted_by_key(|file| file.status.modification_time).collect();
        Ok(newer)
    }

    /// Returns the directories that get old entries back, and their ancestors up to the table.
    fn baselines(&self) -> BTreeMap<&str, Baseline> {
        let mut baselines = BTreeMap::<_, Baseline>::new();
        // A job writes its side files last, even after the output that replaces the other files.
        let is_side_file = |path: &str| is_hidden(split_path(path).1);
        for (path, item) in self.inventory.removed().sorted_by_key(|(path, _)| is_side_file(path)) {
            let Some((source, removal)) = item.source.as_ref().zip(self.inventory.removal_of(path))
            else {
                continue;
            };
            let id = self.history.known(path, removal.moment);
            let own = Baseline {
                written_ms: source.status.modification_time.min(removal.at_ms.unwrap_or(u64::MAX)),
                arrived: id.map_or(BEGINNING, |id| self.history.last_move(id, removal.moment).0),
                inode_id: source.status.inode_id,
                is_direct: false,
            };
            let parent = split_path(path).0;
            let top = table_of(&removal.path).len().min(table_of(path).len());
            for directory in lineage(parent).filter(|it| it.len() >= top) {
                let newest = baselines.entry(directory).or_insert(Baseline::NO_DATA);
                let is_direct = directory == parent;
                if !item.amount.has_data() || newest.is_direct && !is_direct {
                    continue;
                } else if newest.arrived != NOW && is_side_file(path) {
                    newest.is_direct |= is_direct;
                    continue;
                } else if newest.arrived == NOW || is_direct && !newest.is_direct {
                    *newest = Baseline { is_direct, ..own };
                }
                newest.written_ms = newest.written_ms.max(own.written_ms);
                newest.arrived = newest.arrived.max(own.arrived);
                newest.inode_id = newest.inode_id.max(own.inode_id);
            }
        }
        baselines
    }

    /// Returns the transaction that gave an entry its path, and the nearest inode that is known.
    fn arrival(&self, path: &str) -> (TxId, InodeId) {
        let id = lineage(path).rev().find_map(|it| self.history.known(it, NOW)).unwrap_or(ROOT);
        (self.history.last_move(id, NOW).0, id)
    }

    fn describe(&self, path: String, status: Rc<FileStatus>) -> NewerFile {
        let (arrived, id) = self.arrival(&path);
        let origin = self.history.path_below(ROOT, id, arrived.previous());
        let scratch = origin.as_deref().and_then(job_directory);
        let is_after_loss = self.inventory.operations.first().is_some_and(|first| {
            arrived > first.moment || first.at_ms.is_some_and(|it| status.modification_time >= it)
        });
        let job = scratch.and_then(|it| self.history.known(it, arrived.previous()));
        NewerFile { path, status, is_after_loss, job }
    }

    async fn add_displaced(&self, directory: &str, newer: &mut Newer) -> Result<()> {
        let top = format!("{directory}/{REPLACED_PREFIX}{}", self.label);
        let mut pending = Vec::from_iter(self.files.find(&top).await?.map(|_| top));
        while let Some(directory) = pending.pop() {
            for (name, status) in self.files.list(&directory).await?.iter() {
                if status.is_directory() {
                    pending.push(format!("{directory}/{name}"));
                } else {
                    newer.displaced_ms.insert(status.modification_time);
                    newer
                        .displaced_versions
                        .extend((!is_marker(name, status)).then(|| version(status)));
                }
            }
        }
        Ok(())
    }

    /// Whether a directory belongs to a Delta Lake or Iceberg table whose log has survived. That log
    /// decides which files a query reads, so no versions can mix.
    async fn has_old_log(&self, tree: &Tree<'_, F>, table: &str) -> Result<bool> {
        let mut logs = vec![(format!("{table}/{DELTA_LOG}"), "")];
        if let (parent, "data" | "metadata") = split_path(table) {
            logs.push((format!("{parent}/metadata"), ICEBERG_SUFFIX));
        }
        let moment = self.inventory.operations.first().map_or(NOW, |first| first.moment);
        for (log, suffix) in logs {
            let listing = self.files.list(&log).await?;
            let has_lost_name = |(name, status): (&String, &Rc<FileStatus>)| {
                let path = format!("{log}/{name}");
                tree.wanted.contains_key(&*path)
                    && !is_pointer(&path)
                    && !tree.is_back(&path, status)
            };
            if listing.keys().any(|name| name.ends_with(suffix)) {
                return Ok(self.inventory.removal_of(&log).is_none()
                    && self.history.known(&log, NOW) == self.history.known(&log, moment)
                    && !listing.iter().any(has_lost_name));
            }
        }
        Ok(false)
    }

    /// Whether the uncommitted output at `scratch` is meant for a directory that has lost data.
    async fn may_overwrite(
        &self,
        scratch: &str,
        status: &FileStatus,
        baselines: &BTreeMap<&str, Baseline>,
    ) -> Result<bool> {
        let output = split_path(scratch).0;
        if baselines[output].is_direct || self.inventory.removal_of(output).is_some() {
            // Impala keeps its empty scratch directory between jobs.
            return Ok(!status.is_directory() || !self.files.list(scratch).await?.is_empty());
        }
        let mut pending = vec![scratch.to_owned()];
        while let Some(directory) = pending.pop() {
            let listing = self.files.list(&directory).await?;
            for (name, _) in listing.iter().filter(|(_, status)| status.is_directory()) {
                if !name.contains('=') {
                    pending.push(format!("{directory}/{name}"));
                } else if baselines.contains_key(&*format!("{output}/{name}")) {
                    return Ok(true);
                }
            }
        }
        Ok(false)
    }
}
