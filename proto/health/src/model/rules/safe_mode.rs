//! The steps that end a safe mode. No step forces an exit, which would delete newer blocks.

use hadoop_peers::namenode::MissingBlocks;
use hadoop_process::plural::counted;
use hadoop_process::tools::shell::quote;

use super::names::{advice, brief, host, step};
use super::{Situation, block_reports};
use crate::model::namenode::{NameNodeInfo, SafeMode, SafeModeCause};
use crate::model::verdict::Step;

/// Leaving safe mode during a restore would delete the blocks that the restore has discarded.
const NOT_DURING_RESTORE: &str = "unless `journalnode restore` has been started and not finished";

pub(super) fn steps(
    situation: &Situation<'_>,
    node: &NameNodeInfo,
    safe_mode: &SafeMode,
) -> Vec<Step> {
    let id = brief(&node.id);
    let caveat = match situation.ns.is_restore_ruled_out {
        true => String::new(),
        false => format!(", {NOT_DURING_RESTORE}"),
    };
    vec![match safe_mode.cause {
        SafeModeCause::Manual => {
            let text = format!(
                "An operator has put {id} into safe mode. When the maintenance is complete, run \
                 the following command as the HDFS superuser{caveat}:"
            );
            step(text, leave_command(situation, node), None)
        }
        SafeModeCause::LowDiskSpace => {
            let text = format!(
                "{id} is in safe mode because a disk is nearly full. Free up disk space, then \
                 leave safe mode with `{}`{caveat}:",
                leave_command(situation, node)
            );
            step(text, "df -h", Some(host(&node.address)))
        }
        SafeModeCause::MissingBlocks if node.has_just_started() => {
            advice(format!("Wait for {id} to leave safe mode. It has just started."))
        }
        SafeModeCause::MissingBlocks => {
            let datanodes = node.vitals.live_datanodes.as_ref().map(|nodes| nodes.count);
            let datanodes = datanodes.filter(|count| *count > 0);
            if let Some((blocks, datanodes)) = safe_mode.lacking_blocks().zip(datanodes) {
                return lacking_blocks(situation, node, blocks, datanodes);
            }
            let text = format!(
                "{id} will leave safe mode once the DataNodes have reported their blocks. If none \
                 have after several minutes, check that they are running, and that no firewall \
                 keeps them from {}:",
                brief(&node.address)
            );
            step(text, situation.datanode_status(), Some("each DataNode host"))
        }
        SafeModeCause::Unknown => {
            let text = format!(
                "{id} is in safe mode. Check its web UI or its log for the reason. To confirm the \
                 safe mode status, run:"
            );
            step(text, situation.dfsadmin("-safemode get"), None)
        }
    }]
}

/// Only the operator knows how many DataNodes the cluster has, so an exit depends on that number.
fn lacking_blocks(
    situation: &Situation<'_>,
    node: &NameNodeInfo,
    blocks: MissingBlocks,
    datanodes: u64,
) -> Vec<Step> {
    let id = brief(&node.id);
    let lack = format!("{id} lacks {} of {}", blocks.count, counted(blocks.total, "block"));
    if let Some(steps) = block_reports::steps(node, &format!("{lack}, and must stay in safe mode."))
    {
        return steps;
    }
    let datanodes = counted(datanodes, "DataNode");
    let count = format!(
        "{lack}, and has heard from {datanodes}. A restarted NameNode does not know \
         the DataNodes that are absent, so compare that number with the size of your cluster. Start \
         every absent DataNode, and check its disks and that no firewall keeps it from {}.",
        brief(&node.address),
    );
    // A standby refuses `dfsadmin -report`.
    let count = match node.is_active() {
        true => step(
            count + " List the DataNodes that have reported:",
            dfsadmin_at(node, "-report -live"),
            None,
        ),
        false => advice(count + " Its web UI lists the DataNodes that have reported."),
    };
    if !situation.may_have_journal_quorum() {
        return vec![count];
    }
    if !situation.ns.is_restore_ruled_out {
        let text = format!(
            "Do not make {id} leave safe mode, because an unfinished restore cannot be ruled out \
             from here. See \"Blocks are missing\" in docs/recovery.md."
        );
        return vec![count, advice(text)];
    }
    let refusal = block_reports::REFUSAL;
    let has_all_blocks = |other: &&NameNodeInfo| {
        other.known_safe_mode().is_none()
            && other.vitals.missing_blocks.is_some_and(|it| it.count == 0)
    };
    if let Some(active) = situation.ns.namenodes.iter().find(has_all_blocks) {
        let text = format!(
            "Do not make {id} leave safe mode, because no block is missing on {}. Check that the \
             standby follows the edit log, and search its log for \"{refusal}\". See \"Blocks are \
             missing\" in docs/recovery.md.",
            brief(&active.id)
        );
        return vec![count, advice(text)];
    }
    // Hadoop 2.7 does not show that it has accepted the reports of only some of a DataNode's disks.
    let leave = format!(
        "Only if your cluster has no more than {datanodes} left, the number of lacking blocks has \
         not fallen for ten minutes, and the NameNode does not log \"{refusal}\", let {id} leave \
         safe mode as the HDFS superuser. The files with those blocks stay unreadable. The active \
         NameNode then copies under-replicated blocks, and deletes the replicas that belong to no \
         file:"
    );
    vec![count, step(leave, dfsadmin_at(node, "-safemode leave"), None)]
}

/// Returns a `dfsadmin` command for one NameNode.
pub(super) fn dfsadmin_at(node: &NameNodeInfo, arguments: &str) -> String {
    format!("hdfs dfsadmin -fs {} {arguments}", quote(&format!("hdfs://{}", node.address)))
}

/// Returns the command that ends a NameNode's safe mode. Unless it names the NameNode, `dfsadmin`
/// fails at the first NameNode that is down, and also ends a safe mode that has a different cause.
fn leave_command(situation: &Situation<'_>, node: &NameNodeInfo) -> String {
    let cause = |node: &NameNodeInfo| node.known_safe_mode().map(|safe_mode| safe_mode.cause);
    let is_alike = |other: &NameNodeInfo| {
        other.role.is_ok()
            && other.vitals.startup.is_none()
            && (cause(other).is_none() || cause(other) == cause(node))
    };
    match situation.ns.namenodes.iter().all(is_alike) && situation.may_have_journal_quorum() {
        true => situation.dfsadmin("-safemode leave"),
        false => dfsadmin_at(node, "-safemode leave"),
    }
}
