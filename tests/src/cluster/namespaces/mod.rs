mod host_faults;
mod processes;
mod slow_disk;

pub use host_faults::{HostClock, JournalDisk};
pub use processes::{Restart, UserProcess};
pub(crate) use slow_disk::ZooKeeperDisk;
pub use slow_disk::compile_sync_delay;

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::net::SocketAddrV4;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::rc::Rc;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use rustix::process::Pid;

use crate::hadoop::FailoverControllerKind::Rust;
use crate::hadoop::{
    FailoverControllerKind, HdfsClient, JournalNodeKind, NameNode, Site, java, write_log4j,
    zookeeper,
};
use crate::inspect::JournalDir;
use crate::lab::Lab;
use crate::process::{Daemon, built_binary, run_to_end, wait_until};
use crate::ssh::{KeyKind, KeyPair, Sshd};
use crate::zookeeper::mode;

/// The hosts with a JournalNode.
pub const QUORUM: [&str; 3] = ["node1", "node2", "node3"];

/// The name that stands for all of them.
pub const JOURNALS: &str = "journals";

/// The ZooKeeper hosts, ordered by server ID. The last one is an observer.
pub(crate) const ZOOKEEPERS: [&str; 4] = ["node1", "node2", "node3", "nn01"];

/// The hosts with a NameNode, its controller and an sshd.
pub const NAMENODES: [&str; 2] = ["nn01", "nn02"];

pub(crate) const ZOOKEEPER_PORT: u16 = 2181;

const DATANODE: &str = "org.apache.hadoop.hdfs.server.datanode.DataNode";

const STEP_TIMEOUT: Duration = Duration::from_secs(120);

/// A user's five hosts with the user's own site files, and a sixth for the client: ZooKeeper and
/// JournalNodes on node1 to node3, NameNodes, controllers and sshd on nn01 and nn02, and an
/// observer of ZooKeeper on nn01. Each process has `<process>.log` and `<process>.pid` in the
/// folder of its host.
#[derive(Debug)]
pub struct UserHosts {
    conf: PathBuf,
    client: Rc<HdfsClient>,
    pub(super) zookeepers: BTreeMap<String, Daemon>,
    pub(super) journalnodes: BTreeMap<String, Daemon>,
    pub(super) datanodes: Vec<Daemon>,
    pub(super) namenodes: BTreeMap<String, Daemon>,
    pub(super) controllers: BTreeMap<String, Daemon>,
    pub(super) sshds: BTreeMap<&'static str, Sshd>,
    /// The network between the hosts. It is dropped last, because that removes the namespaces.
    pub lab: Lab,
}

impl UserHosts {
    /// Creates the hosts and starts sshd and ZooKeeper. The files are the user's byte for byte,
    /// unless there is something to add to them. `/root/.ssh/id_rsa` is a key of that kind.
    pub fn create(root: &Path, key: KeyKind, more: &Site) -> Result<Self> {
        Self::create_with_ticks(root, key, more, SHORT_TICKS, &[])
    }

    /// Like [`Self::create`], with ZooKeeper's usual tick of two seconds.
    pub fn create_with_default_ticks(root: &Path, key: KeyKind, more: &Site) -> Result<Self> {
        Self::create_with_ticks(root, key, more, DEFAULT_TICKS, &[])
    }

