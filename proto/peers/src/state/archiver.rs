//! The reports that an archiver sends to the JournalNodes, as JSON.

use serde::{Deserialize, Serialize};

use super::journal::Archive;
use super::parts::PartFailure;
use super::text::Text;

/// The report that an archiver sends to every `journalnode`.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct ArchiveReport {
    /// The journal that the archiver copies.
    pub journal: String,
    /// The journal's nameservice.
    pub nameservice: Option<String>,
    /// The archiver's progress.
    pub archive: Archive,
    /// The directories that the archiver cannot snapshot, with the reasons.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub snapshot_failure: Option<Text>,
    /// The other parts of the archiver that do not work.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub failed_parts: Vec<PartFailure>,
}

impl ArchiveReport {
    /// The method of `QJournalProtocol` that receives the report. Hadoop's JournalNode does not
    /// have it.
    pub const METHOD: &'static str = "reportArchive";
}

/// What an archiver sends instead of an [`ArchiveReport`] until its first pass succeeds, because it
/// does not know the age of the backup yet.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ArchiverStartReport {
    /// The journal that the archiver copies.
    pub journal: String,
    /// The journal's nameservice.
    pub nameservice: Option<String>,
    /// The error of the latest pass.
    pub start_failure: Text,
}

/// The state of an archiver. This is also the format of `backup-report.json`.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct ArchiverStatus {
    /// The archiver's progress.
    #[serde(flatten)]
    pub archive: Archive,
    /// The directories that the archiver cannot snapshot, with the reasons.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub snapshot_failure: Option<Text>,
    /// The other parts of the archiver that do not work.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub failed_parts: Vec<PartFailure>,
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The content of `backup-report.json` must survive an upgrade and a rollback.
    #[test]
    fn saved_archive_reports_of_version_0_1_5_are_read_and_written_unchanged() {
        let healthy = r#"{"at_ms":7,"last_txid":9,"place":"/backup","error":null}"#;
        let failing = r#"{"at_ms":7,"last_txid":9,"place":"/backup","error":"disk full",
            "snapshot_failure":"cannot snapshot /data"}"#;
        for (json, failure) in [(healthy, None), (failing, Some("cannot snapshot /data"))] {
            let saved: ArchiverStatus = serde_json::from_str(json).unwrap();
            assert_eq!((saved.archive.at_ms, saved.archive.last_txid), (7, Some(9)));
            assert_eq!(saved.snapshot_failure, failure.map(Text::from));
            assert!(saved.failed_parts.is_empty());
            let original: serde_json::Value = serde_json::from_str(json).unwrap();
            assert_eq!(serde_json::to_value(&saved).unwrap(), original);
        }
    }
}
