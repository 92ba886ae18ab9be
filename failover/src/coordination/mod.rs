//! The lock and the breadcrumb of an election, and the services that store them.
//!
//! A [`LockService`] opens sessions. A [`LockSession`] that has taken the lock holds it until the
//! session ends.

pub(crate) mod history;
pub mod ledger;
mod ledger_api;
pub mod memory;
pub mod zookeeper;

use std::sync::Arc;
use std::time::{Duration, Instant};

use bytes::Bytes;
use futures_util::future::BoxFuture;
use ledger_api::Ledger;
use tokio::sync::mpsc;

use crate::clock;
use crate::engine::time;

pub use crate::engine::{Breadcrumb, LockError, SessionEvent, SessionId};
pub use crate::settings::acl::{AclEntry, AuthEntry, BadAcl, BadAuth};

/// Formats an ACL without its password hashes, which are unsalted and therefore easy to crack.
pub(crate) fn redact_acl(acl: &[AclEntry]) -> String {
    let redact = |entry: &AclEntry| match entry.id.split_once(':') {
        Some((user, _)) if entry.scheme != "ip" => {
            AclEntry { id: format!("{user}:…"), ..entry.clone() }.to_string()
        }
        _ => entry.to_string(),
    };
    acl.iter().map(redact).collect::<Vec<_>>().join(",")
}

/// The service that opens sessions for the lock of one nameservice.
pub trait LockService: Send + Sync + 'static {
    /// Opens a session, within one session timeout.
    ///
    /// This makes a single attempt, and the caller decides whether to retry. `ConnectionLoss` means
    /// that the ensemble was not reached in time.
    fn open(&self) -> BoxFuture<'_, Result<Arc<dyn LockSession>, LockError>>;
}

/// One session with the ensemble. A lock that the session creates is deleted when the session ends.
///
/// Every request completes within [`LockSession::timeout`]. `ConnectionLoss` means that the request
/// could not be sent or that its response was lost. Such a request may have been executed, or may
/// still be executed, so check the owner or the version before you continue. Dropping a future does
/// not undo its request.
pub trait LockSession: Send + Sync + 'static {
    /// Returns the session ID.
    fn id(&self) -> SessionId;

    /// Returns the session timeout that the ensemble granted. The session expires after this long
    /// without contact.
    fn timeout(&self) -> Duration;

    /// Returns the send time of the last request that the ZooKeeper leader acknowledged.
    ///
    /// The session is valid for [`LockSession::timeout`] after the returned time, minus a margin.
    /// The margin is needed because a server reports its live sessions to the leader only every
    /// half tick (1 s by default), and may crash before the next report.
    fn last_contact(&self) -> Instant;

    /// Returns the send time of the last write that a quorum of servers committed for this session.
    ///
    /// This is stronger evidence than [`LockSession::last_contact`]. A leader that has been replaced
    /// responds to `sync` until it notices that (ZOOKEEPER-1675), but cannot commit a write.
    fn last_commit(&self) -> Option<Instant>;

    /// Returns how long the session is guaranteed to stay valid. During that time, no other session
    /// can take a lock that this session holds. Despite its released name, this method has nothing
    /// to do with the lease of self-fencing.
    fn lease_left(&self) -> Duration {
        time::validity_left(self.timeout(), clock::elapsed(self.last_contact().into()))
    }

    /// Whether the parent znode of the lock and the breadcrumb exists.
    fn parent_exists(&self) -> BoxFuture<'_, Result<bool, LockError>>;

    /// Takes the lock. Fails with `NodeExists` if the lock is already taken. The holder may be this
    /// session, if the response to an earlier attempt was lost.
    fn create_lock(&self, data: Bytes) -> BoxFuture<'_, Result<(), LockError>>;

    /// Recreates the parent znode after the ensemble has lost it. The lock and the breadcrumb are
    /// created in the same transaction, so that there is never a free lock without a breadcrumb. If
    /// the parent znode exists, this only takes the lock.
    fn restore_lock(&self, data: Bytes) -> BoxFuture<'_, Result<(), LockError>> {
        self.create_lock(data)
    }

    /// Returns the lock's owner, if any. The next change to the lock is reported as an event.
    fn stat_lock(&self) -> BoxFuture<'_, Result<Option<LockOwner>, LockError>>;

    /// Returns the data that the holder wrote into the lock.
    fn read_lock(&self) -> BoxFuture<'_, Result<Option<Bytes>, LockError>>;

    /// Returns the breadcrumb, if there is one.
    fn read_breadcrumb(&self) -> BoxFuture<'_, Result<Option<Breadcrumb>, LockError>>;

    /// Creates the breadcrumb if `expected` is `None`, else replaces that version of it.
    fn write_breadcrumb(
        &self,
        data: Bytes,
        expected: Option<i32>,
    ) -> BoxFuture<'_, Result<(), LockError>>;

    /// Deletes the breadcrumb if it has this version.
    fn delete_breadcrumb(&self, version: i32) -> BoxFuture<'_, Result<(), LockError>>;

    /// Marks this session's lock by writing the same data again. [`LockSession::take_over`] accepts
    /// only a marked lock, which distinguishes it from a newly created lock.
    fn mark_lock(&self, data: Bytes) -> BoxFuture<'_, Result<(), LockError>>;

    /// Takes a marked lock from another session and writes the breadcrumb in one transaction, so
    /// that the lock is never free. Fails with `BadVersion` or `NoNode` if the lock is not marked
    /// or the breadcrumb has changed. This call does not set a watch on the new lock.
    fn take_over(
        &self,
        data: Bytes,
        breadcrumb_version: i32,
    ) -> BoxFuture<'_, Result<(), LockError>>;

    /// Returns a receiver for the session's events. Receivers returned by later calls get no
    /// events.
    fn events(&self) -> mpsc::UnboundedReceiver<SessionEvent>;

    /// Returns the ledger of the nameservice. The ledger uses this session, and is unusable after
    /// the session ends.
    fn ledger(&self) -> Arc<dyn Ledger>;

    /// Returns the self-fencing znodes, if this is a ZooKeeper session. This method is not part of
    /// the supported API; only the daemon uses it.
    fn lease_store(&self) -> Option<zookeeper::lease_store::LeaseStore> {
        None
    }

    /// Ends the session and releases the lock at once, if the ensemble can be reached.
    fn close(&self) -> BoxFuture<'_, ()>;
}

/// Returns whether a session is valid. If the last confirmation is too old, this first waits for
/// one more response, because a slow ensemble leaves gaps between its confirmations.
pub(crate) async fn confirm_session(session: Option<&dyn LockSession>) -> bool {
    let Some(session) = session else { return false };
    let is_valid = || !session.lease_left().is_zero();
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
