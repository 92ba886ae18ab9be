//! Tests the polls of a keeper whose controller has lost the lock.

use hadoop_ipc::client::Target;
use test_support::namenode::FakeNameNode;

use super::*;
use crate::self_fencing::lease::LEASE_TTL;

impl Fixture {
    /// Sends the keeper's calls to `server`, because the child process cannot respond.
    fn connect_to(&mut self, server: &FakeNameNode) {
        let target = Target::new("127.0.0.1", server.address.port());
        let id = self.keeper.own.id.clone();
        self.keeper.namenode = NameNode::new(id, target, &CallOptions::new(None));
    }

    async fn poll_until(&self, condition: impl AsyncFn() -> bool) {
        run_during(self.keeper.poll_forever(), until(condition)).await;
    }

    /// Completes a poll of the JournalNodes, and runs `meanwhile` when all nodes have been called.
    async fn poll_with(&self, meanwhile: impl FnOnce()) {
        let earlier_calls = self.journal.calls();
        let started_polls = || (self.journal.calls() - earlier_calls) / CONFIGURED.len();
        let scenario = async {
            until(async || started_polls() == 1).await;
            meanwhile();
            advance(POLL_INTERVAL).await;
            until(async || started_polls() == 2).await;
        };
        run_during(self.keeper.poll_forever(), scenario).await;
    }

    fn is_lease_valid_at(&self, time: Duration) -> bool {
        !self.keeper.enforcer.lease().unwrap().is_expired(time)
    }
}

/// Returns the expired lease of a NameNode that keeps running, however long the test takes.
fn lease_resumed_by_operator() -> Lease {
    let mut lease = expired_lease();
    lease.record_resumed_by_operator();
    lease
}

#[tokio::test(start_paused = true)]
async fn polls_run_only_while_the_lock_does_not_renew_the_lease() {
    let test = Fixture::leased().await;
    let polls = Cell::new(0);
    let scenario = async {
        assert_eq!(polls.get(), 0);
        test.lose_lock();
        advance(TICK_INTERVAL).await;
        until(async || polls.get() == 1).await;
    };
    run_during(test.keeper.whenever_needed(|| async { polls.set(polls.get() + 1) }), scenario)
        .await;
}

#[tokio::test(start_paused = true)]
async fn a_poll_renews_the_lease_from_the_time_of_the_request() {
    let test = Fixture::leased().await;
    test.lose_lock_with(expired_lease());
    test.journal.set_reply(CONFIGURED, Reply::Delayed);
    let earlier_calls = test.journal.calls();
    let before_request = since_boot();
    let scenario = async {
        until(async || test.journal.calls() > earlier_calls).await;
        let before_response = since_boot();
        test.journal.set_reply(CONFIGURED, Reply::Epoch(OWN_EPOCH));
        until(async || test.is_lease_valid_at(before_request)).await;
        assert!(!test.is_lease_valid_at(before_response + LEASE_TTL));
    };
    run_during(test.keeper.poll_forever(), scenario).await;
}

#[tokio::test(start_paused = true)]
async fn a_running_namenode_does_not_wait_for_the_slowest_journalnode() {
    let test = Fixture::leased().await;
    test.lose_lock_with(lease_resumed_by_operator());
    test.journal.set_reply([2], Reply::Delayed);
    let start = since_boot();
    test.poll_until(async || test.is_lease_valid_at(start)).await;
}

#[tokio::test(start_paused = true)]
async fn a_suspended_namenode_waits_for_the_slowest_journalnode() {
    let test = Fixture::leased().await;
    test.lose_lock_with(expired_lease());
    assert_eq!(test.namenode.state(), Suspended);
    test.journal.set_reply([2], Reply::Delayed);
    test.poll_with(|| test.journal.set_reply([2], Reply::Epoch(HIGHER_EPOCH))).await;
    assert_eq!(test.namenode.state(), Suspended);
}

#[tokio::test(start_paused = true)]
async fn a_suspended_namenode_is_not_called() {
    let mut test = Fixture::leased().await;
    let server = FakeNameNode::active().await;
    test.connect_to(&server);
    test.lose_lock_with(expired_lease());
    assert_eq!(test.namenode.state(), Suspended);
    test.journal.set_reply(CONFIGURED, Reply::Error);
    test.poll_with(|| {}).await;
    assert_eq!(server.calls(), []);
}

#[tokio::test(start_paused = true)]
async fn an_adopted_lease_is_judged_by_the_journalnodes_that_it_lists() {
    let test = Fixture::leased().await;
    test.adopt(MOVED, expired_lease());
    test.lose_lock();
    test.journal.set_reply([2, 3], Reply::Epoch(HIGHER_EPOCH));
    test.poll_until(async || test.namenode.state() == Exited).await;
}

/// New clients would need DNS, which may fail together with ZooKeeper.
#[tokio::test(start_paused = true)]
async fn polls_reuse_their_journalnode_clients() {
    let test = Fixture::leased().await;
    let nodes = || test.keeper.enforcer.journal_nodes().unwrap();
    let clients = async || test.keeper.leased_journal(&nodes()).await.unwrap();
    assert!(Arc::ptr_eq(&clients().await, &test.keeper.current_journal().await));
    test.adopt(MOVED, valid_lease());
    assert!(Arc::ptr_eq(&clients().await, &clients().await));
}

#[tokio::test(start_paused = true)]
async fn a_superseded_namenode_that_reports_being_active_is_killed() {
    let mut test = Fixture::leased().await;
    let server = FakeNameNode::active().await;
    test.connect_to(&server);
    let mut lease = lease_resumed_by_operator();
    lease.record_epochs(since_boot(), &epochs(HIGHER_EPOCH));
    test.lose_lock_with(lease);
    assert_eq!(test.namenode.state(), Running);
    test.poll_until(async || test.namenode.state() == Exited).await;
}

#[tokio::test(start_paused = true)]
async fn the_lease_ends_when_the_namenode_reports_being_standby() {
    let mut test = Fixture::leased().await;
    let server = FakeNameNode::standby().await;
    test.connect_to(&server);
    test.lose_lock_with(valid_lease());
    test.poll_until(async || test.keeper.enforcer.lease().is_none()).await;
    assert_eq!(test.namenode.state(), Running);
}

#[tokio::test(start_paused = true)]
async fn a_standby_report_that_arrives_after_a_promotion_does_not_end_the_lease() {
    let mut test = Fixture::leased().await;
    let server = FakeNameNode::standby().await;
    test.connect_to(&server);
    test.lose_lock_with(valid_lease());
    let promotion = async {
        test.change_election(|election| election.role = LocalRole::Active);
        until(async || server.calls().len() == 1).await;
        // The response to this call follows the response to the poll on the same connection.
        test.keeper.namenode.get_service_status(CALL_TIMEOUT).await.unwrap();
    };
    run_during(test.keeper.poll_forever(), promotion).await;
    test.assert_leased_on(CONFIGURED);
}
