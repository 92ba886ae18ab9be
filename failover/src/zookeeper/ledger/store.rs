use std::time::Duration;

use bytes::Bytes;
use serde::Serialize;
use tokio::time::sleep;
use tracing::warn;

use crate::zookeeper::ledger::{
    Confirmation, FailoverRecord, History, LedgerError, NameNodeFailure, OperatorRequests, Pause,
};
use crate::zookeeper::{CreateMode, LockError, Znode, Znodes};

/// The maximum delay in detecting a change whose notification was lost.
const POLL_INTERVAL: Duration = Duration::from_secs(5);

/// The number of attempts to record a failover if other controllers write the history concurrently.
const WRITE_TRIES: u32 = 5;

/// The ledger of a nameservice in ZooKeeper, over one session. A failover continues even if it
/// cannot be recorded in the ledger.
#[derive(Clone, Debug)]
pub struct ZooKeeperLedger {
    znodes: Znodes,
    history_path: String,
    failed_path: String,
    paused_path: String,
    confirmed_path: String,
}

impl ZooKeeperLedger {
    /// Returns the ledger for this session's nameservice.
    pub(crate) fn new(znodes: Znodes) -> Self {
        let base = znodes.paths().ledger();
        Self {
            history_path: format!("{base}/history"),
            failed_path: format!("{base}/failed"),
            paused_path: format!("{base}/paused"),
            confirmed_path: format!("{base}/confirmed-fenced"),
            znodes,
        }
    }

    async fn add_record(&self, failover: FailoverRecord) -> Result<(), LedgerError> {
        let is_over = failover.outcome.is_activated();
        self.add_to_history(self.explained(failover).await).await?;
        if is_over {
            // Remove the failure report, so that it is not attached to the next failover, which has
            // a different cause.
            self.remove(&self.failed_path).await?;
        }
        Ok(())
    }

    /// Adds the failure report of the old active NameNode's controller, if there is a report. The
    /// elapsed time is computed from ZooKeeper timestamps, because the hosts' clocks may differ.
    /// The clocks of two ZooKeeper leaders may differ too, so a report is ignored after a leader
    /// change.
    async fn explained(&self, mut failover: FailoverRecord) -> FailoverRecord {
        let noted = self.read(&self.failed_path).await.ok().flatten();
        let Some(noted) = noted else { return failover };
        let failure = serde_json::from_slice::<NameNodeFailure>(&noted.data).ok();
        // Hadoop's ZKFC leaves the report in place, so it may be about an earlier active NameNode.
        let failure = failure.filter(|failure| failover.from.as_ref() == Some(&failure.namenode));
        let breadcrumb = self.read(&self.znodes.paths().breadcrumb).await.ok().flatten();
        let breadcrumb = breadcrumb.filter(|znode| znode.leader_epoch() == noted.leader_epoch());
        if let (Some(failure), Some(breadcrumb)) = (failure, breadcrumb) {
            let until_breadcrumb_ms = breadcrumb.mtime_ms.saturating_sub(noted.mtime_ms);
            let after_ms = failover.phases.transition_ms.unwrap_or(0);
            let outage_ms = failure.noticed_ms + until_breadcrumb_ms + after_ms;
            failover.explain(outage_ms, failure.why);
        }
        failover
    }

    async fn add_to_history(&self, failover: FailoverRecord) -> Result<(), LedgerError> {
        let path = &self.history_path;
        for _ in 0..WRITE_TRIES {
            let found = self.read(path).await?;
            let mut history = History::read(found.as_ref().map_or(&[], |znode| &znode.data));
            if !history.add(failover.clone()) {
                return Ok(());
            }
            let data = Bytes::from(history.text());
            let written = match found {
                Some(znode) => self.znodes.write(path, data, Some(znode.version)).await,
                None => self.create(path, data).await,
            };
            match written {
                Err(LockError::BadVersion | LockError::NodeExists | LockError::NoNode) => {}
                written => {
                    return written.map_err(|error| LedgerError::znode("write", path, error));
                }
            }
            self.check_formatted().await?;
        }
        Err(LedgerError::Contended { path: path.clone() })
    }

