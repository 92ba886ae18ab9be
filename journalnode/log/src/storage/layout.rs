//! The file names in `current/` (the patterns of `FileJournalManager`), and functions to list them.
//! A number consists of ASCII digits, and need not be padded to 19 digits. A name whose number
//! overflows `i64` is ignored.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use hadoop_process::tools::time::compact_utc;

use super::disk::{Disk, DiskError, if_found};
use crate::types::{Epoch, SegmentFile, TxId};

/// The paths of one journal's files (`Storage.StorageDirectory`, `JNStorage`).
#[derive(Clone, Debug)]
pub(super) struct Layout {
    pub(super) root: PathBuf,
    pub(super) current: PathBuf,
    pub(super) previous: PathBuf,
    pub(super) paxos: PathBuf,
}

pub(super) const VERSION: &str = "VERSION";

pub(super) const LAST_PROMISED_EPOCH: &str = "last-promised-epoch";

pub(super) const LAST_WRITER_EPOCH: &str = "last-writer-epoch";

pub(super) const COMMITTED_TXID: &str = "committed-txid";

pub(super) const PAXOS: &str = "paxos";

const LOCK: &str = "in_use.lock";

impl Layout {
    pub(super) fn new(root: PathBuf) -> Self {
        let current = root.join("current");
        let paxos = current.join(PAXOS);
        Self { previous: root.join("previous"), paxos, current, root }
    }

    pub(super) fn lock(&self) -> PathBuf {
        self.root.join(LOCK)
    }

    pub(super) fn previous_tmp(&self) -> PathBuf {
        self.root.join("previous.tmp")
    }

    pub(super) fn removed_tmp(&self) -> PathBuf {
        self.root.join("removed.tmp")
    }

    pub(super) fn finalized_tmp(&self) -> PathBuf {
        self.root.join("finalized.tmp")
    }

    pub(super) fn last_checkpoint_tmp(&self) -> PathBuf {
        self.root.join("lastcheckpoint.tmp")
    }

    pub(super) fn previous_checkpoint(&self) -> PathBuf {
        self.root.join("previous.checkpoint")
    }

    pub(super) fn version(&self) -> PathBuf {
        self.current.join(VERSION)
    }

    pub(super) fn segment(&self, file: SegmentFile) -> PathBuf {
        self.current.join(file.to_string())
    }

    pub(super) fn download(&self, first: TxId, epoch: Epoch) -> PathBuf {
        self.current.join(format!("{}.epoch={epoch}", SegmentFile::in_progress(first)))
    }

    /// Returns the directory for the segments that the syncer fetches.
    pub(super) fn edits_sync(&self) -> PathBuf {
        self.root.join("edits.sync")
    }

    /// Returns the file with the last report of an archiver.
    pub(super) fn backup_report(&self) -> PathBuf {
        self.root.join("backup-report.json")
    }

    /// Returns the file that lets the next process resume the in-progress segment.
    pub(super) fn clean_shutdown(&self) -> PathBuf {
        self.root.join("clean-shutdown.json")
    }

    pub(super) fn synced(&self, file: SegmentFile) -> PathBuf {
        self.edits_sync().join(file.to_string())
    }

    /// Returns the path at which a peer's copy of a damaged segment is kept until it is compared
    /// with the other copies.
    pub(super) fn copy(&self, file: SegmentFile, peer: usize) -> PathBuf {
        self.edits_sync().join(format!("{file}.from-{peer}"))
    }

    /// Returns the path of the peer's copy that was chosen to replace a damaged segment.
    pub(super) fn good_copy(&self, file: SegmentFile) -> PathBuf {
        self.edits_sync().join(format!("{file}.good"))
    }

    pub(super) fn paxos_record(&self, first: TxId) -> PathBuf {
        self.paxos.join(first.to_string())
    }
}

/// Returns the directory in which a restore preserves the old `current`. JournalNodes and NameNodes
/// use the same naming scheme.
pub fn before_restore(root: &Path, restore_ms: u64) -> PathBuf {
    root.join(format!("before-restore-{}", compact_utc(restore_ms)))
}

/// Returns the path with `suffix` appended to its file name.
pub(super) fn with_suffix(path: &Path, suffix: &str) -> PathBuf {
    let mut name = path.as_os_str().to_owned();
    name.push(suffix);
    PathBuf::from(name)
}

const EDITS: &str = "edits_";

const IN_PROGRESS: &str = "edits_inprogress_";

/// Parses a name that is exactly `edits_<first>-<last>` or `edits_inprogress_<first>`.
pub fn segment(name: &str) -> Option<SegmentFile> {
    if let Some(first) = name.strip_prefix(IN_PROGRESS) {
        return txid(first).map(SegmentFile::in_progress);
    }
    let (first, last) = name.strip_prefix(EDITS)?.split_once('-')?;
    Some(SegmentFile::finalized(txid(first)?, txid(last)?))
}

