//! Inspects JournalNodes' directories from outside the process.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, Result, ensure};

use crate::process::wait_until;

/// Timeout for a JournalNode to join a segment.
const JOIN_TIMEOUT: Duration = Duration::from_secs(60);

/// The directory of one journal on one JournalNode.
#[derive(Debug, Clone)]
pub struct JournalDir {
    root: PathBuf,
}

impl JournalDir {
    /// Returns the journal kept in `root`, which holds `current`.
    pub fn at(root: PathBuf) -> Self {
        Self { root }
    }

    /// Returns the folder that holds `current`.
    pub fn root(&self) -> &Path {
        &self.root
    }

    /// Returns the folder of the segments and epochs.
    pub fn current(&self) -> PathBuf {
        self.root.join("current")
    }

    /// Returns the folder where an upgrade keeps the previous state.
    pub fn previous(&self) -> PathBuf {
        self.root.join("previous")
    }

    /// Returns the names of the files in `current`.
    pub fn files(&self) -> Result<Vec<String>> {
        let mut names = Vec::new();
        for path in entries(&self.current())? {
            if path.is_file() {
                names.push(name_of(&path));
            }
        }
        names.sort();
        Ok(names)
    }

    /// Returns the finalized segments by first transaction.
    pub fn finalized(&self) -> Result<Vec<SegmentFile>> {
        let mut segments: Vec<_> =
            entries(&self.current())?.iter().filter_map(|path| SegmentFile::parse(path)).collect();
        segments.sort();
        Ok(segments)
    }

    /// Returns the first and the last transaction of each finalized segment.
    pub fn ranges(&self) -> Result<Vec<(u64, u64)>> {
        Ok(self.finalized()?.into_iter().map(|segment| (segment.first, segment.last)).collect())
    }

    /// Returns the first transactions of the in-progress segments, stale and empty ones not
    /// counted.
    pub fn in_progress(&self) -> Result<Vec<u64>> {
        let names = self.files()?;
        let open = names.iter().filter_map(|n| n.strip_prefix("edits_inprogress_")?.parse().ok());
        Ok(open.collect())
    }

    /// Returns the promise that fences older writers.
    pub fn last_promised_epoch(&self) -> Result<u64> {
        let file = self.current().join("last-promised-epoch");
        let text = fs::read_to_string(&file).with_context(|| format!("read {}", file.display()))?;
        Ok(text.trim().parse()?)
    }

    /// Returns every file of `current`, with its bytes. Omits a file that a running JournalNode
    /// renames or deletes before it is read.
    pub fn contents(&self) -> Result<BTreeMap<String, Vec<u8>>> {
        let mut contents = BTreeMap::new();
        for name in self.files()? {
            let path = self.current().join(&name);
            let bytes = unless_gone(&path, fs::read(&path))?;
            contents.extend(bytes.map(|bytes| (name, bytes)));
        }
        Ok(contents)
    }

    /// Waits until all of `nodes` have the newest segment open.
    pub fn await_in_sync(nodes: &[JournalDir]) -> Result<()> {
        wait_until("all JournalNodes in the newest segment", JOIN_TIMEOUT, || {
            let mut newest = Vec::new();
            for node in nodes {
                newest.push(node.in_progress()?.into_iter().max());
            }
            Ok((newest[0].is_some() && newest.iter().all(|n| *n == newest[0])).then_some(()))
        })
    }

    /// Fails where a segment that is finalized on several of `nodes` differs between them,
    /// and returns how many segments at least two of them hold.
    pub fn ensure_equal(nodes: &[JournalDir]) -> Result<usize> {
        let mut copies: BTreeMap<(u64, u64), Vec<SegmentFile>> = BTreeMap::new();
        for node in nodes {
            for segment in node.finalized()? {
                copies.entry((segment.first, segment.last)).or_default().push(segment);
            }
        }
        let mut shared = 0;
        for held in copies.values().filter(|held| held.len() > 1) {
            let mut read = Vec::new();
            for copy in held {
                let content = unless_gone(&copy.path, copy.content())?;
                read.extend(content.map(|content| (copy.path.display(), content)));
            }
            for pair in read.windows(2) {
                ensure!(pair[0].1 == pair[1].1, "{} and {} differ", pair[0].0, pair[1].0);
            }
            shared += usize::from(read.len() > 1);
        }
        Ok(shared)
    }
}

