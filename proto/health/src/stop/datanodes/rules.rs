//! Judges a short series of the active NameNode's reports. This module does no I/O.
//!
//! A lost DataNode passes through these phases, each of which blocks a stop:
//!
//! 1. The NameNode lists the node as live, for 10.5 minutes by default, and copies nothing.
//! 2. The NameNode lists the node as dead, but queues its blocks only at the next periodic check.
//! 3. The NameNode copies the blocks.
//!
//! A lost disk passes through the last two phases, while its DataNode stays live.
//!
//! A replica that cannot be placed stays under-replicated for ever, so the number of such blocks
//! never blocks a stop. An hour after a death, only a backlog that shrinks or has just appeared
//! does. That rule also covers a death that a NameNode does not list, because it has restarted.
#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

use std::net::IpAddr;
use std::time::Duration;

use itertools::Itertools;

/// The NameNode rounds the age of a heartbeat down to this unit.
const AGE_UNIT: Duration = Duration::from_secs(1);

/// Covers three rounds in which the NameNode schedules copies and updates its counts.
const MIN_WATCH_DURATION: Duration = Duration::from_secs(10);

/// Covers the sleeps of the NameNode's threads between its check for dead nodes and the first copy.
const QUEUEING_TIMEOUT: Duration = Duration::from_secs(15);

/// The time for which a death or the loss of a disk blocks a stop even if the copying makes no progress.
const DEATH_TTL: Duration = Duration::from_secs(3600);

/// The number of DataNodes that one message names.
const MAX_NAMES: usize = 5;

/// A DataNode in the NameNode's lists.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DataNode {
    /// The host name that the DataNode has registered.
    pub host: String,
    /// The IP address from which the DataNode has registered.
    pub address: Option<IpAddr>,
    pub(super) port: u16,
    pub(super) is_dead: bool,
    /// The age of the last heartbeat, rounded down.
    pub(super) silence: Duration,
    pub(super) admin_state: AdminState,
    /// The age of the last volume failure that the DataNode reports.
    pub(super) disk_failure_age: Option<Duration>,
    /// The time since this command last saw the NameNode count the replicas on a lost disk. It is
    /// zero if the NameNode still counts them.
    pub(super) missing_disk_age: Option<Duration>,
    /// Whether the DataNode holds data that it has not reported to the NameNode.
    pub(super) lacks_block_report: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum AdminState {
    InService,
    Decommissioning,
    /// The node serves reads, but can be in maintenance at any moment.
    EnteringMaintenance,
    /// The NameNode sends no reader to the node, and does not copy its blocks even if it is dead.
    InMaintenance,
    /// Other nodes have all of the node's blocks.
    Decommissioned,
}

/// The blocks that lack replicas.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Backlog {
    /// The blocks for which no copy has begun.
    pub(super) waiting: u64,
    pub(super) copying: u64,
    /// The waiting blocks that would not survive another loss. Hadoop 2 does not report them.
    pub(super) endangered: Option<u64>,
}

/// One reading of the NameNode's metrics.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Report {
    /// The time from the start of the check to the start of the reading.
    pub(super) at: Duration,
    /// The DataNodes on the host that is to be stopped.
    pub(super) own: Vec<DataNode>,
    pub(super) others: Vec<DataNode>,
    /// `None` in safe mode and on a standby, where no blocks are copied and no counts are updated.
    pub(super) backlog: Option<Backlog>,
}

/// The NameNode's settings and uptime.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Timing {
    pub(super) heartbeat_interval: Duration,
    pub(super) recheck_interval: Duration,
    pub(super) uptime: Duration,
}

/// The result for the DataNodes of one host, in one nameservice.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct DataNodeVerdict {
    /// The number of DataNodes in service on other hosts that have sent a heartbeat during the check.
    pub remaining: usize,
    /// The reasons against the stop.
    pub obstacles: Vec<String>,
    /// Facts that do not block the stop, although some files may become unreadable.
    pub warnings: Vec<String>,
}

