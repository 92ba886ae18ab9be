use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use bytes::Bytes;
use futures_util::future::BoxFuture;
use hadoop_process::task;
use tokio::sync::mpsc;
use tokio_util::task::AbortOnDropHandle;

use super::{Client, CreateMode, ElectionPaths, Ensemble, Operation, Znodes};
use crate::coordination::ledger_api::Ledger;
use crate::coordination::zookeeper::lease_store::LeaseStore;
use crate::coordination::zookeeper::ledger::ZooKeeperLedger;
use crate::coordination::{
    AclEntry, Breadcrumb, LockError, LockOwner, LockSession, SessionEvent, SessionId,
};
use crate::types::locked;

/// A session with ZooKeeper. Dropping this value closes the session in the background.
#[derive(Debug)]
pub struct ZooKeeperSession {
    pub(super) znodes: Znodes,
    events: Mutex<Option<mpsc::UnboundedReceiver<SessionEvent>>>,
    _contact: AbortOnDropHandle<()>,
}

impl ZooKeeperSession {
    pub(super) async fn open(
        ensemble: &Ensemble,
        paths: ElectionPaths,
        acl: Vec<AclEntry>,
    ) -> Result<Self, LockError> {
        let (sender, events) = mpsc::unbounded_channel();
        let client = Arc::new(ensemble.open(sender).await?);
        // The leader's response makes the session valid.
        let _ = client.sync("/").await;
        let contact = AbortOnDropHandle::new(task::spawn(keep(Arc::clone(&client))));
        Ok(Self {
            znodes: Znodes { client, paths, acl, sightings: Arc::clone(&ensemble.sightings) },
            events: Mutex::new(Some(events)),
            _contact: contact,
        })
    }

    /// Returns a handle for accessing arbitrary znodes through this session.
    pub fn znodes(&self) -> Znodes {
        self.znodes.clone()
    }

    pub(super) fn client(&self) -> &Client {
        &self.znodes.client
    }

    fn paths(&self) -> &ElectionPaths {
        &self.znodes.paths
    }

    async fn read_lock_owner(&self) -> Result<Option<LockOwner>, LockError> {
        let client = self.client();
        let path = &self.paths().lock;
        // Always set the watch, because the previous watch can fire at any moment.
        let (synced, stat) = tokio::join!(biased; client.sync(path), client.watch_lock(path));
        synced?;
        Ok(stat?.map(|stat| LockOwner {
            session: SessionId(stat.ephemeral_owner),
            version: stat.version,
            czxid: stat.czxid,
        }))
    }
}

impl LockSession for ZooKeeperSession {
    fn id(&self) -> SessionId {
        self.client().id()
    }

    fn timeout(&self) -> Duration {
        self.client().timeout()
    }

    fn last_contact(&self) -> Instant {
        self.client().last_contact()
    }

    fn last_commit(&self) -> Option<Instant> {
        self.client().last_commit()
    }

