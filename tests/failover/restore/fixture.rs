//! A user's cluster with Hadoop's default settings and a running DataNode, and the commands of the
//! manual.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use system_tests::cluster::{
    ClusterBuilder, HostClock, NAMENODES, Namespaces, QUORUM, UserHosts, UserProcess,
};
use system_tests::hadoop::FailoverControllerKind::{self, Rust};
use system_tests::hadoop::{JournalNodeKind, Site, install_hadoop};
use system_tests::process::{Daemon, built_binary, wait_until};

pub(super) const URI: &str = "hdfs://nsd1907";
pub(super) const WAIT_TIMEOUT: Duration = Duration::from_secs(120);
const DATANODE: &str = "node1";

/// The number of lines in a test file. They are all different, and fill more than one packet.
const LINES: u32 = 40_000;

pub(super) struct Accident {
    pub(super) hosts: UserHosts,
    pub(super) root: PathBuf,
    /// The value of `--to` and `--from`.
    pub(super) place: String,
}

impl Accident {
    /// Keeps the archive in a directory.
    pub(super) fn prepare(
        root: &Path,
        site: Site,
        controllers: FailoverControllerKind,
        journalnodes: JournalNodeKind,
    ) -> Result<Self> {
        let builder = builder(root, &site).journalnodes([journalnodes; 3]);
        Self::start(root, builder.controllers([controllers; 2]).build()?)
    }

    /// Starts the Rust daemons on hosts whose clocks [`Self::set_clocks`] can change.
    pub(super) fn prepare_with_clocks(root: &Path, site: Site) -> Result<Self> {
        let hosts = builder(root, &site).build()?;
        clocks(&hosts).try_for_each(|clock| clock?.create())?;
        Self::start(root, hosts)
    }

    /// Sets the clocks of all hosts this many seconds ahead of the machine's clock.
    pub(super) fn set_clocks(&self, seconds: i64) -> Result<()> {
        clocks(&self.hosts).try_for_each(|clock| clock?.set(seconds))
    }

    fn start(root: &Path, mut hosts: UserHosts) -> Result<Self> {
        hosts.bring_up()?;
        hosts.start_datanode(DATANODE)?;
        let place = root.join("archive");
        fs::create_dir(&place)?;
        let accident = Self { hosts, root: root.to_owned(), place: place.display().to_string() };
        accident.install_commands()?;
        Ok(accident)
    }

    /// Writes an `hdfs` command for the present release.
    pub(super) fn install_commands(&self) -> Result<()> {
        install_hadoop(&self.root.join("bin"), self.hosts.conf(), "").map(drop)
    }

    pub(super) fn command(&self, host: &str, line: &str) -> Result<Command> {
        let ours = built_binary("journalnode")?.with_file_name("");
        let hadoops = self.root.join("bin");
        let path = format!("{}:{}:{}", ours.display(), hadoops.display(), std::env::var("PATH")?);
        let host = self.hosts.lab.host(host)?;
        let mut command = HostClock::of(host).launcher(&host.launcher()).command("bash");
        command.args(["-ec", line]).env("PATH", path).env("HADOOP_CONF_DIR", self.hosts.conf());
        // A process on a host of the lab has a copy of the home directory, and would not see a
        // change.
        let credentials = host.home().join(".aws/credentials");
        command.env("AWS_SHARED_CREDENTIALS_FILE", credentials);
        command.env("PLACE", &self.place).env("LC_ALL", "C.UTF-8").stdin(Stdio::null());
        Ok(command)
    }

    /// Runs a line as an operator would, and returns its exit status and all its output.
    pub(super) fn try_run(&self, host: &str, line: &str) -> Result<(i32, String)> {
        let output = self.command(host, &format!("exec 2>&1; {line}"))?.output()?;
        Ok((output.status.code().unwrap_or(-1), String::from_utf8(output.stdout)?))
    }

    /// Runs a line that must exit with this status and print this text.
    pub(super) fn expect(&self, host: &str, line: &str, status: i32, text: &str) -> Result<String> {
        let (found, output) = self.try_run(host, line)?;
        println!("{host}$ {line}\n{output}");
        ensure!(
            found == status && output.contains(text),
            "{line}: {found}, without {text:?}: {output}"
        );
        Ok(output)
    }

    pub(super) fn await_output(&self, host: &str, line: &str, text: &str) -> Result<String> {
        let output = wait_until(text, WAIT_TIMEOUT, || {
            let (_, output) = self.try_run(host, line)?;
            ensure!(output.contains(text), "{line}: {output}");
            Ok(Some(output))
        })?;
        println!("{host}$ {line}\n{output}");
        Ok(output)
    }

    pub(super) fn start_archiver(&self, options: &str) -> Result<Daemon> {
        let command =
            self.command("client", &format!("exec journalnode archive --to $PLACE {options}"))?;
        Daemon::spawn("archiver", command, &self.root.join("archiver.log"))
    }

    pub(super) fn dfs(&self, words: &str) -> Result<String> {
        self.hosts.client().dfs(&words.split(' ').collect::<Vec<_>>())
    }

