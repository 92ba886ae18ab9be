//! The processes of the cluster. Like systemd, the cluster restarts a controller or a JournalNode
//! that has exited. A NameNode is started again only if the schedule has stopped it.

mod sampling;

use std::time::Duration;

use failover::daemon::Exit;
use hadoop_process::task::simulated::Scheduled;
use test_support::fault::{Fault, JournalEvent, Outage, Role, Shutdown};
use test_support::schedule::Schedule;
use test_support::zookeeper::SimulatedEnsemble;
use tokio::sync::watch;
use tokio::time::sleep;

use super::hosts::journal_host::JournalHost;
use super::hosts::namenode::{self, Conditions};
use super::hosts::unit::Unit;
use super::hosts::{controller, operator, ssh, zookeeper};
use super::kernel::{self, Freeze, ProcessId};
use super::record::Event;
use super::reference;
use super::topology::{self, BREADCRUMB_ZNODE, Daemons, LOCK_ZNODE, NAMESERVICE, namenode_host};
use crate::hosts::NODES;

#[derive(Clone, Copy, Default)]
struct NameNodeHost {
    namenode: Unit,
    /// Whether the NameNode starts as soon as no fault keeps it down.
    is_start_pending: bool,
    controller: Unit,
    sshd: Unit,
}

pub(super) struct Cluster<'a> {
    schedule: &'a Schedule,
    /// `None` for a cluster with manual failover, which runs neither ZooKeeper nor sshd.
    controllers: Option<Daemons>,
    /// Whether the standbys read the journal.
    has_tailers: bool,
    pub(super) ensemble: SimulatedEnsemble,
    namenode_hosts: [NameNodeHost; 3],
    journalnodes: Vec<JournalHost>,
    zookeeper: zookeeper::Servers,
    wants_pause: watch::Sender<bool>,
    /// The faults that are in effect.
    faults: Vec<Fault>,
    /// The length of a transition to active, which is zero while the cluster is being set up.
    pub(super) transition_duration: Duration,
    pub(super) demotion_duration: Duration,
}

impl<'a> Cluster<'a> {
    /// Starts the NameNodes. [`Cluster::supervise`] starts the other processes.
    pub(super) fn new(schedule: &'a Schedule, daemons: Daemons) -> Self {
        Self::with_daemons(schedule, Some(daemons), None)
    }

    /// Like [`Cluster::new`], with standbys that tail and JournalNodes that run their restart
    /// logic.
    pub(super) fn for_restarts(schedule: &'a Schedule, journalnodes: Daemons) -> Self {
        let controllers = schedule.has_controllers.then_some(Daemons::Shipped);
        Self::with_daemons(schedule, controllers, Some(journalnodes))
    }

