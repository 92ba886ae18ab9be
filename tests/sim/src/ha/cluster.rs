//! The processes of the cluster. Like systemd, the cluster restarts a controller or a JournalNode
//! that has exited. A NameNode is started again only if the schedule has stopped it.

use std::time::Duration;

use failover::daemon::Exit;
use hadoop_ipc::net::listen;
use test_support::fault::{Fault, JournalEvent, Outage, Role, Shutdown};
use test_support::schedule::Schedule;
use test_support::zookeeper::SimulatedEnsemble;
use tokio::sync::watch;
use tokio::time::sleep;

use super::hosts::journal_host::JournalHost;
use super::hosts::namenode::{self, Conditions};
use super::hosts::unit::Unit;
use super::hosts::{controller, operator, ssh};
use super::kernel::{self, Freeze, ProcessId};
use super::record::{Sample, Service};
use super::reference;
use super::topology::{
    self, Daemons, LOCK_ZNODE, NAMESERVICE, PARENT_ZNODE, ZOOKEEPER_PORT, any_address,
    namenode_host, quorum_host, role_of,
};
use crate::hosts::NODES;

/// ZooKeeper's default `tickTime`.
const ZOOKEEPER_TICK: Duration = Duration::from_secs(2);

#[derive(Clone, Copy, Default)]
struct NameNodeHost {
    namenode: Unit,
    /// Whether the NameNode starts as soon as no fault keeps it down.
    is_start_pending: bool,
    controller: Unit,
    sshd: Unit,
}

struct QuorumHost {
    journalnode: JournalHost,
    zookeeper: Unit,
}

pub(super) struct Cluster<'a> {
    schedule: &'a Schedule,
    /// `None` for a cluster with manual failover, which runs neither ZooKeeper nor sshd.
    controllers: Option<Daemons>,
    /// Whether the standbys read the journal.
    has_tailers: bool,
    pub(super) ensemble: SimulatedEnsemble,
    namenode_hosts: [NameNodeHost; 3],
    quorum_hosts: Vec<QuorumHost>,
    wants_pause: watch::Sender<bool>,
    /// The faults that are in effect.
    faults: Vec<Fault>,
    /// The length of a transition to active, which is zero while the cluster is being set up.
    pub(super) transition_duration: Duration,
}

impl<'a> Cluster<'a> {
    /// Starts the NameNodes. [`Cluster::supervise`] starts the other processes.
    pub(super) fn new(schedule: &'a Schedule, daemons: Daemons) -> Self {
        Self::with_daemons(schedule, Some(daemons), None)
    }

    /// Like [`Cluster::new`], with standbys that tail and JournalNodes that run their restart logic.
    pub(super) fn for_restarts(schedule: &'a Schedule, journalnodes: Daemons) -> Self {
        let controllers = schedule.has_controllers.then_some(Daemons::Shipped);
        Self::with_daemons(schedule, controllers, Some(journalnodes))
    }

    fn with_daemons(
        schedule: &'a Schedule,
        controllers: Option<Daemons>,
        restarts: Option<Daemons>,
    ) -> Self {
        let ensemble = SimulatedEnsemble::new(ZOOKEEPER_TICK);
        ensemble.put(PARENT_ZNODE, b"");
        tokio::spawn(ensemble.clone().lead());
        let quorum_host = |index| QuorumHost {
            journalnode: JournalHost::new(index, schedule, restarts),
            zookeeper: Unit::default(),
        };
        let has_tailers = restarts.is_some();
        let mut namenode_hosts = [NameNodeHost::default(); 3];
        for role in schedule.roles() {
            let process = namenode::start(*role, true);
            if has_tailers {
                namenode::enable_tailer(process, schedule.tails_in_progress);
            }
            namenode_hosts[*role as usize].namenode.process = Some(process);
        }
        Self {
            schedule,
            controllers,
            has_tailers,
            ensemble,
            namenode_hosts,
            quorum_hosts: (0..NODES).map(quorum_host).collect(),
            wants_pause: operator::start_pausing(topology::site(schedule, Role::Active)),
            faults: Vec::new(),
            transition_duration: Duration::ZERO,
        }
    }

    pub(super) fn sample(&self, at: Duration) -> Sample {
        let service = |host: NameNodeHost| {
            let process = host.namenode.process?;
            Some(namenode::in_process(process)?.service(process))
        };
        let services = self.namenode_hosts.map(|host| service(host).unwrap_or(Service::Down));
        let watchers = self.ensemble.watchers(LOCK_ZNODE);
        let mut lacks_watch = [false; 3];
        for role in self.schedule.roles() {
            let host = namenode_host(*role);
            lacks_watch[*role as usize] = !watchers.contains(&host)
                && self.ensemble.lost_notifications(host) == 0
                && self.ensemble.owner(&topology::candidate_znode(*role)).is_some();
        }
        Sample {
            at,
            services,
            lacks_watch,
            lock_holder: self.ensemble.owner(LOCK_ZNODE).and_then(role_of),
        }
    }

