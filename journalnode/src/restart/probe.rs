//! Polls the JournalNodes of one journal, including Hadoop's JournalNodes.

use std::collections::HashMap;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use futures_util::future::join_all;
use hadoop_cluster::internal::{
    ClusterAccess, has_open_segment, is_access_denied, journal_report_json,
};
use hadoop_cluster::journal::{JournalBeans, JournalNodeClient};
use hadoop_cluster::reason;
use hadoop_common::conf::{Configuration, HostPort};
use hadoop_common::internal::cluster::Standing;
use hadoop_common::overview::{JournalNodeState, JournalReport};
use hadoop_ipc::client::{ClientError, Target};
use hadoop_proto::hdfs::RemoteEditLogProto;
use serde::Deserialize;
use serde_json::Value;
use tokio::time::sleep;

use super::configured::ConfiguredJournal;
use super::quorum::{LogPosition, Member, MemberState, QuorumState};
use super::report::RestartReport;
use crate::fetch::HttpClient;
use crate::types::TxId;

const CALL_TIMEOUT: Duration = Duration::from_secs(2);

/// The timeout for listing a node's segments. Hadoop's JournalNode reads its whole in-progress
/// segment before it responds.
const MANIFEST_TIMEOUT: Duration = Duration::from_secs(10);

/// The nodes receive each batch at slightly different times, so a node that seems to lag is polled
/// again after these delays.
const RECHECK_DELAYS: [Duration; 3] =
    [Duration::from_millis(10), Duration::from_millis(50), Duration::from_millis(250)];

/// The clients for the JournalNodes of one journal.
pub(crate) struct QuorumProbe {
    pub(crate) journal: ConfiguredJournal,
    access: ClusterAccess,
    http: HttpClient,
    /// The web server scheme and port to assume if a node does not report them.
    default_web_server: (&'static str, u16),
    nodes: Mutex<HashMap<String, Arc<NodeClient>>>,
}

struct NodeClient {
    rpc: JournalNodeClient,
    /// The client for manifests, with a longer timeout.
    lister: JournalNodeClient,
    /// Whether the node is Hadoop's JournalNode, which logs every call to an unknown method.
    is_hadoop: AtomicBool,
}

impl QuorumProbe {
    /// Creates the probe without calling any server.
    pub(crate) fn new(
        conf: &Configuration,
        journal: ConfiguredJournal,
        access: &ClusterAccess,
    ) -> Self {
        let policy = conf.trimmed("dfs.http.policy").ok().flatten();
        let (scheme, key, port) = match policy.as_deref() {
            Some("HTTPS_ONLY") => ("https", "dfs.journalnode.https-address", 8481),
            _ => ("http", "dfs.journalnode.http-address", 8480),
        };
        let address = conf.socket_address(key, port);
        Self {
            journal,
            access: access.clone(),
            http: HttpClient::new(CALL_TIMEOUT, &access.credentials),
            default_web_server: (scheme, address.map_or(port, |address| address.port)),
            nodes: Mutex::default(),
        }
    }

    /// Returns the addresses of all nodes. A group name that does not resolve is returned
    /// unchanged.
    pub(crate) async fn addresses(&self) -> Vec<HostPort> {
        let address = &self.journal.address;
        address.resolve_apart().await.unwrap_or_else(|_| address.written.clone()).journal_nodes
    }

    /// Polls all JournalNodes of the journal, including this node if it is a member.
    pub(crate) async fn poll(&self) -> QuorumState {
        let addresses = self.addresses().await;
        QuorumState { size: addresses.len(), members: self.poll_some(&addresses).await }
    }

    /// Polls only the nodes that were in sync in `earlier`, so that unreachable nodes do not delay
    /// the result.
    pub(super) async fn confirm(&self, earlier: &QuorumState) -> QuorumState {
        let in_sync = earlier.members.iter().filter(|member| member.is_in_sync());
        let addresses: Vec<_> = in_sync.map(|member| member.address.clone()).collect();
        QuorumState { size: earlier.size, members: self.poll_some(&addresses).await }
    }

    async fn poll_some(&self, addresses: &[HostPort]) -> Vec<Member> {
        let members = join_all(addresses.iter().map(|address| self.poll_one(address))).await;
        let newest = LogPosition::newest(&members);
        let catch_up = async |member: Member| {
            let mut member = member.compared_with(newest);
            for delay in RECHECK_DELAYS {
                if member.state != MemberState::Lagging {
                    break;
                }
                sleep(delay).await;
                member = self.poll_one(&member.address).await.compared_with(newest);
            }
            member
        };
        join_all(members.into_iter().map(catch_up)).await
    }

