use std::fs;
use std::path::Path;
use std::time::Duration;

use failover::engine::Stop;
use failover::ledger::{FailoverRecord, Outcome};
use failover::types::ActiveNode;

use crate::namenode::Behaviour;
use crate::{LONG_SESSION_TIMEOUT, Node, World, until};

#[tokio::test]
async fn fc_023_healthy_namenode_becomes_active_after_lock_and_breadcrumb() {
    let world = World::new(LONG_SESSION_TIMEOUT).await;
    let node = world.run_until("nn1", "ACTIVE").await;
    assert!(world.nn1.is_active());
    let (_, data) = world.ensemble.lock().unwrap();
    assert_eq!(ActiveNode::decode(&data), Ok(node.own.clone()));
    assert_eq!(world.ensemble.breadcrumb().unwrap().data, data);
    let timeline = node.failover().await;
    assert_eq!((timeline.from, timeline.outcome), (None, Outcome::Activated));
    assert_eq!(timeline.why, "this node joined the election");
}

#[tokio::test]
async fn fc_024_second_node_becomes_standby_and_takes_over_when_the_lock_is_free() {
    let world = World::new(LONG_SESSION_TIMEOUT).await;
    let first = world.run_until("nn1", "ACTIVE").await;
    let second = world.run_until("nn2", "STANDBY").await;
    let written = |node: &Node| node.status().breadcrumb_age_seconds;
    assert!(written(&first).is_some_and(|age| age < LONG_SESSION_TIMEOUT.as_secs_f64()));
    assert_eq!(written(&second), None, "another wrote it");
    until("it is standby", || world.nn2.transitions() == ["transitionToStandby"]).await;
    until("the holder is known", || {
        second.status().lock_owner.is_some_and(|owner| owner.id == first.own.id)
    })
    .await;

    world.nn1.set_behaviour(Behaviour::Unhealthy);
    second.is("ACTIVE").await;
    assert!(world.nn2.is_active() && !world.nn1.is_active());
    let timeline = second.failover().await;
    assert_eq!(timeline.from, Some(first.own.id.clone()));
    assert_eq!(second.fenced_by().as_deref(), Some("transitionToStandby"));
    assert_eq!(second.status().failovers.len(), 1);
    assert!(written(&second).is_some());
    until("the breadcrumb has a new owner", || written(&first).is_none()).await;
}

#[tokio::test]
async fn fc_040_a_failed_activation_gives_the_lock_to_another() {
    let world = World::new(LONG_SESSION_TIMEOUT).await;
    world.nn1.set_behaviour(Behaviour::FailsPromotion);
    let stubborn = world.run("nn1").await;
    let timeline = stubborn.failover().await;
    assert!(matches!(&timeline.outcome, Outcome::Failed(why) if why.contains("no quorum")));
    let _other = world.run_until("nn2", "ACTIVE").await;
    assert!(world.nn2.is_active());
    until("nn1 is standby", || world.nn1.transitions().contains(&"transitionToStandby".to_owned()))
        .await;
}

#[tokio::test]
async fn fc_060_a_node_made_an_observer_since_its_last_check_fences_no_namenode() {
    let world = World::new(LONG_SESSION_TIMEOUT).await.set("dfs.ha.fencing.methods", "shell(true)");
    let first = world.run_until("nn1", "ACTIVE").await;
    let breadcrumb = world.ensemble.breadcrumb().unwrap();
    let world = world.set("ha.health-monitor.check-interval.ms", 600_000);
    let second = world.run_until("nn2", "STANDBY").await;
    until("it is standby", || world.nn2.transitions() == ["transitionToStandby"]).await;
    world.nn2.observe();
    world.nn1.kill();
    drop(first);
    world.ensemble.expire(world.ensemble.lock().unwrap().0);
    second.is("INIT").await;
    assert_eq!(world.ensemble.lock(), None);
    assert_eq!(world.ensemble.breadcrumb().unwrap().version, breadcrumb.version);
    assert_eq!(world.nn2.transitions(), ["transitionToStandby"]);
}