    pub(super) fn journalnode(&self, index: usize) -> &JournalHost {
        &self.quorum_hosts[index].journalnode
    }

    pub(super) fn namenode(&self, role: Role) -> Option<ProcessId> {
        self.host(role).namenode.alive()
    }

    #[cfg(test)]
    pub(super) fn kill_sshd(&self, role: Role) {
        self.host(role).sshd.kill();
    }

    pub(super) fn kill_namenode(&self, role: Role) {
        self.host(role).namenode.kill();
    }

    pub(super) fn begin(&mut self, fault: Fault) {
        self.faults.push(fault);
        match fault {
            Fault::ZooKeeperDown(Outage::Killed) => {
                self.quorum_hosts.iter().for_each(|host| host.zookeeper.kill())
            }
            Fault::ZooKeeperServerDown(index) => self.quorum_hosts[index].zookeeper.kill(),
            Fault::SessionExpired(role) => self.ensemble.expire_sessions_of(namenode_host(role)),
            Fault::Reconnection(role) => self.ensemble.disconnect(namenode_host(role)),
            Fault::JournalNodesDown(Outage::Killed) => {
                self.quorum_hosts.iter().for_each(|host| host.journalnode.kill())
            }
            Fault::JournalNodeDown(index, Shutdown::Stop) => {
                self.quorum_hosts[index].journalnode.terminate()
            }
            Fault::JournalNodeDown(index, _) => self.quorum_hosts[index].journalnode.kill(),
            Fault::ControllerDown(role, Shutdown::Crash) => self.host(role).controller.kill(),
            Fault::ControllerDown(role, Shutdown::Stop) => {
                self.signal_controller(role, Exit::Terminated)
            }
            Fault::ControllerDown(role, Shutdown::Reload) => {
                self.signal_controller(role, Exit::Replaced)
            }
            Fault::NameNodeDown(role) => self.kill_namenode(role),
            Fault::ActiveKilled => self.kill_namenode(Role::Active),
            Fault::FailoverTo(role) if self.controllers.is_some() => operator::fail_over_to(role),
            Fault::PowerLoss(role) => kernel::power_off(namenode_host(role)),
            Fault::HostShutdown(role) => self.terminate_services(role),
            _ => self.toggle(fault),
        }
    }

    pub(super) fn end(&mut self, fault: Fault) {
        if let Some(index) = self.faults.iter().position(|current| *current == fault) {
            self.faults.remove(index);
        }
        match fault {
            Fault::NameNodeDown(role) | Fault::PowerLoss(role) | Fault::HostShutdown(role) => {
                self.namenode_hosts[role as usize].is_start_pending = true;
            }
            Fault::Journal(JournalEvent::DiskReverted(index)) => {
                self.quorum_hosts[index].journalnode.revert_disk()
            }
            _ => self.toggle(fault),
        }
    }

    /// Applies the beginning or the end of a fault that is switched on and off in the same way.
    fn toggle(&self, fault: Fault) {
        let is_on = self.has(fault);
        match fault {
            Fault::ResponseLost(role) => {
                self.ensemble.lose_next_write_response(namenode_host(role), is_on)
            }
            Fault::NotificationLost(role) => {
                self.ensemble.lose_next_notification(namenode_host(role), LOCK_ZNODE, is_on)
            }
            Fault::ControllerFrozen(role) => {
                self.host(role).controller.set_frozen(Freeze::Signal, is_on)
            }
            Fault::GcPause(role) => self.host(role).namenode.set_frozen(Freeze::Safepoint, is_on),
            Fault::NameNodeFrozen(role) => {
                self.host(role).namenode.set_frozen(Freeze::Signal, is_on)
            }
            Fault::Reconfigured(role, _) => self.signal_controller(role, Exit::Replaced),
            Fault::HadoopController(role) => self.signal_controller(role, Exit::Terminated),
            Fault::Paused if *self.wants_pause.borrow() != is_on => {
                self.wants_pause.send_replace(is_on);
            }
            _ => {}
        }
    }

