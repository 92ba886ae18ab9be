use std::net::SocketAddr;
use std::sync::Arc;

use bytes::Bytes;
use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use hadoop_ipc::call::{RpcException, class_name};
use hadoop_ipc::server::{Call, CallError, Protocol, ProtocolDescriptor, decode_request};
use hadoop_peers::state::{
    ArchiveReport, ArchiverStartReport, ArchiverStatus, KEEP_JOURNAL_METHOD, KeepJournalRequest,
};
use hadoop_proto::JsonProto;
use hadoop_proto::qjournal::*;
use journalnode_log::engine::{self, Decision, Facts, State};
use journalnode_log::types::LayoutVersion;
use journalnode_log::wire;
use tokio::time::{Instant, sleep};
use url::Url;

use super::inter_qjournal::{call_extension, manifest};
use super::{HttpAddress, encode, exception, find, read};
use crate::http::KnownCallers;
use crate::journal::Journal;
use crate::node::JournalNode;

/// `QJournalProtocol`: the requests of a NameNode's QuorumJournalManager to a JournalNode.
#[derive(Debug)]
pub struct QJournalProtocol {
    node: Arc<JournalNode>,
    http: HttpAddress,
    /// The clients that have received a list of segments. This set is shared with the web server.
    known_callers: Option<Arc<KnownCallers>>,
}

pub(super) const DESCRIPTOR: ProtocolDescriptor = ProtocolDescriptor {
    name: "org.apache.hadoop.hdfs.qjournal.protocol.QJournalProtocol",
    version: 1,
    pb_class: "org.apache.hadoop.hdfs.qjournal.protocolPB.QJournalProtocolPB",
    method_hashes: &[
        2_399_959_145,
        2_400_489_783,
        2_403_184_681,
        2_702_277_481,
        2_824_002_833,
        3_042_687_924,
        3_371_836_524,
        3_417_732_797,
        3_701_776_623,
        3_786_933_437,
        4_126_764_355,
        129_440_377,
        264_558_310,
        331_730_898,
        611_185_050,
        1_348_623_727,
        1_525_987_562,
        1_649_263_783,
        2_084_962_090,
        2_142_127_384,
    ],
};

impl Protocol for QJournalProtocol {
    fn descriptor(&self) -> &ProtocolDescriptor {
        &DESCRIPTOR
    }

    fn call(self: Arc<Self>, call: Call) -> BoxFuture<'static, Result<Bytes, CallError>> {
        self.call_from(Bytes::new(), call)
    }

    fn call_from(
        self: Arc<Self>,
        client: Bytes,
        call: Call,
    ) -> BoxFuture<'static, Result<Bytes, CallError>> {
        if let (Some(known_callers), Some(principal)) = (&self.known_callers, &call.caller.user)
            && call.method == "getEditLogManifest"
        {
            known_callers.remember(call.caller.address.ip(), principal);
        }
        let caller = call.caller.address;
        async move { self.dispatch(&call.method, caller, &client, call.request).await }.boxed()
    }
}

impl QJournalProtocol {
    /// Creates the service for the journals of `node`.
    pub fn new(node: Arc<JournalNode>, http: HttpAddress) -> Self {
        Self { node, http, known_callers: None }
    }

    /// Records each client that receives a list of segments in `callers`. Clients must be
    /// authenticated.
    #[must_use]
    pub(crate) fn with_known_callers(self, callers: Option<Arc<KnownCallers>>) -> Self {
        Self { known_callers: callers, ..self }
    }

