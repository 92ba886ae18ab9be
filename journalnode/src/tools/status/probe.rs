use std::time::Duration;

use futures_util::future::join_all;
use hadoop_cluster::internal::has_open_segment;
use hadoop_cluster::journal::{Caller, JournalBeans, JournalNodeClient};
use hadoop_cluster::reason;
use hadoop_common::conf::{Configuration, HostPort};
use hadoop_ipc::client::{ClientError, Identity, Target};
use hadoop_proto::qjournal::GetEditLogManifestResponseProto;
use serde_json::Value;
use tokio::time::sleep;

use super::view::to_txid;
use super::{Answer, IndexView, JmxFigures, NodeState, NodeView, Quorum, QuorumView};
use crate::fetch::{Credentials, HttpClient};
use crate::journal::WriterRelation;
use crate::restart::{
    ClusterAccess, ConfiguredJournal, MemberState, NameNodes, QuorumProbe, WriterState,
};
use crate::types::{Epoch, TxId};

/// Time limit for one answer.
const PATIENCE: Duration = Duration::from_secs(5);

/// The explanation that Java's node omits for a VERSION file damaged by an upgrade.
const NO_CLUSTER_ID: &str =
    "Put it back there from the VERSION of a NameNode: journalnode set-cluster-id DIR VERSION";

const AWAITING_WRITER: &str = "awaiting-writer";

/// A node that is in step receives committed transactions within this time.
const RECHECK_DELAY: Duration = Duration::from_millis(500);

/// Queries all JournalNodes of a journal in parallel.
pub(super) async fn survey(
    quorum: &Quorum,
    access: &ClusterAccess,
    exclusions: Option<&ExclusionCheck>,
) -> QuorumView {
    let ClusterAccess { to_journalnodes: (_, identity), credentials, .. } = access;
    let nodes = quorum.uri.journal_nodes.iter();
    let probes: Vec<_> =
        nodes.map(|node| Probe::new(quorum, node, identity, credentials)).collect();
    let mut nodes = join_all(probes.iter().map(Probe::view)).await;
    let expected = QuorumView::expected_of(&nodes);
    recheck(&probes, &mut nodes, to_txid(expected.highest())).await;
    let committed = QuorumView::committed_of(&nodes, expected);
    if let Some(exclusions) = exclusions {
        exclusions.correct(&mut nodes).await;
    }
    QuorumView { quorum: quorum.clone(), committed, nodes }
}

/// Finds the nodes that have every edit, but would refuse the next one. After a restart on a quiet
/// cluster, only the NameNodes' roles show whether such a node has a writer.
pub(super) struct ExclusionCheck {
    probe: QuorumProbe,
    namenodes: NameNodes,
}

impl ExclusionCheck {
    pub(super) fn new(
        conf: &Configuration,
        quorum: &Quorum,
        access: &ClusterAccess,
    ) -> Option<Self> {
        let mut journals = ConfiguredJournal::all(conf).ok()?.into_iter();
        let journal = journals.find(|journal| journal.nameservice == quorum.nameservice)?;
        let namenodes = NameNodes::new(journal.namenodes.clone(), access.to_namenodes.clone());
        Some(Self { probe: QuorumProbe::new(conf, journal, access), namenodes })
    }

    async fn correct(&self, nodes: &mut [NodeView]) {
        let doubtful = nodes.iter_mut().filter_map(|node| {
            let jmx = node.answer.as_mut().ok()?.jmx.as_mut().ok()?;
            let is_doubtful = matches!(jmx.standing.as_deref()?, "idle" | AWAITING_WRITER);
            is_doubtful.then_some((&node.address, jmx))
        });
        let doubtful: Vec<_> = doubtful.collect();
        if doubtful.is_empty() {
            return;
        }
        let has_writer = matches!(self.namenodes.writer().await, WriterState::Active(_));
        for (address, jmx) in doubtful {
            match self.probe.poll_one(address).await.state {
                MemberState::Excluded if has_writer => {
                    jmx.standing = Some(WriterRelation::OutOfStep.word().to_owned());
                }
                MemberState::InSync if jmx.standing.as_deref() == Some(AWAITING_WRITER) => {
                    jmx.standing = None;
                }
                _ => {}
            }
        }
    }
}

