//! The start and the end of each fault on real processes.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::fs::File;
use std::thread;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use rustix::fs::{CWD, Mode, OFlags, fcntl_setfl, mkfifoat};
use rustix::process::Signal;
use test_support::fault::{Fault, Outage, Packets, Peers, Role, Server, Shutdown};
use test_support::fencing::Fencing;
use test_support::schedule::{Schedule, TimedFault};

use super::Testbed;
use crate::cluster::{NAMENODES, QUORUM, SlowDisk, UserProcess, ZOOKEEPER_PORT, ZOOKEEPERS};
use crate::compare::probe::Probe;
use crate::hadoop::FailoverControllerKind;
use crate::lab::PacketFilter;
use crate::process::{Daemon, Launcher};

const JOURNALNODE_PORTS: [u16; 2] = [8485, 8480];

/// The time between SIGTERM and the power loss when a host shuts down.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(3);

/// The start or the end of a fault.
#[derive(Clone, Copy, Debug)]
pub(super) struct FaultChange {
    pub(super) time: Duration,
    is_start: bool,
    fault: Fault,
}

/// Returns the changes of a schedule in order. Each shutdown of a host gets its power loss.
pub(super) fn timeline(schedule: &Schedule) -> VecDeque<FaultChange> {
    let mut changes = Vec::new();
    let mut add = |fault, start, end| {
        changes.push(FaultChange { time: start, is_start: true, fault });
        changes.push(FaultChange { time: end, is_start: false, fault });
    };
    for TimedFault(fault, span) in &schedule.faults {
        let mut end = span.end;
        if let Fault::HostShutdown(role) = *fault {
            let power_off = span.start + SHUTDOWN_TIMEOUT;
            end = end.max(power_off);
            add(Fault::PowerLoss(role), power_off, end);
        }
        add(*fault, span.start, end);
    }
    changes.sort_by_key(|change| change.time);
    changes.into()
}

/// The state of the running schedule's faults.
#[derive(Debug, Default)]
pub(super) struct InjectedFaults {
    /// The faults that have started and not ended. The same fault may occur several times.
    pub(super) current: Vec<Fault>,
    /// The hosts whose NameNode the schedule has killed and not started again.
    pub(super) killed_namenodes: BTreeSet<&'static str>,
    /// The hosts whose NameNode has exited for any other reason.
    pub(super) lost_namenodes: BTreeSet<&'static str>,
    pub(super) filters: Vec<(Fault, PacketFilter)>,
    heap_dumps: BTreeMap<&'static str, HeapDump>,
}

/// A heap dump into a pipe that nobody reads yet. The JVM stays at a safepoint until it is read.
#[derive(Debug)]
struct HeapDump {
    pipe: File,
    jcmd: Daemon,
}

impl Testbed {
    /// Fails if the schedule needs something that only the simulation can do.
    pub fn ensure_supported(schedule: &Schedule) -> Result<()> {
        use Fault::*;
        const REASON: &str = "only the simulation supports it; remove it from the schedule";
        ensure!(!schedule.has_third_namenode, "cannot replay \"three NameNodes\": {REASON}");
        ensure!(!schedule.tails_in_progress, "cannot replay \"in-progress tailing\": {REASON}");
        ensure!(!schedule.is_mixed, "cannot replay \"mixed\": {REASON}");
        ensure!(schedule.demotion_seconds == 0, "cannot replay slow demotions: {REASON}");
        ensure!(schedule.clients.is_none(), "cannot replay clients: {REASON}");
        ensure!(!schedule.is_hadoop_2, "cannot replay \"Hadoop 2\": {REASON}");
        ensure!(!schedule.has_service_port, "cannot replay \"service port\": {REASON}");
        let fencing = schedule.fencing;
        ensure!(fencing == Fencing::default(), "cannot replay \"{fencing}\": {REASON}");
        for TimedFault(fault, _) in &schedule.faults {
            let is_simulated = match fault {
                SessionExpired(_)
                | ResponseLost(_)
                | NotificationLost(_)
                | NameNodeBusy(_)
                | NameNodeUnhealthy(_)
                | ZooKeeperDataLost
                | PromotionFails(_)
                | DemotionFails(_)
                | SshDown(_)
                | Observer(_)
                | ManualDemotion(_)
                | FencingConfirmed
                | FalseExpiry(_)
                | Containerized(_)
                | Renamed(_)
                | PromotionHangs(_)
                | NameNodeDiskStalled(_)
                | Journal(_) => true,
                Slow(server, _) => *server != Server::ZooKeeperDisks,
                ZooKeeperDown(_)
                | ZooKeeperServerDown(_)
                | Reconnection(_)
                | JournalNodesDown(_)
                | JournalNodeDown(..)
                | JournalNodeFrozen(_)
                | ControllerDown(..)
                | ControllerFrozen(_)
                | Reconfigured(..)
                | HadoopController(_)
                | GcPause(_)
                | NameNodeFrozen(_)
                | NameNodeDown(_)
                | SafeMode(_)
                | ActiveKilled
                | FailoverTo(_)
                | Paused
                | Partitioned(..)
                | SlowNetwork(_)
                | PowerLoss(_)
                | HostShutdown(_)
                | Machine(_) => false,
            };
            ensure!(!is_simulated, "cannot replay {fault:?}: {REASON}");
        }
        Ok(())
    }

