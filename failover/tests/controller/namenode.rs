//! A fake NameNode that makes every requested transition.

use std::net::SocketAddr;
use std::sync::{Arc, Mutex};

use bytes::Bytes;
use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use hadoop_ipc::server::{Call, CallError, Protocol, ProtocolDescriptor, Server, ServerOptions};
use hadoop_proto::Message;
use hadoop_proto::common::{GetServiceStatusResponseProto, HaServiceStateProto};
use tokio::task::JoinHandle;

static DESCRIPTOR: ProtocolDescriptor = ProtocolDescriptor {
    name: "org.apache.hadoop.ha.HAServiceProtocol",
    version: 1,
    pb_class: "org.apache.hadoop.ha.protocolPB.HAServiceProtocolPB",
    method_hashes: &[],
};

/// The state of a NameNode.
struct Shared(Mutex<HaServiceStateProto>);

/// A fake NameNode and the server that runs it.
pub struct FakeNameNode {
    pub address: SocketAddr,
    shared: Arc<Shared>,
    task: JoinHandle<()>,
}

impl FakeNameNode {
    pub async fn standby() -> Self {
        Self::start(HaServiceStateProto::Standby).await
    }

    pub async fn active() -> Self {
        Self::start(HaServiceStateProto::Active).await
    }

    async fn start(state: HaServiceStateProto) -> Self {
        let shared = Arc::new(Shared(Mutex::new(state)));
        let protocols: Vec<Arc<dyn Protocol>> = vec![shared.clone()];
        let loopback = SocketAddr::from(([127, 0, 0, 1], 0));
        let server = Server::bind(loopback, ServerOptions::default(), protocols).await.unwrap();
        let address = server.local_addr();
        let task = tokio::spawn(server.serve(std::future::pending()));
        Self { address, shared, task }
    }

    pub fn is_active(&self) -> bool {
        *self.shared.0.lock().unwrap() == HaServiceStateProto::Active
    }

    /// Simulates a crash of the NameNode, which closes its sockets.
    pub fn kill(&self) {
        self.task.abort();
    }
}

impl Drop for FakeNameNode {
    fn drop(&mut self) {
        self.task.abort();
    }
}

impl Protocol for Shared {
    fn descriptor(&self) -> &ProtocolDescriptor {
        &DESCRIPTOR
    }

    fn call(self: Arc<Self>, call: Call) -> BoxFuture<'static, Result<Bytes, CallError>> {
        let mut state = self.0.lock().unwrap();
        let mut response = Vec::new();
        match call.method.as_str() {
            "transitionToActive" => *state = HaServiceStateProto::Active,
            "transitionToStandby" => *state = HaServiceStateProto::Standby,
            "getServiceStatus" => {
                response = GetServiceStatusResponseProto {
                    state: *state as i32,
                    ready_to_become_active: Some(true),
                    not_ready_reason: None,
                }
                .encode_to_vec();
            }
            _ => {}
        }
        std::future::ready(Ok(response.into())).boxed()
    }
}
