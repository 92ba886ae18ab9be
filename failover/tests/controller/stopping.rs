//! Tests of stopping and restarting a controller.

use std::sync::Arc;
use std::time::{Duration, Instant};

use failover::coordination::LockService;
use failover::daemon::Daemon;
use failover::engine::Stop;
use failover::http::StatusSource;
use failover::namenode::CallOptions;
use failover::rpc::PeerController;
use failover::types::ActiveNode;
use hadoop_ipc::client::Target;

use crate::namenode::Behaviour;
use crate::{LONG_SESSION_TIMEOUT, Node, World, soon, until};

/// Starts the controller of nn2 and configures its port, so that a survey by nn1 finds a standby.
/// nn2 is unhealthy, which keeps its controller out of the election.
async fn world_with_unhealthy_standby() -> (World, Node) {
    let world = World::new(LONG_SESSION_TIMEOUT).await;
    world.nn2.set_behaviour(Behaviour::Unhealthy);
    let standby = world.run("nn2").await;
    (world.set("dfs.ha.zkfc.port.ns1.nn2", standby.own.zkfc_port), standby)
}

#[tokio::test]
async fn a_stop_hands_over_without_fencing() {
    let (world, second) = world_with_unhealthy_standby().await;
    let first = world.run_until("nn1", "ACTIVE").await;
    world.nn2.set_behaviour(Behaviour::Normal);
    second.is("STANDBY").await;
    assert_eq!(first.stop().await.code, 0);
    second.is("ACTIVE").await;
    assert!(world.nn2.is_active() && !world.nn1.is_active());
    assert_eq!(second.failover().await.fencing, None);
}

#[tokio::test]
async fn a_stop_of_a_standby_touches_nothing() {
    let world = World::new(LONG_SESSION_TIMEOUT).await;
    let _first = world.run_until("nn1", "ACTIVE").await;
    let second = world.run("nn2").await;
    until("nn2 is standby", || world.nn2.transitions() == ["transitionToStandby"]).await;
    let transitions = world.nn2.transitions();
    assert_eq!(second.stop().await.code, 0);
    assert_eq!(world.nn2.transitions(), transitions);
    assert!(world.nn1.is_active());
    assert_eq!(world.ensemble.sessions().len(), 1);
}

/// Stops the controller of the active nn1 while nn1 hangs, and checks that the stop timeout ends
/// the shutdown.
async fn stop_during_hang(hang: Behaviour) -> World {
    let (world, _standby) = world_with_unhealthy_standby().await;
    let stop_timeout = Duration::from_millis(300);
    let mut node = world.run_with("nn1", |parts| parts.settings.stop_timeout = stop_timeout).await;
    node.is("ACTIVE").await;
    world.nn1.set_behaviour(hang);
    let begun = Instant::now();
    node.handle.stop(Stop::HandOver);
    assert_eq!(node.ended().await.code, 0);
    assert!(begun.elapsed() >= stop_timeout && begun.elapsed() < Duration::from_secs(3));
    world
}

#[tokio::test]
async fn a_stop_that_times_out_during_the_survey_leaves_the_lock() {
    let world = stop_during_hang(Behaviour::Hung).await;
    assert!(world.ensemble.lock().is_some() && world.ensemble.breadcrumb().is_some());
}

#[tokio::test]
async fn hung_namenode_delays_shutdown_only_until_the_stop_timeout() {
    let world = stop_during_hang(Behaviour::HangsInDemotion).await;
    assert_eq!(world.ensemble.lock(), None);
    assert!(world.ensemble.breadcrumb().is_some(), "standby was never confirmed");
}

/// Starts both controllers, then stops the controller of nn1 without closing its session. Returns
/// the RPC port of the stopped controller, and the standby's controller.
async fn left_behind(world: &World) -> (u16, crate::Node) {
    let mut first = world.run_until("nn1", "ACTIVE").await;
    until("the lock is marked", || world.ensemble.is_marked()).await;
    let second = world.run("nn2").await;
    until("nn2 is standby", || world.nn2.transitions() == ["transitionToStandby"]).await;
    first.handle.stop(Stop::Detach);
    assert_eq!(first.ended().await.code, 0);
    first.close_rpc_port().await;
    (u16::try_from(first.own.zkfc_port).unwrap(), second)
}

#[tokio::test]
async fn the_next_process_takes_the_lock_over_and_the_namenode_stays_active() {
    let world = World::new(LONG_SESSION_TIMEOUT).await;
    let (port, second) = left_behind(&world).await;
    let (before, data) = world.ensemble.lock().unwrap();
    let next = world.run_at("nn1", port).await;
    next.is("ACTIVE").await;
    let (after, same) = world.ensemble.lock().unwrap();
    assert!(after != before && same == data);
    assert!(world.nn1.transitions().iter().all(|transitions| transitions == "transitionToActive"));
    assert_eq!(world.nn2.transitions(), ["transitionToStandby"]);
    second.is("STANDBY").await;
}

#[tokio::test]
async fn a_new_session_takes_over_the_lock_of_a_session_that_was_reported_as_expired() {
    let world = World::new(LONG_SESSION_TIMEOUT).await;
    let first = world.run_until("nn1", "ACTIVE").await;
    until("the lock is marked", || world.ensemble.is_marked()).await;
    let (old, _) = world.ensemble.lock().unwrap();
    world.ensemble.report_expiry(old);
    let has_moved = || world.ensemble.lock().is_some_and(|(owner, _)| owner != old);
    until("the new session has the lock", has_moved).await;
    first.is("ACTIVE").await;
    assert!(world.nn1.transitions().iter().all(|transition| transition == "transitionToActive"));
}

