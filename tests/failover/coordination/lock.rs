//! Acquiring, watching and releasing the lock, and handing it over to the next process.

use std::time::Instant;

use anyhow::{Result, ensure};
use bytes::Bytes;
use failover::types::ActiveNode;
use failover::zookeeper::{CreateMode, LockError, Operation, SessionEvent};
use system_tests::process::PortLease;
use system_tests::zookeeper::start_proxy;

use crate::fixture::{
    JAVA_NN1, ObservedSession, PARENT, TIMEOUT, block_on, client, formatted, settings,
    with_both_servers, world,
};

#[test]
fn fc_018_a_first_connect_fails_within_the_session_timeout() {
    let nobody = PortLease::take().unwrap();
    let lock = crate::fixture::lock(&settings(nobody.address())).unwrap();
    let started = Instant::now();
    let error = block_on(async { Ok(lock.open().await.err()) }).unwrap();
    assert_eq!(error, Some(LockError::ConnectionLoss));
    assert!(started.elapsed() < TIMEOUT * 2, "{:?}", started.elapsed());
}

#[test]
fn fc_037_closing_a_session_releases_the_lock_at_once() {
    with_both_servers("failover-lock-close", async |server| {
        let lock = formatted(&settings(server)).await?;
        let one = ObservedSession::open(&lock).await?;
        let mut two = ObservedSession::open(&lock).await?;
        ensure!(one.session.timeout() == TIMEOUT);
        one.session.create_lock(JAVA_NN1).await?;
        ensure!(one.owns_lock().await?);
        let taken = two.session.create_lock(JAVA_NN1).await;
        ensure!(taken == Err(LockError::NodeExists), "{taken:?}");
        ensure!(!two.owns_lock().await?);
        let closed = Instant::now();
        one.session.close().await;
        two.expect(SessionEvent::LockDeleted).await?;
        ensure!(closed.elapsed() < TIMEOUT / 2, "only after {:?}", closed.elapsed());
        two.session.create_lock(JAVA_NN1).await?;
        ensure!(two.owns_lock().await?);
        let over = one.session.stat_lock().await;
        ensure!(over == Err(LockError::SessionExpired), "{over:?}");
        Ok(())
    });
}

#[test]
fn a_dropped_session_releases_the_lock() {
    with_both_servers("failover-lock-drop", async |server| {
        let lock = formatted(&settings(server)).await?;
        let one = lock.open().await?;
        let mut two = ObservedSession::open(&lock).await?;
        one.create_lock(JAVA_NN1).await?;
        two.session.stat_lock().await?;
        drop(one);
        two.expect(SessionEvent::LockDeleted).await
    });
}

#[test]
fn a_lock_watch_reports_each_change_once() {
    with_both_servers("failover-lock-watch", async |server| {
        let lock = formatted(&settings(server)).await?;
        let mut watching = ObservedSession::open(&lock).await?;
        let path = format!("{PARENT}/ActiveStandbyElectorLock");
        let operator = client(server).await?;
        // Several calls must set only a single watch.
        for _ in 0..3 {
            ensure!(watching.session.stat_lock().await?.is_none());
        }
        operator.create(&path, b"", &world(), CreateMode::Ephemeral).await?;
        watching.expect(SessionEvent::LockChanged).await?;
        operator.set_data(&path, b"x", None).await?;
        watching.session.stat_lock().await?;
        operator.set_data(&path, b"y", None).await?;
        watching.expect(SessionEvent::LockChanged).await?;
        watching.session.stat_lock().await?;
        operator.delete(&path, None).await?;
        watching.expect(SessionEvent::LockDeleted).await?;
        ensure!(watching.events.try_recv().is_err(), "reported twice");
        Ok(())
    });
}

