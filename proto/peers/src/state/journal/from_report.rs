//! Converts between a JournalNode's report and the node's state.

use super::report::{JournalNode, JournalReport};
use crate::state::{
    Implementation, JournalNodeInfo, PollError, PollErrorKind, Polled, SyncState, error_text,
    is_restricted,
};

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
            supervision: report.supervision,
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

impl From<&JournalNodeInfo> for JournalNode {
    fn from(node: &JournalNodeInfo) -> Self {
        let state = match &node.state {
            Ok(SyncState::Excluded) if node.lag_txns > Some(0) => Some(Ok(SyncState::Lagging)),
            Err(error) if error.kind == PollErrorKind::NotPolled => None,
            state => Some(state.clone()),
        };
        Self {
            address: node.address.clone(),
            state,
            sync_state: node.state.clone().ok(),
            standing: node.standing,
            reason: error_text(&node.state)
                .or_else(|| node.reason.clone())
                .filter(|why| !why.is_empty()),
            java: node.implementation.map(|program| program == Implementation::Hadoop),
            last_txid: node.last_txid,
            lag_txns: node.lag_txns,
            sync_p50_micros: node.sync_p50_micros,
            sync_p99_micros: node.sync_p99_micros,
            free_bytes: node.free_bytes,
            reserve_bytes: node.reserve_bytes,
            last_write_ms: node.last_write_ms,
            as_of_ms: node.as_of_ms,
            promised_epoch: node.promised_epoch,
            web_address: node.web_address.clone(),
            access_denied: is_restricted(&node.state),
        }
    }
}
