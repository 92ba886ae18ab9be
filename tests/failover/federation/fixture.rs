//! Adds automatic failover, a Router and users to the federation.

use std::net::TcpStream;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use serde_json::Value;
use system_tests::cluster::{describe_nameservice, journal_uri};
use system_tests::federation::{Federation, SHARED_EDITS};
use system_tests::hadoop::{
    FailoverController, FailoverControllerKind, NameNode, Site, install_hadoop, java, jmx_bean,
    router,
};
use system_tests::process::{Daemon, Launcher, PortLease, built_binary, wait_until};
use system_tests::ssh::{KeyKind, KeyPair, Sshd};
use system_tests::zookeeper::ZooKeeperEnsemble;

pub(super) const WAIT_TIMEOUT: Duration = Duration::from_secs(120);

const DATANODE: &str = "org.apache.hadoop.hdfs.server.datanode.DataNode";

/// A NameNode and its controller.
pub(super) struct Host {
    pub(super) nameservice: &'static str,
    pub(super) namenode: NameNode,
    pub(super) controller: FailoverController,
}

impl Host {
    fn new(nameservice: &'static str, id: &str, root: &Path) -> Result<Self> {
        let root = root.join(nameservice);
        let controller = FailoverController::new(id, FailoverControllerKind::Rust, &root)?;
        Ok(Self { nameservice, namenode: NameNode::new(id, &root)?, controller })
    }

    fn spawn_bootstrap(&self) -> Result<Daemon> {
        let conf = self.namenode.conf_dir();
        let hdfs = install_hadoop(&conf, &conf, "")?;
        let mut command = FailoverControllerKind::Rust.command(&Launcher::here(), &conf)?;
        command.args(["bootstrap", "--hdfs"]).arg(hdfs);
        Daemon::spawn("bootstrap", command, &conf.with_file_name("bootstrap.log"))
    }

    pub(super) fn await_state(&self, state: &str) -> Result<()> {
        let what = format!("{}/{} to be {state}", self.nameservice, self.namenode.id());
        wait_until(&what, WAIT_TIMEOUT, || Ok((self.namenode.state()? == state).then_some(())))
    }

    /// Returns an attribute of the bean `NameNodeInfo`.
    pub(super) fn info(&self, attribute: &str) -> Result<String> {
        let name = "Hadoop:service=NameNode,name=NameNodeInfo";
        let bean = jmx_bean(self.namenode.http_address(), name)?;
        Ok(bean[attribute].as_str().with_context(|| format!("no {attribute}"))?.to_owned())
    }
}

/// A federation with controllers, a DataNode, and a Router that the site files list as the
/// nameservice `routers`.
pub(super) struct RoutedCluster {
    /// ns1/nn1, ns1/nn2, ns2/nn1 and ns2/nn2.
    pub(super) hosts: Vec<Host>,
    pub(super) federation: Federation,
    /// A port at which nothing listens.
    pub(super) closed_port: PortLease,
    router_port: PortLease,
    /// A single server would make every verdict a warning.
    _zookeeper: ZooKeeperEnsemble,
    _sshd: Sshd,
}

impl RoutedCluster {
    /// Starts ZooKeeper, sshd and the JournalNodes, and writes the site files of all hosts.
    pub(super) fn configure(root: &Path) -> Result<Self> {
        let key = KeyPair::generate(&root.join("ssh"), "id", KeyKind::EcdsaPem)?;
        let hosts = [("ns1", "nn1"), ("ns1", "nn2"), ("ns2", "nn1"), ("ns2", "nn2")];
        let hosts = hosts.map(|(nameservice, id)| Host::new(nameservice, id, root));
        let hosts = hosts.into_iter().collect::<Result<Vec<_>>>()?;
        let closed_port = PortLease::take()?;
        let router_port = PortLease::take()?;
        let zookeeper = ZooKeeperEnsemble::start(root)?;
        let sshd = Sshd::start(&root.join("sshd"), &[&key])?;
        let user = std::env::var("USER").unwrap_or_else(|_| "root".to_owned());
        let mut site = Site::new();
        site.set("dfs.replication", 1)
            .set("dfs.ha.automatic-failover.enabled", true)
            .set("dfs.ha.zkfc.rs.http-address", "127.0.0.1:0")
            .set("ha.zookeeper.quorum", zookeeper.quorum())
            .set("dfs.ha.fencing.methods", format!("sshfence({user}:{})", sshd.port()))
            .set("dfs.ha.fencing.ssh.private-key-files", key.private().display());
        describe_nameservice(&mut site, "routers", "r1,r2");
        for Host { nameservice, namenode, controller } in &hosts {
            let own = |key: &str| format!("dfs.{key}.{nameservice}.{}", namenode.id());
            site.set(own("namenode.rpc-address"), namenode.rpc_address())
                .set(own("namenode.http-address"), namenode.http_address())
                .set(own("ha.zkfc.port"), controller.rpc_address().port());
        }
        // One process serves as both Routers. The other two keys keep the tools off the default
        // ports.
        for id in ["r1", "r2"] {
            site.set(format!("dfs.namenode.rpc-address.routers.{id}"), router_port.address())
                .set(format!("dfs.namenode.http-address.routers.{id}"), closed_port.address())
                .set(format!("dfs.ha.zkfc.port.routers.{id}"), closed_port.port());
        }
        let federation =
            Federation::without_namenodes(root, site, Launcher::here(), |site, nodes| {
                site.set("dfs.nameservices", "ns1,ns2,routers")
                    .set(SHARED_EDITS, journal_uri(nodes, "ns1"))
                    .set(format!("{SHARED_EDITS}.ns2"), journal_uri(nodes, "ns2"));
            })?;
        for host in &hosts {
            let mut site = federation.site.clone();
            site.set("dfs.nameservice.id", host.nameservice);
            host.namenode.configure(&site)?;
            host.controller.configure(&site)?;
        }
        Ok(Self { hosts, federation, closed_port, router_port, _zookeeper: zookeeper, _sshd: sshd })
    }

