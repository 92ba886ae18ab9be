//! `zkfc-rs ok-to-stop`: checks whether the cluster survives the loss of one host.

mod rules;

use std::collections::BTreeSet;
use std::time::Duration;

use anyhow::ensure;
use clap::Args;
use futures_util::future::join_all;
use hadoop_conf::HostPort;
use hadoop_health::configured::ConfiguredJournal;
use hadoop_health::model::NameNodeInfo;
use hadoop_health::stop::{IdleWriter, QuorumProbe, StopCheck, WantedHost};
use hadoop_process::tools::ToolExit;
use hadoop_process::tools::terminal::line;
use itertools::Itertools;
use serde_json::json;
use tokio::time::{Instant, sleep};

use self::rules::RoleVerdict;
use super::Context;
use super::context::write_output;
use crate::monitor::cluster::{Member, servers_of};
use crate::monitor::overview::{Collector, Reader};
use crate::settings::NameserviceSettings;

const POLL_INTERVAL: Duration = Duration::from_secs(2);

const NEVER_CHECKED: &str = "the DataNodes, and all other services on the host";

/// Check whether a host can be shut down without interrupting HDFS.
///
/// Checks the host's JournalNode, its ZooKeeper server, and its NameNode and controller, in all
/// nameservices. For an active NameNode, prints the failover to run first. The DataNodes are not
/// checked. This command also works with Hadoop's daemons, and never makes a NameNode read or write
/// an edit. Run it as the HDFS superuser.
///
/// Exit status: 0 if the host can be stopped, 1 if it cannot or if that is unknown, 2 if the site
/// files give the host none of these roles.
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
    let mut has_announced_wait = options.json;
    loop {
        let roles = host.judge().await;
        ensure!(
            !roles.is_empty(),
            "the site files give {name} no JournalNode, NameNode or ZooKeeper server of this \
             cluster; the hosts with such a role are: {}",
            host.all_names.iter().join(", ")
        );
        let is_settled = roles.iter().all(|role| role.ok_to_stop || role.failover.is_some());
        if is_settled || !options.wait || Instant::now() >= deadline {
            let exit = if is_ok(&roles) { ToolExit::Clean } else { ToolExit::Found };
            let text = if options.json { to_json(&roles) } else { to_text(name, &roles) };
            return Ok(exit.after_output("zkfc-rs", write_output(&text)));
        }
        if !std::mem::replace(&mut has_announced_wait, true) {
            eprintln!("{}Waiting for up to {} s.", to_text(name, &roles), options.timeout);
        }
        sleep(POLL_INTERVAL).await;
    }
}

struct HostCheck {
    collector: Collector,
    /// The check of each journal, with the journal's other nodes on the host.
    journals: Vec<(StopCheck, Vec<String>)>,
    /// The names by which the site files refer to the host.
    names: BTreeSet<String>,
    all_names: BTreeSet<String>,
}

impl HostCheck {
    async fn new(context: &Context, name: Option<&str>) -> anyhow::Result<Self> {
        let conf = &context.conf;
        let nameservices = NameserviceSettings::all(conf)?;
        let mut all_names = hosts_of(&nameservices)?;
        let collector = context.collector(nameservices, Reader::Tool);
        let access = collector.access();
        let mut probes = Vec::new();
        for journal in ConfiguredJournal::all(conf)? {
            let probe = QuorumProbe::new(conf, journal, access);
            let nodes = probe.addresses().await;
            all_names.extend(nodes.iter().map(|node| node.host.clone()));
            probes.push((probe, nodes));
        }
        let wanted = WantedHost::new(name).await;
        let matches = join_all(all_names.iter().map(|name| wanted.is(name))).await;
        let names = all_names.iter().zip(matches).filter(|(_, is_match)| *is_match);
        let names: BTreeSet<_> = names.map(|(name, _)| name.clone()).collect();
        let journals = probes.into_iter().filter_map(|(probe, nodes)| {
            let mut own = nodes.iter().filter(|node| names.contains(&node.host));
            let check = StopCheck::new(probe, own.next()?, access, IdleWriter::LeaveUntested);
            Some((check, own.map(HostPort::to_string).collect()))
        });
        Ok(Self { journals: journals.collect(), collector, names, all_names })
    }