    /// Runs `hdfs dfsadmin` for the NameNode of one host.
    pub(super) fn dfsadmin(&self, host: &str, words: &str) -> Result<String> {
        let line = format!("-fs hdfs://{host}:8020 {words}");
        self.hosts.client().dfsadmin(&line.split(' ').collect::<Vec<_>>())
    }

    /// Writes a file whose content is unique to `seed`.
    pub(super) fn put(&self, path: &str, seed: u32) -> Result<()> {
        let local = self.root.join("content");
        fs::write(&local, content(seed))?;
        let folder = path.rsplit_once('/').map(|(folder, _)| folder).filter(|it| !it.is_empty());
        self.dfs(&format!("-mkdir -p {}", folder.unwrap_or("/")))?;
        self.dfs(&format!("-put {} {path}", local.display())).map(drop)
    }

    pub(super) fn ensure_content(&self, path: &str, seed: u32) -> Result<()> {
        let read = self.dfs(&format!("-cat {path}"))?;
        ensure!(read.trim_end() == content(seed).trim_end(), "{path} has other content");
        Ok(())
    }

    pub(super) fn datanode_directory(&self) -> Result<PathBuf> {
        Ok(self.hosts.lab.host(DATANODE)?.var_hadoop().join("dfs"))
    }

    /// Whether the DataNode has a replica of the file with this seed.
    pub(super) fn has_replica(&self, seed: u32) -> Result<bool> {
        let data = self.datanode_directory()?;
        let mut grep = Command::new("grep");
        grep.args(["-rqsx", "--include=blk_*", &format!("{seed} 0")]).arg(data);
        Ok(grep.status()?.success())
    }

    pub(super) fn await_replica_deleted(&self, seed: u32) -> Result<()> {
        wait_until("a replica to be deleted", WAIT_TIMEOUT, || {
            Ok((!self.has_replica(seed)?).then_some(()))
        })
    }

    /// Makes the active NameNode keep its present state as a checkpoint.
    pub(super) fn save_namespace(&self) -> Result<()> {
        let active = self.hosts.active().context("no NameNode is active")?;
        let steps = ["-safemode enter", "-saveNamespace", "-safemode leave"];
        steps.into_iter().try_for_each(|step| self.dfsadmin(active, step).map(drop))
    }

    pub(super) fn stop_namenodes(&mut self) -> Result<()> {
        for name in NAMENODES {
            self.hosts.kill(name, UserProcess::NameNode)?;
        }
        NAMENODES.into_iter().try_for_each(|name| self.hosts.end(name, UserProcess::Controller))
    }

    pub(super) fn start_namenode(
        &mut self,
        host: &str,
        arguments: &[&str],
        state: &str,
    ) -> Result<()> {
        self.hosts.start_namenode_with(host, arguments)?;
        self.hosts.start_controller(host, Rust)?;
        self.hosts.await_state(&host.replace("nn0", "nn"), state)
    }

    pub(super) fn restart_datanode(&mut self) -> Result<()> {
        self.hosts.kill_datanodes()?;
        self.hosts.start_datanode(DATANODE)
    }

    /// Takes the steps of the manual that follow the start of the restored NameNode.
    pub(super) fn join_and_finish(&mut self, other: &str, arguments: &[&str]) -> Result<()> {
        self.expect(other, "journalnode restore --join", 0, "has the restored namespace")?;
        self.start_namenode(other, arguments, "standby")?;
        let refusal = self.await_output("client", "journalnode restore --finish", "add --yes")?;
        ensure!(refusal.contains("DataNodes have reported all"), "{refusal}");
        // A standby whose web server cannot be read must not pass the checks.
        let id = if other == NAMENODES[0] { "nn1" } else { "nn2" };
        let closed = format!("-D dfs.namenode.http-address.nsd1907.{id}={other}:1");
        let finish = format!("journalnode restore --finish --yes {closed}");
        self.expect("client", &finish, 2, "Cannot check whether NameNode")?;
        for host in NAMENODES {
            // Neither NameNode is only waiting for the 30 s of `dfs.namenode.safemode.extension`.
            let page = "jmx?get=Hadoop:service=NameNode,name=NameNodeInfo::Safemode";
            let ports = format!(
                "curl -s 'http://{host}:50070/{page}' || curl -s 'http://{host}:9870/{page}'"
            );
            self.expect("client", &ports, 0, "needs additional")?;
        }
        self.expect("client", "journalnode restore --finish --yes", 0, "The restore is finished")?;
        for host in NAMENODES {
            ensure!(
                self.dfsadmin(host, "-safemode get")?.contains("OFF"),
                "{host} is in safe mode"
            );
        }
        ensure!(!self.dfs("-ls /")?.contains("restore-in-progress"), "a hold file is left");
        Ok(())
    }
}

fn builder(root: &Path, site: &Site) -> ClusterBuilder<Namespaces> {
    // The cluster has one DataNode.
    UserHosts::builder(root).with_default_ticks().set_all(site).set("dfs.replication", 1)
}

fn clocks(hosts: &UserHosts) -> impl Iterator<Item = Result<HostClock<'_>>> {
    let names = ["client"].into_iter().chain(QUORUM).chain(NAMENODES);
    names.map(|name| hosts.lab.host(name).map(HostClock::of))
}

fn content(seed: u32) -> String {
    (0..LINES).map(|line| format!("{seed} {line}\n")).collect()
}
