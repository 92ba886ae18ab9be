//! Restarts the processes that have exited, as systemd does.

use anyhow::Result;
use test_support::fault::Fault;

use super::Testbed;
use crate::cluster::{NAMENODES, QUORUM, UserProcess, ZOOKEEPERS};
use crate::hadoop::FailoverControllerKind;

const NAMESERVICE: &str = "nsd1907";

impl Testbed {
    /// Starts the processes that no fault keeps down, except for lost NameNodes.
    pub(super) fn restart_processes(&mut self) -> Result<()> {
        for host in ZOOKEEPERS {
            if self.needs_restart(host, UserProcess::ZooKeeper)? {
                self.hosts.start(host, UserProcess::ZooKeeper)?;
            }
        }
        for (index, host) in QUORUM.into_iter().enumerate() {
            if self.needs_restart(host, UserProcess::JournalNode)? {
                self.hosts.start_journalnode_of(self.daemons.journalnode_kinds()[index], host)?;
            }
        }
        for host in NAMENODES {
            if self.needs_restart(host, UserProcess::NameNode)?
                && self.faults.killed_namenodes.remove(host)
            {
                self.hosts.start_namenode(host)?;
            }
            if self.needs_restart(host, UserProcess::Controller)? {
                self.start_controller(host)?;
            }
        }
        Ok(())
    }

    /// Records the NameNodes that have exited although the schedule did not kill them.
    pub(super) fn record_lost_namenodes(&mut self) -> Result<()> {
        let mut dead = self.dead_namenodes()?;
        dead.retain(|host| !self.faults.killed_namenodes.contains(host));
        self.faults.lost_namenodes.extend(dead);
        Ok(())
    }

    fn needs_restart(&mut self, host: &'static str, process: UserProcess) -> Result<bool> {
        let stops = |fault: &Fault| self.processes_stopped_by(*fault).contains(&(host, process));
        Ok(!self.faults.current.iter().any(stops) && !self.hosts.is_running(host, process)?)
    }

    /// Starts a controller with the implementation and the settings that the current faults select.
    fn start_controller(&mut self, host: &'static str) -> Result<()> {
        let (mut kind, mut args) = (self.daemons.controller_kind(), Vec::new());
        for fault in &self.faults.current {
            match *fault {
                Fault::HadoopController(role) if self.host(role) == host => {
                    kind = FailoverControllerKind::Java;
                }
                Fault::Reconfigured(role, setting) if self.host(role) == host => {
                    let (key, value) = setting.property(NAMESERVICE);
                    args.extend(["-D".to_owned(), format!("{key}={value}")]);
                }
                _ => {}
            }
        }
        self.controller_kinds.insert(host, kind);
        self.hosts.start_controller_with(host, kind, &args)
    }
}
