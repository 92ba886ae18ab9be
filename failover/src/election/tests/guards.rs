use std::time::Duration;

use super::{OTHER, Sim, US, crumb, node};
use crate::election::{
    Answer, Breadcrumb, ElectorState, Event, FenceOutcome, LockError, RequestId, SessionEvent,
    Timer,
};
use crate::types::{Health, NameNodeId, ServiceState};

fn seconds(count: u64) -> Duration {
    Duration::from_secs(count)
}

impl Sim {
    /// Answers every read with this breadcrumb, but too late to confirm the session.
    fn stays_unconfirmed(&mut self, found: Option<Breadcrumb>) -> &mut Self {
        for _ in 0..=Self::settings().lock_retries {
            self.does(["read crumb"]).answer("read crumb", Answer::Breadcrumb(Ok(found.clone())));
        }
        self
    }
}

#[test]
fn no_breadcrumb_without_a_valid_session() {
    let mut sim = Sim::fencing();
    sim.is_cut_off(seconds(9));
    sim.fenced(FenceOutcome::Fenced { by: "x".to_owned() });
    sim.stays_unconfirmed(Some(crumb(&node("nn2"), 4))).does(["stat"]);
    sim.logs("ZooKeeper has not confirmed the session recently enough").is(ElectorState::Neutral);
    sim.contact();
    sim.owner(Ok(Some(US))).does(["read crumb"]);
}

#[test]
fn no_promotion_without_a_valid_session() {
    let mut sim = Sim::joining();
    sim.created(Ok(()));
    sim.crumb(Ok(None)).does(["write crumb"]);
    sim.is_cut_off(seconds(9));
    sim.wrote(Ok(()))
        .stays_unconfirmed(Some(crumb(&node("nn1"), 0)))
        .does(["stat"])
        .is(ElectorState::Neutral);
}

#[test]
fn a_slow_zookeeper_repeats_neither_the_fencing_nor_the_write() {
    for response in [Ok(()), Err(LockError::ConnectionLoss)] {
        let mut sim = Sim::fencing();
        sim.is_cut_off(seconds(7)).fenced(FenceOutcome::Fenced { by: "x".to_owned() });
        sim.contact().crumb(Ok(Some(crumb(&node("nn2"), 4)))).does(["write crumb 4"]);
        sim.is_cut_off(seconds(7)).wrote(response).does(["read crumb"]);
        sim.contact().crumb(Ok(Some(crumb(&node("nn1"), 5)))).does(["to active"]);
    }
}

#[test]
fn a_slow_zookeeper_does_not_cost_an_active_namenode_its_lock() {
    let mut sim = Sim::active();
    sim.session(SessionEvent::Disconnected).session(SessionEvent::Connected).owner(Ok(Some(US)));
    for _ in 0..=Sim::settings().lock_retries {
        sim.crumb(Err(LockError::ConnectionLoss));
    }
    sim.does(["stat"]);
}

#[test]
fn long_fencing_keeps_the_session_valid_while_the_ensemble_answers() {
    let mut sim = Sim::fencing();
    sim.passes(seconds(60));
    sim.fenced(FenceOutcome::Fenced { by: "x".to_owned() }).does(["write crumb 4"]);
}

#[test]
fn an_unconfirmed_session_during_promotion_undoes_it_only_if_another_node_has_the_lock() {
    let mut sim = Sim::promoting();
    sim.is_cut_off(seconds(9));
    sim.transitioned(Ok(())).does(["stat"]).is(ElectorState::Neutral);
    sim.owner(Ok(Some(OTHER))).does(["to standby"]).is(ElectorState::Standby);
}

#[test]
fn session_loss_during_promotion_undoes_it_only_if_another_node_has_the_lock() {
    let mut sim = Sim::promoting();
    sim.session(SessionEvent::Expired).does(["close 0", "open 1"]);
    sim.opened().does(["create"]);
    sim.created(Err(LockError::NodeExists)).does([]);
    sim.answer_active(Ok(())).does(["stat"]).is(ElectorState::Neutral);
    sim.owner(Ok(Some(OTHER))).does(["to standby"]).is(ElectorState::Standby);
}

#[test]
fn session_loss_during_fencing_aborts_the_fencing() {
    let mut sim = Sim::fencing();
    sim.session(SessionEvent::Expired).does(["close 0", "abort fence", "open 1"]);
    sim.logs("stopped fencing ns1/nn2");
    sim.fenced(FenceOutcome::Fenced { by: "x".to_owned() }).does([]).logs("late response");
}

