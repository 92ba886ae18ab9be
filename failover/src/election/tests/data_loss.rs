use std::time::Duration;

use super::{OTHER, Sim, crumb, node};
use crate::election::{
    ActiveNameNodes, Answer, ElectorState, Event, LockError, Observed, SessionEvent, Timer,
};
use crate::types::{Health, NameNodeId, ServiceState};

const SECOND: Duration = Duration::from_secs(1);

/// Restarts ZooKeeper without its data.
fn after_loss(mut sim: Sim) -> Sim {
    sim.session(SessionEvent::Expired).does(["close 0", "open 1"]);
    sim.opened().does(["create"]);
    sim.created(Err(LockError::NoNode));
    sim
}

fn list_actives(sim: &mut Sim, has_own: bool, other: Observed<Option<NameNodeId>>) -> &mut Sim {
    sim.answer("list actives", Answer::Actives(Ok(ActiveNameNodes { has_own, other })))
}

#[test]
fn the_controller_of_the_active_namenode_brings_the_lock_back() {
    let mut sim = after_loss(Sim::active());
    sim.does(["list actives"]).logs("this NameNode is active");
    list_actives(&mut sim, true, Observed::Unknown).does(["restore"]);
    sim.restored(Ok(())).does(["read crumb"]);
    sim.crumb(Ok(Some(crumb(&node("nn1"), 0)))).does(["write crumb 0"]);
    sim.wrote(Ok(())).does(["to active"]);
    sim.transitioned(Ok(())).is(ElectorState::Active);
}

#[test]
fn a_controller_that_may_not_be_the_active_one_waits() {
    for (has_own, other) in [(false, None), (true, Some(node("nn2").id))] {
        let mut sim = after_loss(Sim::active());
        list_actives(&mut sim, has_own, Observed::Known(other));
        sim.does(["RetryLock in 1000 ms"]).logs("-formatZK");
    }
    let mut ill = Sim::active();
    ill.on(Event::Health(Health::Unhealthy));
    ill.on(Event::Health(Health::Healthy)).does(["open 1"]);
    ill.opened();
    ill.created(Err(LockError::NoNode)).does(["RetryLock in 1000 ms"]);
}

#[test]
fn a_standby_waits_for_a_holder_or_an_operator() {
    let mut sim = after_loss(Sim::standby());
    for (seconds, next) in [(1, 2), (2, 4), (4, 8)] {
        sim.logs("waiting for the controller of the active NameNode");
        sim.fires(Timer::RetryLock, SECOND * seconds).does(["stat"]);
        sim.owner(Ok(None)).does(["create"]);
        sim.created(Err(LockError::NoNode)).does([&format!("RetryLock in {next}000 ms")]);
    }
    sim.session(SessionEvent::LockChanged).does(["stat"]);
    sim.owner(Ok(Some(OTHER))).does(["to standby"]).is(ElectorState::Standby);
}

/// Simulates running `-formatZK` on a live cluster.
#[test]
fn without_a_breadcrumb_the_lock_is_left_to_an_active_namenode() {
    let mut sim = Sim::joining();
    sim.created(Ok(()));
    sim.answer("read crumb", Answer::Breadcrumb(Ok(None))).does(["find active"]);
    sim.found(Some("nn2")).does(["close 0", "Rejoin in 1000 ms"]).logs("Start that");
    sim.fires(Timer::Rejoin, SECOND);
    sim.opened();
    sim.created(Ok(()));
    sim.crumb(Ok(None)).does(["write crumb"]).logs("no NameNode needs to be fenced");
}

#[test]
fn two_actives_do_not_leave_the_lock_to_each_other() {
    let mut sim = Sim::init();
    sim.on(Event::Reported(ServiceState::Active));
    sim.on(Event::Health(Health::Healthy));
    sim.created(Ok(()));
    sim.crumb(Ok(None)).does(["write crumb"]);
}
