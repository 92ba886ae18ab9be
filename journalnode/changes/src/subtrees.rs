//! `--top directory`: finds the subtrees that hold the most operations, in bounded memory.
//!
//! A job spreads its operations over thousands of task directories, each of which is small. The
//! rows are therefore subtrees, and each operation counts for the deepest row that contains it.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use foldhash::HashMap;
use itertools::Itertools;

/// The memory for the counts, above which rare directories are added to their parents.
const MAX_BYTES: usize = 16 << 20;

/// The memory that an entry needs apart from its path.
const ENTRY_BYTES: usize = 64;

/// A directory counts as rare if it has at most one in this many operations.
const RARE: u64 = 20_000;

/// A subtree gets a row if it has one in this many of all operations, and stands out from its
/// siblings.
const SMALLEST_ROW: u64 = 100;

/// A subtree stands out if it has a tenth of what is left in its parent, or four times the average
/// of the siblings that are left.
const SHARE_OF_PARENT: u64 = 10;
const TIMES_AVERAGE: u64 = 4;

/// The number of operations in each directory. The root has an empty path.
#[derive(Default)]
pub(crate) struct Subtrees {
    counts: HashMap<Vec<u8>, u64>,
    bytes: usize,
    total: u64,
}

impl Subtrees {
    /// Counts an operation for the parent of its path.
    #[inline]
    pub(crate) fn add(&mut self, path: &[u8]) {
        let directory = &path[..parent_length(path)];
        self.total += 1;
        if let Some(count) = self.counts.get_mut(directory) {
            return *count += 1;
        }
        self.counts.insert(directory.to_vec(), 1);
        self.bytes += directory.len() + ENTRY_BYTES;
        if self.bytes > MAX_BYTES {
            let mut limit = (self.total / RARE).max(1);
            while self.bytes > MAX_BYTES / 2 {
                self.merge_rare(limit);
                limit = limit.saturating_mul(2);
            }
        }
    }

    /// Adds each directory with at most `limit` operations to its parent.
    fn merge_rare(&mut self, limit: u64) {
        // A directory sorts after its parent, so the parent has received its share when its turn comes.
        let mut sorted: BTreeMap<_, _> = self.counts.drain().collect();
        self.bytes = 0;
        while let Some((mut directory, count)) = sorted.pop_last() {
            if count > limit || directory.is_empty() {
                self.bytes += directory.len() + ENTRY_BYTES;
                directory.shrink_to_fit();
                self.counts.insert(directory, count);
            } else {
                directory.truncate(parent_length(&directory));
                *sorted.entry(directory).or_default() += count;
            }
        }
    }

    /// Returns the subtrees with their counts, which add up to the number of all operations.
    pub(crate) fn rows(&self) -> Vec<(Vec<u8>, u64)> {
        let sum = |entries: &[(&[u8], u64)]| entries.iter().map(|(_, count)| count).sum::<u64>();
        let all =
            self.counts.iter().map(|(directory, count)| (&directory[..], *count)).collect_vec();
        let mut subtrees = vec![(&b""[..], all)];
        let mut rows = Vec::new();
        while let Some((root, entries)) = subtrees.pop() {
            let mut left = sum(&entries);
            let below = entries.into_iter().filter(|(directory, _)| directory.len() > root.len());
            let mut children =
                below.into_group_map_by(|(it, _)| child(it, root.len())).into_iter().collect_vec();
            children.sort_by_cached_key(|(child, entries)| (Reverse(sum(entries)), *child));
            for (siblings, (child, entries)) in (1..=children.len() as u64).rev().zip(children) {
                let count = sum(&entries);
                let stands_out =
                    count * SHARE_OF_PARENT >= left || count * siblings >= left * TIMES_AVERAGE;
                if !stands_out || count * SMALLEST_ROW < self.total {
                    break;
                }
                left -= count;
                subtrees.push((child, entries));
            }
            if left > 0 {
                rows.push((if root.is_empty() { b"/" } else { root }.to_vec(), left));
            }
        }
        rows
    }
}

#[inline]
fn parent_length(path: &[u8]) -> usize {
    memchr::memrchr(b'/', path).unwrap_or(0)
}

/// Returns the ancestor of `directory` that is a child of its first `root_length` bytes.
fn child(directory: &[u8], root_length: usize) -> &[u8] {
    let end = memchr::memchr(b'/', &directory[root_length + 1..]);
    end.map_or(directory, |end| &directory[..root_length + 1 + end])
}

#[cfg(test)]
mod tests {
    use super::*;

    fn top(subtrees: &Subtrees) -> Vec<(String, u64)> {
        let rows =
            subtrees.rows().into_iter().map(|(it, count)| (String::from_utf8(it).unwrap(), count));
        let rows =
            rows.sorted_by_key(|(path, count)| (Reverse(*count), path.clone())).collect_vec();
        assert_eq!(rows.iter().map(|(_, count)| count).sum::<u64>(), subtrees.total);
        rows
    }

    #[test]
    fn a_flood_in_task_directories_comes_first_however_many_tasks_there_are() {
        for tasks in [20, 50, 1000, 400_000] {
            let mut subtrees = Subtrees::default();
            for number in 0..400_000 {
                let path = match number % 20 {
                    0 => format!("/data/logs/{number}"),
                    _ => format!("/user/ann/out/_temporary/attempt_{}/part/x", number % tasks),
                };
                subtrees.add(path.as_bytes());
                assert!(subtrees.bytes <= MAX_BYTES);
            }
            let expected = [
                ("/user/ann/out/_temporary".to_owned(), 380_000),
                ("/data/logs".to_owned(), 20_000),
            ];
            assert_eq!(top(&subtrees), expected, "{tasks} tasks");
        }
    }

    #[test]
    fn one_busy_user_stands_out_among_many() {
        let mut subtrees = Subtrees::default();
        for (user, count) in (0..500).map(|user| (user, if user == 7 { 30 } else { 1 })) {
            (0..count).for_each(|_| subtrees.add(format!("/user/{user}/tmp/x").as_bytes()));
        }
        assert_eq!(top(&subtrees), [("/user".to_owned(), 499), ("/user/7/tmp".to_owned(), 30)]);
    }

    #[test]
    fn odd_paths_are_counted_too() {
        let mut subtrees = Subtrees::default();
        ["", "/", "/a", "a", "a/b", "//a", "/a//b", "/a/b/"]
            .iter()
            .for_each(|it| subtrees.add(it.as_bytes()));
        assert_eq!(top(&subtrees)[0], ("/".to_owned(), 4));
    }
}