    fn terminate_services(&self, role: Role) {
        self.host(role).sshd.kill();
        self.signal_controller(role, Exit::Terminated);
        let Some(namenode) = self.host(role).namenode.alive() else { return };
        // The JVM keeps serving while its shutdown hooks run.
        let longest_ms = kernel::choose(|seed| seed.pick(&[5, 50, 1000]));
        let hooks = kernel::choose(|seed| seed.millis(0, longest_ms));
        tokio::spawn(async move {
            sleep(hooks).await;
            if kernel::is_running(namenode) {
                kernel::kill(namenode);
            }
        });
    }

    fn signal_controller(&self, role: Role, signal: Exit) {
        if let Some(process) = self.host(role).controller.alive() {
            controller::signal(process, signal);
        }
    }

    fn host(&self, role: Role) -> &NameNodeHost {
        &self.namenode_hosts[role as usize]
    }

    fn has(&self, fault: Fault) -> bool {
        self.faults.contains(&fault)
    }

    /// Starts the processes that should be running, and applies the conditions of the current faults.
    pub(super) fn supervise(&mut self) {
        (0..NODES).for_each(|index| self.supervise_quorum_host(index));
        let servers = self.quorum_hosts.iter().filter_map(|host| host.zookeeper.alive());
        self.ensemble
            .set_quorum(servers.filter(|server| kernel::is_running(*server)).count() > NODES / 2);
        self.schedule.roles().iter().for_each(|role| self.supervise_namenode_host(*role));
    }

    fn supervise_quorum_host(&mut self, index: usize) {
        let has = |fault| self.faults.contains(&fault);
        let QuorumHost { journalnode, zookeeper } = &mut self.quorum_hosts[index];
        let is_down =
            has(Fault::ZooKeeperDown(Outage::Killed)) || has(Fault::ZooKeeperServerDown(index));
        zookeeper.supervise(self.controllers.is_some() && !is_down, || {
            let ensemble = self.ensemble.clone();
            kernel::start(quorum_host(index), format!("zk{}", index + 1), async move {
                let listener = listen(any_address(ZOOKEEPER_PORT), 1, true);
                ensemble.serve(listener.expect("ZooKeeper's port is free")).await;
            })
        });
        zookeeper.set_frozen(Freeze::Signal, has(Fault::ZooKeeperDown(Outage::Frozen)));
        journalnode.supervise(&self.faults);
    }

    fn supervise_namenode_host(&mut self, role: Role) {
        let mut host = *self.host(role);
        let is_up = !self.has(Fault::PowerLoss(role)) && !self.has(Fault::HostShutdown(role));
        let is_controlled = is_up && self.controllers.is_some();
        host.sshd.supervise(is_controlled, || {
            kernel::start(namenode_host(role), "sshd".to_owned(), ssh::run_sshd())
        });
        let is_stopped = self
            .faults
            .iter()
            .any(|fault| matches!(fault, Fault::ControllerDown(down, _) if *down == role));
        host.controller.supervise(is_controlled && !is_stopped, || self.start_controller(role));
        let is_wanted = is_up && host.is_start_pending && !self.has(Fault::NameNodeDown(role));
        host.namenode.supervise(is_wanted, || {
            let process = namenode::start(role, false);
            if self.has_tailers {
                namenode::enable_tailer(process, self.schedule.tails_in_progress);
            }
            process
        });
        if let Some(namenode) = host.namenode.process.and_then(namenode::in_process) {
            host.is_start_pending = false;
            namenode.set_conditions(Conditions {
                has_writing_client: self.schedule.is_busy,
                transition_duration: self.transition_duration,
                is_overloaded: self.has(Fault::NameNodeBusy(role)),
                is_unhealthy: self.has(Fault::NameNodeUnhealthy(role)),
                is_in_safe_mode: self.has(Fault::SafeMode(role)),
                is_terminating: !is_up,
                rejects_half_of_calls: self.has(Fault::Journal(JournalEvent::Backoff)),
                denied_nodes: std::array::from_fn(|node| {
                    self.has(Fault::Journal(JournalEvent::NotSuperuser(node)))
                }),
            });
        }
        self.namenode_hosts[role as usize] = host;
    }

    fn start_controller(&self, role: Role) -> ProcessId {
        let mut conf = topology::site(self.schedule, role);
        for fault in &self.faults {
            if let Fault::Reconfigured(changed, setting) = fault
                && *changed == role
            {
                let (key, value) = setting.property(NAMESERVICE);
                conf.set(&key, value, "simulation");
            }
        }
        match self.controllers == Some(Daemons::Reference)
            || self.has(Fault::HadoopController(role))
        {
            true => reference::start(role, conf),
            false => controller::start(role, conf),
        }
    }
}
