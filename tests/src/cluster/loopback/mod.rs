//! A nameservice with two NameNodes of Hadoop and three JournalNodes of either kind on loopback.

mod build;
mod coordination;
mod failover;
mod formatted;
mod witness;

pub(crate) use build::user;
pub use build::{HaBuilder, Realm};
pub use coordination::{Coordination, ElectorZnodes};
pub use failover::HaCluster;
pub use witness::Witness;

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::rc::Rc;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use test_support::proxy::Proxy;

use crate::hadoop::{
    HdfsClient, JournalNode, JournalNodeKind, NameNode, Release, Site, add_tickets,
};
use crate::inspect::{JournalDir, unless_gone};
use crate::kerberos::{Kdc, REALM};
use crate::process::{Launcher, built_binary, wait_until};

/// The settings of a cluster before its ports and files exist.
#[derive(Debug)]
pub struct ClusterBuilder {
    pub(crate) root: PathBuf,
    kinds: Vec<JournalNodeKind>,
    namenodes: usize,
    /// Whether Hadoop's timeouts and intervals are shortened.
    pub(crate) is_accelerated: bool,
    extra: Site,
}

impl ClusterBuilder {
    fn new(root: &Path) -> Self {
        let kinds = vec![JournalNodeKind::Rust; 3];
        Self {
            root: root.to_owned(),
            kinds,
            namenodes: 2,
            is_accelerated: true,
            extra: Site::new(),
        }
    }

    /// Sets the number of NameNodes.
    pub(crate) fn namenodes(mut self, count: usize) -> Self {
        self.namenodes = count;
        self
    }

    /// Sets the JournalNodes, one per kind.
    pub fn journalnodes(mut self, kinds: impl IntoIterator<Item = JournalNodeKind>) -> Self {
        self.kinds = kinds.into_iter().collect();
        self
    }

    /// Sets the release of Hadoop's daemons and client.
    pub fn release(mut self, release: Release) -> Self {
        self.extra.with_release(release);
        self
    }

    /// Sets a property for every daemon and client.
    pub fn set(mut self, name: &str, value: impl ToString) -> Self {
        self.extra.set(name, value);
        self
    }

    /// Sets default properties. Properties that were set earlier take precedence.
    pub(crate) fn defaults(mut self, mut site: Site) -> Self {
        site.extend(&self.extra);
        self.extra = site;
        self
    }

    /// Returns the release of Hadoop's daemons and client.
    pub(crate) fn chosen_release(&self) -> Result<Release> {
        self.extra.release()
    }

    /// Makes all processes authenticate to each other, with principals of this KDC and keytabs as
    /// operators have them. The client is the superuser.
    pub fn secure(mut self, kdc: &Kdc) -> Result<Self> {
        self.extra.extend(&secure_site(kdc)?);
        Ok(self)
    }

    /// Takes ports and writes configuration; starts nothing.
    pub fn build(self) -> Result<Cluster> {
        let mut journalnodes = Vec::new();
        for (index, kind) in self.kinds.iter().enumerate() {
            journalnodes.push(JournalNode::new(&format!("jn{}", index + 1), *kind, &self.root)?);
        }
        let namenode = |index| NameNode::new(&format!("nn{}", index + 1), &self.root);
        let namenodes = (0..self.namenodes).map(namenode).collect::<Result<Vec<_>>>()?;
        let mut site = base_site(&journalnodes, &namenodes);
        if self.is_accelerated {
            site.extend(&test_pace());
        }
        site.extend(&self.extra);
        let cluster = Cluster { root: self.root, site, journalnodes, namenodes, client: None };
        cluster.configure()?;
        Ok(cluster)
    }
}

/// Returns the properties that daemons and clients of a nameservice with these nodes share.
pub(crate) fn base_site(journalnodes: &[JournalNode], namenodes: &[NameNode]) -> Site {
    let ids: Vec<_> = namenodes.iter().map(NameNode::id).collect();
    let mut site = Site::new();
    site.set("fs.defaultFS", format!("hdfs://{NAMESERVICE}"))
        .set("dfs.nameservices", NAMESERVICE)
        .set(format!("dfs.ha.namenodes.{NAMESERVICE}"), ids.join(","))
        .set(
            format!("dfs.client.failover.proxy.provider.{NAMESERVICE}"),
            "org.apache.hadoop.hdfs.server.namenode.ha.ConfiguredFailoverProxyProvider",
        )
        .set("dfs.namenode.shared.edits.dir", shared_edits(journalnodes));
    for namenode in namenodes {
        let of = |key: &str| format!("dfs.namenode.{key}.{NAMESERVICE}.{}", namenode.id());
        site.set(of("rpc-address"), namenode.rpc_address());
        site.set(of("http-address"), namenode.http_address());
    }
    site
}

