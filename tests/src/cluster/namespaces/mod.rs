//! The backend on which each host has its own network namespace.

mod build;
mod host_faults;
mod processes;
mod site;
mod slow_disk;
mod zookeeper;

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::rc::Rc;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use rustix::process::Pid;

use self::site::write_conf;
use super::startup::{self, Backend, namenode_id};
use crate::hadoop::{FailoverControllerKind, HdfsClient, JournalNodeKind, NameNode, Site, java};
use crate::inspect::JournalDir;
use crate::lab::Lab;
use crate::process::{Daemon, Launcher, built_binary, run_to_end, wait_until};
use crate::ssh::Sshd;

pub use build::Namespaces;
pub use host_faults::{FrozenDisk, HostClock, JournalDisk};
pub use processes::{Restart, UserProcess};
pub use slow_disk::{SlowDisk, compile_sync_delay};
pub(crate) use zookeeper::{ZOOKEEPER_PORT, ZOOKEEPERS};

/// The hosts with a JournalNode.
pub const QUORUM: [&str; 3] = ["node1", "node2", "node3"];

/// The name that stands for all of them.
pub const JOURNALS: &str = "journals";

/// The hosts with a NameNode, its controller and an sshd.
pub const NAMENODES: [&str; 2] = ["nn01", "nn02"];

const DATANODE: &str = "org.apache.hadoop.hdfs.server.datanode.DataNode";

const STEP_TIMEOUT: Duration = Duration::from_secs(120);

/// Timeout for the syncers to fetch the segments that a JournalNode missed.
const SYNC_TIMEOUT: Duration = Duration::from_secs(120);

/// A user's five hosts with the user's own site files, and a sixth for the client: ZooKeeper and
/// JournalNodes on node1 to node3, NameNodes, controllers and sshd on nn01 and nn02, and an
/// observer of ZooKeeper on nn01. Each process has `<process>.log` and `<process>.pid` in the
/// folder of its host.
#[derive(Debug)]
pub struct UserHosts {
    conf: PathBuf,
    /// The builder's kinds. A method that starts a single daemon ignores them, so that a scenario
    /// can migrate a host.
    journalnode_kinds: Vec<JournalNodeKind>,
    controller_kinds: Vec<FailoverControllerKind>,
    client: Rc<HdfsClient>,
    zookeepers: BTreeMap<String, Daemon>,
    journalnodes: BTreeMap<String, Daemon>,
    datanodes: Vec<Daemon>,
    namenodes: BTreeMap<String, Daemon>,
    controllers: BTreeMap<String, Daemon>,
    sshds: BTreeMap<&'static str, Sshd>,
    /// The network between the hosts. It is dropped last, because that removes the namespaces.
    pub lab: Lab,
}

impl Backend for UserHosts {
    const FAILOVER_TIMEOUT: Duration = STEP_TIMEOUT;

    fn journalnode_count(&self) -> usize {
        QUORUM.len()
    }

    fn controller_count(&self) -> usize {
        NAMENODES.len()
    }

    fn spawn_journalnode(&mut self, index: usize) -> Result<()> {
        self.start_journalnode_of(self.journalnode_kinds[index], QUORUM[index])
    }

    fn await_journalnode_serving(&mut self, index: usize) -> Result<()> {
        self.await_journalnode(QUORUM[index])
    }

    fn run_first_namenode(&self, args: &[&str]) -> Result<()> {
        self.namenode_command(NAMENODES[0], args)
    }

    fn run_first_controller(&self, args: &[&str]) -> Result<()> {
        self.controller_command(NAMENODES[0], self.controller_kinds[0], args)
    }

    fn state_of(&self, id: &str) -> Result<String> {
        Ok(self.client.haadmin(&["-getServiceState", id])?.trim().to_owned())
    }

    fn controller_logs(&self) -> Vec<PathBuf> {
        self.controllers.values().map(|daemon| daemon.log().to_owned()).collect()
    }
}

impl UserHosts {
    /// Formats and starts everything. Waits until nn1 is active and nn2 is standby.
    pub fn bring_up(&mut self) -> Result<()> {
        self.format()?;
        self.start_namenodes(&[])
    }

    /// Formats ZooKeeper, the journals and nn01, and carries the folder of nn01 over to nn02. The
    /// JournalNodes keep running.
    pub fn format(&mut self) -> Result<()> {
        startup::format_zookeeper(self, &[])?;
        startup::format_namespace(self)?;
        self.carry_over(NAMENODES[0], NAMENODES[1])
    }

