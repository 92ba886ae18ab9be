//! `journalnode ok-to-stop`: checks whether every quorum survives the loss of one JournalNode.

use std::io::{self, Write};
use std::time::Duration;

use anyhow::{Context, ensure};
use clap::Args;
use futures_util::future::join_all;
use hadoop_conf::{Configuration, HostPort};
use hadoop_health::configured::ConfiguredJournal;
use hadoop_health::stop::{QuorumProbe, StopCheck, StopVerdict, WantedHost};
use hadoop_process::tools::ToolExit;
use hadoop_process::tools::terminal::line;
use journalnode_client::command::{block_on, failed, load_conf};
use serde_json::{Value, json};
use tokio::time::{Instant, sleep};

use crate::settings::{RPC_ADDRESS, user_access};

const DEFAULT_PORT: u16 = 8485;
const POLL_INTERVAL: Duration = Duration::from_millis(500);

/// Check whether a JournalNode can be stopped without interrupting HDFS.
///
/// For every journal that the node stores, a majority of all JournalNodes must remain in sync
/// without that node. If no NameNode is active, that majority only has to be running and formatted.
/// This check also works with Hadoop's JournalNodes. Before a reboot, run `zkfc-rs ok-to-stop`
/// instead, which checks the host's other daemons too.
///
/// Only new edits show that the active NameNode can write to the other nodes, so the result is
/// unknown on an idle cluster. --wait then waits for the next write or roll, which a standby causes
/// about every two minutes. In safe mode, nothing can be written, and the connections are reported
/// as not checked. This command never makes a NameNode read or write an edit.
///
/// Exit status: 0 if the node can be stopped, 1 if it cannot or if that is unknown, 2 if the node is
/// not in the configuration, or the configuration is invalid.
#[derive(Clone, Debug, Args)]
#[command(after_help = "\
Examples:
  journalnode ok-to-stop --wait && systemctl restart journalnode
  journalnode ok-to-stop node2")]
pub(super) struct OkToStopArgs {
    /// The JournalNode, as HOST or HOST:PORT. The default is the JournalNode on this host.
    node: Option<String>,
    /// Wait until the node can be stopped.
    #[arg(long)]
    wait: bool,
    /// The maximum time to wait.
    #[arg(long, value_name = "SECONDS", default_value_t = 300, requires = "wait")]
    timeout: u32,
    /// Print one JSON object instead of text.
    #[arg(long)]
    json: bool,
    /// Hadoop's generic options: --config DIR, -conf FILE, -D KEY=VALUE.
    #[arg(last = true, hide = true)]
    generic: Vec<String>,
}

pub(super) fn run(options: &OkToStopArgs) -> ToolExit {
    block_on(check(options)).unwrap_or_else(failed)
}

async fn check(options: &OkToStopArgs) -> anyhow::Result<ToolExit> {
    let conf = load_conf(&options.generic, "ok-to-stop")?;
    let journals = journals_of(&conf, options.node.as_deref()).await?;
    let deadline = Instant::now() + Duration::from_secs(options.timeout.into());
    let mut announced = None;
    loop {
        let verdicts = join_all(journals.iter().map(StopCheck::judge)).await;
        let is_ok = verdicts.iter().all(StopVerdict::is_ok);
        if is_ok || !options.wait || Instant::now() >= deadline {
            let exit = if is_ok { ToolExit::Clean } else { ToolExit::Found };
            return Ok(exit.after_output("journalnode", print(&verdicts, options.json)));
        }
        // The advice to write may apply only after another obstacle has gone.
        let needs_write = Some(verdicts.iter().any(StopVerdict::needs_write));
        if !options.json && announced < needs_write {
            announced = needs_write;
            let text: String = verdicts.iter().map(to_text).collect();
            eprintln!("{text}Waiting for up to {} s.", options.timeout);
        }
        sleep(POLL_INTERVAL).await;
    }
}

