//! A user's cluster with Hadoop's default timeouts, self-fencing and a DataNode, on which commands
//! run as the manual prints them.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use serde_json::Value;
use system_tests::cluster::{JournalDisk, NAMENODES, QUORUM, Restart, UserHosts, UserProcess};
use system_tests::hadoop::{FailoverControllerKind, JournalNodeKind, Release, Site};
use system_tests::process::{built_binary, wait_until};
use system_tests::quickstart::Commands;

/// An empty JournalNode needs two minutes to rejoin.
pub(super) const WAIT_TIMEOUT: Duration = Duration::from_secs(300);
const SPARE_HOSTS: [&str; 4] = ["node4", "node5", "nn03", "nn04"];

pub(super) const START: &str = "hdfs --daemon start namenode && systemctl start zkfc-rs";
pub(super) const STOP: &str = "systemctl stop zkfc-rs && hdfs --daemon stop namenode";
pub(super) const RESTART: &str = "hdfs --daemon stop namenode && hdfs --daemon start namenode";
pub(super) const OBSERVE: &str = "echo Y | hdfs haadmin -transitionToObserver --forcemanual nn3";

/// Adds the NameNode nn3, and lets it become an observer.
pub(super) const OBSERVER_SETTINGS: [(&str, &str); 7] = [
    ("dfs.ha.namenodes.nsd1907", "nn1,nn2,nn3"),
    ("dfs.namenode.rpc-address.nsd1907.nn3", "nn03:8020"),
    ("dfs.namenode.http-address.nsd1907.nn3", "nn03:50070"),
    ("dfs.namenode.state.context.enabled", "true"),
    ("dfs.ha.tail-edits.in-progress", "true"),
    ("dfs.ha.tail-edits.period", "0ms"),
    ("dfs.ha.tail-edits.period.backoff-max", "10s"),
];

/// Runs a check beside the small write that the check advises. The write ends before the script does.
pub(super) fn with_small_write(check: &str) -> String {
    let write = "hdfs dfs -mkdir -p /.ok-to-stop; hdfs dfs -rmdir /.ok-to-stop";
    format!(
        "{{ if {check} --json | grep -q needs_write.:true; then {write}; fi; }} | {check} --wait"
    )
}

pub(super) const SHARED_EDITS: &str = "dfs.namenode.shared.edits.dir";

pub(super) struct Console {
    pub(super) hosts: UserHosts,
    pub(super) root: PathBuf,
    pub(super) site: Site,
    /// The nameservice that is written to and checked.
    pub(super) nameservice: &'static str,
    /// The files whose creation was acknowledged.
    pub(super) written: Vec<String>,
    /// The host that runs Hadoop's JournalNode, which cannot be reloaded.
    pub(super) hadoop_journalnode: Option<&'static str>,
    /// The host on which the status is read.
    pub(super) operator: &'static str,
    pub(super) datanode: &'static str,
    attempts: usize,
}

impl Console {
    /// Starts only ZooKeeper and sshd.
    pub(super) fn create(root: &Path) -> Result<Self> {
        Self::create_release(root, Release::of_this_run()?)
    }

    pub(super) fn create_release(root: &Path, release: Release) -> Result<Self> {
        let mut site = Site::with_self_fencing();
        site.with_release(release);
        site.set("dfs.replication", 1).set("dfs.datanode.ipc.address", "0.0.0.0:9867");
        // Only the migration calls `bring_up`. The other scenarios start each daemon themselves.
        let builder = UserHosts::builder(root)
            .journalnodes([JournalNodeKind::Java; 3])
            .controllers([FailoverControllerKind::Java; 2]);
        let hosts =
            builder.with_default_ticks().with_spares(&SPARE_HOSTS).set_all(&site).build()?;
        Commands::write(root, &hosts)?;
        Ok(Self {
            hosts,
            root: root.to_owned(),
            site,
            nameservice: "nsd1907",
            written: Vec::new(),
            hadoop_journalnode: None,
            operator: "client",
            datanode: "node1",
            attempts: 0,
        })
    }

