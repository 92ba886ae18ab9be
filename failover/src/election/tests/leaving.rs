use std::time::Duration;

use super::{Sim, crumb, node};
use crate::election::{ElectorState, Event, LockError, RequestId, SessionEvent, Stop, Timer};
use crate::types::ActiveNode;

pub(super) fn cede(period_ms: i32) -> Event {
    Event::CedeActive { request: RequestId(1), period_ms, caller: "nn2".to_owned() }
}

fn ceding() -> Sim {
    let mut sim = Sim::active();
    sim.on(cede(10_000))
        .does(["to standby"])
        .logs("nn2 asked this node to leave the election for 10000 ms");
    sim
}

#[test]
fn fc_035_fc_069_a_cede_deletes_the_breadcrumb_and_frees_the_lock() {
    let mut sim = ceding();
    sim.transitioned(Ok(())).does(["read crumb"]).logs("this node does not need to be fenced");
    sim.crumb(Ok(Some(crumb(&node("nn1"), 3)))).does(["delete crumb 3"]);
    sim.deleted(Ok(())).does(["close 0", "Recheck in 10000 ms", "reply"]).is(ElectorState::Init);
    assert_eq!(sim.replies, [(RequestId(1), Ok(()))]);
    sim.fires(Timer::Recheck, Duration::from_secs(10)).does(["open 1"]);
}

#[test]
fn fc_036_breadcrumb_of_another_node_is_never_deleted() {
    let renamed = ActiveNode { hostname: "else".to_owned(), ..node("nn1") };
    for other in [node("nn2"), renamed] {
        let mut sim = ceding();
        sim.transitioned(Ok(()));
        sim.crumb(Ok(Some(crumb(&other, 3)))).logs("did not delete the breadcrumb");
        sim.does(["close 0", "Recheck in 10000 ms", "reply"]);
    }
}

#[test]
fn cede_succeeds_and_keeps_the_breadcrumb_if_it_cannot_be_deleted() {
    for result in [Ok(None), Err(LockError::ConnectionLoss)] {
        let mut sim = ceding();
        sim.transitioned(Ok(()));
        sim.crumb(result).does(["close 0", "Recheck in 10000 ms", "reply"]);
    }
    let mut sim = ceding();
    sim.transitioned(Ok(()));
    sim.crumb(Ok(Some(crumb(&node("nn1"), 3))));
    sim.deleted(Err(LockError::BadVersion)).logs("did not delete the breadcrumb");
    let mut sim = ceding();
    sim.transitioned(Ok(()));
    sim.session(SessionEvent::Expired)
        .logs("did not delete the breadcrumb (the session has ended)");
    assert_eq!(sim.replies, [(RequestId(1), Ok(()))]);
}

#[test]
fn fc_070_refused_transition_to_standby_keeps_the_breadcrumb_but_still_cedes() {
    let mut sim = ceding();
    sim.transitioned(Err("no")).does(["close 0", "Recheck in 10000 ms", "reply"]);
    sim.logs("the next active node will fence this node");
    assert_eq!(sim.replies, [(RequestId(1), Ok(()))]);
}

#[test]
fn a_standby_cedes_too() {
    let mut sim = Sim::standby();
    sim.on(cede(500)).does(["to standby"]);
    sim.transitioned(Ok(())).does(["close 0", "Recheck in 500 ms", "reply"]);
}

#[test]
fn fc_071_fc_072_the_last_cede_counts() {
    let mut sim = Sim::standby();
    for period in [10_000, 500] {
        sim.on(cede(period));
        sim.transitioned(Ok(()));
    }
    sim.does(["Recheck in 500 ms", "reply"]);
    sim.on(cede(-1)).does(["open 1", "reply"]).logs("joining the election");
}

#[test]
fn a_stop_of_the_active_hands_over_at_once() {
    let mut sim = Sim::active();
    sim.on(Event::Stop(Stop::HandOver)).does(["Stop in 4000 ms", "ask ns1/nn2 to take over"]);
    sim.logs("failing over to another node before stopping");
    sim.on(cede(10_000)).does(["to standby"]);
    sim.transitioned(Ok(())).does(["read crumb"]);
    sim.crumb(Ok(Some(crumb(&node("nn1"), 0)))).does(["delete crumb 0"]);
    sim.deleted(Ok(())).does(["close 0", "reply", "exit 0"]);
    assert_eq!(sim.replies, [(RequestId(1), Ok(()))]);
}

#[test]
fn fc_055_a_stop_without_confirmation_keeps_the_breadcrumb() {
    let mut sim = Sim::active();
    sim.on(Event::Stop(Stop::HandOver)).on(cede(10_000)).does(["to standby"]);
    sim.transitioned(Err("hangs")).does([]);
    sim.fires(Timer::Stop, Duration::from_secs(4)).does(["detach 0", "exit 0"]);
    let mut sim = Sim::active();
    sim.on(Event::Stop(Stop::HandOver)).on(cede(10_000)).does(["to standby"]);
    sim.fires(Timer::Stop, Duration::from_secs(4)).does(["Stop in 4000 ms"]);
    sim.fires(Timer::Stop, Duration::from_secs(4)).does(["detach 0", "exit 0"]);
    sim.logs("without a failover");
}

#[test]
fn a_stop_ends_fencing_and_waits_for_a_promotion() {
    let mut sim = Sim::fencing();
    sim.on(Event::Stop(Stop::HandOver));
    sim.does(["abort fence", "Stop in 4000 ms", "close 0", "exit 0"]);
    let mut sim = Sim::promoting();
    sim.on(Event::Stop(Stop::HandOver)).does(["Stop in 4000 ms"]);
    sim.transitioned(Ok(())).does(["stat", "ask ns1/nn2 to take over"]);
}

#[test]
fn a_standby_stops_at_once() {
    let mut sim = Sim::standby();
    sim.on(Event::Stop(Stop::HandOver)).does(["Stop in 4000 ms", "close 0", "exit 0"]);
}

#[test]
fn a_detached_session_is_left_alone() {
    let mut sim = Sim::active();
    sim.on(Event::Stop(Stop::Detach)).does(["Stop in 4000 ms", "detach 0", "exit 0"]);
    sim.logs("the ZooKeeper session stays").is(ElectorState::Active);
}
