//! Gets a node from a clean shutdown back in sync. The peers must confirm the segment's epoch, and
//! the writer must have dropped its connection to the previous process.

use std::sync::Arc;
use std::time::Duration;

use hadoop_peers::restart::{
    NameNodes, Purpose, QuorumProbe, QuorumState, REACH_TIMEOUT, WriterReach,
};
use tokio::time::{Instant, sleep, timeout};
use tracing::info;

use super::quorum::{ClaimVerdict, RestartRules};
use crate::journal::Journal;

const FIRST_POLL_INTERVAL: Duration = Duration::from_millis(10);
const MAX_POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Returns when the node is in sync, or has found that it needs a roll.
pub(super) async fn settle(
    probe: &QuorumProbe,
    namenodes: &NameNodes,
    journal: &Arc<Journal>,
    instance: u32,
) {
    let mut interval = FIRST_POLL_INTERVAL;
    let mut has_tested = false;
    let mut has_logged = false;
    while journal.is_resuming() {
        // The poll comes second, so that it shows any write that failed on the old connection.
        let may_be_stale = journal.writer_watch().may_be_stale(Instant::now());
        let quorum = probe.poll().await;
        decide_claim(journal, &quorum, instance).await;
        if journal.writer.claim.epoch().is_some() {
            if !std::mem::replace(&mut has_logged, true) {
                info!(journal = %journal.id(), "the segment stays closed until more JournalNodes \
                    have confirmed its epoch and its last edit: {}", quorum.describe_missing());
            }
        } else if !journal.is_resuming() || quorum.needs_roll_to_resume(instance) {
            return;
        } else if !may_be_stale && quorum.shows_nothing_missed(instance) {
            journal.writer_watch().end_resumption();
            info!(
                journal = %journal.id(),
                "this node has missed no edits, and needs no edit log roll"
            );
            return;
        }
        if may_be_stale
            && !has_tested
            && let Some(active) = namenodes.writer().await.active()
        {
            has_tested = true;
            let mut reach = WriterReach::new(probe, Purpose::Resume(instance), quorum);
            // If the test fails, the node waits until the writer has closed the old connection.
            let _ = timeout(REACH_TIMEOUT, reach.test_connections(namenodes, active)).await;
        }
        sleep(interval).await;
        interval = (interval * 2).min(MAX_POLL_INTERVAL);
    }
}

async fn decide_claim(journal: &Arc<Journal>, quorum: &QuorumState, instance: u32) {
    let Some(epoch) = journal.writer.claim.epoch() else { return };
    let last_txid = journal.status().highest_written.0.cast_unsigned();
    match quorum.judge_claim(instance, epoch.0.cast_unsigned(), last_txid) {
        ClaimVerdict::Confirmed => {
            // A hung disk must not block the task that handles signals.
            let confirmed = Arc::clone(journal);
            journal.blocking().offload(async move { confirmed.confirm_claim().await }).await;
        }
        ClaimVerdict::Superseded { witness } => {
            journal.writer.claim.abandon(format_args!("{witness} has promised a higher epoch"));
        }
        ClaimVerdict::Unknown => {}
    }
}
