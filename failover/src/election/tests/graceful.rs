use std::time::Duration;

use bytes::Bytes;

use super::{Sim, node, short};
use crate::election::{
    ElectorState, Event, Fault, FenceOutcome, LockError, RequestId, SessionEvent, Settings, Survey,
    Timer,
};
use crate::types::{Health, ServiceState};

pub(super) fn failover_request(request: u64) -> Event {
    Event::GracefulFailover { request: RequestId(request), caller: "haadmin".to_owned() }
}

fn data(name: &str) -> Bytes {
    Bytes::from(node(name).encode())
}

fn down() -> Fault {
    Fault { java_class: "java.net.ConnectException".to_owned(), message: "refused".to_owned() }
}

#[track_caller]
fn refused(sim: &Sim, text: &str) {
    let (_, result) = sim.replies.last().unwrap();
    assert!(result.as_ref().unwrap_err().starts_with(text), "{result:?}");
}

/// Returns the controller of nn1 after it has asked its peers to cede, with nn2 active.
fn waiting() -> Sim {
    let mut sim = Sim::standby();
    sim.on(failover_request(1)).does(["Graceful in 70000 ms", "read lock"]);
    sim.lock_data(Ok(Some(data("nn2"))));
    sim.does(["Graceful in 70000 ms", "cede ns1/nn3 10000", "CedePeers in 5000 ms"]);
    sim.ceded("nn3", Ok(())).does(["cede ns1/nn2 10000"]);
    sim.ceded("nn2", Ok(())).does([]).logs("ns1/nn2 has left the election");
    sim.session(SessionEvent::LockDeleted).does(["create"]);
    sim.created(Ok(()));
    sim.crumb(Ok(None));
    sim.wrote(Ok(())).does(["to active"]);
    sim
}

#[test]
fn fc_076_fc_077_fc_080_standbys_cede_first_the_active_last_and_all_rejoin() {
    let mut sim = waiting();
    sim.transitioned(Ok(())).logs("graceful failover completed").is(ElectorState::Active);
    sim.does(["cede ns1/nn3 -1", "cede ns1/nn2 -1", "reply", "stat"]);
    assert_eq!(sim.replies, [(RequestId(1), Ok(()))]);
    sim.ceded("nn3", Ok(())).does([]);
    assert!(sim.logged.is_empty());
}

#[test]
fn fc_073_an_active_node_answers_at_once() {
    let mut sim = Sim::active();
    sim.on(failover_request(1));
    sim.lock_data(Ok(Some(data("nn1")))).does(["reply"]).logs("already active");
    assert_eq!(sim.replies, [(RequestId(1), Ok(()))]);
}

#[test]
fn fc_074_an_unhealthy_node_or_an_observer_is_refused() {
    let mut sim = Sim::init();
    sim.on(failover_request(1));
    refused(
        &sim,
        "ServiceFailedException: ns1/nn1 is not healthy: its health state is INITIALIZING",
    );
    let mut sim = Sim::standby();
    sim.on(Event::Reported(ServiceState::Observer));
    sim.on(failover_request(1));
    refused(&sim, "ServiceFailedException: ns1/nn1 is an observer");
    let mut sim = paused(Sim::standby());
    sim.on(Event::Reported(ServiceState::Observer)).on(failover_request(1));
    refused(&sim, "ServiceFailedException: ns1/nn1 is an observer");
}

fn paused(mut sim: Sim) -> Sim {
    sim.on(Event::Pause { caller: "root".to_owned() });
    sim
}

#[test]
fn a_pause_allows_a_planned_failover_and_nothing_after_it() {
    for has_ceded in [true, false] {
        let mut sim = paused(Sim::standby());
        sim.on(failover_request(1)).lock_data(Ok(Some(data("nn2"))));
        sim.ceded("nn3", Ok(())).owner(Ok(Some(super::OTHER)));
        sim.ceded("nn2", if has_ceded { Ok(()) } else { Err(down()) });
        sim.session(SessionEvent::LockDeleted);
        if has_ceded {
            sim.activates();
            assert_eq!(sim.replies, [(RequestId(1), Ok(()))]);
            sim.on(Event::Health(Health::Unhealthy)).does(["dump stacks"]).is(ElectorState::Active);
        } else {
            sim.does([]).logs("paused");
        }
    }
}

