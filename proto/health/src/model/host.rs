//! What a controller finds on its own host: whether its NameNode could start and take over.

use hadoop_conf::majority;
use hadoop_peers::state::{AccessResult, JournalAccess, PartFailure, Text};
use serde::{Deserialize, Serialize};

/// The faults that would prevent a start or a takeover, and that are visible only on the NameNode's
/// own host.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct HostFaults {
    /// Whether the controller is in the election, but its ZooKeeper session has timed out or its
    /// last attempt to open a session has failed.
    pub lacks_zookeeper: bool,
    /// Whether calls to a majority of JournalNodes fail.
    pub lacks_journalnodes: bool,
    /// A JournalNode's host name that does not exist for this host.
    pub unresolved_name: Option<Text>,
    /// Whether none of the NameNode's directories contains a namespace.
    pub lacks_namespace: bool,
    /// Why the controller does not compete for the lock, unless it only waits for a delay to end or
    /// `lacks_zookeeper` is set.
    pub absence: Option<Text>,
    /// Whether a check is running. The fields below then come from the previous check, if any.
    pub is_checking: bool,
    /// The result of reading from each JournalNode as the NameNode would.
    pub journalnodes: Vec<JournalAccess>,
    /// The namespace in the NameNode's directories.
    pub namespace: Option<StoredNamespace>,
    /// A directory that the NameNode cannot write to. One such directory prevents a start.
    pub read_only_directory: Option<Text>,
    /// Whether all directories are read-only, which also prevents a takeover.
    pub lacks_writable_directory: bool,
    /// Whether reading the directories has timed out.
    pub is_disk_silent: bool,
    /// The IDs of the NameNodes for which the fencing test has failed, but a later `shell(true)`
    /// would let a failover continue.
    pub unfenced_namenodes: Vec<Text>,
    /// Whether the controller has found that its NameNode has transactions that the journal lacks.
    /// The controller does not promote that NameNode.
    pub has_diverged: bool,
    /// Whether the NameNode still reports a rolling upgrade that the active NameNode has ended. It
    /// has either missed a rollback, or has not read the edit that finalized the upgrade yet.
    pub is_rollback_suspected: bool,
    /// The parts of the controller that do not work.
    pub failed_parts: Vec<PartFailure>,
}

/// The namespace that a NameNode would load.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct StoredNamespace {
    /// The ID of the block pool, which is unique to a namespace.
    pub block_pool_id: Option<Text>,
    /// The layout version of the directory.
    pub layout_version: Option<i32>,
    /// The last transaction in the newest fsimage.
    pub image_txid: Option<u64>,
    /// The first transaction of the last segment that the NameNode has written.
    pub seen_txid: Option<u64>,
    /// The directories `current` for fsimages and edits.
    pub directories: Vec<Text>,
}

/// The reason why a NameNode would exit at its start, or could never follow the journal.
#[derive(Clone, Debug, PartialEq, Eq, derive_more::Display)]
pub enum StartObstacle {
    /// A directory of the NameNode is read-only.
    #[display("its directory {_0} is not writable")]
    ReadOnly(Text),
    /// A majority of the JournalNodes refuses the namespace.
    #[display("its namespace is not the namespace of the journal")]
    OtherNamespace,
    /// The journal no longer has the transactions that follow the fsimage.
    #[display(
        "its newest fsimage ends at transaction {image_txid}, but the journal begins at \
         transaction {first_txid}"
    )]
    Outdated {
        /// The last transaction in the fsimage.
        image_txid: u64,
        /// The oldest transaction on any JournalNode.
        first_txid: u64,
    },
    /// The web servers of a majority of the JournalNodes are unreachable.
    #[display("its host cannot download edits from the JournalNodes ({_0})")]
    NoDownload(Text),
}

impl HostFaults {
    /// Returns the reason why self-fencing does not work, although it is enabled.
    pub fn self_fencing_failure(&self) -> Option<&Text> {
        let failure =
            self.failed_parts.iter().find(|one| *one.part == *PartFailure::SELF_FENCING)?;
        Some(&failure.cause)
    }

    /// Returns the JournalNodes with this result.
    pub fn with_result(&self, result: AccessResult) -> impl Iterator<Item = &JournalAccess> {
        self.journalnodes.iter().filter(move |access| access.result == result)
    }

    /// Whether a majority of the JournalNodes has this result.
    pub fn has_majority(&self, result: AccessResult) -> bool {
        self.with_result(result).count() >= majority(self.journalnodes.len())
    }

    /// Returns the result for the JournalNode with this RPC address.
    pub fn result_for(&self, address: &str) -> Option<AccessResult> {
        let access = self.journalnodes.iter().find(|access| *access.address == *address)?;
        Some(access.result)
    }

    /// Returns the last transaction in the NameNode's newest fsimage.
    pub fn image_txid(&self) -> Option<u64> {
        self.namespace.as_ref()?.image_txid
    }

    /// Returns the reason why the NameNode cannot start. `first_txid` is the oldest transaction of
    /// the journal.
    pub fn start_obstacle(&self, first_txid: Option<u64>) -> Option<StartObstacle> {
        if let Some(directory) = &self.read_only_directory {
            return Some(StartObstacle::ReadOnly(directory.clone()));
        }
        if self.has_majority(AccessResult::OtherNamespace) {
            return Some(StartObstacle::OtherNamespace);
        }
        if let Some((image_txid, first_txid)) = self.image_txid().zip(first_txid)
            && image_txid.saturating_add(1) < first_txid
        {
            return Some(StartObstacle::Outdated { image_txid, first_txid });
        }
        self.download_error().cloned().map(StartObstacle::NoDownload)
    }

    /// Returns an error if a majority of the web servers is unreachable. A NameNode downloads a
    /// segment only from the first majority that lists it.
    pub(crate) fn download_error(&self) -> Option<&Text> {
        let first = self.with_result(AccessResult::NoDownload).next()?;
        self.has_majority(AccessResult::NoDownload).then_some(&first.error)
    }
}
