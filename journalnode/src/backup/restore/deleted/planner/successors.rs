//! Finds the files that may have taken the place of lost files. All other files are later work.
//!
//! An overwrite empties a directory and fills it again, so the successors are the output of the
//! first job that has refilled an emptied directory. A compaction writes its output first. In a
//! table with a log, the log decides which files a query reads, so only a new log is a successor.

use std::collections::{BTreeMap, BTreeSet, HashSet};

use anyhow::Result;
use itertools::Itertools;

use super::arrival::Arrival;
use super::files::{Files, Listings};
use super::history::{BEGINNING, NOW, Origin, ROOT};
use super::inventory::Inventory;
use super::names::{
    COMMITTER_SCRATCH, DELTA_LOG, ICEBERG_SUFFIX, RECOVERED_PREFIX, REPLACED_PREFIX, is_auxiliary,
    is_hidden, is_marker, is_part_of_table, is_pointer, is_scratch, table_at, table_of,
};
use super::removal::RemovalKind;
use super::steps::Tree;
use super::survey::Surveyor;
use crate::backup::archive::{PathMap, is_within, lineage, split_path};
use crate::types::TxId;

/// The longest pause between two steps of one overwrite.
const STEP_GAP_MS: u64 = 10_000;

/// The longest pause between two steps of a rewrite that is made by hand.
const REWRITE_GAP_MS: u64 = 300_000;

#[derive(Default)]
pub(super) struct Successors {
    pub(super) files: BTreeSet<String>,
    /// The last transaction before the first of the files arrived.
    pub(super) moment: Option<TxId>,
    /// Whether the job that wrote the files has also made the deletion.
    pub(super) is_overwrite: bool,
    /// Whether some of the files arrived before the loss.
    pub(super) is_compaction: bool,
    /// Whether a job that has not committed yet may be overwriting the lost files.
    pub(super) has_pending_job: bool,
}

/// A directory that was lost, or that has lost entries.
struct Vacancy {
    is_whole: bool,
    /// The last transaction before the first removal.
    moment: TxId,
    /// The last removal, and its time.
    last: TxId,
    lost_ms: u64,
    /// The transaction after which all lost files were in place.
    complete_since: TxId,
    /// The sizes of the lost files, without the files of subdirectories.
    sizes: Vec<u64>,
}

/// The search in one table.
pub(super) struct SuccessorSearch<'a, 'b, F> {
    surveyor: &'a mut Surveyor<'b, F>,
    tree: &'a Tree<'a, F>,
    inventory: &'a Inventory,
    table: &'a str,
    vacancies: PathMap<Vacancy>,
    arrivals: PathMap<Arrival>,
    /// The files that an interrupted exchange has already moved aside.
    displaced: HashSet<String>,
    /// The scratch directories of jobs, with their modification times and their partitions.
    scratch: Vec<(String, u64, HashSet<String>)>,
}

impl<'a, 'b, F: Files> SuccessorSearch<'a, 'b, F> {
    pub(super) fn new(
        surveyor: &'a mut Surveyor<'b, F>,
        tree: &'a Tree<'a, F>,
        inventory: &'a Inventory,
        table: &'a str,
    ) -> Self {
        let (vacancies, arrivals, displaced, scratch) = Default::default();
        Self { surveyor, tree, inventory, table, vacancies, arrivals, displaced, scratch }
    }

