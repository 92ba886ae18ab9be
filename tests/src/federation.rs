//! Two nameservices on loopback with Hadoop's default timeouts, which share three JournalNodes.

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::Duration;

use crate::cluster::{describe_nameservice, journal_uri};
use crate::hadoop::{
    HdfsClient, JournalNode, JournalNodeKind, NameNode, Site, add_tickets, java_words,
};
use crate::process::{Daemon, Launcher, PortLease, built_binary, wait_until};
use anyhow::{Context, Result, ensure};

/// The timeout for any single wait.
pub const WAIT_TIMEOUT: Duration = Duration::from_secs(180);

/// The nameservice of the accidents. The default file system is `ns1`.
pub const URI: &str = "hdfs://ns2";

/// The key for the URI of a journal.
pub const SHARED_EDITS: &str = "dfs.namenode.shared.edits.dir";

const HOSTS: [&str; 4] = ["ns1.nn1", "ns1.nn2", "ns2.nn1", "ns2.nn2"];

/// The running cluster.
pub struct Federation {
    /// The working directory of all commands.
    pub root: PathBuf,
    /// A client with the site files of the host `client`.
    pub client: HdfsClient,
    /// The settings that all hosts share.
    pub site: Site,
    daemons: BTreeMap<String, Daemon>,
    /// The JournalNodes of both nameservices.
    pub journalnodes: Vec<JournalNode>,
    launcher: Launcher,
    ports: Vec<PortLease>,
}

/// The user namespace takes away all privileges, but keeps the test's own files accessible.
fn as_nobody() -> Launcher {
    Launcher::through(["unshare", "--map-user=65534", "--map-group=65534"])
}

impl Federation {
    /// Starts only the JournalNodes and the client. `configure` completes the shared settings with
    /// the NameNodes' addresses and journals.
    pub fn without_namenodes(
        root: &Path,
        mut site: Site,
        launcher: Launcher,
        configure: impl FnOnce(&mut Site, &[JournalNode]),
    ) -> Result<Self> {
        let node = |number| JournalNode::new(&format!("jn{number}"), JournalNodeKind::Rust, root);
        let mut journalnodes = (1..=3).map(node).collect::<Result<Vec<_>>>()?;
        site.set("fs.defaultFS", "hdfs://ns1").set("dfs.nameservices", "ns1,ns2");
        for name in ["ns1", "ns2"] {
            describe_nameservice(&mut site, name, "nn1,nn2");
        }
        configure(&mut site, &journalnodes);
        for node in &mut journalnodes {
            node.configure(&site)?;
            node.launch_through(launcher.clone());
            node.start()?;
        }
        write_host(&root.join("client"), site.clone())?;
        let client = HdfsClient::start(&launcher, &root.join("client"), &root.join("client.log"))?;
        let root = root.to_owned();
        let daemons = BTreeMap::new();
        Ok(Self { root, client, site, daemons, journalnodes, launcher, ports: Vec::new() })
    }

    /// Starts a cluster with manual failover: the first NameNode of each nameservice, three
    /// DataNodes and a backup location. All daemons and tools run as `nobody`.
    pub fn start(root: &Path, mut site: Site) -> Result<Self> {
        let ports = lease_namenode_ports(&mut site)?;
        let mut cluster =
            Self::without_namenodes(root, site, as_nobody(), |site, journalnodes| {
                configure_for_restores(site, root, journalnodes);
            })?;
        cluster.ports = ports;
        for host in HOSTS {
            let (nameservice, id) = host.split_once('.').context("a host has two parts")?;
            let mut site = cluster.site.clone();
            site.set("dfs.nameservice.id", nameservice).set("dfs.ha.namenode.id", id);
            write_host(&root.join(host), site)?;
        }
        cluster.expect(
            "client",
            r#"mkdir "$PLACE"; hdfs org.apache.hadoop.crypto.key.KeyShell create key"#,
            0,
            "",
        )?;
        for host in ["ns1.nn1", "ns2.nn1"] {
            cluster.expect(
                host,
                "hdfs namenode -format -clusterId shared 2>&1 | tail -n 9",
                0,
                "",
            )?;
            cluster.spawn(host, host, "hdfs namenode")?;
        }
        cluster.spawn("datanodes", "client", "hdfs DataNodes $PWD/data{1,2,3}")?;
        ["ns1", "ns2"].into_iter().try_for_each(|nameservice| cluster.activate(nameservice))?;
        wait_until("the DataNodes", WAIT_TIMEOUT, || {
            let report = cluster.client.dfsadmin(&["-fs", URI, "-report"])?;
            Ok((report.contains("Live datanodes (3)")
                && !report.contains("Capacity: 0 (0 B)\nDFS"))
            .then_some(()))
        })?;
        Ok(cluster)
    }

    /// Makes the first NameNode of a nameservice active.
    pub fn activate(&self, nameservice: &str) -> Result<()> {
        let arguments = ["-ns", nameservice, "-transitionToActive", "--forceactive", "nn1"];
        wait_until("an active NameNode", WAIT_TIMEOUT, || {
            self.client.haadmin(&arguments).map(|_| Some(()))
        })
    }

