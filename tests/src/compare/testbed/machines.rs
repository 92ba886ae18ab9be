//! The faults of a machine's network, clock and disk.

use std::time::Duration;

use anyhow::Result;
use rustix::process::Signal;
use test_support::fault::{Fault, Host, Jump, MachineFault};

use super::Testbed;
use crate::cluster::{HostClock, JournalDisk, QUORUM, Restart, UserProcess};
use crate::hadoop::JournalNodeKind;
use crate::lab::{LabHost, PacketFilter};
use crate::process::wait_until;

/// The loss rate of a lossy link. With more, TCP connections break; with less, few calls are
/// affected.
const LOST_PERCENT: u32 = 15;

const JUMP_SECONDS: i64 = 3600;

/// The timeout for a restarted JournalNode to be in sync. The node never gets in sync while
/// another fault blocks the writer.
const IN_SYNC_TIMEOUT: Duration = Duration::from_secs(25);

impl Testbed {
    pub(super) fn inject_into_machine(&mut self, fault: MachineFault) -> Result<()> {
        let mut filter = PacketFilter::default();
        match fault {
            MachineFault::Isolated(host) => {
                for (from, to) in self.links_of(host)? {
                    filter.drop_packets(from, to, None)?;
                }
            }
            MachineFault::PacketLoss(host) => {
                for (from, to) in self.links_of(host)? {
                    filter.drop_share(from, to, LOST_PERCENT)?;
                }
            }
            MachineFault::SlowQuorumHost(index) => {
                filter.delay_packets(self.machine(Host::Quorum(index))?, 0..200)?;
            }
            MachineFault::ClockJump(host, jump) => {
                let seconds = if jump == Jump::Forward { JUMP_SECONDS } else { -JUMP_SECONDS };
                HostClock::of(self.machine(host)?).set(seconds)?;
            }
            MachineFault::DiskFull(index) => {
                let process = self.hosts.pid(QUORUM[index], UserProcess::JournalNode)?;
                process.map_or(Ok(()), JournalDisk::fill)?;
            }
            MachineFault::DiskError(index) => {
                let process = self.hosts.pid(QUORUM[index], UserProcess::JournalNode)?;
                process.map_or(Ok(()), JournalDisk::abort)?;
            }
            MachineFault::JournalNodeReloaded(index) => self.reload_journalnode(index)?,
        }
        self.faults.filters.push((Fault::Machine(fault), filter));
        Ok(())
    }

    pub(super) fn heal_machine(&mut self, fault: MachineFault) -> Result<()> {
        self.remove_filters(Fault::Machine(fault))?;
        match fault {
            MachineFault::ClockJump(host, _) => HostClock::of(self.machine(host)?).set(0),
            // An operator restarts the node after repairing its disk.
            MachineFault::DiskFull(index) | MachineFault::DiskError(index) => {
                self.hosts.kill(QUORUM[index], UserProcess::JournalNode)
            }
            MachineFault::Isolated(_)
            | MachineFault::PacketLoss(_)
            | MachineFault::SlowQuorumHost(_)
            | MachineFault::JournalNodeReloaded(_) => Ok(()),
        }
    }

    fn machine(&self, host: Host) -> Result<&LabHost> {
        self.hosts.lab.host(match host {
            Host::NameNode(role) => self.host(role),
            Host::Quorum(index) => QUORUM[index],
        })
    }

    /// Returns both directions between a host and each other host.
    fn links_of(&self, host: Host) -> Result<Vec<(&LabHost, &LabHost)>> {
        let host = self.machine(host)?;
        let others = self.hosts.lab.hosts().iter().filter(|other| other.name() != host.name());
        Ok(others.flat_map(|other| [(host, other), (other, host)]).collect())
    }

    /// Returns when the next node may follow. A node that hands over stays in sync.
    fn reload_journalnode(&mut self, index: usize) -> Result<()> {
        let node = QUORUM[index];
        if !self.hosts.is_running(node, UserProcess::JournalNode)? {
            return Ok(());
        }
        // A suspended node exits only after it is resumed.
        self.hosts.signal(node, UserProcess::JournalNode, Signal::CONT)?;
        let restart = match self.daemons.journalnode_kinds()[index] {
            JournalNodeKind::Rust => self.hosts.restart(node, UserProcess::JournalNode)?,
            kind => {
                self.hosts.end(node, UserProcess::JournalNode)?;
                self.hosts.start_journalnode_of(kind, node)?;
                return self.hosts.await_listening(node);
            }
        };
        self.hosts.await_listening(node)?;
        let is_in_sync = || Ok(self.hosts.is_ready(node)?.then_some(()));
        if restart == Restart::Plain && wait_until("sync", IN_SYNC_TIMEOUT, is_in_sync).is_err() {
            println!("{node} is not in sync after {IN_SYNC_TIMEOUT:?}; continuing anyway");
        }
        Ok(())
    }
}
