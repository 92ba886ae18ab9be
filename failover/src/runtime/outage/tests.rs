use super::Observation::{Active, Down, Inactive, Refused, Silent};
use super::*;
use crate::election::{LeaveReason, Time};
use crate::runtime::recorder::{Recorder, Timeline};

const QUORUM_WAIT: &str = "waiting for a quorum of JournalNodes";
const WHILE_ACTIVE: &str = "the controller of nn2 lost its ZooKeeper session or gave up the lock while nn2 was still active";

fn node(namenode: &str) -> ActiveNode {
    let id = NameNodeId::new("ns", namenode);
    ActiveNode { id, hostname: namenode.to_owned(), port: 8020, zkfc_port: 8019 }
}

fn breadcrumb(namenode: &str, version: i32) -> Option<Breadcrumb> {
    Some(Breadcrumb { data: node(namenode).encode().into(), version })
}

/// A simulated controller for nn1, with a clock that counts seconds.
struct Harness {
    base: Instant,
    seconds: u64,
    tracker: OutageTracker,
    recorder: Recorder,
    peers: Vec<(NameNodeId, Activity)>,
}

impl Harness {
    /// Creates a controller that has just started, with a standby NameNode.
    fn new(peers: &[&str]) -> Self {
        let mut harness = Self {
            base: Instant::now(),
            seconds: 0,
            tracker: OutageTracker::new(node("nn1"), Duration::from_secs(65)),
            recorder: Recorder::new(node("nn1").id, "nn1".to_owned()),
            peers: peers.iter().map(|peer| (node(peer).id, Activity::default())).collect(),
        };
        harness.see("nn1", Inactive);
        harness
    }

    /// Creates a controller that saw nn2 active until second 99, and saw nn2 fail at second 100.
    fn after_failure_of_nn2(symptom: Observation) -> Self {
        let mut harness = Self::new(&["nn2"]);
        harness.decide(Reason::LockElsewhere);
        harness.at(99).see("nn2", Active).at(100).see("nn2", symptom);
        harness
    }

    fn now(&self) -> Instant {
        self.base + Duration::from_secs(self.seconds)
    }

    fn at(&mut self, seconds: u64) -> &mut Self {
        self.seconds = seconds;
        self
    }

    fn see(&mut self, namenode: &str, observation: Observation) -> &mut Self {
        let now = self.now();
        match self.peers.iter_mut().find(|(id, _)| id.namenode == namenode) {
            Some((_, activity)) => activity.observe(now, observation),
            None => self.tracker.observe_own(now, observation),
        }
        self
    }

    fn decide(&mut self, reason: Reason) -> Option<Timeline> {
        let now = self.now();
        let time = Time::from_start(Duration::from_secs(self.seconds));
        let peers: Vec<_> = self.peers.iter().map(|(id, activity)| (id, *activity)).collect();
        self.tracker.note_decision(now, &reason);
        self.recorder.note_with(time, self.seconds, &reason, |record| {
            self.tracker.complete(now, &peers, record);
        })
    }

    fn take_lock(&mut self, read: Option<Breadcrumb>) -> &mut Self {
        self.decide(Reason::LockTaken);
        self.tracker.note_breadcrumb(self.now(), read.as_ref());
        self.decide(match read.map(|read| ActiveNode::decode(&read.data).unwrap()) {
            None => Reason::NoBreadcrumb,
            Some(named) if named == node("nn1") => Reason::OwnBreadcrumb { differs: false },
            Some(named) => Reason::ForeignBreadcrumb(named),
        });
        self
    }

    fn suspend_between(&mut self, start: u64, end: u64) {
        for (second, is_suspended) in [(start, true), (end, false)] {
            let now = self.at(second).now();
            self.tracker.note_suspension(now, is_suspended);
        }
    }

    fn fail(&mut self, reason: Reason) {
        self.decide(reason);
        self.decide(Reason::Rejoining { wait: Duration::from_secs(1) });
    }

    fn fail_fencing(&mut self) {
        self.fail(Reason::NotFenced { node: node("nn2"), why: "no route".to_owned(), attempts: 1 });
    }

    /// Promotes nn1, which takes one second.
    fn promote(&mut self) -> Timeline {
        self.decide(Reason::WritingBreadcrumb);
        self.decide(Reason::Activating);
        self.seconds += 1;
        self.see("nn1", Active);
        self.decide(Reason::Activated { took: Duration::ZERO }).unwrap()
    }

    fn no_active_for(&self) -> Option<u64> {
        let peers: Vec<_> = self.peers.iter().map(|(id, activity)| (id, *activity)).collect();
        let start = self.tracker.start(self.now(), &peers)?;
        Some(self.now().duration_since(start).as_secs())
    }
}

#[track_caller]
fn assert_outage(timeline: &Timeline, seconds: u64, why: &str) {
    let record = &timeline.record;
    assert_eq!((record.phases.total_ms, &*record.why.to_string()), (seconds * 1000, why));
}

#[track_caller]
fn assert_lower_bound(timeline: &Timeline, seconds: u64) {
    let expected = format!("done in at least {} ms", seconds * 1000);
    assert!(timeline.to_string().contains(&expected), "{timeline}");
}

