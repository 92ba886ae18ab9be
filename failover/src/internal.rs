//! Items that the `zkfc-rs` binary and the tests need beyond the public API. This module is
//! unsupported and may change in any release.

use hadoop_common::conf::{Configuration, Environment, GenericOptions};

use crate::cli::{Arguments, run_with, watch_lease};
use crate::fence::{FenceTarget, PreparedLogin};
use crate::self_fencing::watchdog;
use crate::settings::StartFailure;
use crate::tools::doctor::clients;

pub use crate::simulation::{ControllerEvent, SimulatedHost, SimulatedLogin, SimulatedProcess};

/// Like [`crate::cli::run`], but also lets the controller start a second instance of this binary as
/// its lease watchdog. `generic_options` are the options from which `conf` was read.
pub async fn run(
    conf: &Configuration,
    arguments: &Arguments,
    generic_options: &[String],
) -> Result<u8, StartFailure> {
    run_with(conf, arguments, Some(generic_options)).await
}

/// Returns the settings that `zkfc-rs doctor` recommends for clients of a Hadoop version, or `None`
/// if the version cannot be parsed.
pub fn recommended_client_settings(version: &str) -> Option<Vec<(&'static str, String)>> {
    clients::recommended_settings(version)
}

/// Waits for a response through an SSH login. Returns false if the connection is closed.
pub async fn ping_login(login: &mut PreparedLogin) -> bool {
    login.ping().await
}

/// Whether the target shows through an SSH login that the NameNode's port is free.
pub async fn login_shows_free_port(login: &PreparedLogin, target: &FenceTarget) -> bool {
    login.shows_free_port(target).await
}

/// Whether a controller has started this process as its lease watchdog.
pub fn is_watchdog() -> bool {
    std::env::args_os().next().is_some_and(|name| name == watchdog::PROGRAM_NAME)
}

/// Runs this process as a lease watchdog.
pub fn run_watchdog() -> anyhow::Result<()> {
    watch_lease_of_parent().inspect_err(|error| watchdog::send_start_message(&error.to_string()))
}

fn watch_lease_of_parent() -> anyhow::Result<()> {
    let options = GenericOptions::parse(watchdog::generic_options())?;
    let conf = options.read(Environment::of_process())?;
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let result = runtime.block_on(watch_lease(&conf));
    // A DNS lookup that hangs must not keep the process alive.
    runtime.shutdown_background();
    result
}

/// The entry points of the simulated processes.
#[cfg(feature = "simulation")]
pub mod simulated {
    use hadoop_common::conf::Configuration;

    use crate::cli;
    use crate::coordination::zookeeper::ZooKeeperLock;
    use crate::daemon::Exit;
    use crate::settings::{ControllerSettings, StartFailure};

    pub use crate::simulation::install_host;

    /// Runs a controller, and returns its exit status. `stop_signal` installs the signal handlers.
    pub async fn run_controller<S: Future<Output = Exit>>(
        conf: &Configuration,
        stop_signal: impl FnOnce() -> S,
    ) -> Result<u8, StartFailure> {
        let settings = ControllerSettings::from_conf(conf)?;
        let lock = ZooKeeperLock::new(&settings.zookeeper)?;
        cli::serve(conf, settings, None, lock, Some(&[]), || Ok(stop_signal())).await
    }

    /// Runs a lease watchdog.
    pub async fn run_watchdog(conf: &Configuration) -> anyhow::Result<()> {
        cli::watch_lease(conf).await
    }
}