#[test]
fn a_paused_node_that_has_ceded_still_learns_of_the_end_of_the_pause() {
    let mut sim = paused(Sim::standby());
    sim.on(Event::CedeActive { request: RequestId(1), period_ms: 500, caller: "nn2".to_owned() });
    sim.transitioned(Ok(())).does(["close 0", "reply", "open 1"]);
    sim.opened().does([]);
}

#[test]
fn paused_lock_holder_does_not_report_a_standby_as_active() {
    let mut sim = paused(Sim::active());
    sim.on(Event::Reported(ServiceState::Standby))
        .on(failover_request(1))
        .lock_data(Ok(Some(data("nn1"))));
    refused(&sim, "ServiceFailedException: the controller of ns1/nn1 is paused");
}

#[test]
fn fc_075_without_an_active_there_is_nothing_to_fail_over_from() {
    let cases = [
        (Ok(None), "ServiceFailedException: no other node is active"),
        (Err(LockError::ConnectionLoss), "IOException: cannot read the lock"),
        (
            Ok(Some(Bytes::from_static(b"\xff"))),
            "RuntimeException: the lock in ZooKeeper does not name",
        ),
        (Ok(Some(data("nn9"))), "RuntimeException: the lock in ZooKeeper does not name"),
    ];
    for (lock, text) in cases {
        let mut sim = Sim::standby();
        sim.on(failover_request(1));
        sim.lock_data(lock).does(["reply"]);
        refused(&sim, text);
    }
}

#[test]
fn fc_078_the_actives_controller_must_cede() {
    let mut sim = Sim::standby();
    sim.on(failover_request(1));
    sim.lock_data(Ok(Some(data("nn2"))));
    sim.ceded("nn3", Ok(()));
    sim.ceded("nn2", Err(down())).does(["cede ns1/nn3 -1", "cede ns1/nn2 -1", "reply"]);
    refused(
        &sim,
        "ConnectException: the controller of active NameNode ns1/nn2 did not leave the \
         election: refused",
    );
    sim.is(ElectorState::Standby);
}

#[test]
fn other_controllers_may_be_down_or_silent() {
    let mut sim = Sim::standby();
    sim.on(failover_request(1));
    sim.lock_data(Ok(Some(data("nn2"))));
    sim.ceded("nn3", Err(down()))
        .does(["cede ns1/nn2 10000"])
        .logs("ns1/nn3 did not leave the election: refused; continuing");
    let mut sim = Sim::standby();
    sim.on(failover_request(1));
    sim.lock_data(Ok(Some(data("nn2"))));
    sim.fires(Timer::CedePeers, Duration::from_secs(5)).does(["cede ns1/nn2 10000"]);
    sim.logs("the request timed out");
}

#[test]
fn fc_079_a_failed_activation_is_answered_with_its_cause() {
    let mut sim = waiting();
    sim.transitioned(Err("disk full"));
    refused(&sim, "ServiceFailedException: ns1/nn1 could not become active: disk full");
}

#[test]
fn bad_health_or_a_timeout_ends_a_graceful_failover() {
    let mut sim = Sim::standby();
    sim.on(failover_request(1));
    sim.lock_data(Ok(Some(data("nn2"))));
    sim.on(Event::Health(Health::Unhealthy));
    refused(
        &sim,
        "ServiceFailedException: ns1/nn1 is not healthy: its health state is SERVICE_UNHEALTHY",
    );
    let mut sim = Sim::standby();
    sim.on(failover_request(1));
    sim.lock_data(Ok(Some(data("nn2"))));
    sim.ceded("nn3", Ok(()));
    sim.ceded("nn2", Ok(()));
    sim.fires(Timer::Graceful, Duration::from_secs(70));
    refused(&sim, "ServiceFailedException: ns1/nn1 did not become active within 70 s");
}

