//! The backend on which all daemons share this machine's network.

mod build;
mod coordination;
mod failover;
mod formatted;
mod realm;
mod site;
mod witness;

use std::fs;
use std::path::PathBuf;
use std::process::Command;
use std::rc::Rc;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use test_support::proxy::Proxy;

use self::failover::FailoverServers;
use self::witness::Witness;
use super::Load;
use super::startup::{self, Backend};
use crate::hadoop::{FailoverController, HdfsClient, JournalNode, NameNode, Site, add_tickets};
use crate::inspect::{JournalDir, unless_gone};
use crate::process::{Launcher, built_binary, wait_until};

pub use build::Loopback;
pub(crate) use build::user;
pub(crate) use site::base_site;
pub use site::{NAMESERVICE, describe_nameservice, journal_uri, secure_site};

/// Timeout for a standby to apply what is durable, and for a JournalNode to store it.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(60);

/// A nameservice on loopback: NameNodes, their JournalNodes, a client, and optionally a failover
/// controller for each NameNode. All processes are killed when the cluster is dropped.
#[derive(Debug)]
pub struct Cluster {
    root: PathBuf,
    site: Site,
    client: Option<Rc<HdfsClient>>,
    /// nn1, nn2, …
    pub namenodes: Vec<NameNode>,
    /// jn1, jn2, …
    pub journalnodes: Vec<JournalNode>,
    witness: Option<Witness>,
    /// The controller of each NameNode. The list is empty if failover is manual.
    pub controllers: Vec<FailoverController>,
    servers: Option<FailoverServers>,
}

impl Backend for Cluster {
    const FAILOVER_TIMEOUT: Duration = Duration::from_secs(90);

    fn journalnode_count(&self) -> usize {
        self.journalnodes.len()
    }

    fn controller_count(&self) -> usize {
        self.controllers.len()
    }

    fn spawn_journalnode(&mut self, index: usize) -> Result<()> {
        self.journalnodes[index].spawn()
    }

    fn await_journalnode_serving(&mut self, index: usize) -> Result<()> {
        self.journalnodes[index].await_serving()
    }

    fn run_first_namenode(&self, args: &[&str]) -> Result<()> {
        self.namenodes[0].run(args)
    }

    fn run_first_controller(&self, args: &[&str]) -> Result<()> {
        let controller = self.controllers.first().context("the cluster has no controllers")?;
        let status = controller.run(args)?;
        ensure!(status.success(), "{}: {status}\n{}", args.join(" "), controller.logged()?);
        Ok(())
    }

    fn state_of(&self, id: &str) -> Result<String> {
        let namenode = self.namenodes.iter().find(|namenode| namenode.id() == id);
        namenode.with_context(|| format!("the cluster has no NameNode {id}"))?.state()
    }

    fn controller_logs(&self) -> Vec<PathBuf> {
        self.controllers.iter().map(FailoverController::log).collect()
    }
}

impl Cluster {
    /// Starts everything on copies of folders that were formatted once. Waits until nn1 is active,
    /// all other NameNodes are standby, and all JournalNodes are in sync.
    pub fn bring_up(&mut self) -> Result<()> {
        self.start_namenodes()?;
        self.activate_first_namenode()
    }

    /// Like [`Self::bring_up`], but starts no controller, and leaves all NameNodes standby.
    pub fn start_namenodes(&mut self) -> Result<()> {
        formatted::lay_out(self.site.release()?, &self.namenodes, &self.journalnodes)?;
        self.start_journalnodes()?;
        self.namenodes.iter_mut().try_for_each(|namenode| namenode.spawn(&[]))?;
        self.start_client()?;
        self.namenodes.iter_mut().try_for_each(NameNode::await_serving)?;
        self.watch_automatic_failover();
        Ok(())
    }

    /// Like [`Self::bring_up`], but formats nn1 and bootstraps the other NameNodes as an operator
    /// would.
    pub fn format_and_bring_up(&mut self) -> Result<()> {
        startup::format_namespace(self)?;
        self.namenodes[0].spawn(&[])?;
        self.start_client()?;
        self.namenodes[0].await_serving()?;
        for standby in &mut self.namenodes[1..] {
            standby.run(&["-bootstrapStandby", "-nonInteractive"])?;
            standby.start(&[])?;
        }
        self.watch_automatic_failover();
        self.activate_first_namenode()
    }