    /// Like [`Self::create_with_default_ticks`], with further hosts that only run an sshd.
    pub fn create_with_spares(root: &Path, spares: &[&'static str], more: &Site) -> Result<Self> {
        Self::create_with_ticks(root, KeyKind::EcdsaPem, more, DEFAULT_TICKS, spares)
    }

    fn create_with_ticks(
        root: &Path,
        key: KeyKind,
        more: &Site,
        ticks: &str,
        spares: &[&'static str],
    ) -> Result<Self> {
        let conf = root.join("conf");
        write_conf(&conf, more)?;
        let hosts = [&QUORUM[..], &NAMENODES, &["client"], spares].concat();
        let lab = Lab::create(root, &hosts)?;
        lab.name_together(JOURNALS, &QUORUM)?;
        let key = KeyPair::generate(&root.join("ssh"), CONTROLLERS_KEY, key)?;
        let mut sshds = BTreeMap::new();
        for &name in NAMENODES.iter().chain(spares) {
            let host = lab.host(name)?;
            let home = host.home().join(".ssh");
            fs::create_dir_all(&home)?;
            fs::set_permissions(&home, fs::Permissions::from_mode(0o700))?;
            fs::copy(key.private(), home.join(CONTROLLERS_KEY))?;
            sshds.insert(
                name,
                Sshd::on_host(&host.launcher(), &root.join(name).join("sshd"), &[&key])?,
            );
        }
        let client = lab.host("client")?;
        let client = HdfsClient::start(&client.launcher(), &conf, &client.log("client"))?;
        let mut hosts = Self {
            conf,
            client: Rc::new(client),
            zookeepers: BTreeMap::new(),
            journalnodes: BTreeMap::new(),
            datanodes: Vec::new(),
            namenodes: BTreeMap::new(),
            controllers: BTreeMap::new(),
            sshds,
            lab,
        };
        hosts.set_up_zookeeper(ticks)?;
        Ok(hosts)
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

    /// Starts all ZooKeeper servers and does not wait.
    fn start_zookeeper(&mut self) -> Result<()> {
        ZOOKEEPERS.into_iter().try_for_each(|name| self.start_zookeeper_server(name))
    }

    pub(super) fn start_zookeeper_server(&mut self, name: &str) -> Result<()> {
        let launcher = ZooKeeperDisk::of(self.lab.host(name)?).prepare_launcher()?;
        let mut command = zookeeper(&launcher, &self.conf)?;
        command.arg("/var/hadoop/zoo.cfg");
        self.zookeepers.insert(name.to_owned(), self.spawn(name, "zookeeper", command)?);
        Ok(())
    }

    /// Whether any ZooKeeper server serves clients.
    pub(crate) fn has_zookeeper(&self) -> bool {
        QUORUM.into_iter().any(|name| zookeeper_role(&self.lab, name).is_ok())
    }

    fn set_up_zookeeper(&mut self, ticks: &str) -> Result<()> {
        for (index, name) in ZOOKEEPERS.into_iter().enumerate() {
            let host = self.lab.host(name)?;
            let data = host.var_hadoop().join("zookeeper");
            fs::create_dir_all(&data)?;
            fs::write(data.join("myid"), (index + 1).to_string())?;
            fs::write(host.var_hadoop().join("zoo.cfg"), zoo_cfg(&ZOOKEEPERS, ticks))?;
        }
        self.start_zookeeper()?;
        for (name, daemon) in &mut self.zookeepers {
            // A server listens before it has a leader, and a controller tries to connect once.
            let role = || zookeeper_role(&self.lab, name).map(Some);
            daemon.await_ready("in the quorum", STEP_TIMEOUT, role)?;
        }
        Ok(())
    }

    /// Starts `journalnode` on all JournalNode hosts, and waits until they serve.
    pub fn start_journalnodes(&mut self) -> Result<()> {
        self.start_journalnodes_of(JournalNodeKind::Rust)
    }

    /// Starts the JournalNodes and waits for them.
    fn start_journalnodes_of(&mut self, kind: JournalNodeKind) -> Result<()> {
        QUORUM.into_iter().try_for_each(|name| self.start_journalnode_of(kind, name))?;
        QUORUM.into_iter().try_for_each(|name| self.await_journalnode(name))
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
        let command = java(&self.lab.host(name)?.launcher(), &self.conf, DATANODE)?;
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

    /// Returns the role of each ZooKeeper server by its host: `leader`, `follower` or `observer`.
    pub fn zookeeper_roles(&self) -> Result<Vec<(&'static str, String)>> {
        ZOOKEEPERS.into_iter().map(|name| Ok((name, self.zookeeper_role(name)?))).collect()
    }

    /// Returns the role of one ZooKeeper server. Fails as long as the server has no quorum.
    pub fn zookeeper_role(&self, name: &str) -> Result<String> {
        zookeeper_role(&self.lab, name)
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
        let waited = wait_until(&format!("{id} to be {state}"), STEP_TIMEOUT, || {
            let printed = self.client.haadmin(&["-getServiceState", id])?;
            ensure!(printed.contains(state), "it is {printed}");
            Ok(Some(()))
        });
        waited.map_err(|error| self.explain(error))
    }

    /// Waits until the log of a host's controller contains `what`.
    pub fn await_logged(&self, name: &str, what: &str) -> Result<()> {
        let log = self.lab.host(name)?.log("zkfc");
        let waited = wait_until(&format!("\"{what}\" in {}", log.display()), STEP_TIMEOUT, || {
            Ok(fs::read_to_string(&log)?.contains(what).then_some(()))
        });
        waited.map_err(|error| self.explain(error))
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

    fn explain(&self, error: anyhow::Error) -> anyhow::Error {
        self.controllers.values().fold(error, |error, daemon| daemon.explain(error))
    }
}

/// Asks a server for its role from the client's host. Fails as long as the server has no quorum.
fn zookeeper_role(lab: &Lab, name: &str) -> Result<String> {
    let address = SocketAddrV4::new(lab.host(name)?.address().parse()?, ZOOKEEPER_PORT);
    lab.host("client")?.inside(|| mode(address))
}

const CORE_SITE: &str = include_str!("../../../compat/data/seed/core-site.xml");

const HDFS_SITE: &str = include_str!("../../../compat/data/seed/hdfs-site.xml");

/// The file in `/root/.ssh` that `hdfs-site.xml` names.
const CONTROLLERS_KEY: &str = "id_rsa";

/// Writes both site files, with `more` before the end of the second.
fn write_conf(conf: &Path, more: &Site) -> Result<()> {
    const END: &str = "</configuration>";
    fs::create_dir_all(conf)?;
    fs::write(conf.join("core-site.xml"), CORE_SITE)?;
    let xml = more.xml();
    let added = xml.split_once("<configuration>\n").map_or("", |(_, rest)| rest);
    let whole = match added.strip_suffix("</configuration>\n") {
        Some("") | None => HDFS_SITE.to_owned(),
        Some(added) => HDFS_SITE.replacen(END, &format!("{added}{END}"), 1),
    };
    fs::write(conf.join("hdfs-site.xml"), whole)?;
    more.release()?.write(conf)?;
    write_log4j(conf)
}

/// ZooKeeper's timing, short enough for sessions of a few seconds.
const SHORT_TICKS: &str = "tickTime=200\ninitLimit=50\nsyncLimit=10\n";

/// The timing of `zoo_sample.cfg`.
const DEFAULT_TICKS: &str = "tickTime=2000\ninitLimit=10\nsyncLimit=5\n";

/// Returns the user's lines with this timing. The last of `hosts` observes.
fn zoo_cfg(hosts: &[&str], ticks: &str) -> String {
    let mut text = format!(
        "{ticks}maxSessionTimeout=60000\n\
         dataDir=/var/hadoop/zookeeper\nadmin.enableServer=false\nclientPort=2181\n",
    );
    for (index, name) in hosts.iter().enumerate() {
        let role = if index + 1 == hosts.len() { ":observer" } else { "" };
        text += &format!("server.{}={name}:2888:3888{role}\n", index + 1);
    }
    text
}

/// The hosts of the NameNodes, and the NameNodes' ids.
const NAMENODES2: [(&str, &str); 2] = [("nn01", "nn1"), ("nn02", "nn2")];

/// Timeout for the syncers to fetch the segments that a JournalNode missed.
const SYNC_TIMEOUT: Duration = Duration::from_secs(120);

/// Starting the whole nameservice, and querying its state.
impl UserHosts {
    /// Starts a user's cluster with `journalnode` and `zkfc-rs` under `root`: nn1 active, nn2
    /// standby. Each journal has its own file system, and each host its own clock.
    pub fn bring_up(root: &std::path::Path, more: &Site) -> Result<Self> {
        let mut hosts = Self::create(root, KeyKind::EcdsaPem, more)?;
        hosts.create_disks_and_clocks()?;
        hosts.format_and_start([Rust, Rust], JournalNodeKind::Rust, &[])?;
        Ok(hosts)
    }

    /// Gives each journal a file system, and each host a clock. No HDFS daemon may be running.
    pub fn create_disks_and_clocks(&self) -> Result<()> {
        for node in QUORUM {
            JournalDisk::of(self.lab.host(node)?).create()?;
        }
        let mut names = QUORUM.into_iter().chain(NAMENODES);
        names.try_for_each(|name| HostClock::of(self.lab.host(name)?).create())
    }

    /// Formats ZooKeeper, the journals and nn01, carries its folder over to nn02, and starts
    /// everything.
    pub fn format_and_start(
        &mut self,
        controllers: [FailoverControllerKind; 2],
        journalnodes: JournalNodeKind,
        namenode_args: &[&str],
    ) -> Result<()> {
        self.controller_command("nn01", controllers[0], &["-formatZK"])?;
        self.start_journalnodes_of(journalnodes)?;
        self.namenode_command("nn01", &["-format"])?;
        self.carry_over("nn01", "nn02")?;
        self.start_namenodes(controllers, namenode_args)
    }

    /// Starts the NameNodes and their controllers. The one that starts first becomes active.
    pub fn start_namenodes(
        &mut self,
        controllers: [FailoverControllerKind; 2],
        args: &[&str],
    ) -> Result<()> {
        let states = ["active", "standby"].into_iter().zip(controllers);
        for ((name, id), (state, controller)) in NAMENODES2.into_iter().zip(states) {
            self.start_namenode_with(name, args)?;
            self.start_controller(name, controller)?;
            self.await_state(id, state)?;
        }
        Ok(())
    }

    /// Returns the host of the NameNode that says that it is active.
    pub fn active(&self) -> Option<&'static str> {
        let is_active = |id| self.state(id).is_ok_and(|state| state == "active");
        NAMENODES2.into_iter().find(|(_, id)| is_active(id)).map(|(name, _)| name)
    }

    /// Returns the host of the active NameNode if the other one is standby.
    pub fn settled(&self) -> Result<Option<&'static str>> {
        let [one, other] = NAMENODES2.map(|(_, id)| self.state(id));
        let one = one?;
        let other = other?;
        Ok(match (one.as_str(), other.as_str()) {
            ("active", "standby") => Some(NAMENODES2[0].0),
            ("standby", "active") => Some(NAMENODES2[1].0),
            _ => None,
        })
    }

    fn state(&self, id: &str) -> Result<String> {
        Ok(self.client().haadmin(&["-getServiceState", id])?.trim().to_owned())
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
