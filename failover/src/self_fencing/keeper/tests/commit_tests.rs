//! Tests that the lock renews the lease only through writes that ZooKeeper has committed.

use super::*;

impl Fixture {
    /// Lets the validity of the last commit end, while the leader keeps responding to `sync`.
    async fn outlast_last_commit(&self) {
        for _ in 0..2 {
            advance(HOUR * 2 / 5).await;
            self.session.stat_lock().await.unwrap();
        }
        assert!(!self.session.validity_left().is_zero());
    }
}

#[tokio::test(start_paused = true)]
async fn responses_to_sync_do_not_renew_the_lease() {
    let test = Fixture::leased().await;
    test.outlast_last_commit().await;
    test.adopt(CONFIGURED, expired_lease());
    test.keeper.enforcer.tick();
    assert_eq!(test.namenode.state(), Suspended);
    assert!(test.keeper.enforcer.needs_epochs());
}

#[tokio::test(start_paused = true)]
async fn epochs_are_not_learned_without_a_commit() {
    let test = Fixture::leased().await;
    test.outlast_last_commit().await;
    let (enforcer, nodes) = (&test.keeper.enforcer, test.journal.addresses[CONFIGURED].to_vec());
    let process = test.namenode.process;
    assert!(!enforcer.grant(&enforcer.election(), process, nodes, epochs(HIGHER_EPOCH)));
}

#[tokio::test(start_paused = true)]
async fn the_lock_renews_the_lease_while_the_record_is_not_written() {
    let test = Fixture::leased().await;
    test.outlast_last_commit().await;
    let record = test.zookeeper.record();
    let scenario = async {
        advance(TICK_INTERVAL).await;
        until(async || !test.keeper.enforcer.needs_epochs()).await;
    };
    run_during(test.keeper.commit_forever(), scenario).await;
    assert_eq!(test.zookeeper.record(), record);
}
