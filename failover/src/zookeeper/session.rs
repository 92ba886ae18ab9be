use std::sync::Arc;
use std::time::{Duration, Instant};

use bytes::Bytes;
use hadoop_process::task;
use parking_lot::Mutex;
use tokio::sync::mpsc;
use tokio_util::task::AbortOnDropHandle;

use super::{Client, CreateMode, ElectionPaths, Ensemble, Operation, Znodes};
use crate::clock;
use crate::election::time;
use crate::zookeeper::lease_store::LeaseStore;
use crate::zookeeper::ledger::ZooKeeperLedger;
use crate::zookeeper::{AclEntry, Breadcrumb, LockError, SessionEvent, SessionId};

/// One session with the ensemble. A lock that the session creates is deleted when the session ends.
///
/// Every request completes within [`ZooKeeperSession::timeout`]. `ConnectionLoss` means that the request
/// could not be sent or that its response was lost. Such a request may have been executed, or may
/// still be executed, so check the owner or the version before you continue. Dropping a future does
/// not undo its request.
///
/// Dropping this value closes the session in the background.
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

impl ZooKeeperSession {
    /// Returns the session ID.
    pub fn id(&self) -> SessionId {
        self.client().id()
    }

    /// Returns the session timeout that the ensemble granted. The session expires after this long
    /// without contact.
    pub fn timeout(&self) -> Duration {
        self.client().timeout()
    }

    /// Returns the send time of the last request that the ZooKeeper leader acknowledged.
    ///
    /// The session is valid for [`ZooKeeperSession::timeout`] after the returned time, minus a margin.
    /// The margin is needed because a server reports its live sessions to the leader only every
    /// half tick (1 s by default), and may crash before the next report.
    pub fn last_contact(&self) -> Instant {
        self.client().last_contact()
    }

    /// Returns the send time of the last write that a quorum of servers committed for this session.
    ///
    /// This is stronger evidence than [`ZooKeeperSession::last_contact`]. A leader that has been replaced
    /// responds to `sync` until it notices that (ZOOKEEPER-1675), but cannot commit a write.
    pub(crate) fn last_commit(&self) -> Option<Instant> {
        self.client().last_commit()
    }

    /// Returns how long the session is guaranteed to stay valid. During that time, no other session
    /// can take a lock that this session holds.
    pub(crate) fn validity_left(&self) -> Duration {
        time::validity_left(self.timeout(), clock::elapsed(self.last_contact().into()))
    }

    /// Whether the parent znode of the lock and the breadcrumb exists.
    pub async fn parent_exists(&self) -> Result<bool, LockError> {
        Ok(self.client().exists(&self.paths().parent).await?.is_some())
    }

    /// Takes the lock. Fails with `NodeExists` if the lock is already taken. The holder may be this
    /// session, if the response to an earlier attempt was lost.
    pub async fn create_lock(&self, data: Bytes) -> Result<(), LockError> {
        let path = &self.paths().lock;
        let acl = &self.znodes.acl;
        self.client().create(path, &data, acl, CreateMode::Ephemeral).await
    }

    /// Recreates the parent znode after the ensemble has lost it. The lock and the breadcrumb are
    /// created in the same transaction, so that there is never a free lock without a breadcrumb. If
    /// the parent znode exists, this only takes the lock.
    pub(crate) async fn restore_lock(&self, data: Bytes) -> Result<(), LockError> {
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
    }

    /// Returns the lock's owner, if any. The next change to the lock is reported as an event.
    pub async fn stat_lock(&self) -> Result<Option<LockOwner>, LockError> {
        self.read_lock_owner().await
    }

    /// Returns the data that the holder wrote into the lock.
    pub async fn read_lock(&self) -> Result<Option<Bytes>, LockError> {
        Ok(self.znodes.read(&self.paths().lock).await?.map(|lock| lock.data))
    }

    /// Returns the breadcrumb, if there is one.
    pub async fn read_breadcrumb(&self) -> Result<Option<Breadcrumb>, LockError> {
        let read = self.znodes.read(&self.paths().breadcrumb).await?;
        Ok(read.map(|znode| Breadcrumb { data: znode.data, version: znode.version }))
    }

