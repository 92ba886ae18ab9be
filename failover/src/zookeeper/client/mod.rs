//! A client for the ZooKeeper protocol.
//!
//! The client sends only requests that all servers since 3.4 support, so it does not need to know
//! their version. An ensemble may run several versions, and may be upgraded during a session.
//!
//! [`Client`] passes requests to the `Worker`, a task that lives as long as the session. The worker
//! owns the current `Connection`, and the `Session` with the data that servers need to resume it.
//! Only the ensemble expires a session, never a local clock.
//!
//! The crate `zookeeper-client` 0.11 was rejected for these reasons:
//!
//! - It sends `removeWatches` when a watcher is dropped, and `create2` unless it is told that the
//!   servers are old. ZooKeeper 3.4, which Hadoop 2 clusters use, closes the connection.
//! - It declares a session expired after 1.4 session timeouts without contact. An outage of
//!   ZooKeeper looks like the loss of the lock, although the ensemble still has the session.
//! - It queues requests while it is disconnected, and reports only the latest state of the session.
//!   A request can take effect after the controller has abandoned it, and a short disconnection can
//!   go unnoticed.
//! - Its Kerberos login takes no keytab. The login would depend on environment variables.
//! - It has its own I/O reactor and timers. The binary would contain a second runtime, and the
//!   simulation could not run the real client.
//!
//! This client costs about 1,800 lines for the protocol and the session, plus SASL and TLS.
//! `scripts/versions` tests the client against real servers.
//!
//! # Slow servers
//!
//! The worker leaves one slow server early, but waits as long as ZooKeeper's Java client if a move
//! cannot help (see `silence_timeout`). A slow response can arrive too late to confirm the session.
//! The activation then reads the breadcrumb again and continues. Starting over would repeat the
//! fencing and the slow write, possibly forever.

mod connection;
mod operation;
mod record;
mod servers;
mod session;
#[cfg(test)]
mod tests;
mod worker;

use std::io;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use hadoop_process::task;
use operation::{code, is_write, outcome, transaction};
use parking_lot::Mutex;
use record::{Fields, Record};
use session::Session;
use tokio::sync::{mpsc, oneshot, watch};
use tokio::time::{Instant, timeout};
use tokio_util::sync::CancellationToken;
use tracing::warn;
use worker::{Link, Request, Shared, Watch, Watcher, Worker};

use super::Ensemble;
use crate::zookeeper::{AclEntry, LockError, SessionEvent, SessionId};

pub(super) use connection::{Connection, ServerRefusal, Transport};
pub(super) use operation::ANY_VERSION;
pub use operation::{CreateMode, Operation, Stat};

/// A session with ZooKeeper. Dropping the client closes the session in the background.
///
/// Every request completes within the session timeout. A request that could not be sent, or whose
/// response did not arrive, fails with `ConnectionLoss`. Requests are executed in the order in
/// which their futures are first polled.
#[derive(Debug)]
pub struct Client {
    id: SessionId,
    timeout: Duration,
    /// The chroot path.
    root: String,
    requests: mpsc::UnboundedSender<Request>,
    shared: Shared,
}

impl Client {
    /// Opens a session in a single attempt. After the DNS lookup, the attempt may take one session
    /// timeout.
    pub(in crate::zookeeper) async fn open(
        ensemble: Ensemble,
        events: mpsc::UnboundedSender<SessionEvent>,
    ) -> Result<Self, LockError> {
        let (mut session, root) = Session::new(ensemble)?;
        session.look_up().await;
        let opened = Instant::now();
        let connection = match timeout(session.timeout, session.connect()).await {
            Ok(connected) => connected?,
            Err(_) => return Err(session.failure()),
        };
        let shared = Shared {
            link: watch::channel(Link::Up).0,
            contact: Arc::new(Mutex::new(opened)),
            commit: Arc::default(),
            stop: CancellationToken::new(),
            events,
        };
        let (requests, receiver) = mpsc::unbounded_channel();
        let (id, timeout) = (session.id, session.timeout);
        task::spawn(Worker::new(session, shared.clone(), receiver).run(connection));
        Ok(Self { id, timeout, root, requests, shared })
    }

