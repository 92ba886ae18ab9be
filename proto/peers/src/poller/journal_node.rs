//! Polls one JournalNode. `journalnode` returns its state in a single report. For Hadoop's
//! JournalNode, the state is assembled from RPC responses and JMX beans.

use std::sync::Arc;
use std::time::{Duration, Instant};

use hadoop_conf::HostPort;
use hadoop_ipc::client::ClientError;
use hadoop_process::tools::time::now_ms;
use hadoop_proto::qjournal::GetEditLogManifestResponseProto;
use parking_lot::Mutex;

use super::HadoopDaemonCache;
use super::denial::DenialCache;
use crate::journal_client::{JournalBeans, JournalNodeClient};
use crate::poll_error::{is_access_denied, of_call};
use crate::state::{
    FinalizedSegment, Implementation, JournalNodeInfo, JournalPartFailures, PollError,
    PollErrorKind, Polled, Sources, SyncState, record_poll,
};
use crate::web::HttpClient;

/// Slightly longer than the ten-second lifetime of Hadoop's metrics cache.
const METRICS_TTL: Duration = Duration::from_secs(13);

/// The timeout for a manifest that a decision depends on. Hadoop's JournalNode reads its whole
/// in-progress segment before it responds.
const MANIFEST_TIMEOUT: Duration = Duration::from_secs(10);

/// Advice on repairing a VERSION file that an upgrade has damaged. Hadoop's JournalNode gives none.
const NO_CLUSTER_ID: &str = "To restore the cluster ID from a NameNode's VERSION file, run \
    `journalnode set-cluster-id DIR VERSION`";

/// How much detail a poll reads. Hadoop's JournalNode scans its in-progress segment for each
/// manifest, so web pages request a manifest only if the cached metrics are inconclusive.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Detail {
    Summary,
    CurrentTxid,
    /// Never relies on a cached transaction ID.
    ExactTxid,
    Everything,
}

pub(super) struct JournalNodePoller {
    pub(super) address: HostPort,
    pub(super) client: JournalNodeClient,
    http: Arc<HttpClient>,
    /// The URL from which the node's state is read if the RPC server denies access.
    fallback_web_server: Option<String>,
    timeout: Duration,
    hadoop: HadoopDaemonCache,
    call_denials: DenialCache,
    page_denials: DenialCache,
    history: Mutex<EarlierPolls>,
}

#[derive(Default)]
struct EarlierPolls {
    /// The last response, with its timestamp.
    last: Option<(JournalNodeInfo, u64)>,
    /// The last transaction ID from the JMX beans. `advanced` records when the ID last increased.
    cached_txid: Option<u64>,
    advanced: Option<Instant>,
}

impl JournalNodePoller {
    pub(super) fn new(
        address: HostPort,
        client: JournalNodeClient,
        http: Arc<HttpClient>,
        fallback_web_server: Option<String>,
        timeout: Duration,
    ) -> Self {
        Self {
            address,
            client,
            http,
            fallback_web_server,
            timeout,
            hadoop: HadoopDaemonCache::default(),
            call_denials: DenialCache::default(),
            page_denials: DenialCache::default(),
            history: Mutex::default(),
        }
    }

    /// Polls the node. If the node does not respond, web pages continue to show its last values.
    pub(super) async fn poll(&self, detail: Detail, sources: &Sources) -> JournalNodeInfo {
        let read = self.call_denials.call(self.read(detail, sources));
        let describe = |result: &Polled<JournalNodeInfo>| {
            result.as_ref().map(|_| "responds".to_owned()).map_err(Clone::clone)
        };
        let result =
            sources.responses.record(&self.address.host, "JournalNode", read, describe).await;
        record_poll(sources, format!("JournalNode {}", self.address), &result);
        let address = self.address.to_string().into();
        let mut history = self.history.lock();
        match result {
            Ok(node) => {
                history.last.insert((JournalNodeInfo { address, ..node }, now_ms())).0.clone()
            }
            Err(error) => {
                self.hadoop.forget();
                let (last, as_of_ms) =
                    history.last.clone().filter(|_| detail != Detail::Everything).unzip();
                let outdated = JournalNodeInfo {
                    committed_txid: None,
                    accepts_edits: None,
                    restart: None,
                    namespace_id: None,
                    ..last.unwrap_or_default()
                };
                JournalNodeInfo {
                    address,
                    state: Err(error),
                    lag_txns: None,
                    as_of_ms,
                    archive: None,
                    snapshot_failure: None,
                    failed_parts: JournalPartFailures::default(),
                    ..outdated
                }
            }
        }
    }