    /// Starts a fault that is not in the schedule, and that is never healed.
    pub fn start_fault(&mut self, fault: Fault) -> Result<()> {
        self.apply(FaultChange { time: Duration::ZERO, is_start: true, fault }, None)
    }

    /// Starts or ends a fault. A fault that overlaps itself lasts until its last occurrence ends.
    pub(super) fn apply(&mut self, change: FaultChange, probe: Option<&Probe>) -> Result<()> {
        let fault = change.fault;
        let current = &mut self.faults.current;
        let earlier = current.iter().position(|other| *other == fault);
        if change.is_start {
            current.push(fault);
            let is_repeatable = matches!(fault, Fault::Reconnection(_) | Fault::FailoverTo(_));
            if earlier.is_none() || is_repeatable {
                self.inject(fault, probe)?;
            }
        } else if let Some(index) = earlier.filter(|_| fault != Fault::ActiveKilled) {
            current.remove(index);
            if !current.contains(&fault) {
                self.heal(fault)?;
            }
        }
        Ok(())
    }

    fn inject(&mut self, fault: Fault, probe: Option<&Probe>) -> Result<()> {
        self.record_lost_namenodes()?;
        let stopped = self.processes_stopped_by(fault);
        let namenodes = stopped.iter().filter(|(_, process)| *process == UserProcess::NameNode);
        self.faults.killed_namenodes.extend(namenodes.map(|(host, _)| *host));
        let lab = &self.hosts.lab;
        match fault {
            Fault::JournalNodeDown(index, Shutdown::Stop | Shutdown::Reload) => {
                self.hosts.signal(QUORUM[index], UserProcess::JournalNode, Signal::TERM)
            }
            Fault::ControllerDown(role, shutdown) => self.stop_controller(role, shutdown),
            Fault::Reconfigured(role, _) => self.stop_controller(role, Shutdown::Reload),
            Fault::HadoopController(role) => self.stop_controller(role, Shutdown::Stop),
            Fault::GcPause(role) => self.begin_heap_dump(self.host(role)),
            Fault::FailoverTo(role) => {
                let probe = probe.context("a planned failover needs the probe")?;
                probe.request_failover(lab.host(self.host(role))?.address());
                Ok(())
            }
            Fault::Reconnection(role) => {
                lab.reset_connections(self.host(role), &format!("dport = :{ZOOKEEPER_PORT}"))
            }
            Fault::Partitioned(role, peers, packets) => {
                self.faults.filters.push((fault, self.partition(role, peers, packets)?));
                Ok(())
            }
            Fault::SlowNetwork(role) => {
                let mut filter = PacketFilter::default();
                filter.delay_packets(lab.host(self.host(role))?, 0..200)?;
                self.faults.filters.push((fault, filter));
                Ok(())
            }
            Fault::Slow(Server::ZooKeeperDisks, _) => self.update_sync_delay(),
            // The unit of `zkfc-rs` has `KillMode=process`, so the watchdog gets no signal.
            Fault::HostShutdown(role) => {
                lab.terminate_processes(self.host(role), "hdfs-lease-watchdog")
            }
            Fault::PowerLoss(role) => lab.power_off(self.host(role)),
            Fault::Machine(fault) => self.inject_into_machine(fault),
            Fault::Paused | Fault::SafeMode(_) => self.run_operator_commands(),
            _ => {
                for (host, process) in self.processes_frozen_by(fault) {
                    self.hosts.signal(host, process, Signal::STOP)?;
                }
                stopped.into_iter().try_for_each(|(host, process)| self.hosts.kill(host, process))
            }
        }
    }