    async fn dispatch(
        &self,
        method: &str,
        by: SocketAddr,
        client: &[u8],
        request: Bytes,
    ) -> Result<Bytes, CallError> {
        match method {
            "journal" => encode(self.journal(by, client, decode_request(request)?).await),
            "heartbeat" => encode(self.heartbeat(by, decode_request(request)?).await),
            "startLogSegment" => encode(self.start_log_segment(by, decode_request(request)?).await),
            "finalizeLogSegment" => {
                encode(self.finalize_log_segment(by, decode_request(request)?).await)
            }
            "purgeLogs" => encode(self.purge_logs(by, decode_request(request)?).await),
            "newEpoch" => encode(self.new_epoch(by, decode_request(request)?).await),
            "prepareRecovery" => encode(self.prepare_recovery(by, decode_request(request)?).await),
            "acceptRecovery" => encode(self.accept_recovery(by, decode_request(request)?).await),
            "getEditLogManifest" => {
                encode(self.manifest(by, client, decode_request(request)?).await)
            }
            "getJournaledEdits" => {
                encode(self.get_journaled_edits(by, client, decode_request(request)?).await)
            }
            ArchiveReport::METHOD => encode(self.report_archive(decode_request(request)?).await),
            KEEP_JOURNAL_METHOD => encode(self.keep_journal(decode_request(request)?).await),
            "getJournalState" => encode(self.get_journal_state(decode_request(request)?).await),
            "getJournalCTime" => encode(self.get_journal_c_time(decode_request(request)?).await),
            "isFormatted" => encode(self.is_formatted(decode_request(request)?).await),
            "format" => encode(self.format(by, decode_request(request)?).await),
            "discardSegments" => encode(self.discard_segments(by, decode_request(request)?).await),
            "doPreUpgrade" => encode(self.do_pre_upgrade(by, decode_request(request)?).await),
            "doUpgrade" => encode(self.do_upgrade(by, decode_request(request)?).await),
            "doFinalize" => encode(self.do_finalize(by, decode_request(request)?).await),
            "canRollBack" => encode(self.can_roll_back(decode_request(request)?).await),
            "doRollback" => encode(self.do_rollback(by, decode_request(request)?).await),
            _ => call_extension(&self.node, &self.http, method, request).await,
        }
    }

    async fn journal(
        &self,
        by: SocketAddr,
        client: &[u8],
        request: JournalRequestProto,
    ) -> Result<JournalResponseProto, CallError> {
        let batch = engine::Journal {
            info: wire::request_info_from(&request.req_info),
            segment: wire::txid(request.segment_txn_id),
            first: wire::txid(request.first_txn_id),
            count: request.num_txns,
            records: request.records,
        };
        let journal = self.find_for_writer(&request.req_info).await?;
        let _asked = journal.track_request(by, batch.info.epoch);
        journal.await_claim(&batch).await;
        change(&journal, by, |state, _| engine::journal(state, &batch)).await?;
        journal.writer_watch().record_batch(by, client, Instant::now());
        Ok(JournalResponseProto {})
    }

    async fn heartbeat(
        &self,
        by: SocketAddr,
        request: HeartbeatRequestProto,
    ) -> Result<HeartbeatResponseProto, CallError> {
        let info = wire::request_info_from(&request.req_info);
        let journal = self.find_for_writer(&request.req_info).await?;
        let _asked = journal.track_request(by, info.epoch);
        change(&journal, by, |state, _| engine::heartbeat(state, &info)).await?;
        journal.heartbeat_received();
        Ok(HeartbeatResponseProto {})
    }

    async fn start_log_segment(
        &self,
        by: SocketAddr,
        request: StartLogSegmentRequestProto,
    ) -> Result<StartLogSegmentResponseProto, CallError> {
        let start = engine::StartLogSegment {
            info: wire::request_info_from(&request.req_info),
            txid: wire::txid(request.txid),
            layout_version: request.layout_version.map_or(LayoutVersion::CURRENT, LayoutVersion),
        };
        self.write(by, &request.req_info, |state, facts| {
            engine::start_log_segment(state, facts, &start)
        })
        .await?;
        Ok(StartLogSegmentResponseProto {})
    }

    async fn finalize_log_segment(
        &self,
        by: SocketAddr,
        request: FinalizeLogSegmentRequestProto,
    ) -> Result<FinalizeLogSegmentResponseProto, CallError> {
        let finalize = engine::FinalizeLogSegment {
            info: wire::request_info_from(&request.req_info),
            start: wire::txid(request.start_tx_id),
            end: wire::txid(request.end_tx_id),
        };
        self.write(by, &request.req_info, |state, facts| {
            engine::finalize_log_segment(state, facts, &finalize)
        })
        .await?;
        Ok(FinalizeLogSegmentResponseProto {})
    }

