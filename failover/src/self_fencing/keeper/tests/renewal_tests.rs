//! Tests when the keeper offers, moves and withdraws the lease.

use super::*;

const FAULT_WARNING: &str = "self-fencing is off";
const UNNEEDED_NOTICE: &str = "self-fencing is temporarily off";

#[tokio::test(start_paused = true)]
async fn the_record_names_the_process_and_the_current_epochs() {
    let test = Fixture::leased().await;
    test.journal.set_reply([0, 1], Reply::Epoch(HIGHER_EPOCH));
    test.journal.set_reply([2], Reply::Error);
    let before_ms = since_boot().as_millis() as u64;
    test.maintain().await;
    let renewed_at_ms = test.recorded_terms().unwrap().renewed_at_ms;
    assert!(renewed_at_ms >= Some(before_ms));
    let expected = LeaseTerms {
        renewed_at_ms,
        renewal_interval_ms: 2000,
        process: test.namenode.process.identity(),
        journal_nodes: test.journal.addresses[CONFIGURED].to_vec(),
        epochs: vec![Some(HIGHER_EPOCH), Some(HIGHER_EPOCH), None],
    };
    assert_eq!(test.recorded_terms(), Some(expected));
}

#[tokio::test(start_paused = true)]
async fn the_record_is_renewed_at_each_interval_and_withdrawn_as_soon_as_failover_is_paused() {
    let test = Fixture::promoted().await;
    let version = || test.zookeeper.record().map(|znode| znode.version);
    let scenario = async {
        until(async || version() == Some(0)).await;
        advance(RENEWAL_INTERVAL).await;
        until(async || version() == Some(1)).await;
        test.change_election(|election| election.is_paused = true);
        until(async || version().is_none()).await;
    };
    run_during(test.keeper.renew_forever(), scenario).await;
}

#[tokio::test(start_paused = true)]
async fn no_record_is_written_if_the_lock_is_lost_during_the_renewal() {
    let test = Fixture::promoted().await;
    test.journal.set_reply(CONFIGURED, Reply::Delayed);
    let takeover = async {
        until(async || test.journal.calls() > 0).await;
        test.lose_lock();
        test.journal.set_reply(CONFIGURED, Reply::Epoch(HIGHER_EPOCH));
    };
    tokio::join!(test.maintain(), takeover);
    assert_eq!(test.zookeeper.record(), None);
    assert_eq!(test.keeper.enforcer.status(), None);
}

#[tokio::test(start_paused = true)]
async fn a_controller_is_a_candidate_only_if_it_is_in_the_election() {
    let test = Fixture::promoted().await;
    test.lose_lock();
    for is_in_election in [false, true] {
        test.change_election(|election| election.is_in_election = is_in_election);
        test.maintain().await;
        assert_eq!(test.store().is_candidate(&test.keeper.own.id).await, Ok(is_in_election));
    }
}

#[tokio::test(start_paused = true)]
async fn a_standby_neither_calls_the_journalnodes_nor_reports_an_obstacle() {
    let test = Fixture::promoted().await;
    test.lose_lock();
    for is_paused in [false, true] {
        test.change_election(|election| election.is_paused = is_paused);
        test.maintain().await;
        assert_eq!(test.keeper.enforcer.status(), None);
        assert_eq!(test.journal.calls(), 0);
    }
}

#[tokio::test(start_paused = true)]
async fn a_standby_measures_the_age_of_the_record_with_its_own_clock() {
    let test = Fixture::promoted().await;
    let id = test.keeper.settings.peers[0].id.clone();
    let active = ActiveNode { id, ..test.keeper.own.clone() };
    test.lose_lock();
    test.zookeeper.promote(&active);
    test.peer.lease_store().offer(&active, None).await.unwrap();
    test.maintain().await;
    // The record was seen before now, so it is just too old. ZooKeeper's clock has not advanced.
    let max_age = HOUR * 3 / 2 + Duration::from_secs(20);
    let locked_at = since_boot() + max_age + Duration::from_nanos(1);
    assert_eq!(test.store().rely(&active, locked_at, Duration::ZERO).await, Ok(None));
}

#[tokio::test(start_paused = true)]
async fn a_pause_withdraws_the_lease_until_failover_is_resumed() {
    let test = Fixture::leased().await;
    test.change_election(|election| election.is_paused = true);
    for _ in 0..2 {
        test.maintain().await;
        test.assert_off("paused");
    }
    assert_eq!(test.log.count(UNNEEDED_NOTICE), 1);
    assert_eq!(test.log.count(FAULT_WARNING), 0);
    test.change_election(|election| election.is_paused = false);
    test.maintain().await;
    test.assert_leased_on(CONFIGURED);
}

#[tokio::test(start_paused = true)]
async fn a_pause_resumes_a_suspended_namenode() {
    let test = Fixture::leased().await;
    test.change_election(|election| election.is_paused = true);
    test.lose_lock_with(expired_lease());
    assert_eq!(test.namenode.state(), Suspended);
    test.maintain().await;
    test.assert_off("paused");
    assert_eq!(test.namenode.state(), Running);
}

#[tokio::test(start_paused = true)]
async fn a_pause_does_not_resume_a_namenode_whose_lease_is_relied_on() {
    let test = Fixture::leased().await;
    test.change_election(|election| election.is_paused = true);
    test.lose_lock_with(expired_lease());
    test.rely().await;
    test.maintain().await;
    test.assert_leased_on(CONFIGURED);
    assert_eq!(test.namenode.state(), Suspended);
}

