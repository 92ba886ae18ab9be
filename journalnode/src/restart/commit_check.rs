//! Polls the peers about the last batch while the writer is silent. A node that has missed a
//! failover learns in this way that it must not serve the old writer's batch. No reader waits for
//! these polls.

use std::time::Duration;

use hadoop_peers::restart::QuorumProbe;
use journalnode_log::engine::CommitVerdict;
use tokio::time::sleep;
use tracing::warn;

use super::quorum::RestartRules;
use crate::journal::Journal;

/// A busy writer confirms each batch with the next one within this time, and so causes no poll.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// Never returns.
pub(super) async fn confirm_last_batches(probe: &QuorumProbe, journal: &Journal) {
    loop {
        let earlier = journal.unconfirmed_batch();
        sleep(CHECK_INTERVAL).await;
        let Some(batch) = earlier.filter(|_| journal.unconfirmed_batch() == earlier) else {
            continue;
        };
        let Some(verdict) = probe.poll().await.judge_commit(batch) else { continue };
        if journal.peers.record_verdict(batch, verdict) && verdict == CommitVerdict::Superseded {
            warn!(journal = %journal.id(), "withholding the batch that ends at transaction {} from \
                standby NameNodes, because another JournalNode has promised a higher epoch than \
                {}", batch.last, batch.epoch);
        }
    }
}
