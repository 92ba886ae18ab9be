//! Reads the DataNodes and the replication backlog from a NameNode's web server.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use futures_util::future::join_all;
use hadoop_conf::{Configuration, Environment, TimeUnit};
use hadoop_peers::ha_service::NameNodeState;
use hadoop_peers::namenode::{LIVE_NODES, NameNodePages, UPTIME};
use hadoop_peers::state::{PollError, PollErrorKind, Polled};
use serde::Deserialize;
use tokio::time::{Instant, sleep};

use super::rules::{
    AdminState, Backlog, DataNode, DataNodeVerdict, Judgement, Report, Timing, judge,
};

const DEAD_NODES: &str = "NameNodeInfo::DeadNodes";
/// Hadoop caches the bean `FSNamesystem` for 10 s, but not these beans.
const WAITING: &str = "FSNamesystemState::UnderReplicatedBlocks";
const COPYING: &str = "FSNamesystemState::PendingReplicationBlocks";
const ENDANGERED: &str = "NameNodeInfo::HighestPriorityLowRedundancyReplicatedBlocks";
const ENDANGERED_GROUPS: &str = "NameNodeInfo::HighestPriorityLowRedundancyECBlocks";

const HEARTBEAT_INTERVAL: &str = "dfs.heartbeat.interval";
const RECHECK_INTERVAL: &str = "dfs.namenode.heartbeat.recheck-interval";
const DEFAULT_HEARTBEAT_INTERVAL: Duration = Duration::from_secs(3);
const DEFAULT_RECHECK_INTERVAL: Duration = Duration::from_secs(300);

/// The clients for the web servers of one nameservice's NameNodes.
pub struct DataNodeProbe {
    namenodes: Vec<NameNodePages>,
}

/// An entry of `LiveNodes` or `DeadNodes`.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct ListedNode {
    last_contact: i64,
    xferaddr: String,
    /// Hadoop 2.7 reports only `decommissioned` for a dead node.
    admin_state: Option<String>,
    #[serde(default)]
    decommissioned: bool,
}

impl DataNodeProbe {
    /// Creates the probe without calling any server.
    pub fn new(namenodes: Vec<NameNodePages>) -> Self {
        Self { namenodes }
    }

    /// Watches the DataNodes for a few heartbeats. Returns `None` if the host has no DataNode.
    ///
    /// `role` selects the NameNode. A standby knows the DataNodes and their heartbeats, so it can
    /// block the stop of a DataNode, but cannot approve it.
    pub async fn judge(
        &self,
        role: NameNodeState,
        is_on_host: impl Fn(&DataNode) -> bool,
    ) -> Polled<Option<DataNodeVerdict>> {
        let namenode = self.find(role).await?;
        let timing = read_timing(namenode).await?;
        // Hadoop 2 would log each request for a missing attribute as an error.
        let is_hadoop_3 = namenode.identity().await.is_some_and(|it| it.major_version >= Some(3));
        let begun = Instant::now();
        let mut reports = Vec::new();
        loop {
            let at = begun.elapsed();
            // In this order, a node that dies in between is in both lists instead of neither.
            let live = read_nodes(namenode, LIVE_NODES).await?;
            let dead = read_nodes(namenode, DEAD_NODES).await?;
            let (own, others) = live.into_iter().chain(dead).partition(&is_on_host);
            let backlog = match role {
                NameNodeState::Active => read_backlog(namenode, is_hadoop_3).await?,
                _ => None,
            };
            reports.push(Report { at, own, others, backlog });
            match judge(&reports, timing) {
                Judgement::NoDataNode => return Ok(None),
                Judgement::NeedsAnotherReport => sleep(timing.report_interval()).await,
                // A NameNode clears its backlog when it becomes a standby.
                Judgement::Final(_) if namenode.role().await? != Some(role) => {
                    return Err(failure("a failover has interrupted the check"));
                }
                Judgement::Final(verdict)
                    if role != NameNodeState::Active && verdict.obstacles.is_empty() =>
                {
                    return Err(failure("no NameNode is active, and a standby counts no replicas"));
                }
                Judgement::Final(verdict) => return Ok(Some(verdict)),
            }
        }
    }

