//! The ZooKeeper servers, and the choice of their leader.

use std::cell::RefCell;
use std::time::Duration;

use failover::types::ActiveNode;
use failover::zookeeper::ledger::History;
use hadoop_ipc::net::listen;
use test_support::fault::{Fault, Outage, Role, Server};
use test_support::zookeeper::SimulatedEnsemble;

use super::unit::Unit;
use crate::ha::kernel::{self, Clock, Freeze};
use crate::ha::topology::{
    BREADCRUMB_ZNODE, HISTORY_ZNODE, LOCK_ZNODE, PARENT_ZNODE, ZOOKEEPER_PORT, any_address,
    namenode_host, quorum_host, role_of,
};
use crate::hosts::NODES;

/// ZooKeeper's default `tickTime`.
const TICK: Duration = Duration::from_secs(2);

thread_local! {
    static ENSEMBLE: RefCell<Option<SimulatedEnsemble>> = RefCell::default();
}

fn ensemble() -> SimulatedEnsemble {
    ENSEMBLE.with_borrow(Clone::clone).expect("the cluster has an ensemble")
}

/// Creates the formatted ensemble of a run. [`Servers::supervise`] starts its servers.
pub(in crate::ha) fn create() -> SimulatedEnsemble {
    ENSEMBLE.set(Some(SimulatedEnsemble::new(TICK)));
    format();
    tokio::spawn(ensemble().lead());
    ensemble()
}

pub(in crate::ha) fn format() {
    ensemble().put(PARENT_ZNODE, b"");
}

pub(in crate::ha) fn lose_data() {
    let hosts = Role::ALL.map(namenode_host);
    hosts.into_iter().for_each(|host| ensemble().disconnect(host));
    hosts.into_iter().for_each(|host| ensemble().expire_sessions_of(host));
    ensemble().remove(PARENT_ZNODE);
}

pub(in crate::ha) fn lock_holder() -> Option<Role> {
    ensemble().owner(LOCK_ZNODE).and_then(role_of)
}

/// Returns the NameNode that the breadcrumb names.
pub(in crate::ha) fn breadcrumb() -> Option<Role> {
    let node = ActiveNode::decode(&ensemble().data(BREADCRUMB_ZNODE)?).ok()?;
    role_of(node.hostname.parse().ok()?)
}

/// Returns the longest outage in the failover history.
pub(in crate::ha) fn longest_recorded_outage() -> Option<Duration> {
    let history = History::read(&ensemble().data(HISTORY_ZNODE)?).latest_first();
    history.iter().map(|record| Duration::from_millis(record.phases.total_ms)).max()
}

pub(super) fn allows_promotion_of(role: Role) -> bool {
    lock_holder() == Some(role) && breadcrumb() == Some(role)
}

#[derive(Default)]
pub(in crate::ha) struct Servers {
    units: [Unit; NODES],
    leader: Option<usize>,
}

impl Servers {
    pub(in crate::ha) fn is_alive(&self, index: usize) -> bool {
        self.units[index].alive().is_some()
    }

    /// Starts and kills the servers, as the current faults require.
    pub(in crate::ha) fn supervise(&mut self, faults: &[Fault]) {
        let is_frozen = faults.contains(&Fault::ZooKeeperDown(Outage::Frozen));
        for (index, unit) in self.units.iter_mut().enumerate() {
            let is_down = faults.contains(&Fault::ZooKeeperDown(Outage::Killed))
                || faults.contains(&Fault::ZooKeeperServerDown(index));
            if is_down {
                unit.kill();
            }
            unit.supervise(!is_down, || {
                kernel::start(quorum_host(index), format!("zk{}", index + 1), async {
                    let listener = listen(any_address(ZOOKEEPER_PORT), 1, true);
                    ensemble().serve(listener.expect("ZooKeeper's port is free")).await;
                })
            });
            unit.set_frozen(Freeze::Signal, is_frozen);
        }
        ensemble().set_frozen(is_frozen);
        ensemble().set_sync_duration(kernel::delay_of(Server::ZooKeeperDisks));
        let alive: Vec<usize> = (0..NODES).filter(|index| self.is_alive(*index)).collect();
        self.leader = self.leader.filter(|it| alive.contains(it) && alive.len() > NODES / 2);
        if self.leader.is_none() && alive.len() > NODES / 2 && !is_frozen {
            let leader = *self.leader.insert(kernel::choose(|seed| seed.pick(&alive)));
            ensemble().elect_leader(Clock::of(quorum_host(leader)).offset);
        }
        ensemble().set_quorum(self.leader.is_some());
    }
}
