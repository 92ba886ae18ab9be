//! A fake NameNode that records its calls, and that fails or hangs on demand.

use std::net::SocketAddr;
use std::sync::{Arc, OnceLock};

use bytes::Bytes;
use futures_util::FutureExt;
use futures_util::future::{BoxFuture, pending, ready};
use hadoop_ipc::server::{
    Call, CallError, Protocol, ProtocolDescriptor, RpcException, RpcMetrics, Server, ServerOptions,
};
use hadoop_proto::Message;
use hadoop_proto::common::{GetServiceStatusResponseProto, HaServiceStateProto};
use parking_lot::Mutex;
use tokio::net::TcpSocket;
use tokio::task::JoinHandle;

static DESCRIPTOR: ProtocolDescriptor = ProtocolDescriptor {
    name: "org.apache.hadoop.ha.HAServiceProtocol",
    version: 1,
    pb_class: "org.apache.hadoop.ha.protocolPB.HAServiceProtocolPB",
    method_hashes: &[],
};

/// How a fake NameNode responds to calls.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Answer {
    /// The NameNode is healthy, and becomes active or standby on request.
    Normal,
    /// Like `Normal`, but the NameNode reports that safe mode prevents it from becoming active.
    SafeMode,
    /// Every method except `getServiceStatus` throws an exception with this class and message.
    FailExceptStatus(&'static str, &'static str),
    /// Every method throws an exception with this class and message.
    Throw(&'static str, &'static str),
    /// The NameNode never responds.
    Hang,
}

struct State {
    /// The initial role, followed by the target of each transition.
    roles: Vec<HaServiceStateProto>,
    answer: Answer,
    calls: Vec<(String, Bytes)>,
}

struct Service(Mutex<State>);

/// A fake NameNode and the server that runs it.
pub struct FakeNameNode {
    /// The address of the RPC server.
    pub address: SocketAddr,
    /// The metrics of the RPC server.
    pub metrics: Arc<RpcMetrics>,
    service: Arc<Service>,
    task: JoinHandle<()>,
    /// Keeps the port of a killed NameNode from another test's server, which would respond.
    reserved_port: OnceLock<TcpSocket>,
}

impl FakeNameNode {
    /// Starts a standby on a free port.
    pub async fn standby() -> Self {
        Self::standby_at(SocketAddr::from(([127, 0, 0, 1], 0))).await
    }

    /// Starts an active NameNode on a free port.
    pub async fn active() -> Self {
        let namenode = Self::standby().await;
        namenode.service.0.lock().roles = vec![HaServiceStateProto::Active];
        namenode
    }

    /// Starts a standby at this address.
    pub async fn standby_at(address: SocketAddr) -> Self {
        let roles = vec![HaServiceStateProto::Standby];
        let state = State { roles, answer: Answer::Normal, calls: Vec::new() };
        let service = Arc::new(Service(Mutex::new(state)));
        let protocols: Vec<Arc<dyn Protocol>> = vec![service.clone()];
        let server = Server::bind(address, ServerOptions::default(), protocols).await.unwrap();
        let address = server.local_addr();
        let metrics = server.metrics();
        let task = tokio::spawn(server.serve(pending()));
        Self { address, metrics, service, task, reserved_port: OnceLock::new() }
    }

    /// Sets how the NameNode responds to all later calls.
    pub fn answer(&self, answer: Answer) {
        self.service.0.lock().answer = answer;
    }

    /// Whether the NameNode is active.
    pub fn is_active(&self) -> bool {
        self.service.0.lock().role() == HaServiceStateProto::Active
    }

    /// Returns the initial role, followed by the target of each transition.
    pub fn roles(&self) -> Vec<HaServiceStateProto> {
        self.service.0.lock().roles.clone()
    }

    /// Returns the method and the request of each call so far.
    pub fn calls(&self) -> Vec<(String, Bytes)> {
        self.service.0.lock().calls.clone()
    }

    /// Simulates a crash of the NameNode, which closes its sockets. Returns its address, at
    /// which another NameNode can be started.
    pub async fn kill(&self) -> SocketAddr {
        self.task.abort();
        while !self.task.is_finished() {
            tokio::task::yield_now().await;
        }
        let socket = TcpSocket::new_v4().unwrap();
        socket.set_reuseaddr(true).unwrap();
        // The call fails if a child process still has the listener, between its fork and its exec.
        while socket.bind(self.address).is_err() {
            tokio::task::yield_now().await;
        }
        self.reserved_port.get_or_init(|| socket);
        self.address
    }
}

impl Drop for FakeNameNode {
    fn drop(&mut self) {
        self.task.abort();
    }
}

impl Protocol for Service {
    fn descriptor(&self) -> &ProtocolDescriptor {
        &DESCRIPTOR
    }

    fn call(self: Arc<Self>, call: Call) -> BoxFuture<'static, Result<Bytes, CallError>> {
        let mut state = self.0.lock();
        state.calls.push((call.method.clone(), call.request.clone()));
        let throw = |class, message| Err(RpcException::new(class, message).into());
        let response = match (state.answer, call.method.as_str()) {
            (Answer::Hang, _) => return pending().boxed(),
            (Answer::Throw(class, message), _) => throw(class, message),
            (_, "getServiceStatus") => Ok(state.status()),
            (Answer::FailExceptStatus(class, message), _) => throw(class, message),
            (Answer::Normal | Answer::SafeMode, method) => {
                match method {
                    "transitionToActive" => state.roles.push(HaServiceStateProto::Active),
                    "transitionToStandby" => state.roles.push(HaServiceStateProto::Standby),
                    _ => {}
                }
                Ok(Bytes::new())
            }
        };
        ready(response).boxed()
    }
}

impl State {
    fn role(&self) -> HaServiceStateProto {
        *self.roles.last().unwrap()
    }

    fn status(&self) -> Bytes {
        let is_in_safe_mode = self.answer == Answer::SafeMode;
        let status = GetServiceStatusResponseProto {
            state: self.role() as i32,
            ready_to_become_active: Some(!is_in_safe_mode),
            not_ready_reason: is_in_safe_mode.then(|| "in safemode".to_owned()),
        };
        status.encode_to_vec().into()
    }
}
