//! What this node reports about a journal. Its peers and the controllers base decisions on the
//! report, and the overview displays it.

use hadoop_peers::state::{JournalNode, JournalReport, Supervision, SyncState};
use hadoop_process::tools::time::now_ms;
use journalnode_log::types::TxId;

use crate::journal::Journal;

/// Returns this node's report on a journal. Reading the free space can block if the disk hangs.
pub(crate) fn report(journal: &Journal) -> JournalReport {
    let status = journal.reported_status();
    let metrics = journal.metrics();
    let syncs = metrics.sync_quantiles().first().map(|(_, syncs)| *syncs).unwrap_or_default();
    let has_synced = syncs.count > 0;
    let state = match &status.out_of_service {
        _ if !status.is_formatted() => SyncState::NotFormatted,
        Some(_) => SyncState::OutOfService,
        None => SyncState::InSync,
    };
    let awaited = status.rejoin.as_ref().map(|rejoin| rejoin.waiting_for.as_str());
    let txid = |txid: TxId| u64::try_from(txid.0).ok();
    JournalReport {
        at_ms: now_ms(),
        committed_txid: status.committed_txid.and_then(txid),
        node: JournalNode {
            state: Some(Ok(state)),
            standing: Some(status.standing),
            reason: status.out_of_service.as_deref().or(awaited).map(Into::into),
            java: Some(false),
            last_txid: txid(status.highest_written),
            promised_epoch: u64::try_from(status.last_promised_epoch.0).ok(),
            sync_p50_micros: has_synced.then_some(syncs.p50),
            sync_p99_micros: has_synced.then_some(syncs.p99),
            free_bytes: status.free_space_bytes(),
            reserve_bytes: Some(status.required_bytes()),
            last_write_ms: Some(metrics.last_journal_timestamp_ms()).filter(|at| *at > 0),
            ..JournalNode::default()
        },
        hours: metrics.hours(),
        supervision: Supervision::of_process(),
        archive: journal.backup.latest().map(|status| status.archive),
        ..JournalReport::default()
    }
}