    /// Returns the state that a node reports, without comparing it with the other nodes.
    pub(crate) async fn poll_one(&self, address: &HostPort) -> Member {
        let node = self.client(address);
        let was_hadoop = node.is_hadoop.load(Relaxed);
        let mut polled = self.call(address, &node).await;
        if was_hadoop && !node.is_hadoop.load(Relaxed) {
            polled = self.call(address, &node).await;
        }
        polled.unwrap_or_else(|error| member_in_state(address, state_after(&error)))
    }

    async fn call(&self, address: &HostPort, node: &NodeClient) -> Result<Member, ClientError> {
        if !node.is_hadoop.load(Relaxed) {
            match journal_report_json(&node.rpc).await {
                Ok(Some(json)) => return Ok(member_of_report(address, &json)),
                Ok(None) => node.is_hadoop.store(true, Relaxed),
                Err(error) if is_access_denied(&error) => {}
                Err(error) => return Err(error),
            }
        }
        let web_server = match node.rpc.state().await {
            Ok(state) => node.rpc.web_address(state.from_url.as_deref(), state.http_port),
            // With service-level authorization, the call may be reserved for NameNodes.
            Err(error) if is_access_denied(&error) => {
                let (scheme, port) = self.default_web_server;
                format!("{scheme}://{}", HostPort { host: address.host.clone(), port })
            }
            Err(error) => return Err(error),
        };
        let beans = match node.rpc.beans(&self.http, &web_server).await {
            Ok(beans) => beans,
            Err(why) => return Ok(member_in_state(address, MemberState::Unknown(why))),
        };
        let is_hadoop = beans.text("Standing").is_none();
        node.is_hadoop.store(is_hadoop, Relaxed);
        let member = member_of_beans(address, &beans);
        // For ten seconds after startup, Hadoop's JournalNode reports 0 as its last transaction.
        // During that time, its old in-progress segment must not be mistaken for progress.
        if !is_hadoop || member.position.last_txid == 0 {
            return Ok(member);
        }
        // Hadoop caches its metrics for ten seconds, so the newest edits are only in the manifest.
        let since = member.position.last_txid.saturating_add(1);
        match node.lister.manifest(since, true).await {
            Ok(response) => Ok(with_newer_segments(member, &response.manifest.logs)),
            Err(error) if is_access_denied(&error) => Ok(member),
            Err(error) => Err(error),
        }
    }

