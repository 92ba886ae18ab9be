use std::net::SocketAddr;
use std::sync::Arc;

use bytes::Bytes;
use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use hadoop_common::overview::JournalReport;
use hadoop_ipc::call::class_name;
use hadoop_ipc::server::{
    Call, CallError, Protocol, ProtocolDescriptor, RpcException, decode_request,
};
use hadoop_proto::hdfs::{RemoteEditLogManifestProto, RemoteEditLogProto, StorageInfoProto};
use hadoop_proto::qjournal::{
    GetEditLogManifestRequestProto, GetEditLogManifestResponseProto, GetJournalStateRequestProto,
    GetStorageInfoRequestProto, PrepareRecoveryResponseProto,
};
use hadoop_proto::{JsonProto, Message};
use tokio::task::spawn_blocking;

use crate::engine::{Failure, Manifest, PreparedRecovery, Refusal};
use crate::http::HttpListener;
use crate::node::{JournalNode, NodeError};
use crate::overview::report;
use crate::types::{JournalId, StorageInfo, TxId};
use crate::wire::segment_state_proto;
use crate::{engine, wire};

/// `InterQJournalProtocol`: the requests of one JournalNode to another.
#[derive(Debug)]
pub struct InterQJournalProtocol {
    node: Arc<JournalNode>,
    http: HttpAddress,
}

const DESCRIPTOR: ProtocolDescriptor = ProtocolDescriptor {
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
            let request = call.request;
            match call.method.as_str() {
                "getEditLogManifestFromJournal" => {
                    let answer = manifest(&self.node, &self.http, decode_request(request)?).await?;
                    Ok(answer.encode_to_vec().into())
                }
                JournalReport::METHOD => {
                    let answer =
                        journal_report(&self.node, &self.http, decode_request(request)?).await?;
                    Ok(answer.encode_to_vec().into())
                }
                "getStorageInfo" => {
                    let answer = self.storage_info(decode_request(request)?).await?;
                    Ok(answer.encode_to_vec().into())
                }
                _ => Err(CallError::NoSuchMethod),
            }
        }
        .boxed()
    }
}

impl InterQJournalProtocol {
    /// Serves the journals of a node.
    pub fn new(node: Arc<JournalNode>, http: HttpAddress) -> Self {
        Self { node, http }
    }

    /// Answers `getStorageInfo` of Hadoop 3.5.0; works on a journal that is not formatted.
    async fn storage_info(
        &self,
        request: GetStorageInfoRequestProto,
    ) -> Result<StorageInfoProto, CallError> {
        let nameservice = request.name_service_id.as_deref();
        let journal = self.node.journal(&request.jid.identifier, nameservice).await;
        let status = journal.map_err(of_node)?.status();
        Ok(storage_info_response(status.info.as_ref()))
    }
}

/// `getEditLogManifest`, the same for NameNodes and JournalNodes.
pub(super) async fn manifest(
    node: &JournalNode,
    http: &HttpAddress,
    request: GetEditLogManifestRequestProto,
) -> Result<GetEditLogManifestResponseProto, CallError> {
    let nameservice = request.name_service_id.as_deref();
    let journal = node.journal(&request.jid.identifier, nameservice).await;
    let journal = journal.map_err(of_node)?;
    let since = wire::txid(request.since_tx_id);
    let in_progress_ok = request.in_progress_ok.unwrap_or(false);
    let manifest = journal
        .read(|state, facts| engine::manifest(state, facts, since, in_progress_ok))
        .await
        .map_err(|error| of_journal(journal.id(), &error))?;
    Ok(manifest_response(&manifest, http))
}

/// Returns this node's report on a journal, for the overview of another daemon.
pub(super) async fn journal_report(
    node: &JournalNode,
    http: &HttpAddress,
    request: GetJournalStateRequestProto,
) -> Result<JsonProto, CallError> {
    let nameservice = request.name_service_id.as_deref();
    let journal = node.journal(&request.jid.identifier, nameservice).await.map_err(of_node)?;
    // It reads the free space from a disk that may hang.
    let report = spawn_blocking(move || report(&journal)).await;
    let mut report = report.unwrap_or_default();
    report.node.web_address = Some(http.url.as_str().into());
    // A report is made of texts and numbers: it always has a JSON form.
    let json = serde_json::to_string(&report).unwrap_or_default();
    Ok(JsonProto { json })
}

