//! Finds the operations that removed what a pattern matches, and decides which were the accident.

use std::cmp::Reverse;
use std::collections::HashSet;
use std::ops::{ControlFlow, RangeInclusive};

use itertools::Itertools;

use super::pattern::{Pattern, Relation};
use crate::archive::{Change, Edit, Effect, PathMap, is_within, lineage, split_path};
use crate::types::TxId;

/// Operations that are further apart are never part of one accident.
const ACCIDENT_GAP_MS: u64 = 300_000;

/// Operations that are further apart may come from different commands.
const COMMAND_GAP_MS: u64 = 30_000;

/// The name prefix of the directories in which `--apply` prepares its copies.
pub(crate) const STAGING_PREFIX: &str = ".journalnode-recovery-";

/// `hdfs dfs -put` and `-cp` append this to the name of a file until the file is complete.
const UPLOAD_SUFFIX: &str = "._COPYING_";

/// The name prefixes of the scratch directories of Hive, Spark, MapReduce, Impala and DistCp.
const SCRATCH_PREFIXES: [&str; 8] = [
    STAGING_PREFIX,
    ".hive-staging",
    "_SCRATCH",
    "_tmp.",
    ".spark-staging-",
    "_temporary",
    "_impala_insert_staging",
    ".distcp.tmp.",
];

/// An operation that removed a path, or its content.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Removal {
    pub(crate) txid: TxId,
    pub(crate) at_ms: Option<u64>,
    pub(crate) change: Change,
    pub(crate) kind: RemovalKind,
    /// The topmost path that was removed and that may contain a match.
    pub(crate) path: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum RemovalKind {
    /// The path was deleted, or was moved to the trash.
    Deleted,
    Moved,
    Overwritten,
    /// The path was deleted, but has a name that jobs use for temporary files.
    Scratch,
}

/// The result of a search. All lists of operations are in transaction order.
#[derive(Debug, Default)]
pub(crate) struct Choice {
    /// The operations, grouped by the command that they probably came from. The accident is known
    /// if there is exactly one group.
    pub(crate) candidates: Vec<Vec<Removal>>,
    /// The operations from the same time that are not part of the accident.
    pub(crate) left_out: Vec<Removal>,
    /// The transactions that have created matching files, which may have overwritten older files.
    pub(crate) creations: Vec<TxId>,
}

/// A search through one timeline, from its newest edit backwards.
pub(crate) struct Search<'a> {
    pattern: &'a Pattern,
    only: &'a [RangeInclusive<TxId>],
    /// The removals, the newest first.
    found: Vec<Removal>,
    /// The latest creation of each matching file, until an older edit shows whether it has
    /// overwritten a file. The log does not say so itself.
    creations: PathMap<Removal>,
    /// The overwrites that only a wildcard matches. Jobs overwrite files all the time, so these do
    /// not end the search for a deletion.
    overwrites: Vec<Removal>,
    scratch: Vec<Removal>,
    /// The last file that `hdfs dfs -put` has completed.
    uploaded: Option<String>,
    /// The deletions with which `hdfs dfs -put -f` has made room for a file.
    replacements: HashSet<TxId>,
    snapshots: Vec<TxId>,
    /// The number of removals in the latest run of operations, once that run is complete.
    latest: Option<usize>,
}

impl<'a> Search<'a> {
    /// Unless `only` is empty, it selects the transactions of the accident.
    pub(crate) fn new(pattern: &'a Pattern, only: &'a [RangeInclusive<TxId>]) -> Self {
        Self {
            pattern,
            only,
            found: Vec::new(),
            creations: PathMap::default(),
            overwrites: Vec::new(),
            scratch: Vec::new(),
            uploaded: None,
            replacements: HashSet::new(),
            snapshots: Vec::new(),
            latest: None,
        }
    }

