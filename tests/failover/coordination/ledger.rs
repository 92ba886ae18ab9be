//! The ledger in ZooKeeper: failover history, pauses and fencing confirmations.

use anyhow::{Context, Result, ensure};
use failover::types::NameNodeId;
use failover::zookeeper::ledger::{
    Confirmation, FailoverRecord, History, LedgerError, OperatorRequests, Outcome, Pause, Phases,
};
use failover::zookeeper::{LockError, ZooKeeperLock, ZooKeeperSession};
use system_tests::zookeeper::ZooKeeperEnsemble;
use tokio::time::timeout;

use crate::fixture::{
    AUTH, EVENT_TIMEOUT, JAVA_NN1, PARENT, authenticated_client, formatted, protected, settings,
    with_server,
};

pub(crate) fn failover(at_ms: u64) -> FailoverRecord {
    FailoverRecord {
        at_ms,
        from: Some(NameNodeId::new("nsd1907", "nn1")),
        to: NameNodeId::new("nsd1907", "nn2"),
        why: "the lock was free".into(),
        outcome: Outcome::Activated,
        by: "nn02".to_owned(),
        phases: Phases { total_ms: 700, ..Phases::default() },
        fencing: None,
    }
}

fn paused(why: &str) -> Pause {
    Pause { by: "ann@nn01".to_owned(), at_ms: 1, why: why.to_owned() }
}

/// Retries a request for as long as it fails with a connection loss.
async fn persist<T>(request: impl AsyncFn() -> Result<T, LedgerError>) -> Result<T> {
    loop {
        match request().await {
            Err(LedgerError::Znode { source: LockError::ConnectionLoss, .. }) => {}
            answer => return Ok(answer?),
        }
    }
}

/// Returns a confirmation for the current breadcrumb.
async fn current_confirmation(session: &ZooKeeperSession) -> Result<Confirmation> {
    let znodes = session.znodes();
    let breadcrumb = znodes.read(&znodes.paths().breadcrumb).await?.context("a breadcrumb")?;
    Ok(Confirmation {
        by: "ann@nn01".to_owned(),
        at_ms: 1,
        why: "it is on my desk".to_owned(),
        namenode: NameNodeId::new("nsd1907", "nn1"),
        breadcrumb_version: breadcrumb.version,
        breadcrumb_mzxid: breadcrumb.mzxid,
    })
}

#[test]
fn the_history_is_bounded_and_the_latest_comes_first() {
    with_server("failover-ledger-history", async |server| {
        let lock = formatted(&settings(server.address())).await?;
        let session = lock.open().await?;
        let ledger = session.ledger();
        ensure!(ledger.history().await?.is_empty());
        for at in 0..History::MAX_RECORDS as u64 + 5 {
            ledger.record(failover(at)).await?;
        }
        ledger.record(failover(104)).await?;
        let history = ledger.history().await?;
        ensure!(history.len() == History::MAX_RECORDS && history[0] == failover(104));
        ensure!(history[99] == failover(5), "the oldest went");
        Ok(())
    });
}

#[test]
fn concurrent_history_writes_lose_no_record() {
    with_server("failover-ledger-writers", async |server| {
        let lock = formatted(&settings(server.address())).await?;
        let (one, other) = (lock.open().await?, lock.open().await?);
        let (one, other) = (one.ledger(), other.ledger());
        for round in 0..10 {
            let (a, b) = (failover(2 * round), failover(2 * round + 1));
            let (a, b) = tokio::join!(one.record(a), other.record(b));
            a.and(b)?;
        }
        let mut recorded = one.history().await?;
        recorded.sort_by_key(|record| record.at_ms);
        ensure!(recorded == (0..20).map(failover).collect::<Vec<_>>(), "{recorded:?}");
        Ok(())
    });
}

