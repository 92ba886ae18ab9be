//! Tests of fencing an old active NameNode.

use failover::types::{ActiveNode, NameNodeId};
use failover::zookeeper::ledger::Outcome;
use test_support::fault::Peers;

use super::*;
use crate::ha::hosts::namenode;
use crate::ha::hosts::ssh::NEXT_LOGIN_RELAY;
use crate::ha::topology::quorum_host;
use crate::hosts::{JOURNAL, RPC_PORT};

/// The default timeout of `transitionToStandby` during graceful fencing.
const GRACEFUL_TIMEOUT: Duration = Duration::from_secs(5);

#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn fc_091_a_node_that_steps_down_is_not_fenced_by_force() {
    scenario(async |world| {
        let world = world.with_active_nn2().await.with_sshd();
        world.leave_breadcrumb_of_nn2();
        world.run_until(NN1, "ACTIVE").await;
        assert_eq!(world.nn2.transitions(), ["transitionToStandby"]);
        assert!(world.nn2.is_alive());
        assert!(world.nn1.is_active() && !world.nn2.is_active());
    });
}

#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn a_node_that_reports_standby_is_left_alone() {
    scenario(async |world| {
        world.leave_breadcrumb_of_nn2();
        let node = world.run_until(NN1, "ACTIVE").await;
        assert!(world.nn2.transitions().is_empty());
        assert_eq!(node.fenced_by().as_deref(), Some("being standby"));
    });
}

#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn hung_namenode_is_fenced_by_force_after_the_graceful_timeout() {
    scenario(async |world| {
        let world = world.with_active_nn2().await.with_sshd();
        world.leave_breadcrumb_of_nn2();
        world.nn2.set_behaviour(Behaviour::Hung);
        let node = world.run(NN1).await;
        let timeline = node.failover().await;
        assert_eq!(timeline.outcome, Outcome::Activated);
        let fence_ms = u128::from(timeline.phases.fence_ms.unwrap());
        let limit_ms = GRACEFUL_TIMEOUT.as_millis();
        assert!((limit_ms..limit_ms * 2).contains(&fence_ms), "{timeline:?}");
    });
}

#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn a_slow_namenode_is_asked_to_stand_by_and_not_forced() {
    scenario(async |world| {
        let world = world.with_active_nn2().await.with_sshd();
        world.leave_breadcrumb_of_nn2();
        world.nn2.set_behaviour(Behaviour::Slow);
        world.run_until(NN1, "ACTIVE").await;
        assert_eq!(world.nn2.transitions(), ["transitionToStandby"]);
        assert!(world.nn2.is_alive());
    });
}

/// The NameNode may be in a GC pause that ends during the graceful step. Hadoop's ZKFC would not
/// kill the NameNode in that case.
#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn a_silent_namenode_on_a_running_host_gets_the_whole_graceful_step() {
    scenario(async |world| {
        let world = world.with_active_nn2().await.with_sshd();
        world.run_until(NN2, "ACTIVE").await;
        let node = world.run(NN1).await;
        world.nn2.set_behaviour(Behaviour::Hung);
        let fencing = node.failover().await.fencing.unwrap();
        assert!(fencing.contains("no response within 5s"), "{fencing}");
    });
}

#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn fc_042_breadcrumb_is_kept_if_fencing_fails() {
    scenario(async |world| {
        let world = world.with_active_nn2().await;
        let nn2 = world.leave_breadcrumb_of_nn2();
        world.nn2.kill();
        let node = world.run(NN1).await;
        let timeline = node.failover().await;
        assert!(matches!(timeline.outcome, Outcome::Failed(_)));
        assert_eq!(world.breadcrumb().unwrap().data, nn2.encode());
        assert!(
            world.nn1.transitions().iter().all(|transitions| transitions != "transitionToActive")
        );
        let stuck = node.status().stuck_fencing.unwrap();
        assert_eq!(stuck.target, nn2);
        assert!(stuck.reason.contains("sshfence"), "{}", stuck.reason);
    });
}

#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn fencing_is_no_longer_reported_as_stuck_when_the_old_controller_returns() {
    scenario(async |world| {
        let world = world.with_active_nn2().await;
        world.leave_breadcrumb_of_nn2();
        world.nn2.set_behaviour(Behaviour::FailsDemotion);
        let node = world.run(NN1).await;
        until("stuck", || node.status().stuck_fencing.is_some()).await;
        world.run_until(NN2, "ACTIVE").await;
        until("not stuck", || node.status().stuck_fencing.is_none()).await;
        assert_eq!(node.status().elector, "STANDBY");
    });
}

