//! Tests of stopping and restarting a controller.

use failover::daemon::Exit;
use failover::namenode::CallOptions;
use failover::rpc::PeerController;
use hadoop_ipc::client::Target;

use super::*;
use crate::ha::topology::LOCK_ZNODE;

/// The time that the daemon allows for a failover whose demotion has been sent.
const STOP_TIMEOUT: Duration = Duration::from_secs(8);
/// The time after which systemd kills a controller that is stopping.
const UNIT_TIMEOUT: Duration = Duration::from_secs(10);
/// The time after which Hadoop's scripts kill a daemon that is stopping.
const KILL_TIMEOUT: Duration = Duration::from_secs(5);
/// The lifetime of a controller in a crash loop.
const CRASH_INTERVAL: Duration = Duration::from_secs(3);

/// Starts the controllers of the active nn1 and of the standby nn2.
async fn start_both(world: &World) -> (ControllerProcess, ControllerProcess) {
    let first = world.run_until(NN1, "ACTIVE").await;
    until("the lock is marked", || world.is_lock_marked()).await;
    let second = world.run(NN2).await;
    until("nn2 is standby", || world.nn2.transitions() == ["transitionToStandby"]).await;
    (first, second)
}

/// Stops the controller of the active nn1 while nn1 hangs, and returns the duration of the
/// shutdown.
async fn stop_during_hang(world: &World, hang: Behaviour) -> Duration {
    let (first, _) = start_both(world).await;
    world.nn1.set_behaviour(hang);
    let begun = Instant::now();
    first.stop(Exit::Terminated).await;
    begun.elapsed()
}

/// Starts both controllers, then stops the controller of nn1 without closing its session. Returns
/// the standby's controller.
async fn left_behind(world: &World) -> ControllerProcess {
    let (first, second) = start_both(world).await;
    first.stop(Exit::Replaced).await;
    second
}

#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn a_stop_hands_over_without_fencing() {
    scenario(async |world| {
        let (first, second) = start_both(&world).await;
        first.stop(Exit::Terminated).await;
        second.is("ACTIVE").await;
        assert!(world.nn2.is_active() && !world.nn1.is_active());
        assert_eq!(second.failover().await.fencing, None);
    });
}

#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn a_standby_with_an_unknown_controller_port_takes_over_when_the_lock_expires() {
    scenario(async |world| {
        let key = "dfs.ha.zkfc.port.ns1.nn2";
        let world = world.set(key, 0);
        let first = world.run_until(NN1, "ACTIVE").await;
        // The simulated kernel does not assign ports to listeners.
        let world = world.set(key, 8018);
        let second = world.run_until(NN2, "STANDBY").await;
        first.stop(Exit::Terminated).await;
        assert!(is_logged("the controller port for ns1/nn2 is unknown"));
        assert!(world.nn1.is_active());
        second.is("ACTIVE").await;
        assert!(world.nn1.is_alive() && !world.nn1.is_active());
    });
}

#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn a_stop_of_a_standby_touches_nothing() {
    scenario(async |world| {
        world.run_until(NN1, "ACTIVE").await;
        let second = world.run(NN2).await;
        until("nn2 is standby", || world.nn2.transitions() == ["transitionToStandby"]).await;
        let transitions = world.nn2.transitions();
        second.stop(Exit::Terminated).await;
        assert_eq!(world.nn2.transitions(), transitions);
        assert!(world.nn1.is_active());
        assert_eq!(
            [NN1, NN2].map(|role| world.ensemble.has_session_of(namenode_host(role))),
            [true, false]
        );
    });
}

#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn a_stop_that_times_out_during_the_survey_leaves_the_lock() {
    scenario(async |world| {
        let took = stop_during_hang(&world, Behaviour::Hung).await;
        assert!(took < KILL_TIMEOUT, "{took:?}");
        assert_eq!(world.ensemble.owner(LOCK_ZNODE), Some(namenode_host(NN1)));
        assert!(world.breadcrumb().is_some(), "standby was never confirmed");
    });
}

#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn hung_namenode_delays_shutdown_only_until_the_stop_timeout() {
    scenario(async |world| {
        let took = stop_during_hang(&world, Behaviour::HangsInDemotion).await;
        assert!((STOP_TIMEOUT..UNIT_TIMEOUT).contains(&took), "{took:?}");
        assert!(is_logged("transition to standby is pending"));
        assert_eq!(world.ensemble.owner(LOCK_ZNODE), Some(namenode_host(NN1)));
        assert!(world.breadcrumb().is_some(), "standby was never confirmed");
    });
}

/// The exit times cover one renewal interval, so that a renewal follows some exits immediately.
#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn the_lease_record_stays_if_the_namenode_exits_during_a_stop() {
    for exit_ms in (100..=2100).step_by(100) {
        scenario(async |world| {
            let has_record =
                || world.ensemble.znode("/hadoop-ha/ns1/zkfc-rs/self-fencing").is_some();
            let (first, _) = start_both(&world).await;
            until("nn1 has a lease", has_record).await;
            world.nn1.set_behaviour(Behaviour::HangsInDemotion);
            tokio::join!(first.stop(Exit::Terminated), async {
                sleep(Duration::from_millis(exit_ms)).await;
                world.nn1.kill();
            });
            assert!(has_record(), "the NameNode exited after {exit_ms} ms");
        });
    }
}

#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn the_next_process_takes_the_lock_over_and_the_namenode_stays_active() {
    scenario(async |world| {
        let second = left_behind(&world).await;
        let before = world.lock().unwrap();
        let next = world.run(NN1).await;
        next.is("ACTIVE").await;
        let after = world.lock().unwrap();
        assert!(after.session != before.session && after.data == before.data);
        assert!(
            world.nn1.transitions().iter().all(|transitions| transitions == "transitionToActive")
        );
        assert_eq!(world.nn2.transitions(), ["transitionToStandby"]);
        second.is("STANDBY").await;
    });
}

