use std::time::Duration;

use hadoop_ipc::client::{ClientOptions, Target};
use journalnode_log::types::{JournalId, LayoutVersion, StorageInfo, TxId};
use journalnode_test_support::quorum::{
    NamespaceInfo, QuorumAdmin, QuorumOptions, QuorumReader, Timeouts,
};
use tokio::time::sleep;

use super::Host;
use crate::history::History;

/// The interval at which a standby polls for new edits.
const TAIL_INTERVAL: Duration = Duration::from_millis(300);

/// A standby: reads committed edits and records them.
pub(crate) async fn tail(history: History) -> turmoil::Result {
    let reader = QuorumReader::new(&journal()?, &targets(), &namespace(), options());
    let mut since = TxId(1);
    loop {
        sleep(TAIL_INTERVAL).await;
        let Ok(edits) = reader.committed_edits(since).await else { continue };
        let Some(last) = edits.last() else { continue };
        history.note(&format!("reader read {since}-{last}"));
        for (txid, bytes) in edits.ops() {
            history.read(txid, bytes);
        }
        since = last.next();
    }
}

/// Formats the journal on every node.
pub(crate) async fn format() -> turmoil::Result {
    let admin = QuorumAdmin::new(&journal()?, &targets(), &namespace(), options());
    Ok(admin.format_all(false).await?)
}

/// The number of JournalNodes.
pub(crate) const NODES: usize = 3;

/// The ID of the journal that the nodes store.
pub(crate) const JOURNAL: &str = "j";

/// The journal's directory on every simulated disk. The parent directory must also exist on the
/// real machine, because its existence is checked.
pub(crate) const ROOT: &str = "/tmp/j";

pub(crate) const RPC_PORT: u16 = 8485;

pub(crate) const HTTP_PORT: u16 = 8480;

pub(crate) fn journal() -> Result<JournalId, journalnode_log::types::BadJournalId> {
    JournalId::new(JOURNAL)
}

pub(crate) fn targets() -> Vec<Target> {
    let target = |index| Target::new(Host::Node(index).address().to_string(), RPC_PORT);
    (0..NODES).map(target).collect()
}

pub(crate) fn namespace() -> NamespaceInfo {
    NamespaceInfo::of_storage(StorageInfo {
        layout_version: LayoutVersion::CURRENT,
        namespace_id: 1907,
        cluster_id: "CID-simulated".to_owned(),
        c_time: 0,
    })
}

/// Returns Hadoop's timeouts, all scaled down, because simulated time costs real time.
pub(super) fn options() -> QuorumOptions {
    let (slow, fast) = (Duration::from_secs(4), Duration::from_secs(1));
    let defaults = QuorumOptions::default();
    QuorumOptions {
        identity: Some("hdfs".to_owned()).into(),
        timeouts: Timeouts {
            journal_state: slow,
            new_epoch: slow,
            prepare_recovery: slow,
            accept_recovery: slow,
            start_segment: fast,
            write: fast,
            finalize: slow,
            read: fast,
            administration: slow,
            http_open: fast,
            http_read: fast,
        },
        queued_edits_limit_bytes: 64 * 1024,
        max_txns_per_read: 50,
        connect_retries: 2,
        connect_retry_interval: Duration::from_millis(100),
        client: ClientOptions {
            connect_timeout: Duration::from_millis(500),
            call_timeout: slow,
            ping_interval: Duration::from_secs(2),
            max_idle: Duration::from_secs(1),
            ..defaults.client
        },
        ..defaults
    }
}