/// Queries nodes that seem to be behind again after a delay. The nodes answer at different times
/// while a writer is active.
async fn recheck(probes: &[Probe<'_>], nodes: &mut [NodeView], committed: Option<TxId>) {
    let is_behind = |node: &NodeView| matches!(node.state(committed), NodeState::Behind { .. });
    if !nodes.iter().any(is_behind) {
        return;
    }
    sleep(RECHECK_DELAY).await;
    let behind = probes.iter().zip(nodes).filter(|(_, node)| is_behind(node));
    join_all(behind.map(async |(probe, node)| *node = probe.view().await)).await;
}

struct Probe<'a> {
    address: &'a HostPort,
    client: JournalNodeClient,
    http: HttpClient,
}

impl<'a> Probe<'a> {
    fn new(
        quorum: &'a Quorum,
        address: &'a HostPort,
        identity: &Identity,
        credentials: &'a Credentials,
    ) -> Self {
        let client = JournalNodeClient::new(
            Target::new(&address.host, address.port),
            &quorum.uri.journal_id,
            quorum.nameservice.clone(),
            (Caller::NameNode, identity.clone()),
            PATIENCE,
        );
        Self { address, client, http: HttpClient::new(PATIENCE, credentials) }
    }

    async fn view(&self) -> NodeView {
        let answer = self.answer().await.map_err(|error| advised(&error));
        NodeView { address: self.address.clone(), answer }
    }

    async fn answer(&self) -> Result<Answer, ClientError> {
        if !self.client.is_formatted().await? {
            let refusals = self.awaited().await.into_iter().collect();
            return Ok(Answer { refusals, ..Answer::not_formatted() });
        }
        // The calls fail independently: Java's node cannot list its segments for a while after a
        // restart.
        let state = self.client.state().await;
        let web = state.as_ref().ok();
        let web =
            web.map(|state| self.client.web_address(state.from_url.as_deref(), state.http_port));
        let jmx = match &web {
            Some(web) => self.client.beans(&self.http, web).await.map(|beans| figures(&beans)),
            None => Err("it does not report its HTTP address".to_owned()),
        };
        // Limits the list to recent segments, because there may be many old ones.
        let since = jmx.as_ref().ok().and_then(|figures| figures.last_written);
        let since = since.map_or(0, |txid| txid.0.max(0) as u64);
        let manifest = self.client.manifest(since, true).await;
        let refused = |method: &str, error: Option<&ClientError>| {
            error.map(|error| format!("{method}: {}", advised(error)))
        };
        let refusals = [
            refused("getJournalState", state.as_ref().err()),
            refused("getEditLogManifest", manifest.as_ref().err()),
        ];
        let answer = Answer {
            formatted: true,
            promised_epoch: state.ok().map(|state| Epoch(state.last_promised_epoch as i64)),
            http: web,
            jmx,
            refusals: refusals.into_iter().flatten().collect(),
            ..Answer::not_formatted()
        };
        Ok(with_manifest(answer, manifest.ok().unwrap_or_default()))
    }

    /// Returns what an empty node of ours waits for before it rejoins.
    async fn awaited(&self) -> Option<String> {
        let report = self.client.report().await.ok()??;
        Some(format!("rejoining: {}", report.node.reason?))
    }
}

fn with_manifest(answer: Answer, response: GetEditLogManifestResponseProto) -> Answer {
    let logs = &response.manifest.logs;
    let committed = response.manifest.committed_txn_id.and_then(TxId::from_wire);
    let last = logs.iter().filter_map(|log| TxId::from_wire(log.end_tx_id)).max();
    let written = answer.jmx.as_ref().ok().and_then(|figures| figures.last_written);
    Answer {
        segment: logs.iter().filter_map(|log| TxId::from_wire(log.start_tx_id)).max(),
        last: last.max(written.filter(|txid| *txid > TxId(0))),
        // A journal without a committed transaction reports 0.
        committed: committed.filter(|txid| *txid > TxId(0)),
        ..answer
    }
}

