//! The entry points of the cluster simulation. This module is unsupported and may change in any
//! release.

use std::future::pending;
use std::net::SocketAddr;
use std::sync::Arc;

use anyhow::Result;
use clap::{Args, Command, FromArgMatches};
use hadoop_conf::{Configuration, HostPort};
use hadoop_process::tools::ToolExit;
use object_store::ObjectStore;

use crate::backup::archive::{Archiver, ArchiverOptions, Cluster, Restorer, Store};
use crate::fetch::Credentials;
use crate::node::JournalNode;
use crate::restart::{ConfiguredJournal, NameNodes, QuorumProbe, RestartCoordinator, StopCheck};
use crate::settings::daemon_settings::restart_options;
use crate::settings::{node_access, user_access};
use crate::tools::restore::{self, RestoreArgs};
use crate::tools::status::quorums;

pub use crate::quorum::simulated::{SharedConnections, WriterHandle};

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
    let namenodes = NameNodes::new(journal.namenodes.clone(), access.to_namenodes.clone());
    let probe = QuorumProbe::new(conf, journal, &access);
    let check = StopCheck { probe, namenodes, node: node.to_string() };
    let verdict = check.judge().await;
    verdict.problems().iter().for_each(|problem| tracing::info!("{problem}"));
    Ok(verdict.is_ok())
}

/// Runs the passes of `journalnode archive`, and awaits `pause` after each. Returns only an error.
pub async fn archive(
    conf: &Configuration,
    bucket: Arc<dyn ObjectStore>,
    pause: impl AsyncFn(),
) -> Result<()> {
    let quorum = quorums(conf)?.remove(0);
    let cluster = Cluster::new(conf, quorum.nameservice.as_deref(), &quorum.uri)?;
    let options = ArchiverOptions { checked_segments: 8, ..ArchiverOptions::default() };
    let mut archiver = Archiver::new(&cluster, Store::of_client(bucket), options);
    loop {
        if let Err(error) = archiver.copy().await {
            tracing::info!("{error:#}");
        }
        pause().await;
    }
}

/// Returns the problems that `journalnode archive --verify` reports.
pub async fn verify_archive(bucket: Arc<dyn ObjectStore>) -> Result<Vec<String>> {
    Ok(Restorer::open_all(&Store::of_client(bucket)).await?[0].verify().await?.problems)
}

/// Runs `journalnode restore` with `--in-place` or `--abandon` on the host of a NameNode. Without
/// `starts_generation`, the restore leaves the epoch as releases before version 0.1.2 do.
pub async fn restore(
    conf: &Configuration,
    namenode: usize,
    bucket: Arc<dyn ObjectStore>,
    arguments: &str,
    starts_generation: bool,
) -> Result<ToolExit> {
    let words = ["restore", "--from", "bucket"].into_iter().chain(arguments.split_whitespace());
    let matches = RestoreArgs::augment_args(Command::new("restore")).try_get_matches_from(words)?;
    restore::simulate(
        &RestoreArgs::from_arg_matches(&matches)?,
        conf,
        namenode,
        Store::of_client(bucket),
        starts_generation,
    )
    .await
}
