//! Tests of becoming active.

use failover::types::ActiveNode;
use failover::zookeeper::ledger::{FailoverRecord, Outcome};

use super::*;

#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn fc_023_healthy_namenode_becomes_active_after_lock_and_breadcrumb() {
    scenario(async |world| {
        let node = world.run_until(NN1, "ACTIVE").await;
        assert!(world.nn1.is_active());
        let data = world.lock().unwrap().data;
        assert_eq!(ActiveNode::decode(&data), Ok(node.own.clone()));
        assert_eq!(world.breadcrumb().unwrap().data, data);
        let timeline = node.failover().await;
        assert_eq!((timeline.from, timeline.outcome), (None, Outcome::Activated));
        assert_eq!(timeline.why.to_string(), "this node joined the election");
    });
}

#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn fc_024_second_node_becomes_standby_and_takes_over_when_the_lock_is_free() {
    scenario(async |world| {
        let first = world.run_until(NN1, "ACTIVE").await;
        let second = world.run_until(NN2, "STANDBY").await;
        let written = |node: &ControllerProcess| node.status().breadcrumb_age_seconds;
        assert!(written(&first).is_some_and(|age| age < 10.0));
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
    });
}

#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn fc_040_a_failed_activation_gives_the_lock_to_another() {
    scenario(async |world| {
        world.nn1.set_behaviour(Behaviour::FailsPromotion);
        let stubborn = world.run(NN1).await;
        let timeline = stubborn.failover().await;
        assert!(matches!(&timeline.outcome, Outcome::Failed(why) if why.contains("no quorum")));
        world.run_until(NN2, "ACTIVE").await;
        assert!(world.nn2.is_active());
        until("nn1 is standby", || {
            world.nn1.transitions().contains(&"transitionToStandby".to_owned())
        })
        .await;
    });
}

#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn fc_060_a_node_made_an_observer_since_its_last_check_fences_no_namenode() {
    scenario(async |world| {
        let world = world.with_sshd();
        let first = world.run_until(NN1, "ACTIVE").await;
        let breadcrumb = world.breadcrumb().unwrap();
        let world = world.set("ha.health-monitor.check-interval.ms", 600_000);
        let second = world.run_until(NN2, "STANDBY").await;
        until("it is standby", || world.nn2.transitions() == ["transitionToStandby"]).await;
        world.nn2.set_behaviour(Behaviour::Observer);
        world.nn1.kill();
        first.kill();
        world.expire(NN1);
        second.is("INIT").await;
        until("the lock is free", || world.lock().is_none()).await;
        assert_eq!(world.breadcrumb().unwrap().version, breadcrumb.version);
        assert_eq!(world.nn2.transitions(), ["transitionToStandby"]);
    });
}

#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn fc_111_lease_expiry_during_fencing_aborts_the_failover() {
    scenario(async |world| {
        // The graceful step outlasts the lease, but not the session.
        let world = world
            .with_sshd()
            .set("ha.zookeeper.session-timeout.ms", 30_000)
            .set("ha.failover-controller.graceful-fence.rpc-timeout.ms", 25_000);
        let nn2 = world.leave_breadcrumb_of_nn2();
        world.nn2.set_behaviour(Behaviour::HangsInDemotion);
        world.nn2.promote().await;
        let node = world.run(NN1).await;
        until("fencing runs", || !world.nn2.transitions().is_empty()).await;
        // If the controller stayed connected, it would find that it still holds the lock, and start
        // another failover.
        world.ensemble.set_quorum(false);
        until("the lease is out", || {
            node.status().session.is_some_and(|session| session.lease_remaining_seconds <= 0.0)
        })
        .await;
        // Each of the four reads that try to confirm the session waits for one session timeout.
        sleep(Duration::from_secs(90)).await;
        assert!(node.status().failovers.is_empty());
        until("the failover has ended", || !node.status().failovers.is_empty()).await;
        let ended = node.status().failovers.remove(0);
        assert!(!ended.ok, "{ended:?}");
        assert_eq!(ended.fenced_by.map(|by| by.starts_with("sshfence")), Some(true));
        let breadcrumb = world.breadcrumb().unwrap();
        assert_eq!((breadcrumb.version, breadcrumb.data), (0, nn2.encode().into()));
        assert!(!world.nn1.is_active());
        world.ensemble.set_quorum(true);
        node.is("ACTIVE").await;
        let failed = |record: &FailoverRecord| matches!(record.outcome, Outcome::Failed(_));
        let timeline = node.failover_that(failed).await;
        let Outcome::Failed(why) = &timeline.outcome else { panic!("{timeline:?}") };
        assert!(why.contains("ZooKeeper has not confirmed"), "{why}");
    });
}
