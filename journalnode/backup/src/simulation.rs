//! The entry points of the archive simulation.

use std::sync::Arc;

use anyhow::Result;
use clap::{Args, Command, FromArgMatches};
use hadoop_conf::Configuration;
use hadoop_process::tools::ToolExit;
use journalnode_client::quorums::quorums;
use object_store::ObjectStore;

use crate::archive::{Archiver, ArchiverOptions, Cluster, Restorer, Store};
use crate::commands::restore::{self, RestoreArgs};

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
            tracing::info!(target: crate::LOG_TARGET, "{error:#}");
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