async fn journals_of(conf: &Configuration, node: Option<&str>) -> anyhow::Result<Vec<StopCheck>> {
    let access = user_access(conf)?;
    let mut kept = Vec::new();
    let mut listed = Vec::new();
    let wanted = WantedNode::new(conf, node).await?;
    for journal in ConfiguredJournal::all(conf)? {
        let probe = QuorumProbe::new(conf, journal, &access);
        let addresses = probe.addresses().await;
        listed.extend(addresses.iter().map(HostPort::to_string));
        if let Some(node) = wanted.find_in(&addresses).await? {
            kept.push(StopCheck::new(probe, &node, &access));
        }
    }
    ensure!(
        !listed.is_empty(),
        "dfs.namenode.shared.edits.dir is not set, so the JournalNodes are unknown; specify the \
         configuration directory with --config"
    );
    ensure!(
        !kept.is_empty(),
        "{} is not listed in dfs.namenode.shared.edits.dir; specify one of these JournalNodes: {}",
        node.unwrap_or("this host"),
        listed.join(", ")
    );
    Ok(kept)
}

/// The node specified on the command line.
struct WantedNode {
    host: WantedHost,
    /// The port; `None` matches any port.
    port: Option<u16>,
}

impl WantedNode {
    async fn new(conf: &Configuration, node: Option<&str>) -> anyhow::Result<Self> {
        let Some(node) = node else {
            let own = conf.socket_address(RPC_ADDRESS, DEFAULT_PORT)?;
            return Ok(Self { host: WantedHost::Local, port: Some(own.port) });
        };
        let HostPort { host, port } =
            HostPort::parse(node, 0).context("invalid JournalNode address")?;
        Ok(Self { host: WantedHost::new(Some(&host)).await, port: (port != 0).then_some(port) })
    }

    async fn find_in(&self, nodes: &[HostPort]) -> anyhow::Result<Option<HostPort>> {
        let mut found = Vec::new();
        for node in nodes.iter().filter(|node| self.port.is_none_or(|port| port == node.port)) {
            if self.host.is(&node.host).await {
                found.push(node.clone());
            }
        }
        let names: Vec<_> = found.iter().map(HostPort::to_string).collect();
        ensure!(
            found.len() < 2,
            "several JournalNodes match; specify one of these addresses: {}",
            names.join(", ")
        );
        Ok(found.pop())
    }
}

fn to_text(verdict: &StopVerdict<'_>) -> String {
    let node = &verdict.check.node;
    let journal = verdict.check.probe.journal.id();
    let answer = if verdict.is_ok() { "can be stopped" } else { "must NOT be stopped" };
    let remaining = verdict.remaining();
    let size = verdict.quorum.size;
    let needed = verdict.quorum.majority();
    let doubt = if !verdict.is_ok() && remaining >= needed { " However:" } else { "" };
    let mut text = line(format_args!(
        "{node} {answer}: journal {journal} would keep {remaining} of {size} JournalNodes and \
         needs {needed}.{doubt}"
    ));
    text.extend(verdict.problems().iter().map(|problem| line(format_args!("  {problem}"))));
    text.extend(verdict.not_checked().iter().map(|why| {
        line(format_args!(
            "  Not checked: whether the active NameNode can write to the other nodes, because {why}."
        ))
    }));
    text
}

fn to_json(verdict: &StopVerdict<'_>) -> Value {
    json!({
        "nameservice": verdict.check.probe.journal.nameservice,
        "journal": verdict.check.probe.journal.id(),
        "node": verdict.check.node,
        "ok_to_stop": verdict.is_ok(),
        "remaining": verdict.remaining(),
        "needed": verdict.quorum.majority(),
        "problems": verdict.problems(),
        "not_checked": verdict.not_checked(),
        "unknown": verdict.is_unknown(),
        "needs_write": verdict.needs_write(),
    })
}

fn print(verdicts: &[StopVerdict<'_>], as_json: bool) -> io::Result<()> {
    let mut out = io::stdout().lock();
    if as_json {
        let journals: Vec<_> = verdicts.iter().map(to_json).collect();
        let is_ok = verdicts.iter().all(StopVerdict::is_ok);
        writeln!(out, "{}", json!({ "ok_to_stop": is_ok, "journals": journals }))?;
    } else {
        verdicts.iter().try_for_each(|verdict| write!(out, "{}", to_text(verdict)))?;
    }
    out.flush()
}
