//! Fake NameNodes that only serve `HAServiceProtocol`, for tests that need no edits. A real
//! NameNode takes seconds to start.

use std::net::SocketAddr;
use std::path::Path;
use std::pin::Pin;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use anyhow::{Result, ensure};
use bytes::Bytes;
use hadoop_ipc::server::{Call, CallError, Protocol, ProtocolDescriptor, Server, ServerOptions};
use hadoop_proto::Message;
use hadoop_proto::common::HaServiceStateProto::{Active, Standby};
use hadoop_proto::common::{GetServiceStatusResponseProto, HaServiceStateProto};
use system_tests::ha::ElectorZnodes;
use system_tests::hadoop::FailoverControllerKind::Rust;
use system_tests::hadoop::{FailoverController, FailoverControllerKind, Site};
use system_tests::process::wait_until;
use tokio::runtime::Runtime;
use tokio::task::JoinHandle;

static DESCRIPTOR: ProtocolDescriptor = ProtocolDescriptor {
    name: "org.apache.hadoop.ha.HAServiceProtocol",
    version: 1,
    pb_class: "org.apache.hadoop.ha.protocolPB.HAServiceProtocolPB",
    method_hashes: &[],
};

/// The transitions that a NameNode was asked for, in order.
struct Transitions(Mutex<Vec<HaServiceStateProto>>);

type Answered = Pin<Box<dyn Future<Output = Result<Bytes, CallError>> + Send>>;

impl Transitions {
    fn all(&self) -> Vec<HaServiceStateProto> {
        self.0.lock().unwrap().clone()
    }
}

impl Protocol for Transitions {
    fn descriptor(&self) -> &ProtocolDescriptor {
        &DESCRIPTOR
    }

    fn call(self: Arc<Self>, call: Call) -> Answered {
        let asked_for = match call.method.as_str() {
            "transitionToActive" => Some(Active),
            "transitionToStandby" => Some(Standby),
            _ => None,
        };
        self.0.lock().unwrap().extend(asked_for);
        let status = GetServiceStatusResponseProto {
            state: self.all().last().copied().unwrap_or(Standby) as i32,
            ready_to_become_active: Some(true),
            not_ready_reason: None,
        };
        let is_asked = call.method == "getServiceStatus";
        let answer = if is_asked { status.encode_to_vec() } else { Vec::new() };
        Box::pin(async { Ok(answer.into()) })
    }
}

/// A NameNode that is always healthy and performs every requested transition.
pub struct FakeNameNode {
    pub address: SocketAddr,
    transitions: Arc<Transitions>,
    serving: JoinHandle<()>,
}

impl FakeNameNode {
    /// Starts a fake NameNode on `port`, or on any free port if `port` is 0.
    pub async fn start(state: HaServiceStateProto, port: u16) -> Result<Self> {
        let transitions = Arc::new(Transitions(Mutex::new(vec![state])));
        let (loopback, options) =
            (SocketAddr::from(([127, 0, 0, 1], port)), ServerOptions::default());
        let server = Server::bind(loopback, options, vec![transitions.clone()]).await?;
        let address = server.local_addr();
        let serving = tokio::spawn(server.serve(std::future::pending()));
        Ok(Self { address, transitions, serving })
    }

    /// Closes the sockets, as the exit of a real NameNode would.
    pub async fn kill(&mut self) {
        self.serving.abort();
        let _ = (&mut self.serving).await;
    }
}

/// The session timeout of the controllers.
pub const SESSION: Duration = Duration::from_secs(4);
const NAMESERVICE: &str = "ns1";
const IDS: [&str; 2] = ["nn1", "nn2"];
const WAIT_TIMEOUT: Duration = Duration::from_secs(60);

/// Two fake NameNodes with real controllers.
pub struct Controlled {
    quorum: String,
    runtime: Runtime,
    namenodes: Vec<FakeNameNode>,
    pub controllers: Vec<FailoverController>,
}