    async fn find(&self, wanted: NameNodeState) -> Polled<&NameNodePages> {
        let roles = join_all(self.namenodes.iter().map(NameNodePages::role)).await;
        let found = roles.iter().position(|role| *role == Ok(Some(wanted)));
        found.and_then(|index| self.namenodes.get(index)).ok_or_else(|| {
            let error = roles.into_iter().find_map(Result::err);
            error.unwrap_or_else(|| failure(&format!("no NameNode reports that it is {wanted}")))
        })
    }
}

async fn read_timing(pages: &NameNodePages) -> Polled<Timing> {
    let (settings, uptime_ms) = tokio::try_join!(pages.settings(), read_number(pages, UPTIME))?;
    let mut conf = Configuration::empty(Environment::empty());
    let mut read = |key, unit, default| {
        settings.get(key).into_iter().for_each(|value| conf.set(key, value, "the NameNode"));
        conf.duration_or(key, unit, default).map_err(|error| failure(&error.to_string()))
    };
    Ok(Timing {
        heartbeat_interval: read(
            HEARTBEAT_INTERVAL,
            TimeUnit::Seconds,
            DEFAULT_HEARTBEAT_INTERVAL,
        )?,
        recheck_interval: read(RECHECK_INTERVAL, TimeUnit::Milliseconds, DEFAULT_RECHECK_INTERVAL)?,
        uptime: Duration::from_millis(uptime_ms),
    })
}

async fn read_backlog(pages: &NameNodePages, is_hadoop_3: bool) -> Polled<Option<Backlog>> {
    if !pages.safe_mode_text().await.map_err(|why| failure(&why))?.is_empty() {
        return Ok(None);
    }
    let (waiting, copying) =
        tokio::try_join!(read_number(pages, WAITING), read_number(pages, COPYING))?;
    let mut endangered = None;
    if is_hadoop_3 {
        let counts =
            tokio::try_join!(read_number(pages, ENDANGERED), read_number(pages, ENDANGERED_GROUPS));
        endangered = counts.ok().map(|(blocks, groups)| blocks.saturating_add(groups));
    }
    Ok(Some(Backlog { waiting, copying, endangered }))
}

async fn read_number(pages: &NameNodePages, name: &str) -> Polled<u64> {
    let number = pages.figure(name).await?.and_then(|value| value.as_i64());
    number.and_then(|number| number.try_into().ok()).ok_or_else(|| lacks(name))
}

async fn read_nodes(pages: &NameNodePages, name: &str) -> Polled<Vec<DataNode>> {
    let text = pages.text(name).await?;
    text.and_then(|text| parse_nodes(&text, name == DEAD_NODES)).ok_or_else(|| lacks(name))
}

pub(super) fn parse_nodes(text: &str, is_dead: bool) -> Option<Vec<DataNode>> {
    let listed: BTreeMap<String, ListedNode> = serde_json::from_str(text).ok()?;
    let node = |(name, node): (String, ListedNode)| {
        let (host, port) = name.rsplit_once(':')?;
        let admin_state = match node.admin_state.as_deref() {
            _ if node.decommissioned => AdminState::Decommissioned,
            Some("Decommissioned") => AdminState::Decommissioned,
            Some("Decommission In Progress" | "Entering Maintenance") => AdminState::Leaving,
            Some("In Maintenance") => AdminState::InMaintenance,
            _ => AdminState::InService,
        };
        // Hadoop writes an IPv6 address with or without brackets.
        let address = node.xferaddr.parse().map(|socket: SocketAddr| socket.ip()).ok();
        Some(DataNode {
            host: host.to_owned(),
            address: address.or_else(|| node.xferaddr.rsplit_once(':')?.0.parse().ok()),
            port: port.parse().ok()?,
            is_dead,
            // Java's monotonic clock may be negative, which affects only a node that never registered.
            silence: node.last_contact.try_into().map_or(Duration::MAX, Duration::from_secs),
            admin_state,
        })
    };
    listed.into_iter().map(node).collect()
}

fn lacks(name: &str) -> PollError {
    failure(&format!("the NameNode reports no valid {name}"))
}

fn failure(why: &str) -> PollError {
    PollError::new(PollErrorKind::Failed, why)
}
