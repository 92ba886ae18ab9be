//! Two nameservices with Hadoop's default timeouts, which share three JournalNodes, three DataNodes
//! and one backup location. All daemons and tools run as `nobody`.

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::Duration;

use crate::hadoop::{
    HdfsClient, JournalNode, JournalNodeKind, NameNode, Site, add_tickets, java_words,
};
use crate::process::{Daemon, Launcher, PortLease, built_binary, wait_until};
use anyhow::{Context, Result, ensure};

/// The timeout for any single wait.
pub const WAIT_TIMEOUT: Duration = Duration::from_secs(180);

/// The nameservice of the accidents. The default file system is `ns1`.
pub const URI: &str = "hdfs://ns2";

const HOSTS: [&str; 4] = ["ns1.nn1", "ns1.nn2", "ns2.nn1", "ns2.nn2"];

/// The running cluster.
pub struct Federation {
    /// The working directory of all commands.
    pub root: PathBuf,
    /// A client with the site files of the host `client`.
    pub client: HdfsClient,
    daemons: BTreeMap<String, Daemon>,
    _journalnodes: Vec<JournalNode>,
    _ports: Vec<PortLease>,
}

/// The user namespace takes away all privileges, but keeps the test's own files accessible.
fn as_nobody() -> Launcher {
    Launcher::through(["unshare", "--map-user=65534", "--map-group=65534"])
}

impl Federation {
    /// Starts the first NameNode of each nameservice.
    pub fn start(root: &Path, mut site: Site) -> Result<Self> {
        let node = |number| JournalNode::new(&format!("jn{number}"), JournalNodeKind::Rust, root);
        let mut journalnodes = (1..=3).map(node).collect::<Result<Vec<_>>>()?;
        let ports = configure(&mut site, root, &journalnodes)?;
        for node in &mut journalnodes {
            node.configure(&site)?;
            node.launch_through(as_nobody());
            node.start()?;
        }
        for host in HOSTS {
            let (nameservice, id) = host.split_once('.').context("a host has two parts")?;
            let mut site = site.clone();
            site.set("dfs.nameservice.id", nameservice).set("dfs.ha.namenode.id", id);
            write_host(&root.join(host), site)?;
        }
        write_host(&root.join("client"), site)?;
        let client =
            HdfsClient::start(&as_nobody(), &root.join("client"), &root.join("client.log"))?;
        let root = root.to_owned();
        let daemons = BTreeMap::new();
        let mut cluster =
            Self { root, client, daemons, _journalnodes: journalnodes, _ports: ports };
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
        let log = self.root.join(format!("{name}.log"));
        self.daemons.insert(name.to_owned(), Daemon::spawn(name, command, &log)?);
        Ok(())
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
        let mut command = as_nobody().command("bash");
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

fn configure(site: &mut Site, root: &Path, journalnodes: &[JournalNode]) -> Result<Vec<PortLease>> {
    let nodes: Vec<_> = journalnodes.iter().map(|node| node.rpc_address().to_string()).collect();
    let keys = format!("jceks://file{}/keys.jceks", root.display());
    site.set("fs.defaultFS", "hdfs://ns1")
        .set("dfs.nameservices", "ns1,ns2")
        .set("dfs.namenode.acls.enabled", true)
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
        let provider = "org.apache.hadoop.hdfs.server.namenode.ha.ConfiguredFailoverProxyProvider";
        site.set(format!("dfs.ha.namenodes.{name}"), "nn1,nn2")
            .set(format!("dfs.client.failover.proxy.provider.{name}"), provider)
            .set(
                format!("dfs.namenode.shared.edits.dir.{name}"),
                format!("qjournal://{}/{name}", nodes.join(";")),
            );
    }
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
