//! `zkfc-rs ok-to-stop`: checks whether the cluster survives the loss of one host.

mod names;
mod rules;
mod zookeeper;

use std::collections::BTreeSet;
use std::time::Duration;

use anyhow::Context as _;
use clap::Args;
use futures_util::future::join_all;
use hadoop_conf::HostPort;
use hadoop_health::model::{ForeignKind, NameNodeInfo};
use hadoop_health::stop::{
    DataNode, DataNodeProbe, HostVerdict, JournalChecks, NameNodeClients, RoleVerdict, Roles,
    SiteJournals, StopOptions, WantedHost,
};
use hadoop_peers::file_system::FileSystemClient;
use hadoop_peers::ha_service::NameNodeState;
use hadoop_peers::namenode::NameNodePages;
use hadoop_process::tools::ToolExit;
use itertools::Itertools;

use self::names::{NameNodeServers, SiteHosts, resolve_all};
use super::Context;
use crate::monitor::cluster::Member;
use crate::monitor::overview::{ClusterSnapshot, Collector, Reader};
use crate::settings::NameserviceSettings;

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
/// A DataNode cannot be stopped while another DataNode misses its heartbeats or is in maintenance,
/// or until the blocks of a dead DataNode or a lost disk have been copied.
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
    #[command(flatten)]
    options: StopOptions,
}

pub(super) async fn run(context: &Context, args: &OkToStopArgs) -> anyhow::Result<ToolExit> {
    let host = HostCheck::new(context, args.host.as_deref()).await?;
    args.options.run("zkfc-rs", &host.subject, &host).await
}

/// All roles of one host.
struct HostCheck {
    /// The name of the host in messages.
    subject: String,
    collector: Collector,
    journals: JournalChecks,
    /// The probe for the DataNodes of each nameservice.
    datanodes: Vec<(String, DataNodeProbe)>,
    site: SiteHosts,
    /// The host, under each of its names.
    wanted: Vec<WantedHost>,
    /// The names by which the site files refer to the host.
    names: BTreeSet<String>,
}

impl Roles for HostCheck {
    const POLL_INTERVAL: Duration = Duration::from_secs(2);

    fn journals(&self) -> &JournalChecks {
        &self.journals
    }

    async fn judge(&self) -> anyhow::Result<HostVerdict> {
        self.judge_roles().await.with_context(|| {
            format!(
                "the site files give {} no JournalNode, NameNode or ZooKeeper server of this \
                 cluster, and no active NameNode lists a DataNode on it; the site files name these \
                 hosts: {}",
                self.subject,
                self.site.all_names().iter().join(", ")
            )
        })
    }
}

impl HostCheck {
    async fn new(context: &Context, name: Option<&str>) -> anyhow::Result<Self> {
        let conf = &context.conf;
        let collector = context.collector(NameserviceSettings::all(conf)?, Reader::Tool);
        let access = collector.access();
        let journals = SiteJournals::read(conf, access).await?;
        let site =
            SiteHosts::read(conf, &context.nameservices, journals.nodes().flatten().cloned())?;
        let names = site.names_of(name).await;
        let journals = journals.into_checks(access, |node| names.contains(&node.host));
        let timeout = Reader::Tool.timeout();
        let clients = |NameNodeServers { address, urls }: &NameNodeServers| NameNodeClients {
            pages: NameNodePages::new(urls.clone(), timeout, &access.credentials),
            file_system: FileSystemClient::new(address, access.to_namenodes.clone(), timeout),
        };
        let datanodes = site.servers.iter().map(|(nameservice, namenodes)| {
            (nameservice.clone(), DataNodeProbe::new(namenodes.iter().map(clients).collect()))
        });
        let datanodes = datanodes.collect();
        let wanted = resolve_all(name, &names).await;
        let subject = name.unwrap_or("this host").to_owned();
        Ok(Self { subject, collector, journals, datanodes, site, wanted, names })
    }

    /// The roles whose state changes fastest come last. Returns `None` if the host has no role.
    async fn judge_roles(&self) -> Option<HostVerdict> {
        let is_on_host = |node: &DataNode| self.wanted.iter().any(|host| host.runs(node));
        let datanodes = self.datanodes.iter().map(async |(nameservice, probe)| {
            let verdict = probe.judge(NameNodeState::Active, is_on_host).await.transpose()?;
            Some((nameservice, probe, verdict))
        });
        let datanodes: Vec<_> = join_all(datanodes).await.into_iter().flatten().collect();
        if self.names.is_empty() && datanodes.is_empty() {
            return None;
        }
        let mut snapshot = self.collector.poll_settled().await;
        // The lists of DataNodes may date from the start of a NameNode.
        if snapshot.nameservices.iter().any(|ns| ns.info.has_missing_datanodes()) {
            snapshot = self.collector.poll_until_certain().await;
        }
        let journals = self.journals.judge().await;
        let mut roles = self.judge_ensembles(&snapshot);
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
        skipped.extend(NEVER_CHECKED.map(str::to_owned));
        HostVerdict::new(journals, roles, skipped)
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
