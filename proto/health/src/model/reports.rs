//! The reports that controllers and archivers send over Hadoop RPC, as JSON.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::election::{FencingTest, OngoingFailover};
use super::host::HostFaults;
use super::journal::Archive;
use super::namenode::{Health, ServiceCheck};
use super::parts::PartFailure;
use super::suspension::Suspension;
use super::text::Text;

/// The information that only a controller can provide. A new field needs a default, because the
/// controllers of the previous release do not send it.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct ControllerReport {
    /// The time of the report.
    pub at_ms: u64,
    /// The release of the controller.
    #[serde(default)]
    pub version: Option<Text>,
    /// The ongoing failover to the controller's NameNode, if any.
    pub failover: Option<OngoingFailover>,
    /// The controller's latest fencing test against each other NameNode, keyed by NameNode ID.
    pub fencing: BTreeMap<Text, FencingTest>,
    /// Whether the controller suspends its active NameNode in a network partition.
    #[serde(default)]
    pub self_fencing: Option<bool>,
    /// The reason why self-fencing is off.
    #[serde(default)]
    pub self_fencing_error: Option<Text>,
    /// Set while the controller's NameNode is suspended.
    #[serde(default)]
    pub suspension: Option<Suspension>,
    /// The result of the controller's last health check, for users who are not allowed to run one.
    #[serde(default)]
    pub health: Option<Health>,
    /// Whether the NameNode serves clients, if it is active.
    #[serde(default)]
    pub service_check: Option<ServiceCheck>,
    /// The last transaction that the NameNode has synced, if it is active.
    #[serde(default)]
    pub synced_txid: Option<u64>,
    /// The time since the controller detected that no NameNode is active.
    #[serde(default)]
    pub no_active_for_ms: Option<u64>,
    /// The controller's settings that have changed in its site files since it started.
    #[serde(default)]
    pub changed_keys: Vec<Text>,
    /// What the controller has found wrong on its own host.
    #[serde(default)]
    pub host_faults: HostFaults,
}

impl ControllerReport {
    /// The method of `ZKFCProtocol` that returns the report. Hadoop's ZKFC does not have it.
    pub const METHOD: &'static str = "getControllerReport";

    /// Asks the controller to test fencing and its own host anew before it reports.
    pub const TEST_FENCING: &'static str = "test-fencing";
}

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

    #[test]
    fn controller_reports_of_older_and_newer_releases_are_parsed() {
        let parse = |json| serde_json::from_str::<ControllerReport>(json).unwrap();
        let older = parse(r#"{"at_ms": 7, "failover": null, "fencing": {}}"#);
        assert_eq!((older.at_ms, older.synced_txid), (7, None));
        let newer = parse(
            r#"{"at_ms": 7, "fencing": {}, "synced_txid": 9, "unknown": [1],
                "host_faults": {"lacks_namespace": true, "unknown": true}}"#,
        );
        assert_eq!((newer.at_ms, newer.synced_txid), (7, Some(9)));
        assert!(newer.host_faults.lacks_namespace);
    }
}