    /// `missing` lists the topmost entries that have to return.
    pub(super) async fn run(mut self, missing: &[&str], label: &str) -> Result<Successors> {
        missing.iter().for_each(|top| self.add_vacancies(top));
        self.list_arrivals(label).await?;
        let mut successors = Successors::default();
        let mut found = Vec::new();
        let mut jobs = HashSet::new();
        let mut overwritten = PathMap::default();
        for (path, vacancy) in &self.vacancies.0 {
            let own_table = table_at(path);
            for (table, newer) in self.newer_files(path, vacancy) {
                if let Some(log) = self.find_log(table).await? {
                    if self.is_log_replaced(&log, vacancy) {
                        found.extend(newer);
                    }
                    continue;
                }
                let Some(first) = newer.iter().find(|it| it.is_visible()) else { continue };
                let is_emptied = self.is_emptied(path, vacancy, Some(first)).await?;
                let is_cleared = vacancy.is_cleared_by(first);
                if !(is_emptied || is_cleared && first.directory() == path) {
                    continue;
                }
                let is_prompt = vacancy.is_followed_by(first);
                // Once the overwrite of a table is known, the next job in a subdirectory is later work.
                if is_prompt || overwritten.above(path).next().is_none() {
                    found.extend(self.first_delivery(first, &newer));
                }
                if is_emptied && is_cleared || vacancy.is_whole && is_prompt {
                    successors.is_overwrite = true;
                    overwritten.0.extend((table == own_table).then(|| (path.clone(), ())));
                }
                jobs.extend(first.job.filter(|_| is_prompt));
                found.extend(self.repeated_overwrites(vacancy, &newer));
            }
            if self.find_log(own_table).await?.is_none() {
                let output = self.compaction_output(path, vacancy);
                successors.is_compaction |= !output.is_empty();
                found.extend(output);
                successors.has_pending_job |= self.has_pending_job(path, vacancy).await?;
            }
        }
        // An overwrite may also have added partitions.
        found.extend(self.arrivals.0.values().filter(|it| {
            it.job.is_some_and(|job| jobs.contains(&job))
                && self.surveyor.pattern.covers(&it.path)
                && self.surveyor.history.known(it.directory(), it.start).is_none()
        }));
        successors.moment = found.iter().map(|it| it.txid.previous()).min();
        let paths = found.iter().map(|it| &it.path);
        successors.files = paths.filter(|it| !self.displaced.contains(*it)).cloned().collect();
        Ok(successors)
    }

    fn add_vacancies(&mut self, top: &str) {
        let history = &self.surveyor.history;
        for (path, item) in self.inventory.items.within(top) {
            let Some(removal) = self.inventory.removal_of(path) else { continue };
            // A file that was overwritten under its own name has left no vacancy.
            if !item.amount.has_data() || removal.kind == RemovalKind::Overwritten {
                continue;
            }
            let arrived = history
                .known(path, removal.moment)
                .map(|id| history.last_move(id, removal.moment).0);
            let whole = (removal.path != *path).then_some(removal.path.as_str());
            for directory in whole.into_iter().chain([split_path(&removal.path).0]) {
                let entry = self.vacancies.0.entry(directory.to_owned());
                let vacancy = entry.or_insert_with(|| Vacancy {
                    is_whole: false,
                    moment: NOW,
                    last: BEGINNING,
                    lost_ms: 0,
                    complete_since: BEGINNING,
                    sizes: Vec::new(),
                });
                vacancy.is_whole |= whole == Some(directory);
                vacancy.moment = vacancy.moment.min(removal.moment);
                vacancy.last = vacancy.last.max(removal.txid);
                vacancy.lost_ms = vacancy.lost_ms.max(removal.at_ms.unwrap_or(0));
                vacancy.complete_since = vacancy.complete_since.max(arrived.unwrap_or(BEGINNING));
                vacancy
                    .sizes
                    .extend((split_path(path).0 == directory).then_some(item.amount.bytes));
            }
        }
    }

    async fn list_arrivals(&mut self, label: &str) -> Result<()> {
        let Surveyor { files, pattern, history, .. } = self.surveyor;
        let Some(lost_ms) = self.vacancies.0.values().map(|it| it.lost_ms).min() else {
            return Ok(());
        };
        let replaced = format!("/{REPLACED_PREFIX}{label}");
        let recovered = format!("/{RECOVERED_PREFIX}{label}");
        let mut pending = vec![self.table.to_owned()];
        while let Some(directory) = pending.pop() {
            for (name, status) in files.list(&directory).await?.iter() {
                let location = format!("{directory}/{name}");
                let path = location.replace(&replaced, "").replace(&recovered, "");
                if location.ends_with(&replaced) || location.ends_with(&recovered) {
                    pending.push(location);
                } else if is_scratch(name)
                    && path == location
                    && status.modification_time >= lost_ms
                {
                    let partitions = staged_partitions(files, &path).await?;
                    self.scratch.push((path, status.modification_time, partitions));
                } else if status.is_directory() {
                    let is_lost = self.inventory.removal_of(&path).is_some();
                    let is_wanted = self.tree.wanted.contains_key(&*path);
                    let is_changed = history
                        .known(&location, NOW)
                        .is_some_and(|id| !history.inode(id).is_untouched());
                    let is_relevant = if is_wanted { is_part_of_table(&path) } else { is_changed };
                    pending.extend(
                        (pattern.concerns(&path) && (is_lost || is_relevant)).then_some(location),
                    );
                } else if !is_marker(name, status) && !is_auxiliary(name) {
                    let is_back = self.tree.is_back(&path, status);
                    if !is_back && !self.displaced.contains(&path) {
                        // A lagging archive still has a displaced file at its earlier path.
                        let id = history.known(&location, NOW).or_else(|| history.find(&path, NOW));
                        self.displaced.extend((path != location).then(|| path.clone()));
                        self.arrivals
                            .0
                            .insert(path.clone(), Arrival::of(history, id, path, status, lost_ms));
                    }
                }
            }
        }
        Ok(())
    }