    async fn purge_logs(
        &self,
        by: SocketAddr,
        request: PurgeLogsRequestProto,
    ) -> Result<PurgeLogsResponseProto, CallError> {
        let purge = engine::PurgeLogs {
            info: wire::request_info_from(&request.req_info),
            min_to_keep: wire::txid(request.min_tx_id_to_keep),
        };
        self.write(by, &request.req_info, |state, _| engine::purge_logs(state, &purge)).await?;
        self.find_for_writer(&request.req_info).await?.delete_purged();
        Ok(PurgeLogsResponseProto {})
    }

    async fn new_epoch(
        &self,
        by: SocketAddr,
        request: NewEpochRequestProto,
    ) -> Result<NewEpochResponseProto, CallError> {
        let journal = self.find(&request.jid, request.name_service_id.as_deref()).await?;
        let proposal = engine::NewEpoch {
            namespace: wire::storage_info_from(&request.ns_info.storage_info),
            epoch: wire::epoch(request.epoch),
        };
        let last_segment =
            change(&journal, by, |state, facts| engine::new_epoch(state, facts, &proposal)).await?;
        Ok(NewEpochResponseProto { last_segment_tx_id: last_segment.map(|txid| txid.0 as u64) })
    }

    async fn prepare_recovery(
        &self,
        by: SocketAddr,
        request: PrepareRecoveryRequestProto,
    ) -> Result<PrepareRecoveryResponseProto, CallError> {
        let prepare = engine::PrepareRecovery {
            info: wire::request_info_from(&request.req_info),
            segment: wire::txid(request.segment_tx_id),
        };
        let prepared = self
            .write(by, &request.req_info, |state, facts| {
                engine::prepare_recovery(state, facts, &prepare)
            })
            .await?;
        let journal = self.find_for_writer(&request.req_info).await?;
        if let Some(delay) = journal.recovery_delay(prepare.segment) {
            sleep(delay).await;
        }
        let committed_txid = prepared.committed_txid.max(journal.peers.committed_txid());
        Ok(PrepareRecoveryResponseProto {
            segment_state: prepared.segment.map(wire::segment_state_proto),
            accepted_in_epoch: prepared.accepted_in.map(|epoch| epoch.0 as u64),
            last_writer_epoch: prepared.last_writer_epoch.0 as u64,
            last_committed_tx_id: committed_txid.map(|txid| txid.0 as u64),
        })
    }

    async fn accept_recovery(
        &self,
        by: SocketAddr,
        request: AcceptRecoveryRequestProto,
    ) -> Result<AcceptRecoveryResponseProto, CallError> {
        let url = request.from_url;
        // Hadoop rejects an invalid URL before it reads the journal.
        Url::parse(&url).map_err(|error| {
            RpcException::new("java.net.MalformedURLException", format!("{error}: {url}"))
        })?;
        let accept = engine::AcceptRecovery {
            info: wire::request_info_from(&request.req_info),
            segment: wire::segment_state(&request.state_to_accept),
            url,
        };
        self.write(by, &request.req_info, |state, facts| {
            engine::accept_recovery(state, facts, &accept)
        })
        .await?;
        Ok(AcceptRecoveryResponseProto {})
    }

    async fn manifest(
        &self,
        by: SocketAddr,
        client: &[u8],
        request: GetEditLogManifestRequestProto,
    ) -> Result<GetEditLogManifestResponseProto, CallError> {
        if request.in_progress_ok == Some(true) {
            let journal = self.find(&request.jid, request.name_service_id.as_deref()).await?;
            journal.writer_watch().record_call(by, client, Instant::now());
        }
        manifest(&self.node, &self.http, request).await
    }