    async fn read(&self, detail: Detail, sources: &Sources) -> Polled<JournalNodeInfo> {
        if detail != Detail::Everything {
            let reported = match self.report(sources).await {
                Ok(Some(node)) => Ok(node),
                Ok(None) => self.read_like_hadoop(detail, sources).await,
                Err(error) => Err(error),
            };
            return match (reported, &self.fallback_web_server) {
                (Err(error), Some(web)) if error.is_restriction() => {
                    self.read_unauthorized(web).await
                }
                (reported, _) => reported,
            };
        }
        let mut node = self.read_like_hadoop(detail, sources).await?;
        if let Some(details) = &mut node.details
            && let Ok(listed) = self.client.manifest(0, false).await
        {
            let last = listed.manifest.logs.iter().max_by_key(|log| log.end_tx_id);
            node.last_finalized = last.map(|log| FinalizedSegment {
                first_txid: log.start_tx_id,
                last_txid: log.end_tx_id,
                age_ms: None,
            });
            details.finalized = Some(
                listed.manifest.logs.iter().map(|log| log.start_tx_id..=log.end_tx_id).collect(),
            );
        }
        // If the beans identify Hadoop's JournalNode, skip the report call, because Hadoop would
        // log it as a call to an unknown method.
        let has_beans = node.details.as_ref().is_some_and(|details| details.beans_error.is_none());
        if has_beans && node.implementation == Some(Implementation::Hadoop) {
            return Ok(node);
        }
        let Ok(Some(reported)) = self.report(sources).await else { return Ok(node) };
        // A segment that is damaged on every node is a gap in the log.
        if let Some(finalized) =
            node.details.as_mut().and_then(|details| details.finalized.as_mut())
        {
            finalized.retain(|segment| !reported.damaged_first_txids.contains(segment.start()));
        }
        Ok(JournalNodeInfo {
            details: node.details,
            last_finalized: reported.last_finalized.or(node.last_finalized),
            ..reported
        })
    }

    /// Returns the report of a `journalnode`; `None` for Hadoop's JournalNode.
    async fn report(&self, sources: &Sources) -> Polled<Option<JournalNodeInfo>> {
        if self.hadoop.is_hadoop() {
            return Ok(None);
        }
        let sent_ms = now_ms();
        let Some(report) = self.client.report().await.map_err(|error| advised(&error))? else {
            self.hadoop.remember(self.client.target(), self.timeout).await;
            return Ok(None);
        };
        if report.at_ms > 0 {
            sources.note_clock(&self.address.to_string(), report.at_ms, sent_ms);
        }
        let web_address = report.node.web_address.as_deref();
        let web_address = web_address.map(|own| self.client.web_address(Some(own), 0).into());
        Ok(Some(JournalNodeInfo { web_address, ..JournalNodeInfo::from(report) }))
    }