    /// Bootstraps both nameservices at the same time, and starts all daemons. Each nn1 is active.
    pub(super) fn start(&mut self) -> Result<()> {
        self.bootstrap_and_start([0, 2])?;
        [0, 2].into_iter().try_for_each(|index| self.hosts[index].controller.spawn())?;
        self.spawn_datanode()?;
        self.spawn_router()?;
        self.bootstrap_and_start([1, 3])?;
        // Each nn1 wins its election, because the controller of nn2 starts later.
        for (index, state) in [(0, "active"), (2, "active"), (1, "standby"), (3, "standby")] {
            self.hosts[index].await_state(state)?;
            if state == "standby" {
                self.hosts[index].controller.start()?;
            }
        }
        let address = self.router_port.address();
        let router = self.federation.daemon("router")?;
        router.await_ready("serving", WAIT_TIMEOUT, || {
            Ok(Some(TcpStream::connect(address).map(drop)?))
        })
    }

    fn bootstrap_and_start(&mut self, hosts: [usize; 2]) -> Result<()> {
        let runs = hosts.map(|index| self.hosts[index].spawn_bootstrap());
        for (index, run) in hosts.into_iter().zip(runs) {
            let mut run = run?;
            let status = run.await_exit(WAIT_TIMEOUT)?;
            ensure!(status.success(), run.explain(anyhow::anyhow!("bootstrap: {status}")));
            self.hosts[index].namenode.spawn(&[])?;
        }
        Ok(())
    }

    fn spawn_datanode(&mut self) -> Result<()> {
        let mut site = Site::new();
        for key in ["address", "ipc.address", "http.address"] {
            site.set(format!("dfs.datanode.{key}"), "127.0.0.1:0");
        }
        // Only the DataNode has this key, so the tools must recognize the Router by its response.
        site.set("dfs.internal.nameservices", "ns1,ns2");
        self.spawn("datanode", &site, |conf| java(&Launcher::here(), conf, DATANODE))
    }

    fn spawn_router(&mut self) -> Result<()> {
        let key = |name: &str| format!("dfs.federation.router.{name}");
        let store = "org.apache.hadoop.hdfs.server.federation.store.driver.impl.StateStoreFileImpl";
        let mut site = Site::new();
        site.set(key("rpc-address"), self.router_port.address())
            .set(key("rpc-bind-host"), "127.0.0.1")
            .set(key("default.nameserviceId"), "ns1")
            .set(key("monitor.namenode"), "ns1.nn1,ns1.nn2")
            .set(key("store.driver.class"), store)
            .set(
                key("store.driver.file.directory"),
                self.federation.root.join("router/store").display(),
            );
        for part in ["admin", "http", "safemode", "monitor.localnamenode"] {
            site.set(key(&format!("{part}.enable")), false);
        }
        self.spawn("router", &site, |conf| router(&Launcher::here(), conf))
    }

    fn spawn(
        &mut self,
        name: &str,
        own: &Site,
        command: impl FnOnce(&Path) -> Result<Command>,
    ) -> Result<()> {
        let folder = self.federation.root.join(name);
        let mut site = self.federation.site.clone();
        site.extend(own).set("hadoop.tmp.dir", folder.join("tmp").display());
        site.write(&folder.join("conf"))?;
        self.federation.spawn_command(name, command(&folder.join("conf"))?)
    }

    /// Returns an ordinary user on a host that runs no daemon.
    pub(super) fn alice(&self) -> User {
        User { name: Some("alice"), conf: self.federation.root.join("client") }
    }

    pub(super) fn superuser(&self) -> User {
        User { name: None, ..self.alice() }
    }
}

/// A user who runs the tools.
pub(super) struct User {
    name: Option<&'static str>,
    conf: PathBuf,
}

impl User {
    /// Returns the same user on the host that has these site files.
    pub(super) fn on_host(&self, conf: PathBuf) -> Self {
        Self { name: self.name, conf }
    }

    /// `line` is a command line whose words contain no spaces.
    pub(super) fn command(&self, line: &str) -> Result<Command> {
        let mut words = line.split_whitespace();
        let binary = built_binary(words.next().context("empty command line")?)?;
        let mut command = Launcher::here().command(binary);
        command.args(words).env("HADOOP_CONF_DIR", &self.conf).env_remove("HADOOP_USER_NAME");
        command.envs(self.name.map(|name| ("HADOOP_USER_NAME", name)));
        Ok(command)
    }

    /// Runs a tool that must exit with this status, and returns its standard output and error with
    /// single spaces between the words, because the tools wrap their lines.
    pub(super) fn run(&self, status: i32, line: &str) -> Result<String> {
        let (stdout, stderr) = self.output(status, line)?;
        let words: Vec<_> = stdout.split_whitespace().chain(stderr.split_whitespace()).collect();
        Ok(words.join(" "))
    }

    pub(super) fn json(&self, status: i32, line: &str) -> Result<Value> {
        Ok(serde_json::from_str(&self.output(status, line)?.0)?)
    }

    fn output(&self, status: i32, line: &str) -> Result<(String, String)> {
        let output = self.command(line)?.output()?;
        let stdout = String::from_utf8(output.stdout)?;
        let stderr = String::from_utf8(output.stderr)?;
        let code = output.status.code();
        ensure!(code == Some(status), "{line}: {code:?} and not {status}\n{stdout}\n{stderr}");
        Ok((stdout, stderr))
    }
}
