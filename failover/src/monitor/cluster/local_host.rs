//! Does on this host what its NameNode must do to start and to take over: reads the directories,
//! and requests a segment from each JournalNode.

use std::io::ErrorKind;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use hadoop_conf::HostPort;
use hadoop_conf::journal_nodes::SharedJournal;
use hadoop_health::model::HostFaults;
use hadoop_ipc::client::Identity;
use hadoop_ipc::net::{has_lookup_failed, resolve};
use hadoop_peers::journal_client::{Caller, JournalNodeClient, test_access};
use hadoop_peers::state::{AccessResult, JournalAccess, Text};
use hadoop_peers::web::{Credentials, HttpClient};
use hadoop_process::task;
use tokio::sync::Mutex;
use tokio::time::timeout;

use super::name_directories::{DirectoryState, NameDirectories};
use crate::namenode::{CallOptions, rpc_target};

/// The timeout for each step. Linux sends a SYN four times in this time, so packet loss does not
/// make a server look unreachable.
const STEP_TIMEOUT: Duration = Duration::from_secs(8);

pub(crate) struct LocalHost {
    nameservice: String,
    identity: Identity,
    http: HttpClient,
    /// The lock limits a hung disk to one blocked thread.
    directories: Arc<Mutex<NameDirectories>>,
}

impl LocalHost {
    pub(crate) fn new(
        nameservice: &str,
        directories: NameDirectories,
        calls: &CallOptions,
        credentials: &Credentials,
    ) -> Self {
        Self {
            nameservice: nameservice.to_owned(),
            identity: calls.to_journalnodes.clone(),
            http: HttpClient::new(STEP_TIMEOUT, credentials),
            directories: Arc::new(Mutex::new(directories)),
        }
    }

    /// Returns the faults of the directories and of the way to the JournalNodes.
    pub(crate) async fn check(
        &self,
        journal: Option<SharedJournal>,
        is_namenode_down: bool,
    ) -> HostFaults {
        let DirectoryState { mut faults, storage_info } =
            self.read_directories(is_namenode_down).await;
        let Some(journal) = journal else { return faults };
        let uri = journal.resolve_apart().await.unwrap_or(journal.written);
        let tests = uri
            .journal_nodes
            .iter()
            .map(|node| self.test_journalnode(node, &uri.journal_id, storage_info.as_deref()));
        (faults.journalnodes, faults.unresolved_name) =
            tokio::join!(join_all(tests), unresolved_name(&uri.journal_nodes));
        let all = faults.journalnodes.len();
        faults.lacks_journalnodes =
            all - faults.with_result(AccessResult::NoRpc).count() <= all / 2;
        faults
    }

    pub(crate) async fn read_directories(&self, is_namenode_down: bool) -> DirectoryState {
        let read = async {
            let mut directories = Arc::clone(&self.directories).lock_owned().await;
            task::spawn_blocking(move || directories.read(is_namenode_down))
                .await
                .unwrap_or_default()
        };
        timeout(STEP_TIMEOUT, read).await.unwrap_or_else(|_| DirectoryState {
            faults: HostFaults { is_disk_silent: true, ..HostFaults::default() },
            storage_info: None,
        })
    }

    async fn test_journalnode(
        &self,
        node: &HostPort,
        journal: &str,
        storage_info: Option<&str>,
    ) -> JournalAccess {
        let client = JournalNodeClient::new(
            rpc_target(node),
            journal,
            Some(self.nameservice.clone()),
            (Caller::NameNode, self.identity.clone()),
            STEP_TIMEOUT,
        );
        test_access(&client, &self.http, storage_info, STEP_TIMEOUT).await
    }
}

async fn unresolved_name(nodes: &[HostPort]) -> Option<Text> {
    let lookups = join_all(nodes.iter().map(|node| resolve(&node.host, node.port)));
    let missing = timeout(STEP_TIMEOUT, lookups).await.ok()?.iter().zip(nodes).position(
        |(lookup, node)| {
            lookup.as_ref().is_err_and(|error| error.kind() == ErrorKind::NotFound)
                || has_lookup_failed(&node.host)
        },
    )?;
    Some(nodes[missing].host.as_str().into())
}
