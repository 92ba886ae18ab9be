//! The reports that controllers and archivers send over Hadoop RPC, as JSON.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::election::{FencingTest, OngoingFailover};
use super::journal::Archive;
use super::namenode::{Health, ServiceCheck};
use super::suspension::Suspension;
use super::text::Text;

/// The facts that only a controller has.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ControllerReport {
    /// The time of the report.
    pub at_ms: u64,
    /// The failover to its NameNode that is under way.
    pub failover: Option<OngoingFailover>,
    /// Its last fencing test of each other NameNode, by the name of that NameNode.
    pub fencing: BTreeMap<Text, FencingTest>,
    /// Whether the controller suspends its active NameNode in a network partition.
    #[serde(default)]
    pub self_fencing: Option<bool>,
    /// The reason why self-fencing is off.
    #[serde(default)]
    pub self_fencing_error: Option<Text>,
}

impl ControllerReport {
    /// The method of `ZKFCProtocol` that returns the report. Hadoop's ZKFC does not have it.
    pub const METHOD: &'static str = "getControllerReport";

    /// The request for a report after a new test of fencing. Earlier releases ignore it.
    pub const TEST_FENCING: &'static str = "test-fencing";
}

/// The report of a controller as it is sent. The released [`ControllerReport`] cannot get new fields,
/// and earlier releases neither send nor read the others.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct FullControllerReport {
    /// The fields that every release sends.
    #[serde(flatten)]
    pub report: ControllerReport,
    /// The suspension of the controller's NameNode.
    #[serde(default)]
    pub suspension: Option<Suspension>,
    /// The result of the controller's last health check, for users who may not check the health.
    #[serde(default)]
    pub health: Option<Health>,
    /// Whether the NameNode serves clients, if it is active.
    #[serde(default)]
    pub service_check: Option<ServiceCheck>,
    /// The time since which the controller has known of no active NameNode.
    #[serde(default)]
    pub no_active_for_ms: Option<u64>,
}

/// The report that an archiver sends to every `journalnode`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ArchiveReport {
    /// The journal that the archiver copies.
    pub journal: String,
    /// The journal's nameservice.
    pub nameservice: Option<String>,
    /// The archiver's progress.
    pub archive: Archive,
}

impl ArchiveReport {
    /// The method of `QJournalProtocol` that receives the report. Hadoop's JournalNode does not
    /// have it.
    pub const METHOD: &'static str = "reportArchive";
}
