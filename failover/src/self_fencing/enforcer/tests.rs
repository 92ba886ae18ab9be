//! Tests which signals the enforcer sends to a real process.

use super::*;
use crate::self_fencing::tests::ProcessState::{Exited, Running, Suspended};
use crate::self_fencing::tests::{
    ChildNameNode, HIGHER_EPOCH, HOUR, OWN_EPOCH, TestZooKeeper, ThreadLog, active_holder, epochs,
    expired_lease, valid_lease,
};

impl LeaseEnforcer {
    pub(in crate::self_fencing) fn lease(&self) -> Option<Lease> {
        self.state.lock().leased.as_ref().map(|leased| leased.lease.clone())
    }

    /// Makes the enforcer find that a process still runs at the given time after SIGSTOP.
    pub(in crate::self_fencing) fn simulate_ignored_sigstop(
        &self,
        process: NameNodeProcess,
        elapsed: Duration,
    ) {
        let lease = Lease::of_suspended(epochs(OWN_EPOCH));
        self.adopt(LeasedNameNode { process, journal_nodes: journal_nodes(), lease });
        let mut state = self.state.lock();
        let sent_at = state.suspension.as_ref().unwrap().at;
        state.verify_suspension(process, sent_at + elapsed);
    }
}

fn journal_nodes() -> Vec<String> {
    ["jn1", "jn2", "jn3"].map(String::from).into()
}

/// Returns the state of a controller whose session stays valid during the test.
async fn election(role: LocalRole) -> ElectionState {
    let zookeeper = TestZooKeeper::start().await;
    zookeeper.ensemble.put(&zookeeper.paths.lock, b"");
    let session = zookeeper.session().await;
    session.lease_store().confirm_session().await;
    ElectionState { role, ..active_holder(session) }
}

/// Returns the state of a controller that has taken the lock, but has no committed write to prove it.
async fn unconfirmed_holder() -> ElectionState {
    active_holder(TestZooKeeper::start().await.session().await)
}

struct Fixture {
    enforcer: LeaseEnforcer,
    namenode: Arc<ChildNameNode>,
    notifications: Arc<Mutex<Vec<bool>>>,
    log: ThreadLog,
}

impl Fixture {
    /// Returns an active NameNode without a lease, whose controller does not hold the lock.
    async fn new() -> Self {
        Self::of(ChildNameNode::active().await)
    }

    fn of(namenode: ChildNameNode) -> Self {
        let test = Self {
            enforcer: LeaseEnforcer::default(),
            namenode: Arc::new(namenode),
            notifications: Arc::default(),
            log: ThreadLog::capture(),
        };
        test.listen();
        test
    }

    fn listen(&self) {
        let notifications = Arc::clone(&self.notifications);
        self.enforcer.on_suspension(move |is_suspended| notifications.lock().push(is_suspended));
    }

    fn with_lease(self, lease: Lease) -> Self {
        let process = self.namenode.process;
        self.enforcer.adopt(LeasedNameNode { process, journal_nodes: journal_nodes(), lease });
        self
    }

    /// Makes the enforcer suspend the NameNode and verify the suspension.
    fn suspended(self) -> Self {
        let test = self.with_lease(expired_lease());
        test.enforcer.tick();
        assert_eq!(test.namenode.state(), Suspended);
        test.enforcer.tick();
        test
    }

    /// Reports a poll of the JournalNodes whose result stays current during the test.
    fn report(&self, epochs: &Epochs) {
        self.enforcer.record_epochs(since_boot() + HOUR, &journal_nodes(), epochs);
    }

    fn grant(&self, election: &ElectionState) -> bool {
        self.enforcer.grant(election, self.namenode.process, journal_nodes(), epochs(OWN_EPOCH))
    }

    fn notifications(&self) -> Vec<bool> {
        self.notifications.lock().clone()
    }
}

#[tokio::test]
async fn a_namenode_is_suspended_only_if_it_has_an_expired_lease() {
    let test = Fixture::new().await;
    test.enforcer.tick();
    let test = test.with_lease(valid_lease());
    test.enforcer.tick();
    assert_eq!(test.namenode.state(), Running);
    assert!(test.enforcer.suspension().is_none());

    let test = test.with_lease(expired_lease());
    test.enforcer.tick();
    assert_eq!(test.namenode.state(), Suspended);
    assert!(test.enforcer.suspension().is_some());
    assert_eq!(test.notifications(), [true]);
}