    /// Creates or replaces the znode of a pause or a confirmation.
    async fn put(&self, path: &str, value: &impl Serialize) -> Result<(), LedgerError> {
        // Serialization cannot fail, because the values contain only strings and numbers.
        let data = Bytes::from(serde_json::to_vec(value).unwrap_or_default());
        let written = match self.create(path, data.clone()).await {
            Err(LockError::NodeExists) => self.znodes.write(path, data, None).await,
            created => created,
        };
        match written {
            Err(LockError::NoNode) => {
                self.check_formatted().await?;
                Err(LedgerError::Contended { path: path.to_owned() })
            }
            written => written.map_err(|error| LedgerError::znode("write", path, error)),
        }
    }

    async fn create(&self, path: &str, data: Bytes) -> Result<(), LockError> {
        self.znodes.create_in_ledger(path, &data, CreateMode::Persistent).await
    }

    async fn check_formatted(&self) -> Result<(), LedgerError> {
        let parent = &self.znodes.paths().parent;
        match self.read(parent).await? {
            Some(_) => Ok(()),
            None => Err(LedgerError::NotFormatted { parent: parent.clone() }),
        }
    }

    async fn operator_requests(&self) -> Result<OperatorRequests, LedgerError> {
        Ok(OperatorRequests {
            paused: self.paused().await?,
            confirmation: self.confirmation().await?,
        })
    }

    async fn wait_for_change(
        &self,
        seen: &OperatorRequests,
    ) -> Result<OperatorRequests, LedgerError> {
        loop {
            // Set the watches before reading, so that no change is missed.
            let paused = self.watch(&self.paused_path).await?;
            let confirmed = self.watch(&self.confirmed_path).await?;
            let now = self.operator_requests().await?;
            if now != *seen {
                return Ok(now);
            }
            tokio::select! {
                biased;
                _ = paused => {}
                _ = confirmed => {}
                () = sleep(POLL_INTERVAL) => {}
            }
        }
    }

    async fn take(&self, version: i32) -> Result<Option<Confirmation>, LedgerError> {
        let path = &self.confirmed_path;
        let breadcrumb_path = &self.znodes.paths().breadcrumb;
        let Some(left) = self.read(path).await? else { return Ok(None) };
        let Some(confirmation) = readable(path, &left) else { return Ok(None) };
        let breadcrumb = self.read(breadcrumb_path).await?;
        let Some(breadcrumb) = breadcrumb.filter(|found| found.version == version) else {
            return Ok(None);
        };
        if breadcrumb.mzxid != confirmation.breadcrumb_mzxid {
            warn!(
                "ignoring the fencing confirmation from {}, because it refers to an older \
                 breadcrumb",
                confirmation.by
            );
            return Ok(None);
        }
        let condition = (breadcrumb_path.as_str(), version);
        let deleted = self.znodes.delete_if(path, left.version, condition).await;
        let is_taken =
            is_taken(deleted).map_err(|error| LedgerError::znode("take", path, error))?;
        Ok(is_taken.then_some(confirmation))
    }

    async fn leave_confirmation(&self, confirmation: &Confirmation) -> Result<(), LedgerError> {
        let breadcrumb = self.read(&self.znodes.paths().breadcrumb).await?;
        match breadcrumb {
            Some(found) if found.mzxid == confirmation.breadcrumb_mzxid => {
                self.put(&self.confirmed_path, confirmation).await
            }
            _ => Err(LedgerError::BreadcrumbChanged),
        }
    }

    async fn remove(&self, path: &str) -> Result<bool, LedgerError> {
        match self.znodes.delete(path, None).await {
            Ok(()) => Ok(true),
            Err(LockError::NoNode) => Ok(false),
            Err(error) => Err(LedgerError::znode("delete", path, error)),
        }
    }

    async fn read(&self, path: &str) -> Result<Option<Znode>, LedgerError> {
        self.znodes.read(path).await.map_err(|error| LedgerError::znode("read", path, error))
    }

    async fn watch(&self, path: &str) -> Result<impl Future + use<>, LedgerError> {
        self.znodes.watch(path).await.map_err(|error| LedgerError::znode("watch", path, error))
    }
}

