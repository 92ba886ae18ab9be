//! The cluster on which a scenario runs.

use std::sync::{Arc, LazyLock};

use failover::settings::ControllerSettings;
use failover::types::ActiveNode;
use failover::zookeeper::{ZooKeeperLock, ZooKeeperSession};
use test_support::fault::{Fault, Packets, Peers, Shutdown};
use test_support::schedule::{Schedule, TimedFault};
use test_support::zookeeper::{SimulatedEnsemble, ZnodeSnapshot};

use super::*;
use crate::ha::cluster::Cluster;
use crate::ha::hosts::{controller, ssh};
use crate::ha::kernel::Routes;
use crate::ha::topology::{BREADCRUMB_ZNODE, CONTROLLER_PORT, Daemons, LOCK_ZNODE, site};

static NO_FAULTS: LazyLock<Schedule> = LazyLock::new(Schedule::default);

/// Two standby NameNodes without controllers, ZooKeeper and the JournalNodes. Forced fencing fails
/// unless the scenario calls [`World::with_sshd`].
pub(super) struct World {
    pub(super) ensemble: SimulatedEnsemble,
    pub(super) nn1: NameNodeProcess,
    pub(super) nn2: NameNodeProcess,
    properties: Vec<(String, String)>,
}

impl World {
    pub(super) async fn new() -> Self {
        failover::simulation::install_host(&controller::Host);
        let mut cluster = Cluster::new(&NO_FAULTS, Daemons::Shipped);
        for role in [NN1, NN2] {
            cluster.begin(Fault::ControllerDown(role, Shutdown::Crash));
        }
        cluster.supervise();
        sleep(kernel::choose(|seed| seed.millis(500, 2500))).await;
        crate::hosts::format().await.expect("the journal is formatted");
        for role in [NN1, NN2] {
            cluster.kill_sshd(role);
        }
        let [nn1, nn2] =
            [NN1, NN2].map(|role| NameNodeProcess::new(cluster.namenode(role).unwrap()));
        crate::ha::record::with(|record| record.start = Some(Instant::now()));
        Self { ensemble: cluster.ensemble, nn1, nn2, properties: Vec::new() }
    }

    pub(super) async fn with_active_nn2(self) -> Self {
        self.nn2.promote().await;
        self
    }

    pub(super) fn with_sshd(self) -> Self {
        for role in Role::ALL {
            kernel::start(namenode_host(role), "sshd".to_owned(), ssh::run_sshd());
        }
        self
    }

    /// Sets a property for the controllers that start later.
    pub(super) fn set(mut self, key: &str, value: impl ToString) -> Self {
        self.properties.push((key.to_owned(), value.to_string()));
        self
    }

    fn settings(&self, role: Role) -> ControllerSettings {
        let mut conf = site(&NO_FAULTS, role);
        self.properties.iter().for_each(|(key, value)| conf.set(key, value, "scenario"));
        ControllerSettings::from_conf(&conf).unwrap()
    }

    pub(super) async fn run(&self, role: Role) -> ControllerProcess {
        ControllerProcess::start(role, self.settings(role)).await
    }

    /// Starts a controller and waits until its elector is in the given state.
    pub(super) async fn run_until(&self, role: Role, elector: &str) -> ControllerProcess {
        let controller = self.run(role).await;
        controller.is(elector).await;
        controller
    }

    pub(super) async fn open_session(&self) -> Arc<ZooKeeperSession> {
        ZooKeeperLock::new(&self.settings(NN1).zookeeper).unwrap().open().await.unwrap()
    }

    pub(super) fn lock(&self) -> Option<ZnodeSnapshot> {
        self.ensemble.znode(LOCK_ZNODE)
    }

    /// Whether the lock's holder has prepared the lock for a takeover by its next session.
    pub(super) fn is_lock_marked(&self) -> bool {
        self.lock().is_some_and(|lock| lock.version == 1)
    }

    pub(super) fn breadcrumb(&self) -> Option<ZnodeSnapshot> {
        self.ensemble.znode(BREADCRUMB_ZNODE)
    }

    pub(super) fn set_breadcrumb(&self, node: &ActiveNode) {
        self.ensemble.put(BREADCRUMB_ZNODE, &node.encode());
    }

    pub(super) fn leave_breadcrumb_of_nn2(&self) -> ActiveNode {
        let node = self.settings(NN2).active_node(CONTROLLER_PORT);
        self.set_breadcrumb(&node);
        node
    }

    pub(super) fn expire(&self, role: Role) {
        self.ensemble.expire_sessions_of(namenode_host(role));
    }

    /// Drops all packets from and to the host, beginning now.
    pub(super) fn partition(&self, role: Role, duration: Duration) {
        self.partition_from(role, &[Peers::All], duration);
    }

    /// Applies the network faults of a schedule, beginning now.
    pub(super) fn set_faults(&self, schedule: &str) {
        let faults = schedule.parse::<Schedule>().unwrap().faults;
        kernel::set_routes(Routes { start: Instant::now(), faults });
    }

    pub(super) fn partition_from(&self, role: Role, peers: &[Peers], duration: Duration) {
        let faults = peers.iter().map(|peers| Fault::Partitioned(role, *peers, Packets::Dropped));
        let faults = faults.map(|fault| TimedFault(fault, Duration::ZERO..duration)).collect();
        kernel::set_routes(Routes { start: Instant::now(), faults });
    }
}