/// The outcome of the reports so far.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Judgement {
    NoDataNode,
    NeedsAnotherReport,
    Final(DataNodeVerdict),
}

impl Timing {
    /// Returns the time between two reports, within which every running DataNode sends a heartbeat.
    pub(super) fn report_interval(self) -> Duration {
        self.heartbeat_interval.saturating_add(AGE_UNIT)
    }

    fn watch_duration(self) -> Duration {
        self.heartbeat_interval.saturating_mul(3).saturating_add(AGE_UNIT).max(MIN_WATCH_DURATION)
    }

    /// Returns the silence after which the NameNode has certainly queued a node's blocks. Hadoop
    /// declares a node dead after two recheck intervals and ten heartbeat intervals.
    fn queued_after(self) -> Duration {
        let checks = self.recheck_interval.saturating_mul(3).saturating_add(QUEUEING_TIMEOUT);
        checks.saturating_add(self.heartbeat_interval.saturating_mul(10))
    }

    /// Returns the time until the NameNode has certainly queued the blocks of a node's lost disk.
    /// Returns `None` if the node has lost no disk recently.
    fn time_to_queue_disk(self, node: &DataNode) -> Option<Duration> {
        let time_left = |age: Option<Duration>, timeout: Duration| {
            let age = age.filter(|age| *age < timeout.saturating_add(DEATH_TTL))?;
            Some(timeout.saturating_sub(age))
        };
        let next_check = self.recheck_interval.saturating_add(QUEUEING_TIMEOUT);
        time_left(node.disk_failure_age, next_check)
            .max(time_left(node.missing_disk_age, QUEUEING_TIMEOUT))
    }

    /// A node that is only in the include file appears to be silent since the boot of the
    /// NameNode's host.
    fn has_died_recently(self, node: &DataNode) -> bool {
        node.silence.saturating_add(AGE_UNIT) < self.uptime
            && node.silence < self.queued_after().saturating_add(DEATH_TTL)
    }
}

/// Returns the age of a volume failure, whose date comes from the DataNode's clock. A date in the
/// near future counts as now. A later date is ignored, because it would block a stop for ever.
pub(super) fn failure_age(date_ms: u64, now_ms: u64) -> Option<Duration> {
    let lead = Duration::from_millis(date_ms.saturating_sub(now_ms));
    (lead < DEATH_TTL).then(|| Duration::from_millis(now_ms.saturating_sub(date_ms)))
}

/// Judges the reports of one check, oldest first.
pub(super) fn judge(reports: &[Report], timing: Timing) -> Judgement {
    let Some(last) = reports.last() else { return Judgement::NeedsAnotherReport };
    if last.own.is_empty() {
        return Judgement::NoDataNode;
    }
    let is_needed = |node: &&DataNode| node.admin_state != AdminState::Decommissioned;
    let others = last.others.iter().filter(is_needed);
    let (dead, live): (Vec<_>, Vec<_>) = others
        .filter(|node| node.admin_state != AdminState::InMaintenance)
        .partition(|node| node.is_dead);
    // A node may have stopped a moment ago, so only a heartbeat during the check counts.
    let (heard, silent): (Vec<_>, Vec<_>) =
        live.iter().copied().partition(|node| node.silence.saturating_add(AGE_UNIT) <= last.at);
    let is_over = last.at >= timing.watch_duration();
    let missing: Vec<_> =
        silent.iter().filter(|it| is_over || it.silence >= timing.watch_duration()).collect();
    let mut verdict = DataNodeVerdict { remaining: heard.len(), ..DataNodeVerdict::default() };
    if last.own.iter().filter(is_needed).any(|node| !node.is_dead) {
        if !missing.is_empty() {
            verdict.obstacles.push(format!(
                "no heartbeat from {}; start each such DataNode, or wait until the NameNode has \
                 declared it dead and has copied its blocks",
                names(missing.into_iter().copied())
            ));
        }
        verdict.obstacles.extend(obstacle_in_maintenance(last));
        verdict.obstacles.extend(obstacle_after_death(reports, &dead, timing));
        verdict.obstacles.extend(obstacle_after_disk_loss(reports, &live, timing));
        verdict.obstacles.extend(obstacle_without_block_report(last, &live));
        verdict
            .obstacles
            .extend(changing_backlog(reports).filter(|_| verdict.obstacles.is_empty()));
        if verdict.obstacles.is_empty() {
            verdict.warnings = warnings(last, &dead);
        }
    }
    let has_backlog = last.backlog.is_some_and(|backlog| backlog.waiting + backlog.copying > 0);
    // Without a second report, the number of remaining nodes would be unknown.
    let is_decided = !verdict.obstacles.is_empty() && reports.len() > 1;
    match is_over || is_decided || silent.is_empty() && !has_backlog {
        true => Judgement::Final(verdict),
        false => Judgement::NeedsAnotherReport,
    }
}

