//! The daemon's private settings. The released [`Settings`] cannot gain fields, so newer settings
//! belong here.
//!
//! To add a key, define and parse the key in this file, and describe it in `docs/configuration.md`.

use std::time::Duration;

use hadoop_common::conf::{ConfError, Configuration, TimeUnit};

use super::{Settings, SettingsError};
use crate::restart::{RestartOptions, writer_max_idle};

/// Whether a node that the writer has excluded requests a roll of the edit log.
pub(crate) const REQUEST_ROLL: &str = "dfs.journalnode.restart.request-roll";
/// The maximum time that a shutdown waits for the quorum; 0 for no wait.
const SHUTDOWN_WAIT: &str = "dfs.journalnode.restart.shutdown-wait";
/// Whether a clean shutdown lets the next process resume the in-progress segment.
const RESUME_SEGMENT: &str = "dfs.journalnode.restart.resume-segment";

/// The default wait at shutdown. It must end before the process is killed, which the packaged
/// systemd unit and Kubernetes (by default) do 30 s after the stop signal.
const DEFAULT_SHUTDOWN_WAIT: Duration = Duration::from_secs(20);

/// All settings of the daemon, parsed once at startup.
#[derive(derive_more::Debug, derive_more::Deref)]
pub(crate) struct DaemonSettings {
    #[debug(skip)]
    #[deref]
    pub(super) base: Settings,
    pub(crate) restart: RestartOptions,
}

impl DaemonSettings {
    /// Reads and checks the configuration.
    pub(crate) fn from_conf(conf: &Configuration) -> Result<Self, SettingsError> {
        Ok(Self { base: Settings::read_fields(conf)?, restart: restart_options(conf)? })
    }
}

pub(crate) fn restart_options(conf: &Configuration) -> Result<RestartOptions, ConfError> {
    Ok(RestartOptions {
        resumes_segments: conf.boolean_or(RESUME_SEGMENT, true)?,
        writer_max_idle: writer_max_idle(conf),
        requests_rolls: conf.boolean_or(REQUEST_ROLL, true)?,
        shutdown_wait: conf.duration_or(
            SHUTDOWN_WAIT,
            TimeUnit::Milliseconds,
            DEFAULT_SHUTDOWN_WAIT,
        )?,
    })
}