/// The controller checks the lock as soon as it receives an event, and relies on the new watch.
#[test]
fn a_check_that_races_with_a_change_leaves_the_lock_watched() {
    with_both_servers("failover-lock-watch-race", async |server| {
        let lock = formatted(&settings(server)).await?;
        let mut watching = ObservedSession::open(&lock).await?;
        let path = format!("{PARENT}/ActiveStandbyElectorLock");
        let operator = client(server).await?;
        operator.create(&path, b"", &world(), CreateMode::Ephemeral).await?;
        watching.session.stat_lock().await?;
        for version in 1..=200 {
            let changed = operator.set_data(&path, b"x", None);
            let (changed, owner) = tokio::join!(biased; changed, watching.session.stat_lock());
            changed?;
            watching.expect(SessionEvent::LockChanged).await?;
            // A check that saw the change must have set a watch for the next change.
            if owner?.is_none_or(|owner| owner.version != version) {
                watching.session.stat_lock().await?;
            }
        }
        ensure!(watching.events.try_recv().is_err(), "reported twice");
        Ok(())
    });
}

#[test]
fn fc_039_a_breadcrumb_is_written_and_deleted_by_version() {
    with_both_servers("failover-lock-breadcrumb", async |server| {
        let lock = formatted(&settings(server)).await?;
        let session = lock.open().await?;
        ensure!(session.parent_exists().await?);
        ensure!(session.read_breadcrumb().await?.is_none());
        session.write_breadcrumb(JAVA_NN1, None).await?;
        let again = session.write_breadcrumb(JAVA_NN1, None).await;
        ensure!(again == Err(LockError::NodeExists), "{again:?}");
        session.write_breadcrumb(Bytes::from_static(b"two"), Some(0)).await?;
        let stale = session.write_breadcrumb(JAVA_NN1, Some(0)).await;
        ensure!(stale == Err(LockError::BadVersion), "{stale:?}");
        ensure!(session.delete_breadcrumb(0).await == Err(LockError::BadVersion));
        let breadcrumb = session.read_breadcrumb().await?;
        ensure!(breadcrumb.is_some_and(|found| found.version == 1 && &found.data[..] == b"two"));
        session.delete_breadcrumb(1).await?;
        ensure!(session.delete_breadcrumb(1).await == Err(LockError::NoNode));
        Ok(())
    });
}

#[test]
fn fc_108_a_lock_that_java_wrote_is_read() {
    with_both_servers("failover-lock-java", async |server| {
        let lock = formatted(&settings(server)).await?;
        let java = client(server).await?;
        let path = format!("{PARENT}/ActiveStandbyElectorLock");
        java.create(&path, &JAVA_NN1, &world(), CreateMode::Ephemeral).await?;
        let session = lock.open().await?;
        let owner = session.stat_lock().await?;
        ensure!(owner.is_some_and(|owner| owner.session == java.id()), "{owner:?}");
        let data = session.read_lock().await?.unwrap_or_default();
        let node = ActiveNode::decode(&data)?;
        ensure!(
            (node.hostname.as_str(), node.port, node.zkfc_port) == ("127.0.0.11", 20101, 20121)
        );
        Ok(())
    });
}

#[test]
fn fc_051_without_the_parent_there_is_no_lock_to_take() {
    with_both_servers("failover-lock-no-parent", async |server| {
        let session = crate::fixture::lock(&settings(server))?.open().await?;
        ensure!(!session.parent_exists().await?);
        ensure!(session.create_lock(JAVA_NN1).await == Err(LockError::NoNode));
        Ok(())
    });
}

