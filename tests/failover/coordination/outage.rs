//! A ZooKeeper server is killed, suspended or unreachable, either standalone or in an ensemble.

use std::path::Path;
use std::thread::sleep;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use failover::settings::ZooKeeperSettings;
use failover::zookeeper::{LockError, SessionEvent};
use system_tests::process::WorkDir;
use system_tests::zookeeper::{ZooKeeperEnsemble, ZooKeeperServer, start_proxy};

use super::ledger::a_pause_reaches_a_second_client_and_outlives_the_first;
use crate::fixture::{
    EVENT_TIMEOUT, JAVA_NN1, ObservedSession, TIMEOUT, block_on, formatted, protected, settings,
    with_server,
};

/// The session timeout. A starting server already counts it down before it accepts clients.
const SESSION: Duration = Duration::from_secs(6);

#[test]
fn sessions_handle_a_suspended_restarted_or_dead_server() {
    WorkDir::run("failover-outage", |root: &Path| {
        let mut server = ZooKeeperServer::new("zookeeper", root)?;
        server.start()?;
        block_on(async {
            a_resumed_server_decides_whether_the_session_expired(&mut server)
                .await
                .context("stopped")?;
            fc_028_a_short_outage_is_reported_and_the_watch_survives_it(&mut server)
                .await
                .context("killed and back")?;
            fc_021_the_lock_survives_an_outage_of_several_session_timeouts(&mut server)
                .await
                .context("back after many timeouts")?;
            fc_037_closing_while_disconnected_does_not_hang(&mut server).await.context("gone")
        })
    });
}

async fn a_resumed_server_decides_whether_the_session_expired(
    server: &mut ZooKeeperServer,
) -> Result<()> {
    let lock = formatted(&settings(server.address())).await?;
    let mut holder = ObservedSession::open(&lock).await?;
    holder.session.create_lock(JAVA_NN1).await?;
    server.pause()?;
    holder.expect(SessionEvent::Disconnected).await?;
    sleep(TIMEOUT * 2);
    ensure!(holder.events.try_recv().is_err(), "no server can have reported its end");
    server.resume()?;
    // The server may either expire the session first or receive the client's reconnect first.
    let reported = holder.next().await?;
    match reported {
        SessionEvent::Connected => ensure!(holder.owns_lock().await?),
        _ => ensure!(holder.session.stat_lock().await == Err(LockError::SessionExpired)),
    }
    holder.session.close().await;
    Ok(())
}

async fn fc_028_a_short_outage_is_reported_and_the_watch_survives_it(
    server: &mut ZooKeeperServer,
) -> Result<()> {
    let settings = ZooKeeperSettings { session_timeout: SESSION, ..settings(server.address()) };
    let lock = formatted(&settings).await?;
    let mut holder = ObservedSession::open(&lock).await?;
    let mut waiting = ObservedSession::open(&lock).await?;
    holder.session.create_lock(JAVA_NN1).await?;
    waiting.session.stat_lock().await?;
    server.kill()?;
    server.start()?;
    for session in [&mut holder, &mut waiting] {
        session.expect(SessionEvent::Disconnected).await?;
        session.expect(SessionEvent::Connected).await?;
    }
    ensure!(holder.owns_lock().await?);
    waiting.session.stat_lock().await?;
    holder.session.close().await;
    waiting.expect(SessionEvent::LockDeleted).await
}

async fn fc_021_the_lock_survives_an_outage_of_several_session_timeouts(
    server: &mut ZooKeeperServer,
) -> Result<()> {
    let settings = ZooKeeperSettings { session_timeout: SESSION, ..settings(server.address()) };
    let lock = formatted(&settings).await?;
    let mut holder = ObservedSession::open(&lock).await?;
    holder.session.create_lock(JAVA_NN1).await?;
    ensure!(holder.owns_lock().await?);
    server.kill()?;
    holder.expect(SessionEvent::Disconnected).await?;
    // During the outage, a request fails after 7/5 of the session timeout.
    let asked = Instant::now();
    let answer = holder.session.stat_lock().await;
    ensure!(answer == Err(LockError::ConnectionLoss), "{answer:?}");
    ensure!(asked.elapsed() < SESSION * 3 / 2, "answered after {:?}", asked.elapsed());
    sleep(SESSION * 2);
    server.start()?;
    holder.expect(SessionEvent::Connected).await?;
    ensure!(holder.owns_lock().await?, "the lock changed hands");
    ensure!(holder.session.last_contact() > asked, "contact was not noticed");
    holder.session.close().await;
    Ok(())
}

