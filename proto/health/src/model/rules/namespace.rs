//! The rules for a NameNode whose namespace does not fit the journal. The remedy erases that
//! namespace, so it is given only if another NameNode is known to have the right one.

use hadoop_peers::state::{AccessResult, JournalNodeInfo, Supervision, Text};
use hadoop_process::tools::shell::quote;

use super::commands::{Daemon, Verb};
use super::names::{advice, brief, host, step};
use super::{HostFault, Situation};
use crate::model::host::StartObstacle;
use crate::model::namenode::NameNodeInfo;

const WAIT_FOR_ACTIVE: &str = "Once another NameNode is active, check the status again:";

/// Whether a majority of the JournalNodes refuses the NameNode's namespace.
pub(super) fn is_refused(node: &NameNodeInfo) -> bool {
    node.controller.host_faults.has_majority(AccessResult::OtherNamespace)
}

fn block_pool(node: &NameNodeInfo) -> Option<Text> {
    let stored = || node.controller.host_faults.namespace.as_ref()?.block_pool_id.clone();
    node.known_progress().block_pool_id.or_else(stored)
}

/// Whether a NameNode has the active NameNode's namespace; `None` if that is unknown.
fn is_like_active(situation: &Situation<'_>, node: &NameNodeInfo) -> Option<bool> {
    Some(block_pool(situation.ns.active()?)? == block_pool(node)?)
}

/// Whether a JournalNode has another namespace than the NameNodes. The NameNodes' hosts are asked
/// first, because the majority of the JournalNodes may be the foreign ones.
pub(super) fn is_foreign_journal(situation: &Situation<'_>, journalnode: &JournalNodeInfo) -> bool {
    let result = |node: &NameNodeInfo| node.controller.host_faults.result_for(&journalnode.address);
    let namenodes = &situation.ns.namenodes;
    let is_witness = |node: &&NameNodeInfo| match is_like_active(situation, node) {
        Some(is_like_active) => is_like_active,
        None => !is_refused(node) || namenodes.iter().all(is_refused),
    };
    let results: Vec<_> = namenodes.iter().filter(is_witness).filter_map(result).collect();
    !results.contains(&AccessResult::Works)
        && (journalnode.has_foreign_namespace || results.contains(&AccessResult::OtherNamespace))
}

/// Returns the fault of a NameNode that has another namespace than the journal.
pub(super) fn foreign(situation: &Situation<'_>, node: &NameNodeInfo) -> Option<HostFault> {
    let id = brief(&node.id);
    let (source, is_foreign) = match is_like_active(situation, node) {
        Some(is_like_active) => ("the active NameNode", !is_like_active),
        None => ("the journal", is_refused(node)),
    };
    let why = format!("{id} has another namespace than {source}");
    if !is_foreign {
        let why = format!("{id} has another namespace than most JournalNodes");
        return is_refused(node).then(|| without_copy(why, "Repair the journal first."));
    }
    if situation.ns.namenodes.iter().all(is_refused) {
        return Some(without_copy(
            why,
            "No NameNode fits the journal. If all JournalNodes have the right disk mounted, follow \
             \"Repair a NameNode with another namespace\" in docs/recovery.md.",
        ));
    }
    if has_more_history(situation, node) {
        return Some(without_copy(
            why,
            "That namespace has more transactions than the journal, so the journal may have been \
             formatted by mistake. Do not overwrite this NameNode. Follow \"Repair a NameNode with \
             another namespace\" in docs/recovery.md.",
        ));
    }
    Some(copy(situation, node, why))
}

/// Whether a NameNode has seen more transactions than the journal has.
fn has_more_history(situation: &Situation<'_>, node: &NameNodeInfo) -> bool {
    let stored = node.controller.host_faults.namespace.as_ref();
    let stored = stored.and_then(|stored| stored.image_txid.max(stored.seen_txid));
    let of_journal = situation.ns.journal.nodes.iter().filter_map(|one| one.last_txid).max();
    let of_active = situation.ns.active().and_then(|active| active.known_progress().last_txid);
    stored.max(node.known_progress().last_txid).unwrap_or(0)
        > of_journal.max(of_active).unwrap_or(0)
}

/// Returns the fault of a stopped NameNode whose fsimage is older than the journal. If the other
/// NameNodes need the missing transactions too, the rule for a gap applies instead.
pub(super) fn outdated(situation: &Situation<'_>, node: &NameNodeInfo) -> Option<HostFault> {
    let ns = situation.ns;
    if !node.is_stopped_or_loading() || ns.has_unfinished_restore || ns.needed_gap().is_some() {
        return None;
    }
    // A checkpoint can purge segments that a starting NameNode has already replayed.
    if node.vitals.startup.is_some() && node.vitals.failed_starts.is_none() {
        return None;
    }
    let obstacle = node.controller.host_faults.start_obstacle(ns.journal.first_txid())?;
    let why = format!("{} cannot start, because {obstacle}", brief(&node.id));
    matches!(obstacle, StartObstacle::Outdated { .. }).then(|| copy(situation, node, why))
}

fn without_copy(why: String, remedy: &str) -> HostFault {
    HostFault { step: advice(format!("{why}. {remedy}")), why, replaces_start: true }
}

/// `-bootstrapStandby -force` erases the NameNode's directories, so the command first renames them.
fn copy(situation: &Situation<'_>, node: &NameNodeInfo, why: String) -> HostFault {
    let stored = node.controller.host_faults.namespace.iter();
    let renames: String = stored
        .flat_map(|stored| &stored.directories)
        .map(|path| format!("mv {0} {0}.saved-$(date +%s) && ", quote(path)))
        .collect();
    let command = format!("{renames}hdfs namenode -bootstrapStandby -force");
    let command = while_stopped(situation, node, &command);
    let command = command.filter(|it| !renames.is_empty() && it.chars().count() <= Text::MAX_CHARS);
    let step = match (situation.ns.active(), command) {
        (Some(_), None) => {
            advice(format!("{why}. Follow \"Replace a NameNode's namespace\" in docs/recovery.md."))
        }
        (Some(active), Some(command)) => step(
            format!(
                "{why}. Save its namespace, and replace it with that of {}:",
                brief(&active.id)
            ),
            command,
            Some(host(&node.address)),
        ),
        (None, _) => step(format!("{why}. {WAIT_FOR_ACTIVE}"), "zkfc-rs status", None),
    };
    HostFault { why, step, replaces_start: true }
}

/// Returns a command line that stops a NameNode if it runs, runs `command`, and starts the
/// NameNode. There is no such line for systemd, because `systemctl` and `command` need different users.
pub(super) fn while_stopped(
    situation: &Situation<'_>,
    node: &NameNodeInfo,
    command: &str,
) -> Option<String> {
    let grouped = |verb| situation.grouped_script(verb, "namenode");
    let stop = if node.is_stopped() { String::new() } else { grouped(Verb::Stop) + " && " };
    let has_unit = Daemon::NameNode(node).supervision() == Some(Supervision::Systemd);
    (!has_unit).then(|| format!("{stop}{command} && {}", grouped(Verb::Start)))
}
