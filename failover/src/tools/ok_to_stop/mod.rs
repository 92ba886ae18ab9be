//! `zkfc-rs ok-to-stop`: checks whether the cluster survives the loss of one host.

mod names;
mod rules;
mod zookeeper;

use std::collections::BTreeSet;
use std::time::Duration;

use anyhow::ensure;
use clap::Args;
use futures_util::future::join_all;
use hadoop_conf::HostPort;
use hadoop_health::configured::ConfiguredJournal;
use hadoop_health::model::{ForeignKind, NameNodeInfo, NameNodeState};
use hadoop_health::namenode::NameNodePages;
use hadoop_health::stop::{DataNode, DataNodeProbe, QuorumProbe, StopCheck, WantedHost};
use hadoop_process::tools::ToolExit;
use hadoop_process::tools::terminal::line;
use itertools::Itertools;
use serde::Serialize;
use serde_json::json;
use tokio::time::{Instant, sleep};

use self::names::{SiteHosts, resolve_all};
use self::rules::RoleVerdict;
use super::Context;
use super::context::write_output;
use crate::monitor::cluster::Member;
use crate::monitor::overview::{ClusterSnapshot, Collector, Reader};
use crate::settings::NameserviceSettings;

const POLL_INTERVAL: Duration = Duration::from_secs(2);

const NEVER_CHECKED: [&str; 2] = [
    "all other services on the host",
    "servers that the site files omit, or list under a name with another IP address",
];

/// Check whether a host can be shut down without interrupting HDFS.
///
/// Checks the host's JournalNode, its ZooKeeper server, its DataNode, and its NameNode and
/// controller, in all nameservices. For an active NameNode, prints the failover to run first. This
/// command also works with Hadoop's daemons, and never makes a NameNode read or write an edit. Run
/// it as the HDFS superuser, for one host at a time.
///
/// A DataNode cannot be stopped while another DataNode misses its heartbeats, or is dead and its
/// blocks are still being copied.
///
/// On an idle cluster, the result for a JournalNode is unknown, because only new edits show that
/// the active NameNode can write to the other JournalNodes. --wait then waits for the next write or
/// roll.
///
/// Exit status: 0 if the host can be stopped, 1 if it cannot or if that is unknown, 2 if the host
/// has none of these roles.
#[derive(Clone, Debug, Args)]
#[command(after_help = "\
Examples:
  zkfc-rs ok-to-stop --wait && sudo reboot
  zkfc-rs ok-to-stop node2")]
pub(super) struct OkToStopArgs {
    /// The name or the IP address of the host. The default is this host.
    host: Option<String>,
    /// Wait until the host can be stopped, or until it needs only a failover.
    #[arg(long)]
    wait: bool,
    /// The maximum time to wait.
    #[arg(long, value_name = "SECONDS", default_value_t = 300, requires = "wait")]
    timeout: u32,
    /// Print one JSON object instead of text.
    #[arg(long)]
    json: bool,
}

pub(super) async fn run(context: &Context, options: &OkToStopArgs) -> anyhow::Result<ToolExit> {
    let name = options.host.as_deref().unwrap_or("this host");
    let host = HostCheck::new(context, options.host.as_deref()).await?;
    let deadline = Instant::now() + Duration::from_secs(options.timeout.into());
    let mut announced = None;
    loop {
        let verdict = host.judge().await;
        ensure!(
            !verdict.roles.is_empty(),
            "the site files give {name} no JournalNode, NameNode or ZooKeeper server of this \
             cluster, and no active NameNode lists a DataNode on it; the site files name these \
             hosts: {}",
            host.site.all_names().iter().join(", ")
        );
        let is_settled = verdict.roles.iter().all(RoleVerdict::is_settled);
        if is_settled || !options.wait || Instant::now() >= deadline {
            let exit = if verdict.ok_to_stop { ToolExit::Clean } else { ToolExit::Found };
            let text =
                if options.json { format!("{}\n", json!(verdict)) } else { verdict.to_text(name) };
            return Ok(exit.after_output("zkfc-rs", write_output(&text)));
        }
        let needs_only_write = verdict.roles.iter().all(|it| it.is_settled() || it.needs_write);
        if !needs_only_write {
            host.journals.iter().for_each(|(check, _)| check.discard_evidence());
        }
        // The advice to write may apply only after another obstacle has gone.
        if !options.json && announced < Some(needs_only_write) {
            announced = Some(needs_only_write);
            eprintln!("{}Waiting for up to {} s.", verdict.to_text(name), options.timeout);
        }
        sleep(POLL_INTERVAL).await;
    }
}

