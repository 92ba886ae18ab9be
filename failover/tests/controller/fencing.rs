use std::path::Path;

use failover::types::{ActiveNode, NameNodeId};
use failover::zookeeper::ledger::Outcome;

use crate::{BREADCRUMB, GRACEFUL_TIMEOUT, LONG_SESSION_TIMEOUT, World};

fn touch(path: &Path) -> String {
    format!("shell(touch {})", path.display())
}

#[tokio::test]
async fn fc_094_forced_fencing_uses_the_methods_configured_for_the_target() {
    let dir = tempfile::tempdir().unwrap();
    let (ours, its) = (dir.path().join("ours"), dir.path().join("its"));
    let world = World::with_active_nn2()
        .await
        .set("ipc.client.connect.retry.interval", "200")
        .set("dfs.ha.fencing.methods.ns1.nn1", touch(&ours))
        .set("dfs.ha.fencing.methods.ns1.nn2", touch(&its));
    world.leave_breadcrumb_of_nn2();
    world.nn2.kill().await;
    let node = world.run_until("nn1", "ACTIVE").await;
    assert!(its.exists() && !ours.exists());
    let timeline = node.failover().await;
    // After a refused connection, the script waits for one retry, and not for the graceful timeout.
    let fence_ms = u128::from(timeline.phases.fence_ms.unwrap());
    assert!((200..GRACEFUL_TIMEOUT.as_millis()).contains(&fence_ms), "{timeline:?}");
    let steps = timeline.fencing.unwrap();
    assert!(steps.contains("shell(touch"));
    let durations = steps.split("graceful (").filter_map(|rest| rest.split_once(" ms)"));
    let graceful_ms: u128 = durations.map(|(ms, _)| ms.parse::<u128>().unwrap()).sum();
    assert!((200..=fence_ms).contains(&graceful_ms), "{steps}");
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
        world.ensemble.put(BREADCRUMB, &old.encode());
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
    world.ensemble.put(BREADCRUMB, &gone.encode());
    let timeline = world.run("nn1").await.failover().await;
    assert!(matches!(&timeline.outcome, Outcome::Failed(why) if why.contains("shell(false)")));
}

#[tokio::test]
async fn fc_008_a_name_that_does_not_resolve_proves_nothing() {
    let world = World::new(LONG_SESSION_TIMEOUT).await;
    let mut strange = world.leave_breadcrumb_of_nn2();
    strange.hostname = "moved.invalid".to_owned();
    world.ensemble.put(BREADCRUMB, &strange.encode());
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
    world.ensemble.put(BREADCRUMB, &strange.encode());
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
    world.ensemble.put(BREADCRUMB, &nn1_at("moved.invalid", &world).encode());
    let node = world.run("nn1").await;
    let timeline = node.failover().await;
    let Outcome::Failed(why) = timeline.outcome else { panic!("{timeline:?}") };
    assert!(why.contains("moved.invalid") && why.contains("shell(false)"), "{why}");
    assert!(!world.nn1.is_active());
    node.handle.confirm_fenced(node.own.id.clone(), "ann".to_owned()).await.unwrap();
    node.is("ACTIVE").await;
}

#[tokio::test]
async fn a_host_may_be_spelled_in_another_way() {
    let world = World::new(LONG_SESSION_TIMEOUT).await;
    world.ensemble.put(BREADCRUMB, &nn1_at("127.0.0.9", &world).encode());
    let _node = world.run_until("nn1", "ACTIVE").await;
}
