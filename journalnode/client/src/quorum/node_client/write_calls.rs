//! The RPCs that a writer or an administrative client sends to one node.

use hadoop_proto::hdfs::NamespaceInfoProto;
use hadoop_proto::qjournal::*;
use journalnode_log::engine::{PreparedRecovery, RequestInfo};
use journalnode_log::types::{Epoch, JournalId, SegmentState, TxId};
use journalnode_log::wire;

use super::NodeClient;
use crate::fetch::segment_url::segment_url;
use crate::quorum::NamespaceInfo;
use crate::quorum::engine::{Answer, Call, NodeFailure, Outgoing};

impl NodeClient {
    /// Sends a write-path RPC to the node.
    pub async fn write_path(&self, outgoing: Outgoing) -> Result<Answer, NodeFailure> {
        let Outgoing { call, info, .. } = outgoing;
        match (call, info) {
            (Call::JournalState, _) => self.journal_state().await,
            (Call::NewEpoch(epoch), _) => self.new_epoch(epoch).await,
            (call, Some(info)) => self.write(call, self.info(info)).await,
            (call, None) => {
                let reason = format!("cannot send {call:?} before an epoch has been established");
                Err(NodeFailure::Unanswered { reason })
            }
        }
    }

    async fn write(&self, call: Call, req_info: RequestInfoProto) -> Result<Answer, NodeFailure> {
        match call {
            Call::PrepareRecovery(first) => {
                let request =
                    PrepareRecoveryRequestProto { req_info, segment_tx_id: first.0 as u64 };
                let answer = self.call("prepareRecovery", &request).await?;
                return Ok(Answer::Prepared(prepared_recovery(&answer)));
            }
            Call::AcceptRecovery { segment, source } => {
                let storage = &self.namespace.storage;
                let request = AcceptRecoveryRequestProto {
                    req_info,
                    state_to_accept: wire::segment_state_proto(segment),
                    from_url: segment_url(
                        &source,
                        self.journal.as_str(),
                        Some(storage),
                        segment.start,
                        true,
                    ),
                };
                self.call::<AcceptRecoveryResponseProto>("acceptRecovery", &request).await?;
            }
            Call::StartSegment(first) => {
                let layout_version = Some(self.namespace.storage.layout_version.0);
                let txid = first.0 as u64;
                let request = StartLogSegmentRequestProto { req_info, txid, layout_version };
                self.call::<StartLogSegmentResponseProto>("startLogSegment", &request).await?;
            }
            Call::Journal(batch) => {
                let request = JournalRequestProto {
                    name_service_id: req_info.name_service_id.clone(),
                    req_info,
                    first_txn_id: batch.first.0 as u64,
                    num_txns: batch.count,
                    records: batch.records,
                    segment_txn_id: batch.segment.0 as u64,
                };
                self.call::<JournalResponseProto>("journal", &request).await?;
            }
            Call::Finalize { first, last } => {
                let request = FinalizeLogSegmentRequestProto {
                    req_info,
                    start_tx_id: first.0 as u64,
                    end_tx_id: last.0 as u64,
                };
                self.call::<FinalizeLogSegmentResponseProto>("finalizeLogSegment", &request)
                    .await?;
            }
            Call::Purge(keep_from) => {
                let min_tx_id_to_keep = keep_from.0 as u64;
                let request = PurgeLogsRequestProto { req_info, min_tx_id_to_keep };
                self.call::<PurgeLogsResponseProto>("purgeLogs", &request).await?;
            }
            // `JournalState` and `NewEpoch` carry no request info, so they never reach this arm.
            Call::Heartbeat | Call::JournalState | Call::NewEpoch(_) => {
                let request = HeartbeatRequestProto { req_info };
                self.call::<HeartbeatResponseProto>("heartbeat", &request).await?;
            }
        }
        Ok(Answer::Done)
    }

    async fn journal_state(&self) -> Result<Answer, NodeFailure> {
        let answer = self.retry(|| self.client.state()).await?;
        Ok(Answer::JournalState {
            promised: Epoch(answer.last_promised_epoch as i64),
            http: self.http_base(answer.from_url.as_deref(), answer.http_port),
        })
    }

    async fn new_epoch(&self, epoch: Epoch) -> Result<Answer, NodeFailure> {
        let namespace = namespace_info_proto(&self.namespace);
        let answer = self.retry(|| self.client.new_epoch(&namespace, epoch.0 as u64)).await?;
        Ok(Answer::NewEpoch(answer.last_segment_tx_id.and_then(TxId::from_wire)))
    }

    /// Calls `format`.
    pub async fn format(&self, force: bool) -> Result<(), NodeFailure> {
        let request = FormatRequestProto {
            jid: wire::journal_id_proto(&self.journal),
            ns_info: namespace_info_proto(&self.namespace),
            name_service_id: self.name_service_id(),
            force: Some(force),
        };
        self.call::<FormatResponseProto>("format", &request).await.map(drop)
    }

    /// Calls `isFormatted`.
    pub async fn is_formatted(&self) -> Result<bool, NodeFailure> {
        self.retry(|| self.client.is_formatted()).await
    }

    fn info(&self, info: RequestInfo) -> RequestInfoProto {
        request_info_proto(&self.journal, self.options.name_service_id.as_deref(), info)
    }
}

fn request_info_proto(
    journal: &JournalId,
    name_service_id: Option<&str>,
    info: RequestInfo,
) -> RequestInfoProto {
    RequestInfoProto {
        journal_id: wire::journal_id_proto(journal),
        epoch: info.epoch.0 as u64,
        ipc_serial_number: info.ipc_serial as u64,
        committed_tx_id: info.committed_txid.map(|txid| txid.0 as u64),
        name_service_id: name_service_id.map(str::to_owned),
    }
}

fn namespace_info_proto(namespace: &NamespaceInfo) -> NamespaceInfoProto {
    NamespaceInfoProto {
        build_version: namespace.software_version.clone(),
        unused: 0,
        block_pool_id: namespace.block_pool_id.clone(),
        storage_info: wire::storage_info_proto(&namespace.storage),
        software_version: namespace.software_version.clone(),
        capabilities: None,
        state: None,
    }
}

fn prepared_recovery(answer: &PrepareRecoveryResponseProto) -> PreparedRecovery {
    PreparedRecovery {
        segment: answer.segment_state.as_ref().map(|segment| SegmentState {
            start: TxId(segment.start_tx_id as i64),
            end: TxId(segment.end_tx_id as i64),
            in_progress: segment.is_in_progress,
        }),
        accepted_in: answer.accepted_in_epoch.map(|epoch| Epoch(epoch as i64)),
        last_writer_epoch: Epoch(answer.last_writer_epoch as i64),
        committed_txid: answer.last_committed_tx_id.and_then(TxId::from_wire),
    }
}
