use std::collections::BTreeMap;
use std::net::{Ipv4Addr, SocketAddrV4};
use std::time::Duration;
use std::{fmt, fs};

use anyhow::{Context, Result};
use rustix::process::{Pid, Signal};

use super::UserHosts;
use crate::hadoop::{FailoverControllerKind, http_body};
use crate::process::{Daemon, wait_until};

/// Timeout for a graceful shutdown.
const EXIT_TIMEOUT: Duration = Duration::from_secs(20);

const JOURNALNODE_HTTP_PORT: u16 = 8480;

const CONTROLLER_HTTP_PORT: u16 = 8029;

/// A process of a user's cluster that can be stopped and restarted.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum UserProcess {
    /// `journalnode`, on node1 to node3.
    JournalNode,
    /// Hadoop's, on nn01 and nn02.
    NameNode,
    /// `zkfc-rs`, next to each NameNode.
    Controller,
    /// A ZooKeeper server, on node1 to node3 and on nn01.
    ZooKeeper,
}

/// The way in which a process was restarted.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Restart {
    /// Ended and started.
    Plain,
    /// Replaced by a process that continues its work.
    Replaced,
}

impl fmt::Display for UserProcess {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::JournalNode => "journalnode",
            Self::NameNode => "namenode",
            Self::Controller => "zkfc-rs",
            Self::ZooKeeper => "zookeeper",
        })
    }
}

impl UserHosts {
    /// Whether the process is running. A suspended process counts as running.
    pub fn is_running(&mut self, name: &str, process: UserProcess) -> Result<bool> {
        let daemon = self.daemons(process).get_mut(name);
        daemon.map_or(Ok(false), |daemon| Ok(daemon.exited()?.is_none()))
    }

    /// Starts the process without waiting.
    pub fn start(&mut self, name: &str, process: UserProcess) -> Result<()> {
        match process {
            UserProcess::JournalNode => self.start_journalnode(name),
            UserProcess::NameNode => self.start_namenode(name),
            UserProcess::Controller => self.start_controller(name, FailoverControllerKind::Rust),
            UserProcess::ZooKeeper => self.start_zookeeper_server(name),
        }
    }

    /// Kills it with SIGKILL, if it runs.
    pub fn kill(&mut self, name: &str, process: UserProcess) -> Result<()> {
        if self.is_running(name, process)? {
            self.daemons(process).remove(name).context("not running")?.kill()?;
        }
        Ok(())
    }

    /// Sends SIGTERM and waits until it has exited.
    pub fn end(&mut self, name: &str, process: UserProcess) -> Result<()> {
        if !self.is_running(name, process)? {
            return Ok(());
        }
        let mut daemon = self.daemons(process).remove(name).context("not running")?;
        daemon.signal(Signal::TERM)?;
        daemon.await_exit(EXIT_TIMEOUT).map(drop)
    }

    /// Restarts it without waiting. A process that catches SIGUSR2 is replaced by a new one
    /// instead, as in an upgrade: a JournalNode hands everything over, a controller leaves its lock
    /// to the next. Returns which it was: a JournalNode may be unable to hand over, and continues.
    pub fn restart(&mut self, name: &str, process: UserProcess) -> Result<Restart> {
        let catches = |daemon: &Daemon| daemon.catches(Signal::USR2);
        if self.is_running(name, process)? && catches(&self.daemons(process)[name])? {
            match self.replace(name, process) {
                Ok(()) => return Ok(Restart::Replaced),
                Err(error) => println!("{process} of {name} was not replaced: {error}"),
            }
        }
        self.end(name, process)?;
        self.start(name, process)?;
        Ok(Restart::Plain)
    }