    /// Takes the next older edit. Breaks once older edits cannot change the choice.
    pub(crate) fn observe(&mut self, edit: &Edit) -> ControlFlow<()> {
        self.settle_creations(edit);
        let is_over = match self.only {
            [] => self.found.last().is_some_and(|last| gap_ms(edit.at_ms, last) > ACCIDENT_GAP_MS),
            only => !self.found.is_empty() && only.iter().all(|range| edit.txid < *range.start()),
        };
        if is_over {
            self.latest.get_or_insert(self.found.len());
        }
        match &edit.effect {
            Effect::Changed(change) => self.record(edit, change),
            Effect::SnapshotCreated(_) => self.snapshots.push(edit.txid),
            _ => {}
        }
        if self.latest.is_some() { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
    }

    /// Returns the removals so far, the newest first.
    pub(crate) fn found(&self) -> &[Removal] {
        &self.found
    }

    /// Ends the search. If nothing else was removed, the accident must have been an overwrite.
    pub(crate) fn finish(&mut self) {
        if self.found.is_empty() {
            let overwrites = std::mem::take(&mut self.overwrites);
            self.found = latest_run(overwrites);
        }
        if self.found.is_empty() {
            self.found = latest_run(std::mem::take(&mut self.creations).0.into_values().collect());
        }
    }

    fn settle_creations(&mut self, older: &Edit) {
        let mut existed = Vec::new();
        let mut gone = None;
        match &older.effect {
            Effect::Changed(Change::Created(path) | Change::Truncated(path))
            | Effect::Written(path) => existed.push(path.clone()),
            Effect::Changed(Change::Deleted(path)) | Effect::DirectoryMade(path) => {
                gone = Some(path);
            }
            Effect::Changed(Change::Renamed(from, to) | Change::Replaced(from, to)) => {
                let inside = format!("{}/{}", to.trim_end_matches('/'), split_path(from).1);
                existed.extend(
                    [to.clone()].into_iter().chain(older.may_move_inside.then_some(inside)),
                );
                // The file that the operator has named may have come with its directory.
                let below = self.creations.within(to).map(|(path, _)| path).take(1);
                existed.extend(below.filter(|path| self.pattern.is_exactly(path)).cloned());
                gone = Some(from);
            }
            _ => {}
        }
        for path in existed {
            self.creations.0.remove(&path).into_iter().for_each(|creation| self.add(creation));
        }
        if let Some(path) = gone {
            self.creations.delete(path);
        }
    }

    fn add(&mut self, removal: Removal) {
        let is_by_wildcard = self.only.is_empty() && !self.pattern.is_exactly(&removal.path);
        match removal.kind {
            RemovalKind::Overwritten if is_by_wildcard && self.latest.is_some() => {}
            RemovalKind::Overwritten if is_by_wildcard => self.overwrites.push(removal),
            RemovalKind::Scratch => self.scratch.push(removal),
            _ => self.found.push(removal),
        }
    }

    fn record(&mut self, edit: &Edit, change: &Change) {
        let Edit { txid, at_ms, .. } = *edit;
        if !self.only.is_empty() && !self.only.iter().any(|range| range.contains(&txid)) {
            return;
        }
        match change {
            Change::Renamed(from, to) if from.strip_suffix(UPLOAD_SUFFIX) == Some(to) => {
                self.uploaded = Some(to.clone());
            }
            Change::Deleted(path) if self.uploaded.as_ref() == Some(path) => {
                _ = self.replacements.insert(txid);
            }
            _ => {}
        }
        for (path, kind) in removed_paths(change) {
            let Some(kind) = self.classify(change, path, kind, self.is_named(txid)) else {
                continue;
            };
            let path = self.pattern.descend(path);
            let removal = Removal { txid, at_ms, change: change.clone(), kind, path };
            let may_be_first = matches!(change, Change::Created(_) | Change::Replaced(..));
            match kind == RemovalKind::Overwritten && may_be_first && self.only.is_empty() {
                true if self.latest.is_some() && !self.pattern.is_exactly(&removal.path) => {}
                true => drop(self.creations.0.insert(removal.path.clone(), removal)),
                false => self.add(removal),
            }
        }
    }

    /// Whether the operator has named this very transaction, which overrides every exclusion.
    fn is_named(&self, txid: TxId) -> bool {
        self.only.contains(&(txid..=txid))
    }

    /// Returns the kind of a removal; `None` if the removal is of no interest.
    fn classify(
        &self,
        change: &Change,
        path: &str,
        kind: RemovalKind,
        is_named: bool,
    ) -> Option<RemovalKind> {
        let relation = self.pattern.relation(path);
        let is_snapshot = matches!(change, Change::SnapshotDeleted(_));
        if is_snapshot && self.has_unspelled(path, |name| name == ".snapshot") {
            return None;
        }
        let is_relevant = match (kind, relation) {
            (_, Relation::Outside) | (RemovalKind::Overwritten, Relation::Above) => return None,
            (RemovalKind::Moved, Relation::Inside) => {
                let stays = |to: &&String| self.pattern.relation(to) >= Relation::Inside;
                self.pattern.is_content() && !change.paths().last().is_some_and(stays)
            }
            (_, Relation::Inside) => self.pattern.is_content(),
            _ => true,
        };
        if is_named || is_relevant && !self.has_unspelled(path, is_scratch) {
            return Some(kind);
        }
        let is_listed = kind == RemovalKind::Deleted
            && relation == Relation::Match
            && !path.contains(STAGING_PREFIX);
        is_listed.then_some(RemovalKind::Scratch)
    }

    /// Whether `path` has a name of this kind that the pattern does not spell out.
    fn has_unspelled(&self, path: &str, is_special: fn(&str) -> bool) -> bool {
        let mut names = path.split('/').skip(1).enumerate();
        names.any(|(depth, name)| is_special(name) && !self.pattern.spells(depth, name))
    }

    /// Decides which of the latest removals were the accident.
    pub(crate) fn choose(&self) -> Choice {
        let mut latest = self.found[..self.latest.unwrap_or(self.found.len())].to_vec();
        let literalness = |one: &Removal| self.pattern.literalness(&one.path);
        let most = latest.iter().map(literalness).max().unwrap_or(0);
        latest.retain(|one| literalness(one) == most || self.is_named(one.txid));
        let mut left_out = self.extract_side_effects(&mut latest);
        if !self.only.is_empty() {
            latest.reverse();
            left_out.reverse();
            let candidates = Vec::from_iter((!latest.is_empty()).then_some(latest));
            return Choice { candidates, left_out, creations: Vec::new() };
        }
        left_out.extend(self.extract_replaced_versions(&mut latest));
        let is_near = |one: &&Removal| {
            latest.first().zip(latest.last()).is_some_and(|(newest, oldest)| {
                gap_ms(newest.at_ms, one).max(gap_ms(one.at_ms, oldest)) <= COMMAND_GAP_MS
            })
        };
        left_out.extend(self.scratch.iter().filter(is_near).cloned());
        left_out.sort_by_key(|one| one.txid);
        let mut candidates = group_by_command(latest);
        candidates.extend(group_by_command(latest_run(self.overwrites.clone())));
        candidates.sort_by_key(|group| group[0].txid);
        let creations = self.creations.0.values().map(|one| one.txid).sorted().collect();
        Choice { candidates, left_out, creations }
    }

    /// Extracts the uploads and overwrites that have replaced an earlier version of a removed file,
    /// if a snapshot was taken after them.
    fn extract_replaced_versions(&self, newest_first: &mut Vec<Removal>) -> Vec<Removal> {
        let newest = newest_first.first().map(|newest| newest.txid);
        let snapshot = self.snapshots.iter().find(|txid| Some(**txid) < newest);
        let newer = newest_first.partition_point(|one| Some(&one.txid) > snapshot);
        let paths: HashSet<_> = newest_first[..newer].iter().map(|one| one.path.clone()).collect();
        let is_replacement = |one: &mut Removal| {
            paths.contains(&one.path)
                && (one.kind == RemovalKind::Overwritten || self.replacements.contains(&one.txid))
        };
        newest_first.extract_if(newer.., is_replacement).collect()
    }

    /// Extracts the moves next to deletions, which a job has probably made, and the operations
    /// inside a directory that was removed later.
    fn extract_side_effects(&self, newest_first: &mut Vec<Removal>) -> Vec<Removal> {
        let deletions = newest_first.iter().filter(|one| one.kind == RemovalKind::Deleted);
        let deleted: HashSet<_> = deletions.map(|one| one.path.clone()).collect();
        let mut removed_later = HashSet::new();
        let is_side_effect = |one: &mut Removal| {
            let is_other_move = one.kind == RemovalKind::Moved
                && !deleted.is_empty()
                && !deleted.iter().any(|path| is_within(path, &one.path));
            let mut ancestors = lineage(&one.path).rev().skip(1);
            let is_earlier = self.only.is_empty() && ancestors.any(|up| removed_later.contains(up));
            if !is_other_move {
                removed_later.insert(one.path.clone());
            }
            (is_other_move || is_earlier) && !self.is_named(one.txid)
        };
        newest_first.extract_if(.., is_side_effect).collect()
    }
}

/// Returns the removals since the last long pause, the newest first.
fn latest_run(mut removals: Vec<Removal>) -> Vec<Removal> {
    removals.sort_by_key(|one| Reverse(one.txid));
    let mut runs =
        removals.chunk_by(|later, earlier| gap_ms(earlier.at_ms, later) <= ACCIDENT_GAP_MS);
    runs.next().unwrap_or_default().to_vec()
}

fn gap_ms(earlier_ms: Option<u64>, later: &Removal) -> u64 {
    later.at_ms.zip(earlier_ms).map_or(0, |(later, earlier)| later.saturating_sub(earlier))
}

fn is_scratch(name: &str) -> bool {
    name.ends_with(UPLOAD_SUFFIX) || SCRATCH_PREFIXES.iter().any(|prefix| name.starts_with(prefix))
}

fn removed_paths(change: &Change) -> Vec<(&str, RemovalKind)> {
    use RemovalKind::{Deleted, Moved, Overwritten};
    let kind_of_move = |to: &str| if to.contains("/.Trash/") { Deleted } else { Moved };
    match change {
        Change::Deleted(path) | Change::SnapshotDeleted(path) => vec![(path, Deleted)],
        Change::Renamed(from, to) => vec![(from, kind_of_move(to))],
        Change::Replaced(from, to) => vec![(from, kind_of_move(to)), (to, Overwritten)],
        Change::Created(path) | Change::Truncated(path) => vec![(path, Overwritten)],
        Change::Merged(paths, _) => paths.iter().map(|path| (&**path, Overwritten)).collect(),
    }
}

/// One command removes different paths of the same depth in the same way, and without a pause.
fn group_by_command(newest_first: Vec<Removal>) -> Vec<Vec<Removal>> {
    let mut groups = Vec::<Vec<Removal>>::new();
    let mut paths = HashSet::new();
    let shape = |one: &Removal| (one.kind, one.path.matches('/').count());
    for next in newest_first.into_iter().rev() {
        let continues = groups.last().and_then(|group| group.last()).is_some_and(|last| {
            shape(last) == shape(&next)
                && gap_ms(last.at_ms, &next) <= COMMAND_GAP_MS
                && !paths.contains(&next.path)
        });
        if !continues {
            groups.push(Vec::new());
            paths.clear();
        }
        paths.insert(next.path.clone());
        groups.last_mut().into_iter().for_each(|group| group.push(next.clone()));
    }
    groups
}