    async fn judge(&self) -> Vec<RoleVerdict> {
        if self.names.is_empty() {
            return Vec::new();
        }
        // The JournalNodes come last, because their state changes fastest.
        let snapshot = self.collector.poll().await;
        let journals = self
            .journals
            .iter()
            .map(async |(check, neighbours)| rules::journalnode(&check.judge().await, neighbours));
        let mut roles = join_all(journals).await;
        let has_member = |member: &Member| self.names.contains(&member.address.host);
        let has_namenode = |node: &NameNodeInfo| {
            HostPort::parse(&node.address, 0).is_ok_and(|it| self.names.contains(&it.host))
        };
        let ensembles = snapshot.nameservices.iter().map(|ns| &ns.members);
        let ensembles = ensembles
            .filter(|members| members.seen.iter().any(has_member))
            .unique_by(|members| members.seen.iter().map(|it| it.address.to_string()).join(","));
        roles.extend(ensembles.map(|members| rules::zookeeper(members, has_member)));
        let nameservices = snapshot.nameservices.iter().map(|ns| &ns.info);
        let nameservices = nameservices.filter(|ns| ns.namenodes.iter().any(has_namenode));
        roles.extend(nameservices.map(|ns| rules::namenodes(ns, has_namenode)));
        roles
    }
}

/// Returns the hosts of the NameNodes and of the ZooKeeper servers. Fails if some of them are
/// unknown, because the host could have one of those roles.
fn hosts_of(nameservices: &[NameserviceSettings]) -> anyhow::Result<BTreeSet<String>> {
    let mut hosts = BTreeSet::new();
    for settings in nameservices {
        ensure!(
            settings.good_namenodes().count() == settings.namenodes.len(),
            "the address of a NameNode of {} is invalid; run `zkfc-rs doctor`",
            settings.name
        );
        hosts.extend(settings.good_namenodes().map(|node| node.service_address.host.clone()));
        match settings.first_zookeeper() {
            Ok(zookeeper) => {
                hosts.extend(servers_of(&zookeeper.quorum).into_iter().map(|it| it.host));
            }
            Err(why) => ensure!(
                settings.is_failover_manual(),
                "the ZooKeeper servers of {} are unknown: {why}",
                settings.name
            ),
        }
    }
    Ok(hosts)
}

fn is_ok(roles: &[RoleVerdict]) -> bool {
    roles.iter().all(|role| role.ok_to_stop)
}

fn not_checked(roles: &[RoleVerdict]) -> Vec<&str> {
    let checks = roles.iter().flat_map(|role| &role.not_checked).map(String::as_str);
    checks.unique().chain([NEVER_CHECKED]).collect()
}

fn to_text(host: &str, roles: &[RoleVerdict]) -> String {
    let answer = if is_ok(roles) { "can be stopped" } else { "must NOT be stopped" };
    let mut text = line(format_args!("{host} {answer}."));
    for role in roles {
        text +=
            &line(format_args!("  {} {}", if role.ok_to_stop { "ok" } else { "NO" }, role.summary));
        text.extend(role.problems.iter().map(|problem| line(format_args!("       {problem}"))));
        text.extend(role.failover.iter().map(|it| line(format_args!("       First run: {it}"))));
    }
    text.extend(not_checked(roles).iter().map(|it| line(format_args!("  Not checked: {it}."))));
    text
}

fn to_json(roles: &[RoleVerdict]) -> String {
    let json =
        json!({ "ok_to_stop": is_ok(roles), "roles": roles, "not_checked": not_checked(roles) });
    format!("{json}\n")
}
