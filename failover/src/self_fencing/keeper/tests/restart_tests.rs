//! Tests what happens to the lease when a controller starts or stops.

use super::*;

const STOP_WARNING: &str = "did not stop in time";

impl Fixture {
    /// Replaces the keeper as if the controller had crashed and started again.
    async fn restart(&mut self) {
        self.keeper = new_keeper(self.conf_dir.path(), &self.zookeeper, &self.namenode);
        self.keeper.recover(self.session.as_ref()).await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_restart_withdraws_the_record_of_a_running_namenode() {
    let mut test = Fixture::leased().await;
    test.restart().await;
    assert_eq!(test.zookeeper.record(), None);
    assert_eq!(test.keeper.enforcer.lease(), None);
}

#[tokio::test(start_paused = true)]
async fn a_restart_continues_a_lease_that_is_relied_on_with_the_recorded_journalnodes() {
    let mut test = Fixture::leased().await;
    test.rely().await;
    test.journal.configure(test.conf_dir.path(), MOVED);
    test.restart().await;
    test.assert_leased_on(CONFIGURED);
    assert!(test.keeper.enforcer.suspension().is_none());
}

#[tokio::test(start_paused = true)]
async fn a_restart_does_not_continue_a_running_namenodes_lease_without_epochs() {
    let mut test = Fixture::promoted().await;
    test.store().offer(&test.keeper.own, None).await.unwrap();
    test.rely().await;
    test.restart().await;
    assert_eq!(test.keeper.enforcer.lease(), None);
}

#[tokio::test(start_paused = true)]
async fn a_restart_continues_a_suspension() {
    let mut test = Fixture::leased().await;
    test.namenode.signal(Signal::STOP);
    test.restart().await;
    let renewed_at = test.recorded_terms().unwrap().renewed_at_ms.map(Duration::from_millis);
    let expected = Lease::of_suspended(epochs(OWN_EPOCH)).suspended_after(renewed_at);
    assert_eq!(test.keeper.enforcer.lease(), Some(expected));
    test.keeper.enforcer.tick();
    test.assert_leased_on(CONFIGURED);
    assert_eq!(test.namenode.state(), Suspended);
}

/// With the recorded epochs, the NameNode would appear to be superseded by its own new epoch.
#[tokio::test(start_paused = true)]
async fn a_restart_ignores_epochs_that_predate_the_last_promotion() {
    let mut test = Fixture::leased().await;
    test.zookeeper.promote(&test.keeper.own);
    test.namenode.signal(Signal::STOP);
    test.restart().await;
    assert_eq!(test.keeper.enforcer.lease(), Some(Lease::of_suspended(Vec::new())));
    test.keeper.enforcer.update(active_holder(Arc::clone(&test.session)));
    assert_eq!(test.namenode.state(), Running);
}

#[tokio::test(start_paused = true)]
async fn a_restart_does_not_adopt_a_suspended_process_that_never_had_a_lease() {
    for mut test in [Fixture::promoted().await, Fixture::leased().await] {
        test.namenode = ChildNameNode::active().await;
        test.namenode.signal(Signal::STOP);
        test.restart().await;
        assert_eq!(test.keeper.enforcer.lease(), None);
    }
}

#[tokio::test(start_paused = true)]
async fn a_stopping_controller_withdraws_the_lease_and_resumes_the_namenode() {
    let test = Fixture::leased().await;
    test.lose_lock_with(expired_lease());
    test.keeper.withdraw_before_exit().await;
    assert_eq!(test.zookeeper.record(), None);
    assert_eq!(test.namenode.state(), Running);
}

#[tokio::test(start_paused = true)]
async fn a_stopping_controller_leaves_the_namenode_suspended_if_zookeeper_hangs() {
    let test = Fixture::leased().await;
    test.lose_lock_with(expired_lease());
    test.zookeeper.ensemble.set_frozen(true);
    tokio::join!(biased; test.keeper.withdraw_before_exit(), advance(WITHDRAWAL_TIMEOUT));
    assert_eq!(test.namenode.state(), Suspended);
    assert_eq!(test.log.count("the controller is stopping, and the NameNode is"), 1);
}

/// The host may be shutting down, and then the standby needs the record.
#[tokio::test(start_paused = true)]
async fn a_stopping_controller_keeps_the_record_of_an_exited_namenode() {
    let test = Fixture::leased().await;
    test.namenode.signal(Signal::KILL);
    test.keeper.enforcer.tick();
    test.keeper.withdraw_before_exit().await;
    assert!(test.zookeeper.record().is_some());
}

#[tokio::test(start_paused = true)]
async fn a_started_keeper_offers_a_lease_and_ticks_until_it_is_stopped() {
    let test = Fixture::promoted().await;
    let enforcer = test.keeper.enforcer.clone();
    // The listener is dropped with the last clone of the enforcer, when both threads have exited.
    let dropped = CancellationToken::new();
    let guard = dropped.clone().drop_guard();
    enforcer.on_suspension(move |_| _ = &guard);
    let running = test.keeper.start().unwrap();
    until(async || test.zookeeper.record().is_some()).await;
    assert_eq!(running.lease_ended().now_or_never(), None);

    // While the controller holds the lock, only a tick detects the exit.
    test.namenode.signal(Signal::KILL);
    until(async || running.lease_ended().now_or_never().is_some()).await;

    running.stop().await;
    assert_eq!(test.log.count(STOP_WARNING), 0);
    drop((running, enforcer));
    until(async || dropped.is_cancelled()).await;
}

#[tokio::test(start_paused = true)]
async fn a_hung_keeper_does_not_prevent_the_shutdown() {
    let log = ThreadLog::capture();
    let hung = RunningKeeper {
        stop: CancellationToken::new(),
        stopped: CancellationToken::new(),
        enforcer: LeaseEnforcer::default(),
    };
    hung.stop().await;
    assert_eq!(log.count(STOP_WARNING), 1);
}
