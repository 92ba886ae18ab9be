//! Tests with a local NameNode that does not respond because it is suspended or becoming active.

use super::*;
use crate::election::{LocalRole, Stop};

const HEALTH_TIMEOUT: Duration = Duration::from_secs(45);

impl Sim {
    fn check_times_out(&mut self, since: Time) -> &mut Self {
        self.on(Event::HealthCheckTimedOut { since })
    }

    /// Returns a controller that has reacquired the lock after its session expired while its
    /// NameNode was suspended.
    fn suspended_with_new_lock() -> Self {
        let mut sim = Self::active();
        sim.on(Event::Suspended).session(SessionEvent::Expired);
        sim.opened().does(["create"]).created(Ok(()));
        sim
    }

    fn role(&self) -> LocalRole {
        self.controller.local_role()
    }
}

#[test]
fn only_a_timeout_that_began_after_the_suspension_counts() {
    let mut sim = Sim::active();
    let before = sim.now;
    sim.on(Event::Suspended).passes(HEALTH_TIMEOUT).check_times_out(before).does([]);
    sim.on(Event::SuspensionEnded).check_times_out(before).does([]);
    assert!(sim.controller.status().in_election);
    let after = sim.now;
    sim.passes(HEALTH_TIMEOUT).check_times_out(after).does(["dump stacks", "close 0"]);
}

#[test]
fn a_namenode_that_dies_while_suspended_is_not_healthy() {
    let mut sim = Sim::active();
    sim.on(Event::Suspended);
    sim.on(Event::Health(Health::NotResponding)).does(["dump stacks", "close 0"]);
}

#[test]
fn a_suspended_namenode_is_reclaimed_only_if_the_breadcrumb_still_names_it() {
    let mut sim = Sim::suspended_with_new_lock();
    sim.crumb(Ok(Some(crumb(&node("nn1"), 4))));
    assert_eq!(sim.role(), LocalRole::Unknown);
    assert_eq!(sim.wrote(Ok(())).does(["to active"]).role(), LocalRole::Reclaiming);
    for other in [None, Some(crumb(&node("nn2"), 5))] {
        Sim::suspended_with_new_lock().crumb(Ok(other)).does(["close 1", "Rejoin in 1000 ms"]);
    }
}

#[test]
fn a_restarted_controller_joins_with_a_suspended_namenode_and_demotes_it_only_once_resumed() {
    let mut sim = Sim::init();
    sim.on(Event::Suspended).does(["create"]);
    sim.created(Err(LockError::NodeExists)).does(["stat"]).owner(Ok(Some(OTHER))).does([]);
    sim.on(Event::SuspensionEnded).owner(Ok(Some(OTHER))).does(["to standby"]);
}

#[test]
fn a_stopping_controller_sends_nothing_to_a_suspended_namenode() {
    let mut sim = Sim::active();
    sim.on(Event::Suspended);
    sim.on(Event::Stop(Stop::HandOver)).does(["Stop in 4000 ms", "detach 0", "exit 0"]);
}

#[test]
fn a_confirmed_step_down_ends_the_lease() {
    let cede = Event::CedeActive { request: RequestId(1), period_ms: 9, caller: String::new() };
    for (result, role) in [(Ok(()), LocalRole::SteppedDown), (Err("hung"), LocalRole::Unknown)] {
        let mut sim = Sim::active();
        // This report is older than the promotion.
        assert_eq!(sim.on(Event::Reported(ServiceState::Standby)).role(), LocalRole::Active);
        assert_eq!(sim.on(cede.clone()).transitioned(result).role(), role);
    }
    let mut fenced = Sim::active();
    assert_eq!(fenced.session(SessionEvent::Disconnected).role(), LocalRole::Unknown);
    assert_eq!(fenced.on(Event::Reported(ServiceState::Standby)).role(), LocalRole::SteppedDown);
}

#[test]
fn timeouts_during_the_own_promotion_do_not_count() {
    let mut sim = Sim::promoting();
    let before = sim.now;
    sim.passes(HEALTH_TIMEOUT).check_times_out(before).does([]);
    let during = sim.now;
    sim.passes(Duration::from_secs(5)).transitioned(Ok(())).does(["stat"]);
    sim.check_times_out(during).does([]).is(ElectorState::Active);
}

#[test]
fn a_promotion_that_times_out_is_undone_only_if_another_node_takes_the_lock() {
    let mut sim = Sim::promoting();
    let (call, _) = sim.calls.pop().unwrap();
    sim.on(Event::PromotionTimedOut(call, "no response".to_owned()));
    sim.does(["close 0", "Rejoin in 1000 ms"]).fires(Timer::Rejoin, Duration::from_secs(1));
    sim.opened().created(Err(LockError::NodeExists)).does(["to standby", "stat"]);
}

#[test]
fn a_promotion_that_times_out_also_ends_a_later_session() {
    let mut sim = Sim::promoting();
    let (call, _) = sim.calls.pop().unwrap();
    sim.session(SessionEvent::Expired).opened();
    sim.on(Event::PromotionTimedOut(call, "no response".to_owned()));
    sim.does(["close 1", "Rejoin in 1000 ms"]);
}
