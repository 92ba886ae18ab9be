//! Parses the controller's command line and runs the requested action.

mod arguments;
pub mod watchdog_process;

use std::io::{self, stderr, stdin};
use std::pin::pin;
use std::sync::Arc;

use hadoop_conf::Configuration;
use hadoop_ipc::kerberos::Service;
use hadoop_process::command_line::BUILD;
use tracing::{error, info, warn};

use crate::daemon::{Daemon, Exit, run_watchdog, stop_signal};
use crate::settings::{ControllerSettings, NameNodeSettings, StartFailure};
use crate::zookeeper::{Administration, LockError, LockOwner, Refusals, ZooKeeperLock};

pub use arguments::{Action, Arguments, FormatRequest, USAGE, confirm};
pub(crate) use arguments::{FORMAT, JAVA_ARGUMENTS, format_command};

/// Runs the requested action and returns the exit status. The checks run in the same order as in
/// Hadoop's ZKFC, because the first failure decides the status.
/// `generic_options` are the options from which `conf` was read. The lease watchdog gets them too.
pub async fn run(
    conf: &Configuration,
    arguments: &Arguments,
    generic_options: &[String],
) -> Result<u8, StartFailure> {
    let settings = ControllerSettings::from_conf(conf)?;
    settings.warning().iter().for_each(|warning| warn!("{warning}"));
    let secure = log_in(&settings).await?;
    let lock = ZooKeeperLock::new(&settings.zookeeper)?;
    match arguments.action() {
        Ok(Action::Serve) => {
            serve(conf, settings, secure, lock, Some(generic_options), stop_signal).await
        }
        Ok(Action::Format(request)) => {
            let administration = reach(&settings, &lock).await?;
            log_configuration(conf, &settings);
            let done = format_now(&settings, &administration, request).await;
            administration.close().await;
            done
        }
        Err(usage) => {
            reach(&settings, &lock).await?.close().await;
            Err(usage)
        }
    }
}

/// Runs a controller in a simulation. `stop_signal` installs the signal handlers.
#[cfg(feature = "simulation")]
pub async fn run_simulated<S: Future<Output = crate::daemon::Exit>>(
    conf: &Configuration,
    stop_signal: impl FnOnce() -> S,
) -> Result<u8, StartFailure> {
    let settings = ControllerSettings::from_conf(conf)?;
    let lock = ZooKeeperLock::new(&settings.zookeeper)?;
    serve(conf, settings, None, lock, Some(&[]), || Ok(stop_signal())).await
}

/// Watches the lease of the controller that has this configuration.
pub async fn watch_lease(conf: &Configuration) -> anyhow::Result<()> {
    let settings = ControllerSettings::from_conf(conf)?;
    let secure = log_in(&settings).await?;
    let lock = Arc::new(ZooKeeperLock::new(&settings.zookeeper)?);
    run_watchdog(settings, secure, lock).await
}

async fn log_in(settings: &ControllerSettings) -> Result<Option<Service>, StartFailure> {
    match &settings.kerberos {
        Some(options) => Ok(Some(Service::log_in(options.clone()).await?)),
        None => Ok(None),
    }
}

/// Logs the version and notes about the configuration. Call this only after the last startup step
/// that can fail, so that the first log line of a failed start is the error.
fn log_configuration(conf: &Configuration, settings: &ControllerSettings) {
    let NameNodeSettings { id, service_address, .. } = &settings.local;
    info!("zkfc-rs {BUILD}, configured for NameNode {id} at {service_address}");
    conf.log_warnings();
    settings.changed_default().iter().for_each(|default| info!("{default}"));
}

async fn reach(
    settings: &ControllerSettings,
    lock: &ZooKeeperLock,
) -> Result<Administration, StartFailure> {
    let (lock, refusals) = lock.with_refusals();
    lock.administer().await.map_err(|error| unreachable_at(settings, &error, &refusals))
}

/// Runs the controller. `stop_signal` installs the signal handlers.
pub(crate) async fn serve<S: Future<Output = Exit>>(
    conf: &Configuration,
    settings: ControllerSettings,
    secure: Option<Service>,
    lock: ZooKeeperLock,
    generic_options: Option<&[String]>,
    stop_signal: impl FnOnce() -> io::Result<S>,
) -> Result<u8, StartFailure> {
    let (first, refusals) = lock.with_refusals();
    let opened = ZooKeeperLock::open(&first).await;
    let session = opened.map_err(|error| unreachable_at(&settings, &error, &refusals))?;
    let (settings, lock) = (Arc::new(settings), Arc::new(lock));
    // Install the signal handlers before the port opens, because a script that waits for the port
    // may send a stop signal at once.
    let mut stop = pin!(stop_signal().map_err(|error| StartFailure::Signals(error.to_string()))?);
    let starting = Daemon::start(Arc::clone(&settings), secure, lock, Arc::clone(&session));
    let started = tokio::select! {
        started = starting => started,
        exit = &mut stop => {
            session.close().await;
            return Ok(exit.status());
        }
    };
    let daemon = match started {
        Ok(daemon) => daemon,
        Err(failure) => {
            session.close().await;
            return Err(failure);
        }
    };
    drop(session);
    if let Some(generic_options) = generic_options {
        daemon.attach_watchdog(generic_options);
    }
    log_configuration(conf, &settings);
    Ok(daemon.serve(stop).await.status())
}

