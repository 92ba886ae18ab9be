//! Tests of ZooKeeper outages and data loss.

use failover::zookeeper::ledger::Outcome;

use super::*;
use crate::ha::kernel::Freeze;
use crate::ha::topology::PARENT_ZNODE;

#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn fc_028_without_contact_the_namenode_is_left_as_it_is() {
    scenario(async |world| {
        let node = world.run_until(NN1, "ACTIVE").await;
        let session = world.lock().unwrap().session;
        let transitions = world.nn1.transitions();
        world.ensemble.set_quorum(false);
        node.is("NEUTRAL").await;
        assert_eq!(world.nn1.transitions(), transitions);
        world.ensemble.set_quorum(true);
        node.is("ACTIVE").await;
        assert_eq!(world.lock().unwrap().session, session);
    });
}

#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn fc_030_controller_rejoins_with_a_new_session_after_expiry() {
    scenario(async |world| {
        let node = world.run_until(NN1, "ACTIVE").await;
        let session = world.lock().unwrap().session;
        world.expire(NN1);
        until("a new session has the lock", || {
            world.lock().is_some_and(|lock| lock.session != session)
        })
        .await;
        node.is("ACTIVE").await;
        assert_eq!(node.status().counters.expired_sessions, 1);
        assert!(
            world.nn1.transitions().iter().all(|transitions| transitions == "transitionToActive")
        );
    });
}

/// Makes the controller of nn1 close its session, and open the next session during an outage.
async fn rejoin_without_zookeeper(world: &World, node: &ControllerProcess) {
    world.nn1.set_behaviour(Behaviour::Unhealthy);
    node.is("INIT").await;
    until("the lock is free", || world.lock().is_none()).await;
    world.ensemble.set_quorum(false);
    world.nn1.set_behaviour(Behaviour::Normal);
}

#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn fc_019_controller_waits_for_an_unreachable_ensemble() {
    scenario(async |world| {
        let node = world.run_until(NN1, "ACTIVE").await;
        world.ensemble.set_quorum(false);
        let session = world.lock().unwrap().session;
        world.expire(NN1);
        node.is("NEUTRAL").await;
        sleep(Duration::from_secs(60)).await;
        world.ensemble.set_quorum(true);
        node.is("ACTIVE").await;
        assert!(world.lock().is_some_and(|lock| lock.session != session));

        rejoin_without_zookeeper(&world, &node).await;
        sleep(Duration::from_secs(60)).await;
        world.ensemble.set_quorum(true);
        node.is("ACTIVE").await;
    });
}

#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn fc_017_controller_exits_if_its_credentials_are_rejected() {
    scenario(async |world| {
        let node = world.run_until(NN1, "ACTIVE").await;
        world.ensemble.reject_credentials_of(namenode_host(NN1));
        assert_eq!(node.exit_status().await, 1);
        assert!(world.nn1.is_active());
    });
}

#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn controller_rechecks_the_lock_after_a_stall() {
    scenario(async |world| {
        let node = world.run_until(NN1, "ACTIVE").await;
        let before = world.nn1.transitions().len();
        kernel::set_frozen(node.process, Freeze::Signal, true);
        sleep(Duration::from_secs(4)).await;
        kernel::set_frozen(node.process, Freeze::Signal, false);
        until("it checked and continued", || world.nn1.transitions().len() > before).await;
        node.is("ACTIVE").await;
        assert_eq!(world.nn1.transitions()[before], "transitionToActive");
    });
}

#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn fc_057_an_unhealthy_namenode_leaves_the_election_and_comes_back() {
    scenario(async |world| {
        let node = world.run_until(NN1, "ACTIVE").await;
        world.nn1.set_behaviour(Behaviour::Unhealthy);
        node.is("INIT").await;
        until("the lock is free", || world.lock().is_none()).await;
        assert!(world.breadcrumb().is_some());
        assert!(node.status().health_reason.contains("no disk"));
        world.nn1.set_behaviour(Behaviour::Normal);
        node.is("ACTIVE").await;
    });
}

#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn the_active_survives_the_loss_of_the_data_and_can_be_replaced_again() {
    scenario(async |world| {
        let world = world.with_sshd();
        let one = world.run_until(NN1, "ACTIVE").await;
        let two = world.run_until(NN2, "STANDBY").await;
        world.ensemble.set_quorum(false);
        world.expire(NN1);
        world.expire(NN2);
        world.ensemble.remove("/hadoop-ha");
        world.ensemble.set_quorum(true);
        until("the lock is back", || world.lock().is_some()).await;
        assert_eq!(world.breadcrumb().unwrap().data, one.own.encode());
        two.is("STANDBY").await;
        one.is("ACTIVE").await;
        assert!(!world.nn1.transitions().contains(&"transitionToStandby".to_owned()));
        assert!(!world.nn2.transitions().contains(&"transitionToActive".to_owned()));
        world.nn1.kill();
        two.is("ACTIVE").await;
    });
}

/// Simulates `-formatZK -force -force`.
#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn clearing_zookeeper_under_running_controllers_makes_no_second_active() {
    scenario(async |world| {
        let one = world.run_until(NN1, "ACTIVE").await;
        let two = world.run_until(NN2, "STANDBY").await;
        world.ensemble.remove(PARENT_ZNODE);
        world.ensemble.put(PARENT_ZNODE, b"");
        until("a node is active again", || {
            assert!(!(world.nn1.is_active() && world.nn2.is_active()));
            let is_active = [&one, &two].iter().any(|node| node.status().elector == "ACTIVE");
            is_active && world.lock().is_some() && world.breadcrumb().is_some()
        })
        .await;
    });
}

/// This happens if the active NameNode's controller is Hadoop's ZKFC, which exits when its znodes
/// are lost, and ZooKeeper was then formatted.
#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn an_active_that_no_breadcrumb_names_is_left_alone() {
    scenario(async |world| {
        let world = world.with_active_nn2().await;
        let node = world.run(NN1).await;
        let Outcome::Failed(why) = node.failover().await.outcome else { panic!("a second active") };
        assert!(why.contains("ns1/nn2 reports that it is active"), "{why}");
        assert!(!world.nn1.is_active() && world.nn2.transitions().is_empty());
        world.nn2.demote().await;
        node.is("ACTIVE").await;
    });
}
