//! The calls of `ClientProtocol` that JournalNodes and the simulated clients make.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use hadoop_common::internal::task;
use hadoop_ipc::call::class_name;
use hadoop_ipc::server::{Call, CallError, RpcException};
use hadoop_proto::Message;
use hadoop_proto::common::{GetServiceStatusResponseProto, HaServiceStateProto};
use hadoop_proto::internal::{BoolResponse, TxIdRequest};
use journalnode::simulation::WriterHandle;
use journalnode::types::TxId;
use tokio::time::timeout;

use super::{ACKNOWLEDGED_END, NameNode, or_abort};
use crate::ha::record::{self, Event};
use crate::ha::topology::operator_host;
use crate::hosts::NODES;

/// `dfs.qjournal.select-input-streams.timeout.ms`.
const LISTING_TIMEOUT: Duration = Duration::from_secs(20);

const SAFE_MODE: &str = "org.apache.hadoop.hdfs.server.namenode.SafeModeException";

impl NameNode {
    pub(super) async fn respond_to_client(self: Arc<Self>, call: Call) -> Result<Bytes, CallError> {
        let Some(writer) = self.writer() else {
            return Err(
                RpcException::new(class_name::STANDBY, "not supported in state standby").into()
            );
        };
        match call.method.as_str() {
            "setSafeMode" => {
                return Ok(BoolResponse { result: self.is_in_safe_mode() }.encode_to_vec().into());
            }
            "getHAServiceState" => {
                let state = HaServiceStateProto::Active.into();
                return Ok(GetServiceStatusResponseProto { state, ..Default::default() }
                    .encode_to_vec()
                    .into());
            }
            "getServerDefaults" | "getDatanodeReport" => {}
            "getEditsFromTxid" => {
                let request = TxIdRequest::decode(call.request).expect("the request is one ID");
                let since = TxId(request.txid.cast_signed());
                // Hadoop falls back on its local edits if the JournalNodes do not respond.
                if since < ACKNOWLEDGED_END.get() {
                    record::event(Event::Reading);
                    let _ = timeout(LISTING_TIMEOUT, list_segments(writer, since)).await;
                }
            }
            "mkdirs" => self.write().await,
            "rollEdits" if self.is_in_safe_mode() => {
                return Err(RpcException::new(SAFE_MODE, "Log not rolled").into());
            }
            "rollEdits" => self.roll(call.caller.address.ip() != operator_host()).await,
            method => panic!("the simulated NameNode has no method {method}"),
        }
        Ok(Bytes::new())
    }

    async fn roll(&self, is_for_journalnode: bool) {
        if let Some(log) = self.edit_log.lock().await.as_mut() {
            record::event(Event::Rolling { is_for_journalnode });
            or_abort(log.end_segment().await).await;
            or_abort(log.start_segment().await).await;
            ACKNOWLEDGED_END.set(ACKNOWLEDGED_END.get().max(log.next_txid()));
            record::event(Event::Rolled);
        }
    }
}

/// Waits until a majority of the calls has succeeded or has failed. The other calls continue.
async fn list_segments(writer: WriterHandle, since: TxId) {
    let call = |node| task::spawn(writer.clone().list_segments(node, since));
    let (mut calls, mut counts) = ((0..NODES).map(call).collect::<FuturesUnordered<_>>(), [0; 2]);
    while counts.iter().all(|count| *count <= NODES / 2)
        && let Some(Ok(is_ok)) = calls.next().await
    {
        counts[usize::from(is_ok)] += 1;
    }
}