/// Hadoop keeps only one replica outside the nodes in maintenance by default, and this host may have
/// that replica. If this host is in maintenance too, no reader depends on it.
fn obstacle_in_maintenance(last: &Report) -> Option<String> {
    use AdminState::{Decommissioned, EnteringMaintenance, InMaintenance};
    let serves_reads = |node: &DataNode| {
        !node.is_dead && !matches!(node.admin_state, InMaintenance | Decommissioned)
    };
    let is_affected =
        |node: &&DataNode| matches!(node.admin_state, EnteringMaintenance | InMaintenance);
    let nodes: Vec<_> = last.others.iter().filter(is_affected).collect();
    (!nodes.is_empty() && last.own.iter().any(serves_reads)).then(|| {
        format!(
            "a DataNode in maintenance serves no reads, and these are in maintenance or entering \
             it: {}; end their maintenance, or put this host into maintenance too, and wait until \
             `hdfs dfsadmin -report` shows it as \"In maintenance\"",
            names(nodes.into_iter())
        )
    })
}

fn obstacle_after_death(reports: &[Report], dead: &[&DataNode], timing: Timing) -> Option<String> {
    let recent: Vec<_> = dead.iter().copied().filter(|it| timing.has_died_recently(it)).collect();
    let newest = recent.iter().map(|node| node.silence).min()?;
    let why = reason_to_wait(reports, timing.queued_after().saturating_sub(newest))?;
    Some(format!("the NameNode has declared {} dead, and {why}", names(recent.into_iter())))
}

fn obstacle_after_disk_loss(
    reports: &[Report],
    live: &[&DataNode],
    timing: Timing,
) -> Option<String> {
    let is_counted = |node: &&DataNode| node.missing_disk_age == Some(Duration::ZERO);
    let counted: Vec<_> = live.iter().copied().filter(is_counted).collect();
    if !counted.is_empty() {
        return Some(format!(
            "the NameNode still counts the replicas on a disk that {} no longer has; mount or \
             repair the disk and restart that DataNode, or wait for the NameNode's next check, \
             which runs every {} s after the safe mode of its start",
            names(counted.into_iter()),
            timing.recheck_interval.as_secs()
        ));
    }
    let (recent, times): (Vec<_>, Vec<_>) =
        live.iter().filter_map(|node| Some((*node, timing.time_to_queue_disk(node)?))).unzip();
    let why = reason_to_wait(reports, times.into_iter().max()?)?;
    Some(format!("a disk of {} was lost, and the NameNode {why}", names(recent.into_iter())))
}

/// If no block lacks a replica, then no block depends on the replicas that were not reported.
fn obstacle_without_block_report(last: &Report, live: &[&DataNode]) -> Option<String> {
    let nodes: Vec<_> = live.iter().copied().filter(|node| node.lacks_block_report).collect();
    let may_lack_replicas = last.backlog.is_none_or(|it| it.waiting + it.copying > 0);
    (!nodes.is_empty() && may_lack_replicas).then(|| {
        format!(
            "the NameNode has no complete block report from {}; if that lasts, see \"Blocks are \
             missing\" in docs/recovery.md",
            names(nodes.into_iter())
        )
    })
}