fn shared_edits(journalnodes: &[JournalNode]) -> String {
    let hosts: Vec<_> = journalnodes.iter().map(|n| n.rpc_address().to_string()).collect();
    format!("qjournal://{}/{NAMESERVICE}", hosts.join(";"))
}

/// Returns Hadoop's timeouts and intervals, shortened for a test on one machine.
pub(crate) fn test_pace() -> Site {
    let mut site = Site::new();
    site.set("dfs.namenode.safemode.extension", 0)
        .set("dfs.ha.tail-edits.period", 1)
        // Lets a test look at what a standby has applied.
        .set("dfs.ha.allow.stale.reads", true)
        .set("ipc.client.connect.retry.interval", 200)
        .set("dfs.client.failover.max.attempts", 100)
        .set("dfs.client.failover.sleep.base.millis", 50)
        .set("dfs.client.failover.sleep.max.millis", 500)
        .set("dfs.namenode.num.checkpoints.retained", 1)
        .set("dfs.namenode.num.extra.edits.retained", 0);
    site
}

/// Timeout for a load to get more operations acknowledged, failovers included.
const PROGRESS_TIMEOUT: Duration = Duration::from_secs(120);

/// A client writing in the background, with the list of what was acknowledged.
#[derive(Debug)]
pub struct Load {
    client: Rc<HdfsClient>,
    name: String,
    acked_file: PathBuf,
}

impl Load {
    /// Starts writing under `/load/<name>`; what was acknowledged, and when, goes to
    /// `acked_file` too.
    pub fn start(client: Rc<HdfsClient>, name: &str, uri: &str, acked_file: &Path) -> Result<Self> {
        let dir = format!("/load/{name}");
        client.call(&["load-start", name, uri, &dir, &acked_file.display().to_string()])?;
        Ok(Self { client, name: name.to_owned(), acked_file: acked_file.to_owned() })
    }

    /// Keeps the load at full speed. By default, it slows down a second after its operations were
    /// last counted.
    pub fn at_full_pace(self) -> Result<Self> {
        self.client.call(&["load-keep-pace", &self.name])?;
        Ok(self)
    }

    /// Returns the number of operations acknowledged so far.
    pub fn acked(&self) -> Result<u64> {
        Ok(self.client.call(&["load-acked", &self.name])?.parse()?)
    }

    /// Returns the time of each of them, in milliseconds since 1970.
    pub fn acked_at_ms(&self) -> Result<Vec<u64>> {
        let text = fs::read_to_string(&self.acked_file)?;
        // The last line may be half written.
        let whole = text.rsplit_once('\n').map_or("", |(whole, _)| whole);
        let time = |line: &str| line.rsplit_once(' ')?.1.parse().ok();
        whole.lines().map(|line| time(line).with_context(|| line.to_owned())).collect()
    }

    /// Waits until `more` operations were acknowledged from now on.
    pub fn await_more(&self, more: u64) -> Result<()> {
        let goal = self.acked()? + more;
        let what = format!("load {} to reach {goal} operations", self.name);
        wait_until(&what, PROGRESS_TIMEOUT, || Ok((self.acked()? >= goal).then_some(())))
    }

    /// Stops writing and fails if any operation did.
    pub fn stop_without_failures(&self) -> Result<()> {
        let printed = self.stop()?;
        ensure!(printed.contains(" failed=0 "), "load {}: {printed}", self.name);
        Ok(())
    }

    /// Stops writing; failed operations are unknown, not lost.
    pub fn stop(&self) -> Result<String> {
        self.client.call(&["load-stop", &self.name])
    }

    /// Returns the names that were acknowledged and that the file system lacks.
    pub fn missing(&self, uri: &str) -> Result<String> {
        self.client.call(&["load-missing", &self.name, uri])
    }

