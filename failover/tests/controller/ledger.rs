use std::sync::Arc;

use failover::coordination::{LockService, LockSession};
use failover::ledger::{Confirmation, Pause};
use failover::types::{ActiveNode, Health, NameNodeId};

use crate::namenode::Behaviour;
use crate::{LONG_SESSION_TIMEOUT, World, until};

fn by_ann() -> Pause {
    Pause { by: "ann".to_owned(), at_ms: 1, why: "disks".to_owned() }
}

#[tokio::test]
async fn a_pause_in_the_ledger_holds_until_resumed() {
    let world = World::new(LONG_SESSION_TIMEOUT).await;
    let node = world.run_until("nn1", "ACTIVE").await;
    let session = world.ensemble.open().await.unwrap();
    session.ledger().pause(by_ann()).await.unwrap();
    until("paused", || node.status().paused).await;
    world.nn1.set_behaviour(Behaviour::Unhealthy);
    until("unhealthy", || node.status().health_reason.contains("no disk")).await;
    assert!(world.ensemble.lock().is_some());
    session.ledger().resume().await.unwrap();
    node.is("INIT").await;
    assert_eq!(world.ensemble.lock(), None);
}

#[tokio::test]
async fn a_controller_started_while_paused_does_not_join() {
    let world = World::new(LONG_SESSION_TIMEOUT).await;
    let session = world.ensemble.open().await.unwrap();
    session.ledger().pause(by_ann()).await.unwrap();
    let node = world.run_with("nn1", |parts| parts.paused = Some(by_ann())).await;
    until("healthy", || node.status().health == Health::Healthy).await;
    assert!(!node.status().in_election && node.status().paused);
    assert_eq!(world.ensemble.lock(), None);
}

/// Records a confirmation that the NameNode in the breadcrumb is fenced.
async fn record_confirmation(world: &World, namenode: NameNodeId) -> Arc<dyn LockSession> {
    let session = world.ensemble.open().await.unwrap();
    let record = Confirmation {
        by: "ann".to_owned(),
        at_ms: 1,
        why: "powered off".to_owned(),
        namenode,
        breadcrumb_version: world.ensemble.breadcrumb().unwrap().version,
        breadcrumb_mzxid: world.ensemble.breadcrumb_mzxid().unwrap(),
    };
    session.ledger().confirm_fenced(record).await.unwrap();
    session
}

#[tokio::test]
async fn operator_confirmation_in_the_ledger_is_consumed_by_the_node_that_needs_it() {
    let world = World::with_active_nn2().await;
    let nn2 = world.leave_breadcrumb_of_nn2();
    world.nn2.kill();
    let node = world.run("nn1").await;
    until("stuck", || node.status().stuck_fencing.is_some()).await;
    let session = record_confirmation(&world, nn2.id).await;
    node.is("ACTIVE").await;
    assert_eq!(session.ledger().confirmation().await, Ok(None));
}

/// If another program has written an invalid breadcrumb, each attempt fails without a delay.
#[tokio::test]
async fn confirmation_is_used_even_if_each_attempt_fails_immediately() {
    let world = World::new(LONG_SESSION_TIMEOUT).await;
    let strange = ActiveNode { hostname: "no name".to_owned(), ..world.leave_breadcrumb_of_nn2() };
    world.ensemble.set_breadcrumb(strange.encode());
    let node = world.run("nn1").await;
    until("stuck", || node.status().stuck_fencing.is_some()).await;
    record_confirmation(&world, strange.id).await;
    node.is("ACTIVE").await;
}