    /// Creates the breadcrumb if `expected` is `None`, else replaces that version of it.
    pub async fn write_breadcrumb(
        &self,
        data: Bytes,
        expected: Option<i32>,
    ) -> Result<(), LockError> {
        let path = &self.paths().breadcrumb;
        match expected {
            None => self.znodes.create(path, data).await,
            Some(_) => self.znodes.write(path, data, expected).await,
        }
    }

    /// Deletes the breadcrumb if it has this version.
    pub async fn delete_breadcrumb(&self, version: i32) -> Result<(), LockError> {
        self.znodes.delete(&self.paths().breadcrumb, Some(version)).await
    }

    /// Marks this session's lock by writing the same data again. [`ZooKeeperSession::take_over`] accepts
    /// only a marked lock, which distinguishes it from a newly created lock.
    pub async fn mark_lock(&self, data: Bytes) -> Result<(), LockError> {
        self.znodes.write(&self.paths().lock, data, Some(0)).await
    }

    /// Takes a marked lock from another session and writes the breadcrumb in one transaction, so
    /// that the lock is never free. Fails with `BadVersion` or `NoNode` if the lock is not marked
    /// or the breadcrumb has changed. This call does not set a watch on the new lock.
    pub async fn take_over(&self, data: Bytes, breadcrumb_version: i32) -> Result<(), LockError> {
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
    }

    /// Returns a receiver for the session's events. Receivers returned by later calls get no
    /// events.
    pub fn events(&self) -> mpsc::UnboundedReceiver<SessionEvent> {
        let events = self.events.lock().take();
        events.unwrap_or_else(|| mpsc::unbounded_channel().1)
    }

    /// Returns the ledger of the nameservice. The ledger uses this session, and is unusable after
    /// the session ends.
    pub fn ledger(&self) -> ZooKeeperLedger {
        ZooKeeperLedger::new(self.znodes())
    }

    /// Returns the self-fencing znodes.
    pub(crate) fn lease_store(&self) -> LeaseStore {
        LeaseStore::new(self.znodes())
    }

    /// Ends the session and releases the lock at once, if the ensemble can be reached.
    pub async fn close(&self) {
        self.client().close().await;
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

/// Returns whether a session is valid. If the last confirmation is too old, this first waits for
/// one more response, because a slow ensemble leaves gaps between its confirmations.
pub(crate) async fn confirm_session(session: Option<&ZooKeeperSession>) -> bool {
    let Some(session) = session else { return false };
    let is_valid = || !session.validity_left().is_zero();
    is_valid()
        || with_retries(session.timeout(), || session.read_lock()).await.is_ok() && is_valid()
}

/// Repeats an idempotent request that has failed, so that the loss of one server does not end a
/// failover. No attempt starts later than one session timeout after the first attempt.
pub(crate) async fn with_retries<T, E, R: Future<Output = Result<T, E>>>(
    session_timeout: Duration,
    request: impl Fn() -> R,
) -> Result<T, E> {
    const RETRIES: u32 = 2;
    let begun = tokio::time::Instant::now();
    for _ in 0..RETRIES {
        let result = request().await;
        if result.is_ok() || begun.elapsed() >= session_timeout {
            return result;
        }
    }
    request().await
}

/// The owner of the lock.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct LockOwner {
    /// The session that owns the lock.
    pub session: SessionId,
    /// The version of the lock: the number of writes since its creation.
    pub version: i32,
    /// The transaction that created the lock. It distinguishes successive locks of one session.
    pub czxid: i64,
}

impl LockOwner {
    /// The data version of a lock znode that has been marked for takeover. A new znode has version
    /// 0, and marking it is the only write.
    pub(crate) const MARKED: i32 = 1;
}

impl SessionEvent {
    /// Whether this is the last event of the session.
    pub fn is_final(self) -> bool {
        matches!(self, Self::Expired | Self::AuthFailed)
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_request_is_repeated_after_a_lost_server_but_not_throughout_an_outage() {
        for (failures, seconds, expected) in
            [(0, 0, Ok(1)), (1, 7, Ok(2)), (2, 0, Ok(3)), (9, 0, Err(3)), (9, 10, Err(1))]
        {
            let attempts = Cell::new(0);
            let request = || async {
                tokio::time::sleep(Duration::from_secs(seconds)).await;
                attempts.set(attempts.get() + 1);
                if attempts.get() > failures { Ok(attempts.get()) } else { Err(attempts.get()) }
            };
            assert_eq!(with_retries(Duration::from_secs(10), request).await, expected);
        }
    }
}
