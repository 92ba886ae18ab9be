//! The calls of `ClientProtocol` that JournalNodes and the simulated clients make.

use std::sync::Arc;

use bytes::Bytes;
use hadoop_ipc::call::class_name;
use hadoop_ipc::server::{Call, CallError, RpcException};
use hadoop_proto::Message;
use hadoop_proto::client_protocol::{BoolResponse, TxIdRequest};
use hadoop_proto::common::{GetServiceStatusResponseProto, HaServiceStateProto};
use journalnode_log::types::TxId;

use super::{NameNode, or_abort};
use crate::ha::record::{self, Event};
use crate::ha::topology::quorum_host;
use crate::hosts::NODES;

const ACCESS_DENIED: &str = "org.apache.hadoop.security.AccessControlException";
const SAFE_MODE: &str = "org.apache.hadoop.hdfs.server.namenode.SafeModeException";

impl NameNode {
    pub(super) async fn respond_to_client(self: Arc<Self>, call: Call) -> Result<Bytes, CallError> {
        if self.writer().is_none() {
            return Err(
                RpcException::new(class_name::STANDBY, "not supported in state standby").into()
            );
        }
        let caller = (0..NODES).find(|node| quorum_host(*node) == call.caller.address.ip());
        let is_denied = caller.is_some_and(|node| self.state().conditions.denied_nodes[node]);
        match call.method.as_str() {
            "getDatanodeReport" | "getEditsFromTxid" | "rollEdits" if is_denied => {
                return Err(
                    RpcException::new(ACCESS_DENIED, "Superuser privilege is required").into()
                );
            }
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
                if since <= TxId(self.state().last_applied)
                    && let Some(tailer) = self.tailer.get()
                {
                    let _lock = tailer.read_lock.lock().await;
                    record::event(Event::Reading);
                    tailer.read(since, true).await;
                }
            }
            "mkdirs" => self.write().await,
            "rollEdits" if self.is_in_safe_mode() => {
                return Err(RpcException::new(SAFE_MODE, "Log not rolled").into());
            }
            "rollEdits" => self.roll(caller).await,
            method => panic!("the simulated NameNode has no method {method}"),
        }
        Ok(Bytes::new())
    }

    async fn roll(&self, requester: Option<usize>) {
        if let Some(log) = self.edit_log.lock().await.as_mut() {
            record::event(Event::Rolling { requester });
            or_abort(log.end_segment().await).await;
            or_abort(log.start_segment().await).await;
            self.note_written(log);
            record::event(Event::Rolled);
        }
    }
}
