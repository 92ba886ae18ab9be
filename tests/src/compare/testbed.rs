use std::collections::BTreeMap;
use std::fs::{self, File};
use std::path::Path;
use std::thread::{self, sleep};
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use rustix::fs::{CWD, Mode, OFlags, fcntl_setfl, mkfifoat};
use rustix::process::{Pid, Signal, kill_process};

use super::judge::gaps;
use super::probe::Probe;
use super::{Fault, Outage, Outcome, Role, Schedule, Shutdown, TimedFault};
use crate::ha::{NAMENODES, QUORUM, UserHosts, UserProcess, ZOOKEEPER_PORT};
use crate::hadoop::{FailoverControllerKind, JournalNodeKind, Site};
use crate::process::{Daemon, Launcher, wait_until};
use crate::ssh::KeyKind;

const STEP_INTERVAL: Duration = Duration::from_millis(100);

/// A cluster has settled when it has served for this long after the last fault. That is enough for a
/// session to expire.
const SETTLE_TIME: Duration = Duration::from_secs(14);

/// The time after the last fault, plus two transitions, in which a cluster must settle.
const SETTLE_TIMEOUT: Duration = Duration::from_secs(70);

const RECOVERY_TIMEOUT: Duration = Duration::from_secs(180);

/// The time after which recovery restarts the controllers. Hadoop's `sshfence` sometimes hangs.
const STUCK_CONTROLLER_TIMEOUT: Duration = Duration::from_secs(50);

/// The implementation of the JournalNodes and the controllers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Daemons {
    /// Hadoop's JournalNode and ZKFC.
    Hadoop,
    /// `journalnode` and `zkfc-rs`.
    Ours,
    /// `zkfc-rs`, `journalnode` on the first host, and Hadoop's JournalNode on the two others.
    Mixed,
}

/// A user's cluster with a DataNode, `sshfence` and default timeouts, that runs one schedule after the
/// other. Like systemd, it restarts a controller or a JournalNode that exits. It restarts NameNodes only between
/// schedules.
#[derive(Debug)]
pub struct Testbed {
    /// The hosts and their processes.
    pub hosts: UserHosts,
    daemons: Daemons,
    /// The index of the active NameNode's host when the last recovery ended.
    active: usize,
    heap_dumps: BTreeMap<&'static str, HeapDump>,
}

/// A heap dump into a pipe that nobody reads yet. The JVM stays at a safepoint until it is read.
#[derive(Debug)]
struct HeapDump {
    pipe: File,
    jcmd: Daemon,
}

impl Testbed {
    /// Starts a cluster under `root`, with additional properties.
    pub fn start(root: &Path, daemons: Daemons, more: &Site) -> Result<Self> {
        let mut site = Site::new();
        // A roll during an outage of the JournalNodes aborts the NameNode. The standby's timer would
        // make that hit one cluster of a comparison and not the other.
        site.set("dfs.ha.log-roll.period", -1);
        site.set("dfs.namenode.plugins", "LargeClusterPlugin").extend(more);
        let hosts = UserHosts::create_with_default_ticks(root, KeyKind::EcdsaPem, &site)?;
        let mut testbed = Self { hosts, daemons, active: 0, heap_dumps: BTreeMap::new() };
        let (controller, journalnode) = (testbed.controller_kind(), testbed.journalnode_kind(1));
        testbed.hosts.format_and_start([controller; 2], journalnode, &[])?;
        if daemons == Daemons::Mixed {
            testbed.hosts.end(QUORUM[0], UserProcess::JournalNode)?;
            testbed.restart_journalnodes(std::iter::empty())?;
        }
        testbed.hosts.start_datanode(QUORUM[0])?;
        testbed.recover()?;
        Ok(testbed)
    }

    fn controller_kind(&self) -> FailoverControllerKind {
        match self.daemons {
            Daemons::Hadoop => FailoverControllerKind::Java,
            Daemons::Ours | Daemons::Mixed => FailoverControllerKind::Rust,
        }
    }

    fn journalnode_kind(&self, index: usize) -> JournalNodeKind {
        match (self.daemons, index) {
            (Daemons::Ours, _) | (Daemons::Mixed, 0) => JournalNodeKind::Rust,
            _ => JournalNodeKind::Java,
        }
    }