    /// Returns the chroot path, which is empty if there is no chroot.
    pub(in crate::zookeeper) fn root(&self) -> &str {
        &self.root
    }

    /// Returns the session ID.
    pub fn id(&self) -> SessionId {
        self.id
    }

    /// Returns the session timeout that the ensemble granted.
    pub fn timeout(&self) -> Duration {
        self.timeout
    }

    /// Returns the send time of the last request that the ZooKeeper leader acknowledged.
    pub fn last_contact(&self) -> std::time::Instant {
        self.shared.contact.lock().into_std()
    }

    /// Returns the send time of the last write that a quorum of servers committed.
    pub(crate) fn last_commit(&self) -> Option<std::time::Instant> {
        self.shared.commit.lock().map(Instant::into_std)
    }

    /// Creates a znode.
    pub async fn create(
        &self,
        path: &str,
        data: &[u8],
        acl: &[AclEntry],
        mode: CreateMode,
    ) -> Result<(), LockError> {
        self.change(Operation::Create { path, data, acl, mode }).await.map(drop)
    }

    /// Deletes a znode. If a version is given, the znode must have that version.
    pub async fn delete(&self, path: &str, version: Option<i32>) -> Result<(), LockError> {
        self.change(Operation::Delete { path, version }).await.map(drop)
    }

    /// Replaces the data of a znode. If a version is given, the znode must have that version.
    pub async fn set_data(
        &self,
        path: &str,
        data: &[u8],
        version: Option<i32>,
    ) -> Result<(), LockError> {
        self.change(Operation::SetData { path, data, version }).await.map(drop)
    }

