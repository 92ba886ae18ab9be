//! The set of edits files in a journal's directory.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{Hash, Hasher};
use std::ops::Deref;

use crate::types::{SegmentFile, TxId};

/// The edits files of `current/`, in order. The type dereferences to a set, and also answers range
/// queries without visiting every segment, since a directory may hold 100,000 files.
///
/// In an intact journal, finalized segments do not overlap, so the start of a segment bounds the
/// ends of all earlier segments. Files of a damaged directory that break this rule are kept
/// separately and checked one by one.
#[derive(Clone, Debug, Default)]
pub struct SegmentFiles {
    all: BTreeSet<SegmentFile>,
    /// Finalized segments that do not overlap, as a map from first to last transaction.
    disjoint: BTreeMap<TxId, TxId>,
    /// All other files: in-progress segments, and segments that overlap or end before they start.
    others: BTreeSet<SegmentFile>,
    version: u64,
}

impl SegmentFiles {
    /// Returns a counter that increases with every change.
    pub fn version(&self) -> u64 {
        self.version
    }

    /// Returns the first finalized segment that contains a transaction of this range.
    pub fn overlapping(&self, first: TxId, last: TxId) -> Option<SegmentFile> {
        let overlaps =
            |file: &SegmentFile| file.first <= last && file.last.is_some_and(|end| first <= end);
        let regular = self.disjoint_from(first).next().filter(overlaps);
        let other = self.others.iter().copied().find(overlaps);
        match (regular, other) {
            (Some(regular), Some(other)) => Some(regular.min(other)),
            (regular, other) => regular.or(other),
        }
    }

    /// Returns, in order, all segments that start or end at `txid` or later, and possibly some
    /// earlier segments. All in-progress segments are included, because their names do not show
    /// where they end.
    pub fn not_before(&self, txid: TxId) -> impl Iterator<Item = SegmentFile> + '_ {
        let from = self.disjoint_from(txid).next().map_or(txid, |file| file.first.min(txid));
        let from = SegmentFile::in_progress(from);
        self.others.range(..from).chain(self.all.range(from..)).copied()
    }

    /// Adds a file.
    pub fn insert(&mut self, file: SegmentFile) {
        if !self.all.insert(file) {
            return;
        }
        self.version += 1;
        match file.last {
            Some(last) if file.first <= last && self.is_free(file.first, last) => {
                self.disjoint.insert(file.first, last);
            }
            _ => drop(self.others.insert(file)),
        }
    }

    /// Removes a file, and returns whether it was present.
    pub fn remove(&mut self, file: &SegmentFile) -> bool {
        let was_there = self.all.remove(file);
        if was_there {
            self.version += 1;
            if !self.others.remove(file) {
                self.disjoint.remove(&file.first);
            }
        }
        was_there
    }

    /// Replaces all files, and increments the change counter.
    pub fn replace(&mut self, files: Self) {
        let version = self.version + 1;
        *self = Self { version, ..files };
    }

    fn is_free(&self, first: TxId, last: TxId) -> bool {
        self.disjoint_from(first).next().is_none_or(|next| next.first > last)
    }

    /// Returns the disjoint segments that end at `txid` or later.
    fn disjoint_from(&self, txid: TxId) -> impl Iterator<Item = SegmentFile> + '_ {
        let before = self.disjoint.range(..txid).next_back().filter(|(_, last)| **last >= txid);
        let segments = before.into_iter().chain(self.disjoint.range(txid..));
        segments.map(|(first, last)| SegmentFile::finalized(*first, *last))
    }
}

impl Deref for SegmentFiles {
    type Target = BTreeSet<SegmentFile>;

    fn deref(&self) -> &Self::Target {
        &self.all
    }
}

/// Compares only the files, and ignores the change counter.
impl PartialEq for SegmentFiles {
    fn eq(&self, other: &Self) -> bool {
        self.all == other.all
    }
}

impl Eq for SegmentFiles {}

impl Hash for SegmentFiles {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.all.hash(state);
    }
}

impl FromIterator<SegmentFile> for SegmentFiles {
    fn from_iter<I: IntoIterator<Item = SegmentFile>>(files: I) -> Self {
        files.into_iter().collect::<BTreeSet<_>>().into()
    }
}

