//! Polls the peers about the last batch while the writer is silent. A node that has missed a
//! failover learns in this way that it must not serve the old writer's batch. No reader waits for
//! these polls.

use std::time::Duration;

use tokio::time::sleep;
use tracing::{info, warn};

use super::probe::QuorumProbe;
use crate::journal::Journal;

const CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// The interval during an outage of the peers or the writer. Each poll makes Hadoop's JournalNode
/// scan its in-progress segment.
const RETRY_INTERVAL: Duration = Duration::from_secs(5);

/// Never returns.
pub(super) async fn confirm_last_batches(probe: &QuorumProbe, journal: &Journal, instance: u32) {
    let mut reported = None;
    loop {
        let Some(batch) = journal.batch_to_confirm() else {
            sleep(CHECK_INTERVAL).await;
            continue;
        };
        let quorum = probe.poll().await;
        let had_reached_majority = journal.commit_evidence().has_reached_majority();
        journal.commit_evidence().record(batch, quorum.judge_commit(instance, batch));
        let has_reached_majority = journal.commit_evidence().has_reached_majority();
        if has_reached_majority && !had_reached_majority {
            info!(journal = %journal.id(), "enough JournalNodes respond to confirm the edits that \
                this node serves to standby NameNodes");
        }
        let is_withheld = journal.withheld_batch() == Some(batch);
        if is_withheld && reported.replace(batch) != Some(batch) {
            warn!(journal = %journal.id(), "withholding the batch that ends at transaction {} from \
                standby NameNodes, because no majority of the JournalNodes confirms it. This node \
                may have missed a failover; run `journalnode status`", batch.last);
        }
        let is_outage = is_withheld || !has_reached_majority;
        sleep(if is_outage { RETRY_INTERVAL } else { CHECK_INTERVAL }).await;
    }
}
