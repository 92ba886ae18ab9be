//! Tests of the periodic check of the lock, and of a lock that an earlier session still holds.

use super::*;

const EARLIER: SessionId = SessionId(7);
const WARNING: &str = "ZooKeeper did not report a change";

#[test]
fn the_periodic_check_makes_up_for_a_lost_notification() {
    let mut sim = Sim::standby();
    sim.on(Event::LockCheckDue).owner(Ok(None)).does(["create"]).logs(WARNING);
    let mut sim = Sim::active();
    sim.on(Event::LockCheckDue).owner(Ok(Some(OTHER))).does(["to standby"]).logs(WARNING);
}

#[test]
fn a_check_of_an_unchanged_lock_has_no_effect() {
    for (mut sim, owner) in [(Sim::standby(), OTHER), (Sim::active(), US)] {
        sim.on(Event::LockCheckDue).does(["stat"]).owner(Ok(Some(owner))).does([]);
        assert_eq!(sim.logged, [""; 0]);
    }
}

#[test]
fn a_change_that_is_reported_during_the_check_causes_no_warning() {
    let mut sim = Sim::standby();
    sim.on(Event::LockCheckDue).session(SessionEvent::LockChanged);
    sim.owner(Ok(Some(OTHER))).does(["stat"]).owner(Ok(Some(SessionId(100))));
    assert_eq!(sim.logged, [""; 0]);
}

#[test]
fn only_an_idle_and_connected_candidate_checks_the_lock() {
    for given in [Sim::init, Sim::joining, Sim::neutral, Sim::fencing, Sim::promoting] {
        given().on(Event::LockCheckDue).does([]);
    }
}

#[test]
fn the_lock_of_an_earlier_session_is_requested_every_second_without_a_demotion() {
    let mut sim = Sim::restarted();
    sim.created(Err(LockError::NodeExists)).does(["stat"]);
    sim.on(Event::EarlierSession(EARLIER));
    sim.owner(Ok(Some(EARLIER))).does(["create", "RetryLock in 1000 ms"]);
    sim.created(Err(LockError::NodeExists)).owner(Ok(Some(EARLIER))).does([]);
    sim.fires(Timer::RetryLock, SECOND).owner(Ok(Some(EARLIER)));
    sim.does(["create", "RetryLock in 1000 ms"]).activates();
}

#[test]
fn an_earlier_session_counts_only_while_it_holds_the_lock_for_an_active_namenode() {
    for (reported, owner) in [(ServiceState::Active, OTHER), (ServiceState::Standby, EARLIER)] {
        let mut sim = Sim::restarted();
        sim.created(Err(LockError::NodeExists)).on(Event::EarlierSession(EARLIER));
        sim.on(Event::Reported(reported)).owner(Ok(Some(owner))).does(["to standby"]);
    }
}
