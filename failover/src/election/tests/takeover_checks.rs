//! Tests of the surveys that precede a takeover or a step-down.

use super::*;
use crate::election::{JournalNodeCount, Observed, Standby, Stop};

fn survey(has_quorum: bool, is_ready: bool, standby_is_ready: Option<bool>) -> Survey {
    let standby = standby_is_ready.map(|is_ready| Standby { id: node("nn2").id, is_ready });
    let journal_quorum = has_quorum.then_some(()).ok_or_else(|| "2 of 3 are down".to_owned());
    Survey {
        journal_quorum,
        journal_nodes: None,
        is_paused: Observed::Known(false),
        is_ready: Observed::Known(is_ready),
        standbys: standby.into_iter().collect(),
    }
}

fn healthy() -> Survey {
    Survey::healthy(node("nn2").id)
}

impl Sim {
    pub(super) fn with_manual_surveys(mut self) -> Self {
        self.has_manual_surveys = true;
        self
    }

    pub(super) fn surveyed(&mut self, survey: Survey) -> &mut Self {
        let call = self.survey.take().expect("no survey is waited for");
        self.on(Event::Answered(call, crate::election::Answer::Survey(survey)))
    }

    pub(super) fn sees_free_lock() -> Self {
        let mut sim = Self::standby().with_manual_surveys();
        sim.session(SessionEvent::LockDeleted).does(["survey Takeover"]);
        sim
    }

    fn retries_lock_after(&mut self, wait: Duration) -> &mut Self {
        self.fires(Timer::RetryLock, wait).owner(Ok(None)).does(["survey Takeover"])
    }
}

#[test]
fn a_standby_leaves_the_lock_free_until_a_majority_of_journalnodes_is_back() {
    let mut sim = Sim::sees_free_lock();
    sim.surveyed(survey(false, true, None)).does(["RetryLock in 1000 ms"]).logs("2 of 3 are down");
    sim.retries_lock_after(SECOND).surveyed(survey(false, true, None));
    assert_eq!(sim.logged, [""; 0], "the outage is logged once");
    sim.retries_lock_after(SECOND).surveyed(survey(true, true, None)).does(["create"]);
}

#[test]
fn an_active_namenode_takes_its_lock_back_without_journalnodes() {
    let mut sim = Sim::active().with_manual_surveys();
    sim.on(Event::Reported(ServiceState::Active));
    sim.session(SessionEvent::LockDeleted).does(["create"]);
}

#[test]
fn a_ready_standby_goes_before_a_namenode_in_safe_mode() {
    let mut sim = Sim::sees_free_lock();
    sim.surveyed(survey(true, false, Some(true))).does(["RetryLock in 3000 ms"]).logs("ns1/nn2");
    // The ready standby has taken the lock and lost it again, so it gets a new head start.
    sim.fires(Timer::RetryLock, SECOND * 3).owner(Ok(Some(OTHER)));
    sim.session(SessionEvent::LockDeleted);
    sim.surveyed(survey(true, false, Some(true))).does(["RetryLock in 3000 ms"]);
    sim.retries_lock_after(SECOND * 3).surveyed(survey(true, false, Some(true))).does(["create"]);
}

#[test]
fn a_namenode_in_safe_mode_takes_over_at_once_if_no_standby_is_ready() {
    for standby in [None, Some(false)] {
        Sim::sees_free_lock().surveyed(survey(true, false, standby)).does(["create"]);
    }
}