#[tokio::test]
async fn the_watchdog_and_the_engine_learn_of_a_suspension_before_the_signal() {
    let test = Fixture::new().await.with_lease(expired_lease());
    let (sender, events) = std::sync::mpsc::channel();
    let namenode = Arc::clone(&test.namenode);
    let record = move |receiver, is_suspended| {
        sender.send((receiver, is_suspended, namenode.state())).unwrap();
    };
    let record_heartbeat = record.clone();
    test.enforcer.on_heartbeat(Box::new(move |leased| {
        record_heartbeat("watchdog", leased.unwrap().lease.is_suspended());
    }));
    test.enforcer.on_suspension(move |is_suspended| record("engine", is_suspended));
    test.enforcer.tick();
    assert_eq!(
        Vec::from_iter(events.try_iter()),
        [("watchdog", true, Running), ("engine", true, Running), ("watchdog", true, Suspended)]
    );
}

#[tokio::test]
async fn the_watchdog_learns_at_once_when_a_lease_begins_or_ends() {
    let test = Fixture::new().await;
    let (sender, heartbeats) = std::sync::mpsc::channel();
    test.enforcer.on_heartbeat(Box::new(move |leased| sender.send(leased.is_some()).unwrap()));
    test.enforcer.update(election(LocalRole::Active).await);
    test.grant(&test.enforcer.election());
    test.enforcer.end("the record was withdrawn");
    assert_eq!(Vec::from_iter(heartbeats.try_iter()), [true, false]);
}

#[tokio::test]
async fn only_a_confirmed_lock_resumes_the_namenode() {
    for (election, expected) in [
        (election(LocalRole::Active).await, Running),
        (election(LocalRole::Reclaiming).await, Running),
        (election(LocalRole::Unknown).await, Suspended),
        (unconfirmed_holder().await, Suspended),
    ] {
        let test = Fixture::new().await.suspended();
        let role = election.role;
        test.enforcer.update(election);
        assert_eq!(test.namenode.state(), expected, "{role:?}");
        assert_eq!(test.enforcer.needs_epochs(), expected == Suspended, "{role:?}");
    }
}

#[tokio::test]
async fn unchanged_epochs_resume_the_namenode_unless_the_poll_is_old() {
    let test = Fixture::new().await.suspended();
    test.enforcer.record_epochs(Duration::ZERO, &journal_nodes(), &epochs(OWN_EPOCH));
    assert_eq!(test.namenode.state(), Suspended);
    test.report(&epochs(OWN_EPOCH));
    assert_eq!(test.namenode.state(), Running);
    assert_eq!(test.notifications(), [true, false]);
    assert_eq!(test.log.count("resumed the NameNode after"), 1);
}

#[tokio::test]
async fn the_epochs_of_other_journalnodes_neither_resume_nor_kill_the_namenode() {
    let test = Fixture::new().await.suspended();
    let other_nodes = ["jn1", "jn4", "jn5"].map(String::from);
    for epoch in [OWN_EPOCH, HIGHER_EPOCH] {
        test.enforcer.record_epochs(since_boot(), &other_nodes, &epochs(epoch));
        assert_eq!(test.namenode.state(), Suspended);
    }
}

#[tokio::test]
async fn a_suspended_namenode_is_killed_once_a_majority_has_a_higher_epoch() {
    let test = Fixture::new().await.suspended();
    test.report(&vec![Some(HIGHER_EPOCH), None, None]);
    assert_eq!(test.namenode.state(), Suspended);
    test.report(&vec![Some(HIGHER_EPOCH), Some(HIGHER_EPOCH), None]);
    assert_eq!(test.namenode.state(), Exited);
    assert_eq!(test.enforcer.status(), None);
    assert_eq!(test.notifications(), [true, false]);
}

#[tokio::test]
async fn a_superseded_namenode_without_a_segment_is_killed_only_if_it_reports_being_active() {
    let test = Fixture::of(ChildNameNode::standby().await).suspended();
    test.report(&epochs(HIGHER_EPOCH));
    test.enforcer.tick();
    assert_eq!(test.namenode.state(), Running);
    test.enforcer.record_active();
    assert_eq!(test.namenode.state(), Exited);
    assert_eq!(test.notifications(), [true, false]);
}

#[tokio::test]
async fn a_namenode_that_an_operator_has_resumed_is_not_suspended_again() {
    let test = Fixture::new().await.suspended();
    test.namenode.signal(Signal::CONT);
    test.enforcer.tick();
    test.enforcer.record_active();
    test.report(&epochs(HIGHER_EPOCH));
    assert_eq!(test.namenode.state(), Running);
    assert_eq!(test.notifications(), [true, false]);
}

