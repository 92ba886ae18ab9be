//! Groups removals into the rows from which the operator chooses.
//!
//! All data of a row was in place at the same time, so a row never has two versions of a table.
//! Each file comes back as it was just before its own removal.

use std::ops::RangeInclusive;

use journalnode_log::editlog::operation::{Change, split_path};
use journalnode_log::types::TxId;

use super::history::{History, Origin};
use super::names::{is_hidden, table_of};
use super::pattern::Pattern;
use super::removal::{Removal, RemovalKind};
use super::window::LOOKBACK_MS;
use crate::archive::is_within;

/// A longer pause between two removals starts a new row.
pub(super) const ROW_GAP_MS: u64 = 10_000;

/// The number of earlier rows that a removal may join. Jobs that run at once interleave their rows.
const OPEN_ROWS: usize = 16;

/// This many ranges fit into one argument of a command. A row with more removals may be split.
const MAX_RANGES: usize = 4000;

/// How much data was lost, and how much of that data can come back. Empty files do not count.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, derive_more::Add, derive_more::Sum)]
pub(crate) struct Amount {
    pub(crate) files: usize,
    pub(crate) bytes: u64,
    /// The number of paths whose content is unknown. The other numbers do not include these paths.
    pub(crate) unknown_paths: usize,
    pub(crate) recoverable_files: usize,
    /// The number of recoverable files that are at their old paths already.
    pub(crate) returned_files: usize,
    /// The number of files of which only the beginning can come back.
    pub(crate) partial_files: usize,
    /// The bytes that can come back, including the beginnings of the partial files.
    pub(crate) recoverable_bytes: u64,
    /// The number of paths that do not come back as they were, including empty paths.
    pub(crate) missing_paths: usize,
    /// The number of paths that come from a snapshot whose later changes are not archived.
    pub(crate) unchecked_paths: usize,
}

impl Amount {
    pub(crate) fn is_complete(self) -> bool {
        self.missing_paths + self.unchecked_paths == 0
    }

    /// Whether there is data that can come back, and all of that data is in place.
    pub(crate) fn has_returned(self) -> bool {
        self.returned_files > 0
            && self.returned_files == self.recoverable_files + self.partial_files
    }

    pub(crate) fn has_data(self) -> bool {
        self.files + self.unknown_paths > 0
    }
}

#[derive(Clone, Debug)]
pub(crate) struct Loss {
    /// The operations in transaction order. There is at least one.
    pub(crate) operations: Vec<Removal>,
    pub(crate) amount: Amount,
    /// The value of `--only` that selects the operations, and no other removal.
    pub(crate) txids: Vec<RangeInclusive<TxId>>,
    /// The transaction after which all of the data was in place.
    pub(super) complete_since: TxId,
}

impl Loss {
    pub(crate) fn first(&self) -> &Removal {
        &self.operations[0]
    }

    /// Whether all lost data is back in place.
    pub(crate) fn is_undone(&self) -> bool {
        self.amount.has_returned() && self.amount.is_complete()
    }

    pub(crate) fn has_lost_data(&self) -> bool {
        self.amount.has_data() && self.first().kind != RemovalKind::Renamed
    }

    /// Returns the pause between the end of this loss and the start of the next loss.
    fn gap_ms(&self, next: &Self) -> u64 {
        let times = self.operations.last().and_then(|last| last.at_ms).zip(next.first().at_ms);
        times.map_or(0, |(last_ms, next_ms)| next_ms.saturating_sub(last_ms))
    }

    fn can_include(&self, next: &Self, history: &History) -> bool {
        let last = &self.operations[self.operations.len() - 1];
        // A command such as `rm DIRECTORY/*` may begin with empty entries.
        let is_related = last.kind == RemovalKind::Deleted
            && (last.txid == next.first().moment
                || table_of(&last.path) == table_of(&next.first().path));
        last.kind == next.first().kind
            && self.gap_ms(next) <= ROW_GAP_MS
            && self.txids.len() < MAX_RANGES
            && next.complete_since <= self.first().moment
            && (self.has_lost_data() == next.has_lost_data() || is_related)
            && !is_separate_compaction(last, next.first(), history)
            && !is_separate_compaction(next.first(), last, history)
    }
}

/// Returns the latest loss, unless it may be routine work or another loss may be the accident.
pub(super) fn only_candidate<'a>(rows: &'a [Loss], pattern: &Pattern) -> Option<&'a Loss> {
    let (latest, older) = rows.split_last()?;
    // Jobs move their input out of a directory on purpose.
    let is_routine = matches!(latest.first().kind, RemovalKind::MovedAway | RemovalKind::Renamed)
        && !(older.is_empty() && latest.operations.iter().any(|one| one.is_direct(pattern)));
    let since_ms = latest.first().at_ms.map(|at_ms| at_ms.saturating_sub(LOOKBACK_MS));
    (!is_routine && older.iter().all(|row| row.first().at_ms < since_ms)).then_some(latest)
}

/// Whether `deleted` bypassed the trash right after a newer file arrived in its directory, whereas
/// `trashed` moved a path from another directory to the trash.
fn is_separate_compaction(deleted: &Removal, trashed: &Removal, history: &History) -> bool {
    let [directory, other] = [deleted, trashed].map(|removal| split_path(&removal.path).0);
    let moment = deleted.moment;
    let has_output = |(parent, lost)| {
        history.children(parent, moment).any(|(name, id)| {
            let arrived = history.inode(id).placed_at(moment);
            !is_hidden(name)
                && history.inode(id).origin == Origin::NewFile
                && arrived > history.inode(lost).placed_at(moment)
                && history.time_ms(deleted.txid) <= history.time_ms(arrived) + ROW_GAP_MS
                && !history.snapshots.values().any(|at| (arrived..=moment).contains(at))
        })
    };
    matches!((&deleted.change, &trashed.change), (Change::Deleted(_), Change::Renamed(..)))
        && !is_within(directory, other)
        && !is_within(other, directory)
        && history
            .known(directory, moment)
            .zip(history.known(&deleted.path, moment))
            .is_some_and(has_output)
}

/// Merges the losses of single operations, which must be in transaction order. `all` also has
/// the removals that have lost nothing.
pub(super) fn group(single: Vec<Loss>, all: &[Removal], history: &History) -> Vec<Loss> {
    let mut rows = Vec::<Loss>::new();
    for next in single {
        match rows.iter_mut().rev().take(OPEN_ROWS).rfind(|row| row.can_include(&next, history)) {
            Some(row) => {
                let txid = next.first().txid;
                let previous = all[..all.partition_point(|one| one.txid < txid)].last();
                let adjacent =
                    row.txids.pop_if(|range| previous.is_none_or(|it| it.txid <= *range.end()));
                row.txids.push(adjacent.map_or(txid, |range| *range.start())..=txid);
                row.operations.extend(next.operations);
                row.amount = row.amount + next.amount;
            }
            None => rows.push(next),
        }
    }
    rows
}