#[test]
fn a_stalled_process_is_neutral_before_anything_else() {
    for given in [Sim::standby, Sim::active] {
        let mut sim = given();
        sim.now = sim.now.after(seconds(3));
        sim.on(Event::Tick).does([]);
        sim.now = sim.now.after(seconds(4));
        sim.on(Event::Reported(ServiceState::Active)).does(["stat"]);
        sim.logs("was stalled for 4000 ms").is(ElectorState::Neutral);
        sim.owner(Ok(Some(OTHER))).does(["to standby"]);
    }
    let mut sim = Sim::fencing();
    sim.now = sim.now.after(seconds(4));
    sim.fenced(FenceOutcome::Fenced { by: "x".to_owned() }).does(["abort fence", "stat"]);
}

#[test]
fn a_lock_held_by_another_after_promotion_makes_the_node_standby() {
    let mut sim = Sim::promoting();
    sim.transitioned(Ok(())).does(["stat"]);
    sim.owner(Ok(Some(OTHER))).does(["to standby"]).is(ElectorState::Standby);
}

#[test]
fn an_operator_can_confirm_a_failed_or_a_running_fencing() {
    let confirm = |node: &str| Event::ConfirmFenced {
        request: RequestId(7),
        node: NameNodeId::new("ns1", node),
        caller: "root".to_owned(),
    };
    let mut sim = Sim::fencing();
    sim.on(confirm("nn3"));
    let text =
        "no failover is waiting for ns1/nn3 to be fenced; the failover is waiting for ns1/nn2";
    assert!(sim.replies[0].1.as_ref().unwrap_err().contains(text), "{:?}", sim.replies);
    sim.on(confirm("nn2"))
        .does(["abort fence", "write crumb 4", "reply"])
        .logs("root has confirmed");
    assert!(!sim.logged.iter().any(|line| line.contains("stopped fencing")), "{:?}", sim.logged);

    let mut sim = Sim::fencing();
    sim.fenced(FenceOutcome::Failed("x".to_owned()));
    sim.on(confirm("nn2")).does(["open 1", "reply"]);
    sim.opened();
    sim.created(Ok(()));
    sim.crumb(Ok(Some(crumb(&node("nn2"), 4)))).does(["write crumb 4"]);
}

#[test]
fn a_confirmation_is_not_valid_for_the_next_breadcrumb() {
    let mut sim = Sim::fencing();
    sim.fenced(FenceOutcome::Failed("x".to_owned()));
    sim.on(Event::ConfirmFenced {
        request: RequestId(7),
        node: NameNodeId::new("ns1", "nn2"),
        caller: "root".to_owned(),
    });
    sim.opened();
    sim.created(Ok(()));
    sim.crumb(Ok(Some(crumb(&node("nn2"), 6)))).does(["fence ns1/nn2"]);
}

fn by_lease() -> FenceOutcome {
    FenceOutcome::Fenced { by: "self-fencing".to_owned() }
}

#[test]
fn an_expired_lease_is_not_used_without_a_valid_session() {
    let mut sim = Sim::fencing();
    sim.is_cut_off(seconds(9));
    sim.fenced(by_lease())
        .stays_unconfirmed(Some(crumb(&node("nn2"), 4)))
        .does(["stat"])
        .is(ElectorState::Neutral);
}

#[test]
fn a_lease_that_expires_after_the_session_is_not_used() {
    let mut sim = Sim::fencing();
    sim.session(SessionEvent::Expired).does(["close 0", "abort fence", "open 1"]);
    sim.fenced(by_lease()).does([]).logs("late response");
}

#[test]
fn a_flapping_node_is_counted_and_not_delayed() {
    let mut sim = Sim::init();
    sim.joins();
    for _ in 0..4 {
        sim.activates();
        sim.on(Event::Health(Health::Unhealthy));
        sim.on(Event::Health(Health::Healthy));
        sim.opened();
    }
    sim.does(["create"]);
    assert_eq!(sim.controller.status().recent_activations, 4);
    sim.passes(seconds(600));
    assert_eq!(sim.controller.status().recent_activations, 0);
}

#[test]
fn a_reactivation_does_not_count_as_flapping() {
    let mut sim = Sim::active();
    sim.session(SessionEvent::Disconnected)
        .session(SessionEvent::Connected)
        .owner(Ok(Some(super::US)));
    sim.crumb(Ok(Some(crumb(&node("nn1"), 0)))).wrote(Ok(())).transitioned(Ok(()));
    assert_eq!(sim.controller.status().recent_activations, 1);
}

#[test]
fn alternating_nodes_never_count_as_flapping() {
    let mut sim = Sim::init();
    sim.joins();
    for _ in 0..9 {
        sim.activates();
        sim.on(Event::Health(Health::Unhealthy));
        sim.on(Event::Health(Health::Healthy));
        sim.opened().does(["create"]);
        sim.created(Err(LockError::NodeExists)).owner(Ok(Some(OTHER))).transitioned(Ok(()));
        sim.session(SessionEvent::LockDeleted).does(["create"]);
        assert_eq!(sim.controller.status().recent_activations, 0);
    }
}