#[tokio::test]
async fn a_namenode_that_an_operator_has_suspended_is_not_resumed() {
    let test = Fixture::new().await.with_lease(valid_lease());
    test.namenode.signal(Signal::STOP);
    test.enforcer.tick();
    test.enforcer.end("the record was withdrawn");
    assert_eq!(test.namenode.state(), Suspended);
}

#[tokio::test]
async fn a_step_down_ends_the_lease_and_the_suspension() {
    let test = Fixture::new().await.suspended();
    test.enforcer.set_obstacle("automatic failover is paused");
    test.enforcer.update(election(LocalRole::SteppedDown).await);
    assert_eq!(test.namenode.state(), Running);
    assert_eq!(test.enforcer.status(), None);
    assert!(!test.enforcer.needs_epochs());
}

#[tokio::test]
async fn an_exit_ends_the_lease_and_the_suspension() {
    let test = Fixture::new().await.suspended();
    test.namenode.signal(Signal::KILL);
    test.enforcer.tick();
    assert_eq!(test.enforcer.status(), None);
    assert_eq!(test.notifications(), [true, false]);
    assert_eq!(test.log.count("cannot send"), 0);
}

#[tokio::test]
async fn an_ignored_sigstop_is_repeated() {
    let test = Fixture::new().await;
    test.enforcer.simulate_ignored_sigstop(test.namenode.process, SIGNAL_TIMEOUT / 2);
    assert_eq!(test.namenode.state(), Suspended);
    assert!(!test.enforcer.has_ignored_sigstop(test.namenode.process));
}

#[tokio::test]
async fn the_lease_ends_if_sigstop_is_ignored_until_the_timeout() {
    let test = Fixture::new().await;
    test.enforcer.simulate_ignored_sigstop(test.namenode.process, SIGNAL_TIMEOUT);
    assert_eq!(test.enforcer.status(), None);
    assert!(test.enforcer.has_ignored_sigstop(test.namenode.process));
}

#[tokio::test]
async fn a_new_listener_learns_of_an_adopted_suspension() {
    let test = Fixture::new().await.with_lease(Lease::of_suspended(epochs(OWN_EPOCH)));
    test.listen();
    assert_eq!(test.notifications(), [true]);
}

#[tokio::test]
async fn a_lease_is_granted_only_if_the_lock_was_held_since_the_epochs_were_requested() {
    let test = Fixture::new().await;
    let before = election(LocalRole::Active).await;
    for after in [
        ElectionState { role: LocalRole::Unknown, ..before.clone() },
        ElectionState { role: LocalRole::Reclaiming, ..before.clone() },
        ElectionState { session: unconfirmed_holder().await.session, ..before.clone() },
        ElectionState { promoted_at: Some(Instant::now() + HOUR), ..before.clone() },
    ] {
        test.enforcer.update(after);
        assert!(!test.grant(&before));
        assert_eq!(test.enforcer.status(), None);
    }
    test.enforcer.update(before.clone());
    assert!(test.grant(&before));
    assert_eq!(test.enforcer.status(), Some(Ok(())));
}

#[tokio::test]
async fn a_grant_updates_the_lease_of_the_same_process_and_replaces_any_other_lease() {
    let test = Fixture::new().await.with_lease(Lease::new(since_boot(), epochs(OWN_EPOCH - 1)));
    let election = election(LocalRole::Active).await;
    test.enforcer.update(election.clone());
    let mut expected = test.enforcer.lease().unwrap();
    expected.learn_epochs(epochs(OWN_EPOCH));
    test.grant(&election);
    assert_eq!(test.enforcer.lease(), Some(expected));

    let restarted = ChildNameNode::active().await;
    test.enforcer.grant(&election, restarted.process, journal_nodes(), epochs(OWN_EPOCH));
    assert_eq!(test.enforcer.process(), Some(restarted.process));
}

#[tokio::test]
async fn only_a_changed_election_state_wakes_the_keeper() {
    let enforcer = LeaseEnforcer::default();
    enforcer.update(election(LocalRole::Active).await);
    let changes = enforcer.election_changes();
    enforcer.update(enforcer.election());
    assert!(!changes.has_changed().unwrap());
    enforcer.update(ElectionState { is_paused: true, ..enforcer.election() });
    assert!(changes.has_changed().unwrap());
}
