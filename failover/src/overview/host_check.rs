//! Looks for faults that would prevent a takeover, and that other hosts cannot see.

use std::io::ErrorKind;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use futures_util::StreamExt;
use futures_util::future::join_all;
use futures_util::stream::FuturesUnordered;
use hadoop_common::conf::HostPort;
use hadoop_common::internal::cluster::{HostFaults, Text};
use hadoop_common::internal::keys::NAMENODE_NAME_DIR;
use hadoop_common::internal::{storage_directories, task};
use hadoop_common::journal_nodes::SharedJournal;
use hadoop_ipc::net::{connect_within, resolve};
use tokio::sync::Mutex;
use tokio::time::timeout;

use crate::daemon_settings::DaemonSettings;
use crate::http::ControllerStatus;
use crate::settings::SiteFiles;
use crate::types::{Health, ServiceState};

/// A check that takes longer finds nothing. An overview page waits 2 s for the whole report.
const CHECK_TIMEOUT: Duration = Duration::from_millis(1500);

/// Long enough for one retransmission of a lost SYN.
const CONNECT_TIMEOUT: Duration = Duration::from_millis(1200);

pub(super) struct HostCheck {
    journal: Option<SharedJournal>,
    /// The lock limits a hung disk to one blocked thread.
    storage: Arc<Mutex<Storage>>,
}

struct Storage {
    directories: Vec<PathBuf>,
    /// Whether a namespace has been seen. A controller in a container may never see the directories.
    was_formatted: bool,
}

impl HostCheck {
    pub(super) fn new(settings: &DaemonSettings) -> Self {
        let (conf, journal) = (&settings.conf, settings.journal.clone());
        let directories = storage_directories(conf, NAMENODE_NAME_DIR).unwrap_or_default();
        let storage = Arc::new(Mutex::new(Storage { directories, was_formatted: false }));
        if crate::simulation::host().is_none() {
            task::spawn(lacks_namespace(Arc::clone(&storage), false));
        }
        Self { journal: journal.map(|uri| SharedJournal::new(conf, uri)), storage }
    }

    pub(super) async fn run(
        &self,
        status: &ControllerStatus,
        site_files: &SiteFiles,
    ) -> HostFaults {
        let is_down = status.health == Health::NotResponding;
        if status.reported_state == Some(ServiceState::Active) && !is_down {
            return HostFaults::default();
        }
        let network = async {
            let mut journal = self.journal.clone()?;
            journal.written = site_files.moved_journal().await.unwrap_or(journal.written);
            let nodes = journal.resolve_apart().await.ok()?.journal_nodes;
            Some(tokio::join!(lacks_majority(&nodes), unresolved_name(&nodes)))
        };
        let storage = lacks_namespace(Arc::clone(&self.storage), is_down);
        let (network, storage) =
            tokio::join!(timeout(CHECK_TIMEOUT, network), timeout(CHECK_TIMEOUT, storage));
        let (lacks_journalnodes, unresolved_name) = network.ok().flatten().unwrap_or_default();
        let has_session =
            status.session.as_ref().is_some_and(|session| session.lease_remaining_seconds > 0.0);
        HostFaults {
            lacks_zookeeper: status.in_election && !has_session,
            lacks_journalnodes,
            unresolved_name,
            lacks_namespace: storage == Ok(true),
        }
    }
}

/// Whether the namespace has disappeared, or a NameNode that is down has only empty directories.
async fn lacks_namespace(storage: Arc<Mutex<Storage>>, is_down: bool) -> bool {
    let mut storage = storage.lock_owned().await;
    let check = task::spawn_blocking(move || {
        let versions =
            storage.directories.iter().map(|path| path.join("current/VERSION").try_exists().ok());
        let versions: Vec<_> = versions.collect();
        storage.was_formatted |= versions.contains(&Some(true));
        let is_visible = storage.was_formatted
            || is_down && storage.directories.iter().any(|path| path.is_dir());
        is_visible && versions.iter().all(|exists| *exists == Some(false))
    });
    check.await.unwrap_or_default()
}

async fn lacks_majority(nodes: &[HostPort]) -> bool {
    let attempts: FuturesUnordered<_> =
        nodes.iter().map(|node| connect_within(CONNECT_TIMEOUT, &node.host, node.port)).collect();
    let needed = nodes.len() / 2 + 1;
    attempts.filter(|attempt| std::future::ready(attempt.is_ok())).take(needed).count().await
        < needed
}

async fn unresolved_name(nodes: &[HostPort]) -> Option<Text> {
    let lookups = join_all(nodes.iter().map(|node| resolve(&node.host, node.port))).await;
    let missing = lookups.iter().position(|lookup| {
        lookup.as_ref().is_err_and(|error| error.kind() == ErrorKind::NotFound)
    })?;
    Some(nodes[missing].host.as_str().into())
}