#[test]
fn a_paused_node_neither_joins_nor_leaves() {
    let pause = || Event::Pause { caller: "root".to_owned() };
    let mut sim = Sim::active();
    sim.on(pause()).does([]).logs("paused by root");
    sim.on(Event::Health(Health::Unhealthy)).does(["dump stacks"]).is(ElectorState::Active);
    sim.on(Event::Resume { caller: "root".to_owned() }).does(["close 0"]);

    let mut sim = Sim::standby();
    sim.on(pause());
    sim.session(SessionEvent::LockDeleted)
        .does([])
        .logs("taking no action, because this controller is paused");
    sim.on(Event::Resume { caller: "root".to_owned() }).does(["stat"]);
    sim.owner(Ok(None)).does(["create"]);
}

#[test]
fn a_session_that_was_opened_before_a_stall_is_not_valid() {
    let mut sim = Sim::joining();
    sim.session(SessionEvent::Expired);
    let contact = sim.now;
    sim.now = sim.now.after(seconds(9));
    sim.on(Event::SessionOpened {
        session: crate::election::SessionSeq(1),
        owner: US,
        timeout: seconds(10),
        contact,
    });
    sim.unless_active().created(Ok(()));
    sim.crumb(Ok(None))
        .stays_unconfirmed(None)
        .does(["stat"])
        .logs("has not confirmed the session");
}

#[test]
fn a_contact_dated_in_the_future_does_not_extend_the_validity() {
    let mut sim = Sim::joining();
    let at = sim.now.after(seconds(100));
    sim.on(Event::Contact { session: crate::election::SessionSeq::FIRST, at });
    sim.created(Ok(()));
    sim.is_cut_off(seconds(9));
    sim.crumb(Ok(None)).stays_unconfirmed(None).does(["stat"]);
}

#[test]
fn after_an_outage_the_lock_is_left_to_the_controller_of_an_active_namenode() {
    let mut sim = Sim::neutral();
    sim.knows_active = true;
    sim.session(SessionEvent::Connected).does(["stat"]);
    sim.owner(Ok(None)).does(["find active"]);
    sim.found(Some("nn2")).does(["HeadStart in 1000 ms"]).logs("for another 10000 ms");
    sim.fires(Timer::HeadStart, seconds(1)).does(["stat"]);
    sim.owner(Ok(Some(OTHER))).does(["to standby"]).is(ElectorState::Standby);

    let mut sim = Sim::standby();
    sim.knows_active = true;
    sim.session(SessionEvent::Expired).does(["close 0", "open 1"]);
    sim.not_opened().fires(Timer::Reopen, seconds(1)).does(["open 2"]);
    sim.opened().does(["find active"]);
    sim.found(None).does(["create"]);
}

#[test]
fn the_lock_is_not_left_for_longer_than_a_session_lives() {
    let mut sim = Sim::neutral();
    sim.knows_active = true;
    sim.session(SessionEvent::Connected);
    sim.owner(Ok(None));
    for _ in 0..10 {
        sim.found(Some("nn2")).fires(Timer::HeadStart, seconds(1)).does(["stat"]);
        sim.owner(Ok(None));
    }
    sim.does(["create"]);
}

#[test]
fn controller_of_an_active_namenode_reconnects_within_a_second() {
    let mut sim = Sim::active();
    sim.session(SessionEvent::Expired).does(["close 0", "open 1"]);
    for session in 2..9 {
        sim.not_opened().does(["Reopen in 1000 ms"]);
        sim.fires(Timer::Reopen, seconds(1)).does([&*format!("open {session}")]);
    }
    sim.opened().does(["create"]);
}

#[test]
fn a_namenode_that_stayed_active_gets_its_lock_back_at_once_however_often_zookeeper_fails() {
    let mut sim = Sim::active();
    for _ in 0..9 {
        sim.session(SessionEvent::Expired);
        sim.opened().does(["create"]);
        sim.activates();
    }
    assert_eq!(sim.controller.status().recent_activations, 1);
}

#[test]
fn a_paused_active_that_joins_again_opens_only_one_session() {
    let mut sim = Sim::active();
    sim.pauses().on(Event::Health(Health::Unhealthy));
    sim.session(SessionEvent::Expired).not_opened();
    sim.on(Event::Health(Health::Healthy)).opened();
    sim.fires(Timer::Reopen, seconds(1)).does([]);
}

#[test]
fn a_paused_node_that_loses_its_session_reads_when_the_pause_ends() {
    let pause = || Event::Pause { caller: "root".to_owned() };
    let mut sim = Sim::standby();
    sim.on(pause()).session(SessionEvent::Expired).does(["close 0", "open 1"]);
    sim.not_opened().fires(Timer::Reopen, seconds(1)).does(["open 2"]);
    sim.opened().does([]);
    sim.on(Event::Resume { caller: "root".to_owned() }).does(["find active", "stat"]);
}
