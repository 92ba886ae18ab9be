//! Real controllers for fake NameNodes, for tests that need no edits. A real NameNode takes seconds
//! to start.

use std::net::SocketAddr;
use std::path::Path;
use std::time::Duration;

use anyhow::{Result, ensure};
use hadoop_proto::common::HaServiceStateProto;
use system_tests::cluster::ElectorZnodes;
use system_tests::hadoop::FailoverControllerKind::Rust;
use system_tests::hadoop::{FailoverController, FailoverControllerKind, Site};
use system_tests::process::wait_until;
use test_support::namenode::FakeNameNode;
use tokio::runtime::Runtime;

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
        let mut namenodes = Vec::new();
        let mut controllers = Vec::new();
        for id in IDS {
            let namenode = runtime.block_on(FakeNameNode::standby());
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
        self.namenodes[index].roles()
    }

    pub fn is_active(&self, index: usize) -> bool {
        self.namenodes[index].is_active()
    }

    /// Waits until a NameNode is active, and lock and breadcrumb name it.
    pub fn await_active(&self, index: usize) -> Result<()> {
        let id = IDS[index];
        let znodes = self.znodes()?;
        wait_until(&format!("{id} to be active"), WAIT_TIMEOUT, || {
            let holder = znodes.lock_holder()?;
            let breadcrumb = znodes.breadcrumb()?;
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
        let again = FakeNameNode::standby_at(self.address(index));
        self.namenodes[index] = self.runtime.block_on(again);
        Ok(())
    }
}
