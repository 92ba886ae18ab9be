//! The faults of the benchmark. Each begins while nn1 is active.

use std::thread::sleep;
use std::time::{Duration, Instant};

use anyhow::Result;
use rustix::process::Signal;

use super::cluster::SupervisedCluster;
use crate::cluster::UserProcess::{Controller, JournalNode, NameNode, ZooKeeper};
use crate::cluster::{NAMENODES, QUORUM};
use crate::lab::PacketFilter;

const ACTIVE: &str = NAMENODES[0];

/// The ports of a JournalNode.
const JOURNAL_PORTS: [u16; 2] = [8485, 8480];

/// The time between the restarts of two JournalNodes.
const RESTART_INTERVAL: Duration = Duration::from_secs(5);

/// The shortest time from the start of a shutdown until the host's network is gone.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(3);

/// Longer than any controller needs to fence a hung NameNode.
const HANG_TIMEOUT: Duration = Duration::from_secs(180);

pub(super) const TICK_INTERVAL: Duration = Duration::from_millis(100);

/// A fault on the active NameNode's side.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outage {
    /// `kill -9` of the NameNode.
    Crash,
    /// `hdfs haadmin -failover`.
    PlannedFailover,
    /// `kill -9` of the controller.
    ControllerCrash,
    /// SIGSTOP of the NameNode.
    Hang,
    /// Each JournalNode is stopped and started, without a check or a roll.
    JournalNodeRestarts,
    /// The ports of two JournalNodes drop all packets for 60 s.
    JournalOutage,
    /// Two of three ZooKeeper servers are down for 60 s.
    ZooKeeperOutage,
    /// The host's link is down for 60 s.
    Partition,
    /// The host shuts down, and is back after 120 s.
    Reboot,
    /// The host has no power for 300 s.
    PowerLoss,
    /// Like `JournalOutage`, for 180 s.
    LongJournalOutage,
    /// For 120 s, the host reaches only its clients.
    ClientsOnly,
}

impl Outage {
    /// All faults, in the order of the report.
    pub const ALL: [Self; 12] = [
        Self::Crash,
        Self::PlannedFailover,
        Self::ControllerCrash,
        Self::Hang,
        Self::JournalNodeRestarts,
        Self::JournalOutage,
        Self::ZooKeeperOutage,
        Self::Partition,
        Self::Reboot,
        Self::PowerLoss,
        Self::LongJournalOutage,
        Self::ClientsOnly,
    ];

