use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use bytes::Bytes;
use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use hadoop_ipc::server::{Call, CallError, Protocol, ProtocolDescriptor, decode_request};
use hadoop_peers::state::{
    DELAY_READS_METHOD, JournalPartFailures, JournalReport, PartFailure, RestartReport,
    TEST_DISK_METHOD,
};
use hadoop_process::task::spawn_blocking;
use hadoop_proto::JsonProto;
use hadoop_proto::hdfs::{RemoteEditLogManifestProto, RemoteEditLogProto, StorageInfoProto};
use hadoop_proto::qjournal::{
    GetEditLogManifestRequestProto, GetEditLogManifestResponseProto, GetJournalStateRequestProto,
    GetStorageInfoRequestProto,
};
use journalnode_log::types::TxId;
use journalnode_log::{engine, wire};
use tokio::time::Instant;

use super::{encode, exception, find, read};
use crate::http::HttpListener;
use crate::journal::Journal;
use crate::node::JournalNode;
use crate::report::report;
use crate::sync::RejoinMode;

/// `InterQJournalProtocol`: requests between JournalNodes.
#[derive(Debug)]
pub struct InterQJournalProtocol {
    node: Arc<JournalNode>,
    http: HttpAddress,
}

pub(super) const DESCRIPTOR: ProtocolDescriptor = ProtocolDescriptor {
    name: "org.apache.hadoop.hdfs.qjournal.protocol.InterQJournalProtocol",
    version: 1,
    pb_class: "org.apache.hadoop.hdfs.qjournal.protocolPB.InterQJournalProtocolPB",
    method_hashes: &[688_894_652],
};

impl Protocol for InterQJournalProtocol {
    fn descriptor(&self) -> &ProtocolDescriptor {
        &DESCRIPTOR
    }

    fn call(self: Arc<Self>, call: Call) -> BoxFuture<'static, Result<Bytes, CallError>> {
        async move {
            let node = &self.node;
            let http = &self.http;
            let request = call.request;
            match call.method.as_str() {
                "getEditLogManifestFromJournal" => {
                    encode(manifest(node, http, decode_request(request)?).await)
                }
                "getStorageInfo" => encode(storage_info(node, decode_request(request)?).await),
                method => call_extension(node, http, method, request).await,
            }
        }
        .boxed()
    }
}

impl InterQJournalProtocol {
    /// Creates the service for the journals of `node`.
    pub fn new(node: Arc<JournalNode>, http: HttpAddress) -> Self {
        Self { node, http }
    }
}

/// Handles Hadoop 3.5.0's `getStorageInfo`. As in Hadoop, an unformatted journal reports namespace
/// ID 0 and no cluster ID.
async fn storage_info(
    node: &JournalNode,
    request: GetStorageInfoRequestProto,
) -> Result<StorageInfoProto, CallError> {
    let journal = find(node, &request.jid, request.name_service_id.as_deref()).await?;
    Ok(journal.namespace().as_ref().map(wire::storage_info_proto).unwrap_or_default())
}

/// Handles `getEditLogManifest`, which is the same for NameNodes and JournalNodes.
pub(super) async fn manifest(
    node: &JournalNode,
    http: &HttpAddress,
    request: GetEditLogManifestRequestProto,
) -> Result<GetEditLogManifestResponseProto, CallError> {
    let journal = find(node, &request.jid, request.name_service_id.as_deref()).await?;
    let since = wire::txid(request.since_tx_id);
    let in_progress_ok = request.in_progress_ok.unwrap_or(false);
    let manifest =
        read(&journal, |state, facts| engine::manifest(state, facts, since, in_progress_ok))
            .await?;
    let logs = manifest.logs.iter().map(|log| RemoteEditLogProto {
        start_tx_id: log.start.0 as u64,
        end_tx_id: TxId::to_wire(log.end),
        is_in_progress: Some(log.in_progress),
    });
    Ok(GetEditLogManifestResponseProto {
        manifest: RemoteEditLogManifestProto {
            logs: logs.collect(),
            committed_txn_id: Some(TxId::to_wire(manifest.committed_txid)),
        },
        http_port: u32::from(http.port),
        from_url: Some(http.url.clone()),
    })
}

