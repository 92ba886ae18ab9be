//! Distinct types for a journal's basic concepts, so that they cannot be mixed up.

use std::fmt;

use derive_more::Display;
use thiserror::Error;

/// The epoch of a writer. A higher epoch permanently fences all lower epochs.
///
/// The value is signed as in Hadoop. The first writer has epoch 1, and a new journal has promised
/// epoch 0.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Display)]
pub struct Epoch(pub i64);

/// Hadoop's value for a missing transaction (`HdfsServerConstants.INVALID_TXID`).
const NONE_ON_THE_WIRE: i64 = -12345;

/// The ID of a transaction in the edit log. The first transaction has ID 1.
///
/// The value is signed, as in Hadoop, so that comparisons produce the same responses as Hadoop's
/// JournalNode. "No transaction" is `Option::None` in this crate, and -12345 only on the wire and
/// on disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Display)]
pub struct TxId(pub i64);

impl TxId {
    /// A bound that no transaction reaches.
    pub const MAX: Self = Self(i64::MAX);

    /// Reads a protobuf `uint64` field.
    pub fn from_wire(value: u64) -> Option<Self> {
        Self::from_java(value as i64)
    }

    /// Reads a Java `long`.
    pub fn from_java(value: i64) -> Option<Self> {
        (value != NONE_ON_THE_WIRE).then_some(Self(value))
    }

    /// Writes a protobuf `uint64` field.
    pub fn to_wire(txid: Option<Self>) -> u64 {
        Self::to_java(txid) as u64
    }

    /// Writes a Java `long`.
    pub(crate) fn to_java(txid: Option<Self>) -> i64 {
        txid.map_or(NONE_ON_THE_WIRE, |txid| txid.0)
    }

    /// Returns the next transaction ID. Saturates, because malicious input can reach the maximum
    /// even though no real log can.
    #[must_use]
    pub fn next(self) -> Self {
        Self(self.0.saturating_add(1))
    }

    /// Returns the transaction before this one.
    #[must_use]
    pub fn previous(self) -> Self {
        Self(self.0.saturating_sub(1))
    }
}

/// The name of a journal, which is also the name of its directory, such as `mycluster`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Display)]
pub struct JournalId(String);

/// An invalid journal ID. Hadoop's JournalNode responds with `IllegalArgumentException`.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[error("bad journal id: {0}")]
pub struct BadJournalId(pub String);

/// The maximum length of a file name on Linux, in bytes.
const MAX_BYTES: usize = 255;

impl JournalId {
    /// Accepts a name that is safe to use as a directory name: not empty, no `/` and no leading `.`
    /// (`QuorumJournalManager.checkJournalId`). It must also fit in a file name and contain no NUL.
    pub fn new(name: &str) -> Result<Self, BadJournalId> {
        let bad = name.is_empty()
            || name.contains(['/', '\0'])
            || name.starts_with('.')
            || name.len() > MAX_BYTES;
        if bad { Err(BadJournalId(name.to_owned())) } else { Ok(Self(name.to_owned())) }
    }

    /// Returns the name unchanged.
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

/// The version of the edit log format. Versions are negative and decrease: Hadoop 3.4 uses -67.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Display)]
pub struct LayoutVersion(pub i32);

impl LayoutVersion {
    /// The version that Hadoop 3.4 writes (`NameNodeLayoutVersion.CURRENT_LAYOUT_VERSION`).
    pub const CURRENT: Self = Self(-67);
    /// The oldest version with a flags word after the version (`ADD_LAYOUT_FLAGS`).
    pub(crate) const ADD_LAYOUT_FLAGS: Self = Self(-50);
    /// The oldest version whose operations are prefixed with their length (`EDITLOG_LENGTH`).
    pub const EDITLOG_LENGTH: Self = Self(-56);
    /// The oldest version that Hadoop can read (`Storage.LAST_UPGRADABLE_LAYOUT_VERSION`).
    pub(crate) const OLDEST_READABLE: Self = Self(-16);

    /// Whether this version has a feature that was introduced in `since`.
    pub fn supports(self, since: Self) -> bool {
        self <= since
    }

    /// Whether Hadoop can read this version, which must be neither too new nor too old.
    pub(crate) fn is_readable(self) -> bool {
        (Self::CURRENT..=Self::OLDEST_READABLE).contains(&self)
    }
}

/// An edits file of `current/`, identified by its name: `edits_inprogress_%019d` or
/// `edits_%019d-%019d` (`FileJournalManager.EditLogFile`).
///
/// Sorted as in Hadoop: by first transaction, then in-progress files before finalized files, then
/// by last transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct SegmentFile {
    /// The first transaction.
    pub first: TxId,
    /// The last transaction; `None` while the segment is in progress.
    pub last: Option<TxId>,
}

