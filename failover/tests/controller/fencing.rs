use std::path::Path;

use failover::ledger::Outcome;
use failover::types::{ActiveNode, NameNodeId};

use crate::namenode::{Behaviour, FakeNameNode};
use crate::{GRACEFUL_TIMEOUT, LONG_SESSION_TIMEOUT, World, node, until};

fn touch(path: &Path) -> String {
    format!("shell(touch {})", path.display())
}

#[tokio::test]
async fn fc_091_a_node_that_steps_down_is_not_fenced_by_force() {
    let dir = tempfile::tempdir().unwrap();
    let mark = dir.path().join("forced");
    let world = World::with_active_nn2().await.set("dfs.ha.fencing.methods", touch(&mark));
    world.leave_breadcrumb_of_nn2();
    let _node = world.run_until("nn1", "ACTIVE").await;
    assert_eq!(world.nn2.transitions(), ["transitionToStandby"]);
    assert!(!mark.exists());
    assert!(world.nn1.is_active() && !world.nn2.is_active());
}

#[tokio::test]
async fn a_node_that_reports_standby_is_left_alone() {
    let world = World::new(LONG_SESSION_TIMEOUT).await;
    world.leave_breadcrumb_of_nn2();
    let node = world.run_until("nn1", "ACTIVE").await;
    assert!(world.nn2.transitions().is_empty());
    assert_eq!(node.fenced_by().as_deref(), Some("being standby"));
}

#[tokio::test]
async fn fc_094_forced_fencing_uses_the_methods_configured_for_the_target() {
    let dir = tempfile::tempdir().unwrap();
    let (ours, its) = (dir.path().join("ours"), dir.path().join("its"));
    let world = World::with_active_nn2()
        .await
        .set("dfs.ha.fencing.methods.ns1.nn1", touch(&ours))
        .set("dfs.ha.fencing.methods.ns1.nn2", touch(&its));
    world.leave_breadcrumb_of_nn2();
    world.nn2.kill();
    let node = world.run_until("nn1", "ACTIVE").await;
    assert!(its.exists() && !ours.exists());
    let timeline = node.failover().await;
    // A refused connection fails immediately, so fencing does not wait for the graceful timeout.
    let fence_ms = u128::from(timeline.phases.fence_ms.unwrap());
    assert!(fence_ms < GRACEFUL_TIMEOUT.as_millis(), "{timeline:?}");
    assert!(timeline.fencing.unwrap().contains("shell(touch"));
}

#[tokio::test]
async fn hung_namenode_is_fenced_by_force_after_the_graceful_timeout() {
    let world = World::with_active_nn2().await.set("dfs.ha.fencing.methods.ns1.nn2", "shell(true)");
    world.leave_breadcrumb_of_nn2();
    world.nn2.set_behaviour(Behaviour::Hung);
    let node = world.run("nn1").await;
    let timeline = node.failover().await;
    assert_eq!(timeline.outcome, Outcome::Activated);
    let fence_ms = u128::from(timeline.phases.fence_ms.unwrap());
    let limit_ms = GRACEFUL_TIMEOUT.as_millis();
    assert!((limit_ms..limit_ms * 2).contains(&fence_ms), "{timeline:?}");
}

#[tokio::test]
async fn a_slow_namenode_is_asked_to_stand_by_and_not_forced() {
    let dir = tempfile::tempdir().unwrap();
    let mark = dir.path().join("forced");
    let world = World::with_active_nn2().await.set("dfs.ha.fencing.methods", touch(&mark));
    world.leave_breadcrumb_of_nn2();
    world.nn2.set_behaviour(Behaviour::Slow);
    let _node = world.run_until("nn1", "ACTIVE").await;
    assert_eq!(world.nn2.transitions(), ["transitionToStandby"]);
    assert!(!mark.exists());
}

/// The NameNode may be in a GC pause that ends during the graceful step. Hadoop's ZKFC would not
/// kill the NameNode in that case.
#[tokio::test]
async fn a_silent_namenode_on_a_running_host_gets_the_whole_graceful_step() {
    let world = World::with_active_nn2().await.set("dfs.ha.fencing.methods.ns1.nn2", "shell(true)");
    let _old = world.run_until("nn2", "ACTIVE").await;
    let node = world.run("nn1").await;
    world.nn2.set_behaviour(Behaviour::Hung);
    let fencing = node.failover().await.fencing.unwrap();
    assert!(fencing.contains("no response within 1s"), "{fencing}");
}