/// Handles the methods that `journalnode` adds to both protocols.
pub(super) async fn call_extension(
    node: &JournalNode,
    http: &HttpAddress,
    method: &str,
    request: Bytes,
) -> Result<Bytes, CallError> {
    let journal = async {
        let request: GetJournalStateRequestProto = decode_request(request)?;
        find(node, &request.jid, request.name_service_id.as_deref()).await
    };
    match method {
        JournalReport::METHOD => {
            return encode(Ok(journal_report(node, http, journal.await?).await));
        }
        TEST_DISK_METHOD => {
            let journal = journal.await?;
            journal.test_disk().await.map_err(|failure| exception(journal.id(), &failure))?;
        }
        DELAY_READS_METHOD => journal.await?.writer.delay_reads(),
        _ => return Err(CallError::NoSuchMethod),
    }
    encode(Ok(JsonProto::default()))
}

/// Returns this node's report on a journal. Other daemons use it to build their cluster overview.
async fn journal_report(
    node: &JournalNode,
    http: &HttpAddress,
    journal: Arc<Journal>,
) -> JsonProto {
    journal.detect_changes().await;
    // Building the report queries the free space, which may block if the disk hangs.
    let reported = Arc::clone(&journal);
    let read = move || {
        let backup = reported.backup.latest().unwrap_or_default();
        (report(&reported), reported.last_finalized(), backup)
    };
    let (mut report, last_finalized, backup) = spawn_blocking(read).await.unwrap_or_default();
    let own = failed_parts(node, &journal).await;
    let archiver = journal.backup.start_failure().map_or(backup.failed_parts, |one| vec![one]);
    report.node.web_address = Some(http.url.as_str().into());
    let status = journal.status();
    let (silence, connection_age) = journal.writer_watch().ages(Instant::now()).unzip();
    let millis = |age: Duration| age.as_millis().try_into().unwrap_or(u32::MAX);
    let restart = Some(RestartReport {
        accepts_edits: journal.accepts_edits(),
        is_resuming: journal.is_resuming(),
        writer_silent_ms: silence.map(millis),
        writer_connected_ms: connection_age.map(millis),
        instance: Some(node.instance),
        // The phase is read last, because a node that decided to exit while it was excluded must
        // not appear to be in sync and serving.
        shutdown: node.shutdown_phase(),
    });
    let rejoin = node.rejoin_mode(journal.id().as_str());
    let report = JournalReport {
        restart,
        namespace_id: status.info.map(|info| info.namespace_id.into()),
        last_finalized,
        damaged_segments: Some(status.damaged_segments.len() as u64),
        damaged_first_txids: Some(
            status.damaged_segments.iter().map(|(file, _)| file.first.0.cast_unsigned()).collect(),
        ),
        snapshot_failure: backup.snapshot_failure,
        failed_parts: JournalPartFailures {
            own,
            archiver,
            are_roll_requests_off: node.are_roll_requests_off.load(Relaxed),
            is_rejoin_off: rejoin != RejoinMode::Allowed,
            awaits_rejoin_command: rejoin == RejoinMode::OnCommand,
        },
        ..report
    };
    JsonProto { json: serde_json::to_string(&report).unwrap_or_default() }
}

async fn failed_parts(node: &JournalNode, journal: &Journal) -> Vec<PartFailure> {
    let mut failures = journal.failed_parts.list();
    failures.extend(node.failed_parts.list());
    failures.extend(PartFailure::of_certificates().await);
    failures.extend(node.index().failure().map(|why| PartFailure::new("the index", why)));
    failures
}

/// The address at which this node serves segments, as reported to peers. Peers use its scheme and
/// port, but take the host from their own configuration.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HttpAddress {
    /// The bound port.
    pub port: u16,
    /// `http://host:port`, where the host is the bind address, usually `0.0.0.0`. The scheme is
    /// `https` only if there is no HTTP port.
    pub url: String,
}

impl HttpAddress {
    /// Returns the address of an HTTP server that is listening on `bound`.
    pub fn http(bound: SocketAddr) -> Self {
        Self { port: bound.port(), url: format!("http://{bound}") }
    }

    /// Returns the address of an HTTP or HTTPS listener.
    pub fn of(listener: &HttpListener) -> Self {
        let scheme = listener.scheme();
        let bound = listener.address();
        Self { port: bound.port(), url: format!("{scheme}://{bound}") }
    }
}
