//! Converts a JournalNode's report to the node's state.

use super::report::JournalNode;
use super::report::JournalReport;
use crate::state::{Implementation, JournalNodeInfo, PollError, Polled, SyncState};

impl From<JournalReport> for JournalNodeInfo {
    fn from(report: JournalReport) -> Self {
        let JournalReport { committed_txid, node, hours, archive, restart, .. } = report;
        Self {
            committed_txid,
            hours,
            snapshot_failure: report.snapshot_failure,
            archive,
            accepts_edits: restart.map(|restart| restart.accepts_edits),
            restart,
            namespace_id: report.namespace_id,
            last_finalized: report.last_finalized,
            damaged_segments: report.damaged_segments,
            damaged_first_txids: report.damaged_first_txids.unwrap_or_default(),
            failed_parts: report.failed_parts,
            ..Self::from(node)
        }
    }
}

fn reported_state(node: &JournalNode) -> Polled<SyncState> {
    match node.state.as_ref().ok_or_else(PollError::not_polled)? {
        Ok(state) => Ok(node.sync_state.unwrap_or(*state)),
        Err(failure) => Err(PollError::reported(failure.kind, node.reason.as_ref())),
    }
}

impl From<JournalNode> for JournalNodeInfo {
    fn from(node: JournalNode) -> Self {
        Self {
            state: reported_state(&node),
            address: node.address,
            reason: node.reason,
            standing: node.standing,
            implementation: node.java.map(Implementation::from_java_flag),
            last_txid: node.last_txid,
            lag_txns: node.lag_txns,
            sync_p50_micros: node.sync_p50_micros,
            sync_p99_micros: node.sync_p99_micros,
            free_bytes: node.free_bytes,
            reserve_bytes: node.reserve_bytes,
            last_write_ms: node.last_write_ms,
            as_of_ms: node.as_of_ms,
            promised_epoch: node.promised_epoch,
            web_address: node.web_address,
            ..Self::default()
        }
    }
}