impl Controlled {
    /// Formats ZooKeeper and starts nothing else.
    pub fn new(
        root: &Path,
        quorum: impl ToString,
        kind: FailoverControllerKind,
        more: &Site,
    ) -> Result<Self> {
        let quorum = quorum.to_string();
        let runtime = Runtime::new()?;
        let mut site = Site::new();
        site.set("dfs.nameservices", NAMESERVICE)
            .set(format!("dfs.ha.namenodes.{NAMESERVICE}"), "nn1,nn2")
            .set("dfs.ha.automatic-failover.enabled", true)
            .set("dfs.ha.fencing.methods", "shell(true)")
            .set("dfs.ha.zkfc.nn.http.timeout.ms", 0)
            .set("ha.zookeeper.session-timeout.ms", SESSION.as_millis())
            .set("ha.zookeeper.quorum", &quorum);
        let (mut namenodes, mut controllers) = (Vec::new(), Vec::new());
        for id in IDS {
            let namenode = runtime.block_on(FakeNameNode::start(Standby, 0))?;
            let controller = FailoverController::new(id, Rust, root)?;
            site.set(format!("dfs.namenode.rpc-address.{NAMESERVICE}.{id}"), namenode.address).set(
                format!("dfs.ha.zkfc.port.{NAMESERVICE}.{id}"),
                controller.rpc_address().port(),
            );
            namenodes.push(namenode);
            controllers.push(controller);
        }
        site.extend(more);
        controllers.iter().try_for_each(|controller| controller.configure(&site))?;
        let formatted = controllers[0].run(&["-formatZK", "-nonInteractive"])?;
        ensure!(formatted.success(), "-formatZK: {formatted}\n{}", controllers[0].logged()?);
        controllers.iter_mut().for_each(|controller| controller.become_kind(kind));
        Ok(Self { quorum, runtime, namenodes, controllers })
    }

    /// Starts the controllers: nn1 active, nn2 standby.
    pub fn start(&mut self) -> Result<()> {
        self.controllers[0].start()?;
        self.await_active(0)?;
        self.controllers[1].start()
    }

    /// Opens a session to look at the znodes of the controllers.
    pub fn znodes(&self) -> Result<ElectorZnodes> {
        ElectorZnodes::connect(&self.quorum, NAMESERVICE, None)
    }

    /// Returns all states that a NameNode was in since its start.
    pub fn states(&self, index: usize) -> Vec<HaServiceStateProto> {
        self.namenodes[index].transitions.all()
    }

    pub fn is_active(&self, index: usize) -> bool {
        self.states(index).last() == Some(&Active)
    }

    /// Waits until a NameNode is active, and lock and breadcrumb name it.
    pub fn await_active(&self, index: usize) -> Result<()> {
        let (id, znodes) = (IDS[index], self.znodes()?);
        wait_until(&format!("{id} to be active"), WAIT_TIMEOUT, || {
            let (holder, breadcrumb) = (znodes.lock_holder()?, znodes.breadcrumb()?);
            let is_it = holder.as_ref().is_some_and(|holder| holder.id.namenode == id);
            ensure!(holder == breadcrumb, "lock and breadcrumb: {holder:?}, {breadcrumb:?}");
            Ok((is_it && self.is_active(index)).then_some(()))
        })
    }

    /// Returns the address of a NameNode.
    pub fn address(&self, index: usize) -> SocketAddr {
        self.namenodes[index].address
    }

    pub fn kill_namenode(&mut self, index: usize) {
        self.runtime.block_on(self.namenodes[index].kill());
    }

    /// Kills a NameNode and starts it again, as a standby.
    pub fn restart_namenode(&mut self, index: usize) -> Result<()> {
        self.kill_namenode(index);
        let again = FakeNameNode::start(Standby, self.address(index).port());
        self.namenodes[index] = self.runtime.block_on(again)?;
        Ok(())
    }
}