/// Parses the fencing confirmation stored in a znode. Invalid data is ignored.
fn readable(path: &str, znode: &Znode) -> Option<Confirmation> {
    let read = serde_json::from_slice(&znode.data);
    read.map_err(|error| warn!("ignoring {path}, because it cannot be parsed: {error}")).ok()
}

impl ZooKeeperLedger {
    /// Adds a failover to the history, and removes the oldest records if the history is full.
    /// Recording the same failover again has no effect.
    pub async fn record(&self, failover: FailoverRecord) -> Result<(), LedgerError> {
        self.add_record(failover).await
    }

    /// Returns the recorded failovers, newest first.
    pub async fn history(&self) -> Result<Vec<FailoverRecord>, LedgerError> {
        let found = self.read(&self.history_path).await?;
        Ok(found.map_or_else(Vec::new, |znode| History::read(&znode.data).latest_first()))
    }

    /// Pauses all `zkfc-rs` controllers of the nameservice until an operator resumes them. Replaces
    /// an existing pause.
    pub async fn pause(&self, paused: Pause) -> Result<(), LedgerError> {
        self.put(&self.paused_path, &paused).await
    }

    /// Resumes automatic failover. Returns whether it was paused.
    pub async fn resume(&self) -> Result<bool, LedgerError> {
        self.remove(&self.paused_path).await
    }

    /// Returns the pause record, if automatic failover is paused.
    pub async fn paused(&self) -> Result<Option<Pause>, LedgerError> {
        let found = self.read(&self.paused_path).await?;
        Ok(found.map(|znode| Pause::read(&znode.data, znode.mtime_ms)))
    }

    /// Stores an operator's confirmation that a NameNode is down. Fails with
    /// [`BreadcrumbChanged`](LedgerError::BreadcrumbChanged) if the confirmation is not for the
    /// current breadcrumb.
    pub async fn confirm_fenced(&self, confirmation: Confirmation) -> Result<(), LedgerError> {
        self.leave_confirmation(&confirmation).await
    }

    /// Returns the unused fencing confirmation, if there is one. It may refer to an old breadcrumb.
    pub async fn confirmation(&self) -> Result<Option<Confirmation>, LedgerError> {
        let path = &self.confirmed_path;
        Ok(self.read(path).await?.and_then(|znode| readable(path, &znode)))
    }

    /// Consumes the fencing confirmation for this version of the breadcrumb, so that no other node
    /// can use it. A confirmation for another breadcrumb is never consumed.
    pub async fn take_confirmation(
        &self,
        breadcrumb_version: i32,
    ) -> Result<Option<Confirmation>, LedgerError> {
        self.take(breadcrumb_version).await
    }

    /// Records why and when the active NameNode failed, for the record of the next failover. `None`
    /// means that the NameNode is healthy again.
    pub(crate) async fn note_failure(
        &self,
        failure: Option<NameNodeFailure>,
    ) -> Result<(), LedgerError> {
        match failure {
            Some(failure) => self.put(&self.failed_path, &failure).await,
            None => self.remove(&self.failed_path).await.map(drop),
        }
    }

    /// Waits until the pause or the confirmation differs from `seen`, and returns both. A change is
    /// noticed at once, or within seconds if its notification is lost.
    pub async fn changed(&self, seen: OperatorRequests) -> Result<OperatorRequests, LedgerError> {
        self.wait_for_change(&seen).await
    }
}

/// Whether a node may use the fencing confirmation, given the result of its request to delete the
/// confirmation. A lost response counts as success, because the confirmation may have been deleted,
/// and then no other node can use it. A confirmation that was not deleted is harmless: it is valid
/// for only one breadcrumb, which the node is about to replace.
fn is_taken(deleted: Result<(), LockError>) -> Result<bool, LockError> {
    match deleted {
        Ok(()) | Err(LockError::ConnectionLoss | LockError::SessionExpired) => Ok(true),
        Err(LockError::NoNode | LockError::BadVersion) => Ok(false),
        Err(error) => Err(error),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_confirmation_whose_deletion_got_no_answer_is_not_lost() {
        for lost in [LockError::ConnectionLoss, LockError::SessionExpired] {
            assert_eq!(is_taken(Err(lost)), Ok(true));
        }
        assert_eq!(is_taken(Err(LockError::NoNode)), Ok(false), "another node was faster");
    }
}
