use std::fmt;
use std::net::{SocketAddrV4, TcpStream};
use std::path::{Path, PathBuf};
use std::process::{Command, ExitStatus};
use std::time::Duration;

use anyhow::{Context, Result, ensure};

use super::site::rust_command;
use super::{Jvm, Site, http_body, java_on};
use crate::inspect::JournalDir;
use crate::process::{Daemon, Launcher, PortLease, built_binary};

/// Timeout for a JournalNode to start serving RPC and HTTP.
const START_TIMEOUT: Duration = Duration::from_secs(60);

/// The implementation of a JournalNode.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum JournalNodeKind {
    /// Hadoop's.
    Java,
    /// `journalnode`.
    Rust,
}

impl JournalNodeKind {
    const CLASS: &str = "org.apache.hadoop.hdfs.qjournal.server.JournalNode";

    /// Returns the command that runs a JournalNode with the site files of `conf_dir`.
    pub fn command(self, launcher: &Launcher, conf_dir: &Path) -> Result<Command> {
        self.command_on(Jvm::Quick, launcher, conf_dir)
    }

    fn command_on(self, jvm: Jvm, launcher: &Launcher, conf_dir: &Path) -> Result<Command> {
        match self {
            Self::Java => java_on(jvm, launcher, conf_dir, Self::CLASS),
            Self::Rust => Ok(rust_command(launcher, &built_binary("journalnode")?, conf_dir)),
        }
    }
}

impl fmt::Display for JournalNodeKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Java => "java",
            Self::Rust => "rust",
        })
    }
}

/// A JournalNode's ports and directories, and its process while it runs. The kind may change
/// between runs.
#[derive(Debug)]
pub struct JournalNode {
    name: String,
    kind: JournalNodeKind,
    root: PathBuf,
    rpc: PortLease,
    http: PortLease,
    daemon: Option<Daemon>,
    launcher: Launcher,
    jvm: Jvm,
    binary: Option<PathBuf>,
}

impl JournalNode {
    /// Creates a JournalNode that keeps everything under `root`; not started.
    pub fn new(name: &str, kind: JournalNodeKind, root: &Path) -> Result<Self> {
        let (rpc, http) = (PortLease::take()?, PortLease::take()?);
        Ok(Self {
            name: name.into(),
            kind,
            root: root.join(name),
            rpc,
            http,
            daemon: None,
            launcher: Launcher::here(),
            jvm: Jvm::Quick,
            binary: None,
        })
    }

    /// Writes its site files: `shared` and its own addresses and directory.
    pub fn configure(&self, shared: &Site) -> Result<()> {
        let mut site = shared.clone();
        site.set("dfs.journalnode.rpc-address", self.rpc.address())
            .set("dfs.journalnode.http-address", self.http.address())
            // One port is enough: no test has a node with both.
            .set("dfs.journalnode.https-address", self.http.address())
            .set("dfs.journalnode.edits.dir", self.root.join("edits").display())
            .set("hadoop.tmp.dir", self.root.join("tmp").display());
        site.write(&self.conf_dir())
    }

    /// Starts the process and waits until both ports serve.
    pub fn start(&mut self) -> Result<()> {
        self.spawn()?;
        self.await_serving()
    }

    /// Starts the process without waiting.
    pub fn spawn(&mut self) -> Result<()> {
        let command = match (self.kind, &self.binary) {
            (JournalNodeKind::Rust, Some(binary)) => {
                rust_command(&self.launcher, binary, &self.conf_dir())
            }
            _ => self.kind.command_on(self.jvm, &self.launcher, &self.conf_dir())?,
        };
        let log = self.root.join(format!("{}-{}.log", self.name, self.kind));
        self.daemon = Some(Daemon::spawn(&self.name, command, &log)?);
        Ok(())
    }

    /// Waits until both ports serve.
    pub fn await_serving(&mut self) -> Result<()> {
        let (rpc, http) = (self.rpc.address(), self.http.address());
        let daemon = self.daemon.as_mut().context("not started")?;
        daemon.await_ready("serving", START_TIMEOUT, || {
            TcpStream::connect(rpc)?;
            Ok(Some(TcpStream::connect(http)?))
        })?;
        Ok(())
    }

    /// Sends SIGKILL.
    pub fn kill(&mut self) -> Result<()> {
        self.daemon.take().context("not running")?.kill()
    }

    /// Sends SIGTERM and waits until it has exited.
    pub fn terminate(&mut self) -> Result<ExitStatus> {
        self.daemon.take().context("not running")?.terminate()
    }

    /// Makes a `journalnode` hand over to a new process, and returns what it logs about that.
    pub fn hand_over(&mut self) -> Result<String> {
        let daemon = self.daemon.as_mut().context("not running")?;
        daemon.be_replaced(START_TIMEOUT)
    }

    /// Runs `journalnode rejoin`, as an operator does after a disk replacement.
    pub fn allow_rejoin(&self) -> Result<()> {
        let mut command = self.launcher.command(built_binary("journalnode")?);
        let output = command.arg("rejoin").arg("--config").arg(self.conf_dir()).output()?;
        ensure!(output.status.success(), "journalnode rejoin has failed: {output:?}");
        Ok(())
    }

    /// Sets the launcher of the next start.
    pub fn launch_through(&mut self, launcher: Launcher) {
        self.launcher = launcher;
    }

    /// Sets the JVM setup for the next start of Hadoop's JournalNode.
    pub fn run_on(&mut self, jvm: Jvm) {
        self.jvm = jvm;
    }

    /// Sets the binary that runs instead of this build's `journalnode`.
    pub fn use_binary(&mut self, binary: &Path) {
        self.binary = Some(binary.to_owned());
    }

    /// Sets the kind that the next start runs.
    pub fn become_kind(&mut self, kind: JournalNodeKind) {
        self.kind = kind;
    }

    /// Returns the kind that the next start runs.
    pub fn kind(&self) -> JournalNodeKind {
        self.kind
    }

    /// Returns `jn1`, `jn2`, …
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Returns the running process.
    pub fn daemon(&mut self) -> Result<&mut Daemon> {
        self.daemon.as_mut().context("not running")
    }

    /// Returns the address of QJournalProtocol.
    pub fn rpc_address(&self) -> SocketAddrV4 {
        self.rpc.address()
    }

    /// Returns the address of `/getJournal` and `/jmx`.
    pub fn http_address(&self) -> SocketAddrV4 {
        self.http.address()
    }

    /// Returns a metric of `journalnode` by its name and labels.
    pub fn metric(&self, name: &str) -> Result<f64> {
        let text = String::from_utf8(http_body(self.http_address(), "/metrics")?)?;
        let value = text.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(' '));
        Ok(value.with_context(|| format!("no {name}"))?.trim().parse()?)
    }

    /// Returns the directory of one journal.
    pub fn journal_dir(&self, journal: &str) -> JournalDir {
        JournalDir::at(self.root.join("edits").join(journal))
    }

    /// Returns the folder of its site files.
    pub fn conf_dir(&self) -> PathBuf {
        self.root.join("conf")
    }
}