    fn client(&self, address: &HostPort) -> Arc<NodeClient> {
        let client = |timeout| {
            JournalNodeClient::new(
                Target::new(address.host.clone(), address.port),
                self.journal.id(),
                self.journal.nameservice.clone(),
                self.access.to_journalnodes.clone(),
                timeout,
            )
        };
        let create = || {
            let (rpc, lister) = (client(CALL_TIMEOUT), client(MANIFEST_TIMEOUT));
            Arc::new(NodeClient { rpc, lister, is_hadoop: AtomicBool::new(false) })
        };
        let mut nodes = self.nodes.lock().unwrap_or_else(PoisonError::into_inner);
        Arc::clone(nodes.entry(address.to_string()).or_insert_with(create))
    }
}

fn member_in_state(address: &HostPort, state: MemberState) -> Member {
    Member { address: address.clone(), state, shutdown: None, position: LogPosition::default() }
}

fn state_after(error: &ClientError) -> MemberState {
    match error {
        ClientError::Remote(remote)
            if remote.exception.simple_name() == "JournalNotFormattedException" =>
        {
            MemberState::NotFormatted
        }
        ClientError::Connect { .. } | ClientError::Timeout { .. } | ClientError::Closed(_) => {
            MemberState::Unreachable(reason(error))
        }
        _ => MemberState::Unknown(reason(error)),
    }
}

fn member_of_report(address: &HostPort, json: &str) -> Member {
    let json: Value = serde_json::from_str(json).unwrap_or_default();
    let JournalReport { node, committed_txid, .. } =
        JournalReport::deserialize(&json).unwrap_or_default();
    let restart = RestartReport::found_in(&json);
    let is_in_step =
        node.standing.as_deref().and_then(Standing::from_name) == Some(Standing::InSync);
    let state = match (node.state, node.full_disk()) {
        (Some(JournalNodeState::NotFormatted), _) => MemberState::NotFormatted,
        (Some(JournalNodeState::OutOfService), _) => {
            MemberState::OutOfService(node.reason.as_deref().unwrap_or_default().to_owned())
        }
        (None, _) => MemberState::Unknown("the status report cannot be parsed".to_owned()),
        // The node would refuse the next segment.
        (_, Some(full)) => MemberState::OutOfService(full),
        _ if restart.map_or(is_in_step, |restart| restart.accepts_edits) => MemberState::InSync,
        _ => MemberState::Excluded,
    };
    let position = LogPosition {
        promised_epoch: node.promised_epoch.unwrap_or(0),
        last_txid: node.last_txid.unwrap_or(0),
        committed_txid: committed_txid.unwrap_or(0),
    };
    let shutdown = restart.map(|restart| restart.shutdown);
    Member { address: address.clone(), state, shutdown, position }
}

fn member_of_beans(address: &HostPort, beans: &JournalBeans) -> Member {
    let Some(promised_epoch) = beans.number("LastPromisedEpoch") else {
        return member_in_state(address, MemberState::NotFormatted);
    };
    let last_txid = beans.number("LastWrittenTxId").unwrap_or(0);
    let committed_txid =
        beans.positive("CurrentLagTxns").map_or(0, |lag| last_txid.saturating_add(lag));
    let is_in_sync = match beans.text("Standing") {
        Some(standing) => Standing::from_name(standing) == Some(Standing::InSync),
        None => has_open_segment(beans),
    };
    let state = if is_in_sync { MemberState::InSync } else { MemberState::Excluded };
    let position = LogPosition { promised_epoch, last_txid, committed_txid };
    Member { position, ..member_in_state(address, state) }
}

/// Updates a node's state from the segments that are newer than the last transaction in its
/// metrics. If the node has written newer edits to an in-progress segment, that segment is open,
/// even if the cached metrics say otherwise.
fn with_newer_segments(mut member: Member, segments: &[RemoteEditLogProto]) -> Member {
    let known = member.position.last_txid;
    let is_newer = |log: &&RemoteEditLogProto| {
        TxId::from_wire(log.end_tx_id).is_some() && log.end_tx_id > known
    };
    for log in segments.iter().filter(is_newer) {
        member.position.last_txid = member.position.last_txid.max(log.end_tx_id);
        if log.is_in_progress == Some(true) && log.end_tx_id >= log.start_tx_id {
            member.state = MemberState::InSync;
        }
    }
    member
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::super::quorum::tests::address;
    use super::*;
    use crate::node::ShutdownPhase;

    fn hadoop(batches: i64, promised: i64, writer: i64) -> MemberState {
        let page = json!({"beans": [{"name": "Hadoop:service=JournalNode,name=Journal-j",
            "BatchesWritten": batches, "LastPromisedEpoch": promised, "LastWriterEpoch": writer}]});
        let beans = JournalBeans::in_page(page.to_string().as_bytes(), "j").unwrap();
        member_of_beans(&address(0), &beans).state
    }

    #[test]
    fn hadoops_journalnode_is_excluded_after_a_restart_or_a_new_epoch() {
        assert_eq!(hadoop(5, 2, 2), MemberState::InSync);
        assert_eq!(hadoop(0, 2, 2), MemberState::Excluded);
        assert_eq!(hadoop(5, 3, 2), MemberState::Excluded);
        assert_eq!(hadoop(0, -1, -1), MemberState::NotFormatted);
    }

    #[test]
    fn the_manifest_corrects_metrics_that_hadoop_has_cached() {
        let listed = |start_tx_id, end_tx_id, is_in_progress| {
            let mut cached = member_in_state(&address(0), MemberState::Excluded);
            cached.position.last_txid = 28;
            let log =
                RemoteEditLogProto { start_tx_id, end_tx_id, is_in_progress: Some(is_in_progress) };
            let member = with_newer_segments(cached, &[log]);
            (member.state, member.position.last_txid)
        };
        assert_eq!(listed(31, 35, true), (MemberState::InSync, 35));
        assert_eq!(listed(20, 30, false), (MemberState::Excluded, 30));
        assert_eq!(listed(31, 28, true), (MemberState::Excluded, 28));
    }

    #[test]
    fn reports_of_this_and_of_earlier_releases_are_read() {
        let read = |standing: &str, restart: Option<RestartReport>| {
            let mut report = JournalReport::default();
            (report.node.state, report.node.standing) =
                (Some(JournalNodeState::Ok), Some(standing.into()));
            let json = restart.map_or_else(|| json!(report).to_string(), |it| it.added_to(&report));
            let member = member_of_report(&address(0), &json);
            (member.state, member.shutdown)
        };
        assert_eq!(read("in-step", None), (MemberState::InSync, None));
        assert_eq!(read("idle", None), (MemberState::Excluded, None));
        let shutdown = ShutdownPhase::Leaving;
        let quiet = RestartReport { accepts_edits: true, shutdown };
        assert_eq!(read("idle", Some(quiet)), (MemberState::InSync, Some(shutdown)));
        assert!(matches!(member_of_report(&address(0), "?").state, MemberState::Unknown(_)));
    }
}
