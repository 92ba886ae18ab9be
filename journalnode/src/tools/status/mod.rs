//! `journalnode status`: shows all JournalNodes of a cluster, including Hadoop's JournalNodes.

mod print;

use std::io::{self, Write};
use std::time::Duration;

use clap::Args;
use futures_util::future::join_all;
use hadoop_health::poll::with_progress;
use hadoop_peers::configured::ConfiguredJournal;
use hadoop_peers::poller::{JournalPoller, Reader};
use hadoop_peers::restart::NameNodes;
use hadoop_peers::state::Sources;
use hadoop_process::tools::terminal::{OutputStyle, can_erase};
use hadoop_process::tools::{ToolExit, report};
use journalnode_client::command::{block_on, load_conf};
use journalnode_client::quorums::{Quorum, missing_journals};
use print::{QuorumStatus, exit};
use tokio::time::sleep;

use crate::restart::ClusterAccess;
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
    /// Refresh at this interval until interrupted. Without a value, refresh every 2 seconds.
    #[arg(
        long,
        value_name = "SECONDS",
        num_args = 0..=1,
        default_missing_value = "2",
        value_parser = clap::value_parser!(u64).range(1..),
    )]
    watch: Option<u64>,
    /// Hadoop's generic options: --config DIR, -conf FILE, -D KEY=VALUE.
    #[arg(last = true, hide = true)]
    generic: Vec<String>,
}

/// Queries the nodes and prints to standard output.
pub fn run(options: &StatusArgs) -> ToolExit {
    block_on(query(options)).unwrap_or_else(|error| ToolExit::failed("journalnode", error))
}

async fn query(options: &StatusArgs) -> anyhow::Result<ToolExit> {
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
    Ok(options.repeat(&pollers).await)
}

struct QuorumPoller {
    quorum: Quorum,
    journal: JournalPoller,
    sources: Sources,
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
            sources: Sources::default(),
            namenodes: NameNodes::new(journal.namenodes, access.to_namenodes.clone()),
        })
    }

    /// Polls the quorum. On an idle cluster, the NameNodes' HA states are the only way to determine
    /// whether a node without an in-progress segment has been excluded by the writer.
    async fn poll(&self) -> QuorumStatus {
        let polled = self.journal.poll(&self.sources).await;
        let has_active_namenode =
            polled.depends_on_writer() && self.namenodes.writer().await.is_running();
        let journal = polled.compare(has_active_namenode);
        QuorumStatus { quorum: self.quorum.clone(), journal }
    }
}

impl StatusArgs {
    async fn repeat(&self, pollers: &[QuorumPoller]) -> ToolExit {
        let poll = || join_all(pollers.iter().map(QuorumPoller::poll));
        let mut views = match self.json {
            true => poll().await,
            false => with_progress(pollers.iter().map(|poller| &poller.sources), poll()).await,
        };
        loop {
            let printed = self.print(&views);
            let seconds = match self.watch {
                Some(seconds) if printed.is_ok() => seconds,
                Some(_) => return ToolExit::Clean.after_output("journalnode", printed),
                None => return exit(&views).after_output("journalnode", printed),
            };
            sleep(Duration::from_secs(seconds)).await;
            views = poll().await;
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
