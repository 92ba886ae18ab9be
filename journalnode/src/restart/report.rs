//! The part of a JournalNode's report that its peers need for a safe restart.

use hadoop_common::overview::JournalReport;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::journal::Journal;
use crate::node::{JournalNode, ShutdownPhase};

/// The key of the restart section in the JSON form of a [`JournalReport`]. Earlier releases ignore
/// the key.
const KEY: &str = "restart";

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct RestartReport {
    /// Whether a segment is open and nothing indicates that the writer has excluded the node.
    pub(super) accepts_edits: bool,
    pub(super) shutdown: ShutdownPhase,
}

impl RestartReport {
    /// Creates the restart section of a report. The shutdown phase is read last, because a node
    /// that decided to exit while it was excluded must not appear to be in sync and serving.
    pub(crate) fn of(node: &JournalNode, journal: &Journal) -> Self {
        Self { accepts_edits: journal.accepts_edits(), shutdown: node.shutdown_phase() }
    }

    /// Returns `report` as JSON, with the restart section added.
    pub(crate) fn added_to(self, report: &JournalReport) -> String {
        let mut json = json!(report);
        json[KEY] = json!(self);
        json.to_string()
    }

    /// Extracts the restart section from a report; `None` if an earlier release wrote the report.
    pub(super) fn found_in(report: &Value) -> Option<Self> {
        Self::deserialize(&report[KEY]).ok()
    }
}