#[test]
fn concurrent_callers_get_the_same_result() {
    let mut sim = waiting();
    sim.on(failover_request(2)).does([]);
    sim.transitioned(Ok(()));
    assert_eq!(sim.replies, [(RequestId(1), Ok(())), (RequestId(2), Ok(()))]);
}

#[test]
fn a_node_without_a_session_opens_one_and_its_own_ban_is_lifted() {
    let mut sim = Sim::standby();
    sim.on(Event::CedeActive { request: RequestId(9), period_ms: 60_000, caller: "x".to_owned() });
    sim.transitioned(Ok(()));
    sim.on(failover_request(1)).does(["Graceful in 70000 ms", "open 1"]);
    sim.opened().does(["read lock"]);
    sim.lock_data(Ok(Some(data("nn2"))));
    sim.ceded("nn3", Ok(())).does(["cede ns1/nn2 10000", "create"]);
}

#[test]
fn graceful_failover_fails_if_no_session_can_read_the_lock() {
    let mut sim = Sim::standby();
    sim.on(failover_request(1));
    sim.session(SessionEvent::Expired).does(["close 0", "open 1"]);
    sim.opened().does(["read lock", "create"]);
    sim.session(SessionEvent::Expired);
    sim.not_opened();
    refused(&sim, "IOException: cannot read the lock in ZooKeeper");
}

/// Without a cap on the cede period, a peer that never receives the request to rejoin would stay
/// out of the election for weeks.
#[test]
fn peers_rejoin_even_if_the_graceful_step_has_no_timeout() {
    let mut settings = Settings::new(node("nn1"), Vec::new());
    settings.graceful_fence_timeout = Duration::from_millis(i32::MAX as u64);
    assert_eq!(settings.cede_period(), Duration::from_secs(120));
}

#[test]
fn a_node_that_is_still_fencing_reports_the_result_of_its_takeover() {
    let mut sim = Sim::fencing();
    sim.on(failover_request(1)).lock_data(Ok(Some(data("nn1")))).does([]);
    sim.fenced(FenceOutcome::Failed("no route".to_owned()));
    assert!(matches!(&sim.replies[..], [(_, Err(why))] if why.contains("could not become active")));
}

#[test]
fn a_lock_that_names_a_standby_is_no_successful_failover() {
    let mut sim = Sim::standby();
    sim.on(failover_request(1)).lock_data(Ok(Some(data("nn1"))));
    assert!(matches!(&sim.replies[..], [(_, Err(why))] if why.contains("could not become active")));
}

#[test]
fn a_refused_failover_cancels_its_request_to_cede() {
    let mut sim = Sim::standby().failing_over();
    sim.on(Event::Health(Health::NotResponding));
    let pending: Vec<_> = sim.calls.iter().map(|(_, call)| short(call)).collect();
    assert_eq!(pending, ["cede ns1/nn3 -1", "cede ns1/nn2 -1"]);
}

#[test]
fn a_caller_that_has_gone_cancels_only_its_own_step_down() {
    let cede =
        || Event::CedeActive { request: RequestId(1), period_ms: 10_000, caller: "nn2".to_owned() };
    for (gone, steps_down) in [(1, false), (2, true)] {
        let gone = Event::CallerGone(RequestId(gone));
        let mut surveying = Sim::active().with_manual_surveys();
        surveying.on(cede()).on(gone.clone()).surveyed(Survey::healthy(node("nn2").id));
        let mut promoting = Sim::promoting();
        promoting.on(cede()).on(gone).transitioned(Ok(()));
        for sim in [surveying, promoting] {
            assert_eq!(sim.did.contains(&"to standby".to_owned()), steps_down, "{:?}", sim.did);
        }
    }
}

#[test]
fn a_controller_that_may_still_be_ceding_is_not_asked_to_rejoin() {
    let timeout = Fault { java_class: "java.net.SocketTimeoutException".to_owned(), ..down() };
    Sim::standby().failing_over().ceded("nn2", Err(timeout)).does(["cede ns1/nn3 -1", "reply"]);
}