    async fn get_journaled_edits(
        &self,
        by: SocketAddr,
        client: &[u8],
        request: GetJournaledEditsRequestProto,
    ) -> Result<GetJournaledEditsResponseProto, CallError> {
        let journal = self.find(&request.jid, request.name_service_id.as_deref()).await?;
        let since = wire::txid(request.since_tx_id);
        journal.writer.admit_read(by, client).await;
        let edits = journal.edits_from(since, request.max_txns).await;
        let edits = edits.map_err(|error| exception(journal.id(), &error))?;
        let edit_log = (edits.count > 0).then_some(edits.edit_log);
        Ok(GetJournaledEditsResponseProto { txn_count: edits.count, edit_log })
    }

    /// Stores an archiver's backup status, so that it can be shown in the cluster overview.
    async fn report_archive(&self, request: JsonProto) -> Result<JsonProto, CallError> {
        if let Ok(report) = serde_json::from_str::<ArchiverStartReport>(&request.json) {
            let journal = JournalIdProto { identifier: report.journal };
            let journal = self.find(&journal, report.nameservice.as_deref()).await?;
            journal.backup.record_start_failure(&report.start_failure);
            return Ok(JsonProto::default());
        }
        let ArchiveReport { journal, nameservice, archive, snapshot_failure, failed_parts } =
            serde_json::from_str(&request.json).map_err(|error| {
                RpcException::new(
                    class_name::ILLEGAL_ARGUMENT,
                    format!("invalid backup report: {error}"),
                )
            })?;
        let journal =
            self.find(&JournalIdProto { identifier: journal }, nameservice.as_deref()).await?;
        journal.backup.record(ArchiverStatus { archive, snapshot_failure, failed_parts }).await;
        Ok(JsonProto::default())
    }

    /// Preserves a copy of a journal before a restore formats it.
    async fn keep_journal(&self, request: JsonProto) -> Result<JsonProto, CallError> {
        let request: KeepJournalRequest = serde_json::from_str(&request.json).map_err(|error| {
            RpcException::new(class_name::ILLEGAL_ARGUMENT, format!("invalid request: {error}"))
        })?;
        let journal = JournalIdProto { identifier: request.journal };
        let journal = self.find(&journal, request.nameservice.as_deref()).await?;
        let copy = journal.keep_copy(request.restore_ms).await;
        let copy =
            copy.map_err(|error| RpcException::new(error.java_class(), error.to_string()))?;
        Ok(JsonProto { json: serde_json::Value::from(copy.to_string_lossy()).to_string() })
    }

    async fn get_journal_state(
        &self,
        request: GetJournalStateRequestProto,
    ) -> Result<GetJournalStateResponseProto, CallError> {
        let journal = self.find(&request.jid, request.name_service_id.as_deref()).await?;
        let promised = read(&journal, |state, _| engine::journal_state(state)).await?;
        Ok(GetJournalStateResponseProto {
            last_promised_epoch: promised.0 as u64,
            http_port: u32::from(self.http.port),
            from_url: Some(self.http.url.clone()),
        })
    }

    async fn get_journal_c_time(
        &self,
        request: GetJournalCTimeRequestProto,
    ) -> Result<GetJournalCTimeResponseProto, CallError> {
        let journal = self.find(&request.jid, request.name_service_id.as_deref()).await?;
        let result_c_time = read(&journal, engine::journal_c_time).await?;
        Ok(GetJournalCTimeResponseProto { result_c_time })
    }

    async fn is_formatted(
        &self,
        request: IsFormattedRequestProto,
    ) -> Result<IsFormattedResponseProto, CallError> {
        let journal = self.find(&request.jid, request.name_service_id.as_deref()).await?;
        let is_formatted = read(&journal, engine::is_formatted).await?;
        Ok(IsFormattedResponseProto { is_formatted })
    }

    async fn format(
        &self,
        by: SocketAddr,
        request: FormatRequestProto,
    ) -> Result<FormatResponseProto, CallError> {
        let journal = self.find(&request.jid, request.name_service_id.as_deref()).await?;
        let format = engine::Format {
            namespace: wire::storage_info_from(&request.ns_info.storage_info),
            // NameNodes before 3.2 do not send `force`. They prompt the operator for confirmation
            // instead, and JournalNodes before 3.2 always format.
            force: request.force.unwrap_or(true),
        };
        journal.format(by, format).await.map_err(|failure| exception(journal.id(), &failure))?;
        Ok(FormatResponseProto {})
    }