/// Returns the first transaction of a file derived from an in-progress file, such as `.empty`,
/// `.stale` or `.epoch=3`. Hadoop's pattern is `edits_inprogress_(\d+).*(\S+)`, whose last group
/// consumes the last digit if there is no suffix.
pub(super) fn leftover(name: &str) -> Option<TxId> {
    let rest = name.strip_prefix(IN_PROGRESS)?;
    let end = rest.find(|c: char| !c.is_ascii_digit()).unwrap_or(rest.len());
    let end = if end == rest.len() { end.checked_sub(1)? } else { end };
    if rest.ends_with([' ', '\t', '\n', '\u{b}', '\u{c}', '\r']) {
        return None;
    }
    txid(&rest[..end])
}

/// Returns the first transaction of the segment that a file in `paxos/` belongs to.
pub(super) fn paxos(name: &str) -> Option<TxId> {
    txid(name)
}

/// Parses a transaction ID that consists only of digits, of any length, as in Hadoop's patterns.
pub fn txid(digits: &str) -> Option<TxId> {
    let numeric = !digits.is_empty() && digits.bytes().all(|byte| byte.is_ascii_digit());
    numeric.then(|| digits.parse().ok().map(TxId)).flatten()
}

/// Returns the segments in `current/`. The result is empty if the directory does not exist.
pub(super) fn segments(
    disk: &dyn Disk,
    layout: &Layout,
) -> Result<BTreeSet<SegmentFile>, DiskError> {
    let mut segments = Vec::new();
    let visited = disk.visit_names(&layout.current, &mut |name| {
        segments.extend(segment(name));
    });
    match visited {
        Err(error) if error.is_not_found() => Ok(BTreeSet::new()),
        // Sorting once is cheaper than inserting 100,000 entries one by one.
        visited => visited.map(|()| segments.into_iter().collect()),
    }
}

/// Returns the actual path of a segment.
pub(super) fn path_of(
    disk: &dyn Disk,
    layout: &Layout,
    file: SegmentFile,
) -> Result<PathBuf, DiskError> {
    Ok(layout.current.join(name_of(disk, layout, file)?))
}

/// Returns the actual file name of a segment, whose numbers may have fewer or more than 19 digits.
pub(super) fn name_of(
    disk: &dyn Disk,
    layout: &Layout,
    file: SegmentFile,
) -> Result<String, DiskError> {
    let usual = file.to_string();
    if disk.kind(&layout.current.join(&usual))?.is_some() {
        return Ok(usual);
    }
    let entries = if_found(disk.read_dir(&layout.current))?.unwrap_or_default();
    let found = entries.into_iter().find(|entry| segment(&entry.name) == Some(file));
    Ok(found.map_or(usual, |entry| entry.name))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn finalized(first: i64, last: i64) -> Option<SegmentFile> {
        Some(SegmentFile::finalized(TxId(first), TxId(last)))
    }

    #[test]
    fn jn_118_segment_names_may_have_any_number_of_digits() {
        assert_eq!(segment("edits_1-3"), finalized(1, 3));
        assert_eq!(segment("edits_0000000000000000001-0000000000000000003"), finalized(1, 3));
        assert_eq!(segment("edits_00000000000000000000001-3"), finalized(1, 3));
        assert_eq!(segment("edits_inprogress_7"), Some(SegmentFile::in_progress(TxId(7))));
        assert_eq!(
            segment("edits_9223372036854775807-9223372036854775807").unwrap().first.0,
            i64::MAX
        );
    }

    #[test]
    fn jn_118_other_file_names_are_ignored() {
        let last = "edits_0000000000000000001-0000000000000000003";
        for suffix in [".trash", ".empty", ".tmp", ".epoch=1", " ", "-4", ".md5"] {
            assert_eq!(segment(&format!("{last}{suffix}")), None, "{suffix}");
        }
        for name in [
            "edits_inprogress_7.empty",
            "edits_inprogress_7.epoch=2",
            "edits_inprogress_",
            "edits_inprogress_x",
            "edits_-3",
            "edits_1-",
            "edits_+1-3",
            "edits_1",
            "edits",
            "Edits_1-3",
            "edits_9223372036854775808-9223372036854775809",
            "VERSION",
            "",
            "edits_inprogress_9223372036854775808",
            "edits_١-٣",
        ] {
            assert_eq!(segment(name), None, "{name}");
        }
    }

    #[test]
    fn jn_083_leftover_files_have_an_in_progress_name_with_a_suffix() {
        for suffix in [".empty", ".stale", ".corrupt", ".trash", ".epoch=12", "x", "-9"] {
            assert_eq!(
                leftover(&format!("edits_inprogress_0000000000000000007{suffix}")),
                Some(TxId(7))
            );
        }
        for name in
            ["edits_inprogress_.empty", "edits_inprogress_7.x ", "edits_1-3.trash", "VERSION"]
        {
            assert_eq!(leftover(name), None, "{name}");
        }
        // 20 digits overflow, but Hadoop's pattern leaves the last digit to its final group.
        assert_eq!(
            leftover("edits_inprogress_10000000000000000000").unwrap().0,
            1_000_000_000_000_000_000
        );
    }

    #[test]
    fn jn_083_paxos_file_names_consist_of_digits() {
        assert_eq!(paxos("4"), Some(TxId(4)));
        assert_eq!((paxos("4.tmp"), paxos("")), (None, None));
    }
}
