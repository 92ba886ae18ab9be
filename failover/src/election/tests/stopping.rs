//! Tests of the search for a successor at a shutdown.

use super::leaving::cede;
use super::*;
use crate::election::{Fault, JournalNodeCount, Standby, Stop};

const SIGTERM: Event = Event::Stop(Stop::HandOver);

fn awaiting_successor() -> Sim {
    let mut sim = Sim::active();
    sim.on(SIGTERM).does(["Stop in 4000 ms", "ask ns1/nn2 to take over"]);
    sim
}

fn refusal(sim: &Sim) -> Event {
    Event::Answered(
        sim.takeover_request.unwrap(),
        crate::election::Answer::TakeoverRefused("not healthy".to_owned()),
    )
}

#[test]
fn only_ready_standbys_are_asked_and_the_lock_stays_if_all_refuse() {
    let standby = |name, is_ready| Standby { id: node(name).id, is_ready };
    let standbys = vec![standby("nn2", false), standby("nn3", true), standby("nn4", true)];
    let mut sim = Sim::active().with_manual_surveys();
    sim.on(SIGTERM).surveyed(Survey { standbys, ..Survey::healthy(node("nn2").id) });
    sim.does(["ask ns1/nn3 to take over"]);
    let first = refusal(&sim);
    sim.on(first.clone()).does(["ask ns1/nn4 to take over"]).logs("not healthy");
    sim.on(first).does([]);
    sim.on(refusal(&sim)).does(["detach 0", "exit 0"]);
}

#[test]
fn the_namenode_stays_active_if_the_successor_never_responds() {
    let mut sim = awaiting_successor();
    sim.on(SIGTERM).does([]);
    sim.fires(Timer::Stop, SECOND * 4).does(["detach 0", "exit 0"]);
}

#[test]
fn the_lock_is_released_if_the_namenode_has_failed_during_the_survey() {
    let mut sim = Sim::active().with_manual_surveys();
    sim.on(SIGTERM).on(Event::Health(Health::NotResponding));
    sim.surveyed(Survey::healthy(node("nn2").id));
    sim.does(["ask ns1/nn2 to take over", "close 0", "exit 0"]);
}

#[test]
fn the_lock_of_a_failed_namenode_stays_only_if_the_survey_lacks_journalnodes() {
    let healthy = Survey::healthy(node("nn2").id);
    let count = JournalNodeCount { configured: 3, on_this_host: 1, on_other_hosts: 1 };
    let unresolved = Err("cannot resolve jn3".to_owned());
    for (survey, keeps_lock) in [
        (Survey { journal_nodes: Some(count), ..healthy.clone() }, true),
        (Survey { journal_quorum: unresolved, ..healthy.clone() }, true),
        (Survey { standbys: Vec::new(), ..healthy }, false),
    ] {
        let mut sim = Sim::active().with_manual_surveys();
        sim.on(SIGTERM).on(Event::Health(Health::NotResponding)).surveyed(survey);
        match keeps_lock {
            true => sim.does(["detach 0", "exit 0"]).logs("the NameNode has failed"),
            false => sim.does(["close 0", "exit 0"]),
        };
    }
}

#[test]
fn a_failed_request_does_not_interrupt_an_agreed_failover() {
    let mut sim = awaiting_successor();
    sim.on(cede(10_000)).does(["to standby"]);
    sim.on(refusal(&sim)).does([]);
    sim.transitioned(Ok(())).does(["read crumb"]);
}

#[test]
fn a_request_to_rejoin_is_no_agreement_to_take_over() {
    let mut sim = awaiting_successor();
    sim.on(cede(-1)).does(["reply"]).is(ElectorState::Active);
    assert!(sim.replies[0].1.is_err());
}

#[test]
fn a_timeout_after_a_confirmed_step_down_releases_the_lock() {
    let mut sim = awaiting_successor();
    sim.on(cede(10_000)).transitioned(Ok(()));
    sim.fires(Timer::Stop, SECOND * 4).does(["Stop in 4000 ms"]);
    sim.fires(Timer::Stop, SECOND * 4).does(["close 0", "reply", "exit 0"]);
}

#[test]
fn a_paused_or_disconnected_controller_does_not_fail_over() {
    Sim::active().pauses().on(SIGTERM).does(["Stop in 4000 ms", "detach 0", "exit 0"]);
    awaiting_successor().pauses().does(["detach 0", "exit 0"]);
    awaiting_successor().session(SessionEvent::Disconnected).does(["detach 0", "exit 0"]);
}

#[test]
fn the_lock_is_released_if_the_namenode_fails_during_the_shutdown() {
    let mut sim = awaiting_successor();
    sim.on(cede(10_000)).on(Event::Health(Health::NotResponding));
    sim.transitioned(Err("refused")).does(["close 0", "reply", "exit 0"]);

    let mut sim = awaiting_successor();
    sim.on(cede(10_000)).transitioned(Err("the connection was lost")).does([]);
    sim.on(Event::Health(Health::NotResponding));
    sim.does(["dump stacks", "close 0", "reply", "exit 0"]);
}

