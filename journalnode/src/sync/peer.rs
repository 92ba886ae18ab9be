use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use hadoop_conf::Configuration;
use hadoop_conf::journal_nodes::SharedJournal;
use hadoop_conf::nameservices::{SharedEditsError, shared_journal};
use hadoop_ipc::client::{ClientError, Identity, Target};
use hadoop_ipc::net::{is_local_address, resolve};
use hadoop_peers::journal_client::{Caller, JournalNodeClient};
use journalnode_client::fetch::SegmentFetcher;
use journalnode_client::fetch::segment_url::peer_segment_url;
use journalnode_log::engine::Manifest;
use journalnode_log::types::{Epoch, JournalId, StorageInfo, TxId};
use journalnode_log::wire;
use parking_lot::Mutex;
use tracing::{info, warn};

/// The timeout for an RPC call to a peer. These calls never delay a NameNode's request.
/// After a timeout, the syncer continues with the next peer, and tries again in a later round.
const CALL_TIMEOUT: Duration = Duration::from_secs(30);

/// An RPC client for one journal on another JournalNode.
pub(crate) struct Peer {
    journal: JournalId,
    client: JournalNodeClient,
    is_failing: Mutex<bool>,
}

impl Peer {
    pub(super) fn new(
        target: Target,
        journal: JournalId,
        nameservice: Option<String>,
        identity: Identity,
    ) -> Self {
        let caller = (Caller::JournalNode, identity);
        let client =
            JournalNodeClient::new(target, journal.as_str(), nameservice, caller, CALL_TIMEOUT);
        Self { journal, client, is_failing: Mutex::new(false) }
    }

    pub(crate) fn target(&self) -> &Target {
        self.client.target()
    }

    /// Returns the URL of a segment on this peer. `from_url` is the base URL that the peer
    /// reported.
    pub(crate) fn segment_url(
        &self,
        from_url: &str,
        first: TxId,
        namespace: &StorageInfo,
    ) -> Option<String> {
        peer_segment_url(from_url, &self.target().host, self.journal.as_str(), first, namespace)
    }

    /// Logs when the peer starts failing and when it recovers, once per change.
    pub(super) fn note(&self, fault: Option<&ClientError>) {
        let mut is_failing = self.is_failing.lock();
        let (journal, peer) = (&self.journal, self.target());
        match fault {
            Some(error) if !*is_failing => {
                warn!(%journal, %peer, "cannot sync with the peer: {error}");
            }
            None if *is_failing => info!(%journal, %peer, "syncing with the peer has resumed"),
            _ => {}
        }
        *is_failing = fault.is_some();
    }

    /// Returns the peer's segments, and the address at which it serves them.
    pub(crate) async fn manifest(
        &self,
        in_progress_ok: bool,
    ) -> Result<(Manifest, Option<String>), ClientError> {
        match self.manifest_since(TxId(0), in_progress_ok).await {
            Err(error) if in_progress_ok && is_overlap(&error) => self.manifest_in_parts().await,
            answer => answer,
        }
    }

    /// Lists the peer's segments in two requests: first the finalized segments, then any later
    /// segments.
    ///
    /// If Hadoop's JournalNode is killed in the middle of a segment, it keeps the in-progress file
    /// next to the finalized copy that it fetches later. It then refuses any listing that includes
    /// both files.
    async fn manifest_in_parts(&self) -> Result<(Manifest, Option<String>), ClientError> {
        let (mut all, url) = self.manifest_since(TxId(0), false).await?;
        let last = all.logs.iter().filter_map(|log| log.end).max();
        let (newest, _) = self.manifest_since(last.map_or(TxId(0), TxId::next), true).await?;
        all.logs.extend(newest.logs);
        all.committed_txid = all.committed_txid.max(newest.committed_txid);
        Ok((all, url))
    }

    async fn manifest_since(
        &self,
        since: TxId,
        in_progress_ok: bool,
    ) -> Result<(Manifest, Option<String>), ClientError> {
        let answer = self.client.manifest(since.0 as u64, in_progress_ok).await?;
        let logs: Vec<_> = answer.manifest.logs.iter().map(wire::manifest_entry).collect();
        let committed_txid = match answer.manifest.committed_txn_id {
            Some(txid) => TxId::from_wire(txid),
            // Hadoop 2.7 does not report the committed transaction ID. A segment is finalized once
            // a majority has all of its edits.
            None => logs.iter().filter(|log| !log.in_progress).filter_map(|log| log.end).max(),
        };
        Ok((Manifest { logs, committed_txid }, answer.from_url))
    }

    /// Returns the peer's namespace; `None` for Hadoop 3.4 or older, which does not report it.
    pub(super) async fn namespace(&self) -> Result<Option<StorageInfo>, ClientError> {
        Ok(self.client.storage_info().await?.as_ref().map(wire::storage_info_from))
    }

    /// Returns the highest epoch that the peer promised.
    pub(super) async fn promised(&self) -> Result<Epoch, ClientError> {
        Ok(wire::epoch(self.client.state().await?.last_promised_epoch))
    }

