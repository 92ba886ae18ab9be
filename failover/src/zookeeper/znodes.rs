use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use parking_lot::Mutex;

use super::client::if_exists;
use super::lease_age::RecordSightings;
use super::{Client, CreateMode, Operation, Stat};
use crate::zookeeper::{AclEntry, LockError, SessionId};

/// Access to arbitrary znodes over one session. New znodes are persistent and have the same ACL as
/// the lock.
#[derive(Clone, Debug)]
pub struct Znodes {
    pub(super) client: Arc<Client>,
    pub(super) paths: ElectionPaths,
    pub(super) acl: Vec<AclEntry>,
    pub(super) sightings: Arc<Mutex<RecordSightings>>,
}

impl Znodes {
    /// Returns a handle for another nameservice's znode, in the same session.
    pub(crate) fn below(self, parent: &str) -> Self {
        Self { paths: ElectionPaths::below(parent), ..self }
    }

    /// Returns the paths of the lock and the breadcrumb.
    pub fn paths(&self) -> &ElectionPaths {
        &self.paths
    }

    /// Returns the timeout of the session.
    pub(crate) fn session_timeout(&self) -> Duration {
        self.client.timeout()
    }

    /// Reads a znode. The result is at least as recent as the start of this call. A `sync` precedes
    /// the read, because the connected server may lag behind the leader.
    pub async fn read(&self, path: &str) -> Result<Option<Znode>, LockError> {
        let (synced, read) =
            tokio::join!(biased; self.client.sync(path), self.client.get_data(path));
        synced?;
        if_exists(read.map(|(data, stat)| Znode::new(data, &stat)))
    }

    /// Returns the ACL of a znode.
    pub async fn acl(&self, path: &str) -> Result<Option<Vec<AclEntry>>, LockError> {
        if_exists(self.client.get_acl(path).await.map(|(acl, _)| acl))
    }

    /// Returns the server list that the ensemble reports, with one `server.1=…:participant` entry
    /// per line. Returns `None` on ZooKeeper 3.4, which does not report a list.
    pub async fn members(&self) -> Result<Option<String>, LockError> {
        let config = self.client.get_config().await;
        if_exists(config.map(|data| String::from_utf8_lossy(&data).into_owned()))
    }

    /// Creates a znode.
    pub async fn create(&self, path: &str, data: Bytes) -> Result<(), LockError> {
        self.client.create(path, &data, &self.acl, CreateMode::Persistent).await
    }

    /// Creates a child of the ledger znode. The ledger znode is created too if it does not exist.
    pub(super) async fn create_in_ledger(
        &self,
        path: &str,
        data: &[u8],
        mode: CreateMode,
    ) -> Result<(), LockError> {
        match self.client.create(path, data, &self.acl, mode).await {
            Err(LockError::NoNode) => {}
            created => return created,
        }
        match self.create(&self.paths.ledger(), Bytes::new()).await {
            Ok(()) | Err(LockError::NodeExists) => {
                self.client.create(path, data, &self.acl, mode).await
            }
            Err(error) => Err(error),
        }
    }

    /// Replaces the data of a znode. If a version is given, the znode must have that version.
    pub async fn write(
        &self,
        path: &str,
        data: Bytes,
        expected: Option<i32>,
    ) -> Result<(), LockError> {
        self.client.set_data(path, &data, expected).await
    }

    /// Deletes a znode. If a version is given, the znode must have that version.
    pub async fn delete(&self, path: &str, expected: Option<i32>) -> Result<(), LockError> {
        self.client.delete(path, expected).await
    }

    /// Deletes a znode, provided that it and a second znode both have the given versions. The
    /// version checks and the deletion are atomic.
    pub(crate) async fn delete_if(
        &self,
        path: &str,
        version: i32,
        (other, other_version): (&str, i32),
    ) -> Result<(), LockError> {
        let condition = Operation::Check { path: other, version: other_version };
        self.client.multi(&[condition, Operation::Delete { path, version: Some(version) }]).await
    }