/// Builds the set in bulk, which matters at startup with 100,000 files. The files are classified as
/// if [`insert`](SegmentFiles::insert) were called for each file in order.
impl From<BTreeSet<SegmentFile>> for SegmentFiles {
    fn from(all: BTreeSet<SegmentFile>) -> Self {
        let mut end = None;
        let mut disjoint = Vec::with_capacity(all.len());
        let mut others = BTreeSet::new();
        for file in &all {
            match file.last {
                Some(last) if file.first <= last && end < Some(file.first) => {
                    disjoint.push((file.first, last));
                    end = Some(last);
                }
                _ => drop(others.insert(*file)),
            }
        }
        Self { all, disjoint: disjoint.into_iter().collect(), others, version: 0 }
    }
}

impl<const N: usize> From<[SegmentFile; N]> for SegmentFiles {
    fn from(files: [SegmentFile; N]) -> Self {
        files.into_iter().collect()
    }
}

#[cfg(test)]
mod tests {
    use proptest::collection::vec;
    use proptest::prelude::*;

    use super::*;

    /// Generates segment names that may occur in a damaged directory, including overlapping,
    /// nested, reversed and in-progress ranges.
    fn any_file() -> impl Strategy<Value = SegmentFile> {
        (0..40_i64, -2..12_i64, 0..5).prop_map(|(first, length, kind)| {
            let last = (kind > 0).then_some(TxId(first + length));
            SegmentFile { first: TxId(first), last }
        })
    }

    fn linear_overlapping(files: &SegmentFiles, first: TxId, last: TxId) -> Option<SegmentFile> {
        let overlaps = |end: TxId, file: &SegmentFile| file.first <= last && first <= end;
        files.iter().find(|file| file.last.is_some_and(|end| overlaps(end, file))).copied()
    }

    fn reaches(file: &SegmentFile, txid: TxId) -> bool {
        file.is_in_progress() || file.first >= txid || file.last >= Some(txid)
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(2000))]
        #[test]
        fn range_queries_match_linear_search(
            at_start in vec(any_file(), 0..20),
            changes in vec((any::<bool>(), any_file()), 0..40),
            first in -1..50_i64,
            length in -2..15_i64,
        ) {
            let mut files: SegmentFiles = at_start.into_iter().collect();
            for (adds, file) in changes {
                if adds {
                    files.insert(file);
                } else {
                    files.remove(&file);
                }
            }
            let (first, last) = (TxId(first), TxId(first + length));
            let expected = linear_overlapping(&files, first, last);
            prop_assert_eq!(files.overlapping(first, last), expected);

            let found: Vec<SegmentFile> = files.not_before(first).collect();
            prop_assert!(found.is_sorted(), "{:?}", found);
            let expected: Vec<SegmentFile> =
                files.iter().filter(|file| reaches(file, first)).copied().collect();
            let wanted: Vec<SegmentFile> =
                found.iter().filter(|file| reaches(file, first)).copied().collect();
            prop_assert_eq!(wanted, expected);
        }

        #[test]
        fn bulk_construction_matches_repeated_insert(names in vec(any_file(), 0..40)) {
            let all: BTreeSet<SegmentFile> = names.into_iter().collect();
            let mut one_by_one = SegmentFiles::default();
            all.iter().for_each(|file| one_by_one.insert(*file));
            let at_once = SegmentFiles::from(all);
            prop_assert_eq!(&at_once.all, &one_by_one.all);
            prop_assert_eq!(at_once.disjoint, one_by_one.disjoint);
            prop_assert_eq!(at_once.others, one_by_one.others);
        }

        #[test]
        fn removing_everything_leaves_nothing(names in vec(any_file(), 0..40)) {
            let mut files: SegmentFiles = names.iter().copied().collect();
            for file in &names {
                files.remove(file);
            }
            prop_assert!(files.is_empty() && files.disjoint.is_empty() && files.others.is_empty());
        }
    }

    #[test]
    fn query_near_the_end_of_a_long_log_visits_only_the_last_segments() {
        let finalized = |n: i64| SegmentFile::finalized(TxId(n * 10 + 1), TxId(n * 10 + 10));
        let mut files: SegmentFiles = (0..100_000).map(finalized).collect();
        files.insert(SegmentFile::in_progress(TxId(1_000_001)));
        assert_eq!(files.not_before(TxId(999_985)).count(), 3);
        assert_eq!(files.overlapping(TxId(1_000_001), TxId(1_000_009)), None);
        assert_eq!(files.others.len(), 1);
    }
}