#[test]
fn a_stopping_controller_hands_over_only_if_another_namenode_can_take_over() {
    for (found, did) in [
        (survey(true, true, Some(true)), &["ask ns1/nn2 to take over"][..]),
        (Survey { is_paused: Observed::Known(true), ..healthy() }, &["detach 0", "exit 0"]),
        (Survey { is_ready: Observed::Unknown, ..healthy() }, &["detach 0", "exit 0"]),
        (survey(true, true, None), &["detach 0", "exit 0"]),
        (survey(true, true, Some(false)), &["detach 0", "exit 0"]),
        (survey(false, true, Some(true)), &["detach 0", "exit 0"]),
        (Survey { is_paused: Observed::Unknown, ..healthy() }, &["detach 0", "exit 0"]),
    ] {
        let mut sim = Sim::active().with_manual_surveys();
        sim.on(Event::Stop(Stop::HandOver)).does(["Stop in 4000 ms", "survey Stop"]);
        assert_eq!(sim.surveyed(found).did, did);
    }
    let mut sim = Sim::active().with_manual_surveys();
    sim.on(Event::Stop(Stop::HandOver));
    sim.fires(Timer::Stop, SECOND * 4).does(["detach 0", "exit 0"]);
}

#[test]
fn beside_a_missing_journalnode_a_stop_needs_a_majority_on_other_hosts() {
    for (configured, on_this_host, on_other_hosts, fails_over) in [
        (3, 1, 2, true),
        (3, 0, 2, true),
        (3, 1, 1, false),
        (3, 0, 1, false),
        (3, 3, 0, true),
        (3, 2, 0, false),
        (1, 1, 0, true),
        (4, 1, 2, false),
        (5, 1, 3, true),
        (5, 1, 2, false),
    ] {
        let journal_nodes = Some(JournalNodeCount { configured, on_this_host, on_other_hosts });
        let mut sim = Sim::active().with_manual_surveys();
        sim.on(Event::Stop(Stop::HandOver)).surveyed(Survey { journal_nodes, ..healthy() });
        match fails_over {
            true => sim.does(["ask ns1/nn2 to take over"]),
            false => sim.does(["detach 0", "exit 0"]).logs("do not form a majority"),
        };
    }
}

#[test]
fn the_active_namenode_does_not_cede_without_a_journal_quorum() {
    let mut sim = Sim::active().with_manual_surveys();
    let cede = Event::CedeActive { request: RequestId(1), period_ms: 9, caller: String::new() };
    sim.on(cede.clone()).surveyed(survey(false, true, Some(true))).does(["reply"]);
    sim.is(ElectorState::Active).logs("keeping the NameNode active");
    assert!(sim.replies[0].1.as_ref().unwrap_err().contains("2 of 3 are down"));
    sim.on(cede).surveyed(survey(true, true, None)).does(["to standby"]);
}

#[test]
fn a_controller_that_stops_during_a_promotion_leaves_its_lock() {
    let mut sim = Sim::promoting();
    sim.on(Event::Stop(Stop::HandOver));
    sim.fires(Timer::Stop, SECOND * 4).does(["detach 0", "exit 0"]);
}

#[test]
fn a_takeover_needs_a_responding_namenode_and_proof_that_there_is_no_pause() {
    for (found, why) in [
        (Survey { is_ready: Observed::Unknown, ..healthy() }, "NameNode is not responding"),
        (Survey { is_paused: Observed::Known(true), ..healthy() }, "because automatic failover"),
        (Survey { is_paused: Observed::Unknown, ..healthy() }, "ZooKeeper has not reported"),
    ] {
        let mut sim = Sim::sees_free_lock();
        sim.surveyed(found.clone()).does(["RetryLock in 1000 ms"]).logs(why);
        sim.retries_lock_after(SECOND).surveyed(found).does(["RetryLock in 1000 ms"]);
        assert_eq!(sim.logged, [""; 0], "the obstacle is logged once");
        sim.retries_lock_after(SECOND).surveyed(healthy()).does(["create"]);
    }
}

#[test]
fn both_sides_of_a_graceful_failover_ignore_a_pause() {
    let paused = Survey { is_paused: Observed::Known(true), ..healthy() };
    let mut sim = Sim::standby().failing_over().with_manual_surveys();
    sim.session(SessionEvent::LockDeleted).surveyed(paused.clone()).does(["create"]);
    let mut sim = Sim::active().with_manual_surveys();
    sim.on(Event::CedeActive { request: RequestId(1), period_ms: 9, caller: String::new() });
    sim.surveyed(paused).does(["to standby"]);
}