    /// Follows "Set up a new cluster", and writes three segments through nn1.
    pub(super) fn set_up(&mut self, journalnodes: &[&str]) -> Result<()> {
        self.run("nn01", "zkfc-rs -formatZK")?;
        self.run_on(journalnodes, "systemctl start journalnode")?;
        self.run("nn01", "hdfs namenode -format && hdfs --daemon start namenode")?;
        self.run("nn02", "hdfs namenode -bootstrapStandby && hdfs --daemon start namenode")?;
        self.run("nn01", "systemctl start zkfc-rs")?;
        self.hosts.await_state("nn1", "active")?;
        self.run("nn02", "systemctl start zkfc-rs")?;
        self.hosts.start_datanode(self.datanode)?;
        (0..3).try_for_each(|_| self.write("nn01"))
    }

    pub(super) fn set(&mut self, key: &str, value: &str) -> Result<()> {
        self.hosts.reconfigure(self.site.set(key, value))
    }

    pub(super) fn run_on(&mut self, hosts: &[&str], line: &str) -> Result<()> {
        hosts.iter().try_for_each(|host| self.run(host, line))
    }

    /// Runs commands from the manual, which tells users of Hadoop 2 to replace `hdfs --daemon`.
    pub(super) fn run(&mut self, host: &str, line: &str) -> Result<()> {
        match self.site.release()?.hadoop.0 {
            2 => self.run_as_printed(host, &line.replace("hdfs --daemon", "hadoop-daemon.sh")),
            _ => self.run_as_printed(host, line),
        }
    }

    /// Runs commands that are joined with `&&`. The harness performs those that manage a daemon,
    /// once Hadoop's script has accepted them.
    pub(super) fn run_as_printed(&mut self, host: &str, line: &str) -> Result<()> {
        for command in line.split(" && ") {
            println!("{host}$ {command}");
            let words = command.trim_start_matches("{ ");
            if let Some(request) = words.strip_prefix("systemctl ") {
                self.manage(host, request)?;
            } else if words.starts_with("hdfs --daemon") || words.starts_with("hadoop-daemon.sh") {
                let request =
                    self.shell(host, &format!("export PRINT_DAEMON_REQUEST=1; {command}"))?;
                self.manage(host, request.trim())?;
            } else if words.starts_with("journalnode rejoin") {
                self.rejoin(host, words)?;
            } else {
                self.shell(host, command)?;
            }
        }
        Ok(())
    }

    /// A journal's own file system is mounted only for the daemon, so the command needs its path.
    fn rejoin(&mut self, host: &str, command: &str) -> Result<()> {
        if !self.hosts.lab.host(host)?.var_hadoop().join(JournalDisk::IMAGE).exists() {
            return self.shell(host, command).map(drop);
        }
        let (binary, conf) = (built_binary("journalnode")?, self.hosts.conf().to_owned());
        let command = command.replacen("journalnode", &binary.to_string_lossy(), 1);
        let pid =
            self.hosts.pid(host, UserProcess::JournalNode)?.context("no daemon is running")?;
        let edits = format!("-D dfs.journalnode.edits.dir={}", JournalDisk::seen_by(pid).display());
        let script = format!("{command} --config {} {edits}", conf.display());
        self.bash(Command::new("env"), &script).map(drop)
    }

    fn manage(&mut self, host: &str, request: &str) -> Result<()> {
        let (verb, daemon) = request.split_once(' ').context("no daemon is named")?;
        let (process, port) = match daemon {
            "journalnode" => (UserProcess::JournalNode, 8485),
            "zkfc-rs" => (UserProcess::Controller, 8019),
            "namenode" => (UserProcess::NameNode, 8020),
            "zookeeper" => (UserProcess::ZooKeeper, 2181),
            _ => bail!("unknown daemon: {daemon}"),
        };
        match verb {
            "stop" => return self.hosts.end(host, process),
            "reload" => ensure!(self.hosts.restart(host, process)? == Restart::Replaced),
            "start" if self.hosts.is_running(host, process)? => {}
            "start" => self.hosts.start(host, process)?,
            _ => bail!("unknown action: {verb}"),
        }
        wait_until(&format!("{daemon} on {host} to listen or exit"), WAIT_TIMEOUT, || {
            let listens = self.hosts.client().call(&["connect", host, &port.to_string()]).is_ok();
            Ok((listens || !self.hosts.is_running(host, process)?).then_some(()))
        })
    }

    /// Runs a script that must succeed, and returns its output. `$COPIES` is a directory that all
    /// hosts share.
    pub(super) fn shell(&self, host: &str, script: &str) -> Result<String> {
        self.bash(Command::new(self.root.join("bin").join(host)), script)
    }