#[tokio::test]
async fn fc_042_breadcrumb_is_kept_if_fencing_fails() {
    let world = World::with_active_nn2().await;
    let nn2 = world.leave_breadcrumb_of_nn2();
    world.nn2.kill();
    let node = world.run("nn1").await;
    let timeline = node.failover().await;
    assert!(matches!(timeline.outcome, Outcome::Failed(_)));
    assert_eq!(world.ensemble.breadcrumb().unwrap().data, nn2.encode());
    assert!(world.nn1.transitions().iter().all(|transitions| transitions != "transitionToActive"));
    let stuck = node.status().stuck_fencing.unwrap();
    assert_eq!(stuck.target, nn2);
    assert!(stuck.reason.contains("shell(false)"), "{}", stuck.reason);
}

#[tokio::test]
async fn fencing_is_no_longer_reported_as_stuck_when_the_old_controller_returns() {
    let world = World::with_active_nn2().await;
    world.leave_breadcrumb_of_nn2();
    world.nn2.set_behaviour(Behaviour::FailsDemotion);
    let node = world.run("nn1").await;
    until("stuck", || node.status().stuck_fencing.is_some()).await;
    let _returned = world.run_until("nn2", "ACTIVE").await;
    until("not stuck", || node.status().stuck_fencing.is_none()).await;
    assert_eq!(node.status().elector, "STANDBY");
}

#[tokio::test]
async fn operator_can_confirm_fencing_that_fails() {
    let world = World::with_active_nn2().await;
    let nn2 = world.leave_breadcrumb_of_nn2();
    world.nn2.kill();
    let node = world.run("nn1").await;
    until("stuck", || node.status().stuck_fencing.is_some()).await;
    let wrong = node.handle.confirm_fenced(node.own.id.clone(), "ann".to_owned()).await;
    assert!(wrong.unwrap_err().to_string().contains("nn2"));
    node.handle.confirm_fenced(nn2.id, "ann".to_owned()).await.unwrap();
    node.is("ACTIVE").await;
}

#[tokio::test]
async fn a_starting_node_is_not_killed() {
    let dir = tempfile::tempdir().unwrap();
    let mark = dir.path().join("killed");
    let world = World::new(LONG_SESSION_TIMEOUT).await.set("dfs.ha.fencing.methods", touch(&mark));
    world.leave_breadcrumb_of_nn2();
    world.nn2.set_behaviour(Behaviour::Starting);
    let node = world.run("nn1").await;
    let timeline = node.failover().await;
    assert!(matches!(&timeline.outcome, Outcome::Failed(why) if why.contains("starting")));
    world.nn2.set_behaviour(Behaviour::Normal);
    node.is("ACTIVE").await;
    assert!(!mark.exists());
    // The outage includes the failed attempt, and it began before the controller started.
    let done = node.failover_that(|record| record.outcome.is_activated()).await;
    assert!(done.phases.total_ms + 10 >= done.at_ms - timeline.at_ms, "{done:?}");
    assert!(done.why.contains("failed attempt") && done.why.contains("begun earlier"), "{done:?}");
}

/// This happens if `dfs.namenode.servicerpc-address` is added while nn2 is active.
#[tokio::test]
async fn a_node_that_became_active_at_an_older_port_is_fenced_there() {
    let key = "dfs.namenode.servicerpc-address.ns1.nn2";
    let world = World::with_active_nn2().await.set(key, "127.0.0.1:1");
    world.leave_breadcrumb_of_nn2();
    let _node = world.run_until("nn1", "ACTIVE").await;
    assert_eq!(world.nn2.transitions(), ["transitionToStandby"]);
}

/// This happens after all hosts are renamed: the configuration contains none of the names in the
/// breadcrumb.
#[tokio::test]
async fn fc_008_a_namenode_that_is_not_as_configured_is_fenced_as_the_breadcrumb_names_it() {
    let dir = tempfile::tempdir().unwrap();
    let mark = dir.path().join("target");
    let script = format!(
        r#"shell(echo "$target_nameserviceid $target_namenodeid $target_address" >> {})"#,
        mark.display()
    );
    for (namenode, hostname) in [("nn2", "old2.invalid"), ("nn9", "old9.invalid")] {
        let world = World::new(LONG_SESSION_TIMEOUT).await.set("dfs.ha.fencing.methods", &script);
        let id = NameNodeId::new("ns1", namenode);
        let old = ActiveNode { id, hostname: hostname.to_owned(), port: 8020, zkfc_port: 8019 };
        world.ensemble.set_breadcrumb(old.encode());
        let _node = world.run_until("nn1", "ACTIVE").await;
        let target = std::fs::read_to_string(&mark).unwrap();
        assert_eq!(target, format!("ns1 {namenode} {hostname}/<unresolved>:8020\n"));
        std::fs::remove_file(&mark).unwrap();
    }
}