struct HostCheck {
    collector: Collector,
    /// The check of each journal, with the journal's other nodes on the host.
    journals: Vec<(StopCheck, Vec<String>)>,
    /// The probe for the DataNodes of each nameservice.
    datanodes: Vec<(String, DataNodeProbe)>,
    site: SiteHosts,
    /// The host, under each of its names.
    wanted: Vec<WantedHost>,
    /// The names by which the site files refer to the host.
    names: BTreeSet<String>,
}

impl HostCheck {
    async fn new(context: &Context, name: Option<&str>) -> anyhow::Result<Self> {
        let conf = &context.conf;
        let collector = context.collector(NameserviceSettings::all(conf)?, Reader::Tool);
        let access = collector.access();
        let mut probes = Vec::new();
        for journal in ConfiguredJournal::all(conf)? {
            let probe = QuorumProbe::new(conf, journal, access);
            let nodes = probe.addresses().await;
            probes.push((probe, nodes));
        }
        let journalnodes = probes.iter().flat_map(|(_, nodes)| nodes.clone());
        let site = SiteHosts::read(conf, &context.nameservices, journalnodes)?;
        let names = site.names_of(name).await;
        let journals = probes.into_iter().filter_map(|(probe, nodes)| {
            let mut own = nodes.iter().filter(|node| names.contains(&node.host));
            let check = StopCheck::new(probe, own.next()?, access);
            Some((check, own.map(HostPort::to_string).collect()))
        });
        let journals = journals.collect();
        let pages = |urls: &Vec<String>| {
            NameNodePages::new(urls.clone(), Reader::Tool.timeout(), &access.credentials)
        };
        let datanodes = site.web_servers.iter().map(|(nameservice, namenodes)| {
            (nameservice.clone(), DataNodeProbe::new(namenodes.iter().map(pages).collect()))
        });
        let datanodes = datanodes.collect();
        let wanted = resolve_all(name, &names).await;
        Ok(Self { collector, journals, datanodes, site, wanted, names })
    }

    /// The roles whose state changes fastest come last.
    async fn judge(&self) -> HostVerdict {
        let is_on_host = |node: &DataNode| self.wanted.iter().any(|host| host.runs(node));
        let datanodes = self.datanodes.iter().map(async |(nameservice, probe)| {
            let verdict = probe.judge(NameNodeState::Active, is_on_host).await.transpose()?;
            Some((nameservice, probe, verdict))
        });
        let datanodes: Vec<_> = join_all(datanodes).await.into_iter().flatten().collect();
        if self.names.is_empty() && datanodes.is_empty() {
            return HostVerdict::default();
        }
        let mut snapshot = self.collector.poll().await;
        // The lists of DataNodes may date from the start of a NameNode.
        if snapshot.nameservices.iter().any(|ns| ns.info.has_missing_datanodes()) {
            snapshot = self.collector.poll_until_certain().await;
        }
        let ensembles = self.judge_ensembles(&snapshot);
        let journals = self
            .journals
            .iter()
            .map(async |(check, neighbours)| rules::journalnode(&check.judge().await, neighbours));
        let mut roles = join_all(journals).await;
        roles.extend(ensembles);
        roles.extend(self.judge_namenodes(&snapshot));
        let mut skipped = Vec::new();
        for (name, probe, verdict) in datanodes {
            let is_foreign = snapshot.cluster.foreign.iter().any(|it| *it.name == **name);
            let polled = snapshot.nameservices.iter().find(|ns| *ns.info.name == **name);
            match verdict {
                Err(_) if is_foreign => {}
                Err(_) if polled.is_some_and(|ns| rules::is_out_of_service(&ns.info)) => {
                    skipped.push(format!("the DataNodes of {name}, which has no running NameNode"));
                }
                Err(_) if polled.is_some_and(|ns| rules::has_no_active(&ns.info)) => {
                    let verdict = probe.judge(NameNodeState::Standby, is_on_host).await;
                    roles.extend(verdict.transpose().map(|it| rules::datanode(name, it)));
                }
                verdict => roles.push(rules::datanode(name, verdict)),
            }
        }
        HostVerdict::new(roles, skipped)
    }