    fn with_daemons(
        schedule: &'a Schedule,
        controllers: Option<Daemons>,
        restarts: Option<Daemons>,
    ) -> Self {
        let ensemble = zookeeper::create();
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
            journalnodes: (0..NODES)
                .map(|index| JournalHost::new(index, schedule, restarts))
                .collect(),
            zookeeper: zookeeper::Servers::default(),
            wants_pause: operator::start_pausing(topology::site(schedule, Role::Active)),
            faults: Vec::new(),
            transition_duration: Duration::ZERO,
            demotion_duration: Duration::ZERO,
        }
    }

    pub(super) fn journalnode(&self, index: usize) -> &JournalHost {
        &self.journalnodes[index]
    }

    pub(super) fn namenode(&self, role: Role) -> Option<ProcessId> {
        self.host(role).namenode.alive()
    }

    pub(super) fn kill_sshd(&self, role: Role) {
        self.host(role).sshd.kill();
    }

    pub(super) fn kill_namenode(&self, role: Role) {
        self.host(role).namenode.kill();
    }

    /// Begins a fault. Call [`Cluster::supervise`] afterwards.
    pub(super) fn begin(&mut self, fault: Fault) {
        use Fault::*;
        self.faults.push(fault);
        match fault {
            ZooKeeperDataLost => zookeeper::lose_data(),
            SessionExpired(role) => self.ensemble.expire_sessions_of(namenode_host(role)),
            FalseExpiry(role) => self.ensemble.report_expiry_to(namenode_host(role)),
            Reconnection(role) => self.ensemble.disconnect(namenode_host(role)),
            JournalNodesDown(Outage::Killed) => {
                self.journalnodes.iter().for_each(JournalHost::kill)
            }
            JournalNodeDown(index, Shutdown::Stop) => self.journalnodes[index].terminate(),
            JournalNodeDown(index, _) => self.journalnodes[index].kill(),
            ControllerDown(role, Shutdown::Crash) => self.host(role).controller.kill(),
            ControllerDown(role, Shutdown::Stop) => self.signal_controller(role, Exit::Terminated),
            ControllerDown(role, Shutdown::Reload) => self.signal_controller(role, Exit::Replaced),
            NameNodeDown(role) => self.kill_namenode(role),
            ActiveKilled => self.kill_namenode(Role::Active),
            SshDown(role) => self.kill_sshd(role),
            FailoverTo(_) if self.controllers.is_none() => {}
            FailoverTo(role) => operator::fail_over_to(role),
            ManualDemotion(role) => self.demote(role),
            // The restart simulation sends its rolls over the network.
            Journal(JournalEvent::Roll) if !self.has_tailers => self.roll(),
            FencingConfirmed => self.confirm_fencing(),
            PowerLoss(role) => kernel::power_off(namenode_host(role)),
            HostShutdown(role) => self.terminate_services(role),
            ResponseLost(_) | NotificationLost(_) | ControllerFrozen(_) | GcPause(_)
            | NameNodeFrozen(_) | Reconfigured(..) | Renamed(_) | HadoopController(_)
            | Observer(_) | Paused => self.toggle(fault),
            // `supervise` applies these conditions for as long as they last.
            ZooKeeperDown(_)
            | ZooKeeperServerDown(_)
            | JournalNodesDown(Outage::Frozen)
            | JournalNodeFrozen(_)
            | NameNodeBusy(_)
            | NameNodeUnhealthy(_)
            | NameNodeDiskStalled(_)
            | PromotionFails(_)
            | PromotionHangs(_)
            | Containerized(_)
            | DemotionFails(_)
            | SafeMode(_)
            | Journal(_) => {}
            Machine(_) => unreachable!("the command line refuses such a schedule"),
            // `kernel::Routes` applies the faults of the network, and knows the delays.
            Partitioned(..) | SlowNetwork(_) | Slow(..) => {}
        }
    }

    pub(super) fn end(&mut self, fault: Fault) {
        if matches!(fault, Fault::Renamed(_)) {
            return;
        }
        if let Some(index) = self.faults.iter().position(|current| *current == fault) {
            self.faults.remove(index);
        }
        match fault {
            Fault::NameNodeDown(role) | Fault::PowerLoss(role) | Fault::HostShutdown(role) => {
                self.namenode_hosts[role as usize].is_start_pending = true;
            }
            Fault::Journal(JournalEvent::DiskReverted(index)) => {
                self.journalnodes[index].revert_disk()
            }
            Fault::ZooKeeperDataLost => zookeeper::format(),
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
            Fault::Observer(role) => {
                if let Some(namenode) = self.namenode(role).and_then(namenode::in_process) {
                    namenode.set_observer(is_on);
                }
            }
            Fault::Reconfigured(role, _) | Fault::Renamed(role) => {
                self.signal_controller(role, Exit::Replaced)
            }
            Fault::HadoopController(role) => self.signal_controller(role, Exit::Terminated),
            Fault::Paused if *self.wants_pause.borrow() != is_on => {
                self.wants_pause.send_replace(is_on);
            }
            _ => {}
        }
    }

    fn demote(&self, role: Role) {
        let process = self.namenode(role);
        if let Some(namenode) = process.and_then(namenode::in_process) {
            let cause = Some(Event::DemotedByOperator(role));
            tokio::spawn(Scheduled::new(process, namenode.demote_for(cause)));
        }
    }

    fn roll(&self) {
        for process in Role::ALL.into_iter().filter_map(|role| self.namenode(role)) {
            if let Some(namenode) = namenode::in_process(process) {
                tokio::spawn(Scheduled::new(Some(process), namenode.roll(None)));
            }
        }
    }

    fn confirm_fencing(&self) {
        if let Some(role) = zookeeper::breadcrumb().filter(|role| self.namenode(*role).is_none())
            && let Some(breadcrumb) = self.ensemble.znode(BREADCRUMB_ZNODE)
        {
            operator::confirm_fenced(topology::site(self.schedule, role), role, &breadcrumb);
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

    fn is_up(&self, role: Role) -> bool {
        !self.has(Fault::PowerLoss(role)) && !self.has(Fault::HostShutdown(role))
    }

    fn is_controller_stopped(&self, role: Role) -> bool {
        self.faults.iter().any(|it| matches!(it, Fault::ControllerDown(down, _) if *down == role))
    }

    fn has(&self, fault: Fault) -> bool {
        self.faults.contains(&fault)
    }

    /// Starts the processes that should be running, and applies the conditions of the current
    /// faults.
    pub(super) fn supervise(&mut self) {
        if self.controllers.is_some() {
            self.zookeeper.supervise(&self.faults);
        }
        self.journalnodes.iter_mut().for_each(|host| host.supervise(&self.faults));
        self.schedule.roles().iter().for_each(|role| self.supervise_namenode_host(*role));
    }

    fn supervise_namenode_host(&mut self, role: Role) {
        let mut host = *self.host(role);
        let is_up = self.is_up(role);
        let is_controlled = is_up && self.controllers.is_some();
        host.sshd.supervise(is_controlled && !self.has(Fault::SshDown(role)), || {
            kernel::start(namenode_host(role), "sshd".to_owned(), ssh::run_sshd())
        });
        controller::set_containerized(role, self.has(Fault::Containerized(role)));
        if self.has(Fault::Containerized(role)) && host.controller.alive().is_none() {
            host.controller.process.into_iter().for_each(controller::kill_watchdog_of);
        }
        let is_stopped = self.is_controller_stopped(role);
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
                has_writing_client: self.schedule.is_busy && self.schedule.clients.is_none(),
                has_synchronous_log: self.schedule.is_hadoop_2,
                has_service_port: self.schedule.has_service_port,
                has_stalled_disk: self.has(Fault::NameNodeDiskStalled(role)),
                transition_duration: self.transition_duration,
                demotion_duration: self.demotion_duration,
                is_overloaded: self.has(Fault::NameNodeBusy(role)),
                is_unhealthy: self.has(Fault::NameNodeUnhealthy(role)),
                is_in_safe_mode: self.has(Fault::SafeMode(role)),
                rejects_promotion: self.has(Fault::PromotionFails(role)),
                hangs_in_promotion: self.has(Fault::PromotionHangs(role)),
                rejects_demotion: self.has(Fault::DemotionFails(role)),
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
        let mut conf = match self.has(Fault::Renamed(role)) {
            true => topology::renamed_site(self.schedule, role),
            false => topology::site(self.schedule, role),
        };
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
            true => reference::start(role, conf, !self.schedule.is_hadoop_2),
            false => controller::start(role, conf),
        }
    }
}
