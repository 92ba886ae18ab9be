//! A fake NameNode that makes every requested transition, unless the test sets another
//! [`Behaviour`].

use std::net::SocketAddr;
use std::sync::{Arc, Mutex};

use bytes::Bytes;
use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use hadoop_ipc::call::class_name;
use hadoop_ipc::server::{
    Call, CallError, Protocol, ProtocolDescriptor, RpcException, Server, ServerOptions,
};
use hadoop_proto::Message;
use hadoop_proto::common::{GetServiceStatusResponseProto, HaServiceStateProto};
use hadoop_proto::hdfs::{NamespaceInfoProto, StorageInfoProto, VersionResponseProto};
use tokio::task::JoinHandle;

use crate::GRACEFUL_TIMEOUT;

static DESCRIPTOR: ProtocolDescriptor = ProtocolDescriptor {
    name: "org.apache.hadoop.ha.HAServiceProtocol",
    version: 1,
    pb_class: "org.apache.hadoop.ha.protocolPB.HAServiceProtocolPB",
    method_hashes: &[],
};

static NAMESPACE_DESCRIPTOR: ProtocolDescriptor = ProtocolDescriptor {
    name: "org.apache.hadoop.hdfs.server.protocol.NamenodeProtocol",
    version: 1,
    pb_class: "org.apache.hadoop.hdfs.protocolPB.NamenodeProtocolPB",
    method_hashes: &[],
};

/// The cluster ID of every fake NameNode, unless a test sets a different ID.
pub const CLUSTER_ID: &str = "CID-1";

/// How the fake NameNode responds to calls.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Behaviour {
    /// Healthy; every transition succeeds.
    Normal,
    /// `monitorHealth` reports the NameNode as unhealthy.
    Unhealthy,
    /// The NameNode is still starting.
    Starting,
    /// Transitions to active fail.
    FailsPromotion,
    /// Transitions to standby fail.
    FailsDemotion,
    /// Transitions to standby never finish.
    HangsInDemotion,
    /// Each response takes more than half of the graceful fencing timeout.
    Slow,
    /// The NameNode never responds.
    Hung,
}

struct Inner {
    state: HaServiceStateProto,
    behaviour: Behaviour,
    transitions: Vec<String>,
}

/// The state of a NameNode and the transitions requested so far.
struct Shared(Mutex<Inner>);

/// A fake NameNode and the server that runs it.
pub struct FakeNameNode {
    pub address: SocketAddr,
    shared: Arc<Shared>,
    task: JoinHandle<()>,
}

impl FakeNameNode {
    pub async fn standby() -> Self {
        Self::start(HaServiceStateProto::Standby, CLUSTER_ID).await
    }

    pub async fn active() -> Self {
        Self::active_in(CLUSTER_ID).await
    }

    pub async fn active_in(cluster_id: &'static str) -> Self {
        Self::start(HaServiceStateProto::Active, cluster_id).await
    }

    async fn start(state: HaServiceStateProto, cluster_id: &'static str) -> Self {
        let inner = Inner { state, behaviour: Behaviour::Normal, transitions: Vec::new() };
        let shared = Arc::new(Shared(Mutex::new(inner)));
        let protocols: Vec<Arc<dyn Protocol>> =
            vec![shared.clone(), Arc::new(Namespace(cluster_id))];
        let loopback = SocketAddr::from(([127, 0, 0, 1], 0));
        let server = Server::bind(loopback, ServerOptions::default(), protocols).await.unwrap();
        let address = server.local_addr();
        let task = tokio::spawn(server.serve(std::future::pending()));
        Self { address, shared, task }
    }

    pub fn set_behaviour(&self, behaviour: Behaviour) {
        self.shared.0.lock().unwrap().behaviour = behaviour;
    }

    /// Makes the NameNode standby, as another controller would.
    pub fn fence(&self) {
        self.shared.0.lock().unwrap().state = HaServiceStateProto::Standby;
    }

    /// Makes the NameNode an observer, as an operator would.
    pub fn observe(&self) {
        self.shared.0.lock().unwrap().state = HaServiceStateProto::Observer;
    }

    pub fn is_active(&self) -> bool {
        self.shared.0.lock().unwrap().state == HaServiceStateProto::Active
    }

    /// Returns the transitions so far.
    pub fn transitions(&self) -> Vec<String> {
        self.shared.0.lock().unwrap().transitions.clone()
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

impl Shared {
    fn answer(&self, method: &str) -> Result<Bytes, CallError> {
        let mut inner = self.0.lock().unwrap();
        let thrown = |class, text: &str| Err(RpcException::new(class, text).into());
        if method.starts_with("transition") {
            inner.transitions.push(method.to_owned());
        }
        match (inner.behaviour, method) {
            (Behaviour::Starting, _) => thrown(class_name::RETRIABLE, "still not started"),
            (Behaviour::Unhealthy, "monitorHealth") => {
                thrown(class_name::HEALTH_CHECK_FAILED, "no disk")
            }
            (Behaviour::FailsPromotion, "transitionToActive") => {
                thrown(class_name::SERVICE_FAILED, "no quorum")
            }
            (Behaviour::FailsDemotion, "transitionToStandby") => {
                thrown(class_name::SERVICE_FAILED, "busy")
            }
            (_, "transitionToActive") => {
                inner.state = HaServiceStateProto::Active;
                Ok(Bytes::new())
            }
            (_, "transitionToStandby") => {
                inner.state = HaServiceStateProto::Standby;
                Ok(Bytes::new())
            }
            (_, "getServiceStatus") => Ok(GetServiceStatusResponseProto {
                state: inner.state as i32,
                ready_to_become_active: Some(true),
                not_ready_reason: None,
            }
            .encode_to_vec()
            .into()),
            _ => Ok(Bytes::new()),
        }
    }
}

impl Protocol for Shared {
    fn descriptor(&self) -> &ProtocolDescriptor {
        &DESCRIPTOR
    }

    fn call(self: Arc<Self>, call: Call) -> BoxFuture<'static, Result<Bytes, CallError>> {
        async move {
            let behaviour = self.0.lock().unwrap().behaviour;
            match behaviour {
                Behaviour::Hung => std::future::pending().await,
                Behaviour::HangsInDemotion if call.method == "transitionToStandby" => {
                    std::future::pending::<()>().await;
                }
                Behaviour::Slow => tokio::time::sleep(GRACEFUL_TIMEOUT * 3 / 5).await,
                _ => {}
            }
            self.answer(&call.method)
        }
        .boxed()
    }
}

/// The protocol that reports the namespace, regardless of the [`Behaviour`].
struct Namespace(&'static str);

impl Protocol for Namespace {
    fn descriptor(&self) -> &ProtocolDescriptor {
        &NAMESPACE_DESCRIPTOR
    }

    fn call(self: Arc<Self>, call: Call) -> BoxFuture<'static, Result<Bytes, CallError>> {
        assert_eq!(call.method, "versionRequest");
        let storage_info = StorageInfoProto {
            layout_version: 1,
            namespce_id: 1,
            cluster_id: self.0.to_owned(),
            c_time: 0,
        };
        let info = NamespaceInfoProto { storage_info, ..NamespaceInfoProto::default() };
        async move { Ok(VersionResponseProto { info }.encode_to_vec().into()) }.boxed()
    }
}