    /// Polls the node using only the calls that Hadoop's JournalNode supports. One failed call does
    /// not affect the other calls, because Hadoop's JournalNode cannot list its segments for a
    /// while after a restart.
    async fn read_like_hadoop(&self, detail: Detail, sources: &Sources) -> Polled<JournalNodeInfo> {
        let hadoop = JournalNodeInfo {
            implementation: Some(Implementation::Hadoop),
            ..JournalNodeInfo::default()
        };
        if !self.client.is_formatted().await.map_err(|error| advised(&error))? {
            return Ok(JournalNodeInfo { state: Ok(SyncState::NotFormatted), ..hadoop });
        }
        let state = self.client.state().await;
        let web_address = state
            .as_ref()
            .ok()
            .map(|state| self.client.web_address(state.from_url.as_deref(), state.http_port));
        let beans = self.beans(web_address.as_deref(), sources).await;
        let mut node = beans.as_ref().map_or(hadoop, |beans| beans.to_info());
        node.state = node.state.or(Ok(SyncState::InSync));
        node.promised_epoch = state.as_ref().ok().map(|state| state.last_promised_epoch);
        node.web_address = web_address.map(Into::into);
        let mut refusals: Vec<_> =
            state.err().iter().map(|error| refusal("getJournalState", error)).collect();
        node.is_txid_cached = self.is_advancing(node.last_txid)
            && detail == Detail::CurrentTxid
            && node.accepts_edits == Some(true);
        if detail == Detail::ExactTxid {
            beans?;
            return self.with_exact_txid(node).await;
        }
        if beans.is_err() || detail != Detail::Summary && !node.is_txid_cached {
            // Limits the list to recent segments, because there may be many old ones.
            let earlier = self.history.lock().last.as_ref().and_then(|(last, _)| last.last_txid);
            match self.client.manifest(node.last_txid.or(earlier).unwrap_or(0), true).await {
                Ok(manifest) => add_manifest(&mut node, &manifest),
                Err(error) => refusals.push(refusal("getEditLogManifest", &error)),
            }
        }
        if let (None, Some(refusal)) = (node.last_txid, refusals.first()) {
            node.state = Err(PollError::new(PollErrorKind::Failed, refusal));
        }
        let details = node.details.get_or_insert_default();
        (details.refusals, details.beans_error) =
            (refusals, beans.err().map(|error| error.message));
        Ok(node)
    }

    async fn beans(&self, web_address: Option<&str>, sources: &Sources) -> Polled<JournalBeans> {
        let beans = match web_address {
            Some(web) => self.page_denials.call(self.client.beans(&self.http, web)).await,
            None => Err(PollError::new(
                PollErrorKind::Failed,
                "the JournalNode did not report its HTTP address",
            )),
        };
        record_poll(sources, format!("web server of JournalNode {}", self.address), &beans);
        beans
    }

    /// Polls a node whose service-level authorization reserves the usual calls for NameNodes.
    async fn read_unauthorized(&self, web: &str) -> Polled<JournalNodeInfo> {
        let beans = self.client.beans(&self.http, web).await?;
        let node = JournalNodeInfo {
            promised_epoch: beans.number("LastPromisedEpoch"),
            ..beans.to_info()
        };
        match node.promised_epoch {
            Some(_) => self.with_exact_txid(node).await,
            None => Ok(JournalNodeInfo { state: Ok(SyncState::NotFormatted), ..node }),
        }
    }

    /// Corrects the metrics that Hadoop's JournalNode has cached. A node that has not written since
    /// it started has no open segment, and may be unable to list its segments.
    async fn with_exact_txid(&self, mut node: JournalNodeInfo) -> Polled<JournalNodeInfo> {
        if let (Some(Implementation::Hadoop), Some(cached)) = (node.implementation, node.last_txid)
        {
            match self.client.within(MANIFEST_TIMEOUT).manifest(cached + 1, true).await {
                Ok(manifest) => add_manifest(&mut node, &manifest),
                Err(error) if is_access_denied(&error) => {}
                Err(error) => return Err(advised(&error)),
            }
        }
        Ok(node)
    }

    /// Records the last transaction ID in the beans, and returns whether it has increased recently.
    fn is_advancing(&self, cached_txid: Option<u64>) -> bool {
        let mut history = self.history.lock();
        if history.cached_txid.is_some() && cached_txid > history.cached_txid {
            history.advanced = Some(Instant::now());
        }
        history.cached_txid = cached_txid;
        history.advanced.is_some_and(|at| at.elapsed() < METRICS_TTL)
    }
}

