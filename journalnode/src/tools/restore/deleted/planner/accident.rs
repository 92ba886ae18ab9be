//! Finds the operations that removed what a pattern matches, and decides which were the accident.

use std::collections::HashSet;
use std::ops::{ControlFlow, RangeInclusive};

use super::pattern::{Pattern, Relation};
use crate::archive::{Change, Edit, Effect, is_within, lineage, split_path};
use crate::types::TxId;

/// Operations that are further apart are never part of one accident.
const ACCIDENT_GAP_MS: u64 = 300_000;

/// Operations that are further apart may come from different commands.
const COMMAND_GAP_MS: u64 = 30_000;

/// Each rename of Hadoop 2 may add a possibility for the earlier path of a file.
const MAX_EARLIER_PATHS: usize = 16;

/// The name prefix of the directories in which `--apply` prepares its copies.
pub(crate) const STAGING_PREFIX: &str = ".journalnode-recovery-";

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
}

/// The result of a search. All lists of operations are in transaction order.
#[derive(Debug, Default)]
pub(crate) struct Choice {
    /// The operations, grouped by the command that they probably came from. The accident is known if
    /// there is exactly one group.
    pub(crate) candidates: Vec<Vec<Removal>>,
    /// The operations from the same time that are not part of the accident.
    pub(crate) left_out: Vec<Removal>,
}