    /// Starts the NameNodes with these arguments, and controllers of the builder's kinds. Waits until
    /// nn1 is active and nn2 is standby.
    pub fn start_namenodes(&mut self, args: &[&str]) -> Result<()> {
        startup::elect_first_namenode(self, |hosts, index| {
            hosts.start_namenode_with(NAMENODES[index], args)?;
            hosts.start_controller(NAMENODES[index], hosts.controller_kinds[index])
        })
    }

    /// Returns the folder of the site files.
    pub fn conf(&self) -> &Path {
        &self.conf
    }

    /// Replaces the additions to the user's site files on all hosts.
    pub fn reconfigure(&self, more: &Site) -> Result<()> {
        write_conf(&self.conf, more)
    }

    /// Reaps daemons that were killed from outside.
    pub fn reap(&mut self) -> Result<()> {
        let daemons = self.zookeepers.values_mut().chain(&mut self.datanodes);
        let daemons = daemons.chain(self.journalnodes.values_mut());
        let daemons = daemons.chain(self.namenodes.values_mut());
        let mut daemons = daemons.chain(self.controllers.values_mut());
        daemons.try_for_each(|daemon| daemon.exited().map(drop))
    }

    /// Returns Hadoop's client and admin tools.
    pub fn client(&self) -> Rc<HdfsClient> {
        self.client.clone()
    }

    /// Starts another client on the client's host. Its site files are the user's with `more` added,
    /// and no daemon reads them.
    pub fn start_client(&self, name: &str, more: &Site) -> Result<HdfsClient> {
        let conf = self.conf.with_file_name(format!("{name}-conf"));
        write_conf(&conf, more)?;
        let host = self.lab.host("client")?;
        HdfsClient::start(&host.launcher(), &conf, &host.log(name))
    }

    /// Starts JournalNodes of the builder's kinds, and waits until they serve.
    pub fn start_journalnodes(&mut self) -> Result<()> {
        startup::start_journalnodes(self)
    }

    /// Starts `journalnode` on one host, without waiting.
    pub fn start_journalnode(&mut self, name: &str) -> Result<()> {
        self.start_journalnode_of(JournalNodeKind::Rust, name)
    }

    /// Starts one JournalNode of this kind, and does not wait.
    pub fn start_journalnode_of(&mut self, kind: JournalNodeKind, name: &str) -> Result<()> {
        let host = self.lab.host(name)?;
        let launcher = HostClock::of(host).launcher(&JournalDisk::of(host).launcher()?);
        let command = kind.command(&launcher, &self.conf)?;
        let daemon = self.spawn(name, "journalnode", command)?;
        self.journalnodes.insert(name.to_owned(), daemon);
        Ok(())
    }

    /// Waits until a JournalNode that was started serves.
    pub fn await_journalnode(&mut self, name: &str) -> Result<()> {
        let client = &self.client;
        let daemon = self.journalnodes.get_mut(name).context("not running")?;
        daemon
            .await_ready("serving", STEP_TIMEOUT, || {
                client.call(&["connect", name, "8485"]).map(Some)
            })
            .map(drop)
    }

    /// Starts a DataNode, and waits until the active NameNode counts it.
    pub fn start_datanode(&mut self, name: &str) -> Result<()> {
        self.start_datanode_with(name, &[])
    }

    /// Like [`Self::start_datanode`], with arguments such as `-rollback`.
    pub fn start_datanode_with(&mut self, name: &str, args: &[&str]) -> Result<()> {
        let mut command = java(&self.lab.host(name)?.launcher(), &self.conf, DATANODE)?;
        command.args(args);
        let mut daemon = self.spawn(name, "datanode", command)?;
        let live = format!("Live datanodes ({})", self.datanodes.len() + 1);
        daemon.await_ready("counted", STEP_TIMEOUT, || {
            Ok(self.client.dfsadmin(&["-report", "-live"])?.contains(&live).then_some(()))
        })?;
        self.datanodes.push(daemon);
        Ok(())
    }

    /// Runs `hdfs namenode <args>` on a host and waits for it to exit.
    pub fn namenode_command(&self, name: &str, args: &[&str]) -> Result<()> {
        let (what, log) =
            (format!("{name} {}", args.join(" ")), self.lab.host(name)?.log("namenode"));
        run_to_end(&what, self.namenode(name, args)?, &log, STEP_TIMEOUT)
    }

    /// Starts a NameNode and does not wait.
    pub fn start_namenode(&mut self, name: &str) -> Result<()> {
        self.start_namenode_with(name, &[])
    }

    /// Starts a NameNode with arguments, such as a `-D` property for this NameNode only.
    pub fn start_namenode_with(&mut self, name: &str, args: &[&str]) -> Result<()> {
        let daemon = self.spawn(name, "namenode", self.namenode(name, args)?)?;
        self.namenodes.insert(name.to_owned(), daemon);
        Ok(())
    }

