//! The calls of `ClientProtocol` that the daemons and the clients of the restart simulation make.

use std::sync::Arc;

use bytes::Bytes;
use hadoop_ipc::call::class_name;
use hadoop_ipc::server::{Call, CallError, RpcException};
use hadoop_proto::Message;
use hadoop_proto::client_protocol::{
    BoolResponse, EventsList, EventsResponse, TxIdRequest, TxIdResponse,
};
use hadoop_proto::common::{GetServiceStatusResponseProto, HaServiceStateProto};
use journalnode_log::types::TxId;

use super::NameNode;
use crate::ha::record::{self, Event};
use crate::ha::topology::quorum_host;
use crate::hosts::NODES;

const ACCESS_DENIED: &str = "org.apache.hadoop.security.AccessControlException";
const SAFE_MODE: &str = "org.apache.hadoop.hdfs.server.namenode.SafeModeException";

impl NameNode {
    pub(super) async fn respond_to_client(self: Arc<Self>, call: Call) -> Result<Bytes, CallError> {
        let handler = self.handlers.acquire().await;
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
            "getCurrentEditLogTxid" => {
                let _monitor = self.edit_log_monitor.lock().await;
                let txid = self.state().last_written.cast_unsigned();
                return Ok(TxIdResponse { txid }.encode_to_vec().into());
            }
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
                } else {
                    drop(self.edit_log_monitor.lock().await);
                }
                let events = EventsList { synced_txid: self.state().last_applied.cast_unsigned() };
                return Ok(EventsResponse { events }.encode_to_vec().into());
            }
            "mkdirs" => {
                drop(handler);
                self.write().await;
            }
            "rollEdits" if self.is_in_safe_mode() => {
                return Err(RpcException::new(SAFE_MODE, "Log not rolled").into());
            }
            "rollEdits" => Arc::clone(&self).roll(caller).await,
            method => panic!("the simulated NameNode has no method {method}"),
        }
        Ok(Bytes::new())
    }
}
