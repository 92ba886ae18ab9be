//! Tests the elector's transition table: each response and each session event, in each state.

use std::time::Duration;

use super::{OTHER, Sim, US};
use crate::election::{ElectorState, Event, LockError, SessionEvent, SessionSeq, Timer};
use crate::types::{Health, ServiceState};

const STATES: [fn() -> Sim; 4] = [Sim::init, Sim::standby, Sim::neutral, Sim::active];

fn loses<T>() -> Result<T, LockError> {
    Err(LockError::ConnectionLoss)
}

#[test]
fn fc_056_healthy_node_joins_the_election() {
    Sim::init().on(Event::Reported(ServiceState::Standby)).does([]);
    let mut sim = Sim::joining();
    sim.does(["create"]).logs("joining the election").is(ElectorState::Init);
}

#[test]
fn fc_034_second_join_is_a_no_op() {
    for given in [Sim::standby, Sim::active] {
        let mut sim = given();
        let before = sim.state();
        sim.on(Event::CedeActive {
            request: crate::election::RequestId(1),
            period_ms: 0,
            caller: "x".to_owned(),
        });
        sim.does(["reply"]).logs("already in the election").is(before);
    }
}

#[test]
fn fc_023_activation_steps_run_in_order() {
    let mut sim = Sim::joining();
    sim.created(Ok(())).does(["read crumb"]).logs("acquired the lock");
    sim.crumb(Ok(None)).does(["write crumb"]).logs("no NameNode needs to be fenced");
    sim.wrote(Ok(())).does(["to active"]).is(ElectorState::Init);
    sim.transitioned(Ok(())).does(["stat"]).logs("is active").is(ElectorState::Active);
    sim.owner(Ok(Some(US))).does([]).is(ElectorState::Active);
}

#[test]
fn fc_024_an_existing_lock_makes_standby() {
    let mut sim = Sim::joining();
    sim.created(Err(LockError::NodeExists)).does(["to standby", "stat"]);
    sim.logs("another node holds the lock").is(ElectorState::Standby);
    sim.transitioned(Ok(())).logs("the NameNode is now standby");
    sim.owner(Ok(Some(OTHER))).does([]).is(ElectorState::Standby);
}

#[test]
fn fc_020_lock_creation_is_retried_and_then_the_owner_is_checked_with_backoff() {
    let mut sim = Sim::joining();
    for _ in 0..3 {
        sim.created(loses()).does(["create"]);
    }
    sim.created(loses())
        .does(["RetryLock in 1000 ms"])
        .logs("cannot determine which node holds the lock");
    sim.fires(Timer::RetryLock, Duration::from_secs(1)).does(["stat"]);
    for _ in 0..3 {
        sim.owner(loses()).does(["stat"]);
    }
    sim.owner(loses()).does(["RetryLock in 2000 ms"]);
}

#[test]
fn fc_025_own_lock_is_recognized_after_a_lost_response() {
    let mut sim = Sim::joining();
    sim.created(loses());
    sim.created(Err(LockError::NodeExists)).does(["stat"]).is(ElectorState::Init);
    sim.owner(Ok(Some(US))).does(["read crumb"]).logs("this node holds the lock");
}

#[test]
fn fc_026_node_becomes_standby_if_another_holds_the_lock_after_a_lost_response() {
    let mut sim = Sim::joining();
    sim.created(loses());
    sim.created(Err(LockError::NodeExists));
    sim.owner(Ok(Some(OTHER))).does(["to standby"]).is(ElectorState::Standby);
}

#[test]
fn fc_054_unexpected_zookeeper_errors_exit_the_process() {
    for fault in [LockError::NoAuth, LockError::Other("x".to_owned())] {
        let mut sim = Sim::joining();
        sim.created(Err(fault.clone())).does(["close 0", "exit 1"]).logs("cannot continue");
        let mut sim = Sim::neutral();
        sim.session(SessionEvent::Connected);
        sim.owner(Err(fault)).does(["close 0", "exit 1"]);
        sim.on(Event::Tick).does([]);
    }
}

