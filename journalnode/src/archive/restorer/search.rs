//! Searches the archive, newest first, for the operations that made a path disappear.

use std::ops::RangeInclusive;

use anyhow::Result;

use super::Restorer;
use crate::archive::catalog::Piece;
use crate::archive::edits::OpStream;
use crate::archive::operation::{Bookkeeping, Change, Meaning, is_within, split_path};
use crate::archive::store::{Store, is_damage};
use crate::archive::timeline::Timeline;
use crate::types::TxId;

/// The maximum time between two deletions in a directory for them to be treated as one accident.
const ACCIDENT_GAP_MS: u64 = 300_000;

/// The name prefix of the directories in which `--apply` prepares its copies. The operations in
/// those directories are never an accident.
pub(crate) const STAGING_PREFIX: &str = ".journalnode-recovery-";

/// The missing path that the operator is searching for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct PathQuery {
    /// The path without a trailing slash. The root directory is the empty string.
    pub(crate) path: String,
    /// Whether the query refers to the entries of the directory, as in `/data/*`.
    pub(crate) is_content: bool,
    /// The transactions of the accident; empty to search for the latest accident.
    pub(crate) txids: Vec<RangeInclusive<TxId>>,
}

/// An operation that made a path disappear.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Disappearance {
    pub(crate) timeline: u64,
    pub(crate) txid: TxId,
    pub(crate) at_ms: Option<u64>,
    pub(crate) change: Change,
}

/// An event that the search reports immediately.
pub(crate) enum SearchEvent<'a> {
    Found(&'a Disappearance),
    /// A damaged segment was skipped.
    Skipped(anyhow::Error),
}

/// The outcome of a search.
#[derive(Debug, Default)]
pub(crate) struct SearchResult {
    /// The operations of the latest accident, the newest first.
    pub(crate) accident: Vec<Disappearance>,
    /// The snapshots created in the timeline of the accident, within the range that was searched.
    pub(crate) snapshots: Vec<(TxId, String)>,
    /// Whether the search stopped before it reached the start of the archive.
    pub(crate) has_stopped_early: bool,
    /// Whether any edits in the range that was searched are missing or damaged.
    pub(crate) has_gaps: bool,
}

/// The matches in one segment, in transaction order.
#[derive(Default)]
struct Findings {
    changes: Vec<(TxId, Option<u64>, Change)>,
    snapshots: Vec<(TxId, String)>,
    first_ms: Option<u64>,
}

impl PathQuery {
    fn matches(&self, txid: TxId, change: &Change) -> bool {
        let is_selected =
            self.txids.is_empty() || self.txids.iter().any(|range| range.contains(&txid));
        if !is_selected || change.paths()[0].contains(STAGING_PREFIX) {
            return false;
        }
        let is_snapshot = matches!(change, Change::SnapshotDeleted(_));
        let is_content = self.is_content && (!is_snapshot || self.path.contains("/.snapshot"));
        match is_content {
            true => change.takes_from(&self.path) || change.concerns(&format!("{}/*", self.path)),
            false => !self.is_content && change.concerns(&self.path),
        }
    }

    /// Whether a matching change counts as part of the accident. For `/data/*`, a deletion or
    /// rename counts only if it removed a whole entry. A file creation never counts, because the
    /// file was more likely created by a job that ran after the accident. Neither does the rename
    /// with which `hdfs dfs -put` completes a file.
    fn is_removal(&self, change: &Change) -> bool {
        if self.is_content && change.paths()[0].ends_with("._COPYING_") {
            return false;
        }
        let (Change::Deleted(path) | Change::Renamed(path, _) | Change::Replaced(path, _)) = change
        else {
            return !matches!(change, Change::Created(_));
        };
        !self.is_content || is_within(&self.path, split_path(path).0)
    }
}

impl Restorer {
    /// Reports each match, and stops after the latest accident unless `is_exhaustive`.
    pub(crate) async fn search(
        &self,
        query: &PathQuery,
        is_exhaustive: bool,
        mut report: impl FnMut(SearchEvent<'_>),
    ) -> Result<SearchResult> {
        let (mut result, mut newest) = (SearchResult::default(), None);
        for Timeline { store, catalog, number, .. } in self.timelines.iter().rev() {
            let mut pieces: Vec<_> = catalog
                .pieces
                .iter()
                .filter(|piece| catalog.replacement(piece).is_none())
                .collect();
            pieces.sort_by_key(|piece| piece.last);
            let (mut below, mut is_over) = (TxId(i64::MAX), !result.accident.is_empty());
            for piece in pieces.into_iter().rev() {
                if is_over && !is_exhaustive {
                    return Ok(SearchResult { has_stopped_early: true, ..result });
                }
                let mut findings = Findings::default();
                match findings.read(store, piece, below, query).await {
                    Err(error) if is_damage(&error) => {
                        result.has_gaps = true;
                        report(SearchEvent::Skipped(error));
                    }
                    read => read?,
                }
                result.has_gaps |= below != TxId(i64::MAX) && piece.last.next() < below;
                below = below.min(piece.first);
                result.snapshots.extend(findings.snapshots.into_iter().filter(|_| !is_over));
                for (txid, at_ms, change) in findings.changes.into_iter().rev() {
                    is_over |= result.ends_before(query, txid, at_ms);
                    if is_over && !is_exhaustive {
                        return Ok(SearchResult { has_stopped_early: true, ..result });
                    }
                    let found = Disappearance { timeline: *number, txid, at_ms, change };
                    report(SearchEvent::Found(&found));
                    newest.get_or_insert_with(|| found.clone());
                    if !is_over && query.is_removal(&found.change) {
                        result.accident.push(found);
                    }
                }
                is_over |= result.ends_before(query, below.previous(), findings.first_ms);
            }
        }
        if result.accident.is_empty() {
            result.accident.extend(newest);
        }
        Ok(result)
    }
}

impl SearchResult {
    /// Whether operations at or before this one are too old to be part of the accident found so far.
    fn ends_before(&self, query: &PathQuery, txid: TxId, at_ms: Option<u64>) -> bool {
        let Some(oldest) = self.accident.last() else { return false };
        if !query.txids.is_empty() {
            return query.txids.iter().all(|range| txid < *range.start());
        }
        let gap_ms = oldest.at_ms.zip(at_ms).map(|(oldest, at_ms)| oldest.saturating_sub(at_ms));
        !query.is_content || gap_ms.is_some_and(|gap_ms| gap_ms > ACCIDENT_GAP_MS)
    }
}

impl Findings {
    async fn read(
        &mut self,
        store: &Store,
        piece: &Piece,
        below: TxId,
        query: &PathQuery,
    ) -> Result<()> {
        let mut ops = OpStream::of_piece(store, piece).await?;
        while let Some(op) = ops.next_op().await?.filter(|op| op.txid < below) {
            let Meaning { at_ms, change, .. } = Meaning::of(&op);
            self.first_ms = self.first_ms.or(at_ms);
            if let Some(change) = change.filter(|change| query.matches(op.txid, change)) {
                self.changes.push((op.txid, at_ms, change));
            }
            if at_ms.is_none()
                && let Some(Bookkeeping::SnapshotCreated(path)) = Bookkeeping::of(&op)
            {
                self.snapshots.push((op.txid, path));
            }
        }
        Ok(())
    }
}
