//! Tests when a lease record may be relied on or withdrawn.

use std::pin::pin;
use std::sync::Arc;

use futures_util::FutureExt;

use super::*;
use crate::self_fencing::tests::{HOUR, TestZooKeeper};
use crate::zookeeper::ZooKeeperSession;

const SESSION_TIMEOUT: Duration = Duration::from_secs(10);

const RELEASED_RECORD: &str =
    r#"{"namenode":"ns1/nn1","hostname":"nn01","breadcrumb_mzxid":7,"is_relied_on":false}"#;

#[test]
fn a_record_of_the_last_release_is_read_and_written_unchanged() {
    let record: LeaseRecord = serde_json::from_str(RELEASED_RECORD).unwrap();
    assert_eq!(encode(&record), RELEASED_RECORD);
    assert_eq!(record.max_age(SESSION_TIMEOUT), Duration::from_secs(35));
}

#[test]
fn lease_record_is_valid_for_two_renewals_plus_session_expiry() {
    let mut record: LeaseRecord = serde_json::from_str(RELEASED_RECORD).unwrap();
    record.terms = Some(LeaseTerms {
        renewal_interval_ms: 2000,
        process: (7, 9),
        journal_nodes: Vec::new(),
        epochs: Vec::new(),
        renewed_at_ms: None,
    });
    assert_eq!(record.max_age(SESSION_TIMEOUT), Duration::from_secs(19));
}

fn node(namenode: &str, hostname: &str) -> ActiveNode {
    let id = NameNodeId::new("ns", namenode);
    ActiveNode { id, hostname: hostname.to_owned(), port: 8020, zkfc_port: 8019 }
}

/// Returns NameNodes that differ from the fixture's active NameNode only in the ID or the host.
fn other_nodes() -> [ActiveNode; 2] {
    [node("nn2", "host1"), node("nn1", "host2")]
}

/// An active NameNode with a lease record. Its controller and the standby's controller share one
/// session, so that ZooKeeper executes their requests in a known order.
struct Fixture {
    zookeeper: TestZooKeeper,
    session: Arc<ZooKeeperSession>,
    store: LeaseStore,
    active: ActiveNode,
}

impl Fixture {
    async fn new() -> Self {
        let zookeeper = TestZooKeeper::start().await;
        let session = zookeeper.session().await;
        let store = session.lease_store();
        let active = node("nn1", "host1");
        zookeeper.promote(&active);
        store.offer(&active, None).await.unwrap();
        Self { zookeeper, session, store, active }
    }

    async fn rely(&self) -> bool {
        self.rely_at(since_boot(), Duration::ZERO).await
    }

    async fn rely_at(&self, locked_at: Duration, delay: Duration) -> bool {
        self.store.rely(&self.active, locked_at, delay).await.unwrap().is_some()
    }

    async fn withdraw(&self) -> bool {
        self.store.withdraw(&self.active).await.unwrap()
    }
}

#[tokio::test(start_paused = true)]
async fn a_withdrawn_record_cannot_be_relied_on() {
    let test = Fixture::new().await;
    assert!(test.withdraw().await);
    assert!(!test.rely().await);
    assert!(test.withdraw().await, "a withdrawal can be repeated");
}

#[tokio::test(start_paused = true)]
async fn a_record_that_is_relied_on_cannot_be_withdrawn_until_the_next_promotion() {
    let test = Fixture::new().await;
    assert!(test.rely().await);
    assert!(!test.withdraw().await);
    assert!(test.zookeeper.record().is_some());
    test.zookeeper.promote(&test.active);
    assert!(test.withdraw().await);
}

#[tokio::test(start_paused = true)]
async fn a_withdrawal_fails_if_the_record_is_relied_on_after_it_was_read() {
    let test = Fixture::new().await;
    let mut withdrawal = pin!(test.withdraw());
    assert_eq!(withdrawal.as_mut().now_or_never(), None);
    assert!(test.rely().await);
    assert!(!withdrawal.await);
    assert!(test.zookeeper.record().is_some());
}

#[tokio::test(start_paused = true)]
async fn a_record_that_is_withdrawn_after_it_was_read_cannot_be_relied_on() {
    let test = Fixture::new().await;
    let mut reliance = pin!(test.rely());
    assert_eq!(reliance.as_mut().now_or_never(), None);
    assert!(test.withdraw().await);
    assert!(!reliance.await);
}

