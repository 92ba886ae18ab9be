//! Samples the true state of the cluster for the checks.

use std::time::Duration;

use test_support::fault::{Fault, Role, Setting};
use tokio::time::Instant;

use super::Cluster;
use crate::ha::hosts::{namenode, zookeeper};
use crate::ha::kernel;
use crate::ha::record::{HostState, Sample, Service};
use crate::ha::topology::{
    LOCK_ZNODE, NAMENODE_PORT, PARENT_ZNODE, ZOOKEEPER_PORT, candidate_znode, namenode_host,
    quorum_host,
};
use crate::hosts::{NODES, RPC_PORT};

impl Cluster<'_> {
    pub(in crate::ha) fn sample(&self, at: Duration) -> Sample {
        let mut sample = Sample {
            at,
            services: [Service::Down; 3],
            hosts: [HostState::default(); 3],
            lock_holder: zookeeper::lock_holder(),
            breadcrumb: zookeeper::breadcrumb(),
            is_formatted: self.ensemble.data(PARENT_ZNODE).is_some(),
            lacks_watch: [false; 3],
        };
        let watchers = self.ensemble.watchers(LOCK_ZNODE);
        for &role in self.schedule.roles() {
            let mut host = self.host_state(role);
            if let Some(process) = self.namenode(role)
                && let Some(namenode) = namenode::in_process(process)
            {
                sample.services[role as usize] = namenode.service(process);
                host.health = namenode.health(process);
                host.disk_wait = namenode.disk_wait();
                host.is_in_safe_mode = namenode.is_in_safe_mode();
                host.is_observer = namenode.is_observer();
                host.accepts_promotion = namenode.accepts_promotion();
            }
            host.watches_lock = watchers.contains(&namenode_host(role));
            sample.hosts[role as usize] = host;
            sample.lacks_watch[role as usize] = host.controller.is_some()
                && !host.watches_lock
                && self.ensemble.lost_notifications(namenode_host(role)) == 0
                && self.ensemble.owner(&candidate_znode(role)).is_some();
        }
        sample
    }

    /// Returns the state of a host, as if its NameNode were down.
    fn host_state(&self, role: Role) -> HostState {
        let now = Instant::now();
        let reaches = |host, port| kernel::has_route(namenode_host(role), (host, port).into(), now);
        let reaches_server =
            |index| self.zookeeper.is_alive(index) && reaches(quorum_host(index), ZOOKEEPER_PORT);
        let reaches_node =
            |it: &usize| self.journalnodes[*it].is_running() && reaches(quorum_host(*it), RPC_PORT);
        let controller = self.host(role).controller.process.filter(|it| kernel::is_running(*it));
        HostState {
            is_up: self.is_up(role),
            accepts_demotion: !self.has(Fault::DemotionFails(role))
                && !self.has(Fault::NameNodeDiskStalled(role)),
            is_killable: self.schedule.fencing.can_kill(self.host(role).sshd.alive().is_some()),
            controller,
            runs_zkfc_rs: controller.is_some()
                && self.is_up(role)
                && !self.is_controller_stopped(role)
                && !self.has(Fault::HadoopController(role)),
            supports_leases: !self.has(Fault::Reconfigured(role, Setting::NoSelfFencing))
                && !self.has(Fault::Reconfigured(role, Setting::NoThirdNameNode))
                && !self.has(Fault::Renamed(role)),
            reaches_zookeeper: self.ensemble.is_serving() && (0..NODES).any(reaches_server),
            reaches_journal: (0..NODES).filter(reaches_node).count() > NODES / 2,
            reaches_host: Role::ALL.map(|other| reaches(namenode_host(other), NAMENODE_PORT)),
            ..HostState::default()
        }
    }
}