    /// Ends a fault. [`Self::restart_processes`] starts the processes that the fault has stopped.
    fn heal(&mut self, fault: Fault) -> Result<()> {
        match fault {
            Fault::Reconfigured(role, _) => self.stop_controller(role, Shutdown::Reload),
            Fault::HadoopController(role) => self.stop_controller(role, Shutdown::Stop),
            Fault::GcPause(role) => self.end_heap_dump(self.host(role)),
            Fault::PowerLoss(role) => self.hosts.power_on(self.host(role)),
            Fault::Partitioned(..) | Fault::SlowNetwork(_) => self.remove_filters(fault),
            Fault::Slow(Server::ZooKeeperDisks, _) => self.update_sync_delay(),
            Fault::Machine(fault) => self.heal_machine(fault),
            _ => {
                let mut resumed = self.processes_frozen_by(fault);
                for other in &self.faults.current {
                    resumed.retain(|process| !self.processes_frozen_by(*other).contains(process));
                }
                resumed
                    .into_iter()
                    .try_for_each(|(host, process)| self.hosts.signal(host, process, Signal::CONT))
            }
        }
    }

    /// Gives ZooKeeper's disks the longest delay among the current faults.
    fn update_sync_delay(&self) -> Result<()> {
        let delays = self.faults.current.iter().filter_map(|fault| match *fault {
            Fault::Slow(Server::ZooKeeperDisks, millis) => Some(u64::from(millis)),
            _ => None,
        });
        let delay = Duration::from_millis(delays.max().unwrap_or(0));
        let set_delay = |name| SlowDisk::of(self.hosts.lab.host(name)?).set_delay(delay);
        ZOOKEEPERS.into_iter().try_for_each(set_delay)
    }

    pub(super) fn remove_filters(&mut self, fault: Fault) -> Result<()> {
        let mut filters = self.faults.filters.extract_if(.., |(owner, _)| *owner == fault);
        filters.try_for_each(|(_, filter)| filter.remove())
    }

    /// Returns the processes that must not be restarted during a fault.
    pub(super) fn processes_stopped_by(&self, fault: Fault) -> Vec<(&'static str, UserProcess)> {
        use UserProcess::{Controller, JournalNode, NameNode, ZooKeeper};
        match fault {
            Fault::ZooKeeperDown(Outage::Killed) => ZOOKEEPERS.map(|host| (host, ZooKeeper)).into(),
            Fault::ZooKeeperServerDown(index) => vec![(QUORUM[index], ZooKeeper)],
            Fault::JournalNodesDown(Outage::Killed) => {
                QUORUM.map(|host| (host, JournalNode)).into()
            }
            Fault::JournalNodeDown(index, _) => vec![(QUORUM[index], JournalNode)],
            Fault::ControllerDown(role, _) => vec![(self.host(role), Controller)],
            Fault::NameNodeDown(role) => vec![(self.host(role), NameNode)],
            Fault::ActiveKilled => vec![(self.host(Role::Active), NameNode)],
            Fault::PowerLoss(role) | Fault::HostShutdown(role) => {
                [NameNode, Controller, ZooKeeper].map(|process| (self.host(role), process)).into()
            }
            _ => Vec::new(),
        }
    }

    fn processes_frozen_by(&self, fault: Fault) -> Vec<(&'static str, UserProcess)> {
        use UserProcess::{Controller, JournalNode, NameNode, ZooKeeper};
        match fault {
            Fault::ZooKeeperDown(Outage::Frozen) => ZOOKEEPERS.map(|host| (host, ZooKeeper)).into(),
            Fault::JournalNodesDown(Outage::Frozen) => {
                QUORUM.map(|host| (host, JournalNode)).into()
            }
            Fault::JournalNodeFrozen(index) => vec![(QUORUM[index], JournalNode)],
            Fault::ControllerFrozen(role) => vec![(self.host(role), Controller)],
            Fault::NameNodeFrozen(role) => vec![(self.host(role), NameNode)],
            _ => Vec::new(),
        }
    }

