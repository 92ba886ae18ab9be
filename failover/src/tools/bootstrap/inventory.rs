//! Queries ZooKeeper, the JournalNodes and the other NameNodes for the cluster state that
//! `bootstrap` needs.

use anyhow::{Context, Result};
use futures_util::future::join_all;
use hadoop_conf::journal_nodes::SharedJournal;
use hadoop_ipc::client::ClientError;
use hadoop_peers::journal_client::{Caller, JournalNodeClient};
use hadoop_peers::reason;

use super::plan::{FormatLock, Journals};
use crate::monitor::cluster::TOOL_REQUEST_TIMEOUT;
use crate::namenode::{CallOptions, NameNode, rpc_target};
use crate::settings::ControllerSettings;
use crate::zookeeper::{ElectionPaths, LockError, Znodes, ZooKeeperLock, ZooKeeperSession};

/// The content of the format lock once formatting is complete. Until then, the lock contains the
/// holder's ID.
const SPENT: &[u8] = b"";

const SILENT_ACTIVE: &str = "the znodes are missing, and a NameNode that does not respond may still \
                             be active. Make sure that it is not, and then run `zkfc-rs -formatZK`";

/// A change to the format lock.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum LockChange {
    None,
    Take,
    Spend,
}

pub(super) struct Survey<'a> {
    pub(super) settings: &'a ControllerSettings,
    pub(super) zookeeper: ZooKeeperLock,
    pub(super) journal: SharedJournal,
    pub(super) calls: CallOptions,
}

impl Survey<'_> {
    /// Creates the znodes if they are missing and that is safe. Returns the lock as it was before
    /// the change.
    pub(super) async fn lock(&self, change: LockChange) -> Result<FormatLock> {
        let lock = async {
            let session = self.zookeeper.session().await?;
            let lock = self.lock_in(&session, change).await;
            session.close().await;
            lock
        };
        lock.await.with_context(|| format!("ZooKeeper at {}", self.settings.zookeeper.quorum))
    }

    async fn lock_in(
        &self,
        session: &ZooKeeperSession,
        change: LockChange,
    ) -> Result<FormatLock, LockError> {
        if !session.parent_exists().await? {
            if self.may_have_silent_active().await {
                return match change {
                    LockChange::None => Ok(FormatLock::Free),
                    _ => Err(LockError::Other(SILENT_ACTIVE.to_owned())),
                };
            }
            let administration = self.zookeeper.administer().await?;
            let created = administration.create().await;
            administration.close().await;
            created?;
        }
        let (znodes, own) = (session.znodes(), &self.settings.local.id.namenode);
        let path = lock_path(znodes.paths());
        let lock = match read_lock(&znodes, znodes.paths()).await? {
            FormatLock::Held(holder) if holder == *own => FormatLock::Ours,
            lock => lock,
        };
        let changed = match (change, &lock) {
            (LockChange::Take, FormatLock::Free) => znodes.create(&path, own.clone().into()).await,
            (LockChange::Spend, FormatLock::Free) => znodes.create(&path, SPENT.into()).await,
            (LockChange::Spend, FormatLock::Ours | FormatLock::Held(_)) => {
                znodes.write(&path, SPENT.into(), None).await.map(drop)
            }
            _ => Ok(()),
        };
        match changed {
            Ok(()) | Err(LockError::NodeExists) => Ok(lock),
            Err(error) => Err(error),
        }
    }

    /// Whether a NameNode could be active unnoticed. New znodes have no breadcrumb, so a controller
    /// would promote its own NameNode without fencing that one.
    async fn may_have_silent_active(&self) -> bool {
        self.journals().await > Journals::Unused
            && self.responding_peers().await.len() < self.settings.peers.len()
    }

    pub(super) async fn journals(&self) -> Journals {
        let uri = match self.journal.resolve_apart().await {
            Ok(uri) => uri,
            Err(error) => return Journals::Unknown(error.to_string()),
        };
        let each = uri.journal_nodes.iter().map(async |node| {
            let nameservice = Some(self.settings.local.id.nameservice.clone());
            let caller = (Caller::NameNode, self.calls.to_journalnodes.clone());
            let client = JournalNodeClient::new(
                rpc_target(node),
                &uri.journal_id,
                nameservice,
                caller,
                TOOL_REQUEST_TIMEOUT,
            );
            journal(&client)
                .await
                .unwrap_or_else(|error| Journals::Unknown(format!("{node}: {}", reason(&error))))
        });
        join_all(each).await.into_iter().max().unwrap_or(Journals::Unformatted)
    }

    /// Returns the IDs of the other NameNodes that respond.
    pub(super) async fn responding_peers(&self) -> Vec<String> {
        let each = self.settings.peers.iter().map(async |peer| {
            let namenode =
                NameNode::new(peer.id.clone(), rpc_target(&peer.service_address), &self.calls);
            let status = namenode.get_service_status(TOOL_REQUEST_TIMEOUT).await;
            status.is_ok().then(|| peer.id.namenode.clone())
        });
        join_all(each).await.into_iter().flatten().collect()
    }
}

fn lock_path(paths: &ElectionPaths) -> String {
    format!("{}/zkfc-rs-format", paths.parent)
}

/// Reads the lock of any nameservice. The result is never [`FormatLock::Ours`].
pub(super) async fn read_lock(
    znodes: &Znodes,
    paths: &ElectionPaths,
) -> Result<FormatLock, LockError> {
    let was_active = znodes.read(&paths.breadcrumb).await?.is_some();
    Ok(match znodes.read(&lock_path(paths)).await?.map(|znode| znode.data) {
        _ if was_active => FormatLock::Spent,
        None => FormatLock::Free,
        Some(holder) if holder == SPENT => FormatLock::Spent,
        Some(holder) => FormatLock::Held(String::from_utf8_lossy(&holder).into_owned()),
    })
}

async fn journal(client: &JournalNodeClient) -> Result<Journals, ClientError> {
    if !client.is_formatted().await? {
        return Ok(Journals::Unformatted);
    }
    let is_unused = client.state().await?.last_promised_epoch == 0
        && client.manifest(0, true).await?.manifest.logs.is_empty();
    Ok(if is_unused { Journals::Unused } else { Journals::Used })
}