    async fn discard_segments(
        &self,
        by: SocketAddr,
        request: DiscardSegmentsRequestProto,
    ) -> Result<DiscardSegmentsResponseProto, CallError> {
        let journal = self.find(&request.jid, request.name_service_id.as_deref()).await?;
        let from = wire::txid(request.start_tx_id);
        change(&journal, by, |state, _| engine::discard_segments(state, from)).await?;
        Ok(DiscardSegmentsResponseProto {})
    }

    async fn do_pre_upgrade(
        &self,
        by: SocketAddr,
        request: DoPreUpgradeRequestProto,
    ) -> Result<DoPreUpgradeResponseProto, CallError> {
        let journal = self.find(&request.jid, None).await?;
        change(&journal, by, |state, _| engine::pre_upgrade(state)).await?;
        Ok(DoPreUpgradeResponseProto {})
    }

    async fn do_upgrade(
        &self,
        by: SocketAddr,
        request: DoUpgradeRequestProto,
    ) -> Result<DoUpgradeResponseProto, CallError> {
        let journal = self.find(&request.jid, None).await?;
        let to = wire::storage_info_from(&request.s_info);
        change(&journal, by, |state, _| engine::upgrade(state, &to)).await?;
        Ok(DoUpgradeResponseProto {})
    }

    async fn do_finalize(
        &self,
        by: SocketAddr,
        request: DoFinalizeRequestProto,
    ) -> Result<DoFinalizeResponseProto, CallError> {
        let journal = self.find(&request.jid, request.name_service_id.as_deref()).await?;
        change(&journal, by, |state, _| engine::finalize_upgrade(state)).await?;
        Ok(DoFinalizeResponseProto {})
    }

    async fn can_roll_back(
        &self,
        request: CanRollBackRequestProto,
    ) -> Result<CanRollBackResponseProto, CallError> {
        let journal = self.find(&request.jid, request.name_service_id.as_deref()).await?;
        let question = engine::CanRollBack {
            storage: wire::storage_info_from(&request.storage),
            previous: wire::storage_info_from(&request.prev_storage),
            target: LayoutVersion(request.target_layout_version),
        };
        let can_roll_back =
            read(&journal, |state, facts| engine::can_roll_back(state, facts, &question)).await?;
        Ok(CanRollBackResponseProto { can_roll_back })
    }

    async fn do_rollback(
        &self,
        by: SocketAddr,
        request: DoRollbackRequestProto,
    ) -> Result<DoRollbackResponseProto, CallError> {
        let journal = self.find(&request.jid, request.nameservice_id.as_deref()).await?;
        change(&journal, by, engine::rollback).await?;
        Ok(DoRollbackResponseProto {})
    }

    async fn find(
        &self,
        id: &JournalIdProto,
        nameservice: Option<&str>,
    ) -> Result<Arc<Journal>, CallError> {
        find(&self.node, id, nameservice).await
    }

    /// Handles a writer's request, which names its journal in the request info.
    async fn write<R>(
        &self,
        by: SocketAddr,
        info: &RequestInfoProto,
        decide: impl Fn(&State, &Facts) -> Decision<R>,
    ) -> Result<R, CallError> {
        let journal = self.find_for_writer(info).await?;
        let _asked = journal.track_request(by, wire::epoch(info.epoch));
        change(&journal, by, decide).await
    }

    async fn find_for_writer(&self, info: &RequestInfoProto) -> Result<Arc<Journal>, CallError> {
        self.find(&info.journal_id, info.name_service_id.as_deref()).await
    }
}

async fn change<R>(
    journal: &Journal,
    by: SocketAddr,
    decide: impl Fn(&State, &Facts) -> Decision<R>,
) -> Result<R, CallError> {
    journal
        .change_for(Some(by), decide)
        .await
        .inspect_err(|failure| journal.refused_writer(failure))
        .map_err(|failure| exception(journal.id(), &failure))
}