    /// Starts a shell command in the background.
    pub fn spawn(&mut self, name: &str, host: &str, line: &str) -> Result<()> {
        let command = self.command(host, &format!("exec {line}"))?;
        self.spawn_command(name, command)
    }

    /// Starts a program in the background.
    pub fn spawn_command(&mut self, name: &str, command: Command) -> Result<()> {
        let log = self.root.join(format!("{name}.log"));
        self.daemons.insert(name.to_owned(), Daemon::spawn(name, command, &log)?);
        Ok(())
    }

    /// Returns a background process.
    pub fn daemon(&mut self, name: &str) -> Result<&mut Daemon> {
        self.daemons.get_mut(name).context("no such process")
    }

    /// Kills a command that [`Self::spawn`] has started.
    pub fn kill(&mut self, name: &str) -> Result<()> {
        self.daemons.remove(name).context("no such process")?.kill()
    }

    /// Runs a line that must exit with this status and print this text.
    pub fn expect(&self, host: &str, line: &str, status: i32, text: &str) -> Result<String> {
        let ended = self.command(host, &format!("exec 2>&1; {line}"))?.output()?;
        let output = String::from_utf8(ended.stdout)?;
        println!("{host}$ {line}\n{output}");
        ensure!(
            ended.status.code() == Some(status) && output.contains(text),
            "{line}: {}, expected {status} and {text:?}; the last line is {:?}",
            ended.status,
            output.lines().last()
        );
        Ok(output)
    }

    /// Runs `hdfs dfs` in the nameservice of the accidents.
    pub fn dfs(&self, words: &str) -> Result<String> {
        self.client.dfs(&["-fs", URI].into_iter().chain(words.split(' ')).collect::<Vec<_>>())
    }

    /// Returns a shell command with the environment of a host.
    pub fn command(&self, host: &str, line: &str) -> Result<Command> {
        let ours = built_binary("journalnode")?.with_file_name("");
        let conf = self.root.join(host);
        let path = format!("{}:{}:{}", ours.display(), conf.display(), std::env::var("PATH")?);
        let mut command = self.launcher.command("bash");
        command.args(["-o", "pipefail", "-ec", line]).current_dir(&self.root).stdin(Stdio::null());
        command.env("PATH", path).env("HADOOP_CONF_DIR", &conf).env("TMPDIR", &conf);
        command
            .env("PLACE", self.root.join("anna's backup"))
            .env("LC_ALL", "C")
            .env("USER", "nobody");
        add_tickets(&mut command, &conf);
        Ok(command)
    }
}

fn configure_for_restores(site: &mut Site, root: &Path, journalnodes: &[JournalNode]) {
    let keys = format!("jceks://file{}/keys.jceks", root.display());
    site.set("dfs.namenode.acls.enabled", true)
        .set("dfs.namenode.accesstime.precision", 0)
        .set("hadoop.security.key.provider.path", &keys)
        .set("dfs.encryption.key.provider.uri", &keys)
        // With exactly as many DataNodes as a stripe needs, none may be skipped as busy.
        .set("dfs.namenode.replication.considerLoad", false)
        .set("hadoop.user.group.static.mapping.overrides", "anna=annas;bob=bobs;carol=carols");
    for key in ["nobody.hosts", "nobody.users", "nn.hosts", "nn.users"] {
        site.set(format!("hadoop.proxyuser.{key}"), "*");
    }
    for name in ["ns1", "ns2"] {
        site.set(format!("{SHARED_EDITS}.{name}"), journal_uri(journalnodes, name));
    }
}

fn lease_namenode_ports(site: &mut Site) -> Result<Vec<PortLease>> {
    let mut ports = Vec::new();
    for host in HOSTS {
        for kind in ["rpc", "http"] {
            let port = PortLease::take()?;
            site.set(format!("dfs.namenode.{kind}-address.{host}"), port.address());
            ports.push(port);
        }
    }
    Ok(ports)
}

/// Writes the site files and the `hdfs` command of a host.
fn write_host(directory: &Path, mut site: Site) -> Result<()> {
    site.set("hadoop.tmp.dir", directory.display()).write(directory)?;
    let java = java_words(directory)?.join("' '");
    let hdfs = directory.join("hdfs");
    let namenode = NameNode::CLASS;
    let script = format!(
        "#!/bin/sh\ncase $1 in dfs) c=org.apache.hadoop.fs.FsShell;; namenode) c={namenode};; \
         dfsadmin) c=org.apache.hadoop.hdfs.tools.DFSAdmin;; *) c=$1;; esac\n\
         echo $1 >>jvms.log\nshift\nexec '{java}' $c \"$@\"\n"
    );
    fs::write(&hdfs, script)?;
    Ok(fs::set_permissions(hdfs, fs::Permissions::from_mode(0o755))?)
}
