//! The methods of a cluster on loopback that has controllers.

use std::cell::OnceCell;

use anyhow::{Context, Result, ensure};
use failover::types::ActiveNode;

use super::coordination::Coordination;
use super::realm::Realm;
use super::witness::Witness;
use super::{Cluster, NAMESERVICE};
use crate::cluster::{ElectorZnodes, Load, startup};
use crate::hadoop::{FailoverControllerKind, NameNode};
use crate::inspect::JournalDir;
use crate::kerberos::Kdc;
use crate::process::Daemon;
use crate::ssh::Sshd;

const NO_CONTROLLERS: &str = "the cluster was built without controllers";

/// The servers that only automatic failover needs.
#[derive(Debug)]
pub(super) struct FailoverServers {
    pub(super) znodes: OnceCell<ElectorZnodes>,
    pub(super) credentials: Option<String>,
    pub(super) realm: Option<Realm>,
    pub(super) coordination: Coordination,
    /// The server that `sshfence` logs in to.
    pub(super) _sshd: Sshd,
}

impl Cluster {
    /// Starts the controllers of the running NameNodes. Waits until nn1 is active, and all other
    /// NameNodes are standbys in the election.
    pub(super) fn start_controllers(&mut self) -> Result<()> {
        self.format_zookeeper(&[])?;
        startup::elect_first_namenode(self, |cluster, index| cluster.controllers[index].start())?;
        self.await_active(0)?;
        for (index, controller) in self.controllers.iter().enumerate().skip(1) {
            let joined = match controller.kind() {
                FailoverControllerKind::Java => "to standby state",
                FailoverControllerKind::Rust => "the NameNode is now standby",
            };
            self.await_logged(index, joined)?;
        }
        Ok(())
    }

    /// Starts to watch the NameNodes. From now on, two must never be active at once;
    /// [`Self::conclude`] checks that.
    pub fn start_witness(&mut self) {
        let watched = self.namenodes.iter().map(NameNode::http_address).collect();
        self.witness = Some(Witness::start(watched));
    }

    /// Restarts the NameNode with this index and its controller if they have exited.
    pub fn recover(&mut self, index: usize) -> Result<()> {
        let has_ended = |daemon: Result<&mut Daemon>| match daemon {
            Ok(daemon) => Ok(daemon.exited()?.is_some()),
            Err(_) => anyhow::Ok(true),
        };
        if has_ended(self.namenodes[index].daemon())? {
            self.namenodes[index].start(&[])?;
        }
        if has_ended(self.controllers[index].daemon())? {
            self.controllers[index].start()?;
        }
        Ok(())
    }

    /// Runs `-formatZK` with the controller of nn1, and with additional arguments.
    pub fn format_zookeeper(&self, args: &[&str]) -> Result<()> {
        startup::format_zookeeper(self, args)
    }

    /// Returns the controllers' connection string for ZooKeeper.
    pub fn zookeeper_quorum(&self) -> Result<String> {
        Ok(self.servers()?.coordination.quorum())
    }

    /// Returns the KDC of a cluster that has its own realm.
    pub fn kdc(&mut self) -> Result<&mut Kdc> {
        let realm = self.servers.as_mut().context(NO_CONTROLLERS)?.realm.as_mut();
        Ok(realm.context("the cluster was built without its own realm")?.kdc())
    }

    /// Opens a separate session for reading the controllers' znodes.
    pub fn look_at_znodes(&self) -> Result<ElectorZnodes> {
        let credentials = self.servers()?.credentials.as_deref();
        ElectorZnodes::connect(&self.zookeeper_quorum()?, NAMESERVICE, credentials)
    }

    /// Returns the controllers' znodes, read through a shared session.
    pub fn znodes(&self) -> Result<&ElectorZnodes> {
        let znodes = &self.servers()?.znodes;
        if let Some(known) = znodes.get() {
            return Ok(known);
        }
        let opened = self.look_at_znodes()?;
        Ok(znodes.get_or_init(|| opened))
    }

    /// Waits until a NameNode is active, its controller holds the lock, and the breadcrumb names
    /// it: the whole of a failover.
    pub fn await_active(&self, index: usize) -> Result<()> {
        let namenode = &self.namenodes[index];
        startup::await_controllers(self, &format!("{} to be active", namenode.id()), || {
            let state = namenode.state()?;
            ensure!(state == "active", "it is {state}");
            self.ensure_owned_by(index)
        })
    }

    /// Waits until a NameNode is in that state.
    pub fn await_state(&self, index: usize, state: &str) -> Result<()> {
        startup::await_state(self, self.namenodes[index].id(), state)
    }

    /// Waits until a controller's log contains `what`.
    pub fn await_logged(&self, controller: usize, what: &str) -> Result<()> {
        startup::await_logged(self, &self.controllers[controller].log(), what)
    }

    /// Fails unless lock and breadcrumb name this NameNode, its port and its controller's.
    pub fn ensure_owned_by(&self, index: usize) -> Result<()> {
        let (namenode, controller) = (&self.namenodes[index], &self.controllers[index]);
        let (lock, breadcrumb) = (self.znodes()?.lock_holder()?, self.znodes()?.breadcrumb()?);
        let is_it = |node: &ActiveNode| {
            node.id.namenode == namenode.id()
                && node.id.nameservice == NAMESERVICE
                && node.port == i32::from(namenode.rpc_address().port())
                && node.zkfc_port == i32::from(controller.rpc_address().port())
        };
        ensure!(lock.as_ref().is_some_and(is_it), "the lock is {lock:?}'s");
        ensure!(breadcrumb.as_ref().is_some_and(is_it), "the breadcrumb names {breadcrumb:?}");
        ensure!(lock == breadcrumb, "lock and breadcrumb differ: {lock:?}, {breadcrumb:?}");
        Ok(())
    }

    /// Stops the load, and fails unless every operation that was acknowledged is there, the
    /// copies of the journal are equal, and there were never two active NameNodes.
    pub fn conclude(&mut self, load: &Load, active: usize) -> Result<()> {
        load.await_more(30)?;
        load.stop()?;
        load.ensure_all_there(&self.namenodes[active].uri())?;
        self.roll_at(active)?;
        ensure!(
            JournalDir::ensure_equal(&self.journal_dirs())? > 0,
            "no segment is on two JournalNodes"
        );
        self.witness.as_mut().context("the witness starts with the NameNodes")?.conclude()
    }

    fn servers(&self) -> Result<&FailoverServers> {
        self.servers.as_ref().context(NO_CONTROLLERS)
    }
}
