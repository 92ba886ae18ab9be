//! Tests of a standby that has transactions that the journal lacks.

use super::graceful::failover_request;
use super::*;

const DIVERGED: Event = Event::Diverged(true);

fn healthy() -> Survey {
    Survey::healthy(node("nn2").id)
}

#[test]
fn a_diverged_standby_leaves_the_lock_free_until_it_is_repaired() {
    let mut sim = Sim::sees_free_lock();
    sim.on(DIVERGED).does([]).logs("Repair a diverged standby");
    sim.surveyed(healthy()).does(["RetryLock in 1000 ms"]).logs("has diverged");
    // A hang is no repair.
    sim.on(Event::Health(Health::NotResponding));
    sim.joins();
    sim.opened().surveyed(healthy()).does(["RetryLock in 1000 ms"]);
    sim.fires(Timer::RetryLock, SECOND).owner(Ok(None)).on(Event::Diverged(false));
    sim.surveyed(healthy()).does(["create"]);
}

#[test]
fn no_controller_is_asked_to_cede_to_a_diverged_standby() {
    let mut sim = Sim::standby();
    sim.on(DIVERGED).on(failover_request(1)).does(["reply"]);
    assert!(sim.replies[0].1.as_ref().unwrap_err().contains("has diverged"));
}

#[test]
fn a_finding_during_a_graceful_failover_lets_the_other_controllers_rejoin() {
    let mut sim = Sim::standby().failing_over().with_manual_surveys();
    sim.ceded("nn2", Ok(())).session(SessionEvent::LockDeleted);
    sim.on(DIVERGED).does(["cede ns1/nn3 -1", "cede ns1/nn2 -1", "reply"]);
    sim.surveyed(healthy()).does(["RetryLock in 1000 ms"]);
}

#[test]
fn a_finding_during_fencing_prevents_the_promotion() {
    let mut sim = Sim::fencing();
    sim.on(DIVERGED).fenced(FenceOutcome::Fenced { by: "sshfence".to_owned() });
    sim.wrote(Ok(())).does(["close 0", "Rejoin in 1000 ms"]).logs("has diverged");
}

#[test]
fn a_diverged_namenode_that_an_operator_has_promoted_keeps_its_role() {
    let mut sim = Sim::restarted();
    sim.on(DIVERGED).activates();
}