#[test]
fn a_stop_waits_for_a_graceful_failover_to_this_node() {
    let postponed = || {
        let mut sim = Sim::standby().failing_over();
        sim.on(Event::Stop(Stop::Detach)).does(["Stop in 4000 ms"]);
        sim
    };
    let has_exited = |sim: &Sim| sim.did.ends_with(&["detach 0".into(), "exit 0".into()]);
    let mut sim = postponed();
    sim.ceded("nn2", Ok(())).session(SessionEvent::LockDeleted).created(Ok(()));
    sim.crumb(Ok(None)).wrote(Ok(())).does(["to active"]).transitioned(Ok(()));
    assert!(has_exited(&sim), "{:?}", sim.did);
    assert_eq!(sim.replies, [(RequestId(1), Ok(()))]);

    let mut refused = postponed();
    let mut timed_out = postponed();
    refused.ceded("nn2", Err(Fault { java_class: String::new(), message: "down".to_owned() }));
    timed_out.fires(Timer::Stop, SECOND * 4);
    for sim in [refused, timed_out] {
        assert!(has_exited(&sim) && sim.replies[0].1.is_err(), "{:?}", sim.did);
    }
}

#[test]
fn a_request_to_cede_during_the_survey_is_handled_afterwards() {
    let mut sim = Sim::active().with_manual_surveys();
    sim.on(SIGTERM).on(cede(10_000)).surveyed(Survey::healthy(node("nn2").id));
    sim.transitioned(Ok(())).does(["read crumb"]);
}

#[test]
fn a_reload_during_fencing_releases_the_lock() {
    let mut sim = Sim::standby();
    sim.session(SessionEvent::LockDeleted).created(Ok(()));
    sim.crumb(Ok(Some(crumb(&node("nn2"), 4))));
    sim.on(Event::Stop(Stop::Detach));
    sim.does(["abort fence", "Stop in 4000 ms", "close 0", "exit 0"]);
}

#[test]
fn a_planned_failover_reports_no_success_after_the_lock_may_have_been_lost() {
    let mut sim = Sim::standby().failing_over();
    sim.ceded("nn2", Ok(())).session(SessionEvent::LockDeleted).created(Ok(()));
    sim.crumb(Ok(None)).wrote(Ok(())).does(["to active"]);
    sim.now = sim.now.after(SECOND * 14);
    sim.transitioned(Ok(()));
    assert!(sim.replies[0].1.as_ref().unwrap_err().contains("may have taken the lock"));
}

/// Returns a stopping controller whose demotion has timed out. The signal precedes the request to
/// cede, or arrives during a planned failover.
fn awaiting_demotion(is_planned: bool) -> Sim {
    let mut sim = Sim::active();
    match is_planned {
        true => sim.on(cede(10_000)).on(SIGTERM),
        false => sim.on(SIGTERM).on(cede(10_000)),
    };
    sim.fires(Timer::Stop, SECOND * 4).does(["Stop in 4000 ms"]).logs("delaying the exit");
    sim.now = sim.now.after(SECOND);
    sim.transitioned(Err("timed out")).does([]);
    sim
}

#[test]
fn a_demotion_that_completes_after_its_timeout_ends_the_failover() {
    for is_planned in [false, true] {
        let mut sim = awaiting_demotion(is_planned);
        sim.on(SIGTERM).does([]).on(Event::Reported(ServiceState::Active)).does([]);
        sim.on(Event::Reported(ServiceState::Standby)).does(["to standby"]);
        sim.transitioned(Ok(())).crumb(Ok(Some(crumb(&node("nn1"), 0))));
        sim.deleted(Ok(())).does(["close 0", "reply", "exit 0"]);
        assert_eq!(sim.replies, [(RequestId(1), Ok(()))]);
    }
}

#[test]
fn a_reconnection_neither_undoes_a_pending_demotion_nor_leaves_the_breadcrumb() {
    let mut sim = awaiting_demotion(false);
    sim.session(SessionEvent::Disconnected).session(SessionEvent::Connected).does(["stat"]);
    sim.owner(Ok(sim.controller.status().session)).does([]);
    sim.on(Event::Reported(ServiceState::Standby)).transitioned(Ok(())).does(["read crumb"]);
}

#[test]
fn a_demotion_that_outlasts_the_extension_keeps_the_lock_and_is_logged() {
    for is_planned in [false, true] {
        let mut sim = awaiting_demotion(is_planned);
        sim.fires(Timer::Stop, SECOND * 3).does(["detach 0", "exit 0"]).logs("standby is pending");
    }
}

#[test]
fn only_a_pending_demotion_extends_the_stop_of_the_active() {
    let stops: [fn(&mut Sim) -> &mut Sim; 3] = [
        |sim| sim.on(SIGTERM),
        |sim| sim.on(SIGTERM).on(cede(10_000)).transitioned(Err("refused")),
        |sim| sim.on(cede(10_000)).on(Event::Stop(Stop::Detach)),
    ];
    for stop in stops {
        let mut sim = Sim::active();
        stop(&mut sim).fires(Timer::Stop, SECOND * 4).does(["detach 0", "exit 0"]);
    }
}

#[test]
fn a_successor_extends_its_stop_to_promote_but_not_to_fence() {
    let with_lock = || {
        let mut sim = Sim::standby().failing_over();
        sim.on(SIGTERM).fires(Timer::Stop, SECOND * 4).does(["Stop in 4000 ms"]);
        sim.ceded("nn2", Ok(())).session(SessionEvent::LockDeleted).created(Ok(()));
        sim
    };
    let mut sim = with_lock();
    sim.crumb(Ok(None)).wrote(Ok(())).does(["to active"]).transitioned(Ok(()));
    // The host may be shutting down, so the active role moves on if another controller runs.
    assert_eq!(sim.did.last().unwrap(), "ask ns1/nn2 to take over");
    sim.on(refusal(&sim)).does(["detach 0", "exit 0"]);

    let mut sim = with_lock();
    sim.crumb(Ok(Some(crumb(&node("nn2"), 4)))).logs("exiting during a failover");
    let exit = ["abort fence".into(), "close 0".into(), "exit 0".into()];
    assert!(sim.did.ends_with(&exit), "{:?}", sim.did);
}
