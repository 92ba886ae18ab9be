use std::fmt::Write as _;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use anyhow::{Context, Result, ensure};
use failover::settings::STATUS_HTTP_ADDRESS;
use failover::zookeeper::ledger::FailoverRecord;

use super::{Commands, Front, Timeline};
use crate::cluster::{Load, UserHosts};
use crate::hadoop::{FailoverControllerKind, JournalNodeKind};
use crate::inspect::JournalDir;
use crate::process::wait_until;
use crate::ssh::KeyKind;

const URI: &str = "hdfs://nsd1907";
const FILE: &str = "/quickstart.dat";
const FILE_BYTES: u32 = 4 << 20;
/// Operations between two steps.
const PROGRESS_OPERATIONS: u64 = 200;
/// Timeout for a NameNode to leave safe mode after a start.
const SAFE_MODE_TIMEOUT: Duration = Duration::from_secs(120);
const RECORD_TIMEOUT: Duration = Duration::from_secs(30);
/// Time between two checks of a kept cluster for killed daemons.
const REAP_INTERVAL: Duration = Duration::from_secs(1);
/// The HTTP port of the controllers.
const CONTROLLER_PORT: u16 = 8029;
const JOURNALNODE_PORT: u16 = 8480;
/// Host, port, path, and what is seen there.
const PAGES: [(&str, u16, &str, &str); 5] = [
    ("nn02", CONTROLLER_PORT, "/overview", "the overview of the whole cluster"),
    ("nn02", CONTROLLER_PORT, "/status", "the state of the failover controller of nn2"),
    ("nn02", CONTROLLER_PORT, "/metrics", "the Prometheus metrics of that controller"),
    ("node1", JOURNALNODE_PORT, "/", "the JournalNode on node1"),
    ("node1", JOURNALNODE_PORT, "/ready", "whether that JournalNode is in sync"),
];
const OURS: FailoverControllerKind = FailoverControllerKind::Rust;

/// The steps in order. Each prints its action and the result.
#[derive(Debug)]
pub struct Tour {
    folder: PathBuf,
    hosts: UserHosts,
}

impl Tour {
    /// Starts a cluster from nothing, in the order of the user's notes.
    pub fn start(folder: &Path) -> Result<Self> {
        say("creating six hosts on this machine: node1, node2, node3, nn01, nn02, client");
        let hosts = UserHosts::builder(folder)
            .ssh_key(KeyKind::RsaOpenSsh)
            .set(STATUS_HTTP_ADDRESS, format!("0.0.0.0:{CONTROLLER_PORT}"))
            .build()?;
        let roles = hosts.zookeeper_roles()?;
        let roles: Vec<_> = roles.iter().map(|(name, role)| format!("{name} {role}")).collect();
        say(&format!("ZooKeeper is running: {}", roles.join(", ")));
        let mut tour = Self { folder: folder.to_owned(), hosts };
        tour.format()?;
        tour.start_all()?;
        Ok(tour)
    }

    fn format(&mut self) -> Result<()> {
        say_on("nn01", "zkfc-rs -formatZk");
        self.hosts.controller_command("nn01", OURS, &["-formatZk"])?;
        say_on("node1-3", "journalnode");
        self.hosts.start_journalnodes()?;
        say_on("nn01", "hdfs namenode -format");
        self.hosts.namenode_command("nn01", &["-format"])?;
        say_on("nn02", "rsync -aSH nn01:/var/hadoop/dfs /var/hadoop/");
        self.hosts.carry_over("nn01", "nn02")?;
        // Formatting nn01 has formatted the journal; since Hadoop 3.3 doing it again takes -force.
        say_on("nn01", "hdfs namenode -initializeSharedEdits -force");
        self.hosts.namenode_command("nn01", &["-initializeSharedEdits", "-force"])
    }

    fn start_all(&mut self) -> Result<()> {
        for (name, id, state) in [("nn01", "nn1", "active"), ("nn02", "nn2", "standby")] {
            say_on(name, "hdfs namenode, zkfc-rs");
            self.hosts.start_namenode(name)?;
            self.hosts.start_controller(name, OURS)?;
            // The NameNode that starts first becomes active.
            self.hosts.await_state(id, state)?;
        }
        say_on("node1", "hdfs datanode");
        self.hosts.start_datanode("node1")?;
        say("nn1 is active, nn2 is standby");
        Ok(())
    }

    /// Shows the kill of the active NameNode under load, and the failover.
    pub fn show(mut self) -> Result<()> {
        self.fail_over()
    }

    /// Like [`Self::show`], but keeps the cluster running until this process is killed.
    pub fn keep(mut self) -> Result<()> {
        self.fail_over()?;
        let commands = Commands::write(&self.folder, &self.hosts)?;
        println!("\nThe cluster is still running; `scripts/quickstart --stop` shuts it down.\n");
        println!("{}\n\n{}", self.pages()?, commands.hints());
        self.stay()
    }

    /// Starts a cluster with only Hadoop's daemons, and runs until this process is killed.
    pub fn keep_javas(folder: &Path) -> Result<()> {
        say("creating six hosts on this machine, with Hadoop's JournalNodes and ZKFCs");
        let mut hosts = UserHosts::builder(folder)
            .journalnodes([JournalNodeKind::Java; 3])
            .controllers([FailoverControllerKind::Java; 2])
            .build()?;
        hosts.bring_up()?;
        hosts.start_datanode("node1")?;
        let commands = Commands::write_for_javas(folder, &hosts)?;
        let page = hosts.lab.host("client")?.forward(CONTROLLER_PORT)?;
        println!(
            "\nnn1 is active. The cluster is still running; `scripts/quickstart --stop` shuts it \
             down.\n"
        );
        println!("{}", commands.migration_steps(&format!("http://{page}")));
        Self { folder: folder.to_owned(), hosts }.stay()
    }

