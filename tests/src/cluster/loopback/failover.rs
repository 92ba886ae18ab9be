use std::cell::OnceCell;
use std::ops::{Deref, DerefMut};
use std::path::Path;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use failover::types::ActiveNode;

use super::{Coordination, ElectorZnodes, HaBuilder, Realm, Witness};
use crate::cluster::{Cluster, Load, NAMESERVICE};
use crate::hadoop::{FailoverController, FailoverControllerKind, NameNode};
use crate::inspect::JournalDir;
use crate::process::{Daemon, wait_until};
use crate::ssh::Sshd;

/// Timeout for a failover on a busy machine, including all of Hadoop's retries.
const FAILOVER_TIMEOUT: Duration = Duration::from_secs(90);

/// A cluster whose NameNodes have a failover controller each. Everything dies when it is dropped.
#[derive(Debug)]
pub struct HaCluster {
    pub(super) cluster: Cluster,
    pub(super) witness: Option<Witness>,
    pub(super) znodes: OnceCell<ElectorZnodes>,
    pub(super) credentials: Option<String>,
    /// All identities, if the cluster is secure.
    pub realm: Option<Realm>,
    /// The controller of each NameNode.
    pub controllers: Vec<FailoverController>,
    /// ZooKeeper.
    pub coordination: Coordination,
    /// The server that `sshfence` logs in to.
    pub sshd: Sshd,
}

impl Deref for HaCluster {
    type Target = Cluster;

    fn deref(&self) -> &Cluster {
        &self.cluster
    }
}

impl DerefMut for HaCluster {
    fn deref_mut(&mut self) -> &mut Cluster {
        &mut self.cluster
    }
}

impl HaCluster {
    /// Returns a cluster that keeps everything under `root`, with a NameNode per controller.
    pub fn builder(root: &Path, controllers: &[FailoverControllerKind]) -> HaBuilder {
        HaBuilder::new(root, controllers)
    }

    /// Starts everything, and waits until nn1 is active, all other NameNodes are standbys in the
    /// election, and all JournalNodes are in sync.
    pub fn bring_up(&mut self) -> Result<()> {
        self.start_namenodes()?;
        self.format_zookeeper(0)?;
        self.controllers[0].start()?;
        self.await_active(0)?;
        for controller in &mut self.controllers[1..] {
            controller.start()?;
        }
        for (index, controller) in self.controllers.iter().enumerate().skip(1) {
            let joined = match controller.kind() {
                FailoverControllerKind::Java => "to standby state",
                FailoverControllerKind::Rust => "the NameNode is now standby",
            };
            self.await_logged(index, joined)?;
        }
        self.await_all_in_sync()
    }

    /// Starts everything but the controllers on copies of folders that were formatted once. All
    /// NameNodes are standby.
    pub fn start_namenodes(&mut self) -> Result<()> {
        self.cluster.start_namenodes()?;
        self.start_witness();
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

    /// Runs `-formatZK` with the controller of that index.
    pub fn format_zookeeper(&self, index: usize) -> Result<()> {
        self.format_zookeeper_with(index, &[])
    }

    /// Like [`Self::format_zookeeper`], with additional arguments.
    pub fn format_zookeeper_with(&self, index: usize, arguments: &[&str]) -> Result<()> {
        let arguments = [&["-formatZK", "-nonInteractive"], arguments].concat();
        let status = self.controllers[index].run(&arguments)?;
        ensure!(status.success(), "-formatZK: {status}\n{}", self.controllers[index].logged()?);
        Ok(())
    }

    /// Opens a separate session for reading the controllers' znodes.
    pub fn look_at_znodes(&self) -> Result<ElectorZnodes> {
        let quorum = self.coordination.quorum();
        ElectorZnodes::connect(&quorum, NAMESERVICE, self.credentials.as_deref())
    }

    /// Returns the controllers' znodes, read through a shared session.
    pub fn znodes(&self) -> Result<&ElectorZnodes> {
        if let Some(known) = self.znodes.get() {
            return Ok(known);
        }
        let opened = self.look_at_znodes()?;
        Ok(self.znodes.get_or_init(|| opened))
    }

    /// Starts a client that writes under `/load/<name>` until it is stopped, and waits for its
    /// first operations.
    pub fn start_load(&self, name: &str) -> Result<Load> {
        let load = self.cluster.start_load(name)?;
        load.await_more(30)?;
        Ok(load)
    }

    /// Waits until a NameNode is active, its controller holds the lock, and the breadcrumb names
    /// it: the whole of a failover.
    pub fn await_active(&self, index: usize) -> Result<()> {
        let what = format!("{} to be active", self.namenodes[index].id());
        wait_until(&what, FAILOVER_TIMEOUT, || {
            let state = self.namenodes[index].state()?;
            ensure!(state == "active", "it is {state}");
            self.ensure_owned_by(index).map(Some)
        })
        .map_err(|error| self.explain(error))
    }

    /// Waits until a NameNode is in that state.
    pub fn await_state(&self, index: usize, state: &str) -> Result<()> {
        let what = format!("{} to be {state}", self.namenodes[index].id());
        let namenode = &self.namenodes[index];
        wait_until(&what, FAILOVER_TIMEOUT, || Ok((namenode.state()? == state).then_some(())))
            .map_err(|error| self.explain(error))
    }

    /// Waits until a controller's log contains `what`.
    pub fn await_logged(&self, controller: usize, what: &str) -> Result<()> {
        let controller = &self.controllers[controller];
        wait_until(&format!("\"{what}\" in the log"), FAILOVER_TIMEOUT, || {
            Ok(controller.logged()?.contains(what).then_some(()))
        })
        .map_err(|error| self.explain(error))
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

    /// Rolls the edit log of the active NameNode, whose index is `active`.
    pub fn roll(&self, active: usize) -> Result<()> {
        self.client()?.dfsadmin(&["-fs", &self.namenodes[active].uri(), "-rollEdits"]).map(drop)
    }

    /// Stops the load, and fails unless every operation that was acknowledged is there, the
    /// copies of the journal are equal, and there were never two active NameNodes.
    pub fn conclude(&mut self, load: &Load, active: usize) -> Result<()> {
        load.await_more(30)?;
        load.stop()?;
        load.ensure_all_there(&self.namenodes[active].uri())?;
        self.roll(active)?;
        ensure!(
            JournalDir::ensure_equal(&self.journal_dirs())? > 0,
            "no segment is on two JournalNodes"
        );
        self.witness.as_mut().context("the witness starts with the NameNodes")?.conclude()
    }

    fn explain(&self, error: anyhow::Error) -> anyhow::Error {
        let logs = self.controllers.iter().map(|controller| {
            let text = controller.logged().unwrap_or_default();
            let lines: Vec<&str> = text.lines().filter(|line| line.len() < 600).collect();
            let tail = lines[lines.len().saturating_sub(25)..].join("\n");
            format!("\n{}:\n{tail}", controller.log().display())
        });
        error.context(format!("ends of the controllers' logs:{}", logs.collect::<String>()))
    }
}