/// Returns the result of reading `path`, or `None` if reading failed and the file no longer exists.
/// A running JournalNode may purge or rename a file between the listing and the read.
pub(crate) fn unless_gone<T>(
    path: &Path,
    read: Result<T, impl Into<anyhow::Error>>,
) -> Result<Option<T>> {
    match read {
        Ok(value) => Ok(Some(value)),
        Err(_) if !path.try_exists()? => Ok(None),
        Err(error) => Err(error.into()),
    }
}

fn entries(folder: &Path) -> Result<Vec<PathBuf>> {
    let list = fs::read_dir(folder).with_context(|| format!("list {}", folder.display()))?;
    Ok(list.map(|entry| entry.map(|e| e.path())).collect::<std::io::Result<_>>()?)
}

fn name_of(path: &Path) -> String {
    path.file_name().map(|name| name.to_string_lossy().into_owned()).unwrap_or_default()
}

/// A finalized segment `edits_<first>-<last>` on disk.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct SegmentFile {
    /// First transaction.
    pub first: u64,
    /// Last transaction.
    pub last: u64,
    /// The file.
    pub path: PathBuf,
}

impl SegmentFile {
    /// Returns the segment a file name stands for, if it is a finalized one.
    pub fn parse(path: &Path) -> Option<Self> {
        let range = path.file_name()?.to_str()?.strip_prefix("edits_")?;
        let (first, last) = range.split_once('-')?;
        Some(Self { first: first.parse().ok()?, last: last.parse().ok()?, path: path.to_owned() })
    }

    /// Returns its bytes without the 0xFF padding a file keeps when its writer died.
    ///
    /// A checksum may end in 0xFF too; it is cut off on every copy alike.
    pub fn content(&self) -> Result<Vec<u8>> {
        let mut bytes =
            std::fs::read(&self.path).with_context(|| format!("read {}", self.path.display()))?;
        let end = bytes.iter().rposition(|byte| *byte != 0xff).map_or(0, |last| last + 1);
        bytes.truncate(end);
        Ok(bytes)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_read_error_of_a_missing_file_is_ignored() {
        let folder = tempfile::tempdir().unwrap();
        let missing = folder.path().join("purged");
        assert_eq!(unless_gone(&missing, fs::read(&missing)).unwrap(), None);
        assert!(unless_gone(folder.path(), fs::read(folder.path())).is_err());
    }

    #[test]
    fn a_different_copy_on_any_node_is_found() {
        let folder = tempfile::tempdir().unwrap();
        let nodes = ["jn1", "jn2", "jn3"].map(|name| JournalDir::at(folder.path().join(name)));
        let segment = |node: &JournalDir| node.current().join("edits_1-2");
        for node in &nodes {
            fs::create_dir_all(node.current()).unwrap();
            fs::write(segment(node), "same").unwrap();
        }
        assert_eq!(JournalDir::ensure_equal(&nodes).unwrap(), 1);
        for node in &nodes {
            fs::write(segment(node), "different").unwrap();
            assert!(JournalDir::ensure_equal(&nodes).is_err());
            fs::write(segment(node), "same").unwrap();
        }
    }

    #[test]
    fn in_progress_files_are_not_finalized() {
        let file =
            SegmentFile::parse(Path::new("/x/edits_0000000000000000001-0000000000000000007"));
        assert_eq!(file.map(|s| (s.first, s.last)), Some((1, 7)));
        assert_eq!(SegmentFile::parse(Path::new("/x/edits_inprogress_0000000000000000008")), None);
    }
}
