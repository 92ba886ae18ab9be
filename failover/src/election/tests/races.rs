//! Tests of the safety rules for events that arrive late, or in the middle of another step.

use super::graceful::failover_request;
use super::leaving::cede;
use super::*;
use crate::election::{LocalRole, Stop};

const OTHER_CALL: CallId = CallId(u64::MAX);

/// Checks that no response to another call advances the current step.
#[track_caller]
fn ignores_other_calls(sim: &mut Sim) {
    let answers = [
        Answer::Transition(Ok(())),
        Answer::Breadcrumb(Ok(None)),
        Answer::BreadcrumbDeleted(Ok(())),
        Answer::LockData(Ok(None)),
        Answer::OtherActive(None),
        Answer::Ceded(Ok(())),
    ];
    let answers = answers.map(|answer| Event::Answered(OTHER_CALL, answer));
    let others = [
        Event::Answered(
            OTHER_CALL,
            crate::election::Answer::Survey(Survey::healthy(node("nn2").id)),
        ),
        Event::PromotionTimedOut(OTHER_CALL, String::new()),
        Event::PromotionNotSent(OTHER_CALL, String::new()),
    ];
    for input in answers.into_iter().chain(others) {
        let before = sim.controller.clone();
        sim.on(input.clone()).does([]);
        assert_eq!(sim.controller, before, "{input:?}");
    }
}

#[test]
fn a_late_response_never_confirms_a_step_down() {
    let mut sim = Sim::active().with_manual_surveys();
    ignores_other_calls(sim.on(cede(10_000)));
    ignores_other_calls(sim.surveyed(Survey::healthy(node("nn2").id)).does(["to standby"]));
    ignores_other_calls(sim.transitioned(Ok(())).does(["read crumb"]));
    ignores_other_calls(sim.crumb(Ok(Some(crumb(&node("nn1"), 2)))).does(["delete crumb 2"]));
    ignores_other_calls(
        Sim::joining().created(Err(LockError::NodeExists)).does(["to standby", "stat"]),
    );
}

#[test]
fn a_late_response_never_advances_a_takeover() {
    let mut surveying = Sim::init().with_manual_surveys();
    surveying.joins();
    let mut reading = Sim::standby();
    reading.on(failover_request(1));
    let ceding = Sim::standby().failing_over();
    for mut sim in [surveying, reading, ceding, Sim::fencing(), Sim::promoting()] {
        ignores_other_calls(&mut sim);
    }
}

#[test]
fn a_stopping_controller_starts_no_failover() {
    let mut sim = Sim::active();
    sim.on(Event::Stop(Stop::HandOver)).on(failover_request(1)).does(["reply"]);
    assert!(sim.replies[0].1.is_err());
}

#[test]
fn a_free_lock_is_not_taken_before_the_demotion_has_finished() {
    let mut sim = Sim::active();
    sim.session(SessionEvent::LockChanged).owner(Ok(Some(OTHER))).does(["to standby"]);
    sim.session(SessionEvent::LockDeleted).does([]);
    sim.session(SessionEvent::LockChanged).does([]);
}

#[test]
fn a_promotion_that_was_not_sent_releases_the_lock_unless_the_namenode_was_active() {
    let mut reclaiming = Sim::restarted();
    reclaiming.created(Ok(())).crumb(Ok(Some(crumb(&node("nn1"), 2)))).wrote(Ok(()));
    for (mut sim, keeps_lock) in [(reclaiming, true), (Sim::promoting(), false)] {
        let call = sim.does(["to active"]).calls.last().unwrap().0;
        sim.on(Event::PromotionNotSent(call, "busy".to_owned()));
        assert_eq!(sim.did == ["RetryLock in 1000 ms"], keeps_lock, "{:?}", sim.did);
    }
}

#[test]
fn an_active_namenode_does_not_yield_the_lock_after_zookeeper_has_lost_the_breadcrumb() {
    let mut sim = Sim::restarted();
    sim.created(Ok(())).answer("read crumb", Answer::Breadcrumb(Ok(None))).does(["write crumb"]);
}

#[test]
fn a_reconnection_during_a_pause_does_not_undo_the_operators_demotion() {
    let mut sim = Sim::active();
    sim.pauses().on(Event::Reported(ServiceState::Standby));
    sim.session(SessionEvent::Disconnected).session(SessionEvent::Connected);
    sim.owner(Ok(Some(US))).does([]);
}

#[test]
fn a_pause_that_begins_during_the_survey_prevents_the_takeover() {
    Sim::sees_free_lock().pauses().surveyed(Survey::healthy(node("nn2").id)).does([]);
}

#[test]
fn late_events_of_an_earlier_session_neither_end_nor_renew_the_current_session() {
    let mut sim = Sim::standby();
    sim.session(SessionEvent::Expired).opened().is_cut_off(Duration::from_secs(1));
    let before = sim.controller.clone();
    sim.on(Event::Contact { session: SessionSeq::FIRST, at: sim.now });
    sim.on(Event::SessionNotOpened { session: SessionSeq::FIRST, fault: LockError::AuthFailed });
    assert_eq!(sim.does([]).controller, before);
}

#[test]
fn reports_during_a_promotion_are_no_reason_to_leave_the_election() {
    let mut sim = Sim::standby();
    sim.session(SessionEvent::LockDeleted).created(Ok(())).crumb(Ok(None)).wrote(Ok(()));
    sim.does(["to active"]);
    for _ in 0..3 {
        sim.on(Event::Reported(ServiceState::Active)).does([]);
    }
}

/// Self-fencing does not guard a NameNode that has stepped down.
#[test]
fn an_outdated_report_during_a_promotion_is_no_step_down() {
    let mut sim = Sim::promoting();
    sim.on(Event::Reported(ServiceState::Standby));
    assert_ne!(sim.controller.local_role(), LocalRole::SteppedDown);
}

#[test]
fn a_planned_failover_times_out_neither_early_nor_during_the_promotion() {
    let mut sim = Sim::standby().failing_over();
    sim.ceded("nn2", Ok(())).on(Event::Timer(Timer::Graceful)).does([]);
    sim.session(SessionEvent::LockDeleted).created(Ok(())).crumb(Ok(None)).wrote(Ok(()));
    sim.does(["to active"]).fires(Timer::Graceful, Duration::from_secs(200));
    assert!(sim.replies.is_empty(), "{:?}", sim.replies);
}

#[test]
fn a_controller_that_has_exited_ignores_requests() {
    let mut sim = Sim::promoting();
    sim.on(Event::Stop(Stop::HandOver)).fires(Timer::Stop, Duration::from_secs(4));
    let before = sim.does(["detach 0", "exit 0"]).controller.clone();
    assert_eq!(sim.on(failover_request(1)).does([]).controller, before);
}

#[test]
fn the_lock_is_checked_during_a_pause() {
    Sim::active().pauses().on(Event::LockCheckDue).does(["stat"]);
}
