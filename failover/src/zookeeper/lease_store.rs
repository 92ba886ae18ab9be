//! The self-fencing znodes: the lease record written by the active NameNode's controller, and one
//! ephemeral znode for each controller that could rely on that record.
//!
//! A record's age is the difference between ZooKeeper's timestamps of the record and of the lock.
//! Two leaders with different clocks may have written those timestamps. A standby's controller
//! therefore reads the record every 2 s, and limits the age to what those reads allow by its own
//! clock. A controller that started after the last renewal knows only a lower limit.
//!
//! Version 0.1.0-859 ignores the record's key `terms`.

use std::time::Duration;

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use tracing::debug;

use super::client::ANY_VERSION;
use super::{CreateMode, Operation, Znode, Znodes};
use crate::clock::since_boot;
use crate::types::{ActiveNode, NameNodeId, as_text};
use crate::zookeeper::LockError;
use crate::zookeeper::ledger::LedgerError;

/// The renewal interval that is assumed if a lease record does not state one. Release 1aeaab30
/// renews at this interval, but does not store it.
const UNSTATED_RENEWAL_INTERVAL: Duration = Duration::from_secs(10);

/// A controller's commitment to suspend its NameNode when the lease expires. It is valid for one
/// breadcrumb.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct LeaseRecord {
    #[serde(with = "as_text")]
    namenode: NameNodeId,
    hostname: String,
    /// The transaction that wrote the breadcrumb.
    breadcrumb_mzxid: i64,
    /// Whether another controller relies on the record. If so, the record cannot be withdrawn.
    #[serde(default)]
    is_relied_on: bool,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) terms: Option<LeaseTerms>,
}

/// The data that a restarted controller needs to continue a lease.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct LeaseTerms {
    pub(crate) renewal_interval_ms: u64,
    /// The PID of the NameNode, and its start time in clock ticks since boot.
    pub(crate) process: (i32, u64),
    /// The JournalNodes, and the epoch that each had promised.
    pub(crate) journal_nodes: Vec<String>,
    pub(crate) epochs: Vec<Option<u64>>,
    /// The time since boot at which the record was written. Release 0.3.0 does not store it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) renewed_at_ms: Option<u64>,
}

impl LeaseRecord {
    fn is_of(&self, node: &ActiveNode) -> bool {
        self.namenode == node.id && self.hostname == node.hostname
    }

    /// Returns the maximum age that the record can have when the lock becomes free, if its
    /// controller renewed it until losing contact with ZooKeeper. One renewal may be late, and
    /// ZooKeeper expires sessions at its next tick, which is at most half a session timeout later.
    fn max_age(&self, session_timeout: Duration) -> Duration {
        let stated = self.terms.as_ref().map(|terms| terms.renewal_interval_ms);
        let interval = stated.map_or(UNSTATED_RENEWAL_INTERVAL, Duration::from_millis);
        interval.saturating_mul(2).saturating_add(session_timeout * 3 / 2)
    }
}

/// Accesses the self-fencing znodes through one session.
#[derive(Clone, Debug)]
pub(crate) struct LeaseStore {
    znodes: Znodes,
    path: String,
}

impl LeaseStore {
    pub(super) fn new(znodes: Znodes) -> Self {
        Self { path: format!("{}/self-fencing", znodes.paths().ledger()), znodes }
    }

    /// Writes or renews the lease record. The caller must hold the lock.
    pub(crate) async fn offer(
        &self,
        own: &ActiveNode,
        terms: Option<LeaseTerms>,
    ) -> Result<(), LedgerError> {
        let breadcrumb = self.breadcrumb_of(own).await?.ok_or(LedgerError::BreadcrumbChanged)?;
        let data = encode(&LeaseRecord {
            namenode: own.id.clone(),
            hostname: own.hostname.clone(),
            breadcrumb_mzxid: breadcrumb.mzxid,
            is_relied_on: false,
            terms,
        });
        let written = match self.znodes.write(&self.path, data.clone(), None).await {
            Err(LockError::NoNode) => {
                self.znodes.create_in_ledger(&self.path, &data, CreateMode::Persistent).await
            }
            written => written,
        };
        written.map_err(|error| LedgerError::znode("write", &self.path, error))
    }

    /// Makes a quorum of servers commit a transaction that changes nothing, which advances the
    /// session's last commit. Unlike a renewal of the record, this needs only the right to read.
    pub(crate) async fn confirm_session(&self) {
        let check = Operation::Check { path: &self.znodes.paths().lock, version: ANY_VERSION };
        if let Err(problem) = self.znodes.client.multi(&[check]).await {
            debug!("ZooKeeper did not confirm the session: {problem}");
        }
    }

    /// Withdraws the lease record; the caller need not hold the lock. Returns true if the lease can
    /// safely end: no other NameNode has become active, and no other controller relies on the
    /// record or can start relying on it.
    pub(crate) async fn withdraw(&self, own: &ActiveNode) -> Result<bool, LedgerError> {
        let mut relied_on_mzxid = None;
        match self.find(own).await? {
            Some((record, _)) if record.is_relied_on => {
                relied_on_mzxid = Some(record.breadcrumb_mzxid);
            }
            Some((_, znode)) => match self.znodes.delete(&self.path, Some(znode.version)).await {
                Ok(()) | Err(LockError::NoNode) => {}
                Err(LockError::BadVersion) => return Ok(false),
                Err(error) => return Err(LedgerError::znode("delete", &self.path, error)),
            },
            None => {}
        }
        let breadcrumb = self.breadcrumb_of(own).await?;
        Ok(breadcrumb.is_some_and(|found| Some(found.mzxid) != relied_on_mzxid))
    }