/// Says what the NameNode still has to do after a recent loss of replicas. It has certainly queued
/// their blocks after `time_to_queue`.
fn reason_to_wait(reports: &[Report], time_to_queue: Duration) -> Option<String> {
    let last = reports.last()?;
    let has_survivor = last.others.iter().any(|node| !node.is_dead);
    Some(match last.backlog {
        None => "copies no blocks in safe mode or as a standby".to_owned(),
        Some(backlog) if reports.iter().filter_map(|it| it.backlog).any(|it| it.copying > 0) => {
            format!("is copying blocks, with {} to go", backlog.waiting + backlog.copying)
        }
        Some(_) if !time_to_queue.is_zero() => {
            format!("may need another {} s to begin copying blocks", time_to_queue.as_secs())
        }
        Some(backlog) => {
            let endangered = if has_survivor { backlog.endangered? } else { backlog.waiting };
            let count = Some(endangered).filter(|count| *count > 0)?;
            format!("is not copying the blocks that have no spare replica ({count})")
        }
    })
}

/// The copies from a node that is leaving do not count, because that node still serves its blocks,
/// unless some block has no spare replica, as after the loss of a disk.
/// A new active NameNode first has to find the blocks, so its backlog grows. But so does a backlog
/// of replicas that cannot be placed, which must not block a stop.
fn changing_backlog(reports: &[Report]) -> Option<String> {
    let (first, last) = (reports.first()?, reports.last()?);
    let is_lost = |node: &DataNode| node.is_dead && node.admin_state != AdminState::Decommissioned;
    let is_leaving = |node: &DataNode| {
        matches!(node.admin_state, AdminState::Decommissioning | AdminState::EnteringMaintenance)
    };
    let is_planned =
        last.own.iter().chain(&last.others).any(is_leaving) && !last.others.iter().any(is_lost);
    let [before, after] = [first.backlog?, last.backlog?].map(|it| it.waiting + it.copying);
    let is_copying = reports.iter().skip(1).filter_map(|it| it.backlog).any(|it| it.copying > 0);
    let is_endangered = last.backlog?.endangered.is_some_and(|count| count > 0);
    let is_discovering = after > before && (before == 0 || is_endangered);
    let is_harmless = is_planned && !is_endangered;
    (is_copying && 0 < after && (after < before || is_discovering) && !is_harmless).then(|| {
        match is_planned {
            true => format!(
                "some blocks have at most one replica outside the DataNodes that are leaving, and \
                 the NameNode is copying blocks, with {after} to go"
            ),
            false => format!("the NameNode is replacing lost replicas, with {after} to go"),
        }
    })
}

fn warnings(last: &Report, dead: &[&DataNode]) -> Vec<String> {
    let names = names(dead.iter().copied());
    let death = (!dead.is_empty()).then(|| format!("the NameNode lists {names} as dead"));
    let blocks = match last.backlog {
        None => Some("the NameNode is in safe mode, so it does not count missing replicas".into()),
        Some(Backlog { waiting: 0, .. }) => None,
        Some(Backlog { waiting, endangered, .. }) => Some(format!(
            "some blocks are under-replicated ({waiting}), perhaps because no DataNode can take \
             another replica; {}; `hdfs fsck /` lists the files",
            match endangered {
                Some(0) => "each of them has a spare replica".to_owned(),
                Some(count) =>
                    format!("those without a spare replica ({count}) may become unreadable"),
                None =>
                    "this release does not report how many of them may become unreadable".into(),
            }
        )),
    };
    let has_survivor = last.others.iter().any(|node| !node.is_dead);
    let outage = (!has_survivor).then(|| {
        "no other DataNode is live, so no file can be read while the host is down".to_owned()
    });
    outage.into_iter().chain(death).chain(blocks).collect()
}

fn names<'a>(nodes: impl ExactSizeIterator<Item = &'a DataNode>) -> String {
    let omitted = nodes.len().saturating_sub(MAX_NAMES);
    let named = nodes.take(MAX_NAMES).map(|node| format!("{}:{}", node.host, node.port));
    named.chain((omitted > 0).then(|| format!("{omitted} more"))).join(", ")
}
