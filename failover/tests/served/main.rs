//! Tests of the controller's network code against scripted servers, for behaviour that a real
//! NameNode cannot be made to show on demand.

// A panic in a helper function fails the test that called it.
#![allow(unreachable_pub, clippy::unwrap_used, clippy::expect_used, clippy::panic)]

mod health;
mod http;
mod proxy;
mod transitions;
mod zkfc;

use std::net::SocketAddr;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use bytes::Bytes;
use failover::namenode::{CallOptions, NameNode};
use failover::types::NameNodeId;
use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use hadoop_ipc::client::Target;
use hadoop_ipc::server::{
    Call, CallError, Protocol, ProtocolDescriptor, RpcException, RpcMetrics, Server, ServerOptions,
};
use hadoop_proto::Message;
use hadoop_proto::common::{GetServiceStatusResponseProto, HaServiceStateProto};
use tokio::task::JoinHandle;
use tokio::time::timeout;

static DESCRIPTOR: ProtocolDescriptor = ProtocolDescriptor {
    name: "org.apache.hadoop.ha.HAServiceProtocol",
    version: 1,
    pb_class: "org.apache.hadoop.ha.protocolPB.HAServiceProtocolPB",
    method_hashes: &[],
};

/// How a scripted NameNode responds to calls.
#[derive(Clone)]
enum Answer {
    /// The NameNode is standby and healthy.
    Normal,
    /// Every method but `getServiceStatus` throws.
    FailExceptStatus(&'static str, &'static str),
    /// Every method throws.
    Throw(&'static str, &'static str),
    /// The NameNode never responds.
    Hang,
}

#[derive(Default)]
struct Script {
    answer: Mutex<Option<Answer>>,
    calls: Mutex<Vec<(String, Bytes)>>,
}

/// A NameNode with scripted responses, and the server that runs it.
struct ScriptedNameNode {
    address: SocketAddr,
    metrics: Arc<RpcMetrics>,
    script: Arc<Script>,
    task: JoinHandle<()>,
}

impl ScriptedNameNode {
    async fn start(answer: Answer) -> Self {
        Self::start_at(SocketAddr::from(([127, 0, 0, 1], 0)), answer).await
    }

    async fn start_at(address: SocketAddr, answer: Answer) -> Self {
        let script = Arc::new(Script::default());
        *script.answer.lock().unwrap() = Some(answer);
        let protocols: Vec<Arc<dyn Protocol>> = vec![script.clone()];
        let server = Server::bind(address, ServerOptions::default(), protocols).await.unwrap();
        let (address, metrics) = (server.local_addr(), server.metrics());
        let task = tokio::spawn(server.serve(std::future::pending()));
        Self { address, metrics, script, task }
    }

    fn answer(&self, answer: Answer) {
        *self.script.answer.lock().unwrap() = Some(answer);
    }

    /// Returns the methods and requests so far.
    fn calls(&self) -> Vec<(String, Bytes)> {
        self.script.calls.lock().unwrap().clone()
    }

    /// Simulates a crash of the NameNode, which closes its sockets.
    async fn kill(self) -> SocketAddr {
        self.task.abort();
        let _ = self.task.await;
        self.address
    }
}

/// Returns a client for nn1 at that address, without retries.
fn name_node(address: SocketAddr) -> NameNode {
    let options = CallOptions::new(Some("hdfs".to_owned())).without_retries();
    NameNode::new(NameNodeId::new("ns1", "nn1"), target(address), &options)
}

fn target(address: SocketAddr) -> Target {
    Target::new(address.ip().to_string(), address.port())
}

impl Protocol for Script {
    fn descriptor(&self) -> &ProtocolDescriptor {
        &DESCRIPTOR
    }

    fn call(self: Arc<Self>, call: Call) -> BoxFuture<'static, Result<Bytes, CallError>> {
        async move {
            self.calls.lock().unwrap().push((call.method.clone(), call.request.clone()));
            let answer = self.answer.lock().unwrap().clone().unwrap();
            let asks_status = call.method == "getServiceStatus";
            match answer {
                Answer::Hang => std::future::pending().await,
                Answer::Throw(class, text) => Err(RpcException::new(class, text).into()),
                Answer::FailExceptStatus(class, text) if !asks_status => {
                    Err(RpcException::new(class, text).into())
                }
                Answer::FailExceptStatus(..) | Answer::Normal if asks_status => Ok(standby()),
                _ => Ok(Bytes::new()),
            }
        }
        .boxed()
    }
}

fn standby() -> Bytes {
    let status = GetServiceStatusResponseProto {
        state: HaServiceStateProto::Standby as i32,
        ready_to_become_active: Some(false),
        not_ready_reason: Some("in safemode".to_owned()),
    };
    status.encode_to_vec().into()
}

/// The timeout of each wait. Only a failing test reaches it.
const WAIT_TIMEOUT: Duration = Duration::from_secs(20);

/// Returns the output of the future. Panics if it takes too long.
async fn soon<T>(future: impl Future<Output = T>) -> T {
    timeout(WAIT_TIMEOUT, future).await.expect("it hangs")
}
