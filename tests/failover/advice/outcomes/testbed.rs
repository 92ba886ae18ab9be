//! A cluster that is broken in one way at a time, and repaired by an operator who follows the
//! advice.

use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};
use hadoop_health::model::Verdict;
use system_tests::cluster::{NAMENODES, QUORUM, UserProcess};
use system_tests::process::wait_until;

use super::super::console::{Console, WAIT_TIMEOUT};
use super::super::operator::{Action, Cluster};
use super::cases::{Case, Directory, Role, State};

pub(super) const OPERATOR: &str = "node5";
const DATANODE: &str = "node4";

/// The host whose JournalNode or ZooKeeper server gets a bad directory.
const VICTIM: &str = "node3";

const NAME_DIR: &str = "/var/hadoop/dfs/name";
const JOURNAL_DIR: &str = "/var/hadoop/journal/nsd1907";
const ZOOKEEPER_DIR: &str = "/var/hadoop/zookeeper";

const STATUS_INTERVAL: Duration = Duration::from_secs(3);

pub(super) struct Testbed {
    pub(super) console: Console,
    /// The blocked port, and the hosts with a rule for it.
    firewall: Option<(u16, Vec<&'static str>)>,
    /// The host and the directory that is read-only.
    read_only: Option<(&'static str, &'static str)>,
    is_zookeeper_broken: bool,
    last_action: Instant,
    /// Every different verdict of the present case.
    pub(super) transcript: Vec<String>,
}

impl Testbed {
    /// Starts a cluster, and prepares a foreign and an outdated copy of each directory.
    pub(super) fn create(root: &Path) -> Result<Self> {
        let mut console = Console::create(root)?;
        (console.operator, console.datanode) = (OPERATOR, DATANODE);
        console.set("dfs.datanode.address", "0.0.0.0:9866")?;
        console.set("dfs.datanode.http.address", "0.0.0.0:9864")?;
        // One checkpoint then purges the journal, which otherwise takes a million transactions.
        console.set("dfs.namenode.num.checkpoints.retained", "1")?;
        console.set("dfs.namenode.num.extra.edits.retained", "2")?;
        console.set_up(&QUORUM)?;
        console.run("nn02", "hdfs --daemon stop namenode")?;
        console.shell("nn02", &format!("cp -a {NAME_DIR} $COPIES/Outdated-name"))?;
        console.shell(VICTIM, &format!("cp -a {JOURNAL_DIR} $COPIES/Outdated-nsd1907"))?;
        console.shell(VICTIM, &format!("cp -a {ZOOKEEPER_DIR} $COPIES/Outdated-zookeeper"))?;
        console.shell("node2", &format!("cp -a {ZOOKEEPER_DIR} $COPIES/Foreign-zookeeper"))?;
        console.shell(
            "nn02",
            "hdfs namenode -D dfs.namenode.name.dir=$COPIES/Foreign-name \
             -D 'dfs.namenode.shared.edits.dir=qjournal://node3:8485/other' -format",
        )?;
        console.shell(VICTIM, "cp -a /var/hadoop/journal/other $COPIES/Foreign-nsd1907")?;
        for words in ["-rollEdits", "-safemode enter", "-saveNamespace", "-safemode leave"] {
            console.dfsadmin("nn01", words)?;
        }
        let first = format!("{JOURNAL_DIR}/current/edits_{:019}-*", 1);
        wait_until("the purge of the journal", WAIT_TIMEOUT, || {
            console.shell(VICTIM, &format!("! ls {first}")).map(Some)
        })?;
        console.run(
            "nn02",
            "hdfs namenode -bootstrapStandby -force && hdfs --daemon start namenode",
        )?;
        console.repeat(OPERATOR, "zkfc-rs status")?;
        Ok(Self {
            console,
            firewall: None,
            read_only: None,
            is_zookeeper_broken: false,
            last_action: Instant::now(),
            transcript: Vec::new(),
        })
    }

    /// Returns the hosts of the active NameNode and of the other NameNode, without asking our
    /// tools.
    pub(super) fn namenodes(&self) -> Option<(&'static str, &'static str)> {
        let active = self.console.hosts.active()?;
        Some((active, NAMENODES[usize::from(active == NAMENODES[0])]))
    }

    pub(super) fn inject(&mut self, case: Case, rejects: bool) -> Result<()> {
        let (active, standby) = self.namenodes().context("no NameNode is active")?;
        let hosts = |role| match role {
            Role::Active => vec![active],
            Role::Standby => vec![standby],
            Role::Quorum => QUORUM.to_vec(),
            Role::DataNode => vec![DATANODE],
            Role::Operator => vec![OPERATOR],
        };
        match case {
            Case::Port { from, to, port } => self.block(&hosts(from), hosts(to), port, rejects),
            Case::Setting { key, wrong, right } => {
                self.console.set(key, wrong)?;
                self.console
                    .run(standby, "hdfs --daemon stop namenode && hdfs --daemon start namenode")?;
                self.console.set(key, right)
            }
            // A restart would make the active NameNode a standby.
            Case::Directory(Directory::Active, state) => self.change(active, NAME_DIR, state, None),
            Case::Directory(Directory::Standby, state) => {
                self.change(standby, NAME_DIR, state, Some(UserProcess::NameNode))
            }
            Case::Directory(Directory::JournalNode, state) => {
                self.change(VICTIM, JOURNAL_DIR, state, Some(UserProcess::JournalNode))
            }
            Case::Directory(Directory::ZooKeeper, state) => {
                self.is_zookeeper_broken = true;
                self.change(VICTIM, ZOOKEEPER_DIR, state, Some(UserProcess::ZooKeeper))
            }
        }
    }

