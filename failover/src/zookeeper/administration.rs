use std::collections::BTreeSet;

use tracing::{info, warn};

use super::znodes::ElectionPaths;
use super::{Client, CreateMode, ZooKeeperSession};
use crate::zookeeper::{AclEntry, LockError, LockOwner, redact_acl};

/// A session for `-formatZK`, which prepares ZooKeeper for an election or clears an old one.
#[derive(Debug)]
pub struct Administration {
    session: ZooKeeperSession,
    tries: u32,
}

impl Administration {
    pub(super) fn new(session: ZooKeeperSession, retries: u32) -> Self {
        Self { session, tries: retries.max(1) }
    }

    /// Returns the session, for queries.
    pub fn session(&self) -> &ZooKeeperSession {
        &self.session
    }

    /// Returns the paths of the election.
    pub fn paths(&self) -> &ElectionPaths {
        self.session.znodes.paths()
    }

    /// Returns the owner of the lock, if any.
    pub async fn lock_owner(&self) -> Result<Option<LockOwner>, LockError> {
        self.retrying(|| self.session.stat_lock()).await
    }

    /// Deletes the znode of the nameservice and everything below it.
    pub async fn clear(&self) -> Result<(), LockError> {
        info!("deleting {} and its descendants from ZooKeeper", self.paths().parent);
        let mut to_do = vec![(self.paths().parent.clone(), false)];
        while let Some((path, is_emptied)) = to_do.pop() {
            if is_emptied {
                self.delete(&path).await?;
                continue;
            }
            let children = self.children(&path).await?;
            to_do.push((path.clone(), true));
            to_do.extend(children.into_iter().map(|name| (format!("{path}/{name}"), false)));
        }
        Ok(())
    }

    /// Creates the znode of the nameservice and its missing ancestors.
    pub async fn create(&self) -> Result<(), LockError> {
        for path in self.paths().components() {
            match self.retrying(|| self.create_empty(path)).await {
                Ok(()) => info!("created {path} in ZooKeeper"),
                Err(LockError::NodeExists) => self.found(path).await?,
                // The ancestors in `path` were created earlier, so the missing znode is the chroot.
                Err(LockError::NoNode) => return Err(without_root(path, self.client().root())),
                Err(error) => return Err(at(path, "create", error)),
            }
        }
        Ok(())
    }

    /// Ends the session.
    pub async fn close(self) {
        self.session.close().await;
    }

    /// Handles a znode that already exists. Unlike Hadoop's ZKFC, this keeps the ACL of an
    /// ancestor, because other applications may have znodes below that ancestor. The exception is
    /// `ha.zookeeper.parent-znode`, if every client can write to that znode although the configured
    /// ACL forbids that.
    async fn found(&self, path: &str) -> Result<(), LockError> {
        let is_ours = path == self.paths().parent;
        let fixed = self.retrying(|| self.fix_acl(path, is_ours)).await;
        match fixed {
            Err(LockError::NoAuth) if !is_ours => {
                warn!(
                    "{path} already exists, and its ACL cannot be read or changed by this client"
                );
                Ok(())
            }
            Err(error) => Err(at(path, "set the ACL of", error)),
            Ok(()) => Ok(()),
        }
    }

    async fn fix_acl(&self, path: &str, is_ours: bool) -> Result<(), LockError> {
        let wanted = &self.session.znodes.acl;
        let (found, stat) = self.client().get_acl(path).await?;
        if are_equal(&found, wanted) {
            return Ok(());
        }
        let shown = redact_acl(&found);
        // Whoever can write to this znode can replace the nameservice's znode while that is empty.
        let is_open = |acl: &[AclEntry]| acl.iter().any(AclEntry::lets_anyone_write);
        let is_exposed =
            self.paths().container() == Some(path) && is_open(&found) && !is_open(wanted);
        if !is_ours && !is_exposed {
            warn!(
                "{path} already exists with ACL {shown}, which differs from ha.zookeeper.acl; \
                 leaving the ACL unchanged"
            );
            return Ok(());
        }
        info!("{path} has ACL {shown}; replacing it with the ACL from ha.zookeeper.acl");
        self.client().set_acl(path, wanted, Some(stat.aversion)).await
    }

    async fn create_empty(&self, path: &str) -> Result<(), LockError> {
        self.client().create(path, b"", &self.session.znodes.acl, CreateMode::Persistent).await
    }

    async fn children(&self, path: &str) -> Result<Vec<String>, LockError> {
        match self.retrying(|| self.client().get_children(path)).await {
            Err(LockError::NoNode) => Ok(Vec::new()),
            listed => listed.map_err(|error| at(path, "list", error)),
        }
    }

    async fn delete(&self, path: &str) -> Result<(), LockError> {
        match self.retrying(|| self.client().delete(path, None)).await {
            // An earlier attempt whose response was lost has deleted the znode, or the znode was
            // ephemeral and its session has ended.
            Ok(()) | Err(LockError::NoNode) => Ok(()),
            Err(error) => Err(at(path, "delete", error)),
        }
    }

    /// Retries an operation after a lost connection or a version conflict. It makes at most as many
    /// attempts as Hadoop's `zkDoWithRetries`.
    async fn retrying<T, F, A>(&self, mut attempt: F) -> Result<T, LockError>
    where
        F: FnMut() -> A,
        A: Future<Output = Result<T, LockError>>,
    {
        let mut tries = 1;
        loop {
            match attempt().await {
                Err(LockError::ConnectionLoss | LockError::BadVersion) if tries < self.tries => {
                    tries += 1;
                }
                answer => return answer,
            }
        }
    }

    fn client(&self) -> &Client {
        self.session.client()
    }
}

/// Returns an error that names the znode.
fn at(path: &str, what: &str, error: LockError) -> LockError {
    LockError::Other(format!("cannot {what} {path}: {error}"))
}

/// Returns the error for a znode whose parent does not exist. A client cannot create its own
/// chroot.
fn without_root(path: &str, root: &str) -> LockError {
    match root {
        "" => at(path, "create", LockError::NoNode),
        root => LockError::Other(format!(
            "cannot create {root}{path}: the chroot path {root} in ha.zookeeper.quorum does not \
             exist. Create it with zkCli.sh, or correct the setting"
        )),
    }
}

/// Whether two ACLs grant the same permissions, ignoring order and duplicate entries.
fn are_equal(one: &[AclEntry], other: &[AclEntry]) -> bool {
    one.iter().collect::<BTreeSet<_>>() == other.iter().collect::<BTreeSet<_>>()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fc_010_acl_comparison_ignores_order() {
        let list = |text| AclEntry::parse_list(text).unwrap();
        let (one, other) = ("world:anyone:r,digest:a:b:rwcda", "digest:a:b:adcwr,world:anyone:r");
        assert!(are_equal(&list(one), &list(other)));
        assert!(!are_equal(&list(one), &list("world:anyone:r")));
    }

    #[test]
    fn a_missing_chroot_is_named_in_the_error() {
        let message = without_root("/hadoop-ha", "/prod").to_string();
        assert!(
            message.starts_with("cannot create /prod/hadoop-ha: the chroot path /prod in"),
            "{message}"
        );
    }
}