async fn format_now(
    settings: &ControllerSettings,
    administration: &Administration,
    request: FormatRequest,
) -> Result<u8, StartFailure> {
    let parent = &settings.zookeeper.parent;
    let outcome = format(administration, request, || confirm_format(parent)).await;
    let outcome = outcome.map_err(|error| failed_at(settings, error))?;
    match outcome {
        FormatOutcome::Formatted => info!("initialized {parent} in ZooKeeper"),
        // Start scripts match on Hadoop's wording "already exists".
        FormatOutcome::Denied => {
            error!("{parent} already exists in ZooKeeper; nothing was changed");
        }
        FormatOutcome::Locked(owner) => error!(
            "nothing was changed: {parent} already exists, and its lock is held by session {}. A \
             controller is running, or it has stopped and its session has not expired yet. Stop \
             all controllers and NameNodes of the nameservice, wait for \
             ha.zookeeper.session-timeout.ms, and try again. To format anyway, specify -force \
             twice; any running controllers will then exit",
            owner.session
        ),
    }
    Ok(outcome.exit_code())
}

/// Prompts on the terminal. Blocking is safe, because no other work is pending and the ZooKeeper
/// session stays alive.
fn confirm_format(parent: &str) -> bool {
    eprintln!(
        "{parent} already exists in ZooKeeper. Formatting deletes the record of which NameNode \
         was active\nlast, so that NameNode will not be fenced. Stop all NameNodes and failover \
         controllers of the\nnameservice before you continue."
    );
    let question = format!("Delete {parent} and all znodes below it?");
    confirm(&question, stdin().lock(), stderr()).unwrap_or_else(|problem| {
        error!("cannot prompt for confirmation: {problem}");
        false
    })
}

fn unreachable_at(
    settings: &ControllerSettings,
    error: &LockError,
    refusals: &Refusals,
) -> StartFailure {
    let quorum = settings.zookeeper.quorum.clone();
    let reason = match refusals.text() {
        none if none.is_empty() => error.to_string(),
        refusals => format!("{error} ({refusals})"),
    };
    match error {
        LockError::ConnectionLoss | LockError::SessionExpired => {
            StartFailure::NoZooKeeper { quorum, reason }
        }
        _ => StartFailure::ZooKeeper { quorum, reason },
    }
}

fn failed_at(settings: &ControllerSettings, error: LockError) -> StartFailure {
    let quorum = settings.zookeeper.quorum.clone();
    StartFailure::ZooKeeper { quorum, reason: error.to_string() }
}

/// The outcome of `-formatZK`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FormatOutcome {
    /// ZooKeeper is prepared.
    Formatted,
    /// ZooKeeper was already formatted, and the operator did not agree to format it again, or
    /// `-nonInteractive` disabled the prompt.
    Denied,
    /// A controller holds the lock, and `-force` was not given twice.
    Locked(LockOwner),
}

impl FormatOutcome {
    /// Returns the exit status of the process, as in Hadoop's ZKFC.
    pub fn exit_code(self) -> u8 {
        match self {
            Self::Formatted => 0,
            Self::Denied | Self::Locked(_) => 2,
        }
    }
}

/// Prepares ZooKeeper for the nameservice (`ZKFailoverController.formatZK`).
///
/// Formatting makes the controller that holds the lock exit, so it requires `-force` twice while
/// the lock is held. `confirm_format` decides whether existing data may be deleted.
pub async fn format(
    administration: &Administration,
    request: FormatRequest,
    confirm_format: impl FnOnce() -> bool,
) -> Result<FormatOutcome, LockError> {
    if administration.session().parent_exists().await? {
        let owner = administration.lock_owner().await?;
        match owner {
            Some(owner) if request.force < 2 => return Ok(FormatOutcome::Locked(owner)),
            _ => {}
        }
        if request.force == 0 && (request.non_interactive || !confirm_format()) {
            return Ok(FormatOutcome::Denied);
        }
        administration.clear().await?;
    }
    administration.create().await?;
    Ok(FormatOutcome::Formatted)
}