    fn block(
        &mut self,
        from: &[&str],
        to: Vec<&'static str>,
        port: u16,
        rejects: bool,
    ) -> Result<()> {
        let action = if rejects { "REJECT --reject-with tcp-reset" } else { "DROP" };
        for target in &to {
            for source in from.iter().filter(|source| *source != target) {
                let rule =
                    format!("iptables -A INPUT -s {source} -p tcp --dport {port} -j {action}");
                self.console.shell(target, &rule)?;
            }
        }
        self.firewall = Some((port, to));
        Ok(())
    }

    /// Changes a directory. The daemon keeps running if the directory becomes read-only, as it does
    /// after a disk error.
    fn change(
        &mut self,
        host: &'static str,
        directory: &'static str,
        state: State,
        restarted: Option<UserProcess>,
    ) -> Result<()> {
        let script = match state {
            State::ReadOnly => {
                self.read_only = Some((host, directory));
                return self.console.shell(host, &format!("chattr -R +i {directory}")).map(drop);
            }
            State::Empty => format!("find {directory} -mindepth 1 -delete"),
            _ => format!(
                "rsync -a --delete --exclude in_use.lock $COPIES/{state:?}-$(basename \
                 {directory})/ {directory}"
            ),
        };
        let Some(process) = restarted else { return self.console.shell(host, &script).map(drop) };
        self.console.hosts.kill(host, process)?;
        self.console.shell(host, &script)?;
        self.console.run(host, &format!("systemctl start {process}"))
    }

    fn open_firewall(&mut self) -> Result<()> {
        for host in self.firewall.take().into_iter().flat_map(|(_, hosts)| hosts) {
            self.console.shell(host, "iptables -F INPUT")?;
        }
        Ok(())
    }

    fn make_writable(&mut self) -> Result<()> {
        let Some((host, _)) = self.read_only.take() else { return Ok(()) };
        let mut chattr = Command::new("chattr");
        chattr.args(["-R", "-f", "-i"]).arg(self.console.hosts.lab.host(host)?.var_hadoop());
        Ok(chattr.status().map(drop)?)
    }

    /// Lets a ZooKeeper server copy the data from the other servers.
    fn rebuild_zookeeper(&mut self) -> Result<()> {
        if std::mem::take(&mut self.is_zookeeper_broken) {
            self.make_writable()?;
            self.console.hosts.kill(VICTIM, UserProcess::ZooKeeper)?;
            self.console
                .shell(VICTIM, &format!("cd {ZOOKEEPER_DIR}; rm -rf version-2; echo 3 >myid"))?;
            self.console.run(VICTIM, "systemctl start zookeeper")?;
        }
        Ok(())
    }

    /// Removes a fault that needed no repair.
    pub(super) fn clear(&mut self) -> Result<()> {
        self.open_firewall()?;
        self.make_writable()?;
        self.rebuild_zookeeper()
    }

    pub(super) fn begin_repair(&mut self) {
        self.last_action = Instant::now();
    }
}

impl Drop for Testbed {
    fn drop(&mut self) {
        drop(self.make_writable());
    }
}

impl Cluster for Testbed {
    fn status(&mut self) -> Result<Verdict> {
        let verdict: Verdict = serde_json::from_value(self.console.status()?["verdict"].take())?;
        let without_numbers = |text: &str| text.replace(|c: char| c.is_ascii_digit(), "");
        let text = verdict.to_string();
        if self.transcript.last().is_none_or(|last| without_numbers(last) != without_numbers(&text))
        {
            self.transcript.push(text);
        }
        Ok(verdict)
    }

    /// The operator finds a rule only if the step names its port.
    fn check_firewall(&mut self, step: &str) -> Result<()> {
        let names = |port: u16| match port {
            2888 | 3888 => step.contains("server.N"),
            _ => step.contains(&format!(":{port}")) || step.contains(&format!("port {port}")),
        };
        if self.firewall.as_ref().is_some_and(|(port, _)| names(*port)) {
            self.open_firewall()?;
            self.last_action = Instant::now();
        }
        Ok(())
    }

    fn check_host(&mut self, host: &str, command: &str) -> Result<()> {
        match command {
            "dmesg" | "journalctl -t journalnode"
                if self.read_only.is_some_and(|(broken, _)| broken == host) =>
            {
                self.make_writable()
            }
            "zkServer.sh status" | "zkServer.sh start" if host == VICTIM => {
                self.rebuild_zookeeper()
            }
            _ => Ok(()),
        }
    }

    fn perform(&mut self, action: &Action) -> Result<()> {
        match action {
            Action::Run { host, command } => self.console.run_as_printed(host, command)?,
            Action::RemoveJournal { host } => self.console.empty_disk(host)?,
            // The step applies only if a NameNode logs a gap, and the purged segments are gone.
            Action::FillGap { first: 1, .. } => return Ok(()),
            _ => bail!("a single fault must not need this procedure"),
        }
        self.last_action = Instant::now();
        Ok(())
    }

    fn wait(&mut self) -> Result<()> {
        ensure!(self.last_action.elapsed() < WAIT_TIMEOUT, "waiting does not help");
        std::thread::sleep(STATUS_INTERVAL);
        Ok(())
    }
}