    /// Starts a NameNode with JVM options that replace those of the tests.
    pub fn start_namenode_on_jvm(&mut self, name: &str, options: &str) -> Result<()> {
        let mut command = self.namenode(name, &[])?;
        command.env("_JAVA_OPTIONS", options);
        let daemon = self.spawn(name, "namenode", command)?;
        self.namenodes.insert(name.to_owned(), daemon);
        Ok(())
    }

    /// Starts a NameNode under a launcher of its host, such as that of a faulty disk.
    pub fn start_namenode_under(&mut self, name: &str, launcher: &Launcher) -> Result<()> {
        let daemon = self.spawn(name, "namenode", java(launcher, &self.conf, NameNode::CLASS)?)?;
        self.namenodes.insert(name.to_owned(), daemon);
        Ok(())
    }

    /// Returns the NameNode's PID.
    pub fn namenode_pid(&self, name: &str) -> Result<Pid> {
        Ok(self.namenodes.get(name).context("not running")?.pid())
    }

    /// Kills the NameNode with SIGKILL.
    pub fn kill_namenode(&mut self, name: &str) -> Result<()> {
        self.namenodes.remove(name).context("not running")?.kill()
    }

    /// Waits until a NameNode exits on its own with `what` in its log.
    pub fn await_namenode_end(&mut self, name: &str, what: &str) -> Result<()> {
        let mut daemon = self.namenodes.remove(name).context("not running")?;
        let ended = daemon.await_exit(STEP_TIMEOUT).map_err(|error| daemon.explain(error))?;
        ensure!(!ended.success(), "{name} ended well");
        let log = fs::read_to_string(daemon.log())?;
        ensure!(
            log.contains(what),
            "{name} ended without \"{what}\" in {}",
            daemon.log().display()
        );
        Ok(())
    }

    fn namenode(&self, name: &str, args: &[&str]) -> Result<Command> {
        let host = self.lab.host(name)?;
        let launcher = HostClock::of(host).launcher(&host.launcher());
        let mut command = java(&launcher, &self.conf, NameNode::CLASS)?;
        command.args(args);
        Ok(command)
    }

    /// Copies a NameNode's folder, as `rsync -aSH nn01:/var/hadoop/dfs /var/hadoop/` on another
    /// host does.
    pub fn carry_over(&self, from: &str, to: &str) -> Result<()> {
        let host = self.lab.host(to)?;
        let mut rsync = host.launcher().command("rsync");
        rsync.args(["-aSH", &format!("{from}:/var/hadoop/dfs"), "/var/hadoop/"]);
        // No operator is there to accept the key of a new host.
        rsync.env("RSYNC_RSH", "ssh -o StrictHostKeyChecking=accept-new");
        run_to_end(&format!("{to} rsync"), rsync, &host.log("rsync"), STEP_TIMEOUT)
    }

    /// Runs the controller's binary with arguments on a host and waits for it to exit.
    pub fn controller_command(
        &self,
        name: &str,
        kind: FailoverControllerKind,
        args: &[&str],
    ) -> Result<()> {
        let host = self.lab.host(name)?;
        let mut command = kind.command(&host.launcher(), &self.conf)?;
        command.args(args);
        run_to_end(
            &format!("{name} zkfc {}", args.join(" ")),
            command,
            &host.log("zkfc"),
            STEP_TIMEOUT,
        )
    }

    /// Runs a `zkfc-rs` tool on a host and waits for it to exit.
    pub fn tool(&self, name: &str, args: &[&str]) -> Result<()> {
        let host = self.lab.host(name)?;
        let mut command = host.launcher().command(built_binary("zkfc-rs")?);
        command.args(args).arg("--config").arg(&self.conf);
        run_to_end(&format!("{name} {}", args.join(" ")), command, &host.log("tools"), STEP_TIMEOUT)
    }

    /// Returns the output of one of our binaries, run as a tool on a host, whatever its exit
    /// status.
    pub fn tool_output(&self, name: &str, binary: &str, args: &[&str]) -> Result<String> {
        let mut command = self.lab.host(name)?.launcher().command(built_binary(binary)?);
        let output = command.args(args).arg("--config").arg(&self.conf).output()?;
        let printed = String::from_utf8(output.stdout)?;
        // A tool writes its answer to this stream, and complaints to the other one.
        let complaint = String::from_utf8_lossy(&output.stderr);
        ensure!(!printed.is_empty(), "{name} {binary} {}: {complaint}", args.join(" "));
        Ok(printed)
    }

    /// Starts the controller of a host and does not wait.
    pub fn start_controller(&mut self, name: &str, kind: FailoverControllerKind) -> Result<()> {
        self.start_controller_with(name, kind, &[])
    }

