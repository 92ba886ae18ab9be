//! Tests of the events that arrive while an operator's fencing script is running.

use super::*;
use crate::election::Stop;

const STARTED: Event = Event::ScriptRunning(true);
const ENDED: Event = Event::ScriptRunning(false);

fn running_script() -> Sim {
    let mut sim = Sim::fencing();
    sim.on(STARTED).does([]);
    sim
}

#[test]
fn a_lost_lock_is_requested_again_only_after_the_script() {
    let mut sim = running_script();
    sim.session(SessionEvent::Expired).opened().does(["RetryLock in 1000 ms"]);
    sim.on(graceful::failover_request(1));
    assert!(sim.replies[0].1.as_ref().unwrap_err().contains("script is still running"));
    sim.on(ENDED).fires(Timer::RetryLock, SECOND).owner(Ok(None)).does(["create"]);
}

#[test]
fn a_confirmation_is_used_only_after_the_script() {
    let mut sim = running_script();
    let caller = "ann".to_owned();
    sim.on(Event::ConfirmFenced { request: RequestId(1), node: node("nn2").id, caller })
        .does(["reply"]);
    sim.on(ENDED).does(["abort fence", "write crumb 4"]);
}

#[test]
fn a_controller_that_exits_leaves_its_lock_to_expire() {
    for stop in [Stop::HandOver, Stop::Detach] {
        let mut sim = running_script();
        sim.on(Event::Stop(stop)).does(["abort fence", "Stop in 4000 ms", "detach 0", "exit 0"]);
    }
}

#[test]
fn a_stall_does_not_discard_the_result_of_the_script() {
    let mut sim = running_script();
    sim.now = sim.now.after(SECOND * 5);
    sim.contact().does(["stat"]);
    sim.on(ENDED).fenced(FenceOutcome::Fenced { by: "shell".to_owned() }).does(["write crumb 4"]);
}

#[test]
fn a_script_that_starts_during_an_abort_delays_the_next_activation() {
    let mut sim = Sim::fencing();
    sim.now = sim.now.after(SECOND * 5);
    sim.on(STARTED).does(["abort fence", "stat"]);
    sim.contact().owner(Ok(Some(US))).does(["RetryLock in 1000 ms"]);
    sim.on(ENDED).fires(Timer::RetryLock, SECOND).owner(Ok(Some(US))).does(["read crumb"]);
}

/// Returns a controller whose script has switched off its ZooKeeper server. The write of the
/// breadcrumb and the next read have failed.
fn disconnected_by_script() -> Sim {
    let mut sim = running_script();
    sim.on(ENDED).fenced(FenceOutcome::Fenced { by: "shell".to_owned() });
    sim.is_cut_off(SECOND * 7).session(SessionEvent::Disconnected);
    sim.wrote(Err(LockError::ConnectionLoss)).does(["read crumb"]);
    sim.crumb(Err(LockError::ConnectionLoss)).does(["read crumb"]);
    sim
}

#[test]
fn after_a_reconnect_the_script_runs_again_only_if_another_node_has_written_the_breadcrumb() {
    for (name, version, next) in
        [("nn2", 4, "write crumb 4"), ("nn1", 5, "to active"), ("nn2", 5, "fence ns1/nn2")]
    {
        let mut sim = disconnected_by_script();
        sim.session(SessionEvent::Connected).contact();
        sim.crumb(Ok(Some(crumb(&node(name), version)))).does([next]);
    }
}

#[test]
fn each_request_of_an_activation_has_its_own_retries() {
    let retries = Sim::settings().lock_retries;
    let read_at_last_attempt = |sim: &mut Sim| {
        for _ in 0..retries {
            sim.crumb(Err(LockError::ConnectionLoss)).does(["read crumb"]);
        }
        sim.contact().crumb(Ok(Some(crumb(&node("nn2"), 4))));
    };
    for is_silent in [false, true] {
        let mut sim = Sim::joining();
        read_at_last_attempt(sim.created(Ok(())));
        sim.fenced(FenceOutcome::Fenced { by: "shell".to_owned() });
        for _ in 0..retries {
            if is_silent {
                sim.is_cut_off(SECOND * 7).wrote(Err(LockError::ConnectionLoss));
                read_at_last_attempt(&mut sim);
            } else {
                sim.wrote(Err(LockError::ConnectionLoss));
            }
            sim.does(["write crumb 4"]);
        }
        sim.wrote(Ok(())).does(["to active"]);
    }
}

#[test]
fn the_result_of_a_script_outlives_neither_the_session_nor_a_long_outage() {
    let mut expired = disconnected_by_script();
    expired.session(SessionEvent::Expired).opened().created(Ok(()));
    let mut cut_off = disconnected_by_script();
    for _ in 0..Sim::settings().lock_retries {
        cut_off.is_cut_off(SESSION_TIMEOUT).crumb(Err(LockError::ConnectionLoss));
    }
    cut_off.does(["stat"]).session(SessionEvent::Connected).contact().owner(Ok(Some(US)));
    for mut sim in [expired, cut_off] {
        sim.crumb(Ok(Some(crumb(&node("nn2"), 4)))).does(["fence ns1/nn2"]);
    }
}