    /// Returns the name on the command line.
    pub fn name(self) -> &'static str {
        self.texts().0
    }

    pub(super) fn title(self) -> &'static str {
        self.texts().1
    }

    fn texts(self) -> (&'static str, &'static str) {
        match self {
            Self::Crash => ("crash", "`kill -9` of the NameNode"),
            Self::PlannedFailover => ("planned", "a planned failover"),
            Self::ControllerCrash => ("controller", "`kill -9` of its controller"),
            Self::Hang => ("hang", "the NameNode hangs"),
            Self::JournalNodeRestarts => ("restarts", "the JournalNodes restart in turn"),
            Self::JournalOutage => ("journal", "two JournalNodes are partitioned for 60 s"),
            Self::ZooKeeperOutage => ("zookeeper", "ZooKeeper has no quorum for 60 s"),
            Self::Partition => ("partition", "the host is partitioned for 60 s"),
            Self::Reboot => ("reboot", "the host reboots in 120 s"),
            Self::PowerLoss => ("power", "the host has no power for 300 s"),
            Self::LongJournalOutage => {
                ("long-journal", "two JournalNodes are partitioned for 180 s")
            }
            Self::ClientsOnly => ("clients-only", "the host reaches only its clients for 120 s"),
        }
    }

    /// Returns the pause that no controller can avoid without shorter timeouts: the outage of the
    /// journal, Hadoop's timeouts for a hang, and a configured client's timeout for a silent host.
    /// Returns `None` for a fault that does not count towards the sum of the avoidable pauses.
    pub(super) fn unavoidable_pause(self) -> Option<Duration> {
        Some(Duration::from_secs(match self {
            Self::JournalOutage => 60,
            Self::Hang => 50,
            Self::Partition => 60,
            Self::PowerLoss => 120,
            Self::LongJournalOutage | Self::ClientsOnly => return None,
            _ => 0,
        }))
    }

    /// Whether the pause depends on the CPU, and not on timeouts.
    pub(super) fn is_short(self) -> bool {
        matches!(
            self,
            Self::Crash | Self::PlannedFailover | Self::ControllerCrash | Self::JournalNodeRestarts
        )
    }

    pub(super) fn takes_minutes(self) -> bool {
        matches!(self, Self::Reboot | Self::PowerLoss | Self::LongJournalOutage)
    }

    /// Whether the fault ends with the return of the NameNode's host.
    pub(super) fn loses_host(self) -> bool {
        matches!(self, Self::Partition | Self::Reboot | Self::PowerLoss | Self::ClientsOnly)
    }

    /// Causes the fault, and returns when it has ended.
    pub(super) fn inflict(self, cluster: &mut SupervisedCluster) -> Result<()> {
        let begun = Instant::now();
        let until = |seconds| begun + Duration::from_secs(seconds);
        match self {
            Self::Crash => cluster.hosts.kill(ACTIVE, NameNode),
            Self::PlannedFailover => cluster.hosts.client().fail_over("nn1", "nn2"),
            Self::ControllerCrash => {
                cluster.hosts.kill(ACTIVE, Controller)?;
                // The controller's session expires meanwhile.
                supervise_until(cluster, until(15))
            }
            Self::Hang => {
                cluster.hosts.signal(ACTIVE, NameNode, Signal::STOP)?;
                while cluster.hosts.is_running(ACTIVE, NameNode)? && begun.elapsed() < HANG_TIMEOUT
                {
                    sleep(TICK_INTERVAL);
                }
                Ok(())
            }
            Self::JournalNodeRestarts => QUORUM.into_iter().try_for_each(|host| {
                cluster.hosts.end(host, JournalNode)?;
                cluster.start_process(host, JournalNode)?;
                cluster.hosts.await_journalnode(host)?;
                supervise_until(cluster, Instant::now() + RESTART_INTERVAL)
            }),
            Self::JournalOutage => partition_journalnodes(cluster, until(60)),
            Self::LongJournalOutage => partition_journalnodes(cluster, until(180)),
            Self::ZooKeeperOutage => {
                QUORUM[..2].iter().try_for_each(|host| cluster.hosts.kill(host, ZooKeeper))?;
                supervise_until(cluster, until(60))?;
                QUORUM[..2].iter().try_for_each(|host| cluster.start_process(host, ZooKeeper))?;
                // The controllers react once ZooKeeper is back, and has expired the old sessions.
                supervise_until(cluster, until(90))
            }
            Self::Partition => {
                cluster.hosts.lab.cut(ACTIVE)?;
                supervise_until(cluster, until(60))?;
                cluster.hosts.lab.heal(ACTIVE)
            }
            Self::Reboot => {
                [Controller, NameNode, ZooKeeper]
                    .into_iter()
                    .try_for_each(|process| cluster.hosts.end(ACTIVE, process))?;
                cluster.stopped_host = Some(ACTIVE);
                supervise_until(cluster, begun + SHUTDOWN_TIMEOUT)?;
                switch_off(cluster, until(120))
            }
            Self::PowerLoss => switch_off(cluster, until(300)),
            Self::ClientsOnly => {
                let others = || QUORUM.into_iter().chain([NAMENODES[1]]);
                let lab = &cluster.hosts.lab;
                others()
                    .try_for_each(|other| lab.lose(ACTIVE, other).and(lab.lose(other, ACTIVE)))?;
                supervise_until(cluster, until(120))?;
                others().chain([ACTIVE]).try_for_each(|host| cluster.hosts.lab.deliver(host))
            }
        }
    }
}

fn supervise_until(cluster: &mut SupervisedCluster, end: Instant) -> Result<()> {
    while Instant::now() < end {
        cluster.supervise()?;
        sleep(TICK_INTERVAL.min(end.saturating_duration_since(Instant::now())));
    }
    Ok(())
}

fn switch_off(cluster: &mut SupervisedCluster, end: Instant) -> Result<()> {
    cluster.stopped_host = Some(ACTIVE);
    cluster.hosts.lab.power_off(ACTIVE)?;
    supervise_until(cluster, end)?;
    cluster.boot(ACTIVE)
}

fn partition_journalnodes(cluster: &mut SupervisedCluster, end: Instant) -> Result<()> {
    let (lab, mut filter) = (&cluster.hosts.lab, PacketFilter::default());
    for node in &QUORUM[..2] {
        for from in NAMENODES.into_iter().chain([QUORUM[2]]) {
            for port in JOURNAL_PORTS {
                filter.drop_packets(lab.host(from)?, lab.host(node)?, Some(port))?;
            }
        }
    }
    supervise_until(cluster, end)?;
    filter.remove()
}
