//! The entry point of the lease watchdog, which is a second instance of the controller's binary.

use hadoop_conf::{Environment, GenericOptions};

use super::watch_lease;
use crate::self_fencing::watchdog;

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