    /// Returns the lease record of the given NameNode, regardless of its age.
    pub(crate) async fn record_of(
        &self,
        node: &ActiveNode,
    ) -> Result<Option<LeaseRecord>, LedgerError> {
        Ok(self.find(node).await?.map(|(record, _)| record))
    }

    /// Whether the NameNode may have been promoted again since its lease record was written. The
    /// epochs in the record may then be older than the NameNode's own epoch.
    pub(crate) async fn may_predate_promotion(
        &self,
        own: &ActiveNode,
        record: &LeaseRecord,
    ) -> bool {
        match self.breadcrumb_of(own).await {
            Ok(breadcrumb) => {
                breadcrumb.is_some_and(|found| found.mzxid != record.breadcrumb_mzxid)
            }
            Err(_) => true,
        }
    }

    /// Marks the old active NameNode's lease record as relied on, and returns the record if it is
    /// valid. The caller must hold the lock. `locked_at` is the time since boot at which the caller
    /// took the lock, and `delay` is the time by which outages delayed that.
    pub(crate) async fn rely(
        &self,
        old: &ActiveNode,
        locked_at: Duration,
        delay: Duration,
    ) -> Result<Option<LeaseRecord>, LedgerError> {
        let Some((mut record, znode)) = self.find(old).await? else { return Ok(None) };
        let breadcrumb = self.read(&self.znodes.paths().breadcrumb).await?;
        if breadcrumb.is_none_or(|found| found.mzxid != record.breadcrumb_mzxid) {
            return Ok(None);
        }
        if record.is_relied_on {
            return Ok(Some(record));
        }
        let Some(lock) = self.read(&self.znodes.paths().lock).await? else { return Ok(None) };
        let by_stamps = Duration::from_millis(lock.mtime_ms.saturating_sub(znode.mtime_ms));
        let age = self.znodes.sightings.lock().age_at(locked_at, by_stamps);
        if age.saturating_sub(delay) > record.max_age(self.znodes.session_timeout()) {
            return Ok(None);
        }
        record.is_relied_on = true;
        // The version check resolves a race with a concurrent withdrawal.
        match self.znodes.write(&self.path, encode(&record), Some(znode.version)).await {
            Ok(()) => Ok(Some(record)),
            Err(LockError::NoNode | LockError::BadVersion) => Ok(None),
            Err(error) => Err(LedgerError::znode("write", &self.path, error)),
        }
    }

    /// Creates an ephemeral znode that registers this controller as able to rely on a self-fencing
    /// lease. Call this periodically, because an existing znode is left unchanged and may belong to
    /// an earlier session that is about to expire.
    pub(crate) async fn register_candidate(&self, own: &NameNodeId) -> Result<(), LedgerError> {
        if self.is_candidate(own).await? {
            return Ok(());
        }
        let path = self.candidate_path(own);
        match self.znodes.create_in_ledger(&path, b"", CreateMode::Ephemeral).await {
            Ok(()) | Err(LockError::NodeExists) => Ok(()),
            Err(error) => Err(LedgerError::znode("create", &path, error)),
        }
    }

    /// Whether the given NameNode's controller has registered as able to rely on a self-fencing
    /// lease.
    pub(crate) async fn is_candidate(&self, namenode: &NameNodeId) -> Result<bool, LedgerError> {
        let path = self.candidate_path(namenode);
        let found = self.znodes.client.exists(&path).await;
        Ok(found.map_err(|error| LedgerError::znode("read", &path, error))?.is_some())
    }

    fn candidate_path(&self, namenode: &NameNodeId) -> String {
        format!("{}/candidate-{}", self.znodes.paths().ledger(), namenode.namenode)
    }

    /// Reads the lease record. Regular calls let [`Self::rely`] check the record's age.
    pub(crate) async fn observe(&self) -> Result<Option<Znode>, LedgerError> {
        let begun = since_boot();
        let znode = self.read(&self.path).await?;
        let mzxid = znode.as_ref().map(|znode| znode.mzxid);
        self.znodes.sightings.lock().record(mzxid, begun..since_boot());
        Ok(znode)
    }

    async fn find(&self, node: &ActiveNode) -> Result<Option<(LeaseRecord, Znode)>, LedgerError> {
        let Some(znode) = self.observe().await? else { return Ok(None) };
        let record = serde_json::from_slice::<LeaseRecord>(&znode.data).ok();
        Ok(record.filter(|record| record.is_of(node)).map(|record| (record, znode)))
    }

    /// Returns the breadcrumb if it names this NameNode.
    async fn breadcrumb_of(&self, own: &ActiveNode) -> Result<Option<Znode>, LedgerError> {
        let breadcrumb = self.read(&self.znodes.paths().breadcrumb).await?;
        Ok(breadcrumb.filter(|found| {
            ActiveNode::decode(&found.data)
                .is_ok_and(|node| node.id == own.id && node.hostname == own.hostname)
        }))
    }

    async fn read(&self, path: &str) -> Result<Option<Znode>, LedgerError> {
        self.znodes.read(path).await.map_err(|error| LedgerError::znode("read", path, error))
    }
}

fn encode(record: &LeaseRecord) -> Bytes {
    // Serialization cannot fail, because the record contains only strings and numbers.
    serde_json::to_vec(record).unwrap_or_default().into()
}

#[cfg(test)]
mod tests;
