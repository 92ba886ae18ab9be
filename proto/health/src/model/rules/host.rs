//! The rules for faults that a controller has found on its NameNode's host.

use super::commands::{Daemon, Verb};
use super::names::{Commands, advice, brief, host, namenode, step};
use super::{HostFault, Situation, agreement, edit_log, namespace};
use crate::model::host::StartObstacle;
use crate::model::namenode::{Health, NameNodeInfo};
use crate::model::verdict::Step;
use hadoop_conf::majority;
use hadoop_peers::ha_service::NameNodeState;
use hadoop_peers::state::{AccessResult, JournalAccess, is_restricted, list};

impl HostFault {
    fn new(node: &NameNodeInfo, why: String, remedy: &str, command: impl Into<Commands>) -> Self {
        let text = format!("{} cannot become active, because {why}. {remedy}:", brief(&node.id));
        let step = step(text, command, Some(host(&node.address)));
        Self { why, step, replaces_start: false }
    }
}

/// Returns the first fault. Faults that the poller sees too have rules of their own.
pub(super) fn fault(situation: &Situation<'_>, node: &NameNodeInfo) -> Option<HostFault> {
    storage(situation, node)
        .or_else(|| namespace::foreign(situation, node))
        .or_else(|| namespace::outdated(situation, node))
        .or_else(|| disagreement(situation, node))
        .or_else(|| journal(situation, node))
        .or_else(|| election(situation, node))
}

fn storage(situation: &Situation<'_>, node: &NameNodeInfo) -> Option<HostFault> {
    let id = brief(&node.id);
    let faults = &node.controller.host_faults;
    if faults.lacks_namespace {
        let why = format!("the controller for {id} finds no namespace in dfs.namenode.name.dir");
        let remedy = "Check that the disk is mounted. If the directory is lost, copy the namespace \
                      from the active NameNode";
        let command = namespace::while_stopped(situation, node, "zkfc-rs bootstrap");
        // The copy waits until another NameNode runs.
        let fault = match (situation.ns.active(), command) {
            (Some(_), Some(command)) => HostFault::new(node, why, remedy, command),
            (Some(_), None) => {
                let remedy = format!(
                    "{remedy}. Stop the unit hdfs-ha-namenode, run this command as the NameNode's \
                     user, and start the unit again"
                );
                HostFault::new(node, why, &remedy, "zkfc-rs bootstrap")
            }
            (None, _) => HostFault::new(node, why, "Check that the disk is mounted", "df -h"),
        };
        return Some(HostFault { replaces_start: true, ..fault });
    }
    let is_fatal = faults.lacks_writable_directory || node.is_stopped_or_loading();
    let directory = faults.read_only_directory.as_ref().filter(|_| is_fatal)?;
    let why = format!("the directory {directory} of {id} is not writable");
    Some(HostFault::new(node, why, MAKE_WRITABLE, "dmesg"))
}

const MAKE_WRITABLE: &str = "Make the directory writable for the NameNode's user, and check \
    `df -i`. If its file system has become read-only, the kernel log gives the reason";

fn disagreement(situation: &Situation<'_>, node: &NameNodeInfo) -> Option<HostFault> {
    let found = agreement::difference(situation, node).filter(|found| found.prevents_takeover)?;
    Some(HostFault { why: found.found, step: found.step, replaces_start: false })
}

fn journal(situation: &Situation<'_>, node: &NameNodeInfo) -> Option<HostFault> {
    let id = brief(&node.id);
    let faults = &node.controller.host_faults;
    let journal = &situation.ns.journal;
    let network = |why| {
        let remedy = "Unless the error names another cause, check DNS and the firewalls";
        Some(HostFault::new(node, why, remedy, "zkfc-rs doctor"))
    };
    if let Some(name) = &faults.unresolved_name
        && journal.unresolved_node().is_none()
    {
        let name = brief(name);
        return network(format!(
            "the name of JournalNode {name} does not resolve on the host of {id}"
        ));
    }
    let available = || journal.nodes.iter().filter(|one| one.is_available());
    let is_lost = |address: &str| {
        let result = faults.result_for(address);
        matches!(result, Some(AccessResult::NoRpc | AccessResult::OtherNamespace))
    };
    let lost: Vec<_> = available().filter(|one| is_lost(&one.address)).collect();
    let needed = majority(journal.nodes.len());
    let has_lost_majority = match faults.journalnodes.is_empty() {
        true => faults.lacks_journalnodes,
        false => {
            let may_work =
                journal.nodes.iter().filter(|one| one.is_available() || one.state.is_err());
            may_work.filter(|one| !is_lost(&one.address)).count() < needed
        }
    };
    if has_lost_majority && available().count() >= needed && !namespace::is_refused(node) {
        let lost: Vec<_> = lost.iter().map(|one| brief(&one.address)).collect();
        let which =
            if lost.is_empty() { String::new() } else { format!(" ({})", list(&lost, "and")) };
        return network(format!("the host of {id} cannot reach a majority of JournalNodes{which}"));
    }
    let error = faults.download_error()?;
    network(format!("the host of {id} cannot download edits from the JournalNodes ({error})"))
}