    /// Sets a watch on a znode, which does not have to exist, and returns a future that completes
    /// at the znode's next change. The future also completes when changes can no longer be
    /// reported.
    pub async fn watch(
        &self,
        path: &str,
    ) -> Result<impl Future<Output = ()> + Send + Unpin + use<>, LockError> {
        let (_, watch) = self.client.watch(path).await?;
        Ok(Box::pin(async move { drop(watch.await) }))
    }
}

/// The content and metadata of a znode.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Znode {
    /// The data of the znode.
    pub data: Bytes,
    /// The number of writes since the znode was created.
    pub version: i32,
    /// The transaction that created the znode.
    pub czxid: i64,
    /// The transaction that last wrote the znode.
    pub mzxid: i64,
    /// The time of the last write, in milliseconds since 1970. The timestamp is assigned by the
    /// ZooKeeper leader.
    pub mtime_ms: u64,
    /// The session that owns the znode if it is ephemeral; otherwise `None`.
    pub owner: Option<SessionId>,
}

impl Znode {
    pub(super) fn new(data: Bytes, stat: &Stat) -> Self {
        Self {
            data,
            version: stat.version,
            czxid: stat.czxid,
            mzxid: stat.mzxid,
            mtime_ms: stat.mtime.max(0).unsigned_abs(),
            owner: (stat.ephemeral_owner != 0).then_some(SessionId(stat.ephemeral_owner)),
        }
    }

    /// Returns the epoch of the leader that assigned `mtime_ms`, which is the upper half of a zxid.
    pub(super) fn leader_epoch(&self) -> i64 {
        self.mzxid >> 32
    }
}

/// The paths of an election in ZooKeeper (`ActiveStandbyElector`).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ElectionPaths {
    /// The znode of the nameservice.
    pub parent: String,
    /// The lock.
    pub lock: String,
    /// The breadcrumb.
    pub breadcrumb: String,
}

impl ElectionPaths {
    /// Returns the election paths below the given nameservice znode.
    pub fn below(parent: &str) -> Self {
        Self {
            parent: parent.to_owned(),
            lock: format!("{parent}/ActiveStandbyElectorLock"),
            breadcrumb: format!("{parent}/ActiveBreadCrumb"),
        }
    }

    /// Returns the parent znode of the data that is specific to `zkfc-rs`.
    pub fn ledger(&self) -> String {
        format!("{}/zkfc-rs", self.parent)
    }

    /// Returns the znode that contains the nameservice's znode, such as `/hadoop-ha`, unless that
    /// znode is the root.
    pub(crate) fn container(&self) -> Option<&str> {
        self.parent.rsplit_once('/').map(|(path, _)| path).filter(|path| !path.is_empty())
    }

    /// Returns the paths of the nameservice's znode and its ancestors, in top-down order.
    pub fn components(&self) -> Vec<&str> {
        let ends = self.parent.match_indices('/').map(|(at, _)| at).skip(1);
        ends.chain([self.parent.len()]).map(|end| &self.parent[..end]).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fc_001_lock_and_breadcrumb_use_hadoops_znode_names() {
        let paths = ElectionPaths::below("/hadoop-ha/ns1");
        assert_eq!(paths.lock, "/hadoop-ha/ns1/ActiveStandbyElectorLock");
        assert_eq!(paths.breadcrumb, "/hadoop-ha/ns1/ActiveBreadCrumb");
    }

    #[test]
    fn path_components_are_listed_from_the_root_down() {
        let components = |parent: &str| ElectionPaths::below(parent).components().join(" ");
        assert_eq!(components("/hadoop-ha/ns1"), "/hadoop-ha /hadoop-ha/ns1");
        assert_eq!(components("/ns1"), "/ns1");
        assert_eq!(components("/a/b/c/ns1"), "/a /a/b /a/b/c /a/b/c/ns1");
    }
}