/// Returns the reason, with the advice that only Java's message lacks.
fn advised(error: &ClientError) -> String {
    let remark = reason(error);
    let is_javas = remark.ends_with("file VERSION has clusterID missing.");
    if is_javas { remark + " " + NO_CLUSTER_ID } else { remark }
}

fn figures(beans: &JournalBeans) -> JmxFigures {
    let info = beans.info();
    let standing = beans.text("Standing").or((!has_open_segment(beans)).then_some(AWAITING_WRITER));
    let signed = |name| beans.number(name).and_then(|value| i64::try_from(value).ok());
    JmxFigures {
        version: info["Version"].as_str().map(str::to_owned),
        writer_epoch: signed("LastWriterEpoch").map(Epoch),
        last_written: signed("LastWrittenTxId").map(TxId),
        lag_txns: signed("CurrentLagTxns"),
        sync_p99_micros: beans.sync_micros(99),
        free_bytes: beans.number("FreeSpaceBytes"),
        reserve_bytes: beans.number("FreeSpaceReserveBytes"),
        out_of_service: beans.flag("OutOfService"),
        failed_segments: beans.number("FailedSegments"),
        damaged_segments: beans.number("DamagedSegments"),
        stalled_ms: beans.number("StalledMillis"),
        last_write_ms: beans.positive("LastJournalTimestamp"),
        standing: standing.map(str::to_owned),
        last_writer: beans.text("LastWriter").map(str::to_owned),
        index: index(info),
        index_seconds_left: info["IndexRebuildSecondsLeft"].as_u64(),
    }
}

fn index(info: &Value) -> Option<IndexView> {
    let number = |key: &str| info[key].as_u64().unwrap_or(0);
    Some(IndexView {
        state: info["IndexState"].as_str()?.to_owned(),
        rebuilt: number("IndexSegmentsRebuilt"),
        needed: number("IndexSegmentsToRebuild"),
    })
}

#[cfg(test)]
mod tests {
    use hadoop_ipc::client::RemoteException;
    use hadoop_ipc::server::RpcException;

    use super::*;

    #[test]
    fn a_java_node_without_a_cluster_id_is_shown_with_the_way_out() {
        let message =
            "Directory /j is in an inconsistent state: file VERSION has clusterID missing.";
        let exception = RpcException::new("InconsistentFSStateException", message);
        let remark =
            advised(&ClientError::Remote(RemoteException { exception, code: None, fatal: false }));
        assert!(
            remark.contains(message) && remark.contains("journalnode set-cluster-id"),
            "{remark}"
        );
    }

    #[test]
    fn our_own_attributes_are_read_too() {
        let answer = r#"{"beans":[{"name":"Hadoop:service=JournalNode,name=Journal-j",
        "Syncs60sNumOps":0,"Syncs60s99thPercentileLatencyMicros":0,"LastWriterEpoch":-1,
        "FreeSpaceBytes":5,"OutOfService":true,"FailedSegments":2,"Standing":"idle",
        "LastWriter":"","DamagedSegments":1,"StalledMillis":0,"LastJournalTimestamp":0},
        {"name":"Hadoop:service=JournalNode,name=JournalNodeInfo","IndexState":"rebuilding",
        "IndexSegmentsRebuilt":3,"IndexSegmentsToRebuild":9,"IndexRebuildSecondsLeft":60}]}"#;
        let figures = figures(&JournalBeans::in_page(answer.as_bytes(), "j").unwrap());
        assert_eq!((figures.free_bytes, figures.failed_segments), (Some(5), Some(2)));
        assert_eq!((figures.sync_p99_micros, figures.writer_epoch), (None, None));
        assert_eq!(figures.out_of_service, Some(true));
        assert_eq!((figures.damaged_segments, figures.stalled_ms), (Some(1), Some(0)));
        assert_eq!((figures.standing.as_deref(), figures.last_writer), (Some("idle"), None));
        assert_eq!(figures.last_write_ms, None);
        let index = IndexView { state: "rebuilding".to_owned(), rebuilt: 3, needed: 9 };
        assert_eq!((figures.index, figures.index_seconds_left), (Some(index), Some(60)));
    }
}