    /// Starts a controller with arguments, such as a `-D` property for this controller only.
    pub fn start_controller_with(
        &mut self,
        name: &str,
        kind: FailoverControllerKind,
        args: &[String],
    ) -> Result<()> {
        let host = self.lab.host(name)?;
        let launcher = HostClock::of(host).launcher(&host.launcher());
        let mut command = kind.command(&launcher, &self.conf)?;
        command.args(args);
        let daemon = self.spawn(name, "zkfc", command)?;
        self.controllers.insert(name.to_owned(), daemon);
        Ok(())
    }

    /// Starts another build of `zkfc-rs` as the controller of a host, and does not wait.
    pub fn start_controller_binary(&mut self, name: &str, binary: &Path) -> Result<()> {
        let mut command = self.lab.host(name)?.launcher().command(binary);
        command.arg("--config").arg(&self.conf);
        let daemon = self.spawn(name, "zkfc", command)?;
        self.controllers.insert(name.to_owned(), daemon);
        Ok(())
    }

    fn spawn(&self, name: &str, process: &str, command: Command) -> Result<Daemon> {
        let log = self.lab.host(name)?.log(process);
        let daemon = Daemon::spawn(&format!("{process} of {name}"), command, &log)?;
        fs::write(log.with_extension("pid"), daemon.pid().to_string())?;
        Ok(daemon)
    }

    /// Kills the controller with SIGKILL.
    pub fn kill_controller(&mut self, name: &str) -> Result<()> {
        self.controllers.remove(name).context("not running")?.kill()
    }

    /// Waits until `haadmin -getServiceState` names that state.
    pub fn await_state(&self, id: &str, state: &str) -> Result<()> {
        startup::await_state(self, id, state)
    }

    /// Waits until the log of a host's controller contains `what`.
    pub fn await_logged(&self, name: &str, what: &str) -> Result<()> {
        startup::await_logged(self, &self.lab.host(name)?.log("zkfc"), what)
    }

    /// Returns how often the controllers have suspended their NameNodes.
    pub fn count_stops(&self) -> Result<usize> {
        let count = |name| {
            let log = fs::read_to_string(self.lab.host(name)?.log("zkfc"))?;
            Ok(log.matches("the lease has expired; sent SIGSTOP").count())
        };
        NAMENODES.into_iter().map(count).sum()
    }

    /// Returns the journal's folder on each JournalNode.
    pub fn journal_dirs(&self) -> Result<Vec<JournalDir>> {
        QUORUM.into_iter().map(|name| self.journal_dir(name)).collect()
    }

    /// Returns the journal's folder on one, which must run if it has a disk of its own.
    pub fn journal_dir(&self, name: &str) -> Result<JournalDir> {
        let host = self.lab.host(name)?;
        let disk = JournalDisk::of(host);
        let folder = match self.journalnodes.get(name) {
            Some(daemon) if disk.exists() => JournalDisk::seen_by(daemon.pid()),
            _ => host.var_hadoop().join("journal"),
        };
        Ok(JournalDir::at(folder.join("nsd1907")))
    }

    /// Returns the host of the NameNode that says that it is active.
    pub fn active(&self) -> Option<&'static str> {
        let is_active = |index| self.state_of(&namenode_id(index)).is_ok_and(|it| it == "active");
        (0..NAMENODES.len()).find(|index| is_active(*index)).map(|index| NAMENODES[index])
    }

    /// Returns the host of the active NameNode if the other one is standby.
    pub fn settled(&self) -> Result<Option<&'static str>> {
        let [one, other] = [0, 1].map(|index| self.state_of(&namenode_id(index)));
        let one = one?;
        let other = other?;
        Ok(match (one.as_str(), other.as_str()) {
            ("active", "standby") => Some(NAMENODES[0]),
            ("standby", "active") => Some(NAMENODES[1]),
            _ => None,
        })
    }

    /// Rolls the edit log of the active NameNode, which runs on the host `active`.
    pub fn roll_at(&self, active: &str) -> Result<()> {
        self.client.dfsadmin(&["-fs", &format!("hdfs://{active}:8020"), "-rollEdits"]).map(drop)
    }

    /// Waits until all JournalNodes have the same finalized segments.
    pub fn await_equal_segments(&self) -> Result<()> {
        let dirs = self.journal_dirs()?;
        wait_until("the same finished segments on every JournalNode", SYNC_TIMEOUT, || {
            let segments = dirs.iter().map(JournalDir::ranges).collect::<Result<BTreeSet<_>>>()?;
            Ok((segments.len() == 1).then_some(()))
        })
    }
}
