//! Tests of the controller that need real child processes, name resolution or ports. All
//! other tests are in `tests/sim/src/ha/scenarios`.

// A panic in a helper function fails the test that called it.
#![allow(unreachable_pub, clippy::unwrap_used, clippy::expect_used, clippy::panic)]

mod activation;
mod daemon;
mod fencing;

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::{Duration, Instant};

use failover::election as engine;
use failover::namenode::{CallOptions, HealthMonitor, NameNode};
use failover::rpc::{Admins, ZkfcProtocol, server_options};
use failover::runtime::status::{ControllerStatus, StatusSource};
use failover::runtime::{ControllerExit, ControllerHandle, EventLoop, EventLoopParts, NameNodes};
use failover::settings::ControllerSettings;
use failover::types::{ActiveNode, NameNodeId};
use failover::zookeeper::ZooKeeperLock;
use failover::zookeeper::ledger::FailoverRecord;
use hadoop_conf::{Configuration, Environment};
use hadoop_ipc::client::Target;
use hadoop_ipc::server::Server;
use hadoop_security::NoGroups;
use test_support::namenode::FakeNameNode;
use test_support::zookeeper::SimulatedEnsemble;
use tokio::task::JoinHandle;
use tokio::time::{sleep, timeout};

/// A session timeout that is long enough that no lease expires during a test.
const LONG_SESSION_TIMEOUT: Duration = Duration::from_secs(30);

/// The timeout of `transitionToStandby` during graceful fencing.
const GRACEFUL_TIMEOUT: Duration = Duration::from_secs(1);

const LOCK: &str = "/hadoop-ha/ns1/ActiveStandbyElectorLock";
const BREADCRUMB: &str = "/hadoop-ha/ns1/ActiveBreadCrumb";

/// Two NameNodes and the shared services of their controllers.
struct World {
    ensemble: SimulatedEnsemble,
    nn1: FakeNameNode,
    nn2: FakeNameNode,
    extra: Vec<(String, String)>,
}

/// A running controller.
struct Node {
    handle: ControllerHandle,
    own: ActiveNode,
    lock: Arc<ZooKeeperLock>,
    running: JoinHandle<ControllerExit>,
    rpc: JoinHandle<()>,
    monitor: JoinHandle<()>,
}

impl World {
    /// Creates a world in which nn1 and nn2 are standby, with this session timeout.
    async fn new(timeout: Duration) -> Self {
        let nn1 = FakeNameNode::standby().await;
        let nn2 = FakeNameNode::standby().await;
        let listener = hadoop_ipc::net::listen(([127, 0, 0, 1], 0).into(), 16, false).unwrap();
        let quorum = listener.local_addr().unwrap();
        let ensemble = SimulatedEnsemble::new(timeout / 10);
        ensemble.put("/hadoop-ha/ns1", b"");
        tokio::spawn(ensemble.clone().lead());
        tokio::spawn(ensemble.clone().serve(listener));
        Self { ensemble, nn1, nn2, extra: Vec::new() }
            .set("ha.zookeeper.quorum", quorum)
            .set("ha.zookeeper.session-timeout.ms", timeout.as_millis())
    }

    /// Creates a world in which nn2 is active, with a session timeout of [`LONG_SESSION_TIMEOUT`].
    async fn with_active_nn2() -> Self {
        let nn2 = FakeNameNode::active().await;
        Self { nn2, ..Self::new(LONG_SESSION_TIMEOUT).await }
    }

    fn set(mut self, key: &str, value: impl ToString) -> Self {
        self.extra.push((key.to_owned(), value.to_string()));
        self
    }

    /// Creates the breadcrumb that a controller of nn2 would leave.
    fn leave_breadcrumb_of_nn2(&self) -> ActiveNode {
        let node = node("nn2", self.nn2.address, 1);
        self.ensemble.put(BREADCRUMB, &node.encode());
        node
    }

    /// Starts a controller and waits until its elector is in the given state.
    async fn run_until(&self, namenode: &str, elector: &str) -> Node {
        let node = self.run(namenode).await;
        node.is(elector).await;
        node
    }

    /// Starts the controller of nn1 or nn2, with its RPC server.
    async fn run(&self, namenode: &str) -> Node {
        let (handle, mailbox) = ControllerHandle::new(NameNodeId::new("ns1", namenode));
        let rpc = serve(&handle).await;
        let zkfc_port = rpc.local_addr().port();
        let settings = Arc::new(self.settings(namenode, zkfc_port));
        let own = settings.active_node(zkfc_port);
        let mut options = CallOptions::new(Some("hdfs".to_owned())).without_retries();
        options.connect_timeout = Duration::from_secs(1);
        let (monitor, health) = monitor(&settings, &options);
        let lock = Arc::new(ZooKeeperLock::new(&settings.zookeeper).unwrap());
        let session = lock.open().await.unwrap();
        let parts = EventLoopParts {
            settings: engine_settings(&settings, own.clone()),
            lock: Arc::clone(&lock),
            session_timeout: session.timeout(),
            session,
            longest_turn: None,
            namenodes: NameNodes::new(settings, options),
            health,
            paused: None,
        };
        let monitor = tokio::spawn(monitor.run());
        let running = tokio::spawn(EventLoop::new(parts, mailbox).run(|| {}));
        let rpc = tokio::spawn(rpc.serve(std::future::pending()));
        Node { handle, own, lock, running, rpc, monitor }
    }