impl SegmentFile {
    /// `edits_inprogress_<first>`.
    pub fn in_progress(first: TxId) -> Self {
        Self { first, last: None }
    }

    /// `edits_<first>-<last>`.
    pub fn finalized(first: TxId, last: TxId) -> Self {
        Self { first, last: Some(last) }
    }

    /// Whether the segment is still being written, or was abandoned by a writer that crashed.
    pub fn is_in_progress(&self) -> bool {
        self.last.is_none()
    }

    /// Returns the first and last transaction. For an in-progress segment, both are the first
    /// transaction.
    pub fn bounds(self) -> (TxId, TxId) {
        (self.first, self.last.unwrap_or(self.first))
    }
}

/// Formats the file name, with transaction IDs padded to 19 digits as in Hadoop.
impl fmt::Display for SegmentFile {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.last {
            None => write!(f, "edits_inprogress_{:019}", self.first.0),
            Some(last) => write!(f, "edits_{:019}-{:019}", self.first.0, last.0),
        }
    }
}

/// The state of a node's segment during recovery (`SegmentStateProto`).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Display)]
// Matches Java's single-line protobuf format, which appears in log lines and exception texts.
#[display("startTxId: {start} endTxId: {end} isInProgress: {in_progress}")]
pub struct SegmentState {
    /// The first transaction.
    pub start: TxId,
    /// The last transaction.
    pub end: TxId,
    /// Whether the segment is in progress on the node that reported it.
    pub in_progress: bool,
}

/// The recovery that a node accepted, kept in `current/paxos/<start>`
/// (`PersistedRecoveryPaxosData`). In Paxos terms: the accepted value and its ballot.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct PaxosRecord {
    /// The state that the segment must have after the recovery.
    pub segment: SegmentState,
    /// The epoch of the writer that proposed the recovery.
    pub accepted_in: Epoch,
}

/// The namespace of a journal: the content of `current/VERSION`, and the part of `NamespaceInfo`
/// that a JournalNode keeps (`StorageInfo`).
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct StorageInfo {
    /// The layout version of the NameNode that formatted or upgraded the journal.
    pub layout_version: LayoutVersion,
    /// The namespace ID, which is never 0 in a formatted journal.
    pub namespace_id: i32,
    /// The cluster ID, such as `CID-b561e103-89fe-47ce-bd1c-9afd327b4bb5`.
    pub cluster_id: String,
    /// The time at which the namespace was formatted or upgraded, in milliseconds since the Unix
    /// epoch.
    pub c_time: i64,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn absent_txid_is_minus_12345_on_the_wire() {
        assert_eq!(TxId::to_wire(None), (-12345_i64) as u64);
        assert_eq!(TxId::from_wire((-12345_i64) as u64), None);
        assert_eq!(TxId::from_wire(7), Some(TxId(7)));
    }

    #[test]
    fn arithmetic_saturates() {
        assert_eq!(TxId(i64::MAX).next(), TxId(i64::MAX));
        assert_eq!(TxId(i64::MIN).previous(), TxId(i64::MIN));
    }

    #[test]
    fn jn_041_ids_that_could_leave_the_edits_directory_are_refused() {
        for bad in ["", "a/b", ".", "..", ".hidden", "/etc", "nul\0"] {
            assert_eq!(JournalId::new(bad), Err(BadJournalId(bad.into())));
        }
        assert!(JournalId::new(&"x".repeat(256)).is_err());
        assert_eq!(JournalId::new("nsd1907").unwrap().as_str(), "nsd1907");
    }

    #[test]
    fn names_have_19_digits() {
        assert_eq!(
            SegmentFile::finalized(TxId(1), TxId(7)).to_string(),
            "edits_0000000000000000001-0000000000000000007"
        );
        assert_eq!(
            SegmentFile::in_progress(TxId(7916)).to_string(),
            "edits_inprogress_0000000000000007916"
        );
    }

    #[test]
    fn in_progress_file_sorts_before_the_finalized_file_with_the_same_start() {
        assert!(SegmentFile::in_progress(TxId(5)) < SegmentFile::finalized(TxId(5), TxId(6)));
        assert!(SegmentFile::finalized(TxId(4), TxId(9)) < SegmentFile::in_progress(TxId(5)));
    }
}