    /// A cluster with manual failover has no witness, because its scenarios may activate two
    /// NameNodes on purpose.
    fn watch_automatic_failover(&mut self) {
        if !self.controllers.is_empty() {
            self.start_witness();
        }
    }

    fn activate_first_namenode(&mut self) -> Result<()> {
        if self.controllers.is_empty() {
            self.activate(0)?;
        } else {
            self.start_controllers()?;
        }
        self.await_all_in_sync()
    }

    /// Starts all JournalNodes and waits for them.
    pub fn start_journalnodes(&mut self) -> Result<()> {
        startup::start_journalnodes(self)
    }

    /// Configures a JournalNode to reach its peers through proxies, and returns the proxies.
    pub fn proxy_peers_of(&self, index: usize) -> Result<Vec<Proxy>> {
        let node = &self.journalnodes[index];
        let peers = self.journalnodes.iter().filter(|peer| peer.name() != node.name());
        let proxies = peers.map(|peer| Ok(Proxy::start(peer.rpc_address())?));
        let proxies = proxies.collect::<Result<Vec<_>>>()?;
        let mut addresses = vec![node.rpc_address().to_string()];
        addresses.extend(proxies.iter().map(|proxy| proxy.address().to_string()));
        let uri = format!("qjournal://{}/{NAMESERVICE}", addresses.join(";"));
        node.configure(self.site.clone().set("dfs.namenode.shared.edits.dir", uri))?;
        Ok(proxies)
    }

    /// Starts the client.
    pub fn start_client(&mut self) -> Result<()> {
        let client = HdfsClient::open(&self.root.join("client"), &self.site)?;
        self.client = Some(Rc::new(client));
        Ok(())
    }

    /// Returns Hadoop's client and admin tools.
    pub fn client(&self) -> Result<&HdfsClient> {
        self.client.as_deref().context("the client is started by bring_up or start_client")
    }

    /// Returns the nameservice as a file system, whichever NameNode is active.
    pub fn uri(&self) -> String {
        format!("hdfs://{NAMESERVICE}")
    }

    /// Returns the properties every daemon shares.
    pub fn site(&self) -> &Site {
        &self.site
    }

    /// Makes a NameNode active, whatever the other one is doing.
    pub fn activate(&self, index: usize) -> Result<()> {
        let namenode = &self.namenodes[index];
        let args = ["-transitionToActive", "--forceactive", namenode.id()];
        let printed = self.client()?.haadmin(&args);
        // The reason for a failure is in the NameNode's log, not in the client's.
        printed.with_context(|| format!("activate {}", namenode.id()))?;
        let state = namenode.state()?;
        ensure!(state == "active", "{} is {state} after being made active", namenode.id());
        Ok(())
    }

    /// Makes a NameNode standby.
    pub fn deactivate(&self, index: usize) -> Result<()> {
        self.client()?.haadmin(&["-transitionToStandby", self.namenodes[index].id()])?;
        Ok(())
    }

    /// Creates a directory through the nameservice.
    pub fn mkdirs(&self, path: &str) -> Result<()> {
        self.client()?.mkdirs(&self.uri(), path)
    }

    /// Whether the active NameNode has the path.
    pub fn exists(&self, path: &str) -> Result<bool> {
        self.client()?.exists(&self.active()?.uri(), path)
    }

    /// Returns the NameNode that is active. Reads must name it: a standby answers reads too here,
    /// with what it has.
    pub fn active(&self) -> Result<&NameNode> {
        let active =
            self.namenodes.iter().find(|nn| nn.state().is_ok_and(|state| state == "active"));
        active.context("no NameNode is active")
    }

    /// Starts a client that writes under `/load/<name>` until it is stopped.
    pub fn start_load(&self, name: &str) -> Result<Load> {
        let client = self.client.clone().context("no client yet")?;
        Load::start(client, name, &self.uri(), &self.root.join(format!("{name}.acked")))
    }

    /// Like [`Self::start_load`], and waits for the first operations.
    pub fn start_and_await_load(&self, name: &str) -> Result<Load> {
        let load = self.start_load(name)?;
        load.await_more(30)?;
        Ok(load)
    }