    /// Whether a file has been next to the lost files before, or is an update of such a file.
    fn is_old(&self, file: &Arrival, vacancy: &Vacancy) -> bool {
        let history = &self.surveyor.history;
        let existed = |txid| {
            history
                .known(&file.path, txid)
                .is_some_and(|id| history.inode(id).origin != Origin::Uncertain)
        };
        file.txid <= vacancy.moment
            || file.txid != NOW
                && !self.inventory.items.0.contains_key(&file.path)
                && (file.job.is_none() && existed(vacancy.moment) && existed(file.start.previous())
                    || file.is_recovered() && existed(vacancy.complete_since))
    }

    /// Returns the files that have entered a vacancy, by table and in the order of their arrival.
    fn newer_files<'s>(
        &'s self,
        path: &'s str,
        vacancy: &Vacancy,
    ) -> BTreeMap<&'s str, Vec<&'s Arrival>> {
        let mut tables = BTreeMap::<_, Vec<_>>::new();
        let files = self.arrivals.within(path).map(|(_, file)| file);
        for file in files.sorted_by_key(|it| (it.txid, it.start_ms)) {
            // A job may replace all partitions with others. Scripts that name the partitions
            // themselves expect those partitions back in place.
            let pattern = self.surveyor.pattern;
            let is_repartitioned = file.job.is_some()
                && vacancy.is_followed_by(file)
                && table_of(&file.path) == table_at(path)
                && pattern.covers(path)
                && !pattern.covers_as_content(&file.path);
            let is_in_vacancy = vacancy.is_whole
                || is_repartitioned
                || file.directory() == path && !vacancy.sizes.is_empty()
                || vacancy.is_cleared_by(file);
            if is_in_vacancy && pattern.covers(&file.path) && !self.is_old(file, vacancy) {
                let table =
                    Some(table_of(&file.path)).filter(|it| self.tree.wanted.contains_key(it));
                tables.entry(table.unwrap_or(table_at(path))).or_default().push(file);
            }
        }
        tables
    }

    /// Returns the first batch. A slow copy has no scratch directory, and refills the old
    /// directories with one batch each.
    fn first_delivery<'s>(&self, first: &Arrival, newer: &[&'s Arrival]) -> Vec<&'s Arrival> {
        let mut delivery = first_batch(first, newer);
        let mut end_ms = first.end_ms;
        let copies = newer.iter().copied().filter(|it| {
            first.job.or(it.job).is_none() && self.tree.wanted.contains_key(it.directory())
        });
        let directories = copies.into_group_map_by(|it| it.directory()).into_values();
        for files in directories.sorted_by_key(|files| files[0].start_ms) {
            if files[0].start_ms <= end_ms + REWRITE_GAP_MS {
                let batch = first_batch(files[0], &files);
                end_ms = batch.iter().map(|it| it.end_ms).fold(end_ms, u64::max);
                delivery.extend(batch);
            }
        }
        delivery
    }

    /// Returns the files that have in turn replaced the first successors in a directory.
    fn repeated_overwrites<'s>(
        &self,
        vacancy: &Vacancy,
        newer: &[&'s Arrival],
    ) -> Vec<&'s Arrival> {
        let visible = newer.iter().copied().filter(|it| it.is_visible());
        let mut directories = visible.into_group_map_by(|it| it.directory());
        directories.retain(|directory, files| {
            self.tree.wanted.contains_key(directory)
                && self.surveyor.history.has_removal(directory, vacancy.last, files[0].txid)
        });
        directories.values().flat_map(|files| first_batch(files[0], files)).collect()
    }

    /// Whether no old entry was left in a directory when the file `first` arrived.
    async fn is_emptied(
        &self,
        path: &str,
        vacancy: &Vacancy,
        first: Option<&Arrival>,
    ) -> Result<bool> {
        if vacancy.is_whole {
            return Ok(true);
        }
        let Surveyor { files, pattern, history, .. } = &*self.surveyor;
        let is_other = |name: &str| {
            !is_hidden(name)
                && !is_auxiliary(name)
                && self.inventory.removal_of(&format!("{path}/{name}")).is_none()
        };
        let listing = files.list(path).await?;
        let has_old = listing.keys().filter(|name| is_other(name)).any(|name| {
            let entry = format!("{path}/{name}");
            match self.arrivals.0.get(&entry) {
                // The window lacks the edits of the files that the pattern does not match.
                Some(file) if !pattern.covers(&entry) => {
                    file.end_ms < vacancy.lost_ms
                        && !first.is_some_and(|it| vacancy.is_followed_by(it))
                }
                Some(file) => self.is_old(file, vacancy),
                None => history.known(&entry, NOW) == history.known(&entry, vacancy.moment),
            }
        });
        let directory = history.known(path, vacancy.moment);
        let mut earlier = directory.into_iter().flat_map(|id| history.children(id, vacancy.moment));
        let had_old = earlier.any(|(name, id)| {
            let place = history.path_below(ROOT, id, first.map_or(NOW, |it| it.txid));
            let has_lost_name =
                place.as_ref().is_some_and(|it| self.inventory.removal_of(it).is_some());
            is_other(name)
                && (!listing.contains_key(name) || has_lost_name)
                && history.inode(id).origin != Origin::Uncertain
                && place.is_some_and(|it| is_within(&it, path) && pattern.concerns(&it))
        });
        Ok(!has_old && !had_old)
    }

    /// Returns the log of the Delta Lake or Iceberg table to which a directory belongs.
    async fn find_log(&self, table: &str) -> Result<Option<String>> {
        let files = self.surveyor.files;
        let delta = format!("{table}/{DELTA_LOG}");
        let is_directory = files.find(table).await?.is_some_and(|it| it.is_directory());
        if !is_directory {
            return Ok(None);
        } else if self.arrivals.within(&delta).next().is_some()
            || files.find(&delta).await?.is_some()
        {
            return Ok(Some(delta));
        }
        let (parent, "data" | "metadata") = split_path(table) else { return Ok(None) };
        let iceberg = format!("{parent}/metadata");
        let has_metadata =
            files.list(&iceberg).await?.keys().any(|name| name.ends_with(ICEBERG_SUFFIX));
        Ok(has_metadata.then_some(iceberg))
    }

    /// Whether a log belongs to a new table, which was created after the loss.
    fn is_log_replaced(&self, log: &str, vacancy: &Vacancy) -> bool {
        let history = &self.surveyor.history;
        let is_lost = |path: &str| self.inventory.items.0.contains_key(path) && !is_pointer(path);
        vacancy.is_whole && self.inventory.removal_of(log).is_some()
            || history.known(log, NOW) != history.known(log, vacancy.moment)
                && !self.arrivals.within(log).any(|(_, file)| file.is_recovered())
            || self.arrivals.within(log).any(|(path, _)| is_lost(path))
    }

    /// Returns the files that arrived after all lost files but before the loss, unless they look
    /// like further files of the same series.
    fn compaction_output(&self, path: &str, vacancy: &Vacancy) -> Vec<&Arrival> {
        let Surveyor { pattern, history, .. } = &*self.surveyor;
        let files = self.arrivals.within(path).map(|(_, file)| file);
        let newer = files.filter(|it| {
            it.directory() == path
                && it.is_visible()
                && pattern.covers(&it.path)
                && !it.is_recovered()
                && it.start > vacancy.complete_since
                && it.txid <= vacancy.moment
        });
        let newer = newer.sorted_by_key(|it| it.txid).collect_vec();
        let lost = &vacancy.sizes;
        let is_single =
            || self.inventory.removed().filter(|(_, it)| it.amount.has_data()).nth(1).is_none();
        let Some(last) = newer.last().filter(|_| newer.len() <= lost.len() && !is_single()) else {
            return Vec::new();
        };
        let has_snapshot = |from, to| history.snapshots.values().any(|at| (from..=to).contains(at));
        let is_recent = vacancy.lost_ms <= last.end_ms + REWRITE_GAP_MS
            && !has_snapshot(last.txid, vacancy.moment);
        let is_by_job = last.origin.as_ref().is_some_and(|it| split_path(it).0 != path);
        // Scripts that name the files themselves expect those files back in place.
        let is_direct = pattern.reaches(&last.path) || pattern.covers_as_content(&last.path);
        let is_close = |one: u64, other: u64| one.abs_diff(other) <= other / 10;
        let new_bytes: u64 = newer.iter().map(|it| it.bytes).sum();
        let old_bytes: u64 = lost.iter().sum();
        let new_average = new_bytes / newer.len() as u64;
        let old_average = old_bytes / lost.len() as u64;
        let is_rewrite = if newer.len() == lost.len() {
            is_recent && (is_by_job || has_snapshot(vacancy.complete_since, newer[0].txid))
        } else {
            !is_close(new_average, old_average)
                && (is_close(new_bytes, old_bytes)
                    || is_recent && !is_direct
                    || is_by_job && (is_recent || 2 * new_average > 3 * old_average))
        };
        if is_rewrite { newer } else { Vec::new() }
    }

    async fn has_pending_job(&self, path: &str, vacancy: &Vacancy) -> Result<bool> {
        let has_lost_rows = !vacancy.sizes.is_empty() || vacancy.is_whole;
        for (scratch, at_ms, partitions) in self.scratch.iter().filter(|_| has_lost_rows) {
            let output = split_path(scratch).0;
            let mut below = lineage(path).filter(|it| it.len() > output.len());
            if !is_within(path, output) || !below.all(is_part_of_table) || *at_ms < vacancy.lost_ms
            {
                continue;
            }
            let is_rewriting = match path[output.len()..].split('/').nth(1) {
                None => true,
                Some(partition) => partitions.contains(partition),
            };
            if is_rewriting && self.is_emptied(path, vacancy, None).await? {
                return Ok(true);
            }
        }
        Ok(false)
    }
}