    /// Executes the operations atomically.
    pub async fn multi(&self, operations: &[Operation<'_>]) -> Result<(), LockError> {
        let record = transaction(operations, &self.root);
        let changes_data = operations.iter().any(|one| is_write(one.code()));
        let mut answer = self.send(code::MULTI, changes_data, record, None).await?;
        read(outcome(&mut answer))?
    }

    /// Reads a znode from the connected server, which may lag behind the leader.
    pub async fn get_data(&self, path: &str) -> Result<(Bytes, Stat), LockError> {
        self.get_data_at(&self.at(path)).await
    }

    /// Returns the server list that the ensemble reports. Fails with `NoNode` on ZooKeeper 3.4,
    /// which does not report a list.
    pub(crate) async fn get_config(&self) -> Result<Bytes, LockError> {
        self.get_data_at("/zookeeper/config").await.map(|(data, _)| data)
    }

    /// Returns the metadata of a znode, if it exists.
    pub async fn exists(&self, path: &str) -> Result<Option<Stat>, LockError> {
        let record = Record::default().text(&self.at(path)).flag(false);
        stat(self.request(code::EXISTS, record, None).await)
    }

    /// Returns the metadata of a znode, if it exists, and a watch for its next change.
    pub(in crate::zookeeper) async fn watch(
        &self,
        path: &str,
    ) -> Result<(Option<Stat>, Watch), LockError> {
        let (change, watch) = oneshot::channel();
        Ok((self.exists_with_watch(path, Watcher::Channel(change)).await?, watch))
    }

    /// Returns the metadata of the lock, if it exists. The lock's next change is reported as a
    /// [`SessionEvent`].
    pub(in crate::zookeeper) async fn watch_lock(
        &self,
        path: &str,
    ) -> Result<Option<Stat>, LockError> {
        self.exists_with_watch(path, Watcher::LockEvents).await
    }

    /// Returns the names of a znode's children.
    pub async fn get_children(&self, path: &str) -> Result<Vec<String>, LockError> {
        let record = Record::default().text(&self.at(path)).flag(false);
        let mut answer = self.request(code::GET_CHILDREN, record, None).await?;
        read(answer.list(Fields::text))
    }

    /// Returns the ACL of a znode.
    pub async fn get_acl(&self, path: &str) -> Result<(Vec<AclEntry>, Stat), LockError> {
        let record = Record::default().text(&self.at(path));
        let mut answer = self.request(code::GET_ACL, record, None).await?;
        Ok((read(answer.acl())?, read(Stat::read(&mut answer))?))
    }

    /// Replaces the ACL of a znode. If a version is given, the ACL must have that version.
    pub async fn set_acl(
        &self,
        path: &str,
        acl: &[AclEntry],
        version: Option<i32>,
    ) -> Result<(), LockError> {
        let record = Record::default().text(&self.at(path)).acl(acl);
        let record = record.int(version.unwrap_or(ANY_VERSION));
        self.request(code::SET_ACL, record, None).await.map(drop)
    }

    /// Waits until the connected server has caught up with its leader.
    pub async fn sync(&self, path: &str) -> Result<(), LockError> {
        self.request(code::SYNC, Record::default().text(&self.at(path)), None).await.map(drop)
    }

    /// Begins to close the session.
    pub(in crate::zookeeper) fn end(&self) {
        self.shared.stop.cancel();
    }

    /// Closes the session, and waits until it is closed if the ensemble is reachable.
    pub async fn close(&self) {
        self.end();
        self.requests.closed().await;
    }

    fn at(&self, path: &str) -> String {
        match path {
            "/" if !self.root.is_empty() => self.root.clone(),
            path => format!("{}{path}", self.root),
        }
    }

    async fn change(&self, operation: Operation<'_>) -> Result<Fields, LockError> {
        self.request(operation.code(), operation.record(&self.root), None).await
    }

    async fn exists_with_watch(
        &self,
        path: &str,
        watcher: Watcher,
    ) -> Result<Option<Stat>, LockError> {
        let path = self.at(path);
        let record = Record::default().text(&path).flag(true);
        stat(self.request(code::EXISTS, record, Some((path, watcher))).await)
    }

    async fn get_data_at(&self, path: &str) -> Result<(Bytes, Stat), LockError> {
        let record = Record::default().text(path).flag(false);
        let mut answer = self.request(code::GET_DATA, record, None).await?;
        let data = read(answer.bytes())?.unwrap_or_default();
        Ok((data, read(Stat::read(&mut answer))?))
    }

    async fn request(
        &self,
        operation: i32,
        record: Record,
        watch: Option<(String, Watcher)>,
    ) -> Result<Fields, LockError> {
        self.send(operation, is_write(operation), record, watch).await
    }

    async fn send(
        &self,
        operation: i32,
        changes_data: bool,
        record: Record,
        watch: Option<(String, Watcher)>,
    ) -> Result<Fields, LockError> {
        let mut link = self.shared.link.subscribe();
        let answered = async {
            let settled = link.wait_for(|link| !matches!(link, Link::Down)).await;
            if settled.is_ok_and(|link| matches!(*link, Link::Over(_))) {
                return Err(LockError::ConnectionLoss);
            }
            let (answer, answered) = oneshot::channel();
            // A send error can be ignored, because waiting for the response then fails too.
            let _ = self.requests.send(Request { operation, changes_data, record, answer, watch });
            answered.await.unwrap_or(Err(LockError::ConnectionLoss))
        };
        match timeout(self.timeout, answered).await {
            Ok(Err(LockError::ConnectionLoss)) | Err(_) => Err(self.loss()),
            Ok(answer) => answer,
        }
    }

    /// Returns the error for a lost response.
    fn loss(&self) -> LockError {
        match &*self.shared.link.borrow() {
            Link::Over(answer) => answer.clone(),
            Link::Up | Link::Down => LockError::ConnectionLoss,
        }
    }
}

impl Drop for Client {
    fn drop(&mut self) {
        self.end();
    }
}

/// Converts a `NoNode` error to `None`.
pub(super) fn if_exists<T>(answer: Result<T, LockError>) -> Result<Option<T>, LockError> {
    match answer {
        Err(LockError::NoNode) => Ok(None),
        answer => answer.map(Some),
    }
}

fn stat(answer: Result<Fields, LockError>) -> Result<Option<Stat>, LockError> {
    if_exists(answer.and_then(|mut answer| read(Stat::read(&mut answer))))
}

/// Returns the content of a response. A response that cannot be decoded counts as lost.
fn read<T>(read: io::Result<T>) -> Result<T, LockError> {
    read.map_err(|error| {
        warn!("cannot decode a response from ZooKeeper: {error}");
        LockError::ConnectionLoss
    })
}