#[tokio::test(start_paused = true)]
async fn a_failed_withdrawal_keeps_the_lease_and_is_retried() {
    let mut test = Fixture::leased().await;
    test.change_election(|election| election.is_paused = true);
    test.session.close().await;
    test.maintain().await;
    test.assert_leased_on(CONFIGURED);
    test.session = test.zookeeper.session().await;
    test.maintain().await;
    test.assert_off("paused");
}

#[tokio::test(start_paused = true)]
async fn the_lease_is_withdrawn_when_the_last_candidate_leaves() {
    let test = Fixture::leased().await;
    test.peer.close().await;
    test.maintain().await;
    test.assert_off("no other zkfc-rs controller");
    test.change_election(|election| election.is_paused = true);
    test.maintain().await;
    assert_eq!(test.log.count(UNNEEDED_NOTICE), 2, "each new reason is logged");
}

#[tokio::test(start_paused = true)]
async fn a_zookeeper_error_is_not_reported_as_a_lack_of_candidates() {
    let test = Fixture::promoted().await;
    test.session.close().await;
    test.maintain().await;
    assert_eq!(test.keeper.enforcer.status(), None);
}

#[tokio::test(start_paused = true)]
async fn only_consecutive_renewals_without_a_journal_quorum_withdraw_the_lease() {
    let test = Fixture::leased().await;
    for _ in 0..2 {
        test.journal.set_reply([0, 1], Reply::Epoch(OWN_EPOCH));
        test.maintain().await;
        test.journal.set_reply([0, 1], Reply::Error);
        for _ in 1..MAX_FAILED_RENEWALS {
            test.maintain().await;
            test.assert_leased_on(CONFIGURED);
        }
    }
    for _ in 0..2 {
        test.maintain().await;
        test.assert_off("cannot reach a majority of JournalNodes");
    }
    assert_eq!(test.log.count(FAULT_WARNING), 1);
}

#[tokio::test(start_paused = true)]
async fn the_record_of_a_namenode_that_ignores_sigstop_is_withdrawn() {
    let test = Fixture::leased().await;
    test.keeper.enforcer.simulate_ignored_sigstop(test.namenode.process, HOUR);
    test.maintain().await;
    test.assert_off("SIGSTOP did not suspend the NameNode");
}

#[tokio::test(start_paused = true)]
async fn the_record_of_an_exited_namenode_stays_until_the_next_promotion() {
    let test = Fixture::leased().await;
    let record = test.zookeeper.record();
    test.namenode.signal(Signal::KILL);
    test.keeper.enforcer.tick();
    test.maintain().await;
    assert_eq!(test.zookeeper.record(), record);
    test.change_election(|election| election.promoted_at = Some(Instant::now() + HOUR));
    test.maintain().await;
    assert_eq!(test.zookeeper.record(), None);
    assert_eq!(test.log.count(FAULT_WARNING), 1);
}

#[tokio::test(start_paused = true)]
async fn the_lease_moves_when_a_replaced_journalnode_fails_and_moves_back_at_once() {
    let test = Fixture::leased().await;
    test.journal.configure(test.conf_dir.path(), MOVED);
    test.maintain().await;
    test.assert_leased_on(CONFIGURED);
    test.journal.set_reply([0], Reply::Error);
    test.maintain().await;
    test.assert_leased_on(MOVED);

    test.journal.set_reply([0], Reply::Epoch(OWN_EPOCH));
    test.maintain().await;
    test.assert_leased_on(MOVED);
    test.journal.configure(test.conf_dir.path(), CONFIGURED);
    test.maintain().await;
    test.assert_leased_on(CONFIGURED);
}

#[tokio::test(start_paused = true)]
async fn the_lease_does_not_move_to_journalnodes_that_survive_fewer_failures() {
    let test = Fixture::leased().await;
    test.journal.configure(test.conf_dir.path(), MOVED);
    test.journal.set_reply([2, 3], Reply::Error);
    test.maintain().await;
    test.assert_leased_on(CONFIGURED);
}

#[tokio::test(start_paused = true)]
async fn a_lease_that_is_relied_on_does_not_move() {
    let test = Fixture::leased().await;
    test.journal.configure(test.conf_dir.path(), MOVED);
    test.journal.set_reply([0], Reply::Error);
    test.rely().await;
    test.maintain().await;
    test.assert_leased_on(CONFIGURED);
}

#[tokio::test(start_paused = true)]
async fn a_fault_is_forgotten_when_the_controller_leaves_the_election() {
    let test = Fixture::leased().await;
    test.journal.set_reply(CONFIGURED, Reply::Error);
    for _ in 0..MAX_FAILED_RENEWALS {
        test.maintain().await;
    }
    test.assert_off("majority of JournalNodes");
    // The NameNode has aborted without a quorum.
    test.lose_lock();
    test.change_election(|election| (election.is_in_election, election.session) = (false, None));
    run_during(test.keeper.renew_forever(), std::future::ready(())).await;
    assert_eq!(test.keeper.enforcer.status(), None);
    assert_eq!(test.keeper.enforcer.failed_parts.list(), []);
}