/// Returns a controller whose fencing process never exits, and the PID of that process.
async fn fencing(world: &World, pid: &Path) -> (Node, u32) {
    world.leave_breadcrumb_of_nn2();
    world.nn2.kill();
    let node = world.run("nn1").await;
    let read = || fs::read_to_string(pid).ok()?.trim().parse().ok();
    until("fencing runs", || read().is_some()).await;
    (node, read().unwrap())
}

fn endless(pid: &Path) -> String {
    format!("shell(echo $$ > {}; exec sleep 600)", pid.display())
}

fn runs(pid: u32) -> bool {
    // A zombie that has not been reaped yet counts as exited.
    let stat = fs::read_to_string(format!("/proc/{pid}/stat")).unwrap_or_default();
    stat.rsplit(')').next().is_some_and(|rest| !rest.trim_start().starts_with('Z'))
        && !stat.is_empty()
}

#[tokio::test]
async fn lost_session_aborts_fencing_and_kills_its_processes() {
    let dir = tempfile::tempdir().unwrap();
    let pid_file = dir.path().join("pid");
    let world =
        World::new(LONG_SESSION_TIMEOUT).await.set("dfs.ha.fencing.methods", endless(&pid_file));
    let (node, pid) = fencing(&world, &pid_file).await;
    let (session, _) = world.ensemble.lock().unwrap();
    world.ensemble.expire(session);
    until("the process has ended", || !runs(pid)).await;
    let timeline = node.failover().await;
    assert!(matches!(timeline.outcome, Outcome::Failed(_)), "{timeline:?}");
    assert!(!world.nn1.is_active());
}

#[tokio::test]
async fn shutdown_aborts_fencing_and_kills_its_processes_immediately() {
    let dir = tempfile::tempdir().unwrap();
    let pid_file = dir.path().join("pid");
    let world =
        World::new(LONG_SESSION_TIMEOUT).await.set("dfs.ha.fencing.methods", endless(&pid_file));
    let (mut node, pid) = fencing(&world, &pid_file).await;
    node.handle.stop(Stop::HandOver);
    assert_eq!(node.ended().await.code, 0);
    until("the process has ended", || !runs(pid)).await;
    assert_eq!(world.ensemble.lock(), None);
}

#[tokio::test]
async fn fc_111_lease_expiry_during_fencing_aborts_the_failover() {
    let dir = tempfile::tempdir().unwrap();
    let gate = dir.path().join("gate");
    let wait = format!("shell(until test -e {}; do sleep 0.01; done)", gate.display());
    let timeout = Duration::from_millis(2400);
    let world = World::new(timeout).await.set("dfs.ha.fencing.methods", wait);
    let nn2 = world.leave_breadcrumb_of_nn2();
    world.nn2.kill();
    let node = world.run("nn1").await;
    until("the lock is taken", || world.ensemble.lock().is_some()).await;
    // If the controller stayed connected, it would find that it still holds the lock, and start
    // another failover.
    let (session, _) = world.ensemble.lock().unwrap();
    world.ensemble.disconnect(session);
    until("the lease is out", || {
        node.status().session.is_some_and(|session| session.lease_remaining_seconds <= 0.0)
    })
    .await;
    fs::write(&gate, "").unwrap();
    until("the failover has ended", || !node.status().failovers.is_empty()).await;
    let ended = node.status().failovers.remove(0);
    assert!(!ended.ok, "{ended:?}");
    assert_eq!(ended.fenced_by.map(|by| by.starts_with("shell")), Some(true));
    let breadcrumb = world.ensemble.breadcrumb().unwrap();
    assert_eq!((breadcrumb.version, breadcrumb.data), (0, nn2.encode().into()));
    assert!(!world.nn1.is_active());
    world.ensemble.reconnect(session);
    node.is("ACTIVE").await;
    let failed = |record: &FailoverRecord| matches!(record.outcome, Outcome::Failed(_));
    let timeline = node.failover_that(failed).await;
    let Outcome::Failed(why) = &timeline.outcome else { panic!("{timeline:?}") };
    assert!(why.contains("ZooKeeper has not confirmed"), "{why}");
}
