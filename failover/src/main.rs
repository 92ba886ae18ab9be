//! `zkfc-rs`, the replacement for `hdfs zkfc`.

use std::process::ExitCode;

use failover::cli::watchdog_process::{is_watchdog, run_watchdog};
use failover::cli::{Action, Arguments, USAGE, run};
use failover::logging::install;
use failover::settings::StartFailure;
use failover::tools::Tools;
use hadoop_conf::{Environment, GenericOptions};
use hadoop_process::daemon::{
    BackgroundLog, raise_descriptor_limit, survive_hang_up, survive_stray_signals,
};
use hadoop_process::logging::LogFormat;
use hadoop_process::tools::terminal::has_colours;
use tracing::error;
use tracing_subscriber::EnvFilter;

/// The environment variable that selects the log format.
const LOG_FORMAT: &str = "ZKFC_RS_LOG_FORMAT";
/// The number of threads for the event loop, sessions and calls. Blocking work has its own threads.
const WORKERS: usize = 2;

fn main() -> ExitCode {
    let arguments: Vec<String> =
        std::env::args_os().skip(1).map(|word| word.to_string_lossy().into_owned()).collect();
    if Tools::accepts(&arguments) {
        return run_tool(arguments);
    }
    let (generic, mut own) = GenericOptions::split(arguments);
    // `--` may separate the controller's arguments from Hadoop's generic options.
    if own.first().is_some_and(|first| first == "--") {
        own.remove(0);
    }
    let arguments = Arguments(own);
    let format = LogFormat::of_process(LOG_FORMAT);
    // `-formatZK` writes its log directly, so that the log stays in order with the prompt.
    let is_daemon = matches!(arguments.action(), Ok(Action::Serve));
    let _log = is_daemon.then(|| BackgroundLog::start(format));
    if let Err(problem) = install(format) {
        eprintln!("cannot start logging: {problem}");
        return ExitCode::FAILURE;
    }
    raise_descriptor_limit();
    survive_stray_signals();
    let ended = if is_watchdog() {
        survive_hang_up();
        run_watchdog().map(|()| 0)
    } else {
        start(&generic, &arguments)
    };
    let status = ended.unwrap_or_else(|problem| {
        error!("failed to start: {problem}");
        1
    });
    if let Err(StartFailure::Usage { argument }) = arguments.action() {
        let meant = Tools::meant_by(&argument);
        let meant = meant.map_or_else(String::new, |meant| format!("; did you mean {meant}?"));
        eprintln!("unknown argument {argument}{meant}");
    }
    status.into()
}

/// Runs a tool. Tools print their own messages; the log is off unless RUST_LOG is set.
fn run_tool(arguments: Vec<String>) -> ExitCode {
    let levels = EnvFilter::try_from_default_env().unwrap_or_else(|_| EnvFilter::new("off"));
    tracing_subscriber::fmt()
        .with_env_filter(levels)
        .with_writer(std::io::stderr)
        .with_ansi(has_colours(&std::io::stderr()))
        .init();
    Tools::run(arguments).into()
}

fn start(generic: &[String], arguments: &Arguments) -> anyhow::Result<u8> {
    // As in Hadoop's ZKFC, the startup checks still run, and a failed check decides the exit status.
    if arguments.action().is_err() {
        eprint!("{USAGE}");
    }
    let conf = GenericOptions::parse(generic.to_vec())?.read(Environment::of_process())?;
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .worker_threads(WORKERS)
        .thread_name("zkfc-rs")
        .enable_all()
        .build()?;
    let status = runtime.block_on(run(&conf, arguments, generic)).unwrap_or_else(|failure| {
        if !matches!(failure, StartFailure::Usage { .. }) {
            error!("failed to start: {}", failure.explain(&conf));
        }
        failure.exit_code()
    });
    // A blocked thread, for example in a DNS lookup, must not keep the process alive.
    runtime.shutdown_background();
    Ok(status)
}