fn add_manifest(node: &mut JournalNodeInfo, response: &GetEditLogManifestResponseProto) {
    // Hadoop sends a negative number if a transaction ID is unknown.
    let known = |txid: u64| i64::try_from(txid).is_ok().then_some(txid);
    let logs = &response.manifest.logs;
    let cached_txid = node.last_txid;
    // An in-progress segment is open if it has grown since the metrics were cached. For the first
    // ten seconds after startup the node has no metrics, and a segment left over from before the
    // restart must not count as open.
    let has_written = logs.iter().any(|log| {
        let is_open = log.is_in_progress == Some(true) && log.end_tx_id >= log.start_tx_id;
        is_open && cached_txid.is_some() && known(log.end_tx_id) > cached_txid
    });
    if has_written && node.implementation == Some(Implementation::Hadoop) {
        (node.accepts_edits, node.standing) = (Some(true), None);
    }
    // A node without edits lags by all committed transactions.
    node.last_txid =
        logs.iter().map(|log| known(log.end_tx_id)).fold(cached_txid, Option::max).or(Some(0));
    node.committed_txid =
        response.manifest.committed_txn_id.and_then(known).filter(|txid| *txid > 0);
    node.details.get_or_insert_default().segment =
        logs.iter().filter_map(|log| known(log.start_tx_id)).max();
}

fn refusal(method: &str, error: &ClientError) -> String {
    format!("{method}: {}", advised(error))
}

/// Classifies an error, and adds the advice that Hadoop's message lacks.
fn advised(error: &ClientError) -> PollError {
    let error = of_call(error);
    match error.message.ends_with("file VERSION has clusterID missing.") {
        true => PollError::new(error.kind, format!("{error} {NO_CLUSTER_ID}")),
        false => error,
    }
}

#[cfg(test)]
mod tests {
    use hadoop_ipc::call::RpcException;
    use hadoop_ipc::client::RemoteException;
    use hadoop_proto::hdfs::RemoteEditLogProto;

    use super::*;

    fn hadoop(batches: i64, promised: i64, writer: i64) -> JournalNodeInfo {
        let page = serde_json::json!({"beans": [{"name": "Hadoop:service=JournalNode,name=Journal-j",
            "BatchesWritten": batches, "LastPromisedEpoch": promised, "LastWriterEpoch": writer}]});
        JournalBeans::in_page(page.to_string().as_bytes(), "j").unwrap().to_info()
    }

    #[test]
    fn hadoops_journalnode_has_no_open_segment_after_a_restart_or_a_new_epoch() {
        let nodes = [hadoop(5, 2, 2), hadoop(0, 2, 2), hadoop(5, 3, 2)];
        assert_eq!(nodes.map(|node| node.has_open_segment()), [true, false, false]);
    }

    #[test]
    fn the_manifest_corrects_metrics_that_hadoop_has_cached() {
        let listed = |start_tx_id, end_tx_id, is_in_progress| {
            let mut node = JournalNodeInfo { last_txid: Some(28), ..hadoop(0, 2, 2) };
            let mut response = GetEditLogManifestResponseProto::default();
            response.manifest.logs = vec![RemoteEditLogProto {
                start_tx_id,
                end_tx_id,
                is_in_progress: Some(is_in_progress),
            }];
            add_manifest(&mut node, &response);
            (node.has_open_segment(), node.last_txid)
        };
        assert_eq!(listed(31, 35, true), (true, Some(35)));
        assert_eq!(listed(20, 30, false), (false, Some(30)));
        assert_eq!(listed(31, 28, true), (false, Some(28)));
    }

    #[test]
    fn a_hadoop_node_without_a_cluster_id_is_shown_with_the_remedy() {
        let message =
            "Directory /j is in an inconsistent state: file VERSION has clusterID missing.";
        let exception = RpcException::new("InconsistentFSStateException", message);
        let error =
            advised(&ClientError::Remote(RemoteException { exception, code: None, fatal: false }));
        assert!(
            error.message.contains(message) && error.message.contains("journalnode set-cluster-id"),
            "{error}"
        );
    }
}