    /// Returns the time at which the peer's namespace was formatted or upgraded.
    pub(super) async fn c_time(&self) -> Result<i64, ClientError> {
        self.client.c_time().await
    }
}

/// Whether Hadoop's JournalNode refused a listing because it has two files for one segment.
fn is_overlap(error: &ClientError) -> bool {
    let ClientError::Remote(error) = error else { return false };
    error.exception.message.starts_with("Invalid log manifest")
}

/// The peers of a journal, and the fetcher that downloads their segments.
pub(crate) struct Peers {
    pub(crate) all: Vec<Peer>,
    /// The total number of nodes, including this node.
    pub(crate) nodes: usize,
    pub(crate) fetcher: Arc<SegmentFetcher>,
    /// The time between two rounds of the syncer.
    pub(crate) interval: Duration,
}

/// The configured peers of a journal. Host names stay unresolved until each connection is opened.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct QuorumMembers {
    /// The number of nodes that host the journal, including this node.
    pub nodes: usize,
    /// The addresses of the other nodes.
    pub others: Vec<Target>,
}

impl QuorumMembers {
    /// Reads the peers from `dfs.namenode.shared.edits.dir`; `None` if the setting does not list
    /// the nodes of this journal. `own` is the address at which this node listens. Entries that
    /// resolve to `own` are not counted as peers.
    pub(crate) async fn of(
        conf: &Configuration,
        journal: &str,
        nameservice: Option<&str>,
        own: SocketAddr,
    ) -> Result<Option<Self>, SharedEditsError> {
        let Some(written) = shared_journal(conf, nameservice)? else { return Ok(None) };
        if written.journal_id != journal {
            return Ok(None);
        }
        let written = SharedJournal::new(conf, written);
        let uri = written.resolve_apart().await?;
        let mut others = Vec::new();
        for node in &uri.journal_nodes {
            let target = Target::new(node.host.clone(), node.port);
            if !others.contains(&target) && !is_self(&node.host, node.port, own).await {
                others.push(target);
            }
        }
        // DNS may omit this node while it is starting.
        let least = if written.has_group_names { others.len() + 1 } else { 0 };
        Ok(Some(Self { nodes: uri.journal_nodes.len().max(least), others }))
    }
}

/// Whether an address refers to this node. A name that cannot be resolved now is assumed to be a
/// peer, because a node's request to itself is harmless.
pub(crate) async fn is_self(host: &str, port: u16, own: SocketAddr) -> bool {
    if port != own.port() {
        return false;
    }
    let Ok(addresses) = resolve(host, port).await else { return false };
    addresses.into_iter().any(|address| serves(own.ip(), address.ip()))
}

/// Whether a server bound to `own` is reached at `address`.
fn serves(own: IpAddr, address: IpAddr) -> bool {
    address.is_unspecified()
        || own == address
        || (own.is_unspecified() && is_local_address(address))
}

#[cfg(test)]
mod tests {
    use super::*;

    async fn others(own: &str, uri: &str) -> Vec<String> {
        let conf = hadoop_conf::Configuration::of_pairs(&[("dfs.namenode.shared.edits.dir", uri)]);
        let member =
            QuorumMembers::of(&conf, "j", None, own.parse().unwrap()).await.unwrap().unwrap();
        assert_eq!(member.nodes, 3);
        member.others.iter().map(ToString::to_string).collect()
    }

    #[tokio::test]
    async fn jn_140_this_nodes_address_is_not_a_peer() {
        let uri = "qjournal://127.0.0.1:8485;127.0.0.1:18485;192.0.2.1:8485/j";
        let expected = ["127.0.0.1:18485", "192.0.2.1:8485"];
        assert_eq!(others("127.0.0.1:8485", uri).await, expected);
        assert_eq!(others("0.0.0.0:8485", uri).await, expected);
        assert_eq!(others("127.0.0.1:1", uri).await.len(), 3);
    }

    #[tokio::test]
    async fn two_nodes_of_one_machine_may_share_a_port_on_different_addresses() {
        let uri = "qjournal://127.0.0.1:8485;127.0.0.2:8485;0.0.0.0:8485/j";
        assert_eq!(others("127.0.0.1:8485", uri).await, ["127.0.0.2:8485"]);
    }

    #[tokio::test]
    async fn unresolvable_host_is_still_a_peer() {
        let uri = "qjournal://no-such-host.invalid:8485;127.0.0.1:1;127.0.0.1:2/j";
        assert_eq!(others("127.0.0.1:1", uri).await.len(), 2);
    }

    #[tokio::test]
    async fn jn_137_suffixed_keys_need_the_nameservice() {
        let conf = hadoop_conf::Configuration::of_pairs(&[(
            "dfs.namenode.shared.edits.dir.ns1",
            "qjournal://192.0.2.1/j",
        )]);
        let own = "127.0.0.1:8485".parse().unwrap();
        assert_eq!(QuorumMembers::of(&conf, "j", None, own).await.unwrap(), None);
        assert_eq!(
            QuorumMembers::of(&conf, "j", Some("ns1"), own).await.unwrap().unwrap().nodes,
            1
        );
        assert_eq!(QuorumMembers::of(&conf, "other", Some("ns1"), own).await.unwrap(), None);
    }
}
