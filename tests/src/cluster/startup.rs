//! The steps that start a cluster, and the waits that tell when a step is complete.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Error, Result, ensure};

use crate::process::{explain_with_log, wait_until};

/// What the steps need from a cluster that has been built. Indices count from 0, in the order of
/// the builder's kinds.
pub(super) trait Backend {
    /// The timeout for a failover on a busy machine, including all of Hadoop's retries.
    const FAILOVER_TIMEOUT: Duration;

    fn journalnode_count(&self) -> usize;

    fn controller_count(&self) -> usize;

    /// Starts a JournalNode without waiting.
    fn spawn_journalnode(&mut self, index: usize) -> Result<()>;

    fn await_journalnode_serving(&mut self, index: usize) -> Result<()>;

    /// Runs `hdfs namenode <args>` for nn1, and fails unless the command succeeds.
    fn run_first_namenode(&self, args: &[&str]) -> Result<()>;

    /// Runs the controller of nn1 with arguments, and fails unless the command succeeds.
    fn run_first_controller(&self, args: &[&str]) -> Result<()>;

    /// Returns the HA state of the NameNode with this ID, such as `active`.
    fn state_of(&self, id: &str) -> Result<String>;

    /// Returns the log files of the controllers.
    fn controller_logs(&self) -> Vec<PathBuf>;
}

/// Returns the ID of the NameNode with this index.
pub(super) fn namenode_id(index: usize) -> String {
    format!("nn{}", index + 1)
}

/// Starts all JournalNodes at once, and waits until they serve.
pub(super) fn start_journalnodes(cluster: &mut impl Backend) -> Result<()> {
    let mut indices = 0..cluster.journalnode_count();
    indices.clone().try_for_each(|index| cluster.spawn_journalnode(index))?;
    indices.try_for_each(|index| cluster.await_journalnode_serving(index))
}

/// Starts the JournalNodes, and formats their journal and the name directory of nn1.
pub(super) fn format_namespace(cluster: &mut impl Backend) -> Result<()> {
    start_journalnodes(cluster)?;
    cluster.run_first_namenode(&["-format", "-nonInteractive"])
}

/// Runs `-formatZK` with additional arguments.
pub(super) fn format_zookeeper(cluster: &impl Backend, args: &[&str]) -> Result<()> {
    cluster.run_first_controller(&[&["-formatZK", "-nonInteractive"], args].concat())
}

/// Makes nn1 active and all other NameNodes standby. `start` starts the controller with the given
/// index, and its NameNode if necessary. nn1 wins because no other controller runs until it is
/// active.
pub(super) fn elect_first_namenode<B: Backend>(
    cluster: &mut B,
    start: impl Fn(&mut B, usize) -> Result<()>,
) -> Result<()> {
    (0..cluster.controller_count()).try_for_each(|index| {
        start(cluster, index)?;
        await_state(cluster, &namenode_id(index), if index == 0 { "active" } else { "standby" })
    })
}

/// Waits until the NameNode with this ID is in the given HA state.
pub(super) fn await_state(cluster: &impl Backend, id: &str, wanted: &str) -> Result<()> {
    await_controllers(cluster, &format!("{id} to be {wanted}"), || {
        let state = cluster.state_of(id)?;
        // The output of `haadmin` can also contain log lines.
        ensure!(state.contains(wanted), "{id} is {state}");
        Ok(())
    })
}

/// Waits until a controller's log contains `text`.
pub(super) fn await_logged(cluster: &impl Backend, log: &Path, text: &str) -> Result<()> {
    await_controllers(cluster, &format!("\"{text}\" in {}", log.display()), || {
        ensure!(fs::read_to_string(log)?.contains(text), "the log does not contain the text");
        Ok(())
    })
}

/// Waits until `check` succeeds. After a timeout, the error quotes the controllers' logs.
pub(super) fn await_controllers<B: Backend>(
    cluster: &B,
    what: &str,
    check: impl Fn() -> Result<()>,
) -> Result<()> {
    let explain = |error: Error| {
        cluster.controller_logs().iter().fold(error, |error, log| explain_with_log(error, log))
    };
    wait_until(what, B::FAILOVER_TIMEOUT, || check().map(Some)).map_err(explain)
}
