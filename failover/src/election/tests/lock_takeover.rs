use super::{OTHER, Sim, crumb, node};
use crate::election::{Answer, HeldLock, LockError, SessionEvent};

fn finds<'a>(sim: &'a mut Sim, lock: &str, breadcrumb: &str, is_active: bool) -> &'a mut Sim {
    let held = HeldLock {
        data: Some(node(lock).encode().into()),
        breadcrumb: Some(crumb(&node(breadcrumb), 4)),
        is_namenode_active: is_active,
    };
    sim.answer("create", Answer::LockHeld(Ok(held)))
}

#[test]
fn only_the_own_lock_of_an_active_namenode_is_taken_over() {
    finds(&mut Sim::restarted(), "nn1", "nn1", true).does(["take over 4"]);
    for (lock, breadcrumb, is_active) in
        [("nn2", "nn1", true), ("nn1", "nn2", true), ("nn1", "nn1", false)]
    {
        finds(&mut Sim::restarted(), lock, breadcrumb, is_active).does(["stat"]);
    }
}

#[test]
fn a_failed_takeover_leads_to_a_check_of_the_owner() {
    for (result, did) in [
        (Ok(()), "read crumb"),
        (Err(LockError::BadVersion), "stat"),
        (Err(LockError::NoAuth), "stat"),
        (Err(LockError::ConnectionLoss), "create"),
    ] {
        let mut sim = Sim::restarted();
        finds(&mut sim, "nn1", "nn1", true);
        sim.answer("take over", Answer::LockTakenOver(result)).does([did]);
    }
}

#[test]
fn a_check_from_before_the_takeover_demotes_nothing() {
    let mut sim = Sim::restarted();
    sim.session(SessionEvent::LockChanged).does(["stat"]);
    finds(&mut sim, "nn1", "nn1", true);
    sim.owner(Ok(Some(OTHER))).does(["stat"]);
}

#[test]
fn the_lock_is_marked_before_and_after_the_transition() {
    assert_eq!([Sim::fencing().marks, Sim::promoting().marks, Sim::active().marks], [0, 1, 2]);
}
