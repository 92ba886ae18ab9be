//! The harness's own view of the controllers' znodes.

use std::time::Duration;

use anyhow::{Context, Result};
use failover::settings::ZooKeeperSettings;
use failover::types::ActiveNode;
use failover::zookeeper::{AuthEntry, Client, ElectionPaths, Ensemble, LockError};
use tokio::runtime::Runtime;
use tokio::sync::mpsc::unbounded_channel;

/// Longer than any outage that a scenario makes.
const SESSION_TIMEOUT: Duration = Duration::from_secs(60);

/// The znodes of a nameservice's controllers, as bytes and decoded.
#[derive(Debug)]
pub struct ElectorZnodes {
    runtime: Runtime,
    client: Client,
    parent: String,
}

impl ElectorZnodes {
    /// Opens a session for the znodes of a nameservice, with `credentials` as `user:password` if
    /// its ACL asks for any.
    pub fn connect(quorum: &str, nameservice: &str, credentials: Option<&str>) -> Result<Self> {
        let runtime =
            tokio::runtime::Builder::new_multi_thread().worker_threads(1).enable_all().build()?;
        let parent = format!("/hadoop-ha/{nameservice}");
        let auth = credentials.map(|credentials| AuthEntry {
            scheme: "digest".to_owned(),
            credentials: credentials.to_owned(),
        });
        let ensemble = Ensemble::new(&ZooKeeperSettings {
            quorum: quorum.to_owned(),
            session_timeout: SESSION_TIMEOUT,
            parent: parent.clone(),
            acl: Vec::new(),
            auth: auth.into_iter().collect(),
            operation_retries: 0,
            tls: None,
            sasl: None,
        })?;
        let client = runtime.block_on(ensemble.open(unbounded_channel().0))?;
        Ok(Self { runtime, client, parent })
    }

    /// Returns the holder of the lock.
    pub fn lock_holder(&self) -> Result<Option<ActiveNode>> {
        self.node("ActiveStandbyElectorLock")
    }

    /// Returns the NameNode to fence before another one becomes active.
    pub fn breadcrumb(&self) -> Result<Option<ActiveNode>> {
        self.node("ActiveBreadCrumb")
    }

    /// Returns the session that owns the ephemeral lock znode.
    pub fn lock_session(&self) -> Result<Option<i64>> {
        let path = format!("{}/ActiveStandbyElectorLock", self.parent);
        let stat = self.runtime.block_on(self.client.exists(&path))?;
        Ok(stat.map(|stat| stat.ephemeral_owner))
    }

    /// Whether a controller has published a self-fencing lease.
    pub fn has_lease_record(&self) -> Result<bool> {
        let path = format!("{}/self-fencing", ElectionPaths::below(&self.parent).ledger());
        Ok(self.runtime.block_on(self.client.exists(&path))?.is_some())
    }

    /// Runs something with the client itself.
    pub fn with<T>(&self, what: impl AsyncFnOnce(&Client) -> Result<T>) -> Result<T> {
        self.runtime.block_on(what(&self.client))
    }

    fn node(&self, name: &str) -> Result<Option<ActiveNode>> {
        let path = format!("{}/{name}", self.parent);
        let data = self.runtime.block_on(async {
            self.client.sync(&path).await?;
            self.client.get_data(&path).await
        });
        match data {
            Ok((bytes, _)) => Ok(Some(ActiveNode::decode(&bytes)?)),
            Err(LockError::NoNode) => Ok(None),
            Err(error) => Err(error).with_context(|| format!("read {path}")),
        }
    }
}
