//! The entry points of the cluster simulation.

use std::future::pending;
use std::net::SocketAddr;
use std::sync::Arc;

use anyhow::Result;
use hadoop_conf::{Configuration, HostPort};
use hadoop_health::stop::StopCheck;
use hadoop_peers::configured::ConfiguredJournal;
use hadoop_peers::restart::QuorumProbe;
use hadoop_peers::web::Credentials;

use crate::node::JournalNode;
use crate::restart::RestartCoordinator;
use crate::settings::restarts::restart_options;
use crate::settings::{node_access, user_access};

/// Keeps a node in sync until `signal` completes, and then shuts the node down as the daemon does.
pub async fn coordinate_restarts(
    conf: &Configuration,
    node: Arc<JournalNode>,
    address: SocketAddr,
    signal: impl Future<Output = ()>,
    stop_servers: impl Future<Output = ()>,
) -> Result<()> {
    let (access, user) = node_access(conf, &Credentials::default(), None)?;
    let options = restart_options(conf)?;
    let restarts =
        RestartCoordinator::new(conf, Arc::clone(&node), address, &access, user, options);
    tokio::select! {
        _ = async { tokio::join!(restarts.keep_in_sync(), pending::<()>()) } => {}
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
    let journal = ConfiguredJournal::all(conf)?.remove(0);
    let access = user_access(conf)?;
    let probe = QuorumProbe::new(conf, journal, &access);
    let check = StopCheck::new(probe, &node, &access);
    let verdict = check.judge().await;
    verdict.problems().iter().for_each(|problem| tracing::info!("{problem}"));
    Ok(verdict.is_ok())
}