    /// Returns the host that had this role when the last recovery ended.
    pub fn host(&self, role: Role) -> &'static str {
        NAMENODES[if role == Role::Active { self.active } else { 1 - self.active }]
    }

    /// Runs a schedule, and observes the cluster until it has settled.
    pub fn run(&mut self, schedule: &Schedule) -> Result<Outcome> {
        self.run_observed(schedule, |_, _| Ok(()))
    }

    /// Like [`Self::run`], but calls `observe` with the time since the start ten times a second.
    pub fn run_observed(
        &mut self,
        schedule: &Schedule,
        mut observe: impl FnMut(&mut Self, Duration) -> Result<()>,
    ) -> Result<Outcome> {
        self.set_transition_seconds(schedule.transition_seconds)?;
        let logged = self.controller_logs()?.map(|log| log.len());
        let probe = Probe::start(&self.hosts.lab, schedule.is_busy)?;
        let (mut second, mut measured, mut earliest_end) = (0, schedule.clone(), probe.start);
        loop {
            while second <= probe.start.elapsed().as_secs() {
                self.apply(schedule, second, &probe)?;
                self.extend_while_zookeeper_starts(&mut measured, second);
                second += 1;
            }
            self.restart_controllers(schedule.faults_at(second - 1))?;
            self.restart_journalnodes(schedule.faults_at(second - 1))?;
            observe(self, probe.start.elapsed())?;
            // An observer that took long has run a tool, whose effects must be observed too.
            if probe.start.elapsed().as_secs() > second {
                earliest_end = Instant::now() + SETTLE_TIME;
            }
            let may_end = second > schedule.end() && Instant::now() >= earliest_end;
            if may_end && self.has_settled(schedule, &probe)? {
                break;
            }
            sleep(STEP_INTERVAL);
        }
        let outcome = Outcome::of(&measured, &probe.samples(), self.active, probe.start.elapsed());
        let is_killed = schedule.faults.iter().any(|one| one.0 == Fault::ActiveKilled);
        let mut lost = self.dead_namenodes()?;
        lost.retain(|host| !is_killed || *host != self.host(Role::Active));
        let logs = self.controller_logs()?;
        let controller_logs = [&logs[0][logged[0]..], &logs[1][logged[1]..]].concat();
        self.set_transition_seconds(0)?;
        Ok(Outcome { lost, controller_logs, ..outcome })
    }

    /// Extends an outage that ends in this second until ZooKeeper serves again. On a busy machine the
    /// servers need more than ten seconds to start.
    fn extend_while_zookeeper_starts(&self, measured: &mut Schedule, second: u64) {
        for TimedFault(fault, seconds) in &mut measured.faults {
            let is_starting =
                *fault == Fault::ZooKeeperDown(Outage::Killed) && seconds.end == second;
            if is_starting && !self.hosts.has_zookeeper() {
                seconds.end += 1;
            }
        }
    }

    fn has_settled(&mut self, schedule: &Schedule, probe: &Probe) -> Result<bool> {
        let (now, healed) = (probe.start.elapsed(), Duration::from_secs(schedule.end()));
        let last_gap = gaps(schedule, &probe.samples(), now).pop();
        let serves_since = last_gap.map_or(healed, |(_, end)| end.max(healed));
        let timeout = SETTLE_TIMEOUT + Duration::from_secs(schedule.transition_seconds * 2);
        let is_hopeless = self.dead_namenodes()?.len() == NAMENODES.len()
            && last_gap.is_some_and(|(_, end)| end == now);
        Ok(now >= serves_since + SETTLE_TIME || now >= healed + timeout || is_hopeless)
    }

    fn dead_namenodes(&mut self) -> Result<Vec<&'static str>> {
        let mut dead = Vec::new();
        for host in NAMENODES {
            if !self.hosts.is_running(host, UserProcess::NameNode)? {
                dead.push(host);
            }
        }
        Ok(dead)
    }

    /// Restarts the processes that have exited, and waits for one active and one standby NameNode,
    /// with a new segment on all JournalNodes.
    pub fn recover(&mut self) -> Result<()> {
        let mut begun = Instant::now();
        let active = wait_until("a healthy cluster", RECOVERY_TIMEOUT, || {
            for host in self.dead_namenodes()? {
                self.hosts.start_namenode(host)?;
            }
            if begun.elapsed() > STUCK_CONTROLLER_TIMEOUT {
                begun = Instant::now();
                NAMENODES
                    .iter()
                    .try_for_each(|host| self.hosts.kill(host, UserProcess::Controller))?;
            }
            self.restart_controllers(std::iter::empty())?;
            self.restart_journalnodes(std::iter::empty())?;
            let Some(active) = self.hosts.settled()? else { return Ok(None) };
            self.hosts.client().dfsadmin(&[
                "-fs",
                &format!("hdfs://{active}:8020"),
                "-rollEdits",
            ])?;
            Ok(self.are_controllers_ready(active)?.then_some(active))
        })?;
        self.active = usize::from(active != NAMENODES[0]);
        Ok(())
    }

    /// Whether the standby's controller is in the election, and the active NameNode has its lease.
    fn are_controllers_ready(&self, active: &str) -> Result<bool> {
        if self.daemons != Daemons::Hadoop {
            // The lease is only offered once the other controller is in the election.
            return self.hosts.has_lease(active);
        }
        let standby = self.controller_log(NAMENODES[usize::from(active == NAMENODES[0])])?;
        let left = ["STARTUP_MSG", "Quitting master election"].map(|text| standby.rfind(text));
        Ok(standby.rfind("to standby state") > left.into_iter().max().flatten())
    }

    /// Sends a signal to the lease watchdog of a running controller.
    pub fn signal_watchdog(&mut self, role: Role, signal: Signal) -> Result<()> {
        let controller = self.hosts.pid(self.host(role), UserProcess::Controller)?;
        let parent = controller.context("the controller is not running")?.to_string();
        let mut pgrep = Launcher::here().command("pgrep");
        let found = pgrep.args(["--parent", &parent, "--full", "^hdfs-lease-watchdog"]).output()?;
        let pid = String::from_utf8(found.stdout)?.trim().parse().ok().and_then(Pid::from_raw);
        Ok(kill_process(pid.context("the controller has no watchdog")?, signal)?)
    }

    fn controller_logs(&self) -> Result<[String; 2]> {
        Ok([self.controller_log(NAMENODES[0])?, self.controller_log(NAMENODES[1])?])
    }

    fn controller_log(&self, host: &str) -> Result<String> {
        Ok(String::from_utf8_lossy(&fs::read(self.hosts.lab.host(host)?.log("zkfc"))?).into_owned())
    }

    fn set_transition_seconds(&self, seconds: u64) -> Result<()> {
        NAMENODES.into_iter().try_for_each(|host| {
            let file = self.hosts.lab.host(host)?.var_hadoop().join("transition-seconds");
            Ok(fs::write(file, seconds.to_string())?)
        })
    }

    fn restart_controllers(&mut self, faults: impl Iterator<Item = Fault>) -> Result<()> {
        let kept_down = faults.filter_map(|fault| match fault {
            Fault::ControllerDown(role, _) => Some(self.host(role)),
            _ => None,
        });
        let kept_down: Vec<_> = kept_down.collect();
        for host in NAMENODES.into_iter().filter(|host| !kept_down.contains(host)) {
            if !self.hosts.is_running(host, UserProcess::Controller)? {
                self.hosts.start_controller(host, self.controller_kind())?;
            }
        }
        Ok(())
    }

    fn restart_journalnodes(&mut self, faults: impl Iterator<Item = Fault>) -> Result<()> {
        let faults: Vec<_> = faults.collect();
        for (index, host) in QUORUM.into_iter().enumerate() {
            let is_kept_down = faults.iter().any(|fault| match fault {
                Fault::JournalNodeDown(down, _) => *down == index,
                other => *other == Fault::JournalNodesDown(Outage::Killed),
            });
            if !is_kept_down && !self.hosts.is_running(host, UserProcess::JournalNode)? {
                self.hosts.start_journalnode_of(self.journalnode_kind(index), host)?;
            }
        }
        Ok(())
    }

    fn apply(&mut self, schedule: &Schedule, second: u64, probe: &Probe) -> Result<()> {
        for TimedFault(fault, seconds) in &schedule.faults {
            if seconds.end == second {
                self.heal(*fault).with_context(|| format!("end {fault:?}"))?;
            } else if seconds.start == second {
                self.inject(*fault, probe).with_context(|| format!("inject {fault:?}"))?;
            }
        }
        Ok(())
    }

    fn inject(&mut self, fault: Fault, probe: &Probe) -> Result<()> {
        let (active, standby) = (self.host(Role::Active), self.host(Role::Standby));
        match fault {
            Fault::ZooKeeperDown(Outage::Killed) => self.hosts.kill_zookeeper(),
            Fault::JournalNodesDown(Outage::Killed) => {
                QUORUM.iter().try_for_each(|host| self.hosts.kill(host, UserProcess::JournalNode))
            }
            Fault::JournalNodeDown(index, shutdown) => {
                let signal = if shutdown == Shutdown::Crash { Signal::KILL } else { Signal::TERM };
                self.hosts.signal(QUORUM[index], UserProcess::JournalNode, signal)
            }
            Fault::ControllerDown(role, shutdown) => {
                let signal = match (shutdown, self.daemons) {
                    (Shutdown::Crash, _) => Signal::KILL,
                    (Shutdown::Reload, Daemons::Ours | Daemons::Mixed) => Signal::USR2,
                    _ => Signal::TERM,
                };
                self.hosts.signal(self.host(role), UserProcess::Controller, signal)
            }
            Fault::GcPause(role) => self.begin_heap_dump(self.host(role)),
            Fault::ActiveKilled => self.hosts.kill(active, UserProcess::NameNode),
            Fault::PlannedFailover => {
                probe.request_failover(self.hosts.lab.host(standby)?.address());
                Ok(())
            }
            Fault::ActivePartitioned => self.partition(active, &[&QUORUM[..], &[standby]].concat()),
            Fault::NameNodeHostsPartitioned => self.partition(active, &[standby]),
            Fault::ActiveCutFromZooKeeper => self.hosts.lab.lose_ports(active, &[ZOOKEEPER_PORT]),
            frozen => self.signal_frozen(frozen, Signal::STOP),
        }
    }

    fn heal(&mut self, fault: Fault) -> Result<()> {
        match fault {
            Fault::ZooKeeperDown(Outage::Killed) => self.hosts.start_zookeeper(),
            Fault::GcPause(role) => self.end_heap_dump(self.host(role)),
            Fault::ActivePartitioned | Fault::NameNodeHostsPartitioned => {
                QUORUM.iter().chain(&NAMENODES).try_for_each(|host| self.hosts.lab.deliver(host))
            }
            Fault::ActiveCutFromZooKeeper => self.hosts.lab.unfilter(),
            other => self.signal_frozen(other, Signal::CONT),
        }
    }

    /// Signals the processes that a fault suspends, if there are any.
    fn signal_frozen(&mut self, fault: Fault, signal: Signal) -> Result<()> {
        let (hosts, process) = match fault {
            Fault::ZooKeeperDown(Outage::Frozen) => return self.hosts.signal_zookeeper(signal),
            Fault::JournalNodesDown(Outage::Frozen) => (QUORUM.to_vec(), UserProcess::JournalNode),
            Fault::JournalNodeFrozen(index) => (vec![QUORUM[index]], UserProcess::JournalNode),
            Fault::ControllerFrozen(role) => (vec![self.host(role)], UserProcess::Controller),
            Fault::NameNodeFrozen(role) => (vec![self.host(role)], UserProcess::NameNode),
            _ => return Ok(()),
        };
        hosts.into_iter().try_for_each(|host| self.hosts.signal(host, process, signal))
    }

    fn partition(&self, host: &str, others: &[&str]) -> Result<()> {
        others.iter().try_for_each(|other| {
            self.hosts.lab.lose(host, other)?;
            self.hosts.lab.lose(other, host)
        })
    }

    fn begin_heap_dump(&mut self, name: &'static str) -> Result<()> {
        let Some(pid) = self.hosts.pid(name, UserProcess::NameNode)? else { return Ok(()) };
        let (host, file) = (self.hosts.lab.host(name)?, format!("dump-{}", rand::random::<u32>()));
        let path = host.var_hadoop().join(&file);
        mkfifoat(CWD, &path, Mode::RUSR | Mode::WUSR)?;
        let pipe =
            rustix::fs::open(&path, OFlags::NONBLOCK | OFlags::CLOEXEC, Mode::empty())?.into();
        let mut jcmd = Launcher::here().command("jcmd");
        jcmd.args(["-J-XX:TieredStopAtLevel=1", &pid.as_raw_nonzero().to_string(), "GC.heap_dump"]);
        jcmd.args(["-all", "-overwrite", &format!("/var/hadoop/{file}")]);
        let jcmd = Daemon::spawn("jcmd", jcmd, &host.log("jcmd"))?;
        self.heap_dumps.insert(name, HeapDump { pipe, jcmd });
        Ok(())
    }

    fn end_heap_dump(&mut self, name: &str) -> Result<()> {
        let Some(HeapDump { mut pipe, jcmd }) = self.heap_dumps.remove(name) else { return Ok(()) };
        fcntl_setfl(&pipe, OFlags::empty())?;
        // The copy ends when the JVM closes the pipe or exits.
        thread::spawn(move || {
            let _jcmd = jcmd;
            std::io::copy(&mut pipe, &mut std::io::sink())
        });
        Ok(())
    }
}