#[test]
fn the_time_before_the_lock_is_free_counts() {
    for (symptom, why) in [(Silent, "nn2 did not respond"), (Refused, "nn2 refused connections")] {
        let mut nn1 = Harness::after_failure_of_nn2(symptom);
        nn1.at(110).decide(Reason::LockFree);
        let timeline = nn1.take_lock(breadcrumb("nn2", 4)).promote();
        assert_outage(&timeline, 11, why);
        assert_eq!(timeline.record.phases.lock_ms, Some(10_000));
        assert_eq!(nn1.recorder.timelines, [timeline], "the status page shows the same");
    }
}

#[test]
fn failed_attempts_count_while_the_breadcrumb_is_unchanged() {
    let mut nn1 = Harness::after_failure_of_nn2(Silent);
    nn1.at(110).take_lock(breadcrumb("nn2", 4)).at(120).fail_fencing();
    // The controller of a third NameNode also fails to fence the old active NameNode.
    nn1.at(130).decide(Reason::LockElsewhere);
    nn1.at(400).take_lock(breadcrumb("nn2", 4)).at(410).fail_fencing();
    let timeline = nn1.at(433).take_lock(breadcrumb("nn2", 4)).promote();
    assert_outage(&timeline, 334, "nn2 did not respond (delayed by 2 failed attempts)");
}

#[test]
fn a_failed_promotion_does_not_hide_the_old_active() {
    let mut nn1 = Harness::after_failure_of_nn2(Silent);
    nn1.at(110).take_lock(breadcrumb("nn2", 4)).decide(Reason::Activating);
    nn1.at(170).fail(Reason::ActivationFailed("no quorum".to_owned()));
    let timeline = nn1.at(200).take_lock(breadcrumb("nn1", 5)).promote();
    assert_outage(&timeline, 101, "nn2 did not respond (delayed by 1 failed attempt)");
    assert_eq!(timeline.record.from, Some(node("nn2").id));
}

#[test]
fn the_wait_for_the_journal_quorum_counts() {
    let mut nn1 = Harness::after_failure_of_nn2(Refused);
    nn1.at(101).decide(Reason::LockFree);
    nn1.tracker.note_missing_quorum();
    let timeline = nn1.at(150).take_lock(breadcrumb("nn2", 4)).promote();
    assert_outage(&timeline, 51, &format!("nn2 refused connections (delayed by {QUORUM_WAIT})"));
}

#[test]
fn the_restart_of_the_only_running_namenode_counts() {
    let mut nn1 = Harness::new(&["nn2"]);
    nn1.see("nn2", Silent).at(1).take_lock(None).promote();
    nn1.at(499).see("nn1", Active).at(500).see("nn1", Down);
    let why = LeaveReason::Health(Health::NotResponding);
    nn1.decide(Reason::Leaving { why, fence: true });
    nn1.at(533).decide(Reason::HealthChanged { from: Health::NotResponding, to: Health::Healthy });
    let timeline = nn1.see("nn1", Inactive).take_lock(breadcrumb("nn1", 0)).promote();
    let why = "nn1 stopped responding (delayed by waiting for this NameNode to become healthy)";
    assert_outage(&timeline, 34, why);
}

#[test]
fn an_old_active_that_is_restarted_as_standby_stays_the_cause() {
    let mut nn1 = Harness::after_failure_of_nn2(Refused);
    nn1.at(101).decide(Reason::LockFree);
    nn1.at(120).see("nn2", Inactive);
    let timeline = nn1.at(133).take_lock(breadcrumb("nn2", 4)).promote();
    assert_outage(&timeline, 34, "nn2 refused connections");
}

#[test]
fn a_failed_attempt_is_not_chained_across_a_namenode_that_was_seen_active() {
    let mut nn1 = Harness::after_failure_of_nn2(Refused);
    nn1.at(101).take_lock(breadcrumb("nn2", 4)).fail_fencing();
    nn1.at(899).see("nn2", Active).at(900).see("nn2", Refused);
    let timeline = nn1.at(902).take_lock(breadcrumb("nn2", 5)).promote();
    assert_outage(&timeline, 3, "nn2 refused connections");
}

/// Hadoop's ZKFC may have promoted nn2 behind a network partition. It deletes the breadcrumb if nn2
/// steps down.
#[test]
fn a_failed_attempt_is_not_chained_across_a_changed_breadcrumb() {
    for (first, second) in [(breadcrumb("nn2", 4), breadcrumb("nn2", 5)), (None, None)] {
        let mut nn1 = Harness::after_failure_of_nn2(Silent);
        nn1.at(110).take_lock(first).fail_fencing();
        let timeline = nn1.at(900).take_lock(second).promote();
        assert_lower_bound(&timeline, 1);
        assert!(!timeline.record.why.to_string().contains("attempt"), "{timeline}");
    }
}

#[test]
fn an_unreachable_namenode_may_serve_while_its_controller_holds_the_lock() {
    for symptom in [Silent, Refused] {
        let mut nn1 = Harness::after_failure_of_nn2(symptom);
        assert_eq!(nn1.at(3000).no_active_for(), None);
        nn1.at(3600).decide(Reason::LockFree);
        assert_lower_bound(&nn1.take_lock(breadcrumb("nn2", 4)).promote(), 1);
    }
}