/// Returns the exception of a journal that could not be had.
pub(super) fn of_node(error: NodeError) -> CallError {
    let class = match &error {
        NodeError::BadId(_) => class_name::ILLEGAL_ARGUMENT,
        NodeError::Directory(crate::node::DirectoryError::NotAbsolute(_)) => {
            class_name::ILLEGAL_ARGUMENT
        }
        NodeError::Directory(_) | NodeError::TooMany | NodeError::Left => class_name::IO,
        NodeError::Journal(failure) => failure.java_class(),
    };
    RpcException::new(class, error.to_string()).into()
}

/// Returns the exception of a journal that refused or failed. Java's texts end with its name.
pub(super) fn of_journal(id: &JournalId, failure: &Failure) -> CallError {
    let message = match failure {
        // Java throws this one without a message.
        Failure::Refused(Refusal::DiscardInsideSegment) => failure.to_string(),
        _ => format!("{failure} ; journal id: {id}"),
    };
    RpcException::new(failure.java_class(), message).into()
}

/// Returns the exception for an argument that Java refuses before it looks at the journal.
pub(super) fn malformed_url(url: &str, reason: impl std::fmt::Display) -> CallError {
    RpcException::new("java.net.MalformedURLException", format!("{reason}: {url}")).into()
}

/// The address where this node serves segments, sent to every peer that asks. Peers take scheme and
/// port from it, and the host from their own configuration.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HttpAddress {
    /// The bound port.
    pub port: u16,
    /// `http://host:port`, with the host as it was bound: `0.0.0.0` is usual. `https` only if there
    /// is no HTTP port.
    pub url: String,
}

impl HttpAddress {
    /// Returns the address of a server that was bound.
    pub fn http(bound: SocketAddr) -> Self {
        Self { port: bound.port(), url: format!("http://{bound}") }
    }

    /// Returns the address of an entrance, with TLS or without.
    pub fn of(listener: &HttpListener) -> Self {
        let (scheme, bound) = (listener.scheme(), listener.address());
        Self { port: bound.port(), url: format!("{scheme}://{bound}") }
    }
}

pub(super) fn manifest_response(
    manifest: &Manifest,
    http: &HttpAddress,
) -> GetEditLogManifestResponseProto {
    let logs = manifest.logs.iter().map(|log| RemoteEditLogProto {
        start_tx_id: log.start.0 as u64,
        end_tx_id: TxId::to_wire(log.end),
        is_in_progress: Some(log.in_progress),
    });
    GetEditLogManifestResponseProto {
        manifest: RemoteEditLogManifestProto {
            logs: logs.collect(),
            committed_txn_id: Some(TxId::to_wire(manifest.committed_txid)),
        },
        http_port: u32::from(http.port),
        from_url: Some(http.url.clone()),
    }
}

pub(super) fn prepared_response(recovery: &PreparedRecovery) -> PrepareRecoveryResponseProto {
    PrepareRecoveryResponseProto {
        segment_state: recovery.segment.map(segment_state_proto),
        accepted_in_epoch: recovery.accepted_in.map(|epoch| epoch.0 as u64),
        last_writer_epoch: recovery.last_writer_epoch.0 as u64,
        last_committed_tx_id: recovery.committed_txid.map(|txid| txid.0 as u64),
    }
}

/// Converts a namespace. An unformatted journal has namespace 0 and no cluster, as in Java.
pub(super) fn storage_info_response(info: Option<&StorageInfo>) -> StorageInfoProto {
    StorageInfoProto {
        layout_version: info.map_or(0, |info| info.layout_version.0 as u32),
        namespce_id: info.map_or(0, |info| info.namespace_id as u32),
        cluster_id: info.map_or_else(String::new, |info| info.cluster_id.clone()),
        c_time: info.map_or(0, |info| info.c_time as u64),
    }
}