    fn replace(&mut self, name: &str, process: UserProcess) -> Result<()> {
        let daemon = self.daemons(process).get_mut(name).context("not running")?;
        if process == UserProcess::JournalNode {
            daemon.be_replaced(EXIT_TIMEOUT)?;
            let (file, pid) = (daemon.log().with_extension("pid"), daemon.pid());
            return Ok(fs::write(file, pid.as_raw_nonzero().to_string())?);
        }
        daemon.signal(Signal::USR2)?;
        daemon.await_exit(EXIT_TIMEOUT)?;
        self.start(name, process)
    }

    /// Sends a signal, if it runs.
    pub fn signal(&mut self, name: &str, process: UserProcess, signal: Signal) -> Result<()> {
        match self.is_running(name, process)? {
            true => self.daemons(process)[name].signal(signal),
            false => Ok(()),
        }
    }

    /// Reconnects a NameNode's host after a power loss, and starts its sshd but no other daemon.
    pub fn power_on(&mut self, name: &str) -> Result<()> {
        self.lab.heal(name)?;
        let sshd = self.sshds.get_mut(name).with_context(|| format!("{name} has no sshd"))?;
        sshd.restart_on_host(&self.lab.host(name)?.launcher())
    }

    /// Restarts the sshd of a host with an additional line in `sshd_config`.
    pub fn restart_sshd_with(&mut self, name: &str, setting: &str) -> Result<()> {
        let sshd = self.sshds.get_mut(name).context("the host has no sshd")?;
        sshd.add_setting(setting)?;
        sshd.restart_on_host(&self.lab.host(name)?.launcher())
    }

    /// Kills all DataNodes that still run.
    pub fn kill_datanodes(&mut self) -> Result<()> {
        self.datanodes.drain(..).try_for_each(Daemon::kill)
    }

    /// Kills the DataNode of one host.
    pub fn kill_datanode(&mut self, name: &str) -> Result<()> {
        let log = self.lab.host(name)?.log("datanode");
        let index = self.datanodes.iter().position(|daemon| daemon.log() == log);
        self.datanodes.remove(index.context("the host runs no DataNode")?).kill()
    }

    /// Returns its PID, if it runs.
    pub fn pid(&mut self, name: &str, process: UserProcess) -> Result<Option<Pid>> {
        let running = self.is_running(name, process)?;
        Ok(running.then(|| self.daemons(process)[name].pid()))
    }

    /// Whether a JournalNode is in sync with its writer, or has no writer.
    pub fn is_ready(&self, node: &str) -> Result<bool> {
        let host = self.lab.host(node)?;
        let address = SocketAddrV4::new(host.address().parse()?, JOURNALNODE_HTTP_PORT);
        Ok(host.inside(|| http_body(address, "/ready")).is_ok())
    }

    /// Whether the controller of this host guards its NameNode by self-fencing.
    pub fn has_lease(&self, host: &str) -> Result<bool> {
        let page = SocketAddrV4::new(Ipv4Addr::LOCALHOST, CONTROLLER_HTTP_PORT);
        let metrics = self.lab.host(host)?.inside(|| http_body(page, "/metrics"))?;
        let metrics = String::from_utf8(metrics)?;
        let is_gauge = |line: &&str| line.contains("_self_fencing") && !line.starts_with('#');
        Ok(metrics.lines().find(is_gauge).is_some_and(|line| line.ends_with(" 1")))
    }

    /// Waits until a JournalNode listens. Checks from its own host, since others may be
    /// partitioned.
    pub fn await_listening(&self, node: &str) -> Result<()> {
        let launcher = self.lab.host(node)?.launcher();
        wait_until(&format!("{node} to listen"), EXIT_TIMEOUT, || {
            let asked = launcher.command("nc").args(["-z", node, "8485"]).status()?;
            Ok(asked.success().then_some(()))
        })
    }

    fn daemons(&mut self, process: UserProcess) -> &mut BTreeMap<String, Daemon> {
        match process {
            UserProcess::JournalNode => &mut self.journalnodes,
            UserProcess::NameNode => &mut self.namenodes,
            UserProcess::Controller => &mut self.controllers,
            UserProcess::ZooKeeper => &mut self.zookeepers,
        }
    }
}
