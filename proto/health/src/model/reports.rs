//! The reports that controllers send over Hadoop RPC, as JSON.

use std::collections::BTreeMap;

use hadoop_peers::edit_sync::EditLogState;
use hadoop_peers::state::{Supervision, Suspension, Text};
use serde::{Deserialize, Serialize};

use super::election::{FencingTest, OngoingFailover, Pause};
use super::host::HostFaults;
use super::namenode::{Health, ServiceCheck};
use super::starts::FailedStarts;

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
    /// Whether the active NameNode's edit log is locked, as during a roll.
    #[serde(default)]
    pub is_edit_log_locked: bool,
    /// A sentence that says what the controller will do about a pending sync.
    #[serde(default)]
    pub stall_outlook: Option<Text>,
    /// The time since the controller detected that no NameNode is active.
    #[serde(default)]
    pub no_active_for_ms: Option<u64>,
    /// The controller's settings that have changed in its site files since it started.
    #[serde(default)]
    pub changed_keys: Vec<Text>,
    /// What the controller has found wrong on its own host.
    #[serde(default)]
    pub host_faults: HostFaults,
    /// The starts of the controller's NameNode that have ended while it was loading.
    #[serde(default)]
    pub failed_starts: Option<FailedStarts>,
    /// Whether the last poll for the metrics has found long GC pauses in the controller's NameNode.
    #[serde(default)]
    pub has_gc_pressure: bool,
    /// The pause of automatic failover, as the controller last read it from ZooKeeper.
    #[serde(default)]
    pub paused: Option<Pause>,
    /// What has started the controller.
    #[serde(default)]
    pub supervision: Option<Supervision>,
    /// What starts the controller's NameNode.
    #[serde(default)]
    pub namenode_supervision: Option<Supervision>,
}

impl ControllerReport {
    /// The method of `ZKFCProtocol` that returns the report. Hadoop's ZKFC does not have it.
    pub const METHOD: &'static str = "getControllerReport";

    /// Asks the controller to test fencing and its own host anew before it reports.
    pub const TEST_FENCING: &'static str = "test-fencing";

    /// Returns the state of the edit log. The report omits the edits that are only in memory.
    pub(crate) fn edit_log(&self) -> Option<EditLogState> {
        let open = self.synced_txid.map(|synced| EditLogState::Open { written: synced, synced });
        open.or(self.is_edit_log_locked.then_some(EditLogState::Locked))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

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