#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn operator_can_confirm_fencing_that_fails() {
    scenario(async |world| {
        let world = world.with_active_nn2().await;
        let nn2 = world.leave_breadcrumb_of_nn2();
        world.nn2.kill();
        let node = world.run(NN1).await;
        until("stuck", || node.status().stuck_fencing.is_some()).await;
        let wrong = node.handle.confirm_fenced(node.own.id.clone(), "ann".to_owned()).await;
        assert!(wrong.unwrap_err().to_string().contains("nn2"));
        node.handle.confirm_fenced(nn2.id, "ann".to_owned()).await.unwrap();
        node.is("ACTIVE").await;
    });
}

#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn a_starting_node_is_not_killed() {
    scenario(async |world| {
        let world = world.with_sshd();
        world.leave_breadcrumb_of_nn2();
        world.nn2.set_behaviour(Behaviour::Starting);
        let node = world.run(NN1).await;
        let timeline = node.failover().await;
        assert!(matches!(&timeline.outcome, Outcome::Failed(why) if why.contains("starting")));
        world.nn2.set_behaviour(Behaviour::Normal);
        node.is("ACTIVE").await;
        assert!(world.nn2.is_alive());
        // The outage includes the failed attempt, and it began before the controller started.
        let done = node.failover_that(|record| record.outcome.is_activated()).await;
        assert!(done.phases.total_ms + 10 >= done.at_ms - timeline.at_ms, "{done:?}");
        assert!(
            done.why.to_string().contains("failed attempt") && done.why.is_lower_bound,
            "{done:?}"
        );
    });
}

/// This happens if `dfs.namenode.servicerpc-address` is added while nn2 is active.
#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn a_node_that_became_active_at_an_older_port_is_fenced_there() {
    scenario(async |world| {
        let key = "dfs.namenode.servicerpc-address.ns1.nn2";
        let world = world.with_active_nn2().await;
        world.leave_breadcrumb_of_nn2();
        let world = world.set(key, format!("{}:1", namenode_host(NN2)));
        world.run_until(NN1, "ACTIVE").await;
        assert_eq!(world.nn2.transitions(), ["transitionToStandby"]);
    });
}

#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn a_namenode_that_is_not_configured_steps_down_unless_it_is_of_another_cluster() {
    scenario(async |world| {
        let world = world.with_sshd();
        let nn9 = NameNodeProcess::new(namenode::start(Role::Third, true));
        nn9.promote().await;
        nn9.set_behaviour(Behaviour::InAnotherCluster);
        let id = NameNodeId::new("ns1", "nn9");
        let hostname = namenode_host(Role::Third).to_string();
        world.set_breadcrumb(&ActiveNode { id, hostname, ..world.leave_breadcrumb_of_nn2() });
        let node = world.run(NN1).await;
        let outcome = node.failover().await.outcome;
        assert!(matches!(&outcome, Outcome::Failed(why) if why.contains("(cluster ID CID-2)")));
        assert!(nn9.transitions().is_empty() && !world.nn1.is_active());

        nn9.set_behaviour(Behaviour::Normal);
        node.is("ACTIVE").await;
        assert_eq!(nn9.transitions(), ["transitionToStandby"]);
        assert!(nn9.is_alive());
    });
}

#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn the_open_login_fences_through_a_firewall_that_drops_new_connections() {
    scenario(async |world| {
        let world = world.with_sshd().set("dfs.ha.zkfc.rs.self-fencing", false);
        world.run_until(NN2, "ACTIVE").await;
        NEXT_LOGIN_RELAY.set(Some(kernel::current()));
        let node = world.run_until(NN1, "STANDBY").await;
        until("nn1's controller logs in", || NEXT_LOGIN_RELAY.get().is_none()).await;
        world.partition(NN2, SCENARIO_TIMEOUT);
        assert_eq!(node.failover().await.outcome, Outcome::Activated);
        assert_eq!(node.fenced_by().as_deref(), Some("sshfence"));
        assert!(!world.nn2.is_alive());
    });
}

#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn only_a_check_through_the_open_login_replaces_the_retry_after_a_crash() {
    for keeps_login in [true, false] {
        scenario(async |world| {
            let world = world.with_sshd().set("dfs.ha.zkfc.rs.fencing.ssh.keep-login", keeps_login);
            world.run_until(NN2, "ACTIVE").await;
            let node = world.run_until(NN1, "STANDBY").await;
            tokio::time::sleep(Duration::from_secs(5)).await;
            world.nn2.kill();
            let timeline = node.failover().await;
            assert_eq!(node.fenced_by().as_deref(), Some("sshfence"));
            assert_eq!(timeline.phases.fence_ms.unwrap() < 1000, keeps_login, "{timeline:?}");
        });
    }
}

