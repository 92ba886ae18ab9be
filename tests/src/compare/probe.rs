//! A client that calls every NameNode directly, five times a second. Unlike Hadoop's client it never
//! backs off, so it measures the cluster and not itself.

use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::Result;
use failover::namenode::CallOptions;
use failover::rpc::PeerController;
use hadoop_ipc::client::{Client, ClientError, ClientOptions, Identity, Target};
use hadoop_peers::file_system::CLIENT_PROTOCOL;
use hadoop_proto::client_protocol::EmptyProto;
use parking_lot::Mutex;
use prost::Message;
use tokio::runtime::Runtime;
use tokio::time::sleep;

use crate::cluster::NAMENODES;
use crate::lab::Lab;

const NAMENODE_PORT: u16 = 8020;
const CONTROLLER_PORT: u16 = 8019;
const CALL_INTERVAL: Duration = Duration::from_millis(200);
const CALL_TIMEOUT: Duration = Duration::from_secs(2);
const FAILOVER_TIMEOUT: Duration = Duration::from_secs(600);

/// One call of a NameNode.
#[derive(Clone, Copy, Debug)]
pub(super) struct Sample {
    /// The index of its host in [`NAMENODES`].
    pub(super) namenode: usize,
    pub(super) is_write: bool,
    /// The times of request and response, since the start of the probe.
    pub(super) sent: Duration,
    pub(super) received: Duration,
    pub(super) has_succeeded: bool,
}

/// The running client. Dropping it stops all calls.
pub(super) struct Probe {
    runtime: Runtime,
    pub(super) start: Instant,
    samples: Arc<Mutex<Vec<Sample>>>,
}

#[derive(Clone, PartialEq, Message)]
struct GetFileInfoRequest {
    #[prost(string, tag = "1")]
    path: String,
}

#[derive(Clone, PartialEq, Message)]
struct MkdirsRequest {
    #[prost(string, tag = "1")]
    path: String,
    #[prost(message, optional, tag = "2")]
    permission: Option<Permission>,
    #[prost(bool, tag = "3")]
    creates_parents: bool,
}

#[derive(Clone, PartialEq, Message)]
struct Permission {
    #[prost(uint32, tag = "1")]
    mode: u32,
}

impl Probe {
    /// Starts to read from the host `client`, and also to write if `is_writing`.
    pub(super) fn start(lab: &Lab, is_writing: bool) -> Result<Self> {
        // The worker thread inherits the network namespace of the thread that starts it.
        let runtime = lab.host("client")?.inside(|| {
            Ok(tokio::runtime::Builder::new_multi_thread()
                .worker_threads(1)
                .enable_all()
                .build()?)
        })?;
        let probe = Self { runtime, start: Instant::now(), samples: Arc::default() };
        for (namenode, host) in NAMENODES.into_iter().enumerate() {
            for is_write in [false, true].into_iter().filter(|is_write| is_writing || !is_write) {
                let target = Target::new(lab.host(host)?.address(), NAMENODE_PORT);
                let samples = Arc::clone(&probe.samples);
                probe.runtime.spawn(call_forever(target, namenode, is_write, probe.start, samples));
            }
        }
        Ok(probe)
    }

    /// Asks the controller at this address for a graceful failover, and does not wait.
    pub(super) fn request_failover(&self, address: &str) {
        let options = CallOptions::new(Some("root".to_owned()));
        let controller = PeerController::new(Target::new(address, CONTROLLER_PORT), &options);
        self.runtime.spawn(async move { controller.graceful_failover(FAILOVER_TIMEOUT).await });
    }

    pub(super) fn samples(&self) -> Vec<Sample> {
        self.samples.lock().clone()
    }
}

async fn call_forever(
    target: Target,
    namenode: usize,
    is_write: bool,
    start: Instant,
    samples: Arc<Mutex<Vec<Sample>>>,
) {
    let identity = Identity::Claimed(Some("root".to_owned()));
    let client = Client::new(target, ClientOptions::new(CLIENT_PROTOCOL, 1, identity));
    loop {
        let sent = start.elapsed();
        let result = call(&client, is_write).await;
        if matches!(result, Err(ClientError::Timeout { .. })) {
            // TCP's retransmission backoff would hide the end of a partition.
            client.disconnect().await;
        }
        let (received, has_succeeded) = (start.elapsed(), result.is_ok());
        let sample = Sample { namenode, is_write, sent, received, has_succeeded };
        samples.lock().push(sample);
        sleep(CALL_INTERVAL).await;
    }
}

async fn call(client: &Client, is_write: bool) -> Result<EmptyProto, ClientError> {
    if !is_write {
        let request = GetFileInfoRequest { path: "/".to_owned() };
        return client.call_within(CALL_TIMEOUT, "getFileInfo", &request).await;
    }
    let request = MkdirsRequest {
        path: format!("/probe/{:016x}", rand::random::<u64>()),
        permission: Some(Permission { mode: 0o755 }),
        creates_parents: true,
    };
    client.call_within(CALL_TIMEOUT, "mkdirs", &request).await
}