#[test]
fn lock_owner_determines_the_role_in_every_state() {
    let mut sim = Sim::active();
    sim.session(SessionEvent::LockChanged).does(["stat"]);
    sim.owner(Ok(Some(US))).does([]).is(ElectorState::Active);
    sim.session(SessionEvent::LockChanged);
    sim.owner(Ok(Some(OTHER))).does(["to standby"]).is(ElectorState::Standby);
    let mut sim = Sim::active();
    sim.session(SessionEvent::LockChanged);
    sim.owner(Ok(None)).does(["create"]).is(ElectorState::Neutral);

    let mut sim = Sim::standby();
    sim.session(SessionEvent::LockChanged);
    sim.owner(Ok(Some(OTHER))).does([]).is(ElectorState::Standby);
    sim.session(SessionEvent::LockChanged);
    sim.owner(Ok(Some(US))).does(["read crumb"]);

    let mut sim = Sim::neutral();
    sim.session(SessionEvent::Connected);
    sim.owner(Ok(Some(OTHER))).does(["to standby"]).is(ElectorState::Standby);
}

#[test]
fn fc_027_a_missing_lock_is_created() {
    let mut sim = Sim::neutral();
    sim.session(SessionEvent::Connected);
    sim.owner(Ok(None)).does(["create"]).logs("the lock is free").is(ElectorState::Neutral);
}

#[test]
fn fc_028_disconnected_leaves_the_namenode_alone() {
    for given in STATES {
        let mut sim = given();
        let joined = sim.controller.status().in_election;
        sim.session(SessionEvent::Disconnected).does([]).is(ElectorState::Neutral);
        sim.session(SessionEvent::Connected);
        assert_eq!(sim.did, if joined { vec!["stat"] } else { vec![] });
    }
}

#[test]
fn fc_029_reconnected_as_owner_writes_and_promotes_again() {
    let mut sim = Sim::active();
    sim.session(SessionEvent::Disconnected);
    sim.session(SessionEvent::Connected);
    sim.owner(Ok(Some(US))).does(["read crumb"]);
    sim.crumb(Ok(Some(super::crumb(&super::node("nn1"), 7)))).does(["write crumb 7"]);
    sim.wrote(Ok(())).does(["to active"]);
    sim.transitioned(Ok(())).is(ElectorState::Active);
}

#[test]
fn fc_030_expired_opens_a_session_and_sends_the_namenode_nothing() {
    for given in [Sim::standby, Sim::neutral, Sim::active] {
        let mut sim = given();
        sim.session(SessionEvent::Expired).does(["close 0", "open 1"]).is(ElectorState::Neutral);
        sim.opened().does(["create"]);
    }
}

#[test]
fn fc_031_expired_before_the_first_join_stays_out() {
    let mut sim = Sim::init();
    sim.session(SessionEvent::Expired).does(["close 0"]).is(ElectorState::Neutral);
    sim.joins();
    sim.does(["open 1"]);
}

#[test]
fn fc_019_zookeeper_outage_is_retried_with_backoff() {
    let mut sim = Sim::standby();
    sim.session(SessionEvent::Expired);
    for (seconds, session) in [(1, 2), (2, 3), (4, 4), (5, 5), (5, 6)] {
        sim.not_opened().does([&format!("Reopen in {seconds}000 ms")]);
        sim.logs("staying out of the election and retrying");
        sim.fires(Timer::Reopen, Duration::from_secs(seconds)).does([&format!("open {session}")]);
    }
    sim.opened().does(["create"]);
}

#[test]
fn fc_017_bad_credentials_exit_the_process() {
    for given in STATES {
        given().session(SessionEvent::AuthFailed).does(["close 0", "exit 1"]);
    }
}

#[test]
fn fc_032_deleted_lock_starts_a_race_and_a_standby_is_not_demoted_again() {
    let mut sim = Sim::standby();
    sim.session(SessionEvent::LockDeleted).does(["create"]).is(ElectorState::Standby);
    sim.created(Err(LockError::NodeExists)).does(["stat"]).is(ElectorState::Standby);
    let mut sim = Sim::active();
    sim.session(SessionEvent::LockDeleted).does(["create"]).is(ElectorState::Neutral);
}