/// Kills the ZooKeeper leader while automatic failover is paused.
pub(super) async fn a_pause_reaches_a_second_client_and_outlives_the_first(
    ensemble: &mut ZooKeeperEnsemble,
    lock: &ZooKeeperLock,
) -> Result<()> {
    let controller = lock.open().await?;
    let ledger = controller.ledger();
    let waiting = tokio::spawn(async move { ledger.changed(OperatorRequests::default()).await });
    let tool = lock.open().await?;
    tool.ledger().pause(paused("disks")).await?;
    tool.close().await;
    let standing = timeout(EVENT_TIMEOUT, waiting).await???;
    ensure!(standing.paused == Some(paused("disks")), "{standing:?}");
    let leader = ensemble.leader()?;
    ensemble.server(leader).kill()?;
    // No session can be opened until a new leader is elected.
    let tool = loop {
        match lock.open().await {
            Err(LockError::ConnectionLoss) => {}
            opened => break opened?,
        }
    };
    let resume = async || tool.ledger().resume().await;
    ensure!(persist(resume).await? && !persist(resume).await?);
    let change = async || controller.ledger().changed(standing.clone()).await;
    let seen = timeout(EVENT_TIMEOUT, persist(change)).await??;
    ensure!(seen == OperatorRequests::default(), "{seen:?}");
    Ok(())
}

#[test]
fn a_confirmation_is_used_once_and_never_for_a_later_active() {
    with_server("failover-ledger-word", async |server| {
        let lock = formatted(&settings(server.address())).await?;
        let (tool, winner, loser) = (lock.session().await?, lock.open().await?, lock.open().await?);
        winner.write_breadcrumb(JAVA_NN1, None).await?;
        tool.ledger().confirm_fenced(current_confirmation(&tool).await?).await?;
        let (a, b) = (winner.ledger(), loser.ledger());
        let (a, b) = tokio::join!(a.take_confirmation(0), b.take_confirmation(0));
        ensure!(a?.is_some() != b?.is_some(), "exactly one takes it");

        let old = current_confirmation(&tool).await?;
        tool.ledger().confirm_fenced(old.clone()).await?;
        winner.delete_breadcrumb(0).await?;
        winner.write_breadcrumb(JAVA_NN1, None).await?;
        let taken = winner.ledger().take_confirmation(0).await?;
        ensure!(taken.is_none(), "the same bytes and version, and another active");
        let late = tool.ledger().confirm_fenced(old).await;
        ensure!(late == Err(LedgerError::BreadcrumbChanged), "{late:?}");
        Ok(())
    });
}

#[test]
fn fc_012_the_ledger_has_the_acl_of_the_lock() {
    with_server("failover-ledger-acl", async |server| {
        let lock = formatted(&protected(server.address())?).await?;
        lock.open().await?.ledger().pause(paused("")).await?;
        let stranger = crate::fixture::lock(&settings(server.address()))?.open().await?;
        ensure!(stranger.ledger().resume().await.is_err(), "a stranger cannot resume");
        ensure!(stranger.ledger().pause(paused("mine")).await.is_err());
        let reader = authenticated_client(server.address(), AUTH).await?;
        for path in ["zkfc-rs", "zkfc-rs/paused"] {
            let (acl, _) = reader.get_acl(&format!("{PARENT}/{path}")).await?;
            ensure!(acl.len() == 1 && acl[0].scheme == "digest", "{path}: {acl:?}");
        }
        Ok(())
    });
}

#[test]
fn without_format_the_error_says_what_to_do() {
    with_server("failover-ledger-unformatted", async |server| {
        let session = crate::fixture::lock(&settings(server.address()))?.open().await?;
        for refused in
            [session.ledger().pause(paused("")).await, session.ledger().record(failover(1)).await]
        {
            let refused = refused.err().context("refused")?.to_string();
            ensure!(refused.contains("-formatZK"), "{refused}");
        }
        ensure!(session.ledger().paused().await?.is_none());
        Ok(())
    });
}
