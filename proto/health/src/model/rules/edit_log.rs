//! The steps for faults of the edit log as a whole, which no single server can repair.

use hadoop_peers::ha_service::NameNodeState;
use hadoop_peers::state::{JournalNodeInfo, SyncState};

use super::commands::{Daemon, Verb};
use super::names::{advice, brief, distinct, host, step};
use super::{Opinion, Situation, namespace};
use crate::model::namenode::NameNodeInfo;
use crate::model::verdict::Step;

pub(super) const MAX_OBSERVER_LAG_TXNS: u64 = 1_000_000;

/// Returns the steps for a journal that most JournalNodes lack.
pub(super) fn empty_majority(situation: &Situation<'_>) -> Vec<Step> {
    let nodes = &situation.ns.journal.nodes;
    let names = distinct(nodes.iter().map(|node| &node.address)).into_iter().zip(nodes);
    let mount = |(name, node): (String, &JournalNodeInfo)| {
        let text = format!(
            "The journal is missing on {name}. So many nodes are empty that they CANNOT recover by \
             themselves. If the disk is not mounted, mount it and restart the JournalNode:"
        );
        step(text, "df -h", Some(host(&node.address)))
    };
    let mut steps: Vec<_> =
        names.filter(|(_, node)| node.is(SyncState::NotFormatted)).map(mount).collect();
    let are_all_empty = steps.len() == nodes.len();
    let lost = "If the journal has been lost, follow \"Recover from the loss of a majority\" in \
        docs/recovery.md. Never format a NameNode that has data.";
    steps.push(advice(lost));
    if are_all_empty {
        let convert = "If you are converting a single NameNode to HA, stop that NameNode, and \
            create the journal from its edits:";
        let command = "hdfs namenode -initializeSharedEdits -nonInteractive";
        steps.push(step(convert, command, Some("that NameNode's host")));
    }
    steps
}

/// Returns the step for transactions that are needed, but that no JournalNode has.
pub(super) fn gap(situation: &Situation<'_>) -> Option<Step> {
    let (first, last) = situation.ns.needed_gap()?.into_inner();
    Some(advice(format!(
        "Transactions {first} to {last} are missing on every JournalNode. A NameNode that needs \
         them cannot start or catch up. Follow \"Fill a gap in the journal\" in docs/recovery.md."
    )))
}

/// Returns the step for a NameNode that fails to start. Only the NameNodes' fsimages show
/// whether the segments before the journal's first one were purged or lost.
pub(super) fn unknown_beginning(situation: &Situation<'_>) -> Option<Step> {
    let first = situation.ns.journal.first_txid().filter(|first| *first > 1)?;
    let is_unknown = situation.ns.namenodes.iter().all(NameNodeInfo::is_stopped)
        && situation.ns.newest_image_txid().is_none();
    let text = format!(
        "The journal begins at transaction {first} on the JournalNodes. If a NameNode exits and \
         logs a gap in the edit log, follow \"Fill a gap in the journal\" in docs/recovery.md."
    );
    is_unknown.then(|| advice(text))
}

/// Returns the step for a standby that has transactions beyond the end of the edit log.
pub(super) fn diverged(situation: &Situation<'_>, node: &NameNodeInfo) -> Option<Step> {
    let id = brief(&node.id);
    let image_txid = node.controller.host_faults.image_txid();
    let is_image_ahead = image_txid.is_some_and(|txid| situation.ns.journal.ends_before(txid))
        && situation.ns.active().is_some()
        && namespace::foreign(situation, node).is_none();
    if node.is_stopped_or_loading() && is_image_ahead {
        let action = if node.is_stopped() { "Do not start" } else { "Stop" };
        return Some(advice(format!(
            "{action} {id}, because its fsimage has transactions that the journal lacks. It \
             may have missed a rollback. Follow \"Repair a diverged standby\" in \
             docs/hdfs-upgrade.md."
        )));
    }
    let text = format!(
        "{id} has diverged from the active NameNode, and a failover to it would lose data. It may \
         have missed a rollback. Stop it now, and then follow \"Repair a diverged standby\" in \
         docs/hdfs-upgrade.md:"
    );
    let stop = || {
        step(text, situation.command(Daemon::NameNode(node), Verb::Stop), Some(host(&node.address)))
    };
    is_diverged(situation, node).then(stop)
}

/// Whether a standby has transactions that the journal lacks, although it has the same namespace.
pub(super) fn is_diverged(situation: &Situation<'_>, node: &NameNodeInfo) -> bool {
    node.has_diverged && namespace::foreign(situation, node).is_none()
}

/// Replaces the steps if a standby has diverged while no NameNode is active. The usual steps would
/// promote that standby. Only the operator knows whether the standby or the journal is right.
pub(super) fn overrule_without_active(situation: &Situation<'_>, opinion: Opinion) -> Opinion {
    let diverged: Vec<_> =
        situation.ns.namenodes.iter().filter(|node| is_diverged(situation, node)).collect();
    if diverged.is_empty() {
        return opinion;
    }
    let stop = |node: &NameNodeInfo| {
        let text = format!(
            "{id} has transactions that the journal lacks. If an HDFS upgrade was rolled back, a \
             failover to {id} would lose data. In that case, stop {id} now, and follow \"Repair a \
             diverged standby\" in docs/hdfs-upgrade.md before you start it again:",
            id = brief(&node.id)
        );
        step(text, situation.command(Daemon::NameNode(node), Verb::Stop), Some(host(&node.address)))
    };
    let lost = advice(
        "If there was no rollback, the journal is incomplete. Follow \"Recover from the loss of a \
         majority\" in docs/recovery.md.",
    );
    Opinion { steps: diverged.into_iter().map(stop).chain([lost]).collect(), ..opinion }
}

pub(super) fn lagging_observer(node: &NameNodeInfo) -> Option<Step> {
    let lag = node.known_progress().lag_txns.filter(|_| node.is(NameNodeState::Observer))?;
    (lag > MAX_OBSERVER_LAG_TXNS).then(|| advice(format!(
        "The observer {} lags by {lag} transactions. Check its load and dfs.ha.tail-edits.period.",
        brief(&node.id)
    )))
}
