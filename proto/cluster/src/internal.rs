//! Items that this workspace's daemons need beyond the public API. They are unsupported and may
//! change in any release.

use std::time::Duration;

use hadoop_common::internal::cluster::{ArchiverStatus, PartFailure};
use hadoop_ipc::client::{Client, ClientError, ClientOptions, Identity, Target};
use hadoop_proto::internal::EmptyProto;

use crate::journal_client::JournalNodeClient;
use crate::namenode::{NameNodeFigures, NameNodePages};

pub use crate::file_system::{CLIENT_PROTOCOL, DirectoryEntry, FileSystemClient, HOLD_FILE_PREFIX};
pub use crate::journal_client::test_access;
pub use crate::poll::{
    ClusterAccess, ControllerPoller, DenialCache, HA_PROTOCOL, HadoopDaemonCache, JournalPoller,
    NameNodeAddresses, NameservicePoller, PolledJournal, Reader, ServiceProbe, confirmation_time,
    judge_cluster,
};
pub use crate::poll_error::is_access_denied;
pub use crate::refusal::{is_busy, is_busy_message, is_not_active, retry_while_busy};
pub use crate::snapshots::{SNAPSHOT_PREFIX, snapshot_bug_warning};

/// The timeout for a roll, which waits for the namespace lock and for the JournalNodes.
const ROLL_TIMEOUT: Duration = Duration::from_secs(30);

/// Makes an active NameNode start a new segment, as `hdfs dfsadmin -rollEdits` does. The caller
/// must be a superuser. A NameNode that cannot reach a majority of JournalNodes aborts during a
/// roll.
pub async fn roll_edits(namenode: Target, identity: Identity) -> Result<(), ClientError> {
    let client = Client::new(namenode, ClientOptions::new(CLIENT_PROTOCOL, 1, identity));
    let EmptyProto {} =
        retry_while_busy(|| client.call_within(ROLL_TIMEOUT, "rollEdits", &EmptyProto {})).await?;
    Ok(())
}

/// Makes a JournalNode save a copy of its journal, and returns the directory of the copy; `None`
/// for Hadoop's JournalNode.
pub async fn keep_journal(
    node: &JournalNodeClient,
    restore_ms: u64,
) -> Result<Option<String>, ClientError> {
    node.keep_journal(restore_ms).await
}

/// Reports the state of a backup and of its snapshots to a `journalnode`.
pub async fn send_archive_report(
    node: &JournalNodeClient,
    status: &ArchiverStatus,
) -> Result<(), ClientError> {
    // The age of the archive is unknown until the first pass succeeds.
    if status.archive.at_ms == 0 {
        return node.report_archiver_start(status.archive.error.clone().unwrap_or_default()).await;
    }
    node.report_archive(status.clone()).await
}

/// Returns the parts of a `journalnode` that do not work.
pub async fn failed_parts(node: &JournalNodeClient) -> Result<Vec<PartFailure>, ClientError> {
    let report = node.report().await?.unwrap_or_default();
    Ok(report.failed_parts.own)
}

/// Returns a NameNode's safe mode message.
pub async fn safe_mode_text(pages: &NameNodePages) -> Result<String, String> {
    pages.safe_mode_text().await
}

/// Returns a NameNode's release of Hadoop, if its web server responds.
pub async fn software_version(pages: &NameNodePages) -> Option<String> {
    pages.software_version().await
}

/// Returns the last transaction that a NameNode has written or applied.
pub fn last_txid(figures: &NameNodeFigures) -> Option<u64> {
    figures.last_txid
}