/// A search through one timeline, from its newest edit backwards.
pub(crate) struct Search<'a> {
    pattern: &'a Pattern,
    only: &'a [RangeInclusive<TxId>],
    /// The removals, the newest first.
    found: Vec<Removal>,
    /// A creation, until an older edit shows whether it has overwritten a file, and the paths that such
    /// a file may have had before the last edit seen.
    creation: Option<(Removal, Vec<String>)>,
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
            creation: None,
            snapshots: Vec::new(),
            latest: None,
        }
    }

    /// Takes the next older edit. Breaks once older edits cannot change the choice.
    pub(crate) fn observe(&mut self, edit: &Edit) -> ControlFlow<()> {
        self.settle_creation(edit);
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

    /// Ends the search. A creation without an earlier history may have overwritten a file.
    pub(crate) fn finish(&mut self) {
        if self.found.is_empty() {
            self.found.extend(self.creation.take().map(|(creation, _)| creation));
        }
    }

    fn settle_creation(&mut self, older: &Edit) {
        let Some((creation, paths)) = self.creation.take() else { return };
        let earlier: Option<Vec<_>> =
            paths.into_iter().map(|path| earlier_paths(older, path)).collect();
        // An earlier removal of the same path must not be found before the creation.
        let is_removal =
            earlier_paths(older, creation.path.clone()).is_some_and(|paths| paths.is_empty());
        match earlier
            .map(|paths| Vec::from_iter(paths.into_iter().flatten().take(MAX_EARLIER_PATHS)))
        {
            Some(paths) if paths.is_empty() => {}
            Some(paths) if !is_removal => self.creation = Some((creation, paths)),
            _ => self.found.push(creation),
        }
    }

    fn record(&mut self, edit: &Edit, change: &Change) {
        let is_selected = self.only.iter().any(|range| range.contains(&edit.txid));
        if !is_selected && !self.only.is_empty() {
            return;
        }
        let is_named = self.is_named(edit.txid);
        for (path, kind) in removed_paths(change) {
            if !self.is_candidate(change, path, kind, is_named) {
                continue;
            }
            let path = self.pattern.descend(path);
            let removal =
                Removal { txid: edit.txid, at_ms: edit.at_ms, change: change.clone(), kind, path };
            let may_be_first = matches!(change, Change::Created(_) | Change::Replaced(..));
            match kind == RemovalKind::Overwritten && may_be_first && !is_named {
                true => self.creation = Some((removal.clone(), vec![removal.path])),
                false => self.found.push(removal),
            }
        }
    }

    /// Whether the operator has named this very transaction, which overrides every exclusion.
    fn is_named(&self, txid: TxId) -> bool {
        self.only.contains(&(txid..=txid))
    }

    fn is_candidate(&self, change: &Change, path: &str, kind: RemovalKind, is_named: bool) -> bool {
        let relation = self.pattern.relation(path);
        let is_snapshot = matches!(change, Change::SnapshotDeleted(_));
        if relation == Relation::Outside
            || is_snapshot && self.has_unspelled(path, |name| name == ".snapshot")
        {
            return false;
        }
        let is_relevant = match (kind, relation) {
            (RemovalKind::Overwritten, Relation::Above) => return false,
            (RemovalKind::Overwritten, _) => self.pattern.is_exactly(path),
            (RemovalKind::Moved, Relation::Inside) => {
                let stays = |to: &&String| self.pattern.relation(to) >= Relation::Inside;
                self.pattern.is_content() && !change.paths().last().is_some_and(stays)
            }
            (_, Relation::Inside) => self.pattern.is_content(),
            _ => true,
        };
        is_named || is_relevant && !self.has_unspelled(path, is_scratch)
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
        if self.only.is_empty() {
            latest.truncate(self.count_since_snapshot(&latest));
        }
        let mut left_out = self.extract_side_effects(&mut latest);
        latest.reverse();
        left_out.reverse();
        let candidates = match self.only {
            [] => group_by_command(latest),
            _ => Vec::from_iter((!latest.is_empty()).then_some(latest)),
        };
        Choice { candidates, left_out }
    }

    /// Counts the removals up to an earlier removal of the same path, if a snapshot lies between the
    /// two. That snapshot preserves a state that the earlier removal had not damaged for long.
    fn count_since_snapshot(&self, newest_first: &[Removal]) -> usize {
        let Some(newest) = newest_first.first() else { return 0 };
        let snapshot = self.snapshots.iter().find(|txid| **txid < newest.txid);
        let newer = newest_first.partition_point(|one| Some(&one.txid) > snapshot);
        let paths: HashSet<_> = newest_first[..newer].iter().map(|one| &one.path).collect();
        let repeats = newest_first[newer..].iter().any(|one| paths.contains(&one.path));
        if repeats { newer } else { newest_first.len() }
    }

    /// Extracts the moves next to deletions, which a job has probably made, and the operations inside
    /// a directory that was removed later.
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

/// Returns the paths that a file may have had before an edit, if it was at `path` afterwards. Returns
/// `None` if the edit shows that there was such a file.
fn earlier_paths(edit: &Edit, path: String) -> Option<Vec<String>> {
    match &edit.effect {
        Effect::Changed(Change::Renamed(from, to) | Change::Replaced(from, to))
            if is_within(&path, to) =>
        {
            let rest = &path[to.trim_end_matches('/').len()..];
            let inside = rest
                .strip_prefix(&from[split_path(from).0.len()..])
                .filter(|_| edit.may_move_inside);
            let inside = inside.filter(|below| is_within(below, ""));
            if rest.is_empty() || inside == Some("") {
                return None;
            }
            let moved = [rest].into_iter().chain(inside).map(|below| format!("{from}{below}"));
            Some(edit.may_move_inside.then(|| path.clone()).into_iter().chain(moved).collect())
        }
        Effect::Changed(Change::Created(made) | Change::Truncated(made))
        | Effect::Written(made)
            if *made == path =>
        {
            None
        }
        Effect::Changed(
            Change::Deleted(gone) | Change::Renamed(gone, _) | Change::Replaced(gone, _),
        )
        | Effect::DirectoryMade(gone)
            if is_within(&path, gone) =>
        {
            Some(Vec::new())
        }
        _ => Some(vec![path]),
    }
}

fn gap_ms(earlier_ms: Option<u64>, later: &Removal) -> u64 {
    later.at_ms.zip(earlier_ms).map_or(0, |(later, earlier)| later.saturating_sub(earlier))
}

fn is_scratch(name: &str) -> bool {
    name.ends_with("._COPYING_") || SCRATCH_PREFIXES.iter().any(|prefix| name.starts_with(prefix))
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
fn group_by_command(removals: Vec<Removal>) -> Vec<Vec<Removal>> {
    let (mut groups, mut paths) = (Vec::<Vec<Removal>>::new(), HashSet::new());
    let shape = |one: &Removal| (one.kind, one.path.matches('/').count());
    for next in removals {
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