/// Returns the names of the topmost partitions in a scratch directory.
async fn staged_partitions(
    files: &Listings<'_, impl Files>,
    scratch: &str,
) -> Result<HashSet<String>> {
    let mut partitions = HashSet::new();
    let mut pending = vec![scratch.to_owned()];
    while let Some(directory) = pending.pop() {
        let listing = files.list(&directory).await?;
        for (name, _) in listing.iter().filter(|(_, status)| status.is_directory()) {
            match name.contains('=') {
                true => _ = partitions.insert(name.clone()),
                false => pending.push(format!("{directory}/{name}")),
            }
        }
    }
    Ok(partitions)
}

impl Vacancy {
    /// Whether the delivery of `file` began before the loss or right after the loss.
    fn is_followed_by(&self, file: &Arrival) -> bool {
        file.start_ms <= self.lost_ms + STEP_GAP_MS
    }

    /// Whether the deletion was a step in the commit of the job that has delivered `file`. A job
    /// that uses `_temporary` deletes the old files before it begins instead.
    fn is_cleared_by(&self, file: &Arrival) -> bool {
        file.job.is_some()
            && (file.start..file.txid).contains(&self.moment)
            && !file.comes_from(|name| name == COMMITTER_SCRATCH)
    }
}

/// Returns the files of the job that delivered `first`, or else the files that followed `first`
/// without a pause, or soon and in the same directory.
fn first_batch<'a>(first: &Arrival, newer: &[&'a Arrival]) -> Vec<&'a Arrival> {
    let mut end_ms = first.end_ms;
    let mut batch = Vec::new();
    for &file in newer.iter().filter(|it| it.job == first.job) {
        let is_sibling =
            file.directory() == first.directory() && file.start_ms <= first.end_ms + REWRITE_GAP_MS;
        if first.job.is_some() || is_sibling || file.start_ms <= end_ms + STEP_GAP_MS {
            end_ms = end_ms.max(file.end_ms);
            batch.push(file);
        }
    }
    batch
}