#[test]
fn fc_033_changed_lock_data_triggers_an_owner_check() {
    for given in [Sim::standby, Sim::neutral, Sim::active] {
        given().session(SessionEvent::LockChanged).does(["stat"]);
    }
}

#[test]
fn fc_022_events_of_an_old_session_are_dropped() {
    let mut sim = Sim::joining();
    sim.session(SessionEvent::Expired);
    sim.created(Ok(())).does([]).logs("ignored a late response");
    sim.on(Event::Session(SessionSeq::FIRST, SessionEvent::LockDeleted)).does([]);
    sim.logs("an earlier ZooKeeper session");
    let contact = sim.now;
    sim.on(Event::SessionOpened {
        session: SessionSeq::FIRST,
        owner: US,
        timeout: Duration::from_secs(10),
        contact,
    });
    sim.does(["close 0"]);
}

#[test]
fn fc_037_quit_frees_the_lock_and_keeps_the_breadcrumb() {
    let mut sim = Sim::active();
    sim.on(Event::Health(Health::Unhealthy)).does(["dump stacks", "close 0"]);
    sim.logs("the next active node will fence this node").is(ElectorState::Init);
}

type Given = fn() -> Sim;

/// Returns nodes that request a free lock, from STANDBY, NEUTRAL and ACTIVE.
fn racing() -> [(Sim, ElectorState); 3] {
    let mut standby = Sim::standby();
    standby.session(SessionEvent::LockDeleted).does(["create"]);
    let mut neutral = Sim::neutral();
    neutral.session(SessionEvent::Connected);
    neutral.owner(Ok(None)).does(["create"]);
    let mut active = Sim::active();
    active.session(SessionEvent::LockDeleted).does(["create"]);
    use ElectorState::{Neutral, Standby};
    [(standby, Standby), (neutral, Neutral), (active, Neutral)]
}

/// Returns nodes that check the owner of the lock, from STANDBY, NEUTRAL and ACTIVE.
fn looking() -> [Sim; 3] {
    let mut neutral = Sim::neutral();
    neutral.session(SessionEvent::Connected).does(["stat"]);
    let look = |given: Given| {
        let mut sim = given();
        sim.session(SessionEvent::LockChanged).does(["stat"]);
        sim
    };
    [look(Sim::standby), neutral, look(Sim::active)]
}

#[test]
fn fc_032_the_winner_of_the_race_activates_from_every_state() {
    for (mut sim, state) in racing() {
        sim.is(state).created(Ok(())).does(["read crumb"]).logs("acquired the lock").is(state);
    }
}

#[test]
fn fc_032_the_loser_of_the_race_becomes_standby_once() {
    let [mut standby, mut neutral, mut active] = racing().map(|(sim, _)| sim);
    standby.created(Err(LockError::NodeExists)).does(["stat"]).is(ElectorState::Standby);
    neutral.created(Err(LockError::NodeExists)).does(["to standby", "stat"]);
    neutral.is(ElectorState::Standby);
    // The lock may belong to an earlier session of the same controller.
    active.created(Err(LockError::NodeExists)).does(["stat"]).is(ElectorState::Neutral);
    active.owner(Ok(Some(OTHER))).does(["to standby"]).is(ElectorState::Standby);
}

#[test]
fn fc_025_retry_that_finds_a_lock_checks_its_owner() {
    for (mut sim, state) in racing() {
        sim.created(Err(LockError::ConnectionLoss)).does(["create"]).is(state);
        sim.created(Err(LockError::NodeExists)).does(["stat"]).is(state);
        sim.owner(Ok(Some(US))).does(["read crumb"]).is(state);
    }
}

