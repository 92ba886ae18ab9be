//! `journalnode status`: shows all JournalNodes of a cluster, including Hadoop's JournalNodes.

mod print;

use std::io::{self, Write};
use std::time::Duration;

use clap::Args;
use futures_util::future::join_all;
use hadoop_health::model::Sources;
use hadoop_health::poll::{JournalPoller, Reader};
use hadoop_process::tools::terminal::{OutputStyle, can_erase};
use hadoop_process::tools::{ToolExit, report};
use journalnode_client::command::{block_on, load_conf};
use journalnode_client::configured::ConfiguredJournal;
use journalnode_client::quorums::{Quorum, missing_journals};
use print::{QuorumStatus, exit};
use tokio::time::sleep;

use crate::restart::{ClusterAccess, NameNodes};
use crate::settings::user_access;

const CLEAR_SCREEN: &str = "\x1b[H\x1b[2J";

/// Show the state of all JournalNodes, including Hadoop's.
///
/// Queries the JournalNodes listed in dfs.namenode.shared.edits.dir.
///
/// Exit status: 0 if all nodes are in sync, 1 if a node is not in sync or there is no quorum, 2 if
/// no node is configured or this user is not authorized to check the nodes.
#[derive(Clone, Debug, Args)]
#[command(after_help = "\
Examples:
  journalnode status --config /etc/hadoop/conf
  journalnode status --watch 5")]
pub struct StatusArgs {
    /// Print one JSON object instead of a table.
    #[arg(long)]
    json: bool,
    /// Repeat at this interval, in seconds, until interrupted.
    #[arg(long, value_name = "SECONDS", value_parser = clap::value_parser!(u64).range(1..))]
    watch: Option<u64>,
    /// Hadoop's generic options: --config DIR, -conf FILE, -D KEY=VALUE.
    #[arg(trailing_var_arg = true, allow_hyphen_values = true, hide = true)]
    generic: Vec<String>,
}

/// Queries the nodes and prints to standard output.
pub fn run(options: &StatusArgs) -> ToolExit {
    block_on(query(options)).unwrap_or_else(|error| ToolExit::failed("journalnode", error))
}

async fn query(options: &StatusArgs) -> anyhow::Result<ToolExit> {
    let options = options.clone().with_trailing()?;
    let conf = load_conf(&options.generic, "status")?;
    let access = user_access(&conf)?;
    let journals = ConfiguredJournal::all(&conf)?;
    if journals.is_empty() {
        anyhow::bail!(
            "dfs.namenode.shared.edits.dir is not set, so the JournalNodes are unknown; specify \
             the configuration directory with --config"
        );
    }
    missing_journals(&conf).iter().for_each(|warning| report("journalnode", warning));
    let pollers = journals.into_iter().map(|journal| QuorumPoller::new(journal, &access));
    let pollers = pollers.collect::<anyhow::Result<Vec<_>>>()?;
    Ok(ToolExit::of("journalnode", options.repeat(&pollers).await))
}

struct QuorumPoller {
    quorum: Quorum,
    journal: JournalPoller,
    namenodes: NameNodes,
}

impl QuorumPoller {
    fn new(journal: ConfiguredJournal, access: &ClusterAccess) -> anyhow::Result<Self> {
        Ok(Self {
            quorum: Quorum::of(&journal)?,
            journal: JournalPoller::new(
                journal.address,
                journal.nameservice.as_deref(),
                access,
                Reader::Tool,
            ),
            namenodes: NameNodes::new(journal.namenodes, access.to_namenodes.clone()),
        })
    }

    /// Polls the quorum. On an idle cluster, the NameNodes' HA states are the only way to determine
    /// whether a node without an in-progress segment has been excluded by the writer.
    async fn poll(&self) -> QuorumStatus {
        let polled = self.journal.poll(&Sources::default()).await;
        let has_active_namenode =
            polled.depends_on_writer() && self.namenodes.writer().await.is_running();
        let journal = polled.compare(has_active_namenode);
        QuorumStatus { quorum: self.quorum.clone(), journal }
    }
}

impl StatusArgs {
    /// Extracts the tool's own options from the arguments that follow the first generic option.
    fn with_trailing(mut self) -> anyhow::Result<Self> {
        let mut arguments = std::mem::take(&mut self.generic).into_iter();
        while let Some(argument) = arguments.next() {
            match argument.split_once('=').unwrap_or((&argument, "")) {
                ("--json", "") => self.json = true,
                ("--watch", "") => {
                    self.watch = Some(seconds(&arguments.next().unwrap_or_default())?);
                }
                ("--watch", value) => self.watch = Some(seconds(value)?),
                _ => self.generic.push(argument),
            }
        }
        Ok(self)
    }

    async fn repeat(&self, pollers: &[QuorumPoller]) -> io::Result<ToolExit> {
        loop {
            let views = join_all(pollers.iter().map(QuorumPoller::poll)).await;
            self.print(&views)?;
            let Some(seconds) = self.watch else { return Ok(exit(&views)) };
            sleep(Duration::from_secs(seconds)).await;
        }
    }

    fn print(&self, views: &[QuorumStatus]) -> io::Result<()> {
        let mut out = io::stdout().lock();
        if self.json {
            writeln!(out, "{}", print::to_json(views))?;
            return out.flush();
        }
        if self.watch.is_some() && can_erase(&out) {
            write!(out, "{CLEAR_SCREEN}")?;
        }
        let style = OutputStyle::of_stdout();
        let tables: Vec<_> = views.iter().map(|view| print::render(view, style)).collect();
        write!(out, "{}", tables.join("\n"))?;
        out.flush()
    }
}

fn seconds(text: &str) -> anyhow::Result<u64> {
    let seconds = text.parse().ok().filter(|seconds| *seconds > 0);
    seconds.ok_or_else(|| anyhow::anyhow!("--watch expects a number of seconds, not {text:?}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn options(generic: &[&str]) -> anyhow::Result<StatusArgs> {
        let generic = generic.iter().map(|argument| (*argument).to_owned()).collect();
        StatusArgs { json: false, watch: None, generic }.with_trailing()
    }

    #[test]
    fn tool_options_can_be_mixed_with_generic_options() {
        let taken = options(&["--config", "d", "--json", "-D", "a=b", "--watch", "3"]).unwrap();
        assert_eq!((taken.json, taken.watch), (true, Some(3)));
        assert_eq!(taken.generic, ["--config", "d", "-D", "a=b"]);
        assert_eq!(options(&["-Da=b", "--watch=7"]).unwrap().watch, Some(7));
        for bad in [&["-Da=b", "--watch"][..], &["--watch=0"], &["--watch", "soon"]] {
            assert!(options(bad).is_err(), "{bad:?}");
        }
    }
}
