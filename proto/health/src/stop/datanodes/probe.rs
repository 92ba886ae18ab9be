//! Reads the DataNodes and the replication backlog from a NameNode.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use futures_util::future::join_all;
use hadoop_conf::keys::BLOCK_SIZE;
use hadoop_conf::{Configuration, Environment, TimeUnit};
use hadoop_peers::file_system::FileSystemClient;
use hadoop_peers::ha_service::NameNodeState;
use hadoop_peers::namenode::{
    BlockReportState, DEFAULT_BLOCK_SIZE, LIVE_NODES, NameNodePages, UPTIME,
};
use hadoop_peers::poll_error::of_call;
use hadoop_peers::state::{PollError, PollErrorKind, Polled};
use hadoop_process::tools::time::now_ms;
use parking_lot::Mutex;
use serde::Deserialize;
use tokio::time::{Instant, sleep};

use super::disks::has_missing_disk;
use super::rules::{
    AdminState, Backlog, DataNode, DataNodeVerdict, Judgement, Report, Timing, failure_age, judge,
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

/// The probe for the DataNodes of one nameservice.
pub struct DataNodeProbe {
    namenodes: Vec<NameNodeClients>,
    /// When each DataNode, by host and port, was last seen with a missing disk. The NameNode
    /// forgets the disk before it has copied the blocks.
    missing_disks: Mutex<BTreeMap<(String, u32), Instant>>,
}

/// The clients for one NameNode.
pub struct NameNodeClients {
    /// The client for the web server.
    pub pages: NameNodePages,
    /// The client for the RPC address that HDFS clients use.
    pub file_system: FileSystemClient,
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
    last_volume_failure_date: Option<u64>,
    #[serde(flatten)]
    block_report: BlockReportState,
}

impl DataNodeProbe {
    /// Creates the probe without calling any server.
    pub fn new(namenodes: Vec<NameNodeClients>) -> Self {
        Self { namenodes, missing_disks: Mutex::default() }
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
        let NameNodeClients { pages: namenode, file_system } = self.find(role).await?;
        let (timing, block_size) = read_settings(namenode).await?;
        // Hadoop 2 would log each request for a missing attribute as an error.
        let is_hadoop_3 = namenode.identity().await.is_some_and(|it| it.major_version >= Some(3));
        let begun = Instant::now();
        let mut reports = Vec::new();
        loop {
            let at = begun.elapsed();
            // In this order, a node that dies in between is in both lists instead of neither.
            let live = read_text(namenode, LIVE_NODES).await?;
            let dead = read_text(namenode, DEAD_NODES).await?;
            let uptime = timing.uptime.saturating_add(begun.elapsed());
            let is_unreported = |state: BlockReportState| state.is_missing(block_size, uptime);
            let live = parse_nodes(&live, false, is_unreported).ok_or_else(|| lacks(LIVE_NODES))?;
            let dead = parse_nodes(&dead, true, is_unreported).ok_or_else(|| lacks(DEAD_NODES))?;
            let (own, mut others): (Vec<_>, Vec<_>) =
                live.into_iter().chain(dead).partition(&is_on_host);
            // In this order, the volumes are at least as recent as the heartbeats that count.
            if role == NameNodeState::Active && !own.is_empty() && !others.is_empty() {
                self.add_missing_disks(file_system, &mut others).await?;
            }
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

    async fn add_missing_disks(
        &self,
        file_system: &FileSystemClient,
        nodes: &mut [DataNode],
    ) -> Polled<()> {
        let reports = file_system.storage_reports().await.map_err(|error| {
            let error = of_call(&error);
            let remedy =
                if error.is_restriction() { "; run the command as the HDFS superuser" } else { "" };
            PollError::new(
                error.kind,
                format!("the request for their disks failed: {error}{remedy}"),
            )
        })?;
        let now = Instant::now();
        let mut seen = self.missing_disks.lock();
        let ids = reports.into_iter().filter(has_missing_disk).map(|report| report.node.id);
        seen.extend(ids.map(|id| ((id.host, id.transfer_port), now)));
        for node in nodes {
            let seen_at = seen.get(&(node.host.clone(), node.port.into()));
            node.missing_disk_age = seen_at.map(|at| now.duration_since(*at));
        }
        Ok(())
    }

    async fn find(&self, wanted: NameNodeState) -> Polled<&NameNodeClients> {
        let roles = join_all(self.namenodes.iter().map(|it| it.pages.role())).await;
        let found = roles.iter().position(|role| *role == Ok(Some(wanted)));
        found.and_then(|index| self.namenodes.get(index)).ok_or_else(|| {
            let error = roles.into_iter().find_map(Result::err);
            error.unwrap_or_else(|| failure(&format!("no NameNode reports that it is {wanted}")))
        })
    }
}

/// Returns the NameNode's timing and its block size.
async fn read_settings(pages: &NameNodePages) -> Polled<(Timing, u64)> {
    let (settings, uptime_ms) = tokio::try_join!(pages.settings(), read_number(pages, UPTIME))?;
    let mut conf = Configuration::empty(Environment::empty());
    for key in [HEARTBEAT_INTERVAL, RECHECK_INTERVAL, BLOCK_SIZE] {
        settings.get(key).into_iter().for_each(|value| conf.set(key, value, "the NameNode"));
    }
    let block_size = conf.long_bytes(BLOCK_SIZE).ok().and_then(|size| size.try_into().ok());
    let read = |key, unit, default| {
        conf.duration_or(key, unit, default).map_err(|error| failure(&error.to_string()))
    };
    let timing = Timing {
        heartbeat_interval: read(
            HEARTBEAT_INTERVAL,
            TimeUnit::Seconds,
            DEFAULT_HEARTBEAT_INTERVAL,
        )?,
        recheck_interval: read(RECHECK_INTERVAL, TimeUnit::Milliseconds, DEFAULT_RECHECK_INTERVAL)?,
        uptime: Duration::from_millis(uptime_ms),
    };
    Ok((timing, block_size.unwrap_or(DEFAULT_BLOCK_SIZE)))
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

async fn read_text(pages: &NameNodePages, name: &str) -> Polled<String> {
    pages.text(name).await?.ok_or_else(|| lacks(name))
}

pub(super) fn parse_nodes(
    text: &str,
    is_dead: bool,
    is_unreported: impl Fn(BlockReportState) -> bool,
) -> Option<Vec<DataNode>> {
    let listed: BTreeMap<String, ListedNode> = serde_json::from_str(text).ok()?;
    let node = |(name, node): (String, ListedNode)| {
        let (host, port) = name.rsplit_once(':')?;
        let admin_state = match node.admin_state.as_deref() {
            _ if node.decommissioned => AdminState::Decommissioned,
            Some("Decommissioned") => AdminState::Decommissioned,
            Some("Decommission In Progress") => AdminState::Decommissioning,
            Some("Entering Maintenance") => AdminState::EnteringMaintenance,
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
            disk_failure_age: node
                .last_volume_failure_date
                .and_then(|it| failure_age(it, now_ms())),
            missing_disk_age: None,
            lacks_block_report: is_unreported(node.block_report),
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
