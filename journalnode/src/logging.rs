//! Logging, with levels that can be changed at runtime.

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use hadoop_process::daemon::LogOutput;
use hadoop_process::logging::{LogFormat, OneLine};
use hadoop_process::tools::terminal::has_colours;
use parking_lot::Mutex;
use thiserror::Error;
use tracing::{Event, Level, Subscriber};
use tracing_subscriber::filter::{LevelFilter, Targets};
use tracing_subscriber::layer::{Context, SubscriberExt};
use tracing_subscriber::util::SubscriberInitExt;
use tracing_subscriber::{Layer, Registry, reload};

/// The maximum number of loggers with their own level. The limit is needed because remote clients
/// supply the logger names.
const MAX_LOGGERS: usize = 256;

/// Libraries whose log level is restricted because they log every retry or every connection that a
/// Java client closes. This crate logs real failures itself.
const NOISY: [(&str, LevelFilter); 2] =
    [("rustls", LevelFilter::ERROR), ("object_store::client::retry", LevelFilter::WARN)];

/// The number of messages that this process has logged at each level.
pub(crate) static LOG_COUNTS: LogCounts =
    LogCounts { error: AtomicU64::new(0), warn: AtomicU64::new(0), info: AtomicU64::new(0) };

pub(crate) struct LogCounts {
    pub(crate) error: AtomicU64,
    pub(crate) warn: AtomicU64,
    pub(crate) info: AtomicU64,
}

impl<S: Subscriber> Layer<S> for &'static LogCounts {
    fn on_event(&self, event: &Event<'_>, _: Context<'_, S>) {
        let counter = match *event.metadata().level() {
            Level::ERROR => &self.error,
            Level::WARN => &self.warn,
            Level::INFO => &self.info,
            _ => return,
        };
        counter.fetch_add(1, Ordering::Relaxed);
    }
}

/// Log levels by logger name, which can be changed at runtime.
#[derive(Debug, Default)]
pub struct LogLevels {
    levels: Mutex<Levels>,
    active: Option<reload::Handle<Targets, Registry>>,
}

#[derive(Debug)]
struct Levels {
    base: Targets,
    root: Option<LevelFilter>,
    by_target: BTreeMap<String, LevelFilter>,
}