#[test]
fn fc_054_fatal_error_in_the_lock_race_exits_the_process_in_every_state() {
    for fault in [LockError::NoNode, LockError::NoAuth, LockError::Other("x".to_owned())] {
        // A missing parent znode is handled separately: the node waits for it.
        for (mut sim, _) in racing().into_iter().filter(|_| fault != LockError::NoNode) {
            sim.created(Err(fault.clone())).does(["close 0", "exit 1"]);
        }
        for mut sim in looking() {
            sim.owner(Err(fault.clone())).does(["close 0", "exit 1"]);
        }
    }
}

#[test]
fn a_session_expired_error_waits_for_the_session_event_in_every_state() {
    Sim::joining().created(Err(LockError::SessionExpired)).does([]);
    for (mut sim, state) in racing() {
        sim.created(Err(LockError::SessionExpired)).does([]).is(state);
    }
    for mut sim in looking() {
        let state = sim.state();
        sim.owner(Err(LockError::SessionExpired)).does([]).is(state);
    }
}

#[test]
fn fc_020_unanswered_lock_check_is_retried_in_every_state() {
    for mut sim in looking() {
        let state = sim.state();
        sim.owner(Err(LockError::ConnectionLoss)).does(["stat"]).is(state);
    }
}

#[test]
fn fc_027_a_missing_lock_makes_neutral_in_every_state() {
    for mut sim in looking() {
        sim.owner(Ok(None)).does(["create"]).is(ElectorState::Neutral);
    }
}

#[test]
fn a_lock_check_that_a_change_has_overtaken_is_repeated_after_its_response() {
    for mut sim in looking() {
        sim.session(SessionEvent::LockChanged).does([]);
        sim.owner(Ok(Some(OTHER))).does(["stat"]);
        sim.owner(Ok(Some(OTHER))).is(ElectorState::Standby);
    }
}

#[test]
fn the_next_holder_is_watched_if_the_lock_was_deleted_during_a_check() {
    let mut sim = Sim::standby();
    sim.session(SessionEvent::LockChanged).does(["stat"]);
    sim.session(SessionEvent::LockDeleted).does(["create"]);
    sim.created(Err(LockError::NodeExists)).does([]);
    sim.owner(Ok(Some(OTHER))).does(["stat"]);
    sim.owner(Ok(Some(OTHER))).does([]).is(ElectorState::Standby);
}

#[test]
fn fc_034_healthy_report_after_joining_is_a_no_op() {
    for given in [Sim::joining, Sim::standby, Sim::neutral, Sim::active] {
        let mut sim = given();
        let state = sim.state();
        sim.on(Event::Health(Health::Healthy)).does([]).is(state);
    }
}

#[test]
fn node_leaves_the_election_when_health_returns_to_initializing() {
    for given in [Sim::joining, Sim::standby, Sim::neutral, Sim::active] {
        let mut sim = given();
        sim.on(Event::Health(Health::Initializing)).is(ElectorState::Init);
        assert!(!sim.controller.status().in_election);
        assert_eq!(sim.controller.status().service_state, ServiceState::Initializing);
    }
}

#[test]
fn health_monitor_failure_exits_the_process_in_every_state() {
    for given in [Sim::init, Sim::joining, Sim::standby, Sim::neutral, Sim::active] {
        let mut sim = given();
        sim.on(Event::HealthMonitorFailed("x".to_owned())).does(["close 0", "exit 1"]);
    }
}

#[test]
fn a_matching_report_is_ignored_and_a_mismatch_is_tolerated_once() {
    for (given, told, other) in [
        (Sim::standby as Given, ServiceState::Standby, ServiceState::Active),
        (Sim::neutral, ServiceState::Standby, ServiceState::Active),
        (Sim::active, ServiceState::Active, ServiceState::Initializing),
    ] {
        let mut sim = given();
        let state = sim.state();
        sim.on(Event::Reported(told)).does([]).is(state);
        sim.on(Event::Reported(other)).does([]).is(state);
        sim.on(Event::Reported(told)).does([]).is(state);
        sim.on(Event::Reported(other)).does([]).is(state);
        sim.on(Event::Reported(other)).does(["close 0"]).is(ElectorState::Init);
    }
}