fn election(situation: &Situation<'_>, node: &NameNodeInfo) -> Option<HostFault> {
    let id = brief(&node.id);
    let faults = &node.controller.host_faults;
    let election = situation.election()?;
    if faults.lacks_zookeeper {
        let servers = &situation.cluster.zookeeper.servers;
        let example = servers.first().map(|server| format!(", such as {}", brief(&server.address)));
        let remedy = format!(
            "Check DNS and the firewalls between that host and the ZooKeeper servers{}",
            example.unwrap_or_default()
        );
        let why = format!("the controller for {id} cannot reach ZooKeeper");
        return Some(HostFault::new(node, why, &remedy, "zkfc-rs doctor"));
    }
    // A controller leaves the election between two attempts to take over.
    let is_taking_over =
        situation.ns.failover.as_ref().is_some_and(|it| namenode(&it.to) == &*node.id);
    let should_join = node.is(NameNodeState::Standby)
        && !is_taking_over
        // A NameNode that denies the poller's health check may deny the controller's checks too.
        && (node.health == Ok(Health::Healthy) || is_restricted(&node.health))
        && election.paused.is_none()
        && election.formatted != Some(false);
    let reason = faults.absence.as_ref().filter(|_| should_join)?;
    let why = format!("the controller for {id} is not in the election: {reason}");
    Some(HostFault::new(
        node,
        why,
        "Check the controller's log",
        situation.command(Daemon::Controller(node), Verb::ShowLog),
    ))
}

/// Returns the step for a fault that leaves a takeover possible, but slow or fragile.
pub(super) fn weakness(situation: &Situation<'_>, node: &NameNodeInfo) -> Option<Step> {
    let id = brief(&node.id);
    let faults = &node.controller.host_faults;
    let at = Some(host(&node.address));
    if faults.is_disk_silent {
        let text = format!("The disk of {id} is not responding. Check the kernel log:");
        return Some(step(text, "dmesg", at));
    }
    if let Some(directory) = &faults.read_only_directory {
        let obstacle = StartObstacle::ReadOnly(directory.clone());
        let text = format!("{id} may fail to restart, because {obstacle}. {MAKE_WRITABLE}:");
        return Some(step(text, "dmesg", at));
    }
    if node.has_replaced_directory() {
        return Some(advice(format!(
            "The directory in dfs.namenode.name.dir of {id} has another namespace than the running \
             NameNode, so {id} could not restart. Check that the right disk is mounted, and that \
             the controller and the NameNode use the same site files."
        )));
    }
    let is_blocked = |access: &&JournalAccess| {
        let mut nodes = situation.ns.journal.nodes.iter();
        matches!(access.result, AccessResult::NoRpc | AccessResult::NoDownload)
            && nodes.any(|one| one.address == access.address && one.is_available())
    };
    let error = &faults.journalnodes.iter().find(is_blocked)?.error;
    Some(advice(format!(
        "The host of {id} cannot use a JournalNode ({error}), which can delay a failover by \
         minutes. Unless the error names another cause, check the firewalls between the two hosts."
    )))
}

/// Returns the steps for a NameNode's host, and whether they replace the step that starts it.
pub(super) fn steps(situation: &Situation<'_>, node: &NameNodeInfo) -> (Option<Step>, bool) {
    if let Some(step) = edit_log::diverged(situation, node) {
        return (Some(step), true);
    }
    match fault(situation, node) {
        Some(fault) => (Some(fault.step), fault.replaces_start),
        None => (weakness(situation, node), false),
    }
}
