//! The entry points of the cluster simulation. This module is unsupported and may change in any
//! release.

use std::future::pending;
use std::net::SocketAddr;
use std::sync::Arc;

use anyhow::Result;
use hadoop_common::conf::{Configuration, HostPort};

use crate::fetch::Credentials;
use crate::node::JournalNode;
use crate::restart::{ConfiguredJournal, NameNodes, QuorumProbe, RestartCoordinator, StopCheck};
use crate::settings::{node_access, restart_options, user_access};

pub use crate::quorum::writer::WriterHandle;

/// Keeps a node in sync until `signal` completes, and then shuts the node down as the daemon does.
pub async fn coordinate_restarts(
    conf: &Configuration,
    (node, address): (Arc<JournalNode>, SocketAddr),
    signal: impl Future<Output = ()>,
    stop_servers: impl Future<Output = ()>,
) -> Result<()> {
    let (access, user) = node_access(conf, &Credentials::default(), None)?;
    let own = (Arc::clone(&node), address);
    let restarts = RestartCoordinator::new(conf, own, (&access, user), restart_options(conf)?);
    tokio::select! {
        _ = async { tokio::join!(restarts.keep_in_sync(false), pending::<()>()) } => {}
        () = signal => {}
    }
    restarts.await_safe_shutdown(pending()).await;
    node.stop_fetching();
    stop_servers.await;
    restarts.close_journals().await;
    Ok(())
}

/// Returns the verdict of `journalnode ok-to-stop` for the first journal.
pub async fn is_ok_to_stop(conf: &Configuration, node: HostPort) -> Result<bool> {
    let (journal, access) = (ConfiguredJournal::all(conf)?.remove(0), user_access(conf)?);
    let namenodes = NameNodes::new(journal.namenodes.clone(), access.to_namenodes.clone());
    let probe = QuorumProbe::new(conf, journal, &access);
    Ok(StopCheck { probe, namenodes, node: node.to_string() }.judge().await.is_ok())
}
