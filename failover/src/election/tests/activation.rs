use std::time::Duration;

use bytes::Bytes;

use super::{OTHER, Sim, US, crumb, node};
use crate::election::{
    Breadcrumb, ElectorState, Event, FenceOutcome, LockError, RequestId, SessionEvent, Timer,
};
use crate::types::{ActiveNode, ServiceState};

const SECOND: Duration = Duration::from_secs(1);

fn fails(why: &str) -> FenceOutcome {
    FenceOutcome::Failed(why.to_owned())
}

/// Checks that fencing is attempted once more.
fn fences_again(sim: &mut Sim, wait: Duration) {
    sim.fires(Timer::Rejoin, wait);
    sim.opened().does(["create"]);
    sim.created(Ok(()));
    sim.crumb(Ok(Some(crumb(&node("nn2"), 4))));
}

#[test]
fn fc_038_this_nodes_breadcrumb_needs_no_fencing_whatever_its_bytes() {
    let other_port = ActiveNode { zkfc_port: 18019, ..node("nn1") };
    for (own, text) in
        [(node("nn1"), "names this node, so"), (other_port, "rewriting the breadcrumb")]
    {
        let mut sim = Sim::joining();
        sim.created(Ok(()));
        sim.crumb(Ok(Some(crumb(&own, 3)))).does(["write crumb 3"]).logs(text);
    }
}

#[test]
fn another_namenode_on_the_same_host_is_fenced() {
    let neighbour = ActiveNode { hostname: node("nn1").hostname, ..node("nn2") };
    Sim::joining().created(Ok(())).crumb(Ok(Some(crumb(&neighbour, 3)))).does(["fence ns1/nn2"]);
}

#[test]
fn a_node_with_the_same_id_on_another_host_is_checked() {
    let moved = ActiveNode { hostname: "other.example.com".to_owned(), ..node("nn1") };
    let looking = || {
        let mut sim = Sim::joining();
        sim.created(Ok(()));
        sim.crumb(Ok(Some(crumb(&moved, 3)))).does(["fence ns1/nn1"]).logs("refers to this host");
        sim
    };
    looking()
        .fenced(FenceOutcome::Ourselves)
        .does(["write crumb 3"])
        .logs("rewriting the breadcrumb");
    let mut elsewhere = looking();
    elsewhere.fenced(FenceOutcome::Mismatched("another host".to_owned()));
    elsewhere.does(["close 0", "Rejoin in 1000 ms"]).logs("confirm-fenced");
    elsewhere.on(Event::ConfirmFenced {
        request: RequestId(1),
        node: moved.id.clone(),
        caller: "ann".to_owned(),
    });
    elsewhere.logs("is considered fenced");
}

#[test]
fn fc_039_a_foreign_breadcrumb_is_fenced_and_replaced_by_its_version() {
    let mut sim = Sim::fencing();
    sim.logs("the breadcrumb names ns1/nn2 at nn2.example.com:8020; fencing that NameNode");
    sim.fenced(FenceOutcome::Fenced { by: "sshfence".to_owned() }).does(["write crumb 4"]);
    sim.logs("fenced ns1/nn2 at nn2.example.com:8020 using sshfence");
    sim.wrote(Ok(())).does(["to active"]);
}

#[test]
fn an_old_active_that_is_standby_or_observer_needs_no_force() {
    for state in [ServiceState::Standby, ServiceState::Observer] {
        let mut sim = Sim::fencing();
        sim.fenced(FenceOutcome::Harmless(state))
            .does(["write crumb 4"])
            .logs("does not need to be fenced");
    }
}

#[test]
fn fc_042_failed_fencing_frees_the_lock_and_is_tried_again() {
    let mut sim = Sim::fencing();
    sim.fenced(fails("no route")).does(["close 0", "Rejoin in 1000 ms"]);
    sim.logs("could not fence ns1/nn2 at nn2.example.com:8020 (attempt 1): no route");
    fences_again(&mut sim, SECOND);
    sim.does(["fence ns1/nn2"]);
}

#[test]
fn a_failover_is_no_longer_stuck_once_another_lock_holder_is_active() {
    let is_stuck = |sim: &Sim| sim.controller.status().stuck.is_some();
    let mut sim = Sim::fencing();
    let before_failure = sim.now;
    sim.fenced(fails("no route"));
    sim.fires(Timer::Rejoin, SECOND);
    sim.on(Event::LockHolderActive { at: sim.now });
    assert!(is_stuck(&sim), "this node has not seen another lock holder");

    sim.opened().does(["create"]);
    sim.created(Err(LockError::NodeExists));
    sim.transitioned(Ok(()));
    sim.owner(Ok(Some(OTHER))).is(ElectorState::Standby);
    assert!(is_stuck(&sim), "the other node may fail to fence too");
    sim.on(Event::LockHolderActive { at: before_failure });
    assert!(is_stuck(&sim), "the report is older than the failure");
    sim.on(Event::LockHolderActive { at: sim.now }).does([]);
    assert!(!is_stuck(&sim));
}

#[test]
fn a_stuck_failover_is_logged_once() {
    let mut sim = Sim::fencing();
    for attempt in 1..=5 {
        sim.fenced(fails("no route"));
        let stuck = sim.logged.iter().filter(|line| line.contains("FAILOVER STUCK for 2000 ms"));
        assert!(stuck.clone().all(|line| line.contains("start that NameNode and its controller")));
        assert_eq!(stuck.count(), usize::from(attempt == 3), "{:?}", sim.logged);
        fences_again(&mut sim, SECOND);
    }
    let stuck = sim.controller.status().stuck.unwrap();
    assert_eq!((stuck.attempts, stuck.alarm, stuck.stuck_for.as_secs()), (5, true, 5));
    sim.fenced(FenceOutcome::Fenced { by: "x".to_owned() });
    assert_eq!(sim.controller.status().stuck, None);
}