    fn stop_controller(&mut self, role: Role, shutdown: Shutdown) -> Result<()> {
        let host = self.host(role);
        let kind =
            self.controller_kinds.get(host).copied().unwrap_or(self.daemons.controller_kind());
        let signal = match (shutdown, kind) {
            (Shutdown::Crash, _) => Signal::KILL,
            (Shutdown::Reload, FailoverControllerKind::Rust) => Signal::USR2,
            _ => Signal::TERM,
        };
        self.hosts.signal(host, UserProcess::Controller, signal)
    }

    fn partition(&self, role: Role, peers: Peers, packets: Packets) -> Result<PacketFilter> {
        let (names, ports) = match peers {
            Peers::All => ([&NAMENODES[..], &QUORUM].concat(), vec![None]),
            Peers::ZooKeeper => (ZOOKEEPERS.into(), vec![Some(ZOOKEEPER_PORT)]),
            Peers::JournalNodes => (QUORUM.into(), JOURNALNODE_PORTS.map(Some).into()),
            Peers::NameNodeHosts => (NAMENODES.into(), vec![None]),
            Peers::QuorumHost(index) => (vec![QUORUM[index]], vec![None]),
        };
        let host = self.hosts.lab.host(self.host(role))?;
        let mut filter = PacketFilter::default();
        let block = match packets {
            Packets::Rejected => PacketFilter::reject_packets,
            _ => PacketFilter::drop_packets,
        };
        for name in names.into_iter().filter(|name| *name != host.name()) {
            let peer = self.hosts.lab.host(name)?;
            for port in &ports {
                if packets != Packets::OutboundDropped {
                    block(&mut filter, peer, host, *port)?;
                }
                if packets != Packets::InboundDropped {
                    block(&mut filter, host, peer, *port)?;
                }
            }
        }
        Ok(filter)
    }

    fn begin_heap_dump(&mut self, name: &'static str) -> Result<()> {
        let Some(pid) = self.hosts.pid(name, UserProcess::NameNode)? else { return Ok(()) };
        let host = self.hosts.lab.host(name)?;
        let file = format!("dump-{}", rand::random::<u32>());
        let path = host.var_hadoop().join(&file);
        mkfifoat(CWD, &path, Mode::RUSR | Mode::WUSR)?;
        let pipe =
            rustix::fs::open(&path, OFlags::NONBLOCK | OFlags::CLOEXEC, Mode::empty())?.into();
        let mut jcmd = Launcher::here().command("jcmd");
        jcmd.args(["-J-XX:TieredStopAtLevel=1", &pid.as_raw_nonzero().to_string(), "GC.heap_dump"]);
        jcmd.args(["-all", "-overwrite", &format!("/var/hadoop/{file}")]);
        let jcmd = Daemon::spawn("jcmd", jcmd, &host.log("jcmd"))?;
        self.faults.heap_dumps.insert(name, HeapDump { pipe, jcmd });
        Ok(())
    }

    fn end_heap_dump(&mut self, name: &str) -> Result<()> {
        let Some(HeapDump { mut pipe, jcmd }) = self.faults.heap_dumps.remove(name) else {
            return Ok(());
        };
        fcntl_setfl(&pipe, OFlags::empty())?;
        // The copy ends when the JVM closes the pipe or exits.
        thread::spawn(move || {
            let _jcmd = jcmd;
            std::io::copy(&mut pipe, &mut std::io::sink())
        });
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_unsupported_part_of_a_schedule_is_named() {
        for (name, span) in
            [("ResponseLost(Active)", "0..1"), ("three NameNodes", ""), ("shell(Kill 5)", "")]
        {
            let schedule = format!("Paused 0..1; {name} {span}").parse().unwrap();
            assert!(Testbed::ensure_supported(&schedule).unwrap_err().to_string().contains(name));
        }
    }

    #[test]
    fn a_short_shutdown_lasts_until_the_power_goes_off() {
        let changes = timeline(&"HostShutdown(Active) 1..2".parse().unwrap());
        let times: Vec<_> =
            changes.iter().map(|change| (change.time.as_secs(), change.is_start)).collect();
        assert_eq!(times, [(1, true), (4, true), (4, false), (4, false)]);
    }
}