    fn judge_ensembles(&self, snapshot: &ClusterSnapshot) -> Vec<RoleVerdict> {
        let has_member = |member: &Member| self.names.contains(&member.address.host);
        let ensembles = snapshot.nameservices.iter().map(|ns| &ns.members);
        ensembles
            .filter(|members| members.seen.iter().any(has_member))
            .unique_by(|members| members.seen.iter().map(|it| &it.address).join(","))
            .map(|members| zookeeper::judge(members, has_member))
            .collect()
    }

    fn judge_namenodes(&self, snapshot: &ClusterSnapshot) -> Vec<RoleVerdict> {
        let has_namenode = |node: &NameNodeInfo| {
            HostPort::parse(&node.address, 0).is_ok_and(|it| self.names.contains(&it.host))
        };
        let nameservices = snapshot.nameservices.iter().map(|ns| &ns.info);
        let nameservices = nameservices.filter(|ns| ns.namenodes.iter().any(has_namenode));
        let mut roles: Vec<_> = nameservices.map(|ns| rules::namenodes(ns, has_namenode)).collect();
        let is_polled = |name: &str| snapshot.nameservices.iter().any(|ns| *ns.info.name == *name);
        let own = self.site.namenodes.iter().filter(|(_, host)| self.names.contains(host));
        for (name, _) in own.filter(|(name, _)| !is_polled(name)) {
            match snapshot.cluster.foreign.iter().find(|foreign| *foreign.name == **name) {
                Some(foreign) if foreign.kind == ForeignKind::Routers => {}
                foreign => roles.push(rules::unpolled_namenode(name, foreign.is_some())),
            }
        }
        roles
    }
}

/// The result for all roles of a host. This is also the format of `--json`.
#[derive(Debug, Default, Serialize)]
struct HostVerdict {
    ok_to_stop: bool,
    roles: Vec<RoleVerdict>,
    not_checked: Vec<String>,
}

impl HostVerdict {
    /// `skipped` describes the checks that apply to no known role.
    fn new(roles: Vec<RoleVerdict>, skipped: Vec<String>) -> Self {
        let checks = roles.iter().flat_map(|role| role.not_checked.clone()).unique();
        Self {
            ok_to_stop: roles.iter().all(|role| role.ok_to_stop),
            not_checked: checks.chain(skipped).chain(NEVER_CHECKED.map(str::to_owned)).collect(),
            roles,
        }
    }

    fn to_text(&self, host: &str) -> String {
        let answer = if self.ok_to_stop { "can be stopped" } else { "must NOT be stopped" };
        let mut text = line(format_args!("{host} {answer}."));
        for role in &self.roles {
            let mark = match role {
                RoleVerdict { ok_to_stop: true, .. } => "ok:     ",
                RoleVerdict { unknown: true, .. } => "UNKNOWN:",
                _ => "BLOCKED:",
            };
            text += &line(format_args!("  {mark} {}", role.summary));
            text.extend(role.problems.iter().map(|it| line(format_args!("           {it}"))));
            text.extend(
                role.failover.iter().map(|it| line(format_args!("           First run: {it}"))),
            );
        }
        text.extend(self.not_checked.iter().map(|it| line(format_args!("  Not checked: {it}."))));
        text
    }
}
