//! What the commands of `journalnode` share.

use hadoop_conf::{Configuration, Environment, GenericOptions};
use hadoop_process::tools::ToolExit;
use tokio::runtime;

/// Parses the generic options that follow the options of `tool`, and rejects any other argument.
pub fn parse_generic(arguments: &[String], tool: &str) -> anyhow::Result<GenericOptions> {
    let generic = GenericOptions::parse(arguments.iter().cloned())?;
    if let Some(argument) = generic.remaining.first() {
        anyhow::bail!("unknown argument {argument:?}; see journalnode {tool} --help");
    }
    Ok(generic)
}

/// Loads the configuration in the same way as the daemon, and prints its warnings.
pub fn load_conf(arguments: &[String], tool: &str) -> anyhow::Result<Configuration> {
    let conf = parse_generic(arguments, tool)?.load(Environment::of_process())?;
    conf.warnings().iter().for_each(|warning| eprintln!("journalnode: {warning}"));
    Ok(conf)
}

/// Reports a tool's fatal error, with its causes.
pub fn failed(error: anyhow::Error) -> ToolExit {
    ToolExit::failed("journalnode", format_args!("{error:#}"))
}

/// Runs the asynchronous part of a tool on this thread.
pub fn block_on<T>(work: impl Future<Output = anyhow::Result<T>>) -> anyhow::Result<T> {
    runtime::Builder::new_current_thread().enable_all().build()?.block_on(work)
}