    fn settings(&self, namenode: &str, zkfc_port: u16) -> ControllerSettings {
        let mut conf = Configuration::empty(Environment::empty());
        let nn1 = self.nn1.address.to_string();
        let nn2 = self.nn2.address.to_string();
        let port_key = format!("dfs.ha.zkfc.port.ns1.{namenode}");
        let zkfc_port = zkfc_port.to_string();
        let graceful_timeout = GRACEFUL_TIMEOUT.as_millis().to_string();
        let pairs = [
            ("dfs.nameservices", "ns1"),
            ("dfs.ha.namenodes.ns1", "nn1,nn2"),
            ("dfs.nameservice.id", "ns1"),
            ("dfs.ha.namenode.id", namenode),
            ("dfs.namenode.rpc-address.ns1.nn1", &nn1),
            ("dfs.namenode.rpc-address.ns1.nn2", &nn2),
            ("dfs.ha.automatic-failover.enabled", "true"),
            ("dfs.ha.fencing.methods", "shell(false)"),
            ("ha.health-monitor.check-interval.ms", "20"),
            ("ha.health-monitor.sleep-after-disconnect.ms", "20"),
            ("ha.health-monitor.rpc-timeout.ms", "1000"),
            ("ha.failover-controller.graceful-fence.rpc-timeout.ms", &graceful_timeout),
            ("dfs.ha.zkfc.nn.http.timeout.ms", "0"),
            (port_key.as_str(), zkfc_port.as_str()),
        ];
        let extra = self.extra.iter().map(|(key, value)| (key.as_str(), value.as_str()));
        pairs.into_iter().chain(extra).for_each(|(key, value)| conf.set(key, value, "test"));
        ControllerSettings::from_conf(&conf).unwrap()
    }
}

impl Node {
    fn status(&self) -> ControllerStatus {
        self.handle.status()
    }

    async fn is(&self, elector: &str) {
        until(&format!("{} is {elector}", self.own), || self.status().elector == elector).await;
    }

    /// Waits for this controller's first recorded failover.
    async fn failover(&self) -> FailoverRecord {
        let session = self.lock.open().await.unwrap();
        soon(async {
            loop {
                let history = session.ledger().history().await.unwrap();
                let mut own = history.into_iter().rev().filter(|record| record.to == self.own.id);
                match own.next() {
                    Some(record) => return record,
                    None => tokio::time::sleep(Duration::from_millis(5)).await,
                }
            }
        })
        .await
    }

    async fn ended(&mut self) -> ControllerExit {
        soon(&mut self.running).await.unwrap()
    }
}

impl Drop for Node {
    fn drop(&mut self) {
        self.running.abort();
        self.rpc.abort();
        self.monitor.abort();
    }
}

fn node(namenode: &str, address: SocketAddr, zkfc_port: i32) -> ActiveNode {
    ActiveNode {
        id: NameNodeId::new("ns1", namenode),
        hostname: address.ip().to_string(),
        port: address.port().into(),
        zkfc_port,
    }
}

async fn serve(handle: &ControllerHandle) -> Server {
    let conf = Configuration::empty(Environment::empty());
    let admins = Admins::from_conf(&conf, "hdfs", Arc::new(NoGroups)).unwrap();
    let protocol = ZkfcProtocol::new(Arc::new(handle.clone()), Arc::new(admins));
    let loopback = SocketAddr::from(([127, 0, 0, 1], 0));
    let options = server_options(&conf, None).unwrap();
    Server::bind(loopback, options, vec![Arc::new(protocol)]).await.unwrap()
}

fn monitor(
    settings: &ControllerSettings,
    options: &CallOptions,
) -> (HealthMonitor, tokio::sync::mpsc::Receiver<failover::namenode::HealthReport>) {
    let address = settings.local.health_address();
    let target = Target::new(address.host.clone(), address.port);
    let namenode = NameNode::new(settings.local.id.clone(), target, options);
    HealthMonitor::new(namenode, settings.health)
}

fn engine_settings(settings: &ControllerSettings, own: ActiveNode) -> engine::Settings {
    let peers = settings.peers.iter().map(|peer| peer.id.clone()).collect();
    let mut engine = engine::Settings::new(own, peers);
    engine.graceful_fence_timeout = settings.transitions.graceful_fence_timeout;
    engine
}

/// The timeout of each wait. Only a failing test reaches it.
const WAIT_TIMEOUT: Duration = Duration::from_secs(20);

/// The interval between two checks of a condition.
const POLL_INTERVAL: Duration = Duration::from_millis(5);

/// Returns the output of the future. Panics if it takes too long.
async fn soon<T>(future: impl Future<Output = T>) -> T {
    timeout(WAIT_TIMEOUT, future).await.expect("it hangs")
}

/// Waits until the condition holds.
async fn until(what: &str, mut holds: impl FnMut() -> bool) {
    let begun = Instant::now();
    while !holds() {
        assert!(begun.elapsed() < WAIT_TIMEOUT, "never: {what}");
        sleep(POLL_INTERVAL).await;
    }
}