/// A fencing method that is configured for the local NameNode does not apply to other NameNodes.
#[tokio::test]
async fn fc_094_unconfigured_namenode_does_not_inherit_another_nodes_fencing_methods() {
    let key = "dfs.ha.fencing.methods.ns1.nn1";
    let world = World::new(LONG_SESSION_TIMEOUT).await.set(key, "shell(true)");
    let mut gone = world.leave_breadcrumb_of_nn2();
    (gone.id.namenode, gone.hostname) = ("nn9".to_owned(), "gone.invalid".to_owned());
    world.ensemble.set_breadcrumb(gone.encode());
    let timeline = world.run("nn1").await.failover().await;
    assert!(matches!(&timeline.outcome, Outcome::Failed(why) if why.contains("shell(false)")));
}

#[tokio::test]
async fn fc_008_a_name_that_does_not_resolve_proves_nothing() {
    let world = World::new(LONG_SESSION_TIMEOUT).await;
    let mut strange = world.leave_breadcrumb_of_nn2();
    strange.hostname = "moved.invalid".to_owned();
    world.ensemble.set_breadcrumb(strange.encode());
    let node = world.run("nn1").await;
    let timeline = node.failover().await;
    let Outcome::Failed(why) = timeline.outcome else { panic!("{timeline:?}") };
    assert!(why.contains("but ns1/nn2 is configured at"), "{why}");
    assert!(!world.nn1.is_active());
}

/// The breadcrumb is untrusted input, because any ZooKeeper client may be able to write it.
#[tokio::test]
async fn invalid_name_in_the_breadcrumb_never_reaches_a_script() {
    let world = World::new(LONG_SESSION_TIMEOUT).await.set("dfs.ha.fencing.methods", "shell(true)");
    let mut strange = world.leave_breadcrumb_of_nn2();
    strange.hostname = "-oProxyCommand=x".to_owned();
    world.ensemble.set_breadcrumb(strange.encode());
    let timeline = world.run("nn1").await.failover().await;
    assert!(
        matches!(&timeline.outcome, Outcome::Failed(why) if why.contains("is not a valid name"))
    );
    assert!(!world.nn1.is_active());
}

fn nn1_at(hostname: &str, world: &World) -> ActiveNode {
    ActiveNode {
        id: NameNodeId::new("ns1", "nn1"),
        hostname: hostname.to_owned(),
        port: world.nn1.address.port().into(),
        zkfc_port: 1,
    }
}

#[tokio::test]
async fn a_namenode_that_was_moved_may_still_run_where_it_was() {
    let world = World::new(LONG_SESSION_TIMEOUT).await;
    world.ensemble.set_breadcrumb(nn1_at("moved.invalid", &world).encode());
    let node = world.run("nn1").await;
    let timeline = node.failover().await;
    let Outcome::Failed(why) = timeline.outcome else { panic!("{timeline:?}") };
    assert!(why.contains("moved.invalid") && why.contains("shell(false)"), "{why}");
    assert!(!world.nn1.is_active());
    node.handle.confirm_fenced(node.own.id.clone(), "ann".to_owned()).await.unwrap();
    node.is("ACTIVE").await;
}

#[tokio::test]
async fn a_namenode_that_is_not_configured_steps_down_unless_it_is_of_another_cluster() {
    let (ours, other) = (FakeNameNode::active().await, FakeNameNode::active_in("CID-2").await);
    let world = World::new(LONG_SESSION_TIMEOUT).await.set("dfs.ha.fencing.methods", "shell(true)");
    world.ensemble.set_breadcrumb(node("nn9", other.address, 1).encode());
    let running = world.run("nn1").await;
    let timeline = running.failover().await;
    assert!(
        matches!(&timeline.outcome, Outcome::Failed(why) if why.contains("(cluster ID CID-2)"))
    );
    assert!(other.transitions().is_empty() && !world.nn1.is_active());
    drop(running);

    let world = World::new(LONG_SESSION_TIMEOUT).await;
    world.ensemble.set_breadcrumb(node("nn9", ours.address, 1).encode());
    let _running = world.run_until("nn1", "ACTIVE").await;
    assert_eq!(ours.transitions(), ["transitionToStandby"]);
}

#[tokio::test]
async fn a_host_may_be_spelled_in_another_way() {
    let world = World::new(LONG_SESSION_TIMEOUT).await;
    world.ensemble.set_breadcrumb(nn1_at("127.0.0.9", &world).encode());
    let _node = world.run_until("nn1", "ACTIVE").await;
}
