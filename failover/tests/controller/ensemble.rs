use std::thread;
use std::time::Duration;

use failover::coordination::LockError;
use failover::coordination::memory::Request;
use failover::ledger::Outcome;

use crate::namenode::Behaviour;
use crate::{LONG_SESSION_TIMEOUT, World, until};

#[tokio::test]
async fn fc_028_without_contact_the_namenode_is_left_as_it_is() {
    let world = World::new(LONG_SESSION_TIMEOUT).await;
    let node = world.run_until("nn1", "ACTIVE").await;
    let (session, _) = world.ensemble.lock().unwrap();
    let transitions = world.nn1.transitions();
    world.ensemble.disconnect(session);
    node.is("NEUTRAL").await;
    assert_eq!(world.nn1.transitions(), transitions);
    world.ensemble.reconnect(session);
    node.is("ACTIVE").await;
    assert_eq!(world.ensemble.lock().unwrap().0, session);
}

#[tokio::test]
async fn fc_030_controller_rejoins_with_a_new_session_after_expiry() {
    let world = World::new(LONG_SESSION_TIMEOUT).await;
    let node = world.run_until("nn1", "ACTIVE").await;
    let (session, _) = world.ensemble.lock().unwrap();
    world.ensemble.expire(session);
    until("a new session has the lock", || {
        world.ensemble.lock().is_some_and(|(owner, _)| owner != session)
    })
    .await;
    node.is("ACTIVE").await;
    assert_eq!(node.status().counters.expired_sessions, 1);
    assert!(world.nn1.transitions().iter().all(|transitions| transitions == "transitionToActive"));
}

#[tokio::test]
async fn controller_waits_for_an_unreachable_ensemble() {
    let world = World::new(LONG_SESSION_TIMEOUT).await;
    let node = world.run_until("nn1", "ACTIVE").await;
    (0..2).for_each(|_| world.ensemble.fail_next(Request::Open, LockError::ConnectionLoss));
    let (session, _) = world.ensemble.lock().unwrap();
    world.ensemble.expire(session);
    node.is("NEUTRAL").await;
    node.is("ACTIVE").await;
    assert!(world.ensemble.lock().is_some_and(|(owner, _)| owner != session));
}

#[tokio::test]
async fn fc_019_controller_exits_without_zookeeper_if_configured_to() {
    let world = World::new(LONG_SESSION_TIMEOUT).await;
    let mut node = world.run_with("nn1", |parts| parts.session_tries = Some(2)).await;
    node.is("ACTIVE").await;
    (0..9).for_each(|_| world.ensemble.fail_next(Request::Open, LockError::ConnectionLoss));
    world.ensemble.expire(world.ensemble.lock().unwrap().0);
    let ended = node.ended().await;
    assert_eq!(ended.code, 1);
    assert!(ended.text.contains("after 2 attempts"), "{}", ended.text);
    assert!(world.nn1.is_active());
}

#[tokio::test]
async fn fc_017_controller_exits_if_its_credentials_are_rejected() {
    let world = World::new(LONG_SESSION_TIMEOUT).await;
    let mut node = world.run_until("nn1", "ACTIVE").await;
    world.ensemble.refuse_credentials(world.ensemble.lock().unwrap().0);
    assert_eq!(node.ended().await.code, 1);
    assert!(world.nn1.is_active());
}

/// The test blocks the only thread of its runtime, so the whole process stalls.
#[tokio::test(flavor = "current_thread")]
async fn controller_rechecks_the_lock_after_a_stall() {
    let timeout = Duration::from_millis(900);
    let world = World::new(timeout).await;
    let node = world.run_until("nn1", "ACTIVE").await;
    let before = world.nn1.transitions().len();
    thread::sleep(timeout / 2);
    until("it checked and continued", || world.nn1.transitions().len() > before).await;
    node.is("ACTIVE").await;
    assert_eq!(world.nn1.transitions()[before], "transitionToActive");
}

#[tokio::test]
async fn fc_057_an_unhealthy_namenode_leaves_the_election_and_comes_back() {
    let world = World::new(LONG_SESSION_TIMEOUT).await;
    let node = world.run_until("nn1", "ACTIVE").await;
    world.nn1.set_behaviour(Behaviour::Unhealthy);
    node.is("INIT").await;
    assert_eq!(world.ensemble.lock(), None);
    assert!(world.ensemble.breadcrumb().is_some());
    assert!(node.status().health_reason.contains("no disk"));
    world.nn1.set_behaviour(Behaviour::Normal);
    node.is("ACTIVE").await;
}

#[tokio::test]
async fn the_active_survives_the_loss_of_the_data_and_can_be_replaced_again() {
    let world = World::new(LONG_SESSION_TIMEOUT).await.set("dfs.ha.fencing.methods", "shell(true)");
    let one = world.run_until("nn1", "ACTIVE").await;
    let two = world.run_until("nn2", "STANDBY").await;
    world.ensemble.lose_data();
    until("the lock is back", || world.ensemble.lock().is_some()).await;
    assert_eq!(world.ensemble.breadcrumb().unwrap().data, one.own.encode());
    two.is("STANDBY").await;
    one.is("ACTIVE").await;
    assert!(!world.nn1.transitions().contains(&"transitionToStandby".to_owned()));
    assert!(!world.nn2.transitions().contains(&"transitionToActive".to_owned()));
    world.nn1.kill();
    two.is("ACTIVE").await;
}

/// Simulates `-formatZK -force -force`.
#[tokio::test]
async fn clearing_zookeeper_under_running_controllers_makes_no_second_active() {
    let world = World::new(LONG_SESSION_TIMEOUT).await;
    let one = world.run_until("nn1", "ACTIVE").await;
    let two = world.run_until("nn2", "STANDBY").await;
    world.ensemble.format();
    until("a node is active again", || {
        assert!(!(world.nn1.is_active() && world.nn2.is_active()));
        let is_active = [&one, &two].iter().any(|node| node.status().elector == "ACTIVE");
        is_active && world.ensemble.lock().is_some() && world.ensemble.breadcrumb().is_some()
    })
    .await;
}

/// This happens if the active NameNode's controller is Hadoop's ZKFC, which exits when its znodes
/// are lost, and ZooKeeper was then formatted.
#[tokio::test]
async fn an_active_that_no_breadcrumb_names_is_left_alone() {
    let world = World::with_active_nn2().await;
    let node = world.run("nn1").await;
    let Outcome::Failed(why) = node.failover().await.outcome else { panic!("a second active") };
    assert!(why.contains("ns1/nn2 reports that it is active"), "{why}");
    assert!(!world.nn1.is_active() && world.nn2.transitions().is_empty());
    world.nn2.fence();
    node.is("ACTIVE").await;
}
