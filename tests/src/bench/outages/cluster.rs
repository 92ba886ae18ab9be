//! A user's cluster, with the restarts that the units of its set-up would perform.
//!
//! The hosts have no systemd. The delays come from the packaged units, and the wait before a
//! NameNode's restart is the unit's own program.

use std::collections::BTreeMap;
use std::net::SocketAddrV4;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};
use std::{env, fs, iter};

use anyhow::{Context, Result};
use failover::tools::doctor::clients::recommended_settings;

use super::Setup;
use crate::cluster::{NAMENODES, QUORUM, UserHosts, UserProcess, ZOOKEEPERS};
use crate::hadoop::{HdfsClient, Release, Site, jmx_bean};
use crate::process::{Daemon, built_binary};

const NAMENODE_HTTP_PORT: u16 = 50070;

/// The stage of a unit whose process has exited.
enum Restart {
    DueAt(Instant),
    /// `run-namenode wait` is running.
    AwaitingFailover(Daemon),
}

pub(super) struct SupervisedCluster {
    pub(super) setup: Setup,
    pub(super) default_client: HdfsClient,
    pub(super) configured_client: HdfsClient,
    /// A host that is shutting down or has no power.
    pub(super) stopped_host: Option<&'static str>,
    restarts: BTreeMap<(&'static str, String), Restart>,
    pub(super) hosts: UserHosts,
}

impl SupervisedCluster {
    pub(super) fn start(root: &Path, release: Release, setup: Setup) -> Result<Self> {
        let site = setup.site(release)?;
        let (controller, journalnode) = setup.daemons();
        let mut hosts = UserHosts::builder(root)
            .with_default_ticks()
            .journalnodes([journalnode; 3])
            .controllers([controller; 2])
            .set_all(&site)
            .build()?;
        hosts.bring_up()?;
        QUORUM.into_iter().try_for_each(|host| hosts.start_datanode(host))?;
        // A NameNode that has at least two blocks stays in safe mode after a restart.
        hosts.client().dfs(&["-put", "/etc/hosts", "/etc/passwd", "/"])?;
        let mut client_site = Site::new();
        let default_client = hosts.start_client("default", client_site.with_release(release))?;
        let version = release.hadoop.to_string();
        for (key, value) in recommended_settings(&version).context(version)? {
            client_site.set(key, value);
        }
        let configured_client = hosts.start_client("configured", &client_site)?;
        let restarts = BTreeMap::new();
        Ok(Self { setup, default_client, configured_client, stopped_host: None, restarts, hosts })
    }

    pub(super) fn start_process(&mut self, host: &str, process: UserProcess) -> Result<()> {
        let (controller, journalnode) = self.setup.daemons();
        match process {
            UserProcess::Controller => self.hosts.start_controller(host, controller),
            UserProcess::JournalNode => self.hosts.start_journalnode_of(journalnode, host),
            UserProcess::NameNode | UserProcess::ZooKeeper => self.hosts.start(host, process),
        }
    }

    /// Switches a NameNode's host on. In every set-up, its daemons start at boot.
    pub(super) fn boot(&mut self, host: &'static str) -> Result<()> {
        self.hosts.power_on(host)?;
        self.stopped_host = None;
        if ZOOKEEPERS.contains(&host) {
            self.start_process(host, UserProcess::ZooKeeper)?;
        }
        self.start_process(host, UserProcess::NameNode)?;
        self.start_process(host, UserProcess::Controller)
    }

    fn unit_of(&self, process: UserProcess) -> Option<&'static str> {
        match process {
            UserProcess::NameNode if self.setup.has_namenode_unit() => {
                Some("hdfs-ha-namenode.service")
            }
            UserProcess::Controller if self.setup == Setup::Recommended => Some("zkfc-rs.service"),
            _ => None,
        }
    }