    fn stay(mut self) -> Result<()> {
        println!("{}", Front::STAYS);
        loop {
            self.hosts.reap()?;
            std::thread::sleep(REAP_INTERVAL);
        }
    }

    /// Addresses for a browser on this machine.
    fn pages(&self) -> Result<String> {
        let mut text = String::from("Open in a browser on this machine:\n");
        for (host, port, path, what) in PAGES {
            let address = self.hosts.lab.host(host)?.forward(port)?;
            write!(text, "\n  {:<34}{what}", format!("http://{address}{path}"))?;
        }
        Ok(text)
    }

    fn fail_over(&mut self) -> Result<()> {
        let file = self.put_file()?;
        let load = Load::start(self.hosts.client(), "quickstart", URI, &self.folder.join("acked"))?;
        load.await_more(PROGRESS_OPERATIONS)?;
        let (acked, pid) = (load.acked()?, self.hosts.namenode_pid("nn01")?);
        say(&format!("a client is writing to {URI}: {acked} operations acknowledged so far"));
        say(&format!("killing the active NameNode with kill -9 (nn01, PID {pid})"));
        let killed = now_ms()?;
        self.hosts.kill_namenode("nn01")?;
        self.hosts.await_state("nn2", "active")?;
        load.await_more(PROGRESS_OPERATIONS)?;
        let timeline = self.timeline(&load, killed)?;
        println!("\n{timeline}");
        self.check(&load, &file)?;
        say("restarting the NameNode on nn01, which comes back as the standby");
        self.hosts.start_namenode("nn01")?;
        self.hosts.await_state("nn1", "standby")?;
        say("waiting for nn1 to leave safe mode");
        wait_until("a healthy cluster", SAFE_MODE_TIMEOUT, || {
            self.hosts.tool("client", &["status"])?;
            let status = self.hosts.tool_output("client", "zkfc-rs", &["status"])?;
            ensure!(!status.contains("is not ready"), "{status}");
            Ok(Some(()))
        })?;
        for (binary, tool) in
            [("zkfc-rs", "status"), ("zkfc-rs", "history"), ("journalnode", "status")]
        {
            println!("\n$ {binary} {tool}");
            print!("{}", self.hosts.tool_output("client", binary, &[tool])?);
        }
        Ok(())
    }

    /// Puts a file with data into HDFS; its blocks are on the DataNode.
    fn put_file(&self) -> Result<PathBuf> {
        let file = self.folder.join("file");
        let bytes: Vec<u8> = (0..FILE_BYTES).map(|at| (at % 251) as u8).collect();
        fs::write(&file, bytes)?;
        let output = self.hosts.client().dfs(&["-put", &file.display().to_string(), FILE])?;
        ensure!(output.is_empty(), "hdfs dfs -put: {output}");
        say(&format!("uploaded {FILE} ({} MiB) with hdfs dfs -put", FILE_BYTES >> 20));
        Ok(file)
    }

    fn timeline(&self, load: &Load, killed: u64) -> Result<Timeline> {
        let record = wait_until("the failover in the history", RECORD_TIMEOUT, || {
            let output = self.hosts.tool_output("client", "zkfc-rs", &["history", "--json"])?;
            let mut history: serde_json::Value = serde_json::from_str(&output)?;
            let latest = history.pointer_mut("/nameservices/0/failovers/0");
            let latest = latest.context("no failover is recorded")?.take();
            let record: FailoverRecord = serde_json::from_value(latest)?;
            Ok((record.at_ms >= killed).then_some(record))
        })?;
        wait_until("the failover in the controller's log", RECORD_TIMEOUT, || {
            let log = fs::read_to_string(self.hosts.lab.host("nn01")?.log("zkfc"))?;
            Timeline::of(&record, &log, killed, &load.acked_at_ms()?).map(Some)
        })
    }

    fn check(&self, load: &Load, file: &Path) -> Result<()> {
        load.stop()?;
        load.ensure_all_there(URI)?;
        say(&format!("all {} acknowledged operations survived the failover", load.acked()?));
        let read = self.folder.join("read");
        let output = self.hosts.client().dfs(&["-get", FILE, &read.display().to_string()])?;
        ensure!(output.is_empty(), "hdfs dfs -get: {output}");
        ensure!(fs::read(&read)? == fs::read(file)?, "{FILE} differs from the uploaded file");
        say(&format!("{FILE} is identical to the uploaded file"));
        self.hosts.roll_at("nn02")?;
        let segments = JournalDir::ensure_equal(&self.hosts.journal_dirs()?)?;
        ensure!(segments > 0, "no finalized segment exists on more than one JournalNode");
        say("the finalized segments are identical on all JournalNodes");
        Ok(())
    }
}

fn now_ms() -> Result<u64> {
    Ok(SystemTime::now().duration_since(UNIX_EPOCH)?.as_millis().try_into()?)
}

fn say(what: &str) {
    println!("==> {what}");
}

/// Prints a command of the recipe with the host on which it runs.
fn say_on(host: &str, command: &str) {
    say(&format!("{host:8}{command}"));
}