    /// Finalizes the in-progress segment and starts the next.
    pub fn roll(&self) -> Result<()> {
        self.client()?.dfsadmin(&["-rollEdits"])?;
        Ok(())
    }

    /// Rolls the edit log of the active NameNode, whose index is `active`.
    pub fn roll_at(&self, active: usize) -> Result<()> {
        self.client()?.dfsadmin(&["-fs", &self.namenodes[active].uri(), "-rollEdits"]).map(drop)
    }

    /// Rolls and waits until the standby at `index` has applied all that the active had written.
    pub fn await_caught_up(&self, index: usize) -> Result<()> {
        let written = self.namenodes[1 - index].last_txid()?;
        self.roll()?;
        let standby = &self.namenodes[index];
        let what = format!("{} to reach txid {written}", standby.id());
        wait_until(&what, CATCH_UP_TIMEOUT, || Ok((standby.last_txid()? >= written).then_some(())))
    }

    /// Waits until every running JournalNode has the newest segment open.
    pub fn await_all_in_sync(&self) -> Result<()> {
        JournalDir::await_in_sync(&self.journal_dirs())
    }

    /// Waits until the open segment is the same on every JournalNode: a write is acknowledged
    /// once a majority has it, and the slowest node takes it later.
    pub fn await_all_equal(&self) -> Result<()> {
        self.await_all_in_sync()?;
        let dirs = self.journal_dirs();
        wait_until("the open segment to be the same everywhere", CATCH_UP_TIMEOUT, || {
            let mut open = Vec::new();
            for dir in &dirs {
                let first = dir.in_progress()?.into_iter().max().unwrap_or_default();
                open.push(dir.contents()?.remove(&format!("edits_inprogress_{first:019}")));
            }
            Ok((open[0].is_some() && open.iter().all(|bytes| *bytes == open[0])).then_some(()))
        })
    }

    /// Returns the command `journalnode archive` to a directory, with the first NameNode's site files
    /// and tickets.
    pub fn archiver(&self) -> Result<Command> {
        let conf_dir = self.namenodes[0].conf_dir();
        fs::create_dir_all(self.archive_dir())?;
        let mut command = Launcher::here().command(built_binary("journalnode")?);
        command.arg("--config").arg(&conf_dir).args(["archive", "--to"]).arg(self.archive_dir());
        add_tickets(&mut command, &conf_dir);
        Ok(command)
    }

    /// Returns the directory that the archiver writes to.
    pub fn archive_dir(&self) -> PathBuf {
        self.root.join("archive")
    }

    /// Archives all that the active NameNode has written, verifies it, and returns the tool's log.
    pub fn archive(&self) -> Result<String> {
        let written = self.active()?.last_txid()?;
        // The NameNode counts an operation before a majority has it.
        self.mkdirs(&format!("/archived-{written}"))?;
        let once = self.archiver()?.arg("--once").output()?;
        let last =
            String::from_utf8(once.stdout)?.split_whitespace().find_map(|word| word.parse().ok());
        let log = String::from_utf8(once.stderr)?;
        ensure!(last > Some(written), "archived up to {last:?} of {written}: {log}");
        let verified = self.archiver()?.arg("--verify").output()?;
        ensure!(verified.status.success(), "{}", String::from_utf8(verified.stderr)?);
        Ok(log)
    }

    /// Returns the journal's directory on each JournalNode.
    pub fn journal_dirs(&self) -> Vec<JournalDir> {
        self.journalnodes.iter().map(|node| node.journal_dir(NAMESERVICE)).collect()
    }

    /// Fails unless Hadoop reads every finalized segment of every JournalNode as the transactions
    /// its name promises, and all copies are equal.
    pub fn ensure_segments_whole(&self) -> Result<()> {
        let dirs = self.journal_dirs();
        let shared = JournalDir::ensure_equal(&dirs)?;
        ensure!(shared > 0, "no finalized segment is on two JournalNodes");
        for dir in &dirs {
            for segment in dir.finalized()? {
                let read = self.client()?.read_segment(&segment.path);
                let Some(read) = unless_gone(&segment.path, read)? else { continue };
                let named = (segment.first, segment.last, segment.last - segment.first + 1);
                ensure!(read == named, "{}: Hadoop reads {read:?}", segment.path.display());
            }
        }
        Ok(())
    }
}