/// The first SYN is lost, so the refusal arrives only after a second.
#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn the_pause_before_the_retry_begins_with_the_refusal() {
    scenario(async |world| {
        let world = world.with_active_nn2().await.with_sshd();
        world.leave_breadcrumb_of_nn2();
        world.set_faults(
            "Partitioned(Standby, NameNodeHosts, Dropped) 0..0.7; \
             Partitioned(Standby, NameNodeHosts, Rejected) 0.7..1.8",
        );
        let node = world.run(NN1).await;
        let timeline = node.failover().await;
        assert_eq!(timeline.outcome, Outcome::Activated);
        assert!(timeline.phases.fence_ms.unwrap() >= 2000, "{timeline:?}");
        assert_eq!(node.fenced_by().as_deref(), Some("transitionToStandby"));
    });
}

#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn a_missing_route_is_retried_even_if_timeouts_are_not() {
    scenario(async |world| {
        let world = world.with_active_nn2().await.with_sshd();
        let world = world.set("ha.failover-controller.graceful-fence.connection.retries", 0);
        world.leave_breadcrumb_of_nn2();
        // Only the routes are lost. After 30 s, each connection attempt fails within 3 s.
        world.set_faults("PowerLoss(Standby) 0..33.5");
        tokio::time::sleep(Duration::from_secs(30)).await;
        world.run_until(NN1, "ACTIVE").await;
        assert_eq!(world.nn2.transitions(), ["transitionToStandby"]);
        assert!(!is_logged("trying method"));
    });
}

/// An epoch on the first JournalNode alone would let the other two keep renewing the lease.
#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn a_lease_expires_although_the_controllers_list_different_journalnodes() {
    scenario(async |world| {
        world.run_until(NN2, "ACTIVE").await;
        let journal = format!("qjournal://{}:{RPC_PORT}/{JOURNAL}", quorum_host(0));
        let world = world.set("dfs.namenode.shared.edits.dir", journal);
        world.run_until(NN1, "STANDBY").await;
        until("nn2 has a lease", || {
            world.ensemble.znode("/hadoop-ha/ns1/zkfc-rs/self-fencing").is_some()
        })
        .await;
        world.partition_from(NN2, &[Peers::ZooKeeper, Peers::NameNodeHosts], WAIT_TIMEOUT);
        until("nn1 is active", || world.nn1.is_active()).await;
        assert!(!world.nn2.is_active());
    });
}

#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn an_epoch_on_other_journalnodes_does_not_end_a_lease() {
    scenario(async |world| {
        let journal = |node| format!("qjournal://{}:{RPC_PORT}/{JOURNAL}", quorum_host(node));
        let world = world.set("dfs.namenode.shared.edits.dir", journal(0));
        world.run_until(NN2, "ACTIVE").await;
        let world = world.set("dfs.namenode.shared.edits.dir", journal(1));
        let node = world.run_until(NN1, "STANDBY").await;
        until("nn2 has a lease", || {
            world.ensemble.znode("/hadoop-ha/ns1/zkfc-rs/self-fencing").is_some()
        })
        .await;
        world.set_faults(
            "Partitioned(Standby, ZooKeeper, Dropped) 0..200; \
             Partitioned(Standby, NameNodeHosts, Dropped) 0..200; \
             Partitioned(Active, QuorumHost(0), Rejected) 0..200",
        );
        assert!(matches!(node.failover().await.outcome, Outcome::Failed(_)));
        assert!(!world.nn1.is_active());
    });
}

#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn a_slow_namenode_steps_down_when_its_partition_heals() {
    scenario(async |world| {
        let world = world.with_active_nn2().await.with_sshd();
        world.leave_breadcrumb_of_nn2();
        world.nn2.set_behaviour(Behaviour::Slow);
        world.partition(NN2, Duration::from_secs(12));
        world.run_until(NN1, "ACTIVE").await;
        assert!(world.nn2.is_alive() && !world.nn2.is_active());
    });
}

#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn a_paused_namenode_gets_the_time_that_the_zkfc_of_its_release_would_give() {
    for (release, dump_timeout_ms, seconds) in [
        ("2.7.7", None, 50),
        ("2.7.7", Some(20_000), 70),
        ("2.6.0-cdh5.16.2", None, 70),
        ("3.4.3", None, 70),
    ] {
        scenario(async |mut world| {
            if let Some(millis) = dump_timeout_ms {
                world = world.set("dfs.ha.zkfc.nn.http.timeout.ms", millis);
            }
            let world = world.with_sshd().set("dfs.ha.zkfc.rs.self-fencing", false);
            world.nn1.set_behaviour(Behaviour::Release(release));
            let _first = world.run_until(NN1, "ACTIVE").await;
            let second = world.run_until(NN2, "STANDBY").await;
            world.nn1.set_gc_pause(true);
            let paused = Instant::now();
            second.is("ACTIVE").await;
            let took = paused.elapsed().as_secs();
            assert!((seconds..=seconds + 2).contains(&took), "{release}: {took} s");
        });
    }
}