    /// Returns the NameNodes and the controllers that have exited on a running host.
    fn exited(&mut self) -> Result<Vec<(&'static str, UserProcess)>> {
        let mut exited = Vec::new();
        for host in NAMENODES {
            for process in [UserProcess::NameNode, UserProcess::Controller] {
                if self.stopped_host != Some(host) && !self.hosts.is_running(host, process)? {
                    exited.push((host, process));
                }
            }
        }
        Ok(exited)
    }

    /// Returns the daemons that only an operator would start.
    pub(super) fn abandoned(&mut self) -> Result<Vec<(&'static str, UserProcess)>> {
        let exited = self.exited()?.into_iter();
        Ok(exited.filter(|(_, process)| self.unit_of(*process).is_none()).collect())
    }

    /// Advances the restarts of all units. Call this frequently.
    pub(super) fn supervise(&mut self) -> Result<()> {
        for (host, process) in self.exited()? {
            let Some(unit) = self.unit_of(process) else { continue };
            let key = (host, process.to_string());
            let next = match self.restarts.remove(&key) {
                None => Some(Restart::DueAt(Instant::now() + restart_delay(unit)?)),
                Some(Restart::DueAt(time)) if Instant::now() < time => Some(Restart::DueAt(time)),
                Some(Restart::DueAt(_)) if process == UserProcess::NameNode => {
                    Some(Restart::AwaitingFailover(self.await_failover(host)?))
                }
                Some(Restart::DueAt(_)) => None,
                Some(Restart::AwaitingFailover(mut wait)) => {
                    wait.exited()?.is_none().then_some(Restart::AwaitingFailover(wait))
                }
            };
            match next {
                Some(next) => drop(self.restarts.insert(key, next)),
                None => self.start_process(host, process)?,
            }
        }
        Ok(())
    }

    fn await_failover(&self, host: &str) -> Result<Daemon> {
        let host = self.hosts.lab.host(host)?;
        let tools = built_binary("zkfc-rs")?.with_file_name("");
        let path = env::var_os("PATH").unwrap_or_default();
        let mut command = host.launcher().command(packaged_file("run-namenode"));
        command.arg("wait").env("HADOOP_CONF_DIR", self.hosts.conf());
        command.env("PATH", env::join_paths(iter::once(tools).chain(env::split_paths(&path)))?);
        Daemon::spawn("run-namenode", command, &host.log("unit"))
    }

    /// Whether all daemons run, one NameNode is active, and the other could take over.
    pub(super) fn has_ready_standby(&mut self) -> Result<bool> {
        if self.stopped_host.is_some() || !self.exited()?.is_empty() {
            return Ok(false);
        }
        let mut states =
            NAMENODES.map(|host| self.state_outside_safe_mode(host).unwrap_or_default());
        states.sort();
        Ok(states == ["active", "standby"])
    }

    fn state_outside_safe_mode(&self, name: &str) -> Option<String> {
        let host = self.hosts.lab.host(name).ok()?;
        let address = SocketAddrV4::new(host.address().parse().ok()?, NAMENODE_HTTP_PORT);
        let bean = |name| jmx_bean(address, &format!("Hadoop:service=NameNode,name={name}"));
        let (state, status) =
            host.inside(|| Ok((bean("FSNamesystemState")?, bean("NameNodeStatus")?))).ok()?;
        Some(status["State"].as_str().filter(|_| state["FSState"] == "Operational")?.to_owned())
    }
}

fn packaged_file(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../scripts/package/files").join(name)
}

fn restart_delay(unit: &str) -> Result<Duration> {
    let text = fs::read_to_string(packaged_file(unit))?;
    let value =
        text.lines().find_map(|line| line.strip_prefix("RestartSec=")).context(unit.to_owned())?;
    Ok(match value.strip_suffix("ms") {
        Some(millis) => Duration::from_millis(millis.parse()?),
        None => Duration::from_secs(value.trim_end_matches('s').parse()?),
    })
}
