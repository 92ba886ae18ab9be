//! A Hadoop RPC server whose replies come from a closure.

use std::net::SocketAddr;
use std::sync::Arc;

use bytes::Bytes;
use futures_util::FutureExt;
use futures_util::future::{BoxFuture, pending, ready};
use hadoop_ipc::server::{Call, CallError, Protocol, ProtocolDescriptor, Server, ServerOptions};
use hadoop_proto::{JsonProto, Message};
use serde_json::Value;

/// The protocol of a JournalNode.
pub const JOURNAL_PROTOCOL: &str = "org.apache.hadoop.hdfs.qjournal.protocol.QJournalProtocol";

/// The protocol of a failover controller.
pub const ZKFC_PROTOCOL: &str = "org.apache.hadoop.ha.ZKFCProtocol";

struct Script<F> {
    descriptor: ProtocolDescriptor,
    reply: F,
}

impl<F: Fn(&Call) -> Option<Bytes> + Send + Sync + 'static> Protocol for Script<F> {
    fn descriptor(&self) -> &ProtocolDescriptor {
        &self.descriptor
    }

    fn call(self: Arc<Self>, call: Call) -> BoxFuture<'static, Result<Bytes, CallError>> {
        ready((self.reply)(&call).ok_or(CallError::NoSuchMethod)).boxed()
    }
}

/// Serves a protocol on a free loopback port until the runtime ends. If `reply` returns `None`, the
/// server says that it does not know the method.
pub async fn serve(
    protocol: &'static str,
    reply: impl Fn(&Call) -> Option<Bytes> + Send + Sync + 'static,
) -> SocketAddr {
    let descriptor =
        ProtocolDescriptor { name: protocol, version: 1, pb_class: protocol, method_hashes: &[] };
    let protocols: Vec<Arc<dyn Protocol>> = vec![Arc::new(Script { descriptor, reply })];
    let any = SocketAddr::from(([127, 0, 0, 1], 0));
    let server = Server::bind(any, ServerOptions::default(), protocols).await.unwrap();
    let address = server.local_addr();
    tokio::spawn(server.serve(pending()));
    address
}

/// Encodes the reply of a method that exchanges JSON.
pub fn json_reply(document: &Value) -> Bytes {
    JsonProto { json: document.to_string() }.encode_to_vec().into()
}
