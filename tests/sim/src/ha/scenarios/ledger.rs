//! Tests of the operator's records in ZooKeeper.

use std::sync::Arc;

use failover::types::{ActiveNode, Health, NameNodeId};
use failover::zookeeper::ZooKeeperSession;
use failover::zookeeper::ledger::{Confirmation, Pause};

use super::*;

fn by_ann() -> Pause {
    Pause { by: "ann".to_owned(), at_ms: 1, why: "disks".to_owned() }
}

#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn a_pause_in_the_ledger_holds_until_resumed() {
    scenario(async |world| {
        let node = world.run_until(NN1, "ACTIVE").await;
        let session = world.open_session().await;
        session.ledger().pause(by_ann()).await.unwrap();
        until("paused", || node.status().paused).await;
        world.nn1.set_behaviour(Behaviour::Unhealthy);
        until("unhealthy", || node.status().health_reason.contains("no disk")).await;
        assert!(world.lock().is_some());
        session.ledger().resume().await.unwrap();
        node.is("INIT").await;
        until("the lock is free", || world.lock().is_none()).await;
    });
}

#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn a_controller_started_while_paused_does_not_join() {
    scenario(async |world| {
        let session = world.open_session().await;
        session.ledger().pause(by_ann()).await.unwrap();
        let node = world.run(NN1).await;
        until("healthy", || node.status().health == Health::Healthy).await;
        assert!(!node.status().in_election && node.status().paused);
        assert_eq!(world.lock(), None);
    });
}

/// Records a confirmation that the NameNode in the breadcrumb is fenced.
async fn record_confirmation(world: &World, namenode: NameNodeId) -> Arc<ZooKeeperSession> {
    let session = world.open_session().await;
    let record = Confirmation {
        by: "ann".to_owned(),
        at_ms: 1,
        why: "powered off".to_owned(),
        namenode,
        breadcrumb_version: world.breadcrumb().unwrap().version,
        breadcrumb_mzxid: world.breadcrumb().unwrap().mzxid,
    };
    session.ledger().confirm_fenced(record).await.unwrap();
    session
}

#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn operator_confirmation_in_the_ledger_is_consumed_by_the_node_that_needs_it() {
    scenario(async |world| {
        let world = world.with_active_nn2().await;
        let nn2 = world.leave_breadcrumb_of_nn2();
        world.nn2.kill();
        let node = world.run(NN1).await;
        until("stuck", || node.status().stuck_fencing.is_some()).await;
        let session = record_confirmation(&world, nn2.id).await;
        node.is("ACTIVE").await;
        assert_eq!(session.ledger().confirmation().await, Ok(None));
    });
}

/// If another program has written an invalid breadcrumb, each attempt fails without a delay.
#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn confirmation_is_used_even_if_each_attempt_fails_immediately() {
    scenario(async |world| {
        let strange =
            ActiveNode { hostname: "no name".to_owned(), ..world.leave_breadcrumb_of_nn2() };
        world.set_breadcrumb(&strange);
        let node = world.run(NN1).await;
        until("stuck", || node.status().stuck_fencing.is_some()).await;
        record_confirmation(&world, strange.id).await;
        node.is("ACTIVE").await;
    });
}