#[test]
fn a_third_namenode_that_is_unreachable_counts_only_if_it_was_promoted() {
    let timeline = |named| {
        let mut nn1 = Harness::new(&["nn2", "nn3"]);
        nn1.see("nn3", Silent).decide(Reason::LockElsewhere);
        nn1.at(99).see("nn2", Active).at(100).see("nn2", Refused);
        nn1.at(130).take_lock(breadcrumb(named, 4)).promote()
    };
    assert_outage(&timeline("nn2"), 31, "nn2 refused connections");
    assert_lower_bound(&timeline("nn3"), 1);
}

#[test]
fn a_controller_that_starts_during_an_outage_knows_a_lower_bound() {
    let mut nn1 = Harness::new(&["nn2"]);
    nn1.see("nn2", Refused).decide(Reason::Joining);
    nn1.tracker.note_missing_quorum();
    let timeline = nn1.at(20).take_lock(breadcrumb("nn2", 4)).promote();
    assert_lower_bound(&timeline, 21);
    assert!(timeline.record.why.to_string().contains(QUORUM_WAIT), "{timeline}");
}

#[test]
fn missed_polls_interrupt_the_evidence() {
    let mut nn1 = Harness::after_failure_of_nn2(Inactive);
    nn1.at(500).peers[0].1.note_gap();
    nn1.see("nn2", Inactive).decide(Reason::Stalled { gap: Duration::from_secs(400) });
    assert_lower_bound(&nn1.at(502).take_lock(None).promote(), 3);
}

#[test]
fn a_planned_failover_keeps_its_reason() {
    let mut nn1 = Harness::new(&["nn2"]);
    nn1.at(99).see("nn2", Active).decide(Reason::FailoverAsked { caller: "ann".to_owned() });
    let timeline = nn1.at(100).see("nn2", Inactive).take_lock(None).promote();
    assert_outage(&timeline, 2, "ann requested a graceful failover to this node");
}

#[test]
fn a_namenode_that_serves_without_the_lock_is_no_outage() {
    let mut nn1 = Harness::new(&["nn2"]);
    nn1.see("nn2", Active).decide(Reason::LockFree);
    nn1.tracker.note_missing_quorum();
    assert_eq!(nn1.at(600).see("nn2", Active).no_active_for(), None);
    assert_outage(&nn1.take_lock(breadcrumb("nn2", 4)).promote(), 1, WHILE_ACTIVE);
}

#[test]
fn a_lost_lock_is_blamed_on_the_controller_only_if_its_namenode_was_still_active() {
    let cause = |by: &str| {
        let mut nn1 = Harness::new(&["nn2"]);
        nn1.at(99).see("nn2", Active).at(100).decide(Reason::LockFree);
        nn1.take_lock(breadcrumb("nn2", 4));
        nn1.decide(Reason::Fenced { node: node("nn2"), by: by.to_owned() });
        nn1.promote().record.why.cause
    };
    assert_eq!(cause(STEP_DOWN), WHILE_ACTIVE);
    assert_eq!(
        cause("sshfence"),
        "the controller of nn2 lost or gave up the lock, and left no reason"
    );
}

#[test]
fn the_time_without_an_active_namenode_is_known_from_the_failure_to_the_promotion() {
    assert_eq!(Harness::new(&["nn2"]).at(5).no_active_for(), None, "nn2 was not polled yet");
    assert_eq!(Harness::after_failure_of_nn2(Refused).at(102).no_active_for(), Some(2));
    let mut nn1 = Harness::after_failure_of_nn2(Silent);
    assert_eq!(nn1.at(105).no_active_for(), None, "nn2 may serve behind a partition");
    nn1.at(110).take_lock(breadcrumb("nn2", 4)).fail_fencing();
    assert_eq!(nn1.at(120).no_active_for(), Some(20));
    nn1.take_lock(breadcrumb("nn2", 4)).promote();
    assert_eq!(nn1.at(130).no_active_for(), None);
}

#[test]
fn a_reactivation_covers_the_suspension_before_it() {
    let mut harness = Harness::new(&["nn2"]);
    harness.take_lock(None).promote();
    harness.suspend_between(100, 120);
    let timeline = harness.take_lock(breadcrumb("nn1", 1)).promote();
    assert_outage(
        &timeline,
        20,
        "self-fencing had suspended nn1; the outage may have begun earlier",
    );
    assert_lower_bound(&timeline, 20);
}

#[test]
fn a_failure_after_the_resumption_is_not_blamed_on_the_suspension() {
    let mut harness = Harness::new(&["nn2"]);
    harness.take_lock(None).promote();
    harness.suspend_between(100, 125);
    harness.at(179).see("nn1", Active).see("nn2", Inactive).at(180).see("nn1", Down);
    let timeline = harness.at(191).take_lock(breadcrumb("nn1", 1)).promote();
    assert_outage(&timeline, 12, "nn1 stopped responding");
}