    fn parent_exists(&self) -> BoxFuture<'_, Result<bool, LockError>> {
        Box::pin(async { Ok(self.client().exists(&self.paths().parent).await?.is_some()) })
    }

    fn create_lock(&self, data: Bytes) -> BoxFuture<'_, Result<(), LockError>> {
        Box::pin(async move {
            let path = &self.paths().lock;
            let acl = &self.znodes.acl;
            self.client().create(path, &data, acl, CreateMode::Ephemeral).await
        })
    }

    fn restore_lock(&self, data: Bytes) -> BoxFuture<'_, Result<(), LockError>> {
        Box::pin(async move {
            let ElectionPaths { parent, lock, breadcrumb } = self.paths();
            let client = self.client();
            let acl = &self.znodes.acl;
            let stays = CreateMode::Persistent;
            let mode = CreateMode::Ephemeral;
            for ancestor in self.paths().components().into_iter().filter(|path| path != parent) {
                match client.create(ancestor, b"", acl, stays).await {
                    // ZooKeeper checks the permission first, so it can return `NoAuth` for an
                    // ancestor that already exists.
                    Ok(()) | Err(LockError::NodeExists | LockError::NoAuth) => {}
                    Err(error) => return Err(error),
                }
            }
            let operations = [
                Operation::Create { path: parent, data: b"", acl, mode: stays },
                Operation::Create { path: breadcrumb, data: &data, acl, mode: stays },
                Operation::Create { path: lock, data: &data, acl, mode },
            ];
            match client.multi(&operations).await {
                Err(LockError::NodeExists) => self.create_lock(data).await,
                created => created,
            }
        })
    }

    fn stat_lock(&self) -> BoxFuture<'_, Result<Option<LockOwner>, LockError>> {
        Box::pin(self.read_lock_owner())
    }

    fn read_lock(&self) -> BoxFuture<'_, Result<Option<Bytes>, LockError>> {
        Box::pin(async { Ok(self.znodes.read(&self.paths().lock).await?.map(|lock| lock.data)) })
    }

    fn read_breadcrumb(&self) -> BoxFuture<'_, Result<Option<Breadcrumb>, LockError>> {
        Box::pin(async {
            let read = self.znodes.read(&self.paths().breadcrumb).await?;
            Ok(read.map(|znode| Breadcrumb { data: znode.data, version: znode.version }))
        })
    }

    fn write_breadcrumb(
        &self,
        data: Bytes,
        expected: Option<i32>,
    ) -> BoxFuture<'_, Result<(), LockError>> {
        let path = &self.paths().breadcrumb;
        match expected {
            None => Box::pin(self.znodes.create(path, data)),
            Some(_) => Box::pin(self.znodes.write(path, data, expected)),
        }
    }

    fn delete_breadcrumb(&self, version: i32) -> BoxFuture<'_, Result<(), LockError>> {
        Box::pin(self.znodes.delete(&self.paths().breadcrumb, Some(version)))
    }

    fn mark_lock(&self, data: Bytes) -> BoxFuture<'_, Result<(), LockError>> {
        Box::pin(self.znodes.write(&self.paths().lock, data, Some(0)))
    }

    fn take_over(
        &self,
        data: Bytes,
        breadcrumb_version: i32,
    ) -> BoxFuture<'_, Result<(), LockError>> {
        Box::pin(async move {
            let ElectionPaths { lock, breadcrumb, .. } = self.paths();
            let data = &data[..];
            let acl = &self.znodes.acl;
            let mode = CreateMode::Ephemeral;
            let version = Some(breadcrumb_version);
            let operations = [
                Operation::SetData { path: breadcrumb, data, version },
                Operation::Delete { path: lock, version: Some(LockOwner::MARKED) },
                Operation::Create { path: lock, data, acl, mode },
            ];
            self.client().multi(&operations).await
        })
    }

    fn events(&self) -> mpsc::UnboundedReceiver<SessionEvent> {
        let events = locked(&self.events).take();
        events.unwrap_or_else(|| mpsc::unbounded_channel().1)
    }

    fn ledger(&self) -> Arc<dyn Ledger> {
        Arc::new(ZooKeeperLedger::new(self.znodes()))
    }

    fn lease_store(&self) -> Option<LeaseStore> {
        Some(LeaseStore::new(self.znodes()))
    }

    fn close(&self) -> BoxFuture<'_, ()> {
        Box::pin(self.client().close())
    }
}

impl Drop for ZooKeeperSession {
    fn drop(&mut self) {
        // The session must be ended explicitly, because a clone of `Znodes` may still hold the
        // client.
        self.client().end();
    }
}

/// The number of `sync` calls per session timeout. The resulting interval shortens the validity by
/// at most a sixth of the timeout.
const SYNCS_PER_TIMEOUT: u32 = 6;

/// Confirms with the leader that the session is alive, often enough to keep the session valid.
/// Returns when the session ends.
///
/// This uses `sync` because the leader must respond to it. A read would be served by the connected
/// server, which may not have detected yet that it is partitioned from the leader.
pub(super) async fn keep(client: Arc<Client>) {
    let pause = client.timeout() / SYNCS_PER_TIMEOUT;
    loop {
        tokio::time::sleep(pause).await;
        // Only the time of the last response matters.
        if let Err(LockError::SessionExpired | LockError::AuthFailed) = client.sync("/").await {
            return;
        }
    }
}