#[tokio::test(start_paused = true)]
async fn a_record_that_is_rewritten_after_it_was_read_cannot_be_relied_on() {
    let test = Fixture::new().await;
    let mut reliance = pin!(test.rely());
    assert_eq!(reliance.as_mut().now_or_never(), None);
    test.store.offer(&test.active, None).await.unwrap();
    assert!(!reliance.await);
}

#[tokio::test(start_paused = true)]
async fn a_record_is_valid_only_for_its_own_breadcrumb() {
    let test = Fixture::new().await;
    test.zookeeper.promote(&test.active);
    assert!(!test.rely().await);
    test.store.offer(&test.active, None).await.unwrap();
    assert!(test.rely().await);
    test.zookeeper.ensemble.remove(&test.zookeeper.paths.breadcrumb);
    assert!(!test.rely().await);
}

#[tokio::test(start_paused = true)]
async fn a_record_cannot_be_relied_on_while_the_lock_is_free() {
    let test = Fixture::new().await;
    test.zookeeper.ensemble.remove(&test.zookeeper.paths.lock);
    assert!(!test.rely().await);
}

#[tokio::test(start_paused = true)]
async fn an_unreadable_record_cannot_be_relied_on() {
    let test = Fixture::new().await;
    test.zookeeper.ensemble.put(&test.zookeeper.record_path(), b"{");
    assert!(!test.rely().await);
}

#[tokio::test(start_paused = true)]
async fn an_old_record_is_valid_only_if_an_outage_explains_its_age() {
    let test = Fixture::new().await;
    let locked_at = since_boot() + 2 * HOUR;
    assert!(!test.rely_at(locked_at, Duration::ZERO).await);
    assert!(test.rely_at(locked_at, HOUR).await);
}

#[tokio::test(start_paused = true)]
async fn a_record_that_is_relied_on_stays_valid_at_any_age() {
    let test = Fixture::new().await;
    assert!(test.rely().await);
    assert!(test.rely_at(since_boot() + 2 * HOUR, Duration::ZERO).await);
}

#[tokio::test(start_paused = true)]
async fn a_record_is_neither_relied_on_nor_withdrawn_for_another_namenode() {
    let test = Fixture::new().await;
    let record = test.zookeeper.record();
    for other in other_nodes() {
        assert_eq!(test.store.rely(&other, since_boot(), Duration::ZERO).await, Ok(None));
        assert_eq!(test.store.withdraw(&other).await, Ok(false));
        assert_eq!(test.zookeeper.record(), record, "{other}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_lease_is_neither_offered_nor_ended_after_another_namenode_was_promoted() {
    for other in other_nodes() {
        let test = Fixture::new().await;
        test.zookeeper.promote(&other);
        assert_eq!(test.store.offer(&test.active, None).await, Err(LedgerError::BreadcrumbChanged));
        assert!(!test.withdraw().await, "{other}");
    }
}

#[tokio::test(start_paused = true)]
async fn only_a_promotion_of_the_same_namenode_outdates_the_epochs_of_a_record() {
    let test = Fixture::new().await;
    let record = test.store.record_of(&test.active).await.unwrap().unwrap();
    assert!(!test.store.may_predate_promotion(&test.active, &record).await);
    test.zookeeper.promote(&node("nn2", "host2"));
    assert!(!test.store.may_predate_promotion(&test.active, &record).await);
    test.zookeeper.promote(&test.active);
    assert!(test.store.may_predate_promotion(&test.active, &record).await);
}

#[tokio::test(start_paused = true)]
async fn a_failed_read_is_not_mistaken_for_a_missing_znode() {
    let test = Fixture::new().await;
    let record = test.store.record_of(&test.active).await.unwrap().unwrap();
    test.session.close().await;
    assert!(test.store.withdraw(&test.active).await.is_err());
    assert!(test.store.is_candidate(&test.active.id).await.is_err());
    assert!(test.store.may_predate_promotion(&test.active, &record).await);
}

#[tokio::test(start_paused = true)]
async fn a_candidate_must_register_again_after_its_earlier_session_has_ended() {
    let test = Fixture::new().await;
    let id = &test.active.id;
    let restarted = test.zookeeper.session().await;
    let store = restarted.lease_store();
    test.store.register_candidate(id).await.unwrap();
    store.register_candidate(id).await.unwrap();
    test.session.close().await;
    assert_eq!(store.is_candidate(id).await, Ok(false));
    store.register_candidate(id).await.unwrap();
    assert_eq!(store.is_candidate(id).await, Ok(true));
}