/// An error in the setup of logging.
#[derive(Debug, Error)]
pub enum LoggingError {
    /// Another subscriber is already installed in this process.
    #[error("logging is already initialized: {0}")]
    Installed(#[from] tracing_subscriber::util::TryInitError),
    /// Logger names are never removed, so their number is limited.
    #[error("cannot set levels for more than {MAX_LOGGERS} loggers")]
    TooMany,
    /// The subscriber was dropped because the process is exiting.
    #[error("cannot change the log level: {0}")]
    Reload(#[from] reload::Error),
}

impl Default for Levels {
    fn default() -> Self {
        let info = Targets::new().with_default(LevelFilter::INFO);
        let base = info.with_targets(NOISY);
        Self { base, root: None, by_target: BTreeMap::new() }
    }
}

impl LogLevels {
    /// Starts logging to stderr. The level is `info` unless `RUST_LOG` sets other levels, such as
    /// `info,journalnode::rpc=debug`.
    pub fn install(format: LogFormat) -> Result<Arc<Self>, LoggingError> {
        let wanted = std::env::var("RUST_LOG").ok();
        let parsed = wanted.as_deref().map(str::parse::<Targets>);
        let base = match &parsed {
            Some(Ok(targets)) => targets.clone(),
            _ => Levels::default().base,
        };
        let (filter, handle) = reload::Layer::new(base.clone());
        let colours = format == LogFormat::Text && has_colours(&io::stderr());
        let lines =
            tracing_subscriber::fmt::layer().with_writer(move || OneLine::new(LogOutput, colours));
        let lines = match format {
            LogFormat::Text => lines.with_ansi(colours).boxed(),
            LogFormat::Json => lines.json().flatten_event(true).boxed(),
        };
        tracing_subscriber::registry().with(filter).with(lines).with(&LOG_COUNTS).try_init()?;
        if let Some(Err(error)) = parsed {
            tracing::warn!("cannot parse RUST_LOG; logging at level info: {error}");
        }
        let levels = Mutex::new(Levels { base, ..Levels::default() });
        Ok(Arc::new(Self { levels, active: Some(handle) }))
    }

    /// Returns the effective level of a logger, given a Hadoop class name or a module path.
    pub fn effective(&self, logger: &str) -> LevelName {
        let levels = self.levels.lock();
        // No module has this name, so the lookup returns the default level.
        let target = target_of(logger).unwrap_or("\u{0}");
        LevelName(levels.effective(target))
    }

    /// Sets the level of a logger and its descendants.
    pub fn set(&self, logger: &str, level: LevelName) -> Result<(), LoggingError> {
        let mut levels = self.levels.lock();
        match target_of(logger) {
            None => levels.root = Some(level.0),
            Some(target) => {
                let known = levels.by_target.contains_key(target);
                if !known && levels.by_target.len() >= MAX_LOGGERS {
                    return Err(LoggingError::TooMany);
                }
                levels.by_target.insert(target.to_owned(), level.0);
            }
        }
        match &self.active {
            Some(active) => Ok(active.reload(levels.targets())?),
            None => Ok(()),
        }
    }
}

impl Levels {
    fn targets(&self) -> Targets {
        let mut targets = self.base.clone();
        if let Some(root) = self.root {
            targets = targets.with_default(root);
        }
        targets.with_targets(self.by_target.clone())
    }

    fn effective(&self, target: &str) -> LevelFilter {
        let targets = self.targets();
        [Level::TRACE, Level::DEBUG, Level::INFO, Level::WARN, Level::ERROR]
            .into_iter()
            .find(|level| targets.would_enable(target, level))
            .map_or(LevelFilter::OFF, LevelFilter::from_level)
    }
}

/// A log level under its log4j name, as used by `hadoop daemonlog`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, derive_more::Display)]
#[display("{}", _0.to_string().to_ascii_uppercase())]
pub struct LevelName(pub LevelFilter);

impl LevelName {
    /// Parses a level name, ignoring case. `tracing` lacks `FATAL` and `ALL`, so they map to the
    /// nearest level.
    pub fn parse(name: &str) -> Option<Self> {
        let level = match name.to_ascii_uppercase().as_str() {
            "OFF" => LevelFilter::OFF,
            "FATAL" | "ERROR" => LevelFilter::ERROR,
            "WARN" => LevelFilter::WARN,
            "INFO" => LevelFilter::INFO,
            "DEBUG" => LevelFilter::DEBUG,
            "TRACE" | "ALL" => LevelFilter::TRACE,
            _ => return None,
        };
        Some(Self(level))
    }
}

/// Maps Hadoop's loggers to the equivalent modules. The first match wins, and a name also matches
/// its descendants.
const LOGGERS: [(&str, &str); 15] = [
    ("org.apache.hadoop.hdfs.qjournal.server.JournalNodeRpcServer", "journalnode::rpc"),
    ("org.apache.hadoop.hdfs.qjournal.server.JournalNodeHttpServer", "journalnode::http"),
    ("org.apache.hadoop.hdfs.qjournal.server.GetJournalEditServlet", "journalnode::http"),
    ("org.apache.hadoop.hdfs.qjournal.server.JournalNodeSyncer", "journalnode::sync"),
    ("org.apache.hadoop.hdfs.qjournal.server.JournalNode", "journalnode::node"),
    (
        "org.apache.hadoop.hdfs.qjournal.server.JournaledEditsCache",
        "journalnode_log::engine::cache",
    ),
    ("org.apache.hadoop.hdfs.qjournal.server.JNStorage", "journalnode_log::storage"),
    ("org.apache.hadoop.hdfs.qjournal.server.Journal", "journalnode::journal"),
    ("org.apache.hadoop.hdfs.qjournal", "journalnode"),
    ("org.apache.hadoop.hdfs.server.common", "journalnode_log::storage"),
    ("org.apache.hadoop.hdfs.server.namenode.TransferFsImage", "journalnode_client::fetch"),
    ("org.apache.hadoop.http", "journalnode::http"),
    ("org.apache.hadoop.conf", "hadoop_conf"),
    ("org.apache.hadoop.ipc", "hadoop_ipc"),
    ("org.apache.hadoop.security", "hadoop_security"),
];

/// Logger names that refer to all loggers.
const ROOTS: [&str; 5] = ["", "root", "org", "org.apache", "org.apache.hadoop"];

/// Returns the module for a logger name, or `None` for the root logger. A name that does not belong
/// to Hadoop is treated as a module path.
fn target_of(logger: &str) -> Option<&str> {
    if ROOTS.contains(&logger) {
        return None;
    }
    let known = LOGGERS.iter().find(|(name, _)| is_within(logger, name));
    Some(known.map_or(logger, |(_, target)| target))
}

fn is_within(logger: &str, name: &str) -> bool {
    logger.strip_prefix(name).is_some_and(|rest| rest.is_empty() || rest.starts_with(['.', '$']))
}

#[cfg(test)]
mod tests {
    use super::*;

    const JOURNAL: &str = "org.apache.hadoop.hdfs.qjournal.server.Journal";

    fn set(levels: &LogLevels, logger: &str, level: &str) {
        levels.set(logger, LevelName::parse(level).unwrap()).unwrap();
    }

    #[test]
    fn jn_131_level_set_for_a_hadoop_logger_applies_to_the_matching_module() {
        let levels = LogLevels::default();
        assert_eq!(levels.effective(JOURNAL).to_string(), "INFO");
        set(&levels, JOURNAL, "debug");
        assert_eq!(levels.effective("journalnode::journal").to_string(), "DEBUG");
        assert_eq!(levels.effective("journalnode::rpc").to_string(), "INFO");
    }

    #[test]
    fn object_store_retries_are_not_logged() {
        let levels = LogLevels::default();
        assert_eq!(levels.effective("object_store::client::retry").to_string(), "WARN");
        assert_eq!(levels.effective("journalnode::backup::service").to_string(), "INFO");
    }

    #[test]
    fn root_level_applies_to_loggers_without_their_own_level() {
        let levels = LogLevels::default();
        set(&levels, JOURNAL, "trace");
        set(&levels, "root", "error");
        assert_eq!(levels.effective("hadoop_ipc").to_string(), "ERROR");
        assert_eq!(levels.effective("root").to_string(), "ERROR");
        assert_eq!(levels.effective(JOURNAL).to_string(), "TRACE");
    }

    #[test]
    fn logger_names_from_requests_do_not_accumulate() {
        let levels = LogLevels::default();
        let set = |index: usize| levels.set(&format!("x{index}"), LevelName(LevelFilter::INFO));
        assert!((0..MAX_LOGGERS).all(|index| set(index).is_ok()));
        assert!(matches!(set(MAX_LOGGERS), Err(LoggingError::TooMany)));
        assert!(set(0).is_ok());
    }

    #[test]
    fn log4j_names_are_read_in_any_case() {
        let read = |name| LevelName::parse(name).map(|level| level.to_string());
        assert_eq!(read("debug").as_deref(), Some("DEBUG"));
        assert_eq!(read("FATAL").as_deref(), Some("ERROR"));
        assert_eq!(read("All").as_deref(), Some("TRACE"));
        assert_eq!(read("verbose"), None);
    }

    #[test]
    fn hadoop_logger_names_map_to_modules() {
        let server = "org.apache.hadoop.hdfs.qjournal.server";
        assert_eq!(target_of(&format!("{server}.Journal")), Some("journalnode::journal"));
        assert_eq!(target_of(&format!("{server}.JournalNode")), Some("journalnode::node"));
        assert_eq!(target_of(server), Some("journalnode"));
        assert_eq!(target_of("org.apache.hadoop.ipc.Server"), Some("hadoop_ipc"));
    }

    #[test]
    fn root_logger_maps_to_all_targets_and_other_names_are_unchanged() {
        assert_eq!(target_of("root"), None);
        assert_eq!(target_of("org.apache.hadoop"), None);
        assert_eq!(target_of("journalnode::rpc"), Some("journalnode::rpc"));
    }
}