    /// Fails if the file system lacks anything that was acknowledged.
    pub fn ensure_all_there(&self, uri: &str) -> Result<()> {
        let missing = self.missing(uri)?;
        ensure!(missing.is_empty(), "acknowledged but not at {uri}: {missing}");
        Ok(())
    }
}

/// The nameservice, and the journal's id.
pub const NAMESERVICE: &str = "ns1";

/// Timeout for a standby to apply what is durable, and for a JournalNode to store it.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(60);

/// NameNodes, their JournalNodes and a client. Everything dies when it is dropped.
#[derive(Debug)]
pub struct Cluster {
    root: PathBuf,
    site: Site,
    client: Option<Rc<HdfsClient>>,
    /// nn1, nn2, …
    pub namenodes: Vec<NameNode>,
    /// jn1, jn2, …
    pub journalnodes: Vec<JournalNode>,
}

impl Cluster {
    /// Returns a cluster that keeps everything under `root`.
    pub fn builder(root: &Path) -> ClusterBuilder {
        ClusterBuilder::new(root)
    }

    /// Starts everything on copies of folders that were formatted once: nn1 active, nn2 standby,
    /// and all JournalNodes in sync.
    pub fn bring_up(&mut self) -> Result<()> {
        self.start_namenodes()?;
        self.activate(0)?;
        self.await_all_in_sync()
    }

    /// Like [`Self::bring_up`], but leaves all NameNodes standby.
    pub fn start_namenodes(&mut self) -> Result<()> {
        formatted::lay_out(self.site.release()?, &self.namenodes, &self.journalnodes)?;
        self.start_journalnodes()?;
        self.namenodes.iter_mut().try_for_each(|namenode| namenode.spawn(&[]))?;
        self.start_client()?;
        self.namenodes.iter_mut().try_for_each(NameNode::await_serving)
    }

    /// Brings the cluster up as an operator would: format, start, bootstrap.
    pub fn format_and_bring_up(&mut self) -> Result<()> {
        self.start_journalnodes()?;
        self.namenodes[0].run(&["-format", "-nonInteractive"])?;
        self.namenodes[0].spawn(&[])?;
        self.start_client()?;
        self.namenodes[0].await_serving()?;
        self.namenodes[1].run(&["-bootstrapStandby", "-nonInteractive"])?;
        self.namenodes[1].start(&[])?;
        self.activate(0)?;
        self.await_all_in_sync()
    }

    /// Starts all JournalNodes and waits for them.
    pub fn start_journalnodes(&mut self) -> Result<()> {
        self.journalnodes.iter_mut().try_for_each(JournalNode::spawn)?;
        self.journalnodes.iter_mut().try_for_each(JournalNode::await_serving)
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

    /// Finalizes the in-progress segment and starts the next.
    pub fn roll(&self) -> Result<()> {
        self.client()?.dfsadmin(&["-rollEdits"])?;
        Ok(())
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

    fn configure(&self) -> Result<()> {
        self.journalnodes.iter().try_for_each(|node| node.configure(&self.site))?;
        self.namenodes.iter().try_for_each(|node| node.configure(&self.site))
    }
}

/// Returns the properties of a secure cluster on this machine. All of its hosts are called
/// localhost.
pub fn secure_site(kdc: &Kdc) -> Result<Site> {
    let namenode = kdc.keytab("nn", &["nn/localhost"])?;
    let journalnode = kdc.keytab("jn", &["jn/localhost", "HTTP/localhost"])?;
    let principal = |service: &str| format!("{service}/_HOST@{REALM}");
    let mut site = Site::new();
    site.set("hadoop.security.authentication", "kerberos")
        .set("hadoop.security.authorization", true)
        .set("dfs.block.access.token.enable", true)
        .set("dfs.namenode.kerberos.principal", principal("nn"))
        .set("dfs.namenode.keytab.file", namenode.display())
        .set("dfs.journalnode.kerberos.principal", principal("jn"))
        .set("dfs.journalnode.keytab.file", journalnode.display())
        // Kubernetes operators set this principal. Callers still request tickets for `HTTP/`.
        .set("dfs.journalnode.kerberos.internal.spnego.principal", principal("jn"))
        .set("dfs.web.authentication.kerberos.principal", principal("HTTP"))
        .set("dfs.web.authentication.kerberos.keytab", journalnode.display())
        .with_tickets(&kdc.krb5_conf(), &kdc.ticket_cache(&namenode, "nn/localhost")?);
    Ok(site)
}