#[test]
fn only_a_marked_lock_with_its_breadcrumb_is_taken_over() {
    with_both_servers("failover-take-over", async |server| {
        let lock = formatted(&settings(server)).await?;
        let (before, next) = (lock.open().await?, lock.open().await?);
        before.create_lock(JAVA_NN1).await?;
        before.write_breadcrumb(JAVA_NN1, None).await?;
        ensure!(next.take_over(JAVA_NN1, 0).await == Err(LockError::BadVersion), "not marked");
        before.mark_lock(JAVA_NN1).await?;
        ensure!(before.mark_lock(JAVA_NN1).await == Err(LockError::BadVersion), "marked twice");
        ensure!(next.take_over(JAVA_NN1, 1).await == Err(LockError::BadVersion), "breadcrumb");
        let owner = next.stat_lock().await?.map(|owner| owner.session);
        ensure!(owner == Some(before.id()), "{owner:?}");

        next.take_over(JAVA_NN1, 0).await?;
        before.close().await;
        let owner = next.stat_lock().await?.map(|owner| (owner.session, owner.version));
        ensure!(owner == Some((next.id(), 0)), "{owner:?}");
        let breadcrumb = next.read_breadcrumb().await?.map(|found| (found.data, found.version));
        ensure!(breadcrumb == Some((JAVA_NN1, 1)), "{breadcrumb:?}");
        Ok(())
    });
}

#[test]
fn a_lock_that_is_gone_is_not_taken_over() {
    with_both_servers("failover-take-over-gone", async |server| -> Result<()> {
        let lock = formatted(&settings(server)).await?;
        let session = lock.open().await?;
        session.write_breadcrumb(JAVA_NN1, None).await?;
        ensure!(session.take_over(JAVA_NN1, 0).await == Err(LockError::NoNode));
        let breadcrumb = session.read_breadcrumb().await?.map(|found| found.version);
        ensure!(breadcrumb == Some(0), "both or neither: {breadcrumb:?}");
        Ok(())
    });
}

#[test]
fn a_disconnected_session_expires_and_loses_the_lock() {
    with_both_servers("failover-lock-expiry", async |server| {
        let (proxy, proxied) = start_proxy(server)?;
        let mut holder = ObservedSession::open(&formatted(&settings(&proxied)).await?).await?;
        let mut waiting = ObservedSession::open(&crate::fixture::lock(&settings(server))?).await?;
        let last_request = Instant::now();
        holder.session.create_lock(JAVA_NN1).await?;
        waiting.session.stat_lock().await?;
        proxy.block();
        holder.expect(SessionEvent::Disconnected).await?;
        waiting.expect(SessionEvent::LockDeleted).await?;
        ensure!(last_request.elapsed() >= TIMEOUT, "expired after {:?}", last_request.elapsed());
        proxy.unblock();
        holder.expect(SessionEvent::Expired).await
    });
}

#[test]
fn a_restored_watch_reports_a_change_during_or_after_the_disconnection() {
    with_both_servers("failover-lock-restored-watch", async |server| {
        let (proxy, proxied) = start_proxy(server)?;
        let mut settings = settings(&proxied);
        settings.session_timeout = TIMEOUT * 2;
        let mut watching = ObservedSession::open(&formatted(&settings).await?).await?;
        let (operator, acl) = (client(server).await?, &world());
        let path = &format!("{PARENT}/ActiveStandbyElectorLock");
        let create = Operation::Create { path, data: b"", acl, mode: CreateMode::Ephemeral };
        let write = Operation::SetData { path, data: b"x", version: None };
        for (change, event, is_missed) in [
            (create, SessionEvent::LockChanged, true),
            (write, SessionEvent::LockChanged, true),
            (write, SessionEvent::LockChanged, false),
            (Operation::Delete { path, version: None }, SessionEvent::LockDeleted, true),
        ] {
            watching.session.stat_lock().await?;
            proxy.block();
            watching.expect(SessionEvent::Disconnected).await?;
            if is_missed {
                operator.multi(&[change]).await?;
            }
            proxy.unblock();
            watching.expect(SessionEvent::Connected).await?;
            if !is_missed {
                // The server has restored the watch once it responds to a later request.
                watching.session.parent_exists().await?;
                ensure!(watching.events.try_recv().is_err(), "an event without a change");
                operator.multi(&[change]).await?;
            }
            watching.expect(event).await?;
        }
        Ok(())
    });
}