#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn a_crash_looping_controller_loses_the_lock_of_a_hung_namenode() {
    scenario(async |world| {
        let world = world.with_sshd();
        left_behind(&world).await;
        world.nn1.set_behaviour(Behaviour::Hung);
        let begun = Instant::now();
        while !world.nn2.is_active() {
            assert!(begun.elapsed() < WAIT_TIMEOUT, "the hung NameNode was not replaced");
            let controller = world.run(NN1).await;
            sleep(CRASH_INTERVAL).await;
            controller.kill();
        }
    });
}

#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn the_lock_survives_one_reload_in_every_gc_pause() {
    scenario(async |world| {
        let (mut controller, _) = start_both(&world).await;
        for _ in 0..2 {
            let old = world.lock().unwrap().session;
            world.nn1.set_gc_pause(true);
            controller.stop(Exit::Replaced).await;
            controller = world.run(NN1).await;
            assert_ne!(world.lock().unwrap().session, old);
            world.nn1.set_gc_pause(false);
            controller.is("ACTIVE").await;
            until("the lock is marked", || world.is_lock_marked()).await;
        }
        assert!(
            world.nn1.transitions().iter().all(|transition| transition == "transitionToActive")
        );
    });
}

#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn a_new_session_takes_over_the_lock_of_a_session_that_was_reported_as_expired() {
    scenario(async |world| {
        let first = world.run_until(NN1, "ACTIVE").await;
        until("the lock is marked", || world.is_lock_marked()).await;
        let old = world.lock().unwrap().session;
        world.ensemble.report_expiry_to(namenode_host(NN1));
        let begun = Instant::now();
        let has_moved = || world.lock().is_some_and(|lock| lock.session != old);
        until("the new session has the lock", has_moved).await;
        assert!(begun.elapsed() < Duration::from_secs(5), "the old session has timed out");
        first.is("ACTIVE").await;
        assert!(
            world.nn1.transitions().iter().all(|transition| transition == "transitionToActive")
        );
    });
}

#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn session_left_by_a_controller_on_another_port_is_not_taken_over() {
    scenario(async |world| {
        let second = left_behind(&world).await;
        let world = world.set("dfs.ha.zkfc.port.ns1.nn1", 8018);
        let old_lock = world.lock();
        let next = world.run_until(NN1, "STANDBY").await;
        assert_eq!(world.lock(), old_lock);
        until("a node is active", || {
            [&next, &second].iter().any(|node| node.status().elector == "ACTIVE")
        })
        .await;
    });
}

#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn a_namenode_that_was_fenced_meanwhile_is_not_taken_for_active() {
    scenario(async |world| {
        left_behind(&world).await;
        world.nn1.demote().await;
        let ghost = world.lock().unwrap().session;
        let next = world.run(NN1).await;
        next.is("STANDBY").await;
        assert_eq!(world.lock().unwrap().session, ghost);
    });
}

const CALL_TIMEOUT: Duration = Duration::from_secs(20);

fn caller(node: &ControllerProcess) -> PeerController {
    let address =
        Target::new(node.own.hostname.clone(), u16::try_from(node.own.zkfc_port).unwrap());
    PeerController::new(address, &CallOptions::new(Some("hdfs".to_owned())).without_retries())
}

#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn fc_069_after_ceding_there_is_no_lock_and_no_breadcrumb() {
    scenario(async |world| {
        let node = world.run_until(NN1, "ACTIVE").await;
        caller(&node).cede_active(60_000, CALL_TIMEOUT).await.unwrap();
        assert_eq!(world.lock(), None);
        assert_eq!(world.breadcrumb(), None);
        assert!(!world.nn1.is_active());
        let left = node.status().delay_remaining_seconds;
        assert!((50.0..=60.0).contains(&left), "{left}");
        assert_eq!(node.status().counters.cedes, 1);

        caller(&node).cede_active(-1, CALL_TIMEOUT).await.unwrap();
        node.is("ACTIVE").await;
    });
}

#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn fc_076_a_graceful_failover_moves_the_active_without_fencing() {
    scenario(async |world| {
        let first = world.run_until(NN1, "ACTIVE").await;
        let second = world.run_until(NN2, "STANDBY").await;
        caller(&second).graceful_failover(CALL_TIMEOUT).await.unwrap();
        assert!(world.nn2.is_active() && !world.nn1.is_active());
        second.is("ACTIVE").await;
        first.is("STANDBY").await;
        assert_eq!(second.failover().await.fencing, None);
    });
}

#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn fc_075_graceful_failover_without_an_active_returns_the_reason() {
    scenario(async |world| {
        let node = world.run_until(NN1, "ACTIVE").await;
        caller(&node).cede_active(60_000, CALL_TIMEOUT).await.unwrap();
        let fault = caller(&node).graceful_failover(CALL_TIMEOUT).await.unwrap_err();
        assert!(
            fault.message.contains("ServiceFailedException: no other node is active"),
            "{fault}"
        );
    });
}

#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn fc_078_when_the_actives_controller_is_down_the_active_stays() {
    scenario(async |world| {
        let first = world.run_until(NN1, "ACTIVE").await;
        let second = world.run_until(NN2, "STANDBY").await;
        first.kill();
        let fault = caller(&second).graceful_failover(CALL_TIMEOUT).await.unwrap_err();
        assert!(fault.message.contains("ConnectException"), "{fault}");
        assert!(world.nn1.is_active() && !world.nn2.is_active());
    });
}