#[test]
fn a_starting_old_active_is_not_fenced_before_the_timeout() {
    let mut sim = Sim::fencing();
    sim.fenced(FenceOutcome::StillStarting).does(["close 0", "Rejoin in 1000 ms"]);
    sim.logs("will not run for another 60000 ms");
    fences_again(&mut sim, SECOND);
    sim.does(["fence ns1/nn2"]);
    sim.fenced(FenceOutcome::StillStarting).logs("will not run for another 59000 ms");
    fences_again(&mut sim, Duration::from_secs(60));
    sim.does(["fence ns1/nn2 by force"]);
}

#[test]
fn a_node_that_is_not_configured_any_more_is_fenced_too() {
    let mut sim = Sim::joining();
    sim.created(Ok(()));
    sim.crumb(Ok(Some(crumb(&node("nn9"), 1)))).does(["fence ns1/nn9"]);
    sim.fenced(fails("no route")).logs("could not fence ns1/nn9 at nn9.example.com:8020");
}

#[test]
fn an_unusable_breadcrumb_is_reported_and_retried_with_backoff() {
    let junk = Breadcrumb { data: Bytes::from_static(b"\xff"), version: 1 };
    let mut sim = Sim::joining();
    for seconds in [1, 2, 4, 8, 16, 30, 30] {
        sim.created(Ok(()));
        sim.crumb(Ok(Some(junk.clone()))).logs("cannot decode the znode data as a NameNode");
        assert_eq!(sim.did[1], format!("Rejoin in {seconds}000 ms"));
        sim.fires(Timer::Rejoin, Duration::from_secs(seconds));
        sim.opened();
    }
    let mut sim = Sim::fencing();
    sim.fenced(FenceOutcome::Mismatched("10.0.0.2 is configured, 10.0.0.3 is there".to_owned()));
    sim.logs("10.0.0.2 is configured, 10.0.0.3 is there").does(["close 0", "Rejoin in 1000 ms"]);
}

#[test]
fn breadcrumb_calls_are_repeated_after_lost_connections_only() {
    let mut sim = Sim::joining();
    sim.created(Ok(()));
    for _ in 0..3 {
        sim.crumb(Err(LockError::ConnectionLoss)).does(["read crumb"]);
    }
    sim.crumb(Err(LockError::ConnectionLoss)).does(["close 0", "Rejoin in 1000 ms"]);
    for fault in [LockError::NodeExists, LockError::BadVersion, LockError::SessionExpired] {
        let mut sim = Sim::joining();
        sim.created(Ok(()));
        sim.crumb(Ok(None));
        sim.wrote(Err(fault)).does(["close 0", "Rejoin in 1000 ms"]);
        sim.logs("cannot read or write the breadcrumb");
    }
}

#[test]
fn fc_021_zookeeper_outage_during_activation_keeps_the_session() {
    let mut sim = Sim::joining();
    sim.created(Ok(()));
    sim.session(SessionEvent::Disconnected);
    for _ in 0..3 {
        sim.crumb(Err(LockError::ConnectionLoss)).does(["read crumb"]);
    }
    sim.crumb(Err(LockError::ConnectionLoss)).does([]).is(ElectorState::Neutral);
    sim.session(SessionEvent::Connected).does(["stat"]);
    sim.owner(Ok(Some(US))).does(["read crumb"]);
}

#[test]
fn fc_040_fc_041_a_failed_activation_frees_the_lock_and_makes_the_node_standby() {
    let mut sim = Sim::promoting();
    sim.transitioned(Err("safe mode")).does(["close 0", "Rejoin in 1000 ms", "to standby"]);
    sim.logs("did not become active: safe mode").is(ElectorState::Init);
    sim.transitioned(Ok(())).does([]);
    sim.fires(Timer::Rejoin, SECOND).does(["open 1"]);
}

#[test]
fn events_during_an_activation_are_deferred_in_order() {
    use crate::election::{Event, RequestId};
    use crate::types::Health;
    let mut sim = Sim::promoting();
    sim.on(Event::CedeActive { request: RequestId(1), period_ms: 500, caller: "nn2".to_owned() });
    sim.does([]);
    sim.on(Event::Health(Health::Unhealthy)).does(["dump stacks"]);
    sim.transitioned(Ok(()))
        .does(["stat", "to standby"])
        .logs("asked this node to leave the election");
    sim.transitioned(Ok(())).does(["read crumb"]);
    sim.crumb(Ok(Some(crumb(&node("nn1"), 0)))).does(["delete crumb 0"]);
    sim.deleted(Ok(()));
    sim.does(["close 0", "Recheck in 500 ms", "reply", "Recheck in 500 ms"]);
}

#[test]
fn a_namenode_that_stayed_active_during_another_controllers_takeover_is_demoted() {
    let mut sim = Sim::active();
    sim.on(Event::Reported(ServiceState::Active));
    sim.session(SessionEvent::Expired).opened().created(Ok(()));
    sim.crumb(Ok(Some(crumb(&node("nn2"), 2)))).does([
        "close 1",
        "Rejoin in 1000 ms",
        "to standby",
    ]);
}
