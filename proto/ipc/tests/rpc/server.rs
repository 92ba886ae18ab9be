//! A real server on a loopback port, with a protocol whose methods misbehave on request.

use std::{
    net::SocketAddr,
    sync::{Arc, Mutex},
};

use bytes::Bytes;
use futures_util::{FutureExt, future::BoxFuture};
use hadoop_ipc::{
    call::class_name,
    server::{
        Call, CallError, ExportedConnection, HandOverControl, Protocol, ProtocolDescriptor,
        RpcException, RpcMetrics, Server, ServerOptions, decode_request,
    },
};
use hadoop_proto::common::GetProtocolVersionsRequestProto;
use tokio::{
    net::TcpStream,
    sync::{Semaphore, oneshot},
    task::JoinHandle,
};

use crate::wire::{NONE, WAIT_TIMEOUT, context};

pub struct TestServer {
    pub address: SocketAddr,
    pub metrics: Arc<RpcMetrics>,
    pub stub: Arc<Stub>,
    pub control: HandOverControl,
    pub stop: oneshot::Sender<()>,
    pub task: JoinHandle<()>,
}

pub async fn start(options: ServerOptions) -> TestServer {
    let stub = Stub::new();
    start_with(options, stub.clone(), stub).await
}

/// A server that continues a connection of another one.
pub async fn start_resuming(passed: ExportedConnection) -> TestServer {
    let stub = Stub::new();
    let server = bind(ServerOptions::default(), stub.clone()).await;
    server.resume_connection(passed).unwrap();
    serve(server, stub)
}

pub async fn start_with(
    options: ServerOptions,
    protocol: Arc<dyn Protocol>,
    stub: Arc<Stub>,
) -> TestServer {
    serve(bind(options, protocol).await, stub)
}

async fn bind(options: ServerOptions, protocol: Arc<dyn Protocol>) -> Server {
    let loopback = SocketAddr::from(([127, 0, 0, 1], 0));
    Server::bind(loopback, options, vec![protocol]).await.unwrap()
}

fn serve(server: Server, stub: Arc<Stub>) -> TestServer {
    let (address, metrics) = (server.local_addr(), server.metrics());
    let control = server.hand_over_control();
    let (stop, stopped) = oneshot::channel();
    let task = tokio::spawn(server.serve(async {
        let _ = stopped.await;
    }));
    TestServer { address, metrics, stub, control, stop, task }
}

impl TestServer {
    /// A connection nothing was sent on yet.
    pub async fn connect(&self) -> TcpStream {
        TcpStream::connect(self.address).await.unwrap()
    }

    /// A connection ready for calls.
    pub async fn open(&self) -> TcpStream {
        let mut stream = self.connect().await;
        let opening = [NONE.to_vec(), context(Some("hdfs"))].concat();
        tokio::io::AsyncWriteExt::write_all(&mut stream, &opening).await.unwrap();
        stream
    }

    /// Waits until the metrics satisfy the condition.
    pub async fn wait_until(&self, reached: impl Fn(&RpcMetrics) -> bool) {
        let poll = async {
            while !reached(&self.metrics) {
                tokio::task::yield_now().await;
            }
        };
        tokio::time::timeout(WAIT_TIMEOUT, poll).await.expect("never reached");
    }
}

pub const NAME: &str = "org.example.Stub";

pub const PB_CLASS: &str = "org.example.StubPB";

static DESCRIPTOR: ProtocolDescriptor = ProtocolDescriptor {
    name: NAME,
    version: 1,
    pb_class: PB_CLASS,
    method_hashes: &[7, 3000000000],
};

/// `slow` waits for a permit of `gate`; `calls` is every call seen.
pub struct Stub {
    pub gate: Semaphore,
    pub entered: Semaphore,
    pub calls: Mutex<Vec<Call>>,
}

impl Stub {
    pub fn new() -> Arc<Self> {
        let calls = Mutex::default();
        Arc::new(Self { gate: Semaphore::new(0), entered: Semaphore::new(0), calls })
    }

    async fn answer(&self, call: Call) -> Result<Bytes, CallError> {
        self.calls.lock().unwrap().push(call.clone());
        match call.method.as_str() {
            "echo" => Ok(call.request),
            "empty" => Ok(Bytes::new()),
            "big" => Ok(Bytes::from(vec![1; 4 << 20])),
            "task" => Ok(format!("{:?}", tokio::task::try_id()).into()),
            "fail" => Err(RpcException::new(class_name::IO, "disk on fire").into()),
            "panic" => panic!("a bug"),
            "strict" => decode_request::<GetProtocolVersionsRequestProto>(call.request)
                .map(|request| request.protocol.into()),
            "slow" => {
                self.entered.add_permits(1);
                self.gate.acquire().await.unwrap().forget();
                Ok(call.request)
            }
            _ => Err(CallError::NoSuchMethod),
        }
    }
}

impl Protocol for Stub {
    fn descriptor(&self) -> &ProtocolDescriptor {
        &DESCRIPTOR
    }

    fn call(self: Arc<Self>, call: Call) -> BoxFuture<'static, Result<Bytes, CallError>> {
        async move { self.answer(call).await }.boxed()
    }
}