    /// Runs a script in a JournalNode's edits directory, which may be a file system of its own.
    pub(super) fn in_edits_dir(&mut self, host: &str, script: &str) -> Result<String> {
        let (command, directory) = match self.hosts.pid(host, UserProcess::JournalNode)? {
            Some(pid) => (Command::new("env"), JournalDisk::seen_by(pid)),
            None => (
                JournalDisk::of(self.hosts.lab.host(host)?).launcher()?.command("env"),
                "/var/hadoop/journal".into(),
            ),
        };
        println!("{host}$ {script}");
        self.bash(command, &format!("mkdir -p {0}; cd {0}; {script}", directory.display()))
    }

    fn bash(&self, mut command: Command, script: &str) -> Result<String> {
        let copies = self.root.join("copies");
        fs::create_dir_all(&copies)?;
        let output = command
            .args(["bash", "-ec", script])
            .env("COPIES", copies)
            .stdin(Stdio::null())
            .output()?;
        let printed = String::from_utf8(output.stdout)?;
        let errors = String::from_utf8_lossy(&output.stderr);
        let errors: Vec<_> = errors
            .lines()
            .filter(|line| !line.contains(" INFO ") && !line.contains("_MSG"))
            .collect();
        ensure!(
            output.status.success(),
            "{script}: {}\n{printed}{}",
            output.status,
            errors.join("\n")
        );
        Ok(printed)
    }

    pub(super) fn stop_everything(&mut self) -> Result<()> {
        self.run_on(&NAMENODES, "systemctl stop zkfc-rs")?;
        self.run_on(&NAMENODES, "hdfs --daemon stop namenode")?;
        self.run_on(&QUORUM, "systemctl stop journalnode")
    }

    pub(super) fn empty_disk(&mut self, host: &str) -> Result<()> {
        self.hosts.kill(host, UserProcess::JournalNode)?;
        self.in_edits_dir(host, "rm -rf nsd1907 ../journal-index")?;
        self.run(host, "systemctl start journalnode")
    }

    /// Returns the nameservice's part of `zkfc-rs status --json`.
    pub(super) fn status(&self) -> Result<Value> {
        let status: Value = serde_json::from_str(&self.hosts.tool_output(
            self.operator,
            "zkfc-rs",
            &["status", "--json"],
        )?)?;
        let mut all = status["nameservices"].as_array().into_iter().flatten();
        all.find(|one| one["nameservice"] == self.nameservice)
            .cloned()
            .context("no such nameservice")
    }

    /// Returns the host of the active NameNode.
    pub(super) fn active(&self) -> Result<String> {
        let status = self.status()?;
        let active = status["namenodes"]
            .as_array()
            .into_iter()
            .flatten()
            .find(|node| node["state"] == "active");
        let host = active.and_then(|node| node["address"].as_str()?.strip_suffix(":8020"));
        host.map(str::to_owned).with_context(|| status["problems"].to_string())
    }

    /// Repeats a script until it succeeds.
    pub(super) fn repeat(&self, host: &str, script: &str) -> Result<()> {
        println!("{host}$ {script}");
        // The pause leaves the CPU to the daemons.
        wait_until(script, WAIT_TIMEOUT, || {
            self.shell(host, &format!("{script} || {{ sleep 2; false; }}")).map(Some)
        })
        .map(drop)
    }

    /// Waits until a standby is ready, and fails over to it.
    pub(super) fn fail_over(&mut self, from: &str, to: &str) -> Result<()> {
        self.repeat(
            "client",
            &format!("zkfc-rs status | grep -E '{to} .* standby +healthy +yes'"),
        )?;
        self.run("client", &format!("hdfs haadmin -failover {from} {to}"))
    }

    pub(super) fn dfsadmin(&self, host: &str, words: &str) -> Result<String> {
        self.hosts
            .client()
            .dfsadmin(&format!("-fs hdfs://{host}:8020 {words}").split(' ').collect::<Vec<_>>())
    }

    /// Writes a file that contains its own name, and rolls the edit log.
    pub(super) fn write(&mut self, host: &str) -> Result<()> {
        self.attempts += 1;
        let path = format!("/file{}", self.attempts);
        let local = self.root.join("content");
        fs::write(&local, &path)?;
        self.hosts.client().dfs(&[
            "-put",
            &local.to_string_lossy(),
            &format!("hdfs://{host}:8020{path}"),
        ])?;
        self.written.push(path);
        self.dfsadmin(host, "-rollEdits").map(drop)
    }
}
