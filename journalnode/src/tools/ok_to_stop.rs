//! `journalnode ok-to-stop`: checks whether every quorum survives the loss of one JournalNode.

use std::time::Duration;

use anyhow::{Context, ensure};
use clap::Args;
use hadoop_conf::{Configuration, HostPort};
use hadoop_health::stop::{
    HostVerdict, JournalChecks, Roles, SiteJournals, StopOptions, WantedHost,
};
use hadoop_process::tools::ToolExit;
use itertools::Itertools;
use journalnode_client::command::{block_on, failed, load_conf};

use crate::settings::{RPC_ADDRESS, user_access};

const DEFAULT_PORT: u16 = 8485;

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
    #[command(flatten)]
    options: StopOptions,
    /// Hadoop's generic options: --config DIR, -conf FILE, -D KEY=VALUE.
    #[arg(last = true, hide = true)]
    generic: Vec<String>,
}

pub(super) fn run(args: &OkToStopArgs) -> ToolExit {
    block_on(check(args)).unwrap_or_else(failed)
}

async fn check(args: &OkToStopArgs) -> anyhow::Result<ToolExit> {
    let conf = load_conf(&args.generic, "ok-to-stop")?;
    let access = user_access(&conf)?;
    let wanted = WantedNode::new(&conf, args.node.as_deref()).await?;
    let journals = SiteJournals::read(&conf, &access).await?;
    let mut found = Vec::new();
    for nodes in journals.nodes() {
        found.extend(wanted.find_in(nodes).await?);
    }
    let listed = journals.nodes().flatten().join(", ");
    ensure!(
        !listed.is_empty(),
        "dfs.namenode.shared.edits.dir is not set, so the JournalNodes are unknown; specify the \
         configuration directory with --config"
    );
    ensure!(
        !found.is_empty(),
        "{} is not listed in dfs.namenode.shared.edits.dir; specify one of these JournalNodes: \
         {listed}",
        args.node.as_deref().unwrap_or("this host"),
    );
    let node = JournalNodeRole(journals.into_checks(&access, |node| found.contains(node)));
    args.options.run("journalnode", &found.iter().unique().join(" and "), &node).await
}

/// The only role that this command covers.
struct JournalNodeRole(JournalChecks);

impl Roles for JournalNodeRole {
    const POLL_INTERVAL: Duration = Duration::from_millis(500);

    fn journals(&self) -> &JournalChecks {
        &self.0
    }

    async fn judge(&self) -> anyhow::Result<HostVerdict> {
        let verdict = HostVerdict::new(self.0.judge().await, Vec::new(), Vec::new());
        verdict.context("the JournalNode stores no journal")
    }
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
