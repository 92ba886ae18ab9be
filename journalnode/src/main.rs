//! `journalnode`: a drop-in replacement for `hdfs journalnode`.

use std::ffi::OsString;
use std::process::ExitCode;
use std::sync::Arc;
use std::time::Duration;

use hadoop_conf::{ConfError, Environment, GenericOptions};
use hadoop_process::daemon::{BackgroundLog, survive_hang_up, survive_stray_signals};
use hadoop_process::logging::LogFormat;
use journalnode::daemon::{
    Daemon, Exit, HandOverRequests, Predecessor, Program, raise_descriptor_limit, stop_signal,
};
use journalnode::logging::LogLevels;
use journalnode::tools::Tools;
use tracing::{error, warn};

/// The environment variable that selects the log format.
const LOG_FORMAT: &str = "JOURNALNODE_LOG_FORMAT";
/// Time limit for background work after the daemon has stopped.
const RUNTIME_SHUTDOWN_TIMEOUT: Duration = Duration::from_millis(500);

fn main() -> ExitCode {
    let arguments: Vec<OsString> = std::env::args_os().skip(1).collect();
    if Tools::accepts(&arguments) {
        return Tools::of(std::env::args_os()).run().into();
    }
    shared_heaps::limit_malloc_arenas();
    let format = LogFormat::of_process(LOG_FORMAT);
    let _log = BackgroundLog::start(format);
    let exit = LogLevels::install(format)
        .map_err(|failure| eprintln!("cannot start logging: {failure}"))
        .and_then(|logging| {
            run(&arguments, logging).map_err(|failure| error!("failed to start: {failure}"))
        });
    ExitCode::from(exit.unwrap_or(Exit::StartFailed).status())
}

fn run(arguments: &[OsString], logging: Arc<LogLevels>) -> anyhow::Result<Exit> {
    raise_descriptor_limit();
    survive_stray_signals();
    let program = Program::of_process()?;
    // The configuration comes first. Dropping the predecessor closes its channel, and the old
    // process would then kill this process before the error has reached the log.
    let conf = parse(arguments)?.read(Environment::of_process())?;
    let predecessor = Predecessor::of_process()?;
    if predecessor.is_some() {
        // After a hand-over, the daemon is no longer in the foreground of a terminal.
        survive_hang_up();
    }
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .thread_name("journalnode")
        .enable_all()
        .build()?;
    let exit = runtime.block_on(async {
        let requests = HandOverRequests::listen()?;
        let read = conf.clone();
        let started = match predecessor {
            None => Daemon::start(conf, logging).await,
            Some(predecessor) => Daemon::succeed(conf, logging, predecessor).await,
        };
        let daemon = started.map_err(|error| anyhow::Error::msg(error.explain(&read)))?;
        drop(read);
        let stop = stop_signal()?;
        Ok(daemon.replaceable(program, requests).serve(stop).await)
    });
    // A hanging disk must not delay the exit indefinitely.
    runtime.shutdown_timeout(RUNTIME_SHUTDOWN_TIMEOUT);
    exit
}

/// Parses Hadoop's generic options. Like Hadoop's JournalNode, ignores everything from the first
/// unknown argument onwards.
fn parse(arguments: &[OsString]) -> Result<GenericOptions, ConfError> {
    let mut arguments =
        arguments.iter().map(|argument| argument.to_string_lossy().into_owned()).peekable();
    // Unlike Hadoop's JournalNode, every release of this program has accepted options after a
    // leading `--`.
    arguments.next_if(|first| first == "--");
    let options = GenericOptions::parse(arguments)?;
    if let Some(first) = options.remaining.first() {
        warn!(
            "ignoring the unknown argument {first:?} and all arguments after it, as Hadoop's \
             JournalNode does"
        );
    }
    Ok(options)
}