async fn fc_037_closing_while_disconnected_does_not_hang(
    server: &mut ZooKeeperServer,
) -> Result<()> {
    let lock = formatted(&settings(server.address())).await?;
    let mut holder = ObservedSession::open(&lock).await?;
    holder.session.create_lock(JAVA_NN1).await?;
    server.kill()?;
    holder.expect(SessionEvent::Disconnected).await?;
    let started = Instant::now();
    holder.session.close().await;
    ensure!(started.elapsed().as_secs() < 5, "closed after {:?}", started.elapsed());
    Ok(())
}

#[test]
fn fc_030_a_session_that_the_server_expired_is_over() {
    with_server("failover-outage-expiry", async |server| {
        let (proxy, proxied) = start_proxy(server.address())?;
        let lock = formatted(&settings(server.address())).await?;
        let behind = crate::fixture::lock(&settings(&proxied))?;
        let mut cut_off = ObservedSession::open(&behind).await?;
        let mut waiting = ObservedSession::open(&lock).await?;
        cut_off.session.create_lock(JAVA_NN1).await?;
        waiting.session.stat_lock().await?;
        proxy.block();
        cut_off.expect(SessionEvent::Disconnected).await?;
        let lease_ends = cut_off.session.last_contact() + cut_off.session.timeout();
        waiting.expect(SessionEvent::LockDeleted).await?;
        ensure!(Instant::now() >= lease_ends, "the lock went before the lease");
        ensure!(cut_off.events.try_recv().is_err(), "only the server may say that it is over");
        proxy.unblock();
        cut_off.expect(SessionEvent::Expired).await?;
        let over = cut_off.session.create_lock(JAVA_NN1).await;
        ensure!(over == Err(LockError::SessionExpired), "{over:?}");
        Ok(())
    });
}

#[test]
fn a_short_partition_keeps_the_session_and_the_lock() {
    with_server("failover-outage-cut", async |server| {
        let (proxy, proxied) = start_proxy(server.address())?;
        let lock = formatted(&settings(&proxied)).await?;
        let mut holder = ObservedSession::open(&lock).await?;
        holder.session.create_lock(JAVA_NN1).await?;
        for _ in 0..3 {
            proxy.block();
            holder.expect(SessionEvent::Disconnected).await?;
            proxy.unblock();
            holder.expect(SessionEvent::Connected).await?;
            ensure!(holder.owns_lock().await?);
        }
        Ok(())
    });
}

/// Twice the session timeout of any controller.
const OUTAGE: Duration = Duration::from_secs(8);

/// Kills the leader while a session holds the lock, then kills all voters and restarts them.
pub(super) async fn fc_021_a_lost_leader_and_a_lost_majority_cost_no_session(
    ensemble: &mut ZooKeeperEnsemble,
) -> Result<()> {
    let lock = formatted(&protected(ensemble.quorum())?).await?;
    let mut holder = ObservedSession::open(&lock).await?;
    holder.session.create_lock(JAVA_NN1).await?;
    a_pause_reaches_a_second_client_and_outlives_the_first(ensemble, &lock).await?;
    settle(&mut holder).await?;
    for voter in (0..3).filter(|voter| ensemble.server(*voter).is_started()).collect::<Vec<_>>() {
        ensemble.server(voter).kill()?;
    }
    holder.expect(SessionEvent::Disconnected).await?;
    // If the client was connected to the first killed server, it may have briefly reconnected to
    // the next.
    while let Ok(SessionEvent::Connected) = holder.events.try_recv() {
        holder.expect(SessionEvent::Disconnected).await?;
    }
    sleep(OUTAGE);
    ensure!(holder.events.try_recv().is_err(), "no server can have reported its end");
    ensemble.heal()?;
    settle(&mut holder).await
}

/// Waits until the holder is connected to a quorum, and checks that it still holds the lock.
async fn settle(holder: &mut ObservedSession) -> Result<()> {
    let deadline = tokio::time::Instant::now() + EVENT_TIMEOUT;
    loop {
        match holder.session.stat_lock().await {
            Ok(owner) => {
                let session = owner.map(|owner| owner.session);
                ensure!(session == Some(holder.session.id()), "the lock is {session:?}'s");
                break;
            }
            Err(error) => ensure!(tokio::time::Instant::now() < deadline, "{error}"),
        }
    }
    while let Ok(event) = holder.events.try_recv() {
        ensure!(!event.is_final(), "{event}");
    }
    Ok(())
}
