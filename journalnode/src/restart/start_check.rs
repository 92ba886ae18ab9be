//! Polls each peer for its committed transaction after a start, in case this node's directory is an
//! old copy. No request waits for these polls.

use std::collections::BTreeSet;
use std::slice;
use std::time::Duration;

use futures_util::future::join_all;
use hadoop_conf::Configuration;
use hadoop_peers::configured::ConfiguredJournal;
use hadoop_peers::poller::{ClusterAccess, JournalPoller};
use hadoop_peers::state::JournalNodeInfo;
use journalnode_log::types::{Epoch, TxId};
use tokio::time::sleep;
use tracing::info;

use crate::journal::Journal;

const CALL_TIMEOUT: Duration = Duration::from_secs(5);

/// The time between two polls of a peer that has not responded yet.
const RETRY_INTERVAL: Duration = Duration::from_secs(2);

pub(super) struct StartCheck(JournalPoller);

impl StartCheck {
    pub(super) fn new(
        conf: &Configuration,
        journal: &ConfiguredJournal,
        access: &ClusterAccess,
    ) -> Self {
        Self(journal.poller(conf, access, CALL_TIMEOUT))
    }

    /// Returns when every node has responded, or the responses no longer matter. One response per
    /// node is enough, because this node can have forgotten only edits from before its start.
    pub(super) async fn learn_commits(&self, journal: &Journal) {
        let mut responded = BTreeSet::new();
        while journal.peers.wants_commits() && journal.status().is_formatted() {
            let addresses = self.0.addresses().await;
            let missing = addresses.iter().map(ToString::to_string);
            let polls =
                missing.filter(|it| !responded.contains(it)).map(|it| self.poll(journal, it));
            let results = join_all(polls).await;
            if results.iter().all(Option::is_some) {
                return;
            }
            responded.extend(results.into_iter().flatten());
            sleep(RETRY_INTERVAL).await;
        }
    }

    /// Polls one node, so that a hung node delays no other. Returns the address if it responds.
    async fn poll(&self, journal: &Journal, address: String) -> Option<String> {
        let polled = self.0.poll_only(slice::from_ref(&address)).await;
        let peer = polled.compare(false).nodes.pop().filter(|peer| peer.state.is_ok())?;
        let own = journal.status();
        if let Some(txid) = trusted_commit(&peer, own.info?.namespace_id, own.last_writer_epoch)
            && journal.peers.record_commit(txid)
            && txid > own.highest_written
        {
            info!(journal = %journal.id(), "{address} reports transaction {txid}, which this node \
                lacks, as committed. Until this node is in sync, a recovery with this node needs \
                another node that has that transaction");
        }
        Some(address)
    }
}

/// Returns a peer's committed transaction if it belongs to this node's log. A transaction of another
/// log would fail every recovery, so the peer must report the same namespace, which Hadoop's
/// JournalNode does not do. A peer that does not know this node's last writer may have missed a
/// restore or a rollback.
fn trusted_commit(peer: &JournalNodeInfo, namespace_id: i32, last_writer: Epoch) -> Option<TxId> {
    let is_same_log = peer.namespace_id == Some(namespace_id.into())
        && peer.promised_epoch >= Some(last_writer.0.cast_unsigned());
    peer.committed_txid.filter(|_| is_same_log).and_then(|txid| txid.try_into().ok()).map(TxId)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_peer_with_the_same_namespace_that_knows_the_last_writer_is_trusted() {
        for (namespace_id, promised_epoch, is_trusted) in [
            (Some(7), Some(4), true),
            (Some(7), Some(3), true),
            (Some(7), Some(2), false),
            (Some(7), None, false),
            (Some(8), Some(4), false),
            (None, Some(4), false),
        ] {
            let committed_txid = Some(20);
            let peer = JournalNodeInfo {
                namespace_id,
                promised_epoch,
                committed_txid,
                ..JournalNodeInfo::default()
            };
            let expected = is_trusted.then_some(TxId(20));
            assert_eq!(trusted_commit(&peer, 7, Epoch(3)), expected, "{peer:?}");
        }
    }
}
