//! Tests of the lock of an active NameNode during a pause.

use super::*;

/// Returns a paused controller that has lost its session, and has just created the lock again.
fn reclaiming() -> Sim {
    let mut sim = Sim::active();
    sim.on(Event::Reported(ServiceState::Active)).pauses();
    sim.session(SessionEvent::Expired).opened().does(["create"]);
    sim.created(Ok(())).does(["read crumb"]);
    sim
}

#[test]
fn the_controller_of_the_active_namenode_takes_its_lock_back_during_a_pause() {
    let mut sim = reclaiming();
    sim.crumb(Ok(Some(crumb(&node("nn1"), 2)))).does(["write crumb 2"]);
    sim.wrote(Ok(())).does(["stat"]).is(ElectorState::Active);
}

#[test]
fn a_reclaimed_lock_is_released_until_the_pause_ends_if_it_would_require_a_failover() {
    for (reported, named) in [
        (ServiceState::Active, None),
        (ServiceState::Active, Some("nn2")),
        (ServiceState::Standby, Some("nn1")),
    ] {
        let mut sim = reclaiming();
        sim.on(Event::Reported(reported)).crumb(Ok(named.map(|name| crumb(&node(name), 2))));
        sim.does(["close 1", "open 2"]).logs("releasing the lock: automatic failover is paused");
        sim.opened().does([]);
        sim.on(Event::Health(Health::Unhealthy)).on(Event::Health(Health::Healthy)).does([]);
        assert!(sim.resumes().did.contains(&"create".to_owned()), "{:?}", sim.did);
    }
}

#[test]
fn the_lock_is_not_reclaimed_for_an_unhealthy_namenode() {
    let mut sim = Sim::active();
    sim.on(Event::Reported(ServiceState::Active)).pauses().on(Event::Health(Health::Unhealthy));
    sim.session(SessionEvent::Expired).opened().does([]);
}

#[test]
fn a_namenode_that_an_operator_has_promoted_is_not_demoted_during_the_pause() {
    let mut sim = Sim::neutral();
    sim.pauses().on(Event::Reported(ServiceState::Active));
    sim.session(SessionEvent::Connected).owner(Ok(Some(OTHER))).does([]);
    sim.resumes().owner(Ok(Some(OTHER))).does(["to standby"]);
}

#[test]
fn an_elected_namenode_is_demoted_during_a_pause_if_another_node_holds_the_lock() {
    let mut sim = Sim::active();
    sim.on(Event::Reported(ServiceState::Active)).pauses();
    sim.session(SessionEvent::LockChanged).owner(Ok(Some(OTHER))).does(["to standby"]);
}

#[test]
fn a_namenode_that_has_become_an_observer_during_the_pause_leaves_the_election_afterwards() {
    let mut sim = Sim::standby();
    sim.pauses().on(Event::Reported(ServiceState::Observer));
    assert!(sim.resumes().did.contains(&"close 0".to_owned()), "{:?}", sim.did);
    sim.logs("is an observer");
}

#[test]
fn the_lock_is_reclaimed_during_a_pause_before_the_first_report_after_the_promotion() {
    let mut sim = Sim::promoting();
    sim.pauses().transitioned(Ok(()));
    sim.session(SessionEvent::Expired).opened().does(["create"]);
}

#[test]
fn the_lock_is_reclaimed_during_a_pause_if_the_promotion_ends_between_two_sessions() {
    let mut sim = Sim::promoting();
    sim.pauses().session(SessionEvent::Expired).transitioned(Ok(()));
    sim.opened().does(["create"]);
}

#[test]
fn a_paused_controller_whose_namenode_becomes_an_observer_keeps_a_session() {
    let mut sim = Sim::fencing();
    sim.pauses().on(Event::Reported(ServiceState::Observer));
    assert_eq!(sim.did.last().unwrap(), "open 1");
}

/// The session of a new process can hold the lock of a silent NameNode before any health report.
#[test]
fn neither_a_resume_nor_a_request_to_rejoin_closes_the_session_before_the_first_health_report() {
    let mut sim = Sim::init();
    sim.pauses().resumes().does([]);
    sim.on(leaving::cede(-1)).does(["reply"]);
    sim.on(Event::Health(Health::NotResponding)).does(["dump stacks", "close 0"]);
}
