use std::time::Duration;

use super::{Sim, US};
use crate::election::{ElectorState, Event, LockError, Timer};
use crate::types::{Health, ServiceState};

fn report(state: ServiceState) -> Event {
    Event::Reported(state)
}

#[test]
fn fc_057_bad_health_quits_with_fencing() {
    for health in [Health::Unhealthy, Health::NotResponding] {
        for given in [Sim::standby, Sim::active, Sim::joining, Sim::neutral] {
            let mut sim = given();
            sim.on(Event::Health(health)).does(["dump stacks", "close 0"]).is(ElectorState::Init);
            let why = format!("the NameNode's health state is {health}");
            sim.logs(&format!("leaving the election: {why}; the next active"));
            let state = sim.controller.status().service_state;
            assert_eq!(state, ServiceState::Initializing);
        }
    }
}

#[test]
fn threads_are_dumped_once_for_each_change_of_health() {
    let mut sim = Sim::standby();
    sim.on(Event::Health(Health::Unhealthy)).does(["dump stacks", "close 0"]);
    sim.on(Event::Health(Health::Unhealthy)).does([]);
    sim.on(Event::Health(Health::NotResponding)).does(["dump stacks"]);

    // During a promotion, health reports are deferred.
    let mut sim = Sim::promoting();
    sim.on(Event::Health(Health::Unhealthy)).does(["dump stacks"]);
    sim.on(Event::Health(Health::Unhealthy)).does([]);
    sim.on(Event::Health(Health::Healthy)).does([]);
    sim.on(Event::Health(Health::Unhealthy)).does(["dump stacks"]);
}

#[test]
fn fc_084_recovery_joins_again() {
    let mut sim = Sim::active();
    sim.on(Event::Health(Health::NotResponding));
    sim.on(report(ServiceState::Standby)).does([]);
    sim.on(Event::Health(Health::Healthy)).does(["open 1"]);
}

#[test]
fn bad_health_ends_the_wait_for_the_next_attempt() {
    let mut sim = Sim::promoting();
    sim.transitioned(Err("x"));
    sim.transitioned(Ok(()));
    sim.on(Event::Health(Health::Unhealthy)).does(["dump stacks"]);
    sim.fires(Timer::Rejoin, Duration::from_secs(1)).does([]);
}

#[test]
fn a_node_joins_only_when_its_state_is_known() {
    let mut sim = Sim::init();
    sim.on(Event::Health(Health::Healthy))
        .does([])
        .logs("not joining the election until the NameNode reports");
    sim.on(report(ServiceState::Standby)).does(["create"]);
}

#[test]
fn an_observer_never_joins() {
    let mut sim = Sim::init();
    sim.on(report(ServiceState::Observer)).does(["close 0"]);
    sim.on(Event::Health(Health::Healthy)).does([]).logs("because the NameNode is an observer");
    sim.on(report(ServiceState::Observer)).does([]);
    assert!(sim.logged.is_empty(), "{:?}", sim.logged);
}

#[test]
fn fc_060_an_observer_leaves_and_stays_out() {
    for given in [Sim::standby, Sim::active] {
        let mut sim = given();
        sim.on(report(ServiceState::Observer)).does(["close 0"]).logs("is an observer");
        sim.on(report(ServiceState::Observer)).does([]);
        assert_eq!(sim.controller.status().service_state, ServiceState::Observer);
    }
}

#[test]
fn fc_060_an_observer_that_won_the_lock_fences_no_namenode() {
    let mut sim = Sim::joining();
    sim.created(Ok(())).does(["read crumb"]);
    sim.on(report(ServiceState::Observer)).does(["close 0"]).logs("is an observer");
    let mut sim = Sim::fencing();
    sim.on(report(ServiceState::Observer)).does(["abort fence", "close 0"]);
    assert_eq!(sim.controller.status().service_state, ServiceState::Observer);
}

#[test]
fn fc_061_an_observer_that_becomes_standby_joins_again() {
    let mut sim = Sim::standby();
    sim.on(report(ServiceState::Observer));
    sim.on(report(ServiceState::Standby)).does([]).logs("checking again");
    sim.on(report(ServiceState::Standby)).does([]);
    sim.on(report(ServiceState::Standby)).does(["Recheck in 1000 ms"]);
    sim.fires(Timer::Recheck, Duration::from_secs(1)).does(["open 1"]);
}

#[test]
fn fc_062_two_mismatches_quit_and_join_again() {
    let mut sim = Sim::active();
    sim.on(report(ServiceState::Standby)).does([]).logs("is standby but should be active");
    sim.on(report(ServiceState::Standby))
        .does(["close 0"])
        .logs("another program has changed its state");
    sim.on(report(ServiceState::Standby)).does(["Recheck in 1000 ms"]);
    sim.logs("will not join the election for another 1000 ms");
    sim.fires(Timer::Recheck, Duration::from_secs(1)).does(["open 1"]);
}

#[test]
fn fc_063_one_mismatch_is_tolerated() {
    let mut sim = Sim::active();
    for _ in 0..3 {
        sim.on(report(ServiceState::Standby)).does([]);
        sim.on(report(ServiceState::Active)).does([]);
    }
    sim.is(ElectorState::Active);
}

#[test]
fn fc_065_refused_transition_to_standby_is_only_logged() {
    let mut sim = Sim::joining();
    sim.created(Err(LockError::NodeExists));
    sim.transitioned(Err("not now")).does([]).logs("did not confirm that it is standby: not now");
    assert_eq!(sim.controller.status().service_state, ServiceState::Standby);
}

#[test]
fn reports_during_a_transition_are_ignored() {
    let mut sim = Sim::promoting();
    for _ in 0..3 {
        sim.on(report(ServiceState::Standby)).does([]);
    }
    sim.transitioned(Ok(())).is(ElectorState::Active);
    sim.owner(Ok(Some(US))).does([]);
}

#[test]
fn a_report_during_a_demotion_is_enough_to_join_after_it() {
    let mut sim = Sim::promoting();
    sim.transitioned(Err("x")).does(["close 0", "Rejoin in 1000 ms", "to standby"]);
    sim.on(Event::Health(Health::NotResponding));
    sim.on(report(ServiceState::Standby)).does([]);
    sim.on(Event::Health(Health::Healthy)).does([]);
    sim.transitioned(Ok(())).does([]).logs("not joining the election until");
    sim.on(report(ServiceState::Standby)).does(["open 1"]);
}