#[tokio::test]
async fn session_left_by_a_controller_on_another_port_is_not_taken_over() {
    let world = World::new(LONG_SESSION_TIMEOUT).await;
    let (old_port, second) = left_behind(&world).await;
    // The kernel must not give the next controller the port that was just freed.
    let _old_port = std::net::TcpListener::bind(("127.0.0.1", old_port));
    let next = world.run_until("nn1", "STANDBY").await;
    let (ghost, _) = world.ensemble.lock().unwrap();
    world.ensemble.expire(ghost);
    until("a node is active", || {
        [&next, &second].iter().any(|node| node.status().elector == "ACTIVE")
    })
    .await;
}

#[tokio::test]
async fn a_namenode_that_was_fenced_meanwhile_is_not_taken_for_active() {
    let world = World::new(LONG_SESSION_TIMEOUT).await;
    let (port, _second) = left_behind(&world).await;
    world.nn1.fence();
    let (ghost, _) = world.ensemble.lock().unwrap();
    let next = world.run_at("nn1", port).await;
    next.is("STANDBY").await;
    assert_eq!(world.ensemble.lock().unwrap().0, ghost);
}

#[tokio::test]
async fn fc_005_lock_and_breadcrumb_name_the_port_that_is_really_bound() {
    const ANY: u16 = 0;
    let world = World::new(LONG_SESSION_TIMEOUT).await;
    let settings = Arc::new(world.settings("nn1", ANY));
    let session = world.ensemble.open().await.unwrap();
    let lock = Arc::new(world.ensemble.clone());
    let daemon = Daemon::start(settings, None, lock, session).await.unwrap();
    let (port, handle) = (daemon.rpc_address().port(), daemon.handle().clone());
    let serving = tokio::spawn(daemon.serve(std::future::pending()));
    until("nn1 is active", || handle.status().elector == "ACTIVE").await;
    let (lock, breadcrumb) = (world.ensemble.lock().unwrap(), world.ensemble.breadcrumb().unwrap());
    for written in [lock.1, breadcrumb.data] {
        let node = ActiveNode::decode(&written).unwrap();
        assert_eq!(node.zkfc_port, i32::from(port));
        assert_ne!(node.zkfc_port, i32::from(ANY));
    }
    serving.abort();
}

const CALL_TIMEOUT: Duration = Duration::from_secs(20);

fn caller(node: &Node) -> PeerController {
    let address = Target::new("127.0.0.1", u16::try_from(node.own.zkfc_port).unwrap());
    PeerController::new(address, &CallOptions::new(Some("hdfs".to_owned())).without_retries())
}

#[tokio::test]
async fn fc_069_after_ceding_there_is_no_lock_and_no_breadcrumb() {
    let world = World::new(LONG_SESSION_TIMEOUT).await;
    let node = world.run_until("nn1", "ACTIVE").await;
    caller(&node).cede_active(60_000, CALL_TIMEOUT).await.unwrap();
    assert_eq!(world.ensemble.lock(), None);
    assert_eq!(world.ensemble.breadcrumb(), None);
    assert!(!world.nn1.is_active());
    let left = node.status().delay_remaining_seconds;
    assert!((50.0..=60.0).contains(&left), "{left}");
    assert_eq!(node.status().counters.cedes, 1);

    caller(&node).cede_active(-1, CALL_TIMEOUT).await.unwrap();
    node.is("ACTIVE").await;
}

#[tokio::test]
async fn fc_076_a_graceful_failover_moves_the_active_without_fencing() {
    let world = World::new(LONG_SESSION_TIMEOUT).await;
    let first = world.run_until("nn1", "ACTIVE").await;
    let second = world.run_until("nn2", "STANDBY").await;
    soon(caller(&second).graceful_failover(CALL_TIMEOUT)).await.unwrap();
    assert!(world.nn2.is_active() && !world.nn1.is_active());
    second.is("ACTIVE").await;
    first.is("STANDBY").await;
    assert_eq!(second.failover().await.fencing, None);
}

#[tokio::test]
async fn fc_075_graceful_failover_without_an_active_returns_the_reason() {
    let world = World::new(LONG_SESSION_TIMEOUT).await;
    let node = world.run_until("nn1", "ACTIVE").await;
    caller(&node).cede_active(60_000, CALL_TIMEOUT).await.unwrap();
    let fault = caller(&node).graceful_failover(CALL_TIMEOUT).await.unwrap_err();
    assert!(fault.message.contains("ServiceFailedException: no other node is active"), "{fault}");
}

#[tokio::test]
async fn fc_078_when_the_actives_controller_is_down_the_active_stays() {
    let world = World::new(LONG_SESSION_TIMEOUT).await;
    let first = world.run_until("nn1", "ACTIVE").await;
    let second = world.run_until("nn2", "STANDBY").await;
    first.close_rpc_port().await;
    let fault = caller(&second).graceful_failover(CALL_TIMEOUT).await.unwrap_err();
    assert!(fault.message.contains("ConnectException"), "{fault}");
    assert!(world.nn1.is_active() && !world.nn2.is_active());
}
